//! The one loop of all signers whose permission to sign expires with time: it reads the signing record, writes claims and
//! seals, and lets the supervised command or client follow.

use std::time::Duration;

use mainstay_signing::{HandOver, Record, signing::Launcher};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::{
    boot_clock::boot_time,
    counts::Counts,
    member::StartError,
    operator_wait::OperatorWait,
    registry::{Registry, RegistryError},
};

/// The pause before the next read after a write.
const SOON: Duration = Duration::from_millis(20);

/// A command or a client that signs.
pub(super) trait Supervised {
    /// Its name in log messages.
    const NAME: &'static str;

    /// Completes when `act` must not wait for the API server. Cancelling it loses nothing.
    async fn interrupted(&mut self) {
        std::future::pending::<()>().await;
    }

    /// Takes note of a record that was read. Returns whether it has all that it needs to sign in that term.
    fn follow(&mut self, _record: &Record) -> bool {
        true
    }

    /// Follows each read of the record.
    async fn compare_clocks(&mut self, _registry: &impl Registry) {}

    /// Starts, extends or ends signing, as the signing term requires. An error is a message for the log.
    async fn act(&mut self, term: &mut TermState) -> Result<(), String>;

    /// Whether it is certain that it does not sign.
    fn is_idle(&self) -> bool;

    /// How long a shutdown may take from now on; `None` while it has to wait without a limit.
    fn shutdown_timeout(&self) -> Option<Duration>;

    /// Adds to the seal what the next member needs.
    fn sealed(&self, seal: Record) -> Record {
        seal
    }
}

/// The state of the signing term.
#[derive(Debug)]
pub struct TermState {
    /// Decides until when the client may have the key.
    pub launcher: Launcher,
    /// The signing record, as it was read last.
    pub record: Option<Record>,
    pub counts: Counts,
}

impl TermState {
    pub(super) fn show(&self, is_there: bool, needs_help: bool) {
        let epoch = self.record.as_ref().map_or(0, |record| record.term.epoch.0);
        self.counts.stand(is_there, epoch, 0, needs_help);
    }

    /// The record, if it names this pod as the active signer.
    pub fn own(&self) -> Option<&Record> {
        let mine =
            |record: &&Record| record.holder().is_some_and(|holder| holder.pod.uid == self.launcher.me.pod.uid);
        self.record.as_ref().filter(mine)
    }
}

/// Ends after `stop`, after the signing term is sealed, or with [`StartError::Lost`].
pub(super) async fn supervise<S: Supervised>(
    registry: &impl Registry,
    every: Duration,
    mut term: TermState,
    signer: &mut S,
    stop: &CancellationToken,
) -> Result<(), StartError> {
    let (mut stopping, mut deadline, mut pause, mut logged) = (false, None, Duration::ZERO, String::new());
    let mut operator_wait = OperatorWait::default();
    loop {
        // What ends in this iteration is sealed in the next.
        let was_over = term.launcher.over && signer.is_idle();
        let wrote = tokio::select! {
            biased;
            () = stop.cancelled(), if !stopping => {
                info!("shutting down");
                (stopping, term.launcher) = (true, term.launcher.retired());
                None
            }
            () = sleep_until(deadline.unwrap_or_else(Instant::now)), if deadline.is_some() => {
                warn!("failed to seal in time: the next signing term needs proof that this pod has ended");
                return Ok(());
            }
            wrote = exchange(registry, pause, &mut term, signer) => wrote,
        };
        // Also without an answer: the permission to sign expires while the API server is unreachable.
        let error = signer.act(&mut term).await.err();
        if let (Some(Ok(_)), Some(record)) = (&wrote, &term.record) {
            operator_wait.note(record, &term.launcher.me.pod, &term.counts);
        }
        let lost = term.record.as_ref().is_some_and(|record| term.launcher.is_lost(record));
        pause = match wrote {
            None => Duration::ZERO,
            Some(Ok(false)) if was_over => return Ok(()),
            Some(Ok(_)) if lost && error.is_none() && signer.is_idle() => return Err(StartError::Lost),
            Some(Ok(wrote)) => {
                log_change(error.unwrap_or_else(|| record_problem::<S>(&term)), &mut logged);
                if wrote { SOON } else { every }
            }
            Some(Err(error)) => {
                term.counts.api_errors.inc();
                log_change(error.to_string(), &mut logged);
                every
            }
        };
        if stopping && deadline.is_none() {
            deadline = signer.shutdown_timeout().map(|timeout| Instant::now() + timeout);
        }
    }
}

/// Reads the record after a pause, and writes the launcher's change. Returns whether there was one; `None` if interrupted.
async fn exchange(
    registry: &impl Registry,
    pause: Duration,
    term: &mut TermState,
    signer: &mut impl Supervised,
) -> Option<Result<bool, RegistryError>> {
    if !pause.is_zero() {
        unless_interrupted(signer, sleep(pause)).await?;
    }
    // Taken before the request: if the time limit counted from the answer, it would be too long by the request's duration.
    let sent = boot_time();
    let seen = match unless_interrupted(signer, registry.read()).await? {
        Ok(seen) => seen,
        Err(error) => return Some(Err(error)),
    };
    let Some(record) = &seen.record else { return Some(Ok(false)) };
    // The decision takes effect before the write, whose outcome may stay unknown.
    let (launcher, change) = term.launcher.seen(record, sent);
    (term.launcher, term.record) = (launcher, Some(record.clone()));
    // A term that is not claimed alerts the operators, and can move to another member at once. A seal is never held back.
    let is_fit = signer.follow(record);
    signer.compare_clocks(registry).await;
    let Some(change) = change.filter(|change| is_fit || change.sealed.is_some()) else { return Some(Ok(false)) };
    let change = if change.sealed.is_some() { signer.sealed(change) } else { change };
    Some(match unless_interrupted(signer, registry.write(&seen, &change)).await? {
        Ok(_) | Err(RegistryError::Conflict) => Ok(true),
        Err(error) => Err(error),
    })
}

async fn unless_interrupted<T>(signer: &mut impl Supervised, work: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        () = signer.interrupted() => None,
        done = work => Some(done),
    }
}

/// Empty if there is none.
fn record_problem<S: Supervised>(term: &TermState) -> String {
    let fits =
        |record: &Record| matches!(record.hand_over, HandOver::Launcher(kept, _) if kept == term.launcher.keeps);
    if term.record.is_none() {
        "this identity has no signing record: run `mainstay init` or `mainstay adopt`".into()
    } else if term.own().is_none_or(fits) {
        String::new()
    } else {
        format!("the handover of this FailoverGroup needs another signer than this one for {}", S::NAME)
    }
}

fn log_change(problem: String, logged: &mut String) {
    if problem != *logged && !problem.is_empty() {
        warn!("{problem}");
    } else if problem != *logged {
        info!("resolved: {logged}");
    }
    *logged = problem;
}
