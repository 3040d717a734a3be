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

mod alter;
mod authorization;
mod broker;
mod check;
mod connection_rate;
mod describe;
mod documentation;
mod effect;
mod error;
mod key;
mod listeners;
mod load;
mod properties;
mod protection;
mod providers;
mod quorum;
mod rules;
mod sasl;
mod sections;
mod stored;
mod table;
mod tls;
mod topic;
mod validate;
mod value;
mod values;

use std::collections::BTreeMap;

pub use alter::{AlterOp, Alteration, apply_alterations};
pub use broker::BrokerConfig;
pub use check::{Check, OffsetReset};
pub use describe::{
    ConfigSource, Described, DescribedType, Synonym, describe_broker, describe_broker_defaults,
    describe_client_metrics, describe_group, describe_loggers, describe_topic,
};
pub use documentation::documentation;
pub use effect::no_dynamic_effect;
pub use error::{ConfigError, MULTI_NODE_ADVICE, Reason, ThreadBound};
pub use key::{DefaultValue, Importance, Key, Scope, Type, UpdateMode};
pub use listeners::{Endpoint, ListenerError, Listeners, SecurityProtocol};
pub use load::{Loaded, Sources, Warning, credential_files, default_log_dir, parse_override};
pub use properties::Properties;
pub use protection::MissingProtection;
pub use quorum::{QuorumError, Voter};
pub use rules::Requirement;
pub use sasl::SaslSettings;
pub use sections::{
    Admin, Groups, Identity, Logs, MetadataLog, Network, Offsets, Quorum, Quotas, Replication,
    Roles, Shares, Topics, Transactions,
};
pub use stored::{SkippedKey, entries_to_validate, invalid_keys, resolve_group_lenient};
pub use table::{find, keys};
pub use topic::{CleanupPolicy, CompressionPolicy, ThrottledReplicas, TimestampType, TopicConfig};
pub use validate::{
    validate_client_metrics, validate_dynamic_broker, validate_group, validate_topic,
};
pub use value::{Secret, Value};

/// Dynamic configuration of one resource: keys and values as text.
pub type ConfigMap = BTreeMap<String, String>;
