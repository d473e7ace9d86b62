//! Answers of clients that differ from the usual ones of their family, read through a policy as users write it.

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use mainstay_core::{
    policy::{Problem, Source as Written, validate},
    signal::{Poll, Signal},
};
use mainstay_resources::Family;
use mainstay_telemetry::{AnySource, Expected, Source};
use mainstay_test_support::wait::PATIENCE;
use serde_json::{Value, json};

use crate::telemetry::{
    STATUS, client, clock,
    fake_node::{Reaction, Server, answer, healthy, ok},
    recorded_answers, value_of,
};

const GETH: &str = include_str!("execution/geth.json");
const BEACON: &str = include_str!("consensus/lighthouse.json");
const COSMOS: &str = include_str!("cometbft/cosmos.json");

/// `fields`: those of a source in YAML.
pub fn compiled(fields: &str) -> Result<Written, Problem> {
    let policy = format!(
        "{{metadata: {{name: a}}, spec: {{network: n, role: FullNode, selector: {{matchLabels: {{a: b}}}}, \
         telemetry: [{{name: x, {fields}}}]}}}}"
    );
    let source = validate(&serde_yaml::from_str(&policy).unwrap(), Family::Other)?.sources.remove(0);
    Ok(Written { timeout: PATIENCE.as_millis().try_into().unwrap(), ..source })
}

fn connected(written: &Written, server: &Server, chain: &str) -> AnySource {
    let (chain, base) = (Expected::exactly(chain), server.url(""));
    AnySource::with(written, &client(), Family::Other, &[], chain, &|_| Ok(base.clone())).unwrap()
}

pub async fn polled(fields: &str, server: &Server, chain: &str) -> Poll {
    connected(&compiled(fields).unwrap(), server, chain).poll(&clock(), &[]).await
}

pub fn shown(poll: &Poll, name: &str) -> String {
    value_of(poll, Signal::named(name).unwrap()).as_ref().map_or_else(ToString::to_string, ToString::to_string)
}

