//! Clients of a cluster with faults, such as a broker that does not respond, or a group without a coordinator.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod admin;
mod consuming;
mod health;
mod model;
mod overdue;
mod producing;
mod reading;

use std::{
    io::{Read, Write},
    net::{TcpListener, TcpStream},
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::Duration,
};

use ottla_client::{
    AutoOffsetReset, ClientConfig, ClientError, Cluster, Consumer, ConsumerConfig, ProduceRecord,
    Producer, ProducerConfig, Subscription, TopicPartition,
};
use ottla_protocol::{
    ApiKey, Records, encode_response,
    messages::{
        ApiVersionsResponse, FetchRequest, FetchResponse, FindCoordinatorResponse,
        ListOffsetsResponse, MetadataRequest, MetadataResponse, ProduceResponse,
        api_versions_response::ApiVersion,
        fetch_response::{FetchableTopicResponse, PartitionData},
        find_coordinator_response::Coordinator,
        list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse},
        metadata_response::{
            MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
        },
        produce_response::{PartitionProduceResponse, TopicProduceResponse},
    },
    parse_request,
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_types::ErrorCode;

const GROUP: &str = "g";
const TOPIC: &str = "t";

/// The APIs that a [`FakeBroker`] accepts, each at one version. It never answers the last two.
const SERVED: [(ApiKey, i16); 8] = [
    (ApiKey::API_VERSIONS, 3),
    (ApiKey::METADATA, 12),
    (ApiKey::PRODUCE, 9),
    (ApiKey::FETCH, 12),
    (ApiKey::LIST_OFFSETS, 7),
    (ApiKey::FIND_COORDINATOR, 4),
    (ApiKey::DESCRIBE_QUORUM, 2),
    (ApiKey::DESCRIBE_LOG_DIRS, 4),
];

/// A broker that knows one topic and accepts every record. Every fetch returns one record at offset
/// 0, and there is never a group coordinator.
#[derive(Default)]
struct FakeBroker {
    /// Ports of the brokers in its metadata, whose node ids are 0, 1 and so on. Broker `n` leads
    /// partition `n`.
    ports: Vec<u16>,
    coordinator_lookups: AtomicUsize,
    fetches: AtomicUsize,
    /// The broker that the first fetch is sent to, instead of getting a record.
    preferred_replica: Option<i32>,
    /// Whether broker 0 leads all partitions.
    leads_all: bool,
    /// A partition that may be neither read nor written.
    forbidden: Option<i32>,
    /// The partition that each fetch asked for first.
    first_asked: Mutex<Vec<i32>>,
    /// Whether a fetch returns only partition 0, as if that had used up `fetch.max.bytes`.
    truncates_fetches: bool,
    ignores_metadata: bool,
    /// The number of Metadata requests after which it ignores the others.
    metadata_limit: Option<usize>,
    metadata_requests: AtomicUsize,
    metadata_requested: tokio::sync::Notify,
}

impl FakeBroker {
    /// Serves every connection to `listener` in threads of their own.
    fn start(self, listener: TcpListener) -> Arc<Self> {
        let broker = Arc::new(self);
        let acceptor = Arc::clone(&broker);
        thread::spawn(move || {
            for client in listener.incoming() {
                let (client, broker) = (client.unwrap(), Arc::clone(&acceptor));
                thread::spawn(move || broker.serve(client));
            }
        });
        broker
    }

