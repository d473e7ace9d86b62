//! The parameters of a run, drawn by the seed, and the possible flaws of the protocol.

use fastrand::Rng;
use mainstay_signing::{
    HandOver, Height, LaunchedSigner, Share, Timing, renewal::choose_heights, signing::Limits,
};

use super::faults::Fault;
use crate::failover::mutations::Mutation;
use crate::seeds::RngExt;

/// Faults occur until then (milliseconds).
pub const FAULTS_END: u64 = 240_000;

/// A mutation that the oracle must detect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// A mutation of the model checker, or none.
    Of(Mutation),
    /// An identity whose record was restored is not adopted.
    NoAdoption,
    /// The floor of an adoption is the head of the chain.
    AdoptsAtTheHead,
    /// Clocks count as exact: the operator process waits no longer than the hold.
    ExactClocks,
    /// A pod whose object is gone counts as stopped.
    TakesForceDeleteForProof,
    /// A pod that does not answer counts as stopped.
    TakesSilenceForProof,
    /// With proof, the end of the hold is not awaited.
    NeverWaits,
    /// A hold is counted from the answer.
    CountsFromTheReply,
    /// Every process of the member counts as the active signer.
    HolderByMember,
    /// Sometimes a cache answers instead of the API server.
    ReadsFromACache,
}

impl Flaw {
    pub const NONE: Self = Self::Of(Mutation::None);

    pub const fn mutation(self) -> Mutation {
        if let Self::Of(mutation) = self { mutation } else { Mutation::None }
    }

    /// Chooses parameters under which the flaw matters.
    fn fits(self, parameters: &mut Parameters) {
        let faults: &[Fault] = match self {
            Self::Of(Mutation::LowersBeforeItIsSilent) => {
                // A paused process is asked for old heights when it continues.
                (parameters.block, parameters.window, parameters.latency) = (6_000, 20, 400);
                &[Fault::Stop, Fault::Stop, Fault::Pause, Fault::Orphan, Fault::Switch]
            }
            Self::Of(Mutation::LowersBelowItsStart) => {
                parameters.latency = 3_000;
                &[Fault::Stop, Fault::Replace, Fault::Crash, Fault::VolumeLost, Fault::VolumeLost, Fault::Lag]
            }
            Self::Of(Mutation::LowersWithoutPrecondition) => {
                // The last write of a stopped process arrives when another member already signs.
                (parameters.latency, parameters.late, parameters.twice, parameters.loss) = (50, 8, 4, 0);
                &[Fault::Stop, Fault::Switch]
            }
            Self::Of(Mutation::IgnoresTheSeal) => {
                (parameters.block, parameters.window, parameters.latency) = (6_000, 4, 400);
                &[Fault::Foreign, Fault::Foreign, Fault::VolumeLost, Fault::Crash, Fault::Pause, Fault::Switch]
            }
            Self::Of(Mutation::FloorWithRevoking | Mutation::RaisesWhileFenced) => {
                // A lost answer costs five blocks, during which the other side continues.
                (parameters.block, parameters.window, parameters.latency, parameters.loss) = (1_000, 8, 5, 3);
                &[Fault::Switch, Fault::Cut, Fault::Lag]
            }
            Self::Of(_) | Self::ReadsFromACache => return,
            Self::NoAdoption | Self::AdoptsAtTheHead => Fault::OF_RECORDS,
            Self::ExactClocks | Self::NeverWaits | Self::CountsFromTheReply => {
                &[Fault::Orphan, Fault::Cut, Fault::Switch]
            }
            Self::TakesForceDeleteForProof => &[Fault::ForceDelete, Fault::Pause, Fault::Switch],
            Self::TakesSilenceForProof => &[Fault::Pause, Fault::Switch],
            Self::HolderByMember => &[Fault::ForceDelete, Fault::Orphan, Fault::Switch],
        };
        parameters.faults = faults.to_vec();
        (parameters.gap, parameters.every, parameters.own) = (4_000, 500, 2);
        if self.hand_over() == Some(true) {
            parameters.latency = 5;
        }
        if self == Self::CountsFromTheReply {
            parameters.late = 20;
            parameters.launcher = Some(Timing { hold: 4_000, drift: 100, margin: 0 });
        }
    }

    /// Whether it is about launchers.
    const fn hand_over(self) -> Option<bool> {
        match self {
            Self::ExactClocks
            | Self::TakesForceDeleteForProof
            | Self::TakesSilenceForProof
            | Self::NeverWaits
            | Self::CountsFromTheReply
            | Self::HolderByMember => Some(true),
            Self::Of(Mutation::None) => None,
            Self::Of(_) | Self::NoAdoption | Self::AdoptsAtTheHead | Self::ReadsFromACache => Some(false),
        }
    }
}

