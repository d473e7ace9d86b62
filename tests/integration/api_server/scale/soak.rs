//! Rounds of faults at ten thousand pods. What the operator did is taken from the API server's audit log.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::{StreamExt, future::join_all};
use jiff::Timestamp;
use kube::{
    Api,
    api::{ListParams, WatchEvent, WatchParams},
};
use mainstay_resources::{NetworkLedger, NodeRemediation, Phase};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::fleet::{AT_ONCE, Fleet, MACHINES, MOST_MEGABYTES, NETWORKS, PODS, POLICIES, Replica, seconds_until};
use crate::api_server::fixtures::{process::peak_megabytes, server::ApiServer};

const SIZE: u32 = 10_000;
/// The actions of a policy in a day.
const BUDGET: usize = 4;
const ROUND: Duration = Duration::from_secs(200);
/// The hung pods of the policy that has more of them than its budget allows to restart.
const TOO_MANY: [u32; BUDGET + 2] = [9_849, 9_649, 9_449, 9_249, 9_049, 8_849];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes an hour; needs the real API server (KUBEBUILDER_ASSETS)"]
async fn soak() {
    let read = |name, default: u32| std::env::var(name).map_or(default, |number| number.parse().unwrap());
    let (first, rounds) = (read("FIRST_ROUND", 0), read("ROUNDS", 18));
    let mut server = ApiServer::real().await;
    // The polls are those of the preset. Shorter waits make room for more faults.
    let fields = json!({
        "rules": [{"name": "preset/silent", "signal": "reachable", "below": 1, "for": "25s"}],
        "remediation": {"restart": {"within": "5m"}},
        "guard": {"warmUp": "10s", "budget": [{"actions": BUDGET, "per": "24h"}],
            "storm": {"targets": 10, "per": "10m", "cooldown": "10m"}},
    });
    let fleet = Fleet::start(&server, &fields).await;
    fleet.add(0..SIZE).await;
    let mut replicas = [(); 2].map(|()| Replica::start(&server));
    seconds_until("all healthy", 2_000, async || fleet.healthy().await == u64::from(SIZE)).await;
    let mut hung: BTreeMap<_, _> = TOO_MANY.map(|pod| (pod, tokio::spawn(hang(fleet.clone(), pod)))).into();
    let mut memory = 0;
    for round in first..first + rounds {
        let begun = Instant::now();
        // In each of ten networks, one pod more than may be restarted at once.
        let networks = (0..10).map(|of| (round * 10 + of) % (NETWORKS - 1));
        let pods: Vec<_> = networks
            .flat_map(|network| (0..3).map(move |of| round * POLICIES + of * NETWORKS + network))
            .collect();
        hung.extend(pods.iter().map(|pod| (*pod, tokio::spawn(hang(fleet.clone(), *pod)))));
        let machine = (round * 7..MACHINES)
            .find(|machine| pods.iter().chain(&TOO_MANY).all(|pod| pod % MACHINES != *machine))
            .unwrap();
        fleet.machine(machine, "Unknown").await;
        fleet.nodes.silent.lock().unwrap().extend((0..SIZE).filter(|pod| pod % MACHINES == machine));

        let fault = ["leader", "API server", "both replicas", "leader and API server"][round as usize % 4];
        let leading = join_all(replicas.iter().map(|replica| replica.metric("mainstay_leader "))).await;
        announced(&fleet, 1 + round as usize % 5 * 5).await;
        for (replica, leads) in replicas.iter_mut().zip(leading) {
            memory = memory.max(peak_megabytes(replica.pid()));
            if fault == "both replicas" || (leads == 1 && fault.contains("leader")) {
                replica.0.process().restart();
            }
        }
        if fault.contains("API server") {
            server.restart().await;
        }
        fleet.nodes.silent.lock().unwrap().retain(|pod| pod % MACHINES != machine);
        let report = tokio::spawn(explain_backlog(fleet.clone()));
        let cleared = seconds_until("the backlog", 3_000, async || {
            let left = TOO_MANY.iter().filter(|pod| !hung[pod].is_finished()).count() as u64;
            pods.iter().all(|pod| hung[pod].is_finished()) && fleet.healthy().await + left >= u64::from(SIZE)
        })
        .await;
        report.abort();
        fleet.machine(machine, "True").await;
        let removed = removals(&server);
        println!(
            "round {round}, killed {fault}: all healthy after {cleared:.0} s; {} restarts so far, at most {memory} MB",
            removed.len()
        );
        assert!(removed.keys().all(|pod| hung.contains_key(pod)), "a pod was restarted that did not hang");
        assert!(cleared <= 120.0, "the backlog lasted too long");
        sleep_until(begun + ROUND).await;
        memory = replicas.iter().map(|replica| peak_megabytes(replica.pid())).fold(memory, u64::max);
        let restarted = hung.values().filter(|task| task.is_finished()).count();
        assert_eq!(spent_budget(&fleet).await, restarted, "the ledgers must count each restart once");
    }

    let (removed, mut outages) = (removals(&server), Vec::new());
    for (pod, task) in hung.into_iter().filter(|(_, task)| task.is_finished()) {
        let (noticed, back) = task.await.unwrap();
        // A killed API server may have applied an eviction without logging it.
        outages.push((pod, removed.get(&pod).copied().unwrap_or(noticed)..back));
    }
    let most = |same: &dyn Fn(usize, usize) -> bool| {
        (0..outages.len()).map(|a| (0..outages.len()).filter(|b| same(a, *b)).count()).max().unwrap()
    };
    let shares = |a: usize, b: usize, groups| outages[a].0 % groups == outages[b].0 % groups;
    let at_once = most(&|a, b| shares(a, b, NETWORKS) && outages[b].1.contains(&outages[a].1.start));
    let spent = most(&|a, b| shares(a, b, POLICIES));
    let networks: BTreeSet<_> = outages.iter().map(|(pod, _)| pod % NETWORKS).collect();
    println!(
        "{} restarts in {} networks; at most {at_once} at once in a network and {spent} in a policy; {memory} MB",
        outages.len(),
        networks.len()
    );
    assert!(at_once <= AT_ONCE && spent <= BUDGET);
    assert!(memory <= MOST_MEGABYTES, "{memory} MB");
}

