//! The state of a cluster at one moment.

use std::{collections::BTreeMap, fmt::Display, ops::Range, sync::Arc};

use futures_util::future::{join_all, join3, join4};
use ottla_advisor::health::Health;
use ottla_client::{
    Admin, ClientError, ClusterMetadata, ErrorCode, TopicPartition,
    admin::groups::{GroupKind, GroupLag, GroupStatus, PartitionLag, Waiting},
};
use tokio::time::timeout;

use super::{
    BROKER_TIMEOUT,
    brokers::{Broker, EARLIEST, LATEST},
    groups::{self, Group},
};

/// The topics, brokers and groups of a cluster.
#[derive(Debug, Default)]
pub(super) struct Snapshot {
    pub(super) metadata: ClusterMetadata,
    /// The brokers that have answered.
    pub(super) brokers: BTreeMap<i32, Broker>,
    /// The offsets of each topic, in the order of its partitions in `metadata`.
    pub(super) logs: BTreeMap<Arc<str>, Vec<Log>>,
    /// The bytes of the replicas, by broker and topic.
    pub(super) sizes: BTreeMap<i32, BTreeMap<String, i64>>,
    pub(super) cleanup_policies: BTreeMap<String, String>,
    pub(super) groups: Vec<Group>,
    /// The judgement of each of `groups`.
    pub(super) judgements: Vec<Arc<Judgement>>,
    pub(super) controller: Option<i32>,
    pub(super) metadata_version: Option<i16>,
    /// When the high watermarks were read, in milliseconds since 1970.
    pub(super) time: i64,
    pub(super) errors: Errors,
}

/// The status of a group, and the offsets at which nothing waits for it. It is reused for a minute.
#[derive(Debug)]
pub(super) struct Judgement {
    pub(super) status: GroupStatus,
    /// Ranges from a committed offset to the first waiting record, or to the end that the log had.
    gaps: BTreeMap<TopicPartition, Range<i64>>,
}

impl Judgement {
    /// The offset from which records may wait for a group that has committed `offset`.
    pub(super) fn first_waiting(&self, partition: &TopicPartition, offset: i64) -> i64 {
        let gap = self.gaps.get(partition).filter(|it| it.contains(&offset));
        gap.map_or(offset, |it| it.end)
    }
}

/// The offsets of a partition, if its leader has answered.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Log {
    pub(super) start: Option<i64>,
    pub(super) end: Option<i64>,
}

/// The failures that have left parts of a snapshot unknown.
#[derive(Debug, Default)]
pub(super) struct Errors {
    pub(super) count: usize,
    pub(super) first: Option<String>,
}

impl Errors {
    pub(super) fn note<T>(
        &mut self,
        of: impl Display,
        result: Result<T, ClientError>,
    ) -> Option<T> {
        if let Err(error) = &result {
            self.count += 1;
            self.first.get_or_insert_with(|| format!("{of}: {error}"));
        }
        result.ok()
    }
}

impl Snapshot {
    /// Reads the groups before the high watermarks, so that no commit is ahead of its partition's end.
    pub(super) async fn take(admin: &Admin, health: &Health) -> Result<Self, ClientError> {
        let mut snapshot = Self {
            metadata: admin.describe_all_partitions().await?,
            ..Self::default()
        };
        let topics = &mut snapshot.metadata.topics;
        topics.retain(|_, topic| !topic.partitions.is_empty());
        let listed = snapshot.list_groups(admin).await;
        snapshot.describe_groups(admin, &listed).await;
        snapshot.read_logs(admin, health).await;
        Ok(snapshot)
    }

    /// Sets the judgements. Only the groups that are not in `known` are judged, and added to it.
    pub(super) async fn judge_groups(
        &mut self,
        admin: &Admin,
        known: &mut BTreeMap<String, Arc<Judgement>>,
    ) {
        let new = self
            .groups
            .iter()
            .filter(|it| !known.contains_key(&it.description.id));
        let lags = Vec::from_iter(new.map(|it| self.lag_of(it)));
        let verdicts = timeout(BROKER_TIMEOUT, admin.judge_groups(&lags)).await;
        let verdicts = verdicts.map_err(|_| ClientError::Timeout("The request timed out.".into()));
        let verdicts = self.errors.note("the statuses of the groups", verdicts);
        for (lag, verdict) in lags.into_iter().zip(verdicts.unwrap_or_default()) {
            let gaps = verdict.waiting.into_iter().filter_map(|(id, waiting)| {
                let position = lag.partitions.get(&id)?;
                let next = match waiting {
                    Waiting::Record(offset) => offset,
                    Waiting::Nothing => position.end?,
                    Waiting::Unsubscribed | Waiting::MaybeUnsubscribed => i64::MAX,
                    _ => return None,
                };
                Some((id, position.committed?..next)).filter(|it| !it.1.is_empty())
            });
            let judgement = Judgement {
                status: verdict.status,
                gaps: gaps.collect(),
            };
            known.insert(lag.group.id, Arc::new(judgement));
        }
        let unknown = Arc::new(Judgement {
            status: GroupStatus::Unknown,
            gaps: BTreeMap::new(),
        });
        let ids = self.groups.iter().map(|it| &it.description.id);
        self.judgements = ids
            .map(|id| Arc::clone(known.get(id).unwrap_or(&unknown)))
            .collect();
    }

