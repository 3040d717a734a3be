//! The way in which every change is made: preview, confirmation, result.
//!
//! A form posts to a handler, which describes the [`Change`] and calls [`Change::run`]. The first POST shows the
//! preview, whose button posts the same fields again with `confirmed`. The second runs the action, and redirects to a
//! page that shows the result and the command line.
//!
//! ```text
//! async fn delete(visit: Visit, Name(topic): Name, form: Fields) -> Result<Response> {
//!     Change::new(Section::Topics, "Delete topic", urls::topic(&topic))
//!         .fact("Topic", &topic)
//!         .command(visit.command("topics").arg("--delete").option("--topic", &topic))
//!         .destructive("All records of the topic are deleted.")
//!         .confirm_by_typing(&topic)
//!         .run(&visit, &form, async {
//!             delete_topic(visit.admin(), &topic).await?;
//!             Ok(Done::new(format!("Deleted {topic}."), "/topics"))
//!         })
//!         .await
//! }
//! ```

mod audit;

use std::{fmt::Display, time::Duration};

use askama::Template;
use axum::{
    http::StatusCode,
    response::{IntoResponse, Redirect, Response},
};
use ottla_client::ClientError;
use tokio::time::{sleep, timeout};

use crate::{
    command::CommandLine,
    error::{Error, Result},
    form::Fields,
    session::Receipt,
    ui::{Frame, Section, render},
    urls,
    visit::Visit,
};

/// The most rows that a preview shows.
const MAX_ROWS: usize = 500;

/// The description of a change.
#[must_use]
pub(crate) struct Change {
    section: Section,
    title: String,
    back: String,
    facts: Vec<(String, String)>,
    columns: Vec<String>,
    rows: Vec<Vec<String>>,
    private_columns: &'static [&'static str],
    commands: Vec<CommandLine>,
    warnings: Vec<String>,
    /// The checks that could not be made.
    unchecked: Vec<String>,
    /// The reason why the change cannot succeed.
    refusal: Option<Error>,
    /// The description and the fields of a corrected form.
    correction: Option<(String, Fields)>,
    is_destructive: bool,
    phrase: Option<String>,
    pinned: Vec<(String, String)>,
}

/// The result of a change that succeeded.
pub(crate) struct Done {
    message: String,
    next: String,
}

impl Done {
    /// Shows `message` on the page at the local URL `next`.
    pub(crate) fn new(message: impl Into<String>, next: impl Into<String>) -> Self {
        Self {
            message: message.into(),
            next: next.into(),
        }
    }
}

#[derive(Template)]
#[template(path = "change.html")]
struct Preview<'a> {
    frame: Frame,
    change: &'a Change,
    fields: Vec<(&'a str, &'a str)>,
    error: Option<Error>,
}

impl Change {
    /// `title` is also the label of the button, such as "Delete topic". Cancel leads to `back`.
    pub(crate) fn new(section: Section, title: impl Into<String>, back: impl Into<String>) -> Self {
        Self {
            section,
            title: title.into(),
            back: back.into(),
            facts: Vec::new(),
            columns: Vec::new(),
            rows: Vec::new(),
            private_columns: &[],
            commands: Vec::new(),
            warnings: Vec::new(),
            unchecked: Vec::new(),
            refusal: None,
            correction: None,
            is_destructive: false,
            phrase: None,
            pinned: Vec::new(),
        }
    }

    pub(crate) fn fact(mut self, label: &str, value: impl Display) -> Self {
        self.facts.push((label.to_owned(), value.to_string()));
        self
    }

    /// The details, such as old and new offsets.
    pub(crate) fn table(
        mut self,
        columns: &[&str],
        rows: impl IntoIterator<Item = Vec<String>>,
    ) -> Self {
        self.columns = columns.iter().map(|it| (*it).to_owned()).collect();
        self.rows = rows.into_iter().collect();
        self
    }

