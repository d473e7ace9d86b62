//! The operator process is killed at each write of a remediation.

use std::{
    collections::BTreeSet,
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use mainstay_test_support::cluster::{
    rig::{kubectl, remediations, wait},
    stage::{LATER, SILENT, Stage},
};
use serde_json::Value;

use crate::cluster::{
    operator::{NO_REPLICAS, Operator, ProxiedApi, upstream},
    proxy::{Fault, Matcher, Record, Verb, request},
};

const ESCALATION: &str = "{restart: {within: 2m, attempts: 2, cooldown: 5s}, page: {}}";
const GUARD: &str = "{minHealthy: 1, warmUp: 1s, budget: [{actions: 10, per: 1h}]}";

/// One write of a repair, and its number among the writes of the same kind.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Step {
    verb: Verb,
    resource: String,
    subresource: Option<String>,
    nth: usize,
}

impl Step {
    fn matcher(&self) -> Matcher {
        let matcher = request().verb(self.verb).resource(&self.resource);
        let matcher = match &self.subresource {
            Some(subresource) => matcher.subresource(subresource),
            None => matcher,
        };
        matcher.nth(self.nth)
    }

    fn name(&self) -> String {
        let part = self.subresource.as_ref().map(|part| format!("/{part}")).unwrap_or_default();
        format!("{:?} {}{part} #{}", self.verb, self.resource, self.nth)
    }
}

/// A chain whose nodes hang one after the other, and an operator process that is killed during their repairs.
struct Sweep {
    stage: Stage,
    api: ProxiedApi,
    operator: Operator,
    run: AtomicUsize,
}

impl Sweep {
    async fn new(name: &str) -> Self {
        let stage = Stage::with(name, &[], &NO_REPLICAS);
        let api = ProxiedApi::open(&stage, "crash", upstream()).await;
        let operator = api.operator("first");
        Self { stage, api, operator, run: AtomicUsize::new(0) }
    }

    /// Creates a new policy for each run, so that earlier attempts do not count. Returns the policy and the node to hang.
    fn prepare(&self) -> (String, String) {
        let run = self.run.fetch_add(1, Ordering::Relaxed);
        if run > 0 {
            self.stage.kubectl(&["delete", "nhp", &format!("run-{}", run - 1)]);
        }
        let policy = format!("run-{run}");
        let selector = "{app: cometbft, role: full}";
        self.stage.policy_on(&policy, "FullNode", "Enforce", selector, SILENT, ESCALATION, GUARD);
        self.stage.healthy(&policy, 3);
        (policy, format!("full-{}", run % 3))
    }

    /// The writes of a repair without a fault, from the journal entry to the end.
    fn steps(&self) -> Vec<Step> {
        let (policy, victim) = self.prepare();
        let before = self.api.proxy.log().len();
        self.heal(&policy, &victim);
        let writes: Vec<Record> = self.api.proxy.log().split_off(before).into_iter().filter(is_step).collect();
        let mut steps: Vec<Step> = Vec::new();
        for Record { call, .. } in writes {
            let same = |step: &&Step| {
                (step.verb, &step.resource, &step.subresource) == (call.verb, &call.resource, &call.subresource)
            };
            let nth = steps.iter().filter(same).count() + 1;
            steps.push(Step { verb: call.verb, resource: call.resource, subresource: call.subresource, nth });
        }
        steps
    }

    /// Hangs a node, and waits for its repair.
    fn heal(&self, policy: &str, victim: &str) {
        self.stage.hang(victim);
        self.is_healed(policy, victim);
    }

    fn is_healed(&self, policy: &str, victim: &str) {
        let mine = || {
            let all = remediations(&self.stage.namespace);
            all.into_iter().filter(|found| found["spec"]["policy"]["name"] == policy).collect::<Vec<Value>>()
        };
        wait(&format!("the repair of {victim}"), LATER, || {
            let all = mine();
            let ended = |found: &Value| {
                let phase = found["status"]["phase"].as_str().unwrap_or_default();
                ["Succeeded", "Withdrawn"].contains(&phase) && found["metadata"]["finalizers"].is_null()
            };
            let healed = all.iter().any(|found| found["status"]["phase"] == "Succeeded");
            (healed && all.iter().all(ended)).then_some(())
        })
        .unwrap_or_else(|why| panic!("{why}: {:#?}", mine()));
        wait("the release of the lock", Duration::from_secs(20), || (self.stage.seats() == 0).then_some(()))
            .expect("a released lock");
    }

