//! The selection of records by time, offset, transaction and content. `ottla search` and all views of the console use it.

use std::{collections::BTreeMap, ops};

use ottla_client::{ClientError, Isolation, admin::OffsetQuery};

use super::{
    cursor::Cursor,
    filter::Filter,
    lane::{Direction, Range},
    scan::Plan,
    topic::{Bounds, Topic},
};

/// The conditions that select records, and the part of the selection that is to be read.
#[derive(Clone, Debug)]
pub struct Search {
    /// The condition on keys, values and headers.
    pub filter: Filter,
    /// The least timestamp, in milliseconds since the epoch. Older records are left out even if they were written later.
    pub since: Option<i64>,
    /// The timestamp before which the selection ends.
    pub until: Option<i64>,
    /// Whether each partition ends at its first record from [`until`](Self::until) on, although older records may follow.
    pub assumes_order: bool,
    /// The least offset in each partition.
    pub first_offset: i64,
    /// Whether the records of aborted and open transactions are selected.
    pub shows_aborted: bool,
    /// The order of the records.
    pub direction: Direction,
    /// The offsets from which to read. A partition that the cursor lacks is read from its start.
    pub after: Option<Cursor>,
    /// The offsets below which to read. A partition that the cursor lacks is read to its end, unless `after` is set too.
    pub before: Option<Cursor>,
}

/// A search, applied to the current state of a topic.
#[derive(Debug)]
pub struct Resolved {
    /// The plan for the part between the cursors. Its problems name the partitions that cannot be read.
    pub plan: Plan,
    /// The offsets of the partitions that can be read.
    pub bounds: BTreeMap<i32, Bounds>,
    /// The offsets of these partitions that may hold selected records, whatever the cursors are.
    pub extents: BTreeMap<i32, ops::Range<i64>>,
    /// The partitions in which an open transaction may hide selected records.
    held_back: Vec<(i32, Bounds)>,
}

impl Resolved {
    /// The plan for a result that claims to be complete. Its problems also name the open transactions that hide records.
    pub fn into_complete_plan(mut self) -> Plan {
        for (partition, bounds) in self.held_back {
            self.plan.problems.add_open_transaction(partition, bounds);
        }
        self.plan
    }
}

impl Search {
    /// A search for all records, except those of aborted and open transactions.
    pub fn new(direction: Direction) -> Self {
        Self {
            filter: Filter::default(),
            since: None,
            until: None,
            assumes_order: false,
            first_offset: 0,
            shows_aborted: false,
            direction,
            after: None,
            before: None,
        }
    }

    /// Whether the search has a start or an end time.
    pub const fn has_times(&self) -> bool {
        self.since.is_some() || self.until.is_some()
    }

    /// The timestamps that the search selects. They are empty unless the start is before the end.
    pub fn times(&self) -> ops::Range<i64> {
        self.since.unwrap_or(0)..self.until.unwrap_or(i64::MAX)
    }

    /// Looks up the offsets to read in `partitions`, which are in ascending order. Fails only if none of them can be read.
    pub async fn resolve(
        &self,
        topic: &Topic,
        partitions: &[i32],
    ) -> Result<Resolved, ClientError> {
        // The bounds come first, so that a record that arrives in between is beyond them.
        let all_bounds = topic.bounds(partitions).await;
        let lows = offsets_at(topic, partitions, self.since, 0).await;
        let until = self.until.filter(|_| self.assumes_order);
        let highs = offsets_at(topic, partitions, until, i64::MAX).await;
        let mut resolved = Resolved {
            plan: self.empty_plan(),
            bounds: BTreeMap::new(),
            extents: BTreeMap::new(),
            held_back: Vec::new(),
        };
        let mut failure = None;
        for (((partition, bounds), low), high) in all_bounds.into_iter().zip(lows).zip(highs) {
            match bounds.and_then(|it| Ok((it, low?..high?))) {
                Ok((bounds, in_time)) => self.add(&mut resolved, partition, bounds, in_time),
                Err(error) => {
                    let cursor = self.after.as_ref().or(self.before.as_ref());
                    if let Some(offset) = cursor.and_then(|it| it.get(partition)) {
                        resolved.plan.origin.set(partition, offset);
                    }
                    resolved.plan.problems.add(partition, error.to_string());
                    failure.get_or_insert(error);
                }
            }
        }
        match failure {
            Some(error) if resolved.bounds.is_empty() => Err(error),
            _ => Ok(resolved),
        }
    }

    fn empty_plan(&self) -> Plan {
        let mut plan = Plan::new(Vec::new(), self.direction);
        plan.shows_aborted = self.shows_aborted;
        plan.filter = self.filter.clone();
        if self.has_times() {
            plan.filter = plan.filter.within(self.times());
        }
        plan
    }

    /// Adds a partition whose records are within the search's times only at the offsets `in_time`.
    fn add(
        &self,
        resolved: &mut Resolved,
        partition: i32,
        bounds: Bounds,
        in_time: ops::Range<i64>,
    ) {
        let end = if self.shows_aborted {
            bounds.end
        } else {
            bounds.stable
        };
        let first = in_time
            .start
            .max(self.first_offset)
            .clamp(bounds.start, end);
        let extent = first..in_time.end.clamp(first, end);
        // A read that continues below a cursor has reported the end of the log already.
        if !self.shows_aborted && self.before.is_none() && in_time.end > end {
            resolved.held_back.push((partition, bounds));
        }
        let read = self.between_cursors(partition, &extent);
        (resolved.plan.ranges).push(Range::new(partition, read.start, read.end, bounds.stable));
        resolved.bounds.insert(partition, bounds);
        resolved.extents.insert(partition, extent);
    }

    fn between_cursors(&self, partition: i32, extent: &ops::Range<i64>) -> ops::Range<i64> {
        let offset = |cursor: &Option<Cursor>| cursor.as_ref()?.get(partition);
        let low = offset(&self.after).unwrap_or(0);
        let low = low.clamp(extent.start, extent.end);
        let is_closed = self.after.is_some() && self.before.is_some();
        let high = offset(&self.before).unwrap_or(if is_closed { low } else { extent.end });
        low..high.clamp(low, extent.end)
    }
}

/// The offset of the first record from `time` on in each partition, or `default` without a time. A partition without such a
/// record gets the highest offset.
async fn offsets_at(
    topic: &Topic,
    partitions: &[i32],
    time: Option<i64>,
    default: i64,
) -> Vec<Result<i64, ClientError>> {
    let Some(time) = time else {
        return vec![Ok(default); partitions.len()];
    };
    let query = OffsetQuery::Timestamp(time);
    let offsets = topic.offsets(partitions, query, Isolation::ReadUncommitted);
    let offsets = offsets.await.into_iter();
    offsets.map(|it| Ok(it?.unwrap_or(i64::MAX))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cursors_stay_within_the_selection() {
        for (after, before, expected) in [
            (None, None, 10..80),
            (None, Some("0.40"), 10..40),
            (None, Some("0.4"), 10..10),
            (None, Some("7"), 10..80),
            (Some("0.500"), None, 80..80),
            (Some("0.20"), Some("0.30"), 20..30),
            (Some("0"), Some("5"), 10..10),
        ] {
            let mut search = Search::new(Direction::Forward);
            search.after = after.map(|it| it.parse().unwrap());
            search.before = before.map(|it| it.parse().unwrap());
            assert_eq!(search.between_cursors(1, &(10..80)), expected);
        }
    }
}
