//! Damaged data, new releases and a chain upgrade without a person. The key has a quarter of the power of a chain of wasmd.

#![allow(clippy::unwrap_used)]

mod group;
mod one_failure;
mod plain;

use std::{fs, path::Path, time::Duration};

use mainstay_test_support::cluster::{
    control::{container_pid, wait_at_most},
    scenario::{PRESET_PATIENCE, Scenario, get_json},
};
use serde_json::{Value, json};

use super::{
    chains::{describe_network, start_nodes},
    protect::{find_volume, provide_volumes, remove_identity},
    scenario::start_empty,
    validators::read_key,
};
use crate::cluster::{
    failover::{chain, frozen::Frozen},
    upgrades::fleet::{FIRST, Fleet},
};

/// Three validators, and the `StatefulSet` `single` with the key of a fourth.
struct Testnet {
    fleet: Fleet,
    key: String,
}

impl Testnet {
    /// `change_pod` gets the spec of the template of `single`.
    fn start(name: &str, change_pod: impl Fn(&mut Value)) -> Self {
        Self::start_with_blocks_of(2, name, |_, pod| change_pod(pod))
    }

    fn start_with_blocks_of(seconds: u8, name: &str, change_pod: impl Fn(&Scenario, &mut Value)) -> Self {
        let (scenario, sink) = start_empty(name);
        let namespace = &scenario.namespace.clone();
        remove_identity(&scenario);
        start_nodes(namespace, "wasmd", 4, 0, &[&format!("--block-time={seconds}000")]);
        let key = read_key(&scenario, "val-3");
        scenario.apply(vec![describe_network(namespace, namespace, namespace)]);
        scenario.kubectl(&["scale", "statefulset", "val", "--replicas=3"]);
        scenario.kubectl(&["wait", "--for=delete", "pod/val-3", "--timeout=120s"]);

        let former = find_volume(&scenario, "val-3");
        let file = |name: &str| format!("--from-file={}", former.join("config").join(name).display());
        scenario.kubectl(&["create", "secret", "generic", "key", &file("priv_validator_key.json")]);
        scenario.kubectl(&[
            "create",
            "configmap",
            "chain",
            &file("genesis.json"),
            &file("config.toml"),
            &file("app.toml"),
        ]);
        provide_volumes(&scenario, &["home", "mainstay-state", "mainstay-tmkms"]);
        copy(&former.join("data"), &find_volume(&scenario, "home-single-0"));
        let spare = find_volume(&scenario, "home-single-0").join("lost+found");
        fs::create_dir(&spare).and_then(|()| std::os::unix::fs::chown(spare, Some(65_532), None)).unwrap();
        let mut set =
            serde_yaml::from_str::<Value>(&include_str!("single.yaml").replace("@image", FIRST)).unwrap();
        change_pod(&scenario, &mut set["spec"]["template"]["spec"]);
        scenario.apply(vec![set]);
        let testnet = Self { fleet: Fleet::of(scenario, sink, 3, 0), key };
        testnet.fleet.change_network(&json!({"blockTime": format!("{seconds}s")}));
        testnet.fleet.enforce(&json!({"upgrade": {}}));
        testnet
    }

    fn enforce(&self, steps: &Value) {
        let (scenario, source) =
            (&self.fleet.scenario, json!({"name": "rpc", "cometbft": {"port": "rpc", "rest": "rest"}}));
        let fields = json!({"notify": ["test"], "telemetry": [source], "remediation": steps});
        scenario.apply(vec![scenario.preset_policy("single", "Validator", &json!({"app": "single"}), fields)]);
        scenario.wait_until_healthy("single", 1);
        self.wait_for_signatures(5);
    }

    fn head(&self) -> u64 {
        self.fleet.height("val-0")
    }

    fn is_signed(&self, node: &str, height: u64) -> bool {
        let read = || {
            Some(get_json((node, 26657), &format!("/commit?height={height}"))["result"].take())
                .filter(|of| of["canonical"] == true)
        };
        let commit = wait_at_most(&format!("commit {height}"), PRESET_PATIENCE, read).unwrap();
        commit["signed_header"]["commit"].to_string().contains(&self.key)
    }

    /// Those up to now whose commit lacks the key.
    fn list_missed_blocks(&self, since: u64) -> Vec<u64> {
        let node = self.fleet.scenario.address("val-0");
        (since..=self.head()).filter(|height| !self.is_signed(&node, *height)).collect()
    }

    /// In a row.
    fn wait_for_signatures(&self, count: u64) {
        let signs = || {
            std::thread::sleep(Duration::from_secs(2));
            self.list_missed_blocks(self.head().saturating_sub(count).max(1)).is_empty().then_some(())
        };
        wait_at_most("its signatures", PRESET_PATIENCE, signs).unwrap();
    }

    /// `meanwhile` runs when the node has stopped for good.
    fn damage_block_store(&self, pod: &str, meanwhile: impl FnOnce(&Path)) {
        let scenario = &self.fleet.scenario;
        let process = Frozen::process(container_pid(&scenario.namespace, pod, "node").unwrap());
        let data = find_volume(scenario, &format!("home-{pod}")).join("data");
        for file in fs::read_dir(data.join("blockstore.db")).unwrap().flatten() {
            if file.file_name().to_string_lossy().starts_with("MANIFEST") {
                fs::write(file.path(), "damaged").unwrap();
            }
        }
        meanwhile(&data);
        process.kill();
    }

    fn finish(&self, removed: &[&str], pages: usize) {
        let Fleet { scenario, sink, .. } = &self.fleet;
        let node = scenario.address("val-0");
        assert!((1..=self.head()).all(|height| chain::evidence(&node, height) == Some(0)));
        super::scenario::finish(scenario, sink, removed, pages);
    }
}

/// Into a folder, with its owners.
fn copy(from: &Path, to: &Path) {
    assert!(std::process::Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
}
