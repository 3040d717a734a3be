//! [`TimedFileSystem`]: measures the calls of the storage layer, which has no clock.

use std::{
    ffi::OsStr,
    io::{self, IoSlice},
    os::fd::BorrowedFd,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU8, AtomicU64, Ordering::Relaxed},
    },
};

use ottla_metrics::{
    Distribution, Histogram, SlidingWindow,
    catalog::{disks, logs},
};
use ottla_quorum::METADATA_DIRECTORY;
use ottla_storage::{
    broker::{OpenFiles, Volume, journal::JOURNAL},
    fs::{Access, DirEntry, File, FileSystem, Lock, Metadata},
};
use ottla_types::{Mono, sharded::Sharded};
use parking_lot::Mutex;

use super::{Collector, NodeMetrics};
use crate::clock::Clock;

/// Reads and buffered writes take about a microsecond, so only one in this many is timed.
const SAMPLE_INTERVAL: u8 = 8;

#[derive(Clone, Copy, Debug)]
enum Operation {
    Sync,
    WriteDurably,
    BeginWriting,
    Create,
    Resize,
    Rename,
    Remove,
    Replace,
}

/// The labels, in the order of [`Operation`].
const OPERATIONS: [&str; 8] = [
    "sync",
    "write_durably",
    "begin_writing",
    "create",
    "resize",
    "rename",
    "remove",
    "replace",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FileKind {
    Segment,
    Index,
    ProducerSnapshot,
    Journal,
    MetadataLog,
    Checkpoint,
    Directory,
    Volume,
    Other,
}

/// The labels, in the order of [`FileKind`].
const FILE_KINDS: [&str; 9] = [
    "segment",
    "index",
    "producer_snapshot",
    "journal",
    "metadata_log",
    "checkpoint",
    "directory",
    "volume",
    "other",
];

impl FileKind {
    fn of(path: &Path) -> Self {
        let name = path.file_name().and_then(OsStr::to_str).unwrap_or_default();
        let is_metadata = || {
            path.parent()
                .is_some_and(|it| it.ends_with(METADATA_DIRECTORY))
        };
        match name.rsplit('.').next() {
            Some("log") if is_metadata() => Self::MetadataLog,
            Some("log") => Self::Segment,
            Some("index" | "timeindex" | "txnindex") => Self::Index,
            Some("snapshot") => Self::ProducerSnapshot,
            _ if name == JOURNAL => Self::Journal,
            _ if name.trim_end_matches(".tmp").ends_with("-checkpoint") => Self::Checkpoint,
            _ => Self::Other,
        }
    }
}

type Times = Sharded<Mutex<SlidingWindow>>;

fn distribution(times: &Times, now: Mono) -> Distribution {
    let mut all = Distribution::default();
    for shard in times.iter() {
        all.merge(&shard.lock().distribution(now));
    }
    all
}

/// The measurements of all files of a node.
#[derive(Debug, Default)]
pub(super) struct FileMetrics {
    operations: [[Histogram; FILE_KINDS.len()]; OPERATIONS.len()],
    segment_syncs: AtomicU64,
    sync_times: Times,
    write_times: Times,
    read_times: Times,
}

impl FileMetrics {
    pub(super) fn collect(&self, out: &mut Collector<'_>) {
        let mut series = out.scrape.series(&disks::OPERATION_TIME);
        for (operation, by_file) in OPERATIONS.iter().zip(&self.operations) {
            for (file, histogram) in FILE_KINDS
                .iter()
                .zip(by_file)
                .filter(|(_, it)| !it.is_empty())
            {
                series.add_histogram(&[operation, file], histogram);
            }
        }
        let [syncs, writes, reads] = [&self.sync_times, &self.write_times, &self.read_times]
            .map(|it| distribution(it, out.now));
        out.scrape
            .series(&logs::FLUSH_TIME)
            .add_quantiles(&[], &syncs);
        out.scrape
            .set(&logs::FLUSHES, self.segment_syncs.load(Relaxed));
        out.scrape
            .set(&logs::APPEND_LATENCY, writes.quantile_ms(0.999));
        out.scrape
            .set(&logs::FETCH_LATENCY, reads.quantile_ms(0.999));
    }
}

#[derive(Debug)]
struct Stopwatch {
    clock: Clock,
    metrics: Arc<FileMetrics>,
}

impl Stopwatch {
    fn time<T>(&self, operation: Operation, file: FileKind, call: impl FnOnce() -> T) -> T {
        let began = self.clock.mono();
        let outcome = call();
        let took = self.clock.mono().since(began);
        self.metrics.operations[operation as usize][file as usize].record(took);
        outcome
    }

    fn time_into<T>(&self, window: &Times, call: impl FnOnce() -> T) -> T {
        let began = self.clock.mono();
        let outcome = call();
        let now = self.clock.mono();
        window.of_thread().lock().record(now, now.since(began), 1);
        outcome
    }
}

/// A file system that passes every call on, and times those that may wait for the disk.
#[derive(Debug)]
pub(crate) struct TimedFileSystem {
    inner: Arc<dyn FileSystem>,
    watch: Arc<Stopwatch>,
}

impl TimedFileSystem {
    pub(crate) fn wrap(
        inner: Arc<dyn FileSystem>,
        metrics: &NodeMetrics,
        clock: Clock,
    ) -> Arc<dyn FileSystem> {
        let metrics = Arc::clone(&metrics.0.files);
        let watch = Arc::new(Stopwatch { clock, metrics });
        Arc::new(Self { inner, watch })
    }

    fn timed(&self, inner: Arc<dyn File>, kind: FileKind) -> Arc<dyn File> {
        Arc::new(TimedFile {
            inner,
            watch: Arc::clone(&self.watch),
            kind,
            writes: AtomicU8::new(0),
            reads: AtomicU8::new(0),
        })
    }
}

#[deny(
    clippy::missing_trait_methods,
    reason = "a default would bypass the inner file system"
)]
impl FileSystem for TimedFileSystem {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        let (kind, open) = (FileKind::of(path), || self.inner.open(path, access));
        let file = match access {
            Access::Read | Access::Write => open(),
            Access::Create | Access::CreateNew => self.watch.time(Operation::Create, kind, open),
        };
        Ok(self.timed(file?, kind))
    }

    fn open_durable(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        Ok(self.timed(self.inner.open_durable(path)?, FileKind::of(path)))
    }

    fn open_uncached(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.inner.open_uncached(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.watch.time(Operation::Create, FileKind::Directory, || {
            self.inner.create_dir_all(path)
        })
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.inner.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.inner.metadata(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.watch.time(Operation::Rename, FileKind::of(from), || {
            self.inner.rename(from, to)
        })
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        let original = match path.extension().is_some_and(|it| it == "deleted") {
            true => FileKind::of(&path.with_extension("")),
            false => FileKind::of(path),
        };
        self.watch
            .time(Operation::Remove, original, || self.inner.remove_file(path))
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.watch.time(Operation::Remove, FileKind::Directory, || {
            self.inner.remove_dir_all(path)
        })
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.watch.time(Operation::Sync, FileKind::Directory, || {
            self.inner.sync_dir(path)
        })
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.inner.lock(path)
    }

    fn claim(&self, directory: &Path) -> io::Result<Option<Box<dyn Lock>>> {
        self.inner.claim(directory)
    }

    fn space(&self, path: &Path) -> io::Result<Option<(u64, u64)>> {
        self.inner.space(path)
    }

    fn volume(&self, path: &Path) -> io::Result<Option<Volume>> {
        self.inner.volume(path)
    }

    fn sync_volumes(&self, paths: &[&Path]) -> io::Result<bool> {
        self.watch.time(Operation::Sync, FileKind::Volume, || {
            self.inner.sync_volumes(paths)
        })
    }

    fn open_files(&self) -> &OpenFiles {
        self.inner.open_files()
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        self.inner.read(path)
    }

    fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        self.watch.time(Operation::Replace, FileKind::of(path), || {
            self.inner.replace(path, bytes)
        })
    }
}

