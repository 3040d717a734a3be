//! The first start on empty directories.

use std::{path::Path, sync::Arc};

use ottla_metadata::{Bootstrap, MetadataVersion, VersionedRecord};
use ottla_node::{FormatError, OpenedStorage, open_storage};
use ottla_protocol::metadata::{FeatureLevelRecord, MetadataRecord};
use ottla_storage::{
    broker::snapshot::{self, Snapshot, SnapshotId},
    fs::{FileSystem, MemoryFileSystem},
};
use ottla_testkit::{TestNode, config};
use ottla_types::WallMs;

use crate::capture;

fn open(disk: &MemoryFileSystem, settings: &[(&str, &str)]) -> Result<OpenedStorage, FormatError> {
    let fs: Arc<dyn FileSystem> = Arc::new(disk.clone());
    open_storage(
        &fs,
        &config(settings),
        Some("MkU3OEVBNTcwNTJENDM2Qg"),
        WallMs(0),
        1,
    )
}

#[test]
fn only_a_controller_that_names_no_other_creates_a_quorum() {
    let _capture = capture();
    for (roles, listeners, servers, starts, creates_quorum) in [
        ("controller", "CONTROLLER://a:1", "a:1", true, true),
        ("controller", "CONTROLLER://a:1", "a:1,b:1", false, false),
        ("controller", "CONTROLLER://b:1", "a:1", false, false),
        (
            "controller",
            "CONTROLLER://127.0.0.2:1",
            "127.0.0.1:1",
            false,
            false,
        ),
        ("broker", "PLAINTEXT://b:2", "a:1", true, false),
    ] {
        let disk = MemoryFileSystem::new();
        let settings = [
            ("process.roles", roles),
            ("node.id", "1"),
            ("controller.listener.names", "CONTROLLER"),
            ("listeners", listeners),
            ("controller.quorum.bootstrap.servers", servers),
            ("log.dirs", "/data"),
        ];
        let opened = open(&disk, &settings);
        let has_voters = disk
            .read_dir(Path::new("/data/__cluster_metadata-0"))
            .is_ok();
        assert_eq!(
            (opened.is_ok(), has_voters),
            (starts, creates_quorum),
            "{settings:?}: {opened:?}"
        );
    }
}

#[test]
fn a_separate_metadata_directory_stays_locked() {
    let _capture = capture();
    let disk = MemoryFileSystem::new();
    let _first =
        open(&disk, &[("log.dirs", "/a"), ("metadata.log.dir", "/meta")]).expect("a start");
    let second = open(&disk, &[("log.dirs", "/b"), ("metadata.log.dir", "/meta")]);
    assert!(
        second
            .expect_err("a lock")
            .to_string()
            .contains("Failed to acquire lock")
    );
}

/// Apache Kafka 4.4 formats a directory in this way, but without `bootstrap.checkpoint`.
#[test]
fn bootstrap_records_in_the_first_snapshot_take_precedence() {
    let _capture = capture();
    let disk = MemoryFileSystem::new();
    let default = open(&disk, &[]).expect("a start").bootstrap;
    assert_eq!(default.metadata_version(), MetadataVersion::DEFAULT);
    assert_eq!(open(&disk, &[]).expect("a start").bootstrap, default);

    let write = |records| {
        let content = Snapshot {
            last_contained_timestamp: WallMs(0),
            controls: Vec::new(),
            records,
        };
        let id = SnapshotId::BOOTSTRAP;
        let bytes = snapshot::encode(id, WallMs(0), &content).expect("a snapshot");
        let log = Path::new("/data/__cluster_metadata-0");
        disk.create_dir_all(log).expect("a directory");
        snapshot::write(&disk, log, id, &bytes).expect("a file");
    };
    let formatted = Bootstrap::for_version(MetadataVersion::LATEST);
    let records = formatted.records().iter();
    write(records.map(|it| it.encode().expect("a record")).collect());
    assert_eq!(open(&disk, &[]).expect("a start").bootstrap, formatted);

    write(vec![vec![1, 99, 0]]);
    let refused = open(&disk, &[]).map(drop);
    assert!(
        matches!(refused, Err(FormatError::BootstrapRecords { .. })),
        "{refused:?}"
    );
}

/// Replaces `bootstrap.checkpoint` with one of another `metadata.version`.
fn write_level(disk: &MemoryFileSystem, feature_level: i16) {
    let record = MetadataRecord::FeatureLevelRecord(FeatureLevelRecord {
        name: MetadataVersion::FEATURE.into(),
        feature_level,
        ..FeatureLevelRecord::default()
    });
    let records = vec![VersionedRecord::new(record, 0).encode().expect("a record")];
    snapshot::write_bootstrap(disk, Path::new("/data"), records, WallMs(0)).expect("a file");
}

#[test]
fn an_unsupported_bootstrap_level_stops_only_a_node_that_may_need_it() {
    let _capture = capture();
    for level in [1, i16::MAX] {
        let disk = MemoryFileSystem::new();
        open(&disk, &[]).expect("a format");
        write_level(&disk, level);
        let refused = open(&disk, &[]).map(drop);
        assert!(
            matches!(refused, Err(FormatError::BootstrapRecords { .. })),
            "{refused:?}"
        );

        let broker = [
            ("process.roles", "broker"),
            ("node.id", "1"),
            ("controller.listener.names", "CONTROLLER"),
            ("controller.quorum.voters", "2@a:1"),
            ("log.dirs", "/data"),
        ];
        let disk = MemoryFileSystem::new();
        open(&disk, &broker).expect("a format");
        write_level(&disk, level);
        open(&disk, &broker).expect("a start of a broker");

        let disk = MemoryFileSystem::new();
        let start = || TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start");
        let mut node = start();
        node.create_topic("t", 1, &[]);
        node.stop().expect("a stop");
        write_level(&disk, level);
        // Apache Kafka does not write this file.
        let mark = Path::new("/data/__cluster_metadata-0/ottla.log-end");
        disk.remove_file(mark).expect("a mark");
        assert!(start().node().image().topics().by_name("t").is_some());
    }
}
