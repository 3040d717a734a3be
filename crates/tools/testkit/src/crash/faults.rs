//! A disk that fails at one call, or is full from one call on.

use std::{
    error::Error,
    fmt,
    io::{self, IoSlice},
    path::{Path, PathBuf},
    str::FromStr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use ottla_storage::{
    broker::OpenFiles,
    fs::{Access, DirEntry, File, FileSystem, Lock, MemoryFileSystem, Metadata},
};

/// A kind of simulated disk fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// One call fails. A failed write has written half of its data. A failed sync loses the data that was not synced.
    Error,
    /// The disk is full from one call on, until the scenario repairs it.
    NoSpace,
}

/// The id of a fault. Printed as `error-17`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultId {
    /// The kind of fault.
    pub kind: FaultKind,
    /// Number of successful calls before it, of those that can have this fault.
    pub call: usize,
}

impl FaultKind {
    pub(super) const ALL: [Self; 2] = [Self::Error, Self::NoSpace];

    const fn name(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::NoSpace => "no-space",
        }
    }
}

impl fmt::Display for FaultId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.kind.name(), self.call)
    }
}

/// A text that is not the id of a fault.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not the id of a fault, such as error-17 or no-space-3")]
pub struct FaultIdError(String);

impl FromStr for FaultId {
    type Err = FaultIdError;

    fn from_str(text: &str) -> Result<Self, FaultIdError> {
        let parts = text.rsplit_once('-');
        parts
            .and_then(|(name, call)| {
                let kind = FaultKind::ALL
                    .into_iter()
                    .find(|kind| kind.name() == name)?;
                let call = call.parse().ok()?;
                Some(Self { kind, call })
            })
            .ok_or_else(|| FaultIdError(text.to_owned()))
    }
}

/// A simulated fault, and whether it has happened.
#[derive(Debug)]
pub(super) struct Faults {
    disk: MemoryFileSystem,
    id: FaultId,
    /// Only calls for paths in this directory fail.
    directory: PathBuf,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Number of calls so far that can have the fault.
    calls: usize,
    failed_call: Option<FailedCall>,
    is_repaired: bool,
}

/// The first call that failed.
#[derive(Clone, Debug)]
struct FailedCall {
    call: Call,
    path: PathBuf,
}

/// A call of the file system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Call {
    Open,
    Create,
    CreateDirectory,
    ReadDirectory,
    GetMetadata,
    Rename,
    Remove,
    RemoveDirectory,
    SyncDirectory,
    SyncVolume,
    Lock,
    Write,
    Read,
    Length,
    SetLength,
    Allocate,
    SetTime,
    Sync,
}

impl Call {
    const fn is_sync(self) -> bool {
        matches!(self, Self::Sync | Self::SyncDirectory | Self::SyncVolume)
    }

    const fn takes_space(self) -> bool {
        matches!(
            self,
            Self::Create | Self::CreateDirectory | Self::Rename | Self::Write | Self::Allocate
        )
    }
}

impl Faults {
    pub(super) fn new(disk: MemoryFileSystem, id: FaultId, directory: &Path) -> Self {
        Self {
            disk,
            id,
            directory: directory.to_owned(),
            state: Mutex::default(),
        }
    }

    pub(super) const fn id(&self) -> FaultId {
        self.id
    }

    /// Description of the first call that failed.
    pub(super) fn failed_call(&self) -> Option<String> {
        let failed_call = self.state().failed_call.clone()?;
        Some(format!(
            "{:?} {}",
            failed_call.call,
            failed_call.path.display()
        ))
    }

    /// Whether a sync has failed. Its data is lost, even if a later sync succeeds.
    pub(super) fn is_failed_sync(&self) -> bool {
        let failed_call = self.state().failed_call.clone();
        failed_call.is_some_and(|failed_call| failed_call.call.is_sync())
    }

    /// Whether a sync of a directory has failed. A file system with a journal is read-only then, until it is mounted
    /// again.
    pub(super) fn ends_the_file_system(&self) -> bool {
        let failed_call = self.state().failed_call.clone();
        failed_call.is_some_and(|failed_call| failed_call.call == Call::SyncDirectory)
    }

    /// Repairs the disk.
    pub(super) fn repair(&self) {
        self.state().is_repaired = true;
    }

