//! A plan as text and as JSON.

use ottla_advisor::{
    balance::{DEFAULT_THROTTLE, Load, Move, Plan},
    tiering::METADATA_TOPIC,
};
use ottla_client::TopicPartition;
use ottla_types::text::{counted, size};
use serde_json::{Value, json};

use crate::java::hash_order::joined;
use crate::print::columns;

/// The moves, the effect on each broker, and the totals.
pub(super) fn plan(plan: &Plan) -> String {
    let mut text = String::new();
    if !plan.moves.is_empty() {
        // The catalogue of remote segments has many small partitions, which would hide the others.
        let (catalogue, others): (Vec<_>, Vec<_>) = plan
            .moves
            .iter()
            .partition(|it| &*it.partition.topic == METADATA_TOPIC);
        let rows = others.iter().map(|change| {
            let copy = match change.added().len() {
                0 => "-".to_owned(),
                _ => size(change.bytes_to_copy()),
            };
            let (from, to) = (joined(&change.from, ","), joined(&change.to, ","));
            [change.partition.to_string(), from, to, copy]
        });
        let sizes = Vec::from_iter(catalogue.iter().map(|it| it.bytes_to_copy()));
        text += &table(
            ["PARTITION", "FROM", "TO", "COPY"],
            rows.chain(catalogue_row(&sizes)),
        );
    }
    text += &brokers(plan);
    if plan.is_empty() {
        return text + "Nothing to move.\n";
    }
    let moved = plan
        .moves
        .iter()
        .filter(|it| it.from.first() != it.to.first());
    text.extend(plan.tiering_note().map(|it| it + "\n"));
    text + &format!(
        "The plan copies {}, {}, and changes {}.\n",
        counted(plan.replicas_to_copy(), "replica"),
        size(plan.bytes_to_copy()),
        counted(moved.count() + plan.elections.len(), "leader")
    )
}

/// One row for the moves of the catalogue, which copy these numbers of bytes.
fn catalogue_row(sizes: &[u64]) -> Option<[String; 4]> {
    let bytes = sizes.iter().copied().reduce(u64::saturating_add)?;
    let name = format!("{METADATA_TOPIC}, {}", counted(sizes.len(), "partition"));
    Some([name, "-".to_owned(), "-".to_owned(), size(bytes)])
}

/// The load of each broker, as `before -> after` where it changes.
fn brokers(plan: &Plan) -> String {
    let capacities = || plan.brokers.values().filter_map(|it| it.capacity_bytes);
    let has_equal_disks = capacities().min() == capacities().max();
    let rows = plan.brokers.iter().map(|(id, broker)| {
        let change =
            |value: fn(&Load) -> String| match (value(&broker.before), value(&broker.after)) {
                (before, after) if before == after => before,
                (before, after) => format!("{before} -> {after}"),
            };
        let rack = broker.rack.as_deref().unwrap_or("-");
        let capacity = broker.capacity_bytes.filter(|_| !has_equal_disks);
        let capacity = capacity.map(|it| format!(" of {}", size(it)));
        [
            format!("{id}{}", if broker.is_running { "" } else { " (down)" }),
            rack.escape_debug().to_string(),
            change(|load| load.replicas.to_string()),
            change(|load| load.leaders.to_string()),
            change(|load| size(load.bytes)) + &capacity.unwrap_or_default(),
            change(|load| size(load.traffic)),
            change(|load| {
                load.skew
                    .map_or_else(|| "-".to_owned(), |it| it.to_string())
            }),
        ]
    });
    let header = [
        "BROKER",
        "RACK",
        "REPLICAS",
        "LEADERS",
        "SIZE",
        "TRAFFIC/S",
        "SKEW",
    ];
    table(header, rows)
}

/// Left-aligned columns, and an empty line.
fn table<const N: usize>(header: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    columns::aligned(&header, rows) + "\n"
}

pub(super) fn throttle(rate: Option<u64>) -> String {
    let shown = size(rate.unwrap_or(DEFAULT_THROTTLE));
    let hint = if rate.is_none() {
        "; --throttle changes that"
    } else {
        ""
    };
    format!("Copying at up to {shown}/s per broker{hint}.")
}

pub(super) fn plan_json(plan: &Plan, is_executed: bool, run_warnings: &[String]) -> Value {
    let load = |it: Load| {
        json!({
            "replicas": it.replicas,
            "leaders": it.leaders,
            "bytes": it.bytes,
            "bytesPerSecond": it.traffic,
            "leaderBytesPerSecond": it.leader_traffic,
            "skewPercent": it.skew.map(|skew| skew.percent),
            "skewMeasure": it.skew.map(|skew| skew.measure.name()),
        })
    };
    let brokers = plan.brokers.iter().map(|(id, broker)| {
        json!({
            "broker": id,
            "rack": broker.rack,
            "isRunning": broker.is_running,
            "capacityBytes": broker.capacity_bytes,
            "before": load(broker.before),
            "after": load(broker.after),
        })
    });
    json!({
        "executed": is_executed,
        "replicasToCopy": plan.replicas_to_copy(),
        "bytesToCopy": plan.bytes_to_copy(),
        "moves": moves_json(&plan.moves),
        "elections": partitions_json(&plan.elections),
        "skipped": partitions_json(&plan.skipped),
        "inFewerRacks": partitions_json(&plan.in_fewer_racks),
        "tieredTopics": plan.tiered,
        "brokers": Vec::from_iter(brokers),
        "warnings": ([&plan.warnings(), run_warnings].concat()),
    })
}

pub(super) fn moves_json(moves: &[Move]) -> Value {
    let moves = moves.iter().map(|change| {
        json!({
            "topic": *change.partition.topic,
            "partition": change.partition.partition.0,
            "from": change.from,
            "to": change.to,
            "bytesToCopy": change.bytes_to_copy(),
        })
    });
    moves.collect()
}

fn partitions_json(partitions: &[TopicPartition]) -> Value {
    let entry = |it: &TopicPartition| json!({ "topic": *it.topic, "partition": it.partition.0 });
    partitions.iter().map(entry).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_name_does_not_widen_the_other_rows() {
        let rows = ["a".repeat(200), "short-0".to_owned()].map(|it| [it, "1,2".to_owned()]);
        let text = table(["PARTITION", "TO"], rows.into_iter());
        let long = format!("{}  1,2", "a".repeat(200));
        assert_eq!(
            Vec::from_iter(text.lines()),
            ["PARTITION  TO", &long, "short-0    1,2", ""]
        );
    }

    #[test]
    fn the_moves_of_the_catalogue_share_one_row() {
        assert_eq!(catalogue_row(&[]), None);
        let row = catalogue_row(&[3, 4]).unwrap().join(" ");
        assert_eq!(row, "__remote_log_metadata, 2 partitions - - 7 B");
    }
}
