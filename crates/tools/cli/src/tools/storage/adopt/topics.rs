//! Groups partition directories into topics.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    path::Path,
    sync::Arc,
};

use ottla_storage::broker::directory::PartitionDirectory;
use ottla_types::{LeaderEpoch, PartitionIndex, TopicId, Uuid, text::abridged};

/// A partition directory.
#[derive(Clone, Debug)]
pub(super) struct FoundPartition {
    pub(super) directory: PartitionDirectory,
    /// Id of the log directory that it is in.
    pub(super) log_dir: Uuid,
    /// The topic id in its `partition.metadata`. Brokers before Apache Kafka 2.8 wrote none.
    pub(super) topic_id: Option<TopicId>,
    /// Leader epoch of its last records.
    pub(super) leader_epoch: Option<LeaderEpoch>,
}

/// A topic with all its partitions.
#[derive(Clone, Debug)]
pub(super) struct FoundTopic {
    /// The id in its directories, if one of them has any.
    pub(super) id: Option<TopicId>,
    /// The partitions by index, from 0 on without a gap.
    pub(super) partitions: Vec<FoundPartition>,
}

/// Groups partitions by topic.
///
/// # Errors
/// A line for each topic that cannot be created, since a partition is missing or exists twice.
pub(super) fn group(
    found: Vec<FoundPartition>,
) -> Result<BTreeMap<Arc<str>, FoundTopic>, Vec<String>> {
    let mut problems = Vec::new();
    let mut topics: BTreeMap<Arc<str>, BTreeMap<PartitionIndex, FoundPartition>> = BTreeMap::new();
    for partition in found {
        let name = partition.directory.partition.clone();
        let same_topic = topics.entry(name.topic.clone()).or_default();
        match same_topic.entry(name.partition) {
            Entry::Vacant(place) => drop(place.insert(partition)),
            Entry::Occupied(first) => problems.push(format!(
                "{name} is in two log directories: {} and {}",
                first.get().directory.path.display(),
                partition.directory.path.display()
            )),
        }
    }
    let mut whole = BTreeMap::new();
    for (name, partitions) in topics {
        problems.extend(missing(&name, &partitions));
        match topic_id(&name, partitions.values()) {
            Ok(id) => {
                let partitions = partitions.into_values().collect();
                whole.insert(name, FoundTopic { id, partitions });
            }
            Err(problem) => problems.push(problem),
        }
    }
    if problems.is_empty() {
        Ok(whole)
    } else {
        Err(problems)
    }
}

/// The error message for a topic with missing partitions; `None` if there are none.
fn missing(name: &str, partitions: &BTreeMap<PartitionIndex, FoundPartition>) -> Option<String> {
    let (last, _) = partitions.last_key_value()?;
    let is_missing = |index: &i32| !partitions.contains_key(&PartitionIndex(*index));
    let missing: Vec<String> = (0..last.0)
        .filter(is_missing)
        .map(|index| format!("{name}-{index}"))
        .collect();
    let named = abridged(&missing, NAMED_MAX);
    (!missing.is_empty()).then(|| {
        format!(
            "{name}-{last} is here, but not {named}: look in the log directories of the other brokers, \
             and on disks that are not mounted"
        )
    })
}

/// The one topic id in the directories of a topic.
fn topic_id<'a>(
    name: &str,
    partitions: impl Iterator<Item = &'a FoundPartition>,
) -> Result<Option<TopicId>, String> {
    let ids: BTreeMap<TopicId, &Path> = partitions
        .filter_map(|found| Some((found.topic_id?, found.directory.path.as_path())))
        .collect();
    let paths: Vec<String> = ids
        .values()
        .map(|path| path.display().to_string())
        .collect();
    match ids.len() {
        0 | 1 => Ok(ids.into_keys().next()),
        _ => Err(format!(
            "{name} has partitions of different topics that bore its name: {}",
            paths.join(" and ")
        )),
    }
}

/// Most missing partitions of one topic that an error message names.
const NAMED_MAX: usize = 10;

#[cfg(test)]
mod tests {
    use ottla_storage::broker::directory::Role;
    use ottla_types::TopicPartition;

    use super::*;

    fn partition(log_dir: &str, topic: &str, index: i32, id: Option<u8>) -> FoundPartition {
        let partition = TopicPartition::new(topic, index);
        FoundPartition {
            directory: PartitionDirectory {
                path: Path::new(log_dir).join(partition.to_string()),
                partition,
                role: Role::Current,
            },
            log_dir: Uuid([1; 16]),
            topic_id: id.map(|byte| Uuid([byte; 16])),
            leader_epoch: None,
        }
    }

    fn check_refused(found: Vec<FoundPartition>, expected: &[&str]) {
        let problems = group(found).unwrap_err();
        assert_eq!(problems.len(), expected.len(), "{problems:?}");
        for (problem, start) in problems.iter().zip(expected) {
            assert!(problem.starts_with(start), "{problem}");
        }
    }

    #[test]
    fn partitions_from_several_directories_make_a_topic_with_the_id_that_one_has() {
        let found = vec![
            partition("/b", "orders", 1, Some(7)),
            partition("/a", "orders", 0, None),
            partition("/a", "orders-1", 0, None),
        ];
        let topics = group(found).unwrap();
        let orders = &topics["orders"];
        assert_eq!(orders.id, Some(Uuid([7; 16])));
        let order: Vec<_> = orders
            .partitions
            .iter()
            .map(|found| &found.directory.path)
            .collect();
        assert_eq!(order, [Path::new("/a/orders-0"), Path::new("/b/orders-1")]);
        assert_eq!(topics["orders-1"].id, None);
    }

    #[test]
    fn topics_that_lack_partitions_are_named_all_at_once() {
        let found = vec![
            partition("/a", "t", 0, None),
            partition("/a", "t", 2, None),
            partition("/a", "u", 2, None),
            partition("/a", "v", 0, None),
            partition("/a", "w", 20, None),
        ];
        let expected = [
            "t-2 is here, but not t-1: look",
            "u-2 is here, but not u-0, u-1: look",
            "w-20 is here, but not w-0, w-1, w-2, w-3, w-4, w-5, w-6, w-7, w-8, w-9 and 10 more: look",
        ];
        check_refused(found, &expected);
    }

    #[test]
    fn a_partition_that_is_there_twice_is_refused() {
        let found = vec![partition("/a", "t", 0, None), partition("/b", "t", 0, None)];
        check_refused(found, &["t-0 is in two log directories: /a/t-0 and /b/t-0"]);
    }

    #[test]
    fn partitions_of_different_topics_with_one_name_are_refused() {
        let found = vec![
            partition("/a", "t", 0, Some(1)),
            partition("/a", "t", 1, Some(2)),
        ];
        check_refused(
            found,
            &["t has partitions of different topics that bore its name: /a/t-0"],
        );
    }
}
