//! Finds the segment files that lack batches before their end, such as a file that was copied over another one.
//!
//! A gap between two batches is no sign of a loss: compaction, links and restores leave gaps too, and followers copy them. But all of
//! those write the index and the segment list together with the file. So a gap counts as a loss only if the later batches lie before
//! the positions at which the index or the list expects them.
//!
//! A1  a lost gap gets filler bytes, so it is a hole for every reader and every later start, even after the index was rebuilt
//! A2  a file is read whole only if its length contradicts the list, or its last index entry leads to no batch

use std::{
    collections::BTreeSet,
    io::{self, IoSlice},
    ops::Range,
    path::Path,
    sync::Arc,
};

use ottla_records::AnyHeader;
use ottla_types::Offset;

use super::Opening;
use crate::{
    fault::Fault,
    file_names::{self, Kind, Suffix},
    fs::{Access, File, Reason, remove_leftover},
    log::{
        damage::{
            FILLER,
            walk::{HEADER_BYTES, Item, Walk, offsets_of},
        },
        index::{Entry, OffsetEntry},
        reconcile::survey,
        recovery::{quarantine, repair::repair},
        segment_list::{ListState, file::ListEntry},
    },
};

/// A claim that the batch with `offset` begins at `position` or later.
#[derive(Clone, Copy, Debug)]
struct Anchor {
    offset: Offset,
    position: u64,
}

/// Offsets without a batch, and the position of the batch after them.
#[derive(Debug)]
struct Gap {
    offsets: Range<Offset>,
    position: u64,
}

/// A segment file that may differ from what the log has written.
struct Suspect {
    base: i64,
    len: u64,
    file: Arc<dyn File>,
    line: Option<ListEntry>,
}

impl Suspect {
    fn walk(&self, first: i64) -> Walk {
        let offsets = Offset(first)..Offset(i64::MAX);
        Walk::of(Arc::clone(&self.file), 0..self.len, offsets)
    }

    /// Whether the batch at the anchor's position can be the one that was indexed.
    fn confirms(&self, anchor: Anchor) -> bool {
        let mut walk = self.walk(self.base);
        walk.limit_reads(0);
        walk.header_at(anchor.position).is_some_and(|it| {
            matches!(it, AnyHeader::Legacy(_))
                || (Offset(self.base)..=anchor.offset).contains(&offsets_of(&it).start)
        })
    }

    /// The gaps among the batches before `end` at which bytes have left the file. `last` is the file's former end, if that is known.
    fn lost_gaps(&self, anchors: Vec<Anchor>, last: Option<Anchor>, end: Offset) -> Vec<Gap> {
        let mut anchors = anchors.into_iter().chain(last).peekable();
        let (mut walk, mut expected) = (self.walk(self.base), Offset(self.base));
        // The gaps since the last anchor, and the bytes that were lost before that anchor.
        let (mut lost, mut recent, mut shift) = (Vec::new(), Vec::new(), 0);
        // Damage since the last anchor explains a shift too.
        let mut has_hole = false;
        while let Some(item) = walk.next() {
            let (position, header) = match item {
                Item::Batch(position, batch) => (position, batch.header()),
                Item::Hole(hole) => {
                    (expected, has_hole) = (hole.offsets.end, true);
                    continue;
                }
            };
            let offsets = offsets_of(&header);
            if offsets.end > end {
                return lost;
            }
            // The first offset of a legacy batch is unknown.
            let gap = match header {
                AnyHeader::V2(_) => expected..offsets.start,
                AnyHeader::Legacy(_) => expected..expected,
            };
            expected = offsets.end;
            if !gap.is_empty() {
                let offsets = gap.clone();
                recent.push(Gap { offsets, position });
            }
            while let Some(anchor) = anchors.next_if(|it| it.offset < expected) {
                let moved = anchor.position.saturating_sub(position);
                if !has_hole && (moved > shift || gap.contains(&anchor.offset)) {
                    lost.append(&mut recent);
                }
                (shift, has_hole) = (shift.max(moved), false);
                recent.retain(|it| it.position + shift > anchor.position);
            }
        }
        if !has_hole
            && last.is_some_and(|it| it.offset == expected && it.position > self.len + shift)
        {
            lost.append(&mut recent);
        }
        lost
    }

