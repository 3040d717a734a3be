//! The verdict on damaged and set-aside records.

use ottla_client::admin::scrub::{DamagedRange, ScrubReport, SetAsideRecords};
use ottla_protocol::broker::scrub_report::OpenLoss;
use ottla_types::{Offset, PartitionIndex, loss::Loss};

use super::*;

const LOST: &str = "Failing: damaged records have no intact copy.";

fn scanned() -> Observations {
    let mut seen = cluster();
    for (id, age) in [(1, 10), (2, 50), (3, 20)] {
        seen.broker(id).scrub = Ok(Some(ScrubReport::default()));
        let report = report(&mut seen, id);
        (report.is_enabled, report.repairs) = (true, 1);
        report.scan_age = Some(Duration::from_secs(age));
    }
    seen
}

fn report(seen: &mut Observations, id: i32) -> &mut ScrubReport {
    seen.broker(id).scrub.as_mut().unwrap().as_mut().unwrap()
}

fn range(first: i64, last: i64, is_lost: bool) -> DamagedRange {
    let (first, last) = (Offset(first), Offset(last));
    DamagedRange::new("t".into(), PartitionIndex(0), first, last, is_lost)
}

/// The part of a healthy cluster's detail that is about the scan.
fn detail(seen: &Observations) -> String {
    seen.expect("Healthy.", &[]);
    let mut checks = seen.health().checks.into_iter();
    let disks = checks.find(|it| it.check == Check::Disks).unwrap();
    disks.detail.split_once("% free; ").unwrap().1.to_owned()
}

#[test]
fn a_healthy_cluster_shows_its_oldest_scan_and_its_repairs() {
    let mut seen = scanned();
    assert_eq!(detail(&seen), "scanned 50 s ago; 3 repairs");
    report(&mut seen, 2).scan_age = None;
    report(&mut seen, 3).is_enabled = false;
    assert_eq!(
        detail(&seen),
        "scanned 20 s ago; 3 repairs; no complete scan yet on broker 2; the scan is off on broker 3"
    );
}

#[test]
fn a_broker_without_a_report_is_named_and_stays_healthy() {
    assert_eq!(
        detail(&cluster()),
        "records not checked on brokers 1, 2 and 3"
    );
    let mut mixed = scanned();
    mixed.broker(2).scrub = Ok(None);
    assert_eq!(
        detail(&mixed),
        "scanned 20 s ago; 2 repairs; records not checked on broker 2"
    );
}

#[test]
fn an_unreadable_report_makes_the_status_unknown() {
    let mut seen = scanned();
    seen.broker(2).scrub = Err(ClientError::api(ErrorCode::UNSUPPORTED_VERSION));
    let text = seen.expect("Unknown: disks could not be checked.", &[]);
    assert_contains(&text, "The records of broker 2 were not checked");
}

#[test]
fn lost_offsets_are_named_once_for_all_replicas() {
    let mut seen = scanned();
    for id in 1..=3 {
        report(&mut seen, id).damaged = vec![range(40, 40, true), range(10, 19, true)];
    }
    let text = seen.expect(LOST, &[Cause::RecordsLost]);
    assert_contains(&text, ": offsets 10 to 19 of t-0, offset 40 of t-0. ");
}

#[test]
fn lost_offsets_of_hidden_topics_count() {
    let mut seen = scanned();
    report(&mut seen, 1).damaged.push(range(10, 19, true));
    report(&mut seen, 1).retain_topics(|_| false);
    let text = seen.expect(LOST, &[Cause::RecordsLost]);
    assert_contains(&text, "exists. The brokers leave 1 range unnamed");
}

#[test]
fn a_recorded_loss_is_named_once_and_counts_for_a_hidden_topic() {
    let (mut seen, headline) = (scanned(), "Degraded: records were lost.");
    for id in 1..=3 {
        let key = format!("ottla.loss.MkU3OEVBNTcwNTJENDM2Qg.0.10.20.3.election.{id}000.open");
        let loss = Loss::parse(&key).unwrap();
        report(&mut seen, id).losses = vec![OpenLoss {
            topic: "t".into(),
            loss,
            is_stored: true,
        }];
    }
    let text = seen.expect(headline, &[Cause::RecordsLost]);
    assert_eq!(text.matches("t-0 has lost offsets 10 to 19").count(), 1);
    assert_contains(&text, "--acknowledge-losses 1970-01-01T00:00:03Z");
    for id in 1..=3 {
        let report = report(&mut seen, id);
        report.retain_topics(|_| false);
        *report = ScrubReport::decode(&report.encode()).unwrap();
    }
    assert_contains(
        &seen.expect(headline, &[Cause::RecordsLost]),
        "1 lost range unnamed",
    );
}

#[test]
fn damage_under_repair_is_a_warning_and_set_aside_records_are_a_notice() {
    let mut seen = scanned();
    report(&mut seen, 3).set_aside = vec![SetAsideRecords::new("t".into(), PartitionIndex(1), 2)];
    let headline = "Healthy.";
    let text = seen.expect(headline, &[Cause::RecordsSetAside]);
    assert_contains(&text, "2 files of t-1 on broker 3.");
    report(&mut seen, 2).damaged.push(range(10, 19, false));
    let headline = "Degraded: records on broker 2 are damaged.";
    let text = seen.expect(headline, &[Cause::RecordsDamaged, Cause::RecordsSetAside]);
    assert_contains(&text, "offsets 10 to 19 of t-0. The repair is under way");
}

#[test]
fn the_broker_with_the_last_intact_replica_cannot_stop() {
    let mut seen = scanned();
    report(&mut seen, 2).damaged.push(range(5, 9, false));
    assert_eq!(seen.health().can_stop(1).answer, Answer::Yes);
    report(&mut seen, 3).damaged.push(range(5, 9, false));
    assert_eq!(
        [1, 2].map(|id| seen.health().can_stop(id).answer),
        [Answer::No, Answer::Yes]
    );
}
