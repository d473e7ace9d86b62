//! PURE. A simulated chain and its nodes. Times are milliseconds since the start of the demonstration.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use jiff::Timestamp;

/// The name of the upgrade that a drill can plan.
pub(super) const UPGRADE: &str = "v2";
/// The software of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Software {
    CometBft {
        signs: bool,
    },
    /// A validator with a standby, each with a remote signer.
    Signer,
    Geth,
    Besu,
    OpNode,
    Lighthouse,
    ValidatorClient(ValidatorClient),
    Polkadot,
    Agave,
    Web3Signer,
    Hermes,
    Hyperlane,
    Chainlink,
    Pyth,
    /// That of `--node FILE`, or of the family `Other`.
    #[default]
    Described,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ValidatorClient {
    Lighthouse,
    Prysm,
    Teku,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Condition {
    #[default]
    Well,
    /// It accepts connections and sends no responses.
    Hung,
    /// It responds, and its head stays at this height.
    Stuck(u64),
    /// It catches up, from this height at that time.
    CatchesUp(u64, u64),
    /// It reports that it catches up, and its head stays at this height.
    Syncing(u64),
    /// It uses up its disk or its allowed misses since this time.
    RunsOut(u64),
}

/// The demonstration has two chains with the same heights, which differ in their block time. A drill has one.
#[derive(Clone, Debug)]
pub(super) struct Chain {
    /// The height of the plan in its state.
    pub upgrade_height: Option<u64>,
    /// What the nodes report; `None` for the ids of the demonstration.
    pub id: Option<Arc<str>>,
    /// What the execution clients of beacon nodes report instead.
    pub execution_id: Option<Arc<str>>,
    /// When each price feed was last updated (Unix seconds), by contract.
    pub feeds: Arc<BTreeMap<String, i64>>,
    /// The height at the start.
    pub first_height: u64,
    /// Milliseconds.
    pub block_time: u64,
    /// That of geth (milliseconds).
    pub ethereum_block_time: u64,
    /// When the chain halted.
    pub halted: Option<u64>,
    /// When only Ethereum halted. The relayer gets no events while it does.
    pub ethereum_halted: Option<u64>,
    /// Whether heights follow the clock, as slots do: after a halt they jump.
    pub follows_clock: bool,
    /// The halts that have ended, if it does not.
    pub pauses: Arc<Vec<Pause>>,
    /// If they are irregular: when the blocks after the first height are made.
    pub block_times: Arc<Vec<u64>>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Pause {
    /// Of the last block before it.
    pub height: u64,
    /// The length of this pause and all earlier ones (milliseconds).
    pub total: u64,
}

/// Blocks per block time with which a node catches up.
pub(super) const CATCHES_UP: u64 = 20;

impl Software {
    /// By the label `app` of a pod.
    pub fn of(app: &str) -> Self {
        match app {
            "geth" => Self::Geth,
            "hermes" => Self::Hermes,
            "signer" => Self::Signer,
            "op-node" => Self::OpNode,
            "lighthouse" => Self::Lighthouse,
            "lighthouse-validator" => Self::ValidatorClient(ValidatorClient::Lighthouse),
            "teku-validator" => Self::ValidatorClient(ValidatorClient::Teku),
            "polkadot" => Self::Polkadot,
            "agave" => Self::Agave,
            "web3signer" => Self::Web3Signer,
            "hyperlane" => Self::Hyperlane,
            "chainlink" => Self::Chainlink,
            app => Self::CometBft { signs: app == "validators" },
        }
    }

    /// Validator clients, signers, relayers and oracles import no blocks, so they have none to catch up on.
    pub fn imports_blocks(self) -> bool {
        !self.only_reports() && self != Self::Web3Signer
    }

    /// Whether its answers only report its work, and are no part of it.
    pub fn only_reports(self) -> bool {
        matches!(self, Self::ValidatorClient(_) | Self::Hermes | Self::Hyperlane | Self::Chainlink | Self::Pyth)
    }

    pub fn has_evm_blocks(self) -> bool {
        self.is_execution_client() || self == Self::OpNode
    }

    pub fn is_execution_client(self) -> bool {
        matches!(self, Self::Geth | Self::Besu)
    }
}

/// That of the demonstration.
impl Default for Chain {
    fn default() -> Self {
        Self {
            id: None,
            execution_id: None,
            feeds: Arc::default(),
            first_height: 1_000,
            block_time: 1_000,
            ethereum_block_time: 2_000,
            upgrade_height: None,
            halted: None,
            ethereum_halted: None,
            follows_clock: true,
            pauses: Arc::default(),
            block_times: Arc::default(),
        }
    }
}

impl Chain {
    /// Milliseconds.
    pub fn block_time_of(&self, software: Software) -> u64 {
        if software.has_evm_blocks() { self.ethereum_block_time } else { self.block_time }
    }

    /// The time of height 0, if the simulation began at `began`.
    pub fn genesis(&self, software: Software, began: Timestamp) -> Timestamp {
        began.checked_sub(Duration::from_millis(self.first_height * self.block_time_of(software))).unwrap_or(began)
    }

    pub fn height(&self, software: Software, now: u64) -> u64 {
        let ethereum = self.ethereum_halted.filter(|_| matches!(software, Software::Geth | Software::Hermes));
        let running = ethereum.or(self.halted).unwrap_or(now).min(now).saturating_sub(self.paused());
        if self.block_times.is_empty() {
            self.first_height + running / self.block_time_of(software)
        } else {
            self.first_height + self.block_times.partition_point(|at| *at <= running) as u64
        }
    }

    /// The time from height 0 to this one (milliseconds).
    pub fn age_at(&self, software: Software, height: u64) -> u64 {
        let earlier = &self.pauses[..self.pauses.partition_point(|pause| pause.height < height)];
        let drawn = height
            .checked_sub(self.first_height + 1)
            .and_then(|index| self.block_times.get(usize::try_from(index).ok()?));
        drawn.map_or(height * self.block_time_of(software), |at| self.first_height * self.block_time + at)
            + earlier.last().map_or(0, |pause| pause.total)
    }

    pub fn resume(&mut self, now: u64) {
        if let Some(since) = self.halted.filter(|_| !self.follows_clock) {
            let height = self.height(Software::CometBft { signs: false }, now);
            let total = self.paused() + now.saturating_sub(since);
            Arc::make_mut(&mut self.pauses).push(Pause { height, total });
        }
        (self.halted, self.ethereum_halted) = (None, None);
    }

    fn paused(&self) -> u64 {
        self.pauses.last().map_or(0, |pause| pause.total)
    }
}

impl Condition {
    /// The used share of what can run out.
    pub fn used(self, now: u64) -> f64 {
        let Self::RunsOut(since) = self else { return 0.05 };
        (0.05 + mainstay_analysis::foresight::float(now.saturating_sub(since)) / 120_000.0).min(1.0)
    }

    /// The head of a node, and whether it catches up.
    pub(super) fn head(self, chain: &Chain, software: Software, now: u64) -> (u64, bool) {
        let height = chain.height(software, now);
        match self {
            Self::Well | Self::Hung | Self::RunsOut(_) => (height, false),
            Self::Stuck(at) => (at, false),
            Self::Syncing(at) => (at, true),
            Self::CatchesUp(from, since) => {
                let head = from + now.saturating_sub(since) * CATCHES_UP / chain.block_time_of(software);
                (head.min(height), head < height)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restarted_node_catches_up_and_a_stuck_one_does_not() {
        let (chain, software) = (Chain::default(), Software::Geth);
        assert_eq!(Condition::Well.head(&chain, software, 10_000), (1_005, false));
        assert_eq!(Condition::Stuck(1_002).head(&chain, software, 10_000), (1_002, false));
        assert_eq!(Condition::CatchesUp(980, 9_000).head(&chain, software, 10_000), (990, true));
        assert_eq!(Condition::CatchesUp(980, 9_000).head(&chain, software, 20_000), (1_010, false));
        assert_eq!(Chain { halted: Some(4_000), ..chain }.height(software, 10_000), 1_002);
    }

    #[test]
    fn chain_resumes_at_its_height_with_blocks_of_the_present() {
        let software = Software::CometBft { signs: false };
        let mut chain = Chain { follows_clock: false, halted: Some(4_000), ..Chain::default() };
        chain.resume(64_000);
        assert_eq!(chain.height(software, 66_000), 1_006);
        assert_eq!([1_004, 1_005].map(|height| chain.age_at(software, height)), [1_004_000, 1_065_000]);
    }

    #[test]
    fn halt_of_ethereum_stops_the_relayer_and_not_cosmos() {
        let chain = Chain { ethereum_halted: Some(4_000), ..Chain::default() };
        let heights = [Software::Geth, Software::Hermes, Software::Signer].map(|of| chain.height(of, 10_000));
        assert_eq!(heights, [1_002, 1_004, 1_010]);
    }
}
