//! A validator whose key is in tmkms.

use serde_json::{Value, json};

use super::{NODE, POD, change_example, check, find, protect};

const CONFIG: &str = r#"
[[chain]]
id = "demo-1"
state_file = "/home/node/tmkms.json"
[[providers.softsign]]
path = "/secret/consensus.key"
[[validator]]
addr = "tcp://val:26659"
secret_key = "/secret/identity.key"
"#;

fn with_tmkms(config: &str, is_sidecar: bool) -> Vec<Value> {
    let home = json!({"name": "home", "mountPath": "/home/node"});
    let args = json!(["node", "--home=/home/node", "--priv_validator_laddr=tcp://0.0.0.0:26659"]);
    let mut objects = change_example(&[(NODE, "args", args), (NODE, "volumeMounts", json!([home]))]);
    let container = json!({"name": "kms", "image": "example/tmkms:0.15.0", "args": ["start", "-c", "/config/tmkms.toml"],
        "volumeMounts": [home, {"name": "config", "mountPath": "/config"}, {"name": "key", "mountPath": "/secret"}]});
    let volume = json!({"name": "config", "configMap": {"name": "kms"}});
    let pod = objects[3].pointer_mut(POD).unwrap();
    if is_sidecar {
        pod["containers"] = json!([container, pod["containers"][0]]);
        pod["volumes"].as_array_mut().unwrap().push(volume);
    } else {
        let own = json!({"containers": [container], "volumes": [volume, pod["volumes"][1]], "securityContext": {"runAsUser": 7}});
        objects.push(json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "kms"},
            "spec": {"template": {"metadata": {"labels": {"app": "kms"}}, "spec": own}}}));
    }
    objects.push(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "kms"}, "data": {"tmkms.toml": config}}));
    objects
}

