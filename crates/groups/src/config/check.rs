//! The validation of a coordinator's settings.

use std::time::Duration;

use super::{GroupConfig, OwnSettings, millis};

/// A setting of a [`GroupConfig`] that cannot work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the setting {setting} must be {requirement}")]
#[non_exhaustive]
pub struct ConfigError {
    /// The name of the field.
    pub setting: &'static str,
    requirement: &'static str,
}

impl GroupConfig {
    pub(crate) fn check(&self) -> Result<(), ConfigError> {
        let positive = [
            ("max_session_timeout_ms", self.max_session_timeout_ms > 0),
            ("max_size", self.max_size > 0),
            (
                "new_member_join_timeout_ms",
                self.new_member_join_timeout_ms > 0,
            ),
            ("offsets_retention_ms", self.offsets_retention_ms > 0),
            (
                "offsets_retention_check_interval",
                !self.offsets_retention_check_interval.is_zero(),
            ),
            (
                "offset_commit_timeout",
                !self.offset_commit_timeout.is_zero(),
            ),
            ("consumer.max_size", self.consumer.max_size > 0),
            ("share.max_size", self.share.max_size > 0),
            (
                "share.initialize_retry_interval",
                !self.share.initialize_retry_interval.is_zero(),
            ),
            ("streams.max_size", self.streams.max_size > 0),
        ];
        require("greater than zero", &positive)?;
        let is_ordered = self.min_session_timeout_ms <= self.max_session_timeout_ms;
        require(
            "at most max_session_timeout_ms",
            &[("min_session_timeout_ms", is_ordered)],
        )?;
        let has_assignor = !self.consumer.assignors.is_empty();
        require(
            "a list of at least one assignor",
            &[("consumer.assignors", has_assignor)],
        )?;
        let mut settings = [&self.defaults].into_iter().chain(self.overrides.values());
        settings.try_for_each(check_heartbeats)
    }
}

fn check_heartbeats(settings: &OwnSettings) -> Result<(), ConfigError> {
    let OwnSettings {
        consumer,
        share,
        streams,
    } = settings;
    let fits = |interval_ms, session: Duration| interval_ms > 0 && millis(interval_ms) < session;
    require(
        "greater than zero, and shorter than its session_timeout",
        &[
            (
                "consumer.heartbeat_interval_ms",
                fits(consumer.heartbeat_interval_ms, consumer.session_timeout),
            ),
            (
                "share.heartbeat_interval_ms",
                fits(share.heartbeat_interval_ms, share.session_timeout),
            ),
            (
                "streams.heartbeat_interval_ms",
                fits(streams.heartbeat_interval_ms, streams.session_timeout),
            ),
        ],
    )
}

/// `settings` has the name of each setting, and whether it meets the requirement.
fn require(
    requirement: &'static str,
    settings: &[(&'static str, bool)],
) -> Result<(), ConfigError> {
    match settings.iter().find(|it| !it.1) {
        Some(&(setting, _)) => Err(ConfigError {
            setting,
            requirement,
        }),
        None => Ok(()),
    }
}
