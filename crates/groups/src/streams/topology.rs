//! The topology of a streams application: which topics its subtopologies read and write.
//!
//! Responsible for the form of a topology. Not responsible for whether its topics exist: see `configure.rs`.
//!
//! Two topologies are equal if they say the same, in whatever order.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_protocol::messages::{
    StreamsGroupTopologyValue, streams_group_heartbeat_request as request,
    streams_group_topology_value::{
        CopartitionGroup, Subtopology as StoredSubtopology, TopicConfig, TopicInfo,
    },
};
use ottla_types::Saturate;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Topology {
    pub(crate) epoch: i32,
    pub(crate) subtopologies: BTreeMap<Arc<str>, Subtopology>,
}

/// A part of the topology whose tasks are independent of those of other parts.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Subtopology {
    pub(crate) source_topics: BTreeSet<Arc<str>>,
    /// Repartition topics that it writes. Other subtopologies read them.
    pub(crate) repartition_sinks: BTreeSet<Arc<str>>,
    /// Repartition topics that it reads.
    pub(crate) repartition_sources: BTreeMap<Arc<str>, InternalTopic>,
    pub(crate) changelogs: BTreeMap<Arc<str>, InternalTopic>,
    /// Topics that need the same number of partitions, since the application joins them.
    pub(crate) copartition_groups: BTreeSet<BTreeSet<Arc<str>>>,
}

/// A topic that belongs to the application, and is created for it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct InternalTopic {
    /// 0 if the number is to follow from other topics.
    pub(crate) partition_count: i32,
    pub(crate) replication_factor: i16,
    pub(crate) configs: BTreeMap<String, String>,
}

impl Topology {
    /// All topics that tasks read or write, and on which the group depends.
    pub(crate) fn topics(&self) -> BTreeSet<&Arc<str>> {
        let subtopologies = self.subtopologies.values();
        let topics =
            subtopologies.flat_map(|part| part.input_topics().chain(part.changelogs.keys()));
        topics.collect()
    }

    pub(crate) fn is_reading(&self, topic: &str) -> bool {
        let mut subtopologies = self.subtopologies.values();
        subtopologies.any(|part| part.is_reading(topic))
    }

    pub(crate) fn from_request(topology: &request::Topology<'_>) -> Self {
        let text = |names: &[std::borrow::Cow<'_, str>]| {
            let names = names.iter().map(|name| name.to_string().into());
            names.collect()
        };
        let subtopologies = topology.subtopologies.iter().map(|part| StoredSubtopology {
            subtopology_id: part.subtopology_id.to_string().into(),
            source_topics: text(&part.source_topics),
            repartition_sink_topics: text(&part.repartition_sink_topics),
            repartition_source_topics: stored_topics(&part.repartition_source_topics),
            state_changelog_topics: stored_topics(&part.state_changelog_topics),
            copartition_groups: part
                .copartition_groups
                .iter()
                .map(|group| CopartitionGroup {
                    source_topics: group.source_topics.clone(),
                    repartition_source_topics: group.repartition_source_topics.clone(),
                    ..CopartitionGroup::default()
                })
                .collect(),
            ..StoredSubtopology::default()
        });
        Self::restore(&StreamsGroupTopologyValue {
            epoch: topology.epoch,
            subtopologies: subtopologies.collect(),
            ..StreamsGroupTopologyValue::default()
        })
    }

    pub(crate) fn restore(value: &StreamsGroupTopologyValue<'_>) -> Self {
        let subtopologies = value.subtopologies.iter();
        let subtopologies = subtopologies
            .map(|part| (Arc::from(&*part.subtopology_id), Subtopology::restore(part)));
        Self {
            epoch: value.epoch,
            subtopologies: subtopologies.collect(),
        }
    }

    pub(crate) fn to_record(&self) -> StreamsGroupTopologyValue<'static> {
        let subtopologies = self.subtopologies.iter();
        StreamsGroupTopologyValue {
            epoch: self.epoch,
            subtopologies: subtopologies.map(|(id, part)| part.to_record(id)).collect(),
            ..StreamsGroupTopologyValue::default()
        }
    }
}

impl Subtopology {
    /// The topics whose records its tasks process.
    pub(crate) fn input_topics(&self) -> impl Iterator<Item = &Arc<str>> {
        self.source_topics
            .iter()
            .chain(self.repartition_sources.keys())
    }

    pub(crate) fn is_reading(&self, topic: &str) -> bool {
        self.source_topics.contains(topic) || self.repartition_sources.contains_key(topic)
    }

