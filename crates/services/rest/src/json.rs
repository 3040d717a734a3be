//! Reads and writes JSON without changing numbers.

mod compact;

use std::{fmt, marker::PhantomData, str::FromStr};

pub(crate) use compact::compact;
use jiff::Timestamp;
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

/// A point in time, in milliseconds since 1970. It is read from text in RFC 3339, or from a number.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Time(pub(crate) i64);

/// A smaller number is in seconds, as for Confluent's proxy, and any other in milliseconds. The limit is in the year 5138 as seconds, and
/// in 1973 as milliseconds.
const MAX_SECONDS: i64 = 100_000_000_000;

impl FromStr for Time {
    type Err = &'static str;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        let is_number = whole
            .bytes()
            .chain(fraction.bytes())
            .all(|it| it.is_ascii_digit());
        let time = match whole.parse::<i64>().ok().filter(|_| is_number) {
            Some(..MAX_SECONDS) => format!("{whole}{fraction:0<3.3}")
                .parse()
                .ok()
                .and_then(|it| Timestamp::from_millisecond(it).ok()),
            Some(millis) => Timestamp::from_millisecond(millis).ok(),
            None => text.parse().ok(),
        };
        let millis = time.map(Timestamp::as_millisecond).filter(|it| *it >= 0);
        millis.map(Self).ok_or("expected a time from 1970 on, such as \"2026-01-31T12:00:00Z\", or its seconds or milliseconds")
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Self, D::Error> {
        let raw = <&serde_json::value::RawValue>::deserialize(deserializer)?.get();
        let text = serde_json::from_str::<String>(raw);
        text.as_deref()
            .unwrap_or(raw)
            .parse()
            .map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_text_or_seconds_or_milliseconds() {
        let read = |json: &str| serde_json::from_str::<Time>(json).ok().map(|it| it.0);
        for json in [
            r#""2027-01-08T13:40:31.5Z""#,
            "1799415631.5",
            "1799415631.500000000",
            r#""1799415631.5""#,
            "1799415631500",
        ] {
            assert_eq!(read(json), Some(1_799_415_631_500), "{json}");
        }
        assert_eq!(
            ["0", "1799415631"].map(read),
            [Some(0), Some(1_799_415_631_000)]
        );
        for json in [
            "-1",
            "-0.5",
            "1799415631500000",
            r#""2027-01-08""#,
            r#""2027-01-08T13:40:31""#,
            "true",
            r#""""#,
        ] {
            assert_eq!(read(json), None, "{json}");
        }
    }
}
