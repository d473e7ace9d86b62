//! Two full nodes whose homes are claims.

use std::{fs, time::Duration};

use mainstay_test_support::cluster::{
    control::{apply_by_force, get, wait_for},
    scenario::{Scenario, get_json},
};
use serde_json::{Value, json};

use super::storage::Storage;
use crate::{
    acceptance::{chains::HUB, repeated::Repeated, scenario},
    cluster::sink::Sink,
};

pub const POLICY: &str = "full-nodes";

pub struct Setup<'a> {
    pub name: &'a str,
    /// Besides `restart` and `page`.
    pub steps: Value,
    /// Whether `full-1` has a file system of its own.
    pub has_small_disk: bool,
}

impl<'a> Setup<'a> {
    pub fn new(name: &'a str, steps: Value) -> Self {
        Self { name, steps, has_small_disk: false }
    }
}

/// The fields end in this order.
pub struct Fleet {
    sync: Repeated,
    pub storage: Storage,
    pub scenario: Scenario,
    pub sink: Sink,
}

impl Fleet {
    /// `change_pod` gets the spec of the full nodes' template.
    pub fn start(setup: Setup<'_>, change_pod: impl Fn(&mut Value)) -> Self {
        let Setup { name, mut steps, has_small_disk } = setup;
        let (scenario, sink) = scenario::start(name, 0, 2);
        let namespace = scenario.namespace.clone();
        let mut spec = get(&["-n", &namespace, "statefulset", "full"])["spec"].take();
        scenario.kubectl(&["delete", "statefulset", "full", "--cascade=foreground"]);
        let storage = Storage::start(&namespace, has_small_disk);

        spec["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}, "spec": storage.claim_spec()}]);
        let pod = &mut spec["template"]["spec"];
        pod["volumes"] = json!([{"name": "tmp", "emptyDir": {}}]);
        pod["containers"][0]["volumeMounts"][0] = json!({"name": "data", "mountPath": "/home/node"});
        change_pod(pod);
        (steps["restart"], steps["page"]) = (json!({}), json!({}));
        let labels = json!({"app": "cometbft", "role": "full"});
        let manifests = [
            json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "full", "labels": labels}, "spec": spec}),
            scenario.preset_policy(POLICY, "FullNode", &labels, json!({"remediation": steps, "notify": ["test"]})),
        ];
        apply_by_force(&namespace, &manifests);
        let sync = Repeated::start(Duration::from_secs(10), move || apply_by_force(&namespace, &manifests));
        Self { sync, storage, scenario, sink }
    }

    pub fn pod(&self, name: &str) -> Value {
        get(&["-n", &self.scenario.namespace, "pod", name])
    }

    fn status(&self, pod: &str) -> Value {
        let ask =
            || Some(get_json((self.pod(pod)["status"]["podIP"].as_str()?, 26657), "/status")["result"].take());
        wait_for(&format!("an answer of {pod}"), || ask().filter(Value::is_object))
    }

    pub fn node_id(&self, pod: &str) -> String {
        self.status(pod)["node_info"]["id"].as_str().expect("an id").to_owned()
    }

    pub fn wait_for_new_blocks(&self, pod: &str) {
        let height = |pod| self.status(pod)["sync_info"]["latest_block_height"].as_str()?.parse::<u64>().ok();
        let goal = HUB.head() + 3;
        wait_for(&format!("block {goal} on {pod}"), || height(pod).filter(|height| *height >= goal));
    }

    pub fn read_keys(&self, pod: &str) -> [String; 3] {
        let home = self.storage.folder_of(&format!("data-{pod}"));
        ["config/node_key.json", "config/priv_validator_key.json", "data/priv_validator_state.json"]
            .map(|file| fs::read_to_string(home.join(file)).expect("a key"))
    }

    pub fn wait_for_condition(&self, kind: &str, words: &str) {
        wait_for(&format!("the condition {kind} with `{words}`"), || {
            let policy = get(&["-n", &self.scenario.namespace, "nhp", POLICY]);
            let found = policy["status"]["conditions"].as_array()?.iter().find(|of| of["type"] == kind)?;
            (found["status"] == "True" && found["message"].as_str()?.contains(words)).then_some(())
        });
    }

    /// Also checks that Mainstay has written to no workload.
    pub fn finish(self, removed: &[&str], pages: usize) {
        assert!(self.sync.stop() > 1);
        let requests = self.scenario.requests();
        let writes = requests.iter().filter(|of| of["objectRef"]["apiGroup"] == "apps" && of["verb"] != "get");
        assert_eq!(writes.collect::<Vec<_>>(), Vec::<&Value>::new());
        scenario::finish(&self.scenario, &self.sink, removed, pages);
    }
}