    /// The same partitions as in [`Admin::group_lags`], from the offsets that were read already.
    fn lag_of(&self, group: &Group) -> GroupLag {
        let assigned = group
            .description
            .members
            .iter()
            .flat_map(|it| &it.assignment);
        let mut partitions =
            BTreeMap::from_iter(assigned.map(|it| (it.clone(), PartitionLag::default())));
        for offsets in group
            .offsets
            .chunk_by(|a, b| a.partition.topic == b.partition.topic)
        {
            let topic = &offsets[0].partition.topic;
            for index in (0..).take(self.logs.get(topic).map_or(0, Vec::len)) {
                partitions
                    .entry(TopicPartition::new(Arc::clone(topic), index))
                    .or_default();
            }
            for it in offsets {
                let position = partitions.entry(it.partition.clone()).or_default();
                (position.committed, position.lag) = (Some(it.offset), it.lag);
            }
        }
        for (id, position) in &mut partitions {
            let index = usize::try_from(id.partition.0).ok();
            position.end = index.and_then(|it| self.logs.get(&id.topic)?.get(it)?.end);
            position.lag = position
                .lag
                .or_else(|| Some(position.end? - position.committed?));
        }
        GroupLag::new(group.description.clone(), partitions)
    }

    /// Lists the groups, and thereby finds the brokers that answer.
    async fn list_groups(&mut self, admin: &Admin) -> BTreeMap<GroupKind, Vec<String>> {
        let ask = async |id: i32| {
            let broker = Broker::connect(admin, id).await?;
            match broker.groups().await {
                Err(error) if error.code().is_none() => Err(error),
                groups => Ok((broker, groups)),
            }
        };
        let ids: Vec<i32> = self.metadata.brokers.keys().copied().collect();
        let answers = join_all(ids.iter().copied().map(ask)).await;
        // A group is listed twice while its coordinator moves.
        let mut kinds = BTreeMap::new();
        for (id, answer) in ids.into_iter().zip(answers) {
            if let Some((broker, groups)) = self.errors.note(format_args!("broker {id}"), answer) {
                self.brokers.insert(id, broker);
                let groups = self
                    .errors
                    .note(format_args!("the groups of broker {id}"), groups);
                kinds.extend(groups.into_iter().flatten().map(|(kind, id)| (id, kind)));
            }
        }
        let mut listed = BTreeMap::<_, Vec<_>>::new();
        for (id, kind) in kinds {
            listed.entry(kind).or_default().push(id);
        }
        listed
    }

    async fn describe_groups(&mut self, admin: &Admin, listed: &BTreeMap<GroupKind, Vec<String>>) {
        let mut requests = Vec::new();
        for (kind, ids) in listed {
            requests.push(groups::describe(admin, *kind, ids));
        }
        for group in join_all(requests).await.into_iter().flatten() {
            let code = group.as_ref().err().and_then(ClientError::code);
            // Otherwise it was deleted after it had been listed.
            if code != Some(ErrorCode::GROUP_ID_NOT_FOUND) {
                self.groups.extend(self.errors.note("a group", group));
            }
        }
    }

    async fn read_logs(&mut self, admin: &Admin, health: &Health) {
        let mut led = BTreeMap::<i32, Vec<TopicPartition>>::new();
        for (name, topic) in &self.metadata.topics {
            for it in &topic.partitions {
                let partition = TopicPartition::new(Arc::clone(name), it.index);
                led.entry(it.leader).or_default().push(partition);
            }
            let logs = vec![Log::default(); topic.partitions.len()];
            self.logs.insert(Arc::clone(name), logs);
        }
        let mut requests = Vec::new();
        for (id, broker) in &self.brokers {
            let partitions = led.get(id).map_or(&[][..], Vec::as_slice);
            let [ends, starts] = [LATEST, EARLIEST].map(|time| broker.offsets(partitions, time));
            requests.push(join3(ends, starts, broker.sizes()));
        }
        let policies = async {
            match self.brokers.values().next() {
                Some(broker) => broker.cleanup_policies(self.metadata.topics.keys()).await,
                None => Ok(BTreeMap::new()),
            }
        };
        let timed = async { (join_all(requests).await, jiff::Timestamp::now()) };
        let first = self.brokers.keys().next().copied();
        // Both are only labels, and clusters with ZooKeeper have neither.
        let controller = async {
            match &health.voters {
                Some(voters) => voters.leader,
                None if health.is_stale => None,
                None => timeout(BROKER_TIMEOUT, admin.active_controller())
                    .await
                    .ok()?
                    .ok(),
            }
        };
        let features = timeout(BROKER_TIMEOUT, admin.describe_features(first));
        let ((answers, time), policies, controller, features) =
            join4(timed, policies, controller, features).await;

        self.time = time.as_millisecond();
        self.controller = controller;
        let features = features.ok().and_then(Result::ok);
        self.metadata_version =
            features.and_then(|it| Some(it.levels.get("metadata.version")?.finalized));
        let policies = self.errors.note("the topic configurations", policies);
        self.cleanup_policies = policies.unwrap_or_default();
        for (id, (ends, starts, sizes)) in self.brokers.keys().zip(answers) {
            let sizes = self
                .errors
                .note(format_args!("the log directories of broker {id}"), sizes);
            self.sizes.extend(sizes.map(|sizes| (*id, sizes)));
            for (answer, is_end) in [(ends, true), (starts, false)] {
                let topics = self
                    .errors
                    .note(format_args!("the offsets of broker {id}"), answer);
                for (topic, partitions) in topics.unwrap_or_default() {
                    let logs = self
                        .logs
                        .get_mut(&*topic)
                        .map_or(&mut [][..], Vec::as_mut_slice);
                    for (index, found) in partitions {
                        let found = self.errors.note(format_args!("{topic}-{index}"), found);
                        let offset = found.map(|(offset, _)| offset).filter(|it| *it >= 0);
                        match usize::try_from(index).ok().and_then(|it| logs.get_mut(it)) {
                            Some(log) if is_end => log.end = offset,
                            Some(log) => log.start = offset,
                            None => {}
                        }
                    }
                }
            }
        }
    }
}
