//! Records as lines of JSON, as the console consumers, `ottla search` and the console's export write them.
//!
//! No tree of a line is built. The members of an object stay text until their names have been checked.

use std::fmt;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_operations::records::{Content, Headers};
use serde::de::{Deserializer as _, Error as _, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::quote::shortened;

/// The members that describe a record's origin or repeat its bytes. They are not written.
const DESCRIPTIVE: [&str; 6] = [
    "topic",
    "offset",
    "timestampType",
    "transaction",
    "decodedKey",
    "decodedValue",
];

const MEMBERS: [&str; 5] = ["partition", "timestamp", "key", "headers", "value"];
const RULE: &str = "Each line must be one JSON object, as `jq -c` prints it";
const HEADERS: &str = r#"The headers must be a list such as [{"key":"name","value":"text"}]."#;

/// The record of a line.
#[derive(Debug)]
pub(super) struct JsonRecord {
    pub(super) partition: Option<i32>,
    pub(super) timestamp: Option<i64>,
    pub(super) content: Content,
}

/// Whether `line` seems to have been printed by one of the tools.
pub(super) fn is_exported(line: &str) -> bool {
    line.contains(r#""offset""#) && line.contains(r#""timestampType""#) && parse(line).is_ok()
}

/// Whether a line that begins with `start` will be refused.
pub(super) fn is_hopeless(start: &str) -> bool {
    let start = start.trim_start_matches(['\u{feff}', ' ', '\t', '\r']);
    // Lines that end with a carriage return alone are read together.
    let start = start.split('\r').next().unwrap_or_default();
    !start.is_empty() && matches!(object(start, MEMBERS, &DESCRIPTIVE), Err(it) if !it.is_cut())
}

/// Reads a line. The error is a sentence.
///
/// `value` is required and unknown members are refused, so that other JSON does not become a tombstone.
pub(super) fn parse(line: &str) -> Result<JsonRecord, String> {
    let members = object(line, MEMBERS, &DESCRIPTIVE).map_err(|mistake| match mistake {
        Mistake::NoObject => format!("{RULE}."),
        Mistake::Syntax(error) => format!("{RULE}: {error}.").replace(" at line 1 column", " at column"),
        Mistake::Repeated(name) => format!("It has the member {name:?} twice, with different values."),
        Mistake::Unknown(name, reason) if name == INCOMPLETE => {
            format!("It says that the export is incomplete: {reason}")
        }
        Mistake::Unknown(name, _) => format!(
            "It has the unknown member {name:?}. To send each line as a value, leave out --input json."
        ),
    })?;
    let [partition, timestamp, key, list, value] = members;
    let value = value.ok_or(r#"It has no member "value". A tombstone has "value":null."#)?;
    let [partition, timestamp, key, list] =
        [partition, timestamp, key, list].map(|it| it.unwrap_or(NULL));
    Ok(JsonRecord {
        partition: number(partition, 0, "The partition must be a whole number from 0")?,
        timestamp: number(
            timestamp,
            -1,
            "The timestamp must be whole milliseconds since 1970",
        )?,
        content: Content::new(
            bytes(key, "The key")?,
            bytes(value, "The value")?,
            headers(list)?,
        ),
    })
}

const NULL: &str = "null";
/// The member of the last line of an export that has failed.
const INCOMPLETE: &str = "incomplete";

enum Mistake {
    NoObject,
    Syntax(serde_json::Error),
    /// The name of a member, and the value of [`INCOMPLETE`].
    Unknown(String, String),
    /// The name of a member that has two values.
    Repeated(String),
}

impl Mistake {
    fn is_cut(&self) -> bool {
        matches!(self, Self::Syntax(error) if error.is_eof())
    }
}

/// The texts of the members `names` of the object in `text`. It may also have the `ignored` ones.
fn object<'a, const N: usize>(
    text: &'a str,
    names: [&str; N],
    ignored: &[&str],
) -> Result<[Option<&'a str>; N], Mistake> {
    if !text.trim_start().starts_with('{') {
        return Err(Mistake::NoObject);
    }
    let (mut parser, mut mistake) = (serde_json::Deserializer::from_str(text), None);
    let members = parser.deserialize_map(Members {
        names,
        ignored,
        mistake: &mut mistake,
    });
    let members = members.and_then(|it| parser.end().map(|()| it));
    members.map_err(|error| mistake.unwrap_or(Mistake::Syntax(error)))
}

struct Members<'b, const N: usize> {
    names: [&'b str; N],
    ignored: &'b [&'b str],
    mistake: &'b mut Option<Mistake>,
}

impl<'a, const N: usize> Visitor<'a> for Members<'_, N> {
    type Value = [Option<&'a str>; N];

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut found = [None; N];
        while let Some(name) = map.next_key::<String>()? {
            let index = self.names.iter().position(|it| *it == name);
            if index.is_none() && !self.ignored.contains(&name.as_str()) {
                let reason = match name.as_str() {
                    INCOMPLETE => shortened(map.next_value::<&RawValue>()?.get()),
                    _ => String::new(),
                };
                *self.mistake = Some(Mistake::Unknown(shortened(&name), reason));
                return Err(A::Error::custom("an unknown member"));
            }
            let value = map.next_value::<&RawValue>()?;
            let earlier = index.and_then(|index| found[index].replace(value.get()));
            if earlier.is_some_and(|earlier| earlier != value.get()) {
                *self.mistake = Some(Mistake::Repeated(name));
                return Err(A::Error::custom("a repeated member"));
            }
        }
        Ok(found)
    }
}

