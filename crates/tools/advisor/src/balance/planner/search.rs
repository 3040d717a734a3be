//! The search for moves that are worth their cost.
//!
//! A step moves one replica or one leadership. It is made if it lowers the sum of all penalties by more than it
//! costs. A step that undoes an earlier one earns its cost back, so needless copies drop out of the plan.
//!
//! S1  each step, or pair of steps, lowers the sum of penalties and costs, so the search ends
//! S2  a balance ends with a search that starts from its result as a new plan would, and is not worthwhile; so a second
//!     plan is empty
//! S3  the work for one partition in one sweep is bounded, except for the `HEAVIEST` ones

use std::cell::Cell;

use super::{
    gauges::{BYTES, Gauge, LEADERS, REPLICAS},
    model::{Freedom, Item, Model},
};
use crate::balance::space::Margin;

/// The cost of copying as many bytes as a broker has.
const BYTES_COST: f64 = 0.04;
/// The cost of creating as many replicas as a broker has, or of changing as many leaders.
const CHANGE_COST: f64 = 0.001;
/// The factors of the costs in the first sweeps, so that the steps with the most gain per byte come first.
const FIRST_FACTORS: [f64; 5] = [128.0, 64.0, 24.0, 8.0, 3.0];
/// The number of partitions for which every broker is tried.
const HEAVIEST: usize = 2000;
/// The number of brokers that are tried for each other partition.
const WINDOW: usize = 10;
/// The number of brokers for which pairs of steps are tried, and the number of partitions for each of the two steps.
const PAIRS: (usize, usize) = (4, 40);
/// The excess of a broker from which pairs of steps are tried.
const NOTABLE_EXCESS: f64 = 0.02;
/// The gain that justifies a pair of steps, or another sweep. It is the penalty for 0.5% too many bytes.
const NOTABLE_GAIN: f64 = 1e-4;
/// The part of its fair share by which some broker must come closer to it, for a search to be worthwhile. Loads drift,
/// so without it a cluster that was just balanced would always have another small plan.
const WORTHWHILE: f64 = 0.045;
/// The least gain of a step. It is far above any rounding error.
const LEAST_GAIN: f64 = 1e-10;

/// A change of one partition. `from` and `to` are equal if no replica moves.
#[derive(Clone, Copy, Debug)]
struct Step {
    index: usize,
    from: usize,
    to: usize,
    leader: usize,
    /// The change of the sum of penalties and costs.
    change: f64,
}

/// The steps that are of interest.
#[derive(Clone, Copy, Debug)]
struct Filter<'a> {
    /// The broker that gives something away, or any.
    giver: Option<usize>,
    takers: &'a [usize],
    /// The value that the change of a step must be below.
    limit: f64,
}

struct Search<'a, 'b> {
    model: &'a mut Model<'b>,
    /// The items that may change, the heaviest first.
    order: Vec<usize>,
    /// The factor of all costs.
    factor: f64,
    /// Whether a lack of space has ruled out a step.
    lacks_space: Cell<bool>,
}

impl Model<'_> {
    /// Makes the steps that are worth their cost. Returns whether more space would allow others.
    pub(super) fn improve(&mut self) -> bool {
        let mut search = Search {
            order: self.heaviest_first(),
            model: self,
            factor: 1.0,
            lacks_space: Cell::new(false),
        };
        for factor in FIRST_FACTORS {
            search.factor = factor;
            search.sweep();
        }
        search.factor = 1.0;
        while search.sweep() >= NOTABLE_GAIN || search.make_pairs() {}
        search.lacks_space.get()
    }

    /// Improves the model for as long as that is worthwhile (S2). Returns whether more space would allow more.
    pub(super) fn balance(&mut self) -> bool {
        let mut lacks_space = false;
        loop {
            for item in self.items.iter_mut().filter(|it| it.current != it.base) {
                item.current = item.ordered();
                item.base.clone_from(&item.current);
            }
            let before = self.excesses();
            if before.iter().all(|it| *it < WORTHWHILE) {
                return false;
            }
            let undo = (self.space.clone(), self.items.clone());
            lacks_space |= self.improve();
            let mut changes = before.iter().zip(self.excesses());
            if !changes.any(|(before, after)| before - after >= WORTHWHILE) {
                (self.space, self.items) = undo;
                self.measure();
                return lacks_space;
            }
        }
    }

    /// The items that may change. The heaviest come first, so that light ones fill the gaps.
    pub(super) fn heaviest_first(&self) -> Vec<usize> {
        let items = self.items.iter().enumerate();
        let free = items.filter(|(_, it)| it.freedom != Freedom::None);
        let weight = |item: &Item| {
            (0..REPLICAS)
                .map(|at| item.amounts[at] / self.scales[at])
                .sum()
        };
        let mut order: Vec<(f64, _)> = free.map(|(index, it)| (weight(it), index)).collect();
        order.sort_by(|a, b| b.0.total_cmp(&a.0));
        order.into_iter().map(|it| it.1).collect()
    }
}

