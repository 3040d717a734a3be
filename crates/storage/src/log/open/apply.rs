//! Has `reconcile` compare the files of a log with what is claimed about them, and carries out its plan.
//!
//! An empty segment takes the place of each missing one. Such a placeholder is a hole, which other replicas can fill. Without it,
//! missing first segments would raise the log start, which reaches the other replicas once this one leads, and a gap in a compacted
//! log would pass for compaction.

use std::{ops::Range, path::Path};

use ottla_types::{Offset, Saturate};

use super::{Cut, Opening};
use crate::{
    fault::Fault,
    file_names::{self, Kind, SEGMENT_LIST, Suffix},
    fs::{Access, Reason},
    log::{
        damage::set_aside::FileName,
        reconcile::{self, Claims, Lines, LogFile, Move, Owner, Plan, Source, Unread, survey},
        recovery::{quarantine, repair::repair},
        segment_list::{ListState, Mark, file},
    },
};

impl Opening {
    /// To be called before the segments are opened. Afterwards, all files with batches are segments that follow each other.
    pub(super) fn reconcile(&mut self) -> Result<(), Fault> {
        // After a crash, a torn line is no sign of a bad disk.
        if self.listing.list.has_damaged_line && self.start.clean {
            tracing::warn!(
                "The segment list {} is damaged. Rebuilding it from the directory",
                self.dir.join(SEGMENT_LIST).display()
            );
        }
        let has_evidence =
            !self.listing.list.entries.is_empty() || !self.listing.missing.is_empty();
        let vanished = self.listing.vanished.first().copied();
        loop {
            let mut files = std::mem::take(&mut self.listing.files);
            let mut plan = self.plan(&mut files)?;
            self.changed.append(&mut plan.changed);
            if let Some(lines) = plan.list.take() {
                self.log_missing(&lines, &plan.missing);
                self.listing.list.entries = lines;
                self.store_list()?;
            }
            if plan.moves.is_empty() {
                self.prepare_recovery(&plan)?;
                break;
            }
            for step in plan.moves {
                self.carry_out(&files, step)?;
            }
            self.listing = repair(&*self.fs, &self.dir, self.start.clean)?;
            self.recovered.quarantined_files = self.listing.quarantined;
            self.names_dirty = true;
        }
        match has_evidence {
            true => Ok(()),
            false => self.restore_vanished_start(vanished),
        }
    }

    /// Reads as much of the files as their comparison needs.
    fn plan(&mut self, files: &mut [LogFile]) -> Result<Plan, Fault> {
        let (listing, replica) = (&self.listing, self.replica.or(self.sole));
        let claims = Claims {
            owner: match (self.replica, self.sole) {
                (Some(_), _) => Owner::Replica,
                (None, Some(_)) => Owner::Sole,
                (None, None) => Owner::Caller,
            },
            is_compacted: self.config.compact,
            is_clean: self.start.clean,
            has_end: self.evidence.has_end,
            outlasts_segments: self.evidence.outlasts_segments,
            recovery_point: self.start.recovery_point.0,
            committed: replica.map_or(0, |it| it.committed.0),
            log_start: self.start.log_start_offset.0,
            is_start_confirmed: self.is_start_confirmed(),
            first_epoch_start: self.first_epoch_start().0,
            list: listing.list.checksum.map(|_| &listing.list.entries),
            has_damaged_line: listing.list.has_damaged_line,
            markers: &listing.missing,
            snapshots: &listing.snapshots,
            snapshot_ms: listing.snapshot_ms,
        };
        let is_whole = false;
        for index in reconcile::unlisted(files, &claims) {
            survey::read(&*self.fs, &self.dir, files, Unread { index, is_whole })?;
        }
        loop {
            match reconcile::reconcile(files, &claims) {
                Ok(plan) => return Ok(plan),
                Err(unread) => {
                    let bytes = survey::read(&*self.fs, &self.dir, files, unread)?;
                    self.recovered.bytes_read += bytes;
                }
            }
        }
    }

    fn first_epoch_start(&self) -> Offset {
        let first = self.epochs_on_disk.entries().first();
        first.map_or(Offset(0), |it| it.1)
    }

    /// Whether the stored log start is this log's. A broker stores it by the name of the topic, but the leader epochs follow it.
    pub(super) fn is_start_confirmed(&self) -> bool {
        !self.evidence.is_by_name || self.start.log_start_offset <= self.first_epoch_start()
    }

    fn log_missing(&self, lines: &Lines, missing: &[Range<i64>]) {
        for hole in missing {
            if self.listing.list.entries.get(&hole.start) != lines.get(&hole.start) {
                tracing::error!(
                    "The segment {} is missing or empty. It had the offsets {} to {}",
                    file_names::path(&self.dir, hole.start, Kind::Log).display(),
                    hole.start,
                    hole.end - 1
                );
            }
        }
    }

