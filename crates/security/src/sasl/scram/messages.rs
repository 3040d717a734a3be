//! The syntax of SCRAM messages: attributes `name=value`, separated by commas.

use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD},
};

/// A new nonce.
pub(super) fn nonce() -> std::io::Result<String> {
    super::random_salt().map(|bytes| URL_SAFE_NO_PAD.encode(bytes))
}

/// A user name with its commas and equals signs escaped.
pub(super) fn escape(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

/// The text of a message, which must be ASCII without NUL.
pub(super) fn ascii(message: &[u8]) -> Option<&str> {
    let text = str::from_utf8(message).ok()?;
    (text.is_ascii() && !text.contains('\0')).then_some(text)
}

/// Removes the first attribute from `rest` if it starts with `prefix`, and returns its value.
pub(super) fn take<'m>(rest: &mut &'m str, prefix: &str) -> Option<&'m str> {
    let after = rest.strip_prefix(prefix)?;
    let (value, after) = after.split_once(',').unwrap_or((after, ""));
    *rest = after;
    Some(value)
}

/// Like [`take`], for a value in Base64.
pub(super) fn take_bytes(rest: &mut &str, prefix: &str) -> Option<Vec<u8>> {
    STANDARD.decode(take(rest, prefix)?).ok()
}
