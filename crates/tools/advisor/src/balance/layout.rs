//! The state of a cluster from which a plan is computed.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_client::{
    BrokerNode, ClientError, admin::partitions::LogDir, internal::reassignments::without,
};
use ottla_types::{Saturate, TopicPartition};
use tokio::task::spawn_blocking;

use super::{
    BalanceError, Balancer, Damage, Goal, Plan, planner::Obstacles, restrictions::Restrictions,
    volumes::broker_layouts,
};

/// The brokers of a cluster and the places of its replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layout {
    /// The brokers that are running, by node id.
    pub brokers: BTreeMap<i32, BrokerLayout>,
    /// The partitions of all topics.
    pub partitions: BTreeMap<TopicPartition, PartitionLayout>,
    /// The reason why the traffic of some partitions is unknown, and counts as 0.
    pub traffic_error: Option<String>,
    /// The running brokers with replicas of topics that the user may not describe.
    pub(super) with_hidden_replicas: BTreeSet<i32>,
    /// Whether the user may not read the settings of some topics.
    pub(super) lacks_settings: bool,
    /// The topics whose new replicas need only the records that are not uploaded.
    pub(super) tiered: BTreeSet<Arc<str>>,
    /// The drained brokers of a goal that are registered, but down and without replicas.
    pub(super) fenced: BTreeSet<i32>,
    pub(super) damage: Damage,
    pub(super) restrictions: Restrictions,
}

/// A running broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerLayout {
    /// Its rack.
    pub rack: Option<String>,
    /// Whether it is drained, or all its log directories are cordoned or offline, so that it takes no new replica.
    pub is_closed: bool,
    /// Free bytes in its other log directories, if it reports them.
    pub free_bytes: Option<u64>,
    /// Size of the volumes of those directories, if it reports them. Its fair share of the data follows from it.
    pub capacity_bytes: Option<u64>,
    /// The directories that take new replicas. If there are none, `free_bytes` counts as one directory.
    pub(super) directories: Vec<Directory>,
}

/// A log directory that takes new replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Directory {
    pub(super) path: String,
    /// A number that the directories on one volume have in common, also those of different brokers.
    pub(super) volume: usize,
    pub(super) total_bytes: Option<u64>,
    pub(super) free_bytes: Option<u64>,
    pub(super) replicas: usize,
}

/// The replicas of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartitionLayout {
    /// Node ids of its brokers, the preferred leader first. During a reassignment, its target.
    pub replicas: Vec<i32>,
    /// The leader, if there is one.
    pub leader: Option<i32>,
    /// Size of its largest replica in bytes.
    pub size: u64,
    /// During a reassignment, the brokers that will lose their replica. No plan changes such a
    /// partition.
    pub removing: Option<Vec<i32>>,
    /// Bytes per second that are written to it: an estimate of the mean over the last ten minutes.
    pub traffic: u64,
    /// The brokers whose replicas are not in the ISR.
    pub out_of_sync: Vec<i32>,
    /// The topic's `min.insync.replicas`; 0 if it is unknown.
    pub min_isr: usize,
    /// The topic's `unclean.leader.election.enable`.
    pub elects_unclean: bool,
}

impl PartitionLayout {
    /// Whether `acks=all` writes fail while a replica is added. Brokers limit `min.insync.replicas` to the number of
    /// replicas, and count the new one before it is in sync.
    pub(super) const fn is_blocked_by_copy(&self) -> bool {
        self.replicas.len() < self.min_isr
    }

    /// Whether a partial copy would become the leader if one broker stopped during a move.
    pub(super) const fn may_elect_copy(&self) -> bool {
        self.elects_unclean && self.replicas.len() <= self.out_of_sync.len() + 1
    }

    /// Whether a balance leaves the partition alone, since a move would put writes or records at risk.
    pub(super) const fn is_pinned(&self) -> bool {
        self.is_blocked_by_copy() || self.may_elect_copy()
    }
}

