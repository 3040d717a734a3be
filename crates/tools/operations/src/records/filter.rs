//! The condition of a search.

use std::ops::Range;

use ottla_client::RecordView;
use regex::bytes::{Regex, RegexBuilder};

use super::{
    decoding::Lazy,
    query::{Query, Seen},
    unexamined::Reason,
};
use crate::schemas::{DecodeError, Format, Part};

const MAX_QUERY_BYTES: usize = 1000;
/// The most memory for a compiled expression. Matching takes time in proportion to it.
pub(super) const MAX_REGEX_BYTES: usize = 1 << 20;
/// The most matches that are marked in one key, value or header.
pub(super) const MAX_MARKS: usize = 20;

/// The way in which the text of a search is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchKind {
    /// Text in the key, the value or a header, ignoring case. A header is read as `name=value`.
    Text,
    /// Text in the key, ignoring case.
    KeyText,
    /// Text in the value, ignoring case.
    ValueText,
    /// Text in a header, ignoring case.
    HeaderText,
    /// The whole key.
    ExactKey,
    /// Conditions on a JSON value, such as `customer.id=42 and total>499`, or JSONPath.
    Json,
    /// A regular expression that matches in the key, the value or a header.
    Regex,
}

impl SearchKind {
    /// The kind called `text`, `key`, `value`, `headers`, `exact-key`, `json` or `regex`.
    pub fn named(name: &str) -> Option<Self> {
        Some(match name {
            "text" => Self::Text,
            "key" => Self::KeyText,
            "value" => Self::ValueText,
            "headers" => Self::HeaderText,
            "exact-key" => Self::ExactKey,
            "json" => Self::Json,
            "regex" => Self::Regex,
            _ => return None,
        })
    }
}

/// A search that is not understood, or exceeds a limit. The message says what to write instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidSearch(String);

/// The condition that a scan applies to records. The default accepts all.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    condition: Condition,
    times: Option<Range<i64>>,
}

#[derive(Clone, Debug, Default)]
enum Condition {
    #[default]
    All,
    Pattern {
        regex: Regex,
        in_key: bool,
        in_value: bool,
        in_headers: bool,
    },
    ExactKey(Vec<u8>),
    Json(Box<Query>),
}

impl Filter {
    /// The filter for `query`. An empty one accepts all records.
    pub fn new(kind: SearchKind, query: &str) -> Result<Self, InvalidSearch> {
        Ok(Self {
            condition: Condition::new(kind, query).map_err(InvalidSearch)?,
            times: None,
        })
    }

    /// Also requires a timestamp within `times`, in milliseconds since the epoch.
    #[must_use]
    pub const fn within(mut self, times: Range<i64>) -> Self {
        self.times = Some(times);
        self
    }

    /// Whether the filter accepts every record.
    pub const fn accepts_all(&self) -> bool {
        matches!(self.condition, Condition::All) && self.times.is_none()
    }

    /// Sentences that say how a JSON query was understood.
    pub fn reading(&self) -> Option<String> {
        let query = self.query()?;
        let filters = match query.has_filter() {
            true => {
                " A filter [?…] tests each element of an array, and each member of an object. \
                 Directly after $, it tests the value itself, unless that is an array."
            }
            false => "",
        };
        Some(format!("The query was read as: {query}.{filters}"))
    }

    /// The first matches in a key.
    pub fn marks_in_key(&self, key: &[u8]) -> Vec<Range<usize>> {
        match &self.condition {
            Condition::Pattern {
                regex,
                in_key: true,
                ..
            } => marks(regex, key),
            Condition::ExactKey(_) => std::iter::once(0..key.len()).collect(),
            _ => Vec::new(),
        }
    }

    /// The first matches in a header that is written as `name=value`.
    pub fn marks_in_header(&self, header: &[u8]) -> Vec<Range<usize>> {
        match &self.condition {
            Condition::Pattern {
                regex,
                in_headers: true,
                ..
            } => marks(regex, header),
            _ => Vec::new(),
        }
    }

