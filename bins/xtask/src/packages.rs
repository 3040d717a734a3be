//! `cargo xtask packages`: checks that the crates work outside this checkout. Publishes nothing.
//!
//! Packages every crate, and builds and runs the examples in a separate project: first against the packaged crates,
//! then against the last commit through a git URL. All of it happens in a new temporary directory, because Cargo
//! would reuse its build of an earlier package with the same version. The programs of the core crates also run
//! with only the dependencies that their READMEs name.
#![expect(clippy::print_stderr, reason = "a development tool")]

mod includes;
pub(crate) mod standalone;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use self::standalone::Projects;
use crate::steps::{self, StepError, io_error};

const USAGE: &str = "cargo xtask packages [--no-verify | --contents-only | --core-only]";

/// The version of all packages.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The example that needs arguments, and is checked by its test. The others check their own results.
const PROXY: &str = "logging_proxy";

/// The examples, by package.
const EXAMPLES: [(&str, &str); 6] = [
    ("ottla-storage", "event_log"),
    ("ottla-protocol", PROXY),
    ("ottla-raft", "three_nodes"),
    ("ottla-replication", "failover"),
    ("ottla-groups", "rebalance"),
    ("ottla-broker", "integration_test"),
];

/// The Ottla crates that the examples use, apart from their own packages.
const OTHER_CRATES: [&str; 1] = ["ottla-client"];

/// The other dependencies of the examples.
const LIBRARIES: &str = r#"tokio = { version = "1", features = ["macros", "rt-multi-thread"] }
"#;

/// Runs the check. `--no-verify` does not build each package on its own; `--contents-only` builds nothing.
/// `--core-only` packages nothing, and runs the programs of the core crates against the checkout.
///
/// # Errors
/// When a step fails.
pub fn run(root: &Path, args: &[String]) -> Result<(), StepError> {
    let root = root.canonicalize().map_err(io_error(root))?;
    let (verify, run_examples) = match args {
        [] => (true, true),
        [option] if option == "--no-verify" => (false, true),
        [option] if option == "--contents-only" => (false, false),
        [option] if option == "--core-only" => return core_against_checkout(&root),
        _ => return Err(StepError::Usage(USAGE)),
    };
    let work = tempfile::tempdir().map_err(io_error(&std::env::temp_dir()))?;
    let check = Check {
        root: &root,
        work: work.path(),
    };
    let names = check.package(verify)?;
    let mut missing = Vec::new();
    for name in &names {
        let files = check.unpack(name)?;
        missing.extend(files.iter().map(|file| format!("{name} lacks {file}")));
    }
    if !missing.is_empty() {
        missing.push("A symbolic link brings a file into a package.".to_owned());
        return Err(StepError::Check(missing.join("\n")));
    }
    eprintln!("{} packages are complete", names.len());
    if run_examples {
        check.examples_against_packages(&names)?;
        check.examples_against_git()?;
    }
    Ok(())
}

/// Keeps its build for the next run, since Cargo notices changes in a checkout.
fn core_against_checkout(root: &Path) -> Result<(), StepError> {
    let projects = Projects {
        root,
        target: &steps::target_dir(root).join("standalone"),
        patches: "",
    };
    projects.check(|name| root.join("crates").join(name))
}

struct Check<'a> {
    root: &'a Path,
    work: &'a Path,
}

