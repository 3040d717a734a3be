//! `ottla profile`: stores the address and credentials of a cluster under a name.

use std::{ffi::OsString, path::PathBuf};

use clap::{Args, CommandFactory as _, Parser, Subcommand};
use ottla_config::Properties;
use ottla_types::text::Escaped;
use serde_json::{Value, json};

use crate::{
    args::syntax::{Syntax, parse_clap},
    front::profile::implicit_name,
    io::{Io, Sink},
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    profiles::{ADDRESS, Profiles, check_address, read_properties},
    properties::{given, keys::Owner, support},
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// The properties with which a tool would commit an application's offsets, or fence its clients.
const APPLICATION_KEYS: [&str; 3] = ["group.id", "group.instance.id", "transactional.id"];

/// Store the address and credentials of a cluster under a name
///
/// Every tool that connects to a cluster takes --profile NAME. A command that names no cluster uses the profile in
/// OTTLA_PROFILE, or else the default profile.
#[derive(Parser)]
#[command(name = "profile", bin_name = "ottla profile")]
struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Create a profile
    #[command(alias = "create")]
    Add(New),
    /// List the profiles
    List {
        /// The format of the list
        #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
        output: Format,
    },
    /// Print the properties of a profile, without its secrets
    #[command(alias = "describe")]
    Show {
        /// The name of the profile
        name: String,
        /// The format of the properties
        #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
        output: Format,
    },
    /// Choose the default profile
    Use {
        /// The name of the profile
        #[arg(required_unless_present = "none", conflicts_with = "none")]
        name: Option<String>,
        /// Have no default profile
        #[arg(long)]
        none: bool,
    },
    /// Delete a profile
    #[command(alias = "delete")]
    Remove {
        /// The name of the profile
        name: String,
    },
}

#[derive(Args)]
struct New {
    /// The name of the profile
    name: String,
    /// The brokers, separated by commas [default: bootstrap.servers of the properties]
    #[arg(long, short, value_name = "HOST:PORT")]
    bootstrap_server: Option<String>,
    /// A file of client properties, which are copied into the profile
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// A client property, which takes precedence over the file; may be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    command_property: Vec<String>,
    /// Overwrite a profile of that name
    #[arg(long)]
    replace: bool,
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments: Arguments = match parse_clap(arguments, &io) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    let Err(reason) = Profiles::of_user().and_then(|it| perform(arguments.action, &it, &io)) else {
        return 0;
    };
    report::on_terminal(&io.err, &reason, None);
    1
}

fn perform(action: Action, profiles: &Profiles, io: &Io) -> Result<(), String> {
    match action {
        Action::Add(new) => {
            let path = profiles.save(&new.name, &new.properties(io)?, new.replace)?;
            io.out.line(format_args!(
                "Saved profile {} in {}.",
                new.name,
                path.display()
            ));
        }
        Action::List { output } => list(profiles, output, io)?,
        Action::Show { name, output } => show(profiles, &name, output, io)?,
        Action::Use { name: None, .. } => {
            profiles.set_default(None)?;
            io.out.line("There is no default profile now.");
            warn_if_overridden(None, io);
        }
        Action::Use {
            name: Some(name), ..
        } => {
            let address = profiles.load(&name)?.address()?;
            profiles.set_default(Some(&name))?;
            io.out.line(format_args!(
                "The default profile is {name} ({}).",
                Escaped(address)
            ));
            warn_if_overridden(Some(&name), io);
        }
        Action::Remove { name } => {
            profiles.remove(&name)?;
            io.out.line(format_args!("Removed profile {name}."));
        }
    }
    Ok(())
}

/// Warns if the environment sends commands to another cluster than that of the default profile.
fn warn_if_overridden(default: Option<&str>, io: &Io) {
    let warning = match implicit_name() {
        Ok(name) if name.as_deref() == default => return,
        Ok(Some(name)) => format!("OTTLA_PROFILE selects {} in this shell.", Escaped(name)),
        Ok(None) => "This shell does not use the default profile, since it sets KAFKA_BOOTSTRAP_SERVERS or an empty OTTLA_PROFILE.".to_owned(),
        Err(reason) => reason,
    };
    io.err.line(format_args!("warning: {warning}"));
}

impl New {
    /// The properties of the `file` and the options.
    fn merge(&self, file: Properties, err: &Sink) -> Result<Properties, Exception> {
        let path = self.command_config.clone().unwrap_or_default();
        let arguments = Vec::from_iter(self.command_property.iter().map(String::as_str));
        let mut merged = given::merge(
            Owner::Client,
            &path.to_string_lossy(),
            file,
            &arguments,
            err,
        )?;
        if let Some(address) = &self.bootstrap_server {
            given::set_option(
                Owner::Client,
                &mut merged,
                ADDRESS,
                "bootstrap-server",
                address,
                err,
            )?;
        }
        support::require_protocol(&merged, support::names_registry(&merged))?;
        Ok(merged)
    }

