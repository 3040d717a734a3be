//! The schema check of a batch for a topic with schema validation.
//!
//! Responsible for turning the faults of single records into the outcome of the batch. Not responsible for schemas,
//! nor for the wait for the registry.
//!
//! S1  a batch is appended only if all its records have passed
//! S2  a record is refused as invalid for an unknown schema only if the node's copy of the registry has caught up
//!     since the request arrived
//! S3  a batch that an idempotent producer repeats gets the offset of the earlier one, even if it would not pass now:
//!     an error would tell the producer that stored records are lost

use ottla_config::SchemaValidation;
use ottla_records::{RecordView, validate::ValidatedBatch};
use ottla_types::{ErrorCode, Saturate};

use super::{Partition, ProduceRefusal};
use crate::context::{RecordValidator, SchemaFault, SchemaValidator};

/// The number of invalid records after which the check of a batch ends.
const MAX_INVALID_RECORDS: usize = 100;
/// The size at which a reason is cut. It may quote a record or a schema.
const MAX_REASON_BYTES: usize = 1_000;

/// The registry, as one request sees it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Schemas<'a> {
    /// `None` if the node has no registry.
    pub(crate) validator: Option<&'a dyn SchemaValidator>,
    /// The outcome of the catch-up, if the request has waited for one.
    pub(crate) caught_up: Option<&'a Result<(), String>>,
}

/// The outcome of the schema check of a batch.
#[derive(Debug)]
pub(crate) enum SchemaOutcome {
    /// All records have passed, or the topic has no schema validation.
    Passed,
    /// The batch has not passed, but repeats one in the log (S3).
    Repeated,
    /// The batch has a schema id that the node does not know yet (S2).
    NeedsCatchUp,
    /// The batch has invalid records, or cannot be checked.
    Refused(Box<ProduceRefusal>),
    /// The batch has a key of another partition, or a record that a waiting topic refuses. Its schemas do not matter.
    Unfit(Box<ProduceRefusal>),
}

impl SchemaOutcome {
    /// The outcome for a batch whose record at `index` is refused, unless it repeats a stored batch (S3).
    pub(super) fn unfit(
        partition: &Partition,
        batch: &ValidatedBatch<'_>,
        code: ErrorCode,
        index: u32,
        message: String,
    ) -> Self {
        let log = partition.log();
        if log.earlier_append(batch.header()).is_some() {
            return Self::Repeated;
        }
        Self::Unfit(Box::new(ProduceRefusal {
            message: Some(message.clone()),
            record_errors: vec![(index.saturate(), Some(message))],
            ..ProduceRefusal::by_log(code, log.log_start_offset())
        }))
    }
}

/// The faults in the records of one batch.
#[derive(Debug, Default)]
struct Faults {
    invalid: Vec<(i32, Option<String>)>,
    /// The fault of the first record that may be valid. The check ends with it.
    undecided: Option<SchemaFault>,
    is_ended: bool,
}

/// The check of one batch.
pub(super) struct SchemaCheck<'a> {
    records: Option<Box<dyn RecordValidator + 'a>>,
    caught_up: Option<&'a Result<(), String>>,
    faults: Faults,
}

impl<'a> SchemaCheck<'a> {
    pub(super) fn new(schemas: Schemas<'a>, topic: &'a str, settings: SchemaValidation) -> Self {
        Self {
            records: schemas.validator.map(|it| it.begin(topic, settings)),
            caught_up: schemas.caught_up,
            faults: Faults::default(),
        }
    }

    #[inline]
    pub(super) fn visit(&mut self, index: u32, record: &RecordView<'_>) {
        if !self.faults.is_ended
            && let Some(records) = &mut self.records
            && let Err(fault) = records.check(record)
        {
            self.note(index, fault);
        }
    }

    #[cold]
    fn note(&mut self, index: u32, fault: SchemaFault) {
        let faults = &mut self.faults;
        match (fault, self.caught_up) {
            (SchemaFault::Invalid(reason), _)
            | (SchemaFault::NotRegistered(reason), Some(Ok(()))) => {
                faults.invalid.push((index.saturate(), Some(cut(reason))));
            }
            (fault, _) => faults.undecided = Some(fault),
        }
        faults.is_ended = faults.undecided.is_some() || faults.invalid.len() >= MAX_INVALID_RECORDS;
    }

    /// The outcome for a batch whose records have all been visited.
    pub(super) fn finish(self, partition: &Partition, batch: &ValidatedBatch<'_>) -> SchemaOutcome {
        let Faults {
            invalid, undecided, ..
        } = self.faults;
        if self.records.is_some() && invalid.is_empty() && undecided.is_none() {
            return SchemaOutcome::Passed;
        }
        let log = partition.log();
        if log.earlier_append(batch.header()).is_some() {
            return SchemaOutcome::Repeated;
        }
        let (code, message) = if let Some((index, Some(reason))) = invalid.first() {
            let message = format!("Record {index} of the batch fails schema validation: {reason}");
            (ErrorCode::INVALID_RECORD, message)
        } else {
            let reason = match (undecided, self.caught_up) {
                (Some(SchemaFault::Unchecked(reason)), _) => reason,
                (Some(_), Some(Err(reason))) => {
                    format!("The schema registry cannot be read: {reason}")
                }
                (Some(_), _) => return SchemaOutcome::NeedsCatchUp,
                (None, _) => "This broker was built without a schema registry".to_owned(),
            };
            // Every client retries after this code, and knows that nothing was appended. Apache Kafka uses it in the
            // same way for a transaction that it cannot verify.
            let message = format!(
                "Unable to validate the schemas of the batch. {}",
                cut(reason)
            );
            (ErrorCode::NOT_ENOUGH_REPLICAS, message)
        };
        SchemaOutcome::Refused(Box::new(ProduceRefusal {
            message: Some(message),
            record_errors: invalid,
            ..ProduceRefusal::by_log(code, log.log_start_offset())
        }))
    }
}

impl Partition {
    /// Counts a batch that the schema check has refused with `code`.
    pub(crate) fn count_schema_refusal(&self, code: ErrorCode) {
        let counters = self.counters();
        match code {
            ErrorCode::INVALID_RECORD => counters.schema_invalid_batches.add(1),
            _ => counters.schema_unchecked_batches.add(1),
        }
    }
}

fn cut(mut reason: String) -> String {
    if reason.len() > MAX_REASON_BYTES {
        reason.truncate(reason.floor_char_boundary(MAX_REASON_BYTES - 3));
        reason.push_str("...");
    }
    reason
}
