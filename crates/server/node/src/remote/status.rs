//! [`TieringStatus`]: the state of tiered storage, for metrics and health checks.

use std::{sync::Arc, time::Duration};

use ottla_metadata::Image;
use ottla_types::{Mono, Offset, PartitionIndex, Saturate};

use super::{PartitionId, RemoteLogs};

/// The state of tiered storage on one broker.
#[derive(Clone, Debug, Default)]
pub struct TieringStatus {
    /// Whether `__remote_log_metadata` was read to its end, or is not needed yet.
    pub is_catalogue_loaded: bool,
    /// The reason why that topic cannot be read, written or trusted.
    pub catalogue_problem: Option<String>,
    /// The time for which calls of some kind have failed, and their last error.
    pub store_failure: Option<(Duration, String)>,
    /// Whether the store answers, and `store_failure` is about an object that is missing or cannot be decoded.
    pub is_object_fault: bool,
    /// The age of the oldest unanswered call to the store, other than an upload.
    pub oldest_call: Option<Duration>,
    /// Remote reads that wait for their turn.
    pub pending_reads: usize,
    /// Fetch requests that were answered before their remote reads had finished.
    pub expired_fetches: u64,
    /// ListOffsets requests that timed out in a remote search.
    pub expired_searches: u64,
    /// The total time for which the quota has held back uploads.
    pub copy_throttle_time: Duration,
    /// The total time for which the quota has held back reads.
    pub fetch_throttle_time: Duration,
    /// The totals of each topic since the start of this broker.
    pub topics: Vec<(Arc<str>, RemoteCounts)>,
    /// The tiered replicas on this broker.
    pub partitions: Vec<TieredPartition>,
}

/// The calls to the store for one topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RemoteCounts {
    /// Bytes of uploaded segments, before compression.
    pub copy_bytes: u64,
    /// Uploads, including failed ones.
    pub copy_requests: u64,
    /// Failed uploads.
    pub copy_errors: u64,
    /// Bytes of records that were read.
    pub fetch_bytes: u64,
    /// Reads and searches, including failed ones.
    pub fetch_requests: u64,
    /// Failed reads and searches.
    pub fetch_errors: u64,
    /// Deletions, including failed ones.
    pub delete_requests: u64,
    /// Failed deletions.
    pub delete_errors: u64,
    /// Downloads of the state with which a follower starts after the uploaded part, including failed ones.
    pub restart_requests: u64,
    /// Failed downloads of that state.
    pub restart_errors: u64,
}

/// A tiered replica. The values are at most one `remote.log.manager.task.interval.ms` old.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TieredPartition {
    /// Name of the topic.
    pub topic: Arc<str>,
    /// Index of the partition.
    pub partition: PartitionIndex,
    /// Whether this broker leads it.
    pub is_leader: bool,
    /// The first offset that can be read.
    pub log_start: Offset,
    /// The first offset on this broker's disk.
    pub local_start: Offset,
    /// The first offset that is not uploaded; `None` while the catalogue is not loaded.
    pub uploaded_end: Option<Offset>,
    /// Bytes of the local segments.
    pub local_bytes: u64,
    /// Bytes of the finished remote segments, before compression.
    pub remote_bytes: u64,
    /// Remote segments in any state.
    pub remote_segments: u64,
    /// Bytes of the closed segments that are not uploaded.
    pub copy_lag_bytes: u64,
    /// Closed segments that are not uploaded.
    pub copy_lag_segments: u64,
    /// Bytes of the remote segments before the log start.
    pub delete_lag_bytes: u64,
    /// Remote segments before the log start.
    pub delete_lag_segments: u64,
    /// The time for which the oldest record outside the store has waited, since this broker's start at most.
    pub upload_lag: Option<Duration>,
    /// Whether an upload is later than `ottla.tiering.max.upload.delay.ms` allows, or has been due for long.
    pub is_upload_overdue: bool,
    /// The reason why uploads, reads or deletions cannot go on.
    pub problem: Option<String>,
}

impl TieredPartition {
    pub(crate) const fn new(topic: Arc<str>, partition: PartitionIndex) -> Self {
        Self {
            topic,
            partition,
            is_leader: false,
            log_start: Offset(0),
            local_start: Offset(0),
            uploaded_end: None,
            local_bytes: 0,
            remote_bytes: 0,
            remote_segments: 0,
            copy_lag_bytes: 0,
            copy_lag_segments: 0,
            delete_lag_bytes: 0,
            delete_lag_segments: 0,
            upload_lag: None,
            is_upload_overdue: false,
            problem: None,
        }
    }
}

impl RemoteLogs {
    pub(crate) fn status(&self, now: Mono) -> TieringStatus {
        let reports = self.reports.lock();
        let mut status = TieringStatus {
            partitions: reports.values().cloned().collect(),
            ..TieringStatus::default()
        };
        let roles = reports.iter().map(|(id, it)| (*id, it.is_leader)).collect();
        drop(reports);
        let catalogue = self.catalogue.read();
        let loaded: i32 = catalogue.current_as_of.len().saturate();
        status.is_catalogue_loaded = match catalogue.partition_count {
            0 => status.partitions.is_empty(),
            count => loaded == count,
        };
        let unreadable = catalogue.unreadable.values().next();
        status.catalogue_problem = catalogue.problem.as_ref().or(unreadable).cloned();
        drop(catalogue);
        self.reads.lock().describe(&mut status);
        let calls = self.calls.lock();
        if let Some((time, message, is_object_fault)) = calls.failure(now, &roles) {
            status.store_failure = Some((time, message));
            status.is_object_fault = is_object_fault;
        }
        status.copy_throttle_time = calls.copy_throttle_time;
        status.oldest_call = calls.oldest(now);
        let counts = calls.counts.iter();
        status.topics = counts.map(|(name, it)| (Arc::clone(name), *it)).collect();
        drop(calls);
        if let Some((since, problem)) = &self.bucket.lock().problem {
            status.store_failure = Some((now.since(*since), problem.clone()));
            status.is_object_fault = false;
        }
        status
    }

    /// Adds to the time for which the quota has held back uploads.
    pub(crate) fn copy_throttled(&self, time: Duration) {
        self.calls.lock().copy_throttle_time += time;
    }

    /// Stores the state of a replica, or removes it.
    pub(crate) fn report(&self, id: PartitionId, report: Option<TieredPartition>) {
        let mut reports = self.reports.lock();
        match report {
            Some(report) => reports.insert(id, report),
            None => reports.remove(&id),
        };
    }

    /// Drops the totals of deleted topics, and the results of reads that nobody has taken.
    pub(crate) fn forget_unused(&self, now: Mono, image: &Image) {
        self.reads.lock().expire(now);
        let counts = &mut self.calls.lock().counts;
        counts.retain(|topic, _| image.topics().by_name(topic).is_some());
    }
}
