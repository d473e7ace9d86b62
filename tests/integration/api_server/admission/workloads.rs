//! Which signing workloads and which identities the admission policies accept, at a real API server.

use mainstay_test_support::requests::{MERGE, collection, create, dry_run, send};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::{Example, KEY, NAMESPACE, legacy_set, member_pod, member_set, pass_to_operator, pod_of_set},
    server::ApiServer,
};

/// The example's member with another name and one change.
fn changed(change: impl FnOnce(&mut Value)) -> Value {
    let mut object = member_set("a");
    object["metadata"]["name"] = json!("val-c");
    change(&mut object);
    object
}

fn signer(set: &mut Value) -> &mut Value {
    let first = set["spec"]["template"]["spec"]["initContainers"].as_array_mut().unwrap();
    first.iter_mut().find(|one| one["name"] == "signer").unwrap()
}

/// Replaces the signer's argument that starts with `find`.
fn args(find: &'static str, replace: &'static [&'static str]) -> Value {
    changed(|set| {
        let args = signer(set)["args"].as_array_mut().unwrap();
        let at = args.iter().position(|word| word.as_str().unwrap().starts_with(find)).unwrap();
        args.splice(at..=at, replace.iter().map(|word| json!(word)));
    })
}

/// The signer's state is on this volume.
fn state_on(volume: Value) -> Value {
    changed(|set| {
        let claims = set["spec"]["volumeClaimTemplates"].as_array_mut().unwrap();
        claims.retain(|claim| claim["metadata"]["name"] != "state");
        let mut volume = volume;
        volume["name"] = json!("state");
        set["spec"]["template"]["spec"]["volumes"].as_array_mut().unwrap().push(volume);
    })
}

fn node(field: &'static str, value: Value) -> Value {
    changed(|set| set["spec"]["template"]["spec"]["containers"][0][field] = value)
}

fn env(entry: &Value) -> Value {
    node("env", json!([entry]))
}

/// A shell runs this script in the node's container.
fn line(line: &str) -> Value {
    node("args", json!([line]))
}

/// Adds a container.
fn with_container(container: Value) -> Value {
    changed(|set| {
        let mut container = container;
        (container["name"], container["image"]) = (json!("twin"), json!("mainstay"));
        set["spec"]["template"]["spec"]["containers"].as_array_mut().unwrap().push(container);
    })
}

/// The node mounts another volume.
fn mounts(volume: &'static str, at: &'static str) -> Value {
    changed(|set| {
        let mounts = set["spec"]["template"]["spec"]["containers"][0]["volumeMounts"].as_array_mut().unwrap();
        mounts.push(json!({"name": volume, "mountPath": at}));
    })
}

/// The signer's state is mounted at this path.
fn state_at(path: &'static str) -> Value {
    changed(|set| {
        let mounts = signer(set)["volumeMounts"].as_array_mut().unwrap();
        mounts.iter_mut().find(|mount| mount["name"] == "state").unwrap()["mountPath"] = json!(path);
    })
}

/// The pod has this grace period, or the default one.
fn stops_within(seconds: Option<u64>) -> Value {
    changed(|set| {
        let pod = set["spec"]["template"]["spec"].as_object_mut().unwrap();
        pod.remove("terminationGracePeriodSeconds");
        pod.extend(seconds.map(|seconds| ("terminationGracePeriodSeconds".to_owned(), json!(seconds))));
    })
}

/// The claim of this volume has these access modes.
fn claimed(volume: &'static str, modes: &'static [&'static str]) -> Value {
    changed(|set| {
        let claims = set["spec"]["volumeClaimTemplates"].as_array_mut().unwrap();
        let claim = claims.iter_mut().find(|claim| claim["metadata"]["name"] == volume).unwrap();
        claim["spec"]["accessModes"] = json!(modes);
    })
}

/// The example's pod template in another kind of workload.
fn as_workload(kind: &str) -> Value {
    let set = member_set("a");
    let mut template = set["spec"]["template"].clone();
    for claim in ["state", "home"] {
        let volume = json!({"name": claim, "persistentVolumeClaim": {"claimName": claim}});
        template["spec"]["volumes"].as_array_mut().unwrap().push(volume);
    }
    json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "val", "namespace": NAMESPACE},
        "spec": {"selector": set["spec"]["selector"], "template": template}})
}

fn pod(change: impl FnOnce(&mut Value)) -> Value {
    let mut pod = member_pod("a", "0d2d9ab5-9b4e-4a5f-8a57-4a1f7f1f7f10");
    change(&mut pod);
    pod
}

