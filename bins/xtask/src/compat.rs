//! `cargo xtask compat`: checks that programs written against a release still compile.
//!
//! Runs cargo-semver-checks on every crate in `crates/`, with the working tree as a minor release after the baseline
//! commit. Each side is documented once as a whole workspace, and the baseline is cached in `target/compat`.
//!
//! The tool finds missing items, changed parameter counts, new fields and variants of exhaustive types, and lost
//! trait implementations. It does not compare the types of parameters, fields and return values.
#![expect(clippy::print_stderr, reason = "a development tool")]

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::{Command, ExitStatus, Stdio},
};

use serde_json::Value;

mod inline;
mod rustdoc;
mod tool;

use rustdoc::{Builder, Docs};
use tool::Tool;

/// The latest release.
const RELEASE: &str = "37bff71";

/// Why the check has failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CompatError {
    /// The command line is invalid.
    #[error("usage: cargo xtask compat [--baseline COMMIT]")]
    Usage,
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
    /// The output of rustdoc does not have the expected format.
    #[error("unexpected rustdoc JSON: {0}")]
    Format(String),
    /// These crates are incompatible with the baseline, or no longer exist.
    #[error("incompatible with the baseline: {}", .0.join(", "))]
    Incompatible(Vec<String>),
}

/// Runs the check with the given arguments.
///
/// # Errors
/// [`CompatError::Incompatible`] when there are breaking changes.
pub fn run(root: &Path, args: &[String]) -> Result<(), CompatError> {
    let commit = match args {
        [] => RELEASE,
        [option, commit] if option == "--baseline" => commit,
        _ => return Err(CompatError::Usage),
    };
    let target = env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    let work = root.join(target).join("compat");
    let builder = Builder::new(root, &work);
    let baseline = builder.document_commit(commit)?;
    let current = builder.document_working_tree()?;
    let tool = Tool::install(root, &work)?;

    for name in current.crates().filter(|name| !baseline.contains(name)) {
        eprintln!("{name}: skipped, not in {commit}");
    }
    let mut incompatible = Vec::new();
    for name in baseline.crates() {
        if !is_compatible(&tool, name, &baseline, &current)? {
            incompatible.push(name.to_owned());
        }
    }
    if incompatible.is_empty() {
        Ok(())
    } else {
        Err(CompatError::Incompatible(incompatible))
    }
}

fn is_compatible(
    tool: &Tool,
    name: &str,
    baseline: &Docs,
    current: &Docs,
) -> Result<bool, CompatError> {
    if !current.contains(name) {
        eprintln!("{name}: removed");
        return Ok(false);
    }
    let api = |docs| inline::with_reexports(docs, name, baseline);
    let (old, new) = (api(baseline)?, api(current)?);
    if has_same_items(&old, &new) {
        eprintln!("{name}: unchanged");
        return Ok(true);
    }
    tool.check(name, &old, &new)
}

/// Whether two crates differ in nothing but comments and source positions.
fn has_same_items(old: &Value, new: &Value) -> bool {
    let (Some(old_items), Some(new_items)) = (old["index"].as_object(), new["index"].as_object())
    else {
        return false;
    };
    let is_same = |(id, old): (&String, &Value)| {
        new_items.get(id).is_some_and(|new| {
            let fields = ["name", "visibility", "attrs", "deprecation", "inner"];
            fields.iter().all(|field| old[field] == new[field])
        })
    };
    old["paths"] == new["paths"]
        && old_items.len() == new_items.len()
        && old_items.iter().all(is_same)
}

/// Cargo, without the caller's compiler flags: `-D warnings` must not apply to old or third-party code.
fn cargo(root: &Path) -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo
        .current_dir(root)
        .env_remove("RUSTFLAGS")
        .env_remove("CARGO_ENCODED_RUSTFLAGS")
        .env_remove("CARGO_ENCODED_RUSTDOCFLAGS")
        .env("CARGO_INCREMENTAL", "0");
    cargo
}

/// Cargo options for the fastest build. The manifests of Ottla and of the tool both optimize dependencies.
const UNOPTIMIZED: [&str; 2] = [
    "--config=profile.dev.debug=false",
    "--config=profile.dev.package.\"*\".opt-level=0",
];

/// Runs a command that must succeed, and returns its standard output.
fn output(command: &mut Command) -> Result<String, CompatError> {
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(io_error(Path::new(command.get_program())))?;
    if output.status.success() {
        Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    } else {
        Err(CompatError::Command {
            command: format!("{command:?}"),
            status: output.status,
        })
    }
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> CompatError {
    move |source| CompatError::Io {
        path: path.to_owned(),
        source,
    }
}

/// Creates an empty directory, replacing an existing one.
fn recreate_dir(path: &Path) -> Result<(), CompatError> {
    if path.exists() {
        fs::remove_dir_all(path).map_err(io_error(path))?;
    }
    fs::create_dir_all(path).map_err(io_error(path))
}
