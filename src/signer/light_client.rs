//! Reads from a node which recent commits have the key, and believes nothing that the chain's validators have not signed.
//! The [renewal](mainstay_signing::renewal) of a signer's heights rests on this, in signers and in Mainstay alike.
//!
//! The node's latest block needs the signatures of more than two thirds of its own validators, and of more than a third of
//! the trusted ones. Its header has the hashes of the canonical commit and of the header before it, and so on downwards.
//! Written after `CometBFT` 0.38 (`light/verifier.go`, and `Commit.Hash` of `types/block.go`).
//!
//! There is no trusting period, because that would need a clock. Mainstay keeps the record's validators recent instead.

use std::time::Duration;

use mainstay_net::{BODY_CAP, Client, Deadline, Failure};
use mainstay_signing::{
    Height,
    renewal::{Absence, MOST_VALIDATORS, TrustedValidators, Validator},
};
use prost::Message;
use serde::{Deserialize, de::DeserializeOwned};
use tendermint::{
    Hash, PublicKey,
    block::{Commit, signed_header::SignedHeader},
    crypto::default::Sha256,
    merkle::simple_hash_from_byte_vectors,
    validator::{Info, Set},
};
use tendermint_light_client_verifier::{
    ProdVerifier, Verdict,
    operations::{ProdVotingPowerCalculator, VotingPowerCalculator},
    types::{TrustThreshold, UntrustedBlockState},
};
use tendermint_proto::v0_38::types::CommitSig;

/// For each request.
const WITHIN: Duration = Duration::from_secs(2);
/// The most validators that a node returns at once (`maxPerPage` of `rpc/core/env.go`).
const PAGE: usize = 100;

/// One key on one chain, at one node.
#[derive(Clone, Copy)]
pub struct LightClient<'a> {
    pub client: &'a Client,
    /// The URL of the node's RPC.
    pub node: &'a str,
    pub chain: &'a str,
    pub key: [u8; 32],
}

/// What is certain about the latest block of a node, and the commits before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verified {
    /// Those of that block, with its height.
    pub validators: TrustedValidators,
    /// The newest commit with the key, among those that were read.
    pub committed: Option<Height>,
    /// The commits after that one.
    pub absence: Absence,
}

/// The validators that several nodes have shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Agreed<'a> {
    pub validators: TrustedValidators,
    /// Those whose blocks follow from them; at least one.
    pub nodes: Vec<&'a str>,
}

