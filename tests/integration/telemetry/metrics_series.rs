//! Consecutive pages with a series for each of several chains, validators or stages.

use mainstay_core::{
    policy::SYNC_PROGRESS,
    signal::{Mono, Poll, Position, Signal, Value, Wall, metrics::START_PROGRESS},
};
use mainstay_resources::policy::Exporter;
use mainstay_telemetry::{PageParser, exposition::Format};

/// The signals of the last page; the pages are one minute apart.
fn last(reads: Exporter, pages: &[String]) -> Poll {
    let mut gauger = PageParser::new(reads);
    let polls = pages.iter().zip(0..).map(|(page, minute)| {
        let at = minute * 60_000;
        gauger.page(page.as_bytes(), Format::Text, Mono(at), Wall(1_766_000_000_000 + at.cast_signed())).0
    });
    polls.last().unwrap()
}

fn known(poll: &Poll, signal: Signal) -> Option<Value> {
    poll.value(signal).and_then(|value| value.clone().ok())
}

#[test]
fn stalled_chain_decides_the_age_of_relayer_events() {
    for (reads, metric) in [
        (Exporter::Hermes, "ws_events"),
        (Exporter::Hermes, "ws_events_total"),
        (Exporter::Rly, "cosmos_relayer_chain_latest_height"),
        (Exporter::Hyperlane, "hyperlane_block_height"),
    ] {
        let page = |alive: u64| format!("{metric}{{chain=\"a\"}} {alive}\n{metric}{{chain=\"b\"}} 7\n");
        let poll = last(reads, &[page(1), page(2), page(3)]);
        assert_eq!(known(&poll, Signal::RelayEventsAge), Some(Value::Micros(120_000_000)), "{metric}");
        // The relayer no longer serves chain b.
        let poll = last(reads, &[page(1), page(2), format!("{metric}{{chain=\"a\"}} 3\n")]);
        assert_eq!(known(&poll, Signal::RelayEventsAge), Some(Value::Micros(0)), "{metric}");
    }
}

#[test]
fn backlog_age_is_that_of_the_oldest_channel() {
    let page = |one: u64, other: u64| {
        format!("backlog_size{{channel=\"1\"}} {one}\nbacklog_size{{channel=\"2\"}} {other}\n")
    };
    let poll = last(Exporter::Hermes, &[page(1, 0), page(0, 1), page(1, 1)]);
    assert_eq!(known(&poll, Signal::RelayBacklogAge), Some(Value::Micros(60_000_000)));
}

#[test]
fn validator_client_has_an_attestation_age_but_no_head() {
    let page = |one: u64, other: u64| {
        format!(
            "validator_last_attested_slot{{pubkey=\"1\"}} {one}\nvalidator_last_attested_slot{{pubkey=\"2\"}} {other}\n"
        )
    };
    let poll = last(Exporter::EthereumValidator, &[page(100, 90), page(100, 110), page(100, 110)]);
    assert_eq!(known(&poll, Signal::Head), None);
    assert_eq!(known(&poll, Signal::LastSignedAge), Some(Value::Micros(60_000_000)), "since any of them attested");
}

