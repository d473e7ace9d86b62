//! Whether an installation has a leader. Without one, statuses stay as they were, and may all look healthy.

use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;
use kube::{Api, Client, ResourceExt};
use mainstay_operator::cluster::STOP_ANNOTATION;

/// For the clock of this machine, and for a change of leader (seconds).
const TOLERANCE: i64 = 15;

/// A warning if the installation, or one of these shards of it, has no leader.
pub async fn explain_missing_leader(
    client: &Client,
    (namespace, name): (&str, &str),
    shards: &[&str],
) -> kube::Result<Option<String>> {
    let leases = Api::<Lease>::namespaced(client.clone(), namespace);
    let of_shards = shards.iter().map(|shard| format!("{name}-shard-{shard}"));
    for lease in [name.to_owned()].into_iter().chain(of_shards) {
        let since = match leases.get_opt(&lease).await? {
            // The shard may be that of another installation.
            None if lease != name => continue,
            None => String::new(),
            Some(found) => match find_expiry(&found) {
                Some(at) if Timestamp::now().duration_since(at).as_secs() <= TOLERANCE => continue,
                expiry => expiry.map_or_default(|at| at.strftime(" since %Y-%m-%d %H:%M UTC").to_string()),
            },
        };
        return Ok(Some(format!(
            "{namespace}/{lease} has no leader{since}: nothing is repaired, and what follows is outdated. Look at its \
             pods: kubectl get pods -n {namespace}"
        )));
    }
    Ok(None)
}

/// Why an installation is stopped, if its Lease says so.
pub async fn read_stop(client: &Client, (namespace, name): (&str, &str)) -> Option<String> {
    let lease = Api::<Lease>::namespaced(client.clone(), namespace).get_metadata_opt(name).await.ok()??;
    lease.annotations().get(STOP_ANNOTATION).cloned()
}

fn find_expiry(lease: &Lease) -> Option<Timestamp> {
    let spec = lease.spec.as_ref()?;
    let duration = jiff::SignedDuration::from_secs(spec.lease_duration_seconds?.into());
    spec.renew_time.as_ref()?.0.checked_add(duration).ok()
}