    /// Answers one client until it closes the connection.
    fn serve(&self, mut client: TcpStream) {
        let mut len = [0; 4];
        while client.read_exact(&mut len).is_ok() {
            let mut frame = vec![0; usize::try_from(u32::from_be_bytes(len)).expect("a length")];
            client.read_exact(&mut frame).expect("a frame");
            let (header, mut body) = parse_request(&frame).expect("a request");
            let (version, id) = (header.request_api_version, header.correlation_id);
            let answer = match ApiKey(header.request_api_key) {
                ApiKey::API_VERSIONS => encode_response(version, id, &versions(SERVED)),
                ApiKey::METADATA if self.ignores_metadata => continue,
                ApiKey::DESCRIBE_QUORUM | ApiKey::DESCRIBE_LOG_DIRS => continue,
                ApiKey::METADATA => {
                    let earlier = self.metadata_requests.fetch_add(1, Ordering::AcqRel);
                    if self.metadata_limit.is_some_and(|it| earlier >= it) {
                        continue;
                    }
                    self.metadata_requested.notify_waiters();
                    encode_response(version, id, &self.metadata())
                }
                ApiKey::PRODUCE => encode_response(version, id, &self.produced()),
                ApiKey::FETCH => {
                    let request = FetchRequest::decode(&mut body, version).unwrap();
                    let first = request.topics.first().unwrap().partitions.first().unwrap();
                    self.first_asked.lock().unwrap().push(first.partition);
                    let is_first = self.fetches.fetch_add(1, Ordering::AcqRel) == 0;
                    let preferred = self.preferred_replica.filter(|_| is_first);
                    encode_response(version, id, &self.fetched(preferred))
                }
                ApiKey::LIST_OFFSETS => encode_response(version, id, &self.offsets()),
                ApiKey::FIND_COORDINATOR => {
                    self.coordinator_lookups.fetch_add(1, Ordering::AcqRel);
                    encode_response(version, id, &no_coordinator())
                }
                other => panic!("{other:?} is not served"),
            };
            let bytes = answer.expect("an answer").to_vec().expect("in memory");
            if client.write_all(&bytes).is_err() {
                return;
            }
        }
    }

    fn metadata(&self) -> MetadataResponse<'static> {
        let broker = |(node_id, port): (i32, &u16)| MetadataResponseBroker {
            node_id,
            host: "127.0.0.1".into(),
            port: (*port).into(),
            ..MetadataResponseBroker::default()
        };
        let partition = |(index, _): (i32, &u16)| MetadataResponsePartition {
            partition_index: index,
            leader_id: if self.leads_all { 0 } else { index },
            ..MetadataResponsePartition::default()
        };
        MetadataResponse {
            brokers: (0..).zip(&self.ports).map(broker).collect(),
            topics: vec![MetadataResponseTopic {
                name: Some(TOPIC.into()),
                partitions: (0..).zip(&self.ports).map(partition).collect(),
                ..MetadataResponseTopic::default()
            }],
            ..MetadataResponse::default()
        }
    }

    fn access_to(&self, partition: i32) -> ErrorCode {
        if self.forbidden == Some(partition) {
            ErrorCode::TOPIC_AUTHORIZATION_FAILED
        } else {
            ErrorCode::NONE
        }
    }

    fn produced(&self) -> ProduceResponse<'static> {
        let partition = |(index, _): (i32, &u16)| PartitionProduceResponse {
            index,
            error_code: self.access_to(index),
            ..PartitionProduceResponse::default()
        };
        ProduceResponse {
            responses: vec![TopicProduceResponse {
                name: TOPIC.into(),
                partition_responses: (0..).zip(&self.ports).map(partition).collect(),
                ..TopicProduceResponse::default()
            }],
            ..ProduceResponse::default()
        }
    }

    fn fetched(&self, preferred_replica: Option<i32>) -> FetchResponse<'static> {
        let mut batch = BatchBuilder::new();
        batch.append(&RecordDraft::default());
        let batch = Records::View(&batch.build().unwrap()).into_owned();
        let partition = |(partition_index, _): (i32, &u16)| PartitionData {
            partition_index,
            error_code: self.access_to(partition_index),
            records: (preferred_replica.is_none()
                && (partition_index == 0 || !self.truncates_fetches))
                .then(|| batch.clone()),
            preferred_read_replica: preferred_replica.unwrap_or(-1),
            ..PartitionData::default()
        };
        FetchResponse {
            responses: vec![FetchableTopicResponse {
                topic: TOPIC.into(),
                partitions: (0..).zip(&self.ports).map(partition).collect(),
                ..FetchableTopicResponse::default()
            }],
            ..FetchResponse::default()
        }
    }

    /// The first offset of every partition.
    fn offsets(&self) -> ListOffsetsResponse<'static> {
        let partition = |(partition_index, _): (i32, &u16)| ListOffsetsPartitionResponse {
            partition_index,
            offset: 0,
            ..ListOffsetsPartitionResponse::default()
        };
        ListOffsetsResponse {
            topics: vec![ListOffsetsTopicResponse {
                name: TOPIC.into(),
                partitions: (0..).zip(&self.ports).map(partition).collect(),
                ..ListOffsetsTopicResponse::default()
            }],
            ..ListOffsetsResponse::default()
        }
    }
}

