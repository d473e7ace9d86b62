//! Performs the effects of the state machine in a simulated cluster, with every kind of failure. Also contains the
//! deliberate mistakes that the sweeps must detect.

use mainstay_core::{
    plan::Approval,
    remediation::{Doubt, Effect, End, Event, Executor, LockOutcome, Outcome, State},
    signal::Mono,
};
use mainstay_resources::Phase;

use super::{
    story::What,
    world::{REMEDIATION, TARGET, World},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    No,
    /// The process dies before the effect.
    DiesBefore,
    /// The process dies after the effect, before the answer.
    DiesAfter,
    /// The effect happens, and the answer is lost.
    AnswerLost,
    /// The effect does not happen, and the answer is lost.
    NeverSent,
    /// The action happens after its sender got the answer "unknown".
    Late,
    /// The process dies, and resumes from an old entry of its cache.
    StaleResume,
}

pub const FAULTS: [Fault; 6] =
    [Fault::DiesBefore, Fault::DiesAfter, Fault::AnswerLost, Fault::NeverSent, Fault::Late, Fault::StaleResume];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    None,
    /// Does not write the announcement.
    SkipsTheJournal,
    /// Removes whatever pod has the name.
    IgnoresPreconditions,
    /// Uses the result of the first check for the last one.
    SkipsTheLastLook,
    /// Repeats an action of unknown outcome without a check and without the version.
    TriesAgainBlindly,
    /// A repeated request takes a second lock.
    TakesAnew,
    /// Does not release the lock.
    KeepsTheLock,
    /// Returns everything, even if the action was done.
    GivesAllBack,
    /// Returns nothing, even if nothing was done.
    GivesNothingBack,
    /// Writes the journal without the version precondition.
    WritesBlindly,
    /// After a restart, assumes that no other process acts.
    TrustsTheJournal,
    /// Takes the record of a dry run for a lock.
    SimulatesALock,
    /// Decides by the time of the action whether it was done, although a final entry has none.
    AsksTheWitness,
    /// Acts although the mode no longer allows it.
    IgnoresTheMode,
    /// Takes missing approvals as given.
    TakesSilenceForYes,
}

#[derive(Clone, Debug)]
pub struct Performer {
    mistake: Mistake,
    at: Option<Executor>,
    /// The last version of the entry that it read or wrote.
    read: u64,
    /// Whether its last journal write was the announcement.
    announced: bool,
    /// Whether its last check since the announcement allowed the action.
    allowed: bool,
    looked: Option<Event>,
    takes: u32,
    pub done: bool,
}

impl Performer {
    pub fn new(mistake: Mistake) -> Self {
        Self { mistake, at: None, read: 0, announced: false, allowed: false, looked: None, takes: 0, done: false }
    }

    /// Performs one effect with its answer, or restarts after a crash. An error means a violated invariant.
    pub fn unit(&mut self, world: &mut World, fault: Fault) -> Result<(), String> {
        world.tick();
        let Some(mut executor) = self.at.clone() else {
            self.get_up(world, world.journal.len() - 1);
            return Ok(());
        };
        match fault {
            Fault::DiesBefore => {
                self.at = None;
                return Ok(());
            }
            Fault::StaleResume => {
                self.get_up(world, world.journal.len().saturating_sub(2));
                return Ok(());
            }
            Fault::No | Fault::DiesAfter | Fault::AnswerLost | Fault::NeverSent | Fault::Late => {}
        }
        // The clock stands still: no mistake may be hidden by the refusal of an old check.
        let effect = executor.begin(&world.order(), Mono(0))?;
        let event = match (fault, &effect) {
            (Fault::NeverSent, _) => outcome_unknown(&effect, world.now),
            (Fault::Late, Effect::Act { resource_version }) if world.story.what != What::Page => {
                self.may_act(world)?;
                world.in_flight.push((TARGET.into(), resource_version.parse().unwrap_or(0)));
                outcome_unknown(&effect, world.now)
            }
            _ => {
                let event = self.perform(&effect, world)?;
                if fault == Fault::AnswerLost { self.without_answer(&effect, world) } else { event }
            }
        };
        if fault == Fault::DiesAfter {
            self.at = None;
            return Ok(());
        }
        executor.finish(&world.order(), event, Mono(0));
        if self.mistake == Mistake::SkipsTheLastLook
            && matches!(
                (&executor.state, executor.effect()),
                (State::Checking { doubt: Doubt::None, .. }, Effect::Look)
            )
            && let Some(seen) = self.looked.clone()
        {
            executor.finish(&world.order(), seen, Mono(0));
        }
        self.at = match *executor.effect() {
            Effect::Later(millis) => {
                world.now += i64::try_from(millis).expect("a short time");
                None
            }
            Effect::Nothing => {
                self.done = true;
                None
            }
            _ => Some(executor),
        };
        Ok(())
    }

