//! Starts a broker on a log directory whose files come from several moments of its life, as after a copy or a restore.
//!
//! ```text
//! D9   no valid batch disappears without a reason: the disk checks each operation, and the files are compared afterwards
//! D10  no reader waits in vain: a consumer reaches a new record without an operator, and gets each record that the files had
//! D11  a loss is recorded if the checkpoints show one, and none is recorded if no record is missing
//! D12  with other replicas, nothing is lost
//! ```

use std::{collections::BTreeSet, ffi::OsString, io::IoSlice, path::Path};

use ottla_storage::fs::{Access, FileSystem as _, MemoryFileSystem};
use ottla_types::{ErrorCode, SplitMix64, extensions::files::SEGMENT_LIST};

use super::{
    files,
    single::Consumer,
    stage::{Exit, PATIENCE, Setup, Stage},
    writer::Write,
};
use crate::{
    crash::ERASES_CONFLICTS,
    world::{Bug, Report, clients::TOPIC},
};

/// The number of partitions of a run, each of which has a mixture of its own.
const CASES: usize = 20;
const MOMENTS: usize = 4;
const VICTIM: i32 = 1;
const DATA: &str = "/data";

/// The way in which a partition directory is made from its moments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Recipe {
    /// Older moments, and the last one over them.
    TwoPasses,
    /// The last moment, and an older one over it.
    UnpackedOver,
    Older,
    /// The files of one moment up to some name, and those of the next moment after it.
    LiveCopy,
    /// Each file is from any moment that has it, or is left out.
    Shuffled,
}

/// Runs the cases of one seed. Six consecutive seeds cover each combination of log and replicas.
///
/// # Panics
/// If an invariant is violated.
#[must_use]
pub fn run(seed: u64) -> Report {
    run_with(seed, None)
}

/// Like [`run`], with a broker that erases the files which it should set aside.
///
/// # Panics
/// If the run notices that.
#[must_use]
pub fn run_with_bug(seed: u64) -> Report {
    run_with(seed, Some(Bug::Disk(ERASES_CONFLICTS.name)))
}

fn run_with(seed: u64, bug: Option<Bug>) -> Report {
    let mut random = SplitMix64::new(!seed);
    let (replicas, kind) = (if seed.is_multiple_of(2) { 1 } else { 3 }, seed / 2 % 3);
    let setup = Setup {
        controllers: 1,
        partitions: CASES,
        replicas,
        min_isr: replicas.min(2),
        has_journal: random.below(2) == 0,
        has_transactions: kind == 1 || kind == 2 && random.below(2) == 0,
        is_compacted: kind == 2,
        segment_bytes: 1024 << random.below(2),
        scrub_interval_ms: 1 << 30,
    };
    let mut stage = Stage::new(seed, setup, None);
    let moments = stage.live();
    let has_last_checkpoints = stage.mix_top_files(&moments);
    let recipes = Vec::from_iter(
        (0..CASES).map(|it| stage.mix_partition(it, &moments, has_last_checkpoints)),
    );
    let mut before =
        Vec::from_iter((0..CASES).map(|it| stage.stored_offsets(it, |it| it.ends_with(".log"))));
    let mixture = stage.cluster.disk(VICTIM).fork();
    stage.cluster.world.bug = bug;
    stage.start(&[VICTIM]);
    stage.wait_for_start(&[VICTIM]);
    for index in 0..CASES {
        if !stage
            .stored_offsets(index, |it| it.ends_with(".quarantined"))
            .is_empty()
        {
            stage.count("cases with a file that was set aside");
        }
    }
    if replicas == 1 && !has_last_checkpoints {
        stage.accept_rollbacks(&mut before);
    }
    for partition in &mut stage.partitions {
        // An older directory may end within a transaction, which its coordinator would abort.
        partition.writer.push(Write::Marker { commits: false });
    }
    stage.flush();
    for partition in &mut stage.partitions {
        partition.writer.restart();
        partition.writer.push(Write::Plain);
    }
    stage.flush();
    let fail = |stage: &Stage, index: usize, failure: String| -> ! {
        let [files, now] = [&mixture, stage.cluster.disk(VICTIM)].map(|it| describe(it, index));
        let recipe = recipes[index];
        stage.fail(&format!(
            "{failure}, in {TOPIC}-{index} after {recipe:?}:\n{files}and now:\n{now}"
        ))
    };
    let read = |index| {
        stage
            .read_to_end(index)
            .unwrap_or_else(|it| fail(&stage, index, it))
    };
    let consumers = Vec::from_iter((0..CASES).map(read));
    // The losses are recorded, and the repairs end.
    stage.run_for(4_000);
    for (index, consumer) in consumers.iter().enumerate() {
        let is_whole = replicas > 1 || recipes[index] == Recipe::TwoPasses;
        let judged = stage.judge_mixture(index, consumer, &before[index], is_whole);
        judged.unwrap_or_else(|it| fail(&stage, index, it));
    }
    stage.into_report()
}

