//! Many nodes of a network that fail together have one page, although they belong to several policies. That holds only for a
//! policy of which most pods still work: any other has lost its service, which its own page has to say.

use std::collections::BTreeSet;

use super::{Outage, Outages, TOGETHER};
use crate::{cause::Cause, signal::Mono};

/// Fewer may have failed together by chance.
const FEWEST: usize = 10;
/// Policies that a page names.
const NAMED: usize = 8;

/// A failing node of another policy with the same namespace, network and sinks.
#[derive(Clone, Debug, PartialEq)]
pub struct Neighbour {
    policy: String,
    cause: Cause,
    since: Mono,
    has_shared_page: bool,
}

impl Neighbour {
    fn fails_like(&self, outage: &Outage) -> bool {
        self.cause == outage.current.cause && self.since.0.abs_diff(outage.since.0) <= TOGETHER
    }

    pub(super) fn covers(&self, outage: &Outage) -> bool {
        self.has_shared_page && self.fails_like(outage)
    }
}

impl Outages {
    /// Its failing nodes as the neighbours of others.
    pub fn list_as_neighbours(&self, policy: &str) -> impl Iterator<Item = Neighbour> {
        self.all().filter(|(_, outage)| outage.fails() && self.pages).map(move |(_, outage)| Neighbour {
            policy: policy.to_owned(),
            cause: outage.current.cause,
            since: outage.since,
            has_shared_page: outage.page.shared_key().is_some(),
        })
    }

    pub(super) fn note_neighbours(&mut self, neighbours: &[Neighbour]) {
        let alike =
            neighbours.iter().filter(|neighbour| self.all().any(|(_, outage)| neighbour.fails_like(outage)));
        // It stays one outage while its pods recover.
        let was_shared = !self.neighbours.is_empty();
        self.neighbours = alike.cloned().collect();
        if !was_shared && self.neighbours.len() + self.failing < FEWEST {
            self.neighbours.clear();
        }
    }

    pub(super) fn has_neighbour(&self, outage: &Outage) -> bool {
        self.neighbours.iter().any(|neighbour| neighbour.fails_like(outage))
    }

    pub const fn count_neighbours(&self) -> usize {
        self.neighbours.len()
    }

    pub fn list_other_policies(&self) -> BTreeSet<&str> {
        self.neighbours.iter().map(|neighbour| neighbour.policy.as_str()).collect()
    }

    /// For a page that stands for them too.
    pub fn describe_neighbours(&self) -> Option<String> {
        let policies = self.list_other_policies();
        let named: Vec<_> =
            policies.iter().copied().take(NAMED).chain((policies.len() > NAMED).then_some("and more")).collect();
        (!named.is_empty()).then(|| {
            format!(
                "pods of other policies fail in the same way, {} in all: {}",
                self.neighbours.len(),
                named.join(", ")
            )
        })
    }
}
