//! [`Removals`]: the records that have taken replicas from this broker, as the start finds them in the metadata log.
//!
//! An image only shows that a replica is absent, as older or foreign metadata does too. A record names the topic's id.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use ottla_metadata::{Image, Position};
use ottla_protocol::metadata::MetadataRecord;
use ottla_types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId, WallMs};

use crate::{Quorum, log::MetadataLog};

/// A record that has deleted a replica's topic, or has moved the replica to another broker.
#[derive(Clone, Copy, Debug)]
pub struct Removal {
    offset: Offset,
    /// The time of the record.
    pub time: WallMs,
    /// The partition's leader epoch before the record.
    pub leader_epoch: LeaderEpoch,
}

/// The last removal of each replica. The quorum adds to it for as long as another clone exists.
#[derive(Clone, Debug)]
pub struct Removals {
    broker: BrokerId,
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
struct State {
    replicas: BTreeMap<(TopicId, PartitionIndex), Removal>,
    /// The offset of the last record that is known to be committed.
    committed: Offset,
}

impl Removals {
    pub(crate) fn new(broker: BrokerId) -> Self {
        let state = State {
            replicas: BTreeMap::new(),
            committed: Offset::NONE,
        };
        Self {
            broker,
            state: Arc::new(Mutex::new(state)),
        }
    }

    /// The committed removal of a replica, if one was seen.
    #[must_use]
    pub fn of(&self, topic: TopicId, partition: PartitionIndex) -> Option<Removal> {
        let state = self.state();
        let removal = state.replicas.get(&(topic, partition)).copied();
        removal.filter(|it| it.offset <= state.committed)
    }

    /// Notes a record that is about to be applied to `image`.
    pub(crate) fn note(&self, image: &Image, at: Position, record: &MetadataRecord<'_>) {
        let remove = |topic, index| {
            let partition = image.topics().partition(topic, index);
            if let Some(partition) = partition.filter(|it| it.replicas.contains(&self.broker)) {
                let removal = Removal {
                    offset: at.offset,
                    time: at.timestamp,
                    leader_epoch: partition.leader_epoch,
                };
                self.state().replicas.insert((topic, index), removal);
            }
        };
        match record {
            // A transaction may still be aborted.
            _ if image.in_transaction() => {}
            MetadataRecord::RemoveTopicRecord(record) => {
                let topic = record.topic_id;
                let exists =
                    |index: &PartitionIndex| image.topics().partition(topic, *index).is_some();
                (0..i32::MAX)
                    .map(PartitionIndex)
                    .take_while(exists)
                    .for_each(|index| remove(topic, index));
            }
            MetadataRecord::PartitionChangeRecord(record) => {
                let (topic, index) = (record.topic_id, PartitionIndex(record.partition_id));
                match &record.replicas {
                    Some(replicas) if replicas.contains(&self.broker.0) => {
                        _ = self.state().replicas.remove(&(topic, index))
                    }
                    Some(_) => remove(topic, index),
                    None => {}
                }
            }
            _ => {}
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl MetadataLog {
    /// Forgets the removals in records that leave the log.
    pub(crate) fn forget_removals_from(&self, offset: Offset) {
        if let Some(removals) = &self.removals {
            removals.state().replicas.retain(|_, it| it.offset < offset);
        }
    }
}

impl Quorum {
    /// The removals of this broker's replicas. Call it before the first turn.
    #[must_use]
    pub fn removals(&self) -> Option<Removals> {
        self.log.removals.clone()
    }

    /// Shows the removals that are committed by now, or stops collecting them if nobody reads them.
    pub(crate) fn commit_removals(&mut self) {
        self.log
            .removals
            .take_if(|it| Arc::strong_count(&it.state) == 1);
        if let Some(removals) = &self.log.removals {
            removals.state().committed = self.committed.position().offset;
        }
    }
}
