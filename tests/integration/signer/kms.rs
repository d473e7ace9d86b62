//! The signer's process in front of a key store that fails.

use mainstay_signer::privval::message::{PRECOMMIT, PROPOSAL};
use mainstay_test_support::wait::eventually_blocking;

use super::support::{
    api_server::Server,
    key_store::{self, Fault},
    node::{SignRequest, Signatures, prevote},
    signer_process::{SignerPod, public_key_request},
};

fn wait_until_ready(pod: &SignerPod, is_ready: bool) {
    let line = format!("mainstay_gate_key_store_ready {}", u8::from(is_ready));
    eventually_blocking(&line, || pod.metrics().contains(&line).then_some(()).ok_or_else(|| pod.log()));
}

const fn precommit(height: i64, block: u8) -> SignRequest {
    SignRequest { kind: PRECOMMIT, ..prevote(height, block) }
}

#[test]
fn wrong_or_late_signature_reaches_no_node_and_frees_no_height() {
    let (server, pod, mut signatures) = (Server::start(100), SignerPod::with_kms(), Signatures::default());
    let (_signer, store) = (pod.start(&server), key_store::start(pod.path("kms.sock"), Fault::None));
    let mut node = pod.accept();
    let mut height = node.first_signed(&mut signatures, 101, 1);
    for fault in [
        Fault::OtherBlock,
        Fault::OtherRound,
        Fault::OtherExtension,
        Fault::Late,
        Fault::Refusal,
        Fault::WrongKind,
        Fault::Closing,
    ] {
        height += 1;
        store.lock().unwrap().fault = fault;
        let answer = node.ask(&precommit(height, 1).extended(10)).unwrap();
        assert!(!signatures.read(&answer) && String::from_utf8_lossy(&answer).contains("key store"), "{fault:?}");

        store.lock().unwrap().fault = Fault::None;
        eventually_blocking("the same vote is signed", || {
            assert!(!signatures.read(&node.ask(&precommit(height, 2).frame()).unwrap()), "{fault:?}");
            signatures
                .read(&node.ask(&precommit(height, 1).extended(10)).unwrap())
                .then_some(())
                .ok_or(format!("{fault:?}"))
        });
    }
    assert!(
        store.lock().unwrap().asked.iter().all(|(_, block)| *block == [1; 32]),
        "it was asked for another block"
    );
    assert!(
        signatures.read(&node.ask(&SignRequest { kind: PROPOSAL, ..prevote(height + 1, 1) }.frame()).unwrap())
    );
}

#[test]
fn key_store_is_not_ready_while_it_has_another_key_hangs_or_keeps_refusing() {
    let (server, pod, mut signatures) = (Server::start(100), SignerPod::with_kms(), Signatures::default());
    let (_signer, store) = (pod.start(&server), key_store::start(pod.path("kms.sock"), Fault::OtherKey));
    let (mut node, set) = (pod.accept(), |fault| store.lock().unwrap().fault = fault);
    let key = node.ask(&public_key_request()).unwrap();
    assert!(key.windows(32).any(|part| part == super::key().public()), "a node does not start without it");
    eventually_blocking("a warning", || {
        pod.log().contains("another key than the identity").then_some(()).ok_or("none")
    });
    assert!(
        !signatures.read(&node.ask(&prevote(101, 1).frame()).unwrap()) && store.lock().unwrap().asked.is_empty()
    );
    for (fault, is_ready) in
        [(Fault::OtherKey, false), (Fault::None, true), (Fault::Hang, false), (Fault::None, true)]
    {
        set(fault);
        wait_until_ready(&pod, is_ready);
    }

    let height = node.first_signed(&mut signatures, 101, 1);
    set(Fault::Refusal);
    for (next, is_ready) in [(1, true), (2, true), (3, false)] {
        assert!(!signatures.read(&node.ask(&prevote(height + next, 1).frame()).unwrap()));
        wait_until_ready(&pod, is_ready);
    }
    set(Fault::None);
    node.first_signed(&mut signatures, height + 4, 1);
    wait_until_ready(&pod, true);
}
