//! The tables of `ottla top`, as text cells.

use std::cmp::Reverse;

use ottla_advisor::{
    health::{BrokerState, Health},
    overview::{Load, Overview},
};
use ottla_client::{BrokerNode, TopicPartition, admin::groups::GroupLag};
use ottla_types::text::{Escaped, grouped, size};

use super::snapshot::{Sizes, Snapshot};
use crate::print::columns;

/// The space between two columns.
pub(super) const GAP: usize = 2;
/// The width of names for which a narrow screen gives up other columns.
const NAME_WIDTH: usize = 20;

/// The order of topics and groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    /// Unhealthy topics first, then by records per second; groups by lag.
    Busiest,
    Name,
}

/// The thing that a row describes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    Broker(i32),
    Topic(String),
    Group(String),
    Partition(TopicPartition),
}

#[derive(Debug, Default)]
pub(super) struct Table {
    pub(super) title: String,
    pub(super) headings: &'static [&'static str],
    /// The number of leading columns that hold text. The others hold numbers.
    pub(super) text_columns: usize,
    /// The columns that a narrow screen leaves out, in that order.
    pub(super) optional: &'static [usize],
    pub(super) rows: Vec<Row>,
    /// Whether a failed request may have left rows out.
    pub(super) may_lack_rows: bool,
    /// The number of rows that the filter has removed.
    pub(super) hidden_rows: usize,
}

#[derive(Debug)]
pub(super) struct Row {
    pub(super) subject: Subject,
    pub(super) cells: Vec<String>,
    /// Whether the row shows a broker that is down, a group that needs attention, or partitions that are offline or under-replicated.
    pub(super) is_unhealthy: bool,
}

impl Table {
    /// Keeps the rows that have `text` in a text column, in upper or lower case.
    pub(super) fn filter(&mut self, text: &str) {
        let (text, all) = (text.to_lowercase(), self.rows.len());
        self.rows.retain(|row| {
            row.cells[..self.text_columns]
                .iter()
                .any(|it| it.to_lowercase().contains(&text))
        });
        self.hidden_rows += all - self.rows.len();
    }

    /// The length of the heading and of each cell in a column.
    fn lengths(&self, column: usize) -> impl Iterator<Item = usize> {
        let cells = self.rows.iter().map(move |row| &row.cells[column]);
        (cells.map(|it| it.chars().count())).chain([self.headings[column].len()])
    }

    /// The index and the width of each column that is shown in `space` cells.
    pub(super) fn fit(&self, space: usize) -> Vec<(usize, usize)> {
        let longest = |column| (column, self.lengths(column).max().unwrap_or(0));
        let mut columns = Vec::from_iter((0..self.headings.len()).map(longest));
        let left_for_names = |columns: &[(usize, usize)]| {
            space.saturating_sub(columns[1..].iter().map(|(_, width)| width + GAP).sum())
        };
        for optional in self.optional {
            if left_for_names(&columns) < columns[0].1.min(NAME_WIDTH) {
                columns.retain(|(index, _)| index != optional);
            }
        }
        let left = left_for_names(&columns);
        let spare = left.saturating_sub(columns[0].1);
        columns[0].1 = left - spare;
        // Spare cells separate the text from the numbers.
        if let Some((_, width)) = columns.iter_mut().rfind(|(it, _)| *it < self.text_columns) {
            *width += spare;
        }
        columns
    }

    pub(super) fn to_text(&self) -> String {
        let width = |column| columns::width(self.lengths(column));
        let widths = Vec::from_iter((0..self.headings.len()).map(width));
        let line = |cells: Vec<&str>| {
            let padded = cells
                .iter()
                .zip(&widths)
                .enumerate()
                .map(|(column, (cell, width))| {
                    if column < self.text_columns {
                        format!("{cell:width$}")
                    } else {
                        format!("{cell:>width$}")
                    }
                });
            padded.collect::<Vec<_>>().join("  ") + "\n"
        };
        let rows = self
            .rows
            .iter()
            .map(|row| line(row.cells.iter().map(String::as_str).collect()));
        std::iter::once(line(self.headings.to_vec()))
            .chain(rows)
            .collect()
    }
}

