//! The assignment of partitions to the members of a group, which the group's leader computes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_types::TopicPartition;

/// A member of the group, with its subscription.
#[derive(Clone, Debug, Default)]
pub(super) struct Member {
    pub(super) id: String,
    pub(super) instance: Option<String>,
    pub(super) topics: BTreeSet<Arc<str>>,
    pub(super) owned: Vec<TopicPartition>,
    pub(super) generation: i32,
}

/// The partitions of each member, by member id.
pub(super) type Assignment = BTreeMap<String, Vec<TopicPartition>>;

/// Kafka's `range` assignor: divides the partitions of each topic into consecutive ranges, one for
/// each subscriber. Static members come first, ordered by instance id, then the others by member
/// id.
pub(super) fn range(members: &[Member], topics: &BTreeMap<Arc<str>, usize>) -> Assignment {
    let mut assignment: Assignment = empty(members);
    let ordered = ordered(members);
    for (topic, count) in topics {
        let takers: Vec<_> = ordered
            .iter()
            .filter(|member| member.topics.contains(topic))
            .collect();
        let Some(share) = count.checked_div(takers.len()) else {
            continue;
        };
        let extra = count % takers.len();
        let mut next = 0i32;
        for (place, member) in takers.iter().enumerate() {
            let size = share + usize::from(place < extra);
            if let Some(partitions) = assignment.get_mut(&member.id) {
                for _ in 0..size {
                    partitions.push(TopicPartition::new(Arc::clone(topic), next));
                    next = next.saturating_add(1);
                }
            }
        }
    }
    assignment
}

/// Kafka's `roundrobin` assignor: deals the partitions of all topics to the members in turn, in the
/// order of [`range`]. A member that does not subscribe to a topic is skipped.
pub(super) fn round_robin(members: &[Member], topics: &BTreeMap<Arc<str>, usize>) -> Assignment {
    let mut assignment = empty(members);
    let ordered = ordered(members);
    let mut turns = ordered.iter().cycle();
    for (topic, count) in topics {
        for index in (0i32..).take(*count) {
            let mut round = turns.by_ref().take(ordered.len());
            if let Some(taker) = round.find(|member| member.topics.contains(topic))
                && let Some(partitions) = assignment.get_mut(&taker.id)
            {
                partitions.push(TopicPartition::new(Arc::clone(topic), index));
            }
        }
    }
    assignment
}

fn ordered(members: &[Member]) -> Vec<&Member> {
    let mut ordered: Vec<&Member> = members.iter().collect();
    ordered.sort_by_key(|member| match &member.instance {
        Some(instance) => (false, instance.as_str()),
        None => (true, member.id.as_str()),
    });
    ordered
}

/// Kafka's `cooperative-sticky` assignor: as balanced as the subscriptions allow, with as few moves
/// as possible. A partition that moves is only taken from its owner here; the next rebalance
/// assigns it.
///
/// Spec: KIP-429.
pub(super) fn cooperative_sticky(
    members: &[Member],
    topics: &BTreeMap<Arc<str>, usize>,
) -> Assignment {
    let owners = owners(members, topics);
    let mut assignment = sticky(members, topics, &owners);
    for (member, partitions) in &mut assignment {
        partitions.retain(|partition| owners.get(partition).is_none_or(|owner| owner == member));
    }
    assignment
}

fn empty(members: &[Member]) -> Assignment {
    members
        .iter()
        .map(|member| (member.id.clone(), Vec::new()))
        .collect()
}

/// The present owner of each partition. If two members claim a partition, the one with the later
/// generation owns it; if their generations are equal, neither does.
fn owners(
    members: &[Member],
    topics: &BTreeMap<Arc<str>, usize>,
) -> BTreeMap<TopicPartition, String> {
    let mut claims: BTreeMap<TopicPartition, (i32, Option<String>)> = BTreeMap::new();
    for member in members {
        for partition in &member.owned {
            let exists = topics.get(&partition.topic).is_some_and(|count| {
                usize::try_from(partition.partition.0).is_ok_and(|index| index < *count)
            });
            if !exists || !member.topics.contains(&partition.topic) {
                continue;
            }
            let claim = (member.generation, Some(member.id.clone()));
            match claims.get_mut(partition) {
                None => {
                    claims.insert(partition.clone(), claim);
                }
                Some(other) if other.0 < member.generation => *other = claim,
                Some(other) if other.0 == member.generation => other.1 = None,
                Some(_) => {}
            }
        }
    }
    claims
        .into_iter()
        .filter_map(|(partition, (_, owner))| Some((partition, owner?)))
        .collect()
}

