//! Gives the counters of a validator or a signer the meaning that commits have elsewhere.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_resources::reported::Cause;

use super::{LONGEST_BLOCK, NewestCommit, Signatures, missed_for};
use crate::{
    chain::NamespaceChain,
    policy::{Policy, WorkMetrics},
    replica::{
        Replica,
        roles::{Circumstances, Counters, MissingWork},
    },
    signal::{Mono, Poll, QuorumReport, Signal},
};

/// A single failed poll does not end what the counters have shown (milliseconds).
const VALID_FOR: u64 = 30_000;
const NO_COUNTER: MissingWork = MissingWork::new(
    Cause::Stalled,
    "it has duties, and the counter of its signatures is not on its page of metrics",
);

const IDLE_QUORUM: MissingWork = MissingWork::new(
    Cause::Partner,
    "no member of its quorum has signed, although the chain moves: no node may ask them",
);

#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
#[serde(default)]
pub struct CountedKey {
    pub(super) counters: Counters,
    /// The uid of its pod, and the restarts of that.
    process: (String, u64),
    /// At the last poll.
    #[serde(skip)]
    pub has_answered: bool,
    /// Whether its pause is an ordinary one.
    #[serde(skip)]
    pub signs: bool,
    /// Whether it has had more than that while other members signed. Without a quorum, the counters of sound members stand too.
    #[serde(skip)]
    pub is_idle_alone: bool,
    #[serde(skip)]
    others_sign_since: Option<Mono>,
    #[serde(skip)]
    pub quorum: Option<Box<QuorumReport>>,
}

impl CountedKey {
    pub fn is_fresh(&self, now: Mono) -> bool {
        !self.process.0.is_empty() && now.since(self.counters.read_at) <= VALID_FOR
    }

    pub fn has_signed_since(&self, time: Mono) -> bool {
        self.counters.find_last_rise() >= Some(time)
    }
}

impl Signatures {
    pub fn find_counted(&self, target: &Replica) -> Option<&CountedKey> {
        self.keys.first_key_value()?;
        self.keys.get(&target.name)?.counted.as_deref()
    }

    /// Whether its replica has duties, and no counter has risen in this pod.
    pub fn awaits_first_rise(&self, target: &Replica) -> bool {
        self.find_counted(target)
            .is_some_and(|key| key.counters.find_pause().is_some() && !key.has_signed_since(target.first_seen))
    }

    /// Follows a poll of the source `work`. `targets`: all of the policy.
    pub fn note_counters(
        &mut self,
        (policy, targets): (&Policy, &BTreeMap<String, Arc<Replica>>),
        uid: &str,
        poll: &Poll,
        (chain, block_time): (&NamespaceChain, u64),
        now: Mono,
    ) -> Option<()> {
        // The next pod of a Deployment may run beside the last.
        let (target, work) =
            (targets.get(uid).filter(|of| !of.pod.terminating)?, WorkMetrics::find(&policy.sources)?);
        let siblings = targets.values().filter(|other| work.has_quorum && other.pod.uid != uid);
        // The only pod of a policy adds nothing to any quorum while its counter stands, so a restart takes nothing away.
        let others_sign = siblings
            .map(|other| self.find_counted(other).is_some_and(|other| other.signs && other.is_fresh(now)))
            .max()
            .unwrap_or(true);

        // Only the members that a node asks know of a signature, so all have to be heard.
        let age = |other: &Replica| {
            let known =
                || self.find_counted(other).filter(|of| of.has_answered && of.is_fresh(now))?.quorum.as_deref();
            if other.pod.uid == uid { poll.reported.quorum.as_deref() } else { known() }?.signature_age
        };
        let are_all_here = policy.limits.quorum.is_none_or(|quorum| usize::from(quorum.members) <= targets.len());
        let is_quorum_idle = !work.signature_age.is_empty()
            && are_all_here
            && targets.values().map(|other| age(other)).min().flatten().is_some_and(|age| {
                let pause = work.longest_pause(block_time).max(3 * block_time);
                let risen_at = chain.head().map(|head| head.risen_at);
                risen_at.is_some_and(|at| age > 2 * pause + now.since(at) && now.since(at) <= pause)
            });

        self.keys.retain(|_, key| now.since(key.polled_at) <= super::KEPT);
        let record = self.keys.entry(target.name.clone()).or_default();
        let (counted, longest_pause) = (record.counted.get_or_insert_default(), work.longest_pause(block_time));
        (record.polled_at, counted.has_answered) = (now, !poll.reported.counters.is_empty());
        if !counted.has_answered {
            record.is_unstaked |= !counted.is_fresh(now);
            return None;
        }
        let process = (uid.to_owned(), target.pod.restarts);
        if std::mem::replace(&mut counted.process, process) != counted.process {
            counted.counters.note_new_process();
        }
        let is_hindered =
            [Signal::BeaconNodes, Signal::SignerAnswers].into_iter().any(|signal| poll.whole(signal) == Some(0));
        let (head, longest_block) = (chain.last_head(), LONGEST_BLOCK.max(2 * block_time));
        counted.counters.note(
            &poll.reported.counters,
            work,
            Circumstances { head, longest_block, is_hindered, now },
        );

        let pause = counted.counters.find_pause().filter(|_| !target.pod.details.expects_no_duties);
        let (misses, is_absent) = (pause > Some(longest_pause), counted.counters.is_any_absent_for(longest_pause));
        counted.signs = pause.is_some() && !misses && !is_absent && !is_hindered;
        counted.others_sign_since = others_sign.then(|| counted.others_sign_since.unwrap_or(now));
        counted.is_idle_alone =
            misses && counted.others_sign_since.is_some_and(|since| now.since(since) > longest_pause);
        counted.quorum.clone_from(&poll.reported.quorum);
        (record.is_unstaked, record.unsigned_for) = (pause.is_none(), pause.unwrap_or(0));
        record.miss = misses.then(|| missed_for(LONGEST_BLOCK, now));
        record.doubt = is_absent.then_some(NO_COUNTER).or(is_quorum_idle.then_some(IDLE_QUORUM));
        record.last_signed_at = counted.counters.find_last_rise().unwrap_or_default();
        record.signed_at = counted.signs.then_some(record.last_signed_at);
        self.newest =
            Some(NewestCommit { height: chain.head().map_or(0, |head| head.height), time: 0, read_at: now });
        Some(())
    }
}
