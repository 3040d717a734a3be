//! Running Cargo and other programs as the steps of a check.

use std::{
    env, io,
    path::{Path, PathBuf},
    process::{Command, ExitStatus, Stdio},
};

use serde_json::Value;

/// The failure of a step.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StepError {
    /// The command line is invalid.
    #[error("usage: {0}")]
    Usage(&'static str),
    /// A file could not be accessed, or a program could not be started.
    #[error("{}: {source}", path.display())]
    Io {
        /// The file or program.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A program has failed.
    #[error("{command}: {status}")]
    Command {
        /// The command line.
        command: String,
        /// The exit status.
        status: ExitStatus,
    },
    /// A check has found a problem.
    #[error("{0}")]
    Check(String),
}

/// Cargo's target directory for the workspace `root`.
pub(crate) fn target_dir(root: &Path) -> PathBuf {
    root.join(env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

fn cargo_program() -> PathBuf {
    env::var_os("CARGO").map_or_else(|| "cargo".into(), PathBuf::from)
}

/// Cargo, with the caller's compiler flags.
pub(crate) fn callers_cargo(directory: &Path) -> Command {
    let mut cargo = Command::new(cargo_program());
    cargo.current_dir(directory);
    cargo
}

/// Cargo, without debug information and without the caller's compiler flags, which may not suit other code.
pub(crate) fn cargo(directory: &Path) -> Command {
    cargo_at(&cargo_program(), directory)
}

/// Like [`cargo`], with the given executable.
pub(crate) fn cargo_at(program: &Path, directory: &Path) -> Command {
    let mut cargo = Command::new(program);
    cargo
        .current_dir(directory)
        .env_remove("RUSTFLAGS")
        .env_remove("CARGO_ENCODED_RUSTFLAGS")
        .env_remove("CARGO_ENCODED_RUSTDOCFLAGS")
        .env("CARGO_PROFILE_DEV_DEBUG", "false")
        .env("CARGO_INCREMENTAL", "0");
    cargo
}

/// Runs a command that must succeed.
pub(crate) fn run(command: &mut Command) -> Result<(), StepError> {
    output(command.stdout(Stdio::inherit())).map(drop)
}

/// Runs a command that must succeed, and returns its standard output.
pub(crate) fn output(command: &mut Command) -> Result<String, StepError> {
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(io_error(Path::new(command.get_program())))?;
    if output.status.success() {
        Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    } else {
        Err(StepError::Command {
            command: format!("{command:?}"),
            status: output.status,
        })
    }
}

/// The target triple of this machine.
pub(crate) fn host(root: &Path) -> Result<String, StepError> {
    output(
        Command::new("rustc")
            .current_dir(root)
            .arg("--print=host-tuple"),
    )
}

/// The packages in the output of `cargo metadata` with these arguments.
pub(crate) fn packages(root: &Path, args: &[&str]) -> Result<Vec<Value>, StepError> {
    let text = output(
        cargo(root)
            .args(["metadata", "--format-version=1", "--locked"])
            .args(args),
    )?;
    let invalid = |reason: String| StepError::Check(format!("cargo metadata: {reason}"));
    let mut metadata: Value =
        serde_json::from_str(&text).map_err(|error| invalid(error.to_string()))?;
    match metadata.get_mut("packages").map(Value::take) {
        Some(Value::Array(packages)) => Ok(packages),
        _ => Err(invalid("no packages".to_owned())),
    }
}

/// The packages whose build scripts compile C or need its results, and the `cfg`s that those scripts would set.
const C_PACKAGES: [(&str, &str); 3] = [
    (
        "aws-lc-sys",
        r#"["universal", "aws_lc_has_native_private_seed"]"#,
    ),
    ("aws-lc-rs", "[]"),
    ("zstd-sys", "[]"),
];

/// Cargo options that skip the C builds among `packages`, for a command that links nothing for `target`.
pub(crate) fn skip_c_builds(packages: &[Value], target: &str) -> Vec<String> {
    let option = |(name, cfgs): &(&str, &str)| {
        let package = packages.iter().find(|package| package["name"] == *name)?;
        let links = package["links"].as_str()?;
        Some(format!("--config=target.{target}.{links}.rustc-cfg={cfgs}"))
    };
    C_PACKAGES.iter().filter_map(option).collect()
}

pub(crate) fn io_error(path: &Path) -> impl FnOnce(io::Error) -> StepError {
    move |source| StepError::Io {
        path: path.to_owned(),
        source,
    }
}
