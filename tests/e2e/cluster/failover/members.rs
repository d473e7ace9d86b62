//! A validator with a standby, migrated from the last validator of a plain chain as its owner would do it: stop it for
//! good, copy its state, and adopt its key.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    thread,
};

use mainstay_local_cluster::kind::Kind;
use mainstay_test_support::cluster::{
    control::{apply, get, run, state, wait_at_most, wait_for},
    scenario::Scenario,
};
use mainstay_test_support::wait::PATIENCE;
use serde_json::{Value, json};

use super::{
    chain,
    conformance::{illegal_writes, operator, written},
    oracle::{self, Line},
};

/// The user of every pod.
const USER: &str = "65532:65532";
/// Heights that a signer reserves ahead of the chain.
pub const WINDOW: u64 = 20;

/// The members of one group.
pub struct Members {
    pub scenario: Scenario,
    pub identity: String,
    kind: Kind,
    /// The folder with the homes, the key and the signing states.
    homes: PathBuf,
    /// The home of the validator whose key moves.
    former: PathBuf,
}

impl Members {
    /// A chain of four validators with a block every second. The fourth is a group of `a` and `b`, for which `a` signs.
    pub fn new(name: &str) -> Self {
        Self::with(name, &[])
    }

    /// The same with additional arguments for Helm.
    pub fn with(name: &str, helm: &[&str]) -> Self {
        Self::with_pause(name, helm, "700")
    }

    /// The same with this pause after each block (milliseconds).
    pub fn with_pause(name: &str, helm: &[&str], pause: &str) -> Self {
        let members = Self::before_adoption(name, helm, pause);
        println!("{}", members.adopt(&[]).expect("an adoption"));
        members.signing("a", 0);
        members
    }

    /// The former validator is stopped, and both members run without a signing record.
    pub fn before_adoption(name: &str, helm: &[&str], pause: &str) -> Self {
        let kind = Kind::wanted();
        let chain = ["--kind", kind.program(), "--full-nodes", "1", "--block-time", pause];
        let scenario = Scenario::with(name, &chain, &[&["--set", "failover.enabled=true"], helm].concat());
        Self::replacing_last_validator(scenario, kind)
    }

    /// The same on the chain of any scenario with at least two validators.
    pub fn replacing_last_validator(scenario: Scenario, kind: Kind) -> Self {
        let homes = state().join("chains").join(&scenario.namespace);
        let former = homes.join(stop_former_validator(&scenario));
        let key = homes.join("key");
        fs::create_dir_all(&key).expect("a folder");
        fs::copy(former.join("config/priv_validator_key.json"), key.join("key.json")).expect("a key");
        sh(&format!("chmod 700 {0} && chmod 600 {0}/key.json && chown -R {USER} {0}", key.display()));
        let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
        command.arg("identity").arg(key.join("key.json")).args(["--chain", &scenario.chain_id]);
        let identity = run(&mut command, None).expect("a name").trim().to_owned();
        let members = Self { scenario, identity, kind, homes, former };
        members.objects();
        for member in ["a", "b"] {
            members.home(member);
            members.start(member);
        }
        wait_for("both members to be fit", || ["a", "b"].iter().all(|member| members.fit(member)).then_some(()));
        members
    }

    /// Adopts the key with the former validator's state and the current head.
    pub fn adopt(&self, flags: &[&str]) -> Result<String, String> {
        let former = self.former.join("data/priv_validator_state.json");
        let (former, head) = (former.to_str().expect("a path"), self.head().to_string());
        self.try_order(
            &[&["adopt", "--state", former, "--head", &head, "--assert", "scaled down"], flags].concat(),
        )
    }

    pub fn head(&self) -> u64 {
        wait_for("a head", || chain::head((&chain::validator(&self.scenario.namespace), 26657)))
    }

    /// Creates a member's home with the former validator's data. Its node generates new keys.
    fn home(&self, member: &str) {
        let (home, former) = (self.homes.join(format!("member-{member}")), &self.former);
        let (home, former) = (home.display(), former.display());
        sh(&format!(
            "cp -a {former} {home} && cd {home} && rm config/node_key.json && \
             rm config/priv_validator_key.json data/priv_validator_state.json && \
             sed -i 's|^priv_validator_laddr = .*|priv_validator_laddr = \"unix:///gate/privval.sock\"|; \
             s|^moniker = .*|moniker = \"{member}\"|' config/config.toml && mkdir -p {home}/../state-{member} && \
             chmod 700 {home}/../state-{member} && chown -R {USER} {home} {home}/../state-{member}"
        ));
    }

