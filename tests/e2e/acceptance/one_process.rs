//! Neither a revert in Git nor a restart by Mainstay lets two processes have the key of a validator.

use mainstay_test_support::cluster::{
    control::{apply, get, kubectl, signal, wait_for},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::{
    chains::HUB,
    protect::{
        cometbft::{assert_nothing_was_signed_twice, start_example},
        migrate, remove_identity, wait_for_status,
    },
    scenario::{finish, start},
    validators::{assert_no_evidence, read_key, stop_signing, wait_until_signing},
};

fn list_pods(scenario: &Scenario, selector: &str) -> Vec<Value> {
    get(&["-n", &scenario.namespace, "pods", "-l", selector])["items"].as_array().cloned().unwrap_or_default()
}

#[test]
#[ignore = "needs `make acceptance`"]
fn paused_validator_of_a_deployment_has_ended_before_its_next_process_starts() {
    let (scenario, sink) = start("deployed-validator", 1, 0);
    let (key, first_block) = (read_key(&scenario, "val-0"), HUB.head());
    let set = get(&["-n", &scenario.namespace, "statefulset", "val"]);
    scenario.kubectl(&["delete", "statefulset", "val", "--cascade=foreground"]);
    let mut template = set["spec"]["template"].clone();
    // Its home and its Service are those of val-0.
    template["metadata"]["labels"]["statefulset.kubernetes.io/pod-name"] = json!("val-0");
    template["spec"]["containers"][0]["env"][0] = json!({"name": "POD", "value": "val-0"});
    template["spec"]["terminationGracePeriodSeconds"] = json!(120);
    scenario.apply(vec![
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "val"},
            "spec": {"strategy": {"type": "Recreate"}, "selector": set["spec"]["selector"], "template": template}}),
        scenario.preset_policy("val", "Validator", &json!({"set": "val"}), json!({"notify": ["test"]})),
    ]);
    scenario.wait_until_healthy("val", 1);
    let name = list_pods(&scenario, "set=val")[0]["metadata"]["name"].as_str().expect("a name").to_owned();
    scenario.wait_for_warm_up(&name, 5);
    let read_only_container = || {
        let pods = list_pods(&scenario, "set=val");
        assert!(pods.len() == 1 && pods[0]["metadata"]["name"] == name, "a second pod has the key: {pods:?}");
        pods[0]["status"]["containerStatuses"][0].clone()
    };

    let (process, _) = stop_signing(&key, || scenario.hang(&name));
    scenario.wait_for_phase("val", "Verifying");
    HUB.wait_for_blocks(5);
    assert_eq!(read_only_container()["restartCount"], 0);
    signal(process, "CONT").expect("a signal");
    scenario.wait_for_success("val", "restart");
    let container = read_only_container();
    let [ended, started] =
        [&container["lastState"]["terminated"]["finishedAt"], &container["state"]["running"]["startedAt"]]
            .map(|time| time.as_str().expect("a time"));
    assert!(container["restartCount"] == 1 && ended <= started, "{container}");
    wait_until_signing(&key, true);
    assert_no_evidence(first_block);
    finish(&scenario, &sink, &[], 0);
}

/// Stops Mainstay until it is dropped.
pub struct Outage;

impl Outage {
    fn scale(replicas: &str) {
        kubectl(&["-n", "mainstay-system", "scale", "deployment/mainstay", "--replicas", replicas])
            .expect("a scale");
    }

    pub fn begin() -> Self {
        Self::scale("0");
        wait_for("the end of Mainstay", || {
            get(&["-n", "mainstay-system", "pods"])["items"][0].is_null().then_some(())
        });
        Self
    }
}

impl Drop for Outage {
    fn drop(&mut self) {
        Self::scale("2");
    }
}

#[test]
#[ignore = "needs `make acceptance`"]
fn old_manifest_starts_no_second_process_after_a_migration_also_while_mainstay_is_down() {
    let (scenario, sink) = start("reverted", 1, 0);
    let (key, first_block) = (read_key(&scenario, "val-0"), HUB.head());
    remove_identity(&scenario);
    start_example(&scenario, |pod| pod["tolerations"] = Value::Null);
    let set = get(&["-n", &scenario.namespace, "statefulset", "single"]);
    let old = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "spec": set["spec"],
        "metadata": {"name": "single", "namespace": scenario.namespace}});
    let mut renamed = old.clone();
    renamed["metadata"]["name"] = json!("copy");
    // Both members run on the first machine.
    migrate(&scenario, ["| sed s,kubernetes.io/hostname,mainstay.test/none,", ""], || ());
    wait_for_status(&scenario, "member a signs", 6);

    let revert = || {
        let scaled = kubectl(&["-n", &scenario.namespace, "scale", "statefulset/single", "--replicas=1"]);
        for (answer, words) in [
            (apply(&old.to_string()), "has replaced statefulset/single"),
            (scaled, "has replaced statefulset/single"),
            (apply(&renamed.to_string()), "the Secret val-key has the key"),
        ] {
            assert!(answer.as_ref().is_err_and(|why| why.contains(words)), "{answer:?}");
        }
        HUB.wait_for_blocks(3);
        assert_eq!(list_pods(&scenario, "!mainstay.dev/signer"), Vec::<Value>::new());
        wait_until_signing(&key, true);
    };
    revert();
    let outage = Outage::begin();
    revert();
    drop(outage);

    kubectl(&["-n", "mainstay-system", "rollout", "status", "deployment/mainstay", "--timeout=300s"])
        .expect("Mainstay");
    wait_for_status(&scenario, "member a signs", 6);
    assert_nothing_was_signed_twice(&scenario, first_block);
    finish(&scenario, &sink, &[], 0);
}
