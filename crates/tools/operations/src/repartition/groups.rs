//! The groups of the topic: their offsets, their members, and their offsets in the copy.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{
    ClientError, ErrorCode, TopicPartition,
    admin::groups::{
        CommittedOffset, GroupDescription, GroupFilter, GroupKind, GroupListing, GroupState,
        is_internal_streams_topic,
    },
    relay::{Context as _, Failure},
};
use ottla_protocol::messages::{
    OffsetCommitRequest, OffsetCommitResponse,
    offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
};
use ottla_types::{
    Saturate,
    text::{Quoted, abridged},
};

use super::{GroupPlan, Result, Tool, ranges::Layout, require, topics::Topic};
use crate::deleted::SavedGroups;

/// A group that has offsets in the topic, or members that read it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Group {
    pub(super) is_share: bool,
    pub(super) has_members: bool,
    /// Its offsets, by partition.
    pub(super) offsets: BTreeMap<i32, i64>,
}

/// The groups of the topic, by their ids.
#[derive(Debug, Default)]
pub(super) struct Groups {
    pub(super) of_topic: BTreeMap<String, Group>,
    /// The groups with offsets in the copy alone. An interrupted finish may have committed them before they lost those in the topic.
    outdated: Vec<String>,
    /// The groups with members whose assignments cannot be seen, and that have no offsets in the topic.
    pub(super) hidden: Vec<String>,
}

impl Groups {
    pub(super) fn hidden_note(&self) -> Option<String> {
        (!self.hidden.is_empty()).then(|| {
            format!(
                "The members of these groups could not be described, so they may read the topic without having committed: {}.",
                abridged(self.hidden.iter().map(Quoted), 10)
            )
        })
    }
}