#[derive(Debug, thiserror::Error)]
pub enum Unverified {
    #[error("a node's RPC failed: {0}")]
    Failed(#[from] Failure),
    /// Such as for a block that the node does not have.
    #[error("a node's RPC has no answer to {0}")]
    Missing(String),
    #[error("a node's blocks cannot be verified: {0}")]
    Invalid(&'static str),
}

#[derive(Deserialize)]
struct Answer {
    result: serde_json::Value,
}

#[derive(Deserialize)]
struct CommitResult {
    signed_header: SignedHeader,
}

#[derive(Deserialize)]
struct ValidatorPage {
    validators: Vec<Info>,
    total: String,
}

impl<'a> LightClient<'a> {
    /// The newest validators that follow from the trusted ones. The first ones, which nothing can verify, need all nodes that
    /// answer. `None` if none does.
    pub async fn agree(
        nodes: &[Self],
        trusted: Option<&TrustedValidators>,
    ) -> Result<Option<Agreed<'a>>, Unverified> {
        let (shown, contradiction) = Self::read_all(nodes, trusted).await;
        let heights = shown.iter().map(|(_, validators)| validators);
        // Only later blocks can confirm the first validators.
        let chosen = if trusted.is_some() {
            heights.max_by_key(|of| of.height)
        } else {
            heights.min_by_key(|of| of.height)
        };
        let Some(validators) = chosen.cloned() else { return contradiction.map_or(Ok(None), Err) };
        let shown = match trusted {
            Some(_) => shown,
            None => match Self::read_all(nodes, Some(&validators)).await {
                (_, Some(contradiction)) => return Err(contradiction),
                (confirmed, None) => confirmed,
            },
        };
        let nodes: Vec<_> = shown.into_iter().map(|(node, _)| node).collect();
        Ok((!nodes.is_empty()).then_some(Agreed { validators, nodes }))
    }

    /// The validators of each node's latest block, and why one is invalid. A node that does not answer contradicts nothing.
    async fn read_all(
        nodes: &[Self],
        trusted: Option<&TrustedValidators>,
    ) -> (Vec<(&'a str, TrustedValidators)>, Option<Unverified>) {
        let answers = futures::future::join_all(nodes.iter().map(|node| node.read(trusted, Height(0), 1))).await;
        let (mut shown, mut contradiction) = (Vec::new(), None);
        for (client, answer) in nodes.iter().zip(answers) {
            match answer {
                Ok(verified) => shown.extend(verified.map(|verified| (client.node, verified.validators))),
                Err(invalid @ Unverified::Invalid(_)) => contradiction = Some(invalid),
                Err(Unverified::Failed(_) | Unverified::Missing(_)) => {}
            }
        }
        (shown, contradiction)
    }

    /// Verifies the latest block, and up to `depth` commits before it; `None` if that block is not above `known`, or older
    /// than the trusted validators. Without trusted validators, the block's own are believed.
    pub async fn read(
        &self,
        trusted: Option<&TrustedValidators>,
        known: Height,
        depth: u64,
    ) -> Result<Option<Verified>, Unverified> {
        let CommitResult { signed_header: latest } = self.ask("/commit").await?;
        let height = Height(latest.header.height.value());
        // Older blocks could lead back, step by step, to validators that have nothing at stake any more.
        if height <= known || trusted.is_some_and(|trusted| height < trusted.height) {
            return Ok(None);
        }
        if latest.header.chain_id.as_str() != self.chain {
            return Err(Unverified::Invalid("they are of another chain"));
        }
        let trusted = trusted.map(|trusted| trusted.validators.clone());
        let validators = match &trusted {
            Some(same) if self.make_set(same)?.hash() == latest.header.validators_hash => same.clone(),
            _ => self.read_validators(height).await?.into(),
        };
        let (own, trusted) =
            (self.make_set(&validators)?, self.make_set(trusted.as_ref().unwrap_or(&validators))?);
        let mut header = latest.header.clone();
        // A hundred signatures take milliseconds, which a vote must not wait for.
        let checked = tokio::task::spawn_blocking(move || verify(&latest, &own, &trusted)).await;
        checked.unwrap_or(Err(Unverified::Invalid("their verification was aborted")))?;

        let mut verified = Verified {
            validators: TrustedValidators { height, validators },
            committed: None,
            absence: Absence { through: Height(height.0 - 1), commits: 0 },
        };
        let address = PublicKey::from_raw_ed25519(&self.key).map(tendermint::account::Id::from);
        for below in (1..height.0).rev().take(usize::try_from(depth).unwrap_or(usize::MAX)) {
            // The first block of a chain has none before it.
            let Some(block) = header.last_block_id else { break };
            let CommitResult { signed_header } = self.ask(&format!("/commit?height={below}")).await?;
            let SignedHeader { header: before, commit, .. } = signed_header;
            if before.hash() != block.hash || Some(hash_commit(&commit)) != header.last_commit_hash {
                return Err(Unverified::Invalid("a commit is not the one that the next block has"));
            }
            if commit.signatures.iter().any(|vote| !vote.is_absent() && vote.validator_address() == address) {
                verified.committed = Some(Height(below));
                break;
            }
            verified.absence.commits += 1;
            header = before;
        }
        Ok(Some(verified))
    }

    async fn read_validators(&self, Height(height): Height) -> Result<Vec<Validator>, Unverified> {
        let mut all = Vec::new();
        for page in 1..=MOST_VALIDATORS / PAGE {
            let ValidatorPage { validators, total } =
                self.ask(&format!("/validators?height={height}&per_page={PAGE}&page={page}")).await?;
            for one in validators.iter().take(PAGE) {
                let key = one.pub_key.to_bytes().try_into();
                all.push(Validator { key: key.map_err(|_| Unverified::Invalid(OTHER_KEY))?, power: one.power() });
            }
            if total == all.len().to_string() {
                return Ok(all);
            }
        }
        Err(Unverified::Invalid("the chain has more than 1,000 validators"))
    }

    /// A node that lies gets the key to sign what it likes. With a third of the power, that would be enough to forge a block.
    fn make_set(&self, validators: &[Validator]) -> Result<Set, Unverified> {
        let total: u128 = validators.iter().map(|one| u128::from(one.power)).sum();
        let own: u128 = validators.iter().filter(|one| one.key == self.key).map(|one| u128::from(one.power)).sum();
        if total == 0 || total > u128::from(Set::MAX_TOTAL_VOTING_POWER) {
            return Err(Unverified::Invalid("the validators have no power, or more than a chain allows"));
        }
        if own * 3 >= total {
            return Err(Unverified::Invalid("the key has a third of the voting power, or more"));
        }
        let describe =
            |one: &Validator| Some(Info::new(PublicKey::from_raw_ed25519(&one.key)?, one.power.try_into().ok()?));
        let all = validators.iter().map(describe).collect::<Option<_>>();
        all.map(Set::without_proposer).ok_or(Unverified::Invalid(OTHER_KEY))
    }

    async fn ask<T: DeserializeOwned>(&self, path: &str) -> Result<T, Unverified> {
        let answer = self.client.get(&format!("{}{path}", self.node), Deadline::within(WITHIN), BODY_CAP).await?;
        let answer: Answer = serde_json::from_slice(&answer.body).map_err(|_| Unverified::Missing(path.into()))?;
        T::deserialize(&answer.result).map_err(|_| {
            Unverified::Invalid("they have another format than those of CometBFT, or other keys than ed25519")
        })
    }
}

const OTHER_KEY: &str = "a validator has another key than one of ed25519";

fn verify(block: &SignedHeader, own: &Set, trusted: &Set) -> Result<(), Unverified> {
    let untrusted = UntrustedBlockState { signed_header: block, validators: own, next_validators: None };
    if ProdVerifier::default().verify_validator_sets(&untrusted) != Verdict::Success {
        return Err(Unverified::Invalid("a header does not match its commit or its validators"));
    }
    ProdVotingPowerCalculator::default()
        .check_enough_trust_and_signers(block, trusted, TrustThreshold::ONE_THIRD, own)
        .map_err(|_| Unverified::Invalid("too few of the trusted validators have signed the latest one"))
}

/// As the header of the next block has it.
pub fn hash_commit(commit: &Commit) -> Hash {
    let votes: Vec<_> =
        commit.signatures.iter().map(|vote| CommitSig::from(vote.clone()).encode_to_vec()).collect();
    Hash::Sha256(simple_hash_from_byte_vectors::<Sha256>(&votes))
}
