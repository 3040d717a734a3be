//! The target's refusals: the limits that they reveal, and the remedies for a record that is refused on its own.

use std::time::Duration;

use ottla_client::{ClientError, Compression, ErrorCode, relay::PreparedBatch};
use ottla_types::system_topics::OWNER;
use tokio::time::Instant;

use crate::{
    config::Flow,
    copy::{
        plan::{End, Limits, Origin, Plan},
        position::Cursor,
    },
};

/// The number of batches that are sent to a partition without waiting for responses.
const WINDOW: usize = 64;

/// The size of re-encoded batches before compression, unless `batch.size` is larger.
const MERGED_BYTES: usize = 256 << 10;

/// The time after which larger batches are tried again, in case the topic's limit was raised.
const SIZE_MEMORY: Duration = Duration::from_secs(600);

/// The time for which no batch passes through, after an error that a malformed one may have caused.
const DOUBT: Duration = Duration::from_secs(120);

/// The limits that a target partition has revealed.
#[derive(Debug, Default)]
pub(super) struct Lessons {
    /// Half the size of a batch that was too large, and the time of that refusal.
    max_bytes: Option<(usize, Instant)>,
    /// The source offset below which a record was refused, and the number of records to try at once. Each refusal halves
    /// it, which finds the record and copies those before it.
    search: Option<(i64, i32)>,
    /// The time of the last error that a malformed batch may have caused. For a while, the records of all batches are read.
    doubted_at: Option<Instant>,
    refuses_codec: bool,
}

impl Lessons {
    /// The limits for the batches from the source offset `next` on.
    pub(super) fn limits(&self, flow: &Flow, next: i64) -> Limits {
        let (writer, config) = (&flow.writer, &flow.writer.config);
        let learned = self.max_bytes.filter(|(_, at)| at.elapsed() < SIZE_MEMORY);
        let configured = writer
            .has_max_request_size
            .then_some(config.max_request_size);
        let search = self.search.filter(|(until, _)| next < *until);
        let fallback = self.refuses_codec.then_some(Compression::None);
        Limits {
            codec: writer
                .has_compression
                .then_some(config.compression)
                .or(fallback),
            level: config.compression_level,
            max_bytes: learned
                .map(|it| it.0)
                .into_iter()
                .chain(configured)
                .min()
                .unwrap_or(usize::MAX),
            merged_bytes: config.batch_size.max(MERGED_BYTES),
            max_records: search.map_or(i32::MAX, |(_, count)| count),
            max_batches: match config.max_in_flight {
                _ if search.is_some() => 1,
                // A value below the default is a deliberate limit.
                lowered @ 1..5 => lowered,
                _ => WINDOW,
            },
            merges_tiny: false,
            may_pass: self.doubted_at.is_none_or(|at| at.elapsed() >= DOUBT),
            check_crcs: flow.source.consumer.config.check_crcs,
        }
    }

    /// Tightens the limits after `batch` was refused. Returns whether other batches are worth trying at once.
    pub(super) fn learn(
        &mut self,
        flow: &Flow,
        batch: &PreparedBatch,
        origin: &Origin,
        error: &ClientError,
    ) -> bool {
        let count = batch.records_count();
        match error.code() {
            // The target may refuse only the compressed form, such as LZ4 in two frames. Larger batches are encoded
            // again by the search below.
            Some(ErrorCode::INVALID_RECORD) if count == 1 && origin.is_passed_through => {
                self.doubted_at = Some(Instant::now());
                true
            }
            Some(ErrorCode::UNSUPPORTED_COMPRESSION_TYPE) => {
                !flow.writer.has_compression && !std::mem::replace(&mut self.refuses_codec, true)
            }
            Some(ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE) if count > 1 => {
                self.max_bytes = Some((batch.size_in_bytes() / 2, Instant::now()));
                true
            }
            Some(
                ErrorCode::MESSAGE_TOO_LARGE
                | ErrorCode::RECORD_LIST_TOO_LARGE
                | ErrorCode::INVALID_RECORD
                | ErrorCode::INVALID_TIMESTAMP
                | ErrorCode::CORRUPT_MESSAGE
                | ErrorCode::POLICY_VIOLATION
                | ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT,
            ) => {
                self.search = Some((origin.after.next, (count / 2).max(1)));
                count > 1
            }
            _ => false,
        }
    }

