//! CRC-32C (Castagnoli), the checksum of batches of format version (magic) 2. crc-fast computes it,
//! except for short inputs on x86-64. No other module uses that library.

#[cfg(target_arch = "x86_64")]
mod x86;

/// The CRC-32C of `bytes`.
#[inline]
#[must_use]
pub fn crc32c(bytes: &[u8]) -> u32 {
    #[cfg(target_arch = "x86_64")]
    if x86::is_faster(bytes.len())
        && let Some(crc) = x86::append(0, bytes)
    {
        return crc;
    }
    crc_fast::crc32_iscsi(bytes)
}

/// The CRC-32C of `front` followed by `back`.
#[must_use]
pub(crate) fn crc32c_of_two(front: &[u8], back: &[u8]) -> u32 {
    #[cfg(target_arch = "x86_64")]
    if x86::is_faster(back.len())
        && let Some(crc) = x86::append(crc32c(front), back)
    {
        return crc;
    }
    let mut digest = crc_fast::Digest::new(crc_fast::CrcAlgorithm::Crc32Iscsi);
    digest.update(front);
    digest.update(back);
    // The library returns checksums of 32 bits in the low half of a u64.
    u32::try_from(digest.finalize() & u64::from(u32::MAX)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checksum_of_the_standard_test_input_is_right() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
        assert_eq!(crc32c_of_two(b"1234", b"56789"), 0xe306_9283);
    }

    #[test]
    fn two_parts_have_the_checksum_of_the_whole_at_every_size() {
        for len in (6..=17).map(|power| 1 << power) {
            let bytes: Vec<u8> = (0..=250).cycle().take(len).collect();
            let (front, back) = bytes.split_at(40);
            assert_eq!(crc32c_of_two(front, back), crc32c(&bytes), "{len}");
        }
    }
}
