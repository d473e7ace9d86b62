//! Sends the alert; `report` repeats it until the target has recovered.

use mainstay_core::remediation::{Observation, Outcome};

use super::{Perform, RunningRemediation};
use crate::{controller::report, notify::Delivery};

pub(super) struct Page;

impl Perform for Page {
    async fn act(running: &RunningRemediation<'_>, _: &str) -> Outcome {
        let alert = report::current_page(running.ctx, &running.object);
        let key = alert.notice.dedupe_key.clone();
        match running
            .ctx
            .notifier
            .fire(&report::owner(&running.key.namespace, &running.object.spec.policy.name), alert)
            .await
        {
            Ok(Delivery::Delivered) => Outcome::Done,
            undelivered => {
                running.ctx.notifier.end(&key, report::timestamp(running.ctx.now().wall));
                match undelivered {
                    Ok(Delivery::GaveUp { why }) => Outcome::Refused(format!("no sink accepted the alert: {why}")),
                    Ok(_) => Outcome::Refused("notify names no configured sink: the alert was not sent".into()),
                    Err(_) => Outcome::Unknown("the notifier stopped before it reported the delivery".into()),
                }
            }
        }
    }

    async fn observe(running: &RunningRemediation<'_>) -> Observation {
        running.observe_health(false)
    }
}
