//! Controls the local cluster from outside, with its launcher and `kubectl`.

use std::{
    io::Write,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::LazyLock,
    thread,
    time::{Duration, Instant},
};

use serde_json::Value;

use super::reader;
use crate::wait::PATIENCE;

/// The launcher of the local cluster, built beside the running test or example.
pub fn launcher() -> PathBuf {
    if let Some(path) = std::env::var_os("MAINSTAY_CLUSTER") {
        return path.into();
    }
    let me = std::env::current_exe().expect("the path of this program");
    // How deep a test binary lies below the folder of its profile depends on the release of Cargo.
    let mut places = me.ancestors().map(|folder| folder.join("examples/cluster"));
    places
        .find(|place| place.is_file())
        .expect("the launcher is not built: cargo build --workspace --example cluster")
}

/// Runs the launcher and returns its output.
pub fn cluster(args: &[&str]) -> Result<String, String> {
    run(Command::new(launcher()).args(args), None)
}

/// Runs `kubectl` as the administrator.
pub fn kubectl(args: &[&str]) -> Result<String, String> {
    cluster(&[&["kubectl"], args].concat())
}

/// Reads an object or a list, with the arguments of `kubectl get`. Empty if the request fails.
pub fn get(args: &[&str]) -> Value {
    static KUBECONFIG: LazyLock<String> = LazyLock::new(|| cluster(&["kubeconfig"]).expect("a cluster"));
    reader::get(Path::new(KUBECONFIG.trim()), args).unwrap_or_else(|_| serde_json::json!({}))
}

/// Applies a manifest.
pub fn apply(manifest: &str) -> Result<String, String> {
    kubectl_with_input(&["apply", "-f", "-"], manifest)
}

/// Runs `kubectl` with this standard input.
pub fn kubectl_with_input(args: &[&str], input: &str) -> Result<String, String> {
    run(Command::new(launcher()).arg("kubectl").args(args), Some(input))
}

/// As Argo CD and Flux do.
pub fn apply_by_force(namespace: &str, manifests: &[Value]) {
    let list = serde_json::json!({"apiVersion": "v1", "kind": "List", "items": manifests}).to_string();
    let args = ["apply", "-n", namespace, "--server-side", "--force-conflicts", "--validate=false", "-f", "-"];
    kubectl_with_input(&args, &list).expect("manifests");
}

/// Runs Helm as the administrator.
pub fn helm(args: &[&str]) -> Result<String, String> {
    let program = cluster(&["tool", "helm"])?;
    let kubeconfig = cluster(&["kubeconfig"])?;
    run(Command::new(program.trim()).env("KUBECONFIG", kubeconfig.trim()).args(args), None)
}

/// Installs or upgrades the chart as `mainstay` in `system` for `namespaces` (empty: all), with `more` arguments for Helm.
pub fn install(system: &str, namespaces: &[&str], crds: bool, more: &[&str]) -> Result<(), String> {
    let chart = crate::repository("charts/mainstay").display().to_string();
    let crds = format!("crds.install={crds}");
    let managed = format!("namespaces={{{}}}", namespaces.join(","));
    let mut args = vec!["upgrade", "--install", "mainstay", &chart, "--namespace", system, "--create-namespace"];
    args.extend(["--set", "image.repository=mainstay,image.tag=dev,image.pullPolicy=Never", "--set", &crds]);
    if !namespaces.is_empty() {
        args.extend(["--set", &managed]);
    }
    helm(&[&args, more].concat())?;
    wait_for_rollout(system)
}

/// Waits until the replicas of the installation in `system` are ready.
pub fn wait_for_rollout(system: &str) -> Result<(), String> {
    kubectl(&["-n", system, "rollout", "status", "deployment/mainstay", "--timeout=300s"]).map(drop)
}

/// Uninstalls the chart, its hook included.
pub fn uninstall(system: &str) -> Result<String, String> {
    helm(&["uninstall", "mainstay", "--namespace", system, "--wait"])
}

/// The process ID of a pod's container on this machine.
pub fn pid(namespace: &str, pod: &str) -> Result<u32, String> {
    let text = cluster(&["pid", "--namespace", namespace, pod])?;
    text.trim().parse().map_err(|_| format!("no pid of {pod}: {text}"))
}

