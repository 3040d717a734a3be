//! The counters and the state of a replica, for monitoring.

use ottla_metadata::state::Partition as PartitionRecord;
use ottla_records::{
    BatchError,
    validate::{RecordErrorKind, Refusal},
};
use ottla_replication::IsrProposal;
use ottla_types::{BrokerId, ErrorCode, Offset, PartitionIndex, Saturate, WallMs};

use super::{Partition, role::Role};
use crate::{
    clients::Direction,
    partitions::counters::{IsrChange, Traffic, TrafficCounters},
};

/// The state of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaMetrics {
    /// The index of the partition.
    pub index: PartitionIndex,
    /// The first offset of the log.
    pub log_start: Offset,
    /// The offset after its last record.
    pub log_end: Offset,
    /// The bytes of all segments.
    pub bytes: u64,
    /// The number of segments.
    pub segments: usize,
    /// Whether a transaction is open whose producer has been silent for too long.
    pub has_late_transaction: bool,
    /// Set if this broker leads the partition.
    pub leader: Option<LeaderMetrics>,
    /// The leader that this broker follows, if there is one.
    pub follows: Option<BrokerId>,
    /// The committed records that this follower lacks, if its leader has answered.
    pub lag: Option<i64>,
    /// The offsets between the last stable offset and the high watermark.
    pub unstable_offsets: i64,
    /// The producers whose state is kept.
    pub producers: usize,
}

/// The replication of a partition, as its leader sees it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LeaderMetrics {
    /// The number of replicas, without those that a reassignment adds.
    pub replicas: usize,
    /// The size of the ISR.
    pub in_sync: usize,
    /// Whether the ISR is smaller than `min.insync.replicas`.
    pub is_under_min_isr: bool,
    /// Whether the ISR has exactly that size.
    pub is_at_min_isr: bool,
    /// Whether a reassignment is in progress.
    pub is_reassigning: bool,
}

impl LeaderMetrics {
    /// Whether the ISR is smaller than the replication factor.
    #[must_use]
    pub const fn is_under_replicated(&self) -> bool {
        self.in_sync < self.replicas
    }
}

impl Partition {
    pub(crate) fn counters(&self) -> &TrafficCounters {
        self.identity.counters.of(self.index())
    }

    /// Notes that a client or a link has used the topic.
    pub(crate) fn note_use(&self, direction: Direction, now: WallMs) {
        self.identity.counters.note_use(direction, now);
    }

    /// Counts the causes of an invalid batch that have a metric.
    pub(super) fn count_invalid_batch(&self, refusal: &Refusal) {
        match refusal {
            Refusal::Corrupt(BatchError::Crc { .. }) => self.counters().invalid_checksums.add(1),
            Refusal::Records(errors)
                if errors.iter().any(|it| it.kind == RecordErrorKind::NoKey) =>
            {
                self.counters().keyless_batches.add(1);
            }
            _ => {}
        }
    }

    /// The totals of the whole topic.
    pub(crate) fn topic_traffic(&self) -> Traffic {
        self.identity.counters.get()
    }

    /// Counts a batch of a producer that was refused with `code`.
    pub(crate) fn count_refused_append(&self, code: ErrorCode) {
        // Apache Kafka does not count these as failures.
        let is_expected = matches!(
            code,
            ErrorCode::NOT_LEADER_OR_FOLLOWER
                | ErrorCode::MESSAGE_TOO_LARGE
                | ErrorCode::RECORD_LIST_TOO_LARGE
                | ErrorCode::CORRUPT_MESSAGE
                | ErrorCode::KAFKA_STORAGE_ERROR
        );
        self.counters().appends.add(1);
        self.counters().failed_appends.add((!is_expected).into());
    }

    /// Counts a read for a fetch request, and its error.
    pub(crate) fn count_read(&self, is_for_follower: bool, error: Option<ErrorCode>) {
        let counters = self.counters();
        match (is_for_follower, self.is_led()) {
            (true, _) => counters.follower_reads.add(1),
            (false, true) => counters.leader_reads.add(1),
            (false, false) => counters.reads_from_follower.add(1),
        }
        let is_expected = matches!(
            error,
            None | Some(
                ErrorCode::NOT_LEADER_OR_FOLLOWER
                    | ErrorCode::UNKNOWN_LEADER_EPOCH
                    | ErrorCode::FENCED_LEADER_EPOCH
                    | ErrorCode::REPLICA_NOT_AVAILABLE
                    | ErrorCode::KAFKA_STORAGE_ERROR
                    | ErrorCode::OFFSET_OUT_OF_RANGE
            )
        );
        counters.failed_reads.add((!is_expected).into());
    }

    /// Counts the bytes of records in a response.
    pub(crate) fn count_sent(&self, is_for_follower: bool, bytes: usize) {
        if bytes > 0 {
            let counters = self.counters();
            match is_for_follower {
                true => counters.replication_bytes_out.add(bytes.saturate()),
                false => counters.bytes_out.add(bytes.saturate()),
            }
        }
    }

    /// How a proposal differs from the current in-sync set.
    pub(crate) fn isr_change(&self, proposal: &IsrProposal) -> IsrChange {
        let mut progress = self.progress.lock();
        let Some(leader) = progress.role.leader() else {
            return IsrChange::default();
        };
        let is_proposed = |id: &BrokerId| proposal.isr.iter().any(|(it, _)| it == id);
        let kept = leader.isr().filter(is_proposed).count();
        IsrChange {
            shrinks: kept < leader.isr().count(),
            expands: kept < proposal.isr.len(),
        }
    }

    /// The current state. A transaction is late if its producer has written nothing since `late_before`. Takes no
    /// lock that is held during disk I/O.
    pub(crate) fn metrics(
        &self,
        record: Option<&PartitionRecord>,
        late_before: WallMs,
    ) -> ReplicaMetrics {
        let (adding, removing) = record.map_or((0, 0), |record| {
            (record.adding_replicas.len(), record.removing_replicas.len())
        });
        let (leader, follows, lag) = match &self.progress.lock().role {
            Role::Leader(leader) => {
                let metrics = LeaderMetrics {
                    replicas: (leader.followers().count() + 1).saturating_sub(adding),
                    in_sync: leader.isr().count(),
                    is_under_min_isr: leader.is_under_min_isr(),
                    is_at_min_isr: leader.is_at_min_isr(),
                    is_reassigning: adding + removing > 0,
                };
                (Some(metrics), None, None)
            }
            Role::Follower(follower) => (None, Some(follower.leader()), follower.lag()),
        };
        let log = self.log();
        // The transactions of a copy have the source's timestamps, and end with the source's markers.
        let has_late_transaction = log.has_transaction_idle_since(late_before)
            && !self.config.load().mirror_state().is_copy();
        let high_watermark = self.high_watermark();
        ReplicaMetrics {
            unstable_offsets: high_watermark.0 - log.last_stable_offset(high_watermark).0,
            producers: log.producer_count(),
            index: self.index(),
            log_start: log.log_start_offset(),
            log_end: log.log_end_offset(),
            bytes: log.size(),
            segments: log.segment_count(),
            has_late_transaction,
            leader,
            follows: follows.filter(|id| *id != BrokerId::NONE),
            lag,
        }
    }
}
