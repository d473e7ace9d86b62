//! Members, and the processes in their pods.

use std::sync::Arc;

use fastrand::Rng;
use mainstay_signing::{
    Boot, Height, LaunchedSigner, Pod,
    signing::{Disk, Gate, Hold, Launcher, Me, Part},
};

use super::{
    cluster::Cluster,
    events::{Actor, Event},
};
use crate::seeds::RngExt;

/// The API client of a process.
#[allow(clippy::struct_excessive_bools)]
#[derive(Clone, Debug)]
pub struct Client {
    pub alive: bool,
    pub paused: bool,
    /// Whether it cannot reach the API server.
    pub cut: bool,
    /// Whether it waits for its disk.
    pub busy: bool,
    /// Whether it reads the record before the regular time.
    pub hurried: bool,
    /// The number of its requests: answers to earlier ones are ignored.
    pub turn: u32,
    /// How fast its clock is, in thousandths.
    pub rate: u64,
    /// Events that have to wait.
    pub held: Vec<Event>,
}

impl Client {
    pub fn new(rng: &mut Rng) -> Self {
        Self {
            alive: true,
            paused: false,
            cut: false,
            busy: false,
            hurried: false,
            turn: 0,
            rate: rng.u64(900..=1_100),
            held: Vec::new(),
        }
    }
}

#[derive(Clone, Debug)]
pub enum Signer {
    Remote(Box<Gate>),
    Launcher(Launcher),
}

#[derive(Clone, Debug)]
pub struct Process {
    pub client: Client,
    pub member: usize,
    pub pod: Arc<Pod>,
    pub signer: Signer,
    /// Whether it has not seen the record yet.
    pub fresh: bool,
    /// The height that its node requested last.
    pub asked: Height,
    /// Its precommits since a commit last had the key.
    pub uncommitted: u64,
    /// How far its node is behind (milliseconds).
    pub lag: u64,
    /// The next process of its pod, to which the node is connected.
    pub heir: Option<usize>,
    /// Whether the container runtime has forgotten it.
    pub orphan: bool,
    pub stopping: bool,
    /// Writes since its last read.
    pub writes: u8,
    /// What it is making durable.
    pub pending: Option<Disk>,
}

impl Process {
    pub fn hold(&self) -> Option<Hold> {
        match &self.signer {
            Signer::Remote(signer) => signer.hold(),
            Signer::Launcher(..) => None,
        }
    }

    pub fn awaits_absence(&self) -> bool {
        matches!(&self.signer, Signer::Remote(signer) if matches!(signer.part, Part::AwaitingAbsence(_)))
    }

    pub fn disk(&self) -> Option<&Disk> {
        match &self.signer {
            Signer::Remote(signer) => Some(&signer.disk),
            Signer::Launcher(..) => None,
        }
    }

    pub fn is_locked_out(&self) -> bool {
        self.disk().is_some_and(|disk| disk.locked_out.is_some())
    }

    pub const fn runs(&self) -> bool {
        self.client.alive && matches!(&self.signer, Signer::Launcher(launcher) if launcher.runs)
    }
}

#[derive(Clone, Debug)]
pub struct Member {
    pub pod: Arc<Pod>,
    /// The process that the kubelet knows of.
    pub newest: Option<usize>,
    /// What is on its state volume, and a copy of that.
    pub volume: Disk,
    pub kept: Option<Disk>,
    /// The machine is off until then.
    pub off_until: u64,
    /// Whether the whole machine is paused.
    pub still: bool,
}

impl Cluster {
    /// A process starts in the pod of a member, with what is on its volume.
    pub fn starts(&mut self, member: usize) {
        let of = &self.members[member];
        let pod = of.pod.clone();
        let runs = of.newest.is_some_and(|newest| {
            let process = &self.processes[newest];
            process.client.alive && !process.orphan && process.pod.uid == pod.uid
        });
        if runs || of.off_until > self.now || self.deleting.contains(&pod.uid) {
            return;
        }
        let client = Client::new(&mut self.rng);
        self.made += 1;
        let me = Me { pod: pod.clone(), boot: Boot(self.made.into()) };
        let signer = match self.parameters.launcher {
            None => Signer::Remote(Box::new(Gate::new(me, self.members[member].volume.clone()))),
            Some(_) => Signer::Launcher(Launcher::new(me, LaunchedSigner::Command)),
        };
        let which = self.processes.len();
        if let Some(newest) = self.members[member].newest
            && self.processes[newest].pod.uid == pod.uid
        {
            self.processes[newest].heir = Some(which);
        }
        self.members[member].newest = Some(which);
        self.log(|_| format!("process {which} starts in {}", pod.uid));
        self.processes.push(Process {
            client,
            member,
            pod,
            signer,
            fresh: true,
            asked: Height(0),
            uncommitted: 0,
            lag: 0,
            heir: None,
            orphan: false,
            stopping: false,
            writes: 0,
            pending: None,
        });
        self.push(0, Event::Looks(Actor::Process(which), 0));
        self.asks_again(which);
    }

    /// Ends a process. What it was making durable may have arrived on the disk or not.
    pub fn ends(&mut self, which: usize) {
        let process = &mut self.processes[which];
        if !process.client.alive {
            return;
        }
        process.client.alive = false;
        let held = std::mem::take(&mut process.client.held);
        if let Some(disk) = process.pending.take()
            && self.rng.one_in(2)
        {
            self.members[self.processes[which].member].volume = disk;
        }
        self.log(|_| format!("process {which} ends"));
        for event in held {
            self.inherited(event);
        }
    }
}
