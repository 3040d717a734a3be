//! The verdict on tiered storage.

use ottla_types::PartitionIndex;

use super::*;
use crate::tiering::{BackupReport, METADATA_TOPIC, PartitionReport, TieringReport};

fn tiered() -> Observations {
    let mut seen = cluster();
    for id in 1..=3 {
        seen.broker(id).tiering = Ok(Some(TieringReport::default()));
        let report = seen.report(id);
        (report.is_enabled, report.is_catalogue_loaded) = (true, true);
        (report.led_partitions, report.remote_bytes) = (1, 1 << 20);
    }
    let partitions = &mut seen.topology().partitions;
    partitions.iter_mut().for_each(|it| it.is_tiered = true);
    seen
}

impl Observations {
    fn report(&mut self, id: i32) -> &mut TieringReport {
        self.broker(id).tiering.as_mut().unwrap().as_mut().unwrap()
    }

    fn row(&self) -> (Status, String) {
        let mut checks = self.health().checks.into_iter();
        let row = checks.find(|it| it.check == Check::Tiering).unwrap();
        (row.status, row.detail)
    }
}

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

#[test]
fn a_cluster_without_tiered_storage_needs_no_reports() {
    let mut seen = cluster();
    assert_eq!(seen.row(), (Status::Healthy, "not in use".to_owned()));
    seen.kill(3);
    assert_eq!(seen.row().0, Status::Healthy);
    seen.topology().omission = Some(forbidden());
    assert_eq!(seen.row(), (Status::Unknown, "not checked".to_owned()));
    for id in [1, 2] {
        seen.broker(id).tiering = Ok(Some(TieringReport::default()));
    }
    assert_eq!(seen.row().0, Status::Healthy);
}

#[test]
fn a_broker_without_a_report_is_not_checked() {
    let unknown = "Unknown: tiering could not be checked.";
    let mut by_setting = cluster();
    by_setting.topology().partitions[0].is_tiered = true;
    let mut by_topic = cluster();
    by_topic.topology().partitions[0].id = TopicPartition::new(METADATA_TOPIC, 0);
    for seen in [by_setting, by_topic] {
        let text = seen.expect(unknown, &[]);
        assert_contains(&text, "on brokers 1, 2 and 3: only Ottla reports");
        assert_eq!(seen.health().can_stop(1).answer, Answer::Yes);
    }
    for answer in [Ok(None), Err(forbidden())] {
        let mut mixed = tiered();
        mixed.broker(2).tiering = answer;
        assert_contains(&mixed.expect(unknown, &[]), "not checked on broker 2");
    }
    let mut seen = tiered();
    seen.kill(3);
    assert_eq!(seen.row().0, Status::Unknown);
}

#[test]
fn an_offline_partition_is_not_taken_for_an_empty_one() {
    let mut seen = tiered();
    seen.topology().partitions[0].metadata.leader = -1;
    let (status, detail) = seen.row();
    assert_eq!(status, Status::Unknown);
    assert_contains(&detail, "not counting 1 offline partition");
}

#[test]
fn short_failures_and_waits_are_normal() {
    let mut seen = tiered();
    seen.report(1).store_failure = Some((seconds(2), "503".to_owned()));
    seen.report(2).oldest_call = Some(seconds(9));
    seen.expect("Healthy.", &[]);
    assert_eq!(seen.row().1, "3 tiered partitions with 3 MiB in the bucket");
}

#[test]
fn a_failing_store_is_named_before_the_uploads_that_it_delays() {
    let mut seen = tiered();
    seen.report(1).store_failure = Some((seconds(30), "timeout".to_owned()));
    seen.report(2).store_failure = Some((seconds(600), "403\nforged".to_owned()));
    seen.report(2).oldest_call = Some(seconds(20));
    seen.report(3).oldest_call = Some(seconds(20));
    let mut late = PartitionReport::new("t".into(), PartitionIndex(1));
    (late.is_upload_overdue, late.upload_lag) = (true, Some(seconds(540)));
    seen.report(2).partitions = vec![late];
    seen.report(2).overdue_partitions = 4;
    let text = seen.expect(
        "Degraded: the object store fails for brokers 1 and 2.",
        &[Cause::StoreFailing, Cause::StoreSlow, Cause::UploadOverdue],
    );
    assert_contains(&text, r"for 10 min, last with: 403\nforged.");
    assert_contains(&text, "is slow for broker 3.");
    assert_contains(
        &text,
        "4 partitions are overdue. Records have waited for up to 9 min in t-1.",
    );
}

