//! Reading batches, into memory or as a range of a file.

pub(super) mod consumer;
pub(super) mod fetch;
pub(super) mod outcomes;
mod point;
mod records;
mod verify;

use std::{
    io,
    ops::Range,
    sync::{Arc, atomic::AtomicU64},
};

use bytes::Bytes;
use ottla_records::{AnyHeader, BatchError};
use ottla_types::{Offset, Saturate};
use ottla_wire::{Chunk, FileRange};
use parking_lot::Mutex;

use super::{
    Log, View,
    append::{positions::AppendPositions, scan_failed},
    buffers,
    damage::missing_at,
    error::{ReadError, StorageError},
    file_bytes::LogBytes,
    scan::{Scan, ScanError},
    segment::Segment,
    segment_list::Mark,
};

/// Batches as they are in the log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogSlice {
    /// The bytes of the batches. The first batch may begin before the requested offset, and the last
    /// one may be cut short, as in Apache Kafka.
    pub data: Bytes,
}

/// The part of a read that concerns one segment.
struct SegmentRead {
    offset: Offset,
    max_bytes: u64,
    /// Only records before this offset are read.
    upper_bound: Option<Offset>,
    /// The offset at which the segment ends.
    next: Offset,
    at_least_one: bool,
    /// How often the log was truncated before this read began.
    truncations: u64,
    /// The first bytes of the extent, if they were read for their check.
    front: Bytes,
}

impl SegmentRead {
    /// How many bytes to take if the first batch has `first_size` bytes. A first batch that does not fit is
    /// taken alone, or not at all.
    const fn bytes_with_first(&self, first_size: u64) -> u64 {
        match (first_size <= self.max_bytes, self.at_least_one) {
            (true, _) => self.max_bytes,
            (false, true) => first_size,
            (false, false) => 0,
        }
    }
}

impl Log {
    /// Reads batches from the one that holds `offset` on: up to `max_bytes`, from one segment, and only
    /// records before `upper_bound`. With `at_least_one` the first batch is returned whole whatever its
    /// size; otherwise nothing is returned if it does not fit.
    ///
    /// # Errors
    /// [`ReadError::OutOfRange`] if `offset` lies outside the log, or before its local start.
    pub fn read(
        &self,
        offset: Offset,
        max_bytes: usize,
        upper_bound: Offset,
        at_least_one: bool,
    ) -> Result<LogSlice, ReadError> {
        let wanted = (offset, max_bytes, upper_bound, at_least_one);
        let data = self.find(wanted, |segment, extent, wanted| {
            segment.read(extent, wanted)
        })?;
        Ok(LogSlice {
            data: data.unwrap_or_default(),
        })
    }

    /// Reads the same batches in order to send them. A large part stays in its file and is sent from there, if the file
    /// has a descriptor. Sending it fails once the end of the log was truncated.
    ///
    /// A small part stays in its file too if it has more than `copy_bytes` and at least 1 KiB. A range keeps its file
    /// open, so this is not done at the limit of open files.
    ///
    /// # Errors
    /// The errors of [`read`](Self::read).
    pub fn read_to_send(
        &self,
        offset: Offset,
        max_bytes: usize,
        upper_bound: Offset,
        at_least_one: bool,
        copy_bytes: usize,
    ) -> Result<Chunk, ReadError> {
        let wanted = (offset, max_bytes, upper_bound, at_least_one);
        let chunk = self.find(wanted, |segment, mut extent, wanted| {
            self.chunk_of(segment, &mut extent, wanted, copy_bytes)
        })?;
        Ok(chunk.unwrap_or_default())
    }

    /// The requested part of the extent, in memory or as a range of its file.
    fn chunk_of(
        &self,
        segment: &Arc<Segment>,
        extent: &mut Extent,
        wanted: &SegmentRead,
        copy_bytes: usize,
    ) -> Result<Chunk, ScanError> {
        let copy_bytes: u64 = copy_bytes.saturate();
        let stays_in_file = |len| {
            len >= LEAST_RANGE
                || len > copy_bytes && len >= LEAST_SMALL_RANGE && self.fs.open_files().has_room()
        };
        match segment.range(extent, wanted, &self.published.truncations, stays_in_file)? {
            Some(chunk) => Ok(chunk),
            None => segment.read(*extent, wanted).map(Chunk::from),
        }
    }

    /// Finds the segment with the requested batches, and takes them with `take`. `None` if there are
    /// none.
    fn find<T>(
        &self,
        wanted: (Offset, usize, Offset, bool),
        take: impl Fn(&Arc<Segment>, Extent, &SegmentRead) -> Result<T, ScanError>,
    ) -> Result<Option<T>, ReadError> {
        self.search(wanted, |segment, _, extent, wanted| {
            extent.map(|it| take(segment, it, wanted)).transpose()
        })
    }

