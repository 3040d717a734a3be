//! Quotas on a real process. Elapsed times have lower bounds only.

use std::time::{Duration, Instant};

use ottla_protocol::{Records, messages as m};

use crate::{sasl::peer::Peer, server::Server};

fn set_default_quota(admin: &mut Peer, entity_type: &str, key: &str, value: f64) {
    use m::alter_client_quotas_request::{EntityData, EntryData, OpData};
    let entry = EntryData {
        entity: vec![EntityData {
            entity_type: entity_type.into(),
            entity_name: None,
            ..EntityData::default()
        }],
        ops: vec![OpData {
            key: key.into(),
            value,
            ..OpData::default()
        }],
        ..EntryData::default()
    };
    admin.send(
        1,
        &m::AlterClientQuotasRequest {
            entries: vec![entry],
            ..Default::default()
        },
    );
    admin.receive().unwrap();
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the mute is in real time")]
fn a_throttled_connection_is_muted_and_an_address_is_refused() {
    use m::produce_request::{PartitionProduceData, TopicProduceData};
    let server = Server::start_new();
    let mut peer = Peer::open(server.address());
    set_default_quota(&mut peer, "client-id", "producer_byte_rate", 1000.0);

    // A request counts even if it fails. This one exceeds the credit of ten seconds by half a second.
    let data = PartitionProduceData {
        records: Some(Records::View(&[0; 10_500])),
        ..Default::default()
    };
    let topic = TopicProduceData {
        name: "t".into(),
        partition_data: vec![data],
        ..Default::default()
    };
    let started = Instant::now();
    peer.send(
        12,
        &m::ProduceRequest {
            acks: 1,
            topic_data: vec![topic],
            ..Default::default()
        },
    );
    peer.send(0, &m::ApiVersionsRequest::default());
    assert!(peer.receive().is_some() && peer.receive().is_some());
    assert!(started.elapsed() >= Duration::from_millis(500));

    set_default_quota(&mut peer, "ip", "connection_creation_rate", 1.0);
    let is_served = || {
        let mut peer = Peer::open(server.address());
        peer.send(0, &m::ApiVersionsRequest::default());
        peer.receive().is_some()
    };
    let served = (0..200).take_while(|_| is_served()).count();
    assert!((1..200).contains(&served), "{served}");
}
