//! Clients behind the proxy that `discover --proxy` prints, beside the same behind a Service with a readiness probe.

mod clients;

use std::{
    fs,
    net::SocketAddr,
    process::{Child, Command, Stdio},
    sync::Arc,
    thread::{self, sleep},
    time::{Duration, Instant},
};

use clients::{Clients, PATIENCE, Software, call, connect};
use mainstay_test_support::cluster::{
    control::{kubectl, own_address, state, wait_for, wait_for_rollout},
    scenario::Scenario,
    traffic::{LABEL, add_service, cut_off_peers},
};
use serde_json::{Value, json};
use tokio::{runtime::Runtime, time::timeout};

use super::{
    chains::start_nodes,
    geth::{Geth, STALLED},
    protect::type_command,
    readme::PODS,
    scenario::{check_healthy_chain, start_empty},
};

const ENDS_WITHIN: Duration = Duration::from_secs(25);

/// The local cluster has none of its own.
struct Dns(Child);

impl Dns {
    fn start() -> Self {
        let (file, kubeconfig) = (state().join("Corefile"), state().join("kubeconfig"));
        let zone = format!("kubernetes cluster.local {{\n kubeconfig {}\n}}", kubeconfig.display());
        fs::write(&file, format!("cluster.local {{\n bind {}\n {zone}\n}}\n", own_address())).expect("a file");
        Self(Command::new("coredns").arg("-conf").arg(file).stdout(Stdio::null()).spawn().expect("CoreDNS"))
    }
}

impl Drop for Dns {
    fn drop(&mut self) {
        drop(self.0.kill().and_then(|()| self.0.wait()));
    }
}

struct Nodes<'a> {
    scenario: &'a Scenario,
    runtime: &'a Runtime,
    software: Software,
    set: &'static str,
    proxy: SocketAddr,
    probed: SocketAddr,
}

impl<'a> Nodes<'a> {
    fn protect(scenario: &'a Scenario, runtime: &'a Runtime, software: Software, probed: SocketAddr) -> Self {
        let set = if software == Software::Geth { "geth" } else { "full" };
        let discover = format!("mainstay discover -n {}", scenario.namespace);
        wait_for("a block", || {
            runtime.block_on(software.read_head(&connect(false), probed)).filter(|head| *head > 3)
        });
        type_command(&format!("{discover} | kubectl apply -f -")).expect("policies");
        let enforce = json!({"spec": {"mode": "Enforce"}}).to_string();
        scenario.kubectl(&["patch", "nhp", set, "--type=merge", "-p", &enforce]);
        let printed = type_command(&format!("{discover} --proxy -o json")).expect("a proxy");
        let mut objects: Vec<Value> =
            serde_json::from_value(serde_json::from_str::<Value>(&printed).expect("JSON")["items"].take())
                .expect("a list");
        let pod = &mut objects[3]["spec"]["template"]["spec"];
        pod["containers"][0]["image"] = json!("mainstay.test/haproxy:dev");
        (pod["dnsPolicy"], pod["dnsConfig"]) = (json!("None"), json!({"nameservers": [own_address()]}));
        scenario.apply(objects);
        scenario.kubectl(&["rollout", "status", &format!("deployment/{set}-proxy"), "--timeout=120s"]);
        let address = scenario.address(&format!("{set}-proxy")).parse().expect("an address");
        let nodes =
            Self { scenario, runtime, software, set, proxy: SocketAddr::new(address, probed.port()), probed };
        nodes.wait_until_all_serve();
        let status = format!("mainstay status -n {} || true", scenario.namespace);
        wait_for("the proxy in the status", || {
            type_command(&status).ok().filter(|text| text.contains("its proxy closes"))
        });
        nodes
    }