#[derive(Debug)]
struct TimedFile {
    inner: Arc<dyn File>,
    watch: Arc<Stopwatch>,
    kind: FileKind,
    writes: AtomicU8,
    reads: AtomicU8,
}

impl TimedFile {
    fn time<T>(&self, operation: Operation, call: impl FnOnce() -> T) -> T {
        self.watch.time(operation, self.kind, call)
    }

    /// Times some of the calls for a segment.
    fn sample<T>(&self, calls: &AtomicU8, window: &Times, call: impl FnOnce() -> T) -> T {
        // Not an atomic increment: a lost update only shifts the sample.
        let number = calls.load(Relaxed);
        calls.store(number.wrapping_add(1), Relaxed);
        if self.kind == FileKind::Segment && number.is_multiple_of(SAMPLE_INTERVAL) {
            self.watch.time_into(window, call)
        } else {
            call()
        }
    }
}

#[deny(
    clippy::missing_trait_methods,
    reason = "a default would bypass the inner file"
)]
impl File for TimedFile {
    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        self.sample(&self.writes, &self.watch.metrics.write_times, || {
            self.inner.write_at(parts, offset)
        })
    }

    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        self.sample(&self.reads, &self.watch.metrics.read_times, || {
            self.inner.read_at(to, max, offset)
        })
    }

    fn unwatched(&self) -> Option<&dyn File> {
        None
    }

    fn is_cached(&self, offset: u64, len: u64) -> bool {
        self.inner.is_cached(offset, len)
    }

    fn len(&self) -> io::Result<u64> {
        self.inner.len()
    }

    fn is_empty(&self) -> io::Result<bool> {
        self.inner.is_empty()
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.time(Operation::Resize, || self.inner.set_len(len))
    }

    fn allocate(&self, offset: u64, len: u64) -> io::Result<()> {
        self.time(Operation::Resize, || self.inner.allocate(offset, len))
    }

    fn set_modified(&self, ms: i64) -> io::Result<()> {
        self.inner.set_modified(ms)
    }

    fn sync_data(&self) -> io::Result<()> {
        let sync = || self.time(Operation::Sync, || self.inner.sync_data());
        if !matches!(self.kind, FileKind::Segment | FileKind::MetadataLog) {
            return sync();
        }
        let metrics = &self.watch.metrics;
        metrics.segment_syncs.fetch_add(1, Relaxed);
        self.watch.time_into(&metrics.sync_times, sync)
    }

    fn write_durably(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.time(Operation::WriteDurably, || {
            self.inner.write_durably(bytes, offset)
        })
    }

    fn advise_unneeded(&self, offset: u64, len: u64) {
        self.time(Operation::BeginWriting, || {
            self.inner.advise_unneeded(offset, len)
        });
    }

    fn begin_writing(&self, offset: u64, len: u64) {
        self.time(Operation::BeginWriting, || {
            self.inner.begin_writing(offset, len)
        });
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        self.inner.descriptor()
    }
}
