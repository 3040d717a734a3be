//! Reads and compares the content of the replicas.

use std::{collections::BTreeMap, sync::Arc};

use ottla_metadata::Image;
use ottla_node::Partition;
use ottla_records::{BatchView, Decompressor, batches, control::ControlType};
use ottla_types::{Offset, Saturate as _};

use super::{clients::TOPIC, layout::place_of};
use crate::{
    TestNode,
    history::{Record, Replica},
};

/// The replicas of the clients' topic, each with its partition index.
pub(super) fn of_clients<'a>(
    nodes: impl Iterator<Item = (usize, &'a TestNode)>,
) -> Vec<(i32, Replica)> {
    let mut replicas = Vec::new();
    for (place, node) in nodes {
        for partition in node
            .node()
            .all_partitions()
            .iter()
            .filter(|it| it.topic() == TOPIC)
        {
            let (log, high_watermark) = (partition.log(), partition.high_watermark());
            let replica = Replica {
                node: (place + 1).saturate(),
                start: log.log_start_offset().0,
                end: log.log_end_offset().0,
                high_watermark: high_watermark.0,
                last_stable: log.last_stable_offset(high_watermark).0,
                records: records(partition),
            };
            replicas.push((partition.index().0, replica));
        }
    }
    replicas
}

/// Describes each replica that is missing, has an open transaction, or is not equal to the others byte by byte.
pub(super) fn differences(image: &Image, nodes: &BTreeMap<usize, &TestNode>) -> Vec<String> {
    let mut differences = Vec::new();
    for (topic, index, state) in image.topics().partitions() {
        let name = format!("{}-{index}", topic.name);
        let mut replicas = Vec::new();
        for id in &state.replicas {
            match nodes
                .get(&place_of(id.0))
                .and_then(|node| find(node, &topic.name, index.0))
            {
                Some(replica) => replicas.push((id, replica)),
                None => differences.push(format!("node {id} has no log of {name}")),
            }
        }
        // A new leader may not have heard of the last DeleteRecords request.
        let start = replicas
            .iter()
            .map(|(_, it)| it.log().log_start_offset())
            .max();
        let mut first = None;
        for (id, replica) in replicas {
            let end = replica.log().log_end_offset();
            if replica.log().last_stable_offset(end) < end {
                differences.push(format!("{name} has a hanging transaction on node {id}"));
            }
            let bytes = batches_from(&replica, start.unwrap_or(end));
            let (other, expected) = first.get_or_insert_with(|| (id, bytes.clone()));
            if *expected != bytes {
                differences.push(format!("{name} differs between nodes {other} and {id}"));
            }
        }
    }
    differences
}

/// All records in a node's replica of a partition, also those above the high watermark.
pub(super) fn everything(node: &TestNode, topic: &str, index: i32) -> Vec<(i64, String)> {
    let records = find(node, topic, index)
        .into_iter()
        .flat_map(|it| records(&it));
    records
        .map(|(offset, record)| (offset, record.value))
        .collect()
}

/// The offsets and values of a batch. A control batch has none.
pub(super) fn values_of(batch: &BatchView<'_>) -> Vec<(i64, String)> {
    batch.check_crc().expect("a good checksum");
    if batch.header().is_control() {
        return Vec::new();
    }
    let mut decompressor = Decompressor::new();
    let records = batch.records(&mut decompressor).expect("records");
    let records = records.map(|record| record.expect("a record"));
    let text =
        |value: Option<&[u8]>| String::from_utf8_lossy(value.unwrap_or_default()).into_owned();
    records
        .map(|record| (record.offset.0, text(record.value)))
        .collect()
}

pub(super) fn find(node: &TestNode, topic: &str, index: i32) -> Option<Arc<Partition>> {
    let mut partitions = node.node().all_partitions().into_iter();
    partitions.find(|it| it.topic() == topic && it.index().0 == index)
}

/// The batches of a replica, from the one that contains `start` on.
fn batches_from(partition: &Partition, start: Offset) -> Vec<u8> {
    batches_between(partition, start, partition.log().log_end_offset())
}

/// The local batches of a replica, from the one that contains `start` up to `end`.
pub(super) fn batches_between(partition: &Partition, start: Offset, end: Offset) -> Vec<u8> {
    let log = partition.log();
    let (mut bytes, mut next) = (Vec::new(), start);
    while next < end {
        let slice = log.read(next, 1 << 20, end, true).expect("a log");
        let last = batches(&slice.data).last().expect("a batch before the end");
        next = last.expect("a whole batch").header().next_offset();
        bytes.extend_from_slice(&slice.data);
    }
    bytes
}

/// The records on the disk of a replica, from its log start offset on.
fn records(partition: &Partition) -> Vec<(i64, Record)> {
    let start = partition.log().tiering().local_start_offset();
    records_in(&batches_from(partition, start), start)
}

/// The records of some batches from `start` on. The markers decide which are aborted, not the index of aborted
/// transactions that readers depend on.
pub(super) fn records_in(bytes: &[u8], start: Offset) -> Vec<(i64, Record)> {
    let mut found: Vec<(i64, Record)> = Vec::new();
    // The positions in `found` of each producer's open transaction.
    let mut open = BTreeMap::<_, Vec<usize>>::new();
    for batch in batches(bytes) {
        let batch = batch.expect("a batch");
        let producer = batch.header().producer_id();
        if batch.header().is_control() {
            let is_aborted = is_abort_marker(&batch);
            for position in open.remove(&producer).unwrap_or_default() {
                found[position].1.is_aborted = is_aborted;
            }
        }
        for (offset, value) in values_of(&batch)
            .into_iter()
            .filter(|(offset, _)| *offset >= start.0)
        {
            if batch.header().is_transactional() {
                open.entry(producer).or_default().push(found.len());
            }
            let is_aborted = false;
            found.push((offset, Record { value, is_aborted }));
        }
    }
    found
}

pub(super) fn is_abort_marker(batch: &BatchView<'_>) -> bool {
    let mut decompressor = Decompressor::new();
    let marker = batch.records(&mut decompressor).expect("records").next();
    let key = marker.expect("a marker").expect("a record").key;
    key.and_then(ControlType::parse) == Some(ControlType::Abort)
}
