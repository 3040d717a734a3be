//! [`Writer`]: appends stored batches to one partition of the target.
//!
//! Each request names the log end that it expects, and the leader refuses it at any other. So after a failure the writer asks
//! where the log ends, and sends only the batches from there on.
#![allow(
    clippy::missing_errors_doc,
    reason = "each failure is a sentence with its cause"
)]

use std::{collections::VecDeque, ops::Range, sync::Arc, time::Duration};

use ottla_records::{BatchHeader, batches};
use ottla_types::{Saturate, TopicId, extensions::client_ids};
use tokio::time::{Instant, sleep};

use super::{
    Context as _, Failure,
    exact::abort_marker,
    joiner::{Joiner, LastBatch, is_far},
};
use crate::{
    Admin, ClientError, ErrorCode, Isolation, TopicPartition,
    admin::OffsetQuery,
    protocol::{
        Records,
        messages::{
            ProduceRequest, ProduceResponse,
            produce_request::{PartitionProduceData, TopicProduceData},
        },
    },
    retry::Retries,
};

/// The smallest `segment.bytes`, which a request should not exceed.
const REQUEST_BYTES: usize = 1 << 20;
const REPLICATION_TIMEOUT_MS: i32 = 20_000;
const RETRY_TIME: Duration = Duration::from_secs(120);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The bytes that may wait for their upload, in addition to the two segments that cannot be uploaded yet.
const UPLOAD_BACKLOG_BYTES: u64 = 512 << 20;
const UPLOAD_STALL_TIME: Duration = Duration::from_secs(900);
const UPLOAD_PAUSE: Duration = Duration::from_secs(1);

/// A client whose Produce requests are those of a restore.
#[must_use]
pub fn client(admin: &Admin) -> Admin {
    let mut connector = admin.cluster().connector().clone();
    client_ids::RESTORE.clone_into(&mut connector.config.client_id);
    Admin::new(connector)
}

/// Repeats `attempt` after errors that may pass, such as those of a topic that a broker does not know yet.
pub async fn retry<T>(
    attempt: impl AsyncFnMut() -> Result<T, ClientError>,
) -> Result<T, ClientError> {
    let is_other_end = |it: &ClientError| it.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE);
    patiently()
        .run_mut(
            |it: &ClientError| it.is_transient() || is_other_end(it),
            attempt,
        )
        .await
}

/// The retries of a copy, which outlast the restart of a broker.
#[must_use]
pub fn patiently() -> Retries {
    Retries::new(RETRY_TIME, RETRY_PAUSE)
}

/// The requests that are not known to be uploaded, each with the offset after it and its size.
#[derive(Debug, Default)]
struct Backlog(VecDeque<(i64, u64)>);

impl Backlog {
    fn forget_before(&mut self, uploaded_end: i64) {
        self.0.retain(|it| it.0 > uploaded_end);
    }

    /// The bytes before `stable_end`. Those after it wait for the end of a transaction, which only more writes bring.
    fn size_before(&self, stable_end: i64) -> u64 {
        let stable = self.0.iter().filter(|it| it.0 <= stable_end);
        stable.map(|it| it.1).sum()
    }
}

/// The writer of one partition, whose topic has `ottla.restore.in.progress`.
#[derive(Debug)]
pub struct Writer<'a> {
    client: &'a Admin,
    partition: TopicPartition,
    /// The leader and the topic's id.
    leader: Option<(i32, TopicId)>,
    /// The start and the end that the log is to have, without abort markers.
    offsets: Range<i64>,
    /// The end of the target's log.
    log_end: i64,
    /// Batches that follow it, and the offset after them.
    pending: Vec<u8>,
    pending_end: i64,
    /// The batches that follow those.
    joiner: Joiner,
    backlog: Backlog,
}

impl<'a> Writer<'a> {
    /// Continues at the end of the log. `offsets` are the start and the end that it is to have.
    pub async fn open(
        client: &'a Admin,
        partition: TopicPartition,
        offsets: Range<i64>,
    ) -> Result<Self, Failure> {
        // A log without records still needs a batch to reach its end.
        let start = offsets.start.min(offsets.end - 1).max(0);
        let mut writer = Self {
            client,
            partition,
            leader: None,
            offsets,
            log_end: 0,
            pending: Vec::new(),
            pending_end: 0,
            joiner: Joiner::new(start, LastBatch::None),
            backlog: Backlog::default(),
        };
        writer.log_end = writer
            .ask(OffsetQuery::Latest, Isolation::ReadUncommitted)
            .await?;
        if writer.log_end > start {
            writer.joiner = Joiner::new(writer.log_end, LastBatch::Filled);
        }
        Ok(writer)
    }

