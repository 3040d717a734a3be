//! Records as lines of JSON, as the console consumers, `ottla search` and the console's export write them.
//!
//! No tree of a line is built. Strings are decoded in the pass that finds the members, and other values stay text until their names
//! have been checked.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use jiter::{Jiter, JiterError, JiterErrorType, JsonErrorType, Peek};
use ottla_operations::records::{Content, Headers};
use serde::de::IgnoredAny;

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
        Mistake::Syntax(error) => {
            let column = line.len().min(error.index + 1);
            format!("{RULE}: {} at column {column}.", error.error_type)
        }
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
        [partition, timestamp, key, list].map(|it| it.unwrap_or(Member::NULL));
    Ok(JsonRecord {
        partition: number(
            partition.text,
            0,
            "The partition must be a whole number from 0",
        )?,
        timestamp: number(
            timestamp.text,
            -1,
            "The timestamp must be whole milliseconds since 1970",
        )?,
        content: Content::new(
            bytes(key, "The key")?,
            bytes(value, "The value")?,
            headers(list.text)?,
        ),
    })
}

const NULL: &str = "null";
/// The member of the last line of an export that has failed.
const INCOMPLETE: &str = "incomplete";

enum Mistake {
    NoObject,
    Syntax(JiterError),
    /// The name of a member, and the value of [`INCOMPLETE`].
    Unknown(String, String),
    /// The name of a member that has two values.
    Repeated(String),
}

impl From<JiterError> for Mistake {
    fn from(error: JiterError) -> Self {
        Self::Syntax(error)
    }
}

impl Mistake {
    fn is_cut(&self) -> bool {
        use JsonErrorType::{
            EofWhileParsingList, EofWhileParsingObject, EofWhileParsingString, EofWhileParsingValue,
        };
        let Self::Syntax(error) = self else {
            return false;
        };
        matches!(
            error.error_type,
            JiterErrorType::JsonError(
                EofWhileParsingList
                    | EofWhileParsingObject
                    | EofWhileParsingString
                    | EofWhileParsingValue
            )
        )
    }
}

/// The value of a member, or an element of a list.
struct Member<'a> {
    text: &'a str,
    /// The content, if the value is a string.
    string: Option<Vec<u8>>,
}

impl<'a> Member<'a> {
    const NULL: Self = Self {
        text: NULL,
        string: None,
    };

    /// Reads the next value of `parser`, whose input is `text`.
    fn read(parser: &mut Jiter<'a>, text: &'a str) -> Result<Self, JiterError> {
        let kind = parser.peek()?;
        let start = parser.current_index();
        let string = match kind {
            Peek::String => Some(parser.known_str()?.into()),
            _ => parser.known_skip(kind).map(|()| None)?,
        };
        let text = &text[start..parser.current_index()];
        Ok(Self { text, string })
    }
}

/// The members `names` of the object in `text`. It may also have the `ignored` ones.
fn object<'a, const N: usize>(
    text: &'a str,
    names: [&str; N],
    ignored: &[&str],
) -> Result<[Option<Member<'a>>; N], Mistake> {
    if !text.trim_start().starts_with('{') {
        return Err(Mistake::NoObject);
    }
    let mut rest = text;
    members(&mut rest, names, ignored).map_err(|mut mistake| {
        if let Mistake::Syntax(error) = &mut mistake {
            error.index += text.len() - rest.len();
        }
        mistake
    })
}

