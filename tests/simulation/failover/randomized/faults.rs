//! Faults and orders.

use mainstay_signing::{
    Activation, Epoch, Height, Phase, above_head,
    orders::{Kind, Order, Reply, fate},
    step,
};

use super::{
    cluster::Cluster,
    events::{Actor, Event},
    operators::Ordered,
    oracle::Cause,
    parameters::Flaw,
};
use crate::seeds::RngExt;

/// The longest duration of a fault (milliseconds).
const LONG: u64 = 180_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A process is killed and restarted.
    Crash,
    /// A process is paused; of a launcher, its whole machine.
    Pause,
    /// The container runtime forgets a process, which runs on, and starts another one in its pod.
    Orphan,
    /// A pod is deleted by force: its processes run on beside those of the next pod.
    ForceDelete,
    /// A process cannot reach the API server any more.
    Cut,
    /// The machine is off.
    PowerOff,
    /// The machine is off, and the pod on it is deleted by force.
    Gone,
    OperatorCrash,
    OperatorPause,
    OperatorCut,
    VolumeKept,
    VolumeLost,
    VolumeRolledBack,
    ApiDown,
    /// The API server's data are restored from a backup.
    Restore,
    /// An operator orders a failover.
    Switch,
    /// A process is stopped gracefully, and restarted.
    Stop,
    /// A pod is stopped gracefully, and replaced.
    Replace,
    /// A node falls behind, or catches up.
    Lag,
    /// A signer is shown a signature that does not exist.
    Foreign,
}

impl Fault {
    pub const OF_REMOTE_SIGNERS: &[Self] = &[
        Self::Crash,
        Self::Pause,
        Self::Orphan,
        Self::ForceDelete,
        Self::Cut,
        Self::PowerOff,
        Self::OperatorCrash,
        Self::OperatorPause,
        Self::OperatorCut,
        Self::VolumeKept,
        Self::VolumeLost,
        Self::VolumeRolledBack,
        Self::ApiDown,
        Self::Restore,
        Self::Switch,
        Self::Switch,
        Self::Stop,
        Self::Replace,
        Self::Lag,
        Self::Foreign,
    ];
    /// Faults that make a restored record dangerous.
    pub const OF_RECORDS: &[Self] = &[
        Self::Switch,
        Self::Switch,
        Self::VolumeLost,
        Self::Crash,
        Self::Lag,
        Self::Cut,
        Self::Pause,
        Self::Restore,
    ];
    pub const OF_LAUNCHERS: &[Self] = &[
        Self::Crash,
        Self::Pause,
        Self::Orphan,
        Self::ForceDelete,
        Self::Cut,
        Self::PowerOff,
        Self::OperatorCrash,
        Self::OperatorPause,
        Self::OperatorCut,
        Self::ApiDown,
        Self::Switch,
        Self::Stop,
    ];
}

impl Cluster {
    pub fn fault(&mut self) {
        if self.faults_stopped {
            return;
        }
        if !self.parameters.once {
            let gap = self.parameters.gap;
            let next = 1 + self.rng.u64(..gap * 2);
            self.push(next, Event::Fault);
        }
        let fault = self.parameters.faults[self.rng.usize(..self.parameters.faults.len())];
        let alive: Vec<_> =
            (0..self.processes.len()).filter(|which| self.processes[*which].client.alive).collect();
        // Faults of active signers are more interesting.
        let holders: Vec<_> = alive.iter().copied().filter(|which| self.is_holder(*which)).collect();
        let once = self.parameters.once;
        let from = if !holders.is_empty() && (once || self.rng.one_in(2)) { holders } else { alive };
        if from.is_empty() {
            return;
        }
        let which = from[self.rng.usize(..from.len())];
        let any = self.rng.usize(..self.members.len());
        let member = if once { self.processes[which].member } else { any };
        let operator = self.rng.usize(..2);
        self.log(|_| format!("{fault:?} of process {which}, member {member}, operator {operator}"));
        match fault {
            Fault::Crash => self.crashes(which),
            Fault::Pause => self.pauses(which),
            Fault::Orphan => self.orphaned(which),
            Fault::ForceDelete => self.force_deleted(member),
            Fault::Cut => self.cut(Actor::Process(which)),
            Fault::PowerOff => self.power_off(member),
            Fault::Gone => {
                self.power_off(member);
                self.force_deleted(member);
            }
            Fault::OperatorCrash => {
                self.operator_ends(operator);
                let after = self.lasts(30_000);
                self.push(after, Event::OperatorStarts(operator));
            }
            Fault::OperatorPause => self.pause(Actor::Operator(operator)),
            Fault::OperatorCut => self.cut(Actor::Operator(operator)),
            Fault::VolumeKept => self.members[member].kept = Some(self.members[member].volume.clone()),
            Fault::VolumeLost => self.members[member].volume = mainstay_signing::signing::Disk::default(),
            Fault::VolumeRolledBack => {
                if let Some(kept) = self.members[member].kept.clone() {
                    self.members[member].volume = kept;
                }
            }
            Fault::ApiDown => self.api.down_until = self.now + self.rng.millis_up_to(LONG),
            Fault::Restore => self.restore(),
            Fault::Switch => self.switches(),
            Fault::Stop => {
                self.stops(which);
                let after = 6_000 + self.rng.millis_up_to(20_000);
                self.push(after, Event::Starts(self.processes[which].member));
            }
            Fault::Replace => self.replace(member),
            Fault::Lag => {
                let behind = self.lasts(LONG);
                self.processes[which].lag = if !once && self.rng.one_in(3) { 0 } else { behind };
            }
            Fault::Foreign if once || self.rng.one_in(4) => self.foreign(which),
            Fault::Foreign => {}
        }
    }

