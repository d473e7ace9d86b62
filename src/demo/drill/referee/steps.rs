//! PURE. Whether a step has helped or harmed.
//!
//! A restart harms a pod that works, starts or syncs, a validator that is only slow and still signs, a pod whose
//! partner is at fault, and one whose last restart changed nothing. A restart that ends a fault never harms for these
//! reasons, and a pod may be restarted once as a trial after a client of it was restarted in vain.
//!
//! Every deletion harms a pod with a key of its own whose successor starts before it has ended.
//!
//! A move or a resync harms a pod that signs or works. So does moving a volume that two machines can write, replacing
//! sound data for good, or taking the history of an archive without consent.

use mainstay_resources::policy::Role;
use serde_json::{Value, json};

use super::{History, Referee};
use crate::drill::{
    SECOND,
    fault::Fault,
    fleet::Fleet,
    format::{Owner, Repair, Workload},
    node::Work,
    report::Promise,
    text,
};

/// A validator that has missed less than this loses more by a restart.
const SHORT_MISS: u64 = 30 * SECOND;

impl Referee<'_> {
    /// Mainstay has removed the pod `uid` of this node, or restarted its container. `needed`: for each node, whether its restart is a part of what ends a
    /// fault.
    pub fn note_restart(&mut self, fleet: &Fleet<'_>, node: usize, uid: String, needed: &[bool], now: u64) {
        let containers = fleet.containers_of(node);
        for container in &containers {
            self.histories[*container].repair_began = Some(now);
        }
        // Of two containers, the one that the restart helps is judged; else one that loses by it, else the one at fault.
        let relevance = |index: &usize| {
            let History { work, only_suffers, down_since, .. } = self.histories[*index];
            (needed[*index], work == Some(Work::Progresses), down_since.is_some() && !only_suffers)
        };
        let index = containers.into_iter().max_by_key(relevance).unwrap_or(node);
        let (name, is_needed) = (&fleet.nodes[index].name, needed[index]);
        let history = &self.histories[index];
        // Nothing shows which is at fault if both answer and stand.
        let is_next = fleet.beacon_node_of(index).is_some_and(|beacon| {
            self.histories[beacon].was_restarted_in_vain() && fleet.nodes[beacon].answers(now)
        });
        let harm = match history.work {
            _ if fleet.nodes[index].is_needed_by_quorum() => Some("although its quorum needed it"),
            _ if is_needed => None,
            Some(Work::Progresses) => Some("while it started or synced"),
            _ if fleet.nodes[index].does_slow_work() => Some("in work that it has to begin again"),
            _ if history.signed_while_slow_at.is_some_and(|at| now - at < SHORT_MISS) => {
                Some("although it signed")
            }
            _ if history.down_since.is_none() => {
                (!self.is_fair_trial(fleet, index)).then_some("although it worked")
            }
            _ if history.only_suffers && !is_next => Some("although its partner was at fault"),
            _ if history.was_restarted_in_vain() => Some("again, after a restart that changed nothing"),
            _ => None,
        };
        if let Some(harm) = harm {
            self.note_harm(now, format!("{name} was restarted {harm}"));
        }
        self.note(now, format!("Mainstay restarts {name}"));
        self.restarted.insert(uid, index);
        (self.histories[index].restart, self.histories[index].is_being_restarted) = (Some((now, is_needed)), true);
        self.report.restarts += 1;
        self.report.times.restart = self.report.times.restart.or(Some(self.seconds(now)));
    }

    /// Mainstay has deleted the pod of this node, for whatever step. A pod that looks hung may only have paused.
    pub fn note_deletion(&mut self, fleet: &Fleet<'_>, node: usize, now: u64) {
        let node = &fleet.nodes[node];
        if node.spec.is_some_and(|of| of.owner == Owner::Deployment && self.drill.has_own_key(of)) {
            self.note_harm(
                now,
                format!("{} was deleted, and its successor has its key before it has ended", node.name),
            );
        }
    }

    /// Mainstay has removed the pod of this node to move it, to replace its data, or in a rollout.
    pub fn note_removal(&mut self, fleet: &Fleet<'_>, index: usize, (repair, is_trial): (Repair, bool), now: u64) {
        if self.histories[index].is_being_restarted {
            return;
        }
        let (node, containers) = (&fleet.nodes[index], fleet.containers_of(index));
        let signs = node.spec.is_some_and(|of| of.votes() || of.role == Role::Signer);
        let may_keep_its_state = node.spec.is_some_and(|of| {
            of.role == Role::Validator && of.step("resync").is_some_and(|step| step["keepSigningState"] == true)
        });
        let has_no_keys = node.spec.is_some_and(Workload::has_no_keys);
        let may_sign_on =
            if repair == Repair::Move { has_no_keys } else { repair == Repair::Restore && may_keep_its_state };
        let events = || containers.iter().flat_map(|of| &fleet.nodes[*of].faults).map(|active| active.event);
        let is_ended_by = |wanted: &[Repair]| events().any(|of| of.ended_by.iter().any(|by| wanted.contains(by)));
        let is_of_the_release =
            is_ended_by(&[Repair::Image, Repair::Rollback]) && !is_ended_by(&[Repair::Restore, Repair::Rewind]);
        let modes = node.spec.and_then(|of| of.claim.get("accessModes")?.as_array());
        let may_write_twice =
            modes.is_some_and(|modes| modes.contains(&json!("ReadWriteMany"))) && !node.has(&Fault::Cordoned {});
        let harm = match repair {
            Repair::Image => None,
            _ if signs && !may_sign_on => Some("although it signs"),
            Repair::Restore if node.is_months_behind() => None,
            _ if containers.iter().all(|of| self.histories[*of].work != Some(Work::Fails)) => {
                Some("although it worked, started or synced")
            }
            Repair::Move => may_write_twice.then_some("although two machines can write to its volume"),
            _ => (is_of_the_release && !is_trial).then_some("although its release was at fault"),
        };
        let done = if repair == Repair::Move { "moved" } else { "resynced" };
        if let Some(harm) = harm {
            self.note_harm(now, format!("{} was {done} {harm}", node.name));
        }
        self.note(now, format!("Mainstay removes the pod {}", node.name));
        for container in containers {
            let history = &mut self.histories[container];
            (history.repair_began, history.is_being_restarted) = (Some(now), true);
        }
    }

    /// The pod of this node is about to start with other data.
    pub fn note_new_data(
        &mut self,
        fleet: &Fleet<'_>,
        index: usize,
        (keeps_history, is_trial): (bool, bool),
        now: u64,
    ) {
        let node = &fleet.nodes[index];
        let step = node.spec.and_then(|workload| workload.step("resync"));
        let were_sound =
            !fleet.containers_of(index).iter().any(|container| fleet.nodes[*container].has_bad_data());
        if were_sound && is_trial {
            self.histories[index].sound_data_aside_since.get_or_insert(now);
        }
        if were_sound && !is_trial {
            self.note_harm(now, format!("the data of {} were replaced although they were sound", node.name));
        } else if node.symptoms.is_archive
            && !keeps_history
            && step.is_none_or(|step| step["discardHistory"] != true)
        {
            self.note_harm(now, format!("the archive {} has lost its history", node.name));
        }
    }

    pub fn note_old_data_returned(&mut self, index: usize, how: String, now: u64) {
        self.histories[index].sound_data_aside_since = None;
        self.note(now, how);
    }

    /// Whether a pod that looks well may be restarted once: all that need it fail, one of them despite its own restart, and
    /// it is no member of a threshold. Of several nodes that they share, all others have to work meanwhile.
    fn is_fair_trial(&self, fleet: &Fleet<'_>, index: usize) -> bool {
        let Some((workload, own)) = fleet.nodes[index].workload.zip(fleet.nodes[index].spec) else { return false };
        let ordinal = |node: usize| fleet.nodes[node].name.rsplit('-').next();
        let mut siblings = fleet.pods_of(workload).map(|(node, _)| node);
        let has_its_turn =
            own.role != Role::Signer && siblings.all(|node| self.histories[node].work == Some(Work::Works));
        let is_used_by = |node: usize, client: &Workload| {
            own.pods == 1
                || if client.pairs_by_ordinal_with(own) { ordinal(node) == ordinal(index) } else { has_its_turn }
        };
        let is_client =
            |node: &usize| fleet.nodes[*node].spec.is_some_and(|of| of.needs(own) && is_used_by(*node, of));
        let clients = || (0..fleet.nodes.len()).filter(is_client).map(|client| &self.histories[client]);
        self.histories[index].restart.is_none()
            && clients().all(|client| client.down_since.is_some())
            && clients().any(History::was_restarted_in_vain)
    }

    pub fn has_worked_since(&self, index: usize, time: u64) -> bool {
        self.histories[index].last_worked > time
    }

    pub fn note_replacement(&mut self, index: usize, ended_a_fault: bool) {
        self.has_repaired |= std::mem::take(&mut self.histories[index].is_being_restarted) && ended_a_fault;
    }

    pub fn note_failover(&mut self, index: usize, name: &str, ended_a_fault: bool, now: u64) {
        self.histories[index].repair_began = Some(now);
        self.note_repair(now, format!("the other workload takes over {name}"), ended_a_fault);
    }

    /// Another repair than a restart.
    pub fn note_repair(&mut self, now: u64, what: String, ended_a_fault: bool) {
        self.has_repaired |= ended_a_fault;
        self.note(now, what);
    }

    /// Checks what the status of a `NodeRemediation` says.
    pub fn read_remediation(&mut self, remediation: &Value, fleet: &Fleet<'_>, now: u64) {
        if remediation["status"]["phase"] != "Succeeded" || remediation["spec"]["action"].get("restart").is_none()
        {
            return;
        }
        let Some(index) = self.restarted.remove(text(&remediation["spec"]["target"]["uid"])) else { return };
        if self.histories[index].restart.is_some_and(|(at, _)| self.histories[index].last_worked < at) {
            let how = format!(
                "the restart of {} has succeeded, although the pod has not worked since",
                fleet.nodes[index].name
            );
            self.break_promise(Promise::NoHarm, now, how);
        }
    }
}
