//! Topic settings that the target does not know, such as those that Kafka 4 has removed, or whose values it rejects.
//! The mirror skips and logs these settings.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{ClientError, ErrorCode};
use ottla_types::text::Escaped;
use parking_lot::Mutex;

use crate::config::Flow;

/// The settings to apply to a remote topic. `None` stands for the target's default.
pub(super) type Settings<'a> = BTreeMap<&'a str, Option<&'a str>>;

/// Whether `key` applies only to topics with tiered storage.
fn is_tiered(key: &str) -> bool {
    key.starts_with("remote.") || key.starts_with("local.retention.")
}

/// The settings that one remote topic lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Omissions {
    unknown: BTreeSet<String>,
    /// The target's error message for each key whose value it has rejected.
    rejected: BTreeMap<String, String>,
}

impl Omissions {
    pub(super) fn of_unknown<'a>(keys: impl IntoIterator<Item = &'a str>) -> Self {
        Self {
            unknown: keys.into_iter().map(str::to_owned).collect(),
            rejected: BTreeMap::new(),
        }
    }

    /// Moves the settings that have caused `error` out of `settings`, and returns whether there were any.
    ///
    /// The protocol has no field for the key, but Kafka and Ottla use the same messages.
    pub(super) fn take(&mut self, settings: &mut Settings<'_>, error: &ClientError) -> bool {
        let ClientError::Api {
            code: ErrorCode::INVALID_CONFIG,
            message: Some(message),
        } = error
        else {
            return false;
        };
        let unknown = message.split_once("Unknown topic config name: ");
        let unknown = unknown.and_then(|(_, rest)| rest.split_whitespace().next());
        let is_cause = |key: &str| {
            unknown == Some(key)
                || message.contains(&format!(" for configuration {key}:"))
                || (message.contains("conflict topic config setting") && message.contains(key))
                || (message.contains("Tiered Storage functionality is disabled") && is_tiered(key))
        };
        let before = settings.len();
        for (key, _) in settings.extract_if(.., |key, value| value.is_some() && is_cause(key)) {
            if unknown.is_some() {
                self.unknown.insert(key.to_owned());
            } else {
                self.rejected.insert(key.to_owned(), message.to_string());
            }
        }
        settings.len() < before
    }
}

/// The omissions that have been logged, by remote topic.
#[derive(Debug, Default)]
pub(super) struct Skipped(Mutex<BTreeMap<String, Omissions>>);

impl Skipped {
    /// Logs the settings that the topic `remote` lacks, unless they were the same the last time.
    pub(super) fn report(&self, flow: &Flow, remote: &str, now: Omissions) {
        let mut logged = self.0.lock();
        let before = logged.remove(remote).unwrap_or_default();
        let target = &flow.target.name;
        if !now.unknown.is_empty() && now.unknown != before.unknown {
            tracing::warn!(
                "[{flow}] The topic {remote} is mirrored without these settings, which {target} does not know: {}",
                list(&now.unknown),
            );
        }
        if now.rejected != before.rejected {
            for reason in BTreeSet::from_iter(now.rejected.values()) {
                let keys = now.rejected.iter().filter(|it| it.1 == reason);
                tracing::warn!(
                    "[{flow}] The topic {remote} is mirrored without the source's {}, which {target} rejects: {}",
                    list(keys.map(|it| it.0)),
                    reason.replace(char::is_control, " "),
                );
            }
        }
        if now != Omissions::default() {
            logged.insert(remote.to_owned(), now);
        }
    }
}

fn list<'a>(keys: impl IntoIterator<Item = &'a String>) -> String {
    let keys = keys.into_iter().map(|it| Escaped(it).to_string());
    keys.collect::<Vec<_>>().join(", ")
}
