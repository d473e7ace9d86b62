//! Seven witnesses beside the operator. What a faulty party publishes is replaced on the web server, with that party's own
//! key.

#![allow(clippy::unwrap_used)]

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    sync::{Arc, Mutex},
    time::Duration,
};

use axum::{
    Json, Router, extract,
    http::StatusCode,
    routing::{get, post},
};
use futures::future::select_all;
use mainstay::cli::witness::{Vitals, witness};
use mainstay_core::encoding::to_hex;
use mainstay_demo::virtual_time::Replica;
use mainstay_net::Environment;
use mainstay_telemetry::witness::{CHAIN, Claim, Statement};
use mainstay_test_support::{fleet::Fleet, wait::until};
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use tower::ServiceExt;

use super::network::{edit_network, network_condition, rpc_url, wait_for_network_condition};

const WEB: &str = "http://web.test";
/// The public address of the operator's `/heartbeat`.
const HEARTBEAT: &str = "http://web.test/heartbeat";

#[derive(Clone, Copy)]
enum Party {
    Honest,
    /// Says that the chain has halted, and the opposite of the truth about the cluster.
    Lying,
    Silent,
    Replaying,
    Equivocating,
}

use Party::{Equivocating, Honest, Lying, Replaying, Silent};

struct Web {
    parties: [Party; 7],
    /// Whether the cluster is cut off from the internet.
    cut: bool,
    environment: Environment,
    /// The parties that got a page, with its title.
    pages: BTreeSet<(u8, String)>,
}

fn key(party: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[party; 32]).unwrap()
}

impl Web {
    fn published_file(&self, party: u8, folder: &Path) -> Option<String> {
        // An even second before the cut and an odd one after it, so that a liar does not contradict itself.
        let now = self.environment.timestamp().as_second() / 2 * 2 + i64::from(self.cut);
        let line = |subject: &str, claim, time| {
            let statement = Statement {
                chain_id: "demo-1".into(),
                subject: subject.into(),
                claim,
                height: None,
                time,
                valid_until: time + 60,
            };
            statement.sign(&key(party)).line()
        };
        match self.parties[usize::from(party)] {
            Honest => fs::read_to_string(folder.join(format!("{party}.jsonl"))).ok(),
            Lying => Some(
                line(CHAIN, Claim::Down, now)
                    + &line(HEARTBEAT, if self.cut { Claim::Up } else { Claim::Down }, now),
            ),
            Silent => None,
            Replaying => Some(line(CHAIN, Claim::Down, now - 600) + &line(HEARTBEAT, Claim::Up, now - 600)),
            Equivocating => Some(line(CHAIN, Claim::Up, now) + &line(CHAIN, Claim::Down, now)),
        }
    }
}

/// Three healthy nodes and their operator.
async fn start_fleet() -> (Fleet, Replica) {
    let fleet = Fleet::new(1);
    fleet.add("full-nodes", "FullNode", 3);
    let operator = fleet.cluster.start_operator("mainstay").unwrap();
    fleet.wait_until_healthy(3).await;
    (fleet, operator)
}

/// Serves the files, the cluster's ingress and the pagers, and lists the parties in the network.
async fn serve_web(fleet: &Fleet, operator: &Replica, parties: [Party; 7], folder: &Path) -> Arc<Mutex<Web>> {
    let web = Web { parties, cut: false, environment: fleet.cluster.environment(), pages: BTreeSet::new() };
    let (web, folder, operator) = (Arc::new(Mutex::new(web)), folder.to_owned(), operator.routes.clone());
    let [files, ingress, pager, chat] = [(); 4].map(|()| Arc::clone(&web));
    let serve_file = async move |extract::Path(party)| {
        files.lock().unwrap().published_file(party, &folder).ok_or(StatusCode::NOT_FOUND)
    };
    let forward = async move |request: extract::Request| {
        if ingress.lock().unwrap().cut {
            std::future::pending::<()>().await;
        }
        operator.oneshot(request).await
    };
    let page = async move |extract::Path(party), Json(notice): Json<Value>| {
        assert!(notice["text"].as_str().unwrap().contains("; from this witness: "), "{notice}");
        pager.lock().unwrap().pages.insert((party, notice["title"].as_str().unwrap().to_owned()));
    };
    let routes = Router::new().route("/file/{party}", get(serve_file)).route("/heartbeat", get(forward));
    let notify = async move |extract::Path(party), Json(notice): Json<Value>| {
        chat.lock().unwrap().pages.insert((party, format!("{} {}", notice["title"], notice["text"])));
    };
    fleet
        .cluster
        .serve("web.test", routes.route("/page/{party}", post(page)).route("/notify/{party}", post(notify)));
    let party = |of: u8| json!({"name": format!("p{of}"), "url": format!("{WEB}/file/{of}"), "keys": [to_hex(key(of).public_key().as_ref())]});
    let witnesses = json!({"parties": (0..7).map(party).collect::<Vec<_>>(), "heartbeats": [HEARTBEAT],
        "endpoints": [rpc_url(fleet, "full-nodes-0")]});
    let references = json!([{"name": "a", "url": rpc_url(fleet, "full-nodes-2")}]);
    edit_network(fleet, json!({"witnesses": witnesses, "references": references})).await;
    web
}

/// `mainstay witness` of one party. Returns why it has ended.
async fn run_witness(fleet: &Fleet, party: u8, folder: &Path) -> String {
    run_witness_with(fleet, party, folder, ("page", &Vitals::default())).await
}

