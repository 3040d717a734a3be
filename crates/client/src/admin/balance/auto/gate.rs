//! The conditions under which the automatic mode may move replicas. No I/O.

use std::collections::BTreeSet;

use crate::admin::{
    balance::Plan,
    health::{Check, Health},
    why::{Cause, Finding},
};

/// The points of skew by which a plan must improve a skewed broker.
const LEAST_IMPROVEMENT: u32 = 5;

/// The reason why the cluster is not healthy enough for moves, if it is not.
///
/// `absent` are the brokers that may be down: those without replicas, and those of a repair.
pub(super) fn obstacle(health: &Health, absent: &BTreeSet<i32>, is_repair: bool) -> Option<String> {
    let mut findings = health.diagnosis.findings.iter();
    if let Some(finding) = findings.find(|it| !is_harmless(it, absent, is_repair)) {
        // The first sentence names the cause. Later ones have remedies, and times that change with each check.
        return finding.text.split_inclusive(". ").next().map(str::to_owned);
    }
    // The disks of an absent broker cannot be checked. A plan fails if those of a running one cannot.
    let needed = [Check::Quorum, Check::Brokers, Check::Partitions];
    let mut checks = health.checks.iter().filter(|it| needed.contains(&it.check));
    let skipped = checks.find_map(|it| it.skipped.clone());
    skipped.or_else(|| health.is_stale.then(|| health.headline().to_owned()))
}

pub(super) fn is_harmless(finding: &Finding, absent: &BTreeSet<i32>, is_repair: bool) -> bool {
    let is_about_absent = finding.nodes.iter().all(|id| absent.contains(id));
    match finding.cause {
        Cause::BrokerDown | Cause::VoterDown => is_about_absent,
        // The consequences of the loss. A running follower that lags is among the finding's nodes.
        Cause::UnderReplicated | Cause::UnderMinIsr | Cause::NoLeader => {
            is_repair && is_about_absent
        }
        // A move deletes the set-aside files with their replica, but a repair moves only those of absent brokers.
        Cause::RecordsSetAside => is_repair,
        // Moves do not make these worse, and they relieve a disk.
        Cause::Reassignment
        | Cause::DiskNearlyFull
        | Cause::HangingTransaction
        | Cause::CertificateExpiring
        | Cause::StoreSlow
        | Cause::TieredPartition
        | Cause::ObjectFault
        | Cause::Restoring
        | Cause::UploadOverdue
        | Cause::BackupProblem
        | Cause::BackupOverdue => true,
        _ => false,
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
