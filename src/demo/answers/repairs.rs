//! PURE. The requests by which a process is asked to repair itself.

use serde_json::{Value, json};

use super::Node;
use crate::{chain::Software, drill::Repair};

/// The repair that a request asks for, and the answer.
pub(crate) fn find_repair(node: &Node, path: &str, body: &[u8]) -> Option<(Repair, Value)> {
    match (node.software, path) {
        (Software::CometBft { .. }, "/") => {
            let call: Value = serde_json::from_slice(body).ok()?;
            let dials = call["method"] == "dial_peers" && call["params"]["peers"][0].is_string();
            dials.then(|| {
                (Repair::Peers, json!({"jsonrpc": "2.0", "id": call["id"], "result": {"log": "dialing"}}))
            })
        }
        (Software::Geth, "/") => {
            let call: Value = serde_json::from_slice(body).ok()?;
            (call["method"] == "debug_setHead")
                .then(|| (Repair::Truncate, json!({"jsonrpc": "2.0", "id": call["id"], "result": null})))
        }
        (Software::Hermes, "/clear_packets") => {
            Some((Repair::Clear, json!({"status": "success", "result": null})))
        }
        _ => None,
    }
}
