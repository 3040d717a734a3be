//! Writes checkpoints: the offsets of the source's groups, translated for the target.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_client::{
    Admin, ClientError, ErrorCode, Isolation, TopicPartition,
    admin::{
        OffsetQuery,
        groups::{CommittedOffset, GroupFilter},
    },
};
use tokio::sync::watch;

use self::stores::{CheckpointStore, SyncStore};
use super::{
    MirroredTopics, Shared,
    failures::{Errors, Failures},
    group_offsets::{Offsets, TopicIds, topic_ids},
    internal::{self, Kind},
    log::Writer,
    schedule::Schedule,
    translate::Bounds,
};
use crate::{
    config::Checkpoints,
    format::{Checkpoint, RemoteId},
};

mod stores;

/// The number of groups whose offsets on the source are in memory at a time.
const GROUPS_PER_STEP: usize = 1000;

/// Writes a round of checkpoints in each interval, and publishes the offsets of the last round in `translated`.
pub(super) async fn run(shared: &Shared, translated: watch::Sender<Arc<Offsets>>) {
    let Shared { context, .. } = shared;
    let flow = &context.flow;
    let (Some(settings), Some(syncs)) = (&flow.checkpoints, &flow.offset_syncs) else {
        return;
    };
    let mut retry = context.retry("Writing checkpoints");
    let mut failures = Failures::new(&context.status, "Translating the offsets of the group");
    let mut schedule = Schedule::new(Some(settings.interval));
    let mut job = Job {
        shared,
        settings,
        syncs: SyncStore::new(shared, syncs),
        written: CheckpointStore::new(shared, settings),
        writer: None,
        groups: Vec::new(),
        refresh: Schedule::new(settings.refresh_groups),
    };
    loop {
        schedule.start_interval();
        match job.round().await {
            Ok(round) => {
                retry.succeeded();
                failures.set(&round.errors);
                translated.send_replace(Arc::new(round.offsets));
                schedule.next_round().await;
            }
            Err(error) => retry.failed(&error).await,
        }
    }
}

struct Job<'a> {
    shared: &'a Shared,
    settings: &'a Checkpoints,
    syncs: SyncStore<'a>,
    written: CheckpointStore<'a>,
    writer: Option<Writer<'a>>,
    groups: Vec<String>,
    refresh: Schedule,
}

/// The results of a round, by group.
#[derive(Default)]
struct Round {
    offsets: Offsets,
    errors: Errors,
}

/// An offset that a group has committed for a mirrored partition.
struct Position<'a> {
    group: &'a str,
    source: TopicPartition,
    remote: TopicPartition,
    committed: CommittedOffset,
}

impl Job<'_> {
    async fn round(&mut self) -> Result<Round, String> {
        let shared = self.shared;
        let topic = &self.settings.topic;
        let ensured = internal::ensure(&shared.target, topic, Kind::Checkpoints).await;
        ensured.map_err(|error| error.to_string())?;
        let mirrored = shared.mirrored().await;
        self.refresh_groups().await?;
        let mut round = Round::default();
        if self.groups.is_empty() {
            return Ok(round);
        }
        let remotes: Vec<_> = mirrored.values().map(|it| Arc::clone(&it.remote)).collect();
        round.offsets.topic_ids = topic_ids(shared, &remotes).await?;
        self.written.catch_up().await?;
        self.syncs.catch_up().await?;
        for groups in self.groups.clone().chunks(GROUPS_PER_STEP) {
            let positions = positions(shared, &mirrored, groups, &mut round.errors).await;
            if let Err(error) = self.write(positions, &mut round).await {
                // It is unknown which of the checkpoints were written.
                self.written = CheckpointStore::new(shared, self.settings);
                self.writer = None;
                return Err(format!("{}: {error}", topic.name));
            }
        }
        Ok(round)
    }

    async fn refresh_groups(&mut self) -> Result<(), String> {
        if !self.refresh.is_due() {
            return Ok(());
        }
        let Shared {
            context, source, ..
        } = self.shared;
        let listed = source.list_groups(&GroupFilter::consumers()).await;
        let alias = &context.flow.source.name;
        let listed =
            listed.map_err(|it| format!("The groups of {alias} cannot be listed: {it}"))?;
        let is_ours = |id: &String| {
            let mut flows = context.enabled_flows.iter();
            flows.any(|it| it.target.name == *alias && it.worker.group_id == *id)
        };
        let ids = listed.into_iter().map(|it| it.id).filter(|id| !is_ours(id));
        self.groups = ids.filter(|id| self.settings.groups.accepts(id)).collect();
        self.refresh.start_interval();
        Ok(())
    }

    /// Translates `positions`, and writes the checkpoints that have changed.
    async fn write(
        &mut self,
        positions: Vec<Position<'_>>,
        round: &mut Round,
    ) -> Result<(), ClientError> {
        let Shared { context, .. } = self.shared;
        let limits = Limits::look_up(self.shared, &positions).await;
        let mut records = Vec::new();
        for position in positions {
            let Position { group, remote, .. } = &position;
            let bounds = match limits.of(&position, &round.offsets.topic_ids) {
                Ok(bounds) => bounds,
                Err(error) => {
                    round.errors.insert(Arc::from(*group), error);
                    continue;
                }
            };
            let before = self.written.get(group, remote);
            let syncs = self.syncs.of(&position.source);
            let Some(latest) = syncs.checkpoint(before, position.committed.offset, &bounds) else {
                continue;
            };
            if !before.is_some_and(|it| it.has_record_of(&latest)) {
                let checkpoint = Checkpoint {
                    group,
                    topic: &remote.topic,
                    partition: remote.partition.0,
                    upstream: latest.pair.upstream,
                    downstream: latest.pair.downstream,
                    metadata: &position.committed.metadata,
                };
                match checkpoint.encode() {
                    Ok(record) => records.push((record, bounds.remote_id)),
                    Err(error) => {
                        round.errors.insert(Arc::from(*group), error.to_string());
                        continue;
                    }
                }
            }
            self.written.set(group, remote, latest);
            if self.settings.sync_group_offsets.is_some() {
                let mut offset = CommittedOffset::new(latest.pair.downstream);
                offset.metadata.clone_from(&position.committed.metadata);
                let offsets = round.offsets.groups.entry((*group).to_owned()).or_default();
                offsets.insert(position.remote, offset);
            }
        }
        if !records.is_empty() {
            let new = || Writer::new(&context.flow, &self.settings.topic.name);
            self.writer
                .get_or_insert_with(new)
                .write(&records, None)
                .await?;
            let count = records.len() as u64;
            context.status.count(|it| it.checkpoints += count);
        }
        Ok(())
    }
}

