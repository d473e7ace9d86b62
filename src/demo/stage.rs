//! Starts the API server, the simulated nodes, and the operator as a separate process.

use std::{
    env, fs, io,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::Stdio,
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use axum::{Json, Router, extract::State, routing::post};
use jiff::{SignedDuration, Timestamp};
use kube::{Client, Config};
use mainstay_apiserver::{ApiServer, controllers};
use mainstay_resources::GROUP;
use serde::Deserialize as _;
use serde_json::{Value, json};
use tokio::{
    net::TcpListener,
    process::{Child, Command},
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    time::sleep,
};

use super::{
    DemoError, Described,
    event_log::EventLog,
    machine::{Addressing, Machines},
};

const LOG: &str = "operator.log";
/// How often the log is read for the addresses.
const STARTS_WITHIN: u32 = 200;
/// The cluster of the demonstration, with short times in its policies.
pub const FLEET: &str = include_str!("fleet.yaml");
/// What the chart creates, as far as the operator reads it.
pub(super) const INSTALLATION: &str = include_str!("installation.yaml");
/// Start of the message of an active alert.
const FIRING: &str = "alert firing";
/// Interval at which the cluster is read.
const EVERY: Duration = Duration::from_millis(100);
/// Timeout until all nodes are healthy (seconds).
const HEALTHY_WITHIN: f64 = 120.0;

/// A cluster of simulated nodes with Mainstay.
pub struct Stage {
    pub server: ApiServer,
    pub machines: Machines,
    program: PathBuf,
    folder: tempfile::TempDir,
    operator: Child,
    pages: UnboundedReceiver<String>,
    pub(super) log: EventLog,
}

impl Stage {
    /// `program`: the path of `mainstay`; `definitions`: the custom resource definitions.
    pub async fn set(
        program: PathBuf,
        definitions: Vec<Value>,
        described: Option<Described>,
    ) -> Result<Self, DemoError> {
        let mut objects = documents(INSTALLATION).chain(documents(FLEET)).collect::<Result<_, _>>()?;
        if let Some(described) = &described {
            described.adopt(&mut objects);
        }
        Self::start(program, [definitions, objects].concat(), described, false).await
    }

    /// The same nodes as a team has them before Mainstay: without its resources, and past the presets' `warmUp`.
    pub(super) async fn set_without_policies(
        program: PathBuf,
        definitions: Vec<Value>,
    ) -> Result<Self, DemoError> {
        let mut objects: Vec<_> = documents(INSTALLATION).chain(documents(FLEET)).collect::<Result<_, _>>()?;
        objects.retain(|object| {
            let starts_with = |value: &Value, start| value.as_str().is_some_and(|text| text.starts_with(start));
            !starts_with(&object["apiVersion"], GROUP) && !starts_with(&object["metadata"]["name"], "signer-")
        });
        Self::start(program, [definitions, objects].concat(), None, true).await
    }

    /// `are_old`: whether the pods start an hour before the operator.
    async fn start(
        program: PathBuf,
        objects: Vec<Value>,
        described: Option<Described>,
        are_old: bool,
    ) -> Result<Self, DemoError> {
        let hours_ago = Arc::new(AtomicI64::new(are_old.into()));
        let clock = Arc::clone(&hours_ago);
        let clock = move || Timestamp::now() - SignedDuration::from_hours(clock.load(Ordering::Relaxed));
        let server = ApiServer::new(clock, mainstay_net::Environment::system().random());
        for object in objects {
            server.create(object).map_err(|refusal| DemoError::Refused(Box::new(refusal)))?;
        }
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        // By name, not address: Mainstay never probes the address of the API server, and here all nodes share that address.
        let url = format!("http://localhost:{}", listener.local_addr()?.port());
        tokio::spawn(server.clone().serve(listener));
        let machines = Machines::new(connect(&url)?, described, Addressing::Loopback, Timestamp::now());
        tokio::spawn(controllers::run(server.clone(), Arc::new(machines.clone())));
        while are_old && !are_all_ready(&server) {
            sleep(EVERY).await;
        }
        hours_ago.store(0, Ordering::Relaxed);

        let folder = tempfile::Builder::new().prefix("mainstay-demo-").tempdir()?;
        fs::write(folder.path().join("kubeconfig"), kubeconfig(&url))?;
        let (sender, pages) = unbounded_channel();
        let sink = receive(sender).await?;
        let config = json!({"sinks": {"terminal": {"webhook": {"url": sink}}}});
        fs::write(folder.path().join("config.yaml"), config.to_string())?;
        let operator = operator(&program, folder.path())?;
        let log = EventLog::new(server.clone());
        Ok(Self { server, machines, program, folder, operator, pages, log })
    }

    /// Adds a policy that forecasts a shortage of the validators, in minutes instead of days.
    pub(super) fn forecast(&self, shortage: super::Shortage) -> Result<(), DemoError> {
        let signal = shortage.signal();
        let policy = json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
            "metadata": {"name": "forecasts", "namespace": "demo"},
            "spec": {
                "network": "cosmos", "role": "FullNode", "mode": "Observe", "notify": ["terminal"],
                "selector": {"matchLabels": {"app": "validators"}},
                "telemetry": [
                    {"name": "rpc", "cometbft": {"port": "rpc"}, "every": "1s", "timeout": "900ms"},
                    {"name": "usage", "httpJson": {"port": "rpc", "path": "/usage"}, "every": "1s", "timeout": "900ms",
                        "signals": [{"signal": signal, "pointer": "/used"}]},
                ],
                "rules": [{"name": "runs-out", "signal": signal, "severity": "Warning",
                    "forecast": {"reaches": "95%", "within": "5m"}}],
            },
        });
        self.server.create(policy).map(drop).map_err(|refusal| DemoError::Refused(Box::new(refusal)))
    }

    /// Path of the kubeconfig for `kubectl` and `mainstay`.
    pub fn kubeconfig(&self) -> PathBuf {
        self.folder.path().join("kubeconfig")
    }

    /// Where the operator process listens, once it does.
    pub async fn addresses(&self) -> io::Result<Addresses> {
        Addresses::read(&self.folder.path().join(LOG)).await
    }

    /// Kills and restarts the operator process.
    pub async fn restart(&mut self) -> io::Result<()> {
        self.operator.kill().await?;
        self.operator = operator(&self.program, self.folder.path())?;
        Ok(())
    }

    /// Reads the cluster once, and prints what has changed. Fails if the operator process has ended.
    pub async fn turn(&mut self) -> Result<(), DemoError> {
        sleep(EVERY).await;
        self.log.follow();
        while let Ok(page) = self.pages.try_recv() {
            self.log.say(&page);
            if page.starts_with(FIRING) {
                self.log.outcome.paged = page.lines().next().map(str::to_owned);
            }
        }
        match self.operator.try_wait()? {
            Some(status) => Err(DemoError::Operator(status.to_string(), self.log())),
            None => Ok(()),
        }
    }

    /// The last lines of the operator process's log.
    pub fn log(&self) -> String {
        let log = fs::read_to_string(self.folder.path().join(LOG)).unwrap_or_default();
        let lines: Vec<_> = log.lines().collect();
        lines[lines.len().saturating_sub(20)..].join("\n")
    }

    /// Waits until every node is healthy.
    pub async fn healthy(&mut self) -> Result<(), DemoError> {
        let wanted = u64::try_from(FLEET.matches("kind: NodeHealthPolicy").count()).unwrap_or(u64::MAX);
        self.log.say("starting the API server, the simulated nodes and the operator");
        loop {
            self.turn().await?;
            match self.log.health() {
                (policies, healthy, all) if policies == wanted && healthy == all => {
                    self.log.say(&format!("all {all} nodes are healthy"));
                    return Ok(());
                }
                (_, healthy, all) if self.log.seconds() > HEALTHY_WITHIN => {
                    return Err(DemoError::Late(format!("{healthy} of {all} nodes are healthy"), self.log()));
                }
                _ => {}
            }
        }
    }
}