    /// The first matches in a whole value. For a JSON query, these are the values that pass a
    /// comparison, which may contain each other.
    pub fn marks_in_value(&self, value: &[u8]) -> Vec<Range<usize>> {
        match &self.condition {
            Condition::Pattern {
                regex,
                in_value: true,
                ..
            } => marks(regex, value),
            Condition::Json(query) => query.marks(value),
            _ => Vec::new(),
        }
    }

    pub(super) fn query(&self) -> Option<&Query> {
        match &self.condition {
            Condition::Json(query) => Some(query),
            _ => None,
        }
    }

    /// Whether the timestamp is within the filter's times.
    pub(super) fn is_in_time(&self, record: &RecordView<'_>) -> bool {
        (self.times.as_ref()).is_none_or(|times| times.contains(&record.timestamp))
    }

    pub(super) fn matches(&self, record: &Lazy<'_>, seen: &mut Seen) -> Result<bool, Reason> {
        let view = record.view;
        if !self.is_in_time(view) {
            return Ok(false);
        }
        match &self.condition {
            Condition::All => Ok(true),
            Condition::ExactKey(key) if view.key == Some(key) => Ok(true),
            Condition::ExactKey(key) => match record.get(Part::Key) {
                Some(Ok(decoded)) => Ok(decoded.text.as_bytes() == key
                    || serde_json::from_str::<String>(&decoded.text)
                        .is_ok_and(|text| text.as_bytes() == key)),
                Some(Err(error)) => Err(reason(error)),
                None if record.needs_decoding(Part::Key) => Err(Reason::NotDecoded),
                None => Ok(false),
            },
            Condition::Json(query) => matches_json(query, record, seen),
            Condition::Pattern {
                regex,
                in_key,
                in_value,
                in_headers,
            } => {
                let mut failure = None;
                let mut found = |part, bytes: Option<&[u8]>| {
                    match record.get(part) {
                        Some(Ok(decoded)) => return regex.is_match(decoded.text.as_bytes()),
                        Some(Err(error)) => failure = Some(reason(error)),
                        None if record.needs_decoding(part) => failure = Some(Reason::NotDecoded),
                        None => {}
                    }
                    bytes.is_some_and(|it| regex.is_match(it))
                };
                let mut headers = view.headers;
                let is_found = (*in_key && found(Part::Key, view.key))
                    || (*in_value && found(Part::Value, view.value))
                    || (*in_headers
                        && headers.any(|header| match header.value {
                            Some(value) => regex.is_match(&[header.key, value].join(&b'=')),
                            None => regex.is_match(header.key),
                        }));
                failure.filter(|_| !is_found).map_or(Ok(is_found), Err)
            }
        }
    }
}

fn matches_json(query: &Query, record: &Lazy<'_>, seen: &mut Seen) -> Result<bool, Reason> {
    if let Some(format @ (Format::Avro | Format::Protobuf)) = record.value_format() {
        return query.matches_typed(format, seen, &|notation| match record
            .decode(Part::Value, notation)
        {
            Some(Ok(decoded)) => Ok(decoded.text),
            _ => Err(Reason::Undecodable),
        });
    }
    match (record.get(Part::Value), record.view.value) {
        (Some(Ok(it)), _) => query.matches(it.text.as_bytes(), seen),
        (Some(Err(error)), _) => Err(reason(error)),
        _ if record.needs_decoding(Part::Value) => Err(Reason::NotDecoded),
        (None, Some(value)) => query.matches(value, seen),
        (None, None) => Ok(false),
    }
}

const fn reason(error: &DecodeError) -> Reason {
    match error.lacks_schema() {
        true => Reason::NoSchema,
        false => Reason::Undecodable,
    }
}

