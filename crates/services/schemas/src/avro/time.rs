//! The logical types for dates and times, as text in ISO 8601.

use super::model::{Kind, Node};
use crate::calendar::{EPOCH, SECOND_NS, civil_ns, date_time, instant_ns};

#[derive(Clone, Copy)]
enum Meaning {
    Date,
    TimeOfDay,
    Instant,
    Local,
}

#[derive(Clone, Copy)]
pub(super) struct Time {
    meaning: Meaning,
    unit_ns: i128,
}

impl Time {
    pub(super) fn of(node: &Node) -> Option<Self> {
        let (meaning, unit_ns) = match (&node.kind, node.properties.get("logicalType")?.as_str()?) {
            (Kind::Int, "date") => (Meaning::Date, 86_400 * SECOND_NS),
            (Kind::Int, "time-millis") => (Meaning::TimeOfDay, 1_000_000),
            (Kind::Long, "time-micros") => (Meaning::TimeOfDay, 1_000),
            (Kind::Long, "timestamp-millis") => (Meaning::Instant, 1_000_000),
            (Kind::Long, "timestamp-micros") => (Meaning::Instant, 1_000),
            (Kind::Long, "timestamp-nanos") => (Meaning::Instant, 1),
            (Kind::Long, "local-timestamp-millis") => (Meaning::Local, 1_000_000),
            (Kind::Long, "local-timestamp-micros") => (Meaning::Local, 1_000),
            (Kind::Long, "local-timestamp-nanos") => (Meaning::Local, 1),
            _ => return None,
        };
        Some(Self { meaning, unit_ns })
    }

    /// `None` outside the years 0 to 9999, and for a time of day outside the day.
    pub(super) fn text(self, number: i64) -> Option<String> {
        let time = date_time(i128::from(number) * self.unit_ns)?;
        match self.meaning {
            Meaning::Date => Some(time.date().to_string()),
            Meaning::TimeOfDay => (time.date() == EPOCH.date()).then(|| time.time().to_string()),
            Meaning::Instant => Some(format!("{time}Z")),
            Meaning::Local => Some(time.to_string()),
        }
    }

    /// `None` if a part of `text` would be lost, or its time zone would have to be guessed.
    pub(super) fn number(self, text: &str) -> Option<i64> {
        let ns = match self.meaning {
            Meaning::Date | Meaning::Local => civil_ns(text)?,
            Meaning::TimeOfDay => {
                civil_ns(&format!("1970-01-01T{text}")).filter(|_| text.contains(':'))?
            }
            Meaning::Instant => instant_ns(text)?,
        };
        (ns / self.unit_ns)
            .try_into()
            .ok()
            .filter(|_| ns % self.unit_ns == 0)
    }

    /// The description of a valid value, for an error message.
    pub(super) fn expectation(self) -> String {
        let example = match self.meaning {
            Meaning::Date => "2027-01-15",
            Meaning::TimeOfDay => "14:30:00.250",
            Meaning::Instant => "2027-01-15T14:30:00.250Z",
            Meaning::Local => "2027-01-15T14:30:00.250",
        };
        format!("a whole number or text such as \"{example}\"")
    }
}
