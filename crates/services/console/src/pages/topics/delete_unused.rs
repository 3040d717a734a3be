//! The deletion of the topics that a visitor has selected in the list of unused ones.
//!
//! The list is only a hint. The preview and the confirmation each take a new snapshot, and refuse the whole selection
//! if a topic shows a sign of use since it was listed, or cannot be checked.

use std::collections::BTreeMap;

use axum::response::Response;
use ottla_client::admin::groups::{GroupListing, GroupState};
use ottla_types::text::Quoted;

use super::{contents::Contents, deleted::with_consequences, manage::literal_pattern, unused};
use crate::{
    change::{Change, Done, settle},
    error::{Error, Result},
    form::Fields,
    format,
    outcomes::require_all,
    snapshot::{Snapshot, Topic},
    ui::Section,
    visit::Visit,
};

/// The most topics in one deletion, which is one page of the list.
const MAX_TOPICS: usize = 50;

/// The value of a topic's checkbox: its name, its id, the sum of its end offsets and the sum of its groups' lags.
pub(super) fn listed(name: &str, topic: &Topic) -> String {
    format!(
        "{name} {} {} {}",
        topic.id,
        topic.written().unwrap_or(-1),
        total_lag(topic)
    )
}

/// The sum of the lags of all groups. Without writes, a change reveals consumers that commit but join no group.
fn total_lag(topic: &Topic) -> i64 {
    topic
        .readers
        .iter()
        .filter_map(|it| it.lag.known)
        .fold(0, i64::saturating_add)
}

/// Whether a classic consumer group is rebalancing. It then shows no assignments, and so not which topics it reads.
fn hides_assignments(group: &GroupListing) -> bool {
    group.protocol_type == "consumer"
        && matches!(
            group.state,
            GroupState::PreparingRebalance | GroupState::CompletingRebalance
        )
}

/// The id and the two sums with which each selected topic was [`listed`].
fn selection(form: &Fields) -> Result<BTreeMap<&str, (&str, i64, i64)>> {
    if !(1..=MAX_TOPICS).contains(&form.all("topic").count()) {
        return Err(Error::invalid(format!("Select 1 to {MAX_TOPICS} topics.")));
    }
    let parsed = form.all("topic").map(|value| {
        let (name, rest) = value.split_once(' ')?;
        let (id, rest) = rest.split_once(' ')?;
        let (written, lag) = rest.split_once(' ')?;
        Some((name, (id, written.parse().ok()?, lag.parse().ok()?)))
    });
    parsed
        .collect::<Option<_>>()
        .ok_or_else(|| Error::invalid("Select the topics in the list of unused ones."))
}

/// The topic `name`, if it is still as it was listed.
fn unchanged<'a>(
    snapshot: &'a Snapshot,
    name: &str,
    (id, written, lag): (&str, i64, i64),
) -> Result<&'a Topic> {
    let reason = match snapshot.topics.get(name) {
        None => "no longer exists",
        Some(topic) if topic.is_internal => "is an internal topic",
        Some(topic) if topic.id.to_string() != id => "was deleted and created again",
        Some(topic) if topic.written().is_none() => "has a partition that could not be checked",
        Some(topic) if topic.written() != Some(written) => "was written to since it was listed",
        Some(topic)
            if snapshot
                .readers(topic)
                .iter()
                .any(|(group, _)| group.members > 0) =>
        {
            "is read by a group with members"
        }
        Some(topic) if total_lag(topic) != lag => {
            "has a group whose offsets changed since it was listed"
        }
        Some(topic) => return Ok(topic),
    };
    Err(Error::invalid(format!(
        "Nothing was deleted: {name} {reason}. Reload the list."
    )))
}

