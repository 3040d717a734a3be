//! [`DirectoryReader`]: the partitions, the checkpoints and the journal of a log directory.

use std::{
    collections::BTreeSet,
    fmt::Display,
    io,
    path::{self, Path, PathBuf},
    sync::Arc,
    thread,
    time::Duration,
};

use ottla_types::{
    Offset, TopicPartition,
    text::{Quoted, joined},
};
use parking_lot::Mutex;

use super::PartitionReader;
use crate::{
    directory::{
        self, DirectoryError, LOCK, META_PROPERTIES, METADATA_LOG, OffsetCheckpoint,
        PARTITION_METADATA, PartitionOffsets, Role, checkpoint,
        kept::{KEPT, KeptFile},
        parse_name, start_copy,
    },
    file_names::segment_paths,
    fs::{FileSystem, Metadata, OsFileSystem},
    journal::{JOURNAL, Leftover},
    log::offline::{OfflineLog, ReaderError, Stored},
};

/// How often the files of a partition are listed while a broker keeps replacing them, and the pause in between.
const ATTEMPTS: usize = 100;
const PAUSE: Duration = Duration::from_millis(10);

/// Lists the topics and partitions in one directory of a broker's `log.dirs`, and opens them for reading.
///
/// This finds the latest committed value of each key:
///
/// ```no_run
/// use std::collections::BTreeMap;
///
/// let data = ottla_storage::DirectoryReader::open("/var/lib/kafka/data")?;
/// let mut latest = BTreeMap::new();
/// for partition in data.partitions("stock")? {
///     for event in data.partition("stock", partition)? {
///         let event = event?;
///         latest.insert(event.key, event.value);
///     }
/// }
/// latest.retain(|_, value| value.is_some());
/// # Ok::<(), ottla_storage::ReaderError>(())
/// ```
///
/// Like a [`PartitionReader`], it changes nothing. It knows only the replicas in this directory: other partitions of a topic may be in
/// the broker's other directories, or on other brokers.
#[derive(Debug)]
pub struct DirectoryReader {
    fs: Arc<dyn FileSystem>,
    path: PathBuf,
    partitions: BTreeSet<TopicPartition>,
    /// The journal as it was first read, with the properties that its file had.
    journal: Mutex<Option<(Metadata, Option<Arc<Leftover>>)>>,
}

impl DirectoryReader {
    /// Lists the partitions in `dir`.
    ///
    /// # Errors
    /// [`ReaderError::NotFound`] if `dir` has neither `meta.properties` nor a partition.
    pub fn open(dir: impl AsRef<Path>) -> Result<Self, ReaderError> {
        let dir = dir.as_ref();
        let path = path::absolute(dir).map_err(ReaderError::reading(dir))?;
        Self::open_in(Arc::new(OsFileSystem), &path)
    }

    pub(crate) fn open_in(fs: Arc<dyn FileSystem>, path: &Path) -> Result<Self, ReaderError> {
        let mut reader = Self::unlisted(fs, path);
        let entries = reader
            .fs
            .read_dir(path)
            .map_err(ReaderError::reading(path))?;
        let journal = reader.journal()?;
        let directories = entries.iter().filter(|it| it.metadata.is_dir);
        let names = directories.filter_map(|it| it.name.to_str());
        let names = names.chain(journal.iter().flat_map(|it| it.partitions()));
        let parsed = names
            .filter(|it| *it != METADATA_LOG)
            .filter_map(parse_name);
        reader.partitions = parsed
            .filter(|it| it.1 == Role::Current)
            .map(|it| it.0)
            .collect();
        if reader.partitions.is_empty() && !reader.has(path, META_PROPERTIES) {
            return Err(ReaderError::NotFound(format!(
                "{} is not a broker's log directory. Pass one of log.dirs, or open a single partition with PartitionReader",
                path.display()
            )));
        }
        Ok(reader)
    }

    fn unlisted(fs: Arc<dyn FileSystem>, path: &Path) -> Self {
        Self {
            fs,
            path: path.to_owned(),
            partitions: BTreeSet::new(),
            journal: Mutex::new(None),
        }
    }

    /// The names of the topics that have a partition here, in order. Internal topics such as `__consumer_offsets` are among them.
    #[must_use]
    pub fn topics(&self) -> Vec<String> {
        let names = BTreeSet::from_iter(self.partitions.iter().map(|it| &*it.topic));
        names.into_iter().map(str::to_owned).collect()
    }

