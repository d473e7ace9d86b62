//! `mainstay prepare` on the home of a `CometBFT` node.

mod last_start;
mod old_data;
mod solana;
mod validators;
mod volumes;
mod with_operator;

use std::{
    collections::BTreeMap,
    fs,
    os::unix::process::ExitStatusExt,
    path::{Path, PathBuf},
    process::{Command, ExitStatus},
};

use serde_json::{Value, json};
use tempfile::TempDir;

const STATE: &str = "data/priv_validator_state.json";
const CONFIG: &str = "config/config.toml";
const KEYS: [(&str, &str); 3] = [
    ("config/node_key.json", "node key"),
    ("config/priv_validator_key.json", "validator key"),
    (STATE, r#"{"height": "0", "round": 0, "step": 0}"#),
];
const DATA: [(&str, &str); 3] =
    [("data/blockstore.db/1.ldb", "blocks"), ("data/state.db/1.ldb", "state"), ("wasm/a", "code")];
const SETTINGS: &str =
    "moniker = \"mine\"\n\n[statesync]\n# Why.\nenable = false\nrpc_servers = \"\"\ntrust_height = 0\n";
/// Each notes that it has run, and overwrites the signing state, as public snapshots do.
const ARGUMENTS: [&str; 8] = [
    "--reset=data",
    "--reset=wasm",
    "--state-sync=config/config.toml",
    "--run=rollback=sh -c 'echo run >>../runs; echo 9 >data/priv_validator_state.json'",
    "--restore=download=sh -c 'echo run >>../runs; echo 9 >data/priv_validator_state.json; echo new >data/new'",
    "--restore=broken=sh -c 'echo 9 >data/priv_validator_state.json; echo new >data/new; exit 3'",
    "--restore=idle=true",
    "--restore=wipe=sh -c 'find . -mindepth 1 -delete; mkdir data; echo new >data/new'",
];

type Files = BTreeMap<String, String>;

struct Pod {
    folder: TempDir,
    arguments: Vec<String>,
}

fn read_all(root: &Path, folder: &Path, found: &mut Files) {
    for path in fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path()) {
        match fs::read_to_string(&path) {
            Ok(text) => drop(found.insert(path.strip_prefix(root).unwrap().display().to_string(), text)),
            Err(_) if path.ends_with(".mainstay") => {}
            Err(_) => read_all(root, &path, found),
        }
    }
}

fn files(lists: &[&[(&str, &str)]]) -> Files {
    lists.concat().into_iter().map(|(name, text)| (name.into(), text.into())).collect()
}

impl Pod {
    fn with_order(method: &str) -> Self {
        let pod = Self { folder: TempDir::new().unwrap(), arguments: ARGUMENTS.map(Into::into).into() };
        for (name, text) in KEYS.into_iter().chain(DATA).chain([(CONFIG, SETTINGS)]) {
            pod.write(&format!("home/{name}"), text);
        }
        pod.order(&json!({"method": method}));
        pod
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
    }

