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
Their licence texts and notices follow the list. For a crate that ships no text, see its repository.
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

/// Writes `THIRD-PARTY-NOTICES` into a directory, and returns its path.
pub(super) fn write(crates: &[Crate], directory: &Path) -> Result<PathBuf, StepError> {
    let path = directory.join("THIRD-PARTY-NOTICES");
    fs::write(&path, render(crates)?).map_err(io_error(&path))?;
    Ok(path)
}

fn render(crates: &[Crate]) -> Result<String, StepError> {
    let mut list = String::new();
    // Many crates have the same text.
    let mut texts: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for Crate {
        name,
        version,
        licence,
        repository,
        directory,
    } in crates
    {
        list += format!("{name} {version} ({licence}) {repository}").trim_end();
        list.push('\n');
        for path in licence_files(directory, DEPTH)? {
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
        let text = render(&crates).unwrap();
        assert!(text.contains("a 1.0.0 (MIT)\nb 1.0.0 (MIT)\n"), "{text}");
        assert!(text.contains("=\na 1.0.0\nb 1.0.0\n="), "{text}");
        assert_eq!(text.matches("shared text").count(), 1);
        assert!(!text.contains("unused"));
        assert!(select("missing v1.0.0", &packages).is_err());
    }
}
