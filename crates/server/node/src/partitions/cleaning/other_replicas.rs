//! The progress of compaction on the other replicas, which limits the removal of tombstones and transaction markers.
//!
//! Such a record is removed only after every replica has compacted its log past it. No copy has the values that it
//! deletes then, so neither a returning replica nor a repair can bring one back. Apache Kafka's replicas do not report
//! their progress, and are not waited for.

use std::{collections::BTreeMap, time::Duration};

use ottla_metadata::{Consent, Image, state::Broker};
use ottla_storage::broker::directory::inventory::ReplicaId;
use ottla_types::{BrokerEpoch, BrokerId, Mono, Offset, Saturate};

use super::Cleaning;
use crate::partitions::{Component, Output, Partition};

/// One process of a broker. Its successor may have lost the log.
type Registration = (BrokerId, BrokerEpoch);

#[derive(Debug, Default)]
pub(super) struct CleanedOffsets {
    known: BTreeMap<(ReplicaId, Registration), Offset>,
    questions: BTreeMap<Registration, Vec<ReplicaId>>,
    next_questions: Mono,
}

impl Component<'_, Cleaning> {
    fn reporting_replicas<'a>(
        &self,
        image: &'a Image,
        id: ReplicaId,
    ) -> impl Iterator<Item = &'a Broker> {
        let local = self.hosted.context.node_id();
        let replicas = image
            .topics()
            .partition(id.0, id.1)
            .into_iter()
            .flat_map(|it| &it.replicas);
        let brokers = replicas.filter_map(|it| image.cluster().broker(*it));
        brokers.filter(move |it| it.id != local && Consent::of(it.incarnation_id).compares_logs())
    }

    /// The offset from which on a compaction keeps all tombstones and markers.
    pub(super) fn first_needed_deletion(&self, id: ReplicaId) -> Offset {
        let image = self.hosted.context.image();
        let others = self.own.others.lock();
        let record = image.topics().partition(id.0, id.1);
        if record.is_none_or(|it| {
            it.replicas
                .iter()
                .any(|id| image.cluster().broker(*id).is_none())
        }) {
            // An unregistered broker can still return.
            return Offset(0);
        }
        let cleaned = |it: &Broker| {
            others
                .known
                .get(&(id, (it.id, it.epoch)))
                .copied()
                .unwrap_or(Offset(0))
        };
        self.reporting_replicas(&image, id)
            .map(cleaned)
            .min()
            .unwrap_or(Offset(i64::MAX))
    }

    /// The offset before which this replica needs no tombstone of another one.
    pub(crate) fn cleaned_offset(&self, partition: &Partition) -> Offset {
        let cleaned = match self.hosted.context.config().logs.cleaner_enable {
            true => self
                .hosted
                .directories
                .first_dirty(partition)
                .unwrap_or(Offset(0)),
            false => partition.log().durable_end_offset(),
        };
        cleaned.min(partition.high_watermark())
    }

    /// Prepares the questions to the other replicas, as often as the cleaner looks for work.
    pub(in crate::partitions) fn review_cleaned_offsets(&self, now: Mono, out: &mut Vec<Output>) {
        let image = self.hosted.context.image();
        let others = &mut *self.own.others.lock();
        if now < others.next_questions || image.cluster().brokers().nth(1).is_none() {
            return;
        }
        others.next_questions = now
            + Duration::from_millis(
                self.hosted
                    .context
                    .config()
                    .logs
                    .cleaner_backoff_ms
                    .saturate(),
            );
        let mut before = std::mem::take(&mut others.known);
        others.questions.clear();
        for partition in self
            .hosted
            .map
            .load()
            .iter()
            .filter(|it| it.config().cleanup.compact && it.log().segment_count() > 1)
        {
            for broker in self.reporting_replicas(&image, partition.id()) {
                let registration = (broker.id, broker.epoch);
                others
                    .known
                    .extend(before.remove_entry(&(partition.id(), registration)));
                if !broker.fenced {
                    others
                        .questions
                        .entry(registration)
                        .or_default()
                        .push(partition.id());
                    self.hosted
                        .fetcher_routes()
                        .wake_repairs(partition.directory(), out);
                }
            }
        }
    }

    pub(crate) fn take_cleaning_questions(&self) -> BTreeMap<Registration, Vec<ReplicaId>> {
        std::mem::take(&mut self.own.others.lock().questions)
    }

    pub(crate) fn note_cleaned_offset(&self, id: ReplicaId, broker: Registration, offset: Offset) {
        self.own.others.lock().known.insert((id, broker), offset);
    }
}
