//! The active controller: turns the requests of brokers and operators into records of the metadata log.
//!
//! [`Controller::decide`] takes a command, the time and the end of the log, and returns records and a reply.
//! The caller appends the records, applies them, and sends the reply when the high watermark has passed them.
//! The cluster's state changes only in [`Controller::apply`]. A decision itself changes only soft state
//! (sessions, timers, the random generator), which is lost with the leadership.
//!
//! Not responsible for authorization, for the format of requests, or for requests that wait.
//!
//! - I1 Replay of every decided record gives the controller's image.
//! - I2 Every decision is based on an image with all records decided before.
//! - I3 A broker's epoch is the offset of the record with which its process has registered first.
//! - I4 A fenced broker is in no in-sync set, unless it is the last member and the partition has no
//!   leader. Without eligible leader replicas (KIP-966) the last member stays listed; if they are
//!   turned on later, it stays until the next change of the partition.
//!
//! Spec: KIP-500, KIP-631 (the controller), KIP-868 (activation).

mod acls;
mod activation;
mod alter_configs;
mod assign_directories;
mod best_log;
mod changes;
mod client_quotas;
mod config;
mod create_partitions;
mod create_topics;
mod delegation_tokens;
mod delete_topics;
mod deleted_notes;
mod delivery;
mod drained;
mod early;
mod elections;
mod entropy;
mod heartbeat;
mod isr;
mod log_reports;
mod partition_change;
mod placement;
mod producer_ids;
mod protection;
mod reassign;
mod registration;
mod repartition;
mod restore;
mod scram;
mod sessions;
mod support;
mod topic_name;
mod undelete;
mod update_features;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

pub use acls::{CreateAcls, DeleteAcls};
use activation::PeriodicTasks;
pub use activation::{Activate, Tick};
pub use alter_configs::{
    AlterConfigs, ConfigChange, ConfigEntries, ConfigOperation, IncrementalAlterConfigs,
};
pub use assign_directories::{AssignReplicasToDirs, DirectoryAssignment};
pub use client_quotas::quota_entity;
pub use config::ControllerConfig;
pub use create_partitions::{CreatePartitions, MorePartitions};
pub use create_topics::{CreateTopics, CreatedTopic, ManualAssignment, NewTopic, TopicOutcome};
pub use delegation_tokens::{ChangeTokenExpiry, CreateDelegationToken};
pub use delete_topics::{DeleteTopics, DeletedTopic, TopicSelector};
pub use early::{
    Dependents, SilentBroker, UNREACHABLE_DIRECTORY, WITHDRAWN_DIRECTORY, withdrawal_floor,
};
pub use elections::{ElectLeaders, ElectedLeaders, ElectionKind};
use entropy::Entropy;
pub use heartbeat::{BrokerHeartbeat, HeartbeatReply, LostContact};
pub use isr::{AlterPartitions, AlteredPartition, IsrMember, IsrOutcome, IsrProposal};
use ottla_config::BrokerConfig;
use ottla_protocol::metadata::MetadataRecord;
use ottla_types::{BrokerId, ErrorCode, Mono, Now, Offset, PartitionIndex, TopicId, WallMs};
pub use producer_ids::{AllocateProducerIds, PRODUCER_ID_BLOCK_LEN, ProducerIdBlock};
pub use reassign::{ListReassignments, ReassignPartitions, Reassignment};
pub use registration::{
    RegisterBroker, RegisterController, UnregisterBroker, UnregisterController,
};
use sessions::Sessions;
pub use topic_name::check_topic_name;
pub use update_features::{FeatureUpdate, FeatureUpdateKind, UpdateFeatures};

use crate::{
    Image, Position, Refusal, ReplayFault, VersionedRecord,
    state::{ConfigKind, Topic},
};

/// The most records that one decision may write.
pub const MAX_RECORDS_PER_DECISION: usize = 10_000;

/// The most records of a deletion or an undelete that are written as one batch.
const MAX_ATOMIC_RECORDS: usize = 1000;

/// Size limit of the records of one decision about ACLs, credentials or quotas. With their framing they fit the
/// 8 MiB that Apache Kafka allows for a batch of the metadata log.
const MAX_BYTES_PER_DECISION: usize = 7 << 20;

/// The time of a decision, and the end of the log at that time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moment {
    /// Both clocks.
    pub now: Now,
    /// End of the metadata log: the offset that the first record of the decision will get.
    pub next_offset: Offset,
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq)]
pub struct Decision<R> {
    /// Offset that the first record must get. The decision is invalid if the log ends elsewhere by now.
    pub base_offset: Offset,
    /// Records to append, in order.
    pub records: Vec<VersionedRecord>,
    /// Whether the records must be in one batch.
    pub atomic: bool,
    /// The answer, to be sent when the high watermark has passed the records.
    pub reply: R,
}

