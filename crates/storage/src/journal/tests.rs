use std::path::Path;

use ottla_types::{Now, TopicId};

use super::*;
use crate::{
    LogConfig, OpenState, RecordDraft,
    directory::{LogDirectory, partition_metadata},
    fs::{Call, Crash, MemoryFileSystem, StallingFileSystem},
};

mod offline;
mod stale;
mod unreadable;
mod wipe;
mod write_behind;

const TOPIC: TopicId = Uuid([1; 16]);
const NODE: Uuid = Uuid([9; 16]);
/// Gives a journal of the minimum size.
const SMALLEST: u64 = 1;

/// A log directory with a journal.
struct Home {
    fs: MemoryFileSystem,
    journal: Arc<Journal>,
}

impl Home {
    fn new(bytes: u64) -> Self {
        let fs = MemoryFileSystem::new();
        fs.create_dir_all(Path::new("/data")).unwrap();
        fs.sync_all();
        Self::on(fs, bytes)
    }

    fn on(fs: MemoryFileSystem, bytes: u64) -> Self {
        Self::with(fs, bytes, 1 << 20)
    }

    fn with(fs: MemoryFileSystem, bytes: u64, log_bytes_max: u64) -> Self {
        let config = JournalConfig {
            bytes_min: bytes,
            bytes_max: 1 << 20,
            log_bytes_max,
        };
        let journal = Journal::new(Arc::new(fs.clone()), Path::new("/data"), config);
        journal.make(1, &[NODE], |_| ()).unwrap();
        Self {
            fs,
            journal: Arc::new(journal),
        }
    }

    /// Creates the log of a partition as a broker does.
    fn make(&self, name: &str) -> Log {
        let path = Path::new("/data").join(name);
        self.fs.create_dir_all(&path).unwrap();
        partition_metadata::write(&self.fs, &path, TOPIC).unwrap();
        open(&self.fs, name)
    }

    fn commit(&self, logs: &[&Log]) -> Vec<Option<Offset>> {
        let logs: Vec<_> = logs.iter().map(|log| (*log, TOPIC)).collect();
        self.journal.commit(&logs)
    }

    /// The file system after a power cut, with what the journal had written back.
    fn after_power_cut(&self) -> MemoryFileSystem {
        let fs = self.fs.crash(Crash::LoseUnsynced);
        write_back(&fs);
        fs
    }
}

fn write_back(fs: &MemoryFileSystem) -> Option<WrittenBack> {
    let fs: Arc<dyn FileSystem> = Arc::new(fs.requiring_reasons());
    let found = Leftover::find(&fs, Path::new("/data")).unwrap()?;
    assert!(found.is_of(NODE));
    Some(found.write_back().unwrap())
}

fn open(fs: &MemoryFileSystem, name: &str) -> Log {
    let config = LogConfig {
        segment_bytes: 300,
        ..LogConfig::default()
    };
    let path = Path::new("/data").join(name);
    let start = OpenState::default();
    Log::open(Arc::new(fs.clone()), path, config, start)
        .unwrap()
        .0
}

fn append(log: &Log, value: &str) {
    let record = RecordDraft {
        value: Some(value.as_bytes()),
        ..RecordDraft::default()
    };
    log.append(Now::default(), &[record]).unwrap();
}

fn values(log: &Log) -> Vec<String> {
    let mut values = Vec::new();
    log.replay(log.log_start_offset(), |record| {
        let value = record.value.unwrap_or_default();
        values.push(String::from_utf8_lossy(value).into_owned());
    })
    .unwrap();
    values
}