    /// Writes a copy of the file with filler bytes in each of the `gaps`. Returns its length.
    fn write_with_holes(&self, gaps: &[Gap], target: &dyn File) -> io::Result<u64> {
        target.set_len(0)?;
        let (mut from, mut len) = (0, 0);
        for gap in gaps {
            quarantine::copy_part(&*self.file, from..gap.position, target, len)?;
            len += gap.position - from;
            target.write_at(&[IoSlice::new(&[FILLER; HEADER_BYTES])], len)?;
            (from, len) = (gap.position, len + HEADER_BYTES as u64);
        }
        quarantine::copy_part(&*self.file, from..self.len, target, len)?;
        Ok(len + self.len - from)
    }
}

impl Opening {
    /// To be called before the files are compared with the list, which then forgets their former lengths.
    pub(super) fn expose_lost_batches(&mut self) -> Result<(), Fault> {
        if self.list_state == ListState::Disabled {
            return Ok(());
        }
        let lines = self.listing.list.entries.values();
        let absent = lines.filter(|it| !it.is_start() && !self.listing.logs.contains_key(&it.base));
        let absent_sizes = BTreeSet::from_iter(absent.map(|it| it.size));
        let mut has_changed = false;
        for (base, len) in self.listing.logs.clone() {
            let path = file_names::path(&self.dir, base, Kind::Log);
            let failed = |error| Fault::new("read", &path, error);
            let Some(suspect) = self
                .suspect(base, len, &path, &absent_sizes)
                .map_err(failed)?
            else {
                continue;
            };
            if let Some(first) = self.proper_base(&suspect) {
                self.loosen(&path, first)?;
                has_changed = true;
                continue;
            }
            if suspect.line.is_some_and(|it| it.size == len) {
                continue;
            }
            let gaps = self.find_lost_gaps(&suspect).map_err(failed)?;
            if !gaps.is_empty() {
                self.make_holes(&suspect, &gaps, &path)?;
                has_changed = true;
            }
        }
        if has_changed {
            self.listing = repair(&*self.fs, &self.dir, self.start.clean)?;
            self.recovered.quarantined_files = self.listing.quarantined;
            self.names_dirty = true;
        }
        Ok(())
    }

    /// Opens a segment's file, unless it agrees with its line in the list, or else with the end of its index (A2). A file of
    /// the listed length may still be a missing one under another name, if that had the same length.
    fn suspect(
        &self,
        base: i64,
        len: u64,
        path: &Path,
        absent_sizes: &BTreeSet<u64>,
    ) -> io::Result<Option<Suspect>> {
        let lines = &self.listing.list.entries;
        let line = lines.get(&base).copied().filter(|it| !it.is_start());
        let around = lines
            .range(..base)
            .next_back()
            .filter(|it| base < it.1.next);
        let has_index = self.listing.indexes.get(&(base, Kind::OffsetIndex)) > Some(&0);
        let is_doubtful = match (line, around) {
            (Some(line), _) => {
                (line.size != len || absent_sizes.contains(&len)) && !line.is_replacing
            }
            (None, Some((_, around))) => !around.is_replacing,
            (None, None) => has_index,
        };
        if !is_doubtful || len == 0 {
            return Ok(None);
        }
        let file = self.fs.open(path, Access::Read)?;
        let suspect = Suspect {
            base,
            len,
            file,
            line,
        };
        if line.is_some() || around.is_some() {
            return Ok(Some(suspect));
        }
        let last = survey::last_entry(&*self.fs, &self.dir, base, Kind::OffsetIndex)?;
        let is_confirmed = last
            .and_then(|it| anchor_of(base, it))
            .is_none_or(|it| suspect.confirms(it));
        Ok((!is_confirmed).then_some(suspect))
    }

    /// The first offset of a file that has the batches of another segment.
    fn proper_base(&self, suspect: &Suspect) -> Option<i64> {
        let first = match suspect.walk(0).next_intact()?.header() {
            AnyHeader::V2(header) => header.base_offset().0,
            AnyHeader::Legacy(_) => return None,
        };
        let mut lines = self.listing.list.entries.range(..=first);
        let is_listed_elsewhere = lines.next_back().is_some_and(|(base, it)| {
            let is_merged = self.config.compact && suspect.base < *base;
            *base != suspect.base && first < it.next && it.size == suspect.len
                // A compaction that is newer than the list may have kept only the last segment of a group.
                && (!is_merged || self.listing.logs.contains_key(base))
        });
        let is_later = !self.config.compact && suspect.line.is_some_and(|it| it.next <= first);
        (first != suspect.base && (is_listed_elsewhere || is_later)).then_some(first)
    }