/// A recorded node, except for the requests that begin with these texts.
async fn node<const N: usize>(recorded: &str, changed: [(&'static str, u16, Value); N]) -> Server {
    let recording = recorded_answers::recording(recorded);
    Server::start(move |asked| match changed.iter().find(|(begins, ..)| asked.starts_with(begins)) {
        Some((_, status, body)) => Reaction::Send(answer(*status, body.to_string())),
        None if asked == "/status" => healthy(asked),
        None => recording.reaction(asked),
    })
    .await
}

#[tokio::test]
async fn answers_without_an_envelope_are_read() {
    let bare = serde_json::from_str::<Value>(STATUS).unwrap()["result"].take();
    assert_eq!(mainstay_signer::commit::head("cosmoshub-2", bare.to_string().as_bytes()).ok(), Some(1_262_196));
    let server = node(COSMOS, [("/status", 200, bare), ("/net_info", 200, json!({"n_peers": "7"}))]).await;
    let poll = polled("cometbft: {port: 1}", &server, "cosmoshub-2").await;
    assert_eq!([shown(&poll, "head"), shown(&poll, "peers")], ["1262196", "7"]);
}

#[tokio::test]
async fn round_and_peers_are_read_from_answers_of_megabytes() {
    let long = vec!["Vote{0:AB}".repeat(20); 10_000];
    let rounds = json!({"result": {"round_state": {"height/round/step": "9/41/6", "height_vote_set": long}}});
    let peers = json!({"result": {"n_peers": "900", "peers": long}});
    let server = node(COSMOS, [("/consensus_state", 200, rounds), ("/net_info", 200, peers)]).await;
    let poll = polled("cometbft: {port: 1}", &server, "cosmoshub-2").await;
    assert_eq!([shown(&poll, "round"), shown(&poll, "peers")], ["41", "900"]);
}

#[tokio::test]
async fn misses_are_read_whatever_the_prefix_and_the_other_modules() {
    let other = bech32::encode::<bech32::Bech32>(bech32::Hrp::parse("crocnclcons").unwrap(), &[7; 20]).unwrap();
    let info =
        json!({"jailed_until": "1970-01-01T00:00:00Z", "tombstoned": false, "missed_blocks_counter": "950"});
    for missing in ["/nothing", "/cosmos/auth/", "/cosmos/upgrade/"] {
        let changed = [
            (
                "/cosmos/slashing/v1beta1/signing_infos?",
                200,
                json!({"info": [{"address": ""}, {"address": other}]}),
            ),
            ("/cosmos/slashing/v1beta1/signing_infos/crocnclcons1", 200, json!({"val_signing_info": info})),
            (missing, 501, json!({"code": 12, "message": "Not Implemented"})),
        ];
        let poll = polled("cometbft: {port: 1, rest: 2}", &node(COSMOS, changed).await, "cosmoshub-2").await;
        assert_eq!(shown(&poll, "missed_ratio"), "0.1", "{missing}");
    }
}

#[tokio::test]
async fn upgrade_is_read_without_the_slashing_module() {
    let server = node(COSMOS, [("/cosmos/slashing/", 501, json!({"code": 12}))]).await;
    let poll = polled("cometbft: {port: 1, rest: 2}", &server, "cosmoshub-2").await;
    assert_eq!(poll.reported.upgrade.flatten().unwrap().name, "v20");
}

#[tokio::test]
async fn upgrade_by_signal_is_read_whether_or_not_the_chain_has_plans() {
    let pending = json!({"upgrade": {"app_version": "7", "upgrade_height": "9000"}});
    for (status, plan) in [(200, json!({"plan": null})), (501, json!({"code": 12}))] {
        let server =
            node(COSMOS, [("/cosmos/upgrade/", status, plan), ("/signal/v1/upgrade", 200, pending.clone())]).await;
        let upgrade = polled("cometbft: {port: 1, rest: 2}", &server, "cosmoshub-2")
            .await
            .reported
            .upgrade
            .flatten()
            .unwrap();
        assert_eq!((upgrade.name.as_str(), upgrade.height, upgrade.halts), ("v7", 9_000, false));
    }
}

#[tokio::test]
async fn forks_of_the_blob_schedule_count_and_the_first_ahead_is_the_next() {
    let forks = json!({"data": [{"epoch": "1000"}]});
    let spec = json!({"data": {"CONFIG_NAME": "mainnet", "SECONDS_PER_SLOT": "12", "SLOTS_PER_EPOCH": "32",
        "BLOB_SCHEDULE": [{"EPOCH": "2000", "MAX_BLOBS_PER_BLOCK": "15"}, {"EPOCH": 3000, "MAX_BLOBS_PER_BLOCK": 21}]}});
    let server =
        node(BEACON, [("/eth/v1/config/fork_schedule", 200, forks), ("/eth/v1/config/spec", 200, spec)]).await;
    let poll = polled("consensus: {port: 1}", &server, "mainnet").await;
    let time = |epoch: u64| 1_606_824_023 + epoch * 32 * 12;
    assert_eq!((poll.whole(Signal::ScheduledFork), poll.reported.next_fork), (Some(time(3000)), time(1000)));
}

#[tokio::test]
async fn slashing_is_seen_at_a_beacon_node_that_takes_twenty_ids() {
    let recording = recorded_answers::recording(BEACON);
    let server = Server::start(move |path| match path.strip_prefix("/eth/v1/beacon/states/head/validators?id=") {
        Some(ids) if ids.split("&id=").count() > 20 => Reaction::Send(answer(400, "id must be array")),
        Some(ids) => {
            let entry = |id| json!({"index": id, "status": "active_ongoing", "validator": {"pubkey": "", "slashed": id == "31"}});
            Reaction::Send(ok(json!({"data": ids.split("&id=").map(entry).collect::<Vec<_>>()}).to_string()))
        }
        None => recording.reaction(path),
    })
    .await;
    let ids: Vec<_> = (0..32).map(|id: u8| id.to_string()).collect();
    let poll = polled(&format!("consensus: {{port: 1}}, validators: {ids:?}"), &server, "mainnet").await;
    assert_eq!((poll.whole(Signal::Tombstoned), poll.whole(Signal::Signing)), (Some(1), Some(1)));
}

#[tokio::test]
async fn beacon_node_signs_while_one_of_its_keys_is_active_and_a_slashed_one_shows() {
    for (statuses, signing, tombstoned) in [
        (["exited_unslashed", "active_ongoing"], 1, 0),
        (["withdrawal_done", "active_exiting"], 1, 0),
        (["exited_slashed", "active_ongoing"], 1, 1),
        (["exited_unslashed", "pending_queued"], 0, 0),
    ] {
        let recording = recorded_answers::recording(BEACON);
        let server = Server::start(move |path| {
            if !path.starts_with("/eth/v1/beacon/states/head/validators?") {
                return recording.reaction(path);
            }
            let entry = |(index, status): (usize, &str)| {
                let validator = json!({"pubkey": "", "slashed": status == "exited_slashed"});
                json!({"index": index.to_string(), "status": status, "validator": validator})
            };
            let entries: Vec<_> = statuses.into_iter().enumerate().map(entry).collect();
            Reaction::Send(ok(json!({"data": entries}).to_string()))
        })
        .await;
        let poll = polled("consensus: {port: 1}, validators: ['0', '1']", &server, "mainnet").await;
        let read = (poll.whole(Signal::Signing), poll.whole(Signal::Tombstoned));
        assert_eq!(read, (Some(signing), Some(tombstoned)), "{statuses:?}");
    }
}

#[tokio::test]
async fn briefly_blocked_consensus_is_no_silent_signer() {
    crate::telemetry::with_growing_timeout(async |timeout| {
        let (recording, asked) = (recorded_answers::recording(COSMOS), AtomicUsize::new(0));
        let server = Server::start(move |path| match path {
            "/status" => Reaction::Send(ok(STATUS.replace(r#""voting_power":"0""#, r#""voting_power":"9""#))),
            "/consensus_state" if asked.fetch_add(1, SeqCst) > 0 => Reaction::Hang,
            other => recording.reaction(other),
        })
        .await;
        let written = Written {
            timeout: timeout.as_millis().try_into().unwrap(),
            ..compiled("cometbft: {port: 1}").unwrap()
        };
        let mut source = connected(&written, &server, "cosmoshub-2");
        for expected in ["1", "no answer", "no answer", "0"] {
            let found = shown(&source.poll(&clock(), &[]).await, "signer_answers");
            if found != expected {
                return Err(format!("{found} instead of {expected}"));
            }
        }
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn evm_chain_with_its_own_path_and_number_formats_is_read() {
    let block = json!({"number": "0x10", "hash": "0xab", "gasUsed": "0x0", "timestamp": format!("{:#x}", crate::telemetry::WALL.0 - 1_500)});
    let changed = [
        ("net_peerCount", 200, json!({"result": 12})),
        ("txpool_status", 200, json!({"result": {"pending": 4, "queued": 0}})),
        ("eth_getBlockByNumber", 200, json!({"result": block})),
    ];
    let server = node(GETH, changed).await;
    let poll = polled("execution: {port: 1, path: /ext/bc/C/rpc}", &server, "0x539").await;
    assert_eq!(
        ["head", "peers", "mempool", "block_time_skew"].map(|name| shown(&poll, name)),
        ["16", "12", "4", "1.5"]
    );
    assert!(server.requests.lock().unwrap().iter().all(|request| request.starts_with("POST /ext/bc/C/rpc ")));
}

#[tokio::test]
async fn readiness_of_execution_clients_is_read() {
    for (version, path, status, body, expected) in [
        ("besu/v25.3.0/linux-x86_64", "/readiness", 200, json!({"status": "UP"}), "1"),
        ("besu/v25.3.0/linux-x86_64", "/readiness", 503, json!({"status": "DOWN"}), "0"),
        ("Nethermind/v1.31.0", "/health", 200, json!({"status": "Healthy", "entries": {}}), "1"),
        ("Nethermind/v1.31.0", "/health", 503, json!({"status": "Unhealthy", "entries": {}}), "0"),
        ("Nethermind/v1.31.0", "/health", 200, json!("Nethermind JSON RPC"), "not offered by this node"),
        ("erigon/3.0.0/linux-amd64", "/health", 200, json!({"synced": "HEALTHY"}), "1"),
        ("erigon/3.0.0/linux-amd64", "/health", 500, json!({"synced": "ERROR: not synced"}), "0"),
    ] {
        let server =
            node(GETH, [("web3_clientVersion", 200, json!({"result": version})), (path, status, body)]).await;
        assert_eq!(
            shown(&polled("execution: {port: 1}", &server, "1337").await, "client_ready"),
            expected,
            "{version}"
        );
        let header = server.requests.lock().unwrap().concat().contains("x-erigon-healthcheck: synced");
        assert_eq!(header, version.starts_with("erigon"));
    }
}

#[tokio::test]
async fn besu_at_genesis_is_in_its_first_sync_whatever_it_reports() {
    for (version, height, expected) in
        [("besu/v26.2.0", "0x0", "1"), ("besu/v26.2.0", "0x9", "0"), ("anvil/v1", "0x0", "0")]
    {
        let block =
            json!({"number": height, "hash": "0xab", "timestamp": "0x0", "gasUsed": "0x0", "transactions": []});
        let answers = [
            ("web3_clientVersion", 200, json!({"result": version})),
            ("eth_getBlockByNumber", 200, json!({"result": block})),
            ("eth_syncing", 200, json!({"result": false})),
        ];
        let poll = polled("execution: {port: 1}", &node(GETH, answers).await, "1337").await;
        assert_eq!(shown(&poll, "syncing"), expected, "{version} at {height}");
    }
}

#[tokio::test]
async fn scheduled_forks_are_read() {
    for (next, expected) in [(json!({"activationTime": 1_900_000_000}), 1_900_000_000), (Value::Null, 0)] {
        let config = json!({"result": {"current": {"activationTime": 5}, "next": next, "last": next}});
        let poll = polled("execution: {port: 1}", &node(GETH, [("eth_config", 200, config)]).await, "1337").await;
        assert_eq!((poll.whole(Signal::ScheduledFork), poll.reported.fork), (Some(expected), expected));
    }
    let forks = json!({"data": [{"epoch": "0"}, {"epoch": "1000"}, {"epoch": "18446744073709551615"}]});
    let server = node(BEACON, [("/eth/v1/config/fork_schedule", 200, forks)]).await;
    let poll = polled("consensus: {port: 1}", &server, "mainnet").await;
    assert_eq!(poll.whole(Signal::ScheduledFork), Some(1_606_824_023 + 1000 * 32 * 12));
}

#[tokio::test]
async fn beacon_node_with_slots_in_milliseconds_and_a_target_as_its_head_is_read() {
    let spec = json!({"data": {"CONFIG_NAME": "mainnet", "SLOT_DURATION_MS": "12000", "SLOTS_PER_EPOCH": "32"}});
    let syncing = json!({"data": {"head_slot": "9500000", "is_syncing": true, "el_offline": true}});
    let server = node(BEACON, [("/eth/v1/config/spec", 200, spec), ("/eth/v1/node/syncing", 200, syncing)]).await;
    let poll = polled("consensus: {port: 1}", &server, "mainnet").await;
    assert_eq!([shown(&poll, "head"), shown(&poll, "execution_offline")], ["9000000", "1"]);
    let usual = polled("consensus: {port: 1}", &node(BEACON, []).await, "mainnet").await;
    assert_eq!(shown(&poll, "block_time_skew"), shown(&usual, "block_time_skew"));
}

#[tokio::test]
async fn beacon_state_that_is_missing_once_is_requested_again() {
    let (recording, asked) = (recorded_answers::recording(BEACON), AtomicUsize::new(0));
    let server = Server::start(move |path| {
        let starts = path.ends_with("checkpoints") && asked.fetch_add(1, SeqCst) == 0;
        recording.reaction(if starts { "/missing" } else { path })
    })
    .await;
    let mut source = connected(&compiled("consensus: {port: 1}").unwrap(), &server, "mainnet");
    for known in [false, true] {
        assert_eq!(source.poll(&clock(), &[]).await.whole(Signal::Finalized).is_some(), known);
    }
}

#[tokio::test]
async fn status_of_named_validators_is_read() {
    let entry = |index: &str, status: &str, slashed: bool| json!({"index": index, "status": status, "validator": {"pubkey": "0xaa", "slashed": slashed}});
    let list = json!({"data": [entry("1", "active_ongoing", false), entry("2", "withdrawal_done", true)]});
    let server = node(BEACON, [("/eth/v1/beacon/states/head/validators?id=1", 200, list)]).await;
    for (ids, expected) in [("'1'", ["1", "0"]), ("'1', '2'", ["1", "1"]), ("'1', '3'", ["1", "0"])] {
        let poll = polled(&format!("consensus: {{port: 1}}, validators: [{ids}]"), &server, "mainnet").await;
        assert_eq!([shown(&poll, "signing"), shown(&poll, "tombstoned")], expected, "{ids}");
    }
}

#[tokio::test]
async fn chainlink_reports_a_failing_check_with_status_207() {
    let server = node(GETH, [("/health", 207, json!({"data": [{"attributes": {"status": "failing"}}]}))]).await;
    assert_eq!(shown(&polled("chainlink: {port: 1}", &server, "1").await, "custom/failing_checks"), "1");
}

#[tokio::test]
async fn heights_of_several_chains_are_not_combined() {
    let page =
        "head_tracker_current_head{evmChainID=\"1\"} 21\nhead_tracker_current_head{evmChainID=\"42161\"} 390\n";
    let server = Server::start(move |_| Reaction::Send(ok(page))).await;
    let source = "scrape: {port: 1, reads: Chainlink}";
    assert_eq!(shown(&polled(source, &server, "1").await, "head"), "21");
    assert!(shown(&polled(source, &server, "10").await, "head").contains("several chains"));
}
