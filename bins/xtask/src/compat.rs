//! `cargo xtask compat`: checks the working tree against the last release. `docs/develop/compatibility.md` has the rules.
#![expect(clippy::print_stderr, reason = "a development tool")]

mod programs;
pub(crate) mod semver;

use std::path::Path;

use crate::steps::{StepError, io_error};

const USAGE: &str = "cargo xtask compat [--semver]";

/// The commit of the last release.
const RELEASE: &str = "5fcdac0f";

/// The crates that the user docs show, by their folders in `crates`.
const SUPPORTED: [&str; 12] = [
    "protocol",
    "records",
    "wire",
    "types",
    "storage",
    "replication",
    "groups",
    "raft",
    "metadata",
    "config",
    "client",
    "broker",
];

/// Type-checks the programs of the last release's docs, or with `--semver` compares the APIs of the supported crates.
///
/// # Errors
/// When a change needs an upgrade step that is missing, or the check cannot be made.
pub fn run(root: &Path, args: &[String]) -> Result<(), StepError> {
    let root = &root.canonicalize().map_err(io_error(root))?;
    match args {
        [] => programs::check(root),
        [option] if option == "--semver" => semver::check(root),
        _ => Err(StepError::Usage(USAGE)),
    }
}
