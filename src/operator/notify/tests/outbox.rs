//! Messages, under paused time.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use tokio::time::{Instant, advance, sleep};

use super::{
    counted, page,
    script::{Script, later, names, notifier, refused},
};
use crate::{
    config::Heartbeat,
    notify::{
        Delivery, Notice, heartbeat,
        outbox::{GIVE_UP_AFTER, MOST},
    },
};

#[tokio::test(start_paused = true)]
async fn busy_sink_is_retried_with_backoff() {
    let sink = (0..8).fold(Script::default(), |sink, _| sink.then(later(None)));
    let notifier = sink.notifier();
    assert_eq!(notifier.send(&names(&["a"]), page("k")).await, Ok(Delivery::Delivered));
    let asked: Vec<_> = sink.posts().into_iter().map(|(_, _, at)| at).collect();
    assert_eq!(asked.len(), 9);
    for (pair, longest) in asked.windows(2).zip([1, 2, 4, 8, 16, 32, 60, 60]) {
        let (wait, longest) = (pair[1] - pair[0], Duration::from_secs(longest) + Duration::from_millis(1));
        assert!(longest / 2 <= wait + Duration::from_millis(1) && wait <= longest, "{wait:?} of {longest:?}");
    }
    assert_eq!(counted(&notifier.metrics, "webhook", "delivered"), 1);
}

#[tokio::test(start_paused = true)]
async fn retry_after_of_a_sink_delays_all_its_notices() {
    let sink = Script::default().then(later(Some(90)));
    let notifier = sink.notifier();
    let first = notifier.send(&names(&["a"]), page("k1"));
    sleep(Duration::from_secs(1)).await;
    let second = notifier.send(&names(&["a"]), page("k2"));
    let start = Instant::now();
    assert_eq!((first.await, second.await), (Ok(Delivery::Delivered), Ok(Delivery::Delivered)));
    assert!(start.elapsed() >= Duration::from_secs(89), "{:?}", start.elapsed());
}

#[tokio::test(start_paused = true)]
async fn notice_to_a_hanging_sink_is_given_up_after_ten_minutes() {
    let sink = Script::default();
    sink.hangs.store(true, Ordering::Relaxed);
    let notifier = sink.notifier();
    let start = Instant::now();
    let delivery = notifier.send(&names(&["a"]), page("k")).await;
    assert_eq!(delivery, Ok(Delivery::GaveUp { why: "a: no answer in time".into() }));
    assert!(start.elapsed() >= GIVE_UP_AFTER && start.elapsed() < GIVE_UP_AFTER + Duration::from_secs(1));
    assert_eq!(counted(&notifier.metrics, "webhook", "gave_up"), 1);
}

#[tokio::test(start_paused = true)]
async fn notice_with_a_too_long_retry_after_is_given_up() {
    let notifier = Script::default().then(later(Some(u64::MAX))).notifier();
    let delivery = notifier.send(&names(&["a"]), page("k")).await;
    assert_eq!(delivery, Ok(Delivery::GaveUp { why: "a: busy".into() }));
}

#[tokio::test(start_paused = true)]
async fn rejected_notice_is_not_repeated_and_blocks_no_other() {
    let sink = Script::default().then(refused());
    let notifier = sink.notifier();
    let first = notifier.send(&names(&["a"]), page("k1"));
    let second = notifier.send(&names(&["a"]), page("k2"));
    assert_eq!(first.await, Ok(Delivery::GaveUp { why: "a: nonsense".into() }));
    assert_eq!(second.await, Ok(Delivery::Delivered));
    assert_eq!(sink.keys(), ["k1", "k2"]);
}

#[tokio::test(start_paused = true)]
async fn failing_notice_does_not_delay_others() {
    let sink = Script::default().then(later(None));
    let notifier = sink.notifier();
    let sent = ["k1", "k2"].map(|key| notifier.send(&names(&["a"]), page(key)));
    for delivery in sent {
        assert_eq!(delivery.await, Ok(Delivery::Delivered));
    }
    assert_eq!(sink.keys(), ["k1", "k2", "k1"]);
}

#[tokio::test(start_paused = true)]
async fn notice_to_a_full_queue_is_given_up_at_once() {
    let sink = Script::default();
    sink.hangs.store(true, Ordering::Relaxed);
    let notifier = sink.notifier();
    let waiting: Vec<_> = (0..MOST).map(|key| notifier.send(&names(&["a"]), page(&key.to_string()))).collect();
    let mut one_too_many = notifier.send(&names(&["a"]), page("k"));
    assert_eq!(one_too_many.try_recv(), Ok(Delivery::GaveUp { why: "a: its queue is full".into() }));
    assert_eq!(counted(&notifier.metrics, "webhook", "queue_full"), 1);
    for delivery in waiting {
        assert!(matches!(delivery.await, Ok(Delivery::GaveUp { .. })));
    }
    notifier.idle().await;
}

