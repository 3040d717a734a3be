//! The state of a whole cluster at one moment, and its throughput between two such moments.
//!
//! ```no_run
//! use ottla_advisor::overview::overview;
//!
//! # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
//! let before = overview(&admin, None).await?;
//! tokio::time::sleep(std::time::Duration::from_secs(5)).await;
//! for topic in overview(&admin, Some(&before)).await?.topics {
//!     println!("{}: {:?} records/s", topic.name, topic.load.records_per_second);
//! }
//! # Ok(())
//! # }
//! ```

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::{join3, try_join_all};
use ottla_client::{
    Admin, BrokerNode, ClientError, ClusterMetadata, Isolation, PartitionMetadata,
    admin::{
        ListedOffset, OffsetQuery,
        groups::{GroupFilter, GroupLag, GroupListing, GroupResults, GroupVerdict},
        partitions::{LogDir, PartitionResults},
    },
    internal::Topics,
};
use ottla_types::{ErrorCode, TopicPartition};
use tokio::time::{Instant, timeout};

use crate::{
    health::{Health, PartitionState},
    text::named,
};

/// The brokers, topics and groups of a cluster.
#[derive(Clone, Debug)]
pub struct Overview {
    /// The id of the cluster.
    pub cluster_id: Option<String>,
    /// The brokers that are not fenced, by node id.
    pub brokers: Vec<BrokerOverview>,
    /// The topics, by name.
    pub topics: Vec<TopicOverview>,
    /// The partitions, by topic and index.
    pub partitions: Vec<PartitionOverview>,
    /// The groups of all kinds, by id.
    pub groups: Vec<GroupOverview>,
    /// The sums over all partitions.
    pub load: Load,
    /// The distinct errors that left parts of the overview unknown.
    pub errors: Vec<String>,
    /// The codes with which brokers have answered in these errors.
    pub error_codes: Vec<ErrorCode>,
    taken: Instant,
    positions: BTreeMap<TopicPartition, Position>,
}

/// Sums over a set of partitions.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Load {
    /// The number of partitions.
    pub partitions: usize,
    /// The partitions that are [under-replicated](PartitionState::UnderReplicated).
    pub under_replicated: usize,
    /// The partitions that are [offline](PartitionState::Offline).
    pub offline: usize,
    /// The size of the leaders' logs.
    pub bytes: i64,
    /// The growth of the end offsets. `None` without an earlier overview.
    pub records_per_second: Option<f64>,
    /// The growth of the leaders' logs. A log that retention or compaction has shrunk counts as 0. `None` without an
    /// earlier overview, or if no broker has described its log directories.
    pub bytes_per_second: Option<f64>,
}

/// A broker.
#[derive(Clone, Debug)]
pub struct BrokerOverview {
    /// Its id, address and rack.
    pub node: BrokerNode,
    /// The number of its replicas.
    pub replicas: usize,
    /// The size of its replicas, if its log directories could be described.
    pub bytes: Option<i64>,
    /// The sums over the partitions that it leads.
    pub load: Load,
}

/// A topic.
#[derive(Clone, Debug)]
pub struct TopicOverview {
    /// Its name.
    pub name: String,
    /// Whether Kafka uses the topic itself.
    pub is_internal: bool,
    /// The size of all its replicas on the brokers that answered.
    pub replica_bytes: i64,
    /// The sums over its partitions.
    pub load: Load,
}

/// A partition.
#[derive(Clone, Debug)]
pub struct PartitionOverview {
    /// Its topic and index.
    pub id: TopicPartition,
    /// Its leader, replicas and ISR.
    pub metadata: PartitionMetadata,
    /// Its end offset, if its leader answered.
    pub end_offset: Option<i64>,
    /// The size of its leader's log, if the leader answered.
    pub bytes: Option<i64>,
    /// Its state and rates.
    pub load: Load,
}

/// A group.
#[derive(Clone, Debug)]
pub struct GroupOverview {
    /// The group, with its lag in each partition.
    pub lag: GroupLag,
    /// The growth of its total lag; negative while it catches up.
    pub lag_per_second: Option<f64>,
    /// Its status.
    pub verdict: GroupVerdict,
}

/// The end of one partition's log.
#[derive(Clone, Copy, Debug, Default)]
struct Position {
    offset: Option<i64>,
    bytes: Option<i64>,
}

