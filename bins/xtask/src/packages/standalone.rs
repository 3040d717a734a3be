//! Runs the README program and all examples of each core crate in empty projects outside the workspace.
//!
//! The program is the README's first `rust` block, and its dependencies are the first `toml` block. The examples get
//! the last `toml` block, which is the same one unless they need more.

use std::{
    fs,
    path::{Path, PathBuf},
};

use tempfile::TempDir;

use super::{copy, manifest, toml_path};
use crate::steps::{self, StepError, io_error};

/// The core crates, by their directories.
const CRATES: [&str; 5] = ["raft", "replication", "protocol", "groups", "storage"];

/// The settings that all projects share.
pub(super) struct Projects<'a> {
    /// The workspace, whose lock file gives the versions of third-party crates.
    pub(super) root: &'a Path,
    /// Cargo's target directory.
    pub(super) target: &'a Path,
    /// A `[patch]` section for each manifest, or nothing.
    pub(super) patches: &'a str,
}

impl Projects<'_> {
    /// Checks all core crates. `directory_of` finds a crate by a name such as `raft`.
    pub(super) fn check(&self, directory_of: impl Fn(&str) -> PathBuf) -> Result<(), StepError> {
        CRATES
            .iter()
            .try_for_each(|name| self.check_crate(name, &directory_of))
    }

    fn check_crate(
        &self,
        name: &str,
        directory_of: impl Fn(&str) -> PathBuf,
    ) -> Result<(), StepError> {
        let directory = directory_of(name);
        let path = directory.join("README.md");
        let mut readme = fs::read_to_string(&path).map_err(io_error(&path))?;
        for name in CRATES {
            let quoted = format!("\"../ottla/crates/{name}\"");
            readme = readme.replace(&quoted, &toml_path(&directory_of(name)));
        }
        let lacks = |what| StepError::Check(format!("ottla-{name} lacks {what}"));
        let program = blocks(&readme, "rust").next();
        let program = program.ok_or_else(|| lacks("a `rust` block in its README"))?;
        let mut dependencies = blocks(&readme, "toml");
        let first = dependencies.next();
        let first = first.ok_or_else(|| lacks("a `toml` block in its README"))?;

        let project = self.create(&format!("{name}-readme"), first)?;
        let path = project.path().join("src/bin/readme.rs");
        fs::write(&path, program).map_err(io_error(&path))?;
        self.run_programs(name, project.path())?;

        let project = self.create(
            &format!("{name}-examples"),
            dependencies.last().unwrap_or(first),
        )?;
        copy_tree(&directory.join("examples"), &project.path().join("src/bin"))?;
        self.run_programs(name, project.path())
    }

    /// Creates a project with an empty `src/bin`.
    fn create(&self, name: &str, dependencies: &str) -> Result<TempDir, StepError> {
        let project = tempfile::tempdir().map_err(io_error(&std::env::temp_dir()))?;
        let programs = project.path().join("src/bin");
        fs::create_dir_all(&programs).map_err(io_error(&programs))?;
        copy(
            &self.root.join("Cargo.lock"),
            &project.path().join("Cargo.lock"),
        )?;
        let path = project.path().join("Cargo.toml");
        fs::write(&path, manifest(name, dependencies, self.patches)).map_err(io_error(&path))?;
        Ok(project)
    }

    fn run_programs(&self, name: &str, project: &Path) -> Result<(), StepError> {
        for path in entries(&project.join("src/bin"))? {
            let program = path.file_stem().unwrap_or_default();
            eprintln!("running {} of ottla-{name}", program.display());
            // A proxy needs a broker, so its test checks it.
            let is_proxy = program.to_string_lossy().ends_with("_proxy");
            let action = if is_proxy { "test" } else { "run" };
            let mut cargo = steps::cargo(project);
            cargo.env("CARGO_TARGET_DIR", self.target);
            steps::run(cargo.args([action, "--quiet", "--bin"]).arg(program))?;
        }
        Ok(())
    }
}

/// The contents of the fenced code blocks of a language. A block with an attribute, such as `no_run`, does not count.
pub(crate) fn blocks<'a>(markdown: &'a str, language: &'a str) -> impl Iterator<Item = &'a str> {
    let fenced = markdown.split("\n```").skip(1).step_by(2);
    fenced.filter_map(move |block| block.strip_prefix(language)?.strip_prefix('\n'))
}

/// Copies a directory. The copies are new files with the current time, so Cargo never takes them for unchanged.
fn copy_tree(from: &Path, to: &Path) -> Result<(), StepError> {
    fs::create_dir_all(to).map_err(io_error(to))?;
    for path in entries(from)? {
        let destination = to.join(path.file_name().unwrap_or_default());
        if path.is_dir() {
            copy_tree(&path, &destination)?;
        } else {
            let bytes = fs::read(&path).map_err(io_error(&path))?;
            fs::write(&destination, bytes).map_err(io_error(&destination))?;
        }
    }
    Ok(())
}

/// The paths in a directory, sorted.
fn entries(directory: &Path) -> Result<Vec<PathBuf>, StepError> {
    let paths = fs::read_dir(directory)
        .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut paths: Vec<_> = paths.map_err(io_error(directory))?;
    paths.sort();
    Ok(paths)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_blocks_of_the_language_are_found() {
        let text = "# Title\n```rust\na\nb\n```\nrust\n```rust,no_run\nc\n```\n```toml\nd\n```\n```rust\ne\n```\n";
        assert!(blocks(text, "rust").eq(["a\nb", "e"]));
        assert!(blocks(text, "toml").eq(["d"]));
    }
}
