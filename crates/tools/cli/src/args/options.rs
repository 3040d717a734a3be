//! Parses command lines as jopt-simple does, the Java library that most of Apache Kafka's tools use.

mod help;
mod parse;

pub(crate) use help::words;
pub(crate) use parse::{Given, ParseError, Parsed};

use crate::{
    io::Sink,
    java::{KAFKA_VERSION, remedies::NAME_BROKERS},
    print::report,
};

/// Whether an option has a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Takes {
    /// No value.
    Nothing,
    /// A value, with its type and its description in the help.
    Value(Kind, &'static str),
    /// An optional value, with its type and its description in the help.
    Maybe(Kind, &'static str),
}

/// Type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Text,
    Int,
    Long,
    /// A type with its own name in the help, such as the constants of an enum.
    Named(&'static str),
}

impl Kind {
    const fn name(self) -> &'static str {
        match self {
            Self::Text => "String",
            Self::Int => "Integer",
            Self::Long => "Long",
            Self::Named(name) => name,
        }
    }
}

/// One option.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Opt {
    pub(crate) name: &'static str,
    pub(crate) takes: Takes,
    pub(crate) help: &'static str,
    /// Value when the option is not given.
    pub(crate) default: Option<&'static str>,
    /// Marked with `*` in the table. [`Usage::missing`] checks that it is given.
    pub(crate) is_required: bool,
    /// Apache Kafka's tool does not have the option, so the table leaves it out.
    pub(crate) is_extension: bool,
}

/// An option without a value.
pub(crate) const fn flag(name: &'static str, help: &'static str) -> Opt {
    Opt {
        name,
        takes: Takes::Nothing,
        help,
        default: None,
        is_required: false,
        is_extension: false,
    }
}

/// An option with a text.
pub(crate) const fn text(name: &'static str, what: &'static str, help: &'static str) -> Opt {
    Opt {
        name,
        takes: Takes::Value(Kind::Text, what),
        help,
        default: None,
        is_required: false,
        is_extension: false,
    }
}

impl Opt {
    /// With a value of another type.
    pub(crate) const fn of(mut self, kind: Kind) -> Self {
        self.takes = match self.takes {
            Takes::Nothing => Takes::Nothing,
            Takes::Value(_, what) => Takes::Value(kind, what),
            Takes::Maybe(_, what) => Takes::Maybe(kind, what),
        };
        self
    }

    /// The value may be left out.
    pub(crate) const fn optional(mut self) -> Self {
        if let Takes::Value(kind, what) = self.takes {
            self.takes = Takes::Maybe(kind, what);
        }
        self
    }

    /// As an option that jopt-simple itself requires.
    pub(crate) const fn required(mut self) -> Self {
        self.is_required = true;
        self
    }

    /// As an option that Apache Kafka's tool does not have.
    pub(crate) const fn extension(mut self) -> Self {
        self.is_extension = true;
        self
    }

    /// With a default.
    pub(crate) const fn or(mut self, default: &'static str) -> Self {
        self.default = Some(default);
        self
    }
}

/// The options of a tool, and what it is for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Usage {
    pub(crate) purpose: &'static str,
    pub(crate) options: &'static [Opt],
}

/// The options that every tool has.
pub(crate) const HELP: Opt = flag("help", "Print usage information.");
pub(crate) const VERSION: Opt = flag("version", "Display Kafka version.");

/// The option of every tool that lists or describes. [`Format::parse`](crate::print::output::Format::parse) reads its value.
pub(crate) const OUTPUT: Opt = text("output", "format", crate::print::output::HELP).extension();

/// The options that the commands for records share.
pub(crate) mod shared {
    use super::{Opt, text};

