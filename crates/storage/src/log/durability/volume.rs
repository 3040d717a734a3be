//! Syncing many logs with one sync of their volume.

use std::path::Path;

use ottla_types::Offset;

use crate::{
    fault::Fault,
    fs::FileSystem,
    log::{Log, StorageError, View},
};

/// The end of a log before its volume was synced.
struct Mark {
    view: View,
    truncations: u64,
    /// Where the journal ended.
    position: u64,
}

/// Syncs everything that was appended to these logs before the call, with one sync of their volume.
/// Other threads may keep appending. Returns the end of the durable part of each, in order, or
/// `None` if the file system cannot sync a whole volume.
pub fn sync_together(
    fs: &dyn FileSystem,
    logs: &[&Log],
) -> Option<Vec<Result<Offset, StorageError>>> {
    let marks: Vec<_> = logs.iter().map(|log| log.mark()).collect();
    let paths: Vec<&Path> = logs.iter().map(|log| log.dir()).collect();
    let synced = match fs.sync_volumes(&paths) {
        Ok(false) => return None,
        Ok(true) => Ok(()),
        Err(error) => Err(Fault::new("sync the volume of", paths.first()?, error)),
    };
    let ends = logs.iter().zip(marks).map(|(log, mark)| {
        if let Err(fault) = &synced {
            log.latch_unsynced(fault);
            return Err(fault.clone().into());
        }
        for segment in mark.view.segments.iter() {
            log.check_earlier_syncs(segment)?;
        }
        log.note_synced(&mark);
        log.status.check_readable()?;
        Ok(log.durable_end_offset())
    });
    Some(ends.collect())
}

impl Log {
    fn mark(&self) -> Mark {
        // In this order: everything in the journal by now is in the view, and a truncation after
        // the count is noticed.
        let position = self.journal.get().map_or(0, |journal| journal.position());
        let truncations = self.published.truncation_count();
        Mark {
            view: self.view(),
            truncations,
            position,
        }
    }

    /// Records that the log is synced up to the mark.
    fn note_synced(&self, mark: &Mark) {
        let view = self.published.lock();
        if self.published.truncation_count() != mark.truncations {
            return;
        }
        let first = mark.view.floor(self.synced_end_offset().plus(-1));
        for (index, segment) in mark.view.segments.iter().enumerate().skip(first) {
            segment.raise_synced(mark.view.size_of(index));
        }
        self.published.raise_synced_end(mark.view.end);
        drop(view);
        if let Some(journal) = self.journal.get() {
            journal.note_synced(mark.position, mark.view.end);
        }
    }
}
