//! The fields of an offset reset, and the link between its preview and its confirmation.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use jiff::{Timestamp, civil::DateTime, tz::Offset};
use ottla_client::{TopicPartition, admin::groups::ResetTarget};

use crate::{
    error::{Error, Result},
    form::Fields,
};

/// The start of the name of a field with the offset of one partition: `at:orders:3`.
pub(super) const OFFSET_FIELD: &str = "at:";

/// The most partitions that a list may name.
const MAX_LISTED: usize = 10_000;

/// The offset before a reset and after it, by partition.
pub(super) type Steps = BTreeMap<TopicPartition, (Option<i64>, i64)>;

/// The target that the field `to` chooses.
pub(super) fn target(form: &Fields) -> Result<ResetTarget> {
    match form.text("to") {
        "earliest" => Ok(ResetTarget::Earliest),
        "latest" => Ok(ResetTarget::Latest),
        "time" => time(&form.required::<String>("time")?).map(ResetTarget::Timestamp),
        "shift" => form.required("shift").map(ResetTarget::Shift),
        "offset" => offset(&form.required::<String>("offset")?).map(ResetTarget::Offset),
        "each" => offsets(form).map(ResetTarget::Offsets),
        _ => Err(Error::invalid("Choose the new position.")),
    }
}

/// A time in ISO 8601, in UTC unless it has an offset, as milliseconds since the epoch.
fn time(text: &str) -> Result<i64> {
    let in_utc = || Offset::UTC.to_timestamp(text.parse::<DateTime>()?);
    let time = text.parse::<Timestamp>().or_else(|_| in_utc()).ok();
    let time = time.map(Timestamp::as_millisecond).filter(|it| *it >= 0);
    time.ok_or_else(|| {
        Error::invalid(format!(
            "\"{text}\" is not a time since 1970, such as 2026-01-31T12:00."
        ))
    })
}

fn offset(text: &str) -> Result<i64> {
    let offset = text.trim().parse().ok().filter(|it| *it >= 0);
    offset.ok_or_else(|| {
        Error::invalid(format!(
            "\"{text}\" is not an offset: a whole number from 0."
        ))
    })
}

fn offsets(form: &Fields) -> Result<BTreeMap<TopicPartition, i64>> {
    let mut offsets = BTreeMap::new();
    for (name, value) in form.iter().filter(|(_, value)| !value.trim().is_empty()) {
        let Some(name) = name.strip_prefix(OFFSET_FIELD) else {
            continue;
        };
        let parts = name
            .rsplit_once(':')
            .ok_or_else(|| Error::invalid(format!("{name} is not a partition.")))?;
        offsets.insert(
            TopicPartition::new(parts.0, index(parts.1)?),
            offset(value)?,
        );
    }
    if offsets.is_empty() {
        return Err(Error::invalid(
            "Enter a new offset for at least one partition.",
        ));
    }
    Ok(offsets)
}

fn index(text: &str) -> Result<i32> {
    let index = text.parse().ok().filter(|it| *it >= 0);
    index.ok_or_else(|| Error::invalid(format!("\"{text}\" is not the number of a partition.")))
}

/// The partitions of `topic` in a list such as `0, 2`.
pub(super) fn partitions(topic: &str, list: &str) -> Result<Vec<TopicPartition>> {
    let words = list.split([',', ' ']).filter(|it| !it.is_empty());
    if words.clone().count() > MAX_LISTED {
        return Err(Error::invalid(format!(
            "List at most {MAX_LISTED} partitions, or none for the whole topic."
        )));
    }
    words
        .map(|it| Ok(TopicPartition::new(topic, index(it)?)))
        .collect()
}

/// `steps` as the value of a field: `orders:0:17:5 orders:1::0`.
pub(super) fn encode(steps: &Steps) -> String {
    let words = steps.iter().map(|(partition, (before, after))| {
        let before = before.map(|it| it.to_string()).unwrap_or_default();
        format!(
            "{}:{}:{before}:{after}",
            partition.topic, partition.partition
        )
    });
    words.collect::<Vec<_>>().join(" ")
}

