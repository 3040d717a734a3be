//! The examination of a remote partition whose topic has another id than its position names, or that has no position.
//!
//! The topic was created again, repartitioned, or restored. A restore keeps the offsets, but the records and the positions may come
//! from different moments, as when only one of their topics is restored. So a position is valid only if its last copy is the
//! last committed record.

use std::{collections::BTreeSet, ops::Range, slice, time::Duration};

use ottla_client::{
    Admin, AutoOffsetReset, ClientError, ConfigResource, Consumer, ConsumerConfig, ErrorCode,
    Isolation, OffsetSpec, TopicPartition, admin::OffsetQuery,
};
use ottla_records::{AnyBatch, BatchHeader};
use ottla_types::{
    repartition::Partitioner,
    system_topics::{RESTORE_IN_PROGRESS, RESTORE_SOURCE, is_restored_producer},
};
use tokio::time::timeout;

use super::{lag::impatient, position::Position};
use crate::config::Side;

const POLL_LIMIT: Duration = Duration::from_millis(200);
/// The longest time for which one read holds up the other partitions of the slot.
const READ_LIMIT: Duration = Duration::from_secs(15);

/// The contents of the new remote partition.
#[derive(Clone, Copy, Debug)]
pub(super) enum Finding {
    /// No restored records.
    Recreated,
    /// An unfinished restore.
    Restoring,
    /// The copied records, in other partitions and at other offsets.
    Repartitioned,
    /// Restored records that end at the position.
    Matching,
    /// Restored records that differ from the position in the stated way.
    Different(&'static str),
}

pub(super) struct Examiner<'a> {
    side: &'a Side,
    admin: Admin,
}

impl<'a> Examiner<'a> {
    pub(super) fn new(side: &'a Side) -> Self {
        Self {
            side,
            admin: impatient(&side.admin),
        }
    }

    /// Those of `remotes` that are known to have never had a record.
    pub(super) async fn unused(&self, remotes: Vec<TopicPartition>) -> BTreeSet<TopicPartition> {
        let queries = Vec::from_iter(remotes.into_iter().map(|it| (it, OffsetQuery::Latest)));
        let ends = self
            .admin
            .partition_offsets(&queries, Isolation::ReadUncommitted)
            .await;
        ends.into_iter()
            .filter(|it| matches!(&it.1, Ok(Some(end)) if end.offset == 0))
            .map(|it| it.0)
            .collect()
    }

    pub(super) async fn examine(
        &self,
        remote: &TopicPartition,
        position: Option<Position>,
    ) -> Result<Finding, ClientError> {
        let topic = [ConfigResource::topic(&*remote.topic)];
        let keys = [RESTORE_SOURCE, RESTORE_IN_PROGRESS, Partitioner::SETTING];
        let entries = match self.admin.describe_config_keys(&topic, &keys).await.pop() {
            // The producer ids still show a restore.
            Some(Err(error)) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                Vec::new()
            }
            described => described.transpose()?.unwrap_or_default(),
        };
        let value = |key| entries.iter().find(|it| it.name == key)?.value.as_deref();
        if value(RESTORE_IN_PROGRESS) == Some("true") {
            return Ok(Finding::Restoring);
        }
        let origin = value(RESTORE_SOURCE).filter(|it| !it.is_empty());
        let mut own = entries.iter().filter(|it| it.is_set_on(&topic[0]));
        if position.is_some() && origin.is_none() && own.any(|it| it.name == Partitioner::SETTING) {
            return Ok(Finding::Repartitioned);
        }
        let start = self.offset(remote, OffsetSpec::Earliest).await?;
        let end = self.offset(remote, OffsetSpec::Latest).await?;
        let first = match self.first_batch(remote, start..end).await {
            // A mirror needs no right to read a topic that shows no sign of a restore.
            Err(error)
                if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
                    && position.is_none()
                    && origin.is_none() =>
            {
                None
            }
            first => first?,
        };
        // The producer ids of a restore outlast its setting.
        if first.is_none_or(|it| origin.is_none() && !is_restored_producer(it.producer_id().0)) {
            return Ok(Finding::Recreated);
        }
        let Some(position) = position else {
            return Ok(Finding::Different("has records, but no stored position"));
        };
        let own = format!("topic={}", position.target_id);
        if origin.is_some_and(|it| it.split(' ').all(|word| word != own)) {
            return Ok(Finding::Different(
                "comes from another topic than the position",
            ));
        }
        let next = position
            .last_copy
            .map_or(0, |(_, last)| last.saturating_add(1));
        let Some(last) = self.first_batch(remote, start.max(next - 1)..end).await? else {
            return Ok(Finding::Different("lacks records before the position"));
        };
        if last.next_offset().0 != next || self.first_batch(remote, next..end).await?.is_some() {
            return Ok(Finding::Different("has records after the position"));
        }
        Ok(Finding::Matching)
    }

    async fn offset(&self, remote: &TopicPartition, spec: OffsetSpec) -> Result<i64, ClientError> {
        let offsets = self
            .admin
            .list_offsets(slice::from_ref(remote), spec, Isolation::ReadCommitted)
            .await?;
        offsets
            .get(remote)
            .copied()
            .ok_or_else(|| ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE))
    }

    /// The first batch of committed records in `offsets`.
    async fn first_batch(
        &self,
        remote: &TopicPartition,
        offsets: Range<i64>,
    ) -> Result<Option<BatchHeader>, ClientError> {
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            isolation: Isolation::ReadCommitted,
            allow_auto_create: false,
            ..ConsumerConfig::default()
        };
        let mut consumer = Consumer::new(self.side.consumer.connector.clone(), config);
        consumer.assign([remote.clone()]);
        consumer.seek(remote, offsets.start);
        let read = async {
            while consumer.position(remote).unwrap_or(offsets.start) < offsets.end {
                for batches in consumer.poll(POLL_LIMIT).await? {
                    for batch in batches.batches() {
                        let batch = batch
                            .map_err(|error| ClientError::Records(error.to_string().into()))?;
                        if let (AnyBatch::V2(batch), true) = batch
                            && batch.header().records_count() > 0
                            && batch.header().next_offset().0 > offsets.start
                        {
                            return Ok(Some(*batch.header()));
                        }
                    }
                }
            }
            Ok(None)
        };
        let late = |_| ClientError::Timeout(format!("Timed out reading {remote}.").into());
        timeout(READ_LIMIT, read).await.map_err(late)?
    }
}
