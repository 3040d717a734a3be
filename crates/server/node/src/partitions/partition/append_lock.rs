//! [`AppendLock`]: the lock under which the log of a partition changes.
//!
//! A change of the role does not wait for this lock, since its holder may hang with its disk. It is left to the holder. The
//! mutex is private to this module, so that no holder can forget that.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering, fence},
};

use ottla_types::Now;
use parking_lot::Mutex;

use super::{CurrentLog, Partition};
use crate::partitions::output::Output;

/// The lock, and the work that is left to its holder.
#[derive(Debug, Default)]
pub(super) struct AppendLock {
    mutex: Mutex<()>,
    /// Whether a change of the role waits for the end of an append.
    has_next_role: AtomicBool,
}

impl Partition {
    /// Runs `work` under the append lock, and then carries out a change of the role that has waited for the lock.
    pub(super) fn with_append_lock<T>(
        self: &Arc<Self>,
        now: Now,
        out: &mut Vec<Output>,
        work: impl FnOnce(&mut Vec<Output>) -> T,
    ) -> T {
        let appending = self.append_lock.mutex.lock();
        self.note_activity();
        let outcome = work(out);
        self.note_activity();
        drop(appending);
        if self.change_role(now, out) {
            out.push(Output::RoleChanged(Arc::clone(self)));
        }
        outcome
    }

    /// Takes the next role at once, or leaves that to the holder of the append lock.
    pub(super) fn request_role_change(&self, now: Now, out: &mut Vec<Output>) {
        self.append_lock.has_next_role.store(true, Ordering::SeqCst);
        self.change_role(now, out);
    }

    /// Carries out a pending change of the role, unless an append is under way. Returns whether the role has changed.
    fn change_role(&self, now: Now, out: &mut Vec<Output>) -> bool {
        let lock = &self.append_lock;
        // Either the requester finds the mutex free, or its holder finds the request.
        fence(Ordering::SeqCst);
        let mut is_changed = false;
        while lock.has_next_role.load(Ordering::SeqCst)
            && let Some(appending) = lock.mutex.try_lock()
        {
            lock.has_next_role.store(false, Ordering::SeqCst);
            is_changed |= self.take_next_role(now, out);
            self.note_activity();
            drop(appending);
            fence(Ordering::SeqCst);
        }
        is_changed
    }

    /// Whether a thread is changing the log.
    pub(crate) fn is_appending(&self) -> bool {
        self.append_lock.mutex.is_locked()
    }

    /// The log of a retired partition, after its last append. Waits for the disk. Such a partition takes no further role.
    pub(crate) fn retired_log(&self) -> CurrentLog {
        let _appending = self.append_lock.mutex.lock();
        self.log()
    }
}