    /// How long a fault lasts. A single one lasts for the longest time.
    fn lasts(&mut self, most: u64) -> u64 {
        if self.parameters.once { LONG } else { self.rng.millis_up_to(most) }
    }

    fn is_holder(&self, which: usize) -> bool {
        let uid = &self.processes[which].pod.uid;
        self.api.record.holder().is_some_and(|holder| holder.pod.uid == *uid)
    }

    fn crashes(&mut self, which: usize) {
        self.ends(which);
        let after = 200 + self.lasts(60_000);
        self.push(after, Event::Starts(self.processes[which].member));
    }

    fn pauses(&mut self, which: usize) {
        let member = self.processes[which].member;
        if self.parameters.launcher.is_none() {
            self.pause(Actor::Process(which));
            return;
        }
        // An assumption: these never coincide. The wait does not cover a paused machine, nor the kubelet's report an orphan.
        let here: Vec<_> = self.living_of(member);
        if here.iter().any(|which| self.processes[*which].orphan) {
            return;
        }
        self.members[member].still = true;
        let until = self.lasts(LONG);
        for which in here {
            self.client(Actor::Process(which)).paused = true;
            self.push(until, Event::Resumes(Actor::Process(which)));
        }
    }

    pub fn living_of(&self, member: usize) -> Vec<usize> {
        let living =
            |which: &usize| self.processes[*which].client.alive && self.processes[*which].member == member;
        (0..self.processes.len()).filter(living).collect()
    }

    fn pause(&mut self, actor: Actor) {
        self.client(actor).paused = true;
        let until = self.lasts(LONG);
        self.push(until, Event::Resumes(actor));
    }

    pub fn resume(&mut self, actor: Actor) {
        if !std::mem::replace(&mut self.client(actor).paused, false) {
            return;
        }
        self.log(|_| format!("{actor:?} continues"));
        if let Actor::Process(which) = actor {
            // Two pauses of a machine may overlap.
            let member = self.processes[which].member;
            self.members[member].still &=
                self.living_of(member).iter().any(|of| self.processes[*of].client.paused);
        }
        self.release(actor);
    }

    fn cut(&mut self, actor: Actor) {
        self.client(actor).cut = true;
        let until = self.lasts(LONG);
        self.push(until, Event::Joined(actor));
    }

    fn orphaned(&mut self, which: usize) {
        let member = self.processes[which].member;
        let launches = self.parameters.launcher.is_some();
        if launches && self.members[member].still || self.processes.iter().filter(|other| other.orphan).count() > 3
        {
            return;
        }
        self.processes[which].orphan = true;
        let after = 200 + self.rng.millis_up_to(20_000);
        self.push(after, Event::Starts(member));
        if self.rng.one_in(2) {
            let end = self.lasts(LONG);
            self.push(end, Event::Ends(which));
        }
    }

    fn force_deleted(&mut self, member: usize) {
        if self.living_of(member).len() > 3 {
            return;
        }
        let pod = self.pod(member);
        self.members[member].pod = pod;
        let after = 200 + self.rng.millis_up_to(20_000);
        self.push(after, Event::Starts(member));
    }

