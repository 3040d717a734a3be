//! The example `prefixing_proxy`, between a client and a broker that the tests play.

use std::{
    net::{Shutdown, TcpListener, TcpStream},
    thread::{self, JoinHandle},
};

use ottla_protocol::{
    AnyRequest, AnyResponse, ApiKey, ErrorCode, Records, Request, Response, Uuid, encode_request,
    encode_response,
    messages::{
        self as m, RequestHeader,
        api_versions_response::ApiVersion,
        find_coordinator_response::Coordinator,
        metadata_request::MetadataRequestTopic,
        metadata_response::{MetadataResponseBroker, MetadataResponseTopic},
        produce_request::{PartitionProduceData, TopicProduceData},
        produce_response::TopicProduceResponse,
    },
    read_frame,
};

use crate::prefixing_proxy::relay;

const LIMIT: usize = 1 << 20;

/// Both ends of a connection through the proxy, whose prefix is `p.`.
struct Ends {
    client: TcpStream,
    broker: TcpStream,
    proxy_port: i32,
    proxy: JoinHandle<Result<(), String>>,
}

impl Ends {
    fn connect() -> Self {
        let broker = TcpListener::bind("127.0.0.1:0").unwrap();
        let broker_address = broker.local_addr().unwrap().to_string();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let proxy = thread::spawn(move || {
            let (client, _) = listener.accept().unwrap();
            relay(&client, &broker_address, "p.").map_err(|error| error.to_string())
        });
        Self {
            client: TcpStream::connect(address).unwrap(),
            broker: broker.accept().unwrap().0,
            proxy_port: address.port().into(),
            proxy,
        }
    }

    /// Sends a request as the client, and returns it as the broker receives it.
    fn send(&self, version: i16, request: &impl Request) -> AnyRequest<'static> {
        let frame = encode_request(version, &RequestHeader::default(), request).unwrap();
        frame.write_to(&self.client).unwrap();
        let frame = read_frame(&self.broker, LIMIT).unwrap().unwrap();
        AnyRequest::decode_shared(&frame).unwrap().1
    }

    /// Sends a response as the broker, and returns it as the client receives it.
    fn answer<R: Response>(&self, version: i16, response: &R) -> AnyResponse<'static> {
        encode_response(version, 7, response)
            .unwrap()
            .write_to(&self.broker)
            .unwrap();
        let frame = read_frame(&self.client, LIMIT).unwrap().unwrap();
        let (header, response) = AnyResponse::decode_shared(R::API_KEY, version, &frame).unwrap();
        assert_eq!(header.correlation_id, 7);
        response
    }
}

fn metadata_request(name: &'static str) -> m::MetadataRequest<'static> {
    let topic = MetadataRequestTopic {
        name: Some(name.into()),
        ..Default::default()
    };
    m::MetadataRequest {
        topics: Some(vec![topic]),
        ..Default::default()
    }
}

fn metadata(host: &'static str, port: i32, names: &[&'static str]) -> m::MetadataResponse<'static> {
    let broker = MetadataResponseBroker {
        host: host.into(),
        port,
        ..Default::default()
    };
    let topics = names.iter().map(|name| MetadataResponseTopic {
        name: Some((*name).into()),
        ..Default::default()
    });
    m::MetadataResponse {
        brokers: vec![broker],
        topics: topics.collect(),
        ..Default::default()
    }
}

