//! Configuration of a node, its topics, groups and client metrics subscriptions, as in Apache Kafka 4.3.
//!
//! Every key has one row in a table: type, default, check, whether it can change while the node
//! runs, documentation. The tables produce the typed values ([`BrokerConfig`], [`TopicConfig`]),
//! the checks of changes ([`validate_topic`] and the other `validate_*` functions), the answers to
//! DescribeConfigs ([`describe_topic`] and the other `describe_*` functions) and the reference page
//! ([`documentation()`]).
//!
//! Not responsible for what a setting does, nor for input: the caller reads the file, the environment and the
//! command line into [`Sources`]. Loading accesses the file system only for `config.providers` and to find
//! existing data directories.
//!
//! ```
//! use ottla_config::{Properties, Sources, TopicConfig};
//!
//! let file = Properties::parse(b"process.roles=broker,controller\n\
//!     node.id=7\n\
//!     controller.listener.names=CONTROLLER\n\
//!     controller.quorum.bootstrap.servers=localhost:9093\n\
//!     listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n\
//!     log.retention.hours=24\n").unwrap();
//! let sources = Sources { file: Some(file), ..Sources::default() };
//! let config = sources.load().unwrap().config;
//! assert_eq!(config.identity.node_id.0, 7);
//!
//! let overrides = [("max.message.bytes".to_owned(), "2000".to_owned())].into();
//! let topic = TopicConfig::resolve(&config, &overrides).unwrap();
//! assert_eq!((topic.max_message_bytes, topic.retention_ms), (2000, 86_400_000));
//! ```

mod documentation;
mod dynamic;
mod effect;
mod error;
mod load;
mod mistakes;
mod near_miss;
mod node;
#[doc(hidden)]
pub mod patterns;
mod properties;
#[doc(hidden)]
pub mod references;
mod schema;
mod terms;
mod topic;

pub use documentation::documentation;
pub use dynamic::{
    alter::{Alteration, apply_alterations},
    describe::{
        ConfigSource, Described, DescribedType, Synonym, describe_broker, describe_broker_defaults,
        describe_client_metrics, describe_group, describe_loggers, describe_topic,
    },
    stored::{SkippedKey, entries_to_validate, invalid_keys, resolve_group_lenient},
    validate::{
        validate_client_metrics, validate_dynamic_broker, validate_dynamic_values, validate_group,
        validate_topic, validate_topic_change,
    },
};
pub use effect::no_dynamic_effect;
pub use error::{
    ConfigError, ListenerError, MULTI_NODE_ADVICE, MissingProtection, Mistake, Origin, QuorumError,
    Reason, Requirement, ThreadBound,
};
pub use load::{
    Inspection, Loaded, Refused, Sources, Warning, credential_files, default_log_dir,
    parse_override,
};
pub use mistakes::dynamic_mistakes;
pub use near_miss::{key_before_blank, near_miss};
pub use node::{
    broker::BrokerConfig,
    directories::{absolute_dir, is_same_dir},
    failover::FastFailover,
    listeners::{Endpoint, Listeners, SecurityProtocol},
    sasl::SaslSettings,
    sections::{
        Admin, Groups, Identity, Logs, MetadataLog, Network, Offsets, Quorum, Quotas, Replication,
        Roles, Shares, Topics, Transactions,
    },
    tiering::{MetadataTopic, RemoteQuota, TieringConfig},
    topic_policy::{PolicyViolation, TopicPolicy},
};
pub use properties::Properties;
pub use schema::{
    check::{Check, OffsetReset},
    key::{DefaultValue, Importance, Key, UpdateMode},
    table::{find, keys},
    value::{Secret, Value},
    voters::Voter,
};
pub use terms::{AlterOp, ConfigMap, Scope, Type};
pub use topic::{
    CleanupPolicy, CompressionPolicy, SchemaRule, SchemaValidation, SubjectStrategy,
    ThrottledReplicas, TimestampType, TopicConfig, TopicTiering,
};
#[doc(hidden)]
pub use topic::{Closed, TopicAccess, Writer};
