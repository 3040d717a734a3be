//! Parses the command lines of the commands that only Ottla has, with clap.

use std::{borrow::Cow, ffi::OsString};

use clap::{Arg, ArgAction, Command, Parser, error::ErrorKind};

use super::slips::{self, Occurrence, Repeat, Slip};
use crate::io::{Io, lossy, printable};

/// The options whose entries are merged with those of files. The code that merges them refuses repeats.
const MERGED_ENTRIES: [&str; 2] = ["command-property", "override"];

/// Parses the arguments after the name of a command, and refuses the slips that clap accepts.
///
/// # Errors
/// The help, or a mistake in the arguments.
pub fn parse_arguments<T: Parser>(arguments: &[OsString]) -> Result<T, clap::Error> {
    let parsed = T::try_parse_from([&"ottla".into()].into_iter().chain(arguments))?;
    check_arguments(T::command(), arguments)?;
    Ok(parsed)
}

/// The check of [`parse_arguments`], for `arguments` that clap has accepted.
///
/// # Errors
/// A slip, with its correction.
pub fn check_arguments(command: Command, arguments: &[OsString]) -> Result<(), clap::Error> {
    check(command, &lossy(arguments.to_vec()))
        .map_err(|slip| clap::Error::raw(ErrorKind::ValueValidation, format!("{slip}\n")))
}

/// Like [`parse_arguments`]. The error is the exit code, after the help or a mistake was printed.
pub(crate) fn parse_clap<T: Parser>(arguments: Vec<OsString>, io: &Io) -> Result<T, i32> {
    parse_arguments(&arguments).map_err(|error| {
        let stream = if error.use_stderr() { &io.err } else { &io.out };
        // A mistake repeats the user's words.
        let is_harmless = matches!(printable(&error.to_string()), Cow::Borrowed(_));
        if stream.is_terminal() && is_harmless {
            stream.styled(error.render().ansi());
        } else {
            stream.text(error.render());
        }
        error.exit_code()
    })
}

/// Reads `words` again, because the matches of clap do not suffice: they do not tell `--key=-x` from `--key -x`, and
/// keep only the last value of an option that stands both before and after a sub-command.
fn check(mut root: Command, words: &[String]) -> Result<(), Slip> {
    root.build();
    let mut command = &root;
    let mut occurrences = Vec::new();
    let mut rest = words.iter().take_while(|it| *it != "--").peekable();
    while let Some(word) = rest.next() {
        let Some((option, joined)) = option_of(command, word) else {
            slips::check_operand(word)?;
            command = command.find_subcommand(word).unwrap_or(command);
            continue;
        };
        if option.get_action().takes_values() {
            let is_optional = option.get_num_args().is_some_and(|it| it.min_values() == 0);
            let is_value = |next: &&String| !is_optional || !next.starts_with('-');
            let value = joined.or_else(|| rest.next_if(is_value).map(String::as_str));
            occurrences.push(Occurrence {
                option: option.get_long().unwrap_or_default().to_owned(),
                values: Vec::from_iter(value.map(str::to_owned)),
                is_joined: joined.is_some(),
                repeat: repeat_of(option),
            });
        }
    }
    slips::check_options(&root, &occurrences)
}

/// The option that `word` names, and the value in the same word.
fn option_of<'a>(command: &'a Command, word: &'a str) -> Option<(&'a Arg, Option<&'a str>)> {
    let mut options = command.get_arguments();
    if let Some(body) = word.strip_prefix("--") {
        let (name, value) = body.split_once('=').unzip();
        let name = name.unwrap_or(body);
        let is_named = |option: &&Arg| {
            option.get_long() == Some(name)
                || option
                    .get_all_aliases()
                    .is_some_and(|it| it.contains(&name))
        };
        return Some((options.find(is_named)?, value));
    }
    let body = word.strip_prefix('-')?;
    options.find_map(|option| {
        let value = body.strip_prefix(option.get_short()?)?;
        Some((
            option,
            (!value.is_empty()).then(|| value.trim_start_matches('=')),
        ))
    })
}

/// The name of the value in the help tells entries, such as `KEY=VALUE` and `NAME[:ID]`, from other values.
fn repeat_of(option: &Arg) -> Repeat {
    let value_name = option.get_value_names().and_then(<[_]>::first);
    let has = |part: &str| value_name.is_some_and(|it| it.contains(part));
    match option.get_action() {
        ArgAction::Append
            if MERGED_ENTRIES
                .iter()
                .any(|it| option.get_long() == Some(it)) =>
        {
            Repeat::List
        }
        ArgAction::Append if has("=") => Repeat::Entries('='),
        ArgAction::Append if has("[:") && has("NAME") => Repeat::Entries(':'),
        ArgAction::Append => Repeat::List,
        _ => Repeat::Single,
    }
}
