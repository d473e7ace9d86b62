//! `PersistentVolume`s: whether one can leave its machine, and the changes by which a resync swaps two.

use kube::{Client, core::Request};
use serde_json::{Value, json};

use super::{
    Failed, Outcome,
    claims::{ClaimTemplate, RESYNC},
    objects::{self, items, size, text},
};

/// Annotation on a volume that Mainstay has set to `Retain`: its reclaim policy before.
const RECLAIM_POLICY: &str = "mainstay.dev/reclaim-policy";
/// Annotation on the old volume of a swap: the name of the new one.
const REPLACED_BY: &str = "mainstay.dev/replaced-by";
/// Network file systems, as a field of a volume or a part of the name of its driver. Nothing attaches them to one machine,
/// whatever their access modes say.
const NETWORK_FILE_SYSTEMS: [&str; 10] =
    ["nfs", "cephfs", "glusterfs", "azureFile", "file", "filestore", "efs", "fsx", "smb", "juicefs"];

/// One as it was read. Each change is made only if it has not changed since.
#[derive(Clone, Debug)]
pub struct Volume(Value);

fn volumes() -> Request {
    Request::new("/api/v1/persistentvolumes")
}

pub async fn read_volume(client: &Client, name: &str) -> Result<Option<Volume>, Failed> {
    Ok(objects::get(client, "read the volume", &volumes(), name).await?.map(Volume))
}

impl Volume {
    pub fn name(&self) -> &str {
        text(&self.0["metadata"]["name"])
    }

    fn annotation(&self, key: &str) -> Option<&str> {
        self.0["metadata"]["annotations"][key].as_str()
    }

    /// Drivers for local disks each have a label of their own, whose value is the name of the machine.
    pub fn is_local_to(&self, node: &str) -> bool {
        let terms = items(&self.0["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"]);
        let mut rules = terms.flat_map(|term| items(&term["matchExpressions"]).chain(items(&term["matchFields"])));
        let names_one =
            |rule: &Value| rule["key"] == "kubernetes.io/hostname" && items(&rule["values"]).count() == 1;
        // A `hostPath` needs no affinity, and would be another folder on the next machine.
        ["local", "hostPath"].iter().any(|kind| self.0["spec"][kind].is_object())
            || rules.any(|rule| names_one(rule) || rule["values"] == json!([node]))
    }

    pub fn admits_several_writers(&self) -> bool {
        let spec = &self.0["spec"];
        let has_mode = |wanted: &str| items(&spec["accessModes"]).any(|mode| mode == wanted);
        let is_of = |kind: &str| {
            spec[kind].is_object() || text(&spec["csi"]["driver"]).split('.').any(|part| part == kind)
        };
        has_mode("ReadWriteMany")
            || (spec["accessModes"] != json!(["ReadOnlyMany"]) && NETWORK_FILE_SYSTEMS.into_iter().any(is_of))
    }