    /// Like [`Self::find`], but `take` also gets the size of the segment, and the segments that have no such batches.
    fn search<T>(
        &self,
        (offset, max_bytes, upper_bound, at_least_one): (Offset, usize, Offset, bool),
        take: impl Fn(&Arc<Segment>, u64, Option<Extent>, &SegmentRead) -> Result<Option<T>, ScanError>,
    ) -> Result<Option<T>, ReadError> {
        self.consistently_at(|view, truncations| {
            let (start, end) = (self.tiering().local_start_offset(), view.end);
            if offset < start || offset > end {
                return Err(ReadError::OutOfRange { start, end });
            }
            let limit = upper_bound.min(end);
            if offset >= limit || (max_bytes == 0 && !at_least_one) {
                return Ok(None);
            }
            for index in view.floor(offset)..view.segments.len() {
                let Some(segment) = view.segments.get(index) else {
                    break;
                };
                if segment.base() >= limit.0 {
                    break;
                }
                let (mut next, mut size) = (view.end_of(index), view.size_of(index));
                // A read that comes from a gap must meet a hole at the start of this segment.
                let mut offset = offset.max(Offset(segment.base()));
                let bridge = segment.health.bridge_at(offset);
                let segment = match &bridge {
                    None => segment,
                    Some(bridge) if offset < bridge.served(end).0 => {
                        (next, size) = (bridge.hole.offsets.end, bridge.served(end).1);
                        &bridge.segment
                    }
                    Some(bridge) if bridge.hole.offsets.end < next.min(limit) => {
                        offset = bridge.hole.offsets.end;
                        segment
                    }
                    Some(_) => continue,
                };
                let wanted = SegmentRead {
                    offset,
                    max_bytes: max_bytes.saturate(),
                    upper_bound: (limit < next).then_some(limit),
                    next,
                    at_least_one,
                    truncations,
                    front: Bytes::new(),
                };
                let taken = segment
                    .extent(&wanted, size, &self.published.append_positions)
                    .and_then(|extent| take(segment, size, extent, &wanted));
                // Compaction may have removed all records after the offset from this segment.
                if let Some(taken) = taken.map_err(|error| scan_failed(segment, error))? {
                    return Ok(Some(taken));
                }
                if index + 1 < view.segments.len() && self.may_lack_end(segment, offset) {
                    return Err(scan_failed(segment, missing_at(segment.size())).into());
                }
            }
            Ok(None)
        })
    }

    /// Whether a closed segment without a batch from `offset` on may have lost some.
    fn may_lack_end(&self, segment: &Segment, offset: Offset) -> bool {
        segment.marks.has(Mark::Short)
            || self.repair().is_replicated()
                && !segment.health.is_gap_accepted()
                && !segment.is_compacted_from(offset, self.config().compact)
    }

    /// Runs `read` on the view of readers, and again if the log was truncated meanwhile.
    pub(super) fn consistently<T, E: From<StorageError>>(
        &self,
        read: impl Fn(&View) -> Result<T, E>,
    ) -> Result<T, E> {
        self.consistently_at(|view, _| read(view))
    }

    /// The same; `read` is also told how often the log was truncated before.
    fn consistently_at<T, E: From<StorageError>>(
        &self,
        read: impl Fn(&View, u64) -> Result<T, E>,
    ) -> Result<T, E> {
        self.status.check_readable()?;
        loop {
            let before = self.published.truncation_count();
            let view = self.view();
            let result = read(&view, before);
            let is_uncut = self.published.truncation_count() == before;
            // A segment that was removed meanwhile can no longer be opened by name.
            let is_current = result.is_ok() || Arc::ptr_eq(&view.segments, &self.view().segments);
            if is_uncut && is_current {
                return result;
            }
            self.status.check_readable()?;
        }
    }
}

