//! Two operator processes without a leader. Each reads the record, observes the cluster, has `failover::decide` decide as in
//! production, and writes the result with the version that it read. It remembers only for how long it has known of
//! `Revoking`.

use std::sync::Arc;

use fastrand::Rng;
use mainstay_resources::{
    AdoptOrder, InitOrder, MAINSTAY, OrderOutcome, ReleaseOrder, SigningOrderSpec, SwitchOrder,
};
use mainstay_signing::{
    Activation, Epoch, HandOver, Height, HolderPod, Next, Observed, Phase, Pod, Proof, RecentCommits, Record,
    Share,
    candidates::Candidate,
    decide,
    key_check::KeyCheck,
    orders::{Kind, queue::Request},
};

use super::{
    api::Put,
    cluster::Cluster,
    events::Actor,
    members::{Client, Process, Signer},
    oracle::Cause,
    parameters::Flaw,
};
use crate::{failover::commits::offer, seeds::RngExt};

/// Writes in one reconcile.
const STEPS: u8 = 8;
/// While something is in progress (milliseconds).
const SOON: u64 = 300;
/// While the active signer signs.
const TICK: u64 = 1_000;
/// An active signer that does not sign for so long, though it could, is unhealthy.
const SILENT: u64 = 30_000;
/// A node that is further behind cannot sign next (milliseconds).
const BEHIND: u64 = 10_000;

#[derive(Clone, Debug)]
pub struct Operator {
    pub client: Client,
    /// Since when it knows of `Revoking`, by its own clock.
    pub since: Option<(Epoch, u64)>,
    steps: u8,
}

/// An order in the cluster, and why it was given.
#[derive(Clone, Debug)]
pub struct Ordered {
    pub request: Request,
    pub cause: Cause,
}

impl Operator {
    pub fn new(rng: &mut Rng) -> Self {
        Self { client: Client::new(rng), since: None, steps: 0 }
    }
}

impl Ordered {
    pub fn new(number: u64, by: &str, wish: Kind, epoch: Epoch, cause: Cause) -> Self {
        let assertion = String::new();
        let mut spec = SigningOrderSpec {
            identity: "hub.k".into(),
            epoch: i64::try_from(epoch.0).expect("few"),
            by: by.into(),
            init: None,
            adopt: None,
            failover: None,
            release: None,
        };
        let floor = |height: mainstay_signing::Height| i64::try_from(height.0).expect("few");
        match wish {
            Kind::Init => spec.init = Some(InitOrder { assertion, ..InitOrder::default() }),
            Kind::Adopt(at) => {
                spec.adopt = Some(AdoptOrder { floor: floor(at), assertion, ..AdoptOrder::default() });
            }
            Kind::AdoptAfter { uid, floor: at } => {
                spec.adopt =
                    Some(AdoptOrder { floor: floor(at), pod_uid: Some(uid), assertion, ..AdoptOrder::default() });
            }
            Kind::Switch(to) => {
                spec.failover = Some(SwitchOrder { to, reason: String::new(), ignored_pods: Vec::new() });
            }
            Kind::Release(pod_uid) => spec.release = Some(ReleaseOrder { pod_uid, assertion }),
        }
        Self { request: Request { uid: format!("order-{number}"), spec, status: None, age: 0 }, cause }
    }
}

impl Cluster {
    pub fn operator_sees(&mut self, which: usize, record: &Record, version: u64) {
        let now = self.clock(Actor::Operator(which));
        let epoch = record.term.epoch;
        let operator = &mut self.operators[which];
        operator.since = match record.phase {
            Phase::Revoking { .. } => operator.since.filter(|(of, _)| *of == epoch).or(Some((epoch, now))),
            Phase::Active(_) | Phase::Fenced(_) => None,
        };
        let waited = operator.since.map_or(0, |(_, since)| now - since);
        self.policy_orders(record);
        let seen = self.observes(record, waited);
        let mutation = self.parameters.flaw.mutation();
        let head = Height(self.chain.head);
        let mut answers = Vec::new();
        let next = mutation.operates(record, head, |shown| {
            let decision = decide(&Observed { record: Ok(Some(shown.clone())), ..seen });
            answers = decision.answers;
            if let Next::Write(next) = decision.next { Some(next) } else { None }
        });
        let cause = self.answers(&answers).unwrap_or(Cause::PodGone);
        let operator = &mut self.operators[which];
        if next != *record && operator.steps < STEPS {
            operator.steps += 1;
            let cause = matches!(record.phase, Phase::Active(_)).then_some(cause);
            self.ask(Actor::Operator(which), Some(Put { version, next, blind: false, cause }));
        } else {
            operator.steps = 0;
            let pause = if matches!(record.phase, Phase::Active(_)) { TICK } else { SOON };
            self.rest(Actor::Operator(which), pause);
        }
    }

