//! Java's random number generators, so that generated records equal those of Apache Kafka's tools.
#![expect(
    clippy::cast_possible_truncation,
    reason = "the numbers are shifted or reduced into the smaller types first"
)]

const LETTERS: u32 = 26;

/// The sequence of `SplittableRandom`, by default with the seed 0: SplitMix64, with a mixing function for 32 bits.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SplitMix(u64);

impl SplitMix {
    pub(crate) const fn new(seed: i64) -> Self {
        Self(seed.cast_unsigned())
    }

    #[inline]
    const fn next(&mut self) -> u32 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 33)).wrapping_mul(0x62a9_d9ed_7997_05f5);
        let mixed = (mixed ^ (mixed >> 28)).wrapping_mul(0xcb24_d0a5_c88c_35b3);
        (mixed >> 32) as u32
    }

    /// A number below `bound`, which is between 1 and 2<sup>31</sup>.
    #[inline]
    pub(crate) fn below(&mut self, bound: u32) -> u32 {
        if bound.is_power_of_two() {
            return self.next() & (bound - 1);
        }
        uniform(bound, || self.next() >> 1)
    }

    /// Fills `bytes` with capital letters.
    pub(crate) fn fill_with_letters(&mut self, bytes: &mut [u8]) {
        #[cfg(target_arch = "x86_64")]
        if is_x86_feature_detected!("avx2") {
            #[expect(
                unsafe_code,
                reason = "AVX2 halves the largest cost of producer-perf-test"
            )]
            // SAFETY: the function only requires AVX2, which this CPU has.
            return unsafe { self.fill_with_avx2(bytes) };
        }
        self.fill(bytes);
    }

    #[cfg(target_arch = "x86_64")]
    #[target_feature(enable = "avx2")]
    fn fill_with_avx2(&mut self, bytes: &mut [u8]) {
        self.fill(bytes);
    }

    #[inline(always)]
    fn fill(&mut self, bytes: &mut [u8]) {
        let mut numbers = [0; 128];
        for block in bytes.chunks_mut(numbers.len()) {
            // These two loops have no branch, so the compiler vectorizes them.
            let mut ahead = *self;
            let numbers = &mut numbers[..block.len()];
            numbers.fill_with(|| ahead.next() >> 1);
            let mut is_skipped = 0;
            for (byte, number) in block.iter_mut().zip(numbers) {
                is_skipped |= u32::from(*number >= complete_cycles(LETTERS));
                *byte = letter(*number % LETTERS);
            }
            if is_skipped == 0 {
                *self = ahead;
            } else {
                block.fill_with(|| letter(self.below(LETTERS)));
            }
        }
    }
}

/// The sequence of `Random(0)`: a linear congruential generator with 48 bits.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Congruential(u64);

impl Congruential {
    const MULTIPLIER: u64 = 0x5_deec_e66d;

    pub(crate) const fn new() -> Self {
        Self(Self::MULTIPLIER)
    }

    /// A capital letter.
    pub(crate) fn letter(&mut self) -> u8 {
        letter(uniform(LETTERS, || {
            self.0 = self.0.wrapping_mul(Self::MULTIPLIER).wrapping_add(11) & ((1 << 48) - 1);
            (self.0 >> 17) as u32
        }))
    }
}

/// A number below `bound`, from numbers with 31 bits. Those in the last, incomplete cycle are skipped.
#[inline]
fn uniform(bound: u32, mut next: impl FnMut() -> u32) -> u32 {
    let complete = complete_cycles(bound);
    loop {
        let number = next();
        if number < complete {
            return number % bound;
        }
    }
}

/// The largest multiple of `bound` up to 2<sup>31</sup>.
const fn complete_cycles(bound: u32) -> u32 {
    (1 << 31) / bound * bound
}

const fn letter(index: u32) -> u8 {
    b'A'.wrapping_add(index as u8)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_letters_are_those_of_apaches_tools() {
        let mut letters = [0; 25];
        let mut random = SplitMix::default();
        for record in letters.chunks_mut(5) {
            random.fill_with_letters(record);
        }
        assert_eq!(&letters, b"YQHHNEBSEPDNSEIFGAMSUJXKO");
        let mut random = Congruential::new();
        assert_eq!(&[(); 5].map(|()| random.letter()), b"SSXVN");
    }

    #[test]
    fn a_skipped_number_shifts_the_letters_after_it() {
        // The state before the first number of the sequence that is skipped.
        let start = SplitMix(0x5b9b_f695_a73d_b631);
        assert!({ start }.next() >> 1 >= complete_cycles(LETTERS));
        let (mut in_blocks, mut one_by_one) = (start, start);
        let mut letters = [0; 300];
        in_blocks.fill_with_letters(&mut letters);
        assert_eq!(
            letters,
            [(); 300].map(|()| letter(one_by_one.below(LETTERS)))
        );
    }
}
