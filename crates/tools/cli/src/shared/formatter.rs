//! The formatters that print records (`--formatter`).

mod coordinator;
mod decoding;
mod deserializer;
mod known;
mod template;

use std::io::Write as _;

use ottla_client::{ConsumedRecord, PartitionBatches};
use ottla_config::Properties;
use ottla_operations::{
    records::Record,
    schemas::{Decoded, Part},
};
use ottla_records::TimestampType;
use ottla_types::{TopicPartition, text::Escaped};

use crate::{
    args::options::{Parsed, shared::DECODING},
    io::{Io, Sink},
    java::exception::Exception,
    print::{
        log::{Level, log},
        output::Format,
    },
    properties::{given, keys::Owner},
};
use coordinator::Family;
pub(crate) use decoding::is_outage;
use decoding::{Decoders, is_decoding_property, is_schema_deserializer, undecodable};
use deserializer::Deserializer;
use template::Template;

const PACKAGE: &str = "org.apache.kafka.tools.consumer.";

/// The options that shape the text on standard output, and so exclude `--output json`.
const TEXT_OPTIONS: [&str; 5] = [
    "format",
    "formatter",
    "key-deserializer",
    "value-deserializer",
    "enable-systest-events",
];

/// The options with properties. `--output json` allows only the properties for decoding.
const PROPERTY_OPTIONS: [&str; 3] = ["formatter-config", "formatter-property", "property"];

/// Confluent's formatters. Each of them stands for all three formats.
const SCHEMA_FORMATTERS: [&str; 3] = [
    "io.confluent.kafka.formatter.AvroMessageFormatter",
    "io.confluent.kafka.formatter.json.JsonSchemaMessageFormatter",
    "io.confluent.kafka.formatter.protobuf.ProtobufMessageFormatter",
];

/// The kinds of formatters.
#[derive(Clone, Copy, Debug)]
enum Kind {
    Default,
    Schema,
    Coordinator(Family, &'static [i16]),
    NoOp,
}

/// The formatter classes in [`PACKAGE`].
const CLASSES: [(&str, Kind); 8] = [
    ("DefaultMessageFormatter", Kind::Default),
    ("LoggingMessageFormatter", Kind::Default),
    ("NoOpMessageFormatter", Kind::NoOp),
    (
        "OffsetsMessageFormatter",
        Kind::Coordinator(Family::Group, &[0, 1]),
    ),
    (
        "GroupMetadataMessageFormatter",
        Kind::Coordinator(Family::Group, &[2]),
    ),
    (
        "ShareGroupMessageFormatter",
        Kind::Coordinator(Family::Group, &[10, 11, 12, 13, 14, 15]),
    ),
    (
        "TransactionLogMessageFormatter",
        Kind::Coordinator(Family::Transaction, &[0]),
    ),
    (
        "group.share.ShareGroupStateMessageFormatter",
        Kind::Coordinator(Family::Share, &[0, 1]),
    ),
];

/// Prints records.
#[derive(Debug)]
pub(crate) enum Formatter {
    /// The parts of a record as text.
    Default(Box<DefaultFormatter>),
    /// The records of a coordinator's topic as JSON.
    Coordinator {
        family: Family,
        /// The record types that are printed.
        types: &'static [i16],
        /// The text after each record. Apache Kafka prints none.
        end: &'static str,
    },
    /// Each record as a line of JSON, as `ottla search` prints it.
    Json(Option<Box<Decoders>>),
    /// The fields that `--format` names.
    Template(Box<Template>),
    /// Nothing.
    NoOp,
}

impl Formatter {
    /// `client` has the properties of the Kafka client, which may name a schema registry.
    pub(crate) fn of(parsed: &Parsed, client: &Properties, io: &Io) -> Result<Self, Exception> {
        if Format::parse(parsed.value("output")?)? == Format::Json {
            return Self::decoders(parsed, "--output json", &TEXT_OPTIONS, client, io)
                .map(|it| Self::Json(it.map(Box::new)));
        }
        if let Some(text) = parsed.value("format")? {
            let decoders = Self::decoders(parsed, "--format", &TEXT_OPTIONS[1..], client, io)?;
            return Template::parse(text, decoders).map(|it| Self::Template(Box::new(it)));
        }
        let kind = kind_of(parsed.value("formatter")?.unwrap_or_default())?;
        let properties = Self::properties(parsed, client, &io.err)?;
        let decoders = match kind {
            Kind::Default | Kind::Schema => {
                Decoders::of(&properties, client, matches!(kind, Kind::Schema), &io.err)?
            }
            Kind::Coordinator(..) | Kind::NoOp => None,
        };
        if io.err.is_ottla() {
            known::require_effects(parsed, &properties, kind, decoders.is_some())?;
        }
        Ok(match kind {
            Kind::Default | Kind::Schema => Self::Default(Box::new(DefaultFormatter::of(
                &properties,
                decoders,
                &io.err,
            )?)),
            Kind::Coordinator(family, types) => {
                let end = if io.out.is_terminal() { "\n" } else { "" };
                Self::Coordinator { family, types, end }
            }
            Kind::NoOp => Self::NoOp,
        })
    }

