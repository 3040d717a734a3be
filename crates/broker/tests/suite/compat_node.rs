//! Uses `ottla_node` by the names of commit 06610d8, as a program of that time does.
#![expect(deprecated, reason = "tests the deprecated names")]

use std::{path::Path, sync::Arc};

use ottla_config::BrokerConfig;
use ottla_metadata::{Image, RegisterBroker, supported_features};
use ottla_node::{
    Directories, MetadataLogError, Output, Quorum, QuorumStart, open_storage,
    quorum_state::{self, Form::WithVoters},
};
use ottla_storage::fs::FileSystem;
use ottla_testkit::{TestNode, Volumes, batch, config};
use ottla_types::{BrokerEpoch, BrokerId, Now, Uuid};

fn one_disk() -> BrokerConfig {
    config(&[("log.dirs", "/a"), ("metadata.log.dir", "/meta")])
}

fn start() -> (Volumes, TestNode) {
    let disks = Volumes::new(&["/meta", "/a"]);
    let node = TestNode::start(Arc::new(disks.clone()), one_disk()).unwrap();
    (disks, node)
}

/// A node with the files of a deleted topic.
fn start_with_deleted_topic() -> (Volumes, TestNode) {
    let (disks, mut node) = start();
    node.create_topic("gone", 1, &[]);
    node.delete_topic("gone");
    assert!(has_deleted_topic(&disks));
    (disks, node)
}

fn has_deleted_topic(disks: &Volumes) -> bool {
    let entries = disks.read_dir(Path::new("/a")).unwrap();
    entries
        .iter()
        .any(|entry| entry.name.to_string_lossy().starts_with("gone-0"))
}

/// The disks of a stopped node with the topic `t`.
fn stopped() -> (Arc<dyn FileSystem>, Now) {
    let (disks, mut node) = start();
    node.create_topic("t", 1, &[]);
    let now = node.now();
    node.stop().unwrap();
    (Arc::new(disks), now)
}

#[test]
fn logs_that_lacked_space_are_made_later() {
    let (disks, mut test) = start();
    let disk = disks.disk("/a");
    disk.limit_space(Some(disk.space_used()));
    test.create_topic("late", 2, &[]);
    let node = test.node();
    assert!(node.has_unmade());

    disk.limit_space(None);
    assert!(node.make_unmade(test.now(), &mut Vec::new()).is_empty());
    assert!(!node.has_unmade());
    assert_eq!(node.all_partitions().len(), 2);
}

#[test]
fn the_node_and_its_directories_remove_doomed_partitions() {
    let (disks, test) = start_with_deleted_topic();
    test.node()
        .remove_doomed(test.now(), &mut Vec::new())
        .unwrap();
    assert!(!has_deleted_topic(&disks));

    let (disks, test) = start_with_deleted_topic();
    test.node().directories().remove_doomed().unwrap();
    assert!(!has_deleted_topic(&disks));
}

#[test]
fn the_failure_of_a_disk_is_followed() {
    let (disks, test) = start_with_deleted_topic();
    disks.unplug("/a");
    test.node().directories().remove_doomed().unwrap_err();
    let mut out = Vec::new();
    test.node().follow_failures(test.now(), &mut out);
    assert!(matches!(out[..], [Output::DirectoryFailed(_)]), "{out:?}");
}

#[test]
fn index_entries_are_shown() {
    let (_, mut test) = start();
    test.create_topic("t", 1, &[]);
    // Each is longer than the interval between index entries.
    for _ in 0..3 {
        test.produce("t", 0, batch(test.now().wall, &[&"v".repeat(5000)], None));
    }
    let (node, mut out) = (test.node(), Vec::new());
    let partition = node.all_partitions().pop().unwrap();
    // Leaves an entry in memory, since the node does not know of this append.
    let record = ottla_storage::RecordDraft::new(test.now().wall, None, Some(b"v"));
    partition.log().append(test.now(), &[record]).unwrap();
    assert!(partition.log().has_hidden_index_entries());
    node.show_index_entries(test.now(), &partition, &mut out)
        .unwrap();
    assert!(!partition.log().has_hidden_index_entries());
}

#[test]
fn strays_are_set_aside() {
    let ((fs, now), config) = (stopped(), one_disk());
    let opened = open_storage(&fs, &config, None, now.wall, 1).unwrap();
    let directories = Directories::new(fs, opened.directories, Vec::new(), &config, 1).unwrap();
    let strays = directories.set_strays_aside(&Image::default(), config.identity.node_id);
    let strays = strays.unwrap();
    assert_eq!(strays.len(), 1);
    assert!(strays[0].to_str().unwrap().ends_with("-stray"));
}

#[test]
fn a_broker_has_left_after_its_shutdown() {
    let ((fs, now), config) = (stopped(), one_disk());
    let opened = open_storage(&fs, &config, None, now.wall, 1).unwrap();
    let cluster_id = opened.identity.cluster_id;
    let broker = RegisterBroker {
        cluster_id: cluster_id.clone(),
        broker: config.identity.node_id,
        incarnation_id: Uuid([1; 16]),
        listeners: Vec::new(),
        features: supported_features(),
        rack: None,
        log_dirs: Vec::new(),
        previous_broker_epoch: BrokerEpoch::NONE,
    };
    let start = QuorumStart {
        fs: Arc::clone(&fs),
        directory: "/meta".into(),
        directory_id: opened.metadata_id,
        config,
        cluster_id,
        bootstrap: opened.bootstrap,
        broker: Some(broker),
        controller: None,
        seed: [1; 32],
    };
    let mut quorum = Quorum::open(start, now).unwrap();
    assert!(!quorum.has_left());
    quorum.shut_down(now);
    assert!(quorum.has_left());
}

#[test]
fn the_quorum_state_is_stored_in_a_form() {
    let (fs, _) = stopped();
    let path = Path::new("/meta/__cluster_metadata-0/quorum-state");
    let state = quorum_state::load(&*fs, path).unwrap();
    quorum_state::store(&*fs, path, &state, &WithVoters(vec![BrokerId(7)])).unwrap();
    let text = String::from_utf8(fs.read(path).unwrap()).unwrap();
    assert!(text.contains(r#""voterId":7"#), "{text}");

    let error = MetadataLogError::ManyVoters(vec![BrokerId(7)]);
    assert!(error.to_string().contains("several voters"));
}
