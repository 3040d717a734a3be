//! [`Scanner`]: a walk over the batches of one remote segment, which checks each of them.
//!
//! Responsible for the reads from the store and for finding damage. Not responsible for which batches a query needs.
//!
//! I1  a returned batch has a valid checksum, lies within the segment's offsets, and follows the batch before it
//! I2  a seek passes no record at or after its target, whatever the offset index says
//! I3  the buffer holds at most one batch and the next header, or the wanted bytes and one step

use std::{fmt, ops::Range, sync::Arc};

use bytes::Bytes;
use ottla_records::{AnyBatch, AnyHeader, BatchError, Decompressor, HEADER_LEN};
use ottla_types::{Offset, Saturate, text::Escaped};

use crate::{
    RemoteSegment, SegmentIndexes, SegmentStore, StoreError, StoreErrorKind,
    indexes::{PositionHint, position_hints},
};

/// Enough bytes for the header of a batch of any format.
pub(crate) const HEADER_BYTES: u64 = HEADER_LEN as u64;
/// The size up to which the reads of a long walk grow.
const MAX_STEP: u64 = 4 << 20;
/// A larger batch is read only if another one, or the end of the segment, follows where its size field says.
const MAX_UNCONFIRMED_BATCH: u64 = 8 << 20;

/// A batch that has passed the checks.
pub(crate) struct Batch {
    pub(crate) position: u64,
    pub(crate) header: AnyHeader,
    pub(crate) bytes: Bytes,
}

impl Batch {
    /// The offset of its first record. A compressed batch of an old format is decompressed for this.
    pub(crate) fn base_offset(&self) -> Result<Offset, BatchError> {
        (AnyBatch::parse(&self.bytes)?.0).base_offset(&mut Decompressor::new())
    }

    pub(crate) fn begins_before(&self, end: Offset) -> Result<bool, BatchError> {
        Ok(self.header.last_offset() < end || self.base_offset()? < end)
    }
}

pub(crate) struct Scanner<'a, S> {
    store: &'a S,
    segment: &'a RemoteSegment,
    following: &'a [Arc<RemoteSegment>],
    buffer: Bytes,
    buffer_start: u64,
    /// The least number of bytes that the next read asks for.
    read_size: u64,
    /// The position of the next batch.
    position: u64,
    /// The offset after the last valid batch; `None` after a jump.
    next_offset: Option<Offset>,
    /// The first damage that the walk got around.
    damage: Option<StoreError>,
}

impl<'a, S: SegmentStore> Scanner<'a, S> {
    pub(crate) const fn new(
        store: &'a S,
        segment: &'a RemoteSegment,
        following: &'a [Arc<RemoteSegment>],
    ) -> Self {
        Self {
            store,
            segment,
            following,
            buffer: Bytes::new(),
            buffer_start: 0,
            read_size: 0,
            position: 0,
            next_offset: None,
            damage: None,
        }
    }

    /// Ends the walk, and makes the store forget the segment if it is damaged. Adds the damage that did not stop the walk.
    pub(crate) fn finish<T>(
        self,
        result: Result<T, StoreError>,
    ) -> Result<(T, Option<StoreError>), StoreError> {
        if self.damage.is_some() || result.as_ref().is_err_and(is_damage) {
            self.store.forget(self.segment);
        }
        Ok((result?, self.damage))
    }

    /// Notes damage that the caller can get around. Any other error is returned.
    pub(crate) fn tolerate(&mut self, error: StoreError) -> Result<(), StoreError> {
        if !is_damage(&error) {
            return Err(error);
        }
        self.damage.get_or_insert(error);
        Ok(())
    }

    /// The indexes of the segment; `None` if the store cannot decode them.
    pub(crate) async fn indexes(&mut self) -> Result<Option<SegmentIndexes>, StoreError> {
        match self.store.indexes(self.segment).await {
            Ok(indexes) => Ok(Some(indexes)),
            Err(error) => self.tolerate(error).map(|()| None),
        }
    }

    /// Returns the first batch that ends at or after `target`. The read includes `wanted` bytes from that batch on.
    pub(crate) async fn seek(
        &mut self,
        index: &[u8],
        target: Offset,
        wanted: u64,
    ) -> Result<Option<Batch>, StoreError> {
        let hints = position_hints(self.segment, index, target);
        let limit = match hints.limit {
            _ if target <= self.segment.start_offset => 0,
            Some(limit) => limit,
            None => self.segment.size,
        };
        let read_size = |from| limit.saturating_sub(from).min(MAX_STEP) + wanted + HEADER_BYTES;
        for hint in hints.before {
            self.jump(hint.position, None, read_size(hint.position));
            match self.confirm(hint).await {
                Ok(batch) if batch.header.last_offset() >= target => return Ok(Some(batch)),
                Ok(_) => return self.skip_to(target).await,
                Err(error) => self.tolerate(error)?,
            }
        }
        self.jump(0, Some(self.segment.start_offset), read_size(0));
        self.skip_to(target).await
    }

