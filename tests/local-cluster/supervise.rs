//! The parent of all components: starts them in order, and restarts those that stop.
use crate::run::{Context, Result, make_dir, write};
use crate::state_dir::{Process, StateDir};
use mainstay_local_cluster::go_runtime;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// A program that runs as long as the cluster does.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Component {
    /// Its name, also its log's.
    pub name: String,
    /// The program.
    pub program: PathBuf,
    /// Its arguments.
    pub args: Vec<String>,
    /// The next component starts once this accepts connections.
    pub listens: Option<SocketAddr>,
}

/// If a component does not listen within this time, the next one is started anyway.
const PATIENCE: Duration = Duration::from_secs(60);

/// Runs the components of `plan.json` forever.
pub fn run(folder: &StateDir) -> Result<()> {
    let plan = fs::read(folder.at("plan.json")).context("reading plan.json")?;
    let plan: Vec<Component> = serde_json::from_slice(&plan).context("reading plan.json")?;
    make_dir(&folder.at("logs"))?;
    let mut children: BTreeMap<String, Child> = BTreeMap::new();
    for component in &plan {
        children.insert(component.name.clone(), start(folder, component)?);
        record(folder, &children)?;
        let asked = Instant::now();
        while let Some(address) = component.listens {
            let open = TcpStream::connect_timeout(&address, Duration::from_secs(1)).is_ok();
            if open || asked.elapsed() > PATIENCE {
                break;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }
    loop {
        std::thread::sleep(Duration::from_millis(500));
        for component in &plan {
            let Some(child) = children.get_mut(&component.name) else {
                continue;
            };
            if let Some(status) = child.try_wait().context(format_args!("waiting for {}", component.name))? {
                eprintln!("{} stopped ({status}); starting it again", component.name);
                *child = start(folder, component)?;
                record(folder, &children)?;
            }
        }
    }
}

/// The kernel kills each child when the thread that has started it ends, so all are started from the main thread.
fn start(folder: &StateDir, component: &Component) -> Result<Child> {
    let path = folder.log(&component.name);
    let log = File::options()
        .create(true)
        .append(true)
        .open(&path)
        .context(format_args!("opening {}", path.display()))?;
    let copy = log.try_clone().context("sharing a log")?;
    eprintln!("starting {}", component.name);
    Command::new("setpriv")
        .args(["--pdeathsig", "KILL", "--"])
        .arg(&component.program)
        .args(&component.args)
        .envs(go_runtime::SERVER)
        .env_remove("KUBECONFIG")
        .stdin(Stdio::null())
        .stdout(log)
        .stderr(copy)
        .spawn()
        .context(format_args!("starting {}", component.name))
}

/// Writes `pids.json`, with the ids of this process's namespace.
fn record(folder: &StateDir, children: &BTreeMap<String, Child>) -> Result<()> {
    let pids: BTreeMap<&str, Process> =
        children.iter().filter_map(|(name, child)| Some((name.as_str(), Process::of(child.id())?))).collect();
    let text = serde_json::to_string_pretty(&pids).context("writing pids.json")?;
    let new = folder.at("pids.json.new");
    write(&new, text)?;
    fs::rename(&new, folder.at("pids.json")).context("replacing pids.json")
}
