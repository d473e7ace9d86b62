//! The job that carries the slashing protection of the former validator client to the members.

use mainstay_core::client::items;
use serde_json::{Value, json};

use super::{Validator, append, group::describe_role, lodestar, member, retain};
use crate::objects::{list_mounts, name_of};

const FILE: &str = "/mainstay/export/interchange.json";

/// Of each of its objects.
pub(super) fn name(validator: &Validator<'_>) -> String {
    format!("{}-history", validator.name)
}

/// The job reads the claim of the real validator, so a change in a copy is not enough.
pub(super) fn find_obstacle(validator: &Validator<'_>) -> Option<String> {
    let mut line = lodestar::read_command(validator).ok()?;
    let database = ["--validatorsDbDir", "--dataDir"].into_iter().find_map(|flag| line.take(flag).pop());
    let is_kept =
        database.and_then(|path| validator.find_mount(&path)).is_some_and(|mount| validator.is_claim(mount));
    (!is_kept).then(|| "its slashing protection may end with its pod: give the running validator, and not only a copy, a --dataDir on a PersistentVolumeClaim, without variables".into())
}

pub(super) fn describe_export(
    validator: &Validator<'_>,
    image: &str,
) -> Result<Vec<(&'static str, Value)>, String> {
    let (name, mut line) = (name(validator), lodestar::read_command(validator)?);
    let is_needed = |flag: &String| {
        ["network", "datadir", "validatorsdbdir", "beaconnodes", "server", "params", "preset"]
            .iter()
            .any(|known| flag.starts_with(known))
    };
    for (flag, _) in line.clone().list_flags().filter(|(_, name)| !is_needed(name)) {
        line.take(flag);
    }
    let at = line.words.iter().position(|word| word == "validator").unwrap_or_default();
    line.words.splice(at..=at, ["validator", "slashing-protection", "export"].map(String::from));
    line.set("--file", FILE);

    let (mut pod, mut export) = (validator.pod().clone(), validator.container().clone());
    let shared = json!({"name": "mainstay-export", "mountPath": "/mainstay/export"});
    line.write(&mut export);
    member::remove_fields(&mut export, &["ports", "livenessProbe", "readinessProbe", "startupProbe", "lifecycle"]);
    retain(&mut export, "volumeMounts", |mount| validator.find_volume(mount)["secret"].is_null());
    append(&mut export["volumeMounts"], [shared.clone()]);
    let arguments = ["store-history".into(), FILE.into(), format!("--config-map={name}")];
    let store = member::describe_own_container(validator, "store", image, &arguments, vec![shared])?;
    let spec = &validator.workload["spec"];
    let ordinal = spec["ordinals"]["start"].as_u64().unwrap_or(0);
    let claims = items(&spec["volumeClaimTemplates"]).iter().map(name_of).map(|volume| {
        let claim = format!("{volume}-{}-{ordinal}", validator.name);
        json!({"name": volume, "persistentVolumeClaim": {"claimName": claim}})
    });
    append(&mut pod["volumes"], claims.chain([json!({"name": "mainstay-export", "emptyDir": {}})]));
    // They may fetch the parameters of the chain. Those that touch its data do not run again.
    retain(&mut pod, "initContainers", |init| {
        init["restartPolicy"].is_null() && !list_mounts(init).any(|mount| validator.is_claim(mount))
    });
    append(&mut pod["initContainers"], [export]);
    (pod["containers"], pod["restartPolicy"]) = (json!([store]), json!("OnFailure"));
    member::remove_unused_volumes(&mut pod);
    let account = member::give_account(validator, &mut pod, &name);
    let job = json!({"spec": {"suspend": true, "schedule": "@yearly", "jobTemplate": {"spec": {"template": {"spec": pod}}}}});
    let rules =
        json!([{"apiGroups": [""], "resources": ["configmaps"], "resourceNames": [name], "verbs": ["patch"]}]);
    let [role, binding] = describe_role(validator, "Role", &name, &rules, std::slice::from_ref(&name));
    Ok(vec![
        (
            "The job below fills it. No member signs before that.",
            validator.describe("ConfigMap", &name, json!({})),
        ),
        ("", account),
        ("", role),
        ("", binding),
        (
            "Run once by hand, after the former client has stopped: it exports the slashing protection.",
            validator.describe("CronJob", &name, job),
        ),
    ])
}
