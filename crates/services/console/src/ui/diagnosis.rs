//! The text of `ottla why`.

use askama::Template;
use ottla_advisor::why::{Diagnosis, Step};

use crate::{command::CommandLine, visit::Visit};

/// A diagnosis in the words of the command, with a button to copy each next step: `{{ explanation }}`.
#[derive(Template)]
#[template(path = "ui/diagnosis.html")]
pub(crate) struct Explanation {
    diagnosis: Diagnosis,
    /// A sentence about the findings that are folded.
    others: Option<String>,
}

impl askama::filters::HtmlSafe for Explanation {}

impl Explanation {
    pub(crate) fn new(visit: &Visit, mut diagnosis: Diagnosis) -> Self {
        if visit.settings.needs_command_config {
            let option = ["--command-config", "client.properties"];
            diagnosis.connection.extend(option.map(str::to_owned));
        }
        Self {
            diagnosis,
            others: None,
        }
    }

    pub(crate) fn with_others(self, others: Option<String>) -> Self {
        Self { others, ..self }
    }

    /// For a page that shows the summary itself.
    pub(crate) fn without_summary(mut self) -> Self {
        self.diagnosis.summary.clear();
        self
    }

    fn command(&self, step: &Step) -> CommandLine {
        CommandLine::verbatim(self.diagnosis.command_line(step))
    }
}

/// `command` with positional arguments at its end, which may look like options.
pub(crate) fn with_operands(mut command: CommandLine, operands: &[&str]) -> CommandLine {
    if operands.iter().any(|it| it.starts_with('-')) {
        command = command.arg("--");
    }
    operands.iter().fold(command, CommandLine::arg)
}
