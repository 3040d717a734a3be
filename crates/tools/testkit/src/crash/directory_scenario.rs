//! A scenario for a log directory: formatting, identity, checkpoints, creation and deletion of partitions, and the
//! clean shutdown file.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
};

use ottla_storage::{
    broker::directory::{
        DirectoryError, Identity, LogDirectory, META_PROPERTIES, OffsetCheckpoint,
        PartitionDirectory, PartitionOffsets, Role, partition_metadata,
    },
    fs::FileSystem,
};
use ottla_types::{BrokerEpoch, BrokerId, Offset, TopicId, TopicPartition, Uuid};

use super::{Disk, DiskFailed, Promises, Scenario, disk::check_untouched};

/// A value on the disk. While it is being replaced, it may be the old one or the new one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Replaceable<T>(Vec<T>);

impl<T: PartialEq> Replaceable<T> {
    pub(super) fn of(value: T) -> Self {
        Self(vec![value])
    }

    /// Begins to replace the value.
    pub(super) fn begin_update(&mut self, value: T) {
        self.0.push(value);
    }

    /// The last replacement is complete.
    pub(super) fn end_update(&mut self) {
        self.0.drain(..self.0.len() - 1);
    }

    /// The last value.
    pub(super) fn latest(self) -> T {
        let mut all = self.0;
        all.pop().expect("invariant: there is always a value")
    }

    /// Whether the disk may have this value.
    pub(super) fn allows(&self, value: &T) -> bool {
        self.0.contains(value)
    }
}

const CHECKPOINTS: [OffsetCheckpoint; 4] = [
    OffsetCheckpoint::RecoveryPoint,
    OffsetCheckpoint::LogStart,
    OffsetCheckpoint::HighWatermark,
    OffsetCheckpoint::Cleaner,
];

#[derive(Clone, Debug)]
pub(super) struct DirectoryPromise {
    cluster: Replaceable<Option<String>>,
    checkpoints: BTreeMap<&'static str, Replaceable<PartitionOffsets>>,
    /// Topic ids of the existing partitions.
    partitions: BTreeMap<TopicPartition, Replaceable<Option<TopicId>>>,
    /// Ids of deleted topics, whose partitions must not reappear.
    deleted_ids: BTreeSet<TopicId>,
    mark: Replaceable<Option<BrokerEpoch>>,
}

impl Default for DirectoryPromise {
    fn default() -> Self {
        let none = |which: OffsetCheckpoint| (which.file_name(), Replaceable::of(BTreeMap::new()));
        Self {
            cluster: Replaceable::of(None),
            checkpoints: CHECKPOINTS.into_iter().map(none).collect(),
            partitions: BTreeMap::new(),
            deleted_ids: BTreeSet::new(),
            mark: Replaceable::of(None),
        }
    }
}

/// The scenario.
#[derive(Debug)]
pub(super) struct DirectoryScenario;

/// Cluster and node in `meta.properties`.
pub(super) fn identity() -> Identity {
    Identity {
        cluster_id: "0Fk0ga06Tb2VoeKiDpcKAg".to_owned(),
        node_id: BrokerId(1),
    }
}

struct OpenDirectory<'a> {
    directory: LogDirectory,
    promises: &'a Promises<DirectoryPromise>,
    unique: u8,
}

impl<'a> OpenDirectory<'a> {
    fn open(
        fs: &Arc<dyn FileSystem>,
        promises: &'a Promises<DirectoryPromise>,
    ) -> Result<Self, DiskFailed> {
        let at = Path::new("/disks/one");
        let mut directory = promises.attempt(|| LogDirectory::open(Arc::clone(fs), at))?;
        let cluster = Some(identity().cluster_id);
        promises.change(|promise| promise.cluster.begin_update(cluster));
        promises.attempt(|| directory.complete(&identity(), Uuid([7; 16])))?;
        promises.change(|promise| {
            promise.cluster.end_update();
            promise.mark.begin_update(None);
        });
        promises.attempt(|| directory.take_clean_shutdown())?;
        promises.change(|promise| promise.mark.end_update());
        promises.attempt(|| directory.finish_deletions())?;
        let open_directory = Self {
            directory,
            promises,
            unique: 0,
        };
        for found in promises
            .attempt(|| open_directory.directory.scan())?
            .partitions
        {
            let owner = promises.attempt(|| partition_metadata::read(&**fs, &found.path))?;
            if found.role == Role::Current && owner.is_none() {
                open_directory
                    .attempt(|directory| directory.mark_stray(&found, Uuid([200; 16])))?;
            }
            if found.role == Role::Current {
                if owner.is_some() {
                    // The first flush of a log does this too.
                    open_directory.attempt(|directory| directory.sync_partition(&found))?;
                }
                let settled = |promise: &mut DirectoryPromise| {
                    promise
                        .partitions
                        .insert(found.partition.clone(), Replaceable::of(owner))
                };
                promises.change(settled);
            }
        }
        Ok(open_directory)
    }

