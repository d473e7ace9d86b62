//! PURE. What the clients of each Service get.

use std::collections::BTreeSet;

use super::Referee;
use crate::drill::{
    MINUTE, SECOND,
    fault::Fault,
    fleet::Fleet,
    node::{Moment, Work},
    report::Promise,
};

/// Of clients to each Service.
const REQUESTS_PER_SECOND: u64 = 10;
const EMPTY_SERVICE_FOR: u64 = MINUTE;
const HALVED_SERVICE_FOR: u64 = 5 * MINUTE;
/// In one outage of a pod, while its siblings could take its requests.
const FAILS_CLIENTS_FOR: u64 = 5 * MINUTE;

/// For how long a Service has had too few pods (milliseconds).
#[derive(Clone, Default)]
pub(super) struct Shortage {
    empty: u64,
    halved: u64,
}

impl Referee<'_> {
    /// The uids of the pods that are out of rotation now.
    pub fn note_rerouted(&mut self, rerouted: BTreeSet<String>, fleet: &Fleet<'_>, now: u64) {
        let owners = fleet.nodes.iter().filter(|node| node.spec.is_some_and(|of| !of.same_pod));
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

    pub(super) fn watch_upstream(&mut self, fleet: &Fleet<'_>, workload: usize, now: u64) {
        let mut serving = fleet.pods_of(workload).filter(|(_, of)| of.is_upstream());
        if let (Some((index, node)), None) = (serving.next(), serving.next())
            && self.drill.workloads[workload].has_upstream()
            && let Some(former) = self.upstreams.insert(workload, index).filter(|former| *former != index)
        {
            self.note(now, format!("the upstream switches from {} to {}", fleet.nodes[former].name, node.name));
        }
    }

    /// That of the workload which is worst off: the requests that fail, or the keys that do not sign. Of other pods, one is enough.
    pub(super) fn count_lost_service(&mut self, fleet: &Fleet<'_>, at: Moment) {
        let watched = self.drill.workloads.iter().enumerate().filter(|(_, workload)| workload.is_watched());
        let percentages = watched.map(|(index, workload)| {
            let is_validator = workload.role == mainstay_resources::policy::Role::Validator;
            let serving = fleet
                .pods_of(index)
                .map(|(_, node)| node)
                .filter(|node| !workload.has_service() || node.is_in_service());
            let lost: Vec<u64> = serving
                .map(|node| if is_validator && node.can_sign(at) { 0 } else { node.failing_percent(at).into() })
                .collect();
            if workload.has_service() || is_validator {
                lost.iter().sum::<u64>().checked_div(lost.len() as u64)
            } else {
                lost.into_iter().min()
            }
            .unwrap_or(100)
        });
        let lost = if self.halted_since.is_some() { 100 } else { percentages.max().unwrap_or(0) };
        self.lost_service += lost;
        self.report.service.is_back = lost == 0;
    }

    pub(super) fn watch_service(&mut self, fleet: &Fleet<'_>, index: usize, at: Moment) {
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
        let may_reroute = self.is_watched(index)
            && (workload.step("reroute").is_some() || !workload.policy.contains_key("remediation"))
            && self.last_obstructed != at.now;
        let working = pods().filter(|(node, pod)| pod.is_in_service && node.work(at) == Work::Works).count();
        // One against one, nothing shows which is on the right chain.
        let is_undecided =
            working + self.drill.network.references < 2 && pods().any(|(node, _)| node.has(&Fault::Forked {}));
        if may_reroute && !is_undecided && !is_overloaded && 2 * working >= workload.pods {
            self.watch_failing_pods(fleet, index, at);
        }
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

    fn watch_failing_pods(&mut self, fleet: &Fleet<'_>, workload: usize, at: Moment) {
        for (index, node) in fleet.pods_of(workload) {
            let fails = node.work(at) != Work::Works && !node.is_stalled_at_the_head();
            if node.is_in_service() && fails {
                self.histories[index].failed_clients_for += SECOND;
            }
            if self.histories[index].failed_clients_for > FAILS_CLIENTS_FOR {
                let how =
                    format!("{} has failed its clients for 5 minutes, although its siblings worked", node.name);
                self.break_promise(Promise::RepairsWhatIsRepairable, at.now, how);
            }
        }
    }
}
