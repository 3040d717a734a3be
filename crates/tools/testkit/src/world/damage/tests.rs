//! Scripted faults, with the checks of a damage run.

use std::path::Path;

use ottla_storage::fs::FileSystem as _;

use super::{
    files::{self, JOURNAL, Stored},
    harm::Harm,
    stage::{BROKERS, Exit, Setup, Stage},
    writer::Write,
};
use crate::world::{clients::TOPIC, requests};

const COMBINED: Setup = Setup {
    controllers: 0,
    partitions: 1,
    replicas: BROKERS.len(),
    min_isr: 2,
    has_journal: false,
    has_transactions: false,
    is_compacted: false,
    segment_bytes: 1 << 20,
    scrub_interval_ms: 1_000,
};
const SEPARATE: Setup = Setup {
    controllers: 1,
    min_isr: 1,
    ..COMBINED
};

/// A cluster with twelve batches in each partition.
fn filled(setup: Setup) -> Stage {
    let mut stage = Stage::new(1, setup, None);
    stage.write(12);
    stage
}

/// Damages the batch with this number in the first partition.
fn damage(stage: &mut Stage, id: i32, number: usize, harm: fn(&Stored) -> Harm) {
    let batch = &files::stored_batches(stage.cluster.disk(id), &files::directory(0))[number];
    stage.apply(id, &batch.path, harm(batch));
}

fn flip(batch: &Stored) -> Harm {
    Harm::FlippedBit(batch.bytes.end - 2)
}

fn cut(batch: &Stored) -> Harm {
    Harm::Shortened(batch.bytes.start)
}

/// Starts broker 3 last, which by Kafka's rules makes it the last member of the ISR.
fn restart_and_check(stage: &mut Stage) {
    stage.start(&[1, 2]);
    stage.run_for(2_000);
    stage.start(&[3]);
    stage.check_recovery();
}

#[test]
fn a_damaged_replica_does_not_erase_the_others_after_all_have_crashed() {
    let mut stage = filled(COMBINED);
    stage.end(&BROKERS, Exit::PowerCut);
    damage(&mut stage, 3, 1, flip);
    restart_and_check(&mut stage);
}

#[test]
fn a_replica_that_ends_at_an_earlier_batch_does_not_erase_the_others() {
    let mut stage = filled(COMBINED);
    stage.end(&BROKERS, Exit::PowerCut);
    damage(&mut stage, 3, 4, cut);
    restart_and_check(&mut stage);
}

#[test]
fn a_replica_with_a_damaged_journal_does_not_erase_the_others() {
    let mut stage = filled(Setup {
        has_journal: true,
        ..COMBINED
    });
    stage.end(&BROKERS, Exit::PowerCut);
    let commits = files::journal_commits(&stage.cluster.disk(3).read(Path::new(JOURNAL)).unwrap());
    stage.apply(3, Path::new(JOURNAL), Harm::FlippedBit(commits[3].end - 1));
    // The segment has none of the bytes that were synced only in the journal.
    damage(&mut stage, 3, 0, |it| Harm::Shortened(it.bytes.end));
    restart_and_check(&mut stage);
}

#[test]
fn two_of_three_nodes_serve_after_a_power_cut() {
    let mut stage = filled(Setup {
        partitions: 3,
        ..COMBINED
    });
    stage.end(&BROKERS, Exit::PowerCut);
    stage.lose(3);
    stage.start(&[1, 2]);
    stage.check_recovery();
}

#[test]
fn followers_keep_fetching_when_syncing_is_switched_on() {
    filled(COMBINED).switch_sync();
}

#[test]
fn a_former_leader_copies_the_records_before_its_old_log_start() {
    let mut stage = filled(SEPARATE);
    let common_end = stage.partitions[0].expected.end();
    stage.end(&[2, 3], Exit::Stop);
    stage.write(8);
    stage.delete_records(0, common_end + 6);
    stage.end(&[1], Exit::Stop);
    stage.start(&[2]);
    stage
        .cluster
        .change(2, &requests::elect_unclean_leader(TOPIC, 0));
    let lost = stage.give_up(0, common_end);
    stage.write(12);
    stage.start(&[1, 3]);
    stage.check_recovery();
    stage.check_set_aside(1, 0, &lost);

    // The stored log start is lowered too.
    stage.end(&[1], Exit::PowerCut);
    stage.start(&[1]);
    stage.check_recovery();
}

#[test]
fn records_that_only_late_replicas_have_are_set_aside() {
    let mut stage = filled(SEPARATE);
    stage.tear_an_end();
    assert!(
        stage
            .into_report()
            .counts
            .contains_key("records that were set aside")
    );
}

#[test]
fn a_failed_read_of_the_leader_is_healed_without_a_scan() {
    let mut stage = filled(Setup {
        scrub_interval_ms: 1 << 30,
        ..COMBINED
    });
    damage(&mut stage, 1, 0, |_| Harm::UnreadableSector(0));
    assert_eq!(stage.read(1, 0, 0, 1), Ok(false));
    stage.run_for(3_000);
    assert_eq!(stage.read(stage.leader(0).unwrap(), 0, 0, 1), Ok(true));
    stage.check_recovery();
}

