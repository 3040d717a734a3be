//! The part of shell completion that a generated script cannot know: verbs, topics, groups and profiles.

use super::{Line, accepted_options, long_form, lookup, options_of, tool_name};
use crate::{
    args::{options::Takes, syntax::PROFILE},
    front::verbs::{self, GROUP_TOOLS, Operand},
    local::LocalServer,
    profiles::Profiles,
    tools::definition,
};

/// Marks the cursor while a line is split, so that an empty last word is kept.
const CURSOR: char = '\u{1}';

/// The kind of word that belongs at the cursor.
enum Wanted {
    Topic,
    Group,
    Profile,
    OneOf(Vec<String>),
}

/// Completes the last word of `line`, an `ottla` command line up to the cursor.
///
/// Returns the typed part of the word, without any `--option=`, and the words that start with it. `None` leaves the word
/// to the generated script.
#[must_use]
pub fn complete_word(line: &str, local: fn() -> LocalServer) -> Option<(String, Vec<String>)> {
    let mut words = shlex::split(&format!("{line}{CURSOR}"))?;
    let last = words.pop()?;
    let mut typed = last.strip_suffix(CURSOR)?;
    if let Some((option, value)) = typed.split_once('=').filter(|_| typed.starts_with("--")) {
        words.push(option.to_owned());
        typed = value;
    }
    let mut words = Vec::from_iter(words.into_iter().skip(1).map(with_home));
    let position = match words.first()?.as_str() {
        "--profile" => 2,
        word => usize::from(word.starts_with("--profile=")),
    };
    let name = (position < words.len()).then(|| words.remove(position));
    let tool = tool_name(name.as_deref().unwrap_or_default());
    let mut found = match wanted(tool, &words, typed)? {
        // A variable of the shell may name another cluster.
        Wanted::Topic | Wanted::Group if words.iter().any(|it| it.contains('$')) => Vec::new(),
        Wanted::Topic => lookup::topics(&words, local),
        Wanted::Group => {
            let groups = lookup::groups(&words, local).into_iter();
            let groups = groups.filter(|(_, own)| *own == tool || !GROUP_TOOLS.contains(&tool));
            groups.map(|(id, _)| id).collect()
        }
        Wanted::Profile => Profiles::of_user()
            .and_then(|it| it.names())
            .unwrap_or_default(),
        Wanted::OneOf(words) => words,
    };
    found.retain(|it| it.starts_with(typed) && !it.contains(char::is_control));
    found.sort();
    found.dedup();
    Some((typed.to_owned(), found))
}

/// Expands `~/`, as the shell will.
fn with_home(word: String) -> String {
    match word.strip_prefix("~/").zip(std::env::var_os("HOME")) {
        Some((rest, home)) => format!("{}/{rest}", home.display()),
        None => word,
    }
}

fn wanted(tool: &str, words: &[String], typed: &str) -> Option<Wanted> {
    let previous = words.last().map_or("", String::as_str);
    if previous == "--profile" {
        return Some(Wanted::Profile);
    }
    let command = definition(tool)?.command();
    let long = long_form(tool, previous);
    let option = long
        .as_deref()
        .unwrap_or(previous)
        .strip_prefix("--")
        .or_else(|| find_option(&command, previous)?.get_long());
    match (option, lookup::value(words, "entity-type")) {
        (Some("topic"), _) | (Some("entity-name"), Some("topics")) => return Some(Wanted::Topic),
        (Some("group" | "group-id"), _) | (Some("entity-name"), Some("groups")) => {
            return Some(Wanted::Group);
        }
        _ => {}
    }
    if options_of(tool).is_empty() {
        return positional(&command, words).filter(|_| !typed.starts_with('-'));
    }
    let subject = verbs::subject(tool);
    if subject.is_none() && verbs::of(tool).is_empty() {
        return None;
    }
    if accepted_options(tool)
        .any(|it| Some(it.name) == option && matches!(it.takes, Takes::Value(..)))
    {
        return None;
    }
    if typed.starts_with('-') {
        let names = accepted_options(tool).map(|it| it.name).chain([PROFILE]);
        return Some(Wanted::OneOf(names.map(|it| format!("--{it}")).collect()));
    }
    let (line, verbs) = (Line::read(tool, words), verbs::of(tool));
    if !verbs.is_empty() && line.operands.is_empty() && !line.has_action() {
        return Some(Wanted::OneOf(
            verbs.iter().map(|it| it.word.to_owned()).collect(),
        ));
    }
    let takes_name = line
        .verb
        .map_or(verbs.is_empty(), |it| it.operand == Operand::Existing);
    (takes_name && line.names().is_empty()).then_some(match subject {
        Some("topic") => Wanted::Topic,
        _ => Wanted::Group,
    })
}

fn find_option<'a>(command: &'a clap::Command, word: &str) -> Option<&'a clap::Arg> {
    command.get_arguments().find(|it| {
        it.get_long()
            .is_some_and(|long| word.strip_prefix("--") == Some(long))
            || it
                .get_short()
                .is_some_and(|short| word == format!("-{short}"))
    })
}

/// The positional argument of `tool` that follows `words`.
fn positional(tool: &clap::Command, words: &[String]) -> Option<Wanted> {
    let (mut command, mut index, mut rest) = (tool, 0, words.iter());
    while let Some(word) = rest.next() {
        if let Some(inner) = command.find_subcommand(word) {
            command = inner;
        } else if !word.starts_with('-') {
            index += 1;
        } else if word == "--profile"
            || find_option(command, word).is_some_and(|it| it.get_action().takes_values())
        {
            rest.next()?;
        }
    }
    let argument = command.get_positionals().nth(index)?;
    match argument.get_value_names()?.first()?.as_str() {
        "TOPIC" => Some(Wanted::Topic),
        "GROUP" => Some(Wanted::Group),
        "NAME" if tool.get_name() == PROFILE && command.get_name() != "add" => {
            Some(Wanted::Profile)
        }
        _ => None,
    }
}
