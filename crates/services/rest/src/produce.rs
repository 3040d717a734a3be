//! Producing: the parts that both versions of the API share.

mod destination;
mod schemas;
mod splitter;
pub(crate) mod stream;
pub(crate) mod v2;
pub(crate) mod v3;

use std::borrow::Cow;

use base64::{
    Engine,
    prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD},
};
use ottla_client::partition_for_key;
use ottla_operations::schemas::Part;
use ottla_types::Saturate;
pub(crate) use schemas::Schemas;
use serde_json::value::RawValue;
use tokio::runtime::{Handle, RuntimeFlavor};

use crate::{
    error::{Result, refusal},
    json,
    topics::Topic,
};

/// The time for which records without a key go to one partition, so that they form batches.
const STICKY_MS: i64 = 8;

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

/// The text of a key or a value in JSON. Numbers keep all their digits.
fn json_text(part: Part, raw: &RawValue) -> Cow<'_, str> {
    match part {
        Part::Key => json::compact_key(raw.get()),
        _ => json::compact(raw.get()),
    }
}

fn into_bytes(text: Cow<'_, str>) -> Cow<'_, [u8]> {
    match text {
        Cow::Borrowed(text) => Cow::Borrowed(text.as_bytes()),
        Cow::Owned(text) => Cow::Owned(text.into_bytes()),
    }
}

fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

/// The partition that Java's producer chooses for `key`. Without a key, it is one with a leader, and changes with the time.
fn choose_partition(topic: &Topic, key: Option<&[u8]>, now_ms: i64) -> i32 {
    if let Some(key) = key {
        return partition_for_key(key, topic.partitions.len()).saturate();
    }
    let place = partition_for_key(&(now_ms / STICKY_MS).to_be_bytes(), topic.available.len());
    topic.available.get(place).copied().unwrap_or(0)
}

/// Runs `work`, which may take long, without holding up other requests.
fn compute<T>(work: impl FnOnce() -> T) -> T {
    match Handle::current().runtime_flavor() {
        RuntimeFlavor::MultiThread => tokio::task::block_in_place(work),
        _ => work(),
    }
}
