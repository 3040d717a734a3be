//! The upper limits of the settings that are numbers of threads.
//!
//! A dynamic change beyond a limit is refused. A larger value in a file or in the metadata log acts as the limit, since
//! Apache Kafka accepts it.

use super::values::Values;
use crate::error::{ConfigError, Reason};

pub(crate) const MAX_THREADS: i32 = 1024;
/// Each fetcher has a connection to every leader, and a fetch session there.
const MAX_FETCHERS: i32 = 64;

/// The numbers of threads that can change while a node runs.
pub(crate) const THREADS: &[&str] = &[
    "background.threads",
    "log.cleaner.threads",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
    "remote.log.reader.threads",
];

pub(crate) fn thread_limit(key: &str) -> i32 {
    match key {
        "num.replica.fetchers" => MAX_FETCHERS,
        _ => MAX_THREADS,
    }
}

/// The number of threads that is used for `key`.
pub(super) fn threads(values: &Values, key: &str) -> i32 {
    thread_limit(key).min(values.get(key))
}

/// Fails if `key` is a number of threads, and `text` exceeds its limit.
pub(crate) fn check_thread_limit(key: &str, text: &str) -> Result<(), ConfigError> {
    let limit = i64::from(thread_limit(key));
    if THREADS.contains(&key) && text.trim().parse().is_ok_and(|it: i64| it > limit) {
        return Err(ConfigError::invalid(key, text, Reason::AtMost(limit)));
    }
    Ok(())
}
