//! PURE. One node of a drill over time: its container, its head, and the symptoms of its faults. Times are milliseconds
//! since the cluster was created.

mod script;

use std::time::Duration;

use jiff::Timestamp;
use mainstay_apiserver::controllers::ContainerState;
use mainstay_core::policy::{WorkMetrics, two_epochs};
use mainstay_resources::policy::Role;

use super::{
    MINUTE, SECOND,
    fault::{Crash, Fault},
    format::{Event, Repair, Workload},
    pairs::LostBlocks,
    process::Process,
    resources::Resources,
    upgrade::FIRST_IMAGE,
};
use crate::{
    chain::{CATCHES_UP, Software},
    symptoms::{RequestFault, Symptoms},
};

/// Blocks per block time of the fault `syncing`.
const SYNC_SPEED: u64 = 10;
/// A node that fails this percentage of its requests does not work.
const FAILING: u8 = 10;
/// Neither does one with this latency.
const TOO_SLOW: Duration = Duration::from_secs(2);

/// The same for software whose answers only report its work.
const TOO_SLOW_TO_REPORT: Duration = Duration::from_secs(10);

/// What op-geth 1.101701.0 lost by a kill: it came back at block 128 of 355.
const UNFLUSHED_BLOCKS: u64 = 227;
/// The state sync of a small real chain takes about as long.
const RESTORES_IN: u64 = MINUTE;

/// The time and the chain.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Moment {
    pub now: u64,
    pub wall: Timestamp,
    pub tip: u64,
    pub block_time: u64,
}

#[derive(Clone, Debug)]
pub(super) struct ActiveFault<'a> {
    /// Its index in the drill.
    pub index: usize,
    pub event: &'a Event,
    pub since: u64,
    /// The node's head at that time.
    pub height: u64,
    /// Whether it is a part of the node's start, or the execution of a block that halts the chain. Each new process begins that
    /// again.
    pub is_slow_work: bool,
}

impl ActiveFault<'_> {
    /// Whether it is work that ends by itself, and no sooner by a restart.
    fn gets_on(&self) -> bool {
        self.event.lasts.is_some() && !self.event.ended_by.contains(&Repair::Restart)
    }

    /// Whether the whole process hangs, and not a part of its requests.
    fn hangs_fully(&self) -> bool {
        matches!(self.event.fault, Fault::Hung {}) && self.event.requests.is_none()
    }

    /// Whether it is too small ever to keep a node from working.
    pub fn is_noise(&self) -> bool {
        matches!(self.event.fault, Fault::Slow { latency } if latency.as_std() < TOO_SLOW)
            || self.event.requests.is_some_and(|percent| percent < FAILING)
    }
}

/// The pod of a node.
#[derive(Clone, Debug)]
pub(super) struct Pod {
    pub uid: String,
    pub name: String,
    pub machine: String,
    pub is_deleted: bool,
    pub is_in_service: bool,
    /// Whether the Service of the upstream lists it.
    pub is_upstream: bool,
    /// The name of its Deployment, if that has a standby or is one.
    pub instance: String,
}

/// What a node does, as only the drill knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    Works,
    /// It will work without any help: it starts, initializes or catches up.
    Progresses,
    Fails,
}

#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
#[derive(Clone, Debug, Default)]
pub(super) struct Node<'a> {
    pub name: String,
    /// The index of its workload; `None` for a reference.
    pub workload: Option<usize>,
    /// That workload.
    pub spec: Option<&'a Workload>,
    pub software: Software,
    pub pod: Option<Pod>,
    pub faults: Vec<ActiveFault<'a>>,
    /// The percentage of requests that it has no capacity for.
    pub excess: u8,
    /// Its own pod and that of its upstream (uids), while they are connected.
    pub connection: Option<(String, String)>,
    /// When a relayer notices that the pod of its connection is gone.
    pub reconnects_at: Option<u64>,
    /// Kept while it has no connection.
    pub has_lost_upstream: bool,

    /// Those that its workload and other nodes give it. [`Self::script`] adds those of its faults.
    pub symptoms: Symptoms,
    /// Whether it is the execution client of an op-node.
    pub is_op_geth: bool,
    /// Whether it has lost blocks that its op-node has, which notices that only when it starts.
    pub lost_blocks: Option<LostBlocks>,
    /// Whether it is the active sequencer, unless it stalls.
    pub is_sequencer: bool,
    /// For an oracle with a feed, when that is late without a further update; else 0.
    pub feed_is_late_at: u64,
    pub resources: Resources,
    pub image: String,
    /// The block that its release stores and cannot execute.
    pub stops_at: Option<u64>,
    /// Whether its exits have no termination message, as by default in Kubernetes.
    pub hides_last_lines: bool,
    /// The termination message of its init containers.
    pub init_message: String,
    pub has_irregular_blocks: bool,
    /// For a client with counters: the height since which it cannot sign.
    unsigned_since: Option<u64>,
    /// When it last had every block.
    level_at: u64,
    /// `None` while it has no pod, or that is not scheduled.
    process: Option<Process>,
    /// `None` at the head of the chain.
    head: Option<u64>,
    /// Its work on the next block, in hundredths of a millisecond at the speed of the chain.
    import_time: u64,
    /// Whether it was started behind the chain, and so says that it syncs.
    syncs_after_start: bool,
    /// When it last advanced.
    last: Moment,
}

