//! The hash functions on which clients and brokers must agree: they choose the partition of a key
//! and the coordinator of a group.

use ottla_types::java;

/// The hash that Java's `String.hashCode` returns for `text`.
#[must_use]
pub fn java_string_hash(text: &str) -> i32 {
    java::string_hash(text)
}

/// The partition of `__consumer_offsets` whose leader coordinates the group `id`, or the partition
/// of `__transaction_state` whose leader coordinates the transactional id `id`.
///
/// `partitions` is the number of partitions of that topic. If it is 0, the result is 0.
#[must_use]
pub fn coordinator_partition(id: &str, partitions: usize) -> i32 {
    // Kafka takes 0 as the absolute value of the smallest int32, which has no positive counterpart.
    let positive = java_string_hash(id).checked_abs().unwrap_or(0);
    let partitions = i32::try_from(partitions).unwrap_or(i32::MAX);
    positive.checked_rem(partitions).unwrap_or(0)
}

/// The 32-bit Murmur2 hash of `bytes`, with the seed that Kafka uses.
#[must_use]
pub fn murmur2(bytes: &[u8]) -> i32 {
    const SEED: u32 = 0x9747_b28c;
    const MIX: u32 = 0x5bd1_e995;
    // The hash uses the low 32 bits of the length.
    let len = u32::try_from(bytes.len() & 0xffff_ffff).unwrap_or(0);
    let mut hash = SEED ^ len;
    let (words, tail) = bytes.as_chunks();
    for word in words {
        let mut k = u32::from_le_bytes(*word).wrapping_mul(MIX);
        k ^= k >> 24;
        hash = hash.wrapping_mul(MIX) ^ k.wrapping_mul(MIX);
    }
    if !tail.is_empty() {
        hash ^= tail
            .iter()
            .rev()
            .fold(0, |k, byte| (k << 8) | u32::from(*byte));
        hash = hash.wrapping_mul(MIX);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(MIX);
    (hash ^ (hash >> 15)).cast_signed()
}

/// The partition to which Kafka's producers send records with `key`.
///
/// `partitions` is the number of partitions of the topic. If it is 0, the result is 0.
#[must_use]
pub fn key_partition(key: &[u8], partitions: i32) -> i32 {
    (murmur2(key) & i32::MAX)
        .checked_rem(partitions)
        .unwrap_or(0)
}
