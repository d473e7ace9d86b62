//! A validator gets new data, and keeps its signing state byte for byte.

use super::*;

/// As `CometBFT` writes it.
pub const SIGNED: &str =
    "{\n  \"height\": \"5000\",\n  \"round\": 1,\n  \"step\": 3,\n  \"signature\": \"c2ln\"\n}";
pub const OLDER: &str = r#"{"height": "4000", "round": 0, "step": 3}"#;
/// Each unpacks a snapshot with an older state. One fails, and one first deletes all that it can.
pub const COMMANDS: [&str; 5] = [
    "--reset=data",
    "--restore=download=cp -r ../snapshot/data .",
    "--restore=broken=sh -c 'cp -r ../snapshot/data .; exit 3'",
    "--restore=wipe=sh -c 'rm -rf data .mainstay; cp -r ../snapshot/data .'",
    "--run=rollback=cp -r ../snapshot/data .",
];
pub const METHODS: [&str; 5] = ["reset", "download", "broken", "wipe", "rollback"];

pub fn validator(method: &str) -> Pod {
    let pod = Pod::with_order(method).with_arguments(&COMMANDS);
    pod.add(&[(STATE, SIGNED)]);
    pod.write(&format!("snapshot/{STATE}"), OLDER);
    pod.write("snapshot/data/blockstore.db/9.ldb", "new blocks");
    pod.order(&json!({"method": method, "signingState": "File"}));
    pod
}

pub fn read_state(pod: &Pod) -> String {
    pod.read(&format!("home/{STATE}"))
}

#[test]
fn own_state_outlasts_every_method_and_only_with_an_order_that_knows_of_it() {
    for method in METHODS {
        let pod = validator(method);
        assert_eq!((pod.start().is_some(), read_state(&pod)), (method == "broken", SIGNED.into()), "{method}");
        assert_eq!(pod.path("home/data/blockstore.db/9.ldb").exists(), !["reset", "broken"].contains(&method));
        let pod = validator(method);
        pod.order(&json!({"method": method}));
        pod.assert_refused("shows that this node signs");
    }
}

#[test]
fn node_does_not_start_until_a_lost_state_is_back_also_without_the_order() {
    for lost in [None, Some(""), Some("{\"height\": \"50"), Some(KEYS[2].1)] {
        let pod = validator("download");
        fs::remove_file(pod.path(&format!("home/{STATE}"))).unwrap();
        if let Some(text) = lost {
            pod.add(&[(STATE, text)]);
        }
        let before = pod.files("home");
        assert!(!pod.start_under(&[]).success() && pod.files("home") == before, "{lost:?}");
        assert!(pod.read("report").contains("its signing state is lost"), "{}", pod.read("report"));

        fs::remove_file(pod.path("orders/node-0")).unwrap();
        pod.add(&[KEYS[2]]);
        assert!(!pod.start_under(&[]).success(), "a chart has made an empty state");
        pod.add(&[(STATE, SIGNED)]);
        assert_eq!(pod.start(), None);
    }
}

/// As `tar` does it, which replaces links.
const UNPACK: &str = "--restore=download=sh -c 'tar -cC ../snapshot data | tar -x; $AFTER'";

fn move_behind_a_link(pod: &Pod, path: &str, place: &str, target: &str) {
    fs::create_dir_all(pod.path(place).parent().unwrap()).unwrap();
    fs::rename(pod.path(path), pod.path(place)).unwrap();
    std::os::unix::fs::symlink(target, pod.path(path)).unwrap();
}

#[test]
fn archive_that_replaces_a_link_brings_no_older_state_also_if_the_init_container_is_killed() {
    let state = format!("home/{STATE}");
    for (path, place, target) in [
        ("home/data", "home/disk/data", "disk/data"),
        ("home/data", "elsewhere", "../elsewhere"),
        (&state, "home/state/priv_validator_state.json", "../state/priv_validator_state.json"),
        (&state, "safe/priv_validator_state.json", "../../safe/priv_validator_state.json"),
    ] {
        for (after, withdraws) in [("true", false), ("kill -9 $PPID", false), ("kill -9 $PPID", true)] {
            let pod = validator("download").with_arguments(&["--reset=data", &UNPACK.replace("$AFTER", after)]);
            move_behind_a_link(&pod, path, place, target);
            if withdraws {
                assert!(!pod.start_under(&[]).success());
                fs::remove_file(pod.path("orders/node-0")).unwrap();
            }
            assert!((0..5).any(|_| pod.start_under(&[]).success()), "{place} {after}: {}", pod.read("report"));
            assert_eq!(read_state(&pod), SIGNED, "{place} {after}");
            assert_eq!(fs::read_link(pod.path(path)).unwrap(), Path::new(target), "{place} {after}");
            let has_new_data = after == "true" && path == state;
            let blocks =
                if has_new_data { "home/data/blockstore.db/9.ldb" } else { "home/data/blockstore.db/1.ldb" };
            assert!(pod.path(blocks).exists(), "{place} {after}: {}", pod.read("report"));
        }
    }
}

#[test]
fn state_that_is_overwritten_through_a_link_returns_behind_that_link() {
    let (pod, state) = (validator("download"), format!("home/{STATE}"));
    move_behind_a_link(&pod, &state, "safe/priv_validator_state.json", "../../safe/priv_validator_state.json");
    assert_eq!((pod.start(), pod.read("safe/priv_validator_state.json")), (None, SIGNED.into()));
    assert!(pod.path(&state).is_symlink());
}

