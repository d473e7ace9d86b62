//! The model of launchers: clocks that tick and may skip, machines that pause, and orphaned processes that the kubelet takes
//! for dead.

use std::sync::Arc;

use mainstay_signing::{
    Activation, Boot, Epoch, Event, HandOver, Height, Holder, LaunchedSigner, Next, Observed, Phase, Pod, Proof,
    Record, Timing, decide,
    node_off::Watch,
    signing::{Launcher, Me, lasts},
    step,
};
use stateright::{Model, Property};

use super::machine::Node;
use crate::failover::state::pod;

pub const NO_OVERLAP: &str = "two commands never run at once";
pub const TAKES_OVER: &str = "the second member's command runs";
/// What every clock shows. The model stores remaining times and not instants, so that there are few states.
const NOW: u64 = 100;
const HOLD: u64 = 2;
pub const EXACT: [u64; 2] = [3, 3];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    None,
    WaitsOneLess,
    CountsFromTheReply,
    TakesForceDeleteForProof,
    HolderByMember,
    SealsBeforeTheEnd,
    ComesBackAfterItsSeal,
    /// A renewed Lease does not invalidate a taint.
    IgnoresTheLease,
    /// A taint from before the first observation counts.
    TrustsAnOldTaint,
    /// Not a mutation of Mainstay: a machine that is only paused is marked as off.
    TaintedWhileItStands,
}

/// Launchers of `a`, of `b`, and of a second pod of `a` after a forced deletion.
#[derive(Clone, Copy, Debug)]
pub struct Launchers {
    pub mutation: Mutation,
    /// How many ticks a launcher's clock may lose, at any time.
    pub drift: u64,
    /// How fast clocks are, in thirds of the true pace: those of launchers, and those of operator processes.
    pub pace: [u64; 2],
    /// How many processes there may be: the first member's, the second's, and that of the first one's second pod.
    pub processes: usize,
    /// How many operator processes there are.
    pub operators: usize,
    /// Whether the first machine may be marked as off, and is from the beginning.
    pub taints: Option<bool>,
}

#[allow(clippy::struct_excessive_bools)]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Process {
    launcher: Launcher,
    /// Until when its command may run, while it runs.
    runs: Option<u64>,
    /// Whether the machine is paused.
    pub paused: bool,
    /// Whether the container runtime has forgotten it: the kubelet takes it for dead.
    orphan: bool,
    dead: bool,
    /// How many ticks its clock has lost.
    lost: u64,
    /// A request in flight: its age by the launcher's clock, and what the API server answered.
    question: Option<(u64, Option<Record>)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ModelState {
    record: Record,
    pub processes: Vec<Process>,
    /// Which of three ticks this is, for inexact clocks.
    third: u64,
    /// For how long each operator process has known of `Revoking`.
    waited: Vec<Option<u64>>,
    /// Whether the kubelet has confirmed the end of each pod.
    confirmed: Vec<bool>,
    pauses: u8,
    twin: bool,
    /// The first member's machine, and what each operator process has seen of it.
    pub node: Node,
    pub watches: Vec<Watch>,
    /// For how long each operator process has seen it tainted.
    pub silent: Vec<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// A tick passes; this launcher's clock misses it.
    Tick(Option<usize>),
    Asks(usize),
    Served(usize),
    Answered(usize),
    /// Its command ends by itself.
    Ends(usize),
    /// Its command ends on request.
    Stops(usize),
    Pauses(usize),
    Resumes(usize),
    /// The container runtime dies, the process runs on, and the kubelet reports that it has ended.
    Orphaned(usize),
    /// The kubelet kills it, and reports that.
    Killed(usize),
    /// The first pod is deleted by force, and a second one is created.
    Forced,
    Wanted,
    Observes(usize),
    /// An operator process is killed, and starts again.
    Restarts(usize),
    Finds(usize),
    Offers,
    /// The first member's machine goes off for good.
    Off,
    /// It is marked as off.
    Tainted,
    /// Its kubelet renews its Lease.
    Renewed,
}

fn place(which: usize) -> Arc<Pod> {
    Arc::new(if which == 2 { pod(0, 1) } else { pod(which, 0) })
}

/// How far a clock of this pace moves at a tick: one of three is skipped, or counts twice.
fn moves(pace: u64, third: u64) -> u64 {
    if third > 0 { 1 } else { pace - 2 }
}

impl Launchers {
    pub fn timing(self) -> Timing {
        let drift = if self.pace == EXACT { 0 } else { 333 };
        Timing { hold: HOLD, drift, margin: self.drift }
    }

