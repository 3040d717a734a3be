//! A quota that the free space of its volume does not show.

use std::{
    io::{self, IoSlice},
    path::Path,
    sync::Arc,
    time::Duration,
};

use ottla_protocol::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use ottla_storage::{
    broker::{Footprint, Volume},
    fs::{Access, DirEntry, File, FileSystem, Lock, MemoryFileSystem, Metadata},
};
use ottla_testkit::{TestNode, batch, config};
use ottla_types::ErrorCode;

use crate::{OK, capture};

const FULL: ErrorCode = ErrorCode::KAFKA_STORAGE_ERROR;
const LIMIT: u64 = 28 << 20;

/// A large volume with a quota. As on Btrfs, every change but a removal needs some room.
#[derive(Clone, Debug)]
struct Limited(MemoryFileSystem);

#[derive(Debug)]
struct LimitedFile(Limited, Arc<dyn File>);

impl Limited {
    fn new() -> Self {
        let disk = MemoryFileSystem::new();
        disk.report_size(Footprint::new(1 << 30, 0));
        disk.limit_space(Some(LIMIT));
        Self(disk)
    }

    fn change<T>(&self, change: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        if self.0.space_used() + 4096 > LIMIT {
            return Err(io::ErrorKind::QuotaExceeded.into());
        }
        change().map_err(|error| match error.kind() {
            io::ErrorKind::StorageFull => io::ErrorKind::QuotaExceeded.into(),
            _ => error,
        })
    }
}

impl FileSystem for Limited {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        let file = match access {
            Access::Read | Access::Write => self.0.open(path, access)?,
            Access::Create | Access::CreateNew => self.change(|| self.0.open(path, access))?,
        };
        Ok(Arc::new(LimitedFile(self.clone(), file)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.change(|| self.0.rename(from, to))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.0.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.0.metadata(path)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.0.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.0.sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.0.lock(path)
    }

    fn volume(&self, path: &Path) -> io::Result<Option<Volume>> {
        self.0.volume(path)
    }
}

impl File for LimitedFile {
    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        self.0.change(|| self.1.write_at(parts, offset))
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.change(|| self.1.set_len(len))
    }

    fn allocate(&self, offset: u64, len: u64) -> io::Result<()> {
        self.0.change(|| self.1.allocate(offset, len))
    }

    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        self.1.read_at(to, max, offset)
    }

    fn len(&self) -> io::Result<u64> {
        self.1.len()
    }

    fn sync_data(&self) -> io::Result<()> {
        self.1.sync_data()
    }
}

fn produce(node: &mut TestNode, topic: &str, bytes: usize) -> ErrorCode {
    let records = batch(node.now().wall, &[&"x".repeat(bytes)], None);
    node.produce(topic, 0, records).error_code
}

fn usable_bytes(node: &mut TestNode) -> i64 {
    let response = node.ask(4, &DescribeLogDirsRequest::default());
    response.read(DescribeLogDirsResponse::decode).results[0].usable_bytes
}

#[test]
fn a_hidden_quota_counts_as_a_full_disk_until_a_topic_is_deleted() {
    let _capture = capture();
    for (bytes, restarts) in [(900_000, false), (60_000, true)] {
        let disk = Limited::new();
        let settings = [
            ("metadata.max.idle.interval.ms", "500"),
            ("ottla.deleted.topic.retention.ms", "86400000"),
        ];
        let start = || TestNode::start(Arc::new(disk.clone()), config(&settings)).expect("a start");
        let mut node = start();
        node.create_topic("t", 1, &[]);
        node.create_topic("other", 1, &[]);
        node.find_coordinator("g");
        let taken = (0..1000)
            .take_while(|_| produce(&mut node, "t", bytes) == OK)
            .count();
        if restarts {
            node.stop().expect("a clean stop");
            node = start();
            node.find_coordinator("g");
            assert!((0..100).any(|_| produce(&mut node, "t", bytes) == FULL));
        }
        for offset in 0..3 {
            node.advance(Duration::from_secs(1));
            node.checkpoint().expect("a checkpoint");
            assert_eq!(produce(&mut node, "other", 1), FULL);
            assert_eq!(node.commit("g", "t", 0, offset), OK);
            assert_eq!(usable_bytes(&mut node), 0);
        }
        assert!(node.read_all("t", 0).1.len() >= taken);

        assert_eq!(node.delete_topic("t"), OK);
        node.remove_deleted().expect("a removal");
        node.checkpoint().expect("a checkpoint");
        assert_eq!(produce(&mut node, "other", bytes), OK);
        assert!(usable_bytes(&mut node) > 0);
        assert!(
            disk.metadata(Path::new("/data/.ottla-reserve"))
                .is_ok_and(|it| it.len > 0)
        );
        assert_eq!(node.fatal(), None);
    }
}
