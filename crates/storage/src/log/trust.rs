//! The bytes of a segment that a fetch serves without a check: those that this process has recently written or checked,
//! for as long as they stay in the page cache.
//!
//! Each read of the segment's file first asks whether its bytes are cached. If they are not, nothing in the segment is
//! trusted any more, because the system also reads ahead.

use std::{
    io::{self, IoSlice},
    ops::Range,
    os::fd::BorrowedFd,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    time::Duration,
};

use ottla_types::{Mono, Saturate};
use parking_lot::Mutex;

use crate::fs::File;

/// The time for which a span is trusted.
const LIFETIME: Duration = Duration::from_secs(5 * 60);
/// A span grows only for this time, so each byte is trusted for at least four minutes.
const GROWTH: Duration = Duration::from_secs(60);
/// The most spans of a segment. The writer and each reader of old records need up to five.
const MOST_SPANS: usize = 32;
/// For this time after their append, bytes are taken to be in the page cache without asking.
const FRESH: Duration = Duration::from_millis(10);
const LARGEST_PAGE: u64 = 64 << 10;

/// What is known about the aborted transactions among some batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Aborts {
    None,
    /// This process has written their entries, which begin with this number in the segment's transaction index.
    From(usize),
    /// The index has to be compared with the markers.
    Unconfirmed,
}

/// The time of a read or an append, and the number of earlier truncations of the log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment {
    pub(super) now: Mono,
    pub(super) truncations: u64,
}

/// Whole batches.
#[derive(Debug)]
struct Span {
    bytes: Range<u64>,
    since: Moment,
    aborts: Aborts,
}

impl Span {
    fn is_younger(&self, age: Duration, at: Moment) -> bool {
        self.since.truncations == at.truncations && at.now.since(self.since.now) < age
    }
}

#[derive(Debug, Default)]
struct Spans {
    /// Oldest first.
    all: Vec<Span>,
    /// The time of the append at [`Trust::fresh_from`].
    fresh_since: Option<Mono>,
}

/// The trusted bytes of one segment.
#[derive(Debug, Default)]
pub(super) struct Trust {
    spans: Mutex<Spans>,
    /// No span ends after this position.
    end: AtomicU64,
    /// The bytes from this position on were written at most [`FRESH`] before the last append.
    fresh_from: AtomicU64,
    revocations: AtomicU64,
    /// The number of entries of the transaction index that may have come from the disk.
    cold_aborts: AtomicUsize,
}

/// The permission to serve some bytes unchecked, if it [still holds](Trust::holds) after they were read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Grant {
    revocations: u64,
    /// The first entry of the transaction index that may concern the bytes; `None` if there is none.
    pub(super) first_abort: Option<usize>,
}

impl Trust {
    /// To be called before an append at `position`. To complete a page that has left the cache, a write reads the disk.
    pub(super) fn prepare_append(&self, now: Mono, file: &dyn File, position: u64) {
        let mut spans = self.spans.lock();
        if spans.fresh_since.is_none_or(|it| now.since(it) >= FRESH) {
            spans.fresh_since = Some(now);
            drop(spans);
            self.fresh_from.store(position, Ordering::Release);
            self.watch(file, position, 0);
        }
    }

    /// Whether the bytes from `position` on were written just before the last append.
    pub(super) fn is_fresh(&self, position: u64) -> bool {
        position >= self.fresh_from.load(Ordering::Acquire)
    }

    /// Trusts batches that were just written or checked.
    pub(super) fn add(&self, at: Moment, bytes: Range<u64>, aborts: Aborts) {
        let spans = &mut self.spans.lock().all;
        if bytes.end > self.end.load(Ordering::Relaxed) {
            self.end.store(bytes.end, Ordering::Release);
        }
        let can_grow = |it: &&mut Span| {
            let is_alike = match (it.aborts, aborts) {
                (Aborts::From(first), Aborts::From(later)) => first <= later,
                (known, new) => known == new,
            };
            is_alike
                && (it.bytes.start..=it.bytes.end).contains(&bytes.start)
                && it.is_younger(GROWTH, at)
        };
        if let Some(span) = spans.iter_mut().rfind(can_grow) {
            span.bytes.end = span.bytes.end.max(bytes.end);
            return;
        }
        spans.retain(|it| at.now.since(it.since.now) < LIFETIME);
        if spans.len() == MOST_SPANS {
            // Scattered reads must not displace the long spans of the writer and of sequential readers.
            let len = |index: &usize| spans[*index].bytes.end - spans[*index].bytes.start;
            let shortest = (0..MOST_SPANS).min_by_key(len);
            spans.remove(shortest.unwrap_or_default());
        }
        spans.reserve_exact(1);
        spans.push(Span {
            bytes,
            since: at,
            aborts,
        });
    }

