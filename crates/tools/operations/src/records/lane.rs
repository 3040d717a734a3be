//! The progress of a scan in one partition.
//!
//! Fetch only reads forward. To go backward, a lane reads a window of offsets that ends at its
//! position, and then moves the position to the window's start. The window grows where compaction
//! has left few records, and shrinks where records are large.

use std::{collections::VecDeque, ops::ControlFlow};

use ottla_records::{AnyBatch, Decompressor, any_batches};
use ottla_types::Saturate;
use tokio::time::Instant;

use super::{
    ahead::{Ahead, Shown},
    batches::{self, MAX_BATCH_BYTES, Transactions},
    decoding::Needed,
    problems::Problems,
    query::Seen,
    record::{Borrowed, Record, Transaction},
    selector::{Selection, Selector},
    source::{Fetched, Want},
    unexamined::{Runs, Unexamined},
};

const MAX_FETCH_BYTES: i32 = 2 << 20;
/// No further batch of a response is decoded after this many uncompressed bytes.
const MAX_DECODED_BYTES: usize = 8 << 20;

/// The order in which a scan returns records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// Oldest first.
    Forward,
    /// Newest first.
    Backward,
}

/// The offsets `low..high` of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Range {
    /// The index of the partition.
    pub partition: i32,
    /// The first offset.
    pub low: i64,
    /// The offset after the last one.
    pub high: i64,
    /// The last stable offset.
    pub stable: i64,
}

impl Range {
    /// The offsets `low..high` of a partition whose last stable offset is `stable`.
    pub const fn new(partition: i32, low: i64, high: i64, stable: i64) -> Self {
        Self {
            partition,
            low,
            high,
            stable,
        }
    }
}

/// The settings and counters that the lanes of a scan share.
pub(super) struct Shared {
    pub(super) direction: Direction,
    pub(super) selector: Selector,
    pub(super) uses_all_cores: bool,
    /// The schema for which a lane has stopped in the middle of a response.
    pub(super) needed: Option<Needed>,
    pub(super) shows_aborted: bool,
    /// The most records, and bytes, that a lane holds. It can always hold one record.
    pub(super) depth: usize,
    pub(super) lane_bytes: usize,
    pub(super) decompressor: Decompressor,
    /// Bytes decoded so far, after decompression.
    pub(super) bytes: u64,
    pub(super) problems: Problems,
    pub(super) seen: Seen,
    /// The unexamined records before those that the lanes hold.
    pub(super) unexamined: Unexamined,
    /// The end of the time budget; `None` if that is beyond the range of the clock.
    pub(super) deadline: Option<Instant>,
}

impl Shared {
    pub(super) fn is_late(&self) -> bool {
        self.deadline.is_some_and(|it| Instant::now() >= it)
    }

    fn shows(&self, transaction: Transaction) -> bool {
        transaction != Transaction::Aborted || self.shows_aborted
    }

    /// Selects the records of a response on all cores, if that is allowed and gains time.
    fn select_ahead(
        &mut self,
        want: Want,
        bytes: &[u8],
        aborted: &[(i64, i64)],
        offsets: std::ops::Range<i64>,
    ) -> Ahead<Selection> {
        if !self.uses_all_cores || !self.selector.is_costly() {
            return Ahead::default();
        }
        let mut transactions = Transactions::new(aborted, want.is_stable);
        let mut shown = Vec::new();
        // The lane reports a corrupt batch when it gets there.
        for batch in any_batches(bytes).map_while(Result::ok) {
            match transactions.outcome(&batch, &mut self.decompressor) {
                Ok(Some(transaction)) if self.shows(transaction) => {
                    shown.push(Shown { batch, transaction });
                }
                Ok(_) => {}
                Err(_) => break,
            }
        }
        (self.selector).select_ahead(&shown, want.partition, offsets, self.lane_bytes)
    }
}

/// Matching records in the order of their offsets.
#[derive(Default)]
struct Queue {
    records: VecDeque<Box<Record>>,
    bytes: usize,
}

impl Queue {
    fn push(&mut self, record: Box<Record>) {
        self.bytes += record.weight();
        self.records.push_back(record);
    }

