//! JSON files that users write. Each mistake has the message of Apache Kafka's tools, and as its cause the line
//! of the file.

mod jackson;
mod locate;
mod members;

use std::{fmt::Display, sync::Arc};

use ottla_types::TopicPartition;
use serde_json::Value;

use crate::{
    java::{
        exception::Exception,
        hash_order::{JavaHash, duplicates},
    },
    shared::{input, tool_error::ToolError},
};
use locate::Step;
pub(crate) use members::{Known, Members};

/// The size from which a file must begin like an object before it is parsed. Its tree would take over 20 times that size.
const LARGE_BYTES: usize = 1 << 20;

/// A JSON file.
#[derive(Debug)]
pub(crate) struct Document {
    path: String,
    text: String,
    /// `None` if the file has nothing but blanks.
    root: Option<Value>,
}

/// A value in a [`Document`].
#[derive(Clone, Debug)]
pub(crate) struct Node<'a> {
    document: &'a Document,
    path: Vec<Step>,
    value: &'a Value,
}

/// The message of a tool for a file that is not JSON.
#[derive(Clone, Copy, Debug)]
pub(crate) enum OnInvalid {
    /// Always the same.
    Message(&'static str),
    /// The message of Jackson, the parser of Apache Kafka's tools.
    Jackson,
}

impl OnInvalid {
    /// The most common message.
    pub(crate) const NOT_JSON: Self = Self::Message("The input string is not a valid JSON");
}

impl Document {
    /// Reads the text of a file, for [`parse`](Self::parse).
    pub(crate) fn read(path: &str) -> Result<String, ToolError> {
        input::read_text(path).map_err(|cause| {
            let message = format!("Unable to read file {path}");
            ToolError::from(Exception::new("java.io.IOException", message)).caused_by(cause)
        })
    }

    pub(crate) fn parse(
        path: &str,
        text: String,
        members: Members,
        style: OnInvalid,
    ) -> Result<Self, ToolError> {
        if text.len() > LARGE_BYTES && !text.trim_start().starts_with('{') {
            let cause = input::malformed(path, 1, "the file must be one JSON object");
            return Err(mapping_error("Expected JSON object").caused_by(cause));
        }
        let root = match members.parse(&text) {
            Ok(root) => Some(root),
            Err(error) if error.is_data() => return Err(refused_member(path, &error).into()),
            Err(_) if !text.is_empty() && text.trim().is_empty() => None,
            Err(error) => return Err(invalid(path, &text, &error, style)),
        };
        let path = path.to_owned();
        Ok(Self { path, text, root })
    }

    /// The outermost value.
    pub(crate) fn root(&self) -> Result<Node<'_>, ToolError> {
        let Some(value) = &self.root else {
            let cause = input::malformed(&self.path, 1, "the file is empty");
            return Err(mapping_error("Expected JSON object, received ").caused_by(cause));
        };
        Ok(Node {
            document: self,
            path: Vec::new(),
            value,
        })
    }
}

/// Refuses the unknown and contradictory members of `text`. The caller's parser reports every other mistake.
pub(crate) fn check_members(path: &str, text: &str, known: Known) -> Result<(), Exception> {
    // The tree of a large text that is no object would only waste memory.
    if text.trim_start().starts_with('{')
        && let Err(error) = Members::only(known).parse(text)
        && error.is_data()
    {
        return Err(refused_member(path, &error));
    }
    Ok(())
}

fn refused_member(path: &str, error: &serde_json::Error) -> Exception {
    let words = error.to_string();
    let reason = words.rsplit_once(" at line ").map_or(&*words, |it| it.0);
    input::malformed(path, error.line(), reason)
}

fn invalid(path: &str, text: &str, error: &serde_json::Error, style: OnInvalid) -> ToolError {
    let words = error.to_string();
    let words = words.split(" at line ").next().unwrap_or_default();
    let reason = match text {
        "" => "the file is empty".to_owned(),
        _ => format!("{words} at column {}", error.column()),
    };
    // The parser counts the end of the last line as the start of another.
    let line = error.line() - usize::from(error.column() == 0 && error.line() > 1);
    match style {
        OnInvalid::Message(message) => {
            ToolError::operation(message).caused_by(input::malformed(path, line, reason))
        }
        OnInvalid::Jackson => {
            let (message, place) = jackson::describe(text, error);
            let cause = input::malformed(path, line, format_args!("{reason}\n at {place}"));
            ToolError::operation(format!("{message}\n at {place}")).caused_by(cause)
        }
    }
}

fn mapping_error(message: impl Into<String>) -> ToolError {
    Exception::new(
        "com.fasterxml.jackson.databind.JsonMappingException",
        message,
    )
    .into()
}