fn produce(acks: i16, name: &'static str, topic_id: Uuid) -> m::ProduceRequest<'static> {
    let partition = PartitionProduceData {
        records: Some(Records::View(b"batch")),
        ..Default::default()
    };
    let topic = TopicProduceData {
        name: name.into(),
        topic_id,
        partition_data: vec![partition],
        ..Default::default()
    };
    m::ProduceRequest {
        acks,
        topic_data: vec![topic],
        ..Default::default()
    }
}

#[test]
fn metadata_has_the_address_of_the_proxy_and_only_the_topics_with_the_prefix() {
    let ends = Ends::connect();
    for version in ApiKey::METADATA.versions().unwrap() {
        assert_eq!(
            ends.send(version, &metadata_request("a")),
            AnyRequest::Metadata(metadata_request("p.a"))
        );
        let all = metadata("broker.invalid", 1, &["a", "p.", "p.a", "p.p.b", "q.p.c"]);
        let visible = metadata("127.0.0.1", ends.proxy_port, &["a", "p.b"]);
        assert_eq!(ends.answer(version, &all), AnyResponse::Metadata(visible));
    }
}

#[test]
fn the_proxy_is_every_coordinator_that_is_found() {
    let ends = Ends::connect();
    let single = |host: &'static str, port| m::FindCoordinatorResponse {
        host: host.into(),
        port,
        ..Default::default()
    };
    ends.send(3, &m::FindCoordinatorRequest::default());
    let expected = AnyResponse::FindCoordinator(single("127.0.0.1", ends.proxy_port));
    assert_eq!(ends.answer(3, &single("broker.invalid", 1)), expected);

    let batched = |host: &'static str, port| {
        let found = Coordinator {
            host: host.into(),
            port,
            ..Default::default()
        };
        let failed = Coordinator {
            error_code: ErrorCode::COORDINATOR_NOT_AVAILABLE,
            port: -1,
            ..Default::default()
        };
        m::FindCoordinatorResponse {
            coordinators: vec![found, failed],
            ..Default::default()
        }
    };
    ends.send(4, &m::FindCoordinatorRequest::default());
    let expected = AnyResponse::FindCoordinator(batched("127.0.0.1", ends.proxy_port));
    assert_eq!(ends.answer(4, &batched("broker.invalid", 1)), expected);
}

#[test]
fn the_proxy_waits_for_no_response_with_acks_0() {
    let ends = Ends::connect();
    for _ in 0..2 {
        assert_eq!(
            ends.send(9, &produce(0, "a", Uuid::ZERO)),
            AnyRequest::Produce(produce(0, "p.a", Uuid::ZERO))
        );
    }
    ends.client.shutdown(Shutdown::Write).unwrap();
    assert_eq!(ends.proxy.join().unwrap(), Ok(()));
}

#[test]
fn a_topic_id_passes_unchanged() {
    let ends = Ends::connect();
    let topic_id = Uuid([7; 16]);
    assert_eq!(
        ends.send(13, &produce(1, "", topic_id)),
        AnyRequest::Produce(produce(1, "", topic_id))
    );
    let topic = TopicProduceResponse {
        topic_id,
        ..Default::default()
    };
    let response = m::ProduceResponse {
        responses: vec![topic],
        ..Default::default()
    };
    assert_eq!(ends.answer(13, &response), AnyResponse::Produce(response));
}

#[test]
fn a_client_learns_only_the_versions_that_the_proxy_can_decode() {
    let ends = Ends::connect();
    let versions = |apis: &[(i16, i16)]| {
        let apis = apis.iter().map(|&(api_key, max_version)| ApiVersion {
            api_key,
            max_version,
            ..Default::default()
        });
        m::ApiVersionsResponse {
            api_keys: apis.collect(),
            ..Default::default()
        }
    };
    ends.send(3, &m::ApiVersionsRequest::default());
    let known = versions(&[(0, m::ProduceRequest::MAX_VERSION)]);
    assert_eq!(
        ends.answer(3, &versions(&[(0, 99), (999, 0)])),
        AnyResponse::ApiVersions(known)
    );
}

#[test]
fn the_client_is_disconnected_when_the_broker_disconnects() {
    let ends = Ends::connect();
    ends.send(12, &metadata_request("a"));
    drop(ends.broker);
    assert_eq!(read_frame(&ends.client, LIMIT).unwrap(), None);
    assert!(ends.proxy.join().unwrap().is_err());
}

#[test]
fn the_example_has_at_most_70_lines() {
    assert!(
        include_str!("../../examples/prefixing_proxy.rs")
            .lines()
            .count()
            <= 70
    );
}
