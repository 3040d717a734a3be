//! Decides which pairs of subschemas are compatible.
//!
//! Responsible for cycles, limits and the paths in messages. Not responsible for the [`Rules`] of one pair.
//!
//! Every pair counts as compatible until its rules fail. Then the pairs that relied on it are examined again. This takes no
//! recursion, and a pair that is reached on many paths is stored once.
//!
//! I1  a pair that has failed stays failed
//! I2  a pair that has not failed is in `fresh` or `stale`, or passed its rules with the current verdicts

use std::collections::{BTreeMap, BTreeSet};

use super::{
    budget::{Budget, Stop},
    excerpt,
    finding::Change,
    graph::Graph,
    pattern::Automata,
    rules::Rules,
    shape::Shape,
};
use crate::{Policy, SchemaError, limits};

/// The steps of a comparison for each pair that it may store. A pair has keywords, and may be examined several times.
const STEPS_PER_PAIR: usize = 10;

/// The length beyond which a path in a message is cut.
const PATH_BYTES: usize = 1_000;

/// The question whether `new` accepts the data of `old`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pair {
    pub(super) old: Shape,
    pub(super) new: Shape,
    /// Whether `old` is in the new graph and `new` in the old one, as happens under `not`.
    pub(super) swapped: bool,
}

/// The place of a finding below its pair, such as `properties` and a name.
#[derive(Clone, Copy, Debug)]
pub(super) enum Step<'a> {
    Here,
    Keyword(&'static str),
    Member(&'static str, &'a str),
    Item(usize),
}

/// One reason why a pair fails.
#[derive(Clone, Copy, Debug)]
pub(super) enum Cause {
    Change(Change),
    Pair(Pair),
}

struct Verdict {
    pair: Pair,
    failed: bool,
    /// The pairs that have counted on this one.
    dependents: Vec<usize>,
}

pub(super) struct Verdicts {
    pub(super) budget: Budget,
    pub(super) automata: Automata,
    ids: BTreeMap<Pair, usize>,
    all: Vec<Verdict>,
    /// The first pair that was never examined.
    fresh: usize,
    /// The pairs to examine again.
    stale: BTreeSet<usize>,
    /// The pair under examination.
    current: usize,
}

impl Verdicts {
    /// Whether `pair` is compatible, as far as is known.
    pub(super) fn holds(&mut self, pair: Pair) -> Result<bool, Stop> {
        self.budget.steps(1)?;
        let next = self.all.len();
        let id = *self.ids.entry(pair).or_insert(next);
        if id == limits::COMPARISON_STEPS {
            return Err(Stop::Steps);
        }
        if id == next {
            self.all.push(Verdict {
                pair,
                failed: false,
                dependents: Vec::new(),
            });
        }
        let verdict = &mut self.all[id];
        if !verdict.failed && verdict.dependents.last() != Some(&self.current) {
            verdict.dependents.push(self.current);
        }
        Ok(!verdict.failed)
    }

    /// The next pair to examine. Inner pairs come first, so that a wide pair sees many failures at once.
    fn next(&mut self) -> Option<usize> {
        if self.fresh < self.all.len() {
            self.fresh += 1;
            return Some(self.fresh - 1);
        }
        self.stale.pop_last()
    }
}

pub(super) fn incompatibilities(
    old: &Graph,
    new: &Graph,
    policy: Policy,
) -> Result<Vec<String>, SchemaError> {
    let mut comparison = Comparison {
        graphs: [old, new],
        policy,
        verdicts: Verdicts {
            automata: Automata::new(),
            budget: Budget::new(limits::COMPARISON_STEPS * STEPS_PER_PAIR),
            ids: BTreeMap::new(),
            all: Vec::new(),
            fresh: 0,
            stale: BTreeSet::new(),
            current: 0,
        },
    };
    let root = Pair {
        old: Shape::of(old, 0),
        new: Shape::of(new, 0),
        swapped: false,
    };
    let messages = comparison
        .settle(root)
        .and_then(|()| comparison.explain(root));
    messages.map_err(|stop| match stop {
        Stop::Keyword(reason) => SchemaError::new(reason),
        Stop::Steps | Stop::Depth => SchemaError::new(format!(
            "The comparison exceeds the limit of {} pairs of subschemas, or of {} steps",
            limits::COMPARISON_STEPS,
            limits::COMPARISON_STEPS * STEPS_PER_PAIR
        )),
    })
}

struct Comparison<'a> {
    graphs: [&'a Graph; 2],
    policy: Policy,
    verdicts: Verdicts,
}

impl<'a> Comparison<'a> {
    fn causes(&mut self, pair: Pair) -> Result<Vec<(Step<'a>, Cause)>, Stop> {
        Rules::apply(self.graphs, pair, self.policy, &mut self.verdicts)
    }

    fn settle(&mut self, root: Pair) -> Result<(), Stop> {
        self.verdicts.holds(root)?;
        while let Some(id) = self.verdicts.next() {
            self.verdicts.current = id;
            let Verdict { pair, failed, .. } = self.verdicts.all[id];
            if !failed && !self.causes(pair)?.is_empty() {
                let verdict = &mut self.verdicts.all[id];
                verdict.failed = true;
                let dependents = std::mem::take(&mut verdict.dependents);
                self.verdicts.stale.extend(dependents);
            }
        }
        Ok(())
    }

    /// The messages of a settled comparison. A pair that fails on several paths is reported on the first.
    fn explain(&mut self, root: Pair) -> Result<Vec<String>, Stop> {
        let mut messages = Vec::new();
        let mut explained = BTreeSet::new();
        let mut path = String::from("#");
        // Each cause has the length of its pair's path.
        let mut pending = vec![(path.len(), Step::Here, Cause::Pair(root))];
        while let Some((length, step, cause)) = pending.pop() {
            path.truncate(length);
            extend(&mut path, step);
            match cause {
                Cause::Change(_) if messages.len() == limits::JSON_FINDINGS => break,
                Cause::Change(change) => {
                    messages.push(change.message(if path == "#" { "#/" } else { &path }));
                }
                Cause::Pair(pair) if explained.insert(pair) => {
                    let causes = self.causes(pair)?.into_iter().rev();
                    pending.extend(causes.map(|(step, cause)| (path.len(), step, cause)));
                }
                Cause::Pair(_) => {}
            }
        }
        Ok(messages)
    }
}

fn extend(path: &mut String, step: Step<'_>) {
    match step {
        Step::Here => {}
        _ if path.len() > PATH_BYTES => {
            path.push_str(if path.ends_with("/...") { "" } else { "/..." });
        }
        Step::Keyword(keyword) => path.extend(["/", keyword]),
        Step::Member(keyword, name) => path.extend(["/", keyword, "/", &excerpt(name)]),
        Step::Item(index) => path.extend(["/items/", &index.to_string()]),
    }
}
