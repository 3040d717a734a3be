//! Turns lines into records.

use ottla_config::Properties;
use ottla_operations::schemas::Format;
use ottla_records::Header;
use regex::Regex;

use super::Mistake;
use crate::{
    args::options::{Parsed, shared::DECODING},
    io::Sink,
    java::exception::Exception,
    properties::{
        given::{self, is_on},
        keys::Owner,
    },
};

/// The default of `--line-reader`.
const DEFAULT_READER: &str = "org.apache.kafka.tools.LineMessageReader";

/// Confluent's readers, which split lines in the same way, with the format of their schemas.
const SCHEMA_READERS: [(&str, Format); 3] = [
    (
        "io.confluent.kafka.formatter.AvroMessageReader",
        Format::Avro,
    ),
    (
        "io.confluent.kafka.formatter.json.JsonSchemaMessageReader",
        Format::Json,
    ),
    (
        "io.confluent.kafka.formatter.protobuf.ProtobufMessageReader",
        Format::Protobuf,
    ),
];

/// Splits lines into headers, key and value.
#[derive(Debug)]
pub(super) struct LineReader {
    parse_key: bool,
    key_separator: String,
    parse_headers: bool,
    headers_delimiter: String,
    headers_separator: Regex,
    headers_key_separator: String,
    ignore_error: bool,
    null_marker: Option<String>,
}

/// A line of the input, without its line end.
#[derive(Clone, Copy, Debug)]
pub(super) struct Line<'a> {
    /// The first line is 1.
    pub(super) number: u64,
    pub(super) text: &'a str,
}

/// A record, as parts of its line.
#[derive(Debug, PartialEq)]
pub(super) struct LineRecord<'a> {
    pub(super) key: Option<&'a str>,
    pub(super) value: Option<&'a str>,
    headers: Vec<(&'a str, Option<&'a str>)>,
}

impl<'a> LineRecord<'a> {
    pub(super) fn headers(&self) -> Vec<Header<'a>> {
        let header = |(key, value): &(&'a str, Option<&'a str>)| Header {
            key: key.as_bytes(),
            value: value.map(str::as_bytes),
        };
        self.headers.iter().map(header).collect()
    }
}

impl LineReader {
    /// The properties of the reader, and the schema format of its class.
    pub(super) fn configuration(
        parsed: &Parsed,
        err: &Sink,
    ) -> Result<(Properties, Option<Format>), Mistake> {
        let class = parsed.value("line-reader")?.unwrap_or(DEFAULT_READER);
        let arguments = [parsed.values("property"), parsed.values("reader-property")].concat();
        let file = parsed.value("reader-config")?;
        let mut properties = given::read(Owner::Reader, file, &arguments, err)?;
        let mut set = |key, option, value: &str| {
            given::set_option(Owner::Reader, &mut properties, key, option, value, err)
        };
        for (option, key) in DECODING {
            if let Some(value) = parsed.value(option)? {
                set(key, option, value)?;
            }
        }
        if let Some(separator) = parsed.value("key-separator")? {
            set("parse.key", "key-separator", "true")?;
            set(
                "key.separator",
                "key-separator",
                &separator.replace("\\t", "\t"),
            )?;
        }
        if parsed.has("key") && is_on(&properties, "parse.key") {
            let text =
                "--key gives all records one key, so it cannot be used with keys in the lines.";
            return Err(Exception::illegal_argument(text).into());
        }
        let format = SCHEMA_READERS.iter().find(|(known, _)| *known == class);
        if class != DEFAULT_READER && format.is_none() {
            return Err(Exception::class_not_found(class).into());
        }
        Ok((properties, format.map(|(_, format)| *format)))
    }

    pub(super) fn of(properties: &Properties) -> Result<Self, Exception> {
        let text = |key: &str, default: &str| properties.get(key).unwrap_or(default).to_owned();
        let is_set = |key: &str| is_on(properties, key);
        let separator = text("headers.separator", ",");
        let reader = Self {
            parse_key: is_set("parse.key"),
            key_separator: text("key.separator", "\t"),
            parse_headers: is_set("parse.headers"),
            headers_delimiter: text("headers.delimiter", "\t"),
            headers_separator: Regex::new(&separator).map_err(|error| {
                Exception::new("java.util.regex.PatternSyntaxException", error.to_string())
            })?,
            headers_key_separator: text("headers.key.separator", ":"),
            ignore_error: is_set("ignore.error"),
            null_marker: properties.get("null.marker").map(str::to_owned),
        };
        reader.check()?;
        Ok(reader)
    }

    fn check(&self) -> Result<(), Exception> {
        let key = ("key.separator", self.key_separator.as_str());
        let delimiter = ("headers.delimiter", self.headers_delimiter.as_str());
        let separator = ("headers.separator", self.headers_separator.as_str());
        let header_key = ("headers.key.separator", self.headers_key_separator.as_str());
        let used = [
            (key, self.parse_key),
            (delimiter, self.parse_headers),
            (separator, self.parse_headers),
            (header_key, self.parse_headers),
        ];
        if let Some(((name, _), _)) = used
            .iter()
            .find(|((_, text), is_used)| *is_used && text.is_empty())
        {
            let reason = "is empty. In a file, write a blank as \\u0020.";
            return Err(given::refusal(Owner::Reader, name, reason));
        }
        let mut clashes = vec![
            (delimiter, separator),
            (delimiter, header_key),
            (separator, header_key),
        ];
        if let Some(marker) = &self.null_marker {
            let marker = ("null.marker", marker.as_str());
            clashes.extend([
                (marker, key),
                (marker, separator),
                (marker, delimiter),
                (marker, header_key),
            ]);
        }
        match clashes.iter().find(|(one, other)| one.1 == other.1) {
            Some((one, other)) => Err(Exception::kafka(format!(
                "{} and {} may not be equal",
                one.0, other.0
            ))),
            None => Ok(()),
        }
    }