    /// The offset after all batches that were added.
    #[must_use]
    pub fn end(&self) -> i64 {
        self.log_end.max(self.joiner.end())
    }

    /// Adds a batch, unless it is empty or the log has it.
    pub async fn add(&mut self, batch: Vec<u8>) -> Result<(), Failure> {
        let size = batch.len();
        self.joiner.push(batch)?;
        self.queue_joined().await?;
        // The joiner holds the newest batch back. A request that has no room for it need not wait.
        if self.pending.len() + size > REQUEST_BYTES {
            self.send_pending().await?;
        }
        Ok(())
    }

    async fn queue_joined(&mut self) -> Result<(), Failure> {
        for batch in self.joiner.take() {
            let header = BatchHeader::parse(&batch).context("read a batch")?;
            let next = header.next_offset().0;
            if is_far(&(self.log_end..next)) || self.pending.len() + batch.len() > REQUEST_BYTES {
                self.send_pending().await?;
            }
            if next > self.log_end {
                self.pending.extend_from_slice(&batch);
                self.pending_end = next;
            }
        }
        Ok(())
    }

    /// Sends the batches that were added.
    async fn flush(&mut self) -> Result<(), Failure> {
        self.fill_to(0).await
    }

    async fn send_pending(&mut self) -> Result<(), Failure> {
        let size = self.pending.len().saturate();
        let mut has_failed = false;
        let attempt = async || {
            if std::mem::replace(&mut has_failed, true) {
                self.catch_up().await?;
            }
            self.send().await
        };
        retry(attempt)
            .await
            .context_at(self.client, "append to the log")?;
        self.backlog.0.push_back((self.log_end, size));
        Ok(())
    }

    /// Finds the leader again, and drops the pending batches that the log has.
    async fn catch_up(&mut self) -> Result<(), ClientError> {
        self.leader = None;
        let end = self
            .offset(OffsetQuery::Latest, Isolation::ReadUncommitted)
            .await?;
        // If the log has lost records, the leader goes on refusing, and the next run continues at its end.
        self.log_end = self.log_end.max(end);
        let appended = batches(&self.pending).flatten();
        let appended = appended.take_while(|it| it.next_offset().0 <= end);
        let length: usize = appended.map(|it| it.size_in_bytes()).sum();
        self.pending.drain(..length);
        Ok(())
    }

