//! Commands that put the key in place are left out of a member, or named.

use serde_json::{Value, json};

use super::{INIT, NODE, POD, change_example, find, protect};

/// The node mounts no key, and the init container has its Secret at `/keys` and in `KEY`.
fn with_script(script: &str) -> Vec<Value> {
    let home = json!({"name": "home", "mountPath": "/home/node"});
    let variable = json!({"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "val-key", "key": "json"}}});
    change_example(&[
        (INIT, "command", json!(["sh", "-ec", script])),
        (INIT, "env", json!(Vec::from_iter(script.contains("$KEY").then_some(variable)))),
        (INIT, "volumeMounts", json!([home, {"name": "key", "mountPath": "/keys"}])),
        (NODE, "volumeMounts", json!([home])),
    ])
}

async fn read_member(objects: &[Value], flags: &str) -> Value {
    find(&protect(objects, flags).await, "StatefulSet").pointer(POD).unwrap().clone()
}

#[tokio::test]
async fn copies_of_the_keys_are_left_out_and_their_secret_goes_to_the_signer() {
    for (script, rest, entry) in [
        ("init\ncp /keys/priv_validator_key.json $HOME/config/\nls", "init\ntrue\nls", "priv_validator_key.json"),
        (
            "install -m 600 /keys/val.json \"$H/priv_validator_key.json\" && chmod 600 $H/priv_validator_key.json",
            "true && true",
            "val.json",
        ),
        ("echo \"$KEY\" > /home/node/config/priv_validator_key.json; ls", "true; ls", "json"),
        (
            "if [ -f /keys/node_key.json ]; then cp /keys/node_key.json /keys/priv_validator_key.json /c/; fi",
            "if [ -f /keys/node_key.json ]; then true; fi",
            "priv_validator_key.json",
        ),
    ] {
        let pod = read_member(&with_script(script), "").await;
        let init = &pod["initContainers"][1];
        assert_eq!(init["command"][2], rest);
        assert!(!init.to_string().contains("val-key") && init["volumeMounts"][1].is_null(), "{init}");
        let secrets: Vec<_> =
            pod["volumes"].as_array().unwrap().iter().filter(|of| of["secret"].is_object()).collect();
        assert_eq!((secrets.len(), &secrets[0]["secret"]["items"][0]["key"]), (1, &json!(entry)), "{script}");
    }
}

#[tokio::test]
async fn every_other_use_of_that_secret_is_named_by_its_line() {
    for line in [
        "cp /keys/* /home/node/config",
        "cp /keys/genesis.json /keys/priv_validator_key.json /c",
        "FROM=/keys",
        "gpg -d /backup/priv_validator_key.json.gpg",
        "[ -f /keys/priv_validator_key.json ] || exit 1",
        "until [ -f /c/priv_validator_key.json ]; do sleep 1; done",
        "echo $KEY | base64 -d > /c/x",
        "cat > /c/priv_validator_key.json <<END",
    ] {
        let printed = protect(&with_script(&format!("init\n\n{line}")), "--key-secret val-key").await;
        printed.assert_complains(1, "line 3 of its command");
        assert!(printed.stderr.contains("a copy of its manifests"), "{printed:?}");
    }
}

#[tokio::test]
async fn script_of_a_config_map_is_copied_into_the_member_unless_it_looks_at_its_arguments() {
    let with_file = |script: &str| {
        let mounts = json!([{"name": "chain", "mountPath": "/chain"}, {"name": "key", "mountPath": "/keys"}]);
        let mut objects = change_example(&[
            (NODE, "command", json!(["/chain/run.sh"])),
            (NODE, "args", json!([])),
            (NODE, "volumeMounts", mounts),
        ]);
        objects[2]["data"]["run.sh"] = json!(script);
        objects
    };
    let script = "#!/usr/bin/env bash\necho $$\ncp /keys/priv_validator_key.json /c\nexec cometbft node";
    let node = &read_member(&with_file(script), "").await["containers"][0];
    let inline = node["args"][0].as_str().unwrap();
    assert_eq!(node["command"], json!(["bash", "-c"]));
    assert!(inline.contains("echo $$$$\ntrue\nexec cometbft node --priv_validator_laddr="), "{inline}");
    protect(&with_file(&format!("{script} \"$@\"")), "--key-secret val-key")
        .await
        .assert_complains(1, "line 3 of the file run.sh");
}