/// The responses from which an [`Overview`] and a snapshot of the console are derived.
#[derive(Debug)]
pub struct Readings {
    /// The end offset of each partition that has a leader.
    pub offsets: PartitionResults<Option<ListedOffset>>,
    /// The log directories of each broker that is not fenced.
    pub directories: BTreeMap<i32, Result<Vec<LogDir>, ClientError>>,
    /// The groups of all kinds, and the lag of each by its id.
    pub groups: Result<(Vec<GroupListing>, GroupResults<GroupLag>), ClientError>,
    /// A sentence that says so, if `groups` lacks those of some coordinators.
    pub missing_groups: Option<String>,
    offsets_taken: Instant,
}

/// Reads the end offsets, log directories and groups of the cluster concurrently. The number of requests grows
/// with the brokers, not with the topics or groups.
pub async fn readings(admin: &Admin, metadata: &ClusterMetadata) -> Readings {
    read(admin, metadata, None).await
}

/// Like [`readings`], but asks only the brokers that `health` has found running.
pub async fn readings_of(admin: &Admin, metadata: &ClusterMetadata, health: &Health) -> Readings {
    read(admin, metadata, Some(health)).await
}

async fn read(admin: &Admin, metadata: &ClusterMetadata, health: Option<&Health>) -> Readings {
    let absent = &health.map(Health::absent_brokers).unwrap_or_default();
    let (silent, brokers): (Vec<i32>, Vec<i32>) =
        metadata.brokers.keys().partition(|id| absent.contains(id));
    let led = partitions(metadata).filter(|(_, it)| brokers.contains(&it.leader));
    let queries: Vec<_> = led.map(|(id, _)| (id, OffsetQuery::Latest)).collect();
    let hangs = |id: &i32| health.is_some_and(|it| it.hangs_on_directories(*id));
    let with_disks = Vec::from_iter(brokers.iter().copied().filter(|id| !hangs(id)));
    let offsets = async {
        let offsets = admin
            .partition_offsets(&queries, Isolation::ReadUncommitted)
            .await;
        (offsets, Instant::now())
    };
    let groups = async {
        let listed = match silent.is_empty() {
            true => admin.list_groups(&GroupFilter::default()).await?,
            false => groups_at(admin, &brokers).await?,
        };
        let positions = admin.group_positions(&listed, absent).await;
        Ok((listed, admin.lags_at(positions).await))
    };
    let ((offsets, offsets_taken), directories, groups) =
        join3(offsets, admin.describe_log_dirs(&with_disks), groups).await;
    Readings {
        offsets,
        directories,
        groups,
        missing_groups: missing_groups(metadata, &brokers, &silent),
        offsets_taken,
    }
}

/// The groups that `brokers` coordinate.
async fn groups_at(admin: &Admin, brokers: &[i32]) -> Result<Vec<GroupListing>, ClientError> {
    let (filter, mut requests) = (GroupFilter::default(), Vec::new());
    for broker in brokers {
        requests.push(admin.groups_of(*broker, &filter));
    }
    let lists = timeout(admin.cluster().config().api_timeout, try_join_all(requests)).await;
    let late = |_| ClientError::Timeout("The brokers did not list their groups in time.".into());
    let mut groups = lists.map_err(late)??.concat();
    // A group is listed twice while its coordinator moves.
    groups.sort_by(|a, b| a.id.cmp(&b.id));
    groups.dedup_by(|a, b| a.id == b.id);
    Ok(groups)
}

/// The state of the cluster now. With an `earlier` overview, it has the rates since then.
///
/// # Errors
/// The errors of [`Admin::brokers`]. Other failures are listed in [`Overview::errors`].
pub async fn overview(admin: &Admin, earlier: Option<&Overview>) -> Result<Overview, ClientError> {
    let deadline = Instant::now() + admin.cluster().config().api_timeout;
    let metadata = admin
        .cluster()
        .refresh(Topics::All, false, deadline)
        .await?;
    Ok(overview_of(admin, &metadata, None, earlier).await)
}