    fn pop(&mut self, direction: Direction) -> Option<Box<Record>> {
        let record = match direction {
            Direction::Forward => self.records.pop_front(),
            Direction::Backward => self.records.pop_back(),
        }?;
        self.bytes -= record.weight();
        Some(record)
    }
}

/// The offsets from `low` up to the position of a backward lane.
struct Window {
    low: i64,
    /// The next offset to fetch.
    at: i64,
    found: Queue,
    unexamined: Runs,
    /// Whether `low` was raised because `found` was full.
    has_overflowed: bool,
    first_timestamp: Option<i64>,
    bytes: usize,
}

pub(super) struct Lane {
    /// The offsets that have not been examined yet.
    pub(super) rest: Range,
    ready: Queue,
    /// The unexamined records among the offsets that filled `ready`.
    unexamined: Runs,
    window: Option<Window>,
    span: i64,
    fetch_bytes: i32,
    /// The timestamp of the record that was examined last, in the direction of the scan.
    frontier: Option<i64>,
    pub(super) has_failed: bool,
    /// Errors since the last progress.
    pub(super) errors: u32,
    /// The round in which the lane last made progress.
    pub(super) served: u64,
}

impl Lane {
    pub(super) fn new(rest: Range, span: i64, fetch_bytes: i32) -> Self {
        Self {
            rest,
            ready: Queue::default(),
            unexamined: Runs::default(),
            window: None,
            span,
            fetch_bytes,
            frontier: None,
            has_failed: false,
            errors: 0,
            served: 0,
        }
    }

    /// Whether the lane needs a fetch before it can return a record.
    pub(super) fn is_hungry(&self) -> bool {
        self.ready.records.is_empty() && self.rest.low < self.rest.high && !self.has_failed
    }

    pub(super) fn head(&self, direction: Direction) -> Option<&Record> {
        let head = match direction {
            Direction::Forward => self.ready.records.front(),
            Direction::Backward => self.ready.records.back(),
        };
        head.map(Box::as_ref)
    }

    pub(super) const fn frontier(&self) -> Option<i64> {
        self.frontier
    }

    pub(super) fn pop(&mut self, direction: Direction) -> Option<Box<Record>> {
        self.ready.pop(direction)
    }

    pub(super) fn held_bytes(&self) -> usize {
        self.ready.bytes + self.window.as_ref().map_or(0, |it| it.found.bytes)
    }

    /// Whether the lane holds records that it cannot return before its next fetch.
    pub(super) fn is_in_window(&self) -> bool {
        (self.window.as_ref()).is_some_and(|it| !it.found.records.is_empty())
    }

    /// The boundary between the records that the lane has returned and all others.
    pub(super) fn position(&self, direction: Direction) -> i64 {
        let head = self.head(direction).map(|record| record.offset);
        match direction {
            Direction::Forward => head.unwrap_or(self.rest.low),
            Direction::Backward => head.map_or(self.rest.high, |offset| offset + 1),
        }
    }

    /// Adds the unexamined records that the lane holds and has passed.
    pub(super) fn count_unexamined(&self, direction: Direction, sum: &mut Unexamined) {
        let (runs, position) = (&self.unexamined, self.position(direction));
        match direction {
            Direction::Forward => sum.add(runs, 0..position),
            Direction::Backward => sum.add(runs, position..i64::MAX),
        }
    }

    pub(super) fn want(&self, direction: Direction) -> Want {
        let offset = match (direction, &self.window) {
            (Direction::Forward, _) => self.rest.low,
            (Direction::Backward, Some(window)) => window.at,
            (Direction::Backward, None) => {
                (self.rest.high.saturating_sub(self.span)).max(self.rest.low)
            }
        };
        Want {
            partition: self.rest.partition,
            offset,
            max_bytes: self.fetch_bytes,
            is_stable: offset < self.rest.stable,
        }
    }