    const fn jump(&mut self, position: u64, next_offset: Option<Offset>, read_size: u64) {
        self.position = position;
        self.next_offset = next_offset;
        self.read_size = read_size;
    }

    /// Walks to the batch that an index entry names.
    ///
    /// Kafka has indexed whole appends of several batches: by their last offset, and in early versions by their first.
    async fn confirm(&mut self, hint: PositionHint) -> Result<Batch, StoreError> {
        while let Some(batch) = self.next().await? {
            let last = batch.header.last_offset();
            if last < hint.offset {
                continue;
            }
            if last == hint.offset
                || (batch.position == hint.position && batch.base_offset() == Ok(hint.offset))
            {
                return Ok(batch);
            }
            break;
        }
        let problem = format_args!("the offset index has a wrong entry for {}", hint.offset);
        Err(damaged(self.segment, problem))
    }

    /// Walks to the first batch that ends at or after `target`. A damaged batch is passed if the next valid one shows
    /// that all its records were before the target.
    async fn skip_to(&mut self, target: Offset) -> Result<Option<Batch>, StoreError> {
        let mut unexplained = None;
        loop {
            let position = self.position;
            let batch = match self.next().await {
                Ok(Some(batch)) => batch,
                Ok(None) => return unexplained.map_or(Ok(None), Err),
                Err(error) if !is_damage(&error) => return Err(error),
                Err(error) if self.position == position => {
                    return Err(unexplained.unwrap_or(error));
                }
                Err(error) => {
                    unexplained.get_or_insert(error);
                    continue;
                }
            };
            if let Some(error) = unexplained.take() {
                if batch.begins_before(target.next()) != Ok(true) {
                    return Err(error);
                }
                self.tolerate(error)?;
            }
            if batch.header.last_offset() >= target {
                return Ok(Some(batch));
            }
        }
    }

    /// Returns the next batch. After damage, the position is behind the damaged batch if its size is plausible.
    pub(crate) async fn next(&mut self) -> Result<Option<Batch>, StoreError> {
        let position = self.position;
        if position >= self.segment.size {
            return Ok(None);
        }
        self.load(position..position + HEADER_BYTES).await?;
        let header = AnyHeader::parse(&self.buffered(position..u64::MAX))
            .map_err(|error| self.damaged_at(position, error))?;
        let size: u64 = header.size_in_bytes().saturate();
        let end = position + size;
        if end > self.segment.size
            || (size > MAX_UNCONFIRMED_BATCH && !self.is_boundary(end, &header).await?)
        {
            return Err(self.damaged_at(position, format_args!("{size} is not its size")));
        }
        self.load(position..end + HEADER_BYTES).await?;
        self.position = end;
        let bytes = self.buffered(position..end);
        // The header is parsed again, since the load may have replaced the bytes.
        let header = AnyBatch::parse(&bytes)
            .and_then(|(batch, _)| batch.check_crc().map(|()| batch.header()))
            .map_err(|error| self.damaged_at(position, error))?;
        if header.size_in_bytes() != bytes.len() || !self.has_valid_offsets(&header) {
            return Err(self.damaged_at(position, "its offsets are out of order"));
        }
        self.next_offset = Some(header.last_offset().next());
        Ok(Some(Batch {
            position,
            header,
            bytes,
        }))
    }

    /// As [`next`](Self::next), but without a read: `None` if the batch ends after the buffer or after `limit`.
    pub(crate) async fn next_buffered(&mut self, limit: u64) -> Result<Option<Batch>, StoreError> {
        if !self.has(self.position..self.position + HEADER_BYTES) {
            return Ok(None);
        }
        if let Ok(header) = AnyHeader::parse(&self.buffered(self.position..u64::MAX)) {
            let size: u64 = header.size_in_bytes().saturate();
            let end = self.position + size;
            if end > limit || !self.has(self.position..end + HEADER_BYTES) {
                return Ok(None);
            }
        }
        self.next().await
    }

