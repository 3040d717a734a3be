//! Lag as time: the age of the next record that a group has to consume.
//!
//! The age comes from the record's own timestamp, so it needs no history. Pages ask only about the rows that they show.

mod timestamps;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use askama::Template;
use ottla_client::{TopicPartition, admin::groups::PartitionLag};

pub(crate) use self::timestamps::Timestamps;
use self::timestamps::{MAX_READS, Next};
use crate::{format, lag::Lag, visit::Visit};

/// The most by which another machine's clock may be ahead of the console's.
pub(crate) const MAX_SKEW_MS: i64 = 5000;

/// The offsets of a partition that a group has not consumed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Unread {
    partition: TopicPartition,
    offset: i64,
    end: i64,
}

/// The unread offsets of a group, or of one of its partitions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Backlog {
    /// The largest first.
    unread: Vec<Unread>,
    /// The result for the partitions that are not in `unread`.
    rest: TimeLag,
}

/// The largest age in some partitions, which renders itself as `5 min`, `at least 5 min` or `unknown`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Template)]
#[template(path = "ui/time_lag.html")]
pub(crate) struct TimeLag {
    known_ms: Option<i64>,
    /// The first reason for which a partition may be further behind.
    pub(crate) gap: Option<String>,
}

impl askama::filters::HtmlSafe for TimeLag {}

impl TimeLag {
    fn add_age(&mut self, age_ms: i64) {
        self.known_ms = self.known_ms.max(Some(age_ms));
    }

    fn add_gap(&mut self, reason: &str) {
        self.gap.get_or_insert_with(|| reason.to_owned());
    }

    fn add(&mut self, next: Option<&Next>, now_ms: i64) {
        match next {
            None => self.add_gap(OVER_LIMIT),
            Some(Next::Unknown(reason)) => self.add_gap(reason),
            Some(Next::NoRecord) => self.add_age(0),
            Some(Next::At(..0, _)) => self.add_gap("The next record has no timestamp."),
            Some(Next::At(time, _)) if *time > now_ms + MAX_SKEW_MS => {
                self.add_gap("The timestamp of the next record is in the future.");
            }
            Some(Next::At(time, skipped)) => {
                self.add_age((now_ms - time).max(1));
                skipped.iter().for_each(|it| self.add_gap(it));
            }
        }
    }

    fn text(&self) -> String {
        match (self.known_ms, &self.gap) {
            (None | Some(0), Some(_)) => "unknown".to_owned(),
            (age, Some(_)) => format!("at least {}", format::duration(age)),
            (Some(0), None) => "0 s".to_owned(),
            (age, None) => format::duration(age),
        }
    }
}

const OVER_LIMIT: &str = "Not all partitions could be read within the limits of one page.";

impl Backlog {
    pub(crate) fn of<'a>(
        partitions: impl IntoIterator<Item = (&'a TopicPartition, &'a PartitionLag)>,
    ) -> Self {
        let (mut unread, mut rest) = (Vec::new(), TimeLag::default());
        for (partition, position) in partitions {
            match (position.lag, position.end) {
                (Some(0), _) => rest.add_age(0),
                (Some(1..), Some(end)) => unread.push(Unread {
                    partition: partition.clone(),
                    offset: position.next_offset().unwrap_or(end),
                    end,
                }),
                (Some(..0), _) => {
                    rest.add_gap("A committed offset is beyond the end of its partition.")
                }
                (None, _) if Lag::of_partition(position).unknown == 0 => {}
                _ => rest.add_gap("A partition has no committed offset, or its end is not known."),
            }
        }
        unread.sort_by_key(|it| Reverse(it.end.saturating_sub(it.offset)));
        if unread.len() > MAX_READS {
            unread.truncate(MAX_READS);
            unread.shrink_to_fit();
            rest.add_gap(OVER_LIMIT);
        }
        Self { unread, rest }
    }

    fn time_lag(&self, found: &BTreeMap<Unread, Next>, now_ms: i64) -> TimeLag {
        let mut lag = self.rest.clone();
        self.unread
            .iter()
            .for_each(|it| lag.add(found.get(it), now_ms));
        lag
    }
}

/// The distinct places to read. The backlogs take turns, so that each gets a figure before a limit is reached.
fn in_turns(backlogs: &[&Backlog]) -> Vec<Unread> {
    let mut seen = BTreeSet::new();
    let all =
        (0..MAX_READS).flat_map(|rank| backlogs.iter().filter_map(move |it| it.unread.get(rank)));
    all.filter(|it| seen.insert(*it)).cloned().collect()
}

impl Visit {
    /// The lag of each of `backlogs` as time. `at_ms` is the time at which their offsets were read.
    pub(crate) async fn time_lags(&self, backlogs: Vec<&Backlog>, at_ms: i64) -> Vec<TimeLag> {
        let found = self
            .session
            .timestamps
            .find(self.admin(), in_turns(&backlogs))
            .await;
        backlogs
            .iter()
            .map(|it| it.time_lag(&found, at_ms))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 600_000;

    /// Partitions that end at offset 1,000.
    fn backlog(topic: &str, lags: &[Option<i64>]) -> Backlog {
        let partitions = (0..).zip(lags).map(|(index, lag)| {
            let mut position = PartitionLag::default();
            (position.lag, position.end) = (*lag, Some(1000));
            (TopicPartition::new(topic, index), position)
        });
        Backlog::of(&BTreeMap::from_iter(partitions))
    }

    fn text(lags: &[Option<i64>], found: &[Next]) -> String {
        let backlog = backlog("t", lags);
        let found = backlog.unread.iter().cloned().zip(found.iter().cloned());
        backlog.time_lag(&found.collect(), NOW).text()
    }

    #[test]
    fn the_oldest_record_counts_whatever_the_size_of_its_lag() {
        assert_eq!(
            text(
                &[Some(900), Some(1)],
                &[Next::At(NOW, None), Next::At(0, None)]
            ),
            "10 min"
        );
        assert_eq!(text(&[Some(0), Some(1)], &[Next::NoRecord]), "0 s");
        assert_eq!(text(&[], &[]), "–");
    }

    #[test]
    fn a_partition_that_was_not_measured_never_counts_as_caught_up() {
        for lag in [None, Some(-1), Some(1)] {
            assert_eq!(text(&[Some(0), lag], &[]), "unknown");
            assert_eq!(
                text(&[Some(5), lag], &[Next::At(0, None)]),
                "at least 10 min"
            );
        }
        for next in [
            Next::At(-1, None),
            Next::At(i64::MAX, None),
            Next::Unknown("Denied.".into()),
        ] {
            assert_eq!(text(&[Some(1)], &[next]), "unknown");
        }
        assert_eq!(
            text(&[Some(1)], &[Next::At(0, Some("Deleted.".into()))]),
            "at least 10 min"
        );
        assert_eq!(
            text(&[Some(1); MAX_READS + 1], &vec![Next::NoRecord; MAX_READS]),
            "unknown"
        );
    }

    #[test]
    fn groups_take_turns_and_share_their_reads() {
        let (a, b) = (backlog("a", &[Some(1), Some(2)]), backlog("b", &[Some(1)]));
        let order = in_turns(&[&a, &a, &b])
            .into_iter()
            .map(|it| it.partition.to_string());
        assert_eq!(Vec::from_iter(order), ["a-1", "b-0", "a-0"]);
    }
}
