//! The topics that a topology needs: their partition counts, and those that have to be created.
//!
//! C1  a topology has tasks only if all its topics exist and have the right numbers of partitions
//!
//! The counts of internal topics follow from those of source topics. A repartition topic gets the largest
//! count of the topics from which the subtopologies that write it read. A changelog gets one partition per
//! task.
//!
//! Spec: KIP-1071 (topic configuration).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::topology::{InternalTopic, Topology};
use crate::topics::{Topic, Topics};

/// The most tasks of a topology. Their number is the product of subtopologies and partitions.
const MAX_TASKS: i64 = 50_000;

/// A topology together with the topics that exist.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Configuration {
    /// Hash of the metadata of the topics that exist.
    pub(crate) metadata_hash: i64,
    pub(crate) tasks: Result<TaskCounts, TopicFault>,
}

/// Numbers of tasks by subtopology, and the partition counts of internal topics.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct TaskCounts {
    pub(crate) tasks: BTreeMap<Arc<str>, i32>,
    pub(crate) partitions: BTreeMap<Arc<str>, i32>,
}

/// Why a topology has no tasks yet.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum TopicFault {
    MissingSources(Vec<Arc<str>>),
    /// Topics whose numbers of partitions do not fit together.
    Mismatch(String),
    /// Internal topics that have to be created, with their partition counts.
    MissingInternal(BTreeMap<Arc<str>, InternalTopic>),
}

impl Configuration {
    pub(crate) fn new(topology: &Topology, topics: &Topics) -> Self {
        Self {
            metadata_hash: topics.hash_of(topology.topics()),
            tasks: count_tasks(topology, topics),
        }
    }

    /// The epoch of the topology if it has tasks, else -1.
    pub(crate) fn validated_epoch(&self, topology: &Topology) -> i32 {
        self.tasks.as_ref().map_or(-1, |_| topology.epoch)
    }
}

fn count_tasks(topology: &Topology, topics: &Topics) -> Result<TaskCounts, TopicFault> {
    let subtopologies = topology.subtopologies.values();
    let sources = subtopologies.flat_map(|part| &part.source_topics);
    let missing = sources.clone().filter(|name| topics.get(name).is_none());
    let missing: BTreeSet<_> = missing.cloned().collect();
    if !missing.is_empty() {
        return Err(TopicFault::MissingSources(missing.into_iter().collect()));
    }
    let existing = |name: &Arc<str>| topics.get(name).map(Topic::partition_count);
    let counts = sources.filter_map(|name| Some((Arc::clone(name), existing(name)?)));
    let mut counts: BTreeMap<_, _> = counts.collect();
    count_repartition_topics(topology, &mut counts)?;
    copartition(topology, &mut counts)?;

    let mut configured = TaskCounts::default();
    let mut internal = BTreeMap::new();
    for (id, part) in &topology.subtopologies {
        let inputs = part.input_topics().filter_map(|name| counts.get(name));
        let task_count = inputs.copied().max().unwrap_or(0);
        configured.tasks.insert(Arc::clone(id), task_count);
        let changelogs = part.changelogs.iter().map(|topic| (topic, task_count));
        let repartition = part.repartition_sources.iter();
        let repartition = repartition.map(|topic| (topic, counts[topic.0]));
        for ((name, topic), partition_count) in changelogs.chain(repartition) {
            let needed = InternalTopic {
                partition_count,
                ..topic.clone()
            };
            internal.insert(Arc::clone(name), needed);
        }
    }
    let tasks: i64 = configured.tasks.values().copied().map(i64::from).sum();
    if tasks > MAX_TASKS {
        return Err(TopicFault::Mismatch(format!(
            "the topology has {tasks} tasks, and the limit is {MAX_TASKS}"
        )));
    }
    let mut missing = BTreeMap::new();
    for (name, needed) in internal {
        let partition_count = needed.partition_count;
        match existing(&name) {
            Some(found) if found != partition_count => {
                return Err(TopicFault::Mismatch(format!(
                    "{name} has {found} partitions, and needs {partition_count}"
                )));
            }
            Some(_) => {}
            None => _ = missing.insert(Arc::clone(&name), needed),
        }
        configured.partitions.insert(name, partition_count);
    }
    if missing.is_empty() {
        Ok(configured)
    } else {
        Err(TopicFault::MissingInternal(missing))
    }
}

