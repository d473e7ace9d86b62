//! The source `work` with the files of shipped clients, on pages written after their sources.

use mainstay_core::{
    policy::{ClientPlan, SourceKind},
    signal::Poll,
};
use mainstay_net::SystemClock;
use mainstay_telemetry::Source;
use mainstay_test_support::wait::PATIENCE;

use crate::telemetry::{
    fake_node::{Reaction, Server, ok},
    recorded_answers::{PORT, source},
};

async fn poll(client: &str, page: &'static str) -> Poll {
    let metrics = Box::new(ClientPlan::shipped(client).unwrap().work.clone().unwrap());
    let server = Server::start(move |_| Reaction::Send(ok(page))).await;
    source(&SourceKind::Work { port: PORT, metrics }, server.address, PATIENCE, None)
        .poll(&SystemClock::start(), &[])
        .await
}

#[tokio::test]
async fn charon_counts_its_own_work_and_the_other_members_that_take_part() {
    let page = r#"cluster_threshold{cluster_peer="a"} 3
core_tracker_participation_success_total{cluster_peer="a",duty="attester",peer="a"} 7
core_tracker_participation_success_total{cluster_peer="a",duty="attester",peer="b"} 90
core_tracker_participation{cluster_peer="a",duty="attester",peer="a"} 1
core_tracker_participation{cluster_peer="a",duty="attester",peer="b"} 1
core_tracker_participation{cluster_peer="a",duty="attester",peer="c"} 1
core_tracker_participation{cluster_peer="a",duty="attester",peer="d"} 0
p2p_ping_success{cluster_peer="a",peer="a"} 1
p2p_ping_success{cluster_peer="a",peer="b"} 1
p2p_ping_success{cluster_peer="a",peer="c"} 0
p2p_ping_success{cluster_peer="a",peer="d"} 1
"#;
    let poll = poll("charon", page).await;
    let quorum = poll.reported.quorum.as_ref().unwrap();
    assert_eq!((poll.reported.counters[0].count, quorum.threshold), (Some(7), Some(3)));
    assert_eq!(Vec::from_iter(&quorum.others), ["b"]);
}

#[tokio::test]
async fn counter_that_is_missing_or_no_count_is_unknown() {
    for page in [
        "near_is_validator 1\n",
        "near_is_validator 1\nnear_requests_count_by_type_total{type=\"ChunkEndorsement\"} NaN\n",
        "near_is_validator 1\nnear_requests_count_by_type_total{type=\"ChunkEndorsement\"} -1\n",
    ] {
        let poll = poll("near", page).await;
        let counter = &poll.reported.counters[0];
        assert_eq!((counter.count, counter.has_duties), (None, Some(true)), "{page}");
    }
}
