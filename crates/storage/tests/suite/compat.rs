//! Uses the names of commit 06610d8, as a program of that time does.
#![expect(deprecated, reason = "tests the deprecated names")]

use std::{
    io::{self, IoSlice},
    sync::{Arc, Mutex},
};

use ottla_storage::{
    Dirtiness, FirstBatch, Full, Log, LogConfig, Mono, Now, Offset, OffsetMap, Origin, Pace,
    ProducerEpoch, ProducerId, RecordDraft, Slice, Throttle, WallMs, any_batches, filthiest,
    fs::{File, MemoryFileSystem},
};

const NOW: Now = Now {
    mono: Mono(0),
    wall: WallMs(1_000),
};

#[test]
fn a_log_is_read_indexed_and_verified() {
    let fs = Arc::new(MemoryFileSystem::new());
    let (log, _) = Log::open_dir_in(fs, "/log", LogConfig::default()).unwrap();
    // Each is longer than the interval between index entries.
    for _ in 0..3 {
        let record = RecordDraft::new(NOW.wall, None, Some(&[7; 5000]));
        log.append(NOW, &[record]).unwrap();
    }

    let Slice { data } = log.read(Offset(0), 1 << 20, Offset(3), true).unwrap();
    assert_eq!(any_batches(&data).count(), 3);

    assert!(log.has_hidden_index_entries());
    log.show_index_entries().unwrap();
    assert!(!log.has_hidden_index_entries());

    let first = FirstBatch {
        producer_id: ProducerId(1),
        epoch: ProducerEpoch(0),
        sequence: 0,
        supports_epoch_bump: false,
    };
    assert!(log.start_verification(NOW, &first).is_some());
}

#[test]
#[expect(non_upper_case_globals, reason = "`Full` is a constant")]
fn an_offset_map_becomes_full() {
    let mut map = OffsetMap::new(0, 0.5, 1);
    map.clear(1);
    let outcome: Result<(), Full> = (0..100_000_i64).try_for_each(|n| map.put(&n.to_be_bytes(), n));
    assert!(matches!(outcome, Err(Full)));
}

#[test]
fn the_filthiest_log_has_the_largest_dirty_ratio() {
    let dirty = |dirty_bytes| Dirtiness {
        first_dirty: Offset(0),
        first_uncleanable: Offset(10),
        clean_bytes: 100,
        dirty_bytes,
        overdue_ms: 0,
        was_reset: false,
    };
    let logs = [("a", &dirty(200), 0.5), ("b", &dirty(900), 0.5)];
    assert_eq!(filthiest(logs), Some("b"));
}

#[test]
fn a_pace_is_a_throttle_and_origins_can_be_named() {
    let pace: &mut Pace<'_> = &mut |bytes| bytes < 10;
    let throttle: &mut Throttle<'_> = pace;
    assert!(!throttle(10));

    let origins = [Origin::Client, Origin::Coordinator, Origin::Replication];
    assert_eq!(format!("{origins:?}"), "[Client, Coordinator, Replication]");
}

/// A file that only records its hints.
#[derive(Debug, Default)]
struct Hints(Mutex<Vec<(u64, u64)>>);

impl File for Hints {
    fn let_go(&self, offset: u64, len: u64) {
        self.0.lock().expect("a lock").push((offset, len));
    }

    fn write_at(&self, _: &[IoSlice<'_>], _: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn read_at(&self, _: &mut Vec<u8>, _: usize, _: u64) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn len(&self) -> io::Result<u64> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn allocate(&self, _: u64, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn sync_data(&self) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

#[test]
fn a_file_that_implements_let_go_still_gets_the_hints() {
    let file = Hints::default();
    file.advise_unneeded(4096, 100);
    assert_eq!(*file.0.lock().unwrap(), [(4096, 100)]);
}
