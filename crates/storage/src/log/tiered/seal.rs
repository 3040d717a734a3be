//! The parts of a closed segment that are uploaded to the remote store.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use ottla_types::{LeaderEpoch, Offset, Saturate};

use crate::{
    fault::Fault,
    file_names::Kind,
    fs::{Background, File, SHARED_STEP},
    log::{
        StorageError, Tiering,
        index::{Entry, OnDisk},
        segment::Segment,
    },
};

/// The extent of a local segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SegmentSummary {
    /// Its first offset.
    pub base_offset: Offset,
    /// The base offset of the next segment, or the end of the log.
    pub next_offset: Offset,
    /// Bytes of its batches.
    pub size: u64,
    /// Its largest timestamp, ms since 1970; the time of its file if it has none.
    pub max_timestamp: i64,
    /// Whether it takes no more appends.
    pub is_closed: bool,
}

/// A closed and synced segment. Its indexes, snapshot and epochs have Apache Kafka's file formats.
#[derive(Debug)]
#[non_exhaustive]
pub struct SealedSegment {
    /// Its first offset.
    pub base_offset: Offset,
    /// The base offset of the next segment.
    pub next_offset: Offset,
    /// Bytes of its batches.
    pub size: u64,
    /// Its largest timestamp, ms since 1970; the time of its file if it has none.
    pub max_timestamp: i64,
    /// The epochs of its records, each with its first offset in the segment. Deleted records have none.
    pub epochs: Vec<(LeaderEpoch, Offset)>,
    /// The offset index.
    pub offset_index: Vec<u8>,
    /// The time index.
    pub time_index: Vec<u8>,
    /// The transaction index; empty if the segment has no abort marker.
    pub transaction_index: Vec<u8>,
    /// The producer snapshot at `next_offset`.
    pub producer_snapshot: Vec<u8>,
    /// The leader epoch checkpoint from the log start up to `next_offset`.
    pub leader_epochs: Vec<u8>,
    /// Its batches.
    pub reader: SegmentReader,
}

/// Reads the batches of a sealed segment. It keeps the file open, so retention does not affect it.
#[derive(Debug)]
pub struct SegmentReader {
    segment: Arc<Segment>,
    file: Arc<dyn File>,
    size: u64,
    truncations: Arc<AtomicU64>,
    truncations_then: u64,
}

impl SegmentReader {
    /// Fills `to` with the bytes at `position`.
    ///
    /// # Errors
    /// When the disk fails, the range reaches past the segment, the log was truncated since the segment was
    /// sealed, or compaction has replaced it.
    pub fn read_at(&self, position: u64, to: &mut [u8]) -> io::Result<()> {
        if position.saturating_add(to.len().saturate()) > self.size {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let mut work = Background::on(self.file.descriptor());
        let step: usize = SHARED_STEP.saturate();
        for (part, position) in to.chunks_mut(step).zip((position..).step_by(step)) {
            work.give_way();
            self.read_step(position, part)?;
        }
        Ok(())
    }

    fn read_step(&self, position: u64, to: &mut [u8]) -> io::Result<()> {
        let mut bytes = Vec::with_capacity(to.len());
        let read = self.file.read_at(&mut bytes, to.len(), position);
        // Checked after the copy, which a later truncation can no longer change.
        if self.truncations.load(Ordering::Acquire) != self.truncations_then
            || self.segment.is_replaced.load(Ordering::Acquire)
        {
            return Err(io::Error::other("the segment was truncated or replaced"));
        }
        if read? != to.len() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        to.copy_from_slice(&bytes);
        Ok(())
    }
}

impl Tiering<'_> {
    /// All local segments, in offset order. The first call reads the end of each time index.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn segment_summaries(&self) -> Result<Vec<SegmentSummary>, StorageError> {
        self.log.consistently(|view| {
            let first_base = self.log.published.first_base.load(Ordering::Acquire);
            let first = view.floor(Offset(first_base));
            let summarize = |(index, segment): (usize, &Arc<Segment>)| {
                let (next, size) = (view.segments.get(index + 1), view.size_of(index));
                Ok(SegmentSummary {
                    base_offset: Offset(segment.base()),
                    next_offset: next.map_or(view.end, |next| Offset(next.base())),
                    size,
                    max_timestamp: match size {
                        0 => segment.created_ms(),
                        _ => self.log.newest_timestamp(segment)?,
                    },
                    is_closed: next.is_some(),
                })
            };
            view.segments
                .iter()
                .enumerate()
                .skip(first)
                .map(summarize)
                .collect()
        })
    }

    /// Syncs the closed segment that begins at `base`, and returns the parts of its upload; `None` if there is
    /// no such segment. Waits for the disk, but needs no free space. A missing producer snapshot is rebuilt from
    /// the segments.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn seal_segment(&self, base: Offset) -> Result<Option<SealedSegment>, StorageError> {
        let mut flushing = self.log.flushing.lock();
        self.log.status.check_open()?;
        let view = self.log.view();
        let index = view.floor(base);
        let is_local = base.0 >= self.log.published.first_base.load(Ordering::Acquire);
        let segment = view
            .segments
            .get(index)
            .filter(|found| is_local && found.base() == base.0);
        let Some((segment, next)) = segment.zip(view.segments.get(index + 1)) else {
            return Ok(None);
        };
        let next_offset = Offset(next.base());
        self.log.sync_closed_segments(&view)?;
        self.log.seal_closed_segments(&mut flushing)?;
        let before = view.segments.get(..=index).unwrap_or_default();
        let snapshot = self
            .log
            .snapshot_after(&mut flushing, before, next_offset.0)?;
        let max_timestamp = self.log.newest_timestamp(segment)?;
        // The time index of a recovered segment may lack its last entry.
        segment.push_largest_timestamp();

        let mut epochs = self.log.epochs.lock().clone();
        epochs.truncate_end(next_offset);
        let leader_epochs = epochs.encode();
        epochs.truncate_start(base);
        let failed = |kind| move |error| Fault::new("read", &segment.path(kind), error);
        let offsets = segment.offsets.lock().tail().to_vec();
        let times = segment.times.lock().index.tail().to_vec();
        let aborted = segment.aborted.lock().tail().to_vec();
        Ok(Some(SealedSegment {
            base_offset: base,
            next_offset,
            size: segment.size(),
            max_timestamp,
            epochs: epochs.entries().to_vec(),
            offset_index: index_bytes(segment.open_offsets(), &offsets)
                .map_err(failed(Kind::OffsetIndex))?,
            time_index: index_bytes(segment.open_times(), &times)
                .map_err(failed(Kind::TimeIndex))?,
            transaction_index: index_bytes(segment.open_aborted(), &aborted)
                .map_err(failed(Kind::TxnIndex))?,
            producer_snapshot: snapshot.bytes,
            leader_epochs,
            reader: SegmentReader {
                segment: Arc::clone(segment),
                file: segment.log().map_err(failed(Kind::Log))?,
                size: segment.size(),
                truncations: Arc::clone(&self.log.published.truncations),
                truncations_then: self.log.published.truncation_count(),
            },
        }))
    }
}

/// The bytes of an index: the entries in its file, and those in memory.
fn index_bytes<E: Entry>(disk: io::Result<OnDisk>, tail: &[E]) -> io::Result<Vec<u8>> {
    let disk = disk?;
    let entries = disk.entries::<E>(0, disk.count)?;
    if entries.len() < disk.count {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    let mut bytes = Vec::with_capacity((entries.len() + tail.len()) * E::SIZE);
    for entry in entries.iter().chain(tail) {
        entry.encode(&mut bytes);
    }
    Ok(bytes)
}
