//! Tests of the Helm chart: its permissions, its objects, and the values that it refuses.

pub mod grants;
mod monitoring;
mod objects;
mod platforms;
mod policies;
mod recipes;
mod rights;
mod secrets;
mod shards;

use std::{collections::BTreeSet, fs};

use mainstay_test_support::chart::{NAMESPACE, documents, manifests, profiles, render, template};
use serde_json::{Value, json};

use objects::{by_name, files, key, named, one, selects};

const CHART: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/charts/mainstay");
const CRDS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/crds");

/// Resources outside of namespaces.
const CLUSTER_SCOPED: [&str; 8] = [
    "networks",
    "networkledgers",
    "signingidentities",
    "nodes",
    "customresourcedefinitions",
    "mutatingadmissionpolicybindings",
    "validatingadmissionpolicies",
    "validatingadmissionpolicybindings",
];

#[test]
fn chart_contains_the_current_definitions() {
    let carried = files(&format!("{CHART}/files/crds"));
    assert!(!carried.is_empty());
    assert!(carried == files(CRDS), "charts/mainstay/files/crds is stale: `make generate`");
}

#[test]
fn chart_has_the_version_of_the_package() {
    let chart = &documents(&fs::read_to_string(format!("{CHART}/Chart.yaml")).unwrap())[0];
    assert_eq!(chart["version"], env!("CARGO_PKG_VERSION"));
    assert_eq!(chart["appVersion"], env!("CARGO_PKG_VERSION"));
}

#[test]
fn schema_has_exactly_the_values_of_the_chart() {
    let values = &documents(&fs::read_to_string(format!("{CHART}/values.yaml")).unwrap())[0];
    let schema: Value =
        serde_json::from_str(&fs::read_to_string(format!("{CHART}/values.schema.json")).unwrap()).unwrap();
    let mut known: BTreeSet<_> = schema["properties"].as_object().unwrap().keys().collect();
    assert!(known.remove(&"global".to_owned()), "Helm adds `global` to a chart that is a dependency");
    assert_eq!(known, values.as_object().unwrap().keys().collect());
}

/// With an invalid configuration, the operator would not start.
#[test]
#[ignore = "needs helm"]
fn rendered_configuration_is_valid() {
    for (profile, values) in profiles() {
        let all = manifests(&values);
        let texts: Vec<_> = all.iter().filter_map(|object| object["data"]["config.yaml"].as_str()).collect();
        assert_eq!(texts.len(), 1, "{profile}");
        let parsed = mainstay_operator::config::Config::parse("config.yaml".as_ref(), texts[0]);
        parsed.unwrap_or_else(|error| panic!("{profile}: {error}"));
    }
}

#[test]
#[ignore = "needs helm"]
fn pods_meet_the_restricted_pod_security_standard() {
    for (profile, values) in profiles() {
        let all = manifests(&values);
        for kind in ["Deployment", "Job"] {
            let pod = &one(&all, kind)["spec"]["template"]["spec"];
            let security = &pod["securityContext"];
            assert_eq!(security["runAsNonRoot"], true, "{profile}: {kind}");
            assert_eq!(security["runAsUser"], 65532, "{profile}: {kind}");
            assert_eq!(security["seccompProfile"]["type"], "RuntimeDefault", "{profile}: {kind}");
            for field in ["hostNetwork", "hostPID", "hostIPC"] {
                assert!(pod[field].is_null(), "{profile}: {kind}: {field}");
            }
            for container in pod["containers"].as_array().unwrap() {
                assert_eq!(
                    container["securityContext"],
                    json!({
                        "allowPrivilegeEscalation": false,
                        "readOnlyRootFilesystem": true,
                        "capabilities": {"drop": ["ALL"]},
                    }),
                    "{profile}: {kind}"
                );
                assert_eq!(container["resources"]["limits"]["memory"], "256Mi", "{profile}: {kind}");
            }
        }
    }
}

#[test]
#[ignore = "needs helm"]
fn pods_get_their_installation_and_namespaces() {
    let args = |values: &Value, kind| {
        one(&manifests(values), kind)["spec"]["template"]["spec"]["containers"][0]["args"].clone()
    };
    let run = ["run", "--config", "/etc/mainstay/config.yaml"];
    assert_eq!(args(&json!({}), "Deployment"), json!(run));
    assert_eq!(args(&json!({}), "Job"), json!(["retire"]));
    let namespaced = json!({"namespaces": ["cosmos", "osmosis"]});
    let flag = ["--namespaces", "cosmos,osmosis"];
    assert_eq!(args(&namespaced, "Deployment"), json!([&run[..], &flag[..]].concat()));
    assert_eq!(args(&namespaced, "Job"), json!([&["retire"][..], &flag[..]].concat()));

    let all = manifests(&json!({}));
    for kind in ["Deployment", "Job"] {
        let env = &one(&all, kind)["spec"]["template"]["spec"]["containers"][0]["env"];
        let installation =
            env.as_array().unwrap().iter().find(|one| one["name"] == "MAINSTAY_INSTALLATION").unwrap();
        assert_eq!(installation["value"], format!("{NAMESPACE}/mainstay"), "{kind}");
    }
}

