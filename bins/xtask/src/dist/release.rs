//! `cargo xtask release`: builds and tests the binary of each platform, and writes all files of a release.

use std::{
    collections::BTreeSet,
    env,
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use super::{
    binary::Binary,
    dependencies, elf, homebrew, notices,
    package::Package,
    pgo,
    toolchain::{Platform, Toolchain},
    write_checksums,
};
use crate::{
    compat::semver,
    steps::{self, StepError, io_error, output},
};

const USAGE: &str = "cargo xtask release [--rehearse | --no-pgo] [--platforms x86_64-linux,aarch64-linux,aarch64-macos]";

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The files of `packaging/monitoring` that a release has beside its packages.
const MONITORING: [&str; 4] = [
    "dashboard.json",
    "alerts.yml",
    "mirror-alerts.yml",
    "cruise-control-rules.yml",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Build {
    /// The `release` profile, with profile-guided optimization for the platform that can run the training.
    Trained,
    /// The `release` profile alone.
    Untrained,
    /// The `dev` profile.
    Rehearsal,
}

/// Makes a release in `target/releases`. Its directory appears only when it is complete.
///
/// # Errors
/// When an argument is unknown, the checkout has uncommitted changes, the release exists, or a step fails.
pub fn run(root: &Path, args: &[String]) -> Result<(), StepError> {
    let (build, platforms) = parse(args).ok_or(StepError::Usage(USAGE))?;
    let root = &root.canonicalize().map_err(io_error(root))?;
    let is_real = build != Build::Rehearsal;
    let commit = || is_real.then(|| clean_commit(root)).transpose();
    let first_commit = commit()?;
    let releases = steps::target_dir(root).join("releases");
    let name = if is_real { VERSION } else { "rehearsal" };
    let finished = releases.join(name);
    if is_real {
        check_variables(env::vars_os().filter(|it| !it.1.is_empty()).map(|it| it.0))?;
        check_absent(&finished)?;
        if env::var_os("DEBEMAIL").is_none() {
            eprintln!(
                "warning: DEBEMAIL is not set, so the Debian packages name no real maintainer"
            );
        }
        semver::check(root)?;
    }
    let toolchain = Toolchain::install(root, &platforms)?;

    fs::create_dir_all(&releases).map_err(io_error(&releases))?;
    let work =
        tempfile::TempDir::with_prefix_in("unfinished-", &releases).map_err(io_error(&releases))?;
    let files = work.path().join("files");
    fs::create_dir(&files).map_err(io_error(&files))?;
    let release = Release {
        root,
        toolchain,
        build,
        files: &files,
    };
    release.write(&platforms)?;
    if commit()? != first_commit {
        let reason = "another commit was checked out during the build";
        return Err(StepError::Check(reason.to_owned()));
    }

    if !is_real && finished.exists() {
        fs::rename(&finished, work.path().join("replaced")).map_err(io_error(&finished))?;
    }
    fs::rename(&files, &finished).map_err(io_error(&finished))?;
    eprintln!("{}", finished.display());
    work.close().map_err(io_error(&releases))
}

struct Release<'a> {
    root: &'a Path,
    toolchain: Toolchain,
    build: Build,
    /// The directory that receives the files.
    files: &'a Path,
}

impl Release<'_> {
    fn write(&self, platforms: &[Platform]) -> Result<(), StepError> {
        self.write_chart_and_monitoring()?;
        homebrew::write(self.root, VERSION, self.files)?;
        let targets = Vec::from_iter(platforms.iter().map(|it| it.target()));
        let crates = dependencies::collect(self.root, &targets)?;
        let notices = notices::write(self.root, &crates, self.files)?;
        let rust = dependencies::rust_version(self.root)?;
        let bill = dependencies::bill_of_materials(VERSION, &rust, &crates);
        let path = self.files.join(format!("ottla-{VERSION}.cdx.json"));
        fs::write(&path, format!("{bill:#}\n")).map_err(io_error(&path))?;

        for &platform in platforms {
            let binary = self.test(platform, self.compile(platform)?)?;
            for package in Package::ALL {
                if Platform::LINUX.contains(&platform) || package.is_test_broker() {
                    let names = package.build(self.root, &binary, &notices, self.files)?;
                    eprintln!("Packed {}", names.join(", "));
                }
            }
        }
        let names = fs::read_dir(self.files)
            .and_then(|entries| entries.map(|it| Ok(it?.file_name())).collect());
        let names: BTreeSet<_> = names.map_err(io_error(self.files))?;
        write_checksums(self.files, names).map(drop)
    }

    fn write_chart_and_monitoring(&self) -> Result<(), StepError> {
        let packaging = self.root.join("packaging");
        for name in MONITORING {
            let source = packaging.join("monitoring").join(name);
            fs::copy(&source, self.files.join(name)).map_err(io_error(&source))?;
        }
        let mut helm = self.toolchain.helm();
        helm.arg("package").arg(packaging.join("helm/ottla"));
        helm.args(["--version", VERSION, "--app-version", VERSION]);
        output(helm.arg("--destination").arg(self.files)).map(drop)
    }

    /// Builds a platform's binary in `target/cross`, and returns its path.
    fn compile(&self, platform: Platform) -> Result<PathBuf, StepError> {
        let directory = steps::target_dir(self.root).join("cross");
        let variables = self.toolchain.variables(platform);
        let (option, folder) = match self.build {
            Build::Trained if platform == Platform::HOST => {
                return pgo::build(self.root, &directory, &variables);
            }
            Build::Trained | Build::Untrained => ("--release", "release"),
            Build::Rehearsal => ("--config=profile.dev.package.ottla.strip=true", "debug"),
        };
        let mut cargo = steps::callers_cargo(self.root);
        cargo.args(["build", "--locked", "--package=ottla", option]);
        cargo.args(["--target", platform.target(), "--target-dir"]);
        steps::run(cargo.arg(&directory).envs(variables))?;
        Ok(directory.join(platform.target()).join(folder).join("ottla"))
    }

    /// Tests a binary, if this machine can run it.
    fn test(&self, platform: Platform, path: PathBuf) -> Result<Binary, StepError> {
        if !Platform::LINUX.contains(&platform) {
            eprintln!("{} is linked, but has not run", path.display());
            return Ok(Binary {
                path,
                version: VERSION.to_owned(),
                runner: String::new(),
            });
        }
        elf::check(&path)?;
        let binary = Binary::inspect(&path, &self.toolchain.runner(platform)?)?;
        steps::run(&mut binary.passed_to(&self.toolchain.script("recovery.py")))?;
        Ok(binary)
    }
}