/// A request to the controller.
pub trait Command {
    /// The type of the reply.
    type Reply;

    /// Decides on the command, and adds its records to the draft.
    #[doc(hidden)]
    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply;
}

/// The records of a decision that is not complete yet.
#[derive(Debug)]
pub struct Draft {
    moment: Moment,
    records: Vec<VersionedRecord>,
    atomic: bool,
}

impl Draft {
    fn new(moment: Moment) -> Self {
        Self {
            moment,
            records: Vec::new(),
            atomic: true,
        }
    }

    fn mono(&self) -> Mono {
        self.moment.now.mono
    }

    fn push(&mut self, record: VersionedRecord) {
        self.records.push(record);
    }

    fn extend(&mut self, records: impl IntoIterator<Item = VersionedRecord>) {
        self.records.extend(records);
    }

    /// Allows the records to be in several batches.
    fn allow_splitting(&mut self) {
        self.atomic = false;
    }

    /// Whether there are more records than one decision may write.
    fn is_excessive(&self) -> bool {
        self.records.len() > MAX_RECORDS_PER_DECISION
    }

    /// Drops all records if they are too many or too large for one batch.
    fn discard_if_excessive(&mut self) -> Result<(), Refusal> {
        let size =
            |it: &VersionedRecord| it.record.encode(it.version).ok().map(|bytes| bytes.len());
        let bytes = || self.records.iter().map(size).sum::<Option<usize>>();
        if self.is_excessive() || bytes().is_none_or(|bytes| bytes > MAX_BYTES_PER_DECISION) {
            self.records.clear();
            return Err(Refusal::new(
                ErrorCode::POLICY_VIOLATION,
                create_topics::EXCESSIVE_BATCH,
            ));
        }
        Ok(())
    }

    /// Offset that the next record will get.
    fn next_offset(&self) -> Offset {
        let count = i64::try_from(self.records.len()).unwrap_or(i64::MAX);
        self.moment.next_offset.plus(count)
    }

    /// Offset of the last record before and in this decision.
    fn last_offset(&self) -> Offset {
        self.next_offset().plus(-1)
    }
}

/// The controller of a cluster.
///
/// Pass each command to [`decide`](Self::decide), beginning with [`Activate`]. Append the records of the decision,
/// [`apply`](Self::apply) them, and send the reply once they are committed. Decide [`Tick`] at
/// [`next_deadline`](Self::next_deadline).
#[derive(Clone, Debug)]
pub struct Controller {
    config: Arc<ControllerConfig>,
    /// The node's configuration with the dynamic configuration of the image applied.
    effective: BrokerConfig,
    image: Image,
    /// Offset of each broker's registration record. For brokers in the image that this controller began with,
    /// the offset of that image.
    registered_at: BTreeMap<BrokerId, Offset>,
    /// The time of the latest change of settings in the image that this controller began with.
    loaded_change: Option<WallMs>,
    /// The offset of that image.
    loaded_at: Offset,
    entropy: Entropy,
    sessions: Sessions,
    tasks: PeriodicTasks,
    reports: log_reports::LogReports,
    out_of_sight: BTreeSet<BrokerId>,
    /// The preferred leaders that have withdrawn from their partitions, and are not back in the ISR yet.
    withdrawn_leaders: BTreeMap<(TopicId, PartitionIndex), BrokerId>,
}

impl Controller {
    /// A controller that continues from `image`.
    ///
    /// `image` must have committed records only. After a loss of the leadership, create a new controller.
    #[must_use]
    pub fn new(config: ControllerConfig, seed: [u8; 32], image: Image) -> Self {
        let loaded_at = image.position().offset;
        let registered_at = image
            .cluster()
            .brokers()
            .map(|broker| (broker.id, loaded_at));
        let mut controller = Self {
            registered_at: registered_at.collect(),
            loaded_change: crate::changes::last(&image),
            loaded_at,
            entropy: Entropy::from_seed(seed),
            sessions: Sessions::new(config.session_timeout()),
            tasks: PeriodicTasks::default(),
            reports: log_reports::LogReports::default(),
            out_of_sight: BTreeSet::new(),
            withdrawn_leaders: BTreeMap::new(),
            effective: config.broker.clone(),
            config: Arc::new(config),
            image,
        };
        controller.refresh_effective_config();
        controller
    }

