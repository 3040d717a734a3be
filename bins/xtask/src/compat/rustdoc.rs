//! Builds and loads the rustdoc JSON of a commit or of the working tree.

use std::{
    cell::OnceCell,
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;

use super::{UNOPTIMIZED, invalid_json, recreate_dir};
use crate::steps::{self, StepError, cargo, io_error, output};

/// The flags that cargo-semver-checks uses when it runs rustdoc itself.
const RUSTDOCFLAGS: &str = "-Z unstable-options --output-format=json --document-private-items \
                            --document-hidden-items --cap-lints=allow";

/// The rustdoc JSON of all library crates of one source tree, by crate name.
pub(super) struct Docs(BTreeMap<String, (PathBuf, OnceCell<Value>)>);

impl Docs {
    fn open(directory: &Path) -> Result<Self, StepError> {
        let mut crates = BTreeMap::new();
        for entry in fs::read_dir(directory).map_err(io_error(directory))? {
            let path = entry.map_err(io_error(directory))?.path();
            if path.extension().is_some_and(|ending| ending == "json") {
                let name = path.file_stem().unwrap_or_default().display().to_string();
                crates.insert(name, (path, OnceCell::new()));
            }
        }
        if crates.is_empty() {
            let problem = format!("no files in {}", directory.display());
            return Err(invalid_json(problem));
        }
        Ok(Self(crates))
    }

    pub(super) fn crates(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// The JSON of a crate, parsed on first use.
    pub(super) fn get(&self, name: &str) -> Result<&Value, StepError> {
        let missing = || invalid_json(format!("no file for {name}"));
        let (path, parsed) = self.0.get(name).ok_or_else(missing)?;
        if let Some(json) = parsed.get() {
            return Ok(json);
        }
        let text = fs::read_to_string(path).map_err(io_error(path))?;
        let json = text.parse();
        let json = json.map_err(|error| invalid_json(format!("{name}: {error}")))?;
        Ok(parsed.get_or_init(|| json))
    }
}

/// Runs rustdoc. All source trees share one target directory, so that third-party crates are compiled once.
pub(super) struct Builder<'a> {
    root: &'a Path,
    work: &'a Path,
}

impl<'a> Builder<'a> {
    /// A builder for the workspace `root` that keeps its files in `work`.
    pub(super) fn new(root: &'a Path, work: &'a Path) -> Self {
        Self { root, work }
    }

    pub(super) fn document_working_tree(&self) -> Result<Docs, StepError> {
        eprintln!("documenting the working tree");
        let directory = self.work.join("current");
        recreate_dir(&directory)?;
        self.document(self.root, &directory)?;
        Docs::open(&directory)
    }

    /// Documents a commit, unless the result is cached for this version of rustdoc.
    pub(super) fn document_commit(&self, commit: &str) -> Result<Docs, StepError> {
        let revision = format!("{commit}^{{commit}}");
        let hash = output(self.git().args(["rev-parse", "--verify", &revision]));
        let hash = hash.map_err(|error| {
            StepError::Check(format!(
                "{commit} must be in the Git history; a shallow clone needs `git fetch --unshallow` ({error})"
            ))
        })?;
        let version = output(Command::new("rustdoc").current_dir(self.root).arg("-V"))?;
        let version = version.split(' ').nth(1).unwrap_or_default();
        let directory = self.work.join(format!("{hash}-{version}"));
        if !directory.exists() {
            eprintln!("documenting {commit}");
            let source = self.work.join(format!("{hash}-source"));
            self.export(&hash, &source)?;
            self.document(&source, &directory)?;
            fs::remove_dir_all(&source).map_err(io_error(&source))?;
        }
        Docs::open(&directory)
    }

    fn export(&self, hash: &str, source: &Path) -> Result<(), StepError> {
        recreate_dir(source)?;
        let archive = source.join("source.tar");
        output(self.git().args(["archive", hash, "-o"]).arg(&archive))?;
        let mut tar = Command::new("tar");
        output(tar.arg("-xf").arg(&archive).arg("-C").arg(source))?;
        Ok(())
    }

    /// Documents the crates in `source/crates`. `directory` receives either all files or none.
    fn document(&self, source: &Path, directory: &Path) -> Result<(), StepError> {
        self.switch_to(source)?;
        let written = self.target().join("doc");
        recreate_dir(&written)?;
        let mut doc = self.cargo("doc", source);
        doc.args(["--no-deps", "--lib", "--all-features"])
            .args(UNOPTIMIZED)
            .args(self.skip_c_builds(source)?)
            // The JSON output is unstable.
            .env("RUSTC_BOOTSTRAP", "1")
            .env("RUSTDOCFLAGS", RUSTDOCFLAGS);
        let crates = source.join("crates");
        for entry in fs::read_dir(&crates).map_err(io_error(&crates))? {
            let path = entry.map_err(io_error(&crates))?.path();
            if path.join("Cargo.toml").is_file() {
                let name = path.file_name().unwrap_or_default().display();
                doc.arg(format!("--package=ottla-{name}"));
            }
        }
        output(&mut doc)?;
        fs::rename(&written, directory).map_err(io_error(directory))
    }

    fn skip_c_builds(&self, source: &Path) -> Result<Vec<String>, StepError> {
        let mut rustc = Command::new("rustc");
        let host = output(rustc.current_dir(self.root).arg("--print=host-tuple"))?;
        let manifest = format!("--manifest-path={}", source.join("Cargo.toml").display());
        let args = [&manifest, "--all-features", "--filter-platform", &host];
        let packages = steps::packages(self.root, &args)?;
        Ok(steps::skip_c_builds(&packages, &host))
    }

    /// Removes the workspace crates of another source tree from the target directory. Cargo identifies them by
    /// relative path and modification time, so it could take them for up to date.
    fn switch_to(&self, source: &Path) -> Result<(), StepError> {
        let marker = self.work.join("last-source");
        let name = source.as_os_str().as_encoded_bytes();
        if marker.exists() && fs::read(&marker).map_err(io_error(&marker))? == name {
            return Ok(());
        }
        if self.target().exists() {
            output(self.cargo("clean", source).arg("--workspace"))?;
        }
        fs::write(&marker, name).map_err(io_error(&marker))
    }

    fn target(&self) -> PathBuf {
        self.work.join("build")
    }

    /// Runs in the working tree whatever `source` is, so that both sides use the same toolchain.
    fn cargo(&self, subcommand: &str, source: &Path) -> Command {
        let mut cargo = cargo(self.root);
        cargo.args([subcommand, "--quiet", "--locked"]);
        cargo.arg("--manifest-path").arg(source.join("Cargo.toml"));
        cargo.arg("--target-dir").arg(self.target());
        cargo
    }

    fn git(&self) -> Command {
        let mut git = Command::new("git");
        git.current_dir(self.root);
        git
    }
}
