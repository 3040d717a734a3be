//! The reads of a broker. They check every batch that this process has not just written.

use std::sync::Arc;

use bytes::Bytes;
use ottla_types::{Mono, Offset, Saturate};
use ottla_wire::Chunk;

use super::{Extent, HEADER_BYTES, LEAST_RANGE, SegmentRead, outcomes::Transactions};
use crate::log::{
    AbortedTransaction, Log, ReadError, Segment, StorageError, append::fresh::FreshStart,
    scan::ScanError,
};

/// The arguments of a checked read. The first five are those of [`Log::read_to_send_within`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct FetchRead {
    /// The first offset.
    pub offset: Offset,
    /// The most bytes.
    pub max_bytes: usize,
    /// Only records before this offset are read.
    pub upper_bound: Offset,
    /// Whether the first batch is read whatever its size.
    pub at_least_one: bool,
    /// More bytes than this stay in their file, if possible.
    pub copy_bytes: usize,
    /// Whether the reader needs the aborted transactions.
    pub is_committed: bool,
    /// The current time. Without it, the batches that were just written are checked too.
    pub now: Option<Mono>,
}

impl FetchRead {
    /// A read of at least one batch.
    #[must_use]
    pub const fn new(offset: Offset, max_bytes: usize, upper_bound: Offset) -> Self {
        Self {
            offset,
            max_bytes,
            upper_bound,
            at_least_one: true,
            copy_bytes: usize::MAX,
            is_committed: false,
            now: None,
        }
    }
}

/// The reason why the batches of a read can be served.
pub(super) enum Proof {
    Fresh(FreshStart),
    Checked(Transactions),
}

#[doc(hidden)]
impl Log {
    /// Like [`Self::read`], but the batches end before the first damaged one. Also returns their aborted transactions.
    ///
    /// # Errors
    /// The errors of [`Self::read`], also if the first batch is damaged. Damage makes its segment suspect.
    pub fn read_checked(
        &self,
        read: &FetchRead,
    ) -> Result<(Bytes, Vec<AbortedTransaction>), ReadError> {
        let Some((data, proof)) =
            self.find_checked(read, |segment, extent, wanted| segment.read(extent, wanted))?
        else {
            return Ok((Bytes::new(), Vec::new()));
        };
        let aborted = self.aborted_for(read, data.len().saturate(), proof)?;
        Ok((data, aborted))
    }

    /// Like [`Self::read_to_send_within`], with the checks of [`Self::read_checked`].
    ///
    /// # Errors
    /// The errors of [`Self::read_checked`].
    pub fn read_for_follower(&self, read: &FetchRead) -> Result<Chunk, ReadError> {
        let found = self.find_checked(read, |segment, mut extent, wanted| {
            self.chunk_of(segment, &mut extent, wanted, read.copy_bytes)
        })?;
        Ok(found.map(|(chunk, _)| chunk).unwrap_or_default())
    }

    pub(super) fn find_checked<T>(
        &self,
        read: &FetchRead,
        take: impl Fn(&Arc<Segment>, Extent, &SegmentRead) -> Result<T, ScanError>,
    ) -> Result<Option<(T, Proof)>, ReadError> {
        let wanted = (
            read.offset,
            read.max_bytes,
            read.upper_bound,
            read.at_least_one,
        );
        self.search(wanted, |segment, size, mut extent, wanted| {
            let fresh = read.now.and_then(|now| self.published.fresh.lock().at(now));
            let place = extent.map(|it| (segment.base(), it.position));
            let fresh = fresh.filter(|it| Some(it.place) <= place);
            let front = match (fresh, extent) {
                (None, Some(extent)) => segment.read_front(extent, wanted, read.copy_bytes),
                _ => Bytes::new(),
            };
            let wanted = &SegmentRead { front, ..*wanted };
            let proof = match fresh {
                Some(start) => Proof::Fresh(start),
                None => Proof::Checked(self.verify((segment, size), extent.as_mut(), wanted)?),
            };
            extent
                .map(|it| Ok((take(segment, it, wanted)?, proof)))
                .transpose()
        })
    }

    /// The aborted transactions for a read whose batches span `size` bytes.
    pub(super) fn aborted_for(
        &self,
        read: &FetchRead,
        size: u64,
        proof: Proof,
    ) -> Result<Vec<AbortedTransaction>, StorageError> {
        match proof {
            _ if !read.is_committed || size == 0 => Ok(Vec::new()),
            Proof::Fresh(start) => self.aborted_since(Some(start), read.offset, size),
            Proof::Checked(it) => {
                self.confirm_aborted(it, self.aborted_since(None, read.offset, size))
            }
        }
    }
}

impl Segment {
    /// The bytes of a short read and the header after them, so that one copy serves both the check and the response.
    /// Empty if the bytes may stay in their file.
    fn read_front(&self, extent: Extent, wanted: &SegmentRead, copy_bytes: usize) -> Bytes {
        let most = extent
            .first_size
            .map_or(wanted.max_bytes, |size| wanted.bytes_with_first(size));
        let (len, copy_bytes): (u64, u64) = (most.min(extent.len()), copy_bytes.saturate());
        if len == 0 || len >= LEAST_RANGE || len > copy_bytes {
            return Bytes::new();
        }
        // After an error, the check reads the file itself. It reports the error, and finds the batches before it.
        self.bytes(extent, len + HEADER_BYTES).unwrap_or_default()
    }
}
