//! The list of groups.

use askama::Template;
use axum::response::Response;
use ottla_client::admin::groups::{
    GroupFilter, GroupKind, GroupListing, GroupState, GroupStatus, GroupVerdict,
};

use super::{KINDS, by_topic, detail::status_tone, tone};
use crate::{
    command::CommandLine,
    error::{Error, Result},
    format,
    history::Series,
    lag::Lag,
    time_lag::{Backlog, TimeLag},
    ui::{Frame, Listing, Options, Section, SortKey, render},
    urls,
    verdicts::missing_groups,
    visit::Visit,
};

/// The most topics that a row names.
const NAMED_TOPICS: usize = 3;

const ACTIVITIES: [&str; 3] = ["Stable", "Rebalancing", "Empty"];

#[derive(Template)]
#[template(path = "groups/list.html")]
struct Page {
    frame: Frame,
    list: Listing,
    search: String,
    order: String,
    kinds: Options,
    states: Options,
    has_groups: bool,
    /// The error of a broker whose groups are missing.
    error: Option<Error>,
    rows: Vec<(Row, TimeLag)>,
    example: CommandLine,
}

struct Row {
    group: GroupListing,
    verdict: Option<GroupVerdict>,
    members: Option<usize>,
    topics: Vec<String>,
    lag: Lag,
    backlog: Backlog,
    is_mirror: bool,
    /// The reason why the lag is unknown or incomplete.
    problem: Option<Error>,
}

impl Row {
    fn status(&self) -> GroupStatus {
        self.verdict
            .as_ref()
            .map_or(GroupStatus::Unknown, |it| it.status)
    }

    fn status_tone(&self) -> &'static str {
        status_tone(&self.status())
    }

    fn tone(&self) -> &'static str {
        tone(self.group.state)
    }

    /// The protocol of a group that is not one of consumers, such as `connect`.
    fn other_protocol(&self) -> Option<&str> {
        let protocol = self.group.protocol_type.as_str();
        (self.group.kind == GroupKind::Classic && !matches!(protocol, "" | "consumer"))
            .then_some(protocol)
    }
}

/// The one of [`ACTIVITIES`] that covers `state`.
const fn activity(state: GroupState) -> &'static str {
    match state {
        GroupState::Stable => "Stable",
        GroupState::Empty | GroupState::Dead => "Empty",
        GroupState::Unknown => "Unknown",
        _ => "Rebalancing",
    }
}

pub(super) async fn show(visit: Visit) -> Result<Response> {
    let mut list = visit.listing("-lag");
    let mut groups = visit.admin().list_groups(&GroupFilter::default()).await?;
    let error = missing_groups(visit.admin(), &*visit.health().await).await;
    let has_groups = !groups.is_empty();
    let is_chosen = |field, value: &str| {
        visit
            .query
            .get(field)
            .is_none_or(|it| it.eq_ignore_ascii_case(value))
    };
    groups.retain(|it| {
        list.matches(&it.id)
            && is_chosen("kind", it.kind.name())
            && is_chosen("state", activity(it.state))
    });
    groups.sort_unstable_by(|left, right| left.id.cmp(&right.id));
    let mut rows = rows(&visit, groups).await;
    list.sort(&mut rows, |row, column| match column {
        "kind" => SortKey::Text(row.group.kind.name()),
        "state" => SortKey::Text(row.group.state.name()),
        "status" => SortKey::number(
            GroupStatus::ALL
                .iter()
                .rev()
                .position(|it| *it == row.status()),
        ),
        "members" => SortKey::number(row.members),
        "lag" => SortKey::number(row.lag.known),
        _ => SortKey::Text(&row.group.id),
    });
    let rows = list.page(rows);
    let backlogs = rows.iter().map(|it| &it.backlog).collect();
    let times = visit.time_lags(backlogs, format::now_ms()).await;
    render(&Page {
        frame: visit.frame(Section::Groups, "Groups"),
        rows: rows.into_iter().zip(times).collect(),
        list,
        search: visit.query.text("q").to_owned(),
        order: visit.query.text("sort").to_owned(),
        kinds: Options::new(KINDS, visit.query.text("kind")).or_empty("All kinds"),
        states: Options::new(ACTIVITIES, visit.query.text("state")).or_empty("All states"),
        has_groups,
        error,
        example: visit
            .command("console-consumer")
            .option("--topic", "TOPIC")
            .option("--group", "GROUP"),
    })
}

async fn rows(visit: &Visit, groups: Vec<GroupListing>) -> Vec<Row> {
    let mut lags = visit.admin().group_lags(&groups).await;
    let rows = groups.into_iter().map(|group| {
        let lag = lags.remove(&group.id);
        let mut row = Row {
            verdict: lag.iter().flatten().find_map(|it| it.verdict.clone()),
            group,
            members: None,
            topics: Vec::new(),
            lag: Lag::default(),
            backlog: Backlog::default(),
            is_mirror: false,
            problem: None,
        };
        match lag {
            Some(Ok(lag)) if lag.is_mirror() => {
                (row.members, row.is_mirror) = (Some(lag.group.members.len()), true);
            }
            Some(Ok(lag)) => {
                row.members = Some(lag.group.members.len());
                row.topics = by_topic(lag.partitions.keys())
                    .into_keys()
                    .map(str::to_owned)
                    .collect();
                row.lag = Lag::of_group(&lag);
                row.backlog = Backlog::of(&lag.partitions);
                row.problem = lag
                    .partitions
                    .into_values()
                    .find_map(|it| it.error)
                    .map(Error::from);
            }
            Some(Err(error)) => row.problem = Some(error.into()),
            None => {}
        }
        if let Some(lag) = row.lag.known {
            visit
                .history()
                .record(Series::GroupLag(row.group.id.clone()), lag as f64);
        }
        row
    });
    rows.collect()
}
