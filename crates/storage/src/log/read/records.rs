//! Reading checked and decoded records, for standalone programs.

use std::ops::{ControlFlow, Range};

use bytes::Bytes;
use ottla_records::{AnyBatch, BatchError, BatchHeader, BatchView, Decompressor, RecordView};
use ottla_types::{Offset, Saturate};

use super::{HEADER_BYTES, SegmentRead};
use crate::log::{Log, ReadError};

/// The size of a reader's second read. The first one takes one batch, and each later one doubles.
const READ_BYTES_MIN: usize = 4 << 10;
/// The size of the largest read, which fits the processor's cache.
const READ_BYTES_MAX: usize = 128 << 10;

impl Log {
    /// Makes one read of `read_bytes`, and calls `each` for its records within `offsets`, except transaction markers. Updates both
    /// arguments for the next read. A new reader passes 0 bytes.
    pub(crate) fn read_records(
        &self,
        offsets: &mut Range<Offset>,
        read_bytes: &mut usize,
        each: &mut impl FnMut(RecordView<'_>) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, ReadError> {
        let data = self.read_verified(offsets.start, *read_bytes)?;
        *read_bytes = (*read_bytes * 2).clamp(READ_BYTES_MIN, READ_BYTES_MAX);
        if data.is_empty() {
            offsets.start = offsets.start.max(offsets.end);
            return Ok(ControlFlow::Continue(()));
        }
        visit_batches(&data, offsets, each).map_err(|source| ReadError::Corrupt {
            at: offsets.start,
            source,
        })
    }

    /// Reads at least one batch. All whole batches in the result are intact.
    fn read_verified(&self, offset: Offset, max_bytes: usize) -> Result<Bytes, ReadError> {
        if max_bytes == 0
            && let Some(batch) = self.read_point(offset)?
        {
            return Ok(batch);
        }
        let found = self.search(
            (offset, max_bytes, Offset(i64::MAX), true),
            |segment, size, extent, wanted| {
                let Some(mut extent) = extent.filter(|it| it.len() > 0) else {
                    return self.verify((segment, size), None, wanted).map(|_| None);
                };
                let first_size = match extent.first_size {
                    Some(size) => extent.check_first(size)?,
                    None => extent.parse_first_size(&segment.bytes(extent, HEADER_BYTES)?)?,
                };
                let len = wanted.bytes_with_first(first_size);
                let mut data = segment.bytes(extent, len + HEADER_BYTES)?;
                if !is_gapless_and_intact(&data, wanted) {
                    self.verify((segment, size), Some(&mut extent), wanted)?;
                }
                data.truncate(len.min(extent.len()).saturate());
                Ok(Some(data))
            },
        )?;
        Ok(found.unwrap_or_default())
    }
}

/// The quick check for the usual case, which spares [`Log::verify`] a second read. No checksum covers a base offset, so each batch
/// must adjoin a neighbour or the end of the segment.
fn is_gapless_and_intact(mut data: &[u8], wanted: &SegmentRead) -> bool {
    let Ok(first) = BatchHeader::parse(data) else {
        return false;
    };
    let (mut next, mut count) = (first.base_offset(), 0);
    while let Ok((batch, rest)) = BatchView::parse(data) {
        if batch.base_offset() != next || batch.check_crc().is_err() {
            return false;
        }
        (next, count, data) = (batch.next_offset(), count + 1, rest);
    }
    let is_confirmed = match BatchHeader::parse(data) {
        Ok(following) => following.base_offset() == next,
        Err(BatchError::Truncated { .. }) => count > 1 || next == wanted.next,
        Err(_) => false,
    };
    is_confirmed && (first.base_offset()..first.next_offset()).contains(&wanted.offset)
}

fn visit_batches(
    data: &[u8],
    offsets: &mut Range<Offset>,
    each: &mut impl FnMut(RecordView<'_>) -> ControlFlow<()>,
) -> Result<ControlFlow<()>, BatchError> {
    let (mut decompressor, mut rest) = (Decompressor::new(), data);
    while !offsets.is_empty() {
        let (flow, last, later) = match BatchView::parse(rest) {
            Ok((batch, later)) if batch.is_control() => {
                (ControlFlow::Continue(()), batch.last_offset(), later)
            }
            Ok((batch, later)) => {
                let mut records = batch.records(&mut decompressor)?;
                if offsets.start > batch.base_offset() {
                    // The wanted record has at most one successor for each later offset.
                    records.keep_last((batch.next_offset().0 - offsets.start.0).saturate());
                }
                (visit(records, offsets, each)?, batch.last_offset(), later)
            }
            Err(_) => match AnyBatch::parse(rest) {
                Ok((legacy, later)) => (
                    visit(legacy.records(&mut decompressor)?, offsets, each)?,
                    legacy.header().last_offset(),
                    later,
                ),
                Err(BatchError::Truncated { .. }) if rest.len() < data.len() => break,
                Err(error) => return Err(error),
            },
        };
        if flow.is_break() {
            return Ok(flow);
        }
        (offsets.start, rest) = (last.next().min(offsets.end), later);
    }
    Ok(ControlFlow::Continue(()))
}

#[inline]
fn visit<'a>(
    records: impl Iterator<Item = Result<RecordView<'a>, BatchError>>,
    offsets: &mut Range<Offset>,
    each: &mut impl FnMut(RecordView<'_>) -> ControlFlow<()>,
) -> Result<ControlFlow<()>, BatchError> {
    for record in records {
        let record = record?;
        if offsets.contains(&record.offset) {
            offsets.start = record.offset.next();
            if each(record).is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
    }
    Ok(ControlFlow::Continue(()))
}
