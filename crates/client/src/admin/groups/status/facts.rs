//! The histories that coordinators and leaders report. Times are ages in milliseconds, so clocks need not agree.
//!
//! `docs/develop/decisions/0014-group-status.md` has the layout of the tagged fields.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::TopicPartition;

const VERSION: i64 = 0;
/// The time after a leader's sample in which the records up to the next sample have arrived.
const ARRIVAL_STEP: i64 = 30_000;

#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) age: i64,
    pub(super) offset: i64,
}

/// A coordinator's facts about a group.
#[derive(Debug, Default)]
pub(super) struct Commits {
    pub(super) is_batch_job: bool,
    /// Whether the group has offsets in topics that the caller may not describe.
    pub(super) has_hidden_topics: bool,
    /// The time for which the group has had members without a break.
    pub(super) occupied: Option<i64>,
    pub(super) offsets: BTreeMap<TopicPartition, (i64, Option<Moves>)>,
}

/// The history of a committed offset.
#[derive(Debug)]
pub(super) struct Moves {
    /// The age of the last commit, which may have repeated the offset.
    pub(super) silence: i64,
    /// Some of the commits that have advanced the offset since its last rewind, the oldest first.
    pub(super) earlier: Vec<Sample>,
    /// The commit that has set the current offset.
    pub(super) last: Sample,
    /// The largest recent step from one commit to the next, with the age of the later one.
    pub(super) stride: Option<Span>,
}

/// A range of offsets, and the age of the event that concerns it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) age: i64,
    pub(super) from: i64,
    pub(super) to: i64,
}

impl Span {
    /// Reads a `SKIPS` field.
    pub(super) fn decode_all(bytes: &[u8]) -> Vec<Self> {
        let (numbers, _) = bytes.as_chunks::<8>();
        let spans = numbers.as_chunks::<3>().0.iter();
        let spans = spans.map(|it| it.map(i64::from_be_bytes));
        spans
            .map(|[age, from, to]| Self { age, from, to })
            .collect()
    }
}

/// A leader's facts about a partition.
#[derive(Debug, Default)]
pub(super) struct LogFacts {
    pub(super) start: i64,
    pub(super) arrivals: Option<Arrivals>,
    /// The offsets in the request whose next record the leader has seen in the log.
    certain: BTreeSet<i64>,
    /// For each offset in the request, whether a record at or after it was deleted.
    pub(super) deleted: BTreeMap<i64, Deleted>,
    /// The time since each share group last finished a record.
    pub(super) standstills: BTreeMap<String, i64>,
    /// The offsets that readers have recently found deleted.
    pub(super) skips: Vec<Span>,
}

/// Whether a record that a group would have received was deleted before the group committed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Deleted {
    Nothing,
    Record,
    Unknown,
}

impl LogFacts {
    /// `flags` has each offset in the request with its byte of `NEXT_RECORDS`.
    pub(super) fn new(
        start: i64,
        arrivals: Option<Arrivals>,
        flags: impl IntoIterator<Item = (i64, u8)>,
    ) -> Self {
        let mut facts = Self {
            start,
            arrivals,
            ..Self::default()
        };
        for (offset, flags) in flags {
            facts.certain.extend((flags & 1 != 0).then_some(offset));
            let deleted = match flags & 6 {
                2 => Deleted::Record,
                4 => Deleted::Nothing,
                _ => Deleted::Unknown,
            };
            facts.deleted.insert(offset, deleted);
        }
        facts
    }

    /// The number of deleted offsets that a group has crossed with `stride`. The group still stood before them when a reader
    /// found them deleted.
    pub(super) fn skipped_by(&self, stride: Span) -> Option<i64> {
        let is_crossed =
            |it: &&Span| it.age >= stride.age && (stride.from..stride.to).contains(&it.from);
        let crossed = self.skips.iter().filter(is_crossed);
        crossed
            .map(|it| it.to.min(stride.to).saturating_sub(it.from))
            .max()
    }

    pub(super) fn is_certain(&self, asked: i64) -> bool {
        self.certain.contains(&asked)
    }
}

