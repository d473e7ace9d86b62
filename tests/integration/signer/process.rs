//! The real process of a signer: killed at any moment, without an API server, at shutdown, and with a wrong configuration.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    thread,
    time::{Duration, Instant},
};

use fastrand::Rng;
use mainstay_signer::{
    privval::message::PRECOMMIT,
    process::alone,
    store::{Slots, StoreError},
};
use mainstay_signing::Phase;
use mainstay_test_support::wait::{PATIENCE, eventually_blocking};
use rustix::process::Signal;

use crate::signer::{
    CHAIN,
    support::{
        api_server::{Server, identity},
        node::{SignRequest, Signatures, prevote},
        signer_process::{PING, SignerPod, public_key_request, startup_error},
    },
};

#[test]
fn signer_killed_at_any_moment_signs_nothing_twice() {
    let (server, pod, mut signatures) = (Server::start(100), SignerPod::new(), Signatures::default());
    let mut rng = Rng::with_seed(7);
    let mut height = 101;
    for start in 0..8 {
        let signer = pod.start(&server);
        let mut node = pod.accept();
        height = node.first_signed(&mut signatures, height, start);
        let ends = Instant::now() + Duration::from_millis(rng.u64(..300));
        let killer = thread::spawn(move || {
            thread::sleep(ends.saturating_duration_since(Instant::now()));
            drop(signer);
        });
        // Send requests without a pause until the process is gone.
        while let Some(answer) = node.ask(&prevote(height + 1, start).frame()) {
            if signatures.read(&answer) {
                height += 1;
                let precommit = SignRequest { kind: PRECOMMIT, ..prevote(height, start) };
                let _ = node.ask(&precommit.frame()).is_some_and(|answer| signatures.read(&answer));
            } else {
                thread::sleep(Duration::from_millis(2));
            }
        }
        killer.join().unwrap();
        pod.drop_connections();
        // The node of the next process repeats earlier heights.
        height -= rng.i64(0..5);
    }
    let (lines, places) = (pod.lines(), signatures.places());
    println!("8 processes, {} signatures, {} lines", places.len(), lines.len());
    // Every signature that was sent is in the log. The last line of each process may be of one that was not sent.
    for place in &places {
        assert!(lines.iter().any(|line| (line.height, line.round) == (place.height, place.round)), "{place:?}");
    }
    assert!(lines.len() <= places.len() + 8);
}

#[test]
fn signer_without_an_api_server_answers_and_shuts_down() {
    let (server, pod) = (Server::start(100), SignerPod::new());
    server.hang();
    let signer = pod.start(&server);
    let mut node = pod.accept();
    for _ in 0..100 {
        assert!(node.ask(&public_key_request()).is_some());
        assert_eq!(node.ask(&PING).unwrap(), [0x42, 0]);
        assert!(!Signatures::default().read(&node.ask(&prevote(101, 1).frame()).unwrap()));
    }
    let signalled = Instant::now();
    signer.signal(Signal::TERM);
    // It answers for the five seconds in which it tries to release its reserved heights.
    while let Some(answer) = node.ask(&PING) {
        assert_eq!(answer, [0x42, 0]);
        assert!(signalled.elapsed() < PATIENCE, "it does not shut down");
        thread::sleep(Duration::from_millis(50));
    }
    assert!(signalled.elapsed() >= Duration::from_secs(5), "{:?}", signalled.elapsed());
    assert_eq!(signer.wait(), Some(0));
}

#[test]
fn signer_releases_unused_heights_on_shutdown() {
    let (server, pod, mut signatures) = (Server::start(100), SignerPod::new(), Signatures::default());
    let signer = pod.start(&server);
    let mut node = pod.accept();
    let height = node.first_signed(&mut signatures, 101, 1);
    assert!(server.record().ceiling.0 > height.unsigned_abs());
    signer.signal(Signal::TERM);
    assert_eq!(signer.wait(), Some(0), "{}", pod.log());
    let record = server.record();
    assert_eq!((record.lowered, record.ceiling.0), (true, height.unsigned_abs()));
    assert!(matches!(record.phase, Phase::Active(_)));

    // The next process signs immediately.
    let _signer = pod.start(&server);
    let mut node = pod.accept();
    assert_eq!(node.first_signed(&mut signatures, height + 1, 2), height + 1);
}

/// Impossible requests alternate with valid ones.
#[test]
fn impossible_heights_are_logged_once() {
    let (server, pod, mut signatures) = (Server::start(100), SignerPod::new(), Signatures::default());
    let _signer = pod.start(&server);
    let mut node = pod.accept();
    let height = node.first_signed(&mut signatures, 101, 1);
    for _ in 0..200 {
        assert!(!signatures.read(&node.ask(&prevote(1 << 62, 1).frame()).unwrap()));
        assert!(signatures.read(&node.ask(&prevote(height, 1).frame()).unwrap()));
    }
    let reported = pod.log().matches("the node requests a height").count();
    assert_eq!(reported, 1, "{}", pod.log());
}

/// A container may start while its predecessor terminates.
#[test]
fn second_signer_on_a_volume_waits_for_the_first_to_end() {
    let (server, pod, mut signatures) = (Server::start(100), SignerPod::new(), Signatures::default());
    let first = pod.start(&server);
    let mut node = pod.accept();
    let height = node.first_signed(&mut signatures, 101, 1);
    let _second = pod.start(&server);
    eventually_blocking("the second process waits", || {
        pod.log().contains("another process has locked it").then_some(()).ok_or_else(|| pod.log())
    });
    // The second process has not claimed the signing term.
    assert!(signatures.read(&node.ask(&prevote(height + 1, 1).frame()).unwrap()));
    assert_eq!(server.record().claims, 1);
    assert!(pod.log().contains(&pod.path("state/slots").display().to_string()), "{}", pod.log());
    drop(first);
    let mut node = pod.accept();
    node.first_signed(&mut signatures, height + 2, 2);
    assert_eq!(server.record().claims, 2);
}

#[tokio::test]
async fn wait_for_the_state_lock_is_limited() {
    let folder = tempfile::tempdir().unwrap();
    let slots = Slots::open(folder.path()).unwrap();
    let (begun, patience) = (Instant::now(), Duration::from_millis(300));
    assert!(matches!(alone(folder.path(), patience).await, Err(StoreError::Taken { .. })));
    assert!(begun.elapsed() >= patience);
    drop(slots);
    // Another test may just start a process, which has every open file for a moment.
    alone(folder.path(), PATIENCE).await.unwrap();
}

#[test]
fn wrong_configuration_is_refused_with_instructions() {
    let (server, pod) = (Server::start(100), SignerPod::new());

    let text = startup_error(&mut pod.command(&server, &format!("{CHAIN}.{}", "0".repeat(64))));
    assert!(text.contains("another key"), "{text}");
    let text = startup_error(&mut pod.command(&server, CHAIN));
    assert!(text.contains("CHAIN_ID.PUBLIC_KEY"), "{text}");
    fs::set_permissions(pod.path("key.json"), fs::Permissions::from_mode(0o644)).unwrap();
    let text = startup_error(&mut pod.command(&server, &identity()));
    assert!(text.contains("0644") && text.contains("mainstay copy-key"), "{text}");
    fs::set_permissions(pod.path("key.json"), fs::Permissions::from_mode(0o600)).unwrap();
    fs::remove_dir(pod.path("state")).unwrap();
    let text = startup_error(&mut pod.command(&server, &identity()));
    assert!(text.contains("state"), "{text}");
}