    fn properties(&self, io: &Io) -> Result<Properties, String> {
        let file = self.command_config.as_deref().map(read_properties);
        let given = self
            .merge(file.transpose()?.unwrap_or_default(), &io.err)
            .map_err(|it| it.text().to_owned())?;
        let address = given
            .get(ADDRESS)
            .ok_or("Name the brokers with --bootstrap-server HOST:PORT.")?;
        if !has_reference(address) {
            check_address(address)?;
        }
        let mut properties = Properties::default();
        for (key, value) in given.iter() {
            if APPLICATION_KEYS.contains(&key) {
                let reason =
                    "a profile leaves it out, so that no tool takes the place of an application";
                support::refuse_typed(&given, key, reason, &io.err)
                    .map_err(|it| it.text().to_owned())?;
                io.err.line(format_args!(
                    "warning: {key} is left out, so that no tool takes the place of an application."
                ));
                continue;
            }
            properties.set(key, value);
            // A profile is used from any working directory.
            let is_path = key.ends_with(".location") || key.ends_with(".file");
            if is_path && !value.trim().is_empty() && !has_reference(value) {
                let path =
                    std::path::absolute(value.trim()).map_err(|error| format!("{key}: {error}"))?;
                properties.set(key, path.to_string_lossy());
            }
        }
        Ok(properties)
    }
}

/// Whether a value refers to one of the `config.providers`.
fn has_reference(value: &str) -> bool {
    value.contains("${")
}

/// Lists the readable profiles. The error names the others.
fn list(profiles: &Profiles, format: Format, io: &Io) -> Result<(), String> {
    let (default, names) = (profiles.default_name()?, profiles.names()?);
    let width = names
        .iter()
        .map(String::len)
        .fold("PROFILE".len(), usize::max);
    let mut text = format!("{:width$}  DEFAULT  {:14}  BROKERS", "PROFILE", "PROTOCOL");
    let (mut documents, mut errors) = (Vec::new(), Vec::new());
    for name in &names {
        let Ok(profile) = profiles.load(name).map_err(|reason| errors.push(reason)) else {
            continue;
        };
        let address = profile.properties.get(ADDRESS).unwrap_or_default().trim();
        let protocol = profile
            .properties
            .get("security.protocol")
            .unwrap_or("PLAINTEXT")
            .trim();
        let is_default = default.as_ref() == Some(name);
        let mark = if is_default { "yes" } else { "-" };
        text += &format!(
            "\n{}",
            Escaped(format!("{name:width$}  {mark:7}  {protocol:14}  {address}"))
        );
        documents.push(json!({"name": name, "default": is_default, "protocol": protocol, "bootstrapServers": address}));
    }
    match format {
        Format::Json => output::json(&io.out, &documents.into()),
        Format::Text if names.is_empty() => {
            io.out.line("There are no profiles. Create one with `ottla profile add NAME --bootstrap-server HOST:PORT`.");
        }
        Format::Text => io.out.line(text),
    }
    warn_if_overridden(default.as_deref(), io);
    if errors.is_empty() {
        Ok(())
    } else {
        Err(errors.join("\n"))
    }
}

fn show(profiles: &Profiles, name: &str, format: Format, io: &Io) -> Result<(), String> {
    let profile = profiles.load(name)?;
    let path = profile.path.to_string_lossy();
    let shown = profile
        .properties
        .iter()
        .map(|(key, value)| (key, if is_public(key) { value } else { "[hidden]" }));
    match format {
        Format::Json => output::json(
            &io.out,
            &json!({"name": name, "file": path, "properties": Value::from_iter(shown)}),
        ),
        Format::Text => {
            io.out.line(format_args!("# {}", Escaped(path)));
            for (key, value) in shown {
                io.out.line(Escaped(format_args!("{key}={value}")));
            }
        }
    }
    Ok(())
}

/// Whether a property is known to hold no secret.
fn is_public(key: &str) -> bool {
    const ENDINGS: [&str; 13] = [
        "acks",
        "algorithm",
        "bytes",
        "class",
        "id",
        "location",
        "mechanism",
        "ms",
        "protocol",
        "protocols",
        "providers",
        "servers",
        "type",
    ];
    key.rsplit('.')
        .next()
        .is_some_and(|it| ENDINGS.contains(&it))
}
