//! Sizes and percentages in manifests: `500Gi`, `25%`.

use std::{fmt, str::FromStr};

use derive_more::Display;
use serde_with::{DeserializeFromStr, SerializeDisplay};

use super::schema::{inline_schema, text_schema};

/// A number of bytes, in Kubernetes' notation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, SerializeDisplay, DeserializeFromStr)]
pub struct Size(pub u64);

/// A whole percentage from 1 to 100.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Display, SerializeDisplay, DeserializeFromStr,
)]
#[display("{_0}%")]
pub struct Percent(pub u8);

const SIZE_HELP: &str = "write a size as Kubernetes does, such as 512Mi, 1.5Ti or 500G";
const PERCENT_HELP: &str = "write a whole percentage from 1% to 100%";
/// The largest first, and binary before decimal: a size is written with the first that divides it.
const UNITS: [(&str, u128); 11] = [
    ("Pi", 1 << 50),
    ("Ti", 1 << 40),
    ("Gi", 1 << 30),
    ("Mi", 1 << 20),
    ("P", 10_u128.pow(15)),
    ("T", 10_u128.pow(12)),
    ("G", 10_u128.pow(9)),
    ("M", 10_u128.pow(6)),
    ("Ki", 1 << 10),
    ("k", 1_000),
    ("", 1),
];

impl Size {
    pub const MIB: u64 = 1 << 20;
    pub const GIB: u64 = 1 << 30;

    /// This size and a share of it, rounded up to whole GiB, as clouds sell volumes. Small sizes are rounded to MiB.
    #[must_use]
    pub fn raised_by(self, share: Percent) -> Self {
        let unit = if self.0 >= 4 * Self::GIB { Self::GIB } else { Self::MIB };
        let raised = u128::from(self.0) * (100 + u128::from(share.0)) / 100;
        Self(u64::try_from(raised.next_multiple_of(unit.into())).unwrap_or(u64::MAX))
    }
}

impl FromStr for Size {
    type Err = String;

    /// The API server also writes `1288490188800m` for 1.2Gi, and keeps `129e6`. A part of a byte counts as a whole one.
    fn from_str(text: &str) -> Result<Self, String> {
        let read = || {
            let (number, unit) = text.split_at(text.find(|of: char| of.is_alphabetic()).unwrap_or(text.len()));
            let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
            let digits = Some([whole, fraction].concat()).filter(|of| of.bytes().all(|of| of.is_ascii_digit()))?;
            let (factor, divisor) = match unit.strip_prefix(['e', 'E']) {
                Some(exponent) => (10_u128.checked_pow(exponent.parse().ok()?)?, 1),
                None if unit == "m" => (1, 1_000),
                None => (UNITS.iter().find(|(name, _)| *name == unit)?.1, 1),
            };
            let divisor = 10_u128.checked_pow(fraction.len().try_into().ok()?)?.checked_mul(divisor)?;
            u64::try_from(digits.parse::<u128>().ok()?.checked_mul(factor)?.div_ceil(divisor)).ok()
        };
        read().map(Self).ok_or_else(|| format!("`{text:.40}` is not a size: {SIZE_HELP}"))
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = u128::from(self.0);
        let (name, unit) =
            UNITS.into_iter().find(|(_, unit)| bytes >= *unit && bytes % unit == 0).unwrap_or(("", 1));
        write!(f, "{}{name}", bytes / unit)
    }
}

impl FromStr for Percent {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = text.strip_suffix('%').and_then(|number| number.parse().ok());
        let percent = number.filter(|number| (1..=100).contains(number)).map(Self);
        percent.ok_or_else(|| format!("`{text:.40}` is not a percentage: {PERCENT_HELP}"))
    }
}

inline_schema!(Size, text_schema(24, "^[0-9]{1,19}([.][0-9]{1,3})?([KMGTP]i|[kMGTP])?$", SIZE_HELP));
inline_schema!(Percent, text_schema(24, "^(100|[1-9][0-9]?)%$", PERCENT_HELP));

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_notation_of_kubernetes_is_read() {
        for (text, written) in [
            ("100Gi", "100Gi"),
            ("1.5Ti", "1536Gi"),
            ("500G", "500G"),
            ("129e6", "129M"),
            ("1073741824", "1Gi"),
            ("1288490188800m", "1288490189"),
            ("0", "0"),
        ] {
            assert_eq!(text.parse::<Size>().map(|size| size.to_string()).as_deref(), Ok(written));
        }
        for text in ["", "Gi", "-1Gi", "+1Gi", "1GB", "1gi", "1 Gi", "1.2.3", "99999999Pi", "1e99", "１Gi"] {
            assert!(text.parse::<Size>().is_err(), "{text}");
        }
    }

    #[test]
    fn raised_size_is_rounded_up() {
        for (from, to) in [("100Gi", "125Gi"), ("10Gi", "13Gi"), ("1Gi", "1280Mi"), ("50Mi", "63Mi")] {
            assert_eq!(from.parse::<Size>().unwrap().raised_by(Percent(25)).to_string(), to);
        }
        assert_eq!(Size(u64::MAX).raised_by(Percent(100)), Size(u64::MAX));
    }
}