fn versions<const N: usize>(served: [(ApiKey, i16); N]) -> ApiVersionsResponse<'static> {
    let version = |(key, version): (ApiKey, i16)| ApiVersion {
        api_key: key.0,
        min_version: version,
        max_version: version,
        ..ApiVersion::default()
    };
    ApiVersionsResponse {
        api_keys: served.map(version).to_vec(),
        ..ApiVersionsResponse::default()
    }
}

fn no_coordinator() -> FindCoordinatorResponse<'static> {
    FindCoordinatorResponse {
        coordinators: vec![Coordinator {
            key: GROUP.into(),
            node_id: -1,
            error_code: ErrorCode::COORDINATOR_NOT_AVAILABLE,
            ..Coordinator::default()
        }],
        ..FindCoordinatorResponse::default()
    }
}

/// A listener on a free port. Until it is served it is a silent broker: the kernel completes
/// connections to it, and nothing answers them.
fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, port)
}

#[tokio::test]
async fn a_silent_broker_does_not_delay_connections_to_others() {
    let ((_silent, silent_port), (good, good_port)) = (listen(), listen());
    FakeBroker::default().start(good);
    let bootstrap = format!("127.0.0.1:{silent_port},127.0.0.1:{good_port}");
    let cluster = Cluster::new(ClientConfig::new(&bootstrap).unwrap());
    tokio::select! {
        biased;
        _ = cluster.node(-1) => panic!("the silent broker came first"),
        good = cluster.node(-2) => assert!(good.unwrap().is_open()),
    }
}

#[tokio::test]
async fn a_broker_can_be_connected_to_before_any_other_call() {
    let (listener, port) = listen();
    let broker = FakeBroker {
        ports: vec![port],
        ..FakeBroker::default()
    };
    broker.start(listener);
    let cluster = Cluster::new(ClientConfig::new(&format!("127.0.0.1:{port}")).unwrap());
    assert!(cluster.node(0).await.unwrap().is_open());
    let unknown = cluster.node(1).await.unwrap_err();
    assert!(matches!(unknown, ClientError::Disconnected), "{unknown:?}");
}

#[tokio::test]
async fn everyone_who_waits_for_a_broker_hears_that_it_cannot_be_reached() {
    let (closing, port) = listen();
    let cluster = Cluster::new(ClientConfig::new(&format!("127.0.0.1:{port}")).unwrap());
    // The one connection that is accepted is closed; a second attempt would wait for ever.
    thread::spawn(move || {
        drop(closing.accept().unwrap());
        loop {
            thread::park();
        }
    });
    let (first, second) = tokio::join!(cluster.node(-1), cluster.node(-1));
    assert_eq!(
        first.unwrap_err().to_string(),
        second.unwrap_err().to_string()
    );
}