    async fn send(&mut self) -> Result<(), ClientError> {
        if self.pending.is_empty() {
            return Ok(());
        }
        let (leader, topic_id) = match self.leader {
            Some(known) => known,
            None => *self.leader.insert(self.find_leader().await?),
        };
        let request = ProduceRequest {
            transactional_id: Some(self.log_end.to_string().into()),
            acks: -1,
            timeout_ms: REPLICATION_TIMEOUT_MS,
            topic_data: vec![TopicProduceData {
                topic_id,
                partition_data: vec![PartitionProduceData {
                    index: self.partition.partition.0,
                    records: Some(Records::View(&self.pending)),
                    ..PartitionProduceData::default()
                }],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        let connection = self.client.cluster().node(leader).await?;
        let reply = connection.call(&request).await?;
        let response = reply.decode(ProduceResponse::decode)?;
        let mut answers = response
            .responses
            .iter()
            .flat_map(|it| &it.partition_responses);
        let answer = answers.next().ok_or(ClientError::Disconnected)?;
        ClientError::check(answer.error_code, answer.error_message.as_deref())?;
        self.log_end = self.pending_end;
        self.pending.clear();
        Ok(())
    }

    async fn find_leader(&self) -> Result<(i32, TopicId), ClientError> {
        let TopicPartition { topic, partition } = &self.partition;
        let metadata = self
            .client
            .describe_partitions(&[Arc::clone(topic)])
            .await?;
        let leader = metadata.partition(topic, partition.0).map(|it| it.leader);
        let id = metadata.topics.get(topic).map(|it| it.id);
        let found = leader.filter(|it| *it >= 0).zip(id);
        found.ok_or(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE))
    }

    /// An offset of the target's log; -1 if it has no such offset.
    async fn offset(&self, query: OffsetQuery, isolation: Isolation) -> Result<i64, ClientError> {
        let queries = [(self.partition.clone(), query)];
        let mut answers = self.client.partition_offsets(&queries, isolation).await;
        let answer = answers
            .remove(&self.partition)
            .ok_or(ClientError::Disconnected)?;
        Ok(answer?.map_or(-1, |it| it.offset))
    }

    async fn ask(&self, query: OffsetQuery, isolation: Isolation) -> Result<i64, Failure> {
        let offset = retry(async || self.offset(query, isolation).await).await;
        offset.context_at(self.client, "read the offsets of the log")
    }

    /// Aborts the open transactions, with markers before the offset `limit`. Returns their number.
    pub async fn abort_open(&mut self, limit: i64) -> Result<u64, Failure> {
        self.flush().await?;
        let producers = retry(async || self.client.producers_of(&self.partition, None).await);
        let mut open = producers
            .await
            .context_at(self.client, "find the open transactions")?;
        open.retain(|it| it.transaction_start_offset.is_some());
        open.sort_by_key(|it| it.producer_id);
        for producer in &open {
            if self.end() >= limit {
                return Err(Failure::new(format!(
                    "The gap before offset {limit} has no room for the markers that abort the transactions before it."
                )));
            }
            let id = (producer.producer_id, producer.producer_epoch);
            let marker = abort_marker(id, self.end(), producer.last_timestamp_ms);
            self.add(marker.context("build a marker")?).await?;
        }
        self.flush().await?;
        Ok(open.len().saturate())
    }

    /// Sends the batches that were added, and makes the log reach `end`, also if it has no records there.
    pub async fn fill_to(&mut self, end: i64) -> Result<(), Failure> {
        self.joiner.finish(end)?;
        self.queue_joined().await?;
        self.send_pending().await
    }

    /// Forgets the sent requests, for a topic that has no uploads to wait for.
    pub fn forget_backlog(&mut self) {
        self.backlog.0.clear();
    }

    /// Moves the start of a log without records past its empty batch.
    pub async fn move_start(&self) -> Result<(), Failure> {
        if self.offsets.start <= 0 {
            return Ok(());
        }
        let before = [(self.partition.clone(), self.offsets.start)];
        match self
            .client
            .try_delete_records(&before)
            .await
            .remove(&self.partition)
        {
            // A compacted topic keeps the empty batch, which consumers skip.
            Some(Err(error)) if error.code() != Some(ErrorCode::POLICY_VIOLATION) => {
                Err(error).context_at(self.client, "move the log start")
            }
            _ => Ok(()),
        }
    }

    /// Waits while the leader's uploads are far behind, so that the disks do not fill. Calls `on_wait` if it waits.
    pub async fn wait_for_uploads(
        &mut self,
        segment_bytes: u64,
        on_wait: impl FnOnce(),
    ) -> Result<(), Failure> {
        let limit = segment_bytes
            .saturating_mul(2)
            .saturating_add(UPLOAD_BACKLOG_BYTES);
        let (mut on_wait, mut progress) = (Some(on_wait), (-1, Instant::now()));
        while self.backlog.size_before(i64::MAX) > limit {
            let uploaded = self
                .ask(OffsetQuery::LatestTiered, Isolation::ReadUncommitted)
                .await?;
            self.backlog.forget_before(uploaded + 1);
            let stable_end = self
                .ask(OffsetQuery::Latest, Isolation::ReadCommitted)
                .await?;
            if self.backlog.size_before(stable_end) <= limit {
                break;
            }
            if uploaded > progress.0 {
                progress = (uploaded, Instant::now());
            } else if progress.1.elapsed() > UPLOAD_STALL_TIME {
                return Err(Failure::new(
                    "The cluster has uploaded nothing of it for 15 minutes. `ottla health` shows the cause.",
                ));
            }
            if let Some(on_wait) = on_wait.take() {
                on_wait();
            }
            sleep(UPLOAD_PAUSE).await;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backlog_has_what_can_be_uploaded_and_is_not() {
        let mut backlog = Backlog([(10, 1), (20, 2), (30, 4), (40, 8)].into());
        backlog.forget_before(15);
        assert_eq!(backlog.size_before(i64::MAX), 14);
        assert_eq!(backlog.size_before(35), 6);
    }
}
