//! The outages of a policy as the next leader continues them.

use std::{cmp::Reverse, time::Duration};

use super::{LONGEST_PATIENCE, MINUTE, Outage, Outages, Page};
use crate::{
    replica::{BRIDGED_AFTER_RESTART, LONGEST_GAP, Replica},
    signal::Mono,
};

/// In the status of a policy.
const MOST: usize = 256;

impl Outage {
    /// Whether its page may still become due by time alone.
    fn awaits_its_page(&self, now: Mono) -> bool {
        self.page == Page::NotDue && now.since(self.since) < LONGEST_PATIENCE + 5 * MINUTE
    }
}

impl Outages {
    /// For the status. Those with a page of their own come first.
    #[must_use]
    pub fn shorten(&self) -> Self {
        let mut all: Vec<_> = self.all().collect();
        all.sort_by_key(|(_, outage)| (outage.page.shared_key().is_some(), Reverse(outage.is_paged())));
        let replicas =
            all.into_iter().take(MOST).map(|(name, outage)| (name.into(), Some(Box::new(outage.clone()))));
        Self {
            replicas: replicas.collect(),
            shared_pages: self.shared_pages.clone(),
            shared: self.shared.clone(),
            recurring: self.recurring.clone(),
            alike_elsewhere: [].into(),
            standbys: [].into(),
            unpaged: [].into(),
            ..*self
        }
    }

    /// Continues those that were stored `gap` ago, with these replicas.
    ///
    /// An outage that awaits its page is written often. After a long gap, no process has watched it, so it begins anew.
    #[must_use]
    pub fn resume(mut self, replicas: &[Replica], gap: Duration, now: Mono) -> Self {
        let is_stale = gap > LONGEST_GAP;
        self.replicas.retain(|name, outage| {
            let Some(outage) = outage else { return false };
            let replica =
                replicas.iter().find(|replica| is_stale && replica.name == *name && !replica.uid.is_empty());
            outage.has_gap |= gap > Duration::from_millis(BRIDGED_AFTER_RESTART);
            outage.last_seen_run = replica.map(|of| (of.uid.clone(), of.restarts));
            !(is_stale && outage.awaits_its_page(now.before(gap)))
        });
        Self { resumed_at: Some(now), ..self }
    }

    pub fn is_any_page_awaited(&self, now: Mono) -> bool {
        self.all().any(|(_, outage)| outage.awaits_its_page(now))
    }

    /// Whether both have the same outages and pages, apart from times and words.
    pub fn is_like(&self, other: &Self) -> bool {
        fn outline<'a>((name, of): (&'a str, &'a Outage)) -> impl PartialEq + 'a {
            (
                name,
                &of.incident,
                of.state,
                of.diagnosis.cause,
                &of.page,
                of.repetition.as_ref().map(|(_, kind)| kind),
            )
        }
        self.all().map(outline).eq(other.all().map(outline)) && self.recurring == other.recurring
    }
}
