//! Computes a plan from a layout. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::{Saturate, TopicPartition};

use super::{
    BalanceError, BrokerChange, Goal, Layout, Move, PartitionLayout, Plan,
    spread::{Item, even_out},
};

/// The largest size that counts in a cost, so that sums of costs cannot overflow: 256 TiB.
const MAX_SIZE: u64 = 1 << 48;

/// The part of a broker in a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// Gets and loses replicas.
    Open,
    /// Keeps its replicas and gets no more: it is excluded, closed or down.
    Fixed,
    /// Loses all its replicas.
    Drained,
}

/// The brokers that are running or have replicas, numbered from 0 in the order of their ids.
#[derive(Debug)]
struct Brokers {
    ids: Vec<i32>,
    roles: Vec<Role>,
    /// The number of each broker's rack.
    racks: Vec<usize>,
}

impl Layout {
    /// The plan that reaches `goal`. The same layout and goal give the same plan.
    ///
    /// # Errors
    /// [`BalanceError::UnknownBroker`], [`BalanceError::MissingRack`],
    /// [`BalanceError::TooFewBrokers`], [`BalanceError::NoLeader`] or [`BalanceError::NoSpace`].
    pub fn plan(&self, goal: &Goal) -> Result<Plan, BalanceError> {
        let brokers = Brokers::of(self, goal)?;
        let partitions = self.partitions.values();
        let is_free: Vec<_> = partitions.map(|it| self.is_free(it, goal)).collect();
        let replicas = self.place_replicas(&brokers, &is_free, goal)?;
        let leaders = choose_leaders(&brokers, &replicas, &is_free, goal);
        let mut plan = Plan {
            goal: goal.clone(),
            ..Plan::default()
        };
        for id in &brokers.ids {
            let broker = self.brokers.get(id);
            let change = BrokerChange {
                rack: broker.and_then(|broker| broker.rack.clone()),
                is_running: broker.is_some(),
                ..BrokerChange::default()
            };
            plan.brokers.insert(*id, change);
        }
        for (index, (partition, state)) in self.partitions.iter().enumerate() {
            let item = &replicas[index];
            let mut order = in_former_positions(item);
            order.sort_by_key(|broker| !leaders[index].current.contains(broker));
            let to = order.into_iter().map(|it| brokers.ids[it]).collect();
            if brokers.rack_count(&item.current) < brokers.rack_count(&item.original) {
                plan.in_fewer_racks.push(partition.clone());
            }
            plan.add(partition, state, to, is_free[index]);
        }
        self.check_space(&plan)?;
        Ok(plan)
    }

    /// Whether a plan may change the partition.
    fn is_free(&self, partition: &PartitionLayout, goal: &Goal) -> bool {
        let mut replicas = partition.replicas.iter();
        partition.removing.is_none()
            && if goal.drained.is_empty() {
                partition.leader.is_some() && replicas.all(|id| self.brokers.contains_key(id))
            } else {
                replicas.any(|id| goal.drained.contains(id))
            }
    }

    fn place_replicas(
        &self,
        brokers: &Brokers,
        is_free: &[bool],
        goal: &Goal,
    ) -> Result<Vec<Item>, BalanceError> {
        let is_drain = !goal.drained.is_empty();
        let mut loads = vec![0; brokers.ids.len()];
        let mut items = Vec::with_capacity(self.partitions.len());
        for partition in self.partitions.values() {
            let replicas = partition.replicas.iter();
            let original: Vec<_> = replicas.filter_map(|id| brokers.number(*id)).collect();
            original.iter().for_each(|broker| loads[*broker] += 1);
            // An empty replica costs something too, so that none moves without need.
            let weight = (partition.size.min(MAX_SIZE) + 1).saturate();
            let current = original.clone();
            items.push(Item {
                original,
                current,
                weight,
            });
        }
        let partitions = self.partitions.iter().zip(&mut items).zip(is_free);
        for (((partition, state), item), _) in partitions.filter(|(_, is_free)| **is_free) {
            if !is_drain {
                brokers.spread_over_racks(&mut item.current, &mut loads);
            } else if state.leader.is_none() {
                return Err(BalanceError::NoLeader(partition.clone()));
            } else {
                brokers.replace_drained(partition, &mut item.current, &mut loads)?;
            }
        }
        even_out(&mut items, loads.len(), |index, item, from, to| {
            is_free[index]
                && !(is_drain && item.original.contains(&from))
                && brokers.are_open(from, to)
                && brokers.keeps_racks(&item.current, from, to)
        });
        Ok(items)
    }

