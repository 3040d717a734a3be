//! [`Marks`]: collects the marks of a new backup.
//!
//! A loss that the brokers have recorded is marked until it is acknowledged, and in at least one backup. One that a round has
//! noticed is also marked until then, but at most as long as the last backup before it is kept. Any other mark is found anew in
//! each round, and keeps its first time and its last good backup from the round before.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use ottla_types::{
    TopicId,
    loss::{Loss, cause},
    system_topics::RESTORE_IN_PROGRESS,
};

use super::{Key, cut::Unproved, partition::Status};
use crate::state::{Mark, MarkKind, Partition, State, Topic};

/// The start of the detail of a loss that the brokers have recorded.
const RECORDED: &str = "the brokers have lost ";
/// The detail of a backup for which the recorded losses could not be read.
pub(super) const UNREAD_SETTINGS: &str = "the cluster's settings could not be read";

pub(super) struct Marks<'a> {
    previous: &'a State,
    /// The marks of the previous backup other than losses, for the cluster and for each topic that it had.
    earlier: BTreeMap<Option<TopicId>, Vec<&'a Mark>>,
    /// The times of the backups in the bucket, in ascending order.
    kept: &'a [i64],
    time: i64,
    all: Vec<Mark>,
    /// The cluster's records of losses, if they could be read.
    pub(super) losses: Option<Vec<Loss>>,
    /// The records from before and after each copy of this round.
    around_copies: Vec<Loss>,
}

impl<'a> Marks<'a> {
    pub(super) fn new(previous: &'a State, kept: &'a [i64], time: i64) -> Self {
        let subjects = previous.topics.iter().map(|it| Some(it.id)).chain([None]);
        let mut earlier = BTreeMap::from_iter(subjects.map(|it| (it, Vec::new())));
        let mut all = Vec::new();
        for mark in &previous.marks {
            if mark.kind != MarkKind::RecordsLost {
                earlier.entry(mark.topic).or_default().push(mark);
            } else {
                // If somebody has deleted the last good backup, an older one still has some of the records.
                let limit = mark.last_good.unwrap_or(i64::MIN);
                let last_good = kept.iter().rev().copied().find(|it| *it <= limit);
                let stays = last_good.is_some() || mark.detail.starts_with(RECORDED);
                all.extend(stays.then(|| Mark {
                    last_good,
                    ..mark.clone()
                }));
            }
        }
        Self {
            previous,
            earlier,
            kept,
            time,
            all,
            losses: None,
            around_copies: Vec::new(),
        }
    }

    pub(super) fn add(
        &mut self,
        kind: MarkKind,
        topic: Option<TopicId>,
        partition: Option<i32>,
        detail: &str,
    ) {
        let known = self.earlier.get(&topic);
        let is_kept = |time: &i64| self.kept.binary_search(time).is_ok();
        // The previous state may have taken the topic from an earlier one, as after an undelete.
        let read = topic.and_then(|it| self.previous.topic(it)?.settings.as_ref());
        let read_at = read.map(|it| it.read_at).filter(is_kept);
        let time = read_at.unwrap_or(self.previous.time);
        let previous = known.and(Some(time)).filter(is_kept);
        // An unproved cut has all records, and in a mixed cluster every backup may have one.
        let related = known.into_iter().flatten().filter(|it| {
            (it.kind == MarkKind::UnprovedCut) == (kind == MarkKind::UnprovedCut)
                && it.partition.zip(partition).is_none_or(|(a, b)| a == b)
        });
        let same = related.clone().filter(|it| it.kind == kind);
        let last_good = related
            .map(|it| it.last_good)
            .min()
            .unwrap_or(previous)
            .filter(is_kept);
        self.all.push(Mark {
            kind,
            topic,
            partition,
            since: same.map(|it| it.since).fold(self.time, i64::min),
            last_good: match kind {
                // Without a good backup, a stale or partial one is the best source of the lost records.
                MarkKind::RecordsLost => last_good.or(previous),
                MarkKind::UnfinishedRestore => None,
                _ => last_good,
            },
            detail: detail.to_owned(),
        });
    }

    /// Notes a copy, after which the cluster had these `losses`. They are marked even if they are withdrawn within this round, so
    /// that the next one copies their offsets again.
    pub(super) fn note_copy(&mut self, losses: Vec<Loss>) {
        let before = self.losses.iter().flatten().cloned();
        self.around_copies.extend(before.chain(losses));
    }

    /// Whether a mark with this text was added after `time`.
    pub(super) fn has_since(&self, detail: &str, time: i64) -> bool {
        self.all
            .iter()
            .any(|it| it.since > time && it.detail == detail)
    }

