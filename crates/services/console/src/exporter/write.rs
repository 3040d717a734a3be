//! Turns a snapshot into metrics.

use std::collections::BTreeMap;

use ottla_advisor::health::{Health, Status};
use ottla_client::{
    PartitionMetadata,
    admin::groups::{GroupDescription, GroupState},
};
use ottla_metrics::{Metric, Scrape, catalog::cluster};

use super::{
    groups::Position,
    history::History,
    snapshot::{Log, Snapshot},
};

/// The last level of `metadata.version` of each Kafka release.
const RELEASES: [(i16, &str); 12] = [
    (7, "v3.3"),
    (8, "v3.4"),
    (11, "v3.5"),
    (14, "v3.6"),
    (19, "v3.7"),
    (20, "v3.8"),
    (21, "v3.9"),
    (25, "v4.0"),
    (27, "v4.1"),
    (29, "v4.2"),
    (30, "v4.3"),
    (33, "v4.4"),
];

pub(super) fn all(scrape: &mut Scrape, snapshot: &Snapshot, history: &History) {
    let longest = snapshot.logs.values().map(Vec::len).max().unwrap_or(0);
    let indexes: Vec<String> = (0..longest).map(|index| index.to_string()).collect();
    scrape.add(&cluster::EXPORTER_UP, &[env!("CARGO_PKG_VERSION")], 1);
    scrape.set(&cluster::EXPORTER_ERRORS, snapshot.errors.count);
    brokers(scrape, snapshot);
    topics(scrape, snapshot);
    partitions(scrape, snapshot, &indexes);
    for group in &snapshot.groups {
        let id = &group.description.id;
        members(scrape, &group.description);
        scrape.add(&cluster::GROUP_COMMITS, &[id], history.commits(id));
    }
    for (group, judgement) in snapshot.groups.iter().zip(&snapshot.judgements) {
        let status = &judgement.status;
        scrape.add(
            &cluster::GROUP_STATUS,
            &[&group.description.id, status.name()],
            1,
        );
    }
    lags(scrape, snapshot, history, &indexes);
}

pub(super) fn health(scrape: &mut Scrape, health: &Health) {
    for &status in Status::ALL {
        let name = status.name();
        scrape.add(&cluster::HEALTH_STATUS, &[name], health.status == status);
        for result in &health.checks {
            let labels = [result.check.name(), name];
            scrape.add(&cluster::HEALTH_CHECK, &labels, result.status == status);
        }
    }
}

fn brokers(scrape: &mut Scrape, snapshot: &Snapshot) {
    let metadata = &snapshot.metadata;
    scrape.set(&cluster::BROKERS, metadata.brokers.len());
    let release = snapshot
        .metadata_version
        .and_then(|level| RELEASES.iter().find(|(last, _)| level <= *last));
    let labels: [&str; _] = [
        &metadata.brokers.len().to_string(),
        metadata.cluster_id.as_deref().unwrap_or_default(),
        release.map_or("unknown", |(_, name)| name),
        &snapshot.controller.unwrap_or(-1).to_string(),
    ];
    scrape.add(&cluster::CLUSTER_INFO, &labels, 1);
    for broker in metadata.brokers.values() {
        let (id, host, port) = (broker.id.to_string(), &broker.host, broker.port.to_string());
        scrape.add(&cluster::BROKER_INFO, &[&format!("{host}:{port}"), &id], 1);
        let rack = broker.rack.as_deref().unwrap_or_default();
        let is_controller = (snapshot.controller == Some(broker.id)).to_string();
        scrape.add(
            &cluster::BROKER_DETAILS,
            &[host, &id, &port, rack, &is_controller],
            1,
        );
        if let Some(sizes) = snapshot.sizes.get(&broker.id) {
            let bytes = sum(sizes.values().copied());
            scrape.add(&cluster::BROKER_BYTES, &[host, &id, &port, rack], bytes);
        }
    }
}

fn topics(scrape: &mut Scrape, snapshot: &Snapshot) {
    for ((name, topic), logs) in snapshot.metadata.topics.iter().zip(snapshot.logs.values()) {
        let count = topic.partitions.len();
        scrape.add(&cluster::TOPIC_PARTITIONS, &[name], count);
        let policy = snapshot.cleanup_policies.get(&**name);
        let factor = topic.partitions.first().map_or(0, |it| it.replicas.len());
        let labels = [
            policy.map_or("unknown", String::as_str),
            &count.to_string(),
            &factor.to_string(),
            name,
        ];
        scrape.add(&cluster::TOPIC_INFO, &labels, 1);
        if !snapshot.sizes.is_empty() {
            let sizes = snapshot.sizes.values().filter_map(|it| it.get(&**name));
            scrape.add(&cluster::TOPIC_BYTES, &[name], sum(sizes.copied()));
        }
        let total = |offset: fn(&Log) -> Option<i64>| {
            logs.iter()
                .try_fold(0_i64, |sum, log| Some(sum.saturating_add(offset(log)?)))
        };
        if let Some(starts) = total(|it| it.start) {
            scrape.add(&cluster::TOPIC_START_SUM, &[name], starts);
        }
        if let Some(ends) = total(|it| it.end) {
            scrape.add(&cluster::TOPIC_END_SUM, &[name], ends);
            if &**name == "__consumer_offsets" {
                scrape.set(&cluster::OFFSET_RECORDS, ends);
            }
        }
    }
}

