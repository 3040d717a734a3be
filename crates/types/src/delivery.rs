//! The topic settings and record headers of delayed delivery (`docs/develop/decisions/0017-delayed-delivery.md`).
//!
//! A *waiting topic* has the setting [`TARGET`]. Brokers copy each of its records to the target when the record is due.
//! Stored records keep their headers, so the meaning of a header's value must never change.

use std::{fmt, sync::Arc};

use jiff::Timestamp;

pub use crate::extensions::delivery_headers::{AT, ID, IN, POSITION, PREFIX, REPEAT, WRITTEN};
use crate::{
    text::{Quoted, duration, utc},
    units,
};

/// The setting with the name of the target.
pub const TARGET: &str = "ottla.delivery.target";
/// The setting with the delay of records that have no time.
pub const DELAY: &str = "ottla.delivery.delay.ms";
/// The setting with the longest delay.
pub const MAX_DELAY: &str = "ottla.delivery.max.delay.ms";
/// The setting that holds all records back.
pub const PAUSED: &str = "ottla.delivery.paused";

const HOUR_MS: i64 = 3_600_000;
const DEFAULT_MAX_DELAY_MS: i64 = 31 * 24 * HOUR_MS;
/// A smaller number is before 2002, and more likely meant as seconds.
const LEAST_MOMENT_MS: i64 = 1_000_000_000_000;
/// The longest value of [`AT`] and [`IN`].
const MAX_TIME_BYTES: usize = 64;

/// The settings of a waiting topic that its producers must know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delays {
    /// The topic that gets the records.
    pub target: Arc<str>,
    /// The delay of records that have no time.
    pub fixed_ms: Option<i64>,
    /// The longest delay.
    pub max_ms: i64,
}

/// The time in a record's headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Time {
    /// Milliseconds since the epoch.
    At(i64),
    /// Milliseconds after the record's timestamp.
    In(i64),
}

/// The headers of one record that concern its delivery.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Label<'a> {
    /// The first valid time.
    pub time: Option<Time>,
    /// The id under which the record replaces an earlier one with the same key.
    pub id: Option<&'a [u8]>,
    /// Whether the record holds the position of the delivery, and is not to be delivered.
    pub is_position: bool,
    /// The first mistake in the headers.
    pub mistake: Option<Mistake>,
}

/// The parts of a record, apart from its headers, that decide whether a waiting topic accepts it.
#[derive(Clone, Copy, Debug)]
pub struct Outline {
    /// The timestamp with which the record will be stored.
    pub timestamp: i64,
    /// Whether the key is not null.
    pub has_key: bool,
    /// Whether the value is not null.
    pub has_value: bool,
}

/// The reason why a waiting topic refuses a record.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Mistake {
    /// The value of [`AT`] is malformed.
    #[error(
        "{0} is not a time of delivery. Write a time with its offset, as in 2027-03-01T14:30:00Z, or milliseconds since 1970."
    )]
    Moment(String),
    /// The value of [`IN`] is malformed.
    #[error("{0} is not a delay. Write a number with a unit, as in 500ms, 30s, 15m, 1h30m or 7d.")]
    Delay(String),
    /// The record has several times.
    #[error("The record has more than one time of delivery.")]
    SeveralTimes,
    /// The record has several ids, or an empty one.
    #[error("A record can have one header {ID}, which must not be empty.")]
    Id,
    /// A header has [`PREFIX`], but is not for producers.
    #[error(
        "A producer cannot set the header {0}. The headers of delivery are {AT}, {IN} and {ID}."
    )]
    Header(String),
    /// Neither the record nor the topic has a time.
    #[error(
        "The record has no time of delivery. Add the header {IN} or {AT}, or set {DELAY} on the topic."
    )]
    NoTime,
    /// A delay has nothing to count from.
    #[error("The record has no timestamp from which its delay could count.")]
    NoTimestamp,
    /// The time is beyond the topic's longest delay.
    #[error("The record is due at {}, which is beyond the topic's {MAX_DELAY} of {}.", utc(*due_ms), duration(*max_ms))]
    TooDistant {
        /// The time at which the record is due.
        due_ms: i64,
        /// The longest delay.
        max_ms: i64,
    },
    /// A later record with the id could reach another partition.
    #[error(
        "A record with the header {ID} needs a key, so that its replacement reaches the same partition."
    )]
    NoKey,
}

