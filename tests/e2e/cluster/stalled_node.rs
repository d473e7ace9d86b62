//! A node that stalls again after every restart: a follower of EthereumJS 0.10.5 imports the first blocks and stalls,
//! although it has a peer and answers.

use std::{
    collections::BTreeSet,
    io::{self, Read, Write},
    net::{SocketAddr, TcpStream},
    process::Command,
    time::Duration,
};

use mainstay_test_support::cluster::{
    control::{apply, get, run, state, wait_at_most, wait_for},
    scenario::Scenario,
    traffic::{LABEL, wait_for_rotation},
};
use serde_json::{Value, json};

use crate::cluster::sink::Sink;

const SIGNER: &str = "f39Fd6e51aad88F6F4ce6aB8827279cffFb92266";
const KEY: &str = "ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";
const RPC: u16 = 8545;
/// The first cooldown (milliseconds). The node stalls again sooner, so that only the cooldown delays the next restart.
const COOLDOWN: i64 = 150_000;
/// Enough for the whole escalation: per step a start, a stall, the `for:` of the rule and a cooldown.
const TIMEOUT: Duration = Duration::from_mins(15);

/// A chain whose only signer produces a block every two seconds.
fn genesis() -> Value {
    json!({
        "config": {
            "chainId": 1337, "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0, "eip158Block": 0,
            "byzantiumBlock": 0, "constantinopleBlock": 0, "petersburgBlock": 0, "istanbulBlock": 0,
            "berlinBlock": 0, "londonBlock": 0, "clique": {"period": 2, "epoch": 30000},
        },
        "difficulty": "0x1", "gasLimit": "0x7a1200", "nonce": "0x0", "timestamp": "0x0",
        "extraData": format!("0x{}{SIGNER}{}", "0".repeat(64), "0".repeat(130)),
        "alloc": {format!("0x{SIGNER}"): {"balance": "0x56bc75e2d63100000"}},
    })
}

/// A node of EthereumJS with the rotation label. It loses its data when its pod is recreated.
fn node(role: &str, more: &[&str]) -> Value {
    let common = [
        "/node_modules/@ethereumjs/client/dist/esm/bin/cli.js",
        "--gethGenesis=/chain/genesis.json",
        "--dataDir=/data",
        "--rpc",
        "--rpcAddr=0.0.0.0",
        "--discDns=false",
        "--extIP=$(IP)",
    ];
    let args = [&common, more].concat();
    let labels = json!({"app": "ethereumjs", "role": role, LABEL: "true"});
    let volume = |name: &str| json!({"name": name, "mountPath": format!("/{name}")});
    json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": role},
        "spec": {
            "replicas": 1, "serviceName": role,
            "selector": {"matchLabels": {"app": "ethereumjs", "role": role}},
            "template": {
                "metadata": {"labels": labels},
                "spec": {
                    "terminationGracePeriodSeconds": 1, "automountServiceAccountToken": false,
                    "containers": [{
                        "name": "node", "image": "mainstay.test/ethereumjs:dev", "imagePullPolicy": "Never",
                        "args": args, "resources": {"requests": {"cpu": "10m"}},
                        "env": [{"name": "IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}],
                        "ports": [{"name": "rpc", "containerPort": RPC}],
                        "volumeMounts": [volume("chain"), volume("data")],
                    }],
                    "volumes": [{"name": "chain", "configMap": {"name": "chain"}}, {"name": "data", "emptyDir": {}}],
                },
            },
        },
    })
}

fn service(name: &str, selector: &Value) -> Value {
    let ports = json!([{"name": "rpc", "port": RPC, "targetPort": "rpc"}]);
    json!({
        "apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
        "spec": {"selector": selector, "ports": ports},
    })
}

/// Calls a method of a node's RPC.
fn ask(at: SocketAddr, method: &str) -> io::Result<Value> {
    let question = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": []}).to_string();
    let mut stream = TcpStream::connect_timeout(&at, Duration::from_secs(3))?;
    stream.set_read_timeout(Some(Duration::from_secs(3)))?;
    let length = question.len();
    write!(
        stream,
        "POST / HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: {length}\r\n\r\n{question}"
    )?;
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    let (_, body) = text.split_once("\r\n\r\n").unwrap_or_default();
    let answer: Value = serde_json::from_str(body).map_err(io::Error::other)?;
    Ok(answer["result"].clone())
}

/// The height of the node at this address.
fn head(at: SocketAddr) -> Option<u64> {
    u64::from_str_radix(ask(at, "eth_blockNumber").ok()?.as_str()?.trim_start_matches("0x"), 16).ok()
}

/// Waits until the node at this address has reached a height.
fn wait_for_height(at: SocketAddr, height: u64) {
    wait_for(&format!("block {height} of {at}"), || head(at).filter(|head| *head >= height));
}

fn address(host: &Value) -> Option<SocketAddr> {
    Some(SocketAddr::new(host.as_str()?.parse().ok()?, RPC))
}

/// Creates the miner, its chain, and the Service of all nodes. Returns the miner's address.
fn chain(scenario: &Scenario) -> SocketAddr {
    let coinbase = format!("--minerCoinbase=0x{SIGNER}");
    let files = json!({"genesis.json": genesis().to_string(), "key.txt": KEY});
    scenario.apply(vec![
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "chain"}, "data": files}),
        service("rpc", &json!({"app": "ethereumjs", LABEL: "true"})),
        service("miner", &json!({"app": "ethereumjs", "role": "miner"})),
        node("miner", &["--mine", "--isSingleNode", "--unlock=/chain/key.txt", &coinbase]),
    ]);
    let of_service = get(&["-n", &scenario.namespace, "service", "miner"])["spec"]["clusterIP"].clone();
    address(&of_service).expect("the address of a Service")
}

