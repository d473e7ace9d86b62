use std::{sync::Arc, time::Duration};

use mainstay_core::signal::Mono;
use mainstay_core::signal::Wall;
use mainstay_net::{Clock, Transport};
use mainstay_resources::Network;
use serde_json::{Value, json};

use super::*;
use crate::cluster::fake::{Answer, Fake, Line};

const PATH: &str = "/apis/mainstay.dev/v1alpha1/networks";

/// Begins at 0, and follows paused time.
struct TestClock(tokio::time::Instant);

impl Clock for TestClock {
    fn mono(&self) -> Mono {
        Mono(self.0.elapsed().as_millis().try_into().unwrap())
    }

    fn wall(&self) -> Wall {
        Wall(0)
    }
}

/// A running watch in paused time.
struct Rig {
    store: Store<Network>,
    fake: Arc<Fake>,
    restarts: Family<WatchKind, Counter>,
    clock: Arc<TestClock>,
    task: tokio::task::JoinHandle<()>,
}

impl Rig {
    fn new(answers: impl IntoIterator<Item = Answer>) -> Self {
        let (client, fake) = Fake::answering(answers);
        let clock = Arc::new(TestClock(tokio::time::Instant::now()));
        let process = Environment::new(clock.clone(), Transport::Sockets, 1);
        let env = WatchEnv { client, process, restarts: Family::default() };
        let (store, run) = watch::<Network>(&env, "networks", &[]);
        Self { store, fake, restarts: env.restarts, clock, task: tokio::spawn(run) }
    }

    async fn after(&self, seconds: u64) {
        tokio::time::sleep(Duration::from_secs(seconds)).await;
    }

    /// Name and version of the cached objects.
    fn known(&self) -> Vec<String> {
        let known = self.store.list();
        known.iter().map(|network| format!("{}@{}", name(network), version(network))).collect()
    }

    /// The requests: "LIST", or "WATCH" with the starting version.
    fn asked(&self) -> Vec<String> {
        let asked = |query: &str| match query.split_once("&resourceVersion=") {
            Some((query, version)) if query.starts_with("watch=true") => format!("WATCH {version}"),
            _ => "LIST".to_owned(),
        };
        self.fake.requests().iter().map(|request| asked(request.query())).collect()
    }

    /// Lists and failures.
    fn restarts(&self) -> u64 {
        self.restarts.get_or_create(&WatchKind { kind: "networks" }).get()
    }

    fn age(&self) -> Option<u64> {
        self.store.age(self.clock.mono())
    }
}

