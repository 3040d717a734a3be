//! Schema validation of produced records, with a registry in which each value is its own schema id.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ottla_config::SchemaValidation;
use ottla_node::{
    CatchUp, ConnectionFacts, RecordValidator, Reply, SchemaFault, SchemaValidator,
    metrics::Traffic,
};
use ottla_protocol::{
    encode_request,
    messages::{
        FindCoordinatorRequest, InitProducerIdRequest, InitProducerIdResponse, ProduceResponse,
        RequestHeader, produce_response::PartitionProduceResponse,
    },
};
use ottla_records::{BatchBuilder, Compression, RecordDraft, RecordView};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Answer, Sequence, TestNode, batch, config, produce_request};
use ottla_types::{ErrorCode, ProducerEpoch, ProducerId, RequestToken};
use parking_lot::Mutex;

const OK: ErrorCode = ErrorCode::NONE;
const INVALID: ErrorCode = ErrorCode::INVALID_RECORD;
const RETRIABLE: ErrorCode = ErrorCode::NOT_ENOUGH_REPLICAS;
const TOPIC: &str = "orders";
const SETTING: &str = "confluent.value.schema.validation";

#[derive(Debug, Default)]
struct Registry {
    known: Mutex<BTreeSet<String>>,
    waiting: Mutex<Vec<CatchUp>>,
}

impl SchemaValidator for Registry {
    fn begin<'a>(&'a self, topic: &'a str, _: SchemaValidation) -> Box<dyn RecordValidator + 'a> {
        assert_eq!(topic, TOPIC);
        Box::new(self)
    }

    fn catch_up(&self, request: CatchUp) {
        self.waiting.lock().push(request);
    }
}

impl RecordValidator for &Registry {
    fn check(&mut self, record: &RecordView<'_>) -> Result<(), SchemaFault> {
        match &*String::from_utf8_lossy(record.value.unwrap_or_default()) {
            "bad" => Err(SchemaFault::Invalid("It is bad".into())),
            "long" => Err(SchemaFault::Invalid("ä".repeat(10_000))),
            "broken" => Err(SchemaFault::Unchecked("It is broken".into())),
            id if self.known.lock().contains(id) => Ok(()),
            id => Err(SchemaFault::NotRegistered(format!("No {id}"))),
        }
    }
}

struct Test {
    node: TestNode,
    registry: Arc<Registry>,
}

impl Test {
    fn without_registry(is_on: &str) -> Self {
        let disk = Arc::new(MemoryFileSystem::new());
        let mut node = TestNode::start(disk, config(&[])).expect("a start");
        let created = node.create_topic(TOPIC, 2, &[(SETTING, is_on)]);
        assert_eq!(created.error_code, OK);
        let registry = Arc::new(Registry::default());
        registry.known.lock().insert("good".into());
        Self { node, registry }
    }

    fn start(is_on: &str) -> Self {
        let test = Self::without_registry(is_on);
        let registry = Arc::clone(&test.registry);
        test.node.node().set_schema_validator(registry);
        test
    }

    fn batch(&self, values: &[&str]) -> Vec<u8> {
        batch(self.node.now().wall, values, None)
    }

    fn put(&mut self, acks: i16, values: &[&str]) -> RequestToken {
        let batches = [(0, self.batch(values))];
        self.node.put(12, &produce_request(acks, TOPIC, &batches))
    }

    fn produce(&mut self, values: &[&str]) -> PartitionProduceResponse<'static> {
        let token = self.put(-1, values);
        self.responses(token).remove(0)
    }

    fn responses(&mut self, token: RequestToken) -> Vec<PartitionProduceResponse<'static>> {
        let response = self.node.response(token);
        let mut response = response.read(ProduceResponse::decode).into_owned();
        response.responses.remove(0).partition_responses
    }

    fn codes(&mut self, token: RequestToken) -> Vec<ErrorCode> {
        let responses = self.responses(token);
        responses.iter().map(|it| it.error_code).collect()
    }

    /// Ends the only catch-up, which finds `ids` or fails.
    fn catch_up(&mut self, ids: Result<&[&str], &str>) {
        let found = ids.unwrap_or_default().iter().map(|id| (*id).to_owned());
        self.registry.known.lock().extend(found);
        let waiting = std::mem::take(&mut *self.registry.waiting.lock());
        let [request] = <[CatchUp; 1]>::try_from(waiting).expect("one waiting request");
        let token = request.finish(ids.map(drop).map_err(str::to_owned));
        self.node.wake(token);
    }

    fn stored(&mut self, partition: i32) -> Vec<String> {
        let (_, records) = self.node.read_all(TOPIC, partition);
        records.into_values().collect()
    }

    fn traffic(&self) -> Traffic {
        self.node.node().metrics(self.node.now()).traffic
    }
}

