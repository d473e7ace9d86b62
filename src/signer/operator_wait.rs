//! Only Mainstay's operator begins a signing term. A signer that has waited for that too long says so, because an operator
//! that is down or uninstalled sends no alert.

use std::time::Duration;

use mainstay_signing::{HandOver, Phase, Pod, Progress, Record};
use tokio::time::Instant;
use tracing::{info, warn};

use super::counts::Counts;

/// Longer than a change of the leader, and than the wait for a seal.
const STEP_WITHIN: Duration = Duration::from_secs(30);
/// After `init` or `adopt`, the chain is watched first: on Ethereum for two epochs.
const FIRST_TERM_WITHIN: Duration = Duration::from_mins(15);
const REPEAT_EVERY: Duration = Duration::from_secs(300);
const ADVICE: &str = "Only it begins the next signing term. If it runs, `kubectl describe fog` says what it waits for. If it is \
     down or was uninstalled, start or install it with failover.enabled=true";

/// The record that waits for the operator, and when to report that next.
#[derive(Debug, Default)]
pub(super) struct OperatorWait(Option<(Progress, Instant)>);

impl OperatorWait {
    /// Takes a record that the signer of this pod has just read.
    pub fn note(&mut self, record: &Record, own: &Pod, counts: &Counts) {
        if self.0.take_if(|(waiting, _)| *waiting != record.progress()).is_some() && counts.waits_for().is_some() {
            info!("the signing record has changed: the wait for Mainstay's operator is over");
            counts.set_waiting(None);
        }
        let Some((state, patience)) = find_wait(record, own) else { return };
        let now = Instant::now();
        let (_, due) = self.0.get_or_insert((record.progress(), now + patience));
        if now >= *due {
            *due = now + REPEAT_EVERY;
            let term = record.term.epoch.0;
            let message = format!("waiting for Mainstay's operator: signing term {term} {state}. {ADVICE}");
            warn!("{message}");
            counts.set_waiting(Some(message));
        }
    }
}

/// The state of a term that no signer can move on, and how long it ordinarily lasts.
fn find_wait(record: &Record, own: &Pod) -> Option<(&'static str, Duration)> {
    Some(match (&record.phase, record.hand_over) {
        // These wait for a person.
        _ if record.shut.is_some() => return None,
        (Phase::Revoking { blocked: Some(_), .. }, _) => return None,
        _ if record.awaits_first_term() => ("was begun by an order, and no member signs yet", FIRST_TERM_WITHIN),
        (Phase::Fenced(_), _) => ("has ended, and no member signs", STEP_WITHIN),
        _ if record.sealed.is_some() => ("is sealed, and no member signs", STEP_WITHIN),
        (Phase::Revoking { .. }, HandOver::Launcher(_, timing)) => {
            ("is revoked", STEP_WITHIN + Duration::from_millis(timing.wait()))
        }
        (Phase::Revoking { .. }, _) if record.needs_absence() => ("is revoked", 4 * STEP_WITHIN),
        (Phase::Revoking { .. }, _) => ("is revoked", STEP_WITHIN),
        (Phase::Active(holder), _) if holder.pod.uid == own.uid => return None,
        (Phase::Active(holder), _) if holder.pod.member == own.member => {
            ("belongs to an earlier pod of this member, so this pod does not sign", STEP_WITHIN)
        }
        (Phase::Active(_), _) if record.lowered => ("belongs to a signer that has stopped", STEP_WITHIN),
        (Phase::Active(_), _) => return None,
    })
}
