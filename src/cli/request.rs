//! `mainstay request`: creates a `NodeRemediation` for one step on one target, as Mainstay itself would.

use std::{process::ExitCode, sync::Arc};

use clap::ValueEnum;
use k8s_openapi::api::{batch::v1::CronJob, core::v1::Pod};
use kube::{
    Api, Client, ResourceExt,
    api::{ListParams, PostParams},
};
use mainstay_core::{
    plan::assign_replicas,
    plan::{Step, steps::About},
    pod::PodView,
    policy::{self, Policy},
    remediation::entry::action,
};
use mainstay_resources::{
    FailoverGroup, Network, NodeHealthPolicy, NodeRemediation, NodeRemediationSpec, TargetIdentity,
};

use super::{
    approve::who_am_i,
    failure::explain_denial,
    namespaces::connect_in,
    object_name::parse_name,
    output::{self, Output},
    remediation::{self, Deed},
    selection::{self, to_view},
    terminal::{CliError, block_on, print},
    wait::Waiting,
};

/// Arguments of `mainstay request`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The step
    #[arg(value_enum)]
    what: What,
    /// The target, as NAME or pod/NAME
    #[arg(value_name = "POD", required = true)]
    pod: Vec<String>,
    /// The policy whose escalation defines the step; defaults to the only one that selects the pod
    #[arg(long, value_name = "NAME")]
    policy: Option<String>,
    /// Namespace of both; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
    /// Only print the object that would be created
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    waiting: Waiting,
    /// What to print; JSON and YAML are the `NodeRemediation` as it was last seen
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum What {
    /// Take the pod out of its Services
    Reroute,
    /// Restart the pod
    Restart,
    /// Run the policy's job once
    Job,
    /// Let another member of the policy's failover group sign
    Failover,
    /// Move a relayer's work from this pod's workload to the other
    Standby,
}

impl What {
    const fn step(self) -> Step {
        match self {
            Self::Reroute => Step::Reroute,
            Self::Restart => Step::Restart,
            Self::Job => Step::Job,
            Self::Failover => Step::Failover,
            Self::Standby => Step::Standby,
        }
    }
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    block_on(async {
        let (client, request) = prepare_request(args).await?;
        if args.dry_run {
            let output = if args.output.is_data() { args.output } else { Output::Yaml };
            print(&output.format(&request)?)?;
            return Ok(ExitCode::SUCCESS);
        }
        let namespace = request.namespace().unwrap_or_default();
        let remediations: Api<NodeRemediation> = Api::namespaced(client.clone(), &namespace);
        let created = remediations.create(&PostParams::default(), &request).await.map_err(explain_denial)?;
        let (me, name) = (&request.spec.requested_by, created.name_any());
        args.output.tell(format!("requested as {me}: kubectl get nrem {name} -n {namespace}\n"));
        remediation::follow(client, created, Deed::Requested, &args.waiting, args.output).await
    })?
}

async fn prepare_request(args: &Args) -> Result<(Client, NodeRemediation), CliError> {
    let pod = parse_name::<Pod>(&args.pod)?;
    let policy = args.policy.clone().map(|name| parse_name::<NodeHealthPolicy>(&[name])).transpose()?;
    let (client, namespace) = connect_in(args.namespace.as_deref()).await?;
    let pod = Api::<Pod>::namespaced(client.clone(), &namespace).get(&pod).await?;
    let policy = match policy {
        Some(name) => name,
        None => find_only_policy(&client, &pod).await?,
    };
    let object = Api::<NodeHealthPolicy>::namespaced(client.clone(), &namespace).get(&policy).await?;
    let network = Api::<Network>::all(client.clone()).get(&object.spec.network).await?;
    let policy = policy::validate(&object, &network.spec)?;
    let pod = with_replica(&client, &namespace, to_view(&pod)?).await?;
    let about = about(&client, &namespace, &policy, args.what).await?;
    let me = who_am_i(&client).await?;
    Ok((client, request(&policy, &pod, args.what.step(), &about, &me)?))
}