impl<'a> Node<'a> {
    pub fn new(name: String, software: Software, last: Moment) -> Self {
        Self { name, software, last, image: FIRST_IMAGE.into(), ..Self::default() }
    }

    pub fn has_role(&self, role: Role) -> bool {
        self.spec.is_some_and(|workload| workload.role == role)
    }

    pub fn has_pod(&self, uid: &str) -> bool {
        self.pod.as_ref().is_some_and(|pod| pod.uid == uid)
    }

    pub fn is_in_service(&self) -> bool {
        self.pod.as_ref().is_some_and(|pod| pod.is_in_service)
    }

    pub fn is_upstream(&self) -> bool {
        self.pod.as_ref().is_some_and(|pod| pod.is_upstream)
    }

    /// Whether it has the fault with this index.
    pub fn has_event(&self, index: usize) -> bool {
        self.faults.iter().any(|active| active.index == index)
    }

    pub fn has(&self, fault: &Fault) -> bool {
        self.faults.iter().any(|active| active.event.fault == *fault)
    }

    pub fn does_slow_work(&self) -> bool {
        self.faults.iter().any(|active| active.is_slow_work)
    }

    pub fn has_bad_data(&self) -> bool {
        self.is_months_behind() || self.faults.iter().any(|active| active.event.is_of_the_data())
    }

    /// It would catch up, but no person would wait for that.
    pub fn is_months_behind(&self) -> bool {
        self.faults.is_empty()
            && self.last.tip.saturating_sub(self.height()) * self.last.block_time > 90 * 24 * 60 * MINUTE
    }

    pub fn is_scheduled(&self) -> bool {
        self.process.is_some()
    }

    pub fn has_stopped(&self) -> bool {
        self.stops_at.is_some_and(|height| self.height() >= height)
    }

    /// The kubelet starts a container with a new image at once.
    pub fn restart_with_new_image(&mut self, at: Moment) {
        if let Some(process) =
            self.process.as_mut().filter(|of| of.container.state != ContainerState::Initializing)
        {
            (process.exits, process.container.restarts) = (0, process.container.restarts + 1);
            process.enter(ContainerState::Running, at);
            self.syncs_after_start = true;
        }
    }

    pub fn height(&self) -> u64 {
        self.head.unwrap_or(self.last.tip)
    }

    /// Starts the containers of a new pod. `is_open`: this first start takes no time.
    pub fn start(&mut self, starts_in: u64, is_open: bool, at: Moment) {
        let state =
            if self.has(&Fault::Initializing {}) { ContainerState::Initializing } else { ContainerState::Running };
        self.process = Some(Process::start(state, starts_in, is_open, at));
        self.syncs_after_start = true;
    }

    pub fn stop(&mut self) {
        self.process = None;
    }

    /// The kubelet starts a container with new resources at once.
    pub fn end_back_off(&mut self) {
        self.process.iter_mut().for_each(|process| process.exits = 0);
    }

    /// New data take time, and begin at the head of the chain, unless the node cannot get past a block with any data.
    pub fn restore(&mut self) {
        if !self.has_lasting_fault() {
            self.head = None;
        }

        self.process.iter_mut().for_each(|process| process.restored_at = process.since + RESTORES_IN);
    }

    /// A hung process does not end by SIGTERM, and so does not write its newest blocks.
    pub fn lose_unflushed_blocks(&mut self) {
        if self.is_op_geth && self.faults.iter().any(ActiveFault::hangs_fully) {
            (self.head, self.lost_blocks) =
                (Some(self.height().saturating_sub(UNFLUSHED_BLOCKS)), Some(LostBlocks::KeptWithoutState));
        }
    }

