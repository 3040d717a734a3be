//! `cargo xtask interop`: builds the broker, and runs the test suite `interop/run.py` with it.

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
    #[error("starting {program}: {source}")]
    Start {
        /// The program.
        program: String,
        /// The error of the operating system.
        source: io::Error,
    },
}

/// Runs the suite with the given arguments.
pub fn run(root: &Path, args: &[String]) -> Result<(), InteropError> {
    let has = |option: &str| args.iter().any(|arg| arg == option);
    let profile = match (has("--release"), has("--quick")) {
        (true, _) => "release",
        (false, true) => "dev",
        (false, false) => "crash",
    };
    let args = Vec::from_iter(args.iter().filter(|arg| *arg != "--release").cloned());
    check_arguments(root, "interop/run.py", &args)?;
    run_script(root, "interop/run.py", &args, profile)
}

/// Runs Apache Kafka's integration tests with an optimized build that keeps the debug assertions, like [`run`].
pub fn apache_tests(root: &Path, args: &[String]) -> Result<(), InteropError> {
    check_arguments(root, "interop/apache_tests.py", args)?;
    run_script(root, "interop/apache_tests.py", args, "crash")
}

/// Reports a mistake in the arguments before the build. With `--list`, a script runs no test.
fn check_arguments(root: &Path, script: &str, args: &[String]) -> Result<(), InteropError> {
    if !starts_ottla(args) {
        return Ok(());
    }
    let mut check = script_command(root, script, args)?;
    finish(check.arg("--list").stdout(Stdio::null()))
}

/// Runs the browser tests of the console with a debug build, like [`run`].
pub fn console(root: &Path, args: &[String]) -> Result<(), InteropError> {
    run_script(root, "interop/console/run.py", args, "dev")
}

/// Compares the cost of requests in a build of the `crash` profile with the recorded baseline, like [`run`].
pub fn cost(root: &Path, args: &[String]) -> Result<(), InteropError> {
    run_script(root, "interop/bench/request_cost.py", args, "crash")
}

/// Runs the soak with an optimized build that keeps the debug assertions, like [`run`].
pub fn soak(root: &Path, args: &[String]) -> Result<(), InteropError> {
    run_script(root, "interop/soak.py", args, "crash")
}

fn run_script(
    root: &Path,
    script: &str,
    args: &[String],
    profile: &str,
) -> Result<(), InteropError> {
    let mut suite = script_command(root, script, args)?;
    if starts_ottla(args) {
        suite.arg("--ottla").arg(build(root, profile)?);
    }
    finish(&mut suite)
}

fn script_command(root: &Path, script: &str, args: &[String]) -> Result<Command, InteropError> {
    let Some(python) = ["python3", "python"]
        .into_iter()
        .find(|name| is_python(name))
    else {
        return Err(start_error(
            "Python 3.14 or later",
            io::ErrorKind::NotFound.into(),
        ));
    };
    let mut suite = Command::new(python);
    suite.arg(root.join(script)).args(args);
    Ok(suite)
}

fn finish(suite: &mut Command) -> Result<(), InteropError> {
    let status = suite
        .status()
        .map_err(|source| start_error("Python", source))?;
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
    !(["--server", "--ottla", "--binary", "--list", "--help", "-h"]
        .into_iter()
        .any(named)
        || apache)
}

/// Builds the binary with a Cargo profile.
fn build(root: &Path, profile: &str) -> Result<PathBuf, InteropError> {
    let cargo = env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut build = Command::new(&cargo);
    build
        .current_dir(root)
        .args(["build", "--bin", "ottla", "--profile", profile]);
    // The other profiles select the whole workspace, and so share their libraries with the tests.
    if profile == "release" {
        build.args(["--package", "ottla", "--package", "ottla-sim"]);
    }
    // The scenarios check the histories of clients with it.
    if profile != "dev" {
        build.args(["--bin", "ottla-sim"]);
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
        .join(if profile == "dev" { "debug" } else { profile })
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
