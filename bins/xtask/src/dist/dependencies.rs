//! The third-party crates that the binary is built from.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::{Value, json};

use crate::steps::{self, StepError, cargo, output};

pub(super) struct Crate {
    pub(super) name: String,
    pub(super) version: String,
    pub(super) licence: String,
    /// The URL of the repository, or an empty string.
    pub(super) repository: String,
    /// The directory of the unpacked sources.
    pub(super) directory: PathBuf,
}

/// The crates that the binary has on any of the targets, sorted by name.
pub(super) fn collect(root: &Path, targets: &[&str]) -> Result<Vec<Crate>, StepError> {
    let each = |option| Vec::from_iter(targets.iter().flat_map(|&target| [option, target]));
    // Unlike the metadata, the tree has only the features that the binary enables.
    let tree = "tree --locked --package=ottla --edges=normal --prefix=none";
    let tree = output(cargo(root).args(tree.split(' ')).args(each("--target")))?;
    // The dependencies of macros are those for the host.
    let mut filters = each("--filter-platform");
    filters.push("--filter-platform=host-tuple");
    select(&tree, &steps::packages(root, &filters)?)
}

/// The third-party crates among `packages` that the output of `cargo tree` names.
pub(super) fn select(tree: &str, packages: &[Value]) -> Result<Vec<Crate>, StepError> {
    let used: BTreeSet<_> = tree.lines().filter_map(name_and_version).collect();
    let mut crates = Vec::new();
    for (name, version) in used {
        let is_it = |it: &&Value| it["name"] == name && it["version"] == version;
        let lacks =
            |what| StepError::Check(format!("cargo metadata: {name} {version} has no {what}"));
        let package = packages.iter().find(is_it).ok_or_else(|| lacks("entry"))?;
        if package["source"].is_null() {
            continue;
        }
        let field = |key| package[key].as_str().ok_or_else(|| lacks(key));
        crates.push(Crate {
            name: name.to_owned(),
            version: version.to_owned(),
            licence: field("license")?.to_owned(),
            repository: field("repository").unwrap_or_default().to_owned(),
            directory: Path::new(field("manifest_path")?).with_file_name(""),
        });
    }
    Ok(crates)
}

/// Parses a line of `cargo tree`, such as `bytes v1.12.0 (*)`.
fn name_and_version(line: &str) -> Option<(&str, &str)> {
    let mut words = line.split(' ');
    Some((words.next()?, words.next()?.strip_prefix('v')?))
}

/// The version of the compiler, and so of the standard library.
pub(super) fn rust_version(root: &Path) -> Result<String, StepError> {
    let line = output(Command::new("rustc").current_dir(root).arg("--version"))?;
    let version = line.split(' ').nth(1).map(str::to_owned);
    version.ok_or_else(|| StepError::Check(format!("rustc names no version: {line}")))
}

/// The bill of materials of a version of Ottla, in the CycloneDX format.
pub(super) fn bill_of_materials(version: &str, rust: &str, crates: &[Crate]) -> Value {
    let component = |it: &Crate| {
        // Older manifests separate alternatives with a slash, which SPDX does not allow.
        let licence = Vec::from_iter(it.licence.split('/').map(str::trim)).join(" OR ");
        json!({
            "type": "library",
            "name": it.name,
            "version": it.version,
            "purl": format!("pkg:cargo/{}@{}", it.name, it.version.replace('+', "%2B")),
            "licenses": [{"expression": licence}],
        })
    };
    let standard_library = json!({
        "type": "library",
        "name": "rust-std",
        "version": rust,
        "licenses": [{"expression": "MIT OR Apache-2.0"}],
    });
    json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": {"type": "application", "name": "ottla", "version": version}},
        "components": Vec::from_iter(crates.iter().map(component).chain([standard_library])),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bill_has_each_crate_once_in_standard_spelling() {
        let package = json!({"name": "z", "version": "2.0.0+c.1", "source": "registry", "license": "MIT / Zlib", "manifest_path": "z/Cargo.toml"});
        let crates = select("z v2.0.0+c.1\n\nz v2.0.0+c.1 (*)", &[package]).unwrap();
        let components = &bill_of_materials("1.0.0", "1.95.0", &crates)["components"];
        assert_eq!(components.as_array().unwrap().len(), 2);
        assert_eq!(components[1]["version"], "1.95.0");
        assert_eq!(components[0]["purl"], "pkg:cargo/z@2.0.0%2Bc.1");
        assert_eq!(components[0]["licenses"][0]["expression"], "MIT OR Zlib");
    }
}
