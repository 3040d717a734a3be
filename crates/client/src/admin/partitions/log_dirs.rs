//! The log directories of brokers, and moves of replicas between them.

use std::{collections::BTreeMap, fmt, sync::Arc};

use futures_util::future::join_all;
use ottla_protocol::messages::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DescribeLogDirsRequest,
    DescribeLogDirsResponse,
    alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic},
    describe_log_dirs_response::DescribeLogDirsResult,
};
use ottla_types::{ErrorCode, TopicPartition};

use super::{
    PartitionResults,
    requests::{by_topic, unanswered},
};
use crate::{Admin, ClientError, Reply};

/// A log directory of a broker.
#[derive(Clone, Debug)]
pub struct LogDir {
    /// Absolute path of the directory on the broker.
    pub path: String,
    /// The reason why the directory is offline, if it is.
    pub error: Option<ClientError>,
    /// Size of the volume in bytes, if the broker reports it.
    pub total_bytes: Option<i64>,
    /// Free space of the volume in bytes, if the broker reports it.
    pub usable_bytes: Option<i64>,
    /// Whether the directory is closed to new replicas (`cordoned.log.dirs`).
    pub is_cordoned: bool,
    /// The logs in the directory, in the broker's order.
    pub replicas: Vec<ReplicaLog>,
}

/// The log of a replica in a log directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaLog {
    /// The partition that the log belongs to.
    pub partition: TopicPartition,
    /// Size of the log's segments in bytes.
    pub size: i64,
    /// Number of offsets by which the log is behind the high watermark, or for a future log, behind
    /// the log that it will replace.
    pub offset_lag: i64,
    /// Whether this is the copy that a move between log directories is still writing.
    pub is_future: bool,
}

/// The replica of a partition on one broker. Ordered by broker first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct Replica {
    /// Node id of the broker.
    pub broker: i32,
    /// The partition.
    pub partition: TopicPartition,
}

impl Replica {
    /// The replica of `partition` on `broker`.
    #[must_use]
    pub const fn new(partition: TopicPartition, broker: i32) -> Self {
        Self { broker, partition }
    }
}

impl fmt::Display for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.partition, self.broker)
    }
}

/// The log directories that a replica is in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicaLocation {
    /// The directory of its log; `None` if no online directory of the broker has it.
    pub current: Option<String>,
    /// The directory that it is being moved to, if any.
    pub future: Option<String>,
}

impl LogDir {
    /// Whether the broker reports that the disk hangs. Only Ottla does.
    #[must_use]
    pub fn hangs(&self) -> bool {
        self.error.as_ref().and_then(ClientError::code) == Some(ErrorCode::REQUEST_TIMED_OUT)
    }
}

impl Admin {
    /// The log directories that `replicas` are in.
    ///
    /// # Errors
    /// The first error of [`Admin::describe_log_dirs`] for their brokers.
    pub async fn locate_replicas(
        &self,
        replicas: &[Replica],
    ) -> Result<BTreeMap<Replica, ReplicaLocation>, ClientError> {
        let unknown = |replica: &Replica| (replica.clone(), ReplicaLocation::default());
        let mut locations: BTreeMap<_, _> = replicas.iter().map(unknown).collect();
        let mut brokers: Vec<_> = locations.keys().map(|replica| replica.broker).collect();
        brokers.dedup();
        for (broker, directories) in self.describe_log_dirs(&brokers).await {
            for directory in directories? {
                for log in directory.replicas {
                    let path = Some(directory.path.clone());
                    match locations.get_mut(&Replica::new(log.partition, broker)) {
                        Some(location) if log.is_future => location.future = path,
                        Some(location) => location.current = path,
                        None => {}
                    }
                }
            }
        }
        Ok(locations)
    }

    /// The log directories of `brokers` with all their replicas, by node id. The brokers are asked
    /// at the same time.
    ///
    /// A broker that is down or unknown has the result [`ClientError::Timeout`], after the API
    /// timeout.
    pub async fn describe_log_dirs(
        &self,
        brokers: &[i32],
    ) -> BTreeMap<i32, Result<Vec<LogDir>, ClientError>> {
        let mut requests = Vec::new();
        for broker in brokers {
            let request = DescribeLogDirsRequest {
                topics: None,
                ..DescribeLogDirsRequest::default()
            };
            requests.push(self.call_node(Some(*broker), "describeLogDirs", request, described));
        }
        let results = join_all(requests).await;
        brokers.iter().copied().zip(results).collect()
    }