impl Balancer<'_> {
    /// The brokers, and the places, sizes and traffic of all replicas. Measuring the traffic takes a second.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`](ottla_client::Admin::brokers), and the first of
    /// [`Admin::describe_log_dirs`](ottla_client::Admin::describe_log_dirs).
    pub async fn layout(self) -> Result<Layout, ClientError> {
        let ongoing = self.admin.list_partition_reassignments().await?;
        let metadata = self.admin.describe_all_partitions().await?;
        let mut layout = Layout::default();
        for (name, topic) in &metadata.topics {
            ClientError::check(topic.error, None)?;
            for partition in &topic.partitions {
                let key = TopicPartition::new(Arc::clone(name), partition.index);
                let ongoing = ongoing.get(&key);
                let state = PartitionLayout {
                    replicas: ongoing.map_or_else(|| partition.replicas.clone(), |it| it.target()),
                    leader: (partition.leader >= 0).then_some(partition.leader),
                    removing: ongoing.map(|it| it.removing.clone()),
                    out_of_sync: without(&partition.replicas, &partition.isr),
                    ..PartitionLayout::default()
                };
                layout.partitions.insert(key, state);
            }
        }
        let described = self.directories_of(metadata.brokers.values()).await?;
        let mut unlisted = BTreeMap::<_, Vec<_>>::new();
        for (broker, directories) in &described {
            for log in directories.iter().flat_map(|directory| &directory.replicas) {
                match layout.partitions.get_mut(&log.partition) {
                    Some(partition) => partition.size = partition.size.max(log.size.saturate()),
                    None => unlisted
                        .entry(Arc::clone(&log.partition.topic))
                        .or_default()
                        .push(broker.id),
                }
            }
        }
        self.mark_hidden_replicas(&mut layout, &unlisted).await?;
        self.read_topic_settings(&mut layout).await?;
        layout.brokers = broker_layouts(&described, |it| ongoing.contains_key(it));
        let running = layout.brokers.keys().copied().collect();
        layout.damage = self.damage_on(&running).await?;
        self.read_restrictions(&mut layout).await?;
        self.measure_traffic(&mut layout).await;
        Ok(layout)
    }

    /// Each of `brokers`, which are in the order of their ids, with its log directories.
    pub(super) async fn directories_of<'a>(
        self,
        brokers: impl IntoIterator<Item = &'a BrokerNode>,
    ) -> Result<Vec<(&'a BrokerNode, Vec<LogDir>)>, ClientError> {
        let brokers = Vec::from_iter(brokers);
        let ids: Vec<_> = brokers.iter().map(|it| it.id).collect();
        let results = self.admin.describe_log_dirs(&ids).await.into_values();
        let described = brokers.into_iter().zip(results);
        described.map(|(node, it)| Ok((node, it?))).collect()
    }

    /// The plan that reaches `goal` from the present [layout](Self::layout). It is computed on a thread for blocking
    /// work.
    ///
    /// # Errors
    /// The errors of [`Balancer::layout`] and [`Layout::plan`].
    pub async fn plan(self, goal: &Goal) -> Result<Plan, BalanceError> {
        self.plan_with(goal, Obstacles::Refuse).await
    }

    /// The brokers in `ids` that `layout` lacks, although they are registered. New topics can still get replicas there.
    async fn fenced_among(
        self,
        ids: &BTreeSet<i32>,
        layout: &Layout,
    ) -> Result<BTreeSet<i32>, ClientError> {
        let has_replicas = |id: &i32| {
            layout
                .partitions
                .values()
                .any(|it| it.replicas.contains(id))
        };
        let mut ids = ids.clone();
        ids.retain(|id| !layout.brokers.contains_key(id) && !has_replicas(id));
        if !ids.is_empty() {
            let registered = match self.admin.describe_cluster(true).await {
                Ok(cluster) => cluster.nodes,
                Err(error @ ClientError::Timeout(_)) => return Err(error),
                // Kafka before 4.0 does not list fenced brokers. The plan then reports these as unknown.
                Err(_) => Vec::new(),
            };
            ids.retain(|id| registered.iter().any(|it| it.id == *id));
        }
        Ok(ids)
    }

    pub(super) async fn plan_with(
        self,
        goal: &Goal,
        obstacles: Obstacles,
    ) -> Result<Plan, BalanceError> {
        let (mut layout, goal) = (self.layout().await?, goal.clone());
        layout.fenced = self.fenced_among(&goal.drained, &layout).await?;
        let planned = spawn_blocking(move || layout.plan_with(&goal, obstacles)).await;
        planned.map_err(|it| ClientError::Argument(format!("Planning has failed: {it}").into()))?
    }
}
