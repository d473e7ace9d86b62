//! `mainstay discover` as from a laptop: it reaches only the API server, and only reads.

#![allow(clippy::unwrap_used)]

use std::{
    collections::BTreeSet,
    fs,
    net::{IpAddr, Ipv4Addr},
    process::Command,
};

use mainstay_test_support::cluster::{
    control::{self, apply, audit, component_pid, get, kubectl},
    scenario::Scenario,
};
use serde_json::{Value, json};

/// The namespace of the person's account.
const TEAM: &str = "discover-team";
const LAPTOP: &str = "mainstay-laptop";

/// A network namespace whose only route leads to the API server.
struct Laptop;

fn run(line: &str) -> Result<String, String> {
    let mut words = line.split_whitespace();
    control::run(Command::new(words.next().unwrap()).args(words), None)
}

impl Laptop {
    fn connect() -> Self {
        let IpAddr::V4(server) = control::server().ip() else { panic!("the local cluster has IPv4") };
        let [first, second, ..] = server.octets();
        let [gateway, own] = [1, 2].map(|last| Ipv4Addr::new(first, second, 193, last));
        let cluster = component_pid("kube-apiserver");
        run(&format!("ip netns add {LAPTOP}")).unwrap();
        let laptop = Self;
        for line in [
            format!("ip -n {LAPTOP} link add uplink type veth peer name laptop netns {cluster}"),
            format!("nsenter --net --target {cluster} ip address add {gateway}/30 dev laptop"),
            format!("nsenter --net --target {cluster} ip link set laptop up"),
            format!("ip -n {LAPTOP} address add {own}/30 dev uplink"),
            format!("ip -n {LAPTOP} link set uplink up"),
            format!("ip -n {LAPTOP} route add {server}/32 via {gateway}"),
        ] {
            run(&line).unwrap();
        }
        laptop
    }
}

impl Drop for Laptop {
    fn drop(&mut self) {
        drop(run(&format!("ip netns delete {LAPTOP}")));
    }
}

/// The kubeconfig of an administrator, so that only the audit log shows what `discover` does not do.
fn create_account() -> Value {
    let subjects = json!([{"kind": "ServiceAccount", "name": "mainstay", "namespace": TEAM}]);
    let objects = json!({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": TEAM}},
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "mainstay", "namespace": TEAM}},
        {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": TEAM}, "subjects": subjects,
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"}},
    ]});
    apply(&objects.to_string()).unwrap();
    let mut kubeconfig: Value =
        serde_json::from_str(&kubectl(&["config", "view", "--raw", "-o", "json"]).unwrap()).unwrap();
    kubeconfig["users"][0]["user"]["token"] =
        kubectl(&["create", "token", "mainstay", "-n", TEAM]).unwrap().trim().into();
    kubeconfig
}

#[test]
#[ignore = "needs the local cluster"]
fn discover_needs_only_the_api_server_and_only_reads() {
    let scenario = Scenario::with("discover", &["--validators", "1"], &[]);
    let namespace = &scenario.namespace;
    scenario.kubectl(&["delete", "nhp", "validators"]);
    scenario.kubectl(&["delete", "network", namespace]);
    let (laptop, kubeconfig) = (Laptop::connect(), tempfile::NamedTempFile::new().unwrap());
    fs::write(&kubeconfig, create_account().to_string()).unwrap();
    let pod = get(&["-n", namespace, "pod", "full-0"])["status"]["podIP"].clone();
    let route = run(&format!("ip -n {LAPTOP} route get {}", pod.as_str().unwrap()));
    assert!(route.as_ref().is_err_and(|error| error.contains("unreachable")), "{route:?}");

    let mut discover = Command::new("ip");
    discover
        .args(["netns", "exec", LAPTOP, env!("CARGO_BIN_EXE_mainstay"), "discover"])
        .env("KUBECONFIG", kubeconfig.path());
    let output = discover.output().unwrap();
    drop(laptop);
    let [found, table] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    println!("{table}\n{found}");
    assert!(output.status.success() && !found.contains("guess: it"), "{table}");
    let rows: Vec<_> =
        table.lines().map(|row| row.split_whitespace().take(8).collect::<Vec<_>>().join(" ")).collect();
    for (workload, role) in [("full 3", "FullNode"), ("val 1", "Validator")] {
        assert!(
            rows.contains(&format!("{namespace} {workload} CometBFT {namespace} {role} rpc answer")),
            "{table}"
        );
    }

    let (mut verbs, mut subresources, mut ports) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for request in audit(TEAM) {
        assert_ne!(request["objectRef"]["resource"], "secrets");
        verbs.extend(request["verb"].as_str().map(str::to_owned));
        subresources.extend(request["objectRef"]["subresource"].as_str().map(str::to_owned));
        ports.extend(request["requestURI"].as_str().and_then(|uri| Some(uri.split_once("ports=")?.1.to_owned())));
    }
    // The REST API and the RPC, and neither the peers' nor the signer's port.
    assert_eq!(json!([verbs, subresources, ports]), json!([["get", "list"], ["portforward"], ["1317", "26657"]]));
}
