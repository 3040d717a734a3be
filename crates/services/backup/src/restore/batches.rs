//! Reads the stored batches, and prepares them for the target.

use std::{ops::Range, sync::Arc};

use bytes::{Bytes, BytesMut};
use ottla_client::relay::exact;
pub(super) use ottla_client::relay::exact::restored_producer;
use ottla_records::{AnyBatch, BatchError, Decompressor, any_batches};
use ottla_tiering::{RemoteSegment, SegmentStore as _, StoreCause, StoreError};
use ottla_types::Uuid;

use super::{Source, is_of_object, origin::Origin};
use crate::{
    Error,
    archive::{Archive, corrupt},
    state::Chunk,
};

const READ_BYTES: u64 = 4 << 20;
const CUT_BATCH: &str = "it ends within a batch";

#[derive(Clone, Debug)]
pub(super) enum Object {
    Segment(Arc<RemoteSegment>),
    Chunk(Arc<Archive>, Chunk),
}

/// A range of offsets, and the object that has its batches.
#[derive(Clone, Debug)]
pub(super) struct Piece {
    pub(super) object: Object,
    pub(super) offsets: Range<i64>,
}

impl Piece {
    fn object_size(&self) -> u64 {
        match &self.object {
            Object::Segment(segment) => segment.size,
            Object::Chunk(_, chunk) => chunk.size,
        }
    }

    /// The bytes of its batches. For a part of an object, that is an estimate from the offsets.
    pub(super) fn size(&self) -> u64 {
        let all = match &self.object {
            Object::Segment(segment) => segment.next_offset().0.abs_diff(segment.start_offset.0),
            Object::Chunk(_, chunk) => chunk.end.abs_diff(chunk.start),
        };
        let own = self.offsets.end.abs_diff(self.offsets.start).min(all);
        let size = u128::from(self.object_size()) * u128::from(own) / u128::from(all.max(1));
        u64::try_from(size).unwrap_or(u64::MAX)
    }

    pub(super) fn segment_id(&self) -> Option<Uuid> {
        match &self.object {
            Object::Segment(segment) => Some(segment.id),
            Object::Chunk(..) => None,
        }
    }

    pub(super) fn unreadable(&self, error: &StoreError) -> Error {
        let repair = match error.reason() {
            StoreCause::KeyPair => " Add its key pair to the bucket's settings",
            StoreCause::Refused => " Make the store serve it",
            StoreCause::UnknownVersion => " Use a later release",
            _ => " Repair it",
        };
        let remedy = match self.segment_id() {
            _ if !is_of_object(error) => String::new(),
            Some(id) => format!("{repair}, or to continue without it, add --skip-segment={id}"),
            None => format!("{repair}."),
        };
        let name = self.name();
        Error::of(error.clone()).reworded(format!("Cannot read the {name}: {error}.{remedy}"))
    }

    pub(super) fn name(&self) -> String {
        match &self.object {
            Object::Segment(segment) => format!("segment {}", segment.id),
            Object::Chunk(_, chunk) => format!("chunk {}", chunk.label()),
        }
    }
}

/// Returns the batches of an object in blocks, after it has checked their checksums and offsets.
pub(super) struct BlockReader<'a> {
    source: &'a Source,
    piece: &'a Piece,
    position: u64,
    /// The start of a batch that the last read has cut.
    rest: BytesMut,
    /// The offset above which the next batch must begin.
    last_offset: i64,
}

impl<'a> BlockReader<'a> {
    pub(super) fn new(source: &'a Source, piece: &'a Piece) -> Self {
        Self {
            source,
            piece,
            position: 0,
            rest: BytesMut::new(),
            last_offset: match &piece.object {
                Object::Segment(segment) => segment.start_offset.0.saturating_sub(1),
                // The checksum of a chunk covers its offsets.
                Object::Chunk(..) => -1,
            },
        }
    }

    /// The next whole batches; `None` at the end of the piece. A failed read can be repeated.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, StoreError> {
        if self.last_offset >= self.piece.offsets.end - 1 {
            return Ok(None);
        }
        if self.position >= self.piece.object_size() {
            return match self.rest.len() {
                0 => Ok(None),
                _ => Err(corrupt(CUT_BATCH)),
            };
        }
        let (read, end) = match &self.piece.object {
            Object::Segment(segment) => {
                let range = self.position..segment.size.min(self.position + READ_BYTES);
                let read = self.source.segments.read(segment, range, &[]).await?;
                (read, segment.next_offset().0)
            }
            Object::Chunk(archive, chunk) => (archive.chunk(chunk).await?, chunk.end),
        };
        self.position += read.len() as u64;
        self.rest.extend_from_slice(&read);
        let length = check_batches(&self.rest, &mut self.last_offset, end)?;
        Ok(Some(self.rest.split_to(length).freeze()))
    }
}

/// Checks the checksums of the whole batches in `bytes`, and that their offsets ascend from `last_offset` and stay below
/// `end`. Advances `last_offset`, and returns the length of those batches.
fn check_batches(bytes: &[u8], last_offset: &mut i64, end: i64) -> Result<usize, StoreError> {
    let mut length = 0;
    for batch in any_batches(bytes) {
        let batch = batch.map_err(corrupt)?;
        batch.check_crc().map_err(corrupt)?;
        // The checksum does not cover the offset.
        let last = batch.header().last_offset().0;
        let first = match batch {
            AnyBatch::V2(batch) => batch.base_offset().0,
            AnyBatch::Legacy(_) => last,
        };
        if first <= *last_offset || last < first || last >= end {
            return Err(corrupt(format_args!("the offset {first} is out of order")));
        }
        *last_offset = last;
        length += batch.bytes().len();
    }
    Ok(length)
}

