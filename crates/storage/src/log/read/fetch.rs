//! The reads of a broker. They check every batch that is not [trusted](crate::log::trust).

use std::sync::Arc;

use bytes::Bytes;
use ottla_types::{Mono, Offset, Saturate};
use ottla_wire::Chunk;

use super::{Extent, HEADER_BYTES, LEAST_RANGE, SegmentRead};
use crate::log::{
    AbortedTransaction, Log, ReadError, Segment,
    scan::ScanError,
    trust::{Aborts, Moment},
};

/// The arguments of a checked read. The first five are those of [`Log::read_to_send`].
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
    /// The current time. Without it, trusted batches are checked too.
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

/// What a read has taken from a segment, and the aborted transactions if the reader needs them.
type Taken<T> = (T, Vec<AbortedTransaction>);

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
        let found = self.find_checked(read, |segment, extent, wanted| {
            let data = segment.read(extent, wanted)?;
            Ok((data.len(), data))
        })?;
        Ok(found.unwrap_or_default())
    }

    /// Like [`Self::read_to_send`], with the checks of [`Self::read_checked`].
    ///
    /// # Errors
    /// The errors of [`Self::read_checked`].
    pub fn read_for_follower(&self, read: &FetchRead) -> Result<Chunk, ReadError> {
        let found = self.find_checked(read, |segment, mut extent, wanted| {
            let chunk = self.chunk_of(segment, &mut extent, wanted, read.copy_bytes)?;
            Ok((0, chunk))
        })?;
        Ok(found.map(|(chunk, _)| chunk).unwrap_or_default())
    }

    /// Takes intact batches with `take`, which also returns the number of bytes whose aborted transactions are needed.
    pub(super) fn find_checked<T>(
        &self,
        read: &FetchRead,
        take: impl Fn(&Arc<Segment>, Extent, &SegmentRead) -> Result<(usize, T), ScanError>,
    ) -> Result<Option<Taken<T>>, ReadError> {
        let wanted = (
            read.offset,
            read.max_bytes,
            read.upper_bound,
            read.at_least_one,
        );
        let found = self.search(wanted, |segment, size, mut extent, wanted| {
            let truncations = wanted.truncations;
            let at = read.now.map(|now| Moment { now, truncations });
            if let (Some(at), Some(extent)) = (at, extent)
                && let Some(taken) =
                    self.take_trusted(read, at, segment, extent, || take(segment, extent, wanted))
            {
                return Ok(Some(Ok(taken)));
            }
            let front = extent.map(|it| segment.read_front(it, wanted, read.copy_bytes));
            let wanted = &SegmentRead {
                front: front.unwrap_or_default(),
                ..*wanted
            };
            let (transactions, end) = self.verify((segment, size), extent.as_mut(), wanted)?;
            let Some(extent) = extent else {
                return Ok(None);
            };
            let (len, taken) = take(segment, extent, wanted)?;
            let mut aborts = match transactions.is_empty() {
                true => Aborts::None,
                false => Aborts::Unconfirmed,
            };
            let mut aborted = Ok(Vec::new());
            if read.is_committed && len > 0 {
                let indexed = self.aborted_since(None, read.offset, len.saturate());
                aborted = self.confirm_aborted(transactions, indexed);
                if aborted.as_ref().is_ok_and(Vec::is_empty) {
                    aborts = Aborts::None;
                }
            }
            if let Some(at) = at.filter(|_| end > extent.position) {
                segment.trust().add(at, extent.position..end, aborts);
            }
            Ok(Some(aborted.map(|it| (taken, it))))
        })?;
        Ok(found.transpose()?)
    }

    /// Takes the batches without a check. `None` if they need one, which also meets any error again.
    fn take_trusted<T>(
        &self,
        read: &FetchRead,
        at: Moment,
        segment: &Segment,
        extent: Extent,
        take: impl FnOnce() -> Result<(usize, T), ScanError>,
    ) -> Option<Taken<T>> {
        // Only whole batches are trusted, so the first byte stands for a batch that exceeds the limit.
        let len = extent.len().min(read.max_bytes.saturate()).max(1);
        let (trust, bytes) = (segment.trust(), extent.position..extent.position + len);
        let grant = trust
            .grant(at, bytes, read.is_committed)
            .filter(|_| extent.is_plausible)?;
        let (len, taken) = take().ok()?;
        let mut aborted = Vec::new();
        if let Some(first) = grant.first_abort.filter(|_| read.is_committed) {
            let first_entry = Some((segment.base(), first));
            aborted = self
                .aborted_since(first_entry, read.offset, len.saturate())
                .ok()?;
            // Compaction may have replaced the segment and its index meanwhile.
            let view = self.view();
            let (own, later) = view
                .segments
                .get(view.floor(read.offset)..)?
                .split_first()?;
            let is_index_own = std::ptr::eq(&**own, segment)
                && trust.has_own_aborts_from(first)
                && later.iter().all(|it| it.trust().has_own_aborts_from(0));
            if !is_index_own {
                return None;
            }
        }
        trust.holds(grant).then_some((taken, aborted))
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
