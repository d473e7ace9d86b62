//! Admission control ties approvals and manual requests to their authors, and to the permissions that those have.

use std::{collections::BTreeSet, fs, path::PathBuf, process::Command};

use mainstay_test_support::cluster::{
    control::{apply, get, launcher, remediations, run, state},
    scenario::Scenario,
};
use serde_json::{Value, json};

/// Few nodes, because a chain that stalls on a busy machine would withdraw the remediations that wait for approval.
const CHAIN: [&str; 2] = ["--validators", "1"];

/// One rule of a Role.
fn right(group: &str, resource: &str, verbs: &[&str]) -> Value {
    json!({"apiGroups": [group], "resources": [resource], "verbs": verbs})
}

/// A user with the permissions of one Role.
struct Person {
    name: &'static str,
    namespace: String,
    kubeconfig: PathBuf,
}

impl Person {
    fn with(scenario: &Scenario, name: &'static str, rules: &Value) -> Self {
        const RBAC: &str = "rbac.authorization.k8s.io";
        let (api, meta) = (format!("{RBAC}/v1"), json!({"name": name, "namespace": scenario.namespace}));
        let all = json!({"apiVersion": "v1", "kind": "List", "items": [
            {"apiVersion": api, "kind": "Role", "metadata": meta, "rules": rules},
            {"apiVersion": api, "kind": "RoleBinding", "metadata": meta,
                "roleRef": {"apiGroup": RBAC, "kind": "Role", "name": name},
                "subjects": [{"apiGroup": RBAC, "kind": "User", "name": name}]},
        ]});
        apply(&all.to_string()).expect("a role");
        // The administrator's kubeconfig, impersonating that user. It is deleted with the cluster's state.
        let config = fs::read_to_string(state().join("kubeconfig")).expect("a kubeconfig");
        let mut config: Value = serde_yaml::from_str(&config).expect("a kubeconfig");
        config["users"][0]["user"]["as"] = name.into();
        let kubeconfig = state().join(format!("{}-{name}.kubeconfig", scenario.namespace));
        fs::write(&kubeconfig, config.to_string()).expect("a kubeconfig");
        Self { name, namespace: scenario.namespace.clone(), kubeconfig }
    }

    /// `mainstay approve`, as this person.
    fn approve(&self, remediation: &str) -> Result<String, String> {
        let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
        run(
            command.env("KUBECONFIG", &self.kubeconfig).args([
                "approve",
                remediation,
                "-n",
                &self.namespace,
                "--no-wait",
            ]),
            None,
        )
    }

    /// `kubectl create`, as this person.
    fn create(&self, object: &Value) -> Result<String, String> {
        let mut command = Command::new(launcher());
        run(command.args(["kubectl", "--as", self.name, "create", "-f", "-"]), Some(&object.to_string()))
    }
}

