//! Applies the events of the model to the simulated cluster.

use std::sync::Arc;

use mainstay_signing::{
    Boot, Event, Height, Next, Observed, Record, above_head, decide,
    signing::{self, Act, Ask, Content, Disk, Gate, Hrs, Me},
    step,
};

use crate::failover::{
    mutations::Mutation,
    state::{ModelState, Process, Restores, Signature, Write, pod},
    system::{Action, Observation, System},
};

impl System {
    /// A process sees the record. `None` if it could not send its write.
    pub fn sees(&self, state: &mut ModelState, which: usize, asked: Height) -> Option<()> {
        let process = state.processes[which].clone();
        let seen = self.mutation.sees(&process.signer, &state.record, asked, &self.scope.limits());
        state.processes[which].signer = seen.signer;
        for act in seen.acts {
            match act {
                Act::Persist if !self.scope.disks => {}
                Act::Persist => state.disks[process.member] = state.processes[which].signer.disk.clone(),
                Act::Page(_) => {}
                Act::Put(next) => self.send(state, Some(process.signer.me.boot), next, seen.blind)?,
            }
        }
        Some(())
    }

    fn send(&self, state: &mut ModelState, by: Option<Boot>, next: Record, blind: bool) -> Option<()> {
        let write = Write { by, next, blind };
        let slow = if by.is_some() { self.scope.writes > 0 } else { self.scope.slow_operators };
        if state.writes.contains(&write) {
            return Some(());
        }
        if slow && !blind && state.writes.iter().filter(|write| !write.blind).count() >= self.scope.writes {
            return None;
        }
        state.writes.push(write);
        if !slow {
            Self::arrives(state, state.writes.len() - 1);
        }
        Some(())
    }

    fn asks(&self, state: &mut ModelState, which: usize, ask: &Ask) {
        let process = state.processes[which].clone();
        let (signer, signs) = self.mutation.decides(&process.signer, ask, &self.scope.limits());
        if !signs {
            return;
        }
        let key = signer.disk.last.as_ref().expect("what it signed").key;
        if self.scope.disks {
            state.disks[process.member] = signer.disk.clone();
        }
        state.processes[which].signer = signer;
        let signature = Signature { key, content: ask.content.what[0] };
        let place = self.place(ask.at);
        match &state.signed[place] {
            Some(first) => {
                state.violations.doubled |= first.content != signature.content;
            }
            None => state.signed[place] = Some(signature),
        }
        let steps = self.scope.steps;
        let height = place / steps * steps..place / steps * steps + steps;
        state.violations.shared |= state.signed[height].iter().flatten().any(|other| other.key != key);
    }

    /// A write arrives at the API server, which compares the version that its sender read.
    pub fn arrives(state: &mut ModelState, which: usize) {
        let write = state.writes.remove(which);
        if !write.blind {
            state.violations.backwards |= write.next.progress() <= state.record.progress();
        }
        let begins = write.next.term.epoch > state.record.term.epoch;
        state.violations.reopened |=
            begins && state.record.shut.is_some() && write.next.adopted == state.record.adopted;
        state.record = write.next;
        // All other writes are based on the former version: they fail, and their senders read again. A blind one is always
        // accepted.
        state.writes.retain(|write| write.blind);
    }

    fn restore(&self, state: &mut ModelState) -> Option<()> {
        state.restored = true;
        match self.scope.restores {
            Restores::Never => return None,
            Restores::Process => {
                let process = state.kept_process.take()?;
                state.processes.push(process);
            }
            Restores::Record | Restores::RecordThatAllKnow => {
                state.record = state.kept_record.take()?;
                state.writes.clear();
            }
            Restores::RecordThenAdopted => {
                let above = state.record.term.epoch;
                let (head, restored) = (state.head(&self.scope), state.kept_record.take()?);
                let floor = match self.mutation {
                    Mutation::AdoptsAtTheHead => head,
                    Mutation::AdoptsAWindowAboveTheHead => head.plus(self.scope.window),
                    _ => above_head(head, self.scope.window, Some(&restored)),
                };
                let adopted = Event::Adopted { above, floor, activation: state.draw(0) };
                state.record = step(&restored, adopted);
                state.writes.clear();
            }
        }
        Some(())
    }

    /// An operator confirms that a member's pod has stopped for good.
    pub fn adopts_after_stop(&self, state: &mut ModelState, member: usize) -> Option<()> {
        let (epoch, holder) = (state.term().epoch, state.record.holder()?.pod.clone());
        let uid = match self.mutation {
            Mutation::AdoptsAfterAnyPod => holder.uid.clone(),
            _ => state.pods[member].uid.clone(),
        };
        let ended = |process: &Process| process.signer.me.pod.uid == state.pods[member].uid;
        let its_own = state.pods[member].uid == holder.uid;
        if self.mutation != Mutation::AdoptsAfterAPodThatRuns {
            state.processes = state.processes.iter().filter(|process| !ended(process)).cloned().collect();
        }
        // Its state does not contain what another pod signed in this term.
        let floor = if its_own { state.signed_last(&self.scope) } else { Height(0) };
        let event = Event::AdoptedAfter { epoch, uid, floor, activation: state.draw(member) };
        self.orders(state, event)
    }

