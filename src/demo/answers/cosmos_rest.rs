//! PURE. Of the REST API of Cosmos SDK 0.54, what shows the plan of an upgrade.

use serde_json::{Value, json};

use super::Node;
use crate::chain::UPGRADE;

pub(super) fn answer(node: &Node, path: &str) -> Option<Value> {
    let plan = |height: u64| json!({"name": UPGRADE, "height": height.to_string()});
    match path {
        "/cosmos/base/tendermint/v1beta1/node_info" => {
            Some(json!({"default_node_info": {"network": node.chain_id()}}))
        }
        "/cosmos/upgrade/v1beta1/current_plan" => Some(json!({"plan": node.chain.upgrade_height.map(plan)})),
        _ => None,
    }
}
