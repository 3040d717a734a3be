//! The way in which every change is made: preview, confirmation, result.
//!
//! A form posts to a handler, which describes the [`Change`] and calls [`Change::run`]. The first POST shows the
//! preview, whose button posts the same fields again with `confirmed`. The handler then describes the change anew. Only if
//! that description is the previewed one does the action run, and redirect to a page that shows the result and the command
//! line. Otherwise the guard runs the handler once more for a new preview, as it does if the handler refuses a confirmation.
//!
//! The action may therefore rely on all that its handler has read, provided that it is in a fact, a row or a warning, or is named with
//! [`Change::depends_on`]. A value that moves by itself, such as the end of a log, is [pinned](Change::pin) if the action needs
//! it, and otherwise [informational](Change::informational).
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
mod state;

use std::{fmt::Display, time::Duration};

use askama::Template;
use axum::{
    http::StatusCode,
    response::{IntoResponse, Redirect, Response},
};
use ottla_client::{ClientError, Uuid};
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
/// The length from which a cell of a preview may wrap.
const LONG_CELL: usize = 20;
/// The start of the names of pinned fields.
const PINNED: &str = "pinned.";

/// The value that the preview has [pinned](Change::pin) as `name`, if `form` is a confirmation.
pub(crate) fn pinned<'a>(form: &'a Fields, name: &str) -> Option<&'a str> {
    let name = format!("{PINNED}{name}");
    let field = form.iter().find(|(it, _)| *it == name);
    field
        .map(|(_, value)| value)
        .filter(|_| form.has("confirmed"))
}

/// The fields that lead to a new preview, if `form` confirms one.
pub(crate) fn preview_behind(form: &Fields) -> Option<Fields> {
    (form.has("confirmed") && form.has("preview")).then(|| form.clone().without(is_of_confirmation))
}

/// The error for the second confirmation of a preview.
pub(crate) fn repetition() -> Error {
    Error::outdated("That preview was confirmed before. The change was not made a second time.")
}

/// Whether a preview adds the field `name` to those that the visitor has posted.
fn is_of_confirmation(name: &str) -> bool {
    matches!(name, "csrf" | "confirmed" | "phrase" | "preview" | "seen") || name.starts_with(PINNED)
}