impl Search<'_, '_> {
    /// Makes the best step of each item, if it is worth its cost. Returns the gain.
    fn sweep(&mut self) -> f64 {
        let open = &self.model.brokers.open;
        let (mut gain, mut takers) = (0.0, Vec::new());
        for rank in 0..self.order.len() {
            let index = self.order[rank];
            takers.clear();
            if rank < HEAVIEST || open.len() <= WINDOW {
                takers.extend(open);
            } else {
                // Evenly spaced, since new brokers tend to have adjacent ids.
                let start = index.wrapping_mul(0x9E37_79B9) >> 8;
                let place = |at| (start + at * open.len() / WINDOW) % open.len();
                takers.extend((0..WINDOW).map(|at| open[place(at)]));
                takers.extend(&self.model.items[index].base);
            }
            let filter = Filter {
                giver: None,
                takers: &takers,
                limit: -LEAST_GAIN,
            };
            if let Some(step) = self.best_step(index, filter) {
                self.make(step);
                gain -= step.change;
            }
        }
        gain
    }

    /// Makes pairs of steps that gain only together, such as the exchange of a large replica for a small one.
    fn make_pairs(&mut self) -> bool {
        let gauges = &self.model.gauges;
        let penalty = |broker: usize| gauges[broker].iter().map(Gauge::penalty).sum::<f64>();
        let mut worst = self.model.brokers.open.clone();
        worst.retain(|it| {
            gauges[*it]
                .iter()
                .any(|gauge| gauge.excess(0.0) > NOTABLE_EXCESS)
        });
        worst.sort_by(|a, b| penalty(*b).total_cmp(&penalty(*a)));
        let mut has_changed = false;
        for broker in worst.into_iter().take(PAIRS.0) {
            let giving = Filter {
                giver: Some(broker),
                takers: &self.model.brokers.open,
                limit: f64::INFINITY,
            };
            let taking = Filter {
                giver: None,
                takers: &[broker],
                ..giving
            };
            for (is_held, filter) in [(true, giving), (false, taking)] {
                for index in self.sample(|it| it.current.contains(&broker) == is_held) {
                    let copy = self.best_copy(index, filter);
                    has_changed |= copy.is_some_and(|it| self.make_pair(it, it.to));
                    let handover = self.best_handover(index, giving);
                    let handover = handover.or_else(|| self.best_handover(index, taking));
                    has_changed |= handover.is_some_and(|it| self.make_pair(it, it.leader));
                }
            }
        }
        has_changed
    }

    /// Makes `first`, if `taker` can then give something away with a gain for both steps.
    fn make_pair(&mut self, first: Step, taker: usize) -> bool {
        let former = self.make(first);
        let mut filter = Filter {
            giver: Some(taker),
            takers: &self.model.brokers.open,
            limit: -first.change - NOTABLE_GAIN,
        };
        let mut second = None;
        for index in self.sample(|it| it.current.contains(&taker)) {
            if let Some(step) = self.best_step(index, filter) {
                (filter.limit, second) = (step.change, Some(step));
            }
        }
        match second {
            Some(step) => self.make(step),
            None => self.model.place(first.index, former),
        };
        second.is_some()
    }

    /// Some of the heaviest items that are `wanted`, from all over their range of weights.
    fn sample(&self, wanted: impl Fn(&Item) -> bool) -> Vec<usize> {
        let heaviest = self.order.iter().take(HEAVIEST).copied();
        let all: Vec<_> = heaviest
            .filter(|it| wanted(&self.model.items[*it]))
            .collect();
        let stride = all.len().div_ceil(PAIRS.1).max(1);
        all.into_iter().step_by(stride).collect()
    }

    /// Makes a step, and returns the former replicas.
    fn make(&mut self, step: Step) -> Vec<usize> {
        let replace = |it: &usize| if *it == step.from { step.to } else { *it };
        let current = &self.model.items[step.index].current;
        let mut replicas: Vec<_> = current.iter().map(replace).collect();
        replicas.sort_by_key(|it| *it != step.leader);
        self.model.place(step.index, replicas)
    }

