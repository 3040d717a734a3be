//! The guard against tombstones and markers that the source removes before they are copied. No I/O.

use ottla_client::TopicPartition;

use super::gaps::GapFacts;
use crate::{Cause, Position, Problem};

/// The stored time of a partition for which an operator has turned the guard off. No copy is ever behind it.
pub(crate) const RISK_ACCEPTED: i64 = i64::MAX;
/// The bounds of the time between two stored times.
const STORE_INTERVAL_MS: (i64, i64) = (10_000, 3_600_000);

/// All times are in milliseconds since 1970.
#[derive(Debug, Default)]
pub(super) struct Guard {
    /// The latest time whose records were all copied.
    caught_up: Option<i64>,
    /// A time, and the source's end at that time.
    goal: Option<(i64, i64)>,
    /// The lowest `delete.retention.ms` with which the topic was seen to be compacted, and the last time of that.
    lowest: Option<(i64, i64)>,
    /// The time of the last answer, and whether no pause or error has followed it.
    answered: (Option<i64>, bool),
    /// The length of the longest pause or outage since `caught_up`, and the end of the last one.
    absence: Option<(i64, i64)>,
    /// The time at which `caught_up` should be stored again.
    pub(super) store_at: i64,
}

impl Guard {
    pub(super) fn new(stored: Option<i64>) -> Self {
        Self {
            caught_up: stored,
            ..Self::default()
        }
    }

    /// Notes that the copy has all records from before `time`.
    pub(super) fn confirm(&mut self, time: i64) {
        if self.caught_up != Some(RISK_ACCEPTED) {
            self.caught_up = Some(time);
        }
        self.lowest.take_if(|it| it.1 < time);
        self.absence.take_if(|it| it.1 <= time);
    }

    /// Notes an error. Until the next answer, changes of the source's settings may go unseen.
    pub(super) const fn interrupt(&mut self) {
        self.answered.1 = false;
    }

    /// Notes the answer to a request at the time `began`.
    pub(super) fn note_answer(&mut self, began: i64) {
        if let (last, false) = std::mem::replace(&mut self.answered, (Some(began), true))
            && let Some(since) = last.max(self.caught_up)
        {
            let longest = self.absence.map_or(0, |it| it.0);
            self.absence = Some((began.saturating_sub(since).max(longest), began));
        }
    }

    /// Forgets the times that have assumed an append.
    pub(super) const fn undo(&mut self) {
        self.goal = None;
    }

    /// Notes the copy's own settings, which follow the source's.
    pub(super) fn observe(&mut self, at: Position, now: i64) {
        if at.is_compacted {
            self.lower(at.delete_retention_ms, now);
        }
    }

    fn lower(&mut self, retention: i64, now: i64) {
        if self.lowest.is_none_or(|it| retention <= it.0) {
            self.lowest = Some((retention, now));
        }
    }

    /// At a gap, fails if the source may have removed a tombstone or a marker since the copy was last up to date.
    pub(super) fn check(
        &mut self,
        (name, at): (&TopicPartition, Position),
        source: &GapFacts,
        now: i64,
    ) -> Result<(), Problem> {
        self.observe(at, now);
        // Compaction may have been on meanwhile, for long enough to remove a tombstone.
        let was_absent = self
            .absence
            .is_some_and(|it| it.0 > source.delete_retention_ms);
        if source.is_compacted || self.lowest.is_some() || was_absent {
            self.lower(source.delete_retention_ms, now);
        }
        let behind = self.caught_up.map_or(0, |it| now.saturating_sub(it));
        let Some((retention, _)) = self.lowest.filter(|it| behind > it.0) else {
            return Ok(());
        };
        let text = format!(
            "The source has compacted records of {name} after offset {}, while the copy was {behind} ms behind. That is more \
             than delete.retention.ms ({retention}), so deleted keys and aborted records could stay in the copy. --recover copies \
             the topic again, and must also end within that time. --recover --accept-loss continues with that risk.",
            at.end
        );
        Err(Problem::new(Cause::MissedDeletions, text))
    }

    /// Follows the answer to a request at the time `began`, after which the copy ends at `end`. Returns the time to store.
    pub(super) fn advance(
        &mut self,
        at: Position,
        (end, source_end): (i64, i64),
        began: i64,
        stored: Option<i64>,
    ) -> Option<i64> {
        if let Some((time, _)) = self.goal.take_if(|it| it.1 <= at.committed) {
            self.confirm(time);
        }
        if end >= source_end && source_end <= at.committed {
            self.confirm(began);
        } else {
            self.goal.get_or_insert((began, source_end));
        }
        let interval =
            (at.delete_retention_ms / 10).clamp(STORE_INTERVAL_MS.0, STORE_INTERVAL_MS.1);
        let is_due = |time: &i64| stored.is_none_or(|it| time.saturating_sub(it) >= interval);
        let due = self.caught_up.filter(is_due);
        self.store_at = due.or(stored).unwrap_or(0).saturating_add(interval);
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_retention_of_a_compacted_topic_counts_until_the_copy_has_caught_up() {
        let at = |is_compacted, delete_retention_ms| Position {
            delete_retention_ms,
            is_compacted,
            ..Position::default()
        };
        let passes = |guard: &mut Guard, at: Position| {
            let mut source = GapFacts::default();
            (source.is_compacted, source.delete_retention_ms) =
                (at.is_compacted, at.delete_retention_ms);
            guard
                .check((&TopicPartition::new("t", 0), at), &source, 1000)
                .is_ok()
        };
        let mut guard = Guard::new(Some(0));
        assert!(passes(&mut guard, at(false, 10)));
        guard.observe(at(true, 10), 500);
        assert!(!passes(&mut guard, at(true, 5000)));
        guard.confirm(400);
        assert!(!passes(&mut guard, at(false, 5000)));
        guard.confirm(600);
        assert!(passes(&mut guard, at(true, 5000)));

        let mut accepted = Guard::new(Some(RISK_ACCEPTED));
        assert_eq!(
            accepted.advance(at(true, 10), (0, 0), 1, Some(RISK_ACCEPTED)),
            None
        );
        assert!(passes(&mut accepted, at(true, 10)));
    }
}
