//! A log's directory and several processes.
//!
//! The test starts its own binary again, which then plays the other process.

use std::{
    env, fs, io,
    path::Path,
    process::{self, Command, ExitStatus},
};

use ottla_storage::{
    Log, LogConfig, Now, Offset, RecordDraft,
    broker::OpenError,
    fs::{FileSystem as _, OsFileSystem},
};
use parking_lot::Mutex;
use rustix::fs::{FlockOperation, fcntl_lock};

const DIRECTORY: &str = "OTTLA_TEST_LOG_DIRECTORY";
const LOCK_FILE: &str = "OTTLA_TEST_LOCK_FILE";
const REFUSED: i32 = 42;

/// Held by tests that start processes. Until its `exec`, a child shares the locked descriptors of all threads.
static CHILDREN: Mutex<()> = Mutex::new(());

/// Appends a record to the log and dies, or exits with [`REFUSED`] if another has the directory.
#[test]
fn the_other_process() {
    let Some(dir) = env::var_os(DIRECTORY) else {
        return;
    };
    let (log, _) = match Log::open_dir(dir, LogConfig::default()) {
        Err(OpenError::InUse(_)) => process::exit(REFUSED),
        opened => opened.unwrap(),
    };
    let record = RecordDraft::new(Now::default().wall, None, Some(b"of the other"));
    log.append(Now::default(), &[record]).unwrap();
    log.flush().unwrap();
    process::abort();
}

fn run_the_other(dir: &Path) -> io::Result<ExitStatus> {
    let mut other = Command::new(env::current_exe()?);
    other.args(["--exact", "the_other_process"]);
    Ok(other.env(DIRECTORY, dir).output()?.status)
}

/// Takes a POSIX lock on a file, as Java's `FileChannel::tryLock` does, or exits with [`REFUSED`].
#[test]
fn the_java_process() {
    let Some(path) = env::var_os(LOCK_FILE) else {
        return;
    };
    let file = fs::OpenOptions::new().write(true).open(path).unwrap();
    if fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive).is_err() {
        process::exit(REFUSED);
    }
}

#[test]
fn a_lock_excludes_java_even_after_this_process_has_opened_the_file_again() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(".lock");
    let run_java = || {
        let mut java = Command::new(env::current_exe().unwrap());
        java.args(["--exact", "the_java_process"]);
        java.env(LOCK_FILE, &path).output().unwrap().status.code()
    };
    let _no_other_child = CHILDREN.lock();
    let lock = OsFileSystem.lock(&path).unwrap();
    let refused = OsFileSystem.lock(&path).unwrap_err();
    assert_eq!(refused.kind(), io::ErrorKind::WouldBlock);
    OsFileSystem.read(&path).unwrap();
    assert_eq!(run_java(), Some(REFUSED));
    drop(lock);
    assert_eq!(run_java(), Some(0));
}

#[test]
fn two_processes_never_have_one_log_open() {
    let _no_other_child = CHILDREN.lock();
    let dir = env::temp_dir().join(format!("ottla-processes-{}", process::id()));
    let (log, _) = Log::open_dir(&dir, LogConfig::default()).unwrap();
    assert_eq!(run_the_other(&dir).unwrap().code(), Some(REFUSED));
    drop(log);
    assert_eq!(
        run_the_other(&dir).unwrap().code(),
        None,
        "it died by a signal"
    );
    let (log, _) = Log::open_dir(&dir, LogConfig::default()).unwrap();
    assert_eq!(log.log_end_offset(), Offset(1));
    fs::remove_dir_all(dir).unwrap();
}
