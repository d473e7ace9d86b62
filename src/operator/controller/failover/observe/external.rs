//! What moves signing where no process of Mainstay does: the endpoint of a remote signer, and the owner's own job.

use mainstay_core::{encoding::to_lower_hex, facts::CronJobFacts};
use mainstay_resources::{FailoverGroup, JobHandover};
use mainstay_signing::{
    External, HandOver, Holder, Part, Phase, Record, Run,
    orders::queue::{Request, wanted},
};
use ring::digest::{SHA256, digest};

use super::super::{
    memory::Watched,
    names::{own_name, pod_names},
    state::Controller,
};
use crate::cluster::{
    self, Failed, JobOrder, JobState, Purpose,
    namespace::is_leaving,
    signing_label::{LabelledPod, labelled_pods, service_error},
};

/// The signing term that a group is in.
#[derive(Clone, Copy)]
pub struct Current<'a> {
    pub of: &'a Controller,
    pub group: &'a FailoverGroup,
    pub memory: &'a Watched,
    pub record: &'a Record,
    pub holder: &'a Holder,
    pub orders: &'a [Request],
}

/// What was read of the endpoint or the job.
#[derive(Default)]
pub struct ExternalReads {
    pub facts: External,
    /// The pods that the Service of the signer leads to.
    pub labelled: Vec<LabelledPod>,
    /// The owner's job that can be run now.
    pub job: Option<JobOrder>,
}

impl ExternalReads {
    fn of_job(run: Run, job: Option<JobOrder>) -> Self {
        Self { facts: External::Job(run), labelled: Vec::new(), job }
    }
}

/// Whether requests reach the active signer.
pub async fn activate(at: Current<'_>) -> Result<ExternalReads, Failed> {
    let Current { of, group, record, holder, .. } = at;
    match (record.hand_over, &group.spec.handover.job) {
        (HandOver::Label, _) => {
            let (actuator, namespace) = (&of.ctx.clients.actuator, &own_name(group).0);
            let problem = match &group.spec.handover.label {
                Some(label) => service_error(actuator, namespace, &label.service).await?,
                None => None,
            };
            endpoint(at, problem).await
        }
        (HandOver::Job, Some(job)) if holder.boot.is_none() => {
            let (run, order) = run(at, job, Part::Activate, true).await?;
            Ok(ExternalReads::of_job(run, order))
        }
        _ => Ok(ExternalReads::default()),
    }
}

/// Whether the former signer has been stopped, after a revocation of `waited` milliseconds.
pub async fn revoke(at: Current<'_>, waited: u64) -> Result<ExternalReads, Failed> {
    let record = at.record;
    if record.hand_over == HandOver::Label {
        return endpoint(at, None).await;
    }
    let Some(job) = &at.group.spec.handover.job else {
        let why = "handover.job was removed from the group, and only its job can confirm that the former signer has stopped";
        return Ok(ExternalReads::of_job(Run::Failed(why.into()), None));
    };
    let late = waited >= job.within.as_millis();
    // After an operator was alerted, the job does not run again.
    let may_begin = !late && matches!(record.phase, Phase::Revoking { blocked: None, .. });
    let (run, order) = run(at, job, Part::Revoke, may_begin).await?;
    let run = match run {
        Run::Lasts(why) if late => Run::Late(why),
        Run::Absent(job) if late => Run::Failed(format!("Job {job} was not created, or is gone")),
        run => run,
    };
    Ok(ExternalReads::of_job(run, order))
}

/// Which pods the Service of the signer leads to.
async fn endpoint(at: Current<'_>, problem: Option<String>) -> Result<ExternalReads, Failed> {
    let Current { of, group, holder, .. } = at;
    let labelled = labelled_pods(&of.ctx.clients.actuator, &own_name(group).0).await?;
    let is_members = |name: &str| pod_names(group).any(|(_, pod)| pod == name);
    let labelled: Vec<_> =
        labelled.into_iter().filter(|pod| pod.uid == holder.pod.uid || is_members(&pod.name)).collect();
    let leads_to = labelled.iter().map(|pod| pod.uid.clone()).collect();
    Ok(ExternalReads { facts: External::Endpoint { problem, leads_to }, labelled, job: None })
}