    fn wait_until_all_serve(&self) {
        self.scenario.wait_until_healthy(self.set, PODS as u64);
        let list = || self.scenario.kubectl(&["get", "pods", "-o", "name", "-l", &format!("{LABEL}=true")]);
        wait_for("all pods in rotation", || (list().lines().count() == PODS).then_some(()));
        // Until DNS and kube-proxy have followed.
        sleep(Duration::from_secs(5));
    }

    /// Prints a row of the table. Returns whether no read failed, and stale answers and gaps have ended in time.
    fn measure(&self, fault: &str, stale_within: Duration, cause: impl FnOnce()) -> bool {
        let (_runtime, newest) = (self.runtime.enter(), Arc::default());
        let clients = [self.probed, self.proxy].map(|at| Clients::start(self.software, at, &newest));
        sleep(Duration::from_secs(2));
        cause();
        sleep(PATIENCE);
        let seen = clients.map(Clients::finish);
        let cells = seen.each_ref().map(|seen| {
            let [new, pool] = seen.answers.map(|of| format!("{} / {} of {}", of.failed, of.stale, of.all));
            let last = seen.answers[0].last_stale.max(seen.answers[1].last_stale).as_secs().saturating_sub(2);
            format!("{new} | {pool} | {last} s | {} s", seen.longest_gap.as_secs())
        });
        eprintln!("| {:?} | {fault} | {} | {} |", self.software, cells[0], cells[1]);
        let [_, ours] = seen;
        ours.longest_gap <= ENDS_WITHIN
            && ours.answers.iter().all(|of| of.all > 0 && of.failed == 0 && of.last_stale <= stale_within)
    }

    /// Returns the faults that clients of the proxy have suffered from. `while_hung` runs as soon as a node hangs.
    fn break_all(&self, while_hung: impl FnOnce(), stall: impl Fn(bool)) -> Vec<&'static str> {
        let (scenario, set, mut failed) = (self.scenario, self.set, Vec::new());
        let mut check = |fault, stale_within, cause: Box<dyn FnOnce() + '_>| {
            failed.extend((!self.measure(fault, stale_within, cause)).then_some(fault));
        };
        let hang = || {
            scenario.hang(&format!("{set}-1"));
            while_hung();
            scenario.wait_for_success(&format!("{set}-1"), "restart");
            self.wait_until_all_serve();
        };
        check("hang and restart", Duration::ZERO, Box::new(hang));
        let lose_blocks = || {
            stall(true);
            sleep(Duration::from_secs(45));
        };
        check("stall", ENDS_WITHIN + Duration::from_secs(2), Box::new(lose_blocks));
        stall(false);
        self.wait_until_all_serve();
        let delete = || {
            scenario.kubectl(&["delete", "pod", &format!("{set}-1")]);
            sleep(Duration::from_secs(20));
        };
        check("deletion", Duration::MAX, Box::new(delete));
        self.wait_until_all_serve();
        let roll_out = || {
            scenario.kubectl(&["rollout", "restart", &format!("statefulset/{set}")]);
            scenario.kubectl(&["rollout", "status", &format!("statefulset/{set}"), "--timeout=300s"]);
        };
        check("rollout", Duration::MAX, Box::new(roll_out));
        failed
    }

    /// A transaction that a second node had got would be in a block.
    fn assert_no_transaction_is_repeated(&self) {
        // In base64: `aa=xxx`, `aa=xxxxxx`, and so on.
        let write = |number: usize| json!(format!("YWE9{}", "eHh4".repeat(number + 1)));
        let send = async |number: usize| {
            let transaction = json!([write(number)]);
            let answer =
                timeout(PATIENCE, call(&connect(false), self.proxy, "broadcast_tx_sync", &transaction)).await;
            answer.ok().flatten().is_some_and(|answer| answer["result"]["code"] == 0)
        };
        let accepted = self.runtime.block_on(futures::future::join_all((0..24).map(send)));
        sleep(Duration::from_secs(30));
        let read_block = |height: u64| {
            self.runtime.block_on(call(&connect(false), self.proxy, "block", &json!([height.to_string()])))
        };
        let head = self.runtime.block_on(self.software.read_head(&connect(false), self.proxy)).expect("a head");
        let blocks: String = (head.saturating_sub(90).max(1)..head - 2)
            .map(|at| read_block(at).expect("a block").to_string())
            .collect();
        let included: Vec<_> = (0..24).map(|number| blocks.contains(&write(number).to_string())).collect();
        assert!(
            accepted.contains(&false) && accepted.contains(&true) && included == accepted,
            "{accepted:?} {included:?}"
        );
    }

    /// The medians of alternating requests on open connections.
    fn print_latency(&self) {
        let (http, mut times) = (connect(true), [Vec::new(), Vec::new()]);
        for turn in 0..2_000 {
            let began = Instant::now();
            self.runtime
                .block_on(self.software.read_head(&http, [self.probed, self.proxy][turn % 2]))
                .expect("a head");
            times[turn % 2].push(began.elapsed());
        }
        let [direct, proxied] = times.map(|mut times| *times.select_nth_unstable(500).1);
        eprintln!("{:?}: a read takes {direct:?} without the proxy, and {proxied:?} with it", self.software);
    }
}

