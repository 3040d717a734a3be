//! The assignor `uniform`.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::TopicId;

use super::{Subscriber, exists, partitions_of};
use crate::partition_set::TopicIdPartition;

type Assigned = BTreeSet<TopicIdPartition>;

pub(super) fn assign(topics: &BTreeMap<TopicId, i32>, members: &[Subscriber<'_>]) -> Vec<Assigned> {
    let is_same = |pair: &[Subscriber<'_>]| {
        std::ptr::eq(pair[0].topics, pair[1].topics) || pair[0].topics == pair[1].topics
    };
    if members.windows(2).all(is_same) {
        assign_to_equals(topics, members)
    } else {
        Balancer::new(topics, members).run()
    }
}

/// Assigns topics that all members subscribe to. The numbers of partitions differ by one at most.
fn assign_to_equals(topics: &BTreeMap<TopicId, i32>, members: &[Subscriber<'_>]) -> Vec<Assigned> {
    let Some(first) = members.first() else {
        return Vec::new();
    };
    let all = || first.topics.iter().flat_map(|&t| partitions_of(topics, t));
    let quota = all().count() / members.len();
    // Members that get one partition more than `quota`.
    let mut longer = all().count() % members.len();

    let mut taken = Assigned::new();
    let mut released = Vec::new();
    let mut assigned = Vec::new();
    for (at, member) in members.iter().enumerate() {
        let is_longer = longer > 0;
        longer -= usize::from(is_longer);
        let mut room = quota + usize::from(is_longer);
        let mut kept = Assigned::new();
        let is_valid = |p: &TopicIdPartition| first.topics.contains(&p.topic) && exists(topics, *p);
        for partition in member.previous.iter().copied().filter(is_valid) {
            if room == 0 {
                released.push(partition);
            } else if taken.insert(partition) {
                kept.insert(partition);
                room -= 1;
            }
        }
        // If this member does not fill its extra place, a later member gets it, so that it can keep
        // one more of its partitions. That is not possible if all later members have an extra place
        // already.
        if is_longer && room > 0 && members.len() - at - 1 > longer {
            room -= 1;
            longer += 1;
        }
        assigned.push((kept, room));
    }

    // Assign partitions without a previous owner first, then those that a member had to give up.
    let had: Assigned = released.iter().copied().collect();
    let fresh = all().filter(|p| !taken.contains(p) && !had.contains(p));
    let mut free: Vec<_> = fresh.collect();
    for partition in released {
        if taken.insert(partition) {
            free.push(partition);
        }
    }
    let mut free = free.into_iter();
    let fill = |(mut kept, room): (Assigned, usize)| {
        kept.extend(free.by_ref().take(room));
        kept
    };
    assigned.into_iter().map(fill).collect()
}

/// Assigns topics to members whose subscriptions differ. Equal numbers of partitions matter more than keeping
/// partitions where they are.
struct Balancer<'a> {
    topics: &'a BTreeMap<TopicId, i32>,
    assigned: Vec<Assigned>,
    /// The topics with the indexes of their subscribers, in the order in which they are assigned.
    subscribers: Vec<(TopicId, Vec<usize>)>,
}

impl<'a> Balancer<'a> {
    fn new(topics: &'a BTreeMap<TopicId, i32>, members: &[Subscriber<'_>]) -> Self {
        let mut by_topic: BTreeMap<TopicId, Vec<usize>> = BTreeMap::new();
        for (at, member) in members.iter().enumerate() {
            for topic in member.topics.iter().filter(|t| topics.contains_key(t)) {
                by_topic.entry(*topic).or_default().push(at);
            }
        }
        // Topics with many partitions per subscriber are assigned first, so that the rest can even
        // out the numbers. The quotients are compared as fractions: a/b > c/d if a*d > c*b.
        let mut subscribers: Vec<_> = by_topic.into_iter().collect();
        let size = |topic: &TopicId| partitions_of(topics, *topic).count();
        subscribers.sort_by(|(a, of_a), (b, of_b)| {
            let density = (size(b) * of_a.len()).cmp(&(size(a) * of_b.len()));
            density.then_with(|| (of_a.len(), a).cmp(&(of_b.len(), b)))
        });
        Self {
            topics,
            assigned: vec![Assigned::new(); members.len()],
            subscribers,
        }
        .keep_previous(members)
    }

    fn keep_previous(mut self, members: &[Subscriber<'_>]) -> Self {
        let mut taken = Assigned::new();
        for (member, assigned) in members.iter().zip(&mut self.assigned) {
            for &partition in member.previous {
                if member.topics.contains(&partition.topic)
                    && exists(self.topics, partition)
                    && taken.insert(partition)
                {
                    assigned.insert(partition);
                }
            }
        }
        self
    }

    fn run(mut self) -> Vec<Assigned> {
        let subscribers = std::mem::take(&mut self.subscribers);
        for (topic, members) in &subscribers {
            self.assign_free(*topic, members);
        }
        for _ in 0..ROUNDS_MAX {
            let mut has_moved = false;
            for (topic, members) in &subscribers {
                has_moved |= self.level(*topic, members);
            }
            if !has_moved {
                break;
            }
        }
        self.assigned
    }

    /// Assigns each free partition of a topic to the subscriber with the fewest partitions.
    fn assign_free(&mut self, topic: TopicId, members: &[usize]) {
        let owned = members
            .iter()
            .flat_map(|&at| of_topic(&self.assigned[at], topic));
        let owned: Assigned = owned.copied().collect();
        let mut loads = Loads::new(&self.assigned, members);
        for partition in partitions_of(self.topics, topic).filter(|p| !owned.contains(p)) {
            let Some(least) = loads.least() else {
                return;
            };
            self.assigned[least.at].insert(partition);
            loads.change(least, least.count + 1);
        }
    }

    /// Moves partitions of a topic from the subscriber with most partitions to the one with the fewest, as long
    /// as their numbers differ by more than one. Returns whether anything has moved.
    fn level(&mut self, topic: TopicId, members: &[usize]) -> bool {
        let mut loads = Loads::new(&self.assigned, members);
        let mut has_moved = false;
        loop {
            let has_topic = |at: usize| of_topic(&self.assigned[at], topic).next().is_some();
            let (Some(least), Some(most)) = (loads.least(), loads.most(has_topic)) else {
                return has_moved;
            };
            if most.count <= least.count + 1 {
                return has_moved;
            }
            let Some(&partition) = of_topic(&self.assigned[most.at], topic).next_back() else {
                return has_moved;
            };
            self.assigned[most.at].remove(&partition);
            self.assigned[least.at].insert(partition);
            loads.change(most, most.count - 1);
            loads.change(least, least.count + 1);
            has_moved = true;
        }
    }
}

/// How many partitions a subscriber has. Ties are broken by the number of partitions before this
/// topic, the fewest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Load {
    count: usize,
    rank: usize,
    /// Index of the member.
    at: usize,
}