    /// The decoders for an `option` that sets the layout itself, and so excludes the `others`.
    fn decoders(
        parsed: &Parsed,
        option: &str,
        others: &[&str],
        client: &Properties,
        io: &Io,
    ) -> Result<Option<Decoders>, Exception> {
        let refuse = |options: &[&str]| match options.iter().find(|it| parsed.has(it)) {
            Some(other) => Err(Exception::illegal_argument(format!(
                "{option} cannot be used with --{other}"
            ))),
            None => Ok(()),
        };
        refuse(others)?;
        let properties = Self::properties(parsed, client, &io.err)?;
        if !properties.iter().all(|(key, _)| is_decoding_property(key)) {
            refuse(&PROPERTY_OPTIONS)?;
        }
        Decoders::of(&properties, client, false, &io.err)
    }

    fn properties(
        parsed: &Parsed,
        client: &Properties,
        err: &Sink,
    ) -> Result<Properties, Exception> {
        const OWNER: Owner = Owner::Formatter;
        let mut arguments = parsed.values("property");
        arguments.extend(parsed.values("formatter-property"));
        let mut properties =
            given::read(OWNER, parsed.value("formatter-config")?, &arguments, err)?;
        given::check_places(OWNER, &properties, client)?;
        for (option, key) in [
            ("key-deserializer", "key.deserializer"),
            ("value-deserializer", "value.deserializer"),
        ] {
            if let Some(class) = parsed.value(option)?.filter(|class| !class.is_empty()) {
                given::check_option(OWNER, &properties, key, option, class, err)?;
                // In Apache Kafka's tool, a property on the command line takes precedence.
                if !given::is_typed(&properties, key) {
                    properties.set(key, class);
                }
            }
        }
        for (option, key) in DECODING.into_iter().chain([("notation", "notation")]) {
            if let Some(value) = parsed.value(option)? {
                given::set_option(OWNER, &mut properties, key, option, value, err)?;
            }
        }
        for part in ["key", "value"]
            .into_iter()
            .filter(|_| parsed.has("decode"))
        {
            let [format, class] = ["format", "deserializer"].map(|it| format!("{part}.{it}"));
            if properties.get(&format).is_none() && properties.get(&class).is_none() {
                properties.set(&format, "auto");
            }
        }
        Ok(properties)
    }

    /// Decodes the values before the offset `end` on all cores. The next records that are written must be those of `fetched`.
    pub(crate) fn decode_ahead(&mut self, fetched: &PartitionBatches, end: i64) {
        let decoders = match self {
            Self::Default(formatter) => formatter.decoders.as_mut().filter(|_| formatter.value),
            Self::Json(decoders) => decoders.as_deref_mut(),
            Self::Template(template) => template.value_decoders(),
            Self::Coordinator { .. } | Self::NoOp => None,
        };
        if let Some(decoders) = decoders {
            decoders.decode_ahead(fetched, end);
        }
    }

