//! `cargo xtask tune`: builds the lean server in the `tune` profile, and measures it with `interop/bench/tune.py`.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

use crate::steps::{self, StepError, io_error};

/// One build for the server and the load tools, so that they share their libraries.
const BUILD: [&str; 9] = [
    "build",
    "--profile=tune",
    "--package=ottla-broker",
    "--package=ottla-benches",
    "--no-default-features",
    "--features=tls",
    "--example=server",
    "--bin=load",
    "--bin=null-broker",
];

/// Builds the server, and then runs the load that the arguments choose. With `--build`, it only builds.
///
/// # Errors
/// When the arguments are invalid, or the build or the measurement fails.
pub fn run(root: &Path, args: &[String]) -> Result<(), StepError> {
    let directory = steps::target_dir(root).join("tune");
    let launcher = directory.join("lean-ottla");
    let script = || {
        let mut script = Command::new("python3");
        script.arg(root.join("interop/bench/tune.py"));
        script.arg("--ottla").arg(&launcher);
        script.arg("--tools").arg(&directory);
        script
    };
    if args.iter().any(|arg| arg == "--help" || arg == "-h") {
        return steps::run(script().arg("--help"));
    }
    let only_builds = args == ["--build"];
    if !only_builds {
        // A mistake in the arguments is reported before a build that may take minutes.
        run_script(
            script().arg("--check").args(args),
            "the arguments are invalid; see --help",
        )?;
    }
    steps::run(steps::callers_cargo(root).args(BUILD))?;
    install_launcher(root, &directory.join("examples/server"), &launcher)?;
    if only_builds {
        return Ok(());
    }
    run_script(script().args(args), "the measurement has failed")
}

/// The script prints the cause of its own failure, so the error has only `summary`.
fn run_script(script: &mut Command, summary: &str) -> Result<(), StepError> {
    steps::run(script).map_err(|error| match error {
        StepError::Command { .. } => StepError::Check(summary.to_owned()),
        other => other,
    })
}

/// Writes the script that the benchmarks take in place of the `ottla` binary.
///
/// It ends with the server's checksum, because `headline.py` tells builds apart by the contents of the file that it is given.
fn install_launcher(root: &Path, server: &Path, launcher: &Path) -> Result<(), StepError> {
    let source = root.join("benches/lean-ottla.sh");
    let script = fs::read_to_string(&source).map_err(io_error(&source))?;
    let checksum = crc32fast::hash(&fs::read(server).map_err(io_error(server))?);
    let text = format!("{script}# The server's CRC is {checksum:08x}.\n");
    fs::write(launcher, text).map_err(io_error(launcher))?;
    fs::set_permissions(launcher, fs::Permissions::from_mode(0o755)).map_err(io_error(launcher))
}
