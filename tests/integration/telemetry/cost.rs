//! What the polls of a healthy node cost it, and that the rare questions lose no signal.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::Duration,
};

use mainstay_core::{
    policy::{Reference, Source as Asked, SourceKind},
    signal::{Poll, Signal, Unknown, Value},
};
use mainstay_net::{Client, Clock, VirtualClock};
use mainstay_resources::{Family, policy::PortName};
use mainstay_telemetry::{AnySource, Demand, Expected, Scheduled, SharedAnswers, Source};

use crate::telemetry::{
    STATUS, WALL, client, clock,
    fake_node::{Reaction, Server, asked, healthy, ok},
    fuzz::valid_answer,
    node,
    recorded_answers::PORT,
};

const BASE: &str = "http://127.0.0.1:1";
const EVERY: Duration = Duration::from_secs(5);
/// Of ten minutes.
const POLLS: usize = 120;

type Questions = Arc<Mutex<Vec<String>>>;

/// Each with the most requests in ten polls of a target, and of a reference.
fn list_kinds() -> [(SourceKind, Family, usize, usize); 6] {
    [
        (SourceKind::CometBft { port: PORT, rest: None }, Family::CometBFT, 15, 10),
        (SourceKind::Execution(PORT), Family::EthereumExecution, 17, 15),
        (SourceKind::Consensus(PORT), Family::EthereumConsensus, 15, 13),
        (SourceKind::OpNode(PORT), Family::Other, 12, 0),
        (SourceKind::Substrate(PORT), Family::Substrate, 17, 15),
        (SourceKind::Solana { port: PORT, vote_account: None }, Family::Solana, 19, 15),
    ]
}

/// A node with recorded answers, and the questions that it gets.
fn record(kind: &SourceKind, family: Family) -> (Client, Questions) {
    let (kind, questions) = (kind.clone(), Questions::default());
    let noted = Arc::clone(&questions);
    let answer = move |url: &str, body: &[u8]| {
        let question = asked(url.trim_start_matches(BASE), body);
        let answer = valid_answer(&kind, family, &question);
        noted.lock().unwrap().push(question);
        answer.map_or((404, Vec::new()), |answer| (200, answer.into_bytes()))
    };
    (Client::canned(Arc::new(answer)).unwrap(), questions)
}

fn source(kind: &SourceKind, family: Family, references: &[Reference], client: &Client) -> AnySource {
    let (asked, base) = (Asked::new("x", kind.clone(), 5_000, 2_000), |_: &PortName| Ok(BASE.to_owned()));
    AnySource::with(&asked, client, family, references, Expected::any(), &base).unwrap()
}

/// A recorded head does not rise, so no block may be overdue.
fn demand() -> Demand {
    Demand { every: 5_000, shared: SharedAnswers::new(3_600_000), ..Demand::default() }
}

fn reference() -> Reference {
    Reference { name: "outside".into(), url: BASE.into(), rest: None }
}

async fn poll_for_ten_minutes(sources: &mut [Scheduled]) {
    let clock = VirtualClock::start(WALL);
    for _ in 0..POLLS {
        for source in &mut *sources {
            assert_eq!(source.poll(&clock, &[]).await.whole(Signal::Reachable), Some(1));
        }
        tokio::time::sleep(EVERY).await;
    }
}

/// Values that follow the clock are left out.
fn list_values(poll: Poll) -> Vec<(Signal, Result<Option<Value>, Unknown>)> {
    let by_clock = [Signal::RoundAge, Signal::BlockTimeSkew, Signal::FinalityLag];
    let keep = |(signal, value): (Signal, Result<Value, Unknown>)| {
        (signal, value.map(|value| (!by_clock.contains(&signal)).then_some(value)))
    };
    poll.values.into_iter().map(keep).collect()
}

