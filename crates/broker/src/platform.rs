//! Limits, statistics and memory management of the process, which differ between operating systems.

mod cgroup;
#[cfg(feature = "console")]
pub(crate) mod procfs;
pub(crate) mod run_queue;

use std::path::Path;

use rustix::process::Rlimit;

/// The memory limit of the process's control group. Only Linux has one.
pub(crate) fn memory_limit() -> Option<u64> {
    cgroup::memory_limit(Path::new("/"))
}

/// The highest soft limit of open files that the process should ask for.
pub(crate) fn max_open_files(limit: Rlimit) -> Option<u64> {
    /// macOS reports no hard limit, but may refuse a soft limit above this (`OPEN_MAX`).
    const MACOS_OPEN_MAX: u64 = 10_240;
    limit
        .maximum
        .or_else(|| Some(limit.current?.max(MACOS_OPEN_MAX)))
}

/// Asks glibc to return the memory that it keeps for later allocations. Does nothing with another C library.
pub(crate) fn trim_heap() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    #[expect(
        unsafe_code,
        reason = "neither rustix nor nix has malloc_trim, and the alternative is another allocator"
    )]
    // SAFETY: malloc_trim may be called at any time from any thread; it touches only memory that is free.
    unsafe {
        libc::malloc_trim(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_a_hard_limit_the_soft_limit_is_raised_only_to_what_macos_accepts() {
        let wanted = |current, maximum| max_open_files(Rlimit { current, maximum });
        assert_eq!(wanted(Some(1024), Some(524_288)), Some(524_288));
        assert_eq!(wanted(Some(256), None), Some(10_240));
        assert_eq!(wanted(Some(50_000), None), Some(50_000));
        assert_eq!(wanted(None, None), None);
    }
}
