//! The commit of the running program. The `ottla` binary sets it, since the libraries are built without it.

use std::sync::OnceLock;

static COMMIT: OnceLock<&str> = OnceLock::new();

/// Sets the commit, unless it is set already.
pub fn set_commit(commit: &'static str) {
    COMMIT.get_or_init(|| commit);
}

/// The commit, or `unknown` in a program that has not set it.
#[must_use]
pub fn commit() -> &'static str {
    COMMIT.get().unwrap_or(&"unknown")
}