/// The same for one container of a pod, also for a sidecar.
pub fn container_pid(namespace: &str, pod: &str, container: &str) -> Result<u32, String> {
    let text = cluster(&["pid", "--namespace", namespace, "--container", container, pod])?;
    text.trim().parse().map_err(|_| format!("no pid of {container} of {pod}: {text}"))
}

/// The process ID of a component of the cluster.
pub fn component_pid(name: &str) -> u32 {
    let text = cluster(&["pid", "--component", name]).expect("a component");
    text.trim().parse().expect("a number")
}

/// Drops packets that arrive at a pod with this TCP port on one side (`--dport`, `--sport`), or accepts them again.
pub fn block(namespace: &str, pod: &str, side: &str, port: &str, blocked: bool) -> Result<(), String> {
    filter(namespace, pod, "INPUT", blocked, &[side, port, "-j", "DROP"])
}

/// The same for packets from a pod to this port of any address.
pub fn block_to(namespace: &str, pod: &str, port: &str, blocked: bool) -> Result<(), String> {
    filter(namespace, pod, "OUTPUT", blocked, &["--dport", port, "-j", "DROP"])
}

/// The same with an error for the pod, instead of no answer.
pub fn refuse_to(namespace: &str, pod: &str, port: &str, refused: bool) -> Result<(), String> {
    filter(namespace, pod, "OUTPUT", refused, &["--dport", port, "-j", "REJECT", "--reject-with", "tcp-reset"])
}

/// Resets the connections of a pod that have this port on either side. Unlike with dropped packets, the other end notices.
pub fn reset_connections(namespace: &str, pod: &str, port: &str) -> Result<(), String> {
    let reject =
        |side| filter(namespace, pod, "INPUT", true, &[side, port, "-j", "REJECT", "--reject-with", "tcp-reset"]);
    ["--dport", "--sport"].into_iter().try_for_each(reject)
}

fn filter(namespace: &str, pod: &str, chain: &str, blocked: bool, what: &[&str]) -> Result<(), String> {
    let pid = pid(namespace, pod)?.to_string();
    let action = if blocked { "-A" } else { "-D" };
    let rule = [&[chain, "-p", "tcp"], what].concat();
    run(Command::new("nsenter").args(["-t", &pid, "-n", "iptables", action]).args(rule), None).map(drop)
}

/// Sends a signal to a process.
pub fn signal(pid: u32, name: &str) -> Result<(), String> {
    run(Command::new("kill").args([&format!("-{name}"), &pid.to_string()]), None).map(drop)
}

/// Polls until there is a result.
#[track_caller]
pub fn wait_for<T>(what: &str, ask: impl FnMut() -> Option<T>) -> T {
    wait_at_most(what, PATIENCE, ask).unwrap()
}

/// The same with another limit, and with an error that names what was waited for.
pub fn wait_at_most<T>(what: &str, most: Duration, mut ask: impl FnMut() -> Option<T>) -> Result<T, String> {
    let begun = Instant::now();
    loop {
        if let Some(found) = ask() {
            return Ok(found);
        }
        if begun.elapsed() > most {
            return Err(format!("waited {} s for {what}", most.as_secs()));
        }
        // Some polls start a process: a shorter interval would load the machine.
        thread::sleep(Duration::from_secs(1));
    }
}

/// Whether a policy has this number of targets and all are healthy.
pub fn all_healthy(namespace: &str, policy: &str, targets: u64) -> Option<()> {
    let counts = get(&["-n", namespace, "nhp", policy])["status"]["counts"].clone();
    (counts["targets"] == targets && counts["healthy"] == targets).then_some(())
}

/// The remediations of a namespace.
pub fn remediations(namespace: &str) -> Vec<Value> {
    get(&["-n", namespace, "nrem"])["items"].as_array().cloned().unwrap_or_default()
}

/// The folder of the cluster's state.
pub fn state() -> PathBuf {
    let kubeconfig = cluster(&["kubeconfig"]).expect("a cluster");
    Path::new(kubeconfig.trim()).parent().expect("a folder").to_owned()
}

