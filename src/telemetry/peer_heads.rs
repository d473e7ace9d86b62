//! PURE. When to ask a node for the head of its peers. Without references, only that distinguishes its stall from a halt.

use mainstay_core::{chain::DOUBT_AFTER, signal::Mono};

/// Milliseconds until the next question if the peers are ahead: a restart needs to see their head rise.
const WHILE_AHEAD: u64 = 10_000;
/// The same otherwise: a halt may last for days, and the answer may be large.
const WHILE_LEVEL: u64 = 60_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct PeerHeads {
    pub is_wanted: bool,
    /// The node's head, and when to ask if it is still there.
    next: Option<(u64, Mono)>,
}

impl PeerHeads {
    /// Call it with every head.
    pub fn is_due(&mut self, head: u64, now: Mono) -> bool {
        self.next.take_if(|(known, _)| *known != head);
        self.is_wanted && now >= self.next.get_or_insert((head, now.plus(DOUBT_AFTER))).1
    }

    /// Notes an answer, and returns it if the peers are ahead.
    pub fn note(&mut self, peers_head: Option<u64>, now: Mono) -> Option<u64> {
        let (head, at) = self.next.as_mut()?;
        let ahead = peers_head.filter(|peers_head| peers_head > head);
        *at = now.plus(if ahead.is_some() { WHILE_AHEAD } else { WHILE_LEVEL });
        ahead
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds of the questions in two minutes of polls.
    fn questions(is_wanted: bool, head: impl Fn(u64) -> u64, peers_head: u64) -> Vec<u64> {
        let mut peers = PeerHeads { is_wanted, ..PeerHeads::default() };
        let is_asked = |second: &u64| {
            let is_due = peers.is_due(head(*second), Mono(second * 1000));
            if is_due {
                peers.note(Some(peers_head), Mono(second * 1000));
            }
            is_due
        };
        (0..120).step_by(5).filter(is_asked).collect()
    }

    #[test]
    fn peers_are_asked_only_while_the_head_stands() {
        assert_eq!(questions(true, |second| second / 6, 100), [0; 0]);
        assert_eq!(questions(false, |_| 7, 100), [0; 0]);
        assert_eq!(questions(true, |_| 7, 7), [30, 90]);
        assert_eq!(questions(true, |second| second / 60, 100), [30, 40, 50, 90, 100, 110]);
    }
}