/// Like [`overview`], with the leaders and ISRs of `health`, so that their counts agree. Brokers
/// that it has found not to be running are not waited for.
///
/// # Errors
/// The errors of [`overview`].
pub async fn overview_after(
    admin: &Admin,
    health: &Health,
    earlier: Option<&Overview>,
) -> Result<Overview, ClientError> {
    let mut metadata = admin.describe_all_partitions().await?;
    for (id, checked) in health.partition_metadata().into_iter().flatten() {
        let topic = metadata.topics.get_mut(&id.topic);
        let index = usize::try_from(checked.index).ok();
        if let Some(partition) = topic
            .zip(index)
            .and_then(|(it, index)| it.partitions.get_mut(index))
        {
            partition.clone_from(checked);
        }
    }
    Ok(overview_of(admin, &metadata, Some(health), earlier).await)
}

async fn overview_of(
    admin: &Admin,
    metadata: &ClusterMetadata,
    health: Option<&Health>,
    earlier: Option<&Overview>,
) -> Overview {
    let mut absent = health.map(Health::absent_brokers).unwrap_or_default();
    absent.retain(|id| !health.is_some_and(|it| it.may_be_running(*id)));
    let Readings {
        offsets,
        offsets_taken: taken,
        directories,
        groups,
        missing_groups,
    } = read(admin, metadata, health).await;

    let mut errors = Errors {
        texts: Vec::from_iter(missing_groups),
        codes: Vec::new(),
    };
    let mut sizes: BTreeMap<i32, BTreeMap<TopicPartition, i64>> = BTreeMap::new();
    for (broker, directories) in directories {
        if let Some(directories) = errors.note(directories) {
            let replicas = directories
                .into_iter()
                .flat_map(|it| it.replicas)
                .filter(|it| !it.is_future);
            sizes.insert(broker, replicas.map(|it| (it.partition, it.size)).collect());
        }
    }
    let mut positions = BTreeMap::new();
    for (id, partition) in partitions(metadata) {
        let offset = offsets
            .get(&id)
            .and_then(|it| errors.note(it.clone())?)
            .map(|it| it.offset);
        let bytes = sizes
            .get(&partition.leader)
            .and_then(|it| it.get(&id))
            .copied();
        positions.insert(id, Position { offset, bytes });
    }
    let (_, lags) = errors.note(groups).unwrap_or_default();
    let groups: Vec<_> = lags
        .into_values()
        .filter_map(|it| errors.note(it))
        .collect();
    let mut overview = Overview {
        cluster_id: metadata.cluster_id.clone(),
        brokers: Vec::new(),
        topics: Vec::new(),
        partitions: Vec::new(),
        groups: Vec::new(),
        load: Load::default(),
        errors: errors.texts,
        error_codes: errors.codes,
        taken,
        positions,
    };
    overview.sum_up(metadata, &absent, &sizes, earlier);
    overview.add_groups(groups, earlier);
    overview
}

impl Overview {
    fn seconds_since(&self, earlier: &Self) -> f64 {
        (self.taken - earlier.taken).as_secs_f64().max(0.001)
    }

    fn sum_up(
        &mut self,
        metadata: &ClusterMetadata,
        absent: &BTreeSet<i32>,
        sizes: &BTreeMap<i32, BTreeMap<TopicPartition, i64>>,
        earlier: Option<&Self>,
    ) {
        let rate = earlier.map(|_| 0.0);
        let idle = Load {
            records_per_second: rate,
            bytes_per_second: rate.filter(|_| !sizes.is_empty()),
            ..Load::default()
        };
        let brokers = metadata.brokers.iter().map(|(id, node)| {
            let bytes = sizes.get(id).map(|it| it.values().sum());
            (
                *id,
                BrokerOverview {
                    node: node.clone(),
                    replicas: 0,
                    bytes,
                    load: idle.clone(),
                },
            )
        });
        let mut brokers: BTreeMap<_, _> = brokers.collect();
        let mut topics = BTreeMap::new();
        self.load = idle.clone();
        for (id, partition) in partitions(metadata) {
            let now = self.positions.get(&id).copied().unwrap_or_default();
            let growth = |field: fn(&Position) -> Option<i64>| {
                let earlier = earlier?;
                let change = field(&now)? - field(earlier.positions.get(&id)?)?;
                Some(change.max(0) as f64 / self.seconds_since(earlier))
            };
            let state = PartitionState::of(partition, |id| {
                brokers.contains_key(&id) && !absent.contains(&id)
            });
            let load = Load {
                partitions: 1,
                under_replicated: usize::from(state == PartitionState::UnderReplicated),
                offline: usize::from(state == PartitionState::Offline),
                bytes: now.bytes.unwrap_or(0),
                records_per_second: growth(|it| it.offset),
                bytes_per_second: growth(|it| it.bytes),
            };
            self.load.add(&load);
            self.partitions.push(PartitionOverview {
                id: id.clone(),
                metadata: partition.clone(),
                end_offset: now.offset,
                bytes: now.bytes,
                load: load.clone(),
            });
            topics
                .entry(id.topic)
                .or_insert_with(|| idle.clone())
                .add(&load);
            for replica in &partition.replicas {
                if let Some(broker) = brokers.get_mut(replica) {
                    broker.replicas += 1;
                    if *replica == partition.leader {
                        broker.load.add(&load);
                    }
                }
            }
        }
        self.brokers = brokers.into_values().collect();
        let mut replica_bytes = BTreeMap::<&str, i64>::new();
        for (id, size) in sizes.values().flatten() {
            *replica_bytes.entry(&id.topic).or_default() += size;
        }
        let topics = topics.into_iter().map(|(name, load)| TopicOverview {
            is_internal: ottla_types::system_topics::SystemTopic::named(&name).is_some()
                || metadata.topics.get(&name).is_some_and(|it| it.is_internal),
            replica_bytes: replica_bytes.get(&*name).copied().unwrap_or(0),
            name: name.to_string(),
            load,
        });
        self.topics = topics.collect();
    }