#[tokio::test(start_paused = true)]
async fn every_poll_has_the_signals_of_one_that_asks_everything() {
    for (kind, family, ..) in list_kinds() {
        let (client, clock) = (record(&kind, family).0, VirtualClock::start(WALL));
        let mut thorough = source(&kind, family, &[reference()], &client);
        let mut scheduled = thorough.clone().schedule(demand());
        for _ in 0..30 {
            let expected = list_values(thorough.poll(&clock, &[]).await);
            assert_eq!(list_values(scheduled.poll(&clock, &[]).await), expected, "{kind:?}");
            tokio::time::sleep(EVERY).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn late_first_poll_asks_less_and_the_next_one_on_time_has_every_signal() {
    // A Solana node gets no question that can wait.
    for (kind, family, ..) in list_kinds().into_iter().filter(|(_, family, ..)| *family != Family::Solana) {
        let ((client, questions), clock) = (record(&kind, family), VirtualClock::start(WALL));
        let mut thorough = source(&kind, family, &[reference()], &client);
        let mut scheduled = thorough.clone().schedule(demand());
        let count_requests = || std::mem::take(&mut *questions.lock().unwrap()).len();
        let (whole, all) = (list_values(thorough.poll(&clock, &[]).await), count_requests());
        scheduled.note_delay(2_000, clock.mono());
        let late = scheduled.poll(&clock, &[]).await;
        assert!(count_requests() < all, "{kind:?}");
        assert_eq!(late.value(Signal::Peers).is_some_and(Result::is_ok), family == Family::Substrate, "{kind:?}");
        assert!(late.whole(Signal::Head).is_some(), "{kind:?}");
        for (late, whole) in list_values(late).into_iter().zip(whole) {
            assert!(late == whole || late.1 == Err(Unknown::NotYet), "{kind:?}: {late:?}");
        }
        tokio::time::sleep(EVERY).await;
        scheduled.note_delay(0, clock.mono());
        let expected = list_values(thorough.poll(&clock, &[]).await);
        assert_eq!(list_values(scheduled.poll(&clock, &[]).await), expected, "{kind:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn healthy_node_gets_fewer_than_two_requests_a_poll_and_a_reference_fewer_still() {
    for (kind, family, of_target, of_reference) in list_kinds() {
        let (client, questions) = record(&kind, family);
        let target = source(&kind, family, &[reference()], &client).schedule(demand());
        let outside = AnySource::of_reference(family, "any", &reference(), &client, EVERY).map(|_| {
            source(&kind, family, &[reference()], &client).schedule(Demand { is_reference: true, ..demand() })
        });
        for (source, most) in [(Some(target), of_target), (outside, of_reference)] {
            poll_for_ten_minutes(&mut Vec::from_iter(source)).await;
            let mut asked = std::mem::take(&mut *questions.lock().unwrap());
            // A recorded head stands, and only because of that a target is asked for the head of its peers.
            asked.retain(|question| most != of_target || question != "system_syncState");
            assert!(asked.len() <= most * POLLS / 10, "{kind:?}: {} requests: {asked:?}", asked.len());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn rest_api_of_a_reference_is_asked_about_the_chain_once_for_all_nodes() {
    let kind = SourceKind::CometBft { port: PORT, rest: None };
    let (client, questions) = record(&kind, Family::CometBFT);
    let (references, demand) = ([Reference { rest: Some(BASE.into()), ..reference() }], demand());
    let node = |_| source(&kind, Family::CometBFT, &references, &client).schedule(demand.clone());
    poll_for_ten_minutes(&mut (0..20).map(node).collect::<Vec<_>>()).await;
    let count = |end: &str| questions.lock().unwrap().iter().filter(|asked| asked.ends_with(end)).count();
    assert_eq!([count("/node_info"), count("/slashing/v1beta1/params")], [1, 1]);
}

#[tokio::test(start_paused = true)]
async fn head_of_another_chain_never_counts() {
    // With the recorded chain, the question for the chain, and that for the head.
    for (kind, family, chain, of_chain, of_head) in [
        (
            SourceKind::Execution(PORT),
            Family::EthereumExecution,
            "1337",
            "eth_chainId",
            "eth_getBlockByNumber latest",
        ),
        (SourceKind::Substrate(PORT), Family::Substrate, "Polkadot", "system_chain", "chain_getHeader"),
    ] {
        let has_turned = Arc::new(AtomicBool::new(false));
        let (turned, recorded) = (Arc::clone(&has_turned), kind.clone());
        let answer = move |url: &str, body: &[u8]| {
            let question = asked(url.trim_start_matches(BASE), body);
            let Some(answer) = valid_answer(&recorded, family, &question) else { return (404, Vec::new()) };
            let mut answer: serde_json::Value = serde_json::from_str(&answer).unwrap();
            if turned.load(SeqCst) && question == of_chain {
                answer["result"] = "0x99".into();
            } else if turned.load(SeqCst) && question == of_head {
                answer["result"]["number"] = "0x7fffffff".into();
            }
            (200, answer.to_string().into_bytes())
        };
        let (client, clock) = (Client::canned(Arc::new(answer)).unwrap(), VirtualClock::start(WALL));
        let (asked, base) = (Asked::new("x", kind, 5_000, 2_000), |_: &PortName| Ok(BASE.to_owned()));
        let source = AnySource::with(&asked, &client, family, &[], Expected::exactly(chain), &base).unwrap();
        let mut source = source.schedule(demand());
        for _ in 0..3 {
            assert!(source.poll(&clock, &[]).await.reference_head().is_ok());
            tokio::time::sleep(EVERY).await;
        }
        has_turned.store(true, SeqCst);
        let head = source.poll(&clock, &[]).await.reference_head();
        assert!(matches!(head, Err(Unknown::WrongChain(_))), "{chain}: {head:?}");
    }
}

#[tokio::test]
async fn each_poll_has_one_new_connection() {
    let server = Server::healthy().await;
    let mut node = node(server.address, Duration::from_secs(30));
    for polls in 1..=3 {
        assert!(node.poll(&clock(), &[]).await.whole(Signal::Peers).is_some());
        assert_eq!(server.connections.load(SeqCst), polls);
    }
}

#[tokio::test]
async fn server_that_closes_after_each_answer_is_read_whole() {
    let closes = |path: &str| match healthy(path) {
        Reaction::Send(bytes) => Reaction::SendAndClose(bytes),
        other => other,
    };
    let server = Server::start(closes).await;
    let poll = node(server.address, Duration::from_secs(30)).poll(&clock(), &[]).await;
    assert!(poll.whole(Signal::Peers).is_some(), "{poll:?}");
}

#[tokio::test]
async fn connection_to_a_name_is_kept_between_polls() {
    let server = Server::start(|_| Reaction::Send(ok(STATUS))).await;
    let outside = Reference { url: format!("http://localhost:{}", server.address.port()), ..reference() };
    let source = AnySource::of_reference(Family::CometBFT, super::CHAIN, &outside, &client(), 6 * EVERY).unwrap();
    let mut source = source.schedule(Demand { is_reference: true, ..demand() });
    for _ in 0..2 {
        assert_eq!(source.poll(&clock(), &[]).await.reference_head(), Ok(1_262_196));
        tokio::time::sleep(Duration::from_millis(600)).await;
    }
    assert_eq!(server.connections.load(SeqCst), 1);
}
