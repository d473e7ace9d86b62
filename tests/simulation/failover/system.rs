//! Everything that can happen in the simulated cluster, in every order, and the properties that must hold.

use mainstay_signing::{
    Epoch, Height, HolderPod, Observed, Phase, RecentCommits, Share,
    candidates::Candidate,
    orders::Kind,
    renewal::Absence,
    signing::{self, Disk, Hrs, Part, Step},
};
use stateright::{Model, Property};

use crate::failover::{
    commits::offer,
    mutations::Mutation,
    randomized::{Cause, Ordered},
    recovery,
    sites::View,
    state::{ModelState, Restores, Scope, Violations},
};

/// No height, round and step has two contents.
pub const SIGNED_ONCE: &str = "nothing is signed twice";
/// Every height is signed by one process of one signing term.
pub const ONE_OWNER: &str = "every height has one owner";
/// Therefore an older record is recognised as restored.
pub const FORWARD: &str = "every write advances the record";
/// A key that is used elsewhere is unsafe for every member.
pub const DISABLED_KEY_IS_UNUSED: &str = "no member signs with a disabled key";
/// No fault other than a restored record locks signing out.
pub const NO_NEEDLESS_LOCKOUT: &str = "signing is locked out only after a restored record";
pub const RECOVERS: &str = "signing can resume";
/// The model makes progress.
pub const HANDS_OVER: &str = "a second signing term signs";

#[derive(Clone, Debug)]
pub struct System {
    pub scope: Scope,
    pub mutation: Mutation,
    /// Whether it is checked that signing can resume from every state.
    pub recovers: bool,
}

impl std::fmt::Display for System {
    /// The mutation, and what differs from the smallest scope.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let words = |scope: &Scope| -> Vec<String> {
            let all = format!("{scope:?}");
            all.trim_start_matches("Scope { ").trim_end_matches(" }").split(", ").map(str::to_owned).collect()
        };
        let (here, small) = (words(&self.scope), words(&Scope::SMALL));
        let other: Vec<_> = here.iter().filter(|word| !small.contains(word)).map(String::as_str).collect();
        write!(out, "{:?} {{{}}}", self.mutation, other.join(", "))
    }
}

