//! The hashes that a broker needs: of the metadata of a group's topics, and of a key under each partitioner.

use ottla_types::{Saturate as _, Uuid, repartition::Partitioner};
use xxhash_rust::xxh3::xxh3_64;

use crate::hash::murmur2;

/// The number whose remainder by the count of partitions is the partition of `key`. `None` if producers with this
/// partitioner may choose any partition for it.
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