#[tokio::test]
async fn a_silent_leader_does_not_delay_records_for_other_partitions() {
    let ((_silent, silent_port), (good, good_port)) = (listen(), listen());
    let broker = FakeBroker {
        ports: vec![silent_port, good_port],
        ..FakeBroker::default()
    };
    broker.start(good);
    let client = ClientConfig::new(&format!("127.0.0.1:{good_port}")).unwrap();
    let config = ProducerConfig {
        idempotent: false,
        linger: Duration::ZERO,
        retries: 0,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(client, config);
    let record = |partition| ProduceRecord {
        topic: TOPIC,
        partition: Some(partition),
        value: Some(b"v"),
        ..ProduceRecord::default()
    };
    let to_silent = producer.send(&record(0)).await.unwrap();
    let to_good = producer.send(&record(1)).await.unwrap();
    tokio::select! {
        biased;
        _ = to_silent.wait() => panic!("the silent leader came first"),
        written = to_good.wait() => assert_eq!(written.unwrap().partition, 1),
    }
}

#[tokio::test]
async fn a_silent_leader_does_not_delay_reading_other_partitions() {
    let ((_silent, silent_port), (good, good_port)) = (listen(), listen());
    let broker = FakeBroker {
        ports: vec![silent_port, good_port],
        ..FakeBroker::default()
    };
    broker.start(good);
    let client = ClientConfig::new(&format!("127.0.0.1:{good_port}")).unwrap();
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(client, config);
    consumer.assign([0, 1].map(|index| TopicPartition::new(TOPIC, index)));
    // Shorter than the request to the silent leader, which ends after 30 seconds.
    let polled = consumer.poll(Duration::from_secs(20)).await.unwrap();
    let partitions: Vec<_> = polled.iter().map(|batches| batches.partition()).collect();
    assert_eq!(partitions, [&TopicPartition::new(TOPIC, 1)]);
}

/// Reads partition 0 of a leader that sends its first fetch to the broker at `follower_port`. Gives the
/// number of fetches that the leader got until a record came.
async fn read_from_follower(follower_port: u16) -> usize {
    let (listener, port) = listen();
    let leader = FakeBroker {
        ports: vec![port, follower_port],
        preferred_replica: Some(1),
        ..FakeBroker::default()
    };
    let leader = leader.start(listener);
    let client = ClientConfig::new(&format!("127.0.0.1:{port}")).unwrap();
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        rack: "near".to_owned(),
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(client, config);
    consumer.assign([TopicPartition::new(TOPIC, 0)]);
    model::limited(async {
        while consumer
            .poll(Duration::from_secs(20))
            .await
            .unwrap()
            .is_empty()
        {}
    })
    .await;
    leader.fetches.load(Ordering::Acquire)
}

#[tokio::test]
async fn a_consumer_reads_from_the_follower_that_the_leader_names() {
    let (listener, port) = listen();
    let follower = FakeBroker {
        ports: vec![port],
        ..FakeBroker::default()
    };
    let follower = follower.start(listener);
    assert_eq!(read_from_follower(port).await, 1);
    assert!(follower.fetches.load(Ordering::Acquire) > 0);
}

#[tokio::test]
async fn a_consumer_returns_to_the_leader_when_the_follower_is_gone() {
    let (listener, port) = listen();
    drop(listener);
    assert!(read_from_follower(port).await > 1);
}

#[tokio::test]
async fn a_consumer_goes_on_asking_for_a_coordinator_past_its_poll_interval() {
    let (listener, port) = listen();
    let broker = FakeBroker {
        ports: vec![port],
        ..FakeBroker::default()
    };
    let broker = broker.start(listener);
    let client = ClientConfig {
        retry_backoff: Duration::from_millis(1),
        ..ClientConfig::new(&format!("127.0.0.1:{port}")).unwrap()
    };
    let config = ConsumerConfig {
        group_id: Some(GROUP.to_owned()),
        max_poll_interval: Duration::ZERO,
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(client, config);
    consumer.subscribe(Subscription::Topics(vec![TOPIC.into()]));
    model::limited(async {
        while broker.coordinator_lookups.load(Ordering::Acquire) < 4 {
            let polled = consumer.poll(Duration::from_millis(20)).await;
            assert!(polled.unwrap().is_empty());
        }
    })
    .await;
}

/// Starts `broker` as the leader of two partitions.
fn sole_leader(broker: FakeBroker) -> (Arc<FakeBroker>, ClientConfig) {
    let (listener, port) = listen();
    let broker = FakeBroker {
        ports: vec![port; 2],
        leads_all: true,
        ..broker
    };
    (
        broker.start(listener),
        ClientConfig::new(&format!("127.0.0.1:{port}")).unwrap(),
    )
}

fn consumer_of_both(client: ClientConfig) -> Consumer {
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(client, config);
    consumer.assign([0, 1].map(|index| TopicPartition::new(TOPIC, index)));
    consumer
}

#[tokio::test]
async fn records_are_returned_before_the_error_of_a_later_partition() {
    let (_, client) = sole_leader(FakeBroker {
        forbidden: Some(1),
        ..FakeBroker::default()
    });
    let mut consumer = consumer_of_both(client);
    let limit = Duration::from_secs(20);
    assert_eq!(consumer.poll(limit).await.unwrap().len(), 1);
    let error = consumer.poll(limit).await.unwrap_err();
    assert_eq!(error.code(), Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
}

#[tokio::test]
async fn a_denied_write_or_read_names_the_topic() {
    let (_, client) = sole_leader(FakeBroker {
        forbidden: Some(0),
        ..FakeBroker::default()
    });
    let denial = format!("Not authorized to access topics: [{TOPIC}]");
    let config = ProducerConfig {
        idempotent: false,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(client.clone(), config);
    let record = ProduceRecord {
        topic: TOPIC,
        partition: Some(0),
        ..ProduceRecord::default()
    };
    let written = producer.send(&record).await.unwrap().wait().await;
    assert_eq!(written.unwrap_err().to_string(), denial);

    let mut consumer = consumer_of_both(client);
    consumer.assign([TopicPartition::new(TOPIC, 0)]);
    let read = consumer.poll(Duration::from_secs(20)).await;
    assert_eq!(read.unwrap_err().to_string(), denial);
}

#[tokio::test]
async fn a_partition_that_returned_records_is_fetched_last() {
    let (broker, client) = sole_leader(FakeBroker {
        truncates_fetches: true,
        ..FakeBroker::default()
    });
    let mut consumer = consumer_of_both(client);
    model::limited(async {
        while broker.fetches.load(Ordering::Acquire) < 2 {
            consumer.poll(Duration::from_millis(20)).await.unwrap();
        }
    })
    .await;
    assert!(broker.first_asked.lock().unwrap().starts_with(&[0, 1]));
}

#[tokio::test]
async fn a_connection_is_replaced_after_a_timeout() {
    let (_, client) = sole_leader(FakeBroker {
        ignores_metadata: true,
        ..FakeBroker::default()
    });
    let cluster = Cluster::new(client);
    let connection = cluster.node(-1).await.unwrap();
    let request = MetadataRequest::default();
    let result = connection
        .call_within(&request, Duration::from_millis(20))
        .await;
    assert!(matches!(result, Err(ClientError::Timeout(_))));
    // Lets the writer task run, in case the limit passed before it did.
    tokio::task::yield_now().await;
    assert!(!connection.is_open());
    assert!(cluster.node(-1).await.unwrap().is_open());
}

#[tokio::test]
async fn a_broker_that_has_stopped_responding_is_not_chosen() {
    let [(silent, silent_port), (good, good_port)] = [listen(), listen()];
    let broker = |ignores_metadata| FakeBroker {
        ports: vec![silent_port, good_port],
        ignores_metadata,
        ..FakeBroker::default()
    };
    broker(true).start(silent);
    broker(false).start(good);
    let cluster = Cluster::new(ClientConfig::new(&format!("127.0.0.1:{good_port}")).unwrap());
    // The only known broker with an open connection, which would otherwise be preferred.
    let silent = cluster.node(0).await.unwrap();
    let (request, limit) = (MetadataRequest::default(), Duration::from_secs(3600));
    let deadline = tokio::time::Instant::now() + limit;
    let chooses_another = async {
        while Arc::ptr_eq(&cluster.any(deadline, "test").await.unwrap(), &silent) {
            tokio::task::yield_now().await;
        }
    };
    tokio::select! {
        _ = silent.call_within(&request, limit) => panic!("the request has ended"),
        () = model::limited(chooses_another) => {}
    }
}

#[tokio::test]
async fn a_producer_refreshes_old_metadata() {
    let (broker, mut client) = sole_leader(FakeBroker::default());
    client.metadata_max_age = Duration::ZERO;
    let config = ProducerConfig {
        idempotent: false,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(client, config);
    let record = ProduceRecord {
        topic: TOPIC,
        ..ProduceRecord::default()
    };
    producer.send(&record).await.unwrap().wait().await.unwrap();
    let refresh = broker.metadata_requested.notified();
    assert!(
        tokio::time::timeout(Duration::from_secs(20), refresh)
            .await
            .is_ok()
    );
}
