//! Admission control ties approvals and manual requests to their authors, and to the permissions that those have.

use std::{collections::BTreeSet, fs, path::PathBuf, process::Command};

use mainstay_test_support::cluster::{
    rig::{apply, get, launcher, remediations, run, state},
    stage::Stage,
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
    fn with(stage: &Stage, name: &'static str, rules: &Value) -> Self {
        const RBAC: &str = "rbac.authorization.k8s.io";
        let (api, meta) = (format!("{RBAC}/v1"), json!({"name": name, "namespace": stage.namespace}));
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
        let kubeconfig = state().join(format!("{}-{name}.kubeconfig", stage.namespace));
        fs::write(&kubeconfig, config.to_string()).expect("a kubeconfig");
        Self { name, namespace: stage.namespace.clone(), kubeconfig }
    }

    /// `mainstay approve`, as this person.
    fn approve(&self, remediation: &str) -> Result<String, String> {
        let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
        run(
            command.env("KUBECONFIG", &self.kubeconfig).args(["approve", remediation, "-n", &self.namespace]),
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
    let stage = Stage::with("approve", &CHAIN, &[]);
    let may = |resource: &str, verbs: &[&str]| right("mainstay.dev", resource, verbs);
    let create = may("remediationapprovals", &["create"]);
    let both = json!([may("noderemediations", &["get", "list", "approve"]), create]);
    let (ann, ben) = (Person::with(&stage, "ann", &both), Person::with(&stage, "ben", &both));
    let carol = Person::with(&stage, "carol", &json!([may("noderemediations", &["get", "list"]), create]));
    stage.policy(
        "full-nodes",
        "FullNode",
        "full",
        "Approve",
        "{minHealthy: 1, warmUp: 5s, approvals: {required: 2}}",
    );
    stage.healthy("full-nodes", 3);

    stage.hang("full-1");
    let waiting = stage.wait_for_phase("full-1", "AwaitingApproval");
    let (name, uid) = (waiting["metadata"]["name"].as_str().expect("a name"), &waiting["metadata"]["uid"]);

    let why = carol.approve(name).expect_err("a refusal");
    assert!(why.contains("carol may not approve remediations"), "{why}");
    let forged = json!({
        "apiVersion": "mainstay.dev/v1alpha1", "kind": "RemediationApproval",
        "metadata": {"name": format!("{name}.forged"), "namespace": stage.namespace},
        "spec": {"approver": "ann", "remediation": {"name": name, "uid": uid}},
    });
    let why = ben.create(&forged).expect_err("a refusal");
    assert!(why.contains("write approver: ben"), "{why}");
    for expected in ["approved as ann", "already recorded as ann"] {
        let output = ann.approve(name).expect("an approval");
        assert!(output.contains(expected), "{output}");
    }
    assert_eq!(stage.removals(), Vec::new());

    ben.approve(name).expect("an approval");
    stage.healed("full-1");
    stage.removed_one_after_the_other(&["full-1"]);
    let late = ann.approve(name).expect_err("a refusal");
    assert!(late.contains("does not wait for approval"), "{late}");
    let approvals = get(&["-n", &stage.namespace, "rapp"])["items"].as_array().cloned().unwrap_or_default();
    let approvers: BTreeSet<_> = approvals.iter().filter_map(|of| of["spec"]["approver"].as_str()).collect();
    assert_eq!((approvals.len(), approvers), (2, BTreeSet::from(["ann", "ben"])));
    assert_eq!(stage.forbidden(), Vec::<String>::new());
}

/// A request to restart `full-1`, as `mainstay request` creates it, in the name of `by`.
fn request(stage: &Stage, name: &str, by: Option<&str>) -> Value {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
    command.env("KUBECONFIG", state().join("kubeconfig"));
    command.args(["ask", "restart", "full-1", "--policy", "full-nodes", "-n", &stage.namespace, "--dry-run"]);
    let mut request: Value =
        serde_yaml::from_str(&run(&mut command, None).expect("a request")).expect("a request");
    request["metadata"] = json!({"name": name, "namespace": stage.namespace});
    let spec = request["spec"].as_object_mut().expect("a request");
    spec.remove("requestedBy");
    spec.extend(by.map(|by| ("requestedBy".to_owned(), by.into())));
    request
}

#[test]
#[ignore = "needs the local cluster"]
fn people_request_a_restart_only_with_the_permission_and_under_their_own_names() {
    let stage = Stage::with("by-hand", &CHAIN, &[]);
    let asks = right("mainstay.dev", "noderemediations", &["create"]);
    let deletes = right("", "pods", &["delete"]);
    let dora = Person::with(&stage, "dora", &json!([asks, deletes]));
    let eve = Person::with(&stage, "eve", &json!([asks]));
    stage.policy("full-nodes", "FullNode", "full", "Observe", "{minHealthy: 1, warmUp: 5s}");
    stage.healthy("full-nodes", 3);

    // A request must have the user's own name, and the user needs the permission for the action itself.
    for by in [None, Some("mainstay"), Some("ann")] {
        let why = dora.create(&request(&stage, "by-hand-0", by)).expect_err("a refusal");
        assert!(why.contains("write requestedBy: dora"), "{by:?}: {why}");
    }
    let why = eve.create(&request(&stage, "by-hand-0", Some("eve"))).expect_err("a refusal");
    assert!(why.contains("on behalf of eve"), "{why}");
    assert_eq!(remediations(&stage.namespace), Vec::<Value>::new());

    stage.hang("full-1");
    stage.blocked_by("full-nodes", "full-1", "Mode");
    dora.create(&request(&stage, "by-hand-1", Some("dora"))).expect("a request");
    stage.healed("full-1");
    stage.removed_one_after_the_other(&["full-1"]);
    assert_eq!(stage.forbidden(), Vec::<String>::new());
}
