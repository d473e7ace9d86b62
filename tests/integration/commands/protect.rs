//! `mainstay protect` with manifests: what it prints, and what it refuses.

use std::{env, fs};

use mainstay_test_support::{chart::documents, repository};
use serde_json::{Value, json};

mod key_steps;
mod tmkms;

use super::runner::{Cli, Output};

const POD: &str = "/spec/template/spec";
const NODE: &str = "/spec/template/spec/containers/0";
const INIT: &str = "/spec/template/spec/initContainers/0";

fn read_example(file: &str) -> String {
    fs::read_to_string(repository("examples/validator-failover").join(file)).unwrap()
}

/// Each change sets a field of the example's `StatefulSet`.
fn change_example(changes: &[(&str, &str, Value)]) -> Vec<Value> {
    let mut objects = documents(&read_example("validator.yaml"));
    for (path, field, value) in changes {
        objects[3].pointer_mut(path).unwrap()[*field] = value.clone();
    }
    objects
}

async fn protect_keys(objects: &[Value], keys: &str, flags: &str) -> Output {
    let folder = tempfile::tempdir().unwrap();
    fs::write(
        folder.path().join("all.json"),
        json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string(),
    )
    .unwrap();
    fs::write(folder.path().join("keys"), keys).unwrap();
    let at = folder.path().display();
    Cli::without_cluster()
        .run_line(&format!(
            "protect statefulset/val -f {at}/all.json --public-keys {at}/keys --image mainstay:0.5.0 {flags}"
        ))
        .await
}

async fn protect(objects: &[Value], flags: &str) -> Output {
    protect_keys(objects, &read_example("public-key.txt"), flags).await
}

fn find(output: &Output, kind: &str) -> Value {
    documents(&output.assert_prints(0, kind).stdout).into_iter().find(|object| object["kind"] == kind).unwrap()
}

async fn check(manifests: &str) -> Output {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, [&change_example(&[])[0].to_string(), manifests].join("\n---\n")).unwrap();
    Cli::without_cluster().run(&["check", file.path().to_str().unwrap()]).await
}

#[tokio::test]
async fn example_is_its_output() {
    let printed = protect(&change_example(&[]), "").await;
    printed.assert_prints(0, "FailoverGroup");
    if env::var_os("UPDATE_DOCS").is_some() {
        fs::write(repository("examples/validator-failover/group.yaml"), &printed.stdout).unwrap();
    }
    assert_eq!(printed.stdout, read_example("group.yaml"), "run `make generate`");
}

#[tokio::test]
async fn check_warns_of_each_change_that_makes_the_group_slower() {
    let printed = protect(&change_example(&[]), "").await.stdout;
    let unchanged = check(&printed).await;
    for (from, to, warning) in [
        ("first: true", "first: false", "slower than a restart"),
        ("    restart: {}\n", "", "hangs stays so"),
        ("window: 20", "window: 200", "up to 20 minutes"),
        (
            "  mode: Enforce\n",
            "  mode: Enforce\n  guard: {budget: [{actions: 2, per: 1h}]}\n",
            "fit standby would wait",
        ),
    ] {
        check(&printed.replace(from, to)).await.assert_prints(0, warning);
        assert!(unchanged.code == Some(0) && !unchanged.stdout.contains(warning), "{unchanged:?}");
    }
}

#[tokio::test]
async fn resync_is_printed_only_where_a_reset_empties_the_right_data_and_loses_no_archive() {
    let read_sources =
        |printed: &Output| find(printed, "NodeHealthPolicy")["spec"]["remediation"]["resync"]["from"].clone();
    for flag in ["--pruning=nothing", "--db_dir=/other"] {
        let printed =
            protect(&change_example(&[(NODE, "args", json!(["node", "--home=/home/node", flag]))]), "").await;
        assert!(read_sources(&printed).is_null() && !printed.stdout.contains("mainstay-prepare"), "{flag}");
    }
    let mut objects = change_example(&[]);
    objects[1]["spec"]["remediation"] = json!({"resync": {"from": [{"snapshot": {}}]}});
    assert_eq!(read_sources(&protect(&objects, "").await), json!([{"snapshot": {}}, {"prepare": "reset"}]));

    // The ConfigMap of its orders does not exist yet.
    let mut objects = change_example(&[
        (INIT, "name", json!("mainstay-prepare")),
        (INIT, "volumeMounts", json!([{"name": "chain", "mountPath": "/etc/mainstay-resync"}])),
    ]);
    objects[3].pointer_mut(POD).unwrap()["volumes"][0]["configMap"]["name"] = json!("mainstay-resync");
    assert_eq!(read_sources(&protect(&objects, "").await), Value::Null);
}

