//! Gives the commits of journals precedence over background work on the same device.
//!
//! A commit waits behind every request that the disk has received before it. Background work therefore proceeds in
//! steps: each one begins when the previous step and the commits in progress have ended. Commits never wait here.

use std::{
    collections::BTreeMap,
    os::fd::BorrowedFd,
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::{Condvar, Mutex};

/// The most bytes that a step reads or writes while the device takes commits.
pub(crate) const SHARED_STEP: u64 = 1 << 20;

/// The longest wait of one step, so that slow commits cannot starve background work.
const MAX_WAIT: Duration = Duration::from_millis(10);

/// The devices on which this process has opened a journal.
static DEVICES: Mutex<BTreeMap<i128, Weak<Commits>>> = Mutex::new(BTreeMap::new());

fn device_of(file: BorrowedFd<'_>) -> Option<i128> {
    let status = rustix::fs::fstat(file)
        .inspect_err(|error| tracing::debug!("Cannot find the device of a file: {error}"));
    // The width and sign of the field depend on the platform.
    status.ok().map(|it| i128::from(it.st_dev))
}

/// The commits of all journals on one device.
#[derive(Debug, Default)]
pub(super) struct Commits {
    counts: Mutex<Counts>,
    has_ended: Condvar,
}

#[derive(Debug, Default)]
struct Counts {
    begun: u64,
    ended: u64,
}

impl Commits {
    /// Registers a journal's file for as long as the result is kept.
    pub(super) fn register(file: BorrowedFd<'_>) -> Arc<Self> {
        let Some(device) = device_of(file) else {
            return Arc::default();
        };
        let mut devices = DEVICES.lock();
        let entry = devices.entry(device).or_default();
        let commits = entry.upgrade().unwrap_or_default();
        *entry = Arc::downgrade(&commits);
        commits
    }

    /// Runs the write of a commit.
    pub(super) fn run<T>(&self, write: impl FnOnce() -> T) -> T {
        self.counts.lock().begun += 1;
        let written = write();
        self.counts.lock().ended += 1;
        self.has_ended.notify_all();
        written
    }

    /// Waits until as many commits have ended as have begun by now, and returns that number.
    fn wait(&self, timeout: Duration) -> u64 {
        let mut counts = self.counts.lock();
        let begun = counts.begun;
        self.has_ended
            .wait_while_for(&mut counts, |it| it.ended < begun, timeout);
        begun
    }
}

/// Background work on one file.
#[derive(Debug)]
pub(crate) struct Background {
    commits: Option<Arc<Commits>>,
    /// The number of commits that had begun at the previous step.
    seen: u64,
}

impl Background {
    /// Work on a file without a descriptor never waits.
    pub(crate) fn on(file: Option<BorrowedFd<'_>>) -> Self {
        let device = file.and_then(device_of);
        let commits = device.and_then(|it| DEVICES.lock().get(&it)?.upgrade());
        Self { commits, seen: 0 }
    }

    /// Whether the device has a journal.
    pub(crate) const fn is_beside_journal(&self) -> bool {
        self.commits.is_some()
    }

    /// Waits for the commits in progress. Call it before each step. Returns whether any has begun since the last call.
    pub(crate) fn give_way(&mut self) -> bool {
        let begun = self.commits.as_ref().map_or(0, |it| it.wait(MAX_WAIT));
        std::mem::replace(&mut self.seen, begun) != begun
    }
}

#[cfg(test)]
mod tests {
    use std::{os::fd::AsFd as _, thread};

    use super::*;

    #[test]
    fn files_on_one_device_share_its_commits() {
        let files = [(); 3].map(|()| tempfile::tempfile().unwrap());
        let journals = [0, 1].map(|it| Commits::register(files[it].as_fd()));
        let work = Background::on(Some(files[2].as_fd())).commits.unwrap();
        assert!(journals.iter().all(|it| Arc::ptr_eq(it, &work)));
        assert!(!Background::on(None).is_beside_journal());
    }

    #[test]
    fn a_step_waits_for_the_commit_in_progress() {
        let commits = Commits::default();
        let step = || {
            commits.wait(Duration::from_secs(600));
            commits.counts.lock().ended
        };
        thread::scope(|scope| {
            let waiting = commits.run(|| {
                let waiting = scope.spawn(step);
                while !commits.has_ended.notify_one() && !waiting.is_finished() {
                    thread::yield_now();
                }
                waiting
            });
            assert_eq!(waiting.join().unwrap(), 1);
        });
    }

    #[test]
    fn a_hanging_commit_does_not_stop_background_work() {
        let commits = Arc::<Commits>::default();
        let mut work = Background {
            commits: Some(Arc::clone(&commits)),
            seen: 0,
        };
        assert!(!work.give_way());
        assert!(commits.run(|| work.give_way()));
        assert!(!work.give_way());
    }
}
