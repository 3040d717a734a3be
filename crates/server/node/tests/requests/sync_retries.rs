//! Syncs that fail for lack of file descriptors.

use std::{sync::Arc, time::Duration};

use ottla_protocol::messages::ProduceResponse;
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Hold, TestNode, batch, config, produce_request};
use ottla_types::ErrorCode;

#[test]
fn a_sync_without_a_descriptor_is_retried_until_it_succeeds() {
    let disk = MemoryFileSystem::new();
    let mut node = TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start");
    node.create_topic("orders", 1, &[]);
    // The batch is too large for the journal, so the log itself is synced.
    let batches = [(0, batch(node.now().wall, &[&"x".repeat(200_000)], None))];
    let mut request = produce_request(-1, "orders", &batches);
    request.timeout_ms = 60_000;
    node.hold(Hold::Syncs);
    let waiting = node.put(12, &request);
    disk.limit_open_files(Some(0));
    node.release(Hold::Syncs);
    node.advance(Duration::from_secs(3));
    assert!(node.answer(waiting).is_none());

    disk.limit_open_files(None);
    node.advance(Duration::from_secs(1));
    let response = node.response(waiting);
    let response = response.read(ProduceResponse::decode);
    let outcome = &response.responses[0].partition_responses[0];
    assert_eq!(outcome.error_code, ErrorCode::NONE);
}
