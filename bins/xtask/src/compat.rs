//! `cargo xtask compat`: checks that programs written against a release still compile.
//!
//! `released-api.tsv` lists the signatures and trait implementations of the latest release. The check documents the working tree once,
//! which also checks the links in its doc comments, and compares the result with that list.
//!
//! The full check documents the release too, verifies the list, and runs cargo-semver-checks as a second opinion.
//! `docs/develop/compatibility.md` has the rules, and what is not checked.
#![expect(clippy::print_stderr, reason = "a development tool")]

use std::{fmt::Display, fs, path::Path};

use serde_json::Value;

mod collect;
mod features;
mod inline;
mod internal;
mod listing;
mod names;
mod paths;
mod rustdoc;
mod signature;
#[cfg(test)]
mod test_workspace;
mod tool;

use listing::Listing;
use rustdoc::{Builder, Docs};
use tool::Tool;

use crate::steps::{self, StepError, io_error};

const USAGE: &str = "cargo xtask compat [--full | --baseline COMMIT | --record]";

/// The latest release.
const RELEASE: &str = "982f3abd";

/// The listing of [`RELEASE`].
const RECORDED: &str = "bins/xtask/released-api.tsv";

/// Runs the check with the given arguments.
///
/// # Errors
/// When there are breaking changes, or the check cannot be made.
pub fn run(root: &Path, args: &[String]) -> Result<(), StepError> {
    let target = steps::target_dir(root);
    let (builder, recorded) = (Builder::new(root, &target), root.join(RECORDED));
    let (commit, baseline) = match Vec::from_iter(args.iter().map(String::as_str))[..] {
        [] => (RELEASE, None),
        ["--full"] => (RELEASE, Some(builder.document_commit(RELEASE)?)),
        ["--baseline", commit] => (commit, Some(builder.document_commit(commit)?)),
        ["--record"] => {
            let listing = collect::listing(&builder.document_commit(RELEASE)?, None)?.to_string();
            return fs::write(&recorded, header(&listing) + &listing).map_err(io_error(&recorded));
        }
        _ => return Err(StepError::Usage(USAGE)),
    };
    let text = match &baseline {
        Some(docs) => collect::listing(docs, None)?.to_string(),
        None => read_recorded(&recorded)?,
    };
    if commit == RELEASE && text != read_recorded(&recorded)? {
        return Err(outdated());
    }
    let released = Listing::parse(&text)?;
    let docs = builder.document_working_tree()?;
    let current = collect::listing(&docs, Some(&released))?;
    let mut problems = released.problems(&current);
    // An older baseline lacks items that have been released since, and those must stay.
    if commit == RELEASE {
        problems.extend(internal::problems(&released, &current));
    }
    if let Some(baseline) = &baseline {
        problems.extend(run_tool(
            &Tool::install(root, &builder.work())?,
            baseline,
            &docs,
        )?);
    }
    if !problems.is_empty() {
        return Err(StepError::Check(format!(
            "the check against {commit} has failed:\n{}",
            problems.join("\n")
        )));
    }
    let added = released.new_paths(&current).len();
    eprintln!("the public API is compatible with {commit}, and has {added} new public items");
    Ok(())
}

/// The first line of the file. Its checksum reveals an edit, such as a search and replace in the whole repository.
fn header(listing: &str) -> String {
    let checksum = crc32fast::hash(listing.as_bytes());
    format!(
        "# The public API of {RELEASE}, written by `cargo xtask compat --record`. CRC {checksum:08x}\n"
    )
}

fn read_recorded(path: &Path) -> Result<String, StepError> {
    let text = fs::read_to_string(path).map_err(io_error(path))?;
    let (_, listing) = text
        .split_once('\n')
        .filter(|(_, listing)| text.starts_with(&header(listing)))
        .ok_or_else(outdated)?;
    Ok(listing.to_owned())
}

fn outdated() -> StepError {
    StepError::Check(format!(
        "{RECORDED} is not the API of {RELEASE}; run `cargo xtask compat --record`"
    ))
}

/// Runs cargo-semver-checks on each released crate that has changed. Returns a line for each that it refuses.
fn run_tool(tool: &Tool, baseline: &Docs, current: &Docs) -> Result<Vec<String>, StepError> {
    let is_released = |name: &str| baseline.contains(name);
    let mut problems = Vec::new();
    for name in current.crates().filter(|name| is_released(name)) {
        let old = inline::with_reexports(baseline, name, &is_released)?;
        let new = inline::with_reexports(current, name, &is_released)?;
        if has_same_items(&old, &new) {
            eprintln!("{name}: unchanged");
        } else if !tool.check(name, &old, &new)? {
            problems.push(format!(
                "{name} has breaking changes, which are listed above"
            ));
        }
    }
    Ok(problems)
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

/// Cargo options for the fastest build. The manifests of Ottla and of the tool both optimize dependencies.
const UNOPTIMIZED: [&str; 2] = [
    "--config=profile.dev.debug=false",
    "--config=profile.dev.package.\"*\".opt-level=0",
];

/// The error for output of rustdoc that does not have the expected format.
fn invalid_json(problem: impl Display) -> StepError {
    StepError::Check(format!("unexpected rustdoc JSON: {problem}"))
}

/// Creates an empty directory, replacing an existing one.
fn recreate_dir(path: &Path) -> Result<(), StepError> {
    if path.exists() {
        fs::remove_dir_all(path).map_err(io_error(path))?;
    }
    fs::create_dir_all(path).map_err(io_error(path))
}
