//! Dates and times in text, compared by their meaning.

use std::cmp::Ordering;

use jiff::{
    Timestamp,
    civil::{Date, DateTime, Time},
    tz::TimeZone,
};

#[derive(Clone, Copy, Debug)]
pub(super) enum Moment {
    Day(Date),
    /// A date and time, in UTC if the text has an offset.
    Instant(DateTime),
    TimeOfDay(Time),
}

impl Moment {
    pub(super) fn parse(text: &str) -> Option<Self> {
        match text.as_bytes() {
            [_, _, b':', ..] => text.parse().ok().map(Self::TimeOfDay),
            [_, _, _, _, b'-', _, _, b'-', _, _] => text.parse().ok().map(Self::Day),
            [_, _, _, _, b'-', ..] => match text.parse::<Timestamp>() {
                Ok(time) => Some(Self::Instant(TimeZone::UTC.to_datetime(time))),
                Err(_) => text.trim_end_matches('Z').parse().ok().map(Self::Instant),
            },
            _ => None,
        }
    }

    /// The order of a record's moment and a query's. With `is_whole_day`, a day equals each of its instants, and otherwise its start.
    pub(super) fn compare(self, wanted: Self, is_whole_day: bool) -> Option<Ordering> {
        match (self, wanted) {
            (Self::TimeOfDay(found), Self::TimeOfDay(wanted)) => Some(found.cmp(&wanted)),
            (Self::Instant(found), Self::Day(wanted)) if is_whole_day => {
                Some(found.date().cmp(&wanted))
            }
            _ => Some(self.start()?.cmp(&wanted.start()?)),
        }
    }

    fn start(self) -> Option<DateTime> {
        match self {
            Self::Day(date) => Some(date.into()),
            Self::Instant(time) => Some(time),
            Self::TimeOfDay(_) => None,
        }
    }
}
