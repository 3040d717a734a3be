//! The licences and notices of the third-party crates in the binary.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use super::dependencies::Crate;
use crate::steps::{StepError, io_error};

const HEADER: &str = "\
Ottla contains the Rust standard library (MIT OR Apache-2.0), and is built from the crates below.
Their licence texts and notices follow the list.
";

/// The beginnings of the names of files with a licence or a notice.
const NAMES: [&str; 6] = [
    "COPYING",
    "COPYRIGHT",
    "LICENCE",
    "LICENSE",
    "NOTICE",
    "UNLICENSE",
];

/// How many levels of a crate's subdirectories are searched. Bundled C libraries have their own licence files.
const DEPTH: usize = 3;

/// The licence files that are only in a crate's repository, in a directory per crate.
const UNSHIPPED: &str = "packaging/licences";

/// Writes `THIRD-PARTY-NOTICES` into a directory, and returns its path.
pub(super) fn write(root: &Path, crates: &[Crate], directory: &Path) -> Result<PathBuf, StepError> {
    let path = directory.join("THIRD-PARTY-NOTICES");
    fs::write(&path, render(root, crates)?).map_err(io_error(&path))?;
    Ok(path)
}

fn render(root: &Path, crates: &[Crate]) -> Result<String, StepError> {
    let mut list = String::new();
    // Many crates have the same text.
    let mut texts: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for it in crates {
        let Crate {
            name,
            version,
            licence,
            repository,
            ..
        } = it;
        list += format!("{name} {version} ({licence}) {repository}").trim_end();
        list.push('\n');
        for path in files_for(root, it, crates)? {
            let bytes = fs::read(&path).map_err(io_error(&path))?;
            let text = String::from_utf8_lossy(&bytes).replace("\r\n", "\n");
            let owners = texts.entry(text.trim_end().to_owned()).or_default();
            owners.insert(format!("{name} {version}"));
        }
    }
    let rule = "=".repeat(100);
    let mut sections = Vec::from_iter(texts.into_iter().map(|(text, owners)| {
        let owners = Vec::from_iter(owners).join("\n");
        format!("\n{rule}\n{owners}\n{rule}\n\n{text}\n")
    }));
    sections.sort();
    Ok(format!("{HEADER}\n{list}{}", sections.concat()))
}

/// The crate's own licence files, or else our copies, or else those of a crate with the same repository and licence.
fn files_for(root: &Path, wanted: &Crate, all: &[Crate]) -> Result<Vec<PathBuf>, StepError> {
    let copies = root.join(UNSHIPPED).join(&wanted.name);
    // Older manifests write `MIT/Apache-2.0`.
    let licence = |it: &Crate| it.licence.replace('/', " OR ");
    let siblings = all.iter().filter(|it| {
        !it.repository.is_empty()
            && it.repository == wanted.repository
            && licence(it) == licence(wanted)
    });
    let mut places = vec![(&wanted.directory, DEPTH)];
    places.extend(copies.is_dir().then_some((&copies, 0)));
    places.extend(siblings.map(|it| (&it.directory, 0)));
    for (directory, depth) in places {
        let files = licence_files(directory, depth)?;
        if !files.is_empty() {
            return Ok(files);
        }
    }
    Err(StepError::Check(format!(
        "{0} {1} ships no licence text. Copy it from the crate's repository to {UNSHIPPED}/{0}/LICENSE.",
        wanted.name, wanted.version
    )))
}

fn licence_files(directory: &Path, depth: usize) -> Result<Vec<PathBuf>, StepError> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).map_err(io_error(directory))? {
        let entry = entry.map_err(io_error(directory))?;
        let name = entry.file_name().to_string_lossy().to_uppercase();
        let is_named = NAMES.iter().any(|it| name.starts_with(it)) && !name.ends_with(".RS");
        let path = entry.path();
        if path.is_dir() {
            if depth > 0 {
                files.extend(licence_files(&path, depth - 1)?);
            }
        } else if is_named || directory.ends_with("LICENSES") {
            files.push(path);
        }
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{super::dependencies::select, *};

    #[test]
    fn used_crates_are_listed_and_equal_texts_appear_once() {
        let home = tempfile::TempDir::new().unwrap();
        let package = |name: &str, file: &str, text: &str| {
            let path = home.path().join(name).join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
            let manifest = home.path().join(name).join("Cargo.toml");
            json!({"name": name, "version": "1.0.0", "source": "registry", "license": "MIT", "manifest_path": manifest})
        };
        let packages = [
            json!({"name": "ottla", "version": "0.1.0", "source": null}),
            package("a", "LICENSE-MIT", "shared text\n"),
            package("b", "bundled/COPYING", "shared text"),
            package("unused", "LICENSE", "unused text"),
        ];
        let crates = select("ottla v0.1.0 (/x)\na v1.0.0\nb v1.0.0 (*)", &packages).unwrap();
        let text = render(home.path(), &crates).unwrap();
        assert!(text.contains("a 1.0.0 (MIT)\nb 1.0.0 (MIT)\n"), "{text}");
        assert!(text.contains("=\na 1.0.0\nb 1.0.0\n="), "{text}");
        assert_eq!(text.matches("shared text").count(), 1);
        assert!(!text.contains("unused"));
        assert!(select("missing v1.0.0", &packages).is_err());
    }

    #[test]
    fn every_crate_needs_a_text() {
        let home = tempfile::TempDir::new().unwrap();
        let write = |path: &str, text: &str| {
            let path = home.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        let crates = [("a", "MIT"), ("b", "MIT"), ("c", "ISC")].map(|(name, licence)| {
            write(&format!("{name}/Cargo.toml"), "");
            Crate {
                name: name.to_owned(),
                version: "1".to_owned(),
                licence: licence.to_owned(),
                repository: "shared".to_owned(),
                directory: home.path().join(name),
            }
        });
        write("a/LICENSE", "shipped");
        let error = render(home.path(), &crates).unwrap_err().to_string();
        assert!(error.contains("c 1 ships no licence text"), "{error}");
        write("packaging/licences/c/LICENSE", "copied");
        let text = render(home.path(), &crates).unwrap().replace('=', "");
        assert!(text.contains("a 1\nb 1\n\n\nshipped"), "{text}");
        assert!(text.contains("c 1\n\n\ncopied"), "{text}");
    }
}
