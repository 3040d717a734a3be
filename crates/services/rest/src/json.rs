//! Reads and writes JSON without changing numbers.

mod compact;

use std::{fmt, marker::PhantomData, str::FromStr};

pub(crate) use compact::{compact, compact_key};
use serde::{
    Deserialize, Deserializer,
    de::{Error, SeqAccess, Visitor},
};
use serde_json::Value;

use crate::error::{Refusal, Result, refusal};

/// Parses a body. JSON that does not fit `T` gets the error code `unfit`.
pub(crate) fn parse<'a, T: Deserialize<'a>>(body: &'a [u8], unfit: u32) -> Result<T> {
    let text = str::from_utf8(body);
    let text = text.map_err(|error| refusal!(BAD_REQUEST, "The body is not UTF-8: {error}"))?;
    // Windows writes a byte order mark into files.
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    serde_json::from_str(text).map_err(|error| match error.is_data() {
        true => Refusal::new(unfit, format_args!("The body is invalid: {error}")),
        false => refusal!(BAD_REQUEST, "The body is not JSON: {error}"),
    })
}

pub(crate) fn push_string(out: &mut String, text: &str) {
    out.push_str(&Value::from(text).to_string());
}

/// Appends `text` and then `number`.
pub(crate) fn push_number(out: &mut String, text: &str, number: impl itoa::Integer) {
    out.push_str(text);
    out.push_str(itoa::Buffer::new().format(number));
}

/// A number or a boolean, which clients may also send in quotes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Lenient<T>(pub(crate) T);

impl<'de, T: FromStr<Err: fmt::Display>> Deserialize<'de> for Lenient<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Self, D::Error> {
        let text = <&serde_json::value::RawValue>::deserialize(deserializer)?.get();
        let parsed = text.trim_matches('"').to_ascii_lowercase().parse();
        parsed.map(Self).map_err(D::Error::custom)
    }
}

/// An array of at most `MAX` items. A short text such as `{}` can become a large item, so the limit of the body is not enough.
#[derive(Debug)]
pub(crate) struct List<T, const MAX: usize>(pub(crate) Vec<T>);

impl<'de, T: Deserialize<'de>, const MAX: usize> Deserialize<'de> for List<T, MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Self, D::Error> {
        deserializer.deserialize_seq(Items(PhantomData))
    }
}

struct Items<T, const MAX: usize>(PhantomData<T>);

impl<'de, T: Deserialize<'de>, const MAX: usize> Visitor<'de> for Items<T, MAX> {
    type Value = List<T, MAX>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(
        self,
        mut array: A,
    ) -> std::result::Result<Self::Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = array.next_element()? {
            if items.len() == MAX {
                return Err(A::Error::custom(format_args!(
                    "an array has more than {MAX} items"
                )));
            }
            items.push(item);
        }
        Ok(List(items))
    }
}

/// A point in time: text in RFC 3339, or milliseconds since 1970.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Time(pub(crate) i64);

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Self, D::Error> {
        let text = <&serde_json::value::RawValue>::deserialize(deserializer)?.get();
        let time = match serde_json::from_str::<String>(text) {
            Ok(text) => text.parse().ok(),
            Err(_) => text
                .parse()
                .ok()
                .and_then(|it| jiff::Timestamp::from_millisecond(it).ok()),
        };
        let millis = time
            .map(jiff::Timestamp::as_millisecond)
            .filter(|it| *it >= 0);
        let expected =
            "expected a time from 1970 on, such as \"2026-01-31T12:00:00Z\", or its milliseconds";
        millis.map(Self).ok_or_else(|| D::Error::custom(expected))
    }
}
