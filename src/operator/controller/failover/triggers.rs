//! Which groups are reconciled when something changes.

use std::{collections::BTreeSet, sync::Arc};

use mainstay_resources::{NodeHealthPolicy, policy::Role};
use tokio_util::sync::CancellationToken;

use crate::{
    cluster::watch::Key,
    controller::context::{Context, key_of},
};

use super::{names::pod_names, orphans, state::Controller};

impl Controller {
    /// Queues every group when any group, identity, order or pod of a member changes: there are few of them.
    pub async fn follow(self: Arc<Self>, stop: CancellationToken) {
        let ctx = &self.ctx;
        let Some(stores) = ctx.stores.failover.as_ref() else { return };
        let (mut groups, mut identities) = (stores.groups.subscribe(), stores.identities.subscribe());
        let (mut orders, mut pods) = (stores.orders.subscribe(), ctx.stores.pods.subscribe());
        while !stop.is_cancelled() {
            let concerns = tokio::select! {
                biased;
                () = stop.cancelled() => false,
                _ = groups.changed() => {
                    wake_policies(ctx);
                    true
                }
                _ = identities.changed() => true,
                _ = orders.changed() => true,
                changed = pods.changed() => changed.iter().any(|pod| is_member(ctx, pod) || awaits_adoption(ctx, &pod.namespace)),
            };
            if concerns {
                self.wake_all();
            }
        }
    }

    pub fn wake_all(&self) {
        let ctx = &self.ctx;
        let Some(stores) = ctx.stores.failover.as_ref() else { return };
        let now = ctx.clock.mono();
        let groups = stores.groups.list().into_iter().map(|group| key_of(&group.metadata));
        // A deleted group may have left a signer.
        let named = stores.identities.list().into_iter().map(|of| Key::new(&of.spec.namespace, &of.spec.group));
        let invalid = stores.groups.invalid().into_iter().map(|invalid| invalid.key.clone());
        let all: BTreeSet<Key> = groups.chain(named).chain(invalid).chain(orphans::keys(ctx)).collect();
        self.retain(&all);
        ctx.known.signing_floors.lock().retain(|group, _| all.contains(group));
        for group in all {
            ctx.queues.groups.push(group, now);
        }
    }
}

/// The accounts of their incidents say who signs.
fn wake_policies(ctx: &Context) {
    let has_incident = |policy: &&Arc<NodeHealthPolicy>| {
        matches!(policy.spec.role, Role::Validator | Role::Signer)
            && policy.status.as_ref().is_some_and(|of| !of.incidents.is_empty())
    };
    for policy in ctx.stores.policies.list().iter().filter(has_incident) {
        ctx.queues.policies.push(key_of(&policy.metadata), ctx.clock.mono());
    }
}

/// Whether a group of this namespace has no record yet. The key misses blocks from the moment that its former pod is gone.
fn awaits_adoption(ctx: &Context, namespace: &str) -> bool {
    let mut groups = ctx.stores.failover.iter().flat_map(|stores| stores.groups.list());
    groups.any(|group| {
        group.metadata.namespace.as_deref() == Some(namespace)
            && group.status.as_ref().is_some_and(|status| status.epoch.is_none())
    })
}

/// Whether a pod is that of a member of any group.
pub fn is_member(ctx: &Context, pod: &Key) -> bool {
    let groups = ctx.stores.failover.iter().flat_map(|stores| stores.groups.list());
    let mut here = groups.filter(|group| group.metadata.namespace.as_deref() == Some(&pod.namespace));
    here.any(|group| pod_names(&group).any(|(_, name)| name == pod.name))
}
