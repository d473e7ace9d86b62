//! Polls a node's RPC, and its Cosmos REST API where one is configured.
//!
//! `/status` decides reachability; the other questions are rare. `/consensus_state` is last: it takes the node's consensus
//! lock, and so hangs on a node whose remote signer does not answer, which is how a silent signer is detected.
//! `/dump_consensus_state` follows only while the head stands .

use std::time::Duration;

use mainstay_core::{
    policy::COMETBFT,
    signal::{Identity, Mono, Signal, Unknown, Value},
};
use mainstay_net::{BODY_CAP, Clock};

use super::{
    decode::{self, Status},
    rest::{Key, Rest},
};
use crate::{
    ask::{AskError, Endpoint, Session},
    execution::ratio,
    polled_node::PolledNode,
    report::{Report, flag},
    schedule::{AskedOf, Question},
    shared::SharedAnswers,
    source::{Asked, Expected, Node},
};

/// Block interval and throughput are measured over this many blocks.
const MEASURED: u64 = 20;
/// Consensus also blocks while the application executes a heavy block, so this many polls after an answer show nothing.
const BUSY_POLLS: u8 = 2;
/// `/dump_consensus_state` has the proposed block and all votes before the peers.
const DUMP_CAP: usize = 4 * BODY_CAP;

const PEERS: Question = Question::detail(&[Signal::Peers]);
const MEMPOOL: Question = Question::detail(&[Signal::Mempool]);
const STATE: Question = Question::evidence(&[Signal::AppHash]);
/// The same of a reference whose head stands.
const STATE_IN_A_HALT: Question = Question::detail(&[Signal::AppHash]).of(AskedOf::TargetsAndReferences);
const PACE: Question = Question::detail(&[Signal::BlockInterval, Signal::TxThroughput]).of(AskedOf::OneTarget);
const ROUND: Question = Question { every: 120_000, in_doubt: 30_000, ..SIGNER };
/// The same request to a node that signs.
const SIGNER: Question = Question::evidence(&[Signal::Round, Signal::RoundAge, Signal::SignerAnswers]);

#[derive(Clone, Debug)]
pub struct CometBft {
    pub(crate) node: PolledNode,
    /// Boxed, because many nodes have none.
    rest: Option<Box<Rest>>,
    /// Height, round and step, and when they were first seen.
    round: Option<(String, Mono)>,
    /// The head at the last measurement, the block interval, and transactions per second.
    pace: Option<(u64, Value, Value)>,
    key: Option<Key>,
    /// What is left of [`BUSY_POLLS`].
    busy_polls: u8,
}

impl CometBft {
    pub fn new(endpoint: Endpoint, chain: Expected, rest: Option<Rest>) -> Self {
        let node = PolledNode::new(endpoint, chain);
        Self { node, rest: rest.map(Box::new), round: None, pace: None, key: None, busy_polls: 0 }
    }

    pub(crate) fn share(&mut self, shared: &SharedAnswers) {
        if let Some(rest) = &mut self.rest {
            rest.share(shared);
        }
    }

    async fn details(&mut self, session: &Session<'_>, report: &mut Report<'_>) {
        if report.asks(&PEERS) {
            let peers = self.reported(session, "/net_info", decode::peers).await;
            report.report(Signal::Peers, peers, Value::Whole);
        }
        if report.asks(&MEMPOOL) {
            let pool = self.reported(session, "/num_unconfirmed_txs", decode::mempool).await;
            report.report(Signal::Mempool, pool, Value::Whole);
        }
        if report.asks(&STATE) || (report.is_of_standing_reference() && report.asks(&STATE_IN_A_HALT)) {
            let state = self.reported(session, "/abci_info", decode::state).await;
            report.reported.state = state.as_ref().ok().copied().flatten();
            let state = state.and_then(|state| state.ok_or_else(AskError::unsupported));
            report.report(Signal::AppHash, state, |state| Value::Text(state.hash.to_string()));
        }
    }

    /// Requests a path and decodes its answer.
    async fn reported<T>(
        &mut self,
        session: &Session<'_>,
        path: &'static str,
        read: impl FnOnce(&[u8]) -> Result<T, Unknown>,
    ) -> Result<T, AskError> {
        if !self.node.support.offers(path) {
            return Err(AskError::unsupported());
        }
        let answer = fetch(session, path).await.and_then(|body| Ok(read(&body)?));
        self.node.support.learn(path, answer)
    }

    /// Reports the blocks at the heights in `asks`, each once.
    async fn blocks(&mut self, session: &Session<'_>, asks: &[u64], head: u64, report: &mut Report<'_>) {
        for height in self.node.heights.due(asks, head) {
            let path = format!("/blockchain?minHeight={height}&maxHeight={height}");
            let metas = fetch(session, &path).await.and_then(|body| Ok(decode::metas(&body)?));
            let of_height = |metas: decode::Metas| metas.blocks.into_iter().find(|block| block.height == height);
            report.reported.blocks.extend(self.node.heights.note(height, metas).and_then(of_height));
        }
    }

