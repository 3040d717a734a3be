//! Computes a plan from a layout. No I/O.
//!
//! The planner first makes the changes that the goal requires, and then searches for moves that even out the brokers.

mod brokers;
mod gauges;
mod model;
mod report;
mod required;
mod search;

use std::collections::BTreeSet;

use ottla_types::{
    TopicPartition,
    system_topics::{Protection, SystemTopic},
};

use self::{
    brokers::Brokers,
    model::{Freedom, Item, Model},
    required::{Condition, Obstacle},
};
use super::{
    BalanceError, Goal, Layout, PartitionLayout, Plan, Shortage,
    space::{Margin, Space},
};

/// The largest size or traffic that counts in a load, so that sums of them stay exact: 16 TiB.
const MAX_AMOUNT: u64 = 1 << 44;

/// The most bytes that the names of a goal's topics take in the record of a run.
pub(super) const MAX_TOPIC_BYTES: usize = 8000;

/// The treatment of a partition for which the goal cannot be reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Obstacles {
    Refuse,
    Skip,
}

impl Layout {
    /// The plan that reaches `goal`. The same layout and goal give the same plan.
    ///
    /// # Errors
    /// [`BalanceError::UnknownBroker`], [`BalanceError::UnknownTopic`], [`BalanceError::InvalidGoal`],
    /// [`BalanceError::MissingRack`], [`BalanceError::TooFewBrokers`], [`BalanceError::FactorTooHigh`],
    /// [`BalanceError::HiddenReplicas`], [`BalanceError::NoLeader`] or [`BalanceError::NoSpace`].
    pub fn plan(&self, goal: &Goal) -> Result<Plan, BalanceError> {
        self.plan_with(goal, Obstacles::Refuse)
    }

    pub(super) fn plan_with(
        &self,
        goal: &Goal,
        obstacles: Obstacles,
    ) -> Result<Plan, BalanceError> {
        self.check(goal)?;
        let brokers = Brokers::of(self, goal)?;
        let space = Space::new(brokers.ids.iter().map(|id| self.brokers.get(id)));
        let mut model = Model::new(&brokers, self.items(&brokers, goal), space);
        let mut lacks_space = false;
        if goal.is_balance() {
            for index in model.heaviest_first() {
                lacks_space |= !model.spread_over_racks(index);
            }
            // The moves to other racks are made anyway, so the search may change their targets at no cost.
            if model.items.iter().any(|it| it.current != it.original) {
                model.improve();
            }
            lacks_space |= model.balance();
        } else {
            self.resize_all(&mut model, goal, obstacles)?;
            model.measure();
            model.improve();
        }
        let mut plan = Plan::of(self, goal, &model);
        plan.lacks_space = lacks_space;
        Ok(plan)
    }

    fn check(&self, goal: &Goal) -> Result<(), BalanceError> {
        let invalid = |reason| Err(BalanceError::InvalidGoal(reason));
        if goal.replication_factor == Some(0) {
            return invalid("The replication factor must be at least 1.");
        }
        if goal.replication_factor.is_some() && goal.topics.is_empty() {
            return invalid("Name the topics whose replication factor is to change.");
        }
        if goal.topics.iter().map(|it| it.len() + 1).sum::<usize>() > MAX_TOPIC_BYTES {
            return invalid("The names of the topics exceed 8,000 bytes. Make several plans.");
        }
        let hidden = &self.with_hidden_replicas;
        // A broker that is down cannot list its replicas.
        let may_hide = |id: &&i32| {
            hidden.contains(id) || !(hidden.is_empty() || self.brokers.contains_key(id))
        };
        if let Some(id) = goal
            .drained
            .iter()
            .find(may_hide)
            .filter(|_| goal.topics.is_empty())
        {
            return Err(BalanceError::HiddenReplicas(*id));
        }
        let mut unknown: BTreeSet<_> = goal.topics.iter().map(String::as_str).collect();
        for partition in self.partitions.keys() {
            unknown.remove(&*partition.topic);
        }
        let unknown = unknown.first().map(|it| (*it).to_owned());
        unknown.map_or(Ok(()), |it| Err(BalanceError::UnknownTopic(it)))
    }

