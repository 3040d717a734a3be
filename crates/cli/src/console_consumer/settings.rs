//! The consumer's configuration, from defaults, file and options.

use std::{
    hash::{BuildHasher, RandomState},
    time::Duration,
};

use ottla_client::{Connector, ConsumerConfig, OffsetSpec};
use ottla_config::Properties;
use ottla_types::Saturate;

use super::options::USAGE;
use crate::{
    Sink,
    exception::Exception,
    options::{ParseError, Parsed},
    properties::{
        Typed, Unusable, client_config,
        consumer::consumer_config,
        load, pairs, resolve,
        support::{self, Client},
    },
};

/// Where one partition is started.
#[derive(Clone, Copy, Debug)]
pub(super) enum Start {
    At(i64),
    Spec(OffsetSpec),
}

/// The topics or partitions that are read.
#[derive(Clone, Debug)]
pub(super) enum Topics {
    Named(String),
    Matching(String),
    Partition(String, i32, Start),
}

pub(super) struct Settings {
    pub(super) topics: Topics,
    pub(super) timeout: Option<Duration>,
    pub(super) client: Connector,
    properties: Properties,
}

impl Settings {
    /// The settings that the options ask for. The error is the exit code, after an error message was printed.
    pub(super) fn of(parsed: &Parsed, err: &Sink) -> Result<Self, i32> {
        let topics = topics(parsed, err)?;
        let timeout = parsed
            .number("timeout-ms")
            .map_err(|error| uncaught(err, &conversion(&error)))?
            .and_then(|millis| u64::try_from(millis).ok())
            .map(Duration::from_millis);
        let properties = properties(parsed, err)?;
        support::check(Client::Consumer, &properties, err)
            .map_err(|exception| super::unknown_error(err, &exception))?;
        let bootstrap = parsed
            .value("bootstrap-server")
            .map_err(|error| uncaught(err, &conversion(&error)))?
            .or_else(|| properties.get("bootstrap.servers"))
            .unwrap_or_default();
        let client_id = properties.get("client.id").unwrap_or_default();
        let group = properties.get("group.id").unwrap_or_default();
        let role = format!("Consumer clientId={client_id}, groupId={group}");
        let client = match client_config(&properties, bootstrap, role, client_id, err) {
            Err(Unusable::Addresses(_)) => {
                Err(Exception::kafka("Failed to construct kafka consumer"))
            }
            config => config.map_err(Exception::from),
        };
        let client = client.map_err(|exception| super::unknown_error(err, &exception))?;
        Ok(Self {
            topics,
            timeout,
            client,
            properties,
        })
    }

    /// Whether the tool points to the newer group protocol.
    pub(super) fn shows_hint(&self) -> bool {
        let newer = self
            .properties
            .get("group.protocol")
            .is_some_and(|protocol| protocol.eq_ignore_ascii_case("consumer"));
        !newer && !matches!(self.topics, Topics::Partition(..))
    }

    pub(super) fn consumer_config(&self) -> Result<ConsumerConfig, Exception> {
        consumer_config(Typed(&self.properties))
    }
}

fn conversion(error: &ParseError) -> Exception {
    Exception::new(error.class(), error.to_string())
}

/// Prints an exception as Java does when nothing catches it, and returns the exit code.
fn uncaught(err: &Sink, exception: &Exception) -> i32 {
    err.line(format_args!("Exception in thread \"main\" {exception}"));
    1
}

fn topics(parsed: &Parsed, err: &Sink) -> Result<Topics, i32> {
    let value = |name: &str| {
        parsed
            .value(name)
            .map_err(|error| uncaught(err, &conversion(&error)))
    };
    if let Some(pattern) = value("include")? {
        return Ok(Topics::Matching(pattern.to_owned()));
    }
    let topic = value("topic")?.unwrap_or_default().to_owned();
    let partition = parsed
        .number("partition")
        .map_err(|error| uncaught(err, &conversion(&error)))?;
    let Some(partition) = partition else {
        return Ok(Topics::Named(topic));
    };
    let start = match value("offset")? {
        Some(text) if parsed.has("offset") => offset(text, err)?,
        _ if parsed.has("from-beginning") => Start::Spec(OffsetSpec::Earliest),
        _ => Start::Spec(OffsetSpec::Latest),
    };
    Ok(Topics::Partition(topic, partition.saturate(), start))
}

fn offset(text: &str, err: &Sink) -> Result<Start, i32> {
    match text.to_lowercase().as_str() {
        "earliest" => Ok(Start::Spec(OffsetSpec::Earliest)),
        "latest" => Ok(Start::Spec(OffsetSpec::Latest)),
        number => number
            .parse()
            .ok()
            .filter(|offset| *offset >= 0)
            .map(Start::At)
            .ok_or_else(|| {
                let message = format!(
                    "The provided offset value '{text}' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long."
                );
                USAGE.refuse(err, message)
            }),
    }
}

