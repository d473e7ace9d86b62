//! Killed operator processes, a standby that is behind, and a signing record that is restored from a backup.

use mainstay_test_support::cluster::rig::{get, kubectl, now, run_with, wait_for};
use serde_json::Value;

use super::{
    conformance::operator,
    frozen::{Frozen, keep_fault},
    group::Group,
};
use crate::cluster::{
    operator::{NO_REPLICAS, Operator, ProxiedApi, upstream},
    proxy::{Fault, Matcher, Verb, request},
};

/// Enables failover in an operator process.
const FAILOVER: [(&str, &str); 1] = [("MAINSTAY_FAILOVER", "true")];

/// Two operator processes of one installation. The proxy gives each its own Lease, so that both lead.
struct TwoLeaders {
    other: String,
    apis: Vec<ProxiedApi>,
    operators: Vec<Operator>,
}

impl TwoLeaders {
    async fn of(group: &Group) -> Self {
        let stage = &group.stage;
        let other = format!("{}-other", stage.system);
        kubectl(&["create", "namespace", &other]).expect("a namespace");
        let user = format!("{}:mainstay", stage.system);
        let allow = ["--verb=get,create,update", "--resource=leases.coordination.k8s.io"];
        kubectl(&[&["-n", &other, "create", "role", "lease"][..], &allow[..]].concat()).expect("a role");
        kubectl(&["-n", &other, "create", "rolebinding", "lease", "--role=lease", "--serviceaccount", &user])
            .expect("a binding");
        let leases = |namespace: &str| format!("/namespaces/{namespace}/leases");
        let apis = vec![
            ProxiedApi::open(stage, "one", upstream()).await,
            ProxiedApi::open(stage, "two", upstream().redirecting(&leases(&stage.system), &leases(&other))).await,
        ];
        let operators = apis.iter().map(|api| api.operator_in("first", &FAILOVER)).collect();
        let rivals = Self { other, apis, operators };
        rivals.both_lead();
        rivals
    }

    fn both_lead(&self) {
        wait_for("both to lead", || self.operators.iter().all(Operator::leads).then_some(()));
    }

    /// Kills one of them as soon as this write has taken effect.
    fn kill_at(&self, which: usize, write: Matcher) {
        let operator = self.operators[which].clone();
        let proxy = &self.apis[which].proxy;
        proxy.on_kill(move || {
            let operator = operator.clone();
            async move { operator.kill() }
        });
        proxy.on(write, Fault::KillAfter);
    }

    /// How many of them were killed after this write, which the API server had accepted.
    fn killed_at(&self, write: &Matcher) -> usize {
        let taken = write.clone().faulted().that(|record| record.upstream == Some(200));
        self.apis.iter().filter(|api| api.proxy.count(&taken) > 0).count()
    }

    /// Removes the faults, and restarts the killed processes. Returns their number.
    fn restart_killed(&mut self, run: usize) -> usize {
        let mut dead = 0;
        for (api, operator) in self.apis.iter().zip(&mut self.operators) {
            api.proxy.clear();
            if !operator.leads() {
                operator.kill();
                *operator = api.operator_in(&format!("run-{run}"), &FAILOVER);
                dead += 1;
            }
        }
        self.both_lead();
        dead
    }
}

impl Drop for TwoLeaders {
    fn drop(&mut self) {
        self.operators.iter().for_each(Operator::kill);
        drop(kubectl(&["delete", "namespace", &self.other, "--wait=false"]));
    }
}

/// An operator process's writes during a failover: their effect, the phase, and the number of terms since its beginning.
const WRITES: [(&str, &str, u64); 3] =
    [("revokes", "Revoking", 0), ("fences", "Fenced", 0), ("offers the next term", "Active", 1)];

