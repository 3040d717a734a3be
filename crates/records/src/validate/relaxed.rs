//! The check of a compressed batch by its checksum, its header and the headers of its codec.

use ottla_types::WallMs;

use super::{
    Refusal, Rules, ValidatedBatch, check_envelope, check_header, check_records, check_stored_size,
    keep, the_only_batch,
};
use crate::{BatchError, BatchView, Compression, Decompressor, OutputLimit, TimestampType};

/// The default of `max.decompressed.message.bytes`, which stands for no limit.
const UNLIMITED_RECORD_BYTES: u64 = 2_147_483_639;

/// Like [`validate_with_record_limit`](super::validate_with_record_limit), but does not decompress a batch whose header
/// is enough for the `rules`. It reads only the headers of the compressed frames and blocks. The records of an accepted
/// batch may then be unreadable, or contradict its header.
///
/// The records are still checked in these cases:
///
/// - The batch is not compressed, or has to be compressed with another codec.
/// - The topic is compacted, or `max_record_bytes` is below Kafka's default of 2,147,483,639.
/// - The limit of the `decompressor` is below its default.
/// - The topic has `CreateTime`, and limits the age of records. The header does not have the smallest timestamp.
/// - The topic has `CreateTime`, and the header's largest timestamp is missing, below its first one, or too late.
/// - The header declares more records than compressed bytes, or has an attribute that only brokers set.
///
/// # Errors
/// As [`validate_produce_batch`](super::validate_produce_batch).
pub fn validate_relaxed<'a>(
    bytes: &'a [u8],
    rules: &Rules,
    max_record_bytes: u64,
    now: WallMs,
    decompressor: &mut Decompressor,
) -> Result<ValidatedBatch<'a>, Refusal> {
    let batch = the_only_batch(bytes)?;
    let sent = check_envelope(&batch, rules)?;
    check_header(&batch)?;
    let is_header_enough = sent != Compression::None
        && rules.compression.keeps(sent)
        && !rules.compacted
        && max_record_bytes >= UNLIMITED_RECORD_BYTES
        && decompressor.limit() >= OutputLimit::default()
        && is_ordinary(&batch)
        && has_valid_timestamps(&batch, rules, now);
    if !is_header_enough {
        return check_records(&batch, sent, rules, max_record_bytes, now, decompressor);
    }
    sent.check_headers(batch.payload())
        .map_err(BatchError::Compression)?;
    let validated = keep(&batch, rules, now, batch.max_timestamp());
    check_stored_size(&validated, rules)?;
    Ok(validated)
}

/// Share groups and others do work for each offset. So a false count must not claim more offsets than real records of
/// that size could take.
fn is_ordinary(batch: &BatchView<'_>) -> bool {
    usize::try_from(batch.records_count()).is_ok_and(|count| count <= batch.payload().len())
        && batch.timestamp_type() == TimestampType::CreateTime
        && !batch.has_delete_horizon()
}

/// Whether all timestamps are within the topic's bounds, if the header is true.
fn has_valid_timestamps(batch: &BatchView<'_>, rules: &Rules, now: WallMs) -> bool {
    rules.timestamp_type == TimestampType::LogAppendTime
        || (rules.timestamp_before_max_ms == i64::MAX
            && (0..=batch.max_timestamp()).contains(&batch.base_timestamp())
            && batch.max_timestamp().saturating_sub(now.0) <= rules.timestamp_after_max_ms)
}
