//! The signing state of Agave: a vote history, a tower, or both.

use super::{
    validators::{METHODS, validator},
    *,
};

const TOWER: &str = "data/tower-1_9-Ab12.bin";
const HISTORY: &str = "data/vote_history-Ab12.bin";
const OF_ANOTHER: &str = "data/vote_history-Other.bin";

/// With one vote, and zeros for the signature and all other fields.
fn encode(name: &str, slot: u64, size: usize) -> Vec<u8> {
    let before_votes = if name.contains("tower") { 113 } else { 32 };
    let data = [&vec![0; before_votes][..], &1_u64.to_le_bytes(), &slot.to_le_bytes(), &vec![0; size]].concat();
    [&[0; 68][..], &(data.len() as u64).to_le_bytes(), &data].concat()
}

fn vote(pod: &Pod, folder: &str, name: &str, slot: u64) {
    fs::write(pod.path(&format!("{folder}/{name}")), encode(name, slot, 16)).unwrap();
}

/// Its snapshot has older files of its identity, and one of another.
fn with_files(method: &str, own: &[&str]) -> Pod {
    let pod = validator(method);
    for folder in ["home/config", &format!("home/{STATE}"), &format!("snapshot/{STATE}")].map(|of| pod.path(of)) {
        fs::remove_file(&folder).or_else(|_| fs::remove_dir_all(&folder)).unwrap();
    }
    for name in own {
        vote(&pod, "home", name, 5000);
    }
    for name in [TOWER, HISTORY, OF_ANOTHER] {
        vote(&pod, "snapshot", name, 4000);
    }
    pod
}

fn has_own_votes(pod: &Pod, own: &[&str]) -> bool {
    own.iter().all(|name| fs::read(pod.path(&format!("home/{name}"))).ok() == Some(encode(name, 5000, 16)))
}

fn started_once(own: &[&str]) -> Pod {
    let pod = with_files("reset", own);
    fs::remove_file(pod.path("orders/node-0")).unwrap();
    assert_eq!(pod.start(), None);
    pod
}

#[test]
fn own_files_outlast_every_method_and_those_of_a_snapshot_are_deleted() {
    for own in [&[HISTORY][..], &[TOWER], &[HISTORY, TOWER]] {
        for method in METHODS {
            let pod = with_files(method, own);
            assert_eq!(
                (pod.start().is_some(), has_own_votes(&pod, own)),
                (method == "broken", true),
                "{method} {own:?}"
            );
            assert!(pod.report()["signs"].is_string());
            let mut foreign = [TOWER, HISTORY, OF_ANOTHER].into_iter().filter(|name| !own.contains(name));
            assert!(method == "rollback" || !foreign.any(|name| pod.path("home").join(name).exists()), "{method}");
        }
    }
}

#[test]
fn long_vote_history_is_kept_and_one_that_cannot_be_copied_blocks_the_step() {
    for (size, is_refused) in [(5 << 20, false), (33 << 20, true)] {
        let (pod, long) = (with_files("download", &[]), encode(HISTORY, 5000, size));
        fs::write(pod.path("home").join(HISTORY), &long).unwrap();
        assert_eq!(pod.start().is_some_and(|why| why.contains("too large")), is_refused);
        assert!(fs::read(pod.path("home").join(HISTORY)).unwrap() == long);
    }
}

#[test]
fn validator_does_not_start_with_older_votes_or_without_them() {
    for own in [&[HISTORY][..], &[TOWER], &[HISTORY, TOWER]] {
        let pod = started_once(own);
        vote(&pod, "home", own[0], 4000);
        vote(&pod, "home", OF_ANOTHER, 9000);
        pod.assert_not_started("is at 4000, and was at 5000");
        fs::remove_file(pod.path("home").join(own[0])).unwrap();
        pod.assert_not_started("is missing");
        assert_eq!(pod.with_arguments(&["--reset=data", "--forget-height=5000"]).start(), None);
    }
}

#[test]
fn tower_and_the_files_of_a_former_identity_may_go_once_they_are_outdated() {
    let pod = with_files("reset", &[TOWER]);
    vote(&pod, "home", OF_ANOTHER, 100);
    assert_eq!(pod.start(), None);
    vote(&pod, "home", HISTORY, 6000);
    for name in [TOWER, OF_ANOTHER] {
        fs::remove_file(pod.path("home").join(name)).unwrap();
    }
    assert_eq!(pod.start(), None);
    pod.add(&[(HISTORY, "a later format")]);
    assert_eq!(pod.start(), None);
}

#[test]
fn unfinished_order_does_not_take_back_votes_that_were_cast_without_the_init_container() {
    let kill = "--restore=download=sh -c 'kill -9 $PPID'";
    let pod = with_files("download", &[HISTORY]).with_arguments(&["--reset=data", kill]);
    assert!(!pod.start_under(&[]).success());
    vote(&pod, "home", HISTORY, 6000);
    fs::remove_file(pod.path("orders/node-0")).unwrap();
    assert_eq!(
        (pod.start(), fs::read(pod.path("home").join(HISTORY)).unwrap()),
        (None, encode(HISTORY, 6000, 16))
    );
}

fn kill_at_every_change_with(own: &[&str]) {
    let kills = std::cell::Cell::new(0);
    for method in ["reset", "download", "wipe"] {
        let check = |pod: &Pod, kill: &str| {
            if kills.replace(kills.get() + 1) % 2 == 0 {
                fs::remove_file(pod.path("orders/node-0")).unwrap();
            }
            pod.start();
            assert!(has_own_votes(pod, own), "{method} {kill}");
            let has_tower = pod.path("home").join(TOWER).exists();
            assert!(
                has_tower == own.contains(&TOWER) && !pod.path("home").join(OF_ANOTHER).exists(),
                "{method} {kill}"
            );
        };
        kill_at_every_change_of(|| with_files(method, own), check);
    }
}

#[test]
#[ignore = "needs strace"]
fn killed_at_every_change_it_keeps_a_vote_history() {
    kill_at_every_change_with(&[HISTORY]);
}

#[test]
#[ignore = "needs strace"]
fn killed_at_every_change_it_keeps_a_vote_history_beside_a_tower() {
    kill_at_every_change_with(&[HISTORY, TOWER]);
}