/// The address of the API server.
pub fn server() -> SocketAddr {
    let url = kubectl(&["config", "view", "--minify", "-o", "jsonpath={.clusters[0].cluster.server}"])
        .expect("a cluster");
    url.trim().trim_start_matches("https://").parse().expect("an address and a port")
}

/// This machine's address in the network of the cluster, which pods can reach.
pub fn own_address() -> std::net::IpAddr {
    let probe = std::net::UdpSocket::bind("0.0.0.0:0").expect("a socket");
    probe.connect(server()).expect("a route to the cluster");
    probe.local_addr().expect("an address").ip()
}

/// The audit log's lines of the operator processes in namespaces with this prefix.
pub fn audit(system: &str) -> Vec<Value> {
    audit_of(&state().join("audit.log"), system, "")
}

/// Those lines of this file that also have these words.
pub fn audit_of(log: &Path, system: &str, words: &str) -> Vec<Value> {
    let user = format!("system:serviceaccount:{system}");
    // The log grows to many megabytes, and this code is not optimised.
    let text = run(Command::new("grep").args(["-F", if words.is_empty() { &user } else { words }]).arg(log), None);
    let lines = text.iter().flat_map(|text| text.lines()).filter(|line| line.contains(&user));
    let lines = lines.filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let theirs = |line: &Value| {
        let name = line["user"]["username"].as_str().unwrap_or_default();
        name.starts_with(&user) && name.ends_with(":mainstay")
    };
    lines.filter(theirs).collect()
}

/// The pod removals that the API server accepted from one installation: pod and time (Unix milliseconds).
pub fn removals(system: &str) -> Vec<(String, i64)> {
    find_removals(&audit(system))
}

pub(super) fn find_removals(lines: &[Value]) -> Vec<(String, i64)> {
    let accepted = |line: &&Value| {
        let object = &line["objectRef"];
        let eviction = line["verb"] == "create" && object["subresource"] == "eviction";
        let delete = line["verb"] == "delete" && object["resource"] == "pods";
        let code = line["responseStatus"]["code"].as_u64().unwrap_or(0);
        let is_dry_run = line["requestURI"].as_str().is_some_and(|uri| uri.contains("dryRun"));
        (eviction || delete) && !is_dry_run && (200..300).contains(&code)
    };
    let removals = lines
        .iter()
        .filter(accepted)
        .map(|line| (line["objectRef"]["name"].as_str().unwrap_or_default().to_owned(), time(line)));
    removals.collect()
}

/// The time of a line of the audit log (Unix milliseconds).
pub fn time(line: &Value) -> i64 {
    let at: jiff::Timestamp = line["stageTimestamp"].as_str().unwrap_or_default().parse().unwrap_or_default();
    at.as_millisecond()
}

/// The requests that were denied to one installation since an instant (Unix milliseconds).
pub fn forbidden(system: &str, since: i64) -> Vec<String> {
    let lines = audit_of(&state().join("audit.log"), system, r#""code":403"#);
    let forbidden = lines.iter().filter(|line| line["responseStatus"]["code"] == 403 && time(line) >= since);
    // The API server answers so too while a namespace is being deleted.
    let forbidden = forbidden
        .filter(|line| line["responseStatus"]["details"]["causes"][0]["reason"] != "NamespaceTerminating");
    forbidden.map(|line| format!("{} {}", line["verb"], line["requestURI"])).collect()
}

/// The time in Unix milliseconds, by the same clock as the API server's: it runs on this machine.
pub fn now() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

/// Runs a program with this standard input. Returns its standard output, or its standard error if it fails.
pub fn run(command: &mut Command, input: Option<&str>) -> Result<String, String> {
    let name = format!("{command:?}");
    command.stdin(if input.is_some() { Stdio::piped() } else { Stdio::null() });
    let mut child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| format!("failed to start {name}: {error}"))?;
    if let (Some(input), Some(mut stdin)) = (input, child.stdin.take()) {
        stdin.write_all(input.as_bytes()).map_err(|error| format!("failed to write to {name}: {error}"))?;
    }
    let output = child.wait_with_output().map_err(|error| format!("failed to run {name}: {error}"))?;
    if output.status.success() {
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    } else {
        Err(format!("{name}: {}", String::from_utf8_lossy(&output.stderr)))
    }
}