struct Loads(BTreeSet<Load>);

impl Loads {
    fn new(assigned: &[Assigned], members: &[usize]) -> Self {
        let mut order: Vec<_> = members.iter().map(|&at| (assigned[at].len(), at)).collect();
        order.sort_unstable();
        let ranked = order.into_iter().enumerate();
        Self(
            ranked
                .map(|(rank, (count, at))| Load { count, rank, at })
                .collect(),
        )
    }

    fn least(&self) -> Option<Load> {
        self.0.first().copied()
    }

    fn most(&self, is_meant: impl Fn(usize) -> bool) -> Option<Load> {
        self.0.iter().rev().find(|load| is_meant(load.at)).copied()
    }

    fn change(&mut self, load: Load, count: usize) {
        self.0.remove(&load);
        self.0.insert(Load { count, ..load });
    }
}

/// The partitions of one topic.
fn of_topic(
    assigned: &Assigned,
    topic: TopicId,
) -> impl DoubleEndedIterator<Item = &TopicIdPartition> {
    let at = |partition| TopicIdPartition { topic, partition };
    assigned.range(at(0)..=at(i32::MAX))
}

/// Limit for the rounds in which partitions are moved. Each one only makes the numbers more equal; the limit is
/// Apache Kafka's.
const ROUNDS_MAX: usize = 16;
