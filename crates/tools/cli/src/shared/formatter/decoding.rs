//! Keys and values as JSON, through a schema registry or in a fixed format.

use std::pin::pin;

use futures_util::FutureExt as _;
use ottla_client::{ConsumedRecord, PartitionBatches, TopicPartition};
use ottla_config::Properties;
use ottla_operations::{
    records::Ahead,
    schemas::{
        Codec, Decoder, Decoding, Notation, Part, Reading, URL_PROPERTY, is_registry_property,
    },
};
use tokio::{runtime::Handle, task::block_in_place};

use super::deserializer::serialization;
use crate::{
    io::Sink,
    java::exception::Exception,
    shared::{
        console::{Ended, until_signal},
        registry,
    },
};

/// Confluent's deserializers. Each of them stands for all three formats.
const DESERIALIZERS: [&str; 3] = [
    "io.confluent.kafka.serializers.KafkaAvroDeserializer",
    "io.confluent.kafka.serializers.json.KafkaJsonSchemaDeserializer",
    "io.confluent.kafka.serializers.protobuf.KafkaProtobufDeserializer",
];

/// The class of the exception for a registry that cannot be asked.
const OUTAGE: &str = "java.io.IOException";

/// Whether a formatter has failed because of the registry. The record must then be neither skipped nor committed.
pub(crate) fn is_outage(exception: &Exception) -> bool {
    exception.class == OUTAGE
}

/// Whether a formatter property concerns only decoding, and not the layout of the text.
pub(super) fn is_decoding_property(key: &str) -> bool {
    is_registry_property(key) || matches!(key, "key.format" | "value.format" | "notation")
}

pub(super) fn is_schema_deserializer(class: &str) -> bool {
    DESERIALIZERS.contains(&class)
}

/// The way in which a formatter decodes keys and values.
#[derive(Debug)]
pub(crate) struct Decoders {
    codec: Option<Codec>,
    key: Reading,
    value: Reading,
    notation: Notation,
    /// The decoder for the topic of the last record.
    last: Option<Decoder>,
    values: Ahead<Decoding>,
}

impl Decoders {
    /// `None` unless the formatter's class or `properties` ask for decoding. The properties of the Kafka `client` never do.
    pub(super) fn of(
        properties: &Properties,
        client: &Properties,
        is_schema_formatter: bool,
        err: &Sink,
    ) -> Result<Option<Self>, Exception> {
        let default = match is_schema_formatter || properties.get(URL_PROPERTY).is_some() {
            true => Reading::Auto,
            false => Reading::Text,
        };
        let key = reading(Part::Key, properties, default)?;
        let value = reading(Part::Value, properties, default)?;
        let has = |reading| key == reading || value == reading;
        let mut registry = None;
        if has(Reading::Auto) || has(Reading::Schema) {
            registry = registry::connect(properties, client, err)?;
        } else {
            registry::refuse_unused(client, "--decode", err)?;
        }
        if registry.is_none() && (is_schema_formatter && has(Reading::Auto) || has(Reading::Schema))
        {
            let how = format!("the formatter property {URL_PROPERTY}=URL");
            return Err(registry::unnamed(&how));
        }
        let codec = registry.map(Codec::new);
        let is_used = key != Reading::Text || value != Reading::Text;
        let notation = match properties.get("notation") {
            Some(_) if codec.is_none() => {
                return Err(Exception::config(
                    "notation needs --decode and a schema registry.",
                ));
            }
            Some(name) => registry::notation_named(name).map_err(Exception::config)?,
            None => registry::notation(is_schema_formatter),
        };
        Ok(is_used.then_some(Self {
            codec,
            key,
            value,
            notation,
            last: None,
            values: Ahead::default(),
        }))
    }

    pub(super) fn decode_ahead(&mut self, fetched: &PartitionBatches, end: i64) {
        let decoder = self.decoder(&fetched.partition().topic);
        if decoder.decodes(Part::Value) {
            self.values = Ahead::values(fetched, end, decoder);
        }
    }

    fn decoder(&mut self, topic: &str) -> &Decoder {
        self.last.take_if(|it| it.topic() != topic);
        self.last.get_or_insert_with(|| {
            let decoder = Decoder::new(topic, self.codec.clone());
            decoder
                .reading(self.key, self.value)
                .notation(self.notation.clone())
        })
    }

    /// Decodes one part of a record. It blocks while a schema is fetched, and fails only for an [outage](is_outage).
    pub(super) fn decode(
        &mut self,
        part: Part,
        partition: &TopicPartition,
        consumed: &ConsumedRecord<'_>,
    ) -> Result<Decoding, Exception> {
        if part == Part::Value
            && let Some(decoding) = self.values.take(consumed.record.offset.0)
        {
            return Ok(decoding);
        }
        let decoder = self.decoder(&partition.topic);
        match wait(decoder.decode_view(part, &consumed.record)) {
            Some(Some(Err(error))) if error.is_outage() => {
                Err(Exception::new(OUTAGE, error.to_string()))
            }
            Some(decoding) => Ok(decoding),
            None => Err(Exception::new(
                OUTAGE,
                "The wait for the schema registry was interrupted.",
            )),
        }
    }
}

/// The error for a part of a record that cannot be decoded.
pub(super) fn undecodable(
    part: Part,
    partition: &TopicPartition,
    consumed: &ConsumedRecord<'_>,
    reason: impl std::fmt::Display,
) -> Exception {
    let (part, offset) = (part.name(), consumed.record.offset);
    serialization(format!(
        "The {part} at offset {offset} of {partition} cannot be decoded. {reason}"
    ))
}

fn reading(part: Part, properties: &Properties, default: Reading) -> Result<Reading, Exception> {
    let [format, deserializer] =
        ["format", "deserializer"].map(|it| format!("{}.{it}", part.name()));
    let class = properties.get(&deserializer).filter(|it| !it.is_empty());
    match (registry::reading(properties, &format, Reading::ALL)?, class) {
        (Some(_), Some(_)) => Err(Exception::config(format!(
            "{format} and {deserializer} exclude each other."
        ))),
        (None, Some(class)) if is_schema_deserializer(class) => Ok(Reading::Schema),
        (None, Some(_)) => Ok(Reading::Text),
        (reading, None) => Ok(reading.unwrap_or(default)),
    }
}

/// The result of `future`, or `None` after a signal. It needs the runtime of the console consumers, which has other threads.
fn wait<T>(future: impl Future<Output = T>) -> Option<T> {
    let mut future = pin!(future);
    let mut result = future.as_mut().now_or_never();
    if result.is_none() {
        let waiting = until_signal(async {
            result = Some(future.await);
            Ended::Done
        });
        block_in_place(|| Handle::current().block_on(waiting));
    }
    result
}