    /// Marks a link's copy that has transactions.
    pub(super) fn add_copy(&mut self, topic: TopicId) {
        self.all.push(Mark {
            kind: MarkKind::UnprovedCut,
            topic: Some(topic),
            partition: None,
            since: self.time,
            last_good: None,
            detail: Mark::OF_COPY.to_owned(),
        });
    }

    pub(super) fn add_unproved(&mut self, unproved: &Unproved) {
        let topics = match &unproved.partitions {
            Some(partitions) => partitions.iter().map(|it| Some(it.0)).collect(),
            None => BTreeSet::from([None]),
        };
        for topic in topics {
            self.add(MarkKind::UnprovedCut, topic, None, &unproved.reason);
        }
    }

    /// Adds the marks that follow from the parts of `state`, and returns all.
    pub(super) fn finish(mut self, state: &State, statuses: &BTreeMap<Key, Status>) -> Vec<Mark> {
        let offsets = state.groups.iter().map(|it| it.offsets.read_at);
        for (part, read_at) in [
            ("the ACLs", state.acls.as_ref().map(|it| it.read_at)),
            ("the quotas", state.quotas.as_ref().map(|it| it.read_at)),
            (
                "the offsets of some groups",
                state.groups_listed_at.map(|it| offsets.fold(it, i64::min)),
            ),
            (
                "the settings of groups",
                state.group_settings.as_ref().map(|it| it.read_at),
            ),
        ] {
            self.add_if_unread(None, part, read_at);
        }
        for topic in &state.topics {
            let read_at = topic.settings.as_ref().map(|it| it.read_at);
            self.add_if_unread(Some(topic.id), "the settings", read_at);
            self.add_partitions(topic, statuses);
        }
        self.add_restores(state);
        self.follow_losses(state);
        let topics = BTreeSet::from_iter(state.topics.iter().map(|it| it.id));
        self.all
            .retain(|it| it.topic.is_none_or(|id| topics.contains(&id)));
        self.all
    }

    /// The offsets of the losses that the previous backup has marked, and that the brokers have withdrawn since.
    pub(super) fn withdrawn(&self) -> Vec<(Key, Range<i64>)> {
        let Some(losses) = &self.losses else {
            return Vec::new();
        };
        let keys = losses
            .iter()
            .map(|it| (it.id.0, it.id.1.0, it.start.0, it.end.0));
        let recorded = BTreeSet::from_iter(keys);
        let marked = self.previous.marks.iter().filter_map(|mark| {
            let (key, offsets) = (mark.topic.zip(mark.partition)?, recorded_offsets(mark)?);
            let is_recorded = recorded.contains(&(key.0, key.1, offsets.start, offsets.end));
            (!is_recorded).then_some((key, offsets))
        });
        marked.collect()
    }

    /// Marks the open losses, and drops the earlier marks that are acknowledged.
    fn follow_losses(&mut self, state: &State) {
        let Some(losses) = self.losses.take() else {
            return;
        };
        let losses = Loss::all(losses.iter().chain(&self.around_copies).map(Loss::key));
        let (mut open, acknowledged): (Vec<_>, Vec<_>) =
            losses.into_iter().partition(Loss::is_open);
        open.extend(acknowledged.iter().filter(|it| self.is_due(it)).cloned());
        self.all.retain(|mark| {
            let is_earlier = mark.kind == MarkKind::RecordsLost && mark.since < self.time;
            !(mark.detail.starts_with(RECORDED)
                || is_earlier && acknowledged.iter().any(|it| covers(it, mark)))
        });
        // Late records were never in this cluster, so its restore points lack nothing.
        for loss in open.into_iter().filter(|it| it.cause != cause::LATE) {
            let (topic, index) = loss.id;
            let protected = state.topic(topic).filter(|it| !it.is_unprotected());
            let partition =
                protected.and_then(|it| it.partitions.get(usize::try_from(index.0).ok()?));
            let is_before =
                |time: &i64| partition.is_some_and(|it| (it.seen_at..loss.time.0).contains(time));
            let detail = format!("{RECORDED}{loss}");
            let was_copied = self.was_copied(&loss);
            self.all.push(Mark {
                kind: MarkKind::RecordsLost,
                topic: Some(topic),
                partition: Some(index.0),
                since: loss.time.0,
                last_good: self
                    .kept
                    .iter()
                    .copied()
                    .rfind(is_before)
                    .filter(|_| was_copied),
                detail,
            });
        }
    }