/// One line about the whole cluster, with as many details as fit into `space` cells.
pub(super) fn summary(Snapshot { overview, health }: &Snapshot, space: usize) -> String {
    let Load {
        partitions,
        under_replicated,
        offline,
        ..
    } = overview.load;
    let brokers = overview
        .brokers
        .iter()
        .filter(|it| health.is_running(it.node.id))
        .count();
    let internal = overview.topics.iter().filter(|it| it.is_internal).count();
    let topics = format!(
        "brokers: {brokers}   topics: {}",
        overview.topics.len() - internal
    );
    let counts = format!(
        "partitions: {partitions}   under-replicated: {under_replicated}   offline: {offline}"
    );
    let id = name(overview.cluster_id.as_deref().unwrap_or("-"));
    let detailed = match internal {
        0 => format!("{topics}   {counts}"),
        _ => format!("{topics} (+{internal} internal)   {counts}"),
    };
    let mut lines = [format!("Cluster {id}   {detailed}"), detailed].into_iter();
    let fitting = lines.find(|it| it.len() <= space);
    fitting.unwrap_or_else(|| format!("{topics}   {counts}"))
}

/// The sum of a rate over the topics that are not internal.
pub(super) fn total_rate(overview: &Overview, rate: fn(&Load) -> Option<f64>) -> Option<f64> {
    let topics = overview.topics.iter().filter(|it| !it.is_internal);
    rate(&overview.load).map(|_| topics.filter_map(|it| rate(&it.load)).sum())
}

/// The active controller, and the number of voters that answer.
pub(super) fn controller(health: &Health) -> String {
    let Some(voters) = &health.voters else {
        return "controller: unknown".to_owned();
    };
    let leader = voters
        .leader
        .map_or_else(|| "none".to_owned(), |id| id.to_string());
    format!(
        "controller: {leader}   voters: {} of {}",
        voters.answering.len(),
        voters.all.len()
    )
}

pub(super) fn throughput(overview: &Overview) -> String {
    format!(
        "{} records/s, {}/s",
        rate(total_rate(overview, |it| it.records_per_second)),
        byte_rate(total_rate(overview, |it| it.bytes_per_second))
    )
}

pub(super) fn all(snapshot: &Snapshot, order: Order) -> [Table; 3] {
    [
        brokers(snapshot),
        topics(&snapshot.overview, order),
        groups(&snapshot.overview, order),
    ]
}

/// The fenced brokers, which the overview leaves out.
pub(super) fn fenced(
    Snapshot { overview, health }: &Snapshot,
) -> impl Iterator<Item = &BrokerNode> {
    let registered = health
        .brokers
        .keys()
        .filter_map(|id| health.registration(*id));
    registered.filter(|node| overview.brokers.iter().all(|it| it.node.id != node.id))
}

fn brokers(snapshot: &Snapshot) -> Table {
    let row = |node: &BrokerNode, figures: [String; 5]| {
        let state = snapshot.health.brokers.get(&node.id);
        let fault = state.filter(|it| **it != BrokerState::Running);
        let id = match fault {
            Some(state) => format!("{} {}", node.id, state.name()),
            None => node.id.to_string(),
        };
        let address = name(&format!("{}:{}", node.host, node.port));
        let rack = name(node.rack.as_deref().unwrap_or("-"));
        Row {
            subject: Subject::Broker(node.id),
            cells: [id, address, rack].into_iter().chain(figures).collect(),
            is_unhealthy: fault.is_some(),
        }
    };
    let down = fenced(snapshot).map(|node| row(node, ["-"; 5].map(str::to_owned)));
    let others = snapshot.overview.brokers.iter().map(|it| {
        let if_running =
            |rate: Option<f64>| rate.filter(|_| snapshot.health.is_running(it.node.id));
        let figures = [
            it.load.partitions.to_string(),
            it.replicas.to_string(),
            bytes(it.bytes),
            rate(if_running(it.load.records_per_second)),
            byte_rate(if_running(it.load.bytes_per_second)),
        ];
        row(&it.node, figures)
    });
    let mut rows = Vec::from_iter(down.chain(others));
    rows.sort_by_key(|it| !it.is_unhealthy);
    Table {
        title: "Brokers".into(),
        headings: &[
            "BROKER",
            "ADDRESS",
            "RACK",
            "LEADERS",
            "REPLICAS",
            "SIZE",
            "RECORDS/S",
            "BYTES/S",
        ],
        text_columns: 3,
        optional: &[2, 5, 1],
        may_lack_rows: false,
        hidden_rows: 0,
        rows,
    }
}

