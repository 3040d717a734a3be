//! Recognizes clients that speak another protocol, or an obsolete version, by their first bytes.

use crate::TlsError;

/// The bytes that [`check`] needs: the headers of the record and of the hello, and the client's version.
const NEEDED: usize = 11;
const HANDSHAKE_RECORD: u8 = 22;
const INTERNAL_ERROR: u8 = 80;
const PROTOCOL_VERSION: u8 = 70;

/// A refused client: the reason, and the alert record that Apache Kafka sends to it.
pub(super) struct Refusal(pub(super) TlsError, pub(super) [u8; 7]);

/// Checks the first bytes from a client. Returns false if more are needed.
pub(super) fn check(bytes: &[u8]) -> Result<bool, Refusal> {
    let refuse = |text: &str, alert| {
        Err(Refusal(
            TlsError::new(text.to_owned()),
            [21, 3, 3, 0, 2, 2, alert],
        ))
    };
    match *bytes {
        [HANDSHAKE_RECORD, 3, _, high, low, 1, _, _, _, 3, 0..=2, ..]
            if u16::from_be_bytes([high, low]) >= 6 =>
        {
            refuse(
                "the client supports only TLS 1.1 or older, but TLS 1.2 or 1.3 is required",
                PROTOCOL_VERSION,
            )
        }
        [] | [HANDSHAKE_RECORD, ..] => Ok(bytes.len() >= NEEDED),
        [b'A'..=b'Z', ..] => refuse(
            "the client sends plain text, such as HTTP, but this is a Kafka listener with TLS",
            INTERNAL_ERROR,
        ),
        _ => refuse(
            "the client does not use TLS. Set its security.protocol to SSL or SASL_SSL, or use another listener",
            INTERNAL_ERROR,
        ),
    }
}
