//! Whether the running server has the settings and the metadata that the checklist judges. It reads `/proc`.

use std::{
    collections::BTreeSet,
    ffi::{OsStr, OsString},
    fs, io,
    os::unix::{ffi::OsStrExt as _, fs::MetadataExt as _},
    path::{Path, PathBuf},
    thread,
    time::{Duration, SystemTime},
};

use jiff::Timestamp;
use ottla_config::{ConfigMap, Properties, Sources};
use ottla_quorum::METADATA_DIRECTORY;

use super::{Node, some_of};
use crate::{
    environment::Environment,
    server::{
        self,
        arguments::{self, Parsed},
    },
};

/// The words after which a command line has the server's arguments. A link such as `kafka-server-start.sh` needs none.
const COMMANDS: [&str; 3] = ["server-start", "server", "kafka.Kafka"];
/// The unit of times in `/proc/PID/stat`.
const TICK_MS: i64 = 10;
const POLL_MS: u64 = 50;

/// The process that has locked the node's log directories, as its directory in `/proc`.
pub(super) struct Process(PathBuf);

impl Process {
    /// `None` if no server runs, or this user cannot see it.
    pub(super) fn of(node: &Node) -> Option<Self> {
        let lock = Path::new(&node.config.metadata_log.dir).join(".lock");
        let lock = fs::canonicalize(lock).ok()?;
        let has_lock = |process: &PathBuf| {
            entries(&process.join("fd")).any(|it| fs::read_link(it).is_ok_and(|it| it == lock))
        };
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
    pub(super) fn confirm_settings(&self, checked: &Sources) -> Result<(), String> {
        let unreadable = |error: io::Error| format!("{} cannot be read: {error}", self.0.display());
        let words = self.words("cmdline").map_err(unreadable)?;
        let command = words
            .iter()
            .position(|it| COMMANDS.iter().any(|name| it == name));
        let words = words.into_iter().skip(command.unwrap_or(0) + 1);
        let Parsed::Start(arguments) = arguments::parse(words.collect()) else {
            return Err("its command line is not that of server-start.".to_owned());
        };
        let file = arguments
            .file
            .as_ref()
            .map(|it| self.0.join("cwd").join(it));
        if let Some((file, name)) = file.as_ref().zip(arguments.file.as_ref()) {
            // Unlike the modification time, this one also shows that an older copy has replaced the file.
            let changed =
                fs::metadata(file).map(|it| it.ctime() * 1000 + it.ctime_nsec() / 1_000_000);
            let changed = changed.map_err(|error| format!("{}: {error}", name.display()))?;
            if changed > self.start_ms().map_err(unreadable)? {
                return Err(format!(
                    "{} has changed since the server's start. Restart the node.",
                    name.display()
                ));
            }
        }
        let variables = self.words("environ").map_err(unreadable)?;
        let variables = Vec::from_iter(variables.iter().map(|it| it.to_string_lossy()));
        let variables = Vec::from_iter(variables.iter().filter_map(|it| it.split_once('=')));
        let running = server::sources(
            file.as_deref(),
            &arguments.overrides,
            Environment::of(&variables),
        )?;
        let (running, checked) = (merged(&running)?, merged(checked)?);
        let keys = running.keys().chain(checked.keys());
        let different = BTreeSet::from_iter(keys.filter(|it| running.get(*it) != checked.get(*it)));
        match different.is_empty() {
            true => Ok(()),
            false => Err(format!(
                "it has other values of {}. Give the check the server's file, variables and --override options.",
                some_of(&Vec::from_iter(different))
            )),
        }
    }

    /// The words of a file that separates them with zero bytes.
    fn words(&self, name: &str) -> io::Result<Vec<OsString>> {
        let bytes = fs::read(self.0.join(name))?;
        let words = bytes
            .strip_suffix(b"\0")
            .unwrap_or(&bytes)
            .split(|it| *it == 0);
        Ok(words.map(|it| OsStr::from_bytes(it).to_owned()).collect())
    }

    /// The wall time at which the server began. That is the start of its second thread: the process may be older, since
    /// a start script can write the file and then become the server.
    fn start_ms(&self) -> io::Result<i64> {
        let start = |thread: PathBuf| -> Option<i64> {
            let stat = fs::read_to_string(thread.join("stat")).ok()?;
            let (_, fields) = stat.rsplit_once(')')?;
            fields.split_whitespace().nth(19)?.parse().ok()
        };
        let threads =
            entries(&self.0.join("task")).filter(|it| it.file_name() != self.0.file_name());
        let ticks = threads.filter_map(start).min();
        // The file begins with seconds and two decimals, so its digits count ticks.
        let uptime = fs::read_to_string("/proc/uptime")?.replace('.', "");
        let uptime = uptime
            .split(' ')
            .next()
            .and_then(|it| it.parse::<i64>().ok());
        let (ticks, uptime) = ticks
            .zip(uptime)
            .ok_or_else(|| io::Error::other("it has no start time"))?;
        // Both counts are rounded down.
        Ok(Timestamp::now().as_millisecond() - (uptime - ticks - 1) * TICK_MS)
    }
}

/// The settings of all sources, with unresolved references to config providers.
fn merged(sources: &Sources) -> Result<ConfigMap, String> {
    let (variables, _) = sources.variable_settings().map_err(|it| it.to_string())?;
    let file = sources.file.iter().flat_map(Properties::iter);
    let file = file.map(|(key, value)| (key.to_owned(), value.to_owned()));
    Ok(file
        .chain(variables)
        .chain(sources.overrides.clone())
        .collect())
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
