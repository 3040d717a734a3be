//! Properties of a client, from files and the command line, as typed values.

pub(crate) mod consumer;
mod creation;
pub(crate) mod given;
pub(crate) mod keys;
pub(crate) mod producer;
pub(crate) mod share_consumer;
pub(crate) mod support;

use std::{fs, time::Duration};

use ottla_client::{ClientConfig, Connector, Notices};
use ottla_config::Properties;
use ottla_types::Saturate;

use crate::{
    io::Sink,
    java::{
        exception::Exception,
        remedies::{self, NAME_BROKERS},
    },
    print::log::notices,
};

/// Reads properties without checking their keys, with `config.providers` resolved and values trimmed.
pub(crate) fn load(path: &str) -> Result<Properties, Exception> {
    resolve(load_verbatim(path)?)
}

/// Resolves the references to `config.providers`, and trims the values.
pub(crate) fn resolve(properties: Properties) -> Result<Properties, Exception> {
    Ok(properties.resolve_with(&variables(), &ottla_login::System::from_environment())?)
}

/// The environment variables of the process that are text. As in Java, `KAFKA_` variables count even if they are not.
pub(crate) fn variables() -> Vec<(String, String)> {
    std::env::vars_os()
        .filter_map(|(name, value)| {
            let name = name.into_string().ok()?;
            let counts = name.starts_with("KAFKA_") || value.to_str().is_some();
            counts.then(|| (name, value.to_string_lossy().into_owned()))
        })
        .collect()
}

/// Reads properties whose trailing blanks matter, such as the separators of a formatter.
pub(crate) fn load_verbatim(path: &str) -> Result<Properties, Exception> {
    // As in Java, an empty path means the working directory.
    let place = if path.is_empty() { "." } else { path };
    let bytes = fs::read(place).map_err(|error| Exception::of_file(path, &error))?;
    Properties::decode(&bytes).map_err(|error| Exception::illegal_argument(error.to_string()))
}

/// The properties of `key=value` arguments, without any check.
#[cfg(test)]
pub(crate) fn pairs(arguments: &[&str]) -> Properties {
    Properties::from_pairs(arguments.iter().filter_map(|it| it.split_once('=')))
}

/// Typed access with the errors of Apache's configuration parser.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Typed<'a>(pub(crate) &'a Properties);

impl<'a> Typed<'a> {
    /// The text of a key.
    pub(crate) fn text(&self, key: &str) -> Option<&'a str> {
        self.0.get(key)
    }

    /// A number of type `kind` that is at least `least`.
    pub(crate) fn number(
        &self,
        key: &str,
        kind: Number,
        least: i64,
    ) -> Result<Option<i64>, Exception> {
        let Some(text) = self.0.get(key) else {
            return Ok(None);
        };
        let (min, max, name) = match kind {
            Number::Int => (i64::from(i32::MIN), i64::from(i32::MAX), "INT"),
            Number::Long => (i64::MIN, i64::MAX, "LONG"),
        };
        let no_number = || {
            let error = invalid(key, text, &format!("Not a number of type {name}"));
            remedies::of_number(key)
                .into_iter()
                .fold(error, Exception::with_remedy)
        };
        match text.trim().parse::<i64>() {
            Ok(number) if number < min || number > max => Err(no_number()),
            Ok(number) if number < least => Err(invalid(
                key,
                text,
                &format!("Value must be at least {least}"),
            )),
            Ok(number) => Ok(Some(number)),
            Err(_) => Err(no_number()),
        }
    }

    /// Milliseconds, at least 0.
    pub(crate) fn millis(&self, key: &str, kind: Number) -> Result<Option<Duration>, Exception> {
        let number = self.number(key, kind, 0)?;
        Ok(number.map(|millis| Duration::from_millis(millis.saturate())))
    }

    /// `true` or `false`.
    pub(crate) fn boolean(&self, key: &str) -> Result<Option<bool>, Exception> {
        let Some(text) = self.0.get(key) else {
            return Ok(None);
        };
        match text.trim().to_lowercase().as_str() {
            "true" => Ok(Some(true)),
            "false" => Ok(Some(false)),
            _ => Err(invalid(
                key,
                text,
                "Expected value to be either true or false",
            )),
        }
    }

    /// One of `choices`.
    pub(crate) fn choice(&self, key: &str, choices: &[&str]) -> Result<Option<&'a str>, Exception> {
        match self.0.get(key) {
            Some(text) if !choices.contains(&text) => {
                let choices = choices.join(", ");
                Err(invalid(
                    key,
                    text,
                    &format!("String must be one of: {choices}"),
                ))
            }
            other => Ok(other),
        }
    }
}

