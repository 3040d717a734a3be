//! The settings of a consumer, from its properties.

use std::hash::{BuildHasher, RandomState};

use ottla_client::{
    Assignor, AutoOffsetReset, Connector, Consumer, ConsumerConfig, GroupProtocol, Isolation,
};
use ottla_config::Properties;
use ottla_types::Saturate;

use super::{
    Number, Typed,
    creation::{self, CREATE_CONSUMER},
    invalid, support,
};
use crate::{
    io::Sink,
    java::exception::Exception,
    print::log::{Level, log},
};

const STRATEGY: &str = "partition.assignment.strategy";

/// The settings from which a consumer is created.
#[derive(Debug)]
pub(crate) struct ConsumerSettings {
    pub(crate) client: Connector,
    pub(crate) client_id: String,
    pub(crate) config: ConsumerConfig,
    protocol: GroupProtocol,
    /// The client returns whole fetches, so a tool has to apply this limit itself.
    pub(crate) max_poll_records: usize,
}

impl ConsumerSettings {
    /// Reads the properties. The caller reports those without an effect.
    pub(crate) fn of(properties: &Properties, err: &Sink) -> Result<Self, Exception> {
        Self::read(properties, true, err)
    }

    /// Like [`Self::of`], but the properties of the other group protocol are ignored, since a shared file may hold them.
    pub(crate) fn lenient(properties: &Properties, err: &Sink) -> Result<Self, Exception> {
        Self::read(properties, false, err)
    }

    fn read(properties: &Properties, is_strict: bool, err: &Sink) -> Result<Self, Exception> {
        let typed = Typed(properties);
        let config = consumer_config(typed)?;
        let max_poll_records = max_poll_records(typed)?;
        let protocol = protocol(typed, is_strict, err)?;
        let client_id = client_id(properties);
        let instance = config.group_instance_id.as_ref();
        let instance = instance.map(|id| format!("instanceId={id}, "));
        let role = format!(
            "Consumer {}clientId={client_id}, groupId={}",
            instance.unwrap_or_default(),
            config.group_id.as_deref().unwrap_or("null")
        );
        let client = creation::connector(properties, role, &client_id, CREATE_CONSUMER, err)?;
        if config.heartbeat_interval >= config.session_timeout {
            let cause = "heartbeat.interval.ms must be lower than session.timeout.ms";
            if is_strict || err.is_ottla() {
                return Err(creation::wrap(
                    CREATE_CONSUMER,
                    Exception::config(cause),
                    err,
                ));
            }
            log(
                err,
                Level::Warn,
                cause,
                "org.apache.kafka.clients.consumer.ConsumerConfig",
            );
        }
        Ok(Self {
            client,
            client_id,
            config,
            protocol,
            max_poll_records,
        })
    }

    pub(crate) fn open(&self) -> Result<Consumer, Exception> {
        let (client, config) = (self.client.clone(), self.config.clone());
        Ok(Consumer::with_protocol(
            client,
            config,
            self.protocol.clone(),
        )?)
    }
}

/// A group id such as `prefix-12345`.
pub(crate) fn random_group(prefix: &str) -> String {
    format!("{prefix}-{}", RandomState::new().hash_one(0u8) % 100_000)
}

/// `client.id`, or the id that Apache Kafka gives to the first consumer of a process.
pub(super) fn client_id(properties: &Properties) -> String {
    if let Some(id) = properties.get("client.id").filter(|id| !id.is_empty()) {
        return id.to_owned();
    }
    let group = properties.get("group.id").unwrap_or("null");
    let instance = properties.get("group.instance.id").unwrap_or("1");
    format!("consumer-{group}-{instance}")
}

pub(super) fn max_poll_records(typed: Typed<'_>) -> Result<usize, Exception> {
    let records = typed.number("max.poll.records", Number::Int, 1)?;
    Ok(records.map_or(500, Saturate::saturate))
}

fn protocol(typed: Typed<'_>, is_strict: bool, err: &Sink) -> Result<GroupProtocol, Exception> {
    let given = typed.text("group.protocol").unwrap_or("classic");
    let name = given.to_uppercase();
    let of_the_other: &[&str] = match name.as_str() {
        "CLASSIC" => &["group.remote.assignor"],
        "CONSUMER" => &[STRATEGY, "heartbeat.interval.ms", "session.timeout.ms"],
        _ => {
            let why = "String must be one of (case insensitive): CONSUMER, CLASSIC";
            return Err(invalid("group.protocol", given, why));
        }
    };
    let value = |key: &str| typed.text(key).filter(|value| !value.is_empty());
    let mut refused = [
        of_the_other,
        &["share.acknowledgement.mode", "share.acquire.mode"],
    ]
    .concat();
    refused.retain(|key| value(key).is_some());
    if is_strict && !refused.is_empty() {
        let keys = refused.join(", ");
        let message = format!("{keys} cannot be set when group.protocol={name}");
        return Err(Exception::config(message));
    }
    for key in refused {
        let reason = format_args!("group.protocol={name} does not use it");
        support::ignore(typed.0, key, reason, err)?;
    }
    if name == "CONSUMER" {
        let assignor = value("group.remote.assignor").map(str::to_owned);
        return Ok(GroupProtocol::Consumer(assignor));
    }
    Ok(match value(STRATEGY).map(assignors) {
        Some(Ok(assignors)) => GroupProtocol::Classic(assignors),
        Some(Err(_)) => {
            let reason = format_args!("only {ASSIGNORS} are available");
            support::ignore(typed.0, STRATEGY, reason, err)?;
            GroupProtocol::default()
        }
        None => GroupProtocol::default(),
    })
}

