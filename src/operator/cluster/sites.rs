//! The reports of sites, each in a Lease of the arbiter, and the order by which one site takes over from another.

use k8s_openapi::api::coordination::v1::Lease;
use kube::{
    Api, Client, Resource, ResourceExt,
    api::{Patch, PatchParams},
};
use mainstay_resources::{FailoverGroup, SigningOrder};
use mainstay_signing::sites::SiteReport;
use serde_json::json;

use super::{
    Failed, Verb,
    call::{call, find, posting},
    failover::failover_spec,
};

const REPORT: &str = "mainstay.dev/site-report";
const MANAGER: &str = "mainstay-failover";

/// The arbiter's admission policy lets a site write only the names that end in its own.
fn name_lease(group: &FailoverGroup, site: &str) -> String {
    format!("{}.{}.{site}", group.namespace().unwrap_or_default(), group.name_any())
}

/// With its resourceVersion. One that cannot be decoded may have named a second signer, and blocks as that would.
pub async fn read_report(
    arbiter: &Client,
    group: &FailoverGroup,
    site: &str,
) -> Result<Option<(String, SiteReport)>, Failed> {
    let leases = Api::<Lease>::default_namespaced(arbiter.clone());
    Ok(find("read the report of a site", leases.get(&name_lease(group, site))).await?.map(|lease| {
        let report = lease.annotations().get(REPORT).and_then(|text| serde_json::from_str(text).ok());
        (
            lease.resource_version().unwrap_or_default(),
            report.unwrap_or_else(|| SiteReport {
                key_elsewhere: Some(format!(
                    "the report of site {site} cannot be read, and may name one: run the same version at all sites"
                )),
                ..SiteReport::default()
            }),
        )
    }))
}

/// `now` only makes each write a change.
pub async fn write_report(
    arbiter: &Client,
    group: &FailoverGroup,
    site: &str,
    report: &SiteReport,
    now: jiff::Timestamp,
) -> Result<(), Failed> {
    let (leases, name) = (Api::<Lease>::default_namespaced(arbiter.clone()), name_lease(group, site));
    let lease = json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
        "metadata": {"name": name, "annotations": {REPORT: json!(report).to_string()}},
        "spec": {"holderIdentity": site, "renewTime": format!("{now:.6}")}});
    let (params, patch) = (PatchParams::apply(MANAGER).force(), Patch::Apply(lease));
    call("report to the arbiter", Verb::Write, leases.patch(&name, &params, &patch)).await.map(drop)
}

/// The group owns the order; those of a policy belong to its remediation.
pub async fn order_takeover(
    actuator: &Client,
    group: &FailoverGroup,
    name: &str,
    epoch: i64,
    reason: String,
) -> Result<(), Failed> {
    let mut order = SigningOrder::new(name, failover_spec(&group.spec.identity, epoch, reason));
    order.owner_references_mut().extend(group.owner_ref(&()));
    let orders = Api::namespaced(actuator.clone(), &group.namespace().unwrap_or_default());
    call("order a takeover", Verb::Write, orders.create(&posting(MANAGER), &order)).await.map(drop)
}
