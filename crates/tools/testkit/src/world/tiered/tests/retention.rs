//! The log start, total retention, and the deletion of objects.

use std::time::Duration;

use ottla_tiering::SegmentState;

use super::{A_WHILE, CATALOGUE_BROKER, FAILS, Operation, Plan, SHORT_LOCAL_RETENTION, Script, T};
use crate::world::{requests, tiered::HOUR};

/// KAFKA-20732: a new leader counted the bytes that are both local and remote twice.
#[test]
fn a_new_leader_deletes_nothing_that_fits_the_retention_size() {
    let mut script = Script::new(&[]);
    script.create(T, &[1, 2], &[("retention.bytes", "5000")]);
    script.write(T, 9);
    script.until("all is uploaded", |it| it.uploaded(T) == [0, 2, 4, 6]);
    script.elect(T, 2);
    script.run_for(A_WHILE);

    // The next leader loads the catalogue only after its election.
    script.stop(1);
    script.stop(CATALOGUE_BROKER);
    script.start_and_wait(1);
    script.elect(T, 1);
    script.run_for(A_WHILE);
    script.start_and_wait(CATALOGUE_BROKER);
    script.until("it is loaded", |it| it.status(1).is_catalogue_loaded);
    script.run_for(A_WHILE);
    assert_eq!(script.called_for(Operation::Delete), [0; 0]);
    script.check_readable_from(T, 0);

    script.write(T, 4);
    script.until("retention applies", |it| it.uploaded(T) == [2, 4, 6, 8, 10]);
    script.check_readable_from(T, 2);
}

/// KAFKA-15351: the log start jumped to the local start after a restart.
#[test]
fn a_restart_keeps_a_log_start_before_the_first_local_segment() {
    let mut script = Script::with_remote_records(&[]);
    let ends: [fn(&mut Script, i32); 3] = [
        |it, id| it.stop(id),
        |it, id| it.kill(id),
        Script::cut_power,
    ];
    for (end, id) in ends.into_iter().zip([1, 2, 1]) {
        end(&mut script, id);
        script.start_and_wait(id);
        assert_eq!(script.starts(id, T), Some((0, 8)));
        script.elect(T, id);
        script.check_readable_from(T, 0);
    }
}

/// KAFKA-16146: a log start in the remote range was not checkpointed.
#[test]
fn a_log_start_inside_a_remote_segment_survives_a_power_cut_of_all_replicas() {
    let mut script = Script::with_remote_records(&[]);
    script.delete_records(T, 3);
    script.until("the first segment is gone", |it| it.stored() == 3);
    // A checkpoint is written every five seconds.
    script.run_for(Duration::from_secs(5));
    script.cut_power(1);
    script.cut_power(2);
    script.start(1);
    script.start_and_wait(2);
    script.until("both are in sync", |it| {
        it.isr(T) == [1, 2] && it.starts(1, T).is_some()
    });
    assert_eq!(
        [script.starts(1, T), script.starts(2, T)],
        [Some((3, 8)); 2]
    );
    script.check_readable_from(T, 3);
}

/// KAFKA-15352: objects were deleted before the log start had moved.
#[test]
fn objects_are_deleted_only_after_all_replicas_have_the_new_log_start() {
    let mut script = Script::with_remote_records(&[]);
    script.stall_fetchers(2);
    script.configure(Some(T), &[("retention.bytes", "2500")]);
    script.until("the leader's start moves", |it| {
        it.starts(1, T) == Some((4, 8))
    });
    script.run_for(A_WHILE);
    assert_eq!(script.starts(2, T), Some((0, 8)));
    assert_eq!(script.called_for(Operation::Delete), [0; 0]);

    script.heal();
    script.until("a deletion begins", |it| {
        !it.calls(Operation::Delete).is_empty()
    });
    assert_eq!(script.starts(2, T), Some((4, 8)));
    script.until("both segments are gone", |it| it.stored() == 2);
    script.check_readable_from(T, 4);
}

/// KAFKA-17062: abandoned uploads counted as data, so retention deleted too much.
#[test]
fn abandoned_uploads_do_not_count_towards_the_retention_size() {
    let mut script = Script::with_remote_records(&[]);
    script.configure(Some(T), &[("retention.bytes", "5000")]);
    script.force(Operation::Delete, FAILS);
    let time = Duration::from_millis(5);
    script.force(
        Operation::Copy,
        Plan::Unconfirmed {
            error: time,
            effect: time,
        },
    );
    script.write(T, 2);
    script.until("three uploads are abandoned", |it| it.stored() >= 4 + 3);
    script.run_for(A_WHILE);
    assert_eq!(script.starts(1, T), Some((0, 8)));

    script.heal_store();
    script.until("only finished uploads have objects", |it| {
        it.uploaded(T) == [0, 2, 4, 6, 8] && it.stored() == 5
    });
    script.check_readable_from(T, 0);
}

/// A cluster in which broker 2 has taken over and uploaded offsets 0 and 1, while broker 1 still uploads them.
fn with_overtaken_upload() -> Script {
    let mut script = Script::new(&[]);
    script.create(T, &[1, 2], &[]);
    script.force(Operation::Copy, Plan::Succeeds(3 * A_WHILE));
    script.write(T, 3);
    script.until("it begins", |it| !it.calls(Operation::Copy).is_empty());
    script.heal_store();
    script.elect(T, 2);
    script.until("the new leader has uploaded", |it| it.uploaded(T) == [0]);
    assert_eq!(script.segments(T, SegmentState::CopyStarted).len(), 1);
    script
}

