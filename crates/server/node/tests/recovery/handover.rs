//! The copies of the records that a change of the leader truncates.

use std::time::Duration;

use ottla_storage::fs::FileSystem;
use ottla_testkit::world::Cluster;

use crate::{OK, capture, dropped_writes::write};

/// The brokers that keep a record which broker 1 has written and broker 3 has fetched, after broker 2 has taken over.
fn keepers(acks: i16, end: fn(&mut Cluster, i32)) -> Vec<i32> {
    let _capture = capture();
    let cluster = &mut Cluster::separate(3, 1, &[("ottla.fast.failover.enable", "false")]);
    cluster.create_topic("t", &[1, 2, 3], &[("ottla.acks.all.sync", "false")]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.run_for(Duration::from_secs(1));
    // Files without a time would count as expired.
    for id in 1..=3 {
        cluster.disk(id).set_now_ms(cluster.node(id).now().wall.0);
    }
    cluster.stall_fetchers(2);
    write(cluster, "tail", acks);
    cluster.wait_until("broker 3 has fetched", |it| it.values(3, "t").len() == 2);
    end(cluster, 1);
    cluster.wait_until("broker 2 leads", |it| it.leader("t") == Some(2));
    cluster.heal();
    cluster.wait_until("broker 3 truncates", |it| it.values(3, "t") == ["a"]);
    cluster.start(1);
    cluster.wait_until("broker 1 truncates", |it| it.values(1, "t") == ["a"]);
    let has_copy = |id: &i32| {
        let files = cluster
            .disk(*id)
            .read_dir("/data/t-0".as_ref())
            .expect("a replica");
        files
            .iter()
            .any(|it| it.name.to_string_lossy().ends_with(".diverged"))
    };
    (1..=3).filter(has_copy).collect()
}

#[test]
fn a_clean_handover_sets_nothing_aside() {
    assert_eq!(keepers(-1, Cluster::stop), [0; 0]);
}

#[test]
fn a_former_leader_keeps_the_records_that_it_has_acknowledged() {
    assert_eq!(keepers(1, Cluster::stop), [1]);
}

#[test]
fn every_replica_keeps_its_tail_after_a_crash_of_the_leader() {
    assert_eq!(keepers(-1, Cluster::kill), [1, 3]);
}
