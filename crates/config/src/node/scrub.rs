//! The interval of the background scan for damaged records.

use std::time::Duration;

use super::broker::BrokerConfig;
use crate::error::{ConfigError, Reason};

const INTERVAL: &str = "ottla.scrub.interval.ms";

impl BrokerConfig {
    /// The time from the end of one background scan of a log directory to the start of the next. `None` if the periodic
    /// scan is off.
    #[must_use]
    pub fn scrub_interval(&self) -> Option<Duration> {
        let interval_ms: i64 = self.values().get(INTERVAL);
        u64::try_from(interval_ms).ok().map(Duration::from_millis)
    }

    /// Refuses 0, which could be meant as "never" or as "without a pause".
    pub(super) fn check_scrub_interval(&self) -> Result<(), ConfigError> {
        if self.scrub_interval() == Some(Duration::ZERO) {
            return Err(ConfigError::invalid(INTERVAL, "0", Reason::PositiveOrOff));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::ConfigMap;

    fn setting(value: &str) -> ConfigMap {
        [(INTERVAL.to_owned(), value.to_owned())].into()
    }

    fn load(settings: ConfigMap) -> Option<BrokerConfig> {
        let sources = crate::Sources {
            overrides: settings.into_iter().collect(),
            default_log_dir: "/data".to_owned(),
            ..Default::default()
        };
        sources.load().ok().map(|it| it.config)
    }

    #[test]
    fn the_interval_changes_for_the_cluster_or_for_one_broker() {
        let node = load(ConfigMap::new()).unwrap();
        assert_eq!(node.scrub_interval().unwrap().as_secs(), 7 * 86_400);
        let interval = |own: &ConfigMap| {
            node.with_dynamic(&setting("5"), own)
                .unwrap()
                .scrub_interval()
        };
        assert_eq!(interval(&ConfigMap::new()), Some(Duration::from_millis(5)));
        assert_eq!(interval(&setting("-1")), None);
    }

    #[test]
    fn zero_and_values_below_minus_one_are_refused() {
        let node = load(ConfigMap::new()).unwrap();
        for value in ["0", "-2"] {
            assert!(load(setting(value)).is_none(), "{value}");
            let changed = node.with_dynamic(&setting(value), &ConfigMap::new());
            assert!(changed.unwrap_err().to_string().contains(INTERVAL));
        }
    }
}
