//! Asks the API server whether it would let a claim grow.

use kube::{Client, api::Patch};
use mainstay_resources::Size;
use serde_json::json;

use super::{
    Outcome, Verb,
    call::patching,
    objects::{self, MANAGER, collection},
};

/// A dry run, which meets the storage class, the quota and the chart's bound, and needs no permission to read them.
pub async fn try_growth(actuator: &Client, namespace: &str, claim: &str, to: Size) -> Outcome {
    let change = Patch::Merge(json!({"spec": {"resources": {"requests": {"storage": to}}}}));
    let request =
        collection(namespace, "persistentvolumeclaims").patch(claim, &patching(MANAGER).dry_run(), &change);
    objects::send(actuator, Verb::Write, request).await
}
