//! `discover --proxy`: what it prints, and what real `HAProxy` does with that in front of nodes that hang or fail.

use std::{
    fs,
    process::Stdio,
    sync::{Arc, Mutex},
    time::Duration,
};

use mainstay_test_support::{chart::documents, wait::eventually};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, UnixStream},
    time::sleep,
};

use crate::commands::runner::{Cli, Output};

fn describe_nodes(name: &str, replicas: u8) -> Value {
    let ports =
        [("http-rpc", 8545), ("ws", 8546), ("grpc", 9090), ("auth-rpc", 8551), ("p2p", 30303), ("metrics", 6060)];
    let container = json!({"name": "geth", "image": "ethereum/client-go", "args": ["--http", "--mainnet"],
        "ports": ports.map(|(name, number)| json!({"name": name, "containerPort": number}))});
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name, "namespace": "eth"},
        "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": "geth"}},
            "template": {"metadata": {"labels": {"app": "geth", "mainstay.dev/in-rotation": "true"}},
                "spec": {"containers": [container]}}}})
}

async fn discover(objects: &[Value], flags: &str) -> Output {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string()).unwrap();
    Cli::without_cluster().run_line(&format!("discover -f {} {flags}", file.path().display())).await
}

#[tokio::test]
async fn proxy_has_only_the_ports_of_clients_and_is_not_taken_for_a_node() {
    let nodes = [describe_nodes("geth", 3)];
    let printed = discover(&nodes, "--proxy").await;
    let objects = documents(&printed.assert_prints(0, "kind: Service").stdout);
    assert_eq!(json!(objects), discover(&nodes, "--proxy -o json").await.parse_json()["items"]);
    let ports: Vec<_> = objects[0]["spec"]["ports"].as_array().unwrap().iter().map(|port| &port["port"]).collect();
    assert_eq!(ports, [8545, 8546]);
    assert_eq!(objects[1]["spec"]["selector"], json!({"app": "geth", "mainstay.dev/in-rotation": "true"}));

    let mut cosmos = describe_nodes("rpc", 3);
    let ports = [("rpc", 26657), ("lcd", 1317), ("grpc", 9090), ("p2p", 26656), ("jwt-ws", 7000)];
    cosmos["spec"]["template"]["spec"]["containers"][0] = json!({"name": "node", "image": "cosmos/gaia",
        "ports": ports.map(|(name, number)| json!({"name": name, "containerPort": number}))});
    let service = &discover(&[cosmos], "--proxy -o json").await.parse_json()["items"][0];
    let names: Vec<_> = service["spec"]["ports"].as_array().unwrap().iter().map(|port| &port["name"]).collect();
    assert_eq!(names, ["rpc", "http-1317", "tcp-9090"]);

    let installed = [&nodes[..], &objects].concat();
    assert_eq!(discover(&installed, "--proxy").await.stdout, printed.stdout);
    assert!(!discover(&installed, "").await.stdout.contains("name: geth-proxy"));
}

#[tokio::test]
async fn names_reach_the_configuration_only_as_words_and_replace_nothing() {
    let mut nodes = describe_nodes("geth\"\n  ${HOME} #", 2);
    nodes["spec"]["template"]["spec"]["containers"][0]["ports"][1]["name"] = json!("ws\n${HOME}");
    let taken = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "geth-home-proxy", "namespace": "eth"}});
    let printed = discover(&[nodes.clone(), taken], "--proxy").await;
    assert!(!printed.assert_prints(0, "name: geth-home-proxy-2,").stdout.contains("HOME"));
    nodes["metadata"]["namespace"] = json!("eth\"\n${HOME}");
    discover(&[nodes], "--proxy").await.assert_complains(1, "no valid label");
    discover(&[describe_nodes("geth", 1)], "--proxy").await.assert_complains(1, "two or more full nodes");
    discover(&[describe_nodes("geth", 51)], "--proxy").await.assert_complains(1, "more than 50 pods");
}

