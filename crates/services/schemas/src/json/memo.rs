//! The results of references within one check. Without them, a recursive `oneOf` takes exponential time in the record's depth.

use std::collections::BTreeMap;

use super::graph::NodeId;

/// The size at which all results are dropped, in words. A check mostly needs the latest ones.
const MAX_WORDS: usize = 2 << 20;
/// The size of an entry without its lists.
const ENTRY_WORDS: usize = 16;

/// The address of an array or object, the subschema, and the resources that decide its dynamic references.
pub(super) type Application = (usize, NodeId, Box<[usize]>);

/// The positions that the subschema has evaluated, or `None` if the value is invalid.
pub(super) type Verdict = Option<Box<[usize]>>;

#[derive(Default)]
pub(super) struct Memo {
    verdicts: BTreeMap<Application, Verdict>,
    words: usize,
}

impl Memo {
    pub(super) fn get(&self, application: &Application) -> Option<&Verdict> {
        self.verdicts.get(application)
    }

    pub(super) fn insert(&mut self, application: Application, verdict: Verdict) {
        let words = ENTRY_WORDS + application.2.len() + verdict.as_ref().map_or(0, |it| it.len());
        if self.words + words > MAX_WORDS {
            *self = Self::default();
        }
        self.words += words;
        self.verdicts.insert(application, verdict);
    }
}
