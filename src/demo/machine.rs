//! Runs the simulated nodes: each with its own sockets on loopback, or with its own address in memory.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash, Hasher},
    net::{IpAddr, Ipv4Addr, TcpListener},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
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
use mainstay_apiserver::controllers::Runtime;
use mainstay_signer::registry::Identity;
use mainstay_signing::{Boot, Pod, signing};
use serde_json::{Value, json};
use tokio::{task::AbortHandle, time::Instant};

use super::{
    answers::{Node, answer},
    chain::{Chain, Condition, Software},
    described::{self, Described},
    signer::{self, Signature},
    votes::Votes,
};

/// The key of the validator with a standby: a public one, from the test vectors of RFC 8032.
pub(super) const IDENTITY: &str = "demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
/// Interval between two requests of a node to its signer.
const ASKS: Duration = Duration::from_millis(250);
/// Time from the start of a node until it is ready.
const STARTS: Duration = Duration::from_millis(800);
/// Number of blocks that a restarted node is behind.
const MISSED: u64 = 20;
/// The address before that of the first pod in memory.
const POD_NETWORK: Ipv4Addr = Ipv4Addr::new(10, 244, 0, 1);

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
    votes: Votes,
    /// The uid of the pod that each address was given to. None is given twice.
    addresses: BTreeMap<IpAddr, String>,
}

struct Process {
    name: String,
    machine: String,
    software: Software,
    condition: Condition,
    started: Option<Instant>,
    listeners: Vec<TcpListener>,
    tasks: Vec<AbortHandle>,
}

impl Process {
    fn is_ready(&self, now: Instant) -> bool {
        self.started.is_some_and(|started| now >= started + STARTS)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.tasks.iter().for_each(AbortHandle::abort);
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
        self.state().chain.block_time = u64::try_from(time.as_millis()).unwrap_or(u64::MAX).max(1);
    }