#[tokio::test]
async fn every_other_way_to_the_key_is_refused() {
    let secret = |name: &str| json!([{"name": "A", "valueFrom": {"secretKeyRef": {"name": name, "key": "a"}}}]);
    let volumes =
        |kind: &str| json!([{"name": "key", "secret": {"secretName": "val-key"}}, {"name": "home", kind: {}}]);
    for (path, field, value, obstacle) in [
        (INIT, "command", json!(["wget", "http://x/priv_validator_key.json"]), "handles a key file"),
        (INIT, "volumeMounts", json!([{"name": "key", "mountPath": "/chain"}]), "line 1 of its command"),
        (INIT, "env", secret("val-key"), "which has the key"),
        (INIT, "env", secret("cloud"), "--other-secret cloud"),
        (INIT, "command", json!(["cometbft", "start"]), "may sign too"),
        (INIT, "envFrom", json!([{"configMapRef": {"name": "absent"}}]), "was not found"),
        (
            "/spec/template/metadata",
            "annotations",
            json!({"vault.hashicorp.com/agent-inject": "true"}),
            "injected agent",
        ),
        ("/spec/volumeClaimTemplates/0/spec", "dataSource", json!({"name": "home-val-0"}), "cloned volume"),
        (POD, "volumes", volumes("hostPath"), "the same files"),
        (POD, "volumes", volumes("csi"), "the same files"),
        (NODE, "command", json!(["/entrypoint.sh"]), "flags reach the program"),
        (NODE, "args", json!(["sh", "-c", "cometbft node | tee log"]), "flags reach the program"),
        (NODE, "args", json!(["node", "--priv_validator_laddr", "tcp://:1234"]), "has a remote signer"),
        (
            POD,
            "initContainers",
            json!([{"name": "old", "image": "other", "args": ["start"], "volumeMounts": [{"name": "home", "mountPath": "/h"}]}]),
            "may sign too",
        ),
        (NODE, "volumeMounts", json!([]), "--key-secret"),
    ] {
        assert_eq!(
            protect(&change_example(&[(path, field, value)]), "").await.assert_complains(1, obstacle).stdout,
            ""
        );
    }
}

#[tokio::test]
async fn container_that_only_the_running_pod_has_is_refused() {
    let mut objects = change_example(&[]);
    let metadata = json!({"name": "val-0", "labels": {"app": "val"}, "ownerReferences": [{"kind": "StatefulSet", "name": "val"}]});
    objects.push(json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [{"name": "agent"}]}}));
    protect(&objects, "").await.assert_complains(1, "injected agent");
}

#[tokio::test]
async fn script_gets_the_flags_in_its_last_line_and_text_stays_text() {
    let script = "echo 'a: b' # c\nexec gaiad start \\\n --consensus.double_sign_check_height 10 --home \"$H\"\n";
    let variables = json!(["0", "no", "1e3", "5m", "", "~"].map(|value| json!({"name": "A", "value": value})));
    let objects = change_example(&[
        (NODE, "command", json!(["sh", "-ec"])),
        (NODE, "args", json!([script])),
        (NODE, "env", variables),
    ]);
    let printed = protect(&objects, "").await;
    assert_eq!(json!(documents(&printed.stdout)), protect(&objects, "-o json").await.parse_json()["items"]);
    let flags =
        "--priv_validator_laddr=unix:///mainstay/socket/privval.sock --consensus.double_sign_check_height=0";
    assert_eq!(
        find(&printed, "StatefulSet").pointer(NODE).unwrap()["args"][0],
        format!("echo 'a: b' # c\nexec gaiad start --home \"$H\" {flags}")
    );
}

