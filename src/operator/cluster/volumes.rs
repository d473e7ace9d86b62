//! `PersistentVolume`s: whether one can leave its machine, and the changes by which a resync swaps two.

use kube::{Client, core::Request};
use serde_json::{Value, json};

use super::{
    Failed, Outcome,
    claims::RESYNC,
    objects::{self, items, text},
};

/// Annotation on a volume that Mainstay has set to `Retain`: its reclaim policy before.
const RECLAIM_POLICY: &str = "mainstay.dev/reclaim-policy";
/// Annotation on the old volume of a swap: the name of the new one.
const REPLACED_BY: &str = "mainstay.dev/replaced-by";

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
        self.0["spec"]["local"].is_object() || rules.any(|rule| names_one(rule) || rule["values"] == json!([node]))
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
