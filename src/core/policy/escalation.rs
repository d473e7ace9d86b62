//! The escalation of a policy, with every default filled in.

use mainstay_resources::{
    Duration, Family, RestartMethod,
    policy::{Backoff, Failover, Job, Remediation, Reroute, Restart, Role, Standby},
};
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{
    ClearPacketsStep, DialPeersStep, GrowStep, MemoryStep, MoveStep, ResyncStep, RolloutStep, UpgradeStep,
    UpstreamStep, step_settings,
    validate::{Problem, count},
};

const HOUR: u64 = 3_600_000;
/// Fetching and unpacking the snapshot of a large chain takes about an hour. If one job did not help, an operator has to.
const JOB: Defaults = Defaults { within: HOUR, attempts: 1, cooldown: HOUR, factor: 2, max: 4 * HOUR };
/// A signer has ten seconds to seal, and the others check twice a second: a failover that takes minutes needs an operator.
const FAILOVER_WITHIN: u64 = 120_000;

/// The allowed steps, gentlest first.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Escalation {
    pub switch_upstream: Option<UpstreamStep>,
    #[serialize_always]
    pub reroute: Option<RerouteStep>,
    pub dial_peers: Option<DialPeersStep>,
    pub clear_packets: Option<ClearPacketsStep>,
    pub grow: Option<GrowStep>,
    pub memory: Option<MemoryStep>,
    pub upgrade: Option<UpgradeStep>,
    pub rollout: Option<RolloutStep>,
    #[serialize_always]
    pub restart: Option<RestartStep>,
    pub r#move: Option<MoveStep>,
    pub resync: Option<ResyncStep>,
    #[serialize_always]
    pub job: Option<JobStep>,
    #[serialize_always]
    pub failover: Option<FailoverStep>,
    pub standby: Option<Standby>,
    pub page: bool,
}

/// Take the pod out of its Services, and back in when it is healthy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RerouteStep {
    /// For how long a pod may fail its clients before it leaves. `None` in decisions of versions that waited for the rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
    /// Time for the pod to recover out of rotation before the next step.
    pub within: u64,
    /// Maximum per incident.
    pub attempts: u32,
    /// Minimum time in rotation, and out of it.
    pub stay: u64,
    /// Whether a target on another chain is taken out even if it is the last one.
    pub quarantine_the_last: bool,
    /// Whether Mainstay puts the label on targets that lack it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub add_label: bool,
}

impl RerouteStep {
    /// The `attempts` of the preset: the last one would leave a failing pod in its Services.
    pub const UNLIMITED: u32 = u32::MAX;
}

/// Remove the pod, so that its workload recreates it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestartStep {
    /// How the pod is removed; depends on the role.
    pub method: RestartMethod,
    /// From the end of the old pod to a healthy target.
    pub within: u64,
    /// The grace period of a pod that has shown no sign of life for minutes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grace_if_hung: Option<u64>,
    /// Maximum per incident.
    pub attempts: u32,
    /// Whether a further attempt is made only if the target was healthy after the last.
    #[serde(default)]
    pub only_if_helped: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub trial_if_all_stand: bool,
    /// Pause after the first restart of an incident.
    pub cooldown: u64,
    /// Factor by which each further pause is longer.
    pub backoff_factor: u32,
    /// Longest pause.
    pub backoff_max: u64,
}

/// Run a suspended `CronJob` once.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct JobStep {
    pub cron_job: String,
    /// From the creation of the job to a healthy target.
    pub within: u64,
    /// Maximum per incident.
    pub attempts: u32,
    /// Pause after the first job of an incident.
    pub cooldown: u64,
    /// Factor by which each further pause is longer.
    pub backoff_factor: u32,
    /// Longest pause.
    pub backoff_max: u64,
}

/// Let another member of a failover group sign.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FailoverStep {
    pub group: String,
    /// Whether it comes before a restart.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub first: bool,
    /// From the order until another member has taken over.
    pub within: u64,
    /// Maximum number of failovers away from one slot per incident.
    pub attempts: u32,
    pub cooldown: u64,
}

impl FailoverStep {
    /// The default of `attempts`: a group never stands beside a fit standby. Its budget ends a switching to and fro.
    pub const UNLIMITED: u32 = u32::MAX;
}

impl Escalation {
    /// The kubelet restarts a container that crashes, so only the further steps can help.
    pub const fn may_end_crashes(&self, may_need_repair: bool) -> bool {
        let repairs = self.grow.is_some()
            || self.memory.is_some()
            || self.upgrade.is_some()
            || self.resync.is_some()
            || self.rollout.is_some();
        (repairs && may_need_repair) || self.job.is_some() || self.failover.is_some() || self.standby.is_some()
    }

    pub fn fails_over_first(&self) -> bool {
        self.failover.as_ref().is_some_and(|step| step.first)
    }
}

/// Defaults of a job step.
struct Defaults {
    within: u64,
    attempts: u32,
    cooldown: u64,
    factor: u32,
    max: u64,
}

