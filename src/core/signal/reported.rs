//! Facts about a node's chain that a poll reports in addition to signals.

use std::fmt;

use derive_more::Display;

use super::Signal;
use crate::encoding;

/// Facts about the chain; empty if the source provides none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reported {
    pub identity: Option<Identity>,
    /// Blocks at the requested heights.
    pub blocks: Vec<Block>,
    /// How far a relayer has followed each chain, by the name that it has for it.
    pub positions: Vec<(String, Position)>,
    /// For signals that are the worst of several series: the chain or channel of that one, safe to display.
    pub subjects: Vec<(Signal, String)>,
    /// If it has several wallets: the name of each, safe to display, and its balance in millionths of its coin.
    pub balances: Vec<(String, i64)>,
    /// What could not be read of a relayer's chains, and why.
    pub unread: Option<String>,
    /// Whether op-node makes blocks, and whether op-conductor decides that.
    pub is_sequencing: Option<bool>,
    pub has_conductor: Option<bool>,
    /// Whether Web3Signer checks each request against its database.
    pub has_slashing_protection: Option<bool>,
    /// The state of the node's application.
    pub state: Option<AppState>,
    /// The chain's planned upgrade; `Some(None)` if there is none.
    pub upgrade: Option<Option<Upgrade>>,
    /// The Unix time of the last future fork that the node knows; 0 if none.
    pub fork: u64,
    /// That of the first.
    pub next_fork: u64,
    /// The head that the node's peers claim to have, if it was asked for and is above the node's own.
    pub peers_head: Option<u64>,
    /// Whether its earliest block is the first of the chain.
    pub has_first_block: Option<bool>,
    /// The address of its key in capital digits, if that has voting power; for Solana, its identity.
    pub address: Option<String>,
    /// In the order of its client's file.
    pub counters: Vec<CounterReading>,
    pub quorum: Option<Box<QuorumReport>>,
}

/// Each part is `None` if it is not on the page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CounterReading {
    /// It changes with each signature.
    pub count: Option<u64>,
    pub has_duties: Option<bool>,
    /// It changes while the other validators do the same work.
    pub progress: Option<u64>,
}

/// A quorum as one of its members sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuorumReport {
    pub threshold: Option<u32>,
    pub own_name: String,
    /// The time since the quorum last signed (milliseconds), as far as this member knows.
    pub signature_age: Option<u64>,
    /// The other members that take part, wherever they run.
    pub others: std::collections::BTreeSet<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Position {
    Height(u64),
    /// The events since its start. Each block has at least one.
    Events(u64),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The chain id that it reports.
    pub chain: String,
    /// Its software and version, as it reports them.
    pub version: String,
}

/// A block as reported by one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Block {
    /// Its height or slot.
    pub height: u64,
    pub hash: Hash,
    /// The application hash in its header; for `CometBFT` the one after the previous block.
    pub app_hash: Option<Hash>,
}

/// The state of a node's application at a height.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct AppState {
    pub height: u64,
    /// The application hash after that block.
    pub hash: Hash,
}

/// A planned upgrade of the chain: nodes of the old version stop at its height.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Upgrade {
    /// Its name, safe to display.
    pub name: String,
    /// The height at which nodes of the old version halt.
    pub height: u64,
    /// Whether the old version has to run until it halts. Otherwise the new one may run ahead.
    pub halts: bool,
}

/// A hash of up to 32 bytes.
#[derive(Clone, Copy, derive_more::Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[debug("{}", self.short())]
pub struct Hash([u8; 32]);

impl Hash {
    /// Creates a hash from 1 to 32 bytes.
    pub fn of_bytes(bytes: &[u8]) -> Option<Self> {
        let mut hash = [0; 32];
        hash.get_mut(..bytes.len()).filter(|_| !bytes.is_empty())?.copy_from_slice(bytes);
        Some(Self(hash))
    }

    /// Parses hexadecimal digits, with or without `0x`.
    pub fn of_hex(text: &str) -> Option<Self> {
        Self::of_bytes(&encoding::hex(text.strip_prefix("0x").unwrap_or(text))?)
    }

    pub const fn bytes(&self) -> &[u8; 32] {
        &self.0
    }

    pub const fn short(&self) -> ShortHash {
        let [a, b, c, d, ..] = self.0;
        ShortHash(u32::from_be_bytes([a, b, c, d]))
    }
}

/// The first digits of a hash, for messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Display)]
#[display("{_0:08x}…")]
pub struct ShortHash(u32);

impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hash_is_parsed_with_or_without_prefix() {
        let hash = Hash::of_hex("0xC9AEbb").unwrap();
        assert_eq!(hash, Hash::of_bytes(&[0xc9, 0xae, 0xbb]).unwrap());
        assert_eq!(hash.short().to_string(), "c9aebb00…");
        for refused in ["", "0x", "abc", "zz", "é", &"a".repeat(66)] {
            assert_eq!(Hash::of_hex(refused), None, "{refused}");
        }
    }
}
