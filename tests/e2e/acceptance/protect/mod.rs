//! From a single validator to a group, by `mainstay protect` and the commands that `mainstay status` names. The members need
//! both machines for half an hour, so these scenarios run only by name.

pub mod cometbft;
mod lodestar;

use std::{fs, os::unix::fs::PermissionsExt, path::PathBuf, process::Command, time::Duration};

use mainstay_test_support::cluster::{
    control::{apply, get, kubectl, run, state, wait_at_most},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::scenario::TAINT;

pub fn find_volume(scenario: &Scenario, claim: &str) -> PathBuf {
    state().join("chains").join(&scenario.namespace).join(claim)
}

/// Empty folders for these claims of the validator `single` and of its members.
pub fn provide_volumes(scenario: &Scenario, templates: &[&str]) {
    let namespace = &scenario.namespace;
    kubectl(&["delete", "pv", "-l", &format!("class={namespace}")]).expect("no old volumes");
    for claim in
        templates.iter().flat_map(|name| ["single", "single-a", "single-b"].map(|set| format!("{name}-{set}-0")))
    {
        let folder = find_volume(scenario, &claim);
        fs::create_dir_all(&folder)
            .and_then(|()| fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)))
            .expect("a folder");
        let volume = json!({"apiVersion": "v1", "kind": "PersistentVolume",
            "metadata": {"name": format!("{namespace}-{claim}"), "labels": {"class": namespace}},
            "spec": {"hostPath": {"path": folder}, "capacity": {"storage": "200Gi"}, "accessModes": ["ReadWriteOnce"],
                "claimRef": {"namespace": namespace, "name": claim}}});
        apply(&volume.to_string()).expect("a volume");
    }
}

fn allow_both_machines(set: &mut Value) {
    set["spec"]["template"]["spec"]["tolerations"] = json!([{"key": TAINT, "operator": "Exists"}]);
}

/// As a user types it.
pub fn type_command(line: &str) -> Result<String, String> {
    let mut shell = Command::new("bash");
    shell.args([
        "-eo",
        "pipefail",
        "-c",
        &format!(r#"mainstay() {{ "$0" "$@"; }}; {line}"#),
        env!("CARGO_BIN_EXE_mainstay"),
    ]);
    run(shell.env("KUBECONFIG", state().join("kubeconfig")), None)
}

/// Returns the line of `mainstay status` that has these words.
pub fn wait_for_status(scenario: &Scenario, words: &str, minutes: u64) -> String {
    let find = || {
        std::thread::sleep(Duration::from_secs(5));
        let status = type_command(&format!("mainstay status -n {} || true", scenario.namespace)).ok()?;
        status.lines().find(|line| line.contains(words)).map(str::to_owned)
    };
    wait_at_most(words, Duration::from_secs(60 * minutes), find).expect("a status")
}

/// Returns the number of commands that it took. `before_adoption` runs when the former validator has stopped.
pub fn migrate(scenario: &Scenario, [flags, flags_of_adopt]: [&str; 2], before_adoption: impl FnOnce()) -> usize {
    let namespace = &scenario.namespace;
    type_command(&format!("mainstay protect statefulset/single -n {namespace} {flags} | kubectl apply -f -"))
        .expect("a group");
    let follow = |words| {
        let step = wait_for_status(scenario, words, 6).replace("--assert", &format!("{flags_of_adopt} --assert"));
        step.split('`').skip(1).step_by(2).inspect(|command| drop(type_command(command).expect(command))).count()
    };
    let to_stop = follow("stop the former validator");
    wait_for_status(scenario, "mainstay adopt", 3);
    before_adoption();
    2 + to_stop + follow("mainstay adopt")
}

/// It would outlast the namespace.
pub fn remove_identity(scenario: &Scenario) {
    let all = get(&["signingidentities"]);
    for identity in all["items"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|identity| identity["spec"]["namespace"] == scenario.namespace)
    {
        kubectl(&["delete", "signingidentity", identity["metadata"]["name"].as_str().expect("a name")])
            .expect("a removal");
    }
}
