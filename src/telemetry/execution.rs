//! The JSON-RPC of an Ethereum execution client: geth, reth, Besu, Nethermind, Erigon, EthereumJS, anvil and others. Written
//! after the execution API specification.
//!
//! Every poll reads the latest block. `eth_syncing` says nothing about health: it is `false` on a stuck node too, and only
//! `head` compared with the network's head shows that. During the first sync it is the reverse: the latest block stays at
//! genesis, and only `eth_syncing` shows progress.

use std::time::Duration;

use mainstay_core::{
    encoding::hex,
    policy::{EXECUTION, SYNC_PROGRESS},
    signal::{Block, Hash, Signal, Unknown, Value, text::identifier},
};
use mainstay_net::Clock;
use serde::{Deserialize, de::IgnoredAny};
use serde_json::{Value as Json, json};

use super::{
    ask::{AskError, Endpoint, Session},
    forks,
    number::{self, Hex, Quantity},
    polled_node::PolledNode,
    readiness,
    report::{Report, flag},
    schedule::{AskedOf, Question},
    source::{Asked, Expected, Node},
    syncing::Syncing,
};

const CHAIN_ID: Question = Question::evidence(&[]).of(AskedOf::TargetsAndReferences);
const SYNCING: Question = Question::evidence(&[Signal::Syncing, SYNC_PROGRESS]).of(AskedOf::TargetsAndReferences);
const PEERS: Question = Question::detail(&[Signal::Peers]);
const MEMPOOL: Question = Question::detail(&[Signal::Mempool]);
const READINESS: Question = Question::detail(&[Signal::ClientReady]);
/// The nodes of a network are compared at their final blocks.
pub(super) const FINALITY: Question =
    Question::detail(&[Signal::Finalized, Signal::FinalityLag]).every(30_000).of(AskedOf::TargetsAndReferences);

#[derive(Clone, Debug)]
pub struct Execution {
    pub(crate) node: PolledNode,
    /// The last known head.
    last: Option<Header>,
    /// The Unix times of the forks that the node knows.
    forks: Option<Vec<u64>>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Header {
    pub number: Hex,
    pub hash: String,
    pub timestamp: Hex,
    pub gas_limit: Option<Hex>,
    pub gas_used: Hex,
    /// Transaction hashes; only their number is used.
    #[serde(default)]
    transactions: Vec<IgnoredAny>,
}

#[derive(Deserialize)]
struct Pool {
    pending: Quantity,
}

impl Execution {
    /// `chain` is the chain ID in decimal digits.
    pub fn new(endpoint: Endpoint, chain: Expected) -> Self {
        Self { node: PolledNode::new(endpoint, chain), last: None, forks: None }
    }

    fn note_head(&mut self, latest: Result<Option<Header>, AskError>, report: &mut Report<'_>) {
        let clock = report.clock;
        let head = match latest {
            Ok(Some(head)) => head,
            Ok(None) => return report.put(Signal::Head, Err(Unknown::Invalid("there is no latest block".into()))),
            Err(error) => return report.lack(&[Signal::Head, Signal::BlockHash], &error.unknown()),
        };
        report.set_head(head.number.0);
        report.put(Signal::BlockHash, Ok(Value::Text(identifier(&head.hash))));
        report.put(Signal::BlockTimeSkew, skew(head.timestamp.0, clock));
        if let Some(Hex(limit @ 1..)) = head.gas_limit {
            report.set(Signal::GasUtilisation, ratio(head.gas_used.0, limit));
        }
        self.pace(&head, report);
        self.last = Some(head);
    }

    /// Throughput since the last poll. The blocks in between are assumed to have the gas and transactions of the newest.
    fn pace(&self, head: &Header, report: &mut Report<'_>) {
        let fresh = self.last.as_ref().filter(|last| head.number.0 > last.number.0);
        let Some(last) = fresh else {
            // Without a new block the pace is unknown, not zero.
            let signals = [Signal::BlockInterval, Signal::TxThroughput, Signal::GasThroughput];
            return report.lack(&signals, &Unknown::NotYet);
        };
        let blocks = head.number.0 - last.number.0;
        let seconds = u64::try_from(
            (number::unix_micros(head.timestamp.0) - number::unix_micros(last.timestamp.0)) / 1_000_000,
        )
        .unwrap_or(0);
        report.set(Signal::BlockInterval, ratio(seconds, blocks));
        if seconds > 0 {
            let transactions = head.transactions.len() as u64;
            report.set(Signal::TxThroughput, ratio(transactions.saturating_mul(blocks), seconds));
            report.set(Signal::GasThroughput, ratio(head.gas_used.0.saturating_mul(blocks), seconds));
        }
    }

    async fn finality(&mut self, session: &Session<'_>, report: &mut Report<'_>) {
        // Only this question goes through `support` with that method, so a refusal stops no other.
        let params = json!(["finalized", false]);
        let finalized = self.node.support.call::<Option<Header>>(session, "eth_getBlockByNumber", params).await;
        let head = self.last.as_ref().map(|last| last.number.0);
        match finalized {
            Ok(Some(block)) => report.set_finalized(block.number.0, head),
            // A new chain, or the consensus client has not reported finality yet.
            Ok(None) => report.put(Signal::Finalized, Err(Unknown::Invalid("no block is final yet".into()))),
            // Clients without the `finalized` tag answer with all kinds of errors.
            Err(AskError::Unusable(_)) => report.put(Signal::Finalized, Err(Unknown::Unsupported)),
            Err(error) => report.put(Signal::Finalized, Err(error.unknown())),
        }
    }

