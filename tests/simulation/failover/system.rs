//! Everything that can happen in the toy cluster, in every order, and the properties that must hold.

use mainstay_signing::{
    Epoch, Height, HolderPod, Observed, Phase, Share,
    candidates::Candidate,
    orders::Kind,
    signing::{self, Disk, Hrs, Step},
};
use stateright::{Model, Property};

use crate::failover::{
    mistakes::Mistake,
    recovery,
    simulation::{Cause, Ordered},
    world::{Restores, Scope, World, Wrongs},
};

/// No height, round and step has two contents.
pub const ONCE: &str = "nothing is signed twice";
/// Every height is signed by one process of one signing term.
pub const APART: &str = "every height has one owner";
/// Therefore an older record is recognised as restored.
pub const FORWARD: &str = "every write advances the record";
/// A key that is used elsewhere is unsafe for every member.
pub const SHUT: &str = "no member signs with a disabled key";
/// No fault other than a restored record locks signing out.
pub const OPEN: &str = "signing is locked out only after a restored record";
pub const RECOVERS: &str = "signing can resume";
/// The model makes progress.
pub const HANDS_OVER: &str = "a second signing term signs";

#[derive(Clone, Debug)]
pub struct System {
    pub scope: Scope,
    pub mistake: Mistake,
    /// Whether it is checked that signing can resume from every state.
    pub recovers: bool,
}

impl std::fmt::Display for System {
    /// The mistake, and what differs from the smallest scope.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let words = |scope: &Scope| -> Vec<String> {
            let all = format!("{scope:?}");
            all.trim_start_matches("Scope { ").trim_end_matches(" }").split(", ").map(str::to_owned).collect()
        };
        let (here, small) = (words(&self.scope), words(&Scope::SMALL));
        let other: Vec<_> = here.iter().filter(|word| !small.contains(word)).map(String::as_str).collect();
        write!(out, "{:?} {{{}}}", self.mistake, other.join(", "))
    }
}

/// What an operator process observes, true or not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Belief {
    /// A failover is ordered.
    Ordered,
    /// The former signer does not answer, and its key has this share of the voting power.
    Silent(Share),
    /// This member can sign next.
    Fit(usize),
    /// The chain has punished the key.
    Punished,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Happening {
    /// A process starts in the pod that the record names, and sees the record.
    Boot,
    /// A process sees the record. Its node has requested this height.
    Sees(usize, Height),
    /// A node requests a signature.
    Asks(usize, Height, Step, u8),
    /// A process is stopped gracefully.
    Stop(usize),
    /// A process is shown a foreign signature, true or not.
    Foreign(usize),
    /// An operator process decides about what it observes, true or not.
    Operator(Belief),
    /// An operator makes sure that this pod has stopped for good, reads what it signed, and adopts the identity after it.
    Buried(usize),
    /// A write arrives at the API server.
    Arrives(usize),
    /// A pod is deleted by force, and its processes run on.
    Twin(usize),
    /// A volume is lost.
    Lost(usize),
    /// A copy is made of a volume.
    Kept(usize),
    /// The volume is rolled back to its copy.
    RolledBack,
    /// A copy is made of the record.
    KeptRecord,
    /// A copy is made of a process.
    KeptProcess(usize),
    /// The record or the process is restored from its copy.
    Restored,
}

impl System {
    pub fn of(scope: Scope) -> Self {
        Self { scope, mistake: Mistake::None, recovers: false }
    }

    pub fn place(&self, at: Hrs) -> usize {
        let height = usize::try_from(at.height.0 - 1).expect("few");
        height * self.scope.steps + usize::from(at.step == Step::Precommit)
    }

    /// What operator processes may observe.
    fn beliefs(&self, world: &World) -> Vec<Belief> {
        let epoch = world.term().epoch;
        let mut all = match &world.record.phase {
            Phase::Active(_) => vec![Belief::Ordered],
            Phase::Revoking { .. } if self.scope.shares => {
                vec![Belief::Silent(Share::Small), Belief::Silent(Share::Unknown)]
            }
            Phase::Revoking { .. } => vec![Belief::Silent(Share::Small)],
            // Both members are alike, so it does not matter which is first.
            Phase::Fenced(_) if epoch == Epoch(0) => vec![Belief::Fit(0)],
            Phase::Fenced(_) if epoch < Epoch(self.scope.epochs) => vec![Belief::Fit(0), Belief::Fit(1)],
            Phase::Fenced(_) => Vec::new(),
        };
        if self.scope.slashes {
            all.push(Belief::Punished);
        }
        all
    }

    /// The facts of a belief, as production hands them to the decision.
    pub fn observed(world: &World, belief: Belief) -> Observed {
        let candidate = |member: usize| Candidate { pod: world.pods[member].clone(), rank: Ok(0) };
        let running = HolderPod::Running { waiting: String::new() };
        let seen = Observed { automatic: true, holder: running, ..Observed::default() };
        match belief {
            Belief::Ordered => {
                let order = Ordered::new(0, "ann", Kind::Switch(None), world.term().epoch, Cause::Ordered);
                Observed { orders: vec![order.request], members: vec![candidate(0), candidate(1)], ..seen }
            }
            Belief::Silent(share) => Observed { share, waited: u64::MAX, ..seen },
            Belief::Fit(member) => {
                Observed { members: vec![candidate(member)], activation: world.draw(member), ..seen }
            }
            Belief::Punished => Observed { punished: true, ..seen },
        }
    }

