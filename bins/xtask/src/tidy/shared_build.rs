//! Checks that `cargo test --workspace` can use all libraries that `cargo run` has built.

use std::{collections::BTreeSet, path::Path};

use super::{Finding, TidyError, footprint::cargo_tree};

/// The manifest that enables the features of dev-dependencies for `cargo run` too.
const MANIFEST: &str = "bins/xtask/test-features/Cargo.toml";

pub(super) fn check(root: &Path) -> Result<Vec<Finding>, TidyError> {
    let tree = |packages, edges| cargo_tree(root, &[packages, edges, "--format={p} [{f}]"]);
    Ok(compare(
        &tree("--package=ottla", "--edges=no-dev")?,
        &tree("--workspace", "--edges=no-dev")?,
        &tree("--workspace", "--edges=normal,build,dev")?,
    ))
}

/// Finds the libraries of the binary whose features differ between the two builds. Each argument is a list of packages
/// with their features.
fn compare(binary: &str, run: &str, test: &str) -> Vec<Finding> {
    let used: BTreeSet<_> = packages(binary).map(|(package, _)| package).collect();
    let tested: BTreeSet<_> = packages(test).collect();
    let built: BTreeSet<_> = packages(run).collect();
    let differing = built.difference(&tested);
    differing
        .filter(|(package, _)| used.contains(package))
        .map(|(package, features)| {
            let same = tested.iter().filter(|(other, _)| other == package);
            let wanted: Vec<_> = same.map(|(_, features)| *features).collect();
            Finding {
                place: MANIFEST.to_owned(),
                what: format!(
                    "{package} has the features [{features}] in `cargo run`, but [{}] in `cargo test`",
                    wanted.join("] or [")
                ),
            }
        })
        .collect()
}

/// The package and the features in each line.
fn packages(tree: &str) -> impl Iterator<Item = (&str, &str)> {
    tree.lines()
        .filter_map(|line| line.rsplit_once(']')?.0.rsplit_once(" ["))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_feature_that_only_tests_enable_is_found_in_the_libraries_of_the_binary() {
        let binary = "bytes v1 []\ntokio v1 [net]\n";
        let run = "bytes v1 [std]\ntokio v1 [net] (*)\nother v1 []\n";
        let test = "bytes v1 [std] (*)\ntokio v1 [net,test-util]\nother v1 [std]\n";
        let found = compare(binary, run, test);
        assert_eq!(found.len(), 1);
        assert_eq!(
            found[0].what,
            "tokio v1 has the features [net] in `cargo run`, but [net,test-util] in `cargo test`"
        );
        assert!(compare(binary, test, test).is_empty());
    }
}
