//! Heartbeats of brokers: fencing, unfencing and controlled shutdown.
//!
//! ```text
//!            caught up with its registration, wants to serve
//!   fenced ---------------------------------------------------> unfenced
//!     ^  ^                                                      |     |
//!     |  |        session ran out, wants to be fenced           |     | wants to stop, leads
//!     |  +------------------------------------------------------+     v
//!     +------------------------------------------------- controlled shutdown
//!          leads nothing, and every active broker knows it
//! ```
//!
//! Spec: KIP-631 (heartbeats), KIP-841 (shutdown), KIP-858 (offline directories).

use std::time::Duration;

use ottla_protocol::metadata::{BrokerRegistrationChangeRecord, MetadataRecord};
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, Mono, Offset, Uuid};

use super::{Command, Controller, Draft, elections::BrokerChange};
use crate::{
    Refusal, VersionedRecord,
    image::{FENCE, IN_CONTROLLED_SHUTDOWN, UNFENCE},
    state::{Broker, Partition},
};

/// A heartbeat: the broker is alive, and reports its metadata offset, its log directories, and whether it
/// wants to be fenced or to stop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerHeartbeat {
    /// The broker.
    pub broker: BrokerId,
    /// Epoch of its registration.
    pub broker_epoch: BrokerEpoch,
    /// Offset of the last metadata record it has applied.
    pub metadata_offset: Offset,
    /// Whether it wants to be fenced.
    pub want_fence: bool,
    /// Whether it wants to stop.
    pub want_shut_down: bool,
    /// Log directories that failed.
    pub offline_log_dirs: Vec<Uuid>,
    /// Log directories that take no new partitions; `None` from brokers that do not say.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
}

/// The connection on which a broker sends its heartbeats has ended, or the broker cannot be reached. Its process
/// may have ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LostContact {
    /// The broker.
    pub broker: BrokerId,
    /// Epoch of its registration.
    pub broker_epoch: BrokerEpoch,
    /// The time at which contact was lost. A later heartbeat keeps the session alive.
    pub since: Mono,
    /// The session ends after this time unless there is another heartbeat.
    pub grace: Duration,
}

impl Command for LostContact {
    type Reply = ();

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let end = draft.mono() + self.grace;
        let broker = (self.broker, self.broker_epoch);
        controller.sessions.lose(broker, self.since, end);
    }
}

/// The answer to a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeartbeatReply {
    /// Whether the broker has applied its own registration.
    pub is_caught_up: bool,
    /// Whether it is fenced.
    pub is_fenced: bool,
    /// Whether it may stop now.
    pub should_shut_down: bool,
}

/// State of a broker, as in the diagram of this module.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BrokerState {
    Fenced,
    Unfenced,
    ControlledShutdown,
    ShutdownNow,
}

impl Command for BrokerHeartbeat {
    type Reply = Result<HeartbeatReply, Refusal>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        draft.allow_splitting();
        let id = self.broker;
        let Some(registered_at) = controller.registered_at.get(&id).copied() else {
            let message = format!("Receive a heartbeat from broker {id} before registration");
            return Err(Refusal::new(ErrorCode::STALE_BROKER_EPOCH, message));
        };
        let broker = controller
            .check_broker_epoch(id, self.broker_epoch)?
            .clone();
        controller.sessions.hear(draft.mono(), id, broker.epoch);
        let current = controller.broker_state(&broker);
        let next = controller.next_broker_state(current, &self, registered_at);
        if next != current {
            controller.change_broker_state(&broker, next, &self, draft);
        }
        let is_fenced = matches!(next, BrokerState::Fenced | BrokerState::ShutdownNow);
        controller
            .sessions
            .note_progress(id, self.metadata_offset, is_fenced);
        if next == BrokerState::ControlledShutdown {
            controller.sessions.begin_shutdown(id, draft.last_offset());
        }
        if next == BrokerState::ShutdownNow {
            // Its next process must not be refused as a duplicate.
            controller.sessions.forget(id);
        }
        controller.note_directories(&broker, &self, draft);
        Ok(HeartbeatReply {
            is_caught_up: self.metadata_offset >= registered_at,
            is_fenced,
            should_shut_down: next == BrokerState::ShutdownNow,
        })
    }
}

impl Controller {
    /// The registration of a broker, if it has this epoch.
    pub(super) fn check_broker_epoch(
        &self,
        id: BrokerId,
        epoch: BrokerEpoch,
    ) -> Result<&Broker, Refusal> {
        let stale = |message| Refusal::new(ErrorCode::STALE_BROKER_EPOCH, message);
        let broker = self.image.cluster().broker(id);
        let broker = broker
            .ok_or_else(|| stale(format!("No broker registration found for broker id {id}")))?;
        if broker.epoch == epoch {
            return Ok(broker);
        }
        let message = format!(
            "Expected broker epoch {}, but got broker epoch {epoch}",
            broker.epoch
        );
        Err(stale(message))
    }

    /// Fences a broker: removes it from every in-sync set, then marks it as fenced.
    pub(super) fn fence(&self, broker: &Broker, draft: &mut Draft) {
        let removal = BrokerChange::remove(broker.id);
        let partitions = self.image.topics().partitions();
        for (topic, index, partition) in partitions.filter(|(.., it)| it.isr.contains(&broker.id)) {
            let mut change = self.change_for(removal, topic, partition);
            if self.fails_with(draft.mono(), partition, broker.id) {
                change.isr.clear();
            }
            draft.extend(self.change_record(topic, index, change, removal));
        }
        let record = BrokerRegistrationChangeRecord {
            fenced: FENCE,
            ..change_of(broker)
        };
        draft.push(changed(record, 0));
    }