    /// Decides one command.
    ///
    /// The records of the decision before must have been applied.
    pub fn decide<C: Command>(&mut self, at: Moment, command: C) -> Decision<C::Reply> {
        let mut draft = Draft::new(at);
        self.reports.begin_decision();
        let reply = command.decide(self, &mut draft);
        if draft.may_affect_notes() {
            self.tasks.review_notes_after(&draft);
        }
        Decision {
            base_offset: at.next_offset,
            records: draft.records,
            atomic: draft.atomic,
            reply,
        }
    }

    /// Applies a record: after its append if this node is the active controller, else once it is committed.
    ///
    /// # Errors
    /// When the record contradicts the image. A controller must not lead after that.
    pub fn apply(&mut self, at: Position, record: &MetadataRecord<'_>) -> Result<(), ReplayFault> {
        self.image.apply(at, record)?;
        if let MetadataRecord::RegisterBrokerRecord(registration) = record {
            self.registered_at
                .insert(BrokerId(registration.broker_id), at.offset);
        }
        let may_change_config = if let MetadataRecord::ConfigRecord(it) = record {
            !crate::deleted::is_shard(ConfigKind(it.resource_type), &it.resource_name)
        } else {
            matches!(record, MetadataRecord::EndTransactionRecord(_))
        };
        if may_change_config {
            self.refresh_effective_config();
        }
        Ok(())
    }

    /// Moves past something that is not a metadata record, such as a control batch.
    pub fn skip(&mut self, at: Position) {
        self.image.skip(at);
    }

    /// The state that the applied records give.
    #[must_use]
    pub fn image(&self) -> &Image {
        &self.image
    }

    /// When [`Tick`] is due, if the controller is active.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        let tasks = self.tasks.next_deadline()?;
        let session = self.sessions.next_deadline();
        Some(session.map_or(tasks, |session| session.min(tasks)))
    }

    /// Extends all sessions by `time`, during which this process was suspended and received no heartbeats.
    pub fn excuse(&mut self, time: Duration) {
        self.sessions.excuse(time);
    }

    /// Checks the invariants of the module that one state can show.
    ///
    /// # Panics
    /// When one does not hold, which is a bug of this crate.
    pub fn check_invariants(&self) {
        self.image.check_invariants();
        let cluster = self.image.cluster();
        for (topic, index, partition) in self.image.topics().partitions() {
            let is_fenced = |id: &BrokerId| cluster.broker(*id).is_none_or(|broker| broker.fenced);
            let may_stay = partition.leader.is_none() && partition.isr.len() == 1;
            assert!(
                may_stay || !partition.isr.iter().any(is_fenced),
                "I4: {}-{index} {partition:?}",
                topic.name
            );
            if let Some(leader) = partition.leader {
                assert!(
                    partition.isr.contains(&leader),
                    "{}-{index} {partition:?}",
                    topic.name
                );
            }
        }
    }

    /// Applies the dynamic broker configuration of the image to that of the node.
    fn refresh_effective_config(&mut self) {
        let none = crate::state::ConfigMap::new();
        let configs = self.image.configs();
        let shared = configs.broker_default().map_or(&none, |map| map);
        let own = configs
            .broker(self.config.node_id())
            .map_or(&none, |map| map);
        // The node logs the skipped keys when it applies the same image.
        (self.effective, _) = self.config.broker.with_dynamic_lenient(shared, own);
    }

    /// The value of a key for a topic: that of the topic, else that of the brokers.
    fn topic_value(&self, topic: &str, key: &str) -> Option<String> {
        let own = self.image.configs().value(ConfigKind::TOPIC, topic, key);
        // An invalid value is skipped, as on the brokers.
        let definition = ottla_config::find(ottla_config::Scope::Topic, key)?;
        own.and_then(|text| definition.parse(text).ok()?.to_text())
            .or_else(|| self.effective.text(key))
    }

    fn elects_unclean_leaders(&self, topic: &str) -> bool {
        let value = self.topic_value(topic, "unclean.leader.election.enable");
        value.is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
    }

    /// `min.insync.replicas` of a topic, at most its number of replicas.
    fn effective_min_isr(&self, topic: &Topic) -> usize {
        let value = self.topic_value(&topic.name, MIN_ISR);
        let configured = value.and_then(|text| text.trim().parse().ok()).unwrap_or(1);
        let replicas = topic.partitions.values().next().map(|p| p.replicas.len());
        replicas.map_or(configured, |replicas| configured.min(replicas))
    }
}

/// In-sync replicas that a write with acks=all needs.
const MIN_ISR: &str = "min.insync.replicas";
