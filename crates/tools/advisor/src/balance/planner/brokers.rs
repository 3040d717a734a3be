//! The brokers of a plan: their roles, racks and disk sizes.

use std::collections::{BTreeMap, BTreeSet};

use crate::balance::{BalanceError, Goal, Layout};

/// The part of a broker in a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// Gets and loses replicas.
    Open,
    /// Keeps its replicas and gets no more: it is excluded, closed or down.
    Fixed,
    /// Loses all its replicas.
    Drained,
}

/// The brokers that are running or have replicas, numbered from 0 in the order of their ids.
#[derive(Debug)]
pub(super) struct Brokers {
    pub(super) ids: Vec<i32>,
    pub(super) roles: Vec<Role>,
    pub(super) capacities: Vec<Option<u64>>,
    /// The numbers of the open brokers.
    pub(super) open: Vec<usize>,
    /// The number of each broker's rack.
    racks: Vec<usize>,
}

impl Brokers {
    pub(super) fn of(layout: &Layout, goal: &Goal) -> Result<Self, BalanceError> {
        let mut ids: BTreeSet<i32> = layout.brokers.keys().copied().collect();
        ids.extend(&layout.fenced);
        for partition in layout.partitions.values() {
            ids.extend(&partition.replicas);
            ids.extend(partition.removing.iter().flatten());
        }
        let mut named = goal.drained.iter().chain(&goal.excluded);
        if let Some(unknown) = named.find(|id| !ids.contains(id)) {
            return Err(BalanceError::UnknownBroker(*unknown));
        }
        let mut running = layout.brokers.values();
        let has_racks = !goal.ignores_racks && running.any(|broker| broker.rack.is_some());
        let unfit = layout.unfit_brokers(goal);
        let mut numbers = BTreeMap::new();
        let (mut roles, mut racks, mut capacities) = (Vec::new(), Vec::new(), Vec::new());
        for (number, id) in ids.iter().enumerate() {
            let broker = layout.brokers.get(id);
            let role = if goal.drained.contains(id) {
                Role::Drained
            } else if goal.excluded.contains(id)
                || unfit.contains(id)
                || broker.is_none_or(|it| it.is_closed)
            {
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
            capacities.push(broker.and_then(|it| it.capacity_bytes));
        }
        let open = (0..roles.len()).filter(|it| roles[*it] == Role::Open);
        Ok(Self {
            ids: Vec::from_iter(ids),
            open: open.collect(),
            roles,
            capacities,
            racks,
        })
    }

    pub(super) fn number(&self, id: i32) -> Option<usize> {
        self.ids.binary_search(&id).ok()
    }

    pub(super) fn is_open(&self, broker: usize) -> bool {
        self.roles[broker] == Role::Open
    }

    /// Number of `replicas` in the rack of `broker`.
    pub(super) fn in_rack_of(&self, broker: usize, replicas: &[usize]) -> usize {
        let rack = self.racks[broker];
        replicas
            .iter()
            .filter(|it| self.racks[**it] == rack)
            .count()
    }

    pub(super) fn rack_count(&self, replicas: &[usize]) -> usize {
        let is_first = |at: &usize| self.in_rack_of(replicas[*at], &replicas[..*at]) == 0;
        (0..replicas.len()).filter(is_first).count()
    }

    /// Whether `replicas` are spread over racks at least as evenly after a move.
    pub(super) fn keeps_racks(&self, replicas: &[usize], from: usize, to: usize) -> bool {
        self.racks[from] == self.racks[to]
            || self.in_rack_of(to, replicas) < self.in_rack_of(from, replicas)
    }
}