fn names(disk: &MemoryFileSystem, directory: &Path) -> BTreeSet<OsString> {
    let entries = disk.read_dir(directory).expect("a directory").into_iter();
    entries
        .filter(|it| !it.metadata.is_dir)
        .map(|it| it.name)
        .collect()
}

/// The segments of a partition with their offsets, its snapshots and its segment list.
fn describe(disk: &MemoryFileSystem, index: usize) -> String {
    let directory = files::directory(index);
    let line = |name: OsString| {
        let bytes = disk.read(&directory.join(&name)).ok()?;
        let offsets = files::intact_batches(&bytes).map(|it| files::offsets_of(&it));
        let content = match Path::new(&name).extension()?.to_str()? {
            "log" => format!("{} bytes {:?}", bytes.len(), Vec::from_iter(offsets)),
            "cleaned" => String::from_utf8_lossy(&bytes).into_owned(),
            "snapshot" => String::new(),
            _ => return None,
        };
        Some(format!("{} {content}\n", name.display()))
    };
    names(disk, &directory)
        .into_iter()
        .filter_map(line)
        .collect()
}

/// Copies a file with its time, if `from` has it.
fn copy(from: &MemoryFileSystem, to: &MemoryFileSystem, path: &Path) {
    let Ok(metadata) = from.metadata(path) else {
        return;
    };
    let bytes = from.read(path).expect("a readable file");
    let file = to.open(path, Access::Create).expect("a file");
    file.set_len(0)
        .and_then(|()| file.write_at(&[IoSlice::new(&bytes)], 0))
        .and_then(|()| file.set_modified(metadata.modified_ms))
        .expect("a working disk");
}

impl Stage {
    /// Writes, compacts and deletes, and ends the broker. Returns the copies of its disk, of which the last is from after its end.
    fn live(&mut self) -> Vec<MemoryFileSystem> {
        let mut moments = Vec::new();
        for moment in 1..=MOMENTS {
            let count = 2 + self.below(10);
            self.write(count);
            for index in 0..CASES {
                let expected = &self.partitions[index].expected;
                let end = expected.first_unstable().unwrap_or_else(|| expected.end());
                let middle = expected.start.midpoint(end);
                if !self.setup.is_compacted && self.one_in(8) {
                    self.delete_records(index, middle);
                }
            }
            if self.one_in(2) {
                self.checkpoint(VICTIM);
            }
            self.run_up_to(1_500);
            if moment == MOMENTS {
                self.end_transactions();
                // The next checkpoint records the end of each log.
                self.run_for(5_500);
                let exit = self.choose(&[Exit::Stop, Exit::Stop, Exit::Kill]);
                self.end(&[VICTIM], exit);
            }
            moments.push(self.cluster.disk(VICTIM).fork());
        }
        moments
    }