/// What an operator process observes, true or not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Observation {
    /// A failover is ordered.
    Ordered,
    /// The former signer does not answer, and its key has this share of the voting power.
    Silent(Share),
    /// This member can sign next.
    Fit(usize),
    /// The chain has punished the key.
    Punished,
    /// Commits lack the key.
    Absent(Absence),
    /// Commits could renew so many heights.
    Renewable(u64),
    /// The site of this member has this view.
    AtSite(usize, View),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// A process starts in the pod that the record names, and sees the record.
    Boot,
    /// A process sees the record. Its node has requested this height.
    Sees(usize, Height),
    /// A node requests a signature.
    Asks(usize, Height, Step, u8),
    /// The chain makes its next commit, with the key or without.
    Commit(bool),
    /// A process is shown a commit with the key.
    Committed(usize, Height),
    Absent(usize, Absence),
    /// An operator adopts the identity at the lowest floor that is accepted.
    Adopted,
    /// An operator makes sure that the revoked pod has stopped for good, and releases it.
    Released,
    /// A process is stopped gracefully.
    Stop(usize),
    /// A process is shown a foreign signature, true or not.
    Foreign(usize),
    /// An operator process decides about what it observes, true or not.
    Operator(Observation),
    /// An operator makes sure that this pod has stopped for good, reads what it signed, and adopts the identity after it.
    AdoptedAfterStop(usize),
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
        Self { scope, mutation: Mutation::None, recovers: false }
    }

    pub fn place(&self, at: Hrs) -> usize {
        let height = usize::try_from(at.height.0 - 1).expect("few");
        height * self.scope.steps + usize::from(at.step == Step::Precommit)
    }

    /// What operator processes may observe.
    fn observations(&self, state: &ModelState) -> Vec<Observation> {
        let epoch = state.term().epoch;
        let mut all = match &state.record.phase {
            Phase::Active(_) => vec![Observation::Ordered],
            Phase::Revoking { .. } if self.scope.shares => {
                vec![Observation::Silent(Share::Small), Observation::Silent(Share::Unknown)]
            }
            Phase::Revoking { .. } => vec![Observation::Silent(Share::Small)],
            // Both members are alike, so it does not matter which is first.
            Phase::Fenced(_) if epoch == Epoch(0) => vec![Observation::Fit(0)],
            Phase::Fenced(_) if epoch < Epoch(self.scope.epochs) => vec![Observation::Fit(0), Observation::Fit(1)],
            Phase::Fenced(_) => Vec::new(),
        };
        if self.scope.sites && !all.is_empty() {
            all = View::ALL
                .into_iter()
                .flat_map(|view| [0, 1].map(|site| Observation::AtSite(site, view)))
                .collect();
        }
        match state.record.phase {
            Phase::Active(_) if state.record.trusted_height().unwrap_or_default().0 < self.scope.offers => {
                all.extend([0, self.scope.renewal].map(Observation::Renewable));
            }
            Phase::Active(_) => {}
            _ => all.extend(self.list_absences(state).map(Observation::Absent)),
        }
        if self.scope.slashes {
            all.push(Observation::Punished);
        }
        all
    }

    fn list_absences(&self, state: &ModelState) -> impl Iterator<Item = Absence> {
        let (mutation, most) = (self.mutation, self.scope.renewal);
        (1..=state.commits.newest())
            .map(move |through| mutation.shows(state.commits.find_absence(through, most), most))
    }

    /// What the chain does, and what processes are shown of it.
    fn add_commits(&self, state: &ModelState, actions: &mut Vec<Action>) {
        let newest = state.commits.newest();
        // A commit of the last height would decide nothing.
        if self.scope.renewal > 0 && newest + 1 < self.scope.heights {
            let next = Hrs { height: Height(newest + 1), round: 0, step: Step::Prevote };
            actions.push(Action::Commit(false));
            actions.extend(state.signed[self.place(next)].map(|_| Action::Commit(true)));
        }
        for (which, process) in state.processes.iter().enumerate() {
            let is_shown =
                |height: &u64| state.commits.has_key(*height) || self.mutation == Mutation::BelievesAnyCommit;
            actions.extend((1..=newest).filter(is_shown).map(|height| Action::Committed(which, Height(height))));
            if matches!(process.signer.part, Part::AwaitingAbsence(_)) {
                actions.extend(self.list_absences(state).map(|absence| Action::Absent(which, absence)));
            }
        }
        actions.extend((self.scope.adopts_at_once && state.term().epoch == Epoch(1)).then_some(Action::Adopted));
        actions.extend(self.scope.releases.then_some(Action::Released));
    }

    /// The facts of a belief, as production hands them to the decision.
    pub fn observed(state: &ModelState, observation: Observation) -> Observed {
        let candidate = |member: usize| Candidate { pod: state.pods[member].clone(), rank: Ok(0) };
        let running = HolderPod::Running { waiting: String::new() };
        let seen = Observed { automatic: true, holder: running, ..Observed::default() };
        match observation {
            Observation::Ordered => {
                let order = Ordered::new(0, "ann", Kind::Switch(None), state.term().epoch, Cause::Ordered);
                Observed { orders: vec![order.request], members: vec![candidate(0), candidate(1)], ..seen }
            }
            Observation::Silent(share) => Observed { share, waited: u64::MAX, ..seen },
            Observation::Fit(member) => {
                Observed { members: vec![candidate(member)], activation: state.draw(member), ..seen }
            }
            Observation::Absent(absence) => Observed { commits: RecentCommits::Absent(absence), ..seen },
            Observation::Renewable(heights) => Observed { renewal: Some(offer(&state.record, heights)), ..seen },
            Observation::AtSite(site, view) => view.observe(state, site),
            Observation::Punished => Observed { punished: true, ..seen },
        }
    }

    /// The highest height that a node works on. Where the chain's head matters, that is the height after it at most.
    fn works_on_at_most(&self, state: &ModelState) -> u64 {
        let highest = self.scope.heights.saturating_sub(self.scope.window);
        match self.scope.restores {
            Restores::RecordThenAdopted => highest.min(state.head(&self.scope).0 + 1),
            _ => highest,
        }
    }

    fn may_restore(&self, state: &ModelState) -> bool {
        match self.scope.restores {
            Restores::Never => false,
            Restores::Record | Restores::RecordThenAdopted => state.kept_record.is_some(),
            Restores::Process => state.kept_process.is_some(),
            Restores::RecordThatAllKnow => {
                let knows =
                    |disk: &Disk| disk.known.is_some_and(|known| known.progress == state.record.progress());
                state.kept_record.is_some()
                    && state.processes.iter().all(|process| knows(&process.signer.disk))
                    && state.disks.iter().all(knows)
            }
        }
    }
}

