//! Failover of signers: for each group, everything is observed, a pure function decides, and the decision is applied and
//! shown. Operator processes share no state but the record: if two act at once, each writes it with the version that it
//! read.

mod absence;
mod adoption_head;
mod alerts;
mod apply;
mod beacon_clock;
mod fence;
mod former_signers;
mod key_check;
mod key_use;
mod memory;
mod migration;
mod missing_keys;
mod names;
mod observe;
mod orphans;
mod renewal;
mod signatures;
mod signer_metrics;
mod signer_reports;
mod sites;
mod state;
mod status;
mod triggers;

use std::sync::Arc;

use mainstay_resources::FailoverGroup;
use mainstay_signing::{
    decide,
    status::{RETRY, State, Status, TICK},
};

use super::report;
use crate::cluster::{Failed, Outcome, watch::Key};
use apply::Applied;
use observe::Observation;
pub use sites::Site;
pub use state::Controller;

/// Writes in one reconcile. A whole failover takes four, and up to three more where a Service or a job has to follow.
const STEPS: usize = 10;

impl Controller {
    /// Reconciles one group. Returns when it wants to be reconciled again (milliseconds).
    pub async fn reconcile(self: Arc<Self>, key: Key) -> Option<u64> {
        let ctx = &self.ctx;
        if !ctx.leads() {
            // The memory would be outdated: it misses what happens until this process leads again.
            let silent_since = self.recall(&key).silent_since;
            self.forget(&key);
            return alerts::update_without_leader(&self, &key, silent_since);
        }
        if key.name == orphans::NO_GROUP {
            return orphans::answer_orders(&self, &key.namespace).await;
        }
        let groups = &ctx.stores.failover.as_ref()?.groups;
        let Some(group) = groups.get(&key.namespace, &key.name) else {
            if let Some(invalid) = groups.unreadable(&key.namespace, &key.name) {
                report::unreadable_group(ctx, &invalid, ctx.now()).await;
                alerts::unreadable(&self, &key, &invalid.why);
                return Some(TICK);
            }
            return orphans::clean_up(&self, &key).await;
        };
        if super::uninstall::report(ctx, &group).await {
            return Some(TICK);
        }
        // The installation that owns the network shows the status and answers the orders.
        if ctx.is_foreign(&group.spec.network) {
            return Some(TICK);
        }
        let mut memory = self.recall(&key);
        memory.group = Some(Arc::clone(&group));
        let shown = group.status.as_ref().map_or(&[][..], |status| &status.conditions);
        memory.double_signed = report::double_signed(ctx, &group.metadata, shown);
        key_use::ask(ctx, &self.keys, &group, &mut memory, key_use::Occasion::Routine).await;
        let known = memory.key.clone();
        let mut seen = None;
        let mut status = self.advance(&group, &mut memory, &mut seen).await;
        migration::excuse_former_key(&self, &group, seen.as_ref(), &mut memory);
        let mut unnoticed = None;
        if let (Ok(Status { state: State::NotBegun, message }), Some(seen)) = (&mut status, &seen)
            && let Some(step) = migration::follow(ctx, &group, seen, &mut memory.former_validator).await
        {
            unnoticed = step
                .has_stopped
                .then(|| (alerts::MIGRATION, format!("the former validator has stopped. {}", step.text)));
            *message = step.text;
        }
        let record = seen.as_ref().and_then(Observation::record);
        memory.signs_again_at = None;
        if let Some(record) = record {
            let floor = memory.resumes_above.max(record.floor.0);
            ctx.known.signing_floors.lock().insert(key.clone(), (record.term.epoch.0, floor));
            let head =
                seen.as_ref().and_then(|seen| seen.facts.head).filter(|_| group.spec.handover.gate.is_some());
            if let Ok(Status { state: State::Held, message }) = &mut status
                && let Some(wait) = head.and_then(|head| memory.note_wait_for_floor(head.0, floor))
            {
                unnoticed = Some((alerts::NO_SIGNATURES, wait.clone()));
                *message = wait;
            }
        }
        key_use::warn(ctx, &group, &known, &memory.key, &memory.who_signs(&group, record, &status)).await;
        // Only while no failover is in progress: nodes may take their time to answer.
        let is_held = status.as_ref().is_ok_and(|status| status.state == State::Held);
        match seen.as_ref().zip(record).filter(|_| is_held) {
            Some((seen, record)) => memory.signatures.ask(ctx, &group, seen, record).await,
            None => memory.signatures = signatures::Signatures::default(),
        }
        let signer = seen.as_ref().and_then(|seen| seen.pods.iter().find(|(_, pod)| seen.is_active(pod)));
        if memory.signatures.are_on_chain == Some(false)
            && signer.is_some_and(|(_, pod)| !alerts::is_noticed_by_policy(ctx, &group, pod))
        {
            let text = "the chain shows no signatures of its key: read the logs of the active member";
            unnoticed = Some((alerts::NO_SIGNATURES, text.into()));
        }
        let now = ctx.clock.mono();
        let due = memory.unnoticed.as_ref().map(|(due, _)| *due);
        memory.unnoticed = unnoticed.map(|(patience, text)| (due.unwrap_or_else(|| now.plus(patience)), text));
        if let Some(seen) = seen.as_ref().filter(|_| group.spec.handover.gate.is_some() && is_held) {
            observe::allowed_misses(&self, seen, &mut memory).await;
            memory.signer_reports.ask(ctx, seen).await;
        }
        // Also before the first term, which then begins with a renewal.
        if let (Some(seen), Ok(Status { state: State::Held | State::NotBegun, .. })) = (&seen, &status)
            && group.spec.handover.gate.is_some()
        {
            memory.renewal.ask(ctx, &group, seen).await;
        }
        if let Some(seen) = seen.as_ref().filter(|_| group.spec.handover.keymanager.is_some() && is_held) {
            memory.missing_keys.ask(ctx, seen).await;
        }
        // Without a record it is unknown which member is a standby.
        memory.not_restarted =
            record.and(seen.as_ref()).and_then(|seen| former_signers::find_not_restarted(ctx, seen));
        alerts::update(&self, &key, &group, record, &status, &mut memory);
        self.remember(&key, memory.clone());
        // After the alerts: a page is read later, and an old height would disable the key again.
        if let (Ok(status), Some(seen)) = (&mut status, &seen) {
            adoption_head::fill_in(ctx, &group, seen, &mut status.message).await;
        }
        status::show(&self, &group, seen.as_ref(), &memory, &status).await;
        let pause = self.find_pause(&key, status);
        Some(if group.has_sites() { pause.min(sites::READ_EVERY) } else { pause })
    }

