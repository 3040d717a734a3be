//! The ways in which a visitor can have keys and values read, and the note that says how one was read.

use askama::Template;
use ottla_operations::schemas::{Decoder, Decoding, Notation, Part, Reading, SchemaId};
use ottla_types::text::Escaped;
use serde::Serialize;

use super::{context::Context, selection::choice};
use crate::{error::Result, form::Fields, pages::schemas::format_label, urls};

/// The views of a value: the value in links, and the label. All but `json` have the name of their [`Reading`].
pub(super) const VIEWS: [(&str, &str); 12] = [
    ("auto", "Automatic"),
    ("text", "Text"),
    ("json", "JSON"),
    ("hex", "Hex"),
    ("schema", "By schema id"),
    ("protobuf-fields", "Protobuf fields"),
    ("short", "16-bit integer"),
    ("int", "32-bit integer"),
    ("long", "64-bit integer"),
    ("float", "32-bit float"),
    ("double", "64-bit float"),
    ("uuid", "UUID"),
];

/// The views that suit any bytes. As the view of the value, they also apply to the key and the headers.
pub(super) const GENERAL_VIEWS: &[(&str, &str)] = VIEWS.split_at(4).0;

/// The query fields `view` and `keys`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Views {
    pub(super) value: &'static str,
    /// `None` leaves the key to the general view.
    pub(super) key: Option<&'static str>,
}

impl Views {
    pub(super) const AUTOMATIC: Self = Self {
        value: "auto",
        key: None,
    };

    pub(super) fn parse(fields: &Fields) -> Result<Self> {
        let key = fields.has("keys").then(|| choice(fields, "keys", &VIEWS));
        Ok(Self {
            value: choice(fields, "view", &VIEWS)?,
            key: key.transpose()?,
        })
    }

    /// The view of the headers, and of a key without one of its own.
    pub(super) fn general(self) -> &'static str {
        general(self.value)
    }

    pub(super) fn of(self, part: Part) -> &'static str {
        match part {
            Part::Key => self.key.unwrap_or_else(|| self.general()),
            _ => self.value,
        }
    }

    /// The view in which the text or the bytes of `part` are laid out.
    pub(super) fn layout(self, part: Part) -> &'static str {
        general(self.of(part))
    }

    pub(super) fn reading(self, part: Part) -> Reading {
        match self.of(part) {
            // The page lays out the digits itself, so that a search sees and marks the bytes.
            "hex" => Reading::Text,
            name => Reading::named(name).unwrap_or_default(),
        }
    }

    pub(super) fn decoder(self, context: &Context) -> Decoder {
        Decoder::new(context.topic.name(), context.visit.codec())
            .notation(Notation::readable())
            .reading(self.reading(Part::Key), self.reading(Part::Value))
    }

    /// `path` with the fields that differ from their defaults.
    pub(super) fn link(self, path: &str) -> String {
        let value = (self.value != "auto").then_some(("view", self.value));
        urls::with_query(
            path,
            value.into_iter().chain(self.key.map(|it| ("keys", it))),
        )
    }
}

fn general(view: &'static str) -> &'static str {
    match GENERAL_VIEWS.iter().any(|(it, _)| *it == view) {
        true => view,
        false => "auto",
    }
}

/// The schema of a key or value, or the reason why it is not decoded. `records.js` renders it too.
#[derive(Debug, Default, Serialize, Template)]
#[template(
    source = r#"{% if !link.is_empty() %}<a href="{{ link }}">{{ text }}</a>{% else if !text.is_empty() %}<span class="text-warn">{{ text }}</span>{% endif %}"#,
    ext = "html"
)]
pub(super) struct Note {
    pub(super) text: String,
    /// The link to the schema. It is empty for a failure.
    pub(super) link: String,
}

impl askama::filters::HtmlSafe for Note {}

impl Note {
    pub(super) fn new(topic: &str, part: Part, decoding: &Decoding) -> Self {
        let schema = match decoding {
            Some(Err(error)) => {
                return Self {
                    text: format!("Not decoded. {error}"),
                    link: String::new(),
                };
            }
            Some(Ok(decoded)) => decoded.schema.as_ref(),
            None => None,
        };
        schema.map_or_else(Self::default, |schema| {
            let id = match schema.id {
                SchemaId::Number(id) => format!("id {id}"),
                guid => format!("GUID {:.8}…", guid.to_string()),
            };
            let name = schema.name.as_ref().map(|it| format!("{it:.80} · "));
            let (format, subject) = (format_label(schema.format.name()), part.subject(topic));
            Self {
                text: format!("{}{format} · {id}", Escaped(name.unwrap_or_default())),
                link: urls::with_query(&urls::schema(schema.id), [("subject", &*subject)]),
            }
        })
    }
}

/// The decoded text of a key or value if it has one, or else its bytes, and the full length of that.
pub(super) fn displayed<'a>(
    bytes: Option<&'a [u8]>,
    len: usize,
    decoding: &'a Decoding,
) -> (Option<&'a [u8]>, usize) {
    match decoding {
        Some(Ok(decoded)) => (Some(decoded.text.as_bytes()), decoded.len),
        _ => (bytes, len),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_general_view_applies_to_the_key_unless_it_has_its_own() {
        for (query, key, value) in [
            ("", Reading::Auto, Reading::Auto),
            ("view=json", Reading::Auto, Reading::Auto),
            ("view=hex", Reading::Text, Reading::Text),
            ("view=long", Reading::Auto, Reading::Long),
            ("view=text&keys=uuid", Reading::Uuid, Reading::Text),
        ] {
            let views = Views::parse(&Fields::decode(query.as_bytes())).unwrap();
            let readings = [Part::Key, Part::Value].map(|part| views.reading(part));
            assert_eq!(readings, [key, value], "{query}");
            assert_eq!(views.link("").trim_start_matches('?'), query);
        }
        let has_reading = |(name, _): &(&str, _)| *name == "json" || Reading::named(name).is_some();
        assert!(VIEWS.iter().all(has_reading));
    }
}
