//! The brokers, topics and groups of a cluster at one moment, as one principal may see them.

mod collect;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_advisor::health::BrokerState;
use ottla_client::{BrokerNode, Uuid, admin::groups::GroupListing};
use tokio::time::Instant;

use crate::{
    error::{Error, Result},
    format,
    lag::Lag,
    time_lag::Backlog,
};

/// The number of partitions and groups from which a snapshot is too expensive to take for each request.
const LARGE: usize = 2000;

pub(crate) struct Snapshot {
    pub(crate) began: Instant,
    pub(crate) cluster_id: Option<String>,
    /// The brokers that run, are registered, or have replicas.
    pub(crate) brokers: BTreeMap<i32, Broker>,
    pub(crate) topics: BTreeMap<Arc<str>, Topic>,
    /// The groups whose offsets could be read, ordered by id.
    pub(crate) groups: Vec<Group>,
    /// The first error that has left a group out.
    pub(crate) group_error: Option<Error>,
    /// The rates of the topics that are not internal.
    pub(crate) rates: Option<Rates>,
}

pub(crate) struct Broker {
    pub(crate) id: i32,
    /// The address and rack, if the broker is registered.
    pub(crate) node: Option<BrokerNode>,
    /// The state in the verdict, unless that is older than the broker.
    pub(crate) state: Option<BrokerState>,
    /// Whether a drain has closed it to new replicas.
    pub(crate) is_drained: bool,
    pub(crate) replicas: usize,
    pub(crate) leaders: usize,
    /// The number of partitions whose preferred leader it is.
    pub(crate) preferred: usize,
    /// The number of its replicas that are not in sync.
    pub(crate) out_of_sync: usize,
    pub(crate) directories: Result<Vec<Directory>>,
}

/// A log directory.
pub(crate) struct Directory {
    pub(crate) path: String,
    pub(crate) error: Option<String>,
    /// Whether `error` means that the disk hangs.
    pub(crate) hangs: bool,
    pub(crate) is_cordoned: bool,
    pub(crate) replicas: usize,
    pub(crate) size: i64,
    /// The size and the free space of the file system.
    pub(crate) total: Option<i64>,
    pub(crate) usable: Option<i64>,
}

pub(crate) struct Topic {
    pub(crate) id: Uuid,
    /// Whether it belongs to Kafka or to a mirror.
    pub(crate) is_internal: bool,
    pub(crate) replication_factor: usize,
    pub(crate) under_replicated: usize,
    pub(crate) offline: usize,
    /// The size of all replicas.
    pub(crate) size: Option<i64>,
    /// The brokers with replicas of the topic.
    hosts: BTreeSet<i32>,
    /// Whether `size` lacks the replicas of some broker.
    is_size_partial: bool,
    pub(crate) readers: Vec<Reader>,
    rates: Option<Rates>,
    positions: BTreeMap<i32, Position>,
}

/// The end of a partition's log on its leader.
#[derive(Clone, Copy)]
struct Position {
    leader: i32,
    offset: Option<i64>,
    bytes: Option<i64>,
}

/// A group that has offsets or assigned partitions in a topic.
pub(crate) struct Reader {
    /// The index in [`Snapshot::groups`].
    pub(crate) group: usize,
    pub(crate) lag: Lag,
}

pub(crate) struct Group {
    pub(crate) listing: GroupListing,
    pub(crate) members: usize,
    pub(crate) lag: Lag,
    pub(crate) backlog: Backlog,
    /// Whether it belongs to a mirror. It then has no lag, and `topics` names the positions topic.
    pub(crate) is_mirror: bool,
    pub(crate) topics: Vec<Arc<str>>,
}

/// The growth of logs per second. Bytes need the right to describe the cluster.
#[derive(Clone, Copy, Default)]
pub(crate) struct Rates {
    pub(crate) records: f64,
    pub(crate) bytes: Option<f64>,
}

impl Snapshot {
    pub(crate) fn is_large(&self) -> bool {
        self.sum(Topic::partitions) + self.groups.len() >= LARGE
    }

    /// The sum of a count over all topics.
    pub(crate) fn sum(&self, count: impl Fn(&Topic) -> usize) -> usize {
        self.topics.values().map(count).sum()
    }

