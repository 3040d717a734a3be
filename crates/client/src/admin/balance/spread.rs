//! Spreads items evenly over brokers, at the lowest cost.
//!
//! An item has copies on some brokers. Each copy outside the item's original brokers costs the
//! item's weight. This is a minimum-cost flow, solved by successive shortest paths in a graph whose
//! nodes are the brokers: the edge from one broker to another is the cheapest item that may move
//! between them. Moving an item along each edge of a path takes one copy from its first broker and
//! gives one to its last.
//!
//! The result is optimal if the caller keeps two conditions:
//!
//! S1  each item starts in one of its cheapest permitted places, so no cycle has a negative cost
//! S2  the permitted places of an item are the bases of a matroid, so the moves along a shortest
//!     path with the fewest edges can all be made together

use std::{cmp::Reverse, collections::BinaryHeap};

/// Something that has copies on brokers. Brokers are numbered from 0.
#[derive(Clone, Debug)]
pub(super) struct Item {
    pub(super) original: Vec<usize>,
    pub(super) current: Vec<usize>,
    pub(super) weight: i64,
}

impl Item {
    fn cost_of_move(&self, from: usize, to: usize) -> i64 {
        let is_new = |broker| i64::from(!self.original.contains(&broker));
        self.weight * (is_new(to) - is_new(from))
    }
}

/// A move of one item: its cost and its index.
type Edge = (i64, usize);

/// The items that may move from one broker to another. Entries that are no longer permitted are
/// dropped when they come first.
#[derive(Clone, Debug, Default)]
struct Candidates {
    /// Position in the first broker's original items.
    cursor: usize,
    /// The moves that have become permitted since the start.
    added: BinaryHeap<Reverse<Edge>>,
}

struct Graph<'a, F> {
    items: &'a mut [Item],
    may_move: F,
    loads: Vec<usize>,
    /// The original items of each broker, the lightest first.
    originals: Vec<Vec<usize>>,
    candidates: Vec<Vec<Candidates>>,
    edges: Vec<Vec<Option<Edge>>>,
}

/// Moves copies until the brokers' numbers of copies are as even as `may_move` allows.
///
/// `may_move(index, item, from, to)` is asked only if `from` has a copy of the item and `to` has none.
pub(super) fn even_out(
    items: &mut [Item],
    brokers: usize,
    may_move: impl Fn(usize, &Item, usize, usize) -> bool,
) {
    let mut graph = Graph::new(items, brokers, may_move);
    let mut has_changed = true;
    while std::mem::take(&mut has_changed) {
        let mut level = graph.loads.iter().copied().max();
        while let Some(load) = level {
            while graph.relieve(load) {
                has_changed = true;
            }
            level = graph.loads.iter().copied().filter(|it| *it < load).max();
        }
    }
}

impl<'a, F: Fn(usize, &Item, usize, usize) -> bool> Graph<'a, F> {
    fn new(items: &'a mut [Item], brokers: usize, may_move: F) -> Self {
        let mut graph = Self {
            items,
            may_move,
            loads: vec![0; brokers],
            originals: vec![Vec::new(); brokers],
            candidates: vec![vec![Candidates::default(); brokers]; brokers],
            edges: vec![vec![None; brokers]; brokers],
        };
        let mut order: Vec<usize> = (0..graph.items.len()).collect();
        order.sort_by_key(|index| graph.items[*index].weight);
        for index in order {
            let item = &graph.items[index];
            for broker in &item.current {
                graph.loads[*broker] += 1;
            }
            for broker in &item.original {
                graph.originals[*broker].push(index);
            }
            if item.current != item.original {
                graph.add_candidates(index, None);
            }
        }
        (0..brokers).for_each(|broker| graph.update_edges(broker));
        graph
    }

    fn permits(&self, index: usize, item: &Item, from: usize, to: usize) -> bool {
        item.current.contains(&from)
            && !item.current.contains(&to)
            && (self.may_move)(index, item, from, to)
    }

