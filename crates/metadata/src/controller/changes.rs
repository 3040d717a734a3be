//! Records the [times of changes](crate::changes).

use ottla_protocol::metadata::{ConfigRecord, MetadataRecord};
use ottla_types::{WallMs, rollback::Rollback, system_topics::HIGHEST_SCHEMA_ID};

use super::{Controller, Draft};
use crate::{
    VersionedRecord,
    changes::{lacks, period_record, periods, reported_loss},
    state::ConfigKind,
};

/// The number of periods beyond which the oldest two are merged.
const MAX_PERIODS: usize = 100;
const MIN_GAP_MS: i64 = 1000;
const GAP_RANGE_MS: i64 = 60_000;

fn setting(record: &VersionedRecord) -> Option<&ConfigRecord<'_>> {
    let MetadataRecord::ConfigRecord(setting) = &record.record else {
        return None;
    };
    Some(setting)
}

/// The report or confirmation that a record stores.
fn rollback(record: &VersionedRecord) -> Option<Rollback> {
    let stored =
        setting(record).filter(|it| it.resource_type == ConfigKind::BROKER.0 && it.value.is_some());
    Rollback::parse(&stored?.name)
}

/// The time for a change at `now`, which must be `earliest` or later.
///
/// While the clock is behind, changes get consecutive times, and so did any lost ones. A new period therefore begins after a gap,
/// whose length depends on the moment.
fn change_time(now: WallMs, earliest: WallMs, begins_period: bool) -> WallMs {
    let time = match now < earliest {
        true if begins_period => WallMs(earliest.0 + MIN_GAP_MS + now.0.rem_euclid(GAP_RANGE_MS)),
        true => earliest,
        false => now,
    };
    time.min(Rollback::LATEST)
}

impl Controller {
    /// Completes the records of a request that alters settings.
    pub(super) fn note_altered(&self, draft: &mut Draft) {
        // A broker whose image is behind may report a change that the controller has.
        let is_false = |it: Rollback| !it.is_confirmed && !lacks(&self.image, it.lost);
        draft
            .records
            .retain(|it| !rollback(it).is_some_and(is_false));
        let mut settings = draft.records.iter().filter_map(setting);
        // A schema registry changes its highest id all the time.
        if settings.any(|it| {
            [ConfigKind::TOPIC, ConfigKind::BROKER].contains(&ConfigKind(it.resource_type))
                && !it.name.starts_with(HIGHEST_SCHEMA_ID)
        }) {
            self.note_change(draft);
        }
    }

    /// Adds the time of the change in `draft` (S1).
    pub(super) fn note_change(&self, draft: &mut Draft) {
        let periods = periods(&self.image);
        let last = periods.last().map(|it| *it.end());
        let lost = draft.records.iter().filter_map(rollback).map(|it| it.lost);
        let lost = lost.max();
        let after = last.max(lost).map_or(WallMs(0), |it| WallMs(it.0 + 1));
        // Only this controller has written since it was loaded. Its period must not grow over a lost change (S2).
        let own = periods
            .last()
            .filter(|_| last > self.loaded_change && lost <= last);
        let time = change_time(draft.moment.now.wall, after, own.is_none());
        draft.push(period_record(
            own.map_or(time, |it| *it.start()),
            Some(time),
        ));
        if let [oldest, second, ..] = &periods[..]
            && periods.len() > MAX_PERIODS
            && lost.is_none()
            && reported_loss(&self.image).is_none()
        {
            draft.push(period_record(*oldest.start(), Some(*second.end())));
            draft.push(period_record(*second.start(), None));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reverted_controller_whose_clock_is_behind_does_not_reuse_a_lost_time() {
        let earliest = WallMs(86_400_000);
        let lost =
            [false, true].map(|begins_period| change_time(WallMs(5), earliest, begins_period));
        assert!(lost.iter().all(|it| *it >= earliest));
        assert!(!lost.contains(&change_time(WallMs(900), earliest, true)));
        assert_eq!(
            change_time(WallMs(90_000_000), earliest, true),
            WallMs(90_000_000)
        );
    }
}
