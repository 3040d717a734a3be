//! `cargo xtask interop`: builds the broker, and runs the test suite `interop/run.py` with it.
#![expect(clippy::print_stderr, reason = "a development tool")]

use std::{
    env, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Why the run has failed.
#[derive(Debug, thiserror::Error)]
pub enum InteropError {
    /// The broker under test could not be built.
    #[error("cargo build of the ottla binary failed")]
    Build,
    /// A test of the suite has failed.
    #[error("interop failed")]
    Failed,
    /// A program could not be started.
    #[error("starting {program}")]
    Start {
        /// The program.
        program: String,
        /// The error of the operating system.
        source: io::Error,
    },
}

/// Runs the suite with the given arguments. Prints a message and succeeds if there is no Python.
pub fn run(root: &Path, args: &[String]) -> Result<(), InteropError> {
    let is_quick = args.iter().any(|arg| arg == "--quick");
    run_script(root, "interop/run.py", args, is_quick)
}

/// Runs the browser tests of the console with a debug build, like [`run`].
pub fn console(root: &Path, args: &[String]) -> Result<(), InteropError> {
    run_script(root, "interop/console/run.py", args, true)
}

/// Compares the cost of requests in a release build with the recorded baseline, like [`run`].
pub fn cost(root: &Path, args: &[String]) -> Result<(), InteropError> {
    run_script(root, "interop/bench/request_cost.py", args, false)
}

fn run_script(
    root: &Path,
    script: &str,
    args: &[String],
    is_quick: bool,
) -> Result<(), InteropError> {
    let Some(python) = ["python3", "python"]
        .into_iter()
        .find(|name| is_python(name))
    else {
        eprintln!("interop: skipped, there is no Python 3 on the PATH");
        return Ok(());
    };
    let mut suite = Command::new(python);
    suite.arg(root.join(script)).args(args);
    if starts_ottla(args) {
        suite.arg("--ottla").arg(build(root, is_quick)?);
    }
    let status = suite
        .status()
        .map_err(|source| start_error(python, source))?;
    if status.success() {
        Ok(())
    } else {
        Err(InteropError::Failed)
    }
}

/// Whether the suite needs the binary of Ottla, and the arguments do not have its path.
fn starts_ottla(args: &[String]) -> bool {
    let named = |name: &str| args.iter().any(|arg| arg.split('=').next() == Some(name));
    let apache = args
        .iter()
        .any(|arg| arg == "apache" || arg == "--server-kind=apache");
    !(named("--server") || named("--ottla") || named("--help") || named("-h") || apache)
}

/// Builds the binary: for a quick run with the same build as the tests of the workspace, else with optimizations.
fn build(root: &Path, quick: bool) -> Result<PathBuf, InteropError> {
    let cargo = env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut build = Command::new(&cargo);
    build.current_dir(root).args(["build", "--bin", "ottla"]);
    // A quick run selects the whole workspace, and so gets the features that the tests have.
    if !quick {
        build.args(["--package", "ottla", "--release"]);
        // The suite checks the histories of clients with it.
        build.args(["--package", "ottla-sim", "--bin", "ottla-sim"]);
    }
    let status = build
        .status()
        .map_err(|source| start_error(&cargo.to_string_lossy(), source))?;
    if !status.success() {
        return Err(InteropError::Build);
    }
    let target =
        env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), |dir| root.join(dir));
    Ok(target
        .join(if quick { "debug" } else { "release" })
        .join("ottla"))
}

fn is_python(name: &str) -> bool {
    let script = "import sys; sys.exit(sys.version_info < (3, 9))";
    let status = Command::new(name)
        .args(["-c", script])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status();
    status.is_ok_and(|status| status.success())
}

fn start_error(program: &str, source: io::Error) -> InteropError {
    InteropError::Start {
        program: program.into(),
        source,
    }
}
