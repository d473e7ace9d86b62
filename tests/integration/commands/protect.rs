//! `mainstay protect` with manifests: what it prints, and what it refuses.

use std::{env, fs};

use mainstay_test_support::{chart::documents, repository};
use serde_json::{Value, json};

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
            "protect statefulset/val -f {at}/all.json --public-keys {at}/keys --image mainstay:0.4.0 {flags}"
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
        ("restart: {}, ", "", "hangs stays so"),
        ("window: 20", "window: 200", "up to 20 minutes"),
        ("actions: 6", "actions: 2", "fit standby would wait"),
    ] {
        check(&printed.replace(from, to)).await.assert_prints(0, warning);
        assert!(unchanged.code == Some(0) && !unchanged.stdout.contains(warning), "{unchanged:?}");
    }
}

#[tokio::test]
async fn every_other_way_to_the_key_is_refused() {
    let secret = |name: &str| json!([{"name": "A", "valueFrom": {"secretKeyRef": {"name": name, "key": "a"}}}]);
    let volumes =
        |kind: &str| json!([{"name": "key", "secret": {"secretName": "val-key"}}, {"name": "home", kind: {}}]);
    for (path, field, value, obstacle) in [
        (INIT, "command", json!(["cp", "/x/priv_validator_key.json", "/home/node/config"]), "handles a key file"),
        (INIT, "volumeMounts", json!([{"name": "key", "mountPath": "/x"}]), "which has the key"),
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
    for flag in ["--fromMnemonic=x", "--externalSigner.url=x", "--rcConfig=x", "$(MORE)"] {
        run(flag, &first).await.assert_complains(1, "may give every copy");
    }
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
