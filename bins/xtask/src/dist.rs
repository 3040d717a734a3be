//! `cargo xtask dist`: builds the archive and the Debian package in `target/dist`, with the scripts in `packaging/`.
#![expect(clippy::print_stderr, reason = "a development tool")]

mod notices;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::steps::{self, StepError, io_error, output};

const USAGE: &str = "cargo xtask dist [--binary PATH] [--no-deb] [--test [TEST OPTIONS]]";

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
pub fn run(root: &Path, args: &[String]) -> Result<(), StepError> {
    let options = parse(args)?;
    let dist = steps::target_dir(root).join("dist");
    let mut tests = Command::new("python3");
    tests.arg(root.join("interop/packages.py"));
    tests.args(options.test.unwrap_or_default());
    if tests.get_args().any(|arg| arg == "--help") {
        return steps::run(&mut tests);
    }
    let binary = match options.binary {
        Some(path) => PathBuf::from(path),
        None => {
            let build = ["build", "--locked", "--package=ottla", "--release"];
            steps::run(steps::callers_cargo(root).args(build))?;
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
    options.test.map_or(Ok(()), |_| steps::run(&mut tests))
}

fn parse(args: &[String]) -> Result<Options<'_>, StepError> {
    let mut options = Options::default();
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--binary" => options.binary = Some(args.next().ok_or(StepError::Usage(USAGE))?),
            "--no-deb" => options.no_deb = true,
            "--test" => {
                options.test = Some(args.as_slice());
                break;
            }
            _ => return Err(StepError::Usage(USAGE)),
        }
    }
    Ok(options)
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
            assert!(matches!(parse(&words(wrong)), Err(StepError::Usage(_))));
        }
    }
}
