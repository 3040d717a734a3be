//! The simulated clients. All of them use one replicated topic, and add their requests and results to the history.

mod classic_group;
mod consumer;
mod consumer_group;
mod producer;
mod share_group;
mod transactions;

use ottla_protocol::{
    Request,
    messages::{FindCoordinatorRequest, FindCoordinatorResponse},
};
use ottla_types::{BrokerId, ErrorCode, PartitionIndex, TopicId, TopicPartition};

use super::tasks::{Client, Executor, TaskId};
use crate::Response;

pub(super) use consumer::{OFFSET_FETCH, fetched_offset, offset_fetch_request, visible_records};
pub(super) use producer::{FIRST_ID, PRODUCE};
pub(super) use share_group::Deliveries;

pub(super) const TOPIC: &str = "records";
pub(super) const PARTITIONS: i32 = 2;

/// Starts all clients. Returns the tasks of the producers, which end in [`Phase::Rest`](super::Phase::Rest).
pub(super) fn spawn(executor: &mut Executor, has_key_order: bool) -> Vec<TaskId> {
    executor.world().deliveries = Some(Deliveries::new(has_key_order));
    for index in 0..PARTITIONS {
        executor.spawn(async move |client| consumer::run(client, index).await);
    }
    for number in 0..2 {
        executor.spawn(async move |client| classic_group::run(client, number).await);
        executor.spawn(async move |client| consumer_group::run(client, number).await);
        executor.spawn(async move |client| share_group::run(client, number).await);
    }
    let mut producers = Vec::new();
    for number in 0..3 {
        producers.push(executor.spawn(async move |client| producer::run(client, number).await));
    }
    for protocol in [transactions::Protocol::V1, transactions::Protocol::V2] {
        producers
            .push(executor.spawn(async move |client| transactions::run(client, protocol).await));
    }
    producers
}

/// Starts the producers and the share group of a tiered run, and returns the tasks of the producers. The group begins
/// late, when its first records are only in the store.
pub(super) fn spawn_for_tiering(executor: &mut Executor, has_both_protocols: bool) -> Vec<TaskId> {
    executor.world().deliveries = Some(Deliveries::default());
    executor.spawn(async |client| {
        client.pause(40_000).await;
        share_group::run(client, 0).await;
    });
    let mut producers = Vec::new();
    for number in 0..PARTITIONS.unsigned_abs() {
        producers.push(executor.spawn(async move |client| producer::run(client, number).await));
    }
    let older = has_both_protocols.then_some(transactions::Protocol::V1);
    for protocol in older.into_iter().chain([transactions::Protocol::V2]) {
        producers
            .push(executor.spawn(async move |client| transactions::run(client, protocol).await));
    }
    producers
}

/// A partition of the topic.
pub(super) fn partition(index: i32) -> TopicPartition {
    TopicPartition::new(TOPIC, PartitionIndex(index))
}

/// Turns an error code into a result.
pub(super) fn check(code: ErrorCode) -> Result<(), ErrorCode> {
    if code.is_none() { Ok(()) } else { Err(code) }
}

impl Client {
    /// The id of the topic. Waits until the topic exists.
    async fn topic_id(&self) -> TopicId {
        loop {
            if let Some(id) = self.bootstrap().await.1.topics().id_of(TOPIC) {
                return id;
            }
            self.pause(200).await;
        }
    }

    /// The leader of a partition in the metadata of a random broker. Waits until there is one.
    pub(super) async fn leader(&self, topic: &str, index: i32) -> BrokerId {
        loop {
            let (_, image) = self.bootstrap().await;
            let topic = image.topics().by_name(topic);
            if let Some(leader) = topic.and_then(|it| it.partition(PartitionIndex(index))?.leader) {
                return leader;
            }
            self.pause(200).await;
        }
    }
}

/// A client's connection to the coordinator of a group or a transactional id.
struct Coordinator<'a> {
    client: &'a Client,
    key_type: i8,
    key: String,
    broker: Option<BrokerId>,
}

impl<'a> Coordinator<'a> {
    fn of_group(client: &'a Client, group_id: &str) -> Self {
        Self {
            client,
            key_type: 0,
            key: group_id.to_owned(),
            broker: None,
        }
    }

    fn of_transactions(client: &'a Client, transactional_id: &str) -> Self {
        Self {
            key_type: 1,
            ..Self::of_group(client, transactional_id)
        }
    }

    /// Sends a request until `read` succeeds or returns an error that is not retriable.
    async fn call<R: Request, T>(
        &mut self,
        version: i16,
        request: &R,
        read: impl Fn(&Response) -> Result<T, ErrorCode>,
    ) -> Result<T, ErrorCode> {
        loop {
            let broker = self.find().await;
            let response = self.client.call(broker, version, request).await;
            match response.and_then(|response| read(&response)) {
                Err(code) if code.is_retriable() => self.broker = None,
                outcome => return outcome,
            }
        }
    }

    async fn find(&mut self) -> BrokerId {
        loop {
            if let Some(broker) = self.broker {
                return broker;
            }
            let request = FindCoordinatorRequest {
                key_type: self.key_type,
                coordinator_keys: vec![self.key.as_str().into()],
                ..Default::default()
            };
            let (broker, _) = self.client.bootstrap().await;
            if let Ok(response) = self.client.call(broker, 6, &request).await {
                let found = &response.read(FindCoordinatorResponse::decode).coordinators[0];
                self.broker = found
                    .error_code
                    .is_none()
                    .then_some(BrokerId(found.node_id));
            }
        }
    }
}
