//! Converts the text of keys and values to Avro, JSON Schema, Protobuf or a number, as the reader's properties say.

use std::{borrow::Cow, sync::Arc};

use ottla_config::Properties;
use ottla_operations::schemas::{
    Codec, Format, IdPlace, LoadedSchema, Notation, Part, Reading, URL_PROPERTY,
};
use ottla_types::text::Quoted;

use super::schema::SchemaChoice;
use crate::{io::Sink, java::exception::Exception, properties::given::is_on, shared::registry};

/// The formats that can be written.
const FORMATS: [Reading; 9] = [
    Reading::Text,
    Reading::Hex,
    Reading::Schema,
    Reading::Short,
    Reading::Int,
    Reading::Long,
    Reading::Float,
    Reading::Double,
    Reading::Uuid,
];

/// The serializers in `org.apache.kafka.common.serialization` that Confluent's readers take in place of a schema.
const SERIALIZERS: [(&str, Reading); 6] = [
    ("StringSerializer", Reading::Text),
    ("ShortSerializer", Reading::Short),
    ("IntegerSerializer", Reading::Int),
    ("LongSerializer", Reading::Long),
    ("FloatSerializer", Reading::Float),
    ("DoubleSerializer", Reading::Double),
];

/// The choices for keys and values, before their schemas are fetched.
#[derive(Debug)]
pub(super) struct Encoding {
    key: Choice,
    value: Choice,
}

#[derive(Debug)]
enum Choice {
    Plain(Reading),
    Schema(Box<SchemaChoice>, Codec),
}

/// The conversion of keys or values.
#[derive(Debug)]
pub(super) enum Encoder {
    Plain(Reading),
    Schema {
        schema: Arc<LoadedSchema>,
        message: Option<String>,
        place: IdPlace,
        notation: Notation,
    },
}

/// A key or value, and the value of its id header.
#[derive(Debug, Default)]
pub(super) struct Bytes<'a> {
    pub(super) data: Option<Cow<'a, [u8]>>,
    pub(super) header: Option<Vec<u8>>,
}

impl Encoding {
    /// `format` is that of the reader's class. The properties of the Kafka `client` alone never turn on encoding. `has_key`
    /// says that the command line gives the key.
    pub(super) fn of(
        properties: &Properties,
        format: Option<Format>,
        has_key: bool,
        client: &Properties,
        err: &Sink,
    ) -> Result<Self, Exception> {
        let has_registry = format.is_some() || properties.get(URL_PROPERTY).is_some();
        let key = reading(Part::Key, properties, has_registry)?;
        let value = reading(Part::Value, properties, has_registry)?;
        if key != Reading::Text && !has_key && !is_on(properties, "parse.key") {
            return Err(Exception::config(
                "A schema or format for keys needs parse.key=true.",
            ));
        }
        let mut codec = None;
        if key == Reading::Schema || value == Reading::Schema {
            codec = registry::connect(properties, client, err)?.map(Codec::new);
        } else {
            registry::refuse_unused(client, "--value-format schema", err)?;
        }
        let choice = |part, reading| match reading {
            Reading::Schema => {
                let how = format!("the reader property {URL_PROPERTY}=URL");
                let codec = codec.clone().ok_or_else(|| registry::unnamed(&how))?;
                let schema = SchemaChoice::of(part, properties, format)?;
                Ok::<_, Exception>(Choice::Schema(Box::new(schema), codec))
            }
            _ => Ok(Choice::Plain(reading)),
        };
        Ok(Self {
            key: choice(Part::Key, key)?,
            value: choice(Part::Value, value)?,
        })
    }

    pub(super) fn has_schema(&self) -> bool {
        [&self.key, &self.value]
            .iter()
            .any(|it| matches!(it, Choice::Schema(..)))
    }

    /// The encoders of keys and values. Their schemas are registered or fetched.
    pub(super) async fn load(self, topic: &str) -> Result<[Encoder; 2], Exception> {
        let load = async |choice| match choice {
            Choice::Plain(reading) => Ok(Encoder::Plain(reading)),
            Choice::Schema(schema, codec) => schema.load(&codec, topic).await,
        };
        Ok([load(self.key).await?, load(self.value).await?])
    }
}

