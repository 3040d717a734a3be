//! Reads and compares the final content of the replicas.

use std::collections::BTreeMap;

use ottla_node::Partition;
use ottla_records::{Decompressor, batches};
use ottla_types::{Offset, TopicPartition};

use super::records::TOPIC;
use crate::{
    TestNode,
    history::{History, Record, Replica},
};

/// Adds the replicas of the clients' topic to the history, and compares the replicas of all partitions byte by byte.
/// Returns a description of each difference.
pub(super) fn collect<'a>(
    nodes: impl Iterator<Item = (usize, &'a TestNode)>,
    history: &mut History,
) -> Vec<String> {
    let mut first: BTreeMap<TopicPartition, (usize, Vec<u8>)> = BTreeMap::new();
    let mut differences = Vec::new();
    for (place, node) in nodes {
        let image = node.node().image();
        for partition in node.node().all_partitions() {
            let name = partition.name();
            let topic = image.topics().by_name(&name.topic);
            let record = topic.and_then(|topic| topic.partition(name.partition));
            let Some(record) = record.filter(|it| it.replicas.len() > 1) else {
                continue;
            };
            if record.isr.len() < record.replicas.len() {
                differences.push(format!("{name} is not in sync: {record:?}"));
            }
            let bytes = contents(&partition);
            if &*name.topic == TOPIC {
                let replica = Replica {
                    node: u32::try_from(place + 1).unwrap_or(0),
                    start: partition.log().log_start_offset().0,
                    end: partition.log().log_end_offset().0,
                    high_watermark: partition.high_watermark().0,
                    last_stable: partition.high_watermark().0,
                    records: records(&bytes),
                };
                history.keep(name.clone(), replica);
            }
            let (other, expected) = first
                .entry(name.clone())
                .or_insert_with(|| (place, bytes.clone()));
            if *expected != bytes {
                let (one, two) = (*other + 1, place + 1);
                differences.push(format!("{name} differs between nodes {one} and {two}"));
            }
        }
    }
    differences
}

/// All records in a node's replica of a partition, also those above the high watermark.
pub(super) fn everything(node: &TestNode, topic: &str, index: i32) -> Vec<(i64, String)> {
    let partitions = node.node().all_partitions();
    let mut partitions = partitions.iter();
    let partition = partitions.find(|it| it.topic() == topic && it.index().0 == index);
    let Some(partition) = partition else {
        return Vec::new();
    };
    records(&contents(partition))
        .into_iter()
        .filter(|(offset, _)| *offset >= partition.log().log_start_offset().0)
        .map(|(offset, record)| (offset, record.value))
        .collect()
}

/// All batches of a replica.
fn contents(partition: &Partition) -> Vec<u8> {
    let log = partition.log();
    let end = log.log_end_offset();
    let mut bytes = Vec::new();
    let mut next = log.log_start_offset();
    while next < end {
        let slice = log.read(next, 1 << 20, end, true).expect("a log");
        let last = batches(&slice.data).last().expect("a batch before the end");
        next = Offset(last.expect("a whole batch").header().last_offset().0 + 1);
        bytes.extend_from_slice(&slice.data);
    }
    bytes
}

fn records(bytes: &[u8]) -> Vec<(i64, Record)> {
    let mut found = Vec::new();
    let mut decompressor = Decompressor::new();
    for batch in batches(bytes) {
        let batch = batch.expect("a batch");
        for record in batch.records(&mut decompressor).expect("records") {
            let record = record.expect("a record");
            let value = String::from_utf8_lossy(record.value.unwrap_or_default()).into_owned();
            let is_aborted = false;
            found.push((record.offset.0, Record { value, is_aborted }));
        }
    }
    found
}
