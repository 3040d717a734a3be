//! Reads the facts about a file that [`reconcile`](super::reconcile) asks for.

use std::{
    io,
    ops::Range,
    path::{Path, PathBuf},
};

use ottla_records::AnyHeader;
use ottla_types::{Offset, Saturate};

use super::{LogFile, Run, Source, Tail, Unread};
use crate::{
    fault::Fault,
    file_names::{self, Kind, Suffix},
    fs::{Access, FileSystem},
    log::{
        damage::walk::{Absence, Item, Walk, epoch_of, offsets_of},
        index::{Entry, OffsetEntry, TimeEntry},
    },
};

/// The size of the reads at the end of a file. Index entries are 4 KiB apart by default.
const TAIL_BYTES: u64 = 16 << 10;

impl LogFile {
    pub(in crate::log) fn path(&self, dir: &Path) -> PathBuf {
        let path = file_names::path(dir, self.base, Kind::Log);
        match self.source {
            Source::Segment => path,
            Source::Swap => file_names::suffixed(&path, Suffix::Swap),
            Source::Loose => file_names::loose_path(dir, self.base),
        }
    }
}

/// Reads one of `files`, and returns the number of bytes that this took.
pub(in crate::log) fn read(
    fs: &dyn FileSystem,
    dir: &Path,
    files: &mut [LogFile],
    unread: Unread,
) -> Result<u64, Fault> {
    let file = &files[unread.index];
    let others = files.iter().filter_map(|it| it.run.as_ref());
    let lasts = Vec::from_iter(others.filter_map(|it| Some((it.end, it.last_crc?))));
    let surveyed = survey(fs, dir, file, unread.is_whole.then_some(&lasts[..]));
    let (run, bytes) = surveyed.map_err(|error| Fault::new("read", &file.path(dir), error))?;
    files[unread.index].run = Some(Box::new(run));
    Ok(bytes)
}

/// The offset after the last valid batch of the segment at `base`, which has `len` bytes.
pub(crate) fn end_of_segment(
    fs: &dyn FileSystem,
    dir: &Path,
    base: i64,
    len: u64,
) -> io::Result<i64> {
    let file = LogFile {
        source: Source::Segment,
        base,
        len,
        modified_ms: 0,
        run: None,
    };
    Ok(survey(fs, dir, &file, None)?.0.firm_end)
}

/// Reads the last batches of a file. With `lasts`, the end offsets and checksums of the last batches of other files, it reads all.
fn survey(
    fs: &dyn FileSystem,
    dir: &Path,
    file: &LogFile,
    lasts: Option<&[(i64, u32)]>,
) -> io::Result<(Run, u64)> {
    let (base, is_segment) = (file.base, file.source == Source::Segment);
    let mut run = Run {
        end: base,
        firm_end: base,
        newest_ms: -1,
        is_whole: lasts.is_some() || file.len == 0,
        ..Run::default()
    };
    let (mut by_offset, mut by_time) = (None, None);
    if is_segment {
        by_offset = last_entry::<OffsetEntry>(fs, dir, base, Kind::OffsetIndex)?;
        by_time = last_entry::<TimeEntry>(fs, dir, base, Kind::TimeIndex)?;
    }
    let by_offset = by_offset.filter(|it| it.position > 0);
    let relatives = [
        by_offset.map(|it| it.relative),
        by_time.filter(|it| it.timestamp > 0).map(|it| it.relative),
    ];
    let indexed = relatives.map(|it| Some(base.saturating_add(it?.into())));
    let opened = fs.open(&file.path(dir), Access::Read)?;
    let mut walk = Walk::of(opened, 0..file.len, Offset(base)..Offset(i64::MAX));
    if let Some(entry) = by_offset.filter(|_| lasts.is_none()) {
        walk.limit_reads(TAIL_BYTES);
        let found = walk.intact_at(entry.position.into());
        if found.is_some_and(|it| Some(it.last_offset().0) == indexed[0]) {
            walk.bytes.start = entry.position.into();
        }
    }
    let from = walk.bytes.start;
    while let Some(item) = walk.next() {
        let (position, header) = match item {
            Item::Batch(position, batch) => (position, batch.header()),
            Item::Hole(hole) => {
                run.tail = match walk.absence(&hole) {
                    Some(Absence::Blank) => Tail::Zeros,
                    Some(Absence::Cut) => Tail::Cut,
                    None => Tail::Damaged,
                };
                continue;
            }
        };
        let Range { start, end } = offsets_of(&header);
        let is_confirmed = start.0 == run.end || indexed.contains(&Some(end.0 - 1));
        run.is_sparse |= run.is_whole && start.0 > run.end && run.tail == Tail::None;
        run.firm_end = if is_confirmed {
            end.0
        } else {
            run.end + (end.0 - start.0)
        };
        (run.end, run.tail) = (end.0, Tail::None);
        run.newest_ms = run.newest_ms.max(header.max_timestamp());
        (run.last_crc, run.last_epoch) = (None, epoch_of(&header));
        if let AnyHeader::V2(header) = header {
            run.is_sparse |= run.is_whole && i64::from(header.records_count()) < end.0 - start.0;
            run.last_crc = Some(header.crc());
            if lasts.is_some_and(|it| it.contains(&(end.0, header.crc()))) {
                let size: u64 = header.size_in_bytes().saturate();
                run.joints.push((end.0, position + size));
            }
        }
    }
    run.is_indexed_beyond = indexed.iter().any(|it| *it >= Some(run.end));
    Ok((run, file.len - from))
}

/// The last entry of an index.
pub(in crate::log) fn last_entry<E: Entry>(
    fs: &dyn FileSystem,
    dir: &Path,
    base: i64,
    kind: Kind,
) -> io::Result<Option<E>> {
    let path = file_names::path(dir, base, kind);
    let read = fs.open(&path, Access::Read).and_then(|file| {
        let (size, mut bytes): (u64, _) = (E::SIZE.saturate(), Vec::new());
        if let Some(last) = (file.len()? / size).checked_sub(1) {
            file.read_at(&mut bytes, E::SIZE, last * size)?;
        }
        Ok(E::decode(&bytes))
    });
    or_nothing(read, &path)
}

/// The result of reading the index at `path`. An index is only a hint here, so one that cannot be read has no entries.
pub(in crate::log) fn or_nothing<T: Default>(read: io::Result<T>, path: &Path) -> io::Result<T> {
    read.or_else(|error| match error.kind() {
        _ if crate::fs::is_no_descriptor(&error) => Err(error),
        io::ErrorKind::NotFound => Ok(T::default()),
        _ => {
            tracing::debug!("Reading the segment without {}: {error}", path.display());
            Ok(T::default())
        }
    })
}
