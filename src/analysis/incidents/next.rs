//! What comes next for a replica that does not work, and when.

use jiff::Timestamp;
use mainstay_core::{
    facts::PodFacts,
    health::HealthState,
    incident::{Handling, Outage},
    plan::{Decision, Guard, Refusal, Step},
    policy::{Policy, Trigger},
    signal::{Mono, Now},
    snapshot::Target,
};
use mainstay_resources::{
    NodeRemediation, Phase,
    policy::Mode,
    reported::{Activity, Cause},
};

use super::{Progress, steps::instant};

pub(super) const ONLY_OBSERVES: &str = "nothing: the policy only observes";
/// These pass by themselves, and are named only if no other guard comes first.
const PASSING: [Guard; 7] = [
    Guard::Starting,
    Guard::WarmUp,
    Guard::Progress,
    Guard::MaxConcurrent,
    Guard::Evidence,
    Guard::Moved,
    Guard::Rerouted,
];

const SILENT: &str = "preset/silent";

/// The claims, limits and machines of a failing pod are read within this time (milliseconds).
const INSPECTED_WITHIN: u64 = 180_000;

#[derive(Debug)]
pub(super) struct Next {
    pub activity: Activity,
    pub text: String,
    pub at: Option<Timestamp>,
}

/// One replica at one instant.
pub(super) struct Situation<'a> {
    pub policy: &'a Policy,
    pub outage: &'a Outage,
    pub progress: &'a Progress<'a>,
    /// Whether another member of its failover group signs. A blocked failover would then read as one that has failed.
    pub another_signs: bool,
    pub eviction_obstacle: Option<&'a mainstay_core::limitations::EvictionObstacle>,
    pub now: Now,
}

impl Next {
    fn new(activity: Activity, text: impl Into<String>) -> Self {
        Self { activity, text: text.into(), at: None }
    }

    /// For a remediation that has not ended.
    pub fn of_open_step(entry: &NodeRemediation) -> Self {
        let (words, status) = (&Step::of(&entry.spec.action).spec().words, entry.status.as_ref());
        match status.filter(|of| of.phase == Phase::Verifying) {
            _ if entry.phase() == Phase::AwaitingApproval => {
                Self::new(Activity::Blocked, format!("the {} waits for approval", words.noun))
            }
            None => Self::new(Activity::Repairing, format!("the {} begins", words.noun)),
            Some(status) => Self {
                at: status.deadline.and_then(instant),
                ..Self::new(Activity::Repairing, format!("the {} is under way: {}", words.noun, status.message))
            },
        }
    }
}

