//! Decodes and encodes the same frames with `ottla-protocol` and `kafka-protocol`, and measures the CPU time.
//!
//! Both treat record batches as bytes. `kafka-protocol` always decodes to owned values that share the input, and copies
//! the batches when it encodes. `ottla` borrows from the input and copies likewise. `ottla-shared` is owned, and copies no batch.

use std::{hint::black_box, time::Duration};

use criterion::{
    BenchmarkGroup, Criterion, criterion_group, criterion_main, measurement::WallTime,
};
use kafka_protocol::{
    messages as peer,
    protocol::{Decodable, Encodable},
};
use ottla_protocol::{
    AnyRequest, AnyResponse, Bytes, Frame, Records, Response, encode_request, encode_response,
    messages::{RequestHeader, fetch_response::*, metadata_response::*, produce_request::*},
};
use rustix::time::{ClockId, clock_gettime};

type Group<'a> = BenchmarkGroup<'a, WallTime>;

static BATCH: [u8; 16 << 10] = [7; 16 << 10];

fn measure<T>(group: &mut Group<'_>, name: &str, mut work: impl FnMut() -> T) {
    let cpu_time = || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap();
    group.bench_function(name, |bencher| {
        bencher.iter_custom(|count| {
            let start = cpu_time();
            (0..count).for_each(|_| drop(black_box(work())));
            cpu_time() - start
        });
    });
}

fn without_length(frame: Frame) -> Bytes {
    Bytes::from(frame.to_vec().unwrap()).slice(4..)
}

fn measure_peer<H: Decodable + Encodable, M: Decodable + Encodable>(
    group: &mut Group<'_>,
    frame: &Bytes,
    header_version: i16,
    version: i16,
) {
    let decode = || {
        let mut bytes = black_box(frame).clone();
        let header = H::decode(&mut bytes, header_version).unwrap();
        (header, M::decode(&mut bytes, version).unwrap())
    };
    let (header, body) = decode();
    let encode = || {
        let size =
            header.compute_size(header_version).unwrap() + body.compute_size(version).unwrap();
        let mut bytes = Vec::with_capacity(size);
        header.encode(&mut bytes, header_version).unwrap();
        body.encode(&mut bytes, version).unwrap();
        bytes
    };
    assert_eq!(encode(), *frame);
    measure(group, "decode/kafka-protocol", decode);
    measure(group, "encode/kafka-protocol", encode);
}

/// Compares a response at version 12. `M` is its type in `kafka-protocol`.
fn compare_response<M: Decodable + Encodable, R: Response>(group: &mut Group<'_>, response: &R) {
    let frame = without_length(encode_response(12, 1, response).unwrap());
    let borrow = || AnyResponse::decode(R::API_KEY, 12, black_box(&frame)).unwrap();
    let share = || AnyResponse::decode_shared(R::API_KEY, 12, black_box(&frame)).unwrap();
    measure(group, "decode/ottla-shared", share);
    measure(group, "decode/ottla", borrow);
    measure_peer::<peer::ResponseHeader, M>(group, &frame, 1, 12);
    for (name, (header, body)) in [("encode/ottla", borrow()), ("encode/ottla-shared", share())] {
        measure(group, name, || body.encode(12, &header).unwrap());
    }
}

fn produce(criterion: &mut Criterion) {
    let partition = |index| PartitionProduceData {
        index,
        records: Some(Records::View(&BATCH)),
        ..Default::default()
    };
    let topic = TopicProduceData {
        name: "orders".into(),
        partition_data: (0..10).map(partition).collect(),
        ..Default::default()
    };
    let request = ProduceRequest {
        topic_data: vec![topic],
        ..Default::default()
    };
    let frame = without_length(encode_request(9, &RequestHeader::default(), &request).unwrap());
    let group = &mut criterion.benchmark_group("produce-160-KiB");
    let borrow = || AnyRequest::decode(black_box(&frame)).unwrap();
    let share = || AnyRequest::decode_shared(black_box(&frame)).unwrap();
    measure(group, "decode/ottla-shared", share);
    measure(group, "decode/ottla", borrow);
    measure_peer::<peer::RequestHeader, peer::ProduceRequest>(group, &frame, 2, 9);
    for (name, (header, body)) in [("encode/ottla", borrow()), ("encode/ottla-shared", share())] {
        measure(group, name, || body.encode(&header).unwrap());
    }
}

fn fetch(criterion: &mut Criterion) {
    let partition = |partition_index| PartitionData {
        partition_index,
        records: Some(Records::View(&BATCH)),
        ..Default::default()
    };
    let topic = FetchableTopicResponse {
        topic: "orders".into(),
        partitions: (0..64).map(partition).collect(),
        ..Default::default()
    };
    let response = FetchResponse {
        responses: vec![topic],
        ..Default::default()
    };
    let group = &mut criterion.benchmark_group("fetch-1-MiB");
    compare_response::<peer::FetchResponse, _>(group, &response);
}

fn metadata(criterion: &mut Criterion) {
    let partition = |partition_index| MetadataResponsePartition {
        partition_index,
        replica_nodes: vec![1, 2, 3],
        isr_nodes: vec![1, 2, 3],
        ..Default::default()
    };
    let topic = |number| MetadataResponseTopic {
        name: Some(format!("topic-{number}").into()),
        partitions: (0..100).map(partition).collect(),
        ..Default::default()
    };
    let response = MetadataResponse {
        topics: (0..10).map(topic).collect(),
        ..Default::default()
    };
    let group = &mut criterion.benchmark_group("metadata-1000-partitions");
    compare_response::<peer::MetadataResponse, _>(group, &response);
}

criterion_group! {
    name = benches;
    config = Criterion::default().warm_up_time(Duration::from_millis(200)).measurement_time(Duration::from_secs(1)).nresamples(5000);
    targets = produce, fetch, metadata
}
criterion_main!(benches);
