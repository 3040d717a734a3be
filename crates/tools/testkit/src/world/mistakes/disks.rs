//! The disks of a machine, and the ways to mount and configure them.
//!
//! One file system in memory holds them all. For the mount point `/a`, `/disk/a` is the node's own disk and `/point/a`
//! the directory that it hides. `/foreign` has the disks of others.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    fmt,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    path::Path,
};

use ottla_config::BrokerConfig;
use ottla_storage::{
    broker::directory::{Identity, LOCK, META_PROPERTIES, MetaProperties},
    fs::{FileSystem, MemoryFileSystem},
};
use ottla_types::{BrokerId, Uuid};

use super::{
    Setup,
    mounts::{Accepts, Mounts},
};
use crate::{test_node::CLUSTER, world::layout::Layout};

/// The thing that a node finds at one of its mount points.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Disk {
    Own,
    /// Every call fails.
    Missing,
    /// The mount point itself, which is empty at first.
    Unmounted,
    ReadOnly,
    OfOtherNode,
    OfOtherCluster,
    /// The node's own disk with this index.
    Swapped(usize),
    /// The disk is in place, but not in `log.dirs`.
    LeftOut,
}

/// The disks of one node, in the order of [`Setup::disks`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Arrangement(pub(super) Vec<Disk>);

impl Arrangement {
    pub(super) fn right(setup: &Setup) -> Self {
        Self(vec![Disk::Own; setup.disks.len()])
    }

    /// Every arrangement, the right one first.
    pub(super) fn all(setup: &Setup) -> Vec<Self> {
        use Disk::{LeftOut, Missing, OfOtherCluster, OfOtherNode, Own, ReadOnly, Unmounted};
        let count = setup.disks.len();
        let mut all = vec![Vec::new()];
        for _ in 0..count {
            let disks = [
                Own,
                Missing,
                Unmounted,
                ReadOnly,
                OfOtherNode,
                OfOtherCluster,
            ];
            let extend = |front: &Vec<Disk>| disks.map(|disk| [front, &[disk][..]].concat());
            all = all.iter().flat_map(extend).collect();
        }
        for second in 1..count {
            for first in 0..second {
                let mut swapped = vec![Own; count];
                (swapped[first], swapped[second]) = (Disk::Swapped(second), Disk::Swapped(first));
                all.push(swapped);
            }
        }
        all.push([vec![Own; count - 1], vec![LeftOut]].concat());
        all.into_iter().map(Self).collect()
    }

    /// Whether the node can use any of its own disks.
    pub(super) fn has_own_disk(&self) -> bool {
        self.0
            .iter()
            .any(|it| matches!(it, Disk::Own | Disk::Swapped(_)))
    }

    pub(super) fn mounts(&self, setup: &Setup) -> Mounts {
        let mut mounts = Mounts::default();
        for (path, disk) in setup.disks.iter().zip(&self.0) {
            let (source, accepts) = match disk {
                Disk::Own | Disk::LeftOut => (own(path), Accepts::Everything),
                Disk::Missing => (own(path), Accepts::Nothing),
                Disk::ReadOnly => (own(path), Accepts::Reads),
                Disk::Unmounted => (point(path), Accepts::Everything),
                Disk::OfOtherNode => (format!("{FOREIGN}/node{path}"), Accepts::Everything),
                Disk::OfOtherCluster => (format!("{FOREIGN}/cluster{path}"), Accepts::Everything),
                Disk::Swapped(other) => (own(setup.disks[*other]), Accepts::Everything),
            };
            mounts.add(path, &source, accepts);
        }
        mounts
    }

    pub(super) fn config(&self, setup: &Setup, place: usize) -> BrokerConfig {
        let disks = setup
            .disks
            .iter()
            .zip(&self.0)
            .skip(setup.has_metadata_disk.into());
        let listed = disks.filter(|(_, disk)| **disk != Disk::LeftOut);
        let listed: Vec<&str> = listed.map(|(path, _)| *path).collect();
        config(
            setup,
            place,
            &listed.join(","),
            setup.disks[0],
            self.has_own_disk(),
        )
    }
}

impl fmt::Display for Arrangement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.0)
    }
}