fn topics(overview: &Overview, order: Order) -> Table {
    let mut topics: Vec<_> = overview.topics.iter().collect();
    if order == Order::Busiest {
        topics.sort_by_key(|it| {
            Reverse((
                it.load.offline > 0,
                it.load.under_replicated > 0,
                whole(it.load.records_per_second),
                it.replica_bytes,
            ))
        });
    }
    let sizes = Sizes::of(overview);
    let rows = topics.into_iter().map(|it| Row {
        subject: Subject::Topic(it.name.clone()),
        cells: vec![
            name(&it.name),
            it.load.partitions.to_string(),
            it.load.under_replicated.to_string(),
            it.load.offline.to_string(),
            bytes(sizes.knows_topic(&it.name).then_some(it.replica_bytes)),
            rate(it.load.records_per_second),
            byte_rate(it.load.bytes_per_second),
        ],
        is_unhealthy: it.load.under_replicated + it.load.offline > 0,
    });
    Table {
        title: "Topics".into(),
        headings: &[
            "TOPIC",
            "PARTITIONS",
            "UNDER-REPL",
            "OFFLINE",
            "SIZE",
            "RECORDS/S",
            "BYTES/S",
        ],
        text_columns: 1,
        optional: &[4, 6, 1],
        may_lack_rows: false,
        hidden_rows: 0,
        rows: rows.collect(),
    }
}

fn groups(overview: &Overview, order: Order) -> Table {
    let mut groups: Vec<_> = overview.groups.iter().collect();
    if order == Order::Busiest {
        groups.sort_by_cached_key(|it| {
            Reverse((
                Some(it.verdict.status).filter(|it| it.needs_attention()),
                it.lag.total(),
            ))
        });
    }
    let rows = groups.into_iter().map(|it| {
        let change = whole(it.lag_per_second).map(|change| {
            let sign = ["-", "", "+"][usize::from(change >= 0) + usize::from(change > 0)];
            format!("{sign}{}", count(Some(change)))
        });
        Row {
            subject: Subject::Group(it.lag.group.id.clone()),
            cells: vec![
                name(&it.lag.group.id),
                it.verdict.status.to_string(),
                it.lag.group.kind.to_string(),
                it.lag.group.state.to_string(),
                it.lag.group.members.len().to_string(),
                lag(&it.lag),
                or_dash(change),
            ],
            is_unhealthy: it.verdict.status.needs_attention(),
        }
    });
    Table {
        title: "Groups".into(),
        headings: &[
            "GROUP", "STATUS", "TYPE", "STATE", "MEMBERS", "LAG", "LAG/S",
        ],
        text_columns: 4,
        optional: &[2, 4, 3],
        may_lack_rows: !overview.errors.is_empty(),
        hidden_rows: 0,
        rows: rows.collect(),
    }
}

/// The total lag, and the number of partitions that it leaves out.
fn lag(group: &GroupLag) -> String {
    match (group.total(), group.unknown_partitions()) {
        (total, 0) => count(total),
        (None, _) => "unknown".to_owned(),
        (total, 1) => format!("at least {}; 1 partition unknown", count(total)),
        (total, unknown) => format!("at least {}; {unknown} partitions unknown", count(total)),
    }
}

/// A name that a user chose, on one line.
pub(super) fn name(text: &str) -> String {
    Escaped(text).to_string()
}

#[expect(clippy::cast_possible_truncation, reason = "the cast saturates")]
pub(super) fn whole(number: Option<f64>) -> Option<i64> {
    number.map(|it| it.round() as i64)
}

pub(super) fn or_dash(text: Option<String>) -> String {
    text.unwrap_or_else(|| "-".to_owned())
}

pub(super) fn count(number: Option<i64>) -> String {
    or_dash(number.map(|it| grouped(it.unsigned_abs())))
}

pub(super) fn bytes(number: Option<i64>) -> String {
    or_dash(number.map(|it| size(it.unsigned_abs())))
}

pub(super) fn rate(number: Option<f64>) -> String {
    count(whole(number))
}

pub(super) fn byte_rate(number: Option<f64>) -> String {
    bytes(whole(number))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_narrow_screen_drops_optional_columns_before_it_cuts_names() {
        let table = Table {
            title: "Topics".into(),
            headings: &["TOPIC", "SIZE", "RATE"],
            text_columns: 1,
            optional: &[1],
            may_lack_rows: false,
            hidden_rows: 0,
            rows: vec![Row {
                subject: Subject::Topic("ten-letter".into()),
                cells: ["ten-letter", "1", "2"].map(str::to_owned).into(),
                is_unhealthy: false,
            }],
        };
        assert_eq!(table.fit(30), [(0, 18), (1, 4), (2, 4)]);
        assert_eq!(table.fit(21), [(0, 15), (2, 4)]);
        assert_eq!(table.fit(10), [(0, 4), (2, 4)]);
        assert_eq!(table.fit(0), [(0, 0), (2, 4)]);
    }
}
