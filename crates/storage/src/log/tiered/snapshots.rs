//! The producer snapshot at the start of a segment, which is rebuilt if it is missing or damaged.

use std::{io::ErrorKind, sync::Arc};

use ottla_types::Offset;

use crate::{
    fault::Fault,
    file_names::{self, Kind},
    log::{
        Flushing, Log, StorageError,
        producers::{Producers, snapshot},
        recovery::replay::replay,
        segment::Segment,
    },
};

/// The state of all producers at an offset.
pub(in crate::log) struct Snapshot {
    pub(super) bytes: Vec<u8>,
    pub(in crate::log) producers: Producers,
    /// Whether it is in an intact file, which no flush writes again.
    pub(in crate::log) is_written: bool,
}

impl Log {
    /// The snapshot at `offset`, where the closed segments `before` end. They are all local segments up to there.
    pub(in crate::log) fn snapshot_after(
        &self,
        flushing: &mut Flushing,
        before: &[Arc<Segment>],
        offset: i64,
    ) -> Result<Snapshot, StorageError> {
        if let Some(known) = self.known_snapshot(flushing, offset)? {
            return Ok(known);
        }
        let mut from = before.first().map_or(offset, |first| first.base());
        let mut producers = Producers::default();
        for segment in before.iter().rev() {
            if let Some(known) = self.known_snapshot(flushing, segment.base())? {
                (from, producers) = (segment.base(), known.producers);
                break;
            }
        }
        replay(before, Offset(from), Offset(offset), &mut producers)?;
        let bytes = snapshot::encode(&producers);
        // A snapshot on disk makes recovery trust the indexes before it.
        let is_written = before.iter().all(|segment| segment.is_sealed())
            && self.write_rebuilt(flushing, offset, &bytes)?;
        Ok(Snapshot {
            bytes,
            producers,
            is_written,
        })
    }

    /// Returns `false` if there is no space for the file.
    fn write_rebuilt(
        &self,
        flushing: &mut Flushing,
        offset: i64,
        bytes: &[u8],
    ) -> Result<bool, StorageError> {
        match self.write_snapshot(flushing, offset, bytes) {
            Ok(()) => self.sync_names()?,
            Err(fault) if fault.is_no_space() => {
                self.status.check_readable()?;
                flushing.snapshots.remove(offset);
                self.remove_if_there(&file_names::path(&self.dir, offset, Kind::Snapshot))?;
                return Ok(false);
            }
            Err(fault) => return Err(fault.into()),
        }
        Ok(true)
    }

    /// The snapshot at `offset` from memory or from its file; `None` if it is missing or damaged.
    pub(in crate::log) fn known_snapshot(
        &self,
        flushing: &Flushing,
        offset: i64,
    ) -> Result<Option<Snapshot>, Fault> {
        let path = file_names::path(&self.dir, offset, Kind::Snapshot);
        let failed = |error| Fault::new("read", &path, error);
        let is_it = |(at, _): &&(i64, Vec<u8>)| *at == offset;
        let pending = self.pending.snapshots.lock().iter().find(is_it).cloned();
        let (bytes, is_written) = match pending {
            Some((_, bytes)) => (bytes, false),
            None if !flushing.snapshots.contains(offset) => return Ok(None),
            None => match self.fs.read(&path) {
                Ok(bytes) => (bytes, true),
                Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
                Err(error) => return Err(failed(error)),
            },
        };
        snapshot::check_version(&bytes).map_err(failed)?;
        let Some(producers) = snapshot::decode(&bytes, 0, i64::MAX) else {
            snapshot::log_damage(&path);
            return Ok(None);
        };
        Ok(Some(Snapshot {
            bytes,
            producers,
            is_written,
        }))
    }
}
