//! The options of a `<select>`.

use askama::Template;

/// A list of `<option>` elements: `<select name="kind">{{ kinds }}</select>`.
#[derive(Template)]
#[template(
    source = r#"{% for (value, label) in entries %}<option value="{{ value }}"{% if value.eq_ignore_ascii_case(chosen) %} selected{% endif %}>{{ label }}</option>{% endfor %}"#,
    ext = "html"
)]
pub(crate) struct Options {
    entries: Vec<(String, String)>,
    chosen: String,
}

impl askama::filters::HtmlSafe for Options {}

impl Options {
    /// Options whose values are their labels. `chosen` is selected.
    pub(crate) fn new(values: impl IntoIterator<Item = impl ToString>, chosen: &str) -> Self {
        let entries = values
            .into_iter()
            .map(|it| (it.to_string(), it.to_string()));
        Self {
            entries: entries.collect(),
            chosen: chosen.to_owned(),
        }
    }

    /// Adds a first option with an empty value.
    pub(crate) fn or_empty(mut self, label: &str) -> Self {
        self.entries.insert(0, (String::new(), label.to_owned()));
        self
    }
}
