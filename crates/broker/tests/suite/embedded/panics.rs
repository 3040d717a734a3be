//! Panics in the threads and tasks of a broker, which are injected through its file system.

use std::{
    io::{self, Read as _},
    net::TcpStream,
    path::Path,
    sync::Arc,
};

use ottla_broker::{Broker, Builder, EmbeddedCluster, StartError};
use ottla_client::{Admin, NewTopic};
use ottla_storage::fs::{Access, DirEntry, File, FileSystem, Lock, Metadata, OsFileSystem};
use parking_lot::Mutex;

use super::client::{TOPIC, connector, consume, produce};

/// A file system that panics in the threads whose name has a given prefix.
#[derive(Debug, Default)]
struct Trap(Mutex<Option<&'static str>>);

impl Trap {
    fn arm(&self, thread: Option<&'static str>) {
        *self.0.lock() = thread;
    }

    fn pass(&self) -> OsFileSystem {
        let (thread, armed) = (std::thread::current(), *self.0.lock());
        let name = thread.name().unwrap_or_default();
        assert!(!armed.is_some_and(|it| name.starts_with(it)), "trapped");
        OsFileSystem
    }
}

impl FileSystem for Trap {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        self.pass().open(path, access)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.pass().create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.pass().read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.pass().metadata(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.pass().rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.pass().remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.pass().remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.pass().sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.pass().lock(path)
    }

    fn space(&self, path: &Path) -> io::Result<Option<(u64, u64)>> {
        self.pass().space(path)
    }
}

fn builder() -> (Builder, Arc<Trap>) {
    let trap = Arc::new(Trap::default());
    (
        Broker::builder().file_system(trap.clone()).topic(TOPIC, 1),
        trap,
    )
}

fn assert_trapped(error: &StartError, thread: &str) {
    assert!(matches!(error, StartError::Failed { .. }), "{error}");
    let text = error.to_string();
    assert!(
        text.contains(thread) && text.ends_with("has panicked: trapped"),
        "{text}"
    );
}

/// Makes `thread` panic during `request`. The node must halt, report the panic, and start again with its records.
async fn check(thread: &'static str, request: impl AsyncFnOnce(Admin)) {
    let (builder, trap) = builder();
    let mut kafka: EmbeddedCluster = builder.start().unwrap();
    let client = connector(kafka.bootstrap_servers());
    produce(&client, "before").await;
    let mut idle = TcpStream::connect(kafka.address(1).unwrap()).unwrap();

    trap.arm(Some(thread));
    let request = async {
        request(Admin::new(client.clone())).await;
        std::future::pending::<()>().await;
    };
    tokio::select! {
        () = kafka.node(1).unwrap().failed() => {}
        () = request => {}
    }
    assert!(
        matches!(idle.read(&mut [0]), Ok(0) | Err(_)),
        "it is closed"
    );
    assert_trapped(&kafka.stop_node(1).unwrap_err(), thread);
    assert!(
        !kafka
            .directory()
            .join("node-1/.kafka_cleanshutdown")
            .exists()
    );

    trap.arm(None);
    kafka.start_node(1).unwrap();
    assert_eq!(consume(&client, 1).await, ["before"]);
}

#[tokio::test]
async fn a_panic_in_a_disk_thread_halts_the_node() {
    check("log-creator", async |admin| {
        drop(admin.create_topics(&[NewTopic::new("new")]).await);
    })
    .await;
}

#[tokio::test]
async fn a_panic_in_a_request_halts_the_node() {
    check("connections", async |admin| {
        drop(admin.describe_log_dirs(&[1]).await);
    })
    .await;
}

#[test]
fn a_panic_during_the_start_is_its_error() {
    for thread in ["metadata", "log-creator"] {
        let (builder, trap) = builder();
        trap.arm(Some(thread));
        assert_trapped(&builder.start().unwrap_err(), thread);
    }
}

#[test]
fn a_panic_during_the_stop_is_its_error() {
    let (builder, trap) = builder();
    let mut kafka = builder.start().unwrap();
    let stop = std::thread::Builder::new().name("stopping".to_owned());
    trap.arm(Some("stopping"));
    let stopped = stop.spawn(move || kafka.stop_node(1)).unwrap().join();
    assert_trapped(&stopped.unwrap().unwrap_err(), "stopping");
}
