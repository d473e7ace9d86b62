//! The guard that decides about each signature. It connects the node's requests, which are answered immediately from known
//! state, with the signing record, which is read in the background. Every decision is durable before it takes effect.

use std::{collections::VecDeque, io, process, sync::Arc};

use mainstay_core::encoding::to_hex;
use mainstay_signing::{
    Epoch, Height, Term,
    renewal::{TrustedValidators, choose_reserve},
    signing::{
        self, Act, Answer, Ask, Content, Event, Gate, Hold, Hrs, Limits, Me, ObservedHead, Part, Refusal, decide,
    },
};
use tokio::{sync::Notify, time::Instant};
use tracing::{error, info, warn};

use super::{
    commit::Precommit,
    counts::Counts,
    double_sign_guard::{DoubleSignGuard, SigningDecision, SigningRequest},
    first_signature::{First, Look},
    light_client::Verified,
    messages,
    operator_wait::OperatorWait,
    privval::{Place, Step, canonical::Signed},
    signature_log::{Line, SignatureLog},
    store::{Found, Kept, Medium, Store},
};

/// A requested height may be at most this many windows above the ceiling: the admission policy accepts no larger step in one
/// write. Higher ones are reached in several steps, if the node's chain is there.
const JUMP: u64 = 50;
/// How many of this process's own precommits are remembered, to recognize those of another signer.
const REMEMBERED: usize = 1000;
/// A block follows its precommits within this time, unless the round fails (milliseconds).
const BLOCK_WITHIN: u64 = 2_000;
/// How often requests for heights beyond the chain are logged (milliseconds).
const WARN_EVERY: u64 = 60_000;

/// The guard as the node's requests and the readers of the record and of the chain share it. See [`lock`].
pub type SharedGuard<M> = Arc<std::sync::Mutex<DurableGuard<M>>>;

#[derive(Debug)]
pub struct DurableGuard<M> {
    gate: Gate,
    limits: Limits,
    store: Store<M>,
    signature_log: SignatureLog,
    /// The last height that the node requested, unless the chain cannot be there.
    asked: Height,
    /// The head of the node's chain, once the node has reported it.
    head: Option<ObservedHead>,
    /// The heights that only this process can have signed: in its current signing term, or else in its last one.
    own: Option<Hold>,
    /// Height and time at which this process began to sign: an estimate of the chain's progress where no head is known.
    begun: ObservedHead,
    /// When a request for a height beyond the chain was logged last.
    reported: Option<u64>,
    /// Why the last request was refused, if it was.
    refusal: Option<Refusal>,
    /// The zero of [`Self::ticks`].
    clock: Instant,
    /// The last precommits of this process.
    made: VecDeque<Precommit>,
    /// When it made the last of them.
    precommitted_at: u64,
    /// The newest commit that has the key.
    committed: Height,
    /// The newest validators that the record has, or that follow from those, and the signing term of that record.
    trusted: Option<(Term, TrustedValidators)>,
    counts: Counts,
    /// This machine's time for the signature log, in milliseconds since the Unix epoch.
    now: fn() -> i64,
    /// Called when a write to the disk fails. The process must end: if it continued, it could sign twice.
    die: fn(&io::Error) -> !,
    /// Notified when the record should be read early.
    hurry: Arc<Notify>,
    /// Present if the chain is watched: then the first signature waits for its commits.
    first: Option<First>,
    /// Notified when the chain should be read early.
    wanted: Arc<Notify>,
    operator_wait: OperatorWait,
}

impl<M: Medium> DurableGuard<M> {
    /// The guard of a process that has just started, with the state of its predecessors.
    pub fn open(
        me: Me,
        medium: M,
        signature_log: SignatureLog,
        counts: Counts,
        now: fn() -> i64,
    ) -> io::Result<Self> {
        let (store, found) = Store::open(medium)?;
        match found {
            Found::Nothing => info!("the state folder is empty: this is the first start with this volume"),
            Found::Kept => {}
            Found::Lost => warn!(
                "the stored state is corrupted and counts as lost: this process signs only above the heights that were \
                 reserved before"
            ),
        }
        let gate = Gate::new(me, store.kept().disk.clone());
        // Nothing is signed before the record was read, which sets the limits.
        let limits = Limits { window: 0, jump: 0, reach: Height(0) };
        let begun = ObservedHead { height: Height(0), at: 0 };
        let guard = Self {
            gate,
            limits,
            store,
            signature_log,
            asked: Height(0),
            head: None,
            own: None,
            begun,
            reported: None,
            refusal: None,
            clock: Instant::now(),
            made: VecDeque::new(),
            precommitted_at: 0,
            committed: Height(0),
            trusted: None,
            counts,
            now,
            die,
            hurry: Arc::default(),
            first: None,
            wanted: Arc::default(),
            operator_wait: OperatorWait::default(),
        };
        guard.update_gauges();
        Ok(guard)
    }

