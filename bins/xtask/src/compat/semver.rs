//! Compares the APIs of the supported crates with those of the last release, with cargo-semver-checks.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use super::{RELEASE, SUPPORTED};
use crate::steps::{self, StepError, io_error};

const TOOL: &str = "cargo-semver-checks";

/// Must support the rustdoc JSON format of the toolchain in `rust-toolchain.toml`.
const TOOL_VERSION: &str = "0.52.0";

/// The tool's exit code for breaking changes. Its own errors have other codes.
const INCOMPATIBLE: i32 = 100;

/// Prints the breaking changes. Fails if a crate has some, and the changelog's newest section does not name that crate.
pub(crate) fn check(root: &Path) -> Result<(), StepError> {
    let tool = install(root)?;
    let path = root.join("CHANGELOG.md");
    let changelog = fs::read_to_string(&path).map_err(io_error(&path))?;
    let mut unexplained = Vec::new();
    for name in SUPPORTED {
        let package = format!("ottla-{name}");
        if has_breaking_changes(root, &tool, &package)? && !names_crate(&changelog, &package) {
            unexplained.push(package);
        }
    }
    if unexplained.is_empty() {
        return Ok(());
    }
    Err(StepError::Check(format!(
        "the changelog has no upgrade step for the changes above in {}",
        unexplained.join(", ")
    )))
}

/// Builds the tool in `target/tools`, unless it is there.
fn install(root: &Path) -> Result<PathBuf, StepError> {
    let home = steps::target_dir(root).join("tools").join(TOOL);
    let mut install = steps::cargo(root);
    install.args(["install", TOOL, "--version", TOOL_VERSION]);
    install.args(["--quiet", "--locked", "--debug", "--root"]);
    steps::run(install.arg(&home))?;
    Ok(home.join("bin").join(TOOL))
}

fn has_breaking_changes(root: &Path, tool: &Path, package: &str) -> Result<bool, StepError> {
    let mut command = Command::new(tool);
    command.current_dir(root).arg("semver-checks");
    command.args(["--release-type=minor", "--baseline-rev", RELEASE]);
    command.args(["--package", package]);
    let status = command.status().map_err(io_error(tool))?;
    match status.code() {
        Some(0) => Ok(false),
        Some(INCOMPATIBLE) => Ok(true),
        _ => Err(StepError::Command {
            command: format!("{command:?}"),
            status,
        }),
    }
}

/// Whether the newest section of the changelog names the package as code.
fn names_crate(changelog: &str, package: &str) -> bool {
    let newest = changelog.split("\n## ").nth(1).unwrap_or_default();
    newest.contains(&format!("`{package}`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_newest_section_of_the_changelog_counts() {
        let changelog =
            "# Changelog\n\n## 2\n\n### Crates\n\n`ottla-raft`\n\n## 1\n\n`ottla-wire`\n";
        assert!(names_crate(changelog, "ottla-raft"));
        assert!(!names_crate(changelog, "ottla-wire"));
    }
}