/// The steps written in the policy, or the preset's if there are none.
pub(super) fn escalation(
    written: Option<&Remediation>,
    base: Escalation,
    (family, role): (Family, Role),
    shares_slashing_protection: bool,
) -> Result<Escalation, Problem> {
    let Some(written) = written else {
        return Ok(base);
    };
    let signs = matches!(role, Role::Validator | Role::Signer);
    Ok(Escalation {
        switch_upstream: written
            .switch_upstream
            .as_ref()
            .map(|step| step_settings::compile_switch_upstream(step, role))
            .transpose()?,
        dial_peers: written
            .dial_peers
            .as_ref()
            .map(|step| step_settings::compile_dial_peers(step, family, role))
            .transpose()?,
        clear_packets: written
            .clear_packets
            .as_ref()
            .map(|step| step_settings::compile_clear_packets(step, family, role))
            .transpose()?,
        grow: written.grow.as_ref().map(step_settings::compile_grow).transpose()?,
        memory: written.memory.as_ref().map(step_settings::compile_memory),
        upgrade: written.upgrade.as_ref().map(|step| step_settings::compile_upgrade(step, role)).transpose()?,
        rollout: written.rollout.as_ref().map(step_settings::compile_rollout).transpose()?,
        r#move: written
            .r#move
            .as_ref()
            .map(|step| step_settings::compile_move(step, signs && !shares_slashing_protection))
            .transpose()?,
        resync: written.resync.as_ref().map(|step| step_settings::compile_resync(step, role)).transpose()?,
        standby: written
            .standby
            .as_ref()
            .map(|step| step_settings::compile_standby(step, role == Role::Relayer || shares_slashing_protection))
            .transpose()?,
        reroute: written.reroute.as_ref().map(|step| reroute(step, base.reroute)).transpose()?,
        restart: written.restart.as_ref().map(|step| restart(step, base.restart)).transpose()?,
        job: written.job.as_ref().map(|step| job(step, signs)).transpose()?,
        failover: written.failover.as_ref().map(|step| failover(step, signs)).transpose()?,
        page: written.page.as_ref().and_then(|page| page.enabled).unwrap_or(true),
    })
}

fn reroute(written: &Reroute, base: Option<RerouteStep>) -> Result<RerouteStep, Problem> {
    let Some(base) = base else {
        let help = "this role has no Service that chooses between its pods";
        return Err(Problem::new("spec.remediation.reroute", help));
    };
    Ok(RerouteStep {
        after: written.after.map(Duration::as_millis).or(base.after),
        within: written.within.map_or(base.within, Duration::as_millis),
        attempts: count(written.attempts, base.attempts, 1, "spec.remediation.reroute.attempts")?,
        stay: written.stay.map_or(base.stay, Duration::as_millis),
        quarantine_the_last: written.quarantine_the_last,
        add_label: written.add_label,
    })
}

fn restart(written: &Restart, base: Option<RestartStep>) -> Result<RestartStep, Problem> {
    let Some(base) = base else {
        return Err(Problem::new("spec.remediation.restart", "this role is never restarted"));
    };
    let (backoff_factor, backoff_max) = backoff(
        written.backoff.as_ref(),
        (base.backoff_factor, base.backoff_max),
        "spec.remediation.restart.backoff.factor",
    )?;
    Ok(RestartStep {
        method: base.method,
        // Without any, the next pod would start while this one may still run.
        grace_if_hung: written.grace_if_hung.map(|grace| grace.as_millis().max(1_000)),
        within: written.within.map_or(base.within, Duration::as_millis),
        attempts: count(written.attempts, base.attempts, 1, "spec.remediation.restart.attempts")?,
        trial_if_all_stand: written.trial_if_all_stand.unwrap_or_default(),
        only_if_helped: written.only_if_helped.unwrap_or(written.attempts.is_none()),
        cooldown: written.cooldown.map_or(base.cooldown, Duration::as_millis),
        backoff_factor,
        backoff_max,
    })
}

fn job(written: &Job, signs: bool) -> Result<JobStep, Problem> {
    if signs {
        let help =
            "a job that restores older data could restore an older signing state, and cause a double signature";
        return Err(Problem::new("spec.remediation.job", help));
    }
    let (backoff_factor, backoff_max) =
        backoff(written.backoff.as_ref(), (JOB.factor, JOB.max), "spec.remediation.job.backoff.factor")?;
    Ok(JobStep {
        cron_job: written.cron_job.clone(),
        within: written.within.map_or(JOB.within, Duration::as_millis),
        attempts: count(written.attempts, JOB.attempts, 1, "spec.remediation.job.attempts")?,
        cooldown: written.cooldown.map_or(JOB.cooldown, Duration::as_millis),
        backoff_factor,
        backoff_max,
    })
}

fn failover(written: &Failover, signs: bool) -> Result<FailoverStep, Problem> {
    if !signs {
        let help = "this role has no signing key: leave the step out";
        return Err(Problem::new("spec.remediation.failover", help));
    }
    Ok(FailoverStep {
        group: written.group.clone(),
        first: written.first,
        within: written.within.map_or(FAILOVER_WITHIN, Duration::as_millis),
        attempts: count(written.attempts, FailoverStep::UNLIMITED, 1, "spec.remediation.failover.attempts")?,
        cooldown: written.cooldown.map_or(0, Duration::as_millis),
    })
}

fn backoff(written: Option<&Backoff>, base: (u32, u64), place: &str) -> Result<(u32, u64), Problem> {
    let factor = count(written.map(|backoff| backoff.factor), base.0, 1, place)?;
    Ok((factor, written.map_or(base.1, |backoff| backoff.max.as_millis())))
}

/// The longest [`patience`].
pub const LONGEST_PATIENCE: u64 = 10 * 60_000;

/// For how long a replica may be without work and without a repair before a person is paged (milliseconds).
pub const fn patience(role: Role) -> u64 {
    match role {
        Role::Validator => 2 * 60_000,
        Role::Signer => 3 * 60_000,
        Role::FullNode | Role::Sentry | Role::Relayer | Role::Oracle => LONGEST_PATIENCE,
    }
}