#[test]
#[ignore = "needs `make acceptance`"]
fn no_read_fails_behind_the_printed_proxy() {
    let (runtime, _dns) = (&Runtime::new().expect("a runtime"), Dns::start());
    let ((cometbft, sink), (ethereum, _sink)) = (start_empty("proxy-cometbft"), start_empty("proxy-geth"));
    kubectl(&["delete", "network,networkledger", "evm-80080", "e2e-proxy-cometbft", "--ignore-not-found"])
        .expect("no old Networks");
    let geth = Geth::start(&ethereum);
    eprintln!(
        "| node | fault | failed / stale: new connections | pool | last stale | gap | the same behind the proxy |"
    );
    let [(full, failed), (geth, failed_on_geth)] = thread::scope(|scope| {
        let first = scope.spawn(|| {
            start_nodes(&cometbft.namespace, "cometbft", 1, PODS, &[]);
            let probed = add_service(&cometbft, "probed", &json!({"set": "full"}));
            let nodes = Nodes::protect(&cometbft, runtime, Software::CometBft, probed);
            let failed = nodes.break_all(
                || nodes.assert_no_transaction_is_repeated(),
                |is_on| cut_off_peers(&cometbft, "full-2", is_on),
            );
            (nodes, failed)
        });
        let probed = format!("{}:8545", ethereum.address("geth")).parse().expect("an address");
        let (nodes, mark) =
            (Nodes::protect(&ethereum, runtime, Software::Geth, probed), geth.find_folder(2).join(STALLED));
        let slow = runtime.block_on(call(
            &connect(false),
            nodes.proxy,
            "debug_blockProfile",
            &json!(["/data/profile", 20]),
        ));
        assert_eq!(slow.expect("an answer after 20 s").get("result"), Some(&Value::Null));
        let stall = |is_on| if is_on { fs::write(&mark, "") } else { fs::remove_file(&mark) }.expect("a file");
        let failed = nodes.break_all(|| (), stall);
        [first.join().expect("the scenario of CometBFT"), (nodes, failed)]
    });
    for nodes in [&full, &geth] {
        nodes.wait_until_all_serve();
        nodes.print_latency();
    }
    let scale = |replicas: &str| {
        kubectl(&["-n", "mainstay-system", "scale", "deployment/mainstay", replicas]).expect("a scale")
    };
    scale("--replicas=0");
    let serves = full.measure("Mainstay is down", Duration::ZERO, || {
        sleep(Duration::from_secs(30));
    });
    scale("--replicas=2");
    wait_for_rollout("mainstay-system").expect("Mainstay");
    assert!(serves && failed.is_empty() && failed_on_geth.is_empty(), "{failed:?} {failed_on_geth:?}");
    check_healthy_chain(&sink);
}
