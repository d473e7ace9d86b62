//! Whether the node of a group's active signer answers at all. A switch with a seal costs no block, so silence and one missed
//! block are enough for it. Polls are too rare to show that in time.

use super::{Fleet, Observer, Signatures, Touched};
use crate::{policy::Key, snapshot::GroupView};

/// The shortest and the longest pause between two requests (milliseconds).
const EVERY: (u64, u64) = (1_000, 3_000);
/// One request may be lost.
const SILENT_AFTER: u8 = 2;

/// A process that has crashed may answer again before a commit shows its miss, and yet take blocks to catch up. So a closed port
/// counts for so many further requests, which take about three blocks.
const CLOSED_FOR: u8 = 9;

/// What a request to the node has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Beat {
    Answered,
    Unanswered,
    Closed,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pulse {
    /// In a row.
    unanswered: u8,
    closed_for: u8,
}

impl Pulse {
    pub const fn has_failed(self) -> bool {
        self.unanswered > 0 || self.closed_for > 0
    }

    pub const fn is_silent(self) -> bool {
        self.unanswered >= SILENT_AFTER || self.closed_for > 0
    }

    const fn after(self, beat: Beat) -> Self {
        let closed_for = self.closed_for.saturating_sub(1);
        match beat {
            Beat::Answered => Self { unanswered: 0, closed_for },
            Beat::Unanswered => Self { unanswered: self.unanswered.saturating_add(1), closed_for },
            Beat::Closed => Self { unanswered: 0, closed_for: CLOSED_FOR },
        }
    }
}

impl Signatures {
    pub fn view_group(&self) -> Option<GroupView> {
        Some(GroupView { is_signer_silent: self.pulse.is_silent(), ..self.group.clone()? })
    }
}

impl Fleet {
    /// The pod (uid) of the active signer, its node, and the pause before the next request (milliseconds).
    pub fn pulse_request(&self, key: &Key) -> Option<(&str, Observer<'_>, u64)> {
        let entry = self.policies.get(key)?;
        let uid = entry.signatures.group.as_ref()?.signer.as_ref()?;
        let (port, path) = entry.policy.find_rpc()?;
        let pause = (self.block_time(&entry.policy) / 3).clamp(EVERY.0, EVERY.1);
        Some((uid, Observer::Own(&entry.targets.get(uid)?.pod, port, path), pause))
    }

    pub fn file_pulse(&mut self, key: &Key, uid: &str, beat: Beat) -> Touched {
        let mut touched = Touched::default();
        let signatures = self.policies.get_mut(key).map(|entry| &mut entry.signatures);
        if let Some(signatures) =
            signatures.filter(|of| of.group.as_ref().is_some_and(|group| group.signer.as_deref() == Some(uid)))
        {
            let before = signatures.pulse;
            signatures.pulse = before.after(beat);
            touched.policies.extend((signatures.pulse.is_silent() != before.is_silent()).then(|| key.clone()));
        }
        touched
    }

    /// Whether the next commit may decide about a failover, because the active signer has just begun to be silent.
    pub fn awaits_first_miss(&self, key: &Key) -> bool {
        self.policies.get(key).is_some_and(|entry| {
            let signatures = &entry.signatures;
            signatures.pulse.has_failed() && signatures.keys.values().all(|key| key.missed_blocks == 0)
        })
    }
}
