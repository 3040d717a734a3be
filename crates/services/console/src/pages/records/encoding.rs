//! A key or value in the produce form, and the bytes that it stands for.

use ottla_operations::{
    records::Content,
    schemas::{Codec, Decoder, Encoded, IdPlace, Notation, Part, Reading, SchemaId, Version},
};

use super::{context::Context, syntax::input};
use crate::{
    error::{Error, Result},
    form::{Fields, check_name, hidden_end},
    pages::schemas::versions_with,
    registry::{Right, optional},
    visit::Visit,
};

/// The value in the form, and the label.
pub(super) const ENCODINGS: [(&str, &str); 11] = [
    ("text", "Text"),
    ("schema", "JSON with a schema"),
    ("hex", "Hex"),
    ("base64", "Base64"),
    ("short", "16-bit integer"),
    ("int", "32-bit integer"),
    ("long", "64-bit integer"),
    ("float", "32-bit float"),
    ("double", "64-bit float"),
    ("uuid", "UUID of 16 bytes"),
    ("null", "Null"),
];

/// The fields of a key or value. Those after `encoding` count only for the encoding `schema`.
#[derive(Default)]
pub(super) struct Input {
    pub(super) text: String,
    pub(super) encoding: String,
    /// Empty for the subject that is named after the topic.
    pub(super) subject: String,
    /// Empty for the latest version.
    pub(super) version: String,
    /// The full name of a Protobuf message. Empty for the first.
    pub(super) message: String,
    pub(super) has_id_in_header: bool,
}

impl Input {
    pub(super) fn posted(form: &Fields, part: Part) -> Self {
        let field = |suffix: &str| form.text(&format!("{}{suffix}", part.name())).to_owned();
        Self {
            text: field(""),
            encoding: field("_encoding"),
            subject: field("_subject"),
            version: field("_version").trim().to_owned(),
            message: field("_message").trim().to_owned(),
            has_id_in_header: field("_id_place") == "header",
        }
    }

    /// The empty input for a new record, which is JSON if the topic has a subject for `part`.
    pub(super) async fn blank(context: &Context, part: Part) -> Result<Self> {
        let mut input = Self::default();
        if let Some(codec) = context.visit.codec() {
            let subject = part.subject(context.topic.metadata().schema_topic(context.topic.name()));
            if optional(codec.client().versions(&subject, false).await)?.is_some() {
                input.encoding = "schema".to_owned();
            }
        }
        Ok(input)
    }

    /// The input for `bytes` as text or in hexadecimal.
    pub(super) fn plain(part: Part, bytes: Option<&[u8]>) -> Self {
        let (text, encoding) = match bytes {
            Some(key)
                if part == Part::Key
                    && (key.is_empty() || hidden_end(&String::from_utf8_lossy(key)).is_some()) =>
            {
                (input::hex(key), "hex")
            }
            bytes => input::encode(bytes),
        };
        Self {
            text,
            encoding: encoding.to_owned(),
            ..Self::default()
        }
    }

    /// The input for one part of `content` as JSON. `None` unless encoding it gives exactly the same bytes, so that a copy
    /// loses nothing, such as Protobuf fields that the schema lacks.
    pub(super) async fn decoded(context: &Context, part: Part, content: &Content) -> Option<Self> {
        let (visit, topic) = (&context.visit, context.topic.name());
        let decoder = Decoder::new(topic, Some(visit.codec()?)).notation(Notation::readable());
        let decoded = decoder.decode(part, content).await?.ok()?;
        let (schema, own) = (decoded.schema?, part.subject(topic));
        let registry = visit.registry().ok()?;
        let versions = versions_with(&registry, schema.id, Some(&own)).await.ok()?;
        let version =
            (versions.iter().find(|it| it.subject == own)).or_else(|| versions.first())?;
        let is_protobuf = schema.format.name() == "PROTOBUF";
        let input = Self {
            text: super::indent(decoded.text.as_bytes()).unwrap_or(decoded.text),
            encoding: "schema".to_owned(),
            subject: version.subject.clone(),
            version: version.version.to_string(),
            message: schema.name.filter(|_| is_protobuf).unwrap_or_default(),
            has_id_in_header: matches!(schema.id, SchemaId::Guid(_)),
        };
        let encoded = input.with_schema(visit, topic, part).await.ok()?;
        let original = match part {
            Part::Key => &content.key,
            _ => &content.value,
        };
        (original.as_ref() == Some(&encoded.data)).then_some(input)
    }

    /// The bytes of any encoding but `schema`. A key that is left blank as text is null, as most test records have none. An
    /// empty key is blank hexadecimal or Base64.
    pub(super) fn without_schema(&self, part: Part) -> Result<Option<Vec<u8>>> {
        let invalid = |fault: &str| Error::invalid(format!("The {} {fault}.", part.name()));
        let encoding = match &*self.encoding {
            "" | "text" | "schema" if part == Part::Key && self.text.is_empty() => "null",
            "" => "text",
            name @ ("short" | "int" | "long" | "float" | "double" | "uuid") => {
                let bytes = Reading::named(name).and_then(|it| it.encode(&self.text));
                let fault = || invalid("is not valid for the chosen encoding");
                return bytes.map(Some).ok_or_else(fault);
            }
            encoding => encoding,
        };
        // Such a key looks like the intended one, but has another partition, and compaction keeps both.
        if (part, encoding) == (Part::Key, "text")
            && let Some(fault) = hidden_end(&self.text)
        {
            return Err(invalid(&format!(
                "{fault}. Remove it, or enter the key as Hex if it belongs to the key"
            )));
        }
        input::decode(&self.text, encoding).map_err(|fault| invalid(&fault))
    }

    /// Converts the JSON with the chosen version of the subject.
    pub(super) async fn with_schema(
        &self,
        visit: &Visit,
        topic: &str,
        part: Part,
    ) -> Result<Encoded> {
        check_name("subject", &self.subject)?;
        let subject = match &*self.subject {
            "" => part.subject(topic),
            subject => subject.to_owned(),
        };
        let version = match &*self.version {
            "" => Version::Latest,
            text => Version::parse(text)
                .ok_or_else(|| Error::invalid("A version is a whole number from 1, or latest."))?,
        };
        let registry = visit.registry()?;
        registry.rights.check(Right::Read, &subject).await?;
        let schema = Codec::new(registry.client)
            .version(&subject, version)
            .await?;
        let message = Some(&*self.message).filter(|it| !it.is_empty());
        let place = match self.has_id_in_header {
            true => IdPlace::Header,
            false => IdPlace::Prefix,
        };
        let encoded = schema.encode(&self.text, message, place);
        encoded.map_err(|error| {
            Error::invalid(format!("The {} cannot be encoded. {error}", part.name()))
        })
    }
}
