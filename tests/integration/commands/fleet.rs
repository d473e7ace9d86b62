//! A fleet that the operator has observed, for commands that read it over a socket and so in real time.

use std::time::Duration;

use mainstay_demo::virtual_time::Replica;
use mainstay_test_support::fleet::{Fleet, NAMESPACE, policy, stateful_set};
use serde_json::json;
use tokio::time::{self, sleep};

use super::runner::{Cli, Output, listen};

pub const HEALTHY: &str = "full-nodes-0";
pub const HUNG: &str = "full-nodes-1";

pub struct ObservedFleet {
    pub fleet: Fleet,
    pub cli: Cli,
    pub operator: Replica,
}

impl ObservedFleet {
    /// Three nodes, of which one hangs and waits for so many approvals of its restart. Needs paused time, and resumes it.
    pub async fn start(approvals: u32) -> Self {
        let (fleet, mut policy) = (Fleet::new(1), policy("full-nodes", "FullNode"));
        policy["spec"]["mode"] = json!("Approve");
        policy["spec"]["guard"] = json!({"approvals": {"required": approvals}});
        for object in [stateful_set("full-nodes", 3), stateful_set("unwatched", 1), policy] {
            fleet.create(object);
        }
        let operator = fleet.cluster.start_operator("mainstay").unwrap();
        fleet.wait_until_healthy(3).await;
        assert!(fleet.cluster.machines.hang(HUNG));
        // Longer than the preset's warm-up, and than its rule `silent` holds.
        sleep(Duration::from_mins(7)).await;
        time::resume();
        let cli = Cli::new(&listen(fleet.cluster.api.clone()).await, "token");
        Self { fleet, cli, operator }
    }

    /// The name of the restart that waits for approval.
    pub fn find_waiting(&self) -> String {
        let all = self.fleet.list("noderemediations");
        let waiting = all.iter().find(|of| of["status"]["phase"] == "AwaitingApproval").unwrap();
        waiting["metadata"]["name"].as_str().unwrap().to_owned()
    }
}

/// Runs a command line in the namespace of the fleet.
pub async fn run_in_namespace(cli: &Cli, line: &str) -> Output {
    cli.run_line(&format!("{line} -n {NAMESPACE}")).await
}
