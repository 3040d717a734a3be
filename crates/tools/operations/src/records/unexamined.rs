//! The records for which a filter could not decide whether they match.

use std::{collections::BTreeMap, ops::Range};

use ottla_types::{Saturate, text::counted};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reason {
    NotJson,
    TooLarge,
    TooDeep,
    TooCostly,
    RepeatedName,
    Rounded,
    OnlyMember,
    PartOfValue,
    DateAndNumber,
    NoSchema,
    Undecodable,
    NotDecoded,
}

impl Reason {
    const fn text(self) -> &'static str {
        match self {
            Self::NotJson => "the value is not JSON",
            Self::TooLarge => "the value has more than 500,000 members and elements",
            Self::TooDeep => "the value is nested more than 100 levels deep",
            Self::TooCostly => "the path would take too long on a value of this size",
            Self::RepeatedName => "an object repeats a name, of which only the last value is seen",
            Self::OnlyMember => {
                "the filter holds for a member of the value, but not for the value; write $..[?…] to include members, or $ in place of @ to exclude them"
            }
            Self::PartOfValue => {
                "the field equals a part of a value with \"and\" or \"or\"; write a whole condition after that word, or put the value in quotes"
            }
            Self::DateAndNumber => "the field is a number, which cannot be compared with a date",
            Self::NoSchema => "the schema of the key or value is not available",
            Self::Undecodable => "the key or value does not fit its schema or format",
            Self::NotDecoded => {
                "the key or value appears to be Avro or Protobuf; add --decode, or give --key-format and --value-format"
            }
            Self::Rounded => "whole numbers of more than 64 bits cannot be compared exactly",
        }
    }
}

/// The number of records that a scan has passed without knowing whether they match, by reason.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unexamined(BTreeMap<Reason, u64>);

impl Unexamined {
    /// Each reason, as a clause such as "the value is not JSON", with its number of records.
    pub fn counts(&self) -> Vec<(&'static str, u64)> {
        let counts = self.0.iter();
        counts.map(|(it, count)| (it.text(), *count)).collect()
    }

    /// A sentence for each reason.
    pub fn sentences(&self) -> Vec<String> {
        let sentence = |(reason, count)| {
            let records = counted(count, "record");
            format!("{records} could not be examined: {reason}.")
        };
        self.counts().into_iter().map(sentence).collect()
    }

    /// Adds the records of `runs` whose offsets are in `passed`.
    pub(super) fn add(&mut self, runs: &Runs, passed: Range<i64>) {
        for (run, reason) in &runs.0 {
            let count = (run.end.min(passed.end)).saturating_sub(run.start.max(passed.start));
            if count > 0 {
                *self.0.entry(*reason).or_default() += Saturate::<u64>::saturate(count);
            }
        }
    }
}

/// The offsets of unexamined records in one partition. A lane looks further than its scan has got,
/// and may look at a record twice, so a record is counted only once the scan has passed it.
#[derive(Debug, Default)]
pub(super) struct Runs(Vec<(Range<i64>, Reason)>);

impl Runs {
    pub(super) fn push(&mut self, offset: i64, reason: Reason) {
        match self.0.last_mut() {
            Some((run, last)) if run.end == offset && *last == reason => run.end += 1,
            _ => self.0.push((offset..offset + 1, reason)),
        }
    }
}
