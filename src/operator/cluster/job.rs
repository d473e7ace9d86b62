//! Runs a suspended `CronJob` of the namespace once, as `kubectl create job --from` does. Mainstay names the job, passes the
//! pod that it is about, and reads the result.

use k8s_openapi::api::batch::v1::{CronJob, Job};
use kube::{
    Api, Client,
    api::{ListParams, PostParams},
    core::{ApiResource, DynamicObject},
};
use mainstay_core::facts::CronJobFacts;
use serde_json::{Map, Value, json};

use super::{
    Failed, Outcome, Verb,
    call::{find, is_forbidden, untyped},
    objects::items,
};
use crate::cluster::clients::{CallError, DEADLINE, deadline};

/// Annotations on the job and its pods, which can read them through the downward API.
const REMEDIATION: &str = "mainstay.dev/remediation";
const TARGET: &str = "mainstay.dev/target";
const SLOT: &str = "mainstay.dev/slot";
/// The same for a handover: identity, signing term, activation and phase.
const HANDOVER: &str = "mainstay.dev/handover";
/// The most jobs in one namespace that are read. With more, nothing is known.
const MOST: u32 = 500;

/// Which job to run, and for what.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobOrder {
    pub namespace: String,
    /// The `CronJob` whose template is run.
    pub cron_job: String,
    /// Uid and generation of the `CronJob` at the time of the decision.
    pub revision: String,
    /// Name of the job, derived from its purpose, so that it is created only once.
    pub name: String,
    pub purpose: Purpose,
    /// The time limit (milliseconds), after which the job is ended and no longer waited for.
    pub within: u64,
}

/// What a job is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// A step of a policy's escalation.
    Remediation {
        uid: String,
        /// Name of the pod that it is about.
        target: String,
        /// The replica that the pod is.
        slot: String,
    },
    /// A handover between signers.
    Handover {
        /// Identity, signing term, activation and phase.
        mark: String,
        /// Environment variables for its containers.
        env: Vec<(&'static str, String)>,
    },
}

impl Purpose {
    /// The annotation's value that identifies its job.
    fn mark(&self) -> &str {
        match self {
            Self::Remediation { uid, .. } => uid,
            Self::Handover { mark, .. } => mark,
        }
    }

