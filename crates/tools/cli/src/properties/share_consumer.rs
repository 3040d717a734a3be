//! The settings of a share consumer, from its properties.

use ottla_client::{
    Acknowledged, AcknowledgementMode, AcquireMode, Connector, ShareConsumerConfig,
};
use ottla_config::Properties;
use ottla_types::Saturate;

use super::{
    Number, Typed,
    consumer::{client_id, max_poll_records},
    creation::{self, CREATE_SHARE_CONSUMER},
    invalid,
};
use crate::{
    io::Sink,
    java::exception::Exception,
    print::log::{Level, log},
};

/// The properties of a consumer that a share consumer refuses.
const REFUSED: [&str; 10] = [
    "auto.offset.reset",
    "enable.auto.commit",
    "group.instance.id",
    "isolation.level",
    "partition.assignment.strategy",
    "interceptor.classes",
    "session.timeout.ms",
    "heartbeat.interval.ms",
    "group.protocol",
    "group.remote.assignor",
];

/// The settings from which a share consumer is created.
#[derive(Debug)]
pub(crate) struct ShareSettings {
    pub(crate) client: Connector,
    pub(crate) config: ShareConsumerConfig,
}

impl ShareSettings {
    /// Reads the properties. The caller reports those without an effect.
    pub(crate) fn of(properties: &Properties, err: &Sink) -> Result<Self, Exception> {
        let mut refused = REFUSED.to_vec();
        refused.retain(|key| properties.get(key).is_some());
        if !refused.is_empty() {
            let keys = refused.join(", ");
            let message = format!("{keys} cannot be set when using a share group.");
            return Err(Exception::config(message));
        }
        let config = config(Typed(properties))?;
        let id = client_id(properties);
        let role = format!("ShareConsumer clientId={id}, groupId={}", config.group_id);
        let client = creation::connector(properties, role, &id, CREATE_SHARE_CONSUMER, err)?;
        Ok(Self { client, config })
    }
}

fn config(typed: Typed<'_>) -> Result<ShareConsumerConfig, Exception> {
    let mut config = ShareConsumerConfig::new(typed.text("group.id").unwrap_or_default());
    let neither = |key: &str, first: &str, second: &str| {
        let value = typed.text(key).unwrap_or_default();
        let why = format!(
            "Invalid value `{value}` for configuration {key}. The value must either be '{first}' or '{second}'."
        );
        Err(invalid(key, value, &why))
    };
    let key = "share.acknowledgement.mode";
    config.acknowledgement = match typed.text(key) {
        None | Some("implicit") => AcknowledgementMode::Implicit,
        Some("explicit") => AcknowledgementMode::Explicit,
        Some(_) => return neither(key, "implicit", "explicit"),
    };
    let key = "share.acquire.mode";
    config.acquire_mode = match typed.text(key).map(str::to_lowercase).as_deref() {
        None | Some("batch_optimized") => AcquireMode::BatchOptimized,
        Some("record_limit") => AcquireMode::RecordLimit,
        Some(_) => return neither(key, "batch_optimized", "record_limit"),
    };
    config.max_poll_records = max_poll_records(typed)?.saturate();
    config.rack = typed.text("client.rack").unwrap_or_default().to_owned();
    for (field, key) in [
        (&mut config.max_poll_interval, "max.poll.interval.ms"),
        (&mut config.fetch_max_wait, "fetch.max.wait.ms"),
    ] {
        *field = typed.millis(key, Number::Int)?.unwrap_or(*field);
    }
    for (field, key) in [
        (&mut config.fetch_min_bytes, "fetch.min.bytes"),
        (&mut config.fetch_max_bytes, "fetch.max.bytes"),
    ] {
        let bytes = typed.number(key, Number::Int, 0)?;
        *field = bytes.map_or(*field, Saturate::saturate);
    }
    for (field, key) in [
        (&mut config.check_crcs, "check.crcs"),
        (&mut config.allow_auto_create, "allow.auto.create.topics"),
    ] {
        *field = typed.boolean(key)?.unwrap_or(*field);
    }
    Ok(config)
}

/// Logs a warning for each of the `results` that is a failure.
pub(crate) fn log_failures(results: &[Acknowledged], err: &Sink) {
    for acknowledged in results {
        if let Err(error) = &acknowledged.result {
            err.note_failure();
            let text = format_args!(
                "Acknowledging records of {} failed, so they may be delivered again: {error}",
                acknowledged.partition
            );
            let logger = "org.apache.kafka.clients.consumer.internals.ShareConsumerImpl";
            log(err, Level::Warn, text, logger);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::properties::{
        pairs,
        support::{self, Client},
    };

    #[test]
    fn every_share_consumer_property_is_read_or_refused() {
        support::tests::assert_no_key_is_dropped(|property, err| {
            let properties = pairs(&["bootstrap.servers=127.0.0.1:1", property]);
            let checked = support::check(Client::ShareConsumer, &properties, err);
            let settings = ShareSettings::of(&properties, err);
            let settings = settings.map(|it| (it.client, it.config.rack, it.config.group_id));
            format!("{checked:?} {settings:?}")
        });
    }
}
