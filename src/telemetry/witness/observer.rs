//! What one witness observes itself.

use std::collections::BTreeMap;

use futures::{future::join_all, join};
use mainstay_core::{
    fleet::Fleet,
    policy::{NetworkPlan, Reference},
    signal::{Mono, Signal, Unknown},
};
use mainstay_net::{BODY_CAP, Client, Clock, Deadline};
use mainstay_resources::Witnesses;

use super::{CHAIN, Claim, EVERY, Statement, TIMEOUT};
use crate::{AnySource, Source};

/// Seconds; long enough for a web server's cache and a missed round.
const VALID: i64 = 60;
/// Failed rounds in a row after which an address is down: longer than a change of Mainstay's leader.
const FAILURES: u32 = 4;
/// The nodes of a chain that has halted stand at most so many blocks apart.
const HALT_SPREAD: u64 = 10;

/// Also where a halt takes hours (milliseconds).
const LONGEST_LAG: u64 = 600_000;

pub struct Observer {
    network: NetworkPlan,
    /// Has only the network, whose head is found as in the operator.
    fleet: Fleet,
    client: Client,
    references: Vec<AnySource>,
    /// The references that have failed in the last round, and why.
    unusable: BTreeMap<String, String>,
    addresses: Vec<Address>,
}

struct Address {
    url: String,
    /// `None`: HTTP 200 is enough.
    node: Option<AnySource>,
    failures: u32,
    /// Why the last round failed.
    cause: Option<String>,
    /// The head of the chain that it has yet to reach, and since when the chain has had it.
    awaited: Option<(u64, Mono)>,
}

impl Observer {
    pub fn new(mut network: NetworkPlan, listed: &Witnesses, client: &Client, clock: &dyn Clock) -> Self {
        let node = |url: &String| {
            let reference = Reference { name: String::new(), url: url.trim_end_matches('/').into(), rest: None };
            AnySource::of_reference(&network, &network.chain_id, &reference, client, TIMEOUT)
        };
        let references = network.references.iter().filter_map(|reference| node(&reference.url)).collect();
        let addresses = listed
            .endpoints
            .iter()
            .map(|url| (url, node(url)))
            .chain(listed.heartbeats.iter().map(|url| (url, None)));
        let addresses = addresses
            .map(|(url, node)| Address { url: url.clone(), node, failures: 0, cause: None, awaited: None })
            .collect();
        // A rise of the head shows only over several rounds.
        network.stalled_after = network.stalled_after.max(3_000 * EVERY.as_secs());
        let mut fleet = Fleet::default();
        fleet.sync(vec![network.clone()], Vec::new(), &[], clock.mono(), clock.mono());
        Self { network, fleet, client: client.clone(), references, unusable: BTreeMap::new(), addresses }
    }

    /// Why this address failed in the last round, if it did.
    pub fn cause(&self, url: &str) -> Option<&str> {
        self.addresses.iter().find(|address| address.url == url)?.cause.as_deref()
    }

    /// Why these statements of a round leave the witness blind, if they do.
    pub fn explain_blindness(&self, statements: &[Statement]) -> Option<String> {
        if self.references.is_empty() {
            return (statements.is_empty() && !self.addresses.is_empty()).then(|| "no address answers".into());
        }
        let failures: Vec<_> =
            self.unusable.iter().map(|(name, why)| format!("reference {name}: {why}")).collect();
        let why =
            if failures.is_empty() { "its references show no current head".into() } else { failures.join("; ") };
        statements.iter().all(|statement| statement.subject != CHAIN).then_some(why)
    }