    /// Takes the journal and the checkpoints from other moments. Returns whether the checkpoints are still the last ones.
    fn mix_top_files(&mut self, moments: &[MemoryFileSystem]) -> bool {
        let (disk, older) = (self.cluster.disk(VICTIM).clone(), &moments[..MOMENTS - 1]);
        let journal = Path::new(files::JOURNAL);
        if disk.metadata(journal).is_err() && !self.one_in(4) {
            copy(&self.choose(older), &disk, journal);
        }
        let keeps_checkpoints = !self.one_in(3);
        for name in names(&disk, Path::new(DATA)) {
            if !keeps_checkpoints && name.to_string_lossy().contains("offset-checkpoint") {
                copy(&self.choose(moments), &disk, &Path::new(DATA).join(name));
            }
        }
        self.note(format!(
            "the checkpoints are the last ones: {keeps_checkpoints}"
        ));
        keeps_checkpoints
    }

    fn mix_partition(
        &mut self,
        index: usize,
        moments: &[MemoryFileSystem],
        has_last_checkpoints: bool,
    ) -> Recipe {
        use Recipe::{LiveCopy, Older, Shuffled, TwoPasses, UnpackedOver};
        let (disk, directory) = (self.cluster.disk(VICTIM).clone(), files::directory(index));
        let (old, last) = (self.below(MOMENTS - 1), MOMENTS - 1);
        let recipe = self.choose(&[
            TwoPasses,
            TwoPasses,
            UnpackedOver,
            Older,
            LiveCopy,
            Shuffled,
        ]);
        let all = BTreeSet::from_iter(moments.iter().flat_map(|it| names(it, &directory)));
        let (other, split) = (old + self.below(last - old), self.below(all.len()));
        for (place, name) in all.iter().enumerate() {
            let path = directory.join(name);
            let passes = match recipe {
                TwoPasses => vec![old, other, last],
                UnpackedOver => vec![last, old],
                Older => vec![old],
                LiveCopy => vec![old + usize::from(place >= split)],
                Shuffled if name == "partition.metadata" => vec![last],
                // Without a current list, a missing segment looks like a gap of compaction.
                Shuffled if name == SEGMENT_LIST && self.setup.is_compacted => vec![last],
                Shuffled => Vec::from_iter((0..3).map(|_| self.below(MOMENTS))),
            };
            if disk.metadata(&path).is_ok() {
                disk.remove_file(&path).expect("a file");
            }
            passes
                .iter()
                .for_each(|it| copy(&moments[*it], &disk, &path));
            // A start does not read a compacted segment that has its listed length, so another version must not have that by chance.
            let len = |disk: &MemoryFileSystem| disk.metadata(&path).ok().map(|it| it.len);
            if recipe == Shuffled
                && self.setup.is_compacted
                && path.extension() == Some("log".as_ref())
                && len(&disk) == len(&moments[last])
            {
                copy(&moments[last], &disk, &path);
            }
        }
        // Without a segment and without a stored end, the replica is lost as a whole.
        if files::list(&disk, &directory, "log").is_empty() && !has_last_checkpoints {
            let segments = all
                .iter()
                .filter(|it| it.to_string_lossy().ends_with(".log"));
            segments.for_each(|it| copy(&moments[old], &disk, &directory.join(it)));
        }
        disk.sync_all();
        self.count("cases");
        recipe
    }

    /// The offsets of the batches in those files of a partition on the broker's disk whose names `select` accepts.
    fn stored_offsets(&self, index: usize, select: impl Fn(&str) -> bool) -> BTreeSet<i64> {
        let (disk, directory) = (self.cluster.disk(VICTIM), files::directory(index));
        let mut offsets = BTreeSet::new();
        for name in names(disk, &directory)
            .iter()
            .filter(|it| select(&it.to_string_lossy()))
        {
            let bytes = disk.read(&directory.join(name)).expect("a readable file");
            let values =
                files::intact_batches(&bytes).flat_map(|it| crate::world::replicas::values_of(&it));
            offsets.extend(values.map(|it| it.0));
        }
        offsets
    }

