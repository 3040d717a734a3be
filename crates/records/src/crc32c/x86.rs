//! CRC-32C of short inputs, with the `crc32` instruction of x86-64.
//!
//! The instruction can start in every cycle, but its result takes three. So the input is cut into three lanes of equal
//! length, whose checksums are computed side by side. A carry-less multiplication then moves each lane's checksum to
//! the end of the third lane. Its factor comes from a table, whereas crc-fast derives it in each call.

use std::arch::x86_64::{
    _mm_clmulepi64_si128, _mm_crc32_u8, _mm_crc32_u16, _mm_crc32_u32, _mm_crc32_u64,
    _mm_cvtsi64_si128, _mm_cvtsi128_si64,
};

/// The size from which crc-fast is faster, if it can use AVX-512.
const MIN_FOR_AVX512: usize = 1536;
/// The size from which crc-fast is used on every processor. Its time to derive the factors no longer matters there.
const MIN_FOR_LIBRARY: usize = 32 << 10;
/// The shortest lane that repays the multiplication, in words of 8 bytes.
const MIN_LANE: usize = 8;
/// The longest lane, in words. A longer input takes several rounds.
const MAX_LANE: usize = 256;
/// The Castagnoli polynomial P, with the highest power in the lowest bit.
const POLYNOMIAL: u32 = 0x82f6_3b78;

/// Entry `n` moves a checksum by `n + 1` words. It is x^(64n + 31) mod P, since the multiplication and the `crc32` that
/// reduces its product add 33 to the exponent.
#[expect(clippy::indexing_slicing, reason = "evaluated at compile time")]
static FACTORS: [u32; 2 * MAX_LANE] = {
    let (mut factors, mut power, mut bit) = ([0; 2 * MAX_LANE], 1u32, 0);
    while bit < 64 * factors.len() {
        if bit % 64 == 0 {
            factors[bit / 64] = power;
        }
        power = (power >> 1) ^ (POLYNOMIAL * (power & 1));
        bit += 1;
    }
    factors
};

/// Whether [`append`] is faster than crc-fast for `len` bytes.
#[inline]
pub(super) fn is_faster(len: usize) -> bool {
    len < MIN_FOR_AVX512 || (len < MIN_FOR_LIBRARY && !is_x86_feature_detected!("avx512vl"))
}

/// The checksum of the bytes whose checksum is `crc`, followed by `bytes`; `None` if the processor lacks the instructions.
#[inline]
pub(super) fn append(crc: u32, bytes: &[u8]) -> Option<u32> {
    if !(is_x86_feature_detected!("sse4.2") && is_x86_feature_detected!("pclmulqdq")) {
        return None;
    }
    #[expect(unsafe_code, reason = "calls a function with target features")]
    // SAFETY: the processor has both features that the function enables.
    Some(!unsafe { in_lanes(!crc, bytes) })
}

#[target_feature(enable = "sse4.2,pclmulqdq")]
fn in_lanes(state: u32, bytes: &[u8]) -> u32 {
    let (mut words, mut tail) = bytes.as_chunks();
    let mut state = u64::from(state);
    while words.len() >= 3 * MIN_LANE {
        let length = (words.len() / 3).min(MAX_LANE);
        let (first, rest) = words.split_at(length);
        let (second, rest) = rest.split_at(length);
        let (third, rest) = rest.split_at(length);
        let mut lanes = (state, 0, 0);
        for ((first, second), third) in first.iter().zip(second).zip(third) {
            lanes.0 = _mm_crc32_u64(lanes.0, u64::from_le_bytes(*first));
            lanes.1 = _mm_crc32_u64(lanes.1, u64::from_le_bytes(*second));
            lanes.2 = _mm_crc32_u64(lanes.2, u64::from_le_bytes(*third));
        }
        let moved = shift(lanes.0, length.wrapping_mul(2)) ^ shift(lanes.1, length);
        (state, words) = (lanes.2 ^ _mm_crc32_u64(0, moved), rest);
    }
    for word in words {
        state = _mm_crc32_u64(state, u64::from_le_bytes(*word));
    }
    #[expect(clippy::cast_possible_truncation, reason = "the upper half is zero")]
    let mut state = state as u32;
    if let Some((bytes, rest)) = tail.split_first_chunk() {
        (state, tail) = (_mm_crc32_u32(state, u32::from_le_bytes(*bytes)), rest);
    }
    if let Some((bytes, rest)) = tail.split_first_chunk() {
        (state, tail) = (_mm_crc32_u16(state, u16::from_le_bytes(*bytes)), rest);
    }
    tail.first()
        .map_or(state, |&byte| _mm_crc32_u8(state, byte))
}

/// Moves `state` past `words` words of zeros. The result has 64 bits, and still has to be reduced.
#[inline]
#[target_feature(enable = "pclmulqdq")]
#[expect(clippy::indexing_slicing, reason = "two lanes fit the table")]
fn shift(state: u64, words: usize) -> u64 {
    let factor = _mm_cvtsi64_si128(FACTORS[words.wrapping_sub(1)].into());
    let product = _mm_clmulepi64_si128::<0>(_mm_cvtsi64_si128(state.cast_signed()), factor);
    _mm_cvtsi128_si64(product).cast_unsigned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_length_of_lanes_and_tail_agrees_with_the_library() {
        let bytes: Vec<u8> = (0..MIN_FOR_LIBRARY as u64)
            .map(|it| it.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes()[0])
            .collect();
        let one_round = 3 * 8 * (MAX_LANE + 2 * MIN_LANE);
        for len in (0..one_round).chain((one_round..bytes.len() - 8).step_by(997)) {
            let input = bytes.get(len % 7..len % 7 + len).unwrap();
            let (front, back) = input.split_at(len.min(len % 5));
            if let Some(crc) = append(crc_fast::crc32_iscsi(front), back) {
                assert_eq!(crc, crc_fast::crc32_iscsi(input), "{len} bytes");
            }
        }
    }
}