    /// Starts to move each replica to the given log directory of its broker. A move to the
    /// directory that a replica is in cancels its current move.
    ///
    /// A broker that does not have the replica yet answers `REPLICA_NOT_AVAILABLE`, and creates it
    /// in that directory when it gets it. If the partition does not exist yet, the answer is
    /// `UNKNOWN_TOPIC_OR_PARTITION`, with the same effect.
    pub async fn alter_replica_log_dirs(
        &self,
        targets: &BTreeMap<Replica, String>,
    ) -> BTreeMap<Replica, Result<(), ClientError>> {
        let mut brokers: BTreeMap<i32, Targets<'_>> = BTreeMap::new();
        for (replica, path) in targets {
            let paths = brokers.entry(replica.broker).or_default();
            paths.entry(path).or_default().push(&replica.partition);
        }
        let mut requests = Vec::new();
        for (broker, targets) in &brokers {
            let request = alter_request(targets);
            requests.push(self.call_node(Some(*broker), "alterReplicaLogDirs", request, altered));
        }
        let answers = join_all(requests).await;
        let answers: BTreeMap<_, _> = brokers.into_keys().zip(answers).collect();
        let result_of = |replica: &Replica| match answers.get(&replica.broker)? {
            Ok(results) => results.get(&replica.partition).cloned(),
            Err(error) => Some(Err(error.clone())),
        };
        let results = targets.keys().map(|replica| {
            let result = result_of(replica).unwrap_or_else(|| Err(unanswered(replica)));
            (replica.clone(), result)
        });
        results.collect()
    }
}

/// The partitions to move on one broker, by target directory.
type Targets<'a> = BTreeMap<&'a str, Vec<&'a TopicPartition>>;

/// The directories in a DescribeLogDirs response.
pub fn described(reply: &Reply) -> Result<Vec<LogDir>, ClientError> {
    let response = reply.decode(DescribeLogDirsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    // Before version 3, an empty list is the only sign of a refusal.
    if response.results.is_empty() {
        return Err(ClientError::api(ErrorCode::CLUSTER_AUTHORIZATION_FAILED));
    }
    Ok(response.results.iter().map(log_dir).collect())
}

fn log_dir(result: &DescribeLogDirsResult<'_>) -> LogDir {
    let mut replicas = Vec::new();
    for topic in &result.topics {
        let name: Arc<str> = Arc::from(topic.name.as_ref());
        replicas.extend(topic.partitions.iter().map(|log| ReplicaLog {
            partition: TopicPartition::new(Arc::clone(&name), log.partition_index),
            size: log.partition_size,
            offset_lag: log.offset_lag,
            is_future: log.is_future_key,
        }));
    }
    LogDir {
        path: result.log_dir.clone().into_owned(),
        error: ClientError::check(result.error_code, None).err(),
        total_bytes: (result.total_bytes >= 0).then_some(result.total_bytes),
        usable_bytes: (result.usable_bytes >= 0).then_some(result.usable_bytes),
        is_cordoned: result.is_cordoned,
        replicas,
    }
}

fn alter_request(targets: &Targets<'_>) -> AlterReplicaLogDirsRequest<'static> {
    let dirs = targets.iter().map(|(path, partitions)| {
        let indexes = partitions.iter().map(|it| (*it, it.partition.0));
        let topics = by_topic(indexes).map(|(name, partitions)| AlterReplicaLogDirTopic {
            name: name.to_owned().into(),
            partitions,
            ..AlterReplicaLogDirTopic::default()
        });
        AlterReplicaLogDir {
            path: (*path).to_owned().into(),
            topics: topics.collect(),
            ..AlterReplicaLogDir::default()
        }
    });
    AlterReplicaLogDirsRequest {
        dirs: dirs.collect(),
        ..AlterReplicaLogDirsRequest::default()
    }
}

fn altered(reply: &Reply) -> Result<PartitionResults<()>, ClientError> {
    let mut results = PartitionResults::new();
    for topic in reply.decode(AlterReplicaLogDirsResponse::decode)?.results {
        let name: Arc<str> = Arc::from(topic.topic_name.as_ref());
        for answer in topic.partitions {
            let partition = TopicPartition::new(Arc::clone(&name), answer.partition_index);
            results.insert(partition, ClientError::check(answer.error_code, None));
        }
    }
    Ok(results)
}
