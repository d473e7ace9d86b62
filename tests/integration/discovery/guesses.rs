//! What manifests alone show.

use serde_json::{Value, json};

use super::{guess, read_fleet, read_objects, summarise};

const FLEETS: [(&str, &[&str]); 15] = [
    ("astria-hermes", &["hermes CometBFT unknown-chain-hermes Relayer scrape:telemetry"]),
    (
        "cosmopilot",
        &[
            "nibiru-fullnodes CometBFT cataclysm-1 FullNode cometbft:rpc",
            "nibiru-validator CometBFT cataclysm-1 Validator cometbft:rpc",
        ],
    ),
    ("cosmos-operator", &["hub CometBFT cosmoshub-4 FullNode cometbft:rpc"]),
    ("dysnix-agave", &["agave Solana 5eykt4UsFv8P8NJdTREpY1vzqKqZKvdpKuc147dw2N9d FullNode solana:http"]),
    (
        "dysnix-op-stack",
        &[
            "op-geth EthereumExecution 10 FullNode execution:http",
            "op-node EthereumExecution 10 FullNode opNode:rpc needs op-geth:Any",
        ],
    ),
    (
        "ethpandaops-ethereum-node",
        &[
            "node-beacon EthereumConsensus mainnet FullNode consensus:http-api needs node-execution:SameOrdinal",
            "node-execution EthereumExecution 1 FullNode execution:http-rpc",
        ],
    ),
    ("ethpandaops-geth", &["geth EthereumExecution 1 FullNode execution:http-rpc"]),
    ("ethpandaops-lighthouse-validator", &["vc-lighthouse EthereumConsensus mainnet Validator scrape:metrics"]),
    ("ethpandaops-reth", &["reth EthereumExecution 1 FullNode execution:http-rpc"]),
    ("ethpandaops-teku-validator", &["vc-teku EthereumConsensus mainnet Validator scrape:metrics"]),
    ("ethpandaops-web3signer", &["web3signer EthereumConsensus mainnet Signer web3signer:http"]),
    (
        "graphops-erigon",
        &[
            "erigon-rpcdaemon EthereumExecution 1 FullNode execution:http-jsonrpc needs erigon-stateful-node-execution:Any",
            "erigon-stateful-node-execution EthereumExecution 1 FullNode execution:http-jsonrpc",
            "erigon-stateful-node-consensus EthereumConsensus mainnet FullNode consensus:http-beaconapi needs \
             erigon-stateful-node-execution:SamePod",
        ],
    ),
    ("hyperlane-relayer", &["hyperlane-agent-relayer EthereumExecution 1 Relayer scrape:metrics"]),
    ("parity-node", &["dot-node Substrate Polkadot FullNode substrate:rpc"]),
    ("vulcanlink-chainlink", &["chainlink EthereumExecution 1 Oracle chainlink:http"]),
];

