//! What a member has otherwise than the validator. It is found by comparing the two, so that no change can go unsaid.

use itertools::Itertools as _;
use mainstay_core::client::{items, text};
use serde_json::Value;

use super::{Conversion, Validator, command::CommandLine};
use crate::objects::{list_all_containers, list_mounts, name_of};

/// Values are printed only where Mainstay has chosen them: the others may be secrets.
pub(super) fn list_notes(validator: &Validator<'_>, conversion: &Conversion, template: &Value) -> Vec<String> {
    let (former, pod) = (validator.container(), &template["spec"]);
    let (node, name) = (&pod["containers"][validator.node], text(&former["name"]));
    let [former_line, line] = &conversion.lines;
    let variables = items(&former["env"])
        .iter()
        .filter(|lost| items(&node["env"]).iter().all(|own| own["name"] != lost["name"]));
    let mounts = list_mounts(former).filter(|mount| !items(&node["volumeMounts"]).contains(mount));
    let labels = validator.labels().into_keys().filter(|label| template["metadata"]["labels"][label].is_null());
    let claims = list_mounts(former).filter(|mount| validator.is_claim(mount));
    let sidecars =
        list_all_containers(validator.pod()).filter(|container| *container != former).filter(|container| {
            container["restartPolicy"] == "Always" || items(&validator.pod()["containers"]).contains(container)
        });
    let account =
        ["serviceAccountName", "serviceAccount"].iter().find_map(|field| validator.pod()[field].as_str());
    let notes: [(String, Vec<String>, &str); 10] = [
        (format!("container {name} gets"), list_new_flags(former_line, line), ""),
        (format!("container {name} loses the flags"), list_lost_flags(former_line, line), ""),
        (
            format!("container {name} loses the variables"),
            variables.map(|variable| text(&variable["name"]).into()).collect(),
            "",
        ),
        (
            format!("container {name} loses the files at"),
            mounts.map(|mount| text(&mount["mountPath"]).into()).collect(),
            ": a validator's key goes to the signer, and any other file there is gone",
        ),
        (
            format!("container {name} gets another"),
            list_changed(former, node, &["command", "args", "env", "volumeMounts", "ports"]),
            "",
        ),
        (
            "the pod gets another".into(),
            list_changed(
                validator.pod(),
                pod,
                &["containers", "initContainers", "volumes", "serviceAccount", "serviceAccountName"],
            ),
            "",
        ),
        (
            "the pod loses the labels".into(),
            labels.collect(),
            ": check what selects it by them, such as a PodMonitor",
        ),
        (
            "members lose what was granted to the account".into(),
            account.map(Into::into).into_iter().collect(),
            ", also in a cloud",
        ),
        (
            "each member gets an empty claim at".into(),
            claims.map(|mount| text(&mount["mountPath"]).into()).collect(),
            ": settings, keyrings and other keys that are only there have to come from ConfigMaps, Secrets or init containers",
        ),
        (
            "every member runs".into(),
            sidecars.map(|container| format!("container {}", text(&container["name"]))).collect(),
            " from its start, also as a standby and beside the former validator: move one that signs or sends transactions, such as a price feeder, to a workload of its own",
        ),
    ];
    let notes = notes.into_iter().filter(|(_, names, _)| !names.is_empty());
    notes.map(|(before, names, after)| format!("{before} {}{after}", names.join(", "))).collect()
}

fn list_new_flags(former: &CommandLine, line: &CommandLine) -> Vec<String> {
    let changed = line.list_flags().filter_map(|(flag, _)| {
        let (values, before) = (line.clone().take(flag), former.clone().take(flag));
        let instead = if before.is_empty() { "" } else { " in place of its own value" };
        (values != before).then(|| format!("{flag}={}{instead}", values.join(" ")))
    });
    changed.collect()
}

fn list_lost_flags(former: &CommandLine, line: &CommandLine) -> Vec<String> {
    let lost = former.list_flags().filter(|(_, name)| line.list_flags().all(|(_, own)| own != *name));
    lost.map(|(flag, _)| flag.to_owned()).sorted().dedup().collect()
}

/// The names of the fields that differ, except those that have a note of their own.
fn list_changed(former: &Value, new: &Value, except: &[&str]) -> Vec<String> {
    let fields =
        [former, new].into_iter().filter_map(Value::as_object).flat_map(serde_json::Map::keys).sorted().dedup();
    fields.filter(|field| !except.contains(&field.as_str()) && former[field] != new[field]).cloned().collect()
}

/// The same of the two policies.
pub(super) fn compare_policies(former: &Value, policy: &Value) -> Option<String> {
    let steps = ["restart", "failover", "resync", "rollout", "upgrade"].map(|step| format!("/remediation/{step}"));
    let changed = ["/mode", "/role", "/guard/budget"]
        .into_iter()
        .chain(steps.iter().map(String::as_str))
        .filter(|path| former["spec"].pointer(path) != policy.pointer(path));
    let (names, name) = (changed.map(|path| path[1..].replace('/', ".")).join(", "), name_of(former));
    (!names.is_empty())
        .then(|| format!("the members' policy acts (mode Enforce), and differs from policy {name} in {names}"))
}
