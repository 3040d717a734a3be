//! The share coordinators: the state machine of `ottla_shares` that keeps the state of share partitions.

use std::{sync::Arc, time::Duration};

use arc_swap::ArcSwap;
use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_protocol::{RecordError, share::ShareKey};
use ottla_shares::{Call, Coordinator, CoordinatorConfig, Output, Reply, Request, WriteId};
use ottla_types::{ErrorCode, Mono, Now, Offset, RequestToken, Saturate, TopicId};

use super::{CoordinatorPlace, Loaded, Machine, MachineOutput, Unreadable};
use crate::{partitions::InternalRecords, topics::SHARE_STATE_TOPIC};

/// The share coordinator for one partition of `__share_group_state`.
#[derive(Debug)]
pub(crate) struct Shares {
    coordinator: Coordinator,
    image: Arc<ArcSwap<Image>>,
}

/// The settings of the share coordinators.
#[derive(Debug)]
pub(crate) struct ShareSettings {
    config: CoordinatorConfig,
    /// The published metadata image.
    image: Arc<ArcSwap<Image>>,
}

impl ShareSettings {
    pub(crate) fn new(config: &BrokerConfig, image: Arc<ArcSwap<Image>>) -> Self {
        let millis = |ms: i32| Duration::from_millis(ms.saturate());
        let shares = &config.shares;
        Self {
            config: CoordinatorConfig {
                updates_per_snapshot: shares.updates_per_snapshot.saturate(),
                idle_snapshot_interval: millis(shares.idle_snapshot_interval_ms),
                prune_interval: millis(shares.prune_interval_ms),
                write_timeout: millis(shares.write_timeout_ms),
            },
            image,
        }
    }
}

impl Machine for Shares {
    const TOPIC: &'static str = SHARE_STATE_TOPIC;
    const NAME: &'static str = "share coordinators";

    type Settings = ShareSettings;
    type Request = Request;
    type Reply = Reply;
    /// These topics were deleted, and so is the state of their share partitions.
    type Event = Arc<[TopicId]>;
    type Write = WriteId;
    type Summary = ();

    fn new(settings: &ShareSettings, _: CoordinatorPlace, _: u64) -> Self {
        Self {
            coordinator: Coordinator::new(settings.config.clone()),
            image: Arc::clone(&settings.image),
        }
    }

    fn load(&mut self, loaded: &Loaded<'_>) -> Result<(), Unreadable> {
        if let Loaded::Record {
            key, value, offset, ..
        } = *loaded
        {
            self.coordinator.load(offset, key, value)?;
        }
        Ok(())
    }

    fn is_unknown_type(key: &[u8]) -> bool {
        matches!(ShareKey::decode(key), Err(RecordError::UnknownType(_)))
    }

    fn is_read(request: &Request) -> bool {
        matches!(request, Request::Summary { .. })
    }

    fn loaded(&mut self, now: Now) {
        self.coordinator.loaded(now);
    }

    fn handle(&mut self, now: Now, token: RequestToken, request: Request) {
        let key = request.key();
        let image = self.image.load();
        let topic = image.topics().by_id(key.topic_id);
        let call = Call {
            token,
            partition_exists: topic.is_some_and(|it| it.partition(key.partition).is_some()),
        };
        self.coordinator.handle(now, call, &request);
    }

    fn on_event(&mut self, now: Now, deleted: Arc<[TopicId]>) {
        self.coordinator.topics_deleted(now, &deleted);
    }

    fn appended(&mut self, write: &WriteId, first: Offset) {
        self.coordinator.appended(*write, first);
    }

    fn committed(&mut self, now: Now, write: WriteId) {
        self.coordinator.committed(now, write);
    }

    fn failed(&mut self, now: Now, write: WriteId, code: ErrorCode) {
        self.coordinator.failed(now, write, code);
    }

    fn tick(&mut self, now: Now) {
        self.coordinator.tick(now);
    }

    fn next_deadline(&self) -> Option<Mono> {
        self.coordinator.next_deadline()
    }

    fn poll_output(&mut self) -> Option<MachineOutput<Self>> {
        Some(match self.coordinator.poll_output()? {
            Output::Append { write, records } => {
                let records = InternalRecords {
                    records,
                    transaction: None,
                };
                MachineOutput::Append(write, records)
            }
            Output::Reply { token, reply } => MachineOutput::Reply(token, reply),
            Output::DeleteRecords { before } => MachineOutput::DeleteRecords(before),
        })
    }

    fn unload(&mut self) {
        self.coordinator.unload();
    }
}