/// The parameters of one run.
#[derive(Clone, Debug)]
pub struct Parameters {
    pub flaw: Flaw,
    pub members: usize,
    /// How long a round takes (milliseconds).
    pub block: u64,
    /// One round in so many fails.
    pub failing: u64,
    /// How many heights a signer owns ahead of the chain.
    pub window: u64,
    /// How many heights a commit renews, and from when on Mainstay offers that (milliseconds).
    pub renewal: Option<(u64, u64)>,
    /// One precommit in so many is left out of its commit.
    pub left_out: u64,
    /// How often a signer reads the record (milliseconds).
    pub every: u64,
    pub share: Share,
    pub launcher: Option<Timing>,
    /// The longest latency to the API server, or back (milliseconds).
    pub latency: u64,
    /// One request or answer in so many is lost.
    pub loss: u64,
    /// One in so many takes up to a minute.
    pub late: u64,
    /// One in so many arrives twice.
    pub twice: u64,
    /// The longest duration of a write to the disk (milliseconds).
    pub fsync: u64,
    /// One vote in so many is for a block of the node's own.
    pub own: u64,
    /// One observation in so many is false.
    pub false_observations: u64,
    /// The time between two faults, on average (milliseconds).
    pub gap: u64,
    /// The faults of this run, each as often as it is listed.
    pub faults: Vec<Fault>,
    /// Whether there is only one fault.
    pub once: bool,
}

impl Parameters {
    pub fn draw(rng: &mut Rng, flaw: Flaw) -> Self {
        let launches = flaw.hand_over().unwrap_or_else(|| rng.one_in(6));
        let third = !launches && flaw == Flaw::NONE && rng.one_in(8);
        let drift = if flaw == Flaw::ExactClocks { 0 } else { 100 };
        let timing = Timing { hold: rng.u64(4_000..=15_000), drift, margin: if drift == 0 { 0 } else { 500 } };
        let all = if launches { Fault::OF_LAUNCHERS } else { Fault::OF_REMOTE_SIGNERS };
        let faults = all.iter().flat_map(|fault| std::iter::repeat_n(*fault, rng.usize(..4)));
        let mut faults: Vec<_> = faults.collect();
        if faults.is_empty() {
            faults.push(Fault::Switch);
        }
        let often = [0, 2_000, 200, 30];
        let mut parameters = Self {
            flaw,
            members: 2 + rng.usize(..2),
            block: rng.u64(1_000..=6_000),
            failing: rng.u64(2..=20),
            window: rng.u64(4..=40),
            renewal: None,
            left_out: 0,
            every: [500, 500, 1_000, 2_000][rng.usize(..4)],
            share: if third { Share::Third } else { Share::Small },
            launcher: launches.then_some(timing),
            latency: [5, 50, 400, 3_000][rng.usize(..4)],
            loss: often[rng.usize(..4)],
            late: often[rng.usize(..4)],
            twice: often[rng.usize(..4)],
            fsync: [2, 20, 300][rng.usize(..3)],
            own: 20,
            false_observations: [0, 400, 60, 15][rng.usize(..4)],
            gap: rng.u64(3_000..=40_000),
            faults,
            once: false,
        };
        if flaw == Flaw::NONE && !launches && !third && !rng.one_in(4) {
            let from = if rng.one_in(3) { rng.u64(..FAULTS_END) } else { 0 };
            parameters.renewal = Some((choose_heights(parameters.block, 0, parameters.window), from));
            parameters.left_out = [0, 50, 3][rng.usize(..3)];
        }
        flaw.fits(&mut parameters);
        parameters
    }

    /// Only this fault, once, with two members and the default window.
    pub fn single_fault(rng: &mut Rng, fault: Fault, launches: bool) -> Self {
        let timing = Timing { hold: 10_000, drift: 100, margin: 500 };
        let drawn = Self::draw(rng, Flaw::NONE);
        Self {
            renewal: (!launches).then(|| (choose_heights(drawn.block, 0, 20), 0)),
            left_out: 0,
            members: 2,
            failing: 20,
            window: 20,
            every: 1_000,
            share: Share::Small,
            launcher: launches.then_some(timing),
            latency: 50,
            loss: 0,
            late: 0,
            twice: 0,
            fsync: 20,
            false_observations: 0,
            faults: vec![fault],
            once: true,
            ..drawn
        }
    }

    pub const fn limits(&self) -> Limits {
        Limits { window: self.window, jump: self.window * 50, reach: Height(u64::MAX) }
    }

    pub fn hand_over(&self) -> HandOver {
        self.launcher.map_or(HandOver::Gate, |timing| HandOver::Launcher(LaunchedSigner::Command, timing))
    }
}
