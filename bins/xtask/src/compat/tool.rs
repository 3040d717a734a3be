//! Installs and runs cargo-semver-checks.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;

use super::UNOPTIMIZED;
use crate::steps::{StepError, cargo, io_error, output};

const NAME: &str = "cargo-semver-checks";

/// Must support the rustdoc JSON format of the toolchain in `rust-toolchain.toml` (61 for Rust 1.100).
const VERSION: &str = "0.52.0";

/// The exit code for breaking changes. The tool's own errors have other codes.
const INCOMPATIBLE: i32 = 100;

/// An installed cargo-semver-checks.
pub(super) struct Tool {
    program: PathBuf,
    work: PathBuf,
}

impl Tool {
    /// Builds the pinned version in the user's cache, unless it is there. All clones share it, since the build takes minutes.
    pub(super) fn install(root: &Path, work: &Path) -> Result<Self, StepError> {
        let cache = env::var_os("OTTLA_COMPAT_CACHE").map(PathBuf::from);
        let cache = cache.or_else(|| Some(env::home_dir()?.join(".cache/ottla-compat")));
        let home = root
            .join(cache.as_deref().unwrap_or(work))
            .join(format!("{NAME}-{VERSION}"));
        let program = home.join("bin").join(NAME);
        if !program.exists() {
            eprintln!("installing {NAME} {VERSION} in {}", home.display());
            let mut install = cargo(root);
            install.args(["install", NAME, "--version", VERSION]);
            install.args(["--quiet", "--locked", "--debug"]);
            install.args(UNOPTIMIZED);
            install.arg("--config=profile.dev.package.\"*\".debug-assertions=false");
            output(install.arg("--root").arg(&home))?;
        }
        let work = work.to_owned();
        Ok(Self { program, work })
    }

    /// Whether `current` is a valid minor release after `baseline`. The tool prints its findings.
    pub(super) fn check(
        &self,
        name: &str,
        baseline: &Value,
        current: &Value,
    ) -> Result<bool, StepError> {
        let mut command = Command::new(&self.program);
        command.args(["semver-checks", "--release-type=minor", "--package", name]);
        for (side, json) in [("baseline", baseline), ("current", current)] {
            let path = self.work.join(format!("{side}.json"));
            fs::write(&path, json.to_string()).map_err(io_error(&path))?;
            command.arg(format!("--{side}-rustdoc")).arg(path);
        }
        let status = command.status().map_err(io_error(&self.program))?;
        match status.code() {
            Some(0) => Ok(true),
            Some(INCOMPATIBLE) => Ok(false),
            _ => Err(StepError::Command {
                command: format!("{command:?}"),
                status,
            }),
        }
    }
}