impl Check<'_> {
    /// Cargo with one target directory for all steps, so that third-party crates are reused.
    fn cargo(&self, directory: &Path) -> Command {
        let mut cargo = steps::cargo(directory);
        cargo.env("CARGO_TARGET_DIR", self.work.join("target"));
        cargo
    }

    /// Packages all crates that could be published, and returns their names.
    fn package(&self, verify: bool) -> Result<Vec<String>, StepError> {
        eprintln!("packaging the workspace");
        let mut cargo = self.cargo(self.root);
        cargo.args(["package", "--workspace", "--locked", "--allow-dirty"]);
        // Cargo would warn about each excluded test, and about the lack of a repository URL.
        cargo
            .arg("--quiet")
            .args((!verify).then_some("--no-verify"));
        let mut names = Vec::new();
        for package in steps::packages(self.root, &["--no-deps"])? {
            let name = package["name"].as_str().unwrap_or_default();
            if package["publish"].is_null() {
                names.push(name.to_owned());
            } else {
                cargo.args(["--exclude", name]);
            }
        }
        steps::run(&mut cargo)?;
        Ok(names)
    }

    fn unpacked(&self, name: &str) -> PathBuf {
        self.work.join(format!("{name}-{VERSION}"))
    }

    /// Unpacks a package, and returns the files that it needs but does not contain.
    fn unpack(&self, name: &str) -> Result<Vec<String>, StepError> {
        let archive = format!("target/package/{name}-{VERSION}.crate");
        steps::run(
            Command::new("tar")
                .current_dir(self.work)
                .args(["-xzf", &archive]),
        )?;
        let directory = self.unpacked(name);
        let mut missing = includes::missing(&directory)?;
        let required = ["README.md", "LICENSE"].into_iter();
        missing.extend(
            required
                .filter(|file| !directory.join(file).is_file())
                .map(str::to_owned),
        );
        Ok(missing)
    }

    fn examples_against_packages(&self, names: &[String]) -> Result<(), StepError> {
        let patches = names.iter().filter(|name| name.starts_with("ottla-"));
        let patches = patches.map(|name| {
            format!(
                "{name} = {{ path = {} }}\n",
                toml_path(&self.unpacked(name))
            )
        });
        let patches = format!("[patch.crates-io]\n{}", patches.collect::<String>());
        let projects = Projects {
            root: self.root,
            target: &self.work.join("target"),
            patches: &patches,
        };
        projects.check(|name| self.unpacked(&format!("ottla-{name}")))?;
        self.examples("against-packages", &format!("\"={VERSION}\""), &patches)
    }

    fn examples_against_git(&self) -> Result<(), StepError> {
        let commit = steps::output(
            Command::new("git")
                .current_dir(self.root)
                .args(["rev-parse", "HEAD"]),
        )?;
        // A JSON string is a valid TOML string.
        let url = serde_json::Value::from(format!("file://{}", self.root.display()));
        self.examples(
            "against-git",
            &format!("{{ git = {url}, rev = \"{commit}\" }}"),
            "",
        )
    }

    /// Creates a project whose Ottla crates come from `source`, and runs the packaged examples in it.
    fn examples(&self, name: &str, source: &str, patches: &str) -> Result<(), StepError> {
        eprintln!("running the examples in the project {name}");
        let project = self.work.join(name);
        let programs = project.join("src/bin");
        fs::create_dir_all(&programs).map_err(io_error(&programs))?;
        for (package, example) in EXAMPLES {
            let file = format!("{example}.rs");
            copy(
                &self.unpacked(package).join("examples").join(&file),
                &programs.join(&file),
            )?;
        }
        // Keeps the versions of third-party crates.
        copy(&self.root.join("Cargo.lock"), &project.join("Cargo.lock"))?;
        let crates = EXAMPLES
            .iter()
            .map(|(package, _)| package)
            .chain(&OTHER_CRATES);
        let crates: String = crates.map(|name| format!("{name} = {source}\n")).collect();
        let manifest = manifest(
            name,
            &format!("[dependencies]\n{crates}{LIBRARIES}"),
            patches,
        );
        let path = project.join("Cargo.toml");
        fs::write(&path, manifest).map_err(io_error(&path))?;
        steps::run(self.cargo(&project).arg("build"))?;
        for (_, example) in EXAMPLES {
            let action = if example == PROXY { "test" } else { "run" };
            steps::run(
                self.cargo(&project)
                    .args([action, "--quiet", "--bin", example]),
            )?;
        }
        Ok(())
    }
}

fn copy(from: &Path, to: &Path) -> Result<(), StepError> {
    fs::copy(from, to).map(drop).map_err(io_error(from))
}

/// A path as a TOML string, for which JSON's quoting is valid.
pub(crate) fn toml_path(path: &Path) -> String {
    serde_json::Value::from(path.to_string_lossy()).to_string()
}

/// The manifest of a project that belongs to no other workspace.
pub(crate) fn manifest(name: &str, dependencies: &str, patches: &str) -> String {
    format!(
        "[package]\nname = \"{name}\"\nedition = \"2024\"\n\n[workspace]\n\n{dependencies}\n{patches}"
    )
}
