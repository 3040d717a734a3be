//! A replica's knowledge that its log has lost its end, and the salvage of the records that recovery has quarantined.
//!
//! K1  the knowledge is in the file [`Incomplete`] before recovery removes the evidence
//! K2  the file stays until the caller removes it, or the log has all its former records again

use std::{
    collections::BTreeMap,
    io,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_records::{AnyBatch, AnyHeader, BatchError};
use ottla_types::{LeaderEpoch, Offset, Saturate};

use super::{
    Patch,
    tolerant::TolerantFile,
    versions::correct_version,
    walk::{Item, Walk, epoch_of, offsets_of},
};
use crate::{
    directory::incomplete::Incomplete,
    fault::Fault,
    file_names::{self, Kind, base_of},
    fs::{Access, File, FileSystem},
    log::{
        AbortedTransaction, Evidence, Log, LogConfig, OpenState, Recovered, Repair, StorageError,
        append::marker_of,
        open::{OpenMode, Opening},
        recovery::quarantine,
        scan::{FULL_SCAN_BYTES, Scan},
    },
};

/// The most attempts to open a log, each after a further unreadable file was replaced.
const MAX_ATTEMPTS: usize = 16;

/// The facts that a broker has about its replica of a partition.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaState {
    /// Whether its first records may be only in a remote store.
    pub is_tiered: bool,
    /// The stored high watermark.
    pub committed: Offset,
    /// The current leader epoch of the partition.
    pub leader_epoch: LeaderEpoch,
    /// Whether records are synced before they are committed.
    pub syncs: bool,
    /// Whether a leader appends batches with gaps between their offsets.
    pub has_gaps: bool,
}

/// The check of the two fields of a batch that no checksum covers, by comparing it with its neighbours.
#[derive(Debug, Default)]
pub(crate) struct UncheckedFields {
    /// For each run of batches with one epoch: the epoch, the first position, and the number of batches.
    runs: Vec<(LeaderEpoch, u64, u64)>,
    /// The position of the last batch, if offsets are missing before it.
    after_gap: Option<u64>,
    /// The offset after its predecessor.
    expected: Option<Offset>,
    gaps: u64,
    last_position: u64,
    overlaps_next: bool,
}

impl UncheckedFields {
    /// Takes the next batch. `expected` is the offset after its predecessor, if that is known.
    pub(crate) fn meet(&mut self, position: u64, header: &AnyHeader, expected: Option<Offset>) {
        let Some(epoch) = epoch_of(header) else {
            return;
        };
        self.after_gap = expected
            .filter(|it| offsets_of(header).start > *it)
            .map(|_| position);
        (self.last_position, self.expected) = (position, expected);
        self.gaps += u64::from(self.after_gap.is_some());
        match self.runs.last_mut().filter(|it| it.0 == epoch) {
            Some((.., count)) => *count += 1,
            None => self.runs.push((epoch, position, 1)),
        }
    }

    /// Adds the epochs of the batches before and after the segment.
    pub(crate) fn note_neighbours(
        &mut self,
        before: Option<LeaderEpoch>,
        after: Option<LeaderEpoch>,
    ) {
        self.runs
            .insert(0, (before.unwrap_or(LeaderEpoch::NONE), 0, 0));
        self.runs.extend(after.map(|epoch| (epoch, 0, 0)));
    }

    /// Whether offsets are missing before any batch.
    pub(crate) const fn has_gaps(&self) -> bool {
        self.gaps > 0
    }

    /// The first of the offsets that are missing before the last batch.
    pub(crate) fn last_gap(&self) -> Option<Offset> {
        self.after_gap.and(self.expected)
    }

    /// Notes that the offsets after the last batch do not follow it.
    pub(crate) const fn note_overlap(&mut self) {
        self.overlaps_next = true;
    }

    /// The position and the epoch of the last batch, and whether it alone has that epoch.
    pub(crate) fn last(&self) -> Option<(u64, LeaderEpoch, bool)> {
        let &(epoch, _, count) = self.runs.iter().rfind(|it| it.2 > 0)?;
        Some((self.last_position, epoch, count == 1))
    }

