//! Signers whose next signing term does not begin, because no operator runs.

use std::time::Duration;

use axum::body::{Body, to_bytes};
use http::Request;
use mainstay_signer::status_server::router;
use mainstay_test_support::signing_records::Records;
use tokio::time::advance;
use tower::ServiceExt;

use crate::signer::support::stepped_signer::{SteppedSigner, report_silence};

/// Its status and metrics after it has read the same record for so many seconds.
async fn show_after(seconds: u64, signer: &SteppedSigner, record: &Records) -> String {
    signer.read_record(record).unwrap();
    advance(Duration::from_secs(seconds)).await;
    signer.read_record(record).unwrap();
    let mut text = Vec::new();
    for path in ["/status", "/metrics"] {
        let answer =
            router(&signer.counts).oneshot(Request::get(path).body(Body::empty()).unwrap()).await.unwrap();
        text.extend(to_bytes(answer.into_body(), 1 << 16).await.unwrap());
    }
    String::from_utf8(text).unwrap()
}

#[tokio::test(start_paused = true)]
async fn signer_says_that_it_waits_for_the_operator_until_its_term_begins() {
    let (record, [a, b]) = (Records::adopted(100), ["a", "b"].map(|member| SteppedSigner::new(member, 1)));
    assert!(show_after(180, &a, &record).await.starts_with("not signing"), "the chain is watched first");
    record.offer_to("a", "the pod before");
    assert!(show_after(29, &a, &record).await.starts_with("not signing"));
    let shown = show_after(1, &a, &record).await;
    assert!(shown.starts_with("waiting for Mainstay's operator") && shown.contains("an earlier pod"), "{shown}");
    assert!(shown.contains("mainstay_gate_waiting_for_operator 1"), "{shown}");
    assert!(show_after(3_600, &b, &record).await.starts_with("not signing"), "a standby waits for nothing");

    record.revoke();
    report_silence(&record, 0);
    assert!(show_after(30, &b, &record).await.contains("has ended, and no member signs"));
    record.offer("a");
    let shown = show_after(3_600, &a, &record).await;
    assert!(shown.starts_with("active signer") && shown.contains("waiting_for_operator 0"), "{shown}");
}
