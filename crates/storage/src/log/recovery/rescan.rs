//! Reading a segment after a crash, to find its intact batches and rebuild its indexes.

use std::{io, path::Path, sync::Arc};

use ottla_records::BatchError;
use ottla_types::{Offset, Saturate};

use super::repair::Listing;
use crate::{
    fault::Fault,
    file_names::{self, Kind},
    fs::{Access, File, FileSystem},
    log::{
        damage::UncheckedFields,
        epochs::EpochRun,
        index::{
            Entry, OffsetEntry, OnDisk, SparseIndex, TimeEntry, TxnEntry,
            builder::{IndexBuilder, ResumePoint},
        },
        scan::{FULL_SCAN_BYTES, Scan, ScanError},
        segment::SegmentParts,
    },
};

/// A segment that is to be read.
#[derive(Debug)]
pub(crate) struct Recovery<'a> {
    pub(crate) fs: &'a Arc<dyn FileSystem>,
    pub(crate) dir: &'a Path,
    pub(crate) base: i64,
    pub(crate) len: u64,
    pub(crate) interval: u64,
    /// The log was synced up to this offset.
    pub(crate) recovery_point: Offset,
    /// Index entries of batches before this offset were synced, and so were the aborted transactions
    /// that ended before it.
    pub(crate) trusted_before: Offset,
    /// Whether the checksums of the batches are verified.
    pub(crate) is_thorough: bool,
    pub(crate) now_ms: i64,
}

/// The state of a segment after it was read.
#[derive(Debug)]
pub(crate) struct RecoveredSegment {
    pub(crate) parts: SegmentParts,
    /// The offset behind the last intact batch.
    pub(crate) end: Offset,
    /// Leader epochs of the batches that were read.
    pub(crate) epochs: Vec<EpochRun>,
    pub(crate) bytes_read: u64,
    /// The error of the first batch that is not intact.
    pub(crate) fault: Option<BatchError>,
    pub(crate) fields: UncheckedFields,
}

