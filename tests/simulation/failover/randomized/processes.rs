//! The processes of members: launchers, and remote signers that decide as in production.

use mainstay_signing::{
    Height, Holder, Phase, Record,
    renewal::choose_reserve,
    signing::{self, Act, Ask, Step},
};

use super::{
    api::Put,
    cluster::Cluster,
    events::{Actor, After, Event},
    members::Signer,
    parameters::Flaw,
};

/// Writes in a row after one read.
const WRITES: u8 = 4;
/// How soon a signer reads the record after a request that it refused (milliseconds).
const HURRY: u64 = 50;
/// How long a process that is shutting down tries to release what it owns (milliseconds).
const SHUTDOWN_TIMEOUT: u64 = 5_000;

impl Cluster {
    fn remote_signer(&mut self, which: usize) -> &mut signing::Gate {
        match &mut self.processes[which].signer {
            Signer::Remote(signer) => signer,
            Signer::Launcher(..) => unreachable!("launchers are no remote signers"),
        }
    }

    pub fn remote_signer_sees(&mut self, which: usize, record: &Record, version: u64) {
        let (mut limits, mutation) = (self.parameters.limits(), self.parameters.flaw.mutation());
        limits.window = choose_reserve(limits.window, record.renewed_heights(), self.processes[which].uncommitted);
        let asked = self.processes[which].asked;
        if std::mem::take(&mut self.processes[which].fresh) {
            mutation.starts(self.remote_signer(which), record);
        }
        let seen = mutation.sees(self.remote_signer(which), record, asked, &limits);
        *self.remote_signer(which) = seen.signer;
        let persists = seen.acts.contains(&Act::Persist);
        let mut after = After::Rest;
        for act in seen.acts {
            match act {
                Act::Page(lockout) => self.page(which, lockout),
                Act::Put(next) if self.processes[which].writes < WRITES => {
                    after = After::Put(Box::new(Put { version, next, blind: seen.blind, cause: None }));
                }
                Act::Persist | Act::Put(_) => {}
            }
        }
        if persists { self.keep(which, after) } else { self.after(which, after) }
    }

    pub fn is_shown(&mut self, which: usize, through: u64) {
        let Some((heights, _)) = self.parameters.renewal else { return };
        let (absence, limits) = (self.chain.commits.find_absence(through, heights), self.parameters.limits());
        let event = if absence.commits < heights {
            self.processes[which].uncommitted = 0;
            signing::Event::Committed(Height(through - absence.commits))
        } else {
            signing::Event::Absent(absence)
        };
        let signer = self.remote_signer(which);
        *signer = signing::step(signer, &event, &limits).0;
    }

    fn page(&mut self, which: usize, lockout: signing::Lockout) {
        self.log(|_| format!("signing of process {which} is locked out: {lockout:?}"));
        if lockout == signing::Lockout::Restored && !self.restored {
            self.oracle.violations.push(format!("{} ms: locked out, and nothing was restored", self.now));
        }
    }

    /// Makes the state durable, and continues afterwards.
    fn keep(&mut self, which: usize, after: After) {
        let disk = self.remote_signer(which).disk.clone();
        let process = &mut self.processes[which];
        process.pending = Some(disk);
        process.client.busy = true;
        let takes = 1 + self.rng.u64(..self.parameters.fsync);
        self.push(takes, Event::Durable(which, after));
    }

    pub fn durable(&mut self, which: usize, after: After) {
        let process = &mut self.processes[which];
        process.client.busy = false;
        let (member, disk) = (process.member, process.pending.take());
        self.members[member].volume = disk.expect("what it made durable");
        self.after(which, after);
        self.release(Actor::Process(which));
    }

    fn after(&mut self, which: usize, after: After) {
        let actor = Actor::Process(which);
        match after {
            After::Put(put) => {
                self.processes[which].writes += 1;
                self.ask(actor, Some(*put));
            }
            After::Rest if self.processes[which].stopping => self.ends(which),
            After::Rest => self.rest(actor, self.parameters.every),
            After::Sign(ask) => self.signs(which, &ask),
        }
    }

    /// Sends a signature.
    fn signs(&mut self, which: usize, ask: &Ask) {
        let key = self.remote_signer(which).disk.last.as_ref().map(|last| last.key).expect("what it signed");
        self.log(|_| format!("process {which} signs {:?} in term {}", ask.at, key.term.epoch.0));
        self.processes[which].uncommitted += u64::from(ask.at.step == Step::Precommit);
        self.oracle.signature(self.now, self.chain.head, key, ask);
    }

