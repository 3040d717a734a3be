//! The settings of a consumer, from its properties.

use ottla_client::{AutoOffsetReset, ConsumerConfig, Isolation};
use ottla_types::Saturate;

use super::{Number, Typed, invalid};
use crate::exception::Exception;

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