    fn with_arguments(self, arguments: &[&str]) -> Self {
        Self { arguments: arguments.iter().map(ToString::to_string).collect(), ..self }
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn add(&self, files: &[(&str, &str)]) {
        for (name, text) in files {
            self.write(&format!("home/{name}"), text);
        }
    }

    fn order_back(&self, id: &str, old_data: &str) {
        self.order(&json!({"id": id, "method": "putBack", "putBack": old_data}));
    }

    fn order(&self, fields: &Value) {
        let mut order = json!({"id": "a-1", "method": "reset", "expires": i32::MAX, "keepOldSeconds": 3600,
            "trustedBlock": {"height": 900, "hash": "AB12", "servers": ["http://10.0.0.1:26657"]}});
        order.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        self.write("orders/node-0", &order.to_string());
    }

    fn start_under(&self, wrapper: &[&str]) -> ExitStatus {
        let own = [env!("CARGO_BIN_EXE_mainstay"), "prepare", "--home=home", "--orders=orders", "--report=report"];
        // As in a pod that does not run as root, the rights of files count.
        let is_root = rustix::process::geteuid().is_root();
        let unprivileged = if is_root { &["setpriv", "--bounding-set=-all", "--inh-caps=-all"][..] } else { &[] };
        let words = [unprivileged, wrapper, &own].concat();
        let mut command = Command::new(words[0]);
        command.args(&words[1..]).args(&self.arguments).env("HOSTNAME", "node-0");
        command.current_dir(&self.folder).output().unwrap().status
    }

    fn report(&self) -> Value {
        serde_json::from_str(&self.read("report")).unwrap()
    }

    #[track_caller]
    fn assert_refused(&self, words: &str) {
        let (before, failure) = (self.files("home"), self.start());
        assert!(failure.as_ref().is_some_and(|why| why.contains(words)), "{failure:?} lacks {words:?}");
        assert_eq!(self.files("home"), before);
    }

    #[track_caller]
    fn assert_not_started(&self, words: &str) {
        let (started, report) = (self.start_under(&[]).success(), self.read("report"));
        assert!(!started && report.contains("its signing state is lost") && report.contains(words), "{report}");
    }

    /// Returns the failure in its report.
    fn start(&self) -> Option<String> {
        drop(fs::remove_file(self.path("report")));
        assert!(self.start_under(&[]).success());
        self.report()["failure"].as_str().map(Into::into)
    }

    /// Without the configuration.
    fn files(&self, folder: &str) -> Files {
        let mut found = Files::new();
        read_all(&self.path(folder), &self.path(folder), &mut found);
        found.retain(|name, _| !name.starts_with("config/config."));
        found
    }

    fn old_data(&self) -> Files {
        self.files("home/.mainstay/a-1/old")
    }

    fn runs(&self) -> usize {
        fs::read_to_string(self.path("runs")).unwrap_or_default().lines().count()
    }
}

#[test]
fn reset_keeps_keys_and_old_data_and_sets_up_state_sync_once() {
    let pod = Pod::with_order("reset");
    assert_eq!(pod.start(), None);
    assert_eq!((pod.files("home"), pod.old_data()), (files(&[&KEYS]), files(&[&DATA])));
    let expected = "moniker = \"mine\"\n\n[statesync]\n# Why.\nenable = true\nrpc_servers = \
        \"http://10.0.0.1:26657,http://10.0.0.1:26657\" # set by mainstay prepare\ntrust_height = 900\ntrust_hash = \"AB12\"\n";
    assert_eq!(fs::read_to_string(pod.path("home/config/config.toml")).unwrap(), expected);

    pod.write("home/data/new", "synced");
    assert_eq!(pod.start(), None);
    assert_eq!(pod.files("home"), files(&[&KEYS, &[("data/new", "synced")]]));
}

#[test]
fn folder_may_be_named_by_its_absolute_path() {
    let pod = Pod::with_order("reset");
    let home = pod.path("home").canonicalize().unwrap();
    let pod = pod.with_arguments(&[&format!("--reset={}/data", home.display()), "--reset=wasm"]);
    assert_eq!((pod.start(), pod.old_data()), (None, files(&[&DATA])));
    assert_eq!(pod.with_arguments(&["--reset=/elsewhere"]).start_under(&[]).code(), Some(2));
}

#[test]
fn node_does_not_take_the_identity_that_comes_with_a_snapshot() {
    let download = "--restore=download=sh -c 'mkdir data/geth; echo new | tee data/geth/nodekey data/geth/blocks'";
    let pod = Pod::with_order("download").with_arguments(&["--reset=data", "--reset=wasm", download]);
    assert_eq!((pod.start(), pod.files("home")), (None, files(&[&KEYS, &[("data/geth/blocks", "new\n")]])));
}

#[test]
fn archive_that_is_unpacked_at_the_wrong_level_fails_and_the_old_data_return() {
    let download = "--restore=download=cp -r ../snapshot/data data";
    let pod = Pod::with_order("download").with_arguments(&["--reset=data", download]);
    pod.write("snapshot/data/blockstore.db/9.ldb", "new blocks");
    pod.write(&format!("snapshot/{STATE}"), validators::SIGNED);
    pod.assert_refused("data/data/blockstore.db in place of data/blockstore.db");
}

#[test]
fn archive_that_is_unpacked_beside_the_data_fails_too() {
    let download =
        "--restore=download=sh -c 'echo new >data/archive.tar; mkdir state.db; echo new >state.db/9.ldb'";
    let pod = Pod::with_order("download").with_arguments(&["--reset=data", download]);
    assert!(pod.start().is_some_and(|why| why.contains("state.db in place of data/state.db")));
    assert_eq!(pod.read("home/data/state.db/1.ldb"), "state");
}

#[test]
fn full_node_does_not_take_the_signing_state_that_comes_with_a_snapshot() {
    let download = "--restore=download=cp -r ../snapshot/data .";
    let pod = Pod::with_order("download").with_arguments(&["--reset=data", "--reset=wasm", download]);
    for name in ["new", "backup/priv_validator_state.json", "vote_history-Other.bin"] {
        pod.write(&format!("snapshot/data/{name}"), validators::SIGNED);
    }
    assert_eq!((pod.start(), pod.files("home")), (None, files(&[&KEYS, &[("data/new", validators::SIGNED)]])));
}

#[test]
fn servers_of_the_owner_stay_and_those_of_an_earlier_reset_do_not() {
    for (line, stays) in
        [("rpc_servers = \"a,b\"", true), ("rpc_servers = \"a,b\" # set by mainstay prepare", false)]
    {
        let pod = Pod::with_order("reset");
        pod.write("home/config/config.toml", &format!("[statesync]\r\n{line}\r\n"));
        assert_eq!(pod.start(), None);
        assert_eq!(fs::read_to_string(pod.path("home/config/config.toml")).unwrap().contains("a,b"), stays);
    }
}

#[test]
fn order_that_cannot_be_carried_out_changes_nothing_and_says_why() {
    for (order, file, words) in [
        (json!({"expires": 1}), None, "expired"),
        (json!({"method": "other"}), None, "no command other"),
        (json!({"method": "broken"}), None, "exit status: 3"),
        (json!({"method": "idle"}), None, "has written no data"),
        (json!({"trustedBlock": null}), None, "no healthy node"),
        (json!({}), Some((STATE, r#"{"height": "7"}"#)), "signs"),
        (json!({"method": "rollback"}), Some((STATE, "")), "signs"),
        (json!({}), Some(("validators/slashing_protection.sqlite", "")), "signs"),
        (json!({}), Some(("data/tower-1_9-key.bin", "")), "signs"),
        (json!({}), Some(("chains/kusama/keystore/6772616e", "")), "signs"),
    ] {
        let pod = Pod::with_order("reset");
        pod.order(&order);
        if let Some((name, text)) = file {
            pod.write(&format!("home/{name}"), text);
        }
        let before = pod.files("home");
        assert!(pod.start().is_some_and(|failure| failure.contains(words)), "{order} {file:?}");
        assert_eq!((pod.files("home"), pod.runs()), (before, 0), "{order}");
    }
}

#[test]
fn keys_and_signing_state_are_found_behind_links() {
    for (state, failure) in [(KEYS[2].1, false), (r#"{"height": "55"}"#, true)] {
        let pod = Pod::with_order("reset");
        pod.write(&format!("home/{STATE}"), state);
        fs::rename(pod.path("home/data"), pod.path("elsewhere")).unwrap();
        std::os::unix::fs::symlink("../elsewhere", pod.path("home/data")).unwrap();
        assert_eq!(pod.start().is_some(), failure);
        let left = pod.files("elsewhere");
        assert_eq!((left["priv_validator_state.json"].as_str(), left.len()), (state, if failure { 3 } else { 1 }));
    }
}

#[test]
fn command_that_empties_the_volume_costs_neither_keys_nor_old_data() {
    let pod = Pod::with_order("wipe");
    assert_eq!(pod.start(), None);
    assert_eq!((pod.files("home"), pod.old_data()), (files(&[&KEYS, &[("data/new", "new\n")]]), files(&[&DATA])));
    assert_eq!(pod.read("home/config/config.toml"), SETTINGS);
}

#[test]
fn keys_return_after_a_command_that_empties_the_volume_by_force() {
    let wipe = "--restore=wipe=sh -c 'chmod -R u+rwx .; find . -mindepth 1 -delete'";
    let pod = Pod::with_order("wipe").with_arguments(&["--reset=data", wipe]);
    assert!(pod.start().is_some_and(|failure| failure.contains("has deleted the folder .mainstay")));
    assert_eq!(pod.files("home"), files(&[&KEYS]));
}

#[test]
fn node_starts_as_it_is_without_a_readable_order() {
    for order in
        [None, Some("{"), Some(r#"{"id": "../x", "method": "reset", "expires": 9999999999, "keepOldSeconds": 1}"#)]
    {
        let pod = Pod::with_order("reset");
        fs::remove_dir_all(pod.path("orders")).unwrap();
        if let Some(text) = order {
            pod.write("orders/node-0", text);
        }
        assert_eq!((pod.start(), pod.files("home")), (None, files(&[&KEYS, &DATA])));
        assert!(!pod.path("home/.mainstay").exists());
    }
}

/// Calls `check` with a pod whose init container was killed, once for each system call that changes anything.
fn kill_at_every_change(method: &str, check: impl Fn(&Pod, &str)) {
    kill_at_every_change_of(|| Pod::with_order(method), check);
}

fn kill_at_every_change_of(make: impl Fn() -> Pod, check: impl Fn(&Pod, &str)) {
    let mut kills = 0;
    for calls in [
        "mkdir,mkdirat",
        "rename,renameat",
        "unlink",
        "unlinkat",
        "write",
        "fsync",
        "fchmod",
        "chmod,fchmodat",
        "rmdir",
        "wait4",
    ] {
        for number in 1.. {
            let (pod, calls) = (make(), format!("?{}", calls.replace(',', ",?")));
            let kill = format!("--inject={calls}:signal=KILL:when={number}");
            // `cat` ends once a command that has outlived its parent has ended too.
            let wrapper = ["bash", "-c", "set -o pipefail; \"$@\" | cat", "bash", "strace", "-o/dev/null", &kill];
            let status = pod.start_under(&wrapper);
            if status.success() {
                break;
            }
            assert_eq!(status.code().or(status.signal()), Some(137));
            check(&pod, &kill);
            kills += 1;
        }
    }
    println!("killed at {kills} system calls");
    assert!(kills > 20);
}

#[test]
#[ignore = "needs strace"]
fn killed_at_every_change_it_ends_at_its_next_start() {
    kill_at_every_change("reset", |pod, kill| {
        assert_eq!(
            (pod.start(), pod.files("home"), pod.old_data()),
            (None, files(&[&KEYS]), files(&[&DATA])),
            "{kill}"
        );
        assert!(fs::read_to_string(pod.path("home/config/config.toml")).unwrap().contains("AB12"), "{kill}");
    });
    kill_at_every_change("download", |pod, kill| {
        let new = files(&[&KEYS, &[("data/new", "new\n")]]);
        assert_eq!((pod.start(), pod.files("home"), pod.old_data()), (None, new, files(&[&DATA])), "{kill}");
    });
    kill_at_every_change("broken", |pod, kill| {
        assert_eq!((pod.start().is_some(), pod.files("home")), (true, files(&[&KEYS, &DATA])), "{kill}");
    });
    kill_at_every_change("rollback", |pod, kill| {
        let failure = pod.start();
        assert!(pod.runs() == 1 || (pod.runs() == 0 && failure.is_some()), "{kill}: {} runs", pod.runs());
        assert_eq!(pod.files("home"), files(&[&KEYS, &DATA]), "{kill}");
    });
}

#[test]
#[ignore = "needs strace"]
fn killed_at_every_change_it_leaves_whole_data_if_the_order_is_withdrawn() {
    kill_at_every_change("download", |pod, kill| {
        fs::remove_file(pod.path("orders/node-0")).unwrap();
        pod.start();
        let (found, old) = ((pod.files("home"), pod.old_data()), files(&[&DATA]));
        let is_done = found == (files(&[&KEYS, &[("data/new", "new\n")]]), old);
        assert!(is_done || found == (files(&[&KEYS, &DATA]), Files::new()), "{kill}: {found:?}");
    });
}
