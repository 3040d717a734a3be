//! Reads histories that real clients have written, with one event per line.
//!
//! The fields of a line are separated by tabs. The first ones are a time in nanoseconds, by a clock that all clients
//! share, and the kind of the event. The others are
//!
//! ```text
//! send          PRODUCER PARTITION VALUE
//! acknowledged  VALUE OFFSET
//! failed        VALUE ERROR
//! seek          READER PARTITION OFFSET
//! read          READER PARTITION OFFSET VALUE
//! subscribe     GROUP PARTITION
//! commit        GROUP PARTITION OFFSET
//! committed     GROUP PARTITION OFFSET
//! held          NODE PARTITION OFFSET VALUE
//! ```
//!
//! A partition is a number, since there is only one topic. `held` is a record of a replica, read in the end.

use std::collections::BTreeMap;

use ottla_types::{Mono, TopicPartition};

use super::{Event, History, Record, Replica};

/// A line does not have the format of this module.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line:?} cannot be read")]
pub struct NotesError {
    /// The line.
    pub line: String,
}

impl History {
    /// The history of all clients. The lines may be in any order.
    ///
    /// # Errors
    /// When a line does not have the format of this module.
    pub fn from_notes<'l>(lines: impl IntoIterator<Item = &'l str>) -> Result<Self, NotesError> {
        let mut notes = Notes::default();
        for line in lines {
            notes.read(line).ok_or_else(|| NotesError {
                line: line.to_owned(),
            })?;
        }
        Ok(notes.end())
    }
}

/// The lines that were read so far.
#[derive(Default)]
struct Notes<'l> {
    events: Vec<(Mono, Event)>,
    names: BTreeMap<&'l str, u32>,
    replicas: BTreeMap<(i32, u32), Vec<(i64, Record)>>,
}

impl<'l> Notes<'l> {
    fn read(&mut self, line: &'l str) -> Option<()> {
        let (time, rest) = line.split_once('\t')?;
        let (kind, rest) = rest.split_once('\t')?;
        let fields: Vec<&str> = rest.split('\t').collect();
        let event = match (kind, fields.as_slice()) {
            ("send", [producer, partition, value]) => Event::Send {
                producer: self.number(producer),
                partition: place(partition)?,
                value: (*value).to_owned(),
                transaction: None,
            },
            ("acknowledged", [value, offset]) => Event::Acknowledged {
                value: (*value).to_owned(),
                offset: offset.parse().ok()?,
            },
            ("failed", [_, ..]) => return Some(()),
            ("seek", [reader, partition, offset]) => Event::Seek {
                reader: self.number(reader),
                partition: place(partition)?,
                offset: offset.parse().ok()?,
            },
            ("read", [reader, partition, offset, value]) => Event::Read {
                reader: self.number(reader),
                partition: place(partition)?,
                offset: offset.parse().ok()?,
                value: (*value).to_owned(),
                is_isolated: false,
            },
            ("subscribe", [group, partition]) => Event::Subscribe {
                group: self.number(group),
                partition: place(partition)?,
            },
            ("commit", [group, partition, offset]) => Event::Commit {
                group: self.number(group),
                partition: place(partition)?,
                offset: offset.parse().ok()?,
                transaction: None,
            },
            ("committed", [group, partition, offset]) => Event::Committed {
                group: self.number(group),
                partition: place(partition)?,
                offset: offset.parse().ok()?,
            },
            ("held", [node, partition, offset, value]) => {
                let record = Record {
                    value: (*value).to_owned(),
                    is_aborted: false,
                };
                let replica = (partition.parse().ok()?, node.parse().ok()?);
                let records = self.replicas.entry(replica).or_default();
                records.push((offset.parse().ok()?, record));
                return Some(());
            }
            _ => return None,
        };
        self.events.push((Mono(time.parse().ok()?), event));
        Some(())
    }

    /// The number that replaces the name of a client in the history.
    fn number(&mut self, name: &'l str) -> u32 {
        let next = u32::try_from(self.names.len()).unwrap_or(u32::MAX);
        *self.names.entry(name).or_insert(next)
    }

    fn end(mut self) -> History {
        // The sort is stable: events of one client remain in the order in which it has written them.
        self.events.sort_by_key(|(time, _)| *time);
        let mut history = History::default();
        for (time, event) in self.events {
            history.note(time, event);
        }
        for ((partition, node), records) in self.replicas {
            let end = records.last().map_or(0, |(offset, _)| offset + 1);
            let replica = Replica {
                node,
                start: 0,
                end,
                high_watermark: end,
                last_stable: end,
                records,
            };
            history.keep(TopicPartition::new(TOPIC, partition), replica);
        }
        history
    }
}

fn place(partition: &str) -> Option<TopicPartition> {
    let partition: i32 = partition.parse().ok()?;
    Some(TopicPartition::new(TOPIC, partition))
}

/// A name for the only topic.
const TOPIC: &str = "noted";

#[cfg(test)]
mod tests {
    use super::*;

    const NOTES: &str = "\
20\tacknowledged\ta\t0
10\tsend\tjava\t0\ta
30\tread\tjava-1\t0\t0\ta
40\tcommit\tjava\t0\t1
50\tcommitted\tjava\t0\t1
0\tsubscribe\tjava\t0
0\theld\t1\t0\t0\ta";

    #[test]
    fn events_are_sorted_by_time() {
        let anomalies = |notes: &str| History::from_notes(notes.lines()).unwrap().check();
        assert_eq!(anomalies(NOTES), []);
        let lost = NOTES.replace("acknowledged\ta\t0", "acknowledged\ta\t5");
        assert_ne!(anomalies(&lost), []);
    }

    #[test]
    fn an_invalid_line_is_in_the_error() {
        for line in [
            "",
            "10",
            "10\tsend",
            "10\tsend\tp\tx\ta",
            "x\tread\tr\t0\t0\ta",
        ] {
            let error = History::from_notes([line]).unwrap_err();
            assert_eq!(error.line, line);
        }
    }
}
