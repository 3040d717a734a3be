//! Epochs of the groups whose partitions the broker assigns.

use std::time::Duration;

use ottla_protocol::messages::ConsumerGroupTargetAssignmentMetadataValue;
use ottla_types::{Saturate, WallMs};
use ottla_wire::{DecodeError, EncodeError, Reader, Writer};

use crate::change::RecordValue;

/// The epoch of a group. It rises with each change that calls for a new assignment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct GroupEpoch {
    pub(crate) number: i32,
    /// Hash of the metadata of all subscribed topics.
    pub(crate) metadata_hash: i64,
}

impl Default for GroupEpoch {
    fn default() -> Self {
        Self {
            number: FIRST_EPOCH,
            metadata_hash: 0,
        }
    }
}

/// The group epoch for which the latest target assignment was computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TargetEpoch {
    pub(crate) number: i32,
    /// When it was computed. 0 if the next one may be computed at any time.
    pub(crate) made_at: WallMs,
}

impl TargetEpoch {
    /// Whether less than `interval` has passed since the assignment was made.
    pub(crate) fn is_recent(self, now: WallMs, interval: Duration) -> bool {
        let age_ms = now.0.saturating_sub(self.made_at.0);
        // A negative age means that the clock was set back.
        self.made_at.0 != 0 && (0..interval.as_millis().saturate()).contains(&age_ms)
    }
}

/// Share and streams groups have records of the same form.
impl RecordValue for TargetEpoch {
    fn read(value: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let value = ConsumerGroupTargetAssignmentMetadataValue::decode(value, 0)?;
        Ok(Self {
            number: value.assignment_epoch,
            made_at: WallMs(value.assignment_timestamp),
        })
    }

    fn write(&self, value: &mut Writer) -> Result<(), EncodeError> {
        let target = ConsumerGroupTargetAssignmentMetadataValue {
            assignment_epoch: self.number,
            assignment_timestamp: self.made_at.0,
            ..ConsumerGroupTargetAssignmentMetadataValue::default()
        };
        target.encode(value, 0)
    }
}

impl Default for TargetEpoch {
    fn default() -> Self {
        Self {
            number: FIRST_EPOCH,
            made_at: WallMs(0),
        }
    }
}

/// The epoch of a member of a consumer or streams group, by which its requests for offsets are checked.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MemberEpoch {
    pub(crate) number: i32,
    /// Whether the member uses the classic protocol, which has other error codes.
    pub(crate) is_classic: bool,
}

/// Epoch of a new group, before its first member is counted. Later versions of Apache Kafka than 4.2 begin with
/// 1, earlier ones with 0.
const FIRST_EPOCH: i32 = 1;

/// Member epoch of a heartbeat that asks to join.
pub(crate) const JOIN: i32 = 0;
/// Member epoch of a heartbeat that asks to leave.
pub(crate) const LEAVE: i32 = -1;

/// Member epoch of a static member that has left for a while, and of its last heartbeat.
pub(crate) const LEAVE_STATIC: i32 = -2;
