//! The JSON-RPC of op-node, the consensus client of an OP Stack rollup.
//!
//! Every poll reads `optimism_syncStatus`. Its head is the unsafe one, which it gets from its peers. So that head also rises
//! while it has lost its L1 node, or verifies nothing.
//!
//! Only `unsafe_l2.number` is required, so that a hang is also noticed behind a proxy or in a fork that leaves out the
//! rest. The chain of a node without `optimism_rollupConfig` is not verified.

use mainstay_core::{
    policy::{DERIVES_WITHIN, OP_NODE},
    signal::{Signal, Unknown, Value},
};
use serde::Deserialize;
use serde_json::json;

use super::{
    ask::{AskError, Endpoint, Session},
    execution::skew,
    number::Quantity,
    polled_node::PolledNode,
    report::Report,
    schedule::Question,
    source::{Asked, Expected, Node},
};

const PEERS: Question = Question::detail(&[Signal::Peers]);

#[derive(Clone, Debug)]
pub struct OpNode {
    node: PolledNode,
    /// The L1 block that it derives from with its safe head, and the time of its L1 head when these last changed.
    derived: Option<([u64; 2], u64)>,
    has_derived: bool,
}

#[derive(Deserialize)]
struct RollupConfig {
    l2_chain_id: Quantity,
}

/// A block that it does not know yet is all zeros. Only the head is required, so that a hang is also noticed behind a proxy
/// or in a fork that leaves out the rest.
#[derive(Deserialize)]
struct SyncStatus {
    unsafe_l2: BlockRef,
    current_l1: Option<BlockRef>,
    head_l1: Option<BlockRef>,
    safe_l2: Option<BlockRef>,
    finalized_l2: Option<BlockRef>,
}

#[derive(Clone, Copy, Deserialize)]
struct BlockRef {
    number: u64,
    timestamp: Option<u64>,
}

#[derive(Deserialize)]
struct PeerStats {
    connected: u64,
}

impl OpNode {
    /// `chain` is the rollup's chain id.
    pub fn new(endpoint: Endpoint, chain: Expected) -> Self {
        Self { node: PolledNode::new(endpoint, chain), derived: None, has_derived: false }
    }

    /// Read once, and again after a failed poll.
    async fn verify_chain(&mut self, session: &Session<'_>) -> Result<String, AskError> {
        if let Some(chain) = &self.node.verified {
            return Ok(chain.clone());
        }
        let id = session.call::<RollupConfig>("optimism_rollupConfig", json!([])).await?.l2_chain_id.0;
        self.node.chain.check(&[&id.to_string(), &format!("{id:#x}")])?;
        Ok(self.node.verified.insert(id.to_string()).clone())
    }

    /// By the time of its L1 head, so that an L1 node that stands does not count against it.
    fn measure_derivation(&mut self, status: &SyncStatus) -> Result<Value, Unknown> {
        let (current, safe) = status.current_l1.zip(status.safe_l2).ok_or(Unknown::Unsupported)?;
        let times = current.timestamp.zip(status.head_l1.and_then(|head| head.timestamp));
        let (derived_at, now) = times.ok_or(Unknown::Unsupported)?;
        // It derives nothing while its execution client syncs.
        if derived_at == 0 || now == 0 {
            self.derived = None;
            return Err(Unknown::NotYet);
        }
        let position = [current.number, safe.number];
        let since = self.derived.filter(|(before, _)| *before == position).map_or(now, |(_, since)| since);
        self.has_derived |= self.derived.is_some_and(|(before, _)| before != position);
        self.derived = Some((position, since));
        let age = now.saturating_sub(since);
        // The age of a new process begins at zero, which would make a useless restart a success.
        let is_current = now.saturating_sub(derived_at) <= DERIVES_WITHIN;
        if self.has_derived || is_current || age > DERIVES_WITHIN {
            Ok(Value::of_whole(age))
        } else {
            Err(Unknown::NotYet)
        }
    }
}

impl Node for OpNode {
    fn about(&self) -> (&'static [Signal], &Endpoint) {
        (OP_NODE, &self.node.endpoint)
    }

    fn forget(&mut self) {
        self.node.forget();
    }

    async fn ask(&mut self, session: &Session<'_>, report: &mut Report<'_>, _: &[u64]) -> Asked {
        let chain = match self.verify_chain(session).await {
            Err(error) if error.unknown() == Unknown::Unsupported => None,
            verified => Some(verified?),
        };
        let (status, latency) = session.timed::<SyncStatus>("optimism_syncStatus", json!([])).await?;
        report.answered(latency);
        let head = status.unsafe_l2.number;
        report.set_head(head);
        for (signal, block) in
            [(Signal::BlockTimeSkew, Some(status.unsafe_l2)), (Signal::L1HeadAge, status.head_l1)]
        {
            if let Some(time) = block.and_then(|block| block.timestamp) {
                report.put(signal, skew(time, report.clock));
            }
        }
        if let Some(finalized) = status.finalized_l2 {
            report.set_finalized(finalized.number, Some(head));
        }
        report.put(Signal::DerivationAge, self.measure_derivation(&status));
        self.node.support.renew_version(session, "optimism_version").await;
        report.reported.identity = chain.map(|chain| self.node.support.identity(chain));
        report.reported.is_sequencing =
            self.node.support.call(session, "admin_sequencerActive", json!([])).await.ok();
        if report.asks(&PEERS) {
            report.reported.has_conductor =
                self.node.support.call(session, "admin_conductorEnabled", json!([])).await.ok();
            let peers = self.node.support.call::<PeerStats>(session, "opp2p_peerStats", json!([])).await;
            report.report(Signal::Peers, peers, |peers| Value::Whole(peers.connected));
        }
        Ok(())
    }
}
