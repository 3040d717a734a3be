//! Scenarios for a tiered log that follows a leader: local retention, sealing, and restarts after the remote part.
//!
//! The leader's log is fixed, and is on a disk of its own. Whatever part of it the follower claims after a power cut,
//! local or remote, must have the leader's epochs and leave the leader's producer state.

use std::{
    io,
    path::Path,
    sync::{Arc, LazyLock},
};

use ottla_storage::{
    Log, LogConfig, OpenState,
    broker::{LocalRetention, SealedSegment},
    fs::{FileSystem, MemoryFileSystem},
};
use ottla_types::{LeaderEpoch, Offset};

use super::{
    Disk, DiskFailed, FaultKind, Promises, Scenario,
    contents::{NOBODY, Record, Writer, at, batch, contents, marker, validated},
    log_scenario,
};

/// An action on the follower's log.
#[derive(Clone, Copy, Debug)]
enum Action {
    /// Copies the leader's records up to this offset.
    Follow(i64),
    /// Seals the segment at this offset.
    Seal(i64),
    /// Removes the local segments before this offset.
    Offload(i64),
    /// Deletes the records before this offset, and their local segments. The new start is not stored.
    DeleteBefore(i64),
    /// Restarts the log after the leader's segment that ends at this offset.
    Restart(i64),
    Truncate(i64),
    /// Writes a checkpoint, and stores the recovery point and the log start.
    Checkpoint,
}

/// A sequence of actions on a tiered log.
#[derive(Debug)]
pub(super) struct TieredScenario {
    name: &'static str,
    actions: &'static [Action],
}

/// The bounds of the log after a power cut.
#[derive(Clone, Debug, Default)]
pub(super) struct TieredPromise {
    least_start: i64,
    most_start: i64,
    least_end: i64,
}

pub(super) const fn scenarios() -> [TieredScenario; 2] {
    use Action::{Checkpoint, DeleteBefore, Follow, Offload, Restart, Seal, Truncate};
    [
        TieredScenario {
            name: "local-retention",
            actions: &[
                Follow(7),
                Offload(6),
                Follow(10),
                Seal(6),
                DeleteBefore(2),
                Checkpoint,
                Offload(9),
                Follow(13),
                Seal(9),
                DeleteBefore(12),
            ],
        },
        TieredScenario {
            name: "restart-after-remote",
            actions: &[
                Follow(4),
                Checkpoint,
                Restart(9),
                Follow(13),
                Truncate(9),
                Follow(10),
                Restart(9),
                Truncate(5),
                Restart(6),
            ],
        },
    ]
}

impl Scenario for TieredScenario {
    type Promise = TieredPromise;

    fn name(&self) -> String {
        self.name.to_owned()
    }

    fn describe(&self) -> String {
        let actions = self.actions.iter().enumerate();
        actions
            .map(|(number, action)| format!("{number} {action:?}\n"))
            .collect()
    }

    fn run(
        &self,
        fs: Arc<dyn FileSystem>,
        promises: &Promises<TieredPromise>,
        is_first: bool,
    ) -> Result<(), DiskFailed> {
        let log = promises.attempt(|| open(&fs))?;
        let follower = Follower { fs, log, promises };
        if is_first {
            return self
                .actions
                .iter()
                .try_for_each(|action| follower.perform(*action));
        }
        follower.store_offsets()?;
        if follower.log.log_start_offset() == follower.log.log_end_offset() {
            follower.perform(Action::Restart(15))?;
        }
        follower.perform(Action::Follow(16))?;
        follower.perform(Action::Offload(15))
    }

    fn check(&self, disk: &Disk, promise: &TieredPromise) {
        let log = open(&disk.file_system()).expect("a log");
        let (start, end) = (log.log_start_offset(), log.log_end_offset());
        assert!(
            (promise.least_start..=promise.most_start).contains(&start.0),
            "the log starts at {start}: {promise:?}"
        );
        assert!(
            end.0 >= promise.least_end,
            "the log ends at {end}: {promise:?}"
        );
        for offset in (start.0..end.0).map(Offset) {
            assert_eq!(
                log.epoch_at(offset),
                LEADER.log.epoch_at(offset),
                "the epoch of offset {offset}"
            );
        }
        let local = log.tiering().local_start_offset().0..end.0;
        let expected = LEADER
            .records
            .iter()
            .filter(|record| local.contains(&record.offset));
        assert_eq!(
            contents(&log).expect("records"),
            expected.cloned().collect::<Vec<_>>()
        );
        if start < end {
            let expected = LEADER
                .producers
                .get(usize::try_from(end.0).expect("an offset"));
            assert_eq!(
                Some(&producers(&log)),
                expected,
                "the producers at offset {end}"
            );
            let open = producers(&log)
                .into_iter()
                .filter_map(|(.., open)| open)
                .min();
            assert_eq!(log.last_stable_offset(end), open.unwrap_or(end).max(start));
        }
        for (base, _) in log
            .segments()
            .into_iter()
            .filter(|(base, _)| *base >= start)
        {
            if let Some(sealed) = log.tiering().seal_segment(base).expect("a segment") {
                check_sealed(&sealed);
            }
        }
    }
}

