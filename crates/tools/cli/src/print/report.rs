//! The error with which a tool ends.

use std::{borrow::Cow, sync::LazyLock};

use regex::Regex;

use ottla_client::ClientError;
use ottla_types::text::Escaped;

use crate::{
    io::{Io, Sink, printable},
    java::exception::Exception,
};

/// The remedy for a mistake on the command line.
pub(crate) const SEE_HELP: &str = "Use --help to see the options.";

/// Remedies by the end of an exception's class name. The first match counts.
const REMEDIES: &[(&str, &str)] = &[
    (
        "SaslAuthenticationException",
        "Check the user and password of sasl.jaas.config in the file of --command-config.",
    ),
    (
        "SslAuthenticationException",
        "Check the ssl.* settings in the file of --command-config, and that the listener uses TLS.",
    ),
    (
        "UnsupportedSaslMechanismException",
        "Set sasl.mechanism in the file of --command-config to an enabled mechanism.",
    ),
    (
        "SecurityDisabledException",
        "Set authorizer.class.name on all nodes to use ACLs.",
    ),
    (
        "DelegationTokenDisabledException",
        "Set delegation.token.secret.key on all nodes to use delegation tokens.",
    ),
    (
        "UnknownTopicOrPartitionException",
        "`ottla topics describe` shows the topics and their partitions.",
    ),
    (
        "TopicExistsException",
        "Add --if-not-exists to accept a topic that exists.",
    ),
    (
        "GroupIdNotFoundException",
        "`ottla groups list` shows the groups and their types.",
    ),
    (
        "GroupNotEmptyException",
        "Stop the group's consumers first.",
    ),
    (
        "InvalidReplicationFactorException",
        "`ottla cluster list-endpoints` shows the brokers.",
    ),
    (
        "UnsupportedVersionException",
        "`ottla broker-api-versions` shows what the brokers support.",
    ),
    ("TimeoutException", UNREACHABLE),
    ("DisconnectException", UNREACHABLE),
];

const UNREACHABLE: &str = "Check that the brokers run, and that this machine can reach their advertised addresses. A listener with TLS or SASL needs --command-config. `ottla health` checks the brokers and the quorum.";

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

/// `Buffer underflow` for `java.nio.BufferUnderflowException`.
fn class_in_words(class: &str) -> String {
    let name = class.rsplit('.').next().unwrap_or(class);
    let mut words = String::new();
    for letter in name.trim_end_matches("Exception").chars() {
        if letter.is_ascii_uppercase() && !words.is_empty() {
            words.extend([' ', letter.to_ascii_lowercase()]);
        } else {
            words.push(letter);
        }
    }
    words
}