#[tokio::test]
async fn copy_of_lodestar_has_no_keys_and_waits_for_the_history() {
    let [first, second] = ["a", "B"].map(|digit| digit.repeat(96));
    let run = async |more: &str, keys: &str| {
        let line = format!(
            "validator --dataDir /data --import-keystores /keys --importKeystoresPassword=/keys/password {more}"
        );
        let client = json!([{"name": "client", "image": "lodestar", "args": line.split_whitespace().collect::<Vec<_>>(),
            "volumeMounts": [{"name": "home", "mountPath": "/data"}, {"name": "key", "mountPath": "/keys"}]}]);
        let mut objects = change_example(&[(POD, "containers", client), (POD, "initContainers", json!([]))]);
        objects[0]["spec"]["family"] = json!("EthereumConsensus");
        protect_keys(&objects, keys, "").await
    };
    let printed = run("", &format!("0x{first};\r\n\"{second}\"")).await;
    let set = find(&printed, "StatefulSet");
    let [client, signer] = [NODE, INIT].map(|path| set.pointer(path).unwrap().to_string());
    assert!(
        !client.contains("/keys")
            && signer.contains("--keystore=/keys")
            && signer.contains("--slashing-protection"),
        "{set}"
    );
    assert_eq!(find(&printed, "SigningIdentity")["spec"]["additionalKeys"], json!([second.to_lowercase()]));
    let job = find(&printed, "CronJob").to_string();
    assert!(job.contains("home-val-0") && !job.contains("val-key"), "{job}");
    for flag in ["--fromMnemonic=x", "--rcConfig=x", "$(MORE)"] {
        run(flag, &first).await.assert_complains(1, "may give every copy");
    }
    run("--externalSigner.url=x", &first).await.assert_complains(1, "needs only a standby");
    run("", &format!("{first}\n{}", &second[1..])).await.assert_complains(2, "key 2");
}

#[tokio::test]
async fn script_is_accepted_only_if_its_last_command_alone_starts_the_node() {
    for (script, code) in [
        ("ulimit -n 9999 && exec gaiad start --moniker \"My Val\" 2>&1; # it's the end", 0),
        (
            "echo waiting for node to start\ngaiad config node x\ngaiad start --p2p.external-address $(hostname -i | head -1)",
            0,
        ),
        ("/chain/run\nexec gaiad start", 1),
        ("./run start", 1),
        ("go(){ gaiad \"$1\"; }\ngo start", 1),
        ("sh -c 'gaiad start' || gaiad start", 1),
        ("echo $(gaiad start); gaiad start", 1),
        ("while true; do gaiad start; done", 1),
    ] {
        let mounts = json!([{"name": "chain", "mountPath": "/chain"}]);
        let mut objects = change_example(&[
            (NODE, "command", json!(["sh", "-c"])),
            (NODE, "args", json!([script])),
            (NODE, "volumeMounts", mounts),
        ]);
        objects[2]["data"]["run"] = json!("exec gaiad start");
        let output = protect(&objects, "--key-secret val-key").await;
        assert_eq!(output.code, Some(code), "{script}: {}", output.stderr);
    }
}

#[tokio::test]
async fn each_site_gets_its_own_member_and_only_the_arbiter_the_identity() {
    for (part, member) in [("east", Some("val-a")), ("west", Some("val-b")), ("arbiter", None)] {
        let printed = protect(&change_example(&[]), &format!("--sites east,west --for {part}")).await;
        let objects = documents(&printed.assert_prints(0, "ServiceAccount").stdout);
        let sets: Vec<_> = objects
            .iter()
            .filter(|object| object["kind"] == "StatefulSet")
            .filter_map(|set| set["metadata"]["name"].as_str())
            .collect();
        assert_eq!(sets, Vec::from_iter(member));
        assert_eq!(objects.iter().any(|object| object["kind"] == "SigningIdentity"), member.is_none());
        assert_eq!(printed.stdout.contains("--arbiter="), member.is_some());
    }
    for flags in ["--sites east --for east", "--sites east,east --for east", "--sites east,west --for north"] {
        let refused = protect(&change_example(&[]), flags).await;
        assert!(refused.stdout.is_empty() && refused.stderr.contains("In the way"), "{flags}");
    }
}

/// The example's node as another program, in an image whose name says nothing.
fn run_program(line: &str) -> Vec<Value> {
    let words: Vec<_> = line.split(' ').collect();
    change_example(&[
        (NODE, "image", json!("example.org/node:1")),
        (NODE, "command", Value::Null),
        (NODE, "args", json!(words)),
    ])
}

