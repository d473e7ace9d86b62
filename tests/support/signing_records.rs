//! An API server in memory, for launchers and signing backends.

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicBool, Ordering},
};

use mainstay_resources::SigningIdentitySpec;
use mainstay_signer::registry::{self, Registry, Seen};
use mainstay_signing::{Activation, Epoch, Event, HandOver, Height, LaunchedSigner, Pod, Record, Timing, step};

const TIMING: Timing = Timing { hold: 3_000, drift: 0, margin: 0 };

/// The record with its version, whether the API server is unreachable, and the handover.
pub struct Records(Mutex<(u64, Record)>, pub AtomicBool, LaunchedSigner);

impl Records {
    pub fn offered_to(held: LaunchedSigner, uid: &str) -> Self {
        let adopted = Record::adopted(Epoch(0), Activation(0), Height(10));
        let this = Self(Mutex::new((1, adopted)), AtomicBool::new(false), held);
        this.offer(uid);
        this
    }

    pub fn offer(&self, uid: &str) {
        self.offer_to("a", uid);
    }

    pub fn offer_to(&self, member: &str, uid: &str) {
        let pod = Arc::new(Pod { member: member.into(), uid: uid.into(), node: "n".into() });
        let hand_over = HandOver::Launcher(self.2, TIMING);
        self.step(Event::Offered { pod, activation: Activation(1), hand_over });
    }

    pub fn step(&self, event: Event) {
        let mut kept = self.0.lock().unwrap();
        *kept = (kept.0 + 1, step(&kept.1, event));
    }

    pub fn record(&self) -> Record {
        self.0.lock().unwrap().1.clone()
    }

    pub fn revoke(&self) {
        let epoch = self.record().term.epoch;
        self.step(Event::Wanted { epoch });
    }

    fn seen(&self) -> Seen {
        let (version, record) = self.0.lock().unwrap().clone();
        let spec =
            SigningIdentitySpec { network: "n".into(), namespace: "s".into(), group: "g".into(), window: 20 };
        Seen { version: version.to_string(), spec, record: Some(record) }
    }
}

impl Registry for Records {
    async fn read(&self) -> Result<Seen, registry::RegistryError> {
        if self.1.load(Ordering::Relaxed) {
            return Err(registry::RegistryError::Failed("no answer".into()));
        }
        Ok(self.seen())
    }

    async fn write(&self, seen: &Seen, record: &Record) -> Result<Seen, registry::RegistryError> {
        let mut kept = self.0.lock().unwrap();
        if kept.0.to_string() != seen.version {
            return Err(registry::RegistryError::Conflict);
        }
        *kept = (kept.0 + 1, record.clone());
        drop(kept);
        Ok(self.seen())
    }
}
