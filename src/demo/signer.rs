//! A remote signer without socket and key: it follows the record as in a pod, and decides whether it signs each height of a
//! simulated chain.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use mainstay_signer::registry::{Identity, Registry};
use mainstay_signing::{Boot, Height, Record, signing};

/// Number of signing requests between two reads of the record.
const ASKS: u32 = 4;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signature {
    pub height: u64,
    /// The signing term.
    pub epoch: u64,
    pub member: String,
}

/// The chain for which a signer signs.
pub trait Chain: Send + Sync + 'static {
    /// The next height to sign.
    fn next(&self) -> u64;
    fn signed(&self, signature: Signature);
    /// Whether a member's signer can reach the API server.
    fn is_connected(&self, _member: &str) -> bool {
        true
    }

    /// Whether a member's signer was killed since the last call.
    fn take_kill(&self, _member: &str) -> bool {
        false
    }
}

/// Runs a signer for as long as it is polled. `every`: interval between two signing requests of its node.
pub async fn run(chain: Arc<impl Chain>, identity: Identity, mut gate: signing::Gate, every: Duration) {
    let mut window = 1;
    loop {
        if chain.take_kill(&gate.me.pod.member) {
            let boot = Boot(gate.me.boot.0.wrapping_add(1));
            gate = signing::Gate::new(signing::Me { boot, ..gate.me }, gate.disk);
        }
        if chain.is_connected(&gate.me.pod.member)
            && let Ok(seen) = identity.read().await
        {
            window = seen.window();
            // A signer that starts far below the head comes nearer with each read.
            let next = Height(chain.next());
            let asked = gate.hold().map_or(next, |hold| next.min(hold.ceiling.plus(limits(window).jump)));
            // A failed read or write is repeated in the next round.
            if let Some(record) = seen.record.clone()
                && let Some(wanted) = see(&mut gate, record, asked, window)
                && let Ok(written) = identity.write(&seen, &wanted).await
                && let Some(record) = written.record
            {
                see(&mut gate, record, asked, window);
            }
        }
        for _ in 0..ASKS {
            sign(&*chain, &mut gate, window);
            tokio::time::sleep(every).await;
        }
    }
}

fn limits(window: u64) -> signing::Limits {
    signing::Limits { window, jump: window * 50, reach: Height(u64::MAX) }
}

fn see(gate: &mut signing::Gate, record: Record, asked: Height, window: u64) -> Option<Record> {
    let (next, acts) = signing::step(gate, &signing::Event::Seen { record, asked }, &limits(window));
    *gate = next;
    acts.into_iter().find_map(|act| match act {
        signing::Act::Put(record) => Some(record),
        signing::Act::Persist | signing::Act::Page(_) => None,
    })
}

fn sign(chain: &impl Chain, gate: &mut signing::Gate, window: u64) {
    let height = chain.next();
    let at = signing::Hrs { height: Height(height), round: 0, step: signing::Step::Precommit };
    let content = signing::Content { what: [0; 32], when: 0 };
    let (next, answer) =
        signing::decide(gate, &signing::Request::Sign(signing::Ask { at, content }), &limits(window));
    if answer == signing::Answer::Sign
        && let Some(hold) = next.hold()
    {
        let (epoch, member) = (hold.term.epoch.0, next.me.pod.member.clone());
        chain.signed(Signature { height, epoch, member });
    }
    *gate = next;
}

/// Finds conflicting signatures: a height in two terms, a term of two members, or heights below an earlier term.
pub fn conflict(signatures: &[Signature]) -> Option<String> {
    let (mut heights, mut members) = (BTreeMap::new(), BTreeMap::new());
    for Signature { height, epoch, member } in signatures {
        if *heights.entry(height).or_insert(epoch) != epoch {
            return Some(format!("height {height} was signed in two signing terms"));
        }
        if *members.entry(epoch).or_insert(member) != member {
            return Some(format!("signing term {epoch} had two members"));
        }
    }
    let in_order = heights.into_values().is_sorted();
    (!in_order).then(|| "an earlier signing term signed above a later one".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conflicting_signatures_are_found() {
        let of = |height, epoch, member: &str| Signature { height, epoch, member: member.into() };
        let right = [of(1, 1, "a"), of(2, 1, "a"), of(5, 2, "b")];
        assert_eq!(conflict(&right), None);
        for wrong in [of(2, 2, "b"), of(6, 2, "a"), of(6, 1, "a")] {
            assert!(conflict(&[&right[..], std::slice::from_ref(&wrong)].concat()).is_some(), "{wrong:?}");
        }
    }
}