    /// Whether an acknowledged loss was open at the time of this backup, or has begun and ended since the losses were last read.
    fn is_due(&self, loss: &Loss) -> bool {
        let unread = self
            .previous
            .marks
            .iter()
            .find(|it| it.detail == UNREAD_SETTINGS);
        let read_at = unread.map_or(self.previous.time, |it| it.last_good.unwrap_or(it.since));
        let ended = loss
            .acknowledged
            .map_or(loss.time.0, |it| it.0.max(loss.time.0));
        let is_missed = ended > read_at && self.previous_mark(loss).is_none();
        loss.cause != cause::BACKUP
            && self.previous.topic(loss.id.0).is_some()
            && (ended > self.time || is_missed)
    }

    fn previous_mark(&self, loss: &Loss) -> Option<&Mark> {
        let ((topic, index), detail) = (loss.id, format!("{RECORDED}{loss}"));
        let mut marks = self.previous.marks.iter();
        marks.find(|it| {
            (it.topic, it.partition) == (Some(topic), Some(index.0)) && it.detail == detail
        })
    }

    /// Whether the backup had offsets of a loss when it first saw its record.
    fn was_copied(&self, loss: &Loss) -> bool {
        let (topic, index) = loss.id;
        if let Some(earlier) = self.previous_mark(loss) {
            return earlier.last_good.is_some();
        }
        let partition = self
            .previous
            .topic(topic)
            .and_then(|it| it.partitions.get(usize::try_from(index.0).ok()?));
        partition.is_some_and(|it| {
            let chunks = it
                .set
                .iter()
                .flat_map(|it| &it.chunks)
                .map(|it| it.start..it.end);
            let mut all = chunks.chain(it.segments.iter().map(|it| it.start..it.end));
            all.any(|it| it.start < loss.end.0 && loss.start.0 < it.end)
        })
    }

    fn add_if_unread(&mut self, topic: Option<TopicId>, part: &str, read_at: Option<i64>) {
        if read_at < Some(self.time) {
            let kind = read_at.map_or(MarkKind::Incomplete, |_| MarkKind::Stale);
            self.add(kind, topic, None, &format!("{part} could not be read"));
        }
    }

    /// Marks the partitions that are not exact. A fault that all of them share becomes one mark for the topic.
    fn add_partitions(&mut self, topic: &Topic, statuses: &BTreeMap<Key, Status>) {
        let faults = (0..).zip(&topic.partitions).map(|(index, partition)| {
            let status = statuses.get(&(topic.id, index));
            fault(partition, status.copied().unwrap_or(Status::Unread))
        });
        let faults = Vec::from_iter(faults);
        if let [first @ Some((kind, detail)), _, ..] = faults.as_slice()
            && faults.iter().all(|it| it == first)
        {
            return self.add(*kind, Some(topic.id), None, detail);
        }
        for (index, fault) in (0..).zip(faults) {
            if let Some((kind, detail)) = fault {
                self.add(kind, Some(topic.id), Some(index), detail);
            }
        }
    }

    /// Marks the topics that are being restored. A restore creates all topics first, so while they are empty, some may be missing.
    fn add_restores(&mut self, state: &State) {
        let closed = state.topics.iter().filter(|topic| {
            let settings = topic.settings.as_ref();
            settings.is_some_and(|it| it.value.is_on(RESTORE_IN_PROGRESS))
        });
        let partitions = closed.clone().flat_map(|it| &it.partitions);
        let detail = if partitions
            .flat_map(|it| &it.bounds)
            .all(|it| it.value.end == 0)
        {
            "its restore had only begun, and may not have created all other topics"
        } else {
            "its restore had not finished"
        };
        for topic in closed {
            self.add(MarkKind::UnfinishedRestore, Some(topic.id), None, detail);
        }
    }
}

/// The offsets in the mark of a recorded loss, if it has an end.
fn recorded_offsets(mark: &Mark) -> Option<Range<i64>> {
    let (text, _) = mark.detail.strip_prefix(RECORDED)?.split_once(" (")?;
    let (first, last) = match text.strip_prefix("offset ") {
        Some(only) => (only, only),
        None => text.strip_prefix("offsets ")?.split_once(" to ")?,
    };
    Some(first.parse().ok()?..last.parse::<i64>().ok()?.checked_add(1)?)
}

/// Whether a record stands for the loss that a round has marked.
fn covers(loss: &Loss, mark: &Mark) -> bool {
    let (topic, index) = loss.id;
    if loss.cause == cause::BACKUP {
        return mark.since <= loss.time.0 && (topic == TopicId::ZERO || mark.topic == Some(topic));
    }
    (mark.topic, mark.partition) == (Some(topic), Some(index.0))
        && loss.reuses_offsets()
        && mark.last_good <= Some(loss.time.0)
}

