//! Valid settings with which a topic refuses writes, or loses them at once.

use std::{cmp::Ordering, collections::BTreeMap};

use crate::format;

/// The size of a batch with one empty record.
const SMALLEST_BATCH: i64 = 68;
/// The default `batch.size` of Java's producer.
const USUAL_BATCH: i64 = 16_384;
/// The duration below which a limit was probably meant in another unit than milliseconds.
const SHORT_MS: i64 = 60_000;
/// The number of connections that the nodes, a console and a few clients can use up.
const FEW_CONNECTIONS: i64 = 50;

/// The settings that would apply to a topic after a change, including those that it inherits.
pub(crate) struct Proposal<'a> {
    /// The known values. A broker's default for topics has the name of the topic setting.
    pub(crate) values: BTreeMap<&'a str, &'a str>,
    /// The replication factor, if it is known.
    pub(crate) replicas: Option<i64>,
}

impl Proposal<'_> {
    /// The warnings that involve the setting `changed`, or all of them.
    pub(crate) fn warnings(&self, changed: Option<&str>) -> Vec<String> {
        let checks: [(&[&str], _); 9] = [
            (&["min.insync.replicas"], self.in_sync()),
            (&["max.message.bytes"], self.batch_size()),
            (
                &[
                    "max.message.bytes",
                    "segment.bytes",
                    "internal.segment.bytes",
                ],
                self.segment_size(),
            ),
            (
                &["message.timestamp.type", "message.timestamp.before.max.ms"],
                self.old_timestamps(),
            ),
            (
                &["message.timestamp.type", "message.timestamp.after.max.ms"],
                self.future_timestamps(),
            ),
            (&["cleanup.policy"], self.compaction()),
            (&["cleanup.policy", "retention.ms"], self.retention()),
            (&["max.connections"], self.connections("max.connections")),
            (
                &["max.connections.per.ip"],
                self.connections("max.connections.per.ip"),
            ),
        ];
        let relevant = checks
            .into_iter()
            .filter(|(keys, _)| changed.is_none_or(|it| keys.contains(&it)));
        relevant.filter_map(|(_, warning)| warning).collect()
    }

    fn number(&self, name: &str) -> Option<i64> {
        self.values.get(name)?.trim().parse().ok()
    }

    fn has_policy(&self, policy: &str) -> bool {
        let policies = self.values.get("cleanup.policy").unwrap_or(&"delete");
        policies.split(',').any(|it| it.trim() == policy)
    }

    fn in_sync(&self) -> Option<String> {
        let minimum = self.number("min.insync.replicas").filter(|it| *it > 1)?;
        let outage =
            "writes with acks=all fail while any replica is out of sync, as during a restart";
        let Some(replicas) = self.replicas else {
            return Some(format!("With {minimum} or fewer replicas, {outage}."));
        };
        let effect = if replicas > 1 {
            outage
        } else {
            "writes with acks=all succeed with a single copy"
        };
        match minimum.cmp(&replicas) {
            Ordering::Less => None,
            Ordering::Equal => Some(format!(
                "min.insync.replicas equals the replication factor: {outage}."
            )),
            Ordering::Greater => Some(format!(
                "min.insync.replicas={minimum} exceeds the replication factor of {replicas}. Ottla counts it as \
                 {replicas}: {effect}. Other servers may refuse every such write."
            )),
        }
    }

    fn batch_size(&self) -> Option<String> {
        let limit = self.number("max.message.bytes")?;
        let size = format::plural(limit, "byte");
        match limit {
            0..SMALLEST_BATCH => Some(format!(
                "Every write is refused with a limit of {size}: a batch with one empty record has {SMALLEST_BATCH} bytes."
            )),
            SMALLEST_BATCH..USUAL_BATCH => Some(format!(
                "Batches of more than {size} are refused. The limit applies to a whole batch, and producers \
                 usually fill batches of 16 KiB or more."
            )),
            _ => None,
        }
    }

    fn segment_size(&self) -> Option<String> {
        let segment = self
            .number("internal.segment.bytes")
            .or_else(|| self.number("segment.bytes"))?;
        (self.number("max.message.bytes")? > segment).then(|| {
            format!("Batches larger than a segment ({}) are refused, although max.message.bytes allows them.", format::bytes(segment))
        })
    }

    fn timestamp_limit(&self, name: &str, below: i64) -> Option<String> {
        let is_checked = self.values.get("message.timestamp.type") != Some(&"LogAppendTime");
        self.number(name)
            .filter(|it| is_checked && (0..below).contains(it))
            .map(format::duration)
    }

    fn old_timestamps(&self) -> Option<String> {
        let limit = self.timestamp_limit("message.timestamp.before.max.ms", i64::MAX)?;
        Some(format!(
            "Records with a timestamp more than {limit} old are refused. That includes those that wait so long in a \
             producer, and older ones that are mirrored or replayed."
        ))
    }

    fn future_timestamps(&self) -> Option<String> {
        let limit = self.timestamp_limit("message.timestamp.after.max.ms", SHORT_MS)?;
        Some(format!(
            "Records with a timestamp more than {limit} ahead of the broker's clock are refused, so a producer whose \
             clock is fast may be unable to write."
        ))
    }

    fn compaction(&self) -> Option<String> {
        self.has_policy("compact")
            .then(|| "A compacted topic refuses records without a key.".to_owned())
    }

    fn retention(&self) -> Option<String> {
        let limit = self
            .number("retention.ms")
            .filter(|it| (0..SHORT_MS).contains(it))?;
        self.has_policy("delete").then(|| {
            format!(
                "Records may be deleted after {}, even if nobody has read them. A number without a unit is milliseconds.",
                format::duration(limit)
            )
        })
    }

    fn connections(&self, name: &str) -> Option<String> {
        let limit = self
            .number(name)
            .filter(|it| (0..FEW_CONNECTIONS).contains(it))?;
        Some(format!(
            "With {name}={limit}, clients may be unable to connect. That includes the tools that would undo this change."
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warnings(settings: &str, replicas: i64, changed: Option<&str>) -> Vec<String> {
        let values = settings.split(' ').filter_map(|it| it.split_once('='));
        let proposal = Proposal {
            values: values.collect(),
            replicas: Some(replicas),
        };
        proposal.warnings(changed)
    }

    #[test]
    fn each_hazard_has_one_warning() {
        for (settings, replicas, expected) in [
            (
                "min.insync.replicas=4",
                3,
                "counts it as 3: writes with acks=all fail while",
            ),
            ("min.insync.replicas=2", 1, "succeed with a single copy"),
            ("min.insync.replicas=3", 3, "equals"),
            ("max.message.bytes=67", 3, "Every write"),
            ("max.message.bytes=68", 3, "more than 68 bytes"),
            (
                "max.message.bytes=9000000 segment.bytes=2097152",
                3,
                "segment (2 MiB)",
            ),
            ("message.timestamp.before.max.ms=0", 3, "0 ms old"),
            ("message.timestamp.after.max.ms=5", 3, "5 ms ahead"),
            ("cleanup.policy=compact retention.ms=7", 3, "without a key"),
            ("retention.ms=7", 3, "after 7 ms"),
            ("max.connections=0", 3, "unable to connect"),
        ] {
            let found = warnings(settings, replicas, None);
            assert!(
                matches!(&*found, [only] if only.contains(expected)),
                "{settings}"
            );
        }
    }

    #[test]
    fn harmless_and_unchanged_settings_have_none() {
        let settings = "min.insync.replicas=2 retention.ms=-1 message.timestamp.type=LogAppendTime message.timestamp.before.max.ms=0";
        assert!(warnings(settings, 3, None).is_empty());
        assert!(warnings("cleanup.policy=compact", 3, Some("segment.ms")).is_empty());
    }
}
