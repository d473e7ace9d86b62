//! Whether a Cosmos SDK validator is jailed: `x/slashing` has the end of the sentence, `x/staking` the current state.

use std::time::Duration;

use mainstay_core::{
    policy::SourceKind,
    signal::{Signal, Unknown, Value},
};
use mainstay_telemetry::Source;
use mainstay_test_support::wait::PATIENCE;

use crate::telemetry::{
    NET_INFO, STATUS, clock,
    fake_node::{Reaction, Server, ok},
    recorded_answers::{self, PORT},
    value_of,
};

const KEY: &str = "A6DoBUypNtUAyEHWtQ9bFjfNg8Bo9CrnkUGl6k6OHN4=";

fn validator(key: &str, jailed: bool) -> String {
    format!(
        r#"{{"operator_address":"cosmosvaloper1{jailed}","consensus_pubkey":{{"@type":"/cosmos.crypto.ed25519.PubKey","key":"{key}"}},"jailed":{jailed},"status":"BOND_STATUS_UNBONDED"}}"#
    )
}

/// The `jailed` signal of the second poll, and the requests to `x/staking`. Its list has two pages.
async fn jailed(
    status: String,
    jailed_until: &'static str,
    own: Option<bool>,
) -> (Result<Value, Unknown>, Vec<String>) {
    let recording = recorded_answers::recording(include_str!("cometbft/cosmos.json"));
    let server = Server::start(move |question| match question {
        "/status" => Reaction::Send(ok(&status)),
        "/net_info" => Reaction::Send(ok(NET_INFO)),
        of if of.starts_with("/cosmos/slashing/v1beta1/signing_infos/cosmosvalcons1") => Reaction::Send(ok(format!(
            r#"{{"val_signing_info":{{"jailed_until":"{jailed_until}","tombstoned":false,"missed_blocks_counter":"0"}}}}"#
        ))),
        of if of.starts_with("/cosmos/staking/v1beta1/validators/") => {
            Reaction::Send(ok(format!(r#"{{"validator":{}}}"#, validator(KEY, own.unwrap()))))
        }
        of if of.contains("pagination.key=AAE%3D") => {
            let own = own.map_or_default(|jailed| validator(KEY, jailed));
            Reaction::Send(ok(format!(r#"{{"validators":[{own}],"pagination":{{"next_key":null,"total":"0"}}}}"#)))
        }
        of if of.starts_with("/cosmos/staking/v1beta1/validators?") => {
            let others = [validator("b25l", true), validator("dHdv", false)].join(",");
            Reaction::Send(ok(format!(r#"{{"validators":[{others}],"pagination":{{"next_key":"AAE=","total":"3"}}}}"#)))
        }
        other => recording.reaction(other),
    })
    .await;
    let kind = SourceKind::CometBft { port: PORT, rest: Some(PORT) };
    let mut source = recorded_answers::source(&kind, server.address, PATIENCE, Some("cosmoshub-2"));
    let clock = clock();
    source.poll(&clock, &[]).await;
    let poll = source.poll(&clock, &[]).await;
    let requests = server.requests.lock().unwrap();
    let paths = requests.iter().filter_map(|request| request.split(' ').nth(1));
    let staking = paths.filter(|path| path.contains("/staking/")).map(str::to_owned).collect();
    (value_of(&poll, Signal::Jailed).clone(), staking)
}

const LONG_AGO: &str = "2019-01-02T03:04:05.123456789Z";

#[tokio::test]
async fn unjailed_validator_outside_the_active_set_is_not_jailed() {
    let (reported, requests) = jailed(STATUS.into(), LONG_AGO, Some(false)).await;
    assert_eq!(reported, Ok(Value::Whole(0)));
    assert_eq!(requests.len(), 3, "one search: {requests:?}");
}

#[tokio::test]
async fn validator_stays_jailed_until_it_unjails() {
    assert_eq!(jailed(STATUS.into(), LONG_AGO, Some(true)).await.0, Ok(Value::Whole(1)));
    // Jailed for too little self-delegation, which `x/slashing` does not record.
    assert_eq!(jailed(STATUS.into(), "1970-01-01T00:00:00Z", Some(true)).await.0, Ok(Value::Whole(1)));
}

#[tokio::test]
async fn tombstoned_key_is_jailed_for_ever() {
    let (reported, requests) = jailed(STATUS.into(), "9999-12-31T23:59:59Z", None).await;
    assert_eq!((reported, requests.len()), (Ok(Value::Whole(1)), 0));
}

#[tokio::test]
async fn key_without_a_validator_has_no_jail_state() {
    let (reported, requests) = jailed(STATUS.into(), LONG_AGO, None).await;
    assert_eq!((reported, requests.len()), (Err(Unknown::Unsupported), 2));
}

#[tokio::test]
async fn syncing_node_has_no_signing_state() {
    let status = STATUS.replace("\"catching_up\":false", "\"catching_up\":true");
    let server = Server::start(move |path| match path {
        "/status" => Reaction::Send(ok(&status)),
        other => crate::telemetry::fake_node::healthy(other),
    })
    .await;
    let poll = crate::telemetry::node(server.address, PATIENCE).poll(&clock(), &[]).await;
    assert_eq!(value_of(&poll, Signal::Signing), &Err(Unknown::NotYet));
}

#[tokio::test]
async fn silent_rest_api_leaves_the_rpc_its_time_and_is_not_asked_in_every_poll() {
    let server = Server::start(|path| match path {
        rest if rest.starts_with("/cosmos/") => Reaction::Hang,
        other => crate::telemetry::fake_node::healthy(other),
    })
    .await;
    let (kind, clock) = (SourceKind::CometBft { port: PORT, rest: Some(PORT) }, clock());
    let mut source = recorded_answers::source(&kind, server.address, Duration::from_secs(3), Some("cosmoshub-2"));
    for _ in 0..3 {
        let poll = source.poll(&clock, &[]).await;
        assert_eq!(poll.whole(Signal::Reachable), Some(1));
        assert_eq!(value_of(&poll, Signal::Jailed), &Err(Unknown::NoAnswer));
    }
    let requests = server.requests.lock().unwrap();
    let find = |path| requests.iter().position(|request| request.contains(path)).unwrap();
    assert!(find("/consensus_state") < find("/cosmos/"));
    assert_eq!(requests.iter().filter(|request| request.contains("/cosmos/")).count(), 1);
}
