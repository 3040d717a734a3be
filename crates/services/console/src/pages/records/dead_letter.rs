//! The headers with which share groups, Spring for Apache Kafka, Kafka Connect and Kafka Streams mark dead letters.

use ottla_operations::records::{Content, Topic};
use ottla_types::extensions::names::DEAD_LETTER_TOPIC_HEADER;

use super::selection::TOPIC_ID;
use crate::urls;

/// The header names of one framework.
struct Dialect {
    name: &'static str,
    prefix: &'static str,
    /// The prefix of `topic`, `partition` and `offset`, after `prefix`.
    origin: &'static str,
    message: &'static str,
    /// The whole name of the header with the consumer's group.
    group: Option<&'static str>,
    /// The prefixes of all headers that describe the failure.
    marks: &'static [&'static str],
    /// Whether numbers are big-endian integers instead of text.
    is_binary: bool,
}

const SHARE_GROUP: &str = "share group";
const SPRING_GROUP: &str = "kafka_dlt-original-consumer-group";

const DIALECTS: [Dialect; 5] = [
    Dialect {
        name: SHARE_GROUP,
        prefix: "__dlq.errors.",
        origin: "",
        message: "message",
        group: Some("__dlq.errors.group"),
        marks: &["__dlq.errors.", DEAD_LETTER_TOPIC_HEADER],
        is_binary: false,
    },
    Dialect {
        name: "Spring",
        prefix: "kafka_dlt-",
        origin: "original-",
        message: "exception-message",
        group: Some(SPRING_GROUP),
        marks: &["kafka_dlt-"],
        is_binary: true,
    },
    // `@RetryableTopic`. Other headers with its prefix, such as `kafka_correlationId`, belong to the record.
    Dialect {
        name: "Spring",
        prefix: "kafka_",
        origin: "original-",
        message: "exception-message",
        group: Some(SPRING_GROUP),
        marks: &[
            "kafka_original-",
            "kafka_exception-",
            "kafka_key-exception-",
            "retry_topic-",
        ],
        is_binary: true,
    },
    Dialect {
        name: "Kafka Connect",
        prefix: "__connect.errors.",
        origin: "",
        message: "exception.message",
        group: None,
        marks: &["__connect.errors."],
        is_binary: false,
    },
    Dialect {
        name: "Kafka Streams",
        prefix: "__streams.errors.",
        origin: "",
        message: "message",
        group: None,
        marks: &["__streams.errors."],
        is_binary: false,
    },
];

/// The place where a dead letter failed, according to its headers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) framework: &'static str,
    pub(super) topic: String,
    /// The id of the topic. Only Ottla's brokers write it.
    pub(super) topic_id: Option<String>,
    pub(super) partition: Option<i32>,
    pub(super) offset: Option<i64>,
    pub(super) message: Option<Vec<u8>>,
    /// The group that has given up the record.
    pub(super) group: Option<Vec<u8>>,
    pub(super) delivery_count: Option<i64>,
}

impl Origin {
    /// A record that has failed several times has several sets of headers. The last one counts.
    pub(super) fn of(content: &Content) -> Option<Self> {
        let mut names = content.headers.iter().rev().map(|(name, _)| name);
        let dialect = names.find_map(|name| {
            let mut dialects = DIALECTS.iter();
            dialects.find(|it| *name == [it.prefix, it.origin, "topic"].concat().as_bytes())
        })?;
        let named = |wanted: &str| {
            let mut headers = content.headers.iter().rev();
            headers
                .find(|(name, _)| *name == wanted.as_bytes())?
                .1
                .as_deref()
        };
        let header = |infix: &str, suffix: &str| named(&[dialect.prefix, infix, suffix].concat());
        let number = |suffix: &str| {
            let number = match (dialect.is_binary, header(dialect.origin, suffix)?) {
                (true, &[a, b, c, d]) => i32::from_be_bytes([a, b, c, d]).into(),
                (true, bytes) => i64::from_be_bytes(bytes.try_into().ok()?),
                (false, bytes) => str::from_utf8(bytes).ok()?.parse().ok()?,
            };
            (number >= 0).then_some(number)
        };
        // An id before the topic's name belongs to an earlier failure.
        let later = content.headers.iter().rev();
        let mut later = later.take_while(|(name, _)| name != b"__dlq.errors.topic");
        let topic_id = later.find(|(name, _)| name == DEAD_LETTER_TOPIC_HEADER.as_bytes());
        let topic_id = topic_id
            .filter(|_| dialect.name == SHARE_GROUP)
            .and_then(|(_, id)| id.as_deref());
        let topic = str::from_utf8(header(dialect.origin, "topic")?).ok();
        Some(Self {
            framework: dialect.name,
            topic: topic.filter(|topic| is_topic_name(topic))?.to_owned(),
            topic_id: topic_id.map(|it| String::from_utf8_lossy(it).into_owned()),
            partition: number("partition").and_then(|number| number.try_into().ok()),
            offset: number("offset"),
            message: header("", dialect.message).map(<[u8]>::to_vec),
            group: dialect.group.and_then(named).map(<[u8]>::to_vec),
            delivery_count: number("delivery.count"),
        })
    }

