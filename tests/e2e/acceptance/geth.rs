//! Real geth with the ports, flags, probes, grace period and Service of the chart of ethPandaOps. The test is its consensus client.

use std::{
    fs,
    io::Write,
    os::unix::{fs::PermissionsExt, net::UnixStream},
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::Duration,
};

use mainstay_test_support::cluster::{control::now, scenario::Scenario};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::readme::PODS;

const START: &str = "exec geth --datadir=/data --nodiscover --nat=none --cache=16 --syncmode=full --port=30303 --http --http.addr=0.0.0.0 \
                     --http.port=8545 --http.vhosts=* --http.api=eth,net,web3,debug --ws --ws.addr=0.0.0.0 --ws.port=8545 \
                     --authrpc.addr=0.0.0.0 --authrpc.port=8551 --metrics \
                     --metrics.addr=0.0.0.0 --metrics.port=6060";

/// A pod gets no blocks while its folder has this file.
pub const STALLED: &str = "stalled";

/// The chain has a block every two seconds until this is dropped. It has a folder for each pod.
pub struct Geth(Arc<TempDir>);

impl Geth {
    pub fn start(scenario: &Scenario) -> Self {
        let geth = Self(Arc::new(TempDir::new().expect("a folder")));
        let forks = [
            "homestead",
            "eip150",
            "eip155",
            "eip158",
            "byzantium",
            "constantinople",
            "petersburg",
            "istanbul",
            "berlin",
            "london",
        ];
        let mut config = json!({"chainId": 80_080, "terminalTotalDifficulty": 0});
        for fork in forks {
            config[format!("{fork}Block")] = json!(0);
        }
        let genesis = json!({"config": config, "difficulty": "0", "gasLimit": "30000000", "alloc": {}});
        for folder in (0..PODS).map(|ordinal| geth.find_folder(ordinal)) {
            fs::create_dir(&folder).expect("a folder");
            fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).expect("a mode");
            fs::write(folder.join("genesis.json"), genesis.to_string()).expect("a file");
        }
        scenario.apply(describe_release(geth.0.path()));
        scenario.kubectl(&["rollout", "status", "statefulset/geth", "--timeout=300s"]);
        for ordinal in 0..PODS {
            let (alive, own, builder) = (Arc::downgrade(&geth.0), geth.find_folder(ordinal), geth.find_folder(0));
            thread::spawn(move || {
                while alive.strong_count() > 0 {
                    if ordinal == 0 {
                        build_block(&own);
                    } else if !own.join(STALLED).exists() {
                        while import_next_block(&own, &builder).is_some() {}
                    }
                    thread::sleep(Duration::from_millis(if ordinal == 0 { 2_000 } else { 500 }));
                }
            });
        }
        geth
    }

    pub fn find_folder(&self, ordinal: usize) -> PathBuf {
        self.0.path().join(format!("geth-{ordinal}"))
    }
}

fn describe_release(folder: &Path) -> Vec<Value> {
    let labels = json!({"app.kubernetes.io/name": "geth", "app.kubernetes.io/instance": "geth"});
    let ports = [("p2p-tcp", 30303), ("http-rpc", 8545), ("auth-rpc", 8551), ("metrics", 6060)];
    let container = |name: &str, script: &str| {
        json!({"name": name, "image": "mainstay.test/geth:dev", "command": ["sh", "-ac", script],
        "env": [{"name": "PATH", "value": "/usr/bin:/usr/local/bin"},
            {"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
        "volumeMounts": [{"name": "storage", "mountPath": "/data", "subPathExpr": "$(POD)"}]})
    };
    let mut node = container("geth", START);
    node["ports"] = ports.iter().map(|(name, number)| json!({"name": name, "containerPort": number})).collect();
    node["livenessProbe"] =
        json!({"tcpSocket": {"port": "http-rpc"}, "initialDelaySeconds": 60, "periodSeconds": 120});
    node["readinessProbe"] =
        json!({"tcpSocket": {"port": "http-rpc"}, "initialDelaySeconds": 10, "periodSeconds": 10});
    let init = container("genesis", "[ -d /data/geth ] || geth init --datadir=/data /data/genesis.json");
    // A Service named geth would set GETH_PORT to an address, which geth takes for its flag --port.
    let pod = json!({"terminationGracePeriodSeconds": 300, "initContainers": [init], "containers": [node],
        "enableServiceLinks": false, "volumes": [{"name": "storage", "hostPath": {"path": folder}}]});
    let ports = ports.map(|(name, number)| json!({"name": name, "port": number, "targetPort": name}));
    vec![
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "geth"}, "spec": {"replicas": PODS,
            "podManagementPolicy": "Parallel", "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod}}}),
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "geth"}, "spec": {"selector": labels, "ports": ports}}),
    ]
}

/// The socket offers the Engine API without a token (geth 1.15.11).
fn call(folder: &Path, method: &str, params: &Value) -> Option<Value> {
    let mut socket = UnixStream::connect(folder.join("geth.ipc")).ok()?;
    socket.set_read_timeout(Some(Duration::from_secs(10))).ok()?;
    socket
        .write_all(json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string().as_bytes())
        .ok()?;
    let answer: Value =
        serde_json::Deserializer::from_reader(std::io::BufReader::new(socket)).into_iter().next()?.ok()?;
    answer.get("result").cloned()
}

fn choose_head(folder: &Path, hash: &Value, next: &Value) -> Option<Value> {
    call(
        folder,
        "engine_forkchoiceUpdatedV1",
        &json!([{"headBlockHash": hash, "safeBlockHash": hash, "finalizedBlockHash": hash}, next]),
    )
}

fn read_head(folder: &Path) -> Option<Value> {
    Some(call(folder, "eth_getBlockByNumber", &json!(["latest", false]))?["hash"].take())
}

/// Each block is kept in a file that is named after its parent.
fn build_block(folder: &Path) -> Option<()> {
    let head = read_head(folder)?;
    // If its own import has timed out, the others may have that block: a second one would leave them on a fork.
    if folder.join(head.as_str()?).exists() {
        return import_next_block(folder, folder);
    }
    let next = json!({"timestamp": format!("{:#x}", now() / 1000), "prevRandao": head, "suggestedFeeRecipient": format!("{:#042x}", 1)});
    let payload = call(folder, "engine_getPayloadV1", &json!([choose_head(folder, &head, &next)?["payloadId"]]))?;
    fs::write(folder.join(head.as_str()?), payload.to_string()).ok()?;
    import_next_block(folder, folder)
}

fn import_next_block(folder: &Path, builder: &Path) -> Option<()> {
    let payload: Value =
        serde_json::from_slice(&fs::read(builder.join(read_head(folder)?.as_str()?)).ok()?).ok()?;
    call(folder, "engine_newPayloadV1", &json!([payload])).filter(|result| result["status"] == "VALID")?;
    choose_head(folder, &payload["blockHash"], &Value::Null).map(drop)
}