    /// The numbers of the topic's partitions that are here, in order.
    ///
    /// # Errors
    /// [`ReaderError::NotFound`] if there is none.
    pub fn partitions(&self, topic: &str) -> Result<Vec<i32>, ReaderError> {
        let all = TopicPartition::new(topic, 0)..=TopicPartition::new(topic, i32::MAX);
        let found = Vec::from_iter(self.partitions.range(all).map(|it| it.partition.0));
        if found.is_empty() {
            let topics = self.topics();
            let text = format!(
                "{} has no partition of the topic {}. {}",
                self.path.display(),
                Quoted(topic),
                listed("topics", &topics)
            );
            return Err(ReaderError::NotFound(text));
        }
        Ok(found)
    }

    /// Opens a partition, with the records that it has now.
    ///
    /// # Errors
    /// [`ReaderError::NotFound`] if it is not here.
    pub fn partition(&self, topic: &str, partition: i32) -> Result<PartitionReader, ReaderError> {
        let name = TopicPartition::new(topic, partition);
        if !self.partitions.contains(&name) {
            let others = listed("partitions", &self.partitions(topic)?);
            let text = format!(
                "{} has no partition {partition} of the topic {}. {others}",
                self.path.display(),
                Quoted(topic)
            );
            return Err(ReaderError::NotFound(text));
        }
        self.read(&self.path.join(name.to_string()), Some(&name))
    }

    /// Opens the log in `dir`, for which this directory's checkpoints have the entries of `name`. Without a name, their only entry counts.
    #[allow(
        clippy::disallowed_methods,
        reason = "the reader waits for another process"
    )]
    fn read(
        &self,
        dir: &Path,
        name: Option<&TopicPartition>,
    ) -> Result<PartitionReader, ReaderError> {
        for _ in 1..ATTEMPTS {
            match self.read_once(dir, name) {
                Err(ReaderError::Changed(_)) if self.is_in_use()? => thread::sleep(PAUSE),
                read => return read,
            }
        }
        self.read_once(dir, name)
    }

    fn read_once(
        &self,
        dir: &Path,
        name: Option<&TopicPartition>,
    ) -> Result<PartitionReader, ReaderError> {
        // The checkpoints are read before the segments, so that they describe no later records.
        let offset = |which| {
            let offsets = self
                .checkpoint(which)
                .map_err(ReaderError::of(&self.path))?;
            Ok::<_, ReaderError>(
                name.map_or_else(|| offsets.values().next(), |it| offsets.get(it))
                    .copied(),
            )
        };
        let modified_ms = |path: PathBuf| {
            self.fs
                .metadata(&path)
                .map_or(i64::MIN, |it| it.modified_ms)
        };
        let stored_ms = |which: OffsetCheckpoint| modified_ms(self.path.join(which.file_name()));
        // Apache Kafka keeps the high watermark of a deleted topic until its next checkpoint.
        let is_current =
            stored_ms(OffsetCheckpoint::HighWatermark) >= modified_ms(dir.join(PARTITION_METADATA));
        let high_watermark = offset(OffsetCheckpoint::HighWatermark)?.filter(|_| is_current);
        let is_in_use = self.is_in_use()?;
        let mut stored = Stored {
            start_stored_ms: (is_in_use && name.is_some())
                .then(|| stored_ms(OffsetCheckpoint::LogStart)),
            log_start: offset(OffsetCheckpoint::LogStart)?.unwrap_or(Offset(0)),
            recovery_point: offset(OffsetCheckpoint::RecoveryPoint)?.unwrap_or(Offset(0)),
            high_watermark: high_watermark.unwrap_or(Offset(0)),
            is_in_use,
            journaled: Vec::new(),
            apart: None,
            is_journal_damaged: false,
        };
        match name {
            Some(name) if dir.ends_with(name.to_string()) => {
                self.add_journal(&name.to_string(), &mut stored)?
            }
            Some(_) => {}
            None => stored.log_start = stored.log_start.max(self.kept_start()?),
        }
        let log = OfflineLog::open(&self.fs, dir, &stored)?;
        if stored.journaled.is_empty() && stored.apart.is_none() {
            // A partition that has left the directory must not look empty.
            self.fs.metadata(dir).map_err(ReaderError::reading(dir))?;
        }
        Ok(PartitionReader {
            log: Arc::new(log),
            high_watermark,
            is_committed: true,
        })
    }

    fn checkpoint(&self, which: OffsetCheckpoint) -> Result<PartitionOffsets, DirectoryError> {
        let path = self.path.join(which.file_name());
        let bytes = directory::read(&*self.fs, &path)?.unwrap_or_default();
        match checkpoint::parse_offsets(&path, &bytes).map_err(DirectoryError::from) {
            Ok(mut offsets) if which == OffsetCheckpoint::LogStart => {
                start_copy::check(&*self.fs, &self.path, &mut offsets)?;
                Ok(offsets)
            }
            // Without the log start offsets, deleted records would come back. The other checkpoints decide about no record.
            Err(error) if which != OffsetCheckpoint::LogStart && !error.is_unknown_format() => {
                tracing::warn!("Ignoring the damaged checkpoint {}", path.display());
                Ok(PartitionOffsets::new())
            }
            parsed => parsed,
        }
    }

    fn is_in_use(&self) -> Result<bool, ReaderError> {
        let lock = self.path.join(LOCK);
        match OsFileSystem.is_locked(&lock) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            locked => locked.map_err(ReaderError::reading(&lock)),
        }
    }

    /// The log start offset that a deleted topic's replica had, if this is the directory of one.
    fn kept_start(&self) -> Result<Offset, ReaderError> {
        let path = self.path.join(KEPT);
        let Some(bytes) = directory::read(&*self.fs, &path).map_err(ReaderError::of(&path))? else {
            return Ok(Offset(0));
        };
        let unknown = || {
            ReaderError::reading(&path)(io::Error::other(
                "it is damaged, or has an unknown version",
            ))
        };
        KeptFile::parse(&bytes)
            .map(|it| it.start)
            .ok_or_else(unknown)
    }

    /// Adds the bytes that only the journal has for the partition directory `name`.
    fn add_journal(&self, name: &str, stored: &mut Stored) -> Result<(), ReaderError> {
        let Some(journal) = self.journal()? else {
            return Ok(());
        };
        let added = journal.overlay(name, stored);
        // A lock does not show that the journal was written back: a broker may be starting, or a program may have opened a log.
        let is_left_over = self.journal()?.is_some_and(|it| Arc::ptr_eq(&it, &journal));
        if stored.is_in_use || !is_left_over {
            stored.apart = None;
            stored.is_journal_damaged = false;
        }
        if !is_left_over {
            stored.journaled.clear();
            return Ok(());
        }
        added.map_err(ReaderError::of(&self.path))
    }

    /// The journal, unless it has changed since it was first read. A broker is running then, and its segments have all of the journal's bytes.
    fn journal(&self) -> Result<Option<Arc<Leftover>>, ReaderError> {
        let path = self.path.join(JOURNAL);
        let inspect = || match self.fs.metadata(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            metadata => metadata.map(Some).map_err(ReaderError::reading(&path)),
        };
        let mut first = self.journal.lock();
        if first.is_none()
            && let Some(metadata) = inspect()?
        {
            let journal = match Leftover::read(&self.fs, &path) {
                Err(_) if inspect()? != Some(metadata) => None,
                read => read.map_err(ReaderError::of(&path))?,
            };
            *first = Some((metadata, journal.map(Arc::new)));
        }
        let now = inspect()?;
        Ok(first
            .as_ref()
            .filter(|it| Some(it.0) == now)
            .and_then(|it| it.1.clone()))
    }

    fn has(&self, dir: &Path, name: &str) -> bool {
        self.fs.metadata(&dir.join(name)).is_ok()
    }
}