    fn add_groups(&mut self, groups: Vec<GroupLag>, earlier: Option<&Self>) {
        let growth = |lag: &GroupLag| {
            let earlier = earlier?;
            let found = earlier
                .groups
                .binary_search_by(|it| it.lag.group.id.cmp(&lag.group.id));
            let change = lag.total()? - earlier.groups[found.ok()?].lag.total()?;
            Some(change as f64 / self.seconds_since(earlier))
        };
        let groups = groups.into_iter().filter_map(|lag| {
            Some(GroupOverview {
                verdict: lag.verdict.clone()?,
                lag_per_second: growth(&lag),
                lag,
            })
        });
        self.groups = groups.collect();
    }
}

impl Load {
    fn add(&mut self, other: &Self) {
        self.partitions += other.partitions;
        self.under_replicated += other.under_replicated;
        self.offline += other.offline;
        self.bytes += other.bytes;
        let sum = |own: Option<f64>, other: Option<f64>| own.map(|own| own + other.unwrap_or(0.0));
        self.records_per_second = sum(self.records_per_second, other.records_per_second);
        self.bytes_per_second = sum(self.bytes_per_second, other.bytes_per_second);
    }
}

fn partitions(
    metadata: &ClusterMetadata,
) -> impl Iterator<Item = (TopicPartition, &PartitionMetadata)> {
    metadata.topics.iter().flat_map(|(name, topic)| {
        topic
            .partitions
            .iter()
            .map(|it| (TopicPartition::new(name.clone(), it.index), it))
    })
}

/// A sentence about the groups that are not listed, since their coordinators are `silent` or have no broker.
fn missing_groups(metadata: &ClusterMetadata, running: &[i32], silent: &[i32]) -> Option<String> {
    let offsets = metadata.topics.get("__consumer_offsets")?;
    let mut leaders = offsets.partitions.iter().map(|it| it.leader);
    leaders
        .any(|id| !running.contains(&id))
        .then(|| match silent {
            [] => "Groups may be missing: partitions of __consumer_offsets are offline.".to_owned(),
            _ => format!(
                "Groups may be missing: no answer from {}.",
                named("broker", silent)
            ),
        })
}

/// The first distinct errors.
struct Errors {
    texts: Vec<String>,
    codes: Vec<ErrorCode>,
}

impl Errors {
    const LIMIT: usize = 10;

    fn note<T>(&mut self, result: Result<T, ClientError>) -> Option<T> {
        let (error, code) = match result {
            Ok(value) => return Some(value),
            // Describe on the cluster lists all groups, including those that the user may not describe.
            Err(error) if error.code() == Some(ErrorCode::GROUP_AUTHORIZATION_FAILED) => {
                let text = "Groups that this user may not describe are left out.";
                (text.to_owned(), None)
            }
            Err(error) => (error.to_string(), error.code()),
        };
        if self.texts.len() < Self::LIMIT && !self.texts.contains(&error) {
            self.texts.push(error);
            self.codes.extend(code);
        }
        None
    }
}