const ONE: &str = "write replicas: 1, and one StatefulSet for each member";
const ONE_SIGNER: &str = "a member needs exactly one remote signer";
const SURVIVES: &str = "the folder of the signer's --state must survive the pod";
const HALT: &str = "write double_sign_check_height = 0";
const TWO_MINUTES: &str = "write terminationGracePeriodSeconds: 120 or more";
const ONE_MACHINE: &str = "write accessModes: [ReadWriteOncePod]";
const RETAIN: &str = "or write Retain";
const ALONE: &str = "mount the key only into the remote signer";
const HEIGHT: &str = "GAIAD_CONSENSUS_DOUBLE_SIGN_CHECK_HEIGHT";

#[rustfmt::skip]
fn invalid_workloads() -> Vec<(&'static str, Value, &'static str)> {
    vec![
        ("a Deployment", as_workload("Deployment"), "a Deployment may run two pods of one member at once"),
        ("a DaemonSet", as_workload("DaemonSet"), "a DaemonSet may run two pods of one member at once"),
        ("two replicas", changed(|set| set["spec"]["replicas"] = json!(2)), ONE),
        ("no signer", changed(|set| set["spec"]["template"]["spec"]["initContainers"].as_array_mut().unwrap().retain(|one| one["name"] != "signer")), ONE_SIGNER),
        ("a signer that is not a sidecar", changed(|set| drop(signer(set).as_object_mut().unwrap().remove("restartPolicy"))), ONE_SIGNER),
        ("two signers", changed(|set| {
            let mut twin = signer(set).clone();
            twin["name"] = json!("twin");
            set["spec"]["template"]["spec"]["initContainers"].as_array_mut().unwrap().push(twin);
        }), ONE_SIGNER),
        ("state in an emptyDir", state_on(json!({"emptyDir": {}})), SURVIVES),
        ("state in memory", state_on(json!({"emptyDir": {"medium": "Memory"}})), SURVIVES),
        ("state on an ephemeral volume", state_on(json!({"ephemeral": {"volumeClaimTemplate": {"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}}})), SURVIVES),
        ("state in the container", changed(|set| signer(set)["volumeMounts"].as_array_mut().unwrap().retain(|mount| mount["name"] != "state")), SURVIVES),
        ("state outside of the volume", args("--state=", &["--state", "/stateful"]), SURVIVES),
        ("state on the socket's volume", args("--state=", &["--state", "/gate/state"]), SURVIVES),
        ("state without a path", args("--state=", &["--state"]), SURVIVES),
        ("--state-may-vanish", args("--state=", &["--state=/state", "--state-may-vanish"]), "--state-may-vanish is for tests"),
        ("a short grace period", stops_within(Some(119)), TWO_MINUTES),
        ("the default grace period", stops_within(None), TWO_MINUTES),
        ("state on a ReadWriteMany volume", claimed("state", &["ReadWriteMany"]), ONE_MACHINE),
        ("state on a volume with two access modes", claimed("state", &["ReadWriteOnce", "ReadWriteMany"]), ONE_MACHINE),
        ("state on a read-only volume", claimed("state", &["ReadOnlyMany"]), ONE_MACHINE),
        ("a double-sign check by an option", node("args", json!(["gaiad", "start", "--consensus.double_sign_check_height=10"])), HALT),
        ("a double-sign check by two arguments", node("args", json!(["gaiad", "start", "--consensus.double_sign_check_height", "10"])), HALT),
        ("a double-sign check by a script", node("args", json!(["echo 'double_sign_check_height = 10' >>/home/node/config/config.toml"])), HALT),
        ("a double-sign check by the environment", node("env", json!([{"name": "GAIAD_CONSENSUS_DOUBLE_SIGN_CHECK_HEIGHT", "value": "10"}])), HALT),
        ("a double-sign check by hexadecimal digits", env(&json!({"name": HEIGHT, "value": "0x5"})), HALT),
        ("a double-sign check after a blank", env(&json!({"name": HEIGHT, "value": " 5"})), HALT),
        ("a double-sign check with a sign", env(&json!({"name": HEIGHT, "value": "+5"})), HALT),
        ("a double-sign check without a value", env(&json!({"name": HEIGHT})), HALT),
        ("a double-sign check from a ConfigMap", env(&json!({"name": HEIGHT, "valueFrom": {"configMapKeyRef": {"name": "c", "key": "k"}}})), HALT),
        ("a double-sign check in another variable", env(&json!({"name": "OPTIONS", "value": "--x --consensus.double_sign_check_height=5"})), HALT),
        ("a double-sign check in single quotes", line("sed -i \"s/^double_sign_check_height.*/double_sign_check_height = '10'/\" x; exec n"), HALT),
        ("a double-sign check in single quotes by an option", line("exec n --consensus.double_sign_check_height '10'"), HALT),
        ("a double-sign check in escaped quotes", line("exec n --consensus.double_sign_check_height=\\\"10\\\""), HALT),
        ("a double-sign check after tabs", line("printf 'double_sign_check_height\t=\t10' >> config.toml"), HALT),
        ("a double-sign check of a variable", line("exec n --consensus.double_sign_check_height=$HEIGHT"), HALT),
        ("a double-sign check of 0 and a variable", line("exec n --consensus.double_sign_check_height=0$HEIGHT"), HALT),
        ("a double-sign check by capitals", line("export GAIAD_CONSENSUS_DOUBLE_SIGN_CHECK_HEIGHT=5; exec n"), HALT),
        ("state in a path with ..", args("--state=", &["--state=/state/../gate/state"]), SURVIVES),
        ("state in a path with a variable", args("--state=", &["--state=/state/$(WHERE)"]), SURVIVES),
        ("a set that starts at ordinal 1", changed(|set| set["spec"]["ordinals"] = json!({"start": 1})), "leave ordinals out"),
        ("a set that deletes its state when it is stopped", changed(|set| set["spec"]["persistentVolumeClaimRetentionPolicy"] = json!({"whenScaled": "Delete"})), RETAIN),
        ("a set that deletes its state when it is deleted", changed(|set| set["spec"]["persistentVolumeClaimRetentionPolicy"] = json!({"whenDeleted": "Delete"})), RETAIN),
        ("a second `mainstay gate` in a shell", with_container(json!({"command": ["sh", "-c", "exec mainstay gate --identity x"]})), ONE_SIGNER),
        ("a second `mainstay gate` beside the node", with_container(json!({"args": ["gate", "--identity", "x"]})), ONE_SIGNER),
        ("a second signer beside the node", with_container(json!({"args": ["signer", "--identity", "x"]})), ONE_SIGNER),
        ("a second signer in a shell", with_container(json!({"command": ["sh", "-c", "exec mainstay signer --identity x"]})), ONE_SIGNER),
        ("the key's Secret in the node", mounts("secret", "/home/node/config/real"), ALONE),
        ("the signer's copy of the key in the node", mounts("key", "/key"), ALONE),
        ("the key's Secret in the environment", env(&json!({"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "val-key", "key": "k"}}})), ALONE),
        ("the key's Secret by another volume", changed(|set| {
            let pod = &mut set["spec"]["template"]["spec"];
            pod["volumes"].as_array_mut().unwrap().push(json!({"name": "again", "secret": {"secretName": "val-key"}}));
            pod["containers"][0]["volumeMounts"].as_array_mut().unwrap().push(json!({"name": "again", "mountPath": "/again"}));
        }), ALONE),
        ("a pod of another StatefulSet kind", pod(|pod| {
            pod["metadata"]["generateName"] = json!("val-a-");
            pod["metadata"]["ownerReferences"][0]["apiVersion"] = json!("example.org/v1");
            pod["metadata"]["labels"].as_object_mut().unwrap().remove("apps.kubernetes.io/pod-index");
        }), "a pod that signs belongs to a StatefulSet"),
        ("a pod without an owner", pod(|pod| drop(pod["metadata"].as_object_mut().unwrap().remove("ownerReferences"))), "a pod that signs belongs to a StatefulSet"),
        ("a pod of a ReplicaSet", pod(|pod| pod["metadata"]["ownerReferences"][0]["kind"] = json!("ReplicaSet")), "a pod that signs belongs to a StatefulSet"),
        ("the second pod of a set", pod(|pod| pod["metadata"]["labels"]["apps.kubernetes.io/pod-index"] = json!("1")), ONE),
    ]
}

#[rustfmt::skip]
fn valid_workloads() -> Vec<(&'static str, Value)> {
    let unlabelled = |mut object: Value| {
        object["spec"]["template"]["metadata"]["labels"].as_object_mut().unwrap().remove("mainstay.dev/signer");
        object
    };
    vec![
        ("the example", changed(|_| ())),
        ("its pod", pod(|_| ())),
        ("no replicas", changed(|set| set["spec"]["replicas"] = json!(0))),
        ("state as two arguments", args("--state=", &["--state", "/state"])),
        ("the former name of the command", args("signer", &["gate"])),
        ("state below the volume", args("--state=", &["--state=/state/a"])),
        ("state on a claim", state_on(json!({"persistentVolumeClaim": {"claimName": "state"}}))),
        ("state on a hostPath volume", state_on(json!({"hostPath": {"path": "/var/lib/state"}}))),
        ("a longer grace period", stops_within(Some(600))),
        ("state on a ReadWriteOnce volume", claimed("state", &["ReadWriteOnce"])),
        ("a home on a ReadWriteMany volume", claimed("home", &["ReadWriteMany"])),
        (
            "no double-sign check by the environment",
            node("env", json!([{"name": "DOUBLE_SIGN_CHECK_HEIGHT", "value": "0"}])),
        ),
        ("a mount with a slash at its end", state_at("/state/")),
        ("a state with a slash at its end", args("--state=", &["--state=/state/"])),
        ("a set that retains its volumes", changed(|set| {
            set["spec"]["persistentVolumeClaimRetentionPolicy"] = json!({"whenScaled": "Retain", "whenDeleted": "Retain"});
        })),
        ("no double-sign check, and a comment about it", line("# double_sign_check_height must be 0; 1 would halt\nexec n --consensus.double_sign_check_height 0 --p2p.laddr tcp://0.0.0.0:1")),
        ("no double-sign check by an option", line("exec n --consensus.double_sign_check_height=0 --x 1")),
        ("no double-sign check in quotes", line("exec n --consensus.double_sign_check_height \"0\"; y")),
        ("no double-sign check by sed", line("sed -i 's/^double_sign_check_height = .*/double_sign_check_height = 0/' /home/node/config/config.toml; exec n")),
        ("no double-sign check by a script", line("printf 'double_sign_check_height = 0\\n' >>/home/node/config/config.toml")),
        ("a Secret of the node's own", changed(|set| {
            let pod = &mut set["spec"]["template"]["spec"];
            pod["volumes"].as_array_mut().unwrap().push(json!({"name": "own", "secret": {"secretName": "node-key"}}));
            pod["containers"][0]["volumeMounts"].as_array_mut().unwrap().push(json!({"name": "own", "mountPath": "/own"}));
        })),
        ("a Deployment of something else", unlabelled(as_workload("Deployment"))),
        ("a set of something else", unlabelled(changed(|set| set["spec"]["replicas"] = json!(9)))),
    ]
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn signing_workload_must_have_the_shape_of_a_member() {
    let example = Example::install(ApiServer::real().await).await;
    let admin = &example.server.client;
    for (title, object) in valid_workloads() {
        dry_run(admin, &object).await.unwrap_or_else(|error| panic!("{title}: {error}"));
    }
    let mut differences = Vec::new();
    for (title, object, words) in invalid_workloads() {
        match dry_run(admin, &object).await {
            Err(error) if error.contains(words) => {}
            other => differences.push(format!("{title}: wanted {words}, got {other:?}")),
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));

    // Updates are checked, too. A set from before the policies can be annotated, corrected and deleted.
    let member = format!("{}/val-a", collection(&member_set("a")));
    let error = send(admin, "PATCH", &member, MERGE, &json!({"spec": {"replicas": 2}})).await.unwrap_err();
    assert!(error.contains(ONE), "{error}");
    let old = format!("{}/older", collection(&legacy_set()));
    let note = json!({"metadata": {"annotations": {"note": "x"}, "finalizers": ["example.org/x"]}});
    send(admin, "PATCH", &old, MERGE, &note).await.expect("a change that does not concern its pods");
    send(admin, "PATCH", &old, MERGE, &json!({"spec": {"replicas": 0}})).await.expect("scaling to zero");
    let shorter = json!({"spec": {"template": {"spec": {"terminationGracePeriodSeconds": 4}}}});
    let error = send(admin, "PATCH", &old, MERGE, &shorter).await.unwrap_err();
    assert!(error.contains(TWO_MINUTES), "{error}");
    let error = send(admin, "PATCH", &old, MERGE, &json!({"spec": {"replicas": 1}})).await.unwrap_err();
    assert!(error.contains(TWO_MINUTES), "{error}");
    let corrected = json!({"spec": {"replicas": 1, "template": {"spec": {"terminationGracePeriodSeconds": 120}}}});
    send(admin, "PATCH", &old, MERGE, &corrected).await.expect("a valid set");
    send(admin, "DELETE", &old, "application/json", &json!({})).await.expect("a deletion");
    send(admin, "PATCH", &old, MERGE, &json!({"metadata": {"finalizers": null}})).await.expect("its removal");
}

/// The pod of this set, if another operator created it.
fn operated(set: &Value) -> Value {
    let mut pod = pod_of_set(set, "0d2d9ab5-9b4e-4a5f-8a57-4a1f7f1f7f10");
    pass_to_operator(&mut pod);
    pod
}

/// The same with the signer as an ordinary container.
fn without_sidecar(set: &Value) -> Value {
    let mut pod = operated(set);
    let first = pod["spec"]["initContainers"].as_array_mut().unwrap();
    let mut sidecars: Vec<_> = first.iter().filter(|one| one["restartPolicy"] == "Always").cloned().collect();
    first.retain(|one| !sidecars.contains(one));
    for sidecar in &mut sidecars {
        sidecar["restartPolicy"].take();
    }
    pod["spec"]["containers"].as_array_mut().unwrap().extend(sidecars);
    pod
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn pod_of_another_operator_must_have_the_shape_of_a_member() {
    const NEEDS_A_SET: &str = "write a StatefulSet for this member";
    let example = Example::install(ApiServer::real().await).await;
    // Pod Security would refuse some of these pods first.
    let unrestricted = json!({"metadata": {"labels": {"pod-security.kubernetes.io/enforce": null}}});
    example.patch(&format!("/api/v1/namespaces/{NAMESPACE}"), &unrestricted).await;
    let admin = &example.server.client;
    let mut invalid = invalid_workloads();
    let of_sets_only = [ONE, ONE_MACHINE, RETAIN, "leave ordinals out"];
    invalid.retain(|(_, object, words)| object["kind"] == "StatefulSet" && !of_sets_only.contains(words));
    assert!(invalid.len() > 30);
    invalid.extend([
        ("a launcher", args("--state=", &["--", "node"]), NEEDS_A_SET),
        ("a key manager", args("--key=", &["--keymanager=http://127.0.0.1:5062"]), NEEDS_A_SET),
        ("a Solana identity", args("--key=", &["--solana", "/ledger"]), NEEDS_A_SET),
    ]);
    for pod_of in [operated, without_sidecar] {
        dry_run(admin, &pod_of(&member_set("a"))).await.unwrap();
        for (title, set, words) in &invalid {
            let error = dry_run(admin, &pod_of(set)).await.expect_err(title);
            assert!(error.contains(words), "{title}: wanted {words}, got {error}");
        }
    }
    let mut pod = without_sidecar(&member_set("a"));
    pod["spec"]["restartPolicy"] = json!("Never");
    let error = dry_run(admin, &pod).await.expect_err("a signer that is not restarted");
    assert!(error.contains(ONE_SIGNER), "{error}");
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn identity_must_be_named_after_its_key() {
    let example = Example::install(ApiServer::real().await).await;
    let admin = &example.server.client;
    let identity = |name: &str| {
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity", "metadata": {"name": name},
            "spec": {"network": "demo", "namespace": NAMESPACE, "group": "val"}})
    };
    let key = KEY.rsplit_once('.').unwrap().1;
    // The chain ids demo_1, which is not a valid object name, and 0x, which would be mistaken for an encoded id.
    let odd = [format!("0x64656d6f5f31.{key}"), format!("0x3078.{key}")];
    for name in [format!("osmosis-1.{key}"), format!("a.b.c.{key}")].iter().chain(&odd) {
        create(admin, &identity(name)).await;
    }
    let (short, letters) = (&key[1..], "g".repeat(64));
    for name in ["hub", key, &format!("hub.{short}"), &format!("hub.{letters}"), &format!("{key}.hub")] {
        let error = dry_run(admin, &identity(name)).await.expect_err(name);
        assert!(error.contains("the name of a SigningIdentity is CHAIN_ID.PUBLIC_KEY"), "{name}: {error}");
    }
    // The chain ids demo-1 and a.b-1 are valid object names: encoding them would give the key a second name.
    for name in [format!("0x64656d6f2d31.{key}"), format!("0x612e622d31.{key}")] {
        let error = dry_run(admin, &identity(&name)).await.expect_err(&name);
        assert!(error.contains("a key has only one valid name"), "{name}: {error}");
    }
    // Administrators may change and delete an existing identity.
    let path = format!("{}/osmosis-1.{key}", collection(&identity("x")));
    send(admin, "PATCH", &path, MERGE, &json!({"spec": {"window": 4}})).await.expect("a smaller window");
    send(admin, "DELETE", &path, "application/json", &json!({})).await.expect("a deletion");
}
