//! The first offset of each leader epoch: `leader-epoch-checkpoint`.
//!
//! E1  epochs and start offsets both rise strictly
//! E2  the file has every epoch of the batches that are not read when the log is opened after a
//!     crash. Batches after the recovery point and after the last entry of an offset index are
//!     read, and correct the file
//!
//! So a new epoch costs no sync: the file is written with the indexes, and before them.
//!
//! ```text
//! 0            version
//! 2            number of entries
//! 3 0          epoch, first offset
//! 5 1200
//! ```
//! Spec: KIP-101, KIP-279, KIP-320.

use std::{
    fmt::Write as _,
    sync::atomic::{AtomicBool, AtomicI64, Ordering},
};

use ottla_types::{LeaderEpoch, Offset};
use parking_lot::{Mutex, MutexGuard};

use super::{
    Flushing, Log, View,
    error::{StorageError, unknown_version},
};
use crate::{
    fault::Fault,
    file_names::LOST_EPOCHS,
    fs::{Access, write_whole},
};

/// Name of the file.
pub(crate) const FILE_NAME: &str = "leader-epoch-checkpoint";

/// The name of a new version of the file, until it replaces the old one.
const NEW_FILE_NAME: &str = "leader-epoch-checkpoint.tmp";

/// The epochs of a log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Epochs {
    entries: Vec<(LeaderEpoch, Offset)>,
}

impl Epochs {
    /// Fails if the file is of a later version.
    pub(super) fn check_version(bytes: &[u8]) -> std::io::Result<()> {
        let text = String::from_utf8_lossy(bytes);
        match text.lines().next().map(|line| line.trim().parse()) {
            Some(Ok(version @ 1..)) => Err(unknown_version("leader epoch checkpoint", version)),
            _ => Ok(()),
        }
    }

    /// Reads the file; `None` if it is damaged. An empty file holds no epoch.
    pub(crate) fn parse(bytes: &[u8]) -> Option<Self> {
        let text = std::str::from_utf8(bytes).ok()?;
        if text.is_empty() {
            return Some(Self::default());
        }
        let mut lines = text.lines();
        if lines.next()?.trim() != "0" {
            return None;
        }
        let count: usize = lines.next()?.trim().parse().ok()?;
        let mut epochs = Self::default();
        let mut found = 0;
        for line in lines {
            let (epoch, start) = line.trim().split_once(char::is_whitespace)?;
            let (epoch, start) = (epoch.parse().ok()?, start.trim().parse().ok()?);
            epochs.assign(LeaderEpoch(epoch), Offset(start));
            found += 1;
        }
        (found == count).then_some(epochs)
    }