#[test]
fn backup_does_not_stand_in_for_the_state() {
    for backup in ["priv_validator_state.json", "backup/data/priv_validator_state.json"] {
        let pod = validator("download");
        pod.add(&[(backup, OLDER), ("backup/config/config.toml", SETTINGS), KEYS[2]]);
        assert!(!pod.start_under(&[]).success(), "{backup}");
        assert!(pod.read("report").contains("lost: data/priv_validator_state.json is at height 0"));
    }
}

#[test]
fn configuration_of_a_snapshot_does_not_lead_to_another_state() {
    let pod = validator("download").with_arguments(&["--reset=data", "--restore=download=cp -r ../snapshot/. ."]);
    pod.write(&format!("snapshot/{CONFIG}"), "priv_validator_state_file = \"data/other.json\"\n");
    assert_eq!((pod.start(), pod.read(&format!("home/{CONFIG}"))), (None, SETTINGS.into()));
}

#[test]
fn state_under_another_name_blocks_the_step_and_lets_the_node_start() {
    let pod = validator("download");
    fs::rename(pod.path(&format!("home/{STATE}")), pod.path("home/data/signed.json")).unwrap();
    pod.add(&[(CONFIG, "priv_validator_state_file = \"data/signed.json\"\n")]);
    pod.assert_refused("data/signed.json shows that this node signs");
}

#[test]
fn node_does_not_start_if_its_state_cannot_be_put_back() {
    let block =
        "--restore=download=sh -c 'rm data/priv_validator_state.json; mkdir -p data/priv_validator_state.json/in'";
    let pod = validator("download").with_arguments(&["--reset=data", block]);
    assert!(!pod.start_under(&[]).success() && !pod.start_under(&[]).success());
    fs::remove_dir_all(pod.path(&format!("home/{STATE}"))).unwrap();
    pod.start();
    assert_eq!(read_state(&pod), SIGNED);
}

#[test]
fn unfinished_order_does_not_take_back_what_was_signed_without_the_init_container() {
    let pod = validator("download").with_arguments(&["--reset=data", "--restore=download=sh -c 'kill -9 $PPID'"]);
    assert!(!pod.start_under(&[]).success());
    let newer = SIGNED.replace("5000", "6000");
    pod.add(&[(STATE, &newer)]);
    fs::remove_file(pod.path("orders/node-0")).unwrap();
    assert_eq!((pod.start(), read_state(&pod)), (None, newer));
}

#[test]
fn node_with_a_remote_signer_is_reset_unless_the_volume_has_the_state_of_that_signer() {
    let start = |more: &[(&str, &str)]| {
        let pod = Pod::with_order("reset").with_arguments(&["--reset=data"]);
        pod.add(&[(CONFIG, "priv_validator_laddr = \"tcp://0.0.0.0:26659\"\n")]);
        pod.add(more);
        pod.order(&json!({"signingState": "Remote"}));
        (pod.start().is_none(), pod.report()["signingState"].take())
    };
    assert_eq!(start(&[]), (true, json!("Remote")));
    assert_eq!(start(&[("data/tmkms/hub-consensus.json", OLDER)]), (false, Value::Null));
}

#[test]
#[ignore = "needs strace"]
fn killed_at_every_change_the_node_starts_only_with_its_own_state() {
    let random = std::cell::RefCell::new(fastrand::Rng::with_seed(1));
    for method in METHODS {
        let check = |pod: &Pod, kill: &str| {
            let mut random = random.borrow_mut();
            // The next start may be killed too, and the order may be withdrawn before it or after it.
            let calls = ["write", "fsync", "?rename,?renameat", "?unlink,?unlinkat"][random.usize(..4)];
            let again = format!("--inject={calls}:signal=KILL:when={}", random.u8(1..8));
            let wrapper = ["bash", "-c", "set -o pipefail; \"$@\" | cat", "bash", "strace", "-o/dev/null", &again];
            for wrapper in [&wrapper[..], &[]] {
                if random.u8(..3) == 0 {
                    drop(fs::remove_file(pod.path("orders/node-0")));
                }
                let starts = pod.start_under(wrapper).success();
                assert!(starts || !wrapper.is_empty(), "{method} {kill} {again}: {}", pod.read("report"));
                assert!(!starts || read_state(pod) == SIGNED, "{method} {kill} {again}");
            }
        };
        kill_at_every_change_of(|| validator(method), check);
    }
}

#[test]
#[ignore = "needs root"]
fn command_of_root_cannot_delete_the_copy_before_a_kill() {
    let wipe = "--restore=wipe=sh -c 'rm -rf data .mainstay; cp -r ../snapshot/data .; kill -9 $PPID'";
    let pod = validator("wipe").with_arguments(&["--reset=data", wipe]);
    let mut as_root = Command::new(env!("CARGO_BIN_EXE_mainstay"));
    as_root
        .args(["prepare", "--home=home", "--orders=orders", "--report=report", "--pod=node-0"])
        .args(&pod.arguments);
    assert_eq!(as_root.current_dir(&pod.folder).output().unwrap().status.signal(), Some(9));
    fs::remove_file(pod.path("orders/node-0")).unwrap();
    assert_eq!((pod.start(), read_state(&pod)), (None, SIGNED.into()));
}
