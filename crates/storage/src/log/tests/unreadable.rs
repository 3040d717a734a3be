//! Files of a log that are damaged, or of an unknown version.

use super::*;

const EPOCHS: &str = "leader-epoch-checkpoint";
const SNAPSHOT: &str = "00000000000000000003.snapshot";
const TXN_INDEX: &str = "00000000000000000000.txnindex";
const END: Offset = Offset(3);

/// A closed log with an aborted and an open transaction, and one changed file.
fn changed(name: &str, change: impl FnOnce(&mut Vec<u8>)) -> MemoryFileSystem {
    let fs = disk();
    let log = open_small(&fs);
    try_append(&log, &transactional(1, 0, 0, &["a"]), EPOCH).unwrap();
    end_transaction(&log, 1, 0, false).unwrap();
    try_append(&log, &transactional(2, 0, 0, &["b"]), LeaderEpoch(4)).unwrap();
    log.close_clean().unwrap();
    let mut bytes = file(&fs, name);
    change(&mut bytes);
    fs.replace(&PathBuf::from(DIR).join(name), &bytes).unwrap();
    fs
}

#[test]
fn unknown_versions_are_refused_and_kept() {
    for (name, at, version) in [(EPOCHS, 0, b'1'), (SNAPSHOT, 1, 2), (TXN_INDEX, 1, 1)] {
        for clean in [false, true] {
            let fs = changed(name, |bytes| bytes[at] = version);
            let before = file(&fs, name);
            let start = OpenState {
                clean,
                ..OpenState::default()
            };
            let error = Log::open(Arc::new(fs.clone()), DIR.into(), small(), start)
                .and_then(|(log, _)| log.aborted_transactions(Offset(0), END))
                .unwrap_err();
            assert_eq!(
                error.fault().unwrap().kind(),
                std::io::ErrorKind::Unsupported
            );
            assert_eq!(file(&fs, name), before, "{name}");
        }
    }
}

#[test]
fn damaged_files_are_rebuilt_after_a_clean_stop() {
    for name in [EPOCHS, SNAPSHOT, TXN_INDEX] {
        let fs = changed(name, |bytes| bytes.truncate(bytes.len() - 3));
        let (log, _) = reopen_clean(&fs, END);
        assert_eq!(
            log.epochs(),
            [(EPOCH, Offset(0)), (LeaderEpoch(4), Offset(2))]
        );
        assert_eq!(log.last_stable_offset(END), Offset(2), "{name}");
        assert_eq!(log.aborted_transactions(Offset(0), END).unwrap().len(), 1);
        log.close_clean().unwrap();
        assert_eq!(file(&fs, name), file(&changed(name, |_| ()), name));
    }
}

#[test]
fn a_last_batch_of_a_later_format_is_quarantined() {
    let mut later = fill(BatchBuilder::new().base_offset(END), &["c"], 0);
    later[16] = 3;
    let fs = changed("00000000000000000000.log", |bytes| bytes.extend(&later));
    let (_, recovered) = open_with(&fs, small(), OpenState::default());
    assert_eq!(recovered.cut.unwrap().quarantined, later.len() as u64);
}
