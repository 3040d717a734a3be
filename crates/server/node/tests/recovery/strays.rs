//! The directories of replicas that were moved or deleted while their node was down.

use std::{path::Path, sync::Arc};

use ottla_storage::fs::{FileSystem as _, MemoryFileSystem};
use ottla_testkit::{TestNode, batch, config, world::Cluster};

use crate::{
    OK, capture,
    metadata_damage::{disk_of_single_node, wait_for_recovery},
};

/// The directories of `t-0` that are not marked as deleted.
fn kept(disk: &MemoryFileSystem) -> usize {
    let entries = disk.read_dir(Path::new("/data")).expect("a directory");
    let names = entries.iter().map(|it| it.name.to_string_lossy());
    names
        .filter(|it| it.starts_with("t-0") && !it.ends_with("-delete"))
        .count()
}

fn copy(from: &MemoryFileSystem, to: &MemoryFileSystem) {
    let directory = Path::new("/data/t-0");
    to.create_dir_all(directory).expect("a disk");
    for entry in from.read_dir(directory).expect("a directory") {
        let path = directory.join(entry.name);
        to.replace(&path, &from.read(&path).expect("a file"))
            .expect("a disk");
    }
}

#[test]
fn a_moved_replica_is_deleted_unless_it_is_newer_than_the_move() {
    let _capture = capture();
    for newer in [None, Some("epoch"), Some("time")] {
        let mut cluster = Cluster::separate(2, 1, &[]);
        cluster.create_topic("t", &[1, 2], &[]);
        assert_eq!(cluster.produce("t", &["a"]), OK);
        cluster.stop(2);
        cluster.reassign("t", &[1]);
        cluster.wait_until("the replica has moved", |it| {
            it.partition("t").replicas.len() == 1
        });
        let disk = cluster.disk(2);
        if newer == Some("epoch") {
            disk.replace(
                Path::new("/data/t-0/leader-epoch-checkpoint"),
                b"0\n2\n0 0\n9 1\n",
            )
            .expect("a disk");
        } else if newer.is_some() {
            disk.set_now_ms(cluster.node(1).now().wall.0 + 3_600_000);
            copy(&disk.fork(), disk);
        }
        cluster.start(2);
        wait_for_recovery(&mut cluster, &[2, 3]);
        assert_eq!(
            kept(cluster.disk(2)),
            usize::from(newer.is_some()),
            "{newer:?}"
        );
    }
}

#[test]
fn only_the_deletion_of_its_own_topic_deletes_a_directory() {
    let _capture = capture();
    let start = |disk: &MemoryFileSystem| {
        TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start")
    };
    for (is_recreated, is_foreign) in [(false, false), (true, false), (false, true), (true, true)] {
        let disk = disk_of_single_node(&[]);
        let mut node = start(&disk);
        assert_eq!(
            node.produce("t", 0, batch(node.now().wall, &["a"], None))
                .error_code,
            OK
        );
        let before = disk.fork();
        assert_eq!(node.delete_topic("t"), OK);
        if is_recreated {
            node.create_topic("t", 1, &[]);
        }
        node.stop().expect("a clean stop");
        copy(&before, &disk);
        if is_foreign {
            let text = b"version: 0\ntopic_id: MkU3OEVBNTcwNTJENDM2Qg";
            disk.replace(Path::new("/data/t-0/partition.metadata"), text)
                .expect("a disk");
        }
        let _node = start(&disk);
        assert_eq!(
            kept(&disk),
            usize::from(is_recreated) + usize::from(is_foreign)
        );
    }
}