impl Delays {
    /// The delays of a topic whose own settings `value` returns. `None` unless it is a waiting topic.
    pub fn of<'a>(value: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let target = value(TARGET).map(str::trim).filter(|it| !it.is_empty())?;
        let number = |key| value(key)?.trim().parse().ok().filter(|it| *it >= 0);
        Some(Self {
            target: target.into(),
            fixed_ms: number(DELAY),
            max_ms: number(MAX_DELAY).unwrap_or(DEFAULT_MAX_DELAY_MS),
        })
    }

    /// Reads the text that `Display` writes.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let keys = [TARGET, DELAY, MAX_DELAY];
        Self::of(|key| text.split(' ').nth(keys.iter().position(|it| *it == key)?))
    }

    /// The retention of a mirror's copy, which nobody trims. It keeps each record for a week after its latest due time.
    #[must_use]
    pub const fn copy_retention_ms(&self) -> i64 {
        self.max_ms.saturating_add(7 * 24 * HOUR_MS)
    }

    /// Checks a record that is written at `now_ms` to a topic with this many `partitions`.
    ///
    /// # Errors
    /// The first reason against the record.
    pub fn check(
        &self,
        label: Label<'_>,
        record: Outline,
        partitions: usize,
        now_ms: i64,
    ) -> Result<(), Mistake> {
        label.mistake.map_or(Ok(()), Err)?;
        if label.id.is_some() && !record.has_key && partitions > 1 {
            return Err(Mistake::NoKey);
        }
        if label.id.is_some() && !record.has_value {
            return Ok(());
        }
        let time = label.time.or_else(|| self.fixed_ms.map(Time::In));
        let due_ms = match time.ok_or(Mistake::NoTime)? {
            Time::In(_) if record.timestamp < 0 => return Err(Mistake::NoTimestamp),
            time => time.due(record.timestamp),
        };
        // The producer's clock may be a little ahead.
        let written_ms = record
            .timestamp
            .clamp(now_ms, now_ms.saturating_add(HOUR_MS));
        let max_ms = self.max_ms;
        match due_ms <= written_ms.saturating_add(max_ms) {
            true => Ok(()),
            false => Err(Mistake::TooDistant { due_ms, max_ms }),
        }
    }
}

impl fmt::Display for Delays {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fixed_ms = self.fixed_ms.unwrap_or(-1);
        write!(f, "{} {fixed_ms} {}", self.target, self.max_ms)
    }
}

/// Whether `value`, that of [`PAUSED`], holds the records back.
#[must_use]
pub fn is_paused(value: Option<&str>) -> bool {
    value.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
}

impl Time {
    /// Reads a value of [`AT`]. A fraction of a millisecond is rounded up, so that no record is early.
    ///
    /// # Errors
    /// If the value is malformed.
    pub fn moment(value: &[u8]) -> Result<Self, Mistake> {
        let read = |text: &str| {
            if let Ok(millis) = text.parse() {
                return Some(millis).filter(|it| *it >= LEAST_MOMENT_MS);
            }
            let time: Timestamp = match text.strip_suffix(" UTC") {
                Some(civil) => format!("{civil}Z").parse().ok()?,
                None => text.parse().ok()?,
            };
            Some(time.as_millisecond() + i64::from(time.subsec_nanosecond() % 1_000_000 > 0))
        };
        let millis = short_text(value).and_then(read);
        millis
            .map(Self::At)
            .ok_or_else(|| Mistake::Moment(shown(value)))
    }

