//! Logs: directories, segments, retention, compaction, syncing.

use super::rows;

rows! {
    Int "log.cleaner.threads" = "1", AtLeast(0), Medium ClusterWide,
        "Threads that compact logs.";
    Double "log.cleaner.io.max.bytes.per.second" = "1.7976931348623157E308", Unchecked, Medium ClusterWide,
        "Bandwidth limit of compaction, reads and writes together.";
    Long "log.cleaner.dedupe.buffer.size" = "134217728", Unchecked, Medium ClusterWide,
        "Total memory of all cleaner threads for deduplicating keys.";
    Int "log.cleaner.io.buffer.size" = "524288", AtLeast(0), Medium ClusterWide,
        "Memory for the read and write buffers of compaction, over all threads.";
    Double "log.cleaner.io.buffer.load.factor" = "0.9", Unchecked, Medium ClusterWide,
        "Maximum load factor of the log cleaner's deduplication buffer.";
    Long "log.cleaner.backoff.ms" = "15000", AtLeast(0), Medium ClusterWide,
        "How long a cleaner thread sleeps when no log needs compaction.";
    Double "log.cleaner.min.cleanable.ratio" = "0.5", Ratio(0.0, 1.0), Medium ClusterWide,
        "Fraction of a log that must be uncompacted before the log is due for compaction.";
    Boolean "log.cleaner.enable" = "true", Unchecked, Medium ReadOnly,
        "Whether compaction runs; turning it off is deprecated.";
    Long "log.cleaner.delete.retention.ms" = "86400000", AtLeast(0), Medium ClusterWide,
        "How long tombstones are retained in a compacted log.";
    Long "log.cleaner.min.compaction.lag.ms" = "0", AtLeast(0), Medium ClusterWide,
        "Records younger than this are not compacted.";
    Long "log.cleaner.max.compaction.lag.ms" = "9223372036854775807", AtLeast(1), Medium ClusterWide,
        "Maximum age of an uncompacted record before its log is due for compaction.";
    Int "num.partitions" = "1", AtLeast(1), Medium ReadOnly,
        "Partition count of topics that are created without one.";
    List "log.dir" = "/tmp/kafka-logs", SomeItems, High ReadOnly,
        "The log directory when `log.dirs` is not given.";
    List "log.dirs" = null, SomeItems, High ReadOnly,
        "Directories that hold the logs.";
    List "cordoned.log.dirs" = "", Items, Medium PerBroker,
        "Log directories that get no new replicas; `*` for all.";
    Int "log.segment.bytes" = "1073741824", AtLeast(1_048_576), High ClusterWide,
        "Size at which a new segment is started.";
    Long "log.roll.ms" = null, Unchecked, High ClusterWide ["log.roll.ms", "log.roll.hours"],
        "Age at which a new segment is started; overrides `log.roll.hours`.";
    Int "log.roll.hours" = "168", AtLeast(1), High ReadOnly ["log.roll.ms", "log.roll.hours"],
        "Age in hours at which a new segment is started.";
    Long "log.roll.jitter.ms" = null, Unchecked, High ClusterWide ["log.roll.jitter.ms", "log.roll.jitter.hours"],
        "Maximum random time subtracted from the age at which a segment is rolled; overrides `log.roll.jitter.hours`.";
    Int "log.roll.jitter.hours" = "0", AtLeast(0), High ReadOnly ["log.roll.jitter.ms", "log.roll.jitter.hours"],
        "Maximum random time subtracted from the age at which a segment is rolled, in hours.";
    Long "log.retention.ms" = null, Unchecked, High ClusterWide ["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
        "How long segments are kept; -1 for no limit. Overrides `log.retention.minutes` and `log.retention.hours`.";
    Int "log.retention.minutes" = null, Unchecked, High ReadOnly ["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
        "How long segments are kept, in minutes; overrides `log.retention.hours`.";
    Int "log.retention.hours" = "168", Unchecked, High ReadOnly ["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
        "How long segments are kept, in hours.";
    Long "log.retention.bytes" = "-1", Unchecked, High ClusterWide,
        "Size of a partition above which old segments are deleted; -1 for no limit.";
    Long "log.retention.check.interval.ms" = "300000", AtLeast(1), Medium ReadOnly,
        "Interval between checks for segments that are past their retention.";
    List "log.cleanup.policy" = "delete", AnyOf(&["compact", "delete"]), Medium ClusterWide,
        "Cleanup of old records: `delete`, `compact` or both; empty keeps all records.";
    Int "log.index.size.max.bytes" = "10485760", AtLeast(4), Medium ClusterWide,
        "Largest size of an index file.";
    Int "log.index.interval.bytes" = "4096", AtLeast(0), Medium ClusterWide,
        "Bytes of log between two entries of the offset index.";
    Long "log.flush.interval.messages" = "9223372036854775807", AtLeast(1), High ClusterWide,
        "Number of appended records after which a log is synced to disk.";
    Long "log.segment.delete.delay.ms" = "60000", AtLeast(0), High ClusterWide,
        "How long a deleted segment stays on disk under its `.deleted` name.";
    Long "log.flush.scheduler.interval.ms" = "9223372036854775807", Unchecked, High ReadOnly,
        "Interval between checks for logs that are due for a sync.";
    Long "log.flush.interval.ms" = null, Unchecked, High ClusterWide ["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
        "Maximum time that records stay unsynced; by default `log.flush.scheduler.interval.ms`.";
    Int "log.flush.offset.checkpoint.interval.ms" = "60000", AtLeast(0), High ReadOnly,
        "How often recovery points are written to disk.";
    Int "log.flush.start.offset.checkpoint.interval.ms" = "60000", AtLeast(0), High ReadOnly,
        "How often log start offsets are written to disk.";
    Boolean "log.preallocate" = "false", Unchecked, Medium ClusterWide,
        "Whether a new segment is given its full size at once.";
    Int "num.recovery.threads.per.data.dir" = "2", AtLeast(1), High ClusterWide,
        "Threads per log directory that recover logs at startup and sync them at shutdown.";
    Boolean "auto.create.topics.enable" = "true", Unchecked, High ReadOnly,
        "Whether a topic is created when a client first asks for it.";
    Int "min.insync.replicas" = "1", AtLeast(1), High ClusterWide,
        "Minimum ISR size for a write with `acks=all` to succeed.";
    String "log.message.timestamp.type" = "CreateTime", OneOf(&["CreateTime", "LogAppendTime"]), Medium ClusterWide,
        "Whether records carry the time of the client (`CreateTime`) or of the append (`LogAppendTime`).";
    Long "log.message.timestamp.before.max.ms" = "9223372036854775807", AtLeast(0), Medium ClusterWide,
        "How far a record's timestamp may be behind the broker's clock.";
    Long "log.message.timestamp.after.max.ms" = "3600000", AtLeast(0), Medium ClusterWide,
        "How far a record's timestamp may be ahead of the broker's clock.";
    Class "create.topic.policy.class.name" = null, Unchecked, Low ReadOnly, lacks "a policy for new topics",
        "Plugin that may refuse the creation of a topic. Use the `ottla.topic.policy.*` keys instead.";
    Class "alter.config.policy.class.name" = null, Unchecked, Low ReadOnly, lacks "a policy for changed configurations",
        "Plugin that may refuse a change of configuration. For topics, use `ottla.topic.policy.configs` instead.";
    Long "log.dir.failure.timeout.ms" = "30000", AtLeast(1), Low ReadOnly,
        "Time after which a broker stops if it cannot report a failed log directory to the controller.";
    Long "log.initial.task.delay.ms" = "30000", AtLeast(0), Low ReadOnly hidden,
        "Delay after the start before log housekeeping begins.";
}
