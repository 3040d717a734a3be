//! The records of `__remote_log_metadata`, and the partition of that topic to which they go.
//!
//! A record that Apache Kafka cannot read ends its reader on every replay, so the encoders refuse such records.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ottla_protocol::{
    hash::key_partition,
    messages::{
        RemoteLogSegmentMetadataRecord as StartRecord,
        RemoteLogSegmentMetadataUpdateRecord as UpdateRecord,
        RemotePartitionDeleteMetadataRecord as PartitionRecord,
        remote_log_segment_metadata_record as start,
        remote_log_segment_metadata_update_record as update,
    },
};
use ottla_types::{
    BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId, WallMs, extensions::tags,
};
use ottla_wire::{DecodeError, EncodeError, Reader, UnknownTags, Writer};

use crate::{Change, RemoteSegment, SegmentState};

const FRAME_VERSION: u32 = 1;

/// Why a record of `__remote_log_metadata` cannot be read or written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// The version of the frame is not 1.
    #[error("frame version {0} is not known")]
    UnknownFrameVersion(u32),
    /// The topic has no records of this type.
    #[error("record type {0} is not known")]
    UnknownType(u32),
    /// The record has a version other than 0.
    #[error("record version {0} is not known")]
    UnknownVersion(u32),
    /// The state has an unknown number.
    #[error("state {0} is not known")]
    UnknownState(i8),
    /// The bytes are not a record of their type.
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    /// Bytes remain after the record.
    #[error("{0} bytes remain after the record")]
    Trailing(usize),
    /// The fields do not describe a possible segment or step.
    #[error("{0}")]
    Invalid(&'static str),
    /// A field is too long for the record.
    #[error(transparent)]
    Encode(#[from] EncodeError),
}

/// The partition of `__remote_log_metadata` that lists the segments of `partition`; 0 if `partition_count` is 0.
#[must_use]
pub fn metadata_partition(
    topic_id: TopicId,
    partition: PartitionIndex,
    partition_count: i32,
) -> PartitionIndex {
    // Java's `Objects.hash` of the id's low half, its high half and the partition.
    let [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p] = topic_id.0;
    let high = i32::from_be_bytes([a, b, c, d]) ^ i32::from_be_bytes([e, f, g, h]);
    let low = i32::from_be_bytes([i, j, k, l]) ^ i32::from_be_bytes([m, n, o, p]);
    let hash = [low, high, partition.0]
        .into_iter()
        .fold(1_i32, |hash, part| hash.wrapping_mul(31).wrapping_add(part));
    PartitionIndex(key_partition(&hash.to_be_bytes(), partition_count))
}

/// Encodes the value of the record that starts the upload of `segment`.
///
/// # Errors
/// If the segment has no offsets, no epochs, epochs out of order, or 2 GiB or more.
pub fn started_record(segment: &RemoteSegment) -> Result<Vec<u8>, RecordError> {
    check_segment(segment)?;
    let size = i32::try_from(segment.size)
        .map_err(|_| RecordError::Invalid("the segment has 2 GiB or more"))?;
    let epochs = segment
        .epochs
        .iter()
        .map(|(epoch, offset)| start::SegmentLeaderEpochEntry {
            leader_epoch: epoch.0,
            offset: offset.0,
            ..Default::default()
        });
    let record = StartRecord {
        remote_log_segment_id: start::RemoteLogSegmentIdEntry {
            topic_id_partition: start::TopicIdPartitionEntry {
                name: Cow::Borrowed(&segment.topic),
                id: segment.topic_id,
                partition: segment.partition.0,
                ..Default::default()
            },
            id: segment.id,
            ..Default::default()
        },
        start_offset: segment.start_offset.0,
        end_offset: segment.end_offset.0,
        broker_id: segment.broker.0,
        max_timestamp_ms: segment.max_timestamp.0,
        event_timestamp_ms: segment.started_at.0,
        segment_leader_epochs: epochs.collect(),
        segment_size_in_bytes: size,
        custom_metadata: segment.custom_metadata.as_deref().map(Cow::Borrowed),
        remote_log_segment_state: state_id(SegmentState::CopyStarted),
        txn_index_empty: segment.is_txn_index_empty,
        unknown_tags: own_tags(segment),
    };
    let mut writer = begin(StartRecord::TYPE);
    record.encode(&mut writer, 0)?;
    Ok(writer.into_vec())
}

fn own_tags(segment: &RemoteSegment) -> UnknownTags<'static> {
    let mut tags = UnknownTags::default();
    if let Some(checksum) = segment.last_checksum {
        tags.push(tags::LAST_CHECKSUM, &checksum.to_be_bytes());
    }
    if let Some((ms, bytes)) = segment.retention {
        tags.push(
            tags::RETENTION,
            [ms, bytes].map(i64::to_be_bytes).as_flattened(),
        );
    }
    tags
}

