//! Keeping the bytes behind damage in files of their own, instead of deleting them.
//!
//! A log ends before the first batch that is damaged or incomplete. If intact batches lie behind it,
//! or the stop was clean, more was lost than the end of the last write, and the operator may want to recover them:
//!
//! ```text
//! 00000000000000000120.log.4096.quarantined   the bytes from 4096 on of the segment at 120
//! 00000000000000000340.log.quarantined        a whole segment behind it
//! ```
//! A name that is taken gets a number. A replica may salvage their batches. `damage::set_aside` removes them.
//!
//! Q1  the bytes are durable under their new name before they are cut off the log
//! Q2  if this is interrupted, the next start does it again, with the same result
//! Q3  without space for the copy of records, the log does not open, unless it can keep them in place behind a hole

use std::{
    io::{self, IoSlice},
    ops::Range,
    path::{Path, PathBuf},
};

use ottla_records::AnyBatch;
use ottla_types::{Offset, Saturate, extensions::files};

use crate::{
    fault::Fault,
    file_names::{self, Kind},
    fs::{Access, File, FileSystem, remove_leftover},
    log::open::Opening,
};

impl Opening {
    /// Whether an intact batch from `offset` on lies at or behind `from` in the segment at `base`, or in a later
    /// segment.
    pub(in crate::log) fn has_batch_behind(
        &self,
        offset: Offset,
        base: i64,
        from: u64,
        later: &[i64],
    ) -> Result<bool, Fault> {
        let places = std::iter::once((base, from)).chain(later.iter().map(|base| (*base, 0)));
        for (base, from) in places {
            let path = file_names::path(&self.dir, base, Kind::Log);
            let failed = |error| Fault::new("read", &path, error);
            let file = self.fs.open(&path, Access::Read).map_err(failed)?;
            let len = self.len_of(base);
            if is_later_format(&*file, self.end.0, from).map_err(failed)?
                || find_batch(&*file, offset.0, from, len).map_err(failed)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Copies the bytes from `from` on of the segment at `base` to a file of their own. Returns how many.
    pub(in crate::log) fn quarantine_tail(&mut self, base: i64, from: u64) -> Result<u64, Fault> {
        let path = file_names::path(&self.dir, base, Kind::Log);
        let len = self.len_of(base);
        if from >= len {
            return Ok(0);
        }
        let source = self.fs.open(&path, Access::Read);
        let source = source.map_err(|error| Fault::new("read", &path, error))?;
        let (target, is_there) = self.tail_name(&path, &*source, from, len)?;
        if is_there {
            self.note_file(&target, true);
            return Ok(len - from);
        }
        let part = suffixed(&target, ".part");
        let copied = copy(&*self.fs, &*source, from, len, &part);
        if let Err(error) = copied {
            remove_leftover(&*self.fs, &part);
            return Err(Fault::new("write", &part, error));
        }
        self.rename(&part, &target)?;
        self.note_file(&target, true);
        self.sync_dir()?;
        self.recovered.quarantined_files += 1;
        Ok(len - from)
    }

    /// Renames whole segments, the last one first, so that a power cut meanwhile leaves no gap.
    pub(in crate::log) fn quarantine_segments(&mut self, bases: &[i64]) -> Result<(), Fault> {
        for &base in bases.iter().rev() {
            let path = file_names::path(&self.dir, base, Kind::Log);
            let target = free_name(&*self.fs, &path, SUFFIX)?;
            self.note_file(&target, false);
            self.rename(&path, &target)?;
            self.sync_dir()?;
            self.recovered.quarantined_files += 1;
            let len = self.forget_segment(base)?;
            if let Some(cut) = &mut self.recovered.cut {
                cut.quarantined += len;
            }
        }
        Ok(())
    }

    /// The name for the copied bytes, and whether an interrupted start made that copy already.
    fn tail_name(
        &self,
        path: &Path,
        source: &dyn File,
        from: u64,
        len: u64,
    ) -> Result<(PathBuf, bool), Fault> {
        let stem = suffixed(path, &format!(".{from}"));
        for name in names(&stem, SUFFIX) {
            let failed = |error| Fault::new("read", &name, error);
            match self.fs.open(&name, Access::Read) {
                Ok(file) if is_same(source, from, len, &*file).map_err(failed)? => {
                    return Ok((name, true));
                }
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok((name, false)),
                Err(error) => return Err(failed(error)),
            }
        }
        Ok((stem, false))
    }

    fn note_file(&mut self, path: &Path, is_tail: bool) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        self.quarantined.push((name.into_owned(), is_tail));
    }

    fn rename(&mut self, from: &Path, to: &Path) -> Result<(), Fault> {
        let renamed = self.fs.rename(from, to);
        renamed.map_err(|error| Fault::new("rename", from, error))
    }
}

/// Whether a batch with the expected offset and an unknown magic byte begins at `position`. It cannot be
/// checked, so it counts as intact.
fn is_later_format(file: &dyn File, offset: i64, position: u64) -> io::Result<bool> {
    const MAGIC_AT: usize = 16;
    let mut front = Vec::new();
    file.read_at(&mut front, MAGIC_AT + 1, position)?;
    Ok(front.starts_with(&offset.to_be_bytes()) && matches!(front.get(MAGIC_AT), Some(3..=127)))
}

/// Whether the name is that of a quarantined file.
pub(super) fn is_quarantined(name: &str) -> bool {
    name.ends_with(SUFFIX)
}

/// The first name with this stem and suffix that no file has.
pub(in crate::log) fn free_name(
    fs: &dyn FileSystem,
    stem: &Path,
    suffix: &str,
) -> Result<PathBuf, Fault> {
    for name in names(stem, suffix) {
        match fs.metadata(&name) {
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(name),
            Err(error) => return Err(Fault::new("look at", &name, error)),
        }
    }
    Ok(stem.to_owned())
}

/// The possible names, the plain one first.
fn names(stem: &Path, suffix: &str) -> impl Iterator<Item = PathBuf> {
    let name = move |number: u32| match number {
        1 => suffixed(stem, suffix),
        _ => suffixed(stem, &format!(".{number}{suffix}")),
    };
    (1..).map(name)
}

pub(in crate::log) fn suffixed(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

pub(in crate::log) fn copy(
    fs: &dyn FileSystem,
    source: &dyn File,
    from: u64,
    len: u64,
    to: &Path,
) -> io::Result<()> {
    let target = fs.open(to, Access::Create)?;
    target.set_len(0)?;
    copy_part(source, from..len, &*target, 0)?;
    target.sync_data()
}

/// Copies the bytes in `part` to `position` of `target`, without a sync.
pub(in crate::log) fn copy_part(
    source: &dyn File,
    part: Range<u64>,
    target: &dyn File,
    position: u64,
) -> io::Result<()> {
    let mut at = part.start;
    while at < part.end {
        let bytes = read(source, at, part.end)?;
        target.write_at(&[IoSlice::new(&bytes)], position + at - part.start)?;
        at += count(&bytes);
    }
    Ok(())
}

fn is_same(source: &dyn File, from: u64, len: u64, other: &dyn File) -> io::Result<bool> {
    if other.len()? != len - from {
        return Ok(false);
    }
    let mut at = from;
    while at < len {
        let bytes = read(source, at, len)?;
        if read(other, at - from, at - from + count(&bytes))? != bytes {
            return Ok(false);
        }
        at += count(&bytes);
    }
    Ok(true)
}

/// Whether an intact batch with offsets from `offset` on begins anywhere in `[from, len)`.
pub(in crate::log) fn find_batch(
    file: &dyn File,
    offset: i64,
    from: u64,
    len: u64,
) -> io::Result<bool> {
    let (mut at, mut blank) = (from, 0);
    while at + BATCH_BYTES_MIN <= len && blank < MOST_BLANK {
        let bytes = read(file, at, len)?;
        blank = match bytes.iter().all(|byte| *byte == 0) {
            true => blank + count(&bytes),
            false => 0,
        };
        for (place, byte) in (0_u64..).zip(&bytes) {
            // Nearly every byte fails this test, so it comes first.
            if *byte == MAGIC && place >= MAGIC_AT {
                let start = place - MAGIC_AT;
                if is_batch(file, offset, at + start, len, front(&bytes, start))? {
                    return Ok(true);
                }
            }
        }
        // A batch that begins in the last bytes is found in the next round.
        let next = count(&bytes).saturating_sub(MAGIC_AT);
        if next == 0 {
            break;
        }
        at += next;
    }
    Ok(false)
}

fn front(bytes: &[u8], start: u64) -> &[u8] {
    bytes.get(start.saturate()..).unwrap_or_default()
}

fn is_batch(file: &dyn File, offset: i64, start: u64, len: u64, front: &[u8]) -> io::Result<bool> {
    let Some((base_offset, rest)) = front.split_first_chunk() else {
        return Ok(false);
    };
    let Some((size, _)) = rest.split_first_chunk() else {
        return Ok(false);
    };
    let size = u64::from(u32::from_be_bytes(*size)) + SIZE_END;
    if i64::from_be_bytes(*base_offset) < offset || size < BATCH_BYTES_MIN || start + size > len {
        return Ok(false);
    }
    let mut bytes = Vec::new();
    file.read_at(&mut bytes, size.saturate(), start)?;
    Ok(AnyBatch::parse(&bytes).is_ok_and(|(batch, _)| batch.check_crc().is_ok()))
}

fn read(file: &dyn File, at: u64, end: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let want = CHUNK.min(end - at);
    match file.read_at(&mut bytes, want.saturate(), at)? {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        _ => Ok(bytes),
    }
}

fn count(bytes: &[u8]) -> u64 {
    bytes.len().saturate()
}

pub(in crate::log) const SUFFIX: &str = files::QUARANTINED;
/// The size of the smallest batch.
const BATCH_BYTES_MIN: u64 = 61;
/// The position of the magic byte in a batch, and its value.
const MAGIC_AT: u64 = 16;
const MAGIC: u8 = 2;
/// How many bytes of a batch its size field does not count.
const SIZE_END: u64 = 12;
const CHUNK: u64 = 256 << 10;
/// The search ends after this many zeros: they were allocated and never written.
const MOST_BLANK: u64 = 16 << 20;
