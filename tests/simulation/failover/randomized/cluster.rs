//! A simulated cluster with simulated time: its state, and the next event.

use std::{
    collections::{BTreeSet, BinaryHeap},
    sync::Arc,
};

use fastrand::Rng;
use mainstay_signing::{Pod, Record, Term, signing::Disk};

use super::{
    api::{Api, Reply},
    chain::Chain,
    events::{Actor, Due, Event},
    members::{Client, Member, Process, Signer},
    operators::{Operator, Ordered},
    oracle::Oracle,
    parameters::{FAULTS_END, Parameters},
    recovery::Deadline,
};
use crate::seeds::RngExt;

/// The state of a run.
#[derive(Clone, Debug)]
pub struct Cluster {
    pub now: u64,
    pub rng: Rng,
    pub parameters: Parameters,
    pub api: Api,
    pub chain: Chain,
    pub members: Vec<Member>,
    pub processes: Vec<Process>,
    pub operators: [Operator; 2],
    pub orders: Vec<Ordered>,
    /// Since when the active signer of this term could have signed.
    pub silence: Option<(Term, u64)>,
    /// Pods that are being deleted gracefully: their evidence stays.
    pub deleting: BTreeSet<String>,
    pub oracle: Oracle,
    /// Faults have stopped: a member has to sign by the deadline.
    pub faults_stopped: bool,
    pub deadline: Option<Deadline>,
    pub restored: bool,
    /// The head that the last adoption has declared.
    pub adopted_at: u64,
    /// How many times an operator adopted the identity, or released a pod.
    pub interventions: u64,
    pub made: u64,
    pub log: Option<Vec<String>>,
    queue: BinaryHeap<Due>,
    order: u64,
}

impl Cluster {
    pub fn new(mut rng: Rng, parameters: Parameters, log: bool) -> Self {
        let members = parameters.members;
        let operators = [Operator::new(&mut rng), Operator::new(&mut rng)];
        let mut cluster = Self {
            now: 0,
            rng,
            parameters,
            api: Api::new(),
            chain: Chain::default(),
            members: Vec::new(),
            processes: Vec::new(),
            operators,
            orders: Vec::new(),
            silence: None,
            deleting: BTreeSet::new(),
            oracle: Oracle::default(),
            faults_stopped: false,
            deadline: None,
            restored: false,
            adopted_at: super::chain::BEGIN,
            interventions: 0,
            made: 0,
            log: log.then(Vec::new),
            queue: BinaryHeap::new(),
            order: 0,
        };
        for member in 0..members {
            let pod = cluster.pod(member);
            let volume = Disk::default();
            cluster.members.push(Member { pod, newest: None, volume, kept: None, off_until: 0, still: false });
            cluster.push(0, Event::Starts(member));
        }
        cluster.push(0, Event::Looks(Actor::Operator(0), 0));
        cluster.push(100, Event::Looks(Actor::Operator(1), 0));
        cluster.push(0, Event::Round);
        let first = cluster.rng.u64(20_000..=40_000);
        cluster.push(first, Event::Fault);
        cluster.push(FAULTS_END, Event::FaultsStop);
        cluster
    }

    /// A new pod of a member.
    pub fn pod(&mut self, member: usize) -> Arc<Pod> {
        self.made += 1;
        let name = ["a", "b", "c"][member];
        Arc::new(Pod { member: name.into(), uid: format!("{name}{}", self.made), node: name.into() })
    }

    pub fn push(&mut self, after: u64, event: Event) {
        self.order += 1;
        self.queue.push(Due { at: self.now + after, order: self.order, event });
    }

    pub fn log(&mut self, words: impl FnOnce(&Self) -> String) {
        if self.log.is_some() {
            let line = format!("{:>7} ms, head {}: {}", self.now, self.chain.head, words(self));
            self.log.iter_mut().for_each(|log| log.push(line.clone()));
        }
    }

    pub fn client(&mut self, actor: Actor) -> &mut Client {
        match actor {
            Actor::Process(which) => &mut self.processes[which].client,
            Actor::Operator(which) => &mut self.operators[which].client,
        }
    }

    /// The time by its monotonic clock.
    pub fn clock(&self, actor: Actor) -> u64 {
        let rate = match actor {
            Actor::Process(which) => self.processes[which].client.rate,
            Actor::Operator(which) => self.operators[which].client.rate,
        };
        self.now * rate / 1_000
    }

