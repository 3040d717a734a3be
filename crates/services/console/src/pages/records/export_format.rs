//! The lines of an exported file.

use ottla_operations::{
    records::Record,
    schemas::{Decoding, Reading},
};
use ottla_types::text::utc_millis;
use serde_json::{Value, json};

use super::syntax::input;

const COLUMNS: [&str; 9] = [
    "partition",
    "offset",
    "timestamp",
    "key",
    "value",
    "headers",
    "key_encoding",
    "value_encoding",
    "transaction",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    JsonLines,
    Csv,
}

impl Format {
    pub(super) const fn content_type(self) -> &'static str {
        match self {
            Self::JsonLines => "application/jsonl; charset=utf-8",
            Self::Csv => "text/csv; charset=utf-8",
        }
    }

    pub(super) const fn extension(self) -> &'static str {
        match self {
            Self::JsonLines => "jsonl",
            Self::Csv => "csv",
        }
    }

    /// The start of the file. Without the byte order mark, Excel does not read CSV as UTF-8.
    pub(super) fn head(self) -> csv::Result<Vec<u8>> {
        match self {
            Self::JsonLines => Ok(Vec::new()),
            Self::Csv => Ok(["\u{feff}".into(), csv_line(COLUMNS.map(String::from))?].concat()),
        }
    }

    pub(super) fn record(self, topic: &str, record: &Record) -> csv::Result<Vec<u8>> {
        let content = &record.content;
        if self == Self::Csv {
            let (key, key_encoding) = cell(content.key.as_deref(), &record.decoded_key);
            let (value, value_encoding) = cell(content.value.as_deref(), &record.decoded_value);
            return csv_line([
                record.partition.to_string(),
                record.offset.to_string(),
                iso_time(record.timestamp),
                key,
                value,
                input::format_headers(&content.headers),
                key_encoding.into(),
                value_encoding.into(),
                record.transaction.name().unwrap_or_default().into(),
            ]);
        }
        Ok(record.json_line(topic).into_bytes())
    }

    /// The last line of a file that lacks records. `next` is the link that exports the rest.
    pub(super) fn incomplete(self, reason: &str, next: &str) -> csv::Result<Vec<u8>> {
        if self == Self::JsonLines {
            return Ok(json_line(&json!({"incomplete": reason, "continue": next})));
        }
        let mut cells = COLUMNS.map(|_| String::new());
        (cells[0], cells[3], cells[4]) = ("INCOMPLETE".into(), reason.into(), next.into());
        csv_line(cells)
    }
}

/// A time in RFC 3339; empty if the record has none, and the number itself if it is out of range.
pub(super) fn iso_time(millis: i64) -> String {
    match millis {
        -1 => String::new(),
        _ => utc_millis(millis),
    }
}

/// A `Content-Disposition` header that saves the response under a name made from `stem`.
pub(super) fn attachment(stem: &str, extension: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let stem = stem.trim_start_matches(['.', '-']).chars().take(200);
    let stem: String = stem.map(|c| if is_safe(c) { c } else { '_' }).collect();
    format!("attachment; filename=\"{stem}.{extension}\"")
}

pub(super) fn json_line(value: &Value) -> Vec<u8> {
    format!("{value}\n").into_bytes()
}

fn cell(bytes: Option<&[u8]>, decoding: &Decoding) -> (String, &'static str) {
    if let Some(Ok(decoded)) = decoding
        && decoded.reading != Reading::Hex
    {
        return (decoded.text.clone(), decoded.reading.name());
    }
    let is_plain = |c: char| !c.is_control() || matches!(c, '\t' | '\n' | '\r');
    match bytes.map(|bytes| (bytes, str::from_utf8(bytes))) {
        None => (String::new(), "null"),
        Some((_, Ok(text))) if text.chars().all(is_plain) => (text.to_owned(), "text"),
        Some((bytes, _)) => (input::hex(bytes), "hex"),
    }
}

fn csv_line(cells: [String; COLUMNS.len()]) -> csv::Result<Vec<u8>> {
    let mut line = Vec::new();
    let mut writer = csv::WriterBuilder::new()
        .quote_style(csv::QuoteStyle::Always)
        .terminator(csv::Terminator::CRLF)
        .from_writer(&mut line);
    writer.write_record(cells.map(neutralize))?;
    writer.flush()?;
    drop(writer);
    Ok(line)
}

/// Puts an apostrophe before text that a spreadsheet could take for a formula. Text that begins with
/// an apostrophe gets one too, so that removing the first one always restores the text.
fn neutralize(mut text: String) -> String {
    let signs = [
        '=', '+', '-', '@', '\u{ff1d}', '\u{ff0b}', '\u{ff0d}', '\u{ff20}',
    ];
    let visible = text.trim_start_matches(|c: char| c.is_whitespace() || input::is_invisible(c));
    if visible.starts_with(signs) || text.starts_with(['\t', '\r', '\n', '\'']) {
        text.insert(0, '\'');
    }
    text
}

#[cfg(test)]
mod tests {
    use ottla_operations::records::Content;

    use super::*;
    use crate::pages::records::sample;

    #[test]
    fn json_lines_keep_every_byte() {
        let record = sample(Content::new(
            Some(Vec::new()),
            Some(b"\xff\0".to_vec()),
            vec![("a".into(), None), ("a".into(), Some("x\n".into()))],
        ));
        let line = String::from_utf8(Format::JsonLines.record("t", &record).unwrap()).unwrap();
        let expected = r#"{"topic":"t","partition":2,"offset":7,"timestamp":1700000000123,"timestampType":"CreateTime","transaction":null,"key":"","value":{"base64":"/wA="},"headers":[{"key":"a","value":null},{"key":"a","value":"x\n"}]}"#;
        assert_eq!(line, format!("{expected}\n"));
    }

    #[test]
    fn csv_cells_are_never_formulas() {
        let record = sample(Content::new(
            None,
            Some(" =1+\"1\",\n2".into()),
            vec![("@h".into(), Some("v".into()))],
        ));
        let line = String::from_utf8(Format::Csv.record("t", &record).unwrap()).unwrap();
        let expected = "\"2\",\"7\",\"2023-11-14T22:13:20.123Z\",\"\",\"' =1+\"\"1\"\",\n2\",\"'@h=v\",\"null\",\"text\",\"\"\r\n";
        assert_eq!(line, expected);
        for text in ["-1", "+1", "\tx", "\u{feff}=1", "\u{ff1d}1", "'quoted"] {
            assert_eq!(neutralize(text.into()), format!("'{text}"));
        }
    }

    #[test]
    fn file_names_have_only_safe_characters() {
        let header = attachment("../a\"b\r\nc;é", "csv");
        assert_eq!(header, "attachment; filename=\"_a_b__c__.csv\"");
    }
}