    /// Keeps these columns of the table out of the log, which has all other cells, facts and command lines.
    pub(crate) const fn private_columns(mut self, columns: &'static [&'static str]) -> Self {
        self.private_columns = columns;
        self
    }

    /// Adds an equivalent command line.
    pub(crate) fn command(mut self, command: CommandLine) -> Self {
        self.commands.push(command);
        self
    }

    pub(crate) fn warning(mut self, text: impl Into<String>) -> Self {
        self.warnings.push(text.into());
        self
    }

    /// Says which check could not be made, and why.
    pub(crate) fn unchecked(mut self, text: impl Into<String>) -> Self {
        self.unchecked.push(text.into());
        self
    }

    /// Shows `error` instead of the button that confirms. The action does not run.
    pub(crate) fn refused(mut self, error: Error) -> Self {
        self.refusal = Some(error);
        self
    }

    /// Takes the error of a request that only validates the change. Without a final answer, the change stays possible.
    pub(crate) fn failed_validation(self, error: ClientError) -> Self {
        if error.code().is_some() && !error.is_retriable() {
            return self.refused(error.into());
        }
        self.unchecked(format!(
            "The cluster did not say whether it accepts this change: {error}"
        ))
    }

    /// Offers the preview of `form` as an alternative. `summary` says how it differs.
    pub(crate) fn correction(mut self, summary: String, form: Fields) -> Self {
        self.correction = Some((
            summary,
            form.without("csrf").without("confirmed").without("phrase"),
        ));
        self
    }

    /// Marks the change as one that cannot be undone, and says what is lost.
    pub(crate) fn destructive(mut self, consequence: impl Into<String>) -> Self {
        self.is_destructive = true;
        self.warning(consequence)
    }

    /// Requires that the visitor types `phrase`, into the field `phrase`.
    pub(crate) fn confirm_by_typing(mut self, phrase: impl Into<String>) -> Self {
        self.phrase = Some(phrase.into());
        self
    }

    /// Adds a field to the confirmation, or replaces one, so that the action can do exactly what was previewed.
    pub(crate) fn pin(mut self, name: &str, value: impl Display) -> Self {
        self.pinned.push((name.to_owned(), value.to_string()));
        self
    }

    /// Shows the preview, or runs `action` if `form` confirms it. If that fails, the preview shows the error.
    pub(crate) async fn run(
        self,
        visit: &Visit,
        form: &Fields,
        action: impl Future<Output = Result<Done>>,
    ) -> Result<Response> {
        if !form.has("confirmed") || self.refusal.is_some() {
            return self.preview(visit, form, self.refusal.clone());
        }
        if let Some(phrase) = self.phrase.as_ref().filter(|it| *it != form.text("phrase")) {
            let error = Error::invalid(format!("Type {phrase} to confirm."));
            return self.preview(visit, form, Some(error));
        }
        match self.apply(visit, action).await {
            Err(error) if error.status != StatusCode::UNAUTHORIZED => {
                self.preview(visit, form, Some(error))
            }
            result => result,
        }
    }

    /// Runs `action` without a preview: for a harmless change, or a form with a password, which a preview would repeat.
    pub(crate) async fn apply(
        &self,
        visit: &Visit,
        action: impl Future<Output = Result<Done>>,
    ) -> Result<Response> {
        self.conclude(visit, action.await)
    }

    /// Logs the result of the action, and redirects to the page that shows it.
    fn conclude(&self, visit: &Visit, result: Result<Done>) -> Result<Response> {
        visit.session.sampler.invalidate();
        audit::log(self, visit, &result);
        let Done { message, next } = result?;
        let commands = self.commands.clone();
        let id = visit.session.keep(Receipt { message, commands })?;
        Ok(Redirect::to(&urls::with_query(&next, [("done", &*id)])).into_response())
    }

    fn preview(&self, visit: &Visit, form: &Fields, error: Option<Error>) -> Result<Response> {
        let is_replaced = |name: &str| {
            matches!(name, "csrf" | "confirmed" | "phrase")
                || self.pinned.iter().any(|(it, _)| it == name)
        };
        let posted = form.iter().filter(|(name, _)| !is_replaced(name));
        let pinned = self.pinned.iter().map(|(name, value)| (&**name, &**value));
        let status = error.as_ref().map_or(StatusCode::OK, |it| it.status);
        let page = render(&Preview {
            frame: visit.frame(self.section, &self.title),
            change: self,
            fields: posted.chain(pinned).collect(),
            error,
        })?;
        Ok((status, page).into_response())
    }
}

/// Waits briefly until the brokers show the effect of a change, so that the next page does. They learn of it at
/// slightly different times, and each check may ask another one.
pub(crate) async fn settle<F: Future<Output = bool>>(is_visible: impl Fn() -> F) {
    let wait = async {
        let mut confirmations = 0;
        while confirmations < 3 {
            sleep(Duration::from_millis(25)).await;
            confirmations = if is_visible().await {
                confirmations + 1
            } else {
                0
            };
        }
    };
    if timeout(Duration::from_secs(3), wait).await.is_err() {
        tracing::debug!("Console: a change is not visible yet");
    }
}
