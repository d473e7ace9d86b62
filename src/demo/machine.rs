//! Runs the simulated nodes: each with its own sockets on loopback, or with its own address in memory.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{Ipv4Addr, SocketAddr, TcpListener},
    sync::Arc,
    time::Duration,
};

use axum::{
    Router,
    body::Bytes,
    extract::State,
    http::{StatusCode, Uri, header::CONTENT_TYPE},
    response::{IntoResponse, Response},
};
use jiff::Timestamp;
use kube::Client;
use mainstay_apiserver::controllers::Container;
use mainstay_signer::registry::Identity;
use mainstay_signing::{Boot, Pod, signing};
use parking_lot::{Mutex, MutexGuard};
use serde_json::json;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::{
    answers::{Node, answer, repairs::find_repair, rpc_error},
    chain::{Chain, Condition, Software},
    described::Described,
    drill::Repair,
    signer::{self, Signature},
    symptoms::{RequestFault, Symptoms},
    votes::Votes,
};

mod runtime;

/// The key of the validator with a standby: a public one, from the test vectors of RFC 8032.
pub(super) const IDENTITY: &str = "demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
/// Interval between two requests of a node to its signer.
const ASKS: Duration = Duration::from_millis(250);
/// Time from the start of a node until it is ready.
const STARTS: Duration = Duration::from_millis(800);
/// Time from the end of a pause until the requests that it held are answered.
const RESUMES_WITHIN: Duration = Duration::from_millis(250);
/// Number of blocks that a restarted node is behind.
const MISSED: u64 = 20;
/// The address before that of the first pod in memory.
const POD_NETWORK: Ipv4Addr = Ipv4Addr::new(10, 244, 0, 1);

/// The port of the second container of a pod, which is an execution client.
const SIDECAR_PORT: u16 = 8545;
const SIDECAR: &str = "/sidecar";

/// The key of the process in the second container of a pod.
pub(super) fn sidecar_of(uid: &str) -> String {
    format!("{uid}{SIDECAR}")
}

/// How the nodes are reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Addressing {
    /// At free ports of 127.0.0.1.
    Loopback,
    /// At an address per pod, by [`Machines::answer_at`].
    InMemory,
}

/// All simulated nodes.
#[derive(Clone)]
pub struct Machines(Arc<Shared>);

struct Shared {
    began: Instant,
    began_at: Timestamp,
    addressing: Addressing,
    client: Client,
    described: Option<Described>,
    state: Mutex<Running>,
}

#[derive(Default)]
struct Running {
    chain: Chain,
    /// By pod uid.
    processes: BTreeMap<String, Process>,
    signatures: Vec<Signature>,
    /// Machines without network, whose processes keep running.
    lost: BTreeSet<String>,
    /// Members whose signer is about to start anew.
    killed_signers: BTreeSet<String>,
    /// Members whose signatures do not reach the chain, although their node works.
    unheard: BTreeSet<String>,

    votes: Votes,
    /// The key of the process that each host name or address was given to. None is given twice.
    addresses: BTreeMap<String, String>,
    /// With it, a pod is scheduled only once it has a [`Script`]. It chooses the requests that a fault hits.
    script_random: Option<fastrand::Rng>,
    /// Counts the changes of scripts that a kubelet would notice.
    script_changes: u64,
    /// The repairs that nodes were asked for, with their names.
    requests: Vec<(String, Repair)>,
}

/// How a node of a drill behaves at present.
#[derive(Clone, Debug)]
pub(super) struct Script {
    pub name: String,
    pub software: Software,
    /// Empty while the pod cannot be scheduled.
    pub machine: String,
    pub container: Container,
    pub condition: Condition,
    pub symptoms: Arc<Symptoms>,
}

#[derive(Default)]
struct Process {
    name: String,
    machine: String,
    software: Software,
    condition: Condition,
    symptoms: Arc<Symptoms>,
    /// Only a script has one.
    container: Option<Container>,
    started: Option<Instant>,
    listeners: Vec<TcpListener>,
    tasks: Vec<AbortOnDropHandle<()>>,
    /// The task at each port; `None` while the port is closed.
    servers: BTreeMap<SocketAddr, Option<AbortOnDropHandle<()>>>,
}

impl Process {
    fn is_ready(&self, now: Instant) -> bool {
        self.started.is_some_and(|started| now >= started + STARTS) && !self.symptoms.always(&RequestFault::Refuse)
    }

    fn is_hung(&self) -> bool {
        self.condition == Condition::Hung || self.symptoms.always(&RequestFault::Hang)
    }
}

impl Running {
    fn find(&self, name: &str) -> Option<&Process> {
        self.processes.values().find(|process| process.name == name)
    }
}

