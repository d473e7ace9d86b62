//! Clients that send requests to a Service continuously, and nodes that are cut off from their peers.

use std::{
    collections::BTreeSet,
    io::{self, Read, Write},
    net::{SocketAddr, TcpStream},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use serde_json::{Value, json};

use crate::cluster::{
    control::{apply, block, get, now, remediations, wait_for},
    scenario::Scenario,
};

/// The label by which the Service selects its pods.
pub const LABEL: &str = "mainstay.dev/in-rotation";

/// One request: when it connected (Unix milliseconds), and which node answered.
pub type Seen = (i64, Result<String, String>);

/// A client that sends requests continuously, each over a new connection.
pub struct Client {
    seen: Arc<Mutex<Vec<Seen>>>,
    end: Arc<AtomicBool>,
    task: Option<JoinHandle<()>>,
}

impl Client {
    /// Each request follows the answer to the last.
    pub fn of(service: SocketAddr) -> Self {
        Self::repeating(Duration::from_millis(10), move |seen| request(service, seen))
    }

    /// Twenty requests a second, also while earlier ones wait for their answers.
    pub fn at_steady_rate(service: SocketAddr) -> Self {
        Self::repeating(Duration::from_millis(50), move |seen| {
            let seen = Arc::clone(seen);
            thread::spawn(move || request(service, &seen));
        })
    }

    fn repeating(pause: Duration, send: impl Fn(&Arc<Mutex<Vec<Seen>>>) + Send + 'static) -> Self {
        let (seen, end) = (Arc::new(Mutex::new(Vec::new())), Arc::new(AtomicBool::new(false)));
        let (mine, ends) = (Arc::clone(&seen), Arc::clone(&end));
        let task = thread::spawn(move || {
            while !ends.load(Relaxed) {
                send(&mine);
                thread::sleep(pause);
            }
        });
        Self { seen, end, task: Some(task) }
    }

    pub fn seen(&self) -> Vec<Seen> {
        self.seen.lock().expect("a lock").clone()
    }

    /// When this node last answered a new connection, and when it first did after `since`.
    pub fn answered(&self, node: &str, since: i64) -> (Option<i64>, Option<i64>) {
        let seen = self.seen();
        let of = || seen.iter().filter(|(_, who)| who.as_deref() == Ok(node)).map(|(at, _)| *at);
        (of().next_back(), of().find(|at| *at > since))
    }

    /// Waits until other nodes have answered so many requests in a row that this one cannot be behind the Service any more.
    /// Returns when it answered last.
    pub fn wait_until_avoided(&self, node: &str) -> i64 {
        wait_for(&format!("requests to avoid {node}"), || {
            let last = self.answered(node, 0).0?;
            let answers = self.seen().into_iter().filter(|(at, who)| *at > last && who.is_ok());
            (answers.count() >= 200).then_some(last)
        })
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.end.store(true, Relaxed);
        drop(self.task.take().map(JoinHandle::join));
    }
}

fn request(service: SocketAddr, seen: &Mutex<Vec<Seen>>) {
    let at = now();
    let answer = moniker(service).map_err(|error| error.to_string());
    seen.lock().expect("a lock").push((at, answer));
}

/// Requests the name of a node over a new connection.
pub fn moniker(at: SocketAddr) -> io::Result<String> {
    let mut stream = TcpStream::connect_timeout(&at, Duration::from_secs(2))?;
    stream.set_read_timeout(Some(Duration::from_secs(2)))?;
    write!(stream, "GET /status HTTP/1.0\r\nHost: rpc\r\n\r\n")?;
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    let (_, body) = text.split_once("\r\n\r\n").unwrap_or_default();
    let body: Value = serde_json::from_str(body).map_err(io::Error::other)?;
    Ok(body["result"]["node_info"]["moniker"].as_str().unwrap_or_default().to_owned())
}

/// Cuts a node off from its peers, or reconnects it. Its RPC stays reachable.
pub fn cut_off_peers(scenario: &Scenario, pod: &str, cut: bool) {
    for side in ["--dport", "--sport"] {
        block(&scenario.namespace, pod, side, "26656", cut).expect("iptables");
    }
}

/// Rolls out a change of the full nodes' template, and creates a Service with this selector. Returns its address.
pub fn service(scenario: &Scenario, template: &Value, selector: &Value) -> SocketAddr {
    let change = json!({"spec": {"template": template}});
    scenario.kubectl(&["patch", "statefulset", "full", "-p", &change.to_string()]);
    scenario.kubectl(&["rollout", "status", "statefulset", "full", "--timeout=300s"]);
    add_service(scenario, "rpc", selector)
}

/// Creates a Service for the RPC of these pods, and returns its address.
pub fn add_service(scenario: &Scenario, name: &str, selector: &Value) -> SocketAddr {
    let service = json!({
        "apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": scenario.namespace},
        "spec": {
            "selector": selector,
            "ports": [{"name": "rpc", "port": 26657, "targetPort": "rpc"}],
        },
    });
    apply(&service.to_string()).expect("a Service");
    let address = get(&["-n", &scenario.namespace, "service", name])["spec"]["clusterIP"].clone();
    format!("{}:26657", address.as_str().unwrap_or_default()).parse().expect("an address")
}

pub fn policy(scenario: &Scenario) {
    scenario.policy_on(
        "full-nodes",
        "FullNode",
        "Enforce",
        "{app: cometbft, role: full}",
        "{name: behind, signal: head_lag, above: 5, for: 2s, clear: {below: 2, for: 3s}}",
        "{reroute: {within: 10m, stay: 5s}, page: {}}",
        "{minHealthy: 1, warmUp: 1s}",
    );
}

/// Waits until all three nodes answer at this address.
pub fn wait_until_all_serve(address: SocketAddr) {
    wait_for("all three to serve", || {
        let who: BTreeSet<_> = (0..40).filter_map(|_| moniker(address).ok()).collect();
        (who.len() == 3).then_some(())
    });
}

/// Waits until a `reroute` or `rejoin` of a pod, detected after `since`, has succeeded. Returns its remediation.
pub fn wait_for_rotation(scenario: &Scenario, pod: &str, action: &str, since: i64) -> Value {
    wait_for(&format!("{action} of {pod}"), || {
        remediations(&scenario.namespace).into_iter().find(|remediation| {
            remediation["spec"]["target"]["pod"] == pod
                && !remediation["spec"]["action"][action].is_null()
                && remediation["status"]["phase"] == "Succeeded"
                && remediation["spec"]["detectedAt"].as_i64().unwrap_or(0) >= since
        })
    })
}
