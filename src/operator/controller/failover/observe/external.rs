//! What moves signing where no process of Mainstay does: the endpoint of a remote signer, and the owner's own job.

use mainstay_core::{encoding::to_hex, plan::CronJobFacts};
use mainstay_resources::{FailoverGroup, JobHandover};
use mainstay_signing::{External, HandOver, Holder, Part, Phase, Record, Run, orders::queue::wanted};
use ring::digest::{SHA256, digest};

use super::{
    super::{memory::Watched, names::pod_of, state::Controller},
    Observation,
};
use crate::cluster::{
    self, Failed, JobOrder, JobState, Purpose,
    namespace::is_leaving,
    signing_label::{labelled_pods, service_error},
};

/// The signing term that a group is in.
#[derive(Clone, Copy)]
pub struct Current<'a> {
    pub of: &'a Controller,
    pub group: &'a FailoverGroup,
    pub memory: &'a Watched,
    pub record: &'a Record,
    pub holder: &'a Holder,
}

/// Whether requests reach the active signer.
pub async fn activate(at: Current<'_>, seen: &mut Observation) -> Result<(), Failed> {
    let Current { of, group, record, holder, .. } = at;
    match (record.hand_over, &group.spec.handover.job) {
        (HandOver::Label, _) => {
            let (actuator, namespace) = (&of.ctx.clients.actuator, &seen.facts.namespace);
            let problem = match &group.spec.handover.label {
                Some(label) => service_error(actuator, namespace, &label.service).await?,
                None => None,
            };
            endpoint(at, problem, seen).await
        }
        (HandOver::Job, Some(job)) if holder.boot.is_none() => {
            seen.facts.external = External::Job(run(at, (job, Part::Activate, true), seen).await?);
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Whether the former signer has been stopped.
pub async fn revoke(at: Current<'_>, seen: &mut Observation) -> Result<(), Failed> {
    let record = at.record;
    if record.hand_over == HandOver::Label {
        return endpoint(at, None, seen).await;
    }
    let Some(job) = &at.group.spec.handover.job else {
        let why = "handover.job was removed from the group, and only its job can confirm that the former signer has stopped";
        seen.facts.external = External::Job(Run::Failed(why.into()));
        return Ok(());
    };
    let late = seen.facts.waited >= job.within.as_millis();
    // After an operator was alerted, the job does not run again.
    let may_begin = !late && matches!(record.phase, Phase::Revoking { blocked: None, .. });
    let run = run(at, (job, Part::Revoke, may_begin), seen).await?;
    seen.facts.external = External::Job(match run {
        Run::Lasts(why) if late => Run::Late(why),
        Run::Absent(job) if late => Run::Failed(format!("Job {job} was not created, or is gone")),
        run => run,
    });
    Ok(())
}

/// Which pods the Service of the signer leads to.
async fn endpoint(at: Current<'_>, problem: Option<String>, seen: &mut Observation) -> Result<(), Failed> {
    let Current { of, group, holder, .. } = at;
    let labelled = labelled_pods(&of.ctx.clients.actuator, &seen.facts.namespace).await?;
    let is_members = |name: &str| group.spec.members.iter().any(|member| pod_of(member) == name);
    seen.labelled =
        labelled.into_iter().filter(|pod| pod.uid == holder.pod.uid || is_members(&pod.name)).collect();
    let leads_to = seen.labelled.iter().map(|pod| pod.uid.clone()).collect();
    seen.facts.external = External::Endpoint { problem, leads_to };
    Ok(())
}

/// How far the owner's job has come. One that can be run now is left in `seen`.
async fn run(
    at: Current<'_>,
    (job, part, may_begin): (&JobHandover, Part, bool),
    seen: &mut Observation,
) -> Result<Run, Failed> {
    let Current { of, memory, record, holder, .. } = at;
    let (actuator, namespace) = (&of.ctx.clients.actuator, seen.facts.namespace.clone());
    let identity = seen.identity.as_ref().map_or("", |identity| identity.name.as_str());
    let mark = format!("{identity}/{}/{:032x}/{}", record.term.epoch.0, record.term.activation.0, word(part));
    let name = name_of(&job.cron_job, part, &mark);
    match cluster::read_job(actuator, &namespace, &name, &mark).await? {
        JobState::Complete => return Ok(Run::Succeeded),
        JobState::Failed(why) => return Ok(Run::Failed(why)),
        JobState::Running => return Ok(Run::Lasts(format!("Job {name} is running"))),
        JobState::Absent if is_leaving(actuator, &namespace).await? => {
            return Ok(Run::Failed("the namespace is being deleted, and no job can be created there".into()));
        }
        JobState::Absent if !may_begin => return Ok(Run::Absent(name)),
        JobState::Absent => {}
    }
    let found = cluster::read_cron_job(actuator, &namespace, &job.cron_job, &mark).await?;
    let CronJobFacts::Ready(revision) = found else {
        // It may still be corrected; otherwise the run is late in the end.
        return Ok(Run::Lasts(found.error(&job.cron_job).unwrap_or_default()));
    };
    let (from, to) = match part {
        Part::Revoke => {
            let wanted = wanted(&seen.facts.orders, record.term.epoch);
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
    seen.job = Some(JobOrder {
        namespace,
        cron_job: job.cron_job.clone(),
        revision,
        name: name.clone(),
        purpose: Purpose::Handover { mark, env },
        within: job.within.as_millis(),
    });
    Ok(Run::Absent(name))
}

const fn word(part: Part) -> &'static str {
    match part {
        Part::Revoke => "revoke",
        Part::Activate => "activate",
    }
}

/// The name of a job: one for each signing term and part.
fn name_of(cron_job: &str, part: Part, mark: &str) -> String {
    let hash = to_hex(&digest(&SHA256, mark.as_bytes()).as_ref()[..5]).to_lowercase();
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