    /// Notes the error of a write that has failed the transaction.
    pub(super) fn learn_from_failure(&mut self, error: &ClientError) {
        // Leaders have no other code for records that cannot be read, or that have wrong offsets.
        if error.code() == Some(ErrorCode::UNKNOWN_SERVER_ERROR) {
            self.doubted_at = Some(Instant::now());
        }
    }
}

/// Ends `plan` before the first single record that exceeds a configured `max.request.size`.
pub(super) fn cut_at_oversized(flow: &Flow, plan: &mut Plan, from: Cursor) {
    let limit = flow.writer.config.max_request_size;
    let is_oversized =
        |batch: &PreparedBatch| batch.records_count() == 1 && batch.size_in_bytes() > limit;
    if flow.writer.has_max_request_size
        && let Some(index) = plan.batches.iter().position(is_oversized)
    {
        plan.end = End::Oversized(
            plan.origins[index].first_offset(),
            plan.batches[index].size_in_bytes(),
        );
        plan.batches.truncate(index);
        plan.origins.truncate(index);
        plan.after = plan.origins.last().map_or(from, |origin| origin.after);
    }
}

/// Whether schema validation has caused `error`. The protocol has one code for that and for a missing key.
fn is_about_schema(error: &ClientError, topic: &str) -> bool {
    error
        .to_string()
        .split(' ')
        .any(|word| word.starts_with("schema") && !word.starts_with(&format!("{topic}-")))
}

/// The advice for a record of `size` bytes that `topic` has refused; `None` if the error may pass by itself.
pub(super) fn remedy(flow: &Flow, error: &ClientError, topic: &str, size: usize) -> Option<String> {
    let (advice, keys): (_, &[&str]) = match error.code()? {
        ErrorCode::MESSAGE_TOO_LARGE => (
            format!("Raise max.message.bytes of {topic}: the record takes {size} bytes."),
            &["max.message.bytes"],
        ),
        ErrorCode::RECORD_LIST_TOO_LARGE => (
            format!("Raise segment.bytes of {topic}: the record takes {size} bytes."),
            &["segment.bytes"],
        ),
        ErrorCode::INVALID_TIMESTAMP => (
            format!(
                "Raise message.timestamp.before.max.ms or message.timestamp.after.max.ms of {topic} (before Kafka 3.6: \
                 message.timestamp.difference.max.ms)."
            ),
            &[
                "message.timestamp.before.max.ms",
                "message.timestamp.after.max.ms",
                "message.timestamp.difference.max.ms",
            ],
        ),
        ErrorCode::INVALID_RECORD if is_about_schema(error, topic) => (
            format!(
                "Turn off the schema validation of {topic}, or register the record's schema for that topic with its id."
            ),
            &[],
        ),
        ErrorCode::INVALID_RECORD | ErrorCode::CORRUPT_MESSAGE => (
            format!("If the record has no key, remove compact from cleanup.policy of {topic}."),
            &["cleanup.policy"],
        ),
        ErrorCode::POLICY_VIOLATION if error.to_string().contains(OWNER) => (
            "Copies would then overwrite the target's schemas, so add the topic to topics.exclude instead.".to_owned(),
            &[],
        ),
        ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT => (
            format!("Raise message.format.version of {topic}."),
            &["message.format.version"],
        ),
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => {
            (format!("Allow the mirror's user to write to {topic}."), &[])
        }
        ErrorCode::UNSUPPORTED_COMPRESSION_TYPE => (
            "Set the producer's compression.type to a codec that the target accepts.".to_owned(),
            &[],
        ),
        _ if error.is_retriable() => return None,
        _ => {
            let caveat = flow.topics.sync_configs.map_or("", |_| {
                " The settings sync undoes the change of a setting that is not in config.properties.exclude."
            });
            (
                format!("Check the settings of {topic}, and the log of its leader.{caveat}"),
                &[],
            )
        }
    };
    let synced: Vec<_> = keys
        .iter()
        .copied()
        .filter(|key| flow.syncs_setting(key))
        .collect();
    if synced.is_empty() {
        return Some(advice);
    }
    Some(format!(
        "{advice} The settings sync would undo that change, so first restart all mirror processes with this line: {}",
        flow.line_that_excludes(synced)
    ))
}
