//! A position in each partition of a topic, in a form that fits in a link.
//!
//! The text lists offsets in the order of their partitions: `15.22.7`. A number and `_` before an
//! offset give its partition, if that does not follow the previous one: `4_15.22.9_7`.

use std::{collections::BTreeMap, fmt, str::FromStr};

/// The most partitions in a cursor, and so in one view.
pub const MAX_PARTITIONS: usize = 1000;

/// An offset for each of some partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cursor(BTreeMap<i32, i64>);

impl Cursor {
    /// The offset in `partition`.
    pub fn get(&self, partition: i32) -> Option<i64> {
        self.0.get(&partition).copied()
    }

    /// Sets the offset in `partition`.
    pub fn set(&mut self, partition: i32, offset: i64) {
        self.0.insert(partition, offset);
    }
}

impl FromIterator<(i32, i64)> for Cursor {
    fn from_iter<I: IntoIterator<Item = (i32, i64)>>(positions: I) -> Self {
        Self(positions.into_iter().collect())
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut expected = 0;
        for (index, (partition, offset)) in self.0.iter().enumerate() {
            if index > 0 {
                f.write_str(".")?;
            }
            if *partition != expected {
                write!(f, "{partition}_")?;
            }
            write!(f, "{offset}")?;
            expected = partition.saturating_add(1);
        }
        Ok(())
    }
}

impl FromStr for Cursor {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const DAMAGED: &str = "The position in this link is damaged.";
        let mut cursor = Self::default();
        let mut expected = Some(0);
        for entry in text.split_terminator('.') {
            let (partition, offset) = match entry.split_once('_') {
                Some((partition, offset)) => (partition.parse().ok(), offset),
                None => (expected, entry),
            };
            let partition = partition.filter(|it| expected.is_some_and(|least| *it >= least));
            let offset = offset.parse().ok().filter(|offset: &i64| *offset >= 0);
            let (partition, offset) = partition.zip(offset).ok_or(DAMAGED)?;
            if cursor.0.len() == MAX_PARTITIONS {
                return Err(DAMAGED);
            }
            cursor.set(partition, offset);
            expected = partition.checked_add(1);
        }
        Ok(cursor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_survives_its_text_and_damaged_text_is_refused() {
        let cursor = Cursor::from_iter([(4, 15), (5, 22), (9, i64::MAX)]);
        assert_eq!(cursor.to_string(), "4_15.22.9_9223372036854775807");
        assert_eq!(cursor.to_string().parse(), Ok(cursor));
        assert_eq!("".parse(), Ok(Cursor::default()));
        let too_long = "1.".repeat(MAX_PARTITIONS + 1);
        for text in [
            "x",
            "1..2",
            "-1",
            "-1_1",
            "3_1.2_1",
            "2147483647_1.1",
            &too_long,
        ] {
            assert!(text.parse::<Cursor>().is_err(), "{text}");
        }
    }
}
