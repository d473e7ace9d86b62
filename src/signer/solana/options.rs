//! The configuration of the signer for a Solana validator, and the check of its key pairs.

use std::path::{Path, PathBuf};

use mainstay_core::encoding::to_lower_hex;
use mainstay_signing::split;
use zeroize::Zeroizing;

use crate::{
    key::{self, KeyError},
    member::{Member, StartError},
};

#[derive(Clone, Debug)]
pub struct Options {
    pub member: Member,
    /// The validator's ledger, with the socket of its admin RPC and its vote state.
    pub ledger: PathBuf,
    /// The folder of its towers, if that is not the ledger.
    pub tower: Option<PathBuf>,
    /// Whether a vote history without a tower is enough. No real validator with one was tried.
    pub experimental: bool,
    /// The key pair of the staked identity. The validator reads it from the same path.
    pub keypair: PathBuf,
    /// The key pair of the unstaked identity.
    pub unstaked: PathBuf,
    /// The folder of the state that must survive a restart.
    pub state: PathBuf,
    /// Name of the validator's program.
    pub program: String,
    /// For how long the tower must not change before it counts as final (milliseconds).
    pub settle: u64,
    /// How long before the end of its time the identity is removed (milliseconds).
    pub grace: u64,
}

#[derive(Debug, thiserror::Error)]
pub enum SolanaError {
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error("failed to use {}: it is not a Solana key pair, which is a JSON array of 64 numbers", path.display())]
    NoPair { path: PathBuf },
    #[error("{} has the public key {public}, but the identity is {identity}: this is another key", path.display())]
    OtherKey {
        path: PathBuf,
        /// In hexadecimal digits.
        public: String,
        identity: String,
    },
    #[error("{} is the key pair of the staked identity: --unstaked needs another one, without stake", path.display())]
    SameKey { path: PathBuf },
    #[error(transparent)]
    Start(#[from] StartError),
}

/// Checks both key pairs, and returns the public key of the staked identity.
pub(super) fn public(options: &Options) -> Result<[u8; 32], SolanaError> {
    let (staked, unstaked) = (half(&options.keypair)?, half(&options.unstaked)?);
    let public = to_lower_hex(&staked);
    if split(&options.member.identity).is_none_or(|(_, key)| key != public) {
        let (path, identity) = (options.keypair.clone(), options.member.identity.clone());
        return Err(SolanaError::OtherKey { path, public, identity });
    }
    if staked == unstaked {
        return Err(SolanaError::SameKey { path: options.unstaked.clone() });
    }
    Ok(staked)
}

/// The public key in a key pair, which is its second half. Only the validator uses the first.
fn half(path: &Path) -> Result<[u8; 32], SolanaError> {
    let text = key::private(path)?;
    parse(&text).ok_or_else(|| SolanaError::NoPair { path: path.to_owned() })
}

/// Parsed by hand: a JSON parser would leave copies of the private key in memory.
fn parse(text: &[u8]) -> Option<[u8; 32]> {
    let inner = text.trim_ascii().strip_prefix(b"[")?.strip_suffix(b"]")?;
    let mut pair = Zeroizing::new([0; 64]);
    let mut words = inner.split(|byte| *byte == b',');
    for byte in pair.iter_mut() {
        *byte = std::str::from_utf8(words.next()?.trim_ascii()).ok()?.parse().ok()?;
    }
    words.next().is_none().then_some(())?;
    pair.last_chunk::<32>().copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_pair_is_64_numbers_and_its_second_half_is_the_public_key() {
        let numbers: Vec<u8> = (0..64).collect();
        let text = serde_json::to_string(&numbers).unwrap();
        let public = parse(text.as_bytes()).unwrap();
        assert_eq!(public[..], numbers[32..]);
        assert_eq!(parse(format!(" {}\n", text.replace(',', ", ")).as_bytes()), Some(public));
        let more = text.replace("63]", "63,64]");
        for odd in ["", "[]", "[1,2]", &text[1..], &more, &text.replace("63]", "263]"), &text.replace("63]", "]")]
        {
            assert_eq!(parse(odd.as_bytes()), None, "{odd}");
        }
    }
}
