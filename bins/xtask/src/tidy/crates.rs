//! Finds the workspace's crates, and checks that `crates/README.md` lists each.

use std::path::{Path, PathBuf};

use super::{Finding, TidyError, entries, read};

const README: &str = "crates/README.md";

/// The folders in `crates` that hold the internal crates.
const GROUPS: [&str; 3] = ["server", "services", "tools"];

/// The folders of all crates below `crates`, with any files that are beside them.
pub(super) fn folders(root: &Path) -> Result<Vec<PathBuf>, TidyError> {
    let mut found = Vec::new();
    for folder in entries(&root.join("crates"))? {
        if GROUPS.iter().any(|group| folder.ends_with(group)) {
            found.extend(entries(&folder)?);
        } else {
            found.push(folder);
        }
    }
    Ok(found)
}

/// For the path of a file below `crates`, the part that begins with the name of its crate.
pub(super) fn within_group(place: &str) -> Option<&str> {
    let path = place.strip_prefix("crates/")?;
    let (first, rest) = path.split_once('/')?;
    Some(if GROUPS.contains(&first) { rest } else { path })
}

pub(super) fn check(root: &Path) -> Result<Vec<Finding>, TidyError> {
    let readme = read(&root.join(README))?;
    let mut crates = folders(root)?;
    crates.retain(|folder| folder.join("Cargo.toml").is_file());
    let check = |folder: &PathBuf| check_crate(&folder.file_name()?.to_string_lossy(), &readme);
    Ok(crates.iter().filter_map(check).collect())
}

fn check_crate(name: &str, readme: &str) -> Option<Finding> {
    let row = format!("| [{name}](");
    let rows = readme.lines().filter(|line| line.starts_with(&row));
    (rows.count() != 1).then(|| Finding {
        place: README.to_owned(),
        what: format!("{name} needs exactly one row"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crate_needs_exactly_one_row() {
        let readme = "| [raft](raft)\n| [tls](server/tls)\n| [tls](server/tls)";
        assert_eq!(check_crate("raft", readme), None);
        assert!(check_crate("tls", readme).is_some());
        assert!(check_crate("new", readme).is_some());
    }

    #[test]
    fn a_group_is_not_taken_for_a_crate() {
        assert_eq!(
            within_group("crates/raft/src/lib.rs"),
            Some("raft/src/lib.rs")
        );
        assert_eq!(
            within_group("crates/server/net/src/lib.rs"),
            Some("net/src/lib.rs")
        );
        assert_eq!(within_group("bins/ottla/src/main.rs"), None);
    }
}
