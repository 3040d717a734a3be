//! Damages files, but never the last intact copy of a record.

use std::{io::IoSlice, ops::Range, path::Path};

use ottla_storage::fs::{Access, FileSystem as _};

use super::{
    files::{self, JOURNAL, METADATA_LOG, Stored},
    stage::{BROKERS, Stage},
};
use crate::world::{layout::place_of, plant::CLEAN_SHUTDOWN};

const SECTOR: usize = 512;
/// A file system cannot read any part of a page with a bad sector.
const PAGE: usize = 4096;
const TXN_ENTRY: usize = 34;
/// The fields of a batch that its checksum does not cover.
const BASE_OFFSET: Range<usize> = 0..8;
const LENGTH: Range<usize> = 8..12;
const LEADER_EPOCH: Range<usize> = 12..16;
const MAGIC: Range<usize> = 16..17;

/// The damage to one file, with the position of a byte.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Harm {
    FlippedBit(usize),
    ZeroedSector(usize),
    UnreadableSector(usize),
    Shortened(usize),
}

impl Harm {
    const fn bytes(self) -> Range<usize> {
        match self {
            Self::FlippedBit(at) => at..at + 1,
            Self::ZeroedSector(at) => at - at % SECTOR..at - at % SECTOR + SECTOR,
            Self::UnreadableSector(at) => at - at % PAGE..at - at % PAGE + PAGE,
            Self::Shortened(at) => at..usize::MAX,
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::FlippedBit(_) => "damage: flipped bits",
            Self::ZeroedSector(_) => "damage: zeroed sectors",
            Self::UnreadableSector(_) => "damage: unreadable sectors",
            Self::Shortened(_) => "damage: shortened files",
        }
    }

    /// No checksum covers a base offset, so a batch that moves within a gap leaves a valid log.
    pub(super) fn may_move_within_gap(self, batch: &Stored, log: &[Stored]) -> bool {
        self.offsets(batch, log) != batch.offsets
            && self == Self::FlippedBit(batch.bytes.start + BASE_OFFSET.end - 1)
    }

    /// The offsets that this damage to `batch` destroys, among the batches of its log. They include the adjacent gaps,
    /// since the replica can no longer tell that compaction has left them.
    pub(super) fn offsets(self, batch: &Stored, log: &[Stored]) -> Range<i64> {
        let hit = log
            .iter()
            .filter(|it| it.path == batch.path && overlap(&it.bytes, &self.bytes()));
        let hit = hit.fold(batch.offsets.clone(), |all, it| {
            all.start.min(it.offsets.start)..all.end.max(it.offsets.end)
        });
        let before = log.iter().rfind(|it| it.offsets.end <= hit.start);
        let after = log.iter().find(|it| it.offsets.start >= hit.end);
        before.map_or(0, |it| it.offsets.end)..after.map_or(hit.end, |it| it.offsets.start)
    }
}

fn overlap<T: Ord>(one: &Range<T>, other: &Range<T>) -> bool {
    one.start < other.end && other.start < one.end
}

impl Stage {
    /// Damages a file on the disk, and drops it from the page cache.
    pub(super) fn apply(&mut self, id: i32, path: &Path, harm: Harm) {
        self.note(format!("{harm:?} in {} of node {id}", path.display()));
        self.count(harm.name());
        let bit = self.below(8);
        let disk = self.cluster.disk(id);
        let old = disk.read(path).expect("a readable file");
        let file = disk.open(path, Access::Write).expect("a file");
        let bytes = harm.bytes().start..harm.bytes().end.min(old.len());
        let write = |new: &[u8]| file.write_at(&[IoSlice::new(new)], bytes.start as u64);
        let done = match harm {
            Harm::FlippedBit(at) => write(&[old[at] ^ (1 << bit)]),
            Harm::ZeroedSector(_) => write(&vec![0; bytes.len()]),
            Harm::UnreadableSector(_) => disk.make_unreadable(path, bytes),
            Harm::Shortened(at) => file.set_len(at as u64),
        };
        done.and_then(|()| file.sync_data())
            .expect("a working disk");
        file.advise_unneeded(0, old.len() as u64);
    }

