//! Estimates when the records of a partition were written.

/// The most points of a partition.
const MAX_POINTS: usize = 32;

/// Points of a log's growth, ordered by offset and by time.
#[derive(Debug, Default)]
pub(super) struct Timeline {
    points: Vec<Point>,
    /// Whether the points reach back to the log's first record.
    is_complete: bool,
}

/// The high watermark at a time, or the offset of a record with its timestamp.
#[derive(Clone, Copy, Debug)]
struct Point {
    offset: i64,
    time: i64,
}

impl Timeline {
    /// Notes the high watermark at `time`.
    pub(super) fn observe(&mut self, offset: i64, time: i64) {
        match self.points.as_slice() {
            // The log was truncated, or the clock was set back.
            [.., last] if offset < last.offset || time < last.time => *self = Self::default(),
            // Of a pause, only the first and the last moment matter.
            [.., before, _] if before.offset == offset => drop(self.points.pop()),
            _ => {}
        }
        if self.points.len() >= MAX_POINTS {
            self.thin_out(time);
        }
        self.points.push(Point { offset, time });
    }

    /// Removes the point that leaves the shortest gap in relation to its age.
    fn thin_out(&mut self, now: i64) {
        let loss = |index: &usize| {
            let (before, after) = (self.points[index - 1].time, self.points[index + 1].time);
            (after - before).saturating_mul(1000) / (now - after + 1)
        };
        if let Some(index) = (1..self.points.len() - 1).min_by_key(loss) {
            self.points.remove(index);
        }
    }

    /// Extends the timeline to the log's start, with the offsets and timestamps of records in descending order.
    pub(super) fn complete(&mut self, records: impl IntoIterator<Item = (i64, i64)>) {
        for (offset, time) in records {
            if let Some(first) = self.points.first()
                && (0..first.offset).contains(&offset)
                && time >= 0
            {
                // Producers choose the timestamps.
                let time = time.min(first.time);
                self.points.insert(0, Point { offset, time });
            }
        }
        self.is_complete = true;
    }

    /// Whether [`Self::time_of`] needs [`Self::complete`] for this offset.
    pub(super) fn begins_after(&self, offset: i64) -> bool {
        !self.is_complete && self.points.first().is_some_and(|it| offset < it.offset)
    }

    /// The time at which the record at `offset` was written, or the log's first record if it has been deleted.
    pub(super) fn time_of(&self, offset: i64) -> Option<i64> {
        let index = self.points.partition_point(|it| it.offset <= offset);
        let after = self.points.get(index)?;
        let Some(before) = index.checked_sub(1).map(|index| self.points[index]) else {
            return self.is_complete.then_some(after.time);
        };
        let part = i128::from(after.time - before.time) * i128::from(offset - before.offset);
        let part = part / i128::from(after.offset - before.offset);
        Some(before.time + i64::try_from(part).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_after_a_pause_is_not_older_than_the_end_of_the_pause() {
        let mut timeline = Timeline::default();
        for (offset, time) in [(0, 0), (10, 1000), (10, 2000), (10, 9000), (20, 10_000)] {
            timeline.observe(offset, time);
        }
        let times = [5, 10, 15, 20].map(|offset| timeline.time_of(offset));
        assert_eq!(times, [Some(500), Some(9000), Some(9500), None]);
    }

    #[test]
    fn records_from_before_the_first_scrape_get_their_times_from_timestamps() {
        let mut timeline = Timeline::default();
        timeline.observe(111, 50_000);
        assert!(timeline.begins_after(60) && timeline.time_of(60).is_none());
        timeline.complete([(110, 2000), (10, 1000)]);
        let times = [0, 60, 110].map(|offset| timeline.time_of(offset));
        assert_eq!(times, [Some(1000), Some(1500), Some(2000)]);

        timeline.observe(5, 60_000);
        assert!(timeline.begins_after(0), "a truncation discards the points");
    }

    #[test]
    fn a_long_history_is_bounded_and_its_error_is_a_fraction_of_the_age() {
        let mut timeline = Timeline::default();
        let offset_at = |second: i64| second * second;
        for second in 0..=5000 {
            timeline.observe(offset_at(second), second * 1000);
        }
        assert_eq!(timeline.points.len(), MAX_POINTS);
        for age in [1, 10, 100, 1000, 3000] {
            let estimate = 5_000_000 - timeline.time_of(offset_at(5000 - age)).unwrap();
            assert!(
                (estimate - age * 1000).abs() <= age * 200,
                "{age}: {estimate}"
            );
        }
    }
}
