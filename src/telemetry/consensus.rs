//! The Beacon API of an Ethereum consensus client: Lighthouse, Prysm, Teku, Nimbus, Lodestar. Written after
//! ethereum/beacon-APIs v3.
//!
//! Every poll reads `/eth/v1/node/syncing`. Heights are slots. `finalized` is an epoch, and `finality_lag` counts epochs: 2 is normal;
//! above 4 the inactivity leak begins. Slots may be empty, so a lag of up to three slots is normal.

use mainstay_core::{
    policy::CONSENSUS,
    signal::{
        Block, Hash, Signal, Value,
        text::{excerpt, identifier},
    },
};
use serde::Deserialize;

use super::{
    ask::{AskError, Endpoint, Session},
    execution::FINALITY,
    forks,
    number::{self, Decimal, Quantity},
    polled_node::PolledNode,
    report::{Report, flag},
    schedule::Question,
    source::{Asked, Expected, Node},
    validators::Validators,
};

const HEADER: Question = Question::detail(&[Signal::BlockHash]);
const PEERS: Question = Question::detail(&[Signal::Peers]);

#[derive(Clone, Debug)]
pub struct Consensus {
    node: PolledNode,
    spec: Option<BeaconSpec>,
    validators: Validators,
    /// The epochs of the forks that the node knows.
    forks: Option<Vec<u64>>,
}

/// Constants of the chain.
#[derive(Clone, Debug)]
pub struct BeaconSpec {
    name: String,
    pub genesis_validators_root: String,
    /// Unix seconds.
    pub genesis_time: u64,
    pub slot_millis: u64,
    pub slots_per_epoch: u64,
}

#[derive(Deserialize)]
pub(crate) struct Data<T> {
    pub data: T,
}

#[derive(Deserialize)]
pub(crate) struct Config {
    #[serde(rename = "CONFIG_NAME", default)]
    name: String,
    #[serde(rename = "SECONDS_PER_SLOT")]
    seconds_per_slot: Option<Decimal>,
    /// Replaces `SECONDS_PER_SLOT` (consensus-specs, pull request 4926).
    #[serde(rename = "SLOT_DURATION_MS")]
    slot_millis: Option<Decimal>,
    #[serde(rename = "SLOTS_PER_EPOCH")]
    slots_per_epoch: Decimal,
}

#[derive(Deserialize)]
struct Genesis {
    genesis_time: Decimal,
    genesis_validators_root: String,
}

#[derive(Deserialize)]
pub(crate) struct Sync {
    pub head_slot: Decimal,
    is_syncing: bool,
    is_optimistic: Option<bool>,
    el_offline: Option<bool>,
}

#[derive(Deserialize)]
struct Peers {
    connected: Quantity,
}

#[derive(Deserialize)]
struct Header {
    root: String,
    #[serde(default, rename = "header")]
    signed: serde_json::Value,
}

#[derive(Deserialize)]
struct Checkpoints {
    finalized: Checkpoint,
}

#[derive(Deserialize)]
struct Checkpoint {
    epoch: Decimal,
    root: String,
}

#[derive(Deserialize)]
struct Version {
    #[serde(rename = "version")]
    name: String,
}

impl Config {
    /// The milliseconds of a slot, and the slots of an epoch.
    pub fn lengths(&self) -> Result<(u64, u64), AskError> {
        let in_seconds = self.seconds_per_slot.as_ref().map_or(0, |seconds| seconds.0.saturating_mul(1000));
        match (self.slot_millis.as_ref().map_or(in_seconds, |millis| millis.0), self.slots_per_epoch.0) {
            (0, _) | (_, 0) => Err(AskError::invalid("the length of a slot or of an epoch is missing or 0")),
            lengths => Ok(lengths),
        }
    }
}

impl BeaconSpec {
    /// An error if the node is of another chain.
    pub(crate) async fn read(session: &Session<'_>, chain: &Expected) -> Result<Self, AskError> {
        let Data { data: config } = session.get::<Data<Config>>("/eth/v1/config/spec").await?;
        let Data { data: genesis } = session.get::<Data<Genesis>>("/eth/v1/beacon/genesis").await?;
        let (slot_millis, slots_per_epoch) = config.lengths()?;
        let (name, genesis_validators_root) =
            (chain.show(&config.name), identifier(&genesis.genesis_validators_root));
        chain.check(&[&name, &genesis_validators_root])?;
        Ok(Self {
            name,
            genesis_validators_root,
            genesis_time: genesis.genesis_time.0,
            slot_millis,
            slots_per_epoch,
        })
    }

    fn genesis_micros(&self) -> i64 {
        i64::try_from(self.genesis_time).unwrap_or(i64::MAX).saturating_mul(1_000_000)
    }
}

impl Sync {
    /// Also without its execution client, or with blocks that the execution client has not validated.
    pub fn is_unverified(&self) -> bool {
        self.is_syncing || self.is_optimistic == Some(true) || self.el_offline == Some(true)
    }
}

