//! What one failure costs a group as `mainstay protect` prints it, with blocks of three seconds. Three groups on three chains
//! have each failure at the same time, and their median counts.

mod tmkms;

use std::{thread, time::Duration};

use mainstay_test_support::cluster::{
    control::{component_pid, container_pid, get, kubectl, pid, signal, wait_at_most, wait_for_rollout},
    scenario::{PRESET_PATIENCE, Scenario},
};
use serde_json::{Value, json};

use super::Testnet;
use crate::{
    acceptance::{
        protect::{cometbft::read_signatures, migrate, type_command},
        scenario::wait_for_second_machine,
    },
    cluster::failover::{
        chain,
        frozen::{Frozen, keep_fault},
        oracle,
    },
};

const SYSTEM: &str = "mainstay-system";

struct Group {
    testnet: Testnet,
    identity: String,
}

impl Group {
    /// Returns it with the blocks that its migration has missed.
    fn migrate(testnet: Testnet, before_adoption: impl FnOnce(&Scenario)) -> (Self, usize) {
        testnet.enforce(&json!({"restart": {}, "page": {}}));
        let (scenario, since) = (&testnet.fleet.scenario, testnet.head());
        migrate(scenario, ["", ""], || before_adoption(scenario));
        testnet.wait_for_signatures(5);
        scenario.kubectl(&["delete", "nhp", "single"]);
        let identity = get(&["-n", &scenario.namespace, "failovergroup", "single"])["spec"]["identity"].take();
        let missed = testnet.list_missed_blocks(since).len();
        (Self { identity: identity.as_str().unwrap().into(), testnet }, missed)
    }

    fn namespace(&self) -> &str {
        &self.testnet.fleet.scenario.namespace
    }

    fn record(&self) -> Value {
        get(&["signingidentity", &self.identity])["status"].take()
    }

    /// The pods of the active signer and of the standby.
    fn find_roles(&self) -> [&'static str; 2] {
        let mut pods = ["single-a-0", "single-b-0"];
        pods.rotate_left(usize::from(self.record()["holder"]["member"] == "b"));
        pods
    }

    fn find_process(&self, pod: &str, container: &str) -> u32 {
        container_pid(self.namespace(), pod, container).unwrap()
    }

    fn list_processes(&self, pod: &str) -> Vec<u32> {
        ["signer", "node"].map(|container| self.find_process(pod, container)).into()
    }

    /// Until the standby is ready, no former signer awaits its restart, and only commits keep the key signing.
    fn settle(&self) {
        let is_settled = || {
            thread::sleep(Duration::from_secs(3));
            let (record, group) = (self.record(), get(&["-n", self.namespace(), "failovergroup", "single"]));
            let steps = get(&["-n", self.namespace(), "noderemediations"]);
            let steps = steps["items"].as_array()?;
            let count = |step: &str| steps.iter().filter(|of| of["spec"]["action"][step].is_object()).count();
            let is_over = |step: &Value| step["status"]["phase"] == "Succeeded";
            let is_ready = |member: &Value| member["fit"] == true && member["message"].is_null();
            (record["renewal"]["heights"] == 4
                && record["ceiling"].as_u64()? < self.testnet.head()
                && group["status"]["members"].as_array()?.iter().all(is_ready)
                && count("restart") == count("failover")
                && steps.iter().all(is_over))
            .then_some(())
        };
        wait_at_most("a group at rest", PRESET_PATIENCE, is_settled).unwrap();
        self.testnet.wait_for_signatures(5);
    }

    fn sign_on_second_machine(&self) {
        let [_, standby] = self.find_roles();
        if self.testnet.fleet.pod(standby)["spec"]["nodeName"] == "node2" {
            type_command(&format!("mainstay failover single -n {}", self.namespace())).unwrap();
            self.testnet.fleet.wait_for_height("val-0", self.testnet.head() + 6);
            self.settle();
        }
    }

    fn assert_nothing_was_signed_twice(&self) {
        let scenario = &self.testnet.fleet.scenario;
        let (node, signatures) = (scenario.address("val-0"), read_signatures(scenario));
        assert_eq!(oracle::conflicts(&signatures), []);
        assert!(
            signatures.len() > 100
                && (1..=self.testnet.head()).all(|height| chain::evidence(&node, height) == Some(0))
        );
    }
}

