//! Why a configuration is refused, with the error messages of Apache Kafka.
//!
//! Operators search for these texts, and clients get them in AlterConfigs answers.

mod listener;
mod mistake;
mod protection;
mod quorum;
mod requirement;

use ottla_types::ErrorCode;
use thiserror::Error;

pub use self::{
    listener::ListenerError,
    mistake::{Mistake, Origin},
    protection::MissingProtection,
    quorum::QuorumError,
    requirement::Requirement,
};
use crate::terms::{AlterOp, RACK_AWARE_SELECTOR, Scope, Type};

/// Why a configuration is refused.
#[derive(Debug, Clone, PartialEq, Error)]
#[non_exhaustive]
pub enum ConfigError {
    /// A key without default is not given.
    #[error("Missing required configuration \"{key}\" which has no default value.")]
    Missing {
        /// The key.
        key: &'static str,
    },
    /// A value does not fit its key.
    #[error("Invalid value {value} for configuration {key}: {reason}")]
    Invalid {
        /// The key.
        key: String,
        /// The value as it was given.
        value: String,
        /// The reason why the value is invalid.
        reason: Reason,
    },
    /// The dead-letter topic of a group has the prefix of internal topics.
    #[error("errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'")]
    InternalDeadLetterTopic,
    /// A group names a client tag twice.
    #[error("streams.rack.aware.assignment.tags must not contain duplicate tag keys.")]
    DuplicateTagKey,
    /// A list that must have items has none.
    #[error("Configuration '{key}' must not be empty. Valid values include: {}", allowed_items(.allowed))]
    EmptyList {
        /// The key.
        key: String,
        /// Items it may have; empty when any.
        allowed: &'static [&'static str],
    },
    /// A list has an empty item.
    #[error("Configuration '{key}' values must not be empty.")]
    EmptyItem {
        /// The key.
        key: String,
    },
    /// `node.id` and `broker.id` differ.
    #[error("You must set `node.id` to the same value as `broker.id`.")]
    NodeIdMismatch,
    /// Neither voters nor bootstrap servers are given.
    #[error(
        "If using process.roles, either controller.quorum.bootstrap.servers must contain the set of bootstrap controllers or controller.quorum.voters must contain a parseable set of controllers."
    )]
    NoQuorum,
    /// The classic group protocol is missing from `group.coordinator.rebalance.protocols`.
    #[error("Disabling the 'classic' protocol is not supported.")]
    NoClassicProtocol,
    /// A server-side assignor that is not known.
    #[error("Class {class} cannot be found")]
    UnknownAssignor {
        /// Its name.
        class: String,
    },
    /// A `replica.selector.class` that is not built in.
    #[error(
        "Class {class} of replica.selector.class could not be found. Ottla does not load Java plugins, and has only {}",
        RACK_AWARE_SELECTOR
    )]
    UnknownSelector {
        /// Its name.
        class: String,
    },
    /// Share groups have one assignor.
    #[error("group.share.assignors must contain exactly one assignor, but found {count}")]
    ShareAssignors {
        /// How many there are.
        count: usize,
    },
    /// A codec id that is not known.
    #[error("Unknown compression type id: {id}")]
    UnknownCodec {
        /// The id.
        id: i32,
    },
    /// `max.connections.per.ip.overrides` or `listener.security.protocol.map` is not a list of pairs.
    #[error("Error parsing configuration property '{key}': {entry} has no colon")]
    NotAPair {
        /// The key.
        key: &'static str,
        /// The entry without a colon.
        entry: String,
    },
    /// The count of a pair in `max.connections.per.ip.overrides` is not a number.
    #[error("For input string: \"{value}\"")]
    NotACount {
        /// The text in place of the count.
        value: String,
    },
    /// Two keys contradict each other.
    #[error("requirement failed: {0}")]
    Requirement(#[from] Requirement),
    /// Bounds of group settings contradict each other.
    #[error("{larger} must be greater than {}{smaller}", or_equal_to(*.or_equal))]
    NotLarger {
        /// Key whose value is too small.
        larger: &'static str,
        /// Key whose value is too large.
        smaller: &'static str,
        /// Whether equal values would do.
        or_equal: bool,
    },
    /// Bounds of group settings contradict each other; the message begins with the key that must be smaller.
    #[error("{smaller} must be less than {}{larger}", or_equal_to(*.or_equal))]
    NotSmaller {
        /// Key whose value is too large.
        smaller: &'static str,
        /// Key whose value is too small.
        larger: &'static str,
        /// Whether equal values would do.
        or_equal: bool,
    },
    /// The listeners are refused.
    #[error(transparent)]
    Listener(#[from] ListenerError),
    /// The voters or bootstrap servers of the quorum are refused.
    #[error(transparent)]
    Quorum(#[from] QuorumError),
    /// A `\u` escape of a properties file is not followed by four hexadecimal digits.
    #[error("Malformed \\uxxxx encoding.")]
    MalformedEscape {
        /// Line of the file, counted from 1.
        line: usize,
    },
    /// A key that a topic, group or client metrics subscription does not have.
    #[error("{}: {key}", unknown_key(*.scope))]
    UnknownKey {
        /// The kind of resource.
        scope: Scope,
        /// The key.
        key: String,
    },
    /// A key is to be set without a value.
    #[error("Null value not supported for : {key}")]
    NullValue {
        /// The key.
        key: String,
    },
    /// Items are added to or taken from a key that is not a list.
    #[error("Can't {op} to key {key} because its type is not LIST.")]
    NotAList {
        /// The refused operation.
        op: AlterOp,
        /// The key.
        key: String,
    },
    /// Items are added to or taken from a broker key that is not a list.
    #[error("Config value {} is not allowed for config key: {key}", .op.to_string().to_lowercase())]
    NotABrokerList {
        /// The refused operation.
        op: AlterOp,
        /// The key.
        key: String,
    },
    /// The bounds of compaction contradict each other.
    #[error(
        "conflict topic config setting min.compaction.lag.ms ({min}) > max.compaction.lag.ms ({max})"
    )]
    CompactionLags {
        /// `min.compaction.lag.ms`
        min: i64,
        /// `max.compaction.lag.ms`
        max: i64,
    },
    /// A topic is to use tiered storage, which the node does not have.
    #[error(
        "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage."
    )]
    NoRemoteStorage,
    /// A compacted topic is to use tiered storage.
    #[error(
        "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list."
    )]
    RemoteCompacted,
    /// Copying to remote storage is disabled, but the local retention is shorter than the total
    /// one.
    #[error(
        "When `remote.log.copy.disable` is set to true, the `{local}` and `{total}` must be set to the identical value because there will be no more logs copied to the remote storage."
    )]
    RemoteCopyDisabled {
        /// Key of the local limit.
        local: &'static str,
        /// Key of the whole limit.
        total: &'static str,
    },
    /// A client metrics subscription without name.
    #[error("Subscription name can't be empty")]
    NoSubscriptionName,
    /// The push interval of a client metrics subscription is out of bounds.
    #[error(
        "Invalid value {value} for interval.ms, interval must be between 100 and 3600000 (1 hour)"
    )]
    PushInterval {
        /// The interval.
        value: i32,
    },
    /// A condition of a client metrics subscription cannot be parsed.
    #[error("Illegal client matching pattern: {pattern}")]
    MatchPattern {
        /// The condition.
        pattern: String,
    },
    /// Keys that only a file can set.
    #[error("Cannot update these configs dynamically: [{}]", .keys.join(", "))]
    NotDynamic {
        /// The keys.
        keys: Vec<String>,
    },
    /// Keys that change only for one listener.
    #[error(
        "These security configs can be dynamically updated only per-listener using the listener prefix: [{}]",
        .keys.join(", ")
    )]
    OnlyPerListener {
        /// The keys.
        keys: Vec<String>,
    },
    /// Keys that change only for one broker.
    #[error(
        "Cannot update these configs at default cluster level, broker id must be specified: [{}]",
        .keys.join(", ")
    )]
    OnlyPerBroker {
        /// The keys.
        keys: Vec<String>,
    },
    /// A number of threads changes too much at once.
    #[error(
        "Invalid value org.apache.kafka.common.config.ConfigException: Dynamic thread count update validation failed for {key}={value}, {reason} for configuration Invalid dynamic configuration"
    )]
    ThreadCount {
        /// The key.
        key: &'static str,
        /// The new number.
        value: i32,
        /// The bound it breaks.
        reason: ThreadBound,
    },
    /// Dynamic configuration asks for a protection that this version does not have.
    #[error(transparent)]
    MissingProtection(#[from] MissingProtection),
    /// A dynamic setting probably means something else than it would do.
    #[error(transparent)]
    Mistake(Box<Mistake>),
    /// A dynamic configuration of brokers is refused.
    #[error(transparent)]
    OfBroker(Box<Self>),
    /// An override without `=`.
    #[error("Invalid command line properties: {text}")]
    NotAnOverride {
        /// The argument.
        text: String,
    },
    /// A properties file is not text in a supported encoding.
    #[error(
        "The file is not text in UTF-8, ISO-8859-1, or UTF-16 with a byte order mark, or mixes them. Save it as UTF-8."
    )]
    Encoding,
    /// A provider cannot be created, or cannot supply a valid value.
    #[error("config.providers failed for {key}: {reason}")]
    Provider {
        /// The provider, or the key with the reference.
        key: String,
        /// The cause, without provided values.
        reason: String,
    },
    /// A new node has a configuration from before KRaft that needs several brokers.
    #[error(
        "process.roles is not set and ZooKeeper is not used, so this node would form a cluster of its own, but {key} asks for several brokers. For a single node, set it to 1. {}",
        MULTI_NODE_ADVICE
    )]
    ZooKeeperCluster {
        /// The key whose value is above 1.
        key: &'static str,
    },
    /// A `KAFKA_` variable has no definite meaning in a properties file.
    #[error("{name} cannot be used: {reason}")]
    Variable {
        /// The variable.
        name: String,
        /// The fault and its remedy, without the value.
        reason: String,
    },
    /// Tiered storage is to be turned off for a topic, without consent to the deletion of its remote data.
    #[error(
        "It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data and turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable remote storage and delete all remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`."
    )]
    RemoteDataWouldStay,
    /// A value of a group is outside the range that the node allows.
    #[error("{key} must be in the range {min} to {max} inclusive.")]
    #[non_exhaustive]
    OutsideGroupBounds {
        /// The key.
        key: &'static str,
        /// The lowest allowed value.
        min: i64,
        /// The highest allowed value.
        max: i64,
    },
    /// A value of a group is below the node's minimum, for a key without a maximum.
    #[error("{key} must be greater than or equal to {min}")]
    #[non_exhaustive]
    BelowGroupBound {
        /// The key.
        key: &'static str,
        /// The lowest allowed value.
        min: i64,
    },
    /// A value of a group is above the node's maximum, for a key without a minimum.
    #[error("{key} must be less than or equal to {max}")]
    #[non_exhaustive]
    AboveGroupBound {
        /// The key.
        key: &'static str,
        /// The highest allowed value.
        max: i64,
    },
    /// A streams group selects an assignor that the node does not have.
    #[error(
        "streams.assignor.name '{name}' is not a registered task assignor. Registered assignors are: [sticky]."
    )]
    #[non_exhaustive]
    UnregisteredAssignor {
        /// The name that the group has given.
        name: String,
    },
}

