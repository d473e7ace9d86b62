//! The standby of a relayer is a copy of its workload, named `NAME-standby`.

use mainstay_resources::policy::Role;
use serde_json::{Value, json};

use crate::{Workload, examine::Component, objects::name_of, selector::contains_all, yaml::Resource};

fn is_standby_of(standby: &Workload, primary: &Workload) -> bool {
    standby.name.strip_suffix("-standby") == Some(&primary.name)
        && (&standby.namespace, &standby.kind) == (&primary.namespace, &primary.kind)
        && can_have_standby(primary)
        && contains_all(&standby.labels, &primary.selected_by)
        && standby.replicas <= 1
}

fn can_have_standby(workload: &Workload) -> bool {
    ["Deployment", "StatefulSet"].contains(&&*workload.kind)
        && workload.replicas <= 1
        && !workload.selected_by.is_empty()
}

/// One policy has both workloads. If the standby runs, its answers count for the primary.
pub(super) fn take_standbys<'a>(components: &mut Vec<Component<'a>>) -> Vec<&'a Workload> {
    let relayers: Vec<_> = components.iter().filter(|of| of.role.value == Role::Relayer).cloned().collect();
    let mut standbys = Vec::new();
    for primary in components.iter_mut().filter(|of| of.role.value == Role::Relayer) {
        let Some(standby) = relayers.iter().find(|other| is_standby_of(other.workload, primary.workload)) else {
            continue;
        };
        standbys.push(standby.workload);
        if primary.workload.pods.is_empty() && !standby.workload.pods.is_empty() {
            *primary = Component { workload: primary.workload, ..standby.clone() };
        }
    }
    components.retain(|component| !standbys.iter().any(|standby| std::ptr::eq(*standby, component.workload)));
    standbys
}

fn find_standby<'a>(component: &Component<'_>, standbys: &[&'a Workload]) -> Option<&'a Workload> {
    standbys.iter().copied().find(|standby| is_standby_of(standby, component.workload))
}

pub(crate) fn select_with_standby(component: &Component<'_>, standbys: &[&Workload]) -> Option<Value> {
    find_standby(component, standbys).map(|_| json!({"matchLabels": component.workload.selected_by}))
}

fn describe(Workload { kind, name, .. }: &Workload) -> Value {
    json!({"kind": kind, "primary": name, "secondary": format!("{name}-standby")})
}

pub(super) fn describe_step(component: &Component<'_>, standbys: &[&Workload]) -> Option<Value> {
    find_standby(component, standbys).map(|_| describe(component.workload))
}

/// As comments of its policy.
pub(crate) fn write_standby_commands(policy: &mut Resource, component: &Component<'_>, standbys: &[&Workload]) {
    let workload @ Workload { namespace, kind, name, .. } = component.workload;
    let is_plain = |word: &String| word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte));
    let selects_copies = policy.object["spec"]["selector"]["matchExpressions"].is_null();
    if component.role.value != Role::Relayer
        || name.ends_with("-standby")
        || !can_have_standby(workload)
        || !selects_copies
        || ![namespace, name].into_iter().all(is_plain)
    {
        return;
    }
    let values =
        format!("standby: {{enabled: true, workloads: [{namespace}/{name}, {namespace}/{name}-standby]}}");
    if find_standby(component, standbys).is_some() {
        return policy.remark(&format!("the step standby needs these values of the chart: {values}"));
    }
    let label = json!({"standby": "true"});
    let copy = json!({"metadata": {"name": format!("{name}-standby"), "uid": null, "resourceVersion": null, "annotations": null},
        "spec": {"replicas": 0, "selector": {"matchLabels": label}, "template": {"metadata": {"labels": label}}}});
    let mut steps = Some(policy.object["spec"]["remediation"].clone())
        .filter(Value::is_object)
        .unwrap_or_else(|| json!({"restart": {}, "page": {}}));
    steps["standby"] = describe(workload);
    let (kubectl, own) = (format!("kubectl -n {namespace}"), name_of(&policy.object).to_owned());
    for line in [
        "A standby relays when its machine is lost. It must not need that machine or its volumes:".into(),
        format!(
            "  {kubectl} get {kind} {name} -o json | kubectl patch --local -f - -o json --type merge -p '{copy}' | kubectl create -f -"
        ),
        format!("  {kubectl} patch nhp {own} --type merge -p '{}'", json!({"spec": {"remediation": steps}})),
        format!("  and in the values of the chart: {values}"),
    ] {
        policy.remark(&line);
    }
}
