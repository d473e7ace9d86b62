//! A simulated validator: a chain that makes blocks, the remote signers of the members, and a node that reports the voting
//! power of the key.

use std::{
    net::{IpAddr, UdpSocket},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use k8s_openapi::ByteString;
use mainstay_demo::signer::{self, Signature};
use mainstay_signer::registry::Identity;
use mainstay_signing::{Pod, signing};
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
    task::JoinHandle,
};

use crate::api_server::stage::{KEY, Stage};

const BLOCK: Duration = Duration::from_millis(150);
const LOOK: Duration = Duration::from_millis(50);

/// A chain that makes blocks without this key, or only with it.
pub struct Chain {
    head: AtomicU64,
    pub needs_us: AtomicBool,
    signatures: Mutex<Vec<Signature>>,
}

/// The remote signer of one pod; killed when dropped.
pub struct Running(JoinHandle<()>);

/// The RPC of a node: reports the voting power of the key, and how many blocks may be missed.
pub struct Node {
    pub port: u16,
    pub power: Arc<AtomicU64>,
    /// Whether it signs with another key than the identity's.
    pub other_key: Arc<AtomicBool>,
    task: JoinHandle<()>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.task.abort();
    }
}

// === impl Chain ===

impl Chain {
    pub fn begin() -> Arc<Self> {
        let chain = Arc::new(Self {
            head: AtomicU64::new(0),
            needs_us: AtomicBool::new(false),
            signatures: Mutex::default(),
        });
        let of = Arc::downgrade(&chain);
        tokio::spawn(async move {
            while let Some(chain) = of.upgrade() {
                let next = chain.head.load(Ordering::SeqCst) + 1;
                let signed = chain.signatures().last().is_some_and(|last| last.height >= next);
                if signed || !chain.needs_us.load(Ordering::SeqCst) {
                    chain.head.store(next, Ordering::SeqCst);
                }
                drop(chain);
                tokio::time::sleep(BLOCK).await;
            }
        });
        chain
    }

    pub fn signatures(&self) -> Vec<Signature> {
        self.signatures.lock().unwrap().clone()
    }

    /// The last signature in a signing term.
    pub fn last(&self, epoch: u64) -> Option<Signature> {
        self.signatures().into_iter().rfind(|of| of.epoch == epoch)
    }

    /// No height was signed in two terms, a term has one member, and later terms sign higher heights.
    pub fn has_no_conflict(&self) {
        assert_eq!(signer::conflict(&self.signatures()), None);
    }

    /// Starts a signer process of a pod: it follows the record, and its node requests a signature for every height.
    pub async fn gate(self: &Arc<Self>, stage: &Stage, pod: &Pod, boot: u128) -> Running {
        let identity = Identity::new(stage.client_of(pod).await, KEY);
        let me = signing::Me { pod: pod.clone().into(), boot: mainstay_signing::Boot(boot) };
        let gate = signing::Gate::new(me, signing::Disk::default());
        Running(tokio::spawn(signer::run(Arc::clone(self), identity, gate, LOOK)))
    }
}

impl signer::Chain for Chain {
    fn next(&self) -> u64 {
        self.head.load(Ordering::SeqCst) + 1
    }

    fn signed(&self, signature: Signature) {
        self.signatures.lock().unwrap().push(signature);
    }
}

// === impl Node ===

impl Node {
    /// Listens at an address of this machine.
    pub async fn start(chain: &Arc<Chain>) -> Self {
        let listener = TcpListener::bind((address(), 0)).await.unwrap();
        let (port, power) = (listener.local_addr().unwrap().port(), Arc::new(AtomicU64::new(10)));
        let other_key = Arc::new(AtomicBool::new(false));
        let (reported, chain, other) = (Arc::clone(&power), Arc::clone(chain), Arc::clone(&other_key));
        let task = tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let answer = validators(reported.load(Ordering::SeqCst));
                let status = status(chain.head.load(Ordering::SeqCst), other.load(Ordering::SeqCst));
                tokio::spawn(async move {
                    let mut request = [0; 4096];
                    let read = stream.read(&mut request).await.unwrap_or_default();
                    let asks_the_application = request[..read].starts_with(b"GET /abci_query");
                    let asks_how_it_is = request[..read].starts_with(b"GET /status");
                    let answer = if asks_how_it_is { status } else { answer };
                    let answer = if asks_the_application { slashing() } else { answer };
                    let _ = stream.write_all(answer.as_bytes()).await;
                });
            }
        });
        Self { port, power, other_key, task }
    }
}

/// An address of this machine other than loopback, which operator processes do not poll. Finding it sends no packet.
pub fn address() -> IpAddr {
    let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
    socket.connect("198.51.100.1:9").expect("a machine with a network");
    socket.local_addr().unwrap().ip()
}

/// The public key of the identity.
fn key() -> Vec<u8> {
    let (_, key) = mainstay_signing::split(KEY).unwrap();
    let byte = |at: usize| u8::from_str_radix(&key[at..at + 2], 16).unwrap();
    (0..key.len()).step_by(2).map(byte).collect()
}

/// The validator set, in which the key has `power` of 100.
fn validators(power: u64) -> String {
    let key = key();
    let own: Vec<_> = digest(&SHA256, &key).as_ref()[..20].iter().map(|byte| format!("{byte:02X}")).collect();
    let validators = json!([{"address": own.concat(), "voting_power": power.to_string()},
                            {"address": "BB", "voting_power": (100 - power).to_string()}]);
    page(&json!({"result": {"total": "2", "validators": validators}}))
}

/// The node's status, with the height of the chain and the key of the node.
fn status(head: u64, other_key: bool) -> String {
    let key = ByteString(if other_key { vec![7; 32] } else { key() });
    page(&json!({"result": {
        "node_info": {"network": "demo-1"},
        "sync_info": {"latest_block_height": head.to_string()},
        "validator_info": {"pub_key": {"type": "tendermint/PubKeyEd25519", "value": key}}}}))
}

/// Half of 200 blocks must be signed.
fn slashing() -> String {
    const PARAMS: &str = "ChcIyAESEjUwMDAwMDAwMDAwMDAwMDAwMA==";
    page(&json!({"result": {"response": {"code": 0, "value": PARAMS}}}))
}

fn page(body: &Value) -> String {
    let body = body.to_string();
    format!(
        "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{body}",
        body.len()
    )
}