    /// The bytes of the file.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut text = format!("0\n{}\n", self.entries.len());
        for (epoch, start) in &self.entries {
            // Writing to a string cannot fail.
            writeln!(text, "{epoch} {start}").ok();
        }
        text.into_bytes()
    }

    /// All epochs with their first offsets.
    pub(crate) fn entries(&self) -> &[(LeaderEpoch, Offset)] {
        &self.entries
    }

    pub(crate) fn latest(&self) -> Option<LeaderEpoch> {
        self.entries.last().map(|(epoch, _)| *epoch)
    }

    /// The epoch of the record at `offset`.
    pub(crate) fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        let count = self.entries.partition_point(|(_, start)| *start <= offset);
        let last = count.checked_sub(1)?;
        self.entries.get(last).map(|(epoch, _)| *epoch)
    }

    /// Notes that records of `epoch` were appended from `start` up to `end`, or none if these are the same.
    /// An epoch that has no record yet begins at the end of the log, so `end` is its start now. Returns
    /// whether anything changed.
    pub(crate) fn append(&mut self, epoch: LeaderEpoch, start: Offset, end: Offset) -> bool {
        match self.entries.last().copied() {
            Some((latest, _)) if latest == epoch => false,
            Some((latest, first)) if latest > epoch => {
                let has_record = first < start;
                if has_record || start == end {
                    return false;
                }
                self.entries.pop();
                self.append(epoch, start, end);
                self.assign(latest, end)
            }
            Some(_) | None => self.assign(epoch, start),
        }
    }

    /// Notes that `epoch` begins at `start`, and removes later entries that contradict it. Returns
    /// whether anything changed.
    pub(crate) fn assign(&mut self, epoch: LeaderEpoch, start: Offset) -> bool {
        if epoch.0 < 0 || start.0 < 0 {
            return false;
        }
        if self
            .entries
            .last()
            .is_some_and(|last| last.0 == epoch && last.1 <= start)
        {
            return false;
        }
        let place = self.entries.partition_point(|entry| entry.0 < epoch);
        if self.entries.get(place) == Some(&(epoch, start)) {
            return false;
        }
        self.entries.truncate(place);
        while self.entries.last().is_some_and(|last| last.1 >= start) {
            self.entries.pop();
        }
        // Most logs have one epoch.
        self.entries.reserve_exact(1);
        self.entries.push((epoch, start));
        true
    }

    /// Corrects the entries by consecutive batches that were read, all of one epoch.
    pub(crate) fn correct(&mut self, run: EpochRun) {
        let EpochRun { epoch, first, last } = run;
        if epoch.0 < 0 {
            return;
        }
        if self.epoch_at(first) != Some(epoch) {
            self.entries
                .retain(|(other, start)| *start < first || (*start > first && *other > epoch));
            let place = self.entries.partition_point(|(_, start)| *start < first);
            let before = place.checked_sub(1).and_then(|last| self.entries.get(last));
            if before.is_none_or(|(other, _)| *other < epoch) {
                self.entries.insert(place, (epoch, first));
            }
        }
        let inside = |start: Offset| start > first && start <= last;
        self.entries
            .retain(|(other, start)| *other == epoch || !inside(*start));
    }

    /// The first offset to which `other` gives another epoch.
    pub(crate) fn first_difference(&self, other: &Self) -> Option<Offset> {
        let same = self.entries.iter().zip(&other.entries);
        let same = same.take_while(|(a, b)| a == b).count();
        let starts = [&self.entries, &other.entries];
        let starts = starts.into_iter().filter_map(|entries| entries.get(same));
        starts.map(|(_, start)| *start).min()
    }

    /// Replaces all epochs that begin before `end` by `earlier`.
    pub(crate) fn prepend(&mut self, earlier: Vec<(LeaderEpoch, Offset)>, end: Offset) {
        let at_end = self.epoch_at(end).map(|epoch| (epoch, end));
        let mut known = std::mem::take(&mut self.entries);
        known.retain(|(_, start)| *start >= end);
        for (epoch, start) in earlier.into_iter().chain(at_end).chain(known) {
            self.assign(epoch, start);
        }
    }

    /// Removes the epochs that begin at `end` or later.
    pub(crate) fn truncate_end(&mut self, end: Offset) -> bool {
        let count = self.entries.partition_point(|(_, start)| *start < end);
        let changed = count < self.entries.len();
        self.entries.truncate(count);
        changed
    }

    /// Removes the epochs before that of `start`, which begins at `start` then.
    pub(crate) fn truncate_start(&mut self, start: Offset) -> bool {
        let count = self.entries.partition_point(|(_, first)| *first <= start);
        let Some(last) = count.checked_sub(1) else {
            return false;
        };
        self.entries.drain(..last);
        match self.entries.first_mut() {
            Some(first) if first.1 < start => {
                first.1 = start;
                true
            }
            _ => last > 0,
        }
    }

    /// The largest epoch up to `epoch`, and the offset at which the next epoch begins.
    ///
    /// `None` if `epoch` is larger than all in the log.
    pub(crate) fn end_offset_for(
        &self,
        epoch: LeaderEpoch,
        log_end: Offset,
    ) -> Option<(LeaderEpoch, Offset)> {
        if epoch.0 < 0 {
            return None;
        }
        if self.latest() == Some(epoch) {
            return Some((epoch, log_end));
        }
        let higher = self.entries.partition_point(|entry| entry.0 <= epoch);
        let (_, end) = *self.entries.get(higher)?;
        let floor = higher
            .checked_sub(1)
            .and_then(|floor| self.entries.get(floor));
        Some((floor.map_or(epoch, |entry| entry.0), end))
    }
}

/// The epochs of a log, and up to where its file has them.
#[derive(Debug)]
pub(super) struct SavedEpochs {
    epochs: Mutex<Epochs>,
    /// The file has the epochs of all records before this offset.
    saved_before: AtomicI64,
    /// Whether the file may still have the epochs of deleted records. `saved_before` cannot show that if no record is left.
    has_old_start: AtomicBool,
}