/// The history of a log.
#[derive(Debug)]
pub(super) struct Arrivals {
    end: i64,
    pub(super) stable_end: i64,
    /// The age of the newest record by its timestamp.
    newest: Option<i64>,
    /// The time that the samples cover.
    pub(super) watched: i64,
    samples: Vec<Sample>,
    /// The next record from each offset in the request; `None` if only markers and aborted records follow.
    pub(super) unread: BTreeMap<i64, Option<Unread>>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Unread {
    pub(super) offset: i64,
    /// The age of the record by its timestamp.
    age: Option<i64>,
    /// The time until retention may delete the record.
    pub(super) time_left: Option<i64>,
}

/// The numbers of a field after its version, or `None` for another format.
fn numbers(bytes: &[u8]) -> Option<Vec<i64>> {
    let (chunks, rest) = bytes.as_chunks::<8>();
    let mut numbers = chunks.iter().map(|it| i64::from_be_bytes(*it));
    (rest.is_empty() && numbers.next() == Some(VERSION)).then(|| numbers.collect())
}

fn samples(numbers: &[i64]) -> Option<Vec<Sample>> {
    let (pairs, rest) = numbers.as_chunks::<2>();
    let samples = pairs.iter().map(|&[age, offset]| Sample {
        age: age.max(0),
        offset: offset.max(0),
    });
    rest.is_empty().then(|| samples.collect())
}

fn known(number: i64) -> Option<i64> {
    (number >= 0).then_some(number)
}

impl Moves {
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let numbers = numbers(bytes)?;
        let (&silence, rest) = numbers.split_first()?;
        let mut earlier = samples(rest)?;
        Some(Self {
            silence,
            last: earlier.pop()?,
            earlier,
            stride: None,
        })
    }

    /// The time that the history covers.
    pub(super) fn watched(&self) -> i64 {
        self.earlier.first().unwrap_or(&self.last).age
    }
}

impl Arrivals {
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let numbers = numbers(bytes)?;
        let (&[end, stable_end, newest, watched, count], rest) =
            numbers.split_first_chunk::<5>()?;
        let (sampled, rest) =
            rest.split_at_checked(usize::try_from(count).ok()?.checked_mul(2)?)?;
        let (answers, []) = rest.as_chunks::<4>() else {
            return None;
        };
        let unread = answers.iter().map(|&[asked, offset, age, left]| {
            (
                asked,
                known(offset).map(|offset| Unread {
                    offset,
                    age: known(age),
                    time_left: known(left),
                }),
            )
        });
        Some(Self {
            end: known(end)?,
            stable_end,
            newest: known(newest),
            watched: known(watched)?,
            samples: samples(sampled)?,
            unread: unread.collect(),
        })
    }

    /// The least time for which a record has been in the log, if the samples cover its arrival.
    pub(super) fn seen_wait(&self, unread: Unread) -> Option<i64> {
        let sample = self.samples.iter().rfind(|it| it.offset <= unread.offset)?;
        Some((sample.age - ARRIVAL_STEP).max(0))
    }

    /// Like [`Self::seen_wait`], and goes by the timestamp of an older record.
    pub(super) fn wait(&self, unread: Unread) -> i64 {
        self.seen_wait(unread)
            .unwrap_or_else(|| self.watched.max(unread.age.unwrap_or(0)))
    }

    pub(super) fn has_grown_within(&self, span: i64) -> bool {
        let sampled = self.samples.last().map(|it| it.age);
        sampled.into_iter().chain(self.newest).any(|age| age < span)
    }

    /// The least time for which the first record that arrived within the last `span` has been in the log.
    pub(super) fn oldest_within(&self, span: i64) -> Option<i64> {
        let sample = self.samples.iter().find(|it| it.age < span)?;
        Some((sample.age - ARRIVAL_STEP).max(0))
    }

    /// The estimated lag right after `commit`, if the samples reach back that far.
    pub(super) fn lag_at(&self, commit: Sample) -> Option<i64> {
        let later = self
            .samples
            .iter()
            .find(|it| it.age < commit.age)
            .map_or(self.end, |it| it.offset);
        let end = self
            .samples
            .iter()
            .rfind(|it| it.age >= commit.age)
            .map_or(later, |before| {
                let span = before.age.clamp(1, ARRIVAL_STEP);
                let passed = (before.age - commit.age).min(span);
                before
                    .offset
                    .saturating_add((later - before.offset).saturating_mul(passed) / span)
            });
        (commit.age <= self.watched).then(|| end.saturating_sub(commit.offset).max(0))
    }
}
