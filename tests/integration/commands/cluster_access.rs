//! `stop` and `status` reach the cluster that kubectl would reach, or fail loudly.

use std::{
    fs,
    sync::{Arc, Mutex},
};

use jiff::{SignedDuration, Timestamp};
use mainstay_apiserver::ApiServer;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};

use super::runner::{Cli, listen};

/// The address of a server with an installation in each namespace, whose leases were renewed so many seconds ago.
async fn cluster(namespaces: &[&str], renewed_ago: i64) -> String {
    let server = ApiServer::default();
    for namespace in namespaces {
        server.create(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}})).unwrap();
        let labels = json!({"app.kubernetes.io/name": "mainstay"});
        let metadata = json!({"name": "mainstay-stop", "namespace": namespace, "labels": labels});
        server.create(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})).unwrap();
        let renewed = format!("{:.6}", Timestamp::now() - SignedDuration::from_secs(renewed_ago));
        let lease = json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
            "metadata": {"name": "mainstay", "namespace": namespace},
            "spec": {"holderIdentity": "a", "leaseDurationSeconds": 15, "renewTime": renewed}});
        server.create(lease).unwrap();
    }
    for definition in mainstay_resources::crds::all() {
        server.create(serde_json::to_value(definition).unwrap()).unwrap();
    }
    listen(server).await
}

/// An address at which nothing listens.
const CLOSED: &str = "http://127.0.0.1:1";

/// Its current context is `closed`, and `other` has this cluster.
fn write_contexts(cluster: &Value) -> tempfile::NamedTempFile {
    let context = |name: &str| json!({"name": name, "context": {"cluster": name, "user": "user"}});
    let kubeconfig = json!({"apiVersion": "v1", "kind": "Config", "current-context": "closed",
        "contexts": [context("closed"), context("other")], "users": [{"name": "user", "user": {"token": "token"}}],
        "clusters": [{"name": "closed", "cluster": {"server": CLOSED}}, {"name": "other", "cluster": cluster}]});
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(file.path(), kubeconfig.to_string()).unwrap();
    file
}

/// A proxy that connects every tunnel to `server`, and the requests for them.
async fn start_proxy(server: &str) -> (String, Arc<Mutex<String>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, server) = (listener.local_addr().unwrap(), server.trim_start_matches("http://").to_owned());
    let requests = Arc::<Mutex<String>>::default();
    let seen = Arc::clone(&requests);
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let mut head = Vec::new();
            while !head.ends_with(b"\r\n\r\n") {
                head.push(client.read_u8().await.unwrap());
            }
            seen.lock().unwrap().push_str(&String::from_utf8(head).unwrap());
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
            let mut upstream = TcpStream::connect(&server).await.unwrap();
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut upstream).await });
        }
    });
    (format!("http://user:secret@{address}"), requests)
}

#[tokio::test]
async fn flags_choose_the_cluster_and_the_output_names_it() {
    let server = cluster(&["ops"], 0).await;
    let file = write_contexts(&json!({"server": server}));
    let (cli, file) = (Cli::new(CLOSED, "token"), file.path().to_str().unwrap());
    let output = cli.run(&["stop", "--why", "x", "--kubeconfig", file, "--context", "other"]).await;
    assert!(output.code == Some(0) && output.stderr.contains(&server), "{output:?}");
    assert!(
        output.stdout.contains("ops/mainstay: stopped") && output.stdout.contains("--context other"),
        "{output:?}"
    );

    let output = cli.run(&["--kubeconfig", file, "--context", "other", "status"]).await;
    assert!(output.code == Some(1) && output.stdout.contains("Emergency stop of ops/mainstay"), "{output:?}");
    cli.run(&["resume", "--kubeconfig", file, "--context", "other"]).await.assert_complains(0, &server);
    let output = cli.run(&["status", "--kubeconfig", file, "--context", "typo"]).await;
    assert!(output.code == Some(2) && output.stderr.contains("--context typo"), "{output:?}");
    let output = cli.run(&["run", "--context", "other"]).await;
    assert!(output.code == Some(2) && output.stderr.contains("KUBECONFIG"), "{output:?}");
}