#[test]
fn replicas_that_are_damaged_in_different_batches_heal_each_other() {
    for crashes in [false, true] {
        let mut stage = filled(COMBINED);
        for (id, number) in [(1, 2), (2, 5), (3, 8)] {
            damage(&mut stage, id, number, flip);
        }
        if crashes {
            stage.end(&BROKERS, Exit::Kill);
            stage.start(&BROKERS);
        }
        stage.check_recovery();
    }
}

#[test]
fn a_leader_that_was_replaced_during_its_pause_acknowledges_nothing() {
    let mut stage = filled(SEPARATE);
    stage.pause_the_leader();
    assert_ne!(stage.leader(0), Some(1));
    stage.check_recovery();
}

#[test]
fn deleted_records_stay_deleted_after_a_power_cut() {
    let mut stage = filled(COMBINED);
    stage.delete_records(0, 9);
    stage.end(&BROKERS, Exit::PowerCut);
    stage.start(&BROKERS);
    stage.check_recovery();
}

#[test]
fn a_tombstone_stays_until_an_absent_replica_has_it() {
    let mut stage = filled(Setup {
        is_compacted: true,
        segment_bytes: 1024,
        ..SEPARATE
    });
    stage.compact_without_a_replica();
    stage.check_recovery();
    stage.keeps_writing = true;
    stage.wait_until("the tombstone stays for ever", |it| {
        let mut values = BROKERS.iter().flat_map(|id| it.cluster.values(*id, TOPIC));
        values.all(|it| !it.is_empty())
    });
}

#[test]
fn a_follower_that_cannot_sync_shows_it_in_its_metrics() {
    let mut stage = filled(Setup {
        segment_bytes: 1024,
        ..SEPARATE
    });
    let failing = |stage: &Stage| {
        let node = stage.cluster.node(3);
        node.node().metrics(node.now()).failing_fetches
    };
    stage.cluster.world.machines[2].has_bad_disk = true;
    stage
        .cluster
        .disk(3)
        .fail_directory_syncs(Some(&files::directory(0)));
    stage.write(12);
    assert_eq!(stage.cluster.isr(TOPIC), [1, 2]);
    stage.wait_until("the follower reports no failure", |it| failing(it) == 1);
    stage.cluster.disk(3).fail_directory_syncs(None);
    stage.check_recovery();
    assert_eq!(failing(&stage), 0);
}

#[test]
#[should_panic(expected = "D1: records-0")]
fn the_loss_of_every_copy_of_a_record_is_found() {
    let mut stage = filled(COMBINED);
    stage.end(&BROKERS, Exit::Kill);
    for id in BROKERS {
        damage(&mut stage, id, 11, cut);
    }
    stage.start(&BROKERS);
    stage.write_one(Write::Plain);
}

#[test]
fn an_end_that_is_only_in_a_quarantined_file_is_restored_before_the_election() {
    let mut stage = filled(COMBINED);
    stage.end(&BROKERS, Exit::Kill);
    damage(&mut stage, 1, 9, cut);
    damage(&mut stage, 2, 10, cut);
    damage(&mut stage, 3, 2, flip);
    restart_and_check(&mut stage);
}

#[test]
fn a_wrong_offset_length_or_epoch_in_the_last_batch_of_the_last_leader_is_healed() {
    let harms: [fn(&Stored) -> Harm; 3] = [
        |it| Harm::FlippedBit(it.bytes.start + 6),
        |it| Harm::FlippedBit(it.bytes.start + 10),
        |it| Harm::FlippedBit(it.bytes.start + 14),
    ];
    for harm in harms {
        for exit in [Exit::Stop, Exit::Kill] {
            let mut stage = filled(SEPARATE);
            stage.end(&[2, 3], Exit::Stop);
            stage.end(&[1], exit);
            damage(&mut stage, 1, 11, harm);
            stage.start(&BROKERS);
            stage.check_recovery();
        }
    }
}

#[test]
fn a_leader_is_repaired_from_the_quarantined_files_of_its_followers() {
    for is_compacted in [false, true] {
        let mut stage = filled(Setup {
            is_compacted,
            has_transactions: true,
            ..SEPARATE
        });
        stage.end(&[2, 3], Exit::Kill);
        damage(&mut stage, 1, 8, |it| Harm::ZeroedSector(it.bytes.start));
        damage(&mut stage, 2, 0, flip);
        damage(&mut stage, 3, 0, flip);
        stage.start(&[2, 3]);
        stage.check_recovery();
    }
}

