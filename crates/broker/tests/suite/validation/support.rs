//! Clients for the registry and for single Produce requests.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
    time::Duration,
};

use ottla_broker::{Broker, EmbeddedCluster, Topic};
use ottla_protocol::{
    ApiKey, encode_request,
    messages::{ProduceResponse, RequestHeader},
    parse_response,
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_schemas::{
    Format,
    wire::{Guid, SchemaId, prefix},
};
use ottla_test_wait as wait;
use ottla_testkit::produce_request;
use ottla_tls::{Settings, https_agent};
use ottla_types::{ErrorCode, WallMs};
use serde_json::{Value, json};

pub(super) const TOPIC: &str = "orders";
pub(super) const VALUE_IDS: (&str, &str) = ("confluent.value.schema.validation", "true");

const VERSION: i16 = 12;
const PATIENCE: Duration = Duration::from_secs(120);

/// A node with the registry, and the topic with these settings.
pub(super) fn start(settings: &[(&str, &str)]) -> (EmbeddedCluster, Client) {
    let topic = settings
        .iter()
        .fold(Topic::new(TOPIC, 1), |topic, (key, value)| {
            topic.set(*key, value)
        });
    let cluster = Broker::builder()
        .schema_registry()
        .topic_with(topic)
        .start()
        .unwrap();
    let client = Client::of(&cluster, 1);
    (cluster, client)
}

/// A schema in the registry.
#[derive(Clone, Copy)]
pub(super) struct Registered {
    pub(super) id: SchemaId,
    pub(super) guid: SchemaId,
    format: Format,
}

impl Registered {
    /// `data` with the id as its prefix. `message` is the path of a Protobuf message.
    pub(super) fn framed(&self, message: &[i32], data: &[u8]) -> Vec<u8> {
        [&prefix(self.id, self.format, message)[..], data].concat()
    }

    /// The value of the id header.
    pub(super) fn header(&self) -> Vec<u8> {
        prefix(self.guid, self.format, &[0])
    }
}

pub(super) fn register(
    cluster: &EmbeddedCluster,
    subject: &str,
    format: Format,
    text: &str,
) -> Registered {
    let url = format!(
        "{}/subjects/{subject}/versions",
        cluster.schema_registry_url().unwrap()
    );
    let request = https_agent(&Settings::default(), PATIENCE)
        .unwrap()
        .post(url);
    let body = json!({"schemaType": format.name(), "schema": text}).to_string();
    let mut response = request.content_type("application/json").send(body).unwrap();
    let answer: Value = response
        .body_mut()
        .read_to_string()
        .unwrap()
        .parse()
        .unwrap();
    Registered {
        id: SchemaId::Number(answer["id"].as_i64().unwrap().try_into().unwrap()),
        guid: SchemaId::Guid(Guid::parse(answer["guid"].as_str().unwrap()).unwrap()),
        format,
    }
}

pub(super) fn delete(cluster: &EmbeddedCluster, path: &str) {
    let url = format!("{}{path}", cluster.schema_registry_url().unwrap());
    let agent = https_agent(&Settings::default(), PATIENCE).unwrap();
    agent.delete(url).call().unwrap();
}

/// A record without a timestamp.
pub(super) const fn record<'a>(key: Option<&'a [u8]>, value: Option<&'a [u8]>) -> RecordDraft<'a> {
    RecordDraft::new(WallMs(-1), key, value)
}

pub(super) fn batch(mut builder: BatchBuilder, records: &[RecordDraft<'_>]) -> Vec<u8> {
    for record in records {
        builder.append(record);
    }
    builder.build().unwrap()
}

pub(super) fn batch_of(values: &[&[u8]]) -> Vec<u8> {
    let records: Vec<_> = values.iter().map(|it| record(None, Some(it))).collect();
    batch(BatchBuilder::new(), &records)
}

/// The answer to a batch.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Produced {
    /// The offset of the batch.
    At(i64),
    /// The indexes of the invalid records, and the reasons.
    Invalid(Vec<(i32, String)>),
    Failed(ErrorCode, String),
}

impl Produced {
    /// Panics unless only the record `index` is invalid, for a reason that contains `text`.
    #[track_caller]
    pub(super) fn assert_invalid(&self, index: i32, text: &str) {
        let is_expected = |errors: &[(i32, String)]| matches!(errors, [it] if it.0 == index && it.1.contains(text));
        assert!(
            matches!(self, Self::Invalid(errors) if is_expected(errors)),
            "{self:?}"
        );
    }
}

pub(super) struct Client {
    stream: TcpStream,
    pub(super) timeout_ms: i32,
}

impl Client {
    pub(super) fn of(cluster: &EmbeddedCluster, node: i32) -> Self {
        let stream = TcpStream::connect(cluster.address(node).unwrap()).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        Self {
            stream,
            timeout_ms: 30_000,
        }
    }

    pub(super) fn values(&mut self, values: &[&[u8]]) -> Produced {
        self.produce(batch_of(values))
    }

    pub(super) fn record(&mut self, record: RecordDraft<'_>) -> Produced {
        self.produce(batch(BatchBuilder::new(), &[record]))
    }

    pub(super) fn produce(&mut self, batch: Vec<u8>) -> Produced {
        self.pipeline(vec![batch]).remove(0)
    }

    /// Repeats a value until `is_final` accepts the answer.
    pub(super) fn until(&mut self, value: &[u8], is_final: impl Fn(&Produced) -> bool) -> Produced {
        wait::retry(|| match self.values(&[value]) {
            produced if is_final(&produced) => Ok(produced),
            produced => Err(format!("the answer is still {produced:?}")),
        })
    }

    /// Sends one request for each batch, with a single write.
    pub(super) fn pipeline(&mut self, batches: Vec<Vec<u8>>) -> Vec<Produced> {
        let (count, mut bytes) = (batches.len(), Vec::new());
        for batch in batches {
            let batches = [(0, batch)];
            let mut request = produce_request(-1, TOPIC, &batches);
            request.timeout_ms = self.timeout_ms;
            let frame = encode_request(VERSION, &RequestHeader::default(), &request);
            bytes.extend(frame.unwrap().to_vec().unwrap());
        }
        self.stream.write_all(&bytes).unwrap();
        (0..count).map(|_| self.read()).collect()
    }

    fn read(&mut self) -> Produced {
        let mut length = [0; 4];
        self.stream.read_exact(&mut length).unwrap();
        let mut frame = vec![0; u32::from_be_bytes(length).try_into().unwrap()];
        self.stream.read_exact(&mut frame).unwrap();
        let (_, mut body) = parse_response(ApiKey::PRODUCE, VERSION, &frame).unwrap();
        let response = ProduceResponse::decode(&mut body, VERSION).unwrap();
        let partition = &response.responses[0].partition_responses[0];
        let text = |text: Option<&str>| text.unwrap_or_default().to_owned();
        let errors = partition.record_errors.iter();
        match partition.error_code {
            ErrorCode::NONE => Produced::At(partition.base_offset),
            ErrorCode::INVALID_RECORD => Produced::Invalid(
                errors
                    .map(|it| {
                        (
                            it.batch_index,
                            text(it.batch_index_error_message.as_deref()),
                        )
                    })
                    .collect(),
            ),
            code => Produced::Failed(code, text(partition.error_message.as_deref())),
        }
    }
}