    /// Mean block interval and throughput. Measured again when half of the blocks are new.
    async fn pace(&mut self, session: &Session<'_>, head: u64, report: &mut Report<'_>) {
        let due = self.pace.as_ref().is_none_or(|(at, ..)| head >= at + MEASURED / 2 || head < *at);
        if due && head > 1 {
            let from = head.saturating_sub(MEASURED - 1).max(1);
            let path = format!("/blockchain?minHeight={from}&maxHeight={head}");
            let metas = fetch(session, &path).await.and_then(|body| Ok(decode::metas(&body)?));
            match metas {
                Ok(metas) if metas.span > 0 && metas.blocks.len() > 1 => {
                    let blocks = metas.blocks.len() as u64 - 1;
                    let interval = Value::Micros(i64::try_from(metas.span / blocks).unwrap_or(i64::MAX));
                    let throughput = ratio(metas.transactions.saturating_mul(1_000_000), metas.span);
                    self.pace = Some((head, interval, throughput));
                }
                Ok(_) => {}
                Err(error) => report.lack(&[Signal::BlockInterval, Signal::TxThroughput], &error.unknown()),
            }
        }
        let (interval, throughput) =
            self.pace.clone().map(|(_, interval, throughput)| (interval, throughput)).unzip();
        report.put(Signal::BlockInterval, interval.ok_or(Unknown::NotYet));
        report.put(Signal::TxThroughput, throughput.ok_or(Unknown::NotYet));
    }

    async fn consensus(&mut self, session: &Session<'_>, signs: bool, report: &mut Report<'_>) {
        let in_time = session.limit.has_half();
        let reported = self.reported(session, "/consensus_state", decode::round).await;
        // The RPC answers, but `/consensus_state` does not although there was time: consensus is blocked, most likely by a
        // signer that does not answer.
        if signs {
            let answers = match &reported {
                Ok(_) => {
                    self.busy_polls = BUSY_POLLS;
                    Ok(flag(true))
                }
                Err(error) if self.busy_polls > 0 => {
                    self.busy_polls -= 1;
                    Err(error.unknown())
                }
                Err(error) if error.is_silence() && in_time && !session.limit.has_run_out() => Ok(flag(false)),
                Err(error) => Err(error.unknown()),
            };
            report.put(Signal::SignerAnswers, answers);
        }
        match reported {
            Ok((at, round)) => {
                let now = report.clock.mono();
                let since = match self.round.take() {
                    Some((known, since)) if known == at => since,
                    _ => now,
                };
                self.round = Some((at, since));
                report.set(Signal::Round, Value::Whole(round));
                report.set(Signal::RoundAge, Value::of_millis(now.since(since)));
            }
            Err(error) => report.lack(&[Signal::Round, Signal::RoundAge], &error.unknown()),
        }
    }
}

impl Node for CometBft {
    fn about(&self) -> (&'static [Signal], &Endpoint) {
        (COMETBFT, &self.node.endpoint)
    }

    fn forget(&mut self) {
        self.node.forget();
    }

    async fn ask(&mut self, session: &Session<'_>, report: &mut Report<'_>, asks: &[u64]) -> Asked {
        let clock = report.clock;
        let (status, latency) = match status(session, &self.node.chain, clock).await {
            Ok(reported) => reported,
            Err(error) => {
                if let (Some(rest), Some(key)) = (&mut self.rest, &self.key) {
                    rest.poll(key, true, report).await;
                }
                return Err(error);
            }
        };
        report.answered(latency);
        report.reported.has_first_block = status.has_first_block;
        self.node.support.count_poll();
        self.node.support.version(&status.version);
        report.reported.identity = Some(Identity { chain: status.chain, version: status.version });
        let Status { head, syncing, signing, address, .. } = status;
        report.set_head(head);
        report.set(Signal::BlockHash, Value::Text(status.hash));
        report.put(Signal::BlockTimeSkew, status.block_time_skew.map(Value::Micros));
        report.set(Signal::Syncing, flag(syncing));
        // A node that catches up reports the voting power at an old height.
        let signs = (signing || !syncing).then_some(signing);
        report.put(Signal::Signing, signs.map(flag).ok_or(Unknown::NotYet));
        report.reported.address = signing.then(|| address.to_uppercase());
        self.details(session, report).await;
        if report.asks(&PACE) {
            self.pace(session, head, report).await;
        }
        self.blocks(session, asks, head, report).await;
        let key = Key { address, public: status.key, signs };
        // A validator that is jailed or tombstoned loses its voting power.
        let (is_first, has_changed) = (self.key.is_none(), self.key.as_ref() != Some(&key));
        if report.asks_or(has_changed && !is_first, if signing { &SIGNER } else { &ROUND }) {
            self.consensus(session, signing, report).await;
        }
        if !signing && self.node.peer_heads.is_due(head, clock.mono()) {
            let peers_head = self.reported(session, "/dump_consensus_state", decode::peers_head).await;
            report.reported.peers_head = self.node.peer_heads.note(peers_head.ok().flatten(), clock.mono());
        }
        // Last, so that a silent REST API leaves the RPC its time.
        let key = self.key.insert(key);
        if let Some(rest) = &mut self.rest {
            rest.poll(key, has_changed, report).await;
        }
        Ok(())
    }
}

async fn status(
    session: &Session<'_>,
    chain: &Expected,
    clock: &dyn Clock,
) -> Result<(Status, Duration), AskError> {
    let answer = session.fetch("/status").await?;
    if answer.status != 200 {
        return Err(AskError::Unusable(decode::complaint(answer.status, &answer.body)));
    }
    Ok((decode::read_status(&answer.body, chain, clock.wall())?, answer.latency))
}

async fn fetch(session: &Session<'_>, path: &str) -> Result<Vec<u8>, AskError> {
    // These two grow to megabytes with many peers or rounds, and have the wanted number before their list.
    let answer = match path {
        "/net_info" => session.fetch_before(path, "n_peers", "peers").await,
        "/consensus_state" => session.fetch_before(path, "height/round/step", "height_vote_set").await,
        "/dump_consensus_state" => session.fetch_up_to(path, DUMP_CAP).await,
        _ => session.fetch(path).await,
    }?;
    match answer.status {
        200 => Ok(answer.body),
        404 => Err(AskError::unsupported()),
        status => Err(AskError::Unusable(decode::complaint(status, &answer.body))),
    }
}
