//! The journal, and the latency of disks.

use crate::metric::declare;

declare! {
    title: "Journal and disks",
    introduction: "Served by every node; the journal's metrics by brokers. A durable append waits for the commit in progress, for the commit delay, and for its own commit. If commits are slow, compare `write_durably` of the `journal` with the other operations and tasks of the same moment, which compete for the disk.",

    /// Seconds for a commit of the journal: copying the new records, the durable write, and the update of the
    /// partitions.
    COMMIT_TIME: Histogram ["log_dir"] = Ottla "ottla_journal_commit_duration_seconds";

    /// Seconds that a commit has waited for further partitions before it began.
    COMMIT_DELAY: Histogram ["log_dir"] = Ottla "ottla_journal_commit_delay_seconds";

    /// Partitions in commits of the journal. Divide by the number of commits for the size of a group commit.
    COMMITTED_PARTITIONS: Counter ["log_dir"] = Ottla "ottla_journal_commit_partitions_total";

    /// Partitions of a commit whose log was synced directly, because the journal was full or the append too large.
    BYPASSES: Counter ["log_dir"] = Ottla "ottla_journal_bypasses_total";

    /// Replicas of deleted topics that are kept for an undelete.
    KEPT_REPLICAS: Gauge ["log_dir"] = Ottla "ottla_deleted_topic_replicas";

    /// Bytes of the segments of the kept replicas of deleted topics.
    KEPT_BYTES: Gauge ["log_dir"] = Ottla "ottla_deleted_topic_bytes";

    /// Replicas of deleted topics that were erased before their expiry, to free space.
    RECLAIMED_REPLICAS: Counter ["log_dir"] = Ottla "ottla_deleted_topic_reclaimed_replicas_total";

    /// Bytes of the volume of a log directory. `state` is `total`, `used`, `reclaimable` (safety copies), `reserved`,
    /// or `usable` (what producers may still write, with the reclaimable bytes).
    VOLUME_BYTES: Gauge ["log_dir", "state"] = Ottla "ottla_volume_bytes";

    /// Inodes of the volume of a log directory, with the same states. Absent if the file system does not limit them.
    VOLUME_INODES: Gauge ["log_dir", "state"] = Ottla "ottla_volume_inodes";

    /// Bytes of journal space that commits have taken, including padding.
    WRITTEN_BYTES: Counter ["log_dir"] = Ottla "ottla_journal_written_bytes_total";

    /// Bytes of logs whose write-back the journal has started, ahead of their sync.
    WRITTEN_BACK_BYTES: Counter ["log_dir"] = Ottla "ottla_journal_written_back_bytes_total";

    /// Bytes of the journal that cannot be reused yet. At half of the capacity, the logs are synced.
    USED_BYTES: Gauge ["log_dir"] = Ottla "ottla_journal_used_bytes";

    /// The capacity of the journal; 0 while there is none.
    CAPACITY_BYTES: Gauge ["log_dir"] = Ottla "ottla_journal_capacity_bytes";

    /// 1 if the journal accepts commits. It is created after some durable appends, and replaced when the number of
    /// logs has outgrown it.
    READY: Gauge ["log_dir"] = Ottla "ottla_journal_ready";

    /// Seconds for a task of a log directory. `task` is `journal_create`, `journal_write_back`, `log_flush` (a sync
    /// without the journal), `checkpoint`, `checkpoint_offsets`, `retention`, `flush_old`, `expire_producers` or
    /// `remove_deleted`. A `checkpoint` runs in steps, and the pauses between them do not count. A series begins with
    /// the first run.
    TASK_TIME: Histogram ["log_dir", "task"] = Ottla "ottla_log_dir_task_duration_seconds";

    /// Seconds for a call of the file system. `operation` is `sync`, `write_durably`, `begin_writing`, `create`,
    /// `resize`, `rename`, `remove` or `replace`. `file` is `segment`, `index`, `producer_snapshot`, `journal`,
    /// `metadata_log`, `checkpoint`, `directory`, `volume` or `other`. Each segment roll and each new log is one
    /// `create` of a `segment`. A series begins with the first call.
    OPERATION_TIME: Histogram ["operation", "file"] = Ottla "ottla_disk_operation_duration_seconds";
}
