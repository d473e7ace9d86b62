//! One scenario for full nodes of any program. `node-0` makes the blocks, `node-1` stalls, and `node-2` starts slowly
//! and later hangs.

use std::{thread, time::Duration};

use mainstay_test_support::cluster::control::{now, reset_connections};
use serde_json::{Value, json};

use super::fleet::{Fleet, MINUTE};

const WARM_UP: i64 = 5 * MINUTE;
/// The wait of `preset/silent` and `preset/stalled`.
const HOLD: i64 = 3 * MINUTE;

pub trait Program {
    const PEER_PORT: u16;
    const BLOCK_TIME: Duration;
    const HEAD_METHOD: &str;
    /// A part of its answers while it starts.
    const STARTING: &str;

    /// What a user changes in the output of `mainstay discover`.
    fn correct_guesses(manifests: String) -> String {
        manifests
    }

    fn make_block(fleet: &Fleet);
    /// Keeps the next process of `node-2` from finishing its start.
    fn hold_start(fleet: &Fleet);
    fn release_start(fleet: &Fleet);
}

/// For three pods of the `StatefulSet` `node`, which have just been created.
pub fn break_and_heal<P: Program>(fleet: &Fleet) {
    thread::scope(|scope| {
        let faults = scope.spawn(|| inject_faults::<P>(fleet));
        while !faults.is_finished() {
            P::make_block(fleet);
            thread::sleep(P::BLOCK_TIME);
        }
    });
}

fn inject_faults<P: Program>(fleet: &Fleet) {
    let read_head =
        |pod: &str| Some(fleet.call(pod, P::HEAD_METHOD, &json!([]))).filter(|head| *head != Value::Null);
    let wait_until_following = |pod: &str| {
        let earlier = read_head("node-0");
        fleet.wait_until(&format!("{pod} follows the chain"), || {
            let own = read_head(pod);
            own.is_some() && own != earlier && own == read_head("node-0")
        });
    };
    wait_until_following("node-1");
    wait_until_following("node-2");
    fleet.enforce(&P::correct_guesses(fleet.discover()), &[("node", "FullNode", 3)]);
    let before = fleet.list_containers();

    // The other two are healthy, so only the start itself speaks against a restart.
    P::hold_start(fleet);
    fleet.scenario.kubectl(&["delete", "pod", "node-2"]);
    let is_starting =
        || fleet.post("node-2", P::HEAD_METHOD, &json!([])).is_some_and(|body| body.contains(P::STARTING));
    fleet.wait_until("node-2 says that it starts", is_starting);
    let overdue_at = now() + WARM_UP + HOLD;
    fleet.wait_until("a silent node would have been restarted", || now() > overdue_at);
    assert!(is_starting());
    assert_eq!(fleet.scenario.removals(), []);
    P::release_start(fleet);
    wait_until_following("node-2");
    fleet.scenario.wait_until_healthy("node", 3);

    reset_connections(&fleet.scenario.namespace, "node-1", &P::PEER_PORT.to_string()).expect("a packet filter");
    fleet.note("node-1 has no peers");
    fleet.wait_for_restart("node-1");
    wait_until_following("node-1");

    fleet.hang("node-2");
    fleet.wait_for_restart("node-2");
    wait_until_following("node-2");
    fleet.finish(&before, &["node-1", "node-2"], None);
}
