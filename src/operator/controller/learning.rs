//! Feeds forecasts and anomaly detection on every replica. The leader saves what is learned, and a new process restores it.

use std::{sync::Arc, time::Duration};

use k8s_openapi::ByteString;
use tokio_util::sync::CancellationToken;

use super::context::Context;
use crate::cluster::{
    Failed,
    learned::{self, CAPACITY, Entries},
    watch::Key,
};

/// In milliseconds. The first time is early, so that a missing permission shows soon after an installation.
const FIRST_SAVE: u64 = 30_000;
const SAVE_EVERY: u64 = 900_000;

/// Runs until `stop`. `maps`: the names of the `ConfigMap`s.
pub(super) async fn follow(ctx: Arc<Context>, maps: Vec<String>, stop: CancellationToken) {
    // Nothing is saved before the former state was read, which would be lost.
    let mut restored = false;
    let mut due = ctx.clock.mono();
    while stop.run_until_cancelled(tokio::time::sleep(Duration::from_secs(1))).await.is_some() {
        let now = ctx.clock.mono();
        if ctx.stores.waiting().is_some() {
            continue;
        }
        if now >= due && !restored {
            restored = restore(&ctx, &maps).await.inspect_err(|error| tracing::warn!("{error}")).is_ok();
            due = now.plus(FIRST_SAVE);
        } else if now >= due && ctx.leads() {
            save(&ctx, &maps).await;
            due = now.plus(SAVE_EVERY);
        }
        sample(&ctx).await;
    }
    if restored && ctx.leads() {
        // The lease is released only afterwards.
        let _ = tokio::time::timeout(Duration::from_secs(2), save(&ctx, &maps)).await;
    }
}

async fn sample(ctx: &Context) {
    let policies = ctx.fleet().evaluated();
    for policy in policies {
        let now = ctx.now();
        if ctx.foresight.lock().observe(&mut ctx.fleet(), &policy, now) {
            let key = Key::of(&policy);
            ctx.queues.policies.push(key, now.mono);
        }
        tokio::task::yield_now().await;
    }
    let (mut foresight, now) = (ctx.foresight.lock(), ctx.now());
    foresight.retain(|key| ctx.stores.policies.get(&key.namespace, &key.name).is_some());
    let fleet = ctx.fleet();
    for network in fleet.networks().iter().filter_map(|plan| fleet.network(&plan.name, now.mono)) {
        foresight.observe_network(&network, now.wall);
    }
}

async fn restore(ctx: &Context, maps: &[String]) -> Result<(), Failed> {
    for map in maps {
        for (entry, saved) in learned::read(&ctx.clients.reader, &ctx.installation.namespace, map).await? {
            let key = entry.split_once('_').map(|(namespace, name)| Key::new(namespace, name));
            if !key.is_some_and(|key| ctx.foresight.lock().restore(key, &saved.0)) {
                tracing::warn!(
                    map,
                    entry,
                    "the learned state is unreadable: learning starts over for this policy"
                );
            }
        }
    }
    Ok(())
}

async fn save(ctx: &Context, maps: &[String]) {
    let mut left = ctx.fleet().policies();
    for map in maps {
        let (mut entries, mut room) = (Entries::new(), CAPACITY);
        left.retain(|key| {
            let Some(saved) = ctx.foresight.lock().save(key) else { return false };
            let entry = format!("{}_{}", key.namespace, key.name);
            let Some(rest) = room.checked_sub(saved.len() + 2 * entry.len()).filter(|_| entry.len() <= 253) else {
                return true;
            };
            room = rest;
            entries.insert(entry, ByteString(saved));
            false
        });
        if let Err(error) = learned::write(&ctx.clients.actuator, &ctx.installation.namespace, map, &entries).await
        {
            tracing::warn!(map, "{error}");
        }
    }
    if !maps.is_empty() && !left.is_empty() {
        tracing::warn!(
            policies = left.len(),
            "the learned state does not fit, and is lost at a restart: raise learnedConfigMaps"
        );
    }
}
