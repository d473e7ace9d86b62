//! The liveness and the proposals of Ethereum validators, from any beacon node. Written after ethereum/beacon-APIs v3.

use std::collections::BTreeMap;

use mainstay_core::{fleet::Proposals, keys::LiveKeys};
use serde::Deserialize;
use serde_json::json;

use crate::{
    ask::{Endpoint, Session},
    consensus::{Config, Data, Sync},
    key_activity::Activity,
    number::Decimal,
    validators::active_indices,
};

/// In the first slots of an epoch, the last attestations of the one before may be in no block yet.
const SETTLED_AFTER: u64 = 2;

#[derive(Deserialize)]
struct Live {
    index: Decimal,
    is_live: bool,
}

#[derive(Deserialize)]
struct Proposer {
    validator_index: Decimal,
    slot: Decimal,
}

/// Asks about the same keys again and again. Its methods return `None` if the node gives no usable answer.
#[derive(Debug, Default)]
pub struct BeaconReader {
    /// The milliseconds of a slot, and the slots of an epoch.
    lengths: Option<(u64, u64)>,
    /// The epoch and the keys that `active` is for: reading the state is costly for the node.
    resolved: Option<(u64, Vec<String>)>,
    /// The index of each active key.
    active: BTreeMap<String, u64>,
}

impl BeaconReader {
    /// The head of a synced node. Brings the other fields up to date.
    async fn read_head(&mut self, session: &Session<'_>, keys: &[String]) -> Option<u64> {
        let sync = session.get::<Data<Sync>>("/eth/v1/node/syncing").await.ok()?.data;
        let head = (!sync.is_unverified()).then_some(sync.head_slot.0)?;
        if self.lengths.is_none() {
            self.lengths = session.get::<Data<Config>>("/eth/v1/config/spec").await.ok()?.data.lengths().ok();
        }
        let wanted = Some((head / self.lengths?.1, keys.to_vec()));
        if self.resolved != wanted {
            self.active = active_indices(session, keys).await.ok()?;
            self.resolved = wanted;
        }
        Some(head)
    }

    /// Also `None` if no key is active.
    pub async fn liveness(&mut self, node: &Endpoint, keys: &[String]) -> Option<LiveKeys> {
        let session = node.session().ok()?;
        let head = self.read_head(&session, keys).await.filter(|_| !self.active.is_empty())?;
        let (_, slots) = self.lengths?;
        let (epoch, is_settled) = (head / slots, head % slots >= SETTLED_AFTER);
        for asked in [epoch, epoch.checked_sub(1)?] {
            let live = self.count_live(&session, asked).await?;
            if live > 0 {
                return Some(LiveKeys { epoch, newest: Some((asked, live)), is_settled });
            }
        }
        Some(LiveKeys { epoch, newest: None, is_settled })
    }

    async fn count_live(&self, session: &Session<'_>, epoch: u64) -> Option<usize> {
        let indices = json!(self.active.values().map(u64::to_string).collect::<Vec<_>>());
        let path = format!("/eth/v1/validator/liveness/{epoch}");
        let answers = session.post::<Data<Vec<Live>>>(&path, &indices).await.ok()?.data;
        let find =
            |index: &u64| answers.iter().find(|live| live.index.0 == *index).map(|live| usize::from(live.is_live));
        self.active.values().map(find).sum()
    }

    /// Whether a key was live in an epoch that began after the slot `since`. Nodes know this epoch and the one before.
    pub(crate) async fn activity(
        &mut self,
        session: &Session<'_>,
        keys: &[String],
        since: u64,
    ) -> Option<Activity> {
        let head = self.read_head(session, keys).await?;
        let mut activity = Activity { head, read_through: head, is_complete: true, signature: None, span: 0 };
        if self.active.is_empty() {
            return Some(activity);
        }
        let (_, slots) = self.lengths?;
        for epoch in ((head / slots).saturating_sub(1)..=head / slots).filter(|epoch| epoch * slots > since) {
            if self.count_live(session, epoch).await? > 0 {
                activity.signature = Some(epoch * slots);
            }
        }
        let read_through = (head.saturating_sub(SETTLED_AFTER) / slots * slots).saturating_sub(1);
        Some(Activity { read_through, span: slots, ..activity })
    }

    /// Those of this epoch, and of the next if the node knows them.
    pub async fn proposals(&mut self, node: &Endpoint, keys: &[String]) -> Option<Proposals> {
        let session = node.session().ok()?;
        let head = self.read_head(&session, keys).await?;
        let (millis, slots) = self.lengths?;
        let mut all = proposers(&session, head / slots).await?;
        all.extend(proposers(&session, (head / slots).saturating_add(1)).await.unwrap_or_default());
        let ahead = |key: &String| {
            let own =
                all.iter().filter(|of| of.slot.0 > head && self.active.get(key) == Some(&of.validator_index.0));
            own.map(|of| (of.slot.0 - head).saturating_mul(millis)).collect()
        };
        Some(keys.iter().map(|key| (key.clone(), ahead(key))).collect())
    }
}

async fn proposers(session: &Session<'_>, epoch: u64) -> Option<Vec<Proposer>> {
    let path = format!("/eth/v1/validator/duties/proposer/{epoch}");
    Some(session.get::<Data<Vec<Proposer>>>(&path).await.ok()?.data)
}
