//! The calls with which a consumer commits offsets and reads them back.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_types::{ErrorCode, TopicPartition};
use tokio::time::Instant;

use super::{
    CommitResults, Consumer, GroupMetadata, OffsetAndMetadata, Position, Source, commits,
    rebalance::Member,
};
use crate::{ClientConfig, ClientError, clock, coordinator::Coordinator};

/// How often a commit is sent for a topic that the coordinator does not know. The topic may be new,
/// but it may also be gone for good.
const UNKNOWN_TOPIC_ATTEMPTS: u32 = 10;

/// The time limit of a periodic commit. It is short, because other commits wait for it.
const PERIODIC_COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

impl Consumer {
    /// The offsets at which the partitions are read next, as far as they are known. These are the
    /// offsets to commit once all polled records are processed.
    #[must_use]
    pub fn positions(&self) -> BTreeMap<TopicPartition, OffsetAndMetadata> {
        let known = self.positions.iter().filter_map(|(partition, position)| {
            let Position::At(place) = position else {
                return None;
            };
            if self.watch.is_replaced(&partition.topic, place) {
                return None;
            }
            let place = self.fetcher.rewound(partition, *place);
            let mut offset = OffsetAndMetadata::new(place.offset);
            offset.leader_epoch = place.epoch;
            Some((partition.clone(), offset))
        });
        known.collect()
    }

    /// The consumer's identity in its group, for committing offsets in a transaction. It changes in
    /// rebalances, so ask for it each time.
    ///
    /// # Errors
    /// [`ClientError::Argument`] if the consumer has no group.
    pub fn group_metadata(&self) -> Result<GroupMetadata, ClientError> {
        let mut metadata = GroupMetadata::new(self.coordinator()?.key());
        if let Some((member_id, generation)) = self.member.as_ref().and_then(Member::identity) {
            metadata.member_id = member_id;
            metadata.generation = generation;
            metadata.instance_id = self.config.group_instance_id.clone();
        }
        Ok(metadata)
    }

    /// Commits the positions of all partitions for the group. Another consumer that takes over a
    /// partition starts there.
    ///
    /// # Errors
    /// - [`ClientError::Argument`] if the consumer has no group.
    /// - [`ClientError::Api`] if the group refuses, for example because it has removed this member.
    /// - [`ClientError::Timeout`] or [`ClientError::Disconnected`] if the coordinator does not
    ///   respond in time.
    pub async fn commit(&mut self) -> Result<(), ClientError> {
        let results = self.commit_offsets(&self.positions()).await?;
        results.into_values().collect()
    }

    /// Commits `offsets` for the group, and returns the result for each partition. Transient errors
    /// are retried for up to `default.api.timeout.ms`.
    ///
    /// # Errors
    /// - [`ClientError::Argument`] if the consumer has no group.
    /// - [`ClientError::Api`] if the client may not use the group.
    /// - [`ClientError::Timeout`] if the coordinator does not respond in time.
    pub async fn commit_offsets(
        &self,
        offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
    ) -> Result<CommitResults, ClientError> {
        let coordinator = self.coordinator()?;
        if offsets.is_empty() {
            return Ok(CommitResults::new());
        }
        let _turn = self.committing.lock().await;
        let deadline = clock::after(self.cluster.config().api_timeout);
        let mut attempts = 0u32;
        loop {
            attempts = attempts.saturating_add(1);
            let member = self.group_metadata()?;
            match commits::commit(coordinator, &member, offsets, &self.watch.ids, deadline).await {
                Ok(results) => {
                    let mut errors = results.values().filter_map(|result| result.as_ref().err());
                    let Some(error) = errors.find(|error| self.may_pass(error, attempts)) else {
                        return Ok(results);
                    };
                    if coordinator.back_off(error.clone(), deadline).await.is_err() {
                        return Ok(results);
                    }
                }
                Err(error) if error.is_transient() => coordinator.back_off(error, deadline).await?,
                Err(error) => return Err(error),
            }
        }
    }

