//! One run of a group tool: its client, its options and the ways in which it fails.

use std::fmt::Display;

use ottla_client::{
    Admin, ClientError, ErrorCode,
    admin::groups::{GroupKind, GroupLag, GroupPositions, GroupResults, ResetError},
};
use ottla_types::text::Escaped;

use crate::{
    args::options::{ParseError, Parsed, Usage},
    io::Io,
    java::exception::Exception,
    print::{columns, output::Format, report},
    shared::connect::{self, Bootstrap},
};

const API_TIMEOUT: &str = "default.api.timeout.ms";

/// The reason why a command ends early.
#[derive(Debug)]
pub(crate) enum Failure {
    /// A mistake in the command line. The table of options follows the message.
    Usage(String),
    /// An exception, for which the tool's usual exit code applies.
    Thrown(Exception),
    /// A malformed input file. The exit code is 1 in every tool.
    Malformed(Exception),
    /// An error of which only the message is printed, with the exit code 1.
    Terse(Exception),
}

impl Failure {
    /// The exception, for a tool that reports all failures alike.
    pub(crate) fn into_exception(self) -> Exception {
        match self {
            Self::Usage(message) => Exception::illegal_argument(message),
            Self::Thrown(it) | Self::Malformed(it) | Self::Terse(it) => it,
        }
    }
}

impl From<Exception> for Failure {
    fn from(exception: Exception) -> Self {
        match exception.class.as_str() {
            "java.lang.IllegalArgumentException" => Self::Usage(exception.text().to_owned()),
            _ => Self::Thrown(exception),
        }
    }
}

impl From<ParseError> for Failure {
    fn from(error: ParseError) -> Self {
        Self::Thrown(error.into())
    }
}

impl From<ResetError> for Failure {
    fn from(error: ResetError) -> Self {
        let message = error.to_string();
        let code = match error {
            ResetError::Client(error) => return executed(error).in_runtime().into(),
            ResetError::UnknownPartitions(_) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ResetError::NoLeader(_) => ErrorCode::LEADER_NOT_AVAILABLE,
            _ => return Self::Usage(message),
        };
        Self::Thrown(ClientError::api_with(code, Some(&message)).into())
    }
}

/// A failed admin call, as the `ExecutionException` that reaches Apache Kafka's tool.
pub(crate) fn executed(error: ClientError) -> Exception {
    Exception::from(error).in_execution()
}

/// Whether `error` says that a group does not exist, or is of another kind.
pub(crate) fn is_not_found(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND)
}

/// The way in which a tool reports a [`Failure`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reporting {
    pub(crate) usage: &'static Usage,
    /// The kind of group in messages, such as `consumer`.
    pub(crate) noun: &'static str,
    /// The exit code of Apache Kafka's tool after an exception.
    pub(crate) code: i32,
}

impl Reporting {
    /// Prints the failure of a command, if any, and returns the exit code.
    pub(crate) fn finish(self, io: &Io, parsed: &Parsed, result: Result<(), Failure>) -> i32 {
        let (exception, code) = match result {
            Ok(()) => return 0,
            Err(Failure::Usage(message)) => return self.usage.refuse(&io.err, message),
            Err(Failure::Terse(exception)) => return terse(io, &exception),
            Err(Failure::Thrown(exception)) => (exception, self.code),
            Err(Failure::Malformed(exception)) => (exception, 1),
        };
        if parsed.values("output").contains(&"json") {
            return terse(io, &exception);
        }
        report::failure(io, &exception, || {
            let (noun, message) = (self.noun, exception.text());
            io.out.line(format_args!(
                "\nError: Executing {noun} group command failed due to {message}"
            ));
            io.err.line(&exception);
            code
        })
    }
}

/// Reports only the message of `exception`, on standard error.
pub(crate) fn terse(io: &Io, exception: &Exception) -> i32 {
    report::failure(io, exception, || {
        io.err.line(exception.text());
        1
    })
}