/// For each client: a series that shows duties, and its counter of attestations.
const VALIDATOR_CLIENTS: [(&str, &str); 5] = [
    (r#"vc_beacon_attester_count{task="current_epoch"} 2"#, r#"vc_signed_attestations_total{status="success"}"#),
    (r#"validator_statuses{pubkey="1"} 3"#, r#"validator_successful_attestations{pubkey="1"}"#),
    (
        r#"validator_local_validator_counts{status="active_ongoing"} 2.0"#,
        r#"validator_duties_performed_total{result="success",type="attestation"}"#,
    ),
    ("validators 2.0", "beacon_attestations_sent_total"),
    ("vc_attester_duties_count 4", "vc_published_attestations_total"),
];

/// In seconds.
fn attestation_age(pages: &[String]) -> String {
    known(&last(Exporter::EthereumValidator, pages), Signal::LastSignedAge).unwrap().to_string()
}

#[test]
fn age_of_the_last_attestation_is_known_for_every_validator_client() {
    for (duties, counter) in VALIDATOR_CLIENTS {
        let age =
            |counts: [u64; 3]| attestation_age(&counts.map(|count| format!("{duties}\n{counter} {count}\n")));
        assert_eq!([age([5, 5, 5]), age([5, 6, 6]), age([5, 5, 6])], ["120", "60", "0"], "{counter}");
    }
}

#[test]
fn client_with_duties_that_has_never_attested_has_an_age() {
    for (duties, _) in &VALIDATOR_CLIENTS[..3] {
        assert_eq!(attestation_age(&vec![format!("{duties}\n"); 3]), "120", "{duties}");
    }
}

#[test]
fn time_without_duties_or_without_a_beacon_node_does_not_count_against_a_client() {
    for page in [
        r#"vc_beacon_attester_count{task="current_epoch"} 0"#,
        r#"validator_statuses{pubkey="1"} 2"#,
        r#"validator_local_validator_counts{status="active_ongoing"} 0.0"#,
        "beacon_attestations_sent_total 0.0",
        "vc_attester_duties_count 4\nvc_doppelganger_validator_status_count{status=\"Unverified\"} 2",
        "vc_attester_duties_count 4\nvc_beacon_health 2",
    ] {
        assert_eq!(attestation_age(&vec![format!("{page}\n"); 3]), "0", "{page}");
    }
    let page = |health: u8| format!("vc_attester_duties_count 4\nvc_beacon_health {health}\n");
    assert_eq!(attestation_age(&[page(0), page(2), page(0), page(0)]), "60", "since its beacon node is back");
}

#[test]
fn last_of_five_thousand_keys_counts() {
    let page = |last: u64| {
        let series = |key| {
            let count = if key == 5_000 { last } else { 1 };
            format!(
                "validator_statuses{{pubkey=\"{key}\"}} 3\nvalidator_successful_attestations{{pubkey=\"{key}\"}} {count}\n"
            )
        };
        (1..=5_000).map(series).collect::<String>()
    };
    assert_eq!(attestation_age(&[page(1), page(2), page(2)]), "60");
}

#[test]
fn delinquency_of_other_validators_is_ignored() {
    let page = |identity: &str, own: u64| {
        format!(
            "solana_node_identity{{identity=\"{identity}\"}} 1\n\
             solana_validator_delinquent{{nodekey=\"me\",votekey=\"v\"}} {own}\n\
             solana_validator_delinquent{{nodekey=\"other\",votekey=\"w\"}} 1\n\
             solana_validator_leader_slots_total{{nodekey=\"me\",status=\"skipped\"}} 2\n\
             solana_validator_leader_slots_total{{nodekey=\"other\",status=\"skipped\"}} 900\n"
        )
    };
    let reported = |page: String| {
        let poll = last(Exporter::Solana, &[page]);
        (known(&poll, Signal::Jailed), known(&poll, Signal::MissedBlocks))
    };
    assert_eq!(reported(page("me", 0)), (Some(Value::Whole(0)), Some(Value::Whole(2))));
    assert_eq!(reported(page("me", 1)), (Some(Value::Whole(1)), Some(Value::Whole(2))));
    assert_eq!(reported(page("spare", 0)), (None, None), "a node that runs neither validator");
    let nameless = page("me", 0).lines().skip(1).collect::<Vec<_>>().join("\n");
    assert_eq!(reported(nameless), (None, None), "the node's identity is missing");
}

#[test]
fn head_rises_during_block_sync() {
    let page = |height: u64| {
        format!(
            "cometbft_consensus_height{{chain_id=\"hub\"}} 1\ncometbft_blocksync_latest_block_height{{chain_id=\"hub\"}} {height}\n\
             cometbft_blocksync_syncing{{chain_id=\"hub\"}} 1\n"
        )
    };
    let poll = last(Exporter::CometBFT, &[page(4_000)]);
    assert_eq!(
        (known(&poll, Signal::Head), known(&poll, Signal::Syncing)),
        (Some(Value::Whole(4_000)), Some(Value::Whole(1)))
    );
    for name in ["cometbft_statesync", "cometbft_consensus_state", "tendermint_consensus_state"] {
        let state_sync = format!("{name}_syncing{{chain_id=\"hub\"}} 1\n");
        assert_eq!(
            known(&last(Exporter::CometBFT, &[state_sync]), Signal::Syncing),
            Some(Value::Whole(1)),
            "{name}"
        );
    }
}

#[test]
fn immutable_root_is_no_full_disk() {
    let disk = |kind: &str, free: u8| {
        format!(
            "node_filesystem_avail_bytes{{fstype=\"{kind}\"}} {free}\nnode_filesystem_size_bytes{{fstype=\"{kind}\"}} 100\n"
        )
    };
    let used = known(&last(Exporter::Machine, &[disk("erofs", 0) + &disk("ext4", 50)]), Signal::DiskUsedRatio);
    assert_eq!(used.and_then(|used| used.micros()), Some(500_000));
}

#[test]
fn first_sync_progress_is_read_from_metrics() {
    let progress = |page: &str| known(&last(Exporter::EthereumExecution, &[page.to_owned()]), SYNC_PROGRESS);
    let geth = "chain_head_block 0\nchain_head_header 70\nchain_head_receipt 50\np2p_ingress_snap_1_0x07 3\n";
    assert_eq!(progress(geth), Some(Value::Whole(123)));
    let reth = "reth_sync_checkpoint{stage=\"Headers\"} 90\nreth_sync_checkpoint{stage=\"Execution\"} 10\n\
                reth_sync_entities_processed{stage=\"Execution\"} 600000000000000\n";
    assert_eq!(progress(reth), Some(Value::Whole(600_000_000_000_100)));
    assert_eq!(progress("sync{stage=\"headers\"} 9\nsync{stage=\"execution\"} 4\n"), Some(Value::Whole(13)));
    let blocks = "tendermint_state_block_processing_time_count{chain_id=\"hub\"} 12\n".to_owned();
    assert_eq!(known(&last(Exporter::CometBFT, &[blocks]), SYNC_PROGRESS), Some(Value::Whole(12)));
}

#[test]
fn every_phase_of_snap_2_shows_progress() {
    for name in ["p2p_ingress_snap_2_0x01", "eth_protocols_snap_sync_generation"] {
        let page = format!("chain_head_block 0\nchain_head_header 70\n{name} 3\n");
        assert_eq!(known(&last(Exporter::EthereumExecution, &[page]), SYNC_PROGRESS), Some(Value::Whole(73)));
    }
}

#[test]
fn only_the_queries_of_a_scan_show_that_hermes_starts() {
    let queries = |kind: &str| format!("queries_total{{chain=\"a\",query_type=\"query_{kind}\"}} 5\n");
    let page = ["client_connections", "channel", "client_state", "latest_height"].map(queries).concat();
    assert_eq!(known(&last(Exporter::Hermes, &[page]), START_PROGRESS), Some(Value::Whole(10)));
}

#[test]
fn ended_loops_of_a_chain_that_hyperlane_reads_from_a_scraper_do_not_count() {
    for (flags, age) in [([0, 0], 900), ([1, 0], 5), ([0, 1], 900), ([1, 1], 0)] {
        let chain = |name: &str, age: u64, flag: u8| {
            format!(
                "hyperlane_contract_sync_liveness{{chain=\"{name}\"}} {}\nhyperlane_block_height{{chain=\"{name}\"}} 7\n\
                 hyperlane_relayer_scraper_websocket_authority{{chain=\"{name}\"}} {flag}\n",
                1_766_000_000 - age
            )
        };
        let poll = last(Exporter::Hyperlane, &[chain("a", 900, flags[0]) + &chain("b", 5, flags[1])]);
        assert_eq!(known(&poll, Signal::RelayEventsAge), Some(Value::of_millis(age * 1_000)), "{flags:?}");
    }
}

#[test]
fn vero_that_stops_for_a_slashing_has_a_slashed_key() {
    for flag in [0, 1] {
        let page = format!("validator_status{{status=\"active\"}} 9\nslashing_detected {flag}.0\n");
        assert_eq!(
            known(&last(Exporter::EthereumValidator, &[page]), Signal::Tombstoned),
            Some(Value::Whole(flag))
        );
    }
}

fn read(reads: Exporter, page: &str, signal: Signal) -> Option<String> {
    known(&last(reads, &[page.to_owned()]), signal).map(|value| value.to_string())
}

#[test]
fn balances_of_relayers_are_compared_in_coins() {
    let wallets = |series: &[&str]| {
        let lines: Vec<_> = series.iter().map(|of| format!("wallet_balance{{denom={of}\n")).collect();
        read(Exporter::Hermes, &lines.concat(), Signal::WalletBalance)
    };
    assert_eq!(wallets(&[r#""uatom"} 7000000"#, r#""aevmos"} 2500000000000000000"#]).unwrap(), "2.5");
    assert_eq!(wallets(&[r#""inj"} 4e19"#]).unwrap(), "40");
    assert_eq!(wallets(&[r#""ibc/27394F"} 12"#]), None);
}

#[test]
fn backlog_of_a_busy_channel_is_as_old_as_its_oldest_packet() {
    let age = |sequences: [u64; 3]| {
        let pages = sequences.map(|oldest| format!("backlog_size 3\nbacklog_oldest_sequence {oldest}\n"));
        known(&last(Exporter::Hermes, &pages), Signal::RelayBacklogAge).unwrap().to_string()
    };
    assert_eq!([age([4, 9, 15]), age([4, 4, 4]), age([0, 0, 0])], ["0", "120", "0"]);
    let times = "backlog_oldest_timestamp{channel=\"1\"} 1765999993\nbacklog_oldest_timestamp{channel=\"2\"} 0\n";
    assert_eq!(read(Exporter::Hermes, times, Signal::RelayBacklogAge).unwrap(), "7");
}

#[test]
fn slashed_key_is_seen_beside_an_exited_one_and_after_its_own_exit() {
    let tombstoned = |states: &[u8]| {
        let page =
            |state| format!("validator_statuses{{pubkey=\"1\"}} 6\nvalidator_statuses{{pubkey=\"2\"}} {state}\n");
        let pages: Vec<_> = states.iter().map(page).collect();
        known(&last(Exporter::EthereumValidator, &pages), Signal::Tombstoned).unwrap().to_string()
    };
    assert_eq!([tombstoned(&[3, 6]), tombstoned(&[5]), tombstoned(&[5, 6])], ["0", "1", "1"]);
}

#[test]
fn late_head_votes_are_no_missed_attestations() {
    for (missed, late) in
        [("attester_miss", "head_attester_miss"), ("source_attester_miss_total", "head_attester_miss_total")]
    {
        let prefix = "validator_monitor_prev_epoch_on_chain";
        let page = format!("{prefix}_{missed} 2\n{prefix}_{late} 9\n");
        assert_eq!(read(Exporter::EthereumConsensus, &page, Signal::MissedBlocks).unwrap(), "2");
    }
}

#[test]
fn names_of_single_clients_are_known() {
    for (reads, page, signal, expected) in [
        (
            Exporter::EthereumExecution,
            "sync{stage=\"headers\"} 90\nsync{stage=\"finish\"} 70\n",
            Signal::Head,
            "70",
        ),
        (Exporter::EthereumValidator, "vc_beacon_health 0\n", Signal::Peers, "1"),
        (Exporter::EthereumValidator, "vc_beacon_health 2\n", Signal::Peers, "0"),
        (Exporter::CometBFT, "cometbft_consensus_fast_syncing{chain_id=\"hub\"} 1\n", Signal::Syncing, "1"),
        (Exporter::Solana, "solana_node_slot_height 500\n", Signal::Finalized, "500"),
    ] {
        assert_eq!(read(reads, page, signal).as_deref(), Some(expected), "{page}");
    }
}

#[test]
fn worst_chain_and_channel_of_a_relayer_are_named() {
    let page = |n: u64| {
        format!(
            "ws_events_total{{chain=\"a\"}} {n}\nws_events_total{{chain=\"b\"}} 7\n\
             backlog_oldest_sequence{{chain=\"a\",channel=\"channel-1\"}} {n}\n\
             backlog_oldest_sequence{{chain=\"a\",channel=\"channel-2\"}} 4\n"
        )
    };
    let reported = last(Exporter::Hermes, &[page(1), page(2)]).reported;
    assert_eq!(
        reported.subjects,
        [(Signal::RelayBacklogAge, "channel-2 of chain a".into()), (Signal::RelayEventsAge, "chain b".into())]
    );
    assert_eq!(reported.positions, [("a".into(), Position::Events(2)), ("b".into(), Position::Events(7))]);
    let rly = last(Exporter::Rly, &[include_str!("metrics/rly.txt").into()]).reported;
    assert_eq!(rly.positions, [("cosmoshub-4".into(), Position::Height(21_000_000))]);
    assert_eq!(rly.subjects[0], (Signal::RelayBacklogAge, "channel-141 of chain cosmoshub-4".into()));
}

/// As seen on Hermes 1.10.4: packet 9 arrives, and a clearing puts it back before its acknowledgement has returned.
#[test]
fn delivered_packet_in_the_backlog_of_hermes_does_not_wait() {
    let page = |oldest: u64, size: u64, delivered: u64| {
        let path = r#"{chain="a",channel="channel-1",counterparty="b"}"#;
        format!(
            "acknowledgement_events_total{{chain=\"b\",channel=\"channel-7\",counterparty=\"a\"}} {delivered}\n\
             backlog_oldest_sequence{path} {oldest}\nbacklog_size{path} {size}\n"
        )
    };
    let age = |first: String, later: String, minutes: usize| {
        let pages = [vec![page(0, 0, 8), first], vec![later; minutes]].concat();
        known(&last(Exporter::Hermes, &pages), Signal::RelayBacklogAge).unwrap().to_string()
    };
    assert_eq!(age(page(9, 1, 9), page(9, 1, 9), 10), "0");
    assert_eq!(age(page(9, 1, 8), page(9, 1, 8), 10), "600", "it was not delivered");
    assert_eq!(age(page(9, 1, 9), page(9, 2, 9), 10), "600", "the next one waits");
    assert_eq!(age(page(9, 1, 9), page(9, 1, 9), 25), "300", "a clearing would have removed it");
}

#[test]
fn series_of_something_else_does_not_count() {
    let disk = |device: &str, at: &str, free: u8| {
        let labels = format!(r#"{{device="{device}",mountpoint="{at}"}}"#);
        format!("node_filesystem_avail_bytes{labels} {free}\nnode_filesystem_size_bytes{labels} 100\n")
    };
    let machine = disk("sda", "/etc/hosts", 10) + &disk("sda", "/tmp", 10) + &disk("tmpfs", "/token", 99);
    let liveness = |task: &str, age: u64| {
        format!("hyperlane_contract_sync_liveness{{task=\"{task}\"}} {}\n", 1_766_000_000 - age)
    };
    let delinquent = |account: &str, is: u8| {
        format!("solana_validator_delinquent{{nodekey=\"A\",votekey=\"{account}\"}} {is}\n")
    };
    let identity = "solana_node_identity{identity=\"A\"} 1\n";
    let missed =
        |of: &str| format!("validator_monitor_prev_epoch_on_chain_attester_miss{{validator=\"{of}\"}} 3\n");
    let pending = |chain: u8| format!("unconfirmed_transactions{{evmChainID=\"{chain}\"}} 5\n");
    for (reads, page, signal, expected) in [
        (Exporter::Machine, machine.clone() + &disk("sdb", "/data", 80), Signal::DiskUsedRatio, Some("0.2")),
        (Exporter::Machine, machine, Signal::DiskUsedRatio, Some("0.9")),
        (
            Exporter::Hyperlane,
            liveness("cursor_task", 2) + &liveness("tx_id_task", 1_800),
            Signal::RelayEventsAge,
            Some("2"),
        ),
        (Exporter::Solana, delinquent("new", 0) + &delinquent("old", 1) + identity, Signal::Jailed, Some("0")),
        (Exporter::EthereumConsensus, missed("7") + &missed("total"), Signal::MissedBlocks, Some("3")),
        (Exporter::Chainlink, pending(1) + &pending(10), Signal::Mempool, None),
    ] {
        assert_eq!(read(reads, &page, signal).as_deref(), expected, "{page}");
    }
}

#[test]
fn each_wallet_is_reported_also_under_a_prefix() {
    for prefix in ["", "hermes_", "my_relayer_"] {
        let wallet = |chain: &str, balance: u64| {
            format!("{prefix}wallet_balance{{chain=\"{chain}\",denom=\"ucoin\"}} {balance}\n")
        };
        let poll =
            last(Exporter::Hermes, &[wallet("a", 30_000) + &wallet("b", 9_000_000) + prefix + "backlog_size 4\n"]);
        assert_eq!(
            poll.reported.balances,
            [("a, ucoin".into(), 30_000), ("b, ucoin".into(), 9_000_000)],
            "{prefix}"
        );
        assert_eq!(known(&poll, Signal::RelayBacklog), Some(Value::Whole(4)), "{prefix}");
    }
}

/// As `ibc-telemetry` 0.32.2 has written them, with one stuck and one busy channel.
#[test]
fn gauge_that_hermes_shows_once_keeps_its_value_until_its_restart() {
    let first = include_str!("metrics/hermes-1.13.2-first.txt").to_owned();
    let later = include_str!("metrics/hermes-1.13.2-later.txt").to_owned();
    assert!(
        !later.contains("wallet_balance") && !later.contains(r#"backlog_size{chain="hub-1",channel="channel-0""#)
    );
    let poll = last(Exporter::Hermes, &[first.clone(), later.clone(), later.clone()]);
    assert_eq!(known(&poll, Signal::RelayBacklogAge), Some(Value::Micros(120_000_000)));
    assert_eq!(poll.reported.subjects[0].1, "channel-0 of chain hub-1");
    assert_eq!(known(&poll, Signal::WalletBalance), Some(Value::Micros(5_000_000)));

    let delivered = r#"backlog_oldest_sequence{chain="hub-1",channel="channel-0""#;
    let delivered = first.lines().find(|line| line.starts_with(delivered)).unwrap().replace("} 7", "} 0\n");
    let restarted = later.replace("} 10\n", "} 1\n");
    for page in [later.clone() + &delivered, restarted] {
        let poll = last(Exporter::Hermes, &[first.clone(), later.clone(), page]);
        assert_eq!(known(&poll, Signal::RelayBacklogAge), Some(Value::Micros(0)));
    }
}
