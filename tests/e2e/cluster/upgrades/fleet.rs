//! A chain of wasmd whose validators and full nodes all have the steps `upgrade` and `rollout`.

use std::{fs, path::PathBuf, time::UNIX_EPOCH};

use mainstay_test_support::cluster::{
    control::{get, kubectl, pid, signal, state, time, wait_at_most, wait_for},
    scenario::{PRESET_PATIENCE, Scenario, get_json},
};
use serde_json::{Value, json};

use crate::{
    chains::process::{Process, program},
    cluster::sink::Sink,
};

pub const FIRST: &str = "mainstay.test/wasmd:0.70.3";
pub const NEXT: &str = "mainstay.test/wasmd:next";
pub const BROKEN: &str = "mainstay.test/wasmd:broken";
/// No registry listens there.
pub const MISSING: &str = "127.0.0.1:1/wasmd:next";

pub struct Fleet {
    pub scenario: Scenario,
    pub sink: Sink,
    validators: usize,
    pub pods: Vec<String>,
}

impl Fleet {
    /// A block takes two seconds. Templates are under `OnDelete`.
    pub fn start(name: &str, validators: usize, full_nodes: usize) -> Self {
        let sink = Sink::listen();
        let shape = [format!("--validators={validators}"), format!("--full-nodes={full_nodes}")];
        let upgrade = json!({"enabled": true, "images": [FIRST, NEXT, BROKEN, MISSING],
            "formerRepositories": ["mainstay.test/wasmd", "127.0.0.1:1/wasmd"]});
        let upgrade = format!("upgrade={upgrade}");
        let helm = ["--set", "replicas=1,logs.enabled=true", "--set-json", &upgrade, "--set-json", &sink.values()];
        let scenario = Scenario::with(name, &["--kind=wasmd", "--block-time=2000", &shape[0], &shape[1]], &helm);
        Self::of(scenario, sink, validators, full_nodes)
    }

    /// Of a chain that runs, and has a Network.
    pub fn of(scenario: Scenario, sink: Sink, validators: usize, full_nodes: usize) -> Self {
        let names = |set: &'static str, count| (0..count).map(move |index| format!("{set}-{index}"));
        let pods = names("val", validators).chain(names("full", full_nodes)).collect();
        let fleet = Self { scenario, sink, validators, pods };
        fleet.change_network(&json!({"blockTime": "2s", "stalledAfter": null}));
        for set in ["val", "full"].into_iter().filter(|set| *set == "val" || full_nodes > 0) {
            fleet.change_set(set, &json!({"updateStrategy": {"type": "OnDelete", "rollingUpdate": null}}));
        }
        fleet
    }

