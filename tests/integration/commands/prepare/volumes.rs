//! What the volumes of different clients show, and what of them survives a reset.

use std::os::unix::fs::{PermissionsExt, symlink};

use super::*;

fn with_files(more: &[(&str, &str)]) -> Pod {
    let pod = Pod::with_order("reset").with_arguments(&["--reset=."]);
    pod.add(more);
    pod
}

#[test]
fn signers_archives_and_doubts_are_reported_before_any_order_and_refused() {
    let keystore = json!({"crypto": {}, "pubkey": "ab".repeat(48)}).to_string();
    for (field, name, text) in [
        ("signs", CONFIG, "priv_validator_laddr = \"tcp://0.0.0.0:1234\""),
        ("signs", "validator-db/000003.log", "x"),
        ("signs", "validator/slashprotection/a1.yml", "lastSignedBlockSlot: 7"),
        ("signs", "validator/key-manager/remote/a1.json", "{}"),
        ("signs", "a/b/c/d/e/f/g/h/mine.json", &keystore),
        ("signs", "state/last.json", r#"{"height": "7", "round": 0, "step": 3}"#),
        ("signs", "keystore/UTC--2026--a1", "{}"),
        ("archive", "config/app.toml", "\u{feff}pruning = 'nothing'\r\n"),
        ("archive", "geth.toml", "[Eth]\nNoPruning = true"),
        ("doubt", "config/app.toml", ""),
        ("doubt", "config/app.toml", "pruning = \"noth"),
        ("doubt", "config/app.toml", "\0\0\0\0"),
        ("doubt", "validators/slashing_protection.sqlite3", "damaged"),
    ] {
        let pod = with_files(&[(name, text)]);
        pod.assert_refused(if field == "doubt" { name } else { field });
        fs::remove_file(pod.path("orders/node-0")).unwrap();
        assert_eq!(pod.start(), None);
        let shown: Vec<_> =
            ["signs", "archive", "doubt"].into_iter().filter(|key| pod.report()[key].is_string()).collect();
        assert_eq!(shown, [field], "{name}: {}", pod.report());
    }
}

#[test]
fn unknown_setting_about_history_needs_the_consent_of_the_policy() {
    let pod = with_files(&[("config/app.toml", "[state-store]\nss-keep-recent = 0")]);
    pod.assert_refused("state-store-ss-keep-recent in its configuration (config/app.toml)");
    pod.assert_refused("discardHistory: true");
    pod.order(&json!({"id": "a-2", "discardHistory": true}));
    assert_eq!(pod.start(), None);
}

#[test]
fn cosmos_node_is_reset_only_if_its_pruning_can_be_read() {
    let pod = with_files(&[("data/application.db/1.ldb", "state")]);
    pod.assert_refused("may be an archive");
    let pod = pod.with_arguments(&["--reset=data", "--config=../etc/app.toml"]);
    pod.assert_refused("app.toml: No such file");
    pod.write("etc/app.toml", "pruning = \"default\"");
    assert_eq!(pod.start(), None);
}

#[test]
fn settings_peer_ids_and_empty_key_stores_stay() {
    let staying = [
        ("reth.toml", "[prune]\nblock_interval = 5\n[prune.segments]\nsender_recovery = \"full\""),
        ("peer-id.json", "{}"),
        ("wallets/a/wallet.dat", "a"),
        ("enr", "enr:-"),
        ("geth/static-nodes.json", "[]"),
        ("config/genesis.json", "{}"),
        ("cosmovisor/genesis/bin/gaiad", "program"),
        ("keystore/node.key.plain", "key"),
        ("keystore/UTC--2026--a1", "{}"),
        ("keystore/protection_keys/key-1.xml", "<key/>"),
        ("validator/key-manager/validator-api-bearer", "token"),
    ];
    let data = [("static_files/static_file_headers_0_499999.conf", "\0"), ("beacon/db/metadata.yml", "a: 1")];
    let pod = with_files(&[&staying[..], &data].concat());
    fs::create_dir_all(pod.path("home/validator/slashprotection")).unwrap();
    assert_eq!(pod.start(), None);
    assert_eq!((pod.files("home"), pod.old_data()), (files(&[&KEYS, &staying]), files(&[&DATA, &data])));
    assert_eq!(pod.read("home/config/config.toml"), SETTINGS);
}

/// `databases/make` has written them.
#[test]
fn slashing_database_counts_if_it_has_a_validator() {
    let folder = mainstay_test_support::repository("tests/integration/commands/prepare/databases");
    for (name, signs) in [("empty", false), ("empty-in-log", false), ("used", true), ("used-in-log", true)] {
        let pod = with_files(&[]);
        for end in ["", "-wal"].into_iter().take(if name.ends_with("log") { 2 } else { 1 }) {
            let to = pod.path(&format!("home/slashing_protection.sqlite3{end}"));
            fs::copy(folder.join(format!("{name}.sqlite3{end}")), to).unwrap();
        }
        assert_eq!((pod.start().is_some(), pod.report()["signs"].is_string()), (signs, signs), "{name}");
        assert!(pod.path("home/slashing_protection.sqlite3").exists());
    }
}

#[test]
fn linked_folder_is_emptied_and_keeps_its_link() {
    let other_disk = TempDir::new_in(if cfg!(target_os = "linux") { "/dev/shm" } else { "/tmp" }).unwrap();
    for target in ["cold", "home/cold", other_disk.path().to_str().unwrap()] {
        let pod = with_files(&[("geth/chaindata/v7/1.sst", "state")]);
        let link = pod.path("home/geth/chaindata/ancient");
        pod.write(&format!("{target}/chain/bodies.cdat"), "bodies");
        symlink(pod.path(target), &link).unwrap();
        symlink("v7", pod.path("home/geth/chaindata/current")).unwrap();
        let before = pod.files("home");
        assert_eq!((pod.start(), pod.files("home")), (None, files(&[&KEYS])), "{target}");
        assert!(link.is_symlink() && link.is_dir() && !link.with_file_name("current").is_symlink());

        pod.write(&format!("{target}/chain/other.cdat"), "new");
        pod.order_back("b", "a-1");
        assert_eq!((pod.start(), pod.files("home")), (None, before), "{target}");
    }
}

#[test]
fn link_to_a_volume_that_is_not_mounted_is_refused() {
    let pod = with_files(&[]);
    symlink("../../cold", pod.path("home/data/ancient")).unwrap();
    pod.assert_refused("data/ancient leads nowhere");
}

#[test]
fn node_starts_whatever_cannot_be_read_and_the_report_names_it() {
    for (folder, mode) in [("home", 0), ("home/data", 0), ("home/data/state.db", 0o500), ("home/.mainstay", 0)] {
        let pod = with_files(&[(".mainstay/x", "")]);
        fs::remove_file(pod.path("orders/node-0")).unwrap();
        fs::set_permissions(pod.path(folder), fs::Permissions::from_mode(mode)).unwrap();
        assert_eq!(pod.start(), None);
        fs::set_permissions(pod.path(folder), fs::Permissions::from_mode(0o700)).unwrap();
        let report = pod.report().to_string();
        assert!(report.contains(folder) && report.contains("Permission denied"), "{report}");
    }
    with_files(&[(".mainstay/a-0/record.json", "{")]).assert_refused("a-0/record.json");
}

#[test]
fn empty_volume_at_the_first_start_does_not_rule_an_order_out() {
    let pod = Pod::with_order("reset");
    fs::remove_dir_all(pod.path("home")).unwrap();
    fs::create_dir(pod.path("home")).unwrap();
    pod.assert_refused("no folder of --reset");
    let report: mainstay_resources::ResyncReport = serde_json::from_value(pod.report()).unwrap();
    assert_eq!(report.find_refusal("reset"), None);
}

#[test]
fn state_sync_follows_the_spelling_and_the_trust_period_of_the_file() {
    let pod = Pod::with_order("reset");
    pod.add(&[(CONFIG, "moniker = \"mine\"")]);
    pod.assert_refused("no section [statesync]");

    let now = jiff::Timestamp::now().as_second();
    pod.order(&json!({"trustedBlock": {"height": 1, "hash": "A", "servers": [], "time": now - 86_400,
        "newer": [{"height": 2, "hash": "B", "servers": [], "time": now - 3_600}]}}));
    for (period, height, hash) in [("168h0m0s", 1, "A"), ("8h", 2, "B")] {
        let config = |enable, height, hash| {
            format!(
                "[statesync]\nenable = {enable}\nrpc-servers = [\"a\", \"b\"]\ntrust-height = {height}\n\
                 trust-hash = \"{hash}\"\ntrust-period = \"{period}\"\n"
            )
        };
        pod.add(&[(CONFIG, &config(false, 0, ""))]);
        assert_eq!((pod.start(), pod.read("home/config/config.toml")), (None, config(true, height, hash)));
    }
}