    pub fn kill(&mut self, at: Moment) {
        self.exit(&Crash { exit_code: 137, ..Crash::default() }, at);
    }

    /// The percentage of the kubelet's probes that fail, once it has started.
    pub fn failing_probe_percent(&self, now: u64) -> u8 {
        let is_probed = self.pod.is_some()
            && self.is_open(now)
            && !self.has(&Fault::MachineLost {})
            && !self.has(&Fault::KubeletDown {});
        let fails = |fault: &RequestFault| match fault {
            RequestFault::Delay(latency) => latency.as_secs() >= 1,
            RequestFault::RpcError(..) => false,
            _ => true,
        };
        self.request_faults(now)
            .iter()
            .filter(|(fault, _)| is_probed && fails(fault))
            .map(|(_, percent)| *percent)
            .max()
            .unwrap_or(0)
    }

    /// Such a process does not end by SIGTERM.
    pub fn is_hung(&self, now: u64) -> bool {
        self.request_faults(now).contains(&(RequestFault::Hang, 100))
    }

    /// A real program prints how far it has come, so the line of one that gets on has a number that rises.
    pub fn list_logged_lines(&self) -> impl Iterator<Item = String> {
        self.faults.iter().filter_map(|active| match (&active.event.log, &active.event.fault) {
            (None, Fault::CrashLoop(crash)) => Some(crash.message.clone()),
            (Some(line), _) if active.gets_on() => {
                Some(format!("{line} n={}", self.last.now.saturating_sub(active.since) / SECOND))
            }
            (log, _) => log.clone(),
        })
    }

    /// `with_halt`: whether the chain halts at the same moment.
    pub fn begin_fault(&mut self, index: usize, event: &'a Event, with_halt: bool, at: Moment) {
        let runs = self.process.as_ref().is_some_and(|process| process.has_run(at.now));
        match &event.fault {
            Fault::Crash(crash) => self.exit(crash, at),
            Fault::CrashLoop(crash) if runs => self.exit(crash, at),
            Fault::Starting {} if runs => {
                self.exit(&Crash { exit_code: 0, reason: "Completed".into(), ..Crash::default() }, at);
            }
            Fault::Stalled { at_genesis: true, .. } => self.head = Some(0),
            Fault::Syncing { .. } => {
                let blocks = event.lasts.map_or(0, |lasts| lasts.as_millis() / at.block_time);
                self.head = Some(at.tip.saturating_sub(blocks * (SYNC_SPEED - 1)));
            }
            _ => {}
        }
        if !event.fault.is_momentary() {
            self.end_fault(index);
            let active = ActiveFault { index, event, since: at.now, height: self.height(), is_slow_work: false };
            let starts = self.process.as_ref().is_none_or(|process| !process.has_started(at.now));
            let stops_work = matches!(event.fault, Fault::Hung {} | Fault::Stalled { .. })
                && (event.requests, event.every) == (None, None);
            let is_slow_work = stops_work && active.gets_on() && (starts || with_halt);
            self.faults.push(ActiveFault { is_slow_work, ..active });
        }
    }

    /// Begins or keeps a fault that it has from other nodes, or with `None` ends it.
    pub fn induce(&mut self, index: usize, event: Option<&'a Event>, at: Moment) {
        match event {
            None => self.end_fault(index),
            Some(event) if !self.has_event(index) => self.begin_fault(index, event, false, at),
            Some(_) => {}
        }
    }

    pub fn end_fault(&mut self, index: usize) {
        self.faults.retain(|active| active.index != index);
    }

    fn exit(&mut self, crash: &Crash, at: Moment) {
        let Some(process) = &mut self.process else { return };
        let message = if self.hides_last_lines { String::new() } else { crash.message.clone() };
        self.syncs_after_start |= process.exit(crash, message, at);
    }