    fn get_up(&mut self, world: &World, version: usize) {
        let entry = &world.journal[version];
        if entry.phase.is_final() && !entry.finalizer {
            self.done = true;
            return;
        }
        let mut end = End::of(entry.phase, &entry.reason, entry.acted_at);
        if self.mistake == Mistake::AsksTheWitness {
            end.acted = entry.acted_at.is_some();
        }
        let mut executor = Executor::resume(entry.phase, entry.deadline, &end);
        if let (Mistake::TrustsTheJournal, State::Checking { doubt, .. }) = (self.mistake, &mut executor.state) {
            *doubt = Doubt::None;
        }
        (self.read, self.announced, self.allowed) = (entry.version, false, false);
        self.at = Some(executor);
    }

    fn perform(&mut self, effect: &Effect, world: &mut World) -> Result<Event, String> {
        let event = match effect {
            Effect::Look => {
                let (pod, refused, simulated) = world.look();
                let approval = world.approval();
                let approved = matches!(approval, Approval::NotNeeded | Approval::Given);
                self.allowed = refused.is_none() && !simulated && approved;
                let simulated = simulated && !(self.mistake == Mistake::IgnoresTheMode && self.announced);
                let said = if self.mistake == Mistake::TakesSilenceForYes { Approval::Given } else { approval };
                let event = Event::Looked { pod, refused, simulated, approval: said, now: world.now };
                self.looked = Some(event.clone());
                event
            }
            Effect::TakeLock { simulated } => self.take(*simulated, world),
            Effect::Write(entry) => {
                if self.mistake == Mistake::SkipsTheJournal && entry.phase == Phase::Acting {
                    return Ok(Event::Written);
                }
                let read = if self.mistake == Mistake::WritesBlindly { world.entry().version } else { self.read };
                match world.write(entry, read) {
                    Ok(version) => {
                        self.read = version;
                        (self.announced, self.allowed) = (entry.phase == Phase::Acting, false);
                        Event::Written
                    }
                    Err(why) => Event::Failed(why),
                }
            }
            Effect::Act { resource_version } => self.act(resource_version, world)?,
            Effect::Observe { .. } => Event::Observed { observation: world.observe(), now: world.now },
            Effect::Release { acted, exhausted } => {
                match self.mistake {
                    Mistake::KeepsTheLock => {}
                    Mistake::GivesAllBack => world.release(false, *exhausted),
                    Mistake::GivesNothingBack => world.release(true, *exhausted),
                    _ => world.release(*acted, *exhausted),
                }
                Event::Released
            }
            Effect::LetGo => {
                if !world.entry().phase.is_final() {
                    return Err("the finalizer was removed before the end".into());
                }
                if world.locked() && !world.shared {
                    return Err("the finalizer was removed before the lock was released".into());
                }
                world.let_go();
                Event::LetGo
            }
            Effect::Later(_) | Effect::Nothing => Event::Failed("nothing to perform".into()),
        };
        Ok(event)
    }

    fn take(&mut self, simulated: bool, world: &mut World) -> Event {
        self.takes += 1;
        let recorded = world.ledger.actions.iter().any(|action| action.remediation == REMEDIATION);
        if self.mistake == Mistake::SimulatesALock && recorded {
            return Event::Locked(LockOutcome::Taken);
        }
        let uid = match self.mistake {
            Mistake::TakesAnew if self.takes > 1 => format!("{REMEDIATION}-{}", self.takes),
            _ => REMEDIATION.to_owned(),
        };
        Event::Locked(match world.take(simulated, &uid) {
            Ok(()) => LockOutcome::Taken,
            Err((guard, why)) => LockOutcome::Refused(guard, why),
        })
    }

    fn act(&mut self, resource_version: &str, world: &mut World) -> Result<Event, String> {
        self.may_act(world)?;
        if world.story.what == What::Page {
            return Ok(Event::Acted { outcome: world.page(), now: world.now });
        }
        if world.story.restless {
            world.pod.version += 1;
        }
        let mut version = resource_version.parse().unwrap_or(0);
        let uid = if self.mistake == Mistake::IgnoresPreconditions {
            version = world.pod.version;
            world.pod.uid.clone()
        } else {
            TARGET.to_owned()
        };
        Ok(Event::Acted { outcome: world.act(&uid, version, false), now: world.now })
    }

    fn without_answer(&self, effect: &Effect, world: &mut World) -> Event {
        if self.mistake == Mistake::TriesAgainBlindly
            && matches!(effect, Effect::Act { .. })
            && world.story.what != What::Page
        {
            let version = world.pod.version;
            return Event::Acted { outcome: world.act(TARGET, version, false), now: world.now };
        }
        outcome_unknown(effect, world.now)
    }

    /// The process that acts must have announced the action last, and its check since then must have allowed it.
    fn may_act(&self, world: &World) -> Result<(), String> {
        // This mistake must be detected by its effects.
        let trusts = self.mistake == Mistake::TrustsTheJournal;
        if !self.announced && world.story.what != What::Page && !trusts {
            return Err("an action that this process did not announce".into());
        }
        if !self.allowed {
            return Err("an action that the last check did not allow".into());
        }
        if world.entry().phase == Phase::Pending {
            return Err("an action without a journal entry".into());
        }
        Ok(())
    }
}

fn outcome_unknown(effect: &Effect, now: i64) -> Event {
    match effect {
        Effect::Act { .. } => Event::Acted { outcome: Outcome::Unknown("no answer".into()), now },
        _ => Event::Failed("no answer".into()),
    }
}