/// Adds the partition counts of repartition topics. Each may depend on others, so a subtopology is visited once
/// the counts of all its inputs are known.
fn count_repartition_topics(
    topology: &Topology,
    counts: &mut BTreeMap<Arc<str>, i32>,
) -> Result<(), TopicFault> {
    let parts = || topology.subtopologies.values();
    let topics = parts().flat_map(|part| &part.repartition_sources);
    let (fixed, mut open): (Vec<_>, Vec<_>) = topics.partition(|(_, t)| t.partition_count > 0);
    let fixed = fixed.into_iter();
    counts.extend(fixed.map(|(name, topic)| (Arc::clone(name), topic.partition_count)));
    // For each open topic: the number of its unvisited writers, and the largest input of the visited ones.
    let mut pending: BTreeMap<_, (usize, Option<i32>)> =
        open.iter().map(|(name, _)| (*name, (0, None))).collect();
    let parts = Vec::from_iter(parts());
    let mut readers = BTreeMap::<_, Vec<usize>>::new();
    let mut unknown_inputs = vec![0usize; parts.len()];
    for (at, part) in parts.iter().enumerate() {
        for input in part.input_topics().filter(|it| !counts.contains_key(*it)) {
            readers.entry(input).or_default().push(at);
            unknown_inputs[at] += 1;
        }
        for sink in &part.repartition_sinks {
            pending.entry(sink).and_modify(|(writers, _)| *writers += 1);
        }
    }
    let mut ready = Vec::from_iter((0..parts.len()).filter(|at| unknown_inputs[*at] == 0));
    while let Some(at) = ready.pop() {
        let input = parts[at]
            .input_topics()
            .filter_map(|it| counts.get(it))
            .max()
            .copied();
        for sink in &parts[at].repartition_sinks {
            let Some(state) = pending.get_mut(sink) else {
                continue;
            };
            *state = (state.0 - 1, state.1.max(input));
            let (0, Some(count)) = *state else { continue };
            pending.remove(sink);
            counts.insert(Arc::clone(sink), count);
            for reader in readers.remove(sink).unwrap_or_default() {
                unknown_inputs[reader] -= 1;
                ready.extend((unknown_inputs[reader] == 0).then_some(reader));
            }
        }
    }
    open.retain(|(name, _)| pending.contains_key(*name));
    if open.is_empty() {
        return Ok(());
    }
    let names = Vec::from_iter(open.iter().map(|(name, _)| &***name)).join(", ");
    Err(TopicFault::Mismatch(format!(
        "the number of partitions of {names} does not follow from any source topic"
    )))
}