    /// The size of all log directories that could be described.
    pub(crate) fn size(&self) -> Option<i64> {
        total(self.brokers.values().map(Broker::size))
    }

    /// The groups that read `topic`, with their lag in it, the largest lag first.
    pub(crate) fn readers(&self, topic: &Topic) -> Vec<(&Group, Lag)> {
        let readers = topic.readers.iter();
        let mut readers: Vec<_> = readers.map(|it| (&self.groups[it.group], it.lag)).collect();
        readers.sort_by_key(|(_, lag)| std::cmp::Reverse(lag.known));
        readers
    }

    /// Sets the rates to the growth since `earlier`. A log that has shrunk counts as unchanged.
    pub(crate) fn measure_rates(&mut self, earlier: &Self) {
        let seconds = (self.began - earlier.began).as_secs_f64();
        let mut all = Rates::default();
        for (name, topic) in &mut self.topics {
            let Some(before) = earlier.topics.get(name).filter(|it| it.id == topic.id) else {
                continue;
            };
            let pairs = topic.positions.iter();
            let pairs = pairs.filter_map(|(index, now)| Some((now, before.positions.get(index)?)));
            let growth =
                |now: Option<i64>, then: Option<i64>| Some(now?.saturating_sub(then?).max(0));
            let records = total(
                pairs
                    .clone()
                    .map(|(now, then)| growth(now.offset, then.offset)),
            );
            // The logs of different replicas differ in size.
            let pairs = pairs.filter(|(now, then)| now.leader == then.leader);
            let bytes = total(pairs.map(|(now, then)| growth(now.bytes, then.bytes)));
            topic.rates = records.map(|records| Rates {
                records: records as f64 / seconds,
                bytes: bytes.map(|it| it as f64 / seconds),
            });
            if let Some(rates) = topic.rates.filter(|_| !topic.is_internal) {
                all.records += rates.records;
                all.bytes = rates
                    .bytes
                    .map(|it| it + all.bytes.unwrap_or(0.0))
                    .or(all.bytes);
            }
        }
        all.bytes = all.bytes.or_else(|| self.size().map(|_| 0.0));
        self.rates = Some(all);
    }

    /// Takes the rates of `earlier`, which is too recent to measure new ones.
    pub(crate) fn copy_rates(&mut self, earlier: &Self) {
        self.rates = earlier.rates;
        for (name, topic) in &mut self.topics {
            topic.rates = earlier.topics.get(name).and_then(|it| it.rates);
        }
    }
}

impl Broker {
    /// Whether it answers requests.
    pub(crate) const fn answers(&self) -> bool {
        matches!(self.state, Some(BrokerState::Running | BrokerState::CutOff))
    }

    /// Whether it is meant to lead its share of the partitions.
    pub(crate) const fn shares_load(&self) -> bool {
        self.answers() && !self.is_drained
    }

    /// The state of a drain that has closed it.
    pub(crate) const fn drain(&self) -> Option<&'static str> {
        match (self.is_drained, self.replicas) {
            (false, _) => None,
            (true, 0) => Some("Drained"),
            (true, _) => Some("Draining"),
        }
    }

    pub(crate) fn address(&self) -> String {
        let node = self.node.as_ref();
        format::list(node.map(|it| format::address(&it.host, it.port)))
    }

    pub(crate) fn rack(&self) -> Option<&str> {
        self.node.as_ref()?.rack.as_deref()
    }

    pub(crate) fn size(&self) -> Option<i64> {
        let directories = self.directories.as_ref().ok()?;
        total(directories.iter().map(|it| Some(it.size)))
    }

    /// The used fraction of its fullest file system.
    pub(crate) fn disk_use(&self) -> Option<f64> {
        let directories = self.directories.as_ref().ok()?;
        directories
            .iter()
            .filter_map(Directory::disk_use)
            .reduce(f64::max)
    }
}

impl Directory {
    pub(crate) fn disk_use(&self) -> Option<f64> {
        let total = self.total.filter(|it| *it > 0)?;
        Some(1.0 - self.usable? as f64 / total as f64)
    }
}

