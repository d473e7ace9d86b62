//! What proves that the pod of a launcher has ended.

use mainstay_resources::FailoverGroup;
use mainstay_signing::{
    HandOver, Holder, Proof, Record,
    finalizer::{SignerPod, confirmed},
    node_off::{Machine, Watch, is_off},
};

use super::super::{
    memory::Watched,
    names::{own_name, pod_names},
    state::Controller,
};
use crate::cluster::{
    Failed,
    signer_node::read_machine,
    signer_pod::{read_renewed, read_signer_pod},
};

/// The Kubernetes node of the active signer, as it was read last; of launchers only.
pub type Machines = Option<Machine>;

impl Controller {
    /// Reads the Kubernetes node of the active signer, also while no failover is in progress: a taint counts only if it was
    /// seen to appear.
    pub async fn read_signer_machine(&self, record: &Record) -> Result<Machines, Failed> {
        match self.watched_node(record) {
            Some(node) => read_machine(&self.ctx.clients.actuator, node).await,
            None => Ok(None),
        }
    }

    /// Remembers what was just read of that node.
    pub fn note_machine(&self, record: &Record, machine: &Machines, memory: &mut Watched) {
        let Some(node) = self.watched_node(record) else {
            memory.machine = Default::default();
            return;
        };
        let (of, watch) = &memory.machine;
        let before = if of == node { watch.clone() } else { Watch::default() };
        memory.machine = (node.to_owned(), before.saw(machine.as_ref(), self.ctx.clock.mono().0));
    }

    fn watched_node<'a>(&self, record: &'a Record) -> Option<&'a str> {
        let launched = matches!(record.hand_over, HandOver::Launcher(..));
        record.holder().filter(|_| launched && self.node_off).map(|holder| holder.pod.node.as_str())
    }
}

/// What proves that the pod of a member has ended; else what is missing, as the end of a sentence. Only launchers need a
/// proof.
pub async fn proof_of(
    of: &Controller,
    group: &FailoverGroup,
    memory: &Watched,
    record: &Record,
    holder: &Holder,
    machine: &Machines,
) -> Result<(Option<Proof>, String), Failed> {
    if !matches!(record.hand_over, HandOver::Launcher(..)) || record.sealed.is_some() {
        return Ok((None, String::new()));
    }
    let Some((_, pod)) = pod_names(group).find(|(member, _)| **member == holder.pod.member) else {
        return Ok((None, missing(&format!("{} is no member of this group any more", holder.pod.member))));
    };
    let signer_pod = read_signer_pod(&of.ctx.clients.actuator, &own_name(group).0, &pod).await?;
    proof(of, memory, record, holder, signer_pod.as_ref(), machine).await
}

/// The same, by what is left of the pod.
pub async fn proof(
    of: &Controller,
    memory: &Watched,
    record: &Record,
    holder: &Holder,
    signer_pod: Option<&SignerPod>,
    machine: &Machines,
) -> Result<(Option<Proof>, String), Failed> {
    // After the pod was read: the renewal counts only if it is later.
    let renewed = read_renewed(&of.ctx.clients.actuator, &holder.pod.node).await?;
    let why = match confirmed(&holder.pod, signer_pod, renewed) {
        Ok(proof) => return Ok((Some(proof), String::new())),
        Err(why) => why,
    };
    let (HandOver::Launcher(_, timing), true) = (record.hand_over, of.node_off) else {
        return Ok((None, missing(&why)));
    };
    let (watch, now) = (&memory.machine.1, of.ctx.clock.mono().0);
    match is_off(&holder.pod, signer_pod, machine.as_ref(), watch, now, timing.wait()) {
        Ok(proof) => Ok((Some(proof), String::new())),
        Err(off) => Ok((None, missing(&format!("{why}; nor that its machine is off: {off}")))),
    }
}

fn missing(why: &str) -> String {
    format!(" (no proof yet that its pod has ended: {why})")
}
