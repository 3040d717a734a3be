//! Which reads are checked. Damage that is made in the cache shows whether there was a check.

use super::{serving::consume, *};
use crate::log::FetchRead;

const MINUTE: i64 = 60_000;

fn is_served(log: &Log, offset: i64, ms: i64) -> bool {
    let mut read = FetchRead::new(Offset(offset), 1, log.log_end_offset());
    (read.is_committed, read.now) = (true, Some(at(ms).mono));
    log.read_for_consumer(&read).is_ok()
}

#[expect(
    clippy::ptr_arg,
    reason = "the functions that change files pass a vector"
)]
fn flip(bytes: &mut Vec<u8>) {
    bytes[67] ^= 1;
}

/// A log to which this process has appended two batches at the time 0.
fn written() -> (MemoryFileSystem, Log) {
    let fs = disk();
    let log = open_small(&fs);
    append(&log, &["a"]);
    append(&log, &["b"]);
    (fs, log)
}

#[test]
fn written_batches_are_trusted_for_five_minutes() {
    let (fs, log) = written();
    log.roll(at(0)).unwrap();
    log.flush().unwrap();
    log.release_files();
    change_cached(&fs, FIRST, flip);
    assert!(is_served(&log, 0, 4 * MINUTE));
    assert!(log.repair().suspect_segment().is_none());
    assert!(!is_served(&log, 0, 5 * MINUTE));
    assert!(log.repair().suspect_segment().is_some());
}

#[test]
fn a_checked_batch_is_trusted_from_its_check_on() {
    let (fs, log) = written();
    assert!(is_served(&log, 0, 10 * MINUTE));
    change_cached(&fs, FIRST, flip);
    assert!(is_served(&log, 0, 14 * MINUTE));
    assert!(!is_served(&log, 0, 15 * MINUTE));
}

#[test]
fn nothing_is_trusted_after_a_start() {
    let fs = stored();
    change_cached(&fs, FIRST, flip);
    assert!(!is_served(&sole(&fs, Some((true, END))), 0, 0));
}

#[test]
fn whatever_reads_from_the_disk_ends_the_trust() {
    let readers: [fn(&Log); 4] = [
        |_| {},
        |log| assert!(is_served(log, 1, 0)),
        |log| drop(log.read(Offset(1), 1, Offset(2), true).unwrap()),
        |log| drop(log.offset_for_timestamp(0)),
    ];
    for read in readers {
        let (fs, log) = written();
        change(&fs, FIRST, flip);
        read(&log);
        assert!(!is_served(&log, 0, 0));
    }
}

#[test]
fn a_transaction_index_that_comes_from_the_disk_is_compared_with_the_markers() {
    for (is_rolled, byte) in [false, true]
        .into_iter()
        .flat_map(|it| (0..34).map(move |byte| (it, byte)))
    {
        let fs = disk();
        let log = open_small(&fs);
        try_append(&log, &transactional(1, 0, 0, &["a"]), LeaderEpoch(0)).unwrap();
        append(&log, &["b"]);
        if is_rolled {
            log.roll(at(0)).unwrap();
        }
        end_transaction(&log, 1, 0, false).unwrap();
        log.roll(at(0)).unwrap();
        log.flush().unwrap();
        assert_eq!(consume(&log, 1000).0, [1]);
        let index = names(&fs).into_iter().rfind(|it| it.ends_with(".txnindex"));
        change(&fs, &index.unwrap(), |it| it[byte] ^= 2);
        for max_bytes in [1, 1000] {
            assert_eq!(consume(&log, max_bytes).0, [1], "{is_rolled}, {byte}");
        }
    }
}

#[test]
fn an_append_to_a_transaction_index_does_not_hide_that_it_came_from_the_disk() {
    use crate::fs::{FileSystem as _, OsFileSystem};
    let directory = tempfile::tempdir().unwrap();
    let (fs, path) = (Arc::new(OsFileSystem), directory.path().join("t-0"));
    let (log, _) = Log::open(fs, path, LogConfig::default(), OpenState::default()).unwrap();
    let abort = |producer| {
        let batch = transactional(producer, 0, 0, &["a"]);
        try_append(&log, &batch, LeaderEpoch(0)).unwrap();
        end_transaction(&log, producer, 0, false).unwrap();
        log.checkpoint().unwrap();
    };
    abort(1);
    let path = log.dir().join("00000000000000000000.txnindex");
    let index = OsFileSystem.open(&path, Access::Write).unwrap();
    index.write_at(&[IoSlice::new(&[9])], 9).unwrap();
    index.sync_data().unwrap();
    log.release_files();
    index.advise_unneeded(0, 1 << 20);
    // The files of tmpfs never leave the cache.
    if !index.is_cached(0, 1) {
        abort(2);
        append(&log, &["b"]);
        assert_eq!(consume(&log, 1000).0, [4]);
    }
}

#[test]
fn the_check_of_a_follower_confirms_no_transaction() {
    let fs = stored();
    let expected = consume(&sole(&fs.fork(), Some((true, END))), 1000).0;
    for name in names(&fs).iter().filter(|it| it.ends_with(".txnindex")) {
        change_cached(&fs, name, |it| it[9] ^= 8);
    }
    let log = sole(&fs, Some((true, END)));
    for offset in 0..END.0 {
        let mut read = FetchRead::new(Offset(offset), 1000, END);
        read.now = Some(at(0).mono);
        log.read_for_follower(&read).unwrap();
    }
    assert_eq!(consume(&log, 1000).0, expected);
}

#[test]
fn a_damaged_offset_index_misleads_no_trusted_read() {
    let served = |log: &Log, offset, bound| {
        let mut read = FetchRead::new(Offset(offset), 10_000, Offset(bound));
        read.now = Some(at(0).mono);
        log.read_checked(&read).ok().map(|it| it.0)
    };
    // The position in the second entry of the index takes every value within the file.
    for position in 0..3000_u32 {
        let fs = disk();
        let config = LogConfig {
            index_interval_bytes: 300,
            ..LogConfig::default()
        };
        let log = open_with(&fs, config, OpenState::default()).0;
        for _ in 0..40 {
            append(&log, &["value"]);
        }
        log.roll(at(0)).unwrap();
        log.flush().unwrap();
        let reads = [(12, 40), (1, 12)];
        let expected = reads.map(|it| {
            log.read(Offset(it.0), 10_000, Offset(it.1), true)
                .unwrap()
                .data
        });
        change(&fs, "00000000000000000000.index", |it| {
            it[12..16].copy_from_slice(&position.to_be_bytes())
        });
        for (read, expected) in reads.into_iter().zip(expected) {
            let found = served(&log, read.0, read.1).unwrap_or_default();
            assert!(expected.starts_with(&found), "{position}, {read:?}");
        }
    }
}