/// Waits until that many restarts are announced in the journal. A crash is hardest to recover from right then, because the
/// next leader cannot know whether the eviction was sent.
async fn announced(fleet: &Fleet, restarts: usize) {
    let journal = Api::<NodeRemediation>::all(fleet.client.clone());
    let mut acting = BTreeSet::new();
    let watch = async {
        // A watch from version 0 begins with the present state, so one that breaks loses nothing that still holds.
        loop {
            match journal.watch(&WatchParams::default().timeout(20), "0").await {
                Ok(events) => {
                    let mut events = events.boxed();
                    while let Some(Ok(event)) = events.next().await {
                        if let WatchEvent::Added(entry) | WatchEvent::Modified(entry) = event
                            && entry.phase() == Phase::Acting
                            && acting.insert(entry.metadata.uid)
                            && acting.len() >= restarts
                        {
                            return;
                        }
                    }
                }
                Err(error) => println!("watch of the journal: {error}"),
            }
            sleep(Duration::from_millis(200)).await;
        }
    };
    timeout(ROUND, watch).await.expect("too few restarts began");
}

async fn spent_budget(fleet: &Fleet) -> usize {
    let ledgers = Api::<NetworkLedger>::all(fleet.client.clone()).list(&ListParams::default()).await.unwrap();
    ledgers.iter().map(|ledger| ledger.spec.actions.len()).sum()
}

/// Prints every 10 s what the targets wait for, and shortly before the time is up all that is still waiting.
async fn explain_backlog(fleet: Fleet) {
    let begun = Instant::now();
    for seconds in (10..=100).step_by(10) {
        sleep_until(begun + Duration::from_secs(seconds)).await;
        println!("  after {seconds} s: {:?}", count_waiting(&fleet).await);
    }
    for (plural, field) in [("nodehealthpolicies", "targets"), ("noderemediations", "timeline")] {
        let list = fleet.send("GET", &format!("/apis/mainstay.dev/v1alpha1/{plural}"), Value::Null).await;
        for object in list["items"].as_array().into_iter().flatten() {
            let status = &object["status"];
            if status["phase"] != "Succeeded" && status[field].get(0).is_some() {
                println!("{}: {}", object["metadata"]["name"], status[field]);
            }
        }
    }
}

/// The targets that the policies list as not healthy, by the guard that blocks them or else by their verdict.
async fn count_waiting(fleet: &Fleet) -> BTreeMap<String, u32> {
    let policies = fleet.send("GET", "/apis/mainstay.dev/v1alpha1/nodehealthpolicies", Value::Null).await;
    let mut counts = BTreeMap::new();
    for policy in policies["items"].as_array().into_iter().flatten() {
        for target in policy["status"]["targets"].as_array().into_iter().flatten() {
            let reason = target["guard"].as_str().or_else(|| target["verdict"].as_str()).unwrap_or_default();
            *counts.entry(reason.to_owned()).or_default() += 1;
        }
    }
    counts
}

/// Lets a pod hang until it is evicted, and replaces it as its workload would. Returns when it went and came back.
async fn hang(fleet: Fleet, pod: u32) -> (Timestamp, Timestamp) {
    let path = format!("{PODS}/node-{pod}");
    fleet.nodes.silent.lock().unwrap().insert(pod);
    while fleet.send("GET", &path, Value::Null).await["metadata"]["deletionTimestamp"].is_null() {
        sleep(Duration::from_secs(2)).await;
    }
    let noticed = Timestamp::now();
    fleet.send("DELETE", &path, json!({"gracePeriodSeconds": 0})).await;
    sleep(Duration::from_secs(3)).await;
    fleet.nodes.silent.lock().unwrap().remove(&pod);
    fleet.create(pod).await;
    (noticed, Timestamp::now())
}

/// When each pod was removed. Fails if one was removed twice.
fn removals(server: &ApiServer) -> BTreeMap<u32, Timestamp> {
    let mut removed = BTreeMap::new();
    for line in server
        .audit_log()
        .lines()
        .filter(|line| line.contains("/eviction") || line.contains("\"verb\":\"delete\""))
    {
        let request: Value = serde_json::from_str(line).unwrap();
        if request["objectRef"]["resource"] == "pods" && request["responseStatus"]["code"].as_u64() < Some(300) {
            let pod = request["objectRef"]["name"].as_str().unwrap()["node-".len()..].parse().unwrap();
            let at = request["stageTimestamp"].as_str().unwrap().parse().unwrap();
            assert_eq!(removed.insert(pod, at), None, "node-{pod} was removed twice");
        }
    }
    removed
}