fn record_errors<'r>(response: &'r PartitionProduceResponse<'_>) -> Vec<(i32, &'r str)> {
    let errors = response.record_errors.iter();
    errors
        .map(|it| {
            (
                it.batch_index,
                it.batch_index_error_message.as_deref().unwrap_or_default(),
            )
        })
        .collect()
}

#[test]
fn a_refused_batch_names_its_invalid_records_and_is_not_appended() {
    let mut test = Test::start("true");
    for codec in Compression::ALL {
        let (mut builder, now) = (BatchBuilder::new().compression(codec), test.node.now().wall);
        for value in ["good", "bad", "good", "bad", "new"] {
            builder.append(&RecordDraft::new(now, None, Some(value.as_bytes())));
        }
        let response = test.node.produce(TOPIC, 0, builder.build().unwrap());
        assert_eq!((response.error_code, response.base_offset), (INVALID, -1));
        assert_eq!(
            record_errors(&response),
            [(1, "It is bad"), (3, "It is bad")]
        );
        assert_eq!(
            response.error_message.as_deref(),
            Some("Record 1 of the batch fails schema validation: It is bad")
        );
    }
    assert_eq!(test.produce(&["good"]).base_offset, 0);
    assert_eq!(test.traffic().schema_invalid_batches, 5);
}

#[test]
fn record_errors_are_bounded() {
    let response = Test::start("true").produce(&["long"; 500]);
    let errors = record_errors(&response);
    assert_eq!(errors.len(), 100);
    assert!(errors.iter().all(|(_, reason)| reason.len() <= 1_000));
}

#[test]
fn old_versions_get_the_error_code_alone() {
    let mut test = Test::start("true");
    let batches = [(0, test.batch(&["bad"]))];
    for version in 3..=12 {
        let token = test.node.put(version, &produce_request(1, TOPIC, &batches));
        let response = test.responses(token).remove(0);
        assert_eq!(response.error_code, INVALID);
        assert_eq!(response.record_errors.len(), usize::from(version >= 8));
    }
}

#[test]
fn the_setting_applies_at_once() {
    let mut test = Test::start("false");
    for (is_on, code) in [("false", OK), ("true", INVALID), ("false", OK)] {
        assert_eq!(test.node.configure((2, TOPIC), SETTING, is_on), OK);
        assert_eq!(test.produce(&["bad"]).error_code, code);
    }
}

#[test]
fn an_unknown_id_is_decided_after_one_catch_up() {
    let mut test = Test::start("true");
    let token = test.put(-1, &["good", "new"]);
    test.node.wake(token);
    assert_eq!(
        test.node.answer(token),
        None,
        "an early wake-up decides nothing"
    );
    test.catch_up(Ok(&["new"]));
    assert_eq!(test.codes(token), [OK]);

    let token = test.put(-1, &["newer", "good", "never"]);
    test.catch_up(Ok(&["newer"]));
    let response = test.responses(token).remove(0);
    assert_eq!(response.error_code, INVALID);
    assert_eq!(record_errors(&response), [(2, "No never")]);
    assert_eq!(test.stored(0), ["good", "new"]);
}

#[test]
fn the_partitions_of_a_waiting_request_are_appended_and_counted_once() {
    let mut test = Test::start("true");
    for (other, id, code) in [("good", "new", OK), ("bad", "newer", INVALID)] {
        let batches = [(0, test.batch(&[other])), (1, test.batch(&[id]))];
        let token = test.node.put(12, &produce_request(1, TOPIC, &batches));
        test.catch_up(Ok(&[id]));
        assert_eq!(test.codes(token), [code, OK]);
    }
    assert_eq!((test.stored(0).len(), test.stored(1).len()), (1, 2));
    let traffic = test.traffic();
    assert_eq!(
        (traffic.schema_invalid_batches, traffic.failed_appends),
        (1, 1)
    );
}

#[test]
fn a_waiting_request_holds_up_the_later_ones() {
    let test = Test::start("true");
    let frames = ["good", "new", "good"].map(|value| {
        let batches = [(0, test.batch(&[value]))];
        let request = produce_request(1, TOPIC, &batches);
        let frame = encode_request(12, &RequestHeader::default(), &request);
        frame.unwrap().to_vec().unwrap()
    });
    let address = ([127, 0, 0, 1], 9092).into();
    let connection = ConnectionFacts {
        id: 7,
        listener: "PLAINTEXT".into(),
        is_controller: false,
        local: address,
        peer: address,
        client_id: std::sync::OnceLock::new(),
        broker: Arc::default(),
    };
    let requests = (100..)
        .map(RequestToken)
        .zip(frames.iter().map(|it| &it[4..]));
    let (node, now, mut replies) = (test.node.node(), test.node.now(), Vec::new());
    node.handle_each(
        now,
        ottla_node::Caller::anonymous(&connection),
        requests,
        &mut Vec::new(),
        &mut replies,
        &mut |_, _| (),
    );
    assert!(matches!(&replies[..], [Reply::Ready(_), Reply::Parked(it)] if it.holds_others()));
    assert_eq!(test.traffic().messages_in, 1);
}

