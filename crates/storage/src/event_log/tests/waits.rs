//! Readers that follow a log.

use super::*;

#[test]
fn a_power_cut_takes_nothing_that_a_wait_or_a_stored_offset_has_covered() {
    let reads: [fn(&mut Events<'_>); 2] = [
        |events| assert!(events.wait(Duration::ZERO)),
        |events| {
            events.next();
            assert_eq!(events.next_offset(), 1);
        },
    ];
    for read in reads {
        let fs = MemoryFileSystem::new();
        let log = open(&fs, Keep::Everything);
        fill(&log, 0..3);
        assert_eq!(log.synced_offset(), 0);
        read(&mut log.iter());
        assert_eq!(log.synced_offset(), 3);
        assert_eq!(
            open(&fs.crash(Crash::LoseUnsynced), Keep::Everything).end_offset(),
            3
        );
    }
}

#[test]
fn a_wait_that_cannot_sync_returns_the_error_and_no_record() {
    let fs = MemoryFileSystem::new();
    let log = open(&fs, Keep::Everything);
    fill(&log, 0..3);
    let mut events = log.iter();
    events.next();
    fs.fail_sync();
    assert!(events.wait(Duration::ZERO));
    assert!(matches!(events.next(), Some(Err(EventLogError::Io(_)))));
    assert!(events.next().is_none());
    assert_eq!(events.next_offset(), 0);
}

#[test]
fn an_interrupt_ends_the_current_and_later_waits_of_its_iterators_only() {
    let log = open(&MemoryFileSystem::new(), Keep::Everything);
    let (interrupt, mut other) = (Interrupt::new(), log.iter());
    let mut events = log.iter().interrupted_by(&interrupt);
    thread::scope(|scope| {
        scope.spawn(|| interrupt.trigger());
        assert!(!events.wait(Duration::MAX));
    });
    fill(&log, 0..1);
    assert!(!events.wait(Duration::MAX));
    assert!(other.wait(Duration::MAX));
}
