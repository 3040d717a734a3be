//! The topics and groups that nothing uses.

use std::time::Duration;

use askama::Template;
use axum::response::Response;
use ottla_client::Admin;
use ottla_operations::topic_use::{Judged, TopicUse, Uses, Verdict};

use super::delete_unused::listed;
use crate::{
    error::{Error, Result},
    form::Fields,
    format,
    snapshot::{Group, Snapshot, Topic},
    ui::{Frame, Listing, Section, SortKey, render},
    urls,
    visit::Visit,
};

const DAY_SECONDS: u32 = 86_400;

#[derive(Template)]
#[template(path = "topics/unused.html")]
struct Page<'a> {
    frame: Frame,
    list: Listing,
    days: u16,
    shows_groups: bool,
    /// Whether the list has the topics whose use is unknown.
    shows_unknown: bool,
    /// The number of these topics.
    unknown: usize,
    unanswered: Vec<String>,
    error: Option<Error>,
    topics: Vec<Row<'a>>,
    groups: Vec<&'a Group>,
}

pub(super) struct Row<'a> {
    pub(super) name: &'a str,
    topic: &'a Topic,
    usage: TopicUse,
    verdict: Verdict,
}

/// The topics that are not known to be in use.
#[derive(Default)]
pub(super) struct Findings<'a> {
    /// The topics that may be selected for deletion.
    pub(super) offered: Vec<Row<'a>>,
    unknown: Vec<Row<'a>>,
    unanswered: Vec<String>,
}

/// The period in a URL or a form.
pub(super) fn days(fields: &Fields) -> Result<u16> {
    Ok(fields.number("days", 0)?.unwrap_or(7))
}

pub(super) async fn find<'a>(
    admin: &Admin,
    snapshot: &'a Snapshot,
    days: u16,
) -> Result<Findings<'a>> {
    // Even a period of 0 days has the fetches of a waiting consumer.
    let period = Duration::from_secs((u64::from(days) * u64::from(DAY_SECONDS)).max(2));
    let uses = Uses::load(admin, &[]).await?;
    let row = |it: Judged| {
        let (name, topic) = snapshot.topics.get_key_value(&*it.name)?;
        let verdict = match topic.written() {
            None if it.verdict != Verdict::Used => Verdict::Unknown,
            _ => it.verdict,
        };
        (topic.id == it.id).then_some(Row {
            name,
            topic,
            usage: it.usage,
            verdict,
        })
    };
    let mut findings = Findings::default();
    for row in uses.judge(admin, period).await?.into_iter().filter_map(row) {
        match row.verdict {
            Verdict::Used | Verdict::Unread => {}
            Verdict::Unused => findings.offered.push(row),
            Verdict::Unknown => findings.unknown.push(row),
        }
    }
    findings.unanswered = uses.unanswered;
    Ok(findings)
}

pub(super) async fn page(visit: Visit) -> Result<Response> {
    let snapshot = visit.snapshot().await?;
    let mut page = Page {
        frame: visit.frame(Section::Topics, "Unused topics and groups"),
        list: visit.listing("name"),
        days: days(&visit.query)?,
        shows_groups: visit.query.text("show") == "groups",
        shows_unknown: visit.query.text("show") == "undated",
        unknown: 0,
        unanswered: Vec::new(),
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
        let found = Box::pin(find(visit.admin(), &snapshot, page.days)).await;
        let found = found
            .map_err(|it| page.error = Some(it))
            .unwrap_or_default();
        (page.unknown, page.unanswered) = (found.unknown.len(), found.unanswered);
        let mut rows = if page.shows_unknown {
            found.unknown
        } else {
            found.offered
        };
        rows.retain(|it| list.matches(it.name));
        list.sort(&mut rows, |row, column| match column {
            "written" => SortKey::number(format::least_age(row.usage.written())),
            "read" => SortKey::number(format::least_age(row.usage.read())),
            "size" => SortKey::number(row.topic.size),
            _ => SortKey::Text(row.name),
        });
        page.topics = list.page(rows);
    }
    render(&page)
}
