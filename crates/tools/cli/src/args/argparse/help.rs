//! The usage and the help of a program or sub-command.

use super::{
    definition::{Action, Argument, Command, Count, Program, groups},
    text::{self, entry, wrap},
};

impl Program {
    /// The usage of a sub-command, or of the program itself.
    pub(super) fn usage(&self, command: Option<&Command>) -> String {
        let mut parts = Vec::new();
        if let Some(command) = command {
            let mut outer = self.arguments_of(None);
            outer.retain(|it| it.is_required || it.group.is_some_and(|group| group.is_required));
            parts = synopsis(&outer);
            parts.push(command.name.to_owned());
        }
        parts.extend(synopsis(&self.arguments_of(command)));
        if command.is_none() && !self.commands.is_empty() {
            parts.extend([self.command_metavar(), "...".to_owned()]);
        }
        text::usage(self.name, &parts)
    }

    /// The help of a sub-command, or of the program itself.
    pub(crate) fn help(&self, command: Option<&Command>) -> String {
        let arguments = self.arguments_of(command);
        let shows_defaults = self.shows_defaults && command.is_none();
        let entries = |is_listed: &dyn Fn(&Argument) -> bool| -> String {
            let listed = arguments.iter().filter(|it| is_listed(it));
            listed.map(|it| describe(it, shows_defaults)).collect()
        };
        let has_section =
            |group: super::Group| !group.title.is_empty() || !group.description.is_empty();
        let mut positionals = entries(&|it| it.is_positional());
        let mut commands = command.map_or_else(|| self.command_entries(), |_| String::new());
        if !self.has_command_section {
            positionals.push_str(&std::mem::take(&mut commands));
        }
        let options =
            entries(&|it| !it.is_positional() && it.group.is_none_or(|it| !has_section(it)));
        let mut sections = vec![
            ("positional arguments", positionals),
            ("optional arguments", options),
            ("commands", commands),
        ];
        for (group, _) in groups(&arguments) {
            if has_section(group) {
                let description = match group.description {
                    "" => String::new(),
                    text => format!("  {}\n\n", wrap(text, 2)),
                };
                let members = entries(&|it| it.group == Some(group));
                sections.push((group.title, description + members.as_str()));
            }
        }

        let mut help = self.usage(command);
        let description = command.map_or(self.description, |command| command.description);
        if !description.is_empty() {
            help.push_str(&format!("\n{}\n", wrap(description, 0)));
        }
        for (title, body) in sections.iter().filter(|(_, body)| !body.is_empty()) {
            let end = if title.is_empty() { "" } else { ":\n" };
            help.push_str(&format!("\n{title}{end}{body}"));
        }
        help
    }

    fn command_metavar(&self) -> String {
        if self.has_command_section {
            return "COMMAND".to_owned();
        }
        format!("{{{}}}", self.command_names().join(","))
    }

    fn command_entries(&self) -> String {
        if self.commands.is_empty() {
            return String::new();
        }
        let commands = self.commands.iter();
        let entries = commands.map(|it| entry(&format!("  {}", it.name), it.help));
        entry(&self.command_metavar(), "") + entries.collect::<String>().as_str()
    }
}

/// The parts of a usage: options, exclusive groups, then the positional argument.
fn synopsis(arguments: &[&'static Argument]) -> Vec<String> {
    let form = |it: &Argument| with_values(it.names().next().unwrap_or(it.name), it);
    let mut parts = Vec::new();
    for argument in arguments {
        if !argument.is_positional() && argument.exclusive_group().is_none() {
            let form = form(argument);
            parts.push(if argument.is_required {
                form
            } else {
                format!("[{form}]")
            });
        }
    }
    for (group, members) in groups(arguments) {
        if !group.is_exclusive {
            continue;
        }
        let (open, close) = match (group.is_required, members.len()) {
            (true, 1) => ("", ""),
            (true, _) => ("(", ")"),
            (false, _) => ("[", "]"),
        };
        for (index, member) in members.iter().enumerate() {
            if index > 0 {
                parts.push("|".to_owned());
            }
            let open = if index == 0 { open } else { "" };
            let close = if index + 1 == members.len() {
                close
            } else {
                ""
            };
            parts.push(format!("{open}{}{close}", form(member)));
        }
    }
    let positionals = arguments.iter().filter(|it| it.is_positional());
    parts.extend(positionals.map(|it| values(it)));
    parts
}

/// The entry of an argument in the help.
fn describe(argument: &Argument, shows_default: bool) -> String {
    let title = if argument.is_positional() {
        metavar(argument)
    } else {
        let forms = argument.names().map(|name| with_values(name, argument));
        forms.collect::<Vec<_>>().join(", ")
    };
    let default = match argument.action {
        Action::Flag => Some("false"),
        _ => argument.default,
    };
    match default.filter(|_| shows_default) {
        Some(default) => {
            let help = format!("{} (default: {default})", argument.help);
            entry(&title, help.trim_start())
        }
        None => entry(&title, argument.help),
    }
}

fn with_values(name: &str, argument: &Argument) -> String {
    if argument.takes_value() {
        format!("{name} {}", values(argument))
    } else {
        name.to_owned()
    }
}

fn values(argument: &Argument) -> String {
    let name = metavar(argument);
    match argument.count {
        Count::One => name,
        Count::AtMostOne => format!("[{name}]"),
        Count::Any => format!("[{name} [{name} ...]]"),
        Count::AtLeastOne => format!("{name} [{name} ...]"),
    }
}

fn metavar(argument: &Argument) -> String {
    let name = argument.name.trim_start_matches('-').replace('-', "_");
    match argument.metavar {
        Some(metavar) => metavar.to_owned(),
        None if !argument.choices.is_empty() => format!("{{{}}}", argument.choices.join(",")),
        None if argument.is_positional() => name,
        None => name.to_uppercase(),
    }
}