    /// Applies the presets with these steps, and waits until all nodes are healthy.
    pub fn enforce(&self, steps: &Value) {
        self.scenario.kubectl(&["delete", "nhp", "validators", "--ignore-not-found"]);
        let full_nodes = self.pods.len() - self.validators;
        for (name, role, count) in [("validator", "Validator", self.validators), ("full", "FullNode", full_nodes)]
            .into_iter()
            .filter(|(.., count)| *count > 0)
        {
            let mut spec = json!({"remediation": steps, "notify": ["test"],
                "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc", "rest": "rest"}}]});
            (spec["remediation"]["restart"], spec["remediation"]["page"]) = (json!({}), json!({}));
            self.scenario.apply(vec![self.scenario.preset_policy(name, role, &json!({"role": name}), spec)]);
            self.scenario.wait_until_healthy(name, count as u64);
        }
    }

    pub fn change_network(&self, spec: &Value) {
        let change = json!({"spec": spec}).to_string();
        kubectl(&["patch", "network", &self.scenario.namespace, "--type=merge", "-p", &change])
            .expect("a network");
    }

    pub fn declare(&self, image: &str) {
        self.change_network(&json!({"declaredUpgrades": [{"name": "v2", "image": image, "replaces": FIRST}]}));
    }

    pub fn change_set(&self, set: &str, spec: &Value) {
        self.scenario.kubectl(&["patch", "statefulset", set, "-p", &json!({"spec": spec}).to_string()]);
    }

    /// Changes the node's container in a template.
    pub fn change_container(&self, set: &str, mut change: Value) {
        change["name"] = json!("node");
        self.change_set(set, &json!({"template": {"spec": {"containers": [change]}}}));
    }

    pub fn pod(&self, name: &str) -> Value {
        get(&["-n", &self.scenario.namespace, "pod", name])
    }

    pub fn image(&self, pod: &str) -> Value {
        self.pod(pod)["spec"]["containers"][0]["image"].take()
    }

    fn ask(&self, pod: &str, port: u16, path: &str) -> Value {
        get_json((&self.scenario.address(pod), port), path)
    }

    /// 0 without an answer.
    pub fn height(&self, pod: &str) -> u64 {
        let status = self.ask(pod, 26657, "/status");
        status["result"]["sync_info"]["latest_block_height"].as_str().map_or(0, |height| height.parse().unwrap())
    }

    /// The last block that its application has executed.
    pub fn executed_height(&self, pod: &str) -> u64 {
        let info = self.ask(pod, 26657, "/abci_info");
        info["result"]["response"]["last_block_height"].as_str().expect("a height").parse().unwrap()
    }

    pub fn wait_for_height(&self, pod: &str, height: u64) {
        let has_reached = || (self.height(pod) >= height).then_some(());
        wait_at_most(&format!("block {height} on {pod}"), PRESET_PATIENCE, has_reached).expect("a block");
    }

    /// For each validator, whether the commit of a block has its signature. One that gets the others' precommits before the block
    /// or their prevotes signs for nil (`CometBFT` 0.39, `enterPrecommit`). The chain counts only an absent vote as a miss.
    pub fn signatures(&self, height: u64) -> Vec<bool> {
        let commit = self.ask("val-0", 26657, &format!("/commit?height={height}"));
        let votes = commit["result"]["signed_header"]["commit"]["signatures"].as_array().expect("a commit");
        votes.iter().map(|vote| vote["block_id_flag"] != 1).collect()
    }

    pub fn home(&self, pod: &str) -> PathBuf {
        state().join("chains").join(&self.scenario.namespace).join(pod)
    }

    /// Sends a transaction of a validator's account.
    fn transact(&self, validator: usize, words: &str) {
        let (home, chain) = (self.home(&format!("val-{validator}")), &self.scenario.namespace);
        let line = format!(
            "tx {words} --home {} --node tcp://{}:26657 --chain-id {chain} --keyring-backend test --from node{validator} \
             --yes --gas 500000 -o json",
            home.display(),
            self.scenario.address("val-0"),
        );
        let said = Process::run(&program("wasmd"), &line.split(' ').collect::<Vec<_>>(), &home);
        assert_eq!(serde_json::from_str::<Value>(&said).expect("a receipt")["code"], 0, "{said}");
    }

    fn pass_proposal(&self, words: &str) {
        let find = |status: &str| {
            let found = self.ask("val-0", 1317, "/cosmos/gov/v1/proposals")["proposals"].take();
            let last = found.as_array()?.last().filter(|last| last["status"] == status)?;
            last["id"].as_str().map(str::to_owned)
        };
        self.transact(0, &format!("upgrade {words} --title t --summary s --deposit 10000000stake"));
        let id = wait_for("the voting period", || find("PROPOSAL_STATUS_VOTING_PERIOD"));
        (0..self.validators.div_ceil(2))
            .for_each(|validator| self.transact(validator, &format!("gov vote {id} yes")));
        wait_for("the proposal to pass", || find("PROPOSAL_STATUS_PASSED"));
    }

    /// Returns the height of the upgrade.
    pub fn plan_upgrade(&self, blocks: u64) -> u64 {
        let height = self.height("val-0") + blocks;
        self.pass_proposal(&format!("software-upgrade v2 --no-validate --upgrade-height {height}"));
        height
    }

    pub fn cancel_upgrade(&self) {
        self.pass_proposal("cancel-software-upgrade");
    }

    /// The message of a condition that is true. `object`: the arguments of `kubectl get`.
    pub fn condition(&self, object: &[&str], kind: &str) -> Option<String> {
        let found = get(&[&["-n", &self.scenario.namespace], object].concat());
        let mut conditions = found["status"]["conditions"].as_array()?.iter();
        conditions.find(|of| of["type"] == kind && of["status"] == "True")?["message"].as_str().map(Into::into)
    }

    pub fn wait_for_notice(&self, severity: &str, words: &str) {
        let has_words = |notice: &Value| {
            notice["state"] == "firing" && notice["text"].as_str().is_some_and(|text| text.contains(words))
        };
        let find = || self.sink.received(severity).into_iter().find(has_words);
        let notice = wait_at_most(&format!("a notice with `{words}`"), PRESET_PATIENCE, find).expect("a notice");
        println!("{severity}: {}: {}", notice["title"], notice["text"]);
    }

    pub fn kill_mainstay(&self) {
        let system = &self.scenario.system;
        let pod = get(&["-n", system, "pods"])["items"][0]["metadata"]["name"].take();
        let running = || pid(system, pod.as_str()?).ok();
        signal(wait_for("Mainstay to run", running), "KILL").expect("a signal");
    }

    /// When the API server got Mainstay's changes of this pod (Unix milliseconds). No policy here changes a label.
    pub fn switch_times(&self, pod: &str) -> Vec<i64> {
        let is_switch = |line: &&Value| {
            let object = &line["objectRef"];
            line["verb"] == "patch"
                && object["resource"] == "pods"
                && object["name"] == pod
                && object["subresource"].is_null()
                && line["responseStatus"]["code"] == 200
        };
        self.scenario.requests().iter().filter(is_switch).map(time).collect()
    }

    /// When the old release wrote its upgrade file (Unix milliseconds).
    pub fn halt_time(&self, pod: &str) -> i64 {
        let file = fs::metadata(self.home(pod).join("data/upgrade-info.json")).expect("an upgrade file");
        file.modified().unwrap().duration_since(UNIX_EPOCH).unwrap().as_millis().try_into().unwrap()
    }

    /// Checks that every node has passed the height with the next release, and was switched only after its own halt.
    pub fn check_upgrade(&self, height: u64) {
        for pod in &self.pods {
            self.wait_for_height(pod, height + 3);
            let after_halt = self.switch_times(pod)[0] - self.halt_time(pod);
            println!("{pod} was switched {after_halt} ms after it had written its upgrade file");
            assert!(after_halt > 0 && self.image(pod) == NEXT, "{pod}");
        }
        self.wait_for_height("val-0", height + 12);
        let commits: Vec<_> = (height + 1..=height + 10).map(|height| self.signatures(height)).collect();
        for validator in 0..self.validators {
            let first =
                commits.iter().position(|commit| commit[validator]).expect("a signature within ten blocks");
            println!("validator {validator} has signed block {} after the upgrade", first + 1);
        }
        for pod in &self.pods {
            self.scenario.wait_for_success(pod, "upgrade");
        }
        assert_eq!((self.scenario.removals(), self.scenario.forbidden()), (Vec::new(), Vec::new()));
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", get(&["network", &self.scenario.namespace])["status"]);
            eprintln!("pages: {:#?}", self.sink.received("page"));
        }
    }
}
