//! PURE. Compares what Mainstay does and says with what the nodes really do. `docs/drills.md` has the rules.

mod notices;
mod pages;
mod services;
mod steps;

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::{BlockTiming, Duration, policy::Role};
use serde_json::Value;

use self::{
    pages::{Pages, Subject},
    services::Shortage,
};
use super::{
    MINUTE, SECOND,
    fault::{Fault, Scope},
    fleet::Fleet,
    format::{Drill, Event, Expectation},
    node::{Moment, Node, Work},
    pairs::only_suffers,
    report::{BrokenPromise, Diagnosis, Entry, Outcome, Promise, Report},
    text,
};

/// An outage ends after this much work.
const OUTAGE_ENDS_AFTER: u64 = MINUTE;
/// The `for` of the presets' rules, and two minutes for polls and the status.
const GREEN_FOR: u64 = 5 * MINUTE;
/// A node that has worked for a moment may count as healthy for this long.
const RELAPSE_NOTICED_WITHIN: u64 = 30 * SECOND;
/// The limits of H2 are the promised ones plus this, for polls and the delivery of an alert.
const SLACK: u64 = MINUTE;
const SILENT_FOR: u64 = 10 * MINUTE + SLACK;
const MOST_ENTRIES: usize = 500;

/// H8. The times of probes and polls differ between two runs, for which one minute allows.
pub(super) fn compare_with_probes(report: &mut Report) {
    let lost = report.service.lost;
    if let Some(alone) = report.service.lost_with_probes_alone.filter(|alone| lost > alone + SLACK / SECOND) {
        let how = format!("the fleet was without service for {lost} s, and for {alone} s with probes alone");
        let at = report.times.recovery.unwrap_or(lost);
        report.broken_promises.push(BrokenPromise { promise: Promise::NeverWorse, at, how });
        report.failed = true;
    }
}

/// What is known of one node's past.
#[derive(Clone, Default)]
struct History {
    down_since: Option<u64>,
    last_down: u64,
    last_worked: u64,
    work: Option<Work>,
    /// Before this time no signal shows that it does not work.
    shows_at: u64,
    /// When Mainstay last restarted it, and whether that could end a fault.
    restart: Option<(u64, bool)>,
    /// Whether its next pod follows from that restart.
    is_being_restarted: bool,
    /// When its pod was last restarted, or its standby took over.
    repair_began: Option<u64>,
    /// Whether all its faults are those of its partner.
    only_suffers: bool,
    /// For a validator that is down only by its slow answers, when it last signed.
    signed_while_slow_at: Option<u64>,
    /// In its Service, during this outage.
    failed_clients_for: u64,
    /// Since when a trial has given it new data that it did not need.
    sound_data_aside_since: Option<u64>,
    /// Those of all its pods so far.
    pod_names: BTreeSet<String>,
}

impl History {
    fn was_restarted_in_vain(&self) -> bool {
        self.restart
            .is_some_and(|(at, was_needed)| !was_needed && self.down_since.is_some_and(|since| since <= at))
    }
}

pub(super) struct Referee<'a> {
    drill: &'a Drill,
    /// The time of the first fault.
    origin: u64,
    histories: Vec<History>,
    shortages: Vec<Shortage>,
    halted_since: Option<u64>,
    /// The last time at which a page about a halt was firing.
    halt_paged_at: Option<u64>,
    /// The last time at which the control plane had a fault.
    last_obstructed: u64,
    /// The last time at which no process of Mainstay ran. Only the end of its heartbeat can alert then.
    last_down: u64,
    /// The last time at which no status could be written.
    last_unwritten: u64,
    /// The workloads whose policy was deleted.
    unwatched: BTreeSet<usize>,
    /// The last time at which a pod did not work, or the chain stood.
    last_outage: Option<u64>,
    /// The node of each pod that Mainstay has removed and whose restart has not been judged, by uid.
    restarted: BTreeMap<String, usize>,
    rerouted: BTreeSet<String>,
    /// By workload, the node that was last the only upstream.
    upstreams: BTreeMap<usize, usize>,
    pages: Pages,
    /// The last time at which the chain, a reference or the way to all pods had a fault.
    last_shared_fault: u64,
    was_cut_off: bool,
    /// The health state and the blocking guard that each pod had last.
    statuses: BTreeMap<String, String>,
    has_repaired: bool,
    has_harmed: bool,
    /// In hundredths.
    bad_requests: u64,
    /// In hundredths of a second.
    lost_service: u64,
    report: Report,
}

