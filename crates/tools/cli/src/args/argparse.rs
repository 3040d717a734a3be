//! Command lines in the style of argparse4j, the Java library that some of Apache Kafka's tools use.
//!
//! A tool defines a [`Program`] as a constant, and calls [`Program::parse`]:
//!
//! ```text
//! const PAYLOAD: Group = Group::exclusive().required();
//! const PROGRAM: Program = Program::new("kafka-example", "An example.")
//!     .showing_defaults()
//!     .arguments(&[
//!         option("--topic", "The topic.").metavar("TOPIC").required(),
//!         option("--size", "The record size.").of(Type::Integer).group(PAYLOAD),
//!         flag("--monotonic", "Count upwards.").group(PAYLOAD),
//!         option("--acks", "The acks.").of(Type::Integer).choices(&["0", "1", "-1"]).default("-1"),
//!         option("--command-property", "Client properties.").count(Count::AtLeastOne),
//!     ]);
//! ```

mod definition;
mod help;
mod matches;
mod parse;
mod suggest;
#[cfg(test)]
mod tests;
mod text;

pub(crate) use definition::{
    Argument, Command, Count, Group, OUTPUT, Program, Type, VERSION, flag, list, option, positional,
};
pub(crate) use matches::Matches;
pub(crate) use parse::{Mistake, Stop};

use crate::{io::Sink, java::KAFKA_VERSION, print::report};

/// The commit of Apache Kafka that [`KAFKA_VERSION`] was built from.
pub(crate) const KAFKA_COMMIT: &str = "26b251a451ce941d";

impl Program {
    /// Parses a command line. The error is the exit code, after the help or an error message was printed.
    pub(crate) fn parse(
        &self,
        arguments: &[String],
        out: &Sink,
        err: &Sink,
    ) -> Result<Matches, i32> {
        if arguments.is_empty() && self.helps_without_arguments {
            out.text(self.help(None));
            return Err(0);
        }
        self.try_parse(arguments).map_err(|stop| match stop {
            Stop::Help(command) => {
                out.text(self.help(command));
                self.help_exit_code
            }
            Stop::Version => {
                out.line(format_args!("{KAFKA_VERSION} (Commit:{KAFKA_COMMIT})"));
                0
            }
            Stop::Mistake(mistake) => self.report(&mistake, err),
        })
    }

    /// Reports a mistake that the tool found after parsing, in the form of the parser's own. Returns the exit
    /// code.
    pub(crate) fn refuse(&self, message: impl Into<String>, err: &Sink) -> i32 {
        self.report(&Mistake::new(None, message.into()), err)
    }

    /// The advice for a person who misplaced or mistyped a name.
    fn remedy(&self, mistake: &Mistake) -> Option<String> {
        let unknown = match &mistake.kind {
            parse::Kind::Unrecognized(word) => Some(word.as_str()),
            _ => None,
        };
        if let Some(command) = mistake.command
            && let Some(misplaced) = self.arguments.iter().find(|it| Some(it.name) == unknown)
        {
            return Some(format!("Put {} before `{}`.", misplaced.name, command.name));
        }
        let undashed = unknown.and_then(|it| it.strip_prefix("--"));
        if let Some(command) = self.commands.iter().find(|it| Some(it.name) == undashed) {
            return Some(format!("Write `{}` without dashes.", command.name));
        }
        if mistake.kind == parse::Kind::MissingCommand {
            let names = Vec::from_iter(self.commands.iter().map(|it| it.name));
            return Some(format!("Add one of the commands: {}", names.join(", ")));
        }
        let names = mistake.suggestions.join(" or ");
        (!names.is_empty()).then(|| format!("Did you mean {names}?"))
    }

    fn report(&self, mistake: &Mistake, err: &Sink) -> i32 {
        let message = &mistake.message;
        if err.is_plain() {
            match self.remedy(mistake) {
                Some(remedy) => report::on_terminal(err, message, Some(&remedy)),
                None => report::mistake(err, message),
            }
            return 1;
        }
        if self.has_terse_errors {
            // Apache Kafka prints no line end here.
            err.text(format_args!(
                "Command line error: {message}. Type --help for help."
            ));
            return 1;
        }
        err.text(self.usage(mistake.command));
        err.text(text::wrap(&format!("{}: error: {message}\n", self.name), 0));
        if !mistake.suggestions.is_empty() {
            err.line("\nDid you mean:");
            for name in &mistake.suggestions {
                err.line(format_args!("\t{name}"));
            }
        }
        1
    }
}