    fn answered(self, state: &mut ModelState, which: usize) -> Option<()> {
        let (age, record) = state.processes[which].question.take()?;
        let (record, mut shown) = (record.clone()?, record?);
        let process = &mut state.processes[which];
        if let Phase::Active(holder) = &shown.phase
            && self.mutation == Mutation::HolderByMember
            && holder.pod.member == process.launcher.me.pod.member
        {
            let Me { pod, boot } = process.launcher.me.clone();
            shown.phase = Phase::Active(Holder { pod, boot: Some(boot) });
        }
        let sent = if self.mutation == Mutation::CountsFromTheReply { NOW } else { NOW - age };
        process.launcher.runs = process.runs.is_some() && self.mutation != Mutation::SealsBeforeTheEnd;
        if self.mutation == Mutation::ComesBackAfterItsSeal && shown.sealed.is_some() {
            (process.launcher.over, shown.sealed) = (false, None);
        }
        let (launcher, claim) = process.launcher.seen(&shown, sent);
        process.launcher = launcher;
        // A command needs time to stop, but no more than it was given before.
        if process.launcher.may_run(NOW) {
            process.runs = process.launcher.until;
        }
        // A compare-and-swap: the record has not changed since it was served.
        if let Some(claim) = claim
            && state.record == record
        {
            state.record = claim;
        }
        Some(())
    }

    fn finds(self, state: &ModelState, operator: usize) -> Option<Record> {
        let holder = state.record.holder()?.pod.clone();
        let which = (0..self.processes).find(|which| place(*which) == holder)?;
        let proof = state.confirmed[which].then_some(Proof::KubeletConfirmed(holder.clone()));
        let proof = proof.or_else(|| self.off(state, operator, &holder).filter(|_| which == 0));
        let more = u64::from(self.mutation == Mutation::WaitsOneLess);
        let waited = state.waited[operator]? + more;
        let record = Ok(Some(state.record.clone()));
        match decide(&Observed { record, proof, waited, ..Observed::default() }).next {
            Next::Write(next) => Some(next),
            _ => Some(state.record.clone()),
        }
    }

    fn ticks(self, state: &mut ModelState, missed: Option<usize>) {
        let [launchers, operators] = self.pace.map(|pace| moves(pace, state.third));
        if self.pace != EXACT {
            state.third = (state.third + 1) % 3;
        }
        for (which, process) in state.processes.iter_mut().enumerate() {
            // A paused machine kills nothing.
            if process.paused || process.dead {
                continue;
            }
            if missed == Some(which) {
                process.lost += 1;
                continue;
            }
            process.launcher.until =
                process.launcher.until.map(|until| until - launchers).filter(|until| *until > NOW);
            process.runs = process.runs.map(|until| until - launchers).filter(|until| lasts(*until, NOW));
            if let Some((age, _)) = &mut process.question {
                *age += launchers;
            }
            // An answer that takes longer than a hold is useless.
            process.question = process.question.take().filter(|(age, _)| *age <= HOLD);
        }
        for waited in state.waited.iter_mut().flatten() {
            *waited = (*waited + operators).min(self.timing().wait());
        }
        for (silent, watch) in state.silent.iter_mut().zip(&state.watches) {
            if matches!(watch, Watch::Tainted { .. }) {
                *silent = (*silent + operators).min(self.timing().wait());
            }
        }
    }
}

impl Model for Launchers {
    type State = ModelState;
    type Action = Action;

    fn init_states(&self) -> Vec<ModelState> {
        let fresh = Record::adopted(Epoch(0), Activation(0), Height(0));
        let hand_over = HandOver::Launcher(LaunchedSigner::Command, self.timing());
        let first = Event::Offered { pod: place(0), activation: Activation(1), hand_over };
        let process = |which: usize| Process {
            launcher: Launcher::new(
                Me { pod: place(which), boot: Boot(u128::try_from(which).expect("few")) },
                LaunchedSigner::Command,
            ),
            runs: None,
            paused: false,
            orphan: false,
            dead: false,
            lost: 0,
            question: None,
        };
        vec![ModelState {
            record: step(&fresh, first),
            processes: (0..self.processes).map(process).collect(),
            third: 0,
            waited: vec![None; self.operators],
            confirmed: vec![false; self.processes],
            pauses: 0,
            twin: false,
            node: Node { tainted: self.taints == Some(true), renewed: false, off: false, lively: false },
            watches: vec![Watch::Unseen; self.operators],
            silent: vec![0; self.operators],
        }]
    }

