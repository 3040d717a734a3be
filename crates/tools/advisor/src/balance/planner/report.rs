//! Turns the result of a search into a [`Plan`].

use ottla_types::TopicPartition;

use super::{
    brokers::{Brokers, Role},
    gauges::{Amounts, MEASURES, Share},
    model::{Freedom, Model},
};
use crate::balance::{
    BrokerChange, Goal, Layout, Load, Measure, Move, PartitionLayout, Plan, Skew,
};

/// The measures in the order of [`Amounts`].
const NAMES: [Measure; MEASURES] = [
    Measure::Disk,
    Measure::Traffic,
    Measure::Replicas,
    Measure::LeaderTraffic,
    Measure::Leaders,
];

impl Plan {
    pub(super) fn of(layout: &Layout, goal: &Goal, model: &Model<'_>) -> Self {
        let brokers = model.brokers;
        let mut plan = Self {
            goal: goal.clone(),
            traffic_error: layout.traffic_error.clone(),
            is_partial_view: layout.lacks_settings || !layout.with_hidden_replicas.is_empty(),
            restriction_warnings: layout.restriction_warnings(goal),
            open_brokers: layout.open_brokers(goal),
            ..Self::default()
        };
        let mut loads = [(); 2].map(|()| vec![Load::default(); brokers.ids.len()]);
        for ((partition, state), item) in layout.partitions.iter().zip(&model.items) {
            let order = item.ordered();
            let to = order.iter().map(|it| brokers.ids[*it]).collect();
            let possible = brokers.rack_count(&item.original).min(order.len());
            if brokers.rack_count(&order) < possible {
                plan.in_fewer_racks.push(partition.clone());
            }
            for (broker, directory) in &item.reserved {
                let path = model.space.path(*broker, *directory);
                let key = (partition.clone(), brokers.ids[*broker]);
                plan.directories.extend(path.map(|it| (key, it.to_owned())));
            }
            let leader =
                if goal.concerns(partition, state) && layout.damage.holds(partition, state, goal) {
                    plan.damaged.push(partition.clone());
                    state.leader
                } else {
                    plan.add(partition, state, to, item.freedom)
                };
            let sides = [(&item.original, state.leader), (&order, leader)];
            for (loads, (replicas, leader)) in loads.iter_mut().zip(sides) {
                for broker in replicas {
                    loads[*broker].add(state, leader == Some(brokers.ids[*broker]));
                }
            }
        }
        let copying = plan.moves.iter().filter(|it| !it.added().is_empty());
        let topics = copying.map(|it| &it.partition.topic);
        let tiered = topics.filter(|it| layout.tiered.contains(*it));
        plan.tiered = tiered.map(ToString::to_string).collect();
        let [mut before, mut after] = loads;
        let is_running = |broker: usize| layout.brokers.contains_key(&brokers.ids[broker]);
        add_skews(&mut before, brokers, |it| {
            brokers.roles[it] != Role::Fixed && is_running(it)
        });
        let is_emptied = |it: usize| brokers.roles[it] == Role::Drained && goal.topics.is_empty();
        add_skews(&mut after, brokers, |it| {
            brokers.roles[it] != Role::Fixed && is_running(it) && !is_emptied(it)
        });
        for (number, id) in brokers.ids.iter().enumerate() {
            let change = BrokerChange {
                rack: layout.brokers.get(id).and_then(|it| it.rack.clone()),
                is_running: is_running(number),
                capacity_bytes: brokers.capacities[number],
                before: before[number],
                after: after[number],
            };
            plan.brokers.insert(*id, change);
        }
        plan
    }

    /// Records that `partition` ends up with the replicas `to`, and returns its leader after the plan.
    fn add(
        &mut self,
        partition: &TopicPartition,
        state: &PartitionLayout,
        to: Vec<i32>,
        freedom: Freedom,
    ) -> Option<i32> {
        let preferred = to.first().copied();
        if self.goal.includes(partition)
            && self
                .goal
                .replication_factor
                .is_some_and(|it| it <= state.min_isr && state.min_isr > 1)
        {
            self.tight_min_isr
                .insert(partition.topic.to_string(), state.min_isr);
        }
        if to.iter().any(|id| !state.replicas.contains(id)) {
            self.blocked
                .extend(state.is_blocked_by_copy().then(|| partition.clone()));
            self.at_risk
                .extend(state.may_elect_copy().then(|| partition.clone()));
        }
        if to != state.replicas {
            self.moves.push(Move {
                partition: partition.clone(),
                from: state.replicas.clone(),
                to,
                size: state.size,
            });
            return preferred;
        }
        if freedom == Freedom::None && self.goal.concerns(partition, state) {
            let is_pinned = self.goal.is_balance() && state.is_pinned();
            let list = if is_pinned {
                &mut self.pinned
            } else {
                &mut self.skipped
            };
            list.push(partition.clone());
        } else if freedom == Freedom::Any
            && state.leader != preferred
            && preferred.is_some_and(|id| !self.goal.excluded.contains(&id))
        {
            self.elections.push(partition.clone());
            return preferred;
        }
        state.leader
    }
}

impl Load {
    fn add(&mut self, partition: &PartitionLayout, is_leader: bool) {
        self.replicas += 1;
        self.bytes = self.bytes.saturating_add(partition.size);
        self.traffic = self.traffic.saturating_add(partition.traffic);
        if is_leader {
            self.leaders += 1;
            self.leader_traffic = self.leader_traffic.saturating_add(partition.traffic);
        }
    }

    const fn amounts(&self) -> Amounts {
        [
            self.bytes as f64,
            self.traffic as f64,
            self.replicas as f64,
            self.leader_traffic as f64,
            self.leaders as f64,
        ]
    }
}

/// Compares the loads of the brokers that take part with each other.
fn add_skews(loads: &mut [Load], brokers: &Brokers, takes_part: impl Fn(usize) -> bool) {
    let takes_part: Vec<_> = (0..loads.len()).map(takes_part).collect();
    let counted = || loads.iter().zip(&takes_part).filter(|it| *it.1);
    let totals = std::array::from_fn(|at| counted().map(|it| it.0.amounts()[at]).sum());
    let shares = Share::of_all(&brokers.capacities, &takes_part);
    for (load, share) in loads.iter_mut().zip(shares) {
        let Some(share) = share else { continue };
        let (mut gauges, amounts) = (share.gauges(&totals), load.amounts());
        let skews = gauges.iter_mut().enumerate().map(|(at, gauge)| {
            gauge.value = amounts[at];
            #[expect(clippy::cast_possible_truncation, reason = "rounded, and saturates")]
            let percent = (gauge.skew(at) * 100.0).round() as i32;
            let measure = NAMES[at];
            Skew { percent, measure }
        });
        // The first of equal ones, since load matters more than counts.
        load.skew = skews.rev().max_by_key(|it| it.percent.unsigned_abs());
    }
}