/// How far the owner's job has come, and how to run it if that is possible now.
async fn run(
    at: Current<'_>,
    job: &JobHandover,
    part: Part,
    may_begin: bool,
) -> Result<(Run, Option<JobOrder>), Failed> {
    let Current { of, group, memory, record, holder, orders } = at;
    let (actuator, namespace) = (&of.ctx.clients.actuator, own_name(group).0);
    let identity = group.spec.identity.as_str();
    let mark = format!("{identity}/{}/{:032x}/{}", record.term.epoch.0, record.term.activation.0, word(part));
    let name = name_of(&job.cron_job, part, &mark);
    match cluster::read_job(actuator, &namespace, &name, &mark).await? {
        JobState::Complete => return Ok((Run::Succeeded, None)),
        JobState::Failed(why) => return Ok((Run::Failed(why), None)),
        JobState::Running => return Ok((Run::Lasts(format!("Job {name} is running")), None)),
        JobState::Absent if is_leaving(actuator, &namespace).await? => {
            return Ok((
                Run::Failed("the namespace is being deleted, and no job can be created there".into()),
                None,
            ));
        }
        JobState::Absent if !may_begin => return Ok((Run::Absent(name), None)),
        JobState::Absent => {}
    }
    let found = cluster::read_cron_job(actuator, &namespace, &job.cron_job, &mark).await?;
    let CronJobFacts::Ready(revision) = found else {
        // It may still be corrected; otherwise the run is late in the end.
        return Ok((Run::Lasts(found.error(&job.cron_job).unwrap_or_default()), None));
    };
    let (from, to) = match part {
        Part::Revoke => {
            let wanted = wanted(orders, record.term.epoch);
            (Some(holder.pod.member.clone()), wanted.and_then(|wanted| wanted.named.into_iter().next()))
        }
        Part::Activate => (memory.before.clone(), Some(holder.pod.member.clone())),
    };
    let env = vec![
        ("MAINSTAY_PHASE", word(part).to_owned()),
        ("MAINSTAY_FROM", from.unwrap_or_default()),
        ("MAINSTAY_TO", to.unwrap_or_default()),
        ("MAINSTAY_EPOCH", record.term.epoch.0.to_string()),
        ("MAINSTAY_IDENTITY", identity.to_owned()),
    ];
    let order = JobOrder {
        namespace,
        cron_job: job.cron_job.clone(),
        revision,
        name: name.clone(),
        purpose: Purpose::Handover { mark, env },
        within: job.within.as_millis(),
    };
    Ok((Run::Absent(name), Some(order)))
}

const fn word(part: Part) -> &'static str {
    match part {
        Part::Revoke => "revoke",
        Part::Activate => "activate",
    }
}

/// The name of a job: one for each signing term and part.
fn name_of(cron_job: &str, part: Part, mark: &str) -> String {
    let hash = to_lower_hex(&digest(&SHA256, mark.as_bytes()).as_ref()[..5]);
    let cut: String = cron_job.chars().take(43).collect();
    format!("{cut}-{}-{hash}", word(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_part_of_a_signing_term_has_its_own_job() {
        let long = "c".repeat(52);
        let names = [
            name_of("handover", Part::Revoke, "hub-1.k/1/0/revoke"),
            name_of("handover", Part::Revoke, "hub-1.k/2/0/revoke"),
            name_of("handover", Part::Activate, "hub-1.k/1/0/activate"),
            name_of(&long, Part::Activate, "hub-1.k/1/0/activate"),
        ];
        assert!(names.iter().all(|name| name.len() <= 63), "{names:?}");
        assert!((1..names.len()).all(|at| !names[..at].contains(&names[at])), "{names:?}");
        assert!(names[0].starts_with("handover-revoke-"));
    }
}