    /// Takes the response to `want`, and says whether the lane has made progress.
    ///
    /// If it sets [`Shared::needed`], [`Self::resume`] takes the rest of the response.
    pub(super) fn take(&mut self, want: Want, fetched: &Fetched, shared: &mut Shared) -> bool {
        self.count_unexamined(shared.direction, &mut shared.unexamined);
        self.unexamined = Runs::default();
        if shared.direction == Direction::Backward && self.window.is_none() {
            self.window = Some(Window {
                low: want.offset,
                at: want.offset,
                found: Queue::default(),
                unexamined: Runs::default(),
                has_overflowed: false,
                first_timestamp: None,
                bytes: 0,
            });
        }
        self.resume(want, fetched, shared)
    }

    /// Takes the response to `want` from the lane's position on.
    pub(super) fn resume(&mut self, want: Want, fetched: &Fetched, shared: &mut Shared) -> bool {
        let reached = match fetched {
            Fetched::Batches { bytes, aborted } => self.decode(want, bytes, aborted, shared),
            Fetched::GapUntil(offset) => *offset,
            Fetched::DeletedUntil(start) => {
                let text = format!("Records before offset {start} were deleted during the read.");
                shared.problems.add(want.partition, text);
                self.rest.low = self.rest.low.max(*start).min(self.rest.high);
                self.window = None;
                return true;
            }
        };
        if shared.needed.is_some() {
            match &mut self.window {
                Some(window) => window.at = reached,
                None => self.rest.low = reached,
            }
            return true;
        }
        if reached <= want.offset {
            // The next batch is larger than the request allowed, or the response was full.
            self.fetch_bytes = self.fetch_bytes.saturating_mul(4).min(MAX_FETCH_BYTES);
            return false;
        }
        let reached = reached.min(self.rest.high);
        match shared.direction {
            Direction::Forward => self.rest.low = reached,
            Direction::Backward => self.move_window(want.offset, reached),
        }
        if self.is_hungry() {
            self.fetch_bytes = self.fetch_bytes.saturating_mul(2).min(MAX_FETCH_BYTES);
        }
        true
    }

    /// Continues after a fetch that covered the offsets `from..reached` of the window.
    fn move_window(&mut self, from: i64, reached: i64) {
        let Some(mut window) = self.window.take() else {
            return;
        };
        let (covered, left) = (reached - from, self.rest.high - reached);
        if left > covered.saturating_mul(4) {
            // The window would take many more fetches. Start again with a smaller one.
            self.span = covered.saturating_mul(2);
        } else if left > 0 {
            window.at = reached;
            self.window = Some(window);
        } else {
            let width = self.rest.high - window.low;
            let has_room = window.bytes < Saturate::<usize>::saturate(self.fetch_bytes) / 2;
            let grows = has_room && !window.has_overflowed;
            self.span = width.saturating_mul(if grows { 4 } else { 1 }).max(1);
            self.rest.high = window.low.max(self.rest.low);
            self.frontier = match window.found.records.front() {
                Some(first) if window.has_overflowed => Some(first.timestamp),
                _ => window.first_timestamp.or(self.frontier),
            };
            self.ready = window.found;
            self.unexamined = window.unexamined;
        }
    }

    /// Examines the batches in `bytes`, and returns the offset after the last examined record.
    fn decode(
        &mut self,
        want: Want,
        bytes: &[u8],
        aborted: &[(i64, i64)],
        shared: &mut Shared,
    ) -> i64 {
        let mut transactions = Transactions::new(aborted, want.is_stable);
        let start = self.want(shared.direction).offset;
        let mut ahead = shared.select_ahead(want, bytes, aborted, start..self.rest.high);
        let (mut reached, mut decoded) = (start, 0);
        for batch in any_batches(bytes) {
            let outcome = batch.and_then(|batch| {
                let outcome = transactions.outcome(&batch, &mut shared.decompressor)?;
                Ok((batch, outcome))
            });
            let (batch, outcome) = match outcome {
                Ok(known) => known,
                Err(error) => {
                    let text = format!("The log cannot be read from offset {reached}: {error}.");
                    shared.problems.add(want.partition, text);
                    self.has_failed = true;
                    break;
                }
            };
            if start > want.offset && batch.header().last_offset().0 < start {
                // The batch was examined before the lane stopped for a schema.
                continue;
            }
            if let AnyBatch::V2(batch) = &batch {
                let base = batch.base_offset().0;
                if base >= self.rest.high {
                    reached = self.rest.high;
                    break;
                }
                // The whole batch has arrived, so the window may as well begin where it does.
                if let Some(window) = &mut self.window
                    && window.low == reached
                    && window.bytes + decoded == 0
                    && base < reached
                {
                    window.low = base.max(self.rest.low);
                    reached = window.low;
                }
            }
            let (size, stopped_at) = match outcome.filter(|it| shared.shows(*it)) {
                Some(outcome) => self.examine(&batch, outcome, reached, &mut ahead, shared),
                None => (0, None),
            };
            decoded += size.max(batch.bytes().len());
            let next = batch.header().last_offset().0.saturating_add(1);
            reached = stopped_at.unwrap_or(next).max(reached);
            if stopped_at.is_some() || reached >= self.rest.high || decoded >= MAX_DECODED_BYTES {
                break;
            }
        }
        shared.bytes += Saturate::<u64>::saturate(decoded);
        if let Some(window) = &mut self.window {
            window.bytes += decoded;
        }
        reached
    }

