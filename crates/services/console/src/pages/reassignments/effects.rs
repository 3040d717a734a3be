//! The table that shows each broker before and after a plan.

use askama::Template;
use ottla_advisor::balance::{BrokerChange, Load, Plan, Skew};

use crate::format;

/// The skew in percent from which a broker is marked.
const MARKED_SKEW: u32 = 15;

/// The columns of the table: a heading, its explanation, the figure, and its text.
const COLUMNS: [Column; 5] = [
    (
        "Size",
        "The size of its replicas",
        |it| it.bytes,
        format::bytes,
    ),
    (
        "Traffic",
        "Writes to all its replicas, over the last ten minutes",
        |it| it.traffic,
        format::byte_rate,
    ),
    (
        "As leader",
        "The part of the traffic that it takes from producers",
        |it| it.leader_traffic,
        format::byte_rate,
    ),
    (
        "Replicas",
        "The number of its replicas",
        |it| it.replicas as u64,
        format::count,
    ),
    (
        "Leaders",
        "The number of partitions that it leads",
        |it| it.leaders as u64,
        format::count,
    ),
];

type Column = (
    &'static str,
    &'static str,
    fn(&Load) -> u64,
    fn(u64) -> String,
);

#[derive(Template)]
#[template(path = "reassignments/effects.html")]
pub(super) struct Effects<'a> {
    plan: &'a Plan,
    /// The largest figure of each column.
    largest: [u64; COLUMNS.len()],
    has_equal_disks: bool,
}

impl askama::filters::HtmlSafe for Effects<'_> {}

/// One figure of one broker.
struct Cell {
    text: String,
    before: u64,
    after: u64,
    largest: u64,
}

impl<'a> Effects<'a> {
    pub(super) fn of(plan: &'a Plan) -> Self {
        let loads = || plan.brokers.values().flat_map(|it| [&it.before, &it.after]);
        let capacities = || plan.brokers.values().filter_map(|it| it.capacity_bytes);
        Self {
            plan,
            largest: COLUMNS.map(|it| loads().map(it.2).fold(1, u64::max)),
            has_equal_disks: capacities().min() == capacities().max(),
        }
    }

    fn cells(&self, broker: &BrokerChange) -> Vec<Cell> {
        let cell = |((_, _, figure, text), largest): (Column, u64)| {
            let (before, after) = (figure(&broker.before), figure(&broker.after));
            let text = match (text(before), text(after)) {
                (before, after) if before == after => before,
                (before, after) => format!("{before} → {after}"),
            };
            Cell {
                text,
                before,
                after,
                largest,
            }
        };
        COLUMNS.into_iter().zip(self.largest).map(cell).collect()
    }

    /// The skew of a broker now, and after the plan if that differs. Each is its text, and whether it is marked.
    fn skews(&self, broker: &BrokerChange) -> Vec<(String, bool)> {
        let shown = |skew: Option<Skew>| match skew {
            Some(skew) => (skew.to_string(), skew.percent.unsigned_abs() > MARKED_SKEW),
            None => (format::percent(None::<f64>), false),
        };
        let mut skews = vec![shown(broker.before.skew), shown(broker.after.skew)];
        skews.dedup();
        skews
    }
}
