//! Words the faults of a replica as findings.

use std::time::Duration;

use mainstay_resources::policy::Severity;

use super::{Fault, Replica};
use crate::{
    health::{Finding, PAUSE, RuleState, span},
    policy::Condition,
    signal::{Mono, Signal},
};

impl Replica {
    pub(super) fn word_fault(&self, fault: &Fault, state: &RuleState, now: Mono) -> Finding {
        let (rule, measured) = (state.rule(), state.evidence());
        let is_forecast = matches!(rule.condition, Condition::Forecast(_));
        // The share that was lost says more about a pod that works in between than its newest sample does.
        let is_flapping =
            fault.is_intermittent && (fault.is_unreliable || !(fault.needs_step || state.is_breached()));
        let is_measured = !measured.is_empty() && state.observed_at() >= fault.since && !is_flapping;
        let mut evidence = if is_measured || !state.measures_work() {
            measured.into()
        } else {
            self.describe(rule.signal, fault, now)
        };
        // What is lowest now need not be what runs out first.
        if let Some(subject) = self.values.subject(rule.signal).filter(|_| !fault.is_clearing && !is_forecast) {
            evidence.extend([" on ", subject]);
        }
        let is_one_failure_enough = state.is_breached() && fault.needs_step_at.is_none_or(|at| at <= now);
        let since = fault.fails_since.filter(|_| is_one_failure_enough);
        Finding {
            rule: rule.name.clone(),
            // A disk that is full tomorrow is no reason to block a restart today.
            signal: (!is_forecast || rule.severity > Severity::Warning).then_some(rule.signal),
            severity: rule.severity,
            firing: fault.needs_step,
            clearing: fault.is_clearing,
            reroutes: !fault.needs_step && self.has_failed_clients(fault, state),
            intermittent: fault.is_intermittent,
            breach_since: match since {
                None if fault.is_unreliable => fault.since,
                _ => {
                    let since = since.unwrap_or(fault.since);
                    since.after(state.time_before_breach()).min(fault.observed_at).max(since)
                }
            },
            observed_at: fault.observed_at,
            evidence,
        }
    }

    /// Whether the node is unreliable, or has failed its clients for `reroute.after` while the kubelet let it serve.
    fn has_failed_clients(&self, fault: &Fault, state: &RuleState) -> bool {
        let ready = self.values.last_known(Signal::Ready).next().filter(|ready| ready.micros != 0);
        state.reroute_after().zip(ready).is_some_and(|(after, ready)| {
            // The closed port of a start has failed no client, and is open once the pod is ready. A lag is still there.
            let counts_from = if state.rule().signal == Signal::Reachable { ready.since } else { Mono(0) };
            let of_rule = state.find_start_of_loss(&self.values.heads);
            let since = if state.measures_work() { fault.fails_since } else { of_rule };
            fault.is_unreliable
                || since.is_some_and(|since| fault.observed_at.since(since.max(counts_from)) >= after)
        })
    }

    /// Why its health is unknown.
    pub(super) fn word_doubt(&self, now: Mono) -> String {
        match (self.find_blind_rule(), self.missing_work) {
            (Some(state), _) if state.rule().is_of_the_preset() => state.blindness(),
            (Some(state), _) => format!("rule {} cannot be evaluated: {}", state.rule().name, state.blindness()),
            (None, Some(missing)) => missing.what.into(),
            (None, None) => {
                let unproven = self.list_faults().find(|(.., state)| state.is_none());
                unproven.map_or_default(|(signal, fault, _)| self.describe(signal, fault, now))
            }
        }
    }

    fn describe(&self, signal: Signal, fault: &Fault, now: Mono) -> String {
        let (once, repeatedly) = match signal {
            Signal::Head if self.is_sequencer() => ("it makes no blocks", "it stops again and again"),
            Signal::Head => ("its head stands behind the network's", "its head stands again and again"),
            Signal::HeadLag => ("its blocks are old, and it does not catch up", "it falls behind again and again"),
            Signal::LastSignedAge => ("it misses blocks", "it signs only now and then"),
            _ => ("it answers, but polls have failed a short time ago", "it answers only now and then"),
        };
        let since = fault.since.max(now.before(Duration::from_secs(600)));
        if !fault.is_unreliable {
            once.into()
        } else if fault.lost.is_zero() {
            "the pod before it failed now and then, so it has to work for two minutes".into()
        } else if now.since(since) < 2 * PAUSE {
            repeatedly.into()
        } else {
            let percent = 100 * self.past.sum_downtime(since, now).as_millis() / u128::from(now.since(since));
            format!("{repeatedly}: {percent}% of the last {} were lost", span(now.since(since)))
        }
    }
}
