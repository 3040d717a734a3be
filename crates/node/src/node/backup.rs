//! The state of the backup, which the program that runs the node writes and reports here.

use std::time::Duration;

use ottla_types::{Now, WallMs};

use super::Node;

/// The outcome of the latest backups, from the broker that writes them.
#[derive(Clone, Debug)]
#[non_exhaustive]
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
#[non_exhaustive]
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
