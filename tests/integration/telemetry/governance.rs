//! Proposals of chains and references that differ from the usual ones.

use mainstay_core::{governance::Proposal, policy::validate_network};
use mainstay_telemetry::cometbft::governance;
use serde_json::{Value, json};

use crate::telemetry::{
    client,
    fake_node::{Reaction, Server, answer},
};

const V1: &str = "/cosmos/gov/v1";
const ENDS: &str = "2030-01-01T00:00:00Z";

/// A REST API whose last block is of this day in January, with these proposals under `module`.
async fn reference(day: u8, module: &'static str, proposals: Value) -> Server {
    Server::start(move |path| {
        let (status, body) = match path.split('?').next().unwrap() {
            "/cosmos/base/tendermint/v1beta1/node_info" => (200, json!({"default_node_info": {"network": "hub"}})),
            "/cosmos/base/tendermint/v1beta1/blocks/latest" => {
                (200, json!({"block": {"header": {"time": format!("2026-01-{day:02}T00:00:00Z")}}}))
            }
            "/cosmos/slashing/v1beta1/params" => {
                (200, json!({"params": {"signed_blocks_window": "100", "min_signed_per_window": "0.5"}}))
            }
            path if path == format!("{module}/proposals") => (200, json!({"proposals": proposals})),
            path if path.starts_with(&format!("{module}/proposals/")) => {
                (400, json!({"message": "voter: me not found for proposal: 7"}))
            }
            _ => (501, json!({})),
        };
        Reaction::Send(answer(status, body.to_string()))
    })
    .await
}

async fn read_proposals(servers: &[&Server]) -> Vec<Proposal> {
    let reference =
        |(name, of): (usize, &&Server)| json!({"name": format!("r{name}"), "url": of.url(""), "rest": of.url("")});
    let references: Vec<_> = servers.iter().enumerate().map(reference).collect();
    let network =
        json!({"metadata": {}, "spec": {"family": "CometBFT", "chainId": "hub", "references": references}});
    let network = validate_network(&serde_json::from_value(network).unwrap()).unwrap();
    let read = governance(&client(), &network, &["me".into()], mainstay_core::signal::Wall(0)).await;
    assert_eq!(read.errors, [""; 0]);
    read.proposals.unwrap()
}

#[tokio::test]
async fn proposal_is_read_in_every_form_of_the_module() {
    let changes = json!([{"subspace": "slashing", "key": "SignedBlocksWindow", "value": "\"2000\""}]);
    let content = json!({"title": "stricter", "changes": changes});
    let legacy = json!({"@type": "/cosmos.gov.v1.MsgExecLegacyContent", "content": content});
    let update = json!({"@type": "/cosmos.slashing.v1beta1.MsgUpdateParams",
        "params": {"signed_blocks_window": "2000", "min_signed_per_window": "0.5"}});
    let contract = json!({"wasm_byte_code": "A".repeat(4 << 20)});
    for (module, mut proposal) in [
        (V1, json!({"id": "7", "title": "stricter", "messages": [contract, update]})),
        ("/atomone/gov/v1", json!({"id": "7", "title": "stricter", "messages": [update]})),
        (V1, json!({"id": "7", "messages": [legacy]})),
        ("/cosmos/gov/v1beta1", json!({"proposal_id": "7", "content": content})),
    ] {
        proposal["voting_end_time"] = json!(ENDS);
        let open = read_proposals(&[&reference(1, module, json!([proposal])).await]).await.remove(0);
        let slashing = open.slashing.map(|of| (of.window, of.min_signed));
        assert_eq!((open.id, open.title.as_str(), slashing), (7, "stricter", Some((2000, 500_000))), "{module}");
        assert_eq!(open.votes, [("me".into(), None)], "{module}");
    }
}

#[tokio::test]
async fn reference_that_is_days_behind_hides_no_proposal() {
    let stale = reference(1, V1, json!([])).await;
    let current = reference(3, V1, json!([{"id": "7", "voting_end_time": ENDS}])).await;
    for references in [[&stale, &current], [&current, &stale]] {
        assert_eq!(read_proposals(&references).await.len(), 1);
    }
}