#[tokio::test]
async fn fork_that_the_signer_cannot_serve_is_refused_whatever_shows_it() {
    let on_chain = |id: &str| {
        let mut objects = run_program("start");
        objects[0]["spec"]["chainId"] = json!(id);
        objects
    };
    let mut under_cosmovisor = run_program("cosmovisor run start");
    under_cosmovisor[3].pointer_mut(NODE).unwrap()["env"] = json!([{"name": "DAEMON_NAME", "value": "seid"}]);
    for (objects, reason) in [
        (run_program("/bin/celestia-appd start"), "program celestia-appd it runs Celestia"),
        (change_example(&[(NODE, "image", json!("ghcr.io/celestiaorg/celestia-app:v6"))]), "never propose"),
        (on_chain("mocha-4"), "chain id mocha-4"),
        (run_program("start --chain-id pacific-1"), "would not start"),
        (under_cosmovisor, "runs Sei"),
        (on_chain("greenfield_1017-1"), "runs Greenfield"),
        (run_program("heimdalld start"), "secp256k1"),
    ] {
        assert_eq!(protect(&objects, "--confirm stock-cometbft").await.assert_complains(1, reason).stdout, "");
    }
}

#[tokio::test]
async fn policy_reads_the_rest_api_that_the_node_declares() {
    let objects = change_example(&[(NODE, "ports", json!([{"containerPort": 1317}]))]);
    let policy = find(&protect(&objects, "").await, "NodeHealthPolicy");
    assert_eq!(policy["spec"]["telemetry"][0]["cometbft"]["rest"], 1317);
}

#[tokio::test]
async fn node_that_was_not_checked_needs_a_statement() {
    for (objects, reason) in [
        (run_program("mychaind --home /home/node start"), "the program mychaind"),
        (run_program("start"), "the program of image node"),
        (run_program("gaiad start --proxy-app=x"), "the flag --proxy-app"),
        (change_example(&[(NODE, "image", json!("cometbft/cometbft:v1.0.1"))]), "version v1.0.1"),
    ] {
        protect(&objects, "").await.assert_complains(1, reason).assert_complains(1, "--confirm stock-cometbft");
        protect(&objects, "--confirm stock-cometbft").await.assert_prints(0, "FailoverGroup");
    }
    let mut by_image = run_program("start");
    by_image[3].pointer_mut(NODE).unwrap()["image"] = json!("ghcr.io/cosmos/gaia:v25.1.0");
    for objects in [by_image, run_program("tini -- /usr/bin/osmosisd start")] {
        protect(&objects, "").await.assert_prints(0, "FailoverGroup");
    }
}

#[tokio::test]
async fn what_may_yield_the_key_needs_more_than_other_secret() {
    let secret = |name: &str, key: &str| json!([{"name": name, "valueFrom": {"secretKeyRef": {"name": "keyring", "key": key}}}]);
    let phrase = format!("{}about", "abandon ".repeat(11));
    for (field, value, place) in [
        ("env", secret("KEYRING_MNEMONIC", "a"), "the variable KEYRING_MNEMONIC"),
        ("env", secret("WORDS", "seedPhrase"), "the variable WORDS"),
        ("env", secret("PRIV_VALIDATOR_KEY", "a"), "the variable PRIV_VALIDATOR_KEY"),
        ("env", json!([{"name": "WORDS", "value": phrase}]), "the variable WORDS"),
        ("command", json!(["sh", "-c", "gaiad init val --recover </run/words"]), "recovers a key"),
        ("volumeMounts", json!([{"name": "chain", "mountPath": "/mnemonic"}]), "the volume chain"),
    ] {
        let objects = change_example(&[(INIT, field, value)]);
        let refused = protect(&objects, "--other-secret keyring").await;
        assert!(!refused.assert_complains(1, place).stderr.contains("abandon"));
        protect(&objects, "--other-secret keyring --confirm not-the-validator-key")
            .await
            .assert_prints(0, "FailoverGroup");
    }
    let harmless = json!([{"name": "MNEMONIC", "value": ""}, {"name": "VALIDATOR_KEY_NAME", "value": "val"}]);
    protect(&change_example(&[(INIT, "env", harmless)]), "").await.assert_prints(0, "FailoverGroup");
    // `{"type":"tendermint/PrivKeyEd25519"}`
    let encoded = json!([{"name": "A", "value": "eyJ0eXBlIjoidGVuZGVybWludC9Qcml2S2V5RWQyNTUxOSJ9"}]);
    protect(&change_example(&[(INIT, "env", encoded)]), "").await.assert_complains(1, "handles a key file");
}

