//! Read-only access to the files of Ottla, of Apache Kafka and of an event log.

mod directory;
#[cfg(test)]
mod tests;

use std::{collections::VecDeque, path::Path, sync::Arc, time::SystemTime};

use ottla_types::{Now, Offset};

pub use self::directory::DirectoryReader;
use crate::{
    event_log::{Event, signed, unsigned},
    log::offline::{OfflineLog, ReaderError, Records},
};

/// Reads the records of one partition from its files, as a `read_committed` consumer would get them.
///
/// ```
/// use ottla_storage::PartitionReader;
///
/// # let temporary = tempfile::tempdir()?;
/// # let dir = temporary.path();
/// # ottla_storage::EventLog::open(dir)?.append("tea")?;
/// for event in PartitionReader::open(dir)? {
///     let event = event?;
///     println!("{}: {:?}", event.offset, event.value);
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// The reader writes, creates and locks nothing. It works beside a running Ottla or Apache Kafka, after a crash, and on a read-only
/// mount. It shows the log as it was when the reader was opened: open another one for later records.
///
/// # The records that it returns
///
/// - It leaves out transaction markers, aborted records, and records before the log start offset. It ends before the first open
///   transaction. [`uncommitted`](Self::uncommitted) changes that.
/// - After a power cut, it includes the records that only Ottla's journal has.
/// - It reads one replica, as a consumer would if that replica were the leader. See [`high_watermark`](Self::high_watermark).
/// - It reads only local files. For a tiered topic, [`start_offset`](Self::start_offset) is the first offset on this disk.
/// - It reports damaged batches, and missing ones of which the files have evidence, as [`ReaderError::Damaged`].
///
/// # Beside a running broker
///
/// The reader keeps the oldest 64 segments and the last one open, so that retention and compaction cannot take them. If the broker
/// replaces another segment before it is read, the reader returns [`ReaderError::Changed`].
#[derive(Clone, Debug)]
pub struct PartitionReader {
    log: Arc<OfflineLog>,
    high_watermark: Option<Offset>,
    is_committed: bool,
}

impl PartitionReader {
    /// Opens the directory of a partition, such as `data/orders-0`, or of an [`EventLog`](crate::EventLog).
    ///
    /// The log start offset and the journal of a partition are in the log directory above it, so copy those files too if you copy a
    /// partition. For several partitions, a [`DirectoryReader`] is faster. Opening reads the last segment, unless the broker has stopped cleanly.
    ///
    /// # Errors
    /// [`ReaderError::NotFound`] if `dir` holds no log.
    pub fn open(dir: impl AsRef<Path>) -> Result<Self, ReaderError> {
        directory::open_partition(dir.as_ref())
    }

    /// Includes the records of aborted and open transactions, as a `read_uncommitted` consumer does.
    #[must_use]
    pub const fn uncommitted(mut self) -> Self {
        self.is_committed = false;
        self
    }

    /// All records, oldest first.
    pub fn iter(&self) -> StoredEvents {
        self.iter_from(self.start_offset())
    }

    /// The records from `offset` on. If that is outside the log, the only item is [`ReaderError::OutOfRange`].
    pub fn iter_from(&self, offset: u64) -> StoredEvents {
        let start = self.start_offset();
        let end = unsigned(self.log.end);
        let is_inside = (start..=end).contains(&offset);
        StoredEvents {
            records: is_inside.then(|| self.log.records(signed(offset), self.is_committed)),
            ready: VecDeque::new(),
            error: (!is_inside).then_some(ReaderError::OutOfRange { start, end }),
        }
    }

    /// The offset of the first record whose timestamp is `time` or later, or the [end offset](Self::end_offset) if there is none.
    ///
    /// # Errors
    /// [`ReaderError::Damaged`] if the record may be one that cannot be read.
    pub fn offset_at(&self, time: SystemTime) -> Result<u64, ReaderError> {
        let offsets = self.log.start..signed(self.end_offset());
        self.log
            .offset_at(Now::from(time).wall.0, offsets)
            .map(unsigned)
    }

    /// The lowest offset that a reader can start at.
    #[must_use]
    pub fn start_offset(&self) -> u64 {
        unsigned(self.log.start)
    }

    /// The offset at which iterators end: that of the first open transaction, or the end of the log. A later reader can continue there.
    #[must_use]
    pub fn end_offset(&self) -> u64 {
        unsigned(if self.is_committed {
            self.log.last_stable
        } else {
            self.log.end
        })
    }

    /// The high watermark that the broker has stored last, which it does every few seconds.
    ///
    /// All in-sync replicas have the records before it. If the partition has other replicas, a change of leader can still remove
    /// later records.
    #[must_use]
    pub fn high_watermark(&self) -> Option<u64> {
        self.high_watermark.map(unsigned)
    }
}

impl IntoIterator for &PartitionReader {
    type Item = Result<Event, ReaderError>;
    type IntoIter = StoredEvents;

    fn into_iter(self) -> StoredEvents {
        self.iter()
    }
}

impl IntoIterator for PartitionReader {
    type Item = Result<Event, ReaderError>;
    type IntoIter = StoredEvents;

    fn into_iter(self) -> StoredEvents {
        self.iter()
    }
}

/// An iterator over the records of a [`PartitionReader`]. It holds one batch in memory.
///
/// After [`ReaderError::Damaged`] it continues with the next intact records, so a program can rescue them. Any other error ends it.
#[derive(Debug)]
#[must_use]
pub struct StoredEvents {
    /// `None` after the last batch.
    records: Option<Records>,
    ready: VecDeque<Event>,
    /// The error that follows the ready records.
    error: Option<ReaderError>,
}

impl Iterator for StoredEvents {
    type Item = Result<Event, ReaderError>;

    fn next(&mut self) -> Option<Self::Item> {
        while self.ready.is_empty()
            && self.error.is_none()
            && let Some(records) = &mut self.records
        {
            let read = records.next_batch(|record| self.ready.push_back(Event::of(&record)));
            if !matches!(read, Ok(true) | Err(ReaderError::Damaged { .. })) {
                self.records = None;
            }
            self.error = read.err();
        }
        self.ready
            .pop_front()
            .map(Ok)
            .or_else(|| self.error.take().map(Err))
    }
}
