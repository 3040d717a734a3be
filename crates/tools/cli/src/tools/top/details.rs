//! The table of an open row in `ottla top`: the partitions of a broker, a topic or a group.

use std::{cmp::Reverse, collections::BTreeMap};

use ottla_advisor::overview::{Overview, PartitionOverview};

use super::tables::{
    Order, Row, Subject, Table, byte_rate, bytes, count, name, or_dash, rate, whole,
};
use crate::java::hash_order::joined;

pub(super) fn table(overview: &Overview, subject: &Subject, order: Order) -> Table {
    match subject {
        Subject::Broker(id) => partitions(
            format!("Partitions on broker {id}"),
            overview,
            order,
            &|it| it.metadata.replicas.contains(id),
        ),
        Subject::Topic(topic) => partitions(
            format!("Partitions of {}", name(topic)),
            overview,
            order,
            &|it| *it.id.topic == **topic,
        ),
        Subject::Partition(id) => {
            partitions("Partition".into(), overview, order, &|it| it.id == *id)
        }
        Subject::Group(id) => group(overview, id, order),
    }
}

fn partitions(
    title: String,
    overview: &Overview,
    order: Order,
    is_shown: &dyn Fn(&PartitionOverview) -> bool,
) -> Table {
    let is_unhealthy = |it: &PartitionOverview| it.load.under_replicated + it.load.offline > 0;
    let mut shown = Vec::from_iter(overview.partitions.iter().filter(|it| is_shown(it)));
    if order == Order::Busiest {
        shown.sort_by_key(|it| {
            Reverse((
                is_unhealthy(it),
                whole(it.load.records_per_second),
                it.bytes,
            ))
        });
    }
    let rows = shown.into_iter().map(|it| Row {
        subject: Subject::Partition(it.id.clone()),
        cells: vec![
            name(&it.id.to_string()),
            if it.load.offline > 0 {
                "offline".into()
            } else {
                it.metadata.leader.to_string()
            },
            joined(&it.metadata.replicas, ","),
            joined(&it.metadata.isr, ","),
            count(it.end_offset),
            bytes(it.bytes),
            rate(it.load.records_per_second),
            byte_rate(it.load.bytes_per_second),
        ],
        is_unhealthy: is_unhealthy(it),
    });
    Table {
        title,
        headings: &[
            "PARTITION",
            "LEADER",
            "REPLICAS",
            "ISR",
            "END-OFFSET",
            "LOG-SIZE",
            "RECORDS/S",
            "BYTES/S",
        ],
        text_columns: 4,
        optional: &[7, 4, 5],
        rows: rows.collect(),
        ..Table::default()
    }
}

fn group(overview: &Overview, id: &str, order: Order) -> Table {
    let group = overview
        .groups
        .iter()
        .map(|it| &it.lag)
        .find(|it| it.group.id == id);
    let mut owners = BTreeMap::new();
    for member in group.iter().flat_map(|it| &it.group.members) {
        for partition in &member.assignment {
            owners
                .entry(partition)
                .or_insert_with(Vec::new)
                .push(member);
        }
    }
    let mut shown = Vec::from_iter(group.iter().flat_map(|it| &it.partitions));
    if order == Order::Busiest {
        shown.sort_by_key(|(_, it)| Reverse(it.lag));
    }
    let rows = shown.into_iter().map(|(partition, it)| {
        // The members of a share group read a partition together.
        let (client, host) = match owners.get(partition).map(Vec::as_slice) {
            None => (None, None),
            Some([member]) => (Some(name(&member.client_id)), Some(name(&member.host))),
            Some(members) => (Some(format!("{} members", members.len())), None),
        };
        let lag = if it.lag.is_some() {
            count(it.lag)
        } else {
            "unknown".into()
        };
        Row {
            subject: Subject::Partition(partition.clone()),
            cells: vec![
                name(&partition.to_string()),
                or_dash(client),
                or_dash(host),
                count(it.committed),
                count(it.end),
                lag,
            ],
            is_unhealthy: it.error.is_some(),
        }
    });
    Table {
        title: format!("Partitions of group {}", name(id)),
        headings: &[
            "PARTITION",
            "CLIENT",
            "HOST",
            "COMMITTED",
            "END-OFFSET",
            "LAG",
        ],
        text_columns: 3,
        optional: &[2, 4, 1],
        rows: rows.collect(),
        may_lack_rows: group.is_none(),
        ..Table::default()
    }
}
