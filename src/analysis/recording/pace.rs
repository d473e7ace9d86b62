//! How often a series has a sample.

/// A longer interval (milliseconds) is a gap, however often it occurs.
pub const LONGEST: i64 = 3_600_000;
/// So many pauses of one length are a pattern.
const REGULAR: usize = 12;

/// In milliseconds; 0 for none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Pace {
    /// The median interval.
    pub spacing: i64,
    /// A longer one that recurs. Prometheus repeats a value for five minutes, so that a target that is scraped less often
    /// has a pause before each scrape.
    pub pause: i64,
}

impl Pace {
    /// `times`: oldest first.
    pub fn of(times: impl Iterator<Item = i64> + Clone) -> Self {
        let gaps = times.clone().zip(times.skip(1)).map(|(before, after)| after - before);
        let mut gaps: Vec<_> = gaps.filter(|gap| *gap > 0).collect();
        gaps.sort_unstable();
        let spacing = gaps.get(gaps.len() / 2).copied().unwrap_or(0);
        let long = &gaps[gaps.partition_point(|gap| 2 * gap <= 3 * spacing)..];
        let pace = Self { spacing, pause: long.get(long.len() / 2).copied().unwrap_or(0) };
        let alike = long.iter().filter(|gap| pace.is_pause(**gap)).count();
        // Each scrape gives at most five minutes of samples.
        let is_frequent =
            usize::try_from(360_000 / spacing.max(1)).is_ok_and(|run| alike * (run + 1) >= gaps.len());
        let is_regular = alike >= REGULAR && 10 * alike >= 9 * long.len() && is_frequent && pace.pause <= LONGEST;
        Self { pause: if is_regular { pace.pause } else { 0 }, ..pace }
    }

    pub const fn is_pause(self, gap: i64) -> bool {
        4 * (gap - self.pause).abs() < self.pause
    }
}
