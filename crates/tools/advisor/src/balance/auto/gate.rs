//! The conditions under which the automatic mode may move replicas. No I/O.

use std::collections::BTreeSet;

use ottla_client::admin::scrub::ScrubCounts;
use ottla_types::TopicPartition;

use crate::{
    balance::{Damage, Plan},
    health::{Check, Health},
    why::{Cause, Finding},
};

/// The points of skew by which a plan must improve a skewed broker.
const LEAST_IMPROVEMENT: u32 = 5;

/// The reason why the cluster is not healthy enough for moves, if it is not.
///
/// `absent` are the brokers that no move needs: those of a repair, and empty ones that are fenced or drained. `moving`
/// are the partitions of the current wave.
pub(super) fn obstacle(
    health: &Health,
    absent: &BTreeSet<i32>,
    moving: &[TopicPartition],
    is_repair: bool,
) -> Option<String> {
    let is_lag_explained = lags_only_behind_damage(health, absent, moving);
    let has_unnamed = |id: &i32| {
        health
            .scrub_report(*id)
            .is_some_and(|it| it.omitted != ScrubCounts::default())
    };
    let blocks = |finding: &&Finding| match finding.cause {
        Cause::UnderReplicated | Cause::UnderMinIsr | Cause::BrokenLink if is_lag_explained => {
            false
        }
        // A plan leaves out the partitions that the reports name. A repair removes no replica of a running broker.
        Cause::RecordsLost | Cause::RecordsDamaged | Cause::RecordsSetAside => {
            !is_repair && finding.nodes.iter().any(has_unnamed)
        }
        _ => !is_harmless(finding, absent, is_repair),
    };
    if let Some(finding) = health.diagnosis.findings.iter().find(blocks) {
        // The first sentence names the cause. Later ones have remedies, and times that change with each check.
        return finding.text.split_inclusive(". ").next().map(str::to_owned);
    }
    let mut present = health.brokers.keys().filter(|id| !absent.contains(id));
    if let Some(id) = present.find(|id| health.hangs_on_directories(**id)) {
        return Some(format!(
            "Broker {id} has not described its log directories in time."
        ));
    }
    // The disks of an absent broker cannot be checked. A plan fails if those of a running one cannot.
    let needed = [Check::Quorum, Check::Brokers, Check::Partitions];
    let mut checks = health.checks.iter().filter(|it| needed.contains(&it.check));
    let skipped = checks.find_map(|it| it.skipped.clone());
    skipped.or_else(|| health.is_stale.then(|| health.headline().to_owned()))
}

/// Whether followers are out of sync, but only behind leaders with damaged records, which they cannot fetch.
fn lags_only_behind_damage(
    health: &Health,
    absent: &BTreeSet<i32>,
    moving: &[TopicPartition],
) -> bool {
    let damage = Damage::of(health);
    let all = health.partition_metadata().into_iter().flatten();
    let mut lagging = all
        .filter(|(id, it)| {
            let lags = |broker| !it.isr.contains(broker) && !absent.contains(broker);
            it.replicas.iter().any(lags) && !moving.contains(id)
        })
        .peekable();
    lagging.peek().is_some() && lagging.all(|(id, it)| damage.is_damaged_on(id, it.leader))
}

/// Whether moves are safe in spite of `finding`. They need the quorum, brokers, disks, replication and the object store.
pub(super) fn is_harmless(finding: &Finding, absent: &BTreeSet<i32>, is_repair: bool) -> bool {
    let is_about_absent = finding.nodes.iter().all(|id| absent.contains(id));
    match finding.cause {
        Cause::NoBroker
        | Cause::QuorumLost
        | Cause::BrokenLink
        | Cause::DeadLeader
        | Cause::WritesFail
        | Cause::ReplicasLost => false,
        // Such a broker may still answer, and report faults of its own.
        Cause::BrokerDown
        | Cause::BrokerUnreachable
        | Cause::BrokerCutOff
        | Cause::VoterDown
        | Cause::VoterBehind
        | Cause::LogDirOffline
        | Cause::DiskFull
        | Cause::DiskStalled
        | Cause::TieringOff
        | Cause::StoreFailing
        | Cause::CatalogueProblem
        | Cause::CatalogueLoading => is_about_absent && !finding.nodes.is_empty(),
        // The consequences of the loss. A running follower that lags is among the finding's nodes.
        Cause::UnderReplicated | Cause::UnderMinIsr | Cause::NoLeader => {
            is_repair && is_about_absent
        }
        // Moves do not depend on other services, and a repair may be what they wait for.
        _ => true,
    }
}

/// The broker that is most skewed among those above `percent` that `plan` improves, with its skew. Racks or large
/// partitions can cause skew that no plan removes.
pub(super) fn skewed_broker(plan: &Plan, percent: u32) -> Option<String> {
    let improved = plan.brokers.iter().filter_map(|(id, it)| {
        let (before, after) = (it.before.skew?, it.after.skew?.percent.unsigned_abs());
        let size = before.percent.unsigned_abs();
        (size > percent && size.saturating_sub(after) >= LEAST_IMPROVEMENT)
            .then_some((size, id, before))
    });
    let (_, id, skew) = improved.max_by_key(|it| it.0)?;
    Some(format!("broker {id} is skewed ({skew})"))
}