impl Consensus {
    /// `chain` is the configuration's name or the genesis validators root.
    pub fn new(endpoint: Endpoint, chain: Expected, validators: Vec<String>) -> Self {
        Self {
            node: PolledNode::new(endpoint, chain),
            spec: None,
            validators: Validators::new(validators),
            forks: None,
        }
    }

    /// The chain's constants. Read once, and again after a failed poll, because another node may have replaced this one.
    async fn spec(&mut self, session: &Session<'_>) -> Result<BeaconSpec, AskError> {
        if let Some(spec) = &self.spec {
            return Ok(spec.clone());
        }
        let spec = BeaconSpec::read(session, &self.node.chain).await?;
        self.spec = Some(spec.clone());
        Ok(spec)
    }

    async fn finality(session: &Session<'_>, epoch: u64, report: &mut Report<'_>) {
        const PATH: &str = "/eth/v1/beacon/states/head/finality_checkpoints";
        // Every client has this path: 404 means that it has no state yet.
        match session.get::<Data<Checkpoints>>(PATH).await {
            Ok(Data { data: Checkpoints { finalized } }) => {
                report.set_finalized(finalized.epoch.0, Some(epoch));
                // All nodes must have the same finalized checkpoint in the same epoch.
                if let Some(hash) = Hash::of_hex(&finalized.root).filter(|_| finalized.epoch.0 > 0) {
                    report.reported.blocks.push(Block { height: finalized.epoch.0, hash, app_hash: None });
                }
            }
            Err(error) => report.lack(&[Signal::Finalized, Signal::FinalityLag], &error.unknown()),
        }
    }
}

impl Node for Consensus {
    fn about(&self) -> (&'static [Signal], &Endpoint) {
        (CONSENSUS, &self.node.endpoint)
    }

    fn forget(&mut self) {
        self.node.forget();
        self.spec = None;
    }

    async fn ask(&mut self, session: &Session<'_>, report: &mut Report<'_>, _asks: &[u64]) -> Asked {
        let clock = report.clock;
        let spec = self.spec(session).await?;
        let answer = session.fetch("/eth/v1/node/syncing").await?;
        let (syncing, latency) = match answer.status {
            200 => (super::ask::document::<Data<Sync>>(&answer.body)?.data, answer.latency),
            status => return Err(AskError::invalid(&format!("HTTP {status} to /eth/v1/node/syncing"))),
        };
        report.answered(latency);
        let refresh = self.node.support.wants_version();
        if refresh && let Ok(Data { data: Version { name } }) = session.get("/eth/v1/node/version").await {
            self.node.support.version(&excerpt(name.as_bytes()));
        }
        report.reported.identity = Some(self.node.support.identity(spec.name.clone()));
        let mut head = syncing.head_slot.0;
        if report.asks_or(syncing.is_syncing, &HEADER) {
            let header = session.get::<Data<Header>>("/eth/v1/beacon/headers/head").await;
            // By the specification, `head_slot` of a syncing node may be the slot that it tries to reach.
            let reached =
                header.as_ref().ok().and_then(|header| number::whole(&header.data.signed["message"]["slot"]));
            head = reached.filter(|_| syncing.is_syncing).unwrap_or(head);
            report.report(Signal::BlockHash, header, |header| Value::Text(identifier(&header.data.root)));
        }
        report.set_head(head);
        report.set(Signal::Syncing, flag(syncing.is_unverified()));
        report.report(Signal::ExecutionOffline, syncing.el_offline.ok_or_else(AskError::unsupported), flag);
        let slot_at = |slot: u64| {
            let into = i64::try_from(slot.saturating_mul(spec.slot_millis)).unwrap_or(i64::MAX);
            spec.genesis_micros().saturating_add(into.saturating_mul(1000))
        };
        report.put(Signal::BlockTimeSkew, number::since(slot_at(head), clock.wall()));
        if report.asks(&PEERS) {
            let peers = session.get::<Data<Peers>>("/eth/v1/node/peer_count").await;
            report.report(Signal::Peers, peers, |peers| Value::Whole(peers.data.connected.0));
        }
        if report.asks(&FINALITY) {
            // By the clock, not by the head: finality also lags when the chain stands still.
            let now = clock.wall().0.saturating_mul(1000).saturating_sub(spec.genesis_micros()).max(0);
            let slots = u64::try_from(now / 1000).unwrap_or(0) / spec.slot_millis;
            Self::finality(session, slots / spec.slots_per_epoch, report).await;
        }
        if refresh {
            self.forks = forks::of_consensus(session).await;
        }
        let begins = |epoch: u64| slot_at(epoch.saturating_mul(spec.slots_per_epoch)).unsigned_abs() / 1_000_000;
        forks::report(self.forks.as_ref().map(|epochs| epochs.iter().copied().map(begins)), report);
        // The state of a node that catches up is old.
        if !syncing.is_syncing {
            self.validators.poll(session, report).await;
        }
        Ok(())
    }
}