impl Model for System {
    type State = ModelState;
    type Action = Action;

    fn init_states(&self) -> Vec<ModelState> {
        vec![ModelState::new(&self.scope)]
    }

    fn actions(&self, state: &ModelState, actions: &mut Vec<Action>) {
        if state.violations != Violations::default() {
            return;
        }
        let scope = &self.scope;
        for (which, process) in state.processes.iter().enumerate() {
            let highest = process.signer.hold().map_or(0, |_| self.works_on_at_most(state));
            actions.extend((0..=highest).map(|asked| Action::Sees(which, Height(asked))));
            for height in (1..=scope.heights).filter(|_| process.signer.hold().is_some()) {
                for step in [Step::Prevote, Step::Precommit].into_iter().take(scope.steps) {
                    let at = Hrs { height: Height(height), round: 0, step };
                    // The content of the first signature makes no difference.
                    let contents = if state.signed[self.place(at)].is_some() { 0..2 } else { 0..1 };
                    actions.extend(contents.map(|content| Action::Asks(which, Height(height), step, content)));
                }
            }
            if state.stops < scope.stops && !process.signer.stopping {
                actions.push(Action::Stop(which));
            }
            if state.foreign < scope.foreign {
                actions.push(Action::Foreign(which));
            }
        }
        if state.next_boot < scope.boots && state.wanted().is_some() {
            actions.push(Action::Boot);
        }
        for member in 0..2 {
            if state.twins < scope.twins {
                actions.push(Action::Twin(member));
            }
            if state.losses < scope.losses {
                actions.push(Action::Lost(member));
                if state.kept.is_none() {
                    actions.push(Action::Kept(member));
                }
            }
        }
        if state.kept.is_some() && state.losses < scope.losses {
            actions.push(Action::RolledBack);
        }
        match scope.restores {
            Restores::Never => {}
            _ if state.restored => {}
            Restores::Process if state.kept_process.is_none() => {
                actions.extend((0..state.processes.len()).map(Action::KeptProcess));
            }
            Restores::Record | Restores::RecordThatAllKnow | Restores::RecordThenAdopted
                if state.kept_record.is_none() =>
            {
                actions.push(Action::KeptRecord);
            }
            _ if self.may_restore(state) => actions.push(Action::Restored),
            _ => {}
        }
        if scope.adopts_after_stop
            && matches!(state.record.phase, Phase::Revoking { .. })
            && state.term().epoch < Epoch(2)
        {
            actions.extend([0, 1].map(Action::AdoptedAfterStop));
        }
        self.add_commits(state, actions);
        actions.extend((0..state.writes.len()).map(Action::Arrives));
        actions.extend(self.observations(state).into_iter().map(Action::Operator));
    }

    fn next_state(&self, last: &ModelState, action: Action) -> Option<ModelState> {
        let mut state = last.clone();
        self.apply(&mut state, &action)?;
        state.processes.sort_unstable();
        state.forget(&self.scope);
        (state != *last).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(SIGNED_ONCE, |_: &Self, state: &ModelState| !state.violations.doubled),
            Property::always(ONE_OWNER, |_: &Self, state: &ModelState| !state.violations.shared),
            Property::always(FORWARD, |_: &Self, state: &ModelState| !state.violations.backwards),
            Property::always(DISABLED_KEY_IS_UNUSED, |_: &Self, state: &ModelState| !state.violations.reopened),
            Property::always(NO_NEEDLESS_LOCKOUT, |system: &Self, state: &ModelState| {
                system.scope.restores != Restores::Never
                    || state
                        .processes
                        .iter()
                        .all(|process| process.signer.disk.locked_out != Some(signing::Lockout::Restored))
            }),
            Property::always(RECOVERS, |system: &Self, state: &ModelState| {
                !system.recovers || recovery::signing_resumes(system, state)
            }),
            Property::sometimes(HANDS_OVER, |_: &Self, state: &ModelState| {
                state.signed_in(1) > 0 && state.signed_in(2) > 0
            }),
        ]
    }
}
