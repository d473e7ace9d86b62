//! The API server: one record, written with the version that was read. Requests and answers may be lost, late or duplicated.

use mainstay_signing::{Activation, Epoch, Height, Record};

use super::{
    cluster::Cluster,
    events::{Actor, Event},
    oracle::Cause,
    parameters::Flaw,
};
use crate::seeds::RngExt;

/// How long a client waits for an answer (milliseconds).
const DEADLINE: u64 = 5_000;

#[derive(Clone, Debug)]
pub struct Put {
    pub version: u64,
    pub next: Record,
    /// Whether it is accepted whatever the record says by now. Only mutations do that.
    pub blind: bool,
    /// Why the signing term ends, if it does.
    pub cause: Option<Cause>,
}

/// A request in flight.
#[derive(Clone, Debug)]
pub struct Request {
    pub actor: Actor,
    pub turn: u32,
    pub put: Option<Put>,
    /// When it was sent: by the clock of its sender, and by the true time.
    pub sent: u64,
    pub at: u64,
}

/// An answer; without a record if another writer was faster.
#[derive(Clone, Debug)]
pub struct Reply {
    pub record: Option<Record>,
    pub version: u64,
    pub sent: u64,
}

#[derive(Clone, Debug)]
pub struct Api {
    pub record: Record,
    pub version: u64,
    pub down_until: u64,
    /// The backup.
    pub kept: Option<Record>,
    /// What a cache may still return.
    before: Option<(Record, u64)>,
}

impl Api {
    /// After the adoption by an operator.
    pub fn new() -> Self {
        let record = Record::adopted(Epoch(0), Activation(0), Height(super::chain::BEGIN));
        Self { record, version: 1, down_until: 0, kept: None, before: None }
    }
}

impl Cluster {
    fn latency(&mut self) -> u64 {
        let late = self.parameters.late;
        if !self.faults_stopped && self.rng.one_in(late) {
            return self.rng.millis_up_to(60_000);
        }
        1 + self.rng.u64(..self.parameters.latency)
    }

    fn is_lost(&mut self, actor: Actor) -> bool {
        let loss = self.parameters.loss;
        self.client(actor).cut || !self.faults_stopped && self.rng.one_in(loss)
    }

    /// Sends a request; without a write it is a read.
    pub fn ask(&mut self, actor: Actor, put: Option<Put>) {
        let sent = self.clock(actor);
        let client = self.client(actor);
        client.turn += 1;
        client.hurried = true;
        let turn = client.turn;
        if self.is_lost(actor) {
            self.push(DEADLINE, Event::TimesOut(actor, turn));
            return;
        }
        let request = Box::new(Request { actor, turn, put, sent, at: self.now });
        let delay = self.latency();
        let twice = self.parameters.twice;
        if !self.faults_stopped && request.put.is_some() && self.rng.one_in(twice) {
            let again = self.rng.millis_up_to(30_000);
            self.push(delay + again, Event::Arrives(request.clone()));
        }
        if delay > DEADLINE {
            self.push(DEADLINE, Event::TimesOut(actor, turn));
        }
        self.push(delay, Event::Arrives(request));
    }

    pub fn arrives(&mut self, request: Request) {
        let Request { actor, turn, put, sent, at } = request;
        let left = (at + DEADLINE).saturating_sub(self.now).max(1);
        if self.api.down_until > self.now {
            self.push(left, Event::TimesOut(actor, turn));
            return;
        }
        let reads = put.is_none();
        let taken = match put {
            Some(put) if put.version != self.api.version && !put.blind => false,
            Some(put) => {
                self.write(actor, put);
                true
            }
            None => true,
        };
        let cached = reads && self.parameters.flaw == Flaw::ReadsFromACache && self.rng.one_in(20);
        let (record, version) = match self.api.before.clone().filter(|_| cached) {
            Some((record, version)) => (Some(record), version),
            None => (taken.then(|| self.api.record.clone()), self.api.version),
        };
        let reply = Box::new(Reply { record, version, sent });
        let delay = self.latency();
        if self.is_lost(actor) || delay > left {
            self.push(left, Event::TimesOut(actor, turn));
        } else {
            self.push(delay, Event::Replies(actor, turn, reply));
        }
    }

    fn write(&mut self, actor: Actor, put: Put) {
        let Put { next, blind, cause, .. } = put;
        self.log(|_| format!("{actor:?} writes {}", shown(&next)));
        if !blind {
            self.oracle.written(self.now, self.chain.head, &self.api.record, &next, cause);
        }
        let before = std::mem::replace(&mut self.api.record, next);
        self.api.before = Some((before, self.api.version));
        self.api.version += 1;
        if !self.faults_stopped && self.rng.one_in(6) {
            self.api.kept = Some(self.api.record.clone());
        }
    }
}

/// A record in one line.
pub fn shown(record: &Record) -> String {
    let Record { term, phase, floor, ceiling, claims, lowered, sealed, .. } = record;
    format!(
        "term {} {phase:?}, {}..={}, claims {claims}, lowered {lowered}, sealed {sealed:?}",
        term.epoch.0, floor.0, ceiling.0
    )
}