    /// Writes the answers into the orders, and forgets the orders that are over. Returns why the order was given that is
    /// carried out now.
    fn answers(&mut self, answers: &[mainstay_signing::orders::queue::Answer]) -> Option<Cause> {
        let mut cause = None;
        for answer in answers {
            let Some(at) = self.orders.iter().position(|one| one.request.uid == answer.order) else { continue };
            if answer.status.outcome == Some(OrderOutcome::Accepted) {
                self.orders[at].request.status = Some(answer.status.clone());
                cause = cause.or(Some(self.orders[at].cause));
            } else {
                self.orders.remove(at);
            }
        }
        let accepted = |one: &&Ordered| one.request.status.is_some();
        cause.or_else(|| self.orders.iter().find(accepted).map(|one| one.cause))
    }

    /// What a policy orders when the active signer is unhealthy, or when telemetry says so falsely.
    fn policy_orders(&mut self, record: &Record) {
        let epoch = record.term.epoch;
        let false_observations = self.parameters.false_observations;
        if !matches!(record.phase, Phase::Active(_))
            || self.orders.iter().any(|one| one.request.spec.by == MAINSTAY)
        {
            return;
        }
        let (epoch, cause) = if !self.faults_stopped && self.rng.one_in(false_observations) {
            // An order about the former signing term comes late.
            let back = u64::from(self.rng.one_in(3));
            (Epoch(epoch.0.saturating_sub(back)), Cause::FalseAlarm)
        } else if let Some(cause) = self.is_silent(record) {
            (epoch, cause)
        } else {
            return;
        };
        self.made += 1;
        self.orders.push(Ordered::new(self.made, MAINSTAY, Kind::Switch(None), epoch, cause));
    }

    /// Why the active signer has not signed for long, if the chain is where it could.
    fn is_silent(&mut self, record: &Record) -> Option<Cause> {
        let claimed = record.holder().and_then(|holder| holder.boot);
        let of = |process: &&Process| match &process.signer {
            Signer::Remote(signer) => Some(signer.me.boot) == claimed,
            Signer::Launcher(launcher) => Some(launcher.me.boot) == claimed,
        };
        let process = self.processes.iter().find(of).filter(|process| process.client.alive);
        let head = self.chain.head;
        let waits = process.and_then(Process::hold).is_some_and(|hold| hold.start.0 > head)
            || process.is_some_and(|process| process.awaits_absence() && record.ceiling.0 > head);
        let cause = match process {
            None => Cause::Dead,
            Some(process) if process.client.paused => Cause::StandsStill,
            Some(process) if process.client.cut => Cause::CutOff,
            Some(process) if process.is_locked_out() => Cause::Shut,
            Some(process) if process.lag > BEHIND => Cause::Behind,
            Some(_) => Cause::Silent,
        };
        let last = self.oracle.last.filter(|(_, term, _)| *term == record.term).map(|(at, ..)| at);
        if self.silence.is_none_or(|(term, _)| term != record.term) || waits {
            self.silence = Some((record.term, self.now));
        }
        let since = last.max(self.silence.map(|(_, since)| since)).unwrap_or(self.now);
        (self.now - since > SILENT).then_some(cause)
    }

