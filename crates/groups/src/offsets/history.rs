//! The recent movement of a committed offset, from which clients judge the status of its group.
//!
//! The history is made of the stored commit times, so loading the log rebuilds as much of it as compaction has left.
//! `docs/develop/decisions/0014-group-status.md` has the layout of the tagged field.

use ottla_protocol::messages::offset_fetch_response::OffsetFetchResponseTopics;
use ottla_types::{WallMs, extensions::tags};

use super::{CommittedOffset, Offsets};

/// The least time between two samples, and their number. Together they cover more than ten minutes.
const STEP_MS: i64 = 150_000;
const MAX_SAMPLES: usize = 6;
const VERSION: i64 = 0;
/// The time after which any step replaces the largest one.
const STRIDE_MS: i64 = 600_000;

/// A commit that has changed the offset.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Move {
    time: i64,
    offset: i64,
}

/// The largest recent step from one commit to the next. A consumer that skips deleted records crosses them in one step.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Stride {
    from: i64,
    to: Move,
}

/// The moves since the last rewind. An offset that never moves allocates nothing.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct History {
    samples: Vec<Move>,
    last: Option<Move>,
    stride: Option<Box<Stride>>,
}

impl History {
    /// Notes a commit, or the deletion of the offset.
    pub(super) fn note(&mut self, value: Option<&CommittedOffset>) {
        let next = value.map(|it| Move {
            time: it.commit_timestamp,
            offset: it.offset,
        });
        match self.last.zip(next) {
            Some((last, next)) if next.offset == last.offset => return,
            Some((last, next)) if next.offset > last.offset => {
                self.sample(last);
                self.note_step(last.offset, next);
            }
            _ => *self = Self::default(),
        }
        self.last = next;
    }

    fn note_step(&mut self, from: i64, to: Move) {
        let step = Stride { from, to };
        let stride = &mut **self.stride.get_or_insert_with(|| Box::new(step));
        if to.offset.abs_diff(from) > stride.to.offset.abs_diff(stride.from)
            || to.time.saturating_sub(stride.to.time) >= STRIDE_MS
        {
            *stride = step;
        }
    }

    fn encode_stride(&self, now: WallMs) -> Option<Vec<u8>> {
        let Stride { from, to } = **self.stride.as_ref()?;
        let numbers = [now.0.saturating_sub(to.time).max(0), from, to.offset];
        Some(numbers.into_iter().flat_map(i64::to_be_bytes).collect())
    }

    fn sample(&mut self, last: Move) {
        if self
            .samples
            .last()
            .is_none_or(|it| last.time.abs_diff(it.time) >= STEP_MS.unsigned_abs())
        {
            if self.samples.len() == MAX_SAMPLES {
                self.samples.remove(0);
            }
            self.samples.push(last);
        }
    }

    fn encode(&self, now: WallMs, committed: &CommittedOffset) -> Vec<u8> {
        let age = |time: i64| now.0.saturating_sub(time).max(0);
        let moves = self
            .samples
            .iter()
            .chain(&self.last)
            .flat_map(|it| [age(it.time), it.offset]);
        let numbers = [VERSION, age(committed.commit_timestamp)]
            .into_iter()
            .chain(moves);
        numbers.flat_map(i64::to_be_bytes).collect()
    }
}

impl Offsets {
    /// Adds the history of each offset to an OffsetFetch response.
    pub(crate) fn add_histories(
        &self,
        now: WallMs,
        group: &str,
        topics: &mut [OffsetFetchResponseTopics<'_>],
    ) {
        for topic in topics {
            for partition in topic
                .partitions
                .iter_mut()
                .filter(|it| it.committed_offset >= 0)
            {
                if let Some(entry) = self.entry(group, &topic.name, partition.partition_index)
                    && let Some(committed) = entry.committed()
                {
                    partition
                        .unknown_tags
                        .push(tags::GROUP_STATUS, &entry.history.encode(now, committed));
                    if let Some(stride) = entry.history.encode_stride(now) {
                        partition.unknown_tags.push(tags::SKIPS, &stride);
                    }
                }
            }
        }
    }
}