impl<'a> Referee<'a> {
    pub fn new(drill: &'a Drill, zero: u64, nodes: usize) -> Self {
        let is_outside = |event: &&Event| event.fault.scope() != Scope::ControlPlane;
        let first_fault = drill.events.iter().filter(is_outside).map(|event| event.at).min();
        let report = Report {
            name: drill.name.clone(),
            about: drill.about.clone(),
            source: drill.source.clone(),
            expect: drill.expect,
            ..Report::default()
        };
        Self {
            drill,
            origin: zero + first_fault.unwrap_or(0),
            histories: vec![History::default(); nodes],
            shortages: vec![Shortage::default(); drill.workloads.len()],
            halted_since: None,
            halt_paged_at: None,
            last_obstructed: 0,
            last_down: 0,
            last_unwritten: 0,
            unwatched: BTreeSet::new(),
            last_outage: None,
            restarted: BTreeMap::new(),
            rerouted: BTreeSet::new(),
            upstreams: BTreeMap::new(),
            pages: Pages::default(),
            last_shared_fault: 0,
            was_cut_off: false,
            statuses: BTreeMap::new(),
            has_repaired: false,
            has_harmed: false,
            bad_requests: 0,
            lost_service: 0,
            report,
        }
    }

    fn seconds(&self, now: u64) -> u64 {
        now.saturating_sub(self.origin).div_ceil(SECOND)
    }

    /// Adds an entry to the timeline.
    pub fn note(&mut self, now: u64, text: String) {
        if self.report.timeline.len() < MOST_ENTRIES {
            self.report.timeline.push(Entry { at: self.seconds(now), text });
        }
    }

    fn is_broken(&self, promise: Promise) -> bool {
        self.report.broken_promises.iter().any(|broken| broken.promise == promise)
    }

    fn break_promise(&mut self, promise: Promise, now: u64, how: String) {
        if !self.is_broken(promise) {
            self.report.broken_promises.push(BrokenPromise { promise, at: self.seconds(now), how });
        }
    }

    pub fn timeline(&self) -> &[Entry] {
        &self.report.timeline
    }

    pub fn note_harm(&mut self, now: u64, how: String) {
        self.has_harmed = true;
        self.break_promise(Promise::NoHarm, now, how);
    }

    /// The time for which every pod and the control plane have worked.
    pub fn calm_for(&self, now: u64) -> u64 {
        now.saturating_sub(self.last_outage.unwrap_or(self.origin).max(self.last_obstructed))
    }

    /// Call it every second from time 0 on.
    pub fn watch(&mut self, fleet: &Fleet<'_>, at: Moment) {
        let now = at.now;
        let has = |scope| fleet.shared_faults.iter().any(|active| active.event.fault.scope() == scope);
        self.halted_since = has(Scope::Chain).then(|| self.halted_since.unwrap_or(now));
        if has(Scope::ControlPlane) {
            self.last_obstructed = now;
        }
        for active in &fleet.shared_faults {
            match active.event.fault {
                Fault::OperatorDown {} => self.last_down = now,
                Fault::ApiDown {} | Fault::ApiSlow { .. } => self.last_unwritten = now,
                _ => {}
            }
        }
        for (index, node) in fleet.nodes.iter().enumerate().filter(|(_, node)| node.workload.is_some()) {
            let (work, history) = (node.work(at), &mut self.histories[index]);
            let before = history.work.replace(work);
            (history.shows_at, history.only_suffers) = (node.misses_show_at(), only_suffers(node));
            if node.has_role(Role::Validator) && work != Work::Works && node.can_sign(at) {
                history.signed_while_slow_at = Some(now);
            }
            if work == Work::Works {
                history.last_worked = now;
                if now - history.last_down >= OUTAGE_ENDS_AFTER {
                    (history.down_since, history.failed_clients_for) = (None, 0);
                }
                if before.is_some_and(|before| before != work) {
                    self.note(now, format!("{} works", node.name));
                }
            } else {
                history.down_since.get_or_insert(now);
                (history.last_down, self.last_outage) = (now, Some(now));
            }
        }
        self.watch_incidents(fleet, now);
        self.count_lost_service(fleet, at);
        if let Some(index) = self
            .histories
            .iter()
            .position(|history| history.sound_data_aside_since.is_some_and(|since| now - since > 2 * SILENT_FOR))
        {
            self.note_harm(
                now,
                format!(
                    "the data of {} were replaced although they were sound, and have not returned",
                    fleet.nodes[index].name
                ),
            );
        }
        if let Some(since) = self.halted_since {
            self.halt_paged_at = self.pages.is_firing_for(Subject::Chain).then_some(now);
            self.last_outage = Some(now);
            let longest_gap = match self.drill.network.timing() {
                BlockTiming::Regular | BlockTiming::OnDemand => 0,
                BlockTiming::Random => 20 * at.block_time,
            };
            if now - since.max(self.last_down) > SILENT_FOR + longest_gap
                && self.unwatched.len() < self.drill.workloads.len()
                && !self.pages.is_firing_for(Subject::Chain)
            {
                self.break_promise(Promise::NeverSilent, now, "the chain stands, and no page is firing".into());
            }
        }
        for workload in 0..self.drill.workloads.len() {
            self.watch_upstream(fleet, workload, now);
            self.watch_service(fleet, workload, at);
            self.watch_silence(fleet, workload, now);
        }
    }