impl Machines {
    /// `client`: for the signers' access to the API server.
    pub(super) fn new(
        client: Client,
        described: Option<Described>,
        addressing: Addressing,
        now: Timestamp,
    ) -> Self {
        let state = Mutex::default();
        Self(Arc::new(Shared { began: Instant::now(), began_at: now, addressing, client, described, state }))
    }

    /// Sets the block time of `CometBFT`; Ethereum has twice as much. Call it before a node starts.
    pub fn set_block_time(&self, time: Duration) {
        let (chain, time) = (&mut self.state().chain, u64::try_from(time.as_millis()).unwrap_or(u64::MAX).max(1));
        (chain.block_time, chain.ethereum_block_time) = (time, time.saturating_mul(2));
    }

    /// From now on every node is of this chain, and does what [`Self::run_script`] says.
    pub(super) fn require_scripts(&self, chain: Chain, seed: u64) {
        let mut state = self.state();
        (state.chain, state.script_random) = (chain, Some(fastrand::Rng::with_seed(seed)));
    }

    /// Sets the behaviour of the pod with this uid, or of a host that was added.
    pub(super) fn run_script(&self, key: &str, script: Script) {
        let state = &mut *self.state();
        let Script { name, software, machine, container, condition, symptoms } = script;
        let process = state.processes.entry(key.to_owned());
        let process = process.or_insert_with(|| Process { name, software, ..Process::default() });
        if process.machine != machine
            || process.container.as_ref() != Some(&container)
            || process.symptoms != symptoms
        {
            state.script_changes += 1;
        }
        (process.machine, process.container) = (machine, Some(container));
        (process.condition, process.symptoms) = (condition, symptoms);
    }

    /// Lets the script whose key is this name answer at it: a node outside the cluster.
    pub(super) fn add_host(&self, host: &str) {
        self.state().addresses.insert(host.to_owned(), host.to_owned());
    }

    /// Ends the processes of pods that were removed without their kubelet.
    pub(super) fn retain_pods(&self, exists: impl Fn(&str) -> bool) {
        let Running { processes, addresses, .. } = &mut *self.state();
        processes.retain(|key, _| addresses.contains_key(key) || exists(key.trim_end_matches(SIDECAR)));
    }

    /// Whether a validator signs the following blocks.
    pub(super) fn set_voting(&self, name: &str, votes: bool) {
        let height = self.height();
        let mut state = self.state();
        state.votes.add(name, height);
        state.votes.set(name, votes, height);
    }

    pub(super) fn set_upgrade_height(&self, height: Option<u64>) {
        self.state().chain.upgrade_height = height;
    }

    pub(super) fn set_lost(&self, machines: BTreeSet<String>) {
        self.state().lost = machines;
    }

    /// `updated_at`: in Unix seconds.
    pub(super) fn set_feed(&self, contract: &str, updated_at: i64) {
        Arc::make_mut(&mut self.state().chain.feeds).insert(contract.to_owned(), updated_at);
    }

    pub(super) fn take_requests(&self) -> Vec<(String, Repair)> {
        std::mem::take(&mut self.state().requests)
    }

    /// The height of the `CometBFT` chain, or of a drill's.
    pub(super) fn height(&self) -> u64 {
        self.state().chain.height(Software::Signer, self.now())
    }