#[tokio::test]
async fn stop_goes_through_the_proxy_of_the_kubeconfig() {
    let (proxy, requests) = start_proxy(&cluster(&["ops"], 0).await).await;
    let file = write_contexts(&json!({"server": CLOSED, "proxy-url": proxy}));
    let arguments = ["stop", "--why", "x", "--kubeconfig", file.path().to_str().unwrap(), "--context", "other"];
    let output = Cli::new(CLOSED, "token").run(&arguments).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    let requests = requests.lock().unwrap();
    assert!(
        requests.starts_with("CONNECT 127.0.0.1:1 ") && requests.contains("Basic dXNlcjpzZWNyZXQ="),
        "{requests}"
    );
}

#[tokio::test]
async fn proxy_of_the_environment_leaves_a_server_on_loopback_alone() {
    let mut cli = Cli::new(&cluster(&["ops"], 0).await, "token");
    cli.variables = &[("HTTPS_PROXY", CLOSED), ("NO_PROXY", "localhost,")];
    let output = cli.run(&["stop", "--why", "x"]).await;
    assert_eq!(output.code, Some(0), "{output:?}");
}

#[tokio::test]
async fn missing_file_in_the_list_of_kubeconfigs_is_skipped() {
    let mut cli = Cli::new(&cluster(&["ops"], 0).await, "token");
    cli.lists_missing_file = true;
    let output = cli.run(&["stop", "--why", "x"]).await;
    assert_eq!(output.code, Some(0), "{output:?}");
}

#[tokio::test]
async fn error_names_the_proxy_without_its_password() {
    let file = write_contexts(&json!({"server": CLOSED, "proxy-url": "socks5://user:secret@127.0.0.1:2"}));
    let arguments = ["status", "--kubeconfig", file.path().to_str().unwrap(), "--context", "other"];
    let output = Cli::new(CLOSED, "token").run(&arguments).await;
    assert!(output.stderr.contains("through the proxy socks5://127.0.0.1:2"), "{output:?}");
}

#[tokio::test]
async fn stop_does_not_choose_between_installations() {
    let output = Cli::new(&cluster(&["a", "b"], 0).await, "token").run(&["stop", "--why", "x"]).await;
    assert!(output.code == Some(2) && output.stderr.contains("a/mainstay, b/mainstay"), "{output:?}");
}

#[tokio::test]
async fn kubectl_command_for_an_unknown_installation_fails_if_it_finds_none() {
    let output = Cli::new(CLOSED, "token").run(&["stop", "--why", "x"]).await;
    assert!(output.stderr.contains(" -A --overwrite mainstay.dev/stop='x' | grep annotated"), "{output:?}");
}

#[tokio::test]
async fn status_without_a_cluster_is_one_line_and_an_error() {
    for arguments in [&["status"][..], &["status", "--network", "hub"]] {
        let output = Cli::new(CLOSED, "token").run(arguments).await;
        assert_eq!((output.code, output.stdout.as_str(), output.stderr.lines().count()), (Some(2), "", 1));
        assert!(output.stderr.contains("Connection refused"), "{output:?}");
    }
}

#[tokio::test]
async fn status_warns_of_an_expired_lease_and_of_no_policy() {
    for (renewed_ago, has_leader) in [(-600, true), (600, false)] {
        let output = Cli::new(&cluster(&["ops"], renewed_ago).await, "token").run(&["status"]).await;
        assert_eq!(output.stdout.contains("ops/mainstay has no leader since"), !has_leader, "{output:?}");
        assert_eq!(output.stdout.contains("Nothing is watched yet"), has_leader, "{output:?}");
        assert!(output.code == Some(1) && output.stdout.contains("`mainstay discover` prints"), "{output:?}");
    }
}
