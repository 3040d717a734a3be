//! [`ClientReport`]: the open connections of a broker, as they are sent to Ottla's tools.
//!
//! The report travels in a tagged field of DescribeLogDirs, in pages. Later releases may add fields at the end of each
//! block. Times are ages in milliseconds, so that the clocks of brokers and tools need not agree.

use ottla_types::{Saturate, extensions::tags};
use ottla_wire::{DecodeError, Reader, Writer};

const VERSION: u8 = 1;

/// The reason why a report on clients or on the use of topics cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReportError {
    /// The report is from a later release.
    #[error("the broker's report has the unknown version {0}")]
    Version(u8),
    /// The bytes are not a report.
    #[error("the broker's report is malformed: {0}")]
    Malformed(#[from] DecodeError),
}

/// One page of a broker's connections.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientReport {
    /// The connections, in the ascending order of their ids.
    pub connections: Vec<Connection>,
    /// The id with which the next page begins, if there is one.
    pub next: Option<u64>,
}

/// An open connection. Its texts are chosen by the client.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Connection {
    /// The principal. It is empty until the client has logged in.
    pub user: String,
    /// The client's IP address.
    pub address: String,
    /// The client's port.
    pub port: u16,
    /// The name of the listener.
    pub listener: String,
    /// The client id of its first request.
    pub client_id: String,
    /// The name of the library in its ApiVersions request, or empty.
    pub library: String,
    /// The version of that library, or empty.
    pub version: String,
    /// Whether the client is another broker, or a service of Ottla.
    pub is_internal: bool,
    /// The time since the connection was opened.
    pub age_ms: u64,
    /// The time since its last request.
    pub idle_ms: u64,
    /// The version of its last Produce request.
    pub produce_version: Option<i16>,
    /// The version of its last Fetch request.
    pub fetch_version: Option<i16>,
    /// The recent rate of its requests, per 1,000 seconds.
    pub request_rate: u64,
    /// The recent bytes of records per second that it has written, to any topic.
    pub bytes_in: u64,
    /// The recent bytes of records per second that it has read, from any topic.
    pub bytes_out: u64,
    /// The groups that it has used as a member, or for commits.
    pub groups: Vec<String>,
    /// The topics that it has written or read.
    pub topics: Vec<TopicTraffic>,
    /// Whether it has also used topics for which the broker has had no room.
    pub has_more_topics: bool,
    /// Whether it has written with `acks=0`, and so would not notice a refusal.
    pub writes_without_acks: bool,
}

/// The use of one topic by one connection.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicTraffic {
    /// The name of the topic.
    pub name: String,
    /// Set if the connection has written to it.
    pub written: Option<Flow>,
    /// Set if the connection has fetched from it, with or without records.
    pub read: Option<Flow>,
}

/// The writes or the reads of a topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Flow {
    /// The time since the last one.
    pub idle_ms: u64,
    /// The recent bytes of records per second.
    pub bytes: u64,
}

impl ClientReport {
    /// The tag in the request and in the response.
    pub const TAG: u32 = tags::CLIENTS;

    /// The value of the tag in a request for the page that begins with the connection id `first`.
    #[must_use]
    pub fn question(first: u64) -> Vec<u8> {
        let mut w = Writer::new();
        w.put_slice(&[VERSION]);
        put_number(&mut w, first);
        w.into_vec()
    }

    /// The connection id in a [question](Self::question). `None` if it is malformed.
    #[must_use]
    pub fn first_of(question: &[u8]) -> Option<u64> {
        let (newest, rest) = question.split_first()?;
        number(&mut Reader::new(rest))
            .ok()
            .filter(|_| *newest >= VERSION)
    }

    /// The value of the tag in a response.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut w = Writer::new();
        w.put_slice(&[VERSION]);
        put_optional(&mut w, self.next);
        put_blocks(&mut w, &self.connections, Connection::encode);
        w.into_vec()
    }

    /// Reads the value of the tag in a response.
    ///
    /// # Errors
    /// If the version is unknown, or the bytes are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, ReportError> {
        let r = &mut Reader::new(bytes);
        check_version(r, VERSION)?;
        Ok(Self {
            next: optional(r)?,
            connections: blocks(r, Connection::decode)?,
        })
    }
}

impl Connection {
    fn encode(&self, w: &mut Writer) {
        for text in [
            &self.user,
            &self.address,
            &self.listener,
            &self.client_id,
            &self.library,
            &self.version,
        ] {
            w.block(text.as_bytes());
        }
        w.u16(self.port);
        w.bool(self.is_internal);
        w.bool(self.has_more_topics);
        for version in [self.produce_version, self.fetch_version] {
            w.i16(version.unwrap_or(-1));
        }
        for value in [
            self.age_ms,
            self.idle_ms,
            self.request_rate,
            self.bytes_in,
            self.bytes_out,
        ] {
            put_number(w, value);
        }
        put_blocks(w, &self.groups, |id, w| w.block(id.as_bytes()));
        put_blocks(w, &self.topics, TopicTraffic::encode);
        w.bool(self.writes_without_acks);
    }

