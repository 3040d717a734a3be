//! PLAIN (RFC 4616).

use crate::Secret;

/// The only message of a client.
pub(super) fn client_message(user: &str, password: &Secret) -> Vec<u8> {
    ["", user, password.expose()].join("\0").into_bytes()
}