#[test]
fn one_commit_makes_many_logs_durable() {
    let home = Home::new(0x10_0000);
    let logs = [home.make("a-0"), home.make("b-0")];
    append(&logs[0], "one");
    append(&logs[1], "two");
    append(&logs[1], "three");
    let steps = home.fs.steps();
    let ends = home.commit(&[&logs[0], &logs[1]]);
    assert_eq!(ends, [Some(Offset(1)), Some(Offset(2))]);
    assert_eq!(home.fs.steps() - steps, 2, "a write and a sync");
    assert_eq!(logs[1].durable_end_offset(), Offset(2));
    assert_eq!(logs[1].synced_end_offset(), Offset(0));
    assert_eq!(logs[1].recovery_point(), Offset(0));

    append(&logs[0], "not promised");
    let fs = home.after_power_cut();
    assert_eq!(values(&open(&fs, "a-0")), ["one"]);
    assert_eq!(values(&open(&fs, "b-0")), ["two", "three"]);
    assert_eq!(write_back(&fs), None, "the journal is gone");
}

#[test]
fn a_commit_that_reads_earlier_batches_from_the_disk_ends_their_trust() {
    use crate::{fs::Access, log::FetchRead};
    let home = Home::new(SMALLEST);
    let log = home.make("t-0");
    append(&log, "a");
    let (mut now, record) = (Now::default(), RecordDraft::default());
    now.mono.0 += 1_000_000_000;
    log.append(now, &[record]).unwrap();
    let path = log.dir().join("00000000000000000000.log");
    let file = home.fs.open(&path, Access::Write).unwrap();
    file.write_at(&[IoSlice::new(b"?")], 67).unwrap();
    file.advise_unneeded(0, u64::MAX);
    assert_eq!(home.commit(&[&log]), [Some(Offset(2))]);
    let mut read = FetchRead::new(Offset(0), 1, Offset(2));
    read.now = Some(now.mono);
    assert!(log.read_for_consumer(&read).is_err());
}

#[test]
fn a_commit_includes_synced_bytes_whose_file_name_is_not_durable() {
    let home = Home::new(0x10_0000);
    let log = home.make("a-0");
    append(&log, "one");
    // The flush syncs the open segment, and fails before it syncs the directories.
    home.fs.limit_open_files(Some(0));
    log.flush().unwrap_err();
    home.fs.limit_open_files(None);

    append(&log, "two");
    assert_eq!(home.commit(&[&log]), [Some(Offset(2))]);
    let fs = home.after_power_cut();
    assert_eq!(values(&open(&fs, "a-0")), ["one", "two"]);
}

#[test]
fn the_first_commit_of_a_log_journals_nothing_that_a_running_truncation_removes() {
    let home = Home::new(0x10_0000);
    let (fs, path) = (
        StallingFileSystem::new(Arc::new(home.fs.clone())),
        Path::new("/data/a-0"),
    );
    // A standalone log writes a checkpoint just before it publishes a truncation, and can be paused there.
    let (log, _) = Log::open_dir_in(Arc::new(fs.clone()), path, LogConfig::default()).unwrap();
    partition_metadata::write(&home.fs, path, TOPIC).unwrap();
    append(&log, "one");
    append(&log, "old");
    log.checkpoint().unwrap();
    append(&log, "old");
    let stall = fs.stall(
        Call::Rename,
        path.join("recovery-point-offset-checkpoint.tmp"),
    );
    std::thread::scope(|scope| {
        scope.spawn(|| log.truncate_to(Now::default(), Offset(1)).unwrap());
        stall.wait_for_a_call();
        home.commit(&[&log]);
        stall.end();
    });

    append(&log, "new");
    append(&log, "new");
    log.flush().unwrap();
    let fs = home.after_power_cut();
    assert_eq!(values(&open(&fs, "a-0")), ["one", "new", "new"]);
}

#[test]
fn many_bytes_go_to_the_file_also_after_small_commits() {
    let home = Home::with(Home::new(SMALLEST).fs, 0x10_0000, 100);
    let log = home.make("a-0");
    let (small, large) = ("small", "l".repeat(150));
    append(&log, &large);
    assert_eq!(home.commit(&[&log]), [None]);
    log.flush().unwrap();

    for _ in 0..4 {
        append(&log, small);
        assert!(home.commit(&[&log])[0].is_some());
    }
    append(&log, &large);
    assert_eq!(home.commit(&[&log]), [None]);
    log.flush().unwrap();
    append(&log, small);
    assert!(home.commit(&[&log])[0].is_some());
    assert_eq!(values(&open(&home.after_power_cut(), "a-0")), values(&log));
}

