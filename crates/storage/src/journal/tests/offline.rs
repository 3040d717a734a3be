//! The read-only reader, on a directory whose journal is not written back.

use super::*;
use crate::{DirectoryReader, ReaderError};

fn read(fs: &MemoryFileSystem, topic: &str) -> Vec<Result<String, ReaderError>> {
    let data = DirectoryReader::open_in(Arc::new(fs.clone()), Path::new("/data")).unwrap();
    let events = data.partition(topic, 0).unwrap().into_iter();
    events
        .map(|it| Ok(String::from_utf8(it?.value.unwrap()).unwrap()))
        .collect()
}

#[test]
fn after_any_power_cut_the_reader_has_the_journals_records() {
    let home = Home::new(0x10_0000);
    let log = home.make("t-0");
    let expected = Vec::from_iter((0..12).map(|it| format!("value {it}")));
    for (count, value) in expected.iter().enumerate() {
        append(&log, value);
        home.commit(&[&log]);
        if count == 5 {
            log.flush().unwrap();
        }
        for crash in home
            .fs
            .crashes(16, 1)
            .into_iter()
            .chain([Crash::LoseUnsynced])
        {
            let fs = home.fs.crash(crash);
            let steps = fs.steps();
            let read: Result<Vec<_>, _> = read(&fs, "t").into_iter().collect();
            assert_eq!(read.unwrap(), expected[..=count]);
            assert_eq!(fs.steps(), steps);
        }
    }
}

#[test]
fn the_records_of_a_deleted_topic_are_not_added_to_its_successor() {
    let home = Home::new(0x10_0000);
    let log = home.make("t-0");
    append(&log, "old");
    home.commit(&[&log]);
    let fs = home.fs.crash(Crash::LoseUnsynced);
    fs.create_dir_all(Path::new("/data/t-0")).unwrap();
    partition_metadata::write(&fs, Path::new("/data/t-0"), Uuid([2; 16])).unwrap();
    assert!(read(&fs, "t").is_empty());
}

#[test]
fn records_of_the_journal_that_continue_no_segment_are_reported() {
    let home = Home::new(0x10_0000);
    let log = home.make("t-0");
    append(&log, "synced");
    log.flush().unwrap();
    append(&log, "journaled");
    home.commit(&[&log]);
    let fs = home.fs.crash(Crash::LoseUnsynced);
    fs.remove_dir_all(Path::new("/data/t-0")).unwrap();
    assert!(matches!(
        read(&fs, "t")[..],
        [Err(ReaderError::Damaged { .. })]
    ));
}
