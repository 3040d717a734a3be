//! Journals that are damaged, or of an unknown format.

use ottla_types::BrokerId;

use super::*;
use crate::{
    directory::{CLEAN_SHUTDOWN, DirectoryError},
    journal::form::{BLOCK, COMMIT_HEADER, CommitStart},
};

const PATH: &str = "/data/ottla.journal";

/// The file offset of a commit, if all have one block.
const fn commit_at(index: usize) -> usize {
    (2 + index) * BLOCK
}

/// Four commits, for `a-0` and `b-0` in turn.
fn two_logs() -> Home {
    let home = Home::new(SMALLEST);
    let (a, b) = (home.make("a-0"), home.make("b-0"));
    for (log, value) in [(&a, "a1"), (&b, "b1"), (&a, "a2"), (&b, "b2")] {
        append(log, value);
        home.commit(&[log]);
    }
    home
}

/// The disk after a power cut, with a changed journal.
fn changed(home: &Home, change: impl FnOnce(&mut Vec<u8>)) -> MemoryFileSystem {
    let fs = home.fs.crash(Crash::LoseUnsynced);
    let mut bytes = fs.read(PATH.as_ref()).unwrap();
    change(&mut bytes);
    fs.replace(PATH.as_ref(), &bytes).unwrap();
    fs
}

fn try_recover(fs: &MemoryFileSystem) -> Result<Report, DirectoryError> {
    let fs: Arc<dyn FileSystem> = Arc::new(fs.clone());
    recover_with_report(&fs, "/data".as_ref(), "/data".as_ref(), BrokerId(1))
}

/// Recovers a journal that must be reported and kept.
fn recover_damaged(fs: &MemoryFileSystem) -> Damage {
    let before = fs.read(PATH.as_ref()).unwrap();
    let damage = try_recover(fs).unwrap().damage.expect("damage");
    assert!(fs.read(damage.kept_as()).unwrap() == before);
    assert!(fs.metadata(PATH.as_ref()).is_err());
    damage
}

/// Corrects the checksum of a header or commit.
fn reseal(bytes: &mut [u8], at: usize) {
    let len = CommitStart::parse(&bytes[at..]).unwrap().len;
    form::seal(&mut bytes[..at + len], at);
}

#[test]
fn an_unknown_version_or_entry_is_refused_without_a_change() {
    let changes: [fn(&mut Vec<u8>); 3] = [
        |bytes| {
            bytes[15] = 2;
            reseal(bytes, 0);
        },
        |bytes| (bytes[15], bytes[BLOCK + 15]) = (2, 2),
        |bytes| {
            bytes[commit_at(2) + COMMIT_HEADER] = 3;
            reseal(bytes, commit_at(2));
        },
    ];
    for change in changes {
        let fs = changed(&two_logs(), change);
        let steps = fs.steps();
        let error = try_recover(&fs).unwrap_err();
        assert!(error.is_unknown_format(), "{error}");
        assert_eq!(fs.steps(), steps);
    }
}

#[test]
fn commits_after_a_damaged_one_are_recovered() {
    let home = two_logs();
    // The magic, checksum, length, position, id and entries.
    for at in [0, 5, 8, 11, 12, 19, 25, 36, 100] {
        let fs = changed(&home, |bytes| bytes[commit_at(2) + at] ^= 1);
        let marker = Path::new("/data").join(CLEAN_SHUTDOWN);
        fs.replace(&marker, b"").unwrap();
        assert!(!recover_damaged(&fs).is_torn_write());
        assert!(fs.metadata(&marker).is_err());
        assert_eq!(values(&open(&fs, "a-0")), ["a1"]);
        assert_eq!(values(&open(&fs, "b-0")), ["b1", "b2"]);

        let fs = changed(&home, |bytes| bytes[commit_at(3) + at] ^= 1);
        assert!(recover_damaged(&fs).is_torn_write());
        assert_eq!(values(&open(&fs, "a-0")), ["a1", "a2"]);
    }
}

#[test]
fn intact_commits_survive_damaged_headers_and_a_short_file() {
    let changes: [fn(&mut Vec<u8>); 4] = [
        |bytes| bytes[15] ^= 2,
        |bytes| bytes[BLOCK + 30] ^= 1,
        |bytes| bytes[..2 * BLOCK].fill(0),
        |bytes| bytes.truncate(commit_at(5)),
    ];
    for change in changes {
        let fs = changed(&two_logs(), change);
        assert!(!recover_damaged(&fs).is_torn_write());
        assert_eq!(values(&open(&fs, "a-0")), ["a1", "a2"]);
        assert_eq!(values(&open(&fs, "b-0")), ["b1", "b2"]);
    }
}

#[test]
fn a_reused_ring_is_recovered_without_either_header() {
    let home = Home::new(SMALLEST);
    let log = home.make("a-0");
    for n in 0..90 {
        append(&log, &"x".repeat(n * 977 % 9000));
        assert_ne!(home.commit(&[&log]), [None]);
        if home.journal.is_half_full() {
            log.flush().unwrap();
            home.journal.release().unwrap();
        }
        assert_eq!(try_recover(&changed(&home, |_| ())).unwrap().damage, None);
    }
    assert!(log.synced_end_offset() < log.log_end_offset());
    for lost in [0..BLOCK, BLOCK..2 * BLOCK, 0..2 * BLOCK] {
        let fs = changed(&home, |bytes| bytes[lost].fill(7));
        recover_damaged(&fs);
        assert!(values(&open(&fs, "a-0")) == values(&log));
    }
}

#[test]
fn truncated_records_replace_nothing_if_their_void_entry_is_damaged() {
    for (is_flushed, is_last) in [(true, false), (false, false), (true, true)] {
        let home = Home::new(SMALLEST);
        let (log, other) = (home.make("a-0"), home.make("b-0"));
        for value in ["one", "old", "old"] {
            append(&log, value);
        }
        home.commit(&[&log]);
        log.truncate_to(Now::default(), Offset(1)).unwrap();
        append(&log, "new");
        if is_flushed {
            log.flush().unwrap();
        }
        if !is_last {
            append(&other, "other");
            home.commit(&[&log, &other]);
        }
        let fs = changed(&home, |bytes| bytes[commit_at(1) + 50] ^= 1);
        recover_damaged(&fs);
        assert_eq!(values(&open(&fs, "a-0")), ["one", "new"]);
    }
}

#[test]
fn every_foreign_file_is_kept_and_an_unfinished_journal_is_not() {
    let fs = changed(&two_logs(), |bytes| bytes.fill(0));
    assert_eq!(try_recover(&fs).unwrap().damage, None);
    let kept = [10, 5 * BLOCK].map(|len| {
        fs.replace(PATH.as_ref(), &vec![b'x'; len]).unwrap();
        recover_damaged(&fs)
    });
    assert_ne!(kept[0].kept_as(), kept[1].kept_as());
}

#[test]
fn a_later_version_of_partition_metadata_is_not_replaced() {
    let fs = changed(&two_logs(), |_| ());
    let path = Path::new("/data/a-0/partition.metadata");
    let text = format!("version: 1\ntopic_id: {TOPIC}\nmore: 1");
    fs.create_dir_all("/data/a-0".as_ref()).unwrap();
    fs.replace(path, text.as_bytes()).unwrap();
    try_recover(&fs).unwrap();
    assert_eq!(fs.read(path).unwrap(), text.as_bytes());
}
