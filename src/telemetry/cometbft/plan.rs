//! The upgrade that a Cosmos SDK chain has planned: in `x/upgrade` (cosmos-sdk 0.54), or in Celestia's `x/signal`
//! (`celestia/signal/v1/query.proto`), which leaves the plan of `x/upgrade` empty.

use mainstay_core::signal::{Mono, Upgrade, text::identifier};
use serde::Deserialize;

use crate::{
    ask::{AskError, Session},
    number::Decimal,
};

/// The interval for reading it, and for how long a reading is reported if the next ones fail (milliseconds).
const EVERY: u64 = 15_000;
const KEPT: u64 = 60_000;
/// Few chains have `x/signal`, so a node that lacks it is asked again only after this time (milliseconds).
const SIGNAL_AGAIN: u64 = 600_000;

#[derive(Clone, Debug, Default)]
pub(super) struct PlanReader {
    /// The plan, and when it was read.
    read: Option<(Option<Upgrade>, Mono)>,
    lacks_signal_until: Mono,
    has_signal: bool,
}

#[derive(Deserialize)]
struct CurrentPlan {
    plan: Option<Plan>,
}

#[derive(Deserialize)]
struct Plan {
    name: String,
    height: Decimal,
}

#[derive(Deserialize)]
struct PendingUpgrade {
    upgrade: Option<Signalled>,
}

#[derive(Deserialize)]
struct Signalled {
    app_version: Decimal,
    upgrade_height: Decimal,
}

impl PlanReader {
    /// `Some(None)` if the chain has no plan.
    #[expect(clippy::option_option, reason = "as `Reported::upgrade` has it")]
    pub fn latest(&self, now: Mono) -> Option<Option<Upgrade>> {
        self.read.as_ref().filter(|(_, at)| now.since(*at) <= KEPT).map(|(plan, _)| plan.clone())
    }

    pub async fn read(&mut self, session: &Session<'_>, now: Mono) -> Result<(), AskError> {
        if self.read.as_ref().is_some_and(|(_, at)| now.since(*at) < EVERY) {
            return Ok(());
        }
        let current = session.get::<CurrentPlan>("/cosmos/upgrade/v1beta1/current_plan").await;
        let current = current.map(|CurrentPlan { plan }| {
            let plan = plan.filter(|plan| plan.height.0 > 0)?;
            Some(Upgrade { name: identifier(&plan.name), height: plan.height.0, halts: true })
        });
        let is_settled = current.as_ref().map_or_else(AskError::is_silence, Option::is_some);
        let plan = if is_settled || now < self.lacks_signal_until {
            current?
        } else {
            match read_signal(session).await {
                Ok(plan) => {
                    self.has_signal = true;
                    plan
                }
                // An empty `x/upgrade` must not look like the end of a signalled plan.
                Err(error) if self.has_signal => return Err(error),
                Err(_) => {
                    self.lacks_signal_until = now.plus(SIGNAL_AGAIN);
                    current?
                }
            }
        };
        self.read = Some((plan, now));
        Ok(())
    }
}

async fn read_signal(session: &Session<'_>) -> Result<Option<Upgrade>, AskError> {
    let PendingUpgrade { upgrade } = session.get("/signal/v1/upgrade").await?;
    Ok(upgrade.filter(|of| of.upgrade_height.0 > 0).map(|Signalled { app_version, upgrade_height }| Upgrade {
        name: format!("v{}", app_version.0),
        height: upgrade_height.0,
        halts: false,
    }))
}
