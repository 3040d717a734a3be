//! The values and the error with which a page fills its forms.
//!
//! ```text
//! <label class="field"><span>Name</span><input name="name" value="{{ frame.form.text("name") }}">{{ frame.form.error("name") }}</label>
//! ```
//!
//! A field of a posted form must not have `autocomplete="off"`, with which browsers empty it when the visitor goes back.

use std::{fmt::Display, sync::Arc};

use askama::Template;

use crate::{error::Error, form::Fields, refusal::Refusal, visit::Visit};

/// The fields of a form that has just been refused, or else those of the URL.
#[derive(Default)]
pub(crate) struct FormState {
    query: Fields,
    refusal: Option<Arc<Refusal>>,
}

/// See [`FormState::error`].
#[derive(Template)]
#[template(
    source = r#"{% if let Some(error) = error %}<small class="field-error" role="alert">{{ crate::ui::prose(error.message) }}</small>{% endif %}"#,
    ext = "html"
)]
pub(crate) struct FieldError<'a> {
    error: Option<&'a Error>,
}

impl askama::filters::HtmlSafe for FieldError<'_> {}

impl FormState {
    pub(super) fn of(visit: &Visit) -> Self {
        Self {
            query: visit.query.clone(),
            refusal: visit.refusal.clone(),
        }
    }

    /// Shows the error in `result` beside its field, for a page that answers its own form. Returns whether it names a field.
    pub(crate) fn refuse<T>(&mut self, fields: &Fields, result: &Result<T, Error>) -> bool {
        let error = result.as_ref().err().filter(|it| it.field.is_some());
        if let Some(error) = error {
            self.refusal = Some(Arc::new(Refusal::new(fields.clone(), error.clone())));
        }
        error.is_some()
    }

    fn fields(&self) -> &Fields {
        self.refusal.as_ref().map_or(&self.query, |it| &it.fields)
    }

    pub(crate) fn text(&self, name: impl AsRef<str>) -> &str {
        self.fields().text(name.as_ref())
    }

    /// The text that was typed into the field `name` of a refused form, even if it is empty, or else `default`.
    pub(crate) fn text_or(&self, name: &str, default: impl Display) -> String {
        let typed = self
            .refusal
            .as_ref()
            .and_then(|it| it.fields.all(name).next());
        typed.map_or_else(|| default.to_string(), str::to_owned)
    }

    /// Whether a checkbox, a radio button or an option is chosen.
    pub(crate) fn is_chosen(&self, name: &str, value: impl AsRef<str>) -> bool {
        self.fields().all(name).any(|it| it == value.as_ref())
    }

    /// Whether the checkbox `name` is checked.
    pub(crate) fn has(&self, name: impl AsRef<str>) -> bool {
        self.fields().has(name.as_ref())
    }

    /// The state of one of several forms with the same fields, which has `value` in its hidden field `name`.
    pub(crate) fn of_row(&self, name: &str, value: impl Display) -> Self {
        let refusal = self.refusal.clone();
        Self {
            query: Fields::default(),
            refusal: refusal.filter(|it| it.fields.text(name) == value.to_string()),
        }
    }

    /// The message beside the field `name`, if that field is wrong.
    pub(crate) fn error(&self, name: impl AsRef<str>) -> FieldError<'_> {
        let refusal = self.refusal.as_ref();
        FieldError {
            error: refusal.and_then(|it| it.take_error(Some(name.as_ref()))),
        }
    }

    /// The error that no field of the page has shown. The layout asks for it last.
    pub(crate) fn other_error(&self) -> Option<&Error> {
        self.refusal.as_ref()?.take_error(None)
    }
}
