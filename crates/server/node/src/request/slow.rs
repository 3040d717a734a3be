//! Log messages about slow requests.

use std::time::Duration;

use ottla_protocol::ApiKey;
use ottla_types::text::Quoted;
use tracing::warn;

use crate::admission::ConnectionFacts;

/// Requests that take this long are logged.
pub const SLOW_REQUEST: Duration = Duration::from_secs(1);

/// Whether requests of this API wait by design, for records or for other members of their group.
pub(crate) const fn waits_by_design(api_key: ApiKey) -> bool {
    matches!(
        api_key,
        ApiKey::FETCH | ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP
    )
}

/// Logs a slow request.
pub(crate) fn log_slow(connection: &ConnectionFacts, api_key: ApiKey, took: Duration) {
    warn!(
        "Slow request: {} from client {} at {} took {} ms.",
        api_key.name(),
        Quoted(connection.first_client_id()),
        connection.peer,
        took.as_millis()
    );
}

impl ConnectionFacts {
    /// Logs that a thread was busy for long with the request `frame`, or with others that were handled
    /// together with it. The caller measures the time, since the node has no clock.
    pub fn handled_slowly(&self, frame: &[u8], took: Duration) {
        if let Some(key) = frame.first_chunk() {
            log_slow(self, ApiKey(i16::from_be_bytes(*key)), took);
        }
    }
}