    /// Forgets the records after the end of each log, and tolerates others that it lacks: older checkpoints cannot show their loss.
    fn accept_rollbacks(&mut self, stored: &mut [BTreeSet<i64>]) {
        for (index, stored) in stored.iter_mut().enumerate() {
            let replica = crate::world::replicas::find(
                self.cluster.node(VICTIM),
                TOPIC,
                index.try_into().unwrap_or(0),
            );
            let Some(end) = replica.map(|it| it.log().log_end_offset().0) else {
                self.fail(&format!("D10: {TOPIC}-{index} is not open"));
            };
            // A gap after the checkpoints looks like a power cut, so the log ends there, and the later segments are set aside.
            let later = stored.split_off(&end);
            if !later.is_subset(&self.stored_offsets(index, |it| it.ends_with(".quarantined"))) {
                self.fail(&format!(
                    "D9: {TOPIC}-{index} has not kept its records from offset {end} on"
                ));
            }
            if !later.is_empty() {
                self.count("cases that end at a gap");
            }
            let expected = &mut self.partitions[index].expected;
            expected.records.split_off(&end);
            expected.start = expected.start.min(end);
            let doubtful = expected
                .records
                .iter()
                .filter(|it| !stored.contains(it.0) || it.1.is_transactional);
            expected.lost = doubtful.map(|it| *it.0..it.0 + 1).collect();
        }
    }

    fn read_to_end(&mut self, index: usize) -> Result<Consumer, String> {
        let deadline = self.now() + PATIENCE;
        let mut consumer = Consumer {
            position: self.partitions[index].expected.start,
            ..Consumer::default()
        };
        while consumer.position < self.partitions[index].expected.end() {
            if let Err(code) = self.poll(index, &mut consumer) {
                if code == ErrorCode::CORRUPT_MESSAGE || self.now() >= deadline {
                    let position = consumer.position;
                    return Err(format!(
                        "D10: the consumer stays at offset {position}: {code}"
                    ));
                }
                self.run_for(300);
            }
        }
        Ok(consumer)
    }

    /// Checks a partition whose segments had the offsets `before`. `is_whole` says that no record is missing.
    fn judge_mixture(
        &mut self,
        index: usize,
        consumer: &Consumer,
        before: &BTreeSet<i64>,
        is_whole: bool,
    ) -> Result<(), String> {
        let lost = self.lost_offsets(index);
        if !lost.is_empty() {
            self.count("cases with a recorded loss");
            if is_whole {
                return Err(format!("D11: the offsets {lost:?} are reported as lost"));
            }
        }
        let kept = |name: &str| name.contains(".log") && !name.ends_with(".deleted");
        let after = self.stored_offsets(index, kept);

        let is_replicated = self.setup.replicas > 1;
        let expected = &mut self.partitions[index].expected;
        let is_wanted = |offset: &i64| expected.is_wanted(*offset);
        if let Some(offset) = before.difference(&after).find(|it| is_wanted(it)) {
            return Err(format!("D9: the record at offset {offset} is in no file"));
        }
        let read = BTreeSet::from_iter(consumer.records.iter().map(|it| it.0));
        let is_plain = |offset: &i64| {
            expected
                .records
                .get(offset)
                .is_some_and(|it| !it.is_transactional)
        };
        if let Some(offset) = before
            .difference(&read)
            .find(|it| is_wanted(it) && is_plain(it))
        {
            return Err(format!("D10: the record at offset {offset} is not served"));
        }
        if !consumer.records.is_sorted_by(|a, b| a.0 < b.0) {
            return Err("D10: the consumer gets a record twice".to_owned());
        }
        expected.lost.extend(lost);
        let compared = expected.compare(expected.start..consumer.position, &consumer.records, true);
        compared
            .map_err(|failure| format!("{}: {failure}", if is_replicated { "D12" } else { "D11" }))
    }
}
