//! Metrics of known software: one table per exporter, from metric names to standard signals.
//!
//! If several lines of a table have the same signal, the first one whose metric is on the page counts: versions and clients
//! differ in names, not in meaning. Only progress numbers are summed.

mod cometbft;
mod denomination;
mod ethereum;
mod machine;
mod oracles;
mod relayers;
mod solana;
mod substrate;
mod wallets;

use mainstay_resources::policy::{Combine, Exporter};

use super::Signal;

pub use denomination::decimals;
pub use machine::OF_THE_MACHINE;
pub use wallets::{MOST_WALLETS, name_wallet};

/// The number of failing checks of a Chainlink node.
pub const FAILING_CHECKS: Signal = custom("custom/failing_checks");

/// The progress of a node's sync: accounts, trie nodes and blocks of every stage, summed. The sum has no meaning of its own;
/// a change shows that the sync makes progress.
pub const SYNC_PROGRESS: Signal = custom("custom/sync_progress");
/// The same for the start of a process of any role. It counts only until the process has worked.
pub const START_PROGRESS: Signal = custom("custom/start_progress");

/// The attestations of an Ethereum validator client since its start.
pub const ATTESTATIONS: Signal = custom("custom/attestations");
/// The keys of an Ethereum validator client that have to attest.
pub const ACTIVE_KEYS: Signal = custom("custom/active_keys");
/// The signatures that slashing protection has refused since the start of its process.
pub const PREVENTED_SIGNINGS: Signal = custom("custom/prevented_signings");
/// The packets or messages that a relayer has delivered since its start.
pub const DELIVERIES: Signal = custom("custom/deliveries");

/// The keys with which Lodestar does not sign yet, because it listens for doppelgangers.
pub const UNVERIFIED_KEYS: Signal = custom("custom/unverified_keys");

const fn custom(name: &str) -> Signal {
    match super::CustomName::constant(name) {
        Some(name) => Signal::Custom(name),
        None => panic!("not the name of a custom signal"),
    }
}

/// Labels, each with the values that a series must not have.
pub type Exclusions = &'static [(&'static str, &'static [&'static str])];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metric {
    /// The signal that it provides.
    pub signal: Signal,
    pub name: &'static str,
    /// Labels that a series must have.
    pub labels: &'static [(&'static str, &'static str)],
    pub without: Exclusions,
    /// How to combine several series.
    pub combine: Combine,
    /// How its value is converted to that of the signal.
    pub how: How,
    /// If the page has series of several nodes: which of them belong to the polled node.
    pub own: Option<Own>,
    /// A flag for each chain. While it is set, the series of that chain are left out.
    pub unless: Option<&'static str>,
}

/// Identifies the polled node among the nodes on a page. Without the node's identity on the page, none of the series counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Own {
    /// The label with the node of a series.
    pub label: &'static str,
    /// The metric with the identity of the polled node.
    pub identity: &'static str,
    /// The label of that metric that contains the identity.
    pub identity_label: &'static str,
}

/// How the value of a metric is converted to that of a signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum How {
    AsIs,
    /// Divided by ten to this power.
    Decimals(u32),
    DividedBy(u32),
    /// An amount in the unit that the label `denom` names. Series of an unknown unit are left out.
    Denominated,
    /// 1 if it is this number, else 0. Per series.
    Is(u32),
    /// 1 from when it is this number for as long as the series exists.
    Was(u32),
    /// 0 if it is this number, else 1. Per series.
    IsNot(u32),
    /// A Unix time in seconds: the time since then.
    SinceUnix,
    /// The same per series, where 0 means that nothing is pending.
    PendingSince,
    /// The time for which a value other than 0 has not changed, by Mainstay's clock. Per series.
    Pending,
    /// The time since the value last changed, by Mainstay's clock: for event counters that have stopped. Per series.
    Unchanged,
    /// The time since the value was last 0, by Mainstay's clock. Per series.
    NotZero,
    /// A progress number, summed with those of the signal's other metrics on the page.
    Progress,
    /// The used share: the value is what is left, and the named metric is the total. Compared per series.
    UsedOf(&'static str),
    /// The height of each chain, which is compared with its network's head.
    HeightOfChain,
    /// The events of each chain, which are compared with its network's blocks.
    EventsOfChain,
}

impl Metric {
    const fn new(signal: Signal, name: &'static str) -> Self {
        Self {
            signal,
            name,
            labels: &[],
            without: &[],
            combine: Combine::Sum,
            how: How::AsIs,
            own: None,
            unless: None,
        }
    }

    const fn progress(name: &'static str) -> Self {
        Self::new(SYNC_PROGRESS, name).how(How::Progress)
    }

    const fn with(self, labels: &'static [(&'static str, &'static str)]) -> Self {
        Self { labels, ..self }
    }

    const fn without(self, without: Exclusions) -> Self {
        Self { without, ..self }
    }

    const fn by(self, combine: Combine) -> Self {
        Self { combine, ..self }
    }

    const fn how(self, how: How) -> Self {
        Self { how, ..self }
    }

    const fn unless(self, flag: &'static str) -> Self {
        Self { unless: Some(flag), ..self }
    }

    const fn own(self, own: Own) -> Self {
        Self { own: Some(own), ..self }
    }
}

pub const fn known(exporter: Exporter) -> &'static [Metric] {
    match exporter {
        Exporter::CometBFT => cometbft::METRICS,
        Exporter::EthereumExecution => ethereum::EXECUTION,
        Exporter::EthereumConsensus => ethereum::CONSENSUS,
        Exporter::EthereumValidator => ethereum::VALIDATOR,
        Exporter::Substrate => substrate::METRICS,
        Exporter::Solana => solana::METRICS,
        Exporter::Hermes => relayers::HERMES,
        Exporter::Rly => relayers::RLY,
        Exporter::Hyperlane => relayers::HYPERLANE,
        Exporter::Chainlink => oracles::CHAINLINK,
        Exporter::Pyth => oracles::PYTH,
        Exporter::Machine => machine::METRICS,
    }
}

/// The names that a metric may have in the tables, if `[telemetry] prefix` of Hermes (1.13.2) stands before it.
pub fn strip_prefixes(name: &str) -> impl Iterator<Item = &str> {
    name.match_indices('_').map(|(at, _)| &name[at + 1..])
}

/// Whether a metric counts events, and the signal is a time: the count would be read as seconds.
pub fn is_counter_as_time(signal: Signal, metric: &str) -> bool {
    signal.unit() == super::Unit::Seconds && metric.ends_with("_total") && !metric.contains("_seconds")
}

pub const EXPORTERS: [Exporter; 12] = [
    Exporter::CometBFT,
    Exporter::EthereumExecution,
    Exporter::EthereumConsensus,
    Exporter::EthereumValidator,
    Exporter::Substrate,
    Exporter::Solana,
    Exporter::Hermes,
    Exporter::Rly,
    Exporter::Hyperlane,
    Exporter::Chainlink,
    Exporter::Pyth,
    Exporter::Machine,
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_have_no_duplicates_and_no_derived_signals() {
        for exporter in EXPORTERS {
            let table = known(exporter);
            assert!(!table.is_empty(), "{exporter:?}");
            for (index, metric) in table.iter().enumerate() {
                assert!(!metric.signal.is_derived(), "{exporter:?}: {}", metric.name);
                assert!(!table[..index].contains(metric), "{exporter:?}: {} twice", metric.name);
            }
        }
    }
}
