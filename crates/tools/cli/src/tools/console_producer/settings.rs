//! The producer's configuration, from defaults, file and options.

use ottla_client::{Connector, ProducerConfig};
use ottla_config::Properties;
use ottla_types::{Saturate, delivery::Timing, text::Quoted};

use super::Mistake;
use crate::{
    args::options::Parsed,
    io::Sink,
    java::exception::Exception,
    properties::{
        given,
        keys::Owner,
        producer::ProducerSettings,
        resolve,
        support::{self, Client},
    },
    shared::{new_topic::Destination, selection::time_of},
};

/// The meaning of a line of input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Input {
    /// Text, since `--input` is not given.
    Unspecified,
    Text,
    Json {
        keeps_partitions: bool,
    },
}

pub(super) struct Settings {
    pub(super) input: Input,
    pub(super) topic: String,
    pub(super) creates_topic: bool,
    pub(super) sync: bool,
    /// Whether the user has set `batch.size`.
    pub(super) has_batch_size: bool,
    /// The parts that the command line gives all records.
    pub(super) key: Option<String>,
    pub(super) headers: Vec<(String, String)>,
    pub(super) partition: Option<i32>,
    pub(super) timestamp: Option<i64>,
    pub(super) timing: Timing,
    /// Whether the only record is a cancellation.
    pub(super) cancels: bool,
    pub(super) client: Connector,
    pub(super) producer: ProducerConfig,
    pub(super) properties: Properties,
}

/// Options that set a property. A given option takes precedence over the property, and its default holds if
/// the property is not set.
const OPTIONS: [(&str, &str, bool); 10] = [
    ("timeout", "linger.ms", true),
    ("request-required-acks", "acks", false),
    ("request-timeout-ms", "request.timeout.ms", true),
    ("message-send-max-retries", "retries", true),
    ("retry-backoff-ms", "retry.backoff.ms", true),
    ("max-memory-bytes", "buffer.memory", true),
    ("batch-size", "batch.size", true),
    ("max-partition-memory-bytes", "batch.size", true),
    ("metadata-expiry-ms", "metadata.max.age.ms", true),
    ("max-block-ms", "max.block.ms", true),
];

impl Settings {
    pub(super) fn of(parsed: &Parsed, err: &Sink) -> Result<Self, Mistake> {
        let bootstrap = parsed.value("bootstrap-server")?.unwrap_or_default();
        let typed = typed_properties(parsed, err)?;
        let has_batch_size = typed.get("batch.size").is_some()
            || parsed.count(&["batch-size", "max-partition-memory-bytes"]) > 0;
        let mut properties = with_options(&typed, parsed, err)?;
        let (key, option) = ("bootstrap.servers", "bootstrap-server");
        support::set_from_option(&mut properties, key, option, bootstrap, err)?;
        let ProducerSettings { client, config, .. } = ProducerSettings::of(&properties, err)?;
        Ok(Self {
            input: match parsed.value("input")? {
                Some("json") => Input::Json {
                    keeps_partitions: parsed.has("keep-partitions"),
                },
                Some(_) => Input::Text,
                None => Input::Unspecified,
            },
            topic: parsed.value("topic")?.unwrap_or_default().to_owned(),
            creates_topic: parsed.has("create-topic"),
            sync: parsed.has("sync"),
            has_batch_size,
            key: parsed.value("key")?.map(str::to_owned),
            headers: (parsed.values("header").into_iter().map(header)).collect::<Result<_, _>>()?,
            partition: partition(parsed)?,
            timestamp: time_of(parsed, "timestamp")?,
            timing: timing(parsed)?,
            cancels: parsed.has("cancel"),
            client,
            producer: config,
            properties,
        })
    }

    pub(super) fn destination(&self) -> Destination<'_> {
        Destination {
            topic: &self.topic,
            may_create: self.creates_topic,
            client: &self.client,
            patience: self.producer.max_block,
        }
    }
}

fn header(text: &str) -> Result<(String, String), Exception> {
    match text.split_once([':', '=']) {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err(Exception::illegal_argument(format!(
            "--header needs NAME:VALUE, not {}.",
            Quoted(text)
        ))),
    }
}

