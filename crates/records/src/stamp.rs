//! Changes to the header of a finished batch.

use crate::{
    TimestampType,
    crc32c::{crc32c, crc32c_of_two},
    header::{CRC_COVERS_FROM, HEADER_LEN, LOG_APPEND_TIME_BIT},
};
use ottla_types::{LeaderEpoch, Offset};

/// Sets the base offset and the leader epoch of a batch, as a leader does when it appends the batch
/// to its log. The checksum does not cover these fields, so it stays valid.
#[inline]
pub fn stamp(header: &mut [u8; HEADER_LEN], base_offset: Offset, leader_epoch: LeaderEpoch) {
    write(header, 0, base_offset.0.to_be_bytes());
    write(header, 12, leader_epoch.0.to_be_bytes());
}

/// Sets the timestamp type and the largest timestamp of a batch. Call [`recompute_crc`] afterwards:
/// the checksum covers these fields.
pub fn set_max_timestamp(
    header: &mut [u8; HEADER_LEN],
    timestamp_type: TimestampType,
    max_timestamp: i64,
) {
    let attributes = header
        .get(ATTRIBUTES..)
        .and_then(|rest| rest.first_chunk().copied())
        .map(i16::from_be_bytes)
        .unwrap_or_default();
    let attributes = match timestamp_type {
        TimestampType::CreateTime => attributes & !LOG_APPEND_TIME_BIT,
        TimestampType::LogAppendTime => attributes | LOG_APPEND_TIME_BIT,
    };
    write(header, ATTRIBUTES, attributes.to_be_bytes());
    write(header, 35, max_timestamp.to_be_bytes());
}

/// Computes the checksum of a batch and stores it in `header`. `payload` is the rest of the batch.
pub fn recompute_crc(header: &mut [u8; HEADER_LEN], payload: &[u8]) {
    let crc = crc32c_of_two(header.get(CRC_COVERS_FROM..).unwrap_or_default(), payload);
    write(header, 17, crc.to_be_bytes());
}

/// Writes `header` to the front of `batch`, with its checksum. One contiguous range is faster to checksum than two.
pub(crate) fn write_header(batch: &mut [u8], header: &[u8; HEADER_LEN]) {
    if let Some(place) = batch.first_chunk_mut() {
        *place = *header;
    }
    let crc = crc32c(batch.get(CRC_COVERS_FROM..).unwrap_or_default());
    if let Some(place) = batch.first_chunk_mut() {
        write(place, 17, crc.to_be_bytes());
    }
}

/// Position of the attributes in the header.
const ATTRIBUTES: usize = 21;

fn write<const N: usize>(header: &mut [u8; HEADER_LEN], at: usize, field: [u8; N]) {
    if let Some(place) = header
        .get_mut(at..)
        .and_then(|rest| rest.first_chunk_mut::<N>())
    {
        *place = field;
    }
}
