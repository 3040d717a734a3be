//! The parts that `cluster`, `features`, `metadata-quorum` and `transactions` have in common.

use ottla_client::ClientError;

use crate::{
    args::argparse::Matches,
    io::Io,
    java::exception::Exception,
    print::{output::Format, report},
    shared::connect::Bootstrap,
};

/// The error with which a tool ends.
#[derive(Debug)]
pub(crate) enum Failure {
    /// A message that is printed alone.
    Terse(String),
    /// An exception of the tool itself.
    Thrown(Exception),
    /// The error of an admin call.
    Call(Exception),
}

impl From<Exception> for Failure {
    fn from(exception: Exception) -> Self {
        Self::Thrown(exception)
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        Self::Call(error.into())
    }
}

impl From<String> for Failure {
    fn from(message: String) -> Self {
        Self::Terse(message)
    }
}

impl From<&str> for Failure {
    fn from(message: &str) -> Self {
        Self::Terse(message.to_owned())
    }
}

impl Failure {
    /// Prints the error, with its exception unless it is terse. Returns the exit code.
    pub(crate) fn report(self, io: &Io) -> i32 {
        match self {
            Self::Terse(_) => self.report_message(io),
            Self::Thrown(exception) => report::trace(io, &exception),
            Self::Call(cause) => {
                report::failure(io, &cause, || report::trace(io, &cause.in_execution()))
            }
        }
    }

    /// Prints only the message of the error. Returns the exit code.
    pub(crate) fn report_message(self, io: &Io) -> i32 {
        let (message, exception) = match self {
            Self::Terse(message) => (message.clone(), Exception::illegal_argument(message)),
            Self::Thrown(exception) => (exception.text().to_owned(), exception),
            Self::Call(cause) => (cause.to_string(), cause),
        };
        report::failure(io, &exception, || {
            io.err.line(message);
            1
        })
    }
}

/// The value of `--bootstrap-server` or `--bootstrap-controller`.
pub(crate) fn bootstrap(matches: &Matches) -> Result<Bootstrap<'_>, String> {
    let controllers = matches.value("--bootstrap-controller");
    let controllers = controllers.map(Bootstrap::Controllers);
    let brokers = matches.value("--bootstrap-server").map(Bootstrap::Brokers);
    controllers.or(brokers).ok_or_else(|| {
        "You must specify either --bootstrap-controller or --bootstrap-server.".to_owned()
    })
}

/// The value of `--output`. Only the sub-commands in `with_json` accept `json`.
pub(crate) fn format(matches: &Matches, with_json: &[&str]) -> Result<Format, Failure> {
    let format = Format::parse(matches.value("--output"))?;
    if !with_json.contains(&matches.command) {
        let refused = format.require_text(&with_json.join(", "));
        refused.map_err(|exception| exception.text().to_owned())?;
    }
    Ok(format)
}