    fn best_step(&self, index: usize, mut filter: Filter<'_>) -> Option<Step> {
        let any_taker = Filter {
            takers: &self.model.items[index].current,
            ..filter
        };
        let handover = self.best_handover(index, any_taker);
        filter.limit = handover.map_or(filter.limit, |it| it.change);
        self.best_copy(index, filter).or(handover)
    }

    /// The change if `broker` becomes the leader of `item`, or with a `sign` of -1 ceases to be.
    fn leading(&self, item: &Item, broker: usize, sign: f64) -> f64 {
        let is_new = item.base.first() != Some(&broker);
        let cost = self.factor * CHANGE_COST / self.model.scales[LEADERS];
        self.model.leader_change(item, broker, sign) + if is_new { sign * cost } else { 0.0 }
    }

    /// The change if `broker` gets a replica of `item`, or with a `sign` of -1 loses it.
    fn holding(&self, item: &Item, broker: usize, sign: f64) -> f64 {
        let change = self.model.replica_change(item, broker, sign);
        if item.base.contains(&broker) {
            return change;
        }
        let scales = &self.model.scales;
        let bytes = BYTES_COST * item.amounts[BYTES] / scales[BYTES];
        change + sign * self.factor * (bytes + CHANGE_COST / scales[REPLICAS])
    }

    /// The leader of `item`, if it may be replaced.
    fn replaceable_leader(&self, item: &Item) -> Option<usize> {
        let leader = *item.current.first()?;
        let is_free = item.freedom == Freedom::Any || item.original.first() != Some(&leader);
        (is_free && self.model.brokers.is_open(leader)).then_some(leader)
    }

    /// The best change of the leader to another replica.
    fn best_handover(&self, index: usize, filter: Filter<'_>) -> Option<Step> {
        let item = &self.model.items[index];
        let former = self.replaceable_leader(item)?;
        if filter.giver.is_some_and(|it| it != former) {
            return None;
        }
        let resigning = self.leading(item, former, -1.0);
        let followers = item.current.iter().skip(1).copied();
        let allowed = |it: &usize| self.model.brokers.is_open(*it) && filter.takers.contains(it);
        let steps = followers.filter(allowed).map(|leader| Step {
            index,
            from: leader,
            to: leader,
            leader,
            change: resigning + self.leading(item, leader, 1.0),
        });
        let best = steps.min_by(|a, b| a.change.total_cmp(&b.change));
        best.filter(|it| it.change < filter.limit)
    }

    /// The best move of a replica, together with the best leader after it.
    fn best_copy(&self, index: usize, mut filter: Filter<'_>) -> Option<Step> {
        let (brokers, item) = (self.model.brokers, &self.model.items[index]);
        let former = *item.current.first()?;
        let resigning = self.replaceable_leader(item);
        let resigning = resigning.map_or(f64::INFINITY, |it| self.leading(item, it, -1.0));
        // For each replica that may leave: the change, and the leader and its change if the new replica follows.
        let mut givers = Vec::with_capacity(item.current.len());
        for from in item.current.iter().copied() {
            if !brokers.is_open(from) || filter.giver.is_some_and(|it| it != from) {
                continue;
            }
            let mut successor = (former, 0.0);
            if from == former {
                let any = Filter {
                    giver: None,
                    takers: &item.current,
                    limit: f64::INFINITY,
                };
                let handover = self.best_handover(index, any);
                successor = handover.map_or((former, f64::INFINITY), |it| (it.leader, it.change));
            }
            givers.push((from, self.holding(item, from, -1.0), successor));
        }
        let mut best = None;
        for to in filter.takers.iter().copied() {
            if !brokers.is_open(to) || item.current.contains(&to) {
                continue;
            }
            let taking = self.holding(item, to, 1.0);
            let leading = (to, resigning + self.leading(item, to, 1.0));
            for (from, giving, successor) in givers.iter().copied() {
                let (leader, handover) = if leading.1 < successor.1 {
                    leading
                } else {
                    successor
                };
                let change = giving + taking + handover;
                if change < filter.limit && self.may_move(item, from, to) {
                    filter.limit = change;
                    best = Some(Step {
                        index,
                        from,
                        to,
                        leader,
                        change,
                    });
                }
            }
        }
        best
    }

    fn may_move(&self, item: &Item, from: usize, to: usize) -> bool {
        let is_allowed = item.freedom == Freedom::Any
            || !item.original.contains(&from)
            || item.original.contains(&to);
        if !is_allowed || !self.model.brokers.keeps_racks(&item.current, from, to) {
            return false;
        }
        let fits = self.model.fits(item, to, Margin::Wide);
        self.lacks_space.set(self.lacks_space.get() || !fits);
        fits
    }
}
