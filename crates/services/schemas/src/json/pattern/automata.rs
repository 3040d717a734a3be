//! The lazy DFAs of patterns, with bounds on their memory and on the work of building them.
//!
//! A short pattern can have a large automaton, so automata belong to no schema. Each check borrows one of a few shared stores.
//!
//! I1  between two matches, a store has at most `STORE_BYTES`
//! I2  at most `IDLE_STORES` stores outlive their checks
//! I3  building is paid from a separate budget, so a cold store takes no steps from the record

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use regex_automata::{
    Anchored, MatchKind,
    hybrid::{
        LazyStateID,
        dfa::{Cache, DFA},
    },
    nfa::thompson::{self, WhichCaptures},
    util::{look::LookMatcher, start},
};

use super::{
    class::{Properties, is_line_break},
    parse,
    translate::{LINE_MARK, Translator},
};
use crate::json::budget::{Budget, Stop};

const NFA_BYTES: usize = 2 << 20;
/// The states of one DFA. The library discards them when they exceed this size.
const STATES_BYTES: usize = 2 << 20;
const STORE_BYTES: usize = 16 << 20;
const IDLE_STORES: usize = 8;
/// The memory of a store's entry that the library does not report.
const ENTRY_BYTES: usize = 2048;
/// The steps that one check may spend on building automata and their states.
const BUILDING_STEPS: usize = 8_000_000;

static IDLE: Mutex<Vec<Store>> = Mutex::new(Vec::new());

#[derive(Default)]
struct Store {
    /// The automata by the address of their source, which the entry keeps in use. `None` for a pattern that has none.
    entries: BTreeMap<usize, (Arc<str>, Option<Box<Automaton>>)>,
    bytes: usize,
}

/// The automata of one check or comparison.
pub(in crate::json) struct Automata {
    /// Borrowed at the first match.
    store: Option<Store>,
    building: Budget,
}

impl Automata {
    pub(in crate::json) const fn new() -> Self {
        Self {
            store: None,
            building: Budget::new(BUILDING_STEPS),
        }
    }

    /// Whether the pattern `source` matches anywhere in `text`. `None` if no automaton within the limits can tell.
    pub(super) fn is_match(
        &mut self,
        source: &Arc<str>,
        text: &str,
        budget: &mut Budget,
    ) -> Result<Option<bool>, Stop> {
        let store = self.store.get_or_insert_with(|| {
            IDLE.lock()
                .unwrap_or_else(PoisonError::into_inner)
                .pop()
                .unwrap_or_default()
        });
        let (key, building) = (source.as_ptr().addr(), &mut self.building);
        if building.left() == 0 && !store.entries.contains_key(&key) {
            return Ok(None);
        }
        let (_, automaton) = store.entries.entry(key).or_insert_with(|| {
            let automaton = Automaton::new(source, building).map(Box::new);
            store.bytes += ENTRY_BYTES + source.len();
            store.bytes += automaton
                .as_ref()
                .map_or(0, |it| it.dfa.get_nfa().memory_usage() + it.states_bytes);
            (source.clone(), automaton)
        });
        let mut read = 0;
        let found = automaton.as_mut().and_then(|automaton| {
            let before = automaton.states_bytes;
            let found = automaton.run(text, &mut read, building);
            store.bytes += automaton.states_bytes - before;
            found
        });
        if store.bytes > STORE_BYTES {
            *store = Store::default();
        }
        budget.bytes(read.saturating_mul(2))?;
        Ok(found)
    }
}

impl Drop for Automata {
    fn drop(&mut self) {
        if let Some(store) = self.store.take() {
            let mut idle = IDLE.lock().unwrap_or_else(PoisonError::into_inner);
            if idle.len() < IDLE_STORES {
                idle.push(store);
            }
        }
    }
}

struct Automaton {
    dfa: DFA,
    states: Cache,
    marks_lines: bool,
    /// The highest memory use of `states`.
    states_bytes: usize,
    /// The size of the largest state. The time to compute a transition is in proportion to the sizes of its two states.
    largest_state: usize,
}

impl Automaton {
    fn new(source: &str, building: &mut Budget) -> Option<Self> {
        let expression = parse::parse(source, &mut Properties::default())
            .ok()?
            .expression;
        let mut translator = Translator::new(&expression);
        let hir = translator.pattern(&expression);
        building.deduct(ENTRY_BYTES + 8 * source.len() + translator.ranges);
        let mut lines = LookMatcher::new();
        lines.set_line_terminator(LINE_MARK);
        let config = thompson::Config::new()
            .utf8(false)
            .which_captures(WhichCaptures::None)
            .look_matcher(lines)
            .nfa_size_limit(Some(NFA_BYTES));
        let nfa = thompson::Compiler::new()
            .configure(config)
            .build_from_hir(&hir?)
            .ok();
        building.deduct(nfa.as_ref().map_or(NFA_BYTES, thompson::NFA::memory_usage) / 2);
        let config = DFA::config()
            .match_kind(MatchKind::All)
            .cache_capacity(STATES_BYTES);
        let dfa = DFA::builder().configure(config).build_from_nfa(nfa?).ok()?;
        let states = dfa.create_cache();
        Some(Self {
            states_bytes: states.memory_usage(),
            dfa,
            states,
            marks_lines: translator.marks_lines,
            largest_state: 0,
        })
    }

    /// Reads `text` until the result is known, and counts the bytes in `read`. `None` if `building` is used up.
    fn run(&mut self, text: &str, read: &mut usize, building: &mut Budget) -> Option<bool> {
        if !self.marks_lines {
            return self.search(text.bytes(), read, building);
        }
        let marked = text.chars().flat_map(|character| {
            let (mut bytes, end) = ([LINE_MARK; 6], 1 + character.len_utf8());
            character.encode_utf8(&mut bytes[1..]);
            let marks = usize::from(is_line_break(character));
            bytes.into_iter().take(end + marks).skip(1 - marks)
        });
        let found = self.search(marked, read, building);
        // Marking takes longer than matching.
        *read = read.saturating_mul(4);
        found
    }

    fn search(
        &mut self,
        bytes: impl Iterator<Item = u8>,
        read: &mut usize,
        building: &mut Budget,
    ) -> Option<bool> {
        let config = start::Config::new().anchored(Anchored::Yes);
        let mut state = self.measured(|dfa, states| dfa.start_state(states, &config).ok())?;
        for byte in bytes {
            if state.is_tagged() {
                break;
            }
            *read += 1;
            let known = self.dfa.next_state_untagged(&self.states, state, byte);
            state = match known.is_unknown() {
                true if building.left() == 0 => return None,
                true => {
                    building.deduct(4 + self.largest_state / 4);
                    self.measured(|dfa, states| dfa.next_state(states, state, byte).ok())?
                }
                false => known,
            };
        }
        if !state.is_tagged() {
            state = self.measured(|dfa, states| dfa.next_eoi_state(states, state).ok())?;
        }
        Some(state.is_match())
    }

    /// Makes a transition that may add a state.
    fn measured(
        &mut self,
        transition: impl FnOnce(&DFA, &mut Cache) -> Option<LazyStateID>,
    ) -> Option<LazyStateID> {
        let before = self.states.memory_usage();
        let state = transition(&self.dfa, &mut self.states);
        let after = self.states.memory_usage();
        self.largest_state = self.largest_state.max(after.saturating_sub(before));
        self.states_bytes = self.states_bytes.max(after);
        state
    }
}
