//! The keys and values of one topic as text.

use std::sync::Arc;

use ottla_client::RecordView;
use ottla_schemas::{
    Format, Notation,
    wire::{Framed, KEY_HEADER, SchemaId, VALUE_HEADER},
};
use ottla_types::text::Escaped;
use serde::de::IgnoredAny;

use super::{Codec, LoadedSchema, Reading, reading::internal_reader};
use crate::records::{Content, Record};

/// The key or the value of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// The key.
    Key,
    /// The value.
    Value,
}

impl Part {
    /// `key` or `value`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }

    /// The name of the header that can hold the schema id.
    pub const fn header(self) -> &'static str {
        match self {
            Self::Key => KEY_HEADER,
            Self::Value => VALUE_HEADER,
        }
    }

    /// The subject that serializers use by default, such as `orders-value`.
    pub fn subject(self, topic: &str) -> String {
        format!("{topic}-{}", self.name())
    }
}

/// The schema with which data was decoded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaUse {
    /// The id or GUID in the record.
    pub id: SchemaId,
    /// The schema's language.
    pub format: Format,
    /// The full name of the record or message, or the title of a JSON schema.
    pub name: Option<String>,
}

/// A decoded key or value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decoded {
    /// The reading that was applied. It is never [`Reading::Auto`] or [`Reading::Text`].
    pub reading: Reading,
    /// Compact JSON, unless [`Self::is_json`] says otherwise. It is clipped if a scan keeps previews.
    pub text: String,
    /// The full length of the text.
    pub len: usize,
    /// The schema, for [`Reading::Schema`].
    pub schema: Option<SchemaUse>,
}

impl Decoded {
    pub(super) const fn new(reading: Reading, text: String) -> Self {
        Self {
            reading,
            len: text.len(),
            text,
            schema: None,
        }
    }

    /// Whether the whole text is JSON. UUIDs and hexadecimal digits have no quotes.
    pub const fn is_json(&self) -> bool {
        !matches!(self.reading, Reading::Hex | Reading::Uuid)
    }
}

/// The reason why a key or value could not be decoded. It is displayed on one line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Escaped(.message))]
pub struct DecodeError {
    lacks_schema: bool,
    is_outage: bool,
    is_denied: bool,
    message: String,
}

impl DecodeError {
    pub(super) fn data(message: impl Into<String>) -> Self {
        Self {
            lacks_schema: false,
            is_outage: false,
            is_denied: false,
            message: message.into(),
        }
    }

    pub(crate) fn schema(message: impl Into<String>) -> Self {
        Self {
            lacks_schema: true,
            is_outage: false,
            is_denied: false,
            message: message.into(),
        }
    }

    /// Whether the schema could not be had. Otherwise the data is at fault.
    pub const fn lacks_schema(&self) -> bool {
        self.lacks_schema
    }

    /// Whether the registry has failed or refused to answer, so that the record itself may be fine.
    pub const fn is_outage(&self) -> bool {
        self.is_outage
    }

    /// Whether the registry has refused the caller's credentials or rights. This counts as an outage too.
    pub const fn is_denied(&self) -> bool {
        self.is_denied
    }

    pub(crate) const fn weight(&self) -> usize {
        self.message.len()
    }
}

/// The result for a key or value. `None` means null, or bytes that are to be shown as they are.
pub type Decoding = Option<Result<Decoded, DecodeError>>;

/// A key or value, with the other parts of its record on which its meaning depends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Raw<'a> {
    pub(crate) part: Part,
    data: Option<&'a [u8]>,
    key: Option<&'a [u8]>,
    /// The value of the last id header.
    header: Option<&'a [u8]>,
}

impl<'a> Raw<'a> {
    fn new(
        part: Part,
        [key, value]: [Option<&'a [u8]>; 2],
        headers: impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)>,
    ) -> Self {
        let ids = headers.filter(|(name, _)| *name == part.header().as_bytes());
        Self {
            part,
            data: if part == Part::Key { key } else { value },
            key,
            header: ids.last().and_then(|(_, value)| value),
        }
    }