    /// The position of the first batch with a damaged field. `is_dense` says that a last batch cannot follow a gap.
    pub(crate) fn first_damaged(&self, is_dense: bool) -> Option<u64> {
        let falling = self.runs.windows(2).filter(|it| it[0].0 > it[1].0);
        let outlier = falling.flatten().find(|it| it.2 == 1).map(|it| it.1);
        outlier.or_else(|| {
            self.after_gap
                .filter(|_| self.overlaps_next || is_dense && self.gaps == 1)
        })
    }
}

impl Opening {
    /// To be called before records are quarantined (K1).
    pub(in crate::log) fn note_loss(&mut self) -> Result<(), Fault> {
        self.has_quarantined = true;
        match self.replica {
            Some(_) => Incomplete::short().write(&*self.fs, &self.dir),
            None => Ok(()),
        }
    }

    /// The epoch of a segment's first batch, if its header is intact.
    pub(in crate::log) fn first_epoch(&self, base: i64) -> Result<Option<LeaderEpoch>, Fault> {
        let path = file_names::path(&self.dir, base, Kind::Log);
        let file = self.fs.open(&path, Access::Read);
        let first =
            file.and_then(|it| Scan::in_chunks(&*it, 0, self.len_of(base), 0).next_intact());
        Ok(first
            .map_err(|error| Fault::new("read", &path, error))?
            .and_then(|it| epoch_of(&it.header)))
    }

    /// Stores what the recovery has found out about the end of the log.
    pub(in crate::log) fn judge_end(&mut self) -> Result<(), Fault> {
        let Some(replica) = self.replica else {
            return Ok(());
        };
        let mut found = Incomplete {
            files: std::mem::take(&mut self.quarantined),
            ..Incomplete::default()
        };
        found.files.sort();
        for file in &found.files {
            let mut walk = walk_quarantined(&*self.fs, &self.dir, file)?;
            while let Some(item) = walk.next() {
                if let Item::Batch(_, batch) = item {
                    found.epoch = found.epoch.or_else(|| epoch_of(&batch.header()));
                    found.end = Some(offsets_of(&batch.header()).end);
                }
            }
        }
        // A power cut leaves a file short, but rarely a batch of full length with a wrong checksum.
        let error = self.recovered.cut.as_ref().and_then(|it| it.error.as_ref());
        let is_flipped = matches!(error, Some(BatchError::Crc { .. }));
        let committed = if replica.syncs {
            replica.committed
        } else {
            Offset(0)
        };
        let durable = self.start.recovery_point.max(committed);
        found.is_unsynced = !replica.syncs && !self.start.clean;
        found.is_short = self.end < durable
            || self.has_lost_unknown_end
            || found.end.is_some() && (replica.syncs || is_flipped);
        if !(found.is_short || found.is_unsynced || is_flipped || self.has_quarantined) {
            return Ok(());
        }
        found.end = found
            .end
            .or_else(|| self.start.clean.then_some(durable))
            .map(|it| it.max(durable));
        if let Some(earlier) = self.incomplete.take() {
            found.merge(*earlier);
        }
        found.write(&*self.fs, &self.dir)?;
        self.names_dirty = true;
        self.incomplete = Some(Box::new(found));
        Ok(())
    }
}

fn walk_quarantined(
    fs: &dyn FileSystem,
    dir: &Path,
    (name, is_tail): &(String, bool),
) -> Result<Walk, Fault> {
    let path = dir.join(name);
    let failed = |error| Fault::new("open", &path, error);
    let file = TolerantFile::new(fs.open(&path, Access::Read)).map_err(failed)?;
    let len = file.len().map_err(failed)?;
    let mut walk = Walk::new(file, 0..len, Offset(0)..Offset(i64::MAX));
    if *is_tail {
        // The tail begins with the damaged batch, whose checksum may be right.
        walk.skip_hole();
    }
    Ok(walk)
}