fn number<T: TryFrom<i64>>(text: &str, min: i64, rule: &str) -> Result<Option<T>, String> {
    let number = text.parse::<i64>().ok().filter(|it| *it >= min);
    match number.and_then(|it| T::try_from(it).ok()) {
        None if text != NULL => Err(format!("{rule}, not {}.", shortened(text))),
        number => Ok(number),
    }
}

fn bytes(text: &str, subject: &str) -> Result<Option<Vec<u8>>, String> {
    let string = |text: &str| match text.starts_with('"') {
        true => serde_json::from_str::<String>(text).map_err(|error| {
            let error = error.to_string();
            let reason = error.split(" at line ").next().unwrap_or_default();
            format!("{subject} is no valid string: {reason}.")
        }),
        false => Err(format!(
            r#"{subject} must be a string, null or {{"base64":"..."}}."#
        )),
    };
    if let Ok([Some(encoded)]) = object(text, ["base64"], &[]) {
        let decoded = STANDARD.decode(string(encoded)?).map(Some);
        return decoded.map_err(|error| format!("{subject} is not valid Base64: {error}"));
    }
    (text != NULL)
        .then(|| string(text).map(String::into_bytes))
        .transpose()
}

fn headers(list: &str) -> Result<Headers, String> {
    if list == NULL {
        return Ok(Headers::new());
    }
    if !list.starts_with('[') {
        return Err(HEADERS.to_owned());
    }
    let mut mistake = HEADERS.to_owned();
    let headers = serde_json::Deserializer::from_str(list).deserialize_seq(List(&mut mistake));
    headers.ok().ok_or(mistake)
}

/// Reads headers, and keeps the mistake of the first invalid one.
struct List<'b>(&'b mut String);

impl<'a> Visitor<'a> for List<'_> {
    type Value = Headers;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut elements: A) -> Result<Headers, A::Error> {
        let mut headers = Headers::new();
        while let Some(element) = elements.next_element::<&RawValue>()? {
            headers.push(header(element.get()).map_err(|mistake| {
                *self.0 = mistake;
                A::Error::custom("an invalid header")
            })?);
        }
        Ok(headers)
    }
}

fn header(text: &str) -> Result<(Vec<u8>, Option<Vec<u8>>), String> {
    let Ok([Some(key), Some(value)]) = object(text, ["key", "value"], &[]) else {
        return Err(HEADERS.to_owned());
    };
    let key = bytes(key, "A header's key")?.ok_or("A header's key cannot be null.")?;
    Ok((key, bytes(value, "A header's value")?))
}
