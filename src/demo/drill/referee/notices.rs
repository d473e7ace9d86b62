//! PURE. Relates what the webhook gets to the incidents of the simulated fleet.

use std::collections::BTreeSet;

use mainstay_resources::reported::Cause;
use serde_json::Value;

use super::{OUTAGE_ENDS_AFTER, Referee, pages::Subject};
use crate::drill::{
    connections::lacks_upstream,
    fault::Fault,
    fleet::Fleet,
    manifests,
    report::{Page, PageFault},
    text,
};

impl Referee<'_> {
    /// An incident lasts as long as its fault, also through the minutes in which a crashing node works.
    pub(super) fn watch_incidents(&mut self, fleet: &Fleet<'_>, now: u64) {
        for (index, node) in fleet.nodes.iter().enumerate().filter(|(_, node)| node.workload.is_some()) {
            let history = &mut self.histories[index];
            if let Some(pod) = node.pod.as_ref().filter(|pod| !history.pod_names.contains(&pod.name)) {
                history.pod_names.insert(pod.name.clone());
            }
            if history.down_since.is_some()
                || node.faults.iter().any(|active| !active.is_noise())
                || fleet.awaits_relapse(index)
            {
                let partner = history.only_suffers.then_some(Cause::Partner);
                let upstream = lacks_upstream(node).then_some(Cause::Upstream);
                let causes = node.faults.iter().filter_map(|active| active.event.fault.cause());
                self.pages.note_incident(Subject::Replica(index), causes.chain(partner).chain(upstream));
            } else {
                self.pages.end_incident(Subject::Replica(index));
            }
        }
        let of_references =
            || fleet.nodes.iter().filter(|node| node.workload.is_none()).flat_map(|node| &node.faults);
        let has_faulty_reference = of_references().next().is_some();
        let is_cut_off = fleet.has_shared_fault(&Fault::OperatorCutOff {});
        // That Mainstay reaches no pod is news also to a person who knows of a halt.
        if !std::mem::replace(&mut self.was_cut_off, is_cut_off) && is_cut_off && self.halted_since.is_some() {
            self.pages.end_incident(Subject::Chain);
        }
        let has_upgrade = fleet.upgrade.is_some() || !self.drill.network.upgrades.is_empty();
        if self.halted_since.is_some() || has_upgrade || has_faulty_reference || is_cut_off {
            self.last_shared_fault = now;
            let causes =
                fleet.shared_faults.iter().chain(of_references()).filter_map(|active| active.event.fault.cause());
            let halt =
                fleet.upgrade.as_ref().filter(|upgrade| upgrade.halts_the_chain()).map(|_| Cause::ChainHalted);
            self.pages.note_incident(Subject::Chain, causes.chain(halt));
        } else if now - self.last_shared_fault >= OUTAGE_ENDS_AFTER {
            self.pages.end_incident(Subject::Chain);
        }
    }

    /// The body of a request to the webhook.
    pub fn note_notice(&mut self, fleet: &Fleet<'_>, at: u64, body: &Value) {
        match (text(&body["severity"]), text(&body["state"])) {
            ("page", "firing") => self.note_page(fleet, at, body),
            ("page", _) => self.pages.resolve(text(&body["dedupeKey"])),
            ("notify", "firing") => {
                let message = format!("message: {}", text(&body["title"]));
                if self.report.timeline.iter().all(|entry| entry.text != message) {
                    self.note(at, message);
                }
            }
            _ => {}
        }
    }

    fn note_page(&mut self, fleet: &Fleet<'_>, at: u64, body: &Value) {
        let (key, title, cause) = (text(&body["dedupeKey"]), text(&body["title"]), body["cause"].as_str());
        // Pages from before time 0 are read before the first look at the fleet.
        if self.histories[0].work.is_none() {
            self.watch_incidents(fleet, at);
        }
        let (is_update, subjects) = (self.pages.is_firing(key), self.list_subjects(fleet, body));
        let guess = body["guess"] == true;
        let fault = self.pages.judge(key, subjects, cause.and_then(Cause::parse), &self.drill.causes);
        // A page without a pod may still name its replicas. Another replica with another cause is another incident.
        let is_about_others = |page: &Page| {
            let mentions = |pod: &str| page.title.split([' ', ',']).any(|word| word == pod);
            page.cause.as_deref() != cause
                && fleet.nodes.iter().any(|node| mentions(&node.name))
                && body["labels"]["pod"]
                    .as_str()
                    .is_some_and(|pod| !pod.is_empty() && !mentions(pod) && !page.text.contains(pod))
        };
        let fault =
            fault.filter(|fault| *fault != PageFault::Repeated || !self.report.pages.iter().all(is_about_others));
        let has_said_it = |page: &Page| {
            page.cause.as_deref() == cause && (fault != Some(PageFault::WrongCause) || page.fault.is_some())
        };
        if !is_update || !self.report.pages.iter().any(has_said_it) {
            self.note(at, format!("page ({}): {title}", cause.unwrap_or("no cause")));
            let (at, cause, text) = (self.seconds(at), cause.map(str::to_owned), text(&body["text"]).to_owned());
            self.report.pages.push(Page { at, cause, guess, title: title.to_owned(), text, fault });
        }
    }

    /// A page without a pod is about all replicas of its policy or network, and about what they share.
    fn list_subjects(&self, fleet: &Fleet<'_>, body: &Value) -> BTreeSet<Subject> {
        let labels = &body["labels"];
        let is_among_others =
            |name: &str| body["otherPolicies"].as_array().is_some_and(|all| all.iter().any(|other| other == name));
        let label = |name: &str| labels[name].as_str().filter(|value| !value.is_empty());
        let is_named = |index: &usize| {
            fleet.nodes[*index].spec.is_some_and(|workload| {
                match (label("pod"), label("policy"), label("network")) {
                    (Some(pod), ..) => self.histories[*index].pod_names.contains(pod),
                    (_, Some(policy), _) => policy == workload.name || is_among_others(&workload.name),
                    (.., network) => network == Some(&manifests::name_of(&self.drill.network_of(workload))),
                }
            })
        };
        let replicas = (0..fleet.nodes.len()).filter(is_named).flat_map(|index| fleet.containers_of(index));
        replicas.map(Subject::Replica).chain(label("pod").is_none().then_some(Subject::Chain)).collect()
    }
}
