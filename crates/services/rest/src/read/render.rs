//! Writes records as JSON.

use std::sync::Arc;

use base64::{Engine, prelude::BASE64_STANDARD};
use ottla_client::TopicPartition;
use ottla_operations::{
    records::Content,
    schemas::{self, Codec, Decoder, Part, Reading, SchemaId},
};
use serde_json::value::RawValue;

use super::feed::Record;
use crate::{
    call::Call,
    error::{Refusal, Result, code, refusal},
    json::{self, push_number, push_string},
    media::{Format, Notation},
};

/// Writes the records of one reader. Each is an object on one line.
#[derive(Debug)]
pub(crate) struct Renderer {
    format: Format,
    has_headers: bool,
    notation: schemas::Notation,
    /// The size of the JSON of a key or value with a schema.
    max_bytes: usize,
    /// `None` for the formats without schemas.
    codec: Option<Codec>,
    /// The decoder for the topic of the last record.
    decoder: Option<(Arc<str>, Decoder)>,
}

impl Renderer {
    pub(crate) fn new(call: &Call<'_>, format: Format) -> Result<Self> {
        let codec = format
            .language()
            .map(|_| call.caller.schemas.codec().cloned());
        Ok(Self {
            format,
            has_headers: false,
            notation: schemas::Notation::guarded(),
            max_bytes: call.shared.limits.record_bytes,
            codec: codec.transpose()?,
            decoder: None,
        })
    }

    /// Applies the parameters `headers` and `notation` of a read.
    pub(crate) fn configure(&mut self, has_headers: bool, Notation(notation): Notation) {
        self.has_headers = has_headers;
        self.notation = notation;
        self.decoder = None;
    }

    /// Appends `record` to `out`. After an error, `out` has a part of it.
    pub(crate) async fn write(
        &mut self,
        out: &mut String,
        partition: &TopicPartition,
        record: &Record,
    ) -> Result<()> {
        let (content, topic) = (&record.content, &partition.topic);
        let at = |refusal: Refusal| refusal.at(partition, record.offset);
        // A topic's name needs no escapes.
        out.extend([r#"{"topic":""#, topic, r#"","key":"#]);
        if self.has_foreign_key(topic, content) {
            push_base64(out, content.key.as_deref());
            out.push_str(r#","key_format":"binary""#);
        } else {
            self.write_part(out, topic, Part::Key, content)
                .await
                .map_err(at)?;
        }
        out.push_str(r#","value":"#);
        self.write_part(out, topic, Part::Value, content)
            .await
            .map_err(at)?;
        push_number(out, r#","partition":"#, partition.partition.0);
        push_number(out, r#","offset":"#, record.offset);
        push_number(out, r#","timestamp":"#, record.timestamp);
        if self.has_headers {
            push_headers(out, content).map_err(at)?;
        }
        out.push('}');
        Ok(())
    }

    /// Whether the key was not written in this format at all. Plain text is a usual key for values in JSON or Avro.
    fn has_foreign_key(&mut self, topic: &Arc<str>, content: &Content) -> bool {
        content.key.as_deref().is_some_and(|key| match self.format {
            Format::Binary => false,
            Format::Json => serde_json::from_slice::<&RawValue>(key).is_err(),
            // Registries count from 1, and a small integer of 8 bytes looks like the id 0.
            _ => matches!(
                self.decoder(topic).schema_id(Part::Key, content),
                None | Some(SchemaId::Number(..=0))
            ),
        })
    }

    async fn write_part(
        &mut self,
        out: &mut String,
        topic: &Arc<str>,
        part: Part,
        content: &Content,
    ) -> Result<()> {
        let (format, data) = (
            self.format,
            if part == Part::Key {
                &content.key
            } else {
                &content.value
            },
        );
        let unfit = |code, reason: &dyn std::fmt::Display| {
            let text = format_args!(
                "{} deserialization error for format {}: {reason}",
                part.name(),
                format.name()
            );
            Refusal::new(code, text)
        };
        match (data.as_deref(), format) {
            (data @ None, _) | (data, Format::Binary) => push_base64(out, data),
            (Some(data), Format::Json) => match serde_json::from_slice::<&RawValue>(data) {
                Ok(raw) => out.push_str(&json::compact(raw.get())),
                Err(error) => return Err(unfit(code::UNFIT_DATA, &error)),
            },
            (Some(_), _) => match self.decoder(topic).decode(part, content).await {
                Some(Ok(decoded)) => out.push_str(&decoded.text),
                Some(Err(error)) if error.is_denied() => return Err(unfit(code::RIGHTS, &error)),
                Some(Err(error)) if error.is_outage() => {
                    return Err(unfit(code::UNAVAILABLE, &error));
                }
                Some(Err(error)) => return Err(unfit(code::UNFIT_DATA, &error)),
                None => return Err(unfit(code::UNFIT_DATA, &"The data has no schema id.")),
            },
        }
        Ok(())
    }

    fn decoder(&mut self, topic: &Arc<str>) -> &Decoder {
        self.decoder.take_if(|(known, _)| known != topic);
        let (_, decoder) = self.decoder.get_or_insert_with(|| {
            let decoder = Decoder::new(&**topic, self.codec.clone())
                .reading(Reading::Schema, Reading::Schema);
            let notation = schemas::Notation {
                refuses_unknown_fields: true,
                max_bytes: Some(self.max_bytes),
                ..self.notation.clone()
            };
            (Arc::clone(topic), decoder.notation(notation))
        });
        decoder
    }
}

fn push_base64(out: &mut String, data: Option<&[u8]>) {
    let Some(data) = data else {
        return out.push_str("null");
    };
    out.push('"');
    BASE64_STANDARD.encode_string(data, out);
    out.push('"');
}

fn push_headers(out: &mut String, content: &Content) -> Result<()> {
    out.push_str(r#","headers":["#);
    for (index, (name, value)) in content.headers.iter().enumerate() {
        let name = str::from_utf8(name)
            .map_err(|_| refusal!(UNFIT_DATA, "the name of a header is not UTF-8"))?;
        out.push_str(if index == 0 {
            r#"{"name":"#
        } else {
            r#",{"name":"#
        });
        push_string(out, name);
        out.push_str(r#","value":"#);
        push_base64(out, value.as_deref());
        out.push('}');
    }
    out.push(']');
    Ok(())
}
