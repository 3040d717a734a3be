//! The group offsets, log ends and remote segments of a new state.
//!
//! Responsible for relating them to the topics of the state. `crate::cut` reads them, and proves the cut.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use crate::{
    Context, Error,
    cut::{self, ClusterCut, CutRequest, Doubt},
    shares::Finished,
    state::{Bounds, Group, GroupOffset, Part, State},
};
use ottla_client::{Admin, TopicPartition};
use ottla_tiering::{RemoteSegment, cut::UploadQuestion};
use ottla_types::{Offset, Saturate, TopicId, text::Quoted};

/// The time for which a round waits for the uploads that it has asked for.
const UPLOAD_PATIENCE: Duration = Duration::from_secs(5);

/// The id of a topic, and the index of a partition.
pub(super) type Key = (TopicId, i32);

#[derive(Debug, Default)]
pub(super) struct Wanted {
    /// The topics with schemas, whose ends are read after all others.
    pub(super) last: BTreeSet<TopicId>,
}

#[derive(Debug, Default)]
pub(super) struct Cut {
    pub(super) ended_at: i64,
    /// The offsets of the partitions that could be read.
    pub(super) bounds: BTreeMap<Key, Bounds>,
    pub(super) unproved: Option<Unproved>,
    pub(super) next_producer_id: Option<i64>,
}

#[derive(Debug)]
pub(super) struct Unproved {
    pub(super) reason: String,
    /// The partitions whose transactions may be incomplete; `None` for all.
    pub(super) partitions: Option<BTreeSet<Key>>,
}

#[derive(Debug, Default)]
pub(super) struct Uploads {
    /// Finished segments of the leader's history with their usable offsets, in ascending order. There may be gaps.
    pub(super) spans: Vec<(Arc<RemoteSegment>, Range<i64>)>,
    /// Whether the leader lists its segments. Apache Kafka and earlier releases do not.
    pub(super) is_supported: bool,
}

/// Takes a cut of the topics of `state`, and updates its groups. A group that cannot be read stays as it is (B2).
pub(super) async fn take(
    admin: &Admin,
    state: &mut State,
    wanted: &Wanted,
    now: &dyn Fn() -> i64,
    problems: &mut Vec<Error>,
) -> Cut {
    let (before, reported) = (
        (state.groups.clone(), state.groups_listed_at),
        problems.len(),
    );
    let mut finished = Finished::read(admin, state).await;
    let mut cut = read_offsets(admin, state, wanted, now, problems).await;
    // The cut has found new share partitions, whose states must be older than it.
    if !finished.covers(state) {
        finished = Finished::read(admin, state).await;
        (state.groups, state.groups_listed_at) = before;
        problems.truncate(reported);
        cut = read_offsets(admin, state, wanted, now, problems).await;
    }
    let added = finished.add_to(state);
    problems.extend(
        added
            .context_at(admin, "read the state of a share group")
            .err(),
    );
    cut
}

async fn read_offsets(
    admin: &Admin,
    state: &mut State,
    wanted: &Wanted,
    now: &dyn Fn() -> i64,
    problems: &mut Vec<Error>,
) -> Cut {
    let request = request(state, wanted);
    let read = cut::take(admin, &request).await;
    let mut cut = Cut {
        ended_at: now(),
        ..Cut::default()
    };
    let mut read = match read.context_at(admin, "read the offsets of groups and partitions") {
        Ok(read) => read,
        Err(error) => {
            problems.push(error);
            let reason = "no offsets could be read".to_owned();
            cut.unproved = Some(Unproved {
                reason,
                partitions: None,
            });
            return cut;
        }
    };
    update_groups(admin, state, &request, &mut read, cut.ended_at, problems);
    for (partition, bounds) in read.bounds {
        match bounds.context_at(admin, format_args!("read the offsets of {partition}")) {
            Ok(it) => {
                let bounds = Bounds {
                    start: it.start,
                    end: it.end,
                    leader_epoch: it.leader_epoch,
                };
                cut.bounds
                    .extend(key_of(&request, &partition).map(|key| (key, bounds)));
            }
            Err(error) => problems.push(error),
        }
    }
    cut.next_producer_id = read.next_producer_id;
    cut.unproved = read.doubt.map(|Doubt { reason, partitions }| {
        let keys = BTreeSet::from_iter(
            partitions
                .iter()
                .flatten()
                .filter_map(|it| key_of(&request, it)),
        );
        Unproved {
            reason,
            partitions: Some(keys).filter(|it| !it.is_empty()),
        }
    });
    cut
}