    pub(crate) fn of_view(part: Part, view: &RecordView<'a>) -> Self {
        let headers = view.headers.map(|it| (it.key, it.value));
        Self::new(part, [view.key, view.value], headers)
    }

    fn of_content(part: Part, content: &'a Content) -> Self {
        let headers = (content.headers.iter()).map(|(name, value)| (&**name, value.as_deref()));
        let parts = [content.key.as_deref(), content.value.as_deref()];
        Self::new(part, parts, headers)
    }
}

/// Decodes the keys and values of one topic. Clones share the cache of the codec.
#[derive(Clone, Debug)]
pub struct Decoder {
    topic: String,
    /// The subjects that select the contexts of the ids of keys and of values.
    key_subject: String,
    value_subject: String,
    codec: Option<Codec>,
    key: Reading,
    value: Reading,
    pub(crate) notation: Notation,
    /// The parts that are read as text only because no reading was chosen.
    assumed_text: Vec<Part>,
}

impl Decoder {
    /// A decoder with [`Reading::Auto`] for both parts. Without a codec, data with a schema id is an error.
    pub fn new(topic: impl Into<String>, codec: Option<Codec>) -> Self {
        let topic = topic.into();
        Self {
            key_subject: Part::Key.subject(&topic),
            value_subject: Part::Value.subject(&topic),
            topic,
            codec,
            key: Reading::Auto,
            value: Reading::Auto,
            notation: Notation::default(),
            assumed_text: Vec::new(),
        }
    }

    /// Sets the readings of keys and values.
    #[must_use]
    pub const fn reading(mut self, key: Reading, value: Reading) -> Self {
        (self.key, self.value) = (key, value);
        self
    }

    /// Sets the notation of Avro and Protobuf.
    #[must_use]
    pub fn notation(mut self, notation: Notation) -> Self {
        self.notation = notation;
        self
    }

    /// Makes a search report the records in which `part` is binary data with a schema id, but is not decoded.
    #[must_use]
    pub fn assuming_text(mut self, part: Part) -> Self {
        self.assumed_text.push(part);
        self
    }

    /// The name of the topic.
    pub fn topic(&self) -> &str {
        &self.topic
    }

    /// Whether `part` has another reading than [`Reading::Text`].
    pub fn decodes(&self, part: Part) -> bool {
        self.reading_of(part) != Reading::Text
    }

    /// Whether `raw` is [assumed](Self::assuming_text) to be text, but appears to be Avro or Protobuf.
    pub(crate) fn is_wrongly_text(&self, raw: Raw<'_>) -> bool {
        let framed = raw.data.and_then(|data| Framed::read(raw.header, data));
        self.assumed_text.contains(&raw.part)
            && framed.is_some_and(|framed| {
                // A single digit is as likely to be a number in Avro.
                let is_json = |data: &[u8]| {
                    matches!(data, [b'{' | b'[' | b'"', ..])
                        && serde_json::from_slice::<IgnoredAny>(data).is_ok()
                };
                !matches!(framed.id(), SchemaId::Number(..=0))
                    && !framed.content(Format::Json).is_ok_and(|it| is_json(it.1))
            })
    }

    /// Decodes one part of a whole record.
    pub async fn decode(&self, part: Part, content: &Content) -> Decoding {
        self.decode_raw(Raw::of_content(part, content)).await
    }

    /// Decodes one part of a record in its batch.
    pub async fn decode_view(&self, part: Part, view: &RecordView<'_>) -> Decoding {
        self.decode_raw(Raw::of_view(part, view)).await
    }

    /// Like [`Self::decode_view`], but returns `None` if the registry would have to be asked, or has failed.
    pub fn decode_loaded(&self, part: Part, view: &RecordView<'_>) -> Option<Decoding> {
        let raw = Raw::of_view(part, view);
        let schema = match self.needs(raw) {
            Some(id) => Some(Ok(self.codec.as_ref()?.loaded(id, self.subject(part))?)),
            None => None,
        };
        Some(self.read(raw, schema.as_ref(), &self.notation))
    }