    /// Reads a value of [`IN`]. It needs a unit, since a bare number could be seconds or milliseconds.
    ///
    /// # Errors
    /// If the value is malformed.
    pub fn delay(value: &[u8]) -> Result<Self, Mistake> {
        // A capital M may be meant as months.
        let text = short_text(value).filter(|it| !it.ends_with('M'));
        let millis = text.and_then(units::span);
        millis
            .map(Self::In)
            .ok_or_else(|| Mistake::Delay(shown(value)))
    }

    /// The due time of a record with this `timestamp`.
    #[must_use]
    pub const fn due(self, timestamp: i64) -> i64 {
        match self {
            Self::At(millis) => millis,
            Self::In(millis) => timestamp.saturating_add(millis),
        }
    }
}

/// Whether a header's `name` has [`PREFIX`] or a likely misspelling, such as `ottla.delivery.` or `Ottla-Deliver-`.
fn resembles_prefix(name: &[u8]) -> bool {
    let stem = PREFIX.trim_end_matches('.').as_bytes();
    let is_alike = |(own, given): (&u8, &u8)| *own == b'.' || own.eq_ignore_ascii_case(given);
    name.len() >= stem.len() && stem.iter().zip(name).all(is_alike)
}

fn short_text(value: &[u8]) -> Option<&str> {
    let text = str::from_utf8(value).ok()?;
    (text.len() <= MAX_TIME_BYTES).then(|| text.trim())
}

fn shown(value: &[u8]) -> String {
    let start = value.get(..MAX_TIME_BYTES).unwrap_or(value);
    Quoted(String::from_utf8_lossy(start)).to_string()
}

impl<'a> Label<'a> {
    /// Reads the names and values of a record's headers.
    pub fn read(headers: impl IntoIterator<Item = (&'a [u8], Option<&'a [u8]>)>) -> Self {
        let mut label = Self::default();
        for (name, value) in headers {
            if resembles_prefix(name)
                && let Err(mistake) = label.add(name, value.unwrap_or_default())
            {
                label.mistake.get_or_insert(mistake);
            }
        }
        label
    }

    fn add(&mut self, name: &[u8], value: &'a [u8]) -> Result<(), Mistake> {
        match str::from_utf8(name) {
            Ok(AT | IN) if self.time.is_some() => return Err(Mistake::SeveralTimes),
            Ok(AT) => self.time = Some(Time::moment(value)?),
            Ok(IN) => self.time = Some(Time::delay(value)?),
            Ok(ID) if self.id.is_some() || value.is_empty() => return Err(Mistake::Id),
            Ok(ID) => self.id = Some(value),
            // A consumer that retries a delivered record sends these back.
            Ok(WRITTEN | REPEAT) => {}
            other => {
                self.is_position |= other == Ok(POSITION);
                return Err(Mistake::Header(shown(name)));
            }
        }
        Ok(())
    }
}

/// The time and the id that a person has given a tool for the records that it writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Timing {
    time: Option<Time>,
    id: Option<String>,
}

impl Timing {
    /// Reads a delay, a moment and an id.
    ///
    /// # Errors
    /// If one is malformed, or both times are given.
    pub fn parse(
        delay: Option<&str>,
        moment: Option<&str>,
        id: Option<&str>,
    ) -> Result<Self, Mistake> {
        let given = [(IN, delay), (AT, moment), (ID, id)].into_iter();
        let label = Label::read(
            given.filter_map(|(name, value)| Some((name.as_bytes(), Some(value?.as_bytes())))),
        );
        let timing = Self {
            time: label.time,
            id: id.map(str::to_owned),
        };
        label.mistake.map_or(Ok(timing), Err)
    }

    /// Whether nothing was given.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.time.is_none() && self.id.is_none()
    }

    /// The headers of a record that is sent at `now_ms`. A delay counts from then, also if the record has an older timestamp.
    #[must_use]
    pub fn headers(&self, now_ms: i64) -> Vec<(&'static str, String)> {
        let time = self.time.map(|it| (AT, utc(it.due(now_ms))));
        let id = self.id.clone().map(|it| (ID, it));
        time.into_iter().chain(id).collect()
    }

    /// Refuses a time or an id for a topic without `delays`, whose consumers would get the records at once.
    ///
    /// # Errors
    /// If the timing would have no effect.
    pub fn check_topic(&self, topic: &str, delays: Option<&Delays>) -> Result<(), NotWaiting> {
        match self.is_empty() || delays.is_some() {
            true => Ok(()),
            false => Err(NotWaiting(topic.to_owned())),
        }
    }
}

