//! The JSON-RPC of a Substrate node: Polkadot, Kusama and similar chains. Written after the Polkadot SDK's `sc-rpc-api`.
//!
//! Every poll reads the best block, which is the head. `system_health` reports peers and major syncing;
//! `isSyncing` is `false` on a stalled node too.

use mainstay_core::{
    policy::SUBSTRATE,
    signal::{Block, Hash, Signal, Value, text::identifier},
};
use serde::{Deserialize, de::IgnoredAny};
use serde_json::json;

use super::{
    ask::{AskError, Endpoint, Session},
    execution::FINALITY,
    number::Hex,
    polled_node::PolledNode,
    report::{Report, flag},
    schedule::{AskedOf, Question},
    source::{Asked, Expected, Node},
};

const HEALTH: Question = Question::evidence(&[Signal::Peers, Signal::Syncing]).of(AskedOf::TargetsAndReferences);
const HASH: Question = Question::detail(&[Signal::BlockHash]);
const MEMPOOL: Question = Question::detail(&[Signal::Mempool]);

#[derive(Clone, Debug)]
pub struct Substrate {
    pub(crate) node: PolledNode,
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
    pub fn new(endpoint: Endpoint, chain: Expected) -> Self {
        Self { node: PolledNode::new(endpoint, chain) }
    }

    /// The chain's name. Read once, and again after a failed poll.
    async fn identity(&mut self, session: &Session<'_>) -> Result<String, AskError> {
        if let Some(name) = &self.node.verified {
            return Ok(name.clone());
        }
        let name = session.call::<String>("system_chain", json!([])).await?;
        let genesis = session.call::<Option<String>>("chain_getBlockHash", json!([0])).await?.unwrap_or_default();
        let name = self.node.chain.show(&name);
        self.node.chain.check(&[&name, &genesis])?;
        self.node.verified = Some(name.clone());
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
        if self.node.peer_heads.is_due(head, report.clock.mono()) {
            let state = session.call::<SyncState>("system_syncState", json!([])).await;
            report.reported.peers_head =
                self.node.peer_heads.note(state.ok().map(|state| state.highest_block), report.clock.mono());
        }
        for height in self.node.heights.due(asks, head) {
            let reported = session.call::<Option<String>>("chain_getBlockHash", json!([height])).await;
            let hash = self.node.heights.note(height, reported).flatten();
            if let Some(hash) = hash.and_then(|hash| Hash::of_hex(&hash)) {
                report.reported.blocks.push(Block { height, hash, app_hash: None });
            }
        }
    }
}

impl Node for Substrate {
    fn about(&self) -> (&'static [Signal], &Endpoint) {
        (SUBSTRATE, &self.node.endpoint)
    }

    fn forget(&mut self) {
        self.node.forget();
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
        self.node.support.renew_version(session, "system_version").await;
        report.reported.identity = Some(self.node.support.identity(chain));
        if report.asks(&FINALITY) {
            Self::finality(session, head.as_ref().ok().copied(), report).await;
        }
        if let Ok(head) = head {
            self.blocks(session, asks, head, report).await;
        }
        if report.asks(&MEMPOOL) {
            // An unsafe RPC method, disabled on most public endpoints.
            let pool =
                self.node.support.call::<Vec<IgnoredAny>>(session, "author_pendingExtrinsics", json!([])).await;
            report.report(Signal::Mempool, pool, |pool| Value::Whole(pool.len() as u64));
        }
        Ok(())
    }
}
