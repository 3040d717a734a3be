//! Builds and loads the rustdoc JSON of a commit or of the working tree.

use std::{
    cell::OnceCell,
    collections::BTreeMap,
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;

use super::{UNOPTIMIZED, invalid_json, paths::text, recreate_dir};
use crate::steps::{self, StepError, callers_cargo, cargo, io_error, output};

/// The flags for the JSON that cargo-semver-checks needs. `api_check` reveals the released items that the HTML pages omit.
const JSON_FLAGS: &str =
    "-Z unstable-options --output-format=json --document-hidden-items --cfg=api_check";

/// Allows the unstable JSON output. If Cargo had this variable, it would compile the dependencies again.
const RUSTDOC: &str = "#!/bin/sh\nRUSTC_BOOTSTRAP=1 exec rustdoc \"$@\"\n";

/// The file with the Cargo features of each crate, beside the rustdoc JSON.
const FEATURES: &str = "features.json";

/// The rustdoc JSON and the Cargo features of the crates in `crates/`, by crate name.
pub(super) struct Docs {
    crates: BTreeMap<String, (PathBuf, OnceCell<Value>)>,
    features: Value,
}

impl Docs {
    fn open(directory: &Path) -> Result<Self, StepError> {
        let features = read_json(&directory.join(FEATURES))?;
        let names = features.as_object().into_iter().flat_map(|it| it.keys());
        let file = |name: &str| (directory.join(format!("{name}.json")), OnceCell::new());
        let crates = BTreeMap::from_iter(names.map(|name| (name.clone(), file(name))));
        if crates.is_empty() {
            let problem = format!("no crates in {}", directory.display());
            return Err(invalid_json(problem));
        }
        Ok(Self { crates, features })
    }

    /// The table `[features]` of a crate's manifest.
    pub(super) fn features(&self, name: &str) -> &Value {
        &self.features[name]
    }

    pub(super) fn crates(&self) -> impl Iterator<Item = &str> {
        self.crates.keys().map(String::as_str)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.crates.contains_key(name)
    }

    /// The JSON of a crate, parsed on first use.
    pub(super) fn get(&self, name: &str) -> Result<&Value, StepError> {
        let missing = || invalid_json(format!("no file for {name}"));
        let (path, parsed) = self.crates.get(name).ok_or_else(missing)?;
        if let Some(json) = parsed.get() {
            return Ok(json);
        }
        let json = read_json(path)?;
        Ok(parsed.get_or_init(|| json))
    }
}

fn read_json(path: &Path) -> Result<Value, StepError> {
    let text = fs::read_to_string(path).map_err(io_error(path))?;
    text.parse()
        .map_err(|error| invalid_json(format!("{}: {error}", path.display())))
}

/// Runs rustdoc.
pub(super) struct Builder<'a> {
    root: &'a Path,
    target: &'a Path,
}

impl<'a> Builder<'a> {
    /// A builder for the workspace `root` with the target directory `target`.
    pub(super) fn new(root: &'a Path, target: &'a Path) -> Self {
        Self { root, target }
    }

    /// The directory for the files of the check.
    pub(super) fn work(&self) -> PathBuf {
        self.target.join("compat")
    }

    /// Documents the working tree, and fails on a warning. It shares the compiled dependencies with clippy.
    pub(super) fn document_working_tree(&self) -> Result<Docs, StepError> {
        eprintln!("documenting the working tree");
        let mut cargo = callers_cargo(self.root);
        cargo.env("RUSTDOCFLAGS", format!("{JSON_FLAGS} -D warnings"));
        let directory = self.work().join("current");
        self.document(cargo, self.root, self.target, &directory)?;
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
        let directory = self.work().join(format!("{hash}-{version}"));
        if !directory.join(FEATURES).exists() {
            eprintln!("documenting {commit}");
            let source = self.work().join(format!("{hash}-source"));
            self.export(&hash, &source)?;
            // Cargo runs in the working tree, so that both sides use the same toolchain.
            let mut cargo = cargo(self.root);
            cargo.args(UNOPTIMIZED).args(self.skip_c_builds(&source)?);
            cargo.env("RUSTDOCFLAGS", format!("{JSON_FLAGS} --cap-lints=allow"));
            self.document(cargo, &source, &source.join("target"), &directory)?;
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

    /// Documents the workspace `source`, and moves the results for `source/crates` to `directory`. [`FEATURES`] is written last.
    fn document(
        &self,
        mut cargo: Command,
        source: &Path,
        target: &Path,
        directory: &Path,
    ) -> Result<(), StepError> {
        recreate_dir(directory)?;
        let rustdoc = directory.join("rustdoc");
        fs::write(&rustdoc, RUSTDOC).map_err(io_error(&rustdoc))?;
        fs::set_permissions(&rustdoc, fs::Permissions::from_mode(0o755))
            .map_err(io_error(&rustdoc))?;
        // Cargo skips a crate whose HTML pages exist.
        recreate_dir(&target.join("doc"))?;
        let manifest = format!("--manifest-path={}", source.join("Cargo.toml").display());
        cargo.args([
            "doc",
            "--quiet",
            "--locked",
            "--workspace",
            "--no-deps",
            &manifest,
        ]);
        cargo.args(["--all-features", "--document-private-items"]);
        output(
            cargo
                .arg("--target-dir")
                .arg(target)
                .env("RUSTDOC", &rustdoc),
        )?;

        let mut features = serde_json::Map::new();
        for package in steps::packages(self.root, &[&manifest, "--no-deps"])? {
            let parent = Path::new(text(&package["manifest_path"]))
                .ancestors()
                .nth(2);
            if parent.is_some_and(|it| it.ends_with("crates")) {
                let name = text(&package["name"]).replace('-', "_");
                let written = target.join(format!("doc/{name}.json"));
                fs::rename(&written, directory.join(format!("{name}.json")))
                    .map_err(io_error(&written))?;
                features.insert(name, package["features"].clone());
            }
        }
        let path = directory.join(FEATURES);
        fs::write(&path, Value::Object(features).to_string()).map_err(io_error(&path))
    }

    fn skip_c_builds(&self, source: &Path) -> Result<Vec<String>, StepError> {
        let host = steps::host(self.root)?;
        let manifest = format!("--manifest-path={}", source.join("Cargo.toml").display());
        let args = [&manifest, "--all-features", "--filter-platform", &host];
        let packages = steps::packages(self.root, &args)?;
        Ok(steps::skip_c_builds(&packages, &host))
    }

    fn git(&self) -> Command {
        let mut git = Command::new("git");
        git.current_dir(self.root);
        git
    }
}