/// The log under test.
struct Follower<'a> {
    fs: Arc<dyn FileSystem>,
    log: Log,
    promises: &'a Promises<TieredPromise>,
}

impl Follower<'_> {
    fn perform(&self, action: Action) -> Result<(), DiskFailed> {
        let (log, promises) = (&self.log, self.promises);
        let (start, end) = (log.log_start_offset(), log.log_end_offset());
        match action {
            Action::Follow(to) => (end.0..to).try_for_each(|offset| self.copy(Offset(offset)))?,
            Action::Seal(base) => {
                let sealed = self.in_service(|| log.tiering().seal_segment(Offset(base)))?;
                check_sealed(&sealed.expect("a closed segment"));
                promises
                    .change(|promise| promise.least_end = promise.least_end.max(base + SEGMENT));
            }
            Action::Offload(to) => {
                let limits = LocalRetention::new(-1, 1, Offset(to));
                self.in_service(|| log.tiering().apply_local_retention(at(0), end, limits))?;
                let local_start = log.tiering().local_start_offset().0;
                assert!(local_start == to || promises.fault().is_some());
                promises.change(|promise| promise.least_end = promise.least_end.max(local_start));
            }
            Action::DeleteBefore(offset) => {
                promises.change(|promise| promise.most_start = offset);
                self.in_service(|| log.delete_records_before(Offset(offset)))?;
                // Otherwise a full disk may cost the state of the producers whose records are deleted.
                promises.attempt_on(log, || log.checkpoint())?;
                self.in_service(|| log.apply_retention(at(0), end))?;
            }
            Action::Restart(offset) => {
                let remote = LEADER.sealed(Offset(offset - SEGMENT));
                let (epochs, producers) = (&remote.leader_epochs, &remote.producer_snapshot);
                promises.change(|promise| promise.least_end = 0);
                self.in_service(|| {
                    log.tiering().restart_after_remote(
                        at(0),
                        start,
                        Offset(offset),
                        epochs,
                        producers,
                    )
                })?;
                promises.change(|promise| promise.least_end = offset);
                self.store_offsets()?;
            }
            Action::Truncate(offset) => {
                let to = if offset < log.tiering().local_start_offset().0 {
                    start.0
                } else {
                    offset
                };
                promises.change(|promise| promise.least_end = promise.least_end.min(to));
                let end = promises.attempt_on(log, || log.truncate_to(at(0), Offset(offset)))?;
                assert_eq!(end.0, to);
                self.store_offsets()?;
            }
            Action::Checkpoint => {
                promises.attempt_on(log, || log.checkpoint())?;
                promises.change(|promise| promise.least_end = end.0);
                self.store_offsets()?;
            }
        }
        Ok(())
    }

    /// Makes a call after which the log must be in service, even if the disk is full.
    fn in_service<T, E>(&self, call: impl FnMut() -> Result<T, E>) -> Result<T, DiskFailed>
    where
        E: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        let outcome = self.promises.attempt_on(&self.log, call);
        // The exception: a restart has replaced the only snapshot of the old log, and cannot rename the epochs.
        let is_excused = |fault: &ottla_storage::Fault| {
            fault.path().ends_with("ottla.restart-epochs.tmp")
                && fault.operation() == "rename"
                && self.log.tiering().local_start_offset() > self.log.log_start_offset()
        };
        if self.promises.fault() == Some(FaultKind::NoSpace) {
            assert!(
                self.log.fault().is_none_or(is_excused),
                "a full disk took the log out of service"
            );
        }
        outcome
    }

    fn copy(&self, offset: Offset) -> Result<(), DiskFailed> {
        let log = &self.log;
        if offset.0 % SEGMENT == 0 {
            self.in_service(|| log.roll_if_not_empty(at(0)))?;
        }
        let bytes = LEADER
            .log
            .read(offset, 1, offset.next(), true)
            .expect("a batch")
            .data;
        let append = || log.append_as_follower(at(0), &bytes, LeaderEpoch(i32::MAX));
        self.promises.attempt_on(log, append).map(drop)
    }

    /// Stores the recovery point and the log start, as a broker does in its checkpoint files.
    fn store_offsets(&self) -> Result<(), DiskFailed> {
        let (point, start) = (self.log.recovery_point().0, self.log.log_start_offset().0);
        let text = format!("{point} {start}");
        self.promises
            .attempt(|| self.fs.replace(Path::new(OFFSETS), text.as_bytes()))?;
        self.promises.change(|promise| promise.least_start = start);
        Ok(())
    }
}