/// Reads a chunk, and checks its batches as a restore does.
pub(crate) async fn check_chunk(archive: &Archive, chunk: &Chunk) -> Result<(), StoreError> {
    check_chunk_batches(chunk, &archive.chunk(chunk).await?)
}

pub(crate) fn check_chunk_batches(chunk: &Chunk, bytes: &[u8]) -> Result<(), StoreError> {
    match check_batches(bytes, &mut -1, chunk.end)? < bytes.len() {
        true => Err(corrupt(CUT_BATCH)),
        false => Ok(()),
    }
}

/// The offset and timestamp of each record, and whether it is a transaction marker.
pub(super) fn visit_times(
    block: &[u8],
    decompressor: &mut Decompressor,
    mut visit: impl FnMut(i64, i64, bool),
) -> Result<(), BatchError> {
    for batch in any_batches(block) {
        let batch = batch?;
        let is_marker = matches!(batch, AnyBatch::V2(it) if it.is_control());
        for record in batch.timestamps(decompressor)? {
            let (offset, timestamp) = record?;
            visit(offset.0, timestamp, is_marker);
        }
    }
    Ok(())
}

/// [`exact::prepare`], for a stored batch.
pub(super) fn prepare(
    batch: &AnyBatch<'_>,
    offsets: &Range<i64>,
    decompressor: &mut Decompressor,
) -> Result<Option<Vec<u8>>, StoreError> {
    exact::prepare(batch, offsets, decompressor).map_err(corrupt)
}

pub(super) fn abort_marker(
    producer: (i64, i16),
    offset: i64,
    timestamp: i64,
) -> Result<Vec<u8>, StoreError> {
    exact::abort_marker(producer, offset, timestamp).map_err(corrupt)
}

pub(crate) fn fuzz(bytes: &[u8]) {
    let mut lines = bytes.splitn(2, |it| *it == b'\n');
    super::schemas::Registry::default().apply(lines.next(), lines.next());
    if let Some(origin) = str::from_utf8(bytes).ok().and_then(Origin::parse) {
        assert_eq!(Origin::parse(&origin.to_string()), Some(origin));
    }
    for batch in any_batches(bytes).flatten() {
        drop(prepare(&batch, &(1..3), &mut Decompressor::new()));
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::{
        BatchBuilder, BatchView, Compression, Offset, ProducerEpoch, ProducerId, RecordDraft,
        WallMs,
    };
    use ottla_types::system_topics::FIRST_RESTORED_PRODUCER;

    use super::*;

    #[test]
    fn a_cut_batch_keeps_its_offsets_and_its_transaction_and_gets_a_restored_producer() {
        let mut builder = BatchBuilder::new()
            .base_offset(Offset(10))
            .compression(Compression::Lz4)
            .producer(ProducerId(7), ProducerEpoch(2), 0)
            .transactional();
        for time in 100..104 {
            builder.append(&RecordDraft::new(WallMs(time), None, Some(b"v")));
        }
        let bytes = builder.build().unwrap();
        let (batch, _) = AnyBatch::parse(&bytes).unwrap();
        let decompressor = &mut Decompressor::new();
        assert_eq!(prepare(&batch, &(14..20), decompressor).unwrap(), None);
        for (offsets, expected) in [(0..20, 10..14), (11..13, 11..13)] {
            let prepared = prepare(&batch, &offsets, decompressor).unwrap().unwrap();
            let (view, _) = BatchView::parse(&prepared).unwrap();
            view.check_crc().unwrap();
            assert!(view.is_transactional());
            assert_eq!(view.producer_id().0, FIRST_RESTORED_PRODUCER + 7);
            let mut found = Vec::new();
            let visit = |offset, time, _| found.push((offset, time));
            visit_times(&prepared, decompressor, visit).unwrap();
            assert_eq!(found, Vec::from_iter(expected.map(|it| (it, it + 90))));
        }
    }

    #[test]
    fn a_batch_that_its_producer_has_malformed_is_restored_with_the_time_of_its_header() {
        let mut builder = BatchBuilder::new().compression(Compression::Lz4);
        for time in [100, 101] {
            builder.append(&RecordDraft::new(WallMs(time), None, None));
        }
        let mut bytes = builder.build().unwrap();
        let (header, payload) = bytes.split_first_chunk_mut().unwrap();
        payload.fill(0xff);
        ottla_records::recompute_crc(header, payload);
        assert_eq!(check_batches(&bytes, &mut -1, 2).unwrap(), bytes.len());
        let (decompressor, mut found) = (&mut Decompressor::new(), Vec::new());
        visit_times(&bytes, decompressor, |offset, time, _| {
            found.push((offset, time))
        })
        .unwrap();
        assert_eq!(found, [(0, 101), (1, 101)]);
        let (batch, _) = AnyBatch::parse(&bytes).unwrap();
        let prepared = prepare(&batch, &(0..2), decompressor).unwrap();
        assert_eq!(prepared.as_ref(), Some(&bytes));
    }
}
