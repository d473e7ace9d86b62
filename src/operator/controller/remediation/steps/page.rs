//! Sends the alert; `report` repeats it until the target has recovered.

use mainstay_core::remediation::Outcome;

use super::RunningRemediation;
use crate::{controller::report, notify::Delivery};

pub(super) async fn act(running: &RunningRemediation<'_>) -> Outcome {
    let alert = report::current_page(running.ctx, &running.object);
    let key = alert.notice.dedupe_key.clone();
    let owner = report::owner(&running.key.namespace, &running.object.spec.policy.name);
    match running.ctx.notifier.fire(&owner, alert).await {
        Ok(Delivery::Delivered) => Outcome::Done,
        undelivered => {
            running.ctx.notifier.end(&key, running.ctx.now().wall.timestamp());
            match undelivered {
                Ok(Delivery::GaveUp { why }) => Outcome::Refused(format!("no sink accepted the alert: {why}")),
                Ok(_) => Outcome::Refused(
                    "the alert was not sent: notify names no configured sink that takes this page".into(),
                ),
                Err(_) => Outcome::Unknown("the notifier stopped before it reported the delivery".into()),
            }
        }
    }
}
