//! Names in URLs.

use std::fmt::Display;

use axum::{
    extract::{FromRequestParts, Path},
    http::request::Parts,
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::error::{Error, Result};

/// `name` as one segment of a path. [`Name`] reads it back.
///
/// Browsers remove the segments `.` and `..` even if they are percent-encoded. These names, the empty one and those
/// that begin with `~` get the prefix `~`.
pub(crate) fn segment(name: impl AsRef<str>) -> String {
    let name = name.as_ref();
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'~');
    let needs_prefix = matches!(name, "" | "." | "..") || name.starts_with('~');
    let prefix = if needs_prefix { "~" } else { "" };
    format!("{prefix}{}", utf8_percent_encode(name, RESERVED))
}

/// The path of a topic. Its tabs are below it, and it redirects to the first.
pub(crate) fn topic(name: impl AsRef<str>) -> String {
    format!("/topics/{}", segment(name))
}

/// The path of a group.
pub(crate) fn group(id: impl AsRef<str>) -> String {
    format!("/groups/{}", segment(id))
}

/// The path of a subject, which shows its latest version.
pub(crate) fn subject(name: impl AsRef<str>) -> String {
    format!("/schemas/subjects/{}", segment(name))
}

/// The link to a version of a subject.
pub(crate) fn version(name: impl AsRef<str>, version: impl Display) -> String {
    format!("{}?version={version}", subject(name))
}

/// The path of the schema with a numeric id or a GUID.
pub(crate) fn schema(id: impl Display) -> String {
    format!("/schemas/ids/{id}")
}

/// `path` with a query string.
pub(crate) fn with_query<'a>(
    path: &str,
    fields: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> String {
    let query = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(fields)
        .finish();
    if query.is_empty() {
        return path.to_owned();
    }
    let separator = if path.contains('?') { '&' } else { '?' };
    format!("{path}{separator}{query}")
}

/// The first parameter of the route, as written by [`segment`].
#[derive(Debug)]
pub(crate) struct Name(pub(crate) String);

impl<S: Send + Sync> FromRequestParts<S> for Name {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self> {
        let parameters = Path::<Vec<(String, String)>>::from_request_parts(parts, state).await;
        let Path(parameters) = parameters.map_err(|error| Error::invalid(error.body_text()))?;
        let first = parameters.first();
        let (_, name) = first.ok_or_else(|| Error::internal("the route has no parameter"))?;
        Ok(Self(name.strip_prefix('~').unwrap_or(name).to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_always_one_segment_that_browsers_keep() {
        let names = ["orders.v1", "a/b?c#d", "..", "", "~x", "50%", "<é>"];
        let expected = [
            "orders.v1",
            "a%2Fb%3Fc%23d",
            "~..",
            "~",
            "~~x",
            "50%25",
            "%3C%C3%A9%3E",
        ];
        assert_eq!(names.map(segment), expected);
    }
}
