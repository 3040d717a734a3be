//! The table of the names and numbers that Ottla adds to Apache Kafka's protocol, metadata and directories.
//!
//! `cargo xtask codegen` writes `docs/reference/extensions.md` from it, and `cargo xtask tidy` refuses such constants in any
//! other file. Stored data and other releases depend on the values, so a value never changes.
//!
//! Add no further kind of state. New state belongs in a setting of its own resource, or in a compacted topic.

use std::{collections::BTreeMap, fmt::Display, sync::LazyLock};

/// The right that a change of an internal setting needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Right {
    /// ALTER on the cluster, besides the right on the topic.
    AlterCluster,
    /// ALTER_CONFIGS on the topic, even in a request that creates it.
    AlterTopicConfigs,
    /// ALTER_CONFIGS on the cluster, as for every setting of brokers and client metrics.
    AlterClusterConfigs,
    /// No request can change the setting.
    ControllerOnly,
}

impl Right {
    /// The right for the topic setting `key`, if that is internal.
    #[must_use]
    pub fn of_topic_setting(key: &str) -> Option<Self> {
        static RIGHTS: LazyLock<BTreeMap<String, Option<Right>>> = LazyLock::new(|| {
            let rows = topic_settings::ROWS.iter();
            rows.map(|it| (it.value.to_string(), it.right)).collect()
        });
        *RIGHTS.get(key)?
    }

    /// The right in the words of `kafka-acls.sh`.
    #[must_use]
    pub const fn text(self) -> &'static str {
        match self {
            Self::AlterCluster => "Alter on the cluster",
            Self::AlterTopicConfigs => "AlterConfigs on the topic",
            Self::AlterClusterConfigs => "AlterConfigs on the cluster",
            Self::ControllerOnly => "Only the controller writes it",
        }
    }
}

/// One constant of this module.
#[non_exhaustive]
#[expect(missing_debug_implementations, reason = "the value is only displayed")]
pub struct Row {
    /// The value of the constant.
    pub value: &'static (dyn Display + Sync),
    /// The right that a change needs, if the constant names a setting.
    pub right: Option<Right>,
    /// The documentation of the constant.
    pub purpose: &'static str,
}