    /// Whether `line` is blank, and that cannot stand for null.
    pub(super) fn is_void(&self, line: &str) -> bool {
        let is_blank = |text: &str| text.trim().is_empty();
        is_blank(line) && !self.null_marker.as_deref().is_some_and(is_blank)
    }

    pub(super) fn record<'a>(&self, line: Line<'a>) -> Result<LineRecord<'a>, Exception> {
        let mut rest = line.text;
        let mut headers = None;
        if self.parse_headers {
            headers = self.part(
                line,
                &mut rest,
                &self.headers_delimiter,
                "headers delimiter",
            )?;
        }
        let mut key = None;
        if self.parse_key {
            key = self.part(line, &mut rest, &self.key_separator, "key separator")?;
        }
        let headers = match headers {
            Some(headers) if !self.is_null(headers) => self.split_headers(headers, line.number)?,
            _ => Vec::new(),
        };
        Ok(LineRecord {
            key: key.filter(|key| !self.is_null(key)),
            value: Some(rest).filter(|value| !self.is_null(value)),
            headers,
        })
    }

    /// Removes the part before `separator` from `rest`, and returns it.
    fn part<'a>(
        &self,
        line: Line<'_>,
        rest: &mut &'a str,
        separator: &str,
        name: &str,
    ) -> Result<Option<&'a str>, Exception> {
        match rest.split_once(separator) {
            Some((part, tail)) => {
                *rest = tail;
                Ok(Some(part))
            }
            None if self.ignore_error => Ok(None),
            None => Err(Exception::kafka(format!(
                "No {name} found on line number {}: '{}'",
                line.number, line.text
            ))),
        }
    }

    fn split_headers<'a>(
        &self,
        headers: &'a str,
        number: u64,
    ) -> Result<Vec<(&'a str, Option<&'a str>)>, Exception> {
        let mut pairs: Vec<&str> = self.headers_separator.split(headers).collect();
        // As in Java's `split`, empty strings at the end are dropped, unless there is nothing else.
        while pairs.len() > 1 && pairs.last().is_some_and(|last| last.is_empty()) {
            pairs.pop();
        }
        pairs
            .into_iter()
            .map(|pair| self.header(pair, number))
            .collect()
    }

    fn header<'a>(
        &self,
        pair: &'a str,
        number: u64,
    ) -> Result<(&'a str, Option<&'a str>), Exception> {
        let Some((key, value)) = pair.split_once(&self.headers_key_separator) else {
            if self.ignore_error {
                return Ok((pair, None));
            }
            return Err(Exception::kafka(format!(
                "No header key separator found in pair '{pair}' on line number {number}"
            )));
        };
        if self.is_null(key) {
            return Err(Exception::kafka(format!(
                "Header keys should not be equal to the null marker '{key}' as they can't be null"
            )));
        }
        Ok((key, Some(value).filter(|value| !self.is_null(value))))
    }

    fn is_null(&self, text: &str) -> bool {
        self.null_marker.as_deref() == Some(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(text: &str) -> Line<'_> {
        Line { number: 2, text }
    }

    fn reader(pairs: &[(&str, &str)]) -> LineReader {
        let properties = Properties::from_pairs(pairs.iter().copied());
        LineReader::of(&properties).expect("valid")
    }

    #[test]
    fn a_line_is_a_value_unless_told_otherwise() {
        let record = LineRecord {
            key: None,
            value: Some("a\tb"),
            headers: Vec::new(),
        };
        assert_eq!(reader(&[]).record(line("a\tb")), Ok(record));
    }

    #[test]
    fn headers_key_and_value_are_cut_in_this_order() {
        let reader = reader(&[
            ("parse.key", "true"),
            ("parse.headers", "TRUE "),
            ("null.marker", "NULL"),
        ]);
        let record = reader
            .record(line("a:1,b:NULL\tNULL\tv\tw"))
            .expect("valid");
        assert_eq!(record.headers, [("a", Some("1")), ("b", None)]);
        assert_eq!((record.key, record.value), (None, Some("v\tw")));
        let error = reader.record(line("x")).expect_err("no delimiter");
        assert_eq!(
            error.text(),
            "No headers delimiter found on line number 2: 'x'"
        );
        let error = reader.record(line("NULL:1\tk\tv")).expect_err("null");
        assert!(error.text().starts_with("Header keys should not be equal"));
    }

    #[test]
    fn errors_may_be_ignored() {
        let reader = reader(&[("parse.key", "true"), ("ignore.error", "true")]);
        let record = reader.record(line("alone")).expect("ignored");
        assert_eq!((record.key, record.value), (None, Some("alone")));
    }

    #[test]
    fn separators_must_differ() {
        let properties = Properties::from_pairs([("headers.separator", ":")]);
        let error = LineReader::of(&properties).expect_err("clash");
        assert_eq!(
            error.text(),
            "headers.separator and headers.key.separator may not be equal"
        );
    }
}
