//! The settings of a topic with tiered storage.

use super::TopicConfig;

/// The settings of a topic with tiered storage. References to other settings are resolved.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct TopicTiering {
    /// `local.retention.ms`; -1 for ever
    pub local_retention_ms: i64,
    /// `local.retention.bytes`; -1 without limit
    pub local_retention_bytes: i64,
    /// `remote.log.copy.disable`
    pub is_copy_disabled: bool,
    /// `remote.copy.lag.ms`, at most the local retention; `None` if a segment's age never causes its upload
    pub copy_lag_ms: Option<u64>,
    /// `remote.copy.lag.bytes`, at most the local retention; `None` if later records never cause an upload
    pub copy_lag_bytes: Option<u64>,
}

impl TopicConfig {
    /// The settings of tiered storage; `None` unless `remote.storage.enable` is true.
    #[must_use]
    pub fn tiering(&self) -> Option<TopicTiering> {
        let local_retention_ms = local_limit(self.local_retention_ms, self.retention_ms);
        let local_retention_bytes = local_limit(self.local_retention_bytes, self.retention_bytes);
        self.remote_storage_enable.then(|| TopicTiering {
            local_retention_ms,
            local_retention_bytes,
            is_copy_disabled: self.remote_copy_disable,
            copy_lag_ms: copy_lag(self.remote_copy_lag_ms, local_retention_ms),
            copy_lag_bytes: copy_lag(self.remote_copy_lag_bytes, local_retention_bytes),
        })
    }
}

/// A local retention, in which -2 stands for the `total` one. Any negative total is unlimited.
pub(super) const fn local_limit(local: i64, total: i64) -> i64 {
    match local {
        -2 if total < 0 => -1,
        -2 => total,
        _ => local,
    }
}

/// The smaller of two limits, of which a negative one is unlimited.
fn copy_lag(lag: i64, local_retention: i64) -> Option<u64> {
    let limits = [lag, local_retention].into_iter();
    limits.filter_map(|it| u64::try_from(it).ok()).min()
}

#[cfg(test)]
mod tests {
    use crate::{
        BrokerConfig, ConfigError, ConfigMap, Sources, TopicConfig, parse_override, validate_topic,
        validate_topic_change,
    };

    const TIERED: &str = "remote.storage.enable=true";

    fn map(text: &str) -> ConfigMap {
        let pairs = text.split_whitespace();
        pairs.map(|it| parse_override(it).unwrap()).collect()
    }

    fn node() -> BrokerConfig {
        let sources = Sources {
            overrides: map("ottla.tiering.url=file:///b").into_iter().collect(),
            ..Sources::default()
        };
        sources.load().unwrap().config
    }

    #[test]
    fn local_limits_and_lags_are_resolved() {
        let resolve = |text: &str| TopicConfig::resolve_lenient(&node(), &map(text)).0;
        assert_eq!(resolve("local.retention.ms=5").tiering(), None);
        for (settings, expected) in [
            ("", (604_800_000, -1, Some(0), None)),
            (
                "retention.bytes=-7 retention.ms=-1 remote.copy.lag.ms=-1",
                (-1, -1, None, None),
            ),
            (
                "local.retention.ms=5 retention.bytes=9 remote.copy.lag.ms=-1",
                (5, 9, Some(5), Some(9)),
            ),
            (
                "local.retention.ms=5 remote.copy.lag.ms=8 remote.copy.lag.bytes=3",
                (5, -1, Some(5), Some(3)),
            ),
            // An invalid retention suspends all deletion.
            (
                "local.retention.ms=5 retention.ms=x",
                (-1, -1, Some(0), None),
            ),
        ] {
            let it = resolve(&format!("{TIERED} {settings}")).tiering().unwrap();
            let (ms, bytes) = (it.local_retention_ms, it.local_retention_bytes);
            let found = (ms, bytes, it.copy_lag_ms, it.copy_lag_bytes);
            assert_eq!(found, expected, "{settings}");
        }
    }

    #[test]
    fn a_copy_lag_is_at_most_the_local_retention() {
        let check = |text: &str| validate_topic(&node(), &map(&format!("{TIERED} {text}")));
        assert_eq!(check("retention.ms=5 remote.copy.lag.ms=5"), Ok(()));
        assert_eq!(check("remote.copy.lag.bytes=5"), Ok(()));
        let error = check("retention.ms=5 remote.copy.lag.ms=6").unwrap_err();
        assert!(error.to_string().contains("remote.copy.lag.ms"), "{error}");
        assert!(check("local.retention.bytes=5 remote.copy.lag.bytes=6").is_err());
    }

    #[test]
    fn tiering_ends_only_with_consent_to_deletion() {
        let change = |current, next| validate_topic_change(&map(current), &map(next));
        for next in ["", "remote.storage.enable=false"] {
            assert_eq!(change(TIERED, next), Err(ConfigError::RemoteDataWouldStay));
            assert_eq!(change("", next), Ok(()));
        }
        for next in [
            "remote.storage.enable=TRUE",
            "remote.log.delete.on.disable=true",
        ] {
            assert_eq!(change(TIERED, next), Ok(()));
        }
    }
}