impl SavedEpochs {
    /// The epochs of a newly opened log, whose file holds `on_disk`.
    pub(super) fn new(epochs: Epochs, on_disk: &Epochs) -> Self {
        let difference = on_disk.first_difference(&epochs);
        Self {
            epochs: Mutex::new(epochs),
            saved_before: AtomicI64::new(difference.map_or(i64::MAX, |offset| offset.0)),
            has_old_start: AtomicBool::new(false),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Epochs> {
        self.epochs.lock()
    }

    /// Whether the file has the epochs of all records before `offset`.
    pub(super) fn is_saved_before(&self, offset: i64) -> bool {
        self.saved_before.load(Ordering::Acquire) >= offset
    }

    /// Has the file written again, since it may have been deleted.
    pub(super) fn note_unsaved(&self) {
        self.has_old_start.store(true, Ordering::Release);
    }

    /// Replaces the epochs. The caller brings the file into line.
    pub(super) fn reset(&self, epochs: Epochs) {
        let mut current = self.epochs.lock();
        *current = epochs;
        self.saved_before.store(i64::MAX, Ordering::Release);
        self.has_old_start.store(false, Ordering::Release);
    }
}

/// Batches of one epoch that follow one another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EpochRun {
    pub(crate) epoch: LeaderEpoch,
    /// First offset of the first batch.
    pub(crate) first: Offset,
    /// First offset of the last batch.
    pub(crate) last: Offset,
}

impl Log {
    /// Notes that `epoch` begins at the end of the log, after an append that is under way, if it is
    /// of an earlier epoch. Nothing is written before there is a record of the epoch.
    ///
    /// # Errors
    /// [`StorageError`] when the log is closed or out of service.
    pub fn assign_epoch(&self, epoch: LeaderEpoch) -> Result<(), StorageError> {
        self.status.check_open()?;
        let view = self.published.lock();
        self.note_epochs(&view, std::iter::once((epoch, view.end, view.end)));
        Ok(())
    }

    /// Notes the epochs of batches, each with the offsets that it begins and ends at, before readers see
    /// them.
    pub(super) fn note_epochs(
        &self,
        _view: &MutexGuard<'_, View>,
        batches: impl Iterator<Item = (LeaderEpoch, Offset, Offset)>,
    ) {
        let mut epochs = self.epochs.lock();
        for (epoch, start, end) in batches {
            if epochs.append(epoch, start, end) {
                self.epochs
                    .saved_before
                    .fetch_min(start.0, Ordering::AcqRel);
            }
        }
    }

    /// Changes the epochs from `offset` on.
    pub(super) fn change_epochs(&self, offset: Offset, change: impl FnOnce(&mut Epochs) -> bool) {
        let mut epochs = self.epochs.lock();
        if change(&mut epochs) {
            self.epochs
                .saved_before
                .fetch_min(offset.0, Ordering::AcqRel);
        }
    }

    /// Removes the epochs of the records before the new log start offset.
    pub(super) fn drop_epochs_before(&self, start: Offset) {
        self.change_epochs(start, |epochs| {
            let is_changed = epochs.truncate_start(start);
            (self.epochs.has_old_start).fetch_or(is_changed, Ordering::AcqRel);
            is_changed
        });
    }

    /// Writes the file, if it lacks the epoch of a record, or has that of a deleted one.
    pub(super) fn write_epochs(&self, flushing: &mut Flushing) -> Result<(), Fault> {
        let has_old_start = &self.epochs.has_old_start;
        if self.epochs.is_saved_before(self.log_end_offset().0)
            && !has_old_start.load(Ordering::Acquire)
        {
            return Ok(());
        }
        let (bytes, written, had_old_start) = {
            let epochs = self.epochs.lock();
            let written = self.epochs.saved_before.swap(i64::MAX, Ordering::AcqRel);
            let had_old_start = has_old_start.swap(false, Ordering::AcqRel);
            (epochs.encode(), written, had_old_start)
        };
        let outcome = if self.syncs.are_left_to_volume() {
            flushing.has_new_epochs = true;
            self.write_new_epochs(&bytes)
        } else {
            self.replace_epochs(&bytes)
        };
        outcome.inspect_err(|_| {
            self.epochs
                .saved_before
                .fetch_min(written, Ordering::AcqRel);
            has_old_start.fetch_or(had_old_start, Ordering::AcqRel);
        })
    }

