//! Facts about the metadata quorum that follow from the configuration alone.

use std::{path::Path, time::Duration};

use ottla_config::{BrokerConfig, FastFailover};
use ottla_interbroker::silence::PULSE;
use ottla_raft::{Timing, machine::Detection};
use ottla_types::Saturate;

/// Whether this node is a controller whose configuration names no other one. Its metadata log may: see
/// [`Quorum::is_sole_voter`](crate::Quorum::is_sole_voter).
#[must_use]
pub fn is_sole_voter(config: &BrokerConfig) -> bool {
    if !config.identity.roles.controller {
        return false;
    }
    match config.quorum.voters.as_slice() {
        [] => {
            let own: Vec<u16> = config
                .listeners
                .listeners
                .iter()
                .filter(|endpoint| config.listeners.is_controller(&endpoint.listener))
                // Several nodes of one machine can use the same port on 127.0.0.1, 127.0.0.2 and so on.
                .filter(|endpoint| {
                    endpoint
                        .host
                        .as_deref()
                        .is_none_or(|host| host == "127.0.0.1" || !host.starts_with("127."))
                })
                .map(|endpoint| endpoint.port)
                .collect();
            let is_own = |(host, port): &(String, u16)| {
                own.contains(port) && matches!(host.as_str(), "localhost" | "127.0.0.1" | "::1")
            };
            config.quorum.bootstrap_servers.iter().all(is_own)
        }
        [only] => only.id == config.identity.node_id,
        _ => false,
    }
}

/// The directory that holds the metadata log (`metadata.log.dir`).
#[must_use]
pub fn metadata_directory(config: &BrokerConfig) -> &Path {
    Path::new(&config.metadata_log.dir)
}

pub(crate) fn timing(config: &BrokerConfig) -> Timing {
    let millis = |ms: i32| Duration::from_millis(ms.saturate());
    let mut timing = Timing {
        election_timeout: millis(config.quorum.election_timeout_ms),
        fetch_timeout: millis(config.quorum.fetch_timeout_ms),
        election_backoff_max: millis(config.quorum.election_backoff_max_ms),
        request_timeout: millis(config.quorum.request_timeout_ms),
        retry_backoff: millis(config.quorum.retry_backoff_ms),
        ..Timing::default()
    };
    if config.fast_failover().replaces_controller {
        timing.fetch_max_wait = PULSE;
    }
    timing
}

pub(crate) const fn detection(failover: &FastFailover) -> Detection {
    if failover.replaces_controller {
        Detection::Quick
    } else if failover.is_enabled {
        Detection::FailedRequests
    } else {
        Detection::Timeouts
    }
}
