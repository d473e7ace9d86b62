//! Which manifests and writes of a launcher the API server accepts, and when the launcher's pod may be removed.

use std::sync::Arc;

use mainstay_operator::cluster::{
    Outcome,
    signer_pod::{read_signer_pod, remove_finalizer},
};
use mainstay_signer::registry::Identity;
use mainstay_signing::{
    Activation, Boot, Epoch, Event, HandOver, Height, LaunchedSigner, Pod, Record, Timing,
    finalizer::FINALIZER,
    signing::{Launcher, Me},
};
use mainstay_test_support::requests::{MERGE, dry_run, get, send, wait_for_rejection};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::{DENIED, Example, KEY, NAMESPACE, example_manifests, failover_values, member_set, record_path},
    installation::install_admission_policies,
    manifests::merge,
    server::ApiServer,
    signers::sync_launcher,
};

const HAND_OVER: HandOver =
    HandOver::Launcher(LaunchedSigner::Command, Timing { hold: 30_000, drift: 10, margin: 5_000 });

/// The example's member with a launcher instead of a remote signer, and one change.
fn launcher(change: impl FnOnce(&mut Value)) -> Value {
    let mut object = member_set("a");
    object["metadata"]["name"] = json!("val-c");
    let template = &mut object["spec"]["template"];
    template["metadata"]["finalizers"] = json!([FINALIZER]);
    template["spec"]["initContainers"].as_array_mut().unwrap().retain(|one| one["name"] != "signer");
    template["spec"]["containers"][0]["command"] =
        json!(["mainstay", "gate", "--identity", KEY, "--member", "c", "--grace", "20", "--"]);
    template["spec"]["containers"][0]["args"] = json!(["signer", "run"]);
    template["spec"]["terminationGracePeriodSeconds"] = json!(60);
    change(&mut object);
    object
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn manifests_and_writes_of_launchers_are_checked() {
    let example = Example::install(ApiServer::real().await).await;
    hold_has_limits(&example).await;
    launcher_manifests_are_checked(&example).await;
    client_manifests_are_checked(&example).await;
    clients_are_recognised_in_every_form(&example).await;
    launcher_claims_once_and_seals(&example).await;
    pod_is_removed_after_its_deletion_and_finalizer(&example).await;
}

async fn hold_has_limits(example: &Example) {
    let admin = &example.server.client;
    let try_with = async |handover: Value| {
        let mut group = example_manifests().into_iter().find(|object| object["kind"] == "FailoverGroup").unwrap();
        (group["metadata"]["name"], group["spec"]["handover"]) = (json!("launched"), handover);
        dry_run(admin, &group).await
    };
    let taken = try_with(json!({"launcher": {}})).await.unwrap();
    assert_eq!(taken["spec"]["handover"], json!({"launcher": {"hold": "30s"}}));
    let taken = try_with(json!({"solanaIdentity": {}})).await.unwrap();
    assert_eq!(taken["spec"]["handover"], json!({"solanaIdentity": {"hold": "5m"}}));
    try_with(json!({"launcher": {"hold": "20s"}})).await.unwrap();
    for (handover, words) in [
        (json!({"launcher": {"hold": "19s"}}), "hold: between 20s"),
        (json!({"launcher": {"hold": "601s"}}), "and 10m"),
        (json!({"launcher": {}, "gate": {}}), "exactly one kind of handover"),
        (json!({"keymanager": {}, "solanaIdentity": {}}), "exactly one kind of handover"),
        (json!({"solanaIdentity": {"hold": "19s"}}), "hold: between 20s and 10m"),
        (json!({}), "exactly one kind of handover"),
    ] {
        let error = try_with(handover).await.expect_err(words);
        assert!(error.contains(words), "wanted {words}, got {error}");
    }
}

async fn launcher_manifests_are_checked(example: &Example) {
    let grace = |seconds: u64| {
        launcher(|set| set["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = json!(seconds))
    };
    let gate = &member_set("a")["spec"]["template"]["spec"]["initContainers"];
    let gate = gate.as_array().unwrap().iter().find(|one| one["name"] == "signer").unwrap().clone();
    let wrong = [
        (
            launcher(|set| {
                set["spec"]["template"]["metadata"].as_object_mut().unwrap().remove("finalizers");
            }),
            "write finalizers: [mainstay.dev/signer]",
        ),
        (grace(29), "write terminationGracePeriodSeconds: 30 or more"),
        (
            launcher(|set| set["spec"]["template"]["spec"]["containers"][0]["command"][7] = json!("60")),
            "write terminationGracePeriodSeconds: 70 or more",
        ),
        (
            launcher(|set| set["spec"]["template"]["spec"]["initContainers"].as_array_mut().unwrap().push(gate)),
            "a member needs exactly one remote signer",
        ),
        (launcher(|set| set["spec"]["replicas"] = json!(2)), "a member is one pod"),
    ];
    let admin = &example.server.client;
    let by_default = launcher(|set| {
        drop(set["spec"]["template"]["spec"].as_object_mut().unwrap().remove("terminationGracePeriodSeconds"));
    });
    for object in [launcher(|_| ()), grace(30), by_default] {
        dry_run(admin, &object).await.unwrap();
    }
    for (object, words) in wrong {
        let error = dry_run(admin, &object).await.expect_err(words);
        assert!(error.contains(words), "wanted {words}, got {error}");
    }
}

/// The example's member with a signer for a validator client (`--keymanager` or `--solana`), and one change.
fn client(option: &str, change: impl FnOnce(&mut Value)) -> Value {
    let mut object = member_set("a");
    object["metadata"]["name"] = json!("val-d");
    let template = &mut object["spec"]["template"];
    template["metadata"]["finalizers"] = json!([FINALIZER]);
    template["spec"]["shareProcessNamespace"] = json!(true);
    let gates = template["spec"]["initContainers"].as_array_mut().unwrap();
    let gate = gates.iter_mut().find(|one| one["name"] == "signer").unwrap();
    gate["args"].as_array_mut().unwrap().push(json!(option));
    change(&mut object);
    object
}

async fn client_manifests_are_checked(example: &Example) {
    type Damage = fn(&mut Value);
    let wrong: [(&str, Damage); 3] = [
        ("write the label mainstay.dev/signer", |template| {
            drop(template["metadata"]["labels"].as_object_mut().unwrap().remove("mainstay.dev/signer"));
        }),
        ("write finalizers: [mainstay.dev/signer]", |template| template["metadata"]["finalizers"] = json!([])),
        ("write shareProcessNamespace: true", |template| template["spec"]["shareProcessNamespace"] = json!(false)),
    ];
    let admin = &example.server.client;
    let unshared = client("--solana", |set| (wrong[2].1)(&mut set["spec"]["template"]));
    wait_for_rejection(DENIED, async || dry_run(admin, &unshared).await).await;
    for option in ["--keymanager", "--keymanager=http://127.0.0.1:5062", "--solana", "--solana=/ledger"] {
        dry_run(admin, &client(option, |_| ())).await.unwrap_or_else(|error| panic!("{option}: {error}"));
        for (words, damage) in wrong {
            let object = client(option, |set| damage(&mut set["spec"]["template"]));
            let error = dry_run(admin, &object).await.expect_err(words);
            assert!(error.contains(words), "{option}: wanted {words}, got {error}");
        }
    }
    // The grace period has to suffice for the client and the signer.
    for (option, least) in [("--keymanager", 90), ("--keymanager=x", 90), ("--solana", 60), ("--solana=x", 60)] {
        let with = |seconds: u64| {
            client(option, |set| set["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = json!(seconds))
        };
        dry_run(admin, &with(least)).await.unwrap_or_else(|error| panic!("{option}: {error}"));
        let by_default = client(option, |set| {
            drop(set["spec"]["template"]["spec"].as_object_mut().unwrap().remove("terminationGracePeriodSeconds"));
        });
        for short in [with(least - 1), by_default] {
            let error = dry_run(admin, &short).await.expect_err(option);
            assert!(error.contains(&format!("write terminationGracePeriodSeconds: {least} or more")), "{error}");
        }
    }
    // A folder of key stores is a key, too.
    for option in ["--keystore=/keys", "--keystore=/keys/"] {
        let with_keys = |in_client: bool| {
            client("--keymanager", |set| {
                let (pod, mount) =
                    (&mut set["spec"]["template"]["spec"], json!({"name": "keys", "mountPath": "/keys"}));
                let push = |list: &mut Value, entry: Value| list.as_array_mut().unwrap().push(entry);
                push(&mut pod["volumes"], json!({"name": "keys", "secret": {"secretName": "keystores"}}));
                if in_client {
                    push(&mut pod["containers"][0]["volumeMounts"], mount.clone());
                }
                let first = pod["initContainers"].as_array_mut().unwrap();
                let signer = first.iter_mut().find(|one| one["name"] == "signer").unwrap();
                push(&mut signer["volumeMounts"], mount);
                push(&mut signer["args"], json!(option));
            })
        };
        dry_run(admin, &with_keys(false)).await.unwrap();
        let error = dry_run(admin, &with_keys(true)).await.expect_err(option);
        assert!(error.contains("mount the key only into the remote signer"), "{error}");
    }
    // A signer with its own key needs only the label.
    let gate = client("--log-json", |set| {
        let template = &mut set["spec"]["template"];
        (template["metadata"]["finalizers"], template["spec"]["shareProcessNamespace"]) =
            (json!([]), json!(false));
    });
    dry_run(admin, &gate).await.unwrap();
}

/// A set without the label of signers, and with one more init container or container.
fn unlabelled_set(starts_first: bool, words: &Value) -> Value {
    let mut object = member_set("a");
    object["metadata"]["name"] = json!("val-e");
    let template = &mut object["spec"]["template"];
    template["metadata"]["labels"].as_object_mut().unwrap().remove("mainstay.dev/signer");
    template["spec"]["initContainers"].as_array_mut().unwrap().retain(|one| one["name"] != "signer");
    let mut more = json!({"name": "more", "image": "mainstay"});
    merge(&mut more, words);
    let list = if starts_first { "initContainers" } else { "containers" };
    template["spec"][list].as_array_mut().unwrap().push(more);
    object
}

/// However its command is written, a signer for a client is recognised, and needs the label.
async fn clients_are_recognised_in_every_form(example: &Example) {
    let admin = &example.server.client;
    let seen = [
        json!({"args": ["gate", "--member", "a", "--keymanager", "http://127.0.0.1:5062"]}),
        json!({"args": ["gate", "--solana=/ledger"]}),
        json!({"args": ["signer", "--solana=/ledger"]}),
        json!({"command": ["sh", "-c", "exec mainstay signer --keymanager http://127.0.0.1:5062"]}),
        json!({"command": ["mainstay", "gate", "--keymanager", "http://127.0.0.1:5062"]}),
        json!({"command": ["/usr/local/bin/mainstay"], "args": ["gate", "--member", "a", "--solana", "/ledger"]}),
        json!({"command": ["mainstay", "gate"], "args": ["--keymanager=http://127.0.0.1:5062"]}),
        json!({"command": ["sh", "-c", "exec mainstay gate --member a --keymanager http://127.0.0.1:5062"]}),
        json!({"command": ["sh", "-c"], "args": ["set -- a; mainstay \"gate\" --member \"$1\" \\\n  '--solana' /ledger"]}),
    ];
    for words in &seen {
        for starts_first in [true, false] {
            let error = dry_run(admin, &unlabelled_set(starts_first, words)).await.expect_err(&words.to_string());
            assert!(error.contains("write the label mainstay.dev/signer"), "{words}: {error}");
            // With the label and all that it requires, the manifest still has to be that of a member.
            let mut labelled = unlabelled_set(starts_first, words);
            let more = json!({"metadata": {"labels": {"mainstay.dev/signer": "val"}, "finalizers": [FINALIZER]},
                "spec": {"shareProcessNamespace": true}});
            merge(&mut labelled["spec"]["template"], &more);
            let error = dry_run(admin, &labelled).await.expect_err(&words.to_string());
            assert!(error.contains("a member needs exactly one remote signer"), "{words}: {error}");
        }
    }
    // Options of the client itself, and of a launcher's command, are something else.
    for words in [
        json!({"args": ["validator_client", "--keymanager", "--data-dir=/gate/a"]}),
        json!({"command": ["mainstay", "gate", "--member", "a", "--", "validator_client", "--keymanager"]}),
        json!({"args": ["gate", "--member", "a", "--keymanagers"]}),
        // The argument `signer` alone is common in other programs.
        json!({"args": ["remote", "signer", "--member", "a"]}),
        json!({"command": ["sh", "-c", "aggregate --solana x"]}),
        // The policies can evaluate a very long script, too.
        json!({"command": ["sh", "-c", "gate --keymanage".repeat(20_000)]}),
    ] {
        dry_run(admin, &unlabelled_set(false, &words)).await.unwrap_or_else(|error| panic!("{words}: {error}"));
    }
}

async fn launcher_claims_once_and_seals(example: &Example) {
    let (a, b) = (example.create_pod("a").await, example.create_pod("b").await);
    let process = |pod: &Pod, boot| {
        Launcher::new(Me { pod: Arc::new(pod.clone()), boot: Boot(boot) }, LaunchedSigner::Command)
    };
    let offer = |pod: &Pod, activation| {
        let (pod, activation) = (Arc::new(pod.clone()), Activation(activation));
        Event::Offered { pod, activation, hand_over: HAND_OVER }
    };
    let (mine, theirs) = (example.signer_client(&a).await, example.signer_client(&b).await);
    let try_write = async |client, patch: Value| {
        let mut object = example.identity().await;
        merge(&mut object["status"], &patch);
        send(client, "PUT", &format!("{}?dryRun=All", record_path()), "application/json", &object).await
    };
    example.write_record(|none| none.unwrap_or(Record::adopted(Epoch(0), Activation(1), Height(100)))).await;
    example.apply_event(offer(&a, 2)).await;
    let error = try_write(&mine, json!({"sealed": 100})).await.unwrap_err();
    assert!(error.contains("this update is not allowed"), "a seal of an unclaimed term: {error}");
    let error = try_write(&theirs, json!({"holder": {"bootId": "0".repeat(32)}, "claims": 1})).await.unwrap_err();
    assert!(error.contains("is not the active signer"), "{error}");

    let identity = Identity::new(mine.clone(), KEY);
    let mut first = process(&a, 1);
    assert_eq!(sync_launcher(&mut first, &identity).await.unwrap().unwrap().claims, 1);
    for (title, patch) in [
        ("a second claim", json!({"holder": {"bootId": "0".repeat(32)}, "claims": 2})),
        ("a raise", json!({"ceiling": 110})),
        ("a lower ceiling", json!({"lowered": true})),
        ("another timing", json!({"timing": {"hold": 1}})),
        ("further keys with a seal", json!({"sealed": 100, "additionalKeys": ["ab".repeat(48)]})),
    ] {
        let error = try_write(&mine, patch).await.expect_err(title);
        assert!(
            error.contains("this update is not allowed") || error.contains("can change only"),
            "{title}: {error}"
        );
    }
    let carried = |epoch: i64, member: &str| json!({"epoch": epoch, "member": member, "files": [{"name": "t", "data": "AAEC"}]});
    try_write(&mine, json!({"sealed": 100, "carried": carried(1, "a")}))
        .await
        .expect("signing state with its seal");
    for (title, patch) in [
        ("without a seal", json!({"carried": carried(1, "a")})),
        ("of another term", json!({"sealed": 100, "carried": carried(0, "a")})),
        ("of another member", json!({"sealed": 100, "carried": carried(1, "b")})),
    ] {
        let error = try_write(&mine, patch).await.expect_err(title);
        assert!(error.contains("signing state that is handed over with a key"), "{title}: {error}");
    }
    let large = json!({"epoch": 1, "member": "a", "files": [{"name": "t", "data": "A".repeat(87_388)}]});
    let error = try_write(&mine, json!({"sealed": 100, "carried": large})).await.unwrap_err();
    assert!(error.contains("Too long") || error.contains("may not be more"), "{error}");
    example.apply_event(Event::Wanted { epoch: Epoch(1) }).await;
    let sealed = sync_launcher(&mut first.retired(), &identity).await.unwrap().unwrap();
    assert_eq!(sealed.sealed, Some(Height(100)));
    let found = Event::Found { proof: None, share: mainstay_signing::Share::Unknown, waited: 0 };
    example.apply_event(found).await;
    let next = example.apply_event(offer(&b, 3)).await;
    assert_eq!(next.term.epoch, Epoch(2));
}

async fn pod_is_removed_after_its_deletion_and_finalizer(example: &Example) {
    let admin = &example.server.client;
    install_admission_policies(&example.server, &failover_values(), &["-rotation"]).await;
    let path = format!("/api/v1/namespaces/{NAMESPACE}/pods/val-a-0");
    let finalizers = json!({"metadata": {"finalizers": ["example.org/other", FINALIZER]}});
    send(admin, "PATCH", &path, MERGE, &finalizers).await.unwrap();
    let own = example.server.operator_client();
    let other = json!({"metadata": {"labels": {"x": "y"}}});
    wait_for_rejection(DENIED, async || send(&own, "PATCH", &format!("{path}?dryRun=All"), MERGE, &other).await)
        .await;
    let alive = read_signer_pod(&own, NAMESPACE, "val-a-0").await.unwrap().unwrap();
    assert!(!alive.is_held());
    let early = remove_finalizer(&own, NAMESPACE, "val-a-0", &alive).await;
    assert!(!matches!(early, Outcome::Done), "a pod that is not deleted keeps its finalizer: {early}");

    let by_force = json!({"gracePeriodSeconds": 0});
    send(admin, "DELETE", &path, "application/json", &by_force).await.unwrap();
    let signer_pod = read_signer_pod(&own, NAMESPACE, "val-a-0").await.unwrap().unwrap();
    assert!(signer_pod.is_held(), "its object remains after a forced deletion");
    assert!(signer_pod.containers.iter().all(|one| one.ended.is_none()) && !signer_pod.terminal);
    let too_much = json!({"metadata": {"finalizers": []}});
    let error = send(&own, "PATCH", &path, MERGE, &too_much).await.unwrap_err();
    assert!(error.contains("Mainstay can change only"), "{error}");
    assert_eq!(remove_finalizer(&own, NAMESPACE, "val-a-0", &signer_pod).await, Outcome::Done);
    let left = get(admin, &path).await.unwrap();
    assert_eq!(left["metadata"]["finalizers"], json!(["example.org/other"]));
}