async fn find_only_policy(client: &Client, pod: &Pod) -> Result<String, CliError> {
    let names: Vec<_> =
        selection::find_policies(client, pod).await?.selecting.iter().map(ResourceExt::name_any).collect();
    let pod = pod.name_any();
    let why = match names.as_slice() {
        [name] => return Ok(name.clone()),
        [] => format!("no policy selects pod {pod}: `explain pod/{pod}` shows its labels and their selectors"),
        _ => format!("several policies select pod {pod} ({}): name one with --policy", names.join(", ")),
    };
    Err(why.into())
}

/// The pod as the replica that the operator takes it for. Outside a `StatefulSet` that depends on its siblings and on the
/// journal. A user who may not list those gets the first replica, which the operator refuses if it is wrong.
async fn with_replica(client: &Client, namespace: &str, pod: PodView) -> kube::Result<PodView> {
    if pod.owner.as_ref().is_none_or(|owner| owner.kind == "StatefulSet") {
        return Ok(pod);
    }
    let (pods, remediations) = (
        Api::<Pod>::namespaced(client.clone(), namespace),
        Api::<NodeRemediation>::namespaced(client.clone(), namespace),
    );
    let all = ListParams::default();
    let (pods, journal) = match tokio::try_join!(pods.list(&all), remediations.list(&all)) {
        Err(kube::Error::Api(status)) if status.is_forbidden() => return Ok(pod),
        listed => listed?,
    };
    let pods = pods.iter().filter_map(|pod| to_view(pod).ok()).map(Arc::new).collect();
    let journal: Vec<_> = journal.into_iter().map(Arc::new).collect();
    let assigned = assign_replicas(pods, &journal).into_iter().find(|other| other.uid == pod.uid);
    Ok(assigned.map_or(pod, Arc::unwrap_or_clone))
}

/// The current revision of the job, or the current signing term of the identity, for which the step is requested.
async fn about(client: &Client, namespace: &str, policy: &Policy, what: What) -> kube::Result<About> {
    let mut about = About::default();
    match (what, &policy.escalation.job, &policy.escalation.failover) {
        (What::Job, Some(job), _) => {
            let found = Api::<CronJob>::namespaced(client.clone(), namespace).get_metadata(&job.cron_job).await?;
            let meta = found.metadata;
            about.revision = format!("{}/{}", meta.uid.unwrap_or_default(), meta.generation.unwrap_or_default());
        }
        (What::Failover, _, Some(step)) => {
            let group = Api::<FailoverGroup>::namespaced(client.clone(), namespace).get(&step.group).await?;
            let identity = super::order::read_identity(client, &group).await?;
            about.epoch = identity.and_then(|identity| identity.status).map_or(0, |record| record.epoch);
            about.identity = group.spec.identity;
        }
        _ => {}
    }
    Ok(about)
}