    /// Whether its tasks have a state, of which there can be standby copies.
    pub(crate) fn is_stateful(&self) -> bool {
        !self.changelogs.is_empty()
    }

    /// Topics are stored as lists, in which the groups to be copartitioned name their topics by index. Indexes
    /// that do not exist are left out.
    fn restore(value: &StoredSubtopology<'_>) -> Self {
        let names = |names: &[std::borrow::Cow<'_, str>]| {
            let names = names.iter().map(|name| Arc::from(&**name));
            names.collect()
        };
        let topics = |topics: &[TopicInfo<'_>]| {
            let topics = topics.iter();
            let topics =
                topics.map(|topic| (Arc::from(&*topic.name), InternalTopic::restore(topic)));
            topics.collect()
        };
        let groups = value.copartition_groups.iter().map(|group| {
            let at = |index: &i16| usize::try_from(*index).ok();
            let sources = group.source_topics.iter().filter_map(at);
            let sources = sources.filter_map(|at| value.source_topics.get(at));
            let internal = group.repartition_source_topics.iter().filter_map(at);
            let internal = internal.filter_map(|at| value.repartition_source_topics.get(at));
            let names = sources.chain(internal.map(|topic| &topic.name));
            names.map(|name| Arc::from(&**name)).collect()
        });
        Self {
            source_topics: names(&value.source_topics),
            repartition_sinks: names(&value.repartition_sink_topics),
            repartition_sources: topics(&value.repartition_source_topics),
            changelogs: topics(&value.state_changelog_topics),
            copartition_groups: groups.collect(),
        }
    }

    fn to_record(&self, id: &str) -> StoredSubtopology<'static> {
        let names = |names: &BTreeSet<Arc<str>>| {
            let names = names.iter().map(|name| name.to_string().into());
            names.collect()
        };
        let topics = |topics: &BTreeMap<Arc<str>, InternalTopic>| {
            let topics = topics.iter().map(|(name, topic)| topic.to_record(name));
            topics.collect()
        };
        let sources = Vec::from_iter(&self.source_topics);
        let internal = Vec::from_iter(self.repartition_sources.keys());
        let groups = self
            .copartition_groups
            .iter()
            .map(|group| CopartitionGroup {
                source_topics: indexes_in(&sources, group),
                repartition_source_topics: indexes_in(&internal, group),
                ..CopartitionGroup::default()
            });
        StoredSubtopology {
            subtopology_id: id.to_owned().into(),
            source_topics: names(&self.source_topics),
            repartition_sink_topics: names(&self.repartition_sinks),
            repartition_source_topics: topics(&self.repartition_sources),
            state_changelog_topics: topics(&self.changelogs),
            copartition_groups: groups.collect(),
            ..StoredSubtopology::default()
        }
    }
}

impl InternalTopic {
    fn restore(value: &TopicInfo<'_>) -> Self {
        let configs = value.topic_configs.iter();
        Self {
            partition_count: value.partitions,
            replication_factor: value.replication_factor,
            configs: configs
                .map(|config| (config.key.to_string(), config.value.to_string()))
                .collect(),
        }
    }

    fn to_record(&self, name: &str) -> TopicInfo<'static> {
        let configs = self.configs.iter();
        TopicInfo {
            name: name.to_owned().into(),
            partitions: self.partition_count,
            replication_factor: self.replication_factor,
            topic_configs: configs
                .map(|(key, value)| TopicConfig {
                    key: key.clone().into(),
                    value: value.clone().into(),
                    ..TopicConfig::default()
                })
                .collect(),
            ..TopicInfo::default()
        }
    }
}

fn stored_topics(topics: &[request::TopicInfo<'_>]) -> Vec<TopicInfo<'static>> {
    let topics = topics.iter().map(|topic| TopicInfo {
        name: topic.name.to_string().into(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        topic_configs: topic
            .topic_configs
            .iter()
            .map(|config| TopicConfig {
                key: config.key.to_string().into(),
                value: config.value.to_string().into(),
                ..TopicConfig::default()
            })
            .collect(),
        ..TopicInfo::default()
    });
    topics.collect()
}

/// The indexes in a sorted list of those names that are in `group`.
fn indexes_in(names: &[&Arc<str>], group: &BTreeSet<Arc<str>>) -> Vec<i16> {
    let found = group
        .iter()
        .filter_map(|name| names.binary_search(&name).ok());
    found.map(|at| at.saturate()).collect()
}
