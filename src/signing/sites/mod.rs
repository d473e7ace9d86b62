//! Members in several clusters, with the one signing record at an arbiter.
//!
//! Each site's operator sees only its own pods, and what the others report. Reports and times decide only when a term ends and
//! who signs next. Which heights that member may sign follows from the record alone, as in one cluster.

mod pin;
mod report;
mod watch;

use std::collections::BTreeSet;

pub use pin::RecordPin;
pub use report::{MemberReport, REPORT_EVERY, SiteReport};
pub use watch::{OwnSite, SiteWatch};

use crate::{
    Epoch, Observed, Share,
    orders::queue::{self, Wanted},
};

/// The time that a site has to replace its own signer, and that all have after an outage of the arbiter (milliseconds).
pub const GRACE: u64 = 30_000;
/// The time that the site of the chosen member has to begin its term (milliseconds).
const TURN: u64 = 15_000;
/// From a site that still reports. If the key signs at no site, they would otherwise take it from each other without end.
const TAKEOVERS_PER_HOUR: usize = 3;

/// What one site knows of the others.
#[derive(Clone, Debug, Default)]
pub struct OtherSites {
    pub members: BTreeSet<String>,
    /// By the orders of all sites.
    pub wanted: Option<Wanted>,
    /// For how long the next term could have begun (milliseconds).
    pub vacant_for: u64,
    /// If the active signer is at another site, and the chain goes on without it or is about to pass its ceiling.
    pub failing_signer: Option<FailingSigner>,
    /// For how long the arbiter has answered (milliseconds).
    pub connected_for: u64,
    /// Those of this site in the last hour.
    pub takeovers: usize,
}

#[derive(Clone, Copy, Debug)]
pub struct FailingSigner {
    /// Milliseconds.
    pub lasted: u64,
    /// That alone is no fault: a signer works without its operator.
    pub site_is_silent: bool,
}

impl OtherSites {
    pub fn has_member(&self, name: &str) -> bool {
        self.members.contains(name)
    }

    pub(crate) const fn have_had_their_turn(&self) -> bool {
        self.vacant_for >= TURN
    }
}

pub(crate) fn find_reason_to_take_over(seen: &Observed, epoch: Epoch, holder: &str) -> Option<String> {
    let sites = seen.sites.as_ref().filter(|sites| sites.connected_for >= GRACE)?;
    let signer = sites.failing_signer?;
    let has_standby = seen
        .members
        .iter()
        .any(|one| one.rank.is_ok() && one.member() != holder && !sites.has_member(one.member()));
    // With a third of the voting power, the chain would never pass the ceiling.
    let may_take_over = seen.automatic
        && has_standby
        && seen.share == Share::Small
        && seen.key_elsewhere.is_none()
        // The order that has begun this term stays open until its member claims it, which may be never.
&& queue::wanted(&seen.orders, epoch).is_none();
    let is_due = signer.site_is_silent || (signer.lasted >= GRACE && sites.takeovers < TAKEOVERS_PER_HOUR);
    let site = if signer.site_is_silent { "does not report" } else { "has not replaced it" };
    (may_take_over && is_due)
        .then(|| format!("{holder} does not sign or reserves no more heights, and its site {site}"))
}