    /// Records the moves that the item at `index` may make now, but could not make `before`.
    fn add_candidates(&mut self, index: usize, before: Option<&Item>) {
        let item = &self.items[index];
        for from in item.current.iter().copied() {
            for to in 0..self.loads.len() {
                if self.permits(index, item, from, to)
                    && !before.is_some_and(|before| self.permits(index, before, from, to))
                {
                    let edge = (item.cost_of_move(from, to), index);
                    self.candidates[from][to].added.push(Reverse(edge));
                }
            }
        }
    }

    fn update_edges(&mut self, from: usize) {
        for to in (0..self.loads.len()).filter(|to| *to != from) {
            let mut candidates = std::mem::take(&mut self.candidates[from][to]);
            let is_stale = |index: usize| !self.permits(index, &self.items[index], from, to);
            let originals = &self.originals[from];
            while originals
                .get(candidates.cursor)
                .is_some_and(|it| is_stale(*it))
            {
                candidates.cursor += 1;
            }
            while candidates.added.peek().is_some_and(|it| is_stale(it.0.1)) {
                candidates.added.pop();
            }
            let original = originals.get(candidates.cursor);
            let original = original.map(|it| (self.items[*it].cost_of_move(from, to), *it));
            let added = candidates.added.peek().map(|it| it.0);
            self.edges[from][to] = original.into_iter().chain(added).min();
            self.candidates[from][to] = candidates;
        }
    }

    /// Takes a copy from a broker that has `load` of them, if that makes the loads more even, or
    /// keeps them as even and lowers the cost.
    fn relieve(&mut self, load: usize) -> bool {
        let (distances, previous) = self.shortest_paths(load);
        let ends = distances.iter().enumerate();
        let ends = ends.filter_map(|(end, it)| Some((self.loads[end], (*it)?, end)));
        let best = ends
            .filter(|(other, (cost, _), _)| other + 1 < load || (other + 1 == load && *cost < 0))
            .min();
        let Some((_, (_, length), mut to)) = best else {
            return false;
        };
        let mut path = Vec::with_capacity(length);
        while let Some((from, index)) = previous[to].filter(|_| path.len() < length) {
            path.push((index, from, to));
            to = from;
        }
        let mut touched = Vec::new();
        for (index, from, to) in path {
            let before = self.items[index].clone();
            for copy in &mut self.items[index].current {
                if *copy == from {
                    *copy = to;
                }
            }
            self.loads[from] -= 1;
            self.loads[to] += 1;
            self.add_candidates(index, Some(&before));
            touched.push(to);
            touched.extend(before.current);
        }
        touched.sort_unstable();
        touched.dedup();
        touched.into_iter().for_each(|it| self.update_edges(it));
        true
    }

    /// Bellman-Ford from all brokers with `load` copies. For each broker: the cost and length of
    /// the best path to it, and the broker and item of that path's last edge.
    fn shortest_paths(&self, load: usize) -> Paths {
        let count = self.loads.len();
        let mut is_pending: Vec<_> = self.loads.iter().map(|it| *it == load).collect();
        let mut distances: Vec<_> = is_pending.iter().map(|it| it.then_some((0, 0))).collect();
        let mut previous = vec![None; count];
        for _ in 0..count {
            for from in 0..count {
                let is_due = std::mem::take(&mut is_pending[from]);
                let Some((cost, length)) = distances[from].filter(|_| is_due) else {
                    continue;
                };
                for (to, edge) in self.edges[from].iter().enumerate() {
                    let Some((step, index)) = edge else { continue };
                    let distance = (cost + step, length + 1);
                    if distances[to].is_none_or(|known| distance < known) {
                        (distances[to], previous[to]) = (Some(distance), Some((from, *index)));
                        is_pending[to] = true;
                    }
                }
            }
            if !is_pending.contains(&true) {
                break;
            }
        }
        (distances, previous)
    }
}

type Paths = (Vec<Option<(i64, usize)>>, Vec<Option<(usize, usize)>>);