fn reading(part: Part, properties: &Properties, has_registry: bool) -> Result<Reading, Exception> {
    let key = format!("{}.format", part.name());
    let mut given = registry::reading(properties, &key, &FORMATS)?;
    if given.is_none() && has_registry {
        given = serializer(part, properties)?;
    }
    match (given, SchemaChoice::first_property(part, properties)) {
        (None | Some(Reading::Schema), Some(_)) => Ok(Reading::Schema),
        (Some(reading), Some(other)) => Err(Exception::config(format!(
            "{other} cannot be used with the format {}.",
            reading.name()
        ))),
        (Some(reading), None) => Ok(reading),
        (None, None) if has_registry && part == Part::Value => Ok(Reading::Schema),
        (None, None) => Ok(Reading::Text),
    }
}

fn serializer(part: Part, properties: &Properties) -> Result<Option<Reading>, Exception> {
    let key = format!("{}.serializer", part.name());
    let reading = |class: &str| {
        let name = (class.trim()).strip_prefix("org.apache.kafka.common.serialization.");
        let known = SERIALIZERS.iter().find(|(known, _)| Some(*known) == name);
        known.map(|(_, reading)| *reading).ok_or_else(|| {
            let part = part.name();
            Exception::config(format!(
                "{key}={class} is not supported. Use {part}.format."
            ))
        })
    };
    properties.get(&key).map(reading).transpose()
}

impl Encoder {
    pub(super) const fn has_schema(&self) -> bool {
        matches!(self, Self::Schema { .. })
    }

    /// The bytes of `text`. The error is a sentence.
    pub(super) fn encode<'a>(&self, text: Option<&'a str>) -> Result<Bytes<'a>, String> {
        let Some(text) = text else {
            return Ok(Bytes::default());
        };
        let (data, header) = match self {
            Self::Plain(Reading::Text) => (text.as_bytes().into(), None),
            Self::Plain(reading) => {
                let invalid = || format!("{} is no valid {}.", Quoted(text), reading.name());
                (reading.encode(text).ok_or_else(invalid)?.into(), None)
            }
            Self::Schema {
                schema,
                message,
                place,
                notation,
            } => {
                let encoded = schema.encode_from(text, notation, message.as_deref(), *place);
                let encoded = encoded.map_err(|error| error.to_string())?;
                (encoded.data.into(), encoded.header)
            }
        };
        Ok(Bytes {
            data: Some(data),
            header,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{io::Io, properties::pairs};

    fn encoding(given: &str, client: &str) -> Result<Encoding, Exception> {
        let properties = |line: &str| pairs(&Vec::from_iter(line.split_whitespace()));
        let (io, _) = Io::captured(b"");
        Encoding::of(
            &properties(given),
            None,
            false,
            &properties(client),
            &io.err,
        )
    }

    #[test]
    fn a_registry_in_the_client_properties_does_not_turn_on_encoding() {
        let encoding = encoding("", "schema.registry.url=http://registry.invalid");
        let value = encoding.expect("valid").value;
        assert!(matches!(value, Choice::Plain(Reading::Text)));
    }

    #[test]
    fn properties_that_would_have_no_effect_are_refused() {
        for (given, reason) in [
            ("key.schema.id=1", "needs parse.key=true"),
            ("value.format=auto", "must be one of: text, hex"),
            ("value.format=int value.schema.id=1", "with the format int"),
            ("value.schema.id=1 value.schema=1", "exclude each other"),
            ("value.schema.id=x", "Not a number"),
            ("value.schema.id=1 value.refs=[]", "needs value.schema"),
            ("value.schema=1 value.refs={", "value.refs"),
            ("value.schema=1 value.rule.set={}", "not supported"),
            ("value.schema=1 value.schema.type=xml", "expected avro"),
            (
                "value.schema.id.serializer=Other",
                "HeaderSchemaIdSerializer",
            ),
            (
                "value.subject.name.strategy=RecordNameStrategy",
                "needs value.schema",
            ),
        ] {
            let error = encoding(given, "schema.registry.url=http://registry.invalid");
            let error = error.expect_err(given);
            assert!(error.text().contains(reason), "{given}: {error}");
        }
    }
}