/// Where the operator process listens, as its log says.
pub struct Addresses {
    pub http: String,
    pub dashboard: String,
}

impl Addresses {
    async fn read(log: &Path) -> io::Result<Self> {
        for _ in 0..STARTS_WITHIN {
            let text = fs::read_to_string(log)?;
            let address = |says: &str| {
                let line = text.lines().find(|line| line.contains(says))?;
                line.split("address=").nth(1)?.split_whitespace().next().map(str::to_owned)
            };
            if let (Some(http), Some(dashboard)) =
                (address("serves health and metrics"), address("serves the dashboard"))
            {
                return Ok(Self { http, dashboard });
            }
            sleep(EVERY).await;
        }
        let text = fs::read_to_string(log)?;
        Err(io::Error::other(format!(
            "the operator process did not start: {}",
            text.lines().last().unwrap_or_default()
        )))
    }
}

fn are_all_ready(server: &ApiServer) -> bool {
    let pods = server.list("", "v1", "pods");
    !pods.is_empty() && pods.iter().all(|pod| pod["status"]["containerStatuses"][0]["ready"] == true)
}

pub(super) fn documents(text: &str) -> impl Iterator<Item = Result<Value, serde_yaml::Error>> {
    let documents = mainstay_core::yaml::read_documents(text);
    let refusal = documents.as_ref().err().map(|why| Err(serde::de::Error::custom(why)));
    documents.into_iter().flatten().map(Value::deserialize).chain(refusal)
}

