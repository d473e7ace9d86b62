//! Two sites and their arbiter, set up as the manual says.

use std::{
    fs,
    path::PathBuf,
    process::Command,
    sync::{Arc, Mutex},
};

use axum::{Json, Router, routing::post};
use mainstay_test_support::{
    chart::{NAMESPACE, documents},
    repository,
    requests::{condition, create, get, path_of},
    wait::{eventually, until},
};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{
    chain::Chain,
    cluster::{Cluster, MAINSTAY},
    network::{HUB, Relay, run},
    site::Site,
};
use crate::api_server::fixtures::installation::create_namespace;

/// In place of ten minutes of blocks.
pub const WINDOW: u64 = 80;

pub struct Regions {
    pub sites: Vec<Site>,
    pub arbiters: Vec<Cluster>,
    pub chain: Chain,
    /// Its API path.
    pub identity: String,
    notices: Arc<Mutex<Vec<Value>>>,
    root: TempDir,
}

impl Regions {
    /// With two arbiters, each site has its own record. `released_signer` is for the second site.
    pub async fn start(arbiters: &[&'static str], released_signer: Option<PathBuf>) -> Self {
        let root = tempfile::Builder::new().prefix("regions").tempdir().unwrap();
        let mut regions = Self {
            sites: Vec::new(),
            arbiters: Vec::new(),
            chain: Chain::start(root.path()).await,
            identity: String::new(),
            notices: Arc::default(),
            root,
        };
        for name in arbiters {
            let arbiter =
                Cluster::install(name, regions.root.path(), json!({"arbiter": {"sites": ["east", "west"]}})).await;
            for mut object in regions.protect("arbiter") {
                if object["kind"] == "SigningIdentity" {
                    (object["spec"]["window"], regions.identity) = (json!(WINDOW), path_of(&object));
                }
                create(&arbiter.client, &object).await;
            }
            regions.arbiters.push(arbiter);
        }
        regions.add_site("east", None).await;
        regions.add_site("west", released_signer).await;
        regions
    }

    fn read_example() -> String {
        fs::read_to_string(repository("examples/validator-failover/validator.yaml"))
            .unwrap()
            .replace("blockTime: 6s", "blockTime: 1s")
    }

    pub fn protect(&self, part: &str) -> Vec<Value> {
        fs::write(self.root.path().join("validator.yaml"), Self::read_example()).unwrap();
        fs::write(self.root.path().join("key"), self.chain.key["pub_key"]["value"].to_string()).unwrap();
        let line = format!(
            "protect val -f validator.yaml --public-keys key --image mainstay --sites east,west --for {part}"
        );
        documents(&run(Command::new(MAINSTAY).args(line.split(' ')).current_dir(&self.root)))
    }

    async fn add_site(&mut self, name: &'static str, released_signer: Option<PathBuf>) {
        let cluster = Cluster::install(
            name,
            self.root.path(),
            json!({"replicas": 1, "failover": {"enabled": true, "site": name}}),
        )
        .await;
        create_namespace(&cluster.client, "validator").await;
        for object in documents(&Self::read_example()).into_iter().take(1).chain(self.protect(name)) {
            create(&cluster.client, &object).await;
        }

        let (listener, notices) =
            (tokio::net::TcpListener::bind((HUB, 0)).await.unwrap(), Arc::clone(&self.notices));
        let config = json!({"sinks": {"oncall": {"webhook": {"url": format!("http://{}/", listener.local_addr().unwrap())}}}});
        fs::write(cluster.folder.join("config.yaml"), config.to_string()).unwrap();
        let receive = async move |Json(notice): Json<Value>| {
            println!("  {name}: {} {}: {}", notice["severity"], notice["state"], notice["title"]);
            notices.lock().unwrap().push(notice);
        };
        tokio::spawn(axum::serve(listener, Router::new().route("/", post(receive))).into_future());

        let index = self.sites.len();
        let arbiter = &self.arbiters[index % self.arbiters.len()];
        let to_arbiter = Relay::start(arbiter.control_plane.url.trim_start_matches("https://")).await;
        let mut site =
            Site { operator: None, node: None, signer: None, released_signer, index, to_arbiter, cluster };
        site.cluster
            .copy_token(arbiter, &site.to_arbiter.address, NAMESPACE, &format!("site-{name}"), "mainstay-arbiter")
            .await;
        site.cluster
            .copy_token(
                arbiter,
                &site.to_arbiter.address,
                "validator",
                &format!("val-{}", site.member()),
                "val-arbiter",
            )
            .await;
        site.start_pod(&self.chain).await;
        site.start_operator().await;
        self.sites.push(site);
    }

    pub async fn read_record(&self) -> Value {
        get(&self.arbiters[0].client, &self.identity).await.unwrap()["status"].take()
    }

    /// The site of the active signer, and the other one.
    pub async fn find_roles(&self) -> (usize, usize) {
        if self.read_record().await["holder"]["member"] == "a" { (0, 1) } else { (1, 0) }
    }

    pub async fn order(&self, site: usize, line: &str) {
        let (has_succeeded, output) = self.sites[site].cluster.command(line).await;
        assert!(has_succeeded, "{line}: {output}");
    }

    pub async fn wait_for_status(&self, site: usize, what: &str, holds: impl Fn(&Value) -> bool) {
        eventually(what, async || {
            let group = self.sites[site].read_group().await;
            if holds(&group) { Ok(()) } else { Err(group["status"].to_string()) }
        })
        .await;
    }

    pub async fn wait_for_member(&self, site: usize, index: usize) {
        let is_fit = |member: &Value| member["fit"] == true && member["message"].is_null();
        self.wait_for_status(site, "the member is fit", |group| is_fit(&group["status"]["members"][index])).await;
    }

    pub async fn wait_until_fit(&self) {
        for (site, member) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
            self.wait_for_member(site, member).await;
        }
    }

    pub async fn wait_until_healthy(&self) {
        self.wait_until_fit().await;
        for site in [0, 1] {
            self.wait_for_status(site, "a member signs", |group| condition(group, "Signing").starts_with("True"))
                .await;
        }
    }

    pub async fn wait_for_signatures(&self, site: usize, count: usize) {
        let head = self.chain.read_head().await;
        until(&format!("site {site} signs"), || {
            self.sites[site].list_signed_heights().range(head + 1..).count() >= count
        })
        .await;
    }

    pub fn forget_notices(&self) {
        self.notices.lock().unwrap().clear();
    }

    pub async fn wait_for_page(&self, kind: &str) {
        let is_it = |notice: &Value| {
            notice["severity"] == "page"
                && notice["state"] == "firing"
                && notice["dedupeKey"].as_str().unwrap().ends_with(kind)
        };
        until(kind, || self.notices.lock().unwrap().iter().any(is_it)).await;
    }

    pub fn count_shared_heights(&self) -> usize {
        self.sites[0].list_signed_heights().intersection(&self.sites[1].list_signed_heights()).count()
    }
}

impl Drop for Regions {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.root.disable_cleanup(true);
            eprintln!("the logs are in {}", self.root.path().display());
        }
    }
}
