//! Asks Linux whether bytes of a file are in the page cache.

use std::{
    fs,
    io::IoSliceMut,
    os::fd::AsRawFd as _,
    sync::atomic::{AtomicBool, Ordering},
};

use nix::{errno::Errno, libc};
use ottla_types::Saturate;
use rustix::io::ReadWriteFlags;

/// The number of `cachestat`, which Linux has since 6.5. It is the same on all architectures but Alpha and MIPS.
const CACHESTAT: libc::c_long = 451;
/// The type of ZFS in `statfs`.
const ZFS: i128 = 0x2fc1_2fc1;
/// Up to this size, a read costs less than a mapping.
const SMALL: usize = 16 << 10;
/// The most pages of one mapping.
const MAPPED_PAGES: usize = 512;

/// Whether the kernel or a sandbox has refused `cachestat`.
static LACKS_CACHESTAT: AtomicBool =
    AtomicBool::new(!cfg!(any(target_arch = "x86_64", target_arch = "aarch64")));

/// Whether all bytes are cached, or the file system verifies what it reads from the disk.
///
/// The cheapest way is tried first. Only `mincore` sees through an overlay file system.
pub(crate) fn is_cached(file: &fs::File, offset: u64, len: u64) -> bool {
    let page: u64 = rustix::param::page_size().saturate();
    let start = offset - offset % page;
    let pages = (offset.saturating_add(len) - start).div_ceil(page);
    let is_known = match cached_pages(file, offset, len) {
        Some(cached) => cached == pages,
        None => reads_at_once(file, offset, len.saturate()),
    };
    is_known || are_resident(file, start, pages.saturate(), page.saturate()) || is_zfs(file)
}

/// The number of cached pages with some of these bytes; `None` without `cachestat`.
fn cached_pages(file: &fs::File, offset: u64, len: u64) -> Option<u64> {
    if LACKS_CACHESTAT.load(Ordering::Relaxed) {
        return None;
    }
    let (range, mut counts) = ([offset, len], [0_u64; 5]);
    #[expect(unsafe_code, reason = "neither rustix nor nix has cachestat")]
    // SAFETY: the arrays have the layouts of `cachestat_range` and `cachestat`, and the descriptor is open as long as `file`.
    let result = unsafe {
        libc::syscall(
            CACHESTAT,
            file.as_raw_fd(),
            &raw const range,
            &raw mut counts,
            0,
        )
    };
    let result = Errno::result(result);
    if matches!(result, Err(Errno::ENOSYS | Errno::EPERM)) {
        LACKS_CACHESTAT.store(true, Ordering::Relaxed);
    }
    result.ok().map(|_| counts[0])
}

/// Whether a few bytes can be read without waiting. In kernels that have `cachestat`, such a read may start the disk too.
fn reads_at_once(file: &fs::File, offset: u64, len: usize) -> bool {
    len <= SMALL && {
        let mut buffer = [0; SMALL];
        let parts = &mut [IoSliceMut::new(&mut buffer[..len])];
        rustix::io::preadv2(file, parts, offset, ReadWriteFlags::NOWAIT) == Ok(len)
    }
}

/// Whether `mincore` finds all `count` pages from the position `start` on.
fn are_resident(file: &fs::File, start: u64, count: usize, page: usize) -> bool {
    (0..count).step_by(MAPPED_PAGES).all(|first| {
        let offset: u64 = first.saturating_mul(page).saturate();
        let states = &mut [0; MAPPED_PAGES][..MAPPED_PAGES.min(count - first)];
        find_resident(file, start + offset, page, states) && states.iter().all(|it| it & 1 == 1)
    })
}

/// Fills `states` for the pages from the position `start` on. Returns whether the system has answered.
fn find_resident(file: &fs::File, start: u64, page: usize, states: &mut [u8]) -> bool {
    let len = states.len() * page;
    #[expect(unsafe_code, reason = "neither rustix nor nix has mincore")]
    // SAFETY: the mapping is new, is never accessed, and ends here. `states` has a byte for each of its pages.
    unsafe {
        let (anywhere, descriptor) = (std::ptr::null_mut(), file.as_raw_fd());
        let address = libc::mmap(
            anywhere,
            len,
            libc::PROT_NONE,
            libc::MAP_SHARED,
            descriptor,
            start.saturate(),
        );
        address != libc::MAP_FAILED && {
            let result = libc::mincore(address, len, states.as_mut_ptr());
            libc::munmap(address, len) == 0 && result == 0
        }
    }
}

/// ZFS has a cache of its own, and a checksum for each block.
fn is_zfs(file: &fs::File) -> bool {
    rustix::fs::fstatfs(file).is_ok_and(|it| i128::from(it.f_type) == ZFS)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt as _;

    use super::*;

    #[test]
    fn all_ways_find_written_bytes_and_miss_a_hole() {
        let (file, page) = (tempfile::tempfile().unwrap(), rustix::param::page_size());
        let far = 64 << 20;
        file.write_all_at(&vec![1; 3 * page], 0).unwrap();
        file.write_all_at(&[1], far).unwrap();
        assert!(is_cached(&file, 100, (2 * page).saturate()));
        assert!(are_resident(&file, 0, 3, page) || is_zfs(&file));
        assert!(matches!(
            cached_pages(&file, 100, page.saturate()),
            None | Some(0 | 2)
        ));
        assert!(!is_cached(&file, 0, far) || is_zfs(&file));
        assert!(!reads_at_once(&file, far, 2));
    }
}
