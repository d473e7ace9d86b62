//! Performs the effects of the state machine in a simulated cluster, with every kind of failure. Also contains the
//! mutations that the sweeps must detect.

use mainstay_core::{
    plan::{Approval, Step},
    remediation::{Doubt, Effect, End, Event, Executor, LockOutcome, Outcome, Progress, State},
    signal::Mono,
};
use mainstay_resources::Phase;

use super::cluster::{Cluster, REMEDIATION, TARGET};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    No,
    /// The process dies before the effect.
    CrashesBefore,
    /// The process dies after the effect, before the answer.
    CrashesAfter,
    /// The effect happens, and the answer is lost.
    AnswerLost,
    /// The effect does not happen, and the answer is lost.
    NeverSent,
    /// The action happens after its sender got the answer "unknown".
    Late,
    /// The process dies, and resumes from an old entry of its cache.
    StaleResume,
}

pub const FAULTS: [Fault; 6] = [
    Fault::CrashesBefore,
    Fault::CrashesAfter,
    Fault::AnswerLost,
    Fault::NeverSent,
    Fault::Late,
    Fault::StaleResume,
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    None,
    /// Does not write the announcement.
    SkipsTheJournal,
    /// Removes whatever pod has the name.
    IgnoresPreconditions,
    /// Uses the result of the first check for the last one.
    SkipsTheLastCheck,
    /// Repeats an action of unknown outcome without a check and without the version.
    RetriesWithoutACheck,
    /// A repeated request takes a second lock.
    TakesASecondLock,
    /// Does not release the lock.
    KeepsTheLock,
    /// Returns everything, even if the action was done.
    RefundsAnAction,
    /// Returns nothing, even if nothing was done.
    NeverRefunds,
    /// Writes the journal without the version precondition.
    WritesWithoutPrecondition,
    /// After a restart, assumes that no other process acts.
    TrustsTheJournal,
    /// Takes the record of a dry run for a lock.
    TakesADryRunForALock,
    /// Decides by the time of the action whether it was done, although a final entry has none.
    InfersTheActionFromItsTime,
    /// Acts although the mode no longer allows it.
    IgnoresTheMode,
    /// Takes missing approvals as given.
    AssumesApproval,
    /// After a restart, verifies a step whatever its stage.
    ForgetsTheStage,
    /// Takes a change that the emergency stop has blocked for made.
    SkipsAStoppedStage,
}

#[derive(Clone, Debug)]
pub struct Performer {
    mutation: Mutation,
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
    pub fn new(mutation: Mutation) -> Self {
        Self { mutation, at: None, read: 0, announced: false, allowed: false, looked: None, takes: 0, done: false }
    }

