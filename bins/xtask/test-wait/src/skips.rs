//! Skips the checks that need something which this system lacks, and the cases that are left to `.ci/long`.

use std::{
    env,
    fs::File,
    io::{self, Write as _},
    thread,
};

/// Returns whether a check must be skipped for lack of `what`, and then says so.
///
/// # Panics
/// If it must be skipped although `OTTLA_TEST_NO_SKIPS` is set.
#[must_use]
pub fn skip_without(what: &str, is_present: bool) -> bool {
    if !is_present {
        assert!(
            env::var_os("OTTLA_TEST_NO_SKIPS").is_none(),
            "this test needs {what}"
        );
        let test = thread::current();
        let test = test.name().unwrap_or("a test");
        // The harness would hide the output of `eprintln!`.
        writeln!(
            io::stderr(),
            "skipped: the checks of {test} that need {what}"
        )
        .expect("standard error is open");
    }
    !is_present
}

/// [`skip_without`] for Linux's `/proc`.
#[must_use]
pub fn skip_without_proc() -> bool {
    skip_without("/proc", File::open("/proc/self/status").is_ok())
}

/// [`skip_without`] for the tests that expect a healthy cluster. `ottla health` reports a disk with under 5% free.
///
/// # Panics
/// If the temporary directory does not exist.
#[must_use]
pub fn skip_without_free_disk() -> bool {
    let disk = rustix::fs::statvfs(env::temp_dir()).expect("the temporary directory exists");
    // The extra percent is for the data that the tests write.
    let has_room = disk.f_bavail * 100 >= disk.f_blocks * 6;
    skip_without("6% of free space in the temporary directory", has_room)
}

/// Chooses the cases of a search: `sample` in an ordinary run, and `all` if `OTTLA_TEST_ALL_CASES` is set, as by `.ci/long searches`.
pub fn sample_or_all<T>(sample: T, all: T) -> T {
    match env::var_os("OTTLA_TEST_ALL_CASES") {
        Some(_) => all,
        None => sample,
    }
}