#[test]
fn segments_that_were_begun_since_are_made_again() {
    let home = Home::new(0x10_0000);
    let log = home.make("a-0");
    let all: Vec<String> = (0..20).map(|n| format!("value {n}")).collect();
    for value in &all {
        append(&log, value);
        home.commit(&[&log]);
    }
    assert!(log.segment_count() > 3);
    assert_eq!(values(&open(&home.after_power_cut(), "a-0")), all);
}

#[test]
fn what_was_truncated_does_not_come_back() {
    let home = Home::new(0x10_0000);
    let log = home.make("a-0");
    for value in ["one", "two", "three"] {
        append(&log, value);
    }
    home.commit(&[&log]);
    log.truncate_to(Now::default(), Offset(1)).unwrap();
    assert_eq!(values(&open(&home.after_power_cut(), "a-0")), ["one"]);
    append(&log, "another");
    home.commit(&[&log]);
    let fs = home.after_power_cut();
    assert_eq!(values(&open(&fs, "a-0")), ["one", "another"]);
}

#[test]
fn segments_that_were_removed_do_not_come_back() {
    let home = Home::new(0x10_0000);
    let log = home.make("a-0");
    for n in 0..20 {
        append(&log, &format!("value {n}"));
        home.commit(&[&log]);
    }
    let last = log.segments().last().unwrap().0;
    log.delete_records_before(last).unwrap();
    log.apply_retention(Now::default(), log.log_end_offset())
        .unwrap();
    let fs = home.after_power_cut();
    let log = open(&fs, "a-0");
    assert_eq!(
        (log.log_start_offset(), log.log_end_offset()),
        (last, Offset(20))
    );
}

#[test]
fn a_deleted_partition_does_not_come_back() {
    let home = Home::new(0x10_0000);
    let log = home.make("a-0");
    append(&log, "one");
    home.commit(&[&log]);
    log.abandon().unwrap();
    home.fs.remove_dir_all(Path::new("/data/a-0")).unwrap();
    home.fs.sync_dir(Path::new("/data")).unwrap();
    let fs = home.after_power_cut();
    assert!(fs.metadata(Path::new("/data/a-0")).is_err());
}

#[test]
fn space_is_used_again_when_the_logs_are_on_file() {
    let home = Home::new(SMALLEST);
    let log = home.make("a-0");
    let mut expected = Vec::new();
    let mut rounds = 0;
    for n in 0..1000 {
        let value = format!("value {n}");
        append(&log, &value);
        expected.push(value);
        if home.commit(&[&log]) == [None] {
            log.flush().unwrap();
        }
        if home.journal.is_half_full() {
            log.flush().unwrap();
            home.journal.release().unwrap();
            assert!(!home.journal.is_half_full());
            rounds += 1;
        }
        if n % 97 == 0 {
            assert_eq!(values(&open(&home.after_power_cut(), "a-0")), expected);
        }
    }
    assert!(rounds > 10);
}

#[test]
fn a_larger_journal_takes_the_place_of_one_that_is_too_small() {
    let home = Home::new(SMALLEST);
    let log = home.make("a-0");
    append(&log, "one");
    home.commit(&[&log]);
    let size = home.journal.capacity();
    let logs = |sizes: u64| usize::try_from(sizes * size / BYTES_PER_LOG).unwrap();
    assert!(!home.journal.is_outgrown(logs(2) - 1));
    assert!(home.journal.is_outgrown(logs(2)));
    home.journal.give_up();
    assert!(home.journal.is_half_full());
    assert!(!home.journal.remove().unwrap(), "it has bytes of a log");
    assert_eq!(values(&open(&home.after_power_cut(), "a-0")), ["one"]);
    append(&log, "two");
    assert_eq!(home.commit(&[&log]), [None]);
    log.flush().unwrap();
    assert!(home.journal.remove().unwrap());

    home.journal.make(logs(3), &[NODE], |_| ()).unwrap();
    assert_eq!(home.journal.capacity(), 3 * size);
    assert!(!home.journal.is_half_full());
    append(&log, "three");
    assert_eq!(home.commit(&[&log]), [Some(Offset(3))]);
    let fs = home.after_power_cut();
    assert_eq!(values(&open(&fs, "a-0")), ["one", "two", "three"]);
}