/// Type of a number.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Number {
    Int,
    Long,
}

/// A value that a configuration refuses.
pub(crate) fn invalid(key: &str, value: &str, why: &str) -> Exception {
    Exception::config(format!(
        "Invalid value {value} for configuration {key}: {why}"
    ))
}

/// Why a client cannot be created.
#[derive(Debug)]
pub(crate) enum Unusable {
    /// A setting that is refused.
    Setting(Exception),
    /// Bootstrap addresses that cannot be resolved. Some of Apache Kafka's tools print another error for
    /// them.
    Addresses(Exception),
}

impl From<Unusable> for Exception {
    fn from(unusable: Unusable) -> Self {
        match unusable {
            Unusable::Setting(exception) | Unusable::Addresses(exception) => exception,
        }
    }
}

/// The settings of an admin client, which log lines call `name`.
pub(crate) fn admin_config(
    properties: &Properties,
    bootstrap: &str,
    name: &str,
    default_id: &str,
    err: &Sink,
) -> Result<Connector, Unusable> {
    support::check(support::Client::Admin, properties, err).map_err(Unusable::Setting)?;
    let client_id = properties.get("client.id").unwrap_or(default_id);
    let role = format!("{name} clientId={client_id}");
    client_config(properties, bootstrap, role, client_id, err)
}

/// The settings that all kinds of clients have in common.
pub(crate) fn client_config(
    properties: &Properties,
    bootstrap: &str,
    role: String,
    client_id: &str,
    err: &Sink,
) -> Result<Connector, Unusable> {
    support::check_override(
        properties,
        "bootstrap.servers",
        "bootstrap-server",
        bootstrap,
        err,
    )
    .map_err(Unusable::Setting)?;
    let notices = notices(err);
    let list = bootstrap_list(bootstrap, &notices).map_err(Unusable::Setting)?;
    let times = times(properties).map_err(Unusable::Setting)?;
    let mut config = ClientConfig::with_notices(&list, notices)
        .map_err(|error| Unusable::Addresses(Exception::from(error).with_remedy(NAME_BROKERS)))?;
    config.role = role;
    client_id.clone_into(&mut config.client_id);
    let fields = [
        &mut config.request_timeout,
        &mut config.api_timeout,
        &mut config.retry_backoff,
        &mut config.reconnect_backoff,
        &mut config.reconnect_backoff_max,
        &mut config.metadata_max_age,
    ];
    for (field, time) in fields.into_iter().zip(times) {
        *field = time.unwrap_or(*field);
    }
    let connector = Connector::from(config).with_properties(properties.iter());
    connector.map_err(|error| Unusable::Setting(error.into()))
}

/// Keys of the fields above, in their order.
const TIMES: [(&str, Number); 6] = [
    ("request.timeout.ms", Number::Int),
    ("default.api.timeout.ms", Number::Int),
    ("retry.backoff.ms", Number::Long),
    ("reconnect.backoff.ms", Number::Long),
    ("reconnect.backoff.max.ms", Number::Long),
    ("metadata.max.age.ms", Number::Long),
];

fn times(properties: &Properties) -> Result<Vec<Option<Duration>>, Exception> {
    let typed = Typed(properties);
    let times = TIMES.map(|(key, kind)| typed.millis(key, kind));
    times.into_iter().collect()
}

/// The elements of `bootstrap.servers`, each once.
fn bootstrap_list(list: &str, notices: &Notices) -> Result<Vec<String>, Exception> {
    let given: Vec<_> = match list.trim() {
        "" => Vec::new(),
        list => list.split(',').map(str::trim).collect(),
    };
    if given.is_empty() {
        return Err(Exception::config(NO_BOOTSTRAP));
    }
    let mut once: Vec<&str> = Vec::with_capacity(given.len());
    for element in &given {
        if !once.contains(element) {
            once.push(element);
        }
    }
    if once.len() < given.len() {
        let text = format!(
            "Configuration key \"bootstrap.servers\" contains duplicate values. Duplicates will be removed. The original value is: [{}], the updated value is: [{}]",
            given.join(", "),
            once.join(", ")
        );
        notices.warn("org.apache.kafka.common.config.ConfigDef", text);
    }
    if once.contains(&"") {
        let text = "Configuration 'bootstrap.servers' values must not be empty.";
        return Err(Exception::config(text));
    }
    Ok(once.into_iter().map(str::to_owned).collect())
}

const NO_BOOTSTRAP: &str = "Configuration 'bootstrap.servers' must not be empty. Valid values include: any non-empty value";
