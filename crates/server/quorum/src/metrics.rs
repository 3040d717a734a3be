//! The figures of this member of the quorum, for monitoring.

use ottla_types::{BrokerId, LeaderEpoch, Offset, WallMs};

use super::Quorum;

/// Totals of the decisions that this node has made as the active controller.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ControllerCounts {
    /// Elections of another leader for an existing partition.
    pub leader_elections: u64,
    /// Elections of a leader that may lack committed records.
    pub unclean_elections: u64,
    /// Brokers that were fenced because their session had ended.
    pub expired_sessions: u64,
}

/// The state of this member of the quorum and of its metadata log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuorumMetrics {
    /// The name of the role, as in Apache Kafka's `current-state` metric.
    pub role: &'static str,
    /// Whether this node is the active controller.
    pub is_active: bool,
    /// The current epoch.
    pub epoch: LeaderEpoch,
    /// The leader of the epoch, if it is known.
    pub leader: Option<BrokerId>,
    /// The candidate that this node has voted for in the epoch.
    pub vote: Option<BrokerId>,
    /// The high watermark, if it is known.
    pub high_watermark: Option<Offset>,
    /// The first offset of the log.
    pub log_start: Offset,
    /// The offset after the last record of the log.
    pub log_end: Offset,
    /// The bytes of all segments.
    pub log_bytes: u64,
    /// The number of segments.
    pub segments: usize,
    /// The timestamp of the last committed record that was applied.
    pub applied_timestamp: WallMs,
    /// The decisions of this node.
    pub decisions: ControllerCounts,
}

impl Quorum {
    /// The current figures. Takes constant time.
    #[must_use]
    pub fn metrics(&self) -> QuorumMetrics {
        let log = self.log.log();
        QuorumMetrics {
            role: self.raft.role_name(),
            is_active: self.leading.is_some(),
            epoch: self.raft.epoch(),
            leader: self.raft.leader(),
            vote: self.raft.voted_for(),
            high_watermark: self.raft.high_watermark(),
            log_start: log.log_start_offset(),
            log_end: log.log_end_offset(),
            log_bytes: log.size(),
            segments: log.segment_count(),
            applied_timestamp: self.committed.position().timestamp,
            decisions: self.decisions,
        }
    }
}
