//! The tables of `ottla top`, as text cells.

use std::cmp::Reverse;

use indicatif::{HumanBytes, HumanCount};
use ottla_client::{
    BrokerNode,
    admin::overview::{Load, Overview},
};

use super::snapshot::Snapshot;
use crate::print::report::printable;

/// The space between two columns.
pub(super) const GAP: usize = 2;
/// The width of names for which a narrow screen gives up other columns.
const NAME_WIDTH: usize = 20;

/// The order of topics and groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    /// Topics by records per second, groups by lag.
    Busiest,
    Name,
}

#[derive(Debug)]
pub(super) struct Table {
    pub(super) title: &'static str,
    pub(super) headings: &'static [&'static str],
    /// The number of leading columns that hold text. The others hold numbers.
    pub(super) text_columns: usize,
    /// The columns that a narrow screen leaves out, in that order.
    optional: &'static [usize],
    pub(super) rows: Vec<Row>,
}

#[derive(Debug)]
pub(super) struct Row {
    pub(super) cells: Vec<String>,
    /// Whether the row shows a broker that is down, or partitions that are offline or under-replicated.
    pub(super) is_unhealthy: bool,
}

impl Table {
    fn widths(&self) -> Vec<usize> {
        let width = |(column, heading): (usize, &&str)| {
            let cells = self
                .rows
                .iter()
                .map(|row| row.cells[column].chars().count());
            cells.fold(heading.len(), usize::max)
        };
        self.headings.iter().enumerate().map(width).collect()
    }

    /// The index and the width of each column that is shown in `space` cells.
    pub(super) fn fit(&self, space: usize) -> Vec<(usize, usize)> {
        let mut columns: Vec<_> = self.widths().into_iter().enumerate().collect();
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
        let widths = self.widths();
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

/// One line about the whole cluster. It starts with the cluster id if that fits into `space` cells.
pub(super) fn summary(overview: &Overview, space: usize) -> String {
    let Load {
        partitions,
        under_replicated,
        offline,
        ..
    } = overview.load;
    let counts = format!(
        "brokers: {}   topics: {}   partitions: {partitions}   under-replicated: {under_replicated}   offline: {offline}",
        overview.brokers.len(),
        overview.topics.len(),
    );
    let id = name(overview.cluster_id.as_deref().unwrap_or("-"));
    let line = format!("Cluster {id}   {counts}");
    if line.len() <= space { line } else { counts }
}

pub(super) fn throughput(load: &Load) -> String {
    format!(
        "{} records/s, {}/s",
        rate(load.records_per_second),
        byte_rate(load.bytes_per_second)
    )
}

pub(super) fn all(Snapshot { overview, down }: &Snapshot, order: Order) -> [Table; 3] {
    [
        brokers(overview, down),
        topics(overview, order),
        groups(overview, order),
    ]
}

fn brokers(overview: &Overview, down: &[BrokerNode]) -> Table {
    let address = |node: &BrokerNode| name(&format!("{}:{}", node.host, node.port));
    let rack = |node: &BrokerNode| name(node.rack.as_deref().unwrap_or("-"));
    let down = down.iter().map(|node| {
        let mut cells = vec![format!("{} down", node.id), address(node), rack(node)];
        cells.extend(["-"; 5].map(str::to_owned));
        Row {
            cells,
            is_unhealthy: true,
        }
    });
    let rows = overview.brokers.iter().map(|it| Row {
        cells: vec![
            it.node.id.to_string(),
            address(&it.node),
            rack(&it.node),
            it.load.partitions.to_string(),
            it.replicas.to_string(),
            bytes(it.bytes),
            rate(it.load.records_per_second),
            byte_rate(it.load.bytes_per_second),
        ],
        is_unhealthy: false,
    });
    Table {
        title: "Brokers",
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
        rows: down.chain(rows).collect(),
    }
}

fn topics(overview: &Overview, order: Order) -> Table {
    let mut topics: Vec<_> = overview.topics.iter().collect();
    if order == Order::Busiest {
        topics.sort_by_key(|it| Reverse((whole(it.load.records_per_second), it.load.bytes)));
    }
    let rows = topics.into_iter().map(|it| Row {
        cells: vec![
            name(&it.name),
            it.load.partitions.to_string(),
            it.load.under_replicated.to_string(),
            it.load.offline.to_string(),
            bytes(Some(it.load.bytes)),
            rate(it.load.records_per_second),
            byte_rate(it.load.bytes_per_second),
        ],
        is_unhealthy: it.load.under_replicated + it.load.offline > 0,
    });
    Table {
        title: "Topics",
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
        rows: rows.collect(),
    }
}

fn groups(overview: &Overview, order: Order) -> Table {
    let mut groups: Vec<_> = overview.groups.iter().collect();
    if order == Order::Busiest {
        groups.sort_by_cached_key(|it| Reverse(it.lag.total()));
    }
    let rows = groups.into_iter().map(|it| {
        let change = whole(it.lag_per_second).map(|change| {
            let sign = ["-", "", "+"][usize::from(change >= 0) + usize::from(change > 0)];
            format!("{sign}{}", count(Some(change)))
        });
        Row {
            cells: vec![
                name(&it.lag.group.id),
                it.lag.group.kind.to_string(),
                it.lag.group.state.to_string(),
                it.lag.group.members.len().to_string(),
                count(it.lag.total()),
                or_dash(change),
            ],
            is_unhealthy: false,
        }
    });
    Table {
        title: "Groups",
        headings: &["GROUP", "TYPE", "STATE", "MEMBERS", "LAG", "LAG/S"],
        text_columns: 3,
        optional: &[1, 3],
        rows: rows.collect(),
    }
}

/// A name that a user chose, on one line.
fn name(text: &str) -> String {
    printable(text).replace('\n', "\\n").replace('\t', "\\t")
}

#[expect(clippy::cast_possible_truncation, reason = "the cast saturates")]
pub(super) fn whole(number: Option<f64>) -> Option<i64> {
    number.map(|it| it.round() as i64)
}

fn or_dash(text: Option<String>) -> String {
    text.unwrap_or_else(|| "-".to_owned())
}

fn count(number: Option<i64>) -> String {
    or_dash(number.map(|it| HumanCount(it.unsigned_abs()).to_string()))
}

fn bytes(number: Option<i64>) -> String {
    or_dash(number.map(|it| HumanBytes(it.unsigned_abs()).to_string()))
}

fn rate(number: Option<f64>) -> String {
    count(whole(number))
}

fn byte_rate(number: Option<f64>) -> String {
    bytes(whole(number))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_narrow_screen_drops_optional_columns_before_it_cuts_names() {
        let table = Table {
            title: "Topics",
            headings: &["TOPIC", "SIZE", "RATE"],
            text_columns: 1,
            optional: &[1],
            rows: vec![Row {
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
