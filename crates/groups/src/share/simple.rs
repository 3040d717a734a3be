//! The assignor `simple`: which member of a share group gets which partitions.
//!
//! Each partition goes to as few members as possible, but every member gets one if there are more members than
//! partitions. Members keep what they have as far as the numbers allow.
//!
//! A1  every partition of a subscribed topic has a member
//! A2  among members with equal subscriptions, the numbers of partitions differ by one at most

use std::collections::BTreeSet;

use crate::partition_set::TopicIdPartition;

type Assigned = BTreeSet<TopicIdPartition>;

/// A member, as the assignor sees it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Subscriber<'a> {
    pub(super) topics: &'a BTreeSet<ottla_types::TopicId>,
    /// Its partitions in the previous assignment.
    pub(super) previous: &'a Assigned,
}

/// Assigns the partitions. The result is in the order of the members.
pub(super) fn assign(partitions: &Assigned, members: &[Subscriber<'_>]) -> Vec<Assigned> {
    let mut assigned = vec![Assigned::new(); members.len()];
    let partitions: Vec<_> = partitions.iter().copied().collect();
    if members
        .windows(2)
        .all(|pair| pair[0].topics == pair[1].topics)
    {
        let topics = members.first().map(|member| member.topics);
        let is_subscribed = |p: &TopicIdPartition| topics.is_some_and(|t| t.contains(&p.topic));
        let partitions: Vec<_> = partitions.into_iter().filter(is_subscribed).collect();
        let all: Vec<_> = (0..members.len()).collect();
        distribute(&partitions, members, &all, &mut assigned);
        return assigned;
    }
    for topic in partitions.chunk_by(|a, b| a.topic == b.topic) {
        let is_subscriber = |at: &usize| members[*at].topics.contains(&topic[0].topic);
        let subscribers: Vec<_> = (0..members.len()).filter(is_subscriber).collect();
        distribute(topic, members, &subscribers, &mut assigned);
    }
    assigned
}

/// Assigns partitions, which are sorted, to the members with the indexes `subscribers`.
fn distribute(
    partitions: &[TopicIdPartition],
    members: &[Subscriber<'_>],
    subscribers: &[usize],
    assigned: &mut [Assigned],
) {
    if partitions.is_empty() || subscribers.is_empty() {
        return;
    }
    // Members per partition.
    let sharing = subscribers.len().div_ceil(partitions.len());
    let places = sharing * partitions.len();
    let share_end = |rank: usize| (rank * places).div_ceil(subscribers.len());
    let mut holders = vec![0; partitions.len()];
    let mut rooms = Vec::new();
    for (rank, &at) in subscribers.iter().enumerate() {
        let size = share_end(rank + 1) - share_end(rank);
        let previous = members[at]
            .previous
            .range(partitions[0]..=partitions[partitions.len() - 1]);
        let mut kept: Vec<_> = previous
            .filter_map(|p| partitions.binary_search(p).ok())
            .collect();
        // A member with too many partitions gives up the first ones, as in Apache Kafka.
        kept.drain(..kept.len().saturating_sub(size));
        kept.retain(|&index| holders[index] < sharing);
        for &index in &kept {
            holders[index] += 1;
            assigned[at].insert(partitions[index]);
        }
        rooms.push((at, size - kept.len()));
    }
    // Partitions that may have more members, those with the fewest first.
    let open = holders.into_iter().enumerate();
    let open = open.filter(|(_, count)| *count < sharing);
    let mut open: BTreeSet<_> = open.map(|(index, count)| (count, index)).collect();
    for (at, room) in rooms {
        for _ in 0..room {
            let is_new = |(_, index): &&(usize, usize)| !assigned[at].contains(&partitions[*index]);
            let Some(&(count, index)) = open.iter().find(is_new) else {
                break;
            };
            open.remove(&(count, index));
            if count + 1 < sharing {
                open.insert((count + 1, index));
            }
            assigned[at].insert(partitions[index]);
        }
    }
}

#[cfg(test)]
mod tests;
