//! The topic's rules for records that were set aside.

use ottla_types::{
    PartitionIndex, Uuid,
    loss::{Loss, cause},
};

use super::*;
use crate::log::SetAside;

/// A log that has kept offset 0, and set aside the rest of that segment and a whole one.
fn truncated(config: LogConfig, kind: SetAside) -> (MemoryFileSystem, Log) {
    let fs = disk();
    let log = open_with(&fs, config, OpenState::default()).0;
    put(&log, &[("b", Some("old"))]);
    put(&log, &[("x", Some("one")), ("y", Some("two"))]);
    roll(&log);
    put(&log, &[("a", Some("secret")), ("b", Some("newer"))]);
    log.truncate_keeping(at(0), Offset(1), kind).unwrap();
    (fs, log)
}

fn holds(fs: &MemoryFileSystem, text: &str) -> bool {
    names(fs)
        .iter()
        .any(|it| String::from_utf8_lossy(&file(fs, it)).contains(text))
}

fn put_later(log: &Log, records: &[(&str, Option<&str>)]) {
    try_append(
        log,
        &keyed(BatchBuilder::new(), records),
        LeaderEpoch(EPOCH.0 + 1),
    )
    .unwrap();
}

fn loss() -> Loss {
    Loss::new(
        (Uuid([1; 16]), PartitionIndex(0)),
        Offset(1)..Offset(3),
        EPOCH,
        cause::ELECTION,
        WallMs(0),
    )
}

/// The number of spare files after a review.
fn review(log: &Log, now: i64, losses: &[Loss]) -> usize {
    log.repair()
        .expire_set_aside(at(now), log.log_end_offset(), losses)
        .unwrap()
        .len()
}

#[test]
fn compaction_removes_only_the_keys_that_were_written_after_the_truncation() {
    let (fs, log) = truncated(compacted(), SetAside::Committed);
    put_later(&log, &[("a", None), ("x", Some("1")), ("y", Some("2"))]);
    roll(&log);
    log.close_clean().unwrap();
    clean(&open_compacted(&fs), 0, 0);
    assert_eq!(
        ["secret", "one", "newer"].map(|it| holds(&fs, it)),
        [false, false, true]
    );
    assert_eq!(
        names(&fs)
            .iter()
            .filter(|it| it.contains(".truncated"))
            .count(),
        1
    );
}

#[test]
fn a_deletion_of_all_records_removes_the_offsets_beyond_the_log_end() {
    let (fs, log) = truncated(small(), SetAside::Committed);
    put_later(&log, &[("c", None)]);
    put_later(&log, &[("d", None)]);
    for (start, stays) in [(1, true), (2, true), (3, false)] {
        log.delete_records_before(Offset(start)).unwrap();
        review(&log, 0, &[loss()]);
        assert_eq!(holds(&fs, "secret"), stays);
    }
}

#[test]
fn an_emptied_log_keeps_only_the_records_that_were_set_aside_later() {
    let (fs, log) = truncated(small(), SetAside::Diverged);
    log.delete_records_before(Offset(1)).unwrap();
    put_later(&log, &[("c", Some("later"))]);
    log.truncate_keeping(at(0), Offset(1), SetAside::Diverged)
        .unwrap();
    review(&log, 0, &[]);
    assert_eq!(["secret", "later"].map(|it| holds(&fs, it)), [false, true]);
}

#[test]
fn the_retention_time_applies_only_with_the_delete_policy() {
    for (delete, now, stays) in [(true, 50, true), (true, 51, false), (false, 51, true)] {
        let (fs, log) = truncated(
            LogConfig {
                delete,
                retention_ms: 50,
                ..small()
            },
            SetAside::Committed,
        );
        review(&log, now, &[loss()]);
        assert_eq!(holds(&fs, "secret"), stays);
    }
}

#[test]
fn committed_records_are_spare_only_after_their_loss_is_acknowledged() {
    let (open, acknowledged) = ([loss()], [loss().with_acknowledgement(Some(WallMs(1)))]);
    for (kind, spare) in [
        (SetAside::Committed, [0, 0, 2]),
        (SetAside::Diverged, [2, 0, 2]),
    ] {
        let (_, log) = truncated(small(), kind);
        assert_eq!(
            [&[][..], &open, &acknowledged].map(|it| review(&log, 0, it)),
            spare
        );
    }
}

#[test]
fn a_quarantined_file_is_spare_only_if_the_log_has_its_records() {
    for (epoch, spare) in [(EPOCH, 1), (LeaderEpoch(EPOCH.0 + 1), 0)] {
        let fs = disk();
        let log = open_small(&fs);
        let bytes = keyed(BatchBuilder::new().leader_epoch(EPOCH), &[("a", None)]);
        let path = log.dir().join("00000000000000000000.log.quarantined");
        fs.replace(&path, &bytes).unwrap();
        assert_eq!(review(&log, 0, &[]), 0);
        try_append(&log, &bytes, epoch).unwrap();
        assert_eq!(review(&log, 0, &[]), spare);
        log.delete_records_before(Offset(1)).unwrap();
        review(&log, 0, &[]);
        assert!(fs.metadata(&path).is_err());
    }
}

#[test]
fn a_truncation_on_a_full_disk_drops_only_uncommitted_records() {
    let fs = disk();
    let log = open_with(&fs, LogConfig::default(), OpenState::default()).0;
    append(&log, &["first"]);
    append(&log, &[&"secret".repeat(1000)]);
    log.checkpoint().unwrap();
    fs.limit_space(Some(fs.space_used() + 500));
    let truncate = |kind| log.truncate_keeping(at(0), Offset(1), kind);
    assert!(truncate(SetAside::Committed).is_err());
    assert_eq!(log.log_end_offset(), Offset(2));
    assert_eq!(truncate(SetAside::Diverged).unwrap(), Offset(1));
}
