//! Expands a profile into the `--bootstrap-server` and `--command-config` of a command line.
//!
//! A profile that the command line does not name applies only if the line has neither an address nor a properties
//! file. So the credentials of one cluster never reach another by accident.

use std::ffi::OsString;

use clap::{Arg, Command};
use ottla_types::text::Escaped;

use super::bootstrap::{self, PROPERTY_FILES};
use crate::{
    args::syntax::{PROFILE, PROFILE_VARIABLE},
    io::{Sink, lossy},
    profiles::{ADDRESS, Profiles},
};

/// The address option of a tool that connects only to a schema registry.
pub(crate) const REGISTRY: &str = "schema-registry";

/// The arguments of `command`, with the options of the selected profile in place of `--profile`.
///
/// # Errors
/// A sentence for the user, if the profile is ambiguous, missing or invalid.
pub fn expand_profile(
    command: &Command,
    mut arguments: Vec<OsString>,
    err: &Sink,
) -> Result<Vec<OsString>, String> {
    if !all_options(command).any(|it| it.get_long() == Some(PROFILE)) {
        return Ok(arguments);
    }
    let named = take_name(command, &mut arguments)?;
    let words = lossy(arguments.clone());
    let Some(line) = Line::of(command, &words) else {
        return Ok(arguments);
    };
    let name = match &named {
        Some(_) if line.has_address && line.has_file => {
            return Err(
                "--profile has no effect beside both an address and a properties file.".to_owned(),
            );
        }
        Some(_) if line.is_positional => {
            return Err("--profile needs the form of this tool with options.".to_owned());
        }
        // This tool prefers the address in its file to that on its command line.
        Some(_)
            if command.get_name() == "verifiable-producer"
                && (line.has_address || line.has_file) =>
        {
            return Err(
                "This tool cannot combine --profile with an address or a properties file."
                    .to_owned(),
            );
        }
        Some(name) => Some(name.clone()),
        // This tool deletes topics, and has a default address of its own on which scripts may rely.
        None if command.get_name() == "streams-application-reset"
            && !line.has_address
            && !line.asks_for_help
            && implicit_name()?.is_some() =>
        {
            return Err("This tool does not choose between your profile and localhost:9092. Name the cluster with --profile or --bootstrap-server.".to_owned());
        }
        None if line.has_address || line.has_file || line.is_positional || line.asks_for_help => {
            None
        }
        None => implicit_name()?,
    };
    let Some(name) = name else {
        return Ok(arguments);
    };
    let profile = Profiles::of_user()?.load(&name)?;
    let address = profile.address()?;
    if named.is_none() && err.is_terminal() {
        err.line(format_args!(
            "Using profile {name} ({}).",
            Escaped(&address)
        ));
    }
    if line.address_option == REGISTRY && line.has_file && !line.has_address {
        return Err("--profile has no effect beside a properties file.".to_owned());
    }
    let mut options = Vec::new();
    // A registry's URL is read from the properties, since it may hold a password.
    if !line.has_address && line.address_option != REGISTRY {
        options.extend([format!("--{}", line.address_option).into(), address.into()]);
    }
    if !line.has_file {
        options.extend(["--command-config".into(), profile.path.into_os_string()]);
    }
    arguments.splice(line.position..line.position, options);
    Ok(arguments)
}

/// The profile of a command line that names no cluster. An empty variable turns the default profile off.
pub(crate) fn implicit_name() -> Result<Option<String>, String> {
    let has_address = std::env::var_os(bootstrap::VARIABLE).is_some_and(|it| !it.is_empty());
    match std::env::var_os(PROFILE_VARIABLE) {
        Some(name) if name.is_empty() => Ok(None),
        Some(_) if has_address => Err(format!(
            "Both {PROFILE_VARIABLE} and {} are set. Unset one, or name the cluster with --profile or --bootstrap-server.",
            bootstrap::VARIABLE
        )),
        Some(name) => Ok(Some(name.to_string_lossy().into_owned())),
        None if has_address => Ok(None),
        // A user without a home directory has no default profile.
        None => Profiles::of_user().map_or(Ok(None), |it| it.default_name()),
    }
}