/// Instructions for turning the files of a ZooKeeper-based cluster into those of a KRaft cluster.
pub const MULTI_NODE_ADVICE: &str = "For a multi-node cluster, give each node \
    process.roles=broker,controller, a unique node.id, controller.listener.names=CONTROLLER, CONTROLLER://:9093 in \
    listeners, and the same controller.quorum.voters=1@host1:9093,2@host2:9093,3@host3:9093; then run \
    `ottla storage format` on each with the same cluster id. See config/cluster-node.properties";

impl From<Mistake> for ConfigError {
    fn from(mistake: Mistake) -> Self {
        Self::Mistake(Box::new(mistake))
    }
}

impl ConfigError {
    pub(crate) fn invalid(key: &str, value: &str, reason: Reason) -> Self {
        Self::Invalid {
            key: key.to_owned(),
            value: value.to_owned(),
            reason,
        }
    }

    /// Protocol error when the configuration came in a request.
    #[must_use]
    pub const fn code(&self) -> ErrorCode {
        match self {
            Self::OfBroker(_)
            | Self::NullValue { .. }
            | Self::UnknownKey {
                scope: Scope::ClientMetrics,
                ..
            }
            | Self::NoSubscriptionName
            | Self::PushInterval { .. } => ErrorCode::INVALID_REQUEST,
            _ => ErrorCode::INVALID_CONFIG,
        }
    }
}

