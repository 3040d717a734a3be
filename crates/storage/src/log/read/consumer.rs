//! Reads for consumers, which leave out the empty batches that some clients cannot pass.
//!
//! kafka-go and `KafkaJS` do not advance by a response without records, and the Python clients fail at a control batch without
//! its record. So a read that would have only empty batches continues after them, and a segment that is not healed yet is
//! served without any. Other empty batches are served as by Apache Kafka.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use ottla_records::{AnyHeader, HEADER_LEN, any_batches, recompute_crc};
use ottla_types::Saturate;
use ottla_wire::Chunk;

use super::{Extent, HEADER_BYTES, SegmentRead, fetch::FetchRead};
use crate::log::{
    AbortedTransaction, Log, ReadError, Segment,
    damage::missing_at,
    scan::{Scan, ScanError},
};

/// The result of reading one segment.
enum Step {
    Send(Chunk),
    /// There were only empty batches, of which this is the last.
    Skip(AnyHeader),
}

/// Whether a batch has no records.
#[must_use]
pub fn is_empty_batch(header: &AnyHeader) -> bool {
    matches!(header, AnyHeader::V2(it) if it.records_count() == 0 && it.size_in_bytes() == HEADER_LEN)
}

/// The whole batches of `records` that have a record, or `records` itself if it has no empty batch.
#[must_use]
pub fn without_empty_batches(records: Bytes) -> Bytes {
    let batches = || any_batches(&records).map_while(Result::ok);
    if !batches().any(|it| is_empty_batch(&it.header())) {
        return records;
    }
    let kept = batches().filter(|it| !is_empty_batch(&it.header()));
    Vec::from_iter(kept.map(|it| it.bytes())).concat().into()
}

/// The empty batch with this header, which takes a consumer to the end of the log. A control batch becomes a plain one.
#[must_use]
pub fn last_empty_batch(header: &AnyHeader) -> Bytes {
    // The positions of the attributes, and of the producer's id, epoch and sequence number.
    const ATTRIBUTES: Range<usize> = 21..23;
    const PRODUCER: Range<usize> = 43..57;
    let AnyHeader::V2(header) = header else {
        return Bytes::new();
    };
    let mut bytes = header.encode();
    if header.is_control() {
        bytes[ATTRIBUTES].fill(0);
        bytes[PRODUCER].fill(0xff);
        recompute_crc(&mut bytes, &[]);
    }
    Bytes::copy_from_slice(&bytes)
}

#[doc(hidden)]
impl Log {
    /// Like [`Self::read_for_follower`], but the result has a record if there is one before the upper bound. Also returns the
    /// aborted transactions.
    ///
    /// # Errors
    /// The errors of [`Self::read_checked`].
    pub fn read_for_consumer(
        &self,
        read: &FetchRead,
    ) -> Result<(Chunk, Vec<AbortedTransaction>), ReadError> {
        let (mut read, mut skipped) = (*read, None);
        loop {
            let step = self.find_checked(&read, |segment, extent, wanted| {
                self.step(segment, extent, wanted, read.copy_bytes)
            })?;
            match step {
                Some((Step::Skip(last), _)) => {
                    (read.offset, skipped) = (last.last_offset().next(), Some(last))
                }
                Some((Step::Send(chunk), aborted)) => return Ok((chunk, aborted)),
                None => {
                    let last = skipped.as_ref().map(last_empty_batch);
                    return Ok((last.unwrap_or_default().into(), Vec::new()));
                }
            }
        }
    }

    /// Also returns the number of bytes that the batches to send span in the file.
    fn step(
        &self,
        segment: &Arc<Segment>,
        mut extent: Extent,
        wanted: &SegmentRead,
        copy_bytes: usize,
    ) -> Result<(usize, Step), ScanError> {
        let chunk = self.chunk_of(segment, &mut extent, wanted, copy_bytes)?;
        let len = chunk.len();
        let span: u64 = len.saturate();
        let bytes = extent.position..extent.position + span;
        let may_begin_empty = match &chunk {
            Chunk::Bytes(data) => AnyHeader::parse(data).is_ok_and(|it| is_empty_batch(&it)),
            Chunk::Range(_) => extent.first_size == Some(HEADER_BYTES),
        };
        if may_begin_empty && let Some(last) = segment.empty_run(extent, bytes.end, wanted)? {
            return Ok((0, Step::Skip(last)));
        }
        if segment.marks.is_healed_from(extent.position) {
            return Ok((len, Step::Send(chunk)));
        }
        let data = match chunk {
            Chunk::Bytes(data) => data,
            // Reading the headers would cost most logs much of the gain of `sendfile`, so only the likely places are searched.
            Chunk::Range(_)
                if (may_begin_empty || self.config().compact || segment.ends_empty(&bytes)?)
                    && segment.has_empty_batch(&bytes)? =>
            {
                segment.bytes(extent, span)?
            }
            Chunk::Range(_) => return Ok((len, Step::Send(chunk))),
        };
        Ok((len, Step::Send(without_empty_batches(data).into())))
    }
}

impl Segment {
    /// The last of the empty batches at the start of `extent`; `None` if a batch with records ends by the position `read_end`.
    fn empty_run(
        &self,
        extent: Extent,
        read_end: u64,
        wanted: &SegmentRead,
    ) -> Result<Option<AnyHeader>, ScanError> {
        let file = self.log()?;
        let mut scan = Scan::new(&*file, extent.position, extent.end);
        let mut last = None;
        while let Some(found) = scan.next()? {
            let position = found.position;
            if !is_empty_batch(&found.header) {
                return Ok(last.filter(|_| position + found.size() > read_end));
            }
            // Damaged offsets would make the read skip records.
            let checked = scan.whole(&found)?.check_crc();
            checked.map_err(|error| ScanError::Bad { position, error })?;
            if !(wanted.offset..wanted.next).contains(&found.header.last_offset()) {
                return Err(missing_at(position));
            }
            last = Some(found.header);
        }
        Ok(last)
    }

    /// Whether `bytes` reach the end of the segment, and the last of them look like an empty batch.
    fn ends_empty(&self, bytes: &Range<u64>) -> Result<bool, ScanError> {
        let last = bytes.end.saturating_sub(HEADER_BYTES)..bytes.end;
        Ok(bytes.end == self.size() && self.has_empty_batch(&last)?)
    }

    fn has_empty_batch(&self, bytes: &Range<u64>) -> Result<bool, ScanError> {
        let file = self.log()?;
        let mut scan = Scan::new(&*file, bytes.start, bytes.end);
        while let Some(found) = scan.next_intact()? {
            if is_empty_batch(&found.header) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
