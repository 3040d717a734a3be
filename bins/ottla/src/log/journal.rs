//! The priorities of lines that go to systemd's journal.

use std::io;

use tracing::Level;

use crate::environment::Environment;

/// Whether standard error is the journal. A process with redirected output inherits the variable too.
pub(super) fn is_standard_error(environment: &Environment) -> bool {
    environment.get("JOURNAL_STREAM").is_some_and(|stream| {
        rustix::fs::fstat(io::stderr())
            .is_ok_and(|it| stream == format!("{}:{}", it.st_dev, it.st_ino))
    })
}

/// The prefix from which the journal takes the priority of a line.
pub(super) const fn prefix(level: Level) -> &'static str {
    match level {
        Level::ERROR => "<3>",
        Level::WARN => "<4>",
        Level::INFO => "<6>",
        _ => "<7>",
    }
}
