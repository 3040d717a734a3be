//! Builds a snapshot from the metadata and from the readings that `ottla top` also uses.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use axum::http::StatusCode;
use ottla_advisor::{
    health::{Health, PartitionState},
    overview::readings_of,
};
use ottla_client::{
    Admin, ClusterMetadata,
    admin::{
        groups::{GroupLag, GroupListing},
        partitions::LogDir,
    },
};
use ottla_types::system_topics::SystemTopic;
use tokio::time::{Instant, timeout};

use super::{Broker, Directory, Group, Position, Reader, Snapshot, Topic, total};
use crate::{
    error::{Error, Result},
    lag::Lag,
    mirrors::Peers,
    time_lag::Backlog,
    verdicts::{missing_groups, partition_state},
};

/// The longest wait for the owners of topics and the marks of drained brokers, which a frozen broker can cause.
const OWNER_PATIENCE: Duration = Duration::from_secs(2);

impl Snapshot {
    /// Fails only if there is no metadata. Other errors leave values unknown.
    pub(crate) async fn take(admin: &Admin, health: &Health) -> Result<Self> {
        let began = Instant::now();
        let metadata = admin.describe_all_partitions().await?;
        let names = Vec::from_iter(metadata.topics.keys().map(|it| &**it));
        let (owners, drained, readings, missing) = tokio::join!(
            timeout(OWNER_PATIENCE, admin.system_topics(&names)),
            timeout(OWNER_PATIENCE, admin.drained_brokers()),
            readings_of(admin, &metadata, health),
            missing_groups(admin, health)
        );
        let mut snapshot = Self::of(began, &metadata, health);
        // An unknown owner only affects the lists. The page of unused topics asks again, and shows the error.
        for (topic, owner) in snapshot.topics.values_mut().zip(owners.unwrap_or_default()) {
            topic.is_internal |= matches!(owner, Ok(Some(_)));
        }
        // A visitor who may not read the marks sees a drained broker as running, which it is.
        for id in drained.into_iter().flatten().flatten() {
            snapshot
                .brokers
                .entry(id)
                .and_modify(|it| it.is_drained = true);
        }
        for (partition, offset) in readings.offsets {
            let topic = snapshot.topics.get_mut(&partition.topic);
            if let Some(position) =
                topic.and_then(|it| it.positions.get_mut(&partition.partition.0))
            {
                position.offset = offset.ok().flatten().map(|it| it.offset);
            }
        }
        for (id, described) in readings.directories {
            let add = |all: Vec<LogDir>| {
                all.into_iter()
                    .map(|it| snapshot.add_directory(id, it))
                    .collect()
            };
            let directories = described.map(add).map_err(Error::from);
            snapshot.broker(id).directories = directories;
        }
        for topic in snapshot.topics.values_mut() {
            let is_known = |id| {
                snapshot
                    .brokers
                    .get(id)
                    .is_some_and(|it| it.directories.is_ok())
            };
            topic.is_size_partial = !topic.hosts.iter().all(is_known);
        }
        let unlisted = readings
            .missing_groups
            .map(|it| Error::new(StatusCode::BAD_GATEWAY, it));
        snapshot.group_error = missing.or(unlisted);
        match readings.groups {
            Ok((mut listed, mut lags)) => {
                listed.sort_by(|left, right| left.id.cmp(&right.id));
                for listing in listed {
                    match lags.remove(&listing.id).transpose() {
                        Ok(Some(lag)) => snapshot.add_group(listing, &lag),
                        Ok(None) => {}
                        Err(error) => snapshot.note_group_error(error.into()),
                    }
                }
            }
            Err(error) => snapshot.note_group_error(error.into()),
        }
        Ok(snapshot)
    }