fn request(state: &State, wanted: &Wanted) -> CutRequest {
    let topics = || state.topics.iter();
    let last = topics().filter(|it| wanted.last.contains(&it.id));
    CutRequest {
        topics: topics()
            .map(|it| {
                (
                    Arc::from(&*it.name),
                    (it.id, it.partitions.len().saturate()),
                )
            })
            .collect(),
        schema_topics: last.map(|it| Arc::from(&*it.name)).collect(),
        known_groups: state
            .groups
            .iter()
            .map(|it| (it.is_share, it.id.clone()))
            .collect(),
    }
}

fn key_of(request: &CutRequest, partition: &TopicPartition) -> Option<Key> {
    let (id, count) = request.topics.get(&partition.topic)?;
    (partition.partition.0 < *count).then_some((*id, partition.partition.0))
}

fn update_groups(
    admin: &Admin,
    state: &mut State,
    request: &CutRequest,
    read: &mut ClusterCut,
    read_at: i64,
    problems: &mut Vec<Error>,
) {
    let known = state.groups.drain(..);
    let mut groups = BTreeMap::from_iter(known.map(|it| ((it.is_share, it.id), it.offsets)));
    let listed = read.listing_error.take().map_or(Ok(()), Err);
    let mut is_complete = listed.is_ok();
    problems.extend(listed.context_at(admin, "list the groups").err());
    for (key, offsets) in std::mem::take(&mut read.groups) {
        match offsets.context_at(
            admin,
            format_args!("read the offsets of the group {}", Quoted(&key.1)),
        ) {
            Ok(mut offsets) => {
                // An unchanged group must have the same bytes in every backup.
                offsets.sort();
                let offsets = offsets.into_iter().filter_map(|(of, offset, metadata)| {
                    let (topic, partition) = key_of(request, &of)?;
                    Some(GroupOffset {
                        topic,
                        partition,
                        offset,
                        metadata,
                    })
                });
                groups.insert(
                    key,
                    Part {
                        read_at,
                        value: offsets.collect(),
                    },
                );
            }
            Err(error) => {
                is_complete &= groups.contains_key(&key);
                problems.push(error);
            }
        }
    }
    let groups = groups.into_iter().filter(|(_, it)| !it.value.is_empty());
    state.groups = groups
        .map(|((is_share, id), offsets)| Group {
            id,
            is_share,
            offsets,
        })
        .collect();
    if is_complete {
        state.groups_listed_at = Some(read_at);
    }
}

/// The remote segments within the wanted offsets. The leaders first upload tails that are too large to copy.
pub(super) async fn uploads(
    admin: &Admin,
    state: &State,
    wanted: &BTreeMap<Key, Range<i64>>,
) -> BTreeMap<Key, Result<Uploads, Error>> {
    let mut questions = BTreeMap::new();
    for topic in &state.topics {
        for (index, partition) in (0..).zip(&topic.partitions) {
            if let Some(offsets) = wanted.get(&(topic.id, index)) {
                let name = TopicPartition::new(&*topic.name, index);
                let question = UploadQuestion {
                    topic: topic.id,
                    partition: name.partition,
                    offsets: Offset(offsets.start)..Offset(offsets.end),
                    copied_end: Offset(partition.set.as_ref().map_or(0, |it| it.next_offset)),
                };
                questions.insert(name, question);
            }
        }
    }
    let mut answers = cut::uploads(admin, questions.clone(), UPLOAD_PATIENCE).await;
    let results = questions.into_iter().filter_map(|(name, question)| {
        let answer = match &mut answers {
            Ok(answers) => answers.remove(&name)?,
            Err(error) => Err(error.clone()),
        };
        let uploads = answer.map(|it| Uploads {
            spans: Vec::from_iter(
                it.spans
                    .into_iter()
                    .map(|it| (it.segment, it.offsets.start.0..it.offsets.end.0)),
            ),
            is_supported: it.is_supported,
        });
        let uploads = uploads.context_at(admin, format_args!("list the remote segments of {name}"));
        Some(((question.topic, name.partition.0), uploads))
    });
    results.collect()
}