/// Gives the topics of each copartition group one number of partitions. Only repartition topics without a
/// fixed number adapt.
fn copartition(
    topology: &Topology,
    counts: &mut BTreeMap<Arc<str>, i32>,
) -> Result<(), TopicFault> {
    for part in topology.subtopologies.values() {
        let is_flexible = |name: &Arc<str>| {
            let topic = part.repartition_sources.get(name);
            topic.is_some_and(|topic| topic.partition_count <= 0)
        };
        for group in &part.copartition_groups {
            let fixed = group.iter().filter(|name| !is_flexible(name));
            let fixed = fixed.filter_map(|name| Some((&**name, *counts.get(name)?)));
            let fixed: BTreeMap<_, _> = fixed.collect();
            let distinct: BTreeSet<_> = fixed.values().copied().collect();
            if distinct.len() > 1 {
                let topics = fixed.iter().map(|(name, count)| format!("{name}={count}"));
                let topics = topics.collect::<Vec<_>>().join(", ");
                return Err(TopicFault::Mismatch(format!(
                    "the application joins topics with different numbers of partitions: {topics}"
                )));
            }
            let largest = || {
                group
                    .iter()
                    .filter_map(|name| counts.get(name))
                    .max()
                    .copied()
            };
            let Some(count) = distinct.first().copied().or_else(largest) else {
                continue;
            };
            let adapted = group.iter().filter(|name| is_flexible(name));
            counts.extend(adapted.map(|name| (Arc::clone(name), count)));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use ottla_types::{Offset, Uuid};

    use super::*;

    /// `0 source=t sink=r repartition=r2:3 changelog=c join=t+r` is a subtopology.
    fn topology(text: &str) -> Topology {
        let mut topology = Topology::default();
        for line in text.lines().map(str::trim) {
            let mut words = line.split(' ');
            let id = words.next().unwrap().into();
            let part: &mut super::super::topology::Subtopology =
                topology.subtopologies.entry(id).or_default();
            for (kind, name) in words.map(|word| word.split_once('=').unwrap()) {
                let (topic, count) = name.split_once(':').unwrap_or((name, "0"));
                let internal = InternalTopic {
                    partition_count: count.parse().unwrap(),
                    ..InternalTopic::default()
                };
                match kind {
                    "source" => _ = part.source_topics.insert(topic.into()),
                    "sink" => _ = part.repartition_sinks.insert(topic.into()),
                    "repartition" => {
                        part.repartition_sources.insert(topic.into(), internal);
                    }
                    "changelog" => _ = part.changelogs.insert(topic.into(), internal),
                    "join" => {
                        let names = name.split('+').map(Into::into);
                        part.copartition_groups.insert(names.collect());
                    }
                    other => panic!("{other}"),
                }
            }
        }
        topology
    }

    /// With the topics `t` of 4 and `u` of 2 partitions.
    fn configure(text: &str) -> String {
        let mut topics = Topics::default();
        for (name, count) in [("t", 4), ("u", 2)] {
            let racks = vec![Vec::<&str>::new(); count];
            topics.insert(
                Offset(1),
                Topic::new(name, Uuid([name.as_bytes()[0]; 16]), &racks),
            );
        }
        match Configuration::new(&topology(text), &topics).tasks {
            Ok(counts) => format!("tasks {:?}", counts.tasks),
            Err(TopicFault::MissingSources(names)) => format!("no {names:?}"),
            Err(TopicFault::Mismatch(reason)) => reason,
            Err(TopicFault::MissingInternal(topics)) => {
                let topics = topics.iter();
                let topics =
                    topics.map(|(name, topic)| format!("{name}:{}", topic.partition_count));
                format!("create {}", topics.collect::<Vec<_>>().join(" "))
            }
        }
    }

    #[test]
    fn partition_counts_follow_from_source_topics() {
        assert_eq!(configure("0 source=t source=u"), r#"tasks {"0": 4}"#);
        assert_eq!(configure("0 source=u changelog=c"), "create c:2");
        assert_eq!(configure("0 source=t source=x"), r#"no ["x"]"#);
        let chain =
            "0 source=t sink=r\n 1 repartition=r sink=s changelog=c\n 2 repartition=s source=u";
        assert_eq!(configure(chain), "create c:4 r:4 s:4");
        let fixed = "0 source=t sink=r\n 1 repartition=r:3 changelog=c";
        assert_eq!(configure(fixed), "create c:3 r:3");
        let circle = "0 repartition=r sink=r";
        assert!(configure(circle).contains("does not follow"));
    }

    #[test]
    fn topics_that_are_joined_have_one_count() {
        let sources = "0 source=t source=u join=t+u";
        assert!(configure(sources).ends_with("different numbers of partitions: t=4, u=2"));
        let adapts = "0 source=u sink=r\n 1 source=t repartition=r changelog=c join=t+r";
        assert_eq!(configure(adapts), "create c:4 r:4");
        let fixed = "0 source=u sink=r\n 1 source=t repartition=r:2 join=t+r";
        assert!(configure(fixed).ends_with("r=2, t=4"));
        let both = "0 source=u sink=r\n 1 source=t sink=s\n 2 repartition=r repartition=s join=r+s";
        assert_eq!(configure(both), "create r:4 s:4");
    }

    #[test]
    fn an_internal_topic_must_have_the_right_count() {
        assert_eq!(
            configure("0 source=t changelog=u"),
            "u has 2 partitions, and needs 4"
        );
        assert_eq!(configure("0 source=u changelog=u"), r#"tasks {"0": 2}"#);
    }
}
