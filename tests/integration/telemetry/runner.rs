//! Polls of many targets that must not affect each other.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

use mainstay_core::signal::{Mono, Poll, Signal, Unknown, Value, Wall};
use mainstay_net::Clock;
use mainstay_telemetry::{Asks, Probe, Runner, SIMULTANEOUS_POLLS, Source};
use mainstay_test_support::wait::PATIENCE;
use tokio::{
    sync::{mpsc, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use crate::telemetry::{
    clock,
    fake_node::{Reaction, Server},
    faulty_answers, node, value_of,
};

const EVERY: Duration = Duration::from_secs(1);

/// Virtual time.
struct Virtual(Instant);

impl Clock for Virtual {
    fn mono(&self) -> Mono {
        Mono(u64::try_from(self.0.elapsed().as_millis()).unwrap())
    }

    fn wall(&self) -> Wall {
        Wall(0)
    }
}

/// A source that is slow or panics.
#[derive(Clone, Default)]
struct FakeSource {
    takes: Duration,
    panics: bool,
    /// Its namespace.
    share: &'static str,
    now: Arc<AtomicUsize>,
    most: Arc<AtomicUsize>,
    longest_delay: Arc<AtomicU64>,
}

/// Counts a running poll, however it ends.
struct RunningPoll<'a>(&'a FakeSource);

impl<'a> RunningPoll<'a> {
    fn begin(source: &'a FakeSource) -> Self {
        source.most.fetch_max(source.now.fetch_add(1, SeqCst) + 1, SeqCst);
        Self(source)
    }
}

impl Drop for RunningPoll<'_> {
    fn drop(&mut self) {
        self.0.now.fetch_sub(1, SeqCst);
    }
}

impl Source for FakeSource {
    fn signals(&self) -> &[Signal] {
        &[Signal::Head]
    }

    fn note_delay(&mut self, delay: u64, _now: Mono) {
        self.longest_delay.fetch_max(delay, SeqCst);
    }

    async fn poll(&mut self, clock: &dyn Clock, _asks: &[u64]) -> Poll {
        let asked_at = clock.mono();
        let _running = RunningPoll::begin(self);
        assert!(!self.panics, "on purpose");
        tokio::time::sleep(self.takes).await;
        Poll {
            asked_at,
            observed_at: clock.mono(),
            values: vec![(Signal::Head, Ok(Value::Whole(7))), (Signal::Reachable, Ok(Value::Whole(1)))],
            ..Poll::default()
        }
    }
}

/// No requested heights.
fn asks() -> Asks {
    watch::channel(Arc::from([])).1
}

/// Runs the sources for this many virtual seconds and returns the polls of each.
async fn run(sources: Vec<FakeSource>, simultaneous: usize, seconds: u64) -> BTreeMap<usize, Vec<Poll>> {
    let (out, mut polls) = mpsc::channel(16);
    let runner = Runner::new(Arc::new(Virtual(Instant::now())), out, simultaneous);
    let stop = CancellationToken::new();
    for (key, source) in sources.into_iter().enumerate() {
        tokio::spawn(runner.run(
            Probe { key, share: source.share.into(), source, every: EVERY, repeats_failures: false, asks: asks() },
            stop.clone(),
        ));
    }
    drop(runner);
    tokio::spawn(async move {
        tokio::time::sleep(Duration::from_secs(seconds)).await;
        stop.cancel();
    });
    let mut reported: BTreeMap<usize, Vec<Poll>> = BTreeMap::new();
    // Ends when the last probe has dropped its sender.
    while let Some((key, poll)) = polls.recv().await {
        reported.entry(key).or_default().push(poll);
    }
    reported
}

#[tokio::test(start_paused = true)]
async fn polls_are_regular_and_spread_over_the_interval() {
    let reported = run(vec![FakeSource::default(); 1000], SIMULTANEOUS_POLLS, 10).await;
    assert_eq!(reported.len(), 1000);
    assert!(reported.values().all(|polls| (9..=11).contains(&polls.len())));
    let mut at: BTreeMap<u64, usize> = BTreeMap::new();
    for poll in reported.values().flatten() {
        *at.entry(poll.asked_at.0 % 1000).or_default() += 1;
    }
    // 25 offsets in the interval, so 40 targets at each on average, in 10 rounds; the limit allows for chance.
    assert!(at.len() == 25 && at.values().all(|fired| *fired <= 700), "most at once: {:?}", at.values().max());
}

#[tokio::test(start_paused = true)]
async fn slow_poll_skips_ticks_and_never_overlaps() {
    let slow = FakeSource { takes: Duration::from_millis(2_500), ..FakeSource::default() };
    let reported = run(vec![slow.clone()], SIMULTANEOUS_POLLS, 30).await;
    assert_eq!(slow.most.load(SeqCst), 1);
    let polls = &reported[&0];
    assert!((9..=10).contains(&polls.len()), "{}", polls.len());
    assert!(polls.windows(2).all(|pair| pair[1].asked_at.since(pair[0].asked_at) == 3_000));
}

#[tokio::test(start_paused = true)]
async fn panicking_poll_is_one_failed_poll() {
    let bad = FakeSource { panics: true, ..FakeSource::default() };
    let reported = run(vec![bad, FakeSource::default()], SIMULTANEOUS_POLLS, 10).await;
    assert!(reported[&0].len() >= 9 && reported[&1].len() >= 9);
    for poll in &reported[&0] {
        assert_eq!(value_of(poll, Signal::Head), &Err(Unknown::OurSide("the probe panicked: on purpose".into())));
    }
}

