//! The settings of the steps that no preset has, with every default filled in.

use std::collections::BTreeMap;

use mainstay_resources::{
    Duration, Family, Percent, Size,
    policy::{
        ClearPackets, DataSource, DialPeers, Grow, Memory, Move, PortName, Resync, ResyncCause, Role, Rollout,
        Standby, SwitchUpstream, Upgrade,
    },
};
use serde::{Deserialize, Serialize};

use super::Problem;

const MINUTE: u64 = 60_000;
const HOUR: u64 = 60 * MINUTE;
/// The longest budget window, and the longest that an incident or a cooldown lasts without a step (milliseconds). Older
/// records limit nothing.
pub const LONGEST: u64 = 168 * HOUR;
/// The kubelet measures a volume every minute or two, and Prometheus returns a sample for five more (milliseconds).
pub const MEASURED_WITHIN: u64 = 10 * MINUTE;
/// For how long (milliseconds) the upstream may fail its clients, in a policy without `reroute.after`.
pub const FAILED_FOR: u64 = 10_000;
/// Each switch restarts the relayers.
const STAY: u64 = 3_600_000;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClearPacketsStep {
    pub port: PortName,
}

pub(super) fn compile_clear_packets(
    written: &ClearPackets,
    family: Family,
    role: Role,
) -> Result<ClearPacketsStep, Problem> {
    if (family, role) != (Family::CometBFT, Role::Relayer) {
        let help = "only Hermes, a Relayer of the family CometBFT, clears its packets on request: leave it out";
        return Err(Problem::new("spec.remediation.clearPackets", help));
    }
    Ok(ClearPacketsStep { port: written.port.clone().unwrap_or(PortName::Number(3000)) })
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DialPeersStep {
    /// The name of the policy whose nodes are dialled.
    pub from: String,
    pub port: PortName,
}

pub(super) fn compile_dial_peers(
    written: &DialPeers,
    family: Family,
    role: Role,
) -> Result<DialPeersStep, Problem> {
    if family != Family::CometBFT || !matches!(role, Role::Validator | Role::Sentry | Role::FullNode) {
        return Err(Problem::new(
            "spec.remediation.dialPeers",
            "only CometBFT nodes dial peers on request: leave it out",
        ));
    }
    Ok(DialPeersStep { from: written.from.clone(), port: written.port.clone().unwrap_or(PortName::Number(26656)) })
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GrowStep {
    pub max: Size,
    pub above: Percent,
    pub full_within: Duration,
    pub by: Percent,
    pub within: Duration,
    pub cooldown: Duration,
    pub any_claim: bool,
}

pub(super) fn compile_grow(written: &Grow) -> Result<GrowStep, Problem> {
    let or = |written: Option<Duration>, usual| written.unwrap_or(Duration::from_millis(usual));
    // Amazon EBS allows four changes of a volume in a day.
    let cooldown = or(written.cooldown, 6 * 60 * MINUTE);
    if cooldown.as_millis() < MEASURED_WITHIN {
        let help = "write at least 10m: for so long, metrics may show the former size";
        return Err(Problem::new("spec.remediation.grow.cooldown", help));
    }
    Ok(GrowStep {
        max: written.max,
        above: written.above.unwrap_or(Percent(80)),
        full_within: or(written.full_within, 24 * 60 * MINUTE),
        by: written.by.unwrap_or(Percent(25)),
        within: within(written.within, 30 * MINUTE, "grow")?,
        cooldown,
        any_claim: written.any_claim,
    })
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemoryStep {
    pub max: Size,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<String>,
    pub by: Percent,
}

pub(super) fn compile_memory(written: &Memory) -> MemoryStep {
    MemoryStep { max: written.max, container: written.container.clone(), by: written.by.unwrap_or(Percent(25)) }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MoveStep {
    pub after: Duration,
    pub within: Duration,
}

pub(super) fn compile_move(written: &Move, has_keys: bool) -> Result<MoveStep, Problem> {
    if has_keys {
        let help = "a machine that cannot be reached may still sign: use failover, or sharedSlashingProtection for an Ethereum client without keys";
        return Err(Problem::new("spec.remediation.move", help));
    }
    Ok(MoveStep {
        after: written.after.unwrap_or(Duration::from_millis(2 * MINUTE)),
        // The grace period, six minutes until Kubernetes detaches a volume by force, and the start.
        within: within(written.within, 20 * MINUTE, "move")?,
    })
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ResyncStep {
    pub from: Vec<DataSource>,
    pub causes: Vec<ResyncCause>,
    pub without_sibling: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub discard_history: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_signing_state: bool,
    pub keep_old: Duration,
    pub within: Duration,
    pub cooldown: Duration,
}

pub(super) fn compile_resync(written: &Resync, role: Role) -> Result<ResyncStep, Problem> {
    const PLACE: &str = "spec.remediation.resync";
    if !matches!(role, Role::FullNode | Role::Sentry | Role::Validator) {
        let help = "only full nodes, sentries and validators have chain data";
        return Err(Problem::new(PLACE, help));
    }
    if written.from.is_empty() || written.from.iter().any(|of| of.prepare.is_some() == of.snapshot.is_some()) {
        return Err(Problem::new(format!("{PLACE}.from"), "list sources, each with one of prepare and snapshot"));
    }
    // The journal has to remember it for so long.
    let at_most_a_week = |written: Option<Duration>, hours, field| {
        let time = written.unwrap_or(Duration::from_millis(hours * HOUR));
        let is_short = time.as_millis() <= LONGEST;
        is_short.then_some(time).ok_or_else(|| Problem::new(format!("{PLACE}.{field}"), "write at most 168h"))
    };
    let usual = || vec![ResyncCause::DataCorrupt, ResyncCause::WrongState, ResyncCause::Behind];
    Ok(ResyncStep {
        from: written.from.clone(),
        causes: if written.causes.is_empty() { usual() } else { written.causes.clone() },
        without_sibling: written.without_sibling,
        discard_history: written.discard_history,
        keep_signing_state: written.keep_signing_state,
        keep_old: at_most_a_week(written.keep_old, 72, "keepOld")?,
        within: within(written.within, 6 * HOUR, "resync")?,
        cooldown: at_most_a_week(written.cooldown, 24, "cooldown")?,
    })
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RolloutStep {
    pub soak: Duration,
    pub within: Duration,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rollback_to: Vec<String>,
}

pub(super) fn compile_rollout(written: &Rollout) -> Result<RolloutStep, Problem> {
    if written.rollback_to.iter().any(|image| image.trim_end_matches('*').contains('*')) {
        return Err(Problem::new("spec.remediation.rollout.rollbackTo", "write * only at the end of an image"));
    }
    Ok(RolloutStep {
        soak: written.soak.unwrap_or(Duration::from_millis(10 * MINUTE)),
        within: within(written.within, 30 * MINUTE, "rollout")?,
        rollback_to: written.rollback_to.clone(),
    })
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UpstreamStep {
    pub prefer: Vec<BTreeMap<String, String>>,
    pub stay: u64,
}

pub(super) fn compile_switch_upstream(written: &SwitchUpstream, role: Role) -> Result<UpstreamStep, Problem> {
    if role != Role::FullNode {
        let help = "write it in the policy of the full nodes that these pods use, and name that under needs";
        return Err(Problem::new("spec.remediation.switchUpstream", help));
    }
    Ok(UpstreamStep { prefer: written.prefer.clone(), stay: written.stay.map_or(STAY, Duration::as_millis) })
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UpgradeStep {
    pub hold_back: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approved: Vec<String>,
    pub within: Duration,
}

pub(super) fn compile_upgrade(written: &Upgrade, role: Role) -> Result<UpgradeStep, Problem> {
    if !matches!(role, Role::FullNode | Role::Sentry | Role::Validator) {
        return Err(Problem::new("spec.remediation.upgrade", "only a node stops at an upgrade: use rollout"));
    }
    Ok(UpgradeStep {
        hold_back: written.hold_back.unwrap_or(true),
        approved: written.approved.clone(),
        // The migration of Kava 0.23 took large nodes an hour.
        within: within(written.within, 2 * HOUR, "upgrade")?,
    })
}

pub(super) fn compile_standby(written: &Standby, may_overlap: bool) -> Result<Standby, Problem> {
    if !may_overlap {
        let help = "only relayers, and Ethereum clients with sharedSlashingProtection, may overlap on a lost machine: use failover for what has a signing key";
        return Err(Problem::new("spec.remediation.standby", help));
    }
    if written.primary == written.secondary {
        return Err(Problem::new("spec.remediation.standby.secondary", "name another workload than the primary"));
    }
    Ok(written.clone())
}

/// The `within` of a step as written, or its default (milliseconds).
fn within(written: Option<Duration>, usual: u64, step: &str) -> Result<Duration, Problem> {
    let within = written.unwrap_or(Duration::from_millis(usual));
    let fits = (60_000..=LONGEST).contains(&within.as_millis());
    fits.then_some(within)
        .ok_or_else(|| Problem::new(format!("spec.remediation.{step}.within"), "write 1m to 168h"))
}
