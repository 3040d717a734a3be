//! The state of the backup, which the program that runs the node writes and reports here.

use std::{collections::BTreeSet, time::Duration};

use ottla_metadata::state::ConfigKind;
use ottla_types::{BrokerId, Now, WallMs, extensions::cluster_settings::BACKUP_BROKERS};

use super::Node;
use crate::health::{Problem, Severity};

/// The outcome of the latest backups, from the broker that writes them.
#[derive(Clone, Debug)]
pub struct BackupReport {
    /// The time at which this broker took the backup over.
    pub started_at: WallMs,
    /// The age above which a backup is overdue.
    pub max_age: Duration,
    /// The time at which the oldest part of the newest backup was read.
    pub complete_at: Option<WallMs>,
    /// The cause, if the latest backup has failed in whole or in part.
    pub problem: Option<String>,
    /// The number of backups that have failed in whole or in part.
    pub failures: u64,
    /// The number of topics whose records are neither tiered nor in the backup.
    pub unprotected_topics: usize,
    /// The number of marks of the newest backup.
    pub marks: usize,
    /// The number of those marks that say that the cluster has lost data.
    pub losses: usize,
}

impl BackupReport {
    /// Creates the report of a broker that has written no backup yet.
    #[must_use]
    pub const fn new(started_at: WallMs, max_age: Duration) -> Self {
        Self {
            started_at,
            max_age,
            complete_at: None,
            problem: None,
            failures: 0,
            unprotected_topics: 0,
            marks: 0,
            losses: 0,
        }
    }
}

/// The state of the backup at one time.
#[derive(Clone, Debug)]
pub struct BackupStatus {
    /// The age of the oldest part of the newest backup; `None` if this broker knows no complete backup.
    pub age: Option<Duration>,
    /// Whether the backup is older than it may be, or the first one is late.
    pub is_overdue: bool,
    /// The cause, if the latest backup has failed in whole or in part.
    pub problem: Option<String>,
    /// The number of backups that have failed in whole or in part.
    pub failures: u64,
    /// The number of topics whose records are neither tiered nor in the backup.
    pub unprotected_topics: usize,
    /// The number of marks of the newest backup.
    pub marks: usize,
    /// The number of those marks that say that the cluster has lost data.
    pub losses: usize,
}

impl Node {
    /// Chooses whether new producers wait until the cluster has a floor of producer ids. The caller has to set that floor.
    pub fn await_producer_id_floor(&self, is_awaited: bool) {
        self.producer_ids().set_needs_floor(is_awaited);
    }

    /// The brokers in `ottla.backup.brokers`; `None` if the cluster is not meant to have a backup.
    #[must_use]
    pub fn backup_brokers(&self) -> Option<BTreeSet<BrokerId>> {
        let image = self.image();
        let value = image
            .configs()
            .value(ConfigKind::BROKER, "", BACKUP_BROKERS)?;
        let ids = value.split(',').filter_map(|it| it.trim().parse().ok());
        Some(ids.map(BrokerId).collect())
    }

    /// The problem of a cluster that has had a backup, if no running broker has it turned on.
    pub(super) fn missing_backup(&self) -> Option<Problem> {
        let (listed, image) = (self.backup_brokers()?, self.image());
        let mut others = image
            .cluster()
            .brokers()
            .filter(|it| it.id != self.node_id());
        if self.config().tiering().is_backup_enabled
            || others.any(|it| !it.fenced && listed.contains(&it.id))
        {
            return None;
        }
        let text = format!(
            "The backup is turned off on all running brokers, so no restore points are written. Set \
             ottla.backup.enable=true and restart them. If it is meant to be off, run ottla configs --alter \
             --broker-defaults --delete-config {BACKUP_BROKERS}"
        );
        Some(Problem::new(
            Severity::Degraded,
            "the backup is turned off",
            text,
        ))
    }

    /// Replaces the report. `None` says that this broker does not write the backup.
    pub fn report_backup(&self, report: Option<BackupReport>) {
        *self.backup.lock() = report;
    }

    /// The state of the backup; `None` unless this broker writes it.
    #[must_use]
    pub fn backup_status(&self, now: Now) -> Option<BackupStatus> {
        let report = self.backup.lock().clone()?;
        let since = |time: WallMs| {
            let millis = u64::try_from(now.wall.0.saturating_sub(time.0));
            Duration::from_millis(millis.unwrap_or_default())
        };
        Some(BackupStatus {
            age: report.complete_at.map(since),
            is_overdue: since(report.complete_at.unwrap_or(report.started_at)) > report.max_age,
            problem: report.problem,
            failures: report.failures,
            unprotected_topics: report.unprotected_topics,
            marks: report.marks,
            losses: report.losses,
        })
    }
}
