//! Pseudo-random numbers that are the same for the same seed.

/// The SplitMix64 generator, for jitter, for ids that only have to be unique, and for tests.
///
/// Not for secrets: one number is enough to compute all that follow. The state has 64 bits, so an
/// id made from two numbers has no more than 64 bits of entropy either.
///
/// ```
/// use ottla_types::SplitMix64;
///
/// let mut numbers = SplitMix64::new(1234567);
/// assert_eq!(numbers.next(), 6457827717110365317);
/// assert_eq!(numbers.next(), 3203168211198807973);
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SplitMix64 {
    state: u64,
}

impl SplitMix64 {
    /// The constant that is added to the state for each number.
    pub const STEP: u64 = 0x9e37_79b9_7f4a_7c15;

    /// The generator that starts from `seed`. Every seed gives a good sequence, and consecutive
    /// seeds give unrelated ones.
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self { state: seed }
    }

    /// The next number, uniform over all 64-bit values.
    #[must_use]
    pub const fn next(&mut self) -> u64 {
        self.state = self.state.wrapping_add(Self::STEP);
        let mut mixed = self.state;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// A number from 0 up to but not including `end`; 0 if `end` is 0. Slightly uneven when `end`
    /// is near 2^64.
    #[must_use]
    pub const fn below(&mut self, end: u64) -> u64 {
        match self.next().checked_rem(end) {
            Some(number) => number,
            None => 0,
        }
    }
}