    /// Whether a broker has written the letter, which then lacks the record's headers, and maybe its key and value.
    pub(super) fn is_of_share_group(&self) -> bool {
        self.framework == SHARE_GROUP
    }

    /// Whether the letter's partition and offset are places in `topic`; `None` if the letter does not say.
    pub(super) fn is_in(&self, topic: &Topic) -> Option<bool> {
        Some(*self.topic_id.as_ref()? == topic.metadata().id.to_string())
    }

    /// The link to the record, or to its topic.
    pub(super) fn link(&self) -> String {
        let tab = format!("{}/records", urls::topic(&self.topic));
        match self.partition.zip(self.offset) {
            Some((partition, offset)) => urls::with_query(
                &format!("{tab}/{partition}/{offset}"),
                self.topic_id.as_deref().map(|it| (TOPIC_ID, it)),
            ),
            None => tab,
        }
    }
}

/// Whether a header describes a failure. Unlike [`Origin::of`], this works on the first headers alone.
pub(super) fn has_error_headers(content: &Content) -> bool {
    content
        .headers
        .iter()
        .any(|(name, _)| is_error_header(name))
}

/// Whether a letter of a share group has a copy of its record. A record with a null key and value looks like no copy.
pub(super) const fn has_copy(content: &Content) -> bool {
    content.key.is_some() || content.value.is_some()
}

/// Removes the headers that describe the failure.
pub(super) fn strip_headers(content: &mut Content) {
    content.headers.retain(|(name, _)| !is_error_header(name));
}

fn is_error_header(name: &[u8]) -> bool {
    DIALECTS
        .iter()
        .flat_map(|it| it.marks)
        .any(|it| name.starts_with(it.as_bytes()))
}

pub(super) fn is_topic_name(name: &str) -> bool {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    (1..=249).contains(&name.len()) && name.bytes().all(is_legal) && !matches!(name, "." | "..")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn content(headers: &[(&str, &[u8])]) -> Content {
        let headers = headers
            .iter()
            .map(|(name, value)| ((*name).into(), Some(value.to_vec())));
        Content::new(None, None, headers.collect())
    }

    fn origin(headers: &[(&str, &[u8])]) -> Option<(String, Option<i32>, Option<i64>)> {
        Origin::of(&content(headers)).map(|it| (it.topic, it.partition, it.offset))
    }

    #[test]
    fn each_framework_names_the_origin() {
        let expected = Some(("orders".into(), Some(3), Some(1234)));
        let spring: [(&str, &[u8]); 4] = [
            ("kafka_dlt-original-topic", b"earlier"),
            ("kafka_dlt-original-topic", b"orders"),
            ("kafka_dlt-original-partition", &3_i32.to_be_bytes()),
            ("kafka_dlt-original-offset", &1234_i64.to_be_bytes()),
        ];
        assert_eq!(origin(&spring), expected);
        for prefix in ["__connect.errors.", "__streams.errors.", "__dlq.errors."] {
            let [topic, partition, offset] =
                ["topic", "partition", "offset"].map(|it| [prefix, it].concat());
            assert_eq!(
                origin(&[(&topic, b"orders"), (&partition, b"3"), (&offset, b"1234")]),
                expected
            );
        }
    }

    #[test]
    fn a_letter_of_a_retryable_topic_keeps_the_other_headers_of_spring() {
        let mut letter = content(&[
            ("kafka_correlationId", b"1"),
            ("kafka_original-topic", b"orders"),
            ("kafka_original-offset", &7_i64.to_be_bytes()),
            ("kafka_exception-message", b"failed"),
            (SPRING_GROUP, b"billing"),
            ("retry_topic-attempts", &4_i32.to_be_bytes()),
        ]);
        let origin = Origin::of(&letter).unwrap();
        assert_eq!((&*origin.topic, origin.offset), ("orders", Some(7)));
        assert_eq!(origin.message.unwrap(), b"failed");
        assert_eq!(origin.group.unwrap(), b"billing");
        strip_headers(&mut letter);
        assert_eq!(letter, content(&[("kafka_correlationId", b"1")]));
    }

    #[test]
    fn a_header_that_is_no_topic_name_gives_no_origin() {
        for name in [&b"../acls"[..], b"..", b"", b"<b>", b"\xff"] {
            assert_eq!(origin(&[("__connect.errors.topic", name)]), None);
        }
    }

    #[test]
    fn only_error_headers_are_stripped() {
        let mut letter = content(&[
            ("kafka_dlt-exception-fqcn", b"E"),
            ("trace", b"1"),
            ("__streams.errors.topic", b"t"),
        ]);
        strip_headers(&mut letter);
        assert_eq!(letter, content(&[("trace", b"1")]));
    }
}