    /// The offsets that the group has committed for `partitions`. Partitions without one are missing
    /// from the result. Waits for transactions that have sent offsets for them to end.
    ///
    /// # Errors
    /// The errors of [`commit_offsets`](Self::commit_offsets).
    pub async fn committed(
        &self,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, OffsetAndMetadata>, ClientError> {
        let coordinator = self.coordinator()?;
        let deadline = clock::after(self.cluster.config().api_timeout);
        loop {
            let error = match commits::fetch_stable(coordinator, partitions, deadline).await {
                Ok(found) if partitions.iter().all(|key| found.contains_key(key)) => {
                    let found = found.into_iter();
                    return Ok(found.filter_map(|(key, it)| Some((key, it?))).collect());
                }
                Ok(_) => ClientError::api(ErrorCode::UNSTABLE_OFFSET_COMMIT),
                Err(error) if error.is_transient() => error,
                Err(error) => return Err(error),
            };
            coordinator.back_off(error, deadline).await?;
        }
    }

    pub(super) fn coordinator(&self) -> Result<&Arc<Coordinator>, ClientError> {
        let coordinator = self.coordinator.as_ref();
        coordinator.ok_or_else(|| ClientError::Argument("there is no group".into()))
    }

    /// Whether a partition's commit that has failed `attempts` times is worth repeating.
    fn may_pass(&self, error: &ClientError, attempts: u32) -> bool {
        match error.code() {
            // The response with the new epoch is on its way.
            Some(ErrorCode::STALE_MEMBER_EPOCH) => {
                self.member.as_ref().is_some_and(Member::is_active)
            }
            _ if is_unknown_topic(error) => attempts < UNKNOWN_TOPIC_ATTEMPTS,
            _ => error.is_transient(),
        }
    }

    /// Commits the positions if automatic commits are on, and reports a failure as a warning.
    pub(super) async fn auto_commit(&mut self) {
        let Some(interval) = self.config.auto_commit else {
            return;
        };
        self.commit_due = Some(clock::after(interval));
        if self.coordinator.is_some()
            && let Err(error) = self.commit().await
        {
            report_auto_commit(self.cluster.config(), &error);
        }
    }

    /// Starts the interval of automatic commits, unless it is running.
    pub(super) fn schedule_first_commit(&mut self) {
        let first = self.config.auto_commit.map(clock::after);
        self.commit_due = self.commit_due.or(first);
    }

    /// Starts the periodic commit if it is due. It runs in the background, so that fetches continue while the
    /// coordinator is unavailable.
    pub(super) fn commit_if_due(&mut self) {
        let may_commit = matches!(self.source, Source::Assigned)
            || self.member.as_ref().is_some_and(Member::is_active);
        if !may_commit || self.commit_due.is_none_or(|due| due > Instant::now()) {
            return;
        }
        let (Some(coordinator), Ok(member), Ok(turn)) = (
            self.coordinator.clone(),
            self.group_metadata(),
            Arc::clone(&self.committing).try_lock_owned(),
        ) else {
            return;
        };
        self.commit_due = self.config.auto_commit.map(clock::after);
        let (offsets, ids) = (self.positions(), self.watch.ids.clone());
        if offsets.is_empty() {
            return;
        }
        tokio::spawn(async move {
            let _turn = turn;
            let deadline = clock::after(PERIODIC_COMMIT_TIMEOUT);
            let error = loop {
                let results =
                    commits::commit(&coordinator, &member, &offsets, &ids, deadline).await;
                let Err(error) =
                    results.and_then(|all| all.into_values().collect::<Result<(), _>>())
                else {
                    return;
                };
                if !error.is_transient() || is_unknown_topic(&error) {
                    break error;
                }
                if let Err(timeout) = coordinator.back_off(error, deadline).await {
                    break timeout;
                }
            };
            // The next commit covers the same records.
            report_auto_commit(coordinator.cluster().config(), &error);
        });
    }
}

const fn is_unknown_topic(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID)
    )
}

fn report_auto_commit(config: &ClientConfig, error: &ClientError) {
    config.warn(
        "org.apache.kafka.clients.consumer.internals.ConsumerCoordinator",
        format_args!("Auto-commit of offsets failed, so records may be read again: {error}"),
    );
}