    /// Each step is durable before the next one begins, so that a power cut leaves the log no offset twice, and none less.
    fn carry_out(&self, files: &[LogFile], step: Move) -> Result<(), Fault> {
        let (Move::Remove(index, _)
        | Move::SetAside(index, _)
        | Move::CopyTail(index, ..)
        | Move::Install(index)) = step;
        let (file, fs) = (&files[index], &*self.fs);
        let path = file.path(&self.dir);
        let failed = |operation| {
            let path = &path;
            move |error| Fault::new(operation, path, error)
        };
        if file.source == Source::Swap && step != Move::Install(index) {
            self.remove_indexes(file.base, Some(Suffix::Swap))?;
        }
        match step {
            Move::Remove(_, reason) => reason.remove(fs, &path).map_err(failed("remove"))?,
            Move::SetAside(_, until) => self.set_aside(&path, file.base, until)?,
            Move::CopyTail(_, position, base) => {
                let target = file_names::loose_path(&self.dir, base);
                let part = quarantine::suffixed(&target, FileName::UNFINISHED);
                fs.open(&path, Access::Read)
                    .and_then(|it| quarantine::copy(fs, &*it, position, file.len, &part))
                    .and_then(|()| Reason::HeldElsewhere.apply(|| fs.rename(&part, &target)))
                    .map_err(failed("copy"))?;
            }
            Move::Install(_) => {
                self.remove_indexes(file.base, None)?;
                let segment = file_names::path(&self.dir, file.base, Kind::Log);
                fs.rename(&path, &segment).map_err(failed("rename"))?;
            }
        }
        self.sync_dir()
    }

    /// Renames a file whose batches are not in the log. With `until`, it stays until the log start has passed that offset.
    pub(super) fn set_aside(
        &self,
        path: &Path,
        base: i64,
        until: Option<i64>,
    ) -> Result<(), Fault> {
        let stem = file_names::path(&self.dir, base, Kind::Log);
        let cut = until.map(|it| format!(".at{it}")).unwrap_or_default();
        let stem = quarantine::suffixed(&stem, &cut);
        let target = quarantine::free_name(&*self.fs, &stem, quarantine::SUFFIX)?;
        let renamed = self.fs.rename(path, &target);
        renamed.map_err(|error| Fault::new("rename", path, error))?;
        tracing::warn!(
            "{} does not fit the other files of its log, as after a copy or a restore. It is kept as {}",
            path.display(),
            target.display()
        );
        Ok(())
    }

    fn remove_indexes(&self, base: i64, suffix: Option<Suffix>) -> Result<(), Fault> {
        for kind in [Kind::OffsetIndex, Kind::TimeIndex, Kind::TxnIndex] {
            let path = file_names::path(&self.dir, base, kind);
            let path = suffix
                .map(|it| file_names::suffixed(&path, it))
                .unwrap_or(path);
            match self.fs.remove_file(&path) {
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                removed => removed.map_err(|error| Fault::new("remove", &path, error))?,
            }
        }
        self.sync_dir()
    }

    /// Creates the placeholders, and sets the offsets between which recovery reads.
    fn prepare_recovery(&mut self, plan: &Plan) -> Result<(), Fault> {
        if plan.lacks_end {
            tracing::error!("The last segments of {} are missing", self.dir.display());
            // After a clean stop, the recovery point tells how many records they had.
            self.has_lost_unknown_end = !self.start.clean;
        }
        if let Some(base) = plan.active {
            self.create_placeholder(base)?;
        }
        self.fill_holes(&plan.missing)?;
        (self.ends_before, self.synced_end) = (plan.ends_before, Offset(plan.synced_end));
        let point = &mut self.start.recovery_point;
        *point = Offset(plan.recovers_from).max(*point);
        if let Some((next, _)) = plan
            .ends_before
            .filter(|it| self.start.clean || it.0 <= point.0)
        {
            // Only a recovery finds the end of the segment before.
            (self.start.clean, self.has_lost_unknown_end) = (false, true);
            *point = Offset(next - 1).min(*point);
        }
        for base in self.changed.clone() {
            self.forget_positions(base)?;
            // A replica has its transaction index checked instead, since a recovery could shorten its log.
            if self.replica.is_none() {
                self.start.clean = false;
                self.start.recovery_point = self.start.recovery_point.min(Offset(base));
            }
        }
        Ok(())
    }

    /// Removes the offset index and the time index of a segment.
    pub(super) fn forget_positions(&mut self, base: i64) -> Result<(), Fault> {
        for kind in [Kind::OffsetIndex, Kind::TimeIndex] {
            if self.listing.indexes.remove(&(base, kind)).is_some() {
                self.remove(base, kind)?;
            }
        }
        Ok(())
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
        let changed = self
            .segments
            .iter()
            .filter(|it| self.changed.contains(&it.base()));
        changed.for_each(|it| it.health.suspect());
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

    pub(super) fn store_list(&mut self) -> Result<(), Fault> {
        if self.list_state == ListState::Disabled {
            return Ok(());
        }
        let text = file::encode(self.listing.list.entries.values());
        self.list_state = file::write_or_remove(&*self.fs, &self.dir, &text)
            .map_err(|error| Fault::new("write to", &self.dir.join(SEGMENT_LIST), error))?;
        self.sync_dir()
    }

    /// Finds the missing first segments of a replica that has no list yet, by their leftover indexes or leader epochs.
    fn restore_vanished_start(&mut self, vanished: Option<i64>) -> Result<(), Fault> {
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
        let base = vanished.filter(|it| *it < first).or(by_epochs);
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