/// Reads the object in `rest`. If the parser has to begin again within it, `rest` moves to that place.
fn members<'a, const N: usize>(
    rest: &mut &'a str,
    names: [&str; N],
    ignored: &[&str],
) -> Result<[Option<Member<'a>>; N], Mistake> {
    let mut parser = Jiter::with_tape(*rest, Vec::with_capacity(rest.len()));
    let mut found: [Option<Member<'a>>; N] = [const { None }; N];
    let mut next = parser.next_object()?;
    while let Some(name) = next {
        if let Some(index) = names.iter().position(|it| *it == name) {
            let member = Member::read(&mut parser, rest)?;
            if found[index]
                .as_ref()
                .is_some_and(|earlier| earlier.text != member.text)
            {
                return Err(Mistake::Repeated(names[index].to_owned()));
            }
            found[index] = Some(member);
        } else if ignored.contains(&name) {
            parser.peek()?;
            let start = parser.current_index();
            if let Err(error) = parser.next_skip() {
                // A decoded record may have what only serde_json passes over, such as half of a surrogate pair.
                let mut values =
                    serde_json::Deserializer::from_str(&rest[start..]).into_iter::<IgnoredAny>();
                match values.next() {
                    Some(Ok(_)) => *rest = &rest[start + values.byte_offset()..],
                    Some(Err(cut)) if cut.is_eof() => *rest = "",
                    _ => return Err(error.into()),
                }
                parser = Jiter::new(*rest);
            }
        } else {
            let name = shortened(name);
            let reason = match name.as_str() {
                INCOMPLETE => shortened(Member::read(&mut parser, rest)?.text),
                _ => String::new(),
            };
            return Err(Mistake::Unknown(name, reason));
        }
        next = parser.next_key()?;
    }
    parser.finish()?;
    Ok(found)
}

fn number<T: TryFrom<i64>>(text: &str, min: i64, rule: &str) -> Result<Option<T>, String> {
    let number = text.parse::<i64>().ok().filter(|it| *it >= min);
    match number.and_then(|it| T::try_from(it).ok()) {
        None if text != NULL => Err(format!("{rule}, not {}.", shortened(text))),
        number => Ok(number),
    }
}

fn bytes(member: Member<'_>, subject: &str) -> Result<Option<Vec<u8>>, String> {
    if member.string.is_some() || member.text == NULL {
        return Ok(member.string);
    }
    let encoded = object(member.text, ["base64"], &[])
        .ok()
        .and_then(|[it]| it?.string);
    let encoded = encoded
        .ok_or_else(|| format!(r#"{subject} must be a string, null or {{"base64":"..."}}."#))?;
    let decoded = STANDARD.decode(encoded).map(Some);
    decoded.map_err(|error| format!("{subject} is not valid Base64: {error}"))
}

fn headers(list: &str) -> Result<Headers, String> {
    let mut headers = Headers::new();
    if list == NULL {
        return Ok(headers);
    }
    let mut parser = Jiter::new(list);
    let mut next = parser.next_array();
    while next.ok().ok_or(HEADERS)?.is_some() {
        let element = Member::read(&mut parser, list).ok().ok_or(HEADERS)?;
        headers.push(header(element.text)?);
        next = parser.array_step();
    }
    Ok(headers)
}

fn header(text: &str) -> Result<(Vec<u8>, Option<Vec<u8>>), String> {
    let Ok([Some(key), Some(value)]) = object(text, ["key", "value"], &[]) else {
        return Err(HEADERS.to_owned());
    };
    let key = bytes(key, "A header's key")?.ok_or("A header's key cannot be null.")?;
    Ok((key, bytes(value, "A header's value")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str = r#"{"offset":-1.5e3,"key":{"base64":"/w=="}, "value" : "a\"\ud83d\ude00","partition":2,"timestamp":-1,
        "headers":[{"key":"h","value":null} ,{"value":"","key":"i"}],"decodedValue":{"data":[true,false,{}]},"partition":2}"#;

    #[test]
    fn a_line_has_all_parts_of_its_record() {
        let record = parse(LINE).expect("valid");
        let headers = vec![(b"h".into(), None), (b"i".into(), Some(Vec::new()))];
        assert_eq!(
            record.content,
            Content::new(Some(vec![0xff]), Some("a\"😀".into()), headers)
        );
        assert_eq!((record.partition, record.timestamp), (Some(2), Some(-1)));
    }

    #[test]
    fn a_decoded_value_may_have_any_json() {
        let deep = "[".repeat(300) + &"]".repeat(300);
        for decoded in [r#"{"text":"cut \ud83d"}"#, &deep, &"1".repeat(5000)] {
            let line =
                format!(r#"{{"decodedKey":{decoded},"value":"v","decodedValue":{decoded}}}"#);
            assert_eq!(parse(&line).expect("valid").content.value, Some("v".into()));
            assert!(
                !is_hopeless(&line[..line.len() - 3]) && parse(&line[..line.len() - 3]).is_err()
            );
        }
    }

    #[test]
    fn no_start_of_a_valid_line_is_hopeless() {
        for end in 0..=LINE.len() {
            assert!(!is_hopeless(&LINE[..end]), "{}", &LINE[..end]);
        }
    }

    #[test]
    fn a_mistake_is_named() {
        for (line, reason) in [
            (r#"{"value":1}"#, "The value must be a string, null or"),
            (
                r#"{"value":"a","value":"b"}"#,
                r#"the member "value" twice"#,
            ),
            (r#"{"value":"a"} x"#, "trailing characters at column 15."),
            (
                r#"{"value":"a""#,
                "EOF while parsing an object at column 12.",
            ),
            (r#"{"value":"\ud800"}"#, "hex escape at column"),
            (
                r#"{"value":null,"headers":{}}"#,
                "The headers must be a list",
            ),
            (
                r#"{"value":null,"headers":["a"]}"#,
                "The headers must be a list",
            ),
            (r#"{"value":null,"partition":"1"}"#, r#"from 0, not "1"."#),
            (r#"{"incomplete":"cut"}"#, r#"is incomplete: "cut""#),
        ] {
            let error = parse(line).expect_err(line);
            assert!(error.contains(reason), "{line}: {error}");
        }
    }
}
