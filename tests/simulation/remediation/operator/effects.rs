//! The effects of a remediation in the simulation.

use mainstay_core::{
    plan::verification::observe,
    plan::{
        Approval, Guard, Step, all,
        ledger::{self, Ask, Claim},
    },
    remediation::{Effect, Event, LockOutcome, Outcome},
    signal::Now,
    signal::Server,
};
use mainstay_resources::RemediationRef;

use super::{INSTALLATION, Run, WITHIN, key, remove_limit};
use crate::remediation::cluster::Journal;

impl Run {
    pub(super) fn perform(
        &mut self,
        name: &str,
        journal: &Journal,
        effect: &Effect,
        read: &mut u64,
    ) -> Option<Event> {
        let server = self.cluster.clocks().server;
        let claim = Claim {
            remediation: name,
            policy: "p",
            slot: &journal.slot,
            attempt: journal.attempt,
            step: if journal.page { Step::Page } else { Step::Restart },
            acted_at: journal.acted_at.map(Server),
        };
        Some(match effect {
            Effect::Look => self.look(journal, &claim),
            Effect::Advance { .. } => unreachable!("these steps make one change"),
            Effect::TakeLock { simulated } => {
                let mut policy = self.policy_now();
                let mut network_max = self.network.max_concurrent;
                remove_limit(&mut policy, &mut network_max, self.without);
                let snapshot = self.snapshot.as_deref()?;
                let remediation =
                    RemediationRef { namespace: "cosmos".into(), name: name.into(), uid: name.into() };
                let ask = snapshot.lock_request(INSTALLATION, remediation, &claim, WITHIN, self.cluster.clocks());
                let ask = Ask { policy: &policy, network_max, simulated: *simulated, ..ask };
                match ledger::take(&self.cluster.ledger, &ask) {
                    Ok(next) => {
                        self.cluster.ledger = next;
                        Event::Locked(LockOutcome::Taken)
                    }
                    Err(refused) => Event::Locked(LockOutcome::Refused(refused.guard, refused.why)),
                }
            }
            Effect::Write(entry) => {
                let now = self.cluster.now;
                let of = self.cluster.journals.get_mut(name)?;
                if of.version != *read {
                    return Some(Event::Failed("409".into()));
                }
                of.version += 1;
                *read = of.version;
                of.phase = entry.phase;
                of.reason.clone_from(&entry.reason);
                of.acted_at = entry.acted_at.or(of.acted_at);
                of.deadline = entry.deadline.or(of.deadline);
                if entry.phase.is_final() {
                    of.ended = now;
                }
                let (phase, reason) = (entry.phase, entry.reason.clone());
                self.log(format!("{name}: {phase:?} {reason}"));
                Event::Written
            }
            Effect::Act { .. } if journal.page => {
                self.log(format!("{}: an alert is sent", journal.slot));
                Event::Acted { outcome: Outcome::Done, now: server.0 }
            }
            Effect::Act { .. } => {
                let accepted = self.cluster.evict(&journal.slot, &journal.uid);
                if accepted {
                    self.log(format!("{}: the pod is removed", journal.slot));
                }
                let outcome = if accepted { Outcome::Done } else { Outcome::Moved("x".into()) };
                Event::Acted { outcome, now: server.0 }
            }
            Effect::Observe { .. } => {
                let observation = observe(
                    self.fleet.scope(&key(), Now::of(self.cluster.mono())),
                    |scope| scope.find_successor(&journal.slot, &journal.uid, false),
                    None,
                );
                Event::Observed { observation, now: server.0 }
            }
            Effect::Release { acted, exhausted } => {
                self.cluster.ledger = ledger::release(&self.cluster.ledger, &claim, *acted, *exhausted);
                Event::Released
            }
            Effect::LetGo => {
                self.cluster.journals.get_mut(name)?.held = false;
                Event::LetGo
            }
            Effect::Later(_) | Effect::Nothing => return None,
        })
    }

    fn look(&self, journal: &Journal, claim: &Claim<'_>) -> Event {
        let now = self.cluster.clocks().server.0;
        let live = self.cluster.live(&journal.slot);
        let looked = |refused: Option<(Guard, String)>, simulated| Event::Looked {
            pod: live.pod.clone(),
            refused,
            simulated,
            approval: Approval::NotNeeded,
            now,
        };
        let record = ledger::release(&self.cluster.ledger, claim, false, false);
        let snapshot = self.snapshot.as_deref();
        let target = snapshot.and_then(|of| of.targets.iter().find(|of| of.facts.uid == journal.uid));
        let (Some(snapshot), Some(target)) = (snapshot, target) else {
            return looked(Some((Guard::Moved, "x".into())), false);
        };
        let (refused, simulated) = self.with_facts(snapshot, target, &live, &record, |facts| {
            (self.first_block(all(facts, claim.step)), facts.simulated())
        });
        looked(refused, simulated)
    }
}