#[test]
#[ignore = "needs helm"]
fn retire_pod_is_not_selected_by_service_or_budget() {
    for (profile, values) in profiles() {
        let all = manifests(&values);
        let labels = |kind: &str| one(&all, kind)["spec"]["template"]["metadata"]["labels"].clone();
        for selector in [
            &one(&all, "Deployment")["spec"]["selector"]["matchLabels"],
            &one(&all, "PodDisruptionBudget")["spec"]["selector"]["matchLabels"],
            &one(&all, "Service")["spec"]["selector"],
        ] {
            assert!(selects(selector, &labels("Deployment")), "{profile}: {selector}");
            assert!(!selects(selector, &labels("Job")), "{profile}: {selector}");
        }
        let policy = &one(&all, "NetworkPolicy")["spec"]["podSelector"]["matchLabels"];
        assert!(selects(policy, &labels("Deployment")) && selects(policy, &labels("Job")), "{profile}");
    }
}

#[test]
#[ignore = "needs helm"]
fn single_replica_does_not_block_a_drain() {
    let all = manifests(&json!({"replicas": 1}));
    assert!(all.iter().all(|object| object["kind"] != "PodDisruptionBudget"));
}

#[test]
#[ignore = "needs helm"]
fn changed_configuration_restarts_the_pods() {
    let rendered = |values: &Value| {
        let all = manifests(values);
        let file = named(&all, "ConfigMap", "mainstay-config")["data"]["config.yaml"].as_str().unwrap().to_owned();
        let checksum =
            one(&all, "Deployment")["spec"]["template"]["metadata"]["annotations"]["checksum/config"].clone();
        (documents(&file).remove(0), checksum)
    };
    let (config, before) = rendered(&json!({}));
    assert_eq!(config, json!({"sinks": {}}));
    let sinks = json!({"oncall": {"webhook": {"url": "https://pager.example.org/a?b=c#d: e"}}});
    let (config, after) = rendered(&json!({"config": {"sinks": sinks}}));
    assert_eq!(config["sinks"], sinks);
    assert_ne!(before, after);
}

#[test]
#[ignore = "needs helm"]
fn upgrade_keeps_an_active_emergency_stop() {
    for (profile, values) in profiles() {
        let all = manifests(&values);
        let stop = named(&all, "ConfigMap", "mainstay-stop");
        assert!(stop["metadata"].get("annotations").is_none(), "{profile}: {stop}");
    }
}

#[test]
#[ignore = "needs helm"]
fn definitions_are_upgraded_and_kept_after_an_uninstall() {
    let all = manifests(&json!({}));
    let rendered = all.into_iter().filter(|object| object["kind"] == "CustomResourceDefinition").map(|mut crd| {
        let annotations = crd["metadata"]["annotations"].as_object_mut().expect("annotations");
        assert_eq!(annotations.remove("helm.sh/resource-policy"), Some(json!("keep")));
        crd
    });
    let written = files(CRDS).into_values().flat_map(|file| documents(&file));
    assert_eq!(by_name(rendered), by_name(written));

    let without = manifests(&json!({"crds": {"install": false}}));
    assert!(without.iter().all(|object| object["kind"] != "CustomResourceDefinition"));
}

#[test]
#[ignore = "needs helm"]
fn retire_job_runs_before_the_uninstall() {
    let job = one(&manifests(&json!({})), "Job");
    assert_eq!(job["metadata"]["annotations"]["helm.sh/hook"], "pre-delete");
    assert_eq!(
        job["metadata"]["annotations"]["helm.sh/hook-delete-policy"],
        "before-hook-creation,hook-succeeded"
    );
    assert_eq!(job["spec"]["backoffLimit"], 1);
    assert_eq!(job["spec"]["activeDeadlineSeconds"], 120);
    let without = manifests(&json!({"retireOnUninstall": false}));
    assert!(without.iter().all(|object| object["kind"] != "Job"));
}

#[test]
#[ignore = "needs helm"]
fn uninstall_is_refused_by_default_where_groups_may_sign() {
    let refuses = |failover: Value| {
        let job = one(&manifests(&json!({"failover": failover})), "Job");
        let variables = job["spec"]["template"]["spec"]["containers"][0]["env"].as_array().unwrap();
        variables.contains(&json!({"name": "MAINSTAY_REFUSE_UNINSTALL", "value": "true"}))
    };
    assert!(refuses(json!({"enabled": true})));
    assert!(!refuses(json!({"enabled": false})) && !refuses(json!({"enabled": true, "allowUninstall": true})));
}

