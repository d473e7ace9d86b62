//! The namespace, chain and installation of one scenario. They are removed at its end, even if it fails.

use std::{
    io::{self, Read, Write},
    net::TcpStream,
    time::Duration,
};

use serde_json::{Value, json};

use crate::cluster::control::{
    all_healthy, apply, audit, audit_of, cluster, find_removals, forbidden, get, install, kubectl, now, pid,
    remediations, reset_connections, signal, state, time, uninstall, wait_at_most, wait_for,
};

/// Enough for the longest wait of a preset that a test uses, and the repair after it.
pub const PRESET_PATIENCE: Duration = Duration::from_secs(420);

/// The environment of a scenario. The first copy that is dropped removes it.
#[derive(Clone)]
pub struct Scenario {
    pub namespace: String,
    pub system: String,
    /// Older lines of the audit log may be from an earlier run with the same names.
    pub begun: i64,
    pub chain_id: String,
    shares_installation: bool,
}

impl Scenario {
    /// A chain of 4 validators and 3 full nodes with its own installation.
    pub fn new(name: &str) -> Self {
        Self::with(name, &[], &[])
    }

    /// The same with additional arguments for the chain and for Helm.
    pub fn with(name: &str, chain: &[&str], helm: &[&str]) -> Self {
        Self::installed_by(name, chain, |scenario| {
            install(&scenario.system, &[&scenario.namespace], false, helm).expect("an installation");
        })
    }

    /// A chain with an installation that the caller makes: in the namespace `system`, which it may change.
    pub fn installed_by(name: &str, chain: &[&str], install: impl FnOnce(&mut Self)) -> Self {
        let mut scenario = Self::named(name);
        let up = ["chain", "up", "--namespace", &scenario.namespace, "--chain-id", &scenario.namespace];
        cluster(&[&up, chain].concat()).expect("a chain");
        install(&mut scenario);
        let namespace = &scenario.namespace;
        apply(&format!(
            "apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {{name: {namespace}}}
spec: {{family: CometBFT, chainId: {namespace}, blockTime: 1s, stalledAfter: 20s, allowedNamespaces: [{namespace}]}}"
        ))
        .expect("a network");
        scenario.policy("validators", "Validator", "validator", "Observe", "{}");
        scenario
    }

    /// A namespace and an installation without a chain, for nodes of another kind.
    pub fn without_chain(name: &str, helm: &[&str]) -> Self {
        let scenario = Self::named(name);
        let namespace = &scenario.namespace;
        apply(&format!("{{apiVersion: v1, kind: Namespace, metadata: {{name: {namespace}}}}}"))
            .expect("a namespace");
        install(&scenario.system, &[namespace], false, helm).expect("an installation");
        scenario
    }

    fn named(name: &str) -> Self {
        let (namespace, system) = (format!("e2e-{name}"), format!("e2e-{name}-system"));
        Self { chain_id: namespace.clone(), namespace, system, begun: now(), shares_installation: false }
    }

    /// An empty namespace under the installation in `system`, which outlives the scenario.
    pub fn under(system: &str, name: &str) -> Self {
        let mut scenario = Self::named(name);
        (scenario.system, scenario.shares_installation) = (system.into(), true);
        // A run that was interrupted has left it.
        if get(&["namespace", &scenario.namespace])["metadata"].is_object() {
            scenario.remove();
        }
        kubectl(&["create", "namespace", &scenario.namespace]).expect("a namespace");
        scenario.begun = now();
        scenario
    }

    /// The audit log's lines of Mainstay in its namespace.
    pub fn requests(&self) -> Vec<Value> {
        let mut lines =
            audit_of(&state().join("audit.log"), &self.system, &format!("/namespaces/{}/", self.namespace));
        lines.retain(|line| time(line) >= self.begun);
        lines
    }

    /// A policy for the pods of one role, with the usual rule and escalation.
    pub fn policy(&self, name: &str, role: &str, label: &str, mode: &str, guard: &str) {
        let selector = format!("{{app: cometbft, role: {label}}}");
        let escalation = "{restart: {within: 2m, attempts: 2, cooldown: 1m}, page: {}}";
        self.policy_on(name, role, mode, &selector, SILENT, escalation, guard);
    }

    /// A policy with everything that differs between scenarios.
    #[expect(clippy::too_many_arguments, reason = "one place of each in the manifest below")]
    pub fn policy_on(
        &self,
        name: &str,
        role: &str,
        mode: &str,
        selector: &str,
        when: &str,
        escalation: &str,
        guard: &str,
    ) {
        let namespace = &self.namespace;
        apply(&format!(
            "apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {{name: {name}, namespace: {namespace}}}
spec:
  network: {namespace}
  role: {role}
  selector: {{matchLabels: {selector}}}
  mode: {mode}
  telemetry: [{{name: rpc, cometbft: {{port: rpc}}, every: 2s, timeout: 1s}}]
  rules:
  - {when}
  remediation: {escalation}
  guard: {guard}
  notify: [test]"
        ))
        .expect("a policy");
    }

