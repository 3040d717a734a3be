//! [`ConnectionFailure`]: the details that [`ClientError::Disconnected`] has no room for.

use std::fmt;

use ottla_types::text::Escaped;

use super::Stage;
use crate::ClientError;

/// A failed attempt to connect to a broker, with its address and the reason.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ConnectionFailure {
    /// The node id of the broker, if its address came from the cluster's metadata.
    pub broker: Option<i32>,
    /// The host and the port.
    pub address: (String, u16),
    /// The reason, such as the operating system's message.
    pub reason: String,
    /// The error of the calls that needed the connection.
    pub error: ClientError,
    pub(crate) stage: Stage,
}

impl fmt::Display for ConnectionFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Cannot connect to ")?;
        if let Some(id) = self.broker {
            write!(f, "broker {id} at ")?;
        }
        let reason = Escaped(self.reason.trim_end_matches('.'));
        write!(f, "{}: {reason}.", address_text(&self.address))
    }
}

impl std::error::Error for ConnectionFailure {}

/// `HOST:PORT`, with brackets around an IPv6 address.
pub(crate) fn address_text((host, port): &(String, u16)) -> String {
    match host.contains(':') {
        true => format!("[{}]:{port}", Escaped(host)),
        false => format!("{}:{port}", Escaped(host)),
    }
}