impl Situation<'_> {
    pub fn list_steps_to_come(&self) -> Vec<Step> {
        let steps = self.progress.outlook.iter().flat_map(|outlook| &outlook.steps).copied();
        let running = self.progress.open_step.map(|entry| Step::of(&entry.spec.action));
        let crashes = self
            .progress
            .target
            .is_some_and(|of| matches!(&of.live.pod, PodFacts::Present(pod) if pod.crash_loop));
        let can_follow = |step: &Step| match step {
            _ if Some(*step) == running => false,
            Step::Reroute => running.is_none(),
            Step::Restart => self.outage.current.cause != Cause::MachineLost && !crashes,
            Step::Page => !self.outage.is_paged(),
            _ => true,
        };
        steps.filter(|step| self.is_relevant(*step) && can_follow(step) && self.policy.mode.acts()).collect()
    }

    pub fn find_next(&self) -> Next {
        let next = self.find_own_step();
        match self.find_other_help().filter(|_| matches!(next.activity, Activity::Blocked | Activity::None)) {
            Some(help) => Next { text: format!("{}; {help}", next.text.trim_start_matches("nothing: ")), ..next },
            None => next,
        }
    }

    /// A repair that is no next step of its escalation: that of a partner, or one whose conditions are still being read.
    fn find_other_help(&self) -> Option<String> {
        let (cause, facts) = (self.outage.current.cause, &self.progress.target?.facts);
        if let Some(partner) = facts.dependency.as_ref().filter(|of| of.cause == cause && of.until.is_none()) {
            return Some(format!("it waits for the recovery of its partner in policy {}", partner.policy));
        }
        let repair = match cause {
            Cause::DiskFull => Step::Grow,
            Cause::OutOfMemory => Step::Memory,
            Cause::DataCorrupt | Cause::WrongState => Step::Resync,
            Cause::MachineLost => Step::Move,
            _ => return None,
        };
        let is_open = self.now.mono.since(self.outage.since) < INSPECTED_WITHIN
            && facts.triggers.is_empty()
            && self.policy.mode.acts()
            && self.policy.escalation.steps().any(|step| step == repair);
        is_open.then(|| format!("the {} may follow", repair.spec().words.noun))
    }

    fn find_own_step(&self) -> Next {
        let Progress { handling, target, decision, open_step, .. } = *self.progress;
        if let Some(entry) = open_step {
            let next = Next::of_open_step(entry);
            let noun = Step::of(&entry.spec.action).spec().words.noun;
            let fails_alike = Step::of(&entry.spec.action).spec().replaces_the_pod
                && target.is_some_and(|target| {
                    target.pod.has_started_since(entry) && target.facts.health.kind == HealthState::Unhealthy
                });
            return match handling {
                _ if (fails_alike || matches!(handling, Handling::Verifying)) && !self.outage.progresses => {
                    Next { text: format!("the {noun} has not helped so far, and Mainstay waits"), ..next }
                }
                _ => next,
            };
        }
        let stopped = target.and_then(|target| target.facts.stopped.as_ref());
        match (decision, stopped) {
            _ if self.policy.mode == Mode::Observe => Next::new(Activity::None, ONLY_OBSERVES),
            _ if self.policy.mode == Mode::DryRun => {
                Next::new(Activity::None, "nothing: the policy only records the steps that it would take")
            }
            (Some(Decision::Proposed(proposal)), _) if !matches!(proposal.step, Step::Page | Step::Pull) => {
                Next::new(Activity::Repairing, format!("the {} begins", proposal.step.spec().words.noun))
            }
            _ if self.outage.recovers() => {
                Next::new(Activity::Waiting, "it works again; Mainstay watches whether that lasts")
            }
            _ if matches!(handling, Handling::TakingOver) => {
                Next::new(Activity::Waiting, "the work was moved to this workload, which does not do it yet")
            }
            (_, Some(why)) => Next::new(Activity::Blocked, format!("the cluster refuses the step: {why}")),
            (Some(Decision::Refused(refusal)), _) => self.explain_refusal(refusal),
            (Some(Decision::Proposed(_)), _) => self.explain_end(),
            (None, _) if matches!(handling, Handling::Alerted) => self.explain_end(),
            _ => target.map_or_else(
                || Next::new(Activity::None, "nothing: there is no pod to act on"),
                |target| self.explain_wait(target),
            ),
        }
    }

    fn is_relevant(&self, step: Step) -> bool {
        !(self.another_signs && step == Step::Failover) && step != Step::Pull
    }

    fn explain_refusal(&self, refusal: &Refusal) -> Next {
        let Some(step) = refusal.step.filter(|step| *step != Step::Page && self.is_relevant(*step)) else {
            return match refusal.step {
                None if refusal.guard != Guard::Exhausted => {
                    Next::new(Activity::Blocked, format!("no step can be taken: {}", refusal.held.why))
                }
                _ => self.explain_end(),
            };
        };
        let others = refusal.results.iter().filter(|of| of.guard != refusal.guard && !PASSING.contains(&of.guard));
        let reasons = [&refusal.held].into_iter().chain(others.filter_map(|of| of.held.as_ref())).take(3);
        let mut texts: Vec<_> = reasons.clone().map(|held| self.shorten(&held.why)).collect();
        texts.dedup();
        let blocked = format!("the {} is blocked: {}", step.spec().words.noun, texts.join("; and "));
        // A pod that cannot leave its Services is restarted all the same.
        let waits = self.progress.target.filter(|of| {
            step.is_a_rotation() && !refusal.guard.is_an_order() && of.facts.health.kind == HealthState::Suspect
        });
        if let Some(next) = waits.map(|target| self.explain_wait(target)).filter(|next| next.at.is_some()) {
            return Next { text: format!("{blocked}; {}", next.text), ..next };
        }
        let until: Option<Vec<_>> = reasons.map(|held| held.until).collect();
        Next {
            at: until.and_then(|all| self.time_of(all.into_iter().max()?)),
            ..Next::new(Activity::Blocked, blocked)
        }
    }

    /// No repair is left.
    fn explain_end(&self) -> Next {
        let blocked = self.progress.outlook.iter().flat_map(|outlook| &outlook.blocked);
        let reasons = blocked.filter(|(step, _)| self.is_relevant(*step));
        let explain = |(step, why): &(Step, String)| match (step, self.outage.current.cause) {
            (Step::Restart, Cause::MachineLost) => {
                "no restart: a pod on a lost machine cannot be stopped".to_owned()
            }
            _ => format!("no {}: {}", step.spec().words.noun, self.shorten(why)),
        };
        let reasons: Vec<_> = reasons.map(explain).collect();
        Next::new(
            Activity::None,
            if reasons.is_empty() {
                "nothing: no step of the policy is left that could help".into()
            } else {
                reasons.join("; ")
            },
        )
    }

    /// No rule that leads to a step fires.
    fn explain_wait(&self, target: &Target) -> Next {
        let health = &target.facts.health;
        let breaches = || health.critical().filter(|finding| !finding.clearing);
        if health.kind == HealthState::Unknown && !self.outage.progresses {
            return Next::new(Activity::None, "nothing: no step is taken while its health is unknown");
        }
        if self.outage.progresses || breaches().next().is_none() {
            return Next::new(Activity::Waiting, "it is getting better, and Mainstay waits");
        }
        let fires_at = breaches().filter_map(|finding| {
            match self.policy.rules.iter().find(|rule| rule.name == finding.rule)?.trigger {
                Trigger::For(hold) => {
                    let at = finding.breach_since.plus(hold);
                    let short = target.waits.of("preset/silent").filter(|_| finding.rule == SILENT);
                    Some(short.map_or(at, |wait| at.min(finding.breach_since.after(wait))))
                }
                Trigger::Samples { .. } => None,
            }
        });
        let began = breaches().map(|finding| finding.breach_since).min();
        let after = self.policy.escalation.reroute.and_then(|step| step.after);
        let leaves_at = began.zip(after).map(|(began, after)| began.plus(after)).filter(|at| *at > self.now.mono);
        let step =
            self.list_steps_to_come().into_iter().find(|step| *step != Step::Reroute || leaves_at.is_some());
        if let Some(obstacle) = self
            .eviction_obstacle
            .filter(|obstacle| step == Some(Step::Restart) && (target.pod.ready || !obstacle.exempts_unready))
        {
            return Next::new(Activity::Blocked, format!("no restart is possible: {}", obstacle.message));
        }
        let Some(step) = step else { return self.explain_end() };
        let (noun, due_at) =
            (step.spec().words.noun, if step == Step::Reroute { leaves_at } else { fires_at.min() });
        let mut forbidden = self.progress.outlook.iter().flat_map(|outlook| &outlook.forbidden);
        let order = forbidden.find(|(of, order)| *of == step && (order.until.is_none() || order.until > due_at));
        let may_prove_a_hang = target.waits.of("preset/silent").is_none()
            && !self.policy.serves_clients()
            && breaches().any(|finding| finding.rule == SILENT);
        let (activity, text, at) = match order {
            Some((_, order)) => (Activity::Blocked, format!("the {noun} is blocked: {}", order.why), order.until),
            None if may_prove_a_hang => (
                Activity::Waiting,
                format!("the {noun} follows if the fault lasts, and may come sooner for a hang"),
                due_at,
            ),
            None => (Activity::Waiting, format!("the {noun} follows if the fault lasts"), due_at),
        };
        Next { at: at.and_then(|at| self.time_of(at)), ..Next::new(activity, text) }
    }

    /// A reason without the evidence that the cause has already.
    fn shorten(&self, why: &str) -> String {
        let known = [&self.outage.diagnosis.evidence, &self.outage.current.evidence];
        match known
            .into_iter()
            .filter(|of| !of.is_empty())
            .find_map(|evidence| why.strip_prefix(evidence.as_str()))
        {
            Some("") => "it would not help".to_owned(),
            Some(rest) => rest.strip_prefix("; ").unwrap_or(why).to_owned(),
            None => why.to_owned(),
        }
    }

    fn time_of(&self, at: Mono) -> Option<Timestamp> {
        Timestamp::from_second(self.now.wall_of(at).0.div_euclid(1000)).ok()
    }
}
