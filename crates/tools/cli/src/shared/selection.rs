//! The times, offsets and partitions by which `produce`, `consume`, `search`, `topics trim` and resets select records.

use std::{collections::BTreeMap, ops::RangeInclusive};

use jiff::Timestamp;
use ottla_client::{Admin, ClientError, ErrorCode, Isolation, OffsetSpec, TopicPartition};
use ottla_operations::records::parse_time;
use ottla_types::text::{Quoted, counted};

use super::waiting::PAGE;
use crate::{args::options::Parsed, java::exception::Exception};

/// The milliseconds since the epoch that the value of `--option` stands for. The error is a sentence.
pub(crate) fn time(option: &str, text: &str, now_ms: i64) -> Result<i64, String> {
    parse_time(text, now_ms)
        .map_err(|error| format!("{} is not valid for --{option}. {error}", Quoted(text)))
}

/// The [`time`] of an option, if it is given.
pub(crate) fn time_of(parsed: &Parsed, option: &str) -> Result<Option<i64>, Exception> {
    let now = Timestamp::now().as_millisecond();
    let text = parsed.value(option)?;
    let found = text.map(|it| time(option, it, now));
    found.transpose().map_err(Exception::illegal_argument)
}

/// A place in each partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Offset {
    At(i64),
    Spec(OffsetSpec),
}

impl Offset {
    /// Reads `earliest`, `latest` or a number from 0.
    pub(crate) fn parse(text: &str) -> Result<Self, &'static str> {
        match text.to_lowercase().as_str() {
            "earliest" => Ok(Self::Spec(OffsetSpec::Earliest)),
            "latest" => Ok(Self::Spec(OffsetSpec::Latest)),
            number => (number.parse().ok().filter(|it| *it >= 0).map(Self::At))
                .ok_or("expected earliest, latest or an offset from 0"),
        }
    }

    /// The value of `--offset`, if it is given.
    pub(crate) fn of(parsed: &Parsed) -> Result<Option<Self>, Exception> {
        let text = parsed.value("offset")?.filter(|_| parsed.has("offset"));
        let parse = |text| Self::parse(text).map_err(|reason| invalid("offset", text, reason));
        text.map(parse).transpose()
    }

    /// The offset in each of the `partitions`. For a time after its last record, it is the partition's end.
    pub(crate) async fn look_up(
        self,
        admin: &Admin,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, i64>, ClientError> {
        let list = |spec| admin.list_offsets(partitions, spec, Isolation::ReadUncommitted);
        match self {
            Self::At(offset) => Ok(partitions.iter().map(|it| (it.clone(), offset)).collect()),
            Self::Spec(time @ OffsetSpec::Timestamp(_)) => {
                // The ends come first, so that a record that arrives in between is not before them.
                let mut offsets = list(OffsetSpec::Latest).await?;
                offsets.extend(list(time).await?);
                Ok(offsets)
            }
            Self::Spec(spec) => list(spec).await,
        }
    }
}

/// Refuses to read from an `offset` beyond the ends of all partitions. `ends` are the offsets after their last records.
pub(crate) fn check_start(
    offset: i64,
    ends: impl IntoIterator<Item = i64>,
) -> Result<(), Exception> {
    match ends.into_iter().max().filter(|end| offset > *end) {
        Some(end) => Err(Exception::illegal_argument(format!(
            "--offset {offset} is beyond the end of the log, which is at offset {end}. To start there, use --offset latest."
        ))),
        None => Ok(()),
    }
}

fn invalid(option: &str, text: &str, reason: &str) -> Exception {
    let text = format!("{} is not valid for --{option}: {reason}.", Quoted(text));
    Exception::illegal_argument(text)
}

/// Reads `4` or `4-7`.
pub(crate) fn partition_range(text: &str) -> Result<RangeInclusive<i32>, &'static str> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    match (first.parse(), last.parse()) {
        (Ok(first @ 0..), Ok(last)) if first <= last => Ok(first..=last),
        _ => Err("expected a partition or a range, such as 4-7"),
    }
}

/// The partitions of a list such as `0,4-7`. An empty list stands for all.
#[derive(Clone, Debug, Default)]
pub(crate) struct Partitions(pub(crate) Vec<RangeInclusive<i32>>);

impl Partitions {
    /// The values of `--partitions` and `--partition`.
    pub(crate) fn of(parsed: &Parsed) -> Result<Self, Exception> {
        let lists = [parsed.values("partitions"), parsed.values("partition")].concat();
        let parse =
            |text| partition_range(text).map_err(|reason| invalid("partitions", text, reason));
        let ranges = lists.iter().flat_map(|it| it.split(',')).map(parse);
        Ok(Self(ranges.collect::<Result<_, _>>()?))
    }

    pub(crate) fn contains(&self, index: i32) -> bool {
        self.0.is_empty() || self.0.iter().any(|it| it.contains(&index))
    }

    /// The highest partition that the list names.
    pub(crate) fn last(&self) -> Option<i32> {
        self.0.iter().map(|it| *it.end()).max()
    }

    /// The selected partitions of `topic`. Fails if the topic or one of them does not exist.
    pub(crate) async fn look_up(
        &self,
        admin: &Admin,
        topic: &str,
    ) -> Result<Vec<TopicPartition>, Exception> {
        let name = Quoted(topic);
        let mut partitions = Vec::new();
        for found in admin.describe_topics(&[topic.to_owned()], PAGE).await? {
            let found = found.map_err(|error| match error.code() {
                Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                    unknown(&format!("The topic {name} does not exist."))
                }
                _ => error.into(),
            })?;
            let indexes = found.partitions.iter().map(|it| it.index);
            partitions.extend(indexes.map(|index| TopicPartition::new(topic, index)));
        }
        let is_absent = |index: &i32| partitions.iter().all(|it| it.partition.0 != *index);
        if let Some(index) = self.last().filter(is_absent) {
            let count = counted(partitions.len(), "partition");
            let text = format!("There is no partition {index}. The topic {name} has {count}.");
            return Err(unknown(&text));
        }
        partitions.retain(|it| self.contains(it.partition.0));
        Ok(partitions)
    }
}

/// The error for a topic or partition that does not exist.
pub(crate) fn unknown(text: &str) -> Exception {
    ClientError::api_with(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, Some(text)).into()
}
