//! Mutations, each of which breaks one rule of the protocol. They change what a production function receives or
//! returns, and never the function itself.

use mainstay_signing::{
    Boot, Event, Height, Holder, Phase, Record,
    renewal::Absence,
    signing::{self, Act, Answer, Ask, Entry, Gate, Hold, Limits, Part, Refusal, Request},
    step,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    None,
    /// The floor is the chain's head, and telemetry is correct.
    FloorFromTheHead,
    /// A signer signs up to a ceiling that it has only requested.
    SignsUnconfirmed,
    /// A signer signs everything above its start, also after its term.
    NoCeiling,
    /// A raise is accepted whatever the record says by then.
    RaisesWithoutPrecondition,
    /// The floor is fixed when `Revoking` is written, and raises are still allowed.
    FloorWithRevoking,
    /// The floor is fixed with `Fenced`, and raises are allowed until the next activation.
    RaisesWhileFenced,
    /// A process without an entry of its term on its disk starts at the floor.
    StartsAtTheFloor,
    /// A process starts at the last height on its disk.
    TrustsTheDisk,
    /// Every process in the pod counts as the active signer.
    NoBootId,
    /// A seal is sent before the signer stops signing.
    SealsBeforeItIsSilent,
    /// A seal is sent before it is on the disk; in memory the signer has stopped signing.
    SealsBeforeItIsDurable,
    /// A seal contains what this process signed, and the next floor is that.
    SealsBelowTheFloor,
    /// The same, but never below the floor: what an earlier process signed is lost.
    SealsBelowTheStart,
    /// A process without an entry on its disk ignores the seal.
    IgnoresTheSeal,
    /// A foreign signature locks out one signer, and the next one continues.
    LocksOutOneSignerOnly,
    /// A stored signature does not prevent another one.
    SignsAnotherContent,
    /// The ceiling is lowered before the signer stops signing.
    LowersBeforeItIsSilent,
    /// It is lowered to what this process signed, although another one signed before it.
    LowersBelowItsStart,
    /// It is lowered whatever the record says by then.
    LowersWithoutPrecondition,
    /// An older record is accepted like any other.
    NeverLocksOut,
    /// A restored record is adopted at the head of the chain.
    AdoptsAtTheHead,
    /// It is adopted a window above the head: a signer whose node works on the next height owns one more.
    AdoptsAWindowAboveTheHead,
    /// The identity is adopted after a pod that still runs.
    AdoptsAfterAPodThatRuns,
    /// The identity is adopted without naming the pod that has stopped, and it was another one.
    AdoptsAfterAnyPod,
    /// A signer's node can forge a commit with the key.
    BelievesAnyCommit,
    /// A node can forge commits without the key.
    BelievesAnyAbsence,
    /// The key in a commit renews a signer's heights, whichever process has signed there.
    RenewsByAnySignature,
    /// A commit renews one height, also if the record has no renewal.
    RenewsUnrecorded,
    /// A shorter renewal takes effect in a term that was claimed.
    ShortensTheRenewal,
    AcceptsAShortAbsence,
    /// An absence counts although heights above it are reserved: for the next term, and for the next process.
    EndsTheTermBelowTheCeiling,
    RestartsBelowTheCeiling,
    /// The frozen ceiling is the floor, although commits renew.
    IgnoresTheRenewal,
    /// A process that follows a killed one signs above the ceiling at once.
    RestartsWithoutAbsence,
    /// It seals at the ceiling.
    SealsWithoutAbsence,
    /// The ceiling is the floor after a person has confirmed that the pod has stopped.
    ReleasesARenewal,
    /// The floor of an adoption is enough, although commits renew.
    AdoptsWithoutAbsence,
}

/// How a signer reacts to a record.
pub struct Seen {
    pub signer: Gate,
    pub acts: Vec<Act>,
    /// Whether its write is accepted whatever the record says by then.
    pub blind: bool,
}

