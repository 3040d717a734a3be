//! The parts of a key, and the correction of a key that is probably mistyped.
//!
//! A key is an optional level (`A.` or `A->B.`), an optional client (`consumer.`), and a name.

use std::collections::BTreeSet;

use ottla_config::near_miss;

use super::file::{File, shown};

/// The prefixes that select a client, longest first.
const CLIENT_PREFIXES: [&str; 14] = [
    "source.consumer.",
    "source.producer.",
    "source.admin.",
    "source.cluster.",
    "target.consumer.",
    "target.producer.",
    "target.admin.",
    "target.cluster.",
    "producer.override.",
    "consumer.override.",
    "admin.override.",
    "consumer.",
    "producer.",
    "admin.",
];

/// `key` without the prefix of a flow or a cluster. `None` if it names a flow that does not exist.
pub(super) fn strip_level<'a>(key: &'a str, clusters: &[&str]) -> Option<&'a str> {
    let after_cluster = |text: &'a str, except: &str| {
        let others = clusters.iter().filter(|it| **it != except);
        let rests = others.filter_map(|it| text.strip_prefix(*it)?.strip_prefix('.'));
        rests.min_by_key(|rest| rest.len())
    };
    match key.split_once("->") {
        Some((source, rest)) if clusters.contains(&source) => after_cluster(rest, source),
        Some(_) => None,
        None => Some(after_cluster(key, "").unwrap_or(key)),
    }
}

/// The words of which the keys of one file are made.
pub(super) struct Vocabulary<'a> {
    pub(super) clusters: &'a [&'a str],
    /// Aliases that have an address, but are no longer listed in `clusters`.
    retired: BTreeSet<&'a str>,
    /// The names of the settings that the mirror applies.
    applied: BTreeSet<&'static str>,
    /// `applied`, and the names that only MirrorMaker 2, Kafka Connect and the Java clients apply.
    known: BTreeSet<&'static str>,
}

impl<'a> Vocabulary<'a> {
    pub(super) fn new(
        file: &'a File,
        clusters: &'a [&'a str],
        applied: BTreeSet<&'static str>,
        others: impl Iterator<Item = &'static str>,
    ) -> Self {
        let addressed = file
            .all()
            .filter_map(|setting| setting.key.strip_suffix(".bootstrap.servers"));
        let mut retired = BTreeSet::from_iter(addressed);
        // If a listed cluster has no address of its own, an address under another alias was probably meant for it.
        let is_complete = clusters.iter().all(|alias| retired.contains(alias));
        retired.retain(|alias| {
            is_complete
                && !alias.contains("->")
                && near_miss(alias, clusters.iter().copied()).is_none()
        });
        Self {
            clusters,
            retired,
            known: applied.iter().copied().chain(others).collect(),
            applied,
        }
    }

    pub(super) fn knows(&self, name: &str) -> bool {
        self.known.contains(name)
    }

    /// `rest`, which is a key without its level, without its client.
    pub(super) fn name<'k>(&self, rest: &'k str) -> &'k str {
        let name = CLIENT_PREFIXES
            .iter()
            .find_map(|client| rest.strip_prefix(client));
        name.filter(|_| !self.knows(rest)).unwrap_or(rest)
    }

    /// Whether `key` is a known setting of a cluster that is no longer listed, or of a flow from or to such a cluster.
    pub(super) fn is_of_retired_cluster(&self, key: &str) -> bool {
        let is_retired = |text: &str| {
            let mut ends = text.match_indices('.');
            ends.any(|(end, _)| {
                self.retired.contains(&text[..end]) && self.knows(self.name(&text[end + 1..]))
            })
        };
        match key.split_once("->") {
            Some((source, rest)) if self.clusters.contains(&source) => is_retired(rest),
            Some((source, _)) => self.retired.contains(source),
            None => {
                strip_level(key, self.clusters) == Some(key)
                    && self.name(key) == key
                    && is_retired(key)
            }
        }
    }

    /// The advice for a key with `->` that names no flow.
    pub(super) fn flow_advice(&self, key: &str) -> String {
        let corrected = key.split_once("->").and_then(|(source, rest)| {
            let (target, name) = rest.split_once('.')?;
            let (source, target) = (self.alias(source)?, self.alias(target)?);
            (source != target).then(|| format!("{source}->{target}.{name}"))
        });
        corrected.map_or_else(|| self.level_advice(), |key| suggestion(&key))
    }

    /// The advice for an unknown key, if it is probably a mistake. `rest` is the key without its level.
    pub(super) fn advice(&self, key: &str, rest: &str) -> Option<String> {
        let with = |typed: &str, meant: &str| {
            suggestion(&format!("{}{meant}", &key[..key.len() - typed.len()]))
        };
        let name = self.name(rest);
        let (first, after_first) = rest.split_once('.').unwrap_or((rest, ""));
        if rest == key
            && let Some(level) = self.level(first)
        {
            return Some(match after_first {
                "" => self.level_advice(),
                _ => suggestion(&format!("{level}.{after_first}")),
            });
        }
        // One unknown word before a setting stands for a cluster. Single words such as `enabled` end many vendors' keys.
        let setting = self.name(after_first);
        let ends_with_setting = setting.contains('.') && self.applied.contains(setting);
        if rest == key && ends_with_setting {
            return Some(self.level_advice());
        }
        // The longest known name with which the key ends, and the text before it.
        let mut splits = rest
            .match_indices('.')
            .map(|(dot, _)| rest.split_at(dot + 1));
        let split = splits.find(|(_, name)| self.knows(name));
        if let Some((typed, name)) = split
            && let Some(client) = near_miss(typed, CLIENT_PREFIXES)
        {
            return Some(with(rest, &format!("{client}{name}")));
        }
        let known = || self.known.iter().copied();
        let mut parts = [name, rest].into_iter();
        let near = parts.find_map(|typed| Some((typed, near_miss(typed, known())?)));
        // Other programs have filters such as `topic.regex`, or `topics.include`, which is spelt like its opposite.
        if near.is_none_or(|(_, meant)| meant.ends_with(".exclude"))
            && !after_first.contains('.')
            && let Some(filter) = near_miss(first, ["topics", "groups"])
        {
            return Some(with(rest, &format!("{filter} or {filter}.exclude")));
        }
        if let Some((typed, meant)) = near {
            return Some(with(typed, meant));
        }
        ends_with_setting.then(|| self.level_advice())
    }

    fn alias(&self, typed: &str) -> Option<&'a str> {
        let exact = self.clusters.iter().copied().find(|alias| *alias == typed);
        exact.or_else(|| near_miss(typed, self.clusters.iter().copied()))
    }

    /// The cluster or flow that `typed` resembles. A flow may have any separator, as in `A-B`.
    fn level(&self, typed: &str) -> Option<String> {
        let flow = |source: &&str| {
            let rest = typed.strip_prefix(*source)?;
            let target = rest.trim_start_matches(|it: char| !it.is_alphanumeric());
            (target != *source && self.clusters.contains(&target))
                .then(|| format!("{source}->{target}"))
        };
        let flow = self.clusters.iter().find_map(flow);
        flow.or_else(|| self.alias(typed).map(str::to_owned))
    }

    fn level_advice(&self) -> String {
        format!(
            "Begin the key with CLUSTER. or SOURCE->TARGET., without spaces, and with aliases that are listed in clusters: {}",
            shown(&self.clusters.join(", "))
        )
    }
}

fn suggestion(key: &str) -> String {
    format!("Did you mean {}?", shown(key))
}
