//! PURE. What needs attention in the fleet, one entry for each incident, and the state of each network.

use std::{cmp::Reverse, collections::BTreeSet};

use jiff::SignedDuration;
use mainstay_core::plan::Step;
use mainstay_resources::{
    NodeHealthPolicy, NodeRemediation,
    reported::{Attention, Cause, ConditionType},
};

use super::{
    Filter, NetworkRow, Problem, ShownHealth, State, Subject, format, names,
    networks::{outdated, row, size},
    problems::{list_of_group, list_of_network, list_of_policy},
};

#[derive(Clone, Debug, Default)]
pub struct Overview {
    /// The most urgent first.
    pub problems: Vec<Problem>,
    /// Problems and targets that are not listed.
    pub more: usize,
    pub networks: Vec<NetworkRow>,
    /// All targets.
    pub targets: usize,
    /// Policies that are paused, with the reason.
    pub paused: Vec<String>,
    /// The problems for which a person has to act now.
    urgent: usize,
    /// Whether only a part of the fleet is shown.
    filtered: bool,
    /// Whether the policies could not be read.
    unread: bool,
    has_alarm: bool,
}

/// Listed at most.
const MOST: usize = 100;
const MOST_CONSEQUENCES: usize = 3;
/// A pod that failed longer before its chain has a fault of its own.
const EARLIER_BY_CHANCE: SignedDuration = SignedDuration::from_secs(10);

impl Overview {
    pub fn of(state: &State, filter: &Filter) -> Self {
        let mut overview = Self {
            filtered: filter.is_set(),
            unread: state.policies.is_empty() && !state.notes.is_empty(),
            has_alarm: state.has_alarm,
            ..Self::default()
        };
        let open_steps = state.list_open_steps();
        let mut networks = BTreeSet::new();
        for policy in state.policies.iter().filter(|policy| filter.accepts(policy)) {
            overview.add_policy(state, policy, &open_steps, filter);
            networks.insert(policy.spec.network.as_str());
        }
        // With a filter, the networks of the policies that it selects.
        let everything = filter.namespace.is_empty() && filter.role.is_empty();
        for network in &state.networks {
            let name = names(&network.metadata).1;
            if (filter.network.is_empty() || filter.network == name) && (everything || networks.contains(name)) {
                overview.problems.extend(list_of_network(network).into_iter().chain(outdated(state, network)));
                overview.networks.push(row(state, network));
            }
        }
        let groups = state.groups.iter().filter(|of| filter.has_place(&of.spec.network, names(&of.metadata).0));
        overview.problems.extend(groups.flat_map(|group| list_of_group(group)));
        let is_found = |problem: &Problem| {
            let policy =
                if let Subject::Target { policy, .. } = &problem.subject { policy } else { problem.name() };
            filter.finds(policy) || problem.pods.iter().any(|pod| filter.finds(pod))
        };
        overview.problems.retain(|problem| filter.wants(&problem.state) && is_found(problem));
        overview.fold_consequences();
        overview.problems.sort_by_cached_key(|of| {
            (Reverse(of.account.urgency()), of.shown_health, of.account.since, of.name().to_owned())
        });
        overview.urgent = overview.problems.iter().filter(|of| of.account.attention == Attention::Now).count();
        overview.truncate(MOST);
        overview.networks.sort_by_key(|row| {
            let worst = row.targets.iter().filter(|(_, count)| *count > 0).map(|(look, _)| *look).min();
            (Reverse(row.stalled), worst.unwrap_or(ShownHealth::Healthy), row.name.clone())
        });
        overview
    }

    pub fn truncate(&mut self, most: usize) {
        self.more += self.problems.len().saturating_sub(most);
        self.problems.truncate(most);
    }

    /// One line for the pods that only have a warning, if there are several.
    pub fn group_warnings(&self) -> Option<String> {
        let warned: Vec<_> = self.problems.iter().filter(|problem| problem.is_warning()).collect();
        let distinct = Vec::from_iter(
            warned.iter().map(|problem| problem.account.evidence.as_str()).collect::<BTreeSet<_>>(),
        );
        let more = if distinct.len() > MOST_CONSEQUENCES { "; and others" } else { "" };
        let first = warned.first().filter(|_| warned.len() > 2)?.name();
        Some(format!(
            "{first} and {} more work, with a warning: {}{more}",
            warned.len() - 1,
            distinct[..distinct.len().min(MOST_CONSEQUENCES)].join("; ")
        ))
    }