    fn broker_state(&self, broker: &Broker) -> BrokerState {
        if self.sessions.shutdown_offset(broker.id).is_some() {
            BrokerState::ControlledShutdown
        } else if broker.fenced {
            BrokerState::Fenced
        } else {
            BrokerState::Unfenced
        }
    }

    fn next_broker_state(
        &self,
        current: BrokerState,
        heartbeat: &BrokerHeartbeat,
        registered_at: Offset,
    ) -> BrokerState {
        match current {
            BrokerState::Fenced if heartbeat.want_shut_down => BrokerState::ShutdownNow,
            BrokerState::Fenced if heartbeat.want_fence => BrokerState::Fenced,
            BrokerState::Fenced if heartbeat.metadata_offset >= registered_at => {
                BrokerState::Unfenced
            }
            BrokerState::Fenced => BrokerState::Fenced,
            BrokerState::Unfenced if heartbeat.want_fence && heartbeat.want_shut_down => {
                BrokerState::ShutdownNow
            }
            BrokerState::Unfenced if heartbeat.want_fence => BrokerState::Fenced,
            BrokerState::Unfenced if heartbeat.want_shut_down => {
                if self.leads_any(heartbeat.broker) {
                    BrokerState::ControlledShutdown
                } else {
                    BrokerState::ShutdownNow
                }
            }
            BrokerState::Unfenced => BrokerState::Unfenced,
            BrokerState::ControlledShutdown | BrokerState::ShutdownNow => {
                self.shutdown_progress(heartbeat.broker)
            }
        }
    }

    /// A broker in controlled shutdown may stop once it leads no partition, and every active broker has
    /// applied the metadata which says so.
    fn shutdown_progress(&self, broker: BrokerId) -> BrokerState {
        let began = self
            .sessions
            .shutdown_offset(broker)
            .unwrap_or(Offset::NONE);
        let lowest = self.sessions.lowest_active_offset(&self.image);
        let is_known = lowest.is_none_or(|lowest| began <= lowest);
        if is_known && !self.leads_any(broker) {
            BrokerState::ShutdownNow
        } else {
            BrokerState::ControlledShutdown
        }
    }

    fn change_broker_state(
        &self,
        broker: &Broker,
        next: BrokerState,
        heartbeat: &BrokerHeartbeat,
        draft: &mut Draft,
    ) {
        match next {
            BrokerState::Fenced | BrokerState::ShutdownNow => self.fence(broker, draft),
            BrokerState::Unfenced => {
                let record = BrokerRegistrationChangeRecord {
                    fenced: UNFENCE,
                    ..change_of(broker)
                };
                draft.push(changed(record, 0));
                // `note_directories` handles the partitions in a directory that has just failed.
                let may_be_led = |p: &Partition| {
                    let dir = p.directory_of(broker.id);
                    p.leader.is_none()
                        && dir.is_none_or(|dir| !heartbeat.offline_log_dirs.contains(&dir))
                };
                self.change_partitions(BrokerChange::add(broker.id), may_be_led, draft);
            }
            BrokerState::ControlledShutdown => {
                if !broker.in_controlled_shutdown {
                    let record = BrokerRegistrationChangeRecord {
                        in_controlled_shutdown: IN_CONTROLLED_SHUTDOWN,
                        ..change_of(broker)
                    };
                    draft.push(changed(record, 1));
                }
                let in_sync = |p: &Partition| p.isr.contains(&broker.id);
                self.change_partitions(BrokerChange::remove(broker.id), in_sync, draft);
            }
        }
    }

    fn note_directories(&self, broker: &Broker, heartbeat: &BrokerHeartbeat, draft: &mut Draft) {
        let version = self.image.features().metadata_version();
        if version.has_directories() {
            let is_offline = |dir: &Uuid| heartbeat.offline_log_dirs.contains(dir);
            let (offline, online): (Vec<Uuid>, Vec<Uuid>) =
                broker.log_dirs.iter().copied().partition(is_offline);
            if !offline.is_empty() {
                let in_offline = |p: &Partition| {
                    p.directory_of(broker.id)
                        .is_some_and(|dir| offline.contains(&dir))
                };
                self.change_partitions(BrokerChange::remove(broker.id), in_offline, draft);
                let record = BrokerRegistrationChangeRecord {
                    log_dirs: online,
                    ..change_of(broker)
                };
                draft.push(changed(record, 2));
            }
        }
        let cordoned = heartbeat.cordoned_log_dirs.as_ref();
        if version.has_cordoned_directories()
            && cordoned.is_some()
            && cordoned != broker.cordoned_log_dirs.as_ref()
        {
            let record = BrokerRegistrationChangeRecord {
                cordoned_log_dirs: cordoned.cloned(),
                ..change_of(broker)
            };
            draft.push(changed(record, 3));
        }
    }
}

fn change_of(broker: &Broker) -> BrokerRegistrationChangeRecord<'static> {
    BrokerRegistrationChangeRecord {
        broker_id: broker.id.0,
        broker_epoch: broker.epoch.0,
        ..BrokerRegistrationChangeRecord::default()
    }
}

fn changed(record: BrokerRegistrationChangeRecord<'static>, version: i16) -> VersionedRecord {
    VersionedRecord::new(
        MetadataRecord::BrokerRegistrationChangeRecord(record),
        version,
    )
}
