//! A simulated chain: a head that grows, rounds that fail, and nodes that request signatures for what each of them has seen.

use mainstay_signing::{
    Height, Share,
    signing::{Ask, Content, Hrs, Step},
};

use super::{cluster::Cluster, events::Event, members::Signer};
use crate::{failover::commits::Commits, seeds::RngExt};

/// The last height that the key signed before the run.
pub const BEGIN: u64 = 10;
/// No chain reaches this height.
const IMPOSSIBLE_HEIGHT: u64 = 1 << 62;

#[derive(Clone, Debug)]
pub struct Chain {
    pub head: u64,
    pub round: u32,
    /// Whether our node proposes the block.
    pub ours: bool,
    /// Up to the head, whose commit is not canonical yet.
    pub commits: Commits,
}

impl Default for Chain {
    fn default() -> Self {
        Self { head: BEGIN, round: 0, ours: false, commits: Commits((0..BEGIN).map(|_| true).collect()) }
    }
}

impl Cluster {
    pub fn round(&mut self) {
        self.chain.ours = self.rng.one_in(4);
        for which in 0..self.processes.len() {
            self.schedule(which);
        }
        let block = self.parameters.block;
        let takes = self.rng.u64(block * 8 / 10..=block * 12 / 10);
        self.push(takes, Event::RoundEnds);
    }

    pub fn round_ends(&mut self) {
        let (height, round) = (self.chain.head + 1, self.chain.round);
        let needed = self.parameters.share != Share::Small;
        let failing = self.parameters.failing;
        let passes = !self.rng.one_in(failing) && (!needed || self.oracle.has_voted(height, round));
        if passes {
            (self.chain.head, self.chain.round) = (height, 0);
            self.commit(height, round);
        } else {
            self.chain.round += 1;
        }
        self.push(0, Event::Round);
    }

    /// Records the commit of a new head. Each node shows the one before it a little later.
    fn commit(&mut self, height: u64, round: u32) {
        if self.parameters.renewal.is_none() {
            return;
        }
        let is_left_out = self.rng.one_in(self.parameters.left_out);
        self.chain.commits.0.push(self.oracle.has_precommitted(height, round) && !is_left_out);
        for which in 0..self.processes.len() {
            if self.processes[which].client.alive {
                let is_late = !self.faults_stopped && self.rng.one_in(self.parameters.late);
                let after = self.processes[which].lag + self.rng.millis_up_to(if is_late { 60_000 } else { 100 });
                self.push(after, Event::Shown(which, height - 1));
            }
        }
    }

    /// Schedules what the node of a process requests in this round.
    fn schedule(&mut self, which: usize) {
        let process = &self.processes[which];
        if !process.client.alive || matches!(process.signer, Signer::Launcher(..)) {
            return;
        }
        let (block, lag) = (self.parameters.block, process.lag);
        if self.chain.ours {
            let ask = self.question(which, Step::Propose);
            let after = lag + self.rng.u64(..50);
            self.push(after, Event::Asks(which, Box::new(ask)));
        }
        for (step, from) in [(Step::Prevote, 100), (Step::Precommit, 100 + block / 3)] {
            let after = lag + from + self.rng.u64(..block / 3);
            let ask = self.question(which, step);
            // A node whose signer did not answer asks again, with another timestamp or other content.
            if self.rng.one_in(12) {
                let (again, other) = (self.rng.millis_up_to(5_000), self.question(which, step));
                self.push(after + again, Event::Asks(which, Box::new(other)));
            }
            self.push(after, Event::Asks(which, Box::new(ask)));
        }
    }

    /// A node that has just started is in the middle of a round.
    pub fn asks_again(&mut self, which: usize) {
        if matches!(self.processes[which].signer, Signer::Remote(_)) {
            for step in [Step::Prevote, Step::Precommit] {
                let ask = self.question(which, step);
                let after = self.rng.u64(100..=3_000);
                self.push(after, Event::Asks(which, Box::new(ask)));
            }
        }
    }

    /// What a node would sign: mostly the block of the round, nil if it has not seen the block, or a block of its own.
    fn question(&mut self, which: usize, step: Step) -> Ask {
        let (height, round) = (self.chain.head + 1, self.chain.round);
        let impossible = !self.faults_stopped && self.rng.one_in(5_000);
        let often = self.parameters.own;
        let own = step == Step::Propose || !self.faults_stopped && self.rng.one_in(often);
        let nil = !own && self.rng.one_in(12);
        let mut what = [0; 32];
        if !nil {
            what[..8].copy_from_slice(&height.to_be_bytes());
            what[8..12].copy_from_slice(&round.to_be_bytes());
            what[12] = if own { 1 + u8::try_from(which % 200).expect("few") } else { 0xff };
        }
        let when = i128::from(self.now) + i128::from(self.rng.u64(..1_000));
        let height = Height(if impossible { IMPOSSIBLE_HEIGHT } else { height });
        Ask { at: Hrs { height, round, step }, content: Content { what, when } }
    }
}
