//! Compares the guarantees that two sets of topic settings give. No I/O.

use std::{collections::BTreeSet, fmt};

use ottla_client::ConfigEntry;

pub(crate) const POLICY: &str = "cleanup.policy";
pub(crate) const TIERING: &str = "remote.storage.enable";
/// The limits of the policy `delete`.
pub(crate) const RETENTION_LIMITS: [&str; 2] = ["retention.ms", "retention.bytes"];
/// The limits of the policy `compact`.
const COMPACTION_LIMITS: [&str; 2] = ["delete.retention.ms", "min.compaction.lag.ms"];

/// A setting whose new value guarantees less.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lowered {
    pub(crate) key: String,
    pub(crate) from: String,
    pub(crate) to: String,
}

impl Lowered {
    /// Whether it limits the time or the size for which records are kept.
    pub(crate) fn is_limit(&self) -> bool {
        RETENTION_LIMITS.contains(&&*self.key) || self.is_of_compaction()
    }

    pub(crate) fn is_of_compaction(&self) -> bool {
        COMPACTION_LIMITS.contains(&&*self.key)
    }
}

impl fmt::Display for Lowered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} changes from {} to {}", self.key, self.from, self.to)
    }
}

/// The value in effect.
pub(crate) fn value<'a>(entries: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    let entry = entries.iter().find(|it| it.name == key)?;
    entry.value.as_deref().map(str::trim)
}

fn modes(policy: &str) -> BTreeSet<&str> {
    policy
        .split(',')
        .map(str::trim)
        .filter(|it| !it.is_empty())
        .collect()
}

/// Whether `cleanup.policy` includes `mode`.
pub(crate) fn cleans_by(entries: &[ConfigEntry], mode: &str) -> bool {
    value(entries, POLICY).is_some_and(|it| modes(it).contains(mode))
}

/// One of [`RETENTION_LIMITS`], if it deletes records.
pub(crate) fn retention(entries: &[ConfigEntry], key: &str) -> Option<i64> {
    let limit = value(entries, key)?.parse().ok();
    limit.filter(|it| *it >= 0 && cleans_by(entries, "delete"))
}

/// The settings in which `after` guarantees less than `before`.
pub(crate) fn lowered(before: &[ConfigEntry], after: &[ConfigEntry]) -> Vec<Lowered> {
    // A negative limit means none.
    let amount = |text: &str| text.parse().unwrap_or(u64::MAX);
    let is_on = |text: &str| text.eq_ignore_ascii_case("true");
    let compare = |entry: &ConfigEntry| {
        let key = &*entry.name;
        let (from, to) = (entry.value.as_deref()?.trim(), value(after, key)?);
        let is_less = amount(to) < amount(from);
        let is_lowered = match key {
            POLICY => !modes(to).is_subset(&modes(from)),
            TIERING => is_on(from) && !is_on(to),
            "unclean.leader.election.enable" => !is_on(from) && is_on(to),
            "min.insync.replicas" => is_less,
            "flush.messages" | "flush.ms" => amount(to) > amount(from),
            _ if RETENTION_LIMITS.contains(&key) => is_less && cleans_by(after, "delete"),
            _ if COMPACTION_LIMITS.contains(&key) => is_less && cleans_by(after, "compact"),
            _ => false,
        };
        is_lowered.then(|| Lowered {
            key: key.to_owned(),
            from: from.to_owned(),
            to: to.to_owned(),
        })
    };
    before.iter().filter_map(compare).collect()
}
