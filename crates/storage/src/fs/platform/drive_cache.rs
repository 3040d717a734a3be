//! Lets concurrent syncs share a flush of the drive's cache, which takes milliseconds on macOS.
//!
//! By Apple's `fcntl(2)`, an `F_FULLFSYNC` also makes durable every file of the device whose `fsync` has returned before.

use std::{
    collections::BTreeMap,
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::SeqCst},
    },
};

use parking_lot::{FairMutex, Mutex};
use rustix::io::Errno;

/// The errors of a file system that has no `F_FULLFSYNC`, such as SMB.
const UNSUPPORTED: [Errno; 3] = [Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOTTY];

/// The flushes of one device, numbered from 1.
#[derive(Default)]
pub(super) struct DriveCache {
    begun: AtomicU64,
    /// The latest successful flush. The lock is held during a flush. It is fair, so that a later flush cannot delay
    /// threads whose data is durable already.
    succeeded: FairMutex<u64>,
    has_warned: AtomicBool,
}

impl DriveCache {
    pub(super) fn of(device: u64) -> Arc<Self> {
        static DEVICES: Mutex<BTreeMap<u64, Arc<DriveCache>>> = Mutex::new(BTreeMap::new());
        Arc::clone(DEVICES.lock().entry(device).or_default())
    }

    /// Runs `flush`, unless another thread's flush begins after this call and succeeds.
    pub(super) fn flush(&self, flush: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        self.flush_after(self.begun.load(SeqCst), flush)
    }

    fn flush_after(
        &self,
        too_early: u64,
        flush: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        let mut succeeded = self.succeeded.lock();
        if *succeeded <= too_early {
            let number = self.begun.fetch_add(1, SeqCst) + 1;
            flush().or_else(|error| self.accept_unsupported(error))?;
            *succeeded = number;
        }
        Ok(())
    }

    /// On a file system that cannot flush the drive's cache, the `fsync` before the flush is the strongest sync.
    fn accept_unsupported(&self, error: io::Error) -> io::Result<()> {
        if !Errno::from_io_error(&error).is_some_and(|it| UNSUPPORTED.contains(&it)) {
            return Err(error);
        }
        if !self.has_warned.swap(true, SeqCst) {
            tracing::warn!(
                "A volume does not support F_FULLFSYNC, so its files are synced with fsync. Whether they survive a power \
                 failure depends on the volume's server or drive."
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_successful_flush_of_the_same_device_is_shared() {
        let (cache, other) = (DriveCache::of(u64::MAX), DriveCache::of(u64::MAX - 1));
        let fail = || Err(io::Error::other("it has run"));
        let mut arrival = 0;
        let running = || {
            arrival = cache.begun.load(SeqCst);
            Ok(())
        };
        cache.flush(running).unwrap();
        // Neither the flush that was running at the arrival counts, nor a failed one.
        cache.flush_after(arrival, fail).unwrap_err();
        cache.flush_after(arrival, fail).unwrap_err();
        DriveCache::of(u64::MAX).flush(|| Ok(())).unwrap();
        cache.flush_after(arrival, fail).unwrap();
        other.flush_after(0, fail).unwrap_err();
        cache.flush(fail).unwrap_err();
    }

    #[test]
    fn a_volume_that_cannot_flush_is_accepted_but_a_failed_flush_is_not() {
        let cache = DriveCache::default();
        cache.flush(|| Err(Errno::NOTSUP.into())).unwrap();
        cache.flush(|| Err(Errno::IO.into())).unwrap_err();
    }
}
