//! The settings that decide when a topic loses records, and their comparison. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::patterns::Patterns;

const POLICY: &str = "cleanup.policy";
pub(super) const RETENTION_MS: &str = "retention.ms";
const RETENTION_BYTES: &str = "retention.bytes";

const DELETE: &str = "delete";
const COMPACT: &str = "compact";

/// Each limit, with the cleanup policy that applies it. A higher limit keeps more.
const LIMITS: [(&str, &str); 5] = [
    (RETENTION_MS, DELETE),
    (RETENTION_BYTES, DELETE),
    ("delete.retention.ms", COMPACT),
    ("min.compaction.lag.ms", COMPACT),
    ("max.compaction.lag.ms", COMPACT),
];

/// The cleanup policy and its limits.
pub(in crate::sync) fn keys() -> impl Iterator<Item = &'static str> {
    LIMITS.into_iter().map(|(key, _)| key).chain([POLICY])
}

/// The effective settings of a topic on one broker. A key that the broker does not describe is not compared.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::sync) struct Limits {
    values: BTreeMap<&'static str, String>,
    /// The keys whose values are the broker's defaults.
    inherited: BTreeSet<&'static str>,
}

impl Limits {
    pub(super) fn read<'a>(value: impl Fn(&str) -> Option<&'a str>) -> Self {
        let values = keys().filter_map(|key| Some((key, value(key)?.trim().to_owned())));
        Self {
            values: values.collect(),
            inherited: BTreeSet::new(),
        }
    }

    pub(super) fn inheriting(mut self, is_inherited: impl Fn(&str) -> bool) -> Self {
        self.inherited = keys().filter(|key| is_inherited(key)).collect();
        self
    }

    /// Whether `key` has an effect under the cleanup policy.
    fn applies(&self, key: &str) -> bool {
        key == POLICY || LIMITS.iter().any(|it| it.0 == key && self.cleans_by(it.1))
    }

    fn cleans_by(&self, mode: &str) -> bool {
        let policy = self.values.get(POLICY).map_or(DELETE, String::as_str);
        policy.split(',').any(|word| word.trim() == mode)
    }

    /// The value of `key`. A negative value means no limit, and becomes the largest number.
    fn limit(&self, key: &str) -> Option<i64> {
        let limit: i64 = self.values.get(key)?.parse().ok()?;
        Some(if limit < 0 { i64::MAX } else { limit })
    }

    fn removes_by(&self, mode: &str) -> bool {
        let is_limited = |key| self.limit(key).is_some_and(|limit| limit < i64::MAX);
        self.cleans_by(mode)
            && (mode == COMPACT || is_limited(RETENTION_MS) || is_limited(RETENTION_BYTES))
    }
}

/// The value of `key` on the broker that keeps most.
fn highest<'a>(brokers: &'a BTreeSet<Limits>, key: &str) -> Option<&'a str> {
    let broker = brokers.iter().max_by_key(|it| it.limit(key))?;
    broker.values.get(key).map(String::as_str)
}

/// The settings of a source topic and of its copy. Brokers with different defaults add an element each.
#[derive(Clone, Debug, Default)]
pub(in crate::sync) struct Comparison {
    pub(super) sources: BTreeSet<Limits>,
    pub(super) targets: BTreeSet<Limits>,
}

/// The changes of a topic's settings. `None` removes a value.
type Changes<'a> = BTreeMap<&'a str, Option<&'a str>>;

