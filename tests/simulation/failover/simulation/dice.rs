//! Random numbers for failovers only.

pub use crate::dice::Dice;

impl Dice {
    /// A number from `least` to `most`, both included.
    pub fn within(&mut self, least: u64, most: u64) -> u64 {
        least + self.below(most - least + 1)
    }

    /// A time of a random order of magnitude: milliseconds are as frequent as minutes.
    pub fn time(&mut self, most: u64) -> u64 {
        let magnitudes = u64::from(most.ilog2());
        let reach = most >> self.below(magnitudes);
        1 + self.below(reach)
    }
}
