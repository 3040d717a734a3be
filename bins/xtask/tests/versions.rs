//! Checks that the workspace's version suits the programs that use released crates, and that the chart has it.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{fs, path::Path, process::Command};

use serde_json::Value;

fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}

/// Runs Cargo without the network. The result has its standard output or its error message.
fn cargo(directory: &Path, args: &[&str]) -> Result<Vec<u8>, String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .current_dir(root())
        .args(args)
        .args(["--offline", "--manifest-path"]);
    let output = cargo.arg(directory.join("Cargo.toml")).output().unwrap();
    if output.status.success() {
        Ok(output.stdout)
    } else {
        Err(String::from_utf8(output.stderr).unwrap())
    }
}

/// Resolves a program that asks for every published crate with this version requirement.
fn resolve(requirement: &str) -> Result<(), String> {
    let metadata = cargo(root(), &["metadata", "--format-version=1", "--no-deps"]).unwrap();
    let metadata: Value = serde_json::from_slice(&metadata).unwrap();
    let mut manifest =
        "[workspace]\n[package]\nname = 'program'\nedition = '2024'\n[dependencies]\n".to_owned();
    let packages = metadata["packages"].as_array().unwrap();
    for package in packages.iter().filter(|it| it["publish"].is_null()) {
        let path = package["manifest_path"].as_str().unwrap();
        let path = Value::from(path.trim_end_matches("Cargo.toml"));
        let name = &package["name"];
        manifest += &format!("{name} = {{ path = {path}, version = '{requirement}' }}\n");
    }
    let project = tempfile::tempdir().unwrap();
    let project = project.path();
    fs::create_dir(project.join("src")).unwrap();
    fs::write(project.join("src/main.rs"), "fn main() {}").unwrap();
    fs::write(project.join("Cargo.toml"), manifest).unwrap();
    // The lock file keeps the versions of third-party crates.
    fs::copy(root().join("Cargo.lock"), project.join("Cargo.lock")).unwrap();
    cargo(project, &["update", "--workspace"]).map(drop)
}

#[test]
fn programs_that_ask_for_this_minor_version_resolve() {
    for requirement in ["0.2.0", "0.2"] {
        assert_eq!(resolve(requirement), Ok(()), "{requirement}");
    }
    let error = resolve("0.0.9").unwrap_err();
    assert!(error.contains("^0.0.9"), "{error}");
}

#[test]
fn the_chart_has_the_version_of_the_workspace() {
    let chart = fs::read_to_string(root().join("packaging/helm/ottla/Chart.yaml")).unwrap();
    for key in ["version: ", "appVersion: "] {
        let value = chart.lines().find_map(|it| it.strip_prefix(key)).unwrap();
        assert_eq!(value.trim_matches('"'), env!("CARGO_PKG_VERSION"), "{key}");
    }
}
