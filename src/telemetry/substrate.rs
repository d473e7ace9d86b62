//! The JSON-RPC of a Substrate node: Polkadot, Kusama and similar chains. Written after the Polkadot SDK's `sc-rpc-api`.
//!
//! Every poll reads the best block, which is the head. `system_health` reports peers and major syncing;
//! `isSyncing` is `false` on a stalled node too.

use mainstay_core::{
    policy::SUBSTRATE,
    signal::{
        Block, Hash, Identity, Signal, Value,
        text::{excerpt, identifier},
    },
};
use serde::Deserialize;
use serde_json::json;

use super::{
    ask::{AskError, Endpoint, Session},
    execution::FINALITY,
    heights::Heights,
    number::Hex,
    peer_heads::PeerHeads,
    report::{Report, flag},
    schedule::{AskedOf, Question},
    source::{Asked, Expected, Node},
    support::{Support, ask},
};

const HEALTH: Question = Question::evidence(&[Signal::Peers, Signal::Syncing]).of(AskedOf::TargetsAndReferences);
const HASH: Question = Question::detail(&[Signal::BlockHash]);
const MEMPOOL: Question = Question::detail(&[Signal::Mempool]);

#[derive(Clone, Debug)]
pub struct Substrate {
    endpoint: Endpoint,
    chain: Expected,
    support: Support,
    /// The chain's name, once it was verified.
    verified: Option<String>,
    heights: Heights,
    pub(crate) peer_heads: PeerHeads,
}

/// `highestBlock` is the best block that the node has seen at its peers, or else its own.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct SyncState {
    highest_block: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Health {
    peers: u64,
    is_syncing: bool,
}

#[derive(Deserialize)]
struct Header {
    number: Hex,
}

impl Substrate {
    /// `chain` is the chain's name or its genesis hash.
    pub const fn new(endpoint: Endpoint, chain: Expected) -> Self {
        Self {
            endpoint,
            chain,
            support: Support::new(),
            verified: None,
            heights: Heights::new(),
            peer_heads: PeerHeads::new(),
        }
    }

    /// The chain's name. Read once, and again after a failed poll.
    async fn identity(&mut self, session: &Session<'_>) -> Result<String, AskError> {
        if let Some(name) = &self.verified {
            return Ok(name.clone());
        }
        let name = session.call::<String>("system_chain", json!([])).await?;
        let genesis = session.call::<Option<String>>("chain_getBlockHash", json!([0])).await?.unwrap_or_default();
        let name = self.chain.show(&name);
        self.chain.check(&[&name, &genesis])?;
        self.verified = Some(name.clone());
        Ok(name)
    }

    async fn finality(session: &Session<'_>, head: Option<u64>, report: &mut Report<'_>) {
        let finalized = async {
            let hash = session.call::<String>("chain_getFinalizedHead", json!([])).await?;
            session.call::<Header>("chain_getHeader", json!([hash])).await
        };
        match finalized.await {
            Ok(finalized) => report.set_finalized(finalized.number.0, head),
            Err(error) => report.lack(&[Signal::Finalized], &error.unknown()),
        }
    }

    async fn blocks(&mut self, session: &Session<'_>, asks: &[u64], head: u64, report: &mut Report<'_>) {
        if report.asks(&HASH) {
            let hash = session.call::<Option<String>>("chain_getBlockHash", json!([head])).await;
            report.report(Signal::BlockHash, hash, |hash| Value::Text(identifier(&hash.unwrap_or_default())));
        }
        if self.peer_heads.is_due(head, report.clock.mono()) {
            let state = session.call::<SyncState>("system_syncState", json!([])).await;
            report.reported.peers_head =
                self.peer_heads.note(state.ok().map(|state| state.highest_block), report.clock.mono());
        }
        for height in self.heights.due(asks, head) {
            let reported = session.call::<Option<String>>("chain_getBlockHash", json!([height])).await;
            if !matches!(reported, Err(AskError::Failed(_))) {
                self.heights.settle(height);
            }
            if let Some(hash) = reported.ok().flatten().and_then(|hash| Hash::of_hex(&hash)) {
                report.reported.blocks.push(Block { height, hash, app_hash: None });
            }
        }
    }
}

impl Node for Substrate {
    fn about(&self) -> (&'static [Signal], &Endpoint) {
        (SUBSTRATE, &self.endpoint)
    }

    fn forget(&mut self) {
        self.verified = None;
        self.heights.clear();
        self.support.lost();
    }

    async fn ask(&mut self, session: &Session<'_>, report: &mut Report<'_>, asks: &[u64]) -> Asked {
        let chain = self.identity(session).await?;
        let mut earlier = None;
        if report.asks(&HEALTH) {
            let (health, latency) = session.timed::<Health>("system_health", json!([])).await?;
            report.set(Signal::Peers, Value::Whole(health.peers));
            report.set(Signal::Syncing, flag(health.is_syncing));
            earlier = Some(latency);
        }
        let best = session.timed::<Header>("chain_getHeader", json!([])).await;
        let head = report.answered_by(best, earlier)?.map(|header| header.number.0);
        match &head {
            Ok(head) => report.set_head(*head),
            Err(error) => report.put(Signal::Head, Err(error.unknown())),
        }
        if self.support.wants_version()
            && let Ok(version) = session.call::<String>("system_version", json!([])).await
        {
            self.support.version(&excerpt(version.as_bytes()));
        }
        report.reported.identity = Some(Identity { chain, version: self.support.known_version().to_owned() });
        if report.asks(&FINALITY) {
            Self::finality(session, head.as_ref().ok().copied(), report).await;
        }
        if let Ok(head) = head {
            self.blocks(session, asks, head, report).await;
        }
        if report.asks(&MEMPOOL) {
            // An unsafe RPC method, disabled on most public endpoints.
            let pending = session.call::<Vec<serde::de::IgnoredAny>>("author_pendingExtrinsics", json!([]));
            let pool = ask!(self.support, "author_pendingExtrinsics", pending);
            report.report(Signal::Mempool, pool, |pool| Value::Whole(pool.len() as u64));
        }
        Ok(())
    }
}