fn open(fs: &Arc<dyn FileSystem>) -> Result<Log, Box<dyn std::error::Error + Send + Sync>> {
    let text = match fs.read(Path::new(OFFSETS)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => "0 0".to_owned(),
        bytes => String::from_utf8(bytes?)?,
    };
    let (point, start) = text
        .split_once(' ')
        .ok_or("the stored offsets are damaged")?;
    let state = OpenState {
        recovery_point: Offset(point.parse()?),
        log_start_offset: Offset(start.parse()?),
        ..OpenState::default()
    };
    let config = LogConfig {
        index_interval_bytes: 1,
        ..log_scenario::config()
    };
    Ok(Log::open(
        Arc::clone(fs),
        "/orders-0".into(),
        config,
        state.in_mode(ottla_storage::broker::OpenMode::Tiered),
    )?
    .0)
}

/// Panics unless the upload of a segment is the same as the leader's.
fn check_sealed(sealed: &SealedSegment) {
    let expected = LEADER.sealed(sealed.base_offset);
    let extent =
        |it: &SealedSegment| (it.next_offset, it.size, it.max_timestamp, it.epochs.clone());
    assert_eq!(extent(sealed), extent(&expected));
    assert_eq!(
        sealed.producer_snapshot, expected.producer_snapshot,
        "the producer snapshot"
    );
    assert_eq!(
        sealed.transaction_index, expected.transaction_index,
        "the transaction index"
    );
}

/// Id, last sequence number, and first offset of the open transaction.
type Producers = Vec<(i64, i32, Option<Offset>)>;

fn producers(log: &Log) -> Producers {
    let all = log.producers().into_iter();
    all.map(|(id, state)| (id.0, state.last_sequence(), state.current_txn_first_offset))
        .collect()
}

/// The leader's log, with one record per batch.
struct Leader {
    log: Log,
    records: Vec<Record>,
    /// The state of the producers before each offset.
    producers: Vec<Producers>,
}

impl Leader {
    /// The transaction of producer 1 is open from offset 1 to 10, and that of producer 2 from offset 5 on.
    fn new() -> Self {
        let fs: Arc<dyn FileSystem> = Arc::new(MemoryFileSystem::new());
        let log = open(&fs).expect("a log");
        let mut states = vec![Producers::new()];
        for offset in 0..16_i32 {
            if i64::from(offset) % SEGMENT == 0 {
                log.roll(at(0)).expect("a segment");
            }
            let epoch = LeaderEpoch(offset / 2);
            let writer = |id, sequence, transactional| Writer {
                id,
                sequence,
                transactional,
            };
            let writer = match offset {
                1 => writer(1, 0, true),
                5 => writer(2, 0, true),
                _ if offset % 4 == 0 => writer(3, offset / 4, false),
                _ => NOBODY,
            };
            let bytes = batch(
                &[offset.to_string().into_bytes()],
                1000 + i64::from(offset),
                writer,
            );
            let appended = match offset {
                10 => log.append_control(at(0), &marker(1, false).1, epoch),
                _ => log.append_as_leader(at(0), &validated(&bytes), epoch),
            };
            appended.expect("an append");
            states.push(producers(&log));
        }
        Self {
            records: contents(&log).expect("records"),
            producers: states,
            log,
        }
    }

    fn sealed(&self, base: Offset) -> SealedSegment {
        let sealed = self
            .log
            .tiering()
            .seal_segment(base)
            .expect("a disk that works");
        sealed.expect("a closed segment")
    }
}

static LEADER: LazyLock<Leader> = LazyLock::new(Leader::new);

/// The number of records in a segment.
const SEGMENT: i64 = 3;

/// The file with the follower's stored offsets.
const OFFSETS: &str = "/offsets";