    /// Sets the decoded key and value of a whole record.
    pub async fn apply(&self, record: &mut Record) {
        record.decoded_key = self.decode(Part::Key, &record.content).await;
        record.decoded_value = self.decode(Part::Value, &record.content).await;
    }

    /// The schema id that decoding this part of a record would look up.
    pub fn schema_id(&self, part: Part, content: &Content) -> Option<SchemaId> {
        self.needs(Raw::of_content(part, content))
    }

    async fn decode_raw(&self, raw: Raw<'_>) -> Decoding {
        let schema = match self.needs(raw) {
            Some(id) => Some(self.load(raw.part, id).await),
            None => None,
        };
        self.read(raw, schema.as_ref(), &self.notation)
    }

    pub(crate) fn needs(&self, raw: Raw<'_>) -> Option<SchemaId> {
        let data = raw.data.filter(|_| self.resolve(raw) == Reading::Schema)?;
        Some(Framed::read(raw.header, data)?.id())
    }

    pub(crate) async fn load(
        &self,
        part: Part,
        id: SchemaId,
    ) -> Result<Arc<LoadedSchema>, DecodeError> {
        let Some(codec) = &self.codec else {
            return Err(DecodeError::schema("No schema registry is configured."));
        };
        let schema = codec.schema(id, Some(self.subject(part))).await;
        schema.map_err(|error| DecodeError {
            lacks_schema: true,
            is_outage: error.is_unreachable()
                || (error.status().is_some() && !error.is_not_found()),
            is_denied: matches!(error.status(), Some(401 | 403)),
            message: match error.code() {
                Some(40403) => format!("The registry has no schema {id}."),
                _ if error.is_unreachable() => error.to_string(),
                _ => format!("Schema {id} is not available. {error}"),
            },
        })
    }

    /// Decodes `raw`. `schema` is the result of loading the id that it [needs](Self::needs).
    pub(crate) fn read(
        &self,
        raw: Raw<'_>,
        schema: Option<&Result<Arc<LoadedSchema>, DecodeError>>,
        notation: &Notation,
    ) -> Decoding {
        let (data, reading) = (raw.data?, self.resolve(raw));
        let text = match reading {
            Reading::Schema => {
                return Some(match (Framed::read(raw.header, data), schema) {
                    (Some(framed), Some(Ok(schema))) => schema.decode(&framed, notation),
                    (_, Some(Err(error))) => Err(error.clone()),
                    _ => Err(DecodeError::data("The data has no schema id.")),
                });
            }
            Reading::Internal => self.internal(raw, data),
            other => other.plain(data)?,
        };
        Some(text.map(|text| Decoded::new(reading, text)))
    }

    fn internal(&self, raw: Raw<'_>, data: &[u8]) -> Result<String, DecodeError> {
        let read = internal_reader(&self.topic)
            .ok_or_else(|| DecodeError::data("The topic is not one of Kafka's internal topics."))?;
        match read(raw.part, raw.key.unwrap_or_default(), data) {
            Ok(value) => Ok(value.to_string()),
            Err(error) => Err(DecodeError::data(format!(
                "The data is no record of {}: {error}.",
                self.topic
            ))),
        }
    }

    fn subject(&self, part: Part) -> &str {
        match part {
            Part::Key => &self.key_subject,
            Part::Value => &self.value_subject,
        }
    }

    const fn reading_of(&self, part: Part) -> Reading {
        match part {
            Part::Key => self.key,
            Part::Value => self.value,
        }
    }

    fn resolve(&self, raw: Raw<'_>) -> Reading {
        let reading = self.reading_of(raw.part);
        if reading != Reading::Auto {
            return reading;
        }
        if internal_reader(&self.topic).is_some() {
            return Reading::Internal;
        }
        let framed = raw.data.and_then(|data| Framed::read(raw.header, data));
        match framed.map(|it| it.id()) {
            // Registries count from 1, and a small integer of 8 bytes looks like the id 0.
            Some(SchemaId::Number(..=0)) | None if raw.header.is_none() => Reading::Text,
            _ => Reading::Schema,
        }
    }
}
