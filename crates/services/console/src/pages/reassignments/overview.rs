//! The moves that are under way, the run that they may belong to, and the load of each broker.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use askama::Template;
use axum::{Extension, response::Response};
use futures_util::future::join5;
use ottla_advisor::{
    balance::{
        Balancer, Damage, Run,
        auto::{Mode, Status},
    },
    health::{BrokerState, Health, PartitionState},
};
use ottla_client::{
    Admin, ClusterMetadata, TopicPartition, admin::partitions::OngoingReassignment,
};

use super::{
    command, owner,
    runs::{Outcome, Report, Runs},
    title_of,
};
use crate::{
    command::CommandLine,
    error::{Error, Result},
    format,
    ui::{Frame, Listing, Section, SortKey, broker_label, broker_tone, render},
    urls,
    verdicts::partition_state,
    visit::Visit,
};

#[derive(Template)]
#[template(path = "reassignments/overview.html")]
struct Page {
    frame: Frame,
    run: Result<RunView>,
    automatic: Result<Option<Status>>,
    /// The command that turns the automatic mode on.
    turn_on: CommandLine,
    list: Listing,
    moves: Result<Vec<MoveRow>>,
    move_count: usize,
    spread: Spread,
    damage: Damage,
    /// The reason why drained brokers are not marked.
    drain_error: Option<Error>,
}

struct RunView {
    /// The latest run that the visitor has started here.
    own: Option<Report>,
    /// The run that the cluster has a record of, unless the visitor's own task or the automatic mode is executing it.
    other: Option<OtherRun>,
}

struct OtherRun {
    title: String,
    is_running_here: bool,
    resume: CommandLine,
}

struct MoveRow {
    partition: TopicPartition,
    reassignment: OngoingReassignment,
    /// The bytes that the new replicas have, and those that they need.
    bytes: Option<(i64, i64)>,
}

/// The distribution of the partitions that the visitor may describe.
#[derive(Default)]
struct Spread {
    brokers: BTreeMap<i32, BrokerRow>,
    not_preferred: usize,
    under_replicated: usize,
}

#[derive(Default)]
struct BrokerRow {
    state: Option<BrokerState>,
    rack: Option<String>,
    is_drained: bool,
    replicas: usize,
    leaders: usize,
    preferred: usize,
}

impl Spread {
    /// A partition that is moving gets its preferred leader later, so it counts only in the rows of brokers.
    fn of(
        metadata: &ClusterMetadata,
        health: &Health,
        is_moving: impl Fn(&TopicPartition) -> bool,
    ) -> Self {
        let mut spread = Self::default();
        for (id, node) in &metadata.brokers {
            let row = spread.brokers.entry(*id).or_default();
            row.rack.clone_from(&node.rack);
        }
        let topics = metadata.topics.iter();
        for (topic, partition) in
            topics.flat_map(|(name, it)| it.partitions.iter().map(move |it| (name, it)))
        {
            for (place, id) in partition.replicas.iter().enumerate() {
                let row = spread.brokers.entry(*id).or_default();
                row.replicas += 1;
                row.leaders += usize::from(*id == partition.leader);
                row.preferred += usize::from(place == 0);
            }
            if is_moving(&TopicPartition::new(Arc::clone(topic), partition.index)) {
                continue;
            }
            spread.not_preferred +=
                usize::from(partition.replicas.first() != Some(&partition.leader));
            spread.under_replicated +=
                usize::from(partition_state(health, partition) == PartitionState::UnderReplicated);
        }
        for (id, row) in &mut spread.brokers {
            row.state = health.brokers.get(id).copied();
        }
        spread
    }
}