/// Bound of the number of threads in one change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum ThreadBound {
    /// The new number must be at least half of the current one.
    #[error("value should be at least half the current value {0}")]
    Half(i32),
    /// The new number must be at most double the current one.
    #[error("value should not be greater than double the current value {0}")]
    Double(i32),
}

/// The reason why a value is invalid.
#[derive(Debug, Clone, PartialEq, Error)]
#[non_exhaustive]
pub enum Reason {
    /// Not a number of the type.
    #[error("Not a number of type {0}")]
    NotANumber(Type),
    /// Not a boolean.
    #[error("Expected value to be either true or false")]
    NotABoolean,
    /// Too small.
    #[error("Value must be at least {0}")]
    AtLeast(i64),
    /// Too large.
    #[error("Value must be no more than {0}")]
    AtMost(i64),
    /// Too small.
    #[error("Value must be at least {0}")]
    AtLeastRatio(f64),
    /// Too large.
    #[error("Value must be no more than {0}")]
    AtMostRatio(f64),
    /// Not a gzip level.
    #[error("Value must be between 1 and 9 or equal to -1")]
    GzipLevel,
    /// None of the allowed texts.
    #[error("String must be one of: {}", .0.join(", "))]
    OneOf(&'static [&'static str]),
    /// None of the allowed texts in any case.
    #[error("String must be one of (case insensitive): {}", .0.join(", "))]
    OneOfIgnoringCase(&'static [&'static str]),
    /// Empty text.
    #[error("String must be non-empty")]
    EmptyText,
    /// Not a replica list.
    #[error(
        "{key} must be the literal '*' or a list of replicas in the following format: [partitionId]:[brokerId],[partitionId]:[brokerId],..."
    )]
    ReplicaList {
        /// The key.
        key: String,
    },
    /// Not an offset reset.
    #[error(
        "Invalid value `{value}` for configuration {key}. The value must be either 'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'."
    )]
    OffsetReset {
        /// The key.
        key: String,
        /// The value.
        value: String,
    },
    /// A class that does not come with Apache Kafka.
    #[error("Class {0} could not be found. Ottla does not load Java plugins.")]
    ClassNotFound(String),
    /// More local than total retention.
    #[error("Value must not be more than {key} property value: {limit}")]
    MoreThan {
        /// Key with the limit.
        key: &'static str,
        /// The limit.
        limit: i64,
    },
    /// Unlimited local retention under limited total retention.
    #[error("Value must not be -1 as {key} value is set as {limit}.")]
    UnlimitedUnder {
        /// Key with the limit.
        key: &'static str,
        /// The limit.
        limit: i64,
    },
    /// An entry is not of the form `User:name`.
    #[error("expected a string in format principalType:principalName, such as User:admin")]
    NotAPrincipal,
    /// A value that a built-in plugin cannot honour, with the explanation.
    #[error("{0}")]
    NotHonoured(String),
    /// The class of a policy for topics or configurations.
    #[error(
        "Class {0} could not be found. Ottla does not load Java plugins. Use the ottla.topic.policy.* settings instead."
    )]
    PolicyNotFound(String),
    /// An interval of 0.
    #[error("Value must be at least 1, or -1 to turn it off")]
    PositiveOrOff,
}

const fn unknown_key(scope: Scope) -> &'static str {
    match scope {
        Scope::Topic => "Unknown topic config name",
        Scope::Group => "Unknown group config name",
        Scope::ClientMetrics => "Unknown client metrics configuration",
        Scope::Broker => "Unknown broker config name",
    }
}

fn allowed_items(allowed: &[&str]) -> String {
    if allowed.is_empty() {
        return "any non-empty value".to_owned();
    }
    format!("[{}]", allowed.join(", "))
}

const fn or_equal_to(or_equal: bool) -> &'static str {
    if or_equal { "or equal to " } else { "" }
}