fn connect(url: &str) -> io::Result<Client> {
    let config = Config::new(url.parse().map_err(io::Error::other)?);
    mainstay_net::tls::install();
    Client::try_from(config).map_err(io::Error::other)
}

fn kubeconfig(url: &str) -> String {
    json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "demo",
        "contexts": [{"name": "demo", "context": {"cluster": "demo", "user": "demo", "namespace": "demo"}}],
        "clusters": [{"name": "demo", "cluster": {"server": url}}], "users": [{"name": "demo", "user": {}}],
    })
    .to_string()
}

/// Starts the operator process as in a cluster, except that it may probe loopback addresses.
fn operator(program: &Path, folder: &Path) -> io::Result<Child> {
    let log = fs::OpenOptions::new().create(true).append(true).open(folder.join(LOG))?;
    let mut command = Command::new(program);
    // Variables that are set for a real cluster must not apply here.
    for (name, _) in env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("MAINSTAY_")) {
        command.env_remove(name);
    }
    command
        .args(["run", "--failover", "--probe-loopback", "--learned-config-maps=1", "--config"])
        .arg(folder.join("config.yaml"))
        .args(["--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"])
        .env("KUBECONFIG", folder.join("kubeconfig"))
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log)
        .kill_on_drop(true)
        .spawn()
}

/// Receives the alerts that a person would get.
async fn receive(pages: UnboundedSender<String>) -> io::Result<String> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let url = format!("http://{}/", listener.local_addr()?);
    let take = |State(pages): State<UnboundedSender<String>>, Json(notice): Json<Value>| async move {
        if notice["severity"] == "page"
            || notice["title"].as_str().is_some_and(|title| title.starts_with("policy "))
        {
            let text = |name: &str| notice[name].as_str().unwrap_or_default();
            let _ = pages.send(format!(
                "alert {}: {}\n{}",
                text("state"),
                text("title"),
                if text("state") == "firing" { text("text") } else { "" }
            ));
        }
    };
    let router = Router::new().route("/", post(take)).with_state(pages);
    tokio::spawn(async { axum::serve(listener, router).await });
    Ok(url)
}
