//! Small workspaces for tests that need real rustdoc JSON.

use std::{fs, path::Path};

use super::rustdoc::{Builder, Docs};
use crate::steps::{cargo, output};

/// Writes and documents a workspace. Each crate has a name and a source, and depends on all crates before it.
/// Each has the feature `tls`, which is a default feature if the source contains `// default`.
pub(super) fn document(root: &Path, crates: &[(&str, &str)]) -> Docs {
    let manifest = "[workspace]\nresolver = '3'\nmembers = ['crates/*']\n";
    fs::write(root.join("Cargo.toml"), manifest).unwrap();
    let mut dependencies = String::new();
    for (name, source) in crates {
        let directory = root.join("crates").join(name);
        fs::create_dir_all(directory.join("src")).unwrap();
        let default = if source.contains("// default") {
            "default = ['tls']"
        } else {
            ""
        };
        let manifest = format!(
            "[package]\nname = 'ottla-{name}'\nedition = '2024'\n[features]\ntls = []\n{default}\n[dependencies]\n{dependencies}"
        );
        fs::write(directory.join("Cargo.toml"), manifest).unwrap();
        fs::write(directory.join("src/lib.rs"), source).unwrap();
        dependencies += &format!("ottla-{name}.path = '../{name}'\n");
    }
    output(cargo(root).args(["generate-lockfile", "--quiet", "--offline"])).unwrap();
    let target = root.join("target");
    Builder::new(root, &target).document_working_tree().unwrap()
}
