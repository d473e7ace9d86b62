//! What the record of lost work means for health. Each kind of loss counts for one rule of the preset, which then also fires
//! if its `for` is reached in several failures.

use mainstay_resources::policy::Severity;

use super::{
    Finding, HealthState,
    over_time::AgingValue,
    rule::{RuleState, is_syncing},
    span,
};
use crate::{
    policy::{Condition, Policy, Trigger, Written},
    signal::{LatestValues, Mono, Signal, Unknown, Value},
    work::{Downtime, Episode, Loss, Observed, RECOVERY, RoleWork, WorkRecord},
};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LostWork {
    pub record: WorkRecord,
    pub role: RoleWork,
    pub sequencing: crate::work::Sequencing,
    /// Whether its process has not answered yet.
    pub is_starting: bool,
    /// Since when the time of its newest block has not been recent.
    late_since: Option<Mono>,
    /// When it last did not say that it syncs.
    synced_at: Mono,
    serves_clients: bool,
    written: Written,
}

impl LostWork {
    pub(super) fn adopt(&mut self, policy: &Policy) {
        (self.serves_clients, self.written) = (policy.serves_clients(), policy.written);
    }

    /// `otherwise`: what the rules show, for the case that the role finds no loss.
    pub(super) fn note(
        &mut self,
        rules: &[RuleState],
        values: &LatestValues,
        otherwise: Option<Loss>,
        view: &crate::chain::NetworkView,
        now: Mono,
    ) {
        let silent = self.find_rule(rules, Loss::Answers);
        let failed_poll = silent.and_then(|rule| find_failed_poll(rule, now));
        let judges_head = !self.written.head_rules && !is_syncing(values);
        let (block_time, block_age) = (view.block_time, values.last_known(Signal::BlockTimeSkew).next());
        let is_late =
            block_age.is_some_and(|age| age.micros / 1000 > crate::signal::slow_block(block_time).into());
        self.late_since = is_late.then(|| self.late_since.unwrap_or(now));
        self.synced_at = if is_syncing(values) { self.synced_at } else { now };
        // Agave says that it syncs once it has stood for long enough.
        let was_synced = values.last_known(Signal::Head).next().is_some_and(|head| head.since <= self.synced_at);
        let unconfirmed_since =
            (view.reference.is_none() && was_synced && !self.written.head_rules && !view.has_fresh_head)
                .then(|| self.late_since.unwrap_or(now));
        let downtime = self.role.find_downtime(&Observed {
            values,
            failed_poll,
            judges_head,
            unconfirmed_since,
            sequencing: self.sequencing,
            block_time,
            now,
        });
        self.record.note(
            downtime
                .filter(|_| !self.is_starting || self.record.has_inherited())
                .or(otherwise.map(|loss| Downtime::at(loss, now))),
            now,
        );
        let Some(episode) = self.record.episode() else { return };
        let rule = self.find_rule(rules, episode.worst.loss).map(RuleState::rule);
        let allowed = rule.and_then(|rule| match (rule.trigger, rule.signal, rule.condition) {
            (Trigger::For(hold), Signal::LastSignedAge, Condition::Above(age)) => {
                Some(hold + age.unsigned_abs() / 1000)
            }
            (Trigger::For(hold), ..) => Some(hold),
            (Trigger::Samples { .. }, ..) => None,
        });
        // One lucky answer ends no failure.
        let lifetime =
            silent.filter(|_| episode.worst.loss == Loss::Answers).map_or(0, |rule| rule.sample().stale_after);
        self.record.settle(allowed, rule.filter(|_| episode.fires).map_or(lifetime, |rule| rule.clear_for), now);
    }