    fn within(&mut self, range: &Range<usize>) -> usize {
        range.start + self.below(range.len())
    }

    pub(super) fn choose_harm(&mut self, bytes: &Range<usize>) -> Harm {
        let at = self.within(bytes);
        match self.below(5) {
            0 => Harm::ZeroedSector(at),
            1 => Harm::UnreadableSector(at),
            2 => Harm::Shortened(at),
            _ => Harm::FlippedBit(at),
        }
    }

    pub(super) fn choose_batch_harm(&mut self, batch: &Stored) -> Harm {
        match self.below(10) {
            0 => Harm::Shortened(batch.bytes.start),
            1..4 => {
                let field = self.choose(&[BASE_OFFSET, LENGTH, LEADER_EPOCH, MAGIC]);
                // A change in the lowest byte leaves a plausible value.
                let at = if self.one_in(2) {
                    field.end - 1
                } else {
                    self.within(&field)
                };
                Harm::FlippedBit(batch.bytes.start + at)
            }
            _ => self.choose_harm(&batch.bytes),
        }
    }

    /// Damages a segment, an index or a producer snapshot of each replica on a broker.
    pub(super) fn harm_replicas(&mut self, id: i32) {
        for index in 0..self.partitions.len() {
            let kind = self.below(6);
            if kind < 2 {
                self.harm_derived_file(id, index);
            }
            if kind > 0 {
                self.harm_segment(id, index);
            }
        }
    }

    /// Damages batches that another broker has intact. Does nothing if a few attempts find none.
    fn harm_segment(&mut self, id: i32, index: usize) {
        let log = files::stored_batches(self.cluster.disk(id), &files::directory(index));
        let Some(last) = log.last() else { return };
        for _ in 0..10 {
            let batch = if self.one_in(8) {
                last.clone()
            } else {
                self.choose(&log)
            };
            let harm = self.choose_batch_harm(&batch);
            let offsets = harm.offsets(&batch, &log);
            // A broker that has lost a whole log after a clean stop may have been the last in the ISR. No other replica is
            // provably complete then.
            let needs_operator = harm == Harm::Shortened(0)
                && log[0].path == last.path
                && self
                    .cluster
                    .disk(id)
                    .metadata(Path::new(CLEAN_SHUTDOWN))
                    .is_ok();
            if needs_operator
                || harm.may_move_within_gap(&batch, &log)
                || !self.has_other_copy(id, index, &offsets)
            {
                continue;
            }
            self.has_torn_end |= offsets.end == last.offsets.end;
            let partition = &mut self.partitions[index];
            partition.damaged.push((id, offsets));
            self.count("damaged segments");
            return self.apply(id, &batch.path, harm);
        }
    }

    fn has_other_copy(&self, id: i32, index: usize, offsets: &Range<i64>) -> bool {
        let partition = &self.partitions[index];
        let is_intact = |other: i32| {
            let mut damaged = partition.damaged.iter();
            !damaged.any(|(of, it)| *of == other && overlap(it, offsets))
        };
        let mut others = BROKERS
            .into_iter()
            .filter(|it| *it != id && Some(*it) != self.lost);
        // Only this broker may have a batch that is still in flight.
        let is_replicated = partition.writer.is_idle() || offsets.end <= partition.expected.end();
        is_replicated && others.any(is_intact)
    }

    fn harm_derived_file(&mut self, id: i32, index: usize) {
        let (extension, entry_bytes, name) = self.choose(&[
            ("index", 8, "damaged offset indexes"),
            ("timeindex", 12, "damaged time indexes"),
            ("txnindex", TXN_ENTRY, "damaged transaction indexes"),
            ("snapshot", 1, "damaged producer snapshots"),
        ]);
        let paths = files::list(self.cluster.disk(id), &files::directory(index), extension);
        let Some(last) = paths.last() else { return };
        // A start reads only the last snapshot.
        let path = if extension == "snapshot" {
            last.clone()
        } else {
            self.choose(&paths)
        };
        self.harm_file(id, &path, entry_bytes, name);
    }

