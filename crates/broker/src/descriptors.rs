//! Shares the limit of file descriptors between connections and logs. If connections could use all of them, logs could
//! not open files, and appends would fail.

use ottla_types::Saturate;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::platform;

/// Raises the soft limit of the process to its hard limit.
pub(crate) fn raise_limit() {
    let limit = getrlimit(Resource::Nofile);
    let wanted = Rlimit {
        current: platform::max_open_files(limit),
        ..limit
    };
    if let Err(error) = setrlimit(Resource::Nofile, wanted) {
        tracing::info!("Cannot raise the limit of open files to its hard limit: {error}.");
    }
}

/// How many descriptors connections may use: three quarters. The rest is for files.
pub(crate) fn for_connections() -> usize {
    connection_share(getrlimit(Resource::Nofile).current)
}

/// How many files logs may keep open: three quarters of the rest. The remaining ones are for files that are opened
/// for a short time.
pub(crate) fn for_logs() -> usize {
    log_share(getrlimit(Resource::Nofile).current)
}

fn log_share(limit: Option<u64>) -> usize {
    limit.map_or(usize::MAX, |limit| (limit / 4 / 4 * 3).saturate())
}

fn connection_share(limit: Option<u64>) -> usize {
    limit.map_or(usize::MAX, |limit| (limit - limit / 4).saturate())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_leave_a_quarter_to_files() {
        assert_eq!(connection_share(Some(1024)), 768);
        assert_eq!(connection_share(Some(0)), 0);
        assert_eq!(connection_share(None), usize::MAX);
        assert_eq!(log_share(Some(1024)), 192);
        assert_eq!(log_share(None), usize::MAX);
    }
}
