//! Compares the segment list with the directory, and puts an empty segment in the place of each missing one.
//!
//! Such a placeholder is a hole, which other replicas can fill. Without it, missing first segments would raise the log start,
//! which reaches the other replicas once this one leads, and a gap in a compacted log would pass for compaction.

use std::{collections::BTreeSet, ops::Range};

use ottla_types::{Offset, Saturate};

use super::{Cut, Opening};
use crate::{
    fault::Fault,
    file_names::{self, Kind, SEGMENT_LIST},
    fs::Access,
    log::{
        recovery::repair::next_offset,
        segment_list::{
            Mark,
            file::{self, ListEntry},
        },
    },
};

impl Opening {
    /// To be called before the segments are opened. `committed` is the stored high watermark.
    pub(super) fn replace_missing(&mut self, committed: Offset) -> Result<(), Fault> {
        // After a crash, a torn line is no sign of a bad disk.
        if self.listing.list.has_damaged_line && self.start.clean {
            tracing::warn!(
                "The segment list {} is damaged. Rebuilding it from the directory",
                self.dir.join(SEGMENT_LIST).display()
            );
        }
        if self.listing.list.entries.is_empty() && self.listing.missing.is_empty() {
            return self.restore_vanished_start();
        }
        // A log without any segment is lost as a whole, which its caller finds out.
        let Some(&last) = self.listing.logs.keys().next_back() else {
            return Ok(());
        };
        let mut expected = self.expected_bases();
        let new_active = self.judge_missing_end(&mut expected, last, committed);
        let mut holes = Vec::new();
        for (&base, &next) in expected.iter().zip(expected.iter().skip(1)) {
            holes.extend(self.hole_in(base..next)?);
        }
        self.list_holes(&holes)?;
        if let Some(base) = new_active {
            self.create_placeholder(base)?;
        }
        self.fill_holes(&holes)?;
        self.recover_after(&holes);
        Ok(())
    }

    /// The base offsets of the segments that exist or should exist.
    fn expected_bases(&self) -> BTreeSet<i64> {
        let present = self.listing.logs.keys().copied();
        let first = present.clone().next();
        let listed = self.listing.list.entries.values();
        listed
            .filter(|it| !it.is_start() || Some(it.base) < first)
            .flat_map(|it| [it.base, it.next])
            .chain(present)
            .collect()
    }

    /// Handles the `expected` segments after the `last` one that exists. A replica ends early, and fetches them again. Any
    /// other log keeps its known end, so that no offset is used twice: the result is the base of its new active segment.
    fn judge_missing_end(
        &mut self,
        expected: &mut BTreeSet<i64>,
        last: i64,
        committed: Offset,
    ) -> Option<i64> {
        let newest = expected.last().copied().filter(|it| *it > last)?;
        tracing::error!(
            "The segments after {} are missing",
            file_names::path(&self.dir, last, Kind::Log).display()
        );
        // After a clean stop, the recovery point tells how many records they had.
        self.has_lost_unknown_end = !self.start.clean;
        if self.replica.is_some() {
            expected.retain(|it| *it <= last);
            return None;
        }
        let end = newest.max(self.start.recovery_point.max(committed).0);
        expected.insert(end);
        Some(end)
    }

    /// The missing offsets, if the segment for `offsets` has no file, or its file was emptied.
    fn hole_in(&self, mut offsets: Range<i64>) -> Result<Option<Range<i64>>, Fault> {
        let (logs, listed) = (&self.listing.logs, &self.listing.list.entries);
        let entry = listed.get(&offsets.start).filter(|it| !it.is_start());
        let had_batches = entry.map(|it| it.size > 0 || it.is_short);
        let is_missing = match logs.get(&offsets.start) {
            Some(len) => {
                *len == 0
                    && had_batches.unwrap_or_else(|| self.listing.missing.contains(&offsets.start))
            }
            None => had_batches != Some(false),
        };
        if !is_missing || offsets.end <= self.start.log_start_offset.0 {
            return Ok(None);
        }
        // The operator may have put in the segments of another replica, which begin at other offsets.
        if let Some((base, len)) = logs.range(..offsets.start).next_back()
            && !logs.contains_key(&offsets.start)
            && listed.get(base).is_none_or(|it| it.size != *len)
        {
            let path = file_names::path(&self.dir, *base, Kind::Log);
            let end = next_offset(&*self.fs, &path, *base, *len)?;
            offsets.start = offsets.start.max(end.0);
        }
        Ok(Some(offsets).filter(|it| !it.is_empty()))
    }

    /// Marks the holes in the list, before their placeholders hide that the files were missing.
    fn list_holes(&mut self, holes: &[Range<i64>]) -> Result<(), Fault> {
        let mut is_changed = false;
        for hole in holes {
            let entry = self.listing.list.entries.entry(hole.start).or_default();
            if !entry.is_short || entry.size > 0 {
                tracing::error!(
                    "The segment {} is missing or empty. It had the offsets {} to {}",
                    file_names::path(&self.dir, hole.start, Kind::Log).display(),
                    hole.start,
                    hole.end - 1
                );
                *entry = ListEntry {
                    next: hole.end,
                    is_short: true,
                    is_compacted: entry.is_compacted,
                    ..ListEntry::start(hole.start)
                };
                is_changed = true;
            }
        }
        if is_changed {
            self.store_list()
        } else {
            Ok(())
        }
    }