impl Segment {
    /// The positions of the requested batches, whatever their size; `None` if this segment holds none.
    fn extent(
        &self,
        wanted: &SegmentRead,
        end: u64,
        append_positions: &Mutex<AppendPositions>,
    ) -> Result<Option<Extent>, ScanError> {
        let (end, upper_bound) = match self.health.next_hole(wanted.offset) {
            Some((position, first)) if first <= wanted.offset => return Err(missing_at(position)),
            Some((position, first)) => (
                end.min(position),
                wanted.upper_bound.filter(|it| *it < first),
            ),
            None => (end, wanted.upper_bound),
        };
        let known = |offset: Offset| append_positions.lock().position_of(self.base(), offset.0);
        let read_before = || self.read_ends.lock().position_of(wanted, end);
        let mut is_plausible = true;
        let (position, first_size) = match known(wanted.offset).or_else(read_before) {
            Some(position) => (position, None),
            None => match self.locate(wanted.offset.0, end)? {
                Some(found) => {
                    is_plausible = self.is_plausible(&found.header, wanted.next);
                    (found.position, Some(found.size()))
                }
                // The hole may follow a gap.
                None if self.health.next_hole(wanted.offset).is_some() => {
                    return Err(missing_at(end));
                }
                None => return Ok(None),
            },
        };
        let end = match upper_bound {
            None => end,
            Some(bound) => match known(bound) {
                Some(limit) => limit.min(end),
                None => {
                    let (limit, is_sure) = self.end_before(bound, position..end, wanted.next)?;
                    is_plausible &= is_sure;
                    limit
                }
            },
        };
        Ok(Some(Extent {
            position,
            end,
            first_size,
            is_plausible,
        }))
    }

    /// Whether a header to which the index has led can belong to this segment, which ends at `next`.
    fn is_plausible(&self, header: &AnyHeader, next: Offset) -> bool {
        matches!(header, AnyHeader::V2(it) if it.base_offset().0 >= self.base() && it.last_offset() < next)
    }

    /// Reads the requested part of the extent into memory.
    fn read(&self, extent: Extent, wanted: &SegmentRead) -> Result<Bytes, ScanError> {
        let bytes = |len: u64| {
            let count: usize = len.min(extent.len()).saturate();
            if count <= wanted.front.len() {
                return Ok(wanted.front.slice(..count));
            }
            self.bytes(extent, len)
        };
        let size = match extent.first_size {
            Some(size) => extent.check_first(size)?,
            None => {
                let data = bytes(wanted.max_bytes.max(HEADER_BYTES))?;
                // If the upper bound lies inside the first batch, the extent is empty.
                if data.is_empty() {
                    return Ok(data);
                }
                let size = extent.parse_first_size(&data)?;
                if size <= wanted.max_bytes {
                    self.note_read(extent.position, &data, wanted)?;
                    return Ok(data);
                }
                size
            }
        };
        let data = bytes(wanted.bytes_with_first(size))?;
        if size <= wanted.max_bytes {
            self.note_read(extent.position, &data, wanted)?;
        }
        Ok(data)
    }

    /// Remembers where the last whole batch of `data` ends. It gives up after [`MOST_STEPS`]
    /// batches: an index lookup costs less then.
    fn note_read(&self, position: u64, data: &[u8], wanted: &SegmentRead) -> Result<(), ScanError> {
        let mut end = None;
        let mut rest = data;
        for _ in 0..MOST_STEPS {
            let Ok(header) = AnyHeader::parse(rest) else {
                break;
            };
            let Some(behind) = rest.get(header.size_in_bytes()..) else {
                break;
            };
            if matches!(header, AnyHeader::V2(it) if it.last_offset() >= wanted.next || end.is_some_and(|end| it.base_offset() < end))
            {
                // A client would skip records without an error, since no checksum covers a base offset.
                return Err(ScanError::Bad {
                    position,
                    error: BatchError::Size {
                        size: header.size_in_bytes().saturate(),
                    },
                });
            }
            end = Some(header.last_offset().next());
            rest = behind;
        }
        let read: u64 = (data.len() - rest.len()).saturate();
        if let Some(offset) = end {
            let end = ReadEnd {
                truncations: wanted.truncations,
                offset,
                position: position + read,
            };
            self.read_ends.lock().note(end, wanted.offset);
        }
        Ok(())
    }

    /// The requested part of the extent as a range of the file; `None` if reading it is possible only
    /// in memory, or `stays_in_file` refuses its length. With a range, the extent gets the size of its first batch.
    fn range(
        self: &Arc<Self>,
        extent: &mut Extent,
        wanted: &SegmentRead,
        cuts: &Arc<AtomicU64>,
        stays_in_file: impl Fn(u64) -> bool,
    ) -> Result<Option<Chunk>, ScanError> {
        let most = match extent.first_size {
            Some(size) => wanted.bytes_with_first(size),
            None => wanted.max_bytes,
        };
        if !stays_in_file(extent.len().min(most)) {
            return Ok(None);
        }
        let file = self.log()?;
        if file.descriptor().is_none() {
            return Ok(None);
        }
        let size = match extent.first_size {
            Some(size) => extent.check_first(size)?,
            None => extent.parse_first_size(&self.bytes(*extent, HEADER_BYTES)?)?,
        };
        extent.first_size = Some(size);
        let len = wanted.bytes_with_first(size).min(extent.len());
        if len == 0 {
            return Ok(Some(Chunk::default()));
        }
        self.trust().watch(&*file, extent.position, len);
        let len = len.saturate();
        let file = Arc::new(LogBytes::new(file, self, cuts));
        Ok(Some(FileRange::new(file, extent.position, len).into()))
    }