    /// Examines the records of `batch` from offset `from`. Returns their size, and the offset at
    /// which to continue if the lane became full or needs a schema.
    fn examine(
        &mut self,
        batch: &AnyBatch<'_>,
        transaction: Transaction,
        from: i64,
        ahead: &mut Ahead<Selection>,
        shared: &mut Shared,
    ) -> (usize, Option<i64>) {
        let mut decompressor = std::mem::take(&mut shared.decompressor);
        let (mut size, mut stopped_at) = (0, None);
        let result = batches::for_each(batch, transaction, &mut decompressor, |record| {
            size += record.view.size_in_bytes;
            let offset = record.view.offset.0;
            if !(from..self.rest.high).contains(&offset) {
                return ControlFlow::Continue(());
            }
            let known = ahead.take(offset);
            shared.needed = match known {
                Some(_) => None,
                None => shared.selector.missing_schema(&record),
            };
            if shared.needed.is_some() {
                stopped_at = Some(offset);
            } else if !self.offer(record, known, shared) {
                stopped_at = Some(offset + 1);
            }
            stopped_at.map_or(ControlFlow::Continue(()), |_| ControlFlow::Break(()))
        });
        shared.decompressor = decompressor;
        if let Err(reason) = result {
            let last = batch.header().last_offset();
            let text = format!("The batch that ends at offset {last} was skipped: {reason}.");
            shared.problems.add(self.rest.partition, text);
            // The decompressor may have worked up to its limit.
            size = MAX_BATCH_BYTES;
        }
        (size, stopped_at)
    }

    /// Keeps `record` if it matches, and says whether the lane takes more. `known` is its result, if that was computed ahead.
    fn offer(
        &mut self,
        record: Borrowed<'_>,
        known: Option<Selection>,
        shared: &mut Shared,
    ) -> bool {
        let timestamp = record.view.timestamp;
        let select = || shared.selector.select(record, self.rest.partition);
        let Selection { copy, seen } = known.unwrap_or_else(select);
        shared.seen.add(seen);
        if let Err(reason) = copy {
            let window = self.window.as_mut().map(|it| &mut it.unexamined);
            let runs = window.unwrap_or(&mut self.unexamined);
            runs.push(record.view.offset.0, reason);
        }
        let kept = copy.unwrap_or_default();
        let has_time = !shared.selector.is_costly() || !shared.is_late();
        let Some(window) = &mut self.window else {
            self.frontier = Some(timestamp);
            kept.into_iter().for_each(|kept| self.ready.push(kept));
            let is_full =
                self.ready.records.len() >= shared.depth || self.ready.bytes >= shared.lane_bytes;
            return has_time && !is_full;
        };
        window.first_timestamp.get_or_insert(timestamp);
        kept.into_iter().for_each(|kept| window.found.push(kept));
        while window.found.records.len() > 1
            && (window.found.records.len() > shared.depth || window.found.bytes > shared.lane_bytes)
            && let Some(oldest) = window.found.pop(Direction::Forward)
        {
            window.low = oldest.offset + 1;
            window.has_overflowed = true;
        }
        has_time
    }
}