const ASSIGNORS: &str = "Kafka's RangeAssignor, RoundRobinAssignor and CooperativeStickyAssignor";

/// The assignors of a list of Java classes. The error is the first class that is not implemented.
fn assignors(classes: &str) -> Result<Vec<Assignor>, &str> {
    let assignor = |class| match str::strip_prefix(class, "org.apache.kafka.clients.consumer.") {
        Some("RangeAssignor") => Ok(Assignor::Range),
        Some("RoundRobinAssignor") => Ok(Assignor::RoundRobin),
        Some("CooperativeStickyAssignor") => Ok(Assignor::CooperativeSticky),
        _ => Err(class),
    };
    classes.split(',').map(str::trim).map(assignor).collect()
}

/// Refuses a list of Java classes unless all are assignors that the client implements.
pub(crate) fn require_assignors(classes: &str, err: &Sink) -> Result<(), Exception> {
    assignors(classes).map(drop).map_err(|class| {
        let cause = Exception::config(format!("{class} is not available. Use one of {ASSIGNORS}."));
        match class {
            "org.apache.kafka.clients.consumer.StickyAssignor" => cause,
            _ => creation::wrap(CREATE_CONSUMER, cause, err),
        }
    })
}

pub(crate) fn consumer_config(typed: Typed<'_>) -> Result<ConsumerConfig, Exception> {
    let mut config = ConsumerConfig {
        group_id: typed.text("group.id").map(str::to_owned),
        group_instance_id: typed.text("group.instance.id").map(str::to_owned),
        rack: typed.text("client.rack").unwrap_or_default().to_owned(),
        auto_offset_reset: reset(typed.text("auto.offset.reset").unwrap_or("latest"))?,
        ..ConsumerConfig::default()
    };
    let isolation = typed.choice("isolation.level", &["read_committed", "read_uncommitted"])?;
    config.isolation = match isolation {
        Some("read_committed") => Isolation::ReadCommitted,
        _ => Isolation::ReadUncommitted,
    };
    let interval = typed.millis("auto.commit.interval.ms", Number::Int)?;
    if let Some(interval) = interval {
        config.auto_commit = Some(interval);
    }
    if typed.boolean("enable.auto.commit")? == Some(false) {
        config.auto_commit = None;
    }
    let durations = [
        (&mut config.session_timeout, "session.timeout.ms"),
        (&mut config.heartbeat_interval, "heartbeat.interval.ms"),
        (&mut config.max_poll_interval, "max.poll.interval.ms"),
        (&mut config.fetch_max_wait, "fetch.max.wait.ms"),
    ];
    for (field, key) in durations {
        if let Some(value) = typed.millis(key, Number::Int)? {
            *field = value;
        }
    }
    let sizes = [
        (&mut config.fetch_min_bytes, "fetch.min.bytes"),
        (&mut config.fetch_max_bytes, "fetch.max.bytes"),
        (
            &mut config.max_partition_fetch_bytes,
            "max.partition.fetch.bytes",
        ),
    ];
    for (field, key) in sizes {
        if let Some(value) = typed.number(key, Number::Int, 0)? {
            *field = value.saturate();
        }
    }
    let flags = [
        (&mut config.check_crcs, "check.crcs"),
        (&mut config.allow_auto_create, "allow.auto.create.topics"),
        (&mut config.exclude_internal, "exclude.internal.topics"),
    ];
    for (field, key) in flags {
        if let Some(value) = typed.boolean(key)? {
            *field = value;
        }
    }
    Ok(config)
}

fn reset(text: &str) -> Result<AutoOffsetReset, Exception> {
    match text {
        "earliest" => Ok(AutoOffsetReset::Earliest),
        "latest" => Ok(AutoOffsetReset::Latest),
        "none" => Ok(AutoOffsetReset::None),
        _ if text.starts_with("by_duration:") => Err(Exception::config(
            "auto.offset.reset=by_duration is not supported. Use earliest, latest or none.",
        )),
        _ => Err(invalid(
            "auto.offset.reset",
            text,
            &format!(
                "Invalid value `{text}` for configuration auto.offset.reset. The value must be either 'earliest', 'latest', 'none' or of the format 'by_duration:<PnDTnHnMn.nS.>'."
            ),
        )),
    }
}
