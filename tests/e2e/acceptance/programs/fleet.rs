//! What the scenarios of all programs share.

use std::{
    collections::BTreeMap,
    fs,
    io::{Read, Write},
    net::{SocketAddr, TcpStream},
    path::PathBuf,
    process::Command,
    time::Duration,
};

use mainstay_test_support::cluster::{
    control::{apply, get, kubectl, now, run, state, wait_at_most, wait_for},
    scenario::Scenario,
};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{
    acceptance::scenario::{finish, start_empty},
    cluster::sink::Sink,
};

pub const MINUTE: i64 = 60_000;
/// Enough for a preset's wait, the start of a new pod, and its way to the head.
const PATIENCE: Duration = Duration::from_mins(15);

/// Where a program offers JSON-RPC.
#[derive(Clone, Copy)]
pub struct Rpc {
    pub port: u16,
    pub path: &'static str,
    /// Each with its line break.
    pub headers: &'static str,
}

/// The pods of one program. Each has a folder of this machine as `/data`.
pub struct Fleet {
    pub scenario: Scenario,
    sink: Sink,
    homes: TempDir,
    program: &'static str,
    rpc: Rpc,
}

impl Fleet {
    pub fn new(program: &'static str, rpc: Rpc) -> Self {
        let (scenario, sink) = start_empty(program);
        let networks = get(&["network"]);
        for network in networks["items"].as_array().into_iter().flatten() {
            if network["spec"]["allowedNamespaces"][0] == scenario.namespace {
                let name = network["metadata"]["name"].as_str().expect("a name");
                kubectl(&["delete", "network,networkledger", name, "--ignore-not-found"])
                    .expect("no Network of an earlier run");
            }
        }
        Self { scenario, sink, homes: TempDir::new().expect("a folder"), program, rpc }
    }

    /// `file` begins with the name of a pod.
    pub fn find_path(&self, file: &str) -> PathBuf {
        self.homes.path().join(file)
    }

    pub fn write(&self, file: &str, content: impl AsRef<[u8]>) {
        let path = self.find_path(file);
        fs::create_dir_all(path.parent().expect("a parent")).expect("a folder");
        fs::write(path, content).expect("a file");
    }

    /// A `StatefulSet` whose readiness probe does not notice a hang. `$(IP)` is the address of the pod.
    pub fn describe_set(&self, name: &str, replicas: u64, command: &str) -> Value {
        let fields = [("POD", "metadata.name"), ("IP", "status.podIP")]
            .map(|(name, path)| json!({"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}}));
        let values = [("HOME", "/data"), ("TMPDIR", "/data"), ("GOMAXPROCS", "1")]
            .map(|(name, value)| json!({"name": name, "value": value}));
        let container = json!({"name": "main", "image": format!("mainstay.test/{}:dev", self.program),
            "command": command.split_whitespace().collect::<Vec<_>>(), "workingDir": "/data",
            "env": fields.iter().chain(&values).collect::<Vec<_>>(),
            "ports": [{"name": "rpc", "containerPort": self.rpc.port}], "readinessProbe": {"tcpSocket": {"port": "rpc"}},
            "volumeMounts": [{"name": "data", "mountPath": "/data", "subPathExpr": "$(POD)"}]});
        let pod = json!({"containers": [container], "enableServiceLinks": false, "nodeSelector": {"kubernetes.io/hostname": "node1"},
            "volumes": [{"name": "data", "hostPath": {"path": self.homes.path()}}]});
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": {"replicas": replicas,
            "podManagementPolicy": "Parallel", "selector": {"matchLabels": {"app": name}},
            "template": {"metadata": {"labels": {"app": name}}, "spec": pod}}})
    }

