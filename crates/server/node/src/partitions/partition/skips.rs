//! The readers that came too late: retention or DeleteRecords had deleted the records that they asked for.
//!
//! A consumer then continues where `auto.offset.reset` says, and its next commit leaves no trace of the gap. So the leader
//! counts the offsets, logs them, and remembers them for `ottla health` and the status of groups.

use std::{ops::Range, sync::Arc, time::Duration};

use ottla_storage::broker::DeletedRecords;
use ottla_types::{
    Mono, Offset, Saturate,
    text::{Quoted, counted},
};
use parking_lot::Mutex;
use tracing::warn;

use super::Partition;
use crate::{
    health::{Problem, Severity},
    partitions::dropped_writes::bounded,
};

/// The time for which a skip is remembered.
const MEMORY: Duration = Duration::from_secs(3600);
/// The most skips that a partition remembers.
const MAX_SKIPS: usize = 32;

/// A reader that has asked for deleted records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Skipper {
    /// The consumer with this client id.
    Consumer(Box<str>),
    ShareGroup(Arc<str>),
    /// A reader that may have no interest in the records. The skip is a loss only for a group that stood at its offset.
    Casual,
}

impl Skipper {
    pub(crate) fn consumer(client_id: &str) -> Self {
        Self::Consumer(bounded(client_id).into())
    }
}

#[derive(Clone, Debug)]
struct Skip {
    reader: Skipper,
    at: Mono,
    offsets: Range<Offset>,
    /// The offsets in that range that the reader had not finished.
    count: i64,
}

/// The recent skips in a partition, the oldest first.
#[derive(Debug, Default)]
pub(super) struct Skips {
    all: Mutex<Vec<Skip>>,
    /// The last time at which a consumer fetched at offset 0, while the log still began there.
    read_at_zero: Mutex<Option<Mono>>,
}

impl Skips {
    fn recent(&self, now: Mono) -> Vec<Skip> {
        let mut all = self.all.lock();
        all.retain(|it| now < it.at + MEMORY);
        all.clone()
    }

    /// Returns the number of offsets that were not known yet. A reader may repeat its request.
    fn add(&self, skip: Skip) -> i64 {
        let mut all = self.all.lock();
        all.retain(|it| skip.at < it.at + MEMORY);
        let is_same =
            |it: &&mut Skip| it.reader == skip.reader && it.offsets.start == skip.offsets.start;
        if let Some(known) = all.iter_mut().find(is_same) {
            let added = (skip.count - known.count).max(0);
            known.offsets.end = known.offsets.end.max(skip.offsets.end);
            known.count += added;
            return added;
        }
        if all.len() == MAX_SKIPS {
            let casual = all.iter().position(|it| it.reader == Skipper::Casual);
            all.remove(casual.unwrap_or(0));
        }
        let count = skip.count;
        all.push(skip);
        count
    }
}

impl Partition {
    pub(crate) fn note_read_at_zero(&self, now: Mono) {
        *self.skips.read_at_zero.lock() = Some(now);
    }

    /// Whether a consumer that has been connected since `time` may have been reading at offset 0 before it was deleted.
    pub(crate) fn was_read_at_zero_since(&self, time: Mono) -> bool {
        *self.skips.read_at_zero.lock() >= Some(time)
    }

    /// Notes that `reader` stands at `from`, and has finished `finished` of the offsets between it and the log start. Does
    /// nothing unless this broker leads the partition and those offsets held records. It may read the log.
    #[cold]
    pub(crate) fn note_skip(&self, now: Mono, reader: Skipper, from: Offset, finished: i64) {
        let offsets = from..self.log().log_start_offset();
        let count = offsets.end.0.saturating_sub(from.0) - finished;
        if from < Offset(0) || count <= 0 || !self.is_led() {
            return;
        }
        match self.inspect_log(|log| log.deleted_records(from)) {
            Ok(DeletedRecords::Some) => {}
            Ok(DeletedRecords::None) => return,
            // A consumer that has read everything often stands before the last markers of the transactional producers.
            _ if count <= self.transactional_producers().max(1) => return,
            _ => {}
        }
        let skip = Skip {
            reader,
            at: now,
            offsets,
            count,
        };
        let text = self.describe_skip(&skip);
        let added = self.skips.add(skip);
        if let Some(text) = text.filter(|_| added > 0) {
            self.counters().skipped_offsets.add(added.saturate());
            warn!("{text}");
        }
    }

    fn transactional_producers(&self) -> i64 {
        let producers = self.log().producers().into_iter();
        producers
            .filter(|(_, it)| it.coordinator_epoch >= 0)
            .count()
            .saturate()
    }

    /// The time and the offsets of each recent skip.
    pub(crate) fn recent_skips(&self, now: Mono) -> Vec<(Mono, Range<Offset>)> {
        let skips = self.skips.recent(now).into_iter();
        skips.map(|it| (it.at, it.offsets)).collect()
    }

    /// A notice for each recent loss. The cause is a slow reader or a short retention, so the cluster stays healthy.
    pub(in crate::partitions) fn skip_notices(&self, now: Mono) -> impl Iterator<Item = Problem> {
        self.skips.recent(now).into_iter().filter_map(|skip| {
            let brief = "records were deleted before a consumer had read them";
            let problem = Problem::new(Severity::Notice, brief, self.describe_skip(&skip)?);
            Some(match &skip.reader {
                Skipper::ShareGroup(group) => problem.of_topic(self.topic()).of_group(group),
                Skipper::Consumer(_) | Skipper::Casual => problem.of_topic(self.topic()),
            })
        })
    }

    /// `None` if the skip is not known to be a loss.
    fn describe_skip(&self, skip: &Skip) -> Option<String> {
        let reader = match &skip.reader {
            Skipper::Consumer(id) => format!("The consumer with the client id {}", Quoted(id)),
            Skipper::ShareGroup(id) => format!("Share group {}", Quoted(id)),
            Skipper::Casual => return None,
        };
        Some(format!(
            "{reader} has missed {} of {} from offset {} on, because retention or DeleteRecords had moved the log start \
             to {}. Speed up the consumer, or keep the topic's records longer.",
            counted(skip.count, "offset"),
            self.name(),
            skip.offsets.start,
            skip.offsets.end
        ))
    }
}
