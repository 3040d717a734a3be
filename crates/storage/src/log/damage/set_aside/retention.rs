//! The removal of set-aside files. Like a segment, a file goes as a whole.
//!
//! A1  a file goes when `retention.ms` or the log start offset has passed all its records, unless the log may salvage them
//! A2  only a spare file goes for any other reason. No file is spare while its partition has an open loss

use std::{cmp::Reverse, ops::Range, sync::atomic::Ordering};

use ottla_types::{LeaderEpoch, Now, Offset, loss::Loss};

use super::{FileName, SetAside};
use crate::{
    fault::Fault,
    fs::{DirEntry, Reason},
    log::{
        Log, Repair, StorageError,
        damage::walk::{Item, epoch_of, offsets_of},
    },
};

/// The limits of the spare files with [`SetAside::Diverged`] records, for each log.
const DIVERGED_FILES: usize = 4;
const DIVERGED_MS: i64 = 7 * 24 * 60 * 60 * 1000;
/// The age below which [`DIVERGED_FILES`] removes no file, so that all files of the last truncation stay.
const RECENT_MS: i64 = 60 * 1000;
/// The number of bytes after which a call leaves the unread files to the next one.
const MAX_READ_BYTES: u64 = 2 << 30;

/// A summary of the intact batches of a file.
#[derive(Clone, Debug)]
pub(super) struct Contents {
    /// Without an intact batch, all offsets from the segment's base on.
    offsets: Range<Offset>,
    first_epoch: Option<LeaderEpoch>,
    last_epoch: Option<LeaderEpoch>,
    /// The largest timestamp; if there is none, the time of the last write.
    newest_ms: i64,
}

impl Contents {
    /// Whether the start of a log with the offsets `log` has passed the file.
    fn is_before(&self, name: FileName, log: &Range<Offset>, is_spare: bool) -> bool {
        let has_passed_all = log.start >= self.offsets.end.min(log.end);
        match name.cut {
            // A start at the cut itself may also mean that only the older records have expired.
            Some(cut) if is_spare => {
                log.start > cut.offset || log.start == cut.offset && cut.has_predecessor
            }
            Some(cut) => log.start > cut.offset && has_passed_all,
            None => {
                log.start > self.offsets.start
                    && (has_passed_all || is_spare && name.kind.is_some())
            }
        }
    }

    fn belongs_to(&self, name: FileName, loss: &Loss) -> bool {
        let first = name.cut.map_or(self.offsets.start, |it| it.offset);
        loss.reuses_offsets()
            && first < loss.end
            && loss.start < self.offsets.end
            && self.first_epoch <= Some(loss.epoch)
    }
}

impl Repair<'_> {
    /// Removes the set-aside files that the topic no longer retains. Returns the spare ones among the others, which may
    /// be removed to free space. `losses` are those of the partition.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn expire_set_aside(
        &self,
        now: Now,
        high_watermark: Offset,
        losses: &[Loss],
    ) -> Result<Vec<DirEntry>, StorageError> {
        // A truncation changes the files and the offsets under this lock.
        let flushing = self.log.flushing.lock();
        let (files, offsets) = (
            self.log.list_set_aside()?,
            self.log.log_start_offset()..self.log.log_end_offset(),
        );
        drop(flushing);
        if files.is_empty() {
            self.log.aside.has_files.store(false, Ordering::SeqCst);
            // The second listing finds a file that was added meanwhile.
            self.log
                .list_set_aside()
                .inspect_err(|_| self.log.aside.note_file())?;
        }
        let (config, mut spare, mut diverged) = (self.log.config(), Vec::new(), 0);
        let age_ms = |time: i64| now.wall.0.saturating_sub(time);
        for (name, entry, contents) in self.log.read_set_aside(files)? {
            let is_spare = !losses.iter().any(Loss::is_open)
                && match name.kind {
                    Some(SetAside::Diverged | SetAside::Doubtful) => true,
                    Some(SetAside::Committed) => {
                        losses.iter().any(|it| contents.belongs_to(name, it))
                    }
                    // A file with a cut has lost a conflict, so equal epochs do not show that the log has its records.
                    None => name.cut.is_none() && self.log.has_committed(&contents, high_watermark),
                };
            let is_surplus = match name.kind {
                Some(SetAside::Diverged | SetAside::Doubtful) => {
                    diverged += 1;
                    let limit_ms = if diverged > DIVERGED_FILES {
                        RECENT_MS
                    } else {
                        DIVERGED_MS
                    };
                    age_ms(entry.metadata.modified_ms) > limit_ms
                }
                Some(SetAside::Committed) => false,
                // Compaction cannot tell the keys in damaged bytes.
                None => config.compact,
            };
            let has_expired =
                config.delete && (0..age_ms(contents.newest_ms)).contains(&config.retention_ms);
            if has_expired || contents.is_before(name, &offsets, is_spare) || is_spare && is_surplus
            {
                let path = self.log.dir.join(&entry.name);
                self.log.change_set_aside(|| {
                    Reason::Retention.apply(|| self.log.remove_if_there(&path))
                })?;
                tracing::info!(
                    "Removed {}: its records are no longer retained.",
                    path.display()
                );
            } else if is_spare {
                spare.push(entry);
            }
        }
        Ok(spare)
    }
}