/// Refuses environment variables that would change the binaries without a trace in the commit.
fn check_variables(names: impl IntoIterator<Item = OsString>) -> Result<(), StepError> {
    for name in names {
        let name = name.to_string_lossy();
        let is_flags = name
            .split('_')
            .any(|word| matches!(word, "RUSTFLAGS" | "CFLAGS"));
        if is_flags || name == "OTTLA_COMMIT" || name.starts_with("CARGO_PROFILE_RELEASE_") {
            return Err(StepError::Check(format!(
                "{name} would change the released binaries. Unset it."
            )));
        }
    }
    Ok(())
}

/// Refuses to replace a release, which may have been signed or published.
fn check_absent(release: &Path) -> Result<(), StepError> {
    match release.try_exists().map_err(io_error(release))? {
        true => Err(StepError::Check(format!(
            "{} exists. Raise the version, or move that directory away.",
            release.display()
        ))),
        false => Ok(()),
    }
}

/// The commit of a checkout without changes. The binary names this commit, so it must be built from nothing else.
fn clean_commit(root: &Path) -> Result<String, StepError> {
    let git = |args: &str| output(Command::new("git").current_dir(root).args(args.split(' ')));
    // Packages copy whole directories, including the files that Git ignores.
    let ignored = git(
        "ls-files --others --ignored --exclude-standard -- config docs packaging :!*/__pycache__/*",
    )?;
    if !ignored.is_empty() {
        return Err(StepError::Check(format!(
            "these ignored files could get into the packages. Move them away:\n{ignored}"
        )));
    }
    let changes = git("status --porcelain --untracked-files=normal")?;
    if !changes.is_empty() {
        return Err(StepError::Check(format!(
            "a release is made from a commit. Commit these changes, or use --rehearse:\n{changes}"
        )));
    }
    git("rev-parse HEAD")
}

fn parse(args: &[String]) -> Option<(Build, Vec<Platform>)> {
    let (mut build, mut platforms) = (Build::Trained, None);
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--rehearse" if build == Build::Trained => build = Build::Rehearsal,
            "--no-pgo" if build == Build::Trained => build = Build::Untrained,
            "--platforms" if platforms.is_none() => {
                let named = args.next()?.split(',').map(Platform::named);
                platforms = Some(named.collect::<Option<BTreeSet<_>>>()?);
            }
            _ => return None,
        }
    }
    let platforms = platforms.unwrap_or_else(|| Platform::LINUX.into());
    Some((build, Vec::from_iter(platforms)))
}

#[cfg(test)]
mod tests {
    use super::{super::tests::words, Platform::*, *};

    #[test]
    fn macos_is_built_only_on_request() {
        assert_eq!(parse(&[]), Some((Build::Trained, vec![X86Linux, ArmLinux])));
        let args = words("--rehearse --platforms aarch64-macos,aarch64-macos");
        assert_eq!(parse(&args), Some((Build::Rehearsal, vec![ArmMacos])));
    }

    #[test]
    fn wrong_arguments_are_refused() {
        for wrong in [
            "--platforms",
            "--platforms x86_64-linux,windows",
            "--platforms x86_64-linux --platforms aarch64-linux",
            "--rehearse --no-pgo",
            "0.2.0",
        ] {
            assert_eq!(parse(&words(wrong)), None, "{wrong}");
        }
    }

    #[test]
    fn uncommitted_changes_are_refused_by_name() {
        let root = tempfile::tempdir().unwrap();
        output(
            Command::new("git")
                .args(["init", "--quiet"])
                .arg(root.path()),
        )
        .unwrap();
        fs::write(root.path().join("draft.md"), "").unwrap();
        let error = run(root.path(), &[]).unwrap_err().to_string();
        assert!(error.contains("draft.md"), "{error}");

        fs::write(root.path().join(".gitignore"), "*").unwrap();
        fs::create_dir(root.path().join("packaging")).unwrap();
        fs::write(root.path().join("packaging/secret.yaml"), "").unwrap();
        let error = run(root.path(), &[]).unwrap_err().to_string();
        assert!(error.contains("packaging/secret.yaml"), "{error}");
    }

    #[test]
    fn a_finished_release_is_not_replaced() {
        let releases = tempfile::tempdir().unwrap();
        assert!(check_absent(&releases.path().join(VERSION)).is_ok());
        assert!(check_absent(releases.path()).is_err());
    }

    #[test]
    fn variables_that_change_the_binaries_are_refused() {
        assert!(check_variables(["PATH".into(), "CARGO_BUILD_JOBS".into()]).is_ok());
        for name in [
            "RUSTFLAGS",
            "CARGO_ENCODED_RUSTFLAGS",
            "CFLAGS_aarch64",
            "OTTLA_COMMIT",
            "CARGO_PROFILE_RELEASE_LTO",
        ] {
            let error = check_variables([name.into()]).unwrap_err();
            assert!(error.to_string().contains(name), "{error}");
        }
    }
}
