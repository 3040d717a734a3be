//! Recent values for charts, in bounded memory.

use std::collections::{BTreeMap, VecDeque};

use parking_lot::Mutex;

/// The most series that are kept. More are not recorded until others expire.
const MAX_SERIES: usize = 4000;
/// The most points of a series. A full series is thinned to half as many, evenly spaced in time.
const MAX_POINTS: usize = 120;
/// The age at which a point is dropped.
const MAX_AGE_MS: i64 = 3_600_000;
/// The least time between two points.
const MIN_STEP_MS: i64 = 1000;

/// A quantity that has a history.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Series {
    /// Records per second, in all topics.
    Records,
    /// Bytes per second, in all topics.
    Bytes,
    /// The total lag of a group. It is sampled in the background while the console is in use.
    GroupLag(String),
    /// Records per second in a topic.
    TopicRecords(String),
}

/// A time in milliseconds since the epoch, and a value.
pub(crate) type Point = (i64, f64);

/// The values of the last hour, as one principal saw them.
#[derive(Debug, Default)]
pub(crate) struct History(Mutex<BTreeMap<Series, VecDeque<Point>>>);

impl History {
    /// Adds the current value of `series`.
    pub(crate) fn record(&self, series: Series, value: f64) {
        self.record_at(series, (crate::format::now_ms(), value));
    }

    pub(crate) fn record_at(&self, series: Series, point: Point) {
        let mut all = self.0.lock();
        if all.len() >= MAX_SERIES && !all.contains_key(&series) {
            return;
        }
        let points = all.entry(series).or_default();
        if points
            .back()
            .is_some_and(|(last, _)| point.0 - last < MIN_STEP_MS)
        {
            return;
        }
        if points.len() >= MAX_POINTS {
            let step = (point.0 - points[0].0) / i64::try_from(MAX_POINTS / 2).unwrap_or(1);
            let mut next = i64::MIN;
            points.retain(|(time, _)| {
                let keep = *time >= next;
                if keep {
                    next = time + step;
                }
                keep
            });
        }
        points.push_back(point);
    }

    /// The points of `series`, oldest first.
    pub(crate) fn points(&self, series: &Series) -> Vec<Point> {
        let all = self.0.lock();
        all.get(series).into_iter().flatten().copied().collect()
    }

    /// Drops the points that are too old at `now_ms`, and the series that have none left.
    pub(crate) fn expire(&self, now_ms: i64) {
        self.0.lock().retain(|_, points| {
            points.retain(|(time, _)| now_ms - time < MAX_AGE_MS);
            !points.is_empty()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_series_keeps_its_span_in_a_bounded_number_of_points() {
        let history = History::default();
        for second in (0..3000).step_by(5) {
            history.record_at(Series::Records, (second * 1000, 1.0));
        }
        let points = history.points(&Series::Records);
        assert!(points.len() <= MAX_POINTS);
        assert_eq!((points[0].0, points[points.len() - 1].0), (0, 2_995_000));
        history.expire(2_995_000 + MAX_AGE_MS);
        assert!(history.0.lock().is_empty());
    }

    #[test]
    fn the_number_of_series_is_bounded() {
        let history = History::default();
        for group in 0..=MAX_SERIES {
            history.record_at(Series::GroupLag(group.to_string()), (0, 1.0));
        }
        assert_eq!(history.0.lock().len(), MAX_SERIES);
    }
}