fn properties(parsed: &Parsed, err: &Sink) -> Result<Properties, i32> {
    let fail = |exception: Exception| uncaught(err, &exception);
    let mut file = None;
    for option in ["consumer.config", "command-config"] {
        let given = parsed
            .value(option)
            .map_err(|error| fail(conversion(&error)))?;
        file = given.or(file);
    }
    let mut properties = match file {
        Some(path) => load(path).map_err(fail)?,
        None => Properties::default(),
    };
    let file_group = properties.get("group.id").map(str::to_owned);
    let mut given = parsed.values("consumer-property");
    given.extend(parsed.values("command-property"));
    let given = pairs(&given).map_err(fail)?;
    for (key, value) in given.iter() {
        properties.set(key, value);
    }
    let mut properties = resolve(properties).map_err(fail)?;
    let given_group = given
        .get("group.id")
        .and_then(|_| properties.get("group.id"))
        .map(str::to_owned);
    set_reset(parsed, &mut properties, err)?;
    let isolation = parsed
        .value("isolation-level")
        .map_err(|error| fail(conversion(&error)))?;
    if let Some(level) = isolation.filter(|_| parsed.has("isolation-level")) {
        properties.set("isolation.level", level);
    }
    let option_group = parsed
        .value("group")
        .map_err(|error| fail(conversion(&error)))?;
    let groups = [option_group, given_group.as_deref(), file_group.as_deref()];
    set_group(groups, &mut properties, err)?;
    if properties.get("client.id").is_none() {
        properties.set("client.id", "console-consumer");
    }
    Ok(properties)
}

fn set_reset(parsed: &Parsed, properties: &mut Properties, err: &Sink) -> Result<(), i32> {
    let from_beginning = parsed.has("from-beginning");
    match properties.get("auto.offset.reset") {
        Some(reset) if from_beginning && reset != "earliest" => {
            err.line(format_args!(
                "Can't simultaneously specify --from-beginning and 'auto.offset.reset={reset}', please remove one option"
            ));
            Err(1)
        }
        Some(_) => Ok(()),
        None => {
            let reset = if from_beginning { "earliest" } else { "latest" };
            properties.set("auto.offset.reset", reset);
            Ok(())
        }
    }
}

/// Sets the group, which can be given in three ways that must agree. Without one, a random group is used and
/// no offsets are committed.
fn set_group(
    groups: [Option<&str>; 3],
    properties: &mut Properties,
    err: &Sink,
) -> Result<(), i32> {
    let mut distinct: Vec<&str> = Vec::new();
    for group in groups.into_iter().flatten() {
        if !distinct.contains(&group) {
            distinct.push(group);
        }
    }
    if distinct.len() > 1 {
        let quoted: Vec<_> = distinct.iter().map(|group| format!("'{group}'")).collect();
        let message = format!(
            "The group ids provided in different places (directly using '--group', via '--consumer-property', or via '--consumer.config') do not match. Detected group ids: {}",
            quoted.join(", ")
        );
        return Err(USAGE.refuse(err, message));
    }
    if let Some(group) = distinct.first() {
        properties.set("group.id", *group);
        return Ok(());
    }
    let number = RandomState::new().hash_one(0u8) % 100_000;
    properties.set("group.id", format!("console-consumer-{number}"));
    if properties.get("enable.auto.commit").is_none() {
        properties.set("enable.auto.commit", "false");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use ottla_client::Isolation;

    use super::*;
    use crate::Io;

    fn settings(options: &str, err: &Sink) -> Result<Settings, i32> {
        let line = format!("--bootstrap-server 127.0.0.1:1 --group g {options}");
        let arguments: Vec<_> = line.split_whitespace().map(String::from).collect();
        Settings::of(&USAGE.parse(&arguments).expect("valid"), err)
    }

    #[test]
    fn every_consumer_property_is_read_or_reported() {
        support::tests::assert_no_key_is_dropped(|property, err| {
            let settings = settings(&format!("--command-property {property}"), err);
            format!("{:?}", settings.map(|it| (it.consumer_config(), it.client)))
        });
    }

    #[test]
    fn a_property_overrides_the_default_of_an_option_but_not_its_value() {
        let (io, _) = Io::captured(b"");
        let isolation = |option| {
            let options = format!("--command-property isolation.level=read_committed {option}");
            settings(&options, &io.err)
                .expect("valid")
                .consumer_config()
                .expect("valid")
                .isolation
        };
        assert_eq!(isolation(""), Isolation::ReadCommitted);
        assert_eq!(
            isolation("--isolation-level read_uncommitted"),
            Isolation::ReadUncommitted
        );
    }
}