pub(super) async fn delete(visit: Visit, form: Fields) -> Result<Response> {
    let (admin, selection) = (visit.admin(), selection(&form)?);
    visit.session.sampler.invalidate();
    let snapshot = visit.snapshot().await?;
    if let Some(error) = snapshot
        .group_error
        .as_ref()
        .filter(|it| !it.is_forbidden())
    {
        let message =
            format!("Nothing was deleted, since the groups could not be checked: {error}");
        return Err(Error::new(error.status, message));
    }
    let mut topics = Vec::new();
    for (name, state) in &selection {
        topics.push((*name, unchanged(&snapshot, name, *state)?));
    }
    if let Some(group) = snapshot
        .groups
        .iter()
        .find(|it| hides_assignments(&it.listing))
    {
        return Err(Error::invalid(format!(
            "Nothing was deleted: the group {} is rebalancing, and does not show which topics it reads. Try again afterwards.",
            Quoted(&group.listing.id)
        )));
    }
    let (days, back) = (unused::days(&form)?, "/unused");
    let offered = Box::pin(unused::find(admin, &snapshot, days))
        .await?
        .offered;
    if let Some(name) = selection
        .keys()
        .find(|name| offered.iter().all(|it| it.name != **name))
    {
        return Err(Error::invalid(format!(
            "Nothing was deleted: {name} was used since it was listed, or its use is unknown. Reload the list."
        )));
    }
    let count = format::plural(topics.len(), "topic");
    let names: Vec<_> = selection.keys().map(|it| (*it).to_owned()).collect();
    let pattern = Vec::from_iter(names.iter().map(|it| literal_pattern(it))).join("|");
    let change = Change::new(Section::Topics, format!("Delete {count}"), back);
    let change = with_consequences(change, admin, &names)
        .await
        .confirm_by_typing(match &*names {
            [only] => only.clone(),
            _ => format!("delete {count}"),
        })
        .command(
            visit
                .command("topics")
                .arg("--delete")
                .option("--topic", pattern),
        );
    let change = describe(
        change,
        &snapshot,
        &topics,
        &Contents::load(admin, &topics).await,
    );
    let action = async {
        let results = admin.delete_topics(&names).await?;
        let deleted = require_all(results.into_iter().map(|it| (it.name, it.result)))?;
        settle(|| async {
            let listed = admin.list_topics().await;
            listed.is_ok_and(|all| all.iter().all(|it| !names.contains(&it.name)))
        })
        .await;
        Ok(Done::new(
            format!("Deleted {}.", format::plural(deleted, "topic")),
            back,
        ))
    };
    change.run(&visit, &form, action).await
}

/// Adds what is known about `topics`, and what is not.
fn describe(
    mut change: Change,
    snapshot: &Snapshot,
    topics: &[(&str, &Topic)],
    contents: &Contents,
) -> Change {
    let rows = topics.iter().map(|(name, topic)| {
        let groups = snapshot.readers(topic);
        let groups = format::list(groups.iter().map(|(group, _)| &group.listing.id));
        vec![
            (*name).to_owned(),
            contents.records_text(name),
            topic.size_text(),
            groups,
        ]
    });
    let compacted: Vec<_> = topics
        .iter()
        .map(|it| it.0)
        .filter(|it| contents.is_compacted(it))
        .collect();
    if !compacted.is_empty() {
        change = change.warning(format!(
            "Compacted: {}. Applications keep their state in such topics, and some read them only when they start.",
            format::list(compacted)
        ));
    }
    let unread = Vec::from_iter(
        topics
            .iter()
            .filter(|it| total_lag(it.1) > 0)
            .map(|it| it.0),
    );
    if !unread.is_empty() {
        change = change.warning(format!(
            "A group has not read all records of: {}. Consumers that assign their own partitions, such as Flink's, run without being members.",
            format::list(unread)
        ));
    }
    for error in contents.error.iter().chain(&snapshot.group_error) {
        change = change.unchecked(format!(
            "Some records, settings or groups are unknown: {error}"
        ));
    }
    change.table(&["Topic", "Records", "On disk", "Groups without members"], rows).informational(&["Records", "On disk"]).unchecked(
        "The cluster does not know of jobs that run less often than the period, and does not reveal groups that your ACLs hide.",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_selection_is_limited_and_comes_from_the_list() {
        let count = |query: &str| {
            selection(&Fields::decode(query.as_bytes()))
                .ok()
                .map(|it| it.len())
        };
        assert_eq!(
            count("topic=a+id+0+0&topic=b+id+7+2&topic=a+id+0+0"),
            Some(2)
        );
        for query in [
            "",
            "topic=a",
            "topic=a+id+x+0",
            &"topic=a+id+0+0&".repeat(MAX_TOPICS + 1),
        ] {
            assert_eq!(count(query), None, "{query}");
        }
    }
}