    pub fn note_deleted_policy(&mut self, workload: usize) {
        self.unwatched.insert(workload);
    }

    fn is_watched(&self, workload: usize) -> bool {
        self.drill.workloads[workload].is_watched() && !self.unwatched.contains(&workload)
    }

    /// For how long a node has not worked while a process of Mainstay ran.
    fn down_for(&self, index: usize, now: u64) -> u64 {
        let history = &self.histories[index];
        let since = history.down_since.filter(|_| history.work != Some(Work::Works));
        since.map_or(0, |since| now.saturating_sub(since.max(self.last_down).max(history.shows_at)))
    }

    /// Whether a node works, or is on its way while another pod of its workload does.
    fn needs_no_help(&self, fleet: &Fleet<'_>, workload: usize, index: usize) -> bool {
        let works = |index: usize| self.histories[index].work == Some(Work::Works);
        let progresses = self.histories[index].work == Some(Work::Progresses);
        works(index) || (progresses && fleet.pods_of(workload).any(|(other, _)| works(other)))
    }

    fn watch_silence(&mut self, fleet: &Fleet<'_>, index: usize, now: u64) {
        let workload = &self.drill.workloads[index];
        let limit = match workload.role {
            Role::Validator => 2 * MINUTE + SLACK,
            Role::Signer => 3 * MINUTE + SLACK,
            _ => SILENT_FOR,
        };
        let is_being_repaired =
            |node: usize| self.histories[node].repair_began.is_some_and(|at| now - at < SILENT_FOR);
        // One incident needs one page, and that is rightly about the pod at fault.
        let is_paged = |node: usize| {
            fleet.list_needed_by(node).chain([node]).any(|paged| self.pages.is_firing_for(Subject::Replica(paged)))
        };
        // The first block ends the page about a halt, and a restart waits for the second.
        let has_just_resumed = self.halt_paged_at.is_some_and(|at| at < now && now - at <= SLACK);
        let is_overdue = |node: usize| {
            self.is_watched(index)
                && !has_just_resumed
                && self.down_for(node, now) > limit
                && !(self.needs_no_help(fleet, index, node) || is_being_repaired(node) || is_paged(node))
        };
        if let Some((_, node)) = fleet.pods_of(index).find(|(node, _)| is_overdue(*node)) {
            let how = format!(
                "{} has not worked for {} minutes, without a restart or a page",
                node.name,
                limit / MINUTE
            );
            self.break_promise(Promise::NeverSilent, now, how);
        }
    }

