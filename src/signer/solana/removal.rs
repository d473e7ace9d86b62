//! Removes the staked identity from a validator: ends its votes, sets the unstaked one, and reads the tower once it no longer changes.

use super::{memory::Files, supervisor::Supervisor};
use crate::client::{end, processes};

/// Twice the preset's `warmUp` (milliseconds). A start that takes longer hangs, and would keep the term unsealed for ever.
const LONGEST_START: u64 = 3_600_000;

fn may_be_starting(killed_at: Option<u64>, now: u64) -> bool {
    killed_at.is_some_and(|at| now.saturating_sub(at) < LONGEST_START)
}

impl Supervisor<'_> {
    /// The final vote state, once it is certain that the validator no longer votes with the identity.
    pub(super) async fn remove_identity(
        &mut self,
        unchanged_since: &mut Option<(Files, u64)>,
        is_overdue: bool,
        now: u64,
    ) -> Result<Option<Files>, String> {
        let seen = match self.admin.remove_voters().await {
            Ok(seen) if self.has_staked_identity(&seen) => {
                self.killed_at = None;
                self.admin.set_identity(&self.options.unstaked, false).await
            }
            other => other,
        };
        let seen = match seen {
            Ok(seen) => seen,
            Err(error) => {
                *unchanged_since = None;
                // The next process of the validator starts without the identity, and answers only after minutes.
                return Err(if is_overdue && !may_be_starting(self.killed_at, now) {
                    self.kill_validator(&error.to_string(), now)
                } else {
                    error.to_string()
                });
            }
        };
        if self.has_staked_identity(&seen) {
            *unchanged_since = None;
            let still = "the validator still has the staked identity";
            return Err(if is_overdue { self.kill_validator(still, now) } else { still.into() });
        }
        if self.unexpected_identity {
            return Err(Self::UNEXPECTED_IDENTITY.into());
        }
        if self.unanswered && self.asked.as_ref() == Some(&seen.born) {
            // It may still carry out that request.
            return Err(
                self.kill_validator("the validator has not answered the request to set the staked identity", now)
            );
        }
        let files = self.read_vote_state("no seal")?;
        match unchanged_since {
            // A vote in progress may still be written, so the files must stay unchanged for a while.
            Some((same, since)) if *same == files => {
                if now.saturating_sub(*since) < self.options.settle {
                    return Ok(None);
                }
            }
            _ => {
                *unchanged_since = Some((files, now));
                return Ok(None);
            }
        }
        let kept = self.memory.write_to(&self.options.state, &files);
        kept.map_err(|error| format!("failed to store the tower, so the signing term is not sealed: {error}"))?;
        Ok(Some(files))
    }

    /// Kills the validator, and returns a message with the reason and the result.
    fn kill_validator(&mut self, why: &str, now: u64) -> String {
        let program = &self.options.program;
        match processes(program) {
            Ok(running) if running.is_empty() => format!(
                "{why}, and no process named {program} is visible: share the process namespace of the pod \
                 (shareProcessNamespace), name the validator's program with --validator, or delete the pod"
            ),
            Ok(running) => {
                let failed: Vec<_> = running.into_iter().filter_map(|one| end(one, true).err()).collect();
                self.killed_at = failed.is_empty().then_some(now);
                failed.first().map_or_else(
                    || format!("{why}: its process is killed"),
                    |error| format!("{why}, and its process could not be killed: {error}"),
                )
            }
            Err(error) => format!("{why}, and its processes could not be listed: {error}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn start_after_a_kill_may_take_an_hour() {
        assert_eq!([10, 3_599_000, 3_601_000].map(|now| may_be_starting(Some(10), now)), [true, true, false]);
        assert!(!may_be_starting(None, 10));
    }
}