    fn items(&self, brokers: &Brokers, goal: &Goal) -> Vec<Item> {
        let (mut topic, mut previous) = (0, None);
        let items = self.partitions.iter().map(|(partition, state)| {
            let name = &partition.topic;
            topic += usize::from(previous.replace(name).is_some_and(|it| it != name));
            let replicas = state.replicas.iter();
            let original: Vec<_> = replicas.filter_map(|id| brokers.number(*id)).collect();
            let [size, traffic] = [state.size, state.traffic].map(|it| it.min(MAX_AMOUNT) as f64);
            // A balance of some topics evens out those. Otherwise they would have to make up for all others.
            let counts = !goal.is_balance() || goal.includes(partition);
            let amounts = [size, traffic, 1.0, traffic, 1.0];
            Item {
                size: state.size,
                amounts: amounts.map(|it| if counts { it } else { 0.0 }),
                topic,
                freedom: self.freedom(partition, state, goal),
                base: original.clone(),
                current: original.clone(),
                original,
                reserved: Vec::new(),
            }
        });
        items.collect()
    }

    fn freedom(&self, partition: &TopicPartition, state: &PartitionLayout, goal: &Goal) -> Freedom {
        let mut replicas = state.replicas.iter();
        if state.removing.is_some()
            || !goal.concerns(partition, state)
            || self.damage.holds(partition, state, goal)
        {
            Freedom::None
        } else if !goal.is_balance() {
            Freedom::Forced
        } else if !state.is_pinned()
            && state.leader.is_some()
            && replicas.all(|id| self.brokers.contains_key(id))
        {
            Freedom::Any
        } else {
            Freedom::None
        }
    }

    /// Replaces the drained replicas, and sets the replication factor.
    fn resize_all(
        &self,
        model: &mut Model<'_>,
        goal: &Goal,
        obstacles: Obstacles,
    ) -> Result<(), BalanceError> {
        let partitions: Vec<_> = self.partitions.iter().collect();
        for index in model.heaviest_first() {
            match self.resize(model, index, partitions[index], goal) {
                Err(error) if obstacles == Obstacles::Refuse => return Err(error),
                Err(_) => model.items[index].freedom = Freedom::None,
                Ok(()) => {}
            }
        }
        Ok(())
    }

    fn resize(
        &self,
        model: &mut Model<'_>,
        index: usize,
        (partition, state): (&TopicPartition, &PartitionLayout),
        goal: &Goal,
    ) -> Result<(), BalanceError> {
        if state.leader.is_none() {
            return Err(BalanceError::NoLeader(partition.clone()));
        }
        let brokers = model.brokers;
        let factor = goal.replication_factor.unwrap_or(state.replicas.len());
        let condition = |broker: usize| match &brokers.ids[broker] {
            id if !self.brokers.contains_key(id) => Condition::Down,
            id if state.out_of_sync.contains(id) => Condition::Lagging,
            id if goal.excluded.contains(id) && !goal.drained.contains(id) => Condition::Excluded,
            _ => Condition::InSync,
        };
        let is_disposable = SystemTopic::named(&partition.topic)
            .is_some_and(|it| it.protection == Protection::Disposable);
        let resized = match model.resize(index, factor, &condition) {
            // Records without value must not keep a broker in the cluster.
            Err(Obstacle::Brokers(possible @ 1..))
                if is_disposable && goal.replication_factor.is_none() =>
            {
                model.resize(index, possible, &condition)
            }
            result => result,
        };
        match resized {
            Ok(()) => {
                let Item {
                    original, current, ..
                } = &model.items[index];
                if original
                    .iter()
                    .any(|it| condition(*it) == Condition::Excluded && !current.contains(it))
                {
                    return Err(BalanceError::InvalidGoal(
                        "The replication factor is too low to keep both the preferred leaders and the replicas of the excluded brokers.",
                    ));
                }
                // The search could bring back a replica that lags.
                if factor < state.replicas.len()
                    && original.iter().any(|it| condition(*it) > Condition::InSync)
                {
                    model.items[index].freedom = Freedom::None;
                }
                Ok(())
            }
            Err(Obstacle::Brokers(possible)) if goal.replication_factor.is_some() => {
                Err(BalanceError::FactorTooHigh {
                    partition: partition.clone(),
                    factor,
                    brokers: possible,
                })
            }
            Err(Obstacle::Brokers(possible)) => {
                let shortage = Shortage::of(self, goal, &partition.topic, possible);
                Err(BalanceError::TooFewBrokers(Box::new(shortage)))
            }
            Err(Obstacle::Space(broker)) => {
                let id = brokers.ids[broker];
                Err(model.space.refusal(broker, id, state.size, Margin::Narrow))
            }
        }
    }
}
