//! The page of one group, and the diagnosis of its lag.

use std::{collections::BTreeMap, time::Duration};

use askama::Template;
use axum::response::Response;
use futures_util::future::join;
use ottla_advisor::why;
use ottla_client::{
    TopicPartition,
    admin::groups::{
        GroupDescription, GroupLag, GroupMember, GroupStatus, GroupVerdict, PartitionLag, Tasks,
    },
};

use super::{by_topic, dead_letters::DeadLetters, find, queue::Queue, skip, tone};
use crate::{
    command::CommandLine,
    error::{Error, Result},
    format,
    history::Series,
    lag::Lag,
    time_lag::{Backlog, TimeLag},
    ui::{Chart, Explanation, Frame, Listing, Section, SortKey, Unit, render, with_operands},
    urls::{self, Name},
    visit::Visit,
};

/// The most members that the row of a partition names. Only share groups have more than one.
const NAMED_READERS: usize = 3;

#[derive(Template)]
#[template(path = "groups/detail.html")]
struct Page<'a> {
    frame: Frame,
    group: &'a GroupDescription,
    path: String,
    tone: &'static str,
    verdict: Option<GroupVerdict>,
    lag: Lag,
    time_lag: TimeLag,
    is_mirror: bool,
    partition_count: usize,
    lagging_count: usize,
    topics: Vec<&'a str>,
    chart: Chart,
    explanation: Result<Explanation>,
    dead_letters: Option<Result<DeadLetters>>,
    queue: Option<Result<Queue>>,
    list: Listing,
    shows_members: bool,
    partitions: Vec<(PartitionRow<'a>, TimeLag)>,
    members: Vec<MemberRow<'a>>,
}

struct PartitionRow<'a> {
    partition: &'a TopicPartition,
    position: &'a PartitionLag,
    readers: Vec<&'a GroupMember>,
}

struct MemberRow<'a> {
    member: &'a GroupMember,
    lag: Lag,
}

impl Page<'_> {
    /// The status of a partition, unless it is OK.
    fn status_of(&self, row: &PartitionRow<'_>) -> Option<GroupStatus> {
        self.verdict
            .as_ref()?
            .partitions
            .get(row.partition)
            .copied()
    }

    fn member_link(&self, member: &GroupMember) -> String {
        urls::with_query(&self.path, [("view", "members"), ("q", &member.id)])
    }

    fn offers_skip(&self, row: &PartitionRow<'_>) -> bool {
        !self.frame.read_only && skip::next_offset(self.group, row.position).is_some()
    }
}

impl PartitionRow<'_> {
    /// The link to the records from the first waiting one on.
    fn record_link(&self) -> Option<String> {
        let path = format!("{}/records?from=offset", urls::topic(&self.partition.topic));
        let index = self.partition.partition.to_string();
        let offset = self.position.next_offset()?.to_string();
        let fields = [("partition", &*index), ("offset", &*offset)];
        Some(urls::with_query(&path, fields))
    }
}

impl MemberRow<'_> {
    fn assignment(&self) -> Vec<(&str, String)> {
        let topics = by_topic(&self.member.assignment).into_iter();
        topics
            .map(|(topic, indexes)| (topic, ranges(&indexes)))
            .collect()
    }

    /// The size of the member's next assignment, while it differs from the current one.
    fn pending(&self) -> Option<usize> {
        let target = self.member.target_assignment.as_ref()?;
        (*target != self.member.assignment).then_some(target.len())
    }

    fn tasks(&self) -> Option<String> {
        let tasks = &self.member.streams.as_ref()?.tasks;
        let count = |tasks: &[Tasks]| tasks.iter().map(|it| it.partitions.len()).sum::<usize>();
        let (active, standby, warmup) = (
            count(&tasks.active),
            count(&tasks.standby),
            count(&tasks.warmup),
        );
        Some(format!(
            "Tasks: {active} active, {standby} standby, {warmup} warming up"
        ))
    }
}

/// `0–3, 7, 8` for ascending `indexes`.
fn ranges(indexes: &[i32]) -> String {
    let runs = indexes.chunk_by(|left, right| left.checked_add(1) == Some(*right));
    format::list(runs.map(|run| match run {
        [first, _, .., last] => format!("{first}–{last}"),
        short => format::list(short),
    }))
}

#[allow(
    clippy::trivially_copy_pass_by_ref,
    reason = "templates pass references"
)]
pub(super) const fn status_tone(status: &GroupStatus) -> &'static str {
    match status {
        GroupStatus::Ok => "ok",
        GroupStatus::Unknown | GroupStatus::Retired => "",
        GroupStatus::Warn => "warn",
        _ => "bad",
    }
}

fn client_of(member: &GroupMember) -> &str {
    if member.client_id.is_empty() {
        &member.id
    } else {
        &member.client_id
    }
}

fn host_of(member: &GroupMember) -> &str {
    member.host.trim_start_matches('/')
}

