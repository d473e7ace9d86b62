//! Starts a cluster.
use crate::client::kubectl;
use crate::control_plane::Endpoints;
use crate::network::Network;
use crate::run::{Context, Failure, Result, command, make_dir, output, tail, wait_for};
use crate::state_dir::{Process, State, StateDir, cache};
use crate::supervise::Component;
use crate::{client, host, image, node, plan, process, sandbox, teardown, tools};
use mainstay_local_cluster::kind::Kind;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs::{self, File};
use std::process::Stdio;
use std::time::Instant;

/// The options of `up`.
#[derive(Clone, Copy, Debug)]
pub struct Wanted {
    /// How many nodes, 1 or 2.
    pub nodes: u32,
    /// Only etcd and the API server.
    pub control_plane_only: bool,
}

/// Starts a cluster and waits until it can be used.
pub fn up(folder: &StateDir, wanted: Wanted) -> Result<()> {
    if let Some(state) = folder.running().filter(|state| state.ready) {
        let same = state.control_plane_only == wanted.control_plane_only
            && (state.control_plane_only || state.nodes == wanted.nodes);
        let text = describe(folder, &state);
        if !same {
            return Err(Failure::refused(format!(
                "another kind of cluster is already up: end it with `cluster down`\n{text}"
            )));
        }
        say!("already up\n{text}");
        return Ok(());
    }
    let _lock = if wanted.control_plane_only { None } else { Some(lock()?) };
    let started = Instant::now();
    let modules = if wanted.control_plane_only { &[][..] } else { &tools::ALL };
    let build = modules.iter().any(|module| module.dir().is_ok_and(|dir| !dir.is_dir()));
    host::require(wanted.control_plane_only, build)?;
    for module in modules {
        module.ensure()?;
    }
    teardown::clean(folder)?;
    make_dir(&folder.at("logs"))?;
    let network = if wanted.control_plane_only { Network::default() } else { Network::free()? };
    let endpoints =
        if wanted.control_plane_only { Endpoints::loopback(network)? } else { Endpoints::inside(network) };
    let mut state = State {
        network,
        control_plane_only: wanted.control_plane_only,
        nodes: if wanted.control_plane_only { 0 } else { wanted.nodes },
        server: format!("https://{}", endpoints.advertise),
        kubeconfig: folder.at("kubeconfig"),
        audit_log: folder.at("audit.log"),
        ready: false,
        init: None,
    };
    folder.write(&state)?;
    if !wanted.control_plane_only {
        sandbox::make_cgroups(network, wanted.nodes)?;
    }
    let plan = plan::components(folder, &state, &endpoints)?;
    crate::run::write(&folder.at("plan.json"), serde_json::to_string_pretty(&plan).context("plan.json")?)?;
    state.init = Some(start(folder, &state)?);
    folder.write(&state)?;
    settle(folder, &state).map_err(|error| explain(folder, &plan, &error))?;
    state.ready = true;
    folder.write(&state)?;
    say!("up in {} s\n{}", started.elapsed().as_secs(), describe(folder, &state));
    Ok(())
}

/// Locked while a cluster with nodes starts, because two at once could choose the same addresses.
fn lock() -> Result<File> {
    let dir = cache()?;
    make_dir(&dir)?;
    let lock = File::create(dir.join("up.lock")).context("making a lock file")?;
    lock.lock().context("waiting for another `cluster up`")?;
    Ok(lock)
}

/// Starts the supervisor in its own session, and returns the process whose end stops all others.
fn start(folder: &StateDir, state: &State) -> Result<Process> {
    let program = std::env::current_exe().context("finding this program")?;
    let supervisor: Vec<String> =
        [&program.display().to_string(), "supervise", "--dir", &folder.0.display().to_string()]
            .map(String::from)
            .into();
    let mut wrapped =
        if state.control_plane_only { command("setsid", &supervisor) } else { sandbox::wrap(&supervisor) };
    let log = folder.log("supervisor");
    let log = File::create(&log).context(format_args!("making {}", log.display()))?;
    let child = wrapped
        .stdin(Stdio::null())
        .stdout(log.try_clone().context("sharing a log")?)
        .stderr(log)
        .current_dir("/")
        .spawn()
        .context("starting the supervisor")?;
    if state.control_plane_only {
        return Process::of(child.id()).ok_or_else(|| "the supervisor ended at once".into());
    }
    sandbox::connect(state.network, child.id())
}

/// Waits for the API server, loads the images, and waits for the nodes.
fn settle(folder: &StateDir, state: &State) -> Result<()> {
    wait_for("the API server", || {
        if state.init.as_ref().is_some_and(Process::alive) {
            output(kubectl(state)?.args(["get", "--raw", "/readyz"])).map(|_| true)
        } else {
            Ok(false)
        }
    })?
    .then_some(())
    .ok_or("the supervisor has ended")?;
    for tar in
        if state.control_plane_only { vec![] } else { vec![image::pause()?, image::chain(Kind::default())?] }
    {
        client::load(folder, state, &tar)?;
    }
    for n in 1..=state.nodes {
        let name = node::name(n);
        wait_for(&format!("{name} to be Ready"), || {
            let query = "jsonpath={.status.conditions[?(@.type=='Ready')].status}";
            let status = output(kubectl(state)?.args(["get", "node", &name, "-o", query]))?;
            if status == "True" { Ok(()) } else { Err(format!("Ready={status}").into()) }
        })?;
    }
    if state.nodes > 0 {
        // Pods are refused until this exists.
        wait_for("the default service account", || {
            output(kubectl(state)?.args(["get", "serviceaccount", "default", "-n", "default"])).map(drop)
        })?;
    }
    Ok(())
}

/// Adds the ends of the logs that may show the reason to an error.
fn explain(folder: &StateDir, plan: &[Component], error: &Failure) -> Failure {
    let mut text = format!("{error}\nlogs are in {}", folder.at("logs").display());
    for name in ["supervisor"].into_iter().chain(plan.iter().take(2).map(|component| component.name.as_str())) {
        let _ = write!(text, "\nthe end of {name}.log:\n  {}", tail(&folder.log(name)));
    }
    text.into()
}

/// How to use a running cluster.
pub fn describe(folder: &StateDir, state: &State) -> String {
    let kind = match state.nodes {
        0 => "control plane only".to_owned(),
        1 => "1 node".to_owned(),
        n => format!("{n} nodes"),
    };
    format!(
        "  {kind}, {}\n  state   {}\n  audit   {}\n  export KUBECONFIG={}",
        state.server,
        folder.0.display(),
        state.audit_log.display(),
        state.kubeconfig.display()
    )
}

/// The process ids of the components, on the machine.
pub fn components(folder: &StateDir, state: &State) -> Result<BTreeMap<String, u32>> {
    let text = fs::read(folder.at("pids.json")).context("reading pids.json")?;
    let inner: BTreeMap<String, Process> = serde_json::from_slice(&text).context("reading pids.json")?;
    let init = state.init.as_ref().map_or(0, |init| init.pid);
    let outer = |pid| {
        if state.control_plane_only { Some(pid) } else { process::of_component(init, pid) }
    };
    Ok(inner.into_iter().filter_map(|(name, process)| Some((name, outer(process.pid)?))).collect())
}
