//! Sets `OTTLA_COMMIT` to the commit that is being built. Only the binary has it, so that a new commit rebuilds no library.

use std::{env, path::Path, process::Command};

fn main() {
    println!("cargo::rerun-if-env-changed=OTTLA_COMMIT");
    let given = env::var_os("OTTLA_COMMIT").filter(|it| !it.is_empty());
    let commit = given
        .map(|it| it.to_string_lossy().into_owned())
        .or_else(checked_out_commit);
    let short = match &commit {
        None => "unknown",
        Some(hash) if hash.len() >= 7 && hash.bytes().all(|it| it.is_ascii_hexdigit()) => {
            &hash[..7]
        }
        Some(other) => {
            return println!(
                "cargo::error=OTTLA_COMMIT must be a commit hash of at least 7 digits, not {other:?}"
            );
        }
    };
    println!("cargo::rustc-env=OTTLA_COMMIT={short}");
}

/// `None` without Git, outside a repository, and in a copy inside another project's repository.
fn checked_out_commit() -> Option<String> {
    git(&["rev-parse", "--show-prefix"]).filter(|prefix| prefix == "bins/ottla/")?;
    for name in ["HEAD", "refs/heads", "reftable"] {
        let path = git(&["rev-parse", "--git-path", name])?;
        // Cargo would take a missing file for changed in every build.
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    output.status.success().then(|| text.trim().to_owned())
}
