//! A cluster while it is being planned: the places of the replicas, and the loads that follow from them.
//!
//! Responsible for keeping loads and free space in step with the places. Not responsible for choosing moves.
//!
//! M1  each gauge's value is the sum over the current replicas that count
//! M2  each replica outside its original brokers has space reserved; a replica that leaves frees none, because its
//!     broker deletes it only some time after the move

use super::{
    brokers::{Brokers, Role},
    gauges::{
        Amounts, BYTES, Gauge, LEADER_TRAFFIC, LEADERS, LEAST_SCALES, MEASURES, REPLICAS, Share,
        TRAFFIC,
    },
};
use crate::balance::space::{Margin, Space};

/// A topic is large if it has this part of the cluster's bytes, traffic or replicas, or as much as one broker.
const LARGE_TOPIC: f64 = 0.025;

/// The factor above that limit from which a topic is the reason for a plan. A topic that grows past the limit is then
/// spread along with the next plan, and does not cause one.
const DECISIVE_TOPIC: f64 = 1.5;

/// The part of the mean by which a broker's counts may be off in a cluster with load, without being a reason for a plan.
const COUNT_SLACK: f64 = 0.05;

/// The changes that a plan may make to a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Freedom {
    None,
    /// Only the choices that the goal forces: where new replicas go, which ones are dropped, and who succeeds a leader.
    Forced,
    Any,
}

/// A partition. Brokers are given by their numbers, the preferred leader first.
#[derive(Clone, Debug)]
pub(super) struct Item {
    pub(super) size: u64,
    /// The load of its leader. All zero if the partition does not count.
    pub(super) amounts: Amounts,
    /// The number of its topic.
    pub(super) topic: usize,
    pub(super) freedom: Freedom,
    pub(super) original: Vec<usize>,
    /// The replicas against which the cost of a move is counted.
    pub(super) base: Vec<usize>,
    pub(super) current: Vec<usize>,
    /// The broker and the directory of each new replica.
    pub(super) reserved: Vec<(usize, usize)>,
}

#[derive(Debug)]
pub(super) struct Model<'a> {
    pub(super) brokers: &'a Brokers,
    pub(super) items: Vec<Item>,
    pub(super) space: Space,
    pub(super) gauges: Vec<[Gauge; MEASURES]>,
    /// For each topic, the gauges of each broker. Empty unless the topic is large.
    topics: Vec<Vec<[Gauge; 2]>>,
    /// The numbers of the topics whose spread is a reason for a plan.
    decisive_topics: Vec<usize>,
    /// The mean load of a broker, or the least scale if that is more.
    pub(super) scales: Amounts,
}

impl Item {
    /// The current replicas: the leader, then those that stay in their former positions, with the new ones in the rest.
    pub(super) fn ordered(&self) -> Vec<usize> {
        let mut added = self.current.iter().filter(|it| !self.original.contains(it));
        let places = self.original.iter().filter_map(|broker| {
            if self.current.contains(broker) {
                Some(broker)
            } else {
                added.next()
            }
        });
        let mut order: Vec<_> = places.copied().collect();
        order.extend(added);
        order.sort_by_key(|broker| Some(broker) != self.current.first());
        order
    }
}

impl<'a> Model<'a> {
    pub(super) fn new(brokers: &'a Brokers, items: Vec<Item>, space: Space) -> Self {
        let mut model = Self {
            brokers,
            items,
            space,
            gauges: Vec::new(),
            topics: Vec::new(),
            decisive_topics: Vec::new(),
            scales: LEAST_SCALES,
        };
        model.measure();
        model
    }

    /// Computes the fair shares and all gauges anew. Moves between open brokers change no share.
    pub(super) fn measure(&mut self) {
        let roles = &self.brokers.roles;
        let is_open: Vec<_> = roles.iter().map(|it| *it == Role::Open).collect();
        let shares = Share::of_all(&self.brokers.capacities, &is_open);
        let topic_count = self.items.last().map_or(0, |it| it.topic + 1);
        let mut topics = vec![[0.0; MEASURES]; topic_count];
        for item in &self.items {
            for (place, broker) in item.current.iter().enumerate() {
                let measures = if place == 0 { MEASURES } else { LEADER_TRAFFIC };
                for measure in (0..measures).filter(|_| roles[*broker] != Role::Fixed) {
                    topics[item.topic][measure] += item.amounts[measure];
                }
            }
        }
        let totals: Amounts = std::array::from_fn(|at| topics.iter().map(|it| it[at]).sum());
        let even = shares.iter().flatten().next().map_or(1.0, |it| it.even);
        self.scales = std::array::from_fn(|at| LEAST_SCALES[at].max(totals[at] * even));
        let gauges = |share: &Option<Share>| share.map(|it| it.gauges(&totals)).unwrap_or_default();
        self.gauges = shares.iter().map(gauges).collect();
        let large = (LARGE_TOPIC / even).min(1.0);
        let topic_gauges = |topic: &Amounts| {
            let (part, counts) = (
                self.part_of_broker(topic),
                [topic[REPLICAS], topic[LEADERS]],
            );
            if part < large || topic[LEADERS] < 2.0 {
                return Vec::new();
            }
            let gauges = |it: Share| it.topic_gauges(counts, part / topic[REPLICAS]);
            let all = shares.iter().map(|it| it.map(gauges).unwrap_or_default());
            all.collect()
        };
        self.topics = topics.iter().map(topic_gauges).collect();
        let is_decisive = |at: &usize| self.part_of_broker(&topics[*at]) >= large * DECISIVE_TOPIC;
        self.decisive_topics = (0..topics.len()).filter(is_decisive).collect();
        (0..self.items.len()).for_each(|index| self.count(index, 1.0));
    }

