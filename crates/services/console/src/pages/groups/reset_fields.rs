//! The fields of an offset reset.

use std::collections::BTreeMap;

use ottla_client::{TopicPartition, admin::groups::ResetTarget};

use crate::{
    error::{Error, Result},
    form::{Fields, missing, parse_whole},
};

/// The start of the name of a field with the offset of one partition: `at:orders:3`.
const OFFSET_FIELD: &str = "at:";

/// The most partitions that a list may name.
const MAX_LISTED: usize = 10_000;

/// The name of the field with the new offset of `partition`.
pub(super) fn offset_field(partition: &TopicPartition) -> String {
    format!("{OFFSET_FIELD}{}:{}", partition.topic, partition.partition)
}

/// The target that the field `to` chooses.
pub(super) fn target(form: &Fields) -> Result<ResetTarget> {
    Ok(match form.text("to") {
        "earliest" => ResetTarget::Earliest,
        "latest" => ResetTarget::Latest,
        "time" => ResetTarget::Timestamp(form.time("time")?.ok_or_else(|| missing("time"))?),
        "shift" => ResetTarget::Shift(form.required_number("shift", i64::MIN)?),
        "offset" => ResetTarget::Offset(form.required_number("offset", 0)?),
        "each" => ResetTarget::Offsets(offsets(form)?),
        _ => return Err(Error::invalid("Choose the new position.")),
    })
}

/// The offsets in the fields that [`offset_field`] names.
pub(super) fn offsets(form: &Fields) -> Result<BTreeMap<TopicPartition, i64>> {
    let mut offsets = BTreeMap::new();
    for (field, value) in form.iter().filter(|(_, value)| !value.trim().is_empty()) {
        let Some(name) = field.strip_prefix(OFFSET_FIELD) else {
            continue;
        };
        let (topic, partition) = name
            .rsplit_once(':')
            .ok_or_else(|| Error::invalid(format!("{name} is not a partition.")))?;
        let offset = parse_whole(value.trim())
            .filter(|it| *it >= 0)
            .ok_or_else(|| {
                Error::invalid(format!(
                    "\"{value}\" is not an offset: a whole number from 0."
                ))
                .at(field)
            })?;
        offsets.insert(TopicPartition::new(topic, index(partition)?), offset);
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
        assert_eq!(
            parse("to=time&time=1970-01-01+01:00:30"),
            Some(ResetTarget::Timestamp(3_630_000))
        );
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
}
