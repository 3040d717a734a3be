//! [`ReportLogs`]: the state of a broker's replicas that need an election, and its encoding.
//!
//! The reports travel in a tagged field of an AssignReplicasToDirs request without assignments, which other controllers
//! ignore. The field has a version byte, followed by entries of a fixed size.

use ottla_protocol::Reader;
use ottla_types::{
    BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId, extensions::tags,
};

const VERSION: u8 = 1;

/// A broker's knowledge of whether a log still ends where it did, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogCondition {
    /// There was no crash since the replica was last in sync.
    Intact = 0,
    /// The replica had synced its records before a crash, and the recovery found nothing missing.
    Recovered = 1,
    /// A crash may have taken committed records.
    Unproven = 2,
    /// Durable records are missing.
    Short = 3,
    /// The broker has no usable log.
    Missing = 4,
}

/// The state of one replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogReport {
    /// The partition.
    pub id: (TopicId, PartitionIndex),
    /// The leader epoch in the broker's metadata.
    pub leader_epoch: LeaderEpoch,
    /// The epoch of the last record; `NONE` if the log is empty.
    pub last_epoch: LeaderEpoch,
    /// The log start offset.
    pub start: Offset,
    /// The log end offset.
    pub end: Offset,
    /// The high watermark that the replica knows.
    pub committed: Offset,
    /// Whether records may be missing after `end`.
    pub condition: LogCondition,
    /// Whether records before `end` cannot be read.
    pub is_damaged: bool,
}

/// A broker reports its replicas that have no leader or are damaged. It repeats that as long as there are any.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportLogs {
    /// The broker.
    pub broker: BrokerId,
    /// Epoch of its registration.
    pub broker_epoch: BrokerEpoch,
    /// The replicas.
    pub logs: Vec<LogReport>,
}

impl ReportLogs {
    /// The number of the tagged field.
    pub const TAG: u32 = tags::LOG_REPORT;

    /// The content of the tagged field.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        for log in &self.logs {
            let (topic, index) = log.id;
            bytes.extend(topic.0);
            for number in [index.0, log.leader_epoch.0, log.last_epoch.0] {
                bytes.extend(number.to_be_bytes());
            }
            for offset in [log.start, log.end, log.committed] {
                bytes.extend(offset.0.to_be_bytes());
            }
            bytes.extend([log.condition as u8, log.is_damaged.into()]);
        }
        bytes
    }

    /// Reads the tagged field; `None` if it is malformed or has another version.
    #[must_use]
    pub fn decode(broker: BrokerId, broker_epoch: BrokerEpoch, bytes: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(bytes.strip_prefix(&[VERSION])?);
        let mut logs = Vec::new();
        while reader.remaining() > 0 {
            logs.push(LogReport {
                id: (reader.uuid().ok()?, PartitionIndex(reader.i32().ok()?)),
                leader_epoch: LeaderEpoch(reader.i32().ok()?),
                last_epoch: LeaderEpoch(reader.i32().ok()?),
                start: Offset(reader.i64().ok()?),
                end: Offset(reader.i64().ok()?),
                committed: Offset(reader.i64().ok()?),
                condition: match reader.i8().ok()? {
                    0 => LogCondition::Intact,
                    1 => LogCondition::Recovered,
                    2 => LogCondition::Unproven,
                    3 => LogCondition::Short,
                    4 => LogCondition::Missing,
                    _ => return None,
                },
                is_damaged: reader.bool().ok()?,
            });
        }
        Some(Self {
            broker,
            broker_epoch,
            logs,
        })
    }
}
