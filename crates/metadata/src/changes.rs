//! The times at which settings were changed, by which a broker notices older metadata
//! (`docs/develop/decisions/0015-older-metadata.md`).
//!
//! The controller gives each change a later time than the one before. The metadata has one *period* for each active
//! controller, from its first change to its last. A controller that starts from an older copy begins a new period, so the time
//! of a lost change lies in none.
//!
//! - S1 The time is written in the same batch as its change.
//! - S2 A time that lies outside all periods stays outside, until an operator has confirmed the settings.

use std::ops::RangeInclusive;

use ottla_types::{
    WallMs,
    extensions::{
        cluster_settings::{ROLLBACK, SETTINGS_CHANGED},
        ids::FIRST_NOTE_BROKER,
    },
    rollback::{Rollback, parse_time},
};

use crate::{
    Consent, Image, VersionedRecord,
    image::config_record,
    state::{ConfigKind, ConfigMap},
};

/// The times of the first and the last change of one active controller.
pub(crate) type Period = RangeInclusive<WallMs>;

/// The periods, oldest first.
pub(crate) fn periods(image: &Image) -> Vec<Period> {
    let settings = (image.configs()).of(ConfigKind::BROKER, &FIRST_NOTE_BROKER.to_string());
    let entries = with_prefix(settings.map(|it| &**it), SETTINGS_CHANGED);
    let mut all = Vec::from_iter(entries.filter_map(|(key, last)| {
        Some(parse_time(key.strip_prefix(SETTINGS_CHANGED)?)?..=parse_time(last)?)
    }));
    all.sort_unstable_by_key(|it| *it.start());
    all
}

/// The record that sets the end of the period that begins at `first`, or removes that period.
pub(crate) fn period_record(first: WallMs, last: Option<WallMs>) -> VersionedRecord {
    config_record(
        ConfigKind::BROKER,
        &FIRST_NOTE_BROKER.to_string(),
        &format!("{SETTINGS_CHANGED}{first}"),
        last.map(|it| it.to_string()).as_deref(),
    )
}

/// The time of the latest change.
#[must_use]
pub fn last(image: &Image) -> Option<WallMs> {
    periods(image).last().map(|it| *it.end())
}

/// Whether the metadata lacks the change at `time`, and no operator has confirmed the settings since.
#[must_use]
pub fn lacks(image: &Image, time: WallMs) -> bool {
    let periods = periods(image);
    let next_period = |time: WallMs| periods.iter().position(|it| time <= *it.end());
    let is_within = |time: WallMs| periods.iter().any(|it| it.contains(&time));
    // A confirmation covers all changes that were lost together, also those of which only a stopped broker knows.
    let covers = |lost: WallMs| {
        lost == time
            || next_period(time).is_some()
                && next_period(time) == next_period(lost)
                && !is_within(lost)
    };
    !is_within(time) && !records(image).any(|it| it.is_confirmed && covers(it.lost))
}

/// The latest lost change that a broker has reported, unless an operator has confirmed the settings since.
#[must_use]
pub fn reported_loss(image: &Image) -> Option<WallMs> {
    let reported = records(image).map(|it| it.lost);
    reported.filter(|it| lacks(image, *it)).max()
}

/// Whether the controllers record the times of changes. Apache Kafka's and those of Ottla 0.1.2 do not.
#[must_use]
pub fn are_recorded(image: &Image) -> bool {
    let mut controllers = image.cluster().controllers();
    controllers.all(|it| Consent::of(it.incarnation_id).keeps_deleted_topics())
        && last(image).is_some()
}

fn records(image: &Image) -> impl Iterator<Item = Rollback> {
    let settings = image.configs().broker_default().map(|it| &**it);
    with_prefix(settings, ROLLBACK).filter_map(|(key, _)| Rollback::parse(key))
}

fn with_prefix<'a>(
    settings: Option<&'a ConfigMap>,
    prefix: &'static str,
) -> impl Iterator<Item = (&'a String, &'a String)> {
    (settings.into_iter()).flat_map(move |it| crate::deleted::with_prefix(it, prefix.to_owned()))
}