    /// Replaces the handler of failed writes, so that tests survive them.
    #[must_use]
    pub fn dying(mut self, die: fn(&io::Error) -> !) -> Self {
        self.die = die;
        self
    }

    /// Declares that the node's chain is watched: from now on the first signature of a signing term waits for its commits.
    pub fn watched(&mut self) {
        self.first = Some(First::default());
    }

    /// Notified when the record should be read early.
    pub fn hurry(&self) -> Arc<Notify> {
        Arc::clone(&self.hurry)
    }

    /// Notified when the chain should be read early.
    pub fn wanted(&self) -> Arc<Notify> {
        Arc::clone(&self.wanted)
    }

    /// Takes the result of reading the chain.
    pub const fn looked(&mut self, look: Look) {
        if let Some(first) = &mut self.first {
            first.looked(look);
        }
    }

    /// Whether all existing commits of this signing term were read.
    pub fn is_read(&self, term: Term) -> bool {
        self.first.is_none_or(|first| first.is_read(term))
    }

    /// Whether the node is about to store a block, and with it the commit of the height before.
    pub(super) fn expects_block(&self) -> bool {
        if matches!(self.gate.part, Part::AwaitingAbsence(_)) {
            return true;
        }
        let is_ahead = self.made.back().zip(self.head).is_some_and(|(last, head)| last.height > head.height.0);
        is_ahead && self.ticks().saturating_sub(self.precommitted_at) < BLOCK_WITHIN
    }

    /// Whether a signature has to wait until the chain's commits are read.
    fn waits(&mut self) -> bool {
        let (now, hold) = (self.ticks(), self.gate.hold());
        let (Some(first), Some(hold)) = (&mut self.first, hold) else { return false };
        let waits = first.waits(hold.term, now);
        if waits {
            self.wanted.notify_one();
        }
        waits
    }

    pub const fn gate(&self) -> &Gate {
        &self.gate
    }

    /// Takes a record that was read, and the identity's `window`. Returns what to write, with the version that was read.
    pub fn seen(&mut self, record: mainstay_signing::Record, window: u64) -> Option<mainstay_signing::Record> {
        let uncommitted = self.made.iter().rev().take_while(|made| made.height > self.committed.0).count();
        self.limits.window = choose_reserve(window, record.renewed_heights(), uncommitted as u64);
        self.limits.jump = window.saturating_mul(JUMP);
        let recorded = record.renewal.as_ref().map(|renewal| &renewal.trusted);
        self.trusted
            .take_if(|(term, own)| *term != record.term || recorded.is_none_or(|of| of.height > own.height));
        self.trusted = self.trusted.take().or_else(|| Some((record.term, recorded?.clone())));
        if self.is_idle() {
            self.begun = ObservedHead { height: record.ceiling, at: self.ticks() };
        }
        self.update_reach();
        self.operator_wait.note(&record, &self.gate.me.pod, &self.counts);
        let (term, adopted, floor) = (record.term, record.adopted, record.floor);
        let put = self.take(&Event::Seen { record, asked: self.sought() });
        self.give_up(term.epoch, adopted, floor);
        put
    }

    /// While commits decide what it may sign: its term, the validators to believe, and how many commits matter.
    pub fn find_commits_to_verify(&self) -> Option<(Term, TrustedValidators, u64)> {
        let (Part::Holding(hold) | Part::AwaitingAbsence(hold)) = self.gate.part else { return None };
        let (term, trusted) = self.trusted.clone().filter(|_| hold.renewed_heights > 0)?;
        Some((term, trusted, hold.renewed_heights))
    }

    /// Takes commits that were verified from the validators of this term.
    pub fn note_verified(&mut self, term: Term, verified: Verified) {
        let Some((_, trusted)) = self.trusted.as_mut().filter(|(of, _)| *of == term) else { return };
        if verified.validators.height > trusted.height {
            *trusted = verified.validators;
        }
        if let Some(height) = verified.committed {
            self.committed = self.committed.max(height);
            self.take(&Event::Committed(height));
        }
        if matches!(self.gate.part, Part::AwaitingAbsence(_)) {
            self.take(&Event::Absent(verified.absence));
            self.hurry.notify_one();
        }
    }

