//! The journal's copies of removed records.

use super::*;

fn has_secret(home: &Home) -> bool {
    let bytes = home.fs.read(&Path::new("/data").join(JOURNAL)).unwrap();
    bytes.windows(6).any(|it| it == b"secret")
}

#[test]
fn removed_records_are_overwritten_and_later_commits_survive() {
    // With 60 commits before it, the secret is in blocks that later laps of large commits skip.
    for (before, after) in [(0, 0), (60, 0), (60, 14)] {
        let home = Home::new(SMALLEST);
        let (removed, other, journal) = (home.make("a-0"), home.make("b-0"), &home.journal);
        let write = |log: &Log, value: &str| {
            append(log, value);
            assert!(home.commit(&[log])[0].is_some());
            log.flush().unwrap();
            journal.release().unwrap();
        };
        (0..before).for_each(|_| write(&other, "small"));
        write(&removed, "secret");
        assert!(!journal.review_removals() && !journal.review_removals());
        removed.truncate_to(Now::default(), Offset(0)).unwrap();
        (0..after).for_each(|_| write(&other, &"x".repeat(40_000)));
        append(&other, "last");
        home.commit(&[&other]);
        assert!(!journal.review_removals() && journal.review_removals() && has_secret(&home));
        journal
            .wipe(journal.take_due_wipe().unwrap(), |_| ())
            .unwrap();
        assert!(!has_secret(&home) && !journal.review_removals());
        assert_eq!(
            values(&open(&home.after_power_cut(), "b-0")),
            values(&other)
        );
    }
}
