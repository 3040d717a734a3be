//! The compaction of set-aside files: a record goes when the log has a later one with its key.
//!
//! The offsets of truncated records are used again, so the leader epoch comes first in that order. Damaged bytes stay.

use std::{
    io::{self, IoSlice},
    ops::Range,
    path::Path,
};

use ottla_records::{AnyBatch, BatchError, Decompressor};
use ottla_types::{Offset, Saturate};

use super::FileName;
use crate::{
    fault::Fault,
    fs::{Access, DirEntry, Reason, remove_leftover},
    log::{
        CleanError, CleanTools, Log, OffsetMap, StorageError,
        clean::with_records,
        damage::walk::{Item, Walk, epoch_of},
        recovery::quarantine,
    },
};

/// The most bytes of a hole that are copied at once.
const HOLE_STEP: usize = 1 << 20;

impl Log {
    /// Removes the records that the keys in the offset map supersede. A file that cannot be rewritten does not stop the
    /// compaction of the log.
    pub(in crate::log) fn compact_set_aside(
        &self,
        tools: &mut CleanTools<'_>,
    ) -> Result<(), CleanError> {
        if !self.repair().has_set_aside() {
            return Ok(());
        }
        for (name, entry) in self.list_set_aside()? {
            if self.may_salvage(name) {
                continue;
            }
            match Reason::Compaction.apply(|| self.compact_file(name, &entry, tools)) {
                Err(CleanError::Storage(StorageError::Io(fault))) => tracing::warn!(
                    "{} may keep records that compaction has removed from the log: {fault}: {}. Delete it unless you need it",
                    self.dir.join(&entry.name).display(),
                    fault.kind()
                ),
                other => other?,
            }
        }
        Ok(())
    }

    fn compact_file(
        &self,
        name: FileName,
        entry: &DirEntry,
        tools: &mut CleanTools<'_>,
    ) -> Result<(), CleanError> {
        let path = self.dir.join(&entry.name);
        let mut is_empty = true;
        let is_changed = self.filter_file(name, &path, tools, |bytes| {
            is_empty &= bytes.is_empty();
            Ok(())
        })?;
        if !is_changed {
            return Ok(());
        }
        if is_empty {
            self.change_set_aside(|| self.remove_if_there(&path))?;
            return Ok(self.sync_dir(&self.dir)?);
        }
        let part = quarantine::suffixed(&path, FileName::UNFINISHED);
        let failed = |error| Fault::new("write", &part, error);
        let file = self.change_set_aside(|| self.fs.open(&part, Access::Create).map_err(failed))?;
        let mut len: u64 = 0;
        let written = self.filter_file(name, &path, tools, |bytes| {
            file.write_at(&[IoSlice::new(bytes)], len).map_err(failed)?;
            len = len.saturating_add(bytes.len().saturate());
            Ok(())
        });
        let replaced = written.and_then(|_| {
            file.set_len(len).map_err(failed)?;
            file.set_modified(entry.metadata.modified_ms)
                .map_err(failed)?;
            file.sync_data().map_err(failed)?;
            self.change_set_aside(|| match self.fs.metadata(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    self.remove_if_there(&part)
                }
                _ => self.fs.rename(&part, &path).map_err(failed),
            })?;
            Ok(self.sync_dir(&self.dir)?)
        });
        if replaced.is_err() {
            self.change_set_aside(|| Ok(remove_leftover(&*self.fs, &part)))?;
        }
        replaced
    }

    /// Passes the bytes that stay to `keep`. Returns whether any record goes.
    fn filter_file(
        &self,
        name: FileName,
        path: &Path,
        tools: &mut CleanTools<'_>,
        mut keep: impl FnMut(&[u8]) -> Result<(), Fault>,
    ) -> Result<bool, CleanError> {
        let Some(mut walk) = self.walk_set_aside(name, path)? else {
            return Ok(false);
        };
        let (mut decompressor, mut is_changed) = (Decompressor::with_limit(tools.limit), false);
        while let Some(item) = walk.next() {
            match item {
                Item::Hole(hole) => copy_hole(&mut walk, hole.bytes, &mut keep)?,
                Item::Batch(_, batch) => {
                    let rest = self.without_superseded(&batch, tools.map, &mut decompressor);
                    let rest = rest.map_err(|error| {
                        Fault::new(
                            "read",
                            path,
                            io::Error::new(io::ErrorKind::InvalidData, error),
                        )
                    })?;
                    is_changed |= rest.is_some();
                    keep(rest.as_deref().unwrap_or_else(|| batch.bytes()))?;
                    if !(tools.throttle)(batch.bytes().len().saturate()) {
                        return Err(CleanError::Interrupted);
                    }
                }
            }
        }
        if walk.file.has_failed() {
            return Err(Fault::new(
                "read",
                path,
                io::Error::other("the disk has refused a read"),
            )
            .into());
        }
        Ok(is_changed)
    }

    /// The bytes that replace `batch`; `None` if all its records stay.
    fn without_superseded(
        &self,
        batch: &AnyBatch<'_>,
        map: &OffsetMap,
        decompressor: &mut Decompressor,
    ) -> Result<Option<Vec<u8>>, BatchError> {
        if matches!(batch, AnyBatch::V2(it) if it.is_control() || it.records_count() == 0) {
            return Ok(None);
        }
        let epoch = epoch_of(&batch.header());
        let mut records = match batch.checked_records(decompressor) {
            Err(error) if batch.is_malformed(error) => {
                tracing::debug!(
                    "A malformed batch that {} has set aside stays: {error}",
                    self.dir.display()
                );
                return Ok(None);
            }
            records => records?.collect::<Result<Vec<_>, _>>()?,
        };
        let count = records.len();
        records.retain(|record| {
            let last = record.key.and_then(|key| map.get(key)).map(Offset);
            last.is_none_or(|last| {
                (epoch.and_then(|_| self.epoch_at(last)), last) <= (epoch, record.offset)
            })
        });
        (records.len() < count)
            .then(|| with_records(batch, &records))
            .transpose()
    }
}

fn copy_hole(
    walk: &mut Walk,
    bytes: Range<u64>,
    mut keep: impl FnMut(&[u8]) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let end = bytes.end;
    bytes
        .step_by(HOLE_STEP)
        .try_for_each(|start| keep(walk.read(start..end.min(start + HOLE_STEP as u64))))
}