    /// Appends the record. `delivery` is its delivery count in a share group.
    pub(crate) fn write(
        &mut self,
        partition: &TopicPartition,
        consumed: &ConsumedRecord<'_>,
        delivery: Option<i16>,
        out: &mut Vec<u8>,
    ) -> Result<(), Exception> {
        match self {
            Self::Default(formatter) => formatter.write(partition, consumed, delivery, out),
            Self::Coordinator { family, types, end } => {
                if let Some(json) = coordinator::to_json(*family, types, &consumed.record)? {
                    push(out, format_args!("{json}{end}"));
                }
                Ok(())
            }
            Self::Json(decoders) => {
                let mut record = Record::from_view(
                    partition.partition.0,
                    &consumed.record,
                    consumed.timestamp_type,
                );
                if let Some(decoders) = decoders {
                    record.decoded_key = decoders.decode(Part::Key, partition, consumed)?;
                    record.decoded_value = decoders.decode(Part::Value, partition, consumed)?;
                }
                record.write_json_line(&partition.topic, out);
                Ok(())
            }
            Self::Template(template) => template.write(partition, consumed, out),
            Self::NoOp => Ok(()),
        }
    }
}

/// The formatter of a class name. For a class of an earlier release, the error names its successor.
fn kind_of(class: &str) -> Result<Kind, Exception> {
    if SCHEMA_FORMATTERS.contains(&class) {
        return Ok(Kind::Schema);
    }
    let name = class.strip_prefix(PACKAGE);
    if let Some((_, kind)) = CLASSES.iter().find(|(known, _)| Some(*known) == name) {
        return Ok(*kind);
    }
    let simple = match class.rsplit(['.', '$']).next() {
        // The shell has removed `$Formatter` from the name of a nested class.
        Some("GroupMetadataManager" | "OffsetManager") => Some("OffsetsMessageFormatter"),
        Some("TransactionLog") => Some("TransactionLogMessageFormatter"),
        simple => simple,
    };
    let is_kafkas = class.starts_with("kafka.") || class.starts_with("org.apache.kafka.");
    let successor = CLASSES
        .iter()
        .find(|(known, _)| is_kafkas && known.rsplit('.').next() == simple);
    let message = match successor {
        Some((new, _)) => {
            format!(
                "{class} does not exist in this release. Use --formatter {PACKAGE}{new} instead."
            )
        }
        None => class.to_owned(),
    };
    Err(Exception::class_not_found(&message))
}

/// Columns, joined by the key separator.
#[derive(Debug)]
pub(crate) struct DefaultFormatter {
    timestamp: bool,
    partition: bool,
    offset: bool,
    delivery: bool,
    epoch: bool,
    headers: bool,
    key: bool,
    value: bool,
    key_separator: Vec<u8>,
    line_separator: Vec<u8>,
    headers_separator: Vec<u8>,
    null_literal: Vec<u8>,
    key_deserializer: Option<Deserializer>,
    value_deserializer: Option<Deserializer>,
    headers_deserializer: Option<Deserializer>,
    decoders: Option<Decoders>,
    /// The text before the schema id of a key or value, if ids are printed.
    id_separator: Option<Vec<u8>>,
}

impl DefaultFormatter {
    fn of(
        properties: &Properties,
        decoders: Option<Decoders>,
        err: &Sink,
    ) -> Result<Self, Exception> {
        let is_set = |key: &str, default: bool| match properties.get(key) {
            Some(value) => value.trim().eq_ignore_ascii_case("true"),
            None => default,
        };
        let bytes = |key: &str, default: &str| {
            let value = properties.get(key).unwrap_or(default);
            value.as_bytes().to_vec()
        };
        let deserializer = |key: &str| {
            let class = properties.get(key).unwrap_or_default();
            let is_decoded = key != "headers.deserializer" && is_schema_deserializer(class);
            deserializer(key, if is_decoded { "" } else { class }, err)
        };
        Ok(Self {
            timestamp: is_set("print.timestamp", false),
            partition: is_set("print.partition", false),
            offset: is_set("print.offset", false),
            delivery: is_set("print.delivery", false),
            epoch: is_set("print.epoch", false),
            headers: is_set("print.headers", false),
            key: is_set("print.key", false),
            value: is_set("print.value", true),
            key_separator: bytes("key.separator", "\t"),
            line_separator: bytes("line.separator", "\n"),
            headers_separator: bytes("headers.separator", ","),
            null_literal: bytes("null.literal", "null"),
            key_deserializer: deserializer("key.deserializer")?,
            value_deserializer: deserializer("value.deserializer")?,
            headers_deserializer: deserializer("headers.deserializer")?,
            id_separator: (decoders.is_some() && is_set("print.schema.ids", false))
                .then(|| bytes("schema.id.separator", "\t")),
            decoders,
        })
    }