    /// Handles the next event. Returns whether there was one.
    pub fn step(&mut self) -> bool {
        let Some(Due { at, event, .. }) = self.queue.pop() else { return false };
        self.now = at;
        let Some(actor) = event.of() else {
            self.apply(event);
            return true;
        };
        let durable = matches!(event, Event::Durable(..));
        let client = self.client(actor);
        if !client.alive {
            self.inherited(event);
        } else if client.paused || client.busy && !durable {
            client.held.push(event);
        } else {
            self.apply(event);
        }
        true
    }

    /// The node of a dead process asks the next one.
    pub fn inherited(&mut self, event: Event) {
        if let Event::Asks(which, ask) = event
            && let Some(heir) = self.processes[which].heir
        {
            self.push(0, Event::Asks(heir, ask));
        }
    }

    /// Handles delayed events in their order, but whether an answer or its deadline comes first is random.
    pub fn release(&mut self, actor: Actor) {
        let mut held = std::mem::take(&mut self.client(actor).held);
        if self.rng.one_in(2) {
            held.sort_by_key(|event| matches!(event, Event::TimesOut(..)));
        }
        // A node that had to wait for minutes asked long ago, and may be served before anything else is seen.
        if self.rng.one_in(2) {
            held.sort_by_key(|event| !matches!(event, Event::Asks(..)));
        }
        for event in held {
            self.push(0, event);
        }
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Round => self.round(),
            Event::RoundEnds => self.round_ends(),
            Event::Asks(which, ask) => self.asks(which, &ask),
            Event::Shown(which, height) => self.is_shown(which, height),
            Event::Durable(which, after) => self.durable(which, after),
            Event::Looks(actor, turn) => self.looks(actor, turn),
            Event::Arrives(request) => self.arrives(*request),
            Event::Replies(actor, turn, reply) => self.replies(actor, turn, *reply),
            Event::TimesOut(actor, turn) => self.times_out(actor, turn),
            Event::Expires(which) => self.expires(which),
            Event::Resumes(actor) => self.resume(actor),
            Event::Joined(actor) => self.client(actor).cut = false,
            Event::Starts(member) => self.starts(member),
            // A paused process cannot be killed.
            Event::Ends(which) if self.processes[which].client.paused => self.push(1_000, event),
            Event::Ends(which) => self.ends(which),
            Event::Replaced(member) => self.replaced(member),
            Event::OperatorStarts(which) => self.operator_starts(which),
            Event::Fault => self.fault(),
            Event::Restored => self.restored(),
            Event::FaultsStop => self.stop_faults(),
            Event::Intervention => self.interventions(),
        }
    }

    fn looks(&mut self, actor: Actor, turn: u32) {
        if self.client(actor).turn != turn {
            return;
        }
        if let Actor::Process(which) = actor {
            self.processes[which].writes = 0;
        }
        self.ask(actor, None);
    }

    /// Reads the record again after a pause.
    pub fn rest(&mut self, actor: Actor, pause: u64) {
        let client = self.client(actor);
        client.turn += 1;
        client.hurried = false;
        let turn = client.turn;
        self.push(pause, Event::Looks(actor, turn));
    }

    fn times_out(&mut self, actor: Actor, turn: u32) {
        if self.client(actor).turn == turn {
            let pause = match actor {
                Actor::Process(_) => self.parameters.every,
                Actor::Operator(_) => 2_000,
            };
            self.rest(actor, pause);
        }
    }

    fn replies(&mut self, actor: Actor, turn: u32, reply: Reply) {
        if self.client(actor).turn != turn {
            return;
        }
        let Some(record) = reply.record else {
            // Another writer was faster.
            self.ask(actor, None);
            return;
        };
        match actor {
            Actor::Process(which) => self.sees(which, &record, reply.version, reply.sent),
            Actor::Operator(which) => self.operator_sees(which, &record, reply.version),
        }
    }

    fn sees(&mut self, which: usize, record: &Record, version: u64, sent: u64) {
        match self.processes[which].signer {
            Signer::Remote(_) => self.remote_signer_sees(which, record, version),
            Signer::Launcher(..) => self.launcher_sees(which, record, version, sent),
        }
    }
}
