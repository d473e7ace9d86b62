//! PURE. A simulated chain and its nodes. Times are milliseconds since the start of the demonstration.

use std::time::Duration;

use jiff::Timestamp;
use mainstay_core::encoding::to_hex;
use sha2::{Digest, Sha256};

/// The software of a node, by the label `app` of its pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Software {
    CometBft {
        signs: bool,
    },
    /// A validator with a standby, each with a remote signer.
    Signer,
    Geth,
    Hermes,
    /// That of `--node FILE`.
    Described,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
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

/// Both chains have the same heights; they differ in their block time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Chain {
    /// Of the `CometBFT` chain (milliseconds). Ethereum has twice as much.
    pub block_time: u64,
    /// When the chain halted.
    pub halted: Option<u64>,
    /// When only Ethereum halted. The relayer gets no events while it does.
    pub ethereum_halted: Option<u64>,
}

/// The height at the start.
const BEGIN: u64 = 1_000;
/// Blocks per block time with which a node catches up.
const CATCHES_UP: u64 = 20;

impl Software {
    pub fn of(app: &str) -> Self {
        match app {
            "geth" => Self::Geth,
            "hermes" => Self::Hermes,
            "signer" => Self::Signer,
            app => Self::CometBft { signs: app == "validators" },
        }
    }
}

/// That of the demonstration.
impl Default for Chain {
    fn default() -> Self {
        Self { block_time: 1_000, halted: None, ethereum_halted: None }
    }
}

impl Chain {
    /// Milliseconds.
    pub fn block_time_of(self, software: Software) -> u64 {
        if software == Software::Geth { 2 * self.block_time } else { self.block_time }
    }

    /// The time of height 0, if the simulation began at `began`.
    pub fn genesis(self, software: Software, began: Timestamp) -> Timestamp {
        began.checked_sub(Duration::from_millis(BEGIN * self.block_time_of(software))).unwrap_or(began)
    }

    pub fn height(self, software: Software, now: u64) -> u64 {
        let ethereum = self.ethereum_halted.filter(|_| matches!(software, Software::Geth | Software::Hermes));
        BEGIN + ethereum.or(self.halted).unwrap_or(now).min(now) / self.block_time_of(software)
    }
}

impl Condition {
    /// The used share of what can run out.
    pub fn used(self, now: u64) -> f64 {
        let Self::RunsOut(since) = self else { return 0.05 };
        (0.05 + mainstay_analysis::foresight::float(now.saturating_sub(since)) / 120_000.0).min(1.0)
    }

    /// The head of a node, and whether it catches up.
    pub(super) fn head(self, chain: Chain, software: Software, now: u64) -> (u64, bool) {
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

/// The hash of a block, the same on every node.
pub(super) fn hash(software: Software, height: u64) -> String {
    to_hex(&Sha256::digest(format!("{}/{height}", software == Software::Geth)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restarted_node_catches_up_and_a_stuck_one_does_not() {
        let (chain, software) = (Chain::default(), Software::Geth);
        assert_eq!(Condition::Well.head(chain, software, 10_000), (1_005, false));
        assert_eq!(Condition::Stuck(1_002).head(chain, software, 10_000), (1_002, false));
        assert_eq!(Condition::CatchesUp(980, 9_000).head(chain, software, 10_000), (990, true));
        assert_eq!(Condition::CatchesUp(980, 9_000).head(chain, software, 20_000), (1_010, false));
        assert_eq!(Chain { halted: Some(4_000), ..chain }.height(software, 10_000), 1_002);
    }

    #[test]
    fn halt_of_ethereum_stops_the_relayer_and_not_cosmos() {
        let chain = Chain { ethereum_halted: Some(4_000), ..Chain::default() };
        let heights = [Software::Geth, Software::Hermes, Software::Signer].map(|of| chain.height(of, 10_000));
        assert_eq!(heights, [1_002, 1_004, 1_010]);
    }
}