impl Recovery<'_> {
    /// Reads the segment from the last index entry on that can be trusted.
    pub(crate) fn run(&self, listing: &Listing) -> Result<RecoveredSegment, Fault> {
        let path = file_names::path(self.dir, self.base, Kind::Log);
        let failed = |error| Fault::new("read", &path, error);
        let file = self.fs.open(&path, Access::Write).map_err(failed)?;
        let resume = self.resume(&*file, listing).map_err(failed)?;
        let resume = match resume {
            Some(resume) => resume,
            None => self.whole_segment(listing).map_err(failed)?,
        };
        self.walk(&*file, resume).map_err(failed)
    }

    /// The same for a segment whose batches were synced: its index entries need fewer checks.
    pub(crate) fn run_behind_index(&self, listing: &Listing) -> Result<RecoveredSegment, Fault> {
        let path = file_names::path(self.dir, self.base, Kind::Log);
        let failed = |error| Fault::new("read", &path, error);
        let file = self.fs.open(&path, Access::Read).map_err(failed)?;
        let resume = self.behind_index(&*file, listing).map_err(failed)?;
        let resume = match resume {
            Some(resume) => resume,
            None => self.whole_segment(listing).map_err(failed)?,
        };
        self.walk(&*file, resume).map_err(failed)
    }

    fn behind_index(&self, log: &dyn File, listing: &Listing) -> io::Result<Option<ResumePoint>> {
        let is_whole = |kind, size: usize| {
            let len = listing.indexes.get(&(self.base, kind));
            len.is_some_and(|len| len.is_multiple_of(size.saturate()))
        };
        if !is_whole(Kind::OffsetIndex, OffsetEntry::SIZE)
            || !is_whole(Kind::TimeIndex, TimeEntry::SIZE)
        {
            return Ok(None);
        }
        let largest = self.last_entry::<TimeEntry>(listing, Kind::TimeIndex)?;
        let is_time =
            |entry: &TimeEntry| entry.timestamp >= 0 && i32::try_from(entry.relative).is_ok();
        if !largest.as_ref().is_none_or(is_time) {
            return Ok(None);
        }
        let last = self.last_entry::<OffsetEntry>(listing, Kind::OffsetIndex)?;
        let position = match last {
            None => 0,
            Some(last) if self.leads_to_batch(log, &last)? => last.position.into(),
            Some(_) => return Ok(None),
        };
        Ok(Some(ResumePoint {
            position,
            offsets: self.index(listing, Kind::OffsetIndex, usize::MAX),
            times: self.index(listing, Kind::TimeIndex, usize::MAX),
            aborted: self.aborted(listing)?,
            largest,
        }))
    }

    /// Reads the segment from its start, with empty indexes.
    pub(in crate::log) fn whole_segment(&self, listing: &Listing) -> io::Result<ResumePoint> {
        Ok(ResumePoint {
            position: 0,
            offsets: self.index(listing, Kind::OffsetIndex, 0),
            times: self.index(listing, Kind::TimeIndex, 0),
            aborted: self.aborted(listing)?,
            largest: None,
        })
    }

    /// The entries for aborted transactions before the newest snapshot. The others follow from the
    /// batches behind it.
    fn aborted(&self, listing: &Listing) -> io::Result<SparseIndex<TxnEntry>> {
        let entries = self.entries::<TxnEntry>(listing, Kind::TxnIndex)?;
        let valid = valid_prefix(&entries, |entry, before| {
            entry.first_offset < entry.last_offset
                && (self.base..self.trusted_before.0).contains(&entry.last_offset)
                && before.is_none_or(|before| before.last_offset < entry.last_offset)
        });
        Ok(self.index(listing, Kind::TxnIndex, valid))
    }

    fn last_entry<E: Entry>(&self, listing: &Listing, kind: Kind) -> io::Result<Option<E>> {
        let disk = self.on_disk::<E>(listing, kind)?;
        match disk.count.checked_sub(1) {
            Some(last) => Ok(disk.entries(last, 1)?.first().copied()),
            None => Ok(None),
        }
    }

    fn leads_to_batch(&self, log: &dyn File, entry: &OffsetEntry) -> io::Result<bool> {
        // The first batch of a segment never has an entry.
        if entry.position == 0 {
            return Ok(false);
        }
        let mut scan = Scan::new(log, entry.position.into(), self.len);
        match scan.next() {
            Ok(Some(found)) => Ok(found.header.last_offset().0
                == self.base + i64::from(entry.relative)
                && scan
                    .whole(&found)
                    .is_ok_and(|batch| batch.check_crc().is_ok())),
            Ok(None) | Err(ScanError::Bad { .. }) => Ok(false),
            Err(ScanError::Io(error)) => Err(error),
        }
    }

    /// Whether the entry agrees with a batch.
    fn agrees_with_batch(
        &self,
        log: &dyn File,
        offsets: &[OffsetEntry],
        entry: &TimeEntry,
    ) -> io::Result<bool> {
        let before = offsets.partition_point(|offset| offset.relative <= entry.relative);
        let floor = before.checked_sub(1).and_then(|floor| offsets.get(floor));
        let from = floor.map_or(0, |floor| floor.position.into());
        let offset = self.base + i64::from(entry.relative);
        let mut scan = Scan::new(log, from, self.len);
        loop {
            match scan.next() {
                Ok(Some(found)) if found.header.last_offset().0 < offset => {}
                Ok(Some(found)) => {
                    let header = &found.header;
                    return Ok(header.last_offset().0 == offset
                        && header.max_timestamp() == entry.timestamp);
                }
                Ok(None) | Err(ScanError::Bad { .. }) => return Ok(false),
                Err(ScanError::Io(error)) => return Err(error),
            }
        }
    }

    fn walk(&self, file: &dyn File, resume: ResumePoint) -> io::Result<RecoveredSegment> {
        let mut walk = IndexBuilder::new(self.base, self.interval, resume);
        let from = walk.position();
        let mut scan = Scan::in_chunks(file, from, self.len, FULL_SCAN_BYTES);
        let mut fields = UncheckedFields::default();
        let fault = loop {
            let found = match scan.next() {
                Ok(Some(found)) => found,
                Ok(None) => break None,
                Err(ScanError::Bad { error, .. }) => break Some(error),
                Err(ScanError::Io(error)) => return Err(error),
            };
            if !walk.fits(&found.header) {
                fields.note_overlap();
                break Some(BatchError::Size {
                    size: found.header.size_in_bytes().saturate(),
                });
            }
            if self.is_thorough {
                match scan.whole(&found).map(|batch| batch.check_crc()) {
                    Ok(Ok(())) => {}
                    Ok(Err(error)) | Err(ScanError::Bad { error, .. }) => break Some(error),
                    Err(ScanError::Io(error)) => return Err(error),
                }
            }
            let expected = (from == 0 || found.position > from).then(|| walk.end());
            fields.meet(found.position, &found.header, expected);
            walk.add(&found.header, found.size());
        };
        let bytes_read = self.len - from;
        Ok(RecoveredSegment {
            end: walk.end(),
            epochs: walk.take_epochs(),
            parts: walk.into_parts(self.now_ms),
            bytes_read,
            fault,
            fields,
        })
    }

    /// Finds the last index entry that was synced before the recovery point, and checks that it leads
    /// to its batch.
    fn resume(&self, log: &dyn File, listing: &Listing) -> io::Result<Option<ResumePoint>> {
        let trusted_before = self.recovery_point.min(self.trusted_before);
        if trusted_before.0 <= self.base {
            return Ok(None);
        }
        let limit: u32 = (trusted_before.0 - self.base).saturate();
        let offsets = self.entries::<OffsetEntry>(listing, Kind::OffsetIndex)?;
        let valid = valid_prefix(&offsets, |entry, before| {
            entry.relative < limit
                && u64::from(entry.position) < self.len
                && before.is_none_or(|before| {
                    before.relative < entry.relative && before.position < entry.position
                })
        });
        let Some(last) = offsets.get(..valid).and_then(<[_]>::last) else {
            return Ok(None);
        };
        let has_times = listing.indexes.contains_key(&(self.base, Kind::TimeIndex));
        if !has_times || !self.leads_to_batch(log, last)? {
            return Ok(None);
        }
        // Later entries of the time index may belong to batches that were cut off.
        let times = self.entries::<TimeEntry>(listing, Kind::TimeIndex)?;
        let valid_times = valid_prefix(&times, |entry, before| {
            entry.relative <= last.relative
                && before.is_none_or(|before| {
                    before.timestamp < entry.timestamp && before.relative <= entry.relative
                })
        });
        let offsets = offsets.get(..valid).unwrap_or_default();
        let kept = times.get(..valid_times).unwrap_or_default();
        let valid_times = match kept.last() {
            // A power cut may have kept only half of the last entry. Then nothing on disk relies on it.
            Some(entry) if !self.agrees_with_batch(log, offsets, entry)? => valid_times - 1,
            _ => valid_times,
        };
        Ok(Some(ResumePoint {
            position: last.position.into(),
            offsets: self.index(listing, Kind::OffsetIndex, valid),
            times: self.index(listing, Kind::TimeIndex, valid_times),
            aborted: self.aborted(listing)?,
            largest: times.get(..valid_times).and_then(<[_]>::last).copied(),
        }))
    }

    fn entries<E: Entry>(&self, listing: &Listing, kind: Kind) -> io::Result<Vec<E>> {
        let disk = self.on_disk::<E>(listing, kind)?;
        disk.entries(0, disk.count)
    }

    fn on_disk<E: Entry>(&self, listing: &Listing, kind: Kind) -> io::Result<OnDisk> {
        let Some(len) = listing.indexes.get(&(self.base, kind)) else {
            return Ok(OnDisk {
                file: None,
                count: 0,
            });
        };
        let path = file_names::path(self.dir, self.base, kind);
        let len: usize = (*len).saturate();
        Ok(OnDisk {
            file: Some(self.fs.open(&path, Access::Read)?),
            count: len / E::SIZE,
        })
    }

    fn index<E: Entry>(&self, listing: &Listing, kind: Kind, keep: usize) -> SparseIndex<E> {
        match listing.indexes.get(&(self.base, kind)) {
            None => SparseIndex::empty(),
            Some(len) => {
                let mut index = SparseIndex::of_file(*len);
                index.keep(keep);
                index
            }
        }
    }
}

/// The number of entries before the first invalid one.
fn valid_prefix<E: Entry>(entries: &[E], is_valid: impl Fn(&E, Option<&E>) -> bool) -> usize {
    let mut before = None;
    for (index, entry) in entries.iter().enumerate() {
        if !is_valid(entry, before) {
            return index;
        }
        before = Some(entry);
    }
    entries.len()
}
