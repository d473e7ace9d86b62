//! Checks the schema version of the installed CRDs. With CRDs older than this build, Mainstay only observes.

use std::{
    sync::{
        Arc,
        atomic::Ordering::{Relaxed, Release},
    },
    time::Duration,
};

use tokio_util::sync::CancellationToken;

use super::{context::Context, operator::rest, policy, remediation, rotation};
use crate::{
    cluster::{
        approvals,
        schema::{Schema, read_schema},
    },
    server::Gate,
};

/// Interval between schema checks and cleanups.
const EVERY: Duration = Duration::from_secs(60);
/// The interval after a failed check. It is short, because no action is taken until a check succeeds.
const RETRY: Duration = Duration::from_secs(4);

/// Periodically checks the schema and the admission policy for approvals; the leader also cleans up.
pub async fn follow(ctx: Arc<Context>, gate: Gate, stop: CancellationToken) {
    loop {
        let found = read_schema(&ctx.clients.reader).await;
        if !matches!(found, Schema::Unknown(_)) {
            // Stored first: no action is taken before `schema_current` is set.
            ctx.known.schema_later.store(found == Schema::Later, Relaxed);
            ctx.known.schema_current.store(matches!(found, Schema::Current | Schema::Later), Release);
        }
        let every = match found {
            Schema::Current | Schema::Later => {
                gate.ready();
                EVERY
            }
            Schema::Older(what) => {
                tracing::warn!(what, "the CRDs are older than this operator: it only observes");
                gate.ready();
                EVERY
            }
            Schema::Missing(what) | Schema::Unknown(what) => {
                gate.waiting(what);
                RETRY
            }
        };
        ctx.known.approvals_guarded.store(
            approvals::guarded(&ctx.clients.reader, &ctx.installation.approval_policy).await.is_some(),
            Relaxed,
        );
        super::alerting::remember_replicas(&ctx).await;
        if ctx.leads() {
            super::old_volumes::sweep(&ctx).await;
            policy::sweep(&ctx).await;
            remediation::unreadable::sweep(&ctx).await;
            rotation::sweep(&ctx).await;
        }
        rest(every, &stop).await;
    }
}
