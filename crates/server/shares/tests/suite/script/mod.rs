//! The language of the transcripts and of the recorded answers.
//!
//! A request is `VERB WORDS... [key=value ...]`. Offsets are `3` or `3-5`. An answer is shown behind its request
//! and an arrow. The verbs are in `coordinator.rs` and `sharing.rs`.

mod coordinator;
mod sharing;

use std::{collections::BTreeMap, str::FromStr};

use ottla_types::{ErrorCode, Offset};

pub(crate) use coordinator::Keeper;
pub(crate) use sharing::Sharing;

/// Both machines, for transcripts that say when something is committed or stored.
pub(crate) struct Script {
    keeper: Keeper,
    sharing: Sharing,
}

impl Script {
    pub(crate) fn new() -> Self {
        Self {
            keeper: Keeper::new(false),
            sharing: Sharing::new(false),
        }
    }

    /// Runs one command and says what the machines order.
    pub(crate) fn run(&mut self, line: &str) -> Vec<String> {
        let line = Line::new(line);
        match line.verb {
            "wait" => {
                let mut shown = self.keeper.run(&line);
                shown.extend(self.sharing.run(&line));
                shown
            }
            verb if Keeper::VERBS.contains(&verb) => self.keeper.run(&line),
            _ => self.sharing.run(&line),
        }
    }
}

/// The parts of a request.
pub(crate) struct Line<'a> {
    pub(crate) text: &'a str,
    pub(crate) verb: &'a str,
    pub(crate) words: Vec<&'a str>,
    options: BTreeMap<&'a str, &'a str>,
}

impl<'a> Line<'a> {
    pub(crate) fn new(text: &'a str) -> Self {
        let (verb, rest) = text.split_once(' ').unwrap_or((text, ""));
        let is_option = |word: &&str| word.contains('=') && word.starts_with(char::is_alphabetic);
        let words = rest.split(' ').filter(|word| !word.is_empty());
        let (options, words): (Vec<_>, Vec<_>) = words.partition(is_option);
        let options = options.into_iter().filter_map(|word| word.split_once('='));
        Self {
            text,
            verb,
            words,
            options: options.collect(),
        }
    }

    pub(crate) fn has(&self, key: &str) -> bool {
        self.options.contains_key(key)
    }

    pub(crate) fn option<T: FromStr<Err: std::fmt::Debug>>(&self, key: &str, default: T) -> T {
        self.options
            .get(key)
            .map_or(default, |value| value.parse().unwrap())
    }

    pub(crate) fn word<T: FromStr<Err: std::fmt::Debug>>(&self, index: usize) -> T {
        self.words[index].parse().unwrap()
    }
}

/// The offsets in `3-5` or `3`.
pub(crate) fn span(word: &str) -> (Offset, Offset) {
    let (first, last) = word.split_once('-').unwrap_or((word, word));
    (
        Offset(first.parse().unwrap()),
        Offset(last.parse().unwrap()),
    )
}

pub(crate) fn show(first: Offset, last: Offset) -> String {
    if last > first {
        format!("{first}-{last}")
    } else {
        first.to_string()
    }
}

pub(crate) fn code(name: &str) -> ErrorCode {
    let all = ErrorCode::ALL.iter();
    *all.clone().find(|code| code.name() == name).unwrap()
}
