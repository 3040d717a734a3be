//! Notices losses that concern the whole cluster: of the logs with the group offsets, and of metadata. Also finds the chunks
//! that a recorded loss makes outdated.

use std::{collections::BTreeMap, ops::Range};

use ottla_client::{ClusterMetadata, ErrorCode, Isolation, TopicPartition, admin::OffsetQuery};
use ottla_types::{
    loss::cause,
    system_topics::{OFFSETS_TOPIC, SHARE_STATE_TOPIC},
};

use super::{
    Key, ListedTopic, Round,
    history::History,
    log::{Log, prefetch},
    marks::Marks,
};
use crate::{
    Context, Error,
    state::{Anchor, Bounds, MarkKind, Partition, State},
};

pub(super) const OFFSET_TOPICS: [&str; 2] = [OFFSETS_TOPIC, SHARE_STATE_TOPIC];
const ROLLED_BACK: &str =
    "the cluster's metadata went back to an earlier state, so topics, settings or ACLs may be lost";

impl Round<'_> {
    /// Whether the controller answers. A broker that is cut off from the controller also has old metadata.
    async fn reaches_controller(&self) -> bool {
        let controller = self.admin.active_controller().await;
        self.succeeded(controller.context_at(self.admin, "confirm that the metadata is current"))
            .is_some()
    }

    /// Looks for leader epochs and partition counts that have fallen. If those may come from outdated metadata, takes their
    /// partitions out of `bounds`. `listed` has the topics of `state`, in their order.
    pub(super) async fn check_metadata(
        &self,
        state: &mut State,
        listed: &[ListedTopic],
        bounds: &mut BTreeMap<Key, Bounds>,
        marks: &mut Marks<'_>,
    ) {
        let (mut fallen, mut read_at) = (Vec::new(), 0);
        for (topic, listed) in state.topics.iter().zip(listed) {
            for ((index, position), partition) in (0..).zip(0..).zip(&topic.partitions) {
                let (key, before) = ((topic.id, index), partition.bounds.as_ref());
                let has_fallen = match bounds.get(&key) {
                    Some(now) => before
                        .is_some_and(|it| (0..it.value.leader_epoch).contains(&now.leader_epoch)),
                    None => position >= listed.partitions,
                };
                if has_fallen {
                    fallen.push(key);
                    read_at = read_at.max(before.map_or(partition.seen_at, |it| it.read_at));
                }
            }
        }
        if fallen.is_empty() {
            return;
        }
        if !self.reaches_controller().await {
            for key in &fallen {
                bounds.remove(key);
            }
            return;
        }
        if !marks.has_since(ROLLED_BACK, read_at) {
            marks.add(MarkKind::RecordsLost, None, None, ROLLED_BACK);
        }
        for (topic, listed) in state.topics.iter_mut().zip(listed) {
            let (before, now) = (topic.partitions.len(), listed.partitions);
            if now < before && fallen.iter().any(|it| it.0 == topic.id) {
                topic.partitions.truncate(now);
                let detail = format!("the number of partitions fell from {before} to {now}");
                marks.add(MarkKind::RecordsLost, Some(topic.id), None, &detail);
            }
        }
    }

    /// Checks the history of the coordinators' logs. The groups alone do not show whether their offsets were deleted or lost.
    pub(super) async fn check_offset_logs(
        &self,
        state: &mut State,
        metadata: &ClusterMetadata,
        marks: &mut Marks<'_>,
    ) {
        let mut unchecked = std::mem::take(&mut state.coordinator_anchors);
        let key_of = |log: &Log<'_>| (log.name.topic.to_string(), log.key.1);
        let mut logs = self.offset_logs(metadata).await;
        let wanted = logs.iter_mut().filter_map(|log| {
            let offset = unchecked.get(&key_of(log))?.last_offset;
            Some((log, offset))
        });
        prefetch(wanted.collect()).await;
        let mut lost = Vec::new();
        for log in &logs {
            let key = key_of(log);
            let result = advance(log, unchecked.get(&key).copied()).await;
            if let Some((is_lost, anchor)) =
                self.succeeded(result.context_at(self.admin, format_args!("check {}", log.name)))
            {
                lost.extend(unchecked.remove_entry(&key).filter(|_| is_lost));
                state.coordinator_anchors.extend(anchor.map(|it| (key, it)));
            }
        }
        let (gone, mut unchecked): (Vec<_>, Vec<_>) =
            unchecked.into_iter().partition(|((name, _), _)| {
                let topic = metadata.topics.get(&**name);
                topic.is_some_and(|it| it.error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
            });
        lost.extend(gone);
        if let Some(((name, _), _)) = lost.first()
            && self.reaches_controller().await
        {
            let detail =
                format!("the cluster has lost records of {name}, and with them offsets of groups");
            marks.add(MarkKind::RecordsLost, None, None, &detail);
        } else {
            unchecked.append(&mut lost);
        }
        if let Some(((name, _), _)) = unchecked.first() {
            let detail = format!("{name} could not be checked for lost offsets of groups");
            marks.add(MarkKind::Stale, None, None, &detail);
        }
        state.coordinator_anchors.extend(unchecked);
    }

    /// The partitions of [`OFFSET_TOPICS`] whose bounds can be read.
    async fn offset_logs<'a>(&'a self, metadata: &'a ClusterMetadata) -> Vec<Log<'a>> {
        let mut partitions = Vec::new();
        for (name, topic) in OFFSET_TOPICS
            .iter()
            .filter_map(|it| metadata.topics.get_key_value(*it))
        {
            let led = topic.partitions.iter().filter(|it| it.leader >= 0);
            partitions.extend(led.map(|it| (TopicPartition::new(&**name, it.index), topic.id)));
        }
        let ask = async |query| {
            let queries = Vec::from_iter(partitions.iter().map(|it| (it.0.clone(), query)));
            self.admin
                .partition_offsets(&queries, Isolation::ReadUncommitted)
                .await
        };
        let mut answers = [
            ask(OffsetQuery::Earliest).await,
            ask(OffsetQuery::Latest).await,
        ];
        let logs = partitions.into_iter().filter_map(|(name, id)| {
            let mut offset = answers.iter_mut().map(|answers| {
                let answer = answers
                    .remove(&name)?
                    .context_at(self.admin, format_args!("read the offsets of {name}"));
                Some(self.succeeded(answer)??.offset)
            });
            let bounds = Bounds {
                start: offset.next()??,
                end: offset.next()??,
                leader_epoch: -1,
            };
            Some(Log {
                round: self,
                metadata,
                key: (id, name.partition.0),
                name,
                bounds,
                prefetched: Ok(None),
            })
        });
        logs.collect()
    }
}