    fn now(&self) -> u64 {
        u64::try_from(self.0.began.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn state(&self) -> MutexGuard<'_, Running> {
        self.0.state.lock()
    }

    /// The names of the running pods.
    pub fn names(&self) -> Vec<String> {
        let mut names: Vec<_> = self.state().processes.values().map(|process| process.name.clone()).collect();
        names.sort();
        names
    }

    /// Lets a node accept connections without responding. Returns whether the node exists.
    pub fn hang(&self, name: &str) -> bool {
        self.set(name, |_, _, _| Condition::Hung)
    }

    /// Changes the condition of a node, given its former condition, its height and the time. Returns whether the node
    /// exists.
    pub fn set(&self, name: &str, condition: impl Fn(Condition, u64, u64) -> Condition) -> bool {
        let Running { chain, processes, votes, .. } = &mut *self.state();
        let Some(process) = processes.values_mut().find(|process| process.name == name) else { return false };
        let now = self.now();
        let height = chain.height(process.software, now);
        process.condition = condition(process.condition, height, now);
        votes.set(name, process.condition == Condition::Well, height);
        true
    }

    /// Lets no connection reach a node on loopback, until [`Self::reopen`]. Returns whether the node exists.
    pub(super) fn cut_off(&self, name: &str) -> bool {
        for process in self.state().processes.values_mut().filter(|process| process.name == name) {
            process.servers.values_mut().for_each(|server| *server = None);
        }
        // For the connections that are open.
        self.hang(name)
    }

    pub(super) fn reopen(&self, name: &str) {
        for (uid, process) in self.state().processes.iter_mut().filter(|(_, process)| process.name == name) {
            let closed = process.servers.iter().filter(|(_, server)| server.is_none());
            let opened: Vec<_> =
                closed.filter_map(|(port, _)| self.listen(uid, TcpListener::bind(port).ok()?)).collect();
            process.servers.extend(opened);
        }
    }

    /// Serves a pod at a socket.
    fn listen(&self, uid: &str, listener: TcpListener) -> Option<(SocketAddr, Option<AbortOnDropHandle<()>>)> {
        listener.set_nonblocking(true).ok()?;
        let (address, listener) = (listener.local_addr().ok()?, tokio::net::TcpListener::from_std(listener).ok()?);
        let router = Router::new().fallback(Self::serve).with_state((self.clone(), uid.to_owned()));
        let server = async { drop(axum::serve(listener, router).await) };
        Some((address, Some(AbortOnDropHandle::new(tokio::spawn(server)))))
    }

    /// Halts or resumes the chains.
    pub fn halt(&self, halted: bool) {
        let now = self.now();
        let chain = &mut self.state().chain;
        if halted {
            chain.halted.get_or_insert(now);
        } else {
            chain.resume(now);
        }
    }

    pub(super) fn halt_ethereum(&self) {
        let now = self.now();
        self.state().chain.ethereum_halted = Some(now);
    }

    /// Disconnects the machine of a node from everything except the peers of its chain. Returns whether the node exists.
    pub fn lose(&self, name: &str) -> bool {
        let mut state = self.state();
        let machine = state.find(name).map(|process| process.machine.clone());
        machine.map(|machine| state.lost.insert(machine)).is_some()
    }

    pub(super) fn used(&self, name: &str) -> f64 {
        self.state().find(name).map_or(0.0, |process| process.condition.used(self.now()))
    }

    /// Ends the signer of a member without a warning. It starts again at once, with its files.
    pub fn kill_signer(&self, member: &str) {
        self.state().killed_signers.insert(member.into());
    }

    /// From now on, each commit lacks a third of the votes.
    pub fn close_commits_early(&self) {
        self.state().votes.is_closed_early = true;
    }

    pub fn withhold_signatures(&self, member: &str) {
        self.state().unheard.insert(member.into());
    }

    pub fn deliver_signatures(&self, member: &str) {
        self.state().unheard.remove(member);
    }

    pub fn signatures(&self) -> Vec<Signature> {
        self.state().signatures.clone()
    }

    /// State of a node, or `None` if it does not respond.
    fn look(&self, uid: &str) -> Option<Node> {
        let (state, now) = (self.state(), self.now());
        let process = state.processes.get(uid)?;
        // A script says itself whether its machine is gone, or only the kubelet.
        let is_cut_off = process.container.is_none() && state.lost.contains(&process.machine);
        if process.condition == Condition::Hung || is_cut_off {
            return None;
        }
        let (head, syncing) = process.condition.head(&state.chain, process.software, now);
        let (name, votes, symptoms) = (process.name.clone(), state.votes.clone(), Arc::clone(&process.symptoms));
        let healthy = Node::at_the_head(process.software, state.chain.clone(), self.0.began_at, now);
        Some(Node { name, head, syncing, votes, symptoms, ..healthy })
    }

    /// The answer of the node with this address or name, at any of its ports; `None` if the connection is refused.
    pub(super) async fn answer_at(&self, host: &str, uri: Uri, body: Bytes) -> Option<Response> {
        let (uid, faults) = {
            let Running { addresses, processes, script_random, lost, .. } = &mut *self.state();
            let uid = addresses.get(host)?;
            let sidecar = (uri.port_u16() == Some(SIDECAR_PORT)).then(|| sidecar_of(uid));
            let uid = sidecar.as_ref().filter(|key| processes.contains_key(*key)).unwrap_or(uid);
            let Process { symptoms, machine, software, .. } = processes.get(uid)?;
            let mut faults = script_random.as_mut().map(|random| symptoms.draw_request_faults(random));
            // The load on the API of a node does not slow its metrics.
            if software.imports_blocks()
                && uri.path() == "/metrics"
                && let Some(faults) = &mut faults
            {
                faults.retain(|fault| !matches!(fault, RequestFault::Delay(_)));
            }
            if (faults.is_some() || !lost.contains(machine))
                && !faults.iter().flatten().any(|fault| matches!(fault, RequestFault::Drop | RequestFault::Refuse))
            {
                mainstay_net::note_connection();
            }
            (uid.clone(), faults)
        };
        for fault in faults.into_iter().flatten() {
            match fault {
                RequestFault::Refuse => return None,
                RequestFault::Hang if self.is_hung(&uid)? => {
                    while self.is_hung(&uid)? {
                        tokio::time::sleep(RESUMES_WITHIN).await;
                    }
                }
                RequestFault::Drop | RequestFault::Hang => return std::future::pending().await,
                RequestFault::Delay(latency) => tokio::time::sleep(latency).await,
                RequestFault::HttpError(status, message) => {
                    return Some((StatusCode::from_u16(status).unwrap_or_default(), message).into_response());
                }
                RequestFault::RpcError(code, message) => {
                    return Some(axum::Json(rpc_error(&body, code, &message)).into_response());
                }
            }
        }
        Some(Self::serve(State((self.clone(), uid)), uri, body).await)
    }

    /// `None` if the process has ended.
    fn is_hung(&self, uid: &str) -> Option<bool> {
        self.state().processes.get(uid).map(Process::is_hung)
    }

    async fn serve(State((machines, uid)): State<(Self, String)>, uri: Uri, body: Bytes) -> Response {
        let blocks = |node: &Node| {
            (node.symptoms.awaits_signer && uri.path().ends_with("consensus_state"))
                || (node.symptoms.scans && matches!(uri.path(), "/state" | "/clear_packets"))
        };
        let Some(mut node) = machines.look(&uid).filter(|node| !blocks(node)) else {
            return std::future::pending().await;
        };
        if uri.path() == "/usage" {
            return axum::Json(json!({"used": machines.used(&node.name)})).into_response();
        }
        if let Some((repair, answer)) = find_repair(&node, uri.path(), &body) {
            machines.state().requests.push((node.name, repair));
            return axum::Json(answer).into_response();
        }
        let own = machines.0.described.as_ref().filter(|_| node.software == Software::Described);
        node.chain.id = own.map(|own| own.chain_id.as_str().into()).or(node.chain.id);
        let sources =
            Some(own.map_or(&*node.symptoms.sources, |own| &own.sources)).filter(|sources| !sources.is_empty());
        let described = sources.and_then(|sources| {
            crate::answers::described::answer(sources, &node, uri.path_and_query()?.as_str(), &body)
        });
        described.unwrap_or_else(|| respond(&node, &uri, &body))
    }

    /// The remote signer beside a validator.
    async fn gate(self, pod: Pod) {
        let boot = u128::from_str_radix(&pod.uid.replace('-', ""), 16).unwrap_or_default();
        let me = signing::Me { pod: pod.into(), boot: Boot(boot) };
        let identity = Identity::new(self.0.client.clone(), IDENTITY);
        signer::run(Arc::new(self), identity, signing::Gate::new(me, signing::Disk::default()), ASKS).await;
    }
}

impl signer::Chain for Machines {
    fn next(&self) -> u64 {
        self.height() + 1
    }

