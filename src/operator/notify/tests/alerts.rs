//! Active alerts, under paused time.

use std::{collections::BTreeSet, sync::atomic::Ordering, time::Duration};

use jiff::Timestamp;
use tokio::time::{Instant, sleep};

use super::{
    page,
    script::{Script, names, refused},
};
use crate::notify::{Alert, Delivery, Notifier};

fn alert(key: &str) -> Alert {
    Alert { sinks: names(&["a"]), notice: page(key) }
}

fn sync(notifier: &Notifier, keys: &[&str]) {
    notifier.sync("owner", keys.iter().map(|key| alert(key)).collect(), |_| false, Timestamp::UNIX_EPOCH);
}

fn firing(sink: &Script) -> usize {
    sink.posts().iter().filter(|(_, firing, _)| *firing).count()
}

#[tokio::test(start_paused = true)]
async fn active_alert_and_then_its_end_are_repeated() {
    let sink = Script::default();
    let notifier = sink.notifier();
    sync(&notifier, &["k"]);
    sleep(Duration::from_secs(3600)).await;
    let sent = firing(&sink);
    assert!((59..=61).contains(&sent), "{sent}: a restarted receiver must get it again within a minute");
    sync(&notifier, &[]);
    sleep(Duration::from_secs(3600)).await;
    let ends = sink.posts().len() - sent;
    assert_eq!(firing(&sink), sent);
    assert!((5..=7).contains(&ends), "{ends} times, over five minutes");
}

#[tokio::test(start_paused = true)]
async fn alerts_reach_a_sink_after_an_hour_of_downtime() {
    let sink = Script::default();
    sink.broken.store(true, Ordering::Relaxed);
    let notifier = sink.notifier();
    let keys: Vec<_> = (0..100).map(|key| format!("policy-{key}")).collect();
    let all: Vec<_> = keys.iter().map(String::as_str).collect();
    sync(&notifier, &all);
    sleep(Duration::from_secs(3600)).await;
    let before = sink.posts().len();
    sink.broken.store(false, Ordering::Relaxed);
    sleep(Duration::from_secs(61)).await;
    let heard: BTreeSet<_> = sink.keys().split_off(before).into_iter().collect();
    assert_eq!(heard, keys.into_iter().collect());
}

#[tokio::test(start_paused = true)]
async fn alert_is_delivered_only_when_a_sink_accepted_it() {
    let sink = Script::default();
    sink.broken.store(true, Ordering::Relaxed);
    let notifier = sink.notifier();
    let start = Instant::now();
    assert_eq!(notifier.fire("owner", alert("k")).await, Ok(Delivery::GaveUp { why: "a: busy".into() }));
    assert!(start.elapsed() >= Duration::from_secs(60));
    sink.broken.store(false, Ordering::Relaxed);
    assert_eq!(notifier.fire("owner", alert("k")).await, Ok(Delivery::Delivered));
    let known = notifier.fire("owner", alert("k")).await;
    assert_eq!(known, Ok(Delivery::Delivered), "a sink has it already");
    let stranger = Alert { sinks: names(&["typo"]), notice: page("other") };
    assert_eq!(notifier.fire("owner", stranger).await, Ok(Delivery::NoSink));
}

#[tokio::test(start_paused = true)]
async fn end_of_an_unsent_alert_is_not_sent() {
    let sink = Script::default();
    let notifier = sink.notifier();
    sync(&notifier, &["k"]);
    sync(&notifier, &[]);
    sleep(Duration::from_secs(600)).await;
    assert_eq!(sink.keys(), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn end_is_sent_only_if_the_sink_may_have_the_alert() {
    for hangs in [false, true] {
        let sink = Script::default();
        (if hangs { &sink.hangs } else { &sink.broken }).store(true, Ordering::Relaxed);
        let notifier = sink.notifier();
        sync(&notifier, &["k"]);
        sleep(Duration::from_secs(601)).await;
        sink.hangs.store(false, Ordering::Relaxed);
        sink.broken.store(false, Ordering::Relaxed);
        sync(&notifier, &[]);
        // A hanging request is aborted only at its deadline.
        sleep(Duration::from_secs(700)).await;
        assert_eq!(sink.posts().iter().any(|(_, firing, _)| !firing), hangs);
    }
}

#[tokio::test(start_paused = true)]
async fn alerts_of_a_former_leader_are_ended_when_over() {
    let (sink, at) = (Script::default(), Timestamp::UNIX_EPOCH);
    let notifier = sink.notifier();
    let Alert { sinks, notice } = alert("over");
    notifier.inherit(vec![crate::notify::StoredAlert {
        owner: "owner".into(),
        sinks,
        pending: Vec::new(),
        notice,
    }]);
    sync(&notifier, &["stands"]);
    sleep(Duration::from_secs(1)).await;
    assert_eq!(sink.posts().len(), 1, "its owner may still find it again");
    notifier.end_unconfirmed("owner", |_| false, at);
    sleep(Duration::from_secs(1)).await;
    let posts: BTreeSet<_> = sink.posts().into_iter().map(|(key, firing, _)| (key, firing)).collect();
    assert_eq!(posts, BTreeSet::from([("stands".to_owned(), true), ("over".to_owned(), false)]));
    // Another replica leads now, which repeats and ends the active alerts.
    notifier.hand_over();
    sleep(Duration::from_mins(15)).await;
    assert_eq!(firing(&sink), 1);
    assert!(sink.posts().iter().all(|(key, firing, _)| *firing || key == "over"));
}

#[tokio::test(start_paused = true)]
async fn sync_keeps_other_owners_and_undecided_alerts() {
    let (sink, at) = (Script::default(), Timestamp::UNIX_EPOCH);
    let notifier = sink.notifier();
    sync(&notifier, &["k"]);
    drop(notifier.fire("owner", alert("being-sent")));
    sleep(Duration::from_secs(1)).await;
    notifier.end_all("another owner", at);
    notifier.sync("owner", vec![], |key| key == "being-sent", at);
    sleep(Duration::from_secs(1)).await;
    let ended: Vec<_> = sink.posts().into_iter().filter(|(_, firing, _)| !firing).map(|(key, ..)| key).collect();
    assert_eq!(ended, ["k"]);
}

#[tokio::test(start_paused = true)]
async fn rejected_alert_is_retried_later() {
    let sink = Script::default().then(refused());
    let notifier = sink.notifier();
    assert_eq!(notifier.fire("owner", alert("k")).await, Ok(Delivery::GaveUp { why: "a: nonsense".into() }));
    sleep(Duration::from_secs(601)).await;
    assert_eq!(sink.keys(), ["k", "k"]);
}

#[tokio::test(start_paused = true)]
async fn alert_that_ends_before_the_list_of_the_former_leader_is_read_gets_its_end() {
    let sink = Script::default();
    let notifier = sink.notifier();
    notifier.expect_inheritance();
    sync(&notifier, &["k"]);
    sync(&notifier, &[]);
    let Alert { sinks, notice } = alert("k");
    notifier.inherit(vec![crate::notify::StoredAlert {
        owner: "owner".into(),
        sinks,
        pending: Vec::new(),
        notice,
    }]);
    notifier.end_unconfirmed("owner", |_| false, Timestamp::UNIX_EPOCH);
    sleep(Duration::from_secs(1)).await;
    let posts: Vec<_> = sink.posts().into_iter().map(|(key, firing, _)| (key, firing)).collect();
    assert_eq!(posts, [("k".to_owned(), false)]);
}
