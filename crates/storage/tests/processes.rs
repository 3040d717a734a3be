//! A log's directory and several processes.
//!
//! The test starts its own binary again, which then plays the other process.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::{self, Command, ExitStatus},
    sync::Arc,
};

use ottla_storage::{
    EventLog, Log, LogConfig, Now, Offset, OpenState, PartitionReader, RecordDraft,
    broker::OpenError,
    fs::{Access, FileSystem, OsFileSystem},
};
use parking_lot::Mutex;
use rustix::fs::{FlockOperation, fcntl_lock};

const DIRECTORY: &str = "OTTLA_TEST_LOG_DIRECTORY";
const HELD_DIRECTORY: &str = "OTTLA_TEST_HELD_DIRECTORY";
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

/// Tries every kind of change in the log directory of another process, and then reads it.
#[test]
fn the_intruding_process() {
    let Some(data) = env::var_os(HELD_DIRECTORY).map(PathBuf::from) else {
        return;
    };
    let fs: Arc<dyn FileSystem> = Arc::new(OsFileSystem);
    let partition = data.join("t-0");
    let segment = partition.join("00000000000000000000.log");
    env::set_current_dir(&partition).unwrap();
    let link = data.with_file_name("link");
    // A lock of this process further up gives it no right to the log directory.
    let home = data.parent().unwrap();
    let _above = fs.lock(&home.join(".lock")).unwrap();
    for dir in [
        &partition,
        &data.join("new-0"),
        &data,
        &link,
        Path::new("."),
        Path::new("../t-0"),
    ] {
        let refusal = Log::open(
            Arc::clone(&fs),
            dir.into(),
            LogConfig::default(),
            OpenState::default(),
        );
        assert!(
            refusal.unwrap_err().to_string().contains("PartitionReader"),
            "{dir:?}"
        );
        let refusal = EventLog::open(dir).unwrap_err().to_string();
        assert!(refusal.contains("PartitionReader"), "{refusal}");
    }
    for changed in [
        fs.open(&segment, Access::Write).map(drop),
        fs.open_durable(&segment).map(drop),
        fs.replace(&data.join("log-start-offset-checkpoint"), b""),
        fs.rename(&partition, &data.with_file_name("away")),
        fs.remove_file(&segment),
        fs.remove_dir_all(&partition),
        fs.remove_dir_all(home),
        fs.rename(home, &home.with_extension("moved")),
        fs.lock(&partition.join(".lock")).map(drop),
    ] {
        assert_eq!(changed.unwrap_err().kind(), io::ErrorKind::ResourceBusy);
    }
    assert_eq!(PartitionReader::open(&link).unwrap().iter().count(), 1);
    process::exit(REFUSED);
}

#[test]
fn a_partition_that_is_open_can_be_read_but_not_changed_by_another_process() {
    let _no_other_child = CHILDREN.lock();
    let home = tempfile::tempdir().unwrap();
    let data = home.path().join("data");
    fs::create_dir(&data).unwrap();
    fs::write(
        data.join("meta.properties"),
        "version=1\nnode.id=1\ncluster.id=c\n",
    )
    .unwrap();
    std::os::unix::fs::symlink(data.join("t-0"), home.path().join("link")).unwrap();
    let config = LogConfig {
        preallocate: true,
        segment_bytes: 1 << 20,
        ..LogConfig::default()
    };
    let open = |name| {
        Log::open(
            Arc::new(OsFileSystem),
            data.join(name),
            config.clone(),
            OpenState::default(),
        )
        .unwrap()
        .0
    };
    // First a broker holds the lock, and then the logs themselves do.
    for is_broker in [true, false] {
        let lock = is_broker.then(|| OsFileSystem.lock(&data.join(".lock")).unwrap());
        let logs = [open("t-0"), open("u-0")];
        if is_broker {
            logs[0]
                .append(Now::default(), &[RecordDraft::default()])
                .unwrap();
        }
        let mut other = Command::new(env::current_exe().unwrap());
        other.args(["--exact", "the_intruding_process"]);
        let output = other.env(HELD_DIRECTORY, &data).output().unwrap();
        assert_eq!(
            output.status.code(),
            Some(REFUSED),
            "{}",
            String::from_utf8_lossy(&output.stdout)
        );
        assert_eq!(fs::read_dir(&data).unwrap().count(), 4);
        drop((logs, lock));
    }
    OsFileSystem.lock(&data.join(".lock")).unwrap();
}
