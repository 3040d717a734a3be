//! Reads the parts of a state other than batches. A failed read leaves its part as it is (B2).

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{
    ClientError, ConfigEntry, ConfigResource, ErrorCode, Isolation, TopicPartition,
    admin::{
        OffsetQuery,
        acls::AclFilter,
        groups::{GroupFilter, GroupKind},
    },
};
use ottla_types::text::Quoted;

use super::{ListedTopic, Round};
use crate::{
    Context, Error,
    state::{Bounds, Group, GroupOffset, Part, Quota, Settings, State},
};

/// The value of a read that has succeeded. A failure is added to `problems`.
fn succeeded<T>(result: Result<T, Error>, problems: &mut Vec<Error>) -> Option<T> {
    result.map_err(|error| problems.push(error)).ok()
}

impl Round<'_> {
    fn part<T>(&self, value: T) -> Part<T> {
        let read_at = self.now();
        Part { read_at, value }
    }

    /// Reads the ACLs and the quotas.
    pub(super) async fn read_access(&self, state: &mut State, problems: &mut Vec<Error>) {
        let acls = match self.admin.describe_acls(&AclFilter::default()).await {
            Err(error) if error.code() == Some(ErrorCode::SECURITY_DISABLED) => Ok(Vec::new()),
            result => result.context("read the ACLs"),
        };
        if let Some(acls) = succeeded(acls, problems) {
            state.acls = Some(self.part(acls));
        }
        let quotas = crate::restore::quotas_of(self.admin).await;
        if let Some(quotas) = succeeded::<Vec<Quota>>(quotas, problems) {
            state.quotas = Some(self.part(quotas));
        }
    }

    /// Reads the offsets of the listed groups, and of those in the previous state: a listing lacks the groups of a
    /// coordinator that has no leader.
    pub(super) async fn read_groups(&self, state: &mut State, problems: &mut Vec<Error>) {
        let known = state.groups.drain(..);
        let mut groups = BTreeMap::from_iter(known.map(|it| ((it.is_share, it.id), it.offsets)));
        let mut ids = BTreeSet::from_iter(groups.keys().cloned());
        let listed = self.admin.list_groups(&GroupFilter::default()).await;
        let listed = succeeded(listed.context("list the groups"), problems);
        let mut is_complete = listed.is_some();
        let listed = listed.into_iter().flatten();
        ids.extend(listed.map(|it| (it.kind == GroupKind::Share, it.id)));
        let topics = BTreeMap::from_iter(state.topics.iter().map(|it| (&*it.name, it.id)));
        for (key, result) in self.offsets_of(&ids).await {
            let action = format_args!("read the offsets of the group {}", Quoted(&key.1));
            let result = match result {
                Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Ok(Vec::new()),
                result => result.context(action),
            };
            let Some(offsets) = succeeded(result, problems) else {
                is_complete &= groups.contains_key(&key);
                continue;
            };
            let offsets = offsets.into_iter().filter_map(|(of, offset, metadata)| {
                Some(GroupOffset {
                    topic: *topics.get(&*of.topic)?,
                    partition: of.partition.0,
                    offset,
                    metadata,
                })
            });
            groups.insert(key, self.part(offsets.collect()));
        }
        let groups = groups.into_iter().filter(|(_, it)| !it.value.is_empty());
        let groups = groups.map(|((is_share, id), offsets)| Group {
            id,
            is_share,
            offsets,
        });
        state.groups = groups.collect();
        if is_complete {
            state.groups_listed_at = Some(self.now());
        }
    }

    /// The partition, offset and metadata of each commit, for each group and whether it is a share group.
    async fn offsets_of(
        &self,
        ids: &BTreeSet<(bool, String)>,
    ) -> BTreeMap<(bool, String), Result<Vec<(TopicPartition, i64, String)>, ClientError>> {
        let of_kind = |is_share| {
            let ids = ids.iter().filter(move |it| it.0 == is_share);
            Vec::from_iter(ids.map(|it| it.1.clone()))
        };
        let mut all = BTreeMap::new();
        for (id, result) in self.admin.group_offsets(&of_kind(false)).await {
            let offsets = result.map(|offsets| {
                let offsets = offsets.into_iter();
                Vec::from_iter(offsets.map(|(of, it)| (of, it.offset, it.metadata)))
            });
            all.insert((false, id), offsets);
        }
        for (id, result) in self.admin.share_group_offsets(&of_kind(true)).await {
            let offsets = result.map(|offsets| {
                let offsets = offsets.into_iter();
                offsets
                    .filter_map(|(of, it)| Some((of, it.start_offset?, String::new())))
                    .collect()
            });
            all.insert((true, id), offsets);
        }
        all
    }

    /// `listed` has the topics of `state`, in their order.
    pub(super) async fn read_settings(
        &self,
        state: &mut State,
        listed: &[ListedTopic],
        problems: &mut Vec<Error>,
    ) {
        let resources = Vec::from_iter(listed.iter().map(|it| ConfigResource::topic(&it.name)));
        let results = self.admin.describe_each_config(&resources, false).await;
        for ((topic, listed), result) in state.topics.iter_mut().zip(listed).zip(results) {
            let result = result.context(format_args!("read the settings of {}", topic.name));
            if let Some(entries) = succeeded(result, problems) {
                let settings = settings_of(entries);
                topic.is_copied =
                    settings.is_compacted() || listed.is_always_copied && !settings.is_uploaded();
                topic.settings = Some(self.part(settings));
            }
        }
    }

    pub(super) async fn read_bounds(&self, state: &mut State, problems: &mut Vec<Error>) {
        let mut partitions = Vec::new();
        for topic in &mut state.topics {
            let each = (0..).zip(&mut topic.partitions);
            partitions
                .extend(each.map(|(index, it)| (TopicPartition::new(&*topic.name, index), it)));
        }
        let ask = async |query| {
            let queries = Vec::from_iter(partitions.iter().map(|it| (it.0.clone(), query)));
            let isolation = Isolation::ReadUncommitted;
            self.admin.partition_offsets(&queries, isolation).await
        };
        let mut starts = ask(OffsetQuery::Earliest).await;
        let mut ends = ask(OffsetQuery::Latest).await;
        for (name, partition) in partitions {
            let [start, end] = [&mut starts, &mut ends].map(|answers| {
                let unanswered = ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE);
                let answer = answers.remove(&name).and_then(Result::transpose);
                answer.unwrap_or(Err(unanswered))
            });
            let both = start.and_then(|start| Ok((start, end?)));
            let both = both.context(format_args!("read the offsets of {name}"));
            if let Some((start, end)) = succeeded(both, problems) {
                partition.bounds = Some(self.part(Bounds {
                    start: start.offset,
                    end: end.offset.max(start.offset),
                    leader_epoch: end.leader_epoch.unwrap_or(-1),
                }));
            }
        }
    }
}

/// The settings of a topic, without secrets.
fn settings_of(entries: Vec<ConfigEntry>) -> Settings {
    let (mut settings, any_topic) = (Settings::default(), ConfigResource::topic(""));
    for entry in entries {
        let is_own = entry.is_set_on(&any_topic);
        match entry.value.filter(|_| !entry.is_sensitive) {
            Some(value) if is_own => settings.own.insert(entry.name, value),
            Some(value) if Settings::INHERITED.contains(&&*entry.name) => {
                settings.inherited.insert(entry.name, value)
            }
            _ => None,
        };
    }
    settings
}