/// A `StatefulSet` of one pod, whose only label is its name.
pub(super) fn stateful_set(name: &str, containers: &Value) -> Value {
    json!({"kind": "StatefulSet", "metadata": {"name": name}, "spec": {"selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}}, "spec": {"containers": containers}}}})
}

pub(super) fn container(image: &str, script: &str, ports: &[(&str, u16)]) -> Value {
    let ports: Vec<_> =
        ports.iter().map(|(name, number)| json!({"name": name, "containerPort": number})).collect();
    json!({"name": "main", "image": image, "command": ["sh", "-c", script], "ports": ports})
}

pub(super) fn join(objects: &[Value]) -> String {
    json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string()
}

#[test]
fn family_chain_role_port_and_pairs_of_every_fleet_are_right() {
    for (fleet, expected) in FLEETS {
        assert_eq!(summarise(&guess(&read_fleet(fleet))), expected, "{fleet}");
    }
}

#[test]
fn fleets_that_cannot_be_polled_are_named_with_their_change() {
    for (fleet, change) in
        [("astria-hermes", "[telemetry] enabled = true"), ("dysnix-agave", "hostNetworkNamespaces: [chain]")]
    {
        let table = guess(&read_fleet(fleet)).format_table();
        assert!(table.contains("nothing yet") && table.contains(change), "{table}");
    }
    let network = &read_objects(&guess(&read_fleet("dysnix-agave")).format_yaml())[0];
    assert_eq!(network["spec"]["hostNetworkNamespaces"], Value::Null, "that consent is a person's");
}

#[test]
fn validator_client_needs_its_beacon_node_and_takes_its_chain() {
    let node = read_fleet("ethpandaops-ethereum-node").replace("exec geth", "exec geth --hoodi");
    let found = summarise(&guess(&format!("{node}---\n{}", read_fleet("ethpandaops-lighthouse-validator"))));
    assert_eq!(found[2], "vc-lighthouse EthereumConsensus hoodi Validator scrape:metrics needs node-beacon:Any");
}

#[test]
fn node_is_a_validator_unless_something_shows_that_it_is_none() {
    for (name, script, port, role) in [
        ("node", "exec chaind start", 26657, "Validator"),
        ("rpc", "exec chaind start", 26657, "FullNode"),
        ("rpc", "exec chaind start --priv_validator_laddr tcp://0.0.0.0:1234", 26657, "Validator"),
        ("validator-sentry", "exec chaind start", 26657, "Sentry"),
        ("node", "exec polkadot --name a", 9944, "FullNode"),
        ("rpc", "exec polkadot --validator", 9944, "Validator"),
        ("node", "exec agave-validator --vote-account /keys/vote.json", 8899, "Validator"),
        ("node", "exec besu --genesis-file=/qbft.json", 8545, "Validator"),
        ("validator", "exec geth --http", 8545, "FullNode"),
        ("rpc", "exec geth --mine", 8545, "Validator"),
        ("node", "exec polkadot --alice", 9944, "Validator"),
        ("node", "exec nethermind --config sepolia", 8645, "FullNode"),
        ("rpc", "exec grandine --wallet-dir /w", 5052, "Validator"),
        ("validator", "exec nimbus_beacon_node --data-dir=/data", 5052, "Validator"),
        ("validator-with-sentry", "exec chaind start", 26657, "Validator"),
        ("node", "exec lighthouse --network hoodi vc", 5052, "Validator"),
    ] {
        let found = summarise(&guess(
            &stateful_set(name, &json!([container("own", script, &[("rpc", port)])])).to_string(),
        ));
        assert_eq!(found[0].split(' ').nth(3), Some(role), "{name}: {script}");
    }
}

#[test]
fn mounted_keys_and_unread_settings_make_a_validator() {
    for (script, port, volume, path, role) in [
        ("exec gaiad start", 26657, json!({"secret": {}}), "/config/priv_validator_key.json", "Validator"),
        ("exec nimbus_beacon_node --rest", 5052, json!({"secret": {}}), "/data/validators", "Validator"),
        ("exec nimbus_beacon_node --rest", 5052, json!({"secret": {}}), "/jwt", "FullNode"),
        ("exec teku --config-file /c/a.yaml", 5051, json!({"configMap": {"name": "unread"}}), "/c", "Validator"),
        ("exec geth --config /c/a.toml", 8545, json!({"configMap": {"name": "unread"}}), "/c", "FullNode"),
    ] {
        let mut node = stateful_set("rpc", &json!([container("own", script, &[("rpc", port)])]));
        let spec = &mut node["spec"]["template"]["spec"];
        (spec["volumes"], spec["containers"][0]["volumeMounts"]) =
            (json!([volume]), json!([{"name": "a", "mountPath": path}]));
        spec["volumes"][0]["name"] = "a".into();
        assert_eq!(summarise(&guess(&node.to_string()))[0].split(' ').nth(3), Some(role), "{script} {path}");
    }
}

#[test]
fn settings_show_the_port_and_leave_no_default_chain() {
    for (image, script, expected) in [
        ("a/bsc", "geth --http.port 7001", "EthereumExecution 56 FullNode execution:7001"),
        (
            "own",
            "reth --authrpc.port 8545 --http.port 7001 --chain hoodi",
            "EthereumExecution 560048 FullNode execution:7001",
        ),
        ("own", "server --rpc.laddr tcp://0.0.0.0:7001", "CometBFT unknown-chain-own Validator cometbft:7001"),
        (
            "own",
            "gaiad start --chain-id $ID --rpc.laddr :7001",
            "CometBFT unknown-chain-own Validator cometbft:7001",
        ),
        (
            "own",
            "polkadot --chain a --rpc-port 7001 -- --chain polkadot",
            "Substrate unknown-chain-a FullNode substrate:7001",
        ),
    ] {
        let mut node = container(image, script, &[]);
        node["ports"] = json!([{"containerPort": 7000}, {"containerPort": 7001}]);
        assert_eq!(summarise(&guess(&stateful_set("a", &json!([node])).to_string())), [format!("a {expected}")]);
    }
}

#[test]
fn agent_of_hyperlane_is_a_relayer_only_if_it_says_so() {
    for (script, role) in [("env $(cat /a.env | xargs) ./relayer", "Relayer"), ("exec $AGENT", "Validator")] {
        let agent = stateful_set("a", &json!([container("a/hyperlane-agent", script, &[("metrics", 9090)])]));
        assert_eq!(summarise(&guess(&agent.to_string()))[0].split(' ').nth(3), Some(role));
    }
}

#[test]
fn bor_needs_heimdall_and_horcrux_has_its_metrics_at_its_debug_port() {
    let objects = [
        ("bor", container("own", "bor server --bor.heimdall=http://heimdall:1317", &[("rpc", 8545)])),
        ("heimdall", container("own", "heimdalld start", &[("rpc", 26657)])),
        ("horcrux", container("a/horcrux", "horcrux start", &[("signer", 2222), ("debug", 6001)])),
    ];
    let found =
        summarise(&guess(&join(&objects.map(|(name, container)| stateful_set(name, &json!([container]))))));
    assert!(found[0].ends_with("needs heimdall:Any") && found[2].ends_with("Signer work:debug"), "{found:?}");
}

#[test]
fn solana_node_without_flags_is_a_validator_if_a_key_can_reach_it() {
    for (volume, role) in [("kube-api-access-x7k2p", "FullNode"), ("keys", "Validator")] {
        let mut objects = read_objects(&read_fleet("dysnix-agave"));
        let spec = &mut objects[0]["spec"]["template"]["spec"];
        spec["volumes"] = json!([{"name": volume}]);
        spec["containers"][0]["volumeMounts"] = json!([{"name": volume, "mountPath": "/var/run/secrets"}]);
        assert_eq!(summarise(&guess(&join(&objects)))[0].split(' ').nth(3), Some(role));
    }
}

#[test]
fn beacon_node_with_a_validator_client_in_its_pod_is_a_validator() {
    let containers = json!([
        container("own", "exec lighthouse bn", &[("http", 5052)]),
        container("own", "exec lighthouse vc", &[("api", 5062), ("metrics", 5064)]),
    ]);
    let found = summarise(&guess(&stateful_set("eth", &containers).to_string()));
    assert_eq!(found, ["eth EthereumConsensus mainnet Validator consensus:http scrape:metrics"]);
}

#[test]
fn proxies_exporters_and_namesakes_are_no_nodes() {
    for (image, port) in [
        ("erpc/erpc", 8545),
        ("a/geth-exporter", 9090),
        ("jenkins-x/lighthouse", 8080),
        ("a/harbor", 80),
        ("consensys/ethsigner", 8545),
    ] {
        let manifest = stateful_set("a", &json!([container(image, "exec server", &[("http", port)])]));
        assert!(!guess(&manifest.to_string()).has_findings(), "{image}");
    }
    let manifest = stateful_set("a", &json!([container("own", "lighthouse https://example.org --quiet", &[])]));
    assert!(guess(&manifest.to_string()).format_table().contains("chain/a: not recognised"));
}

#[test]
fn selector_leaves_out_the_pods_of_another_workload() {
    let node = stateful_set("geth", &json!([container("own", "exec geth", &[("rpc", 8545)])]));
    let mut other = stateful_set("geth", &json!([container("nginx", "exec nginx", &[])]));
    other["metadata"]["name"] = "proxy".into();
    other["spec"]["template"]["metadata"]["labels"]["part"] = "proxy".into();
    let selector = &guess(&join(&[node, other])).to_list()["items"][1]["spec"]["selector"];
    assert_eq!(selector["matchExpressions"], json!([{"key": "part", "operator": "DoesNotExist"}]));
}

#[test]
fn existing_network_and_policy_are_not_printed_again() {
    let fleets = ["ethpandaops-geth", "ethpandaops-reth"].map(read_fleet).join("---\n");
    let first = guess(&read_fleet("ethpandaops-geth")).format_yaml().replace("ethereum", "ours");
    let second = guess(&format!("{fleets}---\n{first}"));
    let [policy] = &read_objects(&second.format_yaml())[..] else { panic!("{}", second.format_yaml()) };
    assert_eq!((&policy["metadata"]["name"], &policy["spec"]["network"]), (&json!("reth"), &json!("ours")));
    assert!(second.format_table().contains("has a policy"));
}

#[test]
fn obstacles_of_the_cluster_are_named() {
    let of_geth = json!({"matchLabels": {"app.kubernetes.io/name": "geth"}});
    for (kind, spec, change) in [
        (
            "NetworkPolicy",
            json!({"podSelector": {}, "policyTypes": ["Ingress"]}),
            "NetworkPolicy own keeps Mainstay out",
        ),
        ("NetworkPolicy", json!({"podSelector": {}, "ingress": [{"ports": [{"port": 8545}]}]}), "restart if hung"),
        ("PodDisruptionBudget", json!({"selector": of_geth, "minAvailable": 1}), "allows no eviction"),
    ] {
        let object = json!({"kind": kind, "metadata": {"name": "own"}, "spec": spec});
        let table = guess(&format!("{}---\n{object}", read_fleet("ethpandaops-geth"))).format_table();
        assert!(table.contains(change), "{table}");
    }
    let table = guess(&read_fleet("ethpandaops-geth").replace("--http.addr=0.0.0.0", "")).format_table();
    assert!(table.contains("open only on loopback"), "{table}");
}

#[test]
fn text_of_manifests_stays_text_and_secrets_are_not_printed() {
    let script = "exec gaiad start --chain-id=yes --node=https://user:s3cret@provider.example/s3cret";
    let mut manifest = stateful_set("on", &json!([container("own", script, &[("rpc", 26657)])]));
    manifest["metadata"]["name"] = "a\nkind: Secret\u{1b}[2J".into();
    let proposal = guess(&manifest.to_string());
    assert_eq!(summarise(&proposal), ["a-kind-secret-2j CometBFT yes Validator cometbft:rpc"]);
    let printed = proposal.format_yaml() + &proposal.format_table();
    assert!(
        !printed.contains(['\u{1b}']) && !printed.contains("s3cret") && !printed.contains("\nkind: Secret"),
        "{printed}"
    );
}

/// A node with this volume at `/data`.
fn with_volume(script: &str, port: u16, mut volume: Value) -> Value {
    let mut node = stateful_set("rpc", &json!([container("own", script, &[("rpc", port)])]));
    let spec = &mut node["spec"]["template"]["spec"];
    volume["name"] = "storage".into();
    spec["volumes"] = json!([volume]);
    spec["containers"][0]["volumeMounts"] = json!([{"name": "storage", "mountPath": "/data"}]);
    node
}

#[test]
fn only_a_full_node_that_fetches_its_data_may_lose_them_and_check_names_the_others() {
    for (script, port, is_disposable) in [
        ("geth --datadir /data", 8545, false),
        ("curl -o /data/genesis.json $URL; geth --datadir /data", 8545, false),
        ("curl $URL | lz4 -d | tar -xC /data; geth --datadir /data", 8545, true),
        ("curl $URL | lz4 -d | tar -xC /data; geth --datadir /data --gcmode archive", 8545, false),
        ("curl $URL | lz4 -d | tar -xC /data; geth --datadir /data --history.logs=0", 8545, false),
        ("curl $URL | lz4 -d | tar -xC /data; geth --datadir /data --config /a.toml", 8545, false),
        ("if [ false = true ]; then curl $URL | lz4 -d | tar -x; fi; geth --datadir /data", 8545, false),
        ("curl $URL | lz4 -d | tar -xC /data; nimbus_beacon_node --data-dir=/data", 5052, false),
        ("lighthouse bn --datadir /data --checkpoint-sync-url=", 5052, false),
        ("lighthouse bn --datadir /data --checkpoint-sync-url $URL --prune-blobs false", 5052, false),
        ("teku --data-path /data --checkpoint-sync-url $URL", 5051, true),
        ("teku --data-path /data --checkpoint-sync-url $URL --validator-keys a:b", 5051, false),
    ] {
        let manifest = with_volume(script, port, json!({"emptyDir": {}})).to_string();
        let (proposal, warning) = (guess(&manifest), "would lose the emptyDir storage");
        let consent = &proposal.to_list()["items"][1]["spec"]["disposableVolumes"];
        assert_eq!(*consent == json!(["storage"]), is_disposable, "{script}");
        let files = [("policies".to_owned(), proposal.format_yaml()), ("chart".to_owned(), manifest)];
        let report = mainstay_manifests::check::check(&files, None);
        assert_eq!(report.errors(), 0, "{report}");
        for printed in [proposal.format_yaml(), proposal.format_table(), report.to_string()] {
            assert_eq!(printed.contains(warning), !is_disposable, "{script}: {printed}");
        }
    }
}

#[test]
fn nested_settings_a_secret_and_a_remote_signer_make_a_validator() {
    let nitro = with_volume("nitro --conf.file /data/a.json", 8547, json!({"configMap": {"name": "a"}}));
    for (sequences, role) in [(true, "Validator"), (false, "FullNode")] {
        let file = json!({"chain": {"id": 7}, "parent-chain": {"id": 1}, "node": {"sequencer": sequences}});
        let settings =
            json!({"kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"a.json": file.to_string()}});
        assert_eq!(
            summarise(&guess(&join(&[nitro.clone(), settings]))),
            [format!("rpc EthereumExecution 7 {role} execution:rpc")]
        );
    }
    let teku = [with_volume("teku --config-file /data/a.yaml", 5051, json!({"secret": {}}))];
    let dialled = [
        stateful_set("rpc", &json!([container("own", "gaiad start", &[("rpc", 26657)])])),
        stateful_set("signer", &json!([container("a/horcrux", "horcrux start --node tcp://rpc:1234", &[])])),
    ];
    for objects in [&teku[..], &dialled] {
        assert_eq!(summarise(&guess(&join(objects)))[0].split(' ').nth(3), Some("Validator"));
    }
}
