//! [`Files`]: the segments of a log at one moment, and the search for a position in them.

use std::{
    collections::BTreeSet,
    io,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_records::{AnyBatch, BatchError, Decompressor, RecordView};
use ottla_types::{Offset, Saturate};

use super::{
    Extent, ReaderError,
    listing::{self, Found, Listed, Listing},
    patched::Patched,
};
use crate::{
    file_names::{self, Kind},
    fs::{Access, File, FileSystem},
    log::{
        BatchFile, FilePart,
        damage::walk::offsets_of,
        index::{Entry, OffsetEntry, OnDisk, TimeEntry},
    },
};

/// A segment as the reader sees it: its file, and the bytes that the journal adds.
#[derive(Debug)]
pub(super) struct Segment {
    /// From its base offset to that of the next one.
    pub(super) offsets: Range<Offset>,
    file: Option<Listed>,
    journaled: Vec<Extent>,
    /// The bytes that belong to the log.
    len: u64,
    /// Whether the offsets after its last batch had records.
    is_short: bool,
}

/// The segments of a log.
#[derive(Debug)]
pub(super) struct Files {
    pub(super) fs: Arc<dyn FileSystem>,
    pub(super) dir: PathBuf,
    pub(super) segments: Vec<Segment>,
    pub(super) snapshots: BTreeSet<i64>,
    pub(super) loose: Option<Offset>,
    pub(super) end: Offset,
    /// Whether the file of the last segment is missing, so that the log may have ended later.
    pub(super) lacks_last: bool,
}

impl Files {
    /// Lists the segments. [`Self::find_end`] must follow.
    pub(super) fn list(
        fs: &Arc<dyn FileSystem>,
        dir: &Path,
        journaled: &[Extent],
    ) -> Result<Self, ReaderError> {
        let (listing, mut found) = Listing::take(&**fs, dir)?;
        for extent in journaled {
            found.entry(extent.segment).or_default();
        }
        let mut segments = Vec::new();
        let mut next = Offset(i64::MAX);
        for (
            base,
            Found {
                file,
                size,
                is_short,
            },
        ) in found.into_iter().rev()
        {
            let journaled =
                Vec::from_iter(journaled.iter().filter(|it| it.segment == base).cloned());
            let stored = file.as_ref().map(|it| it.metadata.len);
            let len = stored.max(journaled.last().map(Extent::end));
            segments.push(Segment {
                offsets: Offset(base)..next,
                file,
                journaled,
                len: len.unwrap_or(0),
                is_short: is_short || len.is_none_or(|it| it < size),
            });
            next = Offset(base);
        }
        segments.reverse();
        Ok(Self {
            fs: Arc::clone(fs),
            dir: dir.to_owned(),
            lacks_last: segments.last().is_some_and(|it| it.is_short),
            segments,
            snapshots: listing.snapshots,
            loose: listing.loose,
            end: Offset(0),
        })
    }

    /// Ends the last segment before preallocated space or an unfinished write. The log is known to have reached `known_end`.
    pub(super) fn find_end(
        &mut self,
        known_end: Offset,
        is_in_use: bool,
    ) -> Result<(), ReaderError> {
        let mut last = self.segments.pop().unwrap_or_else(|| Segment {
            offsets: Offset(0)..Offset(i64::MAX),
            file: None,
            journaled: Vec::new(),
            len: 0,
            is_short: false,
        });
        last.is_short = false;
        let mut file = self.open(&last, Offset(i64::MAX))?;
        let first = file.0.bytes.start;
        let mut len = first;
        let mut end = last.offsets.start;
        loop {
            // In a preallocated file, a writer may add intact batches after one that was just seen half written.
            let position = file.0.bytes.start;
            if is_in_use && end >= known_end && file.0.intact_at(position).is_none() {
                break;
            }
            match file.next_part() {
                Some(FilePart::Batch { position, batch }) => {
                    let offsets = offsets_of(&batch.header());
                    // No checksum covers a base offset. It is damaged if the batch would otherwise end where the log is known to.
                    let unmoved_end = end.plus(offsets.end.0 - offsets.start.0);
                    let is_end_known = position == len && (position > first || first == 0);
                    if is_end_known && unmoved_end == known_end && offsets.end > known_end {
                        break;
                    }
                    len = position.saturating_add(batch.bytes().len().saturate());
                    end = offsets.end;
                }
                Some(FilePart::Damage { .. }) => {}
                None => break,
            }
        }
        self.check(&last, &file)?;
        self.end = end;
        last.len = len;
        last.offsets.end = self.end;
        self.segments.push(last);
        Ok(())
    }

    pub(super) fn first_offset(&self) -> Offset {
        self.segments
            .first()
            .map_or(self.end, |it| it.offsets.start)
    }

    /// The segments that have some of `offsets`.
    pub(super) fn within(&self, offsets: &Range<Offset>) -> &[Segment] {
        let first = self
            .segments
            .partition_point(|it| it.offsets.end <= offsets.start);
        let end = self
            .segments
            .partition_point(|it| it.offsets.start < offsets.end);
        self.segments.get(first..end).unwrap_or_default()
    }

    /// The batches of a segment, from one that begins at `offset` or earlier.
    pub(super) fn open(&self, segment: &Segment, offset: Offset) -> Result<BatchFile, ReaderError> {
        let file = Patched {
            file: segment
                .file
                .as_ref()
                .map(|it| self.reopen(it))
                .transpose()?,
            extents: segment.journaled.clone(),
        };
        let mut batches = BatchFile::new(Arc::new(file), 0..segment.len, segment.offsets.clone());
        batches.0.is_short = segment.is_short;
        let base = segment.offsets.start;
        if offset <= base {
            return Ok(batches);
        }
        // Zeros fill the index of Apache Kafka's active segment, and an index may be newer than the segment.
        let is_before = |it: &OffsetEntry| {
            (1..segment.len).contains(&it.position.into())
                && base.plus(it.relative.into()) <= offset
        };
        if let Some(entry) = self.last_entry(segment, Kind::OffsetIndex, is_before)? {
            let found = batches.0.intact_at(entry.position.into());
            if found.is_some_and(|it| offsets_of(&it).start <= base.plus(entry.relative.into())) {
                batches.0.bytes.start = entry.position.into();
            }
        }
        Ok(batches)
    }

    /// Whether the file with the segment's name is still the one that was listed, so that its indexes describe that one.
    pub(super) fn is_in_place(&self, segment: &Segment) -> bool {
        let path = file_names::segment_path(&self.dir, segment.offsets.start.0);
        let listed = segment.file.as_ref().filter(|it| it.path == path);
        let is_last = segment.offsets.end == self.end;
        listed
            .zip(self.fs.metadata(&path).ok())
            .is_some_and(|(listed, now)| {
                now == listed.metadata || is_last && now.len >= segment.len
            })
    }

    /// Whether an index of a segment has an entry for one of its offsets from `end` on, at which its batches have ended.
    pub(super) fn is_indexed_from(
        &self,
        segment: &Segment,
        end: Offset,
    ) -> Result<bool, ReaderError> {
        let offset = |relative: u32| segment.offsets.start.plus(relative.into());
        let is_own = |relative| offset(relative) < segment.offsets.end;
        let by_offset = self.last_entry(segment, Kind::OffsetIndex, |it: &OffsetEntry| {
            it.position > 0 && is_own(it.relative)
        })?;
        let by_time = self.last_entry(segment, Kind::TimeIndex, |it: &TimeEntry| {
            it.timestamp > 0 && is_own(it.relative)
        })?;
        let last = by_offset
            .map(|it| it.relative)
            .max(by_time.map(|it| it.relative));
        Ok(last.is_some_and(|it| offset(it) >= end) && self.is_in_place(segment))
    }

    fn reopen(&self, listed: &Listed) -> Result<Arc<dyn File>, ReaderError> {
        if let Some(file) = &listed.pinned {
            return Ok(Arc::clone(file));
        }
        let file = listing::open(&*self.fs, &listed.path)?;
        match self.fs.metadata(&listed.path) {
            Ok(metadata) if metadata == listed.metadata => Ok(file),
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(ReaderError::reading(&listed.path)(error))
            }
            _ => Err(ReaderError::Changed(listed.path.clone())),
        }
    }

    /// Fails if the disk has refused a read of a segment, so that its damage may not be real.
    pub(super) fn check(&self, segment: &Segment, batches: &BatchFile) -> Result<(), ReaderError> {
        let path = file_names::segment_path(&self.dir, segment.offsets.start.0);
        batches.check().map_err(ReaderError::reading(&path))
    }

    /// Fails if a truncation has removed a part of a segment since it was listed.
    pub(super) fn check_whole(&self, segment: &Segment) -> Result<(), ReaderError> {
        let Some(listed) = &segment.file else {
            return Ok(());
        };
        let len = self.reopen(listed)?.len();
        match len.map_err(ReaderError::reading(&listed.path))?
            < segment.len.min(listed.metadata.len)
        {
            true => Err(ReaderError::Changed(listed.path.clone())),
            false => Ok(()),
        }
    }

    /// The last of the leading entries of an index that satisfy `is_before`. A segment needs no index.
    pub(super) fn last_entry<E: Entry>(
        &self,
        segment: &Segment,
        kind: Kind,
        is_before: impl Fn(&E) -> bool,
    ) -> Result<Option<E>, ReaderError> {
        let path = file_names::path(&self.dir, segment.offsets.start.0, kind);
        let search = || {
            let file = match self.fs.open(&path, Access::Read) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
                file => file?,
            };
            let len: usize = file.len()?.saturate();
            let index = OnDisk {
                file: Some(file),
                count: len / E::SIZE,
            };
            let last = index.partition_point(&is_before)?.saturating_sub(1);
            Ok(index.entries(last, 1)?.pop().filter(&is_before))
        };
        search().map_err(ReaderError::reading(&path))
    }

    /// Passes each record of a batch to `each`.
    pub(super) fn visit(
        &self,
        batch: &AnyBatch<'_>,
        decompressor: &mut Decompressor,
        mut each: impl FnMut(RecordView<'_>),
    ) -> Result<(), ReaderError> {
        let damaged =
            |error: BatchError| self.damaged(offsets_of(&batch.header()), &error.to_string());
        for record in batch.records(decompressor).map_err(damaged)? {
            each(record.map_err(damaged)?);
        }
        Ok(())
    }

    pub(super) fn damaged(&self, offsets: Range<Offset>, reason: &str) -> ReaderError {
        ReaderError::Damaged {
            dir: self.dir.clone(),
            offsets: offsets.start.0.saturate()..offsets.end.0.saturate(),
            reason: reason.to_owned(),
        }
    }
}