pub(super) fn decode(text: &str) -> Result<Steps> {
    let step = |word: &str| match word.split(':').collect::<Vec<_>>()[..] {
        [topic, partition, before, after] => {
            let before = Some(before)
                .filter(|it| !it.is_empty())
                .map(offset)
                .transpose()?;
            Ok((
                TopicPartition::new(topic, index(partition)?),
                (before, offset(after)?),
            ))
        }
        _ => Err(Error::invalid(
            "The confirmation has no preview. Check the offsets below, and confirm again.",
        )),
    };
    text.split(' ').map(step).collect()
}

/// Checks that a previewed step still means what it did. `now` is the partition's committed offset and the range of
/// its log, if it is still part of the reset.
pub(super) fn check(
    partition: &TopicPartition,
    (before, after): (Option<i64>, i64),
    now: Option<(Option<i64>, std::ops::RangeInclusive<i64>)>,
) -> Result<()> {
    let change = match now {
        None => format!("{partition} is no longer part of the reset"),
        Some((committed, _)) if committed != before => {
            format!("the group has committed another offset in {partition}")
        }
        Some((_, log)) if !log.contains(&after) => {
            format!("offset {after} has left the log of {partition}")
        }
        Some(_) => return Ok(()),
    };
    let message = format!(
        "Nothing was changed: since the preview, {change}. Check the new preview, and confirm again."
    );
    Err(Error::new(StatusCode::UNPROCESSABLE_ENTITY, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(query: &str) -> Option<ResetTarget> {
        target(&Fields::decode(query.as_bytes())).ok()
    }

    #[test]
    fn each_target_reads_only_its_own_field() {
        assert_eq!(parse("to=latest&offset=x"), Some(ResetTarget::Latest));
        assert_eq!(parse("to=shift&shift=-3"), Some(ResetTarget::Shift(-3)));
        assert_eq!(parse("to=offset&offset=+7+"), Some(ResetTarget::Offset(7)));
        let offsets = [(TopicPartition::new("a.b", 1), 5)].into();
        assert_eq!(
            parse("to=each&at:a.b:0=&at:a.b:1=5"),
            Some(ResetTarget::Offsets(offsets))
        );
        for query in [
            "",
            "to=shift",
            "to=offset&offset=-1",
            "to=each&at:a:0=",
            "to=each&at:a=1",
            "to=each&at:a:-1=1",
        ] {
            assert_eq!(parse(query), None, "{query}");
        }
    }

    #[test]
    fn a_list_of_partitions_is_bounded() {
        assert_eq!(
            partitions("a", "2, 0").ok(),
            Some(vec![
                TopicPartition::new("a", 2),
                TopicPartition::new("a", 0)
            ])
        );
        assert!(partitions("a", "1-3").is_err());
        assert!(partitions("a", &"0,".repeat(MAX_LISTED + 1)).is_err());
    }

    #[test]
    fn a_time_is_in_utc_unless_it_has_an_offset() {
        assert_eq!(time("1970-01-01T01:00").ok(), Some(3_600_000));
        assert_eq!(time("1970-01-01T01:00:00.5+01:00").ok(), Some(500));
        assert!(time("1969-12-31T00:00").is_err() && time("yesterday").is_err());
    }

    #[test]
    fn a_preview_survives_its_encoding() {
        let steps = Steps::from([
            (TopicPartition::new("a-1", 0), (None, 0)),
            (TopicPartition::new("a-1", 1), (Some(i64::MAX), 4)),
        ]);
        assert_eq!(decode(&encode(&steps)).ok(), Some(steps));
        assert!(
            ["", "a:0:1", "a:0:1:-1", "a:x:1:2"]
                .iter()
                .all(|it| decode(it).is_err())
        );
    }

    #[test]
    fn a_preview_stays_valid_while_the_log_only_grows() {
        let is_valid = |now| check(&TopicPartition::new("a", 0), (Some(3), 10), now).is_ok();
        assert!(is_valid(Some((Some(3), 0..=10))) && is_valid(Some((Some(3), 0..=99))));
        assert!(!is_valid(Some((Some(4), 0..=10))));
        assert!(!is_valid(Some((Some(3), 11..=99))));
        assert!(!is_valid(None));
    }
}
