//! The definitions of programs, sub-commands and options. They are plain data with `const` builders.

/// The effect of an option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Takes values. If the option is repeated, the last occurrence counts.
    Store,
    /// Takes a value. If the option is repeated, all values are kept.
    Append,
    /// Takes no value.
    Flag,
    /// Prints the help and ends the program.
    Help,
    /// Prints the version and ends the program.
    Version,
}

/// The number of values that an argument takes: argparse4j's `nargs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Count {
    One,
    /// `?`
    AtMostOne,
    /// `*`
    Any,
    /// `+`
    AtLeastOne,
}

/// The type of a value, named after its Java class.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    String,
    Short,
    Integer,
    Long,
    Double,
}

/// A group of options. Options whose groups are equal belong together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Group {
    /// The heading in the help. Without one, the options are listed with all others.
    pub(crate) title: &'static str,
    pub(crate) description: &'static str,
    /// Whether at most one of the options may be given.
    pub(crate) is_exclusive: bool,
    /// Whether one of the options must be given.
    pub(crate) is_required: bool,
}

impl Group {
    /// Options that only share a heading in the help.
    pub(crate) const fn section(title: &'static str) -> Self {
        Self {
            title,
            description: "",
            is_exclusive: false,
            is_required: false,
        }
    }

    /// Options of which at most one may be given.
    pub(crate) const fn exclusive() -> Self {
        Self {
            is_exclusive: true,
            ..Self::section("")
        }
    }

    pub(crate) const fn required(mut self) -> Self {
        self.is_required = true;
        self
    }

    pub(crate) const fn titled(mut self, title: &'static str, description: &'static str) -> Self {
        (self.title, self.description) = (title, description);
        self
    }
}

/// An option or a positional argument.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Argument {
    /// The long name with its dashes, or the name of a positional argument.
    pub(crate) name: &'static str,
    /// The short name with its dash.
    pub(crate) short: Option<&'static str>,
    pub(crate) help: &'static str,
    pub(crate) action: Action,
    pub(crate) count: Count,
    pub(crate) value_type: Type,
    /// The valid values. If there are none, every value of the type is valid.
    pub(crate) choices: &'static [&'static str],
    pub(crate) default: Option<&'static str>,
    pub(crate) metavar: Option<&'static str>,
    pub(crate) group: Option<Group>,
    pub(crate) is_required: bool,
    /// Whether only Ottla has the option. Apache's help does not show it, and it cannot be abbreviated. If it
    /// belongs to the program, it is also accepted after a sub-command.
    pub(crate) is_extension: bool,
}

/// An option with a value.
pub(crate) const fn option(name: &'static str, help: &'static str) -> Argument {
    Argument {
        name,
        short: None,
        help,
        action: Action::Store,
        count: Count::One,
        value_type: Type::String,
        choices: &[],
        default: None,
        metavar: None,
        group: None,
        is_required: false,
        is_extension: false,
    }
}

/// An option that can be repeated, with one value each time.
pub(crate) const fn list(name: &'static str, help: &'static str) -> Argument {
    Argument {
        action: Action::Append,
        ..option(name, help)
    }
}

/// An option without a value.
pub(crate) const fn flag(name: &'static str, help: &'static str) -> Argument {
    Argument {
        action: Action::Flag,
        ..option(name, help)
    }
}

/// A positional argument. A program or sub-command can have one.
pub(crate) const fn positional(name: &'static str, count: Count, help: &'static str) -> Argument {
    option(name, help).count(count)
}

/// `--help`, which the parser adds to each program and sub-command.
pub(super) const HELP: Argument = Argument {
    action: Action::Help,
    ..option("--help", "show this help message and exit").short("-h")
};

/// `--version`.
pub(crate) const VERSION: Argument = Argument {
    action: Action::Version,
    ..option(
        "--version",
        "show the version of this Kafka distribution and exit",
    )
    .short("-v")
};

/// `--output`, for [`Format::parse`](crate::print::output::Format::parse).
pub(crate) const OUTPUT: Argument = Argument {
    is_extension: true,
    ..option("--output", crate::print::output::HELP)
        .metavar("FORMAT")
        .choices(&["text", "json"])
};

impl Argument {
    pub(crate) const fn short(mut self, short: &'static str) -> Self {
        self.short = Some(short);
        self
    }

    pub(crate) const fn count(mut self, count: Count) -> Self {
        self.count = count;
        self
    }

    pub(crate) const fn of(mut self, value_type: Type) -> Self {
        self.value_type = value_type;
        self
    }

