//! The report on tiered storage that Ottla's tools ask for in a tagged field.
//!
//! The request needs DESCRIBE on the cluster. A partition is named only to a client that may describe its topic too.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_tiering::{BackupReport, PartitionReport, TieringReport};
use ottla_types::Saturate;

use crate::{
    admission::{Operation, Resource},
    remote::TieredPartition,
    request::Call,
};

/// The most partitions with a problem, and the most other overdue ones, in the report for a request that names none.
const TROUBLED_PARTITIONS: usize = 50;

/// The report for a request that names the partitions `asked`.
pub(super) fn report(call: &Call<'_>, asked: Option<&BTreeSet<(&str, i32)>>) -> TieringReport {
    let mut report = TieringReport::default();
    let Some(status) = call.node.tiering_status(call.now) else {
        return report;
    };
    let all = || status.partitions.iter();
    let led = || all().filter(|it| it.is_leader);
    report.is_enabled = true;
    report.led_partitions = led().count().saturate();
    report.remote_bytes = led().map(|it| it.remote_bytes).fold(0, u64::saturating_add);
    report.overdue_partitions = all().filter(|it| is_overdue(it)).count().saturate();
    report.problem_partitions = all().filter(|it| it.problem.is_some()).count().saturate();
    report.partitions = selected(call, &status.partitions, asked);
    report.is_catalogue_loaded = status.is_catalogue_loaded;
    report.catalogue_problem = status.catalogue_problem;
    report.store_failure = status.store_failure;
    report.is_object_fault = status.is_object_fault;
    report.oldest_call = status.oldest_call;
    report.backup = call
        .node
        .backup_status(call.now)
        .map(|status| BackupReport {
            age: status.age,
            is_overdue: status.is_overdue,
            problem: status.problem,
            unprotected_topics: status.unprotected_topics.saturate(),
        });
    report
}

/// Only leaders upload, and a partition must count once.
const fn is_overdue(partition: &TieredPartition) -> bool {
    partition.is_leader && partition.is_upload_overdue
}

fn selected(
    call: &Call<'_>,
    all: &[TieredPartition],
    asked: Option<&BTreeSet<(&str, i32)>>,
) -> Vec<PartitionReport> {
    let mut rights = BTreeMap::new();
    let mut is_visible = |it: &&TieredPartition| {
        let (access, topic) = (call.access().probing(), Resource::Topic(&it.topic));
        let right = rights.entry(Arc::clone(&it.topic));
        *right.or_insert_with(|| access.allows(Operation::Describe, topic))
    };
    if let Some(asked) = asked {
        let named = all
            .iter()
            .filter(|it| asked.contains(&(&*it.topic, it.partition.0)));
        let visible = named.filter(is_visible).take(TieringReport::MAX_PARTITIONS);
        return visible.map(describe).collect();
    }
    let troubled = all
        .iter()
        .filter(|it| it.problem.is_some() || is_overdue(it));
    let mut troubled = Vec::from_iter(troubled);
    troubled.sort_by_key(|it| std::cmp::Reverse(it.upload_lag));
    let mut partitions = Vec::new();
    for has_problem in [true, false] {
        let kind = troubled
            .iter()
            .copied()
            .filter(|it| it.problem.is_some() == has_problem);
        partitions.extend(
            kind.filter(&mut is_visible)
                .take(TROUBLED_PARTITIONS)
                .map(describe),
        );
    }
    partitions
}

fn describe(partition: &TieredPartition) -> PartitionReport {
    let mut report = PartitionReport::new(Arc::clone(&partition.topic), partition.partition);
    report.is_leader = partition.is_leader;
    report.local_start = partition.local_start;
    report.local_bytes = partition.local_bytes;
    report.remote_bytes = partition.remote_bytes;
    report.copy_lag_bytes = partition.copy_lag_bytes;
    report.upload_lag = partition.upload_lag;
    report.is_upload_overdue = is_overdue(partition);
    report.problem.clone_from(&partition.problem);
    report
}
