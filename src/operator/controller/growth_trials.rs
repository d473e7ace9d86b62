//! Finds the claims that could not grow, before their disks are full.

use std::collections::BTreeMap;

use kube::Client;
use mainstay_core::{
    facts::Claim,
    plan::steps::Right,
    pod::PodView,
    policy::{GrowStep, Key},
    signal::Mono,
    snapshot::PolicySnapshot,
};
use parking_lot::Mutex;

use super::context::Context;
use crate::cluster::{self, Failed, Outcome, growth_trial::try_growth};

/// For each claim (milliseconds).
const TRIED_EVERY: u64 = 600_000;

#[derive(Debug)]
struct Trial {
    at: Mono,
    step: GrowStep,
    obstacle: Option<String>,
}

/// By policy and claim.
#[derive(Debug, Default)]
pub(super) struct GrowthTrials(Mutex<BTreeMap<Key, BTreeMap<String, Trial>>>);

impl GrowthTrials {
    pub fn forget(&self, policy: &Key) {
        self.0.lock().remove(policy);
    }
}

/// The first that is known. Each call tries one claim at most, so that a large policy is not delayed.
pub(super) async fn find_obstacle(ctx: &Context, snapshot: &PolicySnapshot, now: Mono) -> Option<String> {
    let (policy, key) = (&snapshot.policy, Key::of(&snapshot.policy));
    let mut trials = ctx.known.growth_trials.0.lock().remove(&key).unwrap_or_default();
    let step = policy.escalation.grow.as_ref().filter(|_| ctx.fleet().is_granted(Right::Grow))?;
    let pods = snapshot.targets.iter().map(|target| &*target.pod);
    let claims: BTreeMap<_, _> = pods.filter_map(|pod| Some((policy.chain_claim(pod).ok()?, pod))).collect();
    trials.retain(|claim, trial| claims.contains_key(claim.as_str()) && trial.step == *step);
    let tried_at = |claim: &str| trials.get(claim).map(|trial| trial.at);
    let oldest = claims.into_iter().min_by_key(|(claim, _)| tried_at(claim));
    let due = oldest.filter(|(claim, _)| tried_at(claim).is_none_or(|at| now.since(at) >= TRIED_EVERY));
    if let Some((claim, pod)) = due {
        let known = trials.remove(claim).and_then(|trial| trial.obstacle);
        let obstacle = try_claim(&ctx.clients.actuator, step, pod, claim).await.unwrap_or(known);
        trials.insert(claim.to_owned(), Trial { at: now, step: step.clone(), obstacle });
    }
    let first = trials.values().find_map(|trial| trial.obstacle.clone());
    ctx.known.growth_trials.0.lock().insert(key, trials);
    first
}

async fn try_claim(client: &Client, step: &GrowStep, pod: &PodView, name: &str) -> Result<Option<String>, Failed> {
    let Some(claim) = cluster::read_claim(client, &pod.namespace, name).await? else { return Ok(None) };
    // It is not bound yet, or grows now.
    let Some(from) = claim.capacity.filter(|capacity| claim.request <= *capacity) else { return Ok(None) };
    let template = cluster::read_claim_template(client, pod, name).await?.and_then(|template| template.size());
    let to = match step.find_next_size(&Claim { template, ..claim }, from) {
        Ok(to) => to,
        Err(why) => return Ok(Some(why)),
    };
    match try_growth(client, &pod.namespace, name, to).await {
        Outcome::Done => Ok(None),
        Outcome::Refused(why) => {
            Ok(Some(format!("the API server would not let claim {name} grow to {to}: {why}")))
        }
        outcome => Err(Failed { doing: "try a growth", outcome }),
    }
}