/// Removes the chunks that have to be copied again because of missing records, which readers skip.
///
/// After a loss is withdrawn, chunks may lack its records, and have abort markers in their place. A set that ends within a hole
/// would get no markers for its open transactions, so that they would share the outcome of their producers' next ones.
pub(super) fn forget_outdated(state: &mut State, marks: &Marks<'_>) {
    for (key, offsets) in marks.withdrawn() {
        if let Some(partition) = partition_of(state, key) {
            forget(partition, &offsets);
        }
    }
    let losses = marks.losses.iter().flatten();
    for loss in losses.filter(|it| it.cause == cause::MISSING) {
        let Some(partition) = partition_of(state, (loss.id.0, loss.id.1.0)) else {
            continue;
        };
        let offsets = loss.start.0..loss.end.0;
        let sets = partition.set.iter().chain(&partition.next_set);
        let mut ends = sets.map(|it| it.next_offset);
        if ends.any(|it| offsets.start < it && it < offsets.end) {
            forget(partition, &offsets);
        }
    }
}

fn partition_of(state: &mut State, key: Key) -> Option<&mut Partition> {
    let (id, index) = key;
    let topic = state.topics.iter_mut().find(|it| it.id == id)?;
    topic.partitions.get_mut(usize::try_from(index).ok()?)
}

fn forget(partition: &mut Partition, offsets: &Range<i64>) {
    for set in partition.set.iter_mut().chain(&mut partition.next_set) {
        (set.chunks).retain(|it| it.end <= offsets.start || offsets.end <= it.start);
    }
    (partition.anchor).take_if(|it| offsets.contains(&it.last_offset));
}

/// Whether the log has lost `anchor`, and its next anchor.
async fn advance(log: &Log<'_>, anchor: Option<Anchor>) -> Result<(bool, Option<Anchor>), Error> {
    let is_lost = match anchor {
        Some(anchor) => log.history(anchor).await?.0 == History::Lost,
        None => false,
    };
    let kept = anchor.filter(|_| !is_lost);
    Ok((is_lost, log.last_batch().await?.or(kept)))
}

#[cfg(test)]
mod tests {
    use ottla_types::{LeaderEpoch, Offset, PartitionIndex, WallMs, loss::Loss};

    use super::*;
    use crate::{
        state::{Chunk, ChunkSet},
        testing::full_state,
    };

    #[test]
    fn only_a_set_that_ends_within_missing_records_copies_them_again() {
        for (cause, hole, kept) in [
            (cause::MISSING, 15..40, 1),
            (cause::MISSING, 15..30, 3),
            (cause::MISSING, 30..40, 3),
            (cause::DAMAGED, 15..40, 3),
        ] {
            let (previous, mut state) = (full_state(), full_state());
            let (id, chunk) = (state.topics[0].id, state.chunks().next().unwrap().clone());
            let chunks = [0, 10, 20].map(|start| Chunk {
                start,
                end: start + 10,
                ..chunk.clone()
            });
            state.topics[0].partitions[0] = Partition {
                set: Some(ChunkSet {
                    next_offset: 30,
                    chunks: chunks.into(),
                    ..ChunkSet::default()
                }),
                ..Partition::default()
            };
            let (key, offsets) = (
                (id, PartitionIndex(0)),
                Offset(hole.start)..Offset(hole.end),
            );
            let mut marks = Marks::new(&previous, &[], 2);
            marks.losses = Some(vec![Loss::new(
                key,
                offsets,
                LeaderEpoch(0),
                cause,
                WallMs(1),
            )]);
            forget_outdated(&mut state, &marks);
            let set = state.topics[0].partitions[0].set.as_ref().unwrap();
            assert_eq!(set.chunks.len(), kept, "{cause} {hole:?}");
        }
    }
}
