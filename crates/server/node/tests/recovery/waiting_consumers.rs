//! Consumers of damaged records.

use std::{io::IoSlice, path::Path, time::Duration};

use ottla_protocol::{
    broker::{fetch_errors, health_report::HealthReport},
    messages::{DescribeLogDirsRequest, DescribeLogDirsResponse, FetchRequest, FetchResponse},
};
use ottla_storage::fs::{Access, FileSystem};
use ottla_testkit::{fetch_request, records_of, world::Cluster};
use ottla_types::ErrorCode;

use crate::{OK, capture};

/// Destroys the size of the first batch.
fn damage(cluster: &Cluster, id: i32) {
    let path = Path::new("/data/t-0/00000000000000000000.log");
    let file = cluster.disk(id).open(path, Access::Write).expect("a log");
    file.write_at(&[IoSlice::new(&[0x55])], 8).expect("a write");
}

fn fetch(cluster: &mut Cluster, request: &FetchRequest<'_>) -> (ErrorCode, usize) {
    let response = cluster.ask(1, 12, request);
    let data = &response.read(FetchResponse::decode).responses[0].partitions[0];
    (data.error_code, records_of(data).len())
}

/// Whether the health report of broker 1 contains `text`.
pub(crate) fn reports(cluster: &mut Cluster, text: &str) -> bool {
    let mut request = DescribeLogDirsRequest::default();
    request
        .unknown_tags
        .push(HealthReport::TAG, HealthReport::QUESTION);
    let response = cluster.ask(1, 4, &request);
    let tags = response.read(DescribeLogDirsResponse::decode).unknown_tags;
    tags.iter()
        .any(|(_, it)| String::from_utf8_lossy(it).contains(text))
}

#[test]
fn a_consumer_waits_until_the_records_are_repaired_or_known_to_be_lost() {
    let _capture = capture();
    for (damaged, outcome) in [
        (&[1][..], (OK, 3)),
        (&[1, 2], (ErrorCode::CORRUPT_MESSAGE, 0)),
    ] {
        let cluster = &mut Cluster::separate(2, 1, &[]);
        cluster.create_topic("t", &[1, 2], &[]);
        for value in ["a", "b", "c"] {
            assert_eq!(cluster.produce("t", &[value]), OK);
        }
        cluster.stop(2);
        for id in damaged {
            damage(cluster, *id);
        }
        let request = FetchRequest {
            max_wait_ms: 2000,
            ..fetch_request("t", 0, 0)
        };
        for _ in 0..9 {
            assert_eq!(fetch(cluster, &request), (OK, 0));
        }
        assert!(reports(cluster, "unreadable records for 18 s, last in t-0"));
        let own = FetchRequest {
            unknown_tags: fetch_errors::request_tags(),
            ..request.clone()
        };
        assert_eq!(fetch(cluster, &own), (ErrorCode::KAFKA_STORAGE_ERROR, 0));

        cluster.start(2);
        cluster.run_for(Duration::from_secs(40));
        assert_eq!(fetch(cluster, &request), outcome);
        assert!(!reports(cluster, "unreadable records"));
    }
}