impl Log {
    /// Whether the log has the batches of a file again. Two logs with the same leader epoch at an offset are equal up to it.
    fn has_committed(&self, contents: &Contents, high_watermark: Offset) -> bool {
        contents.offsets.end <= high_watermark
            && contents.last_epoch.is_some()
            && contents.last_epoch == self.epoch_at(contents.offsets.end.plus(-1))
            && self.repair().damaged_segments().is_empty()
            && self.repair().suspect_segment().is_none()
    }

    /// The files that can be judged now, the newest first. Each is read once.
    fn read_set_aside(
        &self,
        mut files: Vec<(FileName, DirEntry)>,
    ) -> Result<Vec<(FileName, DirEntry, Contents)>, Fault> {
        files.retain(|it| !self.may_salvage(it.0));
        files.sort_by_key(|it| Reverse(it.1.metadata.modified_ms));
        let known = self.aside.contents.lock().clone();
        let (mut found, mut bytes) = (Vec::new(), 0);
        for (name, entry) in files {
            let mut contents = known.iter().find(|it| it.0 == entry).map(|it| it.1.clone());
            if contents.is_none() && bytes < MAX_READ_BYTES {
                bytes += entry.metadata.len;
                contents = self.read_contents(name, &entry)?;
            }
            found.extend(contents.map(|it| (name, entry, it)));
        }
        *self.aside.contents.lock() = found
            .iter()
            .map(|it| (it.1.clone(), it.2.clone()))
            .collect();
        Ok(found)
    }

    fn read_contents(&self, name: FileName, entry: &DirEntry) -> Result<Option<Contents>, Fault> {
        let Some(mut walk) = self.walk_set_aside(name, &self.dir.join(&entry.name))? else {
            return Ok(None);
        };
        let (mut first, mut last, mut newest_ms) = (None, None, -1);
        while let Some(item) = walk.next() {
            if let Item::Batch(_, batch) = item {
                last = Some(batch.header());
                first = first.or(last);
                newest_ms = newest_ms.max(batch.header().max_timestamp());
            }
        }
        // The part that the disk has refused to read may have later batches.
        let last = last.filter(|_| !walk.file.has_failed());
        if last.is_none() || newest_ms < 0 {
            newest_ms = newest_ms.max(entry.metadata.modified_ms);
        }
        Ok(Some(Contents {
            offsets: first.map_or(name.base, |it| offsets_of(&it).start)
                ..last.map_or(Offset(i64::MAX), |it| offsets_of(&it).end),
            first_epoch: first.as_ref().and_then(epoch_of),
            last_epoch: last.as_ref().and_then(epoch_of),
            newest_ms,
        }))
    }
}
