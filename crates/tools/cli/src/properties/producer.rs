//! The settings of a producer, from its properties.

use std::time::Duration;

use ottla_client::{Acks, Connector, ErrorCode, Producer, ProducerConfig, TransactionConfig};
use ottla_config::Properties;
use ottla_records::Compression;
use ottla_types::Saturate;

use super::{
    Number, Typed,
    creation::{self, CREATE_PRODUCER},
    support::{self, Client},
};
use crate::{io::Sink, java::exception::Exception};

/// The settings from which a producer is created.
#[derive(Debug)]
pub(crate) struct ProducerSettings {
    pub(crate) client: Connector,
    pub(crate) client_id: String,
    pub(crate) config: ProducerConfig,
    transactions: Option<TransactionConfig>,
}

impl ProducerSettings {
    /// Reads the properties, except those of transactions. The caller reports those without an effect.
    pub(crate) fn of(properties: &Properties, err: &Sink) -> Result<Self, Exception> {
        let config = producer_config(Typed(properties))?;
        let client_id = properties.get("client.id").unwrap_or("producer-1");
        let mut role = format!("Producer clientId={client_id}");
        if let Some(id) = properties.get("transactional.id") {
            role = format!("{role}, transactionalId={id}");
        }
        Ok(Self {
            client: creation::connector(properties, role, client_id, CREATE_PRODUCER, err)?,
            client_id: client_id.to_owned(),
            config,
            transactions: None,
        })
    }

    /// Reads all properties, and reports those without an effect.
    pub(crate) fn allowing_transactions(
        properties: &Properties,
        err: &Sink,
    ) -> Result<Self, Exception> {
        let mut settings = Self::of(properties, err)?;
        let Some(id) = properties.get("transactional.id") else {
            support::check(Client::Producer, properties, err)?;
            return Ok(settings);
        };
        let timeout = Typed(properties).millis("transaction.timeout.ms", Number::Int)?;
        let mut transactions = TransactionConfig::new(id);
        transactions.timeout = timeout.unwrap_or(transactions.timeout);
        settings.transactions = Some(transactions);
        let keys = ["transactional.id", "transaction.timeout.ms"];
        support::check_all(&[Client::Producer], &keys, properties, err)?;
        Ok(settings)
    }

    /// Creates the producer, and initializes its transactions if it has any.
    pub(crate) async fn open(&self) -> Result<Producer, Exception> {
        let (client, config) = (self.client.clone(), self.config.clone());
        let Some(transactions) = self.transactions.clone() else {
            return Ok(Producer::new(client, config));
        };
        let producer = Producer::transactional(client, config, transactions)?;
        match producer
            .init_transactions()
            .await
            .map_err(|error| error.cause)
        {
            Ok(()) => Ok(producer),
            Err(error) if error.code() == Some(ErrorCode::INVALID_TRANSACTION_TIMEOUT) => {
                Err(Exception::kafka(format!(
                    "Unexpected error in InitProducerIdResponse; {error}"
                )))
            }
            Err(error) => Err(error.into()),
        }
    }
}

fn producer_config(typed: Typed<'_>) -> Result<ProducerConfig, Exception> {
    let mut config = ProducerConfig::default();
    let size = |key: &str, kind: Number, least: i64| -> Result<Option<usize>, Exception> {
        Ok(typed.number(key, kind, least)?.map(Saturate::saturate))
    };
    if let Some(bytes) = size("batch.size", Number::Int, 0)? {
        config.batch_size = bytes;
    }
    let acks = typed
        .choice("acks", &["all", "-1", "0", "1"])?
        .unwrap_or("all");
    config.acks = match acks {
        "0" => Acks::None,
        "1" => Acks::Leader,
        _ => Acks::All,
    };
    let codecs = Compression::ALL.map(Compression::name);
    let codec = typed.choice("compression.type", &codecs)?.unwrap_or("none");
    config.compression = Compression::ALL
        .into_iter()
        .find(|known| known.name() == codec)
        .unwrap_or_default();
    for name in ["gzip", "lz4", "zstd"] {
        let level = typed.number(
            &format!("compression.{name}.level"),
            Number::Int,
            i32::MIN.into(),
        )?;
        if name == codec {
            config.compression_level = level.map(Saturate::saturate);
        }
    }
    if let Some(linger) = typed.millis("linger.ms", Number::Long)? {
        config.linger = linger;
    }
    if let Some(limit) = typed.millis("max.block.ms", Number::Long)? {
        config.max_block = limit;
    }
    if let Some(bytes) = size("buffer.memory", Number::Long, 0)? {
        config.buffer_memory = bytes;
    }
    if let Some(bytes) = size("max.request.size", Number::Int, 0)? {
        config.max_request_size = bytes;
    }
    if let Some(count) = size("max.in.flight.requests.per.connection", Number::Int, 1)? {
        config.max_in_flight = count;
    }
    if let Some(retries) = typed.number("retries", Number::Int, 0)? {
        config.retries = retries.saturate();
    }
    let request = typed.millis("request.timeout.ms", Number::Int)?;
    let delivery = typed.millis("delivery.timeout.ms", Number::Int)?;
    config.delivery_timeout = delivery_timeout(&config, request, delivery)?;
    config.ignore_keys = typed.boolean("partitioner.ignore.keys")?.unwrap_or(false);
    config.idempotent = idempotence(typed, &config)?;
    Ok(config)
}

fn delivery_timeout(
    config: &ProducerConfig,
    request: Option<Duration>,
    delivery: Option<Duration>,
) -> Result<Duration, Exception> {
    let least = config.linger + request.unwrap_or(Duration::from_secs(30));
    match delivery {
        Some(limit) if limit < least => Err(Exception::config(
            "delivery.timeout.ms should be equal to or larger than linger.ms + request.timeout.ms",
        )),
        Some(limit) => Ok(limit),
        None => Ok(config.delivery_timeout.max(least)),
    }
}

/// Whether the producer is idempotent: by default it is, unless another setting contradicts that.
fn idempotence(typed: Typed<'_>, config: &ProducerConfig) -> Result<bool, Exception> {
    let wanted = typed.boolean("enable.idempotence")?;
    let reasons = [
        (
            config.retries == 0,
            "Must set retries to non-zero when using the idempotent producer.",
        ),
        (
            config.acks != Acks::All,
            "Must set acks to all in order to use the idempotent producer. Otherwise we cannot guarantee idempotence.",
        ),
        (
            config.max_in_flight > 5,
            &format!(
                "To use the idempotent producer, max.in.flight.requests.per.connection must be set to at most 5. Current value is {}.",
                config.max_in_flight
            ),
        ),
    ];
    let against = reasons.iter().find(|(holds, _)| *holds);
    match (wanted, against) {
        (Some(true), Some((_, reason))) => Err(Exception::config(*reason)),
        (Some(wanted), _) => Ok(wanted),
        (None, against) => Ok(against.is_none()),
    }
}
