//! `cargo xtask dist`: builds the archive and the Debian package in `target/dist`, with the scripts in `packaging/`.
#![expect(clippy::print_stderr, reason = "a development tool")]

mod notices;

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::{Command, ExitStatus, Stdio},
};

/// Why the packages could not be built, or have failed their tests.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DistError {
    /// The command line is invalid.
    #[error("usage: cargo xtask dist [--binary PATH] [--no-deb] [--test [TEST OPTIONS]]")]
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
    /// The output of Cargo does not have the expected format.
    #[error("unexpected output of cargo: {0}")]
    Format(String),
}

#[derive(Debug, Default, PartialEq, Eq)]
struct Options<'a> {
    /// The binary to package, instead of building one.
    binary: Option<&'a str>,
    no_deb: bool,
    /// The arguments after `--test`, which belong to `interop/packages.py`.
    test: Option<&'a [String]>,
}

/// Builds the packages, and tests them if the arguments ask for it.
///
/// # Errors
/// When an argument is unknown, or a step fails.
pub fn run(root: &Path, args: &[String]) -> Result<(), DistError> {
    let options = parse(args)?;
    let target = env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    let dist = root.join(target).join("dist");
    let mut tests = Command::new("python3");
    tests.arg(root.join("interop/packages.py"));
    tests.args(options.test.unwrap_or_default());
    if tests.get_args().any(|arg| arg == "--help") {
        return execute(&mut tests);
    }
    let binary = match options.binary {
        Some(path) => PathBuf::from(path),
        None => {
            let build = ["build", "--locked", "--package=ottla", "--release"];
            execute(cargo(root).args(build))?;
            dist.with_file_name("release").join("ottla")
        }
    };
    let binary = binary.canonicalize().map_err(io_error(&binary))?;
    fs::create_dir_all(&dist).map_err(io_error(&dist))?;
    let dist = dist.canonicalize().map_err(io_error(&dist))?;
    let notices = dist.join("THIRD-PARTY-NOTICES");
    fs::write(&notices, notices::collect(root)?).map_err(io_error(&notices))?;

    let mut scripts = vec![("--archive", "packaging/archive/build.sh")];
    if !options.no_deb {
        scripts.push(("--deb", "packaging/debian/build.sh"));
    }
    let mut sums = Command::new("sha256sum");
    for (option, script) in scripts {
        let name = output(Command::new(root.join(script)).args([&binary, &notices, &dist]))?;
        let package = dist.join(&name);
        eprintln!("{}", package.display());
        tests.arg(option).arg(package);
        sums.arg(name);
    }
    let checksums = dist.join("SHA256SUMS");
    fs::write(&checksums, output(sums.current_dir(&dist))? + "\n").map_err(io_error(&checksums))?;
    eprintln!("{}", checksums.display());
    options.test.map_or(Ok(()), |_| execute(&mut tests))
}

fn parse(args: &[String]) -> Result<Options<'_>, DistError> {
    let mut options = Options::default();
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--binary" => options.binary = Some(args.next().ok_or(DistError::Usage)?),
            "--no-deb" => options.no_deb = true,
            "--test" => {
                options.test = Some(args.as_slice());
                break;
            }
            _ => return Err(DistError::Usage),
        }
    }
    Ok(options)
}

fn cargo(root: &Path) -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.current_dir(root);
    cargo
}

/// Runs a command that must succeed.
fn execute(command: &mut Command) -> Result<(), DistError> {
    output(command.stdout(Stdio::inherit())).map(drop)
}

/// Runs a command that must succeed, and returns its standard output.
fn output(command: &mut Command) -> Result<String, DistError> {
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(io_error(Path::new(command.get_program())))?;
    if output.status.success() {
        Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    } else {
        Err(DistError::Command {
            command: format!("{command:?}"),
            status: output.status,
        })
    }
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> DistError {
    move |source| DistError::Io {
        path: path.to_owned(),
        source,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn arguments_after_test_belong_to_the_tests() {
        let args = words("--binary a --test --only helm");
        let expected = Options {
            binary: Some("a"),
            no_deb: false,
            test: Some(&args[3..]),
        };
        assert_eq!(parse(&args).unwrap(), expected);
        for wrong in ["--binary", "--only helm"] {
            assert!(matches!(parse(&words(wrong)), Err(DistError::Usage)));
        }
    }
}