    /// Kills the operator process at one write of a repair, which the next process completes.
    async fn survive(&mut self, step: &Step, fault: Fault) {
        let (policy, victim) = self.prepare();
        let removed = self.stage.removals().len();
        let uid = self.uid(&victim);
        let (name, kills) = (fault.name(), fault.kills());
        let operator = self.operator.clone();
        self.api.proxy.on_kill(move || {
            let operator = operator.clone();
            async move { operator.kill() }
        });
        let before = self.api.proxy.log().len();
        self.api.proxy.on(step.matcher(), fault);
        self.stage.hang(&victim);
        let fired = request().faulted().that(move |record| record.k > before);
        self.api
            .proxy
            .wait_for(fired, Duration::from_secs(90))
            .await
            .unwrap_or_else(|error| panic!("{name} at {}: {error}", step.name()));
        if kills {
            self.operator = self.api.operator(&policy);
        }
        self.is_healed(&policy, &victim);
        let removals: Vec<_> = self.stage.removals().split_off(removed);
        let pods: BTreeSet<_> = removals.iter().map(|(pod, _)| pod.as_str()).collect();
        assert_eq!(pods, BTreeSet::from([victim.as_str()]), "{name} at {}", step.name());
        assert_eq!(removals.len(), 1, "one removal: {name} at {}: {removals:?}", step.name());
        assert_ne!(self.uid(&victim), uid, "the pod was recreated: {name} at {}", step.name());
        println!("{name:>11} at {}: repaired, one removal", step.name());
    }

    /// Activates the emergency stop between the concurrency lock and the action, which is then withdrawn.
    fn stop_in_time(&self, lock: &Step) {
        let (policy, victim) = self.prepare();
        let removed = self.stage.removals().len();
        let annotate = |stop: &'static str, system: String| {
            kubectl(&["-n", &system, "annotate", "configmap", "mainstay-stop", stop]).expect("an annotation");
        };
        // No process is killed. The proxy forwards nothing while this runs, so the stop is active before the next request.
        let system = self.stage.system.clone();
        self.api.proxy.on_kill(move || {
            let system = system.clone();
            async move { annotate("mainstay.dev/stop=drill", system) }
        });
        self.api.proxy.on(lock.matcher(), Fault::KillAfter);
        self.stage.hang(&victim);
        wait("the attempt to be withdrawn", LATER, || {
            remediations(&self.stage.namespace)
                .into_iter()
                .find(|found| found["spec"]["policy"]["name"] == policy && found["status"]["phase"] == "Withdrawn")
        })
        .map(|found| assert_eq!(found["status"]["reason"], "EmergencyStop", "{found}"))
        .expect("a withdrawn attempt");
        self.stage.blocked_by(&policy, &victim, "EmergencyStop");
        assert_eq!(self.stage.removals().len(), removed, "no pod was removed");
        annotate("mainstay.dev/stop-", self.stage.system.clone());
        self.is_healed(&policy, &victim);
        assert_eq!(self.stage.removals().len(), removed + 1);
    }

    fn uid(&self, pod: &str) -> String {
        self.stage.kubectl(&["get", "pod", pod, "-o", "jsonpath={.metadata.uid}"])
    }
}

impl Drop for Sweep {
    fn drop(&mut self) {
        self.operator.kill();
    }
}

/// Whether this is a write of a repair: journal, concurrency lock or action. Events and the policies' status do not count.
fn is_step(record: &Record) -> bool {
    let writes = matches!(record.call.verb, Verb::Create | Verb::Update | Verb::Patch | Verb::Delete);
    let part = record.call.subresource.as_deref();
    writes
        && match record.call.resource.as_str() {
            "noderemediations" | "networkledgers" => true,
            "pods" => part == Some("eviction") || record.call.verb == Verb::Delete,
            _ => false,
        }
}

/// Checks that these are all writes of a repair: the tests below kill the process at each of them.
fn is_whole(steps: &[Step]) {
    let names: Vec<_> = steps.iter().map(Step::name).collect();
    assert_eq!(
        names,
        [
            "Create noderemediations #1",
            "Update networkledgers #1",
            "Update noderemediations/status #1",
            "Create pods/eviction #1",
            "Update noderemediations/status #2",
            "Update noderemediations/status #3",
            "Update networkledgers #2",
            "Patch noderemediations #1",
        ]
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the local cluster: make e2e"]
async fn killed_around_the_act_the_next_one_ends_it_and_repeats_nothing() {
    let mut sweep = Sweep::new("crash").await;
    let steps = sweep.steps();
    is_whole(&steps);
    for (index, fault) in [
        (0, Fault::KillAfter),
        (3, Fault::KillBefore),
        (3, Fault::KillAfter),
        (3, Fault::LostAnswer),
        (4, Fault::KillAfter),
    ] {
        sweep.survive(&steps[index], fault).await;
    }
    sweep.stop_in_time(&steps[1]);
}

// C03: killed before and after each request.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the local cluster and a quarter of an hour: make e2e-full"]
async fn killed_at_every_step_the_next_one_ends_it_and_repeats_nothing() {
    let mut sweep = Sweep::new("sweep").await;
    let steps = sweep.steps();
    is_whole(&steps);
    for step in &steps {
        for fault in [Fault::KillBefore, Fault::KillAfter, Fault::LostAnswer] {
            sweep.survive(step, fault).await;
        }
    }
}
