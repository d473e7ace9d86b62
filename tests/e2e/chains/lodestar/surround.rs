//! After a handover, the beacon node of the next member has an old justified checkpoint, as on a minority fork.

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicBool, Ordering},
};

use axum::{
    Router,
    body::{Body, Bytes},
    extract::State,
    http::{HeaderMap, Method, Uri},
    response::Response,
};
use mainstay_signing::{Event, Phase, Proof, Share};
use serde_json::{Value, json};

use super::{
    handover::chain,
    pod::{Pod, end_term},
};
use crate::chains::process::{http, wait_for};

/// Stands between the clients and their beacon node.
#[derive(Default)]
struct Proxy {
    beacon_port: u16,
    /// Whether it offers attestations with the source epoch 0.
    is_forked: AtomicBool,
    /// Source and target of each attestation that a client has submitted.
    votes: Mutex<Vec<[u64; 2]>>,
}

fn epoch(checkpoint: &Value) -> u64 {
    checkpoint["epoch"].as_str().unwrap().parse().unwrap()
}

async fn forward(
    State(proxy): State<Arc<Proxy>>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    if method == Method::POST && uri.path().ends_with("/pool/attestations") {
        let submitted: Vec<Value> = serde_json::from_slice(&body).unwrap();
        let votes = submitted.iter().map(|one| ["source", "target"].map(|of| epoch(&one["data"][of])));
        proxy.votes.lock().unwrap().extend(votes);
    }
    let request = http().request(method, format!("http://127.0.0.1:{}{uri}", proxy.beacon_port));
    let Ok(answer) = request.headers(headers).body(body).send().await else {
        return Response::builder().status(502).body(Body::empty()).unwrap();
    };
    let response = Response::builder()
        .status(answer.status())
        .header("content-type", answer.headers().get("content-type").map_or(&b""[..], |kind| kind.as_bytes()));
    if answer.status() == 200
        && uri.path().ends_with("/attestation_data")
        && proxy.is_forked.load(Ordering::SeqCst)
    {
        let mut offer: Value = answer.json().await.unwrap();
        offer["data"]["source"]["epoch"] = json!("0");
        return response.body(offer.to_string().into()).unwrap();
    }
    response.body(Body::from_stream(answer.bytes_stream())).unwrap()
}

impl Proxy {
    async fn start(beacon_port: u16) -> (Arc<Self>, u16) {
        let proxy = Arc::new(Self { beacon_port, ..Self::default() });
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let router = Router::new().fallback(forward).with_state(Arc::clone(&proxy));
        tokio::spawn(async { axum::serve(listener, router).await });
        (proxy, port)
    }

    fn votes(&self) -> Vec<[u64; 2]> {
        self.votes.lock().unwrap().clone()
    }

    /// The fork has to begin before the member's first duty.
    async fn assert_refuses_the_fork_and_then_attests(&self, pod: &Pod) {
        let before = self.votes();
        wait_for("a refusal or a vote", async || pod.logged("NEW_SURROUNDS_PREV") > 0 || self.votes() != before)
            .await;
        assert_eq!(self.votes(), before, "{} has signed on the fork", pod.options.member.name);
        self.is_forked.store(false, Ordering::SeqCst);
        wait_for("a vote", async || self.votes() != before).await;
    }
}

#[ignore = "needs Lodestar"]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn next_member_refuses_a_surround_vote_and_then_attests_with_a_seal_and_without() {
    let beacon = chain().await;
    let (records, (proxy, port)) = (beacon.records().await, Proxy::start(beacon.port).await);
    let [a, b, c] = ["a", "b", "c"].map(|member| {
        let mut pod = Pod::new(&beacon, member);
        pod.beacon_port = port;
        pod
    });
    records.offer_to("a", "a");
    let first = async {
        wait_for("a vote with a source above 0", async || proxy.votes().iter().any(|[source, _]| *source > 0))
            .await;
        end_term(&records).await;
    };
    tokio::select! { () = first => {}, () = a.run(&records) => unreachable!() }

    proxy.is_forked.store(true, Ordering::SeqCst);
    records.offer_to("b", "b");
    // Its end kills the signer and the client of b.
    tokio::select! { () = proxy.assert_refuses_the_fork_and_then_attests(&b) => {}, () = b.run(&records) => unreachable!() }

    records.revoke();
    let proof = records.record().holder().map(|holder| Proof::KubeletConfirmed(Arc::clone(&holder.pod)));
    records.step(Event::Found { proof, share: Share::Small, waited: u64::MAX });
    assert!(matches!(records.record().phase, Phase::Fenced(Proof::KubeletConfirmed(_))));
    proxy.is_forked.store(true, Ordering::SeqCst);
    records.offer_to("c", "c");
    tokio::select! { () = proxy.assert_refuses_the_fork_and_then_attests(&c) => {}, () = c.run(&records) => unreachable!() }

    let votes = proxy.votes();
    println!("source and target of each vote: {votes:?}");
    assert!(votes.is_sorted_by(|old, new| old[0] <= new[0] && old[1] < new[1]), "{votes:?}");
}
