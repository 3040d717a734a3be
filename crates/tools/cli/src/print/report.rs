//! The error with which a tool ends.

use std::{borrow::Cow, sync::LazyLock};

use regex::Regex;

use ottla_client::{ClientError, relay::Failure};

use crate::{
    io::{Io, Sink, printable},
    java::{exception::Exception, remedies::SEE_HELP},
};

/// Reports the error with which a tool ends, and returns the exit code.
///
/// As `ottla TOOL` or on a terminal, this is one line with a remedy, and the code is 1. Otherwise `apache` prints the error as
/// Apache Kafka's tool does, and returns that tool's exit code.
pub(crate) fn failure(io: &Io, exception: &Exception, apache: impl FnOnce() -> i32) -> i32 {
    if io.err.is_plain() {
        plain(io, exception)
    } else {
        apache()
    }
}

/// Prints an error and its remedy for a person.
pub(crate) fn on_terminal(err: &Sink, message: &str, remedy: Option<&str>) {
    err.line(format_args!(
        "error: {}",
        printable(&without_classes(message.trim_end()))
    ));
    if let Some(remedy) = remedy {
        err.line(remedy);
    }
}

/// `text` without the names of the Java exceptions that precede the causes in it.
pub(crate) fn without_classes(text: &str) -> Cow<'_, str> {
    static CLASS: LazyLock<Option<Regex>> = LazyLock::new(|| {
        Regex::new(
            r"(javax?|joptsimple|org\.apache|com\.fasterxml)\.[A-Za-z0-9.$]*(Exception|Error): ",
        )
        .ok()
    });
    match &*CLASS {
        Some(class) => class.replace_all(text, ""),
        None => text.into(),
    }
}

/// Prints a mistake on the command line for a person.
pub(crate) fn mistake(err: &Sink, message: &str) {
    on_terminal(err, message, Some(SEE_HELP));
}

/// The [`cause`] of a part of the command that has failed, such as one partition. `ottla TOOL` then exits with 1.
pub(crate) fn failed_part(sink: &Sink, exception: &Exception) -> String {
    sink.note_failure();
    cause(sink, exception)
}

/// An error after which the tool goes on: in plain words, or as Apache Kafka's tool prints it.
pub(crate) fn cause(sink: &Sink, exception: &Exception) -> String {
    if sink.is_plain() {
        let text = exception.explain().text;
        sink.note_refusal(exception.code);
        printable(&without_classes(&text)).into_owned()
    } else {
        exception.to_string()
    }
}

/// [`failure`] for tools that print the message, the exception and an empty line on standard error.
pub(crate) fn trace(io: &Io, exception: &Exception) -> i32 {
    failure(io, exception, || {
        let message = exception.text();
        io.err.text(format_args!("{message}\n{exception}\n\n"));
        1
    })
}

/// [`failure`] for the tools that only Ottla has: a pipe gets the same as a terminal.
pub(crate) fn plain(io: &Io, exception: &Exception) -> i32 {
    let explanation = exception.explain();
    io.err.note_refusal(exception.code);
    on_terminal(&io.err, &explanation.text, explanation.remedy);
    1
}

/// [`failure`] for an exception that Apache Kafka's tool does not catch.
pub(crate) fn uncaught(io: &Io, exception: &Exception) -> i32 {
    failure(io, exception, || {
        io.err
            .line(format_args!("Exception in thread \"main\" {exception}"));
        1
    })
}

/// Converts an error without replacing a text that names its remedy.
pub(crate) fn own_words(error: ClientError) -> Exception {
    match error {
        ClientError::Argument(_)
        | ClientError::Api {
            message: Some(_), ..
        } => Failure::of(error).into(),
        _ => error.into(),
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::{ClientError, ErrorCode};

    use super::*;

    fn reported(exception: &Exception, is_terminal: bool) -> String {
        let (mut io, captured) = Io::captured(b"");
        io.err = io.err.with_terminal(is_terminal);
        assert_eq!(trace(&io, exception), 1);
        captured.err()
    }

    #[test]
    fn a_wrapped_exception_is_explained_like_its_cause() {
        let cause = Exception::number_format("x");
        let reported = reported(&cause.in_execution().in_runtime(), true);
        assert_eq!(reported, "error: \"x\" is not a valid number.\n");
    }

    #[test]
    fn an_unsupported_api_has_the_name_of_its_java_constant() {
        let error = ClientError::UnsupportedApi(ottla_protocol::ApiKey::LIST_OFFSETS);
        assert!(
            reported(&error.into(), false).starts_with("The node does not support LIST_OFFSETS\n")
        );
    }

    #[test]
    fn a_terminal_gets_the_cause_and_a_remedy_and_a_pipe_gets_the_exception() {
        let error = ClientError::api_with(
            ErrorCode::GROUP_ID_NOT_FOUND,
            Some("Group \x1b[2J not found."),
        );
        let exception = Exception::of_call(error);
        assert_eq!(
            reported(&exception, true),
            "error: Group \\u001B[2J not found.\n`ottla groups list` shows the groups and their types.\n"
        );
        assert!(reported(&exception, false).contains("java.util.concurrent.ExecutionException: "));
    }
}
