//! The topics and groups that nothing seems to use.
//!
//! The protocol has no creation time of a topic. One without a dated record may be new, so it is listed separately.

use std::{collections::BTreeMap, sync::Arc};

use askama::Template;
use axum::response::Response;
use ottla_client::{Admin, ClientError, ErrorCode, Isolation, TopicPartition, admin::OffsetQuery};

use super::delete_unused::listed;
use crate::{
    error::{Error, Result},
    format,
    snapshot::{Group, Snapshot, Topic},
    ui::{Frame, Listing, Section, SortKey, render},
    urls,
    visit::Visit,
};

const DAY_MS: i64 = 86_400_000;

#[derive(Template)]
#[template(path = "topics/unused.html")]
struct Page<'a> {
    frame: Frame,
    list: Listing,
    days: u16,
    shows_groups: bool,
    /// Whether the list has the topics without a dated record.
    shows_undated: bool,
    /// The number of these topics.
    undated: usize,
    /// The number of topics that are left out because an end offset is unknown.
    unchecked: usize,
    error: Option<Error>,
    topics: Vec<Row<'a>>,
    groups: Vec<&'a Group>,
}

struct Row<'a> {
    name: &'a str,
    topic: &'a Topic,
    /// The newest timestamp, unless the topic is empty or its records have none.
    last_record_ms: Option<i64>,
}

/// The topics that no group with members reads, and the first error. A topic is left out if anything about it is
/// unknown: it may be in use.
async fn unread<'a>(
    admin: &Admin,
    snapshot: &'a Snapshot,
    list: &Listing,
) -> (Vec<Row<'a>>, Option<Error>) {
    if snapshot
        .group_error
        .as_ref()
        .is_some_and(|it| !it.is_forbidden())
    {
        return (Vec::new(), None);
    }
    let (mut rows, mut queries) = (BTreeMap::new(), Vec::new());
    for (name, topic) in &snapshot.topics {
        let is_read = topic
            .readers
            .iter()
            .any(|it| snapshot.groups[it.group].members > 0);
        // A mirror or a replay writes records with old timestamps.
        let is_written = topic.records_per_second().is_some_and(|it| it > 0.0);
        let is_known = topic.written().is_some();
        if !topic.is_internal && !is_read && !is_written && is_known && list.matches(name) {
            let partitions = topic
                .readable_partitions()
                .map(|it| TopicPartition::new(Arc::clone(name), it));
            queries.extend(partitions.map(|it| (it, OffsetQuery::MaxTimestamp)));
            rows.insert(
                &**name,
                Row {
                    name,
                    topic,
                    last_record_ms: None,
                },
            );
        }
    }
    let mut first_error = None;
    let names = Vec::from_iter(rows.keys().copied());
    for (name, owner) in names.iter().zip(admin.system_topics(&names).await) {
        if !matches!(owner, Ok(None)) {
            rows.remove(name);
            first_error = first_error.or_else(|| owner.err());
        }
    }
    // A link's copy has no readers until the switch.
    for (name, state) in names.iter().zip(admin.mirror_states(&names).await) {
        let is_hidden = |it: &ClientError| it.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        if state
            .as_ref()
            .map_or_else(|it| !is_hidden(it), |it| it.is_copy())
        {
            rows.remove(name);
            first_error = first_error.or_else(|| state.err());
        }
    }
    for (partition, newest) in admin
        .partition_offsets(&queries, Isolation::ReadUncommitted)
        .await
    {
        match newest {
            Ok(newest) => {
                if let Some(row) = rows.get_mut(&*partition.topic) {
                    row.last_record_ms = row
                        .last_record_ms
                        .max(newest.and_then(|it| it.timestamp).filter(|it| *it >= 0));
                }
            }
            Err(error) => {
                rows.remove(&*partition.topic);
                first_error.get_or_insert(error);
            }
        }
    }
    (rows.into_values().collect(), first_error.map(Error::from))
}

pub(super) async fn page(visit: Visit) -> Result<Response> {
    let days = visit.query.optional("days")?.unwrap_or(7);
    let snapshot = visit.snapshot().await?;
    let mut page = Page {
        frame: visit.frame(Section::Topics, "Unused topics and groups"),
        list: visit.listing("name"),
        days,
        shows_groups: visit.query.text("show") == "groups",
        shows_undated: visit.query.text("show") == "undated",
        undated: 0,
        unchecked: snapshot.sum(|it| usize::from(!it.is_internal && it.written().is_none())),
        error: snapshot.group_error.clone(),
        topics: Vec::new(),
        groups: Vec::new(),
    };
    let list = &mut page.list;
    if page.shows_groups {
        let groups = snapshot
            .groups
            .iter()
            .filter(|it| it.members == 0 && list.matches(&it.listing.id));
        let mut groups: Vec<_> = groups.collect();
        list.sort(&mut groups, |group, column| match column {
            "lag" => SortKey::number(group.lag.known),
            _ => SortKey::Text(&group.listing.id),
        });
        page.groups = list.page(groups);
    } else {
        let (mut rows, error) = unread(visit.admin(), &snapshot, list).await;
        let since = format::now_ms() - i64::from(days) * DAY_MS;
        page.undated = rows.iter().filter(|it| it.last_record_ms.is_none()).count();
        rows.retain(|row| match row.last_record_ms {
            Some(newest) => !page.shows_undated && newest < since,
            None => page.shows_undated,
        });
        list.sort(&mut rows, |row, column| match column {
            "written" => SortKey::number(row.last_record_ms),
            "size" => SortKey::number(row.topic.size),
            _ => SortKey::Text(row.name),
        });
        page.topics = list.page(rows);
        page.error = page.error.or(error);
    }
    render(&page)
}