/// Encodes the value of the record by which `broker` moves `segment` to `state`. It carries the segment's custom metadata.
///
/// # Errors
/// If `state` is [`SegmentState::CopyStarted`], which only [`started_record`] can express.
pub fn update_record(
    segment: &RemoteSegment,
    state: SegmentState,
    broker: BrokerId,
    now: WallMs,
) -> Result<Vec<u8>, RecordError> {
    if state == SegmentState::CopyStarted {
        return Err(RecordError::Invalid("an update cannot start an upload"));
    }
    let mut unknown_tags = UnknownTags::default();
    if let Some(((ms, bytes), epoch)) = segment.retention.zip(segment.renewed_in) {
        let field = [
            &ms.to_be_bytes()[..],
            &bytes.to_be_bytes(),
            &epoch.0.to_be_bytes(),
        ];
        unknown_tags.push(tags::RETENTION, &field.concat());
    }
    let record = UpdateRecord {
        remote_log_segment_id: update::RemoteLogSegmentIdEntry {
            topic_id_partition: update::TopicIdPartitionEntry {
                name: Cow::Borrowed(&segment.topic),
                id: segment.topic_id,
                partition: segment.partition.0,
                ..Default::default()
            },
            id: segment.id,
            ..Default::default()
        },
        broker_id: broker.0,
        event_timestamp_ms: now.0,
        custom_metadata: segment.custom_metadata.as_deref().map(Cow::Borrowed),
        remote_log_segment_state: state_id(state),
        unknown_tags,
    };
    let mut writer = begin(UpdateRecord::TYPE);
    record.encode(&mut writer, 0)?;
    Ok(writer.into_vec())
}

fn begin(record_type: i16) -> Writer {
    let mut writer = Writer::new();
    writer.uvarint(FRAME_VERSION);
    writer.uvarint(record_type.unsigned_abs().into());
    writer.uvarint(0);
    writer
}

/// The `retention.ms` and `retention.bytes` that a leader has recorded after an upload, and its leader epoch.
pub(crate) type Renewal = ((i64, i64), LeaderEpoch);

/// A decoded record.
pub(crate) enum Event {
    Started(RemoteSegment),
    /// A later state, with the custom metadata.
    Updated(Change, Option<Bytes>, Option<Renewal>),
    /// A step in the deletion of a whole partition.
    PartitionDeletion,
}

/// Checks that a value may be appended to `__remote_log_metadata`. Types, versions and states of later releases pass.
///
/// # Errors
/// If no release can have written the value.
pub fn check_record(value: &[u8]) -> Result<(), RecordError> {
    use RecordError::{UnknownState, UnknownType, UnknownVersion};
    match decode(value) {
        Ok(_) | Err(UnknownType(_) | UnknownVersion(_) | UnknownState(_)) => Ok(()),
        Err(error) => Err(error),
    }
}

pub(crate) fn decode(value: &[u8]) -> Result<Event, RecordError> {
    let mut reader = Reader::new(value);
    let frame = reader.uvarint()?;
    if frame != FRAME_VERSION {
        return Err(RecordError::UnknownFrameVersion(frame));
    }
    let record_type = reader.uvarint()?;
    let read = match i16::try_from(record_type) {
        Ok(StartRecord::TYPE) => read_start,
        Ok(UpdateRecord::TYPE) => read_update,
        Ok(PartitionRecord::TYPE) => read_partition_deletion,
        _ => return Err(RecordError::UnknownType(record_type)),
    };
    let version = reader.uvarint()?;
    if version != 0 {
        return Err(RecordError::UnknownVersion(version));
    }
    let event = read(&mut reader)?;
    match reader.remaining() {
        0 => Ok(event),
        left => Err(RecordError::Trailing(left)),
    }
}

