//! Topic settings that the target does not know, such as those that Kafka 4 has removed. They are skipped and logged.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{ClientError, ErrorCode};
use parking_lot::Mutex;

use crate::config::Flow;

/// The key that `error` calls unknown. The protocol has no field for it, but Kafka and Ottla use the same message.
pub(super) fn key_of(error: &ClientError) -> Option<&str> {
    let ClientError::Api {
        code: ErrorCode::INVALID_CONFIG,
        message: Some(message),
    } = error
    else {
        return None;
    };
    let (_, rest) = message.split_once("Unknown topic config name: ")?;
    rest.split_whitespace().next()
}

/// The skipped keys that have been logged, by remote topic.
#[derive(Debug, Default)]
pub(super) struct Skipped(Mutex<BTreeMap<String, BTreeSet<String>>>);

impl Skipped {
    /// Logs the `keys` that the topic `remote` lacks, unless they were the same the last time.
    pub(super) fn report<'a>(
        &self,
        flow: &Flow,
        remote: &str,
        keys: impl IntoIterator<Item = &'a str>,
    ) {
        let keys: BTreeSet<_> = keys
            .into_iter()
            .map(|it| it.escape_debug().to_string())
            .collect();
        let mut logged = self.0.lock();
        if keys.is_empty() {
            logged.remove(remote);
        } else if logged.insert(remote.to_owned(), keys.clone()).as_ref() != Some(&keys) {
            tracing::warn!(
                "[{flow}] The topic {remote} is mirrored without these settings, which {} does not know: {}",
                flow.target.name,
                Vec::from_iter(keys).join(", "),
            );
        }
    }
}