    /// Lets the time pass until `at`.
    pub fn advance(&mut self, at: Moment) {
        self.resources.advance(&self.faults, at.now - self.last.now);
        self.advance_head(at);
        self.advance_container(at);
        let (process, is_at_tip) = (self.process.as_ref(), self.head.is_none());
        self.faults.retain(|active| {
            let lasts = active.event.lasts.map_or(u64::MAX, mainstay_resources::Duration::as_millis);
            let has_been = |state| {
                process.is_some_and(|of| {
                    of.container.state == state && of.since >= active.since && at.now - of.since >= lasts
                })
            };
            match active.event.fault {
                Fault::Starting {} => !has_been(ContainerState::Running),
                Fault::Initializing {} => !has_been(ContainerState::Initializing),
                Fault::Syncing { .. } => !is_at_tip,
                _ if active.is_slow_work => process.is_none_or(|of| at.now - of.since.max(active.since) < lasts),
                _ => at.now - active.since < lasts,
            }
        });
        // A port may have opened in this very second.
        if !self.software.imports_blocks() {
            self.advance_head(at);
        }
        self.level_at = if self.head.is_none() { at.now } else { self.level_at };
        let is_idle = WorkMetrics::find(&self.symptoms.sources).is_some() && !self.can_sign(at);
        self.unsigned_since = is_idle.then(|| self.unsigned_since.unwrap_or(self.height()));
    }

    fn advance_head(&mut self, at: Moment) {
        let speeds = self.faults.iter().filter_map(|active| match active.event.fault {
            Fault::Stalled { .. } | Fault::WrongState {} | Fault::MachineLost {} => Some(0),
            _ if active.hangs_fully() => Some(0),
            Fault::Lagging { speed, .. } => Some(speed.unwrap_or(50).into()),
            Fault::Syncing { .. } => Some(100 * SYNC_SPEED),
            _ => None,
        });
        let limit = if self.is_open(at.now) { speeds.min() } else { Some(0) };
        self.head.take_if(|_| limit.is_none() && !self.software.imports_blocks());
        let speed = limit.unwrap_or(100 * CATCHES_UP);
        if self.head.is_some() || speed < 100 {
            let (import_time, block) = (self.import_time + (at.now - self.last.now) * speed, 100 * at.block_time);
            self.head = Some(self.height() + import_time / block).filter(|head| *head < at.tip);
            self.import_time = if self.head.is_some() { import_time % block } else { 0 };
        }
        self.last = at;
        self.head = self.stops_at.filter(|_| self.has_stopped()).or(self.head);
        self.syncs_after_start &= self.head.is_some() || speed == 0;
    }

    fn advance_container(&mut self, at: Moment) {
        let initializes = self.has(&Fault::Initializing {});
        let shortage = self.resources.find_crash(&self.faults);
        let crash = self.faults.iter().find_map(|active| match &active.event.fault {
            Fault::CrashLoop(crash) => Some(crash),
            _ => None,
        });
        let Some(process) = &mut self.process else { return };
        let age = at.now - process.since;
        match process.container.state {
            ContainerState::Initializing if !initializes => process.enter(ContainerState::Running, at),
            ContainerState::Exited | ContainerState::BackOff if age >= process.back_off() => {
                process.container.restarts += 1;
                process.enter(ContainerState::Running, at);
            }
            ContainerState::Running => {
                let runs_for =
                    |crash: &Crash| crash.after.map_or(2 * SECOND, mainstay_resources::Duration::as_millis);
                if let Some(crash) = crash.or(shortage.as_ref()).filter(|crash| age >= runs_for(crash)) {
                    self.exit(crash, at);
                }
            }
            _ => {}
        }
    }

    /// Whether its process has started, and listens.
    fn is_open(&self, now: u64) -> bool {
        self.process.as_ref().is_some_and(|process| process.has_started(now))
            && !self.has(&Fault::Starting {})
            && !self.has(&Fault::Terminating {})
    }

    /// Whether the connections of its clients last.
    pub fn keeps_connections(&self, now: u64) -> bool {
        self.is_open(now) && !self.has(&Fault::Closed {})
    }

    /// Whether any request gets a proper answer.
    pub fn answers(&self, now: u64) -> bool {
        self.request_faults(now)
            .iter()
            .all(|(fault, percent)| *percent < 100 || matches!(fault, RequestFault::Delay(_)))
    }