#[tokio::test(start_paused = true)]
async fn acceptance_by_one_sink_is_a_delivery() {
    let (good, bad) = (Script::default(), Script::default().then(refused()).then(refused()));
    let notifier = notifier([("good", &good), ("bad", &bad)]);
    let both = notifier.send(&names(&["bad", "good", "unknown"]), page("k")).await;
    assert_eq!(both, Ok(Delivery::Delivered));
    notifier.idle().await;
    let neither = notifier.send(&names(&["unknown", "bad"]), page("k")).await;
    let why = "unknown: no such sink is configured; bad: nonsense".to_owned();
    assert_eq!(neither, Ok(Delivery::GaveUp { why }));
}

#[tokio::test(start_paused = true)]
async fn notice_without_a_configured_sink_is_reported() {
    let notifier = Script::default().notifier();
    assert_eq!(notifier.send(&[], page("k")).await, Ok(Delivery::NoSink));
    assert_eq!(notifier.send(&names(&["unknown"]), page("k")).await, Ok(Delivery::NoSink));
}

#[tokio::test(start_paused = true)]
async fn hanging_sink_does_not_delay_others() {
    let (good, stuck) = (Script::default(), Script::default());
    stuck.hangs.store(true, Ordering::Relaxed);
    let notifier = notifier([("good", &good), ("stuck", &stuck)]);
    let start = Instant::now();
    assert_eq!(notifier.send(&names(&["stuck", "good"]), page("k")).await, Ok(Delivery::Delivered));
    assert_eq!(start.elapsed(), Duration::ZERO);
}

#[test]
fn long_texts_are_truncated_at_character_boundaries() {
    let notice = Notice { title: "é".repeat(200), text: "x".repeat(10_000), ..page("k") }.bounded();
    assert_eq!((notice.title.len(), notice.text.len()), (256, 4096));
}

#[tokio::test(start_paused = true)]
async fn heartbeat_stops_when_the_health_check_fails_or_hangs() {
    let sink = Script::default();
    let notifier = sink.notifier();
    let metrics = notifier.metrics.clone();
    // 0: works, 1: fails, 2: hangs.
    let liveness = Arc::new(AtomicU32::new(0));
    let alive = {
        let liveness = Arc::clone(&liveness);
        move || {
            let liveness = liveness.load(Ordering::Relaxed);
            async move {
                match liveness {
                    0 => Ok(()),
                    1 => Err("no pod watch for 5 min".to_owned()),
                    _ => std::future::pending().await,
                }
            }
        }
    };
    let config = Heartbeat { every: Duration::from_secs(60), sinks: names(&["a"]) };
    let task = tokio::spawn(heartbeat(notifier, config, "ns/mainstay".into(), alive));
    sleep(Duration::from_secs(130)).await;
    assert_eq!(sink.keys(), ["heartbeat/ns/mainstay"; 3]);
    assert!(metrics.heartbeat.get() > 1.7e9);
    for blind in [1, 2] {
        liveness.store(blind, Ordering::Relaxed);
        sleep(Duration::from_secs(600)).await;
        assert_eq!(sink.keys().len(), 3);
    }
    liveness.store(0, Ordering::Relaxed);
    sleep(Duration::from_secs(130)).await;
    assert!(sink.keys().len() > 3);
    task.abort();
}

#[tokio::test(start_paused = true)]
async fn late_heartbeat_is_given_up() {
    let sink = Script::default();
    sink.hangs.store(true, Ordering::Relaxed);
    let notifier = sink.notifier();
    let metrics = notifier.metrics.clone();
    let config = Heartbeat { every: Duration::from_secs(60), sinks: names(&["a"]) };
    let task = tokio::spawn(heartbeat(notifier, config, "a".into(), || async { Ok(()) }));
    tokio::task::yield_now().await;
    advance(Duration::from_secs(59)).await;
    assert_eq!(counted(&metrics, "webhook", "gave_up"), 0);
    sleep(Duration::from_secs(2)).await;
    assert_eq!(counted(&metrics, "webhook", "gave_up"), 1, "after one period, not after ten minutes");
    assert!(metrics.heartbeat.get().abs() < f64::EPSILON);
    task.abort();
}