macro_rules! extensions {
    (@right) => { None };
    (@right $right:ident) => { Some(Right::$right) };
    ($(
        $title:literal: $(#[doc = $intro:literal])+
        mod $module:ident { $($name:ident: $type:ty = $value:expr, $($right:ident,)? $purpose:literal;)* }
    )*) => {
        $($(#[doc = $intro])+
        pub mod $module {
            use super::*;
            $(#[doc = $purpose] pub const $name: $type = $value;)*
            pub(super) const ROWS: &[Row] = &[$(Row { value: &$name, right: extensions!(@right $($right)?), purpose: $purpose }),*];
        })*

        /// The title, the introduction and the rows of each kind of extension.
        pub const SECTIONS: &[(&str, &str, &[Row])] = &[$(($title, concat!($($intro),+), $module::ROWS)),*];
    };
}

extensions! {
    "Topic settings":
    /// Features keep their state in these settings. A request that sets or deletes one needs the listed right, besides its usual right on the topic.
    /// A request that repeats the stored value needs no further right.
    mod topic_settings {
        RESTORE_IN_PROGRESS: &str = "ottla.restore.in.progress", AlterCluster, "Closes a topic to producers while `ottla restore` writes to it.";
        RESTORE_SOURCE: &str = "ottla.restore.source", AlterCluster, "The origin of a restored or undeleted topic, and its suspended retention.";
        SCHEMA_ID_FLOOR: &str = cluster_settings::SCHEMA_ID_FLOOR, AlterCluster, "A registry reads the cluster-wide setting of this name through its topic.";
        LINK_STATE: &str = "ottla.mirror.state", AlterCluster, "Whether the topic is open, a link's copy, or sealed by a promote.";
        LINK: &str = "ottla.mirror.link", AlterCluster, "The link and the source cluster of a copy, or the time at which a copy took over.";
        REPARTITION: &str = "ottla.repartition", AlterCluster,
            "Whether `ottla topics repartition` is copying the topic or has sealed it. On a work topic, the name of the topic that it is for.";
        OWNER: &str = "ottla.topic.owner", AlterTopicConfigs, "The feature whose state the topic holds. It protects the topic against deletion.";
        HIGHEST_SCHEMA_ID: &str = "ottla.schema.registry.highest.id", AlterTopicConfigs,
            "The highest id that the registry on the topic has given out. After a deletion, a cluster-wide setting with the suffix `.TOPIC` keeps it.";
    }

    "Cluster settings":
    /// State of the whole cluster, in the dynamic settings of brokers.
    mod cluster_settings {
        PRODUCER_ID_FLOOR: &str = "ottla.restore.producer.id.floor", AlterClusterConfigs, "The lowest producer id that brokers give out.";
        SCHEMA_ID_FLOOR: &str = "ottla.restore.schema.id.floor", AlterClusterConfigs, "Registries give out only schema ids above this one.";
        RESTORE_DONE: &str = "ottla.restore.done.", AlterClusterConfigs, "The prefix of the finished steps of restores.";
        BUCKET_ID: &str = "ottla.tiering.bucket.id", AlterClusterConfigs, "The id of the marker in the cluster's bucket.";
        BACKUP_BROKERS: &str = "ottla.backup.brokers", AlterClusterConfigs, "The brokers that have the backup turned on, or `none`. Health reports it if none of them is running.";
        LOSS: &str = "ottla.loss.", AlterClusterConfigs,
            "The prefix of the record of a loss, followed by its topic id, partition, start, end, leader epoch, cause, time, \
             and `open` or the time of its acknowledgement. ClusterAction suffices too.";
        ROLLBACK: &str = "ottla.rollback.", AlterClusterConfigs,
            "The prefix of the record of older metadata, followed by the time of a lost change, and `open` or `confirmed`. ClusterAction suffices \
             to add an open one.";
        SETTINGS_CHANGED: &str = "ottla.settings.changed.", ControllerOnly,
            "The prefix of the time of a controller's first change of settings, on a reserved broker id. The value is the time of its last change.";
        DELETED_NOTE: &str = "ottla.deleted.note.", ControllerOnly, "The prefix of the note about a deleted topic, on a reserved broker id.";
        DELETED_FIELD: &str = "ottla.deleted.field.", ControllerOnly, "The prefix of a deleted topic's settings and partitions, beside its note.";
        LAST_UNDELETE: &str = "ottla.deleted.last.undelete", ControllerOnly, "The metadata offset of the latest undelete, on a reserved broker id.";
    }

    "Client metrics subscriptions":
    /// These subscriptions match no client. They hold the state of balancing.
    mod subscriptions {
        BALANCE: &str = "ottla-balance", AlterClusterConfigs, "The balance or drain that is under way.";
        AUTOMATIC_BALANCE: &str = "ottla-balance-auto", AlterClusterConfigs, "The state of automatic balancing.";
        DRAINED: &str = "ottla-drained-", AlterClusterConfigs, "The prefix of the mark of a drained broker.";
    }

    "Tagged fields":
    /// A response has one of these fields only if its request has it. Apache Kafka ignores them. Rights are on the cluster, unless the row names another resource.
    mod tags {
        COMMITS: u32 = 0x4f43, "ListTransactions: the backup holds commits back, and asks for their state. Needs ClusterAction.";
        FETCH_ERRORS: u32 = 0x4f45, "Fetch: asks for temporary storage errors in place of empty responses.";
        LOG_REPORT: u32 = 0x4f4c, "AssignReplicasToDirs: a broker reports its replicas that need an election. Needs ClusterAction.";
        REPAIR: u32 = 0x4f52, "Fetch: a replica asks any other replica for batches to repair its log with. Needs ClusterAction.";
        UPLOADS: u32 = 0x4f53, "DescribeLogDirs: the backup lists remote segments. Needs Describe and ClusterAction.";
        TIERING_REPORT: u32 = 0x4f54, "DescribeLogDirs: the state of tiered storage and the backup. Needs Describe.";
        SCRUB_REPORT: u32 = 0x4f55, "DescribeLogDirs: the damaged records that a broker knows of. Needs Describe.";
        HEALTH_REPORT: u32 = 0x4f56, "DescribeLogDirs: the problems of a broker's subsystems. Needs Describe. ApiVersions: a controller's disk. Needs ClusterAction.";
        LAST_CHECKSUM: u32 = 0x4f57, "The record that starts an upload in `__remote_log_metadata`: the checksum of the segment's last batch.";
        RETENTION: u32 = 0x4f58, "The records of an upload in `__remote_log_metadata`: the retention of the topic. In an update, the leader epoch follows.";
        DELETED_TOPICS: u32 = 0x4f60,
            "DescribeLogDirs, DeleteTopics, ListGroups and WriteTxnMarkers: lists, undeletes and purges deleted topics, and swaps in the copy of a repartition. Needs Describe to list, else Alter.";
        LINK_REPORT: u32 = 0x4f61, "DescribeLogDirs: the state of the links to other clusters. Needs Describe.";
        FORCED_RESET: u32 = 0x4f62, "OffsetCommit: resets the offsets of a group that has members, or asks which members have followed. Needs Delete on the group.";
        GROUP_STATUS: u32 = 0x4f63, "OffsetFetch and ListOffsets: the histories behind a group's status. Needs the usual rights of these requests.";
        SHARE_WAITS: u32 = 0x4f64, "ListOffsets: the records of a share group that wait for a retry or for their key. Needs Describe on the group and the topic.";
        NEXT_RECORDS: u32 = 0x4f65, "ListOffsets: whether the next records of `GROUP_STATUS` are certain, and whether records before them were deleted.";
        SHARE_PROGRESS: u32 = 0x4f66, "ListOffsets: the time since share groups last finished a record. Needs Describe on the groups and the topic.";
        CLIENTS: u32 = 0x4f67, "DescribeLogDirs: the open connections of a broker. Needs Describe.";
        TOPIC_USE: u32 = 0x4f68, "DescribeLogDirs: when clients have last written and read each topic. Needs Describe.";
        RESIGNATION: u32 = 0x4f69,
            "RemoveRaftVoter of no voter: the active controller of an epoch hands over, optionally to a given voter. The response has no field. Needs Alter.";
        SKIPS: u32 = 0x4f70,
            "ListOffsets: the recent fetches of deleted records. OffsetFetch: the largest recent step of a committed offset. Needs the usual rights of these requests.";
        HIDDEN_PRODUCERS: u32 = 0x4f71, "ListTransactions by producer ids: whether ACLs hide the transactional id of one of them.";
        PARTITIONER: u32 = 0x4f72, "Metadata: the `ottla.partitioner` of each topic that has one. Needs Describe on the topic.";
        DELIVERY: u32 = 0x4f73,
            "ListOffsets: the records that wait in a partition. The response to `PARTITIONER`: the target and the delays of a waiting topic. Needs Describe on the topic.";
    }

    "Headers of delayed delivery":
    /// These record headers have a meaning in waiting topics and their targets. Each value is text.
    mod delivery_headers {
        PREFIX: &str = "ottla.deliver.", "The prefix of all these headers. A waiting topic refuses other headers that have it.";
        AT: &str = "ottla.deliver.at", "The time at which the record is due.";
        IN: &str = "ottla.deliver.in", "The delay after the record's timestamp.";
        ID: &str = "ottla.deliver.id", "The id by which a later record with the same key replaces or cancels this one.";
        WRITTEN: &str = "ottla.deliver.written", "On a delivered record: its timestamp in the waiting topic.";
        REPEAT: &str = "ottla.deliver.repeat", "On a delivered record: another cluster may have delivered it before a failover.";
        POSITION: &str = "ottla.deliver.position", "Marks the records in which the brokers store how far a partition is delivered.";
    }

    "Client ids":
    /// The client ids of the built-in services. A client id grants no right.
    mod client_ids {
        RESTORE: &str = "__ottla_restore",
            "Produce keeps the offsets of the batches, and reads the expected log end from `transactional_id`. Needs Alter on the cluster.";
        LINK_TARGET: &str = "__ottla_mirror", "A link's requests to its own cluster. Its offset commits are accepted only while the topic is being copied.";
        LINK_SOURCE: &str = "ottla-link-", "The prefix of a link's default client id at its source.";
        REGISTRY: &str = "ottla-schema-registry", "The schema registry. It is exempt from quotas on the inter-broker listener, if it has ClusterAction.";
        BACKUP: &str = "ottla-backup", "The backup.";
        BALANCER: &str = "ottla-balance", "Automatic balancing.";
        DELIVERY: &str = "ottla-delivery", "Delayed delivery. With ClusterAction, it may write positions, and its records skip schema validation.";
        CONSOLE: &str = "ottla-console", "The web console.";
        REST_PROXY: &str = "ottla-rest-proxy", "The REST proxy. It has the rights and the quotas of its callers.";
        EXPORTER: &str = "ottla-exporter", "The collector of `/metrics/cluster`.";
    }

    "Reserved ids":
    /// Apache Kafka assigns none of these ids.
    mod ids {
        FIRST_RESTORED_PRODUCER: i64 = 1 << 62, "The lowest producer id of batches that a restore or a link has copied.";
        FIRST_REGISTRY_PRODUCER: i64 = 0x4f54_0000_0000_0000, "The producer id of the schema registry's batch at offset 0. Later batches count up from it.";
        FIRST_NOTE_BROKER: i32 = -1000, "The settings of this broker id, and of the 255 below it, hold the notes about deleted topics and the times of changes.";
        SAVED_OFFSETS_RECORD: i16 = 0x4f44, "The record type in `__consumer_offsets` for the offsets of a deleted topic.";
        WITHDRAWN_DIRECTORY: crate::Uuid = crate::Uuid(*b"ottla-withdrawn0"), "The directory id with which a broker withdraws a replica from its ISR.";
        UNREACHABLE_DIRECTORY: crate::Uuid = crate::Uuid(*b"ottla-unreached0"), "The directory id with which a leader resigns when its followers cannot reach it.";
        LOST_LOG: crate::Uuid = crate::Uuid(*b"ottla-lost-log-0"), "The directory id of a replica whose log was lost.";
    }

    "Reserved names":
    /// Do not use these names for your own resources.
    mod names {
        LINKS_TOPIC: &str = "__ottla_mirrors", "The topic with the state of all links.";
        PROBE_TOPIC: &str = "__ottla_probe", "The disposable topic of `ottla health --probe`.";
        WORK_TOPICS: &str = "__ottla_repartition_", "The prefix of the copy and the journal of a repartition. Any use of them needs Alter on the cluster.";
        RESTORE_PROBE_TOPIC: &str = "ottla-restore-probe", "The topic name with which `ottla restore` asks about new topics.";
        RECEIPT_PRINCIPAL: &str = "User:restored-", "The prefix of the principals in temporary DENY ACLs, which record the ACLs that a restore has created.";
        PROBE_TRANSACTION: &str = "__ottla_health_probe", "The transactional id with which tools test whether they may describe all transactions.";
        DELIVERY_TRANSACTION: &str = "__ottla_delivery-", "The prefix of the transactional ids of delayed delivery. The topic id and the partition follow.";
        PROBE_GROUP: &str = "ottla-probe-", "The prefix of the group ids with which an embedded cluster waits for its coordinators. No such group is created.";
        RESERVED_ID_SUBJECT: &str = "ottla-reserved-id", "The subject that holds a schema id briefly during an import, so that new ids follow it.";
        EVENT_STREAM: &str = "ottla-event-stream", "The library name of the REST proxy's event streams. They follow a repartition, so it does not wait for them.";
        REMOTE_TOPIC_HEADER: &str = "ottla.remote.topic.id", "The record header with the id of the topic that a mirror's translated offset refers to.";
        DEAD_LETTER_TOPIC_HEADER: &str = "ottla.dlq.topic.id", "The header of a share group's dead letter with the id of the topic that has the failed record.";
    }

    "Files":
    /// Apache Kafka opens a directory that has these files.
    mod files {
        JOURNAL: &str = "ottla.journal", "Log directory: the journal. A journal that was set aside has a further suffix.";
        REPLICAS: &str = "ottla.replicas", "Log directory: the replicas that have had records there.";
        DIRECTORIES: &str = "ottla.directories", "Log and metadata directories: the node's present and former directories.";
        UNCONFIRMED: &str = "ottla.unconfirmed", "Log or metadata directory: the operator deletes this marker to confirm that missing data is lost.";
        HANDOVER: &str = "ottla.handover", "Log directory: the records that this broker had appended as a leader, and not acknowledged, at its last clean stop.";
        LAST_CHANGE: &str = "ottla.last-change", "Log directory: the time of the latest change of settings that the broker has applied.";
        TOPIC_USE: &str = "ottla.topic-use", "Log directory: when clients have last written and read each topic on this broker.";
        SCRUB: &str = "ottla.scrub", "Log directory: the position and the findings of the scan for damage.";
        SPACE_PROBE: &str = ".ottla-probe", "Log directory: a temporary file that tests for free space.";
        SEGMENT_LIST: &str = "09223372036854775807.index.cleaned",
            "Partition: the segments that the log should have. Apache Kafka takes it for an unfinished compaction, and deletes it \
             before it changes any segment.";
        MISSING: &str = ".log.missing", "Partition: the suffix of the marker beside an empty segment that stands for a missing one. It outlasts the segment list.";
        LOOSE: &str = ".log.loose", "Partition: the suffix of records that do not continue a segment in place. The next start makes them a segment, or sets them aside.";
        QUARANTINED: &str = ".quarantined", "Partition: the suffix of records that were set aside after damage, or after a conflict between files.";
        INCOMPLETE: &str = "ottla.incomplete", "Partition: the log may lack records at its end.";
        SYNCED_END: &str = "ottla.synced-end", "Standalone log: the offset up to which its records were synced. A broker ignores it.";
        UNSYNCED: &str = "ottla.unsynced", "Partition: a sync of the log has failed.";
        LOST_EPOCHS: &str = "ottla.lost-epochs", "Partition: the leader epochs of a tiered log do not reach back to its start.";
        RESTARTING: &str = "ottla.restarting", "Partition: the log is being emptied to start at another offset. Its other files may be old or new.";
        RESTART_EPOCHS: &str = "ottla.restart-epochs.tmp", "Partition: the leader epochs with which a tiered log is about to start again.";
        RESTART_SNAPSHOT: &str = "ottla.restart-snapshot.tmp", "Partition: the producer snapshot with which a tiered log is about to start again.";
        KEPT: &str = "ottla.kept", "Partition of a deleted topic: the state of the replica at the deletion.";
        RESERVE: &str = ".ottla-reserve", "Log and metadata directories: space that is released when the disk is full.";
        LOG_END: &str = "ottla.log-end", "Metadata log of a controller: the end of the log.";
        COMMITTED: &str = "ottla.committed", "Metadata log: the end of the last change that the node has seen committed.";
        REFUSED: &str = "ottla.refused", "Metadata log: the end of the records that the node has refused to give up for another history.";
        VOTE_COPY: &str = "quorum-state.tmp", "Metadata log: a copy of `quorum-state` with a checksum. Apache Kafka replaces it at its next vote.";
        STAGED_VOTE: &str = "ottla.quorum-state.tmp", "Metadata log: the next `quorum-state`, while it is written.";
        STAGED_VOTE_COPY: &str = "ottla.quorum-state.tmp.tmp", "Metadata log: the next copy of `quorum-state`, while it is written.";
        DAMAGED: &str = ".damaged", "Metadata log: the suffix of files that were set aside after damage.";
    }

    "Objects":
    /// The keys that Ottla adds to a bucket, beside the segments of tiered storage.
    mod objects {
        OWN: &str = "ottla/", "The prefix of all of Ottla's own objects.";
        BACKUPS: &str = "ottla/backup/", "The prefix of all backups.";
        MARKERS: &str = "ottla/identity/", "The prefix of the markers by which clusters recognize their bucket.";
        LAST_CHANGES: &str = "ottla/last-change/", "The prefix of the time of a cluster's latest change of settings. The id of its `__remote_log_metadata` follows.";
        PARTIAL: &str = ".ottla-part", "The suffix of an object that is being written to a directory. Listings omit it.";
    }
}