#[test]
fn a_batch_that_cannot_be_checked_gets_a_retriable_error() {
    let mut test = Test::start("true");
    let failed = test.put(-1, &["new"]);
    test.catch_up(Err("It is down"));
    let late = test.put(-1, &["new"]);
    test.node.advance(Duration::from_secs(30));
    let broken = test.put(-1, &["broken"]);
    for (token, reason) in [
        (failed, "It is down"),
        (late, "in time"),
        (broken, "It is broken"),
    ] {
        let response = test.responses(token).remove(0);
        assert_eq!(
            (response.error_code, response.record_errors.len()),
            (RETRIABLE, 0)
        );
        assert!(response.error_message.unwrap().ends_with(reason));
    }
    test.catch_up(Ok(&["new"]));
    assert!(test.stored(0).is_empty());
    let traffic = test.traffic();
    assert_eq!(
        (
            traffic.schema_unchecked_batches,
            traffic.schema_invalid_batches
        ),
        (3, 0)
    );
}

#[test]
fn a_node_without_a_registry_appends_nothing_unchecked() {
    let mut test = Test::without_registry("true");
    assert_eq!(test.produce(&["good"]).error_code, RETRIABLE);
    assert!(test.stored(0).is_empty());
}

#[test]
fn a_producer_without_acknowledgements_learns_of_a_refusal_by_a_disconnect() {
    let mut test = Test::start("true");
    let token = test.put(0, &["bad"]);
    assert_eq!(test.node.answer(token), Some(Answer::Closed));
    for (id, answer) in [("new", Answer::None), ("never", Answer::Closed)] {
        let token = test.put(0, &[id]);
        test.catch_up(Ok(&["new"]));
        assert_eq!(test.node.answer(token), Some(answer));
    }
    assert_eq!(test.traffic().messages_in, 1);
}

#[test]
fn a_retry_of_an_appended_batch_gets_its_offset() {
    let mut test = Test::start("false");
    let producer = test.node.init_producer();
    let send = |test: &mut Test, value, next| {
        let batch = batch(
            test.node.now().wall,
            &[value],
            Some(Sequence { next, ..producer }),
        );
        let response = test.node.produce(TOPIC, 0, batch);
        (response.error_code, response.base_offset)
    };
    for is_on in ["true", "false"] {
        assert_eq!(send(&mut test, "bad", 0), (OK, 0));
        assert_eq!(send(&mut test, "unknown", 1), (OK, 1));
        assert_eq!(test.node.configure((2, TOPIC), SETTING, is_on), OK);
    }
    assert_eq!(test.node.configure((2, TOPIC), SETTING, "true"), OK);
    assert_eq!(send(&mut test, "bad", 2), (INVALID, -1));
    assert_eq!(
        send(&mut test, "good", 2),
        (OK, 2),
        "a refusal uses no sequence number"
    );
    assert_eq!(test.stored(0), ["bad", "unknown", "good"]);
}

#[test]
fn a_request_waits_for_the_registry_and_then_for_its_transaction() {
    let mut test = Test::start("true");
    let find = FindCoordinatorRequest {
        key_type: 1,
        coordinator_keys: vec!["billing".into()],
        ..FindCoordinatorRequest::default()
    };
    test.node.put(6, &find);
    let init = InitProducerIdRequest {
        transactional_id: Some("billing".into()),
        transaction_timeout_ms: 60_000,
        producer_id: -1,
        producer_epoch: -1,
        ..InitProducerIdRequest::default()
    };
    let response = test.node.ask(5, &init);
    let producer = response.read(InitProducerIdResponse::decode);
    let batches = [(0, "new"), (1, "never")].map(|(partition, value)| {
        let (id, epoch) = (
            ProducerId(producer.producer_id),
            ProducerEpoch(producer.producer_epoch),
        );
        let mut builder = BatchBuilder::new().producer(id, epoch, 0).transactional();
        builder.append(&RecordDraft::new(
            test.node.now().wall,
            None,
            Some(value.as_bytes()),
        ));
        (partition, builder.build().unwrap())
    });
    let mut request = produce_request(-1, TOPIC, &batches);
    request.transactional_id = Some("billing".into());
    let token = test.node.put(12, &request);
    test.catch_up(Ok(&["new"]));
    assert_eq!(test.codes(token), [OK, INVALID]);
    assert_eq!(test.traffic().schema_invalid_batches, 1);
}
