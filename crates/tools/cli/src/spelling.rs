//! The short spellings of `ottla TOOL`: other names of tools, verbs, operands and one-letter options.
//!
//! Responsible for rewriting a command line into the options of an existing tool. Not responsible for checking those options.
//!
//! I1  a command line that the tool accepts as it is keeps its meaning
//! I2  an operand of `topics describe`, `alter` or `delete` is one exact name, never a pattern; so is a valid name in their `--topic`
//! I3  after a verb, no word is ignored

mod completion;
mod lookup;
#[cfg(test)]
mod tests;

use std::ffi::OsString;

use ottla_types::text::{Quoted, joined};

use crate::{
    args::{
        options::{Opt, Takes},
        slips::{self, Slip},
        suggest::closest,
        syntax::{PROFILE, Syntax},
    },
    front::verbs::{self, GROUP_TOOLS, LETTERS, Operand, Verb},
    io::{Sink, lossy},
    java::remedies::SEE_HELP,
    local::LocalServer,
    print::report,
    tools::definition,
};
pub use completion::complete_word;

/// Other names of tools.
const ALIASES: [(&str, &str); 9] = [
    ("acl", "acls"),
    ("cluster-link", "cluster-links"),
    ("consumer-group", "consumer-groups"),
    ("group", "groups"),
    ("profiles", "profile"),
    ("share-group", "share-groups"),
    ("streams-group", "streams-groups"),
    ("topic", "topics"),
    ("user", "users"),
];

/// The tool and the arguments that `ottla TYPED ARGUMENTS` stands for. `local` is called only to find the kind of a group.
///
/// # Errors
/// The exit code, after a mistake was printed.
pub fn respell<'a>(
    typed: &'a str,
    arguments: Vec<OsString>,
    local: fn() -> LocalServer,
    err: &Sink,
) -> Result<(&'a str, Vec<OsString>), i32> {
    let mut tool = tool_name(typed);
    if options_of(tool).is_empty() {
        return Ok((tool, arguments));
    }
    let line = Line::read(tool, &lossy(arguments));
    let mut words = line.in_options().map_err(|slip| {
        report::on_terminal(err, &slip.message, Some(&slip.remedy));
        1
    })?;
    if tool == "groups" && line.needs_group_tool() {
        let group = line
            .names()
            .first()
            .map(String::as_str)
            .or_else(|| lookup::value(&words, "group"));
        let runs = !line.has("help") && !line.has_unknown;
        if runs && group.is_none() && !line.has("status") {
            err.line("note: This covers only consumer groups. For the others, use `ottla share-groups` or `ottla streams-groups`.");
        }
        tool = group
            .filter(|_| runs)
            .and_then(|it| lookup::tool_of_group(it, &words, local))
            .unwrap_or(GROUP_TOOLS[0]);
    }
    let is_reset = line.verb.is_some_and(|it| it.flag == "reset-offsets");
    if is_reset
        && !line.has_unknown
        && !["execute", "dry-run", "help"].iter().any(|it| line.has(it))
    {
        err.line("note: Without --execute, nothing is changed.");
        words.insert(0, "--dry-run".to_owned());
    }
    Ok((tool, words.into_iter().map(OsString::from).collect()))
}

fn tool_name(typed: &str) -> &str {
    let alias = ALIASES.iter().find(|(alias, _)| *alias == typed);
    alias.map_or(typed, |(_, name)| name)
}

/// The options of a tool in the style of jopt-simple; none for any other command.
fn options_of(tool: &str) -> &'static [Opt] {
    match definition(tool).map(|it| it.syntax) {
        Some(Syntax::Jopt(usage)) => usage.options,
        _ => &[],
    }
}

/// The options that may follow `ottla TOOL`. `groups` passes on those of the other group tools.
fn accepted_options(tool: &str) -> impl Iterator<Item = &'static Opt> {
    let others = GROUP_TOOLS.into_iter().filter(move |_| tool == "groups");
    std::iter::once(tool).chain(others).flat_map(options_of)
}