    /// Writes the new version of the file beside the old one, without a sync.
    fn write_new_epochs(&self, bytes: &[u8]) -> Result<(), Fault> {
        let path = self.dir.join(NEW_FILE_NAME);
        let opened = self.fs.open(&path, Access::Create);
        let written = opened.and_then(|file| write_whole(&*file, bytes));
        written.map_err(|error| self.failed("write to", &path, error))
    }

    /// Replaces the file by its new version, which was synced, if there is one.
    pub(super) fn rename_epochs(&self, flushing: &mut Flushing) -> Result<(), Fault> {
        if !std::mem::take(&mut flushing.has_new_epochs) {
            return Ok(());
        }
        let (from, to) = (self.dir.join(NEW_FILE_NAME), self.dir.join(FILE_NAME));
        let renamed = self.fs.rename(&from, &to);
        renamed.map_err(|error| self.failed("rename", &from, error))
    }

    /// Removes all epochs, from the file too: their records are gone.
    pub(super) fn forget_epochs(&self) -> Result<(), Fault> {
        let none = Epochs::default();
        // Tiering may be turned on later. A log that starts after offset 0 then needs the file as proof that it has
        // no remote part.
        let is_proof = self.tiering().is_tiered() || self.log_start_offset() > Offset(0);
        if is_proof || !self.epochs.is_saved_before(i64::MAX) || self.latest_epoch().is_some() {
            match self.replace_epochs(&none.encode()) {
                // Without the file, the log is opened at its stored start and knows no remote epoch.
                Err(fault) if fault.is_no_space() => {
                    self.remove_if_there(&self.dir.join(FILE_NAME))?
                }
                replaced => replaced?,
            }
            if is_proof {
                self.remove_if_there(&self.dir.join(LOST_EPOCHS))?;
            }
            self.sync_names()?;
        }
        self.epochs.reset(none);
        Ok(())
    }

