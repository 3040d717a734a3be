//! [`Readers`]: recognizes sequential readers, and gives each a read-ahead window.
//!
//! A read does not say who makes it, so a reader is a series of reads that each continue the previous one. Its window
//! grows with the bytes that it has read, and all windows together fit into half of the cache.

use std::{ops::Range, time::Duration};

use tokio::time::Instant;

use super::cache::SegmentKey;
use crate::settings::MIB;

const MAX_WINDOW: u64 = 64 * MIB;
/// The window for each byte that was read in sequence. It bounds the downloads that are wasted when a reader stops.
const GROWTH: u64 = 4;
/// The requests into which a read-ahead divides its window. Fewer and larger ones cost less CPU time and money, but
/// stores limit the rate of each connection.
const REQUESTS_PER_WINDOW: u64 = 16;
/// The distance up to which a read continues another. A fetch begins at an index entry before its first batch.
const SLACK: u64 = MIB;
/// The time after which a reader has no share of the cache.
const IDLE: Duration = Duration::from_secs(10);
const MAX_READERS: usize = 1024;

struct Reader {
    segment: SegmentKey,
    next_segment: Option<SegmentKey>,
    /// From the start of the last read to the furthest end of a read.
    range: Range<u64>,
    /// The bytes read in sequence.
    bytes: u64,
    is_sequential: bool,
    last_read: Instant,
}

/// The read-ahead of one reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Window {
    /// The bytes after the read that should be downloaded.
    pub(super) bytes: u64,
    /// The reader's share of the cache. It is at least `bytes`.
    pub(super) share: u64,
    /// The size of a request.
    pub(super) request_bytes: u64,
}

#[derive(Default)]
pub(super) struct Readers(Vec<Reader>);

impl Readers {
    pub(super) fn note_read(
        &mut self,
        now: Instant,
        segment: SegmentKey,
        range: &Range<u64>,
        next_segment: Option<SegmentKey>,
        capacity: u64,
    ) -> Window {
        self.0.retain(|reader| now < reader.last_read + IDLE);
        let mut reader = Reader {
            segment,
            next_segment,
            range: range.clone(),
            bytes: range.end - range.start,
            is_sequential: false,
            last_read: now,
        };
        if let Some(index) = self
            .0
            .iter()
            .rposition(|it| it.is_continued_by(segment, range))
        {
            let previous = self.0.remove(index);
            let reached = if previous.segment == segment {
                previous.range.end
            } else {
                0
            };
            if previous.segment == segment {
                reader.next_segment = next_segment.or(previous.next_segment);
            }
            let advance = range.end.saturating_sub(reached.max(range.start));
            reader.range.end = range.end.max(reached);
            reader.bytes = previous.bytes.saturating_add(advance);
            reader.is_sequential = previous.is_sequential || advance > 0;
        } else if self.0.len() == MAX_READERS {
            self.0.remove(0);
        }
        let wanted = if reader.is_sequential {
            reader.bytes.saturating_mul(GROWTH)
        } else {
            0
        };
        let others = self.0.iter().filter(|it| it.is_sequential).count() as u64;
        self.0.push(reader);
        let share = capacity / 2 / (others + 1);
        let bytes = wanted.min(MAX_WINDOW).min(share);
        Window {
            bytes,
            share,
            request_bytes: bytes / REQUESTS_PER_WINDOW,
        }
    }

    /// Ends the read-ahead in a segment, so that a failing store does not get a window of requests for each read.
    pub(super) fn note_failure(&mut self, segment: SegmentKey) {
        self.0.retain(|reader| reader.segment != segment);
    }
}

impl Reader {
    fn is_continued_by(&self, segment: SegmentKey, range: &Range<u64>) -> bool {
        if segment == self.segment {
            range.start <= self.range.end + SLACK && range.start + SLACK >= self.range.start
        } else {
            self.next_segment == Some(segment) && range.start <= SLACK
        }
    }
}
