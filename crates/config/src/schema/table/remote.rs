//! Tiered storage.

use super::rows;

rows! {
    Boolean "remote.log.storage.system.enable" = "false", Unchecked, Medium ReadOnly,
        "Whether topics may use tiered storage, with `remote.storage.enable`. Controllers need it too. `ottla.tiering.url` turns it on.";
    String "remote.log.storage.manager.impl.prefix" = "rsm.config.", NonEmpty, Medium ReadOnly,
        "Prefix of the settings of the object store.";
    String "remote.log.metadata.manager.impl.prefix" = "rlmm.config.", NonEmpty, Medium ReadOnly,
        "Prefix of the settings of the topic `__remote_log_metadata`.";
    String "remote.log.storage.manager.class.name" = null, NonEmpty, Medium ReadOnly,
        "Class of the remote storage plugin. Only `io.aiven.kafka.tieredstorage.RemoteStorageManager` is built in.";
    String "remote.log.storage.manager.class.path" = null, Unchecked, Medium ReadOnly,
        "Class path the remote storage plugin is loaded from.";
    String "remote.log.metadata.manager.class.name" = "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager", NonEmpty, Medium ReadOnly,
        "Class of the remote metadata plugin. Only the default is built in.";
    String "remote.log.metadata.manager.class.path" = null, Unchecked, Medium ReadOnly,
        "Class path the remote metadata plugin is loaded from.";
    String "remote.log.metadata.manager.listener.name" = null, NonEmpty, Medium ReadOnly,
        "Listener through which the remote metadata plugin reaches the cluster.";
    Int "remote.log.metadata.custom.metadata.max.bytes" = "128", AtLeast(0), Low ReadOnly,
        "Maximum size of the custom metadata that a remote storage plugin attaches to a segment.";
    Long "remote.log.index.file.cache.total.size.bytes" = "1073741824", AtLeast(1), Low ClusterWide,
        "Disk space that cached indexes of remote segments may take.";
    Long "remote.log.index.file.cache.ttl.ms" = "900000", AtLeast(-1), Low ReadOnly hidden,
        "How long an unused index stays in the remote index cache.";
    Int "remote.log.manager.thread.pool.size" = "2", AtLeast(1), Medium ReadOnly,
        "Threads shared by tiered storage tasks; superseded by the copier, expiration and follower thread pools.";
    Int "remote.log.manager.copier.thread.pool.size" = "10", AtLeast(1), Medium ClusterWide,
        "Maximum number of segments that a broker uploads at once.";
    Int "remote.log.manager.expiration.thread.pool.size" = "10", AtLeast(1), Medium ClusterWide,
        "Maximum number of remote segments that a broker deletes at once.";
    Int "remote.log.manager.follower.thread.pool.size" = "2", AtLeast(1), Medium ClusterWide,
        "Maximum number of followers that load their state from remote storage at once.";
    Long "remote.log.manager.task.interval.ms" = "30000", AtLeast(1), Low ReadOnly,
        "Interval between runs of the copy and expiration tasks of a partition.";
    Long "remote.log.manager.task.retry.backoff.ms" = "500", AtLeast(1), Low ReadOnly hidden,
        "Initial delay before a failed remote call is tried again.";
    Long "remote.log.manager.task.retry.backoff.max.ms" = "30000", AtLeast(1), Low ReadOnly hidden,
        "Maximum delay before a failed remote call is tried again.";
    Double "remote.log.manager.task.retry.jitter" = "0.2", Ratio(0.0, 0.5), Low ReadOnly hidden,
        "Random variation, as a fraction, of the delay before a failed remote storage call is retried.";
    Int "remote.log.reader.threads" = "10", AtLeast(1), Medium ClusterWide,
        "Maximum number of reads from remote storage that a broker runs at once.";
    Int "remote.log.reader.max.pending.tasks" = "100", AtLeast(1), Medium ReadOnly,
        "Remote reads that may queue before fetches are refused.";
    Long "log.local.retention.ms" = "-2", AtLeast(-2), Medium ClusterWide,
        "How long a tiered topic keeps records on local disk; -2 means as long as `log.retention.ms` says.";
    Long "log.remote.copy.lag.ms" = "0", AtLeast(-1), Medium ClusterWide,
        "Age of a closed segment's newest record at which it is uploaded; -1 means the local retention.";
    Long "log.remote.copy.lag.bytes" = "-1", AtLeast(-1), Medium ClusterWide,
        "Bytes of newer records at which a closed segment is uploaded, whatever its age; -1 means the local retention.";
    Long "log.local.retention.bytes" = "-2", AtLeast(-2), Medium ClusterWide,
        "How many bytes per partition a tiered topic keeps on local disk; -2 means `log.retention.bytes`.";
    Long "remote.log.manager.copy.max.bytes.per.second" = "9223372036854775807", AtLeast(1), Medium ClusterWide,
        "Bandwidth limit for copying to remote storage.";
    Int "remote.log.manager.copy.quota.window.num" = "11", AtLeast(1), Medium ReadOnly,
        "Number of samples for the quota on copying to remote storage.";
    Int "remote.log.manager.copy.quota.window.size.seconds" = "1", AtLeast(1), Medium ReadOnly,
        "Length of each sample for the quota on copying to remote storage.";
    Long "remote.log.manager.fetch.max.bytes.per.second" = "9223372036854775807", AtLeast(1), Medium ClusterWide,
        "Bandwidth limit for reading from remote storage.";
    Int "remote.log.manager.fetch.quota.window.num" = "11", AtLeast(1), Medium ReadOnly,
        "Number of samples for the quota on reading from remote storage.";
    Int "remote.log.manager.fetch.quota.window.size.seconds" = "1", AtLeast(1), Medium ReadOnly,
        "Length of each sample for the quota on reading from remote storage.";
    Int "remote.fetch.max.wait.ms" = "500", AtLeast(1), Medium ClusterWide,
        "Maximum time that a fetch waits for remote storage.";
    Long "remote.list.offsets.request.timeout.ms" = "30000", AtLeast(1), Medium ClusterWide,
        "Maximum time that ListOffsets waits for remote storage.";
}
