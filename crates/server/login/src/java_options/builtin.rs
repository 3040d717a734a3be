//! The system properties that every JVM has, as far as paths in JAAS files use them.

use std::{env, fs, os::unix::fs::MetadataExt as _};

/// The value that a JVM would give the property `name` without an option.
pub(crate) fn builtin_property(name: &str) -> Option<String> {
    match name {
        "file.separator" => Some("/".to_owned()),
        "path.separator" => Some(":".to_owned()),
        "line.separator" => Some("\n".to_owned()),
        "java.io.tmpdir" => Some("/tmp".to_owned()),
        "user.dir" => env::current_dir().ok()?.into_os_string().into_string().ok(),
        "user.name" => account_field(0).or_else(|| variable("USER")),
        "user.home" => account_field(5).or_else(|| variable("HOME")),
        _ => None,
    }
}

/// A field of the `/etc/passwd` line of the process's user, which Java prefers to the environment.
fn account_field(index: usize) -> Option<String> {
    let user = fs::metadata("/proc/self").ok()?.uid().to_string();
    let accounts = fs::read_to_string("/etc/passwd").ok()?;
    let account = accounts
        .lines()
        .find(|line| line.split(':').nth(2) == Some(&user))?;
    account.split(':').nth(index).map(str::to_owned)
}

fn variable(name: &str) -> Option<String> {
    env::var_os(name)?.into_string().ok()
}
