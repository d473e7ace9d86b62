//! PURE. A drill whose owner has turned on every repair.

use mainstay_core::policy::{self, ChainKind};
use mainstay_resources::{DecodeStrictly, NodeHealthPolicy, policy::Role};
use serde_json::json;

use super::{
    format::{Drill, Owner},
    manifests,
    upgrade::FIRST_IMAGE,
};

impl Drill {
    /// Adds the steps `grow`, `memory`, `move`, `resync`, `upgrade` and `rollout` to each policy, as far as its role allows them.
    #[must_use]
    pub fn with_repairs(&self) -> Self {
        let mut drill = self.clone();
        for workload in drill.workloads.iter_mut().filter(|workload| workload.is_watched()) {
            let network = self.network_of(workload);
            let chain = ChainKind { family: network.family(), block_time: Some(network.block_time().as_millis()) };
            let object = NodeHealthPolicy::decode_strictly(manifests::policy(self, workload));
            let Some(policy) = object.ok().and_then(|object| policy::validate(&object, chain).ok()) else {
                continue;
            };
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
                steps["resync"] =
                    json!({"from": [{"prepare": "rollback"}, {"prepare": "reset"}], "withoutSibling": true});
            }
            for step in policy.escalation.steps() {
                (step.spec().write_settings)(&policy.escalation, &mut steps);
            }
            workload.policy.insert("remediation".into(), steps);
        }
        drill
    }
}
