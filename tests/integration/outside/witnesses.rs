//! Seven witness processes. What a faulty party publishes is replaced on the web server, with that party's own key.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    process::Stdio,
    sync::{Arc, Mutex},
    time::Instant,
};

use axum::{
    Json, Router, extract,
    http::StatusCode,
    routing::{get, post},
};
use mainstay_core::encoding::to_hex;
use mainstay_telemetry::witness::{CHAIN, Claim, Statement};
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};
use tokio::process::{Child, Command};

use crate::outside::rig::{PROGRAM, Rig, serve};

#[derive(Clone, Copy)]
enum Party {
    Honest,
    /// Says that the chain has halted, and the opposite of the truth about the cluster.
    Lies,
    Silent,
    Repeats,
    TwoFaced,
}

use Party::{Honest, Lies, Repeats, Silent, TwoFaced};

struct Web {
    parties: [Party; 7],
    cut: bool,
    /// The public address of the cluster's `/heartbeat`.
    heartbeat: String,
    /// The parties that got a page, with its title.
    pages: BTreeSet<(u8, String)>,
}

fn key(party: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[party; 32]).unwrap()
}

impl Web {
    fn file(&self, party: u8, folder: &Path) -> Option<String> {
        // An even second before the cut and an odd one after it, so that a liar does not contradict itself.
        let now = jiff::Timestamp::now().as_second() / 2 * 2 + i64::from(self.cut);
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
            Lies => Some(
                line(CHAIN, Claim::Down, now)
                    + &line(&self.heartbeat, if self.cut { Claim::Up } else { Claim::Down }, now),
            ),
            Silent => None,
            Repeats => Some(line(CHAIN, Claim::Down, now - 600) + &line(&self.heartbeat, Claim::Up, now - 600)),
            TwoFaced => Some(line(CHAIN, Claim::Up, now) + &line(CHAIN, Claim::Down, now)),
        }
    }
}

/// Serves the files, the cluster's ingress and the pagers, and lists the parties in the network.
async fn web(rig: &Rig, parties: [Party; 7], folder: &Path) -> (Arc<Mutex<Web>>, String) {
    let web = Arc::new(Mutex::new(Web { parties, cut: false, heartbeat: String::new(), pages: BTreeSet::new() }));
    let ([files, ingress, pager], folder) = ([(); 3].map(|()| Arc::clone(&web)), folder.to_owned());
    let (operator, client) =
        (format!("http://{}/heartbeat", rig.0.addresses().await.unwrap().http), reqwest::Client::new());
    let router = Router::new()
        .route(
            "/file/{party}",
            get(async move |extract::Path(party)| {
                files.lock().unwrap().file(party, &folder).ok_or(StatusCode::NOT_FOUND)
            }),
        )
        .route(
            "/heartbeat",
            get(async move || {
                if ingress.lock().unwrap().cut {
                    std::future::pending::<()>().await;
                }
                client.get(operator).send().await.unwrap().status()
            }),
        )
        .route(
            "/page/{party}",
            post(async move |extract::Path(party), Json(notice): Json<Value>| {
                assert!(notice["text"].as_str().unwrap().contains("; from this witness: "), "{notice}");
                pager.lock().unwrap().pages.insert((party, notice["title"].as_str().unwrap().to_owned()));
            }),
        );
    let url = serve(router).await;
    let heartbeat = format!("{url}/heartbeat");
    web.lock().unwrap().heartbeat.clone_from(&heartbeat);
    let party = |of: u8| json!({"name": format!("p{of}"), "url": format!("{url}/file/{of}"), "keys": [to_hex(key(of).public_key().as_ref())]});
    let listed = json!({"parties": (0..7).map(party).collect::<Vec<_>>(), "heartbeats": [heartbeat], "endpoints": [rig.node("full-nodes-0")]});
    rig.edit(
        "networks/cosmos",
        json!({"witnesses": listed, "references": [{"name": "a", "url": rig.node("validators-0")}]}),
    )
    .await;
    (web, url)
}

fn witness(party: u8, folder: &Path, url: &str) -> Child {
    let config =
        json!({"sinks": {"pager": {"webhook": {"url": format!("{url}/page/{party}")}, "minSeverity": "page"}}});
    fs::write(folder.join(format!("{party}.yaml")), config.to_string()).unwrap();
    fs::write(folder.join(format!("{party}.key")), to_hex(&[party; 32])).unwrap();
    let line = format!("witness network.json --key {party}.key --publish {party}.jsonl --config {party}.yaml");
    Command::new(PROGRAM)
        .args(line.split(' '))
        .current_dir(folder)
        .stdout(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn every_party_is_alerted_of_a_cut_although_four_of_seven_are_faulty() {
    let (mut rig, folder) = (Rig::start().await, tempfile::tempdir().unwrap());
    let (web, url) = web(&rig, [Honest, Honest, Honest, Lies, Lies, Silent, Repeats], folder.path()).await;
    fs::write(folder.path().join("network.json"), rig.list("networks")[0].to_string()).unwrap();
    let _running: Vec<_> = (0..7).map(|party| witness(party, folder.path(), &url)).collect();
    let votes = "according to 3 of 7 parties (p0, p1, p2) against p3, p4, which is no quorum";
    rig.shows("Witnessed", &format!("the chain makes blocks {votes}")).await;
    rig.shows("Witnessed", &format!("/heartbeat answers {votes}; no valid statement from p5, p6")).await;
    assert_eq!(web.lock().unwrap().pages, BTreeSet::new());

    let cut = Instant::now();
    web.lock().unwrap().cut = true;
    let all: BTreeSet<_> =
        (0..7).map(|party| (party, format!("network cosmos: {url}/heartbeat is down"))).collect();
    rig.until(&format!("{all:?}"), |_| format!("{:?}", web.lock().unwrap().pages)).await;
    println!("all seven parties were alerted {:.0?} after the cut", cut.elapsed());
    assert_eq!(rig.condition("WitnessedOutage"), "");

    web.lock().unwrap().parties[5] = Honest;
    rig.shows("WitnessedOutage", "/heartbeat is down according to 4 of 7 parties (p0, p1, p2, p5) against p3, p4")
        .await;
    assert_eq!(rig.list("noderemediations").len(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn lying_majority_blocks_a_restart_and_causes_none() {
    let (mut rig, folder) = (Rig::start().await, tempfile::tempdir().unwrap());
    let (web, _) = web(&rig, [Lies, Lies, Lies, Lies, Silent, Silent, Repeats], folder.path()).await;
    rig.shows("WitnessedOutage", "the chain has halted according to 4 of 7").await;
    rig.0.machines.hang("full-nodes-1");
    rig.until("network cosmos: the chain has halted", |rig| {
        rig.list("nodehealthpolicies")[0]["status"].to_string()
    })
    .await;
    assert_eq!(rig.list("noderemediations").len(), 0);

    web.lock().unwrap().parties[0] = TwoFaced;
    rig.shows("WitnessContradiction", "p0 signed contradicting statements").await;
    rig.until("Succeeded", |rig| json!(rig.list("noderemediations")).to_string()).await;
}
