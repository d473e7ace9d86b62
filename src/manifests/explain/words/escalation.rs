//! Explains the escalation of a policy.

use mainstay_core::{
    facts::{time_of_relapse, time_to_have_helped},
    plan::Step,
    plan::ledger::PAUSES_OF_DEAD_PROCESS,
    policy::{Escalation, FailoverStep, JobStep, Policy, RerouteStep},
};
use mainstay_resources::{
    NodeHealthPolicy, RestartMethod,
    policy::{Failover, Job, Matching, Need, Remediation},
};

use super::{Page, duration, times};

impl Page {
    pub(super) fn escalation(&mut self, object: &NodeHealthPolicy, policy: &Policy) {
        self.title("Escalation: steps in this order");
        let escalation = object.spec.remediation.as_ref();
        for step in policy.escalation.steps() {
            // These say where each of their numbers comes from.
            match (step, &policy.escalation) {
                (Step::Reroute, Escalation { reroute: Some(step), .. }) => self.reroute(escalation, step),
                (Step::Restart, _) => self.restart(escalation, policy),
                (Step::Job, Escalation { job: Some(step), .. }) => self.job(escalation, step),
                (Step::Failover, Escalation { failover: Some(step), .. }) => self.failover(escalation, step),
                (Step::Page, _) => self.line(
                    "page: alert an operator when no other step is left, or when a guard blocks a step for too long",
                    escalation.is_some(),
                ),
                _ => {}
            }
            for line in (step.spec().explain)(&policy.escalation) {
                self.line(&line, true);
            }
        }
        if policy.escalation.is_empty() {
            self.line("nothing", true);
        }
        for Need { policy, matching } in &policy.needs {
            let pods = match matching {
                Matching::Any => "every pod",
                Matching::SameOrdinal => "the pod with the same number",
                Matching::SamePod => "the target's own pod",
                Matching::Serving => "the serving pod",
            };
            self.line(&format!("no restart while {pods} of policy {policy} fails"), true);
        }
    }

    fn restart(&mut self, escalation: Option<&Remediation>, policy: &Policy) {
        let Some(step) = &policy.escalation.restart else { return };
        let written = escalation.and_then(|escalation| escalation.restart.clone()).unwrap_or_default();
        let method = match step.method {
            RestartMethod::Eviction => "by eviction, which respects disruption budgets",
            RestartMethod::Delete => "by a graceful delete with preconditions",
        };
        self.line(&format!("restart the pod {method}"), escalation.is_some());
        let within = format!("  fails unless the target is healthy again within {}", duration(step.within));
        self.line(&within, written.within.is_some());
        let again = if step.only_if_helped && step.attempts > 1 { ", again only if the last helped" } else { "" };
        let period = if policy.written.attempts {
            "in one incident".into()
        } else {
            format!("until it has worked for {}", duration(time_to_have_helped(policy.role)))
        };
        let attempts = format!("  at most {} {period}{again}", times(step.attempts));
        self.from(&attempts, written.attempts.is_some(), "a third restart does not help where two did not");
        let unless = if policy.written.cooldown || policy.written.attempts {
            String::new()
        } else {
            format!(", unless it has worked for {} since", duration(time_of_relapse(policy.role)))
        };
        let rest = format!("  cooldown of {} after the first{unless}", duration(step.cooldown));
        self.from(&rest, written.cooldown.is_some(), "enough time to see whether the restart helped");
        let relapse = match (policy.written.attempts, policy.written.cooldown) {
            (true, _) => String::new(),
            (false, true) => "; a new hang always gets a restart".into(),
            (false, false) => {
                format!("; a new hang gets a restart within {}", duration(PAUSES_OF_DEAD_PROCESS.1))
            }
        };
        let grows = format!(
            "  each cooldown {} times the one before, at most {}{relapse}",
            step.backoff_factor,
            duration(step.backoff_max)
        );
        self.from(&grows, written.backoff.is_some(), "repeated restarts must not keep a node down");
        if let Some(grace) = step.grace_if_hung {
            self.line(
                &format!(
                    "  a pod that has hung for its wait, or for two minutes, gets {} s to end",
                    grace / 1_000
                ),
                true,
            );
        } else if policy.is_kill_safe() {
            let text = format!(
                "  a pod that hangs gets {} s to end",
                mainstay_core::plan::steps::restart::grace::SHORT_GRACE
            );
            self.from(&text, false, "if the source of its client shows that a kill loses nothing");
        }
        if let Some(grace) = policy.find_needed_grace() {
            self.origin(
                &format!(
                    "  a pod that may be writing gets {grace} s to end, or its own grace period if that is longer"
                ),
                "preset: with less time, databases of this family lose blocks or break",
            );
        }
    }

