//! Brokers that have not loaded the catalogue, and replicas that move.

use ottla_storage::fs::FileSystem as _;
use ottla_tiering::{METADATA_TOPIC, SegmentState};

use super::{
    A_WHILE, CATALOGUE_BROKER, FAILS, OK, Operation, SHORT_LOCAL_RETENTION, Script, T,
    check_retriable, size_of,
};
use crate::world::requests;

/// A cluster in which broker 1 leads, and cannot load the catalogue until [`CATALOGUE_BROKER`] starts again.
fn with_unloaded_leader() -> Script {
    let mut script = Script::with_remote_records(&[]);
    script.stop(1);
    script.stop(CATALOGUE_BROKER);
    script.start_and_wait(1);
    script.elect(T, 1);
    assert!(!script.status(1).is_catalogue_loaded);
    script
}

/// KAFKA-15181: reads were answered from metadata that was not fully loaded.
#[test]
fn remote_reads_wait_until_the_catalogue_is_loaded() {
    let mut script = with_unloaded_leader();
    script.check_outage(T);
    // A search by time, the largest timestamp, and the last uploaded offset.
    for timestamp in [0, -3, -5] {
        check_retriable(script.list_offset(T, timestamp).unwrap_err());
    }
    let local = script.fetch(T, 8);
    assert!(local.error_code == OK && size_of(&local) > 0, "{local:?}");

    script.start_and_wait(CATALOGUE_BROKER);
    script.check_readable_from(T, 0);
    assert_eq!(script.list_offset(T, 0), Ok(0));
}

/// KAFKA-15260: uploads and retention ran on metadata that was not fully loaded.
#[test]
fn a_leader_uploads_and_deletes_nothing_until_the_catalogue_is_loaded() {
    let mut script = with_unloaded_leader();
    script.write(T, 4);
    script.run_for(A_WHILE);
    assert_eq!(script.starts(1, T), Some((0, 8)));
    assert_eq!(script.called_for(Operation::Copy), [0, 2, 4, 6]);

    script.start_and_wait(CATALOGUE_BROKER);
    script.wait_for_local_start(T, 12);
    assert_eq!(script.called_for(Operation::Copy), [0, 2, 4, 6, 8, 10]);
    assert_eq!(script.called_for(Operation::Delete), [0; 0]);
    script.check_readable_from(T, 0);
}

/// KAFKA-16105: a broker that got a replica again lacked the metadata from the time without it.
#[test]
fn a_replica_that_returns_to_a_broker_knows_all_uploads() {
    let mut script = Script::with_remote_records(&[]);
    for (replica, local_start) in [(3, 12), (1, 16)] {
        script.reassign(T, &[replica]);
        script.until("the replica has moved", |it| it.isr(T) == [replica]);
        script.write(T, 4);
        script.wait_for_local_start(T, local_start);
        script.check_readable_from(T, 0);
    }
    assert_eq!(
        script.called_for(Operation::Copy),
        [0, 2, 4, 6, 8, 10, 12, 14]
    );
    assert!(script.segments(T, SegmentState::DeleteStarted).is_empty());
}

/// KAFKA-16711: after a move between log directories, the highest remote offset was lost and local retention stopped.
#[test]
fn tiering_goes_on_after_a_move_between_log_directories() {
    let mut script = Script::with_remote_records(&[]);
    for id in [1, 2] {
        let is_in = |it: &Script, path| it.replica(id, T).unwrap().log().dir().starts_with(path);
        let target = if is_in(&script, "/a") { "/b" } else { "/a" };
        script.change(id, &requests::move_replica(T, 0, target));
        script.until("the replica has moved", |it| is_in(it, target));
        assert_eq!(script.starts(id, T), Some((0, 8)));
    }
    script.check_readable_from(T, 0);
    script.write(T, 4);
    script.wait_for_local_start(T, 12);
    assert_eq!(script.called_for(Operation::Copy), [0, 2, 4, 6, 8, 10]);

    script.kill(2);
    script.start_and_wait(2);
    script.elect(T, 2);
    script.check_readable_from(T, 0);
}