    /// Makes a misnamed file a loose one, which joins the log if its batches are missing there.
    fn loosen(&self, path: &Path, first: i64) -> Result<(), Fault> {
        let target = file_names::loose_path(&self.dir, first);
        match self.fs.metadata(&target) {
            Ok(_) => self.set_aside(path, first, None)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                tracing::error!(
                    "{} has the batches of another segment, from offset {first} on",
                    path.display()
                );
                let renamed = self.fs.rename(path, &target);
                renamed.map_err(|error| Fault::new("rename", path, error))?;
            }
            Err(error) => return Err(Fault::new("look at", &target, error)),
        }
        self.sync_dir()
    }

    fn find_lost_gaps(&mut self, suspect: &Suspect) -> io::Result<Vec<Gap>> {
        // In a compacted log, either the list or the index alone may be from before a compaction, or be damaged.
        if self.config.compact && suspect.line.is_none() {
            return Ok(Vec::new());
        }
        let committed = self.replica.or(self.sole).map(|it| it.committed);
        let durable = self
            .start
            .recovery_point
            .max(committed.unwrap_or(Offset(0)));
        let end = suspect.line.map_or(durable, |_| Offset(i64::MAX));
        let mut anchors = self.read_anchors(suspect.base)?;
        // A power cut may have kept index entries without their batches.
        anchors.retain(|it| it.offset < end);
        if suspect.line.is_none() && anchors.last().is_none_or(|it| suspect.confirms(*it)) {
            return Ok(Vec::new());
        }
        let last = suspect.line.filter(|_| !self.config.compact);
        let last = last.map(|it| Anchor {
            offset: Offset(it.next),
            position: it.size,
        });
        self.recovered.bytes_read += suspect.len;
        Ok(suspect.lost_gaps(anchors, last, end))
    }

    /// The entries of a segment's offset index. One that cannot be read has none, and is rebuilt later.
    fn read_anchors(&self, base: i64) -> io::Result<Vec<Anchor>> {
        let path = file_names::path(&self.dir, base, Kind::OffsetIndex);
        let bytes = survey::or_nothing(self.fs.read(&path), &path)?;
        let entries = bytes.as_chunks::<{ OffsetEntry::SIZE }>().0.iter();
        let anchors = entries.filter_map(|it| anchor_of(base, OffsetEntry::decode(it)?));
        Ok(anchors.collect())
    }

    /// Replaces a file by a copy in which the `gaps` are holes (A1).
    fn make_holes(&mut self, suspect: &Suspect, gaps: &[Gap], path: &Path) -> Result<(), Fault> {
        for Gap { offsets, .. } in gaps {
            tracing::error!(
                "{} lacks the batches that it had among the offsets {} to {}",
                path.display(),
                offsets.start,
                offsets.end.plus(-1)
            );
        }
        let copy = file_names::suffixed(path, Suffix::Cleaned);
        let write = || {
            let target = self.fs.open(&copy, Access::Create)?;
            let len = suspect.write_with_holes(gaps, &*target)?;
            target.set_modified(self.fs.metadata(path)?.modified_ms)?;
            target.sync_data().map(|()| len)
        };
        let size = write().map_err(|error| {
            Reason::HeldElsewhere.apply(|| remove_leftover(&*self.fs, &copy));
            Fault::new("write", &copy, error)
        })?;
        if let Some(line) = suspect.line {
            let line = ListEntry {
                size,
                is_short: true,
                ..line
            };
            self.listing.list.entries.insert(line.base, line);
            self.store_list()?;
        }
        let renamed = Reason::HeldElsewhere.apply(|| self.fs.rename(&copy, path));
        renamed.map_err(|error| Fault::new("rename", &copy, error))?;
        self.sync_dir()?;
        match suspect.line {
            Some(_) => Ok(()),
            // Without its indexes, the segment is recovered, which finds the holes.
            None => self.forget_positions(suspect.base),
        }
    }
}

/// `None` for the zeros at the end of a preallocated index.
fn anchor_of(base: i64, entry: OffsetEntry) -> Option<Anchor> {
    (entry.position > 0).then(|| Anchor {
        offset: Offset(base.saturating_add(entry.relative.into())),
        position: entry.position.into(),
    })
}