#[test]
#[ignore = "needs helm"]
fn only_memory_needs_more_than_kubernetes_1_30() {
    let [.., (_, mut values)] = profiles();
    let on_1_30 = |values: &Value| render("mainstay", NAMESPACE, values, &["--kube-version", "1.30.3-gke.1"]);
    assert!(on_1_30(&values).unwrap_err().contains("memory.enabled needs Kubernetes 1.33"));
    values["memory"]["enabled"] = json!(false);
    on_1_30(&values).unwrap();
}

#[test]
#[ignore = "needs helm"]
fn two_releases_share_only_the_definitions() {
    let keys = |release: &str, namespace: &str, values: &Value| -> BTreeSet<_> {
        template(release, namespace, values).unwrap().iter().map(key).collect()
    };
    // Both manage the same namespace, where conflicts are most likely.
    let first = json!({"namespaces": ["cosmos"], "flowSchema": {"enabled": true}});
    let second = json!({"namespaces": ["cosmos"], "flowSchema": {"enabled": true}, "crds": {"install": false}});
    let of_first = keys("mainstay", "one", &first);
    for (release, namespace) in [("mainstay", "two"), ("other", "one"), ("one", "mainstay")] {
        let shared: Vec<_> = of_first.intersection(&keys(release, namespace, &second)).cloned().collect();
        assert_eq!(shared, [], "{namespace}/{release}");
    }
}

#[test]
#[ignore = "needs helm"]
fn names_stay_within_their_limits() {
    // The longest names that Helm and Kubernetes allow.
    let release = format!("a.{}", "b".repeat(51));
    let namespace = "n".repeat(63);
    let all = template(&release, &namespace, &json!({"flowSchema": {"enabled": true}})).unwrap();
    for object in &all {
        let name = object["metadata"]["name"].as_str().unwrap();
        let limit = if object["metadata"]["namespace"].is_null() { 253 } else { 63 };
        assert!(name.len() <= limit, "{}: {name}", object["kind"]);
        for (label, value) in object["metadata"]["labels"].as_object().into_iter().flatten() {
            assert!(value.as_str().unwrap().len() <= 63, "{name}: {label}: {value}");
        }
    }
    let twin = template(&format!("a.{}c", "b".repeat(50)), &namespace, &json!({})).unwrap();
    assert_ne!(one(&all, "Deployment")["metadata"]["name"], one(&twin, "Deployment")["metadata"]["name"]);
}

#[test]
#[ignore = "needs helm"]
fn every_object_has_the_common_labels() {
    for (profile, values) in profiles() {
        for object in manifests(&values).iter().filter(|object| object["kind"] != "CustomResourceDefinition") {
            let labels = &object["metadata"]["labels"];
            for (label, value) in [
                ("app.kubernetes.io/name", "mainstay"),
                ("app.kubernetes.io/instance", "mainstay"),
                ("app.kubernetes.io/part-of", "mainstay"),
                ("app.kubernetes.io/managed-by", "Helm"),
                ("app.kubernetes.io/version", env!("CARGO_PKG_VERSION")),
            ] {
                assert_eq!(labels[label], value, "{profile}: {:?}", key(object));
            }
        }
    }
}

#[test]
#[ignore = "needs helm"]
fn acting_policies_need_permission_to_delete_pods() {
    let all = manifests(&json!({"namespaces": ["cosmos"]}));
    let policy = &one(&all, "ValidatingAdmissionPolicy")["spec"];
    assert_eq!(policy["failurePolicy"], "Fail");
    assert_eq!(
        policy["validations"][0]["expression"],
        "authorizer.group('').resource('pods').namespace(request.namespace).check('delete').allowed()"
    );
    let binding = one(&all, "ValidatingAdmissionPolicyBinding");
    assert_eq!(binding["spec"]["policyName"], one(&all, "ValidatingAdmissionPolicy")["metadata"]["name"]);
    assert_eq!(binding["spec"]["validationActions"], json!(["Deny"]));
    let selector = &binding["spec"]["matchResources"]["namespaceSelector"]["matchExpressions"][0];
    assert_eq!(selector["values"], json!(["cosmos"]));
}