    /// Creates the policy of the three full nodes, and waits until all are healthy.
    pub fn enforce_on_full_nodes(&self, guard: &str) {
        self.policy("full-nodes", "FullNode", "full", "Enforce", guard);
        self.wait_until_healthy("full-nodes", 3);
    }

    /// Waits until a policy has this number of targets and all are healthy.
    pub fn wait_until_healthy(&self, policy: &str, targets: u64) {
        wait_for(&format!("{targets} healthy {policy}"), || all_healthy(&self.namespace, policy, targets));
    }

    /// Pauses the process of a pod. Returns its ID and the time.
    pub fn hang(&self, pod: &str) -> (u32, i64) {
        let pid = pid(&self.namespace, pod).expect("a process");
        signal(pid, "STOP").expect("a signal");
        (pid, now())
    }

    /// Cuts a `CometBFT` node off from its peers until its pod is replaced. Its RPC still answers. Returns the time.
    pub fn stall(&self, pod: &str) -> i64 {
        let at = now();
        // Peers that keep a dead connection refuse the next pod as a duplicate.
        reset_connections(&self.namespace, pod, "26656").expect("a packet filter");
        at
    }

    /// A policy in mode `Enforce` that leaves everything but these fields to the preset.
    pub fn preset_policy(&self, name: &str, role: &str, labels: &Value, mut spec: Value) -> Value {
        (spec["network"], spec["role"], spec["mode"]) = (json!(self.namespace), json!(role), json!("Enforce"));
        spec["selector"] = json!({"matchLabels": labels});
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
            "metadata": {"name": name, "namespace": self.namespace}, "spec": spec})
    }

    /// Applies objects in its namespace.
    pub fn apply(&self, mut items: Vec<Value>) {
        for item in &mut items {
            item["metadata"]["namespace"] = self.namespace.clone().into();
        }
        apply(&json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string()).expect("objects");
    }

    /// Waits until a pod is older than a `warmUp` of these minutes.
    pub fn wait_for_warm_up(&self, pod: &str, minutes: u32) {
        let end = self.ready_at(pod) + i64::from(minutes) * 60_000;
        wait_at_most("the end of warmUp", PRESET_PATIENCE, || (now() >= end).then_some(())).expect("an old pod");
    }

    /// Waits until this step has succeeded for a replica, and returns its remediation.
    pub fn wait_for_success(&self, slot: &str, step: &str) -> Value {
        let is_wanted =
            |of: &Value| of["spec"]["action"][step].is_object() && of["status"]["phase"] == "Succeeded";
        let find = || self.journal(slot).into_iter().find(is_wanted);
        wait_at_most(&format!("the step {step} of {slot}"), PRESET_PATIENCE, find).expect("a success")
    }

    /// The address of a Service.
    pub fn address(&self, service: &str) -> String {
        let read =
            || get(&["-n", &self.namespace, "service", service])["spec"]["clusterIP"].as_str().map(Into::into);
        wait_for(&format!("the Service {service}"), read)
    }

    /// The entry of a pod in a policy's status.
    pub fn target(&self, policy: &str, pod: &str) -> Option<Value> {
        let status = get(&["-n", &self.namespace, "nhp", policy]);
        let targets = status["status"]["targets"].as_array().cloned().unwrap_or_default();
        targets.into_iter().find(|target| target["pod"] == pod)
    }

    /// Waits until a guard blocks the next step for a pod, and returns its message.
    pub fn blocked_by(&self, policy: &str, pod: &str, guard: &str) -> String {
        wait_for(&format!("{guard} to block {pod}"), || {
            let target = self.target(policy, pod)?;
            (target["guard"] == guard).then(|| target["guardMessage"].as_str().unwrap_or_default().to_owned())
        })
    }

    /// The remediations of a replica, oldest first.
    pub fn journal(&self, slot: &str) -> Vec<Value> {
        let mut all = remediations(&self.namespace);
        all.retain(|of| of["spec"]["target"]["slot"] == slot);
        all.sort_by_key(|of| of["spec"]["attempt"].as_i64());
        all
    }

    /// Waits until a remediation of a replica is in this phase, and returns it.
    pub fn wait_for_phase(&self, slot: &str, phase: &str) -> Value {
        wait_for(&format!("a remediation of {slot} in the phase {phase}"), || {
            self.journal(slot).into_iter().find(|of| of["status"]["phase"] == phase)
        })
    }

    /// Waits until a replica was repaired.
    pub fn wait_until_healed(&self, slot: &str) {
        wait_for(&format!("the repair of {slot}"), || {
            remediations(&self.namespace).into_iter().find(|remediation| {
                remediation["spec"]["target"]["slot"] == slot
                    && remediation["status"]["phase"] == "Succeeded"
                    && remediation["metadata"]["finalizers"].is_null()
            })
        });
    }

    /// The number of concurrency locks in use.
    pub fn concurrency_locks(&self) -> usize {
        get(&["networkledger", &self.namespace])["spec"]["seats"].as_array().map_or(0, Vec::len)
    }

    /// The pod removals that the API server accepted from this installation: pod and time (Unix milliseconds).
    pub fn removals(&self) -> Vec<(String, i64)> {
        let lines = if self.shares_installation { self.requests() } else { audit(&self.system) };
        find_removals(&lines).into_iter().filter(|(_, at)| *at >= self.begun).collect()
    }

    /// Checks that exactly these pods, in alphabetical order, were removed once each, and that each was ready again before
    /// the next removal.
    pub fn removed_one_after_the_other(&self, pods: &[&str]) {
        let mut removals = self.removals();
        removals.sort_by_key(|(_, at)| *at);
        let mut names: Vec<_> = removals.iter().map(|(pod, _)| pod.as_str()).collect();
        names.sort_unstable();
        assert_eq!(names, pods, "{removals:?}");
        for pair in removals.windows(2) {
            let back = self.ready_at(&pair[0].0);
            assert!(back <= pair[1].1, "{} was ready at {back}: {removals:?}", pair[0].0);
        }
    }

    /// When the current pod of this name became ready (Unix milliseconds, in whole seconds).
    fn ready_at(&self, pod: &str) -> i64 {
        let conditions = get(&["-n", &self.namespace, "pod", pod])["status"]["conditions"].clone();
        let conditions = conditions.as_array().cloned().unwrap_or_default();
        let ready = conditions.iter().find(|condition| condition["type"] == "Ready").expect("a condition");
        let at: jiff::Timestamp =
            ready["lastTransitionTime"].as_str().unwrap_or_default().parse().expect("a time");
        at.as_millisecond()
    }

    /// The requests that were denied to this installation: its own RBAC must be sufficient.
    pub fn forbidden(&self) -> Vec<String> {
        forbidden(&self.system, self.begun)
    }

    fn remove(&self) {
        if self.shares_installation {
            // Else the end of their pods would be an outage.
            drop(kubectl(&["-n", &self.namespace, "delete", "nhp", "--all", "--timeout=90s"]));
        } else {
            drop(uninstall(&self.system));
        }
        drop(kubectl(&["delete", "network,networkledger", &self.namespace, "--wait=false"]));
        drop(cluster(&["chain", "down", "--namespace", &self.namespace]));
        // `chain down` removes only a namespace that `chain up` has made.
        let mut delete = vec!["delete", "namespace", "--ignore-not-found", "--timeout=150s", &self.namespace];
        delete.extend((!self.shares_installation).then_some(self.system.as_str()));
        drop(kubectl(&delete));
    }

    /// `kubectl` in the namespace of the chain.
    pub fn kubectl(&self, args: &[&str]) -> String {
        kubectl(&[&["-n", &self.namespace], args].concat()).expect("kubectl")
    }
}