#[test]
fn a_closed_segment_that_has_lost_its_last_batches_is_healed() {
    for is_compacted in [false, true] {
        for exit in [Exit::Stop, Exit::Kill] {
            let mut stage = filled(Setup {
                is_compacted,
                has_transactions: true,
                segment_bytes: 1024,
                ..SEPARATE
            });
            stage.end(&[3, 2, 1], exit);
            damage(&mut stage, 1, 1, cut);
            stage.keeps_reading = true;
            stage.start(&BROKERS);
            stage.check_recovery();
        }
    }
}

/// Deletes all files of the segment with this number in the first partition. Returns the base offset of the next one.
fn remove_segment(stage: &Stage, id: i32, number: usize) -> i64 {
    let disk = stage.cluster.disk(id);
    let segments = files::list(disk, &files::directory(0), "log");
    for extension in ["log", "index", "timeindex", "txnindex", "snapshot"] {
        let path = segments[number].with_extension(extension);
        if disk.metadata(&path).is_ok() {
            disk.remove_file(&path).unwrap();
        }
    }
    let next = segments[number + 1].file_stem().unwrap();
    next.to_str().unwrap().parse().unwrap()
}

#[test]
fn a_missing_segment_of_the_last_leader_is_copied_from_the_other_replicas() {
    for (number, is_compacted, exit) in [
        (0, false, Exit::Kill),
        (1, false, Exit::Stop),
        (0, true, Exit::Stop),
        (1, true, Exit::Kill),
    ] {
        let mut stage = filled(Setup {
            is_compacted,
            has_transactions: true,
            segment_bytes: 1024,
            ..SEPARATE
        });
        stage.write(12);
        stage.end(&[3, 2, 1], exit);
        remove_segment(&stage, 1, number);
        stage.keeps_reading = true;
        stage.start(&BROKERS);
        stage.check_recovery();
    }
}

#[test]
fn readers_pass_first_segments_that_no_replica_has_until_one_gets_them_back() {
    let mut stage = filled(Setup {
        segment_bytes: 1024,
        ..SEPARATE
    });
    stage.write(12);
    stage.end(&[3, 2, 1], Exit::Stop);
    let first = files::list(stage.cluster.disk(3), &files::directory(0), "log").remove(0);
    let saved = stage.cluster.disk(3).read(&first).unwrap();
    // Broker 1 also lacks the second segment, which the others can give it.
    remove_segment(&stage, 1, 1);
    let starts = BROKERS.map(|id| remove_segment(&stage, id, 0));
    let lost = 0..starts.into_iter().min().unwrap();
    stage.partitions[0].expected.lost = vec![lost.clone()];
    stage.start(&BROKERS);
    stage.write(2);
    for id in BROKERS {
        stage.retry(|it| match it.read(id, 0, 0, 4096)? {
            true => Ok(()),
            false => Err(format!("the reader of broker {id} waits")),
        });
    }
    stage.wait_until("no loss is recorded", |it| {
        !it.cluster.losses(TOPIC).is_empty()
    });
    assert_eq!(stage.lost_offsets(0), [lost]);

    stage.cluster.disk(3).replace(&first, &saved).unwrap();
    stage.wait_until("the loss stays", |it| it.cluster.losses(TOPIC).is_empty());
    stage.partitions[0].expected.lost.clear();
    stage.check_recovery();
}

#[test]
fn a_leader_whose_files_are_deleted_hands_over_and_copies_them_again() {
    for is_whole_directory in [false, true] {
        let mut stage = filled(Setup {
            has_transactions: true,
            segment_bytes: 1024,
            ..SEPARATE
        });
        stage.write(12);
        let (disk, directory) = (stage.cluster.disk(1), files::directory(0));
        if is_whole_directory {
            disk.remove_dir_all(&directory).unwrap();
        }
        for path in files::list(disk, &directory, "log") {
            disk.remove_file(&path).unwrap();
        }
        stage.keeps_writing = true;
        stage.run_for(6_000);
        stage.check_recovery();
        assert_eq!(stage.cluster.losses(TOPIC), []);
    }
}

#[test]
fn a_restored_segment_brings_its_open_transaction_back() {
    let mut stage = filled(Setup {
        replicas: 1,
        ..SEPARATE
    });
    stage.write_one(Write::Transactional);
    stage.write_one(Write::Plain);
    stage.end(&[1], Exit::Kill);
    let batch = files::stored_batches(stage.cluster.disk(1), &files::directory(0)).remove(12);
    let intact = stage.cluster.disk(1).read(&batch.path).unwrap();
    damage(&mut stage, 1, 12, flip);
    stage.start(&[1]);
    stage.wait_until("no loss is recorded", |it| {
        !it.cluster.losses(TOPIC).is_empty()
    });
    stage.end(&[1], Exit::Stop);
    stage.cluster.disk(1).replace(&batch.path, &intact).unwrap();
    stage.start(&[1]);
    stage.wait_until("the loss stays", |it| it.cluster.losses(TOPIC).is_empty());
    let log = crate::world::replicas::find(stage.cluster.node(1), TOPIC, 0)
        .unwrap()
        .log();
    assert_eq!(
        log.last_stable_offset(log.log_end_offset()).0,
        batch.offsets.start
    );
}
