//! The closed connection that frees librdkafka from its wait for a former group coordinator.

use ottla_node::{OFFSETS_TOPIC, Output, Reply, Session};
use ottla_protocol::{
    Request, encode_request,
    hash::coordinator_partition,
    messages::{ApiVersionsRequest, RequestHeader},
};

use super::*;

const LIBRDKAFKA: [&str; 2] = ["librdkafka", "2.16.0"];

struct Scene {
    node: TestNode,
    producer: Sequence,
    session: Session,
}

impl Scene {
    fn new([name, version]: [&str; 2]) -> Self {
        let (_, mut node) = node();
        let producer = init(&mut node, 900_000).expect("a producer");
        let session = Session::new(node.connection().clone());
        let mut scene = Self {
            node,
            producer,
            session,
        };
        scene.send(&ApiVersionsRequest {
            client_software_name: name.into(),
            client_software_version: version.into(),
            ..Default::default()
        });
        scene
    }

    /// Sends a request on the session, and carries out the outputs that its response needs.
    fn send(&mut self, request: &impl Request) {
        let frame = encode_request(3, &RequestHeader::default(), request).expect("a request");
        let frame = frame.to_vec().expect("bytes");
        self.session.note_software(&frame[4..]);
        let (node, now, caller) = (self.node.node(), self.node.now(), self.session.caller());
        let (mut out, mut replies) = (Vec::new(), Vec::new());
        let requests = [(RequestToken(u64::MAX), &frame[4..])];
        let mut early = Vec::new();
        node.handle_each(
            now,
            caller,
            requests,
            &mut out,
            &mut replies,
            &mut |it, _| early.extend(it),
        );
        out.append(&mut early);
        while let Some(output) = out.pop() {
            match output {
                Output::Sync(it) => node.synced(now, &it, it.sync().expect("a sync"), &mut out),
                Output::Coordinator(task) => node.run_coordinator_task(now, task, &mut out),
                _ => {}
            }
        }
        let reply = match replies.remove(0) {
            Reply::Parked(parked) => node.resume(now, caller, parked, false, &mut out),
            reply => reply,
        };
        assert!(matches!(reply, Reply::Ready(_)), "{reply:?}");
    }

    fn add_offsets(&mut self) {
        self.send(&AddOffsetsToTxnRequest {
            transactional_id: ID.into(),
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            group_id: "g".into(),
            ..Default::default()
        });
    }

    fn move_coordinator(&mut self) {
        let image = self.node.node().image();
        let count = image
            .topics()
            .by_name(OFFSETS_TOPIC)
            .expect("a topic")
            .partitions
            .len();
        self.node
            .begin_leader_epoch(OFFSETS_TOPIC, coordinator_partition("g", count));
        self.node.advance(Duration::from_millis(1));
    }

    fn is_closed_after(&mut self, seconds: u64) -> bool {
        let check = self.session.next_check(self.node.now().mono);
        self.node.advance(Duration::from_secs(seconds));
        let now = self.node.now().mono;
        check.is_some_and(|at| at <= now) && self.node.node().must_reconnect(now, &self.session)
    }
}

#[test]
fn only_librdkafka_has_to_reconnect_and_only_once_after_a_move() {
    for (software, is_affected) in [
        (LIBRDKAFKA, true),
        (["confluent-kafka-go", "2.12.0"], true),
        (["waterdrop", "v2.8-librdkafka-v2.11.0"], true),
        (["apache-kafka-java", "4.3.1"], false),
    ] {
        let mut scene = Scene::new(software);
        scene.move_coordinator();
        scene.add_offsets();
        assert!(!scene.is_closed_after(1));
        assert_eq!(scene.is_closed_after(1), is_affected, "{software:?}");
        scene.add_offsets();
        assert!(!scene.is_closed_after(5));
    }
}

#[test]
fn a_move_during_a_call_concerns_that_call_and_the_next() {
    let mut scene = Scene::new(LIBRDKAFKA);
    scene.add_offsets();
    assert!(!scene.is_closed_after(5));
    scene.move_coordinator();
    assert!(scene.is_closed_after(1));
    scene.add_offsets();
    assert!(scene.is_closed_after(2));
}

#[test]
fn an_ended_transaction_and_an_old_move_close_nothing() {
    let mut scene = Scene::new(LIBRDKAFKA);
    scene.move_coordinator();
    scene.add_offsets();
    scene.send(&EndTxnRequest {
        transactional_id: ID.into(),
        producer_id: scene.producer.id,
        producer_epoch: scene.producer.epoch,
        ..Default::default()
    });
    assert!(!scene.is_closed_after(5));

    let mut scene = Scene::new(LIBRDKAFKA);
    scene.move_coordinator();
    scene.node.advance(Duration::from_secs(1000));
    scene.add_offsets();
    assert!(scene.session.next_check(scene.node.now().mono).is_some());
    assert!(!scene.is_closed_after(5));
}
