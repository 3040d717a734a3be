//! Replicas and metadata logs that may be older than what their node has had.

use std::{path::Path, time::Duration};

use ottla_storage::fs::FileSystem;
use ottla_testkit::world::Cluster;

use crate::{OK, capture};

const A_WHILE: Duration = Duration::from_secs(20);

fn restart(cluster: &mut Cluster, id: i32, without: &str) {
    cluster.stop(id);
    cluster
        .disk(id)
        .remove_file(Path::new(without))
        .expect("a file");
    cluster.start(id);
    cluster.run_for(A_WHILE);
}

#[test]
fn without_directory_ids_a_lost_replica_truncates_no_other() {
    let (lines, _guard) = capture();
    for loses_disk in [false, true] {
        let mut cluster = Cluster::with_version(2, "3.6-IV2".parse().unwrap());
        for topic in ["t", "given-up"] {
            cluster.create_topic(topic, &[1, 2], &[]);
            assert_eq!(cluster.produce(topic, &["a"]), OK);
        }
        cluster.stop(2);
        cluster.stop(1);
        for path in ["/data/t-0", "/data/given-up-0"] {
            cluster.disk(1).remove_dir_all(Path::new(path)).unwrap();
        }
        if loses_disk {
            cluster.replace_disk(1);
        }
        cluster.start(1);
        cluster.run_for(A_WHILE);
        lines.check(&["ERROR 2 partitions have no other leader"]);
        let unclean = [("unclean.leader.election.enable", "true")];
        cluster.configure(Some("given-up"), &unclean);
        restart(&mut cluster, 1, "/data/ottla.unconfirmed");
        lines.check(&["ERROR 1 partition has no other leader"]);
        assert_eq!(cluster.produce("given-up", &["b"]), OK);
        cluster.start(2);
        cluster.run_for(A_WHILE);
        assert_eq!(cluster.values(2, "t"), ["a"]);

        cluster.configure(Some("t"), &unclean);
        cluster.stop(1);
        cluster.start(1);
        cluster.wait_until("both are in sync", |it| it.isr("t") == [1, 2]);
        assert_eq!(cluster.values(1, "t"), ["a"]);
    }
}

#[test]
fn a_voter_without_its_other_directories_stands_only_after_it_has_caught_up() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::combined(3, &[("log.dirs", "/data,/b")]);
    cluster.run_for(A_WHILE);
    (1..=3).for_each(|id| cluster.kill(id));
    for id in 1..=3 {
        cluster.disk(id).remove_dir_all(Path::new("/b")).unwrap();
        cluster.start(id);
    }
    cluster.run_for(A_WHILE);
    assert!((1..=3).all(|id| !cluster.node(id).quorum().is_running()));
    lines.check(&["It does not stand for election"]);

    cluster.kill(1);
    cluster
        .disk(1)
        .remove_file(Path::new("/data/ottla.directories"))
        .unwrap();
    cluster.start(1);
    cluster.run_for(A_WHILE);
    cluster.create_topic("t", &[1, 2], &[]);
    cluster.kill(1);
    cluster.wait_until("another voter has elected a leader", |it| {
        it.leader("t") == Some(2)
    });
}

#[test]
fn the_copy_of_a_compacted_replica_survives_a_restart_but_not_its_removal() {
    let (lines, _guard) = capture();
    for is_removed in [false, true] {
        let mut cluster = Cluster::separate(3, 1, &[]);
        cluster.create_topic("t", &[1], &[]);
        assert_eq!(cluster.produce("t", &["a"]), OK);
        let set_policy = |cluster: &mut Cluster, policy| {
            cluster.configure(Some("t"), &[("cleanup.policy", policy)])
        };
        set_policy(&mut cluster, "compact");
        // The move cannot finish without broker 3.
        cluster.stop(3);
        cluster.reassign("t", &[1, 2, 3]);
        cluster.run_for(A_WHILE);
        cluster.stop(2);
        // A compacted topic refuses records without keys.
        set_policy(&mut cluster, "delete");
        assert_eq!(cluster.produce("t", &["b"]), OK);
        set_policy(&mut cluster, "compact");
        if is_removed {
            cluster.reassign("t", &[1]);
            cluster.reassign("t", &[1, 2, 3]);
        }
        lines.take();
        cluster.start(2);
        cluster.wait_until("it is in sync", |it| it.isr("t") == [1, 2]);
        assert_eq!(cluster.values(2, "t"), ["a", "b"]);
        let lines = lines.take();
        let is_discarded = lines.iter().any(|it| it.contains("Copying t-0 again"));
        assert_eq!(is_discarded, is_removed, "{lines:#?}");
    }
}