    /// Lets a Service lead to one pod, ready or not. Returns its address with the port.
    pub fn route(&self, service: &str, pod: &str, port: u16) -> String {
        self.scenario.apply(vec![
            json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": service}, "spec": {
            "selector": {"statefulset.kubernetes.io/pod-name": pod}, "publishNotReadyAddresses": true,
            "ports": [{"port": port}]}}),
        ]);
        format!("{}:{port}", self.scenario.address(service))
    }

    pub fn start(&self, objects: Vec<Value>) {
        // Pods that run already may remove a file meanwhile.
        wait_for("the user of the images to own the homes", || {
            run(Command::new("chown").args(["-R", "65532:65532"]).arg(self.homes.path()), None).ok()
        });
        self.scenario.apply(objects);
    }

    /// The output of `mainstay discover`.
    pub fn discover(&self) -> String {
        let mut discover = Command::new(env!("CARGO_BIN_EXE_mainstay"));
        discover.args(["discover", "-n", &self.scenario.namespace]).env("KUBECONFIG", state().join("kubeconfig"));
        run(&mut discover, None).expect("policies")
    }

    /// Applies manifests in mode `Enforce`, and waits for the health of the policies with these names, roles and pods.
    pub fn enforce(&self, manifests: &str, policies: &[(&str, &str, u64)]) {
        println!("{manifests}");
        apply(&manifests.replace("mode: Observe", "mode: Enforce")).expect("valid policies");
        for (name, role, pods) in policies {
            assert_eq!(self.read("nhp", name)["spec"]["role"], *role, "{name}");
            self.scenario.wait_until_healthy(name, *pods);
        }
        self.note("all pods are healthy");
    }

    pub fn read(&self, kind: &str, name: &str) -> Value {
        get(&["-n", &self.scenario.namespace, kind, name])
    }

    pub fn find_address(&self, pod: &str) -> Option<String> {
        self.read("pod", pod)["status"]["podIP"].as_str().map(Into::into)
    }

    /// The body of the answer, whatever its status.
    pub fn post(&self, pod: &str, method: &str, params: &Value) -> Option<String> {
        let (Rpc { port, path, headers }, within) = (self.rpc, Duration::from_secs(20));
        let address = SocketAddr::new(self.find_address(pod)?.parse().ok()?, port);
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string();
        let request = format!(
            "POST {path} HTTP/1.0\r\nHost: {address}\r\n{headers}Content-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        let (mut stream, mut answer) = (TcpStream::connect_timeout(&address, within).ok()?, String::new());
        stream.set_read_timeout(Some(within)).ok()?;
        stream.write_all(request.as_bytes()).ok()?;
        stream.read_to_string(&mut answer).ok()?;
        Some(answer.split_once("\r\n\r\n")?.1.into())
    }

    /// The result, or `null`.
    pub fn call(&self, pod: &str, method: &str, params: &Value) -> Value {
        let answer = self.post(pod, method, params).and_then(|body| serde_json::from_str::<Value>(&body).ok());
        answer.unwrap_or_default()["result"].clone()
    }

    pub fn note(&self, event: &str) {
        println!("{:5} s  {event}", (now() - self.scenario.begun) / 1000);
    }

    #[track_caller]
    pub fn wait_until(&self, event: &str, mut has_happened: impl FnMut() -> bool) {
        wait_at_most(event, PATIENCE, || has_happened().then_some(())).expect("an event");
        self.note(event);
    }

    pub fn hang(&self, pod: &str) {
        self.scenario.hang(pod);
        self.note(&format!("{pod} hangs"));
    }

    /// Until Mainstay has restarted the pod, and counts that as a success.
    pub fn wait_for_restart(&self, pod: &str) {
        let find =
            || self.scenario.journal(pod).into_iter().find(|step| step["spec"]["action"]["restart"].is_object());
        self.wait_until(&format!("Mainstay restarts {pod}"), || find().is_some());
        self.wait_until("the restart has succeeded", || {
            find().is_some_and(|step| step["status"]["phase"] == "Succeeded")
        });
    }

    /// The id of the container of each pod.
    pub fn list_containers(&self) -> BTreeMap<String, Value> {
        let pods = get(&["-n", &self.scenario.namespace, "pods"]);
        let describe = |pod: &Value| {
            let name = pod["metadata"]["name"].as_str().expect("a name");
            (name.to_owned(), pod["status"]["containerStatuses"][0]["containerID"].clone())
        };
        pods["items"].as_array().expect("pods").iter().map(describe).collect()
    }

    /// Checks that only these pods have other containers than `before`, and that no page is about another pod.
    /// `may_page`: a validator pages if its repair takes over two minutes, which depends on the machine.
    pub fn finish(&self, before: &BTreeMap<String, Value>, restarted: &[&str], may_page: Option<&str>) {
        for (pod, container) in self.list_containers() {
            assert_eq!(container != before[&pod], restarted.contains(&pod.as_str()), "a restart of {pod}");
        }
        let pages = self.sink.received("page");
        for page in &pages {
            self.note(&format!("it has paged: {page}"));
            assert!(may_page.is_some_and(|pod| page["labels"]["pod"] == pod), "{page:#}");
        }
        finish(&self.scenario, &self.sink, restarted, usize::from(!pages.is_empty()));
    }
}
