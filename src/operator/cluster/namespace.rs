//! Whether a namespace is being deleted.

use k8s_openapi::api::core::v1::Namespace;
use kube::{Api, Client, core::PartialObjectMeta};

use super::{Failed, Outcome, call::find};

/// Whether a namespace is being deleted, or gone. Nothing may be created or started there: the API server refuses new
/// objects, and a new signer would be killed.
pub async fn is_leaving(actuator: &Client, name: &str) -> Result<bool, Failed> {
    let namespaces: Api<PartialObjectMeta<Namespace>> = Api::all(actuator.clone());
    match find("read a namespace", namespaces.get(name)).await {
        Ok(found) => Ok(found.is_none_or(|found| found.metadata.deletion_timestamp.is_some())),
        // The chart grants this read with `failover.enabled`. Without the permission, the API server still refuses new
        // objects.
        Err(Failed { outcome: Outcome::Refused(_), .. }) => Ok(false),
        Err(failed) => Err(failed),
    }
}
