//! The questions that the writer of the backup asks brokers in tagged fields, and their answers.
//!
//! Apache Kafka and earlier releases ignore the fields. A format with another meaning needs another tag.

use std::{ops::Range, sync::Arc};

use ottla_types::{
    ErrorCode, Offset, PartitionIndex, Saturate, TopicId, TopicPartition, extensions::tags,
};
use ottla_wire::{Reader, Writer};

use crate::{
    RecordError, Span,
    record::{self, Event},
};

/// The tag of a [`CommitQuestion`] and a [`CommitReport`] in ListTransactions.
pub const COMMITS_TAG: u32 = tags::COMMITS;
/// The tag of the lists of [`UploadQuestion`] and [`UploadPage`] in DescribeLogDirs.
pub const UPLOADS_TAG: u32 = tags::UPLOADS;
/// The longest time for which a broker holds back a commit.
pub const MAX_LEASE_MS: u32 = 2000;
/// The most [`UploadQuestion`]s in a request.
pub const MAX_QUESTIONS: usize = 5000;
/// The most entries of any list.
const MAX_ENTRIES: u32 = 1_000_000;

/// The value of a tagged field, or a part of it.
pub trait Field: Sized {
    /// Appends the value.
    ///
    /// # Errors
    /// If a name is too long, or a segment is invalid.
    fn write(&self, w: &mut Writer) -> Result<(), RecordError>;

    /// Reads one value.
    ///
    /// # Errors
    /// If the bytes are malformed, or exceed a limit.
    fn read(r: &mut Reader<'_>) -> Result<Self, RecordError>;

    /// The bytes of a whole field.
    ///
    /// # Errors
    /// Those of [`Self::write`].
    fn encode(&self) -> Result<Vec<u8>, RecordError> {
        let mut w = Writer::new();
        self.write(&mut w)?;
        Ok(w.into_vec())
    }

    /// Reads a whole field. Later releases may append to it.
    ///
    /// # Errors
    /// Those of [`Self::read`].
    fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        Self::read(&mut Reader::new(bytes))
    }
}

/// A request for a [`CommitReport`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitQuestion {
    /// Asks only for the report.
    Report,
    /// Holds back new commits, until the release or the end of the lease.
    Hold {
        /// A random number that tells the holds of several writers apart.
        id: i64,
        /// The longest duration of the hold, at most [`MAX_LEASE_MS`].
        lease_ms: u32,
    },
    /// Ends the hold with this id. The report is from before its end.
    Release(i64),
}

/// The state of a broker's transaction coordinators.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommitReport {
    /// The position of the broker's metadata.
    pub metadata_offset: i64,
    /// The first producer id that the controller has not allocated.
    pub next_producer_id: i64,
    /// The coordinators that are loaded.
    pub coordinators: Vec<CommitStamp>,
}

/// The commits of one transaction coordinator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommitStamp {
    /// Its partition of `__transaction_state`.
    pub partition: i32,
    /// The leader epoch that it serves.
    pub leader_epoch: i32,
    /// A number that changes before each commit begins. It starts at random with each load.
    pub sequence: i64,
    /// The partitions of the commits that have begun, and still lack a marker.
    pub unfinished: Vec<TopicPartition>,
    /// Whether an unfinished commit is so recent that it is worth waiting for.
    pub is_draining: bool,
}

/// A request to a leader for the remote segments of a partition, and for the upload of a large tail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UploadQuestion {
    /// The id of the topic.
    pub topic: TopicId,
    /// The index of the partition.
    pub partition: PartitionIndex,
    /// The offsets for which the backup names no segment yet.
    pub offsets: Range<Offset>,
    /// The offset up to which the backup has its own copy of the records.
    pub copied_end: Offset,
}

/// The answer to an [`UploadQuestion`]. A response may answer only the first questions of its request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UploadPage {
    /// The reason why the broker cannot answer.
    pub error: ErrorCode,
    /// Finished segments of the leader's history, in ascending order. There may be gaps.
    pub spans: Vec<Span>,
    /// The offset at which the next page starts, if there is one.
    pub next: Option<Offset>,
    /// Whether the leader is uploading more of the offsets.
    pub is_uploading: bool,
}