/// Removes `--profile NAME` from the arguments, and returns the name.
fn take_name(command: &Command, arguments: &mut Vec<OsString>) -> Result<Option<String>, String> {
    let (mut rest, mut name) = (std::mem::take(arguments).into_iter(), None);
    while let Some(argument) = rest.next() {
        let word = argument.to_string_lossy().into_owned();
        let value = match word.strip_prefix("--profile=") {
            Some(value) => value.into(),
            None if word == "--profile" => rest
                .next()
                .ok_or("--profile needs the name of a profile.")?,
            None => {
                let verbatim = if word == "--" {
                    usize::MAX
                } else {
                    usize::from(needs_value(command, &word))
                };
                arguments.push(argument);
                arguments.extend(rest.by_ref().take(verbatim));
                continue;
            }
        };
        if name.replace(value.to_string_lossy().into_owned()).is_some() {
            return Err("--profile can be given only once.".to_owned());
        }
    }
    Ok(name)
}

fn needs_value(command: &Command, word: &str) -> bool {
    let option = word
        .strip_prefix("--")
        .and_then(|name| all_options(command).find(|it| it.get_long() == Some(name)));
    option.is_some_and(|it| {
        it.get_action().takes_values() && it.get_num_args().is_none_or(|it| it.min_values() > 0)
    })
}

fn all_options(command: &Command) -> impl Iterator<Item = &Arg> {
    command
        .get_arguments()
        .chain(command.get_subcommands().flat_map(Command::get_arguments))
}

/// The facts about a command line that decide what a profile or the default adds to it.
pub(crate) struct Line {
    /// The index at which connection options belong.
    pub(crate) position: usize,
    pub(crate) address_option: &'static str,
    pub(crate) has_address: bool,
    pub(crate) has_file: bool,
    /// Whether this is the old form of `e2e-latency`, which has only operands.
    pub(crate) is_positional: bool,
    pub(crate) asks_for_help: bool,
}

impl Line {
    /// `None` if the line lacks the sub-command that takes the connection options.
    pub(crate) fn of(tool: &Command, words: &[String]) -> Option<Self> {
        let has = |command: &Command, name: &str| {
            command
                .get_arguments()
                .any(|it| it.get_long() == Some(name))
        };
        let (position, command) = match has(tool, PROFILE) {
            true => (0, tool),
            false => (
                1,
                tool.find_subcommand(words.first()?)
                    .filter(|it| has(it, PROFILE))?,
            ),
        };
        let address_option = if has(command, "bootstrap-server") {
            "bootstrap-server"
        } else if has(command, REGISTRY) {
            REGISTRY
        } else {
            "broker-list"
        };
        let options = || words.iter().take_while(|word| *word != "--");
        let is_given = |name: &str| options().any(|word| may_name(command, word, name));
        let has_property = [
            "command-property",
            "producer-props",
            "producer-property",
            "consumer-property",
        ]
        .into_iter()
        .any(is_given)
            && options().any(|word| word.contains(&format!("{ADDRESS}=")));
        // In `schemas`, `--version` selects a version of a schema.
        let version_has_value = (std::iter::once(tool).chain(tool.get_subcommands()))
            .flat_map(Command::get_arguments)
            .any(|it| it.get_long() == Some("version") && it.get_action().takes_values());
        Some(Self {
            position,
            address_option,
            has_address: is_given(address_option)
                || is_given("bootstrap-controller")
                || has_property,
            has_file: PROPERTY_FILES.into_iter().any(is_given)
                || (tool.get_name() == "cluster" && is_given("config")),
            is_positional: tool.get_name() == "e2e-latency"
                && words.first().is_some_and(|it| !it.starts_with('-')),
            asks_for_help: options().any(|word| {
                word == "--help" || word == "-h" || (word == "--version" && !version_has_value)
            }),
        })
    }
}

/// Whether one of the parsers would read `word` as the option `name`: with one dash, abbreviated, or as its letter.
pub(crate) fn may_name(command: &Command, word: &str, name: &str) -> bool {
    let find = |name: &str| {
        command
            .get_arguments()
            .find(|it| it.get_long() == Some(name))
    };
    let (Some(option), Some(body)) = (find(name), word.strip_prefix('-')) else {
        return false;
    };
    let typed = body
        .trim_start_matches('-')
        .split('=')
        .next()
        .unwrap_or_default();
    typed == name
        || option
            .get_short()
            .is_some_and(|short| body.starts_with(short))
        || (!typed.is_empty() && name.starts_with(typed) && find(typed).is_none())
}
