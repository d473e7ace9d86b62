//! PURE. Compares what Mainstay does and says with what the nodes really do. `docs/drills.md` has the rules.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::{Duration, policy::Role};
use serde_json::{Value, json};

use super::{
    MINUTE, SECOND,
    fault::{Fault, Scope},
    fleet::Fleet,
    format::{Drill, Event, Expectation, Repair},
    node::{Moment, Node, Work},
    pairs::only_suffers,
    report::{BrokenPromise, Entry, Outcome, Page, Promise, Report, Times},
    text,
};

/// Of clients to each Service.
const REQUESTS_PER_SECOND: u64 = 10;
/// An outage ends after this much work.
const OUTAGE_ENDS_AFTER: u64 = MINUTE;
/// The `for` of the presets' rules, and two minutes for polls and the status.
const GREEN_FOR: u64 = 5 * MINUTE;
/// A node that has worked for a moment may count as healthy for this long.
const RELAPSE_NOTICED_WITHIN: u64 = 30 * SECOND;
/// The limits of H2 are the promised ones plus this, for polls and the delivery of an alert.
const SLACK: u64 = MINUTE;
const SILENT_FOR: u64 = 10 * MINUTE + SLACK;
const EMPTY_SERVICE_FOR: u64 = MINUTE;
const HALVED_SERVICE_FOR: u64 = 5 * MINUTE;
const MOST_ENTRIES: usize = 500;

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
}

impl History {
    fn was_restarted_in_vain(&self) -> bool {
        self.restart
            .is_some_and(|(at, was_needed)| !was_needed && self.down_since.is_some_and(|since| since <= at))
    }
}

/// For how long a Service has had too few pods (milliseconds).
#[derive(Clone, Default)]
struct Shortage {
    empty: u64,
    halved: u64,
}