    /// Why a claim from this template would get an empty volume, although this one is reserved for it (Kubernetes 1.34,
    /// `FindMatchingVolume`, which gets only volumes with the claim's access modes).
    pub fn find_misfit(&self, template: &ClaimTemplate) -> Option<&'static str> {
        let (own, wanted) = (&self.0["spec"], &template.0);
        let differs =
            |field: &str, usual| own[field].as_str().unwrap_or(usual) != wanted[field].as_str().unwrap_or(usual);
        let has_mode = |mode: &Value| items(&own["accessModes"]).any(|own| own == mode);
        let misfits = [
            (self.is_terminating(), "it is being deleted"),
            (
                template.size().is_none_or(|wanted| size(&own["capacity"]["storage"]) < Some(wanted)),
                "it is too small",
            ),
            (differs("volumeMode", "Filesystem"), "it has another volumeMode"),
            (differs("volumeAttributesClassName", ""), "it has another volumeAttributesClassName"),
            (!items(&wanted["accessModes"]).all(has_mode), "it has other accessModes"),
            (!text(&wanted["volumeName"]).is_empty(), "the template names another volume"),
        ];
        misfits.into_iter().find_map(|(applies, why)| applies.then_some(why))
    }

    fn is_terminating(&self) -> bool {
        self.0["metadata"]["deletionTimestamp"].is_string()
    }

    pub fn outlasts_its_claim(&self) -> bool {
        self.0["spec"]["persistentVolumeReclaimPolicy"] == "Retain" && !self.is_terminating()
    }

    /// Whether this resync (uid) keeps it.
    pub fn is_retained_by(&self, resync: &str) -> bool {
        self.annotation(RESYNC) == Some(resync)
    }

    pub fn replacement(&self) -> Option<&str> {
        self.annotation(REPLACED_BY)
    }

    /// The name of the claim that it is bound to or reserved for.
    pub fn claim(&self) -> &str {
        text(&self.0["spec"]["claimRef"]["name"])
    }

    /// Whether it waits for the next claim of its name.
    pub fn is_reserved(&self) -> bool {
        text(&self.0["spec"]["claimRef"]["uid"]).is_empty()
    }

    async fn merge(&self, actuator: &Client, change: Value) -> Outcome {
        objects::merge(actuator, &volumes(), self.name(), text(&self.0["metadata"]["resourceVersion"]), change)
            .await
    }

    /// Lets it outlast its claim. `replacement`: for the old volume, the new one.
    pub async fn retain(&self, actuator: &Client, resync: &str, replacement: Option<&str>) -> Outcome {
        if self.is_retained_by(resync) {
            return Outcome::Done;
        }
        let policy = self.annotation(RECLAIM_POLICY).or(self.0["spec"]["persistentVolumeReclaimPolicy"].as_str());
        let annotations = json!({RESYNC: resync, RECLAIM_POLICY: policy, REPLACED_BY: replacement});
        let change =
            json!({"metadata": {"annotations": annotations}, "spec": {"persistentVolumeReclaimPolicy": "Retain"}});
        self.merge(actuator, change).await
    }

    /// Gives it its reclaim policy back. If that is `Delete` and it has no claim, its data are deleted.
    pub async fn stop_retaining(&self, actuator: &Client, resync: &str) -> Outcome {
        let Some(policy) = self.annotation(RECLAIM_POLICY).filter(|_| self.is_retained_by(resync)) else {
            return Outcome::Done;
        };
        let annotations = json!({RESYNC: null, RECLAIM_POLICY: null, REPLACED_BY: null});
        let change =
            json!({"metadata": {"annotations": annotations}, "spec": {"persistentVolumeReclaimPolicy": policy}});
        self.merge(actuator, change).await
    }

    /// Without a uid, the next claim of this name binds to it. With one that no claim has, none ever does.
    pub async fn refer_to(&self, actuator: &Client, claim: &str, uid: Option<&str>) -> Outcome {
        self.merge(actuator, json!({"spec": {"claimRef": {"name": claim, "uid": uid, "resourceVersion": null}}}))
            .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folder_of_a_machine_is_local_also_without_an_affinity() {
        let is_local = |kind: &str| Volume(json!({"spec": {kind: {}}})).is_local_to("machine");
        assert_eq!(["hostPath", "local", "csi"].map(is_local), [true, true, false]);
    }

    #[test]
    fn network_file_systems_admit_several_writers_whatever_their_access_mode() {
        for (mut spec, mode, expected) in [
            (json!({"csi": {"driver": "ebs.csi.aws.com"}}), "ReadWriteOnce", false),
            (json!({"csi": {"driver": "ebs.csi.aws.com"}}), "ReadWriteMany", true),
            (json!({"csi": {"driver": "efs.csi.aws.com"}}), "ReadWriteOnce", true),
            (json!({"nfs": {}}), "ReadWriteOnce", true),
            (json!({"nfs": {}}), "ReadOnlyMany", false),
        ] {
            spec["accessModes"] = json!([mode]);
            assert_eq!(Volume(json!({"spec": spec})).admits_several_writers(), expected, "{spec}");
        }
    }

    #[test]
    fn volume_fits_only_a_template_whose_claim_would_bind_to_it() {
        let volume = Volume(json!({"spec": {"capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"]}}));
        for (field, value, fits) in [
            ("storageClassName", json!("other"), true),
            ("volumeMode", json!("Filesystem"), true),
            ("volumeMode", json!("Block"), false),
            ("resources", json!({"requests": {"storage": "125Gi"}}), false),
            ("volumeAttributesClassName", json!("fast"), false),
            ("accessModes", json!(["ReadWriteOncePod"]), false),
            ("volumeName", json!("other"), false),
        ] {
            let mut spec =
                json!({"resources": {"requests": {"storage": "100Gi"}}, "accessModes": ["ReadWriteOnce"]});
            spec[field] = value;
            assert_eq!(volume.find_misfit(&ClaimTemplate(spec)).is_none(), fits, "{field}");
        }
    }
}