    /// The part of a broker's mean load that `amounts` make up, by the measure in which it is largest.
    fn part_of_broker(&self, amounts: &Amounts) -> f64 {
        let parts = [BYTES, TRAFFIC, REPLICAS].map(|at| amounts[at] / self.scales[at]);
        parts.into_iter().fold(0.0, f64::max)
    }

    /// Adds the current replicas of an item to the gauges, or with a `sign` of -1 takes them away.
    fn count(&mut self, index: usize, sign: f64) {
        let item = &self.items[index];
        for (place, broker) in item.current.iter().enumerate() {
            let measures = if place == 0 { MEASURES } else { LEADER_TRAFFIC };
            let gauges = self.gauges[*broker].iter_mut().zip(item.amounts);
            for (gauge, amount) in gauges.take(measures) {
                gauge.value += sign * amount;
            }
            if let Some([replicas, leaders]) = self.topics[item.topic].get_mut(*broker) {
                replicas.value += sign;
                leaders.value += if place == 0 { sign } else { 0.0 };
            }
        }
    }

    /// The change of the penalties if `broker` gets a replica of `item`, or with a `sign` of -1 loses it.
    pub(super) fn replica_change(&self, item: &Item, broker: usize, sign: f64) -> f64 {
        let gauges = &self.gauges[broker];
        let topic = self.topics[item.topic].get(broker);
        gauges[BYTES].change(sign * item.amounts[BYTES])
            + gauges[TRAFFIC].change(sign * item.amounts[TRAFFIC])
            + gauges[REPLICAS].change(sign)
            + topic.map_or(0.0, |it| it[0].change(sign))
    }

    /// The same for the leadership of `item`.
    pub(super) fn leader_change(&self, item: &Item, broker: usize, sign: f64) -> f64 {
        let gauges = &self.gauges[broker];
        let topic = self.topics[item.topic].get(broker);
        gauges[LEADER_TRAFFIC].change(sign * item.amounts[LEADER_TRAFFIC])
            + gauges[LEADERS].change(sign)
            + topic.map_or(0.0, |it| it[1].change(sign))
    }

    /// Whether `broker` has space for a replica of `item`.
    pub(super) fn fits(&self, item: &Item, broker: usize, margin: Margin) -> bool {
        item.original.contains(&broker) || self.space.fits(broker, item.size, margin)
    }

    /// Gives an item the replicas `brokers`, and returns its former ones. The new ones must [fit](Self::fits).
    pub(super) fn place(&mut self, index: usize, brokers: Vec<usize>) -> Vec<usize> {
        self.count(index, -1.0);
        let item = &mut self.items[index];
        for (broker, directory) in item.reserved.extract_if(.., |it| !brokers.contains(&it.0)) {
            self.space.release(broker, directory, item.size);
        }
        for broker in &brokers {
            if !item.original.contains(broker) && !item.current.contains(broker) {
                let directory = self.space.reserve(*broker, item.size, None);
                item.reserved.extend(directory.map(|it| (*broker, it)));
            }
        }
        let former = std::mem::replace(&mut item.current, brokers);
        self.count(index, 1.0);
        former
    }

    /// The excess of each broker, for each measure and each decisive topic. Each list is sorted, so an exchange of two
    /// brokers' loads changes nothing.
    ///
    /// Counts give way to load, so a small drift of the load can free a move that improves them. They get some slack,
    /// so that this is no reason for a plan.
    pub(super) fn excesses(&self) -> Vec<f64> {
        let mut all = Vec::new();
        let mut add = |slack: f64, gauges: &mut dyn Iterator<Item = &Gauge>| {
            let start = all.len();
            all.extend(gauges.map(|it| it.excess(slack)));
            all[start..].sort_by(f64::total_cmp);
        };
        let has_load = [BYTES, TRAFFIC]
            .into_iter()
            .any(|at| self.scales[at] > LEAST_SCALES[at]);
        for measure in 0..MEASURES {
            let has_slack = has_load && matches!(measure, REPLICAS | LEADERS);
            let slack = if has_slack {
                COUNT_SLACK * self.scales[measure]
            } else {
                0.0
            };
            add(slack, &mut self.gauges.iter().map(|it| &it[measure]));
        }
        for topic in self.decisive_topics.iter().map(|at| &self.topics[*at]) {
            (0..2).for_each(|kind| add(1.0, &mut topic.iter().map(|it| &it[kind])));
        }
        all
    }
}