/// Replaces a file with unreadable parts by a readable copy, and quarantines it. Returns whether it had such parts.
fn replace_unreadable(fs: &dyn FileSystem, dir: &Path, path: &Path) -> Result<bool, Fault> {
    let failed = |error| Fault::new("replace", path, error);
    let file = TolerantFile::new(fs.open(path, Access::Read)).map_err(failed)?;
    let len = file.len().map_err(failed)?;
    for at in (0..len).step_by(FULL_SCAN_BYTES.saturate()) {
        file.read_at(
            &mut Vec::new(),
            FULL_SCAN_BYTES.min(len - at).saturate(),
            at,
        )
        .map_err(failed)?;
    }
    if !file.has_failed() {
        return Ok(false);
    }
    tracing::error!(
        "{} has unreadable parts, which count as damaged. Check the disk",
        path.display()
    );
    let copy = quarantine::suffixed(path, ".part");
    quarantine::copy(fs, &file, 0, len, &copy).map_err(failed)?;
    // The file is missing between the two renames.
    let earlier = Incomplete::read(fs, dir)?;
    Incomplete::short().write(fs, dir)?;
    fs.rename(path, &quarantine::free_name(fs, path, quarantine::SUFFIX)?)
        .map_err(failed)?;
    fs.rename(&copy, path)
        .and_then(|()| fs.sync_dir(dir))
        .map_err(failed)?;
    earlier.map_or_else(|| Incomplete::remove(fs, dir), |it| it.write(fs, dir))?;
    Ok(true)
}