/// A command line that has passed its checks, with the client for it.
#[derive(Debug)]
pub(crate) struct Session<'a> {
    pub(crate) admin: Admin,
    pub(crate) parsed: &'a Parsed,
    pub(crate) io: &'a Io,
    pub(crate) format: Format,
}

impl<'a> Session<'a> {
    /// Creates the client. `--timeout` limits each of its calls; without that option, so does the
    /// file of `--command-config`.
    pub(crate) fn new(parsed: &'a Parsed, io: &'a Io) -> Result<Self, Failure> {
        let format = Format::parse(parsed.value("output")?)?;
        if !parsed.has("list") && !parsed.has("describe") && !parsed.has("reset-offsets") {
            format.require_text("--list, --describe or --reset-offsets")?;
        }
        if format == Format::Json && parsed.has("export") {
            return Err(Failure::Usage(
                "--output json cannot be used with --export".to_owned(),
            ));
        }
        // Apache Kafka's tools ignore --dry-run here, and delete.
        let deletes = parsed.has("delete") || parsed.has("delete-offsets");
        if deletes && parsed.has("dry-run") && io.err.is_ottla() {
            return Err(Failure::Usage(
                "--dry-run works only for a reset of offsets. Nothing was deleted.".to_owned(),
            ));
        }
        let properties = connect::properties_of(parsed.value("command-config")?, &io.err);
        let mut properties = properties.map_err(|error| match error.class.as_str() {
            class if class.starts_with("java.io.") || class.starts_with("java.nio.") => {
                error.in_runtime()
            }
            _ => error,
        })?;
        if let Some(timeout) = parsed.number("timeout")?
            && (parsed.has("timeout") || properties.get(API_TIMEOUT).is_none())
        {
            properties.set(API_TIMEOUT, timeout.clamp(0, i32::MAX.into()).to_string());
        }
        let bootstrap = parsed.value("bootstrap-server")?.unwrap_or_default();
        let admin = connect::admin(Bootstrap::Brokers(bootstrap), &properties, &io.err)?;
        // Each action refuses a number that cannot be parsed, even if it has no use for it.
        parsed.number("to-offset")?;
        parsed.number("shift-by")?;
        Ok(Self {
            admin,
            parsed,
            io,
            format,
        })
    }

    pub(crate) fn has(&self, option: &str) -> bool {
        self.parsed.has(option)
    }

    pub(crate) fn values(&self, option: &str) -> Vec<String> {
        let values = self.parsed.values(option);
        values.into_iter().map(str::to_owned).collect()
    }

    /// The lags for `--describe`. Under the names of Apache Kafka's tools they are plain differences of offsets.
    pub(crate) async fn lags(&self, kind: GroupKind, ids: &[String]) -> GroupResults<GroupLag> {
        if self.io.err.is_ottla() {
            return self.admin.group_lags_of(kind, ids).await;
        }
        let differences = |it: GroupPositions| it.offset_differences().clone();
        let groups = self.admin.own_group_positions(kind, ids).await.into_iter();
        groups.map(|(id, it)| (id, it.map(differences))).collect()
    }

    /// Prints a line on standard output, or on standard error if the output is JSON.
    pub(crate) fn say(&self, text: impl Display) {
        let sink = match self.format {
            Format::Text => &self.io.out,
            Format::Json => &self.io.err,
        };
        sink.line(columns::cell(sink, &text.to_string()));
    }

    /// Prints an empty line and a remark on standard error.
    pub(crate) fn remark(&self, text: impl Display) {
        let text = text.to_string();
        let text = columns::cell(&self.io.err, &text);
        self.io.err.line(format_args!("\n{text}"));
    }

    /// Prints an error after which the command goes on.
    pub(crate) fn error(&self, text: impl Display) {
        if self.io.err.is_ottla() {
            self.io.err.note_failure();
            return report::on_terminal(&self.io.err, &Escaped(text).to_string(), None);
        }
        self.say("");
        self.say(format_args!("Error: {text}"));
    }
}