impl Mutation {
    pub fn sees(self, signer: &Gate, record: &Record, asked: Height, limits: &Limits) -> Seen {
        let mut signer = signer.clone();
        if self == Self::NeverLocksOut {
            signer.disk.known = None;
        }
        if let (Self::SealsWithoutAbsence, Part::AwaitingAbsence(hold), Phase::Revoking { .. }) =
            (self, signer.part, &record.phase)
        {
            signer.part = Part::Holding(hold);
        }
        let signer = &signer;
        let event = signing::Event::Seen { record: self.shown(signer, record), asked };
        let (mut next, mut acts) = signing::step(signer, &event, limits);
        let mut blind = false;
        if let Some(Act::Put(put)) = acts.last_mut() {
            let (seals, lowers) = (put.sealed.is_some(), put.lowered && !record.lowered);
            let raises = put.ceiling > record.ceiling;
            blind = (raises && self == Self::RaisesWithoutPrecondition)
                || (lowers && self == Self::LowersWithoutPrecondition);
            match (self, &mut next.part) {
                (Self::SignsUnconfirmed, Part::Holding(hold)) => hold.ceiling = hold.ceiling.max(put.ceiling),
                (Self::SealsBeforeItIsSilent, _) if seals => next.disk.silent = None,
                (Self::LowersBeforeItIsSilent, _) if lowers => next.disk.silent = None,
                (Self::SealsBelowTheFloor, Part::Holding(hold)) if seals => {
                    put.sealed = Some(own(signer, hold).map_or(Height(0), |own| own.at.height));
                }
                (Self::SealsBelowTheStart, Part::Holding(hold)) if seals => {
                    put.sealed = Some(own(signer, hold).map_or(put.floor, |own| own.at.height));
                }
                (Self::LowersBelowItsStart, Part::Holding(hold)) if lowers => {
                    put.ceiling = own(signer, hold).map_or(put.floor, |own| own.at.height);
                }
                _ => {}
            }
            self.sent(record, put);
            let vain = put == record;
            if self == Self::SealsBeforeItIsDurable && (seals || lowers) {
                acts.retain(|act| *act != Act::Persist);
            }
            if vain {
                acts.pop();
            }
        }
        if let (None, Some(hold)) = (signer.hold(), next.hold()) {
            next.part = Part::Holding(self.begins(signer, record, hold));
        }
        if let (Self::RestartsWithoutAbsence, Part::AwaitingAbsence(hold)) = (self, next.part) {
            next.part = Part::Holding(hold);
        }
        Seen { signer: next, acts, blind }
    }

    /// What a light client takes a true absence for, where a commit renews `heights`.
    pub const fn shows(self, absence: Absence, heights: u64) -> Absence {
        match self {
            Self::BelievesAnyAbsence => Absence { commits: heights, ..absence },
            Self::AcceptsAShortAbsence => Absence { commits: absence.commits + 1, ..absence },
            _ => absence,
        }
    }

    /// A signer is shown commits.
    pub fn is_shown(self, signer: &Gate, event: &signing::Event, limits: &Limits) -> Gate {
        let mut signer = signer.clone();
        match (self, &mut signer.part, event) {
            (Self::RenewsByAnySignature, Part::Holding(hold), signing::Event::Committed(height)) => {
                hold.ceiling = hold.ceiling.max(height.plus(hold.renewed_heights));
            }
            (Self::RenewsUnrecorded, Part::Holding(hold), _) => hold.renewed_heights = hold.renewed_heights.max(1),
            (Self::RestartsBelowTheCeiling, Part::AwaitingAbsence(hold), signing::Event::Absent(absence)) => {
                hold.ceiling = hold.ceiling.min(absence.through);
            }
            _ => {}
        }
        let mut next = signing::step(&signer, event, limits).0;
        // It would reserve what follows at once.
        if let (Self::RestartsBelowTheCeiling, Part::Holding(hold), Part::AwaitingAbsence(before)) =
            (self, &mut next.part, signer.part)
        {
            hold.ceiling = hold.ceiling.max(before.start);
        }
        next
    }

    /// The record that the signer is shown.
    fn shown(self, signer: &Gate, record: &Record) -> Record {
        let mut shown = record.clone();
        let same = signer.hold().is_some_and(|hold| hold.term == record.term);
        let me = || Holder { pod: signer.me.pod.clone(), boot: Some(signer.me.boot) };
        match (self, &record.phase) {
            (Self::FloorWithRevoking, Phase::Revoking { holder, .. }) => {
                (shown.phase, shown.sealed) = (Phase::Active(holder.clone()), None);
            }
            (Self::RaisesWhileFenced, Phase::Fenced(_)) if same => {
                (shown.phase, shown.sealed) = (Phase::Active(me()), None);
            }
            (Self::NoBootId, Phase::Active(holder)) if holder.pod.uid == signer.me.pod.uid => {
                shown.phase = Phase::Active(me());
            }
            (Self::IgnoresTheSeal, Phase::Active(_)) if signer.disk.locked_out.is_none() => shown.sealed = None,
            _ => {}
        }
        shown
    }