    fn of(began: Instant, metadata: &ClusterMetadata, health: &Health) -> Self {
        let mut snapshot = Self {
            began,
            cluster_id: metadata.cluster_id.clone(),
            brokers: BTreeMap::new(),
            topics: BTreeMap::new(),
            groups: Vec::new(),
            group_error: None,
            rates: None,
        };
        for (id, state) in &health.brokers {
            let broker = snapshot.broker(*id);
            (broker.state, broker.node) = (Some(*state), health.registration(*id).cloned());
        }
        for (id, node) in &metadata.brokers {
            snapshot.broker(*id).node = Some(node.clone());
        }
        let peers = Peers::of(metadata.topics.keys().map(|it| &**it));
        for (name, described) in &metadata.topics {
            // A partition that is being reassigned has additional replicas.
            let replicas = described.partitions.iter().map(|it| it.replicas.len());
            let mut topic = Topic {
                id: described.id,
                is_internal: described.is_internal
                    || SystemTopic::named(name).is_some()
                    || peers.is_bookkeeping(name),
                replication_factor: replicas.min().unwrap_or(0),
                under_replicated: 0,
                offline: 0,
                size: None,
                hosts: BTreeSet::new(),
                is_size_partial: false,
                readers: Vec::new(),
                rates: None,
                positions: BTreeMap::new(),
            };
            for partition in &described.partitions {
                let leader = partition.leader;
                let state = partition_state(health, partition);
                topic.offline += usize::from(state == PartitionState::Offline);
                topic.under_replicated += usize::from(state == PartitionState::UnderReplicated);
                topic.hosts.extend(&partition.replicas);
                topic.positions.insert(
                    partition.index,
                    Position {
                        leader,
                        offset: None,
                        bytes: None,
                    },
                );
                for (rank, id) in partition.replicas.iter().enumerate() {
                    let broker = snapshot.broker(*id);
                    broker.replicas += 1;
                    broker.leaders += usize::from(*id == leader);
                    broker.preferred += usize::from(rank == 0);
                    broker.out_of_sync += usize::from(!partition.isr.contains(id));
                }
            }
            snapshot.topics.insert(Arc::clone(name), topic);
        }
        snapshot
    }

    fn broker(&mut self, id: i32) -> &mut Broker {
        self.brokers.entry(id).or_insert_with(|| Broker {
            id,
            node: None,
            state: None,
            is_drained: false,
            replicas: 0,
            leaders: 0,
            preferred: 0,
            out_of_sync: 0,
            directories: Err(Error::new(
                StatusCode::BAD_GATEWAY,
                format!("Broker {id} has not described them."),
            )),
        })
    }

    /// Adds the sizes of the replicas in `directory` to their topics.
    fn add_directory(&mut self, broker: i32, directory: LogDir) -> Directory {
        for replica in &directory.replicas {
            let Some(topic) = self.topics.get_mut(&replica.partition.topic) else {
                continue;
            };
            topic.size = total([topic.size, Some(replica.size)]);
            let position = topic.positions.get_mut(&replica.partition.partition.0);
            if let Some(position) = position.filter(|it| it.leader == broker && !replica.is_future)
            {
                position.bytes = Some(replica.size);
            }
        }
        Directory {
            hangs: directory.hangs(),
            path: directory.path,
            error: directory.error.map(|it| it.to_string()),
            is_cordoned: directory.is_cordoned,
            replicas: directory.replicas.len(),
            size: total(directory.replicas.iter().map(|it| Some(it.size))).unwrap_or(0),
            total: directory.total_bytes,
            usable: directory.usable_bytes,
        }
    }

    fn add_group(&mut self, listing: GroupListing, lag: &GroupLag) {
        let is_mirror = lag.is_mirror();
        let mut lags: BTreeMap<&Arc<str>, Lag> = BTreeMap::new();
        for (partition, position) in &lag.partitions {
            let sum = lags.entry(&partition.topic).or_default();
            if !is_mirror {
                *sum = sum.plus(Lag::of_partition(position));
            }
        }
        let mut topics = Vec::new();
        for (name, lag) in lags {
            if let Some(topic) = self.topics.get_mut(name) {
                topic.readers.push(Reader {
                    group: self.groups.len(),
                    lag,
                });
                topics.push(Arc::clone(name));
            }
        }
        self.groups.push(Group {
            listing,
            members: lag.group.members.len(),
            lag: Lag::of_group(lag),
            backlog: Backlog::of(&lag.partitions),
            is_mirror,
            topics,
        });
    }

    fn note_group_error(&mut self, error: Error) {
        // A group may be deleted between two requests.
        // Pages tolerate a lack of rights, so that error must not hide another.
        if error.status != StatusCode::NOT_FOUND
            && self.group_error.as_ref().is_none_or(Error::is_forbidden)
        {
            self.group_error = Some(error);
        }
    }
}
