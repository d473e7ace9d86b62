use mainstay_resources::policy::Role;
use serde_json::{Value, json};

use super::{Content, PodSetup, Settings, signing::SETTINGS};

/// `mounts`: name, path and kind of volume, separated by spaces.
fn pod(script: &str, mounts: &[&str]) -> Value {
    let parts = || mounts.iter().map(|mount| mount.split(' ').collect::<Vec<_>>());
    let volumes: Value = parts().map(|part| json!({"name": part[0], part[2]: {"name": part[0]}})).collect();
    let mounts: Value = parts().map(|part| json!({"name": part[0], "mountPath": part[1]})).collect();
    let container =
        json!({"name": "node", "image": "own", "command": ["sh", "-c", script], "volumeMounts": mounts});
    json!({"containers": [container], "volumes": volumes})
}

fn with_variable(name: &str, value: &str) -> PodSetup {
    PodSetup::read(&json!({"containers": [{"name": "node", "env": [{"name": name, "value": value}]}]}))
}

fn read_file(text: &str) -> Settings {
    let mut settings = Settings::default();
    settings.read_file(text);
    settings
}

#[test]
fn every_setting_that_signs_is_found_as_a_flag_a_variable_and_in_a_file() {
    for (name, value) in SETTINGS.iter().flat_map(|name| [(name, true), (name, false)]) {
        let prefix = if name.contains('-') { "CLIENT_" } else { "" };
        let variable = format!("{prefix}{}", name.replace('-', "_").to_uppercase());
        let nested = name.rsplit('-').fold(json!(value), |inner, key| json!({key: inner}));
        let found = [
            PodSetup::read(&pod(&format!("exec client --{name}={value}"), &[])).signing,
            PodSetup::read(&pod(&format!("export {variable}={value}; exec client"), &[])).signing,
            with_variable(&variable, &value.to_string()).signing,
            read_file(&format!("{name} = {value}")).find_signing(),
            read_file(&nested.to_string()).find_signing(),
        ];
        assert_eq!(found.map(|found| found.is_some()), [value; 5], "{name}={value}");
    }
}