    /// One round. `connected`: whether statements of another party arrive. Without that or any answer nothing is claimed,
    /// because this machine may be the one that is cut off.
    pub async fn observe(&mut self, clock: &dyn Clock, connected: bool) -> Vec<Statement> {
        let (polls, answers) = join!(
            join_all(self.references.iter_mut().map(|reference| reference.poll(clock, &[]))),
            join_all(self.addresses.iter_mut().map(|address| address.ask(&self.client, clock))),
        );
        let (now, time) = (clock.mono(), clock.wall().0 / 1000);
        let connected = connected
            || polls.iter().any(|poll| poll.whole(Signal::Reachable) == Some(1))
            || answers.iter().any(Result::is_ok);
        let statement = |subject: &str, claim, height| Statement {
            chain_id: self.network.chain_id.clone(),
            subject: subject.to_owned(),
            claim,
            height,
            time,
            valid_until: time + VALID,
        };
        for (reference, poll) in self.network.references.iter().zip(&polls) {
            self.fleet.file_reference(&self.network.name, &reference.name, poll, now);
            match poll.reference_head() {
                Ok(_) => drop(self.unusable.remove(&reference.name)),
                Err(why) if self.unusable.insert(reference.name.clone(), why.to_string()).is_none() => {
                    tracing::warn!(reference = reference.name, %why, "no usable answer");
                }
                Err(_) => {}
            }
        }
        let chain = self.fleet.network(&self.network.name, now).and_then(|chain| {
            let claim = chain
                .stalled_since
                .map(|_| Claim::Down)
                .or((chain.head?.rise().is_some() || self.network.is_irregular).then_some(Claim::Up))?;
            Some(statement(CHAIN, claim, Some(chain.head?.height)))
        });
        let chain = chain.filter(|chain| !is_disproved(chain, answers.iter().flatten().flatten().copied()));
        let allowed = self.network.stalled_after.min(LONGEST_LAG);
        let rising = chain.as_ref().filter(|chain| chain.claim == Claim::Up).and_then(|chain| chain.height);
        let addresses = self.addresses.iter_mut().zip(answers).filter_map(|(address, answer)| {
            let answer = match answer {
                Ok(Some(height)) if address.behind_for(height, rising, allowed, now) > allowed => {
                    Err(Unknown::Invalid(format!("its head is behind at {height} while the chain advances")))
                }
                answer => answer,
            };
            address.failures = if answer.is_err() && connected { address.failures.saturating_add(1) } else { 0 };
            address.cause = answer.as_ref().err().map(ToString::to_string);
            match answer {
                Ok(height) => Some(statement(&address.url, Claim::Up, height)),
                Err(why) => {
                    if address.failures == 1 {
                        tracing::warn!(address = address.url, %why, "no usable answer");
                    }
                    (address.failures >= FAILURES).then(|| statement(&address.url, Claim::Down, None))
                }
            }
        });
        chain.into_iter().chain(addresses).collect()
    }
}

/// Whether a halt is only that of the references, because an endpoint has later blocks.
fn is_disproved(chain: &Statement, mut heights: impl Iterator<Item = u64>) -> bool {
    let last = chain.height.filter(|_| chain.claim == Claim::Down);
    last.is_some_and(|last| heights.any(|height| height > last.saturating_add(HALT_SPREAD)))
}

impl Address {
    /// For how many milliseconds it has lacked a block of a rising chain, whether it stands or moves.
    fn behind_for(&mut self, height: u64, chain: Option<u64>, allowed: u64, now: Mono) -> u64 {
        let Some(head) = chain.filter(|head| *head > height) else {
            self.awaited = None;
            return 0;
        };
        let (awaited, since) = *self.awaited.get_or_insert((head, now));
        // One that has made up for less than half of its lag is still late, and does not begin anew.
        if height >= awaited {
            let keeps_pace = now.since(since) > allowed && head - height > head.saturating_sub(awaited) / 2;
            self.awaited = Some((head, if keeps_pace { since } else { now }));
        }
        self.awaited.map_or(0, |(_, since)| now.since(since))
    }

    /// The height, if it is a node.
    async fn ask(&mut self, client: &Client, clock: &dyn Clock) -> Result<Option<u64>, Unknown> {
        if let Some(node) = &mut self.node {
            return node.poll(clock, &[]).await.reference_head().map(Some);
        }
        match client
            .get(&self.url, Deadline::within(TIMEOUT), BODY_CAP)
            .await
            .map_err(|failure| failure.unknown())?
            .status
        {
            200 => Ok(None),
            status => Err(Unknown::Invalid(format!("HTTP {status}"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn halt_is_not_claimed_below_the_height_of_an_endpoint() {
        let (chain_id, subject) = (String::new(), CHAIN.to_owned());
        let halt = Statement { chain_id, subject, claim: Claim::Down, height: Some(100), time: 0, valid_until: 0 };
        assert!(is_disproved(&halt, [90, 5_000].into_iter()) && !is_disproved(&halt, [90, 101].into_iter()));
    }

    #[test]
    fn standing_head_counts_only_while_the_chain_rises() {
        let mut address = Address { url: String::new(), node: None, failures: 0, cause: None, awaited: None };
        assert_eq!(address.behind_for(7, Some(9), 30, Mono(0)), 0);
        assert_eq!(address.behind_for(7, Some(10), 30, Mono(10)), 10);
        assert_eq!(address.behind_for(10, Some(11), 30, Mono(20)), 0);
        assert_eq!(address.behind_for(10, None, 30, Mono(30)), 0);
    }

    #[test]
    fn node_that_moves_far_behind_the_chain_is_late_and_one_a_block_behind_is_not() {
        for (lag, is_late) in [(1, false), (100, true), (5_000, true)] {
            let mut address = Address { url: String::new(), node: None, failures: 0, cause: None, awaited: None };
            for time in 0..300 {
                let behind_for = address.behind_for(time, Some(time + lag), 30, Mono(time));
                assert_eq!(behind_for > 30, is_late && time > 30, "lag {lag} at {time}");
            }
        }
    }
}
