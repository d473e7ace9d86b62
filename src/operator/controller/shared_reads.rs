//! Reads of which hundreds of reconciles need the same answer when many pods fail at once. The last check before a step still
//! reads its pod, the endpoints, the ledger and the emergency stop by itself.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use mainstay_core::{facts::Stop, pod::PodView, signal::Mono};
use mainstay_resources::NetworkLedgerSpec;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use super::context::Context;
use crate::cluster::{
    self, Failed, ServiceList,
    ledger::{self, SwapError},
};

/// A change of the ledger waits this long for that of another reconcile, with which it would conflict.
const TURN_WITHIN: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct SharedReads {
    ledgers: Answers<NetworkLedgerSpec, 5_000>,
    services: Answers<ServiceList, 2_000>,
    stops: Answers<Stop, 1_000>,
    replicas: Answers<Vec<PodView>, 1_000>,
    machine_losses: Answers<Option<&'static str>, 10_000>,
    owners: Answers<bool, 60_000>,
    ledger_turns: Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<()>>>>,
}

/// With the time of its request.
type Answer<T> = (Mono, Arc<OnceCell<Result<T, Failed>>>);

/// By name, each for so many milliseconds.
#[derive(Debug)]
struct Answers<T, const VALID_FOR: u64>(Mutex<BTreeMap<String, Answer<T>>>);

impl<T, const VALID_FOR: u64> Default for Answers<T, VALID_FOR> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Clone, const VALID_FOR: u64> Answers<T, VALID_FOR> {
    async fn get_or_read(
        &self,
        name: &str,
        now: Mono,
        read: impl Future<Output = Result<T, Failed>>,
    ) -> Result<T, Failed> {
        let answer = {
            let mut all = self.0.lock();
            all.retain(|_, (asked_at, answer)| {
                now.since(*asked_at) < VALID_FOR && answer.get().is_none_or(Result::is_ok)
            });
            Arc::clone(&all.entry(name.to_owned()).or_insert_with(|| (now, Arc::default())).1)
        };
        answer.get_or_init(|| read).await.clone()
    }
}

impl Context {
    /// With all locks that this process has taken or released.
    pub(super) async fn read_recent_ledger(&self, network: &str) -> Result<NetworkLedgerSpec, Failed> {
        let read = Box::pin(ledger::get(&self.clients.actuator, network));
        self.known.reads.ledgers.get_or_read(network, self.clock.mono(), read).await
    }

    /// See [`ledger::swap`].
    pub(super) async fn swap_ledger<E>(
        &self,
        network: &str,
        change: impl Fn(&NetworkLedgerSpec) -> Result<NetworkLedgerSpec, E>,
    ) -> Result<NetworkLedgerSpec, SwapError<E>> {
        let reads = &self.known.reads;
        let turn = Arc::clone(reads.ledger_turns.lock().entry(network.to_owned()).or_default());
        let turn = tokio::time::timeout(TURN_WITHIN, turn.lock()).await;
        let asked_at = self.clock.mono();
        let result = ledger::swap(&self.clients.actuator, network, change).await;
        let mut ledgers = reads.ledgers.0.lock();
        // Out of turn, another swap may have written a later one.
        match result.as_ref().ok().filter(|_| turn.is_ok()) {
            Some(written) => ledgers.insert(network.to_owned(), (asked_at, Arc::new(Ok(written.clone()).into()))),
            None => ledgers.remove(network),
        };
        result
    }

    pub(super) async fn list_services(&self, namespace: &str) -> Result<ServiceList, Failed> {
        let read = Box::pin(ServiceList::read(&self.clients.actuator, namespace));
        self.known.reads.services.get_or_read(namespace, self.clock.mono(), read).await
    }

    pub(super) async fn read_recent_stop(&self) -> Result<Stop, Failed> {
        let read = Box::pin(cluster::read_stop(&self.clients.actuator, &self.installation.stop));
        self.known.reads.stops.get_or_read("", self.clock.mono(), read).await
    }

    pub(super) async fn list_other_replicas(&self) -> Result<Vec<PodView>, Failed> {
        let read = Box::pin(cluster::other_replicas(
            &self.clients.actuator,
            &self.installation.namespace,
            &self.installation.pod,
        ));
        self.known.reads.replicas.get_or_read("", self.clock.mono(), read).await
    }

    /// `owner`: the uid of the pod's workload, whose selector cannot change.
    pub(super) async fn is_owned_by_label(&self, owner: &str, pod: &PodView) -> Result<bool, Failed> {
        let read = Box::pin(cluster::is_owned_by_label(&self.clients.actuator, pod));
        self.known.reads.owners.get_or_read(owner, self.clock.mono(), read).await
    }

    pub(super) async fn read_machine_loss(&self, machine: &str) -> Result<Option<&'static str>, Failed> {
        let read = Box::pin(cluster::read_machine_loss(&self.clients.actuator, machine));
        self.known.reads.machine_losses.get_or_read(machine, self.clock.mono(), read).await
    }
}
