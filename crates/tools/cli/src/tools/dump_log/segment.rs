//! Reads a file of batches with the framing and the error messages of Apache Kafka's tool, which also prints damaged batches.

use std::{
    ops::Range,
    path::{Path, PathBuf},
};

use ottla_records::{AnyBatch, AnyHeader, HEADER_LEN};
use ottla_storage::{
    broker::BatchFile,
    fs::{Access, FileSystem as _, OsFileSystem},
};
use ottla_types::{Offset, Saturate};

use crate::java::exception::Exception;

/// Offset and size in front of every batch, and the byte that tells its format.
const LOG_OVERHEAD: u64 = 12;
const MAGIC_AT: usize = 16;
/// The newest format of batches.
const NEWEST: i8 = 2;
/// Size of the smallest record, of format 0.
const SMALLEST: i32 = 14;
/// A larger batch is loaded only if its end looks right, since its size may be the damage.
const PLAUSIBLE_BYTES: u64 = 64 << 20;

const CORRUPT: &str = "org.apache.kafka.common.errors.CorruptRecordException";

/// A segment, a set-aside part of one, or a metadata snapshot.
pub(super) struct Segment {
    pub(super) path: PathBuf,
    pub(super) len: u64,
    pub(super) batches: BatchFile,
    /// A copy of the last batch, if it has an unknown format.
    later: Vec<u8>,
}

/// A batch whose checksum may be wrong.
pub(super) struct Framed<'a> {
    pub(super) batch: AnyBatch<'a>,
    /// The format, if it is an unknown one. Such a batch is read as the newest format.
    pub(super) later_magic: Option<i8>,
}

impl Segment {
    /// Opens a file, of which at most `limit` bytes are read.
    pub(super) fn open(path: &Path, limit: u64) -> Result<Self, Exception> {
        let failed = |error| Exception::of_file(&path.to_string_lossy(), &error);
        let file = OsFileSystem.open(path, Access::Read).map_err(failed)?;
        // This fails for a directory.
        file.read_at(&mut Vec::new(), 1, 0).map_err(failed)?;
        let len = file.len().map_err(failed)?;
        Ok(Self {
            path: path.to_owned(),
            len,
            batches: BatchFile::new(file, 0..len.min(limit), Offset(0)..Offset(i64::MAX)),
            later: Vec::new(),
        })
    }

    /// Fails if the disk has refused a read.
    pub(super) fn check(&self) -> Result<(), Exception> {
        let checked = self.batches.check();
        checked.map_err(|error| Exception::of_file(&self.path.to_string_lossy(), &error))
    }

    /// The complete batch at the start of `bytes`; `None` at the end of the data. An impossible batch size is an error.
    pub(super) fn batch_in(&mut self, bytes: Range<u64>) -> Result<Option<Framed<'_>>, Exception> {
        let available = bytes.end.min(self.len).saturating_sub(bytes.start);
        let front = self
            .batches
            .bytes(bytes.start..bytes.start + available.min(18));
        let Some(&[.., a, b, c, d, _, _, _, _, magic, _]) = front.first_chunk::<18>() else {
            return Ok(None);
        };
        self.check()?;
        let size = i32::from_be_bytes([a, b, c, d]);
        if size == 0 && self.batches.is_blank_from(bytes.start) {
            return Ok(None);
        }
        if size < SMALLEST {
            let path = self.path.display();
            let text = format!(
                "Found record size {size} smaller than minimum record overhead ({SMALLEST}) in file {path}."
            );
            return Err(Exception::new(CORRUPT, text));
        }
        let len = LOG_OVERHEAD.saturating_add(size.saturate());
        if len > available {
            return Ok(None);
        }
        let positions = bytes.start..bytes.start + len;
        let next = positions.end..positions.end + HEADER_LEN as u64;
        if len > PLAUSIBLE_BYTES
            && len < available
            && AnyHeader::parse(self.batches.bytes(next)).is_err()
            && !self.batches.is_blank_from(positions.end)
        {
            let path = self.path.display();
            let text = format!(
                "Found record size {size} at position {} in file {path}, but no batch follows it.",
                bytes.start
            );
            return Err(Exception::new(CORRUPT, text));
        }
        self.batches.bytes(positions.clone());
        self.check()?;
        let mut whole = self.batches.bytes(positions);
        let later_magic = Some(magic.cast_signed()).filter(|it| *it > NEWEST);
        if later_magic.is_some() {
            whole.clone_into(&mut self.later);
            self.later[MAGIC_AT] = NEWEST.cast_unsigned();
            whole = &self.later;
        }
        let (batch, _) =
            AnyBatch::parse(whole).map_err(|it| Exception::new(CORRUPT, it.to_string()))?;
        Ok(Some(Framed { batch, later_magic }))
    }
}