    /// The highest height that a node works on. Where the chain's head matters, that is the height after it at most.
    fn works_on_at_most(&self, world: &World) -> u64 {
        let highest = self.scope.heights.saturating_sub(self.scope.window);
        match self.scope.restores {
            Restores::RecordThenAdopted => highest.min(world.head(&self.scope).0 + 1),
            _ => highest,
        }
    }

    fn may_restore(&self, world: &World) -> bool {
        match self.scope.restores {
            Restores::Never => false,
            Restores::Record | Restores::RecordThenAdopted => world.kept_record.is_some(),
            Restores::Process => world.kept_process.is_some(),
            Restores::RecordThatAllKnow => {
                let knows =
                    |disk: &Disk| disk.known.is_some_and(|known| known.progress == world.record.progress());
                world.kept_record.is_some()
                    && world.processes.iter().all(|process| knows(&process.gate.disk))
                    && world.disks.iter().all(knows)
            }
        }
    }
}

impl Model for System {
    type State = World;
    type Action = Happening;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(&self.scope)]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Happening>) {
        if world.wrongs != Wrongs::default() {
            return;
        }
        let scope = &self.scope;
        for (which, process) in world.processes.iter().enumerate() {
            let highest = process.gate.hold().map_or(0, |_| self.works_on_at_most(world));
            actions.extend((0..=highest).map(|asked| Happening::Sees(which, Height(asked))));
            for height in (1..=scope.heights).filter(|_| process.gate.hold().is_some()) {
                for step in [Step::Prevote, Step::Precommit].into_iter().take(scope.steps) {
                    let at = Hrs { height: Height(height), round: 0, step };
                    // The content of the first signature makes no difference.
                    let contents = if world.signed[self.place(at)].is_some() { 0..2 } else { 0..1 };
                    actions.extend(contents.map(|content| Happening::Asks(which, Height(height), step, content)));
                }
            }
            if world.stops < scope.stops && !process.gate.stopping {
                actions.push(Happening::Stop(which));
            }
            if world.foreign < scope.foreign {
                actions.push(Happening::Foreign(which));
            }
        }
        if world.next_boot < scope.boots && world.wanted().is_some() {
            actions.push(Happening::Boot);
        }
        for member in 0..2 {
            if world.twins < scope.twins {
                actions.push(Happening::Twin(member));
            }
            if world.losses < scope.losses {
                actions.push(Happening::Lost(member));
                if world.kept.is_none() {
                    actions.push(Happening::Kept(member));
                }
            }
        }
        if world.kept.is_some() && world.losses < scope.losses {
            actions.push(Happening::RolledBack);
        }
        match scope.restores {
            Restores::Never => {}
            _ if world.restored => {}
            Restores::Process if world.kept_process.is_none() => {
                actions.extend((0..world.processes.len()).map(Happening::KeptProcess));
            }
            Restores::Record | Restores::RecordThatAllKnow | Restores::RecordThenAdopted
                if world.kept_record.is_none() =>
            {
                actions.push(Happening::KeptRecord);
            }
            _ if self.may_restore(world) => actions.push(Happening::Restored),
            _ => {}
        }
        if scope.buries && matches!(world.record.phase, Phase::Revoking { .. }) && world.term().epoch < Epoch(2) {
            actions.extend([0, 1].map(Happening::Buried));
        }
        actions.extend((0..world.writes.len()).map(Happening::Arrives));
        actions.extend(self.beliefs(world).into_iter().map(Happening::Operator));
    }

    fn next_state(&self, last: &World, happening: Happening) -> Option<World> {
        let mut world = last.clone();
        self.happens(&mut world, &happening)?;
        world.processes.sort_unstable();
        world.forget(&self.scope);
        (world != *last).then_some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONCE, |_: &Self, world: &World| !world.wrongs.doubled),
            Property::always(APART, |_: &Self, world: &World| !world.wrongs.shared),
            Property::always(FORWARD, |_: &Self, world: &World| !world.wrongs.backwards),
            Property::always(SHUT, |_: &Self, world: &World| !world.wrongs.reopened),
            Property::always(OPEN, |system: &Self, world: &World| {
                system.scope.restores != Restores::Never
                    || world
                        .processes
                        .iter()
                        .all(|process| process.gate.disk.locked_out != Some(signing::Lockout::Restored))
            }),
            Property::always(RECOVERS, |system: &Self, world: &World| {
                !system.recovers || recovery::signing_resumes(system, world)
            }),
            Property::sometimes(HANDS_OVER, |_: &Self, world: &World| {
                world.signed_in(1) > 0 && world.signed_in(2) > 0
            }),
        ]
    }
}
