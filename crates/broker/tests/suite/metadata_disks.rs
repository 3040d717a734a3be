//! The health of disks that DescribeLogDirs does not list.

use std::{io, path::Path, sync::Arc};

use ottla_advisor::health::Monitor;
use ottla_broker::{AdminDefaults, Broker, Options};
use ottla_client::{Admin, ClientConfig};
use ottla_config::Sources;
use ottla_storage::{
    broker::OpenFiles,
    fs::{Access, DirEntry, File, FileSystem, Lock, Metadata, OsFileSystem},
};
use ottla_test_wait as wait;

/// A file system on which the directories named `metadata` have 1% free.
#[derive(Debug)]
struct NearlyFull(OsFileSystem);

impl FileSystem for NearlyFull {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        self.0.open(path, access)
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

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.0.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.remove_dir_all(path)
    }

    fn sync_dir(&self, _path: &Path) -> io::Result<()> {
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.0.lock(path)
    }

    fn space(&self, path: &Path) -> io::Result<Option<(u64, u64)>> {
        let free = if path.ends_with("metadata") { 1 } else { 50 };
        Ok(Some((100 << 30, free << 30)))
    }

    fn open_files(&self) -> &OpenFiles {
        self.0.open_files()
    }
}

fn start(home: &Path, settings: &str) -> Broker {
    let pairs = settings.split(' ').map(|it| it.split_once('=').unwrap());
    let mut overrides =
        Vec::from_iter(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())));
    for (key, name) in [("log.dirs", "data"), ("metadata.log.dir", "metadata")] {
        overrides.push((key.to_owned(), home.join(name).display().to_string()));
    }
    let sources = Sources {
        overrides,
        ..Sources::default()
    };
    let options = Options {
        config: sources.load().unwrap().config,
        cluster_id: Some("q1Sh-9_ISia_zwGINzRvyQ".to_owned()),
        loggers: Arc::default(),
    };
    Broker::start_with(
        Arc::new(NearlyFull(OsFileSystem)),
        options,
        &AdminDefaults::default(),
        || false,
    )
    .unwrap()
}

#[test]
fn health_covers_the_metadata_disks_of_a_controller_and_of_a_broker() {
    let home = tempfile::tempdir().unwrap();
    let controller = start(
        &home.path().join("9"),
        "process.roles=controller node.id=9 controller.listener.names=CONTROLLER \
         listeners=CONTROLLER://127.0.0.1:0 controller.quorum.voters=9@127.0.0.1:0",
    );
    let settings = format!(
        "process.roles=broker node.id=1 controller.listener.names=CONTROLLER listeners=PLAINTEXT://127.0.0.1:0 \
         controller.quorum.voters=9@{}",
        controller.addresses()[0].1
    );
    let broker = start(&home.path().join("1"), &settings);
    let admin = Admin::new(ClientConfig::new(&broker.addresses()[0].1.to_string()).unwrap());
    wait::retry(|| {
        let text = broker
            .runtime()
            .block_on(Monitor::new(&admin).check())
            .to_string();
        let parts = [
            "Degraded: ",
            "log of node 1",
            "log of node 9",
            "nearly full",
        ];
        parts
            .iter()
            .all(|it| text.contains(it))
            .then_some(())
            .ok_or(text)
    });
}
