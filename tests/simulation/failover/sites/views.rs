//! For the model checker: what the operator of a site may believe of the other one.

use mainstay_signing::{
    Height, HolderPod, Next, Observed, Share,
    candidates::Candidate,
    decide,
    orders::Kind,
    sites::{MemberReport, OwnSite, SiteReport, SiteWatch},
};

use super::{SITES, describe_members};
use crate::failover::{
    randomized::{Cause, Ordered},
    state::ModelState,
};

/// It need not be true.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum View {
    NoReport,
    SilentSite,
    FitMember,
    /// The other site reports this one's pod as its own.
    WrongPod,
}

impl View {
    pub const ALL: [Self; 4] = [Self::NoReport, Self::SilentSite, Self::FitMember, Self::WrongPod];

    /// After all waits, with a chain that seems to lack the key, and with the order that the site gives then.
    pub fn observe(self, state: &ModelState, site: usize) -> Observed {
        let (own_pod, other_pod) = (&state.pods[site], &state.pods[1 - site]);
        let members = describe_members(state.pods.iter().map(|pod| pod.member.as_str()));
        let pod_uid = if self == Self::WrongPod { own_pod } else { other_pod }.uid.clone();
        let report = SiteReport {
            members: vec![MemberReport { name: other_pod.member.clone(), pod_uid, rank: Ok(0) }],
            ..SiteReport::new("", &members, &Observed::default())
        };
        let is_own = state.record.holder().is_some_and(|holder| holder.pod == *own_pod);
        let (mut watch, mut seen) = (SiteWatch::default(), Observed::default());
        for round in 0..3 {
            let version = if self == Self::SilentSite { 0 } else { round };
            watch.note_reports(
                (self != Self::NoReport).then(|| (SITES[1 - site].into(), version.to_string(), report.clone())),
                round * 15_000,
            );
            seen = Observed {
                record: Ok(Some(state.record.clone())),
                members: vec![Candidate { pod: own_pod.clone(), rank: Ok(0) }],
                holder: if is_own { HolderPod::Running { waiting: String::new() } } else { HolderPod::Gone },
                head: Some(Height(round)),
                automatic: true,
                share: Share::Small,
                waited: u64::MAX,
                activation: state.draw(site),
                ..Observed::default()
            };
            watch.complete(
                &mut seen,
                OwnSite { name: SITES[site], members: &members, is_on_chain: Some(false), takeovers: 0 },
            );
        }
        if let Next::TakeOver(_) = decide(&seen).next {
            seen.orders
                .push(Ordered::new(0, "mainstay", Kind::Switch(None), state.term().epoch, Cause::Silent).request);
        }
        seen
    }
}