    fn request_faults(&self, now: u64) -> Vec<(RequestFault, u8)> {
        let of_event = |active: &ActiveFault<'_>| {
            let fault = match &active.event.fault {
                Fault::MachineLost {} => RequestFault::Drop,
                Fault::Closed {} => RequestFault::Refuse,
                Fault::Hung {} => RequestFault::Hang,
                Fault::Slow { latency } => RequestFault::Delay(latency.as_std()),
                Fault::Errors { http, rpc, message } => {
                    let message = message.clone().unwrap_or_else(|| "internal error".into());
                    match rpc {
                        Some(code) => RequestFault::RpcError(*code, message),
                        None => RequestFault::HttpError(http.unwrap_or(500), message),
                    }
                }
                _ => return None,
            };
            Some((fault, active.event.requests.unwrap_or(100)))
        };
        let mut all: Vec<_> = self.faults.iter().filter_map(of_event).collect();
        all.extend((!self.is_open(now)).then_some((RequestFault::Refuse, 100)));
        all.extend((self.excess > 0).then_some((RequestFault::Hang, self.excess)));
        all.sort();
        all
    }

    fn has_missed_the_upgrade(&self) -> bool {
        self.has_stopped() && self.height() < self.last.tip
    }

    /// Whether a fault makes all its answers or all its work worthless.
    fn has_lasting_fault(&self) -> bool {
        self.has_missed_the_upgrade()
            || self.faults.iter().any(|active| {
                matches!(
                    active.event.fault,
                    Fault::Stalled { .. }
                        | Fault::Forked {}
                        | Fault::WrongState {}
                        | Fault::LosesKey {}
                        | Fault::MissesDuties {}
                        | Fault::RefusesToSign {}
                        | Fault::Backlog {}
                        | Fault::LosesL1 {}
                        | Fault::Unready {}
                )
            })
    }

    /// The percentage of its clients' requests that get no good answer.
    pub fn failing_percent(&self, at: Moment) -> u8 {
        let is_fresh = at.tip - self.height() <= (MINUTE / at.block_time).max(10);
        if !is_fresh || self.has_lasting_fault() {
            return 100;
        }
        let faults = self.request_faults(at.now).into_iter();
        let too_slow = if self.software.only_reports() { TOO_SLOW_TO_REPORT } else { TOO_SLOW };
        let failing =
            faults.filter(|(fault, _)| !matches!(fault, RequestFault::Delay(latency) if *latency < too_slow));
        failing.map(|(_, percent)| percent).max().unwrap_or(0)
    }

    pub fn work(&self, at: Moment) -> Work {
        let is_harmless = |active: &ActiveFault<'_>| match active.event.fault {
            Fault::Overload { .. } => self.excess < FAILING,
            Fault::DiskFills { .. } | Fault::NeedsMemory { .. } => {
                self.resources.find_crash(&self.faults).is_none()
            }
            ref fault => fault.is_progress() || active.is_noise(),
        };
        if self.failing_percent(at) < FAILING {
            Work::Works
        } else if self.faults.iter().all(is_harmless) && !self.has_missed_the_upgrade() {
            Work::Progresses
        } else {
            Work::Fails
        }
    }

    /// Until the next irregular block, its answers are those of any other node.
    pub fn is_stalled_at_the_head(&self) -> bool {
        self.has_irregular_blocks
            && self.head.is_none()
            && self.faults.iter().all(|active| matches!(active.event.fault, Fault::Stalled { .. }))
    }

    /// Slow answers alone do not keep a validator from signing.
    pub fn can_sign(&self, at: Moment) -> bool {
        let is_only_slow = matches!(&self.faults[..], [only] if matches!(only.event.fault, Fault::Slow { .. }));
        self.work(at) == Work::Works || (is_only_slow && self.keeps_connections(at.now))
    }

    /// When the metrics of a validator client first show that it misses attestations: two epochs after its fault or its start.
    /// Likewise for the counters of any client, the feed of an oracle, and a stall between irregular blocks. Else 0.
    pub fn misses_show_at(&self) -> u64 {
        let misses = self.faults.iter().find(|of| {
            matches!(of.event.fault, Fault::MissesDuties {} | Fault::RefusesToSign {} | Fault::Stalled { .. })
        });
        let (Some(fault), Some(process)) = (misses, &self.process) else {
            return misses.map_or(0, |_| self.feed_is_late_at);
        };
        let started_at = process.since + process.starts_in;
        match (self.software, WorkMetrics::find(&self.symptoms.sources)) {
            (Software::ValidatorClient(_), _) => fault.since.max(started_at) + two_epochs(self.last.block_time),
            (_, Some(work)) if work.longest_pause(0) > MINUTE => {
                fault.since.max(started_at + work.start_delay) + work.longest_pause(0)
            }
            _ if self.has_irregular_blocks => self.level_at,
            _ => self.feed_is_late_at,
        }
    }
}
