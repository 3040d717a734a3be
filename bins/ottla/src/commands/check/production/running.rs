//! Whether the running server has the settings and the metadata that the checklist judges. It reads `/proc`.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    thread,
    time::{Duration, SystemTime},
};

use ottla_config::BrokerConfig;
use ottla_quorum::METADATA_DIRECTORY;

use super::{Node, some_of};
use crate::server::loaded_settings;

const POLL_MS: u64 = 50;

/// The process that has locked the node's log directories, as its directory in `/proc`.
pub(super) struct Process(PathBuf);

impl Process {
    /// `None` if no server runs, or this user cannot see it.
    pub(super) fn of(node: &Node) -> Option<Self> {
        let lock = Path::new(&node.config.metadata_log.dir).join(".lock");
        let lock = fs::canonicalize(lock).ok()?;
        // A node in another container may have the same path for another file.
        let identity = |path: &Path| fs::metadata(path).map(|it| (it.dev(), it.ino())).ok();
        let is_lock = |it: PathBuf| {
            fs::read_link(&it).is_ok_and(|it| it == lock) && identity(&it) == identity(&lock)
        };
        let has_lock = |process: &PathBuf| entries(&process.join("fd")).any(is_lock);
        entries(Path::new("/proc")).find(has_lock).map(Self)
    }

    /// The hard limit of open files. The limit of this shell may be another.
    pub(super) fn open_files(&self) -> Option<usize> {
        let limits = fs::read_to_string(self.0.join("limits")).ok()?;
        limits
            .lines()
            .find_map(|it| it.strip_prefix("Max open files"))?
            .split_whitespace()
            .nth(1)?
            .parse()
            .ok()
    }

    /// Returns the reason if the server may have other static settings than `checked`.
    pub(super) fn confirm_settings(&self, checked: &BrokerConfig) -> Result<(), String> {
        let running = loaded_settings::read(entries(&self.0.join("fd")))
            .map_err(|error| format!("its settings cannot be read: {error}."))?;
        let checked = checked.static_settings();
        let keys = running.keys().chain(checked.keys());
        let different = BTreeSet::from_iter(keys.filter(|it| running.get(*it) != checked.get(*it)));
        match different.is_empty() {
            true => Ok(()),
            false => Err(format!(
                "it has other values of {}. Restart the node after a change, or give the check the server's file, variables and --override options.",
                some_of(&Vec::from_iter(different))
            )),
        }
    }
}

/// The entries of a directory that this user can list. Processes and their files may vanish meanwhile.
fn entries(path: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(path).into_iter().flatten();
    entries.flatten().map(|it| it.path())
}

/// Returns the reason if the node's metadata log may be outdated. An active controller appends a record every 500 ms by
/// default, so a log stands still only if its node hangs, or has lost the quorum.
#[expect(clippy::disallowed_methods, reason = "another process writes the log")]
pub(super) fn confirm_metadata(node: &Node, timeout_ms: u64) -> Result<(), String> {
    let directory = Path::new(&node.config.metadata_log.dir).join(METADATA_DIRECTORY);
    let last_write = || -> Option<SystemTime> {
        let segments =
            entries(&directory).filter(|it| it.extension().is_some_and(|it| it == "log"));
        segments
            .filter_map(|it| it.metadata().ok()?.modified().ok())
            .max()
    };
    let first = last_write();
    for _ in 0..timeout_ms.div_ceil(POLL_MS) {
        thread::sleep(Duration::from_millis(POLL_MS));
        if last_write() != first {
            return Ok(());
        }
    }
    Err(format!(
        "This node's metadata log got no record within {timeout_ms} ms, so the node may hang, or have lost the quorum. Run ottla health."
    ))
}