impl Topic {
    pub(crate) fn partitions(&self) -> usize {
        self.positions.len()
    }

    pub(crate) fn records_per_second(&self) -> Option<f64> {
        self.rates.map(|it| it.records)
    }

    /// The lag of the group that is furthest behind.
    pub(crate) fn max_lag(&self) -> Lag {
        let lags = self.readers.iter().map(|it| it.lag);
        Lag {
            known: lags.clone().filter_map(|it| it.known).max(),
            unknown: lags.map(|it| it.unknown).max().unwrap_or(0),
        }
    }

    /// The size of all replicas, or of those that are known.
    pub(crate) fn size_text(&self) -> String {
        match self.size {
            Some(size) if self.is_size_partial => format!("at least {}", format::bytes(size)),
            size => format::bytes(size),
        }
    }

    /// The size of the leader's log.
    pub(crate) fn partition_size(&self, index: i32) -> Option<i64> {
        self.positions.get(&index)?.bytes
    }

    /// The end offset of a partition.
    pub(crate) fn end_offset(&self, index: i32) -> Option<i64> {
        self.positions.get(&index)?.offset
    }

    /// The sum of the end offsets, if all are known. It grows with each write.
    pub(crate) fn written(&self) -> Option<i64> {
        self.positions
            .values()
            .try_fold(0_i64, |sum, it| Some(sum.saturating_add(it.offset?)))
    }

    /// The index and the leader of each partition whose leader has answered.
    pub(crate) fn leaders(&self) -> impl Iterator<Item = (i32, i32)> {
        let positions = self.positions.iter();
        positions.filter_map(|(index, it)| it.offset.map(|_| (*index, it.leader)))
    }

    /// The indexes of the partitions whose end offset is known.
    pub(crate) fn readable_partitions(&self) -> impl Iterator<Item = i32> {
        let positions = self.positions.iter();
        positions.filter_map(|(index, it)| it.offset.map(|_| *index))
    }
}

/// The sum of the values that are known, or `None` if none is.
pub(crate) fn total(values: impl IntoIterator<Item = Option<i64>>) -> Option<i64> {
    values.into_iter().flatten().reduce(i64::saturating_add)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// One topic, whose partitions have a leader, an end offset and a size.
    fn snapshot(began: Instant, partitions: [(i32, i64, i64); 3]) -> Snapshot {
        let positions = partitions.map(|(leader, offset, bytes)| Position {
            leader,
            offset: Some(offset),
            bytes: Some(bytes),
        });
        let topic = Topic {
            id: Uuid::ZERO,
            is_internal: false,
            replication_factor: 1,
            under_replicated: 0,
            offline: 0,
            size: None,
            hosts: BTreeSet::new(),
            is_size_partial: false,
            readers: Vec::new(),
            rates: None,
            positions: (0..).zip(positions).collect(),
        };
        Snapshot {
            began,
            cluster_id: None,
            brokers: BTreeMap::new(),
            topics: [("t".into(), topic)].into(),
            groups: Vec::new(),
            group_error: None,
            rates: None,
        }
    }

    #[test]
    fn offset_commits_are_not_part_of_the_clusters_rate() {
        let now = Instant::now();
        let earlier = snapshot(now, [(1, 0, 0); 3]);
        let mut later = snapshot(now + Duration::from_secs(1), [(1, 10, 100); 3]);
        later
            .topics
            .values_mut()
            .for_each(|it| it.is_internal = true);
        later.measure_rates(&earlier);
        assert_eq!(later.rates.map(|it| it.records), Some(0.0));
        assert_eq!(later.topics["t"].records_per_second(), Some(30.0));
    }

    #[test]
    fn retention_and_new_leaders_do_not_distort_rates() {
        let now = Instant::now();
        let earlier = snapshot(now, [(1, 0, 0), (1, 0, 9000), (1, 0, 0)]);
        let mut later = snapshot(
            now + Duration::from_secs(2),
            [(1, 10, 100), (1, 10, 0), (2, 10, 9000)],
        );
        later.measure_rates(&earlier);
        assert_eq!(
            later.rates.map(|it| (it.records, it.bytes)),
            Some((15.0, Some(50.0)))
        );
    }
}
