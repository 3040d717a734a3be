use ottla_protocol::broker::deleted_topics::Action;
use ottla_types::extensions::files::LAST_CHANGE;

use super::*;
use crate::undelete;

const SETTINGS: [(&str, &str); 2] = [("metadata.log.dir", METADATA), ("log.dirs", "/data")];
const A_WHILE: Duration = Duration::from_secs(15);

fn wait_for_nodes(cluster: &mut Cluster, ids: &[i32]) {
    ids.iter().for_each(|id| cluster.start(*id));
    cluster.wait_until("the nodes serve", |it| {
        ids.iter()
            .all(|id| it.world.machines[place_of(*id)].is_running())
    });
}

fn refusal(cluster: &mut Cluster, id: i32) -> String {
    cluster.start(id);
    cluster.run_for(A_WHILE);
    cluster.take_refusal(id).expect("a refusal")
}

/// Two brokers and a controller, with a copy of their disks from before the retention of `t` was lifted.
fn changed(settings: &[(&str, &str)]) -> (Cluster, Vec<MemoryFileSystem>) {
    let mut cluster = Cluster::separate(2, 1, &[&SETTINGS, settings].concat());
    cluster.create_topic(
        "t",
        &[1],
        &[("retention.ms", "1000"), ("internal.segment.bytes", "100")],
    );
    cluster.create_topic("safe", &[1], &[]);
    cluster.stop(3);
    let copies = cluster.copy_disks();
    wait_for_nodes(&mut cluster, &[3]);
    cluster.configure(Some("t"), &[("retention.ms", "-1")]);
    for (topic, value) in [("t", "a"), ("t", "b"), ("t", "c"), ("safe", "d")] {
        assert_eq!(cluster.produce(topic, &[value]), ErrorCode::NONE);
    }
    cluster.run_for(Duration::from_secs(2));
    (cluster, copies)
}

#[test]
fn only_explicit_deletions_work_until_the_settings_are_confirmed() {
    let (mut cluster, copies) = changed(&[]);
    cluster.roll_back(&copies, Extent::AllMetadata);
    // The record of the first broker makes the second one wait too.
    cluster
        .disk(1)
        .remove_file(&Path::new("/data").join(LAST_CHANGE))
        .unwrap();
    wait_for_nodes(&mut cluster, &[3, 2]);
    cluster.kill(2);
    for _ in 0..2 {
        wait_for_nodes(&mut cluster, &[1]);
        cluster.run_for(A_WHILE);
        let problem = cluster.rollback_problem(1).unwrap();
        assert!(problem.contains("would delete records of t."), "{problem}");
        assert_eq!(cluster.values(1, "t"), ["a", "b", "c"]);
        cluster.kill(1);
    }
    wait_for_nodes(&mut cluster, &[1]);
    cluster.delete_records("t", 1);
    cluster.run_for(A_WHILE);
    assert_eq!(
        replicas::find(cluster.node(1), "t", 0)
            .unwrap()
            .log()
            .segment_count(),
        2
    );
    cluster.confirm_settings();
    cluster.wait_until("the expiry", |it| it.values(1, "t").is_empty());
    wait_for_nodes(&mut cluster, &[2]);
    cluster.run_for(A_WHILE);
    assert_eq!([1, 2].map(|id| cluster.rollback_problem(id)), [None, None]);
}

#[test]
fn a_confirmation_covers_the_later_changes_that_a_stopped_broker_knows_of() {
    let (mut cluster, copies) = changed(&[]);
    cluster.stop(1);
    cluster.configure(Some("safe"), &[("retention.ms", "-1")]);
    cluster.run_for(Duration::from_secs(1));
    cluster.roll_back(&copies, Extent::AllMetadata);
    wait_for_nodes(&mut cluster, &[3, 1]);
    assert!(cluster.rollback_problem(1).is_some());
    cluster.confirm_settings();
    wait_for_nodes(&mut cluster, &[2]);
    cluster.run_for(A_WHILE);
    assert_eq!([1, 2].map(|id| cluster.rollback_problem(id)), [None, None]);
}

