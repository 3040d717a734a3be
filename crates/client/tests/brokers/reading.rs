//! `PartitionReader`, and the data in its failures.

use std::sync::Arc;

use ottla_client::{
    Admin, ClientConfig, ClusterMetadata, ConsumerConfig, ErrorCode, OffsetSpec, Uuid,
    relay::{BatchFetcher, Context as _, Endpoint, PartitionReader},
};
use ottla_records::{BatchBuilder, Offset, RecordDraft};

use crate::{TOPIC, consuming::partition, model::Model};

async fn connect(client: &ClientConfig) -> (BatchFetcher, Arc<ClusterMetadata>) {
    let config = ConsumerConfig {
        fetch_max_wait: std::time::Duration::ZERO,
        ..ConsumerConfig::default()
    };
    let fetcher = BatchFetcher::new(client.clone(), config);
    let metadata = fetcher.metadata(&[TOPIC.into()]).await.unwrap();
    (fetcher, metadata)
}

#[tokio::test]
async fn a_read_fails_without_progress_and_in_another_topic() {
    let (model, client) = Model::start(&[1]);
    model.with(|it| it.first().append("a b"));
    let ((fetcher, metadata), name) = (connect(&client).await, partition(0));
    let reader = PartitionReader::new(&fetcher, &metadata, &name, None).unwrap();
    assert_eq!(reader.offset(OffsetSpec::Latest).await, Ok(Some(2)));
    assert_eq!(reader.read(0).await.unwrap().1, 2);
    let empty = reader.read(2).await.unwrap_err();
    assert_eq!(empty.code(), Some(ErrorCode::OFFSET_NOT_AVAILABLE));

    let other = PartitionReader::new(&fetcher, &metadata, &name, Some(Uuid::ZERO)).unwrap_err();
    assert_eq!(other.endpoint(), Some(&Endpoint::Cluster(client.bootstrap)));
    model.with(|it| it.recreate(&[1]));
    let recreated = reader.read(0).await.unwrap_err();
    assert_eq!(recreated.code(), Some(ErrorCode::UNKNOWN_TOPIC_ID));
}

#[tokio::test]
async fn a_failure_keeps_its_cause_and_its_broker_under_more_context() {
    let (model, client) = Model::start(&[1]);
    let ((fetcher, metadata), name) = (connect(&client).await, partition(0));
    let reader = PartitionReader::new(&fetcher, &metadata, &name, None).unwrap();
    model.with(|it| it.first().elect(1));
    let read = reader.read(0).await.context("read it");
    let failure = read
        .context_at(&Admin::new(client.clone()), "copy it")
        .unwrap_err();
    let cause = failure.cause_as::<ottla_client::ClientError>().unwrap();
    assert_eq!(cause.code(), Some(ErrorCode::FENCED_LEADER_EPOCH));
    assert_eq!(
        failure.to_string(),
        format!("Cannot copy it: Cannot read it: {cause}")
    );
    assert_eq!(
        failure.endpoint(),
        Some(&Endpoint::Broker(client.bootstrap, 1))
    );
}

#[tokio::test]
async fn partitions_of_one_leader_share_a_request_and_fail_separately() {
    let (model, client) = Model::start(&[1, 0, 1]);
    model.with(|it| it.first().append("a"));
    let ((fetcher, metadata), names) = (connect(&client).await, [0, 1, 2].map(partition));
    let readers = names
        .iter()
        .map(|it| PartitionReader::new(&fetcher, &metadata, it, None).unwrap());
    let wanted = Vec::from_iter(readers.zip([0, 0, 5]));
    let results = PartitionReader::fetch_each(&wanted, i32::MAX).await;
    let results = results.into_iter().map(|it| match it.unwrap() {
        Ok(outcome) => Ok(outcome.batches.is_some()),
        Err(failure) => Err(failure.code().unwrap()),
    });
    assert_eq!(
        Vec::from_iter(results),
        [Ok(true), Ok(false), Err(ErrorCode::OFFSET_OUT_OF_RANGE)]
    );
    assert_eq!(model.with(|it| it.fetches), 2);
}

/// A batch of two records.
fn pair(base: i64) -> Vec<u8> {
    let (mut builder, value) = (
        BatchBuilder::new().base_offset(Offset(base)),
        base.to_be_bytes(),
    );
    for _ in 0..2 {
        builder.append(&RecordDraft {
            value: Some(&value),
            ..RecordDraft::default()
        });
    }
    builder.build().unwrap()
}

/// Reads a log that ends at offset 14 and has its second segment at 8, and adds its batches to `copy` until a read fails.
async fn copy_log(
    model: &Model,
    reader: PartitionReader<'_>,
    log: &[Vec<u8>],
    (copy, offset): &mut (Vec<Vec<u8>>, i64),
) {
    let (old, new) = log.split_at(log.len().div_ceil(2));
    model.with(|it| it.first().segments = ([(0, old.to_vec()), (8, new.to_vec())].into(), 14));
    while let Ok((read, next)) = reader.read(*offset).await {
        copy.extend(read.batches().map(|it| it.unwrap().0.bytes().to_vec()));
        *offset = next;
    }
}

#[tokio::test]
async fn a_copy_crosses_gaps_but_keeps_no_damaged_base_offset() {
    let (model, client) = Model::start(&[1]);
    let (intact, name) = ([0, 2, 4, 6, 8, 10, 12].map(pair), partition(0));
    let size = i32::try_from(intact[0].len()).unwrap();
    for max_partition_fetch_bytes in [1, size * 2, size * 3 - 1, 1 << 20] {
        let config = ConsumerConfig {
            fetch_max_wait: std::time::Duration::ZERO,
            max_partition_fetch_bytes,
            ..ConsumerConfig::default()
        };
        let fetcher = BatchFetcher::new(client.clone(), config);
        let metadata = fetcher.metadata(&[TOPIC.into()]).await.unwrap();
        let reader = PartitionReader::new(&fetcher, &metadata, &name, None).unwrap();
        let (compacted, mut copy) = ([1, 5, 9, 12].map(pair), (Vec::new(), 0));
        copy_log(&model, reader, &compacted, &mut copy).await;
        assert_eq!(copy.0, compacted);
        for (index, base) in (0_i64..14).step_by(2).enumerate() {
            for wrong in [-100, -4, -2, -1, 1, 2, 3, 4, 256, 1 << 62].map(|it| base + it) {
                // No fetch returns a first batch that ends before its segment.
                if base % 8 == 0 && wrong + 2 <= base {
                    continue;
                }
                let (mut damaged, mut copy) = (intact.clone(), (Vec::new(), 0));
                damaged[index][..8].copy_from_slice(&wrong.to_be_bytes());
                copy_log(&model, reader, &damaged, &mut copy).await;
                copy_log(&model, reader, &intact, &mut copy).await;
                assert!(
                    copy.0 == intact,
                    "{base} as {wrong}, {max_partition_fetch_bytes} bytes"
                );
            }
        }
    }
}