#[tokio::test]
async fn proxy_admits_only_those_whom_its_nodes_admit() {
    let policy = |name: &str, spec: Value| json!({"kind": "NetworkPolicy", "metadata": {"name": name, "namespace": "eth"}, "spec": spec});
    let from = |team: &str| json!([{"namespaceSelector": {"matchLabels": {"team": team}}}]);
    let nodes = json!({"matchLabels": {"app": "geth"}});
    let rules = json!([
        {"from": [{"podSelector": {}}]},
        {"from": from("by-name"), "ports": [{"port": "ws"}]},
        {"from": from("by-range"), "ports": [{"port": 8000, "endPort": 8545}]},
        {"ports": [{"port": 30303}, {"port": 8545, "protocol": "UDP"}]},
    ]);
    let print = async |policies: &[Value]| {
        documents(&discover(&[&[describe_nodes("geth", 3)], policies].concat(), "--proxy").await.stdout)
            .split_off(5)
    };
    let closed = policy("closed", json!({"podSelector": nodes, "ingress": rules}));
    let printed = print(std::slice::from_ref(&closed)).await;
    let proxy = json!({"matchLabels": {"mainstay.dev/proxy-of": "geth"}});
    let copied = json!([
        {"from": [{"podSelector": {}}], "ports": [{"port": 10000}, {"port": 10001}]},
        {"from": from("by-name"), "ports": [{"port": 10001}]},
        {"from": from("by-range"), "ports": [{"port": 10000}]},
    ]);
    let admitted = json!([{"from": [{"podSelector": proxy}], "ports": [{"port": 8545}, {"port": 8546}]}]);
    let specs: Value =
        printed.iter().map(|of| json!([of["spec"]["podSelector"], of["spec"]["ingress"]])).collect();
    assert_eq!(specs, json!([[proxy, copied], [nodes, admitted]]));
    assert_eq!(print(&[&printed[..], &[closed]].concat()).await, printed, "a second run");
    assert_eq!(print(&printed).await, [Value::Null; 0], "its own policy does not count as one of the owner");

    let shut = print(&[policy("shut", json!({"podSelector": nodes}))]).await;
    assert_eq!(shut[0]["spec"]["ingress"], json!([]));
    let open = print(&[policy("out", json!({"podSelector": nodes, "policyTypes": ["Egress"]}))]).await;
    assert_eq!(open, [Value::Null; 0]);
}

/// The printed configuration on real `HAProxy`, without DNS and on sockets of its own.
struct Proxy {
    folder: tempfile::TempDir,
    _process: tokio::process::Child,
}

impl Proxy {
    async fn start(ports: &[u16]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let objects = documents(&discover(&[describe_nodes("geth", 3)], "--proxy").await.stdout);
        let (config, place) = (objects[2]["data"]["haproxy.cfg"].as_str().unwrap(), folder.path().display());
        let lines = config.lines().flat_map(|line| match line.split_once("init-addr none") {
            Some((_, more)) => {
                (0..).zip(ports).map(|(at, port)| format!("server pod{at} 127.0.0.1:{port}{more}")).collect()
            }
            None => vec![line.replace("${ADDRESS}:", &format!("{place}/")).replace("abns@", &format!("{place}/"))],
        });
        let admin = format!("global\nstats socket {place}/admin level admin\n");
        fs::write(folder.path().join("config"), admin + &lines.collect::<Vec<_>>().join("\n") + "\n").unwrap();
        let mut haproxy =
            tokio::process::Command::new(std::env::var("HAPROXY").unwrap_or("/usr/sbin/haproxy".into()));
        haproxy.args(["-db", "-f", &format!("{place}/config")]).stdout(Stdio::null()).kill_on_drop(true);
        let proxy = Self { _process: haproxy.spawn().unwrap(), folder };
        eventually("HAProxy", async || UnixStream::connect(proxy.folder.path().join("10000")).await).await;
        proxy
    }

    async fn connect(&self) -> UnixStream {
        UnixStream::connect(self.folder.path().join("10000")).await.unwrap()
    }

    /// As if the pod had joined or left the answer of DNS.
    async fn set_in_rotation(&self, pod: usize, is_in: bool) {
        let (mut admin, mut answer) =
            (UnixStream::connect(self.folder.path().join("admin")).await.unwrap(), String::new());
        let command = format!("set server rpc-pods/pod{pod} state {}\n", if is_in { "ready" } else { "maint" });
        admin.write_all(command.as_bytes()).await.unwrap();
        admin.read_to_string(&mut answer).await.unwrap();
        assert_eq!(answer.trim(), "");
    }
}

/// Three nodes that answer with their number. Those in `failing` answer with 503.
async fn start_numbered_nodes(failing: &Arc<Mutex<Vec<usize>>>) -> Vec<u16> {
    let mut ports = Vec::new();
    for pod in 0..3 {
        let (listener, failing) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), Arc::clone(failing));
        ports.push(listener.local_addr().unwrap().port());
        let answer = async move |_: axum::body::Bytes| {
            let status = if failing.lock().unwrap().contains(&pod) { 503 } else { 200 };
            (http::StatusCode::from_u16(status).unwrap(), format!("{pod}."))
        };
        tokio::spawn(async { axum::serve(listener, axum::Router::new().fallback(answer)).await });
    }
    ports
}

