//! A record in a list. `records/list.html` renders it on the server, and `records.js` in the browser.

use ottla_operations::{
    records::{Record, Transaction},
    schemas::Part,
};
use serde::Serialize;

use super::{
    context::tab,
    export_format::iso_time,
    marks,
    selection::Selection,
    text::Shown,
    views::{Note, displayed},
};

#[derive(Debug, Default, Serialize)]
pub(super) struct Row {
    pub(super) link: String,
    pub(super) partition: i32,
    /// Text, because the numbers of JavaScript cannot hold every offset.
    pub(super) offset: String,
    pub(super) time: String,
    pub(super) key: Shown,
    pub(super) has_key: bool,
    pub(super) key_note: Note,
    pub(super) value: Shown,
    pub(super) value_note: Note,
    /// The text around the first match, if `value` ends before it.
    pub(super) excerpt: Shown,
    pub(super) headers: Vec<Shown>,
    /// A warning about the record's transaction, or nothing.
    pub(super) badge: &'static str,
}

impl Row {
    pub(super) fn new(topic: &str, record: &Record, selection: &Selection) -> Self {
        let (content, views, filter) = (&record.content, selection.views, &selection.search.filter);
        let line = |bytes: &[u8]| Shown::marked_line(bytes, &filter.marks_in_header(bytes));
        let headers = content.headers.iter().map(|(name, value)| match value {
            Some(value) => line(&[name.as_slice(), value].join(&b'=')),
            None => line(name),
        });
        let more = record.header_count - content.headers.len();
        let more = (more > 0).then(|| Shown {
            note: format!("{more} more"),
            ..Shown::default()
        });
        let (key, key_len) = displayed(content.key.as_deref(), record.key_len, &record.decoded_key);
        let in_key = filter.marks_in_key(key.unwrap_or_default());
        let places = &record.marks.places;
        let (value, value_len) = displayed(
            content.value.as_deref(),
            record.value_len,
            &record.decoded_value,
        );
        let value = Shown::preview(value, value_len, views.layout(Part::Value), places);
        let excerpt = match &record.marks.context {
            Some((start, bytes)) if !value.pieces.iter().any(|it| it.is_match) => {
                Shown::marked_line(bytes, &marks::shifted(places, *start))
            }
            _ => Shown::default(),
        };
        Self {
            link: views.link(&format!(
                "{}/{}/{}",
                tab(topic),
                record.partition,
                record.offset
            )),
            partition: record.partition,
            offset: record.offset.to_string(),
            time: time(record.timestamp),
            key: Shown::preview(key, key_len, views.layout(Part::Key), &in_key),
            key_note: Note::new(topic, Part::Key, &record.decoded_key),
            has_key: content.key.is_some(),
            value,
            value_note: Note::new(topic, Part::Value, &record.decoded_value),
            excerpt,
            headers: headers.chain(more).collect(),
            badge: match record.transaction {
                Transaction::Aborted => "Aborted",
                Transaction::Undecided => "Undecided",
                _ => "",
            },
        }
    }
}

/// A timestamp in UTC, with milliseconds.
pub(super) fn time(millis: i64) -> String {
    iso_time(millis).replace('T', " ").replace('Z', "")
}

#[cfg(test)]
mod tests {
    use ottla_operations::records::{Content, Filter, SearchKind};

    use super::*;
    use crate::{form::Fields, pages::records::sample};

    fn row(value: &str, view: &str, kind: SearchKind, query: &str) -> Row {
        let filter = Filter::new(kind, query).unwrap();
        let mut record = sample(Content::new(None, Some(value.into()), Vec::new()));
        record.marks.places = filter.marks_in_value(value.as_bytes());
        let fields = Fields::decode(format!("view={view}").as_bytes());
        let mut selection = Selection::parse(&fields, ottla_client::Uuid::ZERO).unwrap();
        selection.search.filter = filter;
        Row::new("", &record, &selection)
    }

    #[test]
    fn marks_follow_their_bytes_into_each_view() {
        let json = "{ \"é\" :\n[1.10,\"a b\"]}";
        for (view, kind, query, expected) in [
            ("auto", SearchKind::Text, "A B", "a b"),
            ("json", SearchKind::Text, "10,\"a b", "10,\n    \"a b"),
            ("json", SearchKind::Json, "['é']>1", "1.10"),
            ("hex", SearchKind::Text, "É", "c3 a9"),
        ] {
            let pieces = row(json, view, kind, query).value.pieces;
            let marked = pieces.iter().filter(|it| it.is_match).map(|it| &*it.text);
            assert_eq!(Vec::from_iter(marked), [expected], "{view} {query}");
        }
    }

    #[test]
    fn only_large_values_are_cut_and_only_json_is_coloured() {
        let value = |text: &str| row(text, "auto", SearchKind::Text, "").value;
        let array = |len: usize| value(&format!("[\"{}\"]", "x".repeat(len - 4)));
        assert_eq!(array(1024).note, "");
        assert_eq!(array(1025).note, "… 1,025 bytes in all");
        assert!(array(1024).is_json && array(1025).is_json);
        assert!(!value("[INFO] 1").is_json && !value("{\"a\":").is_json);
    }
}