#[tokio::test(start_paused = true)]
async fn waiting_for_a_permit_does_not_count_as_latency() {
    let source = FakeSource { takes: Duration::from_millis(900), ..FakeSource::default() };
    let reported = run(vec![source.clone(); 40], 2, 30).await;
    assert_eq!(source.most.load(SeqCst), 2 + 8, "beside the common ones, each namespace has eight");
    assert_eq!(reported.len(), 40);
    for poll in reported.values().flatten() {
        assert_eq!(poll.observed_at.since(poll.asked_at), 900);
    }
    // Permits are granted in order, so no target is starved.
    let (least, most) = (reported.values().map(Vec::len).min(), reported.values().map(Vec::len).max());
    assert!(most.unwrap() - least.unwrap() <= 2, "{least:?} {most:?}");
}

#[tokio::test(start_paused = true)]
async fn poll_is_delayed_by_waiting_for_a_permit_and_not_by_its_slow_target() {
    // Ten polls at once, so each of 40 waits for three others.
    for (targets, millis, delays) in [(40, 900, 1_700..=2_700), (10, 2_500, 0..=1)] {
        let source = FakeSource { takes: Duration::from_millis(millis), ..FakeSource::default() };
        run(vec![source.clone(); targets], 2, 30).await;
        let longest = source.longest_delay.load(SeqCst);
        assert!(delays.contains(&longest), "{targets} targets: {longest} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn silent_targets_do_not_delay_those_that_answer() {
    let quick = || FakeSource { takes: Duration::from_millis(10), ..FakeSource::default() };
    // Of another namespace, with the longest timeout.
    let silent = FakeSource { takes: Duration::from_secs(30), share: "crowd", ..FakeSource::default() };
    let mut sources = vec![quick(); 8];
    sources.extend(vec![silent; 400]);
    let reported = run(sources, 4, 30).await;
    assert!((0..8).all(|index| reported[&index].len() >= 28), "{:?}", reported[&0].len());
    // Of the same namespace, with the usual timeout.
    let mut sources = vec![quick(); 8];
    sources.extend(vec![FakeSource { takes: Duration::from_secs(2), ..FakeSource::default() }; 64]);
    let reported = run(sources, 16, 60).await;
    assert!((0..8).all(|index| reported[&index].len() >= 50), "{:?}", reported[&0].len());
}

#[tokio::test(start_paused = true)]
async fn thousand_targets_that_hang_at_once_are_all_polled_in_time() {
    let hung = FakeSource { takes: Duration::from_secs(3), ..FakeSource::default() };
    run([vec![hung.clone(); 1_000], vec![FakeSource::default(); 1_000]].concat(), SIMULTANEOUS_POLLS, 10).await;
    assert!(hung.longest_delay.load(SeqCst) <= 500);
}

#[tokio::test(start_paused = true)]
async fn probes_end_when_the_receiver_is_dropped() {
    let (out, polls) = mpsc::channel(1);
    let runner = Runner::new(Arc::new(Virtual(Instant::now())), out, 1);
    let probe = Probe {
        key: 0,
        source: FakeSource::default(),
        share: String::new(),
        every: EVERY,
        repeats_failures: false,
        asks: asks(),
    };
    drop(polls);
    tokio::time::timeout(10 * EVERY, runner.run(probe, CancellationToken::new())).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn hanging_poll_is_dropped_when_the_probe_stops() {
    let hung = FakeSource { takes: Duration::from_secs(1 << 20), ..FakeSource::default() };
    let reported = run(vec![hung], 1, 5).await;
    assert!(reported.is_empty());
}

/// All faulty nodes of the table beside healthy ones, over real sockets: each faulty node gives its one reason per poll, and
/// no poll waits for another.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn faulty_nodes_do_not_affect_healthy_ones() {
    const NEVER_ENDS: &str = "a poll that outlasts the test";
    let (out, mut polls) = mpsc::channel(16);
    let runner = Runner::new(Arc::new(clock()), out, SIMULTANEOUS_POLLS);
    let stop = CancellationToken::new();
    let mut servers = Vec::new();
    let mut names: Vec<String> = Vec::new();
    for (fault, reaction, _) in faulty_answers::table() {
        servers.push(Server::start(move |_| reaction.clone()).await);
        names.push(fault.to_owned());
    }
    servers.push(Server::start(|_| Reaction::Hang).await);
    names.push(NEVER_ENDS.into());
    for healthy in 0..3 {
        servers.push(Server::healthy().await);
        names.push(format!("healthy {healthy}"));
    }
    for (server, key) in servers.iter().zip(&names) {
        // Only the faulty nodes may time out, however busy the test machine is.
        let patient = key.starts_with("healthy") || key == NEVER_ENDS;
        let timeout = if patient { 2 * PATIENCE } else { Duration::from_millis(400) };
        let source = node(server.address, timeout);
        tokio::spawn(runner.run(
            Probe {
                repeats_failures: false,
                key: key.clone(),
                source,
                share: String::new(),
                every: Duration::from_millis(500),
                asks: asks(),
            },
            stop.clone(),
        ));
    }
    let mut reported: BTreeMap<String, usize> = BTreeMap::new();
    let rounds = async {
        while reported.len() < names.len() - 1 || reported.values().any(|polls| *polls < 4) {
            let (key, poll) = polls.recv().await.unwrap();
            let healthy = key.starts_with("healthy");
            assert_eq!(value_of(&poll, Signal::Head).is_ok(), healthy, "{key}: {poll:?}");
            *reported.entry(key).or_default() += 1;
        }
    };
    tokio::time::timeout(PATIENCE, rounds).await.expect("a target was starved");
    stop.cancel();
    assert!(!reported.contains_key(NEVER_ENDS));
}
