//! Registration of brokers and controllers, and removal of brokers.
//!
//! Spec: KIP-631 (registration), KIP-858 (log directories), KIP-919 (controller registration),
//! KIP-966 (unclean shutdown).

use std::collections::{BTreeMap, BTreeSet};

use ottla_protocol::metadata::{
    MetadataRecord, UnregisterBrokerRecord, UnregisterControllerRecord,
};
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, Uuid};

use super::{Command, Controller, Draft, elections::BrokerChange};
use crate::{
    Consent, MetadataVersion, Refusal, VersionedRecord,
    state::{Broker, Endpoint, LevelRange, RegisteredController},
};

/// A broker registers. Reply: its broker epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisterBroker {
    /// The cluster id in its configuration.
    pub cluster_id: String,
    /// Its node id.
    pub broker: BrokerId,
    /// Id of the process.
    pub incarnation_id: Uuid,
    /// Where it listens.
    pub listeners: Vec<Endpoint>,
    /// Levels of each feature it can run.
    pub features: BTreeMap<String, LevelRange>,
    /// Its rack.
    pub rack: Option<String>,
    /// Ids of its online log directories.
    pub log_dirs: Vec<Uuid>,
    /// Epoch under which it last shut down cleanly, `NONE` if it did not.
    pub previous_broker_epoch: BrokerEpoch,
}

impl Command for RegisterBroker {
    type Reply = Result<BrokerEpoch, Refusal>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        controller.check_registration(&self, draft)?;
        let version = controller.image.features().metadata_version();
        let existing = controller.image.cluster().broker(self.broker);
        let same_process = existing.filter(|broker| broker.incarnation_id == self.incarnation_id);
        let mut broker = self.to_broker();
        if let Some(before) = same_process {
            // The same process registers again, with other listeners or features: it keeps its epoch and its
            // state.
            broker.epoch = before.epoch;
            broker.fenced = before.fenced;
            broker.in_controlled_shutdown = before.in_controlled_shutdown;
            draft.push(broker.to_record(version));
            return Ok(broker.epoch);
        }
        controller.remove_from_partitions(&self, existing, draft);
        broker.epoch = BrokerEpoch(draft.next_offset().0);
        draft.push(broker.to_record(version));
        controller.sessions.forget(self.broker);
        Ok(broker.epoch)
    }
}

impl RegisterBroker {
    fn to_broker(&self) -> Broker {
        let mut log_dirs = self.log_dirs.clone();
        log_dirs.sort();
        Broker {
            id: self.broker,
            epoch: BrokerEpoch::NONE,
            incarnation_id: self.incarnation_id,
            listeners: self.listeners.clone(),
            features: self.features.clone(),
            rack: self.rack.clone(),
            fenced: true,
            in_controlled_shutdown: false,
            log_dirs,
            cordoned_log_dirs: None,
            is_migrating_zk_broker: false,
        }
    }
}

/// Removes the registration of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnregisterBroker {
    /// The broker.
    pub broker: BrokerId,
}

impl Command for UnregisterBroker {
    type Reply = Result<(), Refusal>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let Self { broker: id } = self;
        let Some(broker) = controller.image.cluster().broker(id) else {
            let message = format!("Broker ID {id} is not currently registered");
            return Err(Refusal::new(ErrorCode::BROKER_ID_NOT_REGISTERED, message));
        };
        draft.allow_splitting();
        let holds = |p: &crate::state::Partition| {
            p.isr.contains(&id) || p.eligible_leader_replicas.contains(&id)
        };
        controller.change_partitions(BrokerChange::remove(id), holds, draft);
        let record = UnregisterBrokerRecord {
            broker_id: id.0,
            broker_epoch: broker.epoch.0,
            ..UnregisterBrokerRecord::default()
        };
        draft.push(VersionedRecord::new(
            MetadataRecord::UnregisterBrokerRecord(record),
            0,
        ));
        controller.remove_drain_mark(id, draft);
        Ok(())
    }
}