/// The innermost cause in plain words, and a remedy for it.
fn explain(exception: &Exception) -> (String, Option<&'static str>) {
    let mut class = exception.class.as_str();
    let mut message = exception.message.as_deref().unwrap_or(class);
    let is_class =
        |text: &str| text.ends_with("Exception") && text.contains('.') && !text.contains(' ');
    while let Some((cause, rest)) = message
        .split_once(": ")
        .filter(|(cause, _)| is_class(cause))
    {
        (class, message) = (cause, rest);
    }
    let unreachable = [
        "Timed out waiting for a node assignment",
        "Failed to find brokers",
        "Request METADATA failed",
    ];
    if unreachable.iter().any(|start| message.starts_with(start)) {
        return ("No broker answered in time.".to_owned(), Some(UNREACHABLE));
    }
    if message.starts_with("There is no usable bootstrap address") {
        let remedy = "Give the brokers as HOST:PORT,HOST:PORT, with host names that this machine can resolve.";
        return (message.to_owned(), Some(remedy));
    }
    if let Some((step, _)) = message.split_once("Call(callName=")
        && class.ends_with(".TimeoutException")
    {
        return (format!("{step}The request timed out."), Some(UNREACHABLE));
    }
    if message.starts_with("Invalid url in bootstrap.servers") {
        return (message.to_owned(), Some(NAME_BROKERS));
    }
    if class.ends_with(".NoSuchFileException") {
        return (format!("The file {message} does not exist."), None);
    }
    if class.ends_with(".AccessDeniedException") {
        return (format!("You may not read {message}."), None);
    }
    if let Some(topic) = message.strip_suffix(" does not exist as expected") {
        // The tool has only a list of topics, which leaves out those that ACLs hide.
        let remedy = "`ottla topics list` shows the topics.";
        let text = format!("{topic} does not exist, or you may not describe it.");
        return (text, Some(remedy));
    }
    if let Some(word) = message.strip_prefix("For input string: ") {
        return (format!("{word} is not a valid number."), None);
    }
    if class.ends_with(".ClassNotFoundException") {
        return (format!("The class {message} is not available."), None);
    }
    if let Some(constant) = message.strip_prefix("No enum constant ")
        && let Some((kind, value)) = constant.rsplit_once('.')
    {
        let kind = class_in_words(kind).to_lowercase();
        return (format!("{value} is not a valid {kind}."), Some(SEE_HELP));
    }
    if is_class(message) {
        return (class_in_words(message), None);
    }
    let known = REMEDIES.iter().find(|(end, _)| class.ends_with(end));
    let text = message.trim_start_matches("ERROR: ");
    // A broker's message may repeat a name with a line end.
    let is_from_broker = class.starts_with("org.apache.kafka.common.errors.");
    (
        match is_from_broker {
            true => Escaped(text.trim_end()).to_string(),
            false => text.to_owned(),
        },
        known
            .map(|(_, remedy)| *remedy)
            .or_else(|| option_remedy(class, message)),
    )
}

fn option_remedy(class: &str, message: &str) -> Option<&'static str> {
    let demands = ["must be specified", "must specify", "required"];
    if message.contains("bootstrap-server") && demands.iter().any(|it| message.contains(it)) {
        Some(NAME_BROKERS)
    } else if message.contains("cannot be parsed to a Duration") {
        Some("Write the duration as 30m, 1h or 7d, or as in ISO 8601: PT30M, PT1H or P7D.")
    } else if class == "java.text.ParseException" {
        Some(
            "Write the time of --to-datetime as 2026-01-31T12:00:00.000, with an optional zone such as +01:00.",
        )
    } else if message.contains(".ms: Not a number") {
        Some("Give whole milliseconds. A topic's setting may have a unit instead: s, min, h or d.")
    } else if message.contains(".bytes: Not a number") {
        Some(
            "Give whole bytes, at most 2147483647 for an INT. A topic's setting may have a unit instead: KiB, MiB, GiB or TiB.",
        )
    } else {
        (class.starts_with("joptsimple.") || message.contains("--")).then_some(SEE_HELP)
    }
}

const NAME_BROKERS: &str = "Name the brokers with --bootstrap-server HOST:PORT or --profile NAME, or set KAFKA_BOOTSTRAP_SERVERS.";

/// Prints a mistake on the command line for a person.
pub(crate) fn mistake(err: &Sink, message: &str) {
    on_terminal(err, message, option_remedy("joptsimple.", message));
}

/// The [`cause`] of a part of the command that has failed, such as one partition. `ottla TOOL` then exits with 1.
pub(crate) fn failed_part(sink: &Sink, exception: &Exception) -> String {
    sink.note_failure();
    cause(sink, exception)
}

/// An error after which the tool goes on: in plain words, or as Apache Kafka's tool prints it.
pub(crate) fn cause(sink: &Sink, exception: &Exception) -> String {
    if sink.is_plain() {
        let text = explain(exception).0;
        sink.note_refusal(&text);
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
    let (message, remedy) = explain(exception);
    on_terminal(&io.err, &message, remedy);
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
        } => Exception::kafka(error.to_string()),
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
    fn only_a_missing_address_is_answered_with_how_to_give_one() {
        let reported = |message| reported(&Exception::illegal_argument(message), true);
        assert!(reported("--bootstrap-server must be specified").contains(NAME_BROKERS));
        assert!(reported("Invalid entity type with a --bootstrap-server").contains(SEE_HELP));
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
