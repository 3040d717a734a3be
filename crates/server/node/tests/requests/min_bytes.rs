//! A fetch waits for its `min_bytes` only while more records could add to its response.

use std::sync::Arc;

use ottla_protocol::messages::{FetchRequest, FetchResponse};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, batch, config, fetch_request, records_of};
use ottla_types::{RequestToken, WallMs};

fn start() -> TestNode {
    let mut node =
        TestNode::start(Arc::new(MemoryFileSystem::new()), config(&[])).expect("a start");
    node.create_topic("orders", 2, &[("segment.ms", "1000")]);
    node
}

/// Appends a batch of 69 bytes.
fn write(node: &mut TestNode, index: i32, time: i64) {
    let written = node.produce("orders", index, batch(WallMs(time), &["a"], None));
    assert!(written.error_code.is_none());
}

pub(crate) fn patient(offset: i64) -> FetchRequest<'static> {
    FetchRequest {
        min_bytes: 1000,
        max_wait_ms: 10_000,
        ..fetch_request("orders", 0, offset)
    }
}

/// The offsets of the first partition in a response that must have arrived.
#[track_caller]
pub(crate) fn offsets(node: &mut TestNode, token: RequestToken) -> Vec<i64> {
    let response = node.response(token);
    let data = &response.read(FetchResponse::decode).responses[0].partitions[0];
    assert!(data.error_code.is_none(), "{data:?}");
    records_of(data).iter().map(|(offset, _)| *offset).collect()
}

#[test]
fn a_fetch_waits_only_in_the_last_segment() {
    for isolation_level in [0, 1] {
        let node = &mut start();
        let put = |node: &mut TestNode, offset| {
            node.put(
                12,
                &FetchRequest {
                    isolation_level,
                    ..patient(offset)
                },
            )
        };
        write(node, 0, 0);
        write(node, 0, 2000);
        let closed = put(node, 0);
        assert_eq!(offsets(node, closed), [0]);
        let active = put(node, 1);
        write(node, 0, 2001);
        let at_end = put(node, 3);
        assert_eq!(node.parked(), 2);
        write(node, 0, 4000);
        assert_eq!(offsets(node, active), [1, 2]);
        assert_eq!(offsets(node, at_end), [3]);
    }
}

#[test]
fn a_full_response_does_not_wait() {
    let node = &mut start();
    write(node, 0, 0);
    let token = node.put(
        12,
        &FetchRequest {
            max_bytes: 69,
            ..patient(0)
        },
    );
    assert_eq!(offsets(node, token), [0]);

    // The batch of the second partition does not fit, but counts.
    let mut both = FetchRequest {
        max_bytes: 100,
        ..patient(0)
    };
    both.topics.extend(fetch_request("orders", 1, 0).topics);
    let token = node.put(12, &both);
    assert_eq!(node.parked(), 1);
    write(node, 1, 0);
    assert_eq!(offsets(node, token), [0]);
}
