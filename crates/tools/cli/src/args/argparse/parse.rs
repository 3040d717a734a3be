//! The parser. It prints nothing.

use super::{
    definition::{Action, Argument, Command, Count, Program, groups},
    matches::{Matches, check},
    suggest,
};
use crate::args::slips::{Occurrence, Repeat};

/// The reason why a command line yields no [`Matches`].
#[derive(Debug)]
pub(crate) enum Stop {
    /// `--help` of the program, or of a sub-command.
    Help(Option<&'static Command>),
    Version,
    Mistake(Mistake),
}

/// A mistake in a command line.
#[derive(Debug)]
pub(crate) struct Mistake {
    /// The sub-command whose usage belongs to the message.
    pub(super) command: Option<&'static Command>,
    pub(crate) message: String,
    /// Known names that resemble an unknown one.
    pub(super) suggestions: Vec<&'static str>,
    pub(super) kind: Kind,
}

/// The mistakes that have a remedy of their own.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// An unknown word, without its value.
    Unrecognized(String),
    MissingCommand,
    Other,
}

impl Mistake {
    pub(super) const fn new(command: Option<&'static Command>, message: String) -> Self {
        Self {
            command,
            message,
            suggestions: Vec::new(),
            kind: Kind::Other,
        }
    }

    fn unrecognized(command: Option<&'static Command>, words: &str) -> Self {
        let name = words.split('=').next().unwrap_or_default();
        Self {
            kind: Kind::Unrecognized(name.to_owned()),
            ..Self::new(command, format!("unrecognized arguments: '{words}'"))
        }
    }
}

impl Program {
    /// Parses a command line without printing anything.
    pub(crate) fn try_parse(&self, arguments: &[String]) -> Result<Matches, Stop> {
        let (matches, missing) = self.read_all(arguments)?;
        missing.map_or(Ok(matches), Err)
    }

    /// Like [`Self::try_parse`], but required options may be missing.
    pub(crate) fn read(&self, arguments: &[String]) -> Result<Matches, Stop> {
        Ok(self.read_all(arguments)?.0)
    }

    /// The matches, and the mistake of a missing option.
    fn read_all(&self, arguments: &[String]) -> Result<(Matches, Option<Stop>), Stop> {
        let mut parser = Parser {
            program: self,
            command: None,
            known: self.arguments_of(None),
            rest: arguments,
            is_after_separator: false,
            matches: Matches::default(),
        };
        parser.read()?;
        // A missing option of the program is reported last, so that a sub-command's `--help` works without it.
        let mut missing = parser.missing();
        if !self.commands.is_empty() {
            parser.enter_command()?;
            parser.read()?;
            missing = missing.or_else(|| parser.missing());
        }
        Ok((parser.matches, missing))
    }
}

struct Parser<'a> {
    program: &'a Program,
    command: Option<&'static Command>,
    /// Apache's arguments of the program, or of the sub-command once that is known.
    known: Vec<&'static Argument>,
    rest: &'a [String],
    /// Whether `--` was read, after which nothing is an option.
    is_after_separator: bool,
    matches: Matches,
}

impl<'a> Parser<'a> {
    /// Reads arguments up to the sub-command or the end.
    fn read(&mut self) -> Result<(), Stop> {
        let defaults = self.known.iter();
        let defaults = defaults.filter_map(|it| Some((it.name, it.default?)));
        self.matches.defaults.extend(defaults);
        let positional = self.known.iter().copied().find(|it| it.is_positional());
        let capacity = positional.map_or(0, |it| most(it.count));
        let expects_command = self.command.is_none() && !self.program.commands.is_empty();
        let mut values = Vec::new();
        while let Some((word, rest)) = self.rest.split_first() {
            if self.is_option(word) {
                self.rest = rest;
                match word.as_str() {
                    "--" => self.is_after_separator = true,
                    _ => self.read_option(word)?,
                }
            } else if values.len() < capacity {
                self.rest = rest;
                values.push(word.as_str());
                if !self.is_after_separator {
                    self.matches.operands.push(word.clone());
                }
            } else if expects_command && !self.is_after_separator {
                break;
            } else {
                let rest = self.rest.join(" ");
                return Err(Stop::Mistake(Mistake::unrecognized(self.command, &rest)));
            }
        }
        match positional {
            Some(argument) if !values.is_empty() => self.store(argument, &values),
            Some(argument) if needs_value(argument.count) => {
                Err(self.mistake("too few arguments".to_owned()))
            }
            _ => Ok(()),
        }
    }

