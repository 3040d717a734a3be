//! Batches that keep their offsets in another cluster: those of a restore, and of a link between clusters.

use std::ops::Range;

use ottla_records::{
    AnyBatch, BatchBuilder, Decompressor, HEADER_LEN, LeaderEpoch, Offset, ProducerEpoch,
    ProducerId, TimestampType, control::EndTxnMarker, recompute_crc, stamp,
};
use ottla_types::system_topics::{FIRST_RESTORED_PRODUCER, RESTORE_GENERATION};

pub use super::{Context, Failure};

const PRODUCER_ID_AT: usize = 43;

/// The id of a producer in the target. Each cluster counts its producers from 0, so an id from an earlier restore moves on to
/// the next generation, and stays apart from those that the source has assigned.
#[must_use]
pub const fn restored_producer(id: i64) -> i64 {
    let id = if id >= FIRST_RESTORED_PRODUCER {
        (id - FIRST_RESTORED_PRODUCER) + RESTORE_GENERATION
    } else {
        id
    };
    id | FIRST_RESTORED_PRODUCER
}

/// The part of `batch` within `offsets`, in the current format and with a restored producer id; `None` if there is none.
///
/// # Errors
/// When the batch is invalid.
pub fn prepare(
    batch: &AnyBatch<'_>,
    offsets: &Range<i64>,
    decompressor: &mut Decompressor,
) -> Result<Option<Vec<u8>>, Failure> {
    let base = batch.base_offset(decompressor).map_err(Failure::of)?.0;
    let next = batch.header().last_offset().next().0;
    let kept = base.max(offsets.start)..next.min(offsets.end);
    let mut bytes = match batch {
        _ if kept.is_empty() => return Ok(None),
        AnyBatch::V2(_) if kept == (base..next) => batch.bytes().to_vec(),
        _ => rebuild(batch, kept, decompressor)?,
    };
    if let AnyBatch::V2(batch) = batch
        && batch.has_producer_id()
        && let Some((header, payload)) = bytes.split_first_chunk_mut::<HEADER_LEN>()
    {
        let id = restored_producer(batch.producer_id().0);
        header[PRODUCER_ID_AT..][..8].copy_from_slice(&id.to_be_bytes());
        recompute_crc(header, payload);
    }
    Ok(Some(bytes))
}

/// A batch that covers the offsets `kept`, with the records that `batch` has there.
pub(super) fn rebuild(
    batch: &AnyBatch<'_>,
    kept: Range<i64>,
    decompressor: &mut Decompressor,
) -> Result<Vec<u8>, Failure> {
    let header = batch.header();
    let mut builder = BatchBuilder::new()
        .base_offset(Offset(kept.start))
        .compression(header.compression().map_err(Failure::of)?);
    if header.timestamp_type() == Some(TimestampType::LogAppendTime) {
        builder = builder.log_append_time(header.max_timestamp());
    }
    if let AnyBatch::V2(batch) = batch {
        let (id, epoch) = (batch.producer_id(), batch.producer_epoch());
        builder = builder.producer(id, epoch, batch.base_sequence());
        if batch.is_transactional() {
            builder = builder.transactional();
        }
        if batch.is_control() {
            builder = builder.control();
        }
    }
    for record in batch.records(decompressor).map_err(Failure::of)? {
        let record = record.map_err(Failure::of)?;
        if kept.contains(&record.offset.0) {
            builder.append_view(&record);
        }
    }
    builder.keep_last_offset(Offset(kept.end - 1));
    builder.build().map_err(Failure::of)
}

/// A batch without records that covers `offsets`.
pub(super) fn filler(offsets: Range<i64>) -> Result<Vec<u8>, Failure> {
    let mut builder = BatchBuilder::new().base_offset(Offset(offsets.start));
    builder.keep_last_offset(Offset(offsets.end - 1));
    builder.build().map_err(Failure::of)
}

/// The marker at `offset` that aborts the transaction of a producer, given by its id and epoch.
///
/// # Errors
/// When the batch is invalid.
pub fn abort_marker(
    (id, epoch): (i64, i16),
    offset: i64,
    timestamp: i64,
) -> Result<Vec<u8>, Failure> {
    let marker = EndTxnMarker {
        committed: false,
        coordinator_epoch: 0,
    };
    let batch = marker.batch(ProducerId(id), ProducerEpoch(epoch), timestamp);
    let mut batch = batch.map_err(Failure::of)?;
    if let Some(header) = batch.first_chunk_mut() {
        stamp(header, Offset(offset), LeaderEpoch::NONE);
    }
    Ok(batch)
}
