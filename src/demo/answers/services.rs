//! PURE. Signers, relayers and oracles. Their head is the last block that they have heard of.

use http::StatusCode;
use serde_json::json;

use super::{Answer, Node};
use crate::chain::Software;

pub(super) fn answer(node: &Node, path: &str) -> Option<Answer> {
    let is_ready = !node.symptoms.is_unready;
    Some(match (node.software, path) {
        (Software::Web3Signer, "/upcheck") => Answer::text("OK".into()),
        (Software::Web3Signer, "/healthcheck") => {
            let status = if is_ready { "UP" } else { "DOWN" };
            let checks = json!([{"id": "slashing-protection-db-health-check", "status": status}]);
            let health = json!({"status": status, "checks": checks, "outcome": status});
            Answer::health(&health, is_ready, StatusCode::SERVICE_UNAVAILABLE)
        }
        (Software::Chainlink, "/health") => {
            let check =
                json!({"name": "EVM.1.HeadTracker", "status": if is_ready { "passing" } else { "failing" }});
            let health = json!({"data": [{"type": "checks", "id": check["name"], "attributes": check}]});
            Answer::health(&health, is_ready, StatusCode::MULTI_STATUS)
        }
        (Software::Chainlink, "/metrics") => Answer::text(format!(
            "head_tracker_current_head{{evmChainID={}}} {}\n",
            json!(node.chain_id()),
            node.head
        )),
        (Software::Hermes, "/state") => {
            Answer::json(&json!({"status": "success", "result": {"workers": {"Packet": [{"id": 1}, {"id": 2}]}}}))
        }
        (Software::Hermes, "/metrics") => Answer::text(hermes(node)),
        (Software::Hyperlane, "/metrics") => Answer::text(hyperlane(node)),
        (Software::Pyth, "/metrics") => Answer::text(pyth(node)),
        _ => return None,
    })
}

/// One packet is sent in each block.
fn backlog(node: &Node) -> u64 {
    node.symptoms.backlog_since.map_or(0, |since| node.head.saturating_sub(since) + 1)
}

fn hermes(node: &Node) -> String {
    let (chain, backlog) = (json!(node.chain_id()), backlog(node));
    let (events, queries) = if node.symptoms.scans { (0, node.tip) } else { (node.head, 1) };
    let oldest = node.symptoms.backlog_since.unwrap_or(0);
    let path = format!(r#"chain={chain},channel="channel-0",counterparty="other-1",port="transfer""#);
    format!(
        "# TYPE backlog_oldest_sequence gauge\n\
         backlog_oldest_sequence{{{path}}} {oldest}\n\
         # TYPE backlog_size gauge\n\
         backlog_size{{{path}}} {backlog}\n\
         # TYPE queries_total counter\n\
         queries_total{{chain={chain},query_type=\"query_client_connections\"}} {queries}\n\
         # TYPE wallet_balance gauge\n\
         wallet_balance{{account=\"cosmos1demo\",chain={chain},denom=\"uatom\"}} 5000000\n\
         # TYPE workers gauge\n\
         workers{{type=\"packet\"}} 2\n\
         # TYPE ws_events_total counter\n\
         ws_events_total{{chain={chain}}} {events}\n"
    )
}

fn hyperlane(node: &Node) -> String {
    // Its loop also runs while the chain makes no block.
    let alive = if node.head < node.tip { node.time(node.head) } else { node.now }.as_second();
    let (head, backlog) = (node.head, backlog(node));
    format!(
        "hyperlane_block_height{{chain=\"origin\"}} {head}\n\
         hyperlane_contract_sync_liveness{{chain=\"origin\"}} {alive}\n\
         hyperlane_critical_error{{chain=\"origin\"}} 0\n\
         hyperlane_submitter_queue_length{{remote=\"destination\",queue_name=\"prepare_queue\"}} {backlog}\n\
         hyperlane_wallet_balance{{chain=\"destination\",wallet_name=\"relayer\"}} 5\n"
    )
}

fn pyth(node: &Node) -> String {
    let published = node.time(node.symptoms.last_duty.unwrap_or(node.head)).as_second();
    format!(
        "pyth_price_last_published_time{{price_id=\"a\",alias=\"BTC/USD\"}} {published}\n\
         pyth_wallet_balance{{wallet_address=\"0x1\"}} 5\n"
    )
}