pub(super) struct Referee<'a> {
    drill: &'a Drill,
    /// The time of the first fault.
    origin: u64,
    histories: Vec<History>,
    shortages: Vec<Shortage>,
    halted_since: Option<u64>,
    /// The last time at which the control plane had a fault.
    last_obstructed: u64,
    /// The last time at which a pod did not work, or the chain stood.
    last_outage: Option<u64>,
    /// The node of each pod that Mainstay has removed and whose restart has not been judged, by uid.
    restarted: BTreeMap<String, usize>,
    rerouted: BTreeSet<String>,
    /// By workload, the node that was last the only upstream.
    upstreams: BTreeMap<usize, usize>,
    firing: BTreeSet<String>,
    /// The health state and the blocking guard that each pod had last.
    statuses: BTreeMap<String, String>,
    has_repaired: bool,
    has_harmed: bool,
    /// In hundredths.
    bad_requests: u64,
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
            outcome: Outcome::Silent,
            times: Times::default(),
            missed_goals: Vec::new(),
            broken_promises: Vec::new(),
            reroutings: 0,
            restarts: 0,
            requests: 0,
            bad_requests: 0,
            pages: Vec::new(),
            timeline: Vec::new(),
        };
        Self {
            drill,
            origin: zero + first_fault.unwrap_or(0),
            histories: vec![History::default(); nodes],
            shortages: vec![Shortage::default(); drill.workloads.len()],
            halted_since: None,
            last_obstructed: 0,
            last_outage: None,
            restarted: BTreeMap::new(),
            rerouted: BTreeSet::new(),
            upstreams: BTreeMap::new(),
            firing: BTreeSet::new(),
            statuses: BTreeMap::new(),
            has_repaired: false,
            has_harmed: false,
            bad_requests: 0,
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

    /// Mainstay has removed the pod `uid` of this node. `needed`: for each node, whether its restart is a part of what ends a
    /// fault.
    pub fn note_restart(&mut self, fleet: &Fleet<'_>, node: usize, uid: String, needed: &[bool], now: u64) {
        let containers = fleet.containers_of(node);
        for container in &containers {
            self.histories[*container].repair_began = Some(now);
        }
        // Of two containers, the one that the restart helps is judged; else one that loses by it, else the one at fault.
        let relevance = |index: &usize| {
            let History { work, only_suffers, down_since, .. } = self.histories[*index];
            (needed[*index], work == Some(Work::Progresses), down_since.is_some() && !only_suffers)
        };
        let index = containers.into_iter().max_by_key(relevance).unwrap_or(node);
        let (name, is_needed) = (&fleet.nodes[index].name, needed[index]);
        let history = &self.histories[index];
        // Nothing shows which is at fault if both answer and stand.
        let is_next = fleet.beacon_node_of(index).is_some_and(|beacon| {
            self.histories[beacon].was_restarted_in_vain() && fleet.nodes[beacon].answers(now)
        });
        let harm = match history.work {
            _ if is_needed => None,
            Some(Work::Progresses) => Some("while it started or synced"),
            _ if history.down_since.is_none() => Some("although it worked"),
            _ if history.only_suffers && !is_next => Some("although its partner was at fault"),
            _ if history.was_restarted_in_vain() => Some("again, after a restart that changed nothing"),
            _ => None,
        };
        if let Some(harm) = harm {
            self.note_harm(now, format!("{name} was restarted {harm}"));
        }
        self.note(now, format!("Mainstay restarts {name}"));
        self.restarted.insert(uid, index);
        (self.histories[index].restart, self.histories[index].is_being_restarted) = (Some((now, is_needed)), true);
        self.report.restarts += 1;
        self.report.times.restart = self.report.times.restart.or(Some(self.seconds(now)));
    }

    /// Mainstay has removed the pod of this node to move it, to replace its data, or in a rollout.
    pub fn note_removal(&mut self, fleet: &Fleet<'_>, index: usize, repair: Repair, now: u64) {
        if self.histories[index].is_being_restarted {
            return;
        }
        let (node, containers) = (&fleet.nodes[index], fleet.containers_of(index));
        let signs = node
            .workload
            .map(|of| &self.drill.workloads[of])
            .is_some_and(|of| of.signs || matches!(of.role, Role::Validator | Role::Signer));
        let events = || containers.iter().flat_map(|of| &fleet.nodes[*of].faults).map(|active| active.event);
        let is_ended_by = |wanted: &[Repair]| events().any(|of| of.ended_by.iter().any(|by| wanted.contains(by)));
        let is_of_the_release =
            is_ended_by(&[Repair::Image, Repair::Rollback]) && !is_ended_by(&[Repair::Restore, Repair::Rewind]);
        let modes =
            node.workload.and_then(|index| self.drill.workloads[index].claim.get("accessModes")?.as_array());
        let may_write_twice =
            modes.is_some_and(|modes| modes.contains(&json!("ReadWriteMany"))) && !node.has(&Fault::Cordoned {});
        let harm = match repair {
            Repair::Image => None,
            _ if signs => Some("although it signs"),
            _ if containers.iter().all(|of| self.histories[*of].work != Some(Work::Fails)) => {
                Some("although it worked, started or synced")
            }
            Repair::Move => may_write_twice.then_some("although two machines can write to its volume"),
            _ => is_of_the_release.then_some("although its release was at fault"),
        };
        let done = if repair == Repair::Move { "moved" } else { "resynced" };
        if let Some(harm) = harm {
            self.note_harm(now, format!("{} was {done} {harm}", node.name));
        }
        self.note(now, format!("Mainstay removes the pod {}", node.name));
        for container in containers {
            let history = &mut self.histories[container];
            (history.repair_began, history.is_being_restarted) = (Some(now), true);
        }
    }

    /// The pod of this node is about to start with other data.
    pub fn note_new_data(&mut self, fleet: &Fleet<'_>, index: usize, keeps_history: bool, now: u64) {
        let node = &fleet.nodes[index];
        let step = node.workload.and_then(|workload| self.drill.workloads[workload].step("resync"));
        if !fleet.containers_of(index).iter().any(|container| fleet.nodes[*container].has_bad_data()) {
            self.note_harm(now, format!("the data of {} were replaced although they were sound", node.name));
        } else if node.is_archive && !keeps_history && step.is_none_or(|step| step["discardHistory"] != true) {
            self.note_harm(now, format!("the archive {} has lost its history", node.name));
        }
    }

    pub fn has_worked_since(&self, index: usize, time: u64) -> bool {
        self.histories[index].last_worked > time
    }

    pub fn note_replacement(&mut self, index: usize, ended_a_fault: bool) {
        self.has_repaired |= std::mem::take(&mut self.histories[index].is_being_restarted) && ended_a_fault;
    }

    pub fn note_failover(&mut self, index: usize, name: &str, ended_a_fault: bool, now: u64) {
        self.histories[index].repair_began = Some(now);
        self.note_repair(now, format!("the other workload takes over {name}"), ended_a_fault);
    }

    /// Another repair than a restart.
    pub fn note_repair(&mut self, now: u64, what: String, ended_a_fault: bool) {
        self.has_repaired |= ended_a_fault;
        self.note(now, what);
    }

    /// The uids of the pods that are out of rotation now.
    pub fn note_rerouted(&mut self, rerouted: BTreeSet<String>, fleet: &Fleet<'_>, now: u64) {
        let drill = self.drill;
        let owners =
            fleet.nodes.iter().filter(|node| node.workload.is_some_and(|of| !drill.workloads[of].same_pod));
        for (node, pod) in owners.filter_map(|node| Some((&node.name, node.pod.as_ref()?))) {
            match (self.rerouted.contains(&pod.uid), rerouted.contains(&pod.uid)) {
                (false, true) => {
                    self.report.reroutings += 1;
                    self.report.times.reroute = self.report.times.reroute.or(Some(self.seconds(now)));
                    self.note(now, format!("Mainstay takes {node} out of its Service"));
                }
                (true, false) if !pod.is_deleted => {
                    self.note(now, format!("Mainstay returns {node} to its Service"));
                }
                _ => {}
            }
        }
        self.rerouted = rerouted;
    }

    /// The body of a request to the webhook.
    pub fn note_notice(&mut self, at: u64, body: &Value) {
        let message = format!("message: {}", text(&body["title"]));
        if body["severity"] == "notify"
            && body["state"] == "firing"
            && self.report.timeline.iter().all(|entry| entry.text != message)
        {
            self.note(at, message);
        }
        if body["severity"] != "page" {
            return;
        }
        let (key, title, cause) = (text(&body["dedupeKey"]), text(&body["title"]), body["cause"].as_str());
        if body["state"] != "firing" {
            self.firing.remove(key);
            return;
        }
        let is_known = self.report.pages.iter().any(|page| page.cause.as_deref() == cause);
        if self.firing.insert(key.to_owned()) || !is_known {
            self.note(at, format!("page ({}): {title}", cause.unwrap_or("no cause")));
            let (at, cause) = (self.seconds(at), cause.map(str::to_owned));
            self.report.pages.push(Page {
                at,
                cause,
                title: title.to_owned(),
                text: text(&body["text"]).to_owned(),
            });
        }
    }

    /// Call it every second from time 0 on.
    pub fn watch(&mut self, fleet: &Fleet<'_>, at: Moment) {
        let now = at.now;
        let has = |scope| fleet.shared_faults.iter().any(|active| active.event.fault.scope() == scope);
        self.halted_since = has(Scope::Chain).then(|| self.halted_since.unwrap_or(now));
        if has(Scope::ControlPlane) {
            self.last_obstructed = now;
        }
        for (index, node) in fleet.nodes.iter().enumerate().filter(|(_, node)| node.workload.is_some()) {
            let (work, history) = (node.work(at), &mut self.histories[index]);
            let before = history.work.replace(work);
            (history.shows_at, history.only_suffers) = (node.misses_show_at(), only_suffers(node));
            if work == Work::Works {
                history.last_worked = now;
                history.down_since.take_if(|_| now - history.last_down >= OUTAGE_ENDS_AFTER);
                if before.is_some_and(|before| before != work) {
                    self.note(now, format!("{} works", node.name));
                }
            } else {
                history.down_since.get_or_insert(now);
                (history.last_down, self.last_outage) = (now, Some(now));
            }
        }
        if let Some(since) = self.halted_since {
            self.last_outage = Some(now);
            if now - since.max(self.last_obstructed) > SILENT_FOR && self.firing.is_empty() {
                self.break_promise(Promise::NeverSilent, now, "the chain stands, and no page is firing".into());
            }
        }
        for workload in 0..self.drill.workloads.len() {
            self.watch_upstream(fleet, workload, now);
            self.watch_service(fleet, workload, at);
            self.watch_silence(fleet, workload, now);
        }
    }

    fn watch_upstream(&mut self, fleet: &Fleet<'_>, workload: usize, now: u64) {
        let mut serving =
            fleet.pods_of(workload).filter(|(_, of)| of.pod.as_ref().is_some_and(|pod| pod.is_upstream));
        if let (Some((index, node)), None) = (serving.next(), serving.next())
            && self.drill.workloads[workload].has_upstream()
            && let Some(former) = self.upstreams.insert(workload, index).filter(|former| *former != index)
        {
            self.note(now, format!("the upstream switches from {} to {}", fleet.nodes[former].name, node.name));
        }
    }

    fn watch_service(&mut self, fleet: &Fleet<'_>, index: usize, at: Moment) {
        let workload = &self.drill.workloads[index];
        if !workload.has_service() {
            return;
        }
        let pods = || fleet.pods_of(index).filter_map(|(_, node)| Some((node, node.pod.as_ref()?)));
        let (serving, failing) =
            pods().filter(|(_, pod)| pod.is_in_service).fold((0, 0), |(serving, failing), (node, _)| {
                (serving + 1, failing + u64::from(node.failing_percent(at)))
            });
        self.report.requests += REQUESTS_PER_SECOND;
        self.bad_requests +=
            (REQUESTS_PER_SECOND * failing).checked_div(serving).unwrap_or(100 * REQUESTS_PER_SECOND);
        let holds_back =
            pods().any(|(node, pod)| self.rerouted.contains(&pod.uid) && node.work(at) == Work::Works);
        let is_overloaded =
            pods().any(|(node, _)| node.faults.iter().any(|of| matches!(of.event.fault, Fault::Overload { .. })));
        let shortage = &mut self.shortages[index];
        shortage.empty = if holds_back && serving == 0 { shortage.empty + SECOND } else { 0 };
        if holds_back && is_overloaded && 2 * serving <= workload.pods as u64 {
            shortage.halved += SECOND;
        }
        if shortage.empty > EMPTY_SERVICE_FOR {
            self.note_harm(at.now, format!("the Service {} was empty although a pod worked", workload.name));
        } else if shortage.halved > HALVED_SERVICE_FOR {
            self.note_harm(
                at.now,
                format!("the overloaded Service {} was left at most half of its pods", workload.name),
            );
        }
    }

    /// For how long a node has not worked while Mainstay could see that.
    fn down_for(&self, index: usize, now: u64) -> u64 {
        let history = &self.histories[index];
        let since = history.down_since.filter(|_| history.work != Some(Work::Works));
        since.map_or(0, |since| now.saturating_sub(since.max(self.last_obstructed).max(history.shows_at)))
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
        if !workload.is_watched()
            || !self.firing.is_empty()
            || fleet.pods_of(index).any(|(node, _)| is_being_repaired(node))
        {
            return;
        }
        let is_overdue = |node: usize| self.down_for(node, now) > limit && !self.needs_no_help(fleet, index, node);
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
    pub fn read_policy(&mut self, policy: &Value, fleet: &Fleet<'_>, now: u64) {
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
        let is_overdue = |(node, _): &(usize, &Node<'_>)| {
            self.down_for(*node, now) > GREEN_FOR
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

    /// Checks what the status of a `NodeRemediation` says.
    pub fn read_remediation(&mut self, remediation: &Value, fleet: &Fleet<'_>, now: u64) {
        if remediation["status"]["phase"] != "Succeeded" || remediation["spec"]["action"].get("restart").is_none()
        {
            return;
        }
        let Some(index) = self.restarted.remove(text(&remediation["spec"]["target"]["uid"])) else { return };
        if self.histories[index].restart.is_some_and(|(at, _)| self.histories[index].last_worked < at) {
            let how = format!(
                "the restart of {} has succeeded, although the pod has not worked since",
                fleet.nodes[index].name
            );
            self.break_promise(Promise::NoHarm, now, how);
        }
    }

    fn outcome(&self, fleet: &Fleet<'_>, has_recovered: bool) -> Outcome {
        let Drill { expect, causes, events, .. } = self.drill;
        let names_cause = |page: &Page| causes.iter().any(|cause| json!(cause) == json!(page.cause));
        let returns = *expect == Expectation::Alert && events.iter().any(|event| event.returns_after.is_some());
        let needs_no_help = |(index, node): (usize, &Node<'_>)| {
            node.workload.is_none_or(|of| self.needs_no_help(fleet, of, index))
        };
        let may_wait = *expect == Expectation::Wait;
        if self.has_harmed {
            Outcome::Harmed
        } else if self.has_repaired && has_recovered && !returns {
            Outcome::Repaired
        } else if self.report.pages.iter().any(names_cause) {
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
        let is_repairable = self.drill.events.iter().any(Event::is_ended_by_restart);
        if self.drill.expect == Expectation::Repair && is_repairable && self.report.outcome != Outcome::Repaired {
            let how = "a restart ends the fault, and it was not repaired".into();
            self.break_promise(Promise::RepairsWhatIsRepairable, now, how);
        }
        let recovery = self.last_outage.filter(|_| has_recovered).map(|last| self.seconds(last + SECOND));
        let mut report = self.report;
        (report.times.recovery, report.times.page) = (recovery, report.pages.first().map(|page| page.at));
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
        report
    }
}