pub(super) async fn show(visit: Visit, Extension(runs): Extension<Arc<Runs>>) -> Result<Response> {
    let admin = visit.admin();
    // Read first: a run that ends during the requests must not look interrupted.
    let (own, is_running_here) = (runs.report(owner(&visit)), runs.is_running());
    let (metadata, ongoing, recorded, automatic, drained) = join5(
        admin.describe_all_partitions(),
        async {
            visit.check_controller()?;
            Ok::<_, Error>(admin.list_partition_reassignments().await?)
        },
        Balancer::new(admin).unfinished_run(),
        Balancer::new(admin).automatic_status(),
        admin.drained_brokers(),
    )
    .await;
    let metadata = metadata?;
    let mut list = visit.listing("name");
    let health = visit.health().await;
    let mut spread = Spread::of(&metadata, &health, |it| {
        ongoing.as_ref().is_ok_and(|all| all.contains_key(it))
    });
    for id in drained.iter().flatten() {
        let row = spread.brokers.entry(*id).or_default();
        (row.is_drained, row.state) = (true, health.brokers.get(id).copied());
    }
    let move_count = ongoing.as_ref().map_or(0, BTreeMap::len);
    let moves = match ongoing {
        Ok(ongoing) => {
            let mut rows = move_rows(admin, &metadata, ongoing).await;
            rows.retain(|row| list.matches(&row.partition.to_string()));
            list.sort(&mut rows, |row, column| match column {
                "bytes" => SortKey::number(row.bytes.map(|(_, all)| all)),
                _ => SortKey::Text(&row.partition.topic),
            });
            Ok(list.page(rows))
        }
        Err(error) => Err(error),
    };
    let run = recorded.map_err(Error::from).map(|recorded| {
        let is_own = own.as_ref().is_some_and(|it| it.outcome.is_none());
        let other = recorded
            .filter(|it| !is_own && !it.is_automatic())
            .map(|run: Run| OtherRun {
                title: title_of(run.goal()),
                is_running_here,
                resume: command(&visit, run.goal()).arg("--resume"),
            });
        RunView { own, other }
    });
    render(&Page {
        frame: visit.frame(Section::Reassignments, "Reassignments"),
        run,
        automatic: automatic.map_err(Error::from),
        turn_on: visit.command("balance").option("--auto", "on"),
        list,
        moves,
        move_count,
        spread,
        damage: Damage::of(&health),
        drain_error: drained.err().map(Error::from),
    })
}

async fn move_rows(
    admin: &Admin,
    metadata: &ClusterMetadata,
    ongoing: BTreeMap<TopicPartition, OngoingReassignment>,
) -> Vec<MoveRow> {
    let brokers = ongoing.values().flat_map(|it| &it.replicas).copied();
    let running: BTreeSet<_> = brokers
        .filter(|id| metadata.brokers.contains_key(id))
        .collect();
    let mut sizes: BTreeMap<TopicPartition, BTreeMap<i32, i64>> = BTreeMap::new();
    for (broker, directories) in admin.describe_log_dirs(&Vec::from_iter(running)).await {
        let directories =
            directories.inspect_err(|error| tracing::debug!(broker, %error, "Sizes are unknown"));
        let logs = directories.into_iter().flatten().flat_map(|it| it.replicas);
        for log in logs.filter(|it| !it.is_future && ongoing.contains_key(&it.partition)) {
            sizes
                .entry(log.partition)
                .or_default()
                .insert(broker, log.size);
        }
    }
    let rows = ongoing
        .into_iter()
        .map(|(partition, reassignment)| MoveRow {
            bytes: sizes
                .get(&partition)
                .and_then(|sizes| copied(sizes, &reassignment.adding)),
            partition,
            reassignment,
        });
    rows.collect()
}

/// The bytes that the replicas `adding` have and need, given the sizes that brokers have reported.
fn copied(sizes: &BTreeMap<i32, i64>, adding: &[i32]) -> Option<(i64, i64)> {
    let sources = sizes.iter().filter(|(id, _)| !adding.contains(id));
    let full = sources.map(|(_, size)| *size).max()?;
    Some(adding.iter().fold((0_i64, 0_i64), |(done, all), id| {
        let size = sizes.get(id).map_or(0, |size| full.min(*size));
        (done.saturating_add(size), all.saturating_add(full))
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_counts_each_new_replica_up_to_the_size_of_its_source() {
        let sizes = BTreeMap::from([(1, 100), (2, 90), (3, 40), (4, 130)]);
        assert_eq!(copied(&sizes, &[3, 4, 5]), Some((140, 300)));
        assert_eq!(copied(&BTreeMap::from([(3, 40)]), &[3]), None);
    }
}