    /// Performs one effect with its answer, or restarts after a crash. An error means a violated invariant.
    pub fn unit(&mut self, cluster: &mut Cluster, fault: Fault) -> Result<(), String> {
        cluster.tick();
        let Some(mut executor) = self.at.take() else {
            self.resume(cluster, cluster.journal.len() - 1);
            return Ok(());
        };
        match fault {
            Fault::CrashesBefore => return Ok(()),
            Fault::StaleResume => {
                self.resume(cluster, cluster.journal.len().saturating_sub(2));
                return Ok(());
            }
            Fault::No | Fault::CrashesAfter | Fault::AnswerLost | Fault::NeverSent | Fault::Late => {}
        }
        // The clock stands still: no mutation may be hidden by the refusal of an old check.
        let order = cluster.order();
        let effect = executor.begin(&order, Mono(0))?;
        let event = match (fault, &effect) {
            (Fault::NeverSent, _) => outcome_unknown(&effect, cluster.now),
            (Fault::Late, Effect::Act { resource_version }) if cluster.scenario.step != Step::Page => {
                self.may_act(cluster)?;
                cluster.in_flight.push((TARGET.into(), resource_version.parse().unwrap_or(0)));
                outcome_unknown(&effect, cluster.now)
            }
            _ => {
                let event = self.perform(&effect, cluster)?;
                if fault == Fault::AnswerLost { self.without_answer(&effect, cluster) } else { event }
            }
        };
        if fault == Fault::CrashesAfter {
            return Ok(());
        }
        executor.finish(&order, event, Mono(0));
        if self.mutation == Mutation::SkipsTheLastCheck
            && matches!(
                (&executor.state, executor.effect()),
                (State::Checking { doubt: Doubt::None, .. }, Effect::Look)
            )
            && let Some(seen) = self.looked.clone()
        {
            executor.finish(&order, seen, Mono(0));
        }
        self.at = match *executor.effect() {
            Effect::Later(millis) => {
                cluster.now += i64::try_from(millis).expect("a short time");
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

    fn resume(&mut self, cluster: &Cluster, version: usize) {
        let entry = &cluster.journal[version];
        if entry.phase.is_final() && !entry.finalizer {
            self.done = true;
            return;
        }
        let mut end = End::of(entry.phase, &entry.reason, entry.acted_at);
        if self.mutation == Mutation::InfersTheActionFromItsTime {
            end.acted = entry.acted_at.is_some();
        }
        let mut executor = Executor::resume(entry.phase, entry.deadline, &end);
        if self.mutation != Mutation::ForgetsTheStage {
            executor = executor.at_stage(&cluster.order(), entry.stage);
        }
        if let (Mutation::TrustsTheJournal, State::Checking { doubt, .. }) = (self.mutation, &mut executor.state) {
            *doubt = Doubt::None;
        }
        (self.read, self.announced, self.allowed) = (entry.version, false, false);
        self.at = Some(executor);
    }

    fn perform(&mut self, effect: &Effect, cluster: &mut Cluster) -> Result<Event, String> {
        let event = match effect {
            Effect::Look => {
                let (pod, refused, simulated) = cluster.look();
                let approval = cluster.approval();
                let approved = matches!(approval, Approval::NotNeeded | Approval::Given);
                self.allowed = refused.is_none() && !simulated && approved;
                let simulated = simulated && !(self.mutation == Mutation::IgnoresTheMode && self.announced);
                let said = if self.mutation == Mutation::AssumesApproval { Approval::Given } else { approval };
                let event = Event::Looked { pod, refused, simulated, approval: said, now: cluster.now };
                self.looked = (self.mutation == Mutation::SkipsTheLastCheck).then(|| event.clone());
                event
            }
            Effect::TakeLock { simulated } => self.take(*simulated, cluster),
            Effect::Write(entry) => {
                if self.mutation == Mutation::SkipsTheJournal && entry.phase == Phase::Acting {
                    return Ok(Event::Written);
                }
                let read = if self.mutation == Mutation::WritesWithoutPrecondition {
                    cluster.entry().version
                } else {
                    self.read
                };
                match cluster.write(entry, read) {
                    Ok(version) => {
                        self.read = version;
                        (self.announced, self.allowed) = (entry.phase == Phase::Acting, false);
                        Event::Written
                    }
                    Err(why) => Event::Failed(why),
                }
            }
            Effect::Act { resource_version } => self.act(resource_version, cluster)?,
            Effect::Advance { stage } => self.advance(*stage, cluster)?,
            Effect::Observe { .. } => Event::Observed { observation: cluster.observe(), now: cluster.now },
            Effect::Release { acted, exhausted } => {
                match self.mutation {
                    Mutation::KeepsTheLock => {}
                    Mutation::RefundsAnAction => cluster.release(false, *exhausted),
                    Mutation::NeverRefunds => cluster.release(true, *exhausted),
                    _ => cluster.release(*acted, *exhausted),
                }
                Event::Released
            }
            Effect::LetGo => {
                if !cluster.entry().phase.is_final() {
                    return Err("the finalizer was removed before the end".into());
                }
                if cluster.locked() && !cluster.shared {
                    return Err("the finalizer was removed before the lock was released".into());
                }
                cluster.remove_finalizer();
                Event::LetGo
            }
            Effect::Later(_) | Effect::Nothing => Event::Failed("nothing to perform".into()),
        };
        Ok(event)
    }

    fn take(&mut self, simulated: bool, cluster: &mut Cluster) -> Event {
        self.takes += 1;
        let recorded = cluster.ledger.actions.iter().any(|action| action.remediation == REMEDIATION);
        if self.mutation == Mutation::TakesADryRunForALock && recorded {
            return Event::Locked(LockOutcome::Taken);
        }
        let uid = match self.mutation {
            Mutation::TakesASecondLock if self.takes > 1 => format!("{REMEDIATION}-{}", self.takes),
            _ => REMEDIATION.to_owned(),
        };
        Event::Locked(match cluster.take(simulated, &uid) {
            Ok(()) => LockOutcome::Taken,
            Err((guard, why)) => LockOutcome::Refused(guard, why),
        })
    }

    fn act(&mut self, resource_version: &str, cluster: &mut Cluster) -> Result<Event, String> {
        self.may_act(cluster)?;
        if cluster.scenario.step == Step::Page {
            return Ok(Event::Acted { outcome: cluster.page(), now: cluster.now });
        }
        if cluster.scenario.pod_keeps_changing {
            cluster.pod.version += 1;
        }
        let mut version = resource_version.parse().unwrap_or(0);
        let uid = if self.mutation == Mutation::IgnoresPreconditions {
            version = cluster.pod.version;
            cluster.pod.uid.clone()
        } else {
            TARGET.to_owned()
        };
        Ok(Event::Acted { outcome: cluster.act(&uid, version, false), now: cluster.now })
    }

    fn advance(&self, stage: u8, cluster: &mut Cluster) -> Result<Event, String> {
        let before = cluster.stages_made();
        let skips = self.mutation == Mutation::SkipsAStoppedStage && cluster.stopped;
        let progress = if skips { Progress::Done } else { cluster.advance(stage) };
        if cluster.stages_made() > before && !cluster.locked() && !cluster.entry().phase.is_final() {
            return Err("a further change without a lock".into());
        }
        Ok(Event::Advanced { progress, now: cluster.now })
    }

    fn without_answer(&self, effect: &Effect, cluster: &mut Cluster) -> Event {
        if self.mutation == Mutation::RetriesWithoutACheck
            && matches!(effect, Effect::Act { .. })
            && cluster.scenario.step != Step::Page
        {
            let version = cluster.pod.version;
            return Event::Acted { outcome: cluster.act(TARGET, version, false), now: cluster.now };
        }
        outcome_unknown(effect, cluster.now)
    }

    /// The process that acts must have announced the action last, and its check since then must have allowed it.
    fn may_act(&self, cluster: &Cluster) -> Result<(), String> {
        // This mutation must be detected by its effects.
        let trusts = self.mutation == Mutation::TrustsTheJournal;
        if !self.announced && cluster.scenario.step != Step::Page && !trusts {
            return Err("an action that this process did not announce".into());
        }
        if !self.allowed {
            return Err("an action that the last check did not allow".into());
        }
        if cluster.entry().phase == Phase::Pending {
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