#[test]
#[ignore = "needs helm"]
fn only_replicas_and_named_peers_may_connect() {
    for (profile, values) in profiles() {
        let policy = one(&manifests(&values), "NetworkPolicy");
        let ingress = policy["spec"]["ingress"].as_array().unwrap();
        assert!(ingress.iter().all(|rule| rule["from"][0].is_object()), "{profile}: {ingress:?}");
        let labels = json!({"app.kubernetes.io/name": "mainstay", "app.kubernetes.io/instance": "mainstay",
            "app.kubernetes.io/component": "operator"});
        let mut peers = vec![json!({"podSelector": {"matchLabels": labels}})];
        peers.extend(values["networkPolicy"]["allowFrom"].as_array().cloned().unwrap_or_default());
        assert_eq!(
            ingress[0],
            json!({"from": peers, "ports": [{"protocol": "TCP", "port": "http"}]}),
            "{profile}"
        );
        for rule in policy["spec"]["egress"].as_array().unwrap() {
            assert!(rule.get("to").is_some() || rule.get("ports").is_some(), "{profile}: anywhere: {rule}");
        }
        // OpenShift's DNS pods listen on port 5353.
        let dns = json!({"protocol": "UDP", "port": 5353});
        let allows = |rule: &Value| rule["ports"].as_array().is_some_and(|ports| ports.contains(&dns));
        assert!(policy["spec"]["egress"].as_array().unwrap().iter().any(allows), "{profile}");
    }
}

#[test]
#[ignore = "needs helm"]
fn replicas_can_reach_each_other() {
    for (profile, values) in profiles() {
        let all = manifests(&values);
        let pod = &one(&all, "Deployment")["spec"]["template"];
        // They find each other by these labels and this port, and know their own pod name.
        for (label, value) in [("name", "mainstay"), ("instance", "mainstay"), ("component", "operator")] {
            assert_eq!(pod["metadata"]["labels"][format!("app.kubernetes.io/{label}")], value, "{profile}");
        }
        let container = &pod["spec"]["containers"][0];
        assert_eq!(container["ports"][0], json!({"name": "http", "containerPort": 8080}), "{profile}");
        let own = json!({"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}});
        assert!(container["env"].as_array().unwrap().contains(&own), "{profile}");
        let policy = one(&all, "NetworkPolicy");
        let way = policy["spec"]["egress"].as_array().unwrap().iter().any(|rule| {
            rule["ports"] == json!([{"protocol": "TCP", "port": 8080}])
                && rule["to"].as_array().is_some_and(|to| {
                    matches!(to.as_slice(), [to] if to.as_object().unwrap().keys().eq(["podSelector"])
                        && selects(&to["podSelector"]["matchLabels"], &pod["metadata"]["labels"]))
                })
        });
        assert!(way, "{profile}: {}", policy["spec"]["egress"]);
    }
}

#[test]
#[ignore = "needs helm"]
fn unknown_or_invalid_values_are_refused() {
    for (values, word) in [
        (json!({"replica": 3}), "replica"),
        (json!({"replicas": 6}), "replicas"),
        (json!({"image": {"digest": "latest"}}), "digest"),
        (json!({"crds": {"enabled": false}}), "enabled"),
        (json!({"namespaces": "cosmos"}), "namespaces"),
        (json!({"namespaces": ["*"]}), "namespaces"),
        (json!({"config": {"sink": {}}}), "sink"),
        (json!({"config": {"sinks": {"chat": {"slak": {"urlFile": "/url"}}}}}), "slak"),
        (json!({"config": {"sinks": {"chat": {"slack": {"url": "https://chat.example.org"}}}}}), "urlFile"),
        (json!({"config": {"sinks": {"oncall": {"webhook": {"uri": "https://pager.example.org"}}}}}), "uri"),
        (json!({"config": {"credentials": {"provider": {"urlfile": "/url"}}}}), "urlfile"),
        (
            json!({"config": {"sinks": {"chat": {"slack": {"urlFile": "/url"}, "minSeverity": "pages"}}}}),
            "minSeverity",
        ),
        (json!({"config": {"heartbeat": {"every": 60, "sinks": ["oncall"]}}}), "every"),
        (json!({"config": {"heartbeat": {"every": "60s", "sinks": []}}}), "sinks"),
        (json!({"networkPolicy": {"egressPorts": [0]}}), "egressPorts"),
        (json!({"failover": {"enable": true}}), "enable"),
        (json!({"failover": true}), "failover"),
        (json!({"rotation": {"readinessGates": true}}), "readinessGates"),
        (json!({"rotation": {"readinessGate": "yes"}}), "readinessGate"),
    ] {
        let error = template("mainstay", NAMESPACE, &values).expect_err(&values.to_string());
        assert!(error.contains(word), "{values}: {error}");
    }
}

#[test]
#[ignore = "needs helm"]
fn default_sink_that_does_not_exist_is_refused() {
    let refusal = render("mainstay", NAMESPACE, &json!({"config": {"defaultSinks": ["typo"]}}), &[]).unwrap_err();
    assert!(refusal.contains("add that sink"), "{refusal}");
}
