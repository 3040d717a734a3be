//! The values that need earlier collections: the age of records, and the number of commits.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::{join, join_all};
use ottla_client::{TopicPartition, Uuid};

use super::{
    brokers::MAX_TIMESTAMP,
    groups::Position,
    snapshot::{Errors, Snapshot},
    timeline::Timeline,
};

/// The most partitions per collection whose timestamps are looked up, since their leaders read from disk for that.
const MAX_LOOKUPS: usize = 1000;

#[derive(Debug, Default)]
pub(super) struct History {
    /// The topics in which groups have offsets, with their ids and a timeline for each partition.
    topics: BTreeMap<Arc<str>, (Uuid, Vec<Timeline>)>,
    /// The last offsets of each group, and the number of their changes.
    groups: BTreeMap<String, (Vec<Position>, u64)>,
}

impl History {
    /// The time at which the record at `offset` was written.
    pub(super) fn time_of(&self, partition: &TopicPartition, offset: i64) -> Option<i64> {
        self.timeline(partition)?.time_of(offset)
    }

    pub(super) fn commits(&self, group: &str) -> u64 {
        self.groups.get(group).map_or(0, |(_, commits)| *commits)
    }

    pub(super) async fn update(&mut self, snapshot: &mut Snapshot) {
        self.count_commits(snapshot);
        self.observe_ends(snapshot);
        self.look_up_timestamps(snapshot).await;
    }

    fn timeline(&self, partition: &TopicPartition) -> Option<&Timeline> {
        let (_, timelines) = self.topics.get(&partition.topic)?;
        timelines.get(usize::try_from(partition.partition.0).ok()?)
    }

    fn count_commits(&mut self, snapshot: &Snapshot) {
        let mut earlier = std::mem::take(&mut self.groups);
        for group in &snapshot.groups {
            let id = &group.description.id;
            let commits = earlier.remove(id).map_or(0, |(before, commits)| {
                let is_changed = |now: &&Position| {
                    let found = before.binary_search_by(|it| it.partition.cmp(&now.partition));
                    !found.is_ok_and(|index| before[index].offset == now.offset)
                };
                commits + group.offsets.iter().filter(is_changed).count() as u64
            });
            self.groups
                .insert(id.clone(), (group.offsets.clone(), commits));
        }
    }

    /// Extends the timelines of the topics that groups read or have read, and drops those of deleted topics.
    fn observe_ends(&mut self, snapshot: &Snapshot) {
        let topics = &snapshot.metadata.topics;
        self.topics
            .retain(|name, (id, _)| topics.get(name).is_some_and(|it| it.id == *id));
        for group in &snapshot.groups {
            for positions in group
                .offsets
                .chunk_by(|a, b| a.partition.topic == b.partition.topic)
            {
                if let Some((name, topic)) = topics.get_key_value(&positions[0].partition.topic) {
                    self.topics
                        .entry(Arc::clone(name))
                        .or_insert((topic.id, Vec::new()));
                }
            }
        }
        for (name, (_, timelines)) in &mut self.topics {
            let logs = snapshot.logs.get(name).map_or(&[][..], Vec::as_slice);
            timelines.resize_with(logs.len(), Timeline::default);
            for (timeline, log) in timelines.iter_mut().zip(logs) {
                if let Some(end) = log.end {
                    timeline.observe(end, snapshot.time);
                }
            }
        }
    }

    /// The partitions in which a group is behind the start of the timeline, by leader.
    fn incomplete(&self, snapshot: &Snapshot) -> BTreeMap<i32, Vec<TopicPartition>> {
        let positions = snapshot.groups.iter().flat_map(|group| &group.offsets);
        let behind = positions.filter(|it| {
            let timeline = self.timeline(&it.partition);
            timeline.is_some_and(|timeline| timeline.begins_after(it.offset))
        });
        let behind: BTreeSet<_> = behind.map(|it| &it.partition).collect();
        let led = behind.into_iter().filter_map(|it| {
            let leader = snapshot
                .metadata
                .partition(&it.topic, it.partition.0)?
                .leader;
            snapshot
                .brokers
                .contains_key(&leader)
                .then_some((leader, it))
        });
        let mut by_leader = BTreeMap::<_, Vec<_>>::new();
        for (leader, partition) in led.take(MAX_LOOKUPS) {
            by_leader.entry(leader).or_default().push(partition.clone());
        }
        by_leader
    }

    /// Completes timelines with the newest and the first record of their partitions.
    async fn look_up_timestamps(&mut self, snapshot: &mut Snapshot) {
        let incomplete = self.incomplete(snapshot);
        let mut requests = Vec::new();
        for (leader, broker) in &snapshot.brokers {
            let partitions = incomplete.get(leader).map_or(&[][..], Vec::as_slice);
            let for_newest = if broker.knows_max_timestamp() {
                partitions
            } else {
                &[]
            };
            let newest = broker.offsets(for_newest, MAX_TIMESTAMP);
            requests.push(join(newest, broker.offsets(partitions, 0)));
        }
        let errors: &mut Errors = &mut snapshot.errors;
        let mut records = BTreeMap::<_, Vec<_>>::new();
        for answers in join_all(requests).await {
            let answers = answers.0.and_then(|newest| Ok([newest, answers.1?]));
            let answers = errors.note("the timestamps of records", answers);
            for (topic, partitions) in answers.into_iter().flatten().flatten() {
                for (index, found) in partitions {
                    if let Some(record) = errors.note(format_args!("{topic}-{index}"), found) {
                        records
                            .entry((topic.clone(), index))
                            .or_default()
                            .push(record);
                    }
                }
            }
        }
        for ((topic, index), records) in records {
            let timelines = self.topics.get_mut(&*topic).map(|(_, timelines)| timelines);
            let timeline = timelines.and_then(|it| it.get_mut(usize::try_from(index).ok()?));
            if let Some(timeline) = timeline {
                timeline.complete(records);
            }
        }
    }
}
