//! [`UseReport`]: when clients have last written and read the topics of a broker, as it is sent to Ottla's tools.
//!
//! The report travels in a tagged field of DescribeLogDirs, by the rules of [`client_report`](crate::broker::client_report). If the
//! request names topics, the report has only these.

use ottla_types::{BrokerId, TopicId, extensions::tags};
use ottla_wire::{DecodeError, Reader, Writer};

use crate::broker::client_report::{
    ReportError, blocks, check_version, number, optional, put_blocks, put_number, put_optional,
};

const VERSION: u8 = 1;

/// The topics of which one broker has a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UseReport {
    /// The topics that the client may describe.
    pub topics: Vec<TopicUse>,
}

/// The writes and reads of a topic that one broker has served.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicUse {
    /// The id of the topic.
    pub id: TopicId,
    /// All brokers with a replica of the topic. Together, they have served all its clients within `known_ms`.
    pub brokers: Vec<BrokerId>,
    /// The time for which the broker knows of every use that it has served, and for which no replica has moved.
    pub known_ms: u64,
    /// Whether that time began with the creation of the topic.
    pub is_since_creation: bool,
    /// Whether the topic belongs to a service: a system topic, a dead-letter topic, a link's copy, or one that is being restored.
    pub is_of_service: bool,
    /// The time since the last known write.
    pub written_ms: Option<u64>,
    /// The time since the last known fetch.
    pub read_ms: Option<u64>,
}

impl UseReport {
    /// The tag in the request and in the response.
    pub const TAG: u32 = tags::TOPIC_USE;
    /// The value of the tag in a request.
    pub const QUESTION: &[u8] = &[VERSION];

    /// Whether a client that sent `question` can read the result of [`Self::encode`].
    #[must_use]
    pub fn answers(question: &[u8]) -> bool {
        question.first().is_some_and(|newest| *newest >= VERSION)
    }

    /// The value of the tag in a response.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut w = Writer::new();
        w.put_slice(&[VERSION]);
        put_blocks(&mut w, &self.topics, TopicUse::encode);
        w.into_vec()
    }

    /// Reads the value of the tag in a response.
    ///
    /// # Errors
    /// If the version is unknown, or the bytes are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, ReportError> {
        let r = &mut Reader::new(bytes);
        check_version(r, VERSION)?;
        let topics = blocks(r, TopicUse::decode)?;
        Ok(Self { topics })
    }
}

impl TopicUse {
    fn encode(&self, w: &mut Writer) {
        w.uuid(self.id);
        put_blocks(w, &self.brokers, |id, w| w.varint(id.0));
        put_number(w, self.known_ms);
        w.bool(self.is_since_creation);
        w.bool(self.is_of_service);
        put_optional(w, self.written_ms);
        put_optional(w, self.read_ms);
    }

    fn decode(r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            id: r.uuid()?,
            brokers: blocks(r, |r| r.varint().map(BrokerId))?,
            known_ms: number(r)?,
            is_since_creation: r.bool()?,
            is_of_service: r.bool()?,
            written_ms: optional(r)?,
            read_ms: optional(r)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_read_back_and_a_part_of_one_is_refused() {
        let topic = TopicUse {
            brokers: vec![BrokerId(1), BrokerId(300)],
            known_ms: 5,
            is_of_service: true,
            read_ms: Some(0),
            ..TopicUse::default()
        };
        let report = UseReport {
            topics: vec![topic],
        };
        let bytes = report.encode();
        assert_eq!(UseReport::decode(&bytes), Ok(report));
        assert!((0..bytes.len()).all(|end| UseReport::decode(&bytes[..end]).is_err()));
    }
}
