//! The table of system topics, and of the topic settings that only Ottla has.
//!
//! A system topic holds the state of a feature. It has a fixed name, or else its feature marks it with the setting
//! [`OWNER`]. So a controller needs no broker's configuration to recognize it, and the `_schemas` of another registry is an
//! ordinary topic.

pub use crate::extensions::{
    cluster_settings::{PRODUCER_ID_FLOOR, RESTORE_DONE, SCHEMA_ID_FLOOR},
    ids::{FIRST_REGISTRY_PRODUCER, FIRST_RESTORED_PRODUCER},
    names::{PROBE_TOPIC, RESTORE_PROBE_TOPIC},
    topic_settings::{HIGHEST_SCHEMA_ID, OWNER, RESTORE_IN_PROGRESS, RESTORE_SOURCE},
};
use crate::{
    cluster_mirror, delivery,
    repartition::{self, Partitioner},
    text::shell_word,
};

/// The state of groups.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The state of transactional ids.
pub const TRANSACTION_TOPIC: &str = "__transaction_state";
/// The state of share partitions.
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";
/// The catalogue of tiered storage.
pub const CATALOGUE_TOPIC: &str = "__remote_log_metadata";
/// The default name of a schema registry's topic.
pub const DEFAULT_REGISTRY_TOPIC: &str = "_schemas";

/// The [`OWNER`] of the schema registry's topic.
pub const REGISTRY: &str = "schema-registry";
/// The [`OWNER`] of a mirror's copy of a registry's topic.
pub const REGISTRY_COPY: &str = "schema-registry-copy";
/// The [`OWNER`] of the topics with a mirror's state.
pub const MIRROR: &str = "mirror";
/// The [`OWNER`] with which an operator lifts the protection of a topic.
pub const RELEASED: &str = "none";

/// A topic that coordinators create on first use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CoordinatorTopic {
    /// The name of the topic.
    pub name: &'static str,
    /// The broker setting with its replication factor.
    pub factor_key: &'static str,
    /// The feature that needs it, as a plural that starts a sentence.
    pub users: &'static str,
}

/// The topics of groups, transactions and share groups, in this order.
pub const COORDINATOR_TOPICS: [CoordinatorTopic; 3] = [
    CoordinatorTopic {
        name: OFFSETS_TOPIC,
        factor_key: "offsets.topic.replication.factor",
        users: "Consumer groups",
    },
    CoordinatorTopic {
        name: TRANSACTION_TOPIC,
        factor_key: "transaction.state.log.replication.factor",
        users: "Transactions",
    },
    CoordinatorTopic {
        name: SHARE_STATE_TOPIC,
        factor_key: "share.coordinator.state.topic.replication.factor",
        users: "Share groups",
    },
];

/// The changes of a system topic that the cluster refuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protection {
    /// Deletion of the topic or its records, more partitions, and settings that break its rules.
    Full,
    /// More partitions, and Ottla's own settings. Apache Kafka's tools and tests rely on the other changes.
    KafkaInternal,
    /// None, since the records can be copied again.
    Replaceable,
    /// None, since the records have no value.
    Disposable,
}

