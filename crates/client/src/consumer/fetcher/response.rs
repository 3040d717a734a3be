//! The meaning of a Fetch response for the positions of its partitions.

use std::sync::Arc;

use ottla_protocol::messages::{FetchResponse, fetch_response::PartitionData};
use ottla_types::{ErrorCode, LeaderEpoch};

use super::{Answer, Asked, Fetcher, Positions, Reading, Route};
use crate::{
    ClientError, OffsetSpec, Reply, clock,
    consumer::{AutoOffsetReset, PartitionBatches, Place, Position},
};

const LOGGER: &str = "org.apache.kafka.clients.consumer.internals.SubscriptionState";

impl Fetcher {
    /// The records in `answer`. Moves the positions past them.
    pub(super) fn take(
        &mut self,
        answer: &Answer,
        positions: &mut Positions,
    ) -> Result<Vec<PartitionBatches>, ClientError> {
        let reply = answer.reply.as_ref().map_err(Clone::clone);
        let decoded = reply.and_then(|reply| {
            let response = reply.decode(FetchResponse::decode)?;
            ClientError::check(response.error_code, None)?;
            Ok((reply, response))
        });
        let (reply, response) = match decoded {
            Ok(decoded) => decoded,
            Err(error) => {
                answer.asked.iter().for_each(|asked| self.back_off(asked));
                return may_pass(&error).then(Vec::new).ok_or(error);
            }
        };
        let (mut fetched, mut failure) = (Vec::new(), None);
        for topic in &response.responses {
            for data in &topic.partitions {
                let asked = answer.asked.iter().find(|it| {
                    it.partition.partition.0 == data.partition_index
                        && (*topic.topic == *it.partition.topic
                            || (!it.topic_id.is_zero() && it.topic_id == topic.topic_id))
                });
                let Some(asked) = asked.filter(|it| self.is_current(it, positions)) else {
                    continue;
                };
                match self.read(reply, asked, data) {
                    Ok((position, batches)) => {
                        positions.insert(asked.partition.clone(), position);
                        fetched.extend(batches);
                    }
                    Err(error) => {
                        self.back_off(asked);
                        // The errors of further partitions recur with their next fetch.
                        failure
                            .get_or_insert_with(|| (asked.partition.clone(), asked.place, error));
                    }
                }
            }
        }
        match failure {
            Some((_, _, error)) if fetched.is_empty() => return Err(error),
            failure => self.deferred = failure,
        }
        Ok(fetched)
    }

    /// Whether the position and the topic are still those of the request.
    fn is_current(&self, asked: &Asked, positions: &Positions) -> bool {
        let metadata = self.cluster.metadata();
        let topic = metadata.topics.get(&asked.partition.topic);
        positions.get(&asked.partition) == Some(&Position::At(asked.place))
            && topic.is_none_or(|it| it.id.is_zero() || it.id == asked.topic_id)
    }

    /// The next position of a partition, and its records.
    fn read(
        &mut self,
        reply: &Reply,
        asked: &Asked,
        data: &PartitionData<'_>,
    ) -> Result<(Position, Option<PartitionBatches>), ClientError> {
        let Asked {
            partition, place, ..
        } = asked;
        let exists = matches!(
            data.error_code,
            ErrorCode::NONE | ErrorCode::OFFSET_OUT_OF_RANGE
        );
        if exists && place.is_outside(asked.topic_id) {
            return Err(out_of_range(&format!(
                "The position {} of partition {partition} is in a topic that was deleted and created again.",
                place.offset
            )));
        }
        if !data.error_code.is_none() {
            return Ok((self.after_error(asked, data.error_code)?, None));
        }
        let confirmed = |place| Place {
            topic_id: Some(asked.topic_id),
            ..place
        };
        if data.diverging_epoch.end_offset >= 0 {
            let shared = self.after_divergence(asked, data)?;
            self.reading(asked).validated = None;
            return Ok((Position::At(confirmed(shared)), None));
        }
        let follower_until = clock::after(self.cluster.config().metadata_max_age);
        let reading = self.reading(asked);
        reading.validated = Some(asked.leader_epoch);
        if data.preferred_read_replica >= 0 {
            reading.follower = Some((data.preferred_read_replica, follower_until));
        } else if let Some(mut batches) =
            PartitionBatches::of(reply, data, partition, place.offset, &self.config)
            && let Some(end) = batches.keep_intact()?.map(confirmed)
        {
            self.turn += 1;
            self.reading(asked).served = self.turn;
            self.reading(asked).returned = Some((end, Arc::clone(&batches.failed_at)));
            return Ok((Position::At(end), Some(batches)));
        }
        Ok((Position::At(confirmed(*place)), None))
    }

