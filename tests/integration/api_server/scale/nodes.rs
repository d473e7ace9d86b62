//! One server that answers for all `CometBFT` nodes of a large fleet, each at a loopback address of its own. The answers have
//! the sizes of a main network: 40 peers, 180 validators, and a page of 300 series.

use std::{
    collections::BTreeSet,
    fmt::Write,
    net::{IpAddr, Ipv4Addr},
    sync::{
        Arc, LazyLock, Mutex,
        atomic::{AtomicU32, Ordering::Relaxed},
    },
};

use jiff::Timestamp;
use serde_json::json;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpSocket, TcpStream},
};

const FIRST: Ipv4Addr = Ipv4Addr::new(127, 1, 0, 1);
/// The numbers of the pods that vote, beside twenty others.
pub const VALIDATORS: std::ops::Range<u32> = 20_000..20_004;
/// Seconds.
const BLOCK_TIME: i64 = 6;

static PEERS: LazyLock<String> = LazyLock::new(|| {
    let peer = json!({"node_info": {"id": "a".repeat(40)}, "connection_status": "x".repeat(2000)});
    format!(r#"{{"listening":true,"n_peers":"40","peers":{}}}"#, json!(vec![peer; 40]))
});
static VOTES: LazyLock<String> = LazyLock::new(|| {
    let votes = vec!["v".repeat(120); 180];
    json!([{"round": 0, "prevotes": votes, "precommits": votes}]).to_string()
});
static PAGE: LazyLock<String> = LazyLock::new(|| {
    frame(&(0..300).fold(String::new(), |mut page, at| {
        writeln!(page, "cometbft_series_{}{{chain_id=\"x\",kind=\"{}\"}} {at}", at / 10, at % 10).unwrap();
        page
    }))
});

#[derive(Default)]
pub struct Nodes {
    pub port: u16,
    /// The numbers of the pods that accept connections and do not answer.
    pub silent: Mutex<BTreeSet<u32>>,
    /// The answers to `/status`, and to `/metrics`.
    pub polls: AtomicU32,
    pub scrapes: AtomicU32,
}

pub fn address(pod: u32) -> Ipv4Addr {
    (FIRST.to_bits() + pod).into()
}

impl Nodes {
    pub fn start() -> Arc<Self> {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind_device(Some(b"lo")).unwrap();
        socket.bind((Ipv4Addr::UNSPECIFIED, 0).into()).unwrap();
        let nodes = Arc::new(Self { port: socket.local_addr().unwrap().port(), ..Self::default() });
        let (listener, served) = (socket.listen(4096).unwrap(), Arc::clone(&nodes));
        tokio::spawn(async move {
            loop {
                tokio::spawn(Arc::clone(&served).serve(listener.accept().await.unwrap().0));
            }
        });
        nodes
    }

    async fn serve(self: Arc<Self>, mut socket: TcpStream) -> std::io::Result<()> {
        let IpAddr::V4(ip) = socket.local_addr()?.ip() else { return Ok(()) };
        let (pod, mut request) = (ip.to_bits() - FIRST.to_bits(), [0; 1024]);
        while let length @ 1.. = socket.read(&mut request).await? {
            if self.silent.lock().unwrap().contains(&pod) {
                continue;
            }
            let path = std::str::from_utf8(&request[..length]).ok().and_then(|text| text.split(' ').nth(1));
            if path == Some("/metrics") {
                self.scrapes.fetch_add(1, Relaxed);
                socket.write_all(PAGE.as_bytes()).await?;
            } else {
                self.polls.fetch_add((path == Some("/status")).into(), Relaxed);
                let answer = format!(
                    r#"{{"jsonrpc":"2.0","id":-1,"result":{}}}"#,
                    answer(&self, pod, path.unwrap_or_default())
                );
                socket.write_all(frame(&answer).as_bytes()).await?;
            }
        }
        Ok(())
    }
}

fn frame(body: &str) -> String {
    format!("HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

fn answer(nodes: &Nodes, pod: u32, path: &str) -> String {
    let head = Timestamp::now().as_second() / BLOCK_TIME;
    let time = |height: i64| Timestamp::from_second(height * BLOCK_TIME).unwrap();
    let (route, query) = path.split_once('?').unwrap_or((path, ""));
    match route {
        "/status" => format!(
            r#"{{"node_info":{{"network":"x","version":"0.38.25"}},"sync_info":{{"latest_block_height":"{head}",
            "latest_block_hash":"{head:064X}","latest_block_time":"{}","catching_up":false}},
            "validator_info":{{"address":"{pod:040}","voting_power":"{}"}}}}"#,
            time(head),
            u8::from(VALIDATORS.contains(&pod))
        ),
        "/commit" => {
            let height = query.strip_prefix("height=").and_then(|height| height.parse().ok()).unwrap_or(head);
            let vote = |pod| {
                if nodes.silent.lock().unwrap().contains(&pod) {
                    json!({"block_id_flag": 1, "validator_address": ""})
                } else {
                    json!({"block_id_flag": 2, "validator_address": format!("{pod:040}")})
                }
            };
            let votes: Vec<_> = (VALIDATORS.start..VALIDATORS.end + 20).map(vote).collect();
            let header = json!({"height": height.to_string(), "proposer_address": format!("{:040}", VALIDATORS.end), "time": time(height)});
            let commit = json!({"height": height.to_string(), "signatures": votes});
            json!({"canonical": height < head, "signed_header": {"header": header, "commit": commit}}).to_string()
        }
        "/net_info" => PEERS.clone(),
        "/num_unconfirmed_txs" => r#"{"total":"4"}"#.into(),
        "/abci_info" => format!(
            r#"{{"response":{{"last_block_height":"{head}","last_block_app_hash":"{}="}}}}"#,
            "A".repeat(43)
        ),
        "/consensus_state" => {
            format!(r#"{{"round_state":{{"height/round/step":"{}/0/1","height_vote_set":{}}}}}"#, head + 1, *VOTES)
        }
        "/blockchain" => {
            let bounds: Vec<i64> = query.split(['=', '&']).filter_map(|part| part.parse().ok()).collect();
            let describe = |height: i64| {
                format!(
                    r#"{{"block_id":{{"hash":"{height:064X}"}},"num_txs":"3",
                    "header":{{"height":"{height}","time":"{}","app_hash":"{:064}"}}}}"#,
                    time(height),
                    0
                )
            };
            let metas: Vec<_> = (*bounds.first().unwrap_or(&(head - 19))..=*bounds.get(1).unwrap_or(&head))
                .rev()
                .map(describe)
                .collect();
            format!(r#"{{"block_metas":[{}]}}"#, metas.join(","))
        }
        _ => "null".into(),
    }
}