/// The balanced assignment in which members keep the partitions that they own, as far as possible.
fn sticky(
    members: &[Member],
    topics: &BTreeMap<Arc<str>, usize>,
    owners: &BTreeMap<TopicPartition, String>,
) -> Assignment {
    let mut assignment = empty(members);
    let mut unowned = Vec::new();
    for (topic, count) in topics {
        for index in (0i32..).take(*count) {
            let partition = TopicPartition::new(Arc::clone(topic), index);
            match owners.get(&partition).and_then(|id| assignment.get_mut(id)) {
                Some(partitions) => partitions.push(partition),
                None => unowned.push(partition),
            }
        }
    }
    for partition in unowned {
        if let Some(taker) = least_loaded(members, &assignment, &partition.topic)
            && let Some(partitions) = assignment.get_mut(&taker)
        {
            partitions.push(partition);
        }
    }
    while balance_one(members, &mut assignment) {}
    for partitions in assignment.values_mut() {
        partitions.sort();
    }
    assignment
}

fn least_loaded(members: &[Member], assignment: &Assignment, topic: &str) -> Option<String> {
    members
        .iter()
        .filter(|member| member.topics.contains(topic))
        .min_by_key(|member| (load(assignment, &member.id), &member.id))
        .map(|member| member.id.clone())
}

fn load(assignment: &Assignment, member: &str) -> usize {
    assignment.get(member).map_or(0, Vec::len)
}

/// Moves a partition to a member that has at least two fewer. False if there is no such move.
/// Repeating it ends, because each move reduces the sum of the squared numbers of partitions.
fn balance_one(members: &[Member], assignment: &mut Assignment) -> bool {
    let mut heaviest: Vec<&Member> = members.iter().collect();
    heaviest.sort_by_key(|member| std::cmp::Reverse(load(assignment, &member.id)));
    for giver in heaviest {
        let from = load(assignment, &giver.id);
        let candidates = assignment.get(&giver.id).cloned().unwrap_or_default();
        for partition in candidates.into_iter().rev() {
            let Some(taker) = least_loaded(members, assignment, &partition.topic) else {
                continue;
            };
            if load(assignment, &taker).saturating_add(1) >= from {
                continue;
            }
            if let Some(partitions) = assignment.get_mut(&giver.id) {
                partitions.retain(|other| *other != partition);
            }
            if let Some(partitions) = assignment.get_mut(&taker) {
                partitions.push(partition);
            }
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: &str, topics: &[&str], owned: &[(&str, i32)]) -> Member {
        Member {
            id: id.to_owned(),
            instance: None,
            topics: topics.iter().map(|topic| Arc::from(*topic)).collect(),
            owned: owned
                .iter()
                .map(|(topic, index)| TopicPartition::new(*topic, *index))
                .collect(),
            generation: 1,
        }
    }

    fn topics(list: &[(&str, usize)]) -> BTreeMap<Arc<str>, usize> {
        list.iter()
            .map(|(topic, count)| (Arc::from(*topic), *count))
            .collect()
    }

    fn names(partitions: &[TopicPartition]) -> Vec<String> {
        partitions.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn the_first_members_get_the_larger_ranges() {
        let members = [member("b", &["t"], &[]), member("a", &["t", "u"], &[])];
        let assignment = range(&members, &topics(&[("t", 3), ("u", 1)]));
        assert_eq!(names(&assignment["a"]), ["t-0", "t-1", "u-0"]);
        assert_eq!(names(&assignment["b"]), ["t-2"]);
    }

    #[test]
    fn round_robin_continues_across_topics_and_skips_other_subscribers() {
        let members = [
            member("b", &["t", "u"], &[]),
            member("a", &["t", "u", "v"], &[]),
        ];
        let assignment = round_robin(&members, &topics(&[("t", 3), ("u", 1), ("v", 2), ("w", 1)]));
        assert_eq!(names(&assignment["a"]), ["t-0", "t-2", "v-0", "v-1"]);
        assert_eq!(names(&assignment["b"]), ["t-1", "u-0"]);
    }

    #[test]
    fn a_new_member_gets_its_partitions_in_the_second_rebalance() {
        let owned = [("t", 0), ("t", 1), ("t", 2), ("t", 3)];
        let members = [member("a", &["t"], &owned), member("b", &["t"], &[])];
        let first = cooperative_sticky(&members, &topics(&[("t", 4)]));
        assert_eq!(names(&first["a"]), ["t-0", "t-1"]);
        assert!(first["b"].is_empty());
        let members = [member("a", &["t"], &owned[..2]), member("b", &["t"], &[])];
        let second = cooperative_sticky(&members, &topics(&[("t", 4)]));
        assert_eq!(names(&second["a"]), ["t-0", "t-1"]);
        assert_eq!(names(&second["b"]), ["t-2", "t-3"]);
    }

    #[test]
    fn nobody_owns_a_partition_that_two_members_of_a_generation_claim() {
        let members = [
            member("a", &["t"], &[("t", 0)]),
            member("b", &["t"], &[("t", 0)]),
        ];
        assert!(owners(&members, &topics(&[("t", 1)])).is_empty());
    }
}
