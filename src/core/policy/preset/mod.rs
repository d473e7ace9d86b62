//! The defaults of policies: one preset per family and role. The origin of every number stands next to it; `mainstay
//! explain` shows it.

mod client;
mod nodes;
mod others;
mod pieces;

use mainstay_resources::{Family, NetworkSpec, policy::Role};

use super::{Escalation, Limits, NetworkPlan, Rule, Source};
use crate::signal::Signal;

/// An epoch of Ethereum (milliseconds). A Network may leave its `blockTime` at the default, which is half a slot.
pub const EPOCH: u64 = 32 * 12 * pieces::SECOND;

/// The longest ordinary pause between two L1 blocks that a rollup node gets, or derives from (seconds).
pub const DERIVES_WITHIN: u64 = 60;

/// The longest pause between two attestations of one key (milliseconds).
pub fn two_epochs(block_time: u64) -> u64 {
    2 * EPOCH.max(32 * block_time)
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Preset {
    pub sources: Vec<Source>,
    /// When a target is not healthy: rules named `preset/NAME`, with the origin of their numbers.
    pub rules: Vec<(Rule, &'static str)>,
    pub escalation: Escalation,
    pub limits: Limits,
    /// Shortest termination grace period (seconds) with which a restart does no harm.
    pub least_grace: u64,
}

/// What presets depend on of a network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainKind {
    pub family: Family,
    /// In milliseconds; `None` if the network is not known.
    pub block_time: Option<u64>,
    pub client: Option<std::sync::Arc<super::ClientPlan>>,
}

impl From<Family> for ChainKind {
    fn from(family: Family) -> Self {
        Self { family, block_time: None, client: None }
    }
}

impl From<&NetworkPlan> for ChainKind {
    fn from(network: &NetworkPlan) -> Self {
        Self { family: network.family, block_time: Some(network.block_time), client: network.client.clone() }
    }
}

impl From<&NetworkSpec> for ChainKind {
    fn from(network: &NetworkSpec) -> Self {
        let plan = super::validate_network(&mainstay_resources::Network::new("", network.clone()));
        plan.as_ref().map_or_else(|_| network.family.into(), Self::from)
    }
}

impl From<&super::Policy> for ChainKind {
    fn from(policy: &super::Policy) -> Self {
        Self { client: policy.client.clone(), ..policy.family.into() }
    }
}

impl From<&Self> for ChainKind {
    fn from(chain: &Self) -> Self {
        chain.clone()
    }
}

pub fn preset(chain: impl Into<ChainKind>, role: Role) -> Preset {
    let chain = chain.into();
    let ChainKind { family, block_time, .. } = chain;
    let mut preset = match role {
        Role::FullNode | Role::Sentry | Role::Validator => nodes::preset(family, block_time, role),
        Role::Signer => others::signer(family),
        Role::Relayer => others::relayer(family),
        Role::Oracle => others::oracle(family),
    };
    if let Some(client) = &chain.client {
        preset.adapt_to_client(client, role, block_time.unwrap_or(0));
    }
    preset
}

impl Preset {
    /// With the sources of a policy, which may show that its pods run other software than the preset's own.
    #[must_use]
    pub fn with_sources(mut self, role: Role, sources: Vec<Source>) -> Self {
        if super::counts_attestations(role, &sources) {
            let has_head = sources.iter().any(|source| source.kind.signals().contains(&Signal::Head));
            nodes::adapt_to_validator_client(&mut self, has_head);
        }
        if super::reads_op_node(&sources) {
            self.rules.extend(nodes::rollup_rules());
        }
        if super::reads_ibc(&sources) {
            others::adapt_to_ibc(&mut self);
        }
        Self { sources, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_resources::policy::{PRESET_RULES, Severity};

    const ROLES: [Role; 6] =
        [Role::FullNode, Role::Sentry, Role::Validator, Role::Signer, Role::Relayer, Role::Oracle];

    fn all() -> impl Iterator<Item = (Family, Role, Preset)> {
        Family::ALL.into_iter().flat_map(|family| ROLES.map(|role| (family, role, preset(family, role))))
    }

    #[test]
    fn punished_validator_of_any_other_chain_is_quarantined() {
        let rules = preset(Family::Other, Role::Validator).rules;
        for name in ["preset/jailed", "preset/tombstoned"] {
            assert!(rules.iter().any(|(rule, _)| rule.name == name && rule.severity == Severity::Quarantine));
        }
    }

    #[test]
    fn thresholds_in_blocks_grow_on_fast_chains() {
        let thresholds = |block_time| {
            let rules =
                preset(ChainKind { client: None, family: Family::EthereumExecution, block_time }, Role::FullNode)
                    .rules;
            ["preset/behind", "preset/unfinal"]
                .map(|name| rules.iter().find(|(rule, _)| rule.name == name).unwrap().0.condition)
        };
        let above = |blocks: [i64; 2]| blocks.map(|blocks| super::super::Condition::Above(blocks * pieces::ONE));
        assert_eq!(thresholds(Some(250)), above([120, 14_400]));
        assert_eq!(thresholds(Some(2_000)), above([16, 1_800]));
        for usual in [None, Some(6_000), Some(12_000)] {
            assert_eq!(thresholds(usual), above([16, 128]));
        }
    }

    #[test]
    fn names_in_the_crd_match_the_rules_of_all_presets() {
        let mut unused: Vec<_> = PRESET_RULES.iter().map(|name| format!("preset/{name}")).collect();
        for (family, role, mut preset) in all() {
            others::adapt_to_ibc(&mut preset);
            preset.rules.extend(super::preset(family, role).rules);
            for (rule, origin) in preset.rules.iter().chain(&nodes::rollup_rules()) {
                let known = rule.name.strip_prefix("preset/").is_some_and(|name| PRESET_RULES.contains(&name));
                assert!(known, "{family:?} {role:?}: {}", rule.name);
                assert!(!origin.is_empty(), "{}", rule.name);
                unused.retain(|name| *name != rule.name);
            }
        }
        assert!(unused.is_empty(), "in no preset: {unused:?}");
    }

    #[test]
    fn signing_roles_are_restarted_one_at_a_time_and_again_only_if_that_has_helped() {
        for (family, role, preset) in all().filter(|(_, role, _)| matches!(role, Role::Validator | Role::Signer)) {
            let restart = preset.escalation.restart.expect("a step");
            assert_eq!((restart.only_if_helped, preset.limits.max_concurrent), (true, 1), "{family:?} {role:?}");
        }
    }

    // Two active relayers send everything twice. Mainstay only removes one at a time, and the workload recreates it.
    #[test]
    fn relayers_are_restarted_one_at_a_time() {
        for (family, role, preset) in all().filter(|(_, role, _)| *role == Role::Relayer) {
            let restart = preset.escalation.restart.expect("a step");
            assert_eq!(restart.method, mainstay_resources::RestartMethod::Eviction, "{family:?} {role:?}");
            assert_eq!((preset.limits.max_concurrent, preset.escalation.job), (1, None), "{family:?} {role:?}");
        }
    }

    #[test]
    fn evidence_of_every_preset_is_fresh_enough() {
        for (family, role, preset) in all() {
            for source in &preset.sources {
                let fresh = source.every + source.timeout <= preset.limits.evidence_max_age;
                assert!(fresh, "{family:?} {role:?}: {}", source.name);
            }
            let critical = preset.rules.iter().filter(|(rule, _)| rule.severity == Severity::Critical);
            for (rule, _) in critical {
                let offered = preset.sources.iter().any(|source| source.kind.signals().contains(&rule.signal));
                let derived = rule.signal.is_derived() || rule.name == "preset/unsigned";
                // The policy has to add the source of a feed, an oracle or a validator client, and every source of a preset that has none.
                let later = ["preset/overdue", "preset/disconnected"].contains(&rule.name.as_str())
                    || (role, rule.signal) == (Role::Oracle, crate::signal::Signal::RelayLag)
                    || preset.sources.is_empty();
                assert!(offered || derived || later, "{family:?} {role:?}: {}", rule.name);
            }
        }
    }
}
