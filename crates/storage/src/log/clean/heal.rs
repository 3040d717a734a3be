//! Healing: the removal of the empty batches that Apache Kafka would not have written.
//!
//! Earlier releases ended each compacted segment with a batch, if need be an empty one, and several clients cannot read past
//! it. Replication and repairs copy such batches. A compaction removes them, but an idle log is never compacted again.
//! Healing changes no record, and the segment list notes it, so that each segment is read once.

use std::sync::Arc;

use ottla_records::AnyHeader;
use ottla_types::{Now, Offset};

use super::{
    CleanError, FULL_SCAN_BYTES, Throttle, failed,
    filter::LastBatches,
    output::{Output, Replacement},
};
use crate::{
    fs::Reason,
    log::{
        Cleaning, Log, Segment,
        read::consumer::is_empty_batch,
        scan::{Scan, ScanError, ScannedBatch},
    },
};

/// The bytes after which a call begins no further segment, so that a large log does not hold up compaction.
const STEP_BYTES: u64 = 64 << 20;

impl Cleaning<'_> {
    /// Whether [`Self::heal`] has work to do. Reads no file.
    pub fn needs_healing(&self, high_watermark: Offset) -> bool {
        !self.log.unhealed(high_watermark).is_empty()
    }

    /// Removes the empty batches of closed segments, except those that hold the state of a producer. Returns their number.
    /// A large log needs several calls. Must not overlap with [`Log::clean`].
    ///
    /// # Errors
    /// The errors of [`Log::clean`].
    pub fn heal(
        &self,
        now: Now,
        high_watermark: Offset,
        throttle: &mut Throttle<'_>,
    ) -> Result<u64, CleanError> {
        let cuts = self.log.published.truncation_count();
        let segments = self.log.unhealed(high_watermark);
        self.log.flush_closed_segments()?;
        let last_batches = LastBatches::of(&self.log.producers.lock());
        let is_surplus = |header: &AnyHeader| {
            is_empty_batch(header)
                && matches!(header, AnyHeader::V2(it) if !last_batches.contains(it))
        };
        let (mut removed, mut read) = (0, 0);
        for segment in segments {
            if read >= STEP_BYTES {
                break;
            }
            read += segment.size();
            let mut surplus = 0;
            self.log.for_each_batch(&segment, throttle, |_, found| {
                surplus += u64::from(is_surplus(&found.header));
                Ok(0)
            })?;
            if surplus == 0 {
                segment.marks.set_unhealed(0);
                continue;
            }
            if !self.log.is_intact(&segment, throttle)? {
                return Err(CleanError::Interrupted);
            }
            let old = std::slice::from_ref(&segment);
            let new = self.log.copy_without(now, &segment, is_surplus, throttle);
            let new = new.inspect_err(|_| self.log.remove_cleaned(old))?;
            new.segment.marks.note_cleaned();
            self.log.swap(now, old, new, cuts, Reason::Compaction)?;
            removed += surplus;
        }
        self.log.store_marks()?;
        Ok(removed)
    }
}

impl Log {
    /// The closed segments that may have surplus empty batches. A segment waits until a stable batch follows it, since its
    /// last batch takes consumers to the end of the log until then.
    fn unhealed(&self, high_watermark: Offset) -> Vec<Arc<Segment>> {
        // An uploaded segment must stay equal to its local copy.
        if self.tiering().is_tiered() {
            return Vec::new();
        }
        let (view, stable) = (self.view(), self.last_stable_offset(high_watermark));
        let closed = view.segments.iter().zip(view.segments.iter().skip(1));
        closed
            .skip(view.floor(self.tiering().local_start_offset()))
            .filter(|(it, next)| !it.marks.is_healed_from(0) && next.base() < stable.0)
            .map(|(it, _)| Arc::clone(it))
            .collect()
    }

    fn copy_without(
        &self,
        now: Now,
        segment: &Arc<Segment>,
        is_surplus: impl Fn(&AnyHeader) -> bool,
        throttle: &mut Throttle<'_>,
    ) -> Result<Replacement, CleanError> {
        let interval = self.config().index_interval_bytes;
        let mut output = Output::replacing(self, std::slice::from_ref(segment), interval);
        let fail = |error| failed(segment, error);
        self.for_each_batch(segment, throttle, |scan, found| {
            if !is_surplus(&found.header) {
                output.keep(&found.header, scan.whole(found).map_err(fail)?.bytes())?;
            }
            Ok(output.take_untold())
        })?;
        let aborted = segment.aborted_transactions();
        for entry in aborted.map_err(|error| fail(error.into()))? {
            output.push_aborted(entry);
        }
        let finished = output.finish(now.wall.0, self.modified_ms(segment)?)?;
        finished.ok_or(CleanError::Interrupted)
    }

    /// Calls `each` for the batches of a segment, at the throttled rate. `each` returns the number of bytes that it has written.
    fn for_each_batch(
        &self,
        segment: &Segment,
        throttle: &mut Throttle<'_>,
        mut each: impl FnMut(&mut Scan<'_>, &ScannedBatch) -> Result<u64, CleanError>,
    ) -> Result<(), CleanError> {
        let fail = |error: ScanError| match segment.base() < self.first_segment_base() {
            // Retention has removed the segment.
            true => CleanError::Interrupted,
            false => failed(segment, error),
        };
        let file = segment.log().map_err(|error| fail(error.into()))?;
        let mut scan = Scan::in_chunks(&*file, 0, segment.size(), FULL_SCAN_BYTES);
        let mut untold = 0;
        while let Some(found) = scan.next().map_err(fail)? {
            untold += found.size() + each(&mut scan, &found)?;
            if untold >= FULL_SCAN_BYTES {
                self.go_on(throttle, std::mem::take(&mut untold))?;
            }
        }
        self.go_on(throttle, untold)
    }
}