#[test]
fn a_new_leader_lets_the_upload_of_its_predecessor_finish() {
    let mut script = with_overtaken_upload();
    script.until("both are finished", |it| it.uploaded(T) == [0, 0]);
    script.world.advance_wall_clocks(HOUR);
    script.run_for(A_WHILE);
    assert_eq!(script.called_for(Operation::Delete), [0; 0]);
}

#[test]
fn the_upload_of_a_dead_broker_is_deleted_after_an_hour() {
    let mut script = with_overtaken_upload();
    script.kill(1);
    script.until("the upload has reached the store", |it| it.stored() == 2);
    script.world.advance_wall_clocks(HOUR * 9 / 10);
    script.run_for(A_WHILE);
    assert_eq!(script.called_for(Operation::Delete), [0; 0]);

    script.world.advance_wall_clocks(HOUR / 10);
    script.until("its objects are gone", |it| it.stored() == 1);
    assert_eq!(script.uploaded(T), [0]);
}

/// KAFKA-17428: a failed deletion was not tried again.
#[test]
fn failed_deletions_are_repeated_also_by_the_next_leader() {
    let mut script = Script::with_remote_records(&[]);
    script.force(Operation::Delete, FAILS);
    script.delete_records(T, 2);
    script.until("it is repeated", |it| {
        it.calls(Operation::Delete).len() >= 2
    });
    assert_eq!(script.segments(T, SegmentState::DeleteStarted).len(), 1);

    script.stop(1);
    script.heal_store();
    script.until("the deletion is finished", |it| {
        it.segments(T, SegmentState::DeleteStarted).is_empty()
    });
    assert_eq!(script.stored(), 3);
}

#[test]
fn the_objects_of_a_topic_that_is_deleted_in_an_outage_are_removed_after_it() {
    let mut script = Script::with_remote_records(&[]);
    script.force(Operation::Delete, FAILS);
    script.change(1, &requests::delete_topic(T));
    script.until("a deletion fails", |it| {
        !it.calls(Operation::Delete).is_empty()
    });
    // No process that has seen the topic is left, and another topic has its name.
    (1..=3).for_each(|id| script.kill(id));
    (1..=3).for_each(|id| script.start_and_wait(id));
    script.create(T, &[1, 2], &[SHORT_LOCAL_RETENTION]);
    script.write(T, 3);
    script.wait_for_local_start(T, 2);
    assert_eq!(script.stored(), 4 + 1);

    script.heal_store();
    script.until("the old objects are gone", |it| it.stored() == 1);
    script.check_readable_from(T, 0);
}

#[test]
fn a_replica_that_has_missed_a_time_without_tiering_serves_from_its_own_start() {
    let mut script = Script::with_remote_records(&[]);
    script.stop(2);
    let off = [
        ("remote.log.delete.on.disable", "true"),
        ("remote.storage.enable", "false"),
    ];
    script.configure(Some(T), &off);
    script.until("the objects are gone", |it| it.stored() == 0);
    script.configure(Some(T), &[("remote.storage.enable", "true")]);
    script.stop(1);
    script.start_and_wait(2);
    script.start_and_wait(1);
    script.elect(T, 2);
    script.until("the start is known", |it| it.starts(2, T) == Some((8, 8)));
    script.check_readable_from(T, 8);
}

#[test]
fn local_deletions_that_fill_the_journal_are_not_taken_for_a_full_disk() {
    let mut script = Script::new(&[("ottla.journal.bytes", "1")]);
    script.create(T, &[1, 2], &[]);
    script.write(T, 161);
    script.until("all is uploaded", |it| it.uploaded(T).len() == 80);
    script.write(T, 1);
    let before = script.partition(T).clone();
    script.configure(Some(T), &[("local.retention.bytes", "1000")]);
    script.wait_for_local_start(T, 160);
    assert_eq!(*script.partition(T), before);
}

const DAY: (&str, &str) = ("ottla.deleted.topic.retention.ms", "86400000");

#[test]
fn a_retention_that_was_shortened_while_the_replicas_were_down_applies_at_once() {
    let mut script = Script::with_remote_records(&[DAY]);
    script.stop(2);
    script.stop(1);
    script.configure(Some(T), &[("retention.bytes", "2500")]);
    script.start_and_wait(1);
    script.start_and_wait(2);
    script.write(T, 2);
    script.until("retention applies", |it| it.uploaded(T) == [6, 8]);
}

/// The metadata has no times of changes here, as under Apache Kafka's controllers.
#[test]
fn a_retention_that_is_shorter_after_a_start_waits_for_a_change_or_a_day() {
    let ends: [fn(&mut Script); 2] = [
        |it| it.configure(Some(T), &[("retention.bytes", "2499")]),
        |it| it.configure(None, &[("ottla.deleted.topic.retention.ms", "1000")]),
    ];
    for end_hold in ends {
        let mut script = Script::with_remote_records(&[DAY]);
        let shorter = Script::new(&[DAY, ("log.retention.bytes", "2500")]);
        script.stop(2);
        script.stop(1);
        for id in [1, 2] {
            let config = shorter.world.machines[super::place_of(id)].config.clone();
            script.world.machines[super::place_of(id)].config = config;
            script.start_and_wait(id);
        }
        script.until("the hold is reported", |it| {
            let mut problems = it
                .status(1)
                .partitions
                .into_iter()
                .filter_map(|it| it.problem);
            problems.any(|it| it.contains("It was retention.ms=-1 and retention.bytes=-1"))
        });
        script.write(T, 2);
        script.wait_for_local_start(T, 10);
        script.elect(T, 2);
        script.run_for(A_WHILE);
        script.check_readable_from(T, 0);

        end_hold(&mut script);
        script.until("retention applies", |it| it.uploaded(T) == [6, 8]);
    }
}
