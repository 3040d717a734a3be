//! Damaged bytes in the metadata log and its snapshots.

use std::{
    io::{self, IoSlice},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ottla_node::open_storage;
use ottla_quorum::{MetadataLogError, Quorum, QuorumStart};
use ottla_storage::fs::{
    Access, DirEntry, File, FileSystem, Lock, MemoryFileSystem, Metadata, enumerate_crashes,
};
use ottla_testkit::{TestNode, config, world::Cluster};
use ottla_types::Now;

use crate::capture;

pub(crate) const LOG: &str = "/data/__cluster_metadata-0";
const SNAPSHOTS: (&str, &str) = ("metadata.log.max.record.bytes.between.snapshots", "500");

#[derive(Clone, Copy, Debug)]
enum Damage {
    MiddleBit,
    LastBit,
    /// A bit of the header field at this position in the last batch. The first 16 bytes have no checksum.
    Header(usize),
    LastBatchMissing,
    Emptied,
}

const ALL: [Damage; 6] = [
    Damage::MiddleBit,
    Damage::LastBit,
    Damage::Header(7),
    Damage::Header(13),
    Damage::LastBatchMissing,
    Damage::Emptied,
];

fn newest(disk: &MemoryFileSystem, extension: &str) -> Option<PathBuf> {
    let entries = disk
        .read_dir(Path::new(LOG))
        .expect("a directory")
        .into_iter();
    entries
        .map(|it| Path::new(LOG).join(it.name))
        .rfind(|it| it.extension().is_some_and(|it| it == extension))
}

fn spoil(disk: &MemoryFileSystem, extension: &str, damage: Damage) {
    let path = newest(disk, extension).expect("a file");
    let mut bytes = disk.read(&path).expect("a file");
    let last = ottla_records::batches(&bytes)
        .flatten()
        .last()
        .expect("a batch");
    let (len, last) = (bytes.len(), bytes.len() - last.bytes().len());
    match damage {
        Damage::MiddleBit => bytes[len / 2] ^= 1,
        Damage::LastBit => bytes[len - 1] ^= 1,
        Damage::Header(at) => bytes[last + at] ^= 1,
        Damage::LastBatchMissing => bytes.truncate(last),
        Damage::Emptied => bytes.clear(),
    }
    let file = disk.open(&path, Access::Write).expect("a file");
    file.set_len(0).expect("a disk");
    file.write_at(&[IoSlice::new(&bytes)], 0).expect("a disk");
    disk.sync_all();
}

pub(crate) fn controller(cluster: &Cluster, among: &[i32]) -> Option<i32> {
    among
        .iter()
        .copied()
        .find(|id| cluster.node(*id).quorum().leads().is_some())
}

/// Waits until the nodes serve and have the topic `t`.
#[track_caller]
pub(crate) fn wait_for_recovery(cluster: &mut Cluster, ids: &[i32]) {
    cluster.wait_until("the nodes have recovered", |it| {
        let mut quorums = ids.iter().map(|id| it.node(*id).quorum());
        controller(it, ids).is_some()
            && quorums.all(|it| it.is_running() && it.image().topics().by_name("t").is_some())
    });
}

#[test]
fn a_damaged_voter_elects_no_log_that_lacks_committed_records() {
    let _capture = capture();
    for damage in ALL {
        let mut cluster = Cluster::combined(3, &[]);
        cluster.stop(3);
        cluster.create_topic("t", &[1], &[]);
        cluster.kill(1);
        cluster.kill(2);
        spoil(cluster.disk(2), "log", damage);
        cluster.start(3);
        for _ in 0..2 {
            cluster.kill(2);
            cluster.start(2);
            cluster.run_for(Duration::from_secs(8));
            assert_eq!(controller(&cluster, &[2, 3]), None, "{damage:?}");
        }
        cluster.start(1);
        wait_for_recovery(&mut cluster, &[1, 2, 3]);
        cluster.kill(1);
        wait_for_recovery(&mut cluster, &[2, 3]);
    }
}

#[test]
fn damage_heals_after_all_nodes_have_crashed() {
    let _capture = capture();
    for extension in ["log", "checkpoint"] {
        for id in 1..=3 {
            let mut cluster = Cluster::separate(1, 2, &[SNAPSHOTS]);
            cluster.create_topic("t", &[1], &[]);
            (1..=3).for_each(|id| cluster.kill(id));
            spoil(cluster.disk(id), extension, Damage::MiddleBit);
            (1..=3).for_each(|id| cluster.start(id));
            wait_for_recovery(&mut cluster, &[1, 2, 3]);
            cluster.create_topic("later", &[1], &[]);
        }
    }
}

#[test]
fn the_active_controller_repairs_what_it_cannot_serve() {
    let _capture = capture();
    let rare = (SNAPSHOTS.0, "100000000");
    let of_log = ALL.map(|it| ("log", it, rare)).into_iter();
    for (extension, damage, setting) in of_log.chain([("checkpoint", Damage::LastBit, SNAPSHOTS)]) {
        for voters in [&[3][..], &[3, 4, 5]] {
            let mut cluster = Cluster::separate(
                2,
                voters.len(),
                &[setting, ("metadata.max.idle.interval.ms", "0")],
            );
            cluster.create_topic("t", &[1], &[]);
            cluster.replace_disk(2);
            cluster.run_for(Duration::from_secs(2));
            let active = controller(&cluster, voters).expect("a leader");
            spoil(cluster.disk(active), extension, damage);
            cluster.start(2);
            let all = [&[1, 2], voters].concat();
            wait_for_recovery(&mut cluster, &all);
            assert!(
                newest(cluster.disk(active), "damaged").is_some(),
                "{damage:?} in {extension}"
            );
            cluster.kill(active);
            cluster.start(active);
            wait_for_recovery(&mut cluster, &all);
        }
    }
}

pub(crate) fn open(
    fs: impl FileSystem + 'static,
    settings: &[(&str, &str)],
) -> Result<Quorum, MetadataLogError> {
    let (fs, config, now): (Arc<dyn FileSystem>, _, _) =
        (Arc::new(fs), config(settings), Now::default());
    let opened = open_storage(&fs, &config, None, now.wall, 1).map_err(io::Error::other)?;
    let start = QuorumStart {
        fs,
        directory: "/data".into(),
        directory_id: opened.metadata_id,
        config,
        cluster_id: opened.identity.cluster_id,
        bootstrap: opened.bootstrap,
        broker: None,
        controller: None,
        seed: [1; 32],
    };
    Quorum::open(start, now)
}

pub(crate) fn disk_of_single_node(settings: &[(&str, &str)]) -> MemoryFileSystem {
    let disk = MemoryFileSystem::new();
    let mut node = TestNode::start(Arc::new(disk.clone()), config(settings)).expect("a start");
    node.create_topic("t", 1, &[]);
    node.stop().expect("a clean stop");
    disk
}

#[test]
fn the_only_voter_refuses_every_start_with_a_damaged_log() {
    let _capture = capture();
    let of_log = ALL.map(|it| ("log", it, &[][..])).into_iter();
    for (extension, damage, settings) in
        of_log.chain([("checkpoint", Damage::LastBit, &[SNAPSHOTS][..])])
    {
        let disk = disk_of_single_node(settings);
        spoil(&disk, extension, damage);
        for _ in 0..2 {
            let outcome = open(disk.clone(), &[]).map(drop);
            assert!(
                matches!(outcome, Err(MetadataLogError::OnlyCopyDamaged { .. })),
                "{damage:?}: {outcome:?}"
            );
        }
    }
}

#[test]
fn no_flipped_bit_outside_the_checksums_changes_the_metadata() {
    let _capture = capture();
    for settings in [&[][..], &[SNAPSHOTS]] {
        let disk = disk_of_single_node(settings);
        drop(TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a second epoch"));
        let position =
            |disk| open(disk, &[]).map(|it| it.stored_image().expect("an image").position());
        let whole = position(disk.fork()).expect("a start");
        let path = newest(&disk, "log").expect("a segment");
        let (bytes, mut start) = (disk.read(&path).expect("a file"), 0);
        for batch in ottla_records::batches(&bytes).flatten() {
            for (at, bit) in [
                (0, 128),
                (6, 1),
                (7, 1),
                (7, 2),
                (11, 1),
                (12, 128),
                (15, 1),
                (15, 2),
                (16, 2),
            ] {
                let (disk, mut bytes) = (disk.fork(), bytes.clone());
                bytes[start + at] ^= bit;
                disk.replace(&path, &bytes).expect("a disk");
                match position(disk) {
                    Err(MetadataLogError::OnlyCopyDamaged { .. }) => {}
                    Ok(found) if found == whole => {}
                    other => panic!("bit {bit} of byte {at} in the batch at {start}: {other:?}"),
                }
            }
            start += batch.bytes().len();
        }
    }
}

#[test]
fn the_deletion_of_the_end_mark_confirms_a_loss() {
    let _capture = capture();
    let (disk, mark) = (
        disk_of_single_node(&[]),
        Path::new(LOG).join("ottla.log-end"),
    );
    spoil(&disk, "log", Damage::MiddleBit);
    open(disk.clone(), &[]).map(drop).expect_err("a loss");
    disk.replace(&mark, b"version 2\n").expect("a disk");
    open(disk.clone(), &[])
        .map(drop)
        .expect_err("an unknown version");
    disk.remove_file(&mark).expect("a file");
    assert!(open(disk, &[]).expect("a start").is_sole_voter());
}

#[test]
fn an_unreadable_segment_is_set_aside_whenever_the_power_fails() {
    let _capture = capture();
    let mut cluster = Cluster::combined(3, &[]);
    cluster.kill(1);
    let segment = newest(cluster.disk(1), "log").expect("a segment");
    let bytes = cluster.disk(1).read(&segment).expect("a file");
    let start = |disk: &MemoryFileSystem| {
        let is_bad = disk.read(&segment).is_ok_and(|it| it == bytes).into();
        let fs = Unreadable {
            disk: disk.clone(),
            path: segment.clone(),
            is_bad,
        };
        // With these voters, only the knowledge of its loss keeps the node from leading.
        open(fs, &[("controller.quorum.voters", "1@localhost:9093")])
    };
    enumerate_crashes(
        cluster.disk(1),
        1,
        |disk| drop(start(disk)),
        |disk, _| {
            assert!(!start(disk).expect("a start").is_sole_voter());
            let mut files = disk
                .read_dir(Path::new(LOG))
                .expect("a directory")
                .into_iter();
            assert!(
                files.any(|it| disk.read(&Path::new(LOG).join(it.name)).expect("a file") == bytes)
            );
        },
    );
}

/// A disk on which the reads of one file fail.
#[derive(Debug)]
struct Unreadable {
    disk: MemoryFileSystem,
    path: PathBuf,
    is_bad: AtomicBool,
}

impl FileSystem for Unreadable {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        if path == self.path && self.is_bad.load(Ordering::Relaxed) {
            let failing = self.disk.fork();
            failing.fail_reads(true);
            return failing.open(path, access);
        }
        self.disk.open(path, access)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.is_bad.fetch_and(from != self.path, Ordering::Relaxed);
        self.disk.rename(from, to)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.disk.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.disk.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.disk.metadata(path)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.disk.sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.disk.lock(path)
    }
}
