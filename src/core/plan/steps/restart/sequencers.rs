//! When the restart of a sequencer would do harm.

use std::collections::BTreeSet;

use crate::fleet::{Member, Partners, Scope, ordinal};

fn has_unread_flags(target: Member<'_>) -> bool {
    let node = target.policy().node_container(&target.pod).map(|container| &container.name);
    target.pod.details.setup.unread.iter().any(|unread| Some(&unread.container) == node)
}

/// How many other pods are sequencers of its chain, in any namespace and under any Network. They only block steps.
fn count_other_sequencers(target: Member<'_>) -> usize {
    let (fleet, Some(own)) = (target.scope.fleet, target.scope.network()) else { return 0 };
    let networks = fleet.networks_of_chain(&own.plan, &target.pod.namespace);
    let all: BTreeSet<_> =
        networks.flat_map(|(network, _)| fleet.list_sequencers(&network.name).into_keys()).collect();
    all.into_iter().filter(|uid| *uid != target.pod.uid).count()
}

/// If op-conductor runs in its pod: all members, and the others that are ready.
pub(crate) fn count_conductors(target: Member<'_>) -> Option<(usize, usize)> {
    let Scope { fleet, entry, .. } = target.scope;
    let mut others = target.is_sequencer().then(|| fleet.list_sequencers(&entry.policy.network))?;
    let own = others.remove(target.pod.uid.as_str()).unwrap_or(target.replica).sequencing;
    // A member whose pod is gone still counts.
    let ordinals =
        others.values().chain([&target.replica]).filter_map(|member| ordinal(&member.pod).parse::<usize>().ok());
    let ready = others.values().filter(|other| other.pod.ready && !other.pod.terminating).count();
    (target.pod.details.setup.sequencer.hosts_conductor || (has_unread_flags(target) && own.has_conductor))
        .then_some((ordinals.fold(count_other_sequencers(target), usize::max) + 1, ready))
}

pub(crate) fn find_obstacle<'a>(target: Member<'a>, partners: &Partners<'a>) -> Option<&'static str> {
    let Scope { fleet, entry, .. } = target.scope;
    if !target.is_sequencer() {
        return None;
    }
    let (mut others, setup) = (fleet.list_sequencers(&entry.policy.network), target.pod.details.setup.sequencer);
    let own = others.remove(target.pod.uid.as_str()).unwrap_or(target.replica).sequencing;

    if setup.has_conductor || own.has_conductor {
        return None;
    }
    if partners.find_rewound_partner(target).is_some() && !own.is_stopped() {
        return Some(
            "its execution client has lost blocks, and after a restart it would build others: copy them from a replica first",
        );
    }
    if has_unread_flags(target) && !entry.policy.only_sequencer {
        return Some(
            "Mainstay cannot read all its flags, so the sequencer may start stopped: restart it yourself, or write onlySequencer: true if it starts active",
        );
    }
    let stands = target.is_answering();
    let may_be_stopped = own.is_active.map_or(stands, |is_active| !is_active);
    // The stored state may have been on a volume that ends with the pod.
    let keeps_state = setup.keeps_state && !target.pod.details.claims.is_empty();
    // op-node 1.16.11 stores that it is stopped when it gets SIGTERM. One that hangs is killed instead.
    let starts_stopped = if keeps_state { may_be_stopped || stands } else { setup.starts_stopped };
    let is_standby = others.values().any(|other| other.sequencing.is_active == Some(true));
    match (starts_stopped, is_standby) {
            (true, true) => None,
            (true, _) => Some("the sequencer would start stopped: restart it yourself if need be, and call admin_startSequencer"),
            (false, _) if count_other_sequencers(target) > 0 => Some("it could start as a second active sequencer: make sure that no other is active, and restart it yourself"),
(false, _) => (may_be_stopped && !entry.policy.only_sequencer).then_some(
                "the sequencer may have been stopped on purpose: call admin_startSequencer, or write onlySequencer: true if there is no other",
            ),
        }
}
