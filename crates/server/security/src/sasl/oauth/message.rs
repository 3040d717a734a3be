//! The client's message: a GS2 header, then pairs `key=value`, each closed by the byte 1, and a further byte 1.

use crate::{
    Secret,
    sasl::scram::messages::{ascii, take_header},
};

/// Builds a message.
pub(super) fn encode(token: &Secret, extensions: &[(String, String)]) -> Vec<u8> {
    let mut message = format!("n,,\x01auth=Bearer {}\x01", token.expose());
    for (key, value) in extensions {
        message += &format!("{key}={value}\x01");
    }
    (message + "\x01").into_bytes()
}

/// The authorization id, which may be empty, and the bearer token of a message. Extensions are ignored.
pub(super) fn decode(message: &[u8]) -> Option<(String, &str)> {
    let mut rest = ascii(message)?;
    let authorization_id = take_header(&mut rest)?;
    let pairs = rest.strip_prefix('\x01')?.strip_suffix("\x01\x01")?;
    let mut credentials = None;
    for pair in pairs.split('\x01') {
        match pair.split_once('=')? {
            ("auth", value) => credentials = Some(value),
            (key, value) if is_extension(key, value) => {}
            _ => return None,
        }
    }
    let (scheme, token) = credentials?.split_once(' ')?;
    let token = token.trim_start_matches(' ');
    (scheme.eq_ignore_ascii_case("bearer") && is_token(token)).then_some((authorization_id, token))
}

/// Whether a text has the syntax of a bearer token (RFC 6750).
pub(super) fn is_token(text: &str) -> bool {
    let text = text.trim_end_matches('=');
    let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~+/".contains(&byte);
    !text.is_empty() && text.bytes().all(is_valid)
}

/// Whether a pair may be sent as an extension.
pub(super) fn is_extension(key: &str, value: &str) -> bool {
    let is_valid = |byte: u8| byte.is_ascii_graphic() || b" \t\r\n".contains(&byte);
    !matches!(key, "" | "auth")
        && key.bytes().all(|byte| byte.is_ascii_alphabetic())
        && !value.is_empty()
        && value.bytes().all(is_valid)
}