impl Drop for Rig {
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn name(network: &Network) -> &str {
    network.metadata.name.as_deref().unwrap_or_default()
}

fn version(network: &Network) -> &str {
    network.metadata.resource_version.as_deref().unwrap_or_default()
}

fn network(name: &str, version: u32) -> Value {
    json!({
        "apiVersion": "mainstay.dev/v1alpha1", "kind": "Network",
        "metadata": {"name": name, "uid": format!("uid-{name}"), "resourceVersion": version.to_string()},
        "spec": {"family": "CometBFT", "chainId": "hub-1", "blockTime": "6s"},
    })
}

fn broken(name: &str, version: u32) -> Value {
    let mut network = network(name, version);
    network["spec"]["blockTime"] = json!("soon");
    network
}

fn list(version: u32, items: &[Value]) -> Answer {
    Answer::json(
        200,
        json!({"kind": "NetworkList", "apiVersion": "mainstay.dev/v1alpha1",
        "metadata": {"resourceVersion": version.to_string()}, "items": items}),
    )
}

fn bookmark(version: u32) -> Line {
    let metadata = json!({"resourceVersion": version.to_string()});
    Line::event(
        "BOOKMARK",
        &json!({"kind": "Network", "apiVersion": "mainstay.dev/v1alpha1", "metadata": metadata}),
    )
}

fn expired() -> Line {
    Line::event(
        "ERROR",
        &json!({"kind": "Status", "status": "Failure", "code": 410, "reason": "Expired",
        "message": "too old resource version"}),
    )
}

/// A watch without events.
fn idle() -> Answer {
    Answer::Watch(vec![Line::Pause(25_000)])
}

#[tokio::test(start_paused = true)]
async fn watch_starts_after_a_paged_list() {
    let page = json!({"kind": "NetworkList", "apiVersion": "v1", "metadata": {"continue": "more"},
        "items": [network("a", 1)]});
    let events = Answer::Watch(vec![
        Line::event("ADDED", &network("c", 11)),
        Line::event("MODIFIED", &network("a", 12)),
        Line::event("DELETED", &network("b", 13)),
        bookmark(20),
        Line::Pause(25_000),
    ]);
    let rig = Rig::new([Answer::json(200, page), list(10, &[network("b", 2)]), events, idle()]);
    assert_eq!(
        (rig.store.is_ready(), rig.store.waiting(), rig.age()),
        (false, Some("the first list".into()), None)
    );
    rig.store.ready().await;
    rig.after(1).await;
    assert_eq!(rig.known(), ["a@12", "c@11"]);
    assert_eq!(rig.store.waiting(), None);
    let requests = rig.fake.requests();
    assert_eq!(requests[0].uri.path(), PATH);
    assert_eq!((requests[0].query(), requests[1].query()), ("limit=500", "limit=500&continue=more"));
    assert_eq!(requests[2].query(), "watch=true&timeoutSeconds=25&allowWatchBookmarks=true&resourceVersion=10");
    rig.after(30).await;
    assert_eq!(rig.asked(), ["LIST", "LIST", "WATCH 10", "WATCH 20"], "it continues from the bookmark");
    assert_eq!(rig.restarts(), 1);
}

#[tokio::test(start_paused = true)]
async fn idle_cache_stays_fresh() {
    let rig = Rig::new([list(10, &[]), idle(), idle(), idle(), idle()]);
    for _ in 0..90 {
        rig.after(1).await;
        assert!(rig.age().unwrap() <= 26_000);
    }
}

#[tokio::test(start_paused = true)]
async fn subscribers_get_every_change_once() {
    let (first, second) = (network("a", 11), network("a", 12));
    let events = vec![Line::Pause(5_000), Line::event("MODIFIED", &first), Line::event("MODIFIED", &second)];
    let rig = Rig::new([list(10, &[network("a", 1), network("b", 1)]), Answer::Watch(events)]);
    let mut changes = rig.store.subscribe();
    let names = |keys: Vec<Key>| keys.into_iter().map(|key| key.to_string()).collect::<Vec<_>>();
    assert_eq!(names(changes.changed().await), ["a", "b"]);
    rig.after(6).await;
    assert_eq!(names(changes.changed().await), ["a"]);
    assert!(tokio::time::timeout(Duration::from_secs(1), changes.changed()).await.is_err());
    assert_eq!(names(rig.store.subscribe().changed().await), ["a", "b"], "a late subscriber gets all objects");
}

#[tokio::test(start_paused = true)]
async fn new_list_reports_only_what_has_changed() {
    let first = list(10, &[network("a", 1), network("b", 1), network("c", 1)]);
    let watch = Answer::Watch(vec![Line::Pause(5_000), expired()]);
    let rig = Rig::new([first, watch, list(50, &[network("a", 1), network("b", 40)]), idle()]);
    let mut changes = rig.store.subscribe();
    assert_eq!(changes.changed().await.len(), 3);
    let unchanged = rig.store.get("", "a").unwrap();
    assert_eq!(changes.changed().await.iter().map(|key| key.name.as_str()).collect::<Vec<_>>(), ["b", "c"]);
    assert!(Arc::ptr_eq(&unchanged, &rig.store.get("", "a").unwrap()));
}

#[tokio::test(start_paused = true)]
async fn watches_that_end_at_once_are_replaced_by_rare_lists() {
    let round = || [list(10, &[])].into_iter().chain(std::iter::repeat_n(Answer::Watch(Vec::new()), 2));
    let rig = Rig::new((0..200).flat_map(|_| round()));
    rig.after(120).await;
    let first = rig.asked().len();
    rig.after(300).await;
    assert!(rig.asked().len() - first <= 3 * 21, "{} requests in 300 s", rig.asked().len() - first);
    assert!(rig.store.waiting().is_some_and(|why| why.contains("ends at once")), "{:?}", rig.store.waiting());
}

#[tokio::test(start_paused = true)]
async fn watches_that_are_cut_are_counted_and_resumed() {
    let rig = Rig::new(
        [list(10, &[])].into_iter().chain(std::iter::repeat_n(Answer::Watch(vec![Line::Pause(4_000)]), 9)),
    );
    rig.after(13).await;
    assert_eq!(rig.asked(), ["LIST", "WATCH 10", "WATCH 10", "WATCH 10", "WATCH 10"]);
    assert_eq!((rig.store.waiting(), rig.restarts()), (None, 4));
}

#[tokio::test(start_paused = true)]
async fn unreadable_object_does_not_affect_others() {
    let listed = list(10, &[broken("a", 1), network("b", 2), network("c", 3)]);
    let events = vec![Line::event("MODIFIED", &broken("c", 11)), Line::Pause(20_000)];
    let rig = Rig::new([listed, Answer::Watch(events)]);
    rig.store.ready().await;
    rig.after(1).await;
    assert_eq!(rig.known(), ["b@2"], "the old version of c is dropped");
    let invalid: Vec<_> = rig.store.invalid().iter().map(|invalid| invalid.key.to_string()).collect();
    assert_eq!(invalid, ["a", "c"]);
    assert!(rig.store.invalid()[0].why.contains("soon"), "{}", rig.store.invalid()[0].why);
    assert_eq!(rig.store.waiting(), None);
}

#[tokio::test(start_paused = true)]
async fn expired_version_in_the_stream_leads_to_a_new_list() {
    let rig = Rig::new([
        list(10, &[network("a", 1), network("b", 1)]),
        Answer::Watch(vec![expired()]),
        list(50, &[network("a", 40)]),
        idle(),
    ]);
    rig.after(5).await;
    assert_eq!(rig.known(), ["a@40"]);
    assert_eq!(rig.asked(), ["LIST", "WATCH 10", "LIST", "WATCH 50"]);
}

#[tokio::test(start_paused = true)]
async fn repeated_expiry_does_not_cause_a_busy_loop() {
    let round = || [list(10, &[network("a", 1)]), Answer::Watch(vec![expired()])];
    let rig = Rig::new((0..200).flat_map(|_| round()));
    rig.after(60).await;
    let first = rig.asked().len();
    assert!(first < 24, "{first} requests in the first minute");
    rig.after(300).await;
    assert!(rig.asked().len() - first <= 2 * 21, "{} requests in 300 s", rig.asked().len() - first);
}

#[tokio::test(start_paused = true)]
async fn refused_watch_leads_to_a_new_list() {
    for refusal in [Answer::status(410, "Expired"), Answer::status(504, "Timeout"), Answer::Reset] {
        let rig = Rig::new([
            list(10, &[network("a", 1)]),
            refusal,
            list(50, &[network("a", 40)]),
            Answer::Watch(vec![Line::Pause(25_000)]),
        ]);
        rig.after(2).await;
        assert_eq!((rig.known(), rig.store.waiting()), (vec!["a@40".to_owned()], None));
        assert_eq!(rig.asked(), ["LIST", "WATCH 10", "LIST", "WATCH 50"]);
    }
}

#[tokio::test(start_paused = true)]
async fn frozen_stream_is_closed_and_restarted() {
    let frozen = Answer::Watch(vec![Line::event("MODIFIED", &network("a", 11)), Line::Freeze]);
    let rig = Rig::new([list(10, &[network("a", 1)]), frozen, list(50, &[network("a", 40)]), idle()]);
    rig.after(28).await;
    assert_eq!((rig.known(), rig.age()), (vec!["a@11".to_owned()], Some(28_000)));
    rig.after(2).await;
    assert_eq!((rig.known(), rig.restarts()), (vec!["a@40".to_owned()], 3));
    assert!(rig.age().unwrap() < 2_000);
}

#[tokio::test(start_paused = true)]
async fn hanging_list_or_watch_start_times_out() {
    let rig = Rig::new([Answer::Hang, list(10, &[]), Answer::Hang, list(50, &[network("a", 40)]), idle()]);
    rig.after(70).await;
    assert_eq!(rig.known(), ["a@40"]);
}

#[tokio::test(start_paused = true)]
async fn broken_connection_resumes_from_the_last_version() {
    let breaks = Answer::Watch(vec![Line::event("MODIFIED", &network("a", 11)), Line::Break]);
    let rig = Rig::new([list(10, &[network("a", 1)]), breaks, idle()]);
    rig.after(5).await;
    assert_eq!(rig.asked(), ["LIST", "WATCH 10", "WATCH 11"]);
    assert_eq!((rig.store.waiting(), rig.restarts()), (None, 2));
}

#[tokio::test(start_paused = true)]
async fn invalid_data_leads_to_a_new_list() {
    let garbage = Answer::Watch(vec![Line::Text("{\"type\":\"ADDED\",\"object\":7}".into())]);
    let truncated = Answer::Watch(vec![Line::Text("{\"type\":\"ADDED\",\"obj".into()), Line::Pause(25_000)]);
    let rig = Rig::new([
        Answer::text(200, "{"),
        list(10, &[]),
        garbage,
        list(50, &[network("a", 40)]),
        truncated,
        idle(),
    ]);
    rig.after(40).await;
    assert_eq!(rig.known(), ["a@40"]);
    assert_eq!(rig.asked(), ["LIST", "LIST", "WATCH 10", "LIST", "WATCH 50", "WATCH 50"]);
}

#[tokio::test(start_paused = true)]
async fn missing_permission_or_crd_is_reported() {
    let refusals = [
        (Answer::status(403, "Forbidden"), "networks: failed to list: 403 message of 403 (the operator lacks the"),
        (Answer::text(404, "404 page not found"), "networks: failed to list: 404 404 page not found (is the CRD"),
    ];
    for (refusal, expected) in refusals {
        let rig = Rig::new(std::iter::repeat_n(refusal, 1_000));
        rig.after(300).await;
        let why = rig.store.waiting().unwrap();
        assert!(why.starts_with(expected), "{why}");
        assert_eq!((rig.store.is_ready(), rig.age()), (false, None));
        assert!(rig.asked().len() < 30, "{} requests in 300 s", rig.asked().len());
    }
}

#[tokio::test(start_paused = true)]
async fn watch_starts_once_permission_is_granted() {
    let rig = Rig::new([Answer::status(403, "Forbidden"), list(10, &[network("a", 1)]), idle()]);
    rig.store.ready().await;
    rig.after(1).await;
    assert_eq!((rig.known(), rig.store.waiting()), (vec!["a@1".to_owned()], None));
}

#[tokio::test(start_paused = true)]
async fn retry_after_is_respected() {
    let busy = Answer::detailed(429, "TooManyRequests", json!({"retryAfterSeconds": 20}));
    let rig = Rig::new([busy, list(10, &[]), idle()]);
    rig.after(19).await;
    assert_eq!(rig.asked().len(), 1);
    rig.after(2).await;
    assert_eq!(rig.asked().len(), 3);
}

#[tokio::test(start_paused = true)]
async fn state_of_a_restored_etcd_is_accepted() {
    let rig = Rig::new([
        list(900, &[network("a", 880), network("b", 890)]),
        Answer::Watch(vec![Line::Freeze]),
        list(100, &[network("a", 80)]),
        Answer::Watch(vec![Line::event("MODIFIED", &network("a", 101)), Line::Pause(25_000)]),
    ]);
    rig.after(35).await;
    assert_eq!(rig.known(), ["a@101"]);
}

#[tokio::test(start_paused = true)]
async fn lists_are_repeated_regularly() {
    let rig = Rig::new([list(10, &[])].into_iter().chain(std::iter::repeat_n(idle(), 100)));
    rig.after(599).await;
    assert_eq!((rig.restarts(), rig.asked()[1..].contains(&"LIST".into())), (1, false));
    rig.after(330).await;
    assert!(rig.asked()[1..].contains(&"LIST".into()));
}

#[tokio::test(start_paused = true)]
async fn several_namespaces_share_one_store() {
    let pod = |namespace: &str| json!({"metadata": {"namespace": namespace, "name": "val-0", "uid": namespace, "resourceVersion": "1"}});
    let (client, fake) = Fake::answering([list(10, &[pod("a")]), Answer::status(403, "Forbidden")]);
    let env = WatchEnv {
        client,
        process: Environment::new(Arc::new(TestClock(tokio::time::Instant::now())), Transport::Sockets, 1),
        restarts: Family::default(),
    };
    let (store, run) = watch::<mainstay_core::pod::PodView>(&env, "pods", &["b".into(), "a".into(), "b".into()]);
    let task = tokio::spawn(run);
    tokio::time::sleep(Duration::from_millis(10)).await;
    let mut paths: Vec<_> = fake.requests().iter().map(|request| request.uri.path().to_owned()).collect();
    paths.truncate(2);
    assert_eq!(paths, ["/api/v1/namespaces/a/pods", "/api/v1/namespaces/b/pods"]);
    assert_eq!(store.get("a", "val-0").map(|pod| pod.uid.clone()).as_deref(), Some("a"));
    assert!(!store.is_ready());
    let why = store.waiting().unwrap();
    assert!(why.starts_with("pods in b: failed to list: 403"), "{why}");
    assert_eq!(store.age(Mono(9)), None);
    task.abort();
}

#[tokio::test(start_paused = true)]
async fn list_removes_missing_objects_of_its_own_namespace_only() {
    let store = Store::<mainstay_core::pod::PodView>::new("pods", &["a".into(), "b".into()]);
    let list = |namespace: &str, names: &[&str], at| {
        let pod = |name| json!({"metadata": {"namespace": namespace, "name": name, "uid": name}}).to_string();
        let pods = names.iter().map(|name| store.decode(&serde_json::from_str(&pod(name)).unwrap()));
        store.replace(Some(&namespace.to_owned()), pods.collect(), Mono(at));
    };
    list("a", &["val-0", "val-1"], 100);
    list("b", &["val-9"], 120);
    list("a", &["val-0", "val-2"], 140);
    assert_eq!(store.list().iter().map(|pod| pod.name.clone()).collect::<Vec<_>>(), ["val-0", "val-2", "val-9"]);
    assert_eq!(store.age(Mono(150)), Some(30), "that of the oldest stream");
}