impl Node<'_> {
    /// Adds the line of this value to an error about it.
    pub(crate) fn blame(&self, error: fn(String) -> ToolError, message: impl Display) -> ToolError {
        let line = locate::line_of(&self.document.text, &self.path);
        let cause = input::malformed(&self.document.path, line, &message);
        error(message.to_string()).caused_by(cause)
    }

    fn unexpected(&self, expected: &str) -> ToolError {
        let message = format_args!("Expected {expected}, received {}", self.value);
        self.blame(mapping_error, message)
    }

    /// A field of this object, if it has it.
    pub(crate) fn get(&self, name: &'static str) -> Result<Option<Self>, ToolError> {
        let object = self.value.as_object();
        let object = object.ok_or_else(|| self.unexpected("JSON object"))?;
        Ok(object
            .get(name)
            .map(|it| child(self, Step::Field(name), it)))
    }

    /// A field that this object must have.
    pub(crate) fn field(&self, name: &'static str) -> Result<Self, ToolError> {
        let missing = || {
            self.blame(
                mapping_error,
                format_args!("No such field exists: `{name}`"),
            )
        };
        self.get(name)?.ok_or_else(missing)
    }

    /// The elements of this array.
    pub(crate) fn elements(&self) -> Result<Vec<Self>, ToolError> {
        let array = self.value.as_array();
        let array = array.ok_or_else(|| self.unexpected("JSON array"))?;
        let elements = array.iter().enumerate();
        let elements = elements.map(|(index, it)| child(self, Step::Element(index), it));
        Ok(elements.collect())
    }

    /// This array of plain values.
    pub(crate) fn list<T>(
        &self,
        read: fn(&Self) -> Result<T, ToolError>,
    ) -> Result<Vec<T>, ToolError> {
        if !self.value.is_array() {
            return Err(self.unexpected("`JSON array` value"));
        }
        self.elements()?.iter().map(read).collect()
    }

    pub(crate) fn string(&self) -> Result<Arc<str>, ToolError> {
        let text = self.value.as_str().map(Arc::from);
        text.ok_or_else(|| self.unexpected("`String` value"))
    }

    pub(crate) fn int(&self) -> Result<i32, ToolError> {
        let number = self.value.as_i64().and_then(|it| it.try_into().ok());
        number.ok_or_else(|| self.unexpected("`Integer` value"))
    }

    pub(crate) fn long(&self) -> Result<i64, ToolError> {
        let number = self.value.as_i64();
        number.ok_or_else(|| self.unexpected("`Long` value"))
    }

    /// The fields `topic` and `partition` of this object.
    pub(crate) fn partition(&self) -> Result<TopicPartition, ToolError> {
        let topic = self.field("topic")?.string()?;
        Ok(TopicPartition::new(topic, self.field("partition")?.int()?))
    }

    /// Checks that the field `version` of this object is 1 or missing.
    pub(crate) fn check_version(&self) -> Result<(), ToolError> {
        let Some(field) = self.get("version")? else {
            return Ok(());
        };
        match field.int()? {
            1 => Ok(()),
            other => Err(field.blame(
                ToolError::operation,
                format_args!("Not supported version field value {other}"),
            )),
        }
    }
}

fn child<'a>(parent: &Node<'a>, step: Step, value: &'a Value) -> Node<'a> {
    Node {
        document: parent.document,
        path: [&parent.path[..], &[step]].concat(),
        value,
    }
}

/// If the keys of `entries` are not distinct: the last entry that repeats a key, and all repeated keys in the
/// order of a Java `HashSet`.
pub(crate) fn repeated<'a, 'b, K: JavaHash + Ord + Clone>(
    entries: &'a [Node<'b>],
    keys: &[K],
) -> Option<(&'a Node<'b>, Vec<K>)> {
    let repeated = duplicates(keys.iter().cloned());
    let last = keys.iter().rposition(|key| Some(key) == repeated.first())?;
    Some((entries.get(last)?, repeated))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::Io;

    const PLAN: &str = "{\n\"version\": 1,\n\n\"partitions\": [\n  {\"topic\": \"ä\\\"[\", \"partition\": 0},\n  {\"topic\": \"t\",\n   \"partition\": 1\n  }\n]}\n";

    /// What a pipe gets for the first mistake in `text`.
    fn mistake(text: &str, style: OnInvalid) -> Option<String> {
        let read = || {
            let document =
                Document::parse("plan.json", text.to_owned(), Members::only(&[]), style)?;
            document.root()?.check_version()?;
            document.root()?.field("partitions")?.list(Node::partition)
        };
        let (io, captured) = Io::captured(b"");
        read().err()?.report(&io, &io.err, "");
        Some(captured.err())
    }

    #[test]
    fn each_kind_of_mistake_has_its_line() {
        assert_eq!(mistake(PLAN, OnInvalid::NOT_JSON), None);
        for (old, new, expected) in [
            ("1,", "2,", "line 2: Not supported version"),
            (
                "0}",
                "\"0\"}",
                "line 5: Expected `Integer` value, received \"0\"",
            ),
            ("1\n", "3000000000\n", "line 7: Expected `Integer`"),
            (
                "\"topic\": \"t\",",
                "",
                "line 6: No such field exists: `topic`",
            ),
            (
                "\"t\"",
                "[\n]",
                "line 6: Expected `String` value, received []",
            ),
            ("0},", "0}", "line 6: expected `,` or `]`"),
            ("]}", "]} {}", "line 9: trailing characters"),
            ("]}", "]", "line 9: EOF"),
            (PLAN, "\n", "line 1: the file is empty"),
        ] {
            let text = mistake(&PLAN.replacen(old, new, 1), OnInvalid::NOT_JSON).unwrap();
            assert!(text.contains(&format!("plan.json, {expected}")), "{text}");
        }
    }

    #[test]
    fn any_damage_is_described_with_a_line() {
        for (index, _) in PLAN.trim_end().char_indices() {
            let (before, after) = PLAN.split_at(index);
            assert!(mistake(before, OnInvalid::Jackson).is_some());
            for damage in ["ö", "\"", "]", "}", ",", "\\", "/", "0", "\n", "tru"] {
                let text = mistake(&format!("{before}{damage}{after}"), OnInvalid::Jackson);
                assert!(text.is_none_or(|text| text.contains("plan.json, line ")));
            }
        }
    }
}