/// The write of the signing record with this phase and term.
fn writes(phase: &'static str, epoch: u64) -> Matcher {
    let write = request().verb(Verb::Update).resource("signingidentities").subresource("status");
    write.that(move |record| {
        let object: Value = serde_json::from_slice(&record.body).unwrap_or_default();
        object["status"]["phase"] == phase && object["status"]["epoch"] == epoch
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the local cluster of two nodes"]
async fn two_operators_that_die_with_any_write_change_nothing() {
    let group = Group::unsigned("operators", "operators killed", &NO_REPLICAS);
    let mut rivals = TwoLeaders::of(&group).await;
    group.begin();
    for (run, (does, phase, later)) in WRITES.into_iter().enumerate() {
        let epoch = group.epoch();
        let to = if run % 2 == 0 { "b" } else { "a" };
        // Either of them may be the first to write.
        let write = writes(phase, epoch + later);
        for which in [0, 1] {
            rivals.kill_at(which, write.clone());
        }
        group.order(&["failover", "val", "--to", to, "--no-wait"]).expect("an order");
        wait_for("a killed process", || (rivals.killed_at(&write) > 0).then_some(()));
        // Both may be killed, the second one by a write that comes too late.
        keep_fault(3);
        let (took, dead) = (rivals.killed_at(&write), rivals.restart_killed(run));
        println!("operators killed: {dead} at the write that {does}, {took} of them after it had taken effect");
        assert!((1..=dead).contains(&took), "{took} of {dead}");
        group.wait_for_handover(to, epoch);
        group.blocks(2);
    }
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn lagging_standby_is_refused_or_replays_without_signing() {
    let group = Group::new("behind", "standby behind");
    group.stage.policy("members", "Validator", "gated", "Observe", "{}");
    group.stage.healthy("members", 2);
    let node = Frozen::process(group.pid("b", "node"));
    wait_for("b to be unhealthy", || {
        let target = group.stage.target("members", "b-0")?;
        (target["verdict"] == "Unhealthy").then_some(())
    });
    let refused = group.order(&["failover", "val", "--to", "b"]).expect_err("a refusal");
    println!("standby behind: {refused}");
    assert_eq!(group.epoch(), 1, "the signer was not revoked for a standby that cannot sign");

    // Without a policy its health is unknown: it becomes the active signer, and its node catches up from below the floor.
    group.stage.kubectl(&["delete", "nhp", "members"]);
    group.blocks(10);
    let begun = group.signatures();
    let order = wait_for("the order to be accepted", || group.order(&["failover", "val", "--to", "b"]).ok());
    println!("standby behind: {order}");
    group.blocks(10);
    node.thaw();
    let handover = group.wait_for_handover("b", 1);
    let last = begun.iter().map(|line| line.height).max().unwrap_or_default();
    assert!(handover.first.height > last && handover.first.height > handover.floor);
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn restored_record_locks_out_all_signers_until_it_is_adopted() {
    let group = Group::new("restored", "record restored");
    group.blocks(4);
    let copy = get(&["sid", &group.identity])["status"].clone();
    group.order(&["failover", "val", "--to", "b"]).expect("a switch");
    group.wait_for_handover("b", 1);
    group.blocks(4);
    restore(&group, &copy);
    for member in ["a-0", "b-0"] {
        wait_for(&format!("the signer of {member} to be locked out"), || {
            let log = group.stage.kubectl(&["logs", member, "-c", "gate"]);
            log.contains("signing locked out: the signing record is older").then_some(())
        });
    }
    let (since, before) = (now(), group.signatures());
    group.blocks(20);
    let late: Vec<_> = group.signatures().into_iter().filter(|line| line.at > since).collect();
    assert_eq!(late, [], "no member signs by a restored record");
    // As in the runbook: with the highest height, and with the highest term in any log.
    let (head, epoch) = (group.blocks(0), before.iter().map(|line| line.epoch).max().unwrap_or_default());
    let adopted = group.order(&[
        "adopt",
        "val",
        "--head",
        &head.to_string(),
        "--epoch",
        &epoch.to_string(),
        "--assert",
        "both logs were read",
    ]);
    println!("record restored: {}", adopted.expect("an adoption"));
    let first = wait_for("a member to sign", || group.signatures().into_iter().find(|line| line.epoch > epoch));
    println!("record restored: {} signs again at {}, the head was {head}", first.member, first.height);
    assert!(first.height > head);
    group.check_except(1);
}

/// Overwrites the signing record like a restored backup, as a user that admission control accepts.
fn restore(group: &Group, status: &Value) {
    let user = operator(&group.stage.system);
    wait_for("the record to be restored", || {
        // A signer may write in between.
        let mut object = get(&["sid", &group.identity]);
        object["status"] = status.clone();
        run_with(&["replace", "--subresource=status", "--as", &user, "-f", "-"], &object.to_string()).ok()
    });
}