    fn attempt<T>(
        &self,
        call: impl Fn(&LogDirectory) -> Result<T, DirectoryError>,
    ) -> Result<T, DiskFailed> {
        self.promises.attempt(|| call(&self.directory))
    }

    fn write(&self, which: OffsetCheckpoint, offsets: &[(&str, i64)]) -> Result<(), DiskFailed> {
        let offsets: PartitionOffsets = offsets
            .iter()
            .map(|(topic, offset)| (TopicPartition::new(*topic, 0), Offset(*offset)))
            .collect();
        let change = |change: &dyn Fn(&mut Replaceable<PartitionOffsets>)| {
            self.promises.change(|promise| {
                let checkpoint = promise.checkpoints.get_mut(which.file_name());
                change(checkpoint.expect("a checkpoint"));
            });
        };
        change(&|checkpoint| checkpoint.begin_update(offsets.clone()));
        self.attempt(|directory| directory.write_checkpoint(which, &offsets))?;
        change(&Replaceable::end_update);
        Ok(())
    }

    fn begin_update(&self, topic: &str, id: Option<TopicId>) {
        self.promises.change(|promise| {
            let partition = promise.partitions.entry(TopicPartition::new(topic, 0));
            partition
                .or_insert_with(|| Replaceable::of(None))
                .begin_update(id);
        });
    }

    fn end_update(&self, topic: &str) {
        self.promises.change(|promise| {
            let partition = promise.partitions.get_mut(&TopicPartition::new(topic, 0));
            partition.expect("a partition").end_update();
        });
    }

    fn create(&self, topic: &str, id: u8) -> Result<PartitionDirectory, DiskFailed> {
        let id = Uuid([id; 16]);
        self.begin_update(topic, Some(id));
        let partition = TopicPartition::new(topic, 0);
        let made = self.attempt(|directory| directory.create_partition(&partition, id))?;
        self.attempt(|directory| directory.sync_partition(&made))?;
        self.end_update(topic);
        Ok(made)
    }

    fn next_unique(&mut self) -> Uuid {
        self.unique += 1;
        Uuid([self.unique; 16])
    }

    fn delete(
        &mut self,
        directory: &PartitionDirectory,
        id: u8,
    ) -> Result<PartitionDirectory, DiskFailed> {
        let topic = directory.partition.topic.to_string();
        self.begin_update(&topic, None);
        let unique = self.next_unique();
        let marked = self.attempt(|all| all.mark_deleted(directory, unique))?;
        self.end_update(&topic);
        self.promises
            .change(|promise| promise.deleted_ids.insert(Uuid([id; 16])));
        Ok(marked)
    }

    fn mark(&self, epoch: i64) -> Result<(), DiskFailed> {
        let epoch = BrokerEpoch(epoch);
        self.promises
            .change(|promise| promise.mark.begin_update(Some(epoch)));
        self.attempt(|directory| directory.mark_clean_shutdown(epoch))?;
        self.promises.change(|promise| promise.mark.end_update());
        Ok(())
    }

    fn put_files(
        &self,
        fs: &dyn FileSystem,
        directory: &PartitionDirectory,
    ) -> Result<(), DiskFailed> {
        for name in ["00000000000000000000.log", "leader-epoch-checkpoint"] {
            let path = directory.path.join(name);
            self.promises.attempt(|| fs.replace(&path, &[7; 600]))?;
        }
        Ok(())
    }
}

impl Scenario for DirectoryScenario {
    type Promise = DirectoryPromise;

    fn name(&self) -> String {
        "log-directory".to_owned()
    }

