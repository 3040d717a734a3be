//! The signal for which readers wait, and its interruption.

use std::sync::{
    Arc, Weak,
    atomic::{AtomicBool, Ordering},
};

use parking_lot::{Condvar, Mutex};

/// Wakes the waiting readers of a log.
#[derive(Debug, Default)]
pub(super) struct Signal {
    /// Held by a reader between its look at the log and its wait.
    pub(super) lock: Mutex<()>,
    pub(super) changed: Condvar,
}

impl Signal {
    pub(super) fn notify(&self) {
        drop(self.lock.lock());
        self.changed.notify_all();
    }
}

/// Ends the [waits](super::Events::wait) of iterators from another thread, for example at shutdown. Clones share their state.
///
/// ```
/// use std::{thread, time::Duration};
/// use ottla_storage::{EventLog, Interrupt};
///
/// # let dir = tempfile::tempdir()?;
/// let (log, stop) = (EventLog::open(&dir)?, Interrupt::new());
/// thread::scope(|scope| {
///     scope.spawn(|| {
///         let mut events = log.iter().interrupted_by(&stop);
///         while events.wait(Duration::MAX) {
///             events.by_ref().for_each(|event| println!("{event:?}"));
///         }
///     });
///     stop.trigger();
/// });
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, Default)]
pub struct Interrupt(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    is_triggered: AtomicBool,
    /// One for each log that has had an iterator with this interrupt.
    signals: Mutex<Vec<Weak<Signal>>>,
}

impl Interrupt {
    /// An interrupt that is not triggered yet.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes the current and all later waits of its iterators return `false`.
    pub fn trigger(&self) {
        self.0.is_triggered.store(true, Ordering::SeqCst);
        let signals = self.0.signals.lock();
        for signal in signals.iter().filter_map(Weak::upgrade) {
            signal.notify();
        }
    }

    /// Whether [`trigger`](Self::trigger) was called. This tells an interrupted wait from one that has timed out.
    #[must_use]
    pub fn is_triggered(&self) -> bool {
        self.0.is_triggered.load(Ordering::SeqCst)
    }

    pub(super) fn attach(&self, signal: &Arc<Signal>) {
        let (mut signals, signal) = (self.0.signals.lock(), Arc::downgrade(signal));
        signals.retain(|it| it.strong_count() > 0 && !it.ptr_eq(&signal));
        signals.push(signal);
    }
}
