//! The `StatefulSet` and the account of one member.

use mainstay_core::client::{items, text};
use serde_json::{Value, json};

use super::{Conversion, Software, Validator, append, group::Group, repairs::Repairs, retain, tmkms::Tmkms};
use crate::objects::{list_all_containers, list_mounts, name_of};

/// The label of members, and the finalizer of those whose end has to be proven.
pub(super) const SIGNER: &str = "mainstay.dev/signer";
const MEMBER: &str = "mainstay.dev/member";
/// A node that is killed during its shutdown may lose its database.
const LEAST_GRACE_SECONDS: u64 = 120;

pub(super) fn describe(
    group: &Group<'_>,
    member: &str,
    (conversion, repairs, tmkms): (&Conversion, &Repairs, Option<&Tmkms<'_>>),
    image: &str,
) -> Result<[(&'static str, Value); 2], String> {
    let (validator, name) = (group.validator, group.name_set(member));
    let mut pod = conversion.pod.clone();
    remove_unused_volumes(&mut pod);
    keep_label_values(&mut pod, &validator.labels());
    let claims = list_claims(validator, &pod, &conversion.claims)?;
    retain(&mut pod, "volumes", |volume| volume["persistentVolumeClaim"].is_null());
    append(&mut pod["volumes"], conversion.volumes.clone());
    let signer = describe_signer(group, member, conversion, image)?;
    // The signer reaches its volume and the key through this group.
    if let Some(user) = signer["securityContext"]["runAsUser"]
        .as_u64()
        .filter(|user| *user > 0 && pod["securityContext"]["fsGroup"].is_null())
    {
        pod["securityContext"]["fsGroup"] = json!(user);
        pod["securityContext"]["fsGroupChangePolicy"] = json!("OnRootMismatch");
    }
    if let Some(tmkms) = tmkms {
        tmkms.add_to(&mut pod, validator);
    }
    repairs.add_init_container(&mut pod);
    append(&mut pod["initContainers"], [signer]);
    pod["terminationGracePeriodSeconds"] =
        json!(pod["terminationGracePeriodSeconds"].as_u64().max(Some(LEAST_GRACE_SECONDS)));
    spread(&mut pod, &group.selector())?;
    let account = give_account(validator, &mut pod, &name);

    let mut metadata = json!({"labels": group.labels});
    metadata["labels"][MEMBER] = json!(member);
    if let Some(annotations) = validator.workload["spec"]["template"]["metadata"].get("annotations") {
        metadata["annotations"] = annotations.clone();
    }
    if validator.software == Software::Lodestar {
        metadata["finalizers"] = json!([SIGNER]);
    }
    let spec = json!({"replicas": 1, "serviceName": group.name_shared_objects(), "updateStrategy": {"type": "OnDelete"},
        "selector": {"matchLabels": {SIGNER: validator.name, MEMBER: member}},
        "template": {"metadata": metadata, "spec": pod}, "volumeClaimTemplates": claims});
    let about = if repairs.rolls_out {
        "Mainstay rolls out a change: the standby first, then a switch. Never restore mainstay-state from a snapshot."
    } else {
        "After a change: delete the standby's pod, fail over, then delete the other. Never restore mainstay-state from a snapshot."
    };
    Ok([("", account), (about, validator.describe("StatefulSet", &name, json!({"spec": spec})))])
}

/// Members lack some labels of the validator, from which variables may get their values.
fn keep_label_values(pod: &mut Value, labels: &crate::selector::Labels) {
    let lists = pod.as_object_mut().into_iter().flatten().filter_map(|(_, list)| list.as_array_mut());
    for variable in lists.flatten().filter_map(|container| container.get_mut("env")?.as_array_mut()).flatten() {
        let path = text(&variable["valueFrom"]["fieldRef"]["fieldPath"]);
        if let Some(value) =
            path.strip_prefix("metadata.labels['").and_then(|name| labels.get(name.trim_end_matches("']")))
        {
            *variable = json!({"name": variable["name"], "value": value});
        }
    }
}

fn describe_signer(
    group: &Group<'_>,
    member: &str,
    conversion: &Conversion,
    image: &str,
) -> Result<Value, String> {
    let used: Vec<_> = list_all_containers(&conversion.pod)
        .flat_map(crate::container::list_ports)
        .map(|(_, number)| number)
        .collect();
    let port = (9464..u16::MAX).find(|port| !used.contains(port)).unwrap_or_default();
    let own = [
        "signer".into(),
        format!("--identity={}", group.identity),
        format!("--member={member}"),
        "--state=/mainstay/state".into(),
        format!("--listen=:{port}"),
    ];
    let mounts =
        [&conversion.signer_mounts[..], &[json!({"name": "mainstay-state", "mountPath": "/mainstay/state"})]]
            .concat();
    let mut signer = describe_own_container(
        group.validator,
        "signer",
        image,
        &[&own, &conversion.signer_arguments[..]].concat(),
        mounts,
    )?;
    let variable =
        |(name, path): (&str, &str)| json!({"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}});
    signer["env"] = json!([("POD_UID", "metadata.uid"), ("NODE_NAME", "spec.nodeName")].map(variable));
    (signer["restartPolicy"], signer["ports"]) =
        (json!("Always"), json!([{"name": "gate", "containerPort": port}]));
    Ok(signer)
}

/// It runs as the node's user, whose socket, files and processes it has to reach. Only it gets the token of the account.
pub(super) fn describe_own_container(
    validator: &Validator<'_>,
    name: &str,
    image: &str,
    arguments: &[String],
    mut mounts: Vec<Value>,
) -> Result<Value, String> {
    if list_all_containers(validator.pod()).any(|container| container["name"] == name) {
        return Err(format!("the name of container {name} is needed for Mainstay's own: rename it"));
    }
    let setting = |field: &str| {
        [validator.container(), validator.pod()].into_iter().find_map(|level| level["securityContext"].get(field))
    };
    let mut security = json!({"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "runAsUser": 0,
        "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}});
    match setting("runAsUser") {
  Some(user) => (security["runAsUser"], security["runAsNonRoot"]) = (user.clone(), json!(*user != 0)),
  None if setting("runAsNonRoot") == Some(&json!(true)) => return Err("the signer has to run as the node's user, which only the image knows: write runAsUser in the pod's securityContext".into()),
  None => security["capabilities"]["add"] = json!(["DAC_OVERRIDE", "FOWNER", "KILL"]),
 }
    mounts.push(json!({"name": "mainstay-token", "mountPath": "/var/run/secrets/kubernetes.io/serviceaccount", "readOnly": true}));
    Ok(
        json!({"name": name, "image": image, "args": arguments, "volumeMounts": mounts, "securityContext": security,
        "resources": {"requests": {"cpu": "10m", "memory": "32Mi"}, "limits": {"memory": "512Mi"}}}),
    )
}

/// Returns the new account. The former one may have access to the key in a cloud or a vault.
pub(super) fn give_account(validator: &Validator<'_>, pod: &mut Value, name: &str) -> Value {
    let mut account = json!({"automountServiceAccountToken": false});
    if let Some(secrets) = validator.list_pods().find_map(|running| running["spec"].get("imagePullSecrets")) {
        account["imagePullSecrets"] = secrets.clone();
    }
    remove_fields(pod, &["serviceAccount", "hostname", "subdomain"]);
    (pod["serviceAccountName"], pod["automountServiceAccountToken"]) = (json!(name), json!(false));
    let sources = json!([
        {"serviceAccountToken": {"path": "token", "expirationSeconds": 3600}},
        {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
        {"downwardAPI": {"items": [{"path": "namespace", "fieldRef": {"fieldPath": "metadata.namespace"}}]}},
    ]);
    append(&mut pod["volumes"], [json!({"name": "mainstay-token", "projected": {"sources": sources}})]);
    validator.describe("ServiceAccount", name, account)
}

fn spread(pod: &mut Value, members: &Value) -> Result<(), String> {
    const MACHINE: &str = "kubernetes.io/hostname";
    if pod["nodeName"].is_string() || pod["nodeSelector"][MACHINE].is_string() {
        return Err(
            "its pod is tied to one Kubernetes node, and each member needs its own: select several by a label"
                .into(),
        );
    }
    let (rules, term) = (
        &mut pod["affinity"]["podAntiAffinity"],
        |key: &str| json!({"topologyKey": key, "labelSelector": members}),
    );
    append(&mut rules["requiredDuringSchedulingIgnoredDuringExecution"], [term(MACHINE)]);
    append(
        &mut rules["preferredDuringSchedulingIgnoredDuringExecution"],
        [json!({"weight": 100, "podAffinityTerm": term("topology.kubernetes.io/zone")})],
    );
    Ok(())
}

/// All are empty: of the validator's claims, only the size and the class are kept.
fn list_claims(validator: &Validator<'_>, pod: &Value, further: &[&str]) -> Result<Vec<Value>, String> {
    let templates = items(&validator.workload["spec"]["volumeClaimTemplates"]).iter();
    let mut former: Vec<_> = templates
        .map(|claim| {
            // It may have grown since.
            let name = name_of(claim);
            (
                name,
                validator.get("PersistentVolumeClaim", &format!("{name}-{}-0", validator.name)).unwrap_or(claim),
            )
        })
        .collect();
    for volume in items(&pod["volumes"]) {
        let Some(name) = volume["persistentVolumeClaim"]["claimName"].as_str() else { continue };
        let claim = validator
            .get("PersistentVolumeClaim", name)
            .ok_or_else(|| format!("claim {name} was not found, so its size is unknown: add it to the files"))?;
        former.push((text(&volume["name"]), claim));
    }
    let describe = |name: &str, size: &Value, like: Option<&Value>| {
        let mut spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}});
        if let Some(class) = like.and_then(|claim| claim["spec"].get("storageClassName")) {
            spec["storageClassName"] = class.clone();
        }
        json!({"metadata": {"name": name}, "spec": spec})
    };
    let own = ["mainstay-state"]
        .iter()
        .chain(further)
        .map(|name| describe(name, &json!("1Gi"), former.first().map(|(_, claim)| *claim)));
    Ok(former
        .iter()
        .map(|(name, claim)| describe(name, &claim["spec"]["resources"]["requests"]["storage"], Some(claim)))
        .chain(own)
        .collect())
}

pub(super) fn remove_unused_volumes(pod: &mut Value) {
    let used: Vec<_> = list_all_containers(pod).flat_map(list_mounts).map(|mount| mount["name"].clone()).collect();
    retain(pod, "volumes", |volume| used.contains(&volume["name"]));
}

pub(super) fn remove_fields(object: &mut Value, fields: &[&str]) {
    if let Some(all) = object.as_object_mut() {
        all.retain(|field, _| !fields.contains(&field.as_str()));
    }
}
