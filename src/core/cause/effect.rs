//! What the fault of a target means for its work.

use serde::{Deserialize, Serialize};

use crate::signal::{Signal, words::number};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Effect {
    pub kind: EffectKind,
    /// The blocks that it has missed, or that it is behind; 0 if that is unknown.
    #[serde(default)]
    pub blocks: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum EffectKind {
    Down,
    Starting,
    NoAnswers,
    UnreliableAnswers,
    Errors,
    NoBlocks,
    Behind,
    Diverged,
    StoppedAtUpgrade,
    Jailed,
    Slashed,
    NoSignatures,
    NoAttestations,
    NoVotes,
    MissesBlocks,
    SignsWithoutAnswers,
    NoRelaying,
    NoFeedUpdates,
    LowFunds,
    LowDisk,
    LowMemory,
    ClientExpires,
    Unobserved,
    /// Also any kind of a later version.
    #[default]
    #[serde(other)]
    Fails,
}

impl From<EffectKind> for Effect {
    fn from(kind: EffectKind) -> Self {
        Self { kind, blocks: 0 }
    }
}

impl Effect {
    /// That of the breach of a rule.
    pub const fn of_signal(signal: Signal) -> EffectKind {
        use Signal as S;
        match signal {
            S::Reachable => EffectKind::NoAnswers,
            S::RpcLatency => EffectKind::UnreliableAnswers,
            S::Head | S::HeadAge | S::Round | S::RoundAge => EffectKind::NoBlocks,
            S::HeadLag | S::BlockTimeSkew | S::Syncing | S::SyncRate | S::SyncRemaining => EffectKind::Behind,
            S::BlockHash | S::AppHash => EffectKind::Diverged,
            S::Jailed => EffectKind::Jailed,
            S::Tombstoned => EffectKind::Slashed,
            S::LastSignedAge | S::Signing | S::DutiesLost | S::SignerAnswers | S::BeaconNodes => {
                EffectKind::NoSignatures
            }
            S::MissedBlocks | S::MissedRatio => EffectKind::MissesBlocks,
            S::RelayBacklog | S::RelayBacklogAge | S::RelayEventsAge | S::RelayWorkers | S::RelayLag => {
                EffectKind::NoRelaying
            }
            S::FeedAge | S::FeedOverdue => EffectKind::NoFeedUpdates,
            S::WalletBalance | S::WalletRunway => EffectKind::LowFunds,
            S::DiskUsedRatio => EffectKind::LowDisk,
            S::MemoryUsedRatio => EffectKind::LowMemory,
            S::ClientExpiry | S::TrustingPeriodUsed => EffectKind::ClientExpires,
            S::FatalExit => EffectKind::Down,
            _ => EffectKind::Fails,
        }
    }

    /// Whether it says by itself if a validator signs.
    pub const fn is_about_signatures(self) -> bool {
        use EffectKind::{
            Jailed, MissesBlocks, NoAttestations, NoSignatures, NoVotes, SignsWithoutAnswers, Slashed,
        };
        matches!(
            self.kind,
            Jailed | Slashed | NoSignatures | NoAttestations | NoVotes | MissesBlocks | SignsWithoutAnswers
        )
    }

    /// That of several pods: the kind that most of them have, and of two such the first.
    pub fn summarize(effects: &[Self]) -> Self {
        let alike = |kind| effects.iter().filter(move |of| of.kind == kind);
        let kinds = effects.iter().take(32).rev().map(|of| of.kind);
        let kind = kinds.max_by_key(|kind| alike(*kind).count()).unwrap_or_default();
        Self { kind, blocks: alike(kind).map(|of| of.blocks).max().unwrap_or(0) }
    }

    /// What follows the names of so many pods, such as `does not sign, 28 blocks missed`.
    pub fn describe(self, pods: usize) -> String {
        let (is, does_not) = if pods == 1 { ("is", "does not") } else { ("are", "do not") };
        let blocks = format!("{} {}", number(self.blocks), if self.blocks == 1 { "block" } else { "blocks" });
        let blocks = if pods == 1 { blocks } else { format!("up to {blocks}") };
        let (verb, rest) = match self.kind {
            EffectKind::NoBlocks if self.blocks > 0 => {
                return format!("{does_not} get new blocks, {blocks} behind");
            }
            EffectKind::NoSignatures if self.blocks > 0 => return format!("{does_not} sign, {blocks} missed"),
            EffectKind::Behind if self.blocks > 0 => return format!("{is} {blocks} behind"),
            EffectKind::Down => (is, "down"),
            EffectKind::Starting => (is, "still starting"),
            EffectKind::NoAnswers => (does_not, "answer"),
            EffectKind::UnreliableAnswers => (does_not, "answer reliably"),
            EffectKind::Errors => (is, "answering with errors"),
            EffectKind::NoBlocks => (does_not, "get new blocks"),
            EffectKind::Behind => (is, "behind the chain"),
            EffectKind::Diverged => (does_not, "agree with the chain"),
            EffectKind::StoppedAtUpgrade => (is, "stopped at an upgrade"),
            EffectKind::Jailed => (is, "jailed"),
            EffectKind::Slashed => (is, "slashed for a double signature"),
            EffectKind::NoSignatures => (does_not, "sign"),
            EffectKind::NoAttestations => (does_not, "attest"),
            EffectKind::NoVotes => (does_not, "vote"),
            EffectKind::MissesBlocks => (is, "missing many blocks"),
            EffectKind::SignsWithoutAnswers => (is, "signing, but not answering"),
            EffectKind::NoRelaying => (does_not, "relay"),
            EffectKind::NoFeedUpdates => (does_not, "update the feed"),
            EffectKind::LowFunds => (is, "running out of funds"),
            EffectKind::LowDisk => (is, "running out of disk space"),
            EffectKind::LowMemory => (is, "running out of memory"),
            EffectKind::ClientExpires => (is, "losing a light client"),
            EffectKind::Unobserved => (is, "not known to work"),
            EffectKind::Fails => (does_not, "work"),
        };
        format!("{verb} {rest}")
    }
}
