//! Which replica sends alerts: the leader, or else a deputy. An outage of the API server ends every lease, while the nodes and the
//! sinks can still be reached.
//!
//! The former leader goes on as the deputy, because it knows what was sent. Another replica steps in if none says that it alerts.
//! A deputy takes no step and writes nothing.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use mainstay_core::{pod::PodView, signal::Mono};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use super::{context::Context, operator::rest, peers};
use crate::server::{ALERTING_PATH, Duty, PeerApi};

const EVERY: Duration = Duration::from_secs(1);
/// A process that was suspended for longer (milliseconds) has outdated observations, and starts over as a follower.
const VALID_FOR: u64 = 5_000;
/// A change of the leader takes less (milliseconds), and so does the return of the caches after an outage.
const ELECTION: u64 = 30_000;

#[derive(Debug, Default)]
pub struct Alerting(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    alerts_until: Mono,
    /// When no replica led although no election explained that.
    leaderless_at: Option<Mono>,
    /// The other replicas, as the API server last listed them.
    replicas: Vec<PodView>,
}

impl Alerting {
    pub fn is_on_duty(&self, now: Mono) -> bool {
        now < self.0.lock().alerts_until
    }

    /// Whether the API server is probably away, or has only just returned.
    pub fn was_leaderless_lately(&self, now: Mono) -> bool {
        self.0.lock().leaderless_at.is_some_and(|at| now.since(at) < ELECTION)
    }
}

pub(super) async fn remember_replicas(ctx: &Context) {
    if let Ok(replicas) = ctx.list_other_replicas().await {
        ctx.known.alerting.0.lock().replicas = replicas;
    }
}

/// Runs until `stop`. `wake` reconciles every object.
pub(super) async fn follow(ctx: Arc<Context>, api: PeerApi, wake: impl Fn(), stop: CancellationToken) {
    let (mut duty, mut led_at, mut looked_at) = (Duty::Follower, ctx.clock.mono(), ctx.clock.mono());
    loop {
        let now = ctx.clock.mono();
        if ctx.lead.is_led(now) || now.since(std::mem::replace(&mut looked_at, now)) >= VALID_FOR {
            (led_at, looked_at) = (now, now);
        }
        let was_on_duty = ctx.known.alerting.is_on_duty(now);
        let is_leaderless = !ctx.lead.is_led(now) && (was_on_duty || now.since(led_at) >= ELECTION);
        // After an outage, the lease of a leader that is gone looks valid until it has run out again.
        let may_be_elected = duty == Duty::Deputy && ctx.known.alerting.was_leaderless_lately(now);
        let next = if ctx.leads() {
            Duty::Leader
        } else if (is_leaderless || may_be_elected) && !does_another_alert(&ctx, was_on_duty).await {
            Duty::Deputy
        } else {
            Duty::Follower
        };
        {
            let mut state = ctx.known.alerting.0.lock();
            state.alerts_until = if next == Duty::Follower { Mono(0) } else { now.plus(VALID_FOR) };
            state.leaderless_at = is_leaderless.then_some(now).or(state.leaderless_at);
        }
        api.set_duty(next);
        if std::mem::replace(&mut duty, next) != next {
            match next {
                Duty::Follower => ctx.notifier.hand_over(),
                Duty::Deputy => {
                    tracing::warn!("no replica holds the leader lease: this one sends alerts, and takes no step");
                    wake();
                }
                Duty::Leader => {}
            }
        }
        rest(EVERY, &stop).await;
    }
}

/// Of two deputies, the one with the smaller name stays.
async fn does_another_alert(ctx: &Context, is_on_duty: bool) -> bool {
    let replicas = ctx.known.alerting.0.lock().replicas.clone();
    let goes_first = async |replica: &PodView| {
        let answer = peers::get(&ctx.probes, replica, ALERTING_PATH).await.ok();
        match answer.and_then(|body| serde_json::from_slice(&body).ok()) {
            Some(Duty::Leader) => true,
            Some(Duty::Deputy) => !is_on_duty || replica.name < ctx.installation.pod,
            Some(Duty::Follower) | None => false,
        }
    };
    join_all(replicas.iter().map(goes_first).collect::<Vec<_>>()).await.contains(&true)
}
