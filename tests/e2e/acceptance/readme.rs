//! Fleets that get nothing but the commands of README. `install.sh` has run its first block, with the address of the sink.

use std::{
    fs,
    io::{self, Read, Write},
    net::{SocketAddr, TcpStream},
    path::Path,
    process::Command,
    thread,
    time::Duration,
};

use mainstay_test_support::{
    cluster::{
        control::{get, kubectl, now, pid, run, signal, state, wait_at_most, wait_for},
        scenario::{PRESET_PATIENCE, Scenario},
        traffic::add_service,
    },
    repository,
};
use serde_json::{Value, json};

use super::{
    chains::start_nodes,
    geth::Geth,
    scenario::{finish, start_empty},
};
use crate::cluster::sink::Sink;

pub const PODS: usize = 3;

/// A Service that clients use already, and a method of JSON-RPC that they call.
#[derive(Clone, Copy)]
struct Clients {
    service: SocketAddr,
    method: &'static str,
}

impl Clients {
    fn send_request(self) -> io::Result<()> {
        let (within, body) =
            (Duration::from_secs(10), json!({"jsonrpc": "2.0", "id": 1, "method": self.method}).to_string());
        let (mut stream, mut answer) = (TcpStream::connect_timeout(&self.service, within)?, String::new());
        stream.set_read_timeout(Some(within))?;
        write!(
            stream,
            "POST / HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )?;
        stream.read_to_string(&mut answer)?;
        if answer.contains("\"result\"") { Ok(()) } else { Err(io::Error::other(answer)) }
    }

    fn wait_until_none_fails(self) {
        wait_for("no request to fail", || (0..30).try_for_each(|_| self.send_request()).ok());
    }

    fn assert_none_fails_during(self, work: impl FnOnce() + Send) {
        thread::scope(|scope| {
            let work = scope.spawn(work);
            while !work.is_finished() {
                self.send_request().expect("an answer");
                thread::sleep(Duration::from_millis(50));
            }
        });
    }
}

/// The beginning of a command. README enforces one policy, and a scenario needs that for each.
fn patch_each_policy(namespace: &str) -> String {
    format!("kubectl -n {namespace} get nhp -o name | xargs -n1 kubectl -n {namespace} patch")
}

/// Other scenarios run beside this one, so `mainstay` sees only its namespace, and each of the `shared` chains gets a Network of
/// this scenario's own. Returns what `discover` has printed.
pub fn follow_readme(scenario: &Scenario, shared: &[&str]) -> String {
    let readme = fs::read_to_string(repository("README.md")).expect("README");
    let commands = readme
        .split("```sh\n")
        .find(|block| block.starts_with("mainstay discover"))
        .and_then(|block| block.split("```").next())
        .expect("commands");
    let (namespace, names) = (&scenario.namespace, shared.join("|"));
    // Two scenarios may find at the same time that such a chain has no Network yet.
    let rename = format!(r"sed -E '/chainId/!s/\b({names})(-{namespace})?\b/{namespace}-\1/g'");
    let commands = commands.replace("kubectl patch nhp POLICY -n NAMESPACE", &patch_each_policy(namespace));
    let commands = if shared.is_empty() {
        commands
    } else {
        commands.replacen("discover >", &format!("discover --include-existing | {rename} >"), 1)
    };
    let scoped = format!(r#"mainstay() {{ "$0" "$@" -n {namespace} || [[ $1 == status ]]; }}; {commands}"#);
    let (folder, mut shell) = (tempfile::tempdir().expect("a folder"), Command::new("bash"));
    shell
        .args(["-eo", "pipefail", "-c", &scoped, env!("CARGO_BIN_EXE_mainstay")])
        .current_dir(&folder)
        .env("KUBECONFIG", state().join("kubeconfig"));
    run(&mut shell, None).expect("the commands of README");
    fs::read_to_string(folder.path().join("policies.yaml")).expect("policies")
}

/// `file`: one without which the last pod cannot start.
fn protect_and_break(scenario: &Scenario, sink: &Sink, set: &str, clients: Clients, file: &Path) {
    let list_processes =
        || scenario.kubectl(&["get", "pods", "-o", "jsonpath={..containerStatuses[*].containerID}"]);
    let read_policy = || get(&["-n", &scenario.namespace, "nhp", set]);
    clients.wait_until_none_fails();
    let before = list_processes();
    clients.assert_none_fails_during(|| {
        follow_readme(scenario, &[]);
        scenario.wait_until_healthy(set, PODS as u64);
        let all: Value =
            ["restart", "reroute", "page"].iter().map(|step| json!({"step": step, "happens": true})).collect();
        wait_for("the promise of every step", || (read_policy()["status"]["protection"] == all).then_some(()));
        // Until kube-proxy has followed.
        thread::sleep(Duration::from_secs(5));
    });
    assert_eq!(list_processes(), before, "no pod was restarted");

    let (hung, broken) = (format!("{set}-1"), format!("{set}-2"));
    let grace = get(&["-n", &scenario.namespace, "pod", &hung])["spec"]["terminationGracePeriodSeconds"].as_i64();
    scenario.hang(&hung);
    clients.wait_until_none_fails();
    assert_eq!(scenario.removals(), [], "it has left before its restart");
    wait_at_most("its removal", PRESET_PATIENCE, || scenario.removals().pop()).expect("a removal");
    scenario.wait_for_success(&hung, "restart");
    assert!(
        now() - scenario.removals()[0].1 >= grace.expect("a period") * 1_000,
        "its database had less time to end"
    );

    fs::write(file, "damaged\n").expect("a file");
    signal(pid(&scenario.namespace, &broken).expect("a process"), "KILL").expect("a signal");
    let page = wait_at_most("a page", PRESET_PATIENCE, || sink.received("page").pop()).expect("a page");
    assert_eq!(page["labels"]["pod"], broken, "{page:#}");
    finish(scenario, sink, &[&hung], 1);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn cometbft_nodes_are_rerouted_restarted_and_paged() {
    let (scenario, sink) = start_empty("readme-cometbft");
    start_nodes(&scenario.namespace, "cometbft", 1, PODS, &[]);
    let clients = Clients { service: add_service(&scenario, "rpc", &json!({"set": "full"})), method: "status" };
    protect_and_break(
        &scenario,
        &sink,
        "full",
        clients,
        &state().join("chains").join(&scenario.namespace).join("full-2/config/config.toml"),
    );
}

#[test]
#[ignore = "needs `make acceptance`"]
fn geth_nodes_are_rerouted_restarted_and_paged() {
    let (scenario, sink) = start_empty("readme-geth");
    kubectl(&["delete", "network,networkledger", "evm-80080", "--ignore-not-found"])
        .expect("no Network of an earlier run");
    let geth = Geth::start(&scenario);
    let service = format!("{}:8545", scenario.address("geth")).parse().expect("an address");
    protect_and_break(
        &scenario,
        &sink,
        "geth",
        Clients { service, method: "eth_blockNumber" },
        &geth.find_folder(2).join("geth/jwtsecret"),
    );
}