/// A sentence that names the first of the topics or partitions in a directory.
fn listed(kind: &str, all: &[impl Display]) -> String {
    const MOST: usize = 20;
    match all.split_at_checked(MOST).filter(|it| !it.1.is_empty()) {
        Some((first, rest)) => format!(
            "It has the {kind} {} and {} more",
            joined(first),
            rest.len()
        ),
        None if all.is_empty() => format!("It has no {kind}"),
        None => format!("It has the {kind} {}", joined(all)),
    }
}

/// Opens the log in `dir` with the checkpoints that describe it: its own, or those of the log directory above it.
pub(super) fn open_partition(dir: &Path) -> Result<PartitionReader, ReaderError> {
    let failed = ReaderError::reading(dir);
    // A partition directory may be a link out of its log directory, or a link may lead into one.
    let named = path::absolute(dir).map_err(&failed)?;
    let is_in_place = named.file_name().is_some() && named.with_file_name(META_PROPERTIES).exists();
    let dir = &if is_in_place {
        named
    } else {
        dir.canonicalize().map_err(&failed)?
    };
    let own = DirectoryReader::unlisted(Arc::new(OsFileSystem), dir);
    let segments = segment_paths(&*own.fs, dir).map_err(&failed)?;
    let is_partition = own.has(dir, PARTITION_METADATA);
    if segments.is_empty() && !is_partition {
        return Err(ReaderError::NotFound(format!(
            "{} has no segments. Pass the directory of a partition, such as orders-0, or open a log directory with DirectoryReader",
            dir.display()
        )));
    }
    let name = dir.file_name().and_then(|it| parse_name(it.to_str()?));
    match (name, dir.parent()) {
        (Some((name, Role::Current | Role::Future)), Some(parent))
            if is_partition || !own.has(dir, LOCK) =>
        {
            DirectoryReader::unlisted(own.fs, parent).read(dir, Some(&name))
        }
        _ => own.read(dir, None),
    }
}