    fn check_space(&self, plan: &Plan) -> Result<(), BalanceError> {
        for (id, change) in &plan.brokers {
            let needed = change.after.bytes.saturating_sub(change.before.bytes);
            let free = self.brokers.get(id).and_then(|broker| broker.free_bytes);
            if let Some(free) = free.filter(|free| needed > *free) {
                let broker = *id;
                return Err(BalanceError::NoSpace {
                    broker,
                    needed,
                    free,
                });
            }
        }
        Ok(())
    }
}

/// The preferred leader of each partition, as an item with one copy.
fn choose_leaders(
    brokers: &Brokers,
    replicas: &[Item],
    is_free: &[bool],
    goal: &Goal,
) -> Vec<Item> {
    let first = |brokers: &[usize]| brokers.iter().copied().take(1).collect();
    let leaders = replicas.iter().map(|item| Item {
        original: first(&item.original),
        current: first(&in_former_positions(item)),
        weight: 1,
    });
    let mut leaders: Vec<_> = leaders.collect();
    even_out(&mut leaders, brokers.ids.len(), |index, item, from, to| {
        is_free[index]
            && replicas[index].current.contains(&to)
            && brokers.are_open(from, to)
            && (goal.drained.is_empty() || !item.original.contains(&from))
    });
    leaders
}

/// The replicas of `item`: those that stay in their former positions, and the new ones in the rest.
fn in_former_positions(item: &Item) -> Vec<usize> {
    let mut added = item.current.iter().filter(|it| !item.original.contains(it));
    let places = item.original.iter().filter_map(|broker| {
        if item.current.contains(broker) {
            Some(broker)
        } else {
            added.next()
        }
    });
    places.copied().collect()
}

impl Plan {
    /// Records that `partition` ends up with the replicas `to`.
    fn add(
        &mut self,
        partition: &TopicPartition,
        state: &PartitionLayout,
        to: Vec<i32>,
        is_free: bool,
    ) {
        let drained = &self.goal.drained;
        let mut holders = state.replicas.iter().chain(state.removing.iter().flatten());
        let mut leader = state.leader;
        let preferred = to.first().copied();
        if to != state.replicas {
            leader = preferred;
            self.moves.push(Move {
                partition: partition.clone(),
                from: state.replicas.clone(),
                to: to.clone(),
                size: state.size,
            });
        } else if !is_free {
            if drained.is_empty() || holders.any(|id| drained.contains(id)) {
                self.skipped.push(partition.clone());
            }
        } else if leader != preferred
            && preferred.is_some_and(|id| !self.goal.excluded.contains(&id))
        {
            leader = preferred;
            self.elections.push(partition.clone());
        }
        let sides = [(&state.replicas, state.leader, false), (&to, leader, true)];
        for (replicas, leader, is_after) in sides {
            for id in replicas {
                let change = self.brokers.entry(*id).or_default();
                let load = if is_after {
                    &mut change.after
                } else {
                    &mut change.before
                };
                load.replicas += 1;
                load.leaders += usize::from(leader == Some(*id));
                load.bytes = load.bytes.saturating_add(state.size);
            }
        }
    }
}

