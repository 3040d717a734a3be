//! Apache Kafka's cluster metadata: the state that the metadata log describes, and the controller that writes
//! it.
//!
//! | To | Use |
//! |---|---|
//! | read a metadata log or a snapshot | [`VersionedRecord::decode`], then [`Image::apply`] |
//! | look up topics, brokers and settings | [`Image`], whose parts are in [`state`] |
//! | decide on changes, as the active controller does | [`Controller`], with the [`commands`] |
//! | start a new cluster | [`Bootstrap`], [`MetadataVersion`] |
//!
//! The crate's README has a program in which a controller registers a broker and creates a topic.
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
#[doc(hidden)]
pub mod changes;
mod consent;
mod controller;
#[doc(hidden)]
pub mod deleted;
#[doc(hidden)]
pub mod deleted_remains;
#[doc(hidden)]
pub mod delivery;
mod fault;
mod features;
mod image;
mod log_report;
mod record;
mod refusal;
mod replicas;
#[doc(hidden)]
pub mod system_topics;
mod version;

pub use bootstrap::{Bootstrap, BootstrapFault};
pub use consent::Consent;
pub use controller::{Command, Controller, ControllerConfig, Decision, Moment};
#[doc(hidden)]
pub use controller::{Draft, UNREACHABLE_DIRECTORY, WITHDRAWN_DIRECTORY, withdrawal_floor};
pub use fault::ReplayFault;
pub use image::Image;
#[doc(hidden)]
pub use log_report::{LogCondition, LogReport, ReportLogs};
pub use record::{Position, VersionedRecord};
pub use refusal::Refusal;
pub use replicas::USUAL_REPLICAS;
pub use version::{MetadataVersion, UnknownMetadataVersion};

/// The commands for [`Controller::decide`], with their parts and replies.
pub mod commands {
    pub use crate::controller::{
        Activate, AllocateProducerIds, AlterConfigs, AlterPartitions, AlteredPartition,
        AssignReplicasToDirs, BrokerHeartbeat, ChangeTokenExpiry, ConfigChange, ConfigEntries,
        ConfigOperation, CreateAcls, CreateDelegationToken, CreatePartitions, CreateTopics,
        CreatedTopic, DeleteAcls, DeleteTopics, DeletedTopic, Dependents, DirectoryAssignment,
        ElectLeaders, ElectedLeaders, ElectionKind, FeatureUpdate, FeatureUpdateKind,
        HeartbeatReply, IncrementalAlterConfigs, IsrMember, IsrOutcome, IsrProposal,
        ListReassignments, LostContact, MAX_RECORDS_PER_DECISION, ManualAssignment, MorePartitions,
        NewTopic, PRODUCER_ID_BLOCK_LEN, ProducerIdBlock, ReassignPartitions, Reassignment,
        RegisterBroker, RegisterController, SilentBroker, Tick, TopicOutcome, TopicSelector,
        UnregisterBroker, UnregisterController, UpdateFeatures, check_topic_name, quota_entity,
    };
}

/// The parts of an [`Image`], the differences between two images, and the features that a cluster can have.
pub mod state {
    pub use crate::features::{
        ELR_VERSION, FEATURES, Feature, KRAFT_VERSION, LevelRange, default_features,
        supported_features,
    };
    pub use crate::image::{
        AccessControlEntry, Acls, Broker, ClientQuotas, Cluster, ConfigKind, ConfigMap,
        ConfigResource, Configs, DelegationToken, DelegationTokens, Endpoint, FinalizedFeatures,
        LeaderRecoveryState, Partition, PartitionEpoch, ProducerIds, QuotaEntity,
        RegisteredController, ScramCredential, ScramCredentials, Topic, TopicChanges,
        TopicPartitions, Topics, config_changes, topic_changes,
    };
}

/// Runs the program in the README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
