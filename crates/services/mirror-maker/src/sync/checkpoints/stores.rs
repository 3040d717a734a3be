//! The contents of the offset syncs topic and of the checkpoints topic.

use std::collections::BTreeMap;

use ottla_client::{Admin, ErrorCode, Isolation, TopicPartition, relay::TailOptions};

use crate::{
    config::{Checkpoints, Location, OffsetSyncs},
    format::{Checkpoint, OffsetSync},
    sync::{
        Shared,
        internal::{self, Kind},
        log::Reader,
        translate::{Latest, Pair, Syncs},
    },
};

/// The offset syncs of all source partitions.
pub(super) struct SyncStore<'a> {
    settings: &'a OffsetSyncs,
    admin: &'a Admin,
    reader: Reader,
    topics: BTreeMap<String, BTreeMap<i32, Syncs>>,
    none: Syncs,
}

impl<'a> SyncStore<'a> {
    pub(super) fn new(shared: &'a Shared, settings: &'a OffsetSyncs) -> Self {
        let flow = &shared.context.flow;
        let admin = match settings.location {
            Location::Source => &shared.source,
            Location::Target => &shared.target,
        };
        let side = flow.side(settings.location);
        let options = TailOptions {
            end: Isolation::ReadCommitted,
            ..TailOptions::default()
        };
        Self {
            settings,
            admin,
            reader: Reader::new(flow, side, &settings.topic.name, options),
            topics: BTreeMap::new(),
            none: Syncs::default(),
        }
    }

    pub(super) async fn catch_up(&mut self) -> Result<(), String> {
        let topic = &self.settings.topic;
        let ensured = internal::ensure(self.admin, topic, Kind::OffsetSyncs).await;
        ensured.map_err(|error| error.to_string())?;
        let read = self.reader.read_to_end(|key, value, remote_id| {
            let sync = OffsetSync::decode(key, value)?;
            let partitions = self.topics.entry(sync.topic.to_owned()).or_default();
            let pair = Pair {
                upstream: sync.upstream,
                downstream: sync.downstream,
            };
            partitions
                .entry(sync.partition)
                .or_default()
                .add(pair, remote_id);
            Ok(())
        });
        let read = read.await;
        read.map_err(|error| format!("The topic {} cannot be read: {error}", topic.name))
    }

    pub(super) fn of(&self, partition: &TopicPartition) -> &Syncs {
        let partitions = self.topics.get(&*partition.topic);
        let syncs = partitions.and_then(|it| it.get(&partition.partition.0));
        syncs.unwrap_or(&self.none)
    }
}

/// The latest checkpoint of each group and remote partition, whichever process has written it.
pub(super) struct CheckpointStore<'a> {
    shared: &'a Shared,
    settings: &'a Checkpoints,
    /// `None` once the topic has proved unreadable for this principal.
    reader: Option<Reader>,
    groups: BTreeMap<String, BTreeMap<TopicPartition, Latest>>,
}

impl<'a> CheckpointStore<'a> {
    pub(super) fn new(shared: &'a Shared, settings: &'a Checkpoints) -> Self {
        let flow = &shared.context.flow;
        let topic = &settings.topic.name;
        Self {
            shared,
            settings,
            // Apache's `RemoteClusterUtils` also sees uncommitted records.
            reader: Some(Reader::new(
                flow,
                &flow.target,
                topic,
                TailOptions::default(),
            )),
            groups: BTreeMap::new(),
        }
    }

    pub(super) async fn catch_up(&mut self) -> Result<(), String> {
        let Some(reader) = &mut self.reader else {
            return Ok(());
        };
        let read = reader.read_to_end(|key, value, remote_id| {
            let checkpoint = Checkpoint::decode(key, value)?;
            let pair = Pair {
                upstream: checkpoint.upstream,
                downstream: checkpoint.downstream,
            };
            let stored = Latest::stored(pair, remote_id);
            if self.settings.groups.accepts(checkpoint.group) {
                let partitions = self.groups.entry(checkpoint.group.to_owned()).or_default();
                let partition = TopicPartition::new(checkpoint.topic, checkpoint.partition);
                let latest = partitions.entry(partition).or_insert(stored);
                if !latest.has_record_of(&stored) {
                    *latest = stored;
                }
            }
            Ok(())
        });
        let (flow, topic) = (&self.shared.context.flow, &self.settings.topic.name);
        match read.await {
            // MirrorMaker 2 also works without this permission.
            Err(error) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                tracing::warn!(
                    "[{flow}] The topic {topic} cannot be read, so checkpoints may go back after a restart: {error}"
                );
                self.reader = None;
                Ok(())
            }
            read => read.map_err(|error| format!("The topic {topic} cannot be read: {error}")),
        }
    }

    pub(super) fn get(&self, group: &str, partition: &TopicPartition) -> Option<Latest> {
        self.groups.get(group)?.get(partition).copied()
    }

    pub(super) fn set(&mut self, group: &str, partition: &TopicPartition, latest: Latest) {
        let partitions = self.groups.entry(group.to_owned()).or_default();
        partitions.insert(partition.clone(), latest);
    }
}
