//! The first pass: finds the last record of each key.

use std::sync::Arc;

use ottla_records::{AnyBatch, AnyHeader, Decompressor};
use ottla_types::Offset;

use super::{
    super::{Log, View, append::marker_of, scan::Scan, segment::Segment},
    CleanError, CleanTools, Cleaned, Dirtiness, FULL_SCAN_BYTES, OffsetMap, OffsetMapFull,
    Throttle, failed,
    transactions::Transactions,
};

impl Log {
    /// Notes the last offset of each key in the dirty part, up to its end or `limit`, or until the map is full.
    pub(super) fn survey(
        &self,
        dirty: &Dirtiness,
        limit: Offset,
        tools: &mut CleanTools<'_>,
        cleaned: &mut Cleaned,
    ) -> Result<(), CleanError> {
        let view = self.view();
        let segments = dirty_segments(&view, dirty);
        // There are at most as many keys as offsets.
        let offsets = dirty
            .first_uncleanable
            .0
            .saturating_sub(dirty.first_dirty.0);
        tools.map.clear(u64::try_from(offsets).unwrap_or_default());
        let mut survey = Survey {
            transactions: self.transactions_from(&view.segments, dirty.first_dirty)?,
            decompressor: Decompressor::with_limit(tools.limit),
            from: dirty.first_dirty,
            end: dirty.first_dirty,
            limit,
            is_at_limit: false,
            homes: Vec::new(),
        };
        for (segment, next_base) in segments {
            let is_whole = survey.segment(self, segment, tools, cleaned)?;
            if !is_whole {
                cleaned.map_full = !survey.is_at_limit;
                break;
            }
            // If offsets are missing at the end of the segment, their records were removed earlier.
            survey.end = survey.end.max(Offset(next_base));
        }
        cleaned.end = survey.end;
        cleaned.keys = u64::try_from(tools.map.len()).unwrap_or(u64::MAX);
        cleaned.map_utilization = tools.map.utilization();
        Ok(())
    }

    /// Reports `bytes` that were read or written, and checks whether the compaction should
    /// continue.
    pub(super) fn go_on(&self, throttle: &mut Throttle<'_>, bytes: u64) -> Result<(), CleanError> {
        self.status.check_open()?;
        match throttle(bytes) {
            true => Ok(()),
            false => Err(CleanError::Interrupted),
        }
    }
}

/// The segments of the dirty part, each with the base offset of the next one.
fn dirty_segments<'v>(
    view: &'v View,
    dirty: &Dirtiness,
) -> impl Iterator<Item = (&'v Arc<Segment>, i64)> {
    let (first, end) = (view.floor(dirty.first_dirty), dirty.first_uncleanable.0);
    let nexts = view.segments.iter().skip(1).map(|segment| segment.base());
    let segments = view.segments.iter().zip(nexts).skip(first);
    segments.take_while(move |(_, next)| *next <= end)
}

struct Survey {
    transactions: Transactions,
    decompressor: Decompressor,
    from: Offset,
    /// The map knows all keys before this offset.
    end: Offset,
    /// Batches that reach this offset are left out (C8).
    limit: Offset,
    is_at_limit: bool,
    /// Scratch space for looking up the keys of a batch.
    homes: Vec<usize>,
}

impl Survey {
    /// Notes the keys of a segment. Returns `false` at the limit, or if the map is full.
    fn segment(
        &mut self,
        log: &Log,
        segment: &Segment,
        tools: &mut CleanTools<'_>,
        cleaned: &mut Cleaned,
    ) -> Result<bool, CleanError> {
        let fail = |error| failed(segment, error);
        let size = segment.size();
        let from = segment
            .floor_position(self.from.0)
            .map_err(|error| fail(error.into()))?;
        let file = segment.log().map_err(|error| fail(error.into()))?;
        let mut scan = Scan::in_chunks(&*file, from, size, FULL_SCAN_BYTES);
        let mut told = from;
        while let Some(found) = scan.next().map_err(fail)? {
            let position = found.position;
            let batch = scan.whole(&found).map_err(fail)?;
            let bad = |error| fail(super::super::scan::ScanError::Bad { position, error });
            batch.check_crc().map_err(bad)?;
            if !self.batch(&batch, tools.map).map_err(bad)? {
                return Ok(false);
            }
            if position + found.size() >= told + FULL_SCAN_BYTES {
                let passed = position + found.size() - told;
                told += passed;
                cleaned.surveyed_bytes += passed;
                log.go_on(tools.throttle, passed)?;
            }
        }
        cleaned.surveyed_bytes += size.saturating_sub(told);
        log.go_on(tools.throttle, size.saturating_sub(told))?;
        Ok(true)
    }

    /// Notes the keys of a batch. Returns `false` at the limit, or if the map is full.
    fn batch(
        &mut self,
        batch: &AnyBatch<'_>,
        map: &mut OffsetMap,
    ) -> Result<bool, ottla_records::BatchError> {
        let header = batch.header();
        if header.last_offset() < self.from {
            return Ok(true);
        }
        if header.last_offset() >= self.limit {
            self.is_at_limit = true;
            return Ok(false);
        }
        let is_skipped = match batch {
            AnyBatch::V2(view) if view.is_control() => {
                self.transactions.meet_control(view, marker_of(view));
                true
            }
            AnyBatch::V2(view) => self.transactions.meet_batch(view),
            AnyBatch::Legacy(_) => false,
        };
        let records = match (!is_skipped).then(|| batch.checked_records(&mut self.decompressor)) {
            // C9. The rewrite reports it.
            Some(Err(error)) if batch.is_malformed(error) => None,
            records => records.transpose()?,
        };
        if let Some(records) = records {
            let keys = records.clone().flatten().filter_map(|record| record.key);
            map.approach(keys, &mut self.homes);
            for record in records {
                let record = record?;
                if let Some(key) = record.key
                    && record.offset >= self.from
                    && map.put(key, record.offset.0) == Err(OffsetMapFull)
                {
                    // The batch's records from this one on stay, whatever their keys.
                    self.end = self.end.max(record.offset);
                    return Ok(false);
                }
            }
        }
        self.end = self.end.max(end_of(&header));
        Ok(true)
    }
}

fn end_of(header: &AnyHeader) -> Offset {
    header.last_offset().next()
}