    /// Checks the offsets of the batch that ends at the position. The checksum does not cover them.
    fn has_valid_offsets(&self, header: &AnyHeader) -> bool {
        let (first, last) = (stated_offset(header), header.last_offset());
        let lowest = self.next_offset.unwrap_or(self.segment.start_offset);
        if first < lowest || last < first || last > self.segment.end_offset {
            return false;
        }
        // A gap comes from compaction, unless the following batch falls back into it.
        self.next_offset.is_none_or(|expected| expected == first)
            || !AnyHeader::parse(&self.buffered(self.position..u64::MAX))
                .is_ok_and(|following| (lowest..=last).contains(&stated_offset(&following)))
    }

    /// Whether the batch with `header` can end at `position`.
    async fn is_boundary(&self, position: u64, header: &AnyHeader) -> Result<bool, StoreError> {
        let range = position..self.segment.size.min(position + HEADER_BYTES);
        if range.is_empty() || self.has(self.position..range.end) {
            return Ok(true);
        }
        let bytes = self.store.read(self.segment, range, &[]).await?;
        let later = header.last_offset().next()..=self.segment.end_offset;
        Ok(AnyHeader::parse(&bytes).is_ok_and(|next| later.contains(&stated_offset(&next))))
    }

    /// Makes the buffer reach from `batch` to the position `limit`, or as far as the store can decode the segment.
    pub(crate) async fn extend(&mut self, batch: &Batch, limit: u64) -> Result<(), StoreError> {
        let wanted = batch.position..limit + HEADER_BYTES;
        if self.has(wanted.clone()) {
            return Ok(());
        }
        self.read(batch.position..self.position, wanted.end).await
    }

    async fn load(&mut self, needed: Range<u64>) -> Result<(), StoreError> {
        if self.has(needed.clone()) {
            return Ok(());
        }
        let wanted_end = needed.start + self.read_size;
        self.read_size = self.read_size.max((self.read_size * 2).min(MAX_STEP));
        self.read(needed, wanted_end).await
    }

    /// Replaces the buffer. The read goes on to `wanted_end`, unless the store finds damage after the needed bytes.
    async fn read(&mut self, needed: Range<u64>, wanted_end: u64) -> Result<(), StoreError> {
        let needed_end = needed.end.min(self.segment.size);
        let mut end = wanted_end.clamp(needed_end, self.segment.size);
        self.buffer = Bytes::new();
        let bytes = loop {
            let range = needed.start..end;
            match self.store.read(self.segment, range, self.following).await {
                Ok(bytes) => break bytes,
                Err(error) if end == needed_end => return Err(error),
                Err(error) => self.tolerate(error)?,
            }
            end = needed_end + (end - needed_end) / 4;
            self.read_size = end - needed.start;
        };
        let (asked, got): (u64, u64) = (end - needed.start, bytes.len().saturate());
        if got != asked {
            let problem = format_args!("a read of {asked} bytes returned {got}");
            return Err(damaged(self.segment, problem));
        }
        (self.buffer, self.buffer_start) = (bytes, needed.start);
        Ok(())
    }

    /// Whether the buffer has the part of `range` that lies within the segment.
    fn has(&self, range: Range<u64>) -> bool {
        let length: u64 = self.buffer.len().saturate();
        range.start >= self.buffer_start
            && range.end.min(self.segment.size) <= self.buffer_start + length
    }

    /// The buffered part of `range`, without a copy.
    pub(crate) fn buffered(&self, range: Range<u64>) -> Bytes {
        let index = |position: u64| {
            let index: usize = position.saturating_sub(self.buffer_start).saturate();
            index.min(self.buffer.len())
        };
        self.buffer.slice(index(range.start)..index(range.end))
    }

    pub(crate) fn damaged_at(&self, position: u64, problem: impl fmt::Display) -> StoreError {
        let problem = format_args!("the batch at position {position} is invalid: {problem}");
        damaged(self.segment, problem)
    }
}

/// The offset field of a batch: its first offset, or its last in the old formats.
const fn stated_offset(header: &AnyHeader) -> Offset {
    match header {
        AnyHeader::V2(header) => header.base_offset(),
        AnyHeader::Legacy(header) => header.offset(),
    }
}

fn is_damage(error: &StoreError) -> bool {
    error.kind() == StoreErrorKind::Corrupt
}

pub(crate) fn damaged(segment: &RemoteSegment, problem: impl fmt::Display) -> StoreError {
    let message = format_args!(
        "remote segment {} of {}-{} at offset {} is damaged: {problem}",
        segment.id,
        Escaped(&segment.topic),
        segment.partition,
        segment.start_offset,
    );
    StoreError::new(StoreErrorKind::Corrupt, message)
}