    /// Whether an error, or one of its sources, is that of the simulated fault.
    #[expect(clippy::unused_self, reason = "callers have a fault that has happened")]
    pub(super) fn is_cause_of(&self, error: &(dyn Error + 'static)) -> bool {
        let mut next = Some(error);
        while let Some(error) = next {
            if error.to_string().contains(MESSAGE) {
                return true;
            }
            next = error.source();
        }
        false
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts a call, and fails if it has the fault.
    fn check_call(&self, call: Call, path: &Path) -> io::Result<()> {
        if !path.starts_with(&self.directory) {
            return Ok(());
        }
        let mut state = self.state();
        let kind = match self.id.kind {
            FaultKind::Error => io::ErrorKind::Other,
            FaultKind::NoSpace if call.takes_space() => io::ErrorKind::StorageFull,
            FaultKind::NoSpace => return Ok(()),
        };
        let number = state.calls;
        state.calls += 1;
        let fails = match self.id.kind {
            FaultKind::Error => number == self.id.call,
            FaultKind::NoSpace => number >= self.id.call,
        };
        if !fails || state.is_repaired {
            return Ok(());
        }
        state.failed_call.get_or_insert_with(|| FailedCall {
            call,
            path: path.to_owned(),
        });
        Err(io::Error::new(kind, MESSAGE))
    }

    /// Like [`Self::check_call`], for a sync. The simulated disk then loses the data that was not synced.
    fn check_sync(&self, call: Call, path: &Path) -> io::Result<()> {
        self.check_call(call, path)
            .inspect_err(|_| self.disk.fail_sync())
    }
}

/// The message of the simulated error.
const MESSAGE: &str = "the disk of this test failed";

/// A file system with the fault.
#[derive(Clone, Debug)]
pub(super) struct Failing(pub(super) Arc<Faults>);

#[derive(Debug)]
struct FailingFile {
    faults: Arc<Faults>,
    path: PathBuf,
    file: Arc<dyn File>,
}

impl FailingFile {
    fn check_call(&self, call: Call) -> io::Result<()> {
        self.faults.check_call(call, &self.path)
    }
}

impl File for FailingFile {
    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        if let Err(error) = self.check_call(Call::Write) {
            let bytes: Vec<u8> = parts.iter().flat_map(|part| part.iter().copied()).collect();
            let half = bytes.get(..bytes.len() / 2).unwrap_or_default();
            if !half.is_empty() {
                self.file.write_at(&[IoSlice::new(half)], offset)?;
            }
            return Err(error);
        }
        self.file.write_at(parts, offset)
    }

    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        self.check_call(Call::Read)?;
        self.file.read_at(to, max, offset)
    }

    fn is_cached(&self, offset: u64, len: u64) -> bool {
        self.file.is_cached(offset, len)
    }

    fn len(&self) -> io::Result<u64> {
        self.check_call(Call::Length)?;
        self.file.len()
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.check_call(Call::SetLength)?;
        self.file.set_len(len)
    }

    fn allocate(&self, offset: u64, len: u64) -> io::Result<()> {
        self.check_call(Call::Allocate)?;
        self.file.allocate(offset, len)
    }

    fn set_modified(&self, ms: i64) -> io::Result<()> {
        self.check_call(Call::SetTime)?;
        self.file.set_modified(ms)
    }

    fn sync_data(&self) -> io::Result<()> {
        let simulated = self.faults.check_sync(Call::Sync, &self.path);
        let synced = self.file.sync_data();
        simulated.and(synced)
    }
}

impl FileSystem for Failing {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        let is_new =
            !matches!(access, Access::Read | Access::Write) && self.0.disk.metadata(path).is_err();
        let call = if is_new { Call::Create } else { Call::Open };
        self.0.check_call(call, path)?;
        Ok(Arc::new(FailingFile {
            faults: Arc::clone(&self.0),
            path: path.to_owned(),
            file: self.0.disk.open(path, access)?,
        }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.check_call(Call::CreateDirectory, path)?;
        self.0.disk.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.0.check_call(Call::ReadDirectory, path)?;
        self.0.disk.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.0.check_call(Call::GetMetadata, path)?;
        self.0.disk.metadata(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.check_call(Call::Rename, from)?;
        self.0.disk.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.0.check_call(Call::Remove, path)?;
        self.0.disk.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.check_call(Call::RemoveDirectory, path)?;
        self.0.disk.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let simulated = self.0.check_sync(Call::SyncDirectory, path);
        let synced = self.0.disk.sync_dir(path);
        simulated.and(synced)
    }

    fn sync_volumes(&self, paths: &[&Path]) -> io::Result<bool> {
        let is_here = |path: &&&Path| path.starts_with(&self.0.directory);
        let first = paths
            .iter()
            .find(is_here)
            .copied()
            .unwrap_or_else(|| Path::new(""));
        let simulated = self.0.check_sync(Call::SyncVolume, first);
        let synced = self.0.disk.sync_volumes(paths);
        simulated.and(synced)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.0.check_call(Call::Lock, path)?;
        self.0.disk.lock(path)
    }

    fn open_files(&self) -> &OpenFiles {
        self.0.disk.open_files()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_ids_can_be_parsed() {
        for text in ["error-0", "no-space-17"] {
            let id: FaultId = text.parse().unwrap();
            assert_eq!(id.to_string(), text);
        }
        for text in ["", "error", "error-x", "space-1"] {
            assert!(text.parse::<FaultId>().is_err(), "{text:?}");
        }
    }
}