    fn find_rule<'a>(&self, rules: &'a [RuleState], loss: Loss) -> Option<&'a RuleState> {
        let (name, signal) = match loss {
            Loss::Answers => ("preset/silent", Signal::Reachable),
            Loss::Blocks => ("preset/stalled", Signal::Head),
            Loss::Lag => ("preset/behind", Signal::HeadLag),
            Loss::Signatures if !self.written.signature_rule => ("preset/unsigned", Signal::LastSignedAge),
            Loss::Signatures | Loss::Other | Loss::Unjudged => return None,
        };
        let state = rules.iter().find(|state| state.rule().name == name)?;
        let rule = state.rule();
        (rule.signal == signal && rule.severity == Severity::Critical && matches!(rule.trigger, Trigger::For(_)))
            .then_some(state)
    }

    /// The episode, and its rule unless it leads to no step. A single failure matters only to clients.
    fn find_episode<'a>(&self, rules: &'a [RuleState]) -> Option<(&Episode, Option<&'a RuleState>)> {
        let episode = self.record.episode()?;
        let Downtime { loss, is_proven, .. } = episode.worst;
        let matters = self.serves_clients
            || self.record.is_unreliable()
            || self.record.has_inherited()
            || matches!(loss, Loss::Blocks | Loss::Lag);
        let is_users = loss == Loss::Answers && self.written.silence_rule && !self.serves_clients;
        matters.then(|| (episode, self.find_rule(rules, loss).filter(|_| is_proven && !is_users)))
    }

    pub(super) fn health(&self, rules: &[RuleState]) -> HealthState {
        match self.find_episode(rules) {
            None => HealthState::Healthy,
            Some((_, None)) => HealthState::Unknown,
            Some((episode, _)) if episode.fires => HealthState::Unhealthy,
            Some(_) => HealthState::Suspect,
        }
    }

    /// Adds the finding of the episode, or extends the one that its rule has. `is_ready`: whether the kubelet lets the pod serve.
    pub(super) fn add_finding(&self, findings: &mut Vec<Finding>, rules: &[RuleState], is_ready: bool, now: Mono) {
        let Some((episode, Some(state))) = self.find_episode(rules) else { return };
        let (rule, worst, is_unreliable) = (state.rule(), episode.worst, self.record.is_unreliable());
        let intermittent =
            episode.paused_at.is_some() || episode.resumed_at.is_some_and(|at| now.since(at) < RECOVERY);
        let own = findings.iter().position(|finding| finding.rule == rule.name).map(|at| findings.swap_remove(at));
        if !intermittent && own.as_ref().is_some_and(|own| own.firing && !own.clearing) {
            return findings.extend(own);
        }
        let firing = episode.fires || own.as_ref().is_some_and(|own| own.firing);
        let has_failed_clients = |after| {
            is_ready
                && (is_unreliable || worst.loss != Loss::Answers)
                && self.record.lost_since(episode.since, now) >= after
        };
        findings.push(Finding {
            rule: rule.name.clone(),
            signal: Some(rule.signal),
            severity: rule.severity,
            firing,
            clearing: self.record.is_calming_down(now)
                || (episode.paused_at.is_some()
                    && !(is_unreliable && now < worst.to.plus(rule.clear_for))
                    && own.as_ref().is_none_or(|own| own.clearing)),
            reroutes: !firing
                && (own.as_ref().is_some_and(|own| own.reroutes)
                    || state.reroute_after().is_some_and(has_failed_clients)),
            intermittent,
            breach_since: own.as_ref().map_or(episode.since, |own| own.breach_since.min(episode.since)),
            observed_at: own.as_ref().map_or(worst.observed_at, |own| own.observed_at.max(worst.observed_at)),
            evidence: own
                .filter(|_| !(is_unreliable && intermittent))
                .map_or_else(|| self.describe(now), |own| own.evidence),
        });
    }

    pub(super) fn describe(&self, now: Mono) -> String {
        let Some(episode) = self.record.episode() else { return String::new() };
        let (once, repeatedly) = match episode.worst.loss {
            Loss::Blocks if self.role == RoleWork::Sequencer || self.sequencing.is_sequencer() => {
                ("it makes no blocks", "it stops again and again")
            }
            Loss::Blocks => ("its head stands behind the network's", "its head stands again and again"),
            Loss::Lag => ("its blocks are old, and it does not catch up", "it falls behind again and again"),
            Loss::Signatures => ("it misses blocks", "it signs only now and then"),
            _ => ("it answers, but polls have failed a short time ago", "it answers only now and then"),
        };
        if episode.worst.to < episode.since {
            return "the pod before it failed now and then, so it has to work for two minutes".into();
        }
        if !self.record.is_unreliable() {
            return once.into();
        }
        let since = episode.since.max(Mono(now.0.saturating_sub(5 * RECOVERY)));
        if now.since(since) < RECOVERY / 2 {
            return repeatedly.into();
        }
        let percent = 100 * self.record.lost_since(since, now) / now.since(since);
        format!("{repeatedly}: {percent}% of the last {} were lost", span(now.since(since)))
    }
}

fn find_failed_poll(silent: &RuleState, now: Mono) -> Option<Downtime> {
    let sample = Some(silent.sample()).filter(|sample| now < sample.stale_at())?;
    let is_proven = match sample.shows {
        Ok(AgingValue::Value(Value::Whole(0)) | AgingValue::Unusable(_)) => true,
        Err(Unknown::Invalid(_) | Unknown::NoWitness) => false,
        _ => return None,
    };
    // A sample is valid for three intervals.
    let to = now.max(sample.asked_at.plus(sample.stale_after / 3));
    Some(Downtime { loss: Loss::Answers, is_proven, from: sample.asked_at, to, observed_at: sample.observed_at })
}
