//! The stored state of one share partition, and how requests change it.
//!
//! S1  the state results from the records in the log alone: the same changes are applied when they are decided,
//!     when they are committed, and when the log is loaded
//! S2  within a state epoch, the start offset does not move back; while it stays, the count of completed deliveries
//!     does not fall
//!
//! Spec: KIP-932; the answers of Apache Kafka 4.3.1 in `tests/recorded/coordinator`.

use ottla_protocol::{
    EncodeError,
    messages::{
        ShareSnapshotKey, ShareSnapshotValue, ShareUpdateKey, ShareUpdateValue,
        share_snapshot_value, share_update_value,
    },
    share::{ShareKey, ShareValue},
};
use ottla_types::{ErrorCode, LeaderEpoch, Offset, WallMs};

use super::KeyValue;
use crate::{
    batch::{DeliveryState, StateBatch, cut, merge},
    request::{SharePartitionKey, StateSummary, StateWrite, StoredState},
};

/// The stored state of a share partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ShareState {
    /// Rises with each snapshot.
    pub(super) snapshot_epoch: i32,
    pub(super) summary: StateSummary,
    pub(super) batches: Vec<StateBatch>,
    /// When the last snapshot was made for a request.
    created: WallMs,
    /// When the last snapshot was made.
    written: WallMs,
    /// Number of updates since the last snapshot.
    pub(super) updates: u32,
}

/// A change of a share partition's state: one record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Snapshot(ShareState),
    Update(Update),
    Delete,
}

/// The fields of an update record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Update {
    snapshot_epoch: i32,
    leader_epoch: LeaderEpoch,
    /// `NONE` if it stays.
    start_offset: Offset,
    delivery_complete_count: i32,
    batches: Vec<StateBatch>,
}

impl ShareState {
    /// The state after InitializeShareGroupState. The leader epoch stays, so that earlier leaders remain fenced when
    /// the coordinator moves; Apache Kafka stores 0.
    pub(super) fn initialize(
        current: Option<&Self>,
        now: WallMs,
        state_epoch: i32,
        start_offset: Offset,
    ) -> Result<Self, ErrorCode> {
        if current.is_some_and(|current| state_epoch < current.summary.state_epoch) {
            return Err(ErrorCode::FENCED_STATE_EPOCH);
        }
        let leader_epoch = current.map_or(LeaderEpoch(0), |current| current.summary.leader_epoch);
        Ok(Self {
            snapshot_epoch: current.map_or(0, |current| current.snapshot_epoch.saturating_add(1)),
            summary: StateSummary {
                state_epoch,
                leader_epoch,
                start_offset,
                delivery_complete_count: if start_offset == Offset::NONE { -1 } else { 0 },
            },
            batches: Vec::new(),
            created: now,
            written: now,
            updates: 0,
        })
    }

    /// Checks the epoch of a leader.
    pub(super) fn check_leader(&self, leader_epoch: LeaderEpoch) -> Result<(), ErrorCode> {
        if leader_epoch != LeaderEpoch::NONE && leader_epoch < self.summary.leader_epoch {
            Err(ErrorCode::FENCED_LEADER_EPOCH)
        } else {
            Ok(())
        }
    }

    /// The update that notes a new leader; `None` if it is known.
    pub(super) fn lead(&self, leader_epoch: LeaderEpoch) -> Option<Update> {
        (leader_epoch > self.summary.leader_epoch).then(|| Update {
            snapshot_epoch: self.snapshot_epoch,
            leader_epoch,
            start_offset: self.summary.start_offset,
            delivery_complete_count: self.summary.delivery_complete_count,
            batches: Vec::new(),
        })
    }

    /// The update that stores what a leader writes.
    pub(super) fn write(&self, write: &StateWrite) -> Result<Update, ErrorCode> {
        self.check_leader(write.leader_epoch)?;
        if write.state_epoch != -1 && write.state_epoch < self.summary.state_epoch {
            return Err(ErrorCode::FENCED_STATE_EPOCH);
        }
        // A write that was on its way for long: its offset and count are outdated (S2).
        let is_outdated =
            write.start_offset != Offset::NONE && write.start_offset < self.summary.start_offset;
        let (start_offset, delivery_complete_count) = if is_outdated {
            (Offset::NONE, self.summary.delivery_complete_count)
        } else if write.start_offset == self.summary.start_offset
            && write.delivery_complete_count >= 0
        {
            // A leader that does not count writes -1, and the stored count is then no longer known.
            let count = write
                .delivery_complete_count
                .max(self.summary.delivery_complete_count);
            (write.start_offset, count)
        } else {
            (write.start_offset, write.delivery_complete_count)
        };
        Ok(Update {
            snapshot_epoch: self.snapshot_epoch,
            leader_epoch: self.summary.leader_epoch,
            start_offset,
            delivery_complete_count,
            batches: write.batches.clone(),
        })
    }

    /// The state after `update`, as a snapshot.
    pub(super) fn snapshot(mut self, now: WallMs, update: &Update) -> Self {
        self.update(update);
        self.created = now;
        self.fresh_snapshot(now)
    }

    /// The same state, as a snapshot that lets older records be deleted.
    pub(super) fn fresh_snapshot(mut self, now: WallMs) -> Self {
        self.snapshot_epoch = self.snapshot_epoch.saturating_add(1);
        self.written = now;
        self.updates = 0;
        self
    }