#[test]
fn a_deleted_topic_does_not_expire_under_older_metadata() {
    let key = "ottla.deleted.topic.retention.ms";
    let mut cluster = Cluster::separate(1, 1, &[&SETTINGS[..], &[(key, "20000")]].concat());
    cluster.create_topic("t", &[1], &[]);
    cluster.produce("t", &["a"]);
    let id = cluster.image().topics().id_of("t").unwrap();
    cluster.change(1, &super::super::requests::delete_topic("t"));
    let copies = cluster.copy_disks();
    cluster.configure(None, &[(key, "1000000000")]);
    cluster.run_for(Duration::from_secs(1));
    cluster.roll_back(&copies, Extent::AllMetadata);
    wait_for_nodes(&mut cluster, &[2]);
    cluster.run_for(4 * A_WHILE);
    wait_for_nodes(&mut cluster, &[1]);
    cluster.run_for(4 * A_WHILE);
    assert!(ottla_metadata::deleted::is_kept(cluster.image(), id));
    assert!(!cluster.node(1).node().directories().kept().is_empty());
    assert!(
        cluster
            .rollback_problem(1)
            .unwrap()
            .contains("records of t.")
    );
    cluster.confirm_settings();
    cluster.wait_until("the expiry", |it| {
        it.node(1).node().directories().kept().is_empty()
    });
}

#[test]
fn a_stopped_broker_does_not_continue_its_log_with_another_history() {
    let (mut cluster, copies) = changed(&[]);
    cluster.roll_back(&copies, Extent::Controllers(1));
    wait_for_nodes(&mut cluster, &[3]);
    cluster.run_for(4 * A_WHILE);
    for _ in 0..2 {
        assert!(refusal(&mut cluster, 1).contains("lacks records of the metadata log"));
    }
    cluster.remove_metadata(1);
    wait_for_nodes(&mut cluster, &[1]);
    assert!(cluster.rollback_problem(1).is_some());
}

#[test]
fn a_stopped_broker_does_not_truncate_the_changes_that_it_saw_committed() {
    let (mut cluster, copies) = changed(&[]);
    cluster.roll_back(&copies, Extent::Controllers(1));
    // In a later epoch, the controller tells the broker where their logs diverge.
    for _ in 0..2 {
        cluster.kill(3);
        wait_for_nodes(&mut cluster, &[3]);
    }
    let directory = Path::new(METADATA).join(METADATA_DIRECTORY);
    let segment = directory.join("00000000000000000000.log");
    let before = cluster.disk(1).read(&segment).unwrap();
    assert!(refusal(&mut cluster, 1).contains("lacks records of the metadata log"));
    assert_eq!(cluster.disk(1).read(&segment).unwrap(), before);
}

#[test]
fn a_follower_catches_up_with_remote_segments_that_the_older_settings_would_delete() {
    let own = [(
        "rlmm.config.remote.log.metadata.topic.replication.factor",
        "1",
    )];
    let settings = [&tiered::SETTINGS[..], &SETTINGS, &own].concat();
    let mut cluster = Cluster::separate(2, 1, &settings);
    cluster.world.stop_observing();
    let old = [
        ("internal.segment.bytes", "100"),
        ("local.retention.ms", "500"),
        ("remote.log.delete.on.disable", "true"),
        ("min.insync.replicas", "1"),
    ];
    cluster.create_topic("t", &[1], &old);
    cluster.create_topic("tiered", &[1], &[("remote.storage.enable", "true")]);
    cluster.run_for(A_WHILE);
    let copies = cluster.copy_disks();
    cluster.configure(Some("t"), &[("remote.storage.enable", "true")]);
    for value in ["a", "b", "c"] {
        assert_eq!(cluster.produce("t", &[value]), ErrorCode::NONE);
    }
    let local_start = |it: &Cluster, id| {
        replicas::find(it.node(id), "t", 0).map(|it| it.log().tiering().local_start_offset().0)
    };
    cluster.wait_until("the local retention", |it| local_start(it, 1) >= Some(2));
    cluster.run_for(A_WHILE);
    cluster.roll_back(&copies, Extent::AllMetadata);
    wait_for_nodes(&mut cluster, &[3, 1, 2]);
    cluster.reassign("t", &[1, 2]);
    cluster.wait_until("the follower is in sync", |it| it.isr("t").len() == 2);
    assert!(cluster.rollback_problem(1).is_some());
    let follower = replicas::find(cluster.node(2), "t", 0).unwrap();
    assert_eq!(follower.log().log_start_offset().0, 0);
}

