//! Reports the state of each network, sends alerts about stalled chains, and releases orphaned concurrency locks.

use std::sync::Arc;

use mainstay_core::{
    plan::{ledger, ownership},
    remediation::End,
    signal::Server,
};
use mainstay_resources::{NetworkLedgerSpec, Phase, RemediationRef};

use super::{context::Context, report};
use crate::cluster::{journal, ledger as ledgers};

/// Interval between reconciles of a network (milliseconds).
const TICK: u64 = 30_000;

/// Reconciles one network. Returns after how long to do so again (milliseconds).
pub async fn reconcile(ctx: Arc<Context>, name: String) -> Option<u64> {
    if !ctx.alerts() {
        return None;
    }
    let now = ctx.now();
    if ctx.is_of_another_shard(&name) {
        ctx.notifier.end_all(&report::network_owner(&name), now.wall.timestamp());
        return ctx.stores.networks.get("", &name).map(|_| TICK);
    }
    let Some(object) = ctx.stores.networks.get("", &name) else {
        let Some(invalid) = ctx.stores.networks.unreadable("", &name) else {
            ctx.notifier.end_all(&report::network_owner(&name), now.wall.timestamp());
            return None;
        };
        // Its allowed namespaces are unknown: only its owner, or an installation for all namespaces, writes its status.
        if ctx.installation.namespaces.is_empty() || owns(&ctx, &name).await {
            report::unreadable_network(&ctx, &invalid, now).await;
        }
        return Some(TICK);
    };
    let object = ctx.reports.complete_network(&name, object);
    let Some(snapshot) = ctx.fleet().network(&name, now.mono) else {
        report::invalid_network(&ctx, &object, now);
        return Some(TICK);
    };
    if !ctx.installation.looks_after_any(&snapshot.plan.allowed_namespaces) {
        return None;
    }
    if !ctx.leads() {
        if !ctx.is_foreign(&name) {
            report::network(&ctx, &object, &snapshot, now).await;
        }
        return Some(TICK);
    }
    let known = ctx.known.ledger(&name);
    let claim = |record: &NetworkLedgerSpec| {
        let settled = ledger::settled(record, now.server);
        // The waiting period after an uninstall starts when `retired_at` is written, not at each reconcile.
        if settled.retired_at == record.retired_at {
            ownership::claim(&settled, &ctx.installation.name, now.server)
        } else {
            Ok(settled)
        }
    };
    let record = match ledgers::repair_and_swap(&ctx.clients.actuator, &name, &known, claim).await {
        Ok(stored) if stored.spec.retired_at > 0 => return Some(TICK),
        Ok(stored) => {
            ctx.set_foreign(&name, false);
            ctx.known.set_ledger(&name, &stored);
            stored.spec
        }
        // Only its owner writes the status: two writers would overwrite each other endlessly.
        Err(ledgers::SwapError::Refused(why)) => {
            ctx.set_foreign(&name, true);
            tracing::debug!(network = name, why, "skipped: the network belongs to another installation");
            return Some(TICK);
        }
        Err(error) => {
            tracing::warn!(network = name, %error, "could not read the ledger");
            report::reconcile_error(&ctx.metrics, "network", "read");
            if known.spec.installation == ctx.installation.name && !ctx.is_foreign(&name) {
                report::network(&ctx, &object, &snapshot, now).await;
            }
            return Some(TICK);
        }
    };
    report::network(&ctx, &object, &snapshot, now).await;
    reclaim(&ctx, &name, &record).await;
    Some(TICK)
}

async fn owns(ctx: &Context, network: &str) -> bool {
    let record = ledgers::get(&ctx.clients.actuator, network).await;
    record.is_ok_and(|record| record.installation == ctx.installation.name)
}

/// Releases orphaned concurrency locks, but only after a live read shows that the remediation has ended or is gone.
async fn reclaim(ctx: &Context, network: &str, record: &NetworkLedgerSpec) {
    let ended = |held_by: &RemediationRef| {
        let known = ctx.stores.remediations.get(&held_by.namespace, &held_by.name);
        // While it has its finalizer, the remediation releases the lock itself.
        // One that is not in the cache is gone, or so new that only the live read finds it.
        known.is_none_or(|known| {
            let same = known.metadata.uid.as_ref() == Some(&held_by.uid);
            same && known.phase().is_final() && !journal::is_held(&known)
        })
    };
    for lock in ledger::doubtful(record, ctx.now().server, ended) {
        let held_by = &lock.remediation;
        let mut acted_at = None;
        let end = match journal::get(&ctx.clients.actuator, &held_by.namespace, &held_by.name).await {
            Ok(Some(live)) if live.metadata.uid.as_ref() == Some(&held_by.uid) => match live.phase() {
                Phase::Pending | Phase::AwaitingApproval | Phase::Acting | Phase::Verifying => continue,
                phase @ (Phase::Succeeded
                | Phase::Failed
                | Phase::Superseded
                | Phase::Withdrawn
                | Phase::DryRun) => {
                    let status = live.status.unwrap_or_default();
                    acted_at = status.acted_at.map(Server);
                    End::of(phase, &status.reason, status.acted_at)
                }
            },
            // Gone, and what it did is unknown: the budget stays spent.
            Ok(_) => End::of(Phase::Failed, "Gone", None),
            Err(_) => continue,
        };
        let claim = ledger::Claim { acted_at, ..ledger::Claim::of(lock) };
        let release = |record: &_| {
            Ok::<_, std::convert::Infallible>(ledger::release(record, &claim, end.acted, end.exhausted))
        };
        match ctx.swap_ledger(network, release).await {
            // No warning: this also overtakes an executor that is about to release it.
            Ok(_) => {
                tracing::info!(network, slot = lock.slot, "released the lock of a remediation that has ended");
            }
            Err(error) => tracing::warn!(network, slot = lock.slot, %error, "could not release an orphaned lock"),
        }
    }
}