pub(super) const FOREIGN: &str = "/foreign";

/// The directory that holds the disk for a mount point.
pub(super) fn own(path: &str) -> String {
    format!("/disk{path}")
}

/// The directory that holds the files under a mount point.
pub(super) fn point(path: &str) -> String {
    format!("/point{path}")
}

/// The configuration of the node with the index `place`.
pub(super) fn config(
    setup: &Setup,
    place: usize,
    log_dirs: &str,
    metadata_dir: &str,
    may_format: bool,
) -> BrokerConfig {
    thread_local! {
        /// Loading a configuration takes longer than a start that is refused.
        static LOADED: RefCell<BTreeMap<String, Vec<BrokerConfig>>> = RefCell::default();
    }
    let settings = [
        ("log.dirs", log_dirs),
        ("metadata.log.dir", metadata_dir),
        (
            "ottla.storage.auto.format",
            if may_format { "true" } else { "false" },
        ),
        ("ottla.journal.bytes", "1"),
        ("metadata.max.idle.interval.ms", "0"),
        // A crashed broker can register again once its session has expired.
        ("broker.session.timeout.ms", "2000"),
        ("broker.heartbeat.interval.ms", "500"),
    ];
    LOADED.with_borrow_mut(|loaded| {
        let entry = loaded.entry(format!("{} {settings:?}", setup.nodes));
        entry.or_insert_with(|| Layout::combined(setup.nodes).configs(&settings))[place].clone()
    })
}

/// The files of a machine before its first start: formatted disks, empty mount points and foreign disks.
pub(super) fn new_machine(setup: &Setup, place: usize) -> MemoryFileSystem {
    let disk = MemoryFileSystem::new();
    for path in setup.disks {
        disk.create_dir_all(Path::new(&point(path)))
            .expect("a directory");
        format(&disk, &own(path), CLUSTER, place);
        format(&disk, &format!("{FOREIGN}/node{path}"), CLUSTER, place + 1);
        format(
            &disk,
            &format!("{FOREIGN}/cluster{path}"),
            "q1Sh-9_ISia_zwGINzRvyQ",
            place,
        );
    }
    disk
}

/// Writes `meta.properties`, as `storage format` does for a static quorum with the default features.
pub(super) fn format(disk: &MemoryFileSystem, directory: &str, cluster: &str, place: usize) {
    let identity = Identity {
        cluster_id: cluster.to_owned(),
        node_id: BrokerId(i32::try_from(place + 1).expect("a small cluster")),
    };
    let mut hasher = DefaultHasher::new();
    (directory, place).hash(&mut hasher);
    let id = Uuid((u128::from(hasher.finish()) << 64 | 1).to_be_bytes());
    let directory = Path::new(directory);
    disk.create_dir_all(directory).expect("a directory");
    let text = MetaProperties::new(&identity, id).encode();
    disk.replace(&directory.join(META_PROPERTIES), text.as_bytes())
        .expect("a file");
    disk.sync_all();
}

pub(super) fn has_file(disk: &MemoryFileSystem, directory: &str, name: &str) -> bool {
    disk.metadata(&Path::new(directory).join(name)).is_ok()
}

/// Whether a mount point has a partition or a metadata log.
pub(super) fn has_logs(disk: &MemoryFileSystem, directory: &str) -> bool {
    let entries = disk.read_dir(Path::new(directory)).expect("a directory");
    entries.iter().any(|entry| entry.metadata.is_dir)
}

/// A hash of the names and contents of all files below a directory, except the lock files.
pub(super) fn fingerprint(disk: &MemoryFileSystem, directory: &str) -> u64 {
    fn add(disk: &MemoryFileSystem, directory: &Path, hasher: &mut DefaultHasher) {
        let entries = disk.read_dir(directory).expect("a directory");
        for entry in entries.iter().filter(|entry| entry.name != LOCK) {
            let path = directory.join(&entry.name);
            path.hash(hasher);
            if entry.metadata.is_dir {
                add(disk, &path, hasher);
            } else {
                disk.read(&path).expect("a file").hash(hasher);
            }
        }
    }
    let mut hasher = DefaultHasher::new();
    add(disk, Path::new(directory), &mut hasher);
    hasher.finish()
}