/// The names of the containers that mount a volume for which this holds.
fn list_users(pod: &Value, fits: impl Fn(&Value) -> bool) -> Vec<&str> {
    let volumes: Vec<_> =
        pod["volumes"].as_array().unwrap().iter().filter(|of| fits(of)).map(|of| &of["name"]).collect();
    let all = ["initContainers", "containers"].into_iter().flat_map(|list| pod[list].as_array().unwrap());
    let users = all
        .filter(|of| of["volumeMounts"].as_array().unwrap().iter().any(|mount| volumes.contains(&&mount["name"])));
    users.map(|of| of["name"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn each_member_gets_a_tmkms_that_alone_has_the_key_and_reaches_only_the_signer() {
    for is_sidecar in [true, false] {
        for config in [CONFIG.to_owned(), format!("\u{feff}{}", CONFIG.replace('\n', "\r\n"))] {
            let printed = protect(&with_tmkms(&config, is_sidecar), "").await;
            let (set, map) = (find(&printed, "StatefulSet"), find(&printed, "ConfigMap"));
            let (pod, written) = (set.pointer(POD).unwrap(), map["data"]["tmkms.toml"].as_str().unwrap());
            assert_eq!(list_users(pod, |volume| volume["secret"].is_object()), ["tmkms"]);
            assert_eq!(
                list_users(pod, |volume| volume["configMap"]["name"] == map["metadata"]["name"]),
                ["tmkms"]
            );
            assert_eq!(list_users(pod, |volume| volume["name"] == "mainstay-kms-socket"), ["signer", "tmkms"]);
            assert_eq!(list_users(pod, |volume| volume["name"] == "mainstay-socket"), ["signer", "node"]);
            assert!(!pod["containers"][1].to_string().contains("\"home\""), "it shares the node's volume");
            assert!(written.contains("unix:///mainstay/kms/kms.sock") && !written.contains("tcp:"), "{written}");
            assert_eq!(printed.stderr.contains("scale deployment/kms --replicas=0"), !is_sidecar);
            assert_eq!(find(&printed, "NodeHealthPolicy")["spec"]["rules"][0]["name"], "tmkms");
            assert_eq!(check(&printed.stdout).await.code, Some(0));
        }
    }
}

#[tokio::test]
async fn tmkms_that_a_member_could_not_run_safely_is_refused() {
    for (config, obstacle) in [
        (format!("{CONFIG}[[validator]]\naddr = \"tcp://other:1\""), "several [[validator]]"),
        (format!("{CONFIG}[[chain]]\nid = \"other\""), "several [[chain]]"),
        (CONFIG.replace("/secret/consensus", "/home/node/consensus"), "comes from no Secret"),
        (CONFIG.replace("/secret/consensus", "/config/consensus"), "is in a ConfigMap"),
        (CONFIG.replace("demo-1", "other-1"), "signs for chain other-1"),
        (format!("{CONFIG}[[providers.yubihsm]]\nauth = {{ password = \"hunter2\" }}"), "the password of its HSM"),
        (
            format!("{CONFIG}[[providers.yubihsm]]\nauth = {{ password_file = \"/config/p\" }}"),
            "is in a ConfigMap",
        ),
        (format!("{CONFIG}password = hunter2"), "line 10 of its /config/tmkms.toml is not TOML"),
    ] {
        for is_sidecar in [true, false] {
            let printed = protect(&with_tmkms(&config, is_sidecar), "").await;
            printed.assert_complains(1, obstacle);
            assert!(!printed.stderr.contains("hunter2"));
        }
    }
    for host in ["//other:", "//val.other:", "//val.other.svc.cluster.local:"] {
        protect(&with_tmkms(&CONFIG.replace("//val:", host), false), "")
            .await
            .assert_complains(1, "no tmkms of this namespace dials it");
    }
    let connector = format!("{CONFIG}[[providers.yubihsm]]\nadapter = {{ addr = \"tcp://127.0.0.1:12345\" }}");
    protect(&with_tmkms(&connector, false), "").await.assert_complains(1, "a connector in its own pod");
    for (field, value, obstacle) in [
        ("command", json!(["/entrypoint.sh"]), "a script of its image"),
        ("env", json!([{"name": "ADDRESS", "value": "tcp://val:26659"}]), "names the node"),
    ] {
        let mut objects = with_tmkms(CONFIG, false);
        objects[4].pointer_mut(NODE).unwrap()[field] = value;
        protect(&objects, "").await.assert_complains(1, obstacle);
    }
    let mut objects = with_tmkms(CONFIG, false);
    objects[3].pointer_mut(NODE).unwrap()["envFrom"] = json!([{"secretRef": {"name": "val-key"}}]);
    protect(&objects, "--other-secret val-key").await.assert_complains(1, "which has the key");
}

#[tokio::test]
async fn tmkms_in_an_image_of_its_own_is_not_taken_for_a_missing_key_file() {
    let mut objects = with_tmkms(CONFIG, false);
    objects[3].pointer_mut(NODE).unwrap()["args"] = json!(["node"]);
    *objects[4].pointer_mut(NODE).unwrap() = json!({"name": "kms", "image": "example/tmkms-softsign-with-keygen:1",
        "env": [{"name": "VALIDATOR_LISTEN_ADDRESS", "value": "tcp://val:26658"}]});
    let printed = protect(&objects, "").await;
    printed.assert_complains(1, "the tmkms of kms: its configuration file is not known");
    assert!(!printed.stderr.contains("--key-secret"), "{printed:?}");
}

#[tokio::test]
async fn node_of_a_member_sees_no_process_that_has_the_key() {
    for mut objects in [with_tmkms(CONFIG, true), change_example(&[])] {
        objects[3].pointer_mut(POD).unwrap()["shareProcessNamespace"] = json!(true);
        let printed = protect(&objects, "").await;
        assert!(find(&printed, "StatefulSet").pointer(POD).unwrap()["shareProcessNamespace"].is_null());
        printed.assert_complains(0, "shareProcessNamespace");
    }
}