    /// The last place up to the position that the leader's log shares with the records that were read.
    fn after_divergence(
        &self,
        asked: &Asked,
        data: &PartitionData<'_>,
    ) -> Result<Place, ClientError> {
        let (offset, end) = (asked.place.offset, data.diverging_epoch.end_offset);
        if end < offset {
            let text = format!(
                "The log of partition {} was truncated: the consumer is at offset {offset}, and the records from offset {end} on were removed.",
                asked.partition
            );
            if self.config.auto_offset_reset == AutoOffsetReset::None {
                return Err(out_of_range(&text));
            }
            let config = self.cluster.config();
            config.warn(LOGGER, format_args!("{text} Reading continues there."));
        }
        let epoch = data.diverging_epoch.epoch;
        let epoch = (epoch >= 0).then_some(LeaderEpoch(epoch));
        Ok(Place::new(offset.min(end), epoch))
    }

    /// The position of a partition after an error code. Fails if the error is permanent.
    fn after_error(&mut self, asked: &Asked, code: ErrorCode) -> Result<Position, ClientError> {
        let error = ClientError::of_topic(code, &asked.partition.topic);
        let is_out_of_range = code == ErrorCode::OFFSET_OUT_OF_RANGE;
        // The current leader may not have the error of a follower, or of a former leader.
        if may_pass(&error)
            || asked.route == Route::Follower
            || (asked.route == Route::Outdated && is_out_of_range)
        {
            self.back_off(asked);
            return Ok(Position::At(asked.place));
        }
        if is_out_of_range && self.config.auto_offset_reset != AutoOffsetReset::None {
            self.resets
                .insert(asked.partition.clone(), asked.place.offset);
        }
        match self.config.auto_offset_reset {
            _ if !is_out_of_range => Err(error),
            AutoOffsetReset::Earliest => Ok(Position::Reset(OffsetSpec::Earliest)),
            AutoOffsetReset::Latest => Ok(Position::Reset(OffsetSpec::Latest)),
            AutoOffsetReset::None => Err(out_of_range(&format!(
                "Fetch position FetchPosition{{offset={}}} is out of range for partition {}",
                asked.place.offset, asked.partition
            ))),
        }
    }

    /// Delays the next fetch of a partition, which goes to its leader.
    fn back_off(&mut self, asked: &Asked) {
        self.stale = true;
        let resume_at = clock::after(self.cluster.config().retry_backoff);
        let reading = self.reading(asked);
        reading.follower = None;
        reading.resume_at = Some(resume_at);
    }

    fn reading(&mut self, asked: &Asked) -> &mut Reading {
        self.readings.entry(asked.partition.clone()).or_default()
    }
}

/// Whether a fetch that has failed with `error` is repeated without telling the application.
fn may_pass(error: &ClientError) -> bool {
    match error.code() {
        Some(ErrorCode::UNKNOWN_SERVER_ERROR | ErrorCode::FENCED_LEADER_EPOCH) => true,
        // The code is retriable for a producer, but a damaged log stays damaged.
        Some(ErrorCode::CORRUPT_MESSAGE) => false,
        _ => error.is_transient(),
    }
}

fn out_of_range(text: &str) -> ClientError {
    ClientError::api_with(ErrorCode::OFFSET_OUT_OF_RANGE, Some(text))
}