    fn update(&mut self, update: &Update) {
        self.summary.leader_epoch = update.leader_epoch;
        self.summary.delivery_complete_count = update.delivery_complete_count;
        if update.start_offset != Offset::NONE {
            self.summary.start_offset = update.start_offset;
        }
        self.batches = merge(&self.batches, &update.batches);
        cut(&mut self.batches, self.summary.start_offset);
        self.updates = self.updates.saturating_add(1);
    }

    /// The state for the leader that reads it.
    pub(super) fn stored(&self) -> StoredState {
        StoredState {
            state_epoch: self.summary.state_epoch,
            start_offset: self.summary.start_offset,
            batches: self.batches.clone(),
        }
    }
}

impl Change {
    /// Changes the state of a share partition (S1). An update without a snapshot before it changes nothing: a
    /// tombstone follows.
    pub(super) fn apply(&self, state: &mut Option<ShareState>) {
        match self {
            Self::Snapshot(snapshot) => *state = Some(snapshot.clone()),
            Self::Update(update) => {
                if let Some(state) = state {
                    state.update(update);
                }
            }
            Self::Delete => *state = None,
        }
    }

    /// Size of the record in bytes, without the group's name.
    pub(super) const fn size(&self) -> usize {
        match self {
            Self::Snapshot(state) => 100 + 20 * state.batches.len(),
            Self::Update(update) => 80 + 20 * update.batches.len(),
            Self::Delete => 50,
        }
    }

    /// The record of the change.
    pub(super) fn encode(&self, key: &SharePartitionKey) -> Result<KeyValue, EncodeError> {
        let (group_id, topic_id, partition) = ((&*key.group).into(), key.topic_id, key.partition.0);
        let snapshot_key = ShareKey::ShareSnapshot(ShareSnapshotKey {
            group_id,
            topic_id,
            partition,
        });
        match self {
            Self::Snapshot(state) => Ok((snapshot_key.encode()?, Some(state.encode()?))),
            Self::Update(update) => {
                let key = ShareKey::ShareUpdate(ShareUpdateKey {
                    group_id: (&*key.group).into(),
                    topic_id,
                    partition,
                });
                Ok((key.encode()?, Some(update.encode()?)))
            }
            Self::Delete => Ok((snapshot_key.encode()?, None)),
        }
    }

    /// Reads the value of a record.
    pub(super) fn decode(value: &ShareValue<'_>) -> Self {
        match value {
            ShareValue::ShareSnapshot(value) => {
                let batches = value.state_batches.iter().map(|batch| StateBatch {
                    first_offset: Offset(batch.first_offset),
                    last_offset: Offset(batch.last_offset),
                    state: DeliveryState(batch.delivery_state),
                    delivery_count: batch.delivery_count,
                });
                Self::Snapshot(ShareState {
                    snapshot_epoch: value.snapshot_epoch,
                    summary: StateSummary {
                        state_epoch: value.state_epoch,
                        leader_epoch: LeaderEpoch(value.leader_epoch),
                        start_offset: Offset(value.start_offset),
                        delivery_complete_count: value.delivery_complete_count,
                    },
                    batches: merge(&batches.collect::<Vec<_>>(), &[]),
                    created: WallMs(value.create_timestamp),
                    written: WallMs(value.write_timestamp),
                    updates: 0,
                })
            }
            ShareValue::ShareUpdate(value) => {
                let batches = value.state_batches.iter().map(|batch| StateBatch {
                    first_offset: Offset(batch.first_offset),
                    last_offset: Offset(batch.last_offset),
                    state: DeliveryState(batch.delivery_state),
                    delivery_count: batch.delivery_count,
                });
                Self::Update(Update {
                    snapshot_epoch: value.snapshot_epoch,
                    leader_epoch: LeaderEpoch(value.leader_epoch),
                    start_offset: Offset(value.start_offset),
                    delivery_complete_count: value.delivery_complete_count,
                    batches: batches.collect(),
                })
            }
        }
    }
}

impl ShareState {
    fn encode(&self) -> Result<Vec<u8>, EncodeError> {
        let batches = self.batches.iter();
        let batches = batches.map(|batch| share_snapshot_value::StateBatch {
            first_offset: batch.first_offset.0,
            last_offset: batch.last_offset.0,
            delivery_state: batch.state.0,
            delivery_count: batch.delivery_count,
            ..share_snapshot_value::StateBatch::default()
        });
        let value = ShareSnapshotValue {
            snapshot_epoch: self.snapshot_epoch,
            state_epoch: self.summary.state_epoch,
            leader_epoch: self.summary.leader_epoch.0,
            start_offset: self.summary.start_offset.0,
            delivery_complete_count: self.summary.delivery_complete_count,
            create_timestamp: self.created.0,
            write_timestamp: self.written.0,
            state_batches: batches.collect(),
            ..ShareSnapshotValue::default()
        };
        ShareValue::ShareSnapshot(value).encode(0)
    }
}

impl Update {
    fn encode(&self) -> Result<Vec<u8>, EncodeError> {
        let batches = self.batches.iter();
        let batches = batches.map(|batch| share_update_value::StateBatch {
            first_offset: batch.first_offset.0,
            last_offset: batch.last_offset.0,
            delivery_state: batch.state.0,
            delivery_count: batch.delivery_count,
            ..share_update_value::StateBatch::default()
        });
        let value = ShareUpdateValue {
            snapshot_epoch: self.snapshot_epoch,
            leader_epoch: self.leader_epoch.0,
            start_offset: self.start_offset.0,
            delivery_complete_count: self.delivery_complete_count,
            state_batches: batches.collect(),
            ..ShareUpdateValue::default()
        };
        ShareValue::ShareUpdate(value).encode(0)
    }
}