/// If the truncation or the commit waited for the journal, this test would never end.
#[test]
fn a_log_is_truncated_while_a_larger_journal_is_made() {
    let home = Home::new(SMALLEST);
    let log = home.make("a-0");
    append(&log, "one");
    append(&log, "two");
    home.commit(&[&log]);
    home.journal.give_up();
    log.flush().unwrap();
    assert!(home.journal.remove().unwrap());
    let truncate = |_| {
        assert_eq!(home.commit(&[&log]), [None]);
        log.truncate_to(Now::default(), Offset(1)).unwrap();
    };
    home.journal.make(1, &[NODE], truncate).unwrap();
    append(&log, "three");
    home.commit(&[&log]);
    let fs = home.after_power_cut();
    assert_eq!(values(&open(&fs, "a-0")), ["one", "three"]);
}

#[test]
fn a_journal_takes_only_a_part_of_the_free_space() {
    let config = JournalConfig {
        bytes_min: 4 * BYTES_PER_LOG,
        bytes_max: 100 * BYTES_PER_LOG,
        log_bytes_max: 0,
    };
    let size = |logs, free_logs| {
        let size = config.size(logs, SHARE_MAX * free_logs * BYTES_PER_LOG);
        size.map(|size| size / BYTES_PER_LOG)
    };
    assert_eq!(size(1, 1000), Some(4));
    assert_eq!(size(50, 1000), Some(50));
    assert_eq!(size(500, 1000), Some(100));
    assert_eq!(size(50, 20), Some(20));
    assert_eq!(size(50, 3), None);
}

#[test]
fn a_journal_that_grows_is_ahead_of_the_logs_that_are_written() {
    let home = Home::new(SMALLEST);
    let log = home.make("a-0");
    let commit = || {
        append(&log, "value");
        home.commit(&[&log])
    };
    while !home.journal.is_half_full() {
        assert_ne!(commit(), [None]);
    }
    let half = home.journal.capacity() / 2;
    assert!(home.journal.is_ahead(0));
    assert!(!home.journal.is_ahead(half));
    while !home.journal.is_ahead(half) {
        assert_ne!(commit(), [None]);
    }
    assert!(home.journal.leisure() > 0, "there is time to catch up");
}

#[test]
fn a_full_journal_leaves_logs_to_their_own_files() {
    let home = Home::new(SMALLEST);
    let (log, other) = (home.make("a-0"), home.make("b-0"));
    append(&other, "other");
    let mut committed = 0;
    loop {
        append(&log, "value");
        if home.commit(&[&log]) == [None] {
            break;
        }
        committed += 1;
    }
    assert!(committed > 40);
    assert_eq!(home.commit(&[&other]), [None]);
    // There is still room to forget something, so that files can change.
    log.truncate_to(Now::default(), Offset(1)).unwrap();
    assert_eq!(values(&open(&home.after_power_cut(), "a-0")), ["value"]);
}

#[test]
fn a_failed_sync_ends_the_journal_and_not_the_logs() {
    let home = Home::new(0x10_0000);
    let log = home.make("a-0");
    append(&log, "one");
    home.commit(&[&log]);
    append(&log, "two");
    home.fs.fail_sync();
    assert_eq!(home.commit(&[&log]), [None]);
    assert_eq!(home.commit(&[&log]), [None], "it is not tried again");
    assert_eq!(log.durable_end_offset(), Offset(1));
    assert!(!home.journal.remove().unwrap(), "it holds the only copy");
    // Its entry for the log cannot be voided, so the log must stay as it is for now.
    assert!(log.truncate_to(Now::default(), Offset(0)).is_err());
    assert!(log.fault().is_none());
    assert_eq!(
        values(&open(&home.after_power_cut(), "a-0")),
        ["one", "two"]
    );

    log.flush().unwrap();
    assert!(home.journal.remove().unwrap());
    log.truncate_to(Now::default(), Offset(1)).unwrap();
    assert_eq!(values(&open(&home.after_power_cut(), "a-0")), ["one"]);
}

