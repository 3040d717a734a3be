//! Frees a librdkafka producer that hangs in `send_offsets_to_transaction`.
//!
//! After AddOffsetsToTxn, librdkafka sends TxnOffsetCommit to the group coordinator in its cache. If that broker has left
//! the metadata, the client waits without a timeout until any of its connections changes state. The transaction coordinator
//! therefore closes its own connection if the group's coordinator has moved and no EndTxn arrives. A producer that was only
//! slow reconnects, and continues its transaction.

use std::time::Duration;

use ottla_types::{Mono, text::Quoted};
use tracing::info;

use super::Session;
use crate::{admission::OffsetsCall, node::Node};

/// The time that a producer gets for its EndTxn. librdkafka looks for another coordinator only after a second.
const PATIENCE: Duration = Duration::from_secs(2);

impl Session {
    /// Recognizes librdkafka and its bindings by the names in an ApiVersions request.
    pub(super) fn recognize_librdkafka(&mut self, name: &str, version: &str) {
        if name.starts_with("confluent-kafka")
            || name.contains("rdkafka")
            || version.contains("rdkafka")
        {
            self.offsets_call.get_or_insert_default();
        }
    }

    fn offsets_call(&self) -> Option<OffsetsCall> {
        *self.offsets_call.as_ref()?.lock()
    }

    /// The time for the next call of [`Node::must_reconnect`]; `None` while the client cannot hang.
    #[must_use]
    pub fn next_check(&self, now: Mono) -> Option<Mono> {
        let first = self.offsets_call()?.answered_at + PATIENCE;
        Some(if now < first {
            first
        } else {
            now + PATIENCE / 4
        })
    }
}

impl Node {
    /// Whether the connection has to be closed, since its client may wait for a former group coordinator.
    #[must_use]
    pub fn must_reconnect(&self, now: Mono, session: &Session) -> bool {
        let overdue = session
            .offsets_call()
            .filter(|it| now >= it.answered_at + PATIENCE);
        let must = overdue.is_some_and(|call| self.coordinator_moves().take_reconnect(now, call));
        if must {
            info!(
                "Closing the connection of client {} at {}, so that librdkafka looks up its group's new coordinator. Its \
                 transaction stays open.",
                Quoted(format_args!("{:.249}", session.facts.first_client_id())),
                session.facts.peer
            );
        }
        must
    }
}
