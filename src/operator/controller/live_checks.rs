//! What the live check before a proposal has found, so that it is not read again at once.

use std::collections::BTreeMap;

use mainstay_core::{
    facts::Live,
    plan::{Guard, Refusal, Step},
    signal::Mono,
};
use parking_lot::Mutex;

/// Milliseconds.
const KEPT: u64 = 60_000;
/// So many refused steps are checked at each reconcile. Each further one adds this to the interval of all (milliseconds).
const FEW: u64 = 20;
const FOR_EACH: u64 = 50;

/// By the uid of the pod.
#[derive(Debug, Default)]
pub(super) struct LiveChecks(Mutex<BTreeMap<String, Check>>);

#[derive(Debug)]
struct Check {
    at: Mono,
    step: Step,
    result: Result<Live, Refusal>,
}

impl LiveChecks {
    pub fn note(&self, pod: &str, step: Step, result: Result<Live, Refusal>, now: Mono) {
        let mut all = self.0.lock();
        all.retain(|_, check| now.since(check.at) < KEPT);
        all.insert(pod.to_owned(), Check { at: now, step, result });
    }

    /// For the check before the lock. Another one follows before the step.
    pub fn take_passed(&self, pod: &str, step: Step, now: Mono) -> Option<Live> {
        self.0.lock().remove(pod).filter(|check| check.step == step && now.since(check.at) < KEPT)?.result.ok()
    }

    /// A refusal that is likely to last, as those of all pods on lost machines do.
    pub fn find_refusal(&self, pod: &str, step: Step, now: Mono) -> Option<Refusal> {
        let all = self.0.lock();
        let valid_for = ((all.len() as u64).saturating_sub(FEW) * FOR_EACH).min(KEPT);
        let refusal = all
            .get(pod)
            .filter(|check| check.step == step && now.since(check.at) < valid_for)?
            .result
            .as_ref()
            .err()?;
        matches!(refusal.guard, Guard::NodeUnfit | Guard::Rollout | Guard::Rotation | Guard::EmergencyStop)
            .then(|| refusal.clone())
    }
}
