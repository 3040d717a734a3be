//! Apache Kafka's cluster metadata: the state that the metadata log describes, and the controller that writes
//! it.
//!
//! Responsible for the [`Image`] (the metadata at one offset of the log, and its snapshots), for the
//! [`Controller`] (topics, placement, registration, fencing, elections, configurations, features, ACLs,
//! credentials, quotas) and for the
//! [`Bootstrap`] records of a new cluster. Not responsible for the log: this crate never sees a file, a
//! batch, a vote or a socket.
//!
//! The records are those of Apache Kafka ([`ottla_protocol::metadata`]), so that nodes of Apache Kafka and of
//! Ottla can replicate each other's metadata log.
//!
//! ```
//! use ottla_metadata::{Bootstrap, Image, MetadataVersion, Position};
//!
//! let mut image = Image::default();
//! let bootstrap = Bootstrap::for_version(MetadataVersion::DEFAULT);
//! for written in bootstrap.records() {
//!     image.apply(Position::NONE, &written.record).unwrap();
//! }
//! assert_eq!(image.features().metadata_version().to_string(), "4.3-IV0");
//! assert_eq!(image.features().level("group.version"), 1);
//! assert_eq!(image.snapshot_records(), bootstrap.records());
//! ```

#![warn(clippy::wildcard_enum_match_arm)]

mod bootstrap;
mod consent;
mod controller;
#[doc(hidden)]
pub mod deleted;
#[doc(hidden)]
pub mod deleted_remains;
mod fault;
mod features;
mod image;
mod log_report;
mod record;
mod refusal;
#[doc(hidden)]
pub mod system_topics;
mod version;

pub use bootstrap::{Bootstrap, BootstrapFault};
pub use consent::Consent;
pub use controller::{
    Activate, AllocateProducerIds, AlterConfigs, AlterPartitions, AlteredPartition,
    AssignReplicasToDirs, BrokerHeartbeat, ChangeTokenExpiry, Command, ConfigChange, ConfigEntries,
    ConfigOperation, Controller, ControllerConfig, CreateAcls, CreateDelegationToken,
    CreatePartitions, CreateTopics, CreatedTopic, Decision, DeleteAcls, DeleteTopics, DeletedTopic,
    Dependents, DirectoryAssignment, Draft, ElectLeaders, ElectedLeaders, ElectionKind,
    FeatureUpdate, FeatureUpdateKind, HeartbeatReply, IncrementalAlterConfigs, IsrMember,
    IsrOutcome, IsrProposal, ListReassignments, LostContact, MAX_RECORDS_PER_DECISION,
    ManualAssignment, Moment, MorePartitions, NewTopic, PRODUCER_ID_BLOCK_LEN, ProducerIdBlock,
    ReassignPartitions, Reassignment, RegisterBroker, RegisterController, SilentBroker, Tick,
    TopicOutcome, TopicSelector, UNREACHABLE_DIRECTORY, UnregisterBroker, UnregisterController,
    UpdateFeatures, WITHDRAWN_DIRECTORY, check_topic_name, quota_entity, withdrawal_floor,
};
pub use fault::ReplayFault;
pub use features::{
    ELR_VERSION, FEATURES, Feature, KRAFT_VERSION, LevelRange, default_features, supported_features,
};
pub use image::{
    AccessControlEntry, Acls, Broker, ClientQuotas, Cluster, ConfigKind, ConfigMap, ConfigResource,
    Configs, DelegationToken, DelegationTokens, Endpoint, FinalizedFeatures, Image,
    LeaderRecoveryState, Partition, PartitionEpoch, ProducerIds, QuotaEntity, RegisteredController,
    ScramCredential, ScramCredentials, Topic, TopicChanges, TopicPartitions, Topics,
    config_changes, topic_changes,
};
#[doc(hidden)]
pub use log_report::{LogCondition, LogReport, ReportLogs};
pub use record::{Position, VersionedRecord};
pub use refusal::Refusal;
pub use version::{MetadataVersion, UnknownMetadataVersion};
