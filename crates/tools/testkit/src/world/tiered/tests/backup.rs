//! The segments that leaders list for the backup, and the uploads of quiet partitions in a cluster with backups.

use std::time::Duration;

use ottla_protocol::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use ottla_tiering::cut::{self, Field, UPLOADS_TAG, UploadPage, UploadQuestion};
use ottla_types::{ErrorCode, Offset, PartitionIndex};

use super::{A_WHILE, Cluster, FAILS, OK, Operation, SETTINGS, Script, T};

/// The offsets of the spans that a broker lists.
fn listed(script: &mut Script, id: i32) -> Result<Vec<(i64, i64)>, ErrorCode> {
    let question = UploadQuestion {
        topic: script.image().topics().id_of(T).unwrap(),
        partition: PartitionIndex(0),
        offsets: Offset(i64::MIN)..Offset(i64::MAX),
        copied_end: Offset(0),
    };
    let mut request = DescribeLogDirsRequest::default();
    request
        .unknown_tags
        .push(UPLOADS_TAG, &vec![question].encode().unwrap());
    let response = script.ask(id, 4, &request);
    let response = response.read(DescribeLogDirsResponse::decode);
    let (_, field) = response.unknown_tags.iter().next().unwrap();
    for place in 0..field.len() {
        let mut damaged = field.to_vec();
        damaged[place] ^= 0x81;
        cut::fuzz(&damaged);
    }
    let page = Vec::<UploadPage>::decode(field).unwrap().remove(0);
    let spans = page
        .spans
        .iter()
        .map(|it| (it.offsets.start.0, it.offsets.end.0));
    (page.error == OK)
        .then(|| spans.collect())
        .ok_or(page.error)
}

#[test]
fn only_the_leader_lists_segments_and_only_finished_ones_from_the_log_start() {
    let mut script = Script::with_remote_records(&[]);
    script.force(Operation::Copy, FAILS);
    script.write(T, 2);
    script.delete_records(T, 3);
    script.run_for(A_WHILE);
    assert_eq!(listed(&mut script, 1), Ok(vec![(3, 4), (4, 6), (6, 8)]));
    assert_eq!(
        listed(&mut script, 2),
        Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)
    );
}

#[test]
fn a_quiet_partition_stays_local_without_an_alarm_until_local_retention_applies() {
    let mut script = Script::new(&[("ottla.backup.enable", "true")]);
    script.create(T, &[1], &[]);
    script.write(T, 1);
    script.run_for(Duration::from_secs(70));
    let report = script.status(1).partitions.remove(0);
    assert_eq!(
        (script.stored(), report.is_upload_overdue, report.problem),
        (0, false, None)
    );
    script.configure(Some(T), &[("local.retention.ms", "1000")]);
    script.wait_for_local_start(T, 1);
    assert_eq!(listed(&mut script, 1), Ok(vec![(0, 1)]));
}

#[test]
fn a_quiet_partition_is_uploaded_soon_unless_the_writer_asks_for_its_segments() {
    let settings = [&SETTINGS[..], &[("ottla.backup.enable", "true")]].concat();
    let mut script = Script(Cluster::combined(1, &settings));
    script.create(T, &[1], &[]);
    script.write(T, 1);
    for _ in 0..2 {
        script.run_for(Duration::from_secs(70));
        assert_eq!(listed(&mut script, 1), Ok(vec![]));
    }
    script.run_for(Duration::from_secs(125));
    assert_eq!(script.stored(), 1);
}

#[test]
fn a_quiet_partition_is_uploaded_after_a_day() {
    let settings = [&SETTINGS[..], &[("ottla.backup.enable", "true")]].concat();
    let mut script = Script(Cluster::combined(1, &settings));
    script.create(T, &[1], &[]);
    for (hours, segments) in [(23, 0), (1, 1), (1, 1)] {
        script.write(T, 1);
        script.run_for(A_WHILE);
        listed(&mut script, 1).unwrap();
        script.pause(1, Duration::from_hours(hours));
        script.run_for(Duration::from_hours(hours) + 10 * A_WHILE);
        assert_eq!(script.stored(), segments);
    }
}