    fn actions(&self, state: &ModelState, actions: &mut Vec<Action>) {
        actions.extend([Action::Tick(None), Action::Wanted, Action::Offers]);
        actions.extend(
            (0..self.operators).flat_map(|who| [Action::Observes(who), Action::Restarts(who), Action::Finds(who)]),
        );
        // Other ways to end a command are tried without this one, and this one without them, because of the number of
        // states.
        let machines = self.taints.is_some();
        if !state.twin && !machines {
            actions.push(Action::Forced);
        }
        self.of_the_machine(state, actions);
        for (which, process) in state.processes.iter().enumerate() {
            if process.dead || which == 2 && !state.twin {
                continue;
            }
            if process.paused {
                actions.push(Action::Resumes(which));
                continue;
            }
            if process.lost < self.drift {
                actions.push(Action::Tick(Some(which)));
            }
            actions.push(match process.question {
                None => Action::Asks(which),
                Some((_, None)) => Action::Served(which),
                Some((_, Some(_))) => Action::Answered(which),
            });
            if process.runs.is_some() {
                if !process.launcher.may_run(NOW) {
                    actions.push(Action::Stops(which));
                } else if !machines {
                    actions.push(Action::Ends(which));
                }
            }
            // An assumption: these never coincide. The wait does not cover a paused machine, nor the kubelet's report an
            // orphan.
            if !process.orphan && which == 0 {
                if !machines {
                    actions.push(Action::Killed(which));
                }
                if state.pauses == 0 && !machines {
                    actions.push(Action::Orphaned(which));
                }
                if state.pauses == 0 && self.is_seen_to_run(state) {
                    actions.push(Action::Pauses(which));
                }
            }
        }
    }

    fn next_state(&self, last: &ModelState, action: Action) -> Option<ModelState> {
        let mut state = last.clone();
        match action {
            Action::Tick(missed) => self.ticks(&mut state, missed),
            Action::Asks(which) => state.processes[which].question = Some((0, None)),
            Action::Served(which) => {
                let record = state.record.clone();
                state.processes[which].question.as_mut()?.1 = Some(record);
            }
            Action::Answered(which) => self.answered(&mut state, which)?,
            Action::Ends(which) => {
                let process = &mut state.processes[which];
                (process.launcher, process.runs) = (process.launcher.retired(), None);
            }
            Action::Stops(which) => state.processes[which].runs = None,
            Action::Pauses(which) => {
                state.pauses += 1;
                state.processes[which].paused = true;
            }
            Action::Resumes(which) => state.processes[which].paused = false,
            Action::Orphaned(which) => {
                state.processes[which].orphan = true;
                state.confirmed[which] = true;
            }
            Action::Killed(which) => {
                (state.processes[which].dead, state.processes[which].runs) = (true, None);
                state.confirmed[which] = true;
            }
            Action::Forced => {
                state.twin = true;
                state.confirmed[0] |= self.mutation == Mutation::TakesForceDeleteForProof;
            }
            Action::Wanted => {
                state.record = step(&state.record, Event::Wanted { epoch: Epoch(1) });
            }
            Action::Observes(operator) => {
                let revoking = matches!(state.record.phase, Phase::Revoking { .. });
                state.waited[operator] = state.waited[operator].or(revoking.then_some(0));
                self.looks(&mut state, operator);
            }
            Action::Restarts(operator) => {
                (state.waited[operator], state.watches[operator], state.silent[operator]) =
                    (None, Watch::Unseen, 0);
            }
            Action::Finds(operator) => {
                self.looks(&mut state, operator);
                state.record = self.finds(&state, operator)?;
            }
            Action::Offers => {
                let hand_over = HandOver::Launcher(LaunchedSigner::Command, self.timing());
                let offer = Event::Offered { pod: place(1), activation: Activation(2), hand_over };
                state.record = step(&state.record, offer);
            }
            Action::Off => {
                state.node.off = true;
                (state.processes[0].dead, state.processes[0].runs) = (true, None);
            }
            Action::Tainted => state.node.tainted = true,
            Action::Renewed => {
                state.node.renewed = true;
                state.node.lively = state.watches.iter().any(|watch| matches!(watch, Watch::Tainted { .. }));
            }
        }
        if !matches!(state.record.phase, Phase::Revoking { .. }) {
            state.waited.fill(None);
        }
        // Operator processes are alike if they know nothing else.
        if self.taints.is_none() {
            state.waited.sort_unstable();
        }
        (state != *last).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(NO_OVERLAP, |_: &Self, state: &ModelState| {
                let running = |process: &&Process| process.runs.is_some() && !process.paused;
                state.processes.iter().filter(running).count() <= 1
            }),
            Property::sometimes(TAKES_OVER, |_: &Self, state: &ModelState| state.processes[1].runs.is_some()),
        ]
    }
}