    fn run(
        &self,
        fs: Arc<dyn FileSystem>,
        promises: &Promises<DirectoryPromise>,
        first: bool,
    ) -> Result<(), DiskFailed> {
        let mut open_directory = OpenDirectory::open(&fs, promises)?;
        if !first {
            open_directory.write(OffsetCheckpoint::RecoveryPoint, &[("later", 9)])?;
            return open_directory.mark(9);
        }
        let orders = open_directory.create("orders", 1)?;
        open_directory.put_files(&*fs, &orders)?;
        open_directory.write(OffsetCheckpoint::RecoveryPoint, &[("orders", 5)])?;
        open_directory.write(OffsetCheckpoint::LogStart, &[("orders", 2)])?;
        open_directory.write(OffsetCheckpoint::HighWatermark, &[("orders", 6)])?;
        let deleted = open_directory.delete(&orders, 1)?;
        let orders = open_directory.create("orders", 2)?;
        open_directory.put_files(&*fs, &orders)?;
        open_directory.attempt(|directory| directory.remove(&deleted))?;
        open_directory.write(OffsetCheckpoint::Cleaner, &[("orders", 1), ("payments", 3)])?;
        let payments = open_directory.create("payments", 3)?;
        open_directory.write(
            OffsetCheckpoint::RecoveryPoint,
            &[("orders", 7), ("payments", 8)],
        )?;
        open_directory.mark(4)?;
        drop(open_directory);

        let mut open_directory = OpenDirectory::open(&fs, promises)?;
        open_directory.begin_update("payments", None);
        let unique = open_directory.next_unique();
        open_directory.attempt(|directory| directory.mark_stray(&payments, unique))?;
        open_directory.end_update("payments");
        let unique = open_directory.next_unique();
        let moved = TopicPartition::new("moved", 0);
        let future = open_directory
            .attempt(|all| all.create_future_partition(&moved, Uuid([4; 16]), unique))?;
        open_directory.attempt(|directory| directory.sync_partition(&future))?;
        open_directory.put_files(&*fs, &future)?;
        open_directory.begin_update("moved", Some(Uuid([4; 16])));
        let moved = open_directory.attempt(|directory| directory.promote_future(&future))?;
        open_directory.end_update("moved");
        open_directory.write(OffsetCheckpoint::HighWatermark, &[("moved", 3)])?;
        open_directory.delete(&moved, 4)?;
        open_directory.delete(&orders, 2)?;
        open_directory.attempt(LogDirectory::finish_deletions)?;
        open_directory.create("orders", 5)?;
        open_directory.mark(5)
    }

    fn check(&self, disk: &Disk, promise: &DirectoryPromise) {
        let fs = disk.file_system();
        check_directory(&fs, promise);
        let again = disk.fork();
        let directory = LogDirectory::open(again.file_system(), Path::new("/disks/one"));
        let directory = directory.expect("opened again");
        assert_eq!(directory.take_clean_shutdown().expect("no mark"), None);
        directory.finish_deletions().expect("nothing to remove");
        check_untouched(disk.memory(), again.memory());
    }
}

/// Opens the log directory, and compares its content with the promise.
fn check_directory(fs: &Arc<dyn FileSystem>, promise: &DirectoryPromise) {
    let directory = LogDirectory::open(Arc::clone(fs), Path::new("/disks/one"));
    let directory = directory.unwrap_or_else(|error| panic!("opening: {error}"));
    let cluster = directory.meta_properties();
    let cluster = cluster.and_then(|properties| properties.cluster_id.clone());
    assert!(
        promise.cluster.allows(&cluster),
        "{META_PROPERTIES} names cluster {cluster:?}, not one of {:?}",
        promise.cluster
    );
    let mark = directory.take_clean_shutdown().expect("a mark, or none");
    assert!(
        promise.mark.allows(&mark),
        "the clean shutdown file has {mark:?}, not {:?}",
        promise.mark
    );
    for which in CHECKPOINTS {
        let name = which.file_name();
        let found = directory.read_checkpoint(which);
        let found = found.unwrap_or_else(|error| panic!("{error}"));
        let allowed = &promise.checkpoints[name];
        assert!(allowed.allows(&found), "{name}: {found:?}, not {allowed:?}");
    }
    directory.finish_deletions().expect("removed");
    let scan = directory.scan().expect("a list");
    assert!(scan.unknown.is_empty(), "{:?}", scan.unknown);
    let mut current = BTreeMap::new();
    for found in scan.partitions {
        let id = partition_metadata::read(&**fs, &found.path);
        let id = id.unwrap_or_else(|error| panic!("{error}"));
        assert_ne!(found.role, Role::Deleted, "{found:?}");
        if found.role == Role::Current && id.is_some() {
            assert!(
                !promise.deleted_ids.contains(&id.unwrap_or_default()),
                "{found:?}"
            );
            current.insert(found.partition, id);
        }
    }
    for (partition, allowed) in &promise.partitions {
        let found = current.get(partition).copied().flatten();
        assert!(
            allowed.allows(&found),
            "{partition}: {found:?}, not {allowed:?}"
        );
    }
}
