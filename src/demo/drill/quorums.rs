//! PURE. The pods of a workload with a `threshold` sign only while that many members take part.

use super::{
    fault::Fault,
    format::{Drill, Event},
    node::{ActiveFault, Moment, Node},
};

/// The index of the fault that a sound member has without a quorum, which no event of a drill has.
const FROM_QUORUM: usize = usize::MAX - 7;
static WAITS: Event = Event::induced(Fault::MissesDuties {});

impl Node<'_> {
    /// Slow answers do not keep a member from signing.
    pub fn takes_part(&self, now: u64) -> bool {
        let is_harmless = |active: &ActiveFault<'_>| {
            active.index == FROM_QUORUM || matches!(active.event.fault, Fault::Slow { .. })
        };
        self.keeps_connections(now) && self.faults.iter().all(is_harmless)
    }

    /// Whether it took part at the last look, and the others would have been too few.
    pub fn is_needed_by_quorum(&self) -> bool {
        self.symptoms.quorum.as_ref().is_some_and(|(threshold, members)| {
            members.contains(&(self.name.clone(), true))
                && members.iter().filter(|(_, takes_part)| *takes_part).count() <= *threshold
        })
    }

    pub fn lacks_quorum(&self) -> bool {
        self.has_event(FROM_QUORUM)
    }
}

pub(super) fn follow(drill: &Drill, nodes: &mut [Node<'_>], at: Moment) {
    for (index, workload) in drill.workloads.iter().enumerate() {
        let Some(threshold) = workload.threshold else { continue };
        let inside = nodes
            .iter()
            .filter(|node| node.workload == Some(index))
            .map(|node| (node.name.clone(), node.takes_part(at.now)));
        let members: Vec<_> =
            inside.chain((0..workload.outside).map(|number| (format!("outside-{number}"), true))).collect();
        let holds = members.iter().filter(|(_, takes_part)| *takes_part).count() >= threshold;
        for node in nodes.iter_mut().filter(|node| node.workload == Some(index)) {
            node.symptoms.quorum = Some((threshold, members.clone()));
            node.induce(FROM_QUORUM, (!holds && node.takes_part(at.now)).then_some(&WAITS), at);
        }
    }
}
