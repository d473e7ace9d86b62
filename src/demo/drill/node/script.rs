//! PURE. How the faults of a node show in its answers.

use std::sync::Arc;

use super::{ActiveFault, Fault, Node, Process};
use crate::{
    chain::{Condition, Software},
    machine::Script,
    symptoms::Symptoms,
};

impl Node<'_> {
    /// Whether it answers, and its start is not over.
    fn starts_slowly(&self) -> bool {
        self.faults.iter().any(|active| active.is_slow_work && matches!(active.event.fault, Fault::Stalled { .. }))
    }

    /// What its pod does; `None` while that is not scheduled.
    pub fn script(&self, now: u64) -> Option<Script> {
        let Process { mut container, since_height: started_at, .. } = self.process.clone()?;
        container.init_message.clone_from(&self.init_message);
        let mut symptoms = Symptoms {
            request_faults: self.request_faults(now),
            started_at,
            is_sequencing: self.is_sequencer && !crate::drill::pairs::has_own_stall(self),
            has_halted: self.has_stopped(),
            scans: self.software == Software::Hermes && self.starts_slowly(),
            ..self.symptoms.clone()
        };
        let mut syncs = self.syncs_after_start && !self.has_stopped();
        for ActiveFault { event, height, .. } in &self.faults {
            match event.fault {
                Fault::Stalled { syncing, peers, .. } => (syncs, symptoms.peers) = (syncing, peers.map(u64::from)),
                Fault::Lagging { syncing, .. } => syncs = syncing,
                Fault::Syncing { first } => (syncs, symptoms.is_in_first_sync) = (true, first),
                Fault::Forked {} => symptoms.forked_at = Some(height + 1),
                Fault::WrongState {} if matches!(self.software, Software::CometBft { .. }) => {
                    (syncs, symptoms.has_wrong_state) = (false, true);
                }
                Fault::WrongState {} => (syncs, symptoms.forked_at) = (false, Some(*height)),
                Fault::MissesDuties {} => symptoms.last_duty = Some(*height),
                Fault::RefusesToSign {} => (symptoms.last_duty, symptoms.refuses_to_sign) = (Some(*height), true),
                Fault::LosesKey {} => (symptoms.last_duty, symptoms.lacks_key) = (Some(*height), true),
                Fault::Backlog {} => symptoms.backlog_since = Some(*height),
                Fault::LosesL1 {} => symptoms.lost_l1_at = Some(*height),
                Fault::Unready {} => symptoms.is_unready = true,
                Fault::Terminating {} | Fault::MachineLost {} | Fault::KubeletDown {} => {
                    symptoms.cannot_be_removed = true;
                }
                _ => {}
            }
        }
        symptoms.last_duty = self.unsigned_since.or(symptoms.last_duty);
        let is_stalled =
            self.faults.iter().any(|of| matches!(of.event.fault, Fault::Stalled { .. } | Fault::WrongState {}));
        let condition = match self.head {
            // An op-node reports block 0 until it has found its heads (1.16.11, `FindL2Heads`).
            _ if self.software == Software::OpNode && self.starts_slowly() => Condition::Stuck(0),
            None if !is_stalled => Condition::Well,
            _ if syncs => Condition::Syncing(self.height()),
            _ => Condition::Stuck(self.height()),
        };
        let machine = self.pod.as_ref().map_or_default(|pod| pod.machine.clone());
        let (name, software, symptoms) = (self.name.clone(), self.software, Arc::new(symptoms));
        Some(Script { name, software, machine, container, condition, symptoms })
    }
}
