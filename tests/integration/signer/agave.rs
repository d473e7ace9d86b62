//! The signer beside real Agave validators, with the signing record in memory.

use std::{
    fs,
    time::{Duration, Instant},
};

use mainstay_signer::{
    Counts,
    solana::{admin::Admin, supervisor::Options},
};
use mainstay_signing::LaunchedSigner;
use mainstay_test_support::{signing_records::Records, wait::eventually};
use rustix::process::Signal;

use crate::signer::support::{
    agave::{create_genesis, start_node, wait_for_vote},
    solana_pod::{carried, hand_over_after_seal, run_signer_during, signer_options},
    solana_validator::{tower_of, votes},
    wait_for_the_signer_to_end,
};

/// The state of the former validator at a switch.
#[derive(Clone, Copy, Debug)]
enum Former {
    Healthy,
    Killed,
    Frozen,
    /// Gets no block until its term is sealed.
    CutOff,
}

fn last_vote(member: &Options) -> u64 {
    votes(&tower_of(&member.ledger)).unwrap().pop().unwrap()
}

/// As the manual says for a key that has never voted.
async fn provide_first_tower(member: &Options) {
    let (admin, tower) = (Admin::new(&member.ledger), tower_of(&member.ledger));
    eventually("the validator has started", async || admin.look().await).await;
    admin.set_identity(&member.keypair, false).await.unwrap();
    wait_for_vote(1).await;
    admin.remove_voters().await.unwrap();
    admin.set_identity(&member.unstaked, false).await.unwrap();
    tokio::time::sleep(Duration::from_millis(member.settle)).await;
    fs::copy(&tower, tower.with_extension("bin.for-epoch-1")).unwrap();
}

/// Agave writes its tower before a vote leaves, so a validator whose tower stays the same does not vote.
#[tokio::test]
#[ignore = "needs Agave"]
async fn ten_identity_switches_never_have_two_voters() {
    use Former::{CutOff, Frozen, Healthy, Killed};
    let folder = tempfile::tempdir().unwrap();
    create_genesis(folder.path());
    let leader = start_node(folder.path(), 0);
    wait_for_vote(0).await;
    let members = [("a", 1), ("b", 2)].map(|(name, node)| {
        let container = start_node(folder.path(), node);
        let mut options = signer_options(name, &folder.path().join(node.to_string()), &container);
        (options.settle, options.grace, options.member.every) = (10_000, 8_000, Duration::from_secs(1));
        (options, container)
    });
    provide_first_tower(&members[0].0).await;
    let records = Records::offered_to(LaunchedSigner::Identity, "u-a");
    let (mut sealed_tower, mut sealed_vote) = (None, last_vote(&members[0].0));
    // The eleventh term checks the tenth switch.
    let ends = [Healthy, Killed, Frozen, CutOff, Killed, Frozen, CutOff, Healthy, Healthy, Healthy, Healthy];
    for (term, former) in ends.into_iter().enumerate() {
        let ((active, container), (standby, _)) = (&members[term % 2], &members[(term + 1) % 2]);
        let (began, starts) = (Instant::now(), container.starts());
        let has_ended = run_signer_during(active, &Counts::default(), &records, async || {
            wait_for_vote(sealed_vote + 1).await;
            println!("term {term}: first vote after {:.0?}; it ends {former:?}", began.elapsed());
            wait_for_vote(last_vote(active) + 4).await;
            assert!(last_vote(active) > sealed_vote);
            match former {
                Healthy => {}
                Killed => container.signal(Signal::KILL),
                Frozen => container.signal(Signal::STOP),
                CutOff => {
                    leader.signal(Signal::STOP);
                    tokio::time::sleep(Duration::from_secs(3)).await;
                }
            }
            records.revoke();
            wait_for_the_signer_to_end().await;
        })
        .await;
        leader.signal(Signal::CONT);
        assert!(has_ended && records.record().sealed.is_some(), "term {term} is not sealed");
        assert_eq!(container.starts() > starts, matches!(former, Killed | Frozen), "restarts in term {term}");
        assert!(fs::read(tower_of(&standby.ledger)).ok() == sealed_tower, "the standby has voted in term {term}");
        (sealed_tower, sealed_vote) = (Some(carried(&records).files[0].1.clone()), last_vote(active));
        hand_over_after_seal(&records, &standby.member.name);
    }
}