    /// The node requests a signature.
    pub fn asks(&mut self, which: usize, ask: &Ask) {
        let limits = self.parameters.limits();
        let mutation = self.parameters.flaw.mutation();
        let signer = self.remote_signer(which);
        let (next, signs) = mutation.decides(signer, ask, &limits);
        let jump = signer.hold().is_some_and(|hold| ask.at.height > hold.ceiling.plus(limits.jump));
        *signer = next;
        let process = &mut self.processes[which];
        if !jump {
            process.asked = ask.at.height;
        }
        if signs {
            self.keep(which, After::Sign(Box::new(*ask)));
        } else if !process.client.hurried {
            process.client.hurried = true;
            let turn = process.client.turn;
            self.push(HURRY, Event::Looks(Actor::Process(which), turn));
        }
    }

    /// Stops a process gracefully.
    pub fn stops(&mut self, which: usize) {
        let limits = self.parameters.limits();
        if let Signer::Remote(signer) = &mut self.processes[which].signer {
            **signer = signing::step(signer, &signing::Event::Stop, &limits).0;
        }
        self.log(|_| format!("process {which} is stopped"));
        let process = &mut self.processes[which];
        process.stopping = true;
        // A read in progress is the last one, if it is answered.
        if !std::mem::replace(&mut process.client.hurried, true) {
            let turn = process.client.turn;
            self.push(HURRY, Event::Looks(Actor::Process(which), turn));
        }
        self.push(SHUTDOWN_TIMEOUT, Event::Ends(which));
    }

    /// Shows it a foreign signature that does not exist.
    pub fn foreign(&mut self, which: usize) {
        let limits = self.parameters.limits();
        if matches!(self.processes[which].signer, Signer::Launcher(..)) || self.processes[which].client.busy {
            return;
        }
        let signer = self.remote_signer(which);
        let (next, acts) = signing::step(signer, &signing::Event::ForeignSignature, &limits);
        *signer = next;
        if acts.contains(&Act::Persist) {
            self.log(|_| format!("process {which} is shown a foreign signature"));
            let disk = self.remote_signer(which).disk.clone();
            self.members[self.processes[which].member].volume = disk;
        }
    }

    /// A launcher sees the record, by a read or in the answer to its claim.
    pub fn launcher_sees(&mut self, which: usize, record: &Record, version: u64, sent: u64) {
        let actor = Actor::Process(which);
        let now = self.clock(actor);
        let flaw = self.parameters.flaw;
        let sent = if flaw == Flaw::CountsFromTheReply { now } else { sent };
        let Signer::Launcher(launcher) = &self.processes[which].signer else { return };
        let ran = launcher.runs;
        let mut shown = record.clone();
        if let Phase::Active(holder) = &mut shown.phase
            && flaw == Flaw::HolderByMember
            && holder.pod.member == launcher.me.pod.member
        {
            *holder = Holder { pod: launcher.me.pod.clone(), boot: Some(launcher.me.boot) };
        }
        let (mut next, wish) = launcher.seen(&shown, sent);
        // The command is killed at once, and that is known at the next read.
        let runs = next.may_run(now) && !self.processes[which].stopping;
        next.runs = runs;
        let left = next.until.map_or(0, |until| until.saturating_sub(now));
        self.processes[which].signer = Signer::Launcher(next);
        if runs {
            let rate = self.processes[which].client.rate;
            self.push(left * 1_000 / rate + 1, Event::Expires(which));
        }
        if runs && !ran {
            self.log(|_| format!("the command of process {which} starts in term {}", record.term.epoch.0));
            let other = (0..self.processes.len()).find(|other| *other != which && self.processes[*other].runs());
            if let Some(other) = other {
                self.oracle.conflicts += 1;
                self.oracle.violations.push(format!("{} ms: commands of {other} and {which} both run", self.now));
            }
        }
        if runs {
            let head = self.chain.head;
            self.oracle.signs(self.now, head, record.term, Height(head + 1));
        }
        match wish {
            Some(next) if self.processes[which].writes == 0 && !self.processes[which].stopping => {
                self.processes[which].writes = 1;
                self.ask(actor, Some(Put { version, next, blind: false, cause: None }));
            }
            _ if self.processes[which].stopping => self.ends(which),
            _ => self.rest(actor, self.parameters.every),
        }
    }

    /// A command is killed when its hold has ended.
    pub fn expires(&mut self, which: usize) {
        let now = self.clock(Actor::Process(which));
        if let Signer::Launcher(launcher) = &mut self.processes[which].signer
            && launcher.runs
            && !launcher.may_run(now)
        {
            launcher.runs = false;
            self.log(|_| format!("the command of process {which} is killed"));
        }
    }
}
