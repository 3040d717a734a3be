//! The changes that a goal requires whatever they cost: other racks, successors of drained replicas, and a new
//! replication factor. The search improves on the places that are chosen here.

use super::{brokers::Role, model::Model};
use crate::balance::space::Margin;

/// The reason why a partition cannot get another replica.
#[derive(Clone, Copy, Debug)]
pub(super) enum Obstacle {
    /// No further broker is open. The partition can have only this number of replicas.
    Brokers(usize),
    /// No broker has space. This one has the most.
    Space(usize),
}

/// The state of a replica. A lower replication factor removes the later kinds first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Condition {
    /// In sync, on a broker that the goal excludes.
    Excluded,
    InSync,
    Lagging,
    Down,
}

impl Model<'_> {
    /// The open brokers that are not among `replicas`.
    fn others(&self, replicas: &[usize]) -> impl Iterator<Item = usize> {
        let open = self.brokers.open.iter().copied();
        open.filter(|it| !replicas.contains(it))
    }

    /// The broker with space whose rack has the fewest of `replicas`, and among those the one with the least load.
    fn best_addition(&self, index: usize, replicas: &[usize], margin: Margin) -> Option<usize> {
        let item = &self.items[index];
        let fitting = self.others(replicas);
        let ranks = fitting.filter(|it| self.fits(item, *it, margin)).map(|it| {
            let crowding = self.brokers.in_rack_of(it, replicas);
            (crowding, self.replica_change(item, it, 1.0), it)
        });
        let best = ranks.min_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)));
        best.map(|it| it.2)
    }

    /// Moves as few replicas of an item as it takes to spread them evenly over the racks. Returns false if a lack of
    /// space prevents that.
    pub(super) fn spread_over_racks(&mut self, index: usize) -> bool {
        loop {
            let (brokers, item) = (self.brokers, &self.items[index]);
            let crowding = |broker: usize| brokers.in_rack_of(broker, &item.current);
            let open = item.current.iter().filter(|it| brokers.is_open(**it));
            // The last of equal ones, so that the leader stays.
            let Some(from) = open.copied().max_by_key(|it| crowding(*it)) else {
                return true;
            };
            let is_better = |to: &usize| crowding(*to) + 1 < crowding(from);
            if crowding(from) < 2 || !self.others(&item.current).any(|it| is_better(&it)) {
                return true;
            }
            let to = self.best_addition(index, &item.current, Margin::Wide);
            let Some(to) = to.filter(is_better) else {
                return false;
            };
            let replace = |it: &usize| if *it == from { to } else { *it };
            self.place(index, item.current.iter().map(replace).collect());
        }
    }

    /// Gives an item `factor` replicas, none of them on a drained broker. The preferred leader stays if it is in
    /// sync. After an error the item is as it was.
    pub(super) fn resize(
        &mut self,
        index: usize,
        factor: usize,
        condition: &dyn Fn(usize) -> Condition,
    ) -> Result<(), Obstacle> {
        let (brokers, item) = (self.brokers, &self.items[index]);
        let mut replicas = item.current.clone();
        replicas.retain(|it| brokers.roles[*it] != Role::Drained);
        while replicas.len() > factor {
            let ranks = replicas.iter().enumerate().map(|(place, it)| {
                let crowding = brokers.in_rack_of(*it, &replicas);
                let is_expendable = place > 0 || condition(*it) > Condition::InSync;
                let rank = (
                    is_expendable,
                    condition(*it),
                    crowding,
                    !brokers.is_open(*it),
                    place > 0,
                );
                (rank, -self.replica_change(item, *it, -1.0), place)
            });
            let worst = ranks.max_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)));
            replicas.remove(worst.map_or(0, |it| it.2));
        }
        let former = self.place(index, replicas.clone());
        while replicas.len() < factor {
            let Some(to) = self.best_addition(index, &replicas, Margin::Narrow) else {
                let others = || self.others(&replicas);
                let possible = replicas.len() + others().count();
                let roomiest = others().max_by_key(|it| self.space.room(*it, Margin::Narrow));
                self.place(index, former);
                let roomiest = roomiest.filter(|_| possible >= factor);
                return Err(roomiest.map_or(Obstacle::Brokers(possible), Obstacle::Space));
            };
            replicas.push(to);
            self.place(index, replicas.clone());
        }
        if replicas.first() != former.first() {
            // An excluded broker, or one that is down, does not succeed the leader.
            replicas.sort_by_key(|it| !brokers.is_open(*it));
            self.place(index, replicas);
        }
        Ok(())
    }
}
