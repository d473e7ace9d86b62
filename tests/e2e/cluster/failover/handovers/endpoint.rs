//! A Service has the active signer's pod as its only endpoint at any time. The pods run a node's RPC instead of a remote
//! signer: nothing is signed here, so the signer's protection against double signatures is not tested.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex},
    thread,
};

use mainstay_test_support::cluster::{
    control::{apply, cluster, component_pid, get, now, wait_for},
    traffic::{Client, moniker},
};
use serde_json::{Value, json};

use super::super::{frozen::Frozen, group::Group, shape::Shape};

/// The uids of the pods behind a Service over time (Unix milliseconds).
type History = Vec<(i64, BTreeSet<String>)>;

/// A watch of a Service's endpoints.
struct Endpoints {
    history: Arc<Mutex<History>>,
    kubectl: Child,
}

// === impl Endpoints ===

impl Endpoints {
    fn watch(namespace: &str) -> Self {
        let kubeconfig = cluster(&["kubeconfig"]).expect("a cluster");
        let mut command = Command::new(cluster(&["tool", "kubectl"]).expect("kubectl").trim());
        command.env("KUBECONFIG", kubeconfig.trim()).stdin(Stdio::null()).stdout(Stdio::piped());
        command.args(["-n", namespace, "get", "endpointslices", "-l", "kubernetes.io/service-name=signer"]);
        let mut kubectl = command.args(["-o", "json", "-w", "--output-watch-events"]).spawn().expect("kubectl");
        let events = kubectl.stdout.take().expect("its output");
        let history = Arc::new(Mutex::new(Vec::new()));
        let mine = Arc::clone(&history);
        thread::spawn(move || {
            let mut slices = BTreeMap::new();
            for event in serde_json::Deserializer::from_reader(events).into_iter::<Value>().flatten() {
                let name = event["object"]["metadata"]["name"].to_string();
                if event["type"] == "DELETED" {
                    slices.remove(&name);
                } else {
                    slices.insert(name, pods(&event["object"]));
                }
                mine.lock().expect("a lock").push((now(), slices.values().flatten().cloned().collect()));
            }
        });
        Self { history, kubectl }
    }

    fn history(&self) -> History {
        self.history.lock().expect("a lock").clone()
    }
}

impl Drop for Endpoints {
    fn drop(&mut self) {
        drop(self.kubectl.kill());
        drop(self.kubectl.wait());
    }
}

/// The uids of the pods in a slice that accept connections.
fn pods(slice: &Value) -> BTreeSet<String> {
    let endpoints = slice["endpoints"].as_array().cloned().unwrap_or_default();
    let takes = endpoints.into_iter().filter(|endpoint| endpoint["conditions"]["ready"] != false);
    takes.map(|endpoint| endpoint["targetRef"]["uid"].as_str().unwrap_or_default().to_owned()).collect()
}

/// A group whose Service selects `a`, and the address of the Service.
fn served(name: &str, label: &'static str) -> (Group, SocketAddr) {
    let group = Group::shaped(name, label, &[], Shape::Served, |_, namespace| {
        let service = json!({
            "apiVersion": "v1", "kind": "Service", "metadata": {"name": "signer", "namespace": namespace},
            "spec": {
                "selector": {"mainstay.dev/signing": "true"}, "publishNotReadyAddresses": true,
                "ports": [{"name": "rpc", "port": 26657, "targetPort": "rpc"}],
            },
        });
        apply(&service.to_string()).expect("a Service");
    });
    let address = get(&["-n", &group.scenario.namespace, "service", "signer"])["spec"]["clusterIP"].clone();
    let address = format!("{}:26657", address.as_str().unwrap_or_default()).parse().expect("an address");
    assert!(moniker(address).is_err(), "there is no endpoint without an active signer");
    group.init();
    wait_for("a to be reached", || (moniker(address).ok()? == "a-0").then_some(()));
    (group, address)
}

/// Waits until a member is reached, and prints when the former one was reached for the last time.
fn moved(group: &Group, client: &Client, from: &str, to: &str, since: i64) {
    let (from, to) = (format!("{from}-0"), format!("{to}-0"));
    let first = wait_for(&format!("{to} to be reached"), || client.answered(&to, since).1);
    let last = client.wait_until_avoided(&from);
    let between = client.seen().into_iter().filter(|(at, who)| *at > last && *at < first && who.is_err()).count();
    println!(
        "{}: the last connection to {from} came {} ms after the order, the first one to {to} {} ms after it; {between} \
         between them failed",
        group.label,
        last - since,
        first - since,
    );
    assert!(last < first, "{from} was reached again after {to}");
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn service_has_only_the_active_signer_as_its_endpoint() {
    let (group, address) = served("served", "endpoint");
    let (endpoints, client) = (Endpoints::watch(&group.scenario.namespace), Client::of(address));
    wait_for("the watch and the client to start", || {
        client.answered("a-0", 0).0.filter(|_| !endpoints.history().is_empty())
    });

    let begun = now();
    group.order(&["failover", "val", "--to", "b"]).expect("a switch");
    moved(&group, &client, "a", "b", begun);

    // The signer's machine is frozen. The endpoint moves all the same, because it depends only on the API server.
    let machine = Frozen::process(group.pid("b", "node"));
    let kubelet = Frozen::process(component_pid("kubelet-2"));
    let begun = now();
    group.order(&["failover", "val", "--to", "a"]).expect("a switch");
    moved(&group, &client, "b", "a", begun);
    machine.thaw();
    kubelet.thaw();

    // The replacement of a pod gets the label only in a new signing term.
    let epoch = group.epoch();
    let begun = now();
    group.scenario.kubectl(&["delete", "pod", "a-0", "--force", "--grace-period=0"]);
    wait_for("another term", || (group.epoch() > epoch).then_some(()));
    let uid = wait_for("its signer", || Some(group.record()?.holder()?.pod.uid.clone()));
    wait_for("the signer's pod to be the only endpoint", || {
        (endpoints.history().last()?.1 == BTreeSet::from([uid.clone()])).then_some(())
    });
    wait_for("an answer", || client.answered("a-0", begun).1);

    let history = endpoints.history();
    let most = history.iter().map(|(_, pods)| pods.len()).max().unwrap_or_default();
    assert_eq!(most, 1, "{history:#?}");
    drop(client);
    let writes = group.check_writes(0);
    println!("endpoint: {} states, none with two pods; {writes} writes of the record", history.len());
}
