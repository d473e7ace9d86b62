//! PURE. A drill whose owner keeps a spare, which none of its faults hits.

use mainstay_resources::policy::Role;
use serde_json::json;

use super::{
    fault::Scope,
    format::{Drill, Owner, Repair},
};

impl Drill {
    /// Gives full nodes one more replica, and a lone relayer a standby with an endpoint of its own. Failover groups are not
    /// simulated, so validators get none.
    #[must_use]
    pub fn with_spare(&self) -> Self {
        let mut drill = self.clone();
        for event in drill
            .events
            .iter_mut()
            .filter(|event| event.fault.scope() != Scope::Workload && event.with_image.is_none())
        {
            (event.targets, event.restart_of) = (self.expand(&event.targets), self.expand(&event.restart_of));
            if event.ended_by.contains(&Repair::Upstream) {
                event.ended_by.push(Repair::Failover);
            }
        }

        for workload in &mut drill.workloads {
            let is_of_sequencer = self.workloads.iter().any(|other| {
                other.is_sequencer() && other.name == *workload.execution_of.as_ref().unwrap_or(&workload.name)
            });
            if matches!(workload.role, Role::FullNode | Role::Sentry) && !is_of_sequencer {
                workload.pods += 1;
            } else if workload.role == Role::Relayer && workload.pods == 1 && workload.standby().is_none() {
                let steps = json!({"standby": {"primary": workload.name, "secondary": format!("{}-spare", workload.name)}});
                self.add_steps(workload, steps);
                workload.owner = Owner::Deployment;
            }
        }
        drill
    }
}
