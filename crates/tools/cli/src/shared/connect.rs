//! Creates the admin client of a tool from its options.

use ottla_client::Admin;
use ottla_config::Properties;
use ottla_types::text::{Quoted, shell_word};

use super::waiting;
use crate::{
    args::{options::Parsed, syntax::profile_option},
    io::Sink,
    java::{exception::Exception, remedies::NAME_BROKERS},
    properties::{self, Unusable, given, keys::Owner},
};

/// The nodes to which an admin client connects first.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Bootstrap<'a> {
    /// The value of `--bootstrap-server`.
    Brokers(&'a str),
    /// The value of `--bootstrap-controller`.
    Controllers(&'a str),
}

/// The connection options of the tools that only Ottla has.
#[derive(Clone, Debug, clap::Args)]
#[command(arg = profile_option())]
pub(crate) struct Connection {
    /// The brokers to connect to, separated by commas [default: localhost:9092, if nothing names another cluster]
    #[arg(long, short, value_name = "HOST:PORT", env = "KAFKA_BOOTSTRAP_SERVERS")]
    pub(crate) bootstrap_server: String,
    /// A properties file with the settings of the admin client
    #[arg(long, value_name = "FILE")]
    pub(crate) command_config: Option<String>,
}

impl Connection {
    /// The options as text, so that a suggested command reaches the same cluster.
    pub(crate) fn shell_options(&self) -> String {
        let file = self
            .command_config
            .as_deref()
            .map(|it| format!(" --command-config={}", shell_word(it)));
        format!(
            "--bootstrap-server {}{}",
            shell_word(&self.bootstrap_server),
            file.unwrap_or_default()
        )
    }

    pub(crate) fn admin(&self, err: &Sink) -> Result<Admin, Exception> {
        let properties = properties_of(self.command_config.as_deref(), err)?;
        admin(Bootstrap::Brokers(&self.bootstrap_server), &properties, err)
    }
}

/// The properties in the file of `--command-config`, if there is one.
pub(crate) fn properties_of(file: Option<&str>, err: &Sink) -> Result<Properties, Exception> {
    properties::resolve(given::read(Owner::Client, file, &[], err)?)
}

/// An admin client for `--bootstrap-server` or `--bootstrap-controller`, and `--command-config`.
pub(crate) fn admin_of(parsed: &Parsed, err: &Sink) -> Result<Admin, Exception> {
    let missing = || {
        Exception::illegal_argument("--bootstrap-server must be specified")
            .with_remedy(NAME_BROKERS)
    };
    let bootstrap = match parsed.value("bootstrap-controller")? {
        Some(controllers) => Bootstrap::Controllers(controllers),
        None => Bootstrap::Brokers(parsed.value("bootstrap-server")?.ok_or_else(missing)?),
    };
    let properties = properties_of(parsed.value("command-config")?, err)?;
    admin(bootstrap, &properties, err)
}

/// An admin client. It connects at its first call.
pub(crate) fn admin(
    bootstrap: Bootstrap<'_>,
    properties: &Properties,
    err: &Sink,
) -> Result<Admin, Exception> {
    let (Bootstrap::Brokers(list) | Bootstrap::Controllers(list)) = bootstrap;
    let failed = || {
        match err.is_plain() {
        true => Exception::kafka(format!(
            "There is no usable bootstrap address in {}.",
            Quoted(list)
        )).with_remedy("Give the brokers as HOST:PORT,HOST:PORT, with host names that this machine can resolve."),
        false => Exception::kafka("Failed to create new KafkaAdminClient"),
    }
    };
    if list.trim().is_empty() {
        return Err(failed());
    }
    let is_for_controllers = matches!(bootstrap, Bootstrap::Controllers(_));
    // `--bootstrap-controller` replaces the addresses in the properties.
    let mut properties = properties.clone();
    if is_for_controllers {
        properties.set("bootstrap.servers", list);
        properties.set("bootstrap.controllers", "");
    }
    let connector =
        match properties::admin_config(&properties, list, "AdminClient", "adminclient-1", err) {
            Err(Unusable::Addresses(_)) => return Err(failed()),
            connector => connector?,
        };
    err.waits_for(Some(waiting::brokers(list)));
    Ok(if is_for_controllers {
        Admin::for_controllers(connector)
    } else {
        Admin::new(connector)
    })
}
