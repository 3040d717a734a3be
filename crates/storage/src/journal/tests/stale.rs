//! A journal beside segments from another moment.

use super::*;
use crate::log::ReplicaState;

const JOURNAL_PATH: &str = "/data/ottla.journal";

fn add_journal(from: &MemoryFileSystem, to: &MemoryFileSystem) {
    let bytes = from.read(Path::new(JOURNAL_PATH)).unwrap();
    to.replace(Path::new(JOURNAL_PATH), &bytes).unwrap();
    write_back(to);
}

/// A directory whose log has the `synced` values, and whose journal has the `journaled` ones after them.
fn home_with(synced: &[&str], journaled: &[&str]) -> Home {
    let home = Home::new(0x10_0000);
    let log = home.make("a-0");
    synced.iter().for_each(|it| append(&log, it));
    log.flush().unwrap();
    for value in journaled {
        append(&log, value);
        home.commit(&[&log]);
    }
    home
}

#[test]
fn a_journal_replaces_no_valid_batch() {
    let zeros = "\0".repeat(200);
    let stale = home_with(&["a"], &["b", "c"]);
    for current in [
        &["a", "x", "y"][..],
        &["longer", "x"],
        &[&zeros],
        &["a", "b", "y"],
    ] {
        let fs = home_with(current, &[]).fs;
        add_journal(&stale.fs, &fs);
        let found = values(&open(&fs, "a-0"));
        assert_eq!(found[..current.len()], *current);
    }
}

#[test]
fn a_journal_that_is_newer_than_its_segment_continues_it_after_a_gap() {
    let fs = home_with(&["a"], &[]).fs;
    add_journal(&home_with(&["a", "b"], &["c"]).fs, &fs);
    let replica = ReplicaState {
        is_tiered: false,
        committed: Offset(0),
        leader_epoch: ottla_types::LeaderEpoch(0),
        syncs: true,
        has_gaps: false,
    };
    let fs: Arc<dyn FileSystem> = Arc::new(fs.requiring_reasons());
    let (path, start) = (Path::new("/data/a-0"), OpenState::default());
    let (log, _) = Log::open(
        Arc::clone(&fs),
        path.into(),
        LogConfig::default(),
        start.in_mode(crate::log::OpenMode::Sole(
            replica,
            crate::log::Evidence::default(),
        )),
    )
    .unwrap();
    log.repair().bridge_all().unwrap();
    assert_eq!(values(&log), ["a", "c"]);
    assert_eq!(
        log.repair().damaged_segments()[0].holes,
        [Offset(1)..Offset(2)]
    );
}
