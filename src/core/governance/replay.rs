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
    /// Whether the validator would be jailed without any shared miss, too, before it recovers.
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
            Some((at, missed.front()?.1, validator, grace, missed))
        });
        let mut found: Vec<_> = found.collect();
        found.sort_unstable();
        let (mut jailings, mut counted) = (Vec::<Jailing>::new(), Vec::new());
        for (at, since, validator, grace, missed) in found {
            // A validator in jail does not make these misses a common outage, unless that outage jailed it.
            let is_unrelated = |of: &Jailing| of.at < if of.own_fault { at } else { since };
            for other in counted.extract_if(.., |other| is_unrelated(other)) {
                for (at, _) in signatures[&other.validator].iter().filter(|(at, signed)| *at > other.at && !signed)
                {
                    blocks.entry(*at).and_modify(|(absent, all)| (*absent, *all) = (*absent - 1, *all - 1));
                }
            }
            let is_shared = |at: i64| is_shared_miss(blocks[&at].0, blocks[&at].1);
            let duties = &signatures[validator];
            let duties = &duties[..self.recovered(duties, at)];
            let excused = duties.iter().map(|(at, signed)| (*at, *signed || is_shared(*at)));
            let jailing = Jailing {
                validator: validator.clone(),
                at,
                since,
                missed: missed.len(),
                shared: missed.iter().filter(|(_, at)| is_shared(*at)).count(),
                own_fault: self.jailed(excused, grace).is_some(),
            };
            counted.push(jailing.clone());
            jailings.push(jailing);
        }
        jailings
    }

    /// The position of the first block after a jailing with which the misses are within the limit again.
    fn recovered(self, duties: &[(i64, bool)], jailed: i64) -> usize {
        let (window, mut missed) = (usize::try_from(self.window).unwrap_or(usize::MAX), 0);
        let within = duties.iter().enumerate().position(|(number, (at, signed))| {
            missed += u64::from(!signed);
            missed -= u64::from(number.checked_sub(window).is_some_and(|left| !duties[left].1));
            *at > jailed && missed <= self.allowed()
        });
        within.unwrap_or(duties.len())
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

    /// Who is jailed when, and whether by its own fault, if two misses in five blocks are allowed.
    fn assert_jailed(rows: &[(&str, &str)], expected: &[(&str, i64, bool)]) {
        let duties = |row: &str| {
            (0..).zip(row.chars()).filter(|(_, mark)| *mark != ' ').map(|(at, mark)| (at, mark == '.')).collect()
        };
        let signatures = rows.iter().map(|(name, row)| ((*name).to_owned(), duties(row))).collect();
        let jailings = Slashing { window: 5, min_signed: 600_000 }.replay(&signatures);
        let found: Vec<_> = jailings.iter().map(|of| (of.validator.as_str(), of.at, of.own_fault)).collect();
        assert_eq!(found, expected);
    }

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
        assert_jailed(
            &rows,
            &[("alone", 4, true), ("outage-1", 10, false), ("outage-2", 10, false), ("later", 22, true)],
        );
    }

    #[test]
    fn later_outage_does_not_change_the_cause_of_a_jailing() {
        let rows = [("a", "xxx........xxx"), ("b", "xxx...........")];
        assert_jailed(&rows, &[("a", 2, false), ("b", 2, false)]);
    }

    #[test]
    fn validator_in_jail_excuses_no_other() {
        let rows = [("dead", "xxxxxxxxxxxxxx"), ("down", ".xxxxxxx......")];
        assert_jailed(&rows, &[("dead", 2, true), ("down", 3, true)]);
    }

    #[test]
    fn long_common_outage_excuses_those_that_are_jailed_last() {
        let rows = [("first", "x.xxxxxxxxx..."), ("last", "..xxxxxxxxx...")];
        assert_jailed(&rows, &[("first", 3, false), ("last", 4, false)]);
    }
}