impl Comparison {
    /// The source's values that the copy needs in order to keep all that the source keeps.
    pub(super) fn shortfalls(&self, excluded: &Patterns) -> BTreeMap<&'static str, &str> {
        self.shortfalls_of(&self.targets, excluded)
    }

    fn shortfalls_of(
        &self,
        targets: &BTreeSet<Limits>,
        excluded: &Patterns,
    ) -> BTreeMap<&'static str, &str> {
        let mut needed = BTreeMap::new();
        let source_cleans_by = |mode| self.sources.iter().all(|source| source.cleans_by(mode));
        let is_extra =
            |mode| !source_cleans_by(mode) && targets.iter().any(|target| target.removes_by(mode));
        let replaces_policy = !excluded.matches(POLICY) && (is_extra(COMPACT) || is_extra(DELETE));
        if replaces_policy {
            let policy = match (source_cleans_by(COMPACT), source_cleans_by(DELETE)) {
                (true, _) => COMPACT,
                (_, true) => DELETE,
                _ => "",
            };
            needed.insert(POLICY, policy);
        }
        for (key, mode) in LIMITS.into_iter().filter(|(key, _)| !excluded.matches(key)) {
            let values = self.sources.iter();
            let values = values.filter_map(|source| source.limit(key).zip(source.values.get(key)));
            let Some((highest, value)) = values.max() else {
                continue;
            };
            let is_short = |target: &Limits| {
                let applies = match replaces_policy {
                    true => source_cleans_by(mode),
                    false => target.cleans_by(mode),
                };
                applies && target.limit(key).is_some_and(|limit| limit < highest)
            };
            if targets.iter().any(is_short) {
                needed.insert(key, value.as_str());
            }
        }
        needed
    }

    /// The values that the copy inherits, and would lose records by if the target's defaults were lowered.
    pub(super) fn inherited(&self, excluded: &Patterns) -> BTreeMap<&'static str, &str> {
        let is_exposed = |key: &&str| {
            let mut targets = self.targets.iter();
            !excluded.matches(key)
                && targets.any(|it| it.inherited.contains(key) && it.applies(key))
        };
        let exposed = keys().filter(is_exposed);
        exposed
            .filter_map(|key| Some((key, highest(&self.targets, key)?)))
            .collect()
    }

    /// The copy's `retention.ms`, if nothing else removes records that the source keeps.
    pub(super) fn only_age_limit(&self, excluded: &Patterns) -> Option<i64> {
        let ageless = self.after(
            &Changes::from([(RETENTION_MS, Some("-1"))]),
            &BTreeSet::new(),
        );
        let ages = self
            .targets
            .iter()
            .filter_map(|target| target.limit(RETENTION_MS));
        ages.min()
            .filter(|_| self.shortfalls_of(&ageless, excluded).is_empty())
    }

    /// Corrects `changes`, so that the copy keeps all that the source keeps once they are made. A value that has an effect
    /// is never removed, but replaced by the highest of the target's `defaults`. It stays if these are unknown.
    pub(in crate::sync) fn protect<'a>(
        &'a self,
        changes: &mut Changes<'a>,
        defaults: &'a BTreeSet<Limits>,
        excluded: &Patterns,
    ) {
        let has_default = |key: &str| {
            !defaults.is_empty()
                && defaults
                    .iter()
                    .all(|limits| limits.values.contains_key(key))
        };
        for key in keys().filter(|key| !has_default(key)) {
            if changes.get(key) == Some(&None) {
                changes.remove(key);
            }
        }
        for (key, value) in self.shortfalls_of(&self.after(changes, defaults), excluded) {
            changes.insert(key, Some(value));
        }
        let after = self.after(changes, defaults);
        for key in keys() {
            if changes.get(key) == Some(&None) && after.iter().any(|it| it.applies(key)) {
                changes.insert(key, highest(defaults, key));
            }
            let is_current = |target: &Limits| {
                let own = target
                    .values
                    .get(key)
                    .filter(|_| !target.inherited.contains(key));
                own.is_some_and(|it| changes.get(key) == Some(&Some(it.as_str())))
            };
            if self.targets.iter().all(is_current) {
                changes.remove(key);
            }
        }
    }

    /// The keys in `changes` that must not be left out, because the copy would then keep less than the source.
    pub(in crate::sync) fn needed(
        &self,
        changes: &Changes<'_>,
        defaults: &BTreeSet<Limits>,
        excluded: &Patterns,
    ) -> Vec<&'static str> {
        let is_needed = |key: &&str| {
            let mut others = changes.clone();
            others.remove(*key).is_some()
                && !self
                    .shortfalls_of(&self.after(&others, defaults), excluded)
                    .is_empty()
        };
        keys().filter(is_needed).collect()
    }

    /// The settings of the copy after `changes`, on a broker with any of `defaults`.
    fn after(&self, changes: &Changes<'_>, defaults: &BTreeSet<Limits>) -> BTreeSet<Limits> {
        let changed = |target: &Limits, defaults: &Limits| {
            Limits::read(|key| match changes.get(key) {
                Some(Some(value)) => Some(*value),
                Some(None) => defaults.values.get(key).map(String::as_str),
                None => target.values.get(key).map(String::as_str),
            })
        };
        let unknown = defaults.is_empty().then(Limits::default);
        let mut all = BTreeSet::new();
        for defaults in defaults.iter().chain(&unknown) {
            all.extend(self.targets.iter().map(|target| changed(target, defaults)));
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEFAULTS: &str = "cleanup.policy=delete retention.ms=700 retention.bytes=-1 delete.retention.ms=100 \
        min.compaction.lag.ms=0 max.compaction.lag.ms=9223372036854775807";

    fn pairs(text: &str) -> impl Iterator<Item = (&str, &str)> {
        text.split(' ').filter_map(|pair| pair.split_once('='))
    }

    /// The brokers in `text`, which `|` separates. Each has the `key=value` that differ from [`DEFAULTS`].
    fn brokers(text: &str) -> BTreeSet<Limits> {
        let read = |own| {
            let values = BTreeMap::from_iter(pairs(DEFAULTS).chain(pairs(own)));
            Limits::read(|key| values.get(key).copied())
        };
        text.split('|').map(read).collect()
    }

    fn compare(source: &str, target: &str) -> Comparison {
        Comparison {
            sources: brokers(source),
            targets: brokers(target),
        }
    }

    #[test]
    fn a_value_is_needed_only_where_the_copy_then_keeps_more() {
        for (source, target, needed) in [
            ("", "", ""),
            ("", "retention.ms=-1", ""),
            ("retention.ms=-1", "", "retention.ms=-1"),
            ("retention.ms=-1", "retention.ms=9223372036854775807", ""),
            (
                "",
                "retention.ms=0 retention.bytes=9",
                "retention.ms=700 retention.bytes=-1",
            ),
            ("retention.bytes=9", "retention.bytes=10", ""),
            ("|retention.ms=-1", "", "retention.ms=-1"),
            ("", "retention.ms=-1|retention.ms=5", "retention.ms=700"),
            ("cleanup.policy=compact", "", "cleanup.policy=compact"),
            ("cleanup.policy=compact", "retention.ms=-1", ""),
            (
                "cleanup.policy=compact",
                "cleanup.policy=compact,delete",
                "cleanup.policy=compact",
            ),
            ("cleanup.policy=", "", "cleanup.policy="),
            ("cleanup.policy=compact|", "", "cleanup.policy="),
            ("", "cleanup.policy=compact,delete", "cleanup.policy=delete"),
            (
                "",
                "cleanup.policy=compact retention.ms=1",
                "cleanup.policy=delete retention.ms=700",
            ),
            ("cleanup.policy=compact,delete", "", ""),
            (
                "cleanup.policy=compact,delete",
                "cleanup.policy=compact retention.ms=1",
                "",
            ),
            ("min.compaction.lag.ms=9", "", ""),
            (
                "cleanup.policy=compact min.compaction.lag.ms=9",
                "delete.retention.ms=9 max.compaction.lag.ms=5",
                "cleanup.policy=compact min.compaction.lag.ms=9 delete.retention.ms=100 \
                 max.compaction.lag.ms=9223372036854775807",
            ),
        ] {
            let comparison = compare(source, target);
            let found = comparison.shortfalls(&Patterns::default());
            assert_eq!(found, pairs(needed).collect(), "{source} -> {target}");
        }
    }

    #[test]
    fn excluded_keys_are_left_alone() {
        let comparison = compare(
            "cleanup.policy=compact retention.ms=-1",
            "retention.bytes=9",
        );
        let excluded = Patterns::parse("cleanup.policy, retention.bytes").unwrap();
        assert_eq!(
            comparison.shortfalls(&excluded),
            [(RETENTION_MS, "-1")].into()
        );
    }

    #[test]
    fn an_age_limit_is_told_from_other_causes_of_loss() {
        for (source, target, age) in [
            ("retention.ms=-1", "|retention.ms=5", Some(5)),
            ("cleanup.policy=compact", "", Some(700)),
            ("retention.ms=-1", "retention.bytes=9", None),
            ("", "cleanup.policy=compact", None),
        ] {
            let found = compare(source, target).only_age_limit(&Patterns::default());
            assert_eq!(found, age, "{source} -> {target}");
        }
    }

    #[test]
    fn no_change_makes_the_copy_keep_less_than_the_source() {
        /// An empty value is a removal.
        fn changes(text: &str) -> Changes<'_> {
            let changes =
                pairs(text).map(|(key, value)| (key, Some(value).filter(|it| !it.is_empty())));
            changes.collect()
        }
        let (removal, unlimited) = ("retention.ms=", "retention.ms=-1");
        for (source, target, defaults, planned, made) in [
            (
                "",
                unlimited,
                Some("retention.ms=800|retention.ms=900"),
                removal,
                "retention.ms=900",
            ),
            ("", "", Some(""), removal, ""),
            (
                "",
                "",
                Some(""),
                "delete.retention.ms=",
                "delete.retention.ms=",
            ),
            (
                "",
                unlimited,
                Some("|retention.ms=5"),
                removal,
                "retention.ms=700",
            ),
            ("", "", Some("retention.ms=5"), removal, ""),
            ("", unlimited, None, removal, ""),
            ("", "retention.ms=5", None, removal, "retention.ms=700"),
            (
                "cleanup.policy=compact retention.ms=1",
                unlimited,
                Some(""),
                "retention.ms=1",
                "retention.ms=1 cleanup.policy=compact",
            ),
        ] {
            let comparison = compare(source, target);
            let defaults = defaults.map(brokers).unwrap_or_default();
            let mut found = changes(planned);
            comparison.protect(&mut found, &defaults, &Patterns::default());
            assert_eq!(found, changes(made), "{source} -> {target}");
        }
    }
}
