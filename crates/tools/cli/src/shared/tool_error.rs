//! The error with which a tool ends: an exception with its cause, a bare message, or a mistake in the command line.
//!
//! Apache Kafka's tools print the same error in different forms, so each tool chooses one of the `report` methods.
//! The group tools have their own error, since they also choose the exit code by the kind of failure.

use std::{ffi::OsString, fmt::Display};

use ottla_client::ClientError;

use crate::{
    args::options::{ParseError, Parsed, Usage},
    io::{Io, Sink, lossy},
    java::{exception::Exception, remedies::SEE_HELP},
    print::report,
    shared::runtime,
};

/// Runs `execute` unless the command line asks for the help or lacks a `required` option. Returns the exit code.
pub(crate) fn run(
    usage: &Usage,
    required: &[&str],
    arguments: Vec<OsString>,
    io: &Io,
    execute: impl AsyncFnOnce(&Parsed, &Io) -> Result<i32, ToolError>,
) -> i32 {
    let fail = |error: ToolError| error.report(io, &io.err, "");
    let parsed = match usage.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return fail(error.into()),
    };
    if let Some(code) = usage.answer(&parsed, &io.out, &io.err) {
        return code;
    }
    if let Err(code) = usage.require(&parsed, required, &io.err) {
        return code;
    }
    runtime::run(io, async {
        execute(&parsed, io).await.unwrap_or_else(fail)
    })
}

/// The error with which a tool ends.
#[derive(Clone, Debug)]
pub(crate) struct ToolError {
    kind: Kind,
    exception: Exception,
    /// A more precise reason, such as the line of a file. A terminal gets only this.
    cause: Option<Box<Exception>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Thrown,
    Terse,
    Usage,
}

impl ToolError {
    /// An error of which Apache Kafka's tools print only the message.
    pub(crate) fn terse(message: impl Into<String>) -> Self {
        let exception = Exception::new("org.apache.kafka.tools.TerseException", message);
        Self {
            kind: Kind::Terse,
            ..exception.into()
        }
    }

    /// A mistake in the command line. The table of options follows its message.
    pub(crate) fn usage(message: impl Into<String>) -> Self {
        Self {
            kind: Kind::Usage,
            ..Exception::illegal_argument(message)
                .with_remedy(SEE_HELP)
                .into()
        }
    }

    /// An `AdminCommandFailedException`.
    pub(crate) fn command_failed(message: impl Into<String>) -> Self {
        Exception::new(
            "org.apache.kafka.tools.AdminCommandFailedException",
            message,
        )
        .into()
    }

    /// An `AdminOperationException`.
    pub(crate) fn operation(message: impl Into<String>) -> Self {
        Exception::new("org.apache.kafka.tools.AdminOperationException", message).into()
    }

    pub(crate) fn caused_by(mut self, cause: Exception) -> Self {
        self.cause = Some(Box::new(cause));
        self
    }

    /// This error inside a `RuntimeException`.
    pub(crate) fn unchecked(self) -> Self {
        Self {
            kind: Kind::Thrown,
            exception: self.exception.in_runtime(),
            cause: self.cause.or_else(|| Some(Box::new(self.exception))),
        }
    }

    pub(crate) fn is_terse(&self) -> bool {
        self.kind == Kind::Terse
    }

    pub(crate) fn is_usage(&self) -> bool {
        self.kind == Kind::Usage
    }

    pub(crate) const fn exception(&self) -> &Exception {
        &self.exception
    }

    /// The exception that is explained in plain words.
    pub(crate) fn reason(&self) -> &Exception {
        self.cause.as_deref().unwrap_or(&self.exception)
    }

    /// Prints only the message. Returns the exit code.
    pub(crate) fn report_message(&self, io: &Io) -> i32 {
        report::failure(io, self.reason(), || {
            io.err.line(self.exception.text());
            1
        })
    }

    /// Prints the message, and unless it is terse, the exception and an empty line. Returns the exit code.
    pub(crate) fn report_trace(&self, io: &Io) -> i32 {
        if self.is_terse() {
            return self.report_message(io);
        }
        report::failure(io, self.reason(), || report::trace(io, &self.exception))
    }

    /// Prints the message after `prefix` to `sink`, and unless it is terse, the exception, its cause and an
    /// empty line. Returns the exit code.
    pub(crate) fn report(&self, io: &Io, sink: &Sink, prefix: impl Display) -> i32 {
        let plain = self
            .cause
            .as_ref()
            .map_or_else(|| self.exception.clone(), |it| it.first_line());
        report::failure(io, &plain, || {
            let exception = &self.exception;
            let mut text = format!("{prefix}{}\n", exception.text());
            if !self.is_terse() {
                text += &format!("{exception}\n");
                let cause = self.cause.as_ref().map(ToString::to_string);
                if let Some(cause) = cause.filter(|cause| cause != exception.text()) {
                    text += &format!("Caused by: {cause}\n");
                }
                text.push('\n');
            }
            sink.text(text);
            1
        })
    }
}

impl From<Exception> for ToolError {
    fn from(exception: Exception) -> Self {
        Self {
            kind: Kind::Thrown,
            exception,
            cause: None,
        }
    }
}

impl From<String> for ToolError {
    fn from(message: String) -> Self {
        Self::terse(message)
    }
}

impl From<&str> for ToolError {
    fn from(message: &str) -> Self {
        Self::terse(message)
    }
}

impl From<ParseError> for ToolError {
    fn from(error: ParseError) -> Self {
        Exception::from(error).into()
    }
}

/// A failed admin call reaches Apache Kafka's tools inside an `ExecutionException`.
impl From<ClientError> for ToolError {
    fn from(error: ClientError) -> Self {
        let cause = Exception::from(error);
        Self::from(cause.in_execution()).caused_by(cause)
    }
}
