//! The tables and JSON documents of `kafka-transactions`. Rows are in the order of Apache Kafka's hash maps.

use std::collections::BTreeMap;

use ottla_client::{
    TopicPartition,
    admin::transactions::{
        HangingTransaction, ProducerState, TransactionDescription, TransactionListing,
    },
};
use ottla_types::java::string_hash;
use serde_json::{Value, json};

use crate::{
    io::Sink,
    java::java_map::JavaMap,
    print::{
        output::{self, Format},
        pretty_table,
    },
};

pub(super) fn listings(listings: &[TransactionListing], format: Format, out: &Sink) {
    if format == Format::Json {
        let transactions = listings.iter().map(|it| {
            json!({
                "transactionalId": it.transactional_id,
                "coordinatorId": it.coordinator,
                "producerId": it.producer_id,
                "transactionState": it.state.to_string(),
            })
        });
        let transactions: Value = transactions.collect();
        return output::json(out, &json!({ "transactions": transactions }));
    }
    let headers = [
        "TransactionalId",
        "Coordinator",
        "ProducerId",
        "TransactionState",
    ];
    let rows = grouped(listings, |it| it.coordinator.into()).map(|it| {
        [
            it.transactional_id.clone(),
            it.coordinator.to_string(),
            it.producer_id.to_string(),
            it.state.to_string(),
        ]
    });
    pretty_table::print(out, headers, rows);
}

pub(super) fn description(id: &str, it: &TransactionDescription, format: Format, out: &Sink) {
    if format == Format::Json {
        let partitions = it.partitions.iter();
        let partitions =
            partitions.map(|it| json!({ "topic": &*it.topic, "partition": it.partition.0 }));
        let document = json!({
            "coordinatorId": it.coordinator,
            "transactionalId": id,
            "producerId": it.producer_id,
            "producerEpoch": it.producer_epoch,
            "transactionState": it.state.to_string(),
            "transactionTimeoutMs": it.timeout_ms,
            "currentTransactionStartTimeMs": it.start_time_ms,
            "transactionDurationMs": it.duration_ms,
            "topicPartitions": partitions.collect::<Value>(),
        });
        return output::json(out, &document);
    }
    let headers = [
        "CoordinatorId",
        "TransactionalId",
        "ProducerId",
        "ProducerEpoch",
        "TransactionState",
        "TransactionTimeoutMs",
        "CurrentTransactionStartTimeMs",
        "TransactionDurationMs",
        "TopicPartitions",
    ];
    let mut partitions = JavaMap::with_capacity(16);
    for partition in &it.partitions {
        partitions.put(partition_hash(partition), partition);
    }
    let partitions: Vec<_> = partitions.into_keys().map(ToString::to_string).collect();
    let row = [
        it.coordinator.to_string(),
        id.to_owned(),
        it.producer_id.to_string(),
        it.producer_epoch.to_string(),
        it.state.to_string(),
        it.timeout_ms.to_string(),
        or_none(it.start_time_ms),
        or_none(it.duration_ms),
        partitions.join(","),
    ];
    pretty_table::print(out, headers, [row]);
}

pub(super) fn producers(producers: &[ProducerState], format: Format, out: &Sink) {
    if format == Format::Json {
        let producers = producers.iter().map(|it| {
            json!({
                "producerId": it.producer_id,
                "producerEpoch": it.producer_epoch,
                "latestCoordinatorEpoch": it.coordinator_epoch,
                "lastSequence": it.last_sequence,
                "lastTimestamp": it.last_timestamp_ms,
                "currentTransactionStartOffset": it.transaction_start_offset,
            })
        });
        return output::json(out, &json!({ "producers": producers.collect::<Value>() }));
    }
    let headers = [
        "ProducerId",
        "ProducerEpoch",
        "LatestCoordinatorEpoch",
        "LastSequence",
        "LastTimestamp",
        "CurrentTransactionStartOffset",
    ];
    let rows = producers.iter().map(|it| {
        [
            it.producer_id.to_string(),
            it.producer_epoch.to_string(),
            it.coordinator_epoch.unwrap_or(-1).to_string(),
            it.last_sequence.to_string(),
            it.last_timestamp_ms.to_string(),
            or_none(it.transaction_start_offset),
        ]
    });
    pretty_table::print(out, headers, rows);
}

pub(super) fn hanging(transactions: &[HangingTransaction], format: Format, out: &Sink) {
    let minutes = |it: &HangingTransaction| it.idle.as_secs() / 60;
    if format == Format::Json {
        let transactions = transactions.iter().map(|it| {
            json!({
                "topic": &*it.partition.topic,
                "partition": it.partition.partition.0,
                "producerId": it.producer.producer_id,
                "producerEpoch": it.producer.producer_epoch,
                "coordinatorEpoch": it.producer.coordinator_epoch,
                "startOffset": it.producer.transaction_start_offset,
                "lastTimestamp": it.producer.last_timestamp_ms,
                "durationMinutes": minutes(it),
            })
        });
        let transactions: Value = transactions.collect();
        return output::json(out, &json!({ "hangingTransactions": transactions }));
    }
    let headers = [
        "Topic",
        "Partition",
        "ProducerId",
        "ProducerEpoch",
        "CoordinatorEpoch",
        "StartOffset",
        "LastTimestamp",
        "Duration(min)",
    ];
    let rows = grouped(transactions, |it| it.producer.producer_id).map(|it| {
        let producer = &it.producer;
        [
            it.partition.topic.to_string(),
            it.partition.partition.0.to_string(),
            producer.producer_id.to_string(),
            producer.producer_epoch.to_string(),
            producer.coordinator_epoch.unwrap_or(-1).to_string(),
            producer.transaction_start_offset.unwrap_or(-1).to_string(),
            producer.last_timestamp_ms.to_string(),
            minutes(it).to_string(),
        ]
    });
    pretty_table::print(out, headers, rows);
}

fn or_none(number: Option<i64>) -> String {
    number.map_or_else(|| "None".to_owned(), |number| number.to_string())
}

/// `items` in the order of a `HashMap` of lists, whose keys are numbers that are not negative.
fn grouped<T>(items: &[T], key: impl Fn(&T) -> i64) -> impl Iterator<Item = &T> {
    let mut groups: BTreeMap<i64, Vec<&T>> = BTreeMap::new();
    let mut keys = JavaMap::with_capacity(16);
    for item in items {
        let key = key(item);
        let [_, _, _, _, low @ ..] = (key ^ (key >> 32)).to_be_bytes();
        keys.put(i32::from_be_bytes(low), key);
        groups.entry(key).or_default().push(item);
    }
    keys.into_keys()
        .flat_map(move |key| groups.remove(&key).unwrap_or_default())
}

fn partition_hash(partition: &TopicPartition) -> i32 {
    let index = partition.partition.0.wrapping_add(31).wrapping_mul(31);
    index.wrapping_add(string_hash(&partition.topic))
}
