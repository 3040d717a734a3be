//! Early writeback: which bytes it covers, and that it does not count as a sync.

use super::*;

const STEP: u64 = WRITE_BEHIND_BYTES;

/// A directory with a log whose first segment holds all records.
fn start() -> (Home, Log) {
    let home = Home::new(0x10_0000);
    let log = home.make("a-0");
    log.update_config(LogConfig::default());
    (home, log)
}

/// Appends a little more than this many quarters of a step.
fn append_quarters(log: &Log, quarters: u64) {
    append(log, &"v".repeat((quarters * STEP / 4).saturate()));
}

#[test]
fn each_complete_step_of_committed_bytes_is_written_once() {
    let (home, log) = start();
    append_quarters(&log, 3);
    home.commit(&[&log]);
    assert!(!home.journal.needs_write_behind());

    append_quarters(&log, 2);
    assert_eq!(home.journal.write_behind(), 0, "nothing more is committed");
    home.commit(&[&log]);
    append_quarters(&log, 4);
    home.commit(&[&log]);
    assert!(home.journal.needs_write_behind());
    assert_eq!(home.journal.write_behind(), 2 * STEP);
    assert!(!home.journal.needs_write_behind());

    let mut left = 0;
    log.begin_writing(|bytes| {
        left += bytes;
        bytes
    });
    assert_eq!(left, log.size() - 2 * STEP);
}

#[test]
fn written_bytes_stay_in_the_journal_until_they_are_synced() {
    let (home, log) = start();
    append_quarters(&log, 9);
    home.commit(&[&log]);
    assert_eq!(home.journal.write_behind(), 2 * STEP);
    home.journal.release().unwrap();
    assert_eq!(log.synced_end_offset(), Offset(0));
    assert_eq!(values(&open(&home.after_power_cut(), "a-0")), values(&log));
}

#[test]
fn bytes_that_replace_truncated_ones_are_written_again() {
    let (home, log) = start();
    for _ in 0..2 {
        append_quarters(&log, 5);
        home.commit(&[&log]);
        assert_eq!(home.journal.write_behind(), STEP);
        log.truncate_to(Now::default(), Offset(0)).unwrap();
    }
}

#[test]
fn a_release_forgets_steps_that_nobody_has_written() {
    let (home, log) = start();
    append_quarters(&log, 5);
    home.commit(&[&log]);
    log.flush().unwrap();
    home.journal.release().unwrap();
    assert!(!home.journal.needs_write_behind());
}
