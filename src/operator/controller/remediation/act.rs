//! Performs each escalation step and maps its outcome.

use mainstay_core::{
    plan::{Step, Switch},
    remediation::{Event, Outcome},
};
use mainstay_resources::{Action, JobAction, RestartMethod};

use super::RunningRemediation;
use crate::{cluster, controller::report, notify::Delivery};

impl RunningRemediation<'_> {
    /// Performs the step once; the state machine handles an unknown outcome.
    pub(super) async fn act(&self, resource_version: &str) -> Event {
        let Action { reroute: _, rejoin: _, restart, job, failover: _, page: _ } = &self.object.spec.action;
        let outcome = match (self.order.step, restart, job) {
            (Step::Restart, Some(restart), _) => self.restart(restart.method, resource_version).await,
            (Step::Job, _, Some(job)) => self.job(job, self.order.within).await,
            (Step::Failover, ..) => self.failover().await,
            (Step::Reroute | Step::Rejoin, ..) => self.rotate(resource_version, self.switch).await,
            _ => self.page().await,
        };
        Event::Acted { outcome, now: self.ctx.now().server.0 }
    }

    async fn restart(&self, method: RestartMethod, resource_version: &str) -> Outcome {
        let spec = &self.object.spec;
        let order = cluster::RestartOrder {
            namespace: self.key.namespace.clone(),
            pod: spec.target.pod.clone(),
            uid: spec.target.uid.clone(),
            resource_version: resource_version.to_owned(),
            method,
        };
        let outcome = cluster::restart(&self.ctx.clients.actuator, &order).await;
        self.answered(outcome)
    }

    async fn job(&self, job: &JobAction, within: u64) -> Outcome {
        let spec = &self.object.spec;
        let order = cluster::JobOrder {
            namespace: self.key.namespace.clone(),
            cron_job: job.cron_job.clone(),
            revision: job.revision.clone(),
            within,
            name: self.key.name.clone(),
            purpose: cluster::Purpose::Remediation {
                uid: self.uid.clone(),
                target: spec.target.pod.clone(),
                slot: spec.target.slot.clone(),
            },
        };
        let outcome = cluster::run_job(&self.ctx.clients.actuator, &order).await;
        self.answered(outcome)
    }

    async fn failover(&self) -> Outcome {
        let Some(given) = self.given() else { return Outcome::Refused("no failover action".into()) };
        let outcome = cluster::order_failover(&self.ctx.clients.actuator, &given).await;
        self.answered(outcome)
    }

    /// Its signing order.
    pub(super) fn given(&self) -> Option<cluster::Given<'_>> {
        let spec = &self.object.spec;
        Some(cluster::Given {
            namespace: &self.key.namespace,
            name: &self.key.name,
            remediation: &self.uid,
            action: spec.action.failover.as_ref()?,
            pod: &spec.target.pod,
            rules: &spec.rules,
            requested_by: &spec.requested_by,
        })
    }

    async fn rotate(&self, resource_version: &str, switch: Switch) -> Outcome {
        let spec = &self.object.spec;
        let order = cluster::RotationOrder {
            namespace: self.key.namespace.clone(),
            pod: spec.target.pod.clone(),
            uid: spec.target.uid.clone(),
            resource_version: resource_version.to_owned(),
            switch,
            serves: self.order.step == Step::Rejoin,
            policy: spec.policy.uid.clone(),
            now: self.ctx.now().server,
        };
        let outcome = cluster::rotate(&self.ctx.clients.actuator, &order).await;
        self.answered(outcome)
    }

    fn answered(&self, outcome: cluster::Outcome) -> Outcome {
        let (step, pod) = (self.order.step.name(), &self.object.spec.target.pod);
        report::effect(&self.ctx.metrics, step, outcome.label());
        tracing::info!(remediation = self.key.name, pod, outcome = outcome.label(), "{step}");
        match outcome {
            cluster::Outcome::Done => Outcome::Done,
            // Gone or changed: the next check finds out which, and whether this remediation may have caused it.
            cluster::Outcome::Gone => Outcome::Moved("the pod is gone".into()),
            cluster::Outcome::Moved(why) => Outcome::Moved(why),
            cluster::Outcome::Blocked(why) | cluster::Outcome::Misconfigured(why) => Outcome::Blocked(why),
            cluster::Outcome::Throttled { retry_after_ms } => {
                Outcome::Blocked(format!("the API server throttles: retry in {retry_after_ms} ms"))
            }
            cluster::Outcome::Refused(why) => Outcome::Refused(why),
            cluster::Outcome::Unknown(why) => Outcome::Unknown(why),
        }
    }

    /// Sends the alert; `report` repeats it until the target has recovered.
    async fn page(&self) -> Outcome {
        let alert = report::page(&self.object);
        let key = alert.notice.dedupe_key.clone();
        match self
            .ctx
            .notifier
            .fire(&report::owner(&self.key.namespace, &self.object.spec.policy.name), alert)
            .await
        {
            Ok(Delivery::Delivered) => Outcome::Done,
            undelivered => {
                self.ctx.notifier.end(&key, report::timestamp(self.ctx.now().wall));
                match undelivered {
                    Ok(Delivery::GaveUp { why }) => Outcome::Refused(format!("no sink accepted the alert: {why}")),
                    Ok(_) => Outcome::Refused("notify names no configured sink: the alert was not sent".into()),
                    Err(_) => Outcome::Unknown("the notifier stopped before it reported the delivery".into()),
                }
            }
        }
    }
}