fn partitions(scrape: &mut Scrape, snapshot: &Snapshot, indexes: &[String]) {
    let mut write = |metric: &'static Metric,
                     value: fn(&PartitionMetadata, &Log) -> Option<i64>| {
        let mut series = scrape.series(metric);
        for ((name, topic), logs) in snapshot.metadata.topics.iter().zip(snapshot.logs.values()) {
            for ((partition, log), index) in topic.partitions.iter().zip(logs).zip(indexes) {
                if let Some(value) = value(partition, log) {
                    series.add(&[index, name], value);
                }
            }
        }
    };
    write(&cluster::PARTITION_END, |_, log| log.end);
    write(&cluster::PARTITION_START, |_, log| log.start);
    write(&cluster::PARTITION_LEADER, |it, _| Some(it.leader.into()));
    write(&cluster::PARTITION_REPLICAS, |it, _| {
        it.replicas.len().try_into().ok()
    });
    write(&cluster::PARTITION_IN_SYNC, |it, _| {
        it.isr.len().try_into().ok()
    });
    write(&cluster::PARTITION_LEADER_IS_PREFERRED, |it, _| {
        Some((it.replicas.first() == Some(&it.leader)).into())
    });
    write(&cluster::PARTITION_UNDER_REPLICATED, |it, _| {
        Some((it.isr.len() < it.replicas.len()).into())
    });
}

fn members(scrape: &mut Scrape, group: &GroupDescription) {
    let id = &*group.id;
    scrape.add(&cluster::GROUP_MEMBERS, &[id], group.members.len());
    let empty = group.members.iter().filter(|it| it.assignment.is_empty());
    scrape.add(&cluster::GROUP_EMPTY_MEMBERS, &[id], empty.count());
    let labels: [&str; _] = [
        &group.coordinator.id.to_string(),
        id,
        group.assignor.as_deref().unwrap_or_default(),
        &group.protocol_type,
        group.state.name(),
    ];
    scrape.add(
        &cluster::GROUP_INFO,
        &labels,
        group.state == GroupState::Stable,
    );

    let mut by_topic = BTreeMap::<&str, (usize, usize)>::new();
    for member in &group.members {
        for partitions in member.assignment.chunk_by(|a, b| a.topic == b.topic) {
            let (members, assigned) = by_topic.entry(&partitions[0].topic).or_default();
            *members += 1;
            *assigned += partitions.len();
        }
    }
    for (topic, (members, assigned)) in by_topic {
        scrape.add(&cluster::GROUP_TOPIC_MEMBERS, &[id, topic], members);
        scrape.add(&cluster::GROUP_TOPIC_ASSIGNED, &[id, topic], assigned);
    }
}

/// A group in one partition of a topic in which it has offsets.
struct Row<'a> {
    /// The group, the partition and the topic.
    labels: [&'a str; 3],
    position: Option<&'a Position>,
    lag: Option<i64>,
    /// The offset from which records may wait, if it is before the end of the log.
    first_waiting: Option<i64>,
}

fn lags(scrape: &mut Scrape, snapshot: &Snapshot, history: &History, indexes: &[String]) {
    let mut rows = Vec::new();
    for (group, judgement) in snapshot.groups.iter().zip(&snapshot.judgements) {
        let id = &*group.description.id;
        for positions in group
            .offsets
            .chunk_by(|a, b| a.partition.topic == b.partition.topic)
        {
            let Some((topic, logs)) = snapshot.logs.get_key_value(&positions[0].partition.topic)
            else {
                continue;
            };
            let first = rows.len();
            for ((log, label), index) in logs.iter().zip(indexes).zip(0..) {
                let found = positions.binary_search_by_key(&index, |it| it.partition.partition.0);
                let position = found.ok().map(|at| &positions[at]);
                rows.push(Row {
                    labels: [id, label, topic],
                    position,
                    lag: position.and_then(|it| it.lag.or_else(|| Some(log.end? - it.offset))),
                    first_waiting: position
                        .map(|it| judgement.first_waiting(&it.partition, it.offset))
                        .filter(|it| log.end.is_none_or(|end| *it < end)),
                });
            }
            sums(scrape, [id, topic], &rows[first..]);
        }
    }
    let mut write = |metric: &'static Metric, value: &dyn Fn(&Row<'_>) -> Option<i64>| {
        let mut series = scrape.series(metric);
        for row in &rows {
            if let Some(value) = value(row) {
                series.add(&row.labels, value);
            }
        }
    };
    write(&cluster::GROUP_OFFSET, &|row| {
        Some(row.position.map_or(-1, |it| it.offset))
    });
    write(&cluster::GROUP_LAG, &|row| {
        row.position.map_or(Some(-1), |_| row.lag)
    });
    write(&cluster::GROUP_RECORDS_BEHIND, &|row| Some(row.lag?.max(0)));
    write(
        &cluster::GROUP_LAG_MILLIS,
        &|row| match (row.lag?, row.first_waiting) {
            (..=0, _) | (_, None) => Some(0),
            (_, Some(offset)) => {
                Some(snapshot.time - history.time_of(&row.position?.partition, offset)?)
            }
        },
    );
}

fn sums(scrape: &mut Scrape, labels: [&str; 2], rows: &[Row<'_>]) {
    let offsets = |missing| {
        sum(rows
            .iter()
            .map(|row| row.position.map_or(missing, |it| it.offset)))
    };
    scrape.add(&cluster::GROUP_OFFSET_SUM, &labels, offsets(-1));
    scrape.add(&cluster::GROUP_COMMITTED_SUM, &labels, offsets(0));
    let lags = rows.iter().filter_map(|row| Some(row.lag?.max(0)));
    if let Some(lag) = lags.reduce(i64::saturating_add) {
        scrape.add(&cluster::GROUP_LAG_SUM, &labels, lag);
    }
}

fn sum(values: impl Iterator<Item = i64>) -> i64 {
    values.fold(0, i64::saturating_add)
}
