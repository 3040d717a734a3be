//! The `--output` option of the tools that list or describe.

use serde_json::Value;

use crate::{io::Sink, java::exception::Exception};

/// The description of `--output`.
pub(crate) const HELP: &str = "The output format: text (the default) or json.";

/// The format of a tool's results.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    /// Text for people.
    #[default]
    Text,
    /// One JSON document on standard output, and nothing else there.
    Json,
}

impl Format {
    /// Parses the value of `--output`.
    pub(crate) fn parse(value: Option<&str>) -> Result<Self, Exception> {
        match value {
            None | Some("text") => Ok(Self::Text),
            Some("json") => Ok(Self::Json),
            Some(other) => Err(Exception::illegal_argument(format!(
                "--output must be text or json, but it is: {other}"
            ))),
        }
    }

    /// Refuses JSON for an action that has no such output. `actions` names those that have.
    pub(crate) fn require_text(self, actions: &str) -> Result<(), Exception> {
        match self {
            Self::Text => Ok(()),
            Self::Json => Err(Exception::illegal_argument(format!(
                "--output json can only be used with {actions}"
            ))),
        }
    }
}

/// Prints a JSON document: indented on a terminal, otherwise on one line.
pub(crate) fn json(out: &Sink, document: &Value) {
    if out.is_terminal() {
        out.line(format_args!("{document:#}"));
    } else {
        out.line(document);
    }
}
