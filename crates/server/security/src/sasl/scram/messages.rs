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
pub(crate) fn ascii(message: &[u8]) -> Option<&str> {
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

/// The inverse of [`escape`]. `None` for an empty name, or a bare equals sign.
fn unescape(escaped: &str) -> Option<String> {
    let mut escapes = escaped.split('=').skip(1);
    let is_valid = escapes.all(|it| it.starts_with("2C") || it.starts_with("3D"));
    (is_valid && !escaped.is_empty()).then(|| escaped.replace("=2C", ",").replace("=3D", "="))
}

/// Removes the GS2 header `n,[a=NAME],` (RFC 5801) from `rest`, and returns its authorization id, which may be empty.
/// Headers that mention channel binding are refused.
pub(crate) fn take_header(rest: &mut &str) -> Option<String> {
    let (id, after) = rest.strip_prefix("n,")?.split_once(',')?;
    *rest = after;
    match id {
        "" => Some(String::new()),
        _ => unescape(id.strip_prefix("a=")?),
    }
}

/// The first message of a client.
pub(super) struct ClientFirst<'m> {
    /// The part before the user name.
    pub(super) header: &'m str,
    /// The rest, which the proof covers.
    pub(super) bare: &'m str,
    pub(super) authorization_id: String,
    pub(super) user: String,
    pub(super) nonce: &'m str,
    pub(super) is_token: bool,
}

impl<'m> ClientFirst<'m> {
    pub(super) fn parse(message: &'m [u8]) -> Option<Self> {
        let whole = ascii(message)?;
        let mut rest = whole;
        let authorization_id = take_header(&mut rest)?;
        // Like Apache Kafka, ignore the reserved attribute.
        take(&mut rest, "m=");
        let (header, bare) = whole.split_at(whole.len() - rest.len());
        let user = unescape(take(&mut rest, "n=")?)?;
        let nonce = take(&mut rest, "r=")?;
        let mut is_token = false;
        for extension in rest.split_terminator(',') {
            if let ("tokenauth", value) = extension.split_once('=')? {
                is_token = value.eq_ignore_ascii_case("true");
            }
        }
        let is_printable = !nonce.is_empty() && nonce.bytes().all(|it| it.is_ascii_graphic());
        is_printable.then_some(Self {
            header,
            bare,
            authorization_id,
            user,
            nonce,
            is_token,
        })
    }
}

/// The last message of a client.
pub(super) struct ClientFinal<'m> {
    pub(super) without_proof: &'m str,
    /// The client's copy of its first message's header.
    pub(super) header: Vec<u8>,
    pub(super) nonce: &'m str,
    pub(super) proof: Vec<u8>,
}

impl<'m> ClientFinal<'m> {
    pub(super) fn parse(message: &'m [u8]) -> Option<Self> {
        let (without_proof, proof) = ascii(message)?.rsplit_once(",p=")?;
        let mut rest = without_proof;
        Some(Self {
            without_proof,
            header: take_bytes(&mut rest, "c=")?,
            nonce: take(&mut rest, "r=")?,
            proof: STANDARD.decode(proof).ok()?,
        })
    }
}
