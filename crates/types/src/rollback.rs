//! The record that the cluster's metadata lacks a change of settings, as after a start from an older copy.
//!
//! It is a cluster-wide broker setting, so every controller stores it. The key holds all its data, because Apache Kafka hides
//! the values of settings that it does not know.

use crate::{WallMs, extensions::cluster_settings::ROLLBACK};

/// A change of settings that a broker or the bucket knows of, and that the metadata lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rollback {
    /// The time that the controller gave the change.
    pub lost: WallMs,
    /// Whether an operator has confirmed the present settings.
    pub is_confirmed: bool,
}

impl Rollback {
    /// The value of the setting.
    pub const VALUE: &str = "true";
    /// The clause of the brokers' health problems about a lost change.
    pub const BRIEF: &str = "the metadata is from an older copy";
    /// The latest valid time of a change, in the year 9999.
    pub const LATEST: WallMs = WallMs(253_402_000_000_000);

    /// The record with which a broker reports a lost change.
    #[must_use]
    pub const fn open(lost: WallMs) -> Self {
        let is_confirmed = false;
        Self { lost, is_confirmed }
    }

    /// The record with which an operator answers this one.
    #[must_use]
    pub const fn confirmed(self) -> Self {
        Self {
            is_confirmed: true,
            ..self
        }
    }

    /// The key of the setting.
    #[must_use]
    pub fn key(self) -> String {
        let state = if self.is_confirmed {
            "confirmed"
        } else {
            "open"
        };
        format!("{ROLLBACK}{}.{state}", self.lost)
    }

    /// The record with this key, if it is one.
    #[must_use]
    pub fn parse(key: &str) -> Option<Self> {
        let (time, state) = key.strip_prefix(ROLLBACK)?.split_once('.')?;
        let record = Self {
            lost: parse_time(time)?,
            is_confirmed: state == "confirmed",
        };
        (record.key() == key).then_some(record)
    }
}

/// Reads the time of a change, in milliseconds since 1970.
#[must_use]
pub fn parse_time(text: &str) -> Option<WallMs> {
    let time = WallMs(text.parse().ok()?);
    (WallMs(0)..=Rollback::LATEST)
        .contains(&time)
        .then_some(time)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_own_keys_are_records() {
        let open = Rollback::open(WallMs(12));
        for record in [open, open.confirmed()] {
            assert_eq!(Rollback::parse(&record.key()), Some(record));
        }
        for end in [
            "12",
            "12.other",
            "012.open",
            "-1.open",
            "999999999999999.open",
        ] {
            assert_eq!(Rollback::parse(&format!("{ROLLBACK}{end}")), None);
        }
    }
}