    /// Gives each hole its marker and its placeholder, and removes the markers of former holes.
    fn fill_holes(&mut self, holes: &[Range<i64>]) -> Result<(), Fault> {
        let mut former = std::mem::take(&mut self.listing.missing);
        for base in holes.iter().map(|it| it.start) {
            former.remove(&base);
            let marker = file_names::missing_marker(&self.dir, base);
            let marked = self.fs.open(&marker, Access::Create);
            let marked = marked.map_err(|error| Fault::new("create", &marker, error));
            match marked.and_then(|_| self.create_placeholder(base)) {
                // A log must open on a full disk too, so that retention can free space.
                Err(fault) if fault.is_no_space() => {
                    tracing::warn!("No space to create {}", fault.path().display());
                    self.listing.logs.insert(base, 0);
                    self.fileless.insert(base);
                }
                created => created?,
            }
        }
        for base in former {
            let marker = file_names::missing_marker(&self.dir, base);
            let removed = self.fs.remove_file(&marker);
            removed.map_err(|error| Fault::new("remove", &marker, error))?;
        }
        Ok(())
    }

    pub(super) fn create_placeholder(&mut self, base: i64) -> Result<(), Fault> {
        for kind in [Kind::OffsetIndex, Kind::TimeIndex] {
            if self.listing.indexes.get(&(base, kind)) > Some(&0) {
                self.listing.indexes.remove(&(base, kind));
                self.remove(base, kind)?;
            }
        }
        if self.listing.logs.contains_key(&base) {
            return Ok(());
        }
        let path = file_names::path(&self.dir, base, Kind::Log);
        let create = || {
            let file = self.fs.open(&path, Access::Create)?;
            // Retention judges a segment without records by this time.
            let Some((next, _)) = self.listing.logs.range(base..).next() else {
                return Ok(());
            };
            let next = file_names::path(&self.dir, *next, Kind::Log);
            file.set_modified(self.fs.metadata(&next)?.modified_ms)
        };
        create().map_err(|error| Fault::new("create", &path, error))?;
        self.listing.logs.insert(base, 0);
        self.names_dirty = true;
        Ok(())
    }

    /// Moves the recovery point past the holes, since recovery would end the log at the first one. A replica leaves it before a
    /// hole without which it cannot rebuild the state of its producers, and fetches the rest of the log again.
    fn recover_after(&mut self, holes: &[Range<i64>]) {
        for hole in holes {
            let is_leading = self.listing.logs.range(..hole.end).all(|it| *it.1 == 0);
            if is_leading || self.replica.is_none() || self.listing.snapshots.contains(&hole.end) {
                self.start.recovery_point = self.start.recovery_point.max(Offset(hole.end));
            }
        }
    }

    /// Notes the holes in the opened segments, and reports a lost end.
    pub(super) fn note_missing(&mut self) -> Result<(), Fault> {
        self.unlist_end()?;
        for (segment, next) in self.segments.iter().zip(self.segments.iter().skip(1)) {
            match segment.size() {
                _ if !segment.marks.has(Mark::Short) => {}
                0 => (segment.health).note_missing(Offset(segment.base())..Offset(next.base())),
                _ => segment.health.suspect(),
            }
        }
        if self.has_lost_unknown_end {
            self.recovered.cut.get_or_insert_with(|| Cut::at(self.end));
        }
        Ok(())
    }

    /// Takes the last opened segment and all later ones off the list, before they are changed (M3).
    pub(super) fn unlist_end(&mut self) -> Result<(), Fault> {
        let last = self.segments.last().inspect(|it| it.marks.reopen());
        let entries = &mut self.listing.list.entries;
        let before = entries.len();
        entries.retain(|_, it| last.is_some_and(|last| it.next <= last.base()));
        if entries.len() < before {
            self.store_list()
        } else {
            Ok(())
        }
    }

    fn store_list(&mut self) -> Result<(), Fault> {
        let text = file::encode(self.listing.list.entries.values());
        self.list_state = file::write_or_remove(&*self.fs, &self.dir, &text)
            .map_err(|error| Fault::new("write to", &self.dir.join(SEGMENT_LIST), error))?;
        self.sync_dir()
    }

    /// Finds the missing first segments of a replica that has no list yet, by their leftover indexes or leader epochs.
    fn restore_vanished_start(&mut self) -> Result<(), Fault> {
        let (Some(_), Some(&first), false) = (
            self.replica,
            self.listing.logs.keys().next(),
            self.is_tiered,
        ) else {
            return Ok(());
        };
        let stored = self.start.log_start_offset.0;
        // Only a clean stop is sure to have removed the epochs of deleted records. A stored start may be within a batch.
        let by_epochs = self
            .epochs
            .entries()
            .first()
            .filter(|it| self.start.clean && it.1.0 < first);
        let by_epochs = by_epochs.map(|it| {
            if stored > 0 {
                (stored - (1 << 20)).max(0)
            } else {
                it.1.0
            }
        });
        let base = self
            .listing
            .vanished
            .first()
            .copied()
            .filter(|it| *it < first)
            .or(by_epochs);
        let Some(base) = base.filter(|it| stored < first && i32::try_from(first - it).is_ok())
        else {
            return Ok(());
        };
        let [path, next] = [base, first].map(|it| file_names::path(&self.dir, it, Kind::Log));
        // Earlier releases kept the epochs of a log whose records had all expired. That looks the same as a loss, and
        // taking a loss for an expiry would make this replica delete the other replicas' records once it leads.
        tracing::error!(
            "The segments before {} are missing, or were deleted without their indexes or leader epochs. They are fetched \
             again if another replica has them",
            next.display()
        );
        // In a compacted log, a gap alone is no sign of damage.
        let content: &[u8] = if self.config.compact { &[0xff] } else { &[] };
        let create = || {
            self.fs.replace(&path, content)?;
            self.fs
                .open(&path, Access::Write)?
                .set_modified(self.fs.metadata(&next)?.modified_ms)
        };
        create().map_err(|error| Fault::new("create", &path, error))?;
        self.listing.logs.insert(base, content.len().saturate());
        Ok(())
    }
}
