//! The catalogue of standard signals: one name, one unit and one meaning, whatever the chain.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// The unit of a signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Unit {
    /// 0 or 1.
    Flag,
    /// A whole count.
    Count,
    /// A block height or slot.
    Height,
    /// A number of blocks or slots; may be negative.
    Blocks,
    /// Seconds; may be negative.
    Seconds,
    /// A share of a whole; 1 is all of it.
    Ratio,
    /// A number per second.
    PerSecond,
    /// Whole coins of the chain, such as ATOM or ETH.
    Coins,
    /// A number whose meaning the policy defines.
    Number,
    Text,
}

macro_rules! catalogue {
    ($($(#[doc = $doc:literal])+ $variant:ident = $name:literal, $unit:ident;)+) => {
        /// A quantity with a name and a unit.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Signal {
            $($(#[doc = $doc])+ $variant,)+
            /// `custom/NAME`: a value that a policy reads in addition to the standard signals.
            Custom(CustomName),
        }

        pub const SIGNALS: &[Signal] = &[$(Signal::$variant),+];

        impl Signal {
            /// Its name in manifests, metrics and documentation.
            pub fn name(&self) -> &str {
                match self {
                    $(Self::$variant => $name,)+
                    Self::Custom(name) => name.as_str(),
                }
            }

            /// Its place in [`SIGNALS`]; `None` for a custom one.
            pub(super) const fn place(&self) -> Option<u16> {
                enum Place {
                    $($variant,)+
                }
                match self {
                    $(Self::$variant => Some(Place::$variant as u16),)+
                    Self::Custom(_) => None,
                }
            }

            pub const fn unit(self) -> Unit {
                match self {
                    $(Self::$variant => Unit::$unit,)+
                    Self::Custom(_) => Unit::Number,
                }
            }

            /// Its meaning, in one sentence.
            pub const fn meaning(self) -> &'static str {
                match self {
                    $(Self::$variant => concat!($($doc),+),)+
                    Self::Custom(_) => "A value that the policy reads under this name.",
                }
            }
        }
    };
}

catalogue! {
    /// 1: the endpoint answered correctly within its timeout; 0: its port refused the connection or did not answer.
    Reachable = "reachable", Flag;
    /// Round-trip time of the cheapest request.
    RpcLatency = "rpc_latency", Seconds;
    /// 1: the kubelet reports the pod as ready.
    Ready = "ready", Flag;
    /// Restarts of all the pod's containers.
    Restarts = "restarts", Count;
    /// Why a container waits, such as `CrashLoopBackOff`; empty if none waits.
    WaitingReason = "waiting_reason", Text;
    /// How the last terminated container ended, such as `Error (exit 1)`; empty if none did.
    LastExit = "last_exit", Text;
    /// 1: a restart cannot repair the cause of the last exit, such as a slashing refusal or a wrong application hash.
    FatalExit = "fatal_exit", Flag;
    /// Latest block or slot of this node.
    Head = "head", Height;
    /// Time since `head` last rose, by Mainstay's monotonic clock. Derived.
    HeadAge = "head_age", Seconds;
    /// Reference head minus `head`; negative if the node is ahead. Derived.
    HeadLag = "head_lag", Blocks;
    /// Now minus the time of the latest block.
    BlockTimeSkew = "block_time_skew", Seconds;
    /// Hash of the node's block at the height at which nodes are compared.
    BlockHash = "block_hash", Text;
    /// Application hash after the node's latest block.
    AppHash = "app_hash", Text;
    /// Latest finalized block.
    Finalized = "finalized", Height;
    /// How far finality is behind: in blocks, for the Ethereum consensus layer in epochs.
    FinalityLag = "finality_lag", Blocks;
    /// 1: the node reports that it is catching up.
    Syncing = "syncing", Flag;
    /// Blocks per second that `head` gained between the last two samples. Derived.
    SyncRate = "sync_rate", PerSecond;
    /// Connected peers.
    Peers = "peers", Count;
    /// Consensus round of the current height; 0 is usual.
    Round = "round", Count;
    /// Time since the consensus height, round or step last changed.
    RoundAge = "round_age", Seconds;
    /// Mean time between the last blocks.
    BlockInterval = "block_interval", Seconds;
    /// Transactions per second in the latest blocks.
    TxThroughput = "tx_throughput", PerSecond;
    /// Gas per second in the latest blocks.
    GasThroughput = "gas_throughput", PerSecond;
    /// Gas used in the latest block as a share of its limit.
    GasUtilisation = "gas_utilisation", Ratio;
    /// Pending transactions.
    Mempool = "mempool", Count;
    /// Missed signatures or attestations.
    MissedBlocks = "missed_blocks", Count;
    /// Used share of the misses that the chain allows before it punishes the validator.
    MissedRatio = "missed_ratio", Ratio;
    /// 1: the node's key is in the active validator set.
    Signing = "signing", Flag;
    /// 1: the validator is jailed, and can return.
    Jailed = "jailed", Flag;
    /// 1: the key was punished for a double signature, and can never sign again.
    Tombstoned = "tombstoned", Flag;
    /// 1: the signer answers. On a `CometBFT` validator, 0 means that its signer or its application blocks consensus.
    SignerAnswers = "signer_answers", Flag;
    /// Time since the last signature, vote or attestation.
    LastSignedAge = "last_signed_age", Seconds;
    /// Used share of the disk.
    DiskUsedRatio = "disk_used_ratio", Ratio;
    /// Used share of the memory.
    MemoryUsedRatio = "memory_used_ratio", Ratio;
    /// Offset of the machine's clock.
    ClockOffset = "clock_offset", Seconds;
    /// Packets or messages that wait to be relayed.
    RelayBacklog = "relay_backlog", Count;
    /// How long the oldest packet has waited; where that is unknown, the time since the backlog was empty.
    RelayBacklogAge = "relay_backlog_age", Seconds;
    /// Time since the relayer last received an event from a chain.
    RelayEventsAge = "relay_events_age", Seconds;
    /// Running packet workers.
    RelayWorkers = "relay_workers", Count;
    /// Time until the first light client expires.
    ClientExpiry = "client_expiry", Seconds;
    /// Balance of the wallet that pays the fees.
    WalletBalance = "wallet_balance", Coins;
    /// Time until the balance is used up, at its current rate of decrease.
    WalletRunway = "wallet_runway", Seconds;
    /// Age of the published value at the time of the latest block.
    FeedAge = "feed_age", Seconds;
    /// `feed_age` as a share of the feed's heartbeat; above 1 the feed is late.
    FeedOverdue = "feed_overdue", Ratio;
    /// Time until the node has caught up, at the rate at which `head_lag` fell in the last minutes. Derived.
    SyncRemaining = "sync_remaining", Seconds;
    /// 1: the client's own readiness check passes.
    ClientReady = "client_ready", Flag;
    /// 1: the consensus client reports that its execution client is offline.
    ExecutionOffline = "execution_offline", Flag;
    /// Unix time of the last future fork that the client knows; 0 if it knows none.
    ScheduledFork = "scheduled_fork", Count;
    /// 1: another node or a reference has scheduled a fork that this client does not know. Derived.
    Outdated = "outdated", Flag;
    /// The synced beacon nodes that an Ethereum validator client reaches.
    BeaconNodes = "beacon_nodes", Count;
    /// How far the relayer is behind the head of one of its networks.
    RelayLag = "relay_lag", Seconds;
    /// Age of the newest L1 block that a rollup node knows.
    L1HeadAge = "l1_head_age", Seconds;
    /// For how long a rollup node has derived nothing from the new blocks of its L1 node.
    DerivationAge = "derivation_age", Seconds;
    /// 1: the replica has signed before, and has no duties now, or those of another key.
    DutiesLost = "duties_lost", Flag;
    /// The share of its trusting period for which a light client has had no update; from 1 on it is expired or frozen.
    TrustingPeriodUsed = "trusting_period_used", Ratio;
}

/// The longest name after `custom/`.
const LONGEST: usize = 24;
const PREFIX: &str = "custom/";

/// The name of a signal that is not standard, including `custom/`.
#[derive(Clone, Copy, derive_more::Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[debug("{}", self.as_str())]
pub struct CustomName {
    bytes: [u8; PREFIX.len() + LONGEST],
    length: u8,
}

impl CustomName {
    /// `custom/` and 1 to 24 of `a-z`, `0-9` and `_`. Const, so that tables can contain such names.
    pub(super) const fn constant(name: &str) -> Option<Self> {
        let (from, prefix) = (name.as_bytes(), PREFIX.as_bytes());
        if from.len() <= prefix.len() || from.len() > prefix.len() + LONGEST {
            return None;
        }
        let mut bytes = [0; PREFIX.len() + LONGEST];
        let mut index = 0;
        while index < from.len() {
            let fits = if index < prefix.len() {
                from[index] == prefix[index]
            } else {
                matches!(from[index], b'a'..=b'z' | b'0'..=b'9' | b'_')
            };
            if !fits {
                return None;
            }
            bytes[index] = from[index];
            index += 1;
        }
        // At most 31.
        #[expect(clippy::cast_possible_truncation)]
        let length = from.len() as u8;
        Some(Self { bytes, length })
    }

    fn as_str(&self) -> &str {
        // Contains only ASCII.
        std::str::from_utf8(&self.bytes[..usize::from(self.length)]).unwrap_or_default()
    }
}

impl Signal {
    pub fn named(name: &str) -> Option<Self> {
        let standard = SIGNALS.iter().copied().find(|signal| signal.name() == name);
        standard.or_else(|| CustomName::constant(name).map(Self::Custom))
    }

    /// Whether it is computed from other signals and time, so that no source provides it.
    pub fn is_derived(self) -> bool {
        self.input() != self
    }

    pub fn is_worse_when_low(self) -> bool {
        matches!(
            self,
            Self::Peers | Self::RelayWorkers | Self::ClientExpiry | Self::WalletBalance | Self::WalletRunway
        ) || self.unit() == Unit::PerSecond
    }

    /// The signal that a source has to provide for this one.
    #[must_use]
    pub const fn input(self) -> Self {
        match self {
            Self::HeadAge | Self::HeadLag | Self::SyncRate | Self::SyncRemaining => Self::Head,
            Self::Outdated => Self::ScheduledFork,
            polled => polled,
        }
    }
}

impl Serialize for Signal {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Signal {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        Self::named(&name)
            .ok_or_else(|| de::Error::invalid_value(de::Unexpected::Str(&name), &"the name of a signal"))
    }
}

impl Unit {
    /// Its suffix after a number.
    pub const fn symbol(self) -> &'static str {
        match self {
            Self::Flag | Self::Count | Self::Height | Self::Number | Self::Text | Self::Ratio => "",
            Self::Blocks => "blocks",
            Self::Seconds => "s",
            Self::PerSecond => "/s",
            Self::Coins => "coins",
        }
    }

    /// Whether its values are whole numbers that cannot be negative.
    pub const fn is_whole(self) -> bool {
        matches!(self, Self::Flag | Self::Count | Self::Height)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_leads_back_to_its_signal() {
        for signal in SIGNALS {
            assert_eq!(Signal::named(signal.name()), Some(*signal));
            assert_ne!(signal.meaning(), "");
        }
    }

    #[test]
    fn names_in_the_crd_match_the_catalogue() {
        use mainstay_resources::policy::{SIGNAL_NAMES, TIME_SIGNALS};
        let evaluated = |signal: &&Signal| {
            signal.unit() != Unit::Text || matches!(signal, Signal::BlockHash | Signal::AppHash)
        };
        let names: Vec<_> = SIGNALS.iter().filter(evaluated).map(Signal::name).collect();
        assert_eq!(names, SIGNAL_NAMES);
        let times: Vec<_> =
            SIGNALS.iter().filter(|signal| signal.unit() == Unit::Seconds).map(Signal::name).collect();
        assert_eq!(times, TIME_SIGNALS);
    }

    #[test]
    fn custom_names_are_short_and_plain() {
        let signal = Signal::named("custom/txs_24h").unwrap();
        assert_eq!((signal.name(), signal.unit()), ("custom/txs_24h", Unit::Number));
        assert_eq!(serde_json::from_str::<Signal>("\"custom/txs_24h\"").unwrap(), signal);
        let long = format!("custom/{}", "a".repeat(25));
        for refused in ["custom/", "custom/Big", "custom/a-b", "custom", "txs", long.as_str()] {
            assert_eq!(Signal::named(refused), None, "{refused}");
        }
    }
}
