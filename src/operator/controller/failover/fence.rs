//! What the chart's admission policy keeps from pods outside of a group. It reads the group's status, and so needs no
//! running Mainstay.

use std::collections::BTreeSet;

use mainstay_resources::{FailoverGroup, Fence};

use super::names::{own_name, pod_names};
use crate::controller::context::Context;

/// Before the first record, the former validator still has to be able to restart. From then on the fence stays, also while the
/// record cannot be read or no member has a pod.
pub fn describe(ctx: &Context, group: &FailoverGroup, has_record: bool) -> Option<Fence> {
    let known = group.status.as_ref().and_then(|status| status.fence.clone());
    let known = known.or_else(|| has_record.then(Fence::default))?;
    let namespace = own_name(group).0;
    let pods = pod_names(group).filter_map(|(_, name)| ctx.stores.pods.get(&namespace, &name));
    let secrets: BTreeSet<_> = pods.flat_map(|pod| pod.details.setup.key_secrets.to_vec()).collect();
    Some(if secrets.is_empty() { known } else { Fence { secrets: secrets.into_iter().collect() } })
}