    /// Limits `own` where a later signing term begins. After an adoption it is empty: an operator has checked the key.
    fn give_up(&mut self, epoch: Epoch, adopted: Epoch, floor: Height) {
        self.own = match self.own {
            Some(own) if adopted > own.term.epoch => None,
            Some(own) if epoch > own.term.epoch => Some(Hold { ceiling: own.ceiling.min(floor), ..own }),
            own => own,
        };
    }

    /// Milliseconds of the monotonic clock.
    fn ticks(&self) -> u64 {
        u64::try_from(self.clock.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Updates the highest height that the chain can have reached.
    fn update_reach(&mut self) {
        self.limits.reach = signing::reach(self.head, self.begun, &self.limits, self.ticks());
    }

    /// The height that the ceiling has to reach next. A height that is far above it is reached in several steps.
    fn sought(&self) -> Height {
        let last = self.gate.disk.last.as_ref().map(|last| last.at.height);
        match self.gate.hold() {
            // Its predecessor has stopped right here. A node does not repeat a refused request, and the chain may need that vote.
            Some(hold) if self.asked == Height(0) && last == Some(hold.start) => hold.start.plus(1),
            Some(hold) if self.is_there(self.asked) => self.asked.min(hold.ceiling.plus(self.limits.jump)),
            _ => self.asked,
        }
    }

    /// Whether the chain can have reached this height.
    fn is_there(&self, height: Height) -> bool {
        height <= self.limits.reach
    }

    /// Takes the head of the node's chain. Zero means that there is no block yet, and is ignored.
    pub fn head(&mut self, head: Height) {
        if head > Height(0) {
            self.head = Some(ObservedHead { height: head, at: self.ticks() });
        }
    }

    /// Shuts down: the next read of the record releases the unused reserved heights.
    pub fn stop(&mut self) {
        self.take(&Event::Stop);
    }

    /// Whether no heights are reserved for this process.
    pub fn is_idle(&self) -> bool {
        self.gate.hold().is_none()
    }

    /// The heights that only this process can have signed, also after its signing term has ended: a signature of another
    /// signer may be found later.
    pub fn own(&self) -> Option<Hold> {
        match self.gate.hold() {
            Some(hold) if self.gate.is_silent(hold.term) => {
                Some(Hold { ceiling: self.gate.signed_at_most(&hold), ..hold })
            }
            Some(hold) => Some(hold),
            None => self.own,
        }
    }

    /// Takes a signature of this key from the chain. If only this process could have made it, and did not, then another
    /// signer has the key. Heights of earlier processes are not compared: a power failure may have cut their log short.
    pub fn found(&mut self, precommit: &Precommit) {
        let Some(hold) = self.own() else { return };
        let owned = hold.start < Height(precommit.height) && Height(precommit.height) <= hold.ceiling;
        // Older precommits than the remembered ones count as its own.
        let forgotten = self.made.len() == REMEMBERED
            && self.made.front().is_some_and(|oldest| precommit.height <= oldest.height);
        if owned && !forgotten && !self.made.contains(precommit) {
            error!(?precommit, "the chain has a signature of this key that this signer did not make");
            self.take(&Event::ForeignSignature);
            self.hurry.notify_one();
        }
    }

    fn take(&mut self, event: &Event) -> Option<mainstay_signing::Record> {
        let (next, acts) = signing::step(&self.gate, event, &self.limits);
        // A new ceiling is no news.
        let describe = |gate: &Gate| {
            gate.hold().map_or(gate.part, |hold| Part::Holding(Hold { ceiling: hold.start, ..hold }))
        };
        if describe(&next) != describe(&self.gate) {
            messages::part(&next.part);
        }
        // Commits above its ceiling could have been those of a successor. Now they are its own, and are checked first.
        if let (Some(before), Some(after), Some(head), Some(first)) =
            (self.gate.hold(), next.hold(), self.head, &mut self.first)
            && after.ceiling > before.ceiling
            && head.height > before.ceiling.plus(1)
        {
            first.begin_again();
        }
        if next.part != self.gate.part && next.hold().is_some_and(|hold| !self.is_read(hold.term)) {
            self.wanted.notify_one();
        }
        self.own = self.own();
        self.gate = next;
        let mut put = None;
        for act in acts {
            match act {
                Act::Persist => self.keep(self.store.kept().sign_bytes.clone()),
                Act::Put(record) => put = Some(record),
                Act::Page(why) => messages::locked_out(why),
            }
        }
        self.update_gauges();
        put
    }

    /// Stores the state durably, or ends the process.
    fn keep(&mut self, sign_bytes: Vec<u8>) {
        if let Err(error) = self.store.keep(Kept { disk: self.gate.disk.clone(), sign_bytes }) {
            (self.die)(&error);
        }
    }

    fn rule(&mut self, asked: &SigningRequest<'_>) -> SigningDecision {
        let Ok(signed) = Signed::read(asked.sign_bytes) else {
            return SigningDecision::Refuse("the sign-bytes are malformed".into());
        };
        let at = Hrs { height: Height(asked.place.height), round: asked.place.round, step: asked.place.step };
        let content = Content { what: signed.content(), when: asked.time.in_nanos() };
        self.update_reach();
        let (next, answer) = decide(&self.gate, &signing::Request::Sign(Ask { at, content }), &self.limits);
        let there = answer != Answer::Refuse(Refusal::Jump) || self.is_there(at.height);
        if there {
            self.asked = at.height;
        } else {
            self.warn_far(at.height);
        }
        self.update_gauges();
        let answer = if answer == Answer::Sign && self.waits() { Answer::Refuse(Refusal::Unread) } else { answer };
        match answer {
            Answer::Sign => {
                (self.gate, self.refusal) = (next, None);
                self.keep(asked.sign_bytes.to_vec());
                if let Err(error) = self.signature_log.add(&self.line(asked, at, content)) {
                    (self.die)(&error);
                }
                self.remember(asked);
                self.counts.signed(at.step);
                SigningDecision::Sign
            }
            Answer::Repeat => SigningDecision::SignAgain(self.store.kept().sign_bytes.clone()),
            Answer::Refuse(why) => {
                self.counts.refused(why);
                if self.refusal.replace(why) != Some(why) {
                    info!(
                        height = at.height.0,
                        reason = why.name(),
                        "refusing to sign: {}",
                        messages::refusal(why)
                    );
                }
                if matches!(why, Refusal::AboveWindow | Refusal::NotHolder) || why == Refusal::Jump && there {
                    self.hurry.notify_one();
                }
                SigningDecision::Refuse(messages::refusal(why).into())
            }
            Answer::PubKey | Answer::Pong => {
                SigningDecision::Refuse("this is not a request for a signature".into())
            }
        }
    }

    /// Logs that the node requests a height beyond the chain, at most once in [`WARN_EVERY`].
    fn warn_far(&mut self, height: Height) {
        let now = self.ticks();
        if self.reported.is_none_or(|reported| now.saturating_sub(reported) >= WARN_EVERY) {
            self.reported = Some(now);
            messages::far(height, self.head.map(|head| head.height), self.limits.reach);
        }
    }

    fn remember(&mut self, asked: &SigningRequest<'_>) {
        let Place { height, round, step } = asked.place;
        if step == Step::Precommit {
            if self.made.len() == REMEMBERED {
                self.made.pop_front();
            }
            let (block, time) = (asked.block.hash.try_into().ok(), asked.time.in_nanos());
            self.made.push_back(Precommit { height, round, block, time });
            self.precommitted_at = self.ticks();
            self.wanted.notify_one();
        }
    }

    fn line(&self, asked: &SigningRequest<'_>, at: Hrs, content: Content) -> Line {
        let term = self.gate.hold().map_or_default(|hold| hold.term);
        Line {
            at: (self.now)(),
            member: self.gate.me.pod.member.clone(),
            pod_uid: self.gate.me.pod.uid.clone(),
            boot: format!("{:032x}", self.gate.me.boot.0),
            epoch: term.epoch.0,
            activation: format!("{:032x}", term.activation.0),
            height: at.height.0,
            round: at.round,
            kind: messages::kind(at.step).into(),
            block: (!asked.block.is_nil()).then(|| to_hex(asked.block.hash)),
            timestamp: content.when,
        }
    }

    fn update_gauges(&self) {
        let hold = self.gate.hold();
        let left =
            hold.map_or(0, |it| it.ceiling.0.saturating_sub(self.gate.signed_at_most(&it).max(self.asked).0));
        let epoch = self.gate.disk.known.map_or(0, |known| known.epoch.0);
        self.counts.stand(hold.is_some(), epoch, left, self.gate.disk.locked_out.is_some());
    }
}

impl<M: Medium> DoubleSignGuard for SharedGuard<M> {
    fn decide(&mut self, request: &SigningRequest<'_>) -> SigningDecision {
        lock(self).rule(request)
    }
}

/// Locks the guard. After a panic under the lock its state may be inconsistent, so the process aborts.
pub fn lock<M>(guard: &std::sync::Mutex<DurableGuard<M>>) -> std::sync::MutexGuard<'_, DurableGuard<M>> {
    guard.lock().unwrap_or_else(|_| process::abort())
}

fn die(error: &io::Error) -> ! {
    error!(%error, "failed to store a signing decision: the process exits without signing");
    process::exit(1)
}