    /// Whether `word` is an option or `--`. Negative integers are values.
    fn is_option(&self, word: &str) -> bool {
        let is_number = |digits: &str| digits.bytes().all(|byte| byte.is_ascii_digit());
        let is_named = !word.trim_start_matches('-').is_empty()
            && word.strip_prefix('-').is_some_and(|rest| !is_number(rest));
        !self.is_after_separator && (word == "--" || is_named)
    }

    fn read_option(&mut self, word: &'a str) -> Result<(), Stop> {
        let (name, attached) = match word.split_once('=') {
            Some((name, value)) => (name, Some(value)),
            None => (word, None),
        };
        if let Some(argument) = self.find(name)? {
            return self.apply(argument, attached);
        }
        // Short options can be joined, and the last can have its value attached: `-gcFILE`.
        let mut letters = word.chars();
        letters.next();
        while let Some(letter) = letters.next() {
            let short = format!("-{letter}");
            let mut known = self.known.iter().copied();
            let Some(argument) = known.find(|it| it.short == Some(&short)) else {
                return Err(self.unknown_option(word));
            };
            if argument.takes_value() {
                let attached = Some(letters.as_str()).filter(|value| !value.is_empty());
                return self.apply(argument, attached);
            }
            self.apply(argument, None)?;
        }
        Ok(())
    }