impl Repair<'_> {
    /// The knowledge that the log may lack records at its end.
    pub fn incomplete(&self) -> Option<Incomplete> {
        self.log.incomplete.lock().as_deref().cloned()
    }

    /// Replaces that knowledge, in its file too.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn set_incomplete(&self, incomplete: Option<Incomplete>) -> Result<(), StorageError> {
        let _flushing = self.log.flushing.lock();
        self.log.status.check_open()?;
        match &incomplete {
            Some(incomplete) => incomplete.write(&*self.log.fs, &self.log.dir)?,
            None => Incomplete::remove(&*self.log.fs, &self.log.dir)?,
        }
        *self.log.incomplete.lock() = incomplete.map(Box::new);
        self.log.syncs.note_new_name();
        Ok(())
    }

    /// The aborted transactions among the quarantined batches at `offsets`, which have no index. `None` if a marker may
    /// be damaged.
    ///
    /// # Errors
    /// When a file cannot be opened.
    pub fn quarantined_aborts(
        &self,
        offsets: &Range<Offset>,
    ) -> Result<Option<Vec<AbortedTransaction>>, StorageError> {
        let (mut open, mut aborted) = (BTreeMap::new(), Vec::new());
        for file in &self.log.quarantined_from(offsets.start) {
            let mut walk = walk_quarantined(&*self.log.fs, &self.log.dir, file)?;
            while let Some(item) = walk.next() {
                let batch = match item {
                    Item::Batch(_, AnyBatch::V2(it)) if it.last_offset() >= offsets.start => it,
                    Item::Hole(_) if !open.is_empty() => return Ok(None),
                    _ => continue,
                };
                let (producer_id, is_wanted) =
                    (batch.producer_id(), batch.base_offset() < offsets.end);
                if let Some(marker) = marker_of(&batch) {
                    let first = open.remove(&producer_id).filter(|_| !marker.committed);
                    aborted.extend(first.map(|first_offset| AbortedTransaction {
                        producer_id,
                        first_offset,
                    }));
                } else if is_wanted && batch.is_transactional() && batch.records_count() > 0 {
                    open.entry(producer_id)
                        .or_insert_with(|| batch.base_offset());
                }
                if !is_wanted && open.is_empty() {
                    return Ok(Some(aborted));
                }
            }
        }
        Ok(Some(aborted))
    }

    /// Passes the quarantined batches that continue the log to `append`, until one is not appended.
    ///
    /// # Errors
    /// When a file cannot be opened, and the errors of `append`.
    pub fn salvage<E: From<StorageError>>(
        &self,
        mut append: impl FnMut(&[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        for file in self.incomplete().iter().flat_map(|it| &it.files) {
            let mut walk =
                walk_quarantined(&*self.log.fs, &self.log.dir, file).map_err(StorageError::from)?;
            // The end of the previous batch. Offsets between two adjacent batches were removed by compaction.
            let mut adjacent = None;
            while let Some(item) = walk.next() {
                let Item::Batch(_, batch) = item else {
                    adjacent = None;
                    continue;
                };
                let (offsets, epoch, end) = (
                    offsets_of(&batch.header()),
                    epoch_of(&batch.header()),
                    self.log.log_end_offset(),
                );
                let continues = offsets.start == end || adjacent == Some(end);
                adjacent = Some(offsets.end);
                if continues && epoch >= self.log.epoch_at(end.plus(-1)) {
                    append(batch.bytes())?;
                }
                let ours = self.log.epoch_at(offsets.start);
                if self.log.log_end_offset() < offsets.end || ours.is_some() && ours != epoch {
                    return Ok(());
                }
            }
        }
        Ok(())
    }
}

impl Log {
    /// Opens a broker's log, and tries again after each failure that damage explains.
    pub(in crate::log) fn open_hosted(
        fs: &Arc<dyn FileSystem>,
        dir: &Path,
        config: &Arc<LogConfig>,
        mut start: OpenState,
        mut replica: ReplicaState,
        is_replicated: bool,
        evidence: Evidence,
    ) -> Result<(Self, Recovered), StorageError> {
        let mut suspects = Vec::new();
        loop {
            let error = match Self::open_once(
                Arc::clone(fs),
                dir.to_owned(),
                Arc::clone(config),
                start,
                OpenMode::hosted(is_replicated, replica, evidence),
            ) {
                Ok((log, recovered)) => {
                    suspects
                        .into_iter()
                        .flatten()
                        .for_each(|base| log.repair().suspect(base));
                    return Ok((log, recovered));
                }
                Err(error) => error,
            };
            let mut may_succeed = false;
            match &error {
                StorageError::Corrupt { path, .. } => {
                    // The state of the producers depends on a damaged batch, so the log has to end before it.
                    tracing::error!(
                        "{} is damaged. Recovering the log from there",
                        path.display()
                    );
                    replica.committed = replica.committed.max(start.recovery_point);
                    start.recovery_point =
                        base_of(path).unwrap_or(Offset(0)).min(start.recovery_point);
                    (start.clean, may_succeed) = (false, true);
                    suspects.push(None);
                }
                StorageError::Io(fault) if fault.operation() == "read" => {
                    let base = base_of(fault.path());
                    let paths: Vec<PathBuf> = match base {
                        Some(base) => Kind::ALL
                            .map(|kind| file_names::path(dir, base.0, kind))
                            .into(),
                        None => vec![fault.path().to_owned()],
                    };
                    for path in paths {
                        may_succeed |= match fault.kind() {
                            io::ErrorKind::Unsupported
                                if path.extension().is_some_and(|it| it == "log") =>
                            {
                                false
                            }
                            io::ErrorKind::Unsupported => correct_version(&**fs, &path)?,
                            _ => replace_unreadable(&**fs, dir, &path)?,
                        };
                    }
                    suspects.push(base);
                }
                _ => {}
            }
            if !may_succeed || suspects.len() == MAX_ATTEMPTS {
                return Err(error);
            }
        }
    }

    /// The first consecutive batches from `offset` on that recovery has quarantined. They may be the only intact copy of
    /// a damaged part of the leader's log, without which this replica cannot catch up.
    pub(super) fn read_quarantined(
        &self,
        offset: Offset,
        max_bytes: usize,
    ) -> Result<Patch, Fault> {
        let mut patch = Patch {
            offsets: offset..offset,
            records: Vec::new(),
        };
        for file in &self.quarantined_from(offset) {
            let mut walk = walk_quarantined(&*self.fs, &self.dir, file)?;
            while patch.records.len() < max_bytes
                && let Some(item) = walk.next()
            {
                match item {
                    Item::Batch(_, batch) if batch.header().last_offset() >= offset => {
                        let offsets = offsets_of(&batch.header());
                        if patch.records.is_empty() {
                            patch.offsets.start = offsets.start.max(offset);
                        }
                        patch.offsets.end = offsets.end;
                        patch.records.extend(batch.bytes());
                    }
                    _ if patch.records.is_empty() => {}
                    _ => break,
                }
            }
            if !patch.records.is_empty() {
                break;
            }
        }
        Ok(patch)
    }

    /// The quarantined files, without those that are known to end before `offset`.
    fn quarantined_from(&self, offset: Offset) -> Vec<(String, bool)> {
        let mut files = self
            .repair()
            .incomplete()
            .map(|it| it.files)
            .unwrap_or_default();
        // A name begins with the base offset of its segment.
        let base = |name: &str| name.split('.').next()?.parse().ok().map(Offset);
        let first = files
            .iter()
            .rposition(|(name, is_tail)| !is_tail && base(name).is_some_and(|it| it <= offset));
        files.split_off(first.filter(|_| files.is_sorted()).unwrap_or(0))
    }
}