#[tokio::test]
async fn second_key_in_the_folder_of_the_key_is_not_dropped() {
    let mut objects = run_program("gaiad start --bls-key-file=/keys/bls.json");
    objects[3].pointer_mut(NODE).unwrap()["volumeMounts"][1] = json!({"name": "key", "mountPath": "/keys"});
    protect(&objects, "--key-secret val-key").await.assert_complains(1, "the flag bls-key-file");
}

#[tokio::test]
async fn each_difference_of_a_member_is_named() {
    let mut objects = run_program("gaiad start --consensus.double_sign_check_height 10 --token hunter2");
    let pod = objects[3].pointer_mut(POD).unwrap();
    (pod["serviceAccountName"], pod["hostname"]) = (json!("snapshots"), json!("val"));
    pod["containers"][0]["env"] = json!([{"name": "GAIAD_CONSENSUS_DOUBLE_SIGN_CHECK_HEIGHT", "value": "10"}, {"name": "KEPT", "value": "1"}]);
    pod["containers"].as_array_mut().unwrap().push(json!({"name": "feeder", "image": "price-feeder"}));
    let printed = protect(&objects, "").await;
    for note in [
        "the group has 1 key,",
        "--consensus.double_sign_check_height=0 in place of its own value",
        "loses the variables GAIAD_CONSENSUS_DOUBLE_SIGN_CHECK_HEIGHT",
        "loses the files at /home/node/config/priv_validator_key.json",
        "hostname",
        "loses the labels app",
        "granted to the account snapshots",
        "an empty claim at /home/node",
        "every member runs container feeder",
        "differs from policy val in mode",
    ] {
        assert!(printed.code == Some(0) && printed.stderr.contains(note), "{note}: {}", printed.stderr);
    }
    assert!(!printed.stderr.contains("hunter2") && !printed.stderr.contains("KEPT"), "{}", printed.stderr);
}

fn run_lodestar(flags: &str) -> Vec<Value> {
    let line = format!("validator --dataDir /data --keystore /keys --passphraseFile=/keys/password {flags}");
    let client = json!([{"name": "client", "image": "lodestar", "args": line.split_whitespace().collect::<Vec<_>>(),
        "volumeMounts": [{"name": "home", "mountPath": "/data"}, {"name": "key", "mountPath": "/keys"}, {"name": "chain", "mountPath": "/settings"}]}]);
    let mut objects = change_example(&[(POD, "containers", client), (POD, "initContainers", json!([]))]);
    objects[0]["spec"]["family"] = json!("EthereumConsensus");
    objects
}

#[tokio::test]
async fn client_gets_no_network_of_another_chain() {
    let mut objects = run_lodestar("--network=hoodi");
    objects[0]["spec"]["chainId"] = json!("mainnet");
    protect_keys(&objects, &"a".repeat(96), "").await.assert_complains(1, "no Network");
    objects[0]["spec"]["chainId"] = json!("hoodi");
    protect_keys(&objects, &"a".repeat(96), "").await.assert_prints(0, "FailoverGroup");
}

