//! The chart grants no more permissions than the operator needs, in any profile.

use std::{collections::BTreeSet, fs};

use mainstay_core::plan::steps::Right;
use mainstay_test_support::{
    chart::{NAMESPACE, manifests, profiles, repair_values, template, workload_values},
    repository,
};
use serde_json::{Value, json};

use crate::chart::{
    CLUSTER_SCOPED,
    grants::{Grant, grants},
    named,
};

/// `only_a_listed_image_is_set_or_pulled` shows at the real API server what this policy refuses.
fn keeps_ephemeral_containers_from_running(all: &[Value]) -> bool {
    let is_bound = |name: &Value| {
        all.iter()
            .any(|of| of["spec"]["policyName"] == *name && of["spec"]["validationActions"] == json!(["Deny"]))
    };
    all.iter().any(|of| {
        let spec = &of["spec"];
        spec["matchConstraints"].to_string().contains("pods/ephemeralcontainers")
            && spec["validations"].to_string().contains("/dev/null")
            && spec["failurePolicy"] == "Fail"
            && is_bound(&of["metadata"]["name"])
    })
}

#[test]
#[ignore = "needs helm"]
fn permissions_have_no_wildcards_and_allow_no_escalation() {
    for (profile, values) in profiles() {
        let all = manifests(&values);
        for grant in grants(&all) {
            let Grant { namespace: _, group, resource, subresource, verb, resource_name: _ } = &grant;
            for word in [group, resource, verb].into_iter().chain(subresource) {
                assert!(!word.contains('*'), "{profile}: {grant}");
            }
            assert!(!["secrets", "serviceaccounts"].contains(&resource.as_str()), "{profile}: {grant}");
            assert!(!group.contains("rbac") && !group.contains("authentication"), "{profile}: {grant}");
            assert!(
                !["exec", "attach", "portforward", "proxy", "token"]
                    .contains(&subresource.as_deref().unwrap_or_default()),
                "{profile}: {grant}"
            );
            assert!(
                subresource.as_deref() != Some("ephemeralcontainers")
                    || (values["upgrade"]["enabled"] == true && keeps_ephemeral_containers_from_running(&all)),
                "{profile}: {grant}"
            );
            assert!(
                !["escalate", "bind", "impersonate", "deletecollection"].contains(&verb.as_str()),
                "{profile}: {grant}"
            );
        }
    }
}

#[test]
#[ignore = "needs helm"]
fn namespaced_install_has_no_permissions_elsewhere() {
    let granted = grants(&manifests(&json!({"namespaces": ["cosmos", "osmosis"]})));
    for grant in &granted {
        match grant.namespace.as_deref() {
            // Needed to remove finalizers when a namespace and its Role are deleted.
            None if grant.resource == "noderemediations" => {
                assert!(["get", "patch", "update"].contains(&grant.verb.as_str()), "{grant}");
            }
            None => assert!(CLUSTER_SCOPED.contains(&grant.resource.as_str()), "{grant}"),
            // To find the other replicas.
            Some(NAMESPACE) if grant.resource == "pods" => assert_eq!(grant.verb, "list", "{grant}"),
            Some(NAMESPACE) => assert!(["leases", "configmaps"].contains(&grant.resource.as_str()), "{grant}"),
            Some(namespace) => assert!(["cosmos", "osmosis"].contains(&namespace), "{grant}"),
        }
    }
}

#[test]
#[ignore = "needs helm"]
fn permissions_per_namespace_equal_those_for_all() {
    let on_targets = |values: Value, namespace: Option<&str>| -> BTreeSet<_> {
        grants(&manifests(&values))
            .into_iter()
            .filter(|grant| grant.namespace.as_deref() == namespace)
            .filter(|grant| !CLUSTER_SCOPED.contains(&grant.resource.as_str()))
            .map(|grant| Grant { namespace: None, ..grant })
            .collect()
    };
    let everywhere = on_targets(json!({}), None);
    assert!(!everywhere.is_empty());
    let namespaced = json!({"namespaces": ["cosmos", "osmosis"]});
    assert_eq!(everywhere, on_targets(namespaced.clone(), Some("cosmos")));
    assert_eq!(everywhere, on_targets(namespaced, Some("osmosis")));
}

