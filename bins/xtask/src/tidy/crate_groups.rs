//! Checks that each crate is in one group of `crates/README.md`, and in the same group of the workspace's members.

use std::path::Path;

use super::{Finding, TidyError, entries, read};

const README: &str = "crates/README.md";

/// Checks the crates below `root`. `manifest` is the text of the workspace's `Cargo.toml`.
pub(super) fn check(root: &Path, manifest: &str) -> Result<Vec<Finding>, TidyError> {
    let readme = read(&root.join(README))?;
    let folders = entries(&root.join("crates"))?;
    let crates = folders.iter().filter(|it| it.join("Cargo.toml").is_file());
    let check =
        |folder: &Path| check_crate(&folder.file_name()?.to_string_lossy(), &readme, manifest);
    Ok(crates.filter_map(|it| check(it)).collect())
}

/// The groups in which the workspace's `Cargo.toml` lists a crate.
pub(super) fn of_member<'a>(manifest: &'a str, name: &str) -> Vec<&'a str> {
    groups(manifest, "# ", &format!("\"crates/{name}\""))
}

fn check_crate(name: &str, readme: &str, manifest: &str) -> Option<Finding> {
    let of_members = of_member(manifest, name);
    let (place, what) = match groups(readme, "## ", &format!("| [{name}]("))[..] {
        [group] if of_members == [group] => return None,
        [group] => (
            "Cargo.toml",
            format!("list crates/{name} once in `members`, below `# {group}`"),
        ),
        _ => (README, format!("{name} needs a row in exactly one group")),
    };
    let place = place.to_owned();
    Some(Finding { place, what })
}

/// The group of each line that begins with `entry`. A group's name follows `heading`, up to a colon.
fn groups<'a>(text: &'a str, heading: &str, entry: &str) -> Vec<&'a str> {
    let (mut current, mut found) = (None, Vec::new());
    for line in text.lines().map(str::trim) {
        if let Some(title) = line.strip_prefix(heading) {
            current = title.split(':').next();
        } else if line.starts_with(entry) {
            found.extend(current);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crate_needs_the_same_single_group_in_both_files() {
        let readme = "## Core\n| [raft](raft)\n| [tls](tls)\n## Server\n| [net](net)\n| [tls](tls)\n| [http](http)";
        let manifest = "  # Core: formats.\n  \"crates/raft\",\n  \"crates/net\",\n";
        let place = |name| check_crate(name, readme, manifest).map(|it| it.place);
        assert_eq!(place("raft"), None);
        assert_eq!(place("net").unwrap(), "Cargo.toml");
        assert_eq!(place("http").unwrap(), "Cargo.toml");
        assert_eq!(place("tls").unwrap(), README);
        assert_eq!(place("new").unwrap(), README);
    }
}
