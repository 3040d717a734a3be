//! The two scripts that `--test` runs, and the division of its arguments between them.

use std::{path::Path, process::Command};

use super::package::Package;
use crate::steps::{self, StepError};

const SERVER_SCRIPT: &str = "interop/packages.py";
const TEST_BROKER_SCRIPT: &str = "interop/test_broker.py";

/// The names of the test broker's tests in `--only`, and the package that each installs.
const TEST_BROKER_NAMES: [(&str, Package); 4] = [
    ("python", Package::Python),
    ("command", Package::Python),
    ("node", Package::Node),
    ("jvm", Package::Jvm),
];

/// The arguments of each script that is to run.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Suites {
    server: Option<Vec<String>>,
    test_broker: Option<Vec<String>>,
}

pub(super) fn asks_for_help(args: &[String]) -> bool {
    args.iter().any(|arg| arg == "--help" || arg == "-h")
}

pub(super) fn print_help(root: &Path) -> Result<(), StepError> {
    steps::run(python(root, SERVER_SCRIPT).arg("--help"))?;
    steps::run(python(root, TEST_BROKER_SCRIPT).arg("--help"))
}

impl Suites {
    /// Selects the tests that `--only` names, or else those of all `packages`.
    pub(super) fn select(packages: &[Package], args: &[String]) -> Result<Self, StepError> {
        let (only, others) = split_only(args)?;
        let needs = |name: &str| {
            let entry = TEST_BROKER_NAMES.iter().find(|(it, _)| *it == name);
            entry.map_or(Package::Archive, |&(_, package)| package)
        };
        let is_built = |name: &&str| packages.contains(&needs(name));
        let all_of_server = only.is_none() && packages.iter().any(|it| !it.is_test_broker());
        let names: Vec<&str> = match only {
            Some(list) => list.split(',').collect(),
            None => TEST_BROKER_NAMES
                .iter()
                .map(|(name, _)| *name)
                .filter(is_built)
                .collect(),
        };
        let mut wanted = names.iter().copied().chain(all_of_server.then_some("deb"));
        if let Some(name) = wanted.find(|name| !is_built(name)) {
            let package = needs(name).name();
            return Err(StepError::Check(format!(
                "the test `{name}` is unknown, or needs `{package}` in --packages"
            )));
        }
        let (of_test_broker, of_server): (Vec<_>, Vec<_>) = names
            .iter()
            .copied()
            .partition(|name| needs(name).is_test_broker());
        let server =
            (all_of_server || !of_server.is_empty()).then(|| with_only(others.clone(), &of_server));
        // The other options are those of the server's script. If that does not run, the test broker's script judges them.
        let is_shared =
            |arg: &String| arg == "--keep" || (server.is_none() && arg != "--allow-skips");
        let shared = others.into_iter().filter(is_shared).collect();
        let test_broker = (!of_test_broker.is_empty()).then(|| with_only(shared, &of_test_broker));
        Ok(Self {
            server,
            test_broker,
        })
    }

    /// Runs both scripts, also if the first fails. `files` are the built files in `dist`.
    pub(super) fn run(
        self,
        root: &Path,
        dist: &Path,
        files: &[(Package, String)],
    ) -> Result<(), StepError> {
        let server = self.server.map_or(Ok(()), |args| {
            let mut script = python(root, SERVER_SCRIPT);
            for (package, name) in files.iter().filter(|(it, _)| !it.is_test_broker()) {
                script
                    .arg(format!("--{}", package.name()))
                    .arg(dist.join(name));
            }
            steps::run(script.args(args))
        });
        let test_broker = self.test_broker.map_or(Ok(()), |args| {
            steps::run(
                python(root, TEST_BROKER_SCRIPT)
                    .arg("--dist")
                    .arg(dist)
                    .args(args),
            )
        });
        match (server, test_broker) {
            (Err(first), Err(second)) => Err(StepError::Check(format!("{first}\n{second}"))),
            (server, test_broker) => server.and(test_broker),
        }
    }
}

/// The value of `--only`, and the other arguments.
fn split_only(args: &[String]) -> Result<(Option<&str>, Vec<String>), StepError> {
    let (mut only, mut others) = (None, Vec::new());
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        if arg == "--only" {
            only = Some(
                args.next()
                    .ok_or(StepError::Usage("--only NAMES"))?
                    .as_str(),
            );
        } else if let Some(list) = arg.strip_prefix("--only=") {
            only = Some(list);
        } else {
            others.push(arg.clone());
        }
    }
    Ok((only, others))
}

fn with_only(mut args: Vec<String>, names: &[&str]) -> Vec<String> {
    if !names.is_empty() {
        args.push(format!("--only={}", names.join(",")));
    }
    args
}

fn python(root: &Path, script: &str) -> Command {
    let mut python = Command::new("python3");
    python.arg(root.join(script));
    python
}

#[cfg(test)]
mod tests {
    use super::{Package::*, *};
    use crate::dist::tests::words;

    #[track_caller]
    fn check(packages: &[Package], args: &str, server: Option<&str>, test_broker: Option<&str>) {
        let expected = Suites {
            server: server.map(words),
            test_broker: test_broker.map(words),
        };
        assert_eq!(Suites::select(packages, &words(args)).unwrap(), expected);
    }

    #[test]
    fn every_built_package_is_tested_by_default() {
        check(
            &Package::ALL,
            "",
            Some(""),
            Some("--only=python,command,node,jvm"),
        );
        check(&[Archive], "--allow-skips", Some("--allow-skips"), None);
        check(
            &[Node],
            "--allow-skips --wrong",
            None,
            Some("--wrong --only=node"),
        );
    }

    #[test]
    fn each_script_gets_its_own_names_and_options() {
        check(
            &Package::ALL,
            "--only deb,helm",
            Some("--only=deb,helm"),
            None,
        );
        check(
            &Package::ALL,
            "--only=command",
            None,
            Some("--only=command"),
        );
        check(
            &Package::ALL,
            "--keep --only jvm,deb --install-root x",
            Some("--keep --install-root x --only=deb"),
            Some("--keep --only=jvm"),
        );
    }

    #[test]
    fn a_test_without_its_package_is_refused() {
        for (package, args) in [
            (Archive, "--only node"),
            (Python, "--only helm"),
            (Deb, ""),
            (Python, "--only"),
        ] {
            assert!(Suites::select(&[package], &words(args)).is_err(), "{args}");
        }
    }
}
