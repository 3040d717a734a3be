//! Topic keys.

use super::rows;

rows! {
    Int "segment.bytes" = "1073741824", AtLeast(1_048_576), Medium ClusterWide ["log.segment.bytes"],
        "Size at which a new segment is started.";
    Long "segment.ms" = "604800000", AtLeast(1), Medium ClusterWide ["log.roll.ms", "log.roll.hours"],
        "Age at which a new segment is started.";
    Long "segment.jitter.ms" = "0", AtLeast(0), Medium ClusterWide ["log.roll.jitter.ms", "log.roll.jitter.hours"],
        "Maximum random time subtracted from `segment.ms`.";
    Int "segment.index.bytes" = "10485760", AtLeast(4), Medium ClusterWide ["log.index.size.max.bytes"],
        "Largest size of an index file.";
    Long "flush.messages" = "9223372036854775807", AtLeast(1), Medium ClusterWide ["log.flush.interval.messages"],
        "Number of appended records after which the log is synced to disk.";
    Long "flush.ms" = "9223372036854775807", AtLeast(0), Medium ClusterWide ["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
        "Longest time records stay unsynced.";
    Long "retention.bytes" = "-1", Unchecked, Medium ClusterWide ["log.retention.bytes"],
        "Size of a partition above which old segments are deleted; -1 for no limit.";
    Long "retention.ms" = "604800000", AtLeast(-1), Medium ClusterWide ["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
        "How long segments are kept; -1 for no limit.";
    Int "max.decompressed.message.bytes" = "2147483639", Between(1, 2_147_483_639), Medium ClusterWide ["max.decompressed.message.bytes"],
        "Maximum size of one record in a compressed batch, after decompression.";
    Int "max.message.bytes" = "1048588", AtLeast(0), Medium ClusterWide ["message.max.bytes"],
        "Largest record batch accepted, measured after compression.";
    Int "index.interval.bytes" = "4096", AtLeast(0), Medium ClusterWide ["log.index.interval.bytes"],
        "Bytes of log between two entries of the offset index.";
    Long "delete.retention.ms" = "86400000", AtLeast(0), Medium ClusterWide ["log.cleaner.delete.retention.ms"],
        "How long tombstones are retained in a compacted log.";
    Long "min.compaction.lag.ms" = "0", AtLeast(0), Medium ClusterWide ["log.cleaner.min.compaction.lag.ms"],
        "Records younger than this are not compacted.";
    Long "max.compaction.lag.ms" = "9223372036854775807", AtLeast(1), Medium ClusterWide ["log.cleaner.max.compaction.lag.ms"],
        "Maximum age of an uncompacted record before its log is due for compaction.";
    Long "file.delete.delay.ms" = "60000", AtLeast(0), Medium ClusterWide ["log.segment.delete.delay.ms"],
        "How long a deleted segment stays on disk under its `.deleted` name.";
    Double "min.cleanable.dirty.ratio" = "0.5", Ratio(0.0, 1.0), Medium ClusterWide ["log.cleaner.min.cleanable.ratio"],
        "Fraction of a log that must be uncompacted before the log is due for compaction.";
    List "cleanup.policy" = "delete", AnyOf(&["compact", "delete"]), Medium ClusterWide ["log.cleanup.policy"],
        "Cleanup of old records: `delete`, `compact` or both; empty keeps all records.";
    Boolean "unclean.leader.election.enable" = "false", Unchecked, Medium ClusterWide ["unclean.leader.election.enable"],
        "Whether a replica outside the ISR may be elected leader, which can lose records.";
    Int "min.insync.replicas" = "1", AtLeast(1), Medium ClusterWide ["min.insync.replicas"],
        "Minimum ISR size for a write with `acks=all` to succeed.";
    String "compression.type" = "producer", OneOf(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]), Medium ClusterWide ["compression.type"],
        "Codec of stored batches; `producer` keeps the producer's codec.";
    Int "compression.gzip.level" = "-1", GzipLevel, Medium ClusterWide ["compression.gzip.level"],
        "Compression level for batches that the broker compresses with gzip.";
    Int "compression.lz4.level" = "9", Between(1, 17), Medium ClusterWide ["compression.lz4.level"],
        "Compression level for batches that the broker compresses with lz4. Ottla uses the fast mode at every level.";
    Int "compression.zstd.level" = "3", Between(-131_072, 22), Medium ClusterWide ["compression.zstd.level"],
        "Compression level for batches that the broker compresses with zstd.";
    Boolean "preallocate" = "false", Unchecked, Medium ClusterWide ["log.preallocate"],
        "Whether a new segment is given its full size at once.";
    String "message.timestamp.type" = "CreateTime", OneOf(&["CreateTime", "LogAppendTime"]), Medium ClusterWide ["log.message.timestamp.type"],
        "Whether records carry the time of the client (`CreateTime`) or of the append (`LogAppendTime`).";
    Long "message.timestamp.before.max.ms" = "9223372036854775807", AtLeast(0), Medium ClusterWide ["log.message.timestamp.before.max.ms"],
        "How far a record's timestamp may be behind the broker's clock.";
    Long "message.timestamp.after.max.ms" = "3600000", AtLeast(0), Medium ClusterWide ["log.message.timestamp.after.max.ms"],
        "How far a record's timestamp may be ahead of the broker's clock.";
    List "leader.replication.throttled.replicas" = "", ReplicaList, Medium ClusterWide,
        "Replicas that are throttled as leaders, `partition:node`; `*` for all.";
    List "follower.replication.throttled.replicas" = "", ReplicaList, Medium ClusterWide,
        "Replicas that are throttled as followers, `partition:node`; `*` for all.";
    Boolean "remote.storage.enable" = "false", Unchecked, Medium ClusterWide,
        "Whether closed segments are copied to remote storage. Needs tiered storage on the controllers and brokers, and a topic without compaction.";
    Long "local.retention.ms" = "-2", AtLeast(-2), Medium ClusterWide ["log.local.retention.ms"],
        "How long records stay on local disk when tiered; -2 means `retention.ms`.";
    Long "remote.copy.lag.ms" = "0", AtLeast(-1), Medium ClusterWide ["log.remote.copy.lag.ms"],
        "Age of a closed segment's newest record at which it is uploaded; -1 means the local retention.";
    Long "remote.copy.lag.bytes" = "-1", AtLeast(-1), Medium ClusterWide ["log.remote.copy.lag.bytes"],
        "Bytes of newer records at which a closed segment is uploaded, whatever its age; -1 means the local retention.";
    Long "local.retention.bytes" = "-2", AtLeast(-2), Medium ClusterWide ["log.local.retention.bytes"],
        "How many bytes per partition stay on local disk when tiered; -2 means `retention.bytes`.";
    Boolean "remote.log.copy.disable" = "false", Unchecked, Medium ClusterWide,
        "Whether tiered data become read-only: nothing more is copied.";
    Boolean "remote.log.delete.on.disable" = "false", Unchecked, Medium ClusterWide,
        "Must be `true` to turn `remote.storage.enable` off, which deletes the topic's remote data.";
    Boolean "errors.deadletterqueue.group.enable" = "false", Unchecked, Medium ClusterWide,
        "Whether share groups may use the topic as their dead-letter topic.";
    Int "internal.segment.bytes" = null, Unchecked, Medium ClusterWide hidden,
        "Replaces `segment.bytes` in tests, without its lower bound.";
}
