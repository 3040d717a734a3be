//! Moves of replicas: those under way, single moves, balance and drain, the automatic mode, and preferred leader
//! elections.

mod automatic;
mod effects;
mod election;
mod moves;
mod overview;
mod plan;
mod runs;

use std::sync::Arc;

use axum::{Extension, Router, http::StatusCode};
use ottla_advisor::balance::{BalanceError, Goal};

use crate::{
    command::CommandLine,
    error::Error,
    format,
    routing::{get, post},
    visit::Visit,
};

const PATH: &str = "/reassignments";

pub(super) fn routes() -> Router {
    Router::new()
        .route(PATH, get(overview::show))
        .route(
            "/reassignments/move",
            get(moves::form).merge(post(moves::start)),
        )
        .route("/reassignments/cancel", post(moves::cancel))
        .route("/reassignments/elect", post(election::elect))
        .route("/reassignments/automatic", post(automatic::set_mode))
        .route("/reassignments/plan", get(plan::show))
        .route("/reassignments/reopen", post(plan::reopen))
        .route("/reassignments/run/start", post(plan::start))
        .route("/reassignments/run/resume", post(plan::resume))
        .route("/reassignments/run/cancel", post(plan::cancel))
        .layer(Extension(Arc::new(runs::Runs::default())))
}

/// The key under which the visitor's plans and run are kept.
fn owner(visit: &Visit) -> &str {
    &visit.session.csrf
}

/// `Balance`, `Drain of broker 3` or `Change of the replication factor to 3`, with the topics if the goal names any.
fn title_of(goal: &Goal) -> String {
    let title = match (goal.replication_factor, goal.drained.len()) {
        (Some(factor), _) => format!("Change of the replication factor to {factor}"),
        (None, 0) => "Balance".to_owned(),
        (None, 1) => format!("Drain of broker {}", format::list(&goal.drained)),
        (None, _) => format!("Drain of brokers {}", format::list(&goal.drained)),
    };
    match goal.topics.len() {
        0 => title,
        1..=3 => format!("{title} for {}", format::list(&goal.topics)),
        count => format!("{title} for {count} topics"),
    }
}

/// [`title_of`] within a sentence.
fn name_of(goal: &Goal) -> String {
    let mut title = title_of(goal);
    if let Some(first) = title.get_mut(..1) {
        first.make_ascii_lowercase();
    }
    title
}

/// `ottla balance` or `ottla drain BROKERS`, whichever has the goal of a run.
fn command(visit: &Visit, goal: &Goal) -> CommandLine {
    if goal.drained.is_empty() {
        return visit.command("balance");
    }
    visit.command(&format!("drain {}", joined(&goal.drained)))
}

/// Node ids as the tools take them: `1,2,3`.
fn joined<'a>(ids: impl IntoIterator<Item = &'a i32>) -> String {
    let ids: Vec<_> = ids.into_iter().map(i32::to_string).collect();
    ids.join(",")
}

/// The node ids in a list such as `1, 2 3`, in order.
fn parse_brokers(list: &str) -> Result<Vec<i32>, Error> {
    let parse = |word: &str| {
        let id = word.parse().ok().filter(|id| *id >= 0);
        id.ok_or_else(|| Error::invalid(format!("\"{word}\" is not the id of a broker.")))
    };
    list.split([',', ' '])
        .filter(|it| !it.is_empty())
        .map(parse)
        .collect()
}

impl From<BalanceError> for Error {
    fn from(error: BalanceError) -> Self {
        let status = match &error {
            BalanceError::Client(cause) | BalanceError::Refused { error: cause, .. } => {
                Self::from(cause.clone()).status
            }
            _ => StatusCode::UNPROCESSABLE_ENTITY,
        };
        Self::new(status, error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_of_brokers_keeps_its_order() {
        assert_eq!(parse_brokers("3, 1 2,").ok(), Some(vec![3, 1, 2]));
        assert!(
            ["-1", "1;2", "99999999999"]
                .iter()
                .all(|it| parse_brokers(it).is_err())
        );
    }
}
