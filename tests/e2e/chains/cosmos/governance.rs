//! Proposals, votes and signatures of a real chain.

use std::fs;

use mainstay_core::policy::validate_network;
use mainstay_net::{Client, address::Reach};
use mainstay_telemetry::cometbft::governance;
use serde_json::{Value, json};

use super::{Chain, get};
use crate::chains::process::wait_for;

fn mainstay(arguments: &[&str]) -> Vec<u8> {
    let output = std::process::Command::new(env!("CARGO_BIN_EXE_mainstay")).args(arguments).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    output.stdout
}

#[ignore = "needs wasmd"]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn votes_are_read_and_the_replay_jails_when_the_chain_does() {
    // Half of 21 is rounded to the even 10.
    let mut chain = Chain::start("gov-1", 4, |genesis| {
        genesis["app_state"]["slashing"]["params"]["signed_blocks_window"] = json!("21");
    })
    .await;
    let (rpc, rest) = (chain.nodes[0].rpc, chain.nodes[0].rest);
    let mut update = get(rest, "/cosmos/slashing/v1beta1/params").await.unwrap();
    update["@type"] = json!("/cosmos.slashing.v1beta1.MsgUpdateParams");
    update["authority"] = json!(chain.authority().await);
    update["params"]["signed_blocks_window"] = json!("500");
    let proposal = json!({"messages": [update], "deposit": "10000000stake", "title": "longer", "summary": "x"});
    fs::write(chain.dir.path().join("proposal.json"), proposal.to_string()).unwrap();
    chain.transact(0, &["gov", "submit-proposal", "proposal.json"]).await;
    chain.transact(0, &["gov", "vote", "1", "no_with_veto"]).await;
    let network =
        validate_network(&serde_json::from_value(json!({"metadata": {}, "spec": chain.network(0)})).unwrap())
            .unwrap();
    let voters = [0, 1].map(|node| chain.address(node));
    let read = governance(
        &Client::new(Reach::Anywhere, &[]).unwrap(),
        &network,
        &voters,
        mainstay_core::signal::Wall(jiff::Timestamp::now().as_millisecond()),
    )
    .await;
    assert_eq!(read.errors, [""; 0]);
    let open = &read.proposals.unwrap()[0];
    assert_eq!((open.title.as_str(), open.slashing.unwrap().window), ("longer", 500));
    assert_eq!([0, 1].map(|voter| open.votes[voter].1.as_deref()), [Some("no with veto"), None]);

    wait_for("the first window", async || chain.height().await > 22).await;
    chain.nodes[3].process = None;
    wait_for("the jailing", async || get(rpc, "/validators").await.is_some_and(|of| of["result"]["total"] == "3"))
        .await;
    let file = chain.dir.path().join("signatures.csv");
    fs::write(&file, mainstay(&["signatures", &format!("http://127.0.0.1:{rpc}")])).unwrap();
    let replay = mainstay(&[
        "simulate",
        "--slashing",
        &read.slashing.unwrap().to_string(),
        file.to_str().unwrap(),
        "-o",
        "json",
    ]);
    let replay: Value = serde_json::from_slice(&replay).unwrap();
    // The chain counts the signatures of a block in the next one.
    let found = get(rpc, "/block_search?query=%22slash.reason='missing_signature'%22").await.unwrap();
    let height = found["result"]["blocks"][0]["block"]["last_commit"]["height"].as_str().unwrap();
    let header = get(rpc, &format!("/header?height={height}")).await.unwrap();
    let time: jiff::Timestamp = header["result"]["header"]["time"].as_str().unwrap().parse().unwrap();
    assert_eq!(
        json!([replay["jailed"][0]["at"], replay["jailed"][0]["missed"], replay["jailed"][1]]),
        json!([format!("{time:.0}"), 12, null])
    );
}