/// The description of a change.
#[must_use]
pub(crate) struct Change {
    section: Section,
    title: String,
    back: String,
    facts: Vec<(String, String)>,
    columns: Vec<String>,
    rows: Vec<Vec<String>>,
    /// The labels of the facts and columns that stay out of the log.
    private: &'static [&'static str],
    /// The labels of the facts and columns that may differ at the confirmation.
    informational: &'static [&'static str],
    /// Whether the confirmation may have only some of the previewed rows.
    may_shrink: bool,
    /// The state that the preview does not show, each part after the clause that reports its change.
    dependencies: Vec<(&'static str, String)>,
    commands: Vec<CommandLine>,
    warnings: Vec<String>,
    remarks: Vec<String>,
    /// The label and the URL of a page with details.
    link: Option<(&'static str, String)>,
    /// The checks that could not be made.
    unchecked: Vec<String>,
    /// The reason why the change cannot succeed.
    refusal: Option<Error>,
    alternatives: Vec<Alternative>,
    is_destructive: bool,
    phrase: Option<String>,
    pinned: Vec<(String, String)>,
}

/// The offer of another preview.
pub(crate) struct Alternative {
    pub(crate) text: String,
    pub(crate) button: &'static str,
    /// The fields that the button posts.
    pub(crate) form: Fields,
    /// The label and the name of one of them that the visitor types.
    pub(crate) input: Option<(&'static str, &'static str)>,
}

impl Alternative {
    fn hidden_fields(&self) -> impl Iterator<Item = (&str, &str)> {
        let typed = self.input.map(|(_, name)| name);
        let fields = self.form.iter();
        fields.filter(move |(name, _)| !is_of_confirmation(name) && Some(*name) != typed)
    }
}

/// The result of a change that succeeded.
pub(crate) struct Done {
    message: String,
    next: String,
    is_complete: bool,
}

impl Done {
    /// Shows `message` on the page at the local URL `next`. It says what was done, with the values that were set.
    pub(crate) fn new(message: impl Into<String>, next: impl Into<String>) -> Self {
        Self {
            message: message.into(),
            next: next.into(),
            is_complete: true,
        }
    }

    /// Shows the message as a warning, unless the change has had its whole effect.
    pub(crate) const fn complete_if(mut self, is_complete: bool) -> Self {
        self.is_complete = is_complete;
        self
    }
}

#[derive(Template)]
#[template(path = "change.html")]
struct Preview<'a> {
    frame: Frame,
    change: &'a Change,
    fields: Vec<(&'a str, &'a str)>,
    id: u64,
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
            private: &[],
            informational: &[],
            may_shrink: false,
            dependencies: Vec::new(),
            remarks: Vec::new(),
            link: None,
            commands: Vec::new(),
            warnings: Vec::new(),
            unchecked: Vec::new(),
            refusal: None,
            alternatives: Vec::new(),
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

    /// Keeps these facts and columns out of the log, which has all others and the command lines.
    pub(crate) const fn private(mut self, labels: &'static [&'static str]) -> Self {
        self.private = labels;
        self
    }

    /// Lets these facts and columns differ at the confirmation, since they move by themselves and the action ignores them.
    pub(crate) const fn informational(mut self, labels: &'static [&'static str]) -> Self {
        self.informational = labels;
        self
    }

    /// Lets rows be gone at the confirmation, for work that may also end by itself.
    pub(crate) const fn may_shrink(mut self) -> Self {
        self.may_shrink = true;
        self
    }

    /// Requires a new preview if `state` differs at the confirmation. `clause` then says what has happened.
    pub(crate) fn depends_on(mut self, clause: &'static str, state: impl Display) -> Self {
        self.dependencies.push((clause, state.to_string()));
        self
    }

    /// Keeps a confirmation from applying to a new topic with the same name.
    pub(crate) fn of_topic(self, id: Uuid) -> Self {
        self.depends_on(
            "the topic was deleted and created again, or repartitioned",
            id,
        )
    }

    pub(crate) fn link(mut self, label: &'static str, url: String) -> Self {
        self.link = Some((label, url));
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

    /// Like [`warning`](Self::warning), for a text that may differ at the confirmation.
    pub(crate) fn remark(mut self, text: impl Into<String>) -> Self {
        self.remarks.push(text.into());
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

    pub(crate) fn alternative(mut self, alternative: Alternative) -> Self {
        self.alternatives.push(alternative);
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

    /// Passes a value on to the confirmation, whose handler takes it from [`pinned`] instead of computing it again.
    pub(crate) fn pin(mut self, name: &str, value: impl Display) -> Self {
        self.pinned
            .push((format!("{PINNED}{name}"), value.to_string()));
        self
    }

    /// Shows the preview, or runs `action` if `form` confirms this very change. If that fails, the preview shows the error.
    pub(crate) async fn run(
        self,
        visit: &Visit,
        form: &Fields,
        action: impl Future<Output = Result<Done>>,
    ) -> Result<Response> {
        if !form.has("confirmed") {
            let error = self.refusal.as_ref().or(visit.outdated.as_ref());
            return self.preview(visit, form, error.cloned());
        }
        if let Some(refusal) = self.refusal {
            return Err(refusal);
        }
        state::check(&self, form.text("seen"))?;
        if let Some(phrase) = self.phrase.as_ref().filter(|it| *it != form.text("phrase")) {
            let error = Error::invalid(format!("Type {phrase} to confirm."));
            return self.preview(visit, form, Some(error));
        }
        if !visit.session.confirm(form.required("preview")?) {
            return Err(repetition());
        }
        match self.apply(visit, action).await {
            Err(error) if error.status != StatusCode::UNAUTHORIZED && error.rest.is_none() => {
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
        let Done {
            message,
            next,
            is_complete,
        } = result?;
        let id = visit.session.keep(Receipt {
            message,
            is_complete,
            commands: self.commands.clone(),
        })?;
        Ok(Redirect::to(&urls::with_query(&next, [("done", &*id)])).into_response())
    }

    fn preview(&self, visit: &Visit, form: &Fields, error: Option<Error>) -> Result<Response> {
        let posted = form.iter().filter(|(name, _)| !is_of_confirmation(name));
        let pinned = self.pinned.iter().map(|(name, value)| (&**name, &**value));
        let status = error.as_ref().map_or(StatusCode::OK, |it| it.status);
        let page = render(&Preview {
            frame: visit.frame(self.section, &self.title),
            change: self,
            fields: posted.chain(pinned).collect(),
            id: getrandom::u64().map_err(Error::internal)?,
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