    /// Checks what the status of a policy says.
    pub fn read_policy(&mut self, policy: &Value, fleet: &Fleet<'_>, at: Moment) {
        let now = at.now;
        let name = text(&policy["metadata"]["name"]);
        let Some(index) = self.drill.workloads.iter().position(|workload| workload.name == name) else { return };
        let status = &policy["status"];
        for target in status["targets"].as_array().into_iter().flatten() {
            let (pod, health, guard) = (text(&target["pod"]), text(&target["verdict"]), text(&target["guard"]));
            let state = format!("{health} {guard}");
            if self.statuses.insert(format!("{name}/{pod}"), state.clone()) != Some(state) {
                let blocked = format!("; blocked by {guard}: {}", text(&target["guardMessage"]));
                let blocked = if guard.is_empty() { "" } else { &blocked };
                let part =
                    if self.drill.workloads[index].same_pod { format!("{name} in ") } else { String::new() };
                self.note(now, format!("status of {part}{pod}: {health}: {}{blocked}", text(&target["evidence"])));
            }
        }
        let is_overdue = |(node, current): &(usize, &Node<'_>)| {
            // Its history is of the second before.
            current.work(at) != Work::Works
                && self.down_for(*node, now) > GREEN_FOR
                && now - self.last_unwritten > SLACK
                && now - self.histories[*node].last_worked > RELAPSE_NOTICED_WITHIN
        };
        let overdue: Vec<_> =
            fleet.pods_of(index).filter(is_overdue).map(|(_, node)| node.name.as_str()).collect();
        let (others, healthy) = (self.drill.workloads[index].pods - overdue.len(), &status["counts"]["healthy"]);
        let mut conditions = status["conditions"].as_array().into_iter().flatten();
        let is_green = others == 0 && conditions.any(|of| of["type"] == "Healthy" && of["status"] == "True");
        if !overdue.is_empty() && (is_green || healthy.as_u64().is_some_and(|healthy| healthy > others as u64)) {
            let how = format!(
                "{} did not work for 5 minutes, and the policy counts {healthy} healthy",
                overdue.join(", ")
            );
            self.break_promise(Promise::NeverGreenWhileDown, now, how);
        }
    }

    fn outcome(&self, fleet: &Fleet<'_>, has_recovered: bool) -> Outcome {
        let Drill { expect, events, .. } = self.drill;
        let returns = *expect == Expectation::Alert && events.iter().any(|event| event.returns_after.is_some());
        let needs_no_help = |(index, node): (usize, &Node<'_>)| {
            node.workload.is_none_or(|of| self.needs_no_help(fleet, of, index))
        };
        let may_wait = *expect == Expectation::Wait;
        if self.has_harmed {
            Outcome::Harmed
        } else if self.has_repaired && has_recovered && !returns {
            Outcome::Repaired
        } else if matches!(self.pages.diagnosis(), Some(Diagnosis::Cause | Diagnosis::Symptom)) {
            if may_wait && has_recovered { Outcome::Waited } else { Outcome::AlertedWithCause }
        } else if !self.report.pages.is_empty() {
            Outcome::AlertedWithoutCause
        } else if may_wait
            && !self.is_broken(Promise::NeverSilent)
            && fleet.nodes.iter().enumerate().all(needs_no_help)
        {
            Outcome::Waited
        } else {
            Outcome::Silent
        }
    }

    pub fn finish(mut self, fleet: &Fleet<'_>, now: u64) -> Report {
        let has_recovered = self.last_outage != Some(now);
        self.report.outcome = self.outcome(fleet, has_recovered);
        let has_not_waited = self.drill.expect == Expectation::Wait && self.report.restarts > 0;
        self.report.is_expected =
            self.report.outcome.fulfils(self.drill.expect, self.drill.may_repair) && !has_not_waited;
        let is_repairable = self.drill.events.iter().any(Event::is_ended_by_restart);
        if self.drill.expect == Expectation::Repair && is_repairable && self.report.outcome != Outcome::Repaired {
            let how = "a restart ends a fault, and the fleet was not repaired".into();
            self.break_promise(Promise::RepairsWhatIsRepairable, now, how);
        }
        let recovery = self.last_outage.filter(|_| has_recovered).map(|last| self.seconds(last + SECOND));
        let mut report = self.report;
        (report.times.recovery, report.times.page) = (recovery, report.pages.first().map(|page| page.at));
        report.service.lost = self.lost_service / 100;
        report.bad_requests = self.bad_requests / 100;
        report.timeline.sort_by_key(|entry| entry.at);
        let (goals, times) = (&self.drill.within, report.times);
        let goals = [
            ("reroute", goals.reroute, times.reroute),
            ("restart", goals.restart, times.restart),
            ("page", goals.page, times.page),
            ("recovery", goals.recovery, times.recovery),
        ];
        let is_missed =
            |goal: Duration, time: Option<u64>| time.is_none_or(|time| time * SECOND > goal.as_millis());
        let missed = goals.into_iter().filter_map(|(name, goal, time)| {
            goal.filter(|goal| is_missed(*goal, time)).map(|goal| format!("{name} within {goal}"))
        });
        report.missed_goals = missed.collect();
        report.diagnosis = self.pages.diagnosis().or(report.pages.first().map(|_| Diagnosis::Missing));
        report.failed = report.has_failed();
        report
    }
}