    /// The page in one sentence.
    pub fn headline(&self) -> String {
        let problems = self.problems.len() + self.more;
        if self.unread {
            return "The policies could not be read".to_owned();
        }
        if self.has_alarm && self.urgent == 0 {
            return "The warning above needs you now".to_owned();
        }
        if self.filtered && problems == 0 {
            return "Nothing that matches needs attention".to_owned();
        }
        if problems > 0 {
            let counted = format::count(problems, "problem", "problems");
            return match self.urgent {
                0 if self.more > 0 => counted,
                0 => format!("{counted}, nothing for you to do now"),
                1 if problems == 1 => format!("{counted} needs you now"),
                urgent if urgent == problems => format!("{counted} need you now"),
                urgent => format!("{counted}, {urgent} for you now"),
            };
        }
        match self.targets {
            0 => "Nothing is watched yet".to_owned(),
            1 => "The only target is healthy".to_owned(),
            targets => format!("All {} are healthy", format::count(targets, "target", "targets")),
        }
    }

    fn add_policy(
        &mut self,
        state: &State,
        policy: &NodeHealthPolicy,
        open_steps: &[&NodeRemediation],
        filter: &Filter,
    ) {
        let Some(status) = &policy.status else { return };
        let mut problems = list_of_policy(state, policy, open_steps);
        if let Some(original) = state.original_of(policy) {
            let listed = original.status.as_ref().map_or(&[][..], |original| &original.targets);
            let health = |pod: &String| status.targets.iter().find(|of| of.pod == *pod).map(|of| &of.verdict);
            let is_new =
                |pod: &String| !listed.iter().any(|of| of.pod == *pod && Some(&of.verdict) == health(pod));
            problems.retain(|problem| problem.pods.is_empty() || problem.pods.iter().any(is_new));
        } else {
            self.targets += size(status.counts.targets);
            let listed: usize = problems.iter().map(|problem| problem.pod_count).sum();
            let unwell = size(status.counts.targets - status.counts.healthy);
            self.more += if filter.q.is_empty() { unwell.saturating_sub(listed) } else { 0 };
        }
        self.problems.extend(problems);
        let (namespace, name) = names(&policy.metadata);
        let paused = ConditionType::Paused.find_true(&status.conditions);
        self.paused.extend(paused.map(|paused| format!("{namespace}/{name}: {}", paused.message)));
    }

    /// Pods that fail only with their chain, or with a pod that they need, are part of that incident. Not if they need a
    /// person sooner.
    fn fold_consequences(&mut self) {
        use ConditionType::{ChainStalled, UpgradeAtRisk, Upgrading};
        for index in (0..self.problems.len()).rev() {
            let effect = &self.problems[index];
            let Subject::Target { namespace, .. } = &effect.subject else { continue };
            let conditions: &[ConditionType] = match effect.account.cause {
                Some(Cause::ChainHalted) => &[ChainStalled],
                Some(Cause::UpgradeNeeded) => &[UpgradeAtRisk, ChainStalled, Upgrading],
                _ if effect.caused_by.is_empty() => continue,
                _ => &[],
            };
            let is_origin = |of: &Problem| match &of.subject {
                Subject::Network => {
                    let lead =
                        effect.account.since.zip(of.account.since).map(|(own, chain)| own.duration_until(chain));
                    of.network == effect.network
                        && of.condition.is_some_and(|kind| conditions.contains(&kind))
                        && lead.is_none_or(|lead| lead <= EARLIER_BY_CHANCE)
                }
                Subject::Target { namespace: other, policy, .. } => {
                    (other, policy) == (namespace, &effect.caused_by)
                        && of.caused_by.is_empty()
                        && (!of.is_healthy || of.shown_health == ShownHealth::Repairing)
                        && (effect.account.cause != Some(Cause::Starting)
                            || of.account.done.iter().any(|step| step.step == Step::SwitchUpstream))
                }
                Subject::Policy { .. } | Subject::Group { .. } => false,
            };
            let origin = self
                .problems
                .iter()
                .position(|of| is_origin(of) && of.account.urgency() >= effect.account.urgency());
            let Some(origin) = origin else { continue };
            let effect = self.problems.remove(index);
            let origin = &mut self.problems[origin - usize::from(origin > index)];
            let place = match &effect.subject {
                Subject::Target { policy, .. } if effect.pods == origin.pods => format!("under policy {policy}, "),
                _ => String::new(),
            };
            origin.consequences.extend((!effect.is_healthy).then(|| place + &effect.account.effect));
            origin.account.done.extend(effect.account.done);
        }
        for problem in self.problems.iter_mut().filter(|problem| !problem.consequences.is_empty()) {
            let all = &problem.consequences;
            let mut listed: Vec<_> = all.iter().rev().take(MOST_CONSEQUENCES).cloned().collect();
            listed.extend((all.len() > listed.len()).then(|| format!("and {} more", all.len() - listed.len())));
            problem.account.add_context(&format!("Because of it, {}.", listed.join("; ")));
            problem.account.done.sort_by_key(|step| step.at);
        }
    }
}
