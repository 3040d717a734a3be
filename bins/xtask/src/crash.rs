//! `cargo xtask crash` and `cargo xtask simulate`: the long runs of `ottla-testkit`.
//!
//! Both use one optimized build, which takes less time than the runs would without it. They select the whole workspace, and so
//! share their libraries with the binary of `cargo xtask interop`.
#![expect(clippy::print_stderr, reason = "a development tool")]

use std::{io, path::Path, process::Command};

/// Why the run has failed.
#[derive(Debug, thiserror::Error)]
pub enum CrashError {
    /// Cargo cannot be run.
    #[error("cargo: {0}")]
    Cargo(#[from] io::Error),
    /// The program has reported a failure.
    #[error("the tests have failed")]
    Failed,
}

/// Runs the crash tests with the given arguments.
///
/// # Errors
/// When they fail.
pub fn run(root: &Path, args: &[String]) -> Result<(), CrashError> {
    cargo(root, "run --quiet --bin crash --", args)
}

/// Runs the simulations that `cargo test` ignores, with the given arguments for the test harness.
///
/// # Errors
/// When they fail.
pub fn simulate(root: &Path, args: &[String]) -> Result<(), CrashError> {
    cargo(root, "test --test simulations -- --ignored", args)
}

fn cargo(root: &Path, line: &str, args: &[String]) -> Result<(), CrashError> {
    eprintln!("building ottla-testkit with profile crash");
    let mut words = line.split(' ');
    let status = Command::new("cargo")
        .current_dir(root)
        .args(words.next())
        .args(["--profile", "crash"])
        .args(words)
        .args(args)
        .status()?;
    status.success().then_some(()).ok_or(CrashError::Failed)
}
