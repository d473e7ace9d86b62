//! The first member's machine, as the API server shows it: it may be switched off, marked as off, and come back.

use std::sync::Arc;

use mainstay_signing::{
    Pod, Proof,
    finalizer::SignerPod,
    node_off::{Machine, Watch, is_off},
};

use super::system::{Action, Launchers, ModelState, Mutation};

#[allow(clippy::struct_excessive_bools)]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Node {
    pub tainted: bool,
    /// Whether its kubelet has renewed its Lease since the beginning.
    pub renewed: bool,
    /// Whether it is off for good.
    pub off: bool,
    /// Whether the kubelet has renewed its Lease after an operator process had seen the taint.
    pub lively: bool,
}

impl Launchers {
    /// What the state of the node proves to an operator process.
    pub fn off(self, state: &ModelState, operator: usize, holder: &Arc<Pod>) -> Option<Proof> {
        self.taints?;
        let signer_pod = SignerPod {
            uid: holder.uid.clone(),
            node: holder.node.clone(),
            created: 1,
            deleted: true,
            terminal: false,
            version: String::new(),
            finalizers: Vec::new(),
            containers: Vec::new(),
        };
        let machine = self.machine(state);
        is_off(
            holder,
            Some(&signer_pod),
            Some(&machine),
            &state.watches[operator],
            state.silent[operator],
            self.timing().wait(),
        )
        .ok()
    }

    fn machine(self, state: &ModelState) -> Machine {
        let Node { tainted, renewed, .. } = state.node;
        let renewed = renewed && self.mutation != Mutation::IgnoresTheLease;
        Machine { uid: "m".into(), created: 0, tainted, ready: false, renewal: Some(renewed.to_string()) }
    }

    /// If the machine was tainted while it ran, whether it has been seen to run since.
    pub fn is_seen_to_run(self, state: &ModelState) -> bool {
        !state.node.tainted || state.node.lively || self.taints == Some(true)
    }

    pub fn looks(self, state: &mut ModelState, operator: usize) {
        if self.taints.is_none() {
            return;
        }
        let machine = self.machine(state);
        let mut before = state.watches[operator].clone();
        if self.mutation == Mutation::TrustsAnOldTaint && before == Watch::Unseen {
            before = Watch::Untainted(machine.uid.clone());
        }
        state.watches[operator] = before.saw(Some(&machine), 0);
        if !matches!(state.watches[operator], Watch::Tainted { .. }) {
            state.silent[operator] = 0;
        }
    }

    /// What can happen to the first machine. Two assumptions: a machine that is only paused is not tainted, and one that
    /// runs is seen to run.
    pub fn of_the_machine(self, state: &ModelState, actions: &mut Vec<Action>) {
        if self.taints.is_none() {
            return;
        }
        let (node, first) = (&state.node, &state.processes[0]);
        if !node.off && !first.paused {
            actions.push(Action::Off);
            if !node.renewed {
                actions.push(Action::Renewed);
            }
        }
        if !node.tainted && (!first.paused || self.mutation == Mutation::TaintedWhileItStands) {
            actions.push(Action::Tainted);
        }
    }
}
