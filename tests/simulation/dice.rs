//! Random numbers from one seed, for all tests that use seeds. Methods that only one test needs are defined there.

/// `SplitMix64`, <https://prng.di.unimi.it/splitmix64.c>.
#[derive(Clone, Debug)]
pub struct Dice(pub u64);

impl Dice {
    pub fn roll(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    pub fn below(&mut self, sides: u64) -> u64 {
        self.roll() % sides
    }

    pub fn index(&mut self, of: usize) -> usize {
        usize::try_from(self.below(of as u64)).expect("less than a length")
    }

    /// True once in `sides` times; never for 0.
    pub fn one_in(&mut self, sides: u64) -> bool {
        sides > 0 && self.below(sides) == 0
    }
}