fn read_start(reader: &mut Reader<'_>) -> Result<Event, RecordError> {
    let record = StartRecord::decode(reader, 0)?;
    if state_of(record.remote_log_segment_state)? != SegmentState::CopyStarted {
        return Err(RecordError::Invalid(
            "the first record of a segment does not start an upload",
        ));
    }
    // Kafka reads the epochs into a map, so their order in the record has no meaning.
    let epochs: BTreeMap<_, _> = (record.segment_leader_epochs.iter())
        .map(|entry| (LeaderEpoch(entry.leader_epoch), Offset(entry.offset)))
        .collect();
    let owner = &record.remote_log_segment_id.topic_id_partition;
    let mut segment = RemoteSegment {
        topic: Arc::from(&*owner.name),
        topic_id: owner.id,
        partition: PartitionIndex(owner.partition),
        id: record.remote_log_segment_id.id,
        start_offset: Offset(record.start_offset),
        end_offset: Offset(record.end_offset),
        max_timestamp: WallMs(record.max_timestamp_ms),
        broker: BrokerId(record.broker_id),
        started_at: WallMs(record.event_timestamp_ms),
        size: u64::try_from(record.segment_size_in_bytes)
            .map_err(|_| RecordError::Invalid("the segment has a negative size"))?,
        epochs: epochs.into_iter().collect::<Box<[_]>>().into_vec(),
        is_txn_index_empty: record.txn_index_empty,
        custom_metadata: (record.custom_metadata.as_deref()).map(Bytes::copy_from_slice),
        last_checksum: None,
        retention: None,
        renewed_in: None,
    };
    for (tag, bytes) in record.unknown_tags.iter() {
        let mut field = Reader::new(bytes);
        match tag {
            tags::LAST_CHECKSUM => segment.last_checksum = Some(field.u32()?),
            tags::RETENTION => segment.retention = Some((field.i64()?, field.i64()?)),
            _ => {}
        }
    }
    check_segment(&segment)?;
    Ok(Event::Started(segment))
}

fn read_update(reader: &mut Reader<'_>) -> Result<Event, RecordError> {
    let record = UpdateRecord::decode(reader, 0)?;
    let owner = &record.remote_log_segment_id.topic_id_partition;
    let change = Change {
        topic_id: owner.id,
        partition: PartitionIndex(owner.partition),
        id: record.remote_log_segment_id.id,
        state: state_of(record.remote_log_segment_state)?,
    };
    let custom_metadata = (record.custom_metadata.as_deref()).map(Bytes::copy_from_slice);
    let mut renewal = None;
    for (tag, bytes) in record.unknown_tags.iter() {
        if tag == tags::RETENTION {
            let mut field = Reader::new(bytes);
            renewal = Some(((field.i64()?, field.i64()?), LeaderEpoch(field.i32()?)));
        }
    }
    Ok(Event::Updated(change, custom_metadata, renewal))
}

fn read_partition_deletion(reader: &mut Reader<'_>) -> Result<Event, RecordError> {
    match PartitionRecord::decode(reader, 0)?.remote_partition_delete_state {
        0..=2 => Ok(Event::PartitionDeletion),
        state => Err(RecordError::UnknownState(state)),
    }
}

fn check_segment(segment: &RemoteSegment) -> Result<(), RecordError> {
    let (start, end) = (segment.start_offset.0, segment.end_offset.0);
    let problem = if start < 0 || end < start || end == i64::MAX {
        "the segment has an invalid range of offsets"
    } else if segment.epochs.is_empty() {
        "the segment has no leader epoch"
    } else if !(segment.epochs).is_sorted_by(|a, b| a.0 < b.0 && a.1 <= b.1) {
        "the leader epochs of the segment are out of order"
    } else {
        return Ok(());
    };
    Err(RecordError::Invalid(problem))
}

const fn state_id(state: SegmentState) -> i8 {
    match state {
        SegmentState::CopyStarted => 0,
        SegmentState::CopyFinished => 1,
        SegmentState::DeleteStarted => 2,
        SegmentState::DeleteFinished => 3,
    }
}

const fn state_of(id: i8) -> Result<SegmentState, RecordError> {
    match id {
        0 => Ok(SegmentState::CopyStarted),
        1 => Ok(SegmentState::CopyFinished),
        2 => Ok(SegmentState::DeleteStarted),
        3 => Ok(SegmentState::DeleteFinished),
        _ => Err(RecordError::UnknownState(id)),
    }
}
