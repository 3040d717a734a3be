//! The bounds on the memory of requests and responses, and the return of freed memory to the operating system.

use std::time::Duration;

use ottla_config::{BrokerConfig, Value};
use ottla_net::{BufferPool, ResponseMemory};
use ottla_types::Saturate;
use tracing::info;

use crate::platform;

/// The default bounds without a memory limit.
const LARGEST_DEFAULTS: MemoryBounds = MemoryBounds {
    requests: 512 << 20,
    responses: 256 << 20,
};
/// How often the memory of the connections is compared with its peak.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// After a smaller peak, no memory is returned to the operating system.
const LEAST_PEAK: usize = 16 << 20;

/// Bytes for the buffers of all connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MemoryBounds {
    pub(crate) requests: usize,
    pub(crate) responses: usize,
}

impl MemoryBounds {
    /// The configured bounds, or defaults that fit the control group of the process.
    pub(crate) fn of(config: &BrokerConfig) -> Self {
        let limit = platform::memory_limit().map_or(usize::MAX, Saturate::saturate);
        let bounds = Self::within(config, limit);
        if bounds != Self::within(config, usize::MAX) {
            let Self {
                requests,
                responses,
            } = bounds;
            info!(
                "The cgroup memory limit is {limit} bytes: requests may use {requests} bytes, responses {responses}."
            );
        }
        bounds
    }

    fn within(config: &BrokerConfig, limit: usize) -> Self {
        let setting = |key, default| match config.value(key) {
            Some(&Value::Long(bytes)) if bytes > 0 => bytes.saturate(),
            _ => default,
        };
        Self {
            requests: setting(
                "queued.max.request.bytes",
                LARGEST_DEFAULTS.requests.min(limit / 4),
            ),
            responses: setting(
                "ottla.queued.max.response.bytes",
                LARGEST_DEFAULTS.responses.min(limit / 8),
            ),
        }
    }
}

/// Returns memory whenever the buffers of the connections have shrunk to a quarter of their peak. Never ends.
pub(crate) async fn give_back_after_peaks(requests: BufferPool, responses: ResponseMemory) {
    let mut peak = 0;
    loop {
        tokio::time::sleep(SAMPLE_INTERVAL).await;
        let recent = requests.lent_bytes() + responses.take_peak();
        peak = recent.max(peak);
        if peak >= LEAST_PEAK && recent <= peak / 4 {
            peak = recent;
            tokio::task::spawn_blocking(give_back);
        }
    }
}

/// Returns free memory to the operating system. A start needs more memory than the running node, to read the
/// metadata and to open the logs.
pub(crate) fn give_back() {
    platform::trim_heap();
}

#[cfg(test)]
mod tests {
    use ottla_config::Sources;

    use super::*;

    #[test]
    fn only_the_defaults_follow_the_memory_limit() {
        let bounds = |value: &str, limit| {
            let keys = [
                "queued.max.request.bytes",
                "ottla.queued.max.response.bytes",
            ];
            let sources = Sources {
                overrides: keys.map(|key| (key.to_owned(), value.to_owned())).into(),
                default_log_dir: "/unused".to_owned(),
                ..Sources::default()
            };
            let bounds = MemoryBounds::within(&sources.load().unwrap().config, limit);
            (bounds.requests, bounds.responses)
        };
        assert_eq!(bounds("-1", usize::MAX), (512 << 20, 256 << 20));
        assert_eq!(bounds("-1", 256 << 20), (64 << 20, 32 << 20));
        assert_eq!(bounds("1073741824", 256 << 20), (1 << 30, 1 << 30));
    }
}