/// The way in which a system topic is recognized.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Identity {
    /// A fixed name.
    Name(&'static str),
    /// A value of [`OWNER`].
    Mark(&'static str),
}

/// One row of [`SYSTEM_TOPICS`].
#[derive(Debug)]
#[non_exhaustive]
pub struct SystemTopic {
    /// Its name or mark.
    pub identity: Identity,
    /// Its contents and their owner, as the object of "holds".
    pub holds: &'static str,
    /// The changes that are refused.
    pub protection: Protection,
    /// Whether its owner uses only partition 0.
    pub has_one_partition: bool,
    /// The settings without which it loses records. They are set on the topic, so that no broker default applies.
    pub retention: &'static [Rule],
}

const COMPACTED: &[Rule] = &[Rule::exactly("cleanup.policy", "compact")];
/// The settings with which a topic keeps all its records.
pub const UNLIMITED: &[Rule] = &[
    Rule::exactly("cleanup.policy", "delete"),
    Rule::exactly("retention.ms", "-1"),
    Rule::exactly("retention.bytes", "-1"),
];

/// The settings without which the owner's writes fail, or other writers get in.
const WRITABLE: &[Rule] = &[
    Rule::at_least("max.message.bytes", 1 << 16, "1048588"),
    Rule::at_least("max.decompressed.message.bytes", 1 << 16, "2147483639"),
    Rule::at_least("internal.segment.bytes", 1 << 16, "16777216"),
    Rule::at_least(
        "message.timestamp.before.max.ms",
        60_000,
        "9223372036854775807",
    ),
    Rule::at_least("message.timestamp.after.max.ms", 60_000, "3600000"),
    Rule::exactly("remote.storage.enable", "false"),
    Rule::exactly("errors.deadletterqueue.group.enable", "false"),
    Rule::exactly("confluent.key.schema.validation", "false"),
    Rule::exactly("confluent.value.schema.validation", "false"),
    Rule::exactly("ottla.key.schema.data.validation", "false"),
    Rule::exactly("ottla.value.schema.data.validation", "false"),
    Rule::exactly(RESTORE_IN_PROGRESS, "false"),
];

/// The settings that a waiting topic needs besides [`UNLIMITED`].
pub const WAITING: &[Rule] = &[
    Rule::exactly("remote.storage.enable", "false"),
    Rule::exactly("confluent.key.schema.validation", "false"),
    Rule::exactly("confluent.value.schema.validation", "false"),
    Rule::exactly("ottla.key.schema.data.validation", "false"),
    Rule::exactly("ottla.value.schema.data.validation", "false"),
];

/// The rule for topics with a fixed name. A link copies and seals marked topics, such as the registry's, but none of these.
const UNLINKED: &[Rule] = &[Rule::exactly(cluster_mirror::STATE, "open")];

/// All system topics. Those with a fixed name are exempt from the topic policy, and are neither mirrored nor backed up.
pub const SYSTEM_TOPICS: &[SystemTopic] = {
    use Identity::{Mark, Name};
    use Protection::{Disposable, Full, KafkaInternal, Replaceable};
    &[
        row(
            Name(OFFSETS_TOPIC),
            "the offsets and members of all groups",
            KafkaInternal,
            COMPACTED,
        ),
        row(
            Name(TRANSACTION_TOPIC),
            "the state of all transactions",
            KafkaInternal,
            COMPACTED,
        ),
        row(
            Name(SHARE_STATE_TOPIC),
            "the state of all share groups",
            KafkaInternal,
            UNLIMITED,
        ),
        row(
            Name(CATALOGUE_TOPIC),
            "the list of the uploaded segments of all tiered topics",
            Full,
            UNLIMITED,
        ),
        row(
            Name(PROBE_TOPIC),
            "the records of the health probe",
            Disposable,
            &[],
        ),
        row(Name(RESTORE_PROBE_TOPIC), "no records", Disposable, &[]),
        SystemTopic {
            has_one_partition: true,
            ..row(
                Name(cluster_mirror::STATE_TOPIC),
                "the state of the links to other clusters",
                Full,
                COMPACTED,
            )
        },
        SystemTopic {
            has_one_partition: true,
            ..row(
                Mark(REGISTRY),
                "the schemas of the schema registry",
                Full,
                COMPACTED,
            )
        },
        row(
            Mark(REGISTRY_COPY),
            "a mirror's copy of another cluster's schemas",
            Replaceable,
            COMPACTED,
        ),
        row(
            Mark(MIRROR),
            "the positions or offset translations of a mirror",
            Full,
            COMPACTED,
        ),
    ]
};

const fn row(
    identity: Identity,
    holds: &'static str,
    protection: Protection,
    retention: &'static [Rule],
) -> SystemTopic {
    SystemTopic {
        identity,
        holds,
        protection,
        has_one_partition: false,
        retention,
    }
}

impl SystemTopic {
    /// The row of a topic with a fixed name.
    #[must_use]
    pub fn named(topic: &str) -> Option<&'static Self> {
        SYSTEM_TOPICS
            .iter()
            .find(|it| matches!(it.identity, Identity::Name(name) if name == topic))
    }

    /// The row of a topic whose setting [`OWNER`] is `owner`. `None` for an ordinary or released topic.
    #[must_use]
    pub fn of(topic: &str, owner: Option<&str>) -> Option<&'static Self> {
        let owner = owner.map(str::trim);
        let is_marked =
            |it: &&Self| matches!(it.identity, Identity::Mark(mark) if Some(mark) == owner);
        let row = Self::named(topic).or_else(|| SYSTEM_TOPICS.iter().find(is_marked));
        row.filter(|_| owner != Some(RELEASED))
    }

    /// Whether the topic and its records cannot be deleted.
    #[must_use]
    pub fn is_protected(&self) -> bool {
        self.protection == Protection::Full
    }

    /// Whether more partitions would hide records from the owner.
    #[must_use]
    pub const fn has_fixed_partitions(&self) -> bool {
        matches!(
            self.protection,
            Protection::Full | Protection::KafkaInternal
        )
    }

    /// All rules for its settings.
    pub fn rules(&self) -> impl Iterator<Item = &'static Rule> {
        let writable = if self.has_fixed_partitions() {
            WRITABLE
        } else {
            &[]
        };
        let unlinked = match self.identity {
            Identity::Name(_) if self.has_fixed_partitions() => UNLINKED,
            _ => &[],
        };
        self.retention.iter().chain(writable).chain(unlinked)
    }

    /// The message that refuses a change of `topic`. `consequence` follows "so".
    #[must_use]
    pub fn refusal(&self, topic: &str, consequence: &str) -> String {
        format!(
            "The topic {topic} holds {}, so {consequence}. To do that anyway, first run: {}",
            self.holds,
            set_command(topic, OWNER, RELEASED)
        )
    }
}