/// The error of a time of delivery for an ordinary topic.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "The topic {0} does not hold records back. Write to its waiting topic. If it has none, run `ottla topics create {0}-later --deliver-to {0}`."
)]
pub struct NotWaiting(String);

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_800_000_000_000;

    fn check(
        headers: &[(&str, &str)],
        record: Outline,
        fixed_ms: Option<i64>,
    ) -> Result<(), Mistake> {
        let headers = headers
            .iter()
            .map(|it| (it.0.as_bytes(), Some(it.1.as_bytes())));
        let delays = Delays {
            target: "t".into(),
            fixed_ms,
            max_ms: HOUR_MS,
        };
        assert_eq!(Delays::parse(&delays.to_string()).as_ref(), Some(&delays));
        delays.check(Label::read(headers), record, 2, NOW)
    }

    #[test]
    fn a_time_needs_an_offset_and_a_delay_a_unit() {
        for text in [
            "1800000000000",
            "2027-01-15T08:00:00Z",
            "2027-01-15 08:00:00 UTC",
            "2027-01-15T09:00:00.000+01:00",
            "2027-01-15T07:59:59.999001Z",
        ] {
            assert_eq!(Time::moment(text.as_bytes()), Ok(Time::At(NOW)), "{text}");
        }
        for text in [
            "",
            "1800000000",
            "-1",
            "2027-01-15T08:00:00",
            "30m",
            "1.8e12",
        ] {
            assert!(Time::moment(text.as_bytes()).is_err(), "{text}");
        }
        assert!(Time::moment(&NOW.to_be_bytes()).is_err());
        for text in ["90m", "1h30m", "1.5 h", "5400000ms"] {
            assert_eq!(
                Time::delay(text.as_bytes()),
                Ok(Time::In(5_400_000)),
                "{text}"
            );
        }
        for text in ["", "30", "-5s", "1M", "1y", "99999999999999999999d"] {
            assert!(Time::delay(text.as_bytes()).is_err(), "{text}");
        }
    }

    #[test]
    fn a_record_needs_exactly_one_time_within_the_limit() {
        let plain = Outline {
            timestamp: NOW,
            has_key: true,
            has_value: true,
        };
        assert_eq!(check(&[(IN, "1h"), (WRITTEN, "1")], plain, None), Ok(()));
        assert_eq!(check(&[], plain, Some(5)), Ok(()));
        assert_eq!(check(&[], plain, None), Err(Mistake::NoTime));
        let twice = [(IN, "1s"), (AT, "1800000000000")];
        assert_eq!(check(&twice, plain, None), Err(Mistake::SeveralTimes));
        let distant = check(&[(IN, "3600001ms")], plain, None);
        assert!(matches!(distant, Err(Mistake::TooDistant { .. })));
        for name in ["ottla.deliver.after", "Ottla.Deliver.In", POSITION] {
            let misspelt = check(&[(name, "1s")], plain, Some(5));
            assert!(matches!(misspelt, Err(Mistake::Header(_))), "{name}");
        }
        let without = |has_key, has_value, timestamp| Outline {
            timestamp,
            has_key,
            has_value,
        };
        let id = [(ID, "a")];
        assert_eq!(check(&id, without(true, false, NOW), None), Ok(()));
        assert_eq!(
            check(&id, without(false, false, NOW), None),
            Err(Mistake::NoKey)
        );
        assert_eq!(
            check(&id, without(true, true, -1), Some(5)),
            Err(Mistake::NoTimestamp)
        );
        assert!(check(&id, without(true, true, NOW + 2 * HOUR_MS), Some(5)).is_err());
    }
}