/// The request with exactly the action of the policy's escalation: Mainstay refuses any other.
fn request(
    policy: &Policy,
    pod: &PodView,
    step: Step,
    about: &About,
    by: &str,
) -> Result<NodeRemediation, String> {
    let bare = || format!("pod {} has no controller that would recreate it", pod.name);
    let slot = pod.slot().ok_or_else(bare)?.into_owned();
    let action = action(policy, step, &slot, about)
        .ok_or_else(|| format!("the escalation of policy {} has no step {}", policy.id.name, step.name()))?;
    let spec = NodeRemediationSpec {
        network: policy.network.clone(),
        policy: policy.identity(),
        target: TargetIdentity { slot, pod: pod.name.clone(), uid: pod.uid.clone() },
        action,
        attempt: 1,
        breach_at: 0,
        detected_at: 0,
        rules: Vec::new(),
        decision: String::new(),
        requested_by: by.to_owned(),
    };
    let mut request = NodeRemediation::new("", spec);
    request.metadata.name = None;
    let start: String = pod.name.chars().take(40).collect();
    request.metadata.generate_name = Some(format!("{}-by-hand-", start.trim_end_matches(['-', '.'])));
    request.metadata.namespace = Some(policy.id.namespace.clone());
    Ok(request)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use mainstay_core::{facts::TargetFacts, remediation::entry::unlawful};
    use mainstay_resources::Family;

    fn policy(remediation: &Value) -> Policy {
        policy_of("FullNode", remediation)
    }

    fn policy_of(role: &str, remediation: &Value) -> Policy {
        let object: NodeHealthPolicy = serde_json::from_value(json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
            "metadata": {"name": "rpc", "namespace": "cosmos", "uid": "p", "generation": 4},
            "spec": {"network": "hub", "role": role, "selector": {"matchLabels": {"app": "gaiad"}},
                "remediation": remediation},
        }))
        .unwrap();
        policy::validate(&object, Family::CometBFT).unwrap()
    }

    fn pod() -> PodView {
        serde_json::from_value(json!({
            "metadata": {"name": "full-1", "namespace": "cosmos", "uid": "u", "labels": {"app": "gaiad"},
                "ownerReferences": [{"kind": "StatefulSet", "name": "full", "uid": "s", "controller": true}]},
            "spec": {"containers": []}, "status": {"phase": "Running"},
        }))
        .unwrap()
    }

    fn target() -> TargetFacts {
        let mut target = mainstay_core::plan::testing::facts().target;
        (target.slot, target.pod, target.uid) = ("full-1".into(), "full-1".into(), "u".into());
        target
    }

    #[test]
    fn requests_are_accepted_by_the_operator_process() {
        let escalation = json!({"reroute": {}, "restart": {"within": "3m"}, "job": {"cronJob": "resync"}});
        let policy = policy(&escalation);
        let about = About { revision: "c1/2".into(), ..About::default() };
        for step in [Step::Reroute, Step::Restart, Step::Job] {
            let request = request(&policy, &pod(), step, &about, "ann").unwrap();
            assert_eq!(unlawful(&request.spec, &policy, &target()), None, "{step:?}");
            assert!(request.spec.by_hand());
        }
    }

    #[test]
    fn failover_request_names_the_identity_and_its_term() {
        let policy = policy_of("Validator", &json!({"failover": {"group": "val"}, "page": {}}));
        let about = About { identity: "hub-1.k".into(), epoch: 4, ..About::default() };
        let request = request(&policy, &pod(), Step::Failover, &about, "ann").unwrap();
        assert_eq!(unlawful(&request.spec, &policy, &target()), None);
        let failover = request.spec.action.failover.unwrap();
        assert_eq!((failover.identity.as_str(), failover.epoch), ("hub-1.k", 4));
        assert_eq!(failover.within.as_millis(), 120_000);
    }

    #[test]
    fn step_that_the_policy_lacks_is_refused() {
        let error =
            request(&policy(&json!({"page": {}})), &pod(), Step::Restart, &About::default(), "ann").unwrap_err();
        assert_eq!(error, "the escalation of policy rpc has no step restart");
    }

    #[test]
    fn request_with_another_network_slot_or_action_is_refused() {
        let policy = policy(&json!({"restart": {}, "page": {}}));
        let wrong = |change: fn(&mut NodeRemediationSpec)| {
            let mut spec = request(&policy, &pod(), Step::Restart, &About::default(), "ann").unwrap().spec;
            change(&mut spec);
            unlawful(&spec, &policy, &target()).unwrap_or_default()
        };
        assert!(wrong(|spec| spec.network = "other".into()).contains("network is hub, and not other"));
        assert!(wrong(|spec| spec.target.slot = "full-2".into()).contains("slot is full-1, and not full-2"));
        assert!(wrong(|spec| spec.policy.generation = 3).contains("generation is 4, and not 3"));
        let long = wrong(|spec| {
            spec.action.restart.as_mut().unwrap().within = mainstay_resources::Duration::from_millis(1);
        });
        assert!(long.contains("differs from the step restart"), "{long}");
        let job = wrong(|spec| {
            let clear = spec.action.restart.take().unwrap().clear;
            let (cron_job, revision) = ("mine".into(), String::new());
            spec.action.job = Some(mainstay_resources::JobAction { cron_job, revision, within: clear, clear });
        });
        assert!(job.contains("has no step job"), "{job}");
    }
}
