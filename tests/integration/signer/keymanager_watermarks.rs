//! What the signer for a key manager imports with each key, against fake validator clients.

use std::{collections::BTreeSet, fs, time::SystemTime};

use mainstay_signing::{Event, LaunchedSigner, Proof, Share};
use mainstay_test_support::signing_records::{LONG_HOLD, Records};
use serde_json::json;

use crate::signer::support::{
    ENOUGH_READS,
    client_pod::ClientPod,
    validator_client::{key, locked},
    wait_for_the_signer_to_end,
};

/// By the clock of [`Records`].
fn current_epoch() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs() / 384
}

fn votes(pod: &ClientPod, key: &str) -> Vec<[u64; 2]> {
    locked(&pod.client).votes.get(key).cloned().unwrap_or_default()
}

/// Runs a term of this member, in which its client does `work`.
async fn run_term(pod: &ClientPod, records: &Records, keys: &BTreeSet<String>, seals: bool, work: impl FnOnce()) {
    let member = &pod.options.member.name;
    records.offer_with_keys(member, member, keys.clone());
    let term = pod.run_signer_during(records, async || {
        pod.until("every key is added", |client| client.active.len() == keys.len() + 1).await;
        work();
        if seals {
            records.revoke();
            wait_for_the_signer_to_end().await;
        }
    });
    assert_eq!(term.await, seals);
    records.revoke();
    let proof = records.record().holder().map(|holder| Proof::KubeletConfirmed(holder.pod.clone()));
    records.step(Event::Found { proof, share: Share::Small, waited: u64::MAX });
}

#[tokio::test]
async fn seal_hands_over_the_last_vote_of_each_key_and_a_failback_repeats_none() {
    let (other, records) = ("cd".repeat(48), Records::adopted_for(LaunchedSigner::Key, LONG_HOLD));
    let keys = BTreeSet::from([other.clone()]);
    let [a, b] = ["a", "b"].map(|member| ClientPod::with_keys(member, &keys));
    let later = current_epoch() + 100;
    let attest = |pod: &ClientPod, key: &str, vote| locked(&pod.client).votes.get_mut(key).unwrap().push(vote);
    run_term(&a, &records, &keys, true, || {
        attest(&a, &key(), [later, later + 1]);
        attest(&a, &other, [later + 3, later + 9]);
    })
    .await;
    run_term(&b, &records, &keys, true, || {
        assert_eq!([votes(&b, &key()), votes(&b, &other)], [[[later, later + 1]], [[later + 3, later + 9]]]);
        attest(&b, &key(), [later + 10, later + 11]);
    })
    .await;
    run_term(&a, &records, &keys, true, || assert_eq!(votes(&a, &key()).last(), Some(&[later + 10, later + 11])))
        .await;
    assert_eq!(locked(&a.client).blacklisted, BTreeSet::new());
}

#[tokio::test]
async fn current_epoch_limits_a_key_after_a_term_without_a_seal_or_with_a_lost_history() {
    for seals in [false, true] {
        let (records, none) = (Records::adopted_for(LaunchedSigner::Key, LONG_HOLD), BTreeSet::new());
        let [a, b] = ["a", "b"].map(|member| ClientPod::with_keys(member, &none));
        run_term(&a, &records, &none, seals, || drop(locked(&a.client).votes.insert(key(), vec![[1, 2]]))).await;
        let ended = current_epoch();
        run_term(&b, &records, &none, false, || ()).await;
        let [[source, target]] = votes(&b, &key())[..] else { panic!("{:?}", votes(&b, &key())) };
        assert!((ended..=current_epoch() + 1).contains(&target) && source == target - 1, "{source} {target}");
        assert!(locked(&b.client).imported_slots[&key()][0] >= 32 * ended);
    }
}

#[tokio::test]
async fn history_of_the_former_client_counts_where_it_is_higher() {
    let (records, none) = (Records::adopted_for(LaunchedSigner::Key, LONG_HOLD), BTreeSet::new());
    let (mut pod, later) = (ClientPod::with_keys("a", &none), current_epoch() + 100);
    let vote = json!({"source_epoch": later.to_string(), "target_epoch": (later + 1).to_string()});
    let history = json!({
        "metadata": {"interchange_format_version": "5", "genesis_validators_root": "0x00"},
        "data": [{"pubkey": format!("0x{}", key()), "signed_blocks": [], "signed_attestations": [vote]}],
    });
    fs::write(pod.options.former_history.insert(pod.folder.path().join("former.json")), history.to_string())
        .unwrap();
    for _ in 0..2 {
        run_term(&pod, &records, &none, true, || assert_eq!(votes(&pod, &key()), [[later, later + 1]])).await;
    }
}

async fn assert_not_imported_and_reported(records: &Records) {
    let pod = ClientPod::new();
    records.offer_to("a", "u");
    pod.run_signer_during(records, async || {
        pod.until("the import is prepared", |client| client.calls.contains(&"delete")).await;
        records.wait_for_reads(ENOUGH_READS).await;
        assert!(needs_a_person(&pod));
    })
    .await;
    assert!(!locked(&pod.client).calls.contains(&"import"));
}

#[tokio::test]
async fn adopted_key_is_not_imported_without_a_seal_or_the_clock() {
    let records = Records::adopted_for(LaunchedSigner::Key, LONG_HOLD);
    records.set_beacon_clock(None);
    assert_not_imported_and_reported(&records).await;
}

#[tokio::test]
async fn key_is_not_imported_by_a_clock_that_is_an_hour_ahead() {
    let records = Records::adopted_for(LaunchedSigner::Key, LONG_HOLD);
    records.set_time(jiff::Timestamp::now().as_millisecond().unsigned_abs() - 3_600_000);
    assert_not_imported_and_reported(&records).await;
}

fn needs_a_person(pod: &ClientPod) -> bool {
    let mut page = String::new();
    prometheus_client::encoding::text::encode(&mut page, &pod.counts.registry()).unwrap();
    page.contains("mainstay_gate_latched 1")
}