pub(super) async fn show(visit: Visit, Name(id): Name) -> Result<Response> {
    let admin = visit.admin();
    let (found, diagnosis) = join(find(admin, &id), why::lag(admin, &id, Duration::ZERO)).await;
    let mut found = found?;
    let is_mirror = found.is_mirror();
    if is_mirror {
        // These partitions stand for shares of the mirror's work, and are not consumed.
        found.partitions.clear();
    }
    let series = Series::GroupLag(id.clone());
    if let Some(lag) = found.total() {
        visit.history().record(series.clone(), lag as f64);
    }
    let shows_members = is_mirror || visit.query.get("view") == Some("members");
    let mut list = visit.listing("name");
    let (partitions, members) = if shows_members {
        (Vec::new(), member_rows(&found, &mut list))
    } else {
        (partition_rows(&found, &mut list), Vec::new())
    };
    let mut backlogs = Vec::from_iter(
        partitions
            .iter()
            .map(|it| Backlog::of([(it.partition, it.position)])),
    );
    backlogs.push(Backlog::of(&found.partitions));
    let mut times = visit
        .time_lags(backlogs.iter().collect(), format::now_ms())
        .await;
    render(&Page {
        frame: visit.frame(Section::Groups, &id),
        group: &found.group,
        path: urls::group(&id),
        tone: tone(found.group.state),
        verdict: found.verdict.clone(),
        lag: Lag::of_group(&found),
        time_lag: times.pop().unwrap_or_default(),
        is_mirror,
        partition_count: found.partitions.len(),
        lagging_count: found
            .partitions
            .values()
            .filter(|it| it.lag > Some(0))
            .count(),
        topics: by_topic(found.partitions.keys()).into_keys().collect(),
        chart: Chart::new("Lag", Unit::Count, visit.history().points(&series)),
        explanation: diagnosis
            .map(|it| Explanation::new(&visit, it))
            .map_err(Error::from),
        dead_letters: DeadLetters::load(admin, &found.group).await,
        queue: Queue::load(admin, &found.group).await,
        list,
        shows_members,
        partitions: partitions.into_iter().zip(times).collect(),
        members,
    })
}

fn partition_rows<'a>(found: &'a GroupLag, list: &mut Listing) -> Vec<PartitionRow<'a>> {
    let mut readers: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for member in &found.group.members {
        for partition in &member.assignment {
            readers.entry(partition).or_default().push(member);
        }
    }
    let rows = found
        .partitions
        .iter()
        .map(|(partition, position)| PartitionRow {
            partition,
            position,
            readers: readers.remove(partition).unwrap_or_default(),
        });
    let is_found = |row: &PartitionRow<'_>| {
        list.matches(&row.partition.to_string())
            || row.readers.iter().any(|it| list.matches(client_of(it)))
    };
    let mut rows: Vec<_> = rows.filter(is_found).collect();
    list.sort(&mut rows, |row, column| match column {
        "partition" => SortKey::number(row.partition.partition.0),
        "committed" => SortKey::number(row.position.committed),
        "end" => SortKey::number(row.position.end),
        "lag" => SortKey::number(row.position.lag),
        "member" => SortKey::Text(row.readers.first().map_or("", |it| client_of(it))),
        _ => SortKey::Text(&row.partition.topic),
    });
    list.page(rows)
}

fn member_rows<'a>(found: &'a GroupLag, list: &mut Listing) -> Vec<MemberRow<'a>> {
    let members = found.group.members.iter().filter(|it| {
        let instance = it.instance_id.as_deref().unwrap_or_default();
        list.matches(&format!(
            "{} {} {} {instance}",
            it.client_id, it.id, it.host
        ))
    });
    let rows = members.map(|member| {
        let lags = member
            .assignment
            .iter()
            .filter_map(|it| found.partitions.get(it).map(Lag::of_partition));
        let lag = lags.fold(Lag::default(), Lag::plus);
        MemberRow { member, lag }
    });
    let mut rows: Vec<_> = rows.collect();
    list.sort(&mut rows, |row, column| match column {
        "host" => SortKey::Text(&row.member.host),
        "lag" => SortKey::number(row.lag.known),
        _ => SortKey::Text(client_of(row.member)),
    });
    list.page(rows)
}

#[derive(Template)]
#[template(path = "groups/why.html")]
struct WhyPage {
    frame: Frame,
    id: String,
    explanation: Explanation,
    command: CommandLine,
}

/// The diagnosis after watching the group for a while, which tells a stalled consumer from a slow one.
pub(super) async fn why(visit: Visit, Name(id): Name) -> Result<Response> {
    let diagnosis = why::lag(visit.admin(), &id, why::LAG_INTERVAL).await?;
    render(&WhyPage {
        frame: visit.frame(Section::Groups, format!("Diagnosis of {id}")),
        explanation: Explanation::new(&visit, diagnosis),
        command: with_operands(visit.command("why lag"), &[&id]),
        id,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_or_more_consecutive_partitions_are_a_range() {
        assert_eq!(
            ranges(&[0, 1, 2, 3, 5, 7, 8, i32::MAX]),
            "0–3, 5, 7, 8, 2147483647"
        );
    }
}