#[test]
fn nesting_of_a_file_is_kept_in_every_notation() {
    for file in [
        "{\n \"http\": {\"api\": [\"a\", \"b\\\"\"]}, // it's on\n \"node\": {\"feed\": {}, \"staker\": {\"enable\": ON}}}",
        "\u{feff}node:\r\n  feed:\r\n    url: ws://a:1\r\n  staker:\r\n    enable: ON # why\r\n",
        "node: {staker: {enable: ON}}",
        "[node.staker] # why\n  url = \"a\"\n    Enable = \"ON\"#why",
        "[node]\nstaker = { enable = ON }",
        "name = {{ .Name }}\nnode.staker.enable=ON",
    ] {
        let signs = |value| read_file(&file.replace("ON", value)).find_signing().is_some();
        assert_eq!([signs("true"), signs("False")], [true, false], "{file}");
    }
    assert!(read_file("validator-keys:\n- /keys:/passwords").find_signing().is_some());
    for file in
        [r#"{"slashes": [{"validator": "a"}]}"#, "priv_validator_laddr = \"\"", "# mine = true", "dev = true"]
    {
        assert_eq!(read_file(file).find_signing(), None, "{file}");
    }
}

proptest::proptest! {
    #[test]
    fn any_file_gives_names_of_bounded_length(text in r#"\{?([\[\]{}:=,"'#\\ \n/é-]|a:\{|a){0,400}"#) {
        assert!(read_file(&text).all.iter().all(|setting| setting.name.len() < 1300));
    }
}

#[test]
fn archive_is_found_wherever_it_is_set() {
    for (script, is_archive) in [
        ("geth --gcmode archive", true),
        ("geth --gcmode=$MODE", true),
        ("geth --gcmode=full --datadir /archive", false),
        ("nitro --execution.caching.archive", true),
        ("nitro --execution.caching.archive=false", false),
        ("nethermind --config mainnet_archive", true),
        ("nethermind --Pruning.Mode=None", true),
        ("polkadot --state-pruning archive-canonical", true),
        ("polkadot --state-pruning 256 --blocks-pruning archive", false),
        ("reth node", true),
        ("reth node --full", false),
    ] {
        assert_eq!(PodSetup::read(&pod(script, &[])).archive.is_some(), is_archive, "{script}");
    }
    assert_eq!(with_variable("GAIAD_PRUNING", "nothing").archive.unwrap(), "the variable GAIAD_PRUNING");
    let files =
        ["pruning = 'nothing'", "[Eth]\nNoPruning = true", "pruning = \"default\"", "[Eth]\nNoPruning = false"];
    assert_eq!(files.map(|file| read_file(file).find_archive().is_some()), [true, true, false, false]);
}

fn find_history(script: &str) -> Option<String> {
    let setup = PodSetup::read(&pod(script, &[]));
    setup.archive.or(setup.history_doubt)
}

#[test]
fn setting_about_history_is_a_doubt_unless_its_value_is_known() {
    for (script, named) in [
        ("reth node --prune.sender-recovery.full", "the default of reth"),
        ("op-reth node --prune.bodies.pre-merge", "the default of op-reth"),
        ("beacon-chain --blob-retention-epochs=4294967295", "flag blob-retention-epochs"),
        ("beacon-chain --slots-per-archive-point 32", "flag slots-per-archive-point"),
        ("lodestar beacon --chain.archiveDataEpochs=Infinity", "flag chain-archivedataepochs"),
        ("agave-validator --enable-rpc-transaction-history", "flag enable-rpc-transaction-history"),
        ("gaiad start --pruning=custom --pruning-keep-recent=9000000", "flag pruning-keep-recent"),
        ("gaiad start --min-retain-blocks=0", "flag min-retain-blocks"),
        ("geth --history.transactions=$LIMIT", "flag history-transactions"),
        ("bitcoind -txindex=1", "flag txindex"),
        ("avalanchego --chain-config-content=eyJDIjp7fX0=", "flag chain-config-content"),
        ("PATHFINDER_STORAGE_STATE_TRIES=10000 pathfinder", "variable PATHFINDER_STORAGE_STATE_TRIES"),
        (
            "sed -i 's/^pruning = .*/pruning = \"nothing\"/' app.toml && exec gaiad start",
            "script of container node",
        ),
        ("gaiad config set app pruning nothing && gaiad start", "script of container node"),
        ("erigon --chain=mainnet", "the default of Erigon"),
        ("erigon --prune.mode=full --caplin.snapgen", "flag caplin-snapgen"),
        ("nethermind-juno --http", "the default of Juno"),
        ("pathfinder", "the default of Pathfinder"),
        ("bitcoind -prune=0", "flag prune"),
        ("zksync_external_node", "the default of ZKsync"),
        ("agave-validator --no-voting", "the default of Agave"),
        ("agave-validator --limit-blockstore-size 4000000000", "flag limit-blockstore-size"),
        ("own --disable-pruning", "flag disable-pruning"),
        ("own --no-index=false", "flag no-index"),
        ("NODE_TYPE=Archive own", "variable NODE_TYPE"),
        ("OWN_RETENTION_DAYS=0 own", "variable OWN_RETENTION_DAYS"),
    ] {
        assert!(find_history(script).is_some_and(|found| found.contains(named)), "{script}");
    }
    for file in
        ["[state-store]\nss-keep-recent = 0", "{\"pruning-enabled\": false}", "db:\r\n  StoreReceipts: all"]
    {
        assert!(read_file(file).find_history_doubt().is_some(), "{file}");
    }
}

#[test]
fn ordinary_pruned_node_is_no_doubt() {
    for script in [
        "geth --syncmode=snap --gcmode=full --state.scheme=path --cache.trie=15 --datadir.ancient=/old --history.chain=postmerge",
        "op-geth --rollup.historicalrpc=https://archive.example.org --rollup.disabletxpoolgossip --blobpool.datacap=1",
        "reth node --full --log.file.max-files=5 --rpc.max-trace-filter-blocks=100",
        "reth node --prune.account-history.distance 10064 --prune.storage-history.distance 10064",
        "erigon --prune.mode=minimal --torrent.download.rate=1g",
        "besu --data-storage-format=BONSAI --sync-mode=SNAP",
        "lighthouse bn --checkpoint-sync-url=https://a.example.org --disable-backfill-rate-limiting --freezer-dir=/old",
        "teku --data-storage-mode=minimal",
        "geth --history.chain=postprague",
        "agave-validator --limit-blockstore-size",
        "nethermind-juno --prune-mode",
        "POD_INDEX=3 gaiad start --pruning=custom --pruning-keep-recent=100 --pruning-interval=10 --p2p.persistent_peers=a@b:1",
        "agave-validator --limit-ledger-size --maximum-full-snapshots-to-retain 2 --rpc-send-default-max-retries 5",
        "RUST_BACKTRACE=1 polkadot --state-pruning=256 --enable-offchain-indexing=false",
        "nitro --persistent.chain=arb1 --execution.caching.archive=false --http.keepalive=1m",
        "bitcoind -prune=550 -txindex=0",
        "set -e; gaiad config set app pruning everything; gaiad start",
    ] {
        assert_eq!(find_history(script), None, "{script}");
    }
    for file in [
        "pruning = \"default\"\npruning-keep-recent = \"0\"\npruning-interval = \"0\"\nmin-retain-blocks = 0\nindex-events = []\n\
         [telemetry]\nprometheus-retention-time = 0\n[state-sync]\nsnapshot-keep-recent = 2\n[store]\nstreamers = []",
        "[mempool]\nkeep-invalid-txs-in-cache = false\n[storage]\ndiscard_abci_responses = false\n\
         [tx_index]\nindexer = \"kv\"\npsql-conn = \"\"",
        "[stages.index_account_history]\ncommit_threshold = 100000\n[prune.segments.account_history]\ndistance = 10_064",
        "[Eth]\nNoPruning = false\nTransactionHistory = 2350000\nStateHistory = 90000\nPreimages = false",
    ] {
        assert_eq!(read_file(file).find_history_doubt(), None, "{file}");
    }
}

#[test]
fn settings_that_cannot_be_read_are_a_doubt() {
    for (script, mount, is_unread) in [
        ("teku --config-file=/c/teku.yaml", "a /c secret", true),
        ("nitro --conf.file /data/config.json", "a /data persistentVolumeClaim", true),
        ("/c/start.sh", "a /c secret", true),
        ("gaiad start --home /h", "a /h/config configMap", true),
        ("op-node --rollup.config=/c/rollup.json", "a /c configMap", false),
        ("teku --network hoodi", "jwt /jwt secret", false),
    ] {
        assert_eq!(!PodSetup::read(&pod(script, &[mount])).unread.is_empty(), is_unread, "{script}");
    }
    let from_secret = json!({"containers": [{"envFrom": [{"secretRef": {"name": "own"}}]}]});
    assert_eq!(PodSetup::read(&from_secret).unread[0].place, "Secret own");
}

#[test]
fn ephemeral_volume_counts_unless_something_shows_that_the_data_are_elsewhere() {
    use Content::{ChainData, SlashingProtection, Unknown};
    const CLAIM: &str = "chain /data persistentVolumeClaim";
    for (script, mounts, expected) in [
        ("geth --datadir=/data/", &["a /data emptyDir"][..], Some(ChainData)),
        ("geth --datadir /tmp/geth", &["tmp /tmp ephemeral", CLAIM], Some(ChainData)),
        ("geth --datadir=/data --datadir.ancient=/old", &["a /old csi", CLAIM], Some(ChainData)),
        ("geth --datadir=/data", &["a /data/geth emptyDir", CLAIM], Some(ChainData)),
        ("geth", &["a /var/ethereum emptyDir", "logs /logs hostPath"], Some(Unknown)),
        ("lodestar validator --dataDir /v", &["a /v emptyDir"], Some(SlashingProtection)),
        ("lighthouse vc --datadir /data", &["keys /data/validators emptyDir", CLAIM], Some(SlashingProtection)),
        ("geth --datadir=/data", &["shared-data /shared emptyDir", "a /data/config emptyDir", CLAIM], None),
        ("gaiad start --home /h", &["home /h emptyDir", "a /h/data persistentVolumeClaim"], None),
        ("geth", &["tmp /tmp emptyDir", "jwt /jwt emptyDir"], None),
        ("lighthouse vc", &["config /var/.lighthouse emptyDir"], Some(SlashingProtection)),
        ("geth --config /c/geth.toml", &["tmp /tmp emptyDir", "c /c secret"], Some(Unknown)),
        ("geth --config /c/geth.toml", &["tmp /tmp emptyDir", "c /c secret", CLAIM], None),
        ("op-node", &["data /data emptyDir"], None),
    ] {
        let setup = PodSetup::read(&pod(script, mounts));
        let found = setup.list_ephemeral_data("node", Role::FullNode, None).first().map(|volume| volume.content);
        assert_eq!(found, expected, "{script} {mounts:?}");
    }
}

#[test]
fn data_of_another_container_count_if_it_is_a_node_or_signs() {
    for (script, counts) in [("envoy", false), ("geth --datadir /data", true), ("horcrux start", true)] {
        let setup = PodSetup::read(&pod(script, &["data /data emptyDir"]));
        assert_eq!(!setup.list_ephemeral_data("relayer", Role::Relayer, None).is_empty(), counts, "{script}");
    }
}