/// Whether Apache Kafka flags the topic as internal. Clients may not write to such a topic.
#[must_use]
pub fn is_kafka_internal(topic: &str) -> bool {
    SystemTopic::named(topic).is_some_and(|it| it.protection == Protection::KafkaInternal)
}

/// Whether the topic is neither a system topic with a fixed name, nor a work topic of a repartition. Backups have no others.
#[must_use]
pub fn is_of_users(topic: &str) -> bool {
    SystemTopic::named(topic).is_none() && !repartition::is_work_topic(topic)
}

/// The command that changes one setting of a topic.
#[must_use]
pub fn set_command(topic: &str, key: &str, value: &str) -> String {
    format!(
        "ottla configs --alter --topic {} --add-config {key}={value}",
        shell_word(topic)
    )
}

/// A condition on one setting of a system topic.
#[derive(Debug, PartialEq, Eq)]
pub struct Rule {
    /// The setting.
    pub key: &'static str,
    /// A value that meets the condition.
    pub value: &'static str,
    /// The lowest valid number, if values other than `value` are valid.
    minimum: Option<i64>,
}

impl Rule {
    const fn exactly(key: &'static str, value: &'static str) -> Self {
        Self {
            key,
            value,
            minimum: None,
        }
    }

    const fn at_least(key: &'static str, minimum: i64, value: &'static str) -> Self {
        Self {
            key,
            value,
            minimum: Some(minimum),
        }
    }

    /// Whether the setting may have this value.
    #[must_use]
    pub fn allows(&self, text: &str) -> bool {
        match self.minimum {
            Some(minimum) => text.trim().parse().is_ok_and(|it: i64| it >= minimum),
            None => text
                .split(',')
                .all(|it| it.trim().eq_ignore_ascii_case(self.value)),
        }
    }
}

/// Shows the condition as the object of "needs".
impl std::fmt::Display for Rule {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.minimum {
            Some(minimum) => write!(f, "{} of at least {minimum}", self.key),
            None => write!(f, "{}={}", self.key, self.value),
        }
    }
}

/// The kinds of topic settings that Apache Kafka does not know, and erases from the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnSetting {
    /// A note of the topic's owner. DescribeConfigs lists it only when asked for by name, so that other tools neither copy
    /// nor remove it. The owner writes it again if it is lost.
    Ownership,
    /// The state of a restore of this very topic.
    Restore,
    /// A check of records that depends on the topic's name and on its cluster's registry, or on its number of partitions.
    Validation,
    /// The delivery of a waiting topic. A link's copy has it too, since it delivers only when it is opened. A mirror's copy lacks it.
    Delivery,
    /// A choice that suits a copy of the topic too.
    Portable,
}

impl OwnSetting {
    /// The kind of the topic setting `key`; `None` if Apache Kafka has it too.
    #[must_use]
    pub fn of(key: &str) -> Option<Self> {
        match key {
            OWNER
            | HIGHEST_SCHEMA_ID
            | cluster_mirror::STATE
            | cluster_mirror::LINK
            | repartition::STATE => Some(Self::Ownership),
            RESTORE_IN_PROGRESS | RESTORE_SOURCE | SCHEMA_ID_FLOOR => Some(Self::Restore),
            "confluent.key.schema.validation"
            | "confluent.value.schema.validation"
            | "confluent.key.subject.name.strategy"
            | "confluent.value.subject.name.strategy"
            | "ottla.key.schema.data.validation"
            | "ottla.value.schema.data.validation"
            | Partitioner::SETTING => Some(Self::Validation),
            delivery::TARGET | delivery::DELAY | delivery::MAX_DELAY | delivery::PAUSED => {
                Some(Self::Delivery)
            }
            "ottla.acks.all.sync" | "ottla.produce.validation" => Some(Self::Portable),
            _ => None,
        }
    }
}

/// Whether a batch with this producer id was written by Ottla's schema registry. A restore raises the ids further.
#[must_use]
pub const fn is_registry_producer(id: i64) -> bool {
    id >= FIRST_REGISTRY_PRODUCER
}

/// The amount by which a restore raises a producer id that is already at least [`FIRST_RESTORED_PRODUCER`].
pub const RESTORE_GENERATION: i64 = 1 << 48;

/// Whether a restore has written the batch with this producer id. The registry's own ids are in the same range.
#[must_use]
pub const fn is_restored_producer(id: i64) -> bool {
    let is_original_registry =
        is_registry_producer(id) && id - FIRST_REGISTRY_PRODUCER < RESTORE_GENERATION;
    id >= FIRST_RESTORED_PRODUCER && !is_original_registry
}

/// Whether a record with this key in a registry's topic changes no subject. Ottla also writes those to other registries' topics.
#[must_use]
pub fn is_registry_noop(key: &[u8]) -> bool {
    key.starts_with(br#"{"keytype":"NOOP""#)
}
