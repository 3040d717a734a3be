//! [`SchemaValidator`]: the check of produced records against a schema registry, which the node does not link.

use std::{
    fmt,
    sync::{Arc, OnceLock},
};

use ottla_config::SchemaValidation;
use ottla_records::RecordView;
use ottla_types::RequestToken;

/// A node's copy of the schema registry. Several threads call it at once, and no method may wait for the registry.
pub trait SchemaValidator: fmt::Debug + Send + Sync {
    /// Starts the check of one batch for a topic with these settings.
    fn begin<'a>(
        &'a self,
        topic: &'a str,
        settings: SchemaValidation,
    ) -> Box<dyn RecordValidator + 'a>;

    /// Starts to read everything that the registry has acknowledged before this call. Afterwards, or after a failure,
    /// any thread calls [`CatchUp::finish`].
    fn catch_up(&self, request: CatchUp);
}

/// The check of one batch. It may remember the schemas of the earlier records.
pub trait RecordValidator {
    /// Checks the next record.
    ///
    /// # Errors
    /// When the record must not be appended.
    fn check(&mut self, record: &RecordView<'_>) -> Result<(), SchemaFault>;
}

/// The reason why a record is not accepted, with a sentence for its producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SchemaFault {
    /// The record is invalid, whatever is registered later.
    Invalid(String),
    /// The node's copy of the registry lacks the schema. The record is invalid if that is still so after a catch-up.
    NotRegistered(String),
    /// The record cannot be checked, and may be valid.
    Unchecked(String),
}

/// A produce request that waits until the node's copy of the registry has caught up.
#[derive(Debug)]
pub struct CatchUp {
    pub(crate) token: RequestToken,
    pub(crate) outcome: Arc<OnceLock<Result<(), String>>>,
}

impl CatchUp {
    /// Reports the success, or the reason of the failure. Returns the token of the request, which the caller wakes as
    /// for [`Output::Wake`](crate::Output::Wake).
    #[must_use]
    pub fn finish(self, outcome: Result<(), String>) -> RequestToken {
        self.outcome.get_or_init(|| outcome);
        self.token
    }
}