/// The offsets of `groups` for the partitions that are mirrored.
async fn positions<'a>(
    shared: &Shared,
    mirrored: &MirroredTopics,
    groups: &'a [String],
    errors: &mut Errors,
) -> Vec<Position<'a>> {
    let filter = &shared.context.flow.topics.filter;
    let mut results = shared.source.group_offsets(groups).await;
    let mut positions = Vec::new();
    for group in groups {
        let offsets = match results.remove(group) {
            Some(Ok(offsets)) => offsets,
            Some(Err(error)) if error.code() != Some(ErrorCode::GROUP_ID_NOT_FOUND) => {
                errors.insert(group.as_str().into(), error.to_string());
                continue;
            }
            // The group was deleted after it was listed.
            Some(Err(_)) | None => continue,
        };
        for (source, committed) in offsets {
            // Heartbeats are mirrored even if the filter does not select them, but then get no checkpoints.
            if let Some(topic) = mirrored.get(&source.topic)
                && source.partition.0 < topic.partitions
                && filter.accepts(&source.topic)
                && !shared
                    .context
                    .replaced_sources
                    .lock()
                    .contains(&source.topic)
            {
                positions.push(Position {
                    group,
                    remote: TopicPartition::new(Arc::clone(&topic.remote), source.partition.0),
                    source,
                    committed,
                });
            }
        }
    }
    positions
}

type Found = BTreeMap<TopicPartition, Result<i64, ClientError>>;

/// The first and last offsets of partitions.
struct Limits {
    source_ends: Found,
    target_starts: Found,
    target_ends: Found,
}

impl Limits {
    async fn look_up(shared: &Shared, positions: &[Position<'_>]) -> Self {
        let sources = positions.iter().map(|it| &it.source).collect();
        let remotes = positions.iter().map(|it| &it.remote).collect();
        let (source_ends, target_starts, target_ends) = tokio::join!(
            offsets(&shared.source, &sources, OffsetQuery::Latest),
            offsets(&shared.target, &remotes, OffsetQuery::Earliest),
            offsets(&shared.target, &remotes, OffsetQuery::Latest),
        );
        Self {
            source_ends,
            target_starts,
            target_ends,
        }
    }

    fn of(&self, position: &Position<'_>, ids: &TopicIds) -> Result<Bounds, String> {
        let get = |found: &Found, partition: &TopicPartition| match found.get(partition) {
            Some(Ok(offset)) => Ok(*offset),
            Some(Err(error)) => Err(format!("{partition}: {error}")),
            None => Err(format!("{partition}: The leader has reported no offset.")),
        };
        let start = get(&self.target_starts, &position.remote)?;
        let topic = &position.remote.topic;
        let id = ids.get(topic);
        let id = id.ok_or_else(|| {
            format!("{topic}: The topic is missing on the target, or cannot be described.")
        })?;
        Ok(Bounds {
            remote_id: RemoteId(*id),
            source_end: get(&self.source_ends, &position.source)?,
            target: start..=get(&self.target_ends, &position.remote)?,
        })
    }
}

async fn offsets(
    admin: &Admin,
    partitions: &BTreeSet<&TopicPartition>,
    query: OffsetQuery,
) -> Found {
    let queries: Vec<_> = partitions.iter().map(|it| ((*it).clone(), query)).collect();
    let results = admin.partition_offsets(&queries, Isolation::ReadUncommitted);
    let found = results.await.into_iter().filter_map(|(partition, result)| {
        Some((partition, result.transpose()?.map(|listed| listed.offset)))
    });
    found.collect()
}