    fn write(
        &mut self,
        partition: &TopicPartition,
        consumed: &ConsumedRecord<'_>,
        delivery: Option<i16>,
        out: &mut Vec<u8>,
    ) -> Result<(), Exception> {
        let record = &consumed.record;
        // Decoding comes first, so that a failure leaves no part of a line.
        let key = self.decode(Part::Key, self.key, partition, consumed)?;
        let value = self.decode(Part::Value, self.value, partition, consumed)?;
        let mut first = true;
        if self.timestamp {
            self.separate(&mut first, out);
            let timestamp = record.timestamp;
            match consumed.timestamp_type {
                Some(TimestampType::CreateTime) => {
                    push(out, format_args!("CreateTime:{timestamp}"))
                }
                Some(TimestampType::LogAppendTime) => {
                    push(out, format_args!("LogAppendTime:{timestamp}"));
                }
                None => out.extend_from_slice(b"NO_TIMESTAMP"),
            }
        }
        if self.partition {
            self.separate(&mut first, out);
            push(out, format_args!("Partition:{}", partition.partition));
        }
        if self.offset {
            self.separate(&mut first, out);
            push(out, format_args!("Offset:{}", record.offset));
        }
        if self.delivery {
            self.separate(&mut first, out);
            match delivery {
                Some(count) => push(out, format_args!("Delivery:{count}")),
                None => out.extend_from_slice(b"Delivery:NOT_PRESENT"),
            }
        }
        if self.epoch {
            self.separate(&mut first, out);
            out.extend_from_slice(b"Epoch:NOT_PRESENT");
        }
        if self.headers {
            self.separate(&mut first, out);
            self.write_headers(consumed, out)?;
        }
        if self.key {
            self.separate(&mut first, out);
            self.write_part(key, self.key_deserializer, record.key, out)?;
        }
        if self.value {
            self.separate(&mut first, out);
            self.write_part(value, self.value_deserializer, record.value, out)?;
        }
        if !first {
            out.extend_from_slice(&self.line_separator);
        }
        Ok(())
    }

    fn decode(
        &mut self,
        part: Part,
        is_printed: bool,
        partition: &TopicPartition,
        consumed: &ConsumedRecord<'_>,
    ) -> Result<Option<Decoded>, Exception> {
        let Some(decoders) = self.decoders.as_mut().filter(|_| is_printed) else {
            return Ok(None);
        };
        let decoding = decoders.decode(part, partition, consumed)?.transpose();
        decoding.map_err(|error| undecodable(part, partition, consumed, error))
    }