/// A command line, split into options and operands.
#[derive(Debug, Default)]
struct Line<'a> {
    tool: &'a str,
    /// All words in their order, with the long names of one-letter options.
    words: Vec<String>,
    /// The options and their values among `words`.
    options: Vec<String>,
    operands: Vec<String>,
    /// The operands that directly follow the value of an option, each with the name of that option.
    after_values: Vec<(String, &'static str)>,
    /// The number of operands after `--`, which are names in any form.
    verbatim: usize,
    /// The names of the known options.
    given: Vec<&'static str>,
    has_unknown: bool,
    /// The verb that is the first operand, unless an option selects the action (I1).
    verb: Option<&'static Verb>,
}

impl<'a> Line<'a> {
    fn read(tool: &'a str, words: &[String]) -> Self {
        let mut line = Self {
            tool,
            ..Self::default()
        };
        let mut rest = words.iter().cloned().peekable();
        let mut last_option = None;
        while let Some(word) = rest.next() {
            if word == "--" {
                line.words.push(word);
                line.words.extend(rest.clone());
                line.verbatim = rest.len();
                line.operands.extend(rest);
                break;
            }
            if !word.starts_with('-') || word == "-" {
                line.after_values
                    .extend(last_option.take().map(|option| (word.clone(), option)));
                line.words.push(word.clone());
                line.operands.push(word);
                continue;
            }
            let word = long_form(tool, &word).unwrap_or(word);
            let body = word.trim_start_matches('-');
            let (name, attached) = body.split_once('=').unwrap_or((body, ""));
            let option = accepted_options(tool).find(|it| it.name == name);
            line.given.extend(option.map(|it| it.name));
            line.has_unknown |= option.is_none() && name != PROFILE;
            let value = rest.next_if(|next| {
                attached.is_empty()
                    && match option.map(|it| it.takes) {
                        Some(Takes::Value(..)) => true,
                        // In `describe --state billing`, the last word is the group.
                        Some(Takes::Maybe(..)) => {
                            !next.starts_with('-') && line.operands != ["describe"]
                        }
                        Some(Takes::Nothing) => false,
                        None => name == PROFILE,
                    }
            });
            last_option = option
                .filter(|it| it.takes != Takes::Nothing)
                .map(|it| it.name);
            for word in std::iter::once(word).chain(value) {
                line.words.push(word.clone());
                line.options.push(word);
            }
        }
        if let Some(first) = line.operands.first().filter(|_| !line.has_action()) {
            line.verb = verbs::of(tool)
                .iter()
                .find(|it| it.word == first || it.flag == first);
        }
        line
    }

    fn has(&self, option: &str) -> bool {
        self.given.contains(&option)
    }

    fn has_action(&self) -> bool {
        self.has("validate-regex") || verbs::of(self.tool).iter().any(|it| self.has(it.flag))
    }

    /// The operands after the verb.
    fn names(&self) -> &[String] {
        match self.verb {
            Some(_) => &self.operands[1..],
            None if verbs::of(self.tool).is_empty() => &self.operands,
            None => &[],
        }
    }

    /// Whether a line of `groups` has an action or an option that only the other group tools have.
    fn needs_group_tool(&self) -> bool {
        let mut given = self
            .given
            .iter()
            .copied()
            .chain(self.verb.map(|it| it.flag));
        given.any(|name| options_of("groups").iter().all(|it| it.name != name))
    }

    /// Refuses an operand that is an option with altered dashes, or that stands in the place of the verb.
    fn check_operands(&self) -> Result<(), Slip> {
        // The value of an unknown option may be among the operands.
        if self.has_unknown || self.has("help") {
            return Ok(());
        }
        let checked = &self.operands[..self.operands.len() - self.verbatim];
        checked.iter().try_for_each(|it| slips::check_operand(it))?;
        let known = || verbs::of(self.tool).iter().map(|it| it.word);
        let lacks_verb = known().next().is_some() && self.verb.is_none() && !self.has_action();
        let Some(word) = self.operands.first().filter(|_| lacks_verb) else {
            return Ok(());
        };
        let tool = self.tool;
        Err(Slip {
            message: format!("`ottla {tool}` has no command {}", Quoted(word)),
            remedy: match closest(word, known()) {
                Some(verb) => format!("Did you mean `ottla {tool} {verb}`?"),
                None => format!("Its commands are: {}", joined(known())),
            },
        })
    }

