//! What a site writes to the arbiter about one group. Sites may run different versions, so unknown fields are ignored.

use std::collections::BTreeMap;

use mainstay_resources::{FailoverMember, OrderOutcome};
use serde::{Deserialize, Serialize};

use crate::{
    Decision, Epoch, Observed,
    orders::queue::{self, Request, Wanted},
};

/// Also if nothing has changed (milliseconds).
pub const REPORT_EVERY: u64 = 5_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SiteReport {
    /// That of its own `FailoverGroup`, by which two clusters with one name notice each other.
    pub group_uid: String,
    /// Those with a pod.
    pub members: Vec<MemberReport>,
    /// Who is to sign after this term, by its accepted orders.
    pub wanted: Option<(Epoch, Wanted)>,
    /// Which of its pods outside of the group has the key.
    pub key_elsewhere: Option<String>,
    /// The site of each member, by its own group.
    pub sites: BTreeMap<String, String>,
    pub has_emergency_stop: bool,
    /// The fingerprint of the chain's validators by its own nodes, if its signers can verify commits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub validators: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberReport {
    pub name: String,
    pub pod_uid: String,
    pub rank: Result<u8, String>,
}

pub(super) fn list_sites(members: &[FailoverMember]) -> BTreeMap<String, String> {
    members.iter().map(|member| (member.name.clone(), member.site.clone().unwrap_or_default())).collect()
}

impl SiteReport {
    /// `seen` has only this site's own facts.
    pub fn new(group_uid: &str, all: &[FailoverMember], seen: &Observed) -> Self {
        let members = seen.members.iter().map(|one| MemberReport {
            name: one.member().into(),
            pod_uid: one.pod.uid.clone(),
            rank: one.rank.clone(),
        });
        Self {
            group_uid: group_uid.into(),
            members: members.collect(),
            wanted: None,
            sites: list_sites(all),
            has_emergency_stop: false,
            validators: None,
            key_elsewhere: seen.key_elsewhere.clone(),
        }
    }

    /// The result is written before the record, and read after it: so a site that finds a term ended knows who is to follow.
    #[must_use]
    pub fn with_orders(self, seen: &Observed, decision: &Decision) -> Self {
        let Ok(Some(record)) = &seen.record else { return self };
        let accepted = seen.orders.iter().filter_map(|order| {
            let answer = decision.answers.iter().find(|answer| answer.order == order.uid);
            let status = answer.map(|answer| &answer.status).or(order.status.as_ref())?;
            (status.outcome == Some(OrderOutcome::Accepted))
                .then(|| Request { status: Some(status.clone()), ..order.clone() })
        });
        let wanted = queue::wanted(&accepted.collect::<Vec<_>>(), record.term.epoch);
        Self { wanted: wanted.map(|wanted| (record.term.epoch, wanted)), ..self }
    }
}
