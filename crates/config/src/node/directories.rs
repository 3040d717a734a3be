//! The spellings of a data directory's path.
//!
//! A node keeps its paths as they are written, since its messages and its history of directories have them so. Clients
//! get [`absolute_dir`], and every comparison with another source uses [`is_same_dir`].

use std::path::{Path, absolute};

/// The name of a directory for clients, as Java's `getAbsolutePath` gives it: without repeated or trailing slashes,
/// but with `.`, `..` and symbolic links. A path stays relative if the working directory is gone.
#[doc(hidden)]
#[must_use]
pub fn absolute_dir(path: &Path) -> String {
    let base = path.is_relative().then(|| absolute(".").ok()).flatten();
    let path = base.unwrap_or_default().join(path);
    let mut name = path.to_string_lossy().into_owned();
    while name.contains("//") {
        name = name.replace("//", "/");
    }
    if name.len() > 1 && name.ends_with('/') {
        name.pop();
    }
    name
}

/// Whether two paths differ only by the working directory, by `.` or by slashes. No disk is accessed, since it may hang.
#[doc(hidden)]
#[must_use]
pub fn is_same_dir(one: impl AsRef<Path>, other: impl AsRef<Path>) -> bool {
    let (one, other) = (one.as_ref(), other.as_ref());
    one == other || matches!((absolute(one), absolute(other)), (Ok(a), Ok(b)) if a == b)
}