    pub(crate) const fn choices(mut self, choices: &'static [&'static str]) -> Self {
        self.choices = choices;
        self
    }

    pub(crate) const fn default(mut self, value: &'static str) -> Self {
        self.default = Some(value);
        self
    }

    /// Sets the name of the value in the help. Otherwise it is `CLUSTER_ID` for `--cluster-id`.
    pub(crate) const fn metavar(mut self, metavar: &'static str) -> Self {
        self.metavar = Some(metavar);
        self
    }

    pub(crate) const fn group(mut self, group: Group) -> Self {
        self.group = Some(group);
        self
    }

    pub(crate) const fn required(mut self) -> Self {
        self.is_required = true;
        self
    }

    pub(crate) fn is_positional(&self) -> bool {
        !self.name.starts_with('-')
    }

    pub(crate) const fn takes_value(&self) -> bool {
        matches!(self.action, Action::Store | Action::Append)
    }

    /// All names, in the order of the help.
    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        let names = match self.action {
            Action::Help | Action::Version => [self.short, Some(self.name)],
            _ => [Some(self.name), self.short],
        };
        names.into_iter().flatten()
    }

    /// The names as error messages have them: `--config/-c`.
    pub(super) fn title(&self) -> String {
        self.names().collect::<Vec<_>>().join("/")
    }

    pub(super) fn exclusive_group(&self) -> Option<Group> {
        self.group.filter(|group| group.is_exclusive)
    }
}

/// A sub-command.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Command {
    pub(crate) name: &'static str,
    /// The text in the program's help.
    pub(crate) help: &'static str,
    /// The text in the sub-command's own help.
    pub(crate) description: &'static str,
    pub(crate) arguments: &'static [Argument],
    /// Whether only Ottla has the sub-command. The help lists it, but usage lines and error messages do not, and
    /// it cannot be abbreviated.
    pub(crate) is_extension: bool,
}

impl Command {
    pub(crate) const fn new(
        name: &'static str,
        help: &'static str,
        arguments: &'static [Argument],
    ) -> Self {
        Self {
            name,
            help,
            description: "",
            arguments,
            is_extension: false,
        }
    }

    pub(crate) const fn description(mut self, description: &'static str) -> Self {
        self.description = description;
        self
    }

    pub(crate) const fn extension(mut self) -> Self {
        self.is_extension = true;
        self
    }
}

/// A tool.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Program {
    pub(crate) name: &'static str,
    pub(crate) description: &'static str,
    /// The program's own arguments, which precede the sub-command.
    pub(crate) arguments: &'static [Argument],
    pub(crate) commands: &'static [Command],
    pub(super) has_help: bool,
    pub(super) help_exit_code: i32,
    pub(super) helps_without_arguments: bool,
    pub(super) shows_defaults: bool,
    pub(super) has_command_section: bool,
    pub(super) has_terse_errors: bool,
}

impl Program {
    pub(crate) const fn new(name: &'static str, description: &'static str) -> Self {
        Self {
            name,
            description,
            arguments: &[],
            commands: &[],
            has_help: true,
            help_exit_code: 0,
            helps_without_arguments: false,
            shows_defaults: false,
            has_command_section: false,
            has_terse_errors: false,
        }
    }

    pub(crate) const fn arguments(mut self, arguments: &'static [Argument]) -> Self {
        self.arguments = arguments;
        self
    }

    pub(crate) const fn commands(mut self, commands: &'static [Command]) -> Self {
        self.commands = commands;
        self
    }

    /// Removes the program's own `--help`. Sub-commands keep theirs.
    pub(crate) const fn without_help(mut self) -> Self {
        self.has_help = false;
        self
    }

    /// Sets the exit code of `--help`, which is 0 otherwise. It is 1 in the tools that treat every
    /// `ArgumentParserException` as an error.
    pub(crate) const fn help_exit_code(mut self, code: i32) -> Self {
        self.help_exit_code = code;
        self
    }

    /// Makes an empty command line print the help and exit with 0.
    pub(crate) const fn helping_without_arguments(mut self) -> Self {
        self.helps_without_arguments = true;
        self
    }

    /// Appends `(default: ...)` to the help of the program's own options: argparse4j's `defaultHelp`.
    pub(crate) const fn showing_defaults(mut self) -> Self {
        self.shows_defaults = true;
        self
    }

    /// Lists the sub-commands under the heading `commands`, and calls them `COMMAND` in the usage.
    pub(crate) const fn with_command_section(mut self) -> Self {
        self.has_command_section = true;
        self
    }

    /// Reports mistakes as `Command line error: ...`, without the usage.
    pub(crate) const fn with_terse_errors(mut self) -> Self {
        self.has_terse_errors = true;
        self
    }

    /// Apache's arguments of a sub-command, or of the program itself, beginning with `--help`.
    pub(super) fn arguments_of(&self, command: Option<&Command>) -> Vec<&'static Argument> {
        let help = (self.has_help || command.is_some()).then_some(&HELP);
        let own = command.map_or(self.arguments, |command| command.arguments);
        let own = own.iter().filter(|argument| !argument.is_extension);
        help.into_iter().chain(own).collect()
    }

    /// The names of Apache's sub-commands.
    pub(super) fn command_names(&self) -> Vec<&'static str> {
        let commands = self.commands.iter().filter(|command| !command.is_extension);
        commands.map(|command| command.name).collect()
    }
}

/// The groups of `arguments` with their members, in the order of their first members.
pub(super) fn groups(arguments: &[&'static Argument]) -> Vec<(Group, Vec<&'static Argument>)> {
    let mut groups: Vec<(Group, Vec<_>)> = Vec::new();
    for &argument in arguments {
        let Some(group) = argument.group else {
            continue;
        };
        match groups.iter_mut().find(|(known, _)| *known == group) {
            Some((_, members)) => members.push(argument),
            None => groups.push((group, vec![argument])),
        }
    }
    groups
}