    /// Appends a key or value, and its schema id if ids are printed.
    fn write_part(
        &self,
        decoded: Option<Decoded>,
        deserializer: Option<Deserializer>,
        bytes: Option<&[u8]>,
        out: &mut Vec<u8>,
    ) -> Result<(), Exception> {
        match &decoded {
            // The escapes are those of JSON.
            Some(decoded) => push(out, format_args!("{}", Escaped(&decoded.text))),
            None => self.write_bytes(deserializer, bytes, out)?,
        }
        if let Some(separator) = &self.id_separator {
            out.extend_from_slice(separator);
            match decoded.and_then(|it| it.schema) {
                Some(schema) => push(out, format_args!("{}", schema.id)),
                None => out.extend_from_slice(&self.null_literal),
            }
        }
        Ok(())
    }

    fn separate(&self, first: &mut bool, out: &mut Vec<u8>) {
        if !std::mem::replace(first, false) {
            out.extend_from_slice(&self.key_separator);
        }
    }

    fn write_headers(
        &self,
        consumed: &ConsumedRecord<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), Exception> {
        let mut headers = consumed.record.headers.peekable();
        if headers.peek().is_none() {
            out.extend_from_slice(b"NO_HEADERS");
        }
        while let Some(header) = headers.next() {
            out.extend_from_slice(ottla_wire::text(header.key).as_bytes());
            out.push(b':');
            self.write_bytes(self.headers_deserializer, header.value, out)?;
            if headers.peek().is_some() {
                out.extend_from_slice(&self.headers_separator);
            }
        }
        Ok(())
    }

    fn write_bytes(
        &self,
        deserializer: Option<Deserializer>,
        bytes: Option<&[u8]>,
        out: &mut Vec<u8>,
    ) -> Result<(), Exception> {
        let bytes = bytes.unwrap_or(&self.null_literal);
        match deserializer {
            Some(deserializer) => out.extend_from_slice(&deserializer.text(bytes)?),
            None => out.extend_from_slice(bytes),
        }
        Ok(())
    }
}

/// The deserializer of a class name. For an unknown class, an error is logged and the bytes are printed
/// unchanged.
fn deserializer(key: &str, class: &str, err: &Sink) -> Result<Option<Deserializer>, Exception> {
    let known = Deserializer::named(class);
    let raw = class == "org.apache.kafka.common.serialization.ByteArrayDeserializer";
    if known.is_none() && !raw && !class.is_empty() {
        if err.is_ottla() {
            let reason = format_args!(
                "names the class {}, which is not available. Use --key-format or --value-format.",
                Escaped(class)
            );
            return Err(given::refusal(Owner::Formatter, key, reason));
        }
        let logger = format!("{PACKAGE}DefaultMessageFormatter");
        let text = format!("Unable to instantiate a deserializer from {class}");
        log(err, Level::Error, text, &logger);
        if !err.is_plain() {
            err.line(Exception::new("java.lang.ClassNotFoundException", class));
        }
    }
    Ok(known)
}

/// Writing to memory cannot fail.
fn push(out: &mut Vec<u8>, text: std::fmt::Arguments<'_>) {
    drop(out.write_fmt(text));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classes_of_earlier_releases_name_their_successors() {
        let error = |class| kind_of(class).expect_err(class).text().to_owned();
        for (old, new) in [
            (
                "kafka.coordinator.group.GroupMetadataManager$OffsetsMessageFormatter",
                "Offsets",
            ),
            ("kafka.coordinator.group.GroupMetadataManager", "Offsets"),
            (
                "kafka.coordinator.group.GroupMetadataManager$GroupMetadataMessageFormatter",
                "GroupMetadata",
            ),
            (
                "kafka.coordinator.transaction.TransactionLog$TransactionLogMessageFormatter",
                "TransactionLog",
            ),
            ("kafka.tools.DefaultMessageFormatter", "Default"),
        ] {
            let advice = format!("Use --formatter {PACKAGE}{new}MessageFormatter instead.");
            assert!(error(old).ends_with(&advice), "{}", error(old));
        }
        let foreign = "com.example.DefaultMessageFormatter";
        assert_eq!(error(foreign), foreign);
    }
}
