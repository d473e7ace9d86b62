//! Images and security contexts on different platforms, and the objects that `mainstay stop` searches for.

use mainstay::cli::stop;
use mainstay_test_support::chart::{NAMESPACE, manifests, profiles, render};
use serde_json::{Value, json};

use crate::chart::objects::{named, one, selects, text};

fn pod(all: &[Value], kind: &str) -> Value {
    one(all, kind)["spec"]["template"]["spec"].clone()
}

/// Without a registry, the image `mainstay` would be pulled from Docker Hub, where it does not exist.
#[test]
#[ignore = "needs helm"]
fn image_has_the_local_name_unless_a_repository_is_set() {
    let image = |values: &Value| {
        let all = render("mainstay", NAMESPACE, values, &[])?;
        Ok::<_, String>(text(&pod(&all, "Deployment")["containers"][0]["image"]))
    };
    for values in [json!({}), json!({"image": {"tag": "0.1.0"}}), json!({"image": {"repository": ""}})] {
        assert!(image(&values).unwrap().starts_with("mainstay:"), "{values}");
    }
    let local = json!({"image": {"repository": "mainstay", "tag": "dev"}});
    assert_eq!(image(&local).unwrap(), "mainstay:dev");
    let tagged = |tag: &str| json!({"image": {"repository": format!("registry.example.org:5000/mainstay{tag}")}});
    assert!(image(&tagged("")).unwrap().starts_with("registry.example.org:5000/mainstay:"));
    assert!(image(&tagged(":dev")).unwrap_err().contains("has a tag: set image.tag instead"));
}

/// The SCC `restricted-v2` refuses users and groups outside of the range of the namespace.
#[test]
#[ignore = "needs helm"]
fn pods_on_openshift_have_no_fixed_user() {
    let security = |own: Value, more: &[&str]| {
        let values = json!({"image": {"repository": "mainstay"}, "podSecurityContext": own});
        let all = render("mainstay", NAMESPACE, &values, more).unwrap();
        let [deployment, job] = ["Deployment", "Job"].map(|kind| pod(&all, kind)["securityContext"].clone());
        assert_eq!(deployment, job, "{values}");
        deployment
    };
    let openshift = ["--api-versions", "security.openshift.io/v1"];
    let none = json!({"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}});
    assert_eq!(security(json!({}), &openshift), none);
    assert_eq!(security(json!({"runAsNonRoot": true}), &[]), none, "rendered without a cluster");

    let with = |user: u64| {
        let mut all = none.clone();
        for field in ["runAsUser", "runAsGroup", "fsGroup"] {
            all[field] = json!(user);
        }
        all
    };
    assert_eq!(security(json!({}), &[]), with(65_532));
    let own = json!({"runAsUser": 1_000_650_000, "runAsGroup": 1_000_650_000, "fsGroup": 1_000_650_000});
    assert_eq!(security(own, &openshift), with(1_000_650_000), "explicit values apply on every platform");

    let root = json!({"image": {"repository": "mainstay"}, "podSecurityContext": {"runAsNonRoot": false}});
    assert!(render("mainstay", NAMESPACE, &root, &[]).unwrap_err().contains("runAsNonRoot"));
}

/// In an earlier version, the command searched for a label that the chart did not set.
#[test]
#[ignore = "needs helm"]
fn stop_command_finds_every_installation() {
    let (label, value) = stop::SELECTOR.split_once('=').unwrap();
    for (profile, values) in profiles() {
        let all = manifests(&values);
        let found: Vec<_> = all
            .iter()
            .filter(|object| object["kind"] == "ConfigMap")
            .filter(|object| selects(&json!({label: value}), &object["metadata"]["labels"]))
            .filter_map(|object| {
                let name = text(&object["metadata"]["name"]);
                Some(format!("{}/{}", text(&object["metadata"]["namespace"]), stop::stopped_by(&name)?))
            })
            .collect();
        let env = pod(&all, "Deployment")["containers"][0]["env"].clone();
        let installation = env.as_array().unwrap().iter().find(|one| one["name"] == "MAINSTAY_INSTALLATION");
        assert_eq!(found, [text(&installation.unwrap()["value"])], "{profile}");
        let map = named(&all, "ConfigMap", "mainstay-stop");
        assert_eq!(map["metadata"]["labels"]["app.kubernetes.io/component"], "stop", "{profile}");
    }
}

/// Server-side apply refuses two variables of one name.
#[test]
#[ignore = "needs helm"]
fn own_settings_of_the_allocator_replace_those_of_the_chart() {
    let settings = |extra| {
        let all = manifests(&json!({"extraEnv": extra}));
        let env = pod(&all, "Deployment")["containers"][0]["env"].as_array().unwrap().clone();
        env.into_iter().filter(|variable| variable["name"] == "GLIBC_TUNABLES").collect::<Vec<_>>()
    };
    let own = json!({"name": "GLIBC_TUNABLES", "value": ""});
    assert_eq!(settings(json!([own])), [own]);
    assert!(settings(json!([]))[0]["value"].as_str().unwrap().contains("arena_max=1"));
}