    fn annotations(&self) -> Value {
        match self {
            Self::Remediation { uid, target, slot } => json!({REMEDIATION: uid, TARGET: target, SLOT: slot}),
            Self::Handover { mark, .. } => json!({HANDOVER: mark}),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JobState {
    /// It was never created, or was deleted after its end.
    Absent,
    Running,
    Complete,
    /// It failed, for this reason.
    Failed(String),
}

/// Whether Mainstay may run a `CronJob` now. A running job of `own`, a purpose's mark, does not count as busy.
pub async fn read_cron_job(
    actuator: &Client,
    namespace: &str,
    name: &str,
    own: &str,
) -> Result<CronJobFacts, Failed> {
    let found = match deadline(DEADLINE, cron_jobs(actuator, namespace).get(name)).await {
        Ok(found) => found,
        Err(error) if is_forbidden(&error) => return Ok(CronJobFacts::Forbidden),
        Err(error) if Outcome::of(Verb::Read, &error) == Outcome::Gone => return Ok(CronJobFacts::Absent),
        Err(error) => return Err(Failed::of("read the CronJob", Verb::Read, &error)),
    };
    if found.data["spec"]["suspend"] != json!(true) {
        return Ok(CronJobFacts::RunsByItself);
    }
    // The status of a `CronJob` lists only jobs of its own schedule, so all jobs are read.
    let jobs: Api<Job> = Api::namespaced(actuator.clone(), namespace);
    let jobs = match deadline(DEADLINE, jobs.list(&ListParams::default().limit(MOST))).await {
        Ok(jobs) if jobs.metadata.continue_.as_deref().is_none_or(str::is_empty) => jobs.items,
        Ok(_) => return Ok(CronJobFacts::Busy),
        Err(error) if is_forbidden(&error) => return Ok(CronJobFacts::Forbidden),
        Err(error) => return Err(Failed::of("read the Jobs", Verb::Read, &error)),
    };
    let uid = found.metadata.uid.as_deref();
    let mut its = jobs
        .iter()
        .filter(|job| job.metadata.owner_references.iter().flatten().any(|owner| Some(owner.uid.as_str()) == uid));
    if its.any(|job| !is_of(job, own) && state_of(job) == JobState::Running) {
        return Ok(CronJobFacts::Busy);
    }
    Ok(CronJobFacts::Ready(revision(&found)))
}

/// Creates the job. An existing one with the same name and purpose counts as this job.
pub async fn run_job(actuator: &Client, order: &JobOrder) -> Outcome {
    let template = match find("read the CronJob", cron_jobs(actuator, &order.namespace).get(&order.cron_job)).await
    {
        Ok(Some(found)) => found,
        Ok(None) => return Outcome::Refused(format!("CronJob {} no longer exists", order.cron_job)),
        Err(failed) => return failed.before_write(),
    };
    if revision(&template) != order.revision || template.data["spec"]["suspend"] != json!(true) {
        return Outcome::Refused(format!("CronJob {} has changed since this was decided", order.cron_job));
    }
    let jobs: Api<Job> = Api::namespaced(actuator.clone(), &order.namespace);
    let raw = untyped::<Job>(actuator, Some(&order.namespace));
    match deadline(DEADLINE, raw.create(&PostParams::default(), &made_of(&template, order))).await {
        Ok(_) => Outcome::Done,
        Err(CallError::Kube(kube::Error::Api(status))) if status.is_already_exists() => {
            match deadline(DEADLINE, jobs.get(&order.name)).await {
                Ok(found) if is_of(&found, order.purpose.mark()) => Outcome::Done,
                Ok(_) => Outcome::Refused(format!("another Job {} already exists", order.name)),
                Err(error) => Outcome::of(Verb::Read, &error),
            }
        }
        Err(error) => Outcome::of(Verb::Write, &error),
    }
}

/// Reads the state of a job.
pub async fn read_job(actuator: &Client, namespace: &str, name: &str, mark: &str) -> Result<JobState, Failed> {
    let jobs: Api<Job> = Api::namespaced(actuator.clone(), namespace);
    let job = find("read the Job", jobs.get(name)).await?.filter(|job| is_of(job, mark));
    Ok(job.map_or(JobState::Absent, |job| state_of(&job)))
}

/// Untyped, so that fields unknown to this version are kept in the template.
fn cron_jobs(actuator: &Client, namespace: &str) -> Api<DynamicObject> {
    untyped::<CronJob>(actuator, Some(namespace))
}

/// The version of the spec.
fn revision(cron_job: &DynamicObject) -> String {
    let meta = &cron_job.metadata;
    format!("{}/{}", meta.uid.as_deref().unwrap_or_default(), meta.generation.unwrap_or_default())
}

fn made_of(cron_job: &DynamicObject, order: &JobOrder) -> DynamicObject {
    let template = &cron_job.data["spec"]["jobTemplate"];
    let about = order.purpose.annotations();
    let mut spec = template["spec"].clone();
    spec["template"]["metadata"]["annotations"] =
        merged(&template["spec"]["template"]["metadata"]["annotations"], &about);
    // A tenth of the time, at least five seconds, is reserved for ending its pods.
    let most = order.within / 1000;
    let most = most.saturating_sub((most / 10).max(5)).max(1);
    let written = spec["activeDeadlineSeconds"].as_u64().unwrap_or(most);
    spec["activeDeadlineSeconds"] = json!(written.min(most));
    if let Purpose::Handover { env, .. } = &order.purpose {
        set_env(&mut spec["template"]["spec"], env);
        // The next phase depends on its result, so it must not expire.
        spec.as_object_mut().and_then(|spec| spec.remove("ttlSecondsAfterFinished"));
    }
    let mut annotations = merged(&template["metadata"]["annotations"], &about);
    annotations["cronjob.kubernetes.io/instantiate"] = json!("manual");
    let owner = json!({
        "apiVersion": "batch/v1", "kind": "CronJob", "name": order.cron_job, "uid": cron_job.metadata.uid,
        // `blockOwnerDeletion` would need a permission on the owner's finalizers.
        "controller": true,
    });
    let metadata = json!({
        "name": order.name, "namespace": order.namespace, "labels": template["metadata"]["labels"],
        "annotations": annotations, "ownerReferences": [owner],
    });
    let mut job = DynamicObject::new(&order.name, &ApiResource::erase::<Job>(&()));
    // Cannot fail, because it consists of strings. If it did, the API server would reject a job without a name.
    job.metadata = serde_json::from_value(metadata).unwrap_or_default();
    job.data = json!({"spec": spec});
    job
}

/// Sets the variables in every container, replacing those of the same name.
fn set_env(pod: &mut Value, env: &[(&'static str, String)]) {
    for list in ["initContainers", "containers"] {
        for container in pod[list].as_array_mut().into_iter().flatten() {
            let written = items(&container["env"]);
            let others = written.filter(|one| env.iter().all(|(name, _)| one["name"] != *name)).cloned();
            let ours = env.iter().map(|(name, value)| json!({"name": name, "value": value}));
            container["env"] = others.chain(ours).collect();
        }
    }
}

fn merged(written: &Value, about: &Value) -> Value {
    let all = [written, about].into_iter().filter_map(Value::as_object).flatten();
    Value::Object(all.map(|(key, value)| (key.clone(), value.clone())).collect::<Map<_, _>>())
}

fn is_of(job: &Job, mark: &str) -> bool {
    let annotations = job.metadata.annotations.iter().flatten();
    annotations.filter(|(key, _)| [REMEDIATION, HANDOVER].contains(&key.as_str())).any(|(_, value)| value == mark)
}

fn state_of(job: &Job) -> JobState {
    let conditions = job.status.iter().flat_map(|status| status.conditions.iter().flatten());
    let mut holds = conditions.filter(|condition| condition.status == "True");
    match holds.find(|condition| matches!(condition.type_.as_str(), "Complete" | "Failed")) {
        None => JobState::Running,
        Some(condition) if condition.type_ == "Complete" => JobState::Complete,
        Some(condition) => {
            let (reason, message) = (condition.reason.as_deref(), condition.message.as_deref());
            let (reason, message) = (reason.unwrap_or_default(), message.unwrap_or_default());
            let name = job.metadata.name.as_deref().unwrap_or_default();
            JobState::Failed(format!("Job {name} has failed: {reason}: {message}").chars().take(512).collect())
        }
    }
}

#[cfg(test)]
mod tests;