    /// `None` if the order changes nothing.
    fn orders(&self, state: &mut ModelState, event: Event) -> Option<()> {
        let next = self.mutation.steps(&state.record, event, state.head(&self.scope));
        if next == state.record {
            return None;
        }
        self.send(state, None, next, false)
    }

    pub fn boot(&self, state: &mut ModelState) -> Option<()> {
        let (member, pod) = state.wanted()?;
        let me = Me { pod, boot: Boot(u128::from(state.next_boot)) };
        state.next_boot += 1;
        let disk = if self.scope.disks { state.disks[member].clone() } else { Disk::default() };
        let mut signer = Gate::new(me, disk);
        self.mutation.starts(&mut signer, &state.record);
        state.processes.push(Process { member, signer });
        self.sees(state, state.processes.len() - 1, Height(0))
    }

    pub fn apply(&self, state: &mut ModelState, action: &Action) -> Option<()> {
        match *action {
            Action::Boot => self.boot(state)?,
            Action::Sees(which, asked) => self.sees(state, which, asked)?,
            Action::Asks(which, height, step, content) => {
                let at = Hrs { height, round: 0, step };
                self.asks(state, which, &Ask { at, content: Content { what: [content; 32], when: 0 } });
            }
            Action::Commit(has_key) => state.commits.0.push(has_key),
            Action::Committed(which, height) => {
                let signer = &mut state.processes[which].signer;
                *signer = self.mutation.is_shown(signer, &signing::Event::Committed(height), &self.scope.limits());
            }
            Action::Absent(which, absence) => {
                let signer = &mut state.processes[which].signer;
                *signer = self.mutation.is_shown(signer, &signing::Event::Absent(absence), &self.scope.limits());
            }
            Action::Adopted => {
                let (above, floor) = (state.term().epoch, state.record.bound());
                self.orders(state, Event::Adopted { above, floor, activation: state.draw(0) })?;
            }
            Action::Released => {
                let (epoch, uid) = (state.term().epoch, state.record.holder()?.pod.uid.clone());
                state.processes.retain(|process| process.signer.me.pod.uid != uid);
                self.orders(state, Event::Released { epoch, uid })?;
            }
            Action::Stop(which) => {
                let (signer, _) =
                    signing::step(&state.processes[which].signer, &signing::Event::Stop, &self.scope.limits());
                state.stops += 1;
                state.processes[which].signer = signer;
            }
            Action::Foreign(which) => {
                let event = signing::Event::ForeignSignature;
                let (signer, _) = signing::step(&state.processes[which].signer, &event, &self.scope.limits());
                state.foreign += 1;
                if self.scope.disks {
                    state.disks[state.processes[which].member] = signer.disk.clone();
                }
                state.processes[which].signer = signer;
            }
            Action::Operator(observation) => {
                let seen = Self::observed(state, observation);
                if let (Mutation::EndsTheTermBelowTheCeiling, Observation::Absent(absence)) =
                    (self.mutation, observation)
                {
                    state.record.ceiling = state.record.ceiling.min(absence.through).max(state.record.floor);
                }
                let next = self.mutation.operates(&state.record, state.head(&self.scope), |shown| {
                    match decide(&Observed { record: Ok(Some(shown.clone())), ..seen }).next {
                        Next::Write(next) => Some(next),
                        _ => None,
                    }
                });
                if next == state.record {
                    return None;
                }
                self.send(state, None, next, false)?;
            }
            Action::AdoptedAfterStop(member) => self.adopts_after_stop(state, member)?,
            Action::Arrives(which) => Self::arrives(state, which),
            Action::Twin(member) => {
                state.twins += 1;
                state.pods[member] = Arc::new(pod(member, state.twins));
            }
            Action::Lost(member) => {
                state.losses += 1;
                state.disks[member] = Disk::default();
            }
            Action::Kept(member) => state.kept = Some((member, state.disks[member].clone())),
            Action::RolledBack => {
                let (member, disk) = state.kept.take()?;
                state.losses += 1;
                state.disks[member] = disk;
            }
            Action::KeptRecord => state.kept_record = Some(state.record.clone()),
            Action::KeptProcess(which) => state.kept_process = Some(state.processes[which].clone()),
            Action::Restored => self.restore(state)?,
        }
        Some(())
    }
}
