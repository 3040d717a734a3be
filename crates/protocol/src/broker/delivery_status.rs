//! Ottla's extension of ListOffsets: the records that wait in a partition for their delivery.
//!
//! If the request has the tagged field, the leader of a waiting topic's partition adds one to its part of the response.
//! Later releases may append to it.

use ottla_types::extensions::tags;
use ottla_wire::{DecodeError, Reader, UnknownTags, Writer};

/// The state of delivery in one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeliveryStatus {
    /// Whether the partition delivers.
    pub mode: Mode,
    /// The waiting records; `None` until the leader has read the partition.
    pub waiting: Option<Waiting>,
    /// The time for which the most overdue record has been due. It is 0 unless the mode is [`Mode::Active`].
    pub late_ms: i64,
    /// The reason why the delivery does not go on, with its remedy.
    pub problem: Option<String>,
    /// The records that the original of this copy may have delivered too.
    pub repeats: Option<Repeats>,
}

/// Whether a waiting topic delivers its records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Records are delivered when they are due.
    #[default]
    Active = 0,
    /// The topic's setting holds them back.
    Paused = 1,
    /// The topic is closed to writers: it is a link's copy, sealed, or being restored or undeleted.
    Closed = 2,
}

/// The committed records that are neither delivered, replaced nor cancelled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Waiting {
    /// Their number.
    pub count: i64,
    /// Whether `count` may include records that were replaced or cancelled.
    pub is_upper_bound: bool,
    /// The earliest due time, in milliseconds since the epoch.
    pub next_due_ms: Option<i64>,
}

/// The records that were overdue when a copy took over, and that it has delivered since.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Repeats {
    /// Their number.
    pub count: i64,
    /// The time of the takeover, in milliseconds since the epoch.
    pub until_ms: i64,
}

/// The tagged fields of a request that asks for the status.
#[must_use]
pub fn ask() -> UnknownTags<'static> {
    field(&[])
}

/// Whether a request asks for the status.
#[must_use]
pub fn is_asked(fields: &UnknownTags<'_>) -> bool {
    fields.get(tags::DELIVERY).is_some()
}

fn field(bytes: &[u8]) -> UnknownTags<'static> {
    let mut fields = UnknownTags::default();
    fields.push(tags::DELIVERY, bytes);
    fields
}

fn put<T>(writer: &mut Writer, value: Option<T>, write: impl FnOnce(&mut Writer, T)) {
    writer.bool(value.is_some());
    if let Some(value) = value {
        write(writer, value);
    }
}

fn get<'a, T>(
    reader: &mut Reader<'a>,
    read: impl FnOnce(&mut Reader<'a>) -> Result<T, DecodeError>,
) -> Result<Option<T>, DecodeError> {
    reader.bool()?.then(|| read(reader)).transpose()
}

impl DeliveryStatus {
    /// The tagged fields of a partition in the response.
    #[must_use]
    pub fn to_tags(&self) -> UnknownTags<'static> {
        let mut writer = Writer::new();
        writer.i8(self.mode as i8);
        put(&mut writer, self.waiting, |writer, it| {
            writer.varlong(it.count);
            writer.bool(it.is_upper_bound);
            put(writer, it.next_due_ms, |writer, it| writer.varlong(it));
        });
        writer.varlong(self.late_ms);
        put(&mut writer, self.problem.as_deref(), |writer, it| {
            writer.block(it.as_bytes());
        });
        put(&mut writer, self.repeats, |writer, it| {
            writer.varlong(it.count);
            writer.varlong(it.until_ms);
        });
        field(&writer.into_vec())
    }

    /// Reads the tagged fields of a partition. `None` if its leader does not deliver records.
    ///
    /// # Errors
    /// When the field is malformed.
    pub fn from_tags(fields: &UnknownTags<'_>) -> Result<Option<Self>, DecodeError> {
        let Some(reader) = &mut fields.get(tags::DELIVERY).map(Reader::new) else {
            return Ok(None);
        };
        Ok(Some(Self {
            mode: match reader.i8()? {
                0 => Mode::Active,
                1 => Mode::Paused,
                _ => Mode::Closed,
            },
            waiting: get(reader, |reader| {
                Ok(Waiting {
                    count: reader.varlong()?,
                    is_upper_bound: reader.bool()?,
                    next_due_ms: get(reader, Reader::varlong)?,
                })
            })?,
            late_ms: reader.varlong()?,
            problem: get(reader, |reader| {
                Ok(String::from_utf8_lossy(reader.block()?).into_owned())
            })?,
            repeats: get(reader, |reader| {
                Ok(Repeats {
                    count: reader.varlong()?,
                    until_ms: reader.varlong()?,
                })
            })?,
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_is_stable_and_may_grow() {
        let status = DeliveryStatus {
            mode: Mode::Paused,
            waiting: Some(Waiting {
                count: 2,
                is_upper_bound: true,
                next_due_ms: Some(3),
            }),
            late_ms: 4,
            problem: Some("a".to_owned()),
            repeats: Some(Repeats {
                count: 5,
                until_ms: 6,
            }),
        };
        let bytes = [1, 1, 4, 1, 1, 6, 8, 1, 1, b'a', 1, 10, 12, 99];
        assert_eq!(status.to_tags(), field(&bytes[..13]));
        assert_eq!(DeliveryStatus::from_tags(&field(&bytes)), Ok(Some(status)));
        assert!((0..13).all(|end| DeliveryStatus::from_tags(&field(&bytes[..end])).is_err()));
    }
}
