//! The consumer's configuration, from defaults, file and options.

use std::time::Duration;

use ottla_client::OffsetSpec;
use ottla_config::Properties;
use ottla_types::Saturate;

use super::{options::USAGE, selected::Selection};
use crate::{
    args::options::{ParseError, Parsed},
    io::{Io, Sink},
    java::exception::Exception,
    print::report,
    properties::{
        consumer::{ConsumerSettings, random_group},
        given,
        keys::Owner,
        support::{self, Client},
    },
    shared::{console, new_topic, selection::Offset},
};

/// The topics or partitions that are read.
#[derive(Clone, Debug)]
pub(super) enum Topics {
    Named(String),
    Matching(String),
    Partition(String, i32, Offset),
    Selected(Selection),
}

impl Topics {
    /// The topic, unless a pattern selects them.
    pub(super) fn name(&self) -> Option<&str> {
        match self {
            Self::Named(name) | Self::Partition(name, ..) => Some(name),
            Self::Selected(selection) => Some(&selection.topic),
            Self::Matching(_) => None,
        }
    }
}

pub(super) struct Settings {
    pub(super) topics: Topics,
    pub(super) timeout: Option<Duration>,
    pub(super) properties: Properties,
    /// Whether the user has named a group. Otherwise the properties have a random one.
    pub(super) has_group: bool,
    /// Whether the consumer starts at the end only because that is the default.
    pub(super) starts_by_default: bool,
}

impl Settings {
    /// The settings that the options ask for. The error is the exit code, after an error message was printed.
    pub(super) fn of(parsed: &Parsed, io: &Io) -> Result<Self, i32> {
        let topics = topics(parsed, io)?;
        let timeout = console::settings::timeout(parsed);
        let timeout = timeout.map_err(|exception| report::uncaught(io, &exception))?;
        let mut properties = console::settings::properties(&USAGE, parsed, "consumer.config", io)?;
        let has_group = properties.get("group.id").is_some();
        if has_group && matches!(topics, Topics::Selected(_)) {
            let text = "A group reads all partitions from its own offsets, so --since, --until, --last, --offset and --partitions cannot be used with it.";
            report::on_terminal(
                &io.err,
                text,
                Some("Leave out the group, or move it with `ottla groups reset`."),
            );
            return Err(1);
        }
        let starts = [
            "from-beginning",
            "until-end",
            "offset",
            "since",
            "until",
            "last",
        ];
        let starts_by_default =
            parsed.count(&starts) == 0 && properties.get("auto.offset.reset").is_none();
        // If a selected start has been deleted meanwhile, the next records are the first ones.
        if matches!(topics, Topics::Selected(_)) && properties.get("auto.offset.reset").is_none() {
            properties.set("auto.offset.reset", "earliest");
        }
        Ok(Self {
            topics,
            timeout,
            has_group,
            starts_by_default,
            properties: with_defaults(properties, parsed, io)?,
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

    /// The settings of the client. Properties without an effect are reported.
    pub(super) fn consumer(&self, err: &Sink) -> Result<ConsumerSettings, Exception> {
        let settings = ConsumerSettings::lenient(&self.properties, err)?;
        support::check(Client::Consumer, &self.properties, err)?;
        Ok(settings)
    }
}

fn topics(parsed: &Parsed, io: &Io) -> Result<Topics, i32> {
    let selection = Selection::of(parsed, &io.err);
    if let Some(selection) = selection.map_err(|it| USAGE.refuse(&io.err, it.text()))? {
        return Ok(Topics::Selected(selection));
    }
    let uncaught = |error: ParseError| report::uncaught(io, &error.into());
    let value = |name: &str| parsed.value(name).map_err(uncaught);
    if let Some(pattern) = value("include")? {
        return Ok(Topics::Matching(pattern.to_owned()));
    }
    let topic = value("topic")?.unwrap_or_default().to_owned();
    let partition = parsed.number("partition").map_err(uncaught)?;
    let Some(partition) = partition else {
        return Ok(Topics::Named(topic));
    };
    let start = match value("offset")? {
        Some(text) if parsed.has("offset") => offset(text, &io.err)?,
        _ if parsed.has("from-beginning") || parsed.has("until-end") => {
            Offset::Spec(OffsetSpec::Earliest)
        }
        _ => Offset::Spec(OffsetSpec::Latest),
    };
    Ok(Topics::Partition(topic, partition.saturate(), start))
}

fn offset(text: &str, err: &Sink) -> Result<Offset, i32> {
    Offset::parse(text).map_err(|_| {
        let message = format!(
            "The provided offset value '{text}' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long."
        );
        USAGE.refuse(err, message)
    })
}

fn with_defaults(mut properties: Properties, parsed: &Parsed, io: &Io) -> Result<Properties, i32> {
    set_reset(parsed, &mut properties, &io.err)?;
    let (key, option) = ("isolation.level", "isolation-level");
    let isolation = parsed.value(option);
    let isolation = isolation.map_err(|error| report::uncaught(io, &error.into()))?;
    if let Some(level) = isolation.filter(|_| parsed.has(option) || properties.get(key).is_none()) {
        given::set_option(Owner::Client, &mut properties, key, option, level, &io.err)
            .map_err(|exception| report::uncaught(io, &exception))?;
    }
    // A random group commits no offsets.
    if properties.get("group.id").is_none() {
        properties.set("group.id", random_group("console-consumer"));
        if properties.get("enable.auto.commit").is_none() {
            properties.set("enable.auto.commit", "false");
        }
    }
    new_topic::forbid_creation(&mut properties, &io.err);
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
        Some(reset)
            if reset.trim() == "latest" && parsed.has("until-end") && !parsed.has("partition") =>
        {
            report::on_terminal(
                err,
                "--until-end cannot be used with auto.offset.reset=latest, which skips the existing records.",
                Some("Add --command-property auto.offset.reset=earliest."),
            );
            Err(1)
        }
        Some(_) => Ok(()),
        None => {
            let is_earliest = from_beginning || parsed.has("until-end");
            let reset = if is_earliest { "earliest" } else { "latest" };
            properties.set("auto.offset.reset", reset);
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::Isolation;

    use super::*;

    fn settings(options: &str, err: &Sink) -> Option<ConsumerSettings> {
        let line = format!("--bootstrap-server 127.0.0.1:1 --group g {options}");
        let arguments: Vec<_> = line.split_whitespace().map(String::from).collect();
        let (mut io, _) = Io::captured(b"");
        io.err = err.clone();
        let settings = Settings::of(&USAGE.parse(&arguments).expect("valid"), &io);
        settings.ok()?.consumer(err).ok()
    }

    #[test]
    fn every_consumer_property_is_read_or_refused() {
        support::tests::assert_no_key_is_dropped(|property, err| {
            let settings = settings(&format!("--command-property {property}"), err);
            format!("{settings:?}")
        });
    }

    #[test]
    fn a_property_overrides_the_default_of_an_option_but_not_its_value() {
        let (io, _) = Io::captured(b"");
        let isolation = |options: &str| settings(options, &io.err).expect("valid").config.isolation;
        let property = "--command-property isolation.level=read_uncommitted";
        assert_eq!(isolation(""), Isolation::ReadCommitted);
        assert_eq!(isolation(property), Isolation::ReadUncommitted);
        assert_eq!(
            isolation(&format!("{property} --isolation-level read_committed")),
            Isolation::ReadCommitted
        );
    }
}