/// The node that answers a method of JSON-RPC, or the `GET` of a path.
async fn ask(connection: &mut UnixStream, what: &str) -> usize {
    let (start, body) = if what.starts_with('/') {
        (format!("GET {what}"), String::new())
    } else {
        ("POST /".into(), json!({"id": 1, "method": what}).to_string())
    };
    let request = format!("{start} HTTP/1.1\r\nHost: rpc\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    connection.write_all(request.as_bytes()).await.unwrap();
    let mut answer = Vec::new();
    while !answer.ends_with(b".") || !answer.windows(4).any(|bytes| bytes == b"\r\n\r\n") {
        answer.push(connection.read_u8().await.unwrap());
    }
    usize::from(answer[answer.len() - 2] - b'0')
}

async fn assert_all_calls_reach(connection: &mut UnixStream, pod: usize) {
    let calls = [
        "eth_sendRawTransaction",
        "eth_getTransactionCount",
        "eth_blockNumber",
        "eth_call",
        "eth_getFilterChanges",
        "/status",
        "/eth/v1/node/syncing",
    ];
    for call in calls.iter().chain(&calls) {
        assert_eq!(ask(connection, call).await, pod, "{call}");
    }
}

#[tokio::test]
#[ignore = "needs haproxy"]
async fn connection_stays_with_its_pod_until_that_fails_or_leaves() {
    let failing = Arc::default();
    let proxy = Proxy::start(&start_numbered_nodes(&failing).await).await;
    let mut clients = Vec::new();
    for _ in 0..3 {
        let mut connection = proxy.connect().await;
        let pod = ask(&mut connection, "eth_blockNumber").await;
        assert_all_calls_reach(&mut connection, pod).await;
        clients.push((pod, connection));
    }
    clients.sort_by_key(|(pod, _)| *pod);
    let [(0, first), (1, second), (2, _)] = &mut clients[..] else { panic!("the pods do not share the clients") };

    *failing.lock().unwrap() = vec![0];
    assert_ne!(ask(first, "eth_blockNumber").await, 0, "a read is repeated");
    for call in ["eth_sendRawTransaction", "/eth/v1/validator/execution_payload_envelope/7"] {
        assert_eq!(ask(first, call).await, 0, "{call} is not");
    }
    failing.lock().unwrap().clear();
    assert_all_calls_reach(first, 0).await;

    *failing.lock().unwrap() = vec![0];
    ask(first, "eth_call").await;
    let next = ask(first, "eth_call").await;
    failing.lock().unwrap().clear();
    assert_ne!(next, 0, "two failures in a row move it");
    assert_all_calls_reach(first, next).await;

    proxy.set_in_rotation(1, false).await;
    let next = ask(second, "eth_blockNumber").await;
    proxy.set_in_rotation(1, true).await;
    assert_ne!(next, 1);
    assert_all_calls_reach(second, next).await;
}

/// Every node takes 5 s for every request, which is longer than all quick tries together.
async fn start_slow_node(requests: Arc<Mutex<Vec<String>>>) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let answer = async move |headers: http::HeaderMap, _: axum::body::Bytes| {
        requests.lock().unwrap().push(headers["case"].to_str().unwrap().to_owned());
        sleep(Duration::from_secs(5)).await;
    };
    tokio::spawn(async { axum::serve(listener, axum::Router::new().fallback(answer)).await });
    port
}

#[tokio::test]
#[ignore = "needs haproxy"]
async fn only_quick_reads_are_repeated_for_their_time_and_nothing_is_cut_off() {
    let (requests, mut ports) = (Arc::new(Mutex::new(Vec::new())), Vec::new());
    for _ in 0..3 {
        ports.push(start_slow_node(Arc::clone(&requests)).await);
    }
    let proxy = Proxy::start(&ports).await;

    let call = |method: &str| json!({"id": 1, "method": method}).to_string();
    let (read, write) = (call("eth_blockNumber"), call("eth_sendRawTransaction"));
    let cases = [
        ("POST /", read.clone(), 4),
        ("POST /", format!(" [{read},\n{}]", call("eth_getBalance")), 4),
        ("GET /status", String::new(), 4),
        ("POST /", format!("[{read},{}]", call("eth_getLogs")), 1),
        ("GET /cosmos/bank/v1beta1/supply", String::new(), 1),
        ("POST /", json!({"method": "eth_getTransactionCount", "params": ["0x1", "pending"]}).to_string(), 1),
        ("POST /", write.clone(), 1),
        ("POST /", format!("[{read},{write},{read}]"), 1),
        ("POST /", format!("[{read},{}]", write.replace("method", "Method")), 1),
        ("POST /", format!("[{read},{}]", write.replace("method", "\\u006dethod")), 1),
        ("POST /", format!("[{read},{}{write}]", " ".repeat(200_000)), 1),
        ("POST /", call("eth_getFilterChanges"), 1),
        ("POST /", call("status_and_more"), 1),
        ("GET /status", write.clone(), 1),
        ("POST /broadcast_tx_sync", read.clone(), 1),
        ("GET /broadcast_tx_sync?tx=0x01", String::new(), 1),
        ("POST /broadcast_tx_sync?tx=0x01", read.clone(), 1),
    ];
    let send = async |(case, (start, body, _)): (usize, &(&str, String, usize))| {
        let (mut stream, mut answer) = (proxy.connect().await, String::new());
        let head = format!(
            "{start} HTTP/1.1\r\nHost: rpc\r\nConnection: close\r\nCase: {case}\r\nContent-Length: {}",
            body.len()
        );
        stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await.unwrap();
        stream.read_to_string(&mut answer).await.unwrap();
        assert!(answer.starts_with("HTTP/1.1 200"), "{case}: {answer}");
    };
    futures::future::join_all(cases.iter().enumerate().map(send)).await;
    let count = |case: usize| requests.lock().unwrap().iter().filter(|seen| **seen == case.to_string()).count();
    assert_eq!((0..cases.len()).map(count).collect::<Vec<_>>(), cases.map(|(.., tries)| tries));
}