    fn reroute(&mut self, escalation: Option<&Remediation>, step: &RerouteStep) {
        let written = escalation.and_then(|escalation| escalation.reroute.clone()).unwrap_or_default();
        let after = step.after.map_or_default(|after| format!("after {} of failure, ", duration(after)));
        self.line(
            &format!("reroute: {after}out of its Services, by label or gate mainstay.dev/in-rotation"),
            escalation.is_some(),
        );
        self.from(
            &format!("  {} to recover out of rotation before the next step", duration(step.within)),
            written.within.is_some(),
            "a node that was only overloaded catches up in a minute",
        );
        self.line(
            &if step.attempts == RerouteStep::UNLIMITED {
                "  as often as it fails".into()
            } else {
                format!("  at most {} in one incident", times(step.attempts))
            },
            written.attempts.is_some(),
        );
        self.from(
            &format!("  at least {0} in rotation and at least {0} out of it", duration(step.stay)),
            written.stay.is_some(),
            "frequent changes are worse than either state",
        );
        if step.quarantine_the_last {
            self.line("  a target on another chain even if it is the last ready pod of its Service", true);
        } else {
            self.line("  never the last ready pod of a Service", false);
        }
    }

    fn failover(&mut self, escalation: Option<&Remediation>, step: &FailoverStep) {
        let written = escalation.and_then(|escalation| escalation.failover.as_ref());
        let own = |is: fn(&Failover) -> bool| written.is_some_and(is);
        let what = "failover: let another member of FailoverGroup";
        self.line(&format!("{what} {} sign, when restarts are used up or cannot help", step.group), true);
        self.from(
            &format!("  fails unless another member signs within {}", duration(step.within)),
            own(|failover| failover.within.is_some()),
            "a signer has ten seconds to seal its term; a failover that takes minutes needs an operator",
        );
        if step.attempts == FailoverStep::UNLIMITED {
            self.line("  whenever a standby is fit, within the budget", false);
        } else {
            self.line(&format!("  at most {} in one incident", times(step.attempts)), true);
        }
        if step.cooldown > 0 {
            self.line(&format!("  cooldown of {} after each", duration(step.cooldown)), true);
        }
    }

    fn job(&mut self, escalation: Option<&Remediation>, step: &JobStep) {
        let written = escalation.and_then(|escalation| escalation.job.as_ref());
        let own = |is: fn(&Job) -> bool| written.is_some_and(is);
        self.line(
            &format!("job: run CronJob {} once, when restarts are used up or cannot help", step.cron_job),
            true,
        );
        self.from(
            &format!("  fails unless the target is healthy again within {}", duration(step.within)),
            own(|job| job.within.is_some()),
            "restoring a snapshot of a large chain takes about an hour",
        );
        self.line(
            &format!("  at most {} in one incident", times(step.attempts)),
            own(|job| job.attempts.is_some()),
        );
        self.line(
            &format!(
                "  cooldown of {} after the first, each {} times the one before, at most {}",
                duration(step.cooldown),
                step.backoff_factor,
                duration(step.backoff_max)
            ),
            own(|job| job.cooldown.is_some() || job.backoff.is_some()),
        );
    }
}
