//! The last use and the clients of topics, which Apache Kafka's tool does not show.

use std::time::Duration;

use ottla_client::{Admin, ClientError, TopicListing};
use ottla_operations::{
    clients::Listing,
    topic_use::{Last, TopicUse, Uses, Verdict, is_unavailable},
};
use ottla_types::{
    Saturate,
    text::{Escaped, Quoted, abridged, counted, duration},
    units,
};
use serde_json::{Value, json};

use crate::{io::Sink, java::exception::Exception, print::report};

/// The wait for an addition to a command's own work. A broker that has just failed must not hold the command up.
const PATIENCE: Duration = Duration::from_secs(2);

/// Keeps the `topics` that no client has written or read within `period`, and says which ones cannot be judged.
pub(super) async fn keep_unused(
    admin: &Admin,
    period: &str,
    topics: &mut Vec<TopicListing>,
    err: &Sink,
) -> Result<(), Exception> {
    let Some(ms) = units::convert("unused.ms", period).filter(|it| *it > 0) else {
        let text = format!(
            "--unused needs a time with a unit, such as 7d, 12h or 30min, but it is {}.",
            Quoted(period)
        );
        return Err(Exception::illegal_argument(text));
    };
    let uses = Uses::load(admin, &[]).await.map_err(report::own_words)?;
    let judged = uses
        .judge(admin, Duration::from_millis(ms.saturate()))
        .await?;
    let verdict = |topic: &TopicListing| {
        let found = judged
            .binary_search_by(|it| it.name.cmp(&topic.name))
            .ok()
            .map(|at| &judged[at]);
        found
            .filter(|it| it.id == topic.id)
            .map_or(Verdict::Unknown, |it| it.verdict)
    };
    let unknown = Vec::from_iter(
        topics
            .iter()
            .filter(|it| verdict(it) == Verdict::Unknown)
            .map(|it| &it.name),
    );
    if !unknown.is_empty() {
        let cause = match uses.unanswered.is_empty() {
            true => "A broker's record starts again after a crash, a long stop, an upgrade or a move of replicas.".to_owned(),
            false => uses.unanswered.join(" "),
        };
        err.line(format_args!(
            "warning: The use of {} is not known for that long: {}. {}",
            counted(unknown.len(), "topic"),
            abridged(&unknown, 5),
            Escaped(cause)
        ));
    }
    let is_known = unknown.is_empty();
    topics.retain(|it| verdict(it) == Verdict::Unused);
    if topics.is_empty() && is_known && err.is_terminal() {
        err.line(format_args!("No topic has been unused for {period}."));
    }
    if !topics.is_empty() && judged.iter().any(|it| it.may_be_paused) {
        err.line("warning: You may not describe all groups that have members. A listed topic may have a consumer that has paused it.");
    }
    Ok(())
}

/// The answer, if it comes in time. Otherwise warns that `subject` is unknown, unless the user or the brokers can never have it.
async fn optional<T>(
    subject: &str,
    err: &Sink,
    answer: impl Future<Output = Result<T, ClientError>>,
) -> Option<T> {
    let reason = match tokio::time::timeout(PATIENCE, answer).await {
        Ok(Ok(answer)) => return Some(answer),
        Ok(Err(error)) if is_unavailable(&error) => return None,
        Ok(Err(error)) => error.to_string(),
        Err(_) => "A broker does not answer.".to_owned(),
    };
    err.line(format_args!(
        "warning: {subject} unknown. {}",
        Escaped(reason)
    ));
    None
}

/// Names the clients of topics that are about to be deleted.
pub(super) async fn name_clients(admin: &Admin, topics: &[String], err: &Sink) {
    let listing = optional("The clients of the topics are", err, Listing::load(admin)).await;
    for sentence in listing
        .iter()
        .flat_map(|it| topics.iter().filter_map(|topic| it.users_of(topic)))
    {
        err.line(format_args!(
            "warning: {sentence} They fail, or create the topic again."
        ));
    }
    for broker in listing.iter().flat_map(|it| &it.unanswered) {
        err.line(format_args!(
            "warning: Some clients of the topics may be unknown. {}",
            Escaped(broker)
        ));
    }
}

pub(super) async fn load(admin: &Admin, topics: &[&str], err: &Sink) -> Option<Uses> {
    optional(
        "The last use of the topics is",
        err,
        Uses::load(admin, topics),
    )
    .await
}

/// The line below a topic's heading.
pub(super) fn line(usage: &TopicUse) -> String {
    let [written, read] = [usage.written(), usage.read()].map(|it| it.text(duration));
    format!("\tLastWritten: {written}\tLastRead: {read}\n")
}

pub(super) fn document(last: Last) -> Value {
    let millis = |time: Duration| -> u64 { time.as_millis().saturate() };
    match last {
        Last::Ago(time) => json!({"state": "known", "ageMs": millis(time)}),
        Last::NotWithin(time) => json!({"state": "older", "ageMs": millis(time)}),
        Last::Never => json!({"state": "never", "ageMs": null}),
        Last::Unknown => json!({"state": "unknown", "ageMs": null}),
    }
}
