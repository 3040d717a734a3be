//! `PartitionReader`, and the data in its failures.

use std::sync::Arc;

use ottla_client::{
    Admin, ClientConfig, ClusterMetadata, ConsumerConfig, ErrorCode, OffsetSpec, Uuid,
    relay::{BatchFetcher, Context as _, Endpoint, PartitionReader},
};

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