    async fn syncing(&mut self, session: &Session<'_>, report: &mut Report<'_>) {
        let now = report.clock.mono();
        let asks_peers = self.last.as_ref().is_some_and(|head| self.node.peer_heads.is_due(head.number.0, now));
        if !report.asks_or(asks_peers, &SYNCING) {
            return;
        }
        let syncing = self.node.support.call::<Syncing>(session, "eth_syncing", json!([])).await;
        if let Some(progress) = syncing.as_ref().ok().and_then(Syncing::progress) {
            report.set(SYNC_PROGRESS, Value::Whole(progress));
        }
        if asks_peers {
            let highest = syncing.as_ref().ok().and_then(Syncing::highest_block);
            report.reported.peers_head = self.node.peer_heads.note(highest, now);
        }
        // Besu 26.2 to 26.8 answers `false` throughout a snap sync, while its latest block is genesis (besu issue 10961).
        let is_first_sync = self.last.as_ref().is_some_and(|head| head.number.0 == 0)
            && self.node.support.known_version().to_lowercase().starts_with("besu/");
        report.report(Signal::Syncing, syncing, |syncing| flag(is_first_sync || syncing.holds()));
    }

    async fn details(&mut self, session: &Session<'_>, report: &mut Report<'_>) {
        if report.asks(&PEERS) {
            let peers = self.node.support.call::<Quantity>(session, "net_peerCount", json!([])).await;
            report.report(Signal::Peers, peers, |peers| Value::Whole(peers.0));
        }
        if report.asks(&MEMPOOL) {
            let pool = self.node.support.call::<Pool>(session, "txpool_status", json!([])).await;
            report.report(Signal::Mempool, pool, |pool| Value::Whole(pool.pending.0));
        }
        if report.asks(&FINALITY) {
            self.finality(session, report).await;
        }
    }

    /// The cheapest call, and it shows whether the node is of the right chain. Returns its latency.
    async fn verify_chain(&mut self, session: &Session<'_>) -> Result<Duration, AskError> {
        let (Hex(id), latency) = session.timed("eth_chainId", json!([])).await?;
        let decimal = id.to_string();
        self.node.chain.check(&[&decimal, &format!("{id:#x}")])?;
        self.node.verified = Some(decimal);
        Ok(latency)
    }

    /// Reports the blocks at the heights in `asks`, each once.
    async fn blocks(&mut self, session: &Session<'_>, asks: &[u64], report: &mut Report<'_>) {
        let head = self.last.as_ref().map_or(0, |last| last.number.0);
        for height in self.node.heights.due(asks, head) {
            let at = json!([format!("{height:#x}"), false]);
            let reported = session.call::<Option<Header>>("eth_getBlockByNumber", at).await;
            let block =
                self.node.heights.note(height, reported).flatten().filter(|block| block.number.0 == height);
            if let Some(hash) = block.and_then(|block| Hash::of_hex(&block.hash)) {
                report.reported.blocks.push(Block { height, hash, app_hash: None });
            }
        }
    }
}

impl Node for Execution {
    fn about(&self) -> (&'static [Signal], &Endpoint) {
        (EXECUTION, &self.node.endpoint)
    }

    fn forget(&mut self) {
        self.node.forget();
    }

    async fn ask(&mut self, session: &Session<'_>, report: &mut Report<'_>, asks: &[u64]) -> Asked {
        let earlier = if report.asks(&CHAIN_ID) { Some(self.verify_chain(session).await?) } else { None };
        let latest = session.timed("eth_getBlockByNumber", json!(["latest", false])).await;
        let latest = report.answered_by(latest, earlier)?;
        self.note_head(latest, report);
        let refresh = self.node.support.renew_version(session, "web3_clientVersion").await;
        report.reported.identity = self.node.verified.clone().map(|chain| self.node.support.identity(chain));
        self.syncing(session, report).await;
        self.details(session, report).await;
        self.blocks(session, asks, report).await;
        if report.asks(&READINESS) {
            let support = &mut self.node.support;
            let ready = if support.offers("readiness") {
                let ready = readiness::is_ready(session, support.known_version()).await;
                support.learn("readiness", ready)
            } else {
                Err(AskError::unsupported())
            };
            report.report(Signal::ClientReady, ready, flag);
        }
        if refresh {
            self.forks = forks::of_execution(session).await;
        }
        forks::report(self.forks.as_ref().map(|times| times.iter().copied()), report);
        Ok(())
    }
}

pub(super) fn skew(time: u64, clock: &dyn Clock) -> Result<Value, Unknown> {
    match Some(number::unix_micros(time)).filter(|micros| *micros > 0) {
        Some(micros) => number::since(micros, clock.wall()),
        None => Err(Unknown::Invalid("the latest block has no time".into())),
    }
}

/// A ratio in millionths.
pub(super) fn ratio(of: u64, to: u64) -> Value {
    let micros = u128::from(of) * 1_000_000 / u128::from(to.max(1));
    Value::Micros(i64::try_from(micros).unwrap_or(i64::MAX))
}

/// Calls a contract that returns a list of 32-byte words.
pub(super) async fn contract(session: &Session<'_>, to: &str, data: &str) -> Result<Vec<[u8; 32]>, AskError> {
    let question = json!([{"to": to, "data": data}, "latest"]);
    let answer: Json = session.call("eth_call", question).await?;
    let digits = answer.as_str().and_then(|text| text.strip_prefix("0x")).unwrap_or_default();
    let bytes = hex(digits).filter(|bytes| bytes.len().is_multiple_of(32));
    let bytes = bytes.ok_or_else(|| AskError::invalid("the contract returned no 32-byte words"))?;
    Ok(bytes.as_chunks::<32>().0.to_vec())
}