    /// The option with this name, or the only one whose name begins with it.
    fn find(&self, name: &str) -> Result<Option<&'static Argument>, Stop> {
        let own = self.command.map_or(&[][..], |command| command.arguments);
        let extensions = own.iter().chain(self.program.arguments);
        let extensions = extensions.filter(|it| it.is_extension);
        let mut all = self.known.iter().copied().chain(extensions);
        if let Some(exact) = all.find(|it| it.names().any(|known| known == name)) {
            return Ok(Some(exact));
        }
        let names = self.known.iter().flat_map(|it| it.names());
        let full = self.expand("option", name, names)?;
        let mut known = self.known.iter().copied();
        Ok(known.find(|it| it.names().any(|name| Some(name) == full)))
    }

    /// The only one of `names` that begins with `prefix`.
    fn expand(
        &self,
        kind: &str,
        prefix: &str,
        names: impl Iterator<Item = &'static str>,
    ) -> Result<Option<&'static str>, Stop> {
        let mut names: Vec<_> = names.filter(|name| name.starts_with(prefix)).collect();
        if names.len() <= 1 {
            return Ok(names.pop());
        }
        names.sort_unstable();
        let names = names.join(", ");
        Err(self.mistake(format!("ambiguous {kind}: {prefix} could match {names}")))
    }

    fn apply(
        &mut self,
        argument: &'static Argument,
        attached: Option<&'a str>,
    ) -> Result<(), Stop> {
        let rival = self.known.iter().find(|other| {
            other.name != argument.name
                && other.exclusive_group().is_some()
                && other.group == argument.group
                && self.matches.has(other.name)
        });
        if let Some(rival) = rival {
            let message = format!("not allowed with argument {}", rival.title());
            return Err(self.mistake_in(argument, &message));
        }
        match (argument.action, attached) {
            (Action::Store | Action::Append, _) => {
                let values = match attached {
                    Some(value) => vec![value],
                    None => self.take_values(argument)?,
                };
                self.matches.occurrences.push(Occurrence {
                    option: argument.name.trim_start_matches('-').to_owned(),
                    values: values.iter().map(|it| (*it).to_owned()).collect(),
                    is_joined: attached.is_some(),
                    repeat: match argument.action {
                        Action::Append => Repeat::List,
                        _ => Repeat::Single,
                    },
                });
                self.store(argument, &values)
            }
            (_, Some(value)) => {
                Err(self.mistake_in(argument, &format!("ignore implicit argument '{value}'")))
            }
            (Action::Flag, None) => self.store(argument, &[]),
            (Action::Help, None) => Err(Stop::Help(self.command)),
            (Action::Version, None) => Err(Stop::Version),
        }
    }

    fn take_values(&mut self, argument: &Argument) -> Result<Vec<&'a str>, Stop> {
        let words = self.rest.iter().take(most(argument.count));
        let words = words.take_while(|word| !self.is_option(word));
        let values: Vec<_> = words.map(String::as_str).collect();
        self.rest = self.rest.get(values.len()..).unwrap_or_default();
        match argument.count {
            Count::One if values.is_empty() => {
                Err(self.mistake_in(argument, "expected one argument"))
            }
            Count::AtLeastOne if values.is_empty() => {
                Err(self.mistake_in(argument, "expected 1 argument(s)"))
            }
            _ => Ok(values),
        }
    }

    fn store(&mut self, argument: &Argument, values: &[&str]) -> Result<(), Stop> {
        for value in values {
            check(argument, value).map_err(|message| self.mistake_in(argument, &message))?;
        }
        let stored = self.matches.values.entry(argument.name).or_default();
        if argument.action != Action::Append {
            stored.clear();
        }
        stored.extend(values.iter().map(|value| (*value).to_owned()));
        Ok(())
    }

    fn enter_command(&mut self) -> Result<(), Stop> {
        let Some((word, rest)) = self.rest.split_first() else {
            return Err(Stop::Mistake(Mistake {
                kind: Kind::MissingCommand,
                ..Mistake::new(self.command, "too few arguments".to_owned())
            }));
        };
        let commands = self.program.commands;
        let named = |name: &str| commands.iter().find(|command| command.name == name);
        let names = self.program.command_names();
        let mut command = named(word);
        if command.is_none() && !word.is_empty() {
            let full = self.expand("command", word, names.iter().copied())?;
            command = full.and_then(named);
        }
        let Some(command) = command else {
            let choices = names.join("', '");
            return Err(Stop::Mistake(Mistake {
                command: None,
                kind: Kind::Other,
                message: format!("invalid choice: '{word}' (choose from '{choices}')"),
                suggestions: suggest::closest(word, names),
            }));
        };
        self.rest = rest;
        self.command = Some(command);
        self.known = self.program.arguments_of(self.command);
        self.matches.command = command.name;
        Ok(())
    }

    /// The mistake of a missing option or group. Of several, argparse4j names the last.
    fn missing(&self) -> Option<Stop> {
        let is_given = |argument: &&Argument| self.matches.has(argument.name);
        let mut required = self.known.iter().filter(|it| it.is_required);
        if let Some(argument) = required.rfind(|it| !is_given(it)) {
            return Some(self.mistake(format!("argument {} is required", argument.title())));
        }
        let (_, members) = groups(&self.known)
            .into_iter()
            .rfind(|(group, members)| group.is_required && !members.iter().any(is_given))?;
        let titles: Vec<_> = members.iter().map(|it| it.title()).collect();
        let titles = titles.join(" ");
        Some(self.mistake(format!("one of the arguments {titles} is required")))
    }

    fn unknown_option(&self, word: &str) -> Stop {
        let mut mistake = Mistake::unrecognized(self.command, word);
        let typed = word.trim_start_matches('-');
        if typed.chars().count() > 1 {
            let options = self.known.iter().filter(|it| !it.is_positional());
            mistake.suggestions = suggest::closest(typed, options.map(|it| it.name));
        }
        Stop::Mistake(mistake)
    }

    fn mistake(&self, message: String) -> Stop {
        Stop::Mistake(Mistake::new(self.command, message))
    }

    fn mistake_in(&self, argument: &Argument, message: &str) -> Stop {
        self.mistake(format!("argument {}: {message}", argument.title()))
    }
}

const fn most(count: Count) -> usize {
    match count {
        Count::One | Count::AtMostOne => 1,
        Count::Any | Count::AtLeastOne => usize::MAX,
    }
}

const fn needs_value(count: Count) -> bool {
    matches!(count, Count::One | Count::AtLeastOne)
}
