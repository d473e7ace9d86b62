//! The JSON-RPC of a Solana validator. Tried on Agave 3.1.12.
//!
//! Every poll reads the newest slot. `getHealth` compares the node with its own view of the cluster, so it misses a lag
//! if that view is stale. Heights are slots, and many slots are normally empty.

use mainstay_core::{
    policy::SOLANA,
    signal::{Block, Hash, Mono, Signal, Unknown, Value, text::excerpt},
};
use serde::Deserialize;
use serde_json::json;

use super::{
    ask::{AskError, Endpoint, Session},
    execution::ratio,
    number,
    polled_node::PolledNode,
    report::{Report, flag},
    schedule::{AskedOf, Question},
    source::{Asked, Expected, Node},
    vote_accounts::VoteAccounts,
};

/// A running validator can be given another identity, so it is read again after this long (milliseconds).
const KEY_EVERY: u64 = 20_000;

const HEALTH: Question = Question::evidence(&[Signal::Syncing]).of(AskedOf::TargetsAndReferences);
/// Only a final block has a time.
const FINALITY: Question = Question::evidence(&[Signal::Finalized, Signal::FinalityLag, Signal::BlockTimeSkew])
    .every(30_000)
    .of(AskedOf::TargetsAndReferences);
const THROUGHPUT: Question = Question::detail(&[Signal::TxThroughput]).of(AskedOf::OneTarget);

#[derive(Clone, Debug)]
pub struct Solana {
    pub(crate) node: PolledNode,
    vote_account: Option<String>,
    /// The last vote, and when it was first seen.
    voted: Option<(u64, Mono)>,
    /// The identity that the node runs with, and when it was asked for.
    key: Option<(Option<String>, Mono)>,
}

#[derive(Deserialize)]
struct Versions {
    #[serde(rename = "solana-core")]
    core: String,
}

#[derive(Deserialize)]
struct Sample {
    #[serde(rename = "numTransactions")]
    transactions: u64,
    #[serde(rename = "samplePeriodSecs")]
    seconds: u64,
}

#[derive(Deserialize)]
pub(super) struct NodeKey {
    pub identity: String,
}

#[derive(Deserialize)]
struct SlotBlock {
    blockhash: String,
}

impl Solana {
    /// `chain` is the genesis hash.
    pub fn new(endpoint: Endpoint, chain: Expected, vote_account: Option<String>) -> Self {
        Self { node: PolledNode::new(endpoint, chain), vote_account, voted: None, key: None }
    }

    async fn identity(&mut self, session: &Session<'_>) -> Result<String, AskError> {
        if let Some(genesis) = &self.node.verified {
            return Ok(genesis.clone());
        }
        let genesis = self.node.chain.show_hash(&session.call::<String>("getGenesisHash", json!([])).await?);
        self.node.chain.check(&[&genesis])?;
        self.node.verified = Some(genesis.clone());
        Ok(genesis)
    }

    async fn read_key(&mut self, session: &Session<'_>, now: Mono) -> Option<String> {
        if self.key.as_ref().is_none_or(|(_, at)| now.since(*at) >= KEY_EVERY) {
            let answer = self.node.support.call::<NodeKey>(session, "getIdentity", json!([])).await;
            self.key = Some((answer.ok().map(|of| of.identity).filter(|key| base58(key).is_some()), now));
        }
        self.key.as_ref()?.0.clone()
    }

    async fn health(&mut self, session: &Session<'_>, slot: u64, report: &mut Report<'_>) {
        let asks_peers = self.node.peer_heads.is_due(slot, report.clock.mono());
        if !report.asks_or(asks_peers, &HEALTH) {
            return;
        }
        // "ok", or an error with the number of slots that it is behind.
        let mut behind = None;
        match session.call::<String>("getHealth", json!([])).await {
            Ok(_) => report.set(Signal::Syncing, flag(false)),
            Err(AskError::Unusable(Unknown::Invalid(why))) if why.contains("behind") || why.contains("-32005") => {
                report.set(Signal::Syncing, flag(true));
                behind = slots_behind(&why);
            }
            Err(error) => report.put(Signal::Syncing, Err(error.unknown())),
        }
        if asks_peers {
            let peers_head = behind.map(|behind| slot.saturating_add(behind));
            report.reported.peers_head = self.node.peer_heads.note(peers_head, report.clock.mono());
        }
    }

    async fn finality(session: &Session<'_>, slot: u64, report: &mut Report<'_>) {
        let finalized = match session.call("getSlot", json!([{"commitment": "finalized"}])).await {
            Ok(finalized) => finalized,
            Err(error) => return report.lack(&[Signal::Finalized], &error.unknown()),
        };
        report.set_finalized(finalized, Some(slot));
        if let Ok(Some(time)) = session.call::<Option<i64>>("getBlockTime", json!([finalized])).await {
            report.put(Signal::BlockTimeSkew, number::since(time.saturating_mul(1_000_000), report.clock.wall()));
        }
    }

    async fn throughput(&mut self, session: &Session<'_>, report: &mut Report<'_>) {
        match self.node.support.call::<Vec<Sample>>(session, "getRecentPerformanceSamples", json!([1])).await {
            Ok(samples) => {
                if let Some(sample) = samples.first().filter(|sample| sample.seconds > 0) {
                    report.set(Signal::TxThroughput, ratio(sample.transactions, sample.seconds));
                }
            }
            Err(error) => report.put(Signal::TxThroughput, Err(error.unknown())),
        }
    }