fn in_parallel<I: Send, T: Send>(all: impl IntoIterator<Item = I>, work: impl Fn(I) -> T + Sync) -> Vec<T> {
    thread::scope(|scope| {
        let threads: Vec<_> = all.into_iter().map(|one| scope.spawn(|| work(one))).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}

/// The groups, and the failures that have cost more than they may.
struct Trial {
    groups: Vec<Group>,
    too_costly: Vec<&'static str>,
}

impl Trial {
    fn note(&mut self, failure: &'static str, most: usize, mut missed: Vec<usize>) {
        missed.sort_unstable();
        println!("{failure}: {missed:?} missed blocks");
        self.too_costly.extend((missed[missed.len() / 2] > most).then_some(failure));
    }

    fn measure(&mut self, failure: &'static str, most: usize, cause: impl FnOnce(&[Group])) {
        in_parallel(&self.groups, Group::settle);
        let heads: Vec<_> = self.groups.iter().map(|group| group.testnet.head()).collect();
        cause(&self.groups);
        let missed = in_parallel(self.groups.iter().zip(heads), |(group, since)| {
            group.testnet.wait_for_signatures(5);
            group.testnet.list_missed_blocks(since).len()
        });
        self.note(failure, most, missed);
    }
}

/// For longer than any of these failures may cost.
fn freeze(processes: impl IntoIterator<Item = u32>) {
    let processes: Vec<_> = processes.into_iter().collect();
    let _frozen: Vec<_> = processes.into_iter().map(Frozen::process).collect();
    keep_fault(45);
}

fn kill(groups: &[Group], container: &str) {
    in_parallel(groups, |group| signal(group.find_process(group.find_roles()[0], container), "KILL").unwrap());
    keep_fault(15);
}

fn list_second_machine(groups: &[Group]) -> Vec<u32> {
    let members = groups.iter().flat_map(|group| group.list_processes(group.find_roles()[0]));
    members.chain([component_pid("kubelet-2")]).collect()
}

fn find_leader() -> u32 {
    let holder = get(&["-n", SYSTEM, "lease", "mainstay"])["spec"]["holderIdentity"].take();
    let pods = get(&["-n", SYSTEM, "pods"]);
    let mut names = pods["items"].as_array().unwrap().iter().filter_map(|pod| pod["metadata"]["name"].as_str());
    pid(SYSTEM, names.find(|name| holder.as_str().unwrap().starts_with(name)).unwrap()).unwrap()
}

fn scale_mainstay(replicas: u8) {
    kubectl(&["-n", SYSTEM, "scale", "deployment/mainstay", &format!("--replicas={replicas}")]).unwrap();
}

#[test]
#[ignore = "needs `make acceptance`"]
fn group_outlasts_any_one_failure() {
    wait_for_second_machine();
    let start = |name| Group::migrate(Testnet::start_with_blocks_of(3, name, |_, _| ()), |_| ());
    let (groups, missed) =
        in_parallel(["one-failure-1", "one-failure-2", "one-failure-3"], start).into_iter().unzip();
    let mut trial = Trial { groups, too_costly: Vec::new() };
    trial.note("the migration", 10, missed);

    trial.measure("the active node hangs", 2, |groups| {
        freeze(groups.iter().map(|group| group.find_process(group.find_roles()[0], "node")));
    });
    trial.measure("the active node crashes", 2, |groups| kill(groups, "node"));
    trial.measure("the active signer is killed", 6, |groups| kill(groups, "signer"));
    in_parallel(&trial.groups, |group| (group.settle(), group.sign_on_second_machine()));
    trial.measure("its machine is frozen", 6, |groups| freeze(list_second_machine(groups)));
    in_parallel(&trial.groups, |group| (group.settle(), group.sign_on_second_machine()));
    trial.measure("its machine is frozen with Mainstay's leader", 10, |groups| {
        freeze(list_second_machine(groups).into_iter().chain([find_leader()]));
    });
    trial.measure("the standby is lost", 0, |groups| {
        freeze(groups.iter().flat_map(|group| group.list_processes(group.find_roles()[1])));
    });
    trial.measure("Mainstay is down", 0, |_| {
        scale_mainstay(0);
        keep_fault(60);
        scale_mainstay(2);
        wait_for_rollout(SYSTEM).unwrap();
    });
    trial.measure("the API server is away for ten minutes", 0, |_| {
        let server = Frozen::process(component_pid("kube-apiserver"));
        keep_fault(600);
        server.thaw();
        keep_fault(30);
    });

    trial.groups.iter().for_each(Group::assert_nothing_was_signed_twice);
    assert_eq!(trial.too_costly, [""; 0]);
}