/// Creates the network, with the miner as its reference, and the policy of the follower.
fn rules(scenario: &Scenario, miner: SocketAddr) {
    let namespace = &scenario.namespace;
    let network = json!({
        "apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": namespace},
        "spec": {
            "family": "EthereumExecution", "chainId": "1337", "blockTime": "2s", "stalledAfter": "1m",
            "allowedNamespaces": [namespace],
            "references": [{"name": "miner", "url": format!("http://{miner}")}],
        },
    });
    apply(&network.to_string()).expect("a network");
    let cooldown = format!("{}s", COOLDOWN / 1_000);
    let policy = json!({
        "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy", "metadata": {"name": "follower"},
        "spec": {
            "network": namespace, "role": "FullNode", "mode": "Enforce", "notify": ["test"],
            "disposableVolumes": ["data"],
            "selector": {"matchLabels": {"app": "ethereumjs", "role": "follower"}},
            "telemetry": [{"name": "rpc", "execution": {"port": "rpc"}, "every": "2s", "timeout": "2s"}],
            // After its start the node was seen to import no block for half a minute.
            "rules": [{"name": "preset/stalled", "signal": "head", "stalled": {}, "for": "45s"}],
            "remediation": {
                "reroute": {"within": "30s", "attempts": 1, "stay": "5s"},
                "restart": {
                    "within": "60s", "attempts": 2, "cooldown": cooldown, "backoff": {"factor": 2, "max": "1h"},
                },
                "page": {},
            },
            "guard": {
                "warmUp": "1s", "progress": {"within": "1m"}, "budget": [{"actions": 10, "per": "1h"}],
            },
        },
    });
    scenario.apply(vec![policy]);
}

/// The actions on the follower, in order.
fn steps(scenario: &Scenario) -> Vec<String> {
    let actions = scenario.journal("follower-0").into_iter().map(|of| of["spec"]["action"].clone());
    let names = actions.filter_map(|action| Some(action.as_object()?.keys().next()?.clone()));
    names.collect()
}

/// The output of `mainstay explain` for the policy.
fn explained(scenario: &Scenario) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
    command.env("KUBECONFIG", state().join("kubeconfig"));
    run(command.args(["explain", "nhp/follower", "--verbose", "-n", &scenario.namespace]), None)
        .expect("an explanation")
}

#[test]
#[ignore = "needs the local cluster with the image of EthereumJS"]
fn node_that_stalls_after_every_restart_ends_in_a_page() {
    let sink = Sink::listen();
    let scenario = Scenario::without_chain("ethereumjs", &["--set-json", &sink.values()]);
    let miner = chain(&scenario);
    // Blocks for the follower to catch up with.
    wait_for_height(miner, 16);
    rules(&scenario, miner);
    let enode = ask(miner, "admin_nodeInfo").expect("an answer")["enode"].clone();
    let bootnodes = format!("--bootnodes={}", enode.as_str().expect("the miner's address among nodes"));
    scenario.apply(vec![node("follower", &[&bootnodes])]);

    // While it imports its first blocks, Mainstay takes no action.
    let pod = || get(&["-n", &scenario.namespace, "pod", "follower-0"]);
    let follower = wait_for("an address", || address(&pod()["status"]["podIP"]));
    wait_for_height(follower, 1);
    assert_eq!(steps(&scenario), Vec::<String>::new());

    // It stalls: first it leaves the rotation, then it is restarted.
    wait_for_rotation(&scenario, "follower-0", "reroute", 0);
    assert_eq!(pod()["metadata"]["labels"][LABEL], "false");
    assert_eq!(scenario.removals(), Vec::new());
    let explanation = wait_for("a cooldown", || {
        Some(explained(&scenario)).filter(|explanation| explanation.contains("cooldown after restart 1 of 2"))
    });
    assert!(explanation.contains("next: restart"), "{explanation}");
    println!("{explanation}");
    wait_at_most("a page", TIMEOUT, || (!sink.alerts().is_empty()).then_some(())).expect("a page");
    let escalation = ["reroute", "restart", "restart", "page"];
    assert_eq!(steps(&scenario), escalation);
    let removed: Vec<_> = scenario.removals().into_iter().map(|(_, at)| at).collect();
    assert_eq!(removed.len(), 2, "exactly the configured attempts: {removed:?}");
    let cooldown = removed[1] - removed[0];
    println!("the second restart came {cooldown} ms after the first");
    // The cooldown begins when the operator process has seen the removal.
    assert!(cooldown >= COOLDOWN - 2_000, "{cooldown} ms");
    let pods: BTreeSet<_> =
        scenario.journal("follower-0").iter().map(|of| of["spec"]["target"]["uid"].to_string()).collect();
    assert_eq!(pods.len(), 3, "it stalled in each of its pods: {pods:?}");

    // The escalation ends there: no further restart, and no second page.
    wait_for_height(miner, head(miner).expect("the head of the chain") + 40);
    assert_eq!(steps(&scenario), escalation);
    assert_eq!(scenario.removals().len(), 2);
    assert_eq!(sink.alerts().len(), 1, "one page: {:?}", sink.received("page"));
    assert_eq!(scenario.concurrency_locks(), 0);
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
    let explanation = explained(&scenario);
    println!("{explanation}");
    for words in [
        "follower-0  Unhealthy",
        "its head is stuck at",
        "in this incident: 1 times out of rotation, 2 restarts, an alert was delivered",
        "attempt 1 reroute: Succeeded",
        "attempt 2 restart: ",
        "attempt 3 restart: ",
        "attempt 4 page: Succeeded",
        "next: none, all steps are used up",
    ] {
        assert!(explanation.contains(words), "{words}: {explanation}");
    }
}