#[test]
#[ignore = "needs helm"]
fn workloads_can_be_scaled_only_if_enabled_and_never_changed() {
    let writes = |values: Value| -> Vec<String> {
        let granted = grants(&manifests(&values));
        granted
            .iter()
            .filter(|grant| grant.group == "apps" && grant.verb != "get")
            .map(ToString::to_string)
            .collect()
    };
    assert_eq!(writes(json!({})), Vec::<String>::new());
    assert_eq!(
        writes(json!({"standby": workload_values()["standby"], "namespaces": ["cosmos"]})),
        ["cosmos: update deployments.apps/scale", "cosmos: update statefulsets.apps/scale"]
    );
}

#[test]
#[ignore = "needs helm"]
fn jobs_can_be_created_only_if_enabled() {
    let on_batch = |values: Value| -> Vec<String> {
        grants(&manifests(&values))
            .iter()
            .filter(|grant| grant.group == "batch")
            .map(ToString::to_string)
            .collect()
    };
    assert_eq!(on_batch(json!({})), Vec::<String>::new());
    let enabled = on_batch(json!({"jobs": workload_values()["jobs"], "namespaces": ["cosmos"]}));
    assert_eq!(
        enabled,
        [
            "cosmos: get cronjobs.batch",
            "cosmos: create jobs.batch",
            "cosmos: get jobs.batch",
            "cosmos: list jobs.batch"
        ],
        "jobs are never changed or deleted"
    );
}

#[test]
#[ignore = "needs helm"]
fn pod_status_is_writable_only_if_enabled_and_limited() {
    let rendered = |values: &Value| {
        let all = manifests(values);
        let mut on_status = Vec::new();
        for grant in grants(&all) {
            if (grant.resource.as_str(), grant.subresource.as_deref()) == ("pods", Some("status")) {
                on_status.push(grant.to_string());
            }
        }
        let policy = named(&all, "ValidatingAdmissionPolicy", "mainstay-system.mainstay-rotation");
        let spec = policy["spec"].clone();
        (on_status, spec["matchConstraints"]["resourceRules"][0]["resources"].clone(), spec["validations"].clone())
    };
    let (rights, guarded, validations) = rendered(&json!({"namespaces": ["cosmos"]}));
    assert_eq!((rights, guarded), (Vec::new(), json!(["pods"])));
    assert_eq!(validations.as_array().unwrap().len(), 1);

    let (rights, guarded, validations) =
        rendered(&json!({"namespaces": ["cosmos"], "rotation": {"readinessGate": true}}));
    assert_eq!(rights, ["cosmos: patch pods/status"], "no other permission on it");
    assert_eq!(guarded, json!(["pods", "pods/status"]));
    assert_eq!(
        validations[1]["message"],
        "Mainstay can change only the condition mainstay.dev/in-rotation of a pod's status"
    );
}

#[test]
#[ignore = "needs helm"]
fn signing_records_are_writable_only_if_enabled() {
    let on_signers = |values: Value| -> Vec<String> {
        let ours = |grant: &Grant| grant.resource.starts_with("signing") || grant.resource == "failovergroups";
        grants(&manifests(&values)).iter().filter(|grant| ours(grant)).map(ToString::to_string).collect()
    };
    assert_eq!(on_signers(json!({})), Vec::<String>::new());
    let enabled = on_signers(json!({"failover": {"enabled": true}, "namespaces": ["cosmos"]}));
    assert_eq!(
        enabled,
        [
            "*: get signingidentities.mainstay.dev",
            "*: list signingidentities.mainstay.dev",
            "*: watch signingidentities.mainstay.dev",
            "*: update signingidentities.mainstay.dev/status",
            "cosmos: get failovergroups.mainstay.dev",
            "cosmos: list failovergroups.mainstay.dev",
            "cosmos: watch failovergroups.mainstay.dev",
            "cosmos: patch failovergroups.mainstay.dev/status",
            "cosmos: create signingorders.mainstay.dev",
            "cosmos: get signingorders.mainstay.dev",
            "cosmos: list signingorders.mainstay.dev",
            "cosmos: watch signingorders.mainstay.dev",
            "cosmos: patch signingorders.mainstay.dev/status",
        ],
        "specs are never changed, and objects never deleted"
    );
}