    /// A grant if all `bytes` are trusted. With `is_committed`, their aborted transactions must be known too.
    pub(super) fn grant(&self, at: Moment, bytes: Range<u64>, is_committed: bool) -> Option<Grant> {
        let spans = &self.spans.lock().all;
        let mut grant = Grant {
            revocations: self.revocations.load(Ordering::Acquire),
            first_abort: None,
        };
        let mut position = bytes.start;
        while position < bytes.end {
            let span = spans.iter().rfind(|it| {
                let are_aborts_known = || match it.aborts {
                    Aborts::None => true,
                    Aborts::From(first) => self.has_own_aborts_from(first),
                    Aborts::Unconfirmed => false,
                };
                it.bytes.contains(&position)
                    && it.is_younger(LIFETIME, at)
                    && (!is_committed || are_aborts_known())
            })?;
            if let Aborts::From(first) = span.aborts {
                grant.first_abort = Some(grant.first_abort.map_or(first, |it| it.min(first)));
            }
            position = span.bytes.end;
        }
        Some(grant)
    }

    /// Whether no read has gone to the disk since the grant was given.
    pub(super) fn holds(&self, grant: Grant) -> bool {
        self.revocations.load(Ordering::Acquire) == grant.revocations
    }

    /// To be called before these bytes of the segment's file are read or sent.
    pub(super) fn watch(&self, file: &dyn File, position: u64, len: u64) {
        let end = self.end.load(Ordering::Acquire);
        if end == 0 || position >= end + LARGEST_PAGE {
            return;
        }
        // A read after the trusted bytes may share a page with them.
        let start = position.min(end - 1);
        let len = position.saturating_add(len).clamp(start + 1, end) - start;
        if !file.is_cached(start, len) {
            let spans = &mut self.spans.lock().all;
            *spans = Vec::new();
            self.end.store(0, Ordering::Release);
            self.revocations.fetch_add(1, Ordering::AcqRel);
        }
    }

    /// To be called before a read or a write of the transaction index, whose file has `count` entries in `len` bytes.
    pub(super) fn watch_aborts(&self, file: &dyn File, count: usize, len: u64) {
        if self.cold_aborts.load(Ordering::Acquire) < count && !file.is_cached(0, len) {
            self.cold_aborts.fetch_max(count, Ordering::AcqRel);
        }
    }

    /// Whether no entry of the transaction index from the number `first` on has come from the disk.
    pub(super) fn has_own_aborts_from(&self, first: usize) -> bool {
        self.cold_aborts.load(Ordering::Acquire) <= first
    }
}

/// A segment's file, whose reads revoke the trust if they go to the disk.
#[derive(Debug)]
pub(super) struct WatchedFile {
    pub(super) file: Arc<dyn File>,
    pub(super) trust: Arc<Trust>,
}

#[deny(
    clippy::missing_trait_methods,
    reason = "a default would bypass the inner file"
)]
impl File for WatchedFile {
    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        self.trust.watch(&*self.file, offset, max.saturate());
        self.file.read_at(to, max, offset)
    }

    fn unwatched(&self) -> Option<&dyn File> {
        Some(&*self.file)
    }

    fn is_cached(&self, offset: u64, len: u64) -> bool {
        self.file.is_cached(offset, len)
    }

    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        self.file.write_at(parts, offset)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn is_empty(&self) -> io::Result<bool> {
        self.file.is_empty()
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn allocate(&self, offset: u64, len: u64) -> io::Result<()> {
        self.file.allocate(offset, len)
    }

    fn set_modified(&self, ms: i64) -> io::Result<()> {
        self.file.set_modified(ms)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn write_durably(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_durably(bytes, offset)
    }

    fn advise_unneeded(&self, offset: u64, len: u64) {
        self.file.advise_unneeded(offset, len);
    }

    fn begin_writing(&self, offset: u64, len: u64) {
        self.file.begin_writing(offset, len);
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        self.file.descriptor()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(seconds: u64, truncations: u64) -> Moment {
        let now = Mono(seconds * 1_000_000_000);
        Moment { now, truncations }
    }

    #[test]
    fn a_steady_writer_and_scattered_readers_need_few_spans() {
        let trust = Trust::default();
        for second in 1..1000 {
            let start = 1_000_000 + second * 100;
            trust.add(at(second, 0), start..start + 100, Aborts::From(0));
            if second % 60 > 2 {
                trust.add(at(second, 0), second * 10..second * 10 + 1, Aborts::None);
            }
            assert!(trust.spans.lock().all.len() <= MOST_SPANS);
            let oldest = 1_000_000 + second.saturating_sub(239).max(1) * 100;
            assert!(
                trust
                    .grant(at(second, 0), oldest..start + 100, true)
                    .is_some()
            );
        }
    }

    #[test]
    fn a_gap_or_a_truncation_prevents_a_grant() {
        let trust = Trust::default();
        trust.add(at(0, 0), 0..10, Aborts::None);
        trust.add(at(0, 0), 11..20, Aborts::None);
        assert!(trust.grant(at(0, 0), 0..10, true).is_some());
        assert!(trust.grant(at(0, 0), 0..20, true).is_none());
        assert!(trust.grant(at(0, 1), 0..10, true).is_none());
    }
}