impl Tool<'_> {
    /// Reads the groups of `topic`. Fails unless the offsets of all groups of the cluster can be seen.
    pub(super) async fn groups(&self, topic: &Topic) -> Result<Groups> {
        const ACTION: &str = "list the groups";
        // A listing omits the groups of a coordinator that is offline.
        let coordinators = SavedGroups::load(self.admin, topic.id, None).await;
        require(coordinators.context(ACTION)?.unavailable == 0, || {
            "Some group coordinators are offline, so not all groups of the topic are known. `ottla health` names the cause.".to_owned()
        })?;
        let listed = self.admin.list_groups(&GroupFilter::default()).await;
        let listed = listed.context(ACTION)?;
        let mut groups = Groups::default();
        self.add_offsets(&listed, &mut groups).await?;
        let streams = self.add_members(&listed, &mut groups).await;
        self.check_streams(&listed, &groups, streams).await?;
        Ok(groups)
    }

    async fn add_offsets(&self, listed: &[GroupListing], groups: &mut Groups) -> Result<()> {
        let (topic, copy) = (&*self.names.topic, &*self.names.copy);
        let ids = |is_share| {
            let of_kind = listed
                .iter()
                .filter(|it| (it.kind == GroupKind::Share) == is_share);
            Vec::from_iter(of_kind.map(|it| it.id.clone()))
        };
        let action = |id: &str| format!("read the offsets of the group {}", Quoted(id));
        let (consumers, shares) = (ids(false), ids(true));
        let all = (self.admin).complete_group_offsets(&consumers, |it| it == topic || it == copy);
        for (id, offsets) in all.await {
            let offsets = offsets.context(action(&id))?;
            for (partition, committed) in offsets.iter().filter(|it| *it.0.topic == *topic) {
                let group = groups.of_topic.entry(id.clone()).or_default();
                group
                    .offsets
                    .insert(partition.partition.0, committed.offset);
            }
            if !offsets.is_empty() && !groups.of_topic.contains_key(&id) {
                groups.outdated.push(id);
            }
        }
        let all = (self.admin).complete_share_group_offsets(&shares, |it| it == topic);
        for (id, offsets) in all.await {
            let offsets = offsets.context(action(&id))?;
            for (partition, share) in offsets.iter().filter(|it| *it.0.topic == *topic) {
                let group = groups.of_topic.entry(id.clone()).or_default();
                group.is_share = true;
                // The stored start offset may trail the finished records.
                let offset = if share.lag == Some(0) {
                    Some(i64::MAX)
                } else {
                    share.start_offset
                };
                (group.offsets).insert(partition.partition.0, offset.unwrap_or(0));
            }
        }
        Ok(())
    }

    /// Marks the groups that have members, and adds those whose members read the topic without having committed.
    /// Returns the groups whose members are known to run Kafka Streams.
    async fn add_members(&self, listed: &[GroupListing], groups: &mut Groups) -> BTreeSet<String> {
        let is_active =
            |it: &&GroupListing| !matches!(it.state, GroupState::Empty | GroupState::Dead);
        let mut streams = BTreeSet::new();
        for kind in [
            GroupKind::Classic,
            GroupKind::Consumer,
            GroupKind::Share,
            GroupKind::Streams,
        ] {
            let active = listed.iter().filter(is_active).filter(|it| it.kind == kind);
            let ids = Vec::from_iter(active.map(|it| it.id.clone()));
            if ids.is_empty() {
                continue;
            }
            for (id, described) in self.admin.describe_groups(kind, &ids).await {
                if (described.as_ref()).is_ok_and(|it| it.assignor.as_deref() == Some("stream")) {
                    streams.insert(id.clone());
                }
                if groups.of_topic.contains_key(&id)
                    || described.as_ref().is_ok_and(|it| self.is_read_by(it))
                {
                    let group = groups.of_topic.entry(id).or_default();
                    (group.has_members, group.is_share) = (true, kind == GroupKind::Share);
                } else if described.is_err() {
                    groups.hidden.push(id);
                }
            }
        }
        streams
    }

    fn is_read_by(&self, group: &GroupDescription) -> bool {
        let members = group.members.iter();
        let mut assigned = members.flat_map(|it| {
            it.assignment
                .iter()
                .chain(it.target_assignment.iter().flatten())
        });
        assigned.any(|it| it.topic == self.names.topic)
    }

    /// Refuses a topic that Kafka Streams is known to use. Its state stores and joins depend on the number of partitions.
    async fn check_streams(
        &self,
        listed: &[GroupListing],
        groups: &Groups,
        running: BTreeSet<String>,
    ) -> Result<()> {
        let topic = &self.names.topic;
        let all = self.admin.list_topics().await.context("list the topics")?;
        let is_streams = |group: &GroupListing| {
            group.kind == GroupKind::Streams
                || running.contains(&group.id)
                || all
                    .iter()
                    .any(|it| is_internal_streams_topic(&group.id, &it.name))
        };
        let found = listed.iter().find(|it| {
            is_internal_streams_topic(&it.id, topic)
                || groups.of_topic.contains_key(&it.id) && is_streams(it)
        });
        found.map_or(Ok(()), |group| {
            Err(Failure::new(format!(
                "{topic} cannot be repartitioned, since the Kafka Streams application {} uses it. Its state and its joins \
                 depend on the number of partitions.",
                Quoted(&group.id)
            )))
        })
    }

    /// Checks the right to commit for each group, with a commit to a partition that no topic has.
    pub(super) async fn check_group_rights(&self, groups: &Groups) -> Result<()> {
        let brokers = self.admin.brokers().await.context("list the brokers")?;
        for (id, broker) in groups.of_topic.keys().zip(brokers.iter().cycle()) {
            let request = OffsetCommitRequest {
                group_id: id.into(),
                topics: vec![OffsetCommitRequestTopic {
                    name: (*self.names.topic).into(),
                    partitions: vec![OffsetCommitRequestPartition {
                        partition_index: -1,
                        ..OffsetCommitRequestPartition::default()
                    }],
                    ..OffsetCommitRequestTopic::default()
                }],
                ..OffsetCommitRequest::default()
            };
            let probe = async {
                let connection = self.admin.cluster().node(broker.id).await?;
                let reply = connection.call_at(LAST_COMMIT_BY_NAME, &request).await?;
                let topics = reply.decode(OffsetCommitResponse::decode)?.topics;
                let mut codes = topics
                    .iter()
                    .flat_map(|it| &it.partitions)
                    .map(|it| it.error_code);
                let refusal = codes.find(|it| *it == ErrorCode::GROUP_AUTHORIZATION_FAILED);
                refusal.map_or(Ok(()), |it| Err(ClientError::api(it)))
            };
            (probe.await).context(format_args!("commit offsets for the group {}", Quoted(id)))?;
        }
        Ok(())
    }

    /// Gives each group its offsets in the copy. They follow the copy when it changes its name.
    pub(super) async fn commit(
        &self,
        copy: &Topic,
        plans: &[GroupPlan],
        groups: &Groups,
    ) -> Result<()> {
        let partitions = copy.all_partitions();
        for plan in plans {
            let partition = |index| TopicPartition::new(Clone::clone(&copy.name), index);
            let offsets = plan.offsets.iter().map(|it| (partition(it.0), it.1));
            let results = if plan.is_share {
                let offsets = BTreeMap::from_iter(offsets);
                self.admin
                    .alter_share_group_offsets(&plan.id, &offsets)
                    .await
            } else {
                let offsets = offsets.map(|(it, offset)| (it, CommittedOffset::new(offset)));
                self.admin
                    .alter_group_offsets(&plan.id, &offsets.collect())
                    .await
            };
            all_done(results).context(format_args!(
                "commit the offsets of the group {}",
                Quoted(&plan.id)
            ))?;
        }
        for id in &groups.outdated {
            let results = self.admin.delete_group_offsets(id, &partitions).await;
            all_done(results).context(format_args!(
                "delete the outdated offsets of the group {}",
                Quoted(id)
            ))?;
        }
        Ok(())
    }
}

impl Group {
    /// Whether it has an offset in an old partition that can give records to the new partition `index`. If not, its
    /// `auto.offset.reset` decides there, as it would have in the old partitions.
    pub(super) fn has_offset_for(&self, index: i32, layout: Layout) -> bool {
        // A hash leaves the same remainder in both layouts only by their greatest common divisor.
        let (mut divisor, mut rest): (i32, i32) = (layout.old.saturate(), layout.new.saturate());
        while rest > 0 {
            (divisor, rest) = (rest, divisor % rest);
        }
        self.offsets
            .keys()
            .any(|it| it % divisor == index % divisor)
    }

    /// Its offset in each of `count` partitions. Without an offset, it has consumed nothing.
    pub(super) fn consumed(&self, count: u32) -> Vec<i64> {
        let indexes = 0_i32..count.saturate();
        indexes
            .map(|it| self.offsets.get(&it).copied().unwrap_or(0))
            .collect()
    }
}

/// The last version of OffsetCommit that names its topics.
const LAST_COMMIT_BY_NAME: i16 = 9;

type Answer<T> = std::result::Result<T, ClientError>;

fn all_done(results: Answer<BTreeMap<TopicPartition, Answer<()>>>) -> Answer<()> {
    results?.into_values().collect()
}
