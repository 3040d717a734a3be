//! A simulated cluster with an older `metadata.version`.

use std::{path::Path, sync::Arc};

use ottla_metadata::{Bootstrap, MetadataVersion};
use ottla_storage::{broker::snapshot, fs::FileSystem};
use ottla_types::WallMs;

use super::{Cluster, Machine, World, layout::Layout};
use crate::test_node::CLUSTER;

impl Cluster {
    /// Like [`Self::separate`] with one controller, which is formatted with `version`.
    ///
    /// # Panics
    /// When the nodes do not start.
    #[must_use]
    pub fn with_version(brokers: usize, version: MetadataVersion) -> Self {
        let world = World::idle(1, Layout::separate(brokers, 1).configs(&[]), None, None);
        let controller = &world.machines[brokers];
        let disk: Arc<dyn FileSystem> = Arc::new(controller.disk.clone());
        ottla_node::open_storage(&disk, &controller.config, Some(CLUSTER), WallMs(0), 0)
            .expect("a format");
        let bootstrap = Bootstrap::for_version(version);
        let records = bootstrap
            .records()
            .iter()
            .map(|it| it.encode().expect("a record"));
        snapshot::write_bootstrap(&*disk, Path::new("/data"), records.collect(), WallMs(0))
            .expect("a file");
        let mut cluster = Self { world };
        cluster.wait_until("all nodes serve", |it| {
            it.world.machines.iter().all(Machine::is_running)
        });
        cluster
    }
}