    fn harm_file(&mut self, id: i32, path: &Path, entry_bytes: usize, name: &'static str) {
        let Ok(bytes) = self.cluster.disk(id).read(path) else {
            return;
        };
        let harm = match self.choose_harm(&(0..bytes.len())) {
            // An entry with another version is refused as one of a later release.
            Harm::FlippedBit(at) if entry_bytes == TXN_ENTRY && at % TXN_ENTRY == 1 => {
                Harm::FlippedBit(at - 1)
            }
            Harm::FlippedBit(1) if path.extension().is_some_and(|it| it == "snapshot") => {
                Harm::FlippedBit(0)
            }
            Harm::Shortened(at) if self.one_in(2) => Harm::Shortened(at - at % entry_bytes),
            harm => harm,
        };
        self.count(name);
        self.apply(id, path, harm);
    }

    /// Damages the header or a recent commit of the journal of a crashed broker. Any of its records may be lost.
    pub(super) fn harm_journal(&mut self, id: i32) {
        let journal = self.cluster.disk(id).read(Path::new(JOURNAL));
        let commits = files::journal_commits(&journal.unwrap_or_default());
        let Some(last) = commits.last() else { return };
        let bytes = match self.below(8) {
            0 => self.choose(&[0..76, 4096..4172]),
            _ => self.choose(&commits[commits.len().saturating_sub(6)..]),
        };
        let harm = match self.choose_harm(&bytes) {
            // The broker then refuses to start, and the cluster can do without only one.
            Harm::UnreadableSector(at) if self.lost.is_some() => Harm::FlippedBit(at),
            harm => harm,
        };
        if matches!(harm, Harm::UnreadableSector(_)) {
            self.lost = Some(id);
            self.cluster.world.machines[place_of(id)].may_refuse_start = true;
        }
        // The last commit may be torn already, so that nothing intact follows the one before it.
        let before_last = &commits[commits.len().saturating_sub(2)];
        self.has_torn_end |= overlap(&harm.bytes(), last) || overlap(&harm.bytes(), before_last);
        for partition in &mut self.partitions {
            partition.damaged.push((id, 0..i64::MAX));
        }
        self.count("damaged journals");
        self.apply(id, Path::new(JOURNAL), harm);
    }

    /// Damages the latest metadata snapshot of a node, or its metadata log.
    pub(super) fn harm_metadata(&mut self, id: i32) {
        let directory = Path::new(METADATA_LOG);
        // A process may end when it cannot read its metadata log, and is then started again.
        self.cluster.world.machines[place_of(id)].has_bad_disk = true;
        let snapshot = files::list(self.cluster.disk(id), directory, "checkpoint").pop();
        if let Some(path) =
            snapshot.filter(|it| !it.ends_with(BOOTSTRAP_SNAPSHOT) && self.one_in(2))
        {
            return self.harm_file(id, &path, 1, "damaged metadata snapshots");
        }
        let log_of = |id| files::stored_batches(self.cluster.disk(id), directory);
        let ends = self
            .nodes()
            .into_iter()
            .map(|it| log_of(it).last().map_or(0, |it| it.offsets.end));
        let (log, common_end) = (log_of(id), ends.min().unwrap_or(0));
        let Some(last) = log.last() else { return };
        let batch = self.choose(&log);
        let harm = self.choose_batch_harm(&batch);
        let end = harm.offsets(&batch, &log).end;
        // A voter takes a damaged end for a torn write, and may then elect a node that lacks those records too.
        if end < last.offsets.end || end <= common_end {
            self.count("damaged metadata logs");
            self.apply(id, &batch.path, harm);
        }
    }
}

const BOOTSTRAP_SNAPSHOT: &str = "00000000000000000000-0000000000.checkpoint";
