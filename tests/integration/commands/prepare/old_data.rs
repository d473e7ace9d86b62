//! When old data go, and how they return.

use std::os::unix::fs::MetadataExt;

use super::*;

const NEW: [(&str, &str); 1] = [("data/blockstore.db/1.ldb", "synced")];

fn after_reset() -> Pod {
    let pod = Pod::with_order("reset");
    pod.order(&json!({"keepOldSeconds": 0}));
    assert_eq!(pod.start(), None);
    pod.add(&NEW);
    pod
}

#[test]
fn they_go_only_when_a_confirmation_is_due_and_the_order_is_not_repeated() {
    let pod = after_reset();
    for (confirmation, stay) in [
        (None, true),
        (Some(json!("soon")), true),
        (Some(json!({"deleteAfter": i32::MAX})), true),
        (Some(json!({"deleteAfter": 1})), false),
        (None, false),
    ] {
        if let Some(confirmation) = confirmation {
            pod.write("orders/confirmed_a-1", &confirmation.to_string());
        }
        assert_eq!((pod.start(), pod.files("home")), (None, files(&[&KEYS, &NEW])));
        assert_eq!(pod.old_data(), if stay { files(&[&DATA]) } else { Files::new() });
    }
}

#[test]
fn they_return_even_if_their_time_is_over_and_so_does_what_they_replace() {
    let pod = after_reset();
    pod.write("orders/confirmed_a-1", r#"{"deleteAfter": 1}"#);
    for (id, wanted, data) in [("b", "a-1", &DATA[..]), ("b", "a-1", &DATA), ("c", "b", &NEW)] {
        pod.order_back(id, wanted);
        assert_eq!((pod.start(), pod.files("home")), (None, files(&[&KEYS, data])));
    }
    pod.order_back("d", "a-1");
    pod.assert_refused("no old data a-1");
}

#[test]
fn those_of_0_2_0_stay_and_return_with_the_settings_among_them() {
    let (pod, record) = (Pod::with_order("reset"), "home/.mainstay/a-1/record.json");
    pod.write(record, r#"{"id":"a-1","stage":"done","folders":["data"],"kept":[],"keepUntil":1,"failure":null}"#);
    let old = [("data/state.db/1.ldb", "old"), ("data/own.toml", "mine = 1")];
    for (name, text) in old {
        pod.write(&format!("home/.mainstay/a-1/old/{name}"), text);
    }
    pod.add(&[("data/own.toml", "default = 1")]);
    pod.start();
    // A container of 0.2.0 may still sweep.
    assert!(pod.read(record).contains(&format!(r#""keepUntil":{}"#, i64::MAX)));
    pod.order_back("b", "a-1");
    assert_eq!((pod.start(), pod.files("home")), (None, files(&[&KEYS, &old, &DATA[2..]])));
}

#[test]
fn no_later_order_costs_them() {
    for method in ["reset", "download", "broken", "rollback", "wipe"] {
        let pod = after_reset();
        pod.order(&json!({"id": "a-2", "method": method}));
        pod.start();
        pod.write("orders/confirmed_a-2", r#"{"deleteAfter": 1}"#);
        pod.order_back("b", "a-1");
        assert_eq!((pod.start(), pod.files("home")), (None, files(&[&KEYS, &DATA])), "{method}");
    }
}

#[test]
fn command_on_the_data_can_be_undone() {
    for (folder, code) in [("--reset=data", 0), ("--reset=data", 1), ("--keep=other", 0), ("--keep=other", 1)] {
        let run =
            format!("--run=fix=sh -c 'rm -r data/state.db; echo bad >data/blockstore.db/1.ldb; exit {code}'");
        let pod = Pod::with_order("fix").with_arguments(&[folder, &run]);
        pod.add(&[("data/state.db/2.ldb", &"x".repeat(1 << 20))]);
        let inode = || fs::metadata(pod.path("home/data/state.db/2.ldb")).unwrap().ino();
        let before = (pod.files("home"), inode());
        assert_eq!(pod.start().is_none(), code == 0);
        if code == 0 {
            assert!(!pod.path("home/data/state.db").exists());
            pod.order_back("b", "a-1");
            assert_eq!(pod.start(), None);
        }
        assert!((pod.files("home"), inode()) == before, "{folder} {code}");
    }
}

#[test]
fn those_of_an_archive_go_only_if_a_user_says_so() {
    let pod = Pod::with_order("download");
    pod.add(&[("config/app.toml", "pruning = \"nothing\"")]);
    assert_eq!(pod.start(), None);
    for by_user in [false, true] {
        pod.write("orders/confirmed_a-1", &json!({"deleteAfter": 1, "byUser": by_user}).to_string());
        pod.start();
        assert_eq!(pod.old_data().is_empty(), by_user);
    }
}

#[test]
fn those_that_may_have_a_history_are_not_given_up_for_room_or_after_a_success() {
    for (settings, by_spec) in [("receipt-retention = 0", false), ("", true)] {
        let start = |more: &[&str]| {
            let pod = Pod::with_order("download").with_arguments(&[&ARGUMENTS[..], more].concat());
            pod.add(&[("config/own.toml", settings)]);
            pod.order(&json!({"method": "download", "mayHaveHistory": by_spec}));
            (pod.start(), pod)
        };
        assert!(start(&["--new-size=900Pi", "--delete-if-full"]).0.is_some_and(|why| why.contains("free space")));
        let (_, pod) = start(&[]);
        pod.write("orders/confirmed_a-1", &json!({"deleteAfter": 1}).to_string());
        pod.start();
        assert!(!pod.old_data().is_empty(), "{settings}");
    }
}

#[test]
fn without_room_they_are_given_up_only_with_consent() {
    let start = |arguments: &[&str]| {
        let pod = Pod::with_order("reset").with_arguments(&[&ARGUMENTS[..2], arguments].concat());
        (pod.start().is_some_and(|why| why.contains("free space")), pod.files("home"), pod.old_data())
    };
    assert_eq!(start(&["--new-size=900Pi"]), (true, files(&[&KEYS, &DATA]), Files::new()));
    assert_eq!(start(&["--new-size=900Pi", "--delete-if-full"]), (false, files(&[&KEYS]), Files::new()));
    assert_eq!(start(&["--delete-if-full"]), (false, files(&[&KEYS]), files(&[&DATA])));
}

#[test]
fn trial_never_gives_them_up() {
    let pod = Pod::with_order("reset")
        .with_arguments(&[&ARGUMENTS[..2], &["--new-size=900Pi", "--delete-if-full"]].concat());
    pod.order(&serde_json::json!({"method": "reset", "trial": true}));
    pod.assert_refused("may be sound");
}

struct SmallDisk(PathBuf);

impl SmallDisk {
    fn mount(at: PathBuf) -> Self {
        fs::create_dir_all(&at).unwrap();
        assert!(
            Command::new("mount").args(["-ttmpfs", "-osize=10m", "tmpfs"]).arg(&at).status().unwrap().success()
        );
        Self(at)
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        drop(Command::new("umount").arg(&self.0).status());
    }
}

#[test]
#[ignore = "needs root, to mount a small disk"]
fn disk_that_is_over_half_full_is_refused_and_they_return_on_a_full_one() {
    for (mount, file) in [("home", "data/db/1"), ("home/data/ancient", "data/ancient/1")] {
        let pod = Pod::with_order("reset").with_arguments(&["--reset=data"]);
        let _disk = SmallDisk::mount(pod.path(mount));
        pod.add(&[(file, &"o".repeat(6 << 20))]);
        pod.assert_refused("lacks 3Mi of free space");

        pod.add(&[(file, &"o".repeat(4 << 20))]);
        let before = pod.files("home");
        assert_eq!((pod.start(), pod.files("home").get(file)), (None, None));
        pod.add(&[(file, "")]);
        fs::write(pod.path("home").join(file), "n".repeat(9 << 20)).unwrap_err();
        pod.order_back("b", "a-1");
        assert_eq!(pod.start(), None);
        assert_eq!(pod.files("home"), before);
    }
}

#[test]
#[ignore = "needs strace"]
fn killed_at_every_change_they_return_whole() {
    let ordered_back = || {
        let pod = after_reset();
        pod.order_back("b", "a-1");
        pod
    };
    kill_at_every_change_of(ordered_back, |pod, kill| {
        let found = (pod.start(), pod.files("home"), pod.files("home/.mainstay/b/old"));
        assert_eq!(found, (None, files(&[&KEYS, &DATA]), files(&[&NEW])), "{kill}");
    });
    let due = || {
        let pod = after_reset();
        pod.write("orders/confirmed_a-1", r#"{"deleteAfter": 1}"#);
        pod
    };
    kill_at_every_change_of(due, |pod, kill| {
        pod.order_back("b", "a-1");
        let data = if pod.start().is_none() { &DATA[..] } else { &NEW };
        assert_eq!(pod.files("home"), files(&[&KEYS, data]), "{kill}");
    });
}