/// A controller registers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisterController {
    /// Its node id.
    pub controller: BrokerId,
    /// Id of the process.
    pub incarnation_id: Uuid,
    /// Where it listens.
    pub listeners: Vec<Endpoint>,
    /// Levels of each feature it can run.
    pub features: BTreeMap<String, LevelRange>,
}

impl Command for RegisterController {
    type Reply = Result<(), Refusal>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let version = controller.image.features().metadata_version();
        if !version.has_controller_registration() {
            let message =
                "The current MetadataVersion is too old to support controller registrations.";
            return Err(Refusal::new(ErrorCode::UNSUPPORTED_VERSION, message));
        }
        let registered = RegisteredController {
            id: self.controller,
            incarnation_id: self.incarnation_id,
            zk_migration_ready: false,
            listeners: self.listeners,
            features: self.features,
        };
        draft.push(registered.to_record());
        Ok(())
    }
}

/// Removes the registration of a controller, which would otherwise hold back the upgrade of features. The voters do
/// not change, and a controller that still runs registers again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnregisterController(BrokerId);

impl UnregisterController {
    /// The command for the controller with this node id.
    #[must_use]
    pub const fn new(controller: BrokerId) -> Self {
        Self(controller)
    }
}

impl Command for UnregisterController {
    type Reply = Result<(), Refusal>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let (Self(id), image) = (self, &controller.image);
        if id == controller.config.node_id() {
            let message = "Controller cannot unregister itself while it is active.";
            return Err(Refusal::new(ErrorCode::INVALID_REQUEST, message));
        }
        if !image
            .features()
            .metadata_version()
            .has_controller_unregistration()
        {
            let message =
                "The current MetadataVersion is too old to support controller unregistration.";
            return Err(Refusal::new(ErrorCode::UNSUPPORTED_VERSION, message));
        }
        if image.cluster().controller(id).is_none() {
            let message = format!("Controller ID {id} is not currently registered.");
            return Err(Refusal::new(
                ErrorCode::CONTROLLER_ID_NOT_REGISTERED,
                message,
            ));
        }
        let record = MetadataRecord::UnregisterControllerRecord(UnregisterControllerRecord {
            controller_id: id.0,
            ..UnregisterControllerRecord::default()
        });
        draft.push(VersionedRecord::new(record, 0));
        Ok(())
    }
}

impl Controller {
    fn check_registration(&self, request: &RegisterBroker, draft: &Draft) -> Result<(), Refusal> {
        if request.cluster_id != self.config.cluster_id {
            let message = format!(
                "Expected cluster ID {}, but got cluster ID {}",
                self.config.cluster_id, request.cluster_id
            );
            return Err(Refusal::new(ErrorCode::INCONSISTENT_CLUSTER_ID, message));
        }
        if let Some(existing) = self.image.cluster().broker(request.broker) {
            let is_live = self
                .sessions
                .is_live(draft.mono(), request.broker, existing.epoch);
            if is_live && existing.incarnation_id != request.incarnation_id {
                let message = "Another broker is registered with that broker id. If the broker \
                    was recently restarted this should self-resolve once the heartbeat manager \
                    expires the broker's session.";
                return Err(Refusal::new(
                    ErrorCode::DUPLICATE_BROKER_REGISTRATION,
                    message,
                ));
            }
        }
        if self.image.features().metadata_version().has_directories() {
            self.check_directories(request)?;
        }
        self.check_features(request)
    }