    fn power_off(&mut self, member: usize) {
        for which in self.living_of(member) {
            self.ends(which);
        }
        let lasts = self.lasts(LONG);
        self.members[member].off_until = self.now + lasts;
        self.members[member].still = false;
        self.push(lasts + 1, Event::Starts(member));
    }

    fn switches(&mut self) {
        let record = &self.api.record;
        if !self.orders.is_empty() || !matches!(record.phase, Phase::Active(_)) {
            return;
        }
        let epoch = record.term.epoch;
        let member = self.rng.usize(..self.members.len());
        let to = self.rng.one_in(2).then_some(member);
        let name = to.map(|to| self.members[to].pod.member.clone());
        self.order(Kind::Switch(name), epoch);
    }

    pub fn order(&mut self, wish: Kind, epoch: Epoch) {
        self.made += 1;
        self.log(|_| format!("{wish:?} is ordered for term {}", epoch.0));
        self.orders = vec![Ordered::new(self.made, "ann", wish, epoch, Cause::Ordered)];
    }

    /// The pod is stopped gracefully, and a new one is created.
    fn replace(&mut self, member: usize) {
        for which in self.living_of(member) {
            if !self.processes[which].orphan {
                self.stops(which);
            }
        }
        let after = 6_000 + self.rng.millis_up_to(20_000);
        self.push(after, Event::Replaced(member));
    }

    pub fn replaced(&mut self, member: usize) {
        // The kubelet of a machine that is off or paused confirms nothing.
        let of = &self.members[member];
        let uid = of.pod.uid.clone();
        let here = self.living_of(member);
        let lives =
            here.iter().any(|which| !self.processes[*which].orphan && self.processes[*which].pod.uid == uid);
        if of.still || of.off_until > self.now || lives {
            self.push(2_000, Event::Replaced(member));
            return;
        }
        self.members[member].pod = self.pod(member);
        self.push(500, Event::Starts(member));
    }

    /// Deletes a pod gracefully: its processes are stopped, and it is gone once the kubelet has seen that.
    pub fn deletes(&mut self, pod: &mainstay_signing::Pod) {
        let member = self.members.iter().position(|member| member.pod.uid == pod.uid);
        let Some(member) = member.filter(|_| self.deleting.insert(pod.uid.clone())) else { return };
        for which in self.living_of(member) {
            if self.processes[which].pod.uid == pod.uid && !self.processes[which].orphan {
                self.stops(which);
            }
        }
        // The object stays until its evidence was read.
        self.push(15_000, Event::Replaced(member));
    }

    /// Restores the former data. No process reads them before an operator has adopted the identity, with a floor above
    /// everything that an unreachable signer may own, and a term above all that any process knows of.
    fn restore(&mut self) {
        if self.restored || self.api.kept.is_none() {
            return;
        }
        self.restored = true;
        let lasts = 1_000 + self.rng.millis_up_to(60_000);
        self.api.down_until = self.now + lasts;
        self.push(lasts, Event::Restored);
    }

    pub fn restored(&mut self) {
        let Some(kept) = self.api.kept.take() else { return };
        self.api.record = kept;
        // Versions are not used twice: the restore procedure of etcd raises them.
        self.api.version += 1_000;
        self.log(|of| format!("restored: {}", super::api::shown(&of.api.record)));
        self.orders.clear();
        if self.parameters.flaw != Flaw::NoAdoption {
            self.adopt();
        }
    }

    /// An operator adopts the identity, above everything that any signer may own.
    pub fn adopt(&mut self) {
        let known =
            self.processes.iter().filter(|process| process.client.alive).filter_map(|process| process.disk());
        let known = known.chain(self.members.iter().map(|member| &member.volume));
        let known = known.filter_map(|disk| disk.known).map(|known| known.epoch);
        let epoch = known.max().unwrap_or_default().max(self.api.record.term.epoch);
        let head = Height(self.chain.head);
        let floor = if self.parameters.flaw == Flaw::AdoptsAtTheHead {
            head
        } else {
            above_head(head, self.parameters.window, Some(&self.api.record))
        };
        self.made += 1;
        let activation = Activation(self.made.into());
        let order = Order { wish: Kind::Adopt(floor), epoch, activation, accepted: false };
        if let Reply::Take(event) = fate(Some(&self.api.record), &order) {
            self.interventions += 1;
            self.adopted_at = head.max(self.api.record.bound()).0;
            self.api.record = step(&self.api.record, event);
            self.api.version += 1;
            self.oracle.adopted();
            self.log(|of| format!("adopted: {}", super::api::shown(&of.api.record)));
        }
    }
}
