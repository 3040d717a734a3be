//! The log messages of a node.

use std::{sync::Arc, time::Duration};

use ottla_protocol::messages::{
    CreatePartitionsRequest, MetadataRequest, create_partitions_request::CreatePartitionsTopic,
};
use ottla_security::{Authentication, Identity, Principal};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Hold, TestNode, batch, config, produce_request};
use ottla_types::ErrorCode;

use crate::lines::Lines;

/// Runs a test with a node and its log messages.
fn with_node(test: impl FnOnce(&Arc<MemoryFileSystem>, &mut TestNode, &Lines)) {
    let lines = Lines::default();
    tracing::subscriber::with_default(lines.clone(), || {
        let disk = Arc::new(MemoryFileSystem::new());
        let mut node = TestNode::start(disk.clone(), config(&[])).expect("a start");
        test(&disk, &mut node, &lines);
    });
}

#[test]
fn each_change_of_topics_or_leaders_is_logged_in_one_line() {
    with_node(|_, node, lines| {
        lines.check(&["INFO [QuorumController id=1] Becoming the active controller at epoch 1"]);

        node.create_topic("t", 5, &[]);
        lines.check(&[
            "INFO Created topic t with topic id",
            "INFO Created log for partition t-0 in ",
            "Transitioning 5 partition(s) to local leaders: t-0 at leader epoch 0, t-1 at leader epoch 0, \
             t-2 at leader epoch 0 and 2 more",
        ]);

        let request = CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic {
                name: "t".into(),
                count: 6,
                assignments: None,
                ..CreatePartitionsTopic::default()
            }],
            timeout_ms: 1000,
            ..CreatePartitionsRequest::default()
        };
        node.ask(3, &request);
        lines.check(&[
            "INFO Added 1 partition to topic t",
            "Created log for partition t-5 in ",
            "Transitioning 1 partition(s) to local leaders: t-5 at leader epoch 0",
        ]);

        assert_eq!(node.delete_topic("t"), ErrorCode::NONE);
        let deleted = lines.take();
        assert!(
            deleted[0].starts_with("INFO Deleted topic t with topic id"),
            "{deleted:?}"
        );
        assert_eq!(deleted.len(), 1);
    });
}

#[test]
fn group_coordinators_are_counted_once_all_are_loaded() {
    with_node(|_, node, lines| {
        lines.take();
        node.find_coordinator("group");
        let lines = lines.take();
        let loaded = lines
            .iter()
            .filter(|line| line.contains("group coordinators"));
        let text =
            "INFO Finished loading the group coordinators of 2 partitions of __consumer_offsets.";
        assert_eq!(loaded.collect::<Vec<_>>(), [text], "{lines:?}");
    });
}

#[test]
fn slow_requests_are_logged_with_their_client() {
    with_node(|_, node, lines| {
        node.create_topic("t", 1, &[]);
        node.set_client_id("slow\nclient");
        lines.take();
        let batches = [(0, batch(node.now().wall, &["a"], None))];
        let request = produce_request(-1, "t", &batches);
        for (wait, expected) in [(999, 0), (1000, 1)] {
            node.hold(Hold::Syncs);
            let token = node.put(9, &request);
            node.advance(Duration::from_millis(wait));
            node.release(Hold::Syncs);
            assert!(node.answer(token).is_some());
            let lines = lines.take();
            assert_eq!(lines.len(), expected, "{lines:?}");
            let text = "WARN Slow request: Produce from client \"slow\\nclient\" at 127.0.0.1:50000 took 1000 ms.";
            assert!(lines.iter().all(|line| line == text), "{lines:?}");
        }
    });
}

#[test]
fn a_full_disk_is_logged_when_it_begins_and_ends() {
    with_node(|disk, node, lines| {
        node.create_topic("t", 1, &[]);
        lines.take();
        disk.limit_space(Some(disk.space_used()));
        for _ in 0..3 {
            let refused = node.produce("t", 0, batch(node.now().wall, &["a"], None));
            assert_eq!(refused.error_code, ErrorCode::KAFKA_STORAGE_ERROR);
        }
        let begun = lines.take();
        assert_eq!(begun.len(), 1, "{begun:?}");
        assert!(
            begun[0].starts_with("WARN The disk of log directory "),
            "{begun:?}"
        );
        disk.limit_space(None);
        node.checkpoint().expect("a checkpoint");
        let ended = lines.take();
        assert_eq!(ended.len(), 1, "{ended:?}");
        assert!(ended[0].ends_with(" has space again."), "{ended:?}");
    });
}

#[test]
fn the_reason_for_closing_a_connection_is_logged() {
    with_node(|_, node, lines| {
        lines.take();
        let metadata = |version: u8, body: &[u8]| {
            let mut frame = vec![0, 3, 0, version, 0, 0, 0, 0, 255, 255];
            frame.extend_from_slice(body);
            frame
        };
        for (frame, reason) in [
            (vec![1, 2, 3], "it sent bytes that are not a request"),
            (
                metadata(99, &[0; 4]),
                "it sent a Metadata(3) request of version 99, which this listener does not serve",
            ),
            (
                metadata(5, &[0, 0, 0, 7]),
                "its Metadata(3) request cannot be read: ",
            ),
        ] {
            let token = node.put_frame(&frame);
            assert!(node.answer(token).is_some());
            let start = "WARN Closing the connection from 127.0.0.1:50000 on listener PLAINTEXT: ";
            lines.check(&[&format!("{start}{reason}")]);
        }
    });
}

#[test]
fn a_denial_names_the_missing_acl_and_a_listing_logs_nothing() {
    let lines = Lines::default();
    tracing::subscriber::with_default(lines.clone(), || {
        let config = config(&[
            (
                "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            ),
            ("super.users", "User:ANONYMOUS"),
        ]);
        let mut node = TestNode::start(Arc::new(MemoryFileSystem::new()), config).expect("a start");
        node.create_topic("orders", 1, &[]);
        node.set_identity(Identity::new(
            Principal::user("a\nb"),
            Authentication::Certificate,
        ));
        lines.take();
        node.ask(
            12,
            &MetadataRequest {
                topics: None,
                ..MetadataRequest::default()
            },
        );
        assert_eq!(lines.take(), [""; 0]);
        node.fetch("orders", 0, 0);
        lines.check(&[
            "INFO Principal = User:a\\nb is Denied operation = READ from host = 127.0.0.1 on resource = \
             Topic:LITERAL:orders for request = Fetch with resourceRefCount = 1 based on rule DefaultDeny. This ACL \
             would allow it: StandardAcl[resourceType=TOPIC, resourceName=orders, patternType=LITERAL, \
             principal=User:a\\nb, host=*, operation=READ, permissionType=ALLOW]",
        ]);
    });
}