    pub(crate) const PARTITIONS: Opt = text(
        "partitions",
        "list",
        "Only these partitions, such as 0,4-7.",
    )
    .extension();
    pub(crate) const KEY_FORMAT: Opt = text(
        "key-format",
        "format",
        "The format of keys, such as schema, hex or long.",
    )
    .extension();
    pub(crate) const VALUE_FORMAT: Opt = text(
        "value-format",
        "format",
        "The format of values, like --key-format.",
    )
    .extension();
    pub(crate) const NOTATION: Opt = text(
        "notation",
        "name",
        "The form of decoded decimals and times: readable, plain or standard. Use plain to calculate with them.",
    )
    .extension();
    pub(crate) const SCHEMA_REGISTRY: Opt =
        text("schema-registry", "url", "The URLs of the schema registry.").extension();
    pub(crate) const RESET_SINCE: Opt = text(
        "since",
        "time",
        "Reset offsets to a time, such as 2h or 2026-03-01T14:30Z.",
    )
    .extension();
    pub(crate) const RESET_OFFSET: Opt = text(
        "offset",
        "offset",
        "Reset offsets to a number, to earliest or to latest.",
    )
    .extension();
    pub(crate) const FROM_GROUP: Opt = text(
        "from-group",
        "group",
        "Reset offsets to those of a consumer group or a streams group.",
    )
    .extension();

    /// The options above that set a property of a reader or a formatter, each with its key.
    pub(crate) const DECODING: [(&str, &str); 3] = [
        ("key-format", "key.format"),
        ("value-format", "value.format"),
        ("schema-registry", "schema.registry.url"),
    ];
}

impl Usage {
    /// jopt-simple's message if required options are missing. `--help` needs none of them.
    pub(crate) fn missing(&self, parsed: &Parsed) -> Option<String> {
        let required = self.options.iter().filter(|opt| opt.is_required);
        let mut names: Vec<_> = required.map(|opt| opt.name).collect();
        names.retain(|name| !parsed.has(name));
        let is_missing = !names.is_empty() && !parsed.has("help");
        is_missing.then(|| format!("Missing required option(s) [{}]", names.join(", ")))
    }

    /// Reads a command line.
    pub(crate) fn parse(&self, arguments: &[String]) -> Result<Parsed, ParseError> {
        Parsed::parse(self.options, arguments)
    }

    /// The table of options.
    pub(crate) fn table(&self) -> String {
        help::table(self.options)
    }

    /// Reports a mistake, followed by the table unless a person reads it. Returns the exit code.
    pub(crate) fn refuse(&self, err: &Sink, message: impl std::fmt::Display) -> i32 {
        if err.is_plain() {
            report::mistake(err, &self.with_dashes(message.to_string()));
        } else {
            err.text(format_args!("{message}\n{}", self.table()));
        }
        1
    }

    /// `message` with `--topic` in place of jopt-simple's `[topic]`.
    fn with_dashes(&self, message: String) -> String {
        self.options.iter().fold(message, |message, opt| {
            let (name, typed) = (opt.name, format!("--{}", opt.name));
            let unquoted = message.replace(&format!("\"[{name}]\""), &typed);
            unquoted.replace(&format!("[{name}]"), &typed)
        })
    }

    /// Answers `--help`, `--version` and a command line with no options at all.
    pub(crate) fn answer(&self, parsed: &Parsed, out: &Sink, err: &Sink) -> Option<i32> {
        if parsed.is_bare() || parsed.has("help") {
            err.text(format_args!("{}\n{}", self.purpose, self.table()));
            return Some(1);
        }
        if parsed.has("version") {
            out.line(KAFKA_VERSION);
            return Some(0);
        }
        None
    }

    /// Refuses a command line without one of `names`.
    pub(crate) fn require(&self, parsed: &Parsed, names: &[&str], err: &Sink) -> Result<(), i32> {
        match names.iter().find(|name| !parsed.has(name)) {
            Some(&"bootstrap-server") if err.is_plain() => {
                report::on_terminal(
                    err,
                    "Missing required argument --bootstrap-server",
                    Some(NAME_BROKERS),
                );
                Err(1)
            }
            Some(name) => {
                Err(self.refuse(err, format_args!("Missing required argument \"[{name}]\"")))
            }
            None => Ok(()),
        }
    }

    /// Refuses `name` together with any of `others`.
    pub(crate) fn exclude(
        &self,
        parsed: &Parsed,
        name: &str,
        others: &[&str],
        err: &Sink,
    ) -> Result<(), i32> {
        if !parsed.has(name) {
            return Ok(());
        }
        match others.iter().find(|other| parsed.has(other)) {
            Some(other) => Err(self.refuse(
                err,
                format_args!("Option \"[{name}]\" can't be used with option \"[{other}]\""),
            )),
            None => Ok(()),
        }
    }
}