    fn replace_epochs(&self, bytes: &[u8]) -> Result<(), Fault> {
        let path = self.dir.join(FILE_NAME);
        let replaced = self.fs.replace(&path, bytes);
        replaced.map_err(|error| self.failed("replace", &path, error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn epochs(entries: &[(i32, i64)]) -> Epochs {
        let mut epochs = Epochs::default();
        for &(epoch, start) in entries {
            epochs.assign(LeaderEpoch(epoch), Offset(start));
        }
        epochs
    }

    fn pairs(epochs: &Epochs) -> Vec<(i32, i64)> {
        epochs.entries.iter().map(|(e, o)| (e.0, o.0)).collect()
    }

    #[test]
    fn epochs_in_batches_correct_the_file() {
        let found = |epoch, first, last| EpochRun {
            epoch: LeaderEpoch(epoch),
            first: Offset(first),
            last: Offset(last),
        };
        let corrected = |run| {
            let mut known = epochs(&[(2, 10), (4, 50), (5, 100)]);
            known.correct(run);
            pairs(&known)
        };
        let same = [(2, 10), (4, 50), (5, 100)];
        assert_eq!(corrected(found(4, 60, 99)), same);
        assert_eq!(corrected(found(-1, 0, 300)), same);
        // A missing epoch: in the middle, at the end and at the start.
        let with = |place: usize, entry| {
            let mut all = same.to_vec();
            all.insert(place, entry);
            all
        };
        assert_eq!(corrected(found(3, 40, 45)), with(1, (3, 40)));
        assert_eq!(corrected(found(6, 120, 120)), with(3, (6, 120)));
        assert_eq!(corrected(found(1, 4, 8)), with(0, (1, 4)));
        // Epochs that began later than the file says, or never.
        assert_eq!(corrected(found(4, 60, 110)), [(2, 10), (4, 50)]);
        assert_eq!(corrected(found(6, 90, 90)), [(2, 10), (4, 50), (6, 90)]);
        assert_eq!(corrected(found(4, 30, 40)), [(2, 10), (4, 30), (5, 100)]);
        assert_eq!(corrected(found(3, 60, 70)), same);
    }

    #[test]
    fn the_first_difference_is_where_either_goes_on() {
        let known = epochs(&[(2, 10), (4, 50)]);
        let differs = |entries| known.first_difference(&epochs(entries)).map(|o| o.0);
        assert_eq!(differs(&[(2, 10), (4, 50)]), None);
        assert_eq!(differs(&[(2, 10)]), Some(50));
        assert_eq!(differs(&[(2, 10), (4, 50), (5, 60)]), Some(60));
        assert_eq!(differs(&[(2, 20), (4, 50)]), Some(10));
        assert_eq!(differs(&[]), Some(10));
    }

    #[test]
    fn the_file_has_kafkas_text() {
        let kept = epochs(&[(0, 0), (3, 1200)]);
        assert_eq!(kept.encode(), b"0\n2\n0 0\n3 1200\n");
        assert_eq!(Epochs::parse(&kept.encode()), Some(kept));
        assert_eq!(Epochs::parse(b""), Some(Epochs::default()));
        for damaged in [
            "1\n0\n",
            "0\n2\n0 0\n",
            "0\n1\n0\n",
            "0\n1\nx 0\n",
            "\0\0\0",
        ] {
            assert_eq!(Epochs::parse(damaged.as_bytes()), None, "{damaged:?}");
        }
    }

    #[test]
    fn a_new_epoch_removes_what_contradicts_it() {
        let mut kept = epochs(&[(0, 0), (3, 10), (5, 20)]);
        assert!(!kept.assign(LeaderEpoch(5), Offset(25)));
        assert!(kept.assign(LeaderEpoch(6), Offset(20)));
        assert_eq!(pairs(&kept), [(0, 0), (3, 10), (6, 20)]);
        assert!(kept.assign(LeaderEpoch(4), Offset(15)));
        assert_eq!(pairs(&kept), [(0, 0), (3, 10), (4, 15)]);
        assert!(kept.assign(LeaderEpoch(7), Offset(10)));
        assert_eq!(pairs(&kept), [(0, 0), (7, 10)]);
        assert!(!kept.assign(LeaderEpoch(-1), Offset(30)));
    }

    #[test]
    fn an_epoch_without_a_record_begins_at_the_end_of_the_log() {
        let mut kept = epochs(&[(0, 0)]);
        let mut append = |epoch, start, end| {
            let changed = kept.append(LeaderEpoch(epoch), Offset(start), Offset(end));
            (changed, pairs(&kept))
        };
        assert_eq!(append(3, 10, 10), (true, vec![(0, 0), (3, 10)]));
        assert_eq!(append(0, 10, 14), (true, vec![(0, 0), (3, 14)]));
        assert_eq!(append(2, 14, 15), (true, vec![(0, 0), (2, 14), (3, 15)]));
        assert_eq!(append(3, 15, 16).1, [(0, 0), (2, 14), (3, 15)]);
        // Only a damaged batch can be of an earlier epoch now.
        assert_eq!(append(2, 16, 17).1, [(0, 0), (2, 14), (3, 15)]);
    }

    #[test]
    fn the_end_of_an_epoch_is_the_start_of_the_next() {
        let kept = epochs(&[(2, 10), (3, 20), (5, 30)]);
        let end = |epoch| {
            kept.end_offset_for(LeaderEpoch(epoch), Offset(40))
                .map(|(e, o)| (e.0, o.0))
        };
        assert_eq!(end(-1), None);
        assert_eq!(end(1), Some((1, 10)));
        assert_eq!(end(2), Some((2, 20)));
        assert_eq!(end(4), Some((3, 30)));
        assert_eq!(end(5), Some((5, 40)));
        assert_eq!(end(6), None);
    }

    #[test]
    fn truncation_keeps_the_epoch_of_the_new_start() {
        let mut kept = epochs(&[(0, 0), (3, 10), (5, 20)]);
        assert!(kept.truncate_start(Offset(15)));
        assert_eq!(pairs(&kept), [(3, 15), (5, 20)]);
        assert_eq!(kept.epoch_at(Offset(19)), Some(LeaderEpoch(3)));
        assert!(kept.truncate_end(Offset(20)));
        assert_eq!(pairs(&kept), [(3, 15)]);
        assert!(!kept.truncate_start(Offset(15)));
    }
}
