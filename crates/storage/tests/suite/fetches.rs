//! Checked reads of real files: what they return, and how much they read for it.

use std::{fs, io::IoSlice, os::unix::fs::FileExt as _, sync::Arc};

use ottla_records::{
    BatchBuilder, Decompressor, RecordDraft,
    validate::{Rules, validate_produce_batch},
};
use ottla_storage::{
    Log, LogConfig, OpenState,
    broker::FetchRead,
    fs::{Access, FileSystem as _, OsFileSystem},
};
use ottla_types::{LeaderEpoch, Mono, Now, Offset, WallMs};
use tempfile::TempDir;

const END: Offset = Offset(12);

/// A log with one batch for each offset, and the size of a batch.
fn filled(directory: &TempDir) -> (Log, usize) {
    let (fs, path) = (Arc::new(OsFileSystem), directory.path().join("t-0"));
    let (log, _) = Log::open(fs, path, LogConfig::default(), OpenState::default()).unwrap();
    let sizes = (0..END.0).map(|_| append(&log, Mono(0)));
    let size = sizes.max().unwrap();
    (log, size)
}

fn append(log: &Log, mono: Mono) -> usize {
    let now = Now {
        mono,
        wall: WallMs(0),
    };
    let mut builder = BatchBuilder::new();
    builder.append(&RecordDraft {
        timestamp: 0,
        value: Some(&[7; 16_000]),
        ..RecordDraft::default()
    });
    let bytes = builder.build().unwrap();
    let batch = validate_produce_batch(
        &bytes,
        &Rules::default(),
        now.wall,
        &mut Decompressor::new(),
    )
    .unwrap();
    log.append_as_leader(now, &batch, LeaderEpoch(0)).unwrap();
    bytes.len()
}

#[test]
fn the_check_does_not_change_the_bytes_of_an_intact_log() {
    let directory = tempfile::tempdir().unwrap();
    let (log, size) = filled(&directory);
    for max_bytes in [
        0,
        1,
        61,
        size - 1,
        size,
        size + 1,
        2 * size - 30,
        64 << 10,
        usize::MAX,
    ] {
        for (from, bound) in (0..END.0).flat_map(|from| [(from, Offset(5)), (from, END)]) {
            for at_least_one in [false, true] {
                let mut read = FetchRead::new(Offset(from), max_bytes, bound);
                read.at_least_one = at_least_one;
                let checked = log.read_checked(&read).unwrap().0;
                let plain = log.read(read.offset, max_bytes, bound, at_least_one);
                assert!(checked == plain.unwrap().data, "{read:?}");
                read.now = Some(Mono(0));
                let (chunk, mut trusted) = (log.read_for_follower(&read).unwrap(), Vec::new());
                chunk.copy_to(&mut trusted).unwrap();
                assert!(checked == trusted, "{read:?}");
            }
        }
    }
}

#[test]
fn a_fetch_ends_before_a_damaged_batch_even_if_the_damage_is_past_its_limit() {
    for damaged in 0..5 {
        let directory = tempfile::tempdir().unwrap();
        let (log, size) = filled(&directory);
        let path = directory.path().join("t-0/00000000000000000000.log");
        let file = fs::File::options().write(true).open(path).unwrap();
        let position = u64::try_from((damaged + 1) * size - 100).unwrap();
        file.write_all_at(&[0], position).unwrap();
        let read = log.read_for_consumer(&FetchRead::new(Offset(0), 4 * size + 500, END));
        assert_eq!(
            read.ok().map(|it| it.0.len()),
            (damaged > 0).then_some(damaged * size)
        );
    }
}

#[test]
#[cfg(all(target_os = "linux", not(feature = "portable")))]
fn a_short_fetch_reads_its_batches_once() {
    let bytes_read = || -> usize {
        let counters = fs::read_to_string("/proc/thread-self/io").unwrap();
        counters.split_whitespace().nth(1).unwrap().parse().unwrap()
    };
    let directory = tempfile::tempdir().unwrap();
    let (log, size) = filled(&directory);
    let fetch = |from| log.read_for_consumer(&FetchRead::new(Offset(from), 64 << 10, END));
    fetch(0).unwrap();
    let before = bytes_read();
    assert_eq!(fetch(4).unwrap().0.len(), 64 << 10);
    // The fifth batch is cut short in the response, but is checked whole.
    assert_eq!((bytes_read() - before) / size, 5);
}

#[test]
fn a_recent_batch_is_checked_once_it_has_left_the_page_cache() {
    // An append reads the last page, and a large fetch reads only a header.
    for (max_bytes, damaged, appends) in [(1000, 0, false), (1 << 20, 9, false), (1000, 11, true)] {
        let directory = tempfile::tempdir().unwrap();
        let (log, size) = filled(&directory);
        let path = directory.path().join("t-0/00000000000000000000.log");
        let file = OsFileSystem.open(&path, Access::Write).unwrap();
        let position = u64::try_from((damaged + 1) * size - 2).unwrap();
        file.write_at(&[IoSlice::new(&[0])], position).unwrap();
        file.sync_data().unwrap();
        file.advise_unneeded(0, 1 << 20);
        if file.is_cached(position, 1) {
            // The files of tmpfs have no other place.
            continue;
        }
        let from = if max_bytes < size { damaged } else { 0 };
        if appends {
            append(&log, Mono(1_000_000_000));
        }
        let mut read = FetchRead::new(Offset(from.try_into().unwrap()), max_bytes, END);
        read.now = Some(Mono(1_000_000_000));
        let len = log.read_for_consumer(&read).map_or(0, |it| it.0.len());
        assert_eq!(len, (damaged - from) * size);
    }
}
