//! Does the costly work for the records of a response on all cores, before they are read in order.
//!
//! The reader takes each record's result, and does the work itself where there is none. So the threads may stop at any record,
//! and the reader's output does not depend on them.

use std::{
    collections::VecDeque,
    num::NonZero,
    ops::{ControlFlow, Range},
    panic,
    sync::LazyLock,
    thread,
};

use ottla_client::PartitionBatches;
use ottla_records::{AnyBatch, Decompressor, OutputLimit};
use ottla_types::Saturate;

use super::{
    batches::{self, MAX_BATCH_BYTES},
    record::{Borrowed, Transaction, decoding_weight},
};
use crate::schemas::{Decoder, Decoding, Part};

const MAX_THREADS: usize = 8;
/// A thread starts in about the time that it needs for this many bytes of batches.
const MIN_BYTES_PER_THREAD: usize = 16 << 10;
/// The most that the threads together read of one response, after decompression, and the most that their results weigh.
pub(super) const MAX_BYTES: usize = 8 << 20;

static CORES: LazyLock<usize> =
    LazyLock::new(|| thread::available_parallelism().map_or(1, NonZero::get));

/// The results for some records of a partition.
#[derive(Debug)]
pub struct Ahead<T> {
    /// The results of each thread, in the order of their offsets.
    shares: VecDeque<VecDeque<Entry<T>>>,
}

#[derive(Debug)]
struct Entry<T> {
    offset: i64,
    result: T,
}

/// The result for a record, and the bytes of memory that it owns.
pub(super) struct Weighed<T> {
    pub(super) result: T,
    pub(super) weight: usize,
}

/// A batch whose records are shown.
pub(super) struct Shown<'a> {
    pub(super) batch: AnyBatch<'a>,
    pub(super) transaction: Transaction,
}

impl<T> Default for Ahead<T> {
    fn default() -> Self {
        Self {
            shares: VecDeque::new(),
        }
    }
}

impl Ahead<Decoding> {
    /// Decodes the values before the offset `end`, as far as their schemas have been loaded.
    pub fn values(fetched: &PartitionBatches, end: i64, decoder: &Decoder) -> Self {
        // The reader reports a corrupt batch when it gets there.
        let batches = fetched.batches().map_while(Result::ok);
        let batches = Vec::from_iter(batches.filter_map(|(batch, is_shown)| {
            let transaction = Transaction::None;
            is_shown.then_some(Shown { batch, transaction })
        }));
        Self::compute(&batches, fetched.from()..end, MAX_BYTES, |record| {
            let result = decoder.decode_loaded(Part::Value, &record.view)?;
            let weight = decoding_weight(&result);
            Some(Weighed { result, weight })
        })
    }
}

impl<T: Send> Ahead<T> {
    /// Calls `work` for the records at `offsets`. A thread stops if that returns `None`, or at its share of `max_weight`.
    pub(super) fn compute(
        batches: &[Shown<'_>],
        offsets: Range<i64>,
        max_weight: usize,
        work: impl Fn(Borrowed<'_>) -> Option<Weighed<T>> + Sync,
    ) -> Self {
        let bytes: usize = batches.iter().map(|it| it.batch.bytes().len()).sum();
        let threads = CORES.min(MAX_THREADS).min(bytes / MIN_BYTES_PER_THREAD);
        let last = batches.last().map(|it| it.batch.header().last_offset().0);
        let Some(last) = last.filter(|_| threads > 1) else {
            return Self::default();
        };
        let end = offsets.end.min(last.saturating_add(1));
        let width = end.saturating_sub(offsets.start) / Saturate::<i64>::saturate(threads) + 1;
        let share = |index: usize| {
            let start = offsets
                .start
                .saturating_add(width.saturating_mul(index.saturate()));
            let limits = Limits {
                offsets: start..end.min(start.saturating_add(width)),
                bytes: MAX_BYTES / threads,
                weight: max_weight / threads,
            };
            work_through(batches, limits, &work)
        };
        thread::scope(|scope| {
            // The reader does the share of a thread that the system refuses to start.
            let others = Vec::from_iter((1..threads).flat_map(|index| {
                thread::Builder::new().spawn_scoped(scope, move || share(index))
            }));
            let mut shares = VecDeque::from([share(0)]);
            for other in others {
                shares.push_back(other.join().unwrap_or_else(|it| panic::resume_unwind(it)));
            }
            Self { shares }
        })
    }

    /// The result for the record at `offset`. Those of earlier records are dropped.
    pub fn take(&mut self, offset: i64) -> Option<T> {
        while let Some(share) = self.shares.front_mut() {
            while let Some(entry) = share.pop_front_if(|it| it.offset <= offset) {
                if entry.offset == offset {
                    return Some(entry.result);
                }
            }
            self.shares.pop_front_if(|it| it.is_empty())?;
        }
        None
    }
}

/// The part of a response that is left for one thread.
struct Limits {
    offsets: Range<i64>,
    bytes: usize,
    weight: usize,
}

fn work_through<T>(
    batches: &[Shown<'_>],
    mut left: Limits,
    work: &impl Fn(Borrowed<'_>) -> Option<Weighed<T>>,
) -> VecDeque<Entry<T>> {
    let mut entries = VecDeque::new();
    let mut decompressor = Decompressor::with_limit(OutputLimit(MAX_BATCH_BYTES));
    for Shown { batch, transaction } in batches {
        if batch.header().last_offset().0 < left.offsets.start {
            continue;
        }
        let read = batches::for_each(batch, *transaction, &mut decompressor, |record| {
            let offset = record.view.offset.0;
            if offset < left.offsets.start {
                return ControlFlow::Continue(());
            }
            let has_room = offset < left.offsets.end && left.bytes > 0 && left.weight > 0;
            let Some(Weighed { result, weight }) = has_room.then(|| work(record)).flatten() else {
                return ControlFlow::Break(());
            };
            entries.push_back(Entry { offset, result });
            left.offsets.start = offset + 1;
            left.bytes = left.bytes.saturating_sub(record.view.size_in_bytes);
            left.weight = left.weight.saturating_sub(weight);
            ControlFlow::Continue(())
        });
        // The reader reports a corrupt batch when it gets there.
        if read != Ok(ControlFlow::Continue(())) {
            break;
        }
    }
    entries
}