#[test]
#[ignore = "needs helm"]
fn each_repair_adds_only_its_own_permissions() {
    let usual = grants(&manifests(&json!({})));
    let added = repair_values().as_object().unwrap().clone().into_iter().map(|(name, value)| {
        let logs = json!({"enabled": name == "logs" || name == "upgrade"});
        let granted = grants(&manifests(&json!({"logs": logs, &name: value})));
        let added: Vec<_> = granted.difference(&usual).map(ToString::to_string).collect();
        format!("{name}\n  {}\n", added.join("\n  "))
    });
    insta::assert_snapshot!(added.collect::<String>());
}

#[test]
#[ignore = "needs helm"]
fn repair_without_its_bounds_is_refused() {
    let without_admission = json!({"resync": repair_values()["resync"], "admission": {"enabled": false}});
    for (values, words) in [
        (json!({"grow": {"enabled": true}}), "grow.max is not set"),
        (json!({"memory": {"enabled": true}}), "memory.max is not set"),
        (json!({"resync": {"enabled": true, "snapshots": {"enabled": true, "max": "1Ti"}}}), "claimPrefixes"),
        (
            json!({"jobs": {"enabled": true, "secrets": ["cosmos/bucket"]}}),
            "both jobs.serviceAccounts and jobs.images",
        ),
        (json!({"jobs": {"enabled": true}}), "both jobs.serviceAccounts and jobs.images"),
        (json!({"jobs": {"enabled": true, "unbounded": true, "images": ["a"]}}), "remove either"),
        (json!({"standby": {"enabled": true}}), "needs standby.workloads"),
        (
            json!({"upgrade": {"enabled": true, "sameRepository": false}, "logs": {"enabled": true}}),
            "set it to true",
        ),
        (without_admission, "admission.enabled"),
        (json!({"upgrade": {"enabled": true}}), "logs.enabled"),
        (
            json!({"upgrade": {"enabled": true}, "logs": {"enabled": true}, "admission": {"enabled": false}}),
            "admission.enabled",
        ),
    ] {
        let error = template("mainstay", NAMESPACE, &values).unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
#[ignore = "needs helm"]
fn permission_without_its_bounds_has_a_warning() {
    let has_warning = |values: &Value, words: &str| {
        let pod = named(&manifests(values), "Deployment", "mainstay")["spec"]["template"]["spec"].clone();
        let mut variables = pod["containers"][0]["env"].as_array().unwrap().iter();
        variables.any(|variable| {
            variable["name"] == "MAINSTAY_UNBOUNDED" && variable["value"].to_string().contains(words)
        })
    };
    let bounded = json!({"jobs": {"enabled": true, "serviceAccounts": ["cosmos/resync"], "images": ["resync:1"]},
        "standby": {"enabled": true, "workloads": ["cosmos/hermes*"]}, "logs": {"enabled": true},
        "upgrade": {"enabled": true, "sameRepository": true}});
    assert!(!has_warning(&json!({}), "") && !has_warning(&bounded, ""));
    assert!(has_warning(&json!({"admission": {"enabled": false}}), "set admission.enabled"));
    assert!(has_warning(&json!({"jobs": {"enabled": true, "unbounded": true}}), "replace jobs.unbounded"));
}

#[test]
fn security_page_names_every_value_that_grants_a_permission() {
    let read = |path| fs::read_to_string(repository(path)).unwrap();
    let (page, rules) = (read("SECURITY.md"), read("charts/mainstay/templates/_rules.tpl"));
    let conditions = rules.lines().filter(|line| line.starts_with("{{- if "));
    let switches =
        conditions.filter_map(|line| Some(line.split_once(".Values.")?.1.split(' ').next()?.replace(')', "")));
    for value in switches.chain(Right::ALL.map(|right| format!("{}.enabled", right.name()))) {
        assert!(page.contains(&format!("{value}`")), "SECURITY.md does not name {value}");
    }
}

/// The complete list, so that reviewers see every added permission.
#[test]
#[ignore = "needs helm"]
fn permissions_match_the_reviewed_list() {
    let lines: Vec<_> = grants(&manifests(&json!({}))).iter().map(ToString::to_string).collect();
    insta::assert_snapshot!(lines.join("\n"));
}
