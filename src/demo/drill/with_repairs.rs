//! PURE. A drill whose owner has turned on every repair.

use mainstay_resources::{Family, policy::Role};
use serde_json::json;

use super::{
    format::{Drill, Owner},
    upgrade::FIRST_IMAGE,
    validate::policy_of,
};

/// Only a client that is known to prune is reset.
const fn name_pruned_client(family: Family) -> &'static str {
    match family {
        Family::EthereumExecution => "geth",
        Family::EthereumConsensus => "lighthouse bn",
        Family::Substrate => "polkadot",
        Family::Solana => "agave-validator --limit-blockstore-size",
        Family::Other => "avalanchego",
        Family::CometBFT => "",
    }
}

impl Drill {
    /// Adds the steps `grow`, `memory`, `move`, `resync`, `upgrade`, `rollout`, `dialPeers` and `clearPackets` to each policy, as far as its role
    /// allows them, with every trial.
    #[must_use]
    pub fn with_repairs(&self) -> Self {
        let mut drill = self.clone();
        for workload in drill.workloads.iter_mut().filter(|workload| workload.is_watched()) {
            let mut steps = json!({"grow": {"max": "1Ti"}, "memory": {"max": "64Gi"}});
            if workload.owner == Owner::StatefulSet && !workload.same_pod {
                steps["rollout"] = json!({"rollbackTo": [FIRST_IMAGE]});
            }
            if matches!(workload.role, Role::FullNode | Role::Sentry | Role::Validator) {
                steps["upgrade"] = json!({});
            }
            if !matches!(workload.role, Role::Validator | Role::Signer) {
                steps["move"] = json!({});
            }
            if matches!(workload.role, Role::FullNode | Role::Sentry) {
                steps["resync"] = json!({"from": [{"prepare": "rollback"}, {"prepare": "reset"}], "withoutSibling": true,
                    "causes": ["DataCorrupt", "WrongState", "Behind", "Stalled"]});
            }
            let family = self.network_of(workload).family();
            if matches!(workload.role, Role::FullNode | Role::Sentry) && workload.args.is_empty() {
                workload.args = name_pruned_client(family).split_whitespace().map(Into::into).collect();
            }
            if workload.role == Role::Validator && matches!(family, Family::CometBFT | Family::Solana) {
                steps["resync"] = json!({"from": [{"prepare": "rollback"}, {"prepare": "download"}], "withoutSibling": true,
                    "causes": ["DataCorrupt", "WrongState"], "keepSigningState": true});
            }
            if workload.software(&self.network) == crate::chain::Software::Hermes {
                steps["clearPackets"] = json!({});
            }
            if workload.role == Role::FullNode && workload.pods > 1 && family == Family::CometBFT {
                steps["dialPeers"] = json!({"from": workload.name});
            }
            // As `discover` writes it.
            if let Some(signer) = self
                .workloads
                .iter()
                .find(|other| workload.role == Role::Validator && other.role == Role::Signer && other.is_watched())
            {
                workload.policy.entry("needs").or_insert_with(|| json!([{"policy": signer.name}]));
            }
            self.add_steps(workload, steps);
        }
        drill
    }

    /// Keeps the steps that its policy has, by its preset or as written.
    pub(super) fn add_steps(&self, workload: &mut super::format::Workload, mut steps: serde_json::Value) {
        let Ok(mut policy) = policy_of(self, workload) else { return };
        if let Some(restart) = &mut policy.escalation.restart {
            restart.trial_if_all_stand |= steps["resync"].is_object() && workload.role != Role::Validator;
        }
        for step in policy.escalation.steps() {
            (step.spec().write_settings)(&policy.escalation, &mut steps);
        }
        // In writing, the limits of the preset would count every restart.
        if let Some(restart) = steps["restart"].as_object_mut() {
            let is_limit = |field: &str| ["attempts", "onlyIfHelped", "cooldown", "backoff"].contains(&field);
            restart.retain(|field, _| {
                !is_limit(field) || workload.step("restart").is_some_and(|own| own.get(field).is_some())
            });
        }
        steps.as_object_mut().into_iter().for_each(|steps| steps.retain(|_, step| !step.is_null()));
        workload.policy.insert("remediation".into(), steps);
    }
}
