//! The fields of a query string or of a posted form.

use std::{fmt, str::FromStr};

use axum::{
    body::Bytes,
    extract::{FromRequest, Request},
};

use ottla_operations::records::parse_time;
use ottla_types::{
    properties::is_invisible,
    text::{Quoted, grouped},
};

use crate::{
    error::{Error, Result},
    format,
};

/// Whether a character is white space, or cannot be seen for another reason.
fn is_hidden(character: char) -> bool {
    is_invisible(character) || character.is_control() || character == '\u{ad}'
}

/// Describes a blank or invisible character at either end of `text`, such as `ends with a line break`.
pub(crate) fn hidden_end(text: &str) -> Option<String> {
    let ends = [
        ("begins", text.chars().next()?),
        ("ends", text.chars().next_back()?),
    ];
    let (verb, character) = ends.into_iter().find(|(_, it)| is_hidden(*it))?;
    Some(match character {
        ' ' => format!("{verb} with a space"),
        '\n' | '\r' => format!("{verb} with a line break"),
        _ => format!(
            "{verb} with the invisible character U+{:04X}",
            u32::from(character)
        ),
    })
}

/// Refuses a name that looks like another one, because it has a blank or invisible character at one of its ends.
pub(crate) fn check_name(label: &str, name: &str) -> Result<()> {
    hidden_end(name).map_or(Ok(()), |fault| {
        let meant = Quoted(name.trim_matches(is_hidden));
        Err(Error::invalid(format!(
            "The {label} {fault}. Write {meant}."
        )))
    })
}

/// A whole number, which may have the thousands separators with which pages show it.
pub(crate) fn parse_whole(text: &str) -> Option<i64> {
    let number: i64 = text.replace(',', "").parse().ok()?;
    (!text.contains(',') || grouped(number) == text).then_some(number)
}

/// Names and values, in order. As an extractor, it reads the body of a POST.
#[derive(Clone, Default)]
pub(crate) struct Fields(Vec<(String, String)>);

impl Fields {
    pub(crate) fn decode(encoded: &[u8]) -> Self {
        Self(form_urlencoded::parse(encoded).into_owned().collect())
    }

    pub(crate) fn encode(&self) -> String {
        form_urlencoded::Serializer::new(String::new())
            .extend_pairs(self.iter())
            .finish()
    }

    /// The first value of `name`, unchanged. Empty if there is none.
    pub(crate) fn text(&self, name: &str) -> &str {
        let found = self.0.iter().find(|(it, _)| it == name);
        found.map_or("", |(_, value)| value)
    }

    /// The first value of `name` without surrounding white space, unless that is empty.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        Some(self.text(name).trim()).filter(|it| !it.is_empty())
    }

    /// Whether `name` has a value, as a checked checkbox has.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// All values of `name`.
    pub(crate) fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.iter()
            .filter(move |(it, _)| *it == name)
            .map(|(_, value)| value)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (&**name, &**value))
    }

    /// Removes the fields whose names are unwanted.
    pub(crate) fn without(mut self, is_unwanted: impl Fn(&str) -> bool) -> Self {
        self.0.retain(|(name, _)| !is_unwanted(name));
        self
    }

    /// Replaces all values of `name`.
    pub(crate) fn set(&mut self, name: &str, values: impl IntoIterator<Item: Into<String>>) {
        self.0.retain(|(it, _)| it != name);
        self.0
            .extend(values.into_iter().map(|it| (name.to_owned(), it.into())));
    }

    /// The result of `read` for the value of `name`, or `None` if that is empty. An error blames the field.
    pub(crate) fn read<T>(
        &self,
        name: &str,
        read: impl FnOnce(&str) -> Result<T>,
    ) -> Result<Option<T>> {
        let checked = |text| {
            check_name(&format!("field {name}"), text)?;
            read(text)
        };
        let value = self.get(name).map(checked).transpose();
        value.map_err(|error| error.at(name))
    }

    /// The parsed value of `name`, or `None` if it is empty.
    pub(crate) fn optional<T: FromStr<Err: fmt::Display>>(&self, name: &str) -> Result<Option<T>> {
        self.read(name, |text| {
            text.parse().map_err(|error| {
                Error::invalid(format!("\"{text}\" is not valid for {name}: {error}."))
            })
        })
    }

    /// The parsed value of `name`.
    pub(crate) fn required<T: FromStr<Err: fmt::Display>>(&self, name: &str) -> Result<T> {
        self.optional(name)?.ok_or_else(|| missing(name))
    }

    /// The whole number in `name`, which must be at least `least`, or `None` if the field is empty.
    pub(crate) fn number<T: TryFrom<i64>>(&self, name: &str, least: i64) -> Result<Option<T>> {
        self.read(name, |text| {
            let fault = match parse_whole(text) {
                None => "is not a whole number".to_owned(),
                Some(number) if number < least => format!("is less than {least}"),
                Some(number) => match number.try_into() {
                    Ok(number) => return Ok(number),
                    Err(_) => "is too large".to_owned(),
                },
            };
            Err(Error::invalid(format!("\"{text}\" {fault}.")))
        })
    }

    /// Like [`number`](Self::number), for a field that must not be empty.
    pub(crate) fn required_number<T: TryFrom<i64>>(&self, name: &str, least: i64) -> Result<T> {
        self.number(name, least)?.ok_or_else(|| missing(name))
    }

    /// The time or age in `name`, in milliseconds since the epoch, or `None` if the field is empty.
    pub(crate) fn time(&self, name: &str) -> Result<Option<i64>> {
        self.read(name, |text| {
            parse_time(text, format::now_ms()).map_err(|error| Error::invalid(error.to_string()))
        })
    }
}

/// The error for a required field that is empty.
pub(crate) fn missing(name: &str) -> Error {
    Error::invalid(format!("The field {name} is required.")).at(name)
}

impl fmt::Debug for Fields {
    /// Only the names: a value may be a password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list()
            .entries(self.iter().map(|(name, _)| name))
            .finish()
    }
}

impl<S: Send + Sync> FromRequest<S> for Fields {
    type Rejection = Error;

    async fn from_request(request: Request, state: &S) -> Result<Self> {
        let body = Bytes::from_request(request, state).await;
        let body = body.map_err(|error| Error::new(error.status(), error.body_text()))?;
        Ok(Self::decode(&body))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_read_as_pages_show_it_and_an_error_names_its_field() {
        let number =
            |text: &str| Fields::decode(format!("n={text}").as_bytes()).number::<i16>("n", 1);
        assert_eq!(number("2,194").unwrap(), Some(2194));
        assert_eq!(number("+").unwrap(), None);
        for (text, fault) in [
            ("2,19", "not a whole number"),
            ("1.5", "not a whole number"),
            ("0", "less than 1"),
            ("40000", "too large"),
        ] {
            let error = number(text).unwrap_err();
            assert!(error.message.contains(fault), "{error}");
            assert_eq!(error.field.as_deref(), Some("n"));
        }
    }

    #[test]
    fn a_field_is_trimmed_and_refused_if_it_still_has_an_invisible_end() {
        let group = |query: &str| Fields::decode(query.as_bytes()).required::<String>("group");
        assert_eq!(group("group=+a+b%C2%A0").unwrap(), "a b");
        for (query, fault) in [
            (
                "group=a%E2%80%8B+",
                "ends with the invisible character U+200B",
            ),
            (
                "group=%EF%BB%BFa",
                "begins with the invisible character U+FEFF",
            ),
        ] {
            let expected = format!("The field group {fault}. Write \"a\".");
            assert_eq!(group(query).unwrap_err().message, expected);
        }
    }
}