#[test]
fn a_log_ends_before_its_damaged_commit() {
    let home = Home::new(0x10_0000);
    let log = home.make("a-0");
    let mut ends = Vec::new();
    for value in ["one", "two", "three"] {
        append(&log, value);
        home.commit(&[&log]);
        ends.push(home.journal.end());
    }
    let journal = home
        .fs
        .open(Path::new("/data/ottla.journal"), Access::Write);
    let journal = journal.unwrap();
    let inside = COMMITS_AT + ends[0] + 50;
    journal.write_at(&[IoSlice::new(b"torn")], inside).unwrap();
    journal.sync_data().unwrap();
    assert_eq!(values(&open(&home.after_power_cut(), "a-0")), ["one"]);
}

#[test]
fn a_deleted_partition_does_not_keep_a_failed_journal() {
    let home = Home::new(0x10_0000);
    let (log, other) = (home.make("a-0"), home.make("b-0"));
    append(&log, "one");
    home.commit(&[&log]);
    append(&other, "two");
    home.fs.fail_sync();
    assert_eq!(home.commit(&[&other]), [None]);
    assert!(log.abandon().is_err(), "its directory has to stay");
    other.flush().unwrap();
    assert!(home.journal.remove().unwrap());
    log.abandon().unwrap();
}

#[test]
fn a_deleted_partition_that_is_abandoned_again_takes_nothing_from_its_successor() {
    let home = Home::new(0x10_0000);
    let old = home.make("a-0");
    append(&old, "old");
    home.commit(&[&old]);
    old.abandon().unwrap();
    home.fs.remove_dir_all(Path::new("/data/a-0")).unwrap();
    home.fs.sync_dir(Path::new("/data")).unwrap();
    let id = Uuid([2; 16]);
    home.fs.create_dir_all(Path::new("/data/a-0")).unwrap();
    partition_metadata::write(&home.fs, Path::new("/data/a-0"), id).unwrap();
    let new = open(&home.fs, "a-0");
    append(&new, "new");
    assert_eq!(home.journal.commit(&[(&new, id)]), [Some(Offset(1))]);
    old.abandon().unwrap();
    assert_eq!(values(&open(&home.after_power_cut(), "a-0")), ["new"]);
}

#[test]
fn a_journal_whose_removal_was_not_synced_is_removed_again() {
    let home = Home::new(0x10_0000);
    home.fs.fail_sync();
    assert!(home.journal.remove().is_err());
    assert!(home.journal.remove().unwrap());
}

#[test]
fn a_large_append_goes_to_its_own_file() {
    let home = Home::new(0x80_0000);
    let log = home.make("a-0");
    append(&log, &"x".repeat(1 << 20));
    assert_eq!(home.commit(&[&log]), [None]);
    log.flush().unwrap();
    append(&log, "small");
    assert_eq!(home.commit(&[&log]), [Some(Offset(2))]);
}

#[test]
fn a_log_directory_passes_over_its_journal() {
    let home = Home::new(SMALLEST);
    let directory = LogDirectory::open(Arc::new(home.fs.clone()), Path::new("/data")).unwrap();
    let scan = directory.scan().unwrap();
    assert!(scan.partitions.is_empty() && scan.unknown.is_empty());
}

#[test]
fn failed_creations_become_rare() {
    let Home { fs, journal } = Home::new(SMALLEST);
    journal.give_up();
    journal.remove().unwrap();
    let mut attempts = 0;
    for _ in 0..1000 {
        if journal.count_sync() {
            fs.fail_sync();
            journal.make(1, &[NODE], |_| ()).unwrap_err();
            attempts += 1;
        }
    }
    assert_eq!(attempts, 3);
}