/// The rule of most scenarios: a node that does not answer.
pub const SILENT: &str = "{name: preset/silent, signal: reachable, below: 1, for: 10s, clear: {for: 5s}}";

/// Fetches the body of a page over HTTP.
pub fn http_get(address: (&str, u16), path: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(Duration::from_secs(5)))?;
    write!(stream, "GET {path} HTTP/1.0\r\nHost: {}\r\n\r\n", address.0)?;
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    Ok(text.split_once("\r\n\r\n").map_or_else(String::new, |(_, body)| body.to_owned()))
}

/// The same for a JSON document; `null` if there is none.
pub fn get_json(address: (&str, u16), path: &str) -> Value {
    http_get(address, path).ok().and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
}

impl Drop for Scenario {
    fn drop(&mut self) {
        // Print the state of a failed scenario before it is removed.
        if std::thread::panicking() {
            let logs = kubectl(&[
                "-n",
                &self.system,
                "logs",
                "-l",
                "app.kubernetes.io/name=mainstay",
                if self.shares_installation { "--tail=-1" } else { "--tail=60" },
            ]);
            let is_relevant = |line: &&str| !self.shares_installation || line.contains(&self.namespace);
            let logs = logs.map(|logs| logs.lines().filter(is_relevant).collect::<Vec<_>>().join("\n"));
            let status = kubectl(&["-n", &self.namespace, "get", "pods,nhp,nrem"]);
            let policies = kubectl(&["-n", &self.namespace, "get", "nhp", "-o", "jsonpath={.items[*].status}"]);
            for text in [logs, status, policies] {
                eprintln!("{}", text.unwrap_or_default());
            }
        }
        self.remove();
    }
}