    /// What an operator process observes, true or not.
    fn observes(&mut self, record: &Record, waited: u64) -> Observed {
        let mut seen = Observed {
            orders: self.orders.iter().map(|one| one.request.clone()).collect(),
            automatic: true,
            next_hand_over: self.parameters.hand_over(),
            holder: HolderPod::Running { waiting: String::new() },
            ..Observed::default()
        };
        if let Some((heights, from)) = self.parameters.renewal {
            let is_due = if record.renewal.is_some() { self.rng.one_in(100) } else { self.now >= from };
            seen.renewal = is_due.then(|| offer(record, heights));
            // Its nodes may be behind.
            let through = self.chain.head - 1 - if self.rng.one_in(10) { self.rng.u64(..5) } else { 0 };
            seen.commits = RecentCommits::Absent(self.chain.commits.find_absence(through, heights));
            // After a backup from before the renewal, only this check finds a signer that is cut off and signs on.
            if record.awaits_first_term() && record.floor.0 > self.adopted_at {
                let signed = (self.adopted_at + 1..=through).find(|height| self.chain.commits.has_key(*height));
                seen.key_check = match signed {
                    Some(height) => KeyCheck::Signed(Height(height)),
                    None if through < record.floor.0 => KeyCheck::Running(record.floor),
                    None => KeyCheck::Passed,
                };
            }
        }
        match &record.phase {
            Phase::Active(holder) => {
                let gone = self.members.iter().all(|member| member.pod.uid != holder.pod.uid);
                let launched = matches!(record.hand_over, HandOver::Launcher(..));
                if gone || launched && (record.sealed.is_some() || self.deleting.contains(&holder.pod.uid)) {
                    seen.holder = HolderPod::Replaced;
                }
                seen.members = self.candidates();
            }
            Phase::Revoking { holder, .. } => {
                if let HandOver::Launcher(..) = record.hand_over {
                    let pod = &holder.pod;
                    self.deletes(pod);
                    seen.proof = self.has_ended(pod).then(|| Proof::KubeletConfirmed(Arc::clone(pod)));
                }
                let unknown = !self.faults_stopped && !self.parameters.once && self.rng.one_in(10);
                seen.share = if unknown { Share::Unknown } else { self.parameters.share };
                seen.waited = if self.parameters.flaw == Flaw::NeverWaits { u64::MAX } else { waited };
            }
            Phase::Fenced(_) => {
                seen.members = self.candidates();
                self.made += 1;
                seen.activation = Activation(self.made.into());
            }
        }
        seen
    }

    /// Whether the kubelet reports that the pod has ended. It takes an orphan for ended.
    fn has_ended(&self, pod: &Pod) -> bool {
        let member = self.members.iter().find(|member| member.pod.member == pod.member).expect("a member");
        let gone = member.pod.uid != pod.uid;
        if gone && self.parameters.flaw == Flaw::TakesForceDeleteForProof {
            return true;
        }
        if self.parameters.flaw == Flaw::TakesSilenceForProof && member.still {
            return true;
        }
        let speaks = !member.still && member.off_until <= self.now;
        let ended = self.processes.iter().filter(|process| process.pod.uid == pod.uid);
        let mut ended = ended.map(|process| !process.client.alive || process.orphan);
        speaks && self.deleting.contains(&pod.uid) && ended.all(|ended| ended)
    }

    /// The members, the last signer at the end, and whether each can sign.
    fn candidates(&mut self) -> Vec<Candidate> {
        let false_observations = self.parameters.false_observations;
        let taken_for_fit =
            (!self.faults_stopped && false_observations > 0 && self.rng.one_in(false_observations.min(4)))
                .then(|| self.rng.usize(..self.members.len()));
        let fit = |member: usize| {
            self.members[member].newest.is_some_and(|newest| {
                let process = &self.processes[newest];
                let reached = process.client.alive && !process.client.paused && !process.client.cut;
                reached && !process.stopping && process.lag <= BEHIND && !process.is_locked_out()
            })
        };
        let from = usize::try_from(self.api.record.term.epoch.0).expect("few");
        let all = (0..self.members.len()).map(|index| (index + from + 1) % self.members.len());
        let candidate = |member: usize| {
            let fit = taken_for_fit.map_or_else(|| fit(member), |one| one == member);
            let rank = if fit { Ok(0) } else { Err(String::new()) };
            Candidate { pod: self.members[member].pod.clone(), rank }
        };
        all.map(candidate).collect()
    }

    /// Restarts an operator process, which remembers nothing.
    pub fn operator_starts(&mut self, which: usize) {
        let operator = &mut self.operators[which];
        if operator.client.alive {
            return;
        }
        let turn = operator.client.turn + 1;
        *operator = Operator::new(&mut self.rng);
        operator.client.turn = turn;
        self.rest(Actor::Operator(which), SOON);
    }

    pub fn operator_ends(&mut self, which: usize) {
        let client = &mut self.operators[which].client;
        client.alive = false;
        client.held.clear();
        // Answers to its former requests are ignored.
        client.turn += 1;
    }
}