    /// Creates the objects of the administrators and of the owner.
    fn objects(&self) {
        let (namespace, identity) = (&self.scenario.namespace, &self.identity);
        let mut items = vec![
            json!({
                "apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity", "metadata": {"name": identity},
                "spec": {"network": namespace, "namespace": namespace, "group": "gated", "window": WINDOW},
            }),
            json!({
                "apiVersion": "mainstay.dev/v1alpha1", "kind": "FailoverGroup",
                "metadata": {"name": "gated", "namespace": namespace},
                "spec": {
                    "network": namespace, "identity": identity, "handover": {"gate": {}}, "automatic": true,
                    "members": [
                        {"name": "a", "statefulSet": "member-a"}, {"name": "b", "statefulSet": "member-b"},
                    ],
                },
            }),
            json!({
                "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
                "metadata": {"name": format!("gate-{namespace}")},
                "rules": [
                    {"apiGroups": ["mainstay.dev"], "resources": ["signingidentities"], "resourceNames": [identity],
                     "verbs": ["get"]},
                    {"apiGroups": ["mainstay.dev"], "resources": ["signingidentities/status"],
                     "resourceNames": [identity], "verbs": ["update"]},
                ],
            }),
        ];
        for member in ["a", "b"] {
            let account = format!("gate-{member}");
            items.push(json!({
                "apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": account, "namespace": namespace},
            }));
            items.push(json!({
                "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
                "metadata": {"name": format!("{account}-{namespace}")},
                "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole",
                            "name": format!("gate-{namespace}")},
                "subjects": [{"kind": "ServiceAccount", "name": account, "namespace": namespace}],
            }));
        }
        apply(&json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string()).expect("objects");
        // Only a member that a policy watches is known to be fit. The preset does not page a slow start on a busy machine.

        if self.scenario.system == "mainstay-system" {
            let mut policy =
                self.scenario.preset_policy("members", "Validator", &json!({"app": "gated"}), json!({}));
            policy["spec"]["mode"] = json!("Observe");
            self.scenario.apply(vec![policy]);
        } else {
            self.policy("Observe", "{page: {}}");
        }
    }

    /// The policy of the members.
    pub fn policy(&self, mode: &str, escalation: &str) {
        // Several failovers per hour, so that the budget is not what prevents a needless one.
        let guard = "{warmUp: 1s, budget: [{actions: 5, per: 1h}]}";
        self.scenario.policy_on(
            "members",
            "Validator",
            mode,
            "{app: gated}",
            mainstay_test_support::cluster::scenario::SILENT,
            escalation,
            guard,
        );
    }

    /// Waits for signatures at this number of new heights.
    pub fn wait_for_blocks(&self, more: u64) {
        let top = || self.lines().iter().map(|line| line.height).max().unwrap_or_default();
        let begun = top();
        wait_for(&format!("{more} heights"), || (top() >= begun + more).then_some(()));
    }

    /// Starts a member: its node, and a remote signer in the same pod.
    fn start(&self, member: &str) {
        let field = |name: &str, path: &str| json!({"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}});
        let folder =
            |name: &str, path: &Path| json!({"name": name, "hostPath": {"path": path, "type": "Directory"}});
        let at = |name: &str, path: &str| json!({"name": name, "mountPath": path});
        let closed = json!({"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true,
                            "capabilities": {"drop": ["ALL"]}});
        let set = get(&["-n", &self.scenario.namespace, "statefulset", "val"]);
        let image = set["spec"]["template"]["spec"]["containers"][0]["image"].clone();
        let gate = json!({
            "name": "gate", "image": "mainstay:dev", "imagePullPolicy": "Never", "restartPolicy": "Always",
            "args": ["signer", "--identity", self.identity, "--member", member, "--key", "/key/key.json",
                     "--state", "/state", "--every", "300"],
            "env": [field("POD_UID", "metadata.uid"), field("NODE_NAME", "spec.nodeName")],
            "volumeMounts": [at("socket", "/gate"), at("key", "/key"), at("state", "/state")],
            "securityContext": closed,
        });
        let start = [&[self.kind.program()], self.kind.start()].concat().join(" ");
        let start = format!("rm -f /gate/privval.sock; exec {start}");
        let node = json!({
            "name": "node", "image": image, "imagePullPolicy": "Never", "command": ["sh", "-c", start],
            "resources": {"requests": {"cpu": "10m"}}, "env": [{"name": "GOMAXPROCS", "value": "1"}],
            "ports": [{"name": "rpc", "containerPort": 26657}, {"name": "p2p", "containerPort": 26656}],
            "readinessProbe": {"tcpSocket": {"port": "rpc"}, "periodSeconds": 2},
            "volumeMounts": [at("socket", "/gate"), at("home", "/home/node"), at("tmp", "/tmp")],
            "securityContext": closed,
        });
        let labels = json!({"app": "gated", "member": member, "mainstay.dev/signer": "gated"});
        let object = json!({
            "apiVersion": "apps/v1", "kind": "StatefulSet",
            "metadata": {"name": format!("member-{member}"), "namespace": self.scenario.namespace},
            "spec": {
                "replicas": 1, "serviceName": "gated", "selector": {"matchLabels": {"app": "gated", "member": member}},
                "template": {"metadata": {"labels": labels}, "spec": {
                    "serviceAccountName": format!("gate-{member}"), "terminationGracePeriodSeconds": 120,
                    "enableServiceLinks": false,
                    "securityContext": {"runAsNonRoot": true, "runAsUser": 65532, "runAsGroup": 65532,
                                        "seccompProfile": {"type": "RuntimeDefault"}},
                    "initContainers": [gate], "containers": [node],
                    "volumes": [
                        {"name": "socket", "emptyDir": {}}, {"name": "tmp", "emptyDir": {}},
                        folder("home", &self.homes.join(format!("member-{member}"))),
                        folder("state", &self.homes.join(format!("state-{member}"))),
                        folder("key", &self.homes.join("key")),
                    ],
                }},
            },
        });
        apply(&object.to_string()).expect("a member");
    }

    /// Whether a member can take over, according to the group's status.
    pub fn fit(&self, member: &str) -> bool {
        let status = get(&["-n", &self.scenario.namespace, "fog", "gated"])["status"].clone();
        let members = status["members"].as_array().cloned().unwrap_or_default();
        members.iter().any(|one| one["name"] == member && one["fit"] == true && one["message"].is_null())
    }

    /// The signing record.
    pub fn record(&self) -> Value {
        get(&["signingidentity", &self.identity])["status"].clone()
    }

    /// Runs `mainstay COMMAND gated …` as the administrator, and returns its output.
    pub fn order(&self, args: &[&str]) -> String {
        self.try_order(args).expect("an order")
    }

    fn try_order(&self, args: &[&str]) -> Result<String, String> {
        let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
        command.env("KUBECONFIG", state().join("kubeconfig")).arg(args[0]).arg("gated").args(&args[1..]);
        run(command.args(["-n", &self.scenario.namespace]), None)
    }

    /// All signatures of all members.
    pub fn lines(&self) -> Vec<Line> {
        ["a", "b"].iter().flat_map(|member| oracle::read(&self.homes.join(format!("state-{member}")))).collect()
    }

    /// Waits until a member has signed after an instant (Unix milliseconds). Returns its first signature since then.
    pub fn signing(&self, member: &str, since: i64) -> Line {
        wait_at_most(&format!("{member} to sign"), PATIENCE, || {
            let mut lines = self.lines().into_iter();
            lines.find(|line| line.member == member && line.at > since)
        })
        .unwrap_or_else(|why| panic!("{why}: {}\n{}", self.record(), self.logs()))
    }

    /// The same for another process of the same member.
    pub fn signing_by_another(&self, than: &Line, since: i64) -> Line {
        wait_at_most("the next process to sign", PATIENCE, || {
            let mut lines = self.lines().into_iter();
            lines.find(|line| line.member == than.member && line.boot != than.boot && line.at > since)
        })
        .unwrap_or_else(|why| panic!("{why}: {}\n{}", self.record(), self.logs()))
    }

    /// The logs of the remote signers.
    pub fn logs(&self) -> String {
        let logs = ["a", "b"].map(|member| {
            let pod = format!("member-{member}-0");
            mainstay_test_support::cluster::control::kubectl(&[
                "-n",
                &self.scenario.namespace,
                "logs",
                &pod,
                "-c",
                "gate",
                "--tail=15",
            ])
        });
        logs.map(Result::unwrap_or_default).join("\n")
    }

    /// Checks all signatures, and all writes of the signing record.
    pub fn check(&self) {
        self.check_except(0);
    }

    /// The same with this number of lockouts, which count as illegal writes so that a false one fails every test.
    pub fn check_except(&self, lockouts: usize) {
        let lines = self.lines();
        let writes = written(&self.identity);
        let violations = oracle::violations(&lines, &writes);
        assert!(violations.is_empty(), "{violations:#?}");
        let illegal = illegal_writes(&writes, &operator(&self.scenario.system), WINDOW);
        assert_eq!(illegal.len(), lockouts, "{illegal:#?}");
        println!(
            "{} signatures, no height signed by two processes, {} writes of the record: {:?}",
            lines.len(),
            writes.len(),
            oracle::ranges(&lines)
        );
    }
}

impl Drop for Members {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("{}\n{}", self.record(), self.logs());
        }
        let namespace = &self.scenario.namespace;
        for set in ["member-a", "member-b"] {
            drop(mainstay_test_support::cluster::control::kubectl(&[
                "-n",
                namespace,
                "delete",
                "statefulset",
                set,
                "--wait=false",
            ]));
        }
        for object in [format!("clusterrole/gate-{namespace}"), format!("signingidentity/{}", self.identity)] {
            drop(mainstay_test_support::cluster::control::kubectl(&["delete", &object, "--wait=false"]));
        }
        for member in ["a", "b"] {
            let binding = format!("clusterrolebinding/gate-{member}-{namespace}");
            drop(mainstay_test_support::cluster::control::kubectl(&["delete", &binding, "--wait=false"]));
        }
    }
}

/// Stops the last validator, and returns the name of its pod.
pub fn stop_former_validator(scenario: &Scenario) -> String {
    let left =
        get(&["-n", &scenario.namespace, "statefulset", "val"])["spec"]["replicas"].as_u64().expect("replicas")
            - 1;
    scenario.kubectl(&["scale", "statefulset", "val", &format!("--replicas={left}")]);
    scenario.kubectl(&["wait", "--for=delete", &format!("pod/val-{left}"), "--timeout=300s"]);
    format!("val-{left}")
}

fn sh(line: &str) {
    run(Command::new("sh").args(["-ec", line]), None).expect("a line of shell");
}
