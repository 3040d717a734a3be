//! The formats of records, and the media types that name them.

use axum::http::{HeaderMap, header};
use ottla_operations::schemas;
use serde::Deserialize;

use crate::error::{Result, refusal};

pub(crate) const V2: &str = "application/vnd.kafka.v2+json";
pub(crate) const JSON: &str = "application/json";
pub(crate) const EVENTS: &str = "text/event-stream";

/// The form of keys and values in a body.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) enum Format {
    /// Base64.
    #[default]
    Binary,
    Json,
    Avro,
    JsonSchema,
    Protobuf,
}

impl Format {
    const ALL: [Self; 5] = [
        Self::Binary,
        Self::Json,
        Self::Avro,
        Self::JsonSchema,
        Self::Protobuf,
    ];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Binary => "binary",
            Self::Json => "json",
            Self::Avro => "avro",
            Self::JsonSchema => "jsonschema",
            Self::Protobuf => "protobuf",
        }
    }

    pub(crate) const fn media_type(self) -> &'static str {
        match self {
            Self::Binary => "application/vnd.kafka.binary.v2+json",
            Self::Json => "application/vnd.kafka.json.v2+json",
            Self::Avro => "application/vnd.kafka.avro.v2+json",
            Self::JsonSchema => "application/vnd.kafka.jsonschema.v2+json",
            Self::Protobuf => "application/vnd.kafka.protobuf.v2+json",
        }
    }

    /// The language of the schemas, if the format has any.
    pub(crate) const fn language(self) -> Option<schemas::Format> {
        match self {
            Self::Binary | Self::Json => None,
            Self::Avro => Some(schemas::Format::Avro),
            Self::JsonSchema => Some(schemas::Format::Json),
            Self::Protobuf => Some(schemas::Format::Protobuf),
        }
    }

    fn named(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|it| it.name().eq_ignore_ascii_case(name))
    }

    /// The format of the records in a request of version 2. A media type that names none means base64.
    pub(crate) fn of_request(headers: &HeaderMap) -> Result<Self> {
        let media_type = content_type(headers).unwrap_or_default();
        match vendor_format(&media_type) {
            Some(format) => Ok(format.unwrap_or_default()),
            None if matches!(&*media_type, JSON | "application/octet-stream") => Ok(Self::Binary),
            None => Err(refusal!(
                MEDIA_TYPE,
                "Set Content-Type to application/vnd.kafka.FORMAT.v2+json, where FORMAT is json, binary, avro, jsonschema or protobuf"
            )),
        }
    }
}

impl TryFrom<String> for Format {
    type Error = &'static str;

    fn try_from(name: String) -> std::result::Result<Self, Self::Error> {
        Self::named(&name).ok_or("the formats are binary, json, avro, jsonschema and protobuf")
    }
}

/// The parameter `notation`: the form of decimals, times and other values of Avro and Protobuf that JSON lacks.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Notation(pub(crate) schemas::Notation);

impl Default for Notation {
    fn default() -> Self {
        Self(schemas::Notation::guarded())
    }
}

impl TryFrom<String> for Notation {
    type Error = &'static str;

    fn try_from(name: String) -> std::result::Result<Self, Self::Error> {
        schemas::Notation::named(&name)
            .map(Self)
            .ok_or("the notations are readable, plain and standard")
    }
}

/// Fails for a compressed body, which would otherwise be stored as it is, or be called invalid.
pub(crate) fn check_encoding(headers: &HeaderMap) -> Result<()> {
    match headers.get(header::CONTENT_ENCODING) {
        Some(it) if !it.is_empty() && !it.as_bytes().eq_ignore_ascii_case(b"identity") => {
            Err(refusal!(
                MEDIA_TYPE,
                "The body has a Content-Encoding. Send it without compression"
            ))
        }
        _ => Ok(()),
    }
}

/// The Content-Type header in lower case, without its parameters.
pub(crate) fn content_type(headers: &HeaderMap) -> Option<String> {
    let value = headers.get(header::CONTENT_TYPE)?;
    Some(essence(value.to_str().unwrap_or_default()))
}

fn essence(text: &str) -> String {
    text.split(';')
        .next()
        .unwrap_or_default()
        .trim()
        .to_ascii_lowercase()
}

/// The format in a media type of the API, if it names one. `None` for other media types.
fn vendor_format(media_type: &str) -> Option<Option<Format>> {
    let middle = media_type
        .strip_prefix("application/vnd.kafka")?
        .strip_suffix("+json")?;
    let unversioned = [".v2", ".v1"].iter().find_map(|it| middle.strip_suffix(it));
    match unversioned.unwrap_or(middle) {
        "" => Some(None),
        name => Format::named(name.strip_prefix('.')?).map(Some),
    }
}

/// The media ranges in the Accept header.
#[derive(Debug)]
pub(crate) struct Accept(Vec<String>);

impl Accept {
    pub(crate) fn of(headers: &HeaderMap) -> Self {
        let values = headers.get_all(header::ACCEPT).iter();
        let ranges = values.flat_map(|it| it.to_str().unwrap_or_default().split(','));
        Self(ranges.map(essence).filter(|it| !it.is_empty()).collect())
    }

    /// Fails unless the client accepts JSON.
    pub(crate) fn check_json(&self) -> Result<()> {
        let allows = |range: &String| {
            matches!(
                &**range,
                "*/*" | "application/*" | "application/*+json" | "*/json" | JSON
            ) || vendor_format(range).is_some()
        };
        match self.0.is_empty() || self.0.iter().any(allows) {
            true => Ok(()),
            false => Err(refusal!(NOT_ACCEPTABLE, "Accept must allow {V2} or {JSON}")),
        }
    }

    /// Whether the client names plain JSON, and no media type of the API.
    pub(crate) fn wants_plain_json(&self) -> bool {
        self.0.iter().any(|it| it == JSON) && self.0.iter().all(|it| vendor_format(it).is_none())
    }

    /// The formats that the client names.
    pub(crate) fn formats(&self) -> impl Iterator<Item = Format> {
        self.0.iter().filter_map(|it| vendor_format(it)?)
    }

    /// Fails if the client names formats, but not `format`.
    pub(crate) fn check_format(&self, format: Format) -> Result<()> {
        if self.formats().next().is_none() || self.formats().any(|it| it == format) {
            return Ok(());
        }
        Err(refusal!(
            OTHER_FORMAT,
            "The format is {}, so Accept must allow {}",
            format.name(),
            format.media_type()
        ))
    }
}
