//! Finds files that a package includes but does not contain. Cargo's verification misses those of tests and examples.

use std::{fs, path::Path};

use crate::steps::{StepError, io_error};

/// The beginnings of the expressions that name a file relative to their source file.
const INCLUDES: [&str; 3] = ["include_str!(", "include_bytes!(", "#[path = "];

/// The included files that the unpacked package in `directory` lacks, each with the source file that names it.
pub(super) fn missing(directory: &Path) -> Result<Vec<String>, StepError> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).map_err(io_error(directory))? {
        let path = entry.map_err(io_error(directory))?.path();
        if path.is_dir() {
            found.extend(missing(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).map_err(io_error(&path))?;
            let absent = included(&text).filter(|file| !directory.join(file).is_file());
            let source = path.file_name().unwrap_or_default().display();
            found.extend(absent.map(|file| format!("{file} (included by {source})")));
        }
    }
    found.sort();
    Ok(found)
}

fn included(text: &str) -> impl Iterator<Item = &str> {
    let arguments = INCLUDES.iter().flat_map(|start| text.split(start).skip(1));
    arguments.filter_map(|rest| rest.trim_start().strip_prefix('"')?.split('"').next())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_that_are_not_there_are_reported() {
        let package = tempfile::tempdir().unwrap();
        let source = package.path().join("src");
        fs::create_dir(&source).unwrap();
        fs::write(package.path().join("README.md"), "").unwrap();
        let text = "include_str!(\"../README.md\"); include_bytes!(\n\"../tests/a\"); #[path = \"b.rs\"] mod b;";
        fs::write(source.join("lib.rs"), text).unwrap();
        assert_eq!(
            missing(package.path()).unwrap(),
            [
                "../tests/a (included by lib.rs)",
                "b.rs (included by lib.rs)"
            ]
        );
    }
}