#[test]
fn each_fault_of_a_report_has_its_cause() {
    type Fault = fn(&mut TieringReport);
    let faults: [(Fault, Cause, &str); 7] = [
        (
            |it| *it = TieringReport::default(),
            Cause::TieringOff,
            "Set ottla.tiering.url",
        ),
        (
            |it| it.is_catalogue_loaded = false,
            Cause::CatalogueLoading,
            "have a leader",
        ),
        (
            |it| it.catalogue_problem = Some("type 9".to_owned()),
            Cause::CatalogueProblem,
            "type 9.",
        ),
        (
            |it| it.oldest_call = Some(seconds(400)),
            Cause::StoreSlow,
            "6.7 min",
        ),
        // The ACLs hide the partition.
        (
            |it| it.overdue_partitions = 1,
            Cause::UploadOverdue,
            "1 partition are overdue. They",
        ),
        (
            |it| {
                let mut partition = PartitionReport::new("t".into(), PartitionIndex(0));
                partition.problem = Some("a gap".to_owned());
                (it.problem_partitions, it.partitions) = (1, vec![partition]);
            },
            Cause::TieredPartition,
            "t-0 on broker 2: a gap.",
        ),
        (
            |it| {
                let mut backup = BackupReport::default();
                (backup.age, backup.is_overdue) = (Some(seconds(900)), true);
                it.backup = Some(backup);
            },
            Cause::BackupOverdue,
            "15 min old",
        ),
    ];
    for (fault, cause, words) in faults {
        let mut seen = tiered();
        fault(seen.report(2));
        let health = seen.health();
        let found = Vec::from_iter(
            health
                .diagnosis
                .findings
                .iter()
                .map(|it| (it.cause, &*it.nodes)),
        );
        assert_eq!(
            (health.status, found),
            (Status::Degraded, vec![(cause, &[2][..])])
        );
        assert_contains(&health.to_string(), words);
    }
}

#[test]
fn a_missing_object_is_no_failure_of_the_store() {
    let mut seen = tiered();
    seen.report(1).store_failure = Some((seconds(30), "Reads fail: t-1".to_owned()));
    seen.report(1).is_object_fault = true;
    let headline = "Degraded: broker 1 cannot use an object in the store.";
    let text = seen.expect(headline, &[Cause::ObjectFault]);
    assert_contains(&text, "Reads fail: t-1. The store answers");
}

#[test]
fn topics_that_are_being_restored_are_not_healthy() {
    let mut seen = cluster();
    let partitions = &mut seen.topology().partitions;
    partitions
        .iter_mut()
        .for_each(|it| it.is_being_restored = true);
    let headline = "Degraded: 1 topic is being restored and refuses writes.";
    assert_contains(&seen.expect(headline, &[Cause::Restoring]), "writes: t. If");
}

#[test]
fn a_fresh_backup_shows_its_problem_and_the_topics_that_it_lacks() {
    let (mut seen, mut backup) = (tiered(), BackupReport::default());
    (backup.age, backup.unprotected_topics) = (Some(seconds(3)), 2);
    backup.problem = Some("pruning: 403".to_owned());
    seen.report(2).backup = Some(backup);
    assert_contains(
        &seen.expect("Healthy.", &[Cause::BackupProblem]),
        "pruning: 403.",
    );
    assert_contains(&seen.row().1, "3 s old, and lacks the records of 2 topics");
}

#[test]
fn a_move_to_a_broker_without_the_store_is_not_called_a_copy() {
    let mut seen = tiered();
    let moved = &mut seen.topology().partitions[0];
    (moved.adding, moved.metadata.isr) = (vec![3], vec![1, 2]);
    assert_contains(&seen.health().to_string(), "is copying t-0.");
    seen.report(3).oldest_call = Some(seconds(18));
    let text = seen.health().to_string();
    assert_contains(&text, "1 move may be waiting for the object store");
    assert!(!text.contains("is copying"), "{text}");
}
