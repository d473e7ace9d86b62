//! `discover --proxy`: what it prints, and what real `HAProxy` does with that in front of nodes that hang.

use std::{
    fs,
    process::Stdio,
    sync::{Arc, Mutex},
    time::Duration,
};

use mainstay_test_support::chart::documents;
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
            "template": {"metadata": {"labels": {"app": "geth"}}, "spec": {"containers": [container]}}}})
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
    let objects = documents(&printed.assert_complains(0, "has no pods until policy geth acts").stdout);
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
    let (requests, folder) = (Arc::new(Mutex::new(Vec::new())), tempfile::tempdir().unwrap());
    let mut servers = String::new();
    for name in ["a", "b", "c"] {
        servers = format!("{servers}server {name} 127.0.0.1:{}\n", start_slow_node(Arc::clone(&requests)).await);
    }
    let objects = documents(&discover(&[describe_nodes("geth", 3)], "--proxy").await.stdout);
    let (config, place) = (objects[2]["data"]["haproxy.cfg"].as_str().unwrap(), folder.path().display());
    // Without DNS, and on sockets of its own.
    let lines = config.lines().map(|line| match line.trim().split_once(' ') {
        Some(("server-template", _)) => servers.clone(),
        _ => line.replace("${ADDRESS}:", &format!("{place}/")).replace("abns@", &format!("{place}/")) + "\n",
    });
    fs::write(folder.path().join("config"), lines.collect::<String>()).unwrap();
    let mut haproxy = tokio::process::Command::new("/usr/sbin/haproxy");
    let _process = haproxy
        .args(["-db", "-f", &format!("{place}/config")])
        .stdout(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap();

    let call = |method: &str| json!({"id": 1, "method": method}).to_string();
    let (read, write) = (call("eth_blockNumber"), call("eth_sendRawTransaction"));
    let cases = [
        ("POST /", read.clone(), 4),
        ("POST /", format!(" [{read},\n{}]", call("eth_getBalance")), 4),
        ("GET /status", String::new(), 4),
        ("POST /", format!("[{read},{}]", call("eth_getLogs")), 1),
        ("GET /cosmos/bank/v1beta1/supply", String::new(), 1),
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
    let socket = folder.path().join("10000");
    for _ in 0..100 {
        sleep(Duration::from_millis(if socket.exists() { 0 } else { 100 })).await;
    }
    let send = async |(case, (start, body, _)): (usize, &(&str, String, usize))| {
        let (mut stream, mut answer) = (UnixStream::connect(&socket).await.unwrap(), String::new());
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
