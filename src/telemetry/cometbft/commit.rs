//! Who signed a block. Written after `CometBFT` v0.38 (`rpc/core/types`, `types/block.go`).

use std::time::Duration;

use mainstay_net::{Client, Deadline};
use serde::Deserialize;

use crate::ask::uri_outcome;

/// A commit of several hundred validators.
const CAP: usize = 1024 * 1024;
const WITHIN: Duration = Duration::from_secs(3);
/// `BlockIDFlagAbsent`: this validator's vote is not in the commit.
const ABSENT: u8 = 1;

/// The votes for one block.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Commit {
    /// Address of the proposer, in capital hexadecimal digits.
    pub proposer: String,
    /// Addresses of the validators that voted.
    pub voted: Vec<String>,
    /// How many did not.
    pub absent: usize,
    pub time: jiff::Timestamp,
    /// Changes with the set of validators.
    pub validators_hash: String,
    /// Whether the next block has recorded it. Until then, a node knows only the first two thirds of the votes.
    pub is_canonical: bool,
}

#[derive(Deserialize)]
struct Outer {
    signed_header: SignedHeader,
    #[serde(default)]
    canonical: bool,
}

#[derive(Deserialize)]
struct SignedHeader {
    header: Header,
    commit: Votes,
}

#[derive(Deserialize)]
struct Header {
    proposer_address: String,
    #[serde(default)]
    time: jiff::Timestamp,
    #[serde(default)]
    validators_hash: String,
}

#[derive(Deserialize)]
struct Votes {
    signatures: Vec<Vote>,
}

#[derive(Deserialize)]
struct Vote {
    block_id_flag: u8,
    validator_address: String,
}

/// Reads from a node who signed the block at a height; `None` if it does not have it.
pub async fn commit_at(client: &Client, base: &str, height: u64) -> Option<Commit> {
    let url = format!("{base}/commit?height={height}");
    let answer = client.get(&url, Deadline::within(WITHIN), CAP).await.ok()?;
    let Outer { signed_header: SignedHeader { header, commit }, canonical } = uri_outcome(&answer.body).ok()?;
    let (absent, voted): (Vec<_>, Vec<_>) =
        commit.signatures.into_iter().partition(|vote| vote.block_id_flag == ABSENT);
    let voted = voted.into_iter().map(|vote| vote.validator_address.to_uppercase()).collect();
    Some(Commit {
        proposer: header.proposer_address.to_uppercase(),
        voted,
        absent: absent.len(),
        time: header.time,
        validators_hash: header.validators_hash,
        is_canonical: canonical,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn absent_votes_have_no_address() {
        const ANSWER: &str = r#"{"jsonrpc":"2.0","id":-1,"result":{"signed_header":{"header":{"height":"9","proposer_address":"AA"},
            "commit":{"height":"9","round":0,"signatures":[
            {"block_id_flag":2,"validator_address":"AA","timestamp":"2026-01-01T00:00:00Z","signature":"x"},
            {"block_id_flag":1,"validator_address":"","timestamp":"0001-01-01T00:00:00Z","signature":null},
            {"block_id_flag":3,"validator_address":"bb","timestamp":"2026-01-01T00:00:00Z","signature":"x"}]}},"canonical":true}}"#;
        let canned = move |url: &str, _: &[u8]| {
            assert!(url.ends_with("/commit?height=9"), "{url}");
            (200, ANSWER.as_bytes().to_vec())
        };
        let client = Client::canned(Arc::new(canned)).unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let read = runtime.block_on(commit_at(&client, "http://10.0.0.1:26657", 9));
        assert_eq!(
            read,
            Some(Commit {
                proposer: "AA".into(),
                voted: vec!["AA".into(), "BB".into()],
                absent: 1,
                is_canonical: true,
                ..Commit::default()
            })
        );
    }
}
