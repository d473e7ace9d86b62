//! Three kinds of client of one Service: with new connections, with a pool, and with `WebSocket`s.

use std::{
    net::SocketAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use futures::{SinkExt, StreamExt};
use http_body_util::BodyExt;
use hyper_util::{
    client::legacy::{Client, connect::HttpConnector},
    rt::TokioExecutor,
};
use serde_json::{Value, json};
use tokio::{
    net::TcpStream,
    task::JoinSet,
    time::{interval, sleep, timeout},
};

pub const PATIENCE: Duration = Duration::from_secs(5);
/// So many that each pod has one.
const SOCKETS: usize = 12;

pub type Http = Client<HttpConnector, String>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Software {
    CometBft,
    Geth,
}

pub fn connect(keeps_alive: bool) -> Http {
    let mut connector = HttpConnector::new();
    connector.set_nodelay(true);
    Client::builder(TokioExecutor::new()).pool_max_idle_per_host(if keeps_alive { 8 } else { 0 }).build(connector)
}

fn write_call(method: &str, params: &Value) -> String {
    json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string()
}

/// The whole answer.
pub async fn call(http: &Http, at: SocketAddr, method: &str, params: &Value) -> Option<Value> {
    let request = http::Request::post(format!("http://{at}/")).header("content-type", "application/json");
    let response = http.request(request.body(write_call(method, params)).ok()?).await.ok()?;
    serde_json::from_slice(&response.into_body().collect().await.ok()?.to_bytes()).ok()
}

impl Software {
    pub async fn read_head(self, http: &Http, at: SocketAddr) -> Option<u64> {
        let method = if self == Self::Geth { "eth_blockNumber" } else { "status" };
        let result = &timeout(PATIENCE, call(http, at, method, &json!([]))).await.ok()??["result"];
        match self {
            Self::CometBft => result["sync_info"]["latest_block_height"].as_str()?.parse().ok(),
            Self::Geth => u64::from_str_radix(result.as_str()?.strip_prefix("0x")?, 16).ok(),
        }
    }

    /// Until the other side closes the connection.
    async fn subscribe(self, at: SocketAddr, mut note_block: impl FnMut()) -> Option<()> {
        let (path, request) = match self {
            Self::CometBft => ("websocket", write_call("subscribe", &json!(["tm.event='NewBlockHeader'"]))),
            Self::Geth => ("", write_call("eth_subscribe", &json!(["newHeads"]))),
        };
        let open = async {
            tokio_tungstenite::client_async(format!("ws://{at}/{path}"), TcpStream::connect(at).await.ok()?)
                .await
                .ok()
        };
        let (mut socket, _) = timeout(PATIENCE, open).await.ok()??;
        socket.send(request.into()).await.ok()?;
        loop {
            let message = socket.next().await?.ok()?;
            if message.to_text().is_ok_and(|text| text.contains("parentHash") || text.contains("last_block_id")) {
                note_block();
            }
        }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Answers {
    pub all: u32,
    pub failed: u32,
    /// More than two blocks behind the newest that any client had seen before.
    pub stale: u32,
    pub last_stale: Duration,
}

#[derive(Clone, Debug)]
pub struct Seen {
    since: Instant,
    /// With new connections, and with a pool.
    pub answers: [Answers; 2],
    last_blocks: [Instant; SOCKETS],
    pub longest_gap: Duration,
}

impl Seen {
    fn new() -> Self {
        let since = Instant::now();
        Self { since, answers: Default::default(), last_blocks: [since; SOCKETS], longest_gap: Duration::ZERO }
    }
}

/// They run until this is dropped.
pub struct Clients {
    seen: Arc<Mutex<Seen>>,
    _tasks: JoinSet<()>,
}

impl Clients {
    /// `newest`: shared by all clients of a chain.
    pub fn start(software: Software, at: SocketAddr, newest: &Arc<AtomicU64>) -> Self {
        let (seen, mut tasks) = (Arc::new(Mutex::new(Seen::new())), JoinSet::new());
        for keeps_alive in [false, true] {
            let (seen, newest, http) = (Arc::clone(&seen), Arc::clone(newest), connect(keeps_alive));
            tasks.spawn(async move {
                let mut ticks = interval(Duration::from_millis(100));
                loop {
                    ticks.tick().await;
                    let (seen, newest, http) = (Arc::clone(&seen), Arc::clone(&newest), http.clone());
                    tokio::spawn(async move {
                        let known = newest.load(Relaxed);
                        let head = software.read_head(&http, at).await;
                        newest.fetch_max(head.unwrap_or(0), Relaxed);
                        let mut seen = seen.lock().expect("a lock");
                        let (elapsed, answers) =
                            (seen.since.elapsed(), &mut seen.answers[usize::from(keeps_alive)]);
                        answers.all += 1;
                        answers.failed += u32::from(head.is_none());
                        if head.is_some_and(|head| head + 2 < known) {
                            (answers.stale, answers.last_stale) = (answers.stale + 1, elapsed);
                        }
                    });
                }
            });
        }
        for socket in 0..SOCKETS {
            let seen = Arc::clone(&seen);
            tasks.spawn(async move {
                loop {
                    let note_block = || {
                        let mut seen = seen.lock().expect("a lock");
                        seen.longest_gap = seen.longest_gap.max(seen.last_blocks[socket].elapsed());
                        seen.last_blocks[socket] = Instant::now();
                    };
                    software.subscribe(at, note_block).await;
                    sleep(Duration::from_millis(500)).await;
                }
            });
        }
        Self { seen, _tasks: tasks }
    }

    pub fn finish(self) -> Seen {
        let mut seen = self.seen.lock().expect("a lock").clone();
        seen.longest_gap = seen.last_blocks.iter().map(Instant::elapsed).fold(seen.longest_gap, Duration::max);
        seen
    }
}