#[tokio::test]
async fn fee_recipients_of_lodestar_are_kept_or_asked_for() {
    const CONFIRM: &str = "--confirm no-stored-proposer-settings";
    for (flags, statement, code, said) in [
        ("--keymanager", "", 1, "all fees to the zero address"),
        ("--keymanager=true --suggestedFeeRecipient=0x1", "", 1, CONFIRM),
        ("--proposerDir /data/proposers", "", 1, "on claim home"),
        ("--proposer-settings-file=/data/fees.yaml", CONFIRM, 1, "on claim home"),
        ("--proposerSettingsFile=fees.yaml", "", 1, "relative"),
        ("--keymanager --suggestedFeeRecipient=0x1", CONFIRM, 0, "all fees to --suggestedFeeRecipient"),
        ("--keymanager=false", "", 0, "proposerConfigs"),
        ("--distributed", "", 1, "shares of keys"),
    ] {
        let output = protect_keys(&run_lodestar(flags), &"a".repeat(96), statement).await;
        assert!(output.code == Some(code) && output.stderr.contains(said), "{flags}: {}", output.stderr);
    }
    let mut objects = run_lodestar("--keymanager");
    objects[2]["data"]["unused.sh"] = json!("echo --proposerSettingsFile=/settings/fees.yaml");
    protect_keys(&objects, &"a".repeat(96), "").await.assert_complains(1, CONFIRM);
    let objects = run_lodestar("--keymanager --keymanager.auth=false --proposerSettingsFile=/settings/fees.yaml");
    let printed = protect_keys(&objects, &"a".repeat(96), "").await;
    let client = find(&printed, "StatefulSet").pointer(NODE).unwrap().to_string();
    assert!(
        client.contains("=/settings/fees.yaml") && !client.contains("auth") && !client.contains("/keys"),
        "{client}"
    );
    assert!(printed.stderr.contains("loses the flags --keymanager.auth"), "{}", printed.stderr);
}

#[tokio::test]
async fn keys_are_counted_and_a_comment_is_named() {
    let [first, second, third] = ["a", "b", "c"].map(|digit| digit.repeat(96));
    let printed = protect_keys(&run_lodestar(""), &format!("{first}\n# moved: {second}\n{third}"), "").await;
    assert_eq!(find(&printed, "SigningIdentity")["spec"]["additionalKeys"], json!([third]));
    assert!(printed.stderr.contains("has 2 keys") && printed.stderr.contains("in line 2"), "{}", printed.stderr);
    protect_keys(&run_lodestar(""), &format!("{first}\n0xbbbb...bbbb"), "").await.assert_complains(2, "line 2");
}

#[tokio::test]
async fn lodestar_in_a_script_file_is_refused_for_that_script() {
    let mut objects = run_lodestar("");
    objects[2]["data"]["run.sh"] = json!("exec node /usr/app/bin/lodestar validator");
    objects[3].pointer_mut(NODE).unwrap()["args"] = json!(["sh", "-c", "/settings/run.sh"]);
    protect_keys(&objects, &"a".repeat(96), "").await.assert_complains(1, "/settings/run.sh is a script");
}

#[tokio::test]
async fn network_whose_chain_is_unknown_is_refused() {
    let mut objects = change_example(&[]);
    objects[0]["spec"]["chainId"] = json!("unknown-demo-val");
    protect(&objects, "").await.assert_complains(1, "has no real chain id");
}

#[tokio::test]
async fn other_workload_with_the_key_is_named() {
    let mut objects = change_example(&[]);
    let mut other = objects[3].clone();
    other["metadata"]["name"] = json!("monitor");
    objects.push(other);
    protect(&objects, "").await.assert_complains(0, "monitor also has Secret val-key");
}

#[tokio::test]
async fn only_mainstay_and_named_namespaces_reach_the_signers_and_no_closed_port_opens() {
    let read_rules = async |objects: &[Value]| {
        let all = documents(&protect(objects, "--allow-from monitoring").await.stdout);
        let is_own = |of: &&Value| of["kind"] == "NetworkPolicy" && of["metadata"]["name"] == "val-members";
        all.iter().find(is_own).expect("a NetworkPolicy")["spec"]["ingress"].clone()
    };
    let select = |name: &str| json!({"matchLabels": {"kubernetes.io/metadata.name": name}});
    let admitted = json!({"from": [
        {"podSelector": {"matchLabels": {"mainstay.dev/signer": "val"}}},
        {"namespaceSelector": select("mainstay-system"), "podSelector": {"matchLabels": {"app.kubernetes.io/name": "mainstay"}}},
        {"namespaceSelector": select("monitoring")},
    ]});
    let mut objects = change_example(&[(NODE, "ports", json!([{"name": "p2p", "containerPort": 30000}]))]);
    assert_eq!(read_rules(&objects).await, json!([admitted, {"ports": [{"protocol": "TCP", "port": 30000}]}]));
    objects.push(json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
        "metadata": {"name": "deny", "namespace": "validator"}, "spec": {"podSelector": {}}}));
    assert_eq!(read_rules(&objects).await, json!([admitted]));
}
