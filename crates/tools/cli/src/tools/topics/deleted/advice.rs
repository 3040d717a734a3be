//! The next steps that the tool suggests about deleted topics.

use std::{collections::BTreeSet, time::Duration};

use ottla_client::{Admin, ClientError, ErrorCode, TopicListing};
use ottla_operations::deleted::{Listing, Plan, Selector, Undeleted, wait_for_followers};
use ottla_types::text::{Escaped, by_count, counted, joined, shell_word};
use tokio::time::timeout;

use super::{failure, pattern::is_name, print_all, utc};
use crate::{
    args::{lists::topic_pattern, options::Parsed},
    io::{Io, Sink},
    java::exception::Exception,
    print::output::Format,
};

/// The longest time for which the advice delays the end of a deletion.
const PATIENCE: Duration = Duration::from_secs(2);
/// The errors of a cluster that keeps no deleted topics, and of a user who could not purge them.
const WITHOUT_PURGE: [ErrorCode; 2] = [
    ErrorCode::UNSUPPORTED_VERSION,
    ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
];
/// The most topics that a note names.
const MAX_NAMED: usize = 10;

/// Says how to free the space of those `deleted` topics that brokers keep.
pub(in super::super) async fn after_deletion(
    admin: &Admin,
    parsed: &Parsed,
    deleted: &[TopicListing],
    err: &Sink,
) -> Result<(), Exception> {
    let listing = timeout(PATIENCE, Listing::load_when(admin, |_| true)).await;
    let late = |_| {
        Err(ClientError::Timeout(
            "A broker did not answer in time.".into(),
        ))
    };
    let mut kept = match listing.unwrap_or_else(late) {
        Ok(listing) => listing.topics,
        Err(ClientError::Encode(_) | ClientError::UnsupportedApi(_)) => Vec::new(),
        Err(error) if error.code().is_some_and(|it| WITHOUT_PURGE.contains(&it)) => Vec::new(),
        Err(error) => {
            err.line(format_args!(
                "Deleted. Use --list-deleted to see whether the data is kept: {}",
                Escaped(error.to_string())
            ));
            Vec::new()
        }
    };
    let ids = BTreeSet::from_iter(deleted.iter().map(|it| it.id));
    kept.retain(|it| ids.contains(&it.kept.id) && it.can_be_purged() && !it.brokers.is_empty());
    let Some(expiry) = kept.iter().map(|it| it.kept.expires_at).max() else {
        return Ok(());
    };
    let pattern = parsed.value("topic")?.unwrap_or_default();
    let topic = match kept.as_slice() {
        [only] => only.selector().to_string(),
        _ if is_name(pattern) => format!("({pattern})"),
        _ => pattern.to_owned(),
    };
    // A pattern also matches earlier deletions, so its plan must be read first.
    let step = by_count(kept.len(), "run", "read this plan, and add --execute");
    err.line(format_args!(
        "The data of {} stays on disk for --undelete, at most until {}. To free the space at once, {step}:\n  ottla topics --purge {}",
        counted(kept.len(), "topic"),
        utc(expiry),
        arguments(parsed, &[&topic])?
    ));
    Ok(())
}

/// Names the other deleted topics that a name matches in `--delete`, where a period stands for any character.
pub(super) async fn about_periods(
    admin: &Admin,
    selector: &Selector,
    err: &Sink,
) -> Result<(), Exception> {
    let name = &selector.name;
    if selector.id.is_some() || !name.contains('.') {
        return Ok(());
    }
    let pattern = topic_pattern(name)?;
    let listing = Listing::load_when(admin, |_| true).await.map_err(failure)?;
    let names = listing
        .topics
        .iter()
        .filter(|it| it.can_be_purged())
        .map(|it| &it.kept.name);
    let others = BTreeSet::from_iter(names.filter(|it| *it != name && pattern.is_match(it)));
    if !others.is_empty() {
        err.line(format_args!(
            "Note: {name} is taken as a name. The pattern --topic '({name})' matches {}, such as {}.",
            counted(others.len(), "other deleted topic"),
            Escaped(joined(others.iter().take(MAX_NAMED)))
        ));
    }
    Ok(())
}

/// Waits for the followers of the undeleted topics, and says how to enable their retention.
pub(super) async fn after_undelete(
    admin: &Admin,
    parsed: &Parsed,
    done: &[(&Plan, &Undeleted)],
    format: Format,
    io: &Io,
) -> Result<(), Exception> {
    let held = Vec::from_iter(
        done.iter()
            .filter(|it| it.1.is_retention_off)
            .map(|it| &*it.0.name),
    );
    if format == Format::Text && !held.is_empty() {
        io.out.line(format_args!(
            "Retention is off, so that it does not delete old records at once. When the consumers have caught up, run:\n  \
             ottla restore --enable-retention --execute {}",
            arguments(parsed, &held)?
        ));
    }
    let names = Vec::from_iter(done.iter().map(|it| it.0.name.clone()));
    print_all(
        &io.err,
        "Note: ",
        wait_for_followers(admin, &names).await.as_slice(),
    );
    Ok(())
}

/// The options with which another command reaches `topics` in the same cluster.
fn arguments(parsed: &Parsed, topics: &[&str]) -> Result<String, Exception> {
    let mut words = Vec::from_iter(
        topics
            .iter()
            .map(|it| format!("--topic={}", shell_word(it))),
    );
    for option in ["bootstrap-server", "command-config"] {
        words.extend(
            parsed
                .value(option)?
                .map(|it| format!("--{option}={}", shell_word(it))),
        );
    }
    Ok(words.join(" "))
}
