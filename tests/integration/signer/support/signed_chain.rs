//! A chain with real signatures, as the RPC of a node shows it.

use std::sync::{Arc, Mutex};

use mainstay_net::Client;
use mainstay_signer::light_client::hash_commit;
use mainstay_signing::{
    Height,
    renewal::{TrustedValidators, Validator},
};
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};
use tendermint::{
    AppHash, PublicKey, Signature, Time,
    block::{self, Commit, CommitSig, Header, header::Version, parts, signed_header::SignedHeader},
    validator::{Info, Set},
    vote::{Type, Vote},
};

use crate::signer::{CHAIN, key};

/// The number of the validator with the signer's key. Each other number is the seed of a key.
pub const OWN: u8 = 0;

#[derive(Clone, Default)]
pub struct SignedChain {
    /// From height 1 on, each with the numbers and powers of its validators.
    pub blocks: Vec<(SignedHeader, Vec<(u8, u64)>)>,
}

fn sign(validator: u8, message: &[u8]) -> Vec<u8> {
    if validator == OWN { key().sign(message).into() } else { key_pair(validator).sign(message).as_ref().into() }
}

fn key_pair(validator: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[validator; 32]).unwrap()
}

fn public_key(validator: u8) -> [u8; 32] {
    if validator == OWN { *key().public() } else { key_pair(validator).public_key().as_ref().try_into().unwrap() }
}

fn describe(&(validator, power): &(u8, u64)) -> Info {
    Info::new(PublicKey::from_raw_ed25519(&public_key(validator)).unwrap(), power.try_into().unwrap())
}

impl SignedChain {
    /// With four validators of equal power, of which all vote.
    pub fn with_blocks(count: usize) -> Self {
        let mut chain = Self::default();
        (0..count).for_each(|_| chain.add(&[]));
        chain
    }

    /// Adds a block with the validators of the one before.
    pub fn add(&mut self, absent: &[u8]) {
        let validators =
            self.blocks.last().map_or_else(|| (0..4).map(|one| (one, 10)).collect(), |(_, all)| all.clone());
        self.add_with(&validators, absent);
    }

    pub fn add_with(&mut self, validators: &[(u8, u64)], absent: &[u8]) {
        let (set, last) = (Set::without_proposer(validators.iter().map(describe).collect()), self.blocks.last());
        let height = u32::try_from(self.blocks.len() + 1).unwrap();
        let header = Header {
            version: Version { block: 11, app: 0 },
            chain_id: CHAIN.parse().unwrap(),
            height: height.into(),
            time: Time::from_unix_timestamp(1_800_000_000 + i64::from(height), 0).unwrap(),
            last_block_id: last.map(|(last, _)| last.commit.block_id),
            last_commit_hash: last.map(|(last, _)| hash_commit(&last.commit)),
            data_hash: None,
            validators_hash: set.hash(),
            next_validators_hash: set.hash(),
            consensus_hash: set.hash(),
            app_hash: AppHash::default(),
            last_results_hash: None,
            evidence_hash: None,
            proposer_address: set.validators[0].address,
        };
        let commit = make_commit(&header, validators, absent);
        self.blocks.push((SignedHeader::new(header, commit).unwrap(), validators.into()));
    }

    /// Replaces a commit by another valid one for the same block, as a node may have seen it.
    pub fn replace_commit(&mut self, height: usize, absent: &[u8]) {
        let (block, validators) = &mut self.blocks[height - 1];
        block.commit = make_commit(&block.header, validators, absent);
    }

    pub fn trust(&self, height: usize) -> TrustedValidators {
        let validator = |&(one, power): &(u8, u64)| Validator { key: public_key(one), power };
        TrustedValidators {
            height: Height(height as u64),
            validators: self.blocks[height - 1].1.iter().map(validator).collect(),
        }
    }

    fn answer(&self, url: &str) -> Value {
        let url = reqwest::Url::parse(url).unwrap();
        let number = |name| {
            url.query_pairs().find(|(key, _)| key == name).map(|(_, value)| value.parse::<usize>().unwrap())
        };
        let Some((block, validators)) =
            self.blocks.get(number("height").unwrap_or(self.blocks.len()).wrapping_sub(1))
        else {
            return json!({"error": "no such block"});
        };
        json!({"result": match url.path() {
            "/commit" => json!({"signed_header": block}),
            "/validators" => {
                let page = validators.chunks(number("per_page").unwrap()).nth(number("page").unwrap() - 1).unwrap();
                json!({"validators": page.iter().map(describe).collect::<Vec<_>>(), "total": validators.len().to_string()})
            }
            _ => json!({"node_info": {"network": CHAIN}, "sync_info": {"latest_block_height": self.blocks.len().to_string()}}),
        }})
    }
}

fn make_commit(header: &Header, validators: &[(u8, u64)], absent: &[u8]) -> Commit {
    let block_id =
        block::Id { hash: header.hash(), part_set_header: parts::Header::new(1, header.hash()).unwrap() };
    let vote = |one: &(u8, u64)| {
        if absent.contains(&one.0) {
            return CommitSig::BlockIdFlagAbsent;
        }
        // The time of the votes of a stepped signer.
        let (validator_address, timestamp) = (describe(one).address, Time::from_unix_timestamp(1_000, 0).unwrap());
        let vote = Vote {
            vote_type: Type::Precommit,
            height: header.height,
            round: 0_u8.into(),
            block_id: Some(block_id),
            timestamp: Some(timestamp),
            validator_address,
            validator_index: 0_u32.try_into().unwrap(),
            signature: None,
            extension: Vec::new(),
            extension_signature: None,
        };
        let signature = Signature::new(sign(one.0, &vote.into_signable_vec(header.chain_id.clone()))).unwrap();
        CommitSig::BlockIdFlagCommit { validator_address, timestamp, signature }
    };
    Commit {
        height: header.height,
        round: 0_u8.into(),
        block_id,
        signatures: validators.iter().map(vote).collect(),
    }
}

/// A client of a node that shows this chain.
pub fn connect(chain: &Arc<Mutex<SignedChain>>) -> Client {
    let chain = Arc::clone(chain);
    Client::canned(Arc::new(move |url: &str, _: &[u8]| {
        (200, chain.lock().unwrap().answer(url).to_string().into())
    }))
    .unwrap()
}
