//! The settings that decide when a topic loses records, and their comparison.

use std::collections::{BTreeMap, BTreeSet};

const POLICY: &str = "cleanup.policy";

/// The cleanup policy, then the two limits of deletion, then the two of compaction.
pub(super) const KEYS: [&str; 5] = [
    POLICY,
    "retention.ms",
    "retention.bytes",
    "min.compaction.lag.ms",
    "delete.retention.ms",
];

/// The effective settings of a topic on one broker.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Limits {
    policy: String,
    /// The limits that the policy applies, by key. A negative value means no limit.
    applied: BTreeMap<&'static str, i64>,
}

/// A setting through which a copy may lose records sooner than its source.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Difference {
    pub(super) key: &'static str,
    pub(super) on_source: String,
    pub(super) on_target: String,
}

impl Limits {
    /// Reads the limits from the `value` of each key. The error is a key whose value is missing or invalid.
    pub(super) fn read<'a>(value: impl Fn(&str) -> Option<&'a str>) -> Result<Self, &'static str> {
        let policy = value(POLICY).ok_or(POLICY)?;
        let mut applied = BTreeMap::new();
        for name in policy.split(',').map(str::trim) {
            let keys = match name {
                "delete" => &KEYS[1..3],
                "compact" => &KEYS[3..],
                "" => &[],
                _ => return Err(POLICY),
            };
            for &key in keys {
                applied.insert(key, value(key).and_then(|it| it.parse().ok()).ok_or(key)?);
            }
        }
        Ok(Self {
            policy: policy.to_owned(),
            applied,
        })
    }

    /// The limit for `key`, or the largest number if there is none.
    fn limit(&self, key: &str) -> i64 {
        let limit = self.applied.get(key).copied();
        limit.filter(|it| *it >= 0).unwrap_or(i64::MAX)
    }
}

/// The settings for which some broker of the target has a lower limit than some broker of the source.
pub(super) fn differences(
    sources: &BTreeSet<Limits>,
    targets: &BTreeSet<Limits>,
) -> Vec<Difference> {
    let mut differences: Vec<Difference> = Vec::new();
    for &key in &KEYS[1..] {
        let source = sources.iter().max_by_key(|it| it.limit(key));
        let target = targets.iter().min_by_key(|it| it.limit(key));
        let Some((source, target)) = source
            .zip(target)
            .filter(|(from, to)| to.limit(key) < from.limit(key))
        else {
            continue;
        };
        let difference = match source.applied.get(key) {
            Some(limit) => Difference {
                key,
                on_source: limit.to_string(),
                on_target: target.limit(key).to_string(),
            },
            None => Difference {
                key: POLICY,
                on_source: source.policy.clone(),
                on_target: target.policy.clone(),
            },
        };
        if !differences.contains(&difference) {
            differences.push(difference);
        }
    }
    differences
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Kafka's defaults, with the `key=value` in `changes` applied.
    fn read(changes: &str) -> Result<Limits, &'static str> {
        let defaults = KEYS
            .into_iter()
            .zip(["delete", "604800000", "-1", "0", "86400000"]);
        let changes = changes.split(' ').filter_map(|it| it.split_once('='));
        let values: BTreeMap<_, _> = defaults.chain(changes).collect();
        Limits::read(|key| values.get(key).copied())
    }

    #[test]
    fn only_limits_that_apply_and_are_lower_count() {
        // Brokers with different settings are separated by `|`.
        for (source, target, expected) in [
            ("", "", ""),
            ("", "retention.ms=-1", ""),
            ("retention.ms=-1", "", "retention.ms"),
            ("retention.ms=-1", "retention.ms=9223372036854775807", ""),
            (
                "",
                "retention.ms=0 retention.bytes=9",
                "retention.ms retention.bytes",
            ),
            ("retention.bytes=9", "retention.bytes=10", ""),
            ("|retention.ms=-1", "", "retention.ms"),
            ("", "retention.ms=-1|retention.ms=5", "retention.ms"),
            ("cleanup.policy=compact", "", POLICY),
            ("cleanup.policy=compact", "retention.ms=-1", ""),
            ("cleanup.policy=", "retention.bytes=9", POLICY),
            ("", "cleanup.policy=compact", POLICY),
            ("", "cleanup.policy=compact,delete", POLICY),
            ("cleanup.policy=compact,delete", "", ""),
            (
                "cleanup.policy=compact",
                "cleanup.policy=compact retention.ms=1",
                "",
            ),
            ("min.compaction.lag.ms=9", "", ""),
            (
                "cleanup.policy=compact min.compaction.lag.ms=9",
                "cleanup.policy=compact delete.retention.ms=9",
                "min.compaction.lag.ms delete.retention.ms",
            ),
        ] {
            let brokers = |all: &str| all.split('|').map(|it| read(it).unwrap()).collect();
            let found = differences(&brokers(source), &brokers(target));
            let keys: Vec<_> = found.iter().map(|it| it.key).collect();
            assert_eq!(keys.join(" "), expected, "{source} -> {target}");
        }
    }

    #[test]
    fn a_value_that_cannot_be_read_is_an_error() {
        assert_eq!(read("retention.ms=week"), Err("retention.ms"));
        assert_eq!(read("cleanup.policy=archive"), Err(POLICY));
        assert_eq!(Limits::read(|_| None), Err(POLICY));
    }
}