impl Condition {
    fn new(kind: SearchKind, query: &str) -> Result<Self, String> {
        if query.is_empty() {
            return Ok(Self::All);
        }
        if query.len() > MAX_QUERY_BYTES {
            return Err(format!("A search has at most {MAX_QUERY_BYTES} bytes."));
        }
        let mut builder = match kind {
            SearchKind::ExactKey => return Ok(Self::ExactKey(query.into())),
            SearchKind::Json => return Ok(Self::Json(Box::new(Query::parse(query)?))),
            SearchKind::Regex => RegexBuilder::new(query),
            _ => RegexBuilder::new(&regex::escape(query)),
        };
        let regex = builder
            .case_insensitive(kind != SearchKind::Regex)
            .size_limit(MAX_REGEX_BYTES)
            .build()
            .map_err(|error| regex_fault(&error))?;
        let is_anywhere = matches!(kind, SearchKind::Text | SearchKind::Regex);
        Ok(Self::Pattern {
            regex,
            in_key: is_anywhere || kind == SearchKind::KeyText,
            in_value: is_anywhere || kind == SearchKind::ValueText,
            in_headers: is_anywhere || kind == SearchKind::HeaderText,
        })
    }
}

fn marks(regex: &Regex, bytes: &[u8]) -> Vec<Range<usize>> {
    let found = regex.find_iter(bytes).take(MAX_MARKS).map(|it| it.range());
    found.filter(|it| !it.is_empty()).collect()
}

pub(super) fn regex_fault(error: &regex::Error) -> String {
    let text = error.to_string();
    let reason = text.lines().last().unwrap_or_default();
    let reason = reason.trim_start_matches("error: ").trim_end_matches('.');
    format!("The regular expression is invalid: {reason}.")
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, BatchView, Decompressor, Header, RecordDraft};

    use super::*;

    fn new(kind: &str, query: &str) -> Result<Filter, InvalidSearch> {
        Filter::new(SearchKind::named(kind).unwrap(), query)
    }

    #[test]
    fn each_kind_looks_only_at_its_part() {
        let mut builder = BatchBuilder::new();
        builder.append(&RecordDraft {
            timestamp: 0,
            key: Some(b"Order-1\xff"),
            value: Some(r#"{"city":"Zürich (CH)"}"#.as_bytes()),
            headers: &[Header {
                key: b"trace",
                value: Some(b"abc"),
            }],
        });
        let bytes = builder.build().unwrap();
        let mut decompressor = Decompressor::new();
        let batch = BatchView::parse(&bytes).unwrap().0;
        let record = batch
            .records(&mut decompressor)
            .unwrap()
            .next()
            .unwrap()
            .unwrap();
        for (kind, query, expected) in [
            ("text", "order", true),
            ("text", "ZÜRICH (", true),
            ("text", "z.rich", false),
            ("text", "abc", true),
            ("key", "order-1", true),
            ("key", "city", false),
            ("value", "order", false),
            ("headers", "trace=ab", true),
            ("headers", "city", false),
            ("exact-key", "Order-1", false),
            ("json", "city=Zürich (CH)", true),
            ("regex", r"^Order-\d", true),
            ("regex", "^order", false),
        ] {
            let matches = new(kind, query)
                .unwrap()
                .matches(&Lazy::new(&record, None), &mut Seen::default());
            assert_eq!(matches, Ok(expected), "{kind} {query}");
        }
    }

    #[test]
    fn invalid_and_oversized_searches_are_refused() {
        let error = new("regex", "(").unwrap_err().to_string();
        assert_eq!(error, "The regular expression is invalid: unclosed group.");
        assert!(new("regex", "(a{1000}){1000}").is_err());
        assert!(new("json", "no condition").is_err());
        assert!(new("text", &"k".repeat(MAX_QUERY_BYTES)).is_ok());
        assert!(new("text", &"k".repeat(MAX_QUERY_BYTES + 1)).is_err());
    }
}
