//! The parameters of `x/slashing` for downtime (cosmos-sdk v0.54).

use std::{fmt, str::FromStr};

use mainstay_resources::{Threshold, policy::Severity};

use crate::policy::{Policy, Trigger};

const ALL: u64 = 1_000_000;
/// No rule is adapted to less (milliseconds): the parameters come from outside the cluster.
const SHORTEST_HOLD: u64 = 30_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slashing {
    pub window: u64,
    /// In millionths.
    pub min_signed: u32,
}

impl Slashing {
    /// The allowed misses in a window. The chain rounds the required signatures half to even.
    pub fn allowed(self) -> u64 {
        let exact = self.window.saturating_mul(self.min_signed.into());
        self.window.saturating_sub(exact / ALL + u64::from(exact % ALL + exact / ALL % 2 > ALL / 2))
    }

    /// The downtime after which a validator without earlier misses is jailed (milliseconds).
    pub fn downtime(self, block_time: u64) -> u64 {
        self.allowed().saturating_add(1).saturating_mul(block_time)
    }

    /// Leaves three quarters of that time for the repair.
    pub fn adapt(self, policy: &mut Policy, block_time: u64) {
        let longest = (self.downtime(block_time) / 4_000 * 1_000).max(SHORTEST_HOLD);
        for rule in policy.rules.iter_mut().filter(|rule| rule.severity == Severity::Critical) {
            if let Trigger::For(hold) = &mut rule.trigger {
                *hold = longest.min(*hold);
            }
        }
    }
}

impl fmt::Display for Slashing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = Threshold::Micros(i64::from(self.min_signed) * 100).to_string();
        write!(f, "window={},min-signed={}%", self.window, percent.trim_end_matches(".0"))
    }
}

impl FromStr for Slashing {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.to_lowercase().replace(' ', "").replace('_', "-");
        let field = |name| text.split(',').find_map(|part| part.strip_prefix(name));
        let share = |text: &str| {
            let (number, whole) = text.strip_suffix('%').map_or((text, 1), |percent| (percent, 100));
            // The chain writes 18 decimal places.
            let number =
                if number.contains('.') { number.trim_end_matches('0').trim_end_matches('.') } else { number };
            u32::try_from(number.parse::<Threshold>().ok().filter(|of| !of.is_time())?.micros() / whole).ok()
        };
        match (
            field("window=").and_then(|text| text.parse().ok()),
            field("min-signed=").and_then(share),
            text.split(',').count(),
        ) {
            (Some(window @ 1..), Some(min_signed @ ..=1_000_000), 2) => Ok(Self { window, min_signed }),
            _ => Err("write the blocks of the window and the share to sign, such as window=10000,min-signed=5%"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn required_signatures_are_rounded_half_to_even() {
        assert_eq!([5, 7, 100].map(|window| Slashing { window, min_signed: 500_000 }.allowed()), [3, 3, 50]);
    }

    #[test]
    fn share_is_a_percentage_or_a_fraction() {
        for text in ["window=10,min-signed=5%", "Min_Signed=0.050000000000000000, window=10"] {
            assert_eq!(text.parse::<Slashing>().unwrap().to_string(), "window=10,min-signed=5%");
        }
        for text in ["window=0,min-signed=5%", "window=10,min-signed=5", "window=10", "window=10,min-signed=0,5"] {
            assert!(text.parse::<Slashing>().is_err(), "{text}");
        }
    }
}
