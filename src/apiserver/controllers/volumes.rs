//! PURE. Claims and volumes, with a storage driver that provisions and enlarges at once.
//!
//! Follows `pkg/controller/volume/persistentvolume` and `pvcprotection` of Kubernetes 1.36.

use std::sync::Arc;

use serde_json::{Value, json};

use super::ClusterAccess;
use crate::{
    fields::{is_ending, items_of, text},
    kinds::{Kind, PODS},
    store::Object,
};

const CLAIMS: &str = "persistentvolumeclaims";
const PROTECTION: &str = "kubernetes.io/pvc-protection";

/// Gives a new pod of a `StatefulSet` its claims. Returns false while one of them is being deleted.
pub(super) fn add_claims(hands: &mut ClusterAccess<'_>, set: &Value, pod: &mut Value) -> bool {
    let (Some(kind), namespace) = (hands.kind("", CLAIMS), text(&set["metadata"]["namespace"])) else {
        return true;
    };
    for template in items_of(&set["spec"]["volumeClaimTemplates"]) {
        let volume = &template["metadata"]["name"];
        let name = format!("{}-{}", text(volume), text(&pod["metadata"]["name"]));
        match hands.list(&kind, namespace).iter().find(|claim| claim["metadata"]["name"] == name) {
            Some(claim) if is_ending(claim) => return false,
            Some(_) => {}
            None => hands.create(&kind, namespace, json!({"metadata": {"name": name}, "spec": template["spec"]})),
        }
        let mut volumes = pod["spec"]["volumes"].as_array().cloned().unwrap_or_default();
        volumes.push(json!({"name": volume, "persistentVolumeClaim": {"claimName": name}}));
        pod["spec"]["volumes"] = json!(volumes);
    }
    true
}

pub(super) fn sync(hands: &mut ClusterAccess<'_>) {
    let [Some(claims), Some(volumes), Some(pods)] =
        [CLAIMS, "persistentvolumes", PODS].map(|of| hands.kind("", of))
    else {
        return;
    };
    for claim in hands.list(&claims, "") {
        let mounts = |pod: &Object| {
            let mut volumes = items_of(&pod["spec"]["volumes"]);
            volumes.any(|volume| volume["persistentVolumeClaim"]["claimName"] == claim["metadata"]["name"])
        };
        if !is_ending(&claim) {
            let mut next = (*claim).clone();
            next["metadata"]["finalizers"] = json!([PROTECTION]);
            if claim["spec"]["volumeName"].is_null() {
                next["spec"]["volumeName"] = bind(hands, &volumes, &claim);
            }
            next["status"] = json!({"phase": "Bound", "capacity": claim["spec"]["resources"]["requests"]});
            hands.write(&claims, &claim, next);
        } else if !hands.list(&pods, text(&claim["metadata"]["namespace"])).iter().any(mounts) {
            hands.remove(&claims, &claim);
        }
    }
    let alive = hands.list(&claims, "");
    for volume in hands.list(&volumes, "") {
        let uid = &volume["spec"]["claimRef"]["uid"];
        let is_released = uid.is_string() && !alive.iter().any(|claim| claim["metadata"]["uid"] == *uid);
        if is_released && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" {
            hands.delete(&volumes, &volume);
        }
    }
}

/// Of a whole number with a binary or decimal suffix.
fn bytes(quantity: &Value) -> Option<u128> {
    let digits = text(quantity).trim_end_matches(char::is_alphabetic);
    let suffix = &text(quantity)[digits.len()..];
    let power =
        ["k", "m", "g", "t", "p"].iter().zip(1..).find(|(letter, _)| suffix.to_lowercase().starts_with(**letter));
    let base: u128 = if suffix.ends_with('i') { 1_024 } else { 1_000 };
    digits.parse::<u128>().ok()?.checked_mul(base.pow(power.map_or(0, |(_, power)| power)))
}

/// As in `FindMatchingVolume`, this holds for a reserved volume too.
fn fits(volume: &Value, claim: &Value) -> bool {
    let has_mode = |mode: &Value| items_of(&volume["accessModes"]).any(|own| own == mode);
    bytes(&volume["capacity"]["storage"]) >= bytes(&claim["resources"]["requests"]["storage"])
        && (volume["volumeMode"] == "Block") == (claim["volumeMode"] == "Block")
        && volume["volumeAttributesClassName"] == claim["volumeAttributesClassName"]
        && items_of(&claim["accessModes"]).all(has_mode)
}

/// Returns the name of the volume: one that is reserved for the claim's name and fits, or else a new one.
fn bind(hands: &mut ClusterAccess<'_>, volumes: &Arc<Kind>, claim: &Value) -> Value {
    let metadata = &claim["metadata"];
    let reference = json!({"namespace": metadata["namespace"], "name": metadata["name"], "uid": metadata["uid"]});
    let is_reserved = |volume: &Object| {
        let of = &volume["spec"]["claimRef"];
        of["uid"].is_null()
            && of["namespace"] == metadata["namespace"]
            && of["name"] == metadata["name"]
            && fits(&volume["spec"], &claim["spec"])
    };
    if let Some(volume) = hands.list(volumes, "").into_iter().find(is_reserved) {
        hands.edit(volumes, &volume, |volume| volume["spec"]["claimRef"] = reference);
        return volume["metadata"]["name"].clone();
    }
    let name = json!(format!("pvc-{}", text(&metadata["uid"])));
    let attributes = json!({"snapshot": text(&claim["spec"]["dataSource"]["name"])});
    let mut spec = json!({"capacity": claim["spec"]["resources"]["requests"], "claimRef": reference,
        "persistentVolumeReclaimPolicy": "Delete", "csi": {"driver": "memory", "volumeAttributes": attributes}});
    for field in ["accessModes", "volumeMode", "volumeAttributesClassName"] {
        if !claim["spec"][field].is_null() {
            spec[field] = claim["spec"][field].clone();
        }
    }
    hands.create(volumes, "", json!({"metadata": {"name": name}, "spec": spec}));
    name
}