    /// Until the next reconcile (milliseconds). Logs and counts a failure.
    fn find_pause(&self, key: &Key, status: Result<Status, Failed>) -> u64 {
        let (pause, problem) = match status {
            Ok(Status { state, message }) => (state.pause(), state.is_invalid().then_some(message)),
            // Another writer was faster: its record is read at once.
            Err(Failed { outcome: Outcome::Moved(_), .. }) => (State::Changing.pause(), None),
            Err(error) => (RETRY, Some(error.to_string())),
        };
        if let Some(why) = problem {
            tracing::warn!(
                group = key.name,
                namespace = key.namespace,
                why,
                "failed to reconcile a failover group"
            );
            report::reconcile_error(&self.ctx.metrics, "failover", "read");
        }
        pause
    }

    /// Observes, decides and applies until there is nothing to do now. `seen` is what was observed last.
    async fn advance(
        &self,
        group: &FailoverGroup,
        memory: &mut memory::Watched,
        seen: &mut Option<Observation>,
    ) -> Result<Status, Failed> {
        let mut written = None;
        for _ in 0..STEPS {
            let reads = observe::read_group(self, group, written.take(), memory).await?;
            if let Some(occasion) = reads.key_occasion() {
                key_use::ask(&self.ctx, &self.keys, group, memory, occasion).await;
            }
            observe::update_memory(self, group, &reads, memory);
            let observed = seen.insert(observe::observe(self, group, memory, reads).await?);
            let decision = decide(&observed.facts);
            if let Some(site) = self.find_site(group) {
                site.report(&self.ctx, group, observed, &decision, &mut memory.sites).await?;
            }
            match apply::apply(self, group, observed, decision).await? {
                Applied::Rest(status) => return Ok(status),
                Applied::Again(identity) => written = identity,
            }
        }
        Ok(Status::new(State::Changing, ""))
    }
}