    fn now(&self) -> u64 {
        u64::try_from(self.0.began.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn state(&self) -> MutexGuard<'_, Running> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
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
        let (mut state, now) = (self.state(), self.now());
        let chain = state.chain;
        let found = state.processes.values_mut().find(|process| process.name == name);
        let height = |software| chain.height(software, now);
        let changed = found.map(|process| {
            process.condition = condition(process.condition, height(process.software), now);
            (process.software, process.condition == Condition::Well)
        });
        if let Some((software, votes)) = changed {
            state.votes.set(name, votes, height(software));
        }
        changed.is_some()
    }

    /// Halts or resumes the chains.
    pub fn halt(&self, halted: bool) {
        let now = self.now();
        let chain = &mut self.state().chain;
        (chain.halted, chain.ethereum_halted) = (halted.then_some(now), chain.ethereum_halted.filter(|_| halted));
    }

    pub(super) fn halt_ethereum(&self) {
        let now = self.now();
        self.state().chain.ethereum_halted = Some(now);
    }

    /// Disconnects the machine of a node from everything except the peers of its chain. Returns whether the node exists.
    pub fn lose(&self, name: &str) -> bool {
        let mut state = self.state();
        let machine = state.processes.values().find(|process| process.name == name);
        let machine = machine.map(|process| process.machine.clone());
        machine.map(|machine| state.lost.insert(machine)).is_some()
    }

    pub(super) fn used(&self, name: &str) -> f64 {
        let state = self.state();
        state
            .processes
            .values()
            .find(|process| process.name == name)
            .map_or(0.0, |process| process.condition.used(self.now()))
    }

    pub fn signatures(&self) -> Vec<Signature> {
        self.state().signatures.clone()
    }

    /// State of a node, or `None` if it does not respond.
    fn look(&self, uid: &str) -> Option<Node> {
        let (state, now) = (self.state(), self.now());
        let process = state.processes.get(uid)?;
        if process.condition == Condition::Hung || state.lost.contains(&process.machine) {
            return None;
        }
        let (head, syncing) = process.condition.head(state.chain, process.software, now);
        let (name, software, votes) = (process.name.clone(), process.software, state.votes.clone());
        let (genesis, block_time) =
            (state.chain.genesis(software, self.0.began_at), state.chain.block_time_of(software));
        Some(Node { name, software, head, syncing, genesis, block_time, votes })
    }

    /// The answer of the pod with this address, at any of its ports; `None` if no pod has it.
    pub(super) async fn answer_at(&self, address: IpAddr, uri: Uri, body: Bytes) -> Option<Response> {
        let uid = {
            let state = self.state();
            state.addresses.get(&address).filter(|uid| state.processes.contains_key(*uid))?.clone()
        };
        Some(Self::serve(State((self.clone(), uid)), uri, body).await)
    }

    async fn serve(State((machines, uid)): State<(Self, String)>, uri: Uri, body: Bytes) -> Response {
        let Some(node) = machines.look(&uid) else { return std::future::pending().await };
        if uri.path() == "/usage" {
            return axum::Json(json!({"used": machines.used(&node.name)})).into_response();
        }
        match machines.0.described.as_ref().filter(|_| node.software == Software::Described) {
            Some(described) => {
                described.answer(&node, uri.path(), &body).ok_or(StatusCode::NOT_FOUND).into_response()
            }
            None => respond(&node, &uri, &body),
        }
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
        self.state().chain.height(Software::Signer, self.now()) + 1
    }

    fn signed(&self, signature: Signature) {
        let mut state = self.state();
        if state.signatures.last() != Some(&signature) {
            state.signatures.push(signature);
        }
    }

    fn is_connected(&self, member: &str) -> bool {
        let (state, name) = (self.state(), format!("signer-{member}-0"));
        let process = state.processes.values().find(|process| process.name == name);
        process.is_some_and(|process| !state.lost.contains(&process.machine))
    }
}

fn respond(node: &Node, uri: &Uri, body: &Bytes) -> Response {
    match answer(node, uri.path(), uri.query().unwrap_or_default(), body) {
        Some((kind, body)) => ([(CONTENT_TYPE, kind)], body).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

/// Serves the RPC of a healthy full node, for as long as it is polled.
pub async fn serve_node(listener: tokio::net::TcpListener) -> std::io::Result<()> {
    let (began, software) = (Timestamp::now(), Software::CometBft { signs: false });
    let serve = move |uri: Uri, body: Bytes| async move {
        let now = u64::try_from(Timestamp::now().duration_since(began).as_millis()).unwrap_or_default();
        let chain = Chain::default();
        let (genesis, head, block_time) =
            (chain.genesis(software, began), chain.height(software, now), chain.block_time);
        let node = Node {
            name: "node".into(),
            software,
            head,
            syncing: false,
            genesis,
            block_time,
            votes: Votes::default(),
        };
        respond(&node, &uri, &body)
    };
    axum::serve(listener, Router::new().fallback(serve)).await
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn uid(pod: &Value) -> String {
    text(&pod["metadata"]["uid"])
}

impl Runtime for Machines {
    fn place(&self, pod: &mut Value) {
        let software = if pod["spec"]["containers"][0]["image"] == described::NAME {
            Software::Described
        } else {
            Software::of(&text(&pod["metadata"]["labels"]["app"]))
        };
        let (name, machine) = (text(&pod["metadata"]["name"]), text(&pod["spec"]["nodeName"]));
        let (uid, mut listeners) = (uid(pod), Vec::new());
        let containers = pod["spec"]["containers"].as_array_mut().into_iter().flatten();
        let ports = containers.flat_map(|container| container["ports"].as_array_mut().into_iter().flatten());
        for port in ports.filter(|_| self.0.addressing == Addressing::Loopback) {
            let Ok(listener) = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)) else { continue };
            if let Ok(address) = listener.local_addr() {
                port["containerPort"] = json!(address.port());
                listeners.push(listener);
            }
        }
        if software == (Software::CometBft { signs: true }) {
            let height = self.state().chain.height(software, self.now());
            self.state().votes.add(&name, height);
        }
        let (condition, started, tasks) = (Condition::Well, None, Vec::new());
        let process = Process { name, machine, software, condition, started, listeners, tasks };
        self.state().processes.insert(uid, process);
    }

    fn start(&self, pod: &Value) -> IpAddr {
        let (mut state, now, uid) = (self.state(), self.now(), uid(pod));
        let mut address = IpAddr::V4(Ipv4Addr::LOCALHOST);
        if self.0.addressing == Addressing::InMemory {
            let given = u32::try_from(state.addresses.len()).unwrap_or_default();
            address = Ipv4Addr::from_bits(POD_NETWORK.to_bits() + 1 + given).into();
            state.addresses.insert(address, uid.clone());
        }
        let chain = state.chain;
        if let Some(process) = state.processes.get_mut(&uid) {
            let missed = chain.height(process.software, now).saturating_sub(MISSED);
            process.condition = Condition::CatchesUp(missed, now);
            process.started = Some(Instant::now());
            let (name, height) = (process.name.clone(), chain.height(process.software, now));
            state.votes.set(&name, true, height);
            let Some(process) = state.processes.get_mut(&uid) else { return address };
            for listener in std::mem::take(&mut process.listeners) {
                let _ = listener.set_nonblocking(true);
                let Ok(listener) = tokio::net::TcpListener::from_std(listener) else { continue };
                let router = Router::new().fallback(Self::serve).with_state((self.clone(), uid.clone()));
                let server = async { drop(axum::serve(listener, router).await) };
                process.tasks.push(tokio::spawn(server).abort_handle());
            }
            if process.software == Software::Signer {
                let member = text(&pod["metadata"]["labels"]["member"]);
                let gate = self.clone().gate(Pod { member, uid, node: process.machine.clone() });
                process.tasks.push(tokio::spawn(gate).abort_handle());
            }
        }
        address
    }

    /// Like a probe of the port: a hung node is ready, because it accepts connections.
    fn is_ready(&self, pod: &Value) -> bool {
        self.state().processes.get(&uid(pod)).is_some_and(|process| process.is_ready(Instant::now()))
    }

    /// A hung node must be killed.
    fn stop(&self, pod: &Value, by_force: bool) -> bool {
        let (mut state, uid, now) = (self.state(), uid(pod), self.now());
        let process = state.processes.get(&uid);
        let ends = process.is_none_or(|process| by_force || process.condition != Condition::Hung);
        if ends && let Some(process) = state.processes.remove(&uid) {
            let height = state.chain.height(process.software, now);
            state.votes.set(&process.name, false, height);
        }
        ends
    }

    fn is_connected(&self, machine: &str) -> bool {
        !self.state().lost.contains(machine)
    }

    fn fingerprint(&self) -> Option<u64> {
        let (state, now, mut hasher) = (self.state(), Instant::now(), DefaultHasher::new());
        // A process stays ready until its pod changes, so their number is enough.
        (state.processes.values().filter(|process| process.is_ready(now)).count(), &state.lost).hash(&mut hasher);
        Some(hasher.finish())
    }
}
