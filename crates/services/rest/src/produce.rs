//! Producing: the parts that both versions of the API share.

mod destination;
mod outlet;
mod schemas;
mod splitter;
pub(crate) mod stream;
pub(crate) mod v2;
pub(crate) mod v3;
pub(crate) mod webhook;

use std::borrow::Cow;

use base64::{
    Engine,
    prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD},
};
use ottla_operations::schemas::{Part, json_key};
pub(crate) use schemas::Schemas;
use serde_json::value::RawValue;

use crate::{
    error::{Result, refusal},
    json,
};

/// A key or a value; `None` for null.
type Data<'a> = Option<Cow<'a, [u8]>>;

/// The text in a JSON string.
fn string(raw: &RawValue) -> Option<Cow<'_, str>> {
    let inner = raw.get().strip_prefix('"')?.strip_suffix('"')?;
    match inner.contains('\\') {
        true => serde_json::from_str(raw.get()).ok().map(Cow::Owned),
        false => Some(Cow::Borrowed(inner)),
    }
}

/// The bytes in a JSON string with base64. `name` is for the error.
fn binary(name: &str, raw: &RawValue) -> Result<Vec<u8>> {
    let decode = |text: Cow<'_, str>| match text.len() % 4 {
        0 => BASE64_STANDARD.decode(&*text).ok(),
        _ => BASE64_STANDARD_NO_PAD.decode(&*text).ok(),
    };
    let bytes = string(raw).and_then(decode);
    bytes.ok_or_else(|| refusal!(BAD_REQUEST, "The {name} must be a string in base64"))
}

/// The text of a key or a value in JSON. A value keeps all its digits, and a key gets the bytes that Confluent's proxy gives it.
fn json_text(part: Part, json: &str) -> Result<Cow<'_, str>> {
    match part {
        Part::Key => json_key(json)
            .map(Cow::Owned)
            .map_err(|error| refusal!(UNFIT_DATA, "The key is invalid. {error}")),
        _ => Ok(json::compact(json)),
    }
}

fn into_bytes(text: Cow<'_, str>) -> Cow<'_, [u8]> {
    match text {
        Cow::Borrowed(text) => Cow::Borrowed(text.as_bytes()),
        Cow::Owned(text) => Cow::Owned(text.into_bytes()),
    }
}

pub(crate) fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}
