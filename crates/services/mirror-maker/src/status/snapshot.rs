//! The status of a mirror at one moment.

use std::time::Duration;

/// The status of a [`Mirror`](crate::Mirror). It covers this process only: other processes report their own partitions.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// The clusters that the flows use, by alias.
    pub clusters: Vec<ClusterSnapshot>,
    /// The flows, in the order of the configuration.
    pub flows: Vec<FlowSnapshot>,
}

impl Snapshot {
    /// The flow between the clusters with these aliases.
    #[must_use]
    pub fn flow(&self, source: &str, target: &str) -> Option<&FlowSnapshot> {
        let mut flows = self.flows.iter();
        flows.find(|flow| flow.source == source && flow.target == target)
    }
}

/// The result of the last attempt to reach a cluster. Before the first result, it is unreachable and has no error.
#[derive(Clone, Debug, Default)]
pub struct ClusterSnapshot {
    /// The alias of the cluster.
    pub alias: String,
    /// Whether a broker has responded.
    pub is_reachable: bool,
    /// The reason for which the attempt failed.
    pub error: Option<String>,
}

/// The status of a flow.
#[derive(Clone, Debug, Default)]
pub struct FlowSnapshot {
    /// The alias of the source cluster.
    pub source: String,
    /// The alias of the target cluster.
    pub target: String,
    /// Whether the flow copies topics. If not, it only writes heartbeats.
    pub is_enabled: bool,
    /// The number of slots that this process owns. The processes of a flow share its partitions in slots.
    pub slots: usize,
    /// Totals since the start.
    pub counts: FlowCounts,
    /// The source topics that this process copies, has copied or has yet to copy, by name.
    pub topics: Vec<TopicSnapshot>,
    /// The number of source offsets that remain to be copied by all processes, in all selected topics except
    /// heartbeats. It includes partitions that are not being copied yet, and is at most 15 s old.
    ///
    /// `None` if the lag of a partition is unknown. It is never 0 while a remote topic or partition is missing.
    pub flow_lag: Option<u64>,
    /// The activities that are failing, each with its last error.
    pub problems: Vec<(String, String)>,
    /// The source topics whose copies may lose records sooner than they do, or for which that cannot be checked, each
    /// with the logged warning. The mirror holds back the records that such a copy could lose at once.
    pub retention_warnings: Vec<(String, String)>,
}

impl FlowSnapshot {
    /// The source topic with this name.
    #[must_use]
    pub fn topic(&self, name: &str) -> Option<&TopicSnapshot> {
        self.topics.iter().find(|topic| topic.name == name)
    }

    /// The sum of the known lags in this process. Use [`Self::flow_lag`] to find out whether everything is copied.
    #[must_use]
    pub fn lag(&self) -> u64 {
        let lags = self.topics.iter().map(TopicSnapshot::lag);
        lags.fold(0, u64::saturating_add)
    }
}

/// The totals of a flow since the start of the process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlowCounts {
    /// Transactions that were committed.
    pub commits: u64,
    /// Heartbeats that were written.
    pub heartbeats: u64,
    /// Offset syncs that were written.
    pub offset_syncs: u64,
    /// Checkpoints that were written.
    pub checkpoints: u64,
    /// Group offsets that were committed on the target.
    pub group_offsets: u64,
    /// Failed attempts of any activity.
    pub errors: u64,
}

/// The status of a source topic.
#[derive(Clone, Debug, Default)]
pub struct TopicSnapshot {
    /// The name on the source.
    pub name: String,
    /// Totals since the start.
    pub counts: TopicCounts,
    /// The age of the last copied record when it was committed on the target.
    pub latency: Option<Duration>,
    /// The partitions that this process copies now, by index.
    pub partitions: Vec<PartitionSnapshot>,
    /// The partitions in the slots of this process that wait for the next refresh of the topics, or for their remote
    /// partition.
    pub waiting: Vec<PartitionSnapshot>,
}

impl TopicSnapshot {
    /// The partitions that are being copied, followed by those that are waiting.
    pub fn all_partitions(&self) -> impl Iterator<Item = &PartitionSnapshot> {
        self.partitions.iter().chain(&self.waiting)
    }

    /// The partitions whose next records are behind an open transaction on the source.
    pub fn blocked(&self) -> impl Iterator<Item = &PartitionSnapshot> {
        self.partitions.iter().filter(|it| it.blocked_at.is_some())
    }

    /// The sum of the known lags of the partitions.
    #[must_use]
    pub fn lag(&self) -> u64 {
        let lags = self.all_partitions().filter_map(PartitionSnapshot::lag);
        lags.fold(0, u64::saturating_add)
    }

    /// The partitions that are stopped.
    pub fn stopped(&self) -> impl Iterator<Item = &PartitionSnapshot> {
        self.partitions.iter().filter(|it| it.stopped.is_some())
    }
}

/// The totals of a topic since the start of the process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicCounts {
    /// Records that were committed on the target.
    pub records: u64,
    /// The size of their batches.
    pub bytes: u64,
    /// The part of `bytes` that was copied without encoding or compressing the records again.
    pub passed_through_bytes: u64,
    /// Offsets that the source deleted before they were copied.
    pub lost: u64,
    /// The number of times that the source topic was found to be deleted and created again.
    pub recreations: u64,
}

/// The status of a source partition.
#[derive(Clone, Debug, Default)]
pub struct PartitionSnapshot {
    /// The index of the partition.
    pub index: i32,
    /// The source offset below which everything has been copied.
    pub position: Option<i64>,
    /// The high watermark on the source when it last responded.
    pub end: Option<i64>,
    /// Whether `end` may be outdated, because the last request has failed or the leader has not responded for 15 s.
    pub is_stale: bool,
    /// The first offset of an open transaction on the source, if copying waits for that transaction to end.
    pub blocked_at: Option<i64>,
    /// The reason for which the partition is not being copied.
    pub stopped: Option<String>,
}

impl PartitionSnapshot {
    /// The number of source offsets that remain to be copied, if it is known.
    ///
    /// If the end [is stale](Self::is_stale), the result is a lower bound, and `None` in place of 0. It is also `None`
    /// if the position is beyond the end, as after the source was truncated.
    #[must_use]
    pub fn lag(&self) -> Option<u64> {
        let lag = u64::try_from(self.end?.saturating_sub(self.position?)).ok()?;
        (lag > 0 || !self.is_stale).then_some(lag)
    }
}
