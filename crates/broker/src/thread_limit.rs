//! Checks that the system allows the threads of a node. Tokio panics if one of its workers is refused.

use std::{io, thread};

use ottla_config::BrokerConfig;
use ottla_storage::broker::directory::Layout;
use ottla_types::Saturate;
use rustix::process::{Resource, getrlimit};

use crate::{error::StartError, runtime::connection_threads};

/// The threads for the admin listener, metadata, timers, peers, balancing, and the supervision of others.
const FIXED: usize = 11;
/// The threads of a log directory that its first requests start.
const PER_DIRECTORY: usize = 4;
/// The threads for the object store, its replies and the backup.
const TIERING: usize = 7;

/// The number of threads that serve the requests of the REST proxy.
pub(crate) fn rest_proxy_threads() -> usize {
    thread::available_parallelism()
        .map_or(1, usize::from)
        .clamp(2, 8)
}

/// The number of threads that a node needs to serve clients. Under load it starts more.
pub(crate) fn needed(config: &BrokerConfig) -> usize {
    let logs = &config.logs;
    let configured: usize = logs
        .move_threads
        .max(1)
        .saturating_add(logs.cleaner_threads)
        .saturate();
    let tiering = TIERING * usize::from(config.tiering().is_enabled);
    connection_threads()
        + FIXED
        + configured
        + tiering
        + (rest_proxy_threads() + 1) * usize::from(config.serves_rest_proxy())
        + PER_DIRECTORY * Layout::of(config).all().count()
}

/// Starts `count` threads at once, and ends them. Only an attempt covers all limits: those of the user, the cgroups and
/// the address space.
pub(crate) fn probe(count: usize) -> Result<(), StartError> {
    let (end, ended) = crossbeam_channel::bounded::<()>(0);
    let mut started = Vec::new();
    let result = (0..count).try_for_each(|_| {
        let ended = ended.clone();
        started.push(thread::Builder::new().spawn(move || ended.iter().count())?);
        io::Result::Ok(())
    });
    drop(end);
    let allowed = started.into_iter().filter_map(|it| it.join().ok()).count();
    result.map_err(|error| refusal(count, &format!("the system allowed {allowed} ({error})")))
}

/// Compares `count` with the user's limit. Unlike [`probe`], it takes no threads away from a running server.
pub(crate) fn compare(count: usize) -> Result<(), StartError> {
    match getrlimit(Resource::Nproc).current {
        Some(limit) if limit < count as u64 => {
            Err(refusal(count, &format!("the user's limit is {limit}")))
        }
        _ => Ok(()),
    }
}

fn refusal(count: usize, reason: &str) -> StartError {
    StartError::system("start the node's threads")(io::Error::other(format!(
        "it needs at least {count}, but {reason}. Raise ulimit -u, systemd's TasksMax or the container's pids limit"
    )))
}
