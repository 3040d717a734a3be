//! Chooses the states to delete.
//!
//! Within the retention, all states of the last 25 hours stay, the first of each hour for 48 hours, the first of each day for
//! 60 days, and the first of each week beyond. Pinned and unreadable states stay for the whole retention. A state of an unknown
//! version always stays, and so does the source of an unfinished restore.

use std::collections::BTreeSet;

use ottla_tiering::StoreCause;

use super::{HOUR_MS, named::Named};

const DAY_MS: i64 = 24 * HOUR_MS;
/// The age up to which all states stay. Only a state has the transactions, compacted values and group offsets of its time, so
/// `--until` needs each. The hour beyond a day leaves time to plan such a restore.
const DENSE_MS: i64 = DAY_MS + HOUR_MS;
/// The age up to which each tier applies, and the length of its periods, whose first state stays. Each length is a multiple
/// of the previous one.
const TIERS: [(i64, i64); 3] = [(DENSE_MS, 1), (2 * DAY_MS, HOUR_MS), (60 * DAY_MS, DAY_MS)];
const LAST_PERIOD_MS: i64 = 7 * DAY_MS;
/// The most age that the time between two rounds can add, so that neither a jump of the clock nor an outage expires all states.
pub(super) const MAX_STEP_MS: i64 = 2 * HOUR_MS;

/// The times of the states before `newest` that are not kept, in ascending order.
pub(super) fn expired(
    named: &Named,
    newest: i64,
    retention_ms: i64,
    in_use: &BTreeSet<i64>,
) -> Vec<i64> {
    let pinned = named.pinned();
    let states = Vec::from_iter(named.roots.range(..=newest));
    // A restore to a point in time reads two neighbours, and names one of them.
    let is_in_use = |index: usize| {
        let mut near = states.iter().take(index + 2).skip(index.saturating_sub(1));
        near.any(|it| in_use.contains(it.0))
    };
    let (mut expired, mut age) = (Vec::new(), 0_i64);
    for (index, pair) in states.windows(2).enumerate().rev() {
        let ((time, state), (next_time, next)) = (pair[0], pair[1]);
        let running = state.running_ms.zip(next.running_ms);
        let running = running.map_or(0, |(from, to)| to.saturating_sub(from));
        age = age.saturating_add((next_time - time).min(running.max(MAX_STEP_MS)));
        let period = TIERS
            .iter()
            .find(|it| age <= it.0)
            .map_or(LAST_PERIOD_MS, |it| it.1);
        let previous = states[..index].last().filter(|it| it.1.error.is_none());
        let is_first = previous.is_none_or(|it| it.0 / period < time / period);
        let cause = state.error.as_ref().map(|it| it.reason());
        let is_wanted = is_first || pinned.contains(time) || cause.is_some();
        let is_exempt = cause == Some(StoreCause::UnknownVersion) || is_in_use(index);
        if !is_exempt && (age > retention_ms || !is_wanted) {
            expired.push(*time);
        }
    }
    expired.reverse();
    expired
}