/// Its alerts from `severity` on go to the route of that name.
async fn run_witness_with(fleet: &Fleet, party: u8, folder: &Path, (severity, vitals): (&str, &Vitals)) -> String {
    let file = |ending: &str| format!("{}/{party}.{ending}", folder.display());
    let pager = json!({"webhook": {"url": format!("{WEB}/{severity}/{party}")}, "minSeverity": severity});
    let config = json!({"config": {"sinks": {"pager": pager}}});
    fs::write(file("yaml"), config.to_string()).unwrap();
    fs::write(file("json"), fleet.list("networks")[0].to_string()).unwrap();
    let (config, environment) = (file("yaml"), fleet.cluster.environment());
    format!(
        "{:?}",
        witness(&file("json"), &key(party), &file("jsonl"), Some(config.as_ref()), vitals, &environment).await
    )
}

#[tokio::test(start_paused = true)]
async fn every_party_is_alerted_of_a_cut_although_four_of_seven_are_faulty() {
    let ((fleet, operator), folder) = (start_fleet().await, tempfile::tempdir().unwrap());
    let web =
        serve_web(&fleet, &operator, [Honest, Honest, Honest, Lying, Lying, Silent, Replaying], folder.path())
            .await;
    let witnesses = select_all((0..7).map(|party| Box::pin(run_witness(&fleet, party, folder.path()))));
    let scenario = async {
        let votes = "according to 3 of 7 parties (p0, p1, p2) against p3, p4, which is no quorum";
        wait_for_network_condition(&fleet, "Witnessed", &format!("the chain makes blocks {votes}")).await;
        let answers = format!("/heartbeat answers {votes}; no valid statement from p5, p6");
        wait_for_network_condition(&fleet, "Witnessed", &answers).await;
        assert_eq!(web.lock().unwrap().pages, BTreeSet::new());

        let cut = Instant::now();
        web.lock().unwrap().cut = true;
        let all: BTreeSet<_> =
            (0..7).map(|party| (party, format!("network cosmos: {HEARTBEAT} is down"))).collect();
        until("all seven parties are alerted", || web.lock().unwrap().pages == all).await;
        assert!(cut.elapsed() < Duration::from_secs(60), "{:?}", cut.elapsed());
        assert_eq!(network_condition(&fleet, "WitnessedOutage"), "");

        web.lock().unwrap().parties[5] = Honest;
        let outage = "/heartbeat is down according to 4 of 7 parties (p0, p1, p2, p5) against p3, p4";
        wait_for_network_condition(&fleet, "WitnessedOutage", outage).await;
        assert_eq!(fleet.list("noderemediations").len(), 0);
    };
    tokio::select! {
        biased;
        (why, party, _) = witnesses => panic!("witness {party} has ended: {why}"),
        () = scenario => {}
    }
}

#[tokio::test(start_paused = true)]
async fn witness_without_a_reference_says_that_it_is_blind() {
    let ((fleet, operator), folder, vitals) =
        (start_fleet().await, tempfile::tempdir().unwrap(), Vitals::default());
    let web = serve_web(&fleet, &operator, [Honest; 7], folder.path()).await;
    let health = async || {
        let request = extract::Request::get("/healthz").body(axum::body::Body::empty()).unwrap();
        vitals.router().oneshot(request).await.unwrap().status()
    };
    let is_alerted =
        || web.lock().unwrap().pages.iter().any(|(_, of)| of.contains("is blind") && of.contains("reference a: "));
    let scenario = async {
        sleep(Duration::from_secs(180)).await;
        assert_eq!((health().await, is_alerted()), (StatusCode::OK, false));
        assert!(vitals.encode_metrics().contains("mainstay_witness_votes{subject=\"chain\",claim=\"up\"} 1"));
        assert!(fleet.cluster.machines.hang("full-nodes-2"));
        sleep(Duration::from_secs(175)).await;
        until("the party is alerted", is_alerted).await;
        assert_eq!(health().await, StatusCode::SERVICE_UNAVAILABLE);
        assert!(vitals.encode_metrics().contains("mainstay_witness_blind 1"), "{}", vitals.encode_metrics());
    };
    tokio::select! {
        why = run_witness_with(&fleet, 0, folder.path(), ("notify", &vitals)) => panic!("the witness has ended: {why}"),
        () = scenario => {}
    }
}

#[tokio::test(start_paused = true)]
async fn lying_majority_blocks_a_restart_and_causes_none() {
    let ((fleet, operator), folder) = (start_fleet().await, tempfile::tempdir().unwrap());
    let web =
        serve_web(&fleet, &operator, [Lying, Lying, Lying, Lying, Silent, Silent, Replaying], folder.path()).await;
    wait_for_network_condition(&fleet, "WitnessedOutage", "the chain has halted according to 4 of 7").await;
    assert!(fleet.cluster.machines.hang("full-nodes-1"));
    // Longer than the preset's warm-up, and than its rule `silent` holds.
    sleep(Duration::from_mins(7)).await;
    let status = fleet.list("nodehealthpolicies")[0]["status"].to_string();
    assert!(status.contains("network cosmos: the chain has halted"), "{status}");
    assert_eq!(fleet.list("noderemediations").len(), 0);

    web.lock().unwrap().parties[0] = Equivocating;
    wait_for_network_condition(&fleet, "WitnessContradiction", "p0 signed contradicting statements").await;
    let has_phase = |phase: &str| fleet.list("noderemediations").iter().any(|of| of["status"]["phase"] == phase);
    until("the pod is restarted", || has_phase("Verifying")).await;
    until("the restart has succeeded", || has_phase("Succeeded")).await;
}
