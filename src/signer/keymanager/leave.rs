//! Removes the key from a client: deletes it, stores its history, ends the client's process and checks the next one.

use std::time::Duration;

use super::{
    api::{ApiError, Deleted, TIMEOUT},
    supervisor::Supervisor,
};
use crate::client::{Process, end, lives, processes};

/// Timeout of a deletion after the client was killed. The answer has the key's whole history, which can take longer than the
/// usual timeout in every attempt.
const EXPORT: Duration = Duration::from_secs(30);
/// How long the process after a killed one may take to open its API (milliseconds). No other member signs meanwhile: the
/// signing term is not sealed.
const START: u64 = 60_000;

/// The progress of the removal.
#[derive(Debug, Default)]
pub struct Removal {
    /// The client's processes at the time of the deletion; none before it. They may still have the key in memory.
    before: Option<Vec<Process>>,
    /// Whether the client was killed because the deletion failed.
    killed: bool,
    /// Since when a process runs again after that (milliseconds).
    restarted: Option<u64>,
    /// The processes after the restart.
    after: Vec<Process>,
    /// Since when they do not list the key (milliseconds).
    without: Option<u64>,
    /// Whether a new process had the key again. Then nothing is sealed.
    unexpected_identity: bool,
}

impl Supervisor<'_> {
    /// Deletes the key, and immediately stores its slashing protection history.
    pub(super) async fn take_out(&self) -> Result<(), String> {
        self.store(self.manager.take_out(&self.key).await)
    }

    fn store(&self, answer: Result<Deleted, ApiError>) -> Result<(), String> {
        match answer.map_err(|error| error.to_string())? {
            Deleted::Known(history) => self
                .exports
                .keep(&history)
                .map_err(|error| format!("failed to store the key's history, so nothing is sealed: {error}")),
            Deleted::NotFound => Ok(()),
        }
    }

    /// Whether it is certain that the client no longer has the key.
    pub(super) async fn leave(&self, leaving: &mut Removal, late: bool, now: u64) -> Result<bool, String> {
        let running = self.options.client.as_deref().map(processes).transpose();
        let running = running.map_err(|error| format!("failed to list the client's processes: {error}"))?;
        let Some(running) = running else {
            self.take_out().await?;
            return Err(
                "the key is deleted, but without a restart the client may still have it: name the client's \
                        program with --client, or delete the pod"
                    .into(),
            );
        };
        let Some(before) = leaving.before.clone() else {
            leaving.restarted = (leaving.killed && !running.is_empty()).then(|| leaving.restarted.unwrap_or(now));
            let answer =
                self.manager.take_out_within(&self.key, if leaving.killed { EXPORT } else { TIMEOUT }).await;
            let is_starting = matches!(answer, Err(ApiError::Silent(_)))
                && leaving.restarted.is_some_and(|since| now.saturating_sub(since) < START);
            if let Err(why) = self.store(answer) {
                // The client does not answer, or with an error: end it anyway.
                if late && !is_starting {
                    (leaving.killed, leaving.restarted) = (true, None);
                    for one in running {
                        let _ = end(one, true);
                    }
                }
                return Err(why);
            }
            // All of these processes may have the key in memory.
            leaving.before = Some(processes_or(self.options.client.as_deref(), running));
            return Ok(false);
        };
        if leaving.unexpected_identity {
            self.take_out().await?;
            return Err(
                "the client had the key again after a restart: remove the key from the client's own folders. The \
                        signing term is not sealed: delete the pod, so that its end can be proven"
                    .into(),
            );
        }
        if before.is_empty() {
            return Err(
                "the client answers, but no process with its name is visible: share the process namespace of the pod \
                        (shareProcessNamespace), and name the client's program with --client"
                    .into(),
            );
        }
        let alive: Vec<_> = before.iter().copied().filter(|one| lives(*one)).collect();
        if !alive.is_empty() {
            for one in alive {
                end(one, late).map_err(|error| format!("failed to end the client: {error}"))?;
            }
            return Ok(false);
        }
        if running.is_empty() || running != leaving.after {
            // A new process may still find the key in its folders: the waiting time begins again.
            (leaving.after, leaving.without) = (running, None);
            return Ok(false);
        }
        match self.manager.lists(&self.key).await {
            Ok(true) => {
                leaving.unexpected_identity = true;
                Ok(false)
            }
            Ok(false) => {
                let without = *leaving.without.get_or_insert(now);
                Ok(now.saturating_sub(without) >= self.options.settle)
            }
            Err(ApiError::Silent(_)) => {
                leaving.without = None;
                Ok(false)
            }
            Err(error) => Err(error.to_string()),
        }
    }
}

/// The client's current processes, together with those of `before`.
fn processes_or(client: Option<&str>, before: Vec<Process>) -> Vec<Process> {
    let now = client.and_then(|name| processes(name).ok()).unwrap_or_default();
    let others = before.into_iter().filter(|one| !now.contains(one)).collect::<Vec<_>>();
    now.into_iter().chain(others).collect()
}
