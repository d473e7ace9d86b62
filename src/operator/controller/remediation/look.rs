//! The check before each action: live state, guards and approvals.

use futures::future::{join, join3};
use kube::api::ObjectMeta;
use mainstay_core::{
    facts::{Live, PeerView, PodFacts},
    plan::{
        self, Approval, Asked, DecisionContext, Facts, Guard, GuardResult, Hours, Step, all, ledger, ownership,
    },
    policy::Policy,
    remediation::{
        Event,
        entry::{late, unlawful},
    },
    signal::Server,
    snapshot::{PolicySnapshot, Target},
};
use mainstay_resources::{NodeHealthPolicy, NodeRemediation, Phase};

use super::{Error, RunningRemediation};
use crate::{
    cluster::{self, approvals, journal, ledger as ledgers},
    controller::peers::Others,
};

impl RunningRemediation<'_> {
    /// Reads the live state and evaluates the guards.
    pub(super) async fn look(&mut self) -> Result<Event, Error> {
        let (ctx, spec) = (self.ctx, &self.object.spec);
        let is_first = self.phase() == Phase::Pending && !spec.by_hand();
        let proposed = is_first
            .then(|| ctx.known.live_checks.take_passed(&spec.target.uid, self.order.step, ctx.clock.mono()))
            .flatten();
        let was_checked = proposed.is_some();
        let (record, live, stored_policy) = if let Some(live) = proposed {
            (ctx.read_recent_ledger(&spec.network).await, Ok(live), Ok(None))
        } else {
            let record = ledgers::get(&ctx.clients.actuator, &spec.network);
            Box::pin(join3(record, self.read_live(), self.read_policy())).await
        };
        let record = record?;
        if let Some(why) = ownership::owned_by_another(&record, &ctx.installation.name, ctx.now().server) {
            return Err(why.into());
        }
        let locked_at = record.seats.iter().find(|lock| lock.remediation.uid == self.uid).map(|lock| lock.since);
        // Its own concurrency lock must not block it.
        let record = ledger::release(&record, &self.claim(), false, false);
        let live = live?;
        if let PodFacts::Present(pod) = &live.pod {
            self.services = pod.rotation.services();
            self.switch = pod.rotation.switch;
        }
        let now = ctx.now();
        let event = |refused, simulated, approval| Event::Looked {
            pod: live.pod.clone(),
            refused,
            simulated,
            approval,
            now: now.server.0,
        };
        let refuse = |guard, why: String| Ok(event(Some((guard, why)), false, Approval::NotNeeded));
        if self.object.metadata.deletion_timestamp.is_some() {
            return refuse(Guard::Request, "the remediation was deleted".into());
        }
        let Some(snapshot) = self.snapshot() else {
            // No observation will come for which an interrupted step could wait.
            if self.phase() == Phase::Acting && self.has_lost_its_policy() {
                return refuse(Guard::Request, "its policy or Network was deleted".into());
            }
            return refuse(Guard::Conflict, "the policy or its network is gone or invalid".into());
        };
        if let Some(locked_at) = locked_at {
            self.recall_batch(&snapshot, Server(locked_at), now.server);
        }
        if !was_checked {
            self.compare_policies(&snapshot.policy, stored_policy?.as_ref())?;
        }
        let Some(target) = self.target(&snapshot) else {
            return refuse(Guard::Moved, "the pod is no longer a target of the policy".into());
        };
        if let Some(why) = unlawful(&self.object.spec, &snapshot.policy, &target.facts) {
            return refuse(Guard::Request, why);
        }
        if let Some(why) = late(&self.object.spec.action, &live.group) {
            return refuse(Guard::Failover, why);
        }
        let hours = Hours::of(&snapshot.policy, now);
        let round = DecisionContext::new(&snapshot, &ctx.installation.name, record, hours, ctx.own_facts(), now);
        let facts = round.facts(&target, &live);
        let refused = first_held(all(&facts, self.order.step));
        let approval = self.approval(&facts).await?;
        if let Some((guard, why)) = &refused
            && self.phase() == Phase::AwaitingApproval
            && !facts.simulated()
            && Approval::outlasts(&facts, self.order.step, *guard)
        {
            let waiting = match approval {
                Approval::Given | Approval::NotNeeded => Approval::Wanted(why.clone()),
                approval => approval,
            };
            return Ok(event(None, false, waiting));
        }
        if self.phase() == Phase::Acting && refused.is_none() && approval == Approval::NotNeeded {
            self.batch = self.choose_batch(&round, round.limit_batch(self.order.step, &target, &live)).await;
        }
        Ok(event(refused, facts.simulated(), approval))
    }

    async fn read_live(&self) -> Result<Live, cluster::Failed> {
        let (ctx, spec) = (self.ctx, &self.object.spec);
        let services = if self.order.step.is_a_rotation() {
            Some(ctx.list_services(&self.key.namespace).await?)
        } else {
            None
        };
        // Always asked: only the snapshot below shows whether the target is silent.
        let peers = async {
            if plan::guards_of(self.order.step).contains(&Guard::Unconfirmed) {
                Others::default().say(ctx, &spec.policy.uid, &spec.target.uid).await
            } else {
                PeerView::Unread
            }
        };
        let also = cluster::Also { services: services.as_ref(), ..self.also() };
        let live = ctx.read_live(&self.key.namespace, &spec.target.pod, ctx.now().server, also);
        let (peers, live) = join(peers, live).await;
        Ok(Live { peers, ..live? })
    }

    /// The current target. A manual request under a policy that does not act is still blocked by another that does.
    fn target(&self, snapshot: &PolicySnapshot) -> Option<Target> {
        let spec = &self.object.spec;
        let mut target = snapshot.targets.iter().find(|target| target.facts.uid == spec.target.uid)?.clone();
        target.facts.by_hand = spec.by_hand();
        if spec.by_hand() && !snapshot.policy.mode.acts() {
            target.facts.rivals.clone_from(&target.replica.membership.claimed_by);
        }
        Some(target)
    }

    /// Fails while the cached policy is outdated, so that a new mode, pause or limit applies at once.
    pub(super) async fn is_current(&self, policy: &Policy) -> Result<(), Error> {
        Ok(self.compare_policies(policy, self.read_policy().await?.as_ref())?)
    }

    async fn read_policy(&self) -> Result<Option<ObjectMeta>, cluster::Failed> {
        if self.order.step == Step::Page {
            return Ok(None);
        }
        let (actuator, name) = (&self.ctx.clients.actuator, &self.object.spec.policy.name);
        cluster::read_metadata::<NodeHealthPolicy>(actuator, &self.key.namespace, name).await
    }

    fn compare_policies(&self, cached: &Policy, stored: Option<&ObjectMeta>) -> Result<(), String> {
        let is_same = |stored: &ObjectMeta| {
            stored.uid.as_ref() == Some(&cached.id.uid) && stored.generation == Some(cached.generation)
        };
        if self.order.step == Step::Page || stored.is_some_and(is_same) {
            return Ok(());
        }
        Err(format!("policy {} has changed, and the cache is not up to date yet", cached.id.name))
    }

    /// Whether the step is approved, if it needs approval.
    async fn approval(&self, facts: &Facts<'_>) -> Result<Approval, cluster::Failed> {
        let NodeRemediation { spec, .. } = &self.object;
        let asked = Asked {
            step: self.order.step,
            generation: spec.policy.generation,
            rules: &spec.rules,
            requested_by: &spec.requested_by,
        };
        match plan::approval(facts, &asked, &[]) {
            Approval::Wanted(_) => {
                let (actuator, guard) = (&self.ctx.clients.actuator, &self.ctx.installation.approval_policy);
                let given =
                    approvals::given(actuator, guard, &self.key.namespace, (&self.key.name, &self.uid)).await?;
                Ok(plan::approval(facts, &asked, &given))
            }
            approval => Ok(approval),
        }
    }

    /// What the check reads besides the pod.
    fn also(&self) -> cluster::Also<'_> {
        let spec = &self.object.spec;
        let group = spec.action.failover.as_ref().map(|failover| cluster::GroupRef {
            name: &failover.group,
            network: &spec.network,
            pod: &spec.target.uid,
            order: &self.key.name,
        });
        let cron_job = spec.action.job.as_ref().map(|job| (job.cron_job.as_str(), self.uid.as_str()));
        cluster::Also { services: None, only_pod: self.order.step.is_a_rotation(), cron_job, group }
    }

    /// Adds the finalizer that a manual request lacks, so that it cannot be deleted while it runs.
    pub(super) async fn hold(&mut self) -> Result<(), cluster::Failed> {
        if !journal::is_held(&self.object) {
            self.object = journal::hold(&self.ctx.clients.actuator, &self.object).await?;
        }
        Ok(())
    }
}

fn first_held(results: Vec<GuardResult>) -> Option<(Guard, String)> {
    results.into_iter().find_map(|result| Some((result.guard, result.held?.why)))
}