    /// The correction for an operand that is probably no name: an option without its dashes, or the rest of a value.
    fn other_meaning(&self, word: &str) -> Option<String> {
        if accepted_options(self.tool).any(|option| option.name == word) {
            return Some(format!("Did you mean --{word}?"));
        }
        // The first name may follow any value but a setting, which often lacks its quotes.
        let is_first = self.names().first().is_some_and(|first| first == word);
        let mut after_values = self.after_values.iter();
        let (_, option) = after_values
            .find(|(operand, option)| operand == word && (!is_first || *option == "config"))?;
        Some(format!(
            "If it is a part of the value of --{option}, put the whole value in quotes. Otherwise write it before the options."
        ))
    }

    /// The words with options in place of the verb and the name.
    fn in_options(&self) -> Result<Vec<String>, Slip> {
        self.check_operands()?;
        let is_short = self.verb.is_some() || !self.names().is_empty();
        let subject = verbs::subject(self.tool).or_else(|| self.verb.map(|_| "resource"));
        let Some(subject) = subject.filter(|_| is_short) else {
            return Ok(self.words.clone());
        };
        let mut words = Vec::from_iter(self.verb.map(|it| format!("--{}", it.flag)));
        let operand = self.verb.map_or(Operand::Existing, |it| it.operand);
        let refuse = |message| {
            let remedy = SEE_HELP.to_owned();
            Err(Slip { message, remedy })
        };
        let unexpected = |word: &String, count: &str| {
            refuse(format!(
                "{} is unexpected, since this command takes {count} {subject} name",
                Quoted(word)
            ))
        };
        let is_name = |text: &str| {
            text.bytes()
                .all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it))
        };
        let mut names = self.names();
        let mut more = Vec::new();
        let is_set = self.verb.is_some_and(|verb| verb.flag == "set");
        if names.len() > 1
            && !is_set
            && !self.has_unknown
            && !self.has("help")
            && self.verbatim == 0
            && let Some((word, remedy)) = names
                .iter()
                .rev()
                .find_map(|word| Some((word, self.other_meaning(word)?)))
        {
            let message = format!("{} is unexpected", Quoted(word));
            return Err(Slip { message, remedy });
        }
        match (self.tool, self.verb.map(|it| it.flag), names) {
            ("topics", Some("set"), _) => {
                let count = names
                    .iter()
                    .take_while(|it| !it.contains('='))
                    .count()
                    .min(1);
                more.extend(names[count..].iter().map(|it| format!("--config={it}")));
                names = &names[..count];
            }
            // A number or the name of a properties file is more likely a value whose option was forgotten.
            ("topics", Some("create"), [_, others @ ..])
                if others.iter().all(|it| {
                    is_name(it) && it.contains(char::is_alphabetic) && !is_properties_file(it)
                }) =>
            {
                more.extend(others.iter().map(|it| format!("--topic={it}")));
                names = &names[..1];
            }
            _ => {}
        }
        match names {
            [] => {}
            // The tool prints its help, or refuses the unknown option, whose value may be among the names.
            _ if self.has_unknown || self.has("help") => {}
            [word, ..] if operand == Operand::None => return unexpected(word, "no"),
            [_, word, ..] => return unexpected(word, "one"),
            [word] if self.has(subject) || self.has("topic-id") => return unexpected(word, "one"),
            [word] if word.is_empty() => return refuse(format!("The {subject} name is empty")),
            [word] => words.push(format!("--{subject}={word}")),
        }
        words.extend(more.into_iter().filter(|_| !self.has_unknown));
        let has_name =
            !self.names().is_empty() || lookup::value(&self.options, subject).is_some_and(is_name);
        if self.tool == "topics" && operand == Operand::Existing && has_name {
            words.push("--exact".to_owned());
        }
        words.extend(self.options.iter().cloned());
        Ok(words)
    }
}

fn is_properties_file(word: &str) -> bool {
    word.ends_with(".properties") && std::path::Path::new(word).is_file()
}

/// `--partitions` for `-p`, and `--partitions=3` for `-p3` or `-p=3`.
fn long_form(tool: &str, word: &str) -> Option<String> {
    LETTERS.iter().find_map(|(letter, name)| {
        let rest = word.strip_prefix('-')?.strip_prefix(*letter)?;
        accepted_options(tool).find(|it| it.name == *name)?;
        match rest.chars().next() {
            None | Some('=') => Some(format!("--{name}{rest}")),
            Some('0'..='9') => Some(format!("--{name}={rest}")),
            Some(_) => None,
        }
    })
}