fn timing(parsed: &Parsed) -> Result<Timing, Exception> {
    let id = parsed.value("deliver-id")?.or(parsed.value("cancel")?);
    Timing::parse(parsed.value("deliver-in")?, parsed.value("deliver-at")?, id)
        .map_err(|mistake| Exception::illegal_argument(mistake.to_string()))
}

fn partition(parsed: &Parsed) -> Result<Option<i32>, Exception> {
    match parsed.number("partition")? {
        Some(..0) => Err(Exception::illegal_argument(
            "--partition must be at least 0.",
        )),
        index => Ok(index.map(Saturate::saturate)),
    }
}

fn typed_properties(parsed: &Parsed, err: &Sink) -> Result<Properties, Mistake> {
    let mut file = None;
    for option in ["producer.config", "command-config"] {
        file = parsed.value(option)?.or(file);
    }
    let arguments = [
        parsed.values("producer-property"),
        parsed.values("command-property"),
    ]
    .concat();
    Ok(resolve(given::read(Owner::Client, file, &arguments, err)?)?)
}

const REQUEST_TIMEOUT: &str = "request.timeout.ms";
/// The timeout of Apache Kafka's tool. A slow link cannot carry the batches of a large load within it.
const MIN_REQUEST_MS: u64 = 1500;
/// The default of all other clients.
const MAX_REQUEST_MS: u64 = 30_000;

fn with_options(typed: &Properties, parsed: &Parsed, err: &Sink) -> Result<Properties, Mistake> {
    let mut properties = typed.clone();
    let (key, option) = ("compression.type", "compression-codec");
    // In Apache Kafka's tool, even the default of the option replaces the property.
    if parsed.has(option) || !err.is_ottla() {
        support::set_from_option(&mut properties, key, option, &codec(parsed)?, err)?;
    }
    if parsed.number("socket-buffer-size")?.is_some() && parsed.has("socket-buffer-size") {
        support::ignore_buffer_size(err);
    }
    if properties.get("client.id").is_none() {
        properties.set("client.id", "console-producer");
    }
    if err.is_ottla()
        && !parsed.has("request-timeout-ms")
        && properties.get(REQUEST_TIMEOUT).is_none()
    {
        let delivery = properties
            .get("delivery.timeout.ms")
            .and_then(|it| it.trim().parse::<u64>().ok());
        let millis = delivery
            .map_or(u64::MAX, |it| it / 4)
            .clamp(MIN_REQUEST_MS, MAX_REQUEST_MS);
        properties.set(REQUEST_TIMEOUT, millis.to_string());
    }
    for (option, key, is_number) in OPTIONS {
        // Apache Kafka's three retries are over long before a broker has restarted.
        let keeps_default = key == "retries" && err.is_ottla();
        if !parsed.has(option) && (keeps_default || properties.get(key).is_some()) {
            continue;
        }
        let value = if is_number {
            parsed.number(option)?.map(|number| number.to_string())
        } else {
            parsed.value(option)?.map(str::to_owned)
        };
        if let Some(value) = value {
            given::check_option(Owner::Client, typed, key, option, &value, err)?;
            properties.set(key, value);
        }
    }
    support::check(Client::Producer, &properties, err)?;
    Ok(properties)
}

/// The compression that the options select; `--compression-codec` without a value means gzip.
fn codec(parsed: &Parsed) -> Result<String, Mistake> {
    let codec = match parsed.value("compression-codec")? {
        Some(codec) => codec,
        None if parsed.has("compression-codec") => "gzip",
        None => "none",
    };
    Ok(codec.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::console_producer::USAGE;

    #[test]
    fn every_producer_property_is_read_or_refused() {
        support::tests::assert_no_key_is_dropped(|property, err| {
            let arguments = [
                "--bootstrap-server",
                "127.0.0.1:1",
                "--command-property",
                property,
            ];
            let parsed = USAGE.parse(&arguments.map(String::from)).expect("valid");
            format!(
                "{:?}",
                Settings::of(&parsed, err)
                    .ok()
                    .map(|it| (it.client, it.producer))
            )
        });
    }
}