#[test]
#[ignore = "needs the local cluster"]
fn people_approve_only_with_the_permission_and_under_their_own_names() {
    let scenario = Scenario::with("approve", &CHAIN, &[]);
    let may = |resource: &str, verbs: &[&str]| right("mainstay.dev", resource, verbs);
    let create = may("remediationapprovals", &["create"]);
    let both = json!([may("noderemediations", &["get", "list", "approve"]), create]);
    let (ann, ben) = (Person::with(&scenario, "ann", &both), Person::with(&scenario, "ben", &both));
    let carol = Person::with(&scenario, "carol", &json!([may("noderemediations", &["get", "list"]), create]));
    scenario.policy(
        "full-nodes",
        "FullNode",
        "full",
        "Approve",
        "{minHealthy: 1, warmUp: 5s, approvals: {required: 2}}",
    );
    scenario.wait_until_healthy("full-nodes", 3);

    scenario.hang("full-1");
    let waiting = scenario.wait_for_phase("full-1", "AwaitingApproval");
    let (name, uid) = (waiting["metadata"]["name"].as_str().expect("a name"), &waiting["metadata"]["uid"]);

    let why = carol.approve(name).expect_err("a refusal");
    assert!(why.contains("carol may not approve remediations"), "{why}");
    let forged = json!({
        "apiVersion": "mainstay.dev/v1alpha1", "kind": "RemediationApproval",
        "metadata": {"name": format!("{name}.forged"), "namespace": scenario.namespace},
        "spec": {"approver": "ann", "remediation": {"name": name, "uid": uid}},
    });
    let why = ben.create(&forged).expect_err("a refusal");
    assert!(why.contains("write approver: ben"), "{why}");
    for expected in ["approved as ann", "already recorded as ann"] {
        let output = ann.approve(name).expect("an approval");
        assert!(output.contains(expected), "{output}");
    }
    assert_eq!(scenario.removals(), Vec::new());

    ben.approve(name).expect("an approval");
    scenario.wait_until_healed("full-1");
    scenario.removed_one_after_the_other(&["full-1"]);
    let late = ann.approve(name).expect_err("a refusal");
    assert!(late.contains("does not wait for approval"), "{late}");
    let approvals = get(&["-n", &scenario.namespace, "rapp"])["items"].as_array().cloned().unwrap_or_default();
    let approvers: BTreeSet<_> = approvals.iter().filter_map(|of| of["spec"]["approver"].as_str()).collect();
    assert_eq!((approvals.len(), approvers), (2, BTreeSet::from(["ann", "ben"])));
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}

/// A request to restart `full-1`, as `mainstay request` creates it, in the name of `by`.
fn request(scenario: &Scenario, name: &str, by: Option<&str>) -> Value {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
    command.env("KUBECONFIG", state().join("kubeconfig"));
    command.args([
        "request",
        "restart",
        "full-1",
        "--policy",
        "full-nodes",
        "-n",
        &scenario.namespace,
        "--dry-run",
    ]);
    let mut request: Value =
        serde_yaml::from_str(&run(&mut command, None).expect("a request")).expect("a request");
    request["metadata"] = json!({"name": name, "namespace": scenario.namespace});
    let spec = request["spec"].as_object_mut().expect("a request");
    spec.remove("requestedBy");
    spec.extend(by.map(|by| ("requestedBy".to_owned(), by.into())));
    request
}

#[test]
#[ignore = "needs the local cluster"]
fn people_request_a_restart_only_with_the_permission_and_under_their_own_names() {
    let scenario = Scenario::with("by-hand", &CHAIN, &[]);
    let asks = right("mainstay.dev", "noderemediations", &["create"]);
    let deletes = right("", "pods", &["delete"]);
    let dora = Person::with(&scenario, "dora", &json!([asks, deletes]));
    let eve = Person::with(&scenario, "eve", &json!([asks]));
    scenario.policy("full-nodes", "FullNode", "full", "Observe", "{minHealthy: 1, warmUp: 5s}");
    scenario.wait_until_healthy("full-nodes", 3);

    // A request must have the user's own name, and the user needs the permission for the action itself.
    for by in [None, Some("mainstay"), Some("ann")] {
        let why = dora.create(&request(&scenario, "by-hand-0", by)).expect_err("a refusal");
        assert!(why.contains("write requestedBy: dora"), "{by:?}: {why}");
    }
    let why = eve.create(&request(&scenario, "by-hand-0", Some("eve"))).expect_err("a refusal");
    assert!(why.contains("on behalf of eve"), "{why}");
    assert_eq!(remediations(&scenario.namespace), Vec::<Value>::new());

    scenario.hang("full-1");
    scenario.blocked_by("full-nodes", "full-1", "Mode");
    dora.create(&request(&scenario, "by-hand-1", Some("dora"))).expect("a request");
    scenario.wait_until_healed("full-1");
    scenario.removed_one_after_the_other(&["full-1"]);
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}