    /// Reads up to `len` bytes of the extent.
    fn bytes(&self, extent: Extent, len: u64) -> Result<Bytes, ScanError> {
        let len: usize = len.min(extent.len()).saturate();
        if len == 0 {
            return Ok(Bytes::new());
        }
        let mut data = buffers::take(len);
        let read = self.log()?.read_at(&mut data, len, extent.position)?;
        if read < len {
            return Err(ScanError::Io(io::ErrorKind::UnexpectedEof.into()));
        }
        Ok(buffers::share(data))
    }

    /// The position after the last batch within `bytes` that ends before `bound`, and whether the batches confirm the index.
    fn end_before(
        &self,
        bound: Offset,
        bytes: Range<u64>,
        next: Offset,
    ) -> Result<(u64, bool), ScanError> {
        let floor = self.floor_position(bound.0.saturating_sub(1))?;
        let from = if bytes.contains(&floor) {
            floor
        } else {
            bytes.start
        };
        let file = self.log()?;
        let mut scan = Scan::new(&*file, from, bytes.end);
        let (mut position, mut is_plausible) = (from, true);
        while let Some(found) = scan.next()? {
            is_plausible &= self.is_plausible(&found.header, next);
            if found.header.last_offset() >= bound {
                break;
            }
            position = found.position + found.size();
        }
        Ok((
            position,
            is_plausible && (position > from || from == bytes.start),
        ))
    }
}

/// Where the last reads of a segment ended. Consumers that read on ask for these offsets next.
#[derive(Debug, Default)]
pub(super) struct ReadEnds(Vec<ReadEnd>);

#[derive(Clone, Copy, Debug)]
struct ReadEnd {
    /// How often the log had been truncated before that read. A later truncation may have changed what lies
    /// at the position.
    truncations: u64,
    offset: Offset,
    position: u64,
}

impl ReadEnds {
    /// The position of the batch that `wanted` begins with. At the `end` of the segment there may be none:
    /// compaction leaves gaps between segments.
    fn position_of(&self, wanted: &SegmentRead, end: u64) -> Option<u64> {
        let is_next = |read: &&ReadEnd| {
            (read.offset, read.truncations) == (wanted.offset, wanted.truncations)
        };
        let read = self.0.iter().find(is_next)?;
        (read.position < end).then_some(read.position)
    }

    /// Notes the end of a read that began with `offset`, in place of the one that it went on from.
    fn note(&mut self, end: ReadEnd, offset: Offset) {
        let former = self.0.iter().position(|read| read.offset == offset);
        if let Some(former) = former.or_else(|| (self.0.len() == MOST_READERS).then_some(0)) {
            self.0.remove(former);
        }
        self.0.push(end);
    }
}

/// A range of a segment's file that begins with a batch.
#[derive(Clone, Copy)]
struct Extent {
    position: u64,
    end: u64,
    /// The size of the first batch, if its header was read to find it.
    first_size: Option<u64>,
    /// Whether nothing suggests that a damaged index has led to these positions.
    is_plausible: bool,
}

impl Extent {
    const fn len(self) -> u64 {
        self.end.saturating_sub(self.position)
    }

    /// The size of the first batch. `data` begins where the extent begins.
    fn parse_first_size(self, data: &[u8]) -> Result<u64, ScanError> {
        match AnyHeader::parse(data) {
            Ok(header) => self.check_first(header.size_in_bytes().saturate()),
            Err(error) => Err(self.bad(error)),
        }
    }

    /// Returns the size of the first batch. It is an error if the file ends before the batch does:
    /// otherwise a reader would never reach the end of the log.
    fn check_first(self, size: u64) -> Result<u64, ScanError> {
        if size <= self.len() || self.len() == 0 {
            return Ok(size);
        }
        Err(self.bad(BatchError::Truncated {
            needed: size.saturate(),
            available: self.len().saturate(),
        }))
    }

    const fn bad(self, error: BatchError) -> ScanError {
        ScanError::Bad {
            position: self.position,
            error,
        }
    }
}

/// Enough bytes for the header of a batch of any format.
const HEADER_BYTES: u64 = 61;

/// The number of consumers per segment whose next position is cached. It costs 200 bytes for each
/// segment that is read.
const MOST_READERS: usize = 8;

/// How many batches of a read are stepped over to find its end.
const MOST_STEPS: usize = 128;

/// Copying fewer bytes than this costs less than sending them from the file (`benches/README.md`).
const LEAST_RANGE: u64 = 192 << 10;

/// A shorter range would save hardly any memory.
const LEAST_SMALL_RANGE: u64 = 1 << 10;