impl Brokers {
    fn of(layout: &Layout, goal: &Goal) -> Result<Self, BalanceError> {
        let mut ids: BTreeSet<i32> = layout.brokers.keys().copied().collect();
        for partition in layout.partitions.values() {
            ids.extend(
                partition
                    .replicas
                    .iter()
                    .chain(partition.removing.iter().flatten()),
            );
        }
        let mut named = goal.drained.iter().chain(&goal.excluded);
        if let Some(unknown) = named.find(|id| !ids.contains(id)) {
            return Err(BalanceError::UnknownBroker(*unknown));
        }
        let mut running = layout.brokers.values();
        let has_racks = !goal.ignores_racks && running.any(|broker| broker.rack.is_some());
        let mut numbers = BTreeMap::new();
        let (mut roles, mut racks) = (Vec::new(), Vec::new());
        for (number, id) in ids.iter().enumerate() {
            let broker = layout.brokers.get(id);
            let role = if goal.drained.contains(id) {
                Role::Drained
            } else if goal.excluded.contains(id) || broker.is_none_or(|it| it.is_closed) {
                Role::Fixed
            } else {
                Role::Open
            };
            racks.push(match broker.and_then(|broker| broker.rack.as_ref()) {
                _ if !has_racks => 0,
                Some(rack) => *numbers.entry(rack).or_insert(number),
                None if role == Role::Open => return Err(BalanceError::MissingRack(*id)),
                // The rack of a broker that is down is unknown.
                None => number,
            });
            roles.push(role);
        }
        let ids = Vec::from_iter(ids);
        Ok(Self { ids, roles, racks })
    }

    fn number(&self, id: i32) -> Option<usize> {
        self.ids.binary_search(&id).ok()
    }

    fn are_open(&self, from: usize, to: usize) -> bool {
        self.roles[from] == Role::Open && self.roles[to] == Role::Open
    }

    /// Number of `replicas` in the rack of `broker`.
    fn in_rack_of(&self, broker: usize, replicas: &[usize]) -> usize {
        let rack = self.racks[broker];
        replicas
            .iter()
            .filter(|it| self.racks[**it] == rack)
            .count()
    }

    fn rack_count(&self, replicas: &[usize]) -> usize {
        let racks: BTreeSet<_> = replicas.iter().map(|it| self.racks[*it]).collect();
        racks.len()
    }

    /// Whether `replicas` are spread over racks at least as evenly after a move.
    fn keeps_racks(&self, replicas: &[usize], from: usize, to: usize) -> bool {
        self.racks[from] == self.racks[to]
            || self.in_rack_of(to, replicas) < self.in_rack_of(from, replicas)
    }

    /// The open broker without a replica whose rack has the fewest of `replicas`.
    fn best_addition(&self, replicas: &[usize], loads: &[usize]) -> Option<usize> {
        let open = (0..self.ids.len()).filter(|it| self.roles[*it] == Role::Open);
        open.filter(|it| !replicas.contains(it))
            .min_by_key(|it| (self.in_rack_of(*it, replicas), loads[*it]))
    }

    /// Moves as few of `replicas` as it takes to spread them evenly over the racks.
    fn spread_over_racks(&self, replicas: &mut Vec<usize>, loads: &mut [usize]) {
        loop {
            let open = replicas.iter().filter(|it| self.roles[**it] == Role::Open);
            let crowded = open.map(|it| (self.in_rack_of(*it, replicas), loads[*it], *it));
            let Some((count @ 2.., _, from)) = crowded.max() else {
                return;
            };
            let to = self.best_addition(replicas, loads);
            let Some(to) = to.filter(|to| self.in_rack_of(*to, replicas) + 1 < count) else {
                return;
            };
            replicas.retain(|it| *it != from);
            replicas.push(to);
            loads[from] -= 1;
            loads[to] += 1;
        }
    }

    fn replace_drained(
        &self,
        partition: &TopicPartition,
        replicas: &mut Vec<usize>,
        loads: &mut [usize],
    ) -> Result<(), BalanceError> {
        let factor = replicas.len();
        replicas.retain(|it| self.roles[*it] != Role::Drained);
        while replicas.len() < factor {
            let Some(to) = self.best_addition(replicas, loads) else {
                return Err(BalanceError::TooFewBrokers {
                    partition: partition.clone(),
                    replicas: factor,
                    brokers: replicas.len(),
                });
            };
            replicas.push(to);
            loads[to] += 1;
        }
        Ok(())
    }
}