const fn fault(partition: &Partition, status: Status) -> Option<(MarkKind, &'static str)> {
    Some(match status {
        Status::Exact => return None,
        Status::Unread if partition.bounds.is_some() => {
            (MarkKind::Stale, "the log could not be read")
        }
        Status::Unread => (MarkKind::Incomplete, "the log could not be read"),
        Status::Partial => (MarkKind::Incomplete, "not all records were copied"),
        Status::MayLackValues => (
            MarkKind::Incomplete,
            "compaction may have removed values before they were copied",
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{full_state, id};

    /// The next backup after `previous`, with a new mark of this kind for one partition.
    fn next(previous: &State, kept: &[i64], kind: Option<MarkKind>) -> State {
        let time = previous.time + 1;
        let mut marks = Marks::new(previous, kept, time);
        if let Some(kind) = kind {
            marks.add(kind, Some(id(1)), Some(0), "x");
        }
        State {
            time,
            marks: marks.all,
            ..previous.clone()
        }
    }

    #[test]
    fn a_withdrawn_loss_is_noticed_after_a_round_that_could_not_read_the_losses() {
        use ottla_types::{LeaderEpoch, Offset, PartitionIndex, WallMs};
        for end in [6, 9] {
            let (key, offsets) = ((id(1), PartitionIndex(0)), Offset(5)..Offset(end));
            let loss = Loss::new(key, offsets, LeaderEpoch(0), cause::MISSING, WallMs(1));
            let mut state = State {
                marks: Vec::new(),
                ..full_state()
            };
            let mut marks = Marks::new(&state, &[], 2);
            marks.losses = Some(vec![loss.clone()]);
            marks.follow_losses(&state);
            state.marks = marks.all;
            let state = next(&state, &[], None);
            let mut marks = Marks::new(&state, &[], 4);
            assert_eq!(marks.withdrawn(), []);
            marks.losses = Some(vec![loss.with_acknowledgement(Some(WallMs(3)))]);
            assert_eq!(marks.withdrawn(), []);
            marks.losses = Some(Vec::new());
            assert_eq!(marks.withdrawn(), [((id(1), 0), 5..end)]);
        }
    }

    #[test]
    fn a_loss_that_begins_and_ends_between_two_backups_is_marked_once() {
        use ottla_types::{LeaderEpoch, Offset, PartitionIndex, WallMs};
        let (key, offsets) = ((id(1), PartitionIndex(0)), Offset(5)..Offset(9));
        let open = Loss::new(key, offsets, LeaderEpoch(0), cause::MISSING, WallMs(12));
        let acknowledged = open.with_acknowledgement(Some(WallMs(15)));
        // The numbers of marks and of withdrawn losses in three rounds. Only the first one finds `during` after its copy.
        let rounds = |recorded: &[Loss], during: &[Loss]| {
            let mut state = State {
                time: 10,
                marks: Vec::new(),
                ..full_state()
            };
            [(20, during), (30, &[]), (40, &[])].map(|(time, during)| {
                let mut marks = Marks::new(&state, &[], time);
                marks.losses = Some(recorded.to_vec());
                let withdrawn = marks.withdrawn().len();
                marks.note_copy(during.to_vec());
                marks.follow_losses(&state);
                (state.marks, state.time) = (marks.all, time);
                (state.marks.len(), withdrawn)
            })
        };
        assert_eq!(rounds(&[acknowledged], &[]), [(1, 0), (0, 0), (0, 0)]);
        assert_eq!(rounds(&[], &[open]), [(1, 0), (0, 1), (0, 0)]);
    }

    #[test]
    fn a_loss_names_the_backup_before_the_outage_for_as_long_as_that_is_kept() {
        let seen = |state: &State| {
            Vec::from_iter(
                state
                    .marks
                    .iter()
                    .map(|it| (it.kind, it.since, it.last_good)),
            )
        };
        let kept = [1, 2, 3, 4, 5];
        let mut state = State {
            time: 2,
            marks: Vec::new(),
            ..full_state()
        };
        for _ in 0..2 {
            state = next(&state, &kept, Some(MarkKind::Stale));
            assert_eq!(seen(&state), [(MarkKind::Stale, 3, Some(2))]);
        }
        assert_eq!(seen(&next(&state, &kept, None)), []);
        state = next(&state, &kept, Some(MarkKind::RecordsLost));
        assert_eq!(
            seen(&next(&state, &kept, None)),
            [(MarkKind::RecordsLost, 5, Some(2))]
        );
        assert_eq!(
            seen(&next(&state, &[1, 5], None)),
            [(MarkKind::RecordsLost, 5, Some(1))]
        );
        assert_eq!(seen(&next(&state, &[5], None)), []);
    }
}
