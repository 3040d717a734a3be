//! The topics that a topology needs: their partition counts, and those that have to be created.
//!
//! C1  a topology has tasks only if all its topics exist and have the right numbers of partitions
//!
//! The counts of internal topics follow from those of source topics. A repartition topic gets the largest
//! known count of the topics that its writer reads. A changelog gets one partition per task.
//!
//! Spec: KIP-1071 (topic configuration).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::topology::{InternalTopic, Subtopology, Topology};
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
    /// A topology that has no tasks with any numbers of partitions.
    Invalid(String),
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

/// Existing repartition topics influence the counts only if the computed ones do not fit. Otherwise a topic that is
/// created later than the others, or again, could get another count than its changelogs have.
fn count_tasks(topology: &Topology, topics: &Topics) -> Result<TaskCounts, TopicFault> {
    match count_tasks_keeping(topology, topics, &Topics::default()) {
        Err(TopicFault::Mismatch(_)) => count_tasks_keeping(topology, topics, topics),
        outcome => outcome,
    }
}

/// `kept` has the repartition topics that may keep their counts.
fn count_tasks_keeping(
    topology: &Topology,
    topics: &Topics,
    kept: &Topics,
) -> Result<TaskCounts, TopicFault> {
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
    count_repartition_topics(topology, kept, &mut counts)?;
    copartition(topology, &mut counts)?;

    let mut configured = TaskCounts::default();
    let mut internal = BTreeMap::new();
    for (id, part) in &topology.subtopologies {
        let inputs = part.input_topics().filter_map(|name| counts.get(name));
        let Some(task_count) = inputs.copied().max() else {
            let reason = format!("No source topics found for subtopology {id}");
            return Err(TopicFault::Invalid(reason));
        };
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
            "The topology has {tasks} tasks, and the limit is {MAX_TASKS}."
        )));
    }
    let mut missing = BTreeMap::new();
    for (name, needed) in internal {
        let partition_count = needed.partition_count;
        match existing(&name) {
            Some(found) if found != partition_count => {
                return Err(TopicFault::Mismatch(format!(
                    "Existing topic {name} has different number of partitions: expected {partition_count}, found {found}"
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

/// Adds the partition counts of repartition topics.
///
/// The topics can form a loop, as in a foreign-key join. So, as in Apache Kafka, the subtopologies take turns in rounds,
/// and each sizes its sinks as soon as one of its inputs has a count. The result depends on their order, which differs
/// between Kafka's two protocols. A topic of `kept` therefore keeps any count that is also that of a source topic or
/// of a repartition topic with a fixed count.
fn count_repartition_topics(
    topology: &Topology,
    kept: &Topics,
    counts: &mut BTreeMap<Arc<str>, i32>,
) -> Result<(), TopicFault> {
    let mut parts = Vec::from_iter(&topology.subtopologies);
    // Kafka Streams numbers its subtopologies.
    parts.sort_by_key(|(id, _)| id.len());
    let parts = Vec::from_iter(parts.into_iter().map(|(_, part)| part));
    let read = || parts.iter().flat_map(|part| &part.repartition_sources);
    let fixed = read().filter(|(_, topic)| topic.partition_count > 0);
    counts.extend(fixed.map(|(name, topic)| (Arc::clone(name), topic.partition_count)));
    let origins: BTreeSet<_> = counts.values().copied().collect();
    let mut readers = BTreeMap::<_, Vec<usize>>::new();
    for (at, part) in parts.iter().enumerate() {
        for input in part.input_topics() {
            readers.entry(input).or_default().push(at);
        }
    }
    // The coming turns, as round and subtopology. After the first round, only those with a new input have a turn.
    let mut turns: BTreeSet<_> = (0..parts.len()).map(|at| (0_usize, at)).collect();
    let mut is_done = vec![false; parts.len()];
    while let Some((round, at)) = turns.pop_first() {
        if is_done[at] {
            continue;
        }
        let inputs = parts[at].input_topics().filter_map(|it| counts.get(it));
        let Some(largest) = inputs.max().copied() else {
            continue;
        };
        is_done[at] = true;
        for sink in &parts[at].repartition_sinks {
            let existing = kept.get(sink).map(Topic::partition_count);
            let count = existing.filter(|it| origins.contains(it));
            counts
                .entry(Arc::clone(sink))
                .or_insert_with(|| count.unwrap_or(largest));
            let readers = readers.remove(sink).into_iter().flatten();
            turns.extend(readers.map(|reader| (round + usize::from(reader <= at), reader)));
        }
    }
    let mut sinks = parts.iter().flat_map(|part| &part.repartition_sinks);
    let reason = if sinks.any(|name| !counts.contains_key(name)) {
        ". There may be loops in the topology that cannot be resolved."
    } else if read().any(|(name, _)| !counts.contains_key(name)) {
        ", because a repartition source topic is never used as a sink topic."
    } else {
        return Ok(());
    };
    Err(TopicFault::Invalid(format!(
        "Failed to compute number of partitions for all repartition topics{reason}"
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
                return Err(TopicFault::Mismatch(why_not_joinable(part, &fixed)));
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

/// The message for topics of a copartition group whose counts are fixed, and differ.
fn why_not_joinable(part: &Subtopology, counts: &BTreeMap<&str, i32>) -> String {
    let is_source = |(name, _): &(&&str, &i32)| !part.repartition_sources.contains_key(**name);
    let (sources, internal): (Vec<_>, Vec<_>) = counts.iter().partition(is_source);
    if let Some((_, needed)) = sources.first()
        && sources.iter().all(|(_, count)| count == needed)
        && let Some((name, count)) = internal.iter().find(|(_, count)| count != needed)
    {
        return format!(
            "Number of partitions [{count}] of repartition topic [{name}] doesn't match number of partitions \
             [{needed}] of the source topic."
        );
    }
    let listed = if sources.is_empty() {
        internal
    } else {
        sources
    };
    let listed = Vec::from_iter(listed.iter().map(|(name, count)| format!("{name}={count}")));
    format!(
        "Following topics do not have the same number of partitions: [{{{}}}]",
        listed.join(", ")
    )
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
            let part: &mut Subtopology = topology.subtopologies.entry(id).or_default();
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

    /// The outcome of a topology in a cluster where the topics `t` and `old` have 4 partitions, and `u` has 2.
    fn configure(text: &str) -> String {
        let mut topics = Topics::default();
        for (name, count) in [("t", 4), ("u", 2), ("old", 4)] {
            let racks = vec![Vec::<&str>::new(); count];
            topics.insert(
                Offset(1),
                Topic::new(name, Uuid([name.as_bytes()[0]; 16]), &racks),
            );
        }
        match Configuration::new(&topology(text), &topics).tasks {
            Ok(counts) => format!("tasks {:?}", counts.tasks),
            Err(TopicFault::MissingSources(names)) => format!("no {names:?}"),
            Err(TopicFault::Mismatch(reason) | TopicFault::Invalid(reason)) => reason,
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
        assert!(configure(circle).contains("There may be loops"));
    }

    #[test]
    fn the_topics_of_a_loop_get_the_largest_count_that_is_known() {
        assert_eq!(configure("0 source=u repartition=r sink=r"), "create r:2");
        let foreign_key_join = "0 source=u repartition=response sink=request sink=s join=u+response
            1 source=t repartition=request sink=response changelog=c join=t+request
            2 repartition=s";
        assert_eq!(
            configure(foreign_key_join),
            "create c:4 request:4 response:2 s:2"
        );
        let backwards =
            "0 repartition=s sink=v\n 1 repartition=r repartition=v sink=s\n 2 source=u sink=r";
        assert_eq!(configure(backwards), "create r:2 s:2 v:2");
    }

    #[test]
    fn a_repartition_topic_keeps_the_count_from_another_order_of_subtopologies() {
        let part = |sink| {
            configure(&format!(
                "0 source=u repartition=r sink={sink}\n 1 source=t sink=r\n 2 repartition={sink} changelog=c"
            ))
        };
        assert_eq!(part("s"), "create c:2 r:4 s:2");
        assert_eq!(part("old"), "create c:4 r:4");
        let grown = "0 source=u sink=old\n 1 repartition=old";
        assert!(configure(grown).ends_with("expected 2, found 4"));
    }

    #[test]
    fn topics_that_are_joined_have_one_count() {
        let sources = "0 source=t source=u join=t+u";
        assert!(configure(sources).ends_with("same number of partitions: [{t=4, u=2}]"));
        let adapts = "0 source=u sink=r\n 1 source=t repartition=r changelog=c join=t+r";
        assert_eq!(configure(adapts), "create c:4 r:4");
        let fixed = "0 source=u sink=r\n 1 source=t repartition=r:2 join=t+r";
        assert!(configure(fixed).contains("[2] of repartition topic [r] doesn't match"));
        let both = "0 source=u sink=r\n 1 source=t sink=s\n 2 repartition=r repartition=s join=r+s";
        assert_eq!(configure(both), "create r:4 s:4");
    }

    #[test]
    fn an_internal_topic_must_have_the_right_count() {
        assert_eq!(
            configure("0 source=t changelog=u"),
            "Existing topic u has different number of partitions: expected 4, found 2"
        );
        assert_eq!(configure("0 source=u changelog=u"), r#"tasks {"0": 2}"#);
    }
}
