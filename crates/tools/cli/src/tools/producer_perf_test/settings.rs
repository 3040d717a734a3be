//! The settings of a run, from the options and the properties.

use std::hash::{BuildHasher, RandomState};

use ottla_config::Properties;
use ottla_types::{Saturate, Uuid};

use super::payload::{Keys, Payloads};
use crate::{
    args::argparse::Matches,
    io::Io,
    java::exception::Exception,
    properties::{given, keys::Owner, producer::ProducerSettings, resolve},
    shared::perf::{random::SplitMix, throttle::Throttle},
};

const DEFAULT_TRANSACTION_MS: i64 = 3000;

pub(super) struct Settings {
    pub(super) topic: String,
    pub(super) records: u64,
    /// The number of records before the steady state, if there is one.
    pub(super) warmup: Option<u64>,
    pub(super) payloads: Payloads,
    pub(super) keys: Keys,
    /// The generator of both values and keys.
    pub(super) random: SplitMix,
    pub(super) throttle: Throttle,
    pub(super) interval_ms: u64,
    /// The duration of each transaction, if the producer is transactional.
    pub(super) transaction_ms: Option<u64>,
    pub(super) prints_metrics: bool,
    pub(super) producer: ProducerSettings,
}

/// The first mistake in the values or the combination of the options.
pub(super) fn mistake(matches: &Matches) -> Option<String> {
    let positive = |name: &str| {
        let is_wrong = matches.long(name).is_some_and(|number| number <= 0);
        is_wrong.then(|| format!("{name} should be greater than zero."))
    };
    let exclusive = |new: &str, old: &str| {
        let is_wrong = matches.has(new) && matches.has(old);
        is_wrong.then(|| format!("{new} and {old} cannot be specified together."))
    };
    let sources = [
        "--bootstrap-server",
        "--command-property",
        "--producer-props",
        "--producer.config",
        "--command-config",
    ];
    let mistakes = [
        positive("--num-records"),
        (matches.long("--warmup-records") >= matches.long("--num-records")).then(|| {
            "The value for --warmup-records must be strictly fewer than the number of records in the test, --num-records.".to_owned()
        }),
        positive("--record-size"),
        (!sources.iter().any(|name| matches.has(name))).then(|| {
            "At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or --command-config must be specified.".to_owned()
        }),
        exclusive("--command-property", "--producer-props"),
        exclusive("--command-config", "--producer.config"),
        positive("--transaction-duration-ms"),
        positive("--reporting-interval"),
        positive("--record-key-range"),
        match (matches.value("--key-distribution") == Some("none"), matches.has("--record-key-range")) {
            (false, false) => Some("--record-key-range is required when --key-distribution is 'range' or 'random'.".to_owned()),
            (true, true) => Some("--key-distribution must be 'range' or 'random' when --record-key-range is specified.".to_owned()),
            _ => None,
        },
    ];
    mistakes.into_iter().flatten().next()
}

impl Settings {
    pub(super) fn of(matches: &Matches, io: &Io) -> Result<Self, Exception> {
        let number = |name: &str| -> u64 { matches.long(name).unwrap_or_default().saturate() };
        let payloads = Payloads::of(matches, &io.out)?;
        let properties = properties(matches, io)?;
        let duration = matches.long("--transaction-duration-ms");
        let duration = duration.unwrap_or(DEFAULT_TRANSACTION_MS);
        Ok(Self {
            topic: matches.value("--topic").unwrap_or_default().to_owned(),
            records: number("--num-records"),
            warmup: Some(number("--warmup-records")).filter(|records| *records > 0),
            payloads,
            keys: Keys::of(matches),
            random: SplitMix::new(matches.long("--random-seed").unwrap_or_default()),
            throttle: Throttle {
                rate: matches.double("--throughput").unwrap_or(-1.0),
            },
            interval_ms: number("--reporting-interval"),
            transaction_ms: properties
                .get("transactional.id")
                .map(|_| duration.saturate()),
            prints_metrics: matches.has("--print-metrics"),
            producer: ProducerSettings::allowing_transactions(&properties, &io.err)?,
        })
    }
}

fn properties(matches: &Matches, io: &Io) -> Result<Properties, Exception> {
    let choose = |old: &'static str, new: &'static str| {
        if !matches.has(old) {
            return new;
        }
        io.out.line(format_args!(
            "Option {old} has been deprecated and will be removed in a future version. Use {new} instead."
        ));
        old
    };
    let pairs = matches.values(choose("--producer-props", "--command-property"));
    let file = matches.value(choose("--producer.config", "--command-config"));
    let mut arguments = Vec::new();
    for argument in pairs {
        let (key, value) = pair(argument)?;
        arguments.push(format!("{key}={value}"));
    }
    let arguments = Vec::from_iter(arguments.iter().map(String::as_str));
    let mut properties = given::read(Owner::Client, file, &arguments, &io.err)?;
    for (key, option) in [
        ("bootstrap.servers", "bootstrap-server"),
        ("transactional.id", "transactional-id"),
    ] {
        if let Some(value) = matches.value(&format!("--{option}")) {
            given::set_option(Owner::Client, &mut properties, key, option, value, &io.err)?;
        }
    }
    if matches.has("--transaction-duration-ms") && properties.get("transactional.id").is_none() {
        let id = format!("performance-producer-{}", random_id());
        properties.set("transactional.id", id);
    }
    if properties.get("client.id").is_none() {
        properties.set("client.id", "perf-producer-client");
    }
    resolve(properties)
}

/// Splits `key=value`. As in Apache Kafka, the value can neither be empty nor contain `=`.
fn pair(argument: &str) -> Result<(&str, &str), Exception> {
    let shown = match argument.trim_end_matches('=').split_once('=') {
        Some((key, value)) if !value.contains('=') => return Ok((key, value)),
        Some((key, _)) if key.starts_with("sasl.") || key.starts_with("ssl.") => {
            &format!("{key}=[hidden]")
        }
        _ => argument,
    };
    let message = format!("Invalid property: {shown}");
    Err(Exception::illegal_argument(message))
}

fn random_id() -> Uuid {
    loop {
        let entropy = [(); 16].map(|()| RandomState::new().hash_one(0u8).to_le_bytes()[0]);
        if let Some(id) = Uuid::from_entropy(entropy) {
            return id;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_malformed_property_is_refused_without_its_secret() {
        assert_eq!(pair("acks=1"), Ok(("acks", "1")));
        let error = |argument| pair(argument).expect_err(argument).text().to_owned();
        assert_eq!(error("acks="), "Invalid property: acks=");
        assert_eq!(error("a=b=c"), "Invalid property: a=b=c");
        assert_eq!(
            error("sasl.jaas.config=M required password=secret;"),
            "Invalid property: sasl.jaas.config=[hidden]"
        );
    }
}