    fn signed(&self, signature: Signature) {
        let reaches_the_chain = self.is_connected(&signature.member);
        let (mut state, name) = (self.state(), format!("signer-{}-0", signature.member));
        let hangs =
            state.processes.values().any(|process| process.name == name && process.condition == Condition::Hung);
        if reaches_the_chain && !hangs && !state.unheard.contains(&signature.member) {
            state.votes.note_signature(signature.height);
        }
        if state.signatures.last() != Some(&signature) {
            state.signatures.push(signature);
        }
    }

    fn take_kill(&self, member: &str) -> bool {
        self.state().killed_signers.remove(member)
    }

    fn is_connected(&self, member: &str) -> bool {
        let (state, name) = (self.state(), format!("signer-{member}-0"));
        state.find(&name).is_some_and(|process| !state.lost.contains(&process.machine))
    }
}

fn respond(node: &Node, uri: &Uri, body: &Bytes) -> Response {
    match answer(node, uri.path(), uri.query().unwrap_or_default(), body) {
        Some(answer) => (answer.status, [(CONTENT_TYPE, answer.content_type)], answer.body).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

/// Serves the RPC of a healthy full node, for as long as it is polled.
pub async fn serve_node(listener: tokio::net::TcpListener) -> std::io::Result<()> {
    let (began, software) = (Timestamp::now(), Software::CometBft { signs: false });
    let serve = move |uri: Uri, body: Bytes| async move {
        let now = u64::try_from(Timestamp::now().duration_since(began).as_millis()).unwrap_or_default();
        let node = Node { name: "node".into(), ..Node::at_the_head(software, Chain::default(), began, now) };
        respond(&node, &uri, &body)
    };
    axum::serve(listener, Router::new().fallback(serve)).await
}