    fn decode(r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            user: text(r)?,
            address: text(r)?,
            listener: text(r)?,
            client_id: text(r)?,
            library: text(r)?,
            version: text(r)?,
            port: r.u16()?,
            is_internal: r.bool()?,
            has_more_topics: r.bool()?,
            produce_version: Some(r.i16()?).filter(|it| *it >= 0),
            fetch_version: Some(r.i16()?).filter(|it| *it >= 0),
            age_ms: number(r)?,
            idle_ms: number(r)?,
            request_rate: number(r)?,
            bytes_in: number(r)?,
            bytes_out: number(r)?,
            groups: blocks(r, text)?,
            topics: blocks(r, TopicTraffic::decode)?,
            writes_without_acks: r.remaining() > 0 && r.bool()?,
        })
    }
}

impl TopicTraffic {
    fn encode(&self, w: &mut Writer) {
        w.block(self.name.as_bytes());
        for flow in [self.written, self.read] {
            put_optional(w, flow.map(|it| it.idle_ms));
            put_number(w, flow.map_or(0, |it| it.bytes));
        }
    }

    fn decode(r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let flow = |r: &mut Reader<'_>| -> Result<_, DecodeError> {
            let (idle_ms, bytes) = (optional(r)?, number(r)?);
            Ok(idle_ms.map(|idle_ms| Flow { idle_ms, bytes }))
        };
        Ok(Self {
            name: text(r)?,
            written: flow(r)?,
            read: flow(r)?,
        })
    }
}

pub(crate) fn check_version(r: &mut Reader<'_>, known: u8) -> Result<(), ReportError> {
    match r.i8()?.cast_unsigned() {
        version if version == known => Ok(()),
        other => Err(ReportError::Version(other)),
    }
}

pub(crate) fn put_number(w: &mut Writer, value: u64) {
    w.varlong(value.saturate());
}

pub(crate) fn number(r: &mut Reader<'_>) -> Result<u64, DecodeError> {
    Ok(r.varlong()?.saturate())
}

pub(crate) fn put_optional(w: &mut Writer, value: Option<u64>) {
    w.varlong(value.map_or(-1, Saturate::saturate));
}

pub(crate) fn optional(r: &mut Reader<'_>) -> Result<Option<u64>, DecodeError> {
    Ok(u64::try_from(r.varlong()?).ok())
}

pub(crate) fn text(r: &mut Reader<'_>) -> Result<String, DecodeError> {
    Ok(String::from_utf8_lossy(r.block()?).into_owned())
}

pub(crate) fn put_blocks<T>(w: &mut Writer, items: &[T], encode: impl Fn(&T, &mut Writer)) {
    w.uvarint(items.len().saturate());
    for item in items {
        let mut block = Writer::new();
        encode(item, &mut block);
        w.block(&block.into_vec());
    }
}

pub(crate) fn blocks<T>(
    r: &mut Reader<'_>,
    decode: impl Fn(&mut Reader<'_>) -> Result<T, DecodeError>,
) -> Result<Vec<T>, DecodeError> {
    let mut items = Vec::new();
    for _ in 0..r.uvarint()? {
        items.push(decode(&mut Reader::new(r.block()?))?);
    }
    Ok(items)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_read_back_and_a_part_of_one_is_refused() {
        let flow = |idle_ms, bytes| Some(Flow { idle_ms, bytes });
        let connection = Connection {
            user: "User:a".to_owned(),
            client_id: "\0\n".to_owned(),
            port: 65_535,
            fetch_version: Some(0),
            bytes_in: 7,
            writes_without_acks: true,
            groups: vec![String::new()],
            topics: vec![TopicTraffic {
                name: "t".to_owned(),
                written: None,
                read: flow(0, 9),
            }],
            ..Connection::default()
        };
        let report = ClientReport {
            connections: vec![connection, Connection::default()],
            next: Some(0),
        };
        let bytes = report.encode();
        assert_eq!(ClientReport::decode(&bytes), Ok(report));
        assert!((0..bytes.len()).all(|end| ClientReport::decode(&bytes[..end]).is_err()));
        assert_eq!(ClientReport::decode(&[2]), Err(ReportError::Version(2)));
        assert_eq!(ClientReport::first_of(&ClientReport::question(9)), Some(9));
        assert_eq!(ClientReport::first_of(&[1]), None);
    }
}