#[test]
fn a_new_follower_can_start_after_the_uploaded_segments() {
    for (skips_uploaded, local_start) in [("false", 0), ("true", 8)] {
        let mut script =
            Script::new(&[("follower.fetch.last.tiered.offset.enable", skips_uploaded)]);
        script.create(T, &[1], &[]);
        script.write(T, 9);
        script.until("all is uploaded", |it| it.uploaded(T) == [0, 2, 4, 6]);
        script.reassign(T, &[2]);
        script.until("the replica has moved", |it| it.isr(T) == [2]);
        assert_eq!(script.starts(2, T), Some((0, local_start)));
        script.check_readable_from(T, 0);
    }
}

#[test]
fn a_new_follower_catches_up_with_a_leader_that_deletes_its_segments_quickly() {
    let mut script = Script::with_remote_records(&[]);
    script.force(Operation::Indexes, FAILS);
    script.reassign(T, &[1, 2, 3]);
    script.run_for(A_WHILE);
    script.heal_store();
    for _ in 0..30 {
        script.write(T, 1);
        script.run_for(A_WHILE / 30);
    }
    assert_eq!(script.isr(T), [1, 2, 3]);
}

#[test]
fn a_follower_rejoins_a_leader_whose_empty_log_was_moved() {
    let mut script = Script::new(&[]);
    script.create(T, &[1, 2], &[]);
    script.write(T, 2);
    script.stop(2);
    script.until("broker 2 has left", |it| it.isr(T) == [1]);
    script.delete_records(T, 2);
    for directory in ["/a", "/b"] {
        script.change(1, &requests::move_replica(T, 0, directory));
        script.run_for(A_WHILE);
    }
    script.start_and_wait(2);
    script.until("broker 2 has rejoined", |it| it.isr(T).len() == 2);
    script.write(T, 1);
    script.check_readable_from(T, 2);
}

#[test]
fn a_leader_without_its_epochs_skips_only_offsets_that_the_catalogue_lacks() {
    for start in [0, 4, 8] {
        let mut script = Script::new(&[]);
        script.create(T, &[1], &[SHORT_LOCAL_RETENTION]);
        script.write(T, 9);
        script.wait_for_local_start(T, 8);
        script.delete_records(T, start);
        script.run_for(A_WHILE);
        let directory = script.replica(1, T).unwrap().log().dir().to_owned();
        script.stop(1);
        for path in [
            directory.join("leader-epoch-checkpoint"),
            directory.with_file_name("log-start-offset-checkpoint"),
        ] {
            script.disk(1).remove_file(&path).unwrap();
        }
        script.start_and_wait(1);
        script.run_for(A_WHILE);
        assert_eq!(script.starts(1, T), Some((start, 8)));
        let latest_tiered = script.list_offset(T, -5);
        assert_eq!(latest_tiered.is_ok(), start == 8, "{latest_tiered:?}");

        // An upload without the earlier epochs would pass the loss on to new followers.
        script.write(T, 2);
        script.run_for(A_WHILE);
        assert_eq!(script.uploaded(T).contains(&8), start == 8);
        script.delete_records(T, 8);
        script.until("uploads continue", |it| it.uploaded(T).contains(&8));
    }
}

#[test]
fn uploads_continue_as_soon_as_a_silent_leader_of_the_catalogue_is_replaced() {
    let mut script = Script::new(&[("request.timeout.ms", "30000")]);
    script.reassign(METADATA_TOPIC, &[CATALOGUE_BROKER, 1, 2]);
    script.until("the catalogue is replicated", |it| {
        it.isr(METADATA_TOPIC).len() == 3
    });
    script.create(T, &[1], &[]);
    script.run_for(A_WHILE);
    script.pause(CATALOGUE_BROKER, 20 * A_WHILE);
    script.write(T, 3);
    script.until("another broker leads", |it| {
        it.leader(METADATA_TOPIC) != Some(CATALOGUE_BROKER)
    });
    script.run_for(A_WHILE);
    assert_eq!(script.uploaded(T), [0]);
}