    /// Changes the write into what it would be for the true record.
    fn sent(self, record: &Record, put: &mut Record) {
        if matches!(self, Self::FloorWithRevoking | Self::RaisesWhileFenced)
            && put.term == record.term
            && !matches!(record.phase, Phase::Active(_))
        {
            (put.phase, put.sealed) = (record.phase.clone(), record.sealed);
        }
        if self == Self::IgnoresTheSeal {
            // That protection is not under test here.
            (put.sealed, put.shut) = (put.sealed.or(record.sealed), None);
        }
        if self == Self::NoBootId {
            put.phase = record.phase.clone();
        }
    }

    /// What a process that has claimed the term believes that it may sign.
    fn begins(self, signer: &Gate, record: &Record, hold: Hold) -> Hold {
        let here = signer.disk.last.as_ref().filter(|last| last.key.term == hold.term);
        let start = match (self, here) {
            (Self::TrustsTheDisk, Some(last)) => last.at.height,
            (Self::StartsAtTheFloor, None) => record.floor,
            _ => return hold,
        };
        Hold { start, ..hold }
    }

    /// Without boot ids a process need not claim the term.
    pub fn starts(self, signer: &mut Gate, record: &Record) {
        if self == Self::NoBootId {
            signer.part = Part::Holding(Hold {
                term: record.term,
                start: record.ceiling,
                ceiling: record.ceiling,
                renewed_heights: 0,
            });
        }
    }

    /// A node requests a signature. Returns whether it is sent.
    pub fn decides(self, signer: &Gate, ask: &Ask, limits: &Limits) -> (Gate, bool) {
        let mut shown = signer.clone();
        if let (Self::NoCeiling, Part::Holding(hold)) = (self, &mut shown.part) {
            // Invalid heights stay invalid: a run would wait for their block for ever.
            hold.ceiling = Height(1 << 40);
        }
        let (mut next, answer) = signing::decide(&shown, &Request::Sign(*ask), limits);
        next.part = signer.part;
        let another = self == Self::SignsAnotherContent && answer == Answer::Refuse(Refusal::Conflict);
        if another && let Some(last) = &mut next.disk.last {
            last.content = ask.content;
        }
        (next, another || answer == Answer::Sign)
    }

    pub fn steps(self, record: &Record, event: Event, head: Height) -> Record {
        let drops_renewal = matches!(
            (self, &event),
            (Self::ReleasesARenewal, Event::Released { .. }) | (Self::AdoptsWithoutAbsence, Event::Adopted { .. })
        );
        let record = Record { renewal: record.renewal.clone().filter(|_| !drops_renewal), ..record.clone() };
        self.operates(&record, head, |shown| Some(step(shown, event)))
    }

    /// An operator process decides.
    pub fn operates(
        self,
        record: &Record,
        head: Height,
        decide: impl FnOnce(&Record) -> Option<Record>,
    ) -> Record {
        let mut record = record.clone();
        let shut = record.shut;
        if self == Self::LocksOutOneSignerOnly {
            record.shut = None;
        }
        let mut shown = record.clone();
        match (self, &record.phase) {
            (Self::IgnoresTheRenewal, Phase::Revoking { .. }) => shown.renewal = None,
            (Self::ShortensTheRenewal, Phase::Active(_)) => shown.renewal.iter_mut().for_each(|of| of.heights = 0),
            _ => {}
        }
        let record = &record;
        let mut next = decide(&shown).unwrap_or_else(|| record.clone());
        if next.trusted_height() <= record.trusted_height() && next.term == record.term {
            next.renewal.clone_from(&record.renewal);
        }
        if next.term == record.term {
            next.shut = next.shut.max(shut);
        }
        let began = next.term != record.term;
        match self {
            Self::FloorFromTheHead if began => (next.floor, next.ceiling) = (head, head),
            Self::SealsBelowTheFloor if began => {
                let floor = record.sealed.unwrap_or(next.floor);
                (next.floor, next.ceiling) = (floor, floor);
            }
            Self::FloorWithRevoking if next.holder().is_some() && !matches!(next.phase, Phase::Active(_)) => {
                next.sealed = next.sealed.or(Some(next.ceiling));
            }
            Self::RaisesWhileFenced if matches!(next.phase, Phase::Fenced(_)) && record.holder().is_some() => {
                next.sealed = next.sealed.or(Some(next.ceiling));
            }
            _ => {}
        }
        next
    }
}

/// What this very process signed last in its term.
fn own<'a>(signer: &'a Gate, hold: &Hold) -> Option<&'a Entry> {
    let boot: Boot = signer.me.boot;
    signer.disk.last.as_ref().filter(|last| last.key.term == hold.term && last.key.boot == boot)
}
