//! One key moves between real validator clients.

use std::fs;

use rustix::process::Signal;
use serde_json::{Value, json};

use super::{
    Beacon, is_signed, lodestar,
    pod::{KEY, PUBLISHED, Pod, end_term},
};
use crate::chains::process::{program, wait_for};

/// A chain on which all validators but 0 run, with the key store of that one in its folder.
pub(super) async fn chain() -> Beacon {
    let beacon = Beacon::start("--startValidators 1..7").await;
    let _dump = lodestar(&program("node"), "dev --dumpTestnetFiles keys --genesisValidators 1", beacon.dir.path());
    let password = beacon.dir.path().join(format!("keys/secrets/0x{KEY}"));
    wait_for("the key store", async || fs::read(&password).is_ok_and(|text| !text.is_empty())).await;
    beacon
}

/// Source and target epochs of the attestations in the history that the signer has stored, oldest first.
fn attestations(pod: &Pod) -> Vec<[u64; 2]> {
    let history = fs::read(pod.dir.path().join("slashing-protection.json")).unwrap();
    let history: Value = serde_json::from_slice(&history).unwrap();
    let epochs =
        |one: &Value| ["source_epoch", "target_epoch"].map(|of| one[of].as_str().unwrap().parse().unwrap());
    let mut all: Vec<_> = history["data"][0]["signed_attestations"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|entry| is_signed(entry))
        .map(epochs)
        .collect();
    all.sort_unstable();
    all
}

#[ignore = "needs Lodestar"]
#[tokio::test]
async fn key_moves_from_a_running_and_from_a_frozen_client_without_a_slashable_vote() {
    let beacon = chain().await;
    let records = beacon.records().await;
    records.offer_to("a", "a");
    let (a, b) = (Pod::new(&beacon, "a"), Pod::new(&beacon, "b"));
    let attests = async |active: &Pod, standby: &Pod| {
        let before = active.logged(PUBLISHED);
        wait_for("an attestation", async || {
            assert!(standby.keys().await.is_none_or(|keys| keys.is_empty()));
            active.logged(PUBLISHED) > before
        })
        .await;
    };
    let test = async {
        attests(&a, &b).await;
        end_term(&records).await;
        let first = attestations(&a);

        records.offer_to("b", "b");
        attests(&b, &a).await;
        b.signal_client(Signal::STOP);
        end_term(&records).await;

        records.offer_to("a", "a");
        attests(&a, &b).await;
        end_term(&records).await;
        let third = attestations(&a).strip_prefix(&first[..]).expect("the history of the first term").to_vec();
        [first, attestations(&b), third]
    };
    let terms = tokio::select! {
        terms = test => terms,
        _ = async { tokio::join!(a.run(&records), b.run(&records)) } => unreachable!(),
    };
    assert!(terms.iter().all(|term| !term.is_empty()), "{terms:?}");
    // Rising targets exclude double votes; with sources that never fall they exclude surround votes.
    assert!(terms.concat().is_sorted_by(|old, new| old[0] <= new[0] && old[1] < new[1]), "{terms:?}");
}

#[ignore = "needs Lodestar"]
#[tokio::test]
async fn new_client_obeys_a_stored_history_larger_than_its_request_limit() {
    let beacon = chain().await;
    let records = beacon.records().await;
    records.offer_to("a", "a");
    let pod = Pod::new(&beacon, "a");
    let root = &beacon.get("v1/beacon/genesis").await.unwrap()["genesis_validators_root"];
    // These signatures are ahead of the chain, so every duty conflicts with them.
    let blocks: Vec<_> =
        (0..220_000).map(|slot| json!({"slot": slot.to_string(), "signing_root": root})).collect();
    let votes = json!([{"source_epoch": "999", "target_epoch": "1000"}]);
    let history = json!({
        "metadata": {"interchange_format_version": "5", "genesis_validators_root": root},
        "data": [{"pubkey": format!("0x{KEY}"), "signed_blocks": blocks, "signed_attestations": votes}],
    });
    fs::write(pod.dir.path().join("slashing-protection.json"), history.to_string()).unwrap();
    tokio::select! {
        () = wait_for("a refusal", async || pod.logged("SOURCE_LESS_THAN_LOWER_BOUND") > 0) => {}
        () = pod.run(&records) => unreachable!(),
    }
    assert_eq!((pod.logged(PUBLISHED), pod.logged("Published block")), (0, 0));
}
