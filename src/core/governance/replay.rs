//! Recorded signatures under other slashing parameters, after `x/slashing/keeper/infractions.go` of cosmos-sdk v0.54.

use std::collections::{BTreeMap, VecDeque};

use super::Slashing;

/// For each validator, the time of each block that it should have signed (Unix milliseconds), and whether it did.
pub type Signatures = BTreeMap<String, Vec<(i64, bool)>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Jailing {
    pub validator: String,
    pub at: i64,
    /// The first miss that counted.
    pub since: i64,
    pub missed: usize,
    /// Those of them that many validators missed.
    pub shared: usize,
    /// Whether the validator would be jailed without any shared miss, too.
    pub own_fault: bool,
}

/// If a tenth of the validators did not vote, a missed block is the network's fault.
pub const fn is_shared_miss(absent: usize, validators: usize) -> bool {
    absent > 1 && absent * 10 >= validators
}

impl Slashing {
    /// The first jailing of each validator, earliest first. Every block before the recording counts as signed.
    pub fn replay(self, signatures: &Signatures) -> Vec<Jailing> {
        let mut blocks = BTreeMap::<i64, (usize, usize)>::new();
        for (at, signed) in signatures.values().flatten() {
            let (absent, all) = blocks.entry(*at).or_default();
            (*absent, *all) = (*absent + usize::from(!signed), *all + 1);
        }
        let found = signatures.iter().filter_map(|(validator, duties)| {
            // A validator that joins is not jailed during its first window.
            let grace = if duties.first()?.0 > *blocks.keys().next()? { self.window } else { 0 };
            let (at, missed) = self.jailed(duties.iter().copied(), grace)?;
            Some((missed.front()?.1, at, validator, grace, missed))
        });
        let mut found: Vec<_> = found.collect();
        found.sort_unstable();
        let mut leaving: Vec<_> = found.iter().map(|(_, at, validator, ..)| (*at, *validator)).collect();
        leaving.sort_unstable();
        let (mut leaving, mut jailings) = (leaving.into_iter().peekable(), Vec::new());
        for (since, at, validator, grace, missed) in found {
            // A validator that was in jail before these misses began does not make them a common outage.
            while let Some((left, other)) = leaving.next_if(|(left, _)| *left < since) {
                for (at, _) in signatures[other].iter().filter(|(at, signed)| *at > left && !signed) {
                    blocks.entry(*at).and_modify(|(absent, all)| (*absent, *all) = (*absent - 1, *all - 1));
                }
            }
            let is_shared = |at: i64| is_shared_miss(blocks[&at].0, blocks[&at].1);
            let excused = signatures[validator].iter().map(|(at, signed)| (*at, *signed || is_shared(*at)));
            jailings.push(Jailing {
                validator: validator.clone(),
                at,
                since,
                missed: missed.len(),
                shared: missed.iter().filter(|(_, at)| is_shared(*at)).count(),
                own_fault: self.jailed(excused, grace).is_some(),
            });
        }
        jailings.sort_by_key(|jailing| jailing.at);
        jailings
    }

    /// When, and the number and time of each miss in that window.
    fn jailed(self, duties: impl Iterator<Item = (i64, bool)>, grace: u64) -> Option<(i64, VecDeque<(u64, i64)>)> {
        let mut missed = VecDeque::new();
        for (number, (at, signed)) in (0_u64..).zip(duties) {
            if missed.front().is_some_and(|(first, _)| number - first >= self.window) {
                missed.pop_front();
            }
            missed.extend((!signed).then_some((number, at)));
            if number >= grace && missed.len() as u64 > self.allowed() {
                return Some((at, missed));
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jailing_needs_one_miss_too_many_within_a_window() {
        let rows = [
            ("alone", "..xxx...............xxx"),
            ("later", "....................xxx"),
            ("spread", "xx...xx........."),
            ("outage-1", "........xxx....."),
            ("outage-2", "........xxx....."),
            ("new", "            xxx."),
        ];
        let duties = |row: &str| {
            (0..).zip(row.chars()).filter(|(_, mark)| *mark != ' ').map(|(at, mark)| (at, mark == '.')).collect()
        };
        let jailings = Slashing { window: 5, min_signed: 600_000 }
            .replay(&rows.map(|(name, row)| (name.to_owned(), duties(row))).into());
        let found: Vec<_> = jailings.iter().map(|of| (of.validator.as_str(), of.at, of.own_fault)).collect();
        assert_eq!(
            found,
            [("alone", 4, true), ("outage-1", 10, false), ("outage-2", 10, false), ("later", 22, true)]
        );
    }
}
