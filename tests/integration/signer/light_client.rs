//! A node that lies gets neither a commit with the key believed, nor an absence.

use std::sync::{Arc, Mutex};

use mainstay_signer::light_client::{LightClient, Unverified, Verified};
use mainstay_signing::{
    Height,
    renewal::{Absence, TrustedValidators},
};

use super::{
    CHAIN, key,
    support::signed_chain::{OWN, SignedChain, connect},
};

async fn read(chain: &SignedChain, trusted: &TrustedValidators) -> Result<Option<Verified>, Unverified> {
    let client = connect(&Arc::new(Mutex::new(chain.clone())));
    LightClient { client: &client, node: "http://127.0.0.1:1", chain: CHAIN, key: *key().public() }
        .read(Some(trusted), Height(0), 4)
        .await
}

async fn assert_refused(chain: &SignedChain, trusted: &TrustedValidators, words: &str) {
    let why = read(chain, trusted).await.unwrap_err().to_string();
    assert!(why.contains(words), "{why}");
}

#[tokio::test]
async fn absence_counts_the_canonical_commits_since_the_last_with_the_key() {
    let mut chain = SignedChain::with_blocks(5);
    for (commits, committed) in [(0, Some(5)), (1, Some(5)), (2, Some(5)), (3, Some(5)), (4, None), (4, None)] {
        chain.add(&[OWN]);
        let verified = read(&chain, &chain.trust(1)).await.unwrap().unwrap();
        let through = Height(chain.blocks.len() as u64 - 1);
        assert_eq!((verified.absence, verified.committed), (Absence { through, commits }, committed.map(Height)));
    }
}

#[tokio::test]
async fn valid_commit_that_the_next_block_does_not_have_is_refused() {
    for (canonical, shown) in [(&[][..], &[OWN][..]), (&[OWN], &[])] {
        let mut chain = SignedChain::with_blocks(3);
        for absent in [canonical, &[OWN], &[OWN]] {
            chain.add(absent);
        }
        chain.replace_commit(4, shown);
        assert_refused(&chain, &chain.trust(1), "not the one that the next block has").await;
    }
}

#[tokio::test]
async fn past_that_the_latest_block_does_not_follow_is_refused() {
    let (mut chain, mut forged) = (SignedChain::with_blocks(4), SignedChain::with_blocks(3));
    (0..2).for_each(|_| chain.add(&[OWN]));
    (0..2).for_each(|_| forged.add(&[OWN]));
    (chain.blocks[3], chain.blocks[4].0.header) = (forged.blocks[3].clone(), forged.blocks[4].0.header.clone());
    assert_refused(&chain, &chain.trust(1), "not the one that the next block has").await;
}

#[tokio::test]
async fn block_needs_two_thirds_of_its_validators_and_a_third_of_the_trusted() {
    let with = |validators: &[(u8, u64)], absent: &[u8]| {
        let mut chain = SignedChain::with_blocks(3);
        chain.add_with(validators, absent);
        chain
    };
    let trusted = SignedChain::with_blocks(3).trust(3);
    // The liar has keys of its own, and gets the signer's signature.
    for chain in [with(&[(OWN, 10), (7, 50), (8, 50)], &[]), with(&[(0, 10), (1, 10), (2, 10), (3, 10)], &[2, 3])]
    {
        assert_refused(&chain, &trusted, "too few of the trusted validators").await;
    }
    let many: Vec<_> = (1..150).map(|one| (one, if one < 3 { 500 } else { 1 })).collect();
    let changed = with(&many, &[]);
    assert_eq!(read(&changed, &trusted).await.unwrap().unwrap().validators, changed.trust(4));
}

#[tokio::test]
async fn header_and_validators_have_to_be_those_that_were_signed() {
    let honest = SignedChain::with_blocks(4);
    let (mut header, mut validators, mut other_chain) = (honest.clone(), honest.clone(), honest.clone());
    header.blocks[3].0.header.last_commit_hash = None;
    assert_refused(&header, &honest.trust(1), "does not match").await;
    validators.add_with(&[(0, 10), (1, 10), (2, 10), (3, 11)], &[]);
    validators.blocks[4].1[3].1 = 99;
    assert_refused(&validators, &honest.trust(1), "does not match").await;
    other_chain.blocks[3].0.header.chain_id = "other".parse().unwrap();
    assert_refused(&other_chain, &honest.trust(1), "another chain").await;
}

#[tokio::test]
async fn key_with_a_third_of_the_power_verifies_nothing() {
    let mut chain = SignedChain::with_blocks(2);
    chain.add_with(&[(OWN, 15), (1, 10), (2, 10), (3, 10)], &[]);
    assert_refused(&chain, &chain.trust(1), "a third of the voting power").await;
    chain.add_with(&[(OWN, 10), (1, 10), (2, 10), (3, 10)], &[]);
    assert_refused(&chain, &chain.trust(3), "a third of the voting power").await;
}

#[tokio::test]
async fn block_before_the_trusted_validators_is_ignored() {
    let trusted = SignedChain::with_blocks(9).trust(9);
    assert_eq!(read(&SignedChain::with_blocks(8), &trusted).await.unwrap(), None);
}

/// The height of the validators on which nodes with these chains agree, and how many of them do. An empty chain has no answer.
async fn agree(
    chains: &[&SignedChain],
    trusted: Option<&TrustedValidators>,
) -> Result<Option<(u64, usize)>, Unverified> {
    let clients: Vec<_> = chains.iter().map(|chain| connect(&Arc::new(Mutex::new((*chain).clone())))).collect();
    let node = |client| LightClient { client, node: "http://127.0.0.1:1", chain: CHAIN, key: *key().public() };
    let agreed = LightClient::agree(&clients.iter().map(node).collect::<Vec<_>>(), trusted).await?;
    Ok(agreed.map(|agreed| (agreed.validators.height.0, agreed.nodes.len())))
}

#[tokio::test]
async fn one_node_that_lies_prevents_the_first_validators_and_cannot_replace_later_ones() {
    let (behind, honest, silent) =
        (SignedChain::with_blocks(4), SignedChain::with_blocks(6), SignedChain::default());
    assert_eq!(agree(&[&honest, &behind, &silent], None).await.unwrap(), Some((4, 2)));
    assert_eq!(agree(&[&silent], None).await.unwrap(), None);
    for blocks in [2, 9] {
        let mut forged = SignedChain::default();
        (0..blocks).for_each(|_| forged.add_with(&[(OWN, 10), (7, 50), (8, 50)], &[]));
        assert!(agree(&[&honest, &forged, &behind], None).await.is_err(), "{blocks}");
        let trusted = Some(&honest.trust(1));
        assert_eq!(agree(&[&honest, &forged, &behind], trusted).await.unwrap(), Some((6, 2)));
        assert!(agree(&[&forged, &silent], trusted).await.is_err());
    }
}
