//! How often each kind of sink gets a notice.

use std::time::Duration;

use super::outbox::Pacing;
use crate::config::{NamedSink, Sink};

/// As Prometheus does: it repeats a firing alert each minute and lets it expire after four intervals (Prometheus 3.14,
/// `rules/alerting.go`, `resolvedRetention` and `ResendDelay`). The end is repeated for five minutes, for replicas that were
/// unreachable (Alertmanager 0.34, `docs/alerts_api.md`).
const ALERTMANAGER: Pacing = Pacing {
    kind: "alertmanager",
    repeat: Duration::from_secs(60),
    expires_after: Duration::from_secs(240),
    deduplicates: true,
    repeat_end_for: Duration::from_secs(300),
    batch: 64,
    spacing: Duration::ZERO,
};
/// A webhook often notifies people directly, so an alert is repeated only as often as Alertmanager's default
/// `repeat_interval`.
const WEBHOOK: Pacing = Pacing {
    kind: "webhook",
    repeat: Duration::from_hours(4),
    expires_after: Duration::from_hours(12),
    deduplicates: false,
    repeat_end_for: Duration::ZERO,
    batch: 1,
    spacing: Duration::ZERO,
};
/// Slack allows one message a second in a channel.
const SLACK: Pacing = Pacing { kind: "slack", batch: 10, spacing: Duration::from_secs(1), ..WEBHOOK };
/// Discord allows 30 messages a minute in a channel.
const DISCORD: Pacing = Pacing { kind: "discord", batch: 5, spacing: Duration::from_secs(2), ..WEBHOOK };
/// Telegram allows a bot 20 messages a minute in a group.
const TELEGRAM: Pacing = Pacing { kind: "telegram", batch: 5, spacing: Duration::from_secs(3), ..WEBHOOK };
/// `PagerDuty` publishes no number, only 429 with the request to wait.
const PAGERDUTY: Pacing = Pacing { kind: "pagerduty", spacing: Duration::from_millis(500), ..WEBHOOK };

pub(super) fn of(sink: &NamedSink) -> Pacing {
    let pacing = match sink.sink {
        Sink::Webhook(_) | Sink::SecretWebhook(..) => WEBHOOK,
        Sink::Alertmanager { .. } => ALERTMANAGER,
        Sink::Slack(_) => SLACK,
        Sink::Discord(_) => DISCORD,
        Sink::Telegram(_) => TELEGRAM,
        Sink::PagerDuty { .. } => PAGERDUTY,
    };
    Pacing { repeat: sink.reminders.unwrap_or(pacing.repeat), ..pacing }
}
