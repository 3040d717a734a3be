//! The backup in the bucket of tiered storage.

use crate::metric::declare;

declare! {
    title: "Backup",
    introduction: "`ottla_backup_writer` is served by all brokers with `ottla.backup.enable`, once the cluster has a topic. The others are served only by the broker that writes the [backup](../operate/backup.md).",

    /// 1 if this broker writes the backup; otherwise 0.
    WRITER: Gauge [] = Ottla "ottla_backup_writer";

    /// The age in seconds of the oldest part of the newest backup. Absent until the broker knows a complete backup.
    AGE: Gauge [] = Ottla "ottla_backup_age_seconds";

    /// 1 if the backup is older than four of its intervals and than 20 s, or the first one is that late; otherwise 0.
    OVERDUE: Gauge [] = Ottla "ottla_backup_overdue";

    /// Backups that have failed in whole or in part, since this broker began to write them.
    FAILURES: Counter [] = Ottla "ottla_backup_failures_total";

    /// Topics that are neither uploaded nor compacted, without `ottla.backup.all.topics`. The backup has their settings, but none of their records.
    UNPROTECTED_TOPICS: Gauge [] = Ottla "ottla_backup_unprotected_topics";

    /// Marks of the newest backup, which `ottla backup list` shows. 0 if it is a complete and consistent copy of a healthy cluster.
    MARKS: Gauge [] = Ottla "ottla_backup_marks";

    /// Marks of the newest backup for data that the cluster has lost, and that an earlier backup still has.
    LOSSES: Gauge [] = Ottla "ottla_backup_losses";
}
