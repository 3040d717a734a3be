//! The check of a batch for a waiting topic: each record needs a time, and must suit the target.
//!
//! The target's checks apply now, since a record that it refused when due would hold up its whole partition.

use std::sync::Arc;

use ottla_config::{SchemaValidation, TimestampType, TopicConfig};
use ottla_metadata::state::ConfigKind;
use ottla_records::{RecordView, validate::ValidatedBatch};
use ottla_types::{
    ErrorCode, Now,
    delivery::{Delays, Label, Outline},
    repartition::Partitioner,
};

use super::{Partition, ProduceRefusal, schema_check::SchemaOutcome};
use crate::context::{NodeContext, stored_config};

/// The most bytes that a delivery adds to a record: the header of its batch, and headers of its own.
const COPY_OVERHEAD: usize = 192;

fn label<'a>(record: &RecordView<'a>) -> Label<'a> {
    Label::read(record.headers.map(|it| (it.key, it.value)))
}

pub(super) fn is_cancellation(record: &RecordView<'_>) -> bool {
    record.value.is_none() && label(record).id.is_some()
}

/// The check of one batch.
pub(super) struct TimeCheck {
    delays: Delays,
    target: TopicConfig,
    partitions: usize,
    now_ms: i64,
    uses_append_time: bool,
    /// The index of the first refused record, with the error.
    refused: Option<(u32, ErrorCode, String)>,
}

impl TimeCheck {
    /// Returns `None` unless the topic of `partition` is a waiting one.
    #[cold]
    pub(super) fn new(
        partition: &Partition,
        context: &NodeContext,
        now: Now,
    ) -> Result<Option<Box<Self>>, ProduceRefusal> {
        let own = partition.config();
        let image = context.image();
        let Some(delays) = own.delays.clone() else {
            return Ok(None);
        };
        // The metadata with this topic is about to be published.
        let topic = image.topics().by_id(partition.topic_id());
        let topic = topic.ok_or(ProduceRefusal::bare(ErrorCode::NOT_LEADER_OR_FOLLOWER))?;
        let refuse = |reason: &str| ProduceRefusal {
            message: Some(format!(
                "The target {} of {} {reason}, so it cannot be checked whether it accepts the records.",
                delays.target, topic.name
            )),
            ..ProduceRefusal::bare(ErrorCode::POLICY_VIOLATION)
        };
        if image.topics().by_name(&delays.target).is_none() {
            return Err(refuse("does not exist"));
        }
        let settings = stored_config(&image, ConfigKind::TOPIC, &delays.target);
        let target = TopicConfig::resolve(&context.config(), settings);
        let target =
            target.map_err(|error| refuse(&format!("has an invalid setting ({error})")))?;
        Ok(Some(Box::new(Self {
            delays,
            target,
            partitions: topic.partitions.len(),
            now_ms: now.wall.0,
            uses_append_time: own.timestamp_type == TimestampType::LogAppendTime,
            refused: None,
        })))
    }

    /// The target's name, and its checks that need more than one record.
    pub(super) fn target(&self) -> (Arc<str>, SchemaValidation, Option<Partitioner>) {
        let name = Arc::clone(&self.delays.target);
        (name, self.target.schema_validation, self.target.partitioner)
    }

    pub(super) fn visit(&mut self, index: u32, record: &RecordView<'_>) {
        if self.refused.is_none()
            && let Err((code, reason)) = self.check(record)
        {
            self.refused = Some((index, code, reason));
        }
    }

    fn check(&self, record: &RecordView<'_>) -> Result<(), (ErrorCode, String)> {
        let outline = Outline {
            timestamp: match self.uses_append_time {
                true => self.now_ms,
                false => record.timestamp,
            },
            has_key: record.key.is_some(),
            has_value: record.value.is_some(),
        };
        (self
            .delays
            .check(label(record), outline, self.partitions, self.now_ms))
        .map_err(|mistake| (ErrorCode::INVALID_RECORD, mistake.to_string()))?;
        let (name, target) = (&self.delays.target, &self.target);
        let limit = target.max_delivered_bytes();
        if is_cancellation(record) {
            Ok(())
        } else if target.cleanup.compact && record.key.is_none() {
            let reason = format!("The record needs a key, since the target {name} is compacted.");
            Err((ErrorCode::INVALID_RECORD, reason))
        } else if record.size_in_bytes + COPY_OVERHEAD > limit {
            let reason = format!(
                "Uncompressed, the delivered record may have {} bytes, but the target {name} is sure to accept only {limit}.",
                record.size_in_bytes + COPY_OVERHEAD
            );
            Err((ErrorCode::MESSAGE_TOO_LARGE, reason))
        } else {
            Ok(())
        }
    }

    /// The outcome for a batch whose records have all been visited, unless it has passed.
    pub(super) fn objection(
        self,
        partition: &Partition,
        batch: &ValidatedBatch<'_>,
    ) -> Option<SchemaOutcome> {
        let (index, code, message) = self.refused?;
        Some(SchemaOutcome::unfit(partition, batch, code, index, message))
    }
}