#[test]
fn a_replica_that_is_newer_than_its_deletion_waits_for_an_undelete_or_a_purge() {
    for end in ["undelete", "expiry"] {
        let retention = ("ottla.deleted.topic.retention.ms", "100000");
        let mut cluster = Cluster::separate(1, 1, &[&SETTINGS[..], &[retention]].concat());
        cluster.create_topic("t", &[1], &[]);
        assert_eq!(cluster.produce("t", &["a"]), ErrorCode::NONE);
        let id = cluster.image().topics().id_of("t").unwrap();
        cluster.change(1, &super::super::requests::delete_topic("t"));
        cluster.run_for(Duration::from_secs(1));
        let copies = cluster.copy_disks();
        let act = |cluster: &mut Cluster, action| {
            let response = cluster.ask(1, undelete::VERSION, &undelete::change(id, action));
            assert_eq!(undelete::outcome(&response).error, ErrorCode::NONE);
            cluster.run_for(Duration::from_secs(2));
        };
        let bring_back = |cluster: &mut Cluster, value| {
            let response = cluster.ask(1, undelete::VERSION, &undelete::question(id));
            let kept = undelete::topics(&response).remove(0).copies;
            act(cluster, undelete::lossless("t", kept));
            act(cluster, Action::Open);
            assert_eq!(cluster.produce("t", &[value]), ErrorCode::NONE);
        };
        bring_back(&mut cluster, "b");
        cluster.roll_back(&copies, Extent::AllMetadata);
        wait_for_nodes(&mut cluster, &[2, 1]);
        cluster.run_for(A_WHILE);
        if end == "undelete" {
            bring_back(&mut cluster, "c");
            assert_eq!(cluster.values(1, "t"), ["a", "b", "c"]);
            continue;
        }
        cluster.confirm_settings();
        cluster.run_for(10 * A_WHILE);
        assert!(ottla_metadata::deleted::is_purged(cluster.image(), id));
        let is_erased = |it: &Cluster| it.node(1).node().directories().kept().is_empty();
        assert!(!is_erased(&cluster));
        act(&mut cluster, Action::Purge);
        cluster.wait_until("the purge", is_erased);
    }
}

#[test]
fn a_refusal_lasts_until_the_controller_has_the_records_again() {
    let (mut cluster, copies) = changed(&[]);
    cluster.kill(3);
    let newest = cluster.disk(3).fork();
    cluster.restore_metadata(3, &copies[2]);
    cluster.world.forget_metadata();
    cluster.kill(2);
    cluster.start(3);
    assert!(refusal(&mut cluster, 1).contains("would be truncated"));
    // In a later epoch, the controller's log differs only by its epochs.
    cluster.kill(3);
    cluster.start(3);
    assert!(refusal(&mut cluster, 1).contains("move this node's __cluster_metadata-0"));
    cluster.kill(3);
    cluster.restore_metadata(3, &newest);
    cluster.world.forget_metadata();
    // The broker may have heard of a later epoch than this copy has.
    for _ in 0..2 {
        wait_for_nodes(&mut cluster, &[3]);
        cluster.kill(3);
    }
    wait_for_nodes(&mut cluster, &[3, 1]);
    cluster.run_for(A_WHILE);
    assert_eq!(cluster.rollback_problem(1), None);
    let file = Path::new(METADATA)
        .join(METADATA_DIRECTORY)
        .join("ottla.refused");
    assert!(cluster.disk(1).read(&file).is_err());
}

#[test]
fn a_few_seeds_pass() {
    (1..=3).for_each(|seed| drop(run(seed)));
}
