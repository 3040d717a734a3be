//! The hash functions on which clients and brokers must agree: they choose the partition of a key
//! and the coordinator of a group.

use ottla_types::{Saturate as _, Uuid, java, repartition::Partitioner};
use xxhash_rust::xxh3::xxh3_64;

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

/// The number whose remainder by the count of partitions is the partition of `key`. `None` if producers with this
/// partitioner may choose any partition for it.
#[doc(hidden)]
#[must_use]
pub fn key_hash(partitioner: Partitioner, key: Option<&[u8]>) -> Option<u32> {
    let key = key?;
    match partitioner {
        Partitioner::Murmur2 => Some((murmur2(key) & i32::MAX).unsigned_abs()),
        Partitioner::Consistent => (!key.is_empty()).then(|| crc32fast::hash(key)),
        Partitioner::Fnv1a => {
            let step = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
            Some(
                key.iter()
                    .fold(0x811c_9dc5, step)
                    .cast_signed()
                    .unsigned_abs(),
            )
        }
    }
}

/// The metadata of a topic that [`topic_hash`] covers.
#[derive(Clone, Copy, Debug)]
pub struct HashedTopic<'a, R> {
    /// Id of the topic.
    pub id: Uuid,
    /// Name of the topic.
    pub name: &'a str,
    /// For each partition, in the order of their indexes, the racks of its replicas in any order.
    pub racks: &'a [Vec<R>],
}

/// The hash of a topic's metadata. Group coordinators store it, and see from a new value that the
/// topic has changed. The hash of a topic that does not exist is 0 by convention.
///
/// Spec: KIP-1101.
#[must_use]
pub fn topic_hash<R: AsRef<str>>(topic: &HashedTopic<'_, R>) -> i64 {
    let mut input = Vec::new();
    input.push(TOPIC_HASH_VERSION);
    let [high @ .., _, _, _, _, _, _, _, _] = topic.id.0;
    let [_, _, _, _, _, _, _, _, low @ ..] = topic.id.0;
    input.extend(high.iter().rev());
    input.extend(low.iter().rev());
    put_text(&mut input, topic.name);
    put_count(&mut input, topic.racks.len());
    for (index, racks) in topic.racks.iter().enumerate() {
        put_count(&mut input, index);
        let mut racks: Vec<&str> = racks.iter().map(AsRef::as_ref).collect();
        racks.sort_by(|a, b| a.encode_utf16().cmp(b.encode_utf16()));
        for rack in racks {
            put_count(&mut input, rack.encode_utf16().count());
            put_text(&mut input, rack);
        }
    }
    xxh3_64(&input).cast_signed()
}

/// The hash of the metadata of all topics that a group subscribes to, from the name and the
/// [`topic_hash`] of each. The caller leaves out topics that do not exist. Without topics the hash
/// is 0.
///
/// Spec: KIP-1101.
#[must_use]
pub fn group_metadata_hash(topics: &[(&str, i64)]) -> i64 {
    if topics.is_empty() {
        return 0;
    }
    let mut topics = topics.to_vec();
    topics.sort_by(|a, b| a.0.encode_utf16().cmp(b.0.encode_utf16()));
    let input: Vec<u8> = topics
        .iter()
        .flat_map(|(_, hash)| hash.to_le_bytes())
        .collect();
    xxh3_64(&input).cast_signed()
}

/// Appends the UTF-16 code units of `text`, then their number.
fn put_text(input: &mut Vec<u8>, text: &str) {
    let before = input.len();
    input.extend(text.encode_utf16().flat_map(u16::to_le_bytes));
    put_count(input, input.len().saturating_sub(before) / 2);
}

fn put_count(input: &mut Vec<u8>, count: usize) {
    let count: i32 = count.saturate();
    input.extend_from_slice(&count.to_le_bytes());
}

/// Version of the hash, which is the first byte of its input.
const TOPIC_HASH_VERSION: u8 = 0;