impl<T: Field> Field for Vec<T> {
    fn write(&self, w: &mut Writer) -> Result<(), RecordError> {
        w.uvarint(self.len().saturate());
        self.iter().try_for_each(|it| it.write(w))
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, RecordError> {
        match r.uvarint()? {
            count @ ..=MAX_ENTRIES => (0..count).map(|_| T::read(r)).collect(),
            _ => Err(RecordError::Invalid("a list is too long")),
        }
    }
}

impl Field for CommitQuestion {
    fn write(&self, w: &mut Writer) -> Result<(), RecordError> {
        let (kind, id, lease_ms) = match *self {
            Self::Report => (0, 0, 0),
            Self::Hold { id, lease_ms } => (1, id, lease_ms),
            Self::Release(id) => (2, id, 0),
        };
        w.i8(kind);
        w.i64(id);
        w.uvarint(lease_ms);
        Ok(())
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, RecordError> {
        match (r.i8()?, r.i64()?, r.uvarint()?) {
            (0, ..) => Ok(Self::Report),
            (1, id, lease_ms @ ..=MAX_LEASE_MS) => Ok(Self::Hold { id, lease_ms }),
            (1, ..) => Err(RecordError::Invalid("the lease is too long")),
            (2, id, _) => Ok(Self::Release(id)),
            _ => Err(RecordError::Invalid("the question is not known")),
        }
    }
}

impl Field for CommitReport {
    fn write(&self, w: &mut Writer) -> Result<(), RecordError> {
        w.i64(self.metadata_offset);
        w.i64(self.next_producer_id);
        self.coordinators.write(w)
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, RecordError> {
        Ok(Self {
            metadata_offset: r.i64()?,
            next_producer_id: r.i64()?,
            coordinators: Field::read(r)?,
        })
    }
}

impl Field for CommitStamp {
    fn write(&self, w: &mut Writer) -> Result<(), RecordError> {
        w.i32(self.partition);
        w.i32(self.leader_epoch);
        w.i64(self.sequence);
        w.bool(self.is_draining);
        self.unfinished.write(w)
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, RecordError> {
        Ok(Self {
            partition: r.i32()?,
            leader_epoch: r.i32()?,
            sequence: r.i64()?,
            is_draining: r.bool()?,
            unfinished: Field::read(r)?,
        })
    }
}

impl Field for TopicPartition {
    fn write(&self, w: &mut Writer) -> Result<(), RecordError> {
        w.compact_string(&self.topic)?;
        w.i32(self.partition.0);
        Ok(())
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, RecordError> {
        Ok(Self::new(&*r.compact_string()?, r.i32()?))
    }
}

impl Field for Range<Offset> {
    fn write(&self, w: &mut Writer) -> Result<(), RecordError> {
        w.i64(self.start.0);
        w.i64(self.end.0);
        Ok(())
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, RecordError> {
        Ok(Offset(r.i64()?)..Offset(r.i64()?))
    }
}

impl Field for UploadQuestion {
    fn write(&self, w: &mut Writer) -> Result<(), RecordError> {
        w.uuid(self.topic);
        w.i32(self.partition.0);
        w.i64(self.copied_end.0);
        self.offsets.write(w)
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, RecordError> {
        Ok(Self {
            topic: r.uuid()?,
            partition: PartitionIndex(r.i32()?),
            copied_end: Offset(r.i64()?),
            offsets: Field::read(r)?,
        })
    }
}

impl Field for UploadPage {
    fn write(&self, w: &mut Writer) -> Result<(), RecordError> {
        w.i16(self.error.0);
        w.i64(self.next.map_or(-1, |it| it.0));
        w.bool(self.is_uploading);
        self.spans.write(w)
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, RecordError> {
        Ok(Self {
            error: ErrorCode(r.i16()?),
            next: Some(Offset(r.i64()?)).filter(|it| it.0 >= 0),
            is_uploading: r.bool()?,
            spans: Field::read(r)?,
        })
    }
}

impl Field for Span {
    fn write(&self, w: &mut Writer) -> Result<(), RecordError> {
        w.compact_bytes(&record::started_record(&self.segment)?)?;
        self.offsets.write(w)
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, RecordError> {
        let Event::Started(segment) = record::decode(r.compact_bytes()?)? else {
            return Err(RecordError::Invalid("the record describes no segment"));
        };
        let offsets: Range<Offset> = Field::read(r)?;
        if offsets.is_empty()
            || offsets.start < segment.start_offset
            || offsets.end > segment.next_offset()
        {
            return Err(RecordError::Invalid("the offsets are not in their segment"));
        }
        Ok(Self::new(Arc::new(segment), offsets))
    }
}

/// Runs the parsers of this module on `bytes`, for the fuzz target `tiering_report`.
pub fn fuzz(bytes: &[u8]) {
    fn check<T: Field + PartialEq>(bytes: &[u8]) {
        if let Ok(value) = T::decode(bytes)
            && let Ok(encoded) = value.encode()
        {
            assert!(T::decode(&encoded) == Ok(value), "a field has changed");
        }
    }
    check::<CommitQuestion>(bytes);
    check::<CommitReport>(bytes);
    check::<Vec<UploadQuestion>>(bytes);
    check::<Vec<UploadPage>>(bytes);
}