    fn check_directories(&self, request: &RegisterBroker) -> Result<(), Refusal> {
        let invalid = |message: &str| Err(Refusal::new(ErrorCode::INVALID_REGISTRATION, message));
        let dirs = &request.log_dirs;
        if dirs.is_empty() {
            return invalid("No directories specified in request");
        }
        if dirs.iter().any(Uuid::is_reserved) {
            return invalid("Reserved directory ID in request");
        }
        if dirs.iter().collect::<BTreeSet<_>>().len() != dirs.len() {
            return invalid("Duplicate directory ID in request");
        }
        let others = self
            .image
            .cluster()
            .brokers()
            .filter(|broker| broker.id != request.broker);
        for broker in others {
            if let Some(dir) = dirs.iter().find(|dir| broker.log_dirs.contains(dir)) {
                let id = broker.id;
                return invalid(&format!(
                    "Broker {id} is already registered with directory {dir}"
                ));
            }
        }
        Ok(())
    }

    /// The broker must support the finalized level of every feature. It does not support features that it
    /// does not name.
    fn check_features(&self, request: &RegisterBroker) -> Result<(), Refusal> {
        if !request.features.contains_key(MetadataVersion::FEATURE) {
            let message = "Request features do not contain 'metadata.version'";
            return Err(Refusal::new(ErrorCode::INVALID_REGISTRATION, message));
        }
        let finalized = self.image.features();
        let named = request
            .features
            .iter()
            .filter(|(name, _)| *name != crate::state::KRAFT_VERSION);
        let named = named.map(|(name, range)| (name.as_str(), *range));
        let unnamed = finalized
            .iter()
            .filter(|(name, _)| !request.features.contains_key(*name))
            .map(|(name, _)| (name, LevelRange::new(0, 0)));
        for (name, range) in named.chain(unnamed) {
            let level = finalized.level(name);
            if level != 0 && !range.contains(level) {
                let LevelRange { min, max } = range;
                let message = format!(
                    "Unable to register because the broker does not support finalized version \
                     {level} of {name}. The broker wants a version between {min} and {max}, inclusive."
                );
                return Err(Refusal::new(ErrorCode::UNSUPPORTED_VERSION, message));
            }
        }
        Ok(())
    }

    /// Removes a restarted broker from every ISR, and from the eligible leader replicas of the partitions whose
    /// records it may have lost unnoticed. A broker without a `previous` registration may have lost all of them.
    fn remove_from_partitions(
        &self,
        request: &RegisterBroker,
        previous: Option<&Broker>,
        draft: &mut Draft,
    ) {
        let id = request.broker;
        let is_clean = previous.is_some_and(|it| it.epoch == request.previous_broker_epoch);
        let compares_logs =
            previous.is_some() && Consent::of(request.incarnation_id).compares_logs();
        let previous_dirs = previous.map_or(&[][..], |it| &it.log_dirs);
        let is_gone = |dir: &Uuid| !request.log_dirs.contains(dir);
        let is_any_gone = previous_dirs.iter().any(is_gone);
        let are_all_gone = previous_dirs.iter().all(is_gone);
        let wiped_dir = previous_dirs.first().filter(|_| are_all_gone);
        for (topic, index, partition) in self.image.topics().partitions() {
            if !partition.isr.contains(&id) && !partition.eligible_leader_replicas.contains(&id) {
                continue;
            }
            let dir = partition.directory_of(id);
            let known_dir = dir.filter(|dir| !dir.is_reserved());
            let may_be_gone = match &known_dir {
                Some(dir) => is_gone(dir),
                None => is_any_gone || dir == Some(Uuid::LOST_DIR),
            };
            let will_report = compares_logs && self.elects_by_reports(partition);
            let broker_change = if (is_clean || will_report) && !may_be_gone {
                BrokerChange::remove(id)
            } else {
                BrokerChange::unclean_shutdown(id)
            };
            let mut change = self.change_for(broker_change, topic, partition);
            if self.fails_with(draft.mono(), partition, id) {
                change.isr.clear();
            }
            if let (None, Some(wiped_dir)) = (known_dir, wiped_dir) {
                // A replica without a directory counts as online, and could be elected although it is empty.
                change.directories.insert(id, *wiped_dir);
            }
            draft.extend(self.change_record(topic, index, change, broker_change));
        }
    }
}
