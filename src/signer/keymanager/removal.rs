//! Removes the keys from a client: deletes them, stores their histories, ends the client's process and checks the next one.

use std::{collections::BTreeSet, time::Duration};

use mainstay_signing::{key_set::name_keys, watermark::Watermark};

use super::{
    api::{ApiError, Deleted, TIMEOUT},
    interchange::Interchange,
    supervisor::Supervisor,
};
use crate::client::{Process, end, lives, processes};

/// Timeout of a deletion before an import, or after the client was killed. The answer has the key's whole history, which can
/// take longer than the usual timeout in every attempt.
pub(super) const EXPORT: Duration = Duration::from_secs(30);
/// How long the process after a killed one may take to open its API (milliseconds). No other member signs meanwhile: the
/// signing term is not sealed.
const START: u64 = 60_000;
/// How much longer for each further key that it still has to decrypt (milliseconds).
const START_PER_KEY: u64 = 2_000;

/// Why a key was not deleted.
pub(super) struct Failure {
    pub why: String,
    /// Whether the client did not answer.
    is_silent: bool,
}

/// The progress of the removal.
#[derive(Debug, Default)]
pub struct Removal {
    /// The keys whose deletion is not confirmed yet, or whose history is not stored; none before the first attempt.
    remaining: Option<BTreeSet<String>>,
    /// The client's processes at the time of the last deletion; none before it. They may still have keys in memory.
    before: Option<Vec<Process>>,
    /// Whether the client was killed because the deletion failed.
    killed: bool,
    /// Since when a process runs again after that (milliseconds).
    restarted: Option<u64>,
    /// The processes after the restart.
    after: Vec<Process>,
    /// Since when they list none of the keys (milliseconds).
    without: Option<u64>,
    /// Whether a new process had a key again. Then nothing is sealed.
    unexpected_identity: bool,
}

impl Supervisor<'_> {
    /// Deletes keys, and immediately stores the slashing protection history of each. Those that failed stay in `keys`. One
    /// that the client refuses does not keep the others signing.
    pub(super) async fn delete_keys(
        &mut self,
        keys: &mut BTreeSet<String>,
        within: Duration,
    ) -> Result<(), Failure> {
        let mut outcome = Ok(());
        for key in keys.clone() {
            let answer = self.manager.take_out_within(&key, within).await;
            let is_silent = matches!(answer, Err(ApiError::Silent(_)));
            match self.store(&key, answer) {
                Ok(_) => drop(keys.remove(&key)),
                Err(why) => {
                    let why = format!("failed to delete {} from the client: {why}", name_keys([&key]));
                    outcome = outcome.and(Err(Failure { why, is_silent }));
                }
            }
            // Every further key would wait for its timeout, too.
            if is_silent {
                break;
            }
        }
        outcome
    }

    /// Returns the watermark of the client's history, as far as that can be read.
    pub(super) fn store(&mut self, key: &str, answer: Result<Deleted, ApiError>) -> Result<Watermark, String> {
        let Deleted::Known(history) = answer.map_err(|error| error.to_string())? else {
            return Ok(Watermark::default());
        };
        (self.histories.open(key).and_then(|exports| exports.keep(&history)))
            .map_err(|error| format!("failed to store the key's history, so nothing is sealed: {error}"))?;
        let Ok(export) = Interchange::read(history.as_bytes()) else { return Ok(Watermark::default()) };
        self.watermarks.note_export(key, export.watermark(key), &export.genesis_validators_root);
        Ok(export.watermark(key))
    }

    /// Whether it is certain that the client no longer has any of the keys.
    pub(super) async fn remove_keys(
        &mut self,
        removal: &mut Removal,
        is_overdue: bool,
        now: u64,
    ) -> Result<bool, String> {
        let running = self.options.client.as_deref().map(processes).transpose();
        let running = running.map_err(|error| format!("failed to list the client's processes: {error}"))?;
        let remaining = removal.remaining.get_or_insert_with(|| self.guarded.clone());
        let Some(running) = running else {
            self.delete_keys(remaining, TIMEOUT).await.map_err(|failure| failure.why)?;
            self.delete_returned_keys().await?;
            return Err(
                "the key is deleted, but without a restart the client may still have it: name the client's \
                        program with --client, or delete the pod"
                    .into(),
            );
        };
        let Some(before) = removal.before.clone() else {
            removal.restarted = (removal.killed && !running.is_empty()).then(|| removal.restarted.unwrap_or(now));
            let further_keys = remaining.len().saturating_sub(1) as u64;
            if let Err(failure) = self.delete_keys(remaining, if removal.killed { EXPORT } else { TIMEOUT }).await
            {
                let start = START + START_PER_KEY * further_keys;
                let is_starting =
                    failure.is_silent && removal.restarted.is_some_and(|since| now.saturating_sub(since) < start);
                // The client does not answer, or with an error: end it anyway.
                if is_overdue && !is_starting {
                    (removal.killed, removal.restarted) = (true, None);
                    for one in running {
                        let _ = end(one, true);
                    }
                }
                return Err(failure.why);
            }
            // All of these processes may have keys in memory.
            removal.before = Some(processes_or(self.options.client.as_deref(), running));
            return Ok(false);
        };
        if removal.unexpected_identity {
            self.delete_returned_keys().await?;
            return Err(
                "the client had a key again after a restart: remove the key from the client's own folders. The \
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
                end(one, is_overdue).map_err(|error| format!("failed to end the client: {error}"))?;
            }
            return Ok(false);
        }
        if running.is_empty() || running != removal.after {
            // A new process may still find the key in its folders: the waiting time begins again.
            (removal.after, removal.without) = (running, None);
            return Ok(false);
        }
        match self.manager.list_keys().await {
            Ok(listed) if !listed.is_disjoint(&self.guarded) => {
                removal.unexpected_identity = true;
                Ok(false)
            }
            Ok(_) => {
                let without = *removal.without.get_or_insert(now);
                Ok(now.saturating_sub(without) >= self.options.settle)
            }
            Err(ApiError::Silent(_)) => {
                removal.without = None;
                Ok(false)
            }
            Err(error) => Err(error.to_string()),
        }
    }

    async fn delete_returned_keys(&mut self) -> Result<(), String> {
        let listed = self.manager.list_keys().await.map_err(|error| error.to_string())?;
        self.delete_keys(&mut (&listed & &self.guarded), TIMEOUT).await.map_err(|failure| failure.why)
    }
}

/// The client's current processes, together with those of `before`.
fn processes_or(client: Option<&str>, before: Vec<Process>) -> Vec<Process> {
    let now = client.and_then(|name| processes(name).ok()).unwrap_or_default();
    let others = before.into_iter().filter(|one| !now.contains(one)).collect::<Vec<_>>();
    now.into_iter().chain(others).collect()
}
