//! A signing record in memory, with compare-and-swap. It needs neither a socket nor a runtime, so it also serves tests in
//! virtual time and those that take a signer through single steps.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard},
};

use mainstay_resources::SigningIdentitySpec;
use mainstay_signer::registry::{Registry, RegistryError, Seen};
use mainstay_signing::{
    Activation, Epoch, Event, HandOver, Height, LaunchedSigner, Pod, Record, Timing, step, watermark::BeaconClock,
};

use crate::wait::until;

/// A hold that no test outlasts, however slow its machine is (milliseconds).
pub const LONG_HOLD: u64 = 3_600_000;

/// All clones share one record.
#[derive(Clone)]
pub struct Records(Arc<Mutex<State>>);

struct State {
    version: u64,
    record: Record,
    hand_over: HandOver,
    beacon_clock: Option<BeaconClock>,
    reachable: bool,
    reads: u64,
    /// Of its clock (Unix milliseconds).
    time: Option<u64>,
}

impl Records {
    /// For remote signers, none of which is active yet.
    pub fn adopted(floor: u64) -> Self {
        let record = Record::adopted(Epoch(0), Activation(1), Height(floor));
        Self(Arc::new(Mutex::new(State {
            version: 1,
            record,
            hand_over: HandOver::Gate,
            beacon_clock: None,
            reachable: true,
            reads: 0,
            time: None,
        })))
    }

    /// For signing backends, with a signing term for this pod of member `a`.
    pub fn offered_to(signer: LaunchedSigner, uid: &str) -> Self {
        Self::offered_with_hold(signer, uid, LONG_HOLD)
    }

    pub fn offered_with_hold(signer: LaunchedSigner, uid: &str, hold: u64) -> Self {
        let records = Self::adopted_for(signer, hold);
        records.offer_to("a", uid);
        records
    }

    /// For signing backends, none of which is active yet.
    pub fn adopted_for(signer: LaunchedSigner, hold: u64) -> Self {
        let records = Self::adopted(10);
        records.state().hand_over = HandOver::Launcher(signer, Timing { hold, drift: 0, margin: 0 });
        let genesis_validators_root = format!("0x{}", "0".repeat(64));
        let clock =
            BeaconClock { genesis_validators_root, genesis_time: 0, slot_millis: 12_000, slots_per_epoch: 32 };
        records.set_beacon_clock((signer == LaunchedSigner::Key).then_some(clock));
        records
    }

    /// What the operator adds to the record of each further term.
    pub fn set_beacon_clock(&self, clock: Option<BeaconClock>) {
        self.state().beacon_clock = clock;
    }

    /// Offers the next signing term to the pod `uid-MEMBER`.
    pub fn offer(&self, member: &str) {
        self.offer_to(member, &format!("uid-{member}"));
    }

    pub fn offer_to(&self, member: &str, uid: &str) {
        self.offer_with_keys(member, uid, BTreeSet::new());
    }

    /// Offers the next signing term with these keys beside that of the identity, in one write.
    pub fn offer_with_keys(&self, member: &str, uid: &str, additional_keys: BTreeSet<String>) {
        let pod = Arc::new(Pod { member: member.into(), uid: uid.into(), node: "n1".into() });
        let mut state = self.state();
        let activation = Activation(u128::from(state.record.term.epoch.0) + 100);
        let offered = step(&state.record, Event::Offered { pod, activation, hand_over: state.hand_over });
        if offered != state.record {
            let offered = Record { additional_keys: additional_keys.into(), ..offered };
            state.record = state.beacon_clock.as_ref().and_then(|clock| clock.add_to(&offered)).unwrap_or(offered);
        }
        state.version += 1;
    }

    pub fn revoke(&self) {
        self.step(Event::Wanted { epoch: self.record().term.epoch });
    }

    /// Applies an event, as the operator does.
    pub fn step(&self, event: Event) {
        let mut state = self.state();
        (state.version, state.record) = (state.version + 1, step(&state.record, event));
    }

    /// Replaces the record, as the restore of a backup does.
    pub fn put(&self, record: Record) {
        let mut state = self.state();
        (state.version, state.record) = (state.version + 1, record);
    }

    pub fn record(&self) -> Record {
        self.state().record.clone()
    }

    pub fn set_time(&self, time: u64) {
        self.state().time = Some(time);
    }

    pub fn set_reachable(&self, reachable: bool) {
        self.state().reachable = reachable;
    }

    /// Waits until signers have read the record so many more times. A signer acts after each read, so unlike a sleep this
    /// proves that it had the chance to do what a test says that it must not.
    pub async fn wait_for_reads(&self, more: u64) {
        let reads = self.state().reads + more;
        until("the signer reads its record", || self.state().reads >= reads).await;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }
}

impl State {
    fn answer(&self) -> Result<Seen, RegistryError> {
        if !self.reachable {
            return Err(RegistryError::Failed("no answer".into()));
        }
        let spec = SigningIdentitySpec {
            network: "n".into(),
            namespace: "ns".into(),
            group: "g".into(),
            window: 20,
            additional_keys: Vec::new(),
        };
        Ok(Seen { version: self.version.to_string(), spec, record: Some(self.record.clone()) })
    }
}

#[expect(clippy::unused_async_trait_impl, reason = "it answers when it is polled, like the real one")]
impl Registry for Records {
    async fn read_time(&self) -> Option<u64> {
        self.state().time
    }

    async fn read(&self) -> Result<Seen, RegistryError> {
        let mut state = self.state();
        state.reads += 1;
        state.answer()
    }

    async fn write(&self, seen: &Seen, record: &Record) -> Result<Seen, RegistryError> {
        let mut state = self.state();
        if state.version.to_string() != seen.version {
            return Err(RegistryError::Conflict);
        }
        (state.version, state.record) = (state.version + 1, record.clone());
        state.answer()
    }
}