    async fn votes(&mut self, session: &Session<'_>, report: &mut Report<'_>) {
        let Some(account) = &self.vote_account else { return };
        let question = json!([{"votePubkey": account, "keepUnstakedDelinquents": true}]);
        let reported = session.call::<VoteAccounts>("getVoteAccounts", question).await;
        let VoteAccounts { current, delinquent } = match reported {
            Ok(reported) => reported,
            Err(error) => {
                return report.lack(&[Signal::Signing, Signal::Jailed, Signal::LastSignedAge], &error.unknown());
            }
        };
        let Some(account) = current.first().or(delinquent.first()) else {
            let why = Unknown::Invalid("the cluster has no such vote account".into());
            return report.put(Signal::Signing, Err(why));
        };
        report.set(Signal::Signing, flag(account.stake > 0));
        report.set(Signal::Jailed, flag(current.is_empty()));
        // A vote has a slot but no time, so its age is measured from when it was first seen.
        let now = report.clock.mono();
        let since = match self.voted {
            Some((vote, since)) if vote >= account.last_vote => since,
            _ => now,
        };
        self.voted = Some((account.last_vote, since));
        report.set(Signal::LastSignedAge, Value::of_millis(now.since(since)));
    }

    async fn blocks(&mut self, session: &Session<'_>, asks: &[u64], head: u64, report: &mut Report<'_>) {
        for height in self.node.heights.due(asks, head) {
            if !self.node.support.offers("getBlock") {
                return;
            }
            let form = json!([height, {
                "transactionDetails": "none", "rewards": false, "maxSupportedTransactionVersion": 0,
                "commitment": "finalized",
            }]);
            let reported = session.call::<Option<SlotBlock>>("getBlock", form).await;
            // A skipped slot is an error in this method, so it is not requested again.
            if matches!(&reported, Err(AskError::Unusable(Unknown::Invalid(_)))) {
                self.node.heights.settle(height);
            }
            if let Ok(Some(block)) = self.node.support.learn("getBlock", reported) {
                self.node.heights.settle(height);
                if let Some(hash) = base58(&block.blockhash) {
                    report.reported.blocks.push(Block { height, hash, app_hash: None });
                }
            }
        }
    }
}

impl Node for Solana {
    fn about(&self) -> (&'static [Signal], &Endpoint) {
        (SOLANA, &self.node.endpoint)
    }

    fn forget(&mut self) {
        self.node.forget();
        self.key = None;
    }

    async fn ask(&mut self, session: &Session<'_>, report: &mut Report<'_>, asks: &[u64]) -> Asked {
        let clock = report.clock;
        let chain = self.identity(session).await?;
        let (slot, latency) = session.timed::<u64>("getSlot", json!([{"commitment": "processed"}])).await?;
        report.answered(latency);
        report.set_head(slot);
        if self.node.support.wants_version()
            && let Ok(version) = session.call::<Versions>("getVersion", json!([])).await
        {
            self.node.support.version(&excerpt(version.core.as_bytes()));
        }
        report.reported.identity = Some(self.node.support.identity(chain));
        if report.is_of_target() {
            report.reported.address = self.read_key(session, clock.mono()).await;
        }
        self.health(session, slot, report).await;
        if report.asks(&FINALITY) {
            Self::finality(session, slot, report).await;
        }
        if report.asks(&THROUGHPUT) {
            self.throughput(session, report).await;
        }
        self.votes(session, report).await;
        self.blocks(session, asks, slot, report).await;
        Ok(())
    }
}

/// The number in "Node is behind by 42 slots": its distance from the last slot that the cluster has confirmed. Solana's
/// documentation calls this text unstable, so another one only means that the distance is unknown.
fn slots_behind(error: &str) -> Option<u64> {
    error.split_once("behind by ")?.1.split_once(" slots")?.0.parse().ok()
}

/// 32 bytes in base 58, as Solana writes hashes.
fn base58(text: &str) -> Option<Hash> {
    let mut bytes = [0_u8; 32];
    let length = bs58::decode(text).onto(&mut bytes).ok()?;
    (length == bytes.len()).then(|| Hash::of_bytes(&bytes)).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_number_of_slots_is_read_from_an_error() {
        assert_eq!(slots_behind("RPC error -32005: Node is behind by 42 slots"), Some(42));
        for other in ["RPC error -32005: Node is unhealthy", "Node is behind by 4", "Node is behind by -1 slots"] {
            assert_eq!(slots_behind(other), None, "{other}");
        }
    }

    #[test]
    fn base58_hashes_are_decoded() {
        // The system program, and the genesis hash of mainnet-beta.
        assert_eq!(base58("11111111111111111111111111111111"), Hash::of_bytes(&[0; 32]));
        let genesis = base58("5eykt4UsFv8P8NJdTREpY1vzqKqZKvdpKuc147dw2N9d").unwrap();
        assert_eq!(genesis.to_string(), "45296998a6f8e2a784db5d9f95e18fc23f70441a1039446801089879b08c7ef0");
        for refused in ["", "0", "O", "zzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzz", "é"] {
            assert_eq!(base58(refused), None, "{refused}");
        }
    }
}
